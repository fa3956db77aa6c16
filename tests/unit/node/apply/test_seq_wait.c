/* node/apply/seq_wait.h: each job is ready when its seq is reached, and not before. */
#include "node/apply/seq_wait.h"

#include "base/check.h"
#include "tests/support/check.h"

enum { JOBS = 200 };

static struct seq_wait wait;

static uint32_t ready_count(struct list *ready, uint64_t seq)
{
    uint32_t count = 0;
    for (struct list *node; (node = list_pop(ready)) != NULL; count++) {
        assert_true(CONTAINER_OF(node, struct job, node)->min_seq <= seq);
    }
    return count;
}

static void test_what_is_reached_already_does_not_wait(void **state)
{
    (void)state;
    struct list ready;
    struct job job = {.min_seq = 7};
    list_init(&ready);
    list_init(&job.node);
    seq_wait_init(&wait, 7);
    seq_wait_add(&wait, &job, &ready);
    assert_int_equal(ready_count(&ready, 7), 1);
}

/* Near and distant ones, many in one place, small and large steps. */
static void test_jobs_are_ready_at_their_seq(void **state)
{
    (void)state;
    static struct job jobs[JOBS];
    uint64_t random = 1;
    for (uint32_t round = 0; round < 200; round++) {
        struct list ready;
        list_init(&ready);
        uint64_t seq = test_random(&random) % 10000;
        seq_wait_init(&wait, seq);
        for (uint32_t i = 0; i < JOBS; i++) {
            const uint64_t near = test_random(&random) % 20;
            const uint64_t laps = test_random(&random) % 4;
            jobs[i] = (struct job){.min_seq = seq + near + laps * SEQ_WAIT_PLACES};
            list_init(&jobs[i].node);
            seq_wait_add(&wait, &jobs[i], &ready);
        }
        uint32_t wanted = 0;
        uint32_t got = ready_count(&ready, seq);
        while (got < JOBS) {
            const bool far = test_random(&random) % 4 == 0;
            seq += test_random(&random) % (far ? 2 * SEQ_WAIT_PLACES : 5);
            seq_wait_reach(&wait, seq, &ready);
            got += ready_count(&ready, seq);
            wanted = 0;
            for (uint32_t i = 0; i < JOBS; i++) {
                wanted += jobs[i].min_seq <= seq;
            }
            assert_int_equal(got, wanted);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_is_reached_already_does_not_wait),
        cmocka_unit_test(test_jobs_are_ready_at_their_seq),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
