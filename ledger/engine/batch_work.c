/*
 * All weights of the cap on atomic batches. A batch has extra rows where one item takes more than
 * is usual for its legs, and where all items together take more than a usual batch. bench/costly
 * checks the weights against the time that batches take.
 */
#include "ledger/engine/batch_work.h"

#include "base/text/plain_form.h"
#include "ledger/dates/dates.h"
#include "ledger/storage/store_parties.h"

enum {
    /* One item. */
    ITEM_USUAL_ROWS_MIN = 56, /* twelve rules */
    WALKED_LEG_ROWS = 2,      /* each leg of a record that restores limits */
    LEG_USUAL_COUNTERS = 3,
    ITEM_USUAL_COUNTERS_MIN = 9,
    COUNTER_ROWS = 4, /* each further one */
    /* A wider item, or one that walks records, adds its sums, and on a hold the next weights. */
    NARROW_LEGS = 5,
    HOLD_USUAL = 2, /* legs or accounts */
    HOLD_LEG_ROWS = 2,
    HOLD_ACCOUNT_ROWS = 14, /* the index of holds has a page for each account */

    /* The whole batch. The usual one has 5,000 captures of five legs with one date, each on ten
     * accounts of its own, under two rules and a mandate. */
    BATCH_USUAL_ROWS = 2050000,
    /* An item, a walked record, a leg of a hold or of an original, and the first change of an
     * account or a counter. */
    STEP_ROWS = 8,
    SUM_ROWS = 2,           /* a sum by effective time that changes */
    SCATTERED_SUM_ROWS = 5, /* if the date is not that of the item before */

    /* An aborted batch indexes its records under each account, and under each name of an account
     * that does not exist. Each can take a page, and a client can invent names without end. */
    ABORTED_ACCOUNT_ROWS = 32,
    ABORTED_NAME_ROWS = 125
};

static uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static uint64_t beyond(uint64_t value, uint64_t usual)
{
    return value > usual ? value - usual : 0;
}

void batch_work_begin(struct batch_work *work, const struct overlay *trial)
{
    work->before.rows = trial->view.rows_read;
    work->before.walked = trial->view.walked_records;
    work->before.accounts = trial->maps[TABLE_ACCOUNTS].count;
    work->before.counters = trial->maps[TABLE_COUNTERS].count;
}

static uint32_t sums_changed(const struct payment *payment, const struct decision *decision)
{
    struct date_change changes[DATE_ROWS_MAX];
    return payment->has_effective_at ? dates_changes(payment, decision, changes) : 0;
}

/* Normalizing takes about a row for each byte. */
static uint64_t reference_rows(const struct payment *payment)
{
    return payment->has_reference && !plain_form_is_ascii(payment->reference)
               ? payment->reference.size
               : 0;
}

/* What one item has done. */
struct counts {
    uint64_t read, walked;       /* rows, and the records among them that restore limits */
    uint64_t accounts, counters; /* that no earlier item has changed */
    uint64_t sums;
    uint64_t legs, linked_legs, hold_legs;
};

static uint64_t item_extra_rows(const struct counts *item, uint64_t usual_rows)
{
    const uint64_t rows = beyond(item->read + item->walked * (1 + WALKED_LEG_ROWS * item->legs),
                                 larger(usual_rows, ITEM_USUAL_ROWS_MIN));
    const uint64_t counters =
        beyond(item->counters, larger(LEG_USUAL_COUNTERS * item->legs, ITEM_USUAL_COUNTERS_MIN));
    const uint64_t of_limits = larger(rows, COUNTER_ROWS * counters);
    if (item->legs <= NARROW_LEGS && item->walked == 0) {
        return of_limits;
    }
    const uint64_t of_hold = larger(HOLD_LEG_ROWS * beyond(item->linked_legs, HOLD_USUAL),
                                    HOLD_ACCOUNT_ROWS * beyond(item->accounts, HOLD_USUAL));
    return of_limits + item->sums + (item->hold_legs > 0 ? of_hold : 0);
}

void batch_work_add(struct batch_work *work, const struct overlay *trial,
                    const struct command *item, const struct decision *decision)
{
    const struct payment *payment = &item->payment;
    const uint64_t legs = command_cost(item);
    const struct counts counts = {
        .read = trial->view.rows_read - work->before.rows - apply_work(item, CODE_OK),
        .walked = trial->view.walked_records - work->before.walked,
        .accounts = trial->maps[TABLE_ACCOUNTS].count - work->before.accounts,
        .counters = trial->maps[TABLE_COUNTERS].count - work->before.counters,
        .sums = sums_changed(payment, decision),
        .legs = legs,
        .linked_legs = payment_follows(payment) ? legs : 0,
        .hold_legs = payment_holds(payment) ? legs : 0};
    const uint64_t steps = 1 + counts.walked + counts.hold_legs + counts.linked_legs +
                           counts.accounts + counts.counters;
    const uint32_t slot = counts.sums > 0 ? date_slot(payment->effective_at_ns) : work->date_slot;
    work->item_extra_rows += item_extra_rows(&counts, work_usual_rows(item));
    work->rows += counts.read + reference_rows(payment) + STEP_ROWS * steps +
                  (slot == work->date_slot ? SUM_ROWS : SCATTERED_SUM_ROWS) * counts.sums;
    work->date_slot = slot;
}

bool batch_work_is_spent(const struct batch_work *work)
{
    return work->item_extra_rows + beyond(work->rows, BATCH_USUAL_ROWS) >= ATOMIC_EXTRA_ROWS_MAX;
}

bool batch_work_add_aborted(struct batch_work *work, struct overlay *trial,
                            const struct command *item)
{
    struct map *changed = &trial->maps[TABLE_ACCOUNTS]; /* by the items before the refused one */
    const struct map *noted = &trial->maps[TABLE_ACCOUNT_EVENTS];
    struct party parties[PARTIES_MAX];
    const uint32_t count = command_parties(item, parties);
    for (const struct party *party = parties; party < parties + count; party++) {
        const uint32_t before = noted->count;
        if (map_find(changed, &party->number, sizeof(party->number)) == NULL) {
            account_event_put(&trial->view, party, 0);
        }
        *(party->number != 0 ? &work->aborted_accounts : &work->aborted_names) +=
            noted->count - before;
    }
    return (uint64_t)ABORTED_ACCOUNT_ROWS * (changed->count + work->aborted_accounts) +
               (uint64_t)ABORTED_NAME_ROWS * work->aborted_names <=
           BATCH_USUAL_ROWS;
}
