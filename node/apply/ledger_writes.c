/*
 * The ledger executes requests in the order in which it gets them. It therefore gets only enough
 * for the next entries, and the rest of a backlog waits here, where clients take turns.
 */
#include "node/apply/ledger_internal.h"

#include "ledger/model/level.h"

/* A write waits for every entry before its own, so entries stay small while a client gives way. */
enum { FAIR_CONTENDED_COST = 2 * FAIR_ROUND_COST, FAIR_CONTENDED_MS = 250 };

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
    job->request.first_level = LEVEL_NEWEST - atomic_load(&job->admission->levels_behind);
    ledger_submit(thread->options.ledger, &job->request, answered);
}

void ledger_write_take(struct ledger_thread *thread, struct job *job, struct list *answered)
{
    if (job->kind == JOB_BARRIER && ledger_barrier_pass(thread, job)) {
        return;
    }
    job_by_deadline(&thread->deadlines, job);
    job->taken_ns = thread->now_ns;
    if (job->kind == JOB_EXECUTE && job->cost <= LEGS_MAX && ledger_job_is_crowded(job)) {
        thread->contended_until_ns = thread->now_ns + FAIR_CONTENDED_MS * UINT64_C(1000000);
    }
    /* A barrier may overtake held writes, because none of them has been acknowledged. */
    if (job->kind == JOB_BARRIER ||
        (list_empty(&thread->held) &&
         ledger_backlog(thread->options.ledger).cost < ledger_writes_ordered_cost(thread))) {
        write_submit(thread, job, answered);
        return;
    }
    list_push(&thread->held, &job->node);
    fair_queue_push(&thread->writes, &job->queued.node, job->claim.share.slot, job->claim.weight);
}

void ledger_writes_feed(struct ledger_thread *thread, uint64_t cost, struct list *answered)
{
    while (!list_empty(&thread->held) && ledger_backlog(thread->options.ledger).cost < cost) {
        struct list *first = fair_queue_first(&thread->writes);
        assert(first != NULL);
        struct job *job = CONTAINER_OF(first, struct job, queued.node);
        list_remove(&job->queued.node);
        list_remove(&job->node);
        write_submit(thread, job, answered);
    }
}
