package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"payledger"
)

// attemptsMax bounds how often a message is planned again, such as after losing a race.
const attemptsMax = 16

// receipt records that a message was handled. It is the metadata of a payment that moves no money.
type receipt struct {
	Message  message
	Approved int64               // cents
	Declined payledger.ErrorCode `json:",omitempty"`
	Hold     string              `json:",omitempty"` // the id of the hold that the message created
	// Attempt is random, so that the receipt of another process never counts as a replay.
	Attempt string
}

// issuer books the network's messages. It has no database, because the ledger keeps its receipts.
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

// reply books a message, and returns the response for the network.
func (s *issuer) reply(ctx context.Context, m message) string {
	r, err := s.book(ctx, m)
	switch code := refusal(err).Code; {
	case errors.Is(err, payledger.ErrInvalid), isMalformed(code):
		return "invalid: " + err.Error()
	case err != nil:
		return "repeat: " + err.Error() // the money may have moved, so this is not a decline
	case r.Declined != "" && !types[m.Type].declinable:
		return "invalid: a different message was booked with this type and id"
	case r.Declined != "":
		return "declined: " + string(r.Declined)
	case r.Approved < m.cents():
		return fmt.Sprint("approved: ", r.Approved)
	}
	return "approved"
}

// book attempts a message until it has a receipt. After a refusal, it decides what to try next.
func (s *issuer) book(ctx context.Context, m message) (receipt, error) {
	err := m.validate()
	if err != nil {
		return receipt{}, err
	}
	next, inSuspense := receipt{Message: m, Approved: m.cents()}, false
	for i := 0; i < attemptsMax; i++ {
		p := plan{issuer: s, receipt: next, inSuspense: inSuspense}
		err = p.attempt(ctx)
		switch refused := refusal(err); {
		case errors.Is(err, errRace):
		case refused.Code == payledger.CodeReferenceConflict:
			return p.withoutReceipt(ctx)
		case refused.Code == "", isMalformed(refused.Code), next.Declined != "":
			return p.receipt, err
		case types[m.Type].declinable && m.Partial && cents(refused.Available) > 0:
			next.Approved -= cents(refused.Needed.Sub(refused.Available))
		case types[m.Type].declinable:
			next.Declined = refused.Code
		case refused.Code == payledger.CodeAccountNotFound, refused.Code == payledger.CodeAccountClosed:
			inSuspense = true
		case refused.Code == payledger.CodeHoldEnded, refused.Code == payledger.CodeExceedsOriginal:
			// The hold expired or the sale was refunded after the plan had read it.
		default:
			return receipt{}, err
		}
	}
	return receipt{}, err
}

// withoutReceipt handles a message whose reference is in use. Either another message has its number,
// or the programme booked it before it kept receipts, under an id from the message.
func (p *plan) withoutReceipt(ctx context.Context) (receipt, error) {
	m := p.Message
	found, err := p.client.Payment.Get(ctx, payledger.PaymentGetParams{Reference: m.reference()})
	if err != nil {
		return receipt{}, err
	}
	if leg := found.Legs[0]; found.ID != p.id(m.Type, m.ID) && found.ID != p.id("unauthorized_"+m.Type, m.ID) ||
		cents(leg.Amount) != m.cents() || !p.inSuspense && leg.Debit != p.card && leg.Credit != p.card ||
		types[m.Type].needsOriginal && found.Original != p.holdID {
		p.Declined = payledger.CodeReferenceConflict
	}
	return p.receipt, nil
}

var errRace = errors.New("another process has booked a related message")

// attempt sends the message's receipts and payments as one atomic batch. A receipt's id comes from
// its position in the topic, so the batch fails if the topic has grown since it was read.
func (p *plan) attempt(ctx context.Context) error {
	var batch []payledger.BatchItem
	for _, topic := range p.Message.topics() {
		prefix := p.id("topic", topic)
		found, err := p.receipts(ctx, prefix)
		if err != nil {
			return err
		}
		p.earlier = append(p.earlier, found...)
		position := fmt.Sprintf("%s %06d", prefix, len(found))
		batch = append(batch, payledger.BatchItem{ID: p.id("receipt", position), Reference: position,
			Debit: received, Credit: handled, Amount: payledger.Units(1)})
	}
	if first, isDuplicate := p.find(p.Message.Type, p.Message.ID); isDuplicate {
		if !p.Message.repeats(first.Message) {
			first.Declined = payledger.CodeIdempotencyMismatch
		}
		p.receipt = first
		return nil
	}
	if p.Declined == "" {
		if err := p.decide(ctx); err != nil {
			return err
		}
	}
	if p.Declined != "" {
		p.Approved = 0
	}
	p.Attempt = payledger.NewID()
	for i := range batch {
		batch[i].Metadata = payledger.Metadata{"receipt": p.receipt}
	}
	result, err := p.client.Payment.Batch(ctx, payledger.PaymentBatchParams{
		Mode: payledger.BatchModeAtomic, Items: append(batch, p.payments...)})
	if err != nil {
		return err
	}
	for _, item := range result.Refused {
		switch data := item.Error.Data; {
		case data.Code == payledger.CodeBatchAborted:
		case int(item.Index) >= len(batch) && !data.Retryable:
			return &payledger.Error{Kind: payledger.ErrRefused, Code: data.Code, Message: item.Error.Message, Data: data}
		case data.Code == payledger.CodeIdempotencyMismatch:
			return errRace
		default:
			return fmt.Errorf("cannot book the message: %s", item.Error.Message)
		}
	}
	return nil
}

// receipts returns the receipts of a topic in their order of arrival.
func (s *issuer) receipts(ctx context.Context, prefix string) ([]receipt, error) {
	var found []receipt
	list := s.client.Payment.List(ctx, payledger.PaymentListParams{ReferencePrefix: prefix})
	for list.Next() {
		var r receipt
		text, _ := json.Marshal(list.Row().Metadata["receipt"]) // it came from JSON
		if json.Unmarshal(text, &r) != nil || r.Attempt == "" {
			return nil, fmt.Errorf("the receipt %s is damaged or erased", list.Row().ID)
		}
		found = append(found, r)
	}
	return found, list.Err()
}

// refusal returns the details of a final refusal. For any other error, the code is empty.
func refusal(err error) payledger.ErrorData {
	var failed *payledger.Error
	if errors.Is(err, payledger.ErrRefused) && errors.As(err, &failed) {
		return failed.Data
	}
	return payledger.ErrorData{}
}

func isMalformed(code payledger.ErrorCode) bool {
	return code == payledger.CodeIDInvalid || code == payledger.CodeFieldInvalid
}
