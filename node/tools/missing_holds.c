/*
 * Does a hold that the cluster lost hold money again? Only one that is open at the end of the old
 * ledger. One that has ended would lock money that was spent since then; and one that was captured
 * could run out once more, before its capture is sent: so it comes with the capture, in its place.
 *
 * What ends a hold that the cluster still has comes back as it was asked for.
 */
#include "node/tools/missing_holds.h"

#include "base/check.h"
#include "ledger/archive/recall.h"

enum status missing_hold(struct ledger *ledger, uint64_t common, const struct payment *payment,
                         enum comes_back *way, uint64_t *hold_seq)
{
    enum payment_status now = PAYMENT_HELD;
    assert(payment->kind != KIND_END);
    *way = BACK_AS_ASKED;
    *hold_seq = 0;
    if (!payment_holds(payment)) {
        return STATUS_OK;
    }
    const struct uuid *hold = payment->kind == KIND_HOLD ? &payment->id : &payment->original;
    const enum status status = ledger_recall_hold(ledger, hold, hold_seq, &now);
    if (status != STATUS_OK || *hold_seq <= common) {
        return status;
    }
    if (payment->kind == KIND_CAPTURE) {
        *way = BACK_BEHIND_ITS_HOLD;
    } else if (payment_releases(payment) || now == PAYMENT_CAPTURED) {
        *way = BACK_NOT;
    } else if (now != PAYMENT_HELD) {
        *way = BACK_REFUSED;
    }
    return STATUS_OK;
}
