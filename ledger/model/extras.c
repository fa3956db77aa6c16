/* Encodes and validates the payment fields from level 2 on. */
#include "ledger/model/extras.h"

#include "base/check.h"
#include "ledger/model/codec.h"

enum {
    EXTRA_UP_TO = 1,
    EXTRA_DECIDED = 2,
    EXTRA_TOTAL = 4,
    EXTRA_DIVIDED = 8,
    EXTRA_CONDITIONS = 16,
    EXTRA_KEEP = 32,
    EXTRA_EXTENDS = 64,
    EXTRA_END = 128,
    EXTRA_ALL_CAPTURES = 256,
    EXTRA_USE_EXPIRING = 512,
    EXTRAS_ALL = 1023
};

enum { TEST_MIN = 1, TEST_MAX = 2, TEST_ENTRIES = 4, TESTS_ALL = 7 };

static void up_to_write(struct buffer *out, const struct payment *payment)
{
    uint64_t legs = 0;
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        legs |= (uint64_t)payment->legs[i].up_to << i;
    }
    write_varint(out, legs);
    for (uint32_t i = 0; payment->decided && i < payment->legs_count; i++) {
        if (payment->legs[i].up_to) {
            write_u8(out, payment->legs[i].from_credit ? 1 : 0);
            write_varint128(out, payment->legs[i].amount);
        }
    }
}

static bool up_to_read(struct reader *reader, struct payment *payment)
{
    const uint64_t legs = read_varint(reader);
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        struct leg *leg = &payment->legs[i];
        leg->up_to = (legs >> i & 1) != 0;
        leg->asked = leg->amount;
        const bool decided = leg->up_to && payment->decided;
        const uint8_t source = decided ? read_u8(reader) : 0;
        leg->from_credit = source == 1;
        leg->amount = decided ? read_varint128(reader) : leg->amount;
        if (source > 1 || leg->amount > leg->asked) {
            return false;
        }
    }
    return legs != 0 && (u128)legs >> payment->legs_count == 0;
}

static void conditions_write(struct buffer *out, const struct payment *payment)
{
    assert(payment->conditions_count >= 1 && payment->conditions_count <= CONDITIONS_MAX);
    write_u8(out, (uint8_t)payment->conditions_count);
    for (uint32_t i = 0; i < payment->conditions_count; i++) {
        const struct condition *condition = &payment->conditions[i];
        write_u8(out, condition->side);
        write_u8(out, (uint8_t)((condition->has_min ? TEST_MIN : 0) |
                                (condition->has_max ? TEST_MAX : 0) |
                                (condition->has_entries ? TEST_ENTRIES : 0)));
        if (condition->has_min) {
            write_zigzag128(out, condition->min);
        }
        if (condition->has_max) {
            write_zigzag128(out, condition->max);
        }
        if (condition->has_entries) {
            write_varint(out, condition->entries);
        }
    }
}

static bool conditions_read(struct reader *reader, struct payment *payment)
{
    payment->conditions_count = read_u8(reader);
    bool valid = payment->conditions_count >= 1 && payment->conditions_count <= CONDITIONS_MAX;
    for (uint32_t i = 0; valid && i < payment->conditions_count; i++) {
        struct condition *condition = &payment->conditions[i];
        condition->side = read_u8(reader);
        const uint8_t tests = read_u8(reader);
        condition->has_min = (tests & TEST_MIN) != 0;
        condition->has_max = (tests & TEST_MAX) != 0;
        condition->has_entries = (tests & TEST_ENTRIES) != 0;
        condition->min = condition->has_min ? read_zigzag128(reader) : 0;
        condition->max = condition->has_max ? read_zigzag128(reader) : 0;
        condition->entries = condition->has_entries ? read_varint(reader) : 0;
        valid = condition->side < 2 * payment->legs_count && tests != 0 && tests <= TESTS_ALL &&
                balance_valid(condition->min) && balance_valid(condition->max) &&
                condition->entries <= SEQ_MAX;
    }
    return valid;
}

void extras_write(struct buffer *out, const struct payment *payment)
{
    write_varint(
        out, (payment->up_to ? EXTRA_UP_TO : 0U) | (payment->decided ? EXTRA_DECIDED : 0U) |
                 (payment->has_total ? EXTRA_TOTAL : 0U) | (payment->divided ? EXTRA_DIVIDED : 0U) |
                 (payment->has_conditions ? EXTRA_CONDITIONS : 0U) |
                 (payment->keep ? EXTRA_KEEP : 0U) | (payment->extends ? EXTRA_EXTENDS : 0U) |
                 (payment->has_end ? EXTRA_END : 0U) |
                 (payment->all_captures ? EXTRA_ALL_CAPTURES : 0U) |
                 (payment->use_expiring ? EXTRA_USE_EXPIRING : 0U));
    if (payment->up_to) {
        up_to_write(out, payment);
    }
    if (payment->has_total || payment->divided) {
        write_varint128(out, payment->total);
    }
    if (payment->has_conditions) {
        conditions_write(out, payment);
    }
    if (payment->extends) {
        write_varint(out, payment->hold_seconds);
    }
    if (payment->has_end) {
        write_time(out, payment->ends_ns);
    }
}

