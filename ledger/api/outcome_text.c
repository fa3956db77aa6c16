/*
 * Outcomes in words: the message for people, and the path of the field that it is about.
 */
#include "ledger/api/outcome.h"

#include "base/check.h"
#include "base/system/clock.h"
#include "base/text/decimal.h"
#include "ledger/model/commands.h"
#include "ledger/model/rule.h"

/* "bot:daily has 12.00 EUR left until 2026-12-18T00:00:00Z, 20.00 needed" */
static void limit_message(const struct outcome *outcome, struct buffer *out)
{
    const bool counts = period_has_counter(outcome->limit.per);
    const int64_t resets_ns = period_resets_ns(outcome->limit.per, outcome->time_ns);
    char amount[AMOUNT_TEXT_BYTES];
    write_bytes(out, outcome->subject.data, outcome->subject.size);
    amount_format(outcome->available, outcome->limit.scale, amount);
    write_format(out, " %s %s %.*s %s", counts ? "has" : "allows", amount,
                 (int)outcome->currency.size, outcome->currency.data,
                 counts                                 ? "left"
                 : outcome->limit.per == PERIOD_PAYMENT ? "for each payment"
                                                        : "more in this account");
    if (resets_ns != INT64_MAX) {
        char time[TIME_TEXT_BYTES];
        time_format(resets_ns, time);
        write_format(out, " until %.19sZ", time);
    }
    amount_format((i128)outcome->needed, outcome->limit.scale, amount);
    write_format(out, ", %s needed", amount);
}

#define NO_COUNTER "a limit per payment or balance counts nothing: omit this field"

/* What only the commands of mandates and rules are told. */
static const struct {
    enum code code;
    enum field field;
    const char *text;
} rule_texts[] = {
    {CODE_MISSING_FIELD, FIELD_CURRENCY, "is required with max"},
    {CODE_MISSING_FIELD, FIELD_MAX, "is required with per"},
    {CODE_MISSING_FIELD, FIELD_TIER, "is required with counts_all_tiers"},
    {CODE_FIELD_INVALID, FIELD_MAX,
     "a mandate without a limit cannot gain one: create a new mandate, and end this one"},
    {CODE_MISSING_FIELD, FIELD_APPROVERS, "are required with need and within_seconds"},
    {CODE_MISSING_FIELD, FIELD_CREDIT, "is required with each credit: the accounts to limit"},
    {CODE_FIELD_INVALID, FIELD_PER, "balance is only for a rule with each credit"},
    {CODE_FIELD_INVALID, FIELD_CREDIT, "a limit per balance needs a credit-normal account"},
    {CODE_FIELD_INVALID, FIELD_APPROVERS, "a rule with each credit cannot have approvers"},
    {CODE_FIELD_INVALID, FIELD_EXEMPT_FORCED,
     "a rule with each credit ignores all refunds already: omit this field"},
    {CODE_FIELD_INVALID, FIELD_RESTORES, NO_COUNTER},
    {CODE_FIELD_INVALID, FIELD_RESTORES_UNAPPROVED, NO_COUNTER},
    {CODE_FIELD_INVALID, FIELD_COUNTS_ALL_TIERS, NO_COUNTER},
    {CODE_FIELD_INVALID, FIELD_EXCEPT,
     "each pattern must be a part, and not all, of a debit rule's `credit` or a credit rule's "
     "`debit`"},
    {CODE_FIELD_INVALID, FIELD_NEED, "must be 1 to the number of approvers"},
    {CODE_FIELD_INVALID, FIELD_WITHIN_SECONDS, "must be 1 to 34560000 (400 days)"},
    {CODE_TOO_MANY, FIELD_HOLDER,
     "the holder has 64 mandates, or 16 from this payer: end one first"},
    {CODE_TOO_MANY, FIELD_ID, "there are 64 rules: end one first"},
};

