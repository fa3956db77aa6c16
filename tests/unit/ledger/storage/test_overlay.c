#include "ledger/storage/overlay.h"

#include "base/check.h"
#include "tests/support/check.h"
#include "tests/support/ledger_driver.h"
#include "tests/support/view_rig.h"

#include <string.h>

static struct view_rig rig;
static struct overlay overlay; /* over the rig's state */

static int set_up(void **state)
{
    (void)state;
    view_rig_open(&rig);
    const struct command commands[] = {
        make_currency("EUR", 2),
        make_account("alice", "EUR", false, -1),
        make_account("bob", "EUR", false, -1),
        make_payment(1, "alice", "bob", 10),
    };
    for (uint32_t i = 0; i < ARRAY_COUNT(commands); i++) {
        assert_int_equal(view_rig_do(&rig, &commands[i]), CODE_OK);
    }
    overlay_init(&overlay, rig.view);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    overlay_deinit(&overlay);
    view_rig_close(&rig);
    return 0;
}

static struct account account_of(struct view *view, uint64_t number)
{
    struct account account;
    assert_true(state_account(view, number, &account));
    return account;
}

static void write_balance(struct view *view, uint64_t number, u128 credits)
{
    struct account account = account_of(view, number);
    account.credits_posted = u192_of(credits);
    state_account_put(view, &account);
}

static void shows_what_lies_below(void **state)
{
    (void)state;
    struct view *view = &overlay.view;
    uint64_t number = 0;
    uint32_t currency = 0;
    struct payment_seen seen;
    const struct uuid id = uuid_of(1);
    assert_true(state_account_number(view, TEXT("bob"), &number));
    assert_true(number == 2 && u192_low(account_of(view, 2).credits_posted) == 10);
    assert_true(state_currency_number(view, TEXT("EUR"), &currency));
    assert_true(state_payment(view, &id, &seen));
    assert_false(state_account_number(view, TEXT("ghost"), &number));
    assert_int_equal(state_accounts(view), 2);
    assert_true(overlay_empty(&overlay));
}

static void hides_it_where_it_was_written(void **state)
{
    (void)state;
    overlay_begin(&overlay, 1);
    write_balance(&overlay.view, 2, 77);
    assert_true(u192_low(account_of(&overlay.view, 2).credits_posted) == 77);
    assert_true(u192_low(account_of(rig.view, 2).credits_posted) == 10);
    assert_true(overlay_has_room(&overlay, OVERLAY_KEYS_MAX - 1, OVERLAY_KEYS_MAX));
    assert_false(overlay_has_room(&overlay, OVERLAY_KEYS_MAX, 0));
}

static void a_key_leaves_with_the_newest_entry_that_wrote_it(void **state)
{
    (void)state;
    overlay_begin(&overlay, 1);
    write_balance(&overlay.view, 1, 11);
    write_balance(&overlay.view, 2, 12);
    overlay_begin(&overlay, 2);
    write_balance(&overlay.view, 2, 22);
    overlay_release(&overlay, 1);
    assert_true(u192_low(account_of(&overlay.view, 1).credits_posted) == 0); /* as below */
    assert_true(u192_low(account_of(&overlay.view, 2).credits_posted) == 22);
    overlay_release(&overlay, 2);
    assert_true(u192_low(account_of(&overlay.view, 2).credits_posted) == 10);
    assert_true(overlay_empty(&overlay));
}

static void new_accounts_and_currencies_are_found_and_counted(void **state)
{
    (void)state;
    struct view *view = &overlay.view;
    overlay_begin(&overlay, 1);
    struct currency currency = {.number = 2, .code = "USD"};
    state_currency_put(view, &currency);
    struct account account = {.number = 3, .id = "carol", .id_size = 5, .currency = 2};
    state_account_put(view, &account);
    state_reference_put(view, TEXT("ref"), 9);
    uint64_t number = 0;
    uint32_t code = 0;
    uint64_t seq = 0;
    assert_true(state_account_number(view, TEXT("carol"), &number));
    assert_true(state_currency_number(view, TEXT("USD"), &code));
    assert_true(state_reference(view, TEXT("ref"), &seq));
    assert_true(number == 3 && code == 2 && seq == 9);
    assert_int_equal(state_accounts(view), 3);
    assert_int_equal(state_currencies(view), 2);
    assert_int_equal(state_accounts(rig.view), 2);
    assert_false(state_account_number(rig.view, TEXT("carol"), &number));
}

