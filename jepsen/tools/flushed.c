/*
 * Preloaded into the programs of a walk. It records what they have flushed, so that a simulated
 * power cut can undo the rest (jepsen/walk/disk.py).
 *
 * JEPSEN_FLUSHED names a directory on another file system. It has one image for each flushed inode
 * of the node's disk, named by the inode's number. A file's image is its content. A directory's
 * image has a line "d INODE NAME" or "f INODE NAME" for each entry. While the directory has a file
 * named "stall", asynchronous writes wait: only the Raft log makes those.
 *
 * JEPSEN_PINS names a directory on the node's disk. It gets a link to each small flushed file, so
 * that a deleted file can return with its inode.
 */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/aio_abi.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { PIN_BYTES_MAX = 1 << 20, STALL_POLL_US = 10000, NAME_BYTES = 32, SYSCALL_ARGUMENTS = 6 };

static long (*next_syscall)(long number, ...);
static const char *images_path;
static const char *pins_path;
static dev_t disk;

static void require(bool is_done)
{
    if (!is_done) {
        perror("flushed.c");
        abort();
    }
}

/* Another library's constructor may call before this one's. */
__attribute__((constructor)) static void set_up(void)
{
    if (next_syscall != NULL) {
        return;
    }
    *(void **)&next_syscall = dlsym(RTLD_NEXT, "syscall");
    images_path = getenv("JEPSEN_FLUSHED");
    pins_path = getenv("JEPSEN_PINS");
    struct stat pins;
    require(images_path != NULL && pins_path != NULL && stat(pins_path, &pins) == 0);
    disk = pins.st_dev;
}

static void range_copy(int from, int to, off_t begin, off_t end)
{
    require(lseek(to, begin, SEEK_SET) == begin);
    for (ssize_t count = 1; begin < end && count > 0;) {
        count = sendfile(to, from, &begin, (size_t)(end - begin));
        require(count >= 0);
    }
}

/* Skips holes, because most of a log segment is one. */
static void file_copy(int from, int to)
{
    for (off_t at = 0, end = 0; (at = lseek(from, end, SEEK_DATA)) >= 0;) {
        end = lseek(from, at, SEEK_HOLE);
        if (end < 0) {
            return;
        }
        range_copy(from, to, at, end);
    }
}

static void directory_list(const char *path, int to)
{
    DIR *directory = opendir(path);
    require(directory != NULL);
    for (const struct dirent *entry; (entry = readdir(directory)) != NULL;) {
        if (entry->d_name[0] != '.') {
            require(dprintf(to, "%c %ju %s\n", entry->d_type == DT_DIR ? 'd' : 'f',
                            (uintmax_t)entry->d_ino, entry->d_name) > 0);
        }
    }
    closedir(directory);
}

