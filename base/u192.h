/*
 * Turnover: sums of amounts that only grow, and are never judged. With 192 bits no payment and no
 * circle of payments comes to their end: 2^80 payments of the largest amount fit.
 */
#ifndef BASE_U192_H
#define BASE_U192_H

#include "base/u128.h"

struct u192 {
    uint64_t words[3]; /* least significant first */
};

/* The longest decimal form with its terminator: 58 + 1. */
enum { U192_TEXT_BYTES = 59 };

/* Writes decimal digits and a terminator; returns the length without it. */
size_t u192_format(struct u192 value, char text[U192_TEXT_BYTES]);

static inline struct u192 u192_of(u128 value)
{
    return (struct u192){.words = {(uint64_t)value, (uint64_t)(value >> 64), 0}};
}

static inline struct u192 u192_of_signed(i128 value)
{
    struct u192 wide = u192_of((u128)value);
    wide.words[2] = value < 0 ? UINT64_MAX : 0;
    return wide;
}

/* The lower 128 bits: differences of turnovers that are balances are exact in them. */
static inline u128 u192_low(struct u192 value)
{
    return (u128)value.words[1] << 64 | value.words[0];
}

static inline bool u192_equal(struct u192 a, struct u192 b)
{
    return a.words[0] == b.words[0] && a.words[1] == b.words[1] && a.words[2] == b.words[2];
}

static inline struct u192 u192_sum(struct u192 a, struct u192 b)
{
    const u128 low = u192_low(a) + u192_low(b);
    const uint64_t carry = low < u192_low(a);
    return (struct u192){
        .words = {(uint64_t)low, (uint64_t)(low >> 64), a.words[2] + b.words[2] + carry}};
}

/* In two's complement, for sums that may be negative. */
static inline struct u192 u192_negated(struct u192 a)
{
    return u192_sum((struct u192){.words = {~a.words[0], ~a.words[1], ~a.words[2]}}, u192_of(1));
}

/* a is not below it. */
static inline struct u192 u192_minus(struct u192 a, u128 value)
{
    const u128 low = u192_low(a) - value;
    return (struct u192){.words = {(uint64_t)low, (uint64_t)(low >> 64),
                                   a.words[2] - (u192_low(a) < value ? 1 : 0)}};
}

static inline struct u192 u192_plus(struct u192 a, u128 value)
{
    return u192_sum(a, u192_of(value));
}

#endif
