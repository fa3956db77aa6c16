/*
 * Copies the records of a node's ledger that are not in the backup yet. It runs beside the node: it
 * has the lowest priority, reads at a bounded rate, and in short transactions, as LMDB can not use
 * old pages again meanwhile.
 *
 * The file of the ledger lags behind what the cluster has acknowledged. The backup therefore passes
 * a read barrier first, and waits until the file has reached the seq of that barrier.
 */
#include "node/tools/backup/backup.h"

#include "base/check.h"
#include "base/system/clock.h"
#include "base/system/process.h"
#include "base/system/progress.h"
#include "ledger/archive/archive.h"
#include "ledger/archive/chain.h"
#include "node/datadir/directory.h"
#include "node/datadir/identity.h"
#include "node/tools/backup/backup_correct.h"
#include "node/tools/backup/backup_merge.h"
#include "node/tools/backup/backup_watch.h"
#include "node/tools/backup_process.h"
#include "node/tools/live_ledger.h"
#include "node/tools/survivor.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

struct backup {
    const struct config *config;
    struct live_ledger source; /* the backup ends at its position */
    struct identity identity;
    struct backup_files files;
    struct backup_watch watch;
    int lock_fd;
    bool differs; /* the ledger does not continue the backup */
};

static enum exit_status tell(enum exit_status status, const char *path, const char *what)
{
    (void)fprintf(stderr, "payledgerd: %s%s%s\n", path, path[0] != '\0' ? ": " : "", what);
    return status;
}

