/*
 * Does a hold that the cluster lost hold money again? Only one that is open at the end of the old
 * ledger. One that has ended would lock money that was spent since then; and one that was captured
 * could run out once more, before its capture is sent: so it comes with the capture, in its place.
 * A hold that was raised or captured in parts comes back step by step, each request in its place.
 *
 * What ends a hold that the cluster still has comes back as it was asked for, unless the
 * hold has expired there in the meantime: a capture would then be rejected, and its money lost.
 */
#include "node/tools/missing/missing_holds.h"

#include "base/check.h"
#include "ledger/archive/recall.h"

#include <stdio.h>
#include <string.h>

struct dropped_legs {
    struct uuid payment;
    uint64_t legs; /* a bit for each */
};

bool missing_hold_is_rebuilt(const struct hold_recalled *hold)
{
    return hold->has_captures && hold->status != PAYMENT_HELD &&
           (hold->outgrown || payment_came_to_nothing(hold->status));
}

enum comes_back missing_hold(const struct hold_recalled *hold, uint64_t common,
                             const struct payment *payment)
{
    assert(payment->kind != KIND_END);
    if (hold->seq <= common) {
        return BACK_AS_ASKED;
    }
    if (missing_hold_is_rebuilt(hold)) {
        return payment->kind == KIND_CAPTURE                                ? BACK_BEHIND_ITS_HOLD
               : payment->kind == KIND_RAISE || payment->kind == KIND_LOWER ? BACK_REFUSED
                                                                            : BACK_NOT;
    }
    if (hold->changed && !payment_came_to_nothing(hold->status)) {
        return payment->kind == KIND_HOLD ? BACK_LASTING : BACK_AS_ASKED;
    }
    if (payment->kind == KIND_CAPTURE) {
        return BACK_BEHIND_ITS_HOLD;
    }
    if (payment_releases(payment) || hold->status == PAYMENT_CAPTURED) {
        return BACK_NOT;
    }
    return hold->status == PAYMENT_HELD ? BACK_AS_ASKED : BACK_REFUSED;
}

struct command missing_expiry(const struct uuid *hold)
{
    struct command release = {.kind = COMMAND_PAYMENT,
                              .payment = {.id = *hold, .kind = KIND_RELEASE, .original = *hold}};
    const struct digest derived = digest_of(hold->bytes, sizeof(hold->bytes));
    memcpy(release.payment.id.bytes + 9, derived.bytes,
           sizeof(hold->bytes) - 9); /* behind the variant */
    return release;
}

static uint64_t legs_dropped(const struct buffer *dropped, const struct payment *payment)
{
    const struct dropped_legs *list = (const void *)dropped->data;
    uint64_t legs = 0;
    for (size_t i = 0; payment_follows(payment) && i < dropped->size / sizeof(*list); i++) {
        legs |= uuid_equal(&list[i].payment, &payment->original) ? list[i].legs : 0;
    }
    for (uint32_t i = 0; !payment_follows(payment) && i < payment->legs_count; i++) {
        legs |= payment->legs[i].amount == 0 ? leg_bit(i) : 0;
    }
    return legs;
}

static bool takes_dropped(const struct buffer *dropped, const struct payment *capture)
{
    const uint64_t legs = legs_dropped(dropped, capture);
    for (uint32_t i = 0; i < capture->legs_count; i++) {
        if ((legs & leg_bit(i)) != 0 && capture->legs[i].amount > 0) {
            return true;
        }
    }
    return false;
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
    payment->short_form = payment->short_form && count == 1;
    payment->up_to = payment->decided = payment->divided = payment->use_expiring = false;
    payment->has_total = payment->has_conditions = false;
    return whole && !dropped->failed;
}

/* A hold that was partly captured shows as captured even if its rest has expired. */
bool missing_hold_expired(struct missing *missing, const struct payment *payment, bool *expired)
{
    const struct value *found = NULL;
    *expired = false;
    if (!missing_payment(missing, &payment->original, &found)) {
        return false;
    }
    if (found == NULL || !text_equal(missing_text(found, "status"), TEXT("captured"))) {
        *expired = found != NULL && text_equal(missing_text(found, "status"), TEXT("expired"));
        return true;
    }
    if (!missing_payment(missing, &payment->id, &found)) {
        return false;
    }
    if (found != NULL && missing_text(found, "kind").size > 0 &&
        !text_equal(missing_text(found, "status"), TEXT("refused"))) {
        return true; /* the cluster has this payment already */
    }
    char cursor[CURSOR_BYTES] = "";
    const struct value *page = NULL;
    do {
        struct json_writer writer = missing_question(missing, "payment.list");
        json_field_uuid(&writer, "original", &payment->original);
        page = missing_page(missing, &writer, cursor);
        found = value_first(value_member(page, "payments"));
        while (found != NULL && (text_equal(missing_text(found, "kind"), TEXT("refund")) ||
                                 value_member(found, "force") != NULL)) {
            found = value_next(found);
        }
    } while (found == NULL && cursor[0] != '\0');
    *expired = text_equal(missing_text(found, "status"), TEXT("expired"));
    return page != NULL;
}

