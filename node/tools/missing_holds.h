/* How payments that hold money come back from an old ledger (node/tools/missing.c). */
#ifndef NODE_MISSING_HOLDS_H
#define NODE_MISSING_HOLDS_H

#include "ledger/ledger.h"
#include "ledger/model/command.h"
#include "node/tools/missing_internal.h"

enum comes_back {
    BACK_AS_ASKED,
    BACK_BEHIND_ITS_HOLD, /* a capture: both in one atomic batch */
    BACK_REFUSED,         /* its id stays used, and nothing happens */
    BACK_NOT
};

/*
 * What becomes of a payment that was posted behind `common`, the last seq that the cluster has too.
 * *hold_seq: of the hold that has to come before it. STATUS_CORRUPT, STATUS_IO.
 */
enum status MUST_CHECK missing_hold(struct ledger *ledger, uint64_t common,
                                    const struct payment *payment, enum comes_back *way,
                                    uint64_t *hold_seq);

/*
 * Turns the capture of a hold that has expired in the cluster into a plain payment with the same id
 * and the captured amounts. Leaves any other payment as it is. False: an error was printed.
 */
bool missing_capture_detach(struct missing *missing, uint64_t seq, struct payment *payment);

#endif