/* On the supported file systems, the first flush of a new file also stores its name. */
static void name_add(int images, const char *fd_path, const struct stat *file)
{
    char path[PATH_MAX] = "";
    require(readlink(fd_path, path, sizeof(path) - 1) > 0);
    char *slash = strrchr(path, '/');
    *slash = '\0';
    struct stat parent;
    if (file->st_nlink == 0 || strstr(slash + 1, "(deleted)") != NULL || stat(path, &parent) != 0) {
        return;
    }
    char name[NAME_BYTES];
    (void)snprintf(name, sizeof(name), "%ju", (uintmax_t)parent.st_ino);
    const int to = openat(images, name, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    require(dprintf(to, "f %ju %s\n", (uintmax_t)file->st_ino, slash + 1) > 0 && close(to) == 0);
}

/* Records a range of the file, or all of it if `size` is 0. */
static void record(int fd, off_t offset, off_t size)
{
    const int error = errno;
    struct stat file;
    if (fstat(fd, &file) != 0 || file.st_dev != disk) {
        errno = error;
        return;
    }
    char path[NAME_BYTES];
    char name[NAME_BYTES];
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
    (void)snprintf(name, sizeof(name), "%ju", (uintmax_t)file.st_ino);
    const int images = open(images_path, O_RDONLY | O_CLOEXEC);
    require(images >= 0);
    while (flock(images, LOCK_EX) != 0) {
        require(errno == EINTR);
    }
    if (S_ISREG(file.st_mode) && faccessat(images, name, F_OK, 0) != 0) {
        name_add(images, path, &file);
    }
    const int flags = O_WRONLY | O_CREAT | O_CLOEXEC | (size == 0 ? O_TRUNC : 0);
    const int to = openat(images, size == 0 ? "new" : name, flags, 0600);
    const int from = open(path, O_RDONLY | O_CLOEXEC);
    require(to >= 0 && from >= 0 && fstat(fd, &file) == 0);
    if (S_ISDIR(file.st_mode)) {
        directory_list(path, to);
    } else {
        require(ftruncate(to, file.st_size) == 0);
        size == 0 ? file_copy(from, to) : range_copy(from, to, offset, offset + size);
    }
    require(size != 0 || renameat(images, "new", images, name) == 0);
    if (S_ISREG(file.st_mode) && file.st_size <= PIN_BYTES_MAX) {
        char pin[PATH_MAX];
        (void)snprintf(pin, sizeof(pin), "%s/%s", pins_path, name);
        /* This fails if the file has its pin, or was deleted. */
        (void)!linkat(AT_FDCWD, path, AT_FDCWD, pin, AT_SYMLINK_FOLLOW);
    }
    require(close(from) == 0 && close(to) == 0);
    require(flock(images, LOCK_UN) == 0 && close(images) == 0);
    errno = error;
}

int fsync(int fd)
{
    const int result = (int)next_syscall(SYS_fsync, fd);
    if (result == 0) {
        record(fd, 0, 0);
    }
    return result;
}

int fdatasync(int fd) __attribute__((alias("fsync")));

static bool writes_through(int fd)
{
    return (fcntl(fd, F_GETFL) & O_DSYNC) != 0;
}

ssize_t pwrite(int fd, const void *bytes, size_t size, off_t offset)
{
    const ssize_t count = next_syscall(SYS_pwrite64, fd, bytes, size, offset);
    if (count > 0 && writes_through(fd)) {
        record(fd, offset, count);
    }
    return count;
}

ssize_t pwrite64(int fd, const void *bytes, size_t size, off64_t offset)
    __attribute__((alias("pwrite")));

/* libraft submits one write at a time. On tmpfs it is complete when the call returns. */
static long submit(void *context, struct iocb **blocks)
{
    char stall[PATH_MAX];
    (void)snprintf(stall, sizeof(stall), "%s/stall", images_path);
    while (access(stall, F_OK) == 0) {
        usleep(STALL_POLL_US);
    }
    const struct iocb block = *blocks[0];
    const int fd = (int)block.aio_fildes;
    const bool is_durable = (block.aio_rw_flags & RWF_DSYNC) != 0 || writes_through(fd);
    off_t size = block.aio_lio_opcode == IOCB_CMD_PWRITE ? (off_t)block.aio_nbytes : 0;
    for (size_t i = 0; block.aio_lio_opcode == IOCB_CMD_PWRITEV && i < block.aio_nbytes; i++) {
        size += (off_t)((const struct iovec *)block.aio_buf)[i].iov_len;
    }
    /* Such a write would be reported to another thread before it is recorded. */
    require((block.aio_flags & IOCB_FLAG_RESFD) == 0);
    const long result = next_syscall(SYS_io_submit, context, 1, blocks);
    if (result == 1 && is_durable && size > 0) {
        record(fd, block.aio_offset, size);
    }
    return result;
}

long syscall(long number, ...)
{
    void *words[SYSCALL_ARGUMENTS];
    va_list list;
    va_start(list, number);
    for (int i = 0; i < SYSCALL_ARGUMENTS; i++) {
        words[i] = va_arg(list, void *);
    }
    va_end(list);
    set_up();
    if (number == SYS_io_submit) {
        return submit(words[0], words[2]);
    }
    return next_syscall(number, words[0], words[1], words[2], words[3], words[4], words[5]);
}
