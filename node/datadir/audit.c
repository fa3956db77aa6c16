/*
 * Walks the log as raft would load it. Along one log terms never fall, the ledger time of a term
 * strictly rises, and each entry begins with the seq at which the one before it ended.
 */
#include "node/datadir/audit.h"

#include "base/system/log.h"
#include "consensus/log/leftover.h"
#include "consensus/log/owner.h"
#include "consensus/log/segment.h"
#include "consensus/log/segment_list.h"
#include "consensus/raft/offline.h"
#include "ledger/archive/chain.h"
#include "ledger/scrub/scrub.h"
#include "node/datadir/log_repair.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { FINDING_BYTES = 400 };

/* What is known after an entry. A copy of it takes a stale segment back. */
struct walk {
    uint64_t index;
    uint64_t term;
    int64_t time_ns;       /* of the newest entry in this term that has one; else 0 */
    uint64_t next_seq;     /* 0: no entry has said it */
    struct digest members; /* of the newest change of the members */
    uint64_t differs_seq;  /* the newest digest that could be compared is not the ledger's */
    uint64_t shared_seq;   /* the ledger's records up to here were made by this log's entries */
    uint64_t covered_term; /* for audit_covered_term */
    enum status status;    /* of the first finding */
    char finding[FINDING_BYTES];
};

struct audit {
    int dir_fd;
    struct segment_list list;
    struct segment_list leftovers; /* not in `list`, and deleted only if the rest passes */
    struct ledger *ledger;
    struct position position; /* of the ledger */
    bool is_applied;          /* the ledger's newest entries came from this log, not from a peer */
    bool has_manifest;
    struct consensus_manifest manifest;
    struct buffer firsts; /* the digest of the first entry of each segment so far */
    struct walk walk;
    const char *after_gap; /* the segment before which another is missing, or NULL */
    /* The segment that is being read. */
    const char *name;
    bool may_follow_gap; /* it is open, so it has no indexes, and no command of it was read yet */
    struct walk before;
    bool has_old, has_new; /* entries that surely lie before, and after, the end of `before` */
    bool is_damaged;
};

static __attribute__((format(printf, 3, 4))) void find(struct audit *audit, enum status status,
                                                       const char *format, ...)
{
    struct walk *walk = &audit->walk;
    if (walk->status != STATUS_OK) {
        return;
    }
    walk->status = status;
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(walk->finding, sizeof(walk->finding), format, arguments);
    va_end(arguments);
}

/* A missing segment explains why the later entries have wrong indexes. */
static void gap_find(struct audit *audit)
{
    if (audit->after_gap != NULL) {
        find(audit, STATUS_NOT_FOUND, "the entries before the segment %s are missing",
             audit->after_gap);
    }
}

static void entry_misplaced(struct audit *audit, const char *why)
{
    gap_find(audit);
    const uint64_t index = audit->walk.index;
    find(audit,
         audit->is_applied && index <= audit->position.index ? STATUS_DIVERGED : STATUS_CORRUPT,
         "%s does not continue the log at index %llu: %s", audit->name, (unsigned long long)index,
         why);
}

/* ---- log and ledger ------------------------------------------------------------------------- */

/* 1: the ledger has this digest at that seq; -1: it has another one; 0: it does not keep one. */
static int digest_agrees(const struct audit *audit, uint64_t seq, const struct digest *digest)
{
    struct digest ours = audit->position.digest;
    if (audit->ledger == NULL || seq == 0 || seq > audit->position.seq ||
        (seq < audit->position.seq && scrub_digest_at(audit->ledger, seq, &ours) != STATUS_OK)) {
        return 0;
    }
    return digest_equal(&ours, digest) ? 1 : -1;
}

static void seq_differs(struct audit *audit)
{
    gap_find(audit);
    find(audit, STATUS_DIVERGED,
         "the log has seq %llu at index %llu, the ledger seq %llu at index %llu",
         (unsigned long long)audit->walk.next_seq - 1, (unsigned long long)audit->walk.index,
         (unsigned long long)audit->position.seq, (unsigned long long)audit->position.index);
}

