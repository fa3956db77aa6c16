/*
 * Does a hold that the cluster lost hold money again? Only one that is open at the end of the old
 * ledger. One that has ended would lock money that was spent since then; and one that was captured
 * could run out once more, before its capture is sent: so it comes with the capture, in its place.
 *
 * What ends a hold that the cluster still has comes back as it was asked for, unless the
 * hold has expired there in the meantime: a capture would then be rejected, and its money lost.
 */
#include "node/tools/missing_holds.h"

#include "base/check.h"
#include "ledger/archive/recall.h"

#include <stdio.h>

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

bool missing_capture_detach(struct missing *missing, uint64_t seq, struct payment *payment)
{
    const struct value *hold = NULL;
    if (payment->kind == KIND_CAPTURE && !missing_payment(missing, &payment->original, &hold)) {
        return false;
    }
    if (hold == NULL || !text_equal(missing_text(hold, "status"), TEXT("expired"))) {
        return true;
    }
    uint32_t count = 0;
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        if (payment->legs[i].amount > 0) {
            payment->legs[count++] = payment->legs[i];
        }
    }
    payment->kind = KIND_PLAIN;
    payment->legs_count = count;
    payment->short_form = count == 1;
    payment->has_amounts = false;
    char id[UUID_TEXT_BYTES];
    uuid_format(&payment->id, id);
    (void)fprintf(stderr,
                  "payledgerd: seq %llu: the hold of capture %s has expired in the cluster: the "
                  "capture comes back as a plain payment with the same id\n",
                  (unsigned long long)seq, id);
    return true;
}
