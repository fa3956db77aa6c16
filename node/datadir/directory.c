/*
 * Directories for the data of a node: one that was made is still there after a power cut, and one
 * that is in use is locked against a second process.
 */
#include "node/datadir/directory.h"

#include "base/check.h"
#include "base/limits.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

bool directory_sync(const char *path)
{
    const int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    const bool synced = fsync(fd) == 0;
    const int error = errno;
    (void)close(fd);
    errno = error;
    return synced;
}

enum { WRITE_STEP_BYTES = 512 * 1024 };

bool directory_file_write(const char *path, struct text bytes)
{
    const int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    size_t done = 0;
    if (fd < 0) {
        return false;
    }
    while (done < bytes.size) {
        const size_t left = bytes.size - done;
        const ssize_t count =
            write(fd, bytes.data + done, left < WRITE_STEP_BYTES ? left : WRITE_STEP_BYTES);
        if (count < 0 && errno != EINTR) {
            break;
        }
        if (count > 0 && sync_file_range(fd, (off_t)done, count,
                                         SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER) != 0) {
            break;
        }
        done += count > 0 ? (size_t)count : 0;
    }
    const bool written = done == bytes.size && fsync(fd) == 0;
    const int reason = errno;
    (void)close(fd);
    errno = reason;
    return written;
}

bool directory_make(const char *path)
{
    if (mkdir(path, 0700) != 0) {
        return errno == EEXIST;
    }
    char parent[PATH_BYTES_MAX + 16];
    (void)snprintf(parent, sizeof(parent), "%s", path);
    char *slash = strrchr(parent, '/');
    if (slash == NULL) {
        (void)snprintf(parent, sizeof(parent), ".");
    } else {
        slash[slash == parent ? 1 : 0] = '\0';
    }
    return directory_sync(parent);
}

bool directory_make_all(const char *path)
{
    char part[PATH_BYTES_MAX];
    size_t size = strlen(path);
    assert(size > 0 && size < sizeof(part));
    for (size_t i = 1; i <= size; i++) {
        if (path[i] != '/' && path[i] != '\0') {
            continue;
        }
        memcpy(part, path, i);
        part[i] = '\0';
        if (!directory_make(part)) {
            return false;
        }
    }
    return true;
}

bool directory_make_temporary(char path[PATH_BYTES_MAX], char *error, size_t error_size)
{
    const char *parent = getenv("TMPDIR");
    (void)snprintf(path, PATH_BYTES_MAX, "%s/payledger-XXXXXX",
                   parent != NULL && parent[0] != '\0' ? parent : "/tmp");
    if (mkdtemp(path) == NULL) {
        (void)snprintf(error, error_size, "%.256s: %s. Set TMPDIR", path, strerror(errno));
        return false;
    }
    return true;
}

const char *directory_next(DIR *dir)
{
    const struct dirent *entry = NULL;
    do {
        errno = 0;
        entry = readdir(dir);
    } while (entry != NULL &&
             (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0));
    return entry != NULL ? entry->d_name : NULL;
}

static bool is_among(const char *name, const char *const *names, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(name, names[i]) == 0) {
            return true;
        }
    }
    return false;
}

enum status directory_empty(const char *path)
{
    return directory_empty_but(path, NULL, 0);
}

enum status directory_empty_but(const char *path, const char *const *names, size_t count)
{
    DIR *dir = opendir(path);
    if (dir == NULL) {
        return STATUS_IO;
    }
    const char *name = directory_next(dir);
    while (name != NULL && (strcmp(name, DIRECTORY_LOST) == 0 || is_among(name, names, count) ||
                            strncmp(name, DIRECTORY_PROBE, strlen(DIRECTORY_PROBE)) == 0)) {
        name = directory_next(dir);
    }
    const enum status status = name != NULL ? STATUS_EXISTS : errno != 0 ? STATUS_IO : STATUS_OK;
    (void)closedir(dir);
    return status;
}

struct directory_space directory_space(const char *path)
{
    struct statvfs disk;
    if (statvfs(path, &disk) != 0 || disk.f_blocks == 0) {
        return (struct directory_space){UINT64_MAX, UINT64_MAX};
    }
    return (struct directory_space){(uint64_t)disk.f_bavail * disk.f_frsize,
                                    (uint64_t)disk.f_blocks * disk.f_frsize};
}

bool directory_is_full(const char *path, enum status status)
{
    enum { FULL_BELOW_BYTES = 1024 * 1024 };
    return (status == STATUS_IO || status == STATUS_FULL) &&
           directory_space(path).free_bytes < FULL_BELOW_BYTES;
}

const char *directory_failure_text(const char *path, enum status status)
{
    return directory_is_full(path, status)
               ? "the disk is full. Free some space, and run the command again"
               : status_text(status);
}

/* Earlier releases accepted raft/ and ledger/ as links, and an exchange left the link behind. */
static bool link_remove(const char *path)
{
    struct stat about;
    return lstat(path, &about) == 0 && S_ISLNK(about.st_mode) && unlink(path) == 0;
}

static void entry_remove(const char *path, const char *name)
{
    char file[PATH_BYTES_MAX + 64];
    (void)snprintf(file, sizeof(file), "%s/%s", path, name);
    (void)remove(file);
}

