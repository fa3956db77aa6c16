package payledger_test

import (
	"context"
	"database/sql/driver"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"net/http"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"payledger"
)

func prints(t *testing.T, want string, got ...any) {
	t.Helper()
	if text := strings.TrimSpace(fmt.Sprintln(got...)); text != want {
		t.Errorf("got %s; want %s", text, want)
	}
}

func reservation() payledger.ReserveParams {
	return payledger.ReserveParams{ID: payledger.NewID(), Debit: "bank", Credit: "shop",
		Amount: payledger.Units(5), HoldSeconds: 600}
}

func TestLatin1IsRejectedEverywhere(t *testing.T) {
	const name = "M\xfcller"
	client := start(t).Client
	for _, value := range []any{name, []*string{nil, payledger.Ptr(name)}, map[string]int{name: 1},
		struct{ Name string }{name}, json.RawMessage(`"` + name + `"`)} {
		params := payment()
		params.Metadata = payledger.Metadata{"customer": value}
		fails(t, second(client.Pay(ctx, params)), payledger.ErrInvalid, "UTF-8")
		fails(t, second(json.Marshal(params)), payledger.ErrInvalid, "UTF-8")
		fails(t, second(client.Payment.Batch(ctx, payledger.PaymentBatchParams{Mode: payledger.BatchModeAtomic,
			Items: []payledger.BatchItem{params.BatchItem()}})), payledger.ErrInvalid, "UTF-8")
	}
	fails(t, second(client.Payment.Get(ctx, payledger.PaymentGetParams{Reference: name})),
		payledger.ErrInvalid, "UTF-8")
	fails(t, client.Account.List(ctx, payledger.AccountListParams{Prefix: name}).Err(),
		payledger.ErrInvalid, "UTF-8")
}

func TestRestoringRejectsAnotherKind(t *testing.T) {
	var restored payledger.PayParams
	stored := `{"id":"` + payledger.NewID() + `","debit":"bank","credit":"shop","amount":"5","hold_seconds":60}`
	fails(t, json.Unmarshal([]byte(stored), &restored), payledger.ErrInvalid, "hold_seconds")
	fails(t, second(start(t).Client.Pay(ctx, restored)), payledger.ErrRefused, "hold_seconds")
	part := must(json.Marshal(payledger.RefundAmountParams{Refund: restored.ID, Amount: payledger.Units(1)}))
	fails(t, json.Unmarshal(part, new(payledger.RefundAllParams)), payledger.ErrInvalid, "amount")
	fails(t, json.Unmarshal(part, new(payledger.CaptureAmountParams)), payledger.ErrInvalid, "refund")
	var job struct {
		payledger.PayParams
		Order int
	}
	err := json.Unmarshal([]byte(`{"debit":"bank","order":7,"refund":null,"note":1}`), &job)
	prints(t, "<nil> bank 7", err, job.Debit, job.Order)
}

func TestParametersFitABatchAndASimulation(t *testing.T) {
	client, sale, endless := start(t).Client, payment(), reservation()
	endless.HoldSeconds = 0
	would := must(client.Payment.Simulate(ctx, payledger.PaymentSimulateParams{Mode: payledger.BatchModeAtomic,
		Items: []payledger.SimulatedItem{sale.SimulatedItem(), reservation().SimulatedItem()}})).Results
	prints(t, "posted held", would[0].Would, would[1].Would)
	batch := must(client.Payment.Batch(ctx, payledger.PaymentBatchParams{Mode: payledger.BatchModeIndependent,
		Items: []payledger.BatchItem{sale.BatchItem(), endless.BatchItem()}}))
	prints(t, "1 1", batch.Posted, len(batch.Refused))
	leg := must(client.Payment.Get(ctx, payledger.PaymentGetParams{ID: sale.ID})).Legs[0]
	prints(t, "5 0.00 1", leg.Amount.Sub(leg.Refunded), leg.Refunded.Decimal(2), leg.Amount.Cmp(leg.Refunded))
}

