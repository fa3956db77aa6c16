/*
 * Lists the log's directory, and reads its closed segments and its snapshot in turn. libraft keeps
 * the whole log in memory and reads none of these files before the next start, so the node repairs
 * them without a peer: it rewrites a snapshot, and deletes a bad segment once a snapshot covers it.
 * An open segment cannot be replaced under libraft, so its loss stops the node.
 */
#include "consensus/raft/log_watch.h"

#include "base/system/log.h"
#include "consensus/log/segment.h"
#include "consensus/raft/internal.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

static void written(bool done)
{
    if (!done) {
        fail_stop(EXIT_DISK, "raft", "cannot write to the Raft log's directory: %s",
                  strerror(errno));
    }
}

/* ---- on a thread of the pool ---------------------------------------------------------------- */

static void entry_count(void *data, const struct segment_entry *entry)
{
    (void)entry;
    ++*(uint64_t *)data;
}

static void scrub_next(struct log_watch *watch)
{
    const struct segment_list *list = &watch->list;
    for (size_t i = 0; i < list->closed_count; i++) {
        const struct segment_name *name = &list->names[i];
        if (name->first <= watch->scrubbed_index) {
            continue;
        }
        if (watch->scrubbed_bytes >= LOG_SCRUB_BYTES_PER_S || watch->corrupt != NULL) {
            return;
        }
        uint64_t count = 0;
        const struct segment_visitor visitor = {.on_entry = entry_count, .data = &count};
        struct segment_verdict verdict = {0};
        const enum status status = segment_read(watch->dir_fd, name->text, &visitor, &verdict);
        if (status == STATUS_OK
                ? verdict.state != SEGMENT_WHOLE || count != name->last - name->first + 1
                : errno == EIO) {
            watch->corrupt = name;
        }
        watch->scrubbed_index = name->last;
        watch->scrubbed_bytes += verdict.whole_size;
    }
    watch->scrubbed_index = 0;
}

static void look(uv_work_t *work)
{
    struct log_watch *watch = CONTAINER_OF(work, struct log_watch, work);
    watch->status = segment_list_open(&watch->list, watch->dir_fd);
    watch->corrupt = NULL;
    watch->scrubbed_bytes = 0;
    if (watch->status == STATUS_OK && watch->scrubs) {
        struct snapshot_meta members = {0};
        errno = 0;
        watch->members_are_whole = snapshot_meta_read(watch->dir_fd, MEMBERS_FILE, "", &members);
        watch->snapshot_is_whole = snapshot_file_is_whole(watch->dir_fd, watch->list.snapshot_name);
        if (errno == EMFILE || errno == ENFILE || errno == ENOMEM) {
            watch->scrubs = false; /* that says nothing about the files */
        }
        scrub_next(watch);
    }
}

/* ---- on the loop ---------------------------------------------------------------------------- */

static void segment_condemn(struct consensus *consensus, const struct segment_name *name,
                            const char *what)
{
    if (name->last > consensus->snapshots.damaged_index) {
        consensus->snapshots.damaged_index = name->last;
        guard_count_error(&consensus->guard);
        log_warn("raft", "the log segment %s %s: a snapshot will replace it. Check the disk",
                 name->text, what);
    }
}

/* Closing an open segment changes its name and keeps its inode. */
static bool is_listed(const struct segment_list *list, const struct segment_name *wanted)
{
    for (size_t i = 0; i < list->count; i++) {
        const struct segment_name *name = &list->names[i];
        if (name->inode == wanted->inode &&
            (strcmp(name->text, wanted->text) == 0 || (wanted->is_open && !name->is_open))) {
            return true;
        }
    }
    return false;
}

/* Returns the name of an open segment that is gone, or NULL. */
static const char *segments_compare(struct consensus *consensus)
{
    const struct log_watch *watch = &consensus->watch;
    for (size_t i = 0; i < watch->before.count && watch->before_version == watch->version; i++) {
        const struct segment_name *name = &watch->before.names[i];
        if (is_listed(&watch->list, name)) {
            continue;
        }
        if (name->is_open) {
            return name->text;
        }
        segment_condemn(consensus, name, "was deleted or replaced");
    }
    const struct segment_list *list = &watch->list;
    const uint64_t closed = list->closed_count > 0 ? list->names[list->closed_count - 1].last : 0;
    const uint64_t held = watch->held;
    const bool needs_open = held > closed && held > consensus->raft->trail.snapshot.index &&
                            held > consensus->snapshots.damaged_index;
    return needs_open && list->count == list->closed_count ? "open-*" : NULL;
}

