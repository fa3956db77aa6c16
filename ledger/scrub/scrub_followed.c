/*
 * Payments that follow others: what they took is noted at their original, and is not more than
 * there was. Holds: those that have not ended are due, and make what is held.
 */
#include "ledger/scrub/scrub_internal.h"

#include "base/check.h"
#include "ledger/model/row.h"
#include "ledger/read/read_wait.h"
#include "ledger/rules/hold.h"

#include <string.h>

enum status scrub_follower(struct scrub *scrub, const struct store_row *row)
{
    const struct decision *decision = &scrub->record.decision;
    const struct payment *payment = &scrub->command.payment;
    struct followed followed;
    uint64_t original = 0;
    enum status status = store_payment_seq(scrub->txn, &payment->original, &original);
    if (status == STATUS_OK) {
        status = read_seq_now(scrub->txn, &original);
    }
    if (status == STATUS_OK) {
        status = store_followed(scrub->txn, original, &followed);
    }
    if (status == STATUS_NOT_FOUND) {
        return scrub_wrong(scrub, row, "its original payment does not show it");
    }
    if (status == STATUS_OK && (original >= decision->seq || followed.newest_seq < decision->seq ||
                                followed.legs_count != payment->legs_count)) {
        return scrub_wrong(scrub, row, "its original shows another payment in its place");
    }
    if (status == STATUS_OK && payment->kind == KIND_RAISE &&
        (followed.raise_seq < decision->seq || followed.ends_ns < decision->ends_ns)) {
        return scrub_wrong(scrub, row, "its hold does not show the raise");
    }
    if (status == STATUS_OK && payment->kind == KIND_LOWER && followed.lower_seq < decision->seq) {
        return scrub_wrong(scrub, row, "its hold does not show the lowering");
    }
    if (status == STATUS_OK && (payment->keep || payment_is_forced_capture(payment)) &&
        followed.capture_seq < decision->seq) {
        return scrub_wrong(scrub, row, "its hold does not show the capture");
    }
    if (decision->follower_before == 0) {
        scrub_owns(scrub, TABLE_FOLLOWED, decision->seq);
    }
    if (decision->seq <= scrub->begin.seq) {
        scrub->unmatched.followers -= decision->seq - decision->follower_before;
    }
    return status;
}

/* The id of the hold whose captures a refund draws on. STATUS_NOT_FOUND: it refunds no capture. */
static enum status refunded_hold(struct scrub *scrub, struct uuid *id)
{
    struct record record;
    struct command command;
    uint64_t seq = 0;
    *id = scrub->command.payment.original;
    if (scrub->command.payment.all_captures) {
        return STATUS_OK;
    }
    enum status status = store_payment_seq(scrub->txn, id, &seq);
    status = status == STATUS_OK ? store_command(scrub->txn, seq, &record, &command) : status;
    if (status != STATUS_OK) {
        return status;
    }
    if (command.kind != COMMAND_PAYMENT || command.payment.kind != KIND_CAPTURE) {
        return STATUS_NOT_FOUND;
    }
    *id = command.payment.original;
    return STATUS_OK;
}

enum status scrub_refund(struct scrub *scrub, const struct store_row *row)
{
    const struct decision *decision = &scrub->record.decision;
    struct followed followed;
    struct uuid id;
    uint64_t seq = 0;
    if (!payment_makes_entries(&scrub->command.payment, decision->code, decision->wait.status)) {
        return STATUS_OK;
    }
    enum status status = refunded_hold(scrub, &id);
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status; /* scrub_follower checks the id */
    }
    status = store_payment_seq(scrub->txn, &id, &seq);
    status = status == STATUS_OK ? store_followed(scrub->txn, seq, &followed) : status;
    return status == STATUS_NOT_FOUND ||
                   (status == STATUS_OK && followed.refund_seq < decision->seq)
               ? scrub_wrong(scrub, row, "its hold does not show the refund")
               : status;
}

/* As scrub_payment_at, of a payment that must have been posted. */
static enum status posted_at(struct scrub *scrub, const struct store_row *row, uint64_t seq)
{
    const enum status status = scrub_payment_at(scrub, row, seq);
    return status == STATUS_OK && scrub->record.decision.code != CODE_OK
               ? scrub_wrong(scrub, row, "it leads to a payment that was refused")
               : status;
}

/* Goes back from the follower in `record` to the newest one at the beginning of the pass. */
static enum status followers_count(struct scrub *scrub, const struct store_row *row, uint64_t seq)
{
    enum status status = STATUS_OK;
    while (status == STATUS_OK && seq > scrub->begin.seq) {
        seq = scrub->record.decision.follower_before;
        status = seq > scrub->begin.seq ? posted_at(scrub, row, seq) : STATUS_OK;
    }
    scrub->unmatched.followers += seq;
    return status;
}

