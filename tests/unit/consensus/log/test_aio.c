/* consensus/log/aio.h: which calls of syscall() reach the kernel on the caller's thread. */
#include "consensus/log/aio.h"
#include "tests/support/check.h"

#include <errno.h>
#include <linux/aio_abi.h>
#include <sched.h>
#include <sys/syscall.h>
#include <unistd.h>

static bool context_exists(aio_context_t context)
{
    return syscall(SYS_io_submit, context, 0L, NULL) == 0;
}

static void other_calls_keep_their_arguments_results_and_errors(void **state)
{
    (void)state;
    assert_int_equal(syscall(SYS_getpid), getpid());
    assert_int_equal(syscall(SYS_close, -1L), -1);
    assert_int_equal(errno, EBADF);
    /* Only the sixth argument, an unaligned offset, is invalid. */
    assert_int_equal(syscall(SYS_mmap, NULL, 4096L, 0L, 0x22L, -1L, 1L), -1);
    assert_int_equal(errno, EINVAL);
}

static void a_context_is_destroyed_in_the_background(void **state)
{
    (void)state;
    aio_context_t context = 0;
    assert_int_equal(syscall(SYS_io_setup, 1L, &context), 0);
    assert_true(context_exists(context));
    assert_int_equal(syscall(SYS_io_destroy, context), 0);
    while (context_exists(context)) {
        sched_yield();
    }
    /* The caller does not wait for the kernel, so it does not see this error. */
    assert_int_equal(syscall(SYS_io_destroy, 0L), 0);
}

static void the_call_blocks_while_raft_closes(void **state)
{
    (void)state;
    aio_closing_begin();
    assert_int_equal(syscall(SYS_io_destroy, 0L), -1);
    assert_int_equal(errno, EINVAL);
    aio_closing_end();
    assert_int_equal(syscall(SYS_io_destroy, 0L), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(other_calls_keep_their_arguments_results_and_errors),
        cmocka_unit_test(a_context_is_destroyed_in_the_background),
        cmocka_unit_test(the_call_blocks_while_raft_closes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
