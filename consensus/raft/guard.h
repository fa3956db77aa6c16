/*
 * Fail-stop around raft's disk: the library ignores or wrongly retries most of its own errors
 * (docs/internals/libraft.md). Every function of raft_io that writes is wrapped, a tracer watches
 * for failures that are only ever traced, and a watchdog for requests that never complete.
 */
#ifndef CONSENSUS_GUARD_H
#define CONSENSUS_GUARD_H

#include "base/list.h"
#include "base/system/metrics.h"
#include "consensus/log/flush_times.h"
#include "consensus/log/loaded.h"
#include "consensus/log/owner.h"
#include "consensus/raft/snapshot.h"
#include "consensus/transport/endpoint.h"

#include <raft.h>

enum { GUARD_PERIOD_MS = 1000 }; /* between two looks of the watchdog */

#define GUARD_APPLIED_TEXT                                                                         \
    "this node has applied entries that the leader does not have. Keep this data directory and "   \
    "see docs/reference/recovery.md#different-histories"

/* The entries that were loaded at the start and are still in the log (guard_loaded.c). */
struct guard_loaded {
    struct guard_print *prints; /* NULL once a leader's commands have continued them */
    raft_index start;
    size_t count;
};

/* The newest snapshot that was loaded or given to the disk (guard_snapshot.c). */
struct guard_snapshot {
    struct consensus_end end; /* {0}: none */
    raft_index members_index;
    size_t members_size;
    uint8_t members[RAFT_CONFIGURATION_BYTES_MAX];
    uint8_t manifest[MANIFEST_BYTES];
};

/* The struct consensus_stamp of each entry from `start` on (stamps.c). */
struct stamps {
    raft_index start;
    struct buffer list;
};

struct guard {
    struct raft_io original; /* the functions before the guard */
    struct raft_io *io;
    struct raft *raft;
    struct metrics *metrics; /* may be NULL */
    struct raft_tracer tracer;
    _Atomic bool closing;   /* cancelled requests are no failures; read on the pool's threads */
    struct list appends;    /* in flight, oldest first */
    raft_index append_next; /* the index the next appended entry gets */
    raft_index applied;     /* the owner's state came from this log up to here */
    struct consensus_end stored;   /* where the log ends on the disk */
    struct consensus_end appended; /* the furthest end that was given to it */
    raft_index held;               /* the disk has the present log up to here */
    raft_index cut_index;          /* the last truncation is complete once `held` reaches it */
    uint64_t files_changes;        /* counts the operations that delete segments */
    struct flush_times flushes;    /* only while the watchdog runs */
    struct guard_loaded loaded;
    struct stamps stamps;
    struct log_owner *owner; /* records each vote; may be NULL */
    raft_io_recv_cb recv;    /* raft's */
    raft_id heard_leader;    /* who last spoke as a leader, and in which term */
    raft_term heard_term;
    raft_time heard_at;
    uint32_t handed_ms;  /* until a vote may say again that the lead was handed over */
    raft_id handed_to;   /* the candidate whose vote said so last */
    bool refusal_logged; /* since the last look of the watchdog */
    enum { HEARS_NO_LEADER, HEARS_OLD_LEADER, HEARS_LEADER } hears; /* what raft is being given */
    struct guard_snapshot snapshot;
    raft_index restored_index; /* of the snapshot last loaded at the start, or installed */
    raft_term restored_term;
    struct {
        struct raft_io_snapshot_put inner;
        struct raft_io_snapshot_put *outer;
        raft_io_snapshot_put_cb done;
        bool active;
        struct consensus_end installed; /* where the log ends then; {0}: it is kept */
        uint32_t age_ms;
    } put;
    uv_timer_t watchdog;
    bool watching;
    struct endpoint *endpoint; /* held while the watchdog's handle is open */
};

/* Changes whenever segments may be deleted on purpose, and is 0 while that is under way. */
static inline uint64_t guard_files_version(const struct guard *guard)
{
    return guard->put.active || guard->held < guard->cut_index ? 0 : guard->files_changes + 1;
}

/* The tracer alone, so that raft_init is watched too. */
void guard_init(struct guard *guard, struct metrics *metrics);

/* Between raft_init and raft_start. Finds itself through raft->io->data (a struct raft) -> data. */
void guard_install(struct guard *guard, struct raft *raft);

/* The watchdog; not needed for the wrapped functions. */
void guard_watch(struct guard *guard, struct endpoint *endpoint);

/* One look of the watchdog, each GUARD_PERIOD_MS. */
void guard_look(struct guard *guard);

/* Gives raft a message of a peer, or drops it. Only between raft_start and raft_close. */
void guard_recv(struct raft_io *io, struct raft_message *message);

/* Before raft_close. */
void guard_close(struct guard *guard);

/* Does the library's trace message tell of a failed write? For tests, and the tracer. */
bool guard_message_is_fatal(const char *message);
/* The tracer's `emit` (guard_trace.c). */
void guard_trace(struct raft_tracer *tracer, int type, const void *info);
void guard_count_error(struct guard *guard);

/* ---- guard_loaded.c */

/* Remembers what raft has loaded. */
void guard_loaded_take(struct guard *guard, const struct loaded *loaded);
/* The entries from `index` on leave the log. */
void guard_loaded_cut(struct guard *guard, raft_index index);
/* Before raft sees a leader's entries. Does not return where they show that a loaded entry is not
 * the leader's entry of that index and term. */
void guard_loaded_compare(struct guard *guard, const struct raft_append_entries *append);
/* Before entries are written. Does not return where they do not continue the loaded ones. */
void guard_loaded_continue(struct guard *guard, const struct raft_entry entries[], unsigned count);
void guard_loaded_forget(struct guard *guard);

/* ---- guard_snapshot.c */

/* Copies the snapshot, which may be NULL. */
void guard_snapshot_keep(struct guard *guard, const struct raft_snapshot *snapshot);
/* Replaces snapshot_get of raft_io. Calls `done` before it returns, with a copy that raft frees. */
int guard_snapshot_get(struct raft_io *io, struct raft_io_snapshot_get *request,
                       raft_io_snapshot_get_cb done);

#endif
