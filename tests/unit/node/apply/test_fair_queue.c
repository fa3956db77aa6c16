#include "node/apply/fair_queue.h"

#include "tests/support/check.h"

static void a_client_keeps_its_order_and_delays_others_by_two_rounds(void **state)
{
    (void)state;
    enum { COUNT = 3 * FAIR_ROUNDS, OTHER_COMES = 10 };
    static struct fair_queue queue;
    static struct list items[COUNT];
    struct list other;
    fair_queue_init(&queue);
    list_init(&other);
    for (uint32_t i = 0; i < COUNT; i++) {
        list_init(&items[i]);
        fair_queue_push(&queue, &items[i], 1, FAIR_ROUND_COST);
    }
    for (uint32_t i = 0; i < COUNT; i++) {
        if (i == OTHER_COMES + 2) {
            assert_ptr_equal(fair_queue_first(&queue), &other);
            list_remove(&other);
        }
        assert_ptr_equal(fair_queue_first(&queue), &items[i]);
        if (i == OTHER_COMES) {
            fair_queue_push(&queue, &other, 2, 1);
        }
        list_remove(&items[i]);
    }
    assert_null(fair_queue_first(&queue));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_client_keeps_its_order_and_delays_others_by_two_rounds),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
