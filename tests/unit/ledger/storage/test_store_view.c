/* The view of the store: what was put is found. */
#include "tests/support/forms.h"
#include "tests/support/store_rig.h"

static void check_currency(const struct currency *found, const struct currency *wanted)
{
    assert_int_equal(found->number, wanted->number);
    assert_string_equal(found->code, wanted->code);
    assert_int_equal(found->scale, wanted->scale);
    assert_true(found->seq == wanted->seq && found->term == wanted->term);
    assert_true(found->time_ns == wanted->time_ns);
    assert_true(u192_low(found->debits_posted) == u192_low(wanted->debits_posted));
    assert_true(u192_low(found->credits_posted) == u192_low(wanted->credits_posted));
    assert_true(u192_low(found->debits_held) == u192_low(wanted->debits_held));
    assert_true(u192_low(found->credits_held) == u192_low(wanted->credits_held));
    assert_true(found->accounts_count == wanted->accounts_count);
}

static void the_view_finds_what_it_was_given(void **state)
{
    struct store_rig *rig = *state;
    struct store_txn *txn;
    struct store_view store_view;
    struct view *view = &store_view.view;
    check_ok(store_write_begin(rig->store, &txn));
    check_ok(store_view_init(&store_view, txn));
    uint64_t number = 0;
    uint32_t currency_number = 0;
    struct account account;
    struct currency currency;
    assert_false(state_account_number(view, TEXT("alice"), &number));
    assert_false(state_account(view, 1, &account));
    assert_false(state_currency_number(view, TEXT("EUR"), &currency_number));
    assert_false(state_currency(view, 1, &currency));
    assert_false(state_reference(view, TEXT("r 1"), &number));

    const struct currency wanted_currency = store_rig_euro();
    state_currency_put(view, &wanted_currency);
    struct account alice = store_rig_account(1, "alice");
    const struct account bob = store_rig_account(2, "bob");
    state_account_put(view, &alice);
    state_account_put(view, &bob);
    alice.credits_posted = u192_of(77);
    alice.entries_count++;
    state_account_put(view, &alice);
    state_reference_put(view, TEXT("r 1"), 42);
    assert_int_equal(state_accounts(view), 2);
    assert_int_equal(state_currencies(view), 1);
    assert_true(state_account_number(view, TEXT("bob"), &number));
    assert_int_equal(number, 2);
    assert_true(state_account(view, 1, &account));
    store_rig_check_account(&account, &alice);
    assert_true(state_account(view, 2, &account));
    store_rig_check_account(&account, &bob);
    assert_true(state_currency_number(view, TEXT("EUR"), &currency_number));
    assert_int_equal(currency_number, 1);
    assert_true(state_currency(view, 1, &currency));
    check_currency(&currency, &wanted_currency);
    assert_true(state_reference(view, TEXT("r 1"), &number));
    assert_int_equal(number, 42);
    check_ok(view->error);
    store_view_deinit(&store_view);
}

static void payments_are_found_by_id_and_seq(void **state)
{
    struct store_rig *rig = *state;
    struct store_txn *txn;
    struct store_view view;
    struct uuid ids[3];
    check_ok(store_write_begin(rig->store, &txn));
    check_ok(store_view_init(&view, txn));
    for (uint64_t seq = 1; seq <= 3; seq++) {
        store_rig_record(&view, seq, &ids[seq - 1]);
        /* What the digest covers is what is stored. */
        struct text bytes;
        check_ok(view.view.error);
        check_ok(store_record_bytes(txn, seq, &bytes));
        assert_int_equal(bytes.size, view.view.record.size);
        assert_memory_equal(bytes.data, view.view.record.data, bytes.size);
    }
    struct payment_seen seen;
    assert_true(state_payment(&view.view, &ids[1], &seen));
    assert_int_equal(seen.seq, 2);
    assert_int_equal(seen.code, CODE_ACCOUNT_NOT_FOUND);
    struct record record;
    uint64_t seq;
    check_ok(store_record(txn, 2, &record));
    assert_true(text_equal(record.form, seen.command));
    assert_true(uuid_equal(&record.id, &ids[1]));
    assert_int_equal(record.decision.field, FIELD_DEBIT);
    check_ok(store_payment_seq(txn, &ids[2], &seq));
    assert_int_equal(seq, 3);
    check_status(store_record(txn, 4, &record), STATUS_NOT_FOUND);
    check_status(store_payment_seq(txn, &(struct uuid){.bytes = {7}}, &seq), STATUS_NOT_FOUND);
    store_view_deinit(&view);
}

static void a_second_record_under_a_seq_or_id_is_an_error(void **state)
{
    struct store_rig *rig = *state;
    struct store_txn *txn;
    struct store_view view;
    struct uuid id;
    struct account account;
    check_ok(store_write_begin(rig->store, &txn));
    check_ok(store_view_init(&view, txn));
    const struct account alice = store_rig_account(1, "alice");
    state_account_put(&view.view, &alice);
    store_rig_record(&view, 5, &id);
    check_ok(view.view.error);
    store_rig_record(&view, 4, &id);
    check_status(view.view.error, STATUS_CORRUPT);
    /* From then on the view knows nothing and changes nothing. */
    assert_false(state_account(&view.view, 1, &account));
    const struct account bob = store_rig_account(2, "bob");
    state_account_put(&view.view, &bob);
    assert_int_equal(state_accounts(&view.view), 1);
    check_status(store_account(txn, 2, &account), STATUS_NOT_FOUND);
    store_view_deinit(&view);
}

int main(void)
{
#define STORE_TEST(test)                                                                           \
    cmocka_unit_test_setup_teardown(test, store_rig_set_up, store_rig_tear_down)
    const struct CMUnitTest tests[] = {
        STORE_TEST(the_view_finds_what_it_was_given),
        STORE_TEST(payments_are_found_by_id_and_seq),
        STORE_TEST(a_second_record_under_a_seq_or_id_is_an_error),
    };
#undef STORE_TEST
    return cmocka_run_group_tests(tests, NULL, NULL);
}
