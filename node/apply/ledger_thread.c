/*
 * Happy path: pop work -> apply entries, take requests -> verify one entry if the window has room
 * -> answer what became final -> publish the position -> commit if due -> wait for more.
 *
 * Failures: an operating error of the ledger stops the node (fail_stop): a replica may not go on
 * with a state that it could not write. Deadlines: a request past its own is answered `unknown` (or
 * read_timeout); the job itself stays until the ledger lets go of its bytes.
 */
#include "node/apply/ledger_internal.h"

#include "base/system/log.h"
#include "base/system/process.h"
#include "ledger/model/level.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

static const char *const PART = "ledger";

enum {
    WAIT_MS_MAX = 100,    /* how long the thread sleeps at most: deadlines are looked at then */
    STORED_POLL_US = 200, /* how often raft's own disk is looked at while a commit waits */
    STORED_GRACE_MS = 50, /* a commit may be late by so much before applying pauses for the disk */
    STORED_WAIT_MS_MAX =
        RAFT_WATCHDOG_MS /* then raft's disk is stuck, its watchdog stops the node */
};

enum work_kind {
    WORK_SUBMIT,
    WORK_APPLY,
    WORK_LEVEL,
    WORK_EPOCH_BEGIN,
    WORK_EPOCH_END,
    WORK_DURABLE,
    WORK_DIGEST,
    WORK_CONFIRMED
};

/* Everything but WORK_SUBMIT, which is the job itself. */
struct work {
    struct queued queued;
    uint64_t index, epoch, term, ticket, seq;
    struct digest theirs;
    size_t size;
    uint8_t bytes[];
};

/* ---- work ---------------------------------------------------------------------------------- */

static void work_submit(struct ledger_thread *thread, struct job *job, struct list *answered)
{
    if (job->kind == JOB_READ || job->kind == JOB_SCAN) {
        ledger_read_take(thread, job);
        return;
    }
    if (!thread->in_epoch) {
        atomic_fetch_sub(ledger_queued_with(thread, job), job->cost);
        ledger_event_send_job(thread, LEDGER_EVENT_ROUTE, job);
        return;
    }
    ledger_write_take(thread, job, answered);
}

static void work_apply(struct ledger_thread *thread, const struct work *work, struct list *answered)
{
    struct applied applied = {0};
    enum status status = ledger_apply(thread->options.ledger, work->index, work->bytes, work->size,
                                      &applied, answered);
    if (status != STATUS_OK) {
        ledger_entry_fail(thread, status, work->index, entry_level(work->bytes, work->size));
    }
    atomic_fetch_sub(&thread->apply_bytes, work->size);
    thread->has_applied = true;
    commit_pace_applied(&thread->pace, thread->now_ns);
    if (applied.own) {
        struct pipeline *pipeline = &thread->pipeline;
        const uint64_t oldest = thread->entries_made - pipeline->in_flight;
        pipeline_measure(pipeline, thread->made_ns[oldest % ENTRIES_IN_FLIGHT_MAX], thread->now_ns,
                         work->size >= PIPELINE_BULK_BYTES);
        pipeline_end(pipeline);
        thread->in_flight_bytes -= work->size;
    }
    ledger_applied_report(thread, &applied);
}

static void work_epoch_end(struct ledger_thread *thread, struct list *answered)
{
    ledger_epoch_end(thread->options.ledger, answered);
    thread->in_epoch = false;
    ledger_writes_feed(thread, UINT64_MAX, answered); /* it rejects them now */
    thread->pipeline.in_flight = 0;
    thread->in_flight_bytes = 0;
    atomic_store(&thread->leading, false);
}

