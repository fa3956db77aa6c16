package main

import (
	"context"
	"errors"
	"fmt"

	"payledger"
)

const (
	currency    = "EUR"
	network     = "network" // what the programme owes the card network
	holdSeconds = 7 * 24 * 3600
)

// message is what the card network sends. It sends a message again until it gets a reply.
type message struct {
	Type string
	// ID is the network's number of this message, unique for its type.
	ID   string
	Card string
	// Original is the ID of the authorization, or in a refund that of the clearing. A clearing
	// without an authorization has none.
	Original string
	// Amount is in cents.
	Amount *payledger.Amount
}

// issuer books the network's messages. It has no database, because it derives each payment id from
// the message.
type issuer struct {
	client    *payledger.Client
	namespace string
}

func newIssuer(client *payledger.Client, namespace string) (*issuer, error) {
	if _, err := payledger.IDFrom(namespace, ""); err != nil {
		return nil, fmt.Errorf("set CARDS_NAMESPACE to a private UUID that never changes: %w", err)
	}
	return &issuer{client, namespace}, nil
}

func (s *issuer) id(kind, number string) string {
	id, _ := payledger.IDFrom(s.namespace, kind+" "+number) // newIssuer has checked the namespace
	return id
}

func (s *issuer) book(ctx context.Context, m message) (*payledger.PaymentCreateResult, error) {
	if m.ID == "" {
		return nil, fmt.Errorf("%w: the message has no id", payledger.ErrInvalid)
	}
	id, reference, hold := s.id(m.Type, m.ID), m.Type+" "+m.ID, s.id("authorization", m.Original)
	switch m.Type {
	case "authorization":
		return s.client.Reserve(ctx, payledger.ReserveParams{ID: id, Reference: reference,
			Debit: "card:" + m.Card, Credit: network, Amount: m.Amount, HoldSeconds: holdSeconds})
	case "increment":
		return s.client.ReserveMore(ctx, payledger.ReserveMoreParams{ID: id, Reference: reference,
			Raise: hold, Amount: m.Amount})
	case "partial_reversal":
		return s.client.Lower(ctx, payledger.LowerParams{ID: id, Reference: reference,
			Lower: hold, Amount: m.Amount})
	case "reversal":
		return s.client.Release(ctx, payledger.ReleaseParams{ID: id, Reference: reference, Release: hold})
	case "clearing":
		return s.clear(ctx, m, reference, hold)
	case "refund":
		sale, err := s.client.Payment.Get(ctx, payledger.PaymentGetParams{Reference: "clearing " + m.Original})
		if err != nil {
			return nil, err
		}
		return s.client.RefundAmount(ctx, payledger.RefundAmountParams{ID: id, Reference: reference,
			Refund: sale.ID, Amount: m.Amount})
	}
	return nil, fmt.Errorf("%w: unknown message type %q", payledger.ErrInvalid, m.Type)
}

// clear books money that has already moved. The forced capture works whatever has become of the
// hold. If there never was one, a forced payment follows. Both have the same reference, so at most
// one of them posts.
func (s *issuer) clear(ctx context.Context, m message, reference, hold string) (*payledger.PaymentCreateResult, error) {
	if m.Original != "" {
		result, err := s.client.CaptureAmount(ctx, payledger.CaptureAmountParams{
			ID: s.id("clearing", m.ID), Reference: reference, Capture: hold, Amount: m.Amount, Force: true})
		if code := refusal(err); code != payledger.CodePaymentNotFound && code != payledger.CodeOriginalDiffers {
			return result, err
		}
	}
	return s.client.Pay(ctx, payledger.PayParams{ID: s.id("unauthorized_clearing", m.ID),
		Reference: reference, Debit: "card:" + m.Card, Credit: network, Amount: m.Amount, Force: true})
}

// refusal returns the code of a final refusal, or "".
func refusal(err error) payledger.ErrorCode {
	var failed *payledger.Error
	if errors.Is(err, payledger.ErrRefused) && errors.As(err, &failed) {
		return failed.Code
	}
	return ""
}

// reply books a message, and returns the response for the network.
func (s *issuer) reply(ctx context.Context, m message) string {
	_, err := s.book(ctx, m)
	switch {
	case err == nil:
		return "approved"
	case errors.Is(err, payledger.ErrRefused):
		return "declined: " + string(refusal(err))
	case errors.Is(err, payledger.ErrInvalid):
		return "invalid: " + err.Error()
	}
	return "repeat: " + err.Error() // the money may have moved, so this is not a decline
}
