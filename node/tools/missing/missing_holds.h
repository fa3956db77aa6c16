/* How payments that hold money come back from an old ledger (node/tools/missing/missing.c). */
#ifndef NODE_MISSING_HOLDS_H
#define NODE_MISSING_HOLDS_H

#include "ledger/ledger.h"
#include "ledger/model/command.h"
#include "node/tools/missing/missing_internal.h"

enum comes_back {
    BACK_AS_ASKED,
    BACK_BEHIND_ITS_HOLD, /* a capture: both in one atomic batch */
    BACK_FORCED,          /* a later capture of a rebuilt hold */
    BACK_REFUSED,         /* its id stays used, and nothing happens */
    BACK_NOT,
    BACK_LASTING /* a hold that later requests will capture: it must not expire before them */
};

/*
 * What becomes of a payment that was posted behind `common`, the last seq that the cluster has too.
 * `hold` is the hold that it makes or follows, and zeroed if there is none.
 */
enum comes_back missing_hold(const struct hold_recalled *hold, uint64_t common,
                             const struct payment *payment);

/*
 * A lost hold that has ended is rebuilt if its own amounts cannot carry its captures: a forced one
 * came after its end, or one took from a leg of 0. It then holds exactly its first capture, and the
 * others exceed it. Holding more would need money that its accounts may have received only later.
 */
bool missing_hold_is_rebuilt(const struct hold_recalled *hold);

/* Has the hold that this payment follows expired in the cluster? False: an error was
 * printed. */
bool missing_hold_expired(struct missing *missing, const struct payment *payment, bool *expired);

/*
 * The captures that come back as plain payments, and what is not refunded of each. Their hold no
 * longer bounds them together, so each refund is charged to captures that have enough left. The
 * ledger then refuses to refund the same money again.
 */
struct detached {
    struct buffer captures;
    uint64_t common; /* the last seq that the cluster has too */
};

void detached_init(struct detached *detached, uint64_t common);
void detached_deinit(struct detached *detached);

bool detached_is_newest(const struct detached *detached, const struct uuid *id);

typedef void (*detached_use)(void *data, uint64_t seq, const struct command *command);

/*
 * Passes a lost payment to `use`. A refund that draws on detached captures is passed as one refund
 * for each of them, and one of the hold for any rest. The first keeps the id and the reference, and
 * all belong in one atomic batch. False: an error was printed.
 */
bool detached_charge(struct detached *detached, struct missing *missing, uint64_t seq,
                     const struct command *command, detached_use use, void *data);

/*
 * Turns a capture into a plain payment with the same id and the captured amounts, and adds it to
 * `detached`. Legs of 0 are removed, and noted in `dropped` for missing_amounts_fix. False: an
 * error was printed.
 */
bool missing_capture_detach(struct detached *detached, struct buffer *dropped,
                            struct payment *payment);

/*
 * Forces a later capture of a rebuilt hold. Detaches a capture that its hold cannot take, because
 * the hold has expired in the cluster, or is rebuilt without one of the capture's legs. False: an
 * error was printed.
 */
bool missing_capture_adapt(struct missing *missing, struct detached *detached,
                           struct buffer *dropped, uint64_t seq, bool is_rebuilt,
                           struct payment *capture);

/* The release that stands for the expiry of a recovered hold. Its id is derived from the hold's. */
struct command missing_expiry(const struct uuid *hold);

/*
 * Makes a posted payment ask for the amounts that were decided, without conditions. A request can
 * have no leg of 0, so such legs are dropped, also from the payments that follow it. Legs that
 * use_expiring chose are named directly, so that cash never pays for credit that has expired since.
 * `dropped` remembers them between calls. False: the payment moves money on a dropped leg.
 */
bool missing_amounts_fix(struct buffer *dropped, struct payment *payment);

#endif