func TestANilAmountNeverMeansEverything(t *testing.T) {
	client := start(t).Client
	sale := must(client.Pay(ctx, payment())).ID
	batch := func(item payledger.BatchItem) (*payledger.PaymentBatchResult, error) {
		item.Refund = sale
		return client.Payment.Batch(ctx, payledger.PaymentBatchParams{
			Mode: payledger.BatchModeIndependent, Items: []payledger.BatchItem{item}})
	}
	part := payledger.RefundAmountParams{ID: payledger.NewID(), Refund: sale}
	for _, err := range []error{second(batch(part.BatchItem())), second(json.Marshal(part)),
		second(client.Payment.Create(ctx, payledger.PaymentCreateParams{ID: part.ID, Refund: sale})),
		second(client.Payment.Simulate(ctx, payledger.PaymentSimulateParams{Mode: payledger.BatchModeAtomic,
			Items: []payledger.SimulatedItem{{Capture: sale}}})),
		client.Call(ctx, "payment.create", &part, nil),
		client.Call(ctx, "payment.batch", map[string]any{"mode": "atomic", "items": []any{part.BatchItem()}}, nil),
	} {
		fails(t, err, payledger.ErrInvalid, "needs an amount")
	}
	foreign := payledger.RefundAllParams{ID: payledger.NewID()}
	fails(t, json.Unmarshal([]byte(`{"amount":"1"}`), &foreign), payledger.ErrInvalid, "amount")
	prints(t, "0", must(batch(foreign.BatchItem())).Posted)
	var stored payledger.BatchItem
	err := json.Unmarshal(must(json.Marshal(payledger.RefundAllParams{ID: part.ID}.BatchItem())), &stored)
	prints(t, "<nil> 5", err, must(batch(stored)).Results[0].Result.Legs[0].Amount)
}

// go-cmp panics on an unexported field.
func TestParametersAndResultsHaveOnlyExportedFields(t *testing.T) {
	var hidden []string
	ast.Inspect(must(parser.ParseFile(token.NewFileSet(), "types_gen.go", nil, 0)), func(node ast.Node) bool {
		if field, ok := node.(*ast.Field); ok {
			name, _ := field.Type.(*ast.Ident)
			if len(field.Names) > 0 {
				name = field.Names[0]
			}
			if !name.IsExported() {
				hidden = append(hidden, name.Name)
			}
		}
		_, isFunction := node.(*ast.FuncDecl)
		return !isFunction
	})
	prints(t, "[]", hidden)
}

func TestASweepNeedsTotalOrAll(t *testing.T) {
	client, sweep := start(t).Client, payment()
	must(client.Pay(ctx, payment()))
	sweep.Debit, sweep.Credit, sweep.UpTo = "shop", "bank", true
	legs := []payledger.Leg{{Debit: "bank", Credit: "shop", Amount: payledger.Units(5), UpTo: true}}
	for _, err := range []error{second(client.Pay(ctx, sweep)),
		second(client.Reserve(ctx, payledger.ReserveParams{ID: sweep.ID, Legs: legs, HoldSeconds: 60})),
		second(client.Payment.Batch(ctx, payledger.PaymentBatchParams{Mode: payledger.BatchModeAtomic,
			Items: []payledger.BatchItem{sweep.BatchItem()}})),
	} {
		fails(t, err, payledger.ErrInvalid, "needs a Total")
	}
	sweep.All, sweep.Metadata = true, payledger.Metadata{"all": true}
	must(client.Pay(ctx, sweep))
	var stored payledger.PayParams
	err := json.Unmarshal(must(json.Marshal(sweep)), &stored)
	prints(t, "<nil> true map[all:true]", err, must(client.Pay(ctx, stored)).Replayed,
		must(client.Payment.Get(ctx, payledger.PaymentGetParams{ID: sweep.ID})).Metadata)
}

func TestAnUpdateMustSetSomething(t *testing.T) {
	client, seq := start(t).Client, payledger.Ptr[int64](1)
	for _, err := range []error{
		second(client.Account.Update(ctx, payledger.AccountUpdateParams{ID: "shop", IfSeq: seq})),
		second(client.User.Update(ctx, payledger.UserUpdateParams{ID: "app"})),
		second(client.Mandate.Update(ctx, payledger.MandateUpdateParams{ID: "m"})),
		second(client.Rule.Update(ctx, payledger.RuleUpdateParams{ID: "r"})),
		second(client.Period.Set(ctx, payledger.PeriodSetParams{})),
	} {
		fails(t, err, payledger.ErrInvalid, "changes nothing")
	}
	must(client.User.Create(ctx, payledger.UserCreateParams{ID: "app", Role: payledger.UserRolePay,
		May: []string{payledger.UserPermissionForce}}))
	update := payledger.UserUpdateParams{ID: "app", Role: payledger.UserRolePay}
	fails(t, second(client.User.Update(ctx, update)), payledger.ErrInvalid, "needs May")
	update.May = []string{}
	prints(t, "[]", must(client.User.Update(ctx, update)).May)
}

