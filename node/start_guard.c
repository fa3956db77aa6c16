/* libuv passes a signal to every loop that watches it, so the node's own loop gets it too. */
#include "node/start_guard.h"

#include "base/limits.h"
#include "base/system/log.h"
#include "base/system/process.h"

#include <signal.h>
#include <unistd.h>

static const char *const PART = "node";

static void on_deadline(uv_timer_t *timer)
{
    (void)timer;
    log_info(PART, "stopped during startup; the next start repeats the interrupted step");
    log_flush(LOG_END_MS);
    _exit(EXIT_DONE);
}

static void on_signal(uv_signal_t *handle, int number)
{
    struct start_guard *guard = handle->loop->data;
    (void)number;
    if (uv_is_active((uv_handle_t *)&guard->deadline) == 0) {
        (void)uv_timer_start(&guard->deadline, on_deadline, START_STOP_MS, 0);
    }
}

static void handle_close(uv_handle_t *handle, void *argument)
{
    (void)argument;
    uv_close(handle, NULL);
}

static void on_end(uv_async_t *handle)
{
    uv_walk(handle->loop, handle_close, NULL);
}

static void *guard_run(void *loop)
{
    process_thread_name("start-guard");
    (void)uv_run(loop, UV_RUN_DEFAULT);
    return NULL;
}

void start_guard_open(struct start_guard *guard)
{
    uv_loop_t *loop = &guard->loop;
    loop->data = guard;
    if (uv_loop_init(loop) != 0 || uv_timer_init(loop, &guard->deadline) != 0 ||
        uv_async_init(loop, &guard->end, on_end) != 0 ||
        uv_signal_init(loop, &guard->terminate) != 0 ||
        uv_signal_init(loop, &guard->interrupt) != 0 ||
        uv_signal_start(&guard->terminate, on_signal, SIGTERM) != 0 ||
        uv_signal_start(&guard->interrupt, on_signal, SIGINT) != 0 ||
        pthread_create(&guard->thread, NULL, guard_run, loop) != 0) {
        fail_stop(EXIT_DISK, PART, "cannot start the thread that watches for signals");
    }
}

void start_guard_close(struct start_guard *guard)
{
    if (guard->loop.data != NULL) {
        (void)uv_async_send(&guard->end);
        (void)pthread_join(guard->thread, NULL);
        (void)uv_loop_close(&guard->loop);
    }
}
