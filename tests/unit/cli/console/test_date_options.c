/* --month and --year. tests/cluster/test_books.py covers what needs a ledger. */
#include "cli/console/date_options.h"

#include "tests/support/check.h"

static const struct option options[] = {{"--month", "YYYY-MM", false, ""},
                                        {"--year", "YYYY", false, ""},
                                        {"--from", "DATE", false, ""},
                                        {"--to", "DATE", false, ""},
                                        OPTIONS_END};

/* `from` is NULL if the value must be rejected. */
static void expands(const struct option *option, const char *value, const char *from,
                    const char *to)
{
    static const struct verb verb = {.name = "test", .words = "", .options = options};
    char message[512] = "";
    struct date_options room;
    struct console console = {.verb = &verb,
                              .books.known = true,
                              .errors = fmemopen(message, sizeof(message), "w"),
                              .args = {.options = {{option, value}}, .options_count = 1}};
    assert_int_equal(date_options_prepare(&console, &room),
                     from != NULL ? CLIENT_DONE : CLIENT_USAGE);
    if (from != NULL) {
        assert_string_equal(args_value(&console.args, "--from", 0), from);
        assert_string_equal(args_value(&console.args, "--to", 0), to);
    }
    (void)fclose(console.errors);
}

static void a_period_has_all_its_days(void **state)
{
    (void)state;
    expands(&options[0], "2026-11", "2026-11-01", "2026-11-30");
    expands(&options[0], "2028-02", "2028-02-01", "2028-02-29");
    expands(&options[0], "2261-12", "2261-12-01", "2261-12-31");
    expands(&options[1], "1970", "1970-01-01", "1970-12-31");
    static const char *const others[] = {"2026-13",    "2026-00", "2026-1", "202612", "",
                                         "2026-12-01", "abcd-ef", "1969",   "26"};
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        expands(&options[0], others[i], NULL, NULL);
        expands(&options[1], others[i], NULL, NULL);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_period_has_all_its_days)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
