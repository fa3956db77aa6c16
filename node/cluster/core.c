/*
 * The core: roles and epochs, proposals, and what the ledger thread reports.
 *
 * An epoch is the time in which this node may verify and propose. It begins when the node leads and
 * its own barrier entry of this term has been given to the ledger thread to apply; it ends with any
 * change of role or term, a transfer, or a refused proposal. An entry is proposed only in the epoch
 * in which it was verified: the overlay that it was judged on holds exactly what is before it.
 *
 *     follower --elected--> barrier proposed --its apply--> epoch runs
 *        ^                        |                            |
 *        +------ role, term ------+---- refused, lost ---------+--> (leader still) new barrier
 */
#include "node/cluster/cluster.h"
#include "node/recovery/recovery.h"
#include "node/request/confirm.h"
#include "node/request/request.h"
#include "node/transfer/transfer.h"

#include "base/mutant.h"
#include "base/system/log.h"
#include "ledger/model/level.h"

#include <stdlib.h>

static const char *const PART = "core";

struct core {
    bool barrier_waits; /* the barrier of the coming epoch is proposed */
    struct uuid barrier_id;
    uint64_t barrier_retry_at_ns; /* 0: none is planned */
    struct list entries_held;     /* validated, and not proposed yet */
    uint64_t hold_until_ns;       /* 0: entries are proposed at once */
    uint64_t snapshot_index;      /* Raft waits until the ledger is durable there; 0: it does not */
    uint64_t
        snapshot_at_ns; /* when the last one was begun or requested; 0: before the first tick */
    struct position snapshot_state; /* durable, and waiting for agreement; index 0: none is */
    bool had_leader;
};

void core_open(struct node *node)
{
    node->core = node_state_new(node, sizeof(*node->core));
    list_init(&node->core->entries_held);
}

void core_close(struct node *node)
{
    struct list *held = &node->core->entries_held;
    for (struct list *item = list_pop(held); item != NULL; item = list_pop(held)) {
        free(CONTAINER_OF(item, struct ledger_event, queued.node));
    }
}

bool core_had_leader(const struct node *node)
{
    return node->core->had_leader;
}

void core_hold(struct node *node, uint64_t until_ns)
{
    node->core->hold_until_ns = until_ns;
}

uint64_t core_held_until(const struct node *node)
{
    return node->core->hold_until_ns;
}

static uint64_t now_of(struct node *node)
{
    return clock_monotonic_ns(node->clock);
}

static void epoch_end(struct node *node)
{
    node->core->barrier_waits = false;
    if (!node->epoch_runs) {
        return;
    }
    node->epoch_runs = false;
    ledger_thread_epoch_end(node->ledger_thread);
}

/* An epoch is to begin, and can not yet. */
static void barrier_plan(struct node *node)
{
    assert(!node->epoch_runs);
    node->core->barrier_waits = false;
    node->core->barrier_retry_at_ns = now_of(node) + (uint64_t)EPOCH_RETRY_MS * 1000000;
}

static bool leads_in_term(const struct node *node)
{
    return node->role == ROLE_LEADER && consensus_role(node->consensus) == ROLE_LEADER &&
           consensus_term(node->consensus) == node->term;
}

/* Proposes an entry without commands, and sets *id to its id. */
static enum status empty_entry_propose(struct node *node, struct uuid *id)
{
    struct buffer bytes;
    buffer_init(&bytes, ENTRY_BYTES_MAX);
    random_bytes(id->bytes, sizeof(id->bytes));
    entry_write_barrier(&bytes, node->term, id);
    if (bytes.failed) {
        fail_stop(EXIT_DISK, PART, "out of memory");
    }
    const enum status status = consensus_propose(node->consensus, bytes.data, bytes.size);
    buffer_deinit(&bytes);
    metric_add(&node->metrics, METRIC_ENTRIES_PROPOSED, status == STATUS_OK ? 1 : 0);
    return status;
}