/* Each flag belongs to certain kinds of payment. */
static bool flags_fit(const struct payment *payment)
{
    const bool follows = payment_follows(payment);
    const bool divisible = payment->use_expiring || (follows && payment->kind != KIND_RAISE);
    return payment_has_extras(payment) &&
           IMPLIES(payment->up_to || payment->has_conditions, !follows) &&
           IMPLIES(payment->up_to, !payment->force && !payment->use_expiring) &&
           IMPLIES(payment->use_expiring && !follows,
                   payment->short_form != (payment->kind == KIND_EXPIRY)) &&
           IMPLIES(payment->kind == KIND_EXPIRY,
                   payment->use_expiring && payment->legs_count == 2) &&
           IMPLIES(payment->decided || payment->has_total, payment->up_to) &&
           payment->divided == (payment->short_form && payment->legs_count > 1) &&
           IMPLIES(payment->divided, divisible && (!follows || payment->has_legs)) &&
           IMPLIES(payment->keep, payment->kind == KIND_CAPTURE) &&
           IMPLIES(payment->all_captures, payment->kind == KIND_REFUND) &&
           IMPLIES(payment->extends, payment->kind == KIND_RAISE) &&
           IMPLIES(payment->has_end, payment_reserves(payment));
}

/* Of the legs that a client names, only those that the leader has divided may be 0. */
static bool amounts_fit(const struct payment *payment)
{
    uint32_t zeros = 0;
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        zeros += payment->legs[i].amount == 0 ? 1 : 0;
    }
    return payment_follows(payment) || zeros == 0 ||
           (payment->use_expiring && zeros < payment->legs_count);
}

enum status extras_read(struct reader *reader, struct payment *payment)
{
    const uint64_t flags = read_varint(reader);
    if (flags > EXTRAS_ALL) {
        return STATUS_NEWER;
    }
    payment->up_to = (flags & EXTRA_UP_TO) != 0;
    payment->decided = (flags & EXTRA_DECIDED) != 0;
    payment->has_total = (flags & EXTRA_TOTAL) != 0;
    payment->divided = (flags & EXTRA_DIVIDED) != 0;
    payment->has_conditions = (flags & EXTRA_CONDITIONS) != 0;
    payment->keep = (flags & EXTRA_KEEP) != 0;
    payment->extends = (flags & EXTRA_EXTENDS) != 0;
    payment->has_end = (flags & EXTRA_END) != 0;
    payment->all_captures = (flags & EXTRA_ALL_CAPTURES) != 0;
    payment->use_expiring = (flags & EXTRA_USE_EXPIRING) != 0;
    payment->examined = 0;
    if (!flags_fit(payment) || !amounts_fit(payment) ||
        (payment->up_to && !up_to_read(reader, payment)) ||
        ((payment->has_total || payment->divided) && !read_amount(reader, &payment->total)) ||
        (payment->has_total && !payment_total_fits(payment)) ||
        (payment->has_conditions && !conditions_read(reader, payment)) ||
        (payment->extends && (!read_number(reader, HOLD_SECONDS_MAX, &payment->hold_seconds) ||
                              payment->hold_seconds == 0))) {
        return STATUS_INVALID;
    }
    payment->ends_ns = payment->has_end ? read_time(reader) : 0;
    return reader->failed || payment->ends_ns < 0 ? STATUS_INVALID : STATUS_OK;
}

bool payment_total_fits(const struct payment *payment)
{
    u128 fixed = 0;
    u128 all = 0;
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        fixed += payment->legs[i].up_to ? 0 : payment->legs[i].amount;
        all += payment_ceiling(payment, i);
    }
    return fixed < payment->total && payment->total <= all;
}

void payment_legs_merge(struct payment *payment)
{
    assert(payment->use_expiring && payment->divided);
    payment->legs[0] = payment->legs[payment->legs_count - 1];
    payment->legs[0].amount = payment->total;
    payment->legs_count = 1;
    payment->divided = false;
    for (uint32_t i = 0; payment->has_conditions && i < payment->conditions_count; i++) {
        payment->conditions[i].side %= 2;
    }
}

void payment_as_asked(struct payment *payment)
{
    for (uint32_t i = 0; payment->decided && i < payment->legs_count; i++) {
        payment->legs[i].amount = payment_ceiling(payment, i);
    }
    if (payment->divided && payment_follows(payment)) {
        payment->legs[0] = (struct leg){.amount = payment->total};
        payment->legs_count = 1;
        payment->has_legs = false;
    } else if (payment->divided) {
        payment_legs_merge(payment);
    }
    payment->use_expiring = payment->use_expiring && !payment_follows(payment);
    payment->decided = false;
    payment->divided = false;
}
