/*
 * Decides when an error of raft's disk ends the process: at once, before anything is built on a
 * write that may be lost. raft itself goes on after most of them.
 */
#include "consensus/raft/guard.h"

#include "base/check.h"
#include "base/mutant.h"
#include "base/system/log.h"
#include "consensus/log/loaded.h"
#include "consensus/raft/internal.h"
#include "consensus/raft/message.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct guard_append {
    struct raft_io_append inner;
    struct raft_io_append *outer;
    raft_io_append_cb done;
    struct guard *guard;
    struct list node;
    struct consensus_end end; /* of the log, once it is done */
    raft_index held;          /* the same, or less where the log was cut meanwhile */
    uint32_t age_ms;
    uint64_t begun_ns; /* 0: it is not timed */
};

static struct guard *guard_of(const struct raft_io *io)
{
    return &consensus_of(io)->guard;
}

void guard_count_error(struct guard *guard)
{
    if (guard->metrics != NULL) {
        metric_add(guard->metrics, METRIC_IO_ERRORS, 1);
    }
}

/* Stops the node if a call of raft's disk failed. */
static int guard_check(struct guard *guard, int error, const char *what)
{
    if (error != 0 && !guard->closing && !MUTANT("errors-ignored")) {
        guard_count_error(guard);
        fail_stop(EXIT_DISK, "raft", "%s failed: %s: %s", what, raft_strerror(error),
                  guard->io->errmsg);
    }
    return error;
}

/* --- raft_io
 * -------------------------------------------------------------------------------------- */

static int guard_load(struct raft_io *io, raft_term *term, raft_id *voted_for,
                      struct raft_snapshot **snapshot, raft_index *start_index,
                      struct raft_entry *entries[], size_t *entries_count)
{
    struct guard *guard = guard_of(io);
    int error =
        guard->original.load(io, term, voted_for, snapshot, start_index, entries, entries_count);
    if (error != 0) {
        return error;
    }
    struct loaded loaded = {*term, *snapshot, *start_index, *entries, *entries_count};
    error = loaded_take(&loaded, &guard->stored, io->errmsg, sizeof io->errmsg);
    guard->append_next = *start_index + *entries_count;
    guard->restored_index = error != 0 || *snapshot == NULL ? 0 : (*snapshot)->index;
    guard->restored_term = error != 0 || *snapshot == NULL ? 0 : (*snapshot)->term;
    guard->appended = guard->stored;
    if (error == 0) {
        guard->held = guard->stored.index;
        guard_loaded_take(guard, &loaded);
        stamps_reset(&guard->stamps, loaded.start);
        stamps_add(consensus_of(io), loaded.start, loaded.entries, loaded.count);
        guard_snapshot_keep(guard, *snapshot);
    }
    return error;
}

static int guard_set_term(struct raft_io *io, raft_term term)
{
    struct guard *guard = guard_of(io);
    if (MUTANT("term-not-flushed")) {
        return 0;
    }
    return guard_check(guard, guard->original.set_term(io, term), "storing the term");
}

static int guard_set_vote(struct raft_io *io, raft_id node)
{
    struct guard *guard = guard_of(io);
    int error = guard->original.set_vote(io, node);
    if (error == 0 && node != 0 && guard->owner != NULL &&
        !log_owner_vote(guard->owner, raft_current_term(guard->raft), node)) {
        (void)snprintf(io->errmsg, sizeof io->errmsg, "owner: %s", strerror(errno));
        error = RAFT_IOERR;
    }
    return guard_check(guard, error, "storing the vote");
}

