/*
 * How calls come in and where they go. On a leader a request goes straight to the ledger thread; on
 * a follower the core forwards it over the peer link, one hop only. Linearizable reads share a
 * barrier that was not issued when they came: it yields a seq, and each waits for that seq here.
 */
#include "node/request/request.h"

#include "base/mutant.h"
#include "ledger/model/level.h"
#include "node/request/confirm.h"
#include "node/request/read_index.h"

/* Timeless reads have their own barriers, so that they do not wait for the others' log entries. */
enum { LANE_LOGGED, LANE_TIMELESS, LANES };

struct lane {
    struct list reads; /* they wait for a barrier that is not issued yet */
    struct pipeline barriers;
};

struct submit {
    struct lane lanes[LANES];
    struct list parked;     /* jobs that wait for the next leader, */
    uint64_t park_until_ns; /* until this time */
};

static struct lane *lane_of(const struct node *node, const struct job *job)
{
    return &node->submit->lanes[job->is_timeless ? LANE_TIMELESS : LANE_LOGGED];
}

void submit_open(struct node *node)
{
    struct submit *submit = node_state_new(node, sizeof(*submit));
    list_init(&submit->parked);
    for (struct lane *lane = submit->lanes; lane < submit->lanes + LANES; lane++) {
        list_init(&lane->reads);
        lane->barriers = (struct pipeline){.window = 1,
                                           .depth_max = BARRIERS_IN_FLIGHT_MAX,
                                           .pace_ns = PIPELINE_PACE_US * UINT64_C(1000)};
    }
    node->submit = submit;
}

void submit_drain(struct node *node, struct list *jobs)
{
    list_move_all(jobs, &node->submit->parked);
    list_move_all(jobs, &node->submit->lanes[LANE_LOGGED].reads);
    list_move_all(jobs, &node->submit->lanes[LANE_TIMELESS].reads);
    read_index_drain(node, jobs);
}

void submit_leader_lost(struct node *node)
{
    const uint64_t now_ns = clock_monotonic_ns(node->clock);
    if (list_empty(&node->submit->parked)) { /* or a flapping link could hold them for ever */
        const uint32_t far_ms = FAILOVER_WAIT_TRIPS * node_trip_ms(node);
        const uint32_t far_ms_max = node->config->request_timeout_ms / 3;
        const uint64_t wait_ms = FAILOVER_WAIT_MS + (far_ms < far_ms_max ? far_ms : far_ms_max);
        node->submit->park_until_ns = now_ns + wait_ms * 1000000;
    }
}

bool submit_leader_resigned(struct node *node)
{
    const struct peer_state *leader = node_peer(node, node->leader);
    return leader != NULL && leader->status.role == ROLE_FOLLOWER &&
           leader->status.term == node->term;
}

static bool awaits_leader(struct node *node)
{
    const struct peer_state *leader = node_peer(node, node->leader);
    return node->role != ROLE_LEADER &&
           (leader == NULL || !leader->answers || submit_leader_resigned(node)) &&
           node->stop == STOP_NO && clock_monotonic_ns(node->clock) < node->submit->park_until_ns;
}

static enum job_kind job_kind_of(const struct call *call)
{
    switch (call->kind) {
    case CALL_EXECUTE:
        return JOB_EXECUTE;
    case CALL_READ:
        return JOB_READ;
    case CALL_SCAN:
        return JOB_SCAN;
    }
    assert(false);
    return JOB_READ;
}

bool node_busy(void *data)
{
    const struct node *node = data;
    return !admission_has_room(&node->admission, 0) || !admission_window_open(&node->admission) ||
           ledger_thread_behind(node->ledger_thread, 1, clock_monotonic_ns(node->clock));
}

