/* Decides whether a ledger must be made anew, and lets the new one in only with the same digest. */
#include "node/datadir/convert.h"

#include "base/limits.h"
#include "base/system/clock.h"
#include "base/system/log.h"
#include "base/system/process.h"
#include "base/system/progress.h"
#include "ledger/archive/replay.h"
#include "node/datadir/directory.h"
#include "node/datadir/next_ledger.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

static const char *const PART = "convert";

enum { LARGE_FILE_BYTES = 16 * 1024 * 1024 };

/* Static, because the new ledger of convert_remake points to it and outlives the call. */
static struct progress remake_progress;

static void remade_show(void *progress, uint64_t seq)
{
    progress_show(progress, seq);
}

static enum status open_as(struct ledger **ledger, const char *path, uint64_t map_bytes,
                           bool is_source, char *error, size_t error_size)
{
    static struct metrics metrics;
    const struct ledger_options options = {.path = path,
                                           .map_bytes = map_bytes,
                                           .metrics = &metrics,
                                           .read_only = is_source,
                                           .records_only = is_source,
                                           .on_replay = remade_show,
                                           .data = &remake_progress};
    return ledger_open(ledger, &options, error, error_size);
}

static enum status records_take(struct ledger *source, struct ledger *made, const char *from,
                                const char *to, char *error, size_t error_size)
{
    remake_progress =
        progress_begin("rebuilding the ledger", ledger_written(source).seq, "records");
    enum status status = ledger_replay_all(source, made);
    progress_clear(&remake_progress);
    const struct position theirs = ledger_written(source);
    const struct position ours = ledger_position(made);
    if (status == STATUS_OK && !digest_equal(&ours.digest, &theirs.digest)) {
        status = STATUS_CORRUPT;
    }
    if (status != STATUS_OK) {
        (void)snprintf(error, error_size,
                       "%s: cannot rebuild the ledger from its journal after seq %llu: %s", from,
                       (unsigned long long)ours.seq, directory_failure_text(to, status));
    }
    return status;
}

enum status convert_remake(const char *from, const char *to, uint64_t map_bytes,
                           struct remade *remade, char *error, size_t error_size)
{
    struct ledger *source = NULL;
    struct ledger *made = NULL;
    enum status status = open_as(&source, from, map_bytes, true, error, error_size);
    if (status == STATUS_OK) {
        status = open_as(&made, to, map_bytes, false, error, error_size);
    }
    if (status == STATUS_OK) {
        status = records_take(source, made, from, to, error, error_size);
    }
    if (status == STATUS_OK) {
        *remade = (struct remade){.ledger = made, .source = ledger_written(source)};
    } else {
        ledger_close(made);
    }
    ledger_close(source);
    return status;
}

struct conversion {
    struct next_ledger next;
    struct ledger *source;
    bool is_needed; /* the source has another store format */
    bool keeps;     /* the directory is of use to a later run */
    const struct convert_watch *watch;
    uint64_t log_at_ms;
};

static void on_progress(void *data, uint64_t seq, uint64_t last)
{
    struct conversion *conversion = data;
    const uint64_t now_ms = clock_monotonic_ms(clock_system());
    if (now_ms >= conversion->log_at_ms) {
        conversion->log_at_ms = now_ms + CONVERT_LOG_MS;
        log_info(PART, "rebuilding the ledger: seq %llu of %llu", (unsigned long long)seq,
                 (unsigned long long)last);
    }
    if (conversion->watch != NULL) {
        conversion->watch->on_progress(conversion->watch->data, seq, last);
    }
}

/* The ledger cannot be used as it is, so earlier work is only a shortcut. */
static enum status needed_open(struct conversion *conversion)
{
    struct next_ledger *next = &conversion->next;
    enum status status = next_ledger_resume(next);
    if (status == STATUS_NOT_FOUND || status == STATUS_FOREIGN) {
        status = next_ledger_clear(next);
    }
    if (status == STATUS_OK) {
        log_info(PART,
                 "%s has store format %u, and this version uses %u: rebuilding it from its %llu "
                 "journal records, of which %llu are done",
                 next->source_path, ledger_format(conversion->source), ledger_store_format(),
                 (unsigned long long)ledger_written(conversion->source).seq,
                 (unsigned long long)ledger_written(next->ledger).seq);
    }
    return status;
}

