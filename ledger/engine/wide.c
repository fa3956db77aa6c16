/*
 * A refund, capture, release, approval or payment with use_expiring is a few bytes, and was
 * admitted as such; only the leader finds out that it has 64 legs, or examines as many accounts. So
 * that no key can keep the ledger thread busy with them, their legs have a rate. What is beyond it
 * is `overloaded`, and never reaches the log.
 */
#include "ledger/engine/internal.h"

enum { LEG_NS = 1000000000 / WIDE_LEGS_PER_SECOND };

uint32_t wide_legs(const struct command *command)
{
    const struct payment *payment = &command->payment;
    const bool filled_in =
        command->sender.user != 0 && command->kind == COMMAND_PAYMENT &&
        (payment_follows(payment) || payment->step != STEP_NONE || payment->use_expiring);
    return filled_in && command_cost(command) >= WIDE_LEGS_MIN ? command_cost(command) : 0;
}

void wide_tick(struct ledger *ledger, int64_t now_ns)
{
    const int64_t done = now_ns > ledger->wide_ns ? (now_ns - ledger->wide_ns) / LEG_NS : 0;
    ledger->wide_legs -= done < ledger->wide_legs ? (uint32_t)done : ledger->wide_legs;
    ledger->wide_ns = now_ns;
}

bool wide_fits(const struct ledger *ledger, uint32_t legs)
{
    return legs <= WIDE_LEGS_BURST - ledger->wide_legs;
}

bool wide_take(struct ledger *ledger, uint32_t legs)
{
    const bool fits = wide_fits(ledger, legs);
    ledger->wide_legs += fits ? legs : 0;
    return fits;
}
