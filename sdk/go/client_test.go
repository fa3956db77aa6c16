// These tests cover what is particular to Go. sdk/test runs them, and the conformance suite.
package payledger_test

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"payledger"
	"payledger/payledgertest"
)

var ctx = context.Background()

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func second[T any](_ T, err error) error { return err }

func fails(t *testing.T, err, kind error, says string) {
	t.Helper()
	if err == nil || kind != nil && !errors.Is(err, kind) || !strings.Contains(err.Error(), says) {
		t.Errorf("got %v; want %v that says %q", err, kind, says)
	}
}

func payment() payledger.PayParams {
	return payledger.PayParams{ID: payledger.NewID(), Debit: "bank", Credit: "shop",
		Amount: payledger.Units(5)}
}

func start(t *testing.T) *payledgertest.Ledger {
	ledger := payledgertest.New(t)
	must(ledger.Client.Currency.Define(ctx, "EUR", 2))
	for _, id := range []string{"bank", "shop"} {
		must(ledger.Client.Account.Open(ctx, payledger.AccountOpenParams{ID: id, Currency: "EUR",
			Overdraft: payledger.Unlimited}))
	}
	return ledger
}

func TestZeroValuesNeverMoveMoney(t *testing.T) {
	client := start(t).Client
	paid := must(client.Pay(ctx, payment()))
	for says, params := range map[string]payledger.RefundAmountParams{
		"amount":  {Refund: paid.ID, Amount: new(payledger.Amount)},
		"amounts": {Refund: paid.ID, Amounts: []*payledger.Amount{}},
		"refund":  {},
	} {
		params.ID = payledger.NewID()
		fails(t, second(client.RefundAmount(ctx, params)), payledger.ErrRefused, says)
	}
	fails(t, second(client.Reserve(ctx, payledger.ReserveParams{ID: payledger.NewID(), Debit: "bank",
		Credit: "shop", Amount: payledger.Units(1)})), payledger.ErrRefused, "hold_seconds")
	if shop := must(client.Account.Get(ctx, payledger.AccountGetParams{ID: "shop"})); shop.Entries != 1 {
		t.Errorf("the shop has %d entries", shop.Entries)
	}
}

func TestAnEmptySliceIsSent(t *testing.T) {
	users := start(t).Client.User
	_, fingerprint := payledger.NewKey()
	must(users.Create(ctx, payledger.UserCreateParams{ID: "app", Fingerprint: fingerprint,
		Role: payledger.UserRolePay, Accounts: []string{"shop"}}))
	kept := must(users.Update(ctx, payledger.UserUpdateParams{ID: "app", Frozen: payledger.Ptr(true)}))
	if len(kept.Accounts) != 1 || !kept.Frozen {
		t.Errorf("got %+v", kept)
	}
	fails(t, second(users.Update(ctx, payledger.UserUpdateParams{ID: "app", Accounts: []string{},
		Frozen: payledger.Ptr(false)})), payledger.ErrRefused, "accounts: must be")
}

func TestAStoredPaymentIsReplayed(t *testing.T) {
	client, params := start(t).Client, payment()
	params.ValidUntil = time.Now().Add(time.Hour).In(time.FixedZone("", 3617))
	params.Metadata = payledger.Metadata{"order": int64(math.MaxInt64), "note": "<\\ufffd\ufffd>"}
	must(client.Pay(ctx, params))
	var restored payledger.PayParams
	if err := json.Unmarshal(must(json.Marshal(params)), &restored); err != nil {
		t.Fatal(err)
	}
	stored := must(client.Payment.Get(ctx, payledger.PaymentGetParams{ID: params.ID}))
	if !must(client.Pay(ctx, restored)).Replayed || !stored.ValidUntil.Equal(params.ValidUntil) {
		t.Errorf("%+v differs from %+v", stored, params)
	}
}

