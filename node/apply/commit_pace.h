/*
 * When the ledger thread commits to LMDB. Commits are periodic, but a waiting list brings the next
 * one forward. After a commit that delayed payments, lists cannot do so for COMMIT_EARLY_REST_TIMES
 * its duration. Readers thus take at most about 5 % of the thread's time from payments. That pause
 * ends early once slow atomic batches have taken as long to verify as the commit took. They take at
 * least as long again to apply, so readers then get at most a third.
 *
 * A request that arrives during a commit waits for the flush. Under light load, commits are
 * therefore postponed until the load pauses, for at most COMMIT_PERIOD_MS_MAX.
 */
#ifndef NODE_COMMIT_PACE_H
#define NODE_COMMIT_PACE_H

#include <stdbool.h>
#include <stdint.h>

enum {
    COMMIT_EARLY_REST_TIMES = 20,
    COMMIT_LIGHT_BYTES = 256 * 1024 /* fewer uncommitted bytes than this are a light load */
};

/* The last commit. Times are monotonic. */
struct commit_pace {
    uint64_t ended_ns;
    uint64_t took_ns;
    bool delayed_payments;
    uint64_t atomic_ns; /* that the leader has spent since then on verifying slow atomic batches */
    uint64_t first_applied_ns, last_applied_ns; /* of the entries since then; 0: none */
};

/* The time at which the next commit is due. */
uint64_t commit_pace_due_ns(const struct commit_pace *pace, bool list_waits);

/* The same under light load, while no list waits. */
uint64_t commit_pace_postponed_ns(const struct commit_pace *pace);

void commit_pace_applied(struct commit_pace *pace, uint64_t now_ns);

enum { COMMIT_HURRIED_MS = 50 };

/* When a list gets its commit if the work that the commit delays must give way anyway. */
uint64_t commit_pace_hurried_ns(const struct commit_pace *pace);

#endif
