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
    const bool each = outcome->limit.per == PERIOD_PAYMENT;
    const int64_t resets_ns = period_resets_ns(outcome->limit.per, outcome->time_ns);
    char amount[AMOUNT_TEXT_BYTES];
    write_bytes(out, outcome->subject.data, outcome->subject.size);
    amount_format(outcome->available, outcome->limit.scale, amount);
    write_format(out, " %s %s %.*s %s", each ? "allows" : "has", amount,
                 (int)outcome->currency.size, outcome->currency.data,
                 each ? "for each payment" : "left");
    if (resets_ns != INT64_MAX) {
        char time[TIME_TEXT_BYTES];
        time_format(resets_ns, time);
        write_format(out, " until %.19sZ", time);
    }
    amount_format((i128)outcome->needed, outcome->limit.scale, amount);
    write_format(out, ", %s needed", amount);
}

/* What only the commands of mandates and rules are told. */
static const struct {
    enum code code;
    enum field field;
    const char *text;
} rule_texts[] = {
    {CODE_MISSING_FIELD, FIELD_CURRENCY, "is needed with max"},
    {CODE_MISSING_FIELD, FIELD_MAX, "is needed with per"},
    {CODE_MISSING_FIELD, FIELD_APPROVERS, "are needed with need and within_seconds"},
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
    if (outcome->code == CODE_NOT_FOUND) {
        write_format(out, "there is no such %s: ",
                     outcome->field != FIELD_ID ? "user"
                     : shown == SHOWN_RULE      ? "rule"
                                                : "mandate");
        write_bytes(out, outcome->subject.data, outcome->subject.size);
        return true;
    }
    if (outcome->code == CODE_NOT_ALLOWED && shown == SHOWN_MANDATE) {
        write_format(out,
                     "a mandate is given and ended by an administrator, or by who pays from "
                     "all of `debit`, with an id under his own names (NAME:...)%s",
                     outcome->kind == COMMAND_MANDATE_END
                         ? "; not by him where its end might let more pass than he may pay"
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
    [COMMAND_ACCOUNT_OPEN] = "who pays opens only accounts of his own, credit-normal and without "
                             "an overdraft; others an administrator",
    [COMMAND_ACCOUNT_UPDATE] =
        "an operator may freeze an account that is not closed; all else needs an administrator",
    [COMMAND_USER_CREATE] =
        "who pays makes only users with role read, an id under his own names (NAME:...), accounts "
        "among his own and no other rate; others an administrator",
    [COMMAND_USER_UPDATE] =
        "an operator may freeze a user who is no administrator; all else needs an administrator",
    [COMMAND_KEY_CREATE] = "a key is made by an administrator, or by who made its user",
    [COMMAND_KEY_END] = "a key is ended by an administrator, or by who made its user",
    [COMMAND_ACCESS_SET] = "only an administrator who has logged in by a key may do this",
};

/* False: it is not about what a user may or sees. */
static bool user_message(const struct outcome *outcome, struct buffer *out)
{
    const char *text = outcome->code == CODE_NOT_ALLOWED ? allowed_texts[outcome->kind] : NULL;
    if (outcome->code == CODE_IDEMPOTENCY_MISMATCH && outcome->field == FIELD_NONE) {
        /* "Other fields" would send who has changed his user to pay again under a new id. */
        text = "the id is taken by a payment that this user does not see: it may be the same one";
    }
    if (outcome->code == CODE_NOT_ALLOWED && outcome->kind == COMMAND_PAYMENT &&
        outcome->field == FIELD_NONE) {
        text = "a payment needs the role pay or a mandate; one with force an administrator";
    }
    if (outcome->code == CODE_NOT_ALLOWED &&
        (outcome->field == FIELD_CAPTURE || outcome->field == FIELD_RELEASE)) {
        text = outcome->field == FIELD_RELEASE
                   ? "a hold is released only by who has all its credit accounts, by no mandate"
                   : "a hold is captured in part by who has all its credit accounts, or by their "
                     "till; who may pay its legs may capture it in full";
    }
    if (outcome->code == CODE_NOT_ALLOWED && outcome->kind == COMMAND_PAYMENT &&
        outcome->subject.size > 0 &&
        (outcome->field == FIELD_DEBIT || outcome->field == FIELD_CREDIT)) {
        write_format(
            out,
            outcome->field == FIELD_DEBIT
                ? "the user may not pay from %.*s: that needs the role pay and the "
                  "account, or a live mandate in its currency (mandate.list)"
                : "the user may not pay into %.*s: no mandate of his takes it as `credit`, "
                  "or it is debit-normal, and must be his or named there",
            (int)outcome->subject.size, outcome->subject.data);
        return true;
    }
    if (outcome->code == CODE_ALREADY_EXISTS && outcome->field == FIELD_FINGERPRINT) {
        text = outcome->kind == COMMAND_USER_CREATE
                   ? "this key is another user's, or the user is there with another key "
                     "(key.create gives him one more)"
                   : "this key was given before: draw a new one";
    }
    if (outcome->code == CODE_NOT_APPROVED && outcome->subject.size == 0 && outcome->seq != 0) {
        text = "the payment was rejected without a user's key, or its sender could not send it any "
               "more: he is frozen, or the key or mandate that he sent it by has ended";
    }
    if (text != NULL) {
        write_format(out, "%s", text);
    }
    return text != NULL;
}

static void other_message(const struct outcome *outcome, struct buffer *out)
{
    assert(outcome != NULL && out != NULL);
    const struct code_info *info = code_info(outcome->code);
    assert(info != NULL);
    if (outcome->code == CODE_INSUFFICIENT_FUNDS && outcome->subject.size > 0) {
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
        write_format(out, outcome->field == FIELD_NUMBER ? "the user has never had such a key"
                                                         : "there is no such user");
    } else if (outcome->code == CODE_REFERENCE_CONFLICT && uuid_valid(&outcome->payment)) {
        /* "Another payment" would send people to look for one that is an item of their batch. */
        char payment[UUID_TEXT_BYTES];
        uuid_format(&outcome->payment, payment);
        write_format(out, "payment %s has this reference", payment);
    } else {
        write_format(out, "%s", info->text);
    }
    /* A mismatch is about a field, whose path stands beside the message. */
    if (outcome->subject.size > 0 && outcome->code != CODE_IDEMPOTENCY_MISMATCH) {
        write_format(out, ": ");
        write_bytes(out, outcome->subject.data, outcome->subject.size);
    }
}

void outcome_message(const struct outcome *outcome, struct buffer *out)
{
    if (outcome->code == CODE_LIMIT_EXCEEDED && outcome->subject.size > 0) {
        limit_message(outcome, out);
    } else if (outcome->status == PAYMENT_LAPSED) {
        write_format(out, "the payment was not approved in time");
    } else if (outcome->code == CODE_NOT_APPROVED && outcome->subject.size > 0) {
        write_format(out, "the payment was rejected by %.*s", (int)outcome->subject.size,
                     outcome->subject.data);
    } else if (outcome->code == CODE_NOT_FOUND && outcome->kind == COMMAND_PAYMENT) {
        write_format(out, "there is no such payment");
    } else if (!rule_message(outcome, out) && !user_message(outcome, out)) {
        other_message(outcome, out);
    }
}

static bool belongs_to_leg(const struct outcome *outcome)
{
    return outcome->kind == COMMAND_PAYMENT &&
           (outcome->field == FIELD_DEBIT || outcome->field == FIELD_CREDIT ||
            outcome->field == FIELD_AMOUNT || outcome->field == FIELD_CURRENCY);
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
    if (belongs_to_leg(outcome) && !outcome->short_form) {
        write_format(out, "legs[%u].", outcome->leg);
    }
    write_format(out, "%s", field_name(outcome->field));
    if (outcome->field == FIELD_AMOUNTS && outcome->code == CODE_EXCEEDS_ORIGINAL) {
        write_format(out, "[%u]", outcome->leg);
    }
}