static void files_repair(struct consensus *consensus)
{
    struct log_watch *watch = &consensus->watch;
    struct snapshots *snapshots = &consensus->snapshots;
    struct consensus_manifest manifest = snapshots->manifest;
    const uint64_t covered = consensus->raft->trail.snapshot.index;
    manifest.term = consensus->raft->trail.snapshot.term;
    if (watch->scrubs && !watch->members_are_whole && watch->members.index != 0) {
        written(
            segment_store(watch->dir_fd, MEMBERS_FILE, watch->members.bytes, watch->members.size));
    }
    if (watch->scrubs && covered != 0 && manifest.index == covered &&
        (!watch->snapshot_is_whole || watch->list.snapshot.index < covered)) {
        guard_count_error(&consensus->guard);
        written(snapshot_file_write(watch->dir_fd, &watch->list, &manifest, &watch->members));
        log_warn("raft", "repaired the corrupt or missing snapshot at index %llu. Check the disk",
                 (unsigned long long)covered);
        /* A joining node must not get members that are newer than the snapshot. */
        snapshots_require(snapshots, watch->members.index);
    }
    if (snapshots->damaged_index > covered) {
        snapshots_require(snapshots, snapshots->damaged_index);
    } else if (snapshots->damaged_index != 0) {
        written(segment_list_delete(&watch->list, watch->dir_fd, snapshots->damaged_index));
        log_info("raft", "repaired the log: a snapshot replaces its entries up to index %llu",
                 (unsigned long long)snapshots->damaged_index);
        snapshots->damaged_index = 0;
        consensus->guard.files_changes++;
    }
}

static void look_use(struct consensus *consensus)
{
    struct log_watch *watch = &consensus->watch;
    const char *lost = segments_compare(consensus);
    if (lost != NULL && watch->suspects) {
        (void)segment_torn_mark(watch->dir_fd);
        fail_stop(EXIT_DISK, "raft", "the log segment raft/%s " FILE_GONE_TEXT, lost);
    }
    watch->suspects = lost != NULL; /* a listing can miss a file that is being renamed */
    if (lost != NULL) {
        return;
    }
    if (watch->corrupt != NULL) {
        segment_condemn(consensus, watch->corrupt, "is corrupt");
    }
    files_repair(consensus);
    segment_list_close(&watch->before);
    watch->before = watch->list;
    watch->before_version = watch->version;
    watch->list = (struct segment_list){0};
}

static void look_done(uv_work_t *work, int status)
{
    struct consensus *consensus = CONTAINER_OF(work, struct consensus, watch.work);
    struct log_watch *watch = &consensus->watch;
    watch->looks = false;
    if (watch->scrubs) {
        const uint64_t pause_ms = watch->scrubbed_bytes * 1000 / LOG_SCRUB_BYTES_PER_S;
        watch->scrub_at_ms = uv_now(consensus->loop) + LOG_SCRUB_PAUSE_MS + pause_ms;
    }
    if (status == 0 && watch->status == STATUS_OK && !consensus->closing &&
        watch->version == guard_files_version(&consensus->guard)) {
        look_use(consensus);
    }
    segment_list_close(&watch->list);
    endpoint_release(&consensus->endpoint);
}

static void members_store(struct consensus *consensus)
{
    struct log_watch *watch = &consensus->watch;
    const struct raft *raft = consensus->raft;
    struct raft_buffer encoded;
    if (raft->configuration_committed_index <= watch->members.index ||
        changes_are_presumed(consensus) ||
        raft_configuration_encode(&raft->configuration_committed, &encoded) != 0) {
        return;
    }
    snapshot_meta_update(&watch->members, raft->configuration_committed_index,
                         (struct text){encoded.base, encoded.len});
    raft_free(encoded.base);
    written(segment_store(watch->dir_fd, MEMBERS_FILE, watch->members.bytes, watch->members.size));
}

void log_watch_run(struct consensus *consensus)
{
    struct log_watch *watch = &consensus->watch;
    if (!watch->is_open || consensus->closing) {
        return;
    }
    members_store(consensus);
    const uint64_t now_ms = uv_now(consensus->loop);
    if (watch->looks || now_ms < watch->look_at_ms || guard_files_version(&consensus->guard) == 0) {
        return;
    }
    watch->look_at_ms = now_ms + FILES_WATCH_MS;
    watch->version = guard_files_version(&consensus->guard);
    watch->held = consensus->guard.held;
    watch->scrubs = now_ms >= watch->scrub_at_ms;
    watch->looks = uv_queue_work(consensus->loop, &watch->work, look, look_done) == 0;
    if (watch->looks) {
        endpoint_hold(&consensus->endpoint);
    }
}

void log_watch_install(const struct log_watch *watch, uint64_t term)
{
    if (watch->is_open) {
        written(snapshot_files_delete_above(watch->dir_fd, term));
    }
}

bool log_watch_open(struct consensus *consensus, const char *dir)
{
    struct log_watch *watch = &consensus->watch;
    watch->dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    watch->is_open = watch->dir_fd >= 0;
    if (watch->is_open) {
        (void)snapshot_meta_read(watch->dir_fd, MEMBERS_FILE, "", &watch->members);
        /* A repaired snapshot can have newer members than its index. */
        const uint64_t index = consensus->raft->configuration_last_snapshot_index;
        if (index > consensus->raft->trail.snapshot.index) {
            snapshots_require(&consensus->snapshots, index);
        }
    }
    return watch->is_open;
}

void log_watch_close(struct log_watch *watch)
{
    segment_list_close(&watch->before);
    if (watch->is_open) {
        (void)close(watch->dir_fd);
    }
}