static void barrier_propose(struct node *node)
{
    assert(!node->epoch_runs && !node->core->barrier_waits);
    node->core->barrier_retry_at_ns = 0;
    const enum status status = empty_entry_propose(node, &node->core->barrier_id);
    if (status == STATUS_OK) {
        node->core->barrier_waits = true;
    } else {
        barrier_plan(node);
    }
}

/* Jobs that waited for an epoch are routed by what is true now. */
static void epoch_jobs_route(struct node *node)
{
    struct list jobs;
    list_init(&jobs);
    list_move_all(&jobs, &node->epoch_jobs);
    for (struct list *item = list_pop(&jobs); item != NULL; item = list_pop(&jobs)) {
        node_route(node, CONTAINER_OF(item, struct job, node));
    }
}

static void epoch_begin(struct node *node)
{
    assert(!node->epoch_runs);
    node->core->barrier_waits = false;
    node->epoch++;
    node->epoch_runs = true;
    clocks_look(node, now_of(node)); /* its first time is in the log for ever */
    const struct position position = ledger_thread_position(node->ledger_thread);
    const uint32_t level = levels_restored(node, &position);
    if (level != 0) {
        log_info(PART, "using feature level %u, to which an older node was restored", level);
        ledger_thread_level_set(node->ledger_thread, position.seq, level);
    }
    ledger_thread_epoch_begin(node->ledger_thread, node->epoch, node->term);
    epoch_jobs_route(node);
}

void core_level_look(struct node *node)
{
    const struct position position = ledger_thread_position(node->ledger_thread);
    if (node->epoch_runs && levels_restored(node, &position) != 0) {
        epoch_end(node);
        barrier_plan(node);
    }
}

void core_on_role(void *data, enum consensus_role role, uint64_t term, uint32_t leader)
{
    struct node *node = data;
    bool became_leader = role == ROLE_LEADER && (node->role != ROLE_LEADER || node->term != term);
    if (role != ROLE_LEADER || became_leader) {
        epoch_end(node);
    }
    if (leader != node->leader || role != node->role || term != node->term) {
        log_info(PART, "role=%s term=%llu leader=%u",
                 role == ROLE_LEADER      ? "leader"
                 : role == ROLE_CANDIDATE ? "candidate"
                                          : "follower",
                 (unsigned long long)term, leader);
    }
    node->role = role;
    node->term = term;
    node->leader = leader;
    node->core->had_leader = node->core->had_leader || leader != 0;
    metric_set(&node->metrics, METRIC_TERM, term);
    metric_set(&node->metrics, METRIC_LEADER, role == ROLE_LEADER ? 1 : 0);
    if (became_leader) {
        metric_add(&node->metrics, METRIC_ELECTIONS, 1);
        for (uint32_t i = 0; i < node->peers_count; i++) {
            fence_compare(node, &node->peers[i]);
        }
        if (MUTANT("no-barrier")) {
            epoch_begin(node);
        } else {
            barrier_propose(node);
        }
    } else if (role != ROLE_LEADER) {
        node->core->barrier_retry_at_ns = 0;
        epoch_jobs_route(node);
    }
    gossip_refresh(node);
}

/*
 * Before a rule gave a clock no epoch begins: the first entry would already move the log's time for
 * ever. Meanwhile barriers go on.
 */
static void barrier_applied(struct node *node)
{
    if (!leads_in_term(node)) {
        node->core->barrier_waits = false;
    } else if (clocks_log(node)->state == LOG_CLOCK_NONE) {
        barrier_plan(node);
    } else {
        epoch_begin(node);
    }
}

void core_on_apply(void *data, uint64_t index, const uint8_t *bytes, size_t size)
{
    struct node *node = data;
    ledger_thread_apply(node->ledger_thread, index, bytes, size);
    struct uuid id;
    if (node->core->barrier_waits && entry_id(bytes, size, &id) &&
        uuid_equal(&id, &node->core->barrier_id)) {
        barrier_applied(node);
    }
}