/* After each entry, and before the first. */
static void ledger_meet(struct audit *audit)
{
    struct walk *walk = &audit->walk;
    const struct position *position = &audit->position;
    if (audit->ledger == NULL || walk->index != position->index ||
        (!audit->is_applied && walk->index != audit->list.snapshot.index)) {
        return;
    }
    if (walk->next_seq != 0 && walk->next_seq != position->seq + 1) {
        seq_differs(audit);
    }
    walk->next_seq = position->seq + 1;
}

/* ---- one entry ------------------------------------------------------------------------------ */

static bool begins_another_segment(struct audit *audit, const struct segment_entry *entry)
{
    const struct digest digest = digest_of(entry->bytes.data, entry->bytes.size);
    for (size_t at = 0; at < audit->firsts.size; at += DIGEST_BYTES) {
        if (memcmp(audit->firsts.data + at, digest.bytes, DIGEST_BYTES) == 0) {
            return true;
        }
    }
    write_bytes(&audit->firsts, digest.bytes, DIGEST_BYTES);
    return false;
}

static bool is_before(const struct walk *walk, const struct segment_entry *entry, int64_t time_ns)
{
    return entry->term < walk->term ||
           (entry->term == walk->term &&
            (entry->kind == SEGMENT_ELECTION || (time_ns != 0 && time_ns <= walk->time_ns)));
}

/* A leader's barrier and a change of the members have no time, but neither comes twice. */
static bool is_repeated(struct audit *audit, const struct segment_entry *entry)
{
    const bool is_first = audit->walk.index == audit->before.index + 1;
    if (entry->kind != SEGMENT_MEMBERS) {
        return is_first && entry->kind == SEGMENT_COMMAND && begins_another_segment(audit, entry);
    }
    const struct digest members = digest_of(entry->bytes.data, entry->bytes.size);
    const bool same = digest_equal(&members, &audit->walk.members);
    audit->walk.members = members;
    return is_first && same && entry->term == audit->before.term;
}

static void commands_take(struct audit *audit, const struct entry_header *header)
{
    struct walk *walk = &audit->walk;
    const uint64_t first_seq = audit->has_manifest ? audit->manifest.seq + 1 : 1;
    if (audit->may_follow_gap &&
        header->first_seq > (walk->next_seq != 0 ? walk->next_seq : first_seq)) {
        audit->after_gap = audit->name;
    }
    audit->may_follow_gap = false;
    if (walk->next_seq != 0 && header->first_seq != walk->next_seq) {
        entry_misplaced(audit, header->first_seq < walk->next_seq ? "it repeats a seq"
                                                                  : "commands are missing");
    }
    walk->next_seq = header->first_seq + header->count;
    walk->time_ns = header->time_ns;
    const bool has_index = walk->status == STATUS_OK && audit->after_gap == NULL;
    if (header->first_seq <= audit->position.seq ||
        (has_index && walk->index <= audit->position.index)) {
        walk->covered_term = header->term;
    }
    if (audit->is_applied && walk->index <= audit->position.index &&
        walk->next_seq > audit->position.seq + 1) {
        seq_differs(audit);
    }
    /* This holds for a ledger from a peer too, which may have passed uncommitted entries here. */
    if (audit->ledger != NULL && walk->term == audit->position.term &&
        walk->index >= audit->position.index && walk->next_seq <= audit->position.seq) {
        seq_differs(audit);
    }
    const int agrees = digest_agrees(audit, header->digest_seq, &header->digest);
    if (agrees != 0) {
        walk->differs_seq = agrees < 0 ? header->digest_seq : 0;
    }
    if (audit->ledger != NULL && header->count > 0 && header->first_seq <= audit->position.seq &&
        ledger_has_entry(audit->ledger, header->first_seq, header->term, header->time_ns)) {
        walk->shared_seq = walk->next_seq - 1;
    }
}

static void snapshot_meet(struct audit *audit)
{
    const struct walk *walk = &audit->walk;
    const struct consensus_end *snapshot = &audit->list.snapshot;
    if (walk->index == snapshot->index &&
        (walk->term != snapshot->term ||
         (audit->has_manifest && walk->next_seq > audit->manifest.seq + 1))) {
        find(audit, STATUS_CORRUPT, "%s and %s belong to different logs", audit->list.snapshot_name,
             audit->name);
    }
}

