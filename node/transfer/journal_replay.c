/*
 * The file ledger.download/replaces says that the replay builds a new ledger. The exchange of
 * the directories moves that file away, so after a crash the replay continues in ledger/, where it
 * finds nothing left to do.
 */
#include "node/transfer/journal_replay.h"

#include "base/mutant.h"
#include "base/system/log.h"
#include "ledger/archive/replay.h"
#include "ledger/model/level.h"
#include "node/datadir/agreed_marker.h"
#include "node/datadir/convert.h"
#include "node/datadir/directory.h"
#include "node/datadir/fault.h"
#include "node/datadir/log_repair.h"
#include "node/datadir/replay_marker.h"
#include "node/recovery/recovery.h"
#include "node/transfer/transfer.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static const char *const PART = "fetch";

#define REPLACES "replaces"

enum { REASON_BYTES = 512 };

static void marker_check(const struct node *node, bool done)
{
    if (!done) {
        fail_stop(EXIT_DISK, PART, "%s: cannot update the marker files of the state transfer: %s",
                  datadir_path(node->dir), strerror(errno));
    }
}

static bool replaces_write(const struct node *node)
{
    char dir[JOURNAL_PATH_BYTES];
    char path[JOURNAL_PATH_BYTES];
    journal_path(node, "", dir);
    journal_path(node, REPLACES, path);
    const int fd = directory_make(dir) ? open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600) : -1;
    return fd >= 0 && close(fd) == 0 && directory_sync(dir);
}

/* The download continues from the ledger's last commit, which a power loss may still undo. */
static bool own_ledger_sync(const struct node *node)
{
    char path[JOURNAL_PATH_BYTES];
    (void)snprintf(path, sizeof(path), "%s/data.mdb", datadir_ledger_path(node->dir));
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    const bool synced = fd >= 0 && fdatasync(fd) == 0;
    return fd >= 0 && close(fd) == 0 && synced;
}

bool journal_replay_begin(struct node *node, const struct position *target, bool is_new)
{
    const bool done = (is_new ? replaces_write(node) : own_ledger_sync(node)) &&
                      replay_marker_write(datadir_fd(node->dir), target) == STATUS_OK;
    marker_check(node, done || errno == ENOSPC);
    return done;
}

static void replay_end(struct node *node)
{
    const char *dir = datadir_ledger_path(node->dir);
    char path[JOURNAL_PATH_BYTES];
    (void)snprintf(path, sizeof(path), "%s/" REPLACES, dir);
    marker_check(node, unlink(path) == 0 ? directory_sync(dir) : errno == ENOENT);
    journal_file_remove(node, 1); /* the other files are no download without it */
    marker_check(node, replay_marker_remove(datadir_fd(node->dir)) == STATUS_OK);
    copy_left_remove(node);
}

static void give_up(struct journal_replay *replay, const char *why)
{
    struct node *node = replay->node;
    journal_replay_close(replay);
    if (replay->is_new) {
        log_error(PART, "discarding the transferred ledger: %s. Keeping the local ledger", why);
        replay_end(node);
        return;
    }
    const struct consensus_manifest any = {.index = 0};
    marker_check(node, datadir_needs_state_write(node->dir, &any) == STATUS_OK);
    replay_end(node);
    node_damaged(node, why);
}

bool journal_replay_open(struct journal_replay *replay, struct node *node, uint64_t step_records)
{
    *replay = (struct journal_replay){.node = node, .step_records = step_records};
    const enum status status = replay_marker_read(datadir_fd(node->dir), &replay->target);
    if (status == STATUS_NOT_FOUND) {
        return false;
    }
    if (status == STATUS_NEWER) {
        fail_stop(EXIT_NEWER, PART,
                  "a newer version of payledger began this state transfer: run that version; the "
                  "data is intact");
    }
    marker_check(node, status == STATUS_OK || status == STATUS_CORRUPT);
    journal_path(node, REPLACES, replay->path);
    replay->is_new = access(replay->path, F_OK) == 0;
    if (status == STATUS_CORRUPT || datadir_is_marked(node->dir)) {
        give_up(replay, status == STATUS_CORRUPT ? "the marker file `replay` is corrupt"
                                                 : "the replay of a state transfer crashed");
        return false;
    }
    journal_path(node, "", replay->path);
    if (!replay->is_new) {
        (void)snprintf(replay->path, sizeof(replay->path), "%s", datadir_ledger_path(node->dir));
    }
    buffer_init(&replay->bytes, ARCHIVE_PIECE_BYTES_MAX);
    return true;
}

