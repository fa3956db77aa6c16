/* The rows of table `followed` (docs/internals/formats.md). */
#include "ledger/model/row.h"

#include "base/check.h"

/* Above a seq. */
enum { FOLLOWED_STATUS_SHIFT = 56 };

/* In the first word: a second amount of each leg follows the first ones. */
#define FOLLOWED_HAS_PENDING ((uint64_t)1 << 63)
/* The same with the raises as second amounts, followed by the end and two seqs. */
#define FOLLOWED_HAS_RAISES ((uint64_t)1 << 62)
enum { FOLLOWED_TAIL_BYTES = 24 };
/* The row ends with two more amounts for each leg, and two seqs: the refunds of a hold. */
#define FOLLOWED_HAS_REFUNDS ((uint64_t)1 << 61)
enum { REFUNDS_LEG_BYTES = 32, REFUNDS_FIXED_BYTES = 16 };
/* Between those two parts: the seq of the newest lowering, and three more amounts for each leg. */
#define FOLLOWED_HAS_CHANGES ((uint64_t)1 << 60)
enum { CHANGES_LEG_BYTES = 48, CHANGES_FIXED_BYTES = 8 };

static bool has_changes(const struct followed *followed)
{
    u128 any = followed->lower_seq;
    for (uint32_t i = 0; i < followed->legs_count; i++) {
        any |= followed->excess[i];
    }
    return any != 0;
}

/* Returns the size of this part. */
static size_t changes_write(uint8_t *at, const struct followed *followed)
{
    put_u64(at, followed->lower_seq);
    for (size_t i = 0; i < followed->legs_count; i++) {
        uint8_t *leg = at + CHANGES_FIXED_BYTES + CHANGES_LEG_BYTES * i;
        put_u128(leg, followed->excess[i]);
        put_u128(leg + 16, followed->lowered[i]);
        put_u128(leg + 32, followed->lowered_raises[i]);
    }
    return CHANGES_FIXED_BYTES + CHANGES_LEG_BYTES * (size_t)followed->legs_count;
}

/* at NULL: the row has no such part. */
static bool changes_read(const uint8_t *at, struct followed *followed)
{
    bool valid = true;
    followed->lower_seq = at == NULL ? 0 : get_u64(at);
    for (size_t i = 0; i < followed->legs_count; i++) {
        const size_t offset = CHANGES_FIXED_BYTES + CHANGES_LEG_BYTES * i;
        followed->excess[i] = at == NULL ? 0 : get_u128(at + offset);
        followed->lowered[i] = at == NULL ? 0 : get_u128(at + offset + 16);
        followed->lowered_raises[i] = at == NULL ? 0 : get_u128(at + offset + 32);
        valid = valid && followed->excess[i] <= followed->taken[i] &&
                followed->lowered[i] < AMOUNT_LIMIT &&
                followed->lowered_raises[i] <= followed->lowered[i] &&
                followed->lowered_raises[i] <= followed->raised[i];
    }
    return at == NULL || (valid && has_changes(followed) && followed->ends_ns != 0 &&
                          followed->lower_seq <= followed->newest_seq);
}

static bool has_pending(const struct followed *followed)
{
    u128 any = 0;
    for (uint32_t i = 0; i < followed->legs_count; i++) {
        any |= followed->pending[i];
    }
    return any != 0;
}

/* Returns the size of this part. */
static size_t refunds_write(uint8_t *at, const struct followed *followed)
{
    if (followed->refund_seq == 0) {
        return 0;
    }
    put_u64(at, followed->refund_seq);
    put_u64(at + 8, followed->capture_seq);
    for (size_t i = 0; i < followed->legs_count; i++) {
        put_u128(at + REFUNDS_FIXED_BYTES + REFUNDS_LEG_BYTES * i, followed->refunded[i]);
        put_u128(at + REFUNDS_FIXED_BYTES + REFUNDS_LEG_BYTES * i + 16, followed->refunding[i]);
    }
    return REFUNDS_FIXED_BYTES + REFUNDS_LEG_BYTES * (size_t)followed->legs_count;
}

/* at NULL: the row has no such part. */
static bool refunds_read(const uint8_t *at, struct followed *followed)
{
    bool valid = true;
    followed->refund_seq = at == NULL ? 0 : get_u64(at);
    followed->capture_seq = at == NULL ? followed->capture_seq : get_u64(at + 8);
    for (size_t i = 0; i < followed->legs_count; i++) {
        const size_t offset = REFUNDS_FIXED_BYTES + REFUNDS_LEG_BYTES * i;
        followed->refunded[i] = at == NULL ? 0 : get_u128(at + offset);
        followed->refunding[i] = at == NULL ? 0 : get_u128(at + offset + 16);
        valid = valid && followed->refunding[i] <= followed->refunded[i];
    }
    return valid && (at == NULL || followed->refund_seq != 0) &&
           followed->capture_seq <= followed->newest_seq;
}

