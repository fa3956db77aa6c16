/*
 * `payledgerd missing --compare`: the last step of a recovery. Each payment after the common seq
 * must have the status, the amounts and the accounting period that it has in the old ledger.
 */
#include "node/tools/missing/missing_holds.h"
#include "node/tools/missing/missing_notes.h"
#include "node/tools/missing/missing_period.h"

#include <stdio.h>

/* A payment that the cluster has posted. The list saves a request for each payment that agrees. */
struct posted {
    struct uuid id;
    struct digest legs;
    int64_t effective_ns;
    bool is_plain;
};

struct comparison {
    struct missing *missing;
    int64_t now_ns;
    struct buffer posted;
    struct buffer old_legs, new_legs; /* of one payment, as text */
    struct buffer dropped;
    struct detached detached;
    struct periods periods;
    uint64_t compared, different;
    uint64_t shifted; /* payments with another time in the same period */
    bool failed;      /* an error was printed */
};

/* A recovered payment has no legs of 0. */
static void leg_write(struct buffer *out, const struct leg *leg)
{
    char amount[U128_TEXT_BYTES];
    if (leg->amount == 0) {
        return;
    }
    (void)u128_format(leg->amount, amount);
    write_format(out, "%s%s (%.*s) from %.*s to %.*s", out->size > 0 ? ", " : "", amount,
                 (int)leg->currency.text.size, leg->currency.text.data, (int)leg->debit.text.size,
                 leg->debit.text.data, (int)leg->credit.text.size, leg->credit.text.data);
}

static struct text old_legs(struct comparison *comparison, const struct payment *payment)
{
    buffer_clear(&comparison->old_legs);
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        leg_write(&comparison->old_legs, &payment->legs[i]);
    }
    return comparison->old_legs.size > 0 ? text_in(&comparison->old_legs) : TEXT("nothing");
}

static struct text new_legs(struct comparison *comparison, const struct value *payment)
{
    buffer_clear(&comparison->new_legs);
    for (const struct value *row = value_first(value_member(payment, "legs")); row != NULL;
         row = value_next(row)) {
        const struct text digits = missing_text(row, "amount");
        struct leg leg = {.debit.text = missing_text(row, "debit"),
                          .credit.text = missing_text(row, "credit"),
                          .currency.text = missing_text(row, "currency")};
        (void)u128_parse(digits.data, digits.size, &leg.amount);
        leg_write(&comparison->new_legs, &leg);
    }
    return comparison->new_legs.size > 0 ? text_in(&comparison->new_legs) : TEXT("nothing");
}

static struct text effective_of(const struct value *payment)
{
    const struct text given = missing_text(payment, "effective_at");
    return given.size > 0 ? given : missing_text(payment, "time");
}

static void event_take(void *data, const struct value *event)
{
    struct comparison *comparison = data;
    const struct text legs = new_legs(comparison, event);
    struct posted posted = {.legs = digest_of(legs.data, legs.size),
                            .is_plain = value_member(event, "kind") == NULL};
    if (uuid_parse(missing_text(event, "id"), &posted.id) &&
        time_parse(effective_of(event), &posted.effective_ns)) {
        write_bytes(&comparison->posted, &posted, sizeof(posted));
    }
}

/* ---- one payment ---------------------------------------------------------------------------- */

struct pair {
    struct comparison *comparison;
    uint64_t seq;
    const struct uuid *id;
    const struct value *there; /* NULL: the cluster lacks it */
};

static struct pair pair_find(struct comparison *comparison, uint64_t seq, const struct uuid *id)
{
    struct pair pair = {.comparison = comparison, .seq = seq, .id = id};
    comparison->failed =
        comparison->failed || !missing_payment(comparison->missing, id, &pair.there);
    return pair;
}

static bool has_status(const struct pair *pair, const char *status)
{
    return text_equal(missing_text(pair->there, "status"), text_of(status));
}

/* Prints a line if the two differ. */
static bool same(const struct pair *pair, const char *what, struct text old, struct text now)
{
    char id[UUID_TEXT_BYTES];
    if (pair->comparison->failed || text_equal(old, now)) {
        return !pair->comparison->failed;
    }
    uuid_format(pair->id, id);
    (void)printf("seq %llu: payment %s: %s: %.*s in the old ledger, %.*s in the cluster\n",
                 (unsigned long long)pair->seq, id, what, (int)old.size, old.data, (int)now.size,
                 now.data);
    pair->comparison->different++;
    return false;
}

static struct text error_code(const struct value *payment)
{
    return missing_text(value_member(value_member(payment, "error"), "data"), "code");
}