void journal_replay_close(struct journal_replay *replay)
{
    ledger_close(replay->ledger);
    replay->ledger = NULL;
    buffer_deinit(&replay->bytes);
}

/* Earlier releases do not know `replay`. With `needs-state` they do not run on a partial ledger. */
static enum status own_mark(const struct journal_replay *replay)
{
    const struct position *target = &replay->target;
    struct datadir *dir = replay->node->dir;
    const struct consensus_manifest manifest = {
        .index = target->index, .seq = target->seq, .digest = target->digest};
    const enum status status =
        MUTANT("raft-starts-during-replay") ? STATUS_OK : datadir_needs_state_write(dir, &manifest);
    return status == STATUS_OK ? datadir_copy_index_write(dir, target->index) : status;
}

/*
 * An earlier release, or a copy of the directory over an older one, can leave `replay` behind. The
 * node is then beyond the target, or needs a later state. A ledger that was given up says nothing.
 */
static bool is_stale(const struct journal_replay *replay)
{
    struct node *node = replay->node;
    struct consensus_manifest needed;
    struct position own;
    if (!replay->is_new) {
        return ledger_written(replay->ledger).index > replay->target.index;
    }
    if (datadir_needs_state_read(node->dir, &needed) == STATUS_OK) {
        return needed.index > replay->target.index;
    }
    return copy_position(node, datadir_ledger_path(node->dir), &own) &&
           own.index > replay->target.index;
}

static enum status target_open(struct journal_replay *replay, char why[REASON_BYTES])
{
    struct node *node = replay->node;
    const struct ledger_options options = {
        .path = replay->path, .map_bytes = node->config->map_bytes, .metrics = &node->metrics};
    /* Another version may have begun the replay. */
    enum status status = replay->is_new
                             ? STATUS_OK
                             : convert_ledger(replay->path, options.map_bytes, why, REASON_BYTES);
    if (status == STATUS_OK) {
        status = ledger_open(&replay->ledger, &options, why, REASON_BYTES);
    }
    if (status == STATUS_OK && !replay->is_new && !is_stale(replay)) {
        status = own_mark(replay);
    }
    if (status == STATUS_OK) {
        ledger_replay_detach(replay->ledger);
        replay->seq = ledger_position(replay->ledger).seq;
        replay->next_file = journal_files_first(node);
    }
    return status;
}

static enum status file_replay(struct journal_replay *replay, char why[REASON_BYTES])
{
    struct archive_piece piece;
    enum status status = journal_file_read(replay->node, replay->next_file, &replay->bytes, &piece);
    const bool is_read = status == STATUS_OK;
    if (is_read) {
        status = ledger_replay_piece(replay->ledger, &piece, piece.last);
    }
    if (status != STATUS_OK) {
        (void)snprintf(why, REASON_BYTES, "the transferred journal after seq %llu %s",
                       (unsigned long long)ledger_position(replay->ledger).seq,
                       is_read ? "cannot be replayed" : "is missing or corrupt");
    }
    replay->next_file++;
    return is_read ? status : STATUS_CORRUPT;
}

static void files_remove(const struct journal_replay *replay, uint64_t first)
{
    for (uint64_t number = first; number < replay->next_file; number++) {
        journal_file_remove(replay->node, number);
    }
}

