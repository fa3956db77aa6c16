/*
 * Refunds of captures that come back as plain payments (missing_holds.h). The hold no longer bounds
 * these captures together, so each refund is charged to captures that have enough left. The ledger
 * then refuses to refund the same money again.
 */
#ifndef NODE_MISSING_REFUNDS_H
#define NODE_MISSING_REFUNDS_H

#include "node/tools/missing_internal.h"

/* The captures that come back as plain payments, and what is not refunded of each. */
struct detached {
    struct buffer captures;
};

void detached_init(struct detached *detached);
void detached_deinit(struct detached *detached);

/* Takes a capture with all legs of its hold. False: out of memory. */
bool detached_add(struct detached *detached, const struct payment *capture);

bool detached_is_newest(const struct detached *detached, const struct uuid *id);

typedef void (*detached_use)(void *data, uint64_t seq, const struct command *command);

/*
 * Passes a lost payment to `use`. A refund that draws on detached captures is passed as one refund
 * for each of them, and one of the hold for any rest. The first keeps the id and the reference, and
 * all belong in one atomic batch. False: an error was printed.
 */
bool detached_charge(struct detached *detached, struct missing *missing, uint64_t seq,
                     const struct command *command, detached_use use, void *data);

#endif
