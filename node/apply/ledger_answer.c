/*
 * What the ledger thread gives back, and how far it is behind. A request past its deadline is
 * answered `unknown` (a read `read_timeout`); its job stays until the ledger lets go of its bytes.
 */
#include "node/apply/ledger_internal.h"

#include "base/mutant.h"
#include "base/system/log.h"

#include <stdlib.h>

static const char *const PART = "ledger";

struct ledger_event *ledger_event_make(enum ledger_event_kind kind)
{
    struct ledger_event *event = calloc(1, sizeof(*event));
    if (event == NULL) {
        fail_stop(EXIT_DISK, PART, "out of memory");
    }
    event->queued.kind = kind;
    list_init(&event->queued.node);
    return event;
}

void ledger_event_send(struct ledger_thread *thread, struct ledger_event *event)
{
    list_push(&thread->events, &event->queued.node);
}

void ledger_events_flush(struct ledger_thread *thread)
{
    queue_push_list(thread->options.events, &thread->events);
}

void ledger_event_send_job(struct ledger_thread *thread, enum ledger_event_kind kind,
                           struct job *job)
{
    job->queued.kind = kind;
    list_remove(&job->deadline_node);
    list_push(&thread->events, &job->queued.node);
}

static void position_send(struct ledger_thread *thread, enum ledger_event_kind kind, bool disputed)
{
    struct ledger_event *event = ledger_event_make(kind);
    event->position = ledger_position(thread->options.ledger);
    event->disputed = disputed;
    ledger_event_send(thread, event);
}

void ledger_applied_report(struct ledger_thread *thread, const struct applied *applied)
{
    if (applied->diverged) {
        struct ledger_event *event = ledger_event_make(LEDGER_EVENT_DIVERGED);
        event->seq = applied->digest_seq;
        /* Where this state has not come so far, its digest there is none: zeros, like nobody's. */
        enum status status = ledger_digest_at(thread->options.ledger, event->seq, &event->ours);
        if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
            ledger_thread_fail(thread, status, "reading a digest");
        }
        ledger_event_send(thread, event);
    }
    if (applied->different) {
        position_send(thread, LEDGER_EVENT_DIFFERENT, false);
    }
    if (applied->disputed) {
        log_error(PART, "the leader decided a request at raft index %llu unlike this node",
                  (unsigned long long)ledger_position(thread->options.ledger).index);
    }
    if (thread->options.confirms && !applied->skipped) {
        position_send(thread, LEDGER_EVENT_APPLIED, applied->disputed);
    }
}

static struct job *job_of_request(struct list *node)
{
    struct ledger_request *request = CONTAINER_OF(node, struct ledger_request, node);
    return CONTAINER_OF(request, struct job, request);
}

void ledger_answer_all(struct ledger_thread *thread, struct list *answered)
{
    for (struct list *node = list_pop(answered); node != NULL; node = list_pop(answered)) {
        struct job *job = job_of_request(node);
        if (job->kind == JOB_BARRIER && job->peer == 0) {
            ledger_event_send_job(thread, LEDGER_EVENT_BARRIER, job);
        } else if (job->peer != 0 || thread->options.confirms) {
            ledger_event_send_job(thread, LEDGER_EVENT_ANSWER, job);
        } else {
            job_answer(job);
            job_free(job);
        }
    }
}

/* ---- reads --------------------------------------------------------------------------------- */

/* Clients compare the time of this `not_found` with the payment's `valid_until`. */
static bool payment_is_missing(const struct call *call)
{
    struct answer_head head;
    struct reader reader = reader_of(call->answer.data, call->answer.size);
    return call->query.kind == QUERY_PAYMENT_GET && answer_head_read(&reader, &head) == STATUS_OK &&
           head.code == CODE_NOT_FOUND && !MUTANT("read-not-found-unlogged");
}