static void guard_append_done(struct raft_io_append *inner, int error)
{
    struct guard_append *append = inner->data;
    struct guard *guard = append->guard;
    if (error != RAFT_CANCELED) {
        (void)guard_check(guard, error, "appending to the log");
    }
    struct raft_io_append *outer = append->outer;
    raft_io_append_cb done = append->done;
    if (error == 0) {
        guard->stored = append->end;
        guard->held = append->held > guard->held ? append->held : guard->held;
    }
    if (error == 0 && append->begun_ns != 0) {
        flush_times_add(&guard->flushes, append->begun_ns, uv_hrtime());
    }
    list_remove(&append->node);
    free(append);
    done(outer, error);
}

static void guard_count_append(struct guard *guard, const struct raft_entry entries[],
                               unsigned count)
{
    int64_t bytes = 0;
    for (unsigned i = 0; i < count; i++) {
        bytes += (int64_t)entries[i].buf.len;
    }
    if (guard->metrics != NULL) {
        metric_add(guard->metrics, METRIC_LOG_APPENDS, 1);
        metric_add(guard->metrics, METRIC_LOG_BYTES, bytes);
    }
}

static void guard_change_announce(const struct guard *guard, const struct raft_entry entries[],
                                  unsigned count)
{
    for (unsigned i = count; i-- > 0;) {
        if (entries[i].type == RAFT_CHANGE) {
            changes_announce(consensus_of(guard->io),
                             (struct consensus_end){entries[i].term, guard->append_next + i});
            return;
        }
    }
}

static int guard_append(struct raft_io *io, struct raft_io_append *request,
                        const struct raft_entry entries[], unsigned count, raft_io_append_cb done)
{
    struct guard *guard = guard_of(io);
    guard_loaded_continue(guard, entries, count);
    guard_change_announce(guard, entries, count);
    stamps_add(consensus_of(io), guard->append_next, entries, count);
    struct guard_append *append = calloc(1, sizeof *append);
    if (append == NULL) {
        return guard_check(guard, RAFT_NOMEM, "appending to the log");
    }
    append->inner.data = append;
    append->outer = request;
    append->done = done;
    append->guard = guard;
    append->begun_ns = guard->watching ? uv_hrtime() : 0;
    list_push(&guard->appends, &append->node);
    guard->append_next += count;
    append->held = guard->append_next - 1;
    append->end = guard->stored;
    if (count > 0) {
        append->end = (struct consensus_end){entries[count - 1].term, guard->append_next - 1};
        guard->appended = append->end;
    }
    guard_count_append(guard, entries, count);
    request->cb = done;
    int error = guard->original.append(io, &append->inner, entries, count, guard_append_done);
    if (error != 0) {
        list_remove(&append->node);
        free(append);
    }
    return guard_check(guard, error, "appending to the log");
}

/*
 * The log's entries from `index` on are about to go. What was applied is committed: a leader that
 * wants it gone has forgotten it, with a majority. This node may be the last that has it.
 */
static void guard_cut(struct guard *guard, raft_index index)
{
    const raft_index applied = raft_last_applied(guard->raft);
    const raft_index kept = applied > guard->applied ? applied : guard->applied;
    if (index <= kept && !guard->closing) {
        fail_stop(
            EXIT_DIVERGED, "raft",
            "leader %llu wants to truncate this log at index=%llu, but entries up to "
            "index=%llu were acknowledged and the other nodes lack them. Nothing was "
            "truncated; keep this data directory (docs/reference/recovery.md#different-histories)",
            guard->heard_leader, index, kept);
    }
    const struct consensus *consensus = consensus_of(guard->io);
    if (consensus->callbacks.on_cut != NULL) {
        consensus->callbacks.on_cut(consensus->data, &guard->appended);
    }
    guard->stored = (struct consensus_end){0};
}

/* Writes that are in flight still complete, but their entries from `index` on do not count. */
static void guard_release(struct guard *guard, raft_index index)
{
    guard->held = guard->held < index ? guard->held : index - 1;
    LIST_FOREACH(node, &guard->appends)
    {
        struct guard_append *append = CONTAINER_OF(node, struct guard_append, node);
        append->held = append->held < index ? append->held : index - 1;
    }
    guard_loaded_cut(guard, index);
    struct snapshots *snapshots = &consensus_of(guard->io)->snapshots;
    if (index <= snapshots->damaged_index) {
        snapshots->damaged_index = 0; /* new segments will have other bounds */
    }
}

