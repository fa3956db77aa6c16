/*
 * Preloaded into payledgerd by kill_sweep.py. It appends a line to the file PAYLEDGER_TEST_TRACE
 * for each operation that changes the directory PAYLEDGER_TEST_UNDER, such as "unlink raft/#-#",
 * with "#" for each number. When the line PAYLEDGER_TEST_KILL_AFTER has been written
 * PAYLEDGER_TEST_KILL_COUNT times, it kills the process group. The count survives an exec.
 *
 * A kill loses nothing that the kernel has, so the flush of a directory is no operation here. The
 * flush of a file stands for the writes before it.
 */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define NEXT(name) ((__typeof__(&(name)))dlsym(RTLD_NEXT, #name))

enum { LINE_BYTES = 2 * PATH_MAX, HEX_DIGITS_MIN = 8 };

/* `name` is relative to the directory `fd`. If it is empty, `fd` is the file itself. */
static void path_resolve(int fd, const char *name, char path[LINE_BYTES])
{
    char link[64] = "/proc/self/cwd";
    char base[PATH_MAX] = "";
    if (fd != AT_FDCWD) {
        (void)snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
    }
    const bool is_relative = name[0] != '/' && readlink(link, base, sizeof(base) - 1) > 0;
    (void)snprintf(path, LINE_BYTES, "%s%s%s", base, is_relative && name[0] != '\0' ? "/" : "",
                   name);
}

static void line_make(const char *operation, const char *path, char line[LINE_BYTES])
{
    size_t size = (size_t)snprintf(line, LINE_BYTES, "%s ", operation);
    for (const char *at = path; *at != '\0' && size < PATH_MAX;) {
        const size_t hex = strspn(at, "0123456789abcdef");
        const size_t digits = hex >= HEX_DIGITS_MIN ? hex : strspn(at, "0123456789");
        line[size++] = (char)(digits > 0 ? '#' : *at);
        at += digits > 0 ? digits : 1;
    }
    line[size] = '\0';
}

/* Appends the line to the trace, and returns how often it is there now. */
static long line_add(const char *trace_path, const char *line)
{
    FILE *trace = fopen(trace_path, "a+e");
    if (trace == NULL || fprintf(trace, "%s\n", line) < 0 || fseek(trace, 0, SEEK_SET) != 0) {
        abort();
    }
    long count = 0;
    char other[LINE_BYTES];
    while (fgets(other, sizeof(other), trace) != NULL) {
        other[strcspn(other, "\n")] = '\0';
        count += strcmp(other, line) == 0;
    }
    (void)fclose(trace);
    return count;
}

/* Returns `result`, which is negative if the operation failed. */
static int traced(int result, const char *operation, int fd, const char *name)
{
    const char *under = getenv("PAYLEDGER_TEST_UNDER");
    const char *trace = getenv("PAYLEDGER_TEST_TRACE");
    const char *after = getenv("PAYLEDGER_TEST_KILL_AFTER");
    const char *wanted = getenv("PAYLEDGER_TEST_KILL_COUNT");
    if (result < 0 || under == NULL || trace == NULL) {
        return result;
    }
    char path[LINE_BYTES];
    path_resolve(fd, name, path);
    if (strncmp(path, under, strlen(under)) != 0) {
        return result;
    }
    const char *inner = path + strlen(under);
    char line[LINE_BYTES];
    line_make(operation, inner[0] == '/' ? inner + 1 : ".", line);
    const long count = line_add(trace, line);
    if (after != NULL && wanted != NULL && strcmp(line, after) == 0 &&
        count == strtol(wanted, NULL, 10)) {
        /* The program leads a session of its own, so the group is it and its children. */
        (void)kill(getpgrp() == getsid(0) ? 0 : getpid(), SIGKILL);
    }
    return result;
}

static int opened(int dir, const char *path, int flags, va_list more)
{
    const bool creates = (flags & O_CREAT) != 0;
    const mode_t mode = creates || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(more, mode_t) : 0;
    const bool is_new = creates && faccessat(dir, path, F_OK, 0) != 0;
    const int fd = NEXT(openat)(dir, path, flags, mode);
    return is_new ? traced(fd, "create", dir, path) : fd;
}

static int file_changed(int result, const char *operation, int fd)
{
    struct stat file;
    const bool has_name =
        result == 0 && fstat(fd, &file) == 0 && S_ISREG(file.st_mode) && file.st_nlink > 0;
    return has_name ? traced(result, operation, fd, "") : result;
}

int open(const char *path, int flags, ...)
{
    va_list more;
    va_start(more, flags);
    const int fd = opened(AT_FDCWD, path, flags, more);
    va_end(more);
    return fd;
}

int openat(int dir, const char *path, int flags, ...)
{
    va_list more;
    va_start(more, flags);
    const int fd = opened(dir, path, flags, more);
    va_end(more);
    return fd;
}

int open64(const char *path, int flags, ...) __attribute__((alias("open")));
int openat64(int dir, const char *path, int flags, ...) __attribute__((alias("openat")));

int fsync(int fd)
{
    return file_changed(NEXT(fsync)(fd), "write", fd);
}

int fdatasync(int fd)
{
    return file_changed(NEXT(fdatasync)(fd), "write", fd);
}

int ftruncate(int fd, off_t size)
{
    return file_changed(NEXT(ftruncate)(fd, size), "truncate", fd);
}

int ftruncate64(int fd, off64_t size)
{
    return file_changed(NEXT(ftruncate64)(fd, size), "truncate", fd);
}

int rename(const char *from, const char *to)
{
    return traced(NEXT(rename)(from, to), "rename", AT_FDCWD, to);
}

int renameat(int from_dir, const char *from, int to_dir, const char *to)
{
    return traced(NEXT(renameat)(from_dir, from, to_dir, to), "rename", to_dir, to);
}

int renameat2(int from_dir, const char *from, int to_dir, const char *to, unsigned flags)
{
    if (getenv("PAYLEDGER_TEST_NO_EXCHANGE") != NULL) {
        errno = EINVAL;
        return -1;
    }
    return traced(NEXT(renameat2)(from_dir, from, to_dir, to, flags), "rename", to_dir, to);
}

int link(const char *from, const char *to)
{
    return traced(NEXT(link)(from, to), "link", AT_FDCWD, to);
}

int linkat(int from_dir, const char *from, int to_dir, const char *to, int flags)
{
    return traced(NEXT(linkat)(from_dir, from, to_dir, to, flags), "link", to_dir, to);
}

int unlink(const char *path)
{
    return traced(NEXT(unlink)(path), "unlink", AT_FDCWD, path);
}

int unlinkat(int dir, const char *path, int flags)
{
    return traced(NEXT(unlinkat)(dir, path, flags), "unlink", dir, path);
}

int mkdir(const char *path, mode_t mode)
{
    return traced(NEXT(mkdir)(path, mode), "mkdir", AT_FDCWD, path);
}

int rmdir(const char *path)
{
    return traced(NEXT(rmdir)(path), "rmdir", AT_FDCWD, path);
}
