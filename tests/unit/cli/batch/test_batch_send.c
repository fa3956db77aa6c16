/* Against a node that answers by a script; tests/cluster/test_cli_batch.py has a real ledger. */
#include "cli/batch/batch_send.h"

#include "tests/support/check.h"
#include "tests/support/scripted_node.h"

#include <string.h>

static struct script script;
static struct listener listener;
static struct batch_file file;
static struct batch_run run;
static struct script_console console;
static bool atomic;

static bool scale_of(void *data, struct text currency, uint8_t *scale)
{
    (void)data;
    (void)currency;
    *scale = 2;
    return true;
}

static enum status currency_of(void *data, struct text debit, struct text credit,
                               char code[CURRENCY_CODE_BYTES_MAX + 1])
{
    (void)data;
    (void)debit;
    (void)credit;
    (void)code;
    return STATUS_NOT_FOUND;
}

/* Sends two payments to a node with this script: its first step answers a read. */
static enum client_exit send_two(const char *steps, bool again)
{
    static const char text[] = "debit,credit,amount,currency\na,b,1.00,EUR\na,b,2.00,EUR\n";
    const struct batch_options options = {.name = "n", .scale = scale_of, .currency = currency_of};
    char error[BATCH_ERROR_BYTES];
    script = (struct script){.steps = steps};
    listener_open(&listener, script_serve, &script);
    check_ok(batch_file_parse(&file, text_of(text), &options, error));
    script_console_open(&console, &listener);
    run = (struct batch_run){.console = &console.console,
                             .file = &file,
                             .again = again,
                             .atomic = atomic,
                             .items_max = BATCH_ITEMS_MAX};
    return batch_send(&run);
}

static void finish(void)
{
    batch_run_deinit(&run);
    batch_file_deinit(&file);
    script_console_close(&console);
    listener_close(&listener);
}

/* Does this request have the id of an attempt at an item? */
static bool asks(uint32_t request, uint32_t index, uint32_t attempt)
{
    char id[UUID_TEXT_BYTES];
    const struct batch_item item = batch_file_item(&file, index);
    const struct uuid uuid = batch_item_id(&item, (struct batch_try){0, attempt});
    uuid_format(&uuid, id);
    return strstr(script_request(&script, request), id) != NULL;
}

static void check_outcome(uint32_t index, enum batch_state state, bool before, uint32_t attempt)
{
    assert_int_equal(run.outcomes[index].state, state);
    assert_int_equal(run.outcomes[index].before, before);
    assert_int_equal(run.outcomes[index].try.attempt, attempt);
}

static void test_what_is_unknown_is_sent_again_alone(void **state)
{
    (void)state;
    assert_int_equal(send_two("awp", false), CLIENT_DONE);
    check_outcome(0, BATCH_POSTED, false, 0);
    check_outcome(1, BATCH_POSTED, false, 0);
    assert_int_equal(atomic_load(&script.count), 3);
    assert_true(asks(1, 0, 0) && asks(1, 1, 0));
    assert_true(!asks(2, 0, 0) && asks(2, 1, 0));
    finish();
}

static void test_a_doubt_is_ended_by_what_is_recorded_only(void **state)
{
    (void)state;
    assert_int_equal(send_two("awv", true), CLIENT_DONE);
    check_outcome(1, BATCH_UNKNOWN, false, 0);
    finish();
    assert_int_equal(send_two("awm", true), CLIENT_DONE);
    check_outcome(1, BATCH_REFUSED, false, 0);
    assert_int_equal(atomic_load(&script.count), 3);
    assert_non_null(strstr(batch_error(&run, &run.outcomes[1]).data, "insufficient_funds"));
    finish();
}

static void test_an_aborted_batch_ends_the_doubt_of_all(void **state)
{
    (void)state;
    atomic = true;
    assert_int_equal(send_two("awb", false), CLIENT_DONE);
    atomic = false;
    check_outcome(0, BATCH_REFUSED, false, 0);
    check_outcome(1, BATCH_REFUSED, false, 0);
    assert_true(asks(2, 0, 0) && asks(2, 1, 0));
    finish();
}

static void test_an_old_refusal_is_followed_but_not_tried_again(void **state)
{
    (void)state;
    assert_int_equal(send_two("aqee", false), CLIENT_DONE);
    check_outcome(0, BATCH_POSTED, false, 0);
    check_outcome(1, BATCH_REFUSED, true, 0);
    assert_int_equal(atomic_load(&script.count), 4);
    assert_true(asks(2, 1, 1));
    finish();
}

static void test_a_further_attempt_has_the_next_id(void **state)
{
    (void)state;
    assert_int_equal(send_two("aqeep", true), CLIENT_DONE);
    check_outcome(1, BATCH_POSTED, false, 1);
    assert_true(!asks(4, 0, 0) && !asks(4, 1, 0) && asks(4, 1, 1));
    finish();
    /* One that is there is followed without being asked. */
    assert_int_equal(send_two("aqar", false), CLIENT_DONE);
    check_outcome(1, BATCH_POSTED, true, 1); /* by another run */
    assert_true(asks(2, 1, 1) && asks(3, 1, 1));
    finish();
}

static void test_an_answer_without_all_results_is_unknown(void **state)
{
    (void)state;
    assert_int_equal(send_two("aa", false), CLIENT_UNKNOWN);
    check_outcome(0, BATCH_UNKNOWN, false, 0);
    check_outcome(1, BATCH_UNKNOWN, false, 0);
    finish();
    assert_non_null(strstr(console.errors, "one result per payment"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_is_unknown_is_sent_again_alone),
        cmocka_unit_test(test_a_doubt_is_ended_by_what_is_recorded_only),
        cmocka_unit_test(test_an_aborted_batch_ends_the_doubt_of_all),
        cmocka_unit_test(test_an_old_refusal_is_followed_but_not_tried_again),
        cmocka_unit_test(test_a_further_attempt_has_the_next_id),
        cmocka_unit_test(test_an_answer_without_all_results_is_unknown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
