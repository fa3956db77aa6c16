/* Writes and reads the table `turnovers`. */
#include "ledger/dates/turnover.h"

void turnover_note(struct view *view, struct currency *currency, int64_t time_ns)
{
    const uint32_t slot = date_slot(time_ns) + 1;
    if (currency->noted_slot == slot) {
        return;
    }
    currency->noted_slot = slot;
    const uint64_t key = (uint64_t)currency->number << TURNOVER_SLOT_BITS | slot;
    struct u192 noted;
    struct currency before;
    if (!view_get(view, TABLE_TURNOVERS, key_of_number(&key), &noted) &&
        state_currency(view, currency->number, &before)) {
        view_put(view, TABLE_TURNOVERS, key_of_number(&key), &before.debits_posted);
    }
}

/* Nothing was posted between `time_ns` and the next row, or since then if there is no such row. */
enum status turnover_before(struct store_txn *txn, const struct currency *currency, int64_t time_ns,
                            struct u192 *sum)
{
    const uint64_t key = (uint64_t)currency->number << TURNOVER_SLOT_BITS | date_slot(time_ns);
    struct store_row row;
    const enum status status = store_next(txn, TABLE_TURNOVERS, key_of_number(&key), &row);
    if (status == STATUS_OK && number_of(row.key) >> TURNOVER_SLOT_BITS == currency->number) {
        return table_kinds[TABLE_TURNOVERS].decode(row.key, row.value, sum);
    }
    *sum = currency->debits_posted;
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}