static int guard_truncate(struct raft_io *io, raft_index index)
{
    struct guard *guard = guard_of(io);
    /* raft also calls this where nothing is to be cut. */
    if (index < guard->append_next) {
        if (guard->put.active && !guard->closing) {
            /* raft 0.22 may skip a truncation behind the barrier of a snapshot. */
            fail_stop(EXIT_DISK, "raft",
                      "the log must be truncated at index=%llu while a snapshot is being written: "
                      "restarting",
                      (unsigned long long)index);
        }
        guard_cut(guard, index);
        guard_release(guard, index);
        changes_cut(guard, index);
        log_info("raft", "truncating the log index=%llu entries=%llu", (unsigned long long)index,
                 (unsigned long long)(guard->append_next - index));
        guard->append_next = index;
        guard->cut_index = index;
        guard->files_changes++;
    }
    return guard_check(guard, guard->original.truncate(io, index), "truncating the log");
}

static void guard_put_done(struct raft_io_snapshot_put *inner, int error)
{
    struct guard *guard = inner->data;
    assert(guard->put.active);
    guard->put.active = false;
    if (error == 0 && guard->put.installed.term != 0) {
        guard->stored = guard->put.installed;
        guard->held = guard->put.installed.index;
    }
    if (error != RAFT_CANCELED) {
        (void)guard_check(guard, error, "storing a snapshot");
    }
    /* While it closes, raft 0.22 frees a received snapshot only if storing it was cancelled. */
    guard->put.done(guard->put.outer, guard->raft->legacy.closing ? RAFT_CANCELED : error);
}

static int guard_put(struct raft_io *io, unsigned trailing, struct raft_io_snapshot_put *request,
                     const struct raft_snapshot *snapshot, raft_io_snapshot_put_cb done)
{
    struct guard *guard = guard_of(io);
    if (guard->put.active) {
        return guard_check(guard, RAFT_BUSY, "storing two snapshots at once");
    }
    guard->put.active = true;
    guard->files_changes++;
    guard->put.age_ms = 0;
    guard->put.inner.data = guard;
    guard->put.outer = request;
    guard->put.done = done;
    request->cb = done;
    guard->put.installed = (struct consensus_end){0};
    if (trailing == 0) {
        guard_cut(guard, snapshot->index);
        guard_release(guard, 1);
        log_watch_install(&consensus_of(io)->watch, snapshot->term);
        guard->put.installed = (struct consensus_end){snapshot->term, snapshot->index};
        guard->appended = guard->put.installed;
        guard->append_next = snapshot->index + 1; /* an install replaces the log */
        stamps_reset(&guard->stamps, guard->append_next);
        guard->restored_index = snapshot->index;
        guard->restored_term = snapshot->term;
    }
    guard_snapshot_keep(guard, snapshot);
    int error =
        guard->original.snapshot_put(io, trailing, &guard->put.inner, snapshot, guard_put_done);
    if (error != 0) {
        guard->put.active = false;
    }
    return guard_check(guard, error, "storing a snapshot");
}

/*
 * An entry that was cut off, and comes back while its copy from before is still being sent or
 * written, gets no place in raft's log, but in the summary of it: raft 0.22 ignores the error. It
 * would go on to vote with entries that it does not have, and crash at the next.
 */
static void guard_check_entries(struct guard *guard)
{
    static const char lost[] = "append ";
    if (!guard->closing && strncmp(raft_errmsg(guard->raft), lost, sizeof(lost) - 1) == 0) {
        fail_stop(EXIT_DISK, "raft",
                  "the log must discard entries that are still in use: restarting");
    }
}

