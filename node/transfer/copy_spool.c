/*
 * One thread lets LMDB write into a pipe. A second one moves the pipe's bytes into the file and
 * watches the free space; closing the pipe is how it makes LMDB stop.
 */
#include "node/transfer/copy_spool.h"

#include "base/check.h"
#include "base/limits.h"
#include "base/system/clock.h"
#include "base/system/log.h"
#include "base/system/process.h"
#include "node/state/copy_form.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

static const char *const PART = "copy";

enum {
    SPOOL_LOOK_MS = 50,             /* between two checks of the free space, */
    SPOOL_LOOK_BYTES = 1024 * 1024, /* and at most this much is spooled between them */
    /* Eighths of the spare capacity that are left when the file stops growing, and at the abort. */
    SPOOL_GROWS_EIGHTHS = 2,
    SPOOL_ABORTS_EIGHTHS = 1
};

struct copy_spool {
    struct ledger *ledger;
    const char *dir;
    uint64_t disk_grows_bytes; /* the file grows while the disk has more free space than this */
    uint64_t disk_floor_bytes, map_floor_bytes; /* with less, the copy is aborted */
    /* Likewise of the map. The ledger's file never shrinks, so the pages that one attempt holds are
     * bounded by the disk too: otherwise each retry would take more of it for good. */
    uint64_t held_floor_bytes;
    int file_fd, read_fd, write_fd;
    pthread_t copier, filler;
    enum status copied; /* of the copier, once it has ended */

    /* the filler's own */
    uint64_t looked_ms;
    uint64_t filled_bytes, looked_bytes; /* in all, and at the last check */
    uint64_t file_bytes, flushed_bytes;  /* the file's size, and its size at the last flush */
    bool disk_is_low;
    uint8_t chunk[COPY_CHUNK_BYTES_MAX];

    pthread_mutex_t lock; /* for the rest */
    pthread_cond_t changed;
    uint64_t put, taken; /* positions; modulo ring_bytes they are offsets in the file */
    uint64_t ring_bytes; /* UINT64_MAX while the file may grow */
    bool complete, closing;
    enum status failed;
};

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* With the lock held. */
static void changed_wait(struct copy_spool *spool, uint64_t timeout_ms)
{
    struct timespec until;
    (void)clock_gettime(CLOCK_MONOTONIC, &until);
    const uint64_t ns = (uint64_t)until.tv_nsec + timeout_ms * 1000000;
    until.tv_sec += (time_t)(ns / 1000000000);
    until.tv_nsec = (long)(ns % 1000000000);
    (void)pthread_cond_timedwait(&spool->changed, &spool->lock, &until);
}

/* ---- free space ---------------------------------------------------------------------------- */

static uint64_t disk_free(const char *dir)
{
    struct statvfs disk;
    return statvfs(dir, &disk) == 0 ? (uint64_t)disk.f_bavail * disk.f_frsize : 0;
}

/* The level at which `eighths` of the spare capacity are left. A node that is already below its
 * reserve may be the only source of the ledger: it spares a quarter of what it has. */
static uint64_t level_of(uint64_t free_bytes, uint64_t reserve_bytes, uint64_t eighths)
{
    const uint64_t kept = free_bytes > reserve_bytes ? reserve_bytes : free_bytes / 4 * 3;
    return kept + (free_bytes - kept) / 8 * eighths;
}

static enum status space_check(struct copy_spool *spool)
{
    const uint64_t now_ms = clock_monotonic_ms(clock_system());
    const bool is_due = now_ms - spool->looked_ms >= SPOOL_LOOK_MS;
    if (!is_due && spool->filled_bytes - spool->looked_bytes < SPOOL_LOOK_BYTES) {
        return STATUS_OK;
    }
    spool->looked_ms = is_due ? now_ms : spool->looked_ms;
    spool->looked_bytes = spool->filled_bytes;
    const uint64_t free_bytes = disk_free(spool->dir);
    spool->disk_is_low = free_bytes < spool->disk_grows_bytes + SPOOL_LOOK_BYTES;
    const bool holds_pages = is_due && spool->read_fd >= 0;
    const uint64_t room_bytes = holds_pages ? ledger_room(spool->ledger) : UINT64_MAX;
    if (free_bytes < spool->disk_floor_bytes || room_bytes < spool->held_floor_bytes) {
        log_error(PART,
                  "state transfer aborted: %s has only %llu MB of disk space left. Free disk "
                  "space for a second copy of the ledger; the peer keeps retrying",
                  spool->dir, (unsigned long long)(free_bytes >> 20));
        return STATUS_LIMIT;
    }
    if (room_bytes < spool->map_floor_bytes) {
        log_error(PART,
                  "state transfer aborted: the ledger cannot reuse pages while it is copied, and "
                  "nears map_mb. Raise map_mb%s; the peer keeps retrying",
                  spool->disk_is_low ? ", or free disk space for a second copy of the ledger" : "");
        return STATUS_LIMIT;
    }
    return STATUS_OK;
}

