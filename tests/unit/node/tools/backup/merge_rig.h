/*
 * One ledger with two backups, of which only `merged` is ever merged, and a disk that can fail at
 * any step. A power cut keeps every deletion, and loses every file that was not flushed.
 */
#ifndef TESTS_MERGE_RIG_H
#define TESTS_MERGE_RIG_H

#include "ledger/model/level.h"
#include "node/datadir/directory.h"
#include "node/tools/backup/backup_merge.h"
#include "tests/support/check.h"
#include "tests/support/ledger_driver.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

#define SECOND_NS INT64_C(1000000000)

enum { HOUR_S = 3600, DAY_S = 86400, WAIT_S = MERGE_WAIT_S + 1, VOLATILE_MAX = 64 };
enum fault { FAULT_KILL, FAULT_POWER, FAULT_FULL, FAULT_ONCE, FAULT_OTHER_RUN, FAULTS };

static struct rig {
    struct driver driver;
    char *merged, *plain;
    struct archive_piece end; /* of both backups */
    uint64_t next_id;
    uint64_t unconfirmed; /* records at the end */
    int64_t skew_s;       /* of the local clock */
    uint64_t monotonic_ns, tick_ns;
    uint64_t free_bytes;
    bool is_merging, has_failed;
    enum fault fault;
    uint32_t steps_left; /* until the fault; 0: none comes */
    struct {
        ino_t inode;
        bool lacks_content, lacks_name;
    } unflushed[VOLATILE_MAX];
} rig;

static uint64_t monotonic_ns(void *data)
{
    (void)data;
    return rig.monotonic_ns += rig.tick_ns;
}

static int64_t wall_ns(void *data)
{
    (void)data;
    return rig.driver.now_ns + rig.skew_s * SECOND_NS;
}

static void no_rest(void *data, size_t bytes)
{
    (void)data;
    (void)bytes;
}

/* Locks do not exclude each other here, as between hosts. */
static struct merge_counts merge(void)
{
    static const struct clock clock = {.monotonic_ns = monotonic_ns, .wall_ns = wall_ns};
    const struct merge_source source = {.ledger = rig.driver.ledger,
                                        .confirmed_seq = rig.end.last - rig.unconfirmed,
                                        .ledger_ns = rig.driver.now_ns,
                                        .clock = &clock,
                                        .rest = no_rest};
    struct backup_files files;
    char lock[BACKUP_PATH_BYTES];
    rig.is_merging = rig.has_failed = false;
    assert_int_equal(backup_files_open(&files, rig.merged), EXIT_DONE);
    assert_int_equal(backup_files_lock(&files), EXIT_DONE);
    (void)snprintf(lock, sizeof(lock), "%s/backup.lock", rig.merged);
    (void)remove(lock);
    rig.is_merging = true;
    const struct merge_counts counts = backup_merge(&files, &source);
    rig.is_merging = false;
    rig.steps_left = 0;
    backup_files_close(&files);
    return counts;
}

/* A killed process changes nothing more, which is the same as if all its steps failed. */
static bool step_fails(bool needs_space)
{
    const bool begins = rig.is_merging && rig.steps_left > 0 && --rig.steps_left == 0;
    if (begins && rig.fault == FAULT_OTHER_RUN) {
        (void)merge();
        rig.is_merging = true;
    }
    rig.has_failed = rig.has_failed || begins;
    errno = rig.fault == FAULT_FULL ? ENOSPC : EIO;
    return rig.is_merging && rig.has_failed &&
           (rig.fault <= FAULT_POWER || (rig.fault == FAULT_FULL && needs_space) ||
            (rig.fault == FAULT_ONCE && begins));
}

static void unflushed_add(int fd, const char *name, bool is_name)
{
    struct stat about;
    assert_int_equal(fstatat(fd, name, &about, AT_EMPTY_PATH), 0);
    for (uint32_t i = 0; i < VOLATILE_MAX; i++) {
        if (!rig.unflushed[i].lacks_content && !rig.unflushed[i].lacks_name) {
            rig.unflushed[i].inode = about.st_ino;
            *(is_name ? &rig.unflushed[i].lacks_name : &rig.unflushed[i].lacks_content) = true;
            return;
        }
    }
    fail_msg("too many files are not flushed");
}

ssize_t __wrap_write(int fd, const void *bytes, size_t size);
int __wrap_fsync(int fd);
int __wrap_sync_file_range(int fd, off_t offset, off_t size, unsigned flags);
int __wrap_renameat(int from_fd, const char *from, int to_fd, const char *to);
int __wrap_rename(const char *from, const char *to);
int __wrap_unlinkat(int fd, const char *name, int flags);
int __wrap_unlink(const char *path);
int __wrap_statvfs(const char *path, struct statvfs *disk);

ssize_t __wrap_write(int fd, const void *bytes, size_t size)
{
    if (rig.is_merging) {
        unflushed_add(fd, "", false);
    }
    return step_fails(true) ? -1 : syscall(SYS_write, fd, bytes, size);
}

int __wrap_fsync(int fd)
{
    struct stat about;
    if (step_fails(false) || fstat(fd, &about) != 0) {
        return -1;
    }
    for (uint32_t i = 0; i < VOLATILE_MAX; i++) {
        rig.unflushed[i].lacks_content &= rig.unflushed[i].inode != about.st_ino;
        rig.unflushed[i].lacks_name &= !S_ISDIR(about.st_mode);
    }
    return 0;
}

