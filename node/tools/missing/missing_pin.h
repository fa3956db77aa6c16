/*
 * A request can leave its date, its amounts and the start of its hold to the moment at which it
 * runs. A recovered request states what the old ledger made of them, and is marked as recovered so
 * that its client's retry still matches (ledger/rules/compare.h).
 */
#ifndef NODE_MISSING_PIN_H
#define NODE_MISSING_PIN_H

#include "node/tools/missing/missing_internal.h"

struct pins {
    int64_t now_ns;       /* the cluster's ledger time */
    struct buffer resent; /* sorted ids that the cluster has accepted without the mark */
    struct buffer waited; /* the same for those that needed approval there */
};

/* Reads what the cluster accepted after seq `common`. False: an error was printed. Call pins_close
 * in any case. */
bool pins_open(struct pins *pins, struct missing *missing, uint64_t common);
void pins_close(struct pins *pins);

/* Whether a payment in a response of the cluster has the mark. */
bool pin_is_marked(const struct value *payment);

/*
 * Marks a request with the flags of extras.h. `payledger call` stops at a marked request whose id
 * is pending, so one whose id has needed approval in the cluster is marked although nothing in it
 * is pinned. Those flags are never stored, because the id is consumed.
 */
void pin_mark(struct payment *payment, uint32_t pinned);

/* A copy without its client's `valid_until`: a payment that was in time then is in time now. */
struct command pin_in_time(const struct command *command);

/*
 * Pins a payment that the old ledger accepted at `time_ns`. One that its client has sent again
 * stays as it is, because only the same request is a replay. A hold or an extension runs until
 * `ends_ns`, or less than a minute longer, but at least for `seconds_min`.
 */
void pin_payment(const struct pins *pins, int64_t time_ns, int64_t ends_ns, uint64_t seconds_min,
                 struct payment *payment);

#endif
