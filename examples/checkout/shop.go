package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/http"
	"regexp"
	"strings"

	"payledger"
)

const (
	shopAccount = "shop"
	holdSeconds = 7 * 24 * 3600
)

var route = regexp.MustCompile(`^/orders/(\w+)/(reserve|ship|cancel|refunds/\w+)$`)

type shop struct {
	client    *payledger.Client
	namespace string
	scale     int
}

func openShop(ctx context.Context, client *payledger.Client, namespace string) (*shop, error) {
	if _, err := payledger.IDFrom(namespace, ""); err != nil {
		return nil, fmt.Errorf("set CHECKOUT_NAMESPACE to a private UUID that never changes: %w", err)
	}
	account, err := client.Account.Get(ctx, payledger.AccountGetParams{ID: shopAccount})
	if err != nil {
		return nil, err
	}
	return &shop{client, namespace, account.Scale}, nil
}

func (s *shop) id(order, step string) string {
	id, _ := payledger.IDFrom(s.namespace, order+"/"+step) // openShop has checked the namespace
	return id
}

// earlier returns the id of a step that this one builds on. Looking it up first keeps a request
// that comes too early from being refused for good.
func (s *shop) earlier(ctx context.Context, order, step string) (string, error) {
	id := s.id(order, step)
	_, err := s.client.Payment.Get(ctx, payledger.PaymentGetParams{ID: id})
	return id, err
}

func (s *shop) perform(r *http.Request, order, step string) (*payledger.PaymentCreateResult, error) {
	ctx, id, reference := r.Context(), s.id(order, step), "order "+order+" "+step
	if step == "ship" || step == "cancel" {
		hold, err := s.earlier(ctx, order, "reserve")
		if err != nil {
			return nil, err
		}
		if step == "cancel" {
			return s.client.Release(ctx, payledger.ReleaseParams{ID: id, Reference: reference, Release: hold})
		}
		return s.client.CaptureAll(ctx, payledger.CaptureAllParams{ID: id, Reference: reference, Capture: hold})
	}
	amount, err := payledger.ParseAmount(r.FormValue("amount"), s.scale)
	if err != nil {
		return nil, err
	}
	if step == "reserve" {
		return s.client.Reserve(ctx, payledger.ReserveParams{ID: id, Reference: reference,
			Debit: r.FormValue("buyer"), Credit: shopAccount, Amount: amount, HoldSeconds: holdSeconds})
	}
	sale, err := s.earlier(ctx, order, "ship")
	if err != nil {
		return nil, err
	}
	return s.client.RefundAmount(ctx, payledger.RefundAmountParams{ID: id, Reference: reference,
		Refund: sale, Amount: amount})
}

// refusedForGood reports whether the ledger has recorded that this id pays nothing. After any other
// refusal, an earlier request with this id may have been paid, or may still be.
func refusedForGood(err error) bool {
	var failure *payledger.Error
	if !errors.As(err, &failure) || failure.Kind != payledger.ErrRefused {
		return false
	}
	if failure.Code == payledger.CodeIdempotencyMismatch {
		original := failure.Data.Original
		return original != nil && original.Status == payledger.StatusRefused
	}
	recorded := failure.Data.Recorded != nil && *failure.Data.Recorded
	return recorded && failure.Code != payledger.CodeReferenceConflict // paid under another id
}

func (s *shop) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	match := route.FindStringSubmatch(r.URL.Path)
	if match == nil || r.Method != http.MethodPost {
		http.NotFound(w, r)
		return
	}
	result, err := s.perform(r, match[1], match[2])
	switch {
	case err == nil:
		fmt.Fprintln(w, result.Status)
	case errors.Is(err, payledger.ErrInvalid):
		http.Error(w, err.Error(), http.StatusBadRequest)
	case strings.HasPrefix(match[2], "refunds/") && refusedForGood(err):
		http.Error(w, err.Error()+"; nothing was refunded: to try again, use a new name", http.StatusConflict)
	case errors.Is(err, payledger.ErrRefused):
		http.Error(w, err.Error(), http.StatusConflict)
	case errors.Is(err, payledger.ErrPending):
		http.Error(w, "pending approval; repeat this request later", http.StatusLocked)
	default: // the money may have moved, so this must not be reported as declined
		log.Print(err)
		http.Error(w, "the outcome is not known yet; repeat this request", http.StatusServiceUnavailable)
	}
}