static void commit_do(struct ledger_thread *thread)
{
    struct ledger *ledger = thread->options.ledger;
    const uint64_t begun_ns = clock_monotonic_ns(thread->options.clock);
    enum status status =
        thread->commit == COMMIT_FLUSH ? ledger_flush(ledger) : ledger_commit(ledger);
    if (status != STATUS_OK) {
        metric_add(thread->options.metrics, METRIC_IO_ERRORS, 1);
        ledger_thread_fail(thread, status, "commit failed");
    }
    thread->commit = COMMIT_NONE;
    const uint64_t ended_ns = clock_monotonic_ns(thread->options.clock);
    thread->pace = (struct commit_pace){.ended_ns = ended_ns, .took_ns = ended_ns - begun_ns};
    thread->commit_delayed_work = ledger_thread_has_work(thread);
    for (struct list *node = list_pop(&thread->durable); node != NULL;
         node = list_pop(&thread->durable)) {
        struct work *work = CONTAINER_OF(node, struct work, queued.node);
        struct ledger_event *event = ledger_event_make(LEDGER_EVENT_DURABLE);
        event->ticket = work->ticket;
        event->position = ledger_written(ledger);
        ledger_event_send(thread, event);
        free(work);
    }
}

/*
 * Does the commit that is wanted, if raft has on this node's disk what would be committed. False:
 * not yet; nothing more may be applied until then, or raft's disk would never catch up.
 */
static bool commit_try(struct ledger_thread *thread)
{
    if (thread->commit == COMMIT_NONE) {
        return true;
    }
    struct ledger *ledger = thread->options.ledger;
    uint64_t applied = ledger_position(ledger).index;
    /* A fetched copy is ahead of raft's log by right, and durable already. */
    if (applied == ledger_written(ledger).index || atomic_load(&thread->stored) >= applied) {
        commit_do(thread);
        return true;
    }
    /* A process that was stopped has not waited: only what passed between two looks counts, and of
     * a long gap no more than one sleep of this thread. */
    uint64_t now_ms = clock_monotonic_ms(thread->options.clock);
    uint64_t gap_ms = now_ms - thread->commit_looked_ms;
    thread->commit_looked_ms = now_ms;
    thread->commit_waited_ms += gap_ms < WAIT_MS_MAX ? gap_ms : WAIT_MS_MAX;
    if (thread->commit_waited_ms > STORED_WAIT_MS_MAX) {
        fail_stop(EXIT_DISK, PART, "the Raft log is still not flushed after %u ms: check the disk",
                  (unsigned)STORED_WAIT_MS_MAX);
    }
    return false;
}

static void commit_want(struct ledger_thread *thread, enum commit_kind kind)
{
    if (thread->commit == COMMIT_NONE) {
        thread->commit_looked_ms = clock_monotonic_ms(thread->options.clock);
        thread->commit_waited_ms = 0;
    }
    thread->commit = kind > thread->commit ? kind : thread->commit;
}

static void work_durable(struct ledger_thread *thread, struct work *work)
{
    ledger_advance_index(thread->options.ledger, work->index);
    list_push(&thread->durable, &work->queued.node);
    commit_want(thread, COMMIT_FLUSH);
}

static void work_digest(struct ledger_thread *thread, const struct work *work)
{
    struct ledger_event *event = ledger_event_make(LEDGER_EVENT_DIGEST);
    event->seq = work->seq;
    event->ticket = work->ticket;
    event->theirs = work->theirs;
    enum status status = ledger_digest_at(thread->options.ledger, work->seq, &event->ours);
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        ledger_thread_fail(thread, status, "reading a digest");
    }
    event->known = status == STATUS_OK;
    ledger_event_send(thread, event);
}

static void entry_id_draw(void *data, struct uuid *id)
{
    (void)data;
    random_bytes(id->bytes, sizeof(id->bytes));
}

