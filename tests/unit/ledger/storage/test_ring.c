/* Texts under numbers: found while they are there, gone in the order of their tags. */
#include "ledger/storage/ring.h"

#include "tests/support/check.h"

static char letters[1000];

static struct text text_for(uint64_t number)
{
    return (struct text){.data = letters, .size = number % sizeof(letters)};
}

static void finds_each_while_it_is_there(void **state)
{
    (void)state;
    struct ring ring;
    struct text text;
    ring_init(&ring, 300);
    assert_false(ring_get(&ring, 0, &text));
    uint64_t gone = 1000;
    for (uint64_t number = gone; number < 5000; number++) {
        assert_true(ring_put(&ring, number, text_for(number), number / 10));
        if (number % 100 == 99 && number > 1200) {
            gone = number - 199;
            ring_release(&ring, gone / 10 - 1);
        }
        assert_false(ring_get(&ring, gone - 1, &text));
        assert_true(ring_get(&ring, gone, &text) && text.size == gone % sizeof(letters));
        assert_true(ring_get(&ring, number, &text) && text.size == number % sizeof(letters));
        assert_false(ring_get(&ring, number + 1, &text));
    }
    ring_release(&ring, UINT64_MAX);
    assert_int_equal(ring_count(&ring), 0);
    assert_true(ring_put(&ring, 7, text_for(7), 0)); /* anew, from any number */
    assert_true(ring_get(&ring, 7, &text));
    ring_deinit(&ring);
}

static void what_was_left_out_is_not_there(void **state)
{
    (void)state;
    struct ring ring;
    struct text text;
    ring_init(&ring, 4);
    assert_true(ring_put(&ring, 1, text_for(1), 1));
    assert_true(ring_put(&ring, 4, text_for(4), 1));
    assert_false(ring_get(&ring, 2, &text));
    assert_true(ring_get(&ring, 4, &text));
    assert_false(ring_put(&ring, 5, text_for(5), 1)); /* full */
    ring_deinit(&ring);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(finds_each_while_it_is_there),
        cmocka_unit_test(what_was_left_out_is_not_there),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
