/*
 * In the old ledger, a hold's refunds never exceeded its captures. The detached captures and the
 * captures that the cluster still has can therefore always cover a refund together.
 */
#include "node/tools/missing_refunds.h"

#include <stdio.h>
#include <string.h>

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

void detached_init(struct detached *detached)
{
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

bool detached_add(struct detached *detached, const struct payment *capture)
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

/* The capture that the refund names, or with all_captures the first one of its hold. */
static struct capture *capture_find(const struct detached *detached, const struct payment *refund)
{
    for (size_t i = 0; i < captures_count(detached); i++) {
        struct capture *capture = capture_at(detached, i);
        if (uuid_equal(refund->all_captures ? &capture->hold : &capture->id, &refund->original)) {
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

bool detached_charge(struct detached *detached, struct missing *missing, uint64_t seq,
                     const struct command *command, detached_use use, void *data)
{
    const struct payment *refund = &command->payment;
    struct capture *first = refund->kind == KIND_REFUND ? capture_find(detached, refund) : NULL;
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
