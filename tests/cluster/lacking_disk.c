/*
 * A file system without one feature, which PAYLEDGER_TEST_LACKS names: preloaded into payledgerd by
 * test_file_systems.py. With "space" a store to LMDB's lock file is SIGBUS, as on a full btrfs.
 * With "power" there is no RENAME_EXCHANGE, and the process dies between the renames that replace
 * it. "Linux 5.11" stands for a kernel without close_range.
 */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <signal.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/vfs.h>
#include <unistd.h>

#define NEXT(name) ((__typeof__(&(name)))dlsym(RTLD_NEXT, #name))

static bool lacks(const char *feature, int error)
{
    const char *named = getenv("PAYLEDGER_TEST_LACKS");
    if (named == NULL || strcmp(named, feature) != 0) {
        return false;
    }
    errno = error;
    return true;
}

int openat(int dir, const char *path, int flags, ...)
{
    va_list list;
    va_start(list, flags);
    const mode_t mode = va_arg(list, mode_t);
    va_end(list);
    if ((flags & O_TMPFILE) == O_TMPFILE && lacks("O_TMPFILE", EOPNOTSUPP)) {
        return -1;
    }
    return NEXT(openat)(dir, path, flags, mode);
}

int linkat(int from_dir, const char *from, int to_dir, const char *to, int flags)
{
    return lacks("hard links", EPERM) ? -1 : NEXT(linkat)(from_dir, from, to_dir, to, flags);
}

int flock(int fd, int operation)
{
    return lacks("flock", ENOLCK) ? -1 : NEXT(flock)(fd, operation);
}

int renameat2(int from_dir, const char *from, int to_dir, const char *to, unsigned flags)
{
    if (lacks("RENAME_EXCHANGE", EINVAL) || lacks("power", EINVAL)) {
        return -1;
    }
    return NEXT(renameat2)(from_dir, from, to_dir, to, flags);
}

int close_range(unsigned first, unsigned last, int flags)
{
    return lacks("Linux 5.11", ENOSYS) ? -1 : NEXT(close_range)(first, last, flags);
}

int rename(const char *from, const char *to)
{
    const int result = NEXT(rename)(from, to);
    if (strstr(to, ".swap.") != NULL && lacks("power", 0)) {
        (void)raise(SIGKILL);
    }
    return result;
}

int statfs(const char *path, struct statfs *about)
{
    const int result = NEXT(statfs)(path, about);
    about->f_type = lacks("a disk", 0) ? TMPFS_MAGIC : about->f_type;
    return result;
}

static bool is_lock_file(int fd)
{
    char link[64];
    char path[4096] = "";
    (void)snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
    return readlink(link, path, sizeof(path) - 1) > 0 && strstr(path, "lock.mdb") != NULL;
}

void *mmap(void *at, size_t size, int protection, int flags, int fd, off_t offset)
{
    if (fd >= 0 && (flags & MAP_SHARED) != 0 && lacks("mmap", ENODEV)) {
        return MAP_FAILED;
    }
    const bool fails = fd >= 0 && lacks("space", 0) && is_lock_file(fd);
    return NEXT(mmap)(at, size, protection, flags, fd, fails ? (off_t)1 << 30 : offset);
}
