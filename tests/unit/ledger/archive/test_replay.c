/* A ledger made anew from its records; what is in no record is noticed. */
#include "ledger/archive/replay.h"

#include "ledger/engine/internal.h"
#include "tests/support/check.h"
#include "tests/support/ledger_driver.h"

#include <string.h>

static struct driver source;
static struct driver rebuilt;
static char error[256];

static int set_up(void **state)
{
    (void)state;
    driver_open(&source);
    driver_open(&rebuilt);
    driver_lead(&source);
    driver_make_bank(&source);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    driver_close(&source);
    rebuilt.damaged = true; /* or only begun */
    driver_close(&rebuilt);
    return 0;
}

static void the_same_state_and_digest_come_out(void **state)
{
    (void)state;
    struct command batch[3] = {make_payment(50, "alice", "bob", 1),
                               make_payment(51, "alice", "ghost", 1),
                               make_payment(52, "bob", "alice", 1)};
    struct call *refused = call_make(REQUEST_ATOMIC, batch, 3);
    struct call *mixed = call_make(REQUEST_INDEPENDENT, batch, 3);
    driver_call(&source, refused);
    driver_call(&source, mixed);
    call_free(refused);
    call_free(mixed);
    check_ok(ledger_commit(source.ledger));
    check_ok(ledger_rebuild(source.ledger, rebuilt.ledger, error, sizeof(error)));
    assert_string_equal(error, "");
    const struct position ours = ledger_position(rebuilt.ledger);
    const struct position theirs = ledger_position(source.ledger);
    assert_true(ours.seq == theirs.seq && digest_equal(&ours.digest, &theirs.digest));
    assert_true(ours.payments_count == theirs.payments_count);
    assert_true(driver_posted(&rebuilt, "alice") == driver_posted(&source, "alice"));
}

static void money_without_a_record_is_noticed(void **state)
{
    (void)state;
    struct account alice;
    struct view *view = &source.ledger->store_view.view;
    uint64_t number = 0;
    source.damaged = true;
    check_ok(ledger_begin(source.ledger));
    assert_true(state_account_number(view, TEXT("alice"), &number));
    assert_true(state_account(view, number, &alice));
    alice.credits_posted.words[0]++;
    state_account_put(view, &alice);
    check_ok(ledger_commit(source.ledger));
    check_status(ledger_rebuild(source.ledger, rebuilt.ledger, error, sizeof(error)),
                 STATUS_CORRUPT);
    assert_non_null(strstr(error, "table=accounts: row "));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_same_state_and_digest_come_out),
        TEST(money_without_a_record_is_noticed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