/* If download_accept stored the target as agreed, makes it the position that the log continues. */
static enum status agreed_base_advance(const struct journal_replay *replay)
{
    const int dir_fd = datadir_fd(replay->node->dir);
    struct agreed_marker marker;
    if (agreed_marker_read(dir_fd, &marker) != STATUS_OK ||
        marker.newest.index != replay->target.index ||
        !digest_equal(&marker.newest.digest, &replay->target.digest)) {
        return STATUS_OK;
    }
    marker.base = marker.newest;
    return agreed_marker_write(dir_fd, &marker);
}

static enum status files_replay(struct journal_replay *replay, char why[REASON_BYTES])
{
    struct ledger *ledger = replay->ledger;
    const uint64_t first = replay->next_file;
    enum status status = STATUS_OK;
    uint64_t seq = replay->seq;
    while (status == STATUS_OK && seq < replay->target.seq &&
           seq - replay->seq < replay->step_records) {
        status = file_replay(replay, why);
        seq = ledger_position(ledger).seq;
    }
    if (status != STATUS_OK) {
        return status;
    }
    if (MUTANT("file-deleted-before-durable")) {
        files_remove(replay, first);
    }
    struct position end = replay->target;
    const int64_t time_ns = ledger_position(ledger).time_ns;
    end.time_ns = end.time_ns > time_ns ? end.time_ns : time_ns;
    end.level = MUTANT("replay-sets-newest-level") ? LEVEL_NEWEST : end.level;
    status = seq < end.seq ? ledger_replay_sync(ledger) : ledger_replay_finish(ledger, &end);
    if (status != STATUS_OK) {
        (void)snprintf(why, REASON_BYTES, "the replay does not end at the confirmed digest");
        return status;
    }
    metric_add(&replay->node->metrics, METRIC_TRANSFER_RECORDS, (int64_t)(seq - replay->seq));
    replay->seq = seq;
    files_remove(replay, first);
    return seq < end.seq ? STATUS_OK : agreed_base_advance(replay);
}

void journal_replay_install(struct journal_replay *replay, bool own_is_readable)
{
    struct node *node = replay->node;
    const struct position *target = &replay->target;
    log_info(PART, "the transferred ledger is intact: seq=%llu raft index=%llu",
             (unsigned long long)target->seq, (unsigned long long)target->index);
    if (replay->is_new) {
        journal_files_clear(node); /* a crash may have left some, which must not reach ledger/ */
        copy_exchange(node, replay->path, target->index, own_is_readable);
    } else {
        marker_check(node, datadir_needs_state_clear(node->dir) == STATUS_OK);
        metric_add(&node->metrics, METRIC_SNAPSHOTS_INSTALLED, 1);
    }
    marker_check(node, log_snapshot_rewrite(datadir_raft_path(node->dir), target));
    replay_end(node);
}

enum replay_result journal_replay_step(struct journal_replay *replay)
{
    char why[REASON_BYTES] = "";
    fault_mark_in(datadir_fd(replay->node->dir));
    fault_suspect(true);
    const bool opens = replay->ledger == NULL;
    const enum status status = opens ? target_open(replay, why) : files_replay(replay, why);
    const bool stale = opens && status == STATUS_OK && is_stale(replay);
    fault_suspect(false);
    if (stale) {
        log_warn(PART, "removing the stale marker file `replay`: the ledger is already further");
        journal_replay_close(replay);
        replay_end(replay->node);
        return REPLAY_FAILED;
    }
    if (status == STATUS_OK && (opens || replay->seq < replay->target.seq)) {
        return REPLAY_MORE;
    }
    if (status == STATUS_OK) {
        journal_replay_close(replay);
        return REPLAY_DONE;
    }
    if (status == STATUS_CORRUPT || status == STATUS_FOREIGN) {
        give_up(replay, why);
        return REPLAY_FAILED;
    }
    if (status != STATUS_FULL && !directory_is_full(replay->path, status)) {
        const bool is_disk = status != STATUS_NEWER && status != STATUS_AGAIN;
        fail_stop(is_disk ? EXIT_DISK : datadir_exit(status), PART,
                  "%s: cannot replay the state transfer: %s. The next start continues it",
                  replay->path, status_text(status));
    }
    ledger_close(replay->ledger);
    replay->ledger = NULL;
    return REPLAY_FULL;
}
