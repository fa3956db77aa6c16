/* Each feature is tried with the flags that its user passes, in a scratch directory. */
#include "node/datadir/file_system.h"

#include "base/check.h"
#include "consensus/raft/offline.h"
#include "node/datadir/directory.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

enum { PROBE_BYTES = 4096, PART_PATH_BYTES = PATH_BYTES_MAX + 16 };

struct scratch {
    int dir_fd;
    int fd; /* of "file" in it, which has PROBE_BYTES */
};

/* All return false with errno. */

static bool flushes(const struct scratch *scratch)
{
    return fdatasync(scratch->fd) == 0 && fsync(scratch->dir_fd) == 0;
}

static bool allocates(const struct scratch *scratch)
{
    errno = posix_fallocate(scratch->fd, 0, (off_t)2 * PROBE_BYTES);
    return errno == 0 && ftruncate(scratch->fd, PROBE_BYTES) == 0;
}

static bool locks_directories(const struct scratch *scratch)
{
    return flock(scratch->dir_fd, LOCK_EX | LOCK_NB) == 0;
}

static bool locks_ranges(const struct scratch *scratch)
{
    const struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_len = 1};
    return fcntl(scratch->fd, F_SETLK, &lock) == 0;
}

/* LMDB reads through a map what it wrote with pwrite. Nothing is stored through the map here: on
 * a full disk that would be SIGBUS. */
static bool maps(const struct scratch *scratch)
{
    void *map = mmap(NULL, PROBE_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED, scratch->fd, 0);
    if (map == MAP_FAILED) {
        return false;
    }
    const volatile uint8_t *first = map;
    const uint8_t changed = (uint8_t)(*first + 1);
    const bool written = pwrite(scratch->fd, &changed, 1, 0) == 1;
    const int error = written ? EOPNOTSUPP : errno;
    const bool seen = written && *first == changed;
    (void)munmap(map, PROBE_BYTES);
    errno = error;
    return seen;
}

static bool links(const struct scratch *scratch)
{
    return linkat(scratch->dir_fd, "file", scratch->dir_fd, "link", 0) == 0;
}