static void entry_take(void *data, const struct segment_entry *entry)
{
    struct audit *audit = data;
    struct walk *walk = &audit->walk;
    struct entry_header header = {0};
    struct reader items;
    const bool is_opaque =
        entry->kind == SEGMENT_COMMAND &&
        entry_read(entry->bytes.data, entry->bytes.size, &header, &items) != STATUS_OK;
    const int64_t time_ns = is_opaque ? 0 : header.time_ns;
    walk->index++;
    const bool repeated = is_repeated(audit, entry);
    const bool is_old = repeated || is_before(&audit->before, entry, time_ns);
    audit->has_old = audit->has_old || is_old;
    audit->has_new =
        audit->has_new || (!is_old && (entry->term > audit->before.term || time_ns != 0));
    if (repeated || is_before(walk, entry, time_ns)) {
        entry_misplaced(audit, "its entry is not newer than the one before");
    }
    walk->time_ns = entry->term == walk->term ? walk->time_ns : 0;
    walk->term = entry->term;
    if (time_ns != 0) {
        commands_take(audit, &header);
    } else if (is_opaque) {
        walk->next_seq = 0; /* of a newer program: applying it will say so */
    }
    snapshot_meet(audit);
    ledger_meet(audit);
}

/* ---- the files ------------------------------------------------------------------------------ */

static enum status segment_take(struct audit *audit, struct segment_name *name)
{
    audit->name = name->text;
    audit->may_follow_gap = name->is_open;
    audit->before = audit->walk;
    audit->has_old = audit->has_new = false;
    const struct segment_visitor visitor = {.on_entry = entry_take, .data = audit};
    struct segment_verdict verdict = {0};
    const enum status status = segment_read(audit->dir_fd, name->text, &visitor, &verdict);
    name->is_stale = name->is_open && audit->has_old && !audit->has_new;
    if (name->is_stale) {
        audit->walk = audit->before;
    } else if (name->is_open) {
        audit->is_damaged = verdict.state != SEGMENT_WHOLE && verdict.state != SEGMENT_TORN;
    } else {
        audit->is_damaged = verdict.state != SEGMENT_WHOLE || audit->walk.index != name->last;
    }
    return status;
}

/* Returns the first segment that raft loads. It skips what a gap or a snapshot has left behind. */
static size_t segments_choose(struct audit *audit)
{
    const struct segment_list *list = &audit->list;
    size_t first = 0;
    for (size_t i = 1; i < list->closed_count; i++) {
        const struct segment_name *older = &list->names[i - 1];
        if (list->names[i].first <= older->last) {
            find(audit, STATUS_CORRUPT, "the segments %s and %s overlap", older->text,
                 list->names[i].text);
        }
        first = list->names[i].first == older->last + 1 ? first : i;
    }
    if (list->closed_count == 0) {
        audit->walk.index = list->snapshot.index;
    } else {
        audit->walk.index = list->names[first].first - 1;
    }
    if (audit->walk.index > list->snapshot.index) {
        audit->after_gap = list->names[first].text;
        gap_find(audit);
    }
    audit->walk.term = audit->walk.index == list->snapshot.index ? list->snapshot.term : 0;
    return first;
}

/* A node takes or installs a snapshot only when its ledger has that state. */
static void snapshot_compare(struct audit *audit)
{
    const struct segment_list *list = &audit->list;
    const struct consensus_manifest *manifest = &audit->manifest;
    if (audit->ledger != NULL && audit->walk.index < list->snapshot.index &&
        audit->position.index < list->snapshot.index) {
        find(audit, STATUS_CORRUPT, "%s is ahead of both the log and the ledger",
             list->snapshot_name);
    }
    if (audit->has_manifest && (manifest->index != list->snapshot.index ||
                                digest_agrees(audit, manifest->seq, &manifest->digest) < 0)) {
        find(audit, STATUS_DIVERGED, "%s does not describe this ledger", list->snapshot_name);
    }
}

