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
	fails(t, json.Unmarshal(part, new(payledger.CaptureParams)), payledger.ErrInvalid, "refund")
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
		Items: []payledger.BatchItem{sale.BatchItem(), endless.BatchItem(),
			payledger.RefundAmountParams{ID: payledger.NewID(), Refund: sale.ID}.BatchItem()}}))
	prints(t, "1 2", batch.Posted, len(batch.Refused))
	leg := must(client.Payment.Get(ctx, payledger.PaymentGetParams{ID: sale.ID})).Legs[0]
	prints(t, "5 0.00 1", leg.Amount.Sub(leg.Refunded), leg.Refunded.Decimal(2), leg.Amount.Cmp(leg.Refunded))
}

func TestAnItemKeepsTheChecksOfItsParameters(t *testing.T) {
	var warnings []string
	client := must(payledger.New(payledger.Config{Nodes: []string{start(t).URL},
		OnWarning: func(text string) { warnings = append(warnings, text) }}))
	defer client.Close()
	refund := func(item payledger.BatchItem) int64 {
		item.Refund = must(client.Pay(ctx, payment())).ID
		return must(client.Payment.Batch(ctx, payledger.PaymentBatchParams{
			Mode: payledger.BatchModeIndependent, Items: []payledger.BatchItem{item}})).Posted
	}
	var stored payledger.BatchItem
	err := json.Unmarshal(must(json.Marshal(payledger.RefundAmountParams{ID: payledger.NewID()})), &stored)
	prints(t, "<nil> 0", err, refund(stored))
	part := payledger.RefundAllParams{ID: payledger.NewID()}
	fails(t, json.Unmarshal([]byte(`{"amount":"1"}`), &part), payledger.ErrInvalid, "amount")
	prints(t, "0", refund(part.BatchItem()))
	prints(t, "1", refund(payledger.RefundAllParams{ID: payledger.NewID()}.BatchItem()))
	prints(t, "[]", warnings)
	prints(t, "1", refund(payledger.BatchItem{ID: payledger.NewID()}))
	prints(t, "1", len(warnings))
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

func TestANilThatKeepsRightsOrMovesMoreGetsAWarning(t *testing.T) {
	var warnings []string
	client := must(payledger.New(payledger.Config{Nodes: []string{start(t).URL},
		OnWarning: func(text string) { warnings = append(warnings, strings.Fields(text)[0]) }}))
	defer client.Close()
	_, fingerprint := payledger.NewKey()
	must(client.User.Create(ctx, payledger.UserCreateParams{ID: "app", Fingerprint: fingerprint,
		Role: payledger.UserRolePay, May: []string{payledger.UserPermissionForce}}))
	sweep := payment()
	sweep.UpTo, sweep.All = true, true
	_, _ = client.Pay(ctx, sweep)
	must(client.Payment.Batch(ctx, payledger.PaymentBatchParams{Mode: payledger.BatchModeIndependent,
		Items: []payledger.BatchItem{sweep.BatchItem()}}))
	must(client.User.Update(ctx, payledger.UserUpdateParams{ID: "app", Rate: payledger.Ptr[int64](50)}))
	prints(t, "[]", warnings)
	must(client.User.Update(ctx, payledger.UserUpdateParams{ID: "app", Role: payledger.UserRolePay}))
	_, _ = client.Account.Update(ctx, payledger.AccountUpdateParams{ID: "shop"})
	_, _ = client.Period.Set(ctx, payledger.PeriodSetParams{})
	prints(t, "[May account.update period.set]", warnings)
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

func TestSettingsHaveSafeFormsAndTheOldOnesWarn(t *testing.T) {
	ledger, warnings := start(t), 0
	key, fingerprint := payledger.NewKey()
	must(ledger.Client.User.Create(ctx, payledger.UserCreateParams{ID: "root", Fingerprint: fingerprint,
		Role: payledger.UserRoleAdmin}))
	t.Setenv("PAYLEDGER_KEY", key)
	config := payledger.Config{Nodes: []string{ledger.URL}, OnWarning: func(string) { warnings++ }}
	fails(t, second(payledger.NewWithKey("", config)), payledger.ErrInvalid, "empty")
	admin := must(payledger.New(config))
	must(admin.Currency.Define(ctx, "JPY", 0))
	must(admin.Access.RequireKeys(ctx))
	fails(t, second(ledger.Client.Pay(ctx, payment())), payledger.ErrRefused, "PAYLEDGER_KEY")
	must(admin.Access.AllowAnonymous(ctx))
	must(ledger.Client.Pay(ctx, payment()))
	prints(t, "0", warnings)
	must(admin.Currency.Create(ctx, payledger.CurrencyCreateParams{Code: "USD"}))
	must(admin.Access.Set(ctx, payledger.AccessSetParams{}))
	prints(t, "2", warnings)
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
