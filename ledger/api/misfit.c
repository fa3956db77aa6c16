/* What a client is told of the original that his capture, release or refund did not fit. */
#include "ledger/api/misfit.h"

#include "base/check.h"
#include "base/system/clock.h"
#include "ledger/api/outcome.h"
#include "ledger/model/codec.h"
#include "ledger/model/commands.h"

const char MISFIT_NOT_CAPTURED[] = "the hold has not been captured, so there is nothing to refund: "
                                   "release it if it is still open";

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
    return !reader->failed && misfit->ended_ns >= 0 && misfit->ended_ns <= TIME_NS_MAX &&
           misfit->status <= MISFIT_REFUSED && misfit->kind < KIND_COUNT &&
           misfit->legs_count <= LEGS_MAX;
}

static void ended_message(const struct outcome *outcome, struct buffer *out)
{
    if (outcome->status == PAYMENT_HELD) {
        write_format(
            out,
            "an earlier item of the same batch would have ended the hold; no item was executed");
        return;
    }
    write_format(out, "the hold %s",
                 outcome->status == PAYMENT_CAPTURED   ? "was already captured"
                 : outcome->status == PAYMENT_RELEASED ? "was already released"
                 : outcome->status == PAYMENT_EXPIRED  ? "has expired"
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
    const char *kind = misfit->kind == KIND_PLAIN    ? "payment"
                       : misfit->kind == KIND_LOWER  ? "lowering"
                       : misfit->kind == KIND_EXPIRY ? "credit expiry"
                                                     : payment_kinds[misfit->kind].name;
    assert(code_has_misfit(outcome->code));
    if (outcome->code == CODE_HOLD_ENDED) {
        ended_message(outcome, out);
    } else if (uuid_valid(&outcome->payment)) {
        char payment[UUID_TEXT_BYTES];
        uuid_format(&outcome->payment, payment);
        write_format(out,
                     "it is a hold, captured by %s: refund that capture, or set all_captures to "
                     "refund from all its captures",
                     payment);
    } else if (misfit->status == MISFIT_UNKNOWN) {
        write_format(out, "%s", code_info(outcome->code)->text);
    } else if (misfit->status == MISFIT_REFUSED) {
        write_format(out, "that %s was refused: it moved no money", kind);
    } else if (outcome->field == FIELD_ALL_CAPTURES) {
        write_format(out, "it is a %s: with all_captures, refund must name a hold", kind);
    } else if (outcome->field == FIELD_AMOUNTS) {
        write_format(out, "that %s has %u leg%s: give one amount for each in `amounts`", kind,
                     misfit->legs_count, misfit->legs_count == 1 ? "" : "s");
    } else if (outcome->field != FIELD_REFUND) {
        write_format(out, "it is a %s: only a hold can be %s", kind,
                     outcome->field == FIELD_LOWER ? "lowered" : "captured or released");
    } else if (misfit->kind == KIND_HOLD) {
        write_format(out, "%s", MISFIT_NOT_CAPTURED);
    } else if (misfit->kind == KIND_PLAIN) {
        write_format(out, "that payment has not been approved: it moved no money");
    } else {
        write_format(out, "it is a %s: only a payment or a capture can be refunded", kind);
    }
}