size_t followed_row_write(uint8_t row[FOLLOWED_ROW_BYTES_MAX], const struct followed *followed)
{
    const size_t count = followed->legs_count;
    const bool pending = has_pending(followed);
    const bool raises = followed->ends_ns != 0;
    const bool changes = raises && has_changes(followed);
    assert(followed->newest_seq > 0 && count <= LEGS_MAX && !(pending && raises));
    put_u64(row, followed->newest_seq | (uint64_t)followed->status << FOLLOWED_STATUS_SHIFT |
                     (pending ? FOLLOWED_HAS_PENDING : 0) | (raises ? FOLLOWED_HAS_RAISES : 0) |
                     (followed->refund_seq != 0 ? FOLLOWED_HAS_REFUNDS : 0) |
                     (changes ? FOLLOWED_HAS_CHANGES : 0));
    for (size_t i = 0; i < count; i++) {
        put_u128(row + 8 + 16 * i, followed->taken[i]);
        put_u128(row + 8 + 16 * (count + i), raises ? followed->raised[i] : followed->pending[i]);
    }
    size_t size = 8 + (pending || raises ? 32 : 16) * count;
    if (raises) {
        put_u64(row + size, (uint64_t)followed->ends_ns);
        put_u64(row + size + 8, followed->capture_seq);
        put_u64(row + size + 16, followed->raise_seq);
        size += FOLLOWED_TAIL_BYTES;
    }
    size += changes ? changes_write(row + size, followed) : 0;
    return size + refunds_write(row + size, followed);
}

/* tail NULL: the row has none. */
static bool followed_tail_read(const uint8_t *tail, struct followed *followed)
{
    followed->ends_ns = tail == NULL ? 0 : (int64_t)get_u64(tail);
    followed->capture_seq = tail == NULL ? 0 : get_u64(tail + 8);
    followed->raise_seq = tail == NULL ? 0 : get_u64(tail + 16);
    return tail == NULL || (followed->ends_ns > 0 && !payment_waited(followed->status) &&
                            followed->capture_seq <= followed->newest_seq &&
                            followed->raise_seq <= followed->newest_seq);
}

enum status followed_row_read(struct text row, struct followed *followed)
{
    assert(followed != NULL);
    const uint8_t *at = (const uint8_t *)row.data;
    const uint64_t head = row.size < 8 ? 0 : get_u64(at);
    const bool pending = (head & FOLLOWED_HAS_PENDING) != 0;
    const bool raises = (head & FOLLOWED_HAS_RAISES) != 0;
    const bool refunds = (head & FOLLOWED_HAS_REFUNDS) != 0;
    const bool changes = (head & FOLLOWED_HAS_CHANGES) != 0;
    const size_t leg_bytes = (pending || raises ? 32U : 16U) + (refunds ? REFUNDS_LEG_BYTES : 0U) +
                             (changes ? CHANGES_LEG_BYTES : 0U);
    const size_t fixed_bytes = (raises ? 8U + FOLLOWED_TAIL_BYTES : 8U) +
                               (refunds ? REFUNDS_FIXED_BYTES : 0U) +
                               (changes ? CHANGES_FIXED_BYTES : 0U);
    const size_t count = row.size < fixed_bytes ? 0 : (row.size - fixed_bytes) / leg_bytes;
    if (count < 1 || count > LEGS_MAX || row.size != fixed_bytes + count * leg_bytes ||
        (pending && raises) || (changes && !raises)) {
        return STATUS_CORRUPT;
    }
    followed->newest_seq = head & (((uint64_t)1 << FOLLOWED_STATUS_SHIFT) - 1);
    followed->status =
        (enum payment_status)((head & (FOLLOWED_HAS_CHANGES - 1)) >> FOLLOWED_STATUS_SHIFT);
    followed->legs_count = (uint32_t)count;
    for (size_t i = 0; i < count; i++) {
        followed->taken[i] = get_u128(at + 8 + 16 * i);
        followed->pending[i] = pending ? get_u128(at + 8 + 16 * (count + i)) : 0;
        followed->raised[i] = raises ? get_u128(at + 8 + 16 * (count + i)) : 0;
        if (followed->taken[i] >= STORED_AMOUNT_LIMIT || followed->raised[i] >= AMOUNT_LIMIT ||
            followed->pending[i] > followed->taken[i]) {
            return STATUS_CORRUPT;
        }
    }
    const bool ended = followed->status >= PAYMENT_CAPTURED && followed->status <= PAYMENT_LAPSED;
    const size_t refunds_bytes = REFUNDS_FIXED_BYTES + REFUNDS_LEG_BYTES * count;
    return followed_tail_read(raises ? at + 8 + 32 * count : NULL, followed) &&
                   changes_read(changes ? at + 8 + 32 * count + FOLLOWED_TAIL_BYTES : NULL,
                                followed) &&
                   refunds_read(refunds ? at + row.size - refunds_bytes : NULL, followed) &&
                   followed->newest_seq > 0 && followed->newest_seq <= SEQ_MAX &&
                   (followed->status == PAYMENT_PLAIN || ended) && pending == has_pending(followed)
               ? STATUS_OK
               : STATUS_CORRUPT;
}
