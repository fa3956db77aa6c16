/* node/state/errand.h on a real loop and its pool of threads. */
#include "node/state/errand.h"
#include "node/state/internal.h"
#include "tests/support/check.h"

#include <sched.h>
#include <stdlib.h>
#include <unistd.h>

enum { RUN_US = 50000 };

static _Atomic int begun, ended;
static int reported;
static pthread_t runner;

static void run(struct node *node)
{
    (void)node;
    runner = pthread_self();
    begun++;
    (void)usleep(RUN_US);
    ended++;
}

static void done(struct node *node)
{
    (void)node;
    assert_int_equal(ended, begun);
    reported++;
}

static void only_an_errand_that_is_not_cancelled_reports(void **state)
{
    (void)state;
    struct node *node = calloc(1, sizeof(*node));
    struct errand errand = {0};
    assert_non_null(node);
    assert_int_equal(uv_loop_init(&node->loop), 0);
    node->has_loop = true;
    errand_cancel(&errand);

    errand_start(node, &errand, run, done);
    while (begun == 0) {
        (void)sched_yield();
    }
    errand_cancel(&errand);
    assert_int_equal(ended, 1);
    assert_int_equal(uv_run(&node->loop, UV_RUN_DEFAULT), 0);
    assert_true(reported == 0 && !errand.is_busy);

    errand_start(node, &errand, run, done);
    assert_true(reported == 0 && errand.is_busy);
    assert_int_equal(uv_run(&node->loop, UV_RUN_DEFAULT), 0);
    assert_true(reported == 1 && !errand.is_busy && !pthread_equal(runner, pthread_self()));
    assert_int_equal(uv_loop_close(&node->loop), 0);
    free(node);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_an_errand_that_is_not_cancelled_reports),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