enum status scrub_followed(struct scrub *scrub, const struct store_row *row, const void *value)
{
    (void)value;
    const uint64_t seq = get_u64((const uint8_t *)row->key.data);
    struct followed followed;
    if (followed_row_read(row->value, &followed) != STATUS_OK) {
        return scrub_wrong(scrub, row, "the row makes no sense");
    }
    if (payment_waited(followed.status)) {
        return scrub_wait_row(scrub, row, seq, &followed);
    }
    enum status status = posted_at(scrub, row, seq);
    if (status != STATUS_OK) {
        return status;
    }
    const struct payment *payment = &scrub->command.payment;
    bool fits = payment->legs_count == followed.legs_count;
    for (uint32_t i = 0; fits && i < followed.legs_count; i++) {
        fits = followed.taken[i] + followed.lowered[i] <=
                   payment->legs[i].amount + followed.raised[i] + followed.excess[i] &&
               followed.refunded[i] <= followed.taken[i];
    }
    if (!fits) {
        return scrub_wrong(scrub, row, "more was taken of the payment than it posted");
    }
    const struct uuid id = payment->id;
    status = posted_at(scrub, row, followed.newest_seq);
    if (status == STATUS_OK &&
        (!payment_follows(payment) || !uuid_equal(&payment->original, &id))) {
        return scrub_wrong(scrub, row, "its newest linked payment has another original");
    }
    return status == STATUS_OK ? followers_count(scrub, row, followed.newest_seq) : status;
}

/* What followed the hold or wait in scrub->record, and when it is due now; 0: it is neither. */
static enum status due_now(struct scrub *scrub, struct followed *followed, int64_t *ends_ns)
{
    const struct decision *decision = &scrub->record.decision;
    *followed = (struct followed){0};
    const enum status status = store_followed(scrub->txn, decision->seq, followed);
    *ends_ns = hold_ends_now_ns(followed, due_ns(&scrub->command.payment, decision));
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

enum status scrub_hold(struct scrub *scrub, const struct store_row *row)
{
    struct followed followed;
    int64_t ends_ns = 0;
    const enum status status = due_now(scrub, &followed, &ends_ns);
    return status == STATUS_OK ? scrub_is_due(scrub, row, followed.status == PAYMENT_PLAIN)
                               : status;
}

enum status scrub_is_due(struct scrub *scrub, const struct store_row *row, bool due)
{
    const struct decision *decision = &scrub->record.decision;
    struct followed followed;
    int64_t ends_ns = 0;
    enum status status = due_now(scrub, &followed, &ends_ns);
    if (status == STATUS_OK) {
        status = store_due(scrub->txn, ends_ns, decision->seq);
    }
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        return status;
    }
    if (status == STATUS_OK) {
        scrub_owns(scrub, TABLE_DUE, decision->seq);
    }
    if ((status == STATUS_OK) != due) {
        return scrub_wrong(scrub, row, "the hold's status disagrees with table due");
    }
    return due ? scrub_due_indexed(scrub, row, ends_ns) : STATUS_OK;
}

enum status scrub_due(struct scrub *scrub, const struct store_row *row, const void *value)
{
    const uint64_t *hold_seq = value;
    const uint64_t seq = *hold_seq;
    if (row->key.size != DUE_KEY_BYTES) {
        return scrub_wrong(scrub, row, "the row makes no sense");
    }
    uint8_t key[DUE_KEY_BYTES];
    struct followed followed;
    int64_t ends_ns = 0;
    enum status status = posted_at(scrub, row, seq);
    if (status == STATUS_OK) {
        status = due_now(scrub, &followed, &ends_ns);
    }
    if (status != STATUS_OK) {
        return status;
    }
    const struct payment *payment = &scrub->command.payment;
    due_key_write(key, ends_ns, seq);
    if (ends_ns == 0 || memcmp(key, row->key.data, sizeof(key)) != 0) {
        return scrub_wrong(scrub, row, "it leads to no such hold");
    }
    for (uint32_t i = 0; i < payment->legs_count && status == STATUS_OK; i++) {
        uint32_t currency = 0;
        status = store_account_currency(scrub->txn, payment->legs[i].debit.number, &currency);
        struct u192 *held = &scrub->sums[currency].open_holds;
        *held = u192_plus(*held, followed_left(&followed, payment, i));
    }
    return store_referred(status);
}

enum status scrub_held(struct scrub *scrub)
{
    for (uint64_t number = 1; scrub->mode == SCRUB_AT_ONCE && number <= scrub->now.currencies_count;
         number++) {
        struct currency currency;
        const enum status status = store_currency(scrub->txn, (uint32_t)number, &currency);
        if (status != STATUS_OK) {
            return store_referred(status);
        }
        if (!u192_equal(currency.debits_held, scrub->sums[number].open_holds)) {
            return scrub_damage(scrub, TABLE_CURRENCIES,
                                (struct text){.data = (const char *)&number, .size = 8},
                                "what is held is not the sum of its holds");
        }
    }
    return STATUS_OK;
}