bool node_spares(void *data, struct client_share share, uint32_t cost)
{
    struct node *node = data;
    /* The cost is estimated from the size, so it can be far above that of a full batch. */
    struct pool_claim claim =
        admission_claim(POOL_WRITES, share, cost < BATCH_ITEMS_MAX ? cost : BATCH_ITEMS_MAX, 0);
    /* Requests in bulk fill their queue before the node is busy for all. */
    const bool has_room =
        cost > ENTRY_COMMANDS_ENOUGH && !node_busy(node) &&
        !ledger_thread_behind(node->ledger_thread, cost, clock_monotonic_ns(node->clock));
    return has_room || admission_spares(&node->admission, &claim);
}

bool node_doubted(void *data)
{
    const struct node *node = data;
    return atomic_load(&node->admission.doubted) || atomic_load(&node->admission.comparing);
}

/* Whether a request to execute may enter; a leader that is behind makes its own clients' window
 * smaller as those of the others. */
static bool window_admits(struct node *node, uint32_t cost)
{
    const uint64_t now_ns = clock_monotonic_ns(node->clock);
    if (ledger_thread_behind(node->ledger_thread, cost, now_ns)) {
        admission_window_cut(&node->admission, cost, now_ns);
        return false;
    }
    return admission_window_open(&node->admission);
}

/* A seq that is reached is no reason to wait: such a read takes no place of those that do. */
static enum read_mode places_of(struct node *node, const struct call *call)
{
    if (call->min_seq > 0 && call->min_seq > ledger_thread_position(node->ledger_thread).seq) {
        return READ_MIN_SEQ;
    }
    return call->read_mode == READ_MIN_SEQ ? READ_STALE : call->read_mode;
}

static uint32_t call_cost(const struct call *call)
{
    return call->kind != CALL_EXECUTE
               ? 0
               : request_cost((struct text){(const char *)call->request.data, call->request.size});
}

/* A closed cluster's node that hears of no leader does not hear either whose rights have ended. */
static bool read_refused(struct node *node, const struct call *call)
{
    return call->kind != CALL_EXECUTE && call->read_mode != READ_LINEARIZABLE &&
           node_access(node).is_outdated;
}

/* Simulations that wait for a seq must leave room for the bytes of real payments. */
static bool simulation_fits(const struct node *node, const struct call *call)
{
    return call->kind != CALL_READ || call->request.size == 0 ||
           atomic_load(&node->admission.bytes) + call->request.size <= NODE_REQUEST_BYTES_MAX / 2;
}

/* Only a read barrier can tell a node that lags from a seq that the ledger does not have. */
static void seq_reach(struct node *node, struct call *call, uint64_t seq)
{
    if (seq > ledger_thread_position(node->ledger_thread).seq) {
        call->read_mode = READ_LINEARIZABLE;
    } else if (seq > call->min_seq) {
        call->min_seq = seq;
    }
}

static bool call_admitted(struct node *node, const struct call *call, uint32_t cost,
                          struct pool_claim *claim)
{
    struct admission *admission = &node->admission;
    if (call->kind != CALL_EXECUTE) {
        return (admission_reads(admission, (enum read_mode)claim->pool) &&
                simulation_fits(node, call)) ||
               admission_spares(admission, claim);
    }
    const bool room =
        admission_has_room(admission, call->request.size) && window_admits(node, cost);
    return !admission_storage_paced(admission) && (room || admission_spares(admission, claim));
}