static void work_do(struct ledger_thread *thread, struct list *item, struct list *answered)
{
    struct queued *queued = CONTAINER_OF(item, struct queued, node);
    struct work *work = CONTAINER_OF(queued, struct work, queued);
    switch ((enum work_kind)queued->kind) {
    case WORK_SUBMIT:
        work_submit(thread, CONTAINER_OF(queued, struct job, queued), answered);
        return;
    case WORK_APPLY:
        work_apply(thread, work, answered);
        break;
    case WORK_LEVEL:
        if (ledger_position(thread->options.ledger).seq == work->seq) {
            ledger_level_set(thread->options.ledger, (uint32_t)work->ticket);
        }
        break;
    case WORK_EPOCH_BEGIN:
        assert(!thread->in_epoch);
        ledger_entry_ids_set(thread->options.ledger, (struct entry_ids){.draw = entry_id_draw});
        ledger_epoch_begin(thread->options.ledger, work->epoch, work->term);
        thread->epoch = work->epoch;
        thread->in_epoch = true;
        atomic_store(&thread->leading, true);
        break;
    case WORK_EPOCH_END:
        work_epoch_end(thread, answered);
        break;
    case WORK_DURABLE:
        work_durable(thread, work);
        return; /* kept until the flush */
    case WORK_DIGEST:
        work_digest(thread, work);
        break;
    case WORK_CONFIRMED:
        list_move_all(&thread->readable, &thread->unconfirmed);
        break;
    }
    free(work);
}

/* ---- the loop ------------------------------------------------------------------------------ */

/* No entry can start before another is applied. This is never so outside of an epoch. */
static bool window_is_full(const struct ledger_thread *thread)
{
    return thread->in_flight_bytes >= ENTRIES_IN_FLIGHT_BYTES_MAX ||
           pipeline_wait_ns(&thread->pipeline, thread->now_ns) == PIPELINE_FULL;
}

static bool entry_waits(struct ledger_thread *thread, uint64_t now_ns)
{
    const uint64_t pace_ns = pipeline_wait_ns(&thread->pipeline, now_ns);
    if (pace_ns > 0) {
        thread->gather.missing = UINT64_MAX; /* no number of requests ends this wait */
        thread->gather.left_ns = pace_ns;
        return true;
    }
    return gather_waits(&thread->gather, now_ns, ledger_backlog(thread->options.ledger).commands);
}

/* Makes one entry if requests wait and the window has room; true: call it again at once. */
static bool verify_once(struct ledger_thread *thread, struct list *answered)
{
    struct ledger *ledger = thread->options.ledger;
    if (!thread->in_epoch || window_is_full(thread)) {
        return false;
    }
    ledger_writes_feed(thread, ledger_writes_ordered_cost(thread), answered);
    const int64_t log_ns = ledger_thread_clock_ns(thread);
    if (!ledger_waiting(ledger, log_ns)) {
        return false;
    }
    const uint64_t now_ns = clock_monotonic_ns(thread->options.clock);
    thread->gathering = entry_waits(thread, now_ns);
    if (thread->gathering) {
        return false;
    }
    struct ledger_entry *entry = ledger_writes_verify(thread, log_ns, now_ns, answered);
    if (entry == NULL) { /* refused requests may have filled it, and others may wait */
        return !list_empty(answered);
    }
    pipeline_start(&thread->pipeline, now_ns);
    thread->made_ns[thread->entries_made++ % ENTRIES_IN_FLIGHT_MAX] = now_ns;
    thread->in_flight_bytes += entry->bytes.size;
    struct ledger_event *event = ledger_event_make(LEDGER_EVENT_ENTRY);
    event->epoch = thread->epoch;
    event->entry = entry;
    ledger_event_send(thread, event);
    return true;
}

/* Lists must not wait long for the sake of a flood of writes or of expiries. */
static bool lists_hurry(const struct ledger_thread *thread)
{
    if (list_empty(&thread->scans)) {
        return false;
    }
    const struct job *job = CONTAINER_OF(thread->scans.next, struct job, node);
    return atomic_load(&job->admission->flooded) || ledger_job_is_crowded(job) ||
           metric_get(thread->options.metrics, METRIC_HOLDS_OVERDUE) > 0;
}

static uint64_t commit_due_ns(const struct ledger_thread *thread, bool early)
{
    if (lists_hurry(thread)) {
        return commit_pace_hurried_ns(&thread->pace);
    }
    if (list_empty(&thread->scans) &&
        ledger_uncommitted_bytes(thread->options.ledger) < COMMIT_LIGHT_BYTES) {
        return commit_pace_postponed_ns(&thread->pace);
    }
    return commit_pace_due_ns(&thread->pace, early && !list_empty(&thread->scans));
}

