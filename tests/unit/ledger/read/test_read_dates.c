/* Reports by effective time against the model, on a small ledger whose time passes quickly. */
#include "ledger/dates/dates.h"
#include "tests/support/check.h"
#include "tests/support/model_dates.h"
#include "tests/support/model_world.h"

enum { PAYMENTS = 600, ACCOUNTS = 20 };

static struct model_world world;

static void run(struct model_command command)
{
    struct command real;
    struct model_outcome expected = {0};
    model_real_command(&world.model, &command, &real);
    const enum code code = driver_do(&world.leader, &real, NULL);
    const struct position position = ledger_position(world.leader.ledger);
    model_run(&world.model, &command, 1, false, position.term, position.time_ns, &expected);
    assert_int_equal(code, expected.code);
    model_outcome_free(&expected);
}

/* Of one to three legs between the accounts of one currency. */
static struct model_command payment_make(void)
{
    struct model_payment *payment = model_payment_new(&world);
    payment->id = world.next_id++;
    payment->reference = MODEL_NONE;
    payment->effective_at_ns = model_one_in(&world, 3) ? 0 : model_random_date(&world);
    payment->legs_count = 1 + (uint32_t)model_below(&world, 3);
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        payment->legs[i] = (struct model_leg){.debit = (int)model_below(&world, ACCOUNTS),
                                              .credit = (int)model_below(&world, ACCOUNTS),
                                              .currency = MODEL_NONE,
                                              .amount = 1 + model_below(&world, 1000)};
    }
    return (struct model_command){.kind = COMMAND_PAYMENT, .payment = payment};
}

/* Random reports rarely end before an account was opened. */
static void early_reports_agree(int64_t start_ns)
{
    for (int i = 0; i < ACCOUNTS; i++) {
        const struct model_report report = {.before_ns = start_ns + i * MODEL_QUARTER_NS,
                                            .account = i,
                                            .seq = world.model.seq,
                                            .limit = 100};
        uint64_t ignored = 0;
        const char *fault =
            model_report_fault(&world.model, world.leader.ledger, &report, &ignored);
        if (fault != NULL) {
            fail_msg("%s before quarter %d", fault, i);
        }
    }
}

static void reports_agree(uint32_t group_slots)
{
    world = (struct model_world){0};
    model_world_open(&world, PAYMENTS);
    date_group_slots = group_slots;
    const int64_t start_ns = 2000000 * MODEL_QUARTER_NS;
    world.leader.now_ns = start_ns;
    run((struct model_command){.kind = COMMAND_CURRENCY_CREATE, .scale = 2});
    for (int i = 0; i < PAYMENTS; i++) {
        if (i % 5 == 0 && i / 5 < ACCOUNTS) { /* most accounts are opened after some dates */
            run((struct model_command){.kind = COMMAND_ACCOUNT_OPEN,
                                       .account = i / 5,
                                       .debit_normal = i % 2 == 0,
                                       .unlimited = true});
        }
        world.leader.now_ns += model_one_in(&world, 4) ? MODEL_QUARTER_NS : 0;
        run(payment_make());
    }
    model_check_dates(&world, 150);
    early_reports_agree(start_ns);
    model_world_close(&world);
}

static void reports_agree_with_small_groups(void **state)
{
    (void)state;
    reports_agree(2 + (uint32_t)(test_seed() % 3));
}

static void reports_agree_with_the_real_groups(void **state)
{
    (void)state;
    reports_agree(DATE_GROUP_SLOTS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(reports_agree_with_small_groups),
        cmocka_unit_test(reports_agree_with_the_real_groups),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