/* ---- detached captures and their refunds ---------------------------------------------------- */

/*
 * In the old ledger, a hold's refunds never exceeded its captures. The detached captures and the
 * captures that the cluster still has can therefore always cover a refund together.
 */

enum { DETACHED_BYTES_MAX = 1024 * 1024 * 1024 };

struct capture {
    struct uuid id, hold;
    u128 left[LEGS_MAX];
};

/* One refund on its way into parts. */
struct charge {
    uint64_t seq;
    const struct command *refund;
    u128 rest[LEGS_MAX];
    uint32_t parts_count;
    detached_use use;
    void *data;
};

void detached_init(struct detached *detached, uint64_t common)
{
    detached->common = common;
    buffer_init(&detached->captures, DETACHED_BYTES_MAX);
}

void detached_deinit(struct detached *detached)
{
    buffer_deinit(&detached->captures);
}

static size_t captures_count(const struct detached *detached)
{
    return detached->captures.size / sizeof(struct capture);
}

static struct capture *capture_at(const struct detached *detached, size_t index)
{
    return (struct capture *)(void *)detached->captures.data + index;
}

/* Takes a capture with all legs of its hold. False: out of memory. */
static bool detached_add(struct detached *detached, const struct payment *capture)
{
    struct capture added = {.id = capture->id, .hold = capture->original};
    for (uint32_t i = 0; i < capture->legs_count; i++) {
        added.left[i] = capture->legs[i].amount;
    }
    write_bytes(&detached->captures, &added, sizeof(added));
    return !detached->captures.failed;
}

bool detached_is_newest(const struct detached *detached, const struct uuid *id)
{
    const size_t count = captures_count(detached);
    return count > 0 && uuid_equal(&capture_at(detached, count - 1)->id, id);
}

/* The capture with this id, or the first one of this hold. */
static struct capture *capture_find(const struct detached *detached, const struct uuid *id,
                                    bool is_hold)
{
    for (size_t i = 0; i < captures_count(detached); i++) {
        struct capture *capture = capture_at(detached, i);
        if (uuid_equal(is_hold ? &capture->hold : &capture->id, id)) {
            return capture;
        }
    }
    return NULL;
}

/* The same ledger gives the same ids in every run, so that a part is paid only once. */
static struct uuid part_id(const struct uuid *refund, const struct uuid *original)
{
    enum { KEPT_BYTES = 9 }; /* up to the variant */
    const struct uuid both[] = {*refund, *original};
    const struct digest derived = digest_of(both, sizeof(both));
    struct uuid id = *refund;
    memcpy(id.bytes + KEPT_BYTES, derived.bytes, sizeof(id.bytes) - KEPT_BYTES);
    return id;
}

/* Refunds as much of the rest as `left` allows from this capture or hold. */
static void part_take(struct charge *charge, const struct uuid *original, bool is_hold,
                      u128 left[LEGS_MAX])
{
    struct command command = *charge->refund;
    struct payment *part = &command.payment;
    bool takes = false;
    bool is_whole = true;
    for (uint32_t i = 0; i < part->legs_count; i++) {
        const u128 amount = charge->rest[i] < left[i] ? charge->rest[i] : left[i];
        takes = takes || amount > 0;
        is_whole = is_whole && amount == part->legs[i].amount;
        part->legs[i].amount = amount;
        charge->rest[i] -= amount;
        left[i] -= amount;
    }
    if (!takes) {
        return;
    }
    if (is_whole && uuid_equal(original, &part->original)) {
        charge->use(charge->data, charge->seq, charge->refund);
        return;
    }
    if (charge->parts_count++ > 0) {
        part->id = part_id(&part->id, original);
        part->has_reference = false;
    }
    part->original = *original;
    part->all_captures = is_hold;
    part->has_amounts = true;
    part->step = is_whole ? part->step : STEP_NONE; /* a batch cannot wait for approval */
    charge->use(charge->data, charge->seq, &command);
}

/* Does the cluster have this refund in one piece, as after a client's retry? */
static bool is_there_whole(const struct value *there, const struct payment *refund)
{
    struct uuid original;
    u128 rest = 0;
    for (uint32_t i = 0; i < refund->legs_count; i++) {
        rest += refund->legs[i].amount;
    }
    for (const struct value *row = value_first(value_member(there, "legs")); row != NULL;
         row = value_next(row)) {
        const struct text digits = missing_text(row, "amount");
        u128 amount = 0;
        (void)u128_parse(digits.data, digits.size, &amount);
        rest -= amount;
    }
    return rest == 0 && uuid_parse(missing_text(there, "original"), &original) &&
           uuid_equal(&original, &refund->original);
}