static void keeps_the_forms_of_payments(void **state)
{
    (void)state;
    struct view *view = &overlay.view;
    static char form[1000];
    struct decision decision = {.kind = COMMAND_PAYMENT};
    for (uint64_t i = 0; i < 2000; i++) {
        overlay_begin(&overlay, i / 100);
        memset(form, (int)(i % 251), sizeof(form));
        form[0] = COMMAND_PAYMENT;
        const struct uuid id = uuid_of(100 + i);
        decision.seq = 100 + i;
        decision.code = i % 2 == 0 ? CODE_OK : CODE_OVERFLOW;
        state_record_put(view, (struct text){.data = form, .size = sizeof(form)}, &decision);
        state_payment_id_put(view, &id, decision.seq);
    }
    overlay_release(&overlay, 9); /* the first thousand */
    for (uint64_t i = 0; i < 2000; i++) {
        const struct uuid id = uuid_of(100 + i);
        struct payment_seen seen;
        assert_true(state_payment(view, &id, &seen) == (i >= 1000));
        if (i >= 1000) {
            assert_true(seen.seq == 100 + i);
            assert_int_equal(seen.code, i % 2 == 0 ? CODE_OK : CODE_OVERFLOW);
            memset(form, (int)(i % 251), sizeof(form));
            form[0] = COMMAND_PAYMENT;
            assert_true(seen.command.size == sizeof(form));
            assert_memory_equal(seen.command.data, form, sizeof(form));
        }
    }
    check_ok(view->error);
}

/* ---- against a plain list ------------------------------------------------------------------- */

enum { WALK_KEYS = 40, WALK_ENTRIES_IN_FLIGHT = 4 };

/* A table with rows that come and go: what the overlay must show, and what is applied below. */
struct plain {
    bool there[WALK_KEYS + 1];
    struct digest digests[WALK_KEYS + 1];
};

static void check_row(struct view *view, const struct plain *plain, uint64_t key)
{
    struct digest found;
    const bool there = view->functions->get(view, TABLE_DIGESTS, key_of_number(&key), &found);
    assert_int_equal(there, plain->there[key]);
    assert_true(!there || digest_equal(&found, &plain->digests[key]));
}

static void check_walk(struct view *view, const struct plain *plain)
{
    struct row_key key = {0};
    struct digest found;
    for (uint64_t wanted = 1; wanted <= WALK_KEYS; wanted++) {
        if (plain->there[wanted]) {
            assert_true(view->functions->next(view, TABLE_DIGESTS, &key, &found));
            assert_int_equal(get_u64(key.bytes), wanted);
            assert_true(digest_equal(&found, &plain->digests[wanted]));
        }
    }
    assert_false(view->functions->next(view, TABLE_DIGESTS, &key, &found));
}

static void change(struct view *view, struct plain *plain, uint64_t key,
                   const struct digest *digest)
{
    const struct text text = key_of_number(&key);
    if (plain->there[key]) {
        view->functions->delete (view, TABLE_DIGESTS, text);
    } else {
        view->functions->put(view, TABLE_DIGESTS, text, digest);
        plain->digests[key] = *digest;
    }
    plain->there[key] = !plain->there[key];
}

static void rows_come_and_go_as_in_a_plain_list(void **state)
{
    (void)state;
    struct plain plain = {0};
    struct plain applied = {0};
    uint64_t keys[1000];
    struct digest digests[1000];
    uint64_t random = 88172645463325252U;
    for (uint64_t tag = 0; tag < ARRAY_COUNT(keys); tag++) {
        random ^= random << 13;
        random ^= random >> 7;
        random ^= random << 17;
        keys[tag] = 1 + random % WALK_KEYS;
        digests[tag] = (struct digest){.bytes = {(uint8_t)random, (uint8_t)tag}};
        overlay_begin(&overlay, tag);
        change(&overlay.view, &plain, keys[tag], &digests[tag]);
        check_row(&overlay.view, &plain, keys[tag]);
        check_row(&overlay.view, &plain, 1 + random / WALK_KEYS % WALK_KEYS);
        check_walk(&overlay.view, &plain);
        if (tag >= WALK_ENTRIES_IN_FLIGHT) {
            const uint64_t old = tag - WALK_ENTRIES_IN_FLIGHT;
            change(rig.view, &applied, keys[old], &digests[old]);
            overlay_release(&overlay, old);
            check_walk(&overlay.view, &plain);
        }
    }
    check_ok(overlay.view.error);
}

static void clear_forgets_everything(void **state)
{
    (void)state;
    overlay_begin(&overlay, 3);
    write_balance(&overlay.view, 2, 77);
    struct account account = {.number = 3, .id = "carol", .id_size = 5, .currency = 1};
    state_account_put(&overlay.view, &account);
    overlay_clear(&overlay, rig.view);
    assert_true(u192_low(account_of(&overlay.view, 2).credits_posted) == 10);
    assert_int_equal(state_accounts(&overlay.view), 2);
}

static void an_error_below_is_the_overlays_too(void **state)
{
    (void)state;
    rig.view->error = STATUS_IO;
    struct account account;
    assert_false(state_account(&overlay.view, 1, &account));
    check_status(overlay.view.error, STATUS_IO);
    rig.view->error = STATUS_OK;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(shows_what_lies_below),
        TEST(hides_it_where_it_was_written),
        TEST(a_key_leaves_with_the_newest_entry_that_wrote_it),
        TEST(new_accounts_and_currencies_are_found_and_counted),
        TEST(keeps_the_forms_of_payments),
        TEST(rows_come_and_go_as_in_a_plain_list),
        TEST(clear_forgets_everything),
        TEST(an_error_below_is_the_overlays_too),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
