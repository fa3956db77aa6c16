/*
 * Preloaded into a program: its main thread prints "stalled" and never returns from a flush of a
 * file whose path contains PAYLEDGER_TEST_STALL. It stands for a step that takes minutes.
 * With PAYLEDGER_TEST_WHILE, any thread stalls, but only while the file of that name exists.
 */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static int stalled(long call, int fd)
{
    const char *part = getenv("PAYLEDGER_TEST_STALL");
    char link[32];
    char path[PATH_MAX] = "";
    (void)snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
    const char *gate = getenv("PAYLEDGER_TEST_WHILE");
    if (part != NULL && (gate != NULL ? access(gate, F_OK) == 0 : gettid() == getpid()) &&
        readlink(link, path, sizeof(path) - 1) > 0 && strstr(path, part) != NULL) {
        (void)fputs("stalled\n", stderr);
        while (gate == NULL || access(gate, F_OK) == 0) {
            (void)usleep(10000);
        }
    }
    return (int)syscall(call, fd);
}

int fsync(int fd)
{
    return stalled(SYS_fsync, fd);
}

int fdatasync(int fd)
{
    return stalled(SYS_fdatasync, fd);
}
