/* Where the point stands. */
#include "base/text/decimal.h"

#include "tests/support/check.h"

static void a_digit_stands_before_the_point(void **state)
{
    (void)state;
    char text[AMOUNT_TEXT_BYTES];
    amount_format(-5, 3, text);
    assert_string_equal(text, "-0.005");
    amount_format(1999, 2, text);
    assert_string_equal(text, "19.99");
    amount_format(0, 0, text);
    assert_string_equal(text, "0");
    assert_false(amount_point(TEXT("1x"), 2, text));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_digit_stands_before_the_point),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
