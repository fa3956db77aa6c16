#include "gateway/http/origins.h"
#include "tests/support/check.h"

static void a_new_list_takes_the_place_of_the_old_one(void **state)
{
    (void)state;
    static const char *const first[] = {"https://a.example", "https://b.example"};
    static const char *const second[] = {"https://c.example"};
    struct origins origins;
    origins_init(&origins);
    assert_false(origins_have(&origins, TEXT("https://a.example")));
    origins_set(&origins, first, 2);
    assert_true(origins_have(&origins, TEXT("https://a.example")));
    assert_true(origins_have(&origins, TEXT("https://B.example"))); /* hosts have no case */
    assert_false(origins_have(&origins, TEXT("https://a.example.evil")));
    origins_set(&origins, second, 1);
    assert_false(origins_have(&origins, TEXT("https://a.example")));
    assert_false(origins_have(&origins, TEXT("https://b.example")));
    assert_true(origins_have(&origins, TEXT("https://c.example")));
    origins_set(&origins, NULL, 0);
    assert_false(origins_have(&origins, TEXT("https://c.example")));
    origins_deinit(&origins);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_new_list_takes_the_place_of_the_old_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