/* ---- from LMDB into the file --------------------------------------------------------------- */

static void *copier_run(void *argument)
{
    process_thread_name("transfer");
    struct copy_spool *spool = argument;
    spool->copied = ledger_copy(spool->ledger, spool->write_fd);
    (void)close(spool->write_fd);
    return NULL;
}

/* Ends the read transaction: without a reader, LMDB's next write fails. */
static enum status copier_end(struct copy_spool *spool)
{
    if (spool->read_fd >= 0) {
        (void)close(spool->read_fd);
        spool->read_fd = -1;
        (void)pthread_join(spool->copier, NULL);
    }
    return spool->copied;
}

/* With the lock held: how many bytes the file can take at `put`. */
static size_t space_find(struct copy_spool *spool)
{
    if (spool->taken == spool->put) {
        spool->taken = spool->put = 0; /* a peer that keeps up needs hardly any disk */
    }
    if (spool->disk_is_low && spool->ring_bytes == UINT64_MAX && spool->file_bytes > 0) {
        spool->ring_bytes = spool->file_bytes;
        log_warn(PART,
                 "%s is too low on disk space to buffer more than %llu MB of the state transfer: "
                 "the ledger's file grows while the peer is slow",
                 spool->dir, (unsigned long long)(spool->file_bytes >> 20));
    }
    const uint64_t unused = spool->ring_bytes - (spool->put - spool->taken);
    const uint64_t to_end = spool->ring_bytes - spool->put % spool->ring_bytes;
    return least(least(unused, to_end), sizeof(spool->chunk));
}

static enum status file_write(struct copy_spool *spool, size_t size, uint64_t offset)
{
    for (size_t done = 0; done < size;) {
        const ssize_t count =
            pwrite(spool->file_fd, spool->chunk + done, size - done, (off_t)(offset + done));
        if (count <= 0 && errno != EINTR) {
            log_error(PART, "cannot buffer the state transfer in %s: %s", spool->dir,
                      strerror(errno));
            return STATUS_LIMIT;
        }
        done += count > 0 ? (size_t)count : 0;
    }
    spool->filled_bytes += size;
    spool->file_bytes = offset + size > spool->file_bytes ? offset + size : spool->file_bytes;
    /* A backlog of dirty pages would delay the flushes of the Raft log. */
    if (spool->file_bytes - spool->flushed_bytes >= COPY_FLUSH_BYTES) {
        spool->flushed_bytes = spool->file_bytes;
        (void)sync_file_range(spool->file_fd, 0, 0,
                              SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE);
    }
    return STATUS_OK;
}

/* Moves up to *size bytes from the pipe to the file, and sets *size to their number. */
static enum status pipe_move(struct copy_spool *spool, uint64_t offset, size_t *size)
{
    struct pollfd wanted = {.fd = spool->read_fd, .events = POLLIN};
    const size_t size_max = *size;
    *size = 0;
    if (poll(&wanted, 1, SPOOL_LOOK_MS) <= 0) {
        return STATUS_OK;
    }
    const ssize_t count = read(spool->read_fd, spool->chunk, size_max);
    if (count < 0) {
        return errno == EINTR ? STATUS_OK : STATUS_IO;
    }
    *size = (size_t)count;
    return count == 0 ? copier_end(spool) : file_write(spool, *size, offset);
}

/* It runs until the spool is closed: a complete file may still have to yield its space. */
static void *filler_run(void *argument)
{
    process_thread_name("transfer");
    struct copy_spool *spool = argument;
    pthread_mutex_lock(&spool->lock);
    while (!spool->closing && spool->failed == STATUS_OK) {
        size_t size = spool->complete ? 0 : space_find(spool);
        const uint64_t offset = spool->put % spool->ring_bytes;
        if (size == 0) {
            changed_wait(spool, SPOOL_LOOK_MS);
        }
        pthread_mutex_unlock(&spool->lock);
        enum status status = size > 0 ? pipe_move(spool, offset, &size) : STATUS_OK;
        if (status == STATUS_OK) {
            status = space_check(spool);
        }
        pthread_mutex_lock(&spool->lock);
        spool->put += size;
        spool->complete = spool->read_fd < 0;
        spool->failed = status;
        pthread_cond_broadcast(&spool->changed);
    }
    pthread_mutex_unlock(&spool->lock);
    /* At once: the reader may be waiting for its peer. */
    (void)copier_end(spool);
    (void)!ftruncate(spool->file_fd, 0);
    return NULL;
}

/* ---- the interface ------------------------------------------------------------------------- */