/* The flag is set before the second look, so that no confirmation passes unnoticed. */
static bool events_are_confirmed(struct ledger_thread *thread, const struct job *job)
{
    if (job->events_seq > ledger_told(thread->options.ledger)) {
        atomic_store(&thread->awaits_confirmed, true);
    }
    return job->events_seq <= ledger_told(thread->options.ledger);
}

static void read_answer(struct ledger_thread *thread, struct job *job)
{
    struct call *call = job->call;
    assert(call != NULL);
    list_remove(&job->node);
    if (job->kind == JOB_SCAN && !call->query.live &&
        job->min_seq > ledger_written(thread->options.ledger).seq) {
        list_push(&thread->scans, &job->node);
        return;
    }
    if (job->events_seq > 0 && !events_are_confirmed(thread, job)) {
        list_push(&thread->unconfirmed, &job->node);
        return;
    }
    if (job->kind == JOB_READ) {
        ledger_budgets_tick(thread->options.ledger, thread->now_ns); /* for a simulation */
        enum status status = ledger_query(thread->options.ledger, &call->query, &call->answer);
        if (status != STATUS_OK) {
            ledger_thread_fail(thread, status, "query failed");
        }
    }
    if (job->is_timeless && payment_is_missing(call)) {
        buffer_clear(&call->answer);
        job->is_timeless = false;
        ledger_event_send_job(thread, LEDGER_EVENT_ROUTE, job);
        return;
    }
    job->call = NULL;
    call->code = CODE_OK;
    gateway_answer(call);
    job_free(job);
}

bool ledger_reads_look(struct ledger_thread *thread)
{
    const struct clock *clock = thread->options.clock;
    const struct ledger *ledger = thread->options.ledger;
    seq_wait_reach(&thread->applied, ledger_position(ledger).seq, &thread->readable);
    /* A commit covers everything applied, so it frees all waiting scans at once. */
    if (!list_empty(&thread->scans) &&
        CONTAINER_OF(thread->scans.next, struct job, node)->min_seq <= ledger_written(ledger).seq) {
        list_move_all(&thread->readable, &thread->scans);
    }
    for (struct list *node; (node = list_pop(&thread->readable)) != NULL;) {
        const struct job *job = CONTAINER_OF(node, struct job, node);
        fair_queue_push(&thread->reads, node, job->claim.share.slot, FAIR_READ_COST);
    }
    struct list *next = fair_queue_first(&thread->reads);
    if (next == NULL) {
        return false;
    }
    const uint64_t end_ns = clock_monotonic_ns(clock) + READ_TURN_US * UINT64_C(1000);
    do {
        read_answer(thread, CONTAINER_OF(next, struct job, node));
        next = fair_queue_first(&thread->reads);
    } while (next != NULL && clock_monotonic_ns(clock) < end_ns);
    return next != NULL;
}

/* ---- deadlines ----------------------------------------------------------------------------- */

static void barrier_refuse_reads(struct job *barrier, enum code code)
{
    for (struct list *node = list_pop(&barrier->reads); node != NULL;
         node = list_pop(&barrier->reads)) {
        struct job *job = CONTAINER_OF(node, struct job, node);
        job_refuse(job, code);
        job_free(job);
    }
}

static void deadline_pass(struct job *job)
{
    list_remove(&job->deadline_node);
    switch (job->kind) {
    case JOB_READ:
    case JOB_SCAN:
        job_refuse(job, CODE_READ_TIMEOUT);
        job_free(job);
        break;
    case JOB_BARRIER:
        barrier_refuse_reads(job, CODE_READ_TIMEOUT);
        break;
    case JOB_EXECUTE:
        /* The ledger still has its bytes; only the client gets its answer now. */
        job_refuse(job, CODE_UNKNOWN);
        break;
    }
}

void ledger_deadlines_look(struct ledger_thread *thread, uint64_t now_ns)
{
    while (!list_empty(&thread->deadlines)) {
        struct job *job = CONTAINER_OF(thread->deadlines.next, struct job, deadline_node);
        if (job->deadline_ns > now_ns) {
            return;
        }
        deadline_pass(job);
    }
}

