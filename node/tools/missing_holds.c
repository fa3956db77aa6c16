/*
 * Does a hold that the cluster lost hold money again? Only one that is open at the end of the old
 * ledger. One that has ended would lock money that was spent since then; and one that was captured
 * could run out once more, before its capture is sent: so it comes with the capture, in its place.
 * A hold that was raised or captured in parts comes back step by step, each request in its place.
 *
 * What ends a hold that the cluster still has comes back as it was asked for, unless the
 * hold has expired there in the meantime: a capture would then be rejected, and its money lost.
 */
#include "node/tools/missing_holds.h"

#include "base/check.h"
#include "ledger/archive/recall.h"

#include <stdio.h>
#include <string.h>

enum { LASTING_SECONDS_MIN = 86400 };

struct dropped_legs {
    struct uuid payment;
    uint64_t legs; /* a bit for each */
};

enum status missing_hold(struct ledger *ledger, uint64_t common, const struct payment *payment,
                         enum comes_back *way, uint64_t *hold_seq)
{
    enum payment_status now = PAYMENT_HELD;
    bool changed = false;
    assert(payment->kind != KIND_END);
    *way = BACK_AS_ASKED;
    *hold_seq = 0;
    if (!payment_holds(payment)) {
        return STATUS_OK;
    }
    const struct uuid *hold = payment->kind == KIND_HOLD ? &payment->id : &payment->original;
    const enum status status = ledger_recall_hold(ledger, hold, hold_seq, &now, &changed);
    if (status != STATUS_OK || *hold_seq <= common) {
        return status;
    }
    if (changed && !payment_came_to_nothing(now)) {
        *way = payment->kind == KIND_HOLD && now == PAYMENT_CAPTURED ? BACK_LASTING : BACK_AS_ASKED;
    } else if (payment->kind == KIND_CAPTURE) {
        *way = BACK_BEHIND_ITS_HOLD;
    } else if (payment_releases(payment) || now == PAYMENT_CAPTURED) {
        *way = BACK_NOT;
    } else if (now != PAYMENT_HELD) {
        *way = BACK_REFUSED;
    }
    return STATUS_OK;
}

void missing_hold_lengthen(struct payment *hold)
{
    if (hold->hold_seconds < LASTING_SECONDS_MIN) {
        hold->hold_seconds = LASTING_SECONDS_MIN;
    }
}

enum status missing_expiry(struct ledger *ledger, uint64_t common, struct payment *end, bool *due)
{
    enum payment_status now = PAYMENT_HELD;
    bool changed = false;
    uint64_t seq = 0;
    const enum status status = ledger_recall_hold(ledger, &end->original, &seq, &now, &changed);
    *due = status == STATUS_OK && seq > common && now == PAYMENT_CAPTURED;
    const struct digest derived = digest_of(end->original.bytes, sizeof(end->original.bytes));
    memcpy(end->id.bytes + 9, derived.bytes, sizeof(end->id.bytes) - 9); /* behind the variant */
    end->kind = KIND_RELEASE;
    return status;
}

static uint64_t legs_dropped(const struct buffer *dropped, const struct payment *payment)
{
    const struct dropped_legs *list = (const void *)dropped->data;
    uint64_t legs = 0;
    for (size_t i = 0; payment_follows(payment) && i < dropped->size / sizeof(*list); i++) {
        legs |= uuid_equal(&list[i].payment, &payment->original) ? list[i].legs : 0;
    }
    for (uint32_t i = 0; payment->up_to && i < payment->legs_count; i++) {
        legs |= payment->legs[i].amount == 0 ? leg_bit(i) : 0;
    }
    return legs;
}

bool missing_amounts_fix(struct buffer *dropped, struct payment *payment)
{
    const struct dropped_legs own = {.payment = payment->id,
                                     .legs = legs_dropped(dropped, payment)};
    bool whole = true;
    uint32_t count = 0;
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        payment->legs[i].up_to = false;
        if ((own.legs & leg_bit(i)) == 0) {
            payment->legs[count++] = payment->legs[i];
        } else {
            whole = whole && (payment->legs[i].amount == 0 || !payment->has_amounts);
        }
    }
    if (own.legs != 0) {
        write_bytes(dropped, &own, sizeof(own));
    }
    payment->legs_count = count;
    payment->up_to = payment->decided = payment->divided = false;
    payment->has_total = payment->has_conditions = false;
    return whole && !dropped->failed;
}

/* A hold that was partly captured shows as captured even if its rest has expired. */
static bool has_expired(struct missing *missing, const struct payment *capture, bool *expired)
{
    const struct value *found = NULL;
    *expired = false;
    if (!missing_payment(missing, &capture->original, &found)) {
        return false;
    }
    if (found == NULL || !text_equal(missing_text(found, "status"), TEXT("captured"))) {
        *expired = found != NULL && text_equal(missing_text(found, "status"), TEXT("expired"));
        return true;
    }
    if (!missing_payment(missing, &capture->id, &found)) {
        return false;
    }
    if (found != NULL && missing_text(found, "kind").size > 0) {
        return true; /* the cluster has this capture already */
    }
    struct json_writer writer = missing_question(missing, "payment.list");
    json_field_uuid(&writer, "original", &capture->original);
    const struct value *answer = missing_answer(missing, &writer);
    found = value_first(value_member(value_member(answer, "result"), "payments"));
    while (found != NULL && text_equal(missing_text(found, "kind"), TEXT("refund"))) {
        found = value_next(found);
    }
    *expired = text_equal(missing_text(found, "status"), TEXT("expired"));
    return answer != NULL;
}

bool missing_capture_detach(struct missing *missing, struct detached *detached,
                            struct buffer *dropped, uint64_t seq, struct payment *payment)
{
    bool expired = false;
    if (payment->kind == KIND_CAPTURE && !has_expired(missing, payment, &expired)) {
        return false;
    }
    if (!expired) {
        return true;
    }
    const bool added = detached_add(detached, payment);
    struct dropped_legs own = {.payment = payment->id};
    uint32_t count = 0;
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        if (payment->legs[i].amount > 0) {
            payment->legs[count++] = payment->legs[i];
        } else {
            own.legs |= leg_bit(i);
        }
    }
    if (own.legs != 0) {
        write_bytes(dropped, &own, sizeof(own));
    }
    if (!added || dropped->failed) {
        (void)fprintf(stderr, "payledgerd: not enough memory to track the expired holds\n");
        return false;
    }
    payment->kind = KIND_PLAIN;
    payment->extras = 0;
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