static bool guard_may_hear(const struct guard *guard, raft_id peer)
{
    const struct consensus *consensus = consensus_of(guard->io);
    return consensus->callbacks.may_hear == NULL ||
           consensus->callbacks.may_hear(consensus->data, consensus_number(peer));
}

static bool guard_refuses(struct guard *guard, const struct raft_message *message)
{
    const char *objection =
        message_objection(message, guard->raft, guard->heard_leader, guard->heard_term);
    if (objection == NULL && committed_contradicts(consensus_of(guard->io), message)) {
        objection = "contradicts committed entries";
    }
    if (objection == NULL) {
        return false;
    }
    if (guard->metrics != NULL) {
        metric_add(guard->metrics, METRIC_PEER_REFUSED, 1);
    }
    if (!guard->refusal_logged) { /* one line for each look of the watchdog */
        guard->refusal_logged = true;
        log_warn("raft", "node %llu %s: message dropped term=%llu own=%llu", message->server_id,
                 objection, message_term(message), raft_current_term(guard->raft));
    }
    return true;
}

/*
 * raft 0.22 dereferences NULL when the leader's snapshot arrives while it takes one of its own, and
 * forgets to free one that arrives while another is being stored. Such messages are dropped here:
 * the leader sends them again.
 *
 * Whether a vote is one of its pre-vote it asks before it asks whether it is a candidate at all. In
 * a follower that byte is the second of a pointer: where it is zero, the refusal of a pre-vote that
 * comes late moves the follower to the next term, and its leader goes. Such votes are dropped.
 */
void guard_recv(struct raft_io *io, struct raft_message *message)
{
    struct guard *guard = guard_of(io);
    const struct raft *raft = guard->raft;
    if (!guard_may_hear(guard, message->server_id) || guard_refuses(guard, message) ||
        snapshot_waits(consensus_of(io), message)) {
        message_drop(message);
        return;
    }
    if (message->type == RAFT_INSTALL_SNAPSHOT &&
        message->install_snapshot.term >= raft_current_term(raft)) {
        snapshots_cancel(&consensus_of(io)->snapshots); /* the owner may never become ready */
    }
    if (message->type == RAFT_INSTALL_SNAPSHOT &&
        (raft->legacy.snapshot_taking || raft->snapshot.installing)) {
        log_debug("raft", "deferring the snapshot from node %llu: another snapshot is being stored",
                  message->server_id);
        message_drop(message);
        return;
    }
    if ((message->type == RAFT_REQUEST_VOTE_RESULT && raft->state != RAFT_CANDIDATE) ||
        vote_is_restricted(consensus_of(io), message) ||
        committed_forbids(consensus_of(io), message)) {
        return; /* none of them owns memory */
    }
    if (message->type == RAFT_APPEND_ENTRIES) {
        guard_loaded_compare(guard, &message->append_entries);
    }
    message_check_handed(message, raft, &guard->handed_ms, &guard->handed_to);
    failover_hear(consensus_of(io), message);
    flow_hear(&consensus_of(io)->flow, guard->raft, message);
    /* raft keeps the former leader's id when a vote moves a follower to a new term. */
    raft_term term = message_leader_term(message);
    if (term >= guard->heard_term && term != 0) {
        guard->heard_leader = message->server_id;
        guard->heard_term = term;
        guard->heard_at = raft->now;
        consensus_of(io)->contradicted = (struct contradicted){0};
    }
    guard->hears = term == 0                        ? HEARS_NO_LEADER
                   : term < raft_current_term(raft) ? HEARS_OLD_LEADER
                                                    : HEARS_LEADER;
    changes_deliver(guard, message);
    guard->hears = HEARS_NO_LEADER;
    guard_check_entries(guard);
}