static bool commit_is_due(struct ledger_thread *thread, uint64_t now_ns)
{
    struct ledger *ledger = thread->options.ledger;
    uint64_t bytes = ledger_uncommitted_bytes(ledger);
    if (bytes == 0) {
        return false;
    }
    bool due = now_ns >= commit_due_ns(thread, true) || bytes >= COMMIT_ENTRY_BYTES_MAX ||
               ledger_uncommitted_pages(ledger) >= COMMIT_PAGES_MAX;
    if (!due) {
        return false;
    }
    bool stored = atomic_load(&thread->stored) >= ledger_position(ledger).index;
    return stored || now_ns >= commit_due_ns(thread, false) + STORED_GRACE_MS * UINT64_C(1000000);
}

/* Does the work that was popped, until a commit must wait for raft's disk. */
static void work_all(struct ledger_thread *thread, struct list *answered)
{
    while (!list_empty(&thread->todo) && commit_try(thread)) {
        work_do(thread, list_pop(&thread->todo), answered);
    }
    if (thread->commit_delayed_work) { /* only commands count, not the entries of read barriers */
        const struct ledger *ledger = thread->options.ledger;
        thread->commit_delayed_work = false;
        thread->pace.delayed_payments = ledger_backlog(ledger).commands > 0 ||
                                        ledger_position(ledger).seq > ledger_written(ledger).seq;
    }
}

enum ledger_step ledger_thread_step(struct ledger_thread *thread)
{
    struct list answered;
    list_init(&answered);
    thread->now_ns = clock_monotonic_ns(thread->options.clock);
    thread->gathering = false;
    (void)queue_pop_all(&thread->queue, &thread->todo);
    work_all(thread, &answered);
    bool free_to_go = commit_try(thread);
    bool more = free_to_go && verify_once(thread, &answered);
    ledger_events_flush(thread); /* an entry first: raft needs longer than the answers */
    ledger_publish(thread);      /* first: whoever was answered finds it in cluster.status */
    ledger_answer_all(thread, &answered);
    more = ledger_reads_look(thread) || more;
    uint64_t now_ns = clock_monotonic_ns(thread->options.clock);
    ledger_deadlines_look(thread, now_ns);
    if (free_to_go && commit_is_due(thread, now_ns)) {
        commit_want(thread, COMMIT_DATA);
        free_to_go = commit_try(thread);
        more = ledger_reads_look(thread) || more;
    }
    ledger_events_flush(thread);
    if (!free_to_go) {
        return LEDGER_STEP_BLOCKED;
    }
    /* work_all must see the delayed work at once. After a nap, it would count later payments. */
    return more || thread->commit_delayed_work ? LEDGER_STEP_MORE : LEDGER_STEP_IDLE;
}

/* The last round: what is inside gets its answer; what raft has not stored it will replay. */
static void finish(struct ledger_thread *thread)
{
    struct list answered;
    list_init(&answered);
    (void)queue_pop_all(&thread->queue, &thread->todo);
    for (struct list *node = list_pop(&thread->todo); node != NULL;
         node = list_pop(&thread->todo)) {
        work_do(thread, node, &answered);
    }
    work_epoch_end(thread, &answered);
    ledger_answer_all(thread, &answered);
    ledger_reads_end(thread);
    commit_want(thread, COMMIT_FLUSH);
    if (atomic_load(&thread->stored) >= ledger_position(thread->options.ledger).index) {
        commit_do(thread);
    }
    ledger_abandon(thread->options.ledger);
    for (struct list *node = list_pop(&thread->durable); node != NULL;
         node = list_pop(&thread->durable)) {
        free(CONTAINER_OF(node, struct work, queued.node));
    }
    ledger_events_flush(thread);
    ledger_publish(thread);
}