void ledger_read_take(struct ledger_thread *thread, struct job *job)
{
    list_push(&thread->deadlines, &job->deadline_node);
    const struct query *query = &job->call->query;
    if (query->kind == QUERY_EVENT_LIST && !query->begin_only && !MUTANT("events-end-early")) {
        job->events_seq = job->min_seq;
    }
    /* A postponed commit must not make a stale list any older. */
    const uint64_t seq = ledger_position(thread->options.ledger).seq;
    if (job->kind == JOB_SCAN && job->min_seq < seq &&
        thread->now_ns >= commit_pace_due_ns(&thread->pace, false)) {
        job->min_seq = seq;
    }
    if (MUTANT("min-seq-ignored")) {
        job->min_seq = 0;
    }
    seq_wait_add(&thread->applied, job, &thread->readable);
}

bool ledger_barrier_pass(struct ledger_thread *thread, struct job *barrier)
{
    struct ledger *ledger = thread->options.ledger;
    const uint64_t epoch = barrier->read_index.epoch;
    if (epoch == 0 || (epoch != thread->epoch && !MUTANT("read-any-epoch"))) {
        return false;
    }
    const int64_t now_ns = ledger_thread_clock_ns(thread);
    const enum status status = ledger_is_current(ledger, now_ns);
    if (status == STATUS_AGAIN) {
        return false;
    }
    if (status != STATUS_OK) {
        ledger_thread_fail(thread, status, "query failed");
    }
    const struct position position =
        MUTANT("read-seq-published") ? thread->published : ledger_position(ledger);
    barrier->request.code = CODE_OK;
    barrier->request.seq = position.seq > barrier->min_seq ? position.seq : barrier->min_seq;
    barrier->request.term = position.term;
    barrier->request.time_ns = MUTANT("read-time-unlogged") ? now_ns : position.time_ns;
    atomic_fetch_sub(ledger_queued_with(thread, barrier), barrier->cost);
    for (struct list *node; (node = list_pop(&barrier->reads)) != NULL;) {
        struct job *read = CONTAINER_OF(node, struct job, node);
        job_pass_barrier(read, barrier);
        ledger_read_take(thread, read);
    }
    ledger_event_send_job(thread, barrier->peer == 0 ? LEDGER_EVENT_BARRIER : LEDGER_EVENT_ANSWER,
                          barrier);
    return true;
}

void ledger_reads_end(struct ledger_thread *thread)
{
    for (struct list *node; (node = fair_queue_first(&thread->reads)) != NULL;) {
        list_remove(node);
        list_push(&thread->readable, node);
    }
    seq_wait_reach(&thread->applied, UINT64_MAX, &thread->readable);
    list_move_all(&thread->readable, &thread->scans);
    list_move_all(&thread->readable, &thread->unconfirmed);
    for (struct list *node = list_pop(&thread->readable); node != NULL;
         node = list_pop(&thread->readable)) {
        struct job *job = CONTAINER_OF(node, struct job, node);
        job_refuse(job, CODE_SHUTTING_DOWN);
        job_free(job);
    }
}

/* ---- the backlog --------------------------------------------------------------------------- */

static void backlog_publish(struct ledger_thread *thread)
{
    const struct ledger_backlog backlog = ledger_backlog(thread->options.ledger);
    const uint64_t cost = backlog.cost - backlog.bulk;
    uint64_t since_ns = 0;
    if (cost >= ENTRY_COMMANDS_ENOUGH) {
        since_ns = CONTAINER_OF(backlog.oldest, struct job, request)->taken_ns;
    }
    LIST_FOREACH(node, &thread->held)
    {
        const struct job *job = CONTAINER_OF(node, struct job, node);
        if (job->cost > ENTRY_COMMANDS_ENOUGH) {
            continue;
        }
        if (cost + atomic_load(&thread->queued_cost) >= ENTRY_COMMANDS_ENOUGH &&
            (since_ns == 0 || job->taken_ns < since_ns)) {
            since_ns = job->taken_ns;
        }
        break;
    }
    atomic_store(&thread->backlog_since_ns, since_ns);
    atomic_store(&thread->backlog_cost, cost);
    atomic_store(&thread->backlog_bulk, backlog.bulk);
    if (thread->commit == COMMIT_NONE) {
        atomic_store(&thread->moved_ns, clock_monotonic_ns(thread->options.clock));
    }
}

