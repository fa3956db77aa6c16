/* Against a node that answers by a script; tests/cluster/test_cli_batch.py has a real ledger. */
#include "cli/batch/batch_edits.h"

#include "tests/support/check.h"
#include "tests/support/scripted_node.h"

#include <stdio.h>
#include <string.h>

#define CURRENCIES "{\"currencies\":[{\"code\":\"EUR\",\"scale\":2}],\"cursor\":null,\"seq\":9}"

static struct script script;
static struct listener listener;
static struct batch_file file;
static struct script_console console;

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

/* Compares a file with what a node says was paid under its name: a result a line. */
static enum client_exit find(const char *lines, const char *steps, const char *results)
{
    const struct batch_options options = {.name = "n", .scale = scale_of, .currency = currency_of};
    char error[BATCH_ERROR_BYTES];
    char text[512];
    (void)snprintf(text, sizeof(text), "debit,credit,amount,currency,reference\n%s", lines);
    script = (struct script){.steps = steps, .results = results};
    listener_open(&listener, script_serve, &script);
    check_ok(batch_file_parse(&file, text_of(text), &options, error));
    script_console_open(&console, &listener);
    const enum client_exit end = batch_edits_find(&console.console, &file, "n");
    batch_file_deinit(&file);
    script_console_close(&console);
    listener_close(&listener);
    return end;
}

#define LEG(debit, credit, amount)                                                                 \
    "{\"debit\":\"" debit "\",\"credit\":\"" credit "\",\"amount\":\"" amount                      \
    "\",\"currency\":\"EUR\""
#define PAYMENT(digit, status, legs)                                                               \
    "{\"id\":\"5a5a5a5a-5a5a-8000-8000-00000000000" digit "\",\"status\":\"" status                \
    "\",\"time\":\"2026-12-22T10:11:12.123456789Z\",\"legs\":[" legs "]}"
#define LAST_PAGE(payments) "{\"payments\":[" payments "],\"cursor\":null,\"seq\":9}\n" CURRENCIES

static void what_is_paid_and_gone_is_asked_for_where_something_is_new(void **state)
{
    (void)state;
    const char *paid = LAST_PAGE(PAYMENT("1", "posted", LEG("a", "b", "100") "}"));
    assert_int_equal(find("a,b,1.00,EUR,\na,b,2.00,EUR,\n", "yy", paid), CLIENT_DONE);
    assert_int_equal(find("a,b,1.00,EUR,r\na,b,1.00,EUR,r\n", "yy", paid), CLIENT_USAGE);
    assert_non_null(strstr(console.errors, "   2  a -> b 1.00 EUR, r\n   3  a -> b"));
    assert_non_null(strstr(console.errors, "a -> b 1.00 EUR            2026-12-22T10:11:12  5a5a"));
    /* They need have nothing in common: who corrects a payee corrects the reference, too. */
    assert_int_equal(find("c,d,2.00,EUR,r\n", "yy", paid), CLIENT_USAGE);
}

static void a_line_that_was_refused_is_not_paid(void **state)
{
    (void)state;
    const char *both = LAST_PAGE(PAYMENT("1", "posted", LEG("a", "b", "100") "}") "," PAYMENT(
        "2", "refused", LEG("a", "b", "200") "}"));
    assert_int_equal(find("a,b,2.00,EUR,\n", "yy", both), CLIENT_USAGE);
    assert_int_equal(find("a,b,1.00,EUR,\na,b,2.00,EUR,\n", "yy", both), CLIENT_DONE);
    assert_int_equal(find("a,b,1.00,EUR,\n", "yy", both), CLIENT_DONE);
}

static void of_equal_lines_the_last_are_new(void **state)
{
    (void)state;
    const char *paid = LAST_PAGE(PAYMENT("1", "posted", LEG("a", "b", "100") "}") "," PAYMENT(
        "2", "posted", LEG("a", "b", "200") "}"));
    assert_int_equal(find("a,b,1.00,EUR,\na,b,1.00,EUR,\n", "yy", paid), CLIENT_USAGE);
    assert_null(strstr(console.errors, "   2  a -> b"));
    assert_non_null(strstr(console.errors, "   3  a -> b 1.00 EUR"));
}

static void money_that_did_not_move_is_not_missed(void **state)
{
    (void)state;
    const char *refused = LAST_PAGE(PAYMENT("1", "refused", LEG("a", "b", "100") "}"));
    assert_int_equal(find("a,b,2.00,EUR,\n", "yy", refused), CLIENT_DONE);
    const char *back =
        LAST_PAGE(PAYMENT("1", "posted", LEG("a", "b", "100") ",\"refunded\":\"100\"}"));
    assert_int_equal(find("a,b,2.00,EUR,\n", "yy", back), CLIENT_DONE);
    const char *part =
        LAST_PAGE(PAYMENT("1", "posted", LEG("a", "b", "100") ",\"refunded\":\"99\"}"));
    assert_int_equal(find("a,b,2.00,EUR,\n", "yy", part), CLIENT_USAGE);
}

static void all_pages_are_read(void **state)
{
    (void)state;
    const char *pages = "{\"payments\":[],\"cursor\":\"7\",\"seq\":9}\n" LAST_PAGE(
        PAYMENT("1", "posted", LEG("a", "b", "100") "}"));
    assert_int_equal(find("a,b,2.00,EUR,\n", "yyy", pages), CLIENT_USAGE);
    /* SHA-256 of "n" */
    assert_non_null(strstr(script_request(&script, 0), "\"prefix\":\"1b16b1df-538b-8\""));
    assert_non_null(strstr(script_request(&script, 1), "\"cursor\":\"7\",\"min_seq\":9"));
    assert_int_equal(find("a,b,2.00,EUR,\n", "f", pages), CLIENT_REFUSED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_paid_and_gone_is_asked_for_where_something_is_new),
        cmocka_unit_test(a_line_that_was_refused_is_not_paid),
        cmocka_unit_test(of_equal_lines_the_last_are_new),
        cmocka_unit_test(money_that_did_not_move_is_not_missed),
        cmocka_unit_test(all_pages_are_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
