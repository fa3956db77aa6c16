package main

import (
	"context"
	"errors"

	"payledger"
)

// plan turns a message into payments, given the related messages that arrived before it.
type plan struct {
	*issuer
	receipt
	earlier    []receipt
	inSuspense bool
	payments   []payledger.BatchItem

	card     string                      // the account
	original *payledger.PaymentGetResult // the hold or posted payment that the message refers to, or nil
	holdID   string
	held     int64
	hasHold  bool // a receipt names the hold
}

func (p *plan) decide(ctx context.Context) error {
	if err := p.load(ctx); err != nil {
		return err
	}
	switch m := p.Message; m.Type {
	case "authorization", "advice":
		p.authorize()
	case "increment":
		p.increment()
	case "increment_reversal":
		increment, _ := p.find("increment", m.ID)
		p.setHold(p.held - increment.Approved)
	case "purchase", "clearing", "refund", "chargeback":
		p.post()
	case "reversal", "partial_reversal", "clearing_reversal", "refund_reversal", "chargeback_reversal":
		p.reverse()
	}
	if types[p.Message.Type].declinable && len(p.payments) == 0 && p.Declined == "" {
		return p.verify(ctx)
	}
	return nil
}

// load reads the original, and chooses the card's account.
func (p *plan) load(ctx context.Context) error {
	m := p.Message
	p.card, p.holdID = "card:"+m.Card, p.id("authorization", m.authorization())
	for _, r := range p.earlier {
		if r.Hold != "" {
			p.holdID, p.hasHold = r.Hold, true
		}
		if p.card == "card:" {
			p.card += r.Message.Card
		}
	}
	var candidates []payledger.PaymentGetParams
	if m.Type == "advice" || types[m.Type].needsOriginal || m.Type == "clearing" && m.Original != "" ||
		m.Type == "authorization" && p.hasHold {
		candidates = []payledger.PaymentGetParams{{ID: p.holdID}}
	} else if m.Type == "refund" || m.Type == "chargeback" {
		candidates = []payledger.PaymentGetParams{{Reference: "clearing " + m.Original}, {Reference: "purchase " + m.Original}}
	}
	if kind := types[m.Type].reverses; kind != "" {
		candidates = append(candidates, payledger.PaymentGetParams{Reference: kind + " " + m.Original})
	}
	for _, candidate := range candidates {
		found, err := p.client.Payment.Get(ctx, candidate)
		if refusal(err).Code == payledger.CodeNotFound || err == nil && found.Status == payledger.StatusRefused {
			continue
		} else if err != nil {
			return err
		}
		leg := found.Legs[0]
		if p.original = found; found.Status == payledger.StatusHeld {
			p.held = cents(leg.Amount.Add(leg.Raised).Add(leg.Excess).Sub(leg.Captured).Sub(leg.Lowered))
		}
		if m.Card == "" || types[m.Type].reverses != "" {
			if p.card = leg.Debit; leg.Debit == network {
				p.card = leg.Credit
			}
		}
		break
	}
	switch {
	case p.inSuspense:
		p.card = suspense
	case p.card != "card:":
	case m.Original == "":
		return invalid("the message has neither a card nor an original")
	case types[m.Type].reverses == "" && m.Type != "increment_reversal": // a reversal waits in its receipt
		return errors.New("the original has not arrived: send the message later, or with its card")
	}
	return nil
}

// authorize holds the amount, as changed by the messages that overtook this one.
func (p *plan) authorize() {
	wanted, isUpdate := p.Approved, p.Message.Type == "advice" && p.Message.Original != ""
	for _, r := range p.earlier {
		switch m := r.Message; {
		case m.Type == "reversal", m.Type == "clearing" && m.Final, m.Type == "advice" && !isUpdate:
			return
		case m.Type == "clearing", m.Type == "partial_reversal" && (p.original == nil || !isUpdate):
			wanted -= r.Approved
		case m.Type == "increment" && !isUpdate && p.stands(r):
			wanted += r.Approved
		}
	}
	p.setHold(wanted)
}

// increment raises the hold. It starts one if the authorization is still on its way, or is used up.
func (p *plan) increment() {
	var authorized, cleared int64
	var isAdvised, isDeclined, isOver bool
	for _, r := range p.earlier {
		switch m := r.Message; {
		case m.Type == "reversal", m.Type == "purchase", m.Type == "clearing" && m.Final:
			isOver = true
		case m.Type == "advice":
			authorized, isAdvised, isDeclined = r.Approved, true, false
		case m.Type == "authorization" && !isAdvised:
			authorized, isDeclined = authorized+r.Approved, r.Declined != ""
		case m.Type == "increment" && p.stands(r):
			authorized += r.Approved
		case m.Type == "partial_reversal":
			authorized -= r.Approved
		case m.Type == "clearing":
			cleared += r.Approved
		}
	}
	switch {
	case !p.stands(p.receipt) || p.Approved == 0:
	case p.held > 0, p.original != nil && (authorized > cleared || !p.hasHold): // the ledger refuses an expired hold
		p.add(payledger.BatchItem{Raise: p.holdID, Amount: payledger.Units(p.Approved)})
	case isOver:
		p.Declined = payledger.CodeHoldEnded
	case isDeclined:
		p.Declined = payledger.CodeOriginalDiffers
	default:
		p.setHold(p.Approved + least(0, authorized-cleared))
	}
}