/*
 * Answers of raft 0.22 to a leader that say what is wrong.
 *
 * What comes from the leader of an old term is refused with the index of the last entry as the
 * stack had it; and the refusal of a snapshot, or of entries from the log's beginning, looks like
 * success up to that index. To one who leads in the new term by the time that it arrives, entries
 * would count as stored that this node does not have. A refusal says where the log ends, and where
 * it looks like success, that nothing is stored.
 *
 * Entries that follow one which this node has dropped behind its snapshot are refused: it does not
 * know that one's term any more. The leader asks further and further back, comes to its own
 * snapshot, which is older than ours, and begins again. What a snapshot covers is committed, so
 * that every leader since has it: the answer is that it is stored.
 *
 * Whatever raft believes, no answer acknowledges more than the disk has confirmed.
 */
static void guard_set_right(const struct guard *guard, struct raft_append_entries_result *result)
{
    const struct raft *raft = guard->raft;
    raft_index covered = raft->trail.snapshot.index;
    if (result->rejected == 0) {
        result->last_log_index = guard->hears == HEARS_OLD_LEADER ? 0 : result->last_log_index;
    } else if (guard->hears == HEARS_LEADER && result->rejected < covered) {
        result->rejected = 0;
        result->last_log_index = covered < raft->last_stored ? covered : raft->last_stored;
    } else {
        result->last_log_index = raft_last_index(guard->raft);
    }
    if (result->rejected == 0 && result->last_log_index > guard->held) {
        result->last_log_index = guard->held;
    }
}

/*
 * Other messages that say what is wrong.
 *
 * The answer to a pre-vote has the term of the question, even where the node's own is higher. A
 * candidate with the longer log then never learns of that term and is refused for ever, while the
 * other one is refused for its log: two nodes of three that never elect a leader. A refusal carries
 * our own term.
 *
 * A snapshot that was taken while an older one was about to be sent goes out with its own index and
 * the term of the older one. The follower keeps that term, and stops at the next entry: its log
 * seems to contradict the leader's. Its address is in memory that a change of the members frees
 * meanwhile.
 */
static int guard_send(struct raft_io *io, struct raft_io_send *request,
                      const struct raft_message *message, raft_io_send_cb done)
{
    struct guard *guard = guard_of(io);
    struct raft_message told = *message; /* sent, or copied, before the call returns */
    struct raft_request_vote_result *result = &told.request_vote_result;
    struct raft_install_snapshot *install = &told.install_snapshot;
    char address[RAFT_ADDRESS_BYTES];
    consensus_address(message->server_id, address);
    told.server_address = address;
    if (message->type == RAFT_REQUEST_VOTE_RESULT) {
        raft_term term = raft_current_term(guard->raft);
        bool refused = result->pre_vote && !result->vote_granted;
        result->term = refused && result->term < term ? term : result->term;
    } else if (message->type == RAFT_APPEND_ENTRIES_RESULT) {
        guard_set_right(guard, &told.append_entries_result);
    } else if (message->type == RAFT_INSTALL_SNAPSHOT &&
               install->last_index == guard->snapshot.end.index) {
        install->last_term = guard->snapshot.end.term;
    } else if (message->type == RAFT_APPEND_ENTRIES) {
        told.append_entries.n_entries = changes_sendable(&message->append_entries);
    }
    return guard->original.send(io, request, &told, done);
}

static int guard_start(struct raft_io *io, unsigned tick_ms, raft_io_tick_cb tick,
                       raft_io_recv_cb recv)
{
    struct guard *guard = guard_of(io);
    guard->recv = recv;
    consensus_of(io)->failover.tick = tick;
    return guard->original.start(io, tick_ms, failover_tick, guard_recv);
}

/* --- life
 * ----------------------------------------------------------------------------------------- */

/*
 * Ages are counted in periods of the timer rather than read from a clock: a process that was
 * stopped for a while (SIGSTOP, a paused machine) must not take its own absence for a hanging disk.
 */
