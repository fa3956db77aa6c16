/*
 * After the exchange, the directory holds the old ledger, which has the right digest too. The empty
 * file DIRECTORY_REBUILT tells the two apart, so that a crash never brings the old file back.
 */
#include "node/datadir/next_ledger.h"

#include "base/mutant.h"
#include "base/system/clock.h"
#include "ledger/archive/replay.h"
#include "ledger/scrub/scrub.h"
#include "node/datadir/directory.h"
#include "node/datadir/fault.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum {
    PROGRESS_RECORDS = 512,                       /* between two reports: a few milliseconds */
    PIECE_GROWTH_BYTES = 8 * ARCHIVE_PIECE_BYTES, /* what one piece may add to the file */
    BYTES_PER_MB = 1000000
};

static enum status disk_failed(struct next_ledger *next)
{
    (void)snprintf(next->error, sizeof(next->error), "%s: %s", next->path, strerror(errno));
    return STATUS_IO;
}

static int directory_open(const char *path)
{
    return open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

enum status next_ledger_lock(struct next_ledger *next, bool creates)
{
    (void)snprintf(next->path, sizeof(next->path), "%s.next", next->source_path);
    (void)unlink(next->path); /* a link or a file cannot become the ledger's directory */
    const int fd = !creates || directory_make(next->path) ? directory_open(next->path) : -1;
    if (fd < 0) {
        return errno == ENOENT && !creates ? STATUS_NOT_FOUND : disk_failed(next);
    }
    /* The previous holder may have renamed or deleted the directory since it was opened. */
    struct stat locked;
    struct stat named;
    next->is_locked = flock(fd, LOCK_EX | LOCK_NB) == 0 && fstat(fd, &locked) == 0 &&
                      stat(next->path, &named) == 0 && locked.st_ino == named.st_ino;
    if (!next->is_locked) {
        (void)close(fd);
        (void)snprintf(next->error, sizeof(next->error),
                       "%s: in use by `payledgerd rebuild` or by a starting node. Try again when "
                       "that has finished",
                       next->path);
        return STATUS_AGAIN;
    }
    next->lock_fd = fd;
    return STATUS_OK;
}

static void on_replay(void *data, uint64_t seq)
{
    const struct next_ledger *next = data;
    if (seq % PROGRESS_RECORDS == 0) {
        next->on_progress(next->data, seq, next->last);
    }
}

static enum status store_attach(struct next_ledger *next)
{
    static struct metrics metrics;
    const struct ledger_options options = {.path = next->path,
                                           .map_bytes = next->map_bytes,
                                           .metrics = &metrics,
                                           .on_replay = on_replay,
                                           .data = next};
    return ledger_open(&next->ledger, &options, next->error, sizeof(next->error));
}

static void store_detach(struct next_ledger *next)
{
    ledger_close(next->ledger);
    next->ledger = NULL;
    fault_discard_in(-1);
}

static enum status rows_check(struct next_ledger *next)
{
    const uint64_t end_ms = clock_monotonic_ms(clock_system()) + SCRUB_START_MS;
    struct scrub *scrub = NULL;
    enum status status = scrub_open(&scrub, next->ledger, SCRUB_AT_ONCE);
    for (bool done = false;
         status == STATUS_OK && !done && clock_monotonic_ms(clock_system()) < end_ms;) {
        status = scrub_step(scrub, SCRUB_START_ROWS, &done);
    }
    scrub_close(scrub);
    (void)snprintf(next->error, sizeof(next->error), "%s: %s: %s", next->path, status_text(status),
                   ledger_damage(next->ledger));
    return status;
}

enum status next_ledger_resume(struct next_ledger *next)
{
    if (faccessat(next->lock_fd, DIRECTORY_REBUILT, F_OK, 0) != 0) {
        (void)snprintf(next->error, sizeof(next->error), "%s: holds no rebuilt ledger", next->path);
        return STATUS_NOT_FOUND;
    }
    fault_discard_in(next->lock_fd);
    enum status status = store_attach(next);
    status = status == STATUS_OK ? rows_check(next) : status;
    return status == STATUS_CORRUPT ? STATUS_NOT_FOUND
           : status == STATUS_NEWER ? STATUS_FOREIGN
                                    : status;
}

enum status next_ledger_clear(struct next_ledger *next)
{
    store_detach(next);
    const int dir = next->lock_fd;
    (void)unlinkat(dir, "lock.mdb", 0);
    const bool is_empty = (unlinkat(dir, "data.mdb", 0) == 0 || errno == ENOENT) && fsync(dir) == 0;
    const int fd =
        is_empty ? openat(dir, DIRECTORY_REBUILT, O_WRONLY | O_CREAT | O_CLOEXEC, 0600) : -1;
    if (fd < 0) {
        return disk_failed(next);
    }
    (void)close(fd);
    const enum status status = store_attach(next);
    return status != STATUS_OK || fsync(dir) == 0 ? status : disk_failed(next);
}

static uint64_t used_bytes(const struct next_ledger *next, struct ledger *ledger)
{
    const uint64_t room = ledger_room(ledger);
    return next->map_bytes > room ? next->map_bytes - room : 0;
}

static uint64_t margin_bytes(uint64_t bytes)
{
    return bytes / 2 < PIECE_GROWTH_BYTES ? bytes / 2 : PIECE_GROWTH_BYTES;
}

/* The rest is estimated from the records left and from the bytes left. The lower figure counts,
 * because records differ in size, and so do store formats. */
static enum status space_check(struct next_ledger *next, uint64_t source_bytes)
{
    const uint64_t records = next->last - ledger_position(next->ledger).seq;
    const uint64_t by_records = (uint64_t)((u128)source_bytes * records / next->last);
    const uint64_t done = used_bytes(next, next->ledger);
    const uint64_t by_bytes = source_bytes > done ? source_bytes - done : 0;
    const uint64_t needed = (by_records < by_bytes ? by_records : by_bytes) +
                            margin_bytes(source_bytes) + next->reserve_bytes;
    struct statvfs disk;
    if (statvfs(next->path, &disk) != 0 || (uint64_t)disk.f_bavail * disk.f_frsize >= needed) {
        return STATUS_OK;
    }
    next->lacks_space = true;
    (void)snprintf(next->error, sizeof(next->error),
                   "%s: not enough disk space to rebuild the ledger: it needs about %llu MB%s, and "
                   "%llu MB are free. Free some space, and try again",
                   next->path, (unsigned long long)needed / BYTES_PER_MB + 1,
                   next->reserve_bytes > 0 ? ", including twice disk_reserve_mb" : "",
                   (unsigned long long)((uint64_t)disk.f_bavail * disk.f_frsize / BYTES_PER_MB));
    return STATUS_FULL;
}

enum status next_ledger_estimate(struct next_ledger *next, struct ledger *source,
                                 uint64_t *megabytes)
{
    const uint64_t bytes = ledger_converted_bytes(source, used_bytes(next, source));
    char path[NEXT_LEDGER_PATH_BYTES];
    struct stat file;
    struct statvfs disk;
    (void)snprintf(path, sizeof(path), "%s.next/data.mdb", next->source_path);
    const uint64_t done = stat(path, &file) == 0 ? (uint64_t)file.st_size : 0;
    const uint64_t room = statvfs(next->source_path, &disk) == 0
                              ? (uint64_t)disk.f_bavail * disk.f_frsize + done
                              : UINT64_MAX;
    const bool lacks_map = bytes > next->map_bytes;
    *megabytes = bytes / BYTES_PER_MB + 1;
    if (!lacks_map && bytes + margin_bytes(bytes) <= room) {
        return STATUS_OK;
    }
    (void)snprintf(next->error, sizeof(next->error),
                   "%s: the conversion to store format %u needs about %llu MB, but %s %llu MB: %s",
                   next->source_path, ledger_store_format(),
                   ((unsigned long long)bytes + margin_bytes(bytes)) / BYTES_PER_MB + 1,
                   lacks_map ? "map_mb allows" : "the disk has room for",
                   (unsigned long long)((lacks_map ? next->map_bytes : room) / BYTES_PER_MB),
                   lacks_map ? "raise map_mb" : "free some space");
    return lacks_map ? STATUS_MAP_FULL : STATUS_FULL;
}

static enum status records_replay(struct next_ledger *next, struct ledger *source)
{
    const struct position end = ledger_written(source);
    const uint64_t source_bytes = ledger_converted_bytes(source, used_bytes(next, source));
    enum status status = STATUS_OK;
    next->last = end.seq;
    ledger_level_set(next->ledger, end.level);
    while (status == STATUS_OK && ledger_position(next->ledger).seq < end.seq) {
        if (space_check(next, source_bytes) != STATUS_OK) {
            return STATUS_FULL;
        }
        status = ledger_replay_next(next->ledger, source, next->rest, next->data);
        status = status == STATUS_OK ? ledger_replay_sync(next->ledger) : status;
    }
    const struct position own = ledger_position(next->ledger);
    if (status == STATUS_OK && !digest_equal(&own.digest, &end.digest) &&
        !MUTANT("next-ledger-unchecked")) {
        (void)snprintf(next->error, sizeof(next->error),
                       "%s: cannot rebuild the ledger from its journal: the digest differs at seq "
                       "%llu",
                       next->source_path, (unsigned long long)end.seq);
        return STATUS_CORRUPT;
    }
    if (status != STATUS_OK) {
        const char *damage = ledger_damage(source);
        (void)snprintf(next->error, sizeof(next->error),
                       "%s: cannot rebuild the ledger from its journal after seq %llu: %s",
                       next->source_path, (unsigned long long)own.seq,
                       damage[0] != '\0' ? damage : directory_failure_text(next->path, status));
    }
    return directory_is_full(next->path, status) ? STATUS_FULL : status;
}

enum status next_ledger_follow(struct next_ledger *next, struct ledger *source, bool starts_over)
{
    const bool is_resumed = ledger_position(next->ledger).seq > 0;
    enum status status = records_replay(next, source);
    if (status != STATUS_CORRUPT || !starts_over || !is_resumed ||
        ledger_damage(source)[0] != '\0') {
        return status;
    }
    status = next_ledger_clear(next);
    return status == STATUS_OK ? records_replay(next, source) : status;
}

enum status next_ledger_install(struct next_ledger *next, const struct position *end)
{
    struct position place = *end;
    if (MUTANT("next-ledger-unchecked")) {
        place.digest = ledger_position(next->ledger).digest;
    }
    enum status status = ledger_replay_finish(next->ledger, &place);
    store_detach(next);
    char parent[NEXT_LEDGER_PATH_BYTES];
    (void)snprintf(parent, sizeof(parent), "%s", next->path);
    /* The old directory gets the name of the new one, so it needs the lock too. */
    const int old = status == STATUS_OK ? directory_open(next->source_path) : -1;
    if (old >= 0 && flock(old, LOCK_EX | LOCK_NB) == 0 &&
        (unlinkat(old, DIRECTORY_REBUILT, 0) == 0 || errno == ENOENT) && fsync(old) == 0 &&
        directory_exchange(dirname(parent), next->path, next->source_path)) {
        (void)unlinkat(next->lock_fd, DIRECTORY_REBUILT, 0);
        (void)close(next->lock_fd);
        next->lock_fd = old;
        return STATUS_OK;
    }
    if (old >= 0) {
        (void)close(old);
    }
    status = status == STATUS_OK ? STATUS_IO : status;
    (void)snprintf(next->error, sizeof(next->error), "cannot move %s into place: %s", next->path,
                   directory_failure_text(next->path, status));
    return directory_is_full(next->path, status) ? STATUS_FULL : status;
}

bool next_ledger_can_resume(const struct next_ledger *next, enum status status)
{
    return status == STATUS_NO_MEMORY || status == STATUS_MAP_FULL ||
           (next->lacks_space && ledger_written(next->ledger).seq > 0);
}

void next_ledger_close(struct next_ledger *next, bool keeps)
{
    store_detach(next);
    if (!next->is_locked) {
        return;
    }
    if (!keeps) {
        directory_remove(next->path);
    }
    (void)close(next->lock_fd);
    next->is_locked = false;
}