static enum exit_status identity_find(struct backup *backup)
{
    const char *data = backup->config->data;
    const int fd = open(data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const enum status found = fd < 0 ? STATUS_IO : identity_read(fd, &backup->identity);
    if (fd >= 0) {
        (void)close(fd);
    }
    return found == STATUS_OK ? EXIT_DONE : tell(EXIT_DATA, data, "contains no node data");
}

/* Only in a cluster of one does a stopped node know all payments. After a crash, the last ones are
 * in its log alone. */
static enum exit_status stopped_source_open(struct backup *backup)
{
    const enum exit_status status = live_ledger_open(&backup->source);
    char error[BARRIER_REASON_BYTES / 2];
    struct survivor_log log = {.has_peers = backup->config->nodes_count > 1};
    enum status read = STATUS_OK;
    /* After a growth, this machine may still have the cluster.conf of the single node. */
    if (status == EXIT_DONE && !log.has_peers) {
        backup_signals_defer(true);
        read = survivor_log_look(backup->config->data, backup->files.path, &backup->source.position,
                                 &log, error, sizeof(error));
        backup_signals_defer(false);
    }
    if (status != EXIT_DONE || log.has_peers) {
        (void)snprintf(backup->source.reason, sizeof(backup->source.reason),
                       "the node is not running. Start it, or back up beside another node");
        return status;
    }
    backup->source.is_complete = read == STATUS_OK && !log.is_ahead;
    backup->source.barrier_seq = backup->source.position.seq;
    (void)snprintf(backup->source.reason, sizeof(backup->source.reason),
                   "the node is not running, and its log %s%s. Start it, and back up again",
                   read == STATUS_OK ? "has commands that its ledger lacks" : "cannot be read: ",
                   read == STATUS_OK ? "" : error);
    return EXIT_DONE;
}

static enum exit_status target_open(struct backup *backup, const char *to)
{
    char error[BACKUP_ERROR_BYTES];
    if (to[0] == '\0' || strlen(to) >= PATH_BYTES_MAX) {
        return tell(EXIT_USAGE, "--to", "the path is empty or too long");
    }
    if (!directory_make_all(to)) {
        return tell(EXIT_DISK, to, strerror(errno));
    }
    const int fd = open(to, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return tell(EXIT_DISK, to, strerror(errno));
    }
    const enum status status = directory_lock(fd, to, &backup->lock_fd, error, sizeof(error));
    (void)close(fd);
    if (status != STATUS_OK) {
        return tell(status == STATUS_LOCKED ? EXIT_AGAIN : EXIT_DISK, "", error);
    }
    enum exit_status opened = backup_files_open(&backup->files, to);
    opened = opened == EXIT_DONE ? backup_files_lock(&backup->files) : opened;
    for (uint32_t i = 0; i < backup->files.count && opened == EXIT_DONE; i++) {
        opened = backup_files_follows(&backup->files, i);
    }
    return opened == EXIT_DONE ? opened : tell(opened, "", backup->files.error);
}

/* Where the backup ends, behind which the next piece begins. */
static enum exit_status end_find(struct backup *backup, struct archive_piece *end)
{
    const char *path = backup->files.path;
    *end = (struct archive_piece){.cluster_id = backup->identity.self.cluster_id};
    if (backup->files.count == 0) {
        return EXIT_DONE;
    }
    const enum exit_status status = backup_files_read(&backup->files, backup->files.count - 1, end);
    if (status != EXIT_DONE) {
        backup_watch_checked(path, status, false, false); /* a check would fail here too */
        return tell(status, "", backup->files.error);
    }
    if (!digest_equal(&end->cluster_id, &backup->identity.self.cluster_id)) {
        return tell(
            EXIT_DATA, path,
            "is the backup of another cluster; a restored cluster needs a new backup directory");
    }
    if (end->last > backup->source.position.seq) {
        return tell(
            EXIT_AGAIN, path,
            backup->source.is_complete
                ? "is ahead of this node, although the node is up to date: " BACKUP_LOSS_ADVICE
                : "is ahead of this node, which may still catch up");
    }
    return EXIT_DONE;
}

/* The last digest is the ledger's own: all records before it are those that made the ledger. */
static enum exit_status digest_check(struct backup *backup, const struct archive_piece *end)
{
    backup->differs = end->last == backup->source.position.seq &&
                      !digest_equal(&end->digest, &backup->source.position.digest);
    return backup->differs ? EXIT_DATA : EXIT_DONE;
}

/* A ledger must add no file to a backup that it contradicts, if no quorum has confirmed it or if it
 * has another history. Otherwise the check at the last file is enough. */
static enum exit_status start_check(struct backup *backup, const struct archive_piece *end)
{
    bool continues = true;
    if (end->last > 0 &&
        (!backup->source.is_complete || !backup_has_same_entries(backup->source.ledger, *end))) {
        backup->differs = ledger_continues(backup->source.ledger, end->last, &end->digest,
                                           &continues) == STATUS_OK &&
                          !continues;
    }
    return backup->differs ? EXIT_DATA : digest_check(backup, end);
}

static enum exit_status pieces_write(struct backup *backup, struct archive_piece *end)
{
    struct buffer bytes;
    buffer_init(&bytes, BACKUP_PIECE_BYTES_MAX);
    backup_signals_defer(true);
    enum exit_status status = start_check(backup, end);
    const uint64_t begin = end->last;
    struct progress progress =
        progress_begin("backing up", backup->source.position.seq - begin, "records");
    while (status == EXIT_DONE && end->last < backup->source.position.seq) {
        progress_show(&progress, end->last - begin);
        end->first = end->last + 1;
        buffer_clear(&bytes);
        const enum status written =
            archive_write(backup->source.ledger, end, backup->source.position.seq, live_ledger_rest,
                          &backup->source, &bytes);
        progress_clear(&progress);
        if (written != STATUS_OK) {
            status = tell(written == STATUS_CORRUPT ? EXIT_DATA : EXIT_DISK, backup->config->data,
                          written == STATUS_CORRUPT ? ledger_damage(backup->source.ledger)
                                                    : status_text(written));
            break;
        }
        status = digest_check(backup, end);
        if (status == EXIT_DONE) {
            status = backup_files_add(&backup->files, end,
                                      (struct text){(const char *)bytes.data, bytes.size});
            status = status == EXIT_DONE ? status : tell(status, "", backup->files.error);
        }
    }
    if (status == EXIT_DONE && backup->source.is_complete && end->last == 0) {
        status = backup_files_mark_empty(&backup->files);
        status = status == EXIT_DONE ? status : tell(status, "", backup->files.error);
    }
    backup_signals_defer(false);
    buffer_deinit(&bytes);
    return status;
}

static enum exit_status records_add(struct backup *backup, struct archive_piece *end)
{
    enum exit_status status = pieces_write(backup, end);
    if (!backup->differs) {
        return status;
    }
    backup->differs = false;
    backup_signals_defer(true);
    status = backup_correct(&backup->files, &backup->source);
    backup_signals_defer(false);
    status = status == EXIT_DONE ? end_find(backup, end) : tell(status, "", backup->files.error);
    status = status == EXIT_DONE ? pieces_write(backup, end) : status;
    return backup->differs ? tell(status, backup->config->data,
                                  "its journal changed while it was read: run `payledgerd check`")
                           : status;
}

static enum exit_status end_tell(const struct backup *backup, const char *to,
                                 const struct archive_piece *end, uint64_t added)
{
    char time[TIME_TEXT_BYTES];
    char digest[DIGEST_HEX_BYTES];
    time_format(backup->source.position.time_ns, time);
    digest_format(&end->digest, digest);
    (void)printf("%s %s seq %llu, time %s, digest %s: %llu new\n", to,
                 backup->source.is_complete ? "has all up to" : "ends at",
                 (unsigned long long)end->last, time, digest, (unsigned long long)added);
    if (!backup->source.is_complete) {
        (void)fprintf(stderr,
                      "payledgerd: %s: has everything in this node's ledger, but the cluster may "
                      "be further ahead: %s\n",
                      to, backup->source.reason);
    }
    return backup->source.is_complete ? EXIT_DONE : EXIT_AGAIN;
}

static void files_merge(struct backup *backup)
{
    const struct merge_source source = {.ledger = backup->source.ledger,
                                        .confirmed_seq = backup->source.barrier_seq,
                                        .ledger_ns = backup->source.position.time_ns,
                                        .clock = clock_system(),
                                        .rest = live_ledger_rest,
                                        .data = &backup->source};
    (void)fflush(stdout);
    /* A rest for the listing of millions of files would take all the time of the merge. */
    backup->source.cpu_us = process_cpu_us();
    backup_signals_defer(true);
    const struct merge_counts counts = backup_merge(&backup->files, &source);
    backup_signals_defer(false);
    if (counts.warnings > 0) {
        backup_watch_merge_warned(&backup->watch);
    }
    if (counts.written > 0 || counts.deleted > 0) {
        (void)printf("merged %u files into %u, deleted %u covered files\n", counts.merged,
                     counts.written, counts.deleted);
    }
}

enum exit_status backup_run(const struct config *config, const char *to, bool merges)
{
    struct backup backup = {.config = config, .lock_fd = -1};
    struct archive_piece end;
    bool is_running = false;
    if (!live_ledger_init(&backup.source, config)) {
        return EXIT_AGAIN;
    }
    enum exit_status status = identity_find(&backup);
    status = status == EXIT_DONE ? target_open(&backup, to) : status;
    if (status == EXIT_DONE) {
        backup_watch_begin(&backup.watch, config->data, &backup.files);
        /* If the node is stopped, whatever answers at its address is another node. */
        is_running = backup_ledger_in_use(backup.source.path);
        status =
            is_running ? live_ledger_open_complete(&backup.source) : stopped_source_open(&backup);
        if (status == EXIT_DONE && is_running) {
            status = live_ledger_await_time(&backup.source);
        }
    } else if (status == EXIT_DISK || status == EXIT_DATA) {
        backup_watch_unusable(config->data, to);
    }
    live_ledger_yield();
    status = status == EXIT_DONE ? end_find(&backup, &end) : status;
    const uint64_t before = status == EXIT_DONE ? end.last : 0;
    status = status == EXIT_DONE ? records_add(&backup, &end) : status;
    if (status == EXIT_DONE) {
        backup_watch_end(&backup.watch, end.last, backup.source.is_complete,
                         is_running ? backup.source.position.time_ns : 0);
        status = end_tell(&backup, to, &end, end.last - before);
    }
    /* On a full disk, deleting covered files makes room for the next run. */
    if (merges && (status == EXIT_DONE || (status == EXIT_DISK && before > 0)) &&
        backup_is_confirmed(&backup.source)) {
        files_merge(&backup);
    }
    ledger_close(backup.source.ledger);
    backup_files_close(&backup.files);
    if (backup.lock_fd >= 0) {
        (void)close(backup.lock_fd);
    }
    return status;
}
