/*
 * Preloaded into a node: one read fails with EIO, and prints "failed read of PATH". It is number
 * PAYLEDGER_TEST_READ among the main thread's reads of paths that begin with PAYLEDGER_TEST_PATH.
 * Opening a file for reading counts as a read, even if the file does not exist.
 */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

/* `name` is relative to the directory `fd`, or empty for the file `fd` itself. */
static bool fails(int fd, const char *name)
{
    static long count;
    const char *prefix = getenv("PAYLEDGER_TEST_PATH");
    const char *number = getenv("PAYLEDGER_TEST_READ");
    char link[32];
    char base[PATH_MAX] = "";
    (void)snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
    if (prefix == NULL || number == NULL || gettid() != getpid() ||
        (name[0] != '/' &&
         readlink(fd == AT_FDCWD ? "/proc/self/cwd" : link, base, sizeof(base) - 1) < 0)) {
        return false;
    }
    char path[2 * PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s%s%s", base, base[0] && name[0] ? "/" : "", name);
    if (strncmp(path, prefix, strlen(prefix)) != 0 || ++count != strtol(number, NULL, 10)) {
        return false;
    }
    (void)fprintf(stderr, "failed read of %s\n", path);
    errno = EIO;
    return true;
}

static int open_or_fail(int fd, const char *file, int flags, va_list rest)
{
    const bool creates = (flags & O_CREAT) != 0 || (flags & O_TMPFILE) == O_TMPFILE;
    const mode_t mode = creates ? va_arg(rest, mode_t) : 0;
    return !creates && fails(fd, file) ? -1 : (int)syscall(SYS_openat, fd, file, flags, mode);
}

int openat(int fd, const char *file, int oflag, ...)
{
    va_list rest;
    va_start(rest, oflag);
    const int result = open_or_fail(fd, file, oflag, rest);
    va_end(rest);
    return result;
}

int open(const char *file, int oflag, ...)
{
    va_list rest;
    va_start(rest, oflag);
    const int result = open_or_fail(AT_FDCWD, file, oflag, rest);
    va_end(rest);
    return result;
}

ssize_t read(int fd, void *buf, size_t nbytes)
{
    return fails(fd, "") ? -1 : syscall(SYS_read, fd, buf, nbytes);
}

ssize_t pread(int fd, void *buf, size_t nbytes, off_t offset)
{
    return fails(fd, "") ? -1 : syscall(SYS_pread64, fd, buf, nbytes, offset);
}

int openat64(int fd, const char *file, int oflag, ...) __attribute__((alias("openat")));
int open64(const char *file, int oflag, ...) __attribute__((alias("open")));
ssize_t pread64(int fd, void *buf, size_t nbytes, off64_t offset) __attribute__((alias("pread")));
