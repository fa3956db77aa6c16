/*
 * cluster.status and cluster.clock as JSON: the cluster as the asked node sees it.
 */
#include "base/check.h"
#include "gateway/render/render_parts.h"
#include "ledger/model/level.h"

#include <stdio.h>
#include <string.h>

enum { COUNTER_NAME_BYTES = 64, NS_PER_MS = 1000000, NS_PER_SECOND = 1000000000 };

/* The largest integer that a double holds, as clients in JavaScript read them: 104 days. */
#define OFFSET_NS_MAX ((INT64_C(1) << 53) - 1)

/* "payledger_io_errors_total" -> "io_errors": the name without what only Prometheus needs. */
static void counter_name(enum metric metric, char name[COUNTER_NAME_BYTES])
{
    static const char prefix[] = "payledger_";
    static const char suffix[] = "_total";
    const char *full = metric_name(metric);
    if (strncmp(full, prefix, sizeof prefix - 1) == 0) {
        full += sizeof prefix - 1;
    }
    (void)snprintf(name, COUNTER_NAME_BYTES, "%s", full);
    size_t size = strlen(name);
    size_t suffix_size = sizeof suffix - 1;
    if (size > suffix_size && strcmp(name + size - suffix_size, suffix) == 0) {
        name[size - suffix_size] = '\0';
    }
}

/* A program of an earlier version does not count all of them: those are left out. */
static void counters_write(struct json_writer *writer, const struct cluster_node *node)
{
    json_key(writer, "counters");
    json_object_open(writer);
    for (uint32_t i = 0; i < node->counters_count; i++) {
        if (metric_is_counter((enum metric)i)) {
            char name[COUNTER_NAME_BYTES];
            counter_name((enum metric)i, name);
            json_field_unsigned(writer, name, node->counters[i]);
        }
    }
    json_object_close(writer);
}

/* null where it is not known */
static void time_write(struct json_writer *writer, const char *name, int64_t time_ns)
{
    if (time_ns > 0 && time_ns <= TIME_NS_MAX) {
        json_field_time(writer, name, time_ns);
        return;
    }
    json_key(writer, name);
    json_null(writer);
}

static void node_write(struct json_writer *writer, const struct cluster_node *node, int64_t wall_ns)
{
    char digest[DIGEST_HEX_BYTES];
    digest_format(&node->digest, digest);
    json_object_open(writer);
    json_field_unsigned(writer, "id", node->id);
    json_field_string(writer, "role", node->role == NULL ? "unknown" : node->role);
    json_field_unsigned(writer, "term", node->term);
    json_field_unsigned(writer, "seq", node->seq);
    json_field_unsigned(writer, "index", node->index);
    json_field_string(writer, "digest", digest);
    json_field_boolean(writer, "votes", node->votes);
    json_field_boolean(writer, "reachable", node->reachable);
    const int64_t offset_ns = node->clock_offset_ns;
    json_field_signed(writer, "clock_offset_ns",
                      offset_ns > OFFSET_NS_MAX    ? OFFSET_NS_MAX
                      : offset_ns < -OFFSET_NS_MAX ? -OFFSET_NS_MAX
                                                   : offset_ns);
    json_field_string(writer, "client", node->client_address);
    json_field_string(writer, "version", node->version);
    json_field_unsigned(writer, "level_known", node->level_known);
    time_write(writer, "heard", wall_ns - (int64_t)node->silent_ns);
    json_field_unsigned(writer, "behind_seconds", node->behind_s);
    const uint64_t *counters = node->counters;
    json_field_unsigned(writer, "disk_free_bytes", counters[METRIC_DISK_FREE]);
    json_field_unsigned(writer, "memory_bytes", metrics_memory_bytes(counters));
    json_field_unsigned(writer, "memory_limit_bytes", counters[METRIC_MEMORY_LIMIT]);
    time_write(writer, "certificate_ends",
               (int64_t)counters[METRIC_CERTIFICATE_END_NODE] * NS_PER_SECOND);
    time_write(writer, "started", (int64_t)counters[METRIC_START_TIME] * NS_PER_SECOND);
    counters_write(writer, node);
    json_object_close(writer);
}

static void leader_write(struct json_writer *writer, const struct cluster_status *status)
{
    json_key(writer, "leader");
    if (status->leader == 0) {
        json_null(writer);
    } else {
        json_unsigned(writer, status->leader);
    }
}

