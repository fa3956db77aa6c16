/* Large atomic batches of the user `app` and its agent, in the ledger of work_rig.h. */
#ifndef TESTS_SUPPORT_ATOMIC_RIG_H
#define TESTS_SUPPORT_ATOMIC_RIG_H

#include "ledger/engine/internal.h"
#include "tests/support/work_rig.h"

#include <stdio.h>

enum { APP = BOB + 1, AGENT, FULL = BATCH_ITEMS_MAX, WIDE = 1000 };

static char payers[FULL][16];
static uint32_t limits_count;

/* The user `app` owns so many payers, which have no overdraft limit. */
static inline void payers_open(uint32_t count)
{
    EXPECT(NOBODY, make_user("app", ROLE_PAY, "app:*,a,b,c,d,e,f,shop"), OK);
    for (uint32_t i = 0; i < count; i++) {
        (void)snprintf(payers[i], sizeof(payers[i]), "app:%u", i);
        items[i] = make_account(payers[i], "EUR", false, -1);
    }
    assert_int_equal(batch_do(NOBODY, REQUEST_INDEPENDENT, count), CODE_OK);
    limits_count = 0;
}

/* Restoring daily rules, or with a holder the mandates that `app` gives it. */
static inline void limits_make(uint32_t count, const char *debit, const char *holder)
{
    static char names[2 * IN_FORCE_MAX][16];
    for (; count > 0; count--) {
        char *id = names[limits_count];
        (void)snprintf(id, sizeof(names[0]), "app:l%u", limits_count++);
        struct command limit = make_rule(id, debit, (u128)PLENTY * PLENTY, PERIOD_DAY);
        limit.rule_create.restores = true;
        if (holder != NULL) {
            limit.kind = COMMAND_MANDATE_CREATE;
            limit.rule_create.holder.text = text_of(holder);
        }
        EXPECT(holder != NULL ? APP : NOBODY, limit, OK);
    }
}

static inline void agent_make(void)
{
    EXPECT(APP, make_user("app:agent", ROLE_READ, NULL), OK);
}

static inline void payments_fill(uint32_t count, uint32_t legs)
{
    for (uint32_t i = 0; i < count; i++) {
        items[i] = pay(payers[i], "shop", 10);
        for (uint32_t leg = 1; leg < legs; leg++) {
            add_leg(&items[i], payers[legs == LEGS_MAX ? (i + leg) % count : i], "shop", 10);
        }
    }
}

static inline void items_date(uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        items[i].payment.has_effective_at = true;
        items[i].payment.effective_at_ns = driver.now_ns - (1 + i % 28) * 86400 * SECOND_NS;
    }
}

/* Turns the items, whose ids follow each other, into payments that follow them. */
static inline void items_follow(uint32_t count, uint64_t first, enum payment_kind kind, u128 amount)
{
    for (uint32_t i = 0; i < count; i++) {
        items[i] = change(kind, first + i, amount);
    }
}

static inline void posted_check(uint64_t user, uint32_t count, uint32_t new_count)
{
    const uint64_t seq = driver_seq(&driver);
    driver.now_ns += 2 * SECOND_NS; /* the budgets are full again */
    assert_int_equal(batch_do(user, REQUEST_ATOMIC, count), CODE_OK);
    assert_int_equal(driver_seq(&driver) - seq, new_count);
}

/* Nothing is recorded, and no budget of other users is spent. */
static inline void refused_check(uint64_t user, uint32_t count)
{
    const uint64_t seq = driver_seq(&driver);
    driver.now_ns += 2 * SECOND_NS;
    driver.ledger->logs_checks = true;
    assert_int_equal(batch_do(user, REQUEST_ATOMIC, count), CODE_BATCH_TOO_LARGE);
    assert_int_equal(driver_seq(&driver), seq);
    assert_int_equal(driver.ledger->wide_legs, 0);
}

#endif
