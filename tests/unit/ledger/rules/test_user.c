/* What users are made of, what may be changed, and that nobody is locked out. */
#include "ledger/api/user_shown.h"
#include "ledger/model/user_row.h"

#include "base/check.h"
#include "tests/support/driver_fixture.h"
#include "tests/support/users_rig.h"

#include <stdio.h>

static struct outcome outcome;

static int set_up(void **state)
{
    (void)state;
    driver_open(&driver);
    driver_lead(&driver);
    driver_make_bank(&driver);
    return 0;
}

static enum code do_it(struct command command)
{
    return driver_do(&driver, &command, &outcome);
}

static struct user user_of_all(void)
{
    struct user user = {.number = 7,
                        .id = "carol",
                        .id_size = 5,
                        .role = ROLE_OPERATE,
                        .frozen = true,
                        .seq = 3,
                        .term = 2,
                        .time_ns = 1000,
                        .changed_seq = 9,
                        .maker = 2,
                        .rate = 5,
                        .keys_made = 9,
                        .keys_count = 2,
                        .keys = {{2, 50}, {9, INT64_MAX}},
                        .patterns_count = 2,
                        .pattern_sizes = {5, 7},
                        .patterns = {"carol", "carol:*"}};
    return user;
}

static void a_row_keeps_all_and_damage_is_seen(void **state)
{
    (void)state;
    const struct user user = user_of_all();
    struct user back;
    uint8_t row[USER_ROW_BYTES_MAX];
    uint8_t again[USER_ROW_BYTES_MAX];
    const struct text text = {.data = (const char *)row, .size = user_row_write(row, &user)};
    check_ok(user_row_read(text, 7, &back));
    assert_int_equal(user_row_write(again, &back), text.size);
    assert_memory_equal(again, row, text.size);
    assert_true(back.frozen && back.role == ROLE_OPERATE && back.keys[1].until_ns == INT64_MAX);
    for (size_t size = 0; size < text.size; size++) {
        check_status(user_row_read((struct text){text.data, size}, 7, &back), STATUS_CORRUPT);
    }
    static const struct {
        size_t at;
        uint8_t value;
    } damages[] = {{0, 8},  {1, 9},  {2, 9},  {3, 0},  {4, 8},   {8, 0},
                   {32, 1}, {47, 1}, {48, 7}, {52, 9}, {77, '*'}};
    for (size_t i = 0; i < ARRAY_COUNT(damages); i++) {
        (void)user_row_write(row, &user);
        row[damages[i].at] = damages[i].value;
        if (user_row_read(text, 7, &back) != STATUS_CORRUPT) {
            fail_msg("byte %zu", damages[i].at);
        }
    }
}

static void keys_and_access_have_rows(void **state)
{
    (void)state;
    uint8_t row[ACCESS_ROW_BYTES_MAX];
    struct key_owner owner = {.user = 7, .key = 2, .seq = 5};
    struct text text = {.data = (const char *)row, .size = key_row_write(row, &owner)};
    owner = (struct key_owner){0};
    check_ok(key_row_read(text, &owner));
    assert_true(owner.user == 7 && owner.key == 2 && owner.seq == 5);
    row[4] = 0;
    check_status(key_row_read(text, &owner), STATUS_CORRUPT);
    text.size--;
    check_status(key_row_read(text, &owner), STATUS_CORRUPT);
    struct access_rules rules = {.closed = true, .admins_count = 2, .admins = {3, 9}};
    text.size = access_row_write(row, &rules);
    check_ok(access_row_read(text, &rules));
    assert_true(rules.closed && rules.admins_count == 2 && rules.admins[1] == 9);
    row[0] = 2;
    check_status(access_row_read(text, &rules), STATUS_CORRUPT);
    row[0] = 0;
    text.size--;
    check_status(access_row_read(text, &rules), STATUS_CORRUPT);
}

static void answers_show_users_and_access(void **state)
{
    (void)state;
    const struct user user = user_of_all();
    const struct access_shown access = {
        .closed = true, .admins_count = 2, .admins = {TEXT("ann"), TEXT("ben")}};
    struct user back;
    struct access_shown access_back;
    struct buffer out;
    buffer_init(&out, 4096);
    struct text maker = TEXT("carol");
    user_shown_write(&out, &user, maker);
    const size_t user_size = out.size;
    access_shown_write(&out, &access);
    struct reader reader = reader_of(out.data, out.size);
    check_ok(user_shown_read(&reader, &back, &maker));
    check_ok(access_shown_read(&reader, &access_back));
    assert_true(back.number == 7 && back.keys_count == 2 && reader_left(&reader) == 0);
    assert_true(access_back.closed && text_equal(access_back.admins[1], TEXT("ben")));
    for (size_t size = 0; size < out.size; size++) {
        reader = reader_of(out.data, size);
        const enum status status = user_shown_read(&reader, &back, &maker);
        check_status(status, size < user_size ? STATUS_INVALID : STATUS_OK);
        if (status == STATUS_OK) {
            check_status(access_shown_read(&reader, &access_back), STATUS_INVALID);
        }
    }
    buffer_deinit(&out);
}

