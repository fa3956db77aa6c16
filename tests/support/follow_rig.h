/* Holds and what follows a payment, as commands of clients. An amount of 0 is none: all of it. */
#ifndef TESTS_SUPPORT_FOLLOW_RIG_H
#define TESTS_SUPPORT_FOLLOW_RIG_H

#include "tests/support/ledger_driver.h"

static inline struct command make_hold(uint64_t id, const char *debit, const char *credit,
                                       u128 amount, uint64_t seconds)
{
    struct command command = make_payment(id, debit, credit, amount);
    command.payment.kind = KIND_HOLD;
    command.payment.hold_seconds = seconds;
    return command;
}

static inline struct command make_follower(uint64_t id, uint64_t original, u128 amount)
{
    struct command command = {.kind = COMMAND_PAYMENT};
    command.payment.id = uuid_of(id);
    command.payment.original = uuid_of(original);
    command.payment.has_amounts = amount > 0;
    command.payment.short_form = amount > 0;
    command.payment.legs_count = amount > 0 ? 1 : 0;
    command.payment.legs[0].amount = amount;
    return command;
}

static inline struct command make_refund(uint64_t id, uint64_t original, u128 amount)
{
    struct command command = make_follower(id, original, amount);
    command.payment.kind = KIND_REFUND;
    return command;
}

static inline struct command make_capture(uint64_t id, uint64_t original, u128 amount)
{
    struct command command = make_follower(id, original, amount);
    command.payment.kind = KIND_CAPTURE;
    return command;
}

static inline struct command make_release(uint64_t id, uint64_t original)
{
    struct command command = make_follower(id, original, 0);
    command.payment.kind = KIND_RELEASE;
    return command;
}

#endif
