/*
 * The part of a payment's binary form that level 2 adds (docs/internals/formats.md). It follows the
 * legs: a varint of flags, then the values that the flags announce.
 */
#ifndef LEDGER_EXTRAS_H
#define LEDGER_EXTRAS_H

#include "base/system/clock.h"
#include "ledger/model/command.h"

enum { EXTRAS_BYTES_MAX = 64 + LEGS_MAX * 20 + CONDITIONS_MAX * 52 };

static inline bool payment_has_extras(const struct payment *payment)
{
    return payment->extras != 0 || payment->kind == KIND_RAISE;
}

void extras_write(struct buffer *out, const struct payment *payment);
/* Completes a payment whose legs have been read. STATUS_NEWER for an unknown flag. */
enum status MUST_CHECK extras_read(struct reader *reader, struct payment *payment);

/* Whether the total is above the sum of the fixed legs, and at most the sum of all legs. */
bool payment_total_fits(const struct payment *payment);
/* Replaces the divided legs of a payment with use_expiring by one leg of its main account. */
void payment_legs_merge(struct payment *payment);
/* Replaces the amounts that the leader decided or divided with those that the client sent. */
void payment_as_asked(struct payment *payment);

/* What a recovery has stated because the client left it open. The request's `valid_until` is
 * TIME_NS_MAX minus these flags. */
enum {
    PINNED_TIME = 1,    /* the effective time, or the length of a hold */
    PINNED_AMOUNTS = 2, /* of a capture or refund */
};

static inline uint32_t pinned_flags(int64_t valid_until_ns)
{
    return valid_until_ns >= TIME_NS_MAX - (PINNED_TIME | PINNED_AMOUNTS)
               ? (uint32_t)(TIME_NS_MAX - valid_until_ns)
               : 0;
}

#endif