static int64_t wait_ms(const struct ledger_thread *thread, enum ledger_step step)
{
    if (step == LEDGER_STEP_MORE) {
        return 0;
    }
    if (ledger_uncommitted_bytes(thread->options.ledger) == 0) {
        return WAIT_MS_MAX;
    }
    const uint64_t now_ns = clock_monotonic_ns(thread->options.clock);
    const uint64_t due_ns = commit_due_ns(thread, true);
    const uint64_t rest_ms = 1 + (now_ns < due_ns ? (due_ns - now_ns) / 1000000 : 0);
    return rest_ms < WAIT_MS_MAX ? (int64_t)rest_ms : WAIT_MS_MAX;
}

/*
 * While the window is full, requests gather for the next entry: each would wake this thread for
 * nothing. A busy follower lets entries gather too, unless a read waits for one. A new read wakes
 * the thread and comes after those entries, so it sees them all.
 */
static void ledger_thread_wait(struct ledger_thread *thread, int64_t timeout_ms)
{
    const bool naps = thread->has_applied && !thread->in_epoch && list_empty(&thread->deadlines) &&
                      !thread->options.confirms;
    thread->has_applied = false;
    if (thread->gathering) {
        (void)queue_wait_bytes(&thread->queue, &thread->todo, thread->gather.missing,
                               timeout_ms == 0 ? 0 : (int64_t)thread->gather.left_ns);
    } else if (naps && timeout_ms > 0) {
        (void)queue_wait_bytes(&thread->queue, &thread->todo, APPLY_NAP_BYTES,
                               APPLY_NAP_MS * INT64_C(1000000));
    } else if (!window_is_full(thread)) {
        (void)queue_wait(&thread->queue, &thread->todo, timeout_ms);
    } else {
        (void)queue_wait_loud(&thread->queue, &thread->todo, timeout_ms);
    }
}

static void *ledger_thread_run(void *argument)
{
    process_thread_name("ledger");
    struct ledger_thread *thread = argument;
    ledger_digest_thread_start(thread->options.ledger);
    enum ledger_step step = LEDGER_STEP_MORE;
    while (!atomic_load(&thread->stopping)) {
        if (step == LEDGER_STEP_BLOCKED) {
            struct timespec pause = {.tv_nsec = STORED_POLL_US * 1000};
            nanosleep(&pause, NULL);
        } else {
            ledger_thread_wait(thread, wait_ms(thread, step));
        }
        step = ledger_thread_step(thread);
    }
    finish(thread);
    return NULL;
}

/* ---- the door ------------------------------------------------------------------------------ */

enum status ledger_thread_open(struct ledger_thread **out,
                               const struct ledger_thread_options *options)
{
    assert(options->entries_window > 0 && options->entries_window <= ENTRIES_IN_FLIGHT_MAX);
    assert(options->events != NULL);
    struct ledger_thread *thread = calloc(1, sizeof(*thread));
    if (thread == NULL) {
        return STATUS_NO_MEMORY;
    }
    thread->options = *options;
    thread->pipeline = (struct pipeline){.window = options->entries_window,
                                         .depth_max = ENTRIES_IN_FLIGHT_MAX,
                                         .pace_ns = PIPELINE_PACE_US * UINT64_C(1000)};
    list_init(&thread->deadlines);
    list_init(&thread->readable);
    list_init(&thread->held);
    fair_queue_init(&thread->writes);
    fair_queue_init(&thread->reads);
    seq_wait_init(&thread->applied, ledger_position(options->ledger).seq);
    list_init(&thread->scans);
    list_init(&thread->unconfirmed);
    list_init(&thread->events);
    list_init(&thread->todo);
    list_init(&thread->durable);
    thread->pace.ended_ns = clock_monotonic_ns(options->clock);
    thread->published = ledger_position(options->ledger);
    ledger_events_confirm(options->ledger, options->confirms ? 0 : SEQ_MAX);
    enum status status = queue_init(&thread->queue, NODE_REQUESTS_MAX, NULL, NULL);
    if (status != STATUS_OK) {
        free(thread);
        return status;
    }
    pthread_mutex_init(&thread->lock, NULL);
    if (!options->manual && pthread_create(&thread->thread, NULL, ledger_thread_run, thread) != 0) {
        pthread_mutex_destroy(&thread->lock);
        queue_deinit(&thread->queue);
        free(thread);
        return STATUS_NO_MEMORY;
    }
    *out = thread;
    return STATUS_OK;
}