/* False: it is none of theirs, or the code's own text says it. */
static bool rule_message(const struct outcome *outcome, struct buffer *out)
{
    const struct command_row *row = command_row(outcome->kind);
    if (row == NULL) {
        return false;
    }
    const enum shown shown = row->shown;
    if (shown != SHOWN_MANDATE && shown != SHOWN_RULE) {
        return false;
    }
    const bool updates =
        outcome->kind == COMMAND_MANDATE_UPDATE || outcome->kind == COMMAND_RULE_UPDATE;
    if (updates && outcome->code == CODE_MISSING_FIELD) {
        write_format(out, "the update changes nothing: give max or %s",
                     shown == SHOWN_RULE ? "counts_forced" : "until");
        return true;
    }
    if (outcome->code == CODE_NOT_FOUND) {
        write_format(out, "there is no such %s%s: ", updates ? "active " : "",
                     outcome->field != FIELD_ID ? "user"
                     : shown == SHOWN_RULE      ? "rule"
                                                : "mandate");
        write_bytes(out, outcome->subject.data, outcome->subject.size);
        return true;
    }
    if (outcome->code == CODE_NOT_ALLOWED && shown == SHOWN_MANDATE && !updates) {
        write_format(out,
                     "only an administrator, or a user who can pay from all of `debit` and uses an "
                     "id under its own name (NAME:...), can create or end a mandate%s",
                     outcome->kind == COMMAND_MANDATE_END
                         ? "; that user cannot end it if this could raise the holder's limit"
                         : "");
        return true;
    }
    for (size_t i = 0; i < ARRAY_COUNT(rule_texts); i++) {
        if (rule_texts[i].code == outcome->code && rule_texts[i].field == outcome->field) {
            write_format(out, "%s", rule_texts[i].text);
            return true;
        }
    }
    return false;
}

/* Who may, where a role allows a part of a command. */
static const char *const allowed_texts[COMMAND_KINDS] = {
    [COMMAND_ACCOUNT_OPEN] =
        "the role pay can open only its own accounts, credit-normal and "
        "without an overdraft, and with a tier only if its `may` allows that; "
        "an expiring account requires expire in `may`, and owning main and expires_to; "
        "other accounts require an administrator",
    [COMMAND_ACCOUNT_UPDATE] =
        "an operator can only freeze an account; a pay user can set the metadata of its own "
        "accounts, and their state, tier or expiry if its `may` allows that; other changes, such "
        "as "
        "reopening, require an administrator",
    [COMMAND_USER_CREATE] =
        "the role pay can create only users with role read, an id under its own name (NAME:...), "
        "its own accounts, and a rate of 1 or, with rate in its `may`, up to its own; other users "
        "require an administrator",
    [COMMAND_USER_UPDATE] =
        "an operator can only freeze a user who is not an administrator; with rate in its `may`, "
        "a pay user can set the rate of its delegated users, up to its own; other changes require "
        "an administrator",
    [COMMAND_KEY_CREATE] = "only an administrator or the user's parent user can create an API key",
    [COMMAND_KEY_END] = "only an administrator or the user's parent user can revoke an API key",
    [COMMAND_CURRENCY_CREATE] = "creating a currency requires the role admin",
    [COMMAND_LEVEL_RAISE] = "raising the feature level requires the role operate or admin",
    [COMMAND_RULE_CREATE] = "creating a rule requires the role admin",
    [COMMAND_RULE_UPDATE] = "changing a rule requires the role admin",
    [COMMAND_MANDATE_UPDATE] = ("only an administrator, or the user who granted the mandate and "
                                "could still grant it, can change it"),
    [COMMAND_RULE_END] = "ending a rule requires the role admin",
    [COMMAND_METADATA_ERASE] = "erasing metadata requires the role admin",
    [COMMAND_PERIOD_SET] = ("changing the period settings requires the role admin; period in the "
                            "user's `may` allows only closing and reopening"),
    [COMMAND_ACCESS_SET] = "only an administrator who is authenticated with an API key may do this",
};

