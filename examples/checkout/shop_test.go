package main

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"

	"payledger"
	"payledger/payledgertest"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func TestOrders(t *testing.T) {
	ctx, client := context.Background(), payledgertest.New(t).Client
	must(client.Currency.Define(ctx, "EUR", 2))
	must(client.Account.Open(ctx, payledger.AccountOpenParams{ID: "shop", Currency: "EUR"}))
	must(client.Account.Open(ctx, payledger.AccountOpenParams{ID: "carol", Currency: "EUR",
		Overdraft: payledger.OverdraftOf(payledger.Units(10000))}))
	shop := must(openShop(ctx, client, payledger.NewID()))
	postTwice := func(path string, status int, says string) {
		t.Helper()
		for i := 0; i < 2; i++ {
			response := httptest.NewRecorder()
			shop.ServeHTTP(response, httptest.NewRequest("POST", "/orders/"+path, nil))
			body := response.Body.String()
			if response.Code != status || !strings.Contains(body, says) ||
				strings.Contains(body, "new name") != strings.Contains(says, "new name") {
				t.Errorf("%s: got %d %s", path, response.Code, response.Body)
			}
		}
	}
	postTwice("1/ship", 409, "not_found")
	postTwice("1/reserve?buyer=carol&amount=19.99", 200, "held")
	postTwice("1/ship", 200, "posted")
	postTwice("1/refunds/a", 400, "amount")
	postTwice("1/refunds/a?amount=5", 200, "posted")
	postTwice("1/refunds/a?amount=6", 409, "was paid")
	postTwice("1/refunds/b?amount=15", 409, "use a new name")
	postTwice("1/refunds/b?amount=1", 409, "use a new name")
	postTwice("2/reserve?buyer=carol&amount=10", 200, "held")
	postTwice("2/cancel", 200, "released")
	postTwice("2/reserve?buyer=carol&amount=10", 409, "hold_ended")
	postTwice("2/ship", 409, "hold_ended")
	postTwice("3/reserve?buyer=carol&amount=500", 409, "insufficient_funds")
	if got := must(client.Account.Get(ctx, payledger.AccountGetParams{ID: "shop"})).Posted; got.Decimal(2) != "14.99" {
		t.Errorf("the shop has %d cents", got)
	}
	client.Close()
	postTwice("4/reserve?buyer=carol&amount=1", 503, "repeat")
}
