/* Starts and ends the threads of the load, and adds up what they saw. */
#include "cli/bench/bench_load.h"

#include "base/check.h"
#include "cli/bench/bench_lane.h"

#include <stdlib.h>
#include <time.h>

void bench_load_note(struct bench_load *load, const char *reason)
{
    int result = pthread_mutex_lock(&load->reason_lock);
    assert(result == 0);
    if (load->reason[0] == '\0') {
        (void)snprintf(load->reason, sizeof(load->reason), "%s", reason);
    }
    result = pthread_mutex_unlock(&load->reason_lock);
    assert(result == 0);
}

/* The first reason so far; threads may be running. */
static void load_reason(struct bench_load *load, char *error, size_t error_size)
{
    int result = pthread_mutex_lock(&load->reason_lock);
    assert(result == 0);
    (void)snprintf(error, error_size, "%s",
                   load->reason[0] != '\0' ? load->reason : "the connection attempt timed out");
    result = pthread_mutex_unlock(&load->reason_lock);
    assert(result == 0);
}

static void sleep_ms(uint32_t ms)
{
    const struct timespec time = {.tv_sec = ms / 1000, .tv_nsec = (long)(ms % 1000) * 1000000};
    (void)nanosleep(&time, NULL);
}

/* Waits until all connections are open, or some time has passed with what there is. */
static bool load_connected(struct bench_load *load)
{
    const uint64_t begin_ns = lane_now_ns();
    for (;;) {
        const uint32_t connected = atomic_load(&load->connected);
        const uint64_t passed_ms = (lane_now_ns() - begin_ns) / 1000000;
        if (connected == load->options->connections) {
            return true;
        }
        if (passed_ms > 2 * CLIENT_CONNECT_MS) {
            return connected > 0;
        }
        sleep_ms(1);
    }
}

enum status bench_load_open(struct bench_load *load, char *error, size_t error_size)
{
    const struct bench_options *options = load->options;
    assert(load->targets_count > 0 && options->threads <= options->connections);
    int result = pthread_mutex_init(&load->reason_lock, NULL);
    assert(result == 0);
    load->lanes_count = options->threads;
    load->lanes = calloc(load->lanes_count, sizeof(*load->lanes));
    if (load->lanes == NULL) {
        (void)snprintf(error, error_size, "out of memory");
        return STATUS_NO_MEMORY;
    }
    for (uint32_t i = 0; i < load->lanes_count; i++) {
        enum status status = lane_open(&load->lanes[i], load, i, error, error_size);
        if (status != STATUS_OK) {
            return status;
        }
    }
    for (uint32_t i = 0; i < load->lanes_count; i++) {
        if (pthread_create(&load->lanes[i].thread, NULL, lane_run, &load->lanes[i]) != 0) {
            (void)snprintf(error, error_size, "cannot create a thread");
            return STATUS_NO_MEMORY;
        }
        load->lanes[i].running = true;
    }
    if (!load_connected(load)) {
        load_reason(load, error, error_size);
        return STATUS_NETWORK;
    }
    return STATUS_OK;
}

static void load_tell(struct bench_load *load, uint64_t start_ns)
{
    atomic_store(&load->start_ns, start_ns);
    for (uint32_t i = 0; i < load->lanes_count; i++) {
        if (load->lanes[i].running) {
            int result = uv_async_send(&load->lanes[i].go);
            assert(result == 0);
        }
    }
}

void bench_load_start(struct bench_load *load)
{
    assert(atomic_load(&load->start_ns) == 0);
    load_tell(load, lane_now_ns());
}

void bench_load_join(struct bench_load *load)
{
    for (uint32_t i = 0; i < load->lanes_count; i++) {
        if (load->lanes[i].running) {
            int result = pthread_join(load->lanes[i].thread, NULL);
            assert(result == 0);
            load->lanes[i].running = false;
        }
    }
}

