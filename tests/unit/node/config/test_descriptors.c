/* node/config/descriptors.h: what of the limit of open files is for clients. */
#include "base/limits.h"
#include "node/config/descriptors.h"
#include "tests/support/check.h"

#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

/* The sessions of each worker under this limit, in a process of its own; 0: it does not start. */
static uint32_t share(rlim_t allowed, rlim_t allowed_now, uint32_t workers)
{
    int ends[2];
    uint32_t sessions = 0;
    assert_int_equal(pipe(ends), 0);
    const pid_t child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        const struct rlimit limit = {.rlim_cur = allowed_now, .rlim_max = allowed};
        if (setrlimit(RLIMIT_NOFILE, &limit) == 0 && descriptors_share(workers, &sessions)) {
            (void)!write(ends[1], &sessions, sizeof sessions);
        }
        _exit(0);
    }
    assert_int_equal(close(ends[1]), 0);
    (void)!read(ends[0], &sessions, sizeof sessions);
    assert_int_equal(close(ends[0]), 0);
    assert_int_equal(waitpid(child, NULL, 0), child);
    return sessions;
}

static void test_clients_get_what_peers_and_files_leave(void **state)
{
    (void)state;
    assert_int_equal(share(1024, 1024, 4), (1024 - DESCRIPTORS_KEPT) / 4);
    assert_int_equal(share(4096, 1024, 4), (4096 - DESCRIPTORS_KEPT) / 4); /* it is raised */
}

static void test_too_few_are_refused(void **state)
{
    (void)state;
    const rlim_t least = DESCRIPTORS_KEPT + 4 * SESSIONS_PER_WORKER_MIN;
    assert_int_equal(share(least, least, 4), SESSIONS_PER_WORKER_MIN);
    assert_int_equal(share(least - 1, least - 1, 4), 0);
    assert_int_equal(share(256, 256, 1), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_clients_get_what_peers_and_files_leave),
        cmocka_unit_test(test_too_few_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
