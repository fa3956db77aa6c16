/* One thread of the load: its arrivals, its beginning and end. */
#include "cli/bench/bench_lane.h"

#include "base/check.h"
#include "base/system/clock.h"

#include <math.h>
#include <stdlib.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

enum { READ_IDS_MIN = 4096 }; /* requests whose payments --reads payment chooses from */

uint64_t lane_now_ns(void)
{
    return clock_monotonic_ns(clock_system());
}

struct lane_second *lane_second(struct lane *lane, uint64_t time_ns)
{
    const uint64_t second = time_ns < lane->start_ns ? 0 : (time_ns - lane->start_ns) / 1000000000;
    const uint32_t last = bench_seconds(lane->plan->options) - 1;
    return &lane->seconds[second < last ? second : last];
}

static uint64_t thread_cpu_ns(void)
{
    struct timespec time;
    int result = clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
    assert(result == 0);
    return (uint64_t)time.tv_sec * 1000000000 + (uint64_t)time.tv_nsec;
}

/* ---- arrivals of the open loop ------------------------------------------------------------ */

static bool lane_open_loop(const struct lane *lane)
{
    return lane->plan->options->rate_per_s > 0;
}

/* When the next request is meant to start; UINT64_MAX: none will. */
static uint64_t arrival_ns(const struct lane *lane)
{
    const uint64_t next_ns = lane->start_ns + (uint64_t)lane->next.at_ns;
    return lane_open_loop(lane) && next_ns < lane->window_end_ns ? next_ns : UINT64_MAX;
}

/* Exponential gaps make arrivals independent of each other: a Poisson process. */
static void arrival_draw(const struct lane *lane, struct arrival *arrival)
{
    const bool uniform = lane->plan->options->uniform_arrivals;
    arrival->at_ns += (uniform ? 1 : -log(bench_dice_unit(&arrival->dice))) * lane->gap_ns;
    arrival->number += 1;
}

/* Whether the oldest waiting arrival is given up. */
static bool arrival_overdue(struct lane *lane, uint64_t now_ns)
{
    const struct bench_options *options = lane->plan->options;
    if (arrival_ns(lane) >= now_ns) {
        return false;
    }
    if (options->backlog == 0) {
        return now_ns - arrival_ns(lane) > BENCH_WAIT_MS * UINT64_C(1000000);
    }
    const uint64_t until_ns = now_ns < lane->window_end_ns ? now_ns : lane->window_end_ns;
    while (lane->start_ns + (uint64_t)lane->ahead.at_ns < until_ns) {
        arrival_draw(lane, &lane->ahead);
    }
    const uint64_t share = (options->backlog + options->threads - 1) / options->threads;
    return lane->late && lane->ahead.number > lane->next.number + share;
}

/* It waited too long, or the load ends. */
static void arrival_drop(struct lane *lane)
{
    const uint64_t intended_ns = arrival_ns(lane);
    lane_second(lane, intended_ns)->counts.not_sent_requests += 1;
    lane->meant_requests += intended_ns >= lane->window_begin_ns ? 1 : 0;
    arrival_draw(lane, &lane->next);
}

/* Wakes for the next arrival, but not more often than BENCH_WAKE_GAP_US. */
static void arrival_arm(struct lane *lane)
{
    const uint64_t next_ns = arrival_ns(lane);
    const uint64_t earliest_ns = lane->woken_ns + BENCH_WAKE_GAP_US * UINT64_C(1000);
    const uint64_t wake_ns = next_ns > earliest_ns ? next_ns : earliest_ns;
    const struct itimerspec time = {.it_value = {.tv_sec = (time_t)(wake_ns / 1000000000),
                                                 .tv_nsec = (long)(wake_ns % 1000000000)}};
    if (next_ns != UINT64_MAX && next_ns != lane->armed_ns) {
        int result = timerfd_settime(lane->arrival_file, TFD_TIMER_ABSTIME, &time, NULL);
        assert(result == 0);
        lane->armed_ns = next_ns;
    }
}

static void on_arrival(uv_poll_t *poll, int status, int events)
{
    struct lane *lane = poll->data;
    uint64_t times = 0;
    (void)status;
    (void)events;
    ssize_t got = read(lane->arrival_file, &times, sizeof(times));
    (void)got; /* nothing to read: it was armed anew */
    lane->woken_ns = lane_now_ns();
    lane->armed_ns = 0;
    lane_pump(lane);
}