void ledger_thread_stop(struct ledger_thread *thread)
{
    if (atomic_exchange(&thread->stopping, true)) {
        return;
    }
    queue_close(&thread->queue);
    if (thread->options.manual) {
        finish(thread);
    } else {
        pthread_join(thread->thread, NULL);
    }
}

void ledger_thread_close(struct ledger_thread *thread)
{
    if (thread == NULL) {
        return;
    }
    ledger_thread_stop(thread);
    pthread_mutex_destroy(&thread->lock);
    queue_deinit(&thread->queue);
    free(thread);
}

static struct work *work_make(enum work_kind kind, size_t size)
{
    struct work *work = calloc(1, sizeof(*work) + size);
    if (work == NULL) {
        fail_stop(EXIT_DISK, PART, "out of memory");
    }
    work->queued.kind = kind;
    work->size = size;
    list_init(&work->queued.node);
    return work;
}

static void work_send(struct ledger_thread *thread, struct work *work)
{
    queue_push_always(&thread->queue, &work->queued.node, work->size);
}

void ledger_thread_submit(struct ledger_thread *thread, struct job *job)
{
    job->queued.kind = WORK_SUBMIT;
    atomic_fetch_add(ledger_queued_with(thread, job), job->cost);
    if (job->kind == JOB_EXECUTE || (job->kind == JOB_BARRIER && job->read_index.epoch == 0)) {
        queue_push_quietly(&thread->queue, &job->queued.node, job->cost);
    } else {
        queue_push_always(&thread->queue, &job->queued.node, 0);
    }
}

void ledger_thread_apply(struct ledger_thread *thread, uint64_t index, const uint8_t *bytes,
                         size_t size)
{
    assert(size > 0 && size <= ENTRY_BYTES_MAX);
    struct work *work = work_make(WORK_APPLY, size);
    work->index = index;
    memcpy(work->bytes, bytes, size);
    atomic_fetch_add(&thread->apply_bytes, size);
    if (ledger_thread_leading(thread) || thread->options.confirms) {
        work_send(thread, work);
    } else {
        queue_push_quietly(&thread->queue, &work->queued.node, size);
    }
}

void ledger_thread_confirm(struct ledger_thread *thread, uint64_t seq)
{
    ledger_events_confirm(thread->options.ledger, seq);
    if (atomic_exchange(&thread->awaits_confirmed, false)) {
        work_send(thread, work_make(WORK_CONFIRMED, 0));
    }
}

void ledger_thread_level_set(struct ledger_thread *thread, uint64_t seq, uint32_t level)
{
    struct work *work = work_make(WORK_LEVEL, 0);
    work->seq = seq;
    work->ticket = level;
    work_send(thread, work);
}

void ledger_thread_epoch_begin(struct ledger_thread *thread, uint64_t epoch, uint64_t term)
{
    struct work *work = work_make(WORK_EPOCH_BEGIN, 0);
    work->epoch = epoch;
    work->term = term;
    work_send(thread, work);
}

void ledger_thread_epoch_end(struct ledger_thread *thread)
{
    work_send(thread, work_make(WORK_EPOCH_END, 0));
}

void ledger_thread_make_durable(struct ledger_thread *thread, uint64_t index, uint64_t ticket)
{
    struct work *work = work_make(WORK_DURABLE, 0);
    work->index = index;
    work->ticket = ticket;
    work_send(thread, work);
}

void ledger_thread_ask_digest(struct ledger_thread *thread, uint64_t seq, uint64_t ticket,
                              const struct digest *theirs)
{
    struct work *work = work_make(WORK_DIGEST, 0);
    work->seq = seq;
    work->ticket = ticket;
    work->theirs = *theirs;
    work_send(thread, work);
}