/* The seconds of all threads together. */
static void seconds_add(const struct bench_load *load, struct bench_result *result)
{
    const struct bench_options *options = load->options;
    for (uint32_t i = 0; i < bench_seconds(options); i++) {
        struct bench_second *second = &result->seconds[i];
        struct histogram latency_us = {.count = 0};
        for (uint32_t j = 0; j < load->lanes_count; j++) {
            bench_counts_add(&second->counts, &load->lanes[j].seconds[i].counts);
            histogram_merge(&latency_us, &load->lanes[j].seconds[i].latency_us);
        }
        second->p50_us = histogram_percentile(&latency_us, 500);
        second->p99_us = histogram_percentile(&latency_us, 990);
        second->max_us = latency_us.value_max;
        bench_counts_add(&result->run, &second->counts);
        if (i >= options->warmup_s && i < options->warmup_s + options->seconds) {
            bench_counts_add(&result->window, &second->counts);
        }
    }
}

enum status bench_load_result(const struct bench_load *load, struct bench_result *result)
{
    result->seconds = calloc(bench_seconds(load->options), sizeof(*result->seconds));
    if (result->seconds == NULL) {
        return STATUS_NO_MEMORY;
    }
    seconds_add(load, result);
    for (uint32_t i = 0; i < load->lanes_count; i++) {
        const struct lane *lane = &load->lanes[i];
        const uint64_t cpu_ns = lane->cpu_end_ns - lane->cpu_begin_ns;
        assert(!lane->running && lane->meant_requests >= lane->latency_us.count);
        histogram_merge(&result->latency_us, &lane->latency_us);
        histogram_merge(&result->read_latency_us, &lane->read_latency_us);
        histogram_merge(&result->late_us, &lane->late_us);
        result->without_latency_requests += lane->meant_requests - lane->latency_us.count;
        for (uint32_t row = 0; row < BENCH_CODES; row++) {
            result->errors.counts[row] += lane->errors.counts[row];
        }
        result->cpu_ns += cpu_ns;
        result->busiest_cpu_ns = cpu_ns > result->busiest_cpu_ns ? cpu_ns : result->busiest_cpu_ns;
    }
    return STATUS_OK;
}

static uint64_t lane_ids(const struct lane *lane)
{
    const uint64_t kept = lane->kept_count < lane->kept_max ? lane->kept_count : lane->kept_max;
    return kept * lane->plan->options->payments;
}

uint64_t bench_load_ids(const struct bench_load *load)
{
    uint64_t count = 0;
    for (uint32_t i = 0; i < load->lanes_count; i++) {
        count += lane_ids(&load->lanes[i]);
    }
    return count < load->options->verify ? count : load->options->verify;
}

struct uuid bench_load_id(const struct bench_load *load, uint64_t number)
{
    const struct lane *lane = load->lanes;
    const uint32_t payments = load->options->payments;
    while (number >= lane_ids(lane)) {
        number -= lane_ids(lane);
        lane += 1;
    }
    const struct bench_batch batch = {.plan = load->plan,
                                      .lane = lane->index,
                                      .number = lane->kept[number / payments].number,
                                      .ms = lane->kept[number / payments].ms};
    return bench_item_id(&batch, (uint32_t)(number % payments));
}

uint64_t bench_load_posted(const struct bench_load *load)
{
    uint64_t posted = 0;
    for (uint32_t i = 0; i < load->lanes_count; i++) {
        posted += atomic_load_explicit(&load->lanes[i].posted, memory_order_relaxed);
    }
    return posted;
}

uint64_t bench_load_seq(const struct bench_load *load)
{
    uint64_t seq = 0;
    for (uint32_t i = 0; i < load->lanes_count; i++) {
        seq = load->lanes[i].seq > seq ? load->lanes[i].seq : seq;
    }
    return seq;
}

void bench_load_close(struct bench_load *load)
{
    if (load->lanes == NULL) {
        return;
    }
    if (atomic_load(&load->start_ns) == 0) {
        load_tell(load, UINT64_MAX);
    }
    bench_load_join(load);
    for (uint32_t i = 0; i < load->lanes_count; i++) {
        lane_free(&load->lanes[i]);
    }
    free(load->lanes);
    load->lanes = NULL;
    int result = pthread_mutex_destroy(&load->reason_lock);
    assert(result == 0);
}