/* Fails with errno. Findings are in the walk. */
static enum status log_walk(struct audit *audit, const struct consensus_identity *identity)
{
    struct segment_list *list = &audit->list;
    struct walk *walk = &audit->walk;
    audit->has_manifest =
        list->snapshot.index != 0 &&
        consensus_manifest_read(audit->dir_fd, list->snapshot_name, &audit->manifest);
    if (identity != NULL) {
        walk->status =
            log_owner_check(audit->dir_fd, identity, 0, walk->finding, sizeof(walk->finding));
    }
    size_t at = segments_choose(audit);
    ledger_meet(audit);
    for (; at < list->count && !audit->is_damaged &&
           (walk->status == STATUS_OK || walk->status == STATUS_NOT_FOUND);
         at++) {
        const enum status status = segment_take(audit, &list->names[at]);
        if (status != STATUS_OK) {
            return status;
        }
    }
    /* A node can resume after a gap, so any of the findings below takes precedence. */
    const bool has_gap = walk->status == STATUS_NOT_FOUND;
    if (has_gap) {
        walk->status = STATUS_OK;
    } else if (audit->is_damaged) {
        walk->status = STATUS_OK;
        return STATUS_OK;
    }
    /* The same entries with another digest mean a wrong leader or ledger: the running nodes vote.
     */
    if (walk->differs_seq > walk->shared_seq) {
        find(audit, STATUS_DIVERGED, "the log and the ledger have different digests at seq %llu",
             (unsigned long long)walk->differs_seq);
    }
    snapshot_compare(audit);
    if (walk->status == STATUS_OK && identity != NULL) {
        const uint64_t term = walk->term > list->snapshot.term ? walk->term : list->snapshot.term;
        walk->status =
            log_owner_check(audit->dir_fd, identity, term, walk->finding, sizeof(walk->finding));
    }
    if (has_gap) {
        gap_find(audit);
    }
    return STATUS_OK;
}

/* Fails with errno. */
static enum status stale_handle(struct audit *audit, enum audit_mode mode)
{
    for (size_t i = 0; i < audit->list.count && audit->walk.status == STATUS_OK; i++) {
        const char *name = audit->list.names[i].text;
        if (!audit->list.names[i].is_stale || audit->is_damaged) {
            continue;
        }
        if (mode == AUDIT_REPORT) {
            find(audit, STATUS_EXISTS, "%s is stale: it only repeats older entries", name);
            break;
        }
        char aside[SEGMENT_NAME_BYTES + sizeof("stale-")];
        (void)snprintf(aside, sizeof(aside), "stale-%s", name);
        if (renameat(audit->dir_fd, name, audit->dir_fd, aside) != 0 || fsync(audit->dir_fd) != 0) {
            return STATUS_IO;
        }
        log_warn("raft",
                 "%s is stale: it only repeats older entries, as after a copy without `rsync "
                 "--delete`. It is renamed to %s, which you may delete",
                 name, aside);
    }
    return STATUS_OK;
}

/* Lists the log in `path`, which belongs to the data directory `data`. Fails with errno. */
static enum status files_open(struct audit *audit, const char *data, const char *path)
{
    audit->dir_fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const enum status status =
        audit->dir_fd < 0 ? STATUS_IO : segment_list_open(&audit->list, audit->dir_fd);
    /* A snapshot that is ahead of the ledger is no reason to delete entries. */
    if (status != STATUS_OK ||
        (audit->ledger != NULL && audit->position.index < audit->list.snapshot.index)) {
        return status;
    }
    const struct consensus_end cut = datadir_log_cut_peek(data);
    return leftovers_take(&audit->list, audit->dir_fd, &cut, &audit->leftovers);
}

static void files_close(struct audit *audit)
{
    segment_list_close(&audit->list);
    segment_list_close(&audit->leftovers);
    if (audit->dir_fd >= 0) {
        (void)close(audit->dir_fd);
    }
}

/* Fails with errno. */
static enum status leftovers_handle(const struct audit *audit, enum audit_mode mode)
{
    if (mode == AUDIT_REPORT || audit->ledger == NULL || audit->walk.status != STATUS_OK ||
        audit->leftovers.count == 0) {
        return STATUS_OK;
    }
    log_info("raft",
             "finishing an interrupted snapshot install or truncation: deleting %zu segments",
             audit->leftovers.count);
    return leftovers_delete(&audit->leftovers, audit->dir_fd);
}

