/*
 * Preloaded into a program: kills it at the call of fsync or fdatasync whose number, from 1, is in
 * PAYLEDGER_TEST_SYNC.
 */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

static int counted(long call, int fd)
{
    static atomic_long count;
    const char *last = getenv("PAYLEDGER_TEST_SYNC");
    if (last != NULL && ++count == strtol(last, NULL, 10)) {
        (void)raise(SIGKILL);
    }
    return (int)syscall(call, fd);
}

int fsync(int fd)
{
    return counted(SYS_fsync, fd);
}

int fdatasync(int fd)
{
    return counted(SYS_fdatasync, fd);
}
