/*
 * An atomic batch inside a log entry: a group of payments of which all are posted, or none. A trial
 * finds out which. The leader makes its own trial while it builds the group.
 */
#ifndef LEDGER_GROUP_H
#define LEDGER_GROUP_H

#include "ledger/rules/execute.h"
#include "ledger/storage/overlay.h"

struct group {
    struct view *view;     /* that the group is executed on */
    struct overlay *trial; /* scratch: run on a view first, then thrown away */
    struct execution execution;
    uint64_t first_seq; /* of its first payment */
    uint32_t count;
};

/* Told about each payment of the group in order, after it was recorded. */
typedef void (*group_visit)(void *data, uint32_t number, const struct entry_item *item,
                            const struct command *command, const struct decision *decision);

/*
 * Executes the group whose first item's head stands at the reader, and moves the reader past it. If
 * each payment is fine after those before it, all are executed. Else the first that is not is
 * refused with its own code, the others with batch_aborted, which leaves their ids free, and no
 * money moves. If that code is not `stored`, the whole group is void: all get it, and no record.
 * STATUS_CORRUPT where the bytes are no such group; the view's errors are the caller's to check.
 */
enum status MUST_CHECK group_execute(const struct group *group, struct reader *items,
                                     group_visit visit, void *visit_data);

/* The same after a trial, which has refused payment number `culprit` with a `stored` code, or has
 * accepted all if `culprit` is group->count. group->trial is not used. */
enum status MUST_CHECK group_conclude(const struct group *group, uint32_t culprit,
                                      struct decision *refusal, struct reader *items,
                                      group_visit visit, void *visit_data);

/*
 * Executes the commands of the entry's item with this head: a group, or one command. group->count
 * is not used. The visitor also gets each command that the state did not take, with
 * a code that is not `stored`.
 */
enum status MUST_CHECK item_execute(const struct group *group, const struct entry_item *head,
                                    struct reader *items, group_visit visit, void *visit_data);

#endif