/* A worker's thread. */
enum status node_submit(void *data, struct call *call)
{
    struct node *node = data;
    struct admission *admission = &node->admission;
    if (atomic_load(&admission->closed)) {
        return STATUS_CLOSED;
    }
    const uint64_t named_seq = call->kind != CALL_EXECUTE ? query_named_seq(&call->query) : 0;
    if (named_seq > 0) {
        seq_reach(node, call, named_seq);
    }
    const enum read_mode places = call->kind == CALL_EXECUTE ? READ_STALE : places_of(node, call);
    const uint32_t cost = call_cost(call);
    struct pool_claim claim =
        call->kind == CALL_EXECUTE
            ? admission_claim(POOL_WRITES, call->share, cost, call->request.size)
            : admission_claim(places, call->share, 1, call->request.size);
    if (!call_admitted(node, call, cost, &claim)) {
        return STATUS_FULL; /* the gateway counts it */
    }
    struct job *job = job_make(job_kind_of(call), admission, call->deadline_ns);
    if (job == NULL) {
        return STATUS_FULL;
    }
    job->call = call;
    job_claim(job, &claim);
    if (call->kind != CALL_SCAN) { /* the worker runs a scan after the job has ended */
        buffer_swap(&job->bytes, &call->request);
    }
    if (job->kind == JOB_EXECUTE) {
        job->cost = cost;
        job_count_window(job);
        confirm_begin(node, job);
    } else {
        job_count_read(job, places);
    }
    atomic_fetch_add(&admission->bytes, job->bytes.size);
    bool leading = ledger_thread_leading(node->ledger_thread);
    if (job->kind == JOB_EXECUTE && leading && atomic_load(&admission->disk_short)) {
        job_refuse(job, CODE_STORAGE_FULL);
        job_free(job);
        return STATUS_OK;
    }
    if (read_refused(node, call)) {
        job_refuse(job, CODE_NO_LEADER);
        job_free(job);
        return STATUS_OK;
    }
    bool waits_for_barrier = job->kind != JOB_EXECUTE && call->read_mode == READ_LINEARIZABLE &&
                             !MUTANT("stale-reads") && !(MUTANT("leader-reads-locally") && leading);
    job->min_seq = call->min_seq;
    job->is_timeless = waits_for_barrier && query_is_timeless(&call->query);
    if (job->kind != JOB_EXECUTE && !waits_for_barrier) {
        ledger_thread_submit(node->ledger_thread, job);
        return STATUS_OK;
    }
    if (job->kind == JOB_EXECUTE && leading) {
        admission_storage_use(admission, job->bytes.size, job->cost);
        ledger_thread_submit(node->ledger_thread, job);
        return STATUS_OK;
    }
    queue_push_always(&node->inbox, &job->node, 0);
    return STATUS_OK;
}

/* Ends a job that can not be served, whatever its kind. */
static void job_end(struct node *node, struct job *job, enum code code)
{
    if (job->peer != 0) {
        forward_answer(node, job, code);
    } else if (job->kind == JOB_BARRIER) {
        node_barrier_done(node, job, code);
    } else {
        job_refuse(job, code);
        job_free(job);
    }
}

/* A leader with an older program could not even read what is newer. */
static bool leader_knows(const struct peer_state *leader, const struct job *job)
{
    const uint32_t known = leader->status.level_known;
    const struct text request = {(const char *)job->bytes.data, job->bytes.size};
    if (known == 0) {
        return true; /* it has not said so yet */
    }
    return known >= LEVEL_NEWEST || request_level(request) <= known;
}

void node_route(struct node *node, struct job *job)
{
    list_remove(&job->node);
    list_remove(&job->deadline_node);
    if (job->kind == JOB_READ || job->kind == JOB_SCAN) {
        list_push(&lane_of(node, job)->reads, &job->node);
        return;
    }
    if (job->peer == 0 && job->bounces < BOUNCES_MAX && awaits_leader(node)) {
        list_push(&node->submit->parked, &job->node);
        return;
    }
    if (job->bounces++ >= BOUNCES_MAX || node->stop >= STOP_TRANSFER) {
        job_end(node, job, CODE_NO_LEADER);
        return;
    }
    if (node->role == ROLE_LEADER) {
        if (!node->epoch_runs && MUTANT("read-before-first-entry") && job->is_timeless &&
            job->peer == 0) {
            node_barrier_done(node, job, CODE_OK);
        } else if (!node->epoch_runs) {
            list_push(&node->epoch_jobs, &job->node);
        } else if (job->kind != JOB_BARRIER || !read_index_take(node, job)) {
            admission_storage_use(&node->admission, job->bytes.size, job->cost);
            ledger_thread_submit(node->ledger_thread, job);
        }
        return;
    }
    struct peer_state *leader = node_peer(node, node->leader);
    if (job->peer != 0 || leader == NULL || !leader->answers) {
        job_end(node, job, CODE_NO_LEADER);
        return;
    }
    if (!leader_knows(leader, job)) {
        job_end(node, job, CODE_NOT_SUPPORTED_YET);
        return;
    }
    forward_send(node, job, node->leader);
}

