/* Which known name a mistyped one suggests. */
#include "base/text/nearest.h"

#include "tests/support/check.h"

static void expect(const char *given, const char *hint)
{
    static const char *const names[] = {"id", "holds", "hold", "payment.create",
                                        "a-name-of-exactly-32-bytes------"};
    struct nearest nearest = {.given = text_of(given)};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        nearest_offer(&nearest, names[i]);
    }
    assert_string_equal(nearest.hint, hint);
}

static void the_nearest_name_wins(void **state)
{
    (void)state;
    expect("hlod", "; did you mean 'hold'?");
    expect("hold", "; did you mean 'hold'?");
    expect("holdx", "; did you mean 'holds'?");
    expect("pyament_creat", "; did you mean 'payment.create'?");
    expect("a-name-of-exactly-32-bytes-----+",
           "; did you mean 'a-name-of-exactly-32-bytes------'?");
}

static void distant_and_long_names_suggest_nothing(void **state)
{
    (void)state;
    expect("", "");
    expect("ix", "");
    expect("hxxd", "");
    expect("pyament_craet", "");
    expect("a-name-of-exactly-32-bytes-------", "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_nearest_name_wins),
        cmocka_unit_test(distant_and_long_names_suggest_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