static void problems_write(struct json_writer *writer, const struct cluster_status *status)
{
    json_key(writer, "problems");
    json_array_open(writer);
    for (uint32_t i = 0; i < status->problems_count; i++) {
        const struct cluster_problem *problem = &status->problems[i];
        json_object_open(writer);
        json_field_string(writer, "code", problem->code);
        json_field_unsigned(writer, "node", problem->node);
        json_field_string(writer, "severity", problem->is_error ? "error" : "notice");
        time_write(writer, "since", problem->since_ns);
        json_field_boolean(writer, "over", problem->is_over);
        json_field_string(writer, "text", problem->text);
        json_field_string(writer, "help", problem->help);
        json_object_close(writer);
    }
    json_array_close(writer);
}

static void errors_write(struct json_writer *writer, const struct cluster_errors *errors)
{
    json_key(writer, "errors_last_minute");
    json_object_open(writer);
    json_field_unsigned(writer, "all", errors->all);
    json_field_unsigned(writer, "overloaded", errors->overloaded);
    json_field_unsigned(writer, "unknown", errors->unknown);
    json_object_close(writer);
}

void status_write(struct json_writer *writer, const struct cluster_status *status)
{
    assert(status->nodes_count <= NODES_MAX);
    static const struct cluster_node unknown;
    const struct cluster_node *own = &unknown;
    char cluster_id[DIGEST_HEX_BYTES];
    digest_format(&status->cluster_id, cluster_id);
    json_object_open(writer);
    json_field_string(writer, "cluster", status->cluster);
    json_field_string(writer, "cluster_id", cluster_id);
    json_field_string(writer, "version", PAYLEDGER_VERSION);
    json_field_unsigned(writer, "level", status->level);
    json_field_unsigned(writer, "level_known", LEVEL_NEWEST);
    json_field_unsigned(writer, "node", status->node);
    leader_write(writer, status);
    json_field_unsigned(writer, "term", status->term);
    json_field_boolean(writer, "ready", status->ready);
    json_field_string(writer, "reason", status->ready ? "" : status->ready_reason);
    json_field_string(writer, "summary", status->summary);
    json_field_boolean(writer, "payments_accepted", status->payments_accepted);
    json_field_unsigned(writer, "members", status->members);
    json_field_unsigned(writer, "up", status->up);
    json_field_unsigned(writer, "spare", status->spare);
    json_field_boolean(writer, "closed", status->closed);
    problems_write(writer, status);
    errors_write(writer, &status->errors);
    json_key(writer, "nodes");
    json_array_open(writer);
    for (uint32_t i = 0; i < status->nodes_count; i++) {
        node_write(writer, &status->nodes[i], status->wall_ns);
        if (status->nodes[i].id == status->node) {
            own = &status->nodes[i];
        }
    }
    json_array_close(writer);
    counters_write(writer, own);
    json_object_close(writer);
}

void members_write(struct json_writer *writer, const struct cluster_status *status, bool done)
{
    json_object_open(writer);
    json_key(writer, "members");
    json_array_open(writer);
    for (uint32_t i = 0; i < status->nodes_count; i++) {
        if (status->nodes[i].votes) {
            json_unsigned(writer, status->nodes[i].id);
        }
    }
    json_array_close(writer);
    leader_write(writer, status);
    json_field_boolean(writer, "changed", !done);
    json_object_close(writer);
}

void clock_write(struct json_writer *writer, const struct cluster_status *status)
{
    const struct cluster_clock *clock = &status->clock;
    json_object_open(writer);
    json_field_string(writer, "state", clock->state == NULL ? "none" : clock->state);
    time_write(writer, "time", clock->time_ns);
    json_field_signed(writer, "ahead_ms", clock->ahead_ns / NS_PER_MS);
    json_field_signed(writer, "refused_ms", clock->refused_ns / NS_PER_MS);
    json_key(writer, "nodes");
    json_array_open(writer);
    for (uint32_t i = 0; i < status->nodes_count; i++) {
        const struct cluster_node *node = &status->nodes[i];
        json_object_open(writer);
        json_field_unsigned(writer, "id", node->id);
        json_field_boolean(writer, "reachable", node->reachable);
        json_field_signed(writer, "offset_ms", node->clock_offset_ns / NS_PER_MS);
        json_object_close(writer);
    }
    json_array_close(writer);
    json_object_close(writer);
}