/*
 * A capture that stays with its hold may no longer cover its own refund: an earlier refund of the
 * hold took that money, and a detached capture made up for it. Fills *attached with the part that
 * it still covers, or leaves it untouched if nothing is to be split. The part is computed from the
 * old ledger, so it is the same in every run. False: an error was printed.
 */
static bool attached_find(const struct detached *detached, struct missing *missing, uint64_t seq,
                          const struct payment *refund, struct capture *attached)
{
    struct hold_recalled named;
    if (!missing_recall_hold(missing, &refund->original, &named)) {
        return false;
    }
    if (capture_find(detached, &named.original, true) == NULL) {
        return true;
    }
    const struct value *there = NULL;
    const struct recall_moment moment = {.seq = seq, .common = detached->common};
    u128 unrefunded[LEGS_MAX];
    if (!missing_recall_unrefunded(missing, &named.original, moment, unrefunded) ||
        !missing_payment(missing, &refund->id, &there)) {
        return false;
    }
    if (is_there_whole(there, refund)) {
        return true;
    }
    *attached = (struct capture){.id = refund->original, .hold = named.original};
    for (uint32_t leg = 0; leg < refund->legs_count; leg++) {
        u128 left = unrefunded[leg] + refund->legs[leg].amount;
        for (size_t i = 0; i < captures_count(detached); i++) {
            const struct capture *capture = capture_at(detached, i);
            if (uuid_equal(&capture->hold, &attached->hold)) {
                left -= capture->left[leg] < left ? capture->left[leg] : left;
            }
        }
        attached->left[leg] = left;
    }
    return true;
}

bool detached_charge(struct detached *detached, struct missing *missing, uint64_t seq,
                     const struct command *command, detached_use use, void *data)
{
    const struct payment *refund = &command->payment;
    struct capture *first = refund->kind == KIND_REFUND
                                ? capture_find(detached, &refund->original, refund->all_captures)
                                : NULL;
    struct capture attached = {0};
    if (first == NULL && refund->kind == KIND_REFUND && captures_count(detached) > 0) {
        if (!attached_find(detached, missing, seq, refund, &attached)) {
            return false;
        }
        first = uuid_equal(&attached.id, &refund->original) ? &attached : NULL;
    }
    const struct value *there = NULL;
    if (first != NULL && refund->all_captures && !missing_payment(missing, &refund->id, &there)) {
        return false;
    }
    /* The cluster may have it as a refund of the hold already, pending or decided. */
    if (first == NULL || value_member(there, "all_captures") != NULL) {
        use(data, seq, command);
        return true;
    }
    struct charge charge = {.seq = seq, .refund = command, .use = use, .data = data};
    u128 unlimited[LEGS_MAX] = {0};
    for (uint32_t i = 0; i < refund->legs_count; i++) {
        charge.rest[i] = unlimited[i] = refund->legs[i].amount;
    }
    part_take(&charge, &first->id, false, first->left);
    for (size_t i = 0; i < captures_count(detached); i++) {
        struct capture *capture = capture_at(detached, i);
        if (uuid_equal(&capture->hold, &first->hold)) {
            part_take(&charge, &capture->id, false, capture->left);
        }
    }
    part_take(&charge, &first->hold, true, unlimited);
    if (charge.parts_count > 0) {
        char id[UUID_TEXT_BYTES];
        uuid_format(&refund->id, id);
        (void)fprintf(stderr,
                      "payledgerd: seq %llu: the hold of refund %s has expired in the cluster: it "
                      "comes back as %u refund%s of that hold's captures\n",
                      (unsigned long long)seq, id, charge.parts_count,
                      charge.parts_count == 1 ? "" : "s");
    }
    return true;
}

bool missing_capture_detach(struct detached *detached, struct buffer *dropped,
                            struct payment *payment)
{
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
    return true;
}

bool missing_capture_adapt(struct missing *missing, struct detached *detached,
                           struct buffer *dropped, uint64_t seq, bool is_rebuilt,
                           struct payment *capture)
{
    bool expired = false;
    capture->force = capture->force || is_rebuilt;
    if (!capture->force && !missing_hold_expired(missing, capture, &expired)) {
        return false;
    }
    if (!expired && !(is_rebuilt && takes_dropped(dropped, capture))) {
        return true;
    }
    char id[UUID_TEXT_BYTES];
    uuid_format(&capture->id, id);
    (void)fprintf(stderr,
                  "payledgerd: seq %llu: the hold of capture %s %s: the capture comes back as a "
                  "plain payment with the same id\n",
                  (unsigned long long)seq, id,
                  expired ? "has expired in the cluster" : "comes back without one of its legs");
    return missing_capture_detach(detached, dropped, capture);
}