static bool same_status(const struct pair *pair, const char *old)
{
    enum { STATUS_TEXT_BYTES = 96 };
    char refusal[STATUS_TEXT_BYTES];
    if (has_status(pair, old)) {
        return true;
    }
    struct text now = pair->there != NULL ? missing_text(pair->there, "status") : TEXT("absent");
    const struct text code = error_code(pair->there);
    if (code.size > 0) {
        (void)snprintf(refusal, sizeof(refusal), "refused (%.*s)", (int)code.size, code.data);
        now = text_of(refusal);
    }
    return same(pair, "status", text_of(old), now);
}

static bool same_amounts(const struct pair *pair, const struct payment *payment)
{
    return same(pair, "amounts in minor units", old_legs(pair->comparison, payment),
                new_legs(pair->comparison, pair->there));
}

static void part_compare(void *data, uint64_t seq, const struct command *command)
{
    struct comparison *comparison = data;
    const struct payment *payment = &command->payment;
    const struct text legs = old_legs(comparison, payment);
    const struct digest digest = digest_of(legs.data, legs.size);
    const struct posted *posted =
        missing_table_find(&comparison->posted, sizeof(*posted), &payment->id);
    if (posted != NULL && digest_equal(&posted->legs, &digest) &&
        periods_same(&comparison->periods, posted->effective_ns, payment->effective_at_ns)) {
        comparison->shifted += posted->effective_ns != payment->effective_at_ns ? 1 : 0;
        return;
    }
    char time[TIME_TEXT_BYTES];
    time_format(payment->effective_at_ns, time);
    struct pair pair = pair_find(comparison, seq, &payment->id);
    if (pair.there == NULL && payment->kind == KIND_CAPTURE) {
        /* A capture whose hold is refused in the same batch leaves no record of its own. */
        const struct pair hold = pair_find(comparison, seq, &payment->original);
        pair.there =
            text_equal(error_code(hold.there), TEXT("account_expired")) ? hold.there : NULL;
    }
    if (same_status(&pair, "posted") && same_amounts(&pair, payment)) {
        (void)same(&pair, "effective time", text_of(time), effective_of(pair.there));
    }
}

/* The refund of a hold that has expired in the cluster came back in parts, which all must agree. */
static void posted_compare(struct comparison *comparison, const struct decision *decision,
                           const struct command *command)
{
    struct command dated = *command;
    struct payment *payment = &dated.payment;
    const struct posted *posted =
        missing_table_find(&comparison->posted, sizeof(*posted), &payment->id);
    if (!payment->has_effective_at) {
        payment->effective_at_ns = decision->time_ns;
    }
    if ((posted != NULL && posted->is_plain && payment->kind == KIND_CAPTURE &&
         !missing_capture_detach(&comparison->detached, &comparison->dropped, payment)) ||
        !detached_charge(&comparison->detached, comparison->missing, decision->seq, &dated,
                         part_compare, comparison)) {
        comparison->failed = true;
    }
}

/*
 * A hold and its changes must reserve the same money while the hold is open. Clients may have
 * captured or released it since. Of a hold that has ended, only the captures matter, and that its
 * id is consumed.
 */
static void reserve_compare(struct comparison *comparison, const struct decision *decision,
                            const struct payment *payment)
{
    const bool is_hold = payment->kind == KIND_HOLD;
    struct hold_recalled hold;
    if (!missing_recall_hold(comparison->missing, is_hold ? &payment->id : &payment->original,
                             &hold)) {
        comparison->failed = true;
        return;
    }
    const struct pair pair = pair_find(comparison, decision->seq, &payment->id);
    const bool is_open = hold.status == PAYMENT_HELD && hold.ends_ns > comparison->now_ns;
    if (!is_open && pair.there != NULL) {
        return;
    }
    if (has_status(&pair, "captured") ||
        (!has_status(&pair, "released") &&
         same_status(&pair, is_hold                       ? "held"
                            : payment->kind == KIND_RAISE ? "raised"
                                                          : "lowered"))) {
        (void)same_amounts(&pair, payment);
    }
}

/* A hold that was released or has expired must hold nothing, and must not have been paid since. */
static void end_compare(struct comparison *comparison, uint64_t seq, const struct payment *end)
{
    struct hold_recalled hold;
    if (!missing_recall_hold(comparison->missing, &end->original, &hold)) {
        comparison->failed = true;
        return;
    }
    const struct pair pair = pair_find(comparison, seq, &end->original);
    if (has_status(&pair, "held") || (has_status(&pair, "captured") && !hold.has_captures)) {
        (void)same_status(&pair, end->kind == KIND_END ? "expired" : "released");
    }
}

