/*
 * Preloaded into a program: kills it after the call of write, fsync or link whose number, from 1,
 * is in PAYLEDGER_TEST_IO. A request to a node is such a write.
 */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

static long counted(long result)
{
    static long count;
    const char *last = getenv("PAYLEDGER_TEST_IO");
    if (last != NULL && ++count == strtol(last, NULL, 10)) {
        (void)raise(SIGKILL);
    }
    return result;
}

ssize_t write(int fd, const void *data, size_t size)
{
    return counted(syscall(SYS_write, fd, data, size));
}

ssize_t writev(int fd, const struct iovec *parts, int count)
{
    return counted(syscall(SYS_writev, fd, parts, count));
}

int fsync(int fd)
{
    return (int)counted(syscall(SYS_fsync, fd));
}

int link(const char *from, const char *to)
{
    return (int)counted(linkat(AT_FDCWD, from, AT_FDCWD, to, 0));
}