func (p *plan) stands(increment receipt) bool {
	_, isReversed := p.find("increment_reversal", increment.Message.ID)
	return !isReversed
}

func (p *plan) setHold(wanted int64) {
	force := !types[p.Message.Type].declinable
	switch {
	case p.held == 0 && wanted > 0:
		p.Hold = p.add(payledger.BatchItem{Debit: p.card, Credit: network, Amount: payledger.Units(wanted),
			HoldSeconds: payledger.Ptr[int64](holdSeconds), Force: force})
	case p.held == 0:
	case wanted <= 0:
		p.add(payledger.BatchItem{Release: p.holdID})
	case wanted < p.held:
		p.add(payledger.BatchItem{Lower: p.holdID, Amount: payledger.Units(p.held - wanted)})
	case wanted > p.held:
		p.add(payledger.BatchItem{Raise: p.holdID, Amount: payledger.Units(wanted - p.held), Force: force})
	}
}

// post moves the money, and then applies the reversals that overtook the message.
func (p *plan) post() {
	switch m, amount := p.Message, payledger.Units(p.Approved); {
	case m.Type == "refund", m.Type == "chargeback":
		p.credit(p.Approved)
	case p.Approved == 0:
		if m.Final {
			p.setHold(0)
		}
	case p.original != nil && p.original.Legs[0].Debit == p.card:
		p.add(payledger.BatchItem{Capture: p.holdID, Amount: amount, Keep: !m.Final, Force: true})
	default:
		p.add(payledger.BatchItem{Debit: p.card, Credit: network, Amount: amount, Force: m.Type == "clearing"})
	}
	p.undo(p.Message.Type, least(p.Approved, p.reversed(p.Message.Type)))
}

// reverse never returns more than the original took. If that was declined or is still on its way,
// the receipt is all that remains of the reversal.
func (p *plan) reverse() {
	switch kind := types[p.Message.Type].reverses; {
	case p.Message.Original == "":
		p.undo(kind, p.Approved)
	case p.original == nil:
	case p.original.Kind == payledger.KindHold && p.Message.Type == "reversal":
		p.setHold(0)
	case p.original.Kind == payledger.KindHold:
		p.setHold(p.held - p.Approved)
	default:
		p.undo(kind, least(p.Approved, cents(p.original.Legs[0].Amount)-p.reversed(kind)))
	}
}

// undo moves money in the opposite direction of a message of this kind.
func (p *plan) undo(kind string, amount int64) {
	if kind == "purchase" || kind == "clearing" {
		p.credit(amount)
	} else if amount > 0 {
		p.add(payledger.BatchItem{Force: true, Legs: []payledger.Leg{
			{Debit: p.card, Credit: corrections, Amount: payledger.Units(amount)},
			{Debit: corrections, Credit: network, Amount: payledger.Units(amount)}}})
	}
}

// credit pays the card. It refunds the sale where it can, so that the ledger links the two.
func (p *plan) credit(amount int64) {
	switch sale := p.original; {
	case amount <= 0:
	case sale != nil && sale.Status == payledger.StatusPosted && sale.Legs[0].Debit == p.card &&
		amount <= cents(sale.Legs[0].Amount.Sub(sale.Legs[0].Refunded)):
		p.add(payledger.BatchItem{Refund: sale.ID, Amount: payledger.Units(amount)})
	default:
		p.add(payledger.BatchItem{Debit: network, Credit: p.card, Amount: payledger.Units(amount)})
	}
}

// verify decides a request that moves no money by the state of the card.
func (p *plan) verify(ctx context.Context) error {
	switch card, err := p.client.Account.Get(ctx, payledger.AccountGetParams{ID: p.card}); {
	case refusal(err).Code == payledger.CodeNotFound:
		p.Declined = payledger.CodeAccountNotFound
	case err != nil:
		return err
	case card.State == payledger.AccountStateClosed:
		p.Declined = payledger.CodeAccountClosed
	case card.State == payledger.AccountStateFrozen && p.Message.Type != "refund_authorization":
		p.Declined = payledger.CodeAccountFrozen
	}
	return nil
}

// add appends a payment and returns its id. A refusal consumes an id, so the id comes from the
// message only if a refusal is final. The receipt stops duplicates either way.
func (p *plan) add(payment payledger.BatchItem) string {
	payment.ID = payledger.NewID()
	if m := p.Message; len(p.payments) == 0 {
		payment.Reference = m.reference()
		if types[m.Type].declinable && !m.Partial {
			payment.ID = p.id(m.Type, m.ID)
		}
	}
	p.payments = append(p.payments, payment)
	return payment.ID
}

func (p *plan) find(kind, id string) (receipt, bool) {
	for _, r := range p.earlier {
		if r.Message.Type == kind && r.Message.ID == id {
			return r, true
		}
	}
	return receipt{}, false
}

// reversed adds up the earlier reversals of a message of this kind.
func (p *plan) reversed(kind string) (sum int64) {
	for _, r := range p.earlier {
		if types[r.Message.Type].reverses == kind {
			sum += r.Approved
		}
	}
	return sum
}

func least(a, b int64) int64 {
	if a < b {
		return a
	}
	return b
}