static bool links_unnamed_files(const struct scratch *scratch)
{
    const int fd = openat(scratch->dir_fd, ".", O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
    if (fd < 0) {
        return false;
    }
    char path[32];
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
    const bool linked = linkat(AT_FDCWD, path, scratch->dir_fd, "named", AT_SYMLINK_FOLLOW) == 0;
    const int error = errno;
    (void)close(fd);
    errno = error;
    return linked;
}

static bool renames(const struct scratch *scratch)
{
    const int fd = scratch->dir_fd;
    if (renameat(fd, "named", fd, "link") != 0 || mkdirat(fd, "one", 0700) != 0) {
        return false;
    }
    const bool renamed = renameat(fd, "one", fd, "other") == 0;
    const int error = errno;
    (void)unlinkat(fd, renamed ? "other" : "one", AT_REMOVEDIR);
    errno = error;
    return renamed;
}

/* In this order: later ones use the files of earlier ones. */
static const struct {
    bool (*works)(const struct scratch *scratch);
    const char *name;
} FEATURES[] = {
    {flushes, "fsync of files and directories, which makes payments durable"},
    {allocates, "posix_fallocate and ftruncate, which the Raft log needs"},
    {locks_directories, "flock on directories, which keeps a second process out"},
    {locks_ranges, "fcntl record locks, which LMDB needs"},
    {maps, "shared mmap that is coherent with write, which LMDB needs"},
    {links, "hard links, which Raft snapshots and preserved ledgers need"},
    {links_unnamed_files, "O_TMPFILE with linkat through /proc/self/fd, which Raft snapshots need"},
    {renames, "rename of files and directories, which state transfer needs"},
};

/* Such an error is about the moment, not about the file system. */
static bool is_passing(int error)
{
    return error == ENOSPC || error == EDQUOT || error == EIO || error == EMFILE ||
           error == ENFILE || error == ENOMEM || error == EROFS || error == EFBIG || error == EINTR;
}

/* The first one that is missing, with errno. NULL with errno 0: none; with another: unknown. */
static const char *feature_missing(const char *path)
{
    static const uint8_t zeros[PROBE_BYTES];
    struct scratch scratch = {.dir_fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC), .fd = -1};
    if (scratch.dir_fd < 0) {
        return NULL;
    }
    scratch.fd = openat(scratch.dir_fd, "file", O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    int error = scratch.fd >= 0 && write(scratch.fd, zeros, PROBE_BYTES) == PROBE_BYTES ? 0 : EIO;
    const char *missing = NULL;
    for (size_t i = 0; i < ARRAY_COUNT(FEATURES) && error == 0; i++) {
        error = FEATURES[i].works(&scratch) ? 0 : errno;
        missing = error != 0 && !is_passing(error) ? FEATURES[i].name : NULL;
    }
    if (scratch.fd >= 0) {
        (void)close(scratch.fd);
    }
    (void)close(scratch.dir_fd);
    errno = error;
    return missing;
}

bool file_system_is_in_memory(const char *path)
{
    struct statfs system;
    return statfs(path, &system) == 0 &&
           ((uint32_t)system.f_type == TMPFS_MAGIC || (uint32_t)system.f_type == RAMFS_MAGIC);
}

static enum file_system_result directory_probe(const char *path, bool with_raft, char *text,
                                               size_t size)
{
    char scratch[PART_PATH_BYTES + sizeof("/" DIRECTORY_PROBE "XXXXXX")];
    (void)snprintf(scratch, sizeof(scratch), "%s/" DIRECTORY_PROBE "XXXXXX", path);
    if (mkdtemp(scratch) == NULL) {
        return FILE_SYSTEM_FINE;
    }
    const char *missing = feature_missing(scratch);
    char why[512];
    (void)snprintf(why, sizeof(why), "%s", strerror(errno));
    /* raft gives no error number. A limit that others have used up is not the file system's. */
    if (missing == NULL && errno == 0 && with_raft &&
        consensus_probe(scratch, why, sizeof(why)) != STATUS_OK &&
        strcasestr(why, "temporarily") == NULL && strcasestr(why, "limit") == NULL &&
        strcasestr(why, "space") == NULL) {
        missing = "direct or asynchronous I/O (O_DIRECT, io_submit) as the Raft log needs it";
    }
    directory_remove(scratch);
    if (missing != NULL) {
        (void)snprintf(text, size,
                       "%s: the file system does not support %s (%s). Put the data directory on a "
                       "local file system such as ext4, XFS, btrfs or ZFS",
                       path, missing, why);
        return FILE_SYSTEM_LACKING;
    }
    if (!file_system_is_in_memory(path)) {
        return FILE_SYSTEM_FINE;
    }
    (void)snprintf(text, size,
                   "%s is in memory (tmpfs or ramfs): a reboot erases this node's payments. Use it "
                   "for tests only",
                   path);
    return FILE_SYSTEM_VOLATILE;
}

/* NULL if the part is an ordinary member of its directory, or is missing. */
static const char *part_oddity(const char *path, const struct stat *top)
{
    struct stat about;
    struct statx more;
    if (access(path, F_OK) != 0 || lstat(path, &about) != 0) {
        return NULL;
    }
    if (S_ISLNK(about.st_mode)) {
        return "a symbolic link";
    }
    const bool is_mount = statx(AT_FDCWD, path, 0, 0, &more) == 0 &&
                          (more.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
    return is_mount || (S_ISDIR(about.st_mode) && about.st_dev != top->st_dev)
               ? "a mount point or subvolume"
               : NULL;
}

/* A conversion, a state transfer and a rejoin replace these parts by renaming them. */
static bool layout_fits(const char *data, const struct stat *top, const char *effect, char *text,
                        size_t size)
{
    static const char *const parts[] = {"raft", "ledger", "ledger/data.mdb"};
    for (size_t i = 0; i < ARRAY_COUNT(parts); i++) {
        char path[PART_PATH_BYTES];
        (void)snprintf(path, sizeof(path), "%s/%s", data, parts[i]);
        const char *oddity = part_oddity(path, top);
        if (oddity != NULL) {
            (void)snprintf(text, size,
                           "%s: is %s, but only the whole data directory may be one. %s. "
                           "If the node has data, stop it, copy the data directory with "
                           "`cp -aL DATA NEW`, put NEW in its place, and run `payledgerd moved` "
                           "(docs/operations/members.md)",
                           path, oddity, effect);
            return false;
        }
    }
    return true;
}

enum file_system_result file_system_probe(const char *data, bool with_raft, char *text, size_t size)
{
    char copy[PATH_BYTES_MAX];
    (void)snprintf(copy, sizeof(copy), "%s", data);
    char *path = copy;
    struct stat top = {0};
    while (stat(path, &top) != 0 && errno == ENOENT && strlen(path) > 1) {
        path = dirname(path);
    }
    return layout_fits(data, &top, "Nothing was changed", text, size)
               ? directory_probe(path, with_raft, text, size)
               : FILE_SYSTEM_LACKING;
}

void file_system_layout_warn(const char *data)
{
    char text[2 * PART_PATH_BYTES];
    struct stat top;
    if (stat(data, &top) == 0 &&
        !layout_fits(data, &top, "This release will not start on it", text, sizeof(text))) {
        (void)fprintf(stderr, "payledgerd: warning: %s\n", text);
    }
}
