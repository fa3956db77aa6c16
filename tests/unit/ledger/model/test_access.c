/* Which accounts a pattern takes, and which senders there may be. */
#include "ledger/model/access.h"

#include "tests/support/check.h"

static void a_pattern_is_an_account_or_the_beginning_of_some(void **state)
{
    (void)state;
    static const struct {
        const char *pattern;
        bool valid;
    } cases[] = {
        {"*", true},
        {"shop", true},
        {"customer:*", true},
        {"a.*", true},
        {"a_*", true},
        {"a-*", true},
        {":*", true},
        {"", false},
        {"shop*", false},
        {"a*b", false},
        {"**", false},
        {"*:", false},
        {"customer:**", false},
        {"cust omer:*", false},
        {"7*", false},
    };
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        if (pattern_valid(text_of(cases[i].pattern)) != cases[i].valid) {
            fail_msg("%s", cases[i].pattern);
        }
    }
    char longest[ACCOUNT_ID_BYTES_MAX + 2];
    memset(longest, ':', sizeof(longest));
    longest[ACCOUNT_ID_BYTES_MAX - 1] = '*';
    assert_true(pattern_valid((struct text){longest, ACCOUNT_ID_BYTES_MAX}));
    longest[ACCOUNT_ID_BYTES_MAX - 1] = ':';
    longest[ACCOUNT_ID_BYTES_MAX] = '*';
    assert_false(pattern_valid((struct text){longest, ACCOUNT_ID_BYTES_MAX + 1}));
}

static void a_pattern_takes_what_lies_under_it(void **state)
{
    (void)state;
    static const struct {
        const char *pattern, *account;
        bool taken;
    } cases[] = {
        {"shop", "shop", true},       {"shop", "shopping", false}, {"shop", "shop:1", false},
        {"shop:*", "shop:1", true},   {"shop:*", "shop", false},   {"shop:*", "shopping", false},
        {"shop:*", "shop:1:2", true}, {"*", "anything", true},     {"shop", "sho", false},
    };
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        if (pattern_takes(text_of(cases[i].pattern), text_of(cases[i].account)) != cases[i].taken) {
            fail_msg("%s %s", cases[i].pattern, cases[i].account);
        }
    }
}

static void a_sender_is_nobody_a_user_or_a_node(void **state)
{
    (void)state;
    static const struct {
        struct sender sender;
        bool valid;
    } cases[] = {
        {{0, 0}, true},
        {{7, 1}, true},
        {{0, 1}, false},
        {{7, 0}, false},
        {{USER_LOCAL, 1}, false},
        {{USER_LOCAL + 3, 0}, true},
        {{USER_LOCAL + 3, 1}, false},
        {{USER_LOCAL + NODE_ID_MAX + 1, 0}, false},
        {{7, (uint64_t)UINT32_MAX + 1}, false},
    };
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        assert_int_equal(sender_valid(&cases[i].sender), cases[i].valid);
    }
}

static void keys_are_found_by_their_numbers(void **state)
{
    (void)state;
    const struct user user = {.keys_made = 9, .keys_count = 2, .keys = {{3, 50}, {9, 60}}};
    assert_int_equal(user_key_find(&user, 9)->until_ns, 60);
    assert_null(user_key_find(&user, 4));
    assert_null(user_key_find(&user, 0));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_pattern_is_an_account_or_the_beginning_of_some),
        cmocka_unit_test(a_pattern_takes_what_lies_under_it),
        cmocka_unit_test(a_sender_is_nobody_a_user_or_a_node),
        cmocka_unit_test(keys_are_found_by_their_numbers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