/* ---- requests ----------------------------------------------------------------------------- */

static void lane_close(struct lane *lane)
{
    if (lane->closing) {
        return;
    }
    lane->closing = true;
    while (lane->started && arrival_ns(lane) != UINT64_MAX) {
        arrival_drop(lane);
    }
    uv_close((uv_handle_t *)&lane->go, NULL);
    uv_close((uv_handle_t *)&lane->stage, NULL);
    if (lane->arrival_file >= 0) {
        uv_close((uv_handle_t *)&lane->arrival_poll, NULL);
    }
    for (uint32_t i = 0; i < lane->lines_count; i++) {
        line_close(&lane->lines[i]);
    }
}

/* When the next request was meant to start; false where none is due. */
static bool lane_next(struct lane *lane, uint64_t now_ns, uint64_t *intended_ns)
{
    if (!lane_open_loop(lane)) {
        *intended_ns = now_ns;
        return now_ns < lane->window_end_ns;
    }
    while (arrival_overdue(lane, now_ns)) {
        arrival_drop(lane);
    }
    *intended_ns = arrival_ns(lane);
    if (*intended_ns > now_ns) {
        return false;
    }
    if (!lane->late && *intended_ns >= lane->window_begin_ns) {
        histogram_add(&lane->late_us, (now_ns - *intended_ns) / 1000);
    }
    arrival_draw(lane, &lane->next);
    return true;
}

void lane_pump(struct lane *lane)
{
    uint64_t intended_ns = 0;
    if (!lane->started || lane->closing) {
        return;
    }
    const uint64_t now_ns = lane_now_ns();
    while (!list_empty(&lane->ready) && lane_next(lane, now_ns, &intended_ns)) {
        line_send(CONTAINER_OF(lane->ready.next, struct line, ready), intended_ns, now_ns);
    }
    lane->late = arrival_ns(lane) <= now_ns;
    if (lane_open_loop(lane) && !lane->late) {
        arrival_arm(lane);
    }
    if (lane->ended && lane->busy == 0 && arrival_ns(lane) == UINT64_MAX) {
        lane_close(lane);
    }
}

/* ---- stages ------------------------------------------------------------------------------- */

static void on_stage(uv_timer_t *timer);

static void stage_until(struct lane *lane, uint64_t end_ns)
{
    /* The loop counts whole milliseconds: two more, and it never wakes before the end. */
    const uint64_t now_ns = lane_now_ns();
    const uint64_t rest_ms = end_ns > now_ns ? (end_ns - now_ns) / 1000000 + 2 : 0;
    uv_update_time(&lane->loop);
    int result = uv_timer_start(&lane->stage, on_stage, rest_ms, 0);
    assert(result == 0);
}

static void on_stage(uv_timer_t *timer)
{
    struct lane *lane = timer->data;
    const uint64_t now_ns = lane_now_ns();
    if (lane->ended) {
        bench_load_note(lane->load, "requests were still unanswered at the end of the run");
        lane_close(lane);
        return;
    }
    if (now_ns < lane->window_end_ns) {
        lane->cpu_begin_ns = thread_cpu_ns();
        stage_until(lane, lane->window_end_ns);
    } else {
        lane->cpu_end_ns = thread_cpu_ns();
        lane->ended = true;
        stage_until(lane, now_ns + CLIENT_ATTEMPT_MS * UINT64_C(1000000));
    }
    lane_pump(lane);
}

/* The main thread said when to begin, or to give up. */
static void on_go(uv_async_t *async)
{
    struct lane *lane = async->data;
    const struct bench_options *options = lane->plan->options;
    const uint64_t start_ns = atomic_load(&lane->load->start_ns);
    if (start_ns == UINT64_MAX) {
        lane_close(lane);
    } else if (start_ns > 0 && !lane->started) {
        lane->started = true;
        lane->start_ns = start_ns;
        lane->window_begin_ns = start_ns + options->warmup_s * UINT64_C(1000000000);
        lane->window_end_ns = lane->window_begin_ns + options->seconds * UINT64_C(1000000000);
        arrival_draw(lane, &lane->next);
        lane->ahead = lane->next;
        stage_until(lane, lane->window_begin_ns);
        lane_pump(lane);
    }
}

/* ---- life --------------------------------------------------------------------------------- */

