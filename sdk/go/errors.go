package payledger

import (
	"errors"
	"fmt"
	"strings"
)

// Every error of this package matches exactly one of these with errors.Is.
var (
	// ErrRefused is a final answer. Error.Data.Recorded says whether the id is consumed.
	ErrRefused = errors.New("refused")
	// ErrUnavailable means that no final answer arrived, and that this call changed nothing.
	// Try again later with the same id.
	ErrUnavailable = errors.New("unavailable")
	// ErrOutcomeUnknown means that the write may have been executed, or may still be.
	// Send a payment again with the same id, never with a new one.
	ErrOutcomeUnknown = errors.New("outcome unknown")
	// ErrPending means that the payment waits for approval, and is not paid.
	ErrPending = errors.New("pending")
	// ErrInvalid means that an argument is wrong. Nothing was sent.
	ErrInvalid = errors.New("invalid argument")
)

// The codes of errors that arise in the client.
const (
	CodeUnreachable ErrorCode = "unreachable"
	CodeClosed      ErrorCode = "closed"
	CodeAborted     ErrorCode = "aborted"
	CodePending     ErrorCode = "pending"
	CodeEnded       ErrorCode = "ended"
)

// Error has the details of a failure. Get it with errors.As.
type Error struct {
	// Kind is ErrRefused, ErrUnavailable, ErrOutcomeUnknown, ErrPending or ErrInvalid.
	Kind    error
	Code    ErrorCode
	Message string
	// Data is the protocol's error.data. It is empty if no node answered.
	Data ErrorData
	// ID is the id of the payment, if the call was about one.
	ID string
	// Result is the pending payment, for ErrPending.
	Result *PaymentCreateResult
	// Cause is what ended the call, if that was another error.
	Cause error
}

// Error returns the message with its code.
func (e *Error) Error() string {
	if code := "(" + string(e.Code) + ")"; e.Code != "" && !strings.Contains(e.Message, code) {
		return "payledger: " + e.Message + " " + code
	}
	return "payledger: " + e.Message
}

// Is reports whether target is the error's Kind.
func (e *Error) Is(target error) bool { return target == e.Kind }

// Unwrap returns the underlying context or network error. It skips a Cause that is an *Error,
// so that an unknown outcome never also matches ErrRefused or ErrUnavailable.
func (e *Error) Unwrap() error {
	if inner, ok := e.Cause.(*Error); ok {
		return inner.Unwrap()
	}
	return e.Cause
}

func invalid(format string, arguments ...any) error {
	return &Error{Kind: ErrInvalid, Message: fmt.Sprintf(format, arguments...)}
}
