/*
 * The table `account_dates`: each record owns its rows, and each row equals the row before it plus
 * the record's amount. The end of the pass finds rows without an owner by their number.
 * Also the period settings, the digest marks and the turnovers.
 */
#include "ledger/scrub/scrub_internal.h"

#include "ledger/dates/turnover.h"
#include "ledger/model/commands.h"
#include "ledger/read/past.h"

static enum status change_check(struct scrub *scrub, const struct store_row *row,
                                struct date_change *change)
{
    uint8_t key[DATE_KEY_BYTES];
    struct u192 stored;
    struct u192 before;
    scrub_owns(scrub, TABLE_ACCOUNT_DATES, change->key.seq);
    enum status status =
        store_value(scrub->txn, TABLE_ACCOUNT_DATES, date_key_write(&change->key, key), &stored);
    if (status != STATUS_OK) {
        return scrub_referred(scrub, row, status, "it is not in account_dates");
    }
    change->key.seq--;
    status = dates_sum(scrub->txn, &change->key, &before);
    return status == STATUS_OK && !u192_equal(stored, u192_sum(before, change->amount))
               ? scrub_wrong(scrub, row, "its sum in account_dates is wrong")
               : status;
}

enum status scrub_dates_indexed(struct scrub *scrub, const struct store_row *row)
{
    struct date_change changes[DATE_ROWS_MAX];
    const uint32_t count = dates_changes(&scrub->command.payment, &scrub->record.decision, changes);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        status = change_check(scrub, row, &changes[i]);
    }
    return status;
}

enum status scrub_account_date(struct scrub *scrub, const struct store_row *row, const void *value)
{
    (void)value;
    struct date_key key;
    return date_key_read(row->key, &key) && key.seq <= scrub->now.seq
               ? STATUS_OK
               : scrub_wrong(scrub, row, "the row makes no sense");
}

/* The settings are not older than this change, and have its values if it is the newest. */
enum status period_set_scrub(struct scrub *scrub, const struct store_row *row, uint64_t seq)
{
    const struct period_set *set = &scrub->command.period_set;
    struct period_settings stored = {0};
    const enum status status = dates_period(scrub->txn, &stored);
    const bool same =
        (!set->has_closed_before || set->closed_before_ns == stored.closed_before_ns) &&
        (!set->has_future_seconds || set->future_seconds == stored.future_seconds) &&
        (!set->has_date_expiries || set->date_expiries == (stored.dated_from_ns != 0)) &&
        (!set->has_zone || text_equal(set->zone, text_of(stored.zone))) &&
        (!set->has_window_seconds || set->window_seconds == stored.window_seconds);
    return status != STATUS_OK || stored.changed_seq > seq || (stored.changed_seq == seq && same)
               ? status
               : scrub_wrong(scrub, row, "the period settings are older than this change");
}

/* Only a rebuild recomputes the digest itself. */
enum status scrub_digest_mark(struct scrub *scrub, const struct store_row *row, const void *value)
{
    const struct digest_mark *mark = value;
    const uint64_t seq = number_of(row->key) * DIGEST_MARK_SEQS;
    int64_t times_ns[2] = {0, 1};
    enum status status = STATUS_OK;
    if (seq <= mark->seq && mark->seq <= scrub->now.seq) {
        status = past_time(scrub->txn, seq, &times_ns[0]);
        status = status == STATUS_OK ? past_time(scrub->txn, mark->seq, &times_ns[1]) : status;
    }
    return status == STATUS_OK && times_ns[0] != times_ns[1]
               ? scrub_wrong(scrub, row, "it belongs to another log entry")
               : status;
}

/* Only a rebuild from the journal can show that the sum is exact, or that a row is missing. */
enum status scrub_turnover(struct scrub *scrub, const struct store_row *row, const void *value)
{
    const uint64_t number = number_of(row->key) >> TURNOVER_SLOT_BITS;
    if (number == 0 || number > scrub->now.currencies_count) {
        return scrub_wrong(scrub, row, "its currency does not exist");
    }
    struct currency currency;
    const enum status status =
        store_referred(store_currency(scrub->txn, (uint32_t)number, &currency));
    if (status != STATUS_OK) {
        return status;
    }
    const struct u192 since =
        u192_sum(currency.debits_posted, u192_negated(*(const struct u192 *)value));
    return (int64_t)since.words[2] < 0 ? scrub_wrong(scrub, row, "it exceeds the currency's total")
                                       : STATUS_OK;
}
