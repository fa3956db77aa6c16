package payledger

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
)

const refusedClass = -32010 // the JSON-RPC code of a refused payment

// Define creates a currency with so many decimals, which can never be changed.
func (s CurrencyService) Define(ctx context.Context, code string, scale int) (*CurrencyCreateResult, error) {
	return invoke[CurrencyCreateResult](ctx, s.client, "currency.create",
		map[string]any{"code": code, "scale": scale})
}

// RequireKeys turns authentication on: every request then needs an API key.
func (s AccessService) RequireKeys(ctx context.Context) (*AccessSetResult, error) {
	return invoke[AccessSetResult](ctx, s.client, "access.set", map[string]bool{"closed": true})
}

// AllowAnonymous turns authentication off: anyone who reaches a node can then move money.
func (s AccessService) AllowAnonymous(ctx context.Context) (*AccessSetResult, error) {
	return invoke[AccessSetResult](ctx, s.client, "access.set", map[string]bool{"closed": false})
}

func pending(result *PaymentCreateResult) error {
	return &Error{Kind: ErrPending, Code: CodePending, ID: result.ID, Result: result,
		Message: fmt.Sprintf("payment %s is %s, not posted: it needs approval", result.ID, result.Status)}
}

// posted turns a payment that is not posted into ErrPending.
func posted(result *PaymentCreateResult, err error) (*PaymentCreateResult, error) {
	if err == nil && result.Status != StatusPosted {
		return nil, pending(result)
	}
	return result, err
}

// held turns a hold that reserves nothing into an error.
func held(result *PaymentCreateResult, err error) (*PaymentCreateResult, error) {
	if err != nil {
		return nil, err
	}
	return whileHeld(result, result.Status)
}

func whileHeld(result *PaymentCreateResult, hold PaymentStatus) (*PaymentCreateResult, error) {
	switch hold {
	case StatusHeld:
		return result, nil
	case StatusPending:
		return nil, pending(result)
	}
	e := holdEnded(hold)
	return nil, &Error{Kind: ErrRefused, Code: e.Data.Code, ID: result.ID, Message: e.Message, Data: e.Data}
}

func holdEnded(hold PaymentStatus) *RPCError {
	return &RPCError{Code: refusedClass,
		Message: fmt.Sprintf("the hold is already %s, so nothing is reserved", hold),
		Data:    ErrorData{Code: CodeHoldEnded, Recorded: Ptr(true), Status: hold}}
}

// unlessEnded fails if a rule or mandate was created earlier, and no longer applies.
func unlessEnded(method string, result []byte) error {
	var made struct {
		ID    string
		Ended bool
	}
	if method != "mandate.create" && method != "rule.create" || json.Unmarshal(result, &made) != nil || !made.Ended {
		return nil
	}
	return &Error{Kind: ErrRefused, Code: CodeEnded, Data: ErrorData{Recorded: Ptr(true)},
		Message: made.ID + " has ended, and ids cannot be reused: choose a new id"}
}

// raiseHeld looks the hold up after a replay, whose result says nothing about the hold.
func (c *Client) raiseHeld(ctx context.Context, params ReserveMoreParams) (*PaymentCreateResult, error) {
	result, err := invoke[PaymentCreateResult](ctx, c, "payment.create", params)
	if err == nil && result.Status == StatusPending {
		return nil, pending(result)
	} else if err != nil || !result.Replayed {
		return result, err
	}
	hold, err := c.Payment.Get(ctx, PaymentGetParams{ID: params.Raise})
	var failed *Error
	if errors.As(err, &failed) {
		return nil, (&call{method: "payment.create", id: result.ID}).unknown(failed)
	}
	return whileHeld(result, hold.Status)
}

// batch adds the members that a node sends only in place of Results.
func (c *Client) batch(ctx context.Context, p PaymentBatchParams) (*PaymentBatchResult, error) {
	for i := range p.Items {
		if p.Results == "refused" && p.Items[i].HoldSeconds != nil {
			p.Results = "all" // compact results would hide a hold that has ended
		}
	}
	batch, err := invoke[PaymentBatchResult](ctx, c, "payment.batch", p)
	for i := 0; err == nil && i < len(batch.Results); i++ {
		item := batch.Results[i]
		if r := item.Result; r != nil && r.Kind == KindHold && r.Status != StatusHeld && r.Status != StatusPending {
			batch.Ended = append(batch.Ended, int64(i))
			if p.Mode == BatchModeAtomic { // a refusal would say that its other items were not paid
				c.warn("an atomic batch resent a hold that has ended; see the result's Ended")
			} else {
				item.Error = holdEnded(r.Status)
			}
		}
		switch {
		case item.Error != nil:
			batch.Refused = append(batch.Refused, BatchRefusal{Index: int64(i), Error: *item.Error})
		case item.Result == nil: // a form of a newer node
		case item.Result.Status == StatusPending:
			batch.Pending = append(batch.Pending, int64(i))
		default:
			if batch.Posted++; item.Result.Replayed {
				batch.Replayed++
			}
		}
	}
	return batch, err
}