/* False: it is not about what a user may or sees. */
static bool user_message(const struct outcome *outcome, struct buffer *out)
{
    const char *text = outcome->code == CODE_NOT_ALLOWED ? allowed_texts[outcome->kind] : NULL;
    if (outcome->code == CODE_IDEMPOTENCY_MISMATCH && outcome->field == FIELD_NONE) {
        /* "Other fields" would send who has changed his user to pay again under a new id. */
        text =
            "the id belongs to a payment that this user cannot read, which may be the same payment";
    }
    if (outcome->code == CODE_NOT_ALLOWED && outcome->kind == COMMAND_PAYMENT &&
        outcome->field == FIELD_NONE) {
        text = "a payment requires the role pay or a mandate; force requires an administrator, or "
               "in the user's `may` force for a refund and force_pay otherwise";
    }
    if (outcome->code == CODE_NOT_ALLOWED && outcome->field == FIELD_LOWER) {
        text = "only a user who owns all credit accounts of a hold can lower it; a mandate is not "
               "enough";
    }
    if (outcome->code == CODE_NOT_ALLOWED &&
        (outcome->field == FIELD_CAPTURE || outcome->field == FIELD_RELEASE)) {
        text =
            outcome->field == FIELD_RELEASE
                ? "only a user who owns all credit accounts of a hold can release it; a mandate is "
                  "not enough"
                : "a partial capture requires all credit accounts of the hold, or a point-of-sale "
                  "mandate for them; a user who may pay its legs can capture it in full; with "
                  "force it must own every account that the capture lowers";
    }
    if (outcome->code == CODE_FIELD_INVALID && outcome->field == FIELD_MAY) {
        text = "only a user with the role pay can have these permissions; period is also for read "
               "and operate, unless the user is delegated";
    }
    if (outcome->code == CODE_ALREADY_EXISTS && outcome->field == FIELD_FINGERPRINT) {
        text = outcome->kind == COMMAND_USER_CREATE
                   ? "this API key belongs to another user, or the user exists with a different "
                     "key (add one with key.create)"
                   : "this API key was used before: generate a new one";
    }
    if (outcome->code == CODE_NOT_APPROVED && outcome->subject.size == 0 && outcome->seq != 0) {
        text = "the payment was rejected by an unauthenticated client, or its sender is no longer "
               "authorized: the user is frozen, or the API key or mandate has ended";
    }
    if (text != NULL) {
        write_format(out, "%s", text);
    }
    return text != NULL;
}

/* The fate of the earlier payment comes first, because a new id could pay it a second time. */
static void mismatch_message(enum payment_status earlier, struct buffer *out)
{
    static const char *const fates[PAYMENT_STATUS_COUNT] = {
        [PAYMENT_PLAIN] = "was paid",
        [PAYMENT_POSTED] = "was paid",
        [PAYMENT_APPROVED] = "was paid",
        [PAYMENT_CAPTURED] = "was paid by a capture",
        [PAYMENT_HELD] = "is on hold and can still be paid",
        [PAYMENT_RAISED] = "raised a hold, which may be paid",
        [PAYMENT_LOWERED] = "lowered a hold",
        [PAYMENT_PENDING] = "is pending approval and can still be paid",
        [PAYMENT_RELEASED] = "was released, so only earlier captures were paid",
        [PAYMENT_EXPIRED] = "has expired, so only earlier captures were paid",
        [PAYMENT_REFUSED] = "was not paid",
        [PAYMENT_LAPSED] = "was not paid",
    };
    const bool is_known = earlier < PAYMENT_STATUS_COUNT && fates[earlier] != NULL;
    write_format(out, "the earlier payment with this id %s; this request has different fields, %s",
                 is_known ? fates[earlier] : "may be paid",
                 payment_turned_down(earlier) ? "so it needs a new id"
                                              : "and a new id would make a second payment");
}