func TestAmountsWorkWithFmtAndSQL(t *testing.T) {
	amount := payledger.Units(1999)
	prints(t, `1999 +01999 1999  | "1999" 1999`, fmt.Sprintf("%d %+06[1]d %-6[1]s| %[1]q %+[1]v", amount))
	convert := driver.DefaultParameterConverter.ConvertValue
	prints(t, "1999 <nil>", must(convert(amount)), must(convert((*payledger.Amount)(nil))))
	for _, column := range []any{int64(-7), "-7", []byte("-7")} {
		read := new(payledger.Amount)
		prints(t, "<nil> -7", read.Scan(column), read)
	}
	for _, column := range []any{nil, 7.0, "20.00", ""} {
		fails(t, amount.Scan(column), payledger.ErrInvalid, "minor units")
	}
}

func TestSettingsHaveSafeForms(t *testing.T) {
	ledger := start(t)
	key, fingerprint := payledger.NewKey()
	must(ledger.Client.User.Create(ctx, payledger.UserCreateParams{ID: "root", Fingerprint: fingerprint,
		Role: payledger.UserRoleAdmin}))
	config := payledger.Config{Nodes: []string{ledger.URL}}
	t.Setenv("PAYLEDGER_KEY", "")
	fails(t, second(payledger.New(config)), payledger.ErrInvalid, "PAYLEDGER_KEY is empty")
	t.Setenv("PAYLEDGER_KEY", key)
	fails(t, second(payledger.NewWithKey("", config)), payledger.ErrInvalid, "empty")
	admin := must(payledger.New(config))
	must(admin.Currency.Define(ctx, "JPY", 0))
	must(admin.Access.RequireKeys(ctx))
	fails(t, second(ledger.Client.Pay(ctx, payment())), payledger.ErrRefused, "PAYLEDGER_KEY")
	must(admin.Access.AllowAnonymous(ctx))
	must(ledger.Client.Pay(ctx, payment()))
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func TestAWrappedTransportSeesTheCallerAndKeepsDoubt(t *testing.T) {
	type span struct{}
	var seen atomic.Value
	lossy, cancel := context.WithCancel(context.WithValue(ctx, span{}, "lossy"))
	defer cancel()
	client := must(payledger.New(payledger.Config{Nodes: []string{start(t).URL},
		WrapTransport: func(next http.RoundTripper) http.RoundTripper {
			return roundTripper(func(r *http.Request) (*http.Response, error) {
				seen.Store(fmt.Sprint(r.Context().Value(span{})))
				response, err := next.RoundTrip(r.WithContext(ctx)) // this hides the connection
				if err != nil || seen.Load() != "lossy" {
					return response, err
				}
				response.Body.Close()
				cancel()
				return nil, errors.New("lost")
			})
		}}))
	must(client.Pay(context.WithValue(ctx, span{}, "checkout"), payment()))
	prints(t, "checkout", seen.Load())
	fails(t, second(client.Pay(lossy, payment())), payledger.ErrOutcomeUnknown, "aborted")
}

func TestAWrappedTransportSeesOnlyTheCallsOfAShortTest(t *testing.T) {
	var requests atomic.Int64
	url := start(t).URL
	client := must(payledger.New(payledger.Config{
		Nodes: []string{url, strings.Replace(url, "127.0.0.1", "localhost", 1)},
		WrapTransport: func(next http.RoundTripper) http.RoundTripper {
			return roundTripper(func(r *http.Request) (*http.Response, error) {
				requests.Add(1)
				return next.RoundTrip(r)
			})
		}}))
	defer client.Close()
	for i := 0; i < 9; i++ {
		must(client.Pay(ctx, payment()))
	}
	prints(t, "9", requests.Load())
}

type decoder func() error

func (d decoder) UnmarshalJSON([]byte) error { return d() }

func TestASlowDecoderHoldsUpNoOthers(t *testing.T) {
	client := start(t).Client
	result := decoder(func() error { return second(client.Pay(ctx, payment())) })
	prints(t, "<nil>", client.Call(ctx, "payment.create", payment(), &result))
}

func TestAClosedClientLeavesNoGoroutines(t *testing.T) {
	url := start(t).URL
	before := runtime.NumGoroutine()
	for i := 0; i < 20; i++ {
		client := must(payledger.New(payledger.Config{Nodes: []string{url}}))
		must(client.Pay(ctx, payment()))
		client.Close()
	}
	for end := time.Now().Add(20 * time.Second); runtime.NumGoroutine() > before; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("%d goroutines remain", runtime.NumGoroutine()-before)
		}
	}
}