/* An undecided payment may have any outcome by now, but it must not have skipped its approval. */
static void pending_compare(struct comparison *comparison, uint64_t seq,
                            const struct payment *payment)
{
    struct hold_recalled wait;
    if (!missing_recall_hold(comparison->missing, &payment->id, &wait)) {
        comparison->failed = true;
    } else if (wait.status == PAYMENT_PENDING) {
        const struct pair pair = pair_find(comparison, seq, &payment->id);
        comparison->compared++;
        if (!has_status(&pair, "refused") && value_member(pair.there, "pending_seq") == NULL) {
            (void)same_status(&pair, "pending");
        }
    }
}

static void record_compare(void *data, const struct decision *decision,
                           const struct command *command)
{
    struct comparison *comparison = data;
    const struct payment *payment = &command->payment;
    if ((decision->code == CODE_OK || payment_waited(decision->wait.status)) &&
        !missing_note_expiries(comparison->missing, &comparison->periods, decision, command)) {
        comparison->failed = true;
    }
    if (command->kind != COMMAND_PAYMENT || command_is_expiry(command) ||
        (decision->code != CODE_OK && !code_recorded(decision->code))) {
        return;
    }
    if (decision->wait.status == PAYMENT_PENDING) {
        if (payment->step == STEP_NONE) {
            pending_compare(comparison, decision->seq, payment);
        }
        return;
    }
    comparison->compared += payment->kind != KIND_END ? 1 : 0;
    if (decision->code != CODE_OK) {
        const struct pair pair = pair_find(comparison, decision->seq, &payment->id);
        if (!has_status(&pair, "released") && !has_status(&pair, "expired")) { /* nothing moved */
            (void)same_status(&pair, "refused");
        }
    } else if (payment_posts(payment)) {
        posted_compare(comparison, decision, command);
    } else if (!payment_releases(payment)) {
        reserve_compare(comparison, decision, payment);
    } else {
        end_compare(comparison, decision->seq, payment);
    }
}

/* ---- all of them ---------------------------------------------------------------------------- */

static enum exit_status records_compare(struct comparison *comparison, uint64_t common,
                                        uint64_t last)
{
    static const char *const types[] = {"payment.posted", NULL};
    struct missing *missing = comparison->missing;
    comparison->failed = !missing_now(missing, &comparison->now_ns) ||
                         !periods_read(&comparison->periods, missing) ||
                         !missing_events(missing, common, types, event_take, comparison) ||
                         !missing_table_sort(&comparison->posted, sizeof(struct posted));
    for (uint64_t seq = common + 1; seq <= last && !comparison->failed; seq++) {
        if (!missing_recall(missing, seq, record_compare, comparison)) {
            return EXIT_DATA;
        }
    }
    if (comparison->failed || comparison->old_legs.failed || comparison->new_legs.failed) {
        (void)fprintf(stderr, "payledgerd: the comparison is incomplete: run it again\n");
        return EXIT_AGAIN;
    }
    (void)fflush(stdout);
    if (comparison->shifted > 0) {
        (void)fprintf(stderr,
                      "payledgerd: payments with another effective time in the same period, which "
                      "need no action: %llu\n",
                      (unsigned long long)comparison->shifted);
    }
    (void)fprintf(stderr, "payledgerd: payments after seq %llu: %llu compared, %llu different%s\n",
                  (unsigned long long)common, (unsigned long long)comparison->compared,
                  (unsigned long long)comparison->different,
                  comparison->different > 0
                      ? ". The recovery is not complete: see docs/operations/old-disk.md"
                      : "");
    return comparison->different > 0 ? EXIT_DATA : EXIT_DONE;
}

enum exit_status missing_compare(struct missing *missing, uint64_t common, uint64_t last)
{
    struct comparison comparison = {.missing = missing};
    buffer_init(&comparison.posted, MISSING_TABLE_BYTES_MAX);
    buffer_init(&comparison.old_legs, MESSAGE_BYTES_MAX);
    buffer_init(&comparison.new_legs, MESSAGE_BYTES_MAX);
    buffer_init(&comparison.dropped, MESSAGE_BYTES_MAX);
    detached_init(&comparison.detached, common);
    const enum exit_status status = records_compare(&comparison, common, last);
    buffer_deinit(&comparison.posted);
    buffer_deinit(&comparison.old_legs);
    buffer_deinit(&comparison.new_legs);
    buffer_deinit(&comparison.dropped);
    detached_deinit(&comparison.detached);
    return status;
}