static enum status audit_path(const char *data, const char *copy,
                              const struct consensus_identity *identity, struct ledger *ledger,
                              bool is_applied, enum audit_mode mode, struct consensus_end *end,
                              char *error, size_t error_size)
{
    char path[PATH_BYTES_MAX + sizeof("/raft")];
    (void)snprintf(path, sizeof(path), "%s/raft", data);
    struct audit audit = {.ledger = ledger, .is_applied = is_applied};
    if (ledger != NULL) {
        audit.position = ledger_written(ledger);
    }
    enum status status = files_open(&audit, data, copy != NULL ? copy : path);
    buffer_init(&audit.firsts, (audit.list.count + 1) * DIGEST_BYTES);
    status = status == STATUS_OK ? log_walk(&audit, identity) : status;
    status = status == STATUS_OK ? stale_handle(&audit, mode) : status;
    status = status == STATUS_OK ? leftovers_handle(&audit, mode) : status;
    if (status != STATUS_OK) {
        (void)snprintf(error, error_size, "%s: cannot check the log: %s", path, strerror(errno));
    } else if (audit.walk.status != STATUS_OK) {
        status = audit.walk.status;
        (void)snprintf(error, error_size, "%s: files that do not belong together: %s", path,
                       audit.walk.finding);
    }
    const struct consensus_end walked = {audit.walk.term, audit.walk.index};
    *end = walked.index > audit.list.snapshot.index ? walked : audit.list.snapshot;
    buffer_deinit(&audit.firsts);
    files_close(&audit);
    return status;
}

static bool leftovers_remove(const char *data, const char *copy)
{
    struct audit audit = {0};
    const bool done = files_open(&audit, data, copy) == STATUS_OK &&
                      leftovers_delete(&audit.leftovers, audit.dir_fd) == STATUS_OK;
    files_close(&audit);
    return done;
}

enum status audit_run(const struct datadir *dir, struct ledger *ledger, enum audit_mode mode,
                      struct consensus_end *end, char *error, size_t error_size)
{
    uint64_t copied = 0;
    const bool is_applied = ledger != NULL && datadir_copy_index_read(dir, &copied) == STATUS_OK &&
                            ledger_written(ledger).index > copied;
    return audit_path(datadir_path(dir), NULL, datadir_identity(dir), ledger, is_applied, mode, end,
                      error, error_size);
}

uint64_t audit_covered_term(const struct datadir *dir, const struct position *state)
{
    struct audit audit = {.position = *state};
    enum status status = files_open(&audit, datadir_path(dir), datadir_raft_path(dir));
    buffer_init(&audit.firsts, (audit.list.count + 1) * DIGEST_BYTES);
    status = status == STATUS_OK ? log_walk(&audit, NULL) : status;
    if (status != STATUS_OK && errno != ENOENT) {
        log_warn("raft", "%s: cannot check the log: %s", datadir_raft_path(dir), strerror(errno));
    }
    buffer_deinit(&audit.firsts);
    files_close(&audit);
    return audit.walk.covered_term;
}

enum status audit_copy(struct audit_source *source, const char *copy, char *error,
                       size_t error_size)
{
    const uint64_t index = source->position.index;
    const bool is_applied = index > datadir_copy_index_peek(source->data);
    bool done =
        source->is_legacy || log_repair(copy, &source->position, is_applied, &source->is_repaired);
    enum status status = STATUS_OK;
    if (done && !source->is_legacy) {
        status = audit_path(source->data, copy, source->identity, source->ledger,
                            is_applied && source->ledger != NULL, source->mode,
                            &(struct consensus_end){0}, error, error_size);
    }
    if (status == STATUS_EXISTS) {
        const size_t size = strlen(error);
        (void)snprintf(error + size, error_size - size, "; to do without that file, move it away");
    }
    if (status == STATUS_OK && !(done && leftovers_remove(source->data, copy))) {
        (void)snprintf(error, error_size, "%s: %s", copy, strerror(errno));
        return STATUS_IO;
    }
    return status == STATUS_DIVERGED || status == STATUS_EXISTS || status == STATUS_NOT_FOUND
               ? STATUS_CORRUPT
               : status;
}