void node_inbox(struct node *node)
{
    struct list jobs;
    list_init(&jobs);
    if (!list_empty(&node->submit->parked) && !awaits_leader(node)) {
        list_move_all(&jobs, &node->submit->parked);
    }
    (void)queue_pop_all(&node->inbox, &jobs);
    for (struct list *item = list_pop(&jobs); item != NULL; item = list_pop(&jobs)) {
        node_route(node, CONTAINER_OF(item, struct job, node));
    }
    node_barrier_issue(node);
}

static uint64_t lane_wait_ns(const struct node *node, const struct lane *lane)
{
    return list_empty(&lane->reads)
               ? PIPELINE_FULL
               : pipeline_wait_ns(&lane->barriers, clock_monotonic_ns(node->clock));
}

uint64_t node_barrier_wait_ns(const struct node *node)
{
    const uint64_t logged_ns = lane_wait_ns(node, &node->submit->lanes[LANE_LOGGED]);
    const uint64_t timeless_ns = lane_wait_ns(node, &node->submit->lanes[LANE_TIMELESS]);
    return logged_ns < timeless_ns ? logged_ns : timeless_ns;
}

static void lane_issue(struct node *node, struct lane *lane)
{
    if (lane_wait_ns(node, lane) != 0) {
        return;
    }
    struct job *first = CONTAINER_OF(lane->reads.next, struct job, node);
    struct job *barrier = job_make(JOB_BARRIER, &node->admission, first->deadline_ns);
    if (barrier == NULL) {
        return; /* the next tick tries again */
    }
    request_write_head(&barrier->bytes, REQUEST_BARRIER, 0);
    if (barrier->bytes.failed) {
        job_free(barrier);
        return;
    }
    atomic_fetch_add(&node->admission.bytes, barrier->bytes.size);
    barrier->is_timeless = first->is_timeless;
    list_move_all(&barrier->reads, &lane->reads);
    barrier->taken_ns = clock_monotonic_ns(node->clock);
    pipeline_start(&lane->barriers, barrier->taken_ns);
    node_route(node, barrier);
}

void node_barrier_issue(struct node *node)
{
    lane_issue(node, &node->submit->lanes[LANE_TIMELESS]);
    lane_issue(node, &node->submit->lanes[LANE_LOGGED]);
}

/* A barrier that failed says nothing about the state: its reads were surely not executed. */
static enum code read_code(enum code code)
{
    return code == CODE_UNKNOWN ? CODE_LEADERSHIP_LOST : code;
}

void node_barrier_done(struct node *node, struct job *barrier, enum code code)
{
    assert(barrier->kind == JOB_BARRIER && barrier->peer == 0);
    struct pipeline *barriers = &lane_of(node, barrier)->barriers;
    pipeline_end(barriers);
    if (code == CODE_OK) {
        pipeline_measure(barriers, barrier->taken_ns, clock_monotonic_ns(node->clock), false);
    }
    for (struct list *item = list_pop(&barrier->reads); item != NULL;
         item = list_pop(&barrier->reads)) {
        struct job *job = CONTAINER_OF(item, struct job, node);
        if (code == CODE_OK) {
            job_pass_barrier(job, barrier);
            ledger_thread_submit(node->ledger_thread, job);
        } else {
            job_refuse(job, read_code(code));
            job_free(job);
        }
    }
    job_free(barrier);
}
