/*
 * Approvals once more, from docs/reference/protocol.md alone, for one office. It keeps nothing but
 * a list of payments: balances, what is held, counters and references are added up anew each time.
 *
 * `seller` and `shop` pay each other. The clerk pays from both, and has lent `seller` to a friend
 * and to a bot of his own making. All three are among the approvers, and try whatever they can.
 * Rule `each`: above 100 from seller, two approvals in 4 s. Rule `total`: above 1500 in all from
 * either, one in 2 s. Payments have one or two legs between the same accounts; holds never expire.
 * From feature level 3 the clerk has every `may`, `total` restores, and `each` exempts forced
 * refunds and applies only while seller has no tier.
 */
#ifndef TESTS_SUPPORT_MODEL_OFFICE_H
#define TESTS_SUPPORT_MODEL_OFFICE_H

#include "ledger/model/command.h"

/* The ledger's own numbers. */
enum { OFFICE_SELLER = 1, OFFICE_SHOP };
enum { OFFICE_CLERK = 1, OFFICE_ANNA, OFFICE_BEN, OFFICE_CLEO, OFFICE_FRIEND, OFFICE_BOT };
enum { OFFICE_LEGS = 2 };
enum { OFFICE_RULES = 2, OFFICE_OVERDRAFT = 1500, OFFICE_PAYMENTS_MAX = 2048, OFFICE_OPENING = 13 };

struct office_payment {
    /* As it is asked for. */
    enum payment_kind kind;
    uint32_t sender, from;
    uint32_t original;  /* of one that follows; else 0 */
    uint32_t reference; /* 0: none */
    uint32_t legs_count;
    int64_t asked[OFFICE_LEGS]; /* of a refund or capture: the first is the total */
    bool up_to[OFFICE_LEGS];
    bool keep, force, all_captures;
    enum field condition; /* FIELD_MIN of the payer, FIELD_MAX of the payee, or none */
    int64_t bound;
    int64_t valid_until_ns; /* 0: none */
    /* What became of it. */
    int64_t legs[OFFICE_LEGS];
    int64_t amount; /* their sum */
    bool known, counted;
    bool ended; /* a hold */
    enum code code;
    enum payment_status wait; /* PAYMENT_PLAIN: it never waited */
    bool beyond[OFFICE_RULES];
    bool approved[OFFICE_BOT + 1];
    int64_t ends_ns;
};

/* Begins zeroed. */
struct office {
    uint32_t count; /* of payments that were drawn; they are numbered from 1 */
    struct office_payment payments[OFFICE_PAYMENTS_MAX];
    bool user_frozen[OFFICE_BOT + 1];
    bool account_frozen[OFFICE_SHOP + 1];
    bool has_tier[OFFICE_SHOP + 1];
};

/* The commands that make the office in an empty ledger, from 0 to OFFICE_OPENING - 1. */
struct command office_opening(uint32_t index, uint32_t level);
/* What somebody asks for next, at feature level 3; `random` is used up. */
struct command office_draw(struct office *office, uint64_t random, int64_t time_ns);
/* A command that was drawn, as it was or as the log has it, or a deadline: gives the code of its
 * answer. *recorded: it takes a seq. */
enum code office_run(struct office *office, const struct command *command, int64_t time_ns,
                     bool *recorded);

struct uuid office_id(uint32_t number);
struct office_payment *office_payment(struct office *office, const struct uuid *id);
int64_t office_posted(const struct office *office, uint32_t account);
int64_t office_held(const struct office *office, uint32_t account);
/* How many payments stand so. */
static inline uint32_t office_count(const struct office *office, enum payment_status wait)
{
    uint32_t count = 0;
    for (uint32_t i = 1; i <= office->count; i++) {
        count += office->payments[i].wait == wait ? 1 : 0;
    }
    return count;
}

#endif
