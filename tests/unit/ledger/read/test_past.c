/* Points in time, and how an account's history is walked to them. */
#include "ledger/read/past.h"

#include "base/check.h"
#include "ledger/engine/internal.h"
#include "tests/support/bank_rig.h"
#include "tests/support/check.h"

enum { PAYMENTS = 5000, LOOKED_MAX = 120 };

static struct store_txn *txn;
static struct position position;

/* bank pays bob 1 in each payment from seq 7 on; every tenth pays him a second time in it. */
static int set_up(void **state)
{
    assert_int_equal(bank_set_up(state), 0);
    struct command *commands = calloc(PAYMENTS, sizeof(*commands));
    assert_non_null(commands);
    for (uint32_t i = 0; i < PAYMENTS; i++) {
        commands[i] = make_payment(10 + i, "bank", "bob", 1);
        if (i % 10 == 9) {
            add_leg(&commands[i], "bank", "bob", 1);
        }
    }
    struct call *call = call_make(REQUEST_INDEPENDENT, commands, PAYMENTS);
    driver_call(&driver, call);
    call_free(call);
    free(commands);
    check_ok(ledger_commit(driver.ledger));
    check_ok(store_read_begin(driver.ledger->store, &txn));
    check_ok(store_position(txn, &position));
    return 0;
}

static int tear_down(void **state)
{
    store_read_end(txn);
    return bank_tear_down(state);
}

static struct account account_of(const char *id)
{
    uint64_t number = 0;
    struct account account;
    check_ok(store_account_number(txn, text_of(id), &number));
    check_ok(store_account(txn, number, &account));
    return account;
}

static uint64_t seq_at(struct point point)
{
    uint64_t seq = UINT64_MAX;
    check_ok(past_seq(txn, &position, &point, &seq));
    return seq;
}

static void a_time_is_just_before_the_first_command_at_it_or_later(void **state)
{
    (void)state;
    struct record record;
    check_ok(store_record(txn, 4, &record));
    const int64_t time_ns = record.decision.time_ns; /* of seq 4 alone */
    assert_true(seq_at((struct point){.kind = POINT_TIME, .time_ns = time_ns}) == 3);
    assert_true(seq_at((struct point){.kind = POINT_TIME, .time_ns = time_ns + 1}) == 4);
    assert_true(seq_at((struct point){.kind = POINT_TIME, .time_ns = 0}) == 0);
    assert_true(seq_at((struct point){.kind = POINT_TIME, .time_ns = INT64_MAX}) == position.seq);
    /* Commands of one entry have one time: all of them, or none. */
    check_ok(store_record(txn, position.seq, &record));
    const struct point last = {.kind = POINT_TIME, .time_ns = record.decision.time_ns};
    const uint64_t before = seq_at(last);
    check_ok(store_record(txn, before, &record));
    assert_true(record.decision.time_ns < last.time_ns);
    check_ok(store_record(txn, before + 1, &record));
    assert_true(record.decision.time_ns == last.time_ns);
}

static void a_seq_is_just_after_it_and_never_beyond_now(void **state)
{
    (void)state;
    assert_true(seq_at((struct point){.kind = POINT_SEQ, .seq = 0}) == 0);
    assert_true(seq_at((struct point){.kind = POINT_SEQ, .seq = 7}) == 7);
    assert_true(seq_at((struct point){.kind = POINT_SEQ, .seq = SEQ_MAX}) == position.seq);
    assert_true(seq_at((struct point){.kind = POINT_NOW}) == position.seq);
}

static void accounts_are_counted_as_of_a_seq(void **state)
{
    (void)state;
    static const uint64_t counts[] = {0, 0, 1, 2, 3, 4, 4};
    for (uint64_t seq = 0; seq < ARRAY_COUNT(counts); seq++) {
        uint64_t count = UINT64_MAX;
        check_ok(past_accounts(txn, &position, seq, &count));
        assert_true(count == counts[seq]);
    }
}

/* Each payment, by its seq and by its entries, in few steps. */
static void every_moment_of_a_history_is_found(void **state)
{
    (void)state;
    const struct account bob = account_of("bob");
    uint32_t most = 0;
    uint64_t entries = 0;
    for (uint64_t seq = 5; seq <= position.seq; seq++) {
        struct visit visit;
        uint32_t looked = 0;
        const uint64_t payment = seq - 7;
        const uint64_t added = seq < 7 ? 0 : payment % 10 == 9 ? 2 : 1;
        entries += added;
        check_ok(past_at_seq(txn, &bob, seq, &visit, &looked));
        assert_true(visit.seq == (seq < 7 ? 0 : seq));
        assert_true(visit.last == entries && visit.posted == (i128)entries);
        most = looked > most ? looked : most;
        for (uint64_t number = entries; number > entries - added; number--) {
            check_ok(past_at_entry(txn, &bob, number, &visit, &looked));
            assert_true(visit.seq == seq && visit.first == entries - added + 1);
        }
    }
    assert_true(entries == bob.entries_count);
    assert_in_range(most, 10, LOOKED_MAX);
}

static void a_payment_of_others_is_not_found(void **state)
{
    (void)state;
    struct visit visit;
    const struct account bob = account_of("bob");
    check_status(past_visit(txn, bob.number, 6, &visit), STATUS_NOT_FOUND); /* alice's */
    check_status(past_visit(txn, bob.number, 2, &visit), STATUS_NOT_FOUND); /* no payment */
    check_status(past_visit(txn, bob.number, position.seq + 1, &visit), STATUS_NOT_FOUND);
    check_ok(past_visit(txn, bob.number, 7, &visit));
    assert_true(visit.previous_seq == 0 && visit.first == 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_time_is_just_before_the_first_command_at_it_or_later),
        cmocka_unit_test(a_seq_is_just_after_it_and_never_beyond_now),
        cmocka_unit_test(accounts_are_counted_as_of_a_seq),
        cmocka_unit_test(every_moment_of_a_history_is_found),
        cmocka_unit_test(a_payment_of_others_is_not_found),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