static void a_user_is_made_once(void **state)
{
    (void)state;
    assert_int_equal(do_it(make_user("ann", ROLE_PAY, "alice")), CODE_OK);
    const uint64_t seq = outcome.seq;
    assert_int_equal(do_it(make_frozen("ann", true)), CODE_OK);
    assert_int_equal(do_it(make_user("ann", ROLE_PAY, "alice")), CODE_OK);
    assert_true(outcome.replayed && outcome.seq == seq);
    assert_int_equal(do_it(make_user("ann", ROLE_PAY, "alice,bob")), CODE_ALREADY_EXISTS);
    assert_int_equal(outcome.field, FIELD_ACCOUNTS);
    assert_int_equal(do_it(make_user("ann", ROLE_READ, "alice")), CODE_ALREADY_EXISTS);
    assert_int_equal(outcome.field, FIELD_ROLE);
    struct command ben = make_user("ben", ROLE_PAY, NULL);
    ben.user_create.fingerprint = fingerprint_of("ann"); /* her key */
    assert_int_equal(do_it(ben), CODE_ALREADY_EXISTS);
    assert_int_equal(outcome.field, FIELD_FINGERPRINT);
}

static void nobody_gets_more_because_a_field_was_forgotten(void **state)
{
    (void)state;
    struct command command = make_user("alice", ROLE_PAY, NULL);
    command.user_create.has_role = false;
    command.user_create.role = 0;
    assert_int_equal(do_it(command), CODE_OK);
    assert_int_equal(do_it(sent_by(make_payment(100, "alice", "bob", 1), 1, 1)), CODE_OK);
    assert_int_equal(do_it(sent_by(make_payment(101, "bob", "alice", 1), 1, 1)), CODE_NOT_ALLOWED);
}

static void the_last_administrator_stays(void **state)
{
    (void)state;
    struct command demote = make_frozen("ann", false);
    demote.user_update.has_frozen = false;
    demote.user_update.has_role = true;
    demote.user_update.role = ROLE_PAY;
    assert_int_equal(do_it(make_access(true)), CODE_LAST_ADMIN);
    assert_int_equal(do_it(make_user("ann", ROLE_ADMIN, NULL)), CODE_OK);
    assert_int_equal(do_it(make_frozen("ann", true)), CODE_LAST_ADMIN);
    assert_int_equal(do_it(demote), CODE_LAST_ADMIN);
    assert_int_equal(do_it(make_key_end("ann", 1)), CODE_LAST_ADMIN);
    /* A key with an end is no way back for good. */
    struct command key = make_key("ann", "second");
    key.key_create.has_until = true;
    key.key_create.until_ns = INT64_MAX - 1;
    assert_int_equal(do_it(key), CODE_OK);
    assert_int_equal(do_it(make_key_end("ann", 1)), CODE_LAST_ADMIN);
    assert_int_equal(do_it(make_user("ben", ROLE_ADMIN, NULL)), CODE_OK);
    assert_int_equal(do_it(demote), CODE_OK);
    assert_int_equal(do_it(make_frozen("ben", true)), CODE_LAST_ADMIN);
    assert_int_equal(do_it(make_access(true)), CODE_OK);
}

static void there_are_so_many_administrators(void **state)
{
    (void)state;
    char id[8];
    for (int i = 0; i < ADMINS_MAX; i++) {
        (void)snprintf(id, sizeof(id), "a%d", i);
        assert_int_equal(do_it(make_user(id, ROLE_ADMIN, NULL)), CODE_OK);
    }
    assert_int_equal(do_it(make_user("one-more", ROLE_ADMIN, NULL)), CODE_TOO_MANY);
    assert_int_equal(do_it(make_user("one-more", ROLE_PAY, NULL)), CODE_OK);
    struct command promote = make_frozen("one-more", false);
    promote.user_update.has_role = true;
    promote.user_update.role = ROLE_ADMIN;
    assert_int_equal(do_it(promote), CODE_TOO_MANY);
    assert_int_equal(do_it(make_access(true)), CODE_OK); /* and its answer names them all */
}

static void a_late_retry_thaws_nobody(void **state)
{
    (void)state;
    assert_int_equal(do_it(make_user("ann", ROLE_PAY, NULL)), CODE_OK);
    const uint64_t made = outcome.seq;
    assert_int_equal(do_it(make_frozen("ann", true)), CODE_OK);
    struct command thaw = make_frozen("ann", false);
    thaw.user_update.has_if_seq = true;
    thaw.user_update.if_seq = made;
    assert_int_equal(do_it(thaw), CODE_CHANGED_MEANWHILE);
    assert_true(outcome.original.seq == made + 1 && outcome.field == FIELD_IF_SEQ);
    thaw.user_update.if_seq = made + 1;
    assert_int_equal(do_it(thaw), CODE_OK);
    assert_int_equal(do_it(make_frozen("ghost", true)), CODE_NOT_FOUND);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_row_keeps_all_and_damage_is_seen),
        cmocka_unit_test(keys_and_access_have_rows),
        cmocka_unit_test(answers_show_users_and_access),
        cmocka_unit_test_setup_teardown(a_user_is_made_once, set_up, tear_down),
        cmocka_unit_test_setup_teardown(nobody_gets_more_because_a_field_was_forgotten, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(the_last_administrator_stays, set_up, tear_down),
        cmocka_unit_test_setup_teardown(there_are_so_many_administrators, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_late_retry_thaws_nobody, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