func TestBadInputSendsNothing(t *testing.T) {
	client := start(t).Client
	for says, spoil := range map[string]func(*payledger.PayParams){
		"UUID":  func(p *payledger.PayParams) { p.ID = "order-7" },
		"UTF-8": func(p *payledger.PayParams) { p.Reference = "caf\xe9" },
		"NaN":   func(p *payledger.PayParams) { p.Metadata = payledger.Metadata{"x": math.NaN()} },
		"4 MiB": func(p *payledger.PayParams) { p.Reference = strings.Repeat("x", 4<<20) },
	} {
		params := payment()
		spoil(&params)
		fails(t, second(client.Pay(ctx, params)), payledger.ErrInvalid, says)
	}
	fails(t, json.Unmarshal([]byte("19.99"), new(payledger.Amount)), payledger.ErrInvalid, "minor units")
	fails(t, client.Call(ctx, "session.login", nil, nil), payledger.ErrInvalid, "Key")
	fails(t, client.Follow(ctx, payledger.FollowParams{}).Err(), payledger.ErrInvalid, "cursor")
	cancelled, cancel := context.WithCancel(ctx)
	cancel()
	fails(t, second(client.Pay(cancelled, payment())), context.Canceled, "canceled")
	if info := must(client.Ledger.Info(ctx, payledger.LedgerInfoParams{})); info.Payments != 0 {
		t.Errorf("the ledger has %d payments", info.Payments)
	}
	fails(t, client.Call(ctx, "payment.create", payment(), new(int)), payledger.ErrOutcomeUnknown, "decode")
}

func TestGoroutinesGetTheirOwnAnswers(t *testing.T) {
	client := start(t).Client
	var callers sync.WaitGroup
	for i := 0; i < 64; i++ {
		callers.Add(1)
		go func() {
			defer callers.Done()
			for j := 0; j < 10; j++ {
				if params := payment(); must(client.Pay(ctx, params)).ID != params.ID {
					t.Error("got the answer to another payment")
				}
			}
		}()
	}
	callers.Wait()
	total := payledger.Units(0)
	lines := client.Account.Statement(ctx, payledger.AccountStatementParams{ID: "shop", Limit: 100})
	lines.All()(func(line payledger.StatementLine, err error) bool {
		total = total.Add(must(line, err).Credits)
		return true
	})
	if total.Cmp(payledger.Units(3200)) != 0 {
		t.Errorf("the total is %v", total)
	}
}

func TestFollowEndsWithItsContext(t *testing.T) {
	cancellable, cancel := context.WithCancel(ctx)
	feed := start(t).Client.Follow(cancellable, payledger.FollowParams{From: 0})
	first := feed.Next()
	cancel()
	if !first || feed.Next() {
		t.Error("want exactly one event")
	}
	fails(t, feed.Err(), context.Canceled, "canceled")
}

func TestAProvisionalResultGetsOneWarning(t *testing.T) {
	var warnings []string
	client := must(payledger.New(payledger.Config{Nodes: []string{start(t).URL},
		OnWarning: func(text string) { warnings = append(warnings, text) }}))
	params := payledger.AccountGetParams{ID: "shop", At: time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC)}
	must(client.Account.Get(ctx, params))
	result := must(client.Account.Get(ctx, params))
	if !reflect.DeepEqual(warnings, []string{"account.get: " + result.Warning}) {
		t.Errorf("got the warnings %q", warnings)
	}
	params.Final = true
	fails(t, second(client.Account.Get(ctx, params)), payledger.ErrRefused, "not reached")
}

func TestAMissingFileOrProgramIsNamed(t *testing.T) {
	t.Setenv("PAYLEDGER_CA", "none.pem")
	fails(t, second(payledger.New(payledger.Config{Nodes: []string{"localhost:1"}})),
		payledger.ErrInvalid, "PAYLEDGER_CA: cannot read none.pem")
	fails(t, second(payledgertest.Start("/nonexistent/payledgerd")), nil, "set PAYLEDGERD")
	fails(t, second(payledgertest.Start("/bin/false")), nil, "exited at start")
	start(t) // an http URL turns the variable off
}