static void other_message(const struct outcome *outcome, struct buffer *out)
{
    assert(outcome != NULL && out != NULL);
    const struct code_info *info = code_info(outcome->code);
    assert(info != NULL);
    if (outcome->code == CODE_INSUFFICIENT_FUNDS && outcome->subject.size > 0 &&
        outcome->needed != 0) {
        char available[U128_TEXT_BYTES];
        char needed[U128_TEXT_BYTES];
        i128_format(outcome->available, available);
        u128_format(outcome->needed, needed);
        write_bytes(out, outcome->subject.data, outcome->subject.size);
        write_format(out, " has %s available, %s needed", available, needed);
        return;
    }
    if (code_has_misfit(outcome->code)) {
        misfit_message(outcome, out);
        return;
    }
    if (outcome->code == CODE_EXCEEDS_ORIGINAL && outcome->field == FIELD_ALL_CAPTURES) {
        write_format(out, "%s", MISFIT_NOT_CAPTURED);
        return;
    }
    if (outcome->code == CODE_EXCEEDS_ORIGINAL && outcome->needed == 0) {
        write_format(out, "nothing is left of the payment"); /* its first leg was 0 */
        return;
    }
    if (outcome->code == CODE_EXCEEDS_ORIGINAL && (u128)outcome->available == outcome->needed) {
        write_format(out, "this is all that is left of the hold: release it instead");
        return;
    }
    if (outcome->code == CODE_EXCEEDS_ORIGINAL) {
        char available[U128_TEXT_BYTES];
        char needed[U128_TEXT_BYTES];
        i128_format(outcome->available, available);
        u128_format(outcome->needed, needed);
        write_format(out, "%s is left of the payment, %s needed", available, needed);
        return;
    }
    if (outcome->code == CODE_CURRENCY_MISMATCH && outcome->currency.size > 0) {
        write_bytes(out, outcome->subject.data, outcome->subject.size);
        write_format(out, " is in %.*s, not %.*s", (int)outcome->currency.size,
                     outcome->currency.data, (int)outcome->wanted.size, outcome->wanted.data);
        return;
    }
    if (outcome->code == CODE_NOT_FOUND && command_row(outcome->kind)->shown == SHOWN_ACCOUNT) {
        write_format(out, "there is no such account");
    } else if (outcome->code == CODE_NOT_FOUND && command_row(outcome->kind)->shown == SHOWN_USER) {
        write_format(out, outcome->field == FIELD_NUMBER
                              ? "the user has no API key with this number"
                              : "there is no such user");
    } else if (outcome->code == CODE_REFERENCE_CONFLICT && uuid_valid(&outcome->payment)) {
        /* "Another payment" would send people to look for one that is an item of their batch. */
        char payment[UUID_TEXT_BYTES];
        uuid_format(&outcome->payment, payment);
        write_format(out, "payment %s has this reference", payment);
    } else if (outcome->code == CODE_IDEMPOTENCY_MISMATCH && outcome->original.seq != 0) {
        mismatch_message(outcome->original.status, out);
    } else {
        write_format(out, "%s", info->text);
    }
    /* A mismatch is about a field, whose path stands beside the message. */
    if (outcome->subject.size > 0 && outcome->code != CODE_IDEMPOTENCY_MISMATCH) {
        write_format(out, ": ");
        write_bytes(out, outcome->subject.data, outcome->subject.size);
    }
}

static void sweep_message(const struct outcome *outcome, struct buffer *out)
{
    char available[U128_TEXT_BYTES];
    char needed[U128_TEXT_BYTES];
    if (outcome->needed == 0) {
        write_format(out, "the sources together have too little for this sweep");
        return;
    }
    i128_format(outcome->available, available);
    u128_format(outcome->needed, needed);
    write_format(out, "the sources have %s together for this sweep, %s needed", available, needed);
}

/* False: the refusal is about neither a condition nor a raise. */
static bool extras_message(const struct outcome *outcome, struct buffer *out)
{
    const bool barred = outcome->code == CODE_NOT_ALLOWED;
    if (barred && outcome->field == FIELD_ACCOUNT) {
        write_format(out, "a condition needs read access to its account");
    } else if (barred && outcome->field == FIELD_RAISE) {
        write_format(out, "raising or extending a hold needs the right to pay its legs");
    } else if (outcome->code == CODE_OVERFLOW && outcome->field == FIELD_RAISE) {
        write_format(out, "the raise is too large: a leg with all its raises must stay below 2^112 "
                          "minor units, and all holds of an account below 2^126");
    } else if (outcome->code == CODE_CONDITION_FAILED && outcome->subject.size > 0) {
        write_format(out, "%.*s %s", (int)outcome->subject.size, outcome->subject.data,
                     outcome->field == FIELD_MIN ? "would fall below the condition's minimum"
                     : outcome->field == FIELD_MAX
                         ? "would exceed the condition's maximum"
                         : "has another number of entries than the condition expects");
    } else {
        return false;
    }
    return true;
}

