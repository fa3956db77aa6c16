#include "cli/commands/verbs.h"

#include "base/check.h"
#include "ledger/model/commands.h"
#include "tests/support/check.h"

#include <string.h>

static char account[] = "account";
static char get[] = "get";
static char pay[] = "pay";
static char alice[] = "alice";

static void test_commands_are_found_by_one_or_two_words(void **state)
{
    (void)state;
    int used = 0;
    struct command_verb made;
    const struct verb *verb = verb_find((char *[]){account, get, alice}, 3, &used, &made);
    assert_non_null(verb);
    assert_string_equal(verb->name, "account get");
    assert_int_equal(used, 2);
    verb = verb_find((char *[]){pay, alice}, 2, &used, &made);
    assert_non_null(verb);
    assert_string_equal(verb->name, "pay");
    assert_int_equal(used, 1);
    assert_null(verb_find((char *[]){account}, 1, &used, &made));
    assert_null(verb_find((char *[]){account, alice}, 2, &used, &made));
    assert_null(verb_find(NULL, 0, &used, &made));
}

static void test_every_command_has_help(void **state)
{
    (void)state;
    uint32_t count = 0;
    const struct verb *verbs = verb_table(&count);
    assert_true(count > 0);
    for (uint32_t i = 0; i < count; i++) {
        char text[8192] = "";
        FILE *out = fmemopen(text, sizeof(text), "w");
        assert_non_null(out);
        assert_true(verb_help(out, verbs[i].name));
        assert_int_equal(fclose(out), 0);
        assert_non_null(strstr(text, verbs[i].summary));
        for (const struct option *option = verbs[i].options; option->name != NULL; option++) {
            assert_non_null(strstr(text, option->name));
        }
        assert_true(verbs[i].words_min <= verbs[i].words_max);
        assert_true(verbs[i].words_max <= CLIENT_WORDS_MAX);
    }
}

static void test_help_knows_groups_and_refuses_the_rest(void **state)
{
    (void)state;
    char text[32768] = "";
    FILE *out = fmemopen(text, sizeof(text), "w");
    assert_non_null(out);
    assert_true(verb_help(out, "account"));
    assert_false(verb_help(out, "accoun"));
    assert_false(verb_help(out, "account shut"));
    assert_true(verb_help(out, NULL));
    assert_int_equal(fclose(out), 0);
    assert_non_null(strstr(text, "payledger account open"));
    assert_non_null(strstr(text, "payledger account list"));
}

/* `pay`, and where a key is drawn or kept. */
static bool has_its_own(uint32_t kind)
{
    return kind == COMMAND_PAYMENT || kind == COMMAND_USER_CREATE || kind == COMMAND_KEY_CREATE ||
           kind == COMMAND_ACCESS_SET || kind == COMMAND_MANDATE_CREATE ||
           kind == COMMAND_RULE_CREATE || kind == COMMAND_METADATA_ERASE ||
           kind == COMMAND_PERIOD_SET;
}

/* A command that is new in the ledger's table is there without another line. */
static void test_the_ledgers_commands_are_verbs(void **state)
{
    (void)state;
    for (uint32_t kind = 1; kind < COMMAND_KINDS; kind++) {
        char method[64];
        struct command_verb made;
        int used = 0;
        (void)snprintf(method, sizeof(method), "%s", command_row(kind)->method);
        char *words[] = {method, strchr(method, '.') + 1};
        words[1][-1] = '\0';
        const struct verb *verb = verb_find(words, 2, &used, &made);
        if (!has_its_own(kind) && (verb == NULL || verb->run != command_run)) {
            fail_msg("there is no `payledger %s %s`", words[0], words[1]);
        }
    }
}

/* `pay` has a line of its own for each field. */
static void test_pay_knows_all_fields_of_a_payment(void **state)
{
    (void)state;
    /* What follows another payment has a verb of its own. Conditions are --if-*. */
    static const char *const words[] = {"debit",   "credit",     "amount",       "currency",
                                        "legs",    "refund",     "amounts",      "hold_seconds",
                                        "capture", "release",    "force",        "keep",
                                        "raise",   "conditions", "all_captures", "lower"};
    const struct command_row *row = command_row(COMMAND_PAYMENT);
    struct command_verb made;
    int used = 0;
    const struct verb *verb = verb_find((char *[]){pay}, 1, &used, &made);
    for (uint32_t i = 0; i < row->fields_count; i++) {
        char name[64];
        bool known = false;
        (void)snprintf(name, sizeof(name), "--%s", row->fields[i].name);
        for (char *at = name; *at != '\0'; at++) {
            *at = *at == '_' ? '-' : *at;
        }
        for (size_t word = 0; word < ARRAY_COUNT(words); word++) {
            known = known || strcmp(words[word], row->fields[i].name) == 0;
        }
        for (const struct option *option = verb->options; option->name != NULL; option++) {
            known = known || strcmp(option->name, name) == 0;
        }
        if (!known) {
            fail_msg("`payledger pay` has no %s", name);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_commands_are_found_by_one_or_two_words),
        cmocka_unit_test(test_every_command_has_help),
        cmocka_unit_test(test_help_knows_groups_and_refuses_the_rest),
        cmocka_unit_test(test_the_ledgers_commands_are_verbs),
        cmocka_unit_test(test_pay_knows_all_fields_of_a_payment),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
