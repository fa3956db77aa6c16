/* uv_cancel cannot wait for work that has begun, so a lock does both. */
#include "node/state/errand.h"

#include "base/system/process.h"
#include "node/state/internal.h"

static void on_work(uv_work_t *work)
{
    process_thread_name("pool");
    struct errand *errand = CONTAINER_OF(work, struct errand, work);
    pthread_mutex_lock(&errand->lock);
    if (!errand->is_cancelled) {
        errand->run(errand->node);
    }
    pthread_mutex_unlock(&errand->lock);
}

static void on_done(uv_work_t *work, int status)
{
    struct errand *errand = CONTAINER_OF(work, struct errand, work);
    assert(status == 0);
    pthread_mutex_destroy(&errand->lock);
    errand->is_busy = false;
    if (!errand->is_cancelled) {
        errand->done(errand->node);
    }
}

void errand_start(struct node *node, struct errand *errand, errand_step *run, errand_step *done)
{
    assert(!errand->is_busy);
    if (!node->has_loop) {
        run(node);
        done(node);
        return;
    }
    *errand = (struct errand){.node = node, .run = run, .done = done, .is_busy = true};
    pthread_mutex_init(&errand->lock, NULL);
    const int result = uv_queue_work(&node->loop, &errand->work, on_work, on_done);
    assert(result == 0);
}

void errand_cancel(struct errand *errand)
{
    if (errand->is_busy) {
        pthread_mutex_lock(&errand->lock);
        errand->is_cancelled = true;
        pthread_mutex_unlock(&errand->lock);
    }
}