static void propose_entry(struct node *node, const struct ledger_event *event)
{
    if (!node->epoch_runs || event->epoch != node->epoch) {
        return; /* the ledger drops it: the entry may be gone already */
    }
    enum status status = STATUS_NOT_LEADER;
    if (leads_in_term(node)) {
        struct ledger_entry *entry = event->entry;
        status = consensus_propose(node->consensus, entry->bytes.data, entry->bytes.size);
        entry->proposed = status == STATUS_OK;
        if (entry->proposed && MUTANT("reply-before-commit")) {
            ledger_thread_apply(node->ledger_thread, consensus_last_index(node->consensus),
                                entry->bytes.data, entry->bytes.size);
        }
    }
    if (status == STATUS_OK) {
        metric_add(&node->metrics, METRIC_ENTRIES_PROPOSED, 1);
        return;
    }
    log_info(PART, "cannot propose a log entry: %s", status_name(status));
    epoch_end(node);
    barrier_plan(node);
}

/* A leader's write set is no longer valid. If no other node takes over, it starts a new epoch. */
static void outcome_differs(struct node *node, const struct position *position)
{
    if (node->role == ROLE_LEADER) {
        epoch_end(node);
        consensus_resign(node->consensus, "outcome difference");
        barrier_plan(node);
    }
    diverge_begin(node, position->seq, &position->digest);
}

void core_entries_release(struct node *node)
{
    for (struct list *item = list_pop(&node->core->entries_held); item != NULL;
         item = list_pop(&node->core->entries_held)) {
        struct ledger_event *event = CONTAINER_OF(item, struct ledger_event, queued.node);
        propose_entry(node, event);
        free(event);
    }
}

/* membership_tick ends the hold. */
static void entries_pace(struct node *node)
{
    if (node->core->hold_until_ns != 0) {
        return;
    }
    const uint64_t delay_ms = handover_write_delay_ms(node);
    if (delay_ms > 0) {
        node->core->hold_until_ns = now_of(node) + delay_ms * 1000000;
        return;
    }
    core_entries_release(node);
}

void core_on_snapshot(void *data, uint64_t index)
{
    struct node *node = data;
    node->core->snapshot_state.index = 0;
    node->core->snapshot_index = index;
    node->core->snapshot_at_ns = now_of(node);
    ledger_thread_make_durable(node->ledger_thread, index, 0);
}

/* Until a quorum has the snapshot's digest, the log must keep the entries that are in doubt. */
static void snapshot_look(struct node *node, uint64_t now_ns)
{
    struct core *core = node->core;
    const struct position state = core->snapshot_state;
    if (state.index == 0) {
        return;
    }
    const bool waits = !agreed_covers(node, state.seq) && !MUTANT("snapshot-unagreed");
    const uint64_t waited_ns = now_ns > core->snapshot_at_ns ? now_ns - core->snapshot_at_ns : 0;
    metric_set(&node->metrics, METRIC_SNAPSHOT_WAIT, waits ? waited_ns / 1000000000 : 0);
    atomic_store(&node->admission.unagreed,
                 waits && consensus_log_bytes(node->consensus) >= node->config->copy_hold_bytes);
    if (waits || !agreed_store_soon(node, &state)) {
        return;
    }
    assert(state.index >= core->snapshot_index);
    const struct consensus_manifest manifest = {
        .index = core->snapshot_index, .seq = state.seq, .digest = state.digest};
    core->snapshot_index = core->snapshot_state.index = 0;
    metric_add(&node->metrics, METRIC_SNAPSHOTS_TAKEN, 1);
    consensus_snapshot_ready(node->consensus, &manifest);
}

/* An earlier position belongs to a snapshot that was cancelled. */
static void snapshot_durable(struct node *node, const struct position *position)
{
    if (node->core->snapshot_index != 0 && position->index >= node->core->snapshot_index) {
        node->core->snapshot_state = *position;
        snapshot_look(node, now_of(node));
    }
}