void directory_unlink_ledger(const char *path)
{
    entry_remove(path, "data.mdb");
    entry_remove(path, "lock.mdb");
}

void directory_remove_ledger(const char *path)
{
    if (link_remove(path)) {
        return;
    }
    directory_unlink_ledger(path);
    entry_remove(path, DIRECTORY_REBUILT);
    entry_remove(path, DIRECTORY_LOST);
    (void)rmdir(path);
}

void directory_remove(const char *path)
{
    DIR *dir = link_remove(path) ? NULL : opendir(path);
    if (dir == NULL) {
        return;
    }
    for (struct dirent *entry = readdir(dir); entry != NULL; entry = readdir(dir)) {
        const bool is_lost = strcmp(entry->d_name, DIRECTORY_LOST) == 0;
        (void)unlinkat(dirfd(dir), entry->d_name, is_lost ? AT_REMOVEDIR : 0);
    }
    (void)closedir(dir);
    (void)rmdir(path);
}

/* While it is under way, `other` is called OTHER.swap.ONE. */
static const char SWAP[] = ".swap.";

static bool exchange_in_steps(const char *parent, const char *one, const char *other)
{
    const char *slash = strrchr(one, '/');
    char between[PATH_BYTES_MAX + NAME_MAX];
    (void)snprintf(between, sizeof(between), "%s%s%s", other, SWAP,
                   slash != NULL ? slash + 1 : one);
    if (rename(other, between) != 0) {
        return false;
    }
    if (!directory_sync(parent) || rename(one, other) != 0) {
        const int error = errno;
        (void)rename(between, other);
        errno = error;
        return false;
    }
    return directory_sync(parent) && rename(between, one) == 0;
}

bool directory_exchange(const char *parent, const char *one, const char *other)
{
    if (!directory_sync(one)) {
        return false;
    }
    if (renameat2(AT_FDCWD, one, AT_FDCWD, other, RENAME_EXCHANGE) == 0) {
        return directory_sync(parent);
    }
    return (errno == EINVAL || errno == ENOSYS || errno == EOPNOTSUPP) &&
           exchange_in_steps(parent, one, other) && directory_sync(parent);
}

bool directory_exchange_mend(const char *parent)
{
    DIR *dir = opendir(parent);
    if (dir == NULL) {
        return false;
    }
    const int fd = dirfd(dir);
    bool done = true;
    for (const char *name = directory_next(dir); name != NULL && done; name = directory_next(dir)) {
        const char *swap = strstr(name, SWAP);
        if (swap == NULL || swap == name) {
            continue;
        }
        char other[NAME_MAX + 1];
        (void)snprintf(other, sizeof(other), "%.*s", (int)(swap - name), name);
        const char *to = faccessat(fd, other, F_OK, 0) != 0 ? other : swap + strlen(SWAP);
        /* With both names taken it is the leftover of a copy, and nothing needs it. */
        done =
            faccessat(fd, to, F_OK, 0) == 0 || (renameat(fd, name, fd, to) == 0 && fsync(fd) == 0);
    }
    const int error = errno;
    (void)closedir(dir);
    errno = error;
    return done;
}

enum { HOLDER_BYTES = 32 };

static enum status lock_fail(const char *path, int reason, char *error, size_t error_size)
{
    (void)snprintf(error, error_size, "%s/lock: %s", path, strerror(reason));
    return STATUS_IO;
}

/* The file "lock" serves people only, who may remove it: what is locked is the directory. */
static void holder_read(int dir_fd, char holder[HOLDER_BYTES])
{
    (void)snprintf(holder, HOLDER_BYTES, "(unknown)");
    const int note = openat(dir_fd, "lock", O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    char text[HOLDER_BYTES] = "";
    if (note >= 0 && pread(note, text, sizeof(text) - 1, 0) > 0) {
        text[strspn(text, "0123456789")] = '\0';
        (void)snprintf(holder, HOLDER_BYTES, "%s", text[0] != '\0' ? text : "(unknown)");
    }
    if (note >= 0) {
        (void)close(note);
    }
}

static bool holder_write(int dir_fd)
{
    const int note =
        openat(dir_fd, "lock", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    const bool written = note >= 0 && dprintf(note, "%ld\n", (long)getpid()) > 0;
    if (note >= 0) {
        (void)close(note);
    }
    return written;
}

enum status directory_lock(int dir_fd, const char *path, int *lock_fd, char *error,
                           size_t error_size)
{
    const int lock = openat(dir_fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (lock < 0) {
        return lock_fail(path, errno, error, error_size);
    }
    if (flock(lock, LOCK_EX | LOCK_NB) != 0) {
        const int reason = errno;
        (void)close(lock);
        if (reason != EWOULDBLOCK) {
            return lock_fail(path, reason, error, error_size);
        }
        char holder[HOLDER_BYTES];
        holder_read(dir_fd, holder);
        (void)snprintf(error, error_size, "%s: in use by process %s", path, holder);
        return STATUS_LOCKED;
    }
    if (!holder_write(dir_fd)) {
        const int reason = errno;
        (void)close(lock);
        return lock_fail(path, reason, error, error_size);
    }
    *lock_fd = lock;
    return STATUS_OK;
}