void guard_look(struct guard *guard)
{
    guard->refusal_logged = false;
    guard->handed_ms -= guard->handed_ms < GUARD_PERIOD_MS ? guard->handed_ms : GUARD_PERIOD_MS;
    if (guard->closing) {
        return;
    }
    LIST_FOREACH(node, &guard->appends)
    {
        struct guard_append *append = CONTAINER_OF(node, struct guard_append, node);
        append->age_ms += GUARD_PERIOD_MS;
        if (append->age_ms > RAFT_WATCHDOG_MS) {
            guard_count_error(guard);
            fail_stop(EXIT_DISK, "raft",
                      "a log append has not completed after %d ms: check the disk",
                      RAFT_WATCHDOG_MS);
        }
    }
    if (guard->put.active) {
        guard->put.age_ms += GUARD_PERIOD_MS;
        if (guard->put.age_ms > RAFT_WATCHDOG_MS) {
            guard_count_error(guard);
            fail_stop(EXIT_DISK, "raft",
                      "storing a snapshot has not completed after %d ms: check the disk",
                      RAFT_WATCHDOG_MS);
        }
    }
    committed_look(consensus_of(guard->io));
}

/* An append that has not completed for whole periods says more than the earlier ones. */
static void guard_flush_publish(const struct guard *guard)
{
    uint64_t time_us = flush_times_median_us(&guard->flushes, uv_hrtime());
    if (!list_empty(&guard->appends)) {
        const uint32_t age_ms =
            CONTAINER_OF(guard->appends.next, struct guard_append, node)->age_ms;
        const uint64_t least_us =
            age_ms > 2 * GUARD_PERIOD_MS ? (age_ms - GUARD_PERIOD_MS) * UINT64_C(1000) : 0;
        time_us = least_us > time_us ? least_us : time_us;
    }
    if (guard->metrics != NULL) {
        metric_set(guard->metrics, METRIC_LOG_FLUSH_TIME, time_us);
    }
}

static void guard_on_watchdog(uv_timer_t *timer)
{
    guard_look(timer->data);
    guard_flush_publish(timer->data);
}

void guard_init(struct guard *guard, struct metrics *metrics)
{
    *guard = (struct guard){.metrics = metrics};
    guard->tracer = (struct raft_tracer){.impl = guard, .version = 2, .emit = guard_trace};
    list_init(&guard->appends);
}

void guard_install(struct guard *guard, struct raft *raft)
{
    struct raft_io *io = raft->io;
    assert(io != NULL && io->data == raft);
    assert(guard_of(io) == guard);
    guard->io = io;
    guard->raft = raft;
    guard->original = *io;
    guard->append_next = 1;
    raft->tracer = &guard->tracer;
    io->load = guard_load;
    io->start = guard_start;
    io->send = guard_send;
    io->set_term = guard_set_term;
    io->set_vote = guard_set_vote;
    io->append = guard_append;
    io->truncate = guard_truncate;
    io->snapshot_put = guard_put;
    io->snapshot_get = guard_snapshot_get;
}

void guard_watch(struct guard *guard, struct endpoint *endpoint)
{
    assert(!guard->watching);
    int error = uv_timer_init(endpoint->loop, &guard->watchdog);
    assert(error == 0);
    guard->watchdog.data = guard;
    error = uv_timer_start(&guard->watchdog, guard_on_watchdog, GUARD_PERIOD_MS, GUARD_PERIOD_MS);
    assert(error == 0);
    guard->endpoint = endpoint;
    guard->watching = true;
    endpoint_hold(endpoint);
}

static void guard_watchdog_closed(uv_handle_t *handle)
{
    struct guard *guard = handle->data;
    endpoint_release(guard->endpoint);
}

void guard_close(struct guard *guard)
{
    guard->closing = true;
    guard_loaded_forget(guard);
    stamps_reset(&guard->stamps, 0);
    if (guard->watching) {
        guard->watching = false;
        uv_close((uv_handle_t *)&guard->watchdog, guard_watchdog_closed);
    }
}