static void event_handle(struct node *node, struct list *item)
{
    struct queued *queued = CONTAINER_OF(item, struct queued, node);
    struct ledger_event *event = CONTAINER_OF(queued, struct ledger_event, queued);
    struct job *job = ledger_event_job(item);
    switch ((enum ledger_event_kind)queued->kind) {
    case LEDGER_EVENT_ENTRY:
        list_push(&node->core->entries_held, &event->queued.node);
        entries_pace(node);
        return;
    case LEDGER_EVENT_ANSWER:
        if (job->peer != 0) {
            forward_answer(node, job, job->request.code);
        } else {
            confirm_answer(node, job, node->id);
        }
        return;
    case LEDGER_EVENT_ROUTE:
        node_route(node, job);
        return;
    case LEDGER_EVENT_BARRIER:
        node_barrier_done(node, job, job->request.code);
        return;
    case LEDGER_EVENT_DURABLE:
        if (event->ticket == 0) {
            snapshot_durable(node, &event->position);
        } else {
            copy_durable(node, event->ticket, &event->position);
        }
        break;
    case LEDGER_EVENT_DIFFERENT:
        outcome_differs(node, &event->position);
        break;
    case LEDGER_EVENT_APPLIED:
        confirm_on_entry(node, &event->position, event->disputed);
        break;
    case LEDGER_EVENT_DIVERGED:
        diverge_begin(node, event->seq, &event->ours);
        break;
    case LEDGER_EVENT_DIGEST:
        if (event->ticket >= AGREED_TICKET) {
            agreed_on_digest(node, event);
            break;
        }
        diverge_on_digest(node, (uint32_t)event->ticket, event->seq, event->known, &event->ours,
                          &event->theirs);
        break;
    }
    free(event);
}

void core_events(struct node *node)
{
    struct list events;
    list_init(&events);
    (void)queue_pop_all(&node->events, &events);
    for (struct list *item = list_pop(&events); item != NULL; item = list_pop(&events)) {
        event_handle(node, item);
    }
}

/* Requests that wait for an epoch past their deadline: surely not executed. */
static void epoch_jobs_deadlines(struct node *node, uint64_t now_ns)
{
    struct list *item = node->epoch_jobs.next;
    while (item != &node->epoch_jobs) {
        struct list *next = item->next;
        struct job *job = CONTAINER_OF(item, struct job, node);
        if (job->deadline_ns <= now_ns) {
            job->bounces = BOUNCES_MAX;
            node_route(node, job);
        }
        item = next;
    }
}

static void apply_mark(struct node *node)
{
    uint64_t bytes = ledger_thread_apply_bytes(node->ledger_thread);
    bool over = bytes > APPLY_QUEUE_BYTES_MAX;
    bool under = bytes < APPLY_QUEUE_BYTES_MAX / 2;
    if (atomic_load(&node->admission.full) ? under : over) {
        atomic_store(&node->admission.full, over);
        node_pause_peers(node);
    }
}

/*
 * Only snapshots remove erased metadata from the Raft log, and each needs a new entry. The interval
 * counts from the last snapshot of any cause: one that came soon after another would keep too few
 * entries for a follower that lags.
 */
static void snapshot_time(struct node *node, uint64_t now_ns)
{
    struct core *core = node->core;
    const uint64_t interval_ns = node->config->snapshot_seconds * UINT64_C(1000000000);
    core->snapshot_at_ns = core->snapshot_at_ns != 0 ? core->snapshot_at_ns : now_ns;
    if (interval_ns == 0 || core->snapshot_index != 0 ||
        now_ns < core->snapshot_at_ns + interval_ns) {
        return;
    }
    core->snapshot_at_ns = now_ns;
    if (ledger_thread_position(node->ledger_thread).level < LEVEL_ERASURE) {
        return;
    }
    consensus_request_snapshot(node->consensus);
    if (node->epoch_runs && leads_in_term(node)) {
        (void)empty_entry_propose(node, &(struct uuid){0}); /* else the next leader has a barrier */
    }
}

void core_tick(struct node *node, uint64_t now_ns)
{
    if (node->core->barrier_retry_at_ns != 0 && now_ns >= node->core->barrier_retry_at_ns) {
        node->core->barrier_retry_at_ns = 0;
        if (leads_in_term(node)) {
            barrier_propose(node);
        }
    }
    epoch_jobs_deadlines(node, now_ns);
    apply_mark(node);
    snapshot_look(node, now_ns);
    snapshot_time(node, now_ns);
    node_barrier_issue(node);
}