int __wrap_sync_file_range(int fd, off_t offset, off_t size, unsigned flags)
{
    (void)fd, (void)offset, (void)size, (void)flags;
    return step_fails(true) ? -1 : 0;
}

int __wrap_renameat(int from_fd, const char *from, int to_fd, const char *to)
{
    const bool is_new = faccessat(to_fd, to, F_OK, 0) != 0;
    if (step_fails(true) || renameat2(from_fd, from, to_fd, to, 0) != 0) {
        return -1;
    }
    if (is_new) {
        unflushed_add(to_fd, to, true);
    }
    return 0;
}

int __wrap_rename(const char *from, const char *to)
{
    return __wrap_renameat(AT_FDCWD, from, AT_FDCWD, to);
}

int __wrap_unlinkat(int fd, const char *name, int flags)
{
    return step_fails(false) ? -1 : (int)syscall(SYS_unlinkat, fd, name, flags);
}

int __wrap_unlink(const char *path)
{
    return __wrap_unlinkat(AT_FDCWD, path, 0);
}

int __wrap_statvfs(const char *path, struct statvfs *disk)
{
    (void)path;
    *disk = (struct statvfs){.f_frsize = 1, .f_blocks = UINT32_MAX, .f_bavail = rig.free_bytes};
    return 0;
}

/* Valid until the next call. */
static const glob_t *found(const char *pattern)
{
    static glob_t paths;
    char path[BACKUP_PATH_BYTES];
    globfree(&paths);
    (void)snprintf(path, sizeof(path), "%s/%s", rig.merged, pattern);
    (void)glob(path, 0, NULL, &paths);
    return &paths;
}

static void power_cut(void)
{
    const glob_t *paths = found("*");
    for (size_t at = 0; at < paths->gl_pathc; at++) {
        struct stat about;
        assert_int_equal(stat(paths->gl_pathv[at], &about), 0);
        for (uint32_t i = 0; i < VOLATILE_MAX; i++) {
            if (rig.unflushed[i].inode == about.st_ino && rig.unflushed[i].lacks_content) {
                (void)!truncate(paths->gl_pathv[at], about.st_size / 2);
            } else if (rig.unflushed[i].inode == about.st_ino && rig.unflushed[i].lacks_name) {
                (void)remove(paths->gl_pathv[at]);
            }
        }
    }
    memset(rig.unflushed, 0, sizeof(rig.unflushed));
}

/* False if the run had fewer steps. */
static bool merge_with(enum fault fault, uint32_t step)
{
    rig.fault = fault;
    rig.steps_left = step;
    (void)merge();
    if (fault == FAULT_POWER) {
        power_cut();
    }
    return rig.has_failed;
}

/* Valid until the next call. */
static const char *path_in(const char *directory, uint64_t first, uint64_t last)
{
    static char path[BACKUP_PATH_BYTES];
    (void)snprintf(path, sizeof(path), "%s/%016llu-%016llu.ledger", directory,
                   (unsigned long long)first, (unsigned long long)last);
    return path;
}

/* Writes the records after `end` to both backups. */
static void back_up_from(struct archive_piece end)
{
    struct buffer bytes;
    buffer_init(&bytes, BACKUP_PIECE_BYTES_MAX);
    end.first = end.last + 1;
    check_ok(ledger_commit(rig.driver.ledger));
    check_ok(
        archive_write(rig.driver.ledger, &end, driver_seq(&rig.driver), no_rest, NULL, &bytes));
    assert_true(directory_file_write(path_in(rig.merged, end.first, end.last), text_in(&bytes)));
    assert_true(directory_file_write(path_in(rig.plain, end.first, end.last), text_in(&bytes)));
    buffer_deinit(&bytes);
    rig.end = end;
}

/* Reads as a restore does, and closes `files`. Each record is followed by the level of its file. */
static void records_read(struct backup_files *files, struct buffer *out)
{
    struct digest before = {0};
    buffer_init(out, BACKUP_PIECE_BYTES_MAX);
    for (uint32_t i = 0; i < files->count; i++) {
        struct archive_piece piece = {0};
        if (backup_files_follows(files, i) != EXIT_DONE ||
            backup_files_read(files, i, &piece) != EXIT_DONE) {
            fail_msg("%s", files->error);
        }
        archive_skip(&piece, backup_files_before(files, i));
        check_ok(archive_verify(&piece, &before));
        before = piece.digest;
        for (struct reader records = reader_of(piece.records.data, piece.records.size);
             reader_left(&records) > 0;) {
            write_text(out, read_text(&records, RECORD_BYTES_MAX));
            write_u32(out, piece.level);
        }
    }
    backup_files_close(files);
}

/* A reader with this list gets what the unmerged backup has, at least up to `seq`. */
static void check_reader(struct backup_files *files, uint64_t seq)
{
    struct backup_files plain;
    struct buffer records[2];
    assert_true(backup_files_before(files, files->count) >= seq);
    records_read(files, &records[0]);
    assert_int_equal(backup_files_open(&plain, rig.plain), EXIT_DONE);
    records_read(&plain, &records[1]);
    assert_true(records[0].size == records[1].size ||
                (seq < rig.end.last && records[0].size < records[1].size));
    assert_int_equal(memcmp(records[0].data, records[1].data, records[0].size), 0);
    buffer_deinit(&records[0]);
    buffer_deinit(&records[1]);
}

static void check_whole(void)
{
    struct backup_files files;
    assert_int_equal(backup_files_open(&files, rig.merged), EXIT_DONE);
    check_reader(&files, rig.end.last);
}

#endif