/* Leaves alone what another release has prepared, and what would hold up the start for long. */
static enum status optional_open(struct conversion *conversion)
{
    struct next_ledger *next = &conversion->next;
    enum status status = next_ledger_resume(next);
    if (status == STATUS_OK && ledger_written(conversion->source).seq >
                                   ledger_written(next->ledger).seq + REBUILD_START_RECORDS_MAX) {
        (void)snprintf(next->error, sizeof(next->error),
                       "%s: is too far behind: run `payledgerd rebuild` again, and restart",
                       next->path);
        status = STATUS_FOREIGN;
    }
    conversion->keeps = status == STATUS_FOREIGN;
    return status;
}

static enum status conversion_run(struct conversion *conversion)
{
    struct next_ledger *next = &conversion->next;
    const struct position end = ledger_written(conversion->source);
    enum status status = next_ledger_lock(next, conversion->is_needed);
    if (status == STATUS_OK) {
        status = conversion->is_needed ? needed_open(conversion) : optional_open(conversion);
    }
    if (status == STATUS_OK) {
        status = next_ledger_follow(next, conversion->source, conversion->is_needed);
    }
    ledger_close(conversion->source);
    if (status != STATUS_OK) {
        conversion->keeps = conversion->keeps || next_ledger_can_resume(next, status);
        return status;
    }
    const uint64_t erasure = ledger_replayed_erasure(next->ledger);
    if (erasure != 0 && !conversion->is_needed) {
        log_warn(PART,
                 "metadata was erased after the rebuild, at seq %llu: its text may remain in old "
                 "pages until the next `payledgerd rebuild --fresh` and restart",
                 (unsigned long long)erasure);
    }
    return next_ledger_install(next, &end);
}

static void *file_close(void *fd)
{
    process_thread_name("close");
    (void)close((int)(intptr_t)fd);
    return NULL;
}

/*
 * Deletes the ledger that was replaced. The kernel frees a file's blocks at its last close, in time
 * proportional to its size, so a thread does that for a large file while the start continues.
 */
static void replaced_remove(struct next_ledger *next)
{
    struct stat about;
    pthread_t thread;
    const int fd = openat(next->lock_fd, "data.mdb", O_RDONLY | O_CLOEXEC);
    next_ledger_close(next, false);
    if (fd < 0) {
        return;
    }
    if (fstat(fd, &about) == 0 && about.st_size >= LARGE_FILE_BYTES &&
        pthread_create(&thread, NULL, file_close, (void *)(intptr_t)fd) == 0) {
        (void)pthread_detach(thread);
    } else {
        (void)close(fd);
    }
}

enum status convert_node_ledger(const char *path, uint64_t map_bytes,
                                const struct convert_watch *watch, char *error, size_t error_size)
{
    char earlier[NEXT_LEDGER_PATH_BYTES];
    (void)snprintf(earlier, sizeof(earlier), "%s.remade", path);
    directory_remove_ledger(earlier); /* an interrupted conversion of an earlier release */
    struct conversion conversion = {.next = {.source_path = path,
                                             .map_bytes = map_bytes,
                                             .on_progress = on_progress,
                                             .data = &conversion},
                                    .watch = watch,
                                    .log_at_ms =
                                        clock_monotonic_ms(clock_system()) + CONVERT_LOG_MS};
    enum status status = open_as(&conversion.source, path, map_bytes, true, error, error_size);
    if (status != STATUS_OK) {
        return status == STATUS_NEWER ? status : STATUS_OK; /* no other format helps with a level */
    }
    if (watch != NULL && watch->on_format != NULL) {
        watch->on_format(watch->data, ledger_format(conversion.source));
    }
    conversion.is_needed = ledger_format(conversion.source) != ledger_store_format();
    status = conversion_run(&conversion);
    const bool was_locked = conversion.next.is_locked;
    const bool keeps = conversion.keeps && (watch != NULL || !conversion.is_needed);
    if (status == STATUS_OK) {
        replaced_remove(&conversion.next);
        log_info(PART,
                 "switched to the rebuilt ledger: %s has store format %u now, and the same digest",
                 path, ledger_store_format());
        return STATUS_OK;
    }
    next_ledger_close(&conversion.next, keeps);
    if (conversion.is_needed) {
        (void)snprintf(error, error_size, "%s", conversion.next.error);
        return status;
    }
    if (was_locked || status != STATUS_NOT_FOUND) {
        log_warn(PART, "%s is %s, and the present ledger stays in use: %s", conversion.next.path,
                 was_locked && !keeps ? "deleted" : "left alone", conversion.next.error);
    }
    return STATUS_OK;
}

enum status convert_ledger(const char *path, uint64_t map_bytes, char *error, size_t error_size)
{
    return convert_node_ledger(path, map_bytes, NULL, error, error_size);
}
