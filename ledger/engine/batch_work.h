/*
 * Weighs the work of an atomic batch while the leader tries it, item by item, against the cap
 * ATOMIC_EXTRA_ROWS_MAX. The unit is the time for reading one row. Nothing here may decide a logged
 * command, because the counts differ between nodes.
 */
#ifndef LEDGER_BATCH_WORK_H
#define LEDGER_BATCH_WORK_H

#include "ledger/rules/execute.h"
#include "ledger/storage/overlay.h"

/* It begins zeroed. */
struct batch_work {
    uint64_t item_extra_rows; /* what single items take beyond their usual rows */
    uint64_t rows;            /* of all items, if the batch posts */
    uint32_t date_slot;       /* of the last dated item */
    uint32_t aborted_accounts, aborted_names;
    struct {
        uint64_t rows, walked, accounts, counters;
    } before; /* the current item */
};

/* Call it before an item is resolved on the trial. */
void batch_work_begin(struct batch_work *work, const struct overlay *trial);
/* Adds the item, which the trial has accepted. */
void batch_work_add(struct batch_work *work, const struct overlay *trial,
                    const struct command *item, const struct decision *decision);
/* Has the batch reached the cap? */
bool batch_work_is_spent(const struct batch_work *work);

/* Adds the refused item, or one after it. It notes the item's accounts in the trial. False: the
 * records of the aborted batch would be too much work. */
bool batch_work_add_aborted(struct batch_work *work, struct overlay *trial,
                            const struct command *item);

#endif
