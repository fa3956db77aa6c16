/* Reads what the nodes spent, out of the text of their metrics. */
#include "cli/bench/bench_nodes.h"

#include "base/check.h"
#include "base/system/clock.h"
#include "base/system/metrics.h"
#include "cli/rpc/scrape.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

enum { READ_TIMEOUT_MS = CLIENT_CONNECT_MS };

/* The figure behind "NAME " at the beginning of a line; false where there is none. */
static bool figure_find(const char *body, const char *name, double *figure)
{
    const size_t size = strlen(name);
    char *end = NULL;
    for (const char *line = body; line != NULL; line = strchr(line, '\n')) {
        line += *line == '\n' ? 1 : 0;
        if (strncmp(line, name, size) == 0 && line[size] == ' ') {
            *figure = strtod(line + size, &end);
            return *end == '\n' && end > line + size;
        }
    }
    return false;
}

static bool reading_parse(const char *body, struct bench_reading *reading)
{
    const char *const names[BENCH_FIGURES] = {
        [BENCH_LEADER] = metric_name(METRIC_LEADER),
        [BENCH_MEMORY_BYTES] = "process_resident_memory_bytes",
        [BENCH_CPU_S] = "process_cpu_seconds_total",
        [BENCH_ENTRIES] = metric_name(METRIC_ENTRIES_APPLIED),
        [BENCH_PAYMENTS] = metric_name(METRIC_PAYMENTS_POSTED),
        [BENCH_COMMITS] = metric_name(METRIC_FLUSHES),
        [BENCH_LOG_APPENDS] = metric_name(METRIC_LOG_APPENDS),
        [BENCH_LOG_BYTES] = metric_name(METRIC_LOG_BYTES),
    };
    for (size_t i = 0; i < BENCH_FIGURES; i++) {
        if (!figure_find(body, names[i], &reading->figures[i])) {
            return false;
        }
    }
    return true;
}

/* The reading of one node, in a thread of its own. */
struct task {
    const struct client_options *client;
    uint32_t node;
    struct bench_reading *reading;
    pthread_t thread;
    bool running;
};

static void *task_run(void *data)
{
    const struct task *task = data;
    struct buffer body;
    buffer_init(&body, MESSAGE_BYTES_MAX);
    if (scrape_metrics(task->client, task->node, READ_TIMEOUT_MS, &body) == STATUS_OK) {
        write_u8(&body, '\0');
        task->reading->known =
            !body.failed && reading_parse((const char *)body.data, task->reading);
        task->reading->at_ns = clock_monotonic_ns(clock_system());
    }
    buffer_deinit(&body);
    return NULL;
}

void bench_nodes_read(const struct client_options *client,
                      struct bench_reading readings[CLIENT_NODES_MAX])
{
    struct task tasks[CLIENT_NODES_MAX];
    assert(client->nodes_count <= CLIENT_NODES_MAX);
    for (uint32_t i = 0; i < client->nodes_count; i++) {
        struct task *task = &tasks[i];
        readings[i] = (struct bench_reading){.known = false};
        *task = (struct task){.client = client, .node = i, .reading = &readings[i]};
        task->running = pthread_create(&task->thread, NULL, task_run, task) == 0;
    }
    for (uint32_t i = 0; i < client->nodes_count; i++) {
        if (tasks[i].running) {
            int result = pthread_join(tasks[i].thread, NULL);
            assert(result == 0);
        }
    }
}

struct bench_node bench_node_compare(const struct bench_reading *before,
                                     const struct bench_reading *after)
{
    struct bench_node node = {.known = before->known && after->known,
                              .elapsed_s = (double)(after->at_ns - before->at_ns) / 1e9};
    for (uint32_t i = 0; i < BENCH_FIGURES; i++) {
        const bool of_the_end = i == BENCH_LEADER || i == BENCH_MEMORY_BYTES;
        node.figures[i] = after->figures[i] - (of_the_end ? 0 : before->figures[i]);
        node.known = node.known && node.figures[i] >= 0;
    }
    return node;
}