static void loop_open(struct lane *lane)
{
    int result = uv_loop_init(&lane->loop);
    assert(result == 0);
    result = uv_async_init(&lane->loop, &lane->go, on_go);
    assert(result == 0);
    result = uv_timer_init(&lane->loop, &lane->stage);
    assert(result == 0);
    lane->go.data = lane;
    lane->stage.data = lane;
    if (lane_open_loop(lane)) {
        lane->arrival_file = timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC);
        assert(lane->arrival_file >= 0);
        result = uv_poll_init(&lane->loop, &lane->arrival_poll, lane->arrival_file);
        assert(result == 0);
        lane->arrival_poll.data = lane;
        result = uv_poll_start(&lane->arrival_poll, UV_READABLE, on_arrival);
        assert(result == 0);
    }
}

/* Nanoseconds between two requests of this lane, on average. */
static double lane_gap_ns(const struct bench_options *options)
{
    const double requests = (double)options->mix_payments + options->mix_reads;
    const double operations =
        ((double)options->mix_payments * options->payments + options->mix_reads) / requests;
    return 1e9 * operations * options->threads / (double)options->rate_per_s;
}

enum status lane_open(struct lane *lane, struct bench_load *load, uint32_t index, char *error,
                      size_t error_size)
{
    const struct bench_options *options = load->options;
    *lane = (struct lane){.load = load, .plan = load->plan, .index = index, .arrival_file = -1};
    list_init(&lane->ready);
    buffer_init(&lane->request, SESSION_WRITE_BYTES_MAX);
    lane->dice = bench_dice_of(options->seed, 2 * index);
    lane->next.dice = bench_dice_of(options->seed, 2 * index + 1);
    loop_open(lane);
    lane->gap_ns = lane_open_loop(lane) ? lane_gap_ns(options) : 0;
    const struct tls_options tls = {.ca_path = load->client->ca_path,
                                    .verify_peer = load->client->ca_path != NULL,
                                    .verify_host = load->client->ca_path != NULL};
    enum status status =
        load->client->tls ? tls_context_open(&lane->tls, &tls, error, error_size) : STATUS_OK;
    if (status != STATUS_OK) {
        return status;
    }
    (void)snprintf(error, error_size, "out of memory");
    const uint32_t begin = (uint32_t)((uint64_t)options->connections * index / options->threads);
    const uint32_t end =
        (uint32_t)((uint64_t)options->connections * (index + 1) / options->threads);
    const uint64_t ids_of_request = (uint64_t)options->payments * options->threads;
    lane->kept_max = (options->verify + ids_of_request - 1) / ids_of_request;
    if (options->read_payments && lane->kept_max < READ_IDS_MIN) {
        lane->kept_max = READ_IDS_MIN;
    }
    status = message_reader_open(&lane->reader, CLIENT_ANSWER_BYTES_MAX);
    lane->lines = calloc(end - begin, sizeof(*lane->lines));
    lane->seconds = calloc(bench_seconds(options), sizeof(*lane->seconds));
    lane->kept = calloc(lane->kept_max + 1, sizeof(*lane->kept));
    if (status != STATUS_OK || lane->lines == NULL || lane->seconds == NULL || lane->kept == NULL) {
        return STATUS_NO_MEMORY;
    }
    while (status == STATUS_OK && lane->lines_count < end - begin) {
        const uint32_t node = (begin + lane->lines_count) % load->targets_count;
        status = line_init(&lane->lines[lane->lines_count], lane, node);
        lane->lines_count += 1;
    }
    return status;
}

void *lane_run(void *data)
{
    struct lane *lane = data;
    for (uint32_t i = 0; i < lane->lines_count; i++) {
        line_connect(&lane->lines[i]);
    }
    (void)uv_run(&lane->loop, UV_RUN_DEFAULT);
    return NULL;
}

void lane_free(struct lane *lane)
{
    if (lane->load == NULL) {
        return; /* never opened */
    }
    lane_close(lane);
    (void)uv_run(&lane->loop, UV_RUN_DEFAULT);
    int result = uv_loop_close(&lane->loop);
    assert(result == 0);
    for (uint32_t i = 0; i < lane->lines_count; i++) {
        line_free(&lane->lines[i]);
    }
    if (lane->arrival_file >= 0) {
        (void)close(lane->arrival_file);
    }
    free(lane->lines);
    free(lane->seconds);
    free(lane->kept);
    tls_context_close(lane->tls);
    message_reader_close(lane->reader);
    buffer_deinit(&lane->request);
}