void ledger_publish(struct ledger_thread *thread)
{
    backlog_publish(thread);
    struct position position = ledger_position(thread->options.ledger);
    pthread_mutex_lock(&thread->lock);
    thread->published = position;
    pthread_mutex_unlock(&thread->lock);
    metric_set(thread->options.metrics, METRIC_APPLY_QUEUE_BYTES,
               atomic_load(&thread->apply_bytes));
}

struct position ledger_thread_position(struct ledger_thread *thread)
{
    pthread_mutex_lock(&thread->lock);
    struct position position = thread->published;
    pthread_mutex_unlock(&thread->lock);
    return position;
}

uint64_t ledger_thread_logged(struct ledger_thread *thread, uint64_t opened_index)
{
    const uint64_t applied = ledger_thread_position(thread).index;
    if (applied == opened_index) {
        return 0;
    }
    const uint64_t stored = atomic_load(&thread->stored);
    return applied < stored ? applied : stored;
}

uint64_t ledger_thread_apply_bytes(const struct ledger_thread *thread)
{
    return atomic_load(&thread->apply_bytes);
}

uint64_t ledger_thread_moved_ns(const struct ledger_thread *thread)
{
    return atomic_load(&thread->moved_ns);
}

bool ledger_thread_has_work(const struct ledger_thread *thread)
{
    return atomic_load(&thread->apply_bytes) > 0 || atomic_load(&thread->queued_cost) > 0 ||
           atomic_load(&thread->queued_bulk) > 0 || atomic_load(&thread->backlog_cost) > 0 ||
           atomic_load(&thread->backlog_bulk) > 0;
}

/* What is in bulk has to wait for itself and all others; the others leave it out, and of two the
 * larger one has less room, so that a small one finds some left. */
static bool backlog_full(const struct ledger_thread *thread, uint32_t cost)
{
    uint64_t waiting = atomic_load(&thread->backlog_cost) + atomic_load(&thread->queued_cost);
    if (cost > ENTRY_COMMANDS_ENOUGH) {
        waiting += atomic_load(&thread->backlog_bulk) + atomic_load(&thread->queued_bulk);
    } else if (cost > 1) {
        waiting += 2 * (uint64_t)(cost - 1);
    }
    return waiting >= BACKLOG_COMMANDS_MAX;
}

bool ledger_thread_behind(const struct ledger_thread *thread, uint32_t cost, uint64_t now_ns)
{
    if (backlog_full(thread, cost)) {
        return true;
    }
    uint64_t since_ns = atomic_load(&thread->backlog_since_ns);
    return since_ns != 0 && now_ns >= since_ns &&
           now_ns - since_ns >= BACKLOG_MS_MAX * UINT64_C(1000000);
}

void ledger_thread_stored(struct ledger_thread *thread, uint64_t index)
{
    atomic_store(&thread->stored, index);
}

bool ledger_thread_leading(const struct ledger_thread *thread)
{
    return atomic_load(&thread->leading);
}

void ledger_thread_set_clock(struct ledger_thread *thread, int64_t offset_ns)
{
    atomic_store(&thread->clock_offset_ns, offset_ns);
}

int64_t ledger_thread_clock_ns(const struct ledger_thread *thread)
{
    return (int64_t)clock_boot_ns(thread->options.clock) + atomic_load(&thread->clock_offset_ns);
}
