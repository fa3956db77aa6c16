package main

import (
	"fmt"

	"payledger"
)

const (
	centsMax       = 1_000_000_000_000 // keeps the sums of amounts within an int64
	numberBytesMax = 128               // no reference is longer
)

// message is what the card network sends. It sends a message again until it gets a reply.
type message struct {
	Type string
	// ID is the network's number of this message, unique for its type. The messages that start a
	// transaction share their numbers, because a reversal can name any of them.
	ID   string
	Card string
	// Original is the ID of the message that this one refers to.
	Original string
	// Amount is in cents.
	Amount *payledger.Amount
	// Final marks the last clearing of an authorization.
	Final bool
	// Partial says that the terminal accepts the approval of a smaller amount.
	Partial bool
}

// types describes each type of message.
var types = map[string]struct {
	declinable    bool
	starts        bool   // it starts a transaction
	needsOriginal bool   // it means nothing without one
	reverses      string // the type of its original, if that has moved money
	whole         bool   // without an amount, it applies to all of its original
}{
	"authorization":        {declinable: true, starts: true},
	"purchase":             {declinable: true, starts: true},
	"refund_authorization": {declinable: true, starts: true},
	"increment":            {declinable: true, needsOriginal: true},
	"advice":               {},
	"clearing":             {},
	"refund":               {},
	"chargeback":           {},
	"partial_reversal":     {needsOriginal: true, reverses: "purchase"},
	"reversal":             {needsOriginal: true, reverses: "purchase", whole: true},
	"increment_reversal":   {needsOriginal: true, whole: true},
	"clearing_reversal":    {reverses: "clearing", whole: true},
	"refund_reversal":      {reverses: "refund", whole: true},
	"chargeback_reversal":  {reverses: "chargeback", whole: true},
}

func (m message) validate() error {
	kind, known := types[m.Type]
	switch cents, fits := m.Amount.Int64(); {
	case !known:
		return invalid("unknown message type %q", m.Type)
	case m.ID == "":
		return invalid("the message has no id")
	case len(m.ID) > numberBytesMax || len(m.Original) > numberBytesMax || len(m.Card) > numberBytesMax:
		return invalid("id, card and original can have at most %d bytes", numberBytesMax)
	case m.Original == "" && kind.needsOriginal:
		return invalid("the message has no original")
	case m.Amount == nil && (!kind.whole || m.Original == ""):
		return invalid("the message has no amount")
	case !fits || cents < 0 || cents > centsMax:
		return invalid("the amount must be from 0 to %d", int64(centsMax))
	}
	return nil
}

func (m message) cents() int64 {
	if m.Amount == nil || m.Type == "reversal" && cents(m.Amount) == 0 {
		return centsMax // everything
	}
	return cents(m.Amount)
}

// repeats reports whether the message says the same as an earlier one with its type and number.
func (m message) repeats(first message) bool {
	return m.Original == first.Original && m.cents() == first.cents() && m.Final == first.Final &&
		m.Partial == first.Partial && (m.Card == first.Card || m.Card == "" || first.Card == "")
}

func (m message) reference() string { return m.Type + " " + m.ID }

// authorization returns the number of the message that started the transaction.
func (m message) authorization() string {
	if types[m.Type].starts || m.Original == "" {
		return m.ID
	}
	return m.Original
}

// topics names what the message is about. Messages affect each other only if they share a topic.
func (m message) topics() []string {
	switch m.Type {
	case "clearing":
		if m.Original != "" {
			return []string{m.reference(), "authorization " + m.Original}
		}
	case "clearing_reversal", "refund_reversal", "chargeback_reversal":
		if m.Original != "" {
			return []string{types[m.Type].reverses + " " + m.Original}
		}
	case "refund", "chargeback":
	default:
		return []string{"authorization " + m.authorization()}
	}
	return []string{m.reference()}
}

func invalid(format string, arguments ...any) error {
	return fmt.Errorf("%w: %s", payledger.ErrInvalid, fmt.Sprintf(format, arguments...))
}

func cents(amount *payledger.Amount) int64 {
	value, _ := amount.Int64()
	return value
}
