/*
 * When the ledger thread commits to LMDB. Commits are periodic, but a waiting list brings the next
 * one forward. After a commit that delayed payments, lists cannot do so for COMMIT_EARLY_REST_TIMES
 * its duration. Readers thus take at most about 5 % of the thread's time from payments.
 */
#ifndef NODE_COMMIT_PACE_H
#define NODE_COMMIT_PACE_H

#include <stdbool.h>
#include <stdint.h>

enum { COMMIT_EARLY_REST_TIMES = 20 };

/* The last commit. Times are monotonic. */
struct commit_pace {
    uint64_t ended_ns;
    uint64_t took_ns;
    bool delayed_payments;
};

/* The time at which the next commit is due. */
uint64_t commit_pace_due_ns(const struct commit_pace *pace, bool list_waits);

#endif
