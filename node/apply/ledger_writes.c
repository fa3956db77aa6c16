/*
 * The ledger executes requests in the order in which it gets them. It therefore gets only enough
 * for the next entries, and the rest of a backlog waits here, where clients take turns.
 */
#include "node/apply/ledger_internal.h"

#include "base/mutant.h"
#include "ledger/model/level.h"

/* A write waits for every entry before its own, so entries stay small while a client gives way. */
enum { FAIR_CONTENDED_COST = FAIR_SMALL_COST, FAIR_CONTENDED_MS = 250 };
/* A larger request cannot be divided. It then runs alone, or after so many entries of others. */
enum { FAIR_LARGE_WAIT_ENTRIES = 8 };
/* The same holds for a while after a costly verification, even if no other client has come yet.
 * That outlasts the replication and the apply of its entry. */
enum { FAIR_COSTLY_VERIFY_MS = 50, FAIR_AFTER_COSTLY_MS = 3000, NS_PER_MS = 1000000 };

static void contention_extend(struct ledger_thread *thread, uint64_t now_ns, uint64_t span_ms)
{
    const uint64_t until_ns = now_ns + span_ms * NS_PER_MS;
    if (until_ns > thread->contended_until_ns) {
        thread->contended_until_ns = until_ns;
    }
}

struct ledger_entry *ledger_writes_verify(struct ledger_thread *thread, int64_t log_ns,
                                          uint64_t begun_ns, struct list *answered)
{
    struct ledger_entry *entry = NULL;
    const enum status status = ledger_verify(thread->options.ledger, log_ns, &entry, answered);
    if (status != STATUS_OK) {
        ledger_thread_fail(thread, status, "validation failed");
    }
    /* Without either, the work was bounded, and only the machine can have made it slow. */
    const struct ledger_effort effort = ledger_effort(thread->options.ledger);
    if ((effort.has_extra_cost || effort.has_atomic) && !MUTANT("costly-batches-pipelined")) {
        const uint64_t now_ns = clock_monotonic_ns(thread->options.clock);
        const bool is_slow = now_ns - begun_ns > (uint64_t)FAIR_COSTLY_VERIFY_MS * NS_PER_MS;
        if (effort.has_extra_cost || is_slow) {
            contention_extend(thread, now_ns, FAIR_AFTER_COSTLY_MS);
        }
        thread->pace.atomic_ns += effort.has_atomic && is_slow ? now_ns - begun_ns : 0;
    }
    return entry;
}

bool ledger_job_is_crowded(const struct job *job)
{
    return shares_is_known_minor(&job->admission->pools[POOL_WRITES].shares, job->claim.share.slot,
                                 FAIR_ROUND_COST);
}

uint64_t ledger_writes_ordered_cost(const struct ledger_thread *thread)
{
    return thread->now_ns < thread->contended_until_ns ? FAIR_CONTENDED_COST : FAIR_ORDERED_COST;
}

_Atomic uint64_t *ledger_queued_with(struct ledger_thread *thread, const struct job *job)
{
    return job->cost > ENTRY_COMMANDS_ENOUGH ? &thread->queued_bulk : &thread->queued_cost;
}

static void write_submit(struct ledger_thread *thread, struct job *job, struct list *answered)
{
    atomic_fetch_sub(ledger_queued_with(thread, job), job->cost);
    job->request.bytes.data = (const char *)job->bytes.data;
    job->request.bytes.size = job->bytes.size;
    job->request.client = job->claim.share.slot;
    job->request.first_level = LEVEL_NEWEST - atomic_load(&job->admission->levels_behind);
    ledger_submit(thread->options.ledger, &job->request, answered);
}

static bool job_gives_way(const struct ledger_thread *thread, const struct job *job)
{
    return job->cost > FAIR_CONTENDED_COST && thread->now_ns < thread->contended_until_ns &&
           thread->in_epoch;
}

/* The first small write of this round or the next that no large one of its client precedes. */
static struct job *small_job_find(struct ledger_thread *thread)
{
    bool is_behind[SHARE_SLOTS] = {false};
    for (uint32_t ahead = 0; ahead < 2; ahead++) {
        LIST_FOREACH(node, fair_queue_round(&thread->writes, ahead))
        {
            struct job *job = CONTAINER_OF(node, struct job, queued.node);
            is_behind[job->claim.share.slot] |= job->cost > FAIR_CONTENDED_COST;
            if (!is_behind[job->claim.share.slot]) {
                return job;
            }
        }
    }
    return NULL;
}

/* NULL: a large request waits for the entries before it. */
static struct job *job_next(struct ledger_thread *thread)
{
    struct list *first = fair_queue_first(&thread->writes);
    assert(first != NULL);
    struct job *job = CONTAINER_OF(first, struct job, queued.node);
    if (job_gives_way(thread, job)) {
        struct job *small = small_job_find(thread);
        if (thread->large_due == 0) {
            thread->large_due = thread->entries_made + FAIR_LARGE_WAIT_ENTRIES;
        }
        const bool is_busy =
            thread->pipeline.in_flight > 0 || ledger_backlog(thread->options.ledger).commands > 0;
        if (small != NULL || (is_busy && thread->entries_made < thread->large_due)) {
            return small;
        }
    }
    thread->large_due = 0;
    return job;
}

void ledger_write_take(struct ledger_thread *thread, struct job *job, struct list *answered)
{
    if (job->kind == JOB_BARRIER && ledger_barrier_pass(thread, job)) {
        return;
    }
    job_by_deadline(&thread->deadlines, job);
    job->taken_ns = thread->now_ns;
    if (job->kind == JOB_EXECUTE && job->cost <= LEGS_MAX && ledger_job_is_crowded(job)) {
        contention_extend(thread, thread->now_ns, FAIR_CONTENDED_MS);
    }
    /* A barrier may overtake held writes, because none of them has been acknowledged. */
    if (job->kind == JOB_BARRIER ||
        (list_empty(&thread->held) && !job_gives_way(thread, job) &&
         ledger_backlog(thread->options.ledger).cost < ledger_writes_ordered_cost(thread))) {
        write_submit(thread, job, answered);
        return;
    }
    list_push(&thread->held, &job->node);
    fair_queue_push(&thread->writes, &job->queued.node, job->claim.share.slot, job->claim.weight);
}

static void held_submit(struct ledger_thread *thread, struct job *job, struct list *answered)
{
    list_remove(&job->queued.node);
    list_remove(&job->node);
    write_submit(thread, job, answered);
}

/* Large writes go too, or the small ones of costly clients could keep the ledger full for ever. */
static void turn_feed(struct ledger_thread *thread, struct list *answered)
{
    const struct ledger_request *first = ledger_backlog(thread->options.ledger).gives_way;
    for (struct list *node = thread->held.next; first != NULL && node != &thread->held;) {
        struct job *job = CONTAINER_OF(node, struct job, node);
        node = node->next;
        if (job->claim.share.slot != first->client) {
            held_submit(thread, job, answered);
        }
    }
}

void ledger_writes_feed(struct ledger_thread *thread, uint64_t cost, struct list *answered)
{
    ledger_budgets_tick(thread->options.ledger, thread->now_ns);
    while (!list_empty(&thread->held) && ledger_backlog(thread->options.ledger).cost < cost) {
        struct job *job = job_next(thread);
        if (job == NULL) {
            break;
        }
        held_submit(thread, job, answered);
    }
    if (!list_empty(&thread->held)) {
        turn_feed(thread, answered);
    }
}