enum status copy_spool_read(struct copy_spool *spool, uint8_t *bytes, size_t size_max, size_t *size)
{
    assert(size_max > 0);
    const uint64_t begin_ms = clock_monotonic_ms(clock_system());
    enum status status = STATUS_OK;
    pthread_mutex_lock(&spool->lock);
    while (spool->taken == spool->put && !spool->complete && spool->failed == STATUS_OK) {
        if (clock_monotonic_ms(clock_system()) - begin_ms >= COPY_STALL_MS) {
            status = STATUS_TIMEOUT;
            break;
        }
        changed_wait(spool, COPY_STALL_MS);
    }
    const uint64_t offset = spool->taken % spool->ring_bytes;
    const size_t wanted =
        least(least(spool->put - spool->taken, spool->ring_bytes - offset), size_max);
    pthread_mutex_unlock(&spool->lock);
    if (wanted > 0 && pread(spool->file_fd, bytes, wanted, (off_t)offset) != (ssize_t)wanted) {
        status = STATUS_IO;
    }
    pthread_mutex_lock(&spool->lock);
    spool->taken += wanted;
    status = spool->failed != STATUS_OK ? spool->failed : status;
    pthread_cond_broadcast(&spool->changed);
    pthread_mutex_unlock(&spool->lock);
    if (status == STATUS_OK) {
        *size = wanted;
    }
    return status;
}

/* Not O_TMPFILE, which some file systems lack. */
static enum status files_open(struct copy_spool *spool)
{
    char path[PATH_BYTES_MAX + 16];
    (void)snprintf(path, sizeof(path), "%s/spool.XXXXXX", spool->dir);
    int fds[2];
    spool->file_fd = mkostemp(path, O_CLOEXEC);
    if (spool->file_fd < 0 || unlink(path) != 0 || pipe2(fds, O_CLOEXEC) != 0) {
        log_error(PART, "cannot buffer the state transfer in %s: %s", spool->dir, strerror(errno));
        return STATUS_IO;
    }
    spool->read_fd = fds[0];
    spool->write_fd = fds[1];
    /* Fewer switches between the threads; a smaller pipe works too. */
    (void)fcntl(spool->read_fd, F_SETPIPE_SZ, COPY_PIPE_BYTES);
    return STATUS_OK;
}

static enum status threads_start(struct copy_spool *spool)
{
    if (pthread_create(&spool->copier, NULL, copier_run, spool) != 0) {
        (void)close(spool->read_fd);
        (void)close(spool->write_fd);
        return STATUS_NO_MEMORY;
    }
    if (pthread_create(&spool->filler, NULL, filler_run, spool) != 0) {
        (void)copier_end(spool);
        return STATUS_NO_MEMORY;
    }
    return STATUS_OK;
}

static void spool_free(struct copy_spool *spool)
{
    if (spool->file_fd >= 0) {
        (void)close(spool->file_fd);
    }
    pthread_cond_destroy(&spool->changed);
    pthread_mutex_destroy(&spool->lock);
    free(spool);
}

enum status copy_spool_open(struct copy_spool **spool, struct ledger *ledger,
                            const struct copy_spool_options *options)
{
    assert(ledger != NULL && options->dir != NULL);
    struct copy_spool *opened = calloc(1, sizeof(*opened));
    if (opened == NULL) {
        return STATUS_NO_MEMORY;
    }
    const uint64_t free_bytes = disk_free(options->dir);
    const uint64_t reserve_bytes = options->disk_reserve_bytes;
    opened->ledger = ledger;
    opened->dir = options->dir;
    opened->ring_bytes = UINT64_MAX;
    opened->disk_grows_bytes = level_of(free_bytes, reserve_bytes, SPOOL_GROWS_EIGHTHS);
    opened->disk_floor_bytes = level_of(free_bytes, reserve_bytes, SPOOL_ABORTS_EIGHTHS);
    const uint64_t room_bytes = ledger_room(ledger);
    const uint64_t held_bytes_max = opened->disk_grows_bytes - opened->disk_floor_bytes;
    opened->map_floor_bytes =
        level_of(room_bytes, options->map_reserve_bytes, SPOOL_ABORTS_EIGHTHS);
    opened->held_floor_bytes = room_bytes - least(room_bytes, held_bytes_max);
    pthread_mutex_init(&opened->lock, NULL);
    pthread_condattr_t attributes;
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    pthread_cond_init(&opened->changed, &attributes);
    pthread_condattr_destroy(&attributes);
    enum status status = files_open(opened);
    if (status == STATUS_OK) {
        status = threads_start(opened);
    }
    if (status != STATUS_OK) {
        spool_free(opened);
        return status;
    }
    *spool = opened;
    return STATUS_OK;
}

void copy_spool_close(struct copy_spool *spool)
{
    if (spool == NULL) {
        return;
    }
    pthread_mutex_lock(&spool->lock);
    spool->closing = true;
    pthread_cond_broadcast(&spool->changed);
    pthread_mutex_unlock(&spool->lock);
    (void)pthread_join(spool->filler, NULL);
    spool_free(spool);
}
