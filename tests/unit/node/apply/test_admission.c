#include "node/apply/admission.h"

#include "node/apply/job.h"
#include "tests/support/check.h"

static struct admission admission;

static int set_up(void **state)
{
    (void)state;
    admission = (struct admission){0};
    return 0;
}

static void there_is_room_up_to_the_bounds(void **state)
{
    (void)state;
    assert_true(admission_has_room(&admission, NODE_REQUEST_BYTES_MAX));
    assert_false(admission_has_room(&admission, (size_t)NODE_REQUEST_BYTES_MAX + 1));
    atomic_store(&admission.bytes, NODE_REQUEST_BYTES_MAX - 10);
    assert_true(admission_has_room(&admission, 10));
    assert_false(admission_has_room(&admission, 11));
    atomic_store(&admission.bytes, 0);
    atomic_store(&admission.jobs, NODE_REQUESTS_MAX - 1);
    assert_true(admission_has_room(&admission, 1));
    atomic_store(&admission.jobs, NODE_REQUESTS_MAX);
    assert_false(admission_has_room(&admission, 1));
}

static void a_copying_peer_or_a_full_queue_leaves_less_room(void **state)
{
    (void)state;
    atomic_store(&admission.slow, true);
    atomic_store(&admission.jobs, SLOW_REQUESTS_MAX - 1);
    assert_true(admission_has_room(&admission, 1));
    atomic_store(&admission.jobs, SLOW_REQUESTS_MAX);
    assert_false(admission_has_room(&admission, 1));
    atomic_store(&admission.slow, false);
    assert_true(admission_has_room(&admission, 1));
    atomic_store(&admission.full, true);
    assert_false(admission_has_room(&admission, 1));
}

static struct job *window_job(void)
{
    struct job *job = job_make(JOB_EXECUTE, &admission, 77);
    assert_non_null(job);
    job_count_window(job);
    return job;
}

static void the_window_is_halved_and_grows_with_what_is_executed(void **state)
{
    (void)state;
    enum { COUNT = 4 * WINDOW_REQUESTS_MIN };
    static struct job *jobs[COUNT];
    admission_init(&admission);
    for (uint32_t i = 0; i < COUNT; i++) {
        jobs[i] = window_job();
    }
    assert_true(admission_window_open(&admission));
    const uint64_t now_ns = 1000000000;
    admission_window_cut(&admission, ENTRY_COMMANDS_ENOUGH + 1, now_ns);
    assert_true(admission_window_open(&admission)); /* one in bulk says nothing of the others */
    admission_window_cut(&admission, 1, now_ns);
    assert_false(admission_window_open(&admission));
    admission_window_cut(&admission, 1, now_ns + WINDOW_CUT_MS * UINT64_C(1000000) - 1);
    for (uint32_t i = 0; i < COUNT / 2; i++) {
        assert_false(admission_window_open(&admission));
        job_free(jobs[i]);
    }
    assert_false(admission_window_open(&admission)); /* half of them, and cut once only */
    for (uint32_t i = 0; i < WINDOW_GROWTH; i++) {
        assert_false(admission_window_open(&admission));
        admission_window_grow(&admission);
    }
    assert_true(admission_window_open(&admission));
    for (uint32_t cut = 1; cut < 8; cut++) {
        admission_window_cut(&admission, 1, now_ns + cut * WINDOW_CUT_MS * UINT64_C(1000000));
    }
    for (uint32_t i = COUNT / 2; i < COUNT - WINDOW_REQUESTS_MIN + 1; i++) {
        assert_false(admission_window_open(&admission));
        job_free(jobs[i]);
    }
    assert_true(admission_window_open(&admission));
    for (uint32_t i = COUNT - WINDOW_REQUESTS_MIN + 1; i < COUNT; i++) {
        job_free(jobs[i]);
    }
    assert_int_equal(atomic_load(&admission.window_used), 0);
}

#define TEST(name) cmocka_unit_test_setup(name, set_up)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(there_is_room_up_to_the_bounds),
        TEST(a_copying_peer_or_a_full_queue_leaves_less_room),
        TEST(the_window_is_halved_and_grows_with_what_is_executed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
