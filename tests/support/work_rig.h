/* Long holds in the ledger of limit_rig.h. They are from bob's account, which alice may lower. */
#ifndef TESTS_SUPPORT_WORK_RIG_H
#define TESTS_SUPPORT_WORK_RIG_H

#include "ledger/model/level.h"
#include "tests/support/follow_rig.h"
#include "tests/support/limit_rig.h"

#define SECOND_NS INT64_C(1000000000)

enum { PLENTY = 1000000 };

static struct command items[BATCH_ITEMS_MAX];

static inline struct command change(enum payment_kind kind, uint64_t hold, u128 amount)
{
    struct command command = make_follower(next_id++, hold, amount);
    command.payment.kind = (uint8_t)kind;
    return command;
}

static inline void items_fill(uint32_t count, enum payment_kind kind, uint64_t hold)
{
    for (uint32_t i = 0; i < count; i++) {
        items[i] = kind == KIND_PLAIN ? pay("bank", "shop", 1) : change(kind, hold, 1);
    }
}

/* Of the first `count` items. */
static inline struct call *batch_make(uint64_t user, enum request_mode mode, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        items[i] = sent_by(items[i], user, user != NOBODY ? 1 : 0);
    }
    struct call *call = call_make(mode, items, count);
    call->request.client = (uint16_t)user;
    return call;
}

/* Returns the code of the whole batch, or else of its last item. */
static inline enum code batch_do(uint64_t user, enum request_mode mode, uint32_t count)
{
    struct call *call = batch_make(user, mode, count);
    driver_call(&driver, call);
    const enum code code =
        call->request.code != CODE_OK ? call->request.code : call_code(call, count - 1);
    call_free(call);
    return code;
}

/* A hold of `debit` for `credit`, with one raise of PLENTY and then so many changes of 1. */
static inline uint64_t hold_make(const char *debit, const char *credit, enum payment_kind kind,
                                 uint32_t changes)
{
    const uint64_t hold = next_id++;
    EXPECT(NOBODY, pay("bank", debit, PLENTY + 1 + (kind == KIND_RAISE ? changes : 0)), OK);
    EXPECT(NOBODY, make_hold(hold, debit, credit, 1, 3600), OK);
    EXPECT(NOBODY, change(KIND_RAISE, hold, PLENTY), OK);
    items_fill(changes, kind, hold);
    assert_true(changes == 0 || batch_do(NOBODY, REQUEST_INDEPENDENT, changes) == CODE_OK);
    return hold;
}

/* Each further lowering reads RESTORE_RECORDS_MAX records, once a rule or mandate exists. */
static inline uint64_t lowered_hold(const char *debit, const char *credit)
{
    return hold_make(debit, credit, KIND_LOWER, RESTORE_RECORDS_MAX);
}

static inline int work_set_up(void **state)
{
    const struct command raise = {.kind = COMMAND_LEVEL_RAISE, .level_raise.to = LEVEL_NEWEST};
    (void)limit_set_up(state);
    EXPECT(NOBODY, raise, OK);
    return 0;
}

static inline void some_rule_make(void)
{
    EXPECT(NOBODY, make_rule("some", "shop", PLENTY, PERIOD_TOTAL), OK);
}

#endif
