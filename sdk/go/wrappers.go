package payledger

import (
	"context"
	"errors"
	"fmt"
)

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

// checkOmissions handles a missing field that would select the strongest action. Methods that
// have always accepted it only warn.
func (c *Client) checkOmissions(params any) error {
	switch p := params.(type) {
	case RefundAmountParams:
		if p.Amount == nil && p.Amounts == nil {
			return invalid("RefundAmount needs an amount; to refund everything, use RefundAll")
		}
	case CaptureAmountParams:
		if p.Amount == nil && p.Amounts == nil {
			return invalid("CaptureAmount needs an amount; to capture everything, use CaptureAll")
		}
	case LowerParams:
		if p.Amount == nil && p.Amounts == nil {
			return invalid("Lower needs an amount; to free everything, use Release")
		}
	case RefundParams:
		if p.Amount == nil && p.Amounts == nil {
			c.warn("Refund without an amount refunds everything; use RefundAmount or RefundAll")
		}
	case CaptureParams:
		if p.Amount == nil && p.Amounts == nil {
			c.warn("Capture without an amount captures everything; use CaptureAmount or CaptureAll")
		}
	case PayParams:
		c.checkSweep(p.UpTo, p.Legs, p.Total, p.All)
	case ReserveParams:
		c.checkSweep(p.UpTo, p.Legs, p.Total, p.All)
	case HoldParams:
		c.checkSweep(p.UpTo, p.Legs, p.Total, p.All)
	case PaymentCreateParams:
		c.checkSweep(p.UpTo, p.Legs, p.Total, p.All)
		c.warnIf(p.BatchItem().lacksAmount(),
			"payment.create without amount moves all that is left; use an amount, RefundAll or CaptureAll")
	case PaymentBatchParams:
		for i := range p.Items {
			item := &p.Items[i]
			c.checkSweep(item.UpTo, item.Legs, item.Total, item.All)
			c.warnIf(item.lacksAmount(), "an item without an amount moves all that is left; "+
				"use an amount, or the BatchItem method of RefundAllParams or CaptureAllParams")
		}
	case UserCreateParams:
		c.warnIf(p.Role == "", "user.create without role lets the user pay; use an explicit role")
	case UserUpdateParams:
		c.warnIf(p.Role == "" && p.Accounts == nil && p.Frozen == nil && p.Rate == nil && p.May == nil,
			"user.update"+changesNothing+", or an empty slice to clear May")
	case AccountUpdateParams:
		c.warnIf(p.State == "" && p.Overdraft == "" && p.Metadata == nil && p.Tier == nil && p.ExpiresAt.IsZero(),
			"account.update"+changesNothing)
	case PeriodSetParams:
		c.warnIf(p.ClosedBefore.IsZero() && p.WindowSeconds == nil && p.FutureSeconds == nil && p.Zone == nil,
			"period.set"+changesNothing)
	case MandateCreateParams:
		c.warnIf(p.Max == nil, "mandate.create without max has no limit; use max and per")
		c.warnIf(p.Max != nil && p.Per == "", "mandate.create"+withoutPer)
		c.warnIf(p.Credit == "", "mandate.create without credit allows any payee; use credit, or * for any")
	case RuleCreateParams:
		c.warnIf(p.Max != nil && p.Per == "", "rule.create"+withoutPer)
		c.warnIf(len(p.Approvers) > 1 && p.Need == nil,
			"rule.create without need requires only one approval; use an explicit need")
	case CurrencyCreateParams:
		if p.Scale == 0 {
			c.warn("Currency.Create without a Scale creates a currency without decimals; use Currency.Define")
		}
	case AccessSetParams:
		if !p.Closed {
			c.warn("Access.Set without Closed turns authentication off; use RequireKeys or AllowAnonymous")
		}
	}
	return nil
}

const withoutPer = " without per limits each payment, not their sum; use an explicit per"

const changesNothing = " changes nothing, because its fields are nil or zero; use a value"

func (c *Client) checkSweep(sweeps bool, legs []Leg, total *Amount, all bool) {
	for i := range legs {
		sweeps = sweeps || legs[i].UpTo
	}
	c.warnIf(sweeps && total == nil && !all,
		"Total is nil, so each leg of a sweep takes up to its amount; use a Total, or set All")
}

// update warns if a call that repeats the role, and so probably states the whole user, leaves
// permissions in place.
func (s UserService) update(ctx context.Context, params UserUpdateParams) (*UserUpdateResult, error) {
	user, err := invoke[UserUpdateResult](ctx, s.client, "user.update", params)
	s.client.warnIf(err == nil && params.Role != "" && params.May == nil && len(user.May) > 0,
		"May is nil in user.update, so it stays as it is; use an empty slice to clear it")
	return user, err
}

func (c *Client) warnIf(omitted bool, text string) {
	if omitted {
		c.warn(text)
	}
}

func (p BatchItem) lacksAmount() bool {
	return (p.Refund != "" || p.Capture != "") && p.Amount == nil && p.Amounts == nil && !p.All
}

// neverAll replaces a missing amount with zero, which the node rejects.
func neverAll(amount *Amount, amounts []*Amount) *Amount {
	if amount == nil && amounts == nil {
		return Units(0)
	}
	return amount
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
	return nil, &Error{Kind: ErrRefused, Code: CodeHoldEnded, ID: result.ID,
		Message: fmt.Sprintf("the hold is already %s, so nothing is reserved", hold),
		Data:    ErrorData{Code: CodeHoldEnded, Recorded: Ptr(true), Status: hold}}
}

func (c *Client) warnUnlessHeld(result *PaymentCreateResult, err error) (*PaymentCreateResult, error) {
	if err == nil && result.Status != StatusHeld {
		c.warn(fmt.Sprintf("Hold returned a hold that is %s, so nothing is reserved; use Reserve", result.Status))
	}
	return result, err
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

// withStatuses asks for all results if compact ones would hide a hold that has ended.
func (p PaymentBatchParams) withStatuses() PaymentBatchParams {
	for i := range p.Items {
		if p.Results == "refused" && p.Items[i].HoldSeconds != nil {
			p.Results = "all"
		}
	}
	return p
}

// tallied adds the members that a node sends only in place of Results.
func (c *Client) tallied(batch *PaymentBatchResult, err error) (*PaymentBatchResult, error) {
	for i := 0; err == nil && i < len(batch.Results); i++ {
		switch item := batch.Results[i]; {
		case item.Error != nil:
			batch.Refused = append(batch.Refused, BatchRefusal{Index: int64(i), Error: *item.Error})
		case item.Result == nil: // a form of a newer node
		case item.Result.Status == StatusPending:
			batch.Pending = append(batch.Pending, int64(i))
		default:
			if batch.Posted++; item.Result.Replayed {
				batch.Replayed++
			}
			if item.Result.Kind == KindHold && item.Result.Status != StatusHeld {
				batch.Ended = append(batch.Ended, int64(i))
				c.warn("a batch resent a hold that has ended, so it reserves nothing; use the result's Ended to find it")
			}
		}
	}
	return batch, err
}