/* False: the refusal is not about a period setting, or the code's own text says it. */
static bool period_message(const struct outcome *outcome, struct buffer *out)
{
    const char *text =
        outcome->code == CODE_NOT_ALLOWED && outcome->field == FIELD_EFFECTIVE_AT
            ? "effective_at is further from ledger time than this user may set it; period.get "
              "returns the window"
        : outcome->kind != COMMAND_PERIOD_SET ? NULL
        : outcome->field == FIELD_DATE_EXPIRIES
            ? "credit that ended in this period is still being expired: send the close again"
        : outcome->code == CODE_NOT_NOW ? "closed_before is later than ledger time: a period can "
                                          "be closed only after it has ended"
        : outcome->code == CODE_CHANGED_MEANWHILE
            ? "must be the current changed_seq of period.get, and is required to reopen a period"
            : NULL;
    if (text != NULL) {
        write_format(out, "%s", text);
    }
    return text != NULL;
}

/* What only the commands of accounts are told, about expiring accounts. */
static const struct {
    enum code code;
    enum field field; /* FIELD_NONE: any other */
    const char *text;
} credit_texts[] = {
    {CODE_MISSING_FIELD, FIELD_NONE,
     "an expiring account needs main, pays, expires_at and expires_to"},
    {CODE_FIELD_INVALID, FIELD_MAIN,
     "must be a credit-normal account in the same currency that does not expire"},
    {CODE_FIELD_INVALID, FIELD_EXPIRES_TO,
     "must be an account in the same currency that does not expire, and not the main account"},
    {CODE_FIELD_INVALID, FIELD_EXPIRES_AT,
     "only an expiring account that has not expired yet can get a new expiry"},
    {CODE_FIELD_INVALID, FIELD_NONE,
     "an expiring account is credit-normal, has no overdraft or tier, and cannot be closed"},
    {CODE_TOO_MANY, FIELD_MAIN, "the main account has 63 accounts that have not expired"},
};

static bool credit_message(const struct outcome *outcome, struct buffer *out)
{
    if (outcome->code == CODE_NOT_ALLOWED && outcome->main.size > 0) {
        write_format(out,
                     "%.*s is an expiring account: spend it from its main account with "
                     "use_expiring. To name it, a user needs expire in its `may`, and must own it, "
                     "its main account and expires_to",
                     (int)outcome->main.size, outcome->main.data);
        return true;
    }
    const bool of_account =
        outcome->kind == COMMAND_ACCOUNT_OPEN || outcome->kind == COMMAND_ACCOUNT_UPDATE;
    for (size_t i = 0; of_account && i < ARRAY_COUNT(credit_texts); i++) {
        if (credit_texts[i].code == outcome->code &&
            (credit_texts[i].field == outcome->field || credit_texts[i].field == FIELD_NONE)) {
            write_format(out, "%s", credit_texts[i].text);
            return true;
        }
    }
    return false;
}

/* not_allowed, where the subject is the account that a leg lacks. */
static void leg_message(const struct outcome *outcome, struct buffer *out)
{
    const int size = (int)outcome->subject.size;
    const char *account = outcome->subject.data;
    if (outcome->field == FIELD_DEBIT || outcome->field == FIELD_CREDIT) {
        write_format(out,
                     outcome->field == FIELD_DEBIT
                         ? "the user may not pay from %.*s: that requires the role pay and the "
                           "account, or an active mandate in its currency (mandate.list)"
                         : "the user may not pay into %.*s: no mandate covers it as `credit`, or "
                           "it is debit-normal and must be owned by the user or named in a mandate",
                     size, account);
        if (!outcome->short_form) {
            write_format(out, "; see legs[%u]", outcome->leg);
        }
        return;
    }
    write_format(out, "legs[%u] of the original needs permission for %.*s: ", outcome->leg, size,
                 account);
    if (outcome->field == FIELD_REFUND) {
        write_format(
            out, "a refund requires the role pay and that account, or an active mandate "
                 "from the leg's payee to its payer; force requires owning the debited account");
    } else if (!extras_message(outcome, out)) {
        (void)user_message(outcome, out);
    }
}

