/*
 * What was asked for at a seq, as a client would ask for it again: with names in the place of
 * numbers, and the currency of each leg also where it was left out. Old disks give back what a
 * cluster has lost so (node/tools/missing/missing.h), where a name may be another account by now.
 */
#ifndef LEDGER_RECALL_H
#define LEDGER_RECALL_H

#include "ledger/ledger.h"
#include "ledger/model/commands.h"

/* Texts are borrowed for the call. */
typedef void (*recall_use)(void *data, const struct decision *decision,
                           const struct command *command);

/* Calls use once. Any thread. STATUS_NOT_FOUND: no record has the seq; STATUS_CORRUPT, STATUS_IO.
 */
enum status MUST_CHECK ledger_recall(struct ledger *ledger, uint64_t seq, recall_use use,
                                     void *data);

/* The same of a record that this ledger does not have yet, or not any more. STATUS_NOT_FOUND: it
 * names something that this ledger does not have. */
enum status MUST_CHECK ledger_recall_later(struct ledger *ledger, uint64_t seq, struct text record,
                                           recall_use use, void *data);

/* Removes an `if_seq` of period.set that names a record after `seq`, which another history lacks.
 */
void recall_if_seq_drop(struct command *command, uint64_t seq);

/*
 * The sender of the successful command at `seq`, if its effect depends on that user: the parent of
 * a delegated user, the grantor that limits a mandate, or an approver. Otherwise *user has the
 * number 0. STATUS_CORRUPT, STATUS_IO.
 */
enum status MUST_CHECK ledger_recall_sender(struct ledger *ledger, uint64_t seq,
                                            const struct command *command, struct user *user);

/* An existing account, at the end of the ledger. STATUS_CORRUPT, STATUS_IO. */
enum status MUST_CHECK ledger_recall_account(struct ledger *ledger, struct text id,
                                             struct account *account);

/* A hold, a capture, or a payment that needed approval, at the end of the ledger. */
struct hold_recalled {
    uint64_t seq;
    enum payment_status status;
    bool changed; /* it was raised, lowered, or captured with `keep` or `force` */
    bool has_captures;
    bool outgrown;        /* it has use_expiring, and a leg that began at 0 has grown */
    int64_t ends_ns;      /* of a hold, with its extensions */
    struct uuid original; /* of a capture: its hold; else nil */
};

/* Any thread. STATUS_CORRUPT, STATUS_IO. */
enum status MUST_CHECK ledger_recall_hold(struct ledger *ledger, const struct uuid *id,
                                          struct hold_recalled *hold);

/* A recovery has repeated the records up to `seq`, in a cluster that had kept those up to `common`.
 */
struct recall_moment {
    uint64_t seq, common;
};

/* What a hold has captured and not refunded, by leg. A pending refund counts only if the cluster
 * had kept it. STATUS_CORRUPT, STATUS_IO. */
enum status MUST_CHECK ledger_recall_unrefunded(struct ledger *ledger, const struct uuid *hold,
                                                struct recall_moment moment, u128 left[LEGS_MAX]);

#endif
