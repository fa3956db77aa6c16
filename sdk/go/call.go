package payledger

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"
)

const (
	envelopeBytesMax = 256
	paramsBytesMax   = 4<<20 - envelopeBytesMax // a node takes messages of 4 MiB
	followUpLegs     = 64                       // the most legs that the ledger can fill in
)

// call is one call of the application. Once it is queued, Client.mu guards the mutable fields.
type call struct {
	method       string
	params       []byte // serialised once, for all attempts
	id           string
	legs         int
	write        bool
	unrepeatable bool // a second execution could undo what another caller has changed since the first
	poll         bool
	follows      bool            // it belongs to Follow, so Close ends it
	once         bool            // it fails after the first attempt
	values       context.Context // the caller's, for Config.WrapTransport
	started      time.Time
	deadline     time.Time // zero if there is none

	doubt  bool      // an attempt may have been executed; this is never reset
	last   *RPCError // the retryable error of the latest attempt
	lane   *lane
	flight *flight // nil while the call is queued
	ended  bool
	done   chan struct{}
	reply  *reply
	err    *Error
}

// traits are the parameters that decide how a call is sent.
type traits struct {
	ID, Refund, Capture, Release, Raise, Lower string
	Legs                                       []struct{}
	Wait                                       bool
	UseExpiring                                bool   `json:"use_expiring"`
	IfSeq                                      *int64 `json:"if_seq"`
}

func newCall(method string, params any) (*call, error) {
	params, p, typed, err := unwrap(params)
	if err != nil {
		return nil, err
	}
	data, err := encode(params)
	if err == nil {
		data, err = checked(method, data)
	}
	if err != nil {
		return nil, err
	}
	if !typed {
		var read traits
		_ = json.Unmarshal(data, &read) // the node reports members of the wrong type
		p = read
	}
	c := &call{method: method, params: data, legs: 1, write: !reads[method],
		unrepeatable: updates[method] && p.IfSeq == nil,
		poll:         method == "event.list" && p.Wait, done: make(chan struct{})}
	if p.Refund != "" || p.Capture != "" || p.Release != "" || p.Raise != "" || p.Lower != "" || p.UseExpiring {
		c.legs = followUpLegs
	} else if len(p.Legs) > 0 {
		c.legs = len(p.Legs)
	}
	switch method {
	case "payment.create":
		if _, ok := parseUUID(p.ID); !ok {
			return nil, invalid("id must be a UUID: create one with NewID and store it before paying")
		}
		c.id = p.ID
	case "payment.get", "payment.approve", "payment.reject":
		c.id = p.ID
	}
	return c, nil
}

func (c *call) suspect() { c.doubt = c.write }

func (c *call) end(r *reply, err *Error) {
	if !c.ended {
		c.ended, c.reply, c.err = true, r, err
		if c.lane.coalesces {
			c.lane.waking.Add(1)
		}
		close(c.done)
	}
}

// refuse handles an error reply. The call stays open if it is to be sent again.
func (c *call) refuse(e *RPCError) {
	if e.Data.Recorded == nil {
		c.suspect()
	}
	err := &Error{Kind: ErrRefused, Code: e.Data.Code, Message: e.Message, Data: e.Data, ID: c.id}
	if e.Data.Code == CodeLoginRequired {
		err.Message = "an API key is required: set PAYLEDGER_KEY, or use NewWithKey"
	}
	switch {
	case e.Data.Retryable:
		c.last = e
		if !c.deadline.IsZero() && e.retryAfter() > time.Until(c.deadline) {
			err.Kind = ErrUnavailable
			err.Message += fmt.Sprintf(" (%s); the node asks for a wait of %v, which exceeds the deadline",
				e.Data.Code, e.retryAfter())
			c.fail(err)
		}
	case e.Data.isRecorded(true) || e.Data.Code == CodeIdempotencyMismatch:
		c.end(nil, err)
	default:
		c.fail(err)
	}
}

func (e *RPCError) retryAfter() time.Duration {
	return time.Duration(e.Data.RetryAfterMS) * time.Millisecond
}

// unavailable builds the error of a call that gets no final answer.
func (c *call) unavailable(code ErrorCode, reason string, cause error) *Error {
	err := &Error{Kind: ErrUnavailable, Code: code, Message: c.method + " failed: " + reason,
		ID: c.id, Cause: cause}
	if code == CodeUnreachable && c.last != nil {
		err.Code, err.Data = c.last.Data.Code, c.last.Data
	}
	return err
}

// fail ends the call with an error that says nothing about its earlier attempts.
func (c *call) fail(err *Error) {
	if c.doubt {
		err = c.unknown(err)
	}
	c.end(nil, err)
}

func (c *call) unknown(cause *Error) *Error {
	next := "send it again unchanged, never with a new id"
	if c.unrepeatable {
		next = "read the current state before you send it again, or pass if_seq to an update"
	}
	return &Error{Kind: ErrOutcomeUnknown, Code: cause.Code, ID: c.id, Cause: cause,
		Message: "the outcome of " + strings.TrimSpace(c.method+" "+c.id) +
			" is unknown; " + next + ". Cause: " + cause.Message}
}
