#include "node/apply/job.h"

#include "base/queue.h"
#include "gateway/session/worker.h"
#include "tests/support/check.h"

static struct admission admission;
static struct gateway_worker worker;
static struct call call;

static int set_up(void **state)
{
    (void)state;
    admission = (struct admission){0};
    worker = (struct gateway_worker){0};
    call = (struct call){.worker = &worker, .code = CODE_INTERNAL};
    list_init(&call.node);
    buffer_init(&call.answer, ANSWER_BYTES_MAX);
    check_ok(queue_init(&worker.answers, 16, NULL, NULL));
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    struct list answers;
    list_init(&answers);
    (void)queue_pop_all(&worker.answers, &answers);
    queue_deinit(&worker.answers);
    buffer_deinit(&call.answer);
    return 0;
}

static struct job *make(void)
{
    struct job *job = job_make(JOB_EXECUTE, &admission, 77);
    assert_non_null(job);
    job->call = &call;
    return job;
}

static void jobs_and_bytes_are_counted(void **state)
{
    (void)state;
    struct job *job = make();
    assert_true(job->kind == JOB_EXECUTE && job->deadline_ns == 77);
    write_bytes(&job->bytes, "12345678", 8);
    atomic_fetch_add(&admission.bytes, job->bytes.size);
    assert_int_equal(atomic_load(&admission.jobs), 1);
    job_refuse(job, CODE_NO_LEADER);
    job_free(job);
    assert_int_equal(atomic_load(&admission.jobs), 0);
    assert_int_equal(atomic_load(&admission.bytes), 0);
    job_free(NULL);
}

static void a_refusal_has_a_code_and_a_pause(void **state)
{
    (void)state;
    struct job *job = make();
    job_refuse(job, CODE_NO_LEADER);
    assert_null(job->call);
    assert_int_equal(queue_count(&worker.answers), 1);
    assert_int_equal(call.code, CODE_NO_LEADER);
    job_refuse(job, CODE_UNKNOWN); /* it has its answer */
    assert_int_equal(queue_count(&worker.answers), 1);
    assert_int_equal(call.code, CODE_NO_LEADER);
    job_free(job);
}

static void an_answer_carries_position_and_outcomes(void **state)
{
    (void)state;
    struct job *job = make();
    job_count_window(job);
    job->request.seq = 5;
    job->request.term = 6;
    job->request.time_ns = 7;
    job->request.outcomes_count = 2;
    buffer_init(&job->request.outcomes, ANSWER_BYTES_MAX);
    write_bytes(&job->request.outcomes, "outcomes", 8);
    job_answer(job);
    assert_null(job->call);
    assert_int_equal(queue_count(&worker.answers), 1);
    assert_true(call.code == CODE_OK && call.seq == 5 && call.term == 6 && call.time_ns == 7);
    assert_int_equal(call.outcomes_count, 2);
    assert_int_equal(call.answer.size, 8);
    assert_memory_equal(call.answer.data, "outcomes", 8);
    assert_int_equal(atomic_load(&admission.window_parts), 1);
    job_answer(job); /* nobody waits any more */
    assert_int_equal(queue_count(&worker.answers), 1);
    job_free(job);
}

static void a_request_refused_whole_is_refused(void **state)
{
    (void)state;
    struct job *job = make();
    job->request.code = CODE_BATCH_TOO_LARGE;
    job->request.outcomes_count = 2;
    job_answer(job);
    assert_int_equal(call.code, CODE_BATCH_TOO_LARGE);
    assert_int_equal(call.outcomes_count, 0);
    assert_int_equal(call.answer.size, 0);
    job_free(job);
}

static void a_freed_job_leaves_its_lists(void **state)
{
    (void)state;
    struct list jobs;
    struct list deadlines;
    list_init(&jobs);
    list_init(&deadlines);
    struct job *job = job_make(JOB_READ, &admission, 1);
    assert_non_null(job);
    list_push(&jobs, &job->node);
    list_push(&deadlines, &job->deadline_node);
    job_free(job);
    assert_true(list_empty(&jobs) && list_empty(&deadlines));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(jobs_and_bytes_are_counted),
        TEST(a_refusal_has_a_code_and_a_pause),
        TEST(an_answer_carries_position_and_outcomes),
        TEST(a_request_refused_whole_is_refused),
        TEST(a_freed_job_leaves_its_lists),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