void outcome_message(const struct outcome *outcome, struct buffer *out)
{
    if (outcome->field == FIELD_TIER && outcome->leg == ACCOUNT_PART_TIER) {
        write_format(out, "no rule for this account has this tier: create one first, or use %.*s",
                     (int)outcome->subject.size, outcome->subject.data);
        return;
    }
    if (credit_message(outcome, out)) {
        return;
    }
    if (outcome->code == CODE_LIMIT_EXCEEDED && outcome->subject.size > 0 && outcome->needed != 0) {
        limit_message(outcome, out);
    } else if (outcome_sweep_short(outcome)) {
        sweep_message(outcome, out);
    } else if (outcome->code == CODE_NOT_ALLOWED && outcome->kind == COMMAND_PAYMENT &&
               outcome->field != FIELD_NONE && outcome->subject.size > 0) {
        leg_message(outcome, out);
    } else if (outcome->code == CODE_OVERLOADED && outcome->field != FIELD_NONE) {
        write_format(out,
                     outcome->field == FIELD_OF_EARLIER_ITEM
                         ? "an earlier item of this batch was overloaded; retry both later"
                         : "this user has used up its budget for work on long holds; retry later");
    } else if (outcome->status == PAYMENT_LAPSED) {
        write_format(out, "the payment was not approved in time");
    } else if (outcome->code == CODE_NOT_APPROVED && outcome->subject.size > 0) {
        write_format(out, "the payment was rejected by %.*s", (int)outcome->subject.size,
                     outcome->subject.data);
    } else if (outcome->code == CODE_NOT_FOUND && outcome->kind == COMMAND_METADATA_ERASE) {
        write_format(out, outcome->field == FIELD_RECORD_TIME
                              ? "the record with this seq has another time"
                              : "there is no record with metadata at this seq");
    } else if (outcome->code == CODE_NOT_FOUND && outcome->kind == COMMAND_PAYMENT) {
        write_format(out, "there is no such payment");
    } else if (!period_message(outcome, out) && !extras_message(outcome, out) &&
               !rule_message(outcome, out) && !user_message(outcome, out)) {
        other_message(outcome, out);
    }
}

static bool belongs_to_leg(const struct outcome *outcome)
{
    return outcome->kind == COMMAND_PAYMENT &&
           (outcome->field == FIELD_DEBIT || outcome->field == FIELD_CREDIT ||
            outcome->field == FIELD_AMOUNT || outcome->field == FIELD_CURRENCY ||
            outcome->field == FIELD_UP_TO);
}

void outcome_path(const struct outcome *outcome, const char *prefix, struct buffer *out)
{
    assert(outcome != NULL && prefix != NULL && out != NULL);
    if (outcome->field == FIELD_NONE) {
        return;
    }
    write_format(out, "%s", prefix);
    if (outcome->field == FIELD_AMOUNTS && outcome->short_form) {
        write_format(out, "amount"); /* the same, of one leg */
        return;
    }
    if (outcome->code == CODE_CONDITION_FAILED || outcome->field == FIELD_ACCOUNT) {
        write_format(out, "conditions[%u].", outcome->leg);
    }
    if (belongs_to_leg(outcome) && !outcome->short_form) {
        write_format(out, "legs[%u].", outcome->leg);
    }
    write_format(out, "%s", field_name(outcome->field));
    if (outcome->field == FIELD_AMOUNTS && outcome->code == CODE_EXCEEDS_ORIGINAL) {
        write_format(out, "[%u]", outcome->leg);
    }
}
