/* What a client is told of the original that his capture, release or refund did not fit. */
#include "ledger/api/misfit.h"

#include "base/check.h"
#include "base/system/clock.h"
#include "ledger/model/codec.h"
#include "ledger/read/read.h"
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
        misfit->ended_ns =
            has_ender ? found->time_ns : hold_ends_ns(&command.payment, found->time_ns);
        return STATUS_OK;
    }
    misfit->status = found->code != CODE_OK ? MISFIT_REFUSED : MISFIT_TAKEN;
    misfit->kind = command.payment.kind;
    misfit->legs_count = (uint8_t)command.payment.legs_count;
    return STATUS_OK;
}

void misfit_write(struct buffer *out, const struct misfit *misfit)
{
    write_u8(out, misfit->status);
    write_u8(out, misfit->kind);
    write_u8(out, misfit->legs_count);
    write_time(out, misfit->ended_ns);
}

bool misfit_read(struct reader *reader, struct misfit *misfit)
{
    misfit->status = read_u8(reader);
    misfit->kind = read_u8(reader);
    misfit->legs_count = read_u8(reader);
    misfit->ended_ns = read_time(reader);
    return !reader->failed && misfit->ended_ns >= 0 && misfit->status <= MISFIT_REFUSED &&
           misfit->kind < KIND_COUNT && misfit->legs_count <= LEGS_MAX;
}

static void ended_message(const struct outcome *outcome, struct buffer *out)
{
    if (outcome->status == PAYMENT_HELD) {
        write_format(out, "an earlier item of its batch would have ended the hold; none happened");
        return;
    }
    write_format(out, "the hold %s",
                 outcome->status == PAYMENT_CAPTURED   ? "was captured before"
                 : outcome->status == PAYMENT_RELEASED ? "was released before"
                 : outcome->status == PAYMENT_EXPIRED  ? "ran out before"
                                                       : "has ended");
    if (outcome->misfit.ended_ns != 0) {
        char time[TIME_TEXT_BYTES];
        time_format(outcome->misfit.ended_ns, time);
        write_format(out, ", at %.19sZ", time);
    }
}

void misfit_message(const struct outcome *outcome, struct buffer *out)
{
    const struct misfit *misfit = &outcome->misfit;
    const char *kind = misfit->kind == KIND_PLAIN ? "payment" : payment_kinds[misfit->kind].name;
    assert(code_has_misfit(outcome->code));
    if (outcome->code == CODE_HOLD_ENDED) {
        ended_message(outcome, out);
    } else if (uuid_valid(&outcome->payment)) {
        char payment[UUID_TEXT_BYTES];
        uuid_format(&outcome->payment, payment);
        write_format(out, "it is a hold, captured by %s: refund that one", payment);
    } else if (misfit->status == MISFIT_UNKNOWN) {
        write_format(out, "%s", code_info(outcome->code)->text);
    } else if (misfit->status == MISFIT_REFUSED) {
        write_format(out, "that %s was refused: it moved no money", kind);
    } else if (outcome->field == FIELD_AMOUNTS) {
        write_format(out, "that %s has %u leg%s: give one amount for each in `amounts`, or none",
                     kind, misfit->legs_count, misfit->legs_count == 1 ? "" : "s");
    } else if (outcome->field != FIELD_REFUND) {
        write_format(out, "it is a %s: only a hold is captured or released", kind);
    } else if (misfit->kind == KIND_HOLD) {
        write_format(out, "it is a hold, which posts nothing: release it, or refund its capture");
    } else if (misfit->kind == KIND_PLAIN) {
        write_format(out, "that payment has not been approved: it moved no money");
    } else {
        write_format(out, "it is a %s: only a payment or a capture is refunded", kind);
    }
}
