package main

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"payledger"
	"payledger/payledgertest"
)

var ctx = context.Background()

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

// world is a new programme on the first day of a month, with the card 7.
type world struct {
	*testing.T
	admin  *payledger.Client
	issuer *issuer
}

func newWorld(t *testing.T, loaded int64) world {
	ledger := payledgertest.New(t)
	w := world{T: t, admin: ledger.Client}
	w.advanceTo(1)
	client := must(payledger.NewWithKey(must(setUp(ctx, w.admin)), payledger.Config{Nodes: []string{ledger.URL}}))
	t.Cleanup(func() { client.Close() })
	w.issuer = must(newIssuer(client, payledger.NewID()))
	check(w.issuer.issue(ctx, "7"))
	must(w.admin.Pay(ctx, payledger.PayParams{ID: payledger.NewID(), Debit: "bank", Credit: "card:7",
		Amount: payledger.Units(loaded)}))
	return w
}

func (w world) advanceTo(day int) {
	must(w.admin.Cluster.Clock(ctx, payledger.ClusterClockParams{
		AdvanceTo: time.Date(2100, 1, day, 12, 0, 0, 0, time.UTC)}))
}

// send sends every message twice, as a network does that has lost the reply.
func (w world) send(kind, id, original string, cents int64, wanted string) {
	w.Helper()
	for i := 0; i < 2; i++ {
		got := w.issuer.reply(ctx, message{kind, id, "7", original, payledger.Units(cents)})
		if !strings.HasPrefix(got, wanted) {
			w.Fatalf("%s %s: got %q, wanted %q", kind, id, got, wanted)
		}
	}
}

func (w world) expect(posted, held, limitLeft int64) {
	w.Helper()
	card := must(w.admin.Account.Get(ctx, payledger.AccountGetParams{ID: "card:7"}))
	rules := w.admin.Rule.List(ctx, payledger.RuleListParams{Account: "card:7"})
	if !rules.Next() {
		w.Fatal("no rule limits the card: ", rules.Err())
	}
	got, wanted := fmt.Sprint(card.Posted, card.Held, rules.Row().Available), fmt.Sprint(posted, held, limitLeft)
	if got != wanted {
		w.Fatalf("posted, held and the rest of the limit are %s, wanted %s", got, wanted)
	}
}

func TestIncrementPartialReversalAndRefund(t *testing.T) {
	w := newWorld(t, 10000)
	w.send("authorization", "a", "", 5000, "approved")
	w.send("increment", "i1", "a", 3000, "approved")
	w.send("increment", "i2", "a", 3000, "declined: insufficient_funds")
	w.send("partial_reversal", "p", "a", 3500, "approved")
	w.expect(10000, 4500, 10500)
	w.send("refund", "r", "c", 1000, "declined: not_found")
	w.send("clearing", "c", "a", 4000, "approved")
	w.expect(6000, 0, 11000)
	w.send("refund", "r", "c", 1000, "approved")
	w.send("refund", "r2", "c", 3001, "declined: exceeds_original")
	w.expect(7000, 0, 11000)
}

func TestReversal(t *testing.T) {
	w := newWorld(t, 10000)
	w.send("authorization", "a", "", 5000, "approved")
	w.send("reversal", "r", "a", 0, "approved")
	w.expect(10000, 0, 15000)
}

func TestClearingAfterTheHoldExpiredAndTheMoneyWasSpent(t *testing.T) {
	w := newWorld(t, 10000)
	w.send("authorization", "hotel", "", 8000, "approved")
	w.advanceTo(10)
	w.send("authorization", "shop", "", 10000, "approved")
	w.send("clearing", "c1", "shop", 10000, "approved")
	w.send("clearing", "c2", "hotel", 8000, "approved")
	w.expect(-8000, 0, 0)
	w.send("refund", "r", "c2", 8000, "approved")
	w.expect(0, 0, 0)
}

func TestClearingWithATip(t *testing.T) {
	w := newWorld(t, 5000)
	w.send("authorization", "a", "", 5000, "approved")
	w.send("clearing", "c", "a", 6000, "approved")
	w.expect(-1000, 0, 9000)
}

func TestClearingAfterAFreeze(t *testing.T) {
	w := newWorld(t, 10000)
	w.send("authorization", "a", "", 5000, "approved")
	check(w.issuer.freeze(ctx, "7"))
	w.send("authorization", "b", "", 100, "declined: account_frozen")
	w.send("clearing", "c", "a", 5000, "approved")
	w.expect(5000, 0, 10000)
}

func TestClearingWithoutAHold(t *testing.T) {
	w := newWorld(t, 1000)
	w.send("authorization", "a", "", 2000, "declined: insufficient_funds")
	w.send("clearing", "c1", "a", 2000, "approved")
	w.send("clearing", "c2", "unknown", 300, "approved")
	w.send("clearing", "c3", "", 40, "approved")
	w.send("refund", "r", "c1", 5, "approved")
	w.expect(-1335, 0, 12660)
}

func TestADuplicateClearingIsBookedOnce(t *testing.T) {
	w := newWorld(t, 10000)
	w.send("authorization", "a", "", 5000, "approved")
	w.send("clearing", "c", "a", 5000, "approved")
	w.send("clearing", "c", "a", 5001, "declined: idempotency_mismatch")
	w.send("clearing", "c", "", 5000, "declined: reference_conflict")
	w.expect(5000, 0, 10000)
}

func TestAChangedLimitKeepsItsCount(t *testing.T) {
	w := newWorld(t, 100000)
	w.send("authorization", "a", "", 15001, "declined: limit_exceeded")
	check(w.issuer.setTier(ctx, "7", "verified"))
	w.send("clearing", "c", "", 40000, "approved")
	check(setLimit(ctx, w.admin, "verified", 45000))
	w.expect(60000, 0, 5000)
	check(w.issuer.setTier(ctx, "7", "basic"))
	w.send("authorization", "b", "", 1, "declined: limit_exceeded")
	w.advanceTo(32)
	w.expect(60000, 0, 15000)
}

func TestBadMessagesAndOutages(t *testing.T) {
	w := newWorld(t, 10000)
	w.send("authorization", "a", "", 5000, "approved")
	for _, m := range []message{{Type: "clearing", ID: "c", Original: "a"},
		{Type: "partial_reversal", ID: "p", Original: "a"}, {Type: "other", ID: "o"}, {Type: "reversal"}} {
		if got := w.issuer.reply(ctx, m); !strings.HasPrefix(got, "invalid") {
			t.Errorf("%v: got %q", m, got)
		}
	}
	w.issuer.client.Close()
	w.send("clearing", "c", "a", 5000, "repeat")
	w.expect(10000, 5000, 10000)
}
