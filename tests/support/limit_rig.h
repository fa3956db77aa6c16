/* The one ledger of a test file about mandates and rules, with its users. */
#ifndef TESTS_SUPPORT_LIMIT_RIG_H
#define TESTS_SUPPORT_LIMIT_RIG_H

#include "base/check.h"
#include "base/system/clock.h"
#include "tests/support/users_rig.h"

#include "tests/support/bank_rig.h"

enum { NOBODY, ALICE, BOT, ADMIN, BOB };

static struct outcome outcome;
static uint64_t next_id = 100;

static inline enum code do_by(uint64_t user, struct command command)
{
    command = sent_by(command, user, user != NOBODY ? 1 : 0);
    return driver_do(&driver, &command, &outcome);
}

#define EXPECT(user, command, code) assert_int_equal(do_by(user, command), CODE_##code)

#define LIMIT_TEST(name) cmocka_unit_test_setup_teardown(name, limit_set_up, bank_tear_down)

static inline struct command pay(const char *debit, const char *credit, u128 amount)
{
    return make_payment(next_id++, debit, credit, amount);
}

static inline void clock_set(const char *time)
{
    assert_true(time_parse(text_of(time), &driver.now_ns));
}

/* alice has 1000 and bob 500; cash is debit-normal. */
static inline int limit_set_up(void **state)
{
    (void)bank_set_up(state);
    clock_set("2040-02-28T12:00:00Z");
    EXPECT(NOBODY, make_user("alice", ROLE_PAY, NULL), OK);
    EXPECT(NOBODY, make_user("bot", ROLE_READ, NULL), OK);
    EXPECT(NOBODY, make_user("admin", ROLE_ADMIN, NULL), OK);
    EXPECT(NOBODY, make_user("bob", ROLE_PAY, NULL), OK);
    EXPECT(NOBODY, make_account("cash", "EUR", true, 0), OK);
    EXPECT(NOBODY, pay("cash", "bob", 500), OK);
    return 0;
}

#endif
