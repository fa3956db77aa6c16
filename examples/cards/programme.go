package main

import (
	"context"
	"strings"

	"payledger"
)

const (
	currency    = "EUR"
	holdSeconds = 7 * 24 * 3600
	// dailyCreditsMax is how many cents the network can put on all cards together in a day.
	dailyCreditsMax = 10_000_000

	network     = "network"     // what the programme owes the card network
	suspense    = "suspense"    // takes the place of a card that is closed or unknown
	corrections = "corrections" // passes on debits that are not spending, so that no limit counts them
	// A receipt moves one unit of its own currency between these two accounts.
	received, handled, receiptCurrency = "messages:received", "messages:handled", "MSG"
)

// monthlyLimits has the first limit of each tier, in cents. New cards have the tier basic.
var monthlyLimits = map[string]int64{"basic": 15000, "verified": 90000}

// setUp creates the accounts, the limits and the issuer's user, and returns a new API key of that user.
// It needs an administrator. On an existing programme, it adds what is missing.
func setUp(ctx context.Context, admin *payledger.Client) (string, error) {
	if _, err := admin.Currency.Define(ctx, currency, 2); err != nil {
		return "", err
	}
	if _, err := admin.Currency.Define(ctx, receiptCurrency, 0); err != nil {
		return "", err
	}
	// The network can refund a purchase after the programme has settled with it.
	for _, account := range []payledger.AccountOpenParams{
		{ID: "bank", Currency: currency, Normal: payledger.NormalSideDebit},
		{ID: network, Currency: currency, Overdraft: payledger.Unlimited},
		{ID: suspense, Currency: currency, Overdraft: payledger.Unlimited},
		{ID: corrections, Currency: currency},
		{ID: received, Currency: receiptCurrency, Overdraft: payledger.Unlimited},
		{ID: handled, Currency: receiptCurrency},
	} {
		if _, err := admin.Account.Open(ctx, account); err != nil {
			return "", err
		}
	}
	for tier, cents := range monthlyLimits {
		_, err := admin.Rule.Create(ctx, payledger.RuleCreateParams{ID: tier, Tier: payledger.Ptr(tier),
			Debit: "card:*", Credit: network, Currency: currency, Max: payledger.Units(cents),
			Per:            payledger.LimitPeriodMonth,
			Restores:       true,                // a reversal returns to the limit
			CountsForced:   payledger.Ptr(true), // a clearing counts, and is never refused
			CountsAllTiers: true})               // a change of tier keeps the month's spending
		if failed(err) {
			return "", err
		}
	}
	// The key can overdraw all of its accounts, so only rules stop it from filling a card.
	for source, most := range map[string]int64{network: dailyCreditsMax, suspense: dailyCreditsMax / 10,
		corrections: 0, "card:*": 0} {
		_, err := admin.Rule.Create(ctx, payledger.RuleCreateParams{ID: "from-" + strings.TrimSuffix(source, ":*"),
			Debit: source, Credit: "card:*", Currency: currency, Max: payledger.Units(most), Per: payledger.LimitPeriodDay})
		if failed(err) {
			return "", err
		}
	}
	accounts := []string{"card:*", network, suspense, corrections, received, handled}
	_, err := admin.User.Create(ctx, payledger.UserCreateParams{ID: "issuer", Role: payledger.UserRolePay, Accounts: accounts,
		May: []string{payledger.UserPermissionForcePay, payledger.UserPermissionFreeze, payledger.UserPermissionTier}})
	if failed(err) {
		return "", err
	}
	if _, err := admin.User.Update(ctx, payledger.UserUpdateParams{ID: "issuer", Accounts: accounts}); err != nil {
		return "", err
	}
	key, fingerprint := payledger.NewKey()
	_, err = admin.Key.Create(ctx, payledger.KeyCreateParams{User: "issuer", Fingerprint: fingerprint})
	return key, err
}

// failed accepts a rule or user that exists with other settings.
func failed(err error) bool {
	return err != nil && refusal(err).Code != payledger.CodeAlreadyExists
}

func (s *issuer) issue(ctx context.Context, card string) error {
	_, err := s.client.Account.Open(ctx, payledger.AccountOpenParams{ID: "card:" + card,
		Currency: currency, Tier: payledger.Ptr("basic")})
	return err
}

func (s *issuer) setTier(ctx context.Context, card, tier string) error {
	_, err := s.client.Account.Update(ctx, payledger.AccountUpdateParams{ID: "card:" + card, Tier: &tier})
	return err
}

func (s *issuer) freeze(ctx context.Context, card string) error {
	_, err := s.client.Account.Update(ctx, payledger.AccountUpdateParams{ID: "card:" + card,
		State: payledger.AccountStateFrozen})
	return err
}

// setLimit changes the monthly limit of a tier. What its cards have spent stays counted.
func setLimit(ctx context.Context, admin *payledger.Client, tier string, cents int64) error {
	_, err := admin.Rule.Update(ctx, payledger.RuleUpdateParams{ID: tier, Max: payledger.Units(cents)})
	return err
}
