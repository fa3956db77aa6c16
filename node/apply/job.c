/*
 * A job is counted from its making to its end, whoever holds it meanwhile; and its call, where it
 * has one, is answered once.
 */
#include "node/apply/job.h"

#include <stdlib.h>

static void counter_enter(struct job *job, _Atomic uint32_t *counter)
{
    assert(job->counter == NULL);
    job->counter = counter;
    atomic_fetch_add(counter, 1);
}

void job_count_read(struct job *job, enum read_mode mode)
{
    assert(mode <= READ_STALE && (job->kind == JOB_READ || job->kind == JOB_SCAN));
    counter_enter(job, &job->admission->reads[mode]);
}

void job_claim(struct job *job, const struct pool_claim *claim)
{
    assert(job->claim.weight == 0);
    job->claim = *claim;
    admission_take(job->admission, claim);
}

void job_count_window(struct job *job)
{
    assert(!job->in_window);
    job->in_window = true;
    atomic_fetch_add(&job->admission->window_used, 1);
}

struct job *job_make(enum job_kind kind, struct admission *admission, uint64_t deadline_ns)
{
    assert(admission != NULL);
    struct job *job = calloc(1, sizeof(*job));
    if (job == NULL) {
        return NULL;
    }
    job->kind = kind;
    job->admission = admission;
    job->deadline_ns = deadline_ns;
    list_init(&job->node);
    list_init(&job->queued.node);
    list_init(&job->deadline_node);
    list_init(&job->reads);
    buffer_init(&job->bytes, REQUEST_BYTES_MAX);
    if (kind == JOB_EXECUTE || kind == JOB_BARRIER) {
        counter_enter(job, &admission->jobs);
    }
    return job;
}

static void job_release_call(struct job *job, struct call *call)
{
    assert(job->call == call);
    job->call = NULL;
    gateway_answer(call);
}

void job_refuse(struct job *job, enum code code)
{
    assert(code != CODE_OK);
    struct call *call = job->call;
    if (call == NULL) {
        return;
    }
    call->code = code;
    job_release_call(job, call);
}

void job_answer(struct job *job)
{
    struct call *call = job->call;
    if (call == NULL) {
        return;
    }
    const struct ledger_request *request = &job->request;
    if (request->code != CODE_OK) {
        job_refuse(job, request->code);
        return;
    }
    if (job->in_window) {
        admission_window_grow(job->admission);
    }
    call->code = CODE_OK;
    call->seq = request->seq;
    call->term = request->term;
    call->time_ns = request->time_ns;
    call->outcomes_count = request->outcomes_count;
    buffer_swap(&call->answer, &job->request.outcomes);
    /* The log names the accounts of what was refused, which only the request has. */
    atomic_fetch_sub(&job->admission->bytes, job->bytes.size);
    buffer_deinit(&call->request);
    buffer_swap(&call->request, &job->bytes);
    job_release_call(job, call);
}

void job_by_deadline(struct list *deadlines, struct job *job)
{
    struct list *after = deadlines->previous;
    while (after != deadlines &&
           CONTAINER_OF(after, struct job, deadline_node)->deadline_ns > job->deadline_ns) {
        after = after->previous;
    }
    list_push(after->next, &job->deadline_node); /* before the one that is later */
}

void job_pass_barrier(struct job *read, const struct job *barrier)
{
    read->min_seq = read->min_seq > barrier->request.seq ? read->min_seq : barrier->request.seq;
    read->call->query.now_ns = barrier->request.time_ns;
}

void job_free(struct job *job)
{
    if (job == NULL) {
        return;
    }
    assert(job->call == NULL);
    assert(list_empty(&job->reads));
    list_remove(&job->node);
    list_remove(&job->deadline_node);
    if (job->in_window) {
        atomic_fetch_sub(&job->admission->window_used, 1);
    }
    if (job->counter != NULL) {
        atomic_fetch_sub(job->counter, 1);
    }
    admission_give_back(job->admission, &job->claim);
    atomic_fetch_sub(&job->admission->bytes, job->bytes.size);
    buffer_deinit(&job->bytes);
    buffer_deinit(&job->request.outcomes);
    free(job);
}
