/* Reads from the original payment why a capture, release or refund did not fit it. */
#include "ledger/read/read.h"

#include "base/check.h"
#include "ledger/api/misfit.h"
#include "ledger/rules/hold.h"

/* The payment with this id, if it came before the refusal: the ids of an aborted batch may be taken
 * by others later. Else STATUS_NOT_FOUND. */
static enum status earlier_read(struct store_txn *txn, const struct decision *refusal,
                                const struct uuid *id, struct record *record,
                                struct command *command)
{
    uint64_t seq = 0;
    const enum status status = store_payment_seq(txn, id, &seq);
    if (status != STATUS_OK) {
        return status;
    }
    return seq < refusal->seq ? store_referred(store_command(txn, seq, record, command))
                              : STATUS_NOT_FOUND;
}

enum status misfit_find(struct store_txn *txn, const struct decision *refusal,
                        const struct payment *payment, struct misfit *misfit)
{
    struct record record;
    struct command command;
    const struct decision *found = &record.decision;
    const bool has_ender = refusal->code == CODE_HOLD_ENDED && uuid_valid(&refusal->payment);
    assert(code_has_misfit(refusal->code));
    const enum status status = earlier_read(
        txn, refusal, has_ender ? &refusal->payment : &payment->original, &record, &command);
    *misfit = (struct misfit){0};
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    if (refusal->code == CODE_HOLD_ENDED) {
        /* A forced capture may have come long after the end. */
        misfit->ended_ns = payment_is_forced_capture(&command.payment) ? 0
                           : has_ender                                 ? found->time_ns
                                       : hold_ends_ns(&command.payment, found->time_ns);
        return STATUS_OK;
    }
    misfit->status = found->code != CODE_OK ? MISFIT_REFUSED : MISFIT_TAKEN;
    misfit->kind = command.payment.kind;
    misfit->legs_count = (uint8_t)command.payment.legs_count;
    return STATUS_OK;
}
