/*
 * An atomic batch inside a log entry: a group of payments of which all are posted, or none. The
 * same code runs on the leader before a proposal and on every node at apply.
 */
#ifndef LEDGER_GROUP_H
#define LEDGER_GROUP_H

#include "ledger/rules/execute.h"
#include "ledger/storage/overlay.h"

/* A payment that is refused for a reason that is never recorded, such as a missing permission. */
struct group_bar {
    enum code code; /* CODE_OK: there is none */
    enum field field;
    uint32_t leg;
    uint32_t number; /* of the payment in the group */
};

struct group {
    struct view *view;     /* that the group is executed on */
    struct overlay *trial; /* scratch: run on a view first, then thrown away */
    struct execution execution;
    uint64_t first_seq; /* of its first payment */
    uint32_t count;
    /* Only on the leader: the trial stops at ATOMIC_EXTRA_ROWS_MAX, with batch_too_large. */
    bool is_capped;
    /* If it is set, nothing was executed. The leader then leaves the whole group out of the entry.
     * A group that is in the log already is void. */
    struct group_bar *bar;
};

/* What a trial has done so far. */
struct work_mark {
    uint64_t rows, counters, accounts;
};

static inline struct work_mark work_mark(const struct overlay *trial)
{
    return (struct work_mark){.rows = trial->view.rows_read + trial->view.walk_rows,
                              .counters = trial->view.counters_written,
                              .accounts = trial->maps[TABLE_ACCOUNTS].count};
}

/* The extra rows of the item that the trial has taken since the mark. The usual rows of a full
 * batch are far more than its cap, so slow work weighs more here. */
uint64_t work_extra_rows(const struct overlay *trial, struct work_mark before,
                         const struct command *item);

/* Told about each payment of the group in order, after it was recorded. */
typedef void (*group_visit)(void *data, uint32_t number, const struct entry_item *item,
                            const struct command *command, const struct decision *decision);

/*
 * Executes the group whose first item's head stands at the reader, and moves the reader past it. If
 * each payment is fine after those before it, all are executed. Else the first that is not is
 * refused with its own code, the others with batch_aborted, which leaves their ids free, and no
 * money moves.
 * STATUS_CORRUPT where the bytes are no such group; the view's errors are the caller's to check.
 */
enum status MUST_CHECK group_execute(const struct group *group, struct reader *items,
                                     group_visit visit, void *visit_data);

/*
 * Executes the commands of the entry's item with this head: a group, or one command. group->count
 * and group->bar are not used. The visitor also gets each command that the state did not take, with
 * a code that is not `stored`.
 */
enum status MUST_CHECK item_execute(const struct group *group, const struct entry_item *head,
                                    struct reader *items, group_visit visit, void *visit_data);

#endif
