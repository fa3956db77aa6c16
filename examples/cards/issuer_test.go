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
	admin    *payledger.Client
	issuer   *issuer
	url, key string
}

func newWorld(t *testing.T, loaded int64) world {
	ledger := payledgertest.New(t)
	w := world{T: t, admin: ledger.Client}
	w.advanceTo(1)
	w.url, w.key = ledger.URL, must(setUp(ctx, w.admin))
	client := must(payledger.NewWithKey(w.key, payledger.Config{Nodes: []string{w.url}}))
	t.Cleanup(func() { client.Close() })
	w.issuer = must(newIssuer(client, payledger.NewID()))
	w.issue("7", loaded)
	return w
}

func (w world) issue(card string, loaded int64) {
	check(w.issuer.issue(ctx, card))
	must(w.admin.Pay(ctx, payledger.PayParams{ID: payledger.NewID(), Debit: "bank", Credit: "card:" + card,
		Amount: payledger.Units(loaded)}))
}

func (w world) advanceTo(day int) {
	must(w.admin.Cluster.Clock(ctx, payledger.ClusterClockParams{
		AdvanceTo: time.Date(2100, 1, day, 12, 0, 0, 0, time.UTC)}))
}

// send sends every message twice, as a network does that has lost the reply.
func (w world) send(kind, id, original string, cents int64, wanted string) {
	w.Helper()
	for i := 0; i < 2; i++ {
		got := w.issuer.reply(ctx, message{Type: kind, ID: id, Card: "7", Original: original, Amount: payledger.Units(cents)})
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
	w.send("clearing", "c", "a", 4000, "approved")
	w.expect(6000, 500, 10500)
	w.send("refund", "r", "c", 1000, "approved")
	if refund := must(w.admin.Payment.Get(ctx, payledger.PaymentGetParams{Reference: "refund r"})); refund.Kind != payledger.KindRefund {
		t.Error("the refund is not linked to its clearing")
	}
	w.send("refund_reversal", "v", "r", 400, "approved")
	w.advanceTo(10)
	w.expect(6600, 0, 11000)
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

func TestTheLimitBindsOnlyWhatCanBeDeclined(t *testing.T) {
	w := newWorld(t, 18000)
	m := message{Type: "authorization", ID: "a", Card: "7", Amount: payledger.Units(20000), Partial: true}
	if got := w.issuer.reply(ctx, m); got != "approved: 15000" {
		t.Fatal(got)
	}
	w.send("purchase", "p", "", 1, "declined: limit_exceeded")
	w.send("advice", "v", "a", 16000, "approved")
	w.send("advice", "s", "", 500, "approved")
	w.expect(18000, 16500, 0)
}

func TestAClosedOrUnknownCardIsBookedInSuspense(t *testing.T) {
	w := newWorld(t, 1000)
	w.send("purchase", "p", "", 1000, "approved")
	must(w.admin.Account.Update(ctx, payledger.AccountUpdateParams{ID: "card:7", State: payledger.AccountStateClosed}))
	w.send("reversal", "r", "p", 0, "approved")
	for card, declined := range map[string]string{"7": "declined: account_closed", "8": "declined: account_not_found"} {
		for _, line := range []string{"authorization a 5", "authorization z 0", "refund_authorization q 5",
			"advice v 30", "clearing c>v 20 final", "refund r>c 8", "refund_reversal x>r 1", "chargeback b>c 3"} {
			m := parse(line, card)
			if got := w.issuer.reply(ctx, m); got != map[bool]string{true: declined, false: "approved"}[types[m.Type].declinable] {
				t.Errorf("card %s, %s: %s", card, line, got)
			}
		}
	}
	if got := w.balance(suspense); got != "-10 0" {
		t.Error(got)
	}
}

func TestAMessageWithAnOriginalNeedsNoCard(t *testing.T) {
	w := newWorld(t, 10000)
	send := func(wanted string, lines ...string) {
		for _, line := range lines {
			m := parse(line, "7")
			if m.Original != "" {
				m.Card = ""
			}
			if got := w.issuer.reply(ctx, m); !strings.HasPrefix(got, wanted) {
				t.Errorf("%s: %s", line, got)
			}
		}
	}
	send("repeat", "increment i>a 10", "clearing c>a 40", "refund r>c 45", "advice v>a 1")
	send("declined", "authorization b 500")
	send("approved", "refund_reversal x>r 1", "authorization a 50", "increment i>a 10", "clearing c>a 40",
		"refund r>c 45", "partial_reversal p>a 5", "clearing d>b 2", "authorization z 0", "clearing e>z 3")
	w.send("clearing", "7c", "7a", 4000, "approved")
	w.expect(9900, 1500, 9000)
}

func TestSetUpCompletesAProgramme(t *testing.T) {
	w := newWorld(t, 1)
	check(setLimit(ctx, w.admin, "basic", 700))
	must(w.admin.User.Update(ctx, payledger.UserUpdateParams{ID: "issuer", Accounts: []string{"card:*", network}}))
	must(setUp(ctx, w.admin))
	w.send("refund", "r", "", 5, "approved")
	w.expect(6, 0, 700)
}

func TestAPaymentWithoutAReceiptIsNotRepeated(t *testing.T) {
	w := newWorld(t, 1000)
	must(w.admin.Pay(ctx, payledger.PayParams{ID: w.issuer.id("unauthorized_clearing", "c"), Reference: "clearing c",
		Debit: "card:7", Credit: network, Amount: payledger.Units(300)}))
	w.send("clearing", "c", "", 300, "approved")
	w.send("clearing", "c", "", 301, "invalid")
	w.expect(700, 0, 14700)
}

func TestTheKeyCannotFillACard(t *testing.T) {
	w := newWorld(t, 1)
	w.issue("8", 1)
	w.send("refund", "r1", "", dailyCreditsMax, "approved")
	must(w.admin.Pay(ctx, payledger.PayParams{ID: payledger.NewID(), Debit: suspense, Credit: "card:8",
		Amount: payledger.Units(dailyCreditsMax / 10)}))
	for _, source := range []string{"bank", network, suspense, corrections, "card:8", received} {
		_, err := w.issuer.client.Pay(ctx, payledger.PayParams{ID: payledger.NewID(), Debit: source,
			Credit: "card:7", Amount: payledger.Units(1), Force: true})
		if refusal(err).Code == "" {
			t.Errorf("%s: %v", source, err)
		}
	}
	w.send("refund", "r2", "", 5, "repeat")
	w.advanceTo(2)
	w.send("refund", "r2", "", 5, "approved")
	w.expect(dailyCreditsMax+6, 0, 15000)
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
	w.send("clearing", "c", "a", 5001, "invalid")
	w.send("clearing", "c", "", 5000, "invalid")
	w.send("authorization", "a", "", 5001, "declined: idempotency_mismatch")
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
		{Type: "partial_reversal", ID: "p", Original: "a"}, {Type: "other", ID: "o"}, {Type: "reversal"},
		{Type: "refund_reversal", ID: "v", Card: "7"}, parse("refund r -5", "7"), parse("refund r 5", "no card"),
		parse("refund r 5", ""), parse("authorization b 0", "no card"), parse("clearing c 99999999999", "7"),
		parse("clearing "+strings.Repeat("c", 5000)+" 5", "7"), parse("refund r>"+strings.Repeat("c", 200)+" 5", "7")} {
		if got := w.issuer.reply(ctx, m); !strings.HasPrefix(got, "invalid") {
			t.Errorf("%v: got %q", m, got)
		}
	}
	w.issuer.client.Close()
	w.send("clearing", "c", "a", 5000, "repeat")
	w.expect(10000, 5000, 10000)
}
