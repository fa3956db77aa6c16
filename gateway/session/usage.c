/* A client is the busier, the larger its parts of the five totals are together. */
#include "gateway/session/usage.h"

#include "gateway/render/render.h"
#include "gateway/session/session.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { SCORE_WHOLE = 1 << 20 };

struct ranked {
    struct client_usage usage;
    uint64_t score;
};

static void usage_add(struct client_usage *sum, const struct client_usage *part)
{
    sum->connections += part->connections;
    sum->feeds += part->feeds;
    sum->memory_bytes += part->memory_bytes;
    sum->requests += part->requests;
    sum->rejections += part->rejections;
    if (sum->address[0] == '\0') {
        memcpy(sum->address, part->address, sizeof(sum->address));
    }
}

static uint64_t part_of(uint64_t value, uint64_t total)
{
    return total == 0 ? 0 : value * SCORE_WHOLE / total;
}

static int user_compare(const void *a, const void *b)
{
    const uint64_t one = ((const struct ranked *)a)->usage.user;
    const uint64_t other = ((const struct ranked *)b)->usage.user;
    return (one > other) - (one < other);
}

static int score_compare(const void *a, const void *b)
{
    const uint64_t one = ((const struct ranked *)a)->score;
    const uint64_t other = ((const struct ranked *)b)->score;
    return one != other ? (one < other) - (one > other) : user_compare(a, b);
}

/* Copies the busiest rows that use anything, at most `count_max`, and returns their number. */
static uint32_t busiest_take(struct ranked *rows, size_t count, uint32_t count_max,
                             struct client_usage *busiest)
{
    struct client_usage total = {0};
    for (size_t i = 0; i < count; i++) {
        usage_add(&total, &rows[i].usage);
    }
    for (size_t i = 0; i < count; i++) {
        const struct client_usage *usage = &rows[i].usage;
        rows[i].score = part_of(usage->connections, total.connections) +
                        part_of(usage->feeds, total.feeds) +
                        part_of(usage->memory_bytes, total.memory_bytes) +
                        part_of(usage->requests, total.requests) +
                        part_of(usage->rejections, total.rejections) + (usage->requests > 0);
    }
    qsort(rows, count, sizeof(*rows), score_compare);
    uint32_t taken = 0;
    for (; taken < count && taken < count_max && rows[taken].score > 0; taken++) {
        busiest[taken] = rows[taken].usage;
    }
    return taken;
}

/* Adds the activity to `usage`, and forgets its oldest period. */
static void activity_take(struct activity *activity, struct client_usage *usage)
{
    for (uint32_t i = USAGE_SWEEPS; i-- > 0;) {
        usage->requests += activity->requests[i];
        usage->rejections += activity->rejections[i];
        activity->requests[i] = i > 0 ? activity->requests[i - 1] : 0;
        activity->rejections[i] = i > 0 ? activity->rejections[i - 1] : 0;
    }
}

static void session_add(const struct session *session, struct client_usage *usage)
{
    const uint32_t *held = session->member.held;
    usage->connections += held[HOLDING_CONNECTIONS];
    usage->feeds += held[HOLDING_FEEDS];
    usage->memory_bytes +=
        session->requests_bytes +
        ((uint64_t)held[HOLDING_MEMORY] + held[HOLDING_INPUT]) * RESPONSE_UNIT_BYTES;
    if (usage->address[0] == '\0') {
        (void)snprintf(usage->address, sizeof(usage->address), "%s",
                       stream_peer_address(session->stream));
    }
}

void usage_sweep(struct gateway_worker *worker)
{
    size_t count = 1; /* the first row is for connections without a user */
    LIST_FOREACH(node, &worker->parties.users)
    {
        count++;
    }
    struct ranked *rows = calloc(count, sizeof(*rows));
    if (rows == NULL) {
        return; /* the next sweep tries again */
    }
    struct ranked *row = rows;
    activity_take(&worker->parties.keyless, &row->usage);
    LIST_FOREACH(node, &worker->parties.users)
    {
        struct worker_party *party = CONTAINER_OF(node, struct worker_party, node);
        party->usage = &(++row)->usage;
        party->usage->user = party->user;
        activity_take(&party->activity, party->usage);
    }
    LIST_FOREACH(node, &worker->sessions)
    {
        const struct session *session = CONTAINER_OF(node, struct session, node);
        session_add(session, session->party->user != 0 ? session->party->usage : &rows[0].usage);
        if (session->delegate != NULL) {
            session_add(session, session->delegate->usage);
        }
    }
    (void)pthread_mutex_lock(&worker->usage.lock);
    worker->usage.count = busiest_take(rows, count, WORKER_CLIENTS_MAX, worker->usage.clients);
    (void)pthread_mutex_unlock(&worker->usage.lock);
    free(rows);
}

/* Fills `rows` with one row for each client of all workers, and returns their number. */
static size_t team_collect(const struct gateway_worker *worker, struct ranked *rows)
{
    size_t count = 0;
    for (uint32_t i = 0; i < worker->team_count; i++) {
        struct usage *usage = &worker->team[i].usage;
        (void)pthread_mutex_lock(&usage->lock);
        for (uint32_t j = 0; j < usage->count; j++) {
            rows[count++].usage = usage->clients[j];
        }
        (void)pthread_mutex_unlock(&usage->lock);
    }
    qsort(rows, count, sizeof(*rows), user_compare);
    size_t kept = 0;
    for (size_t i = 0; i < count; i++) {
        if (kept > 0 && rows[kept - 1].usage.user == rows[i].usage.user) {
            usage_add(&rows[kept - 1].usage, &rows[i].usage);
        } else {
            rows[kept++] = rows[i];
        }
    }
    return kept;
}

static void client_name(struct ledger *ledger, struct client_usage *client)
{
    const uint64_t number = client->user & ~CLIENT_DELEGATES;
    struct user user;
    if (number > USER_LOCAL) {
        (void)snprintf(client->id, sizeof(client->id), USER_LOCAL_PREFIX "%u",
                       (unsigned)(number - USER_LOCAL));
    } else if (number != 0 && ledger_user(ledger, number, &user) == STATUS_OK) {
        (void)snprintf(client->id, sizeof(client->id), "%.*s", (int)user.id_size, user.id);
    } else if (number != 0) {
        (void)snprintf(client->id, sizeof(client->id), "#%u", (unsigned)number);
    }
}

void usage_render(struct gateway_worker *worker, const struct rpc_request *request,
                  struct buffer *out)
{
    const struct gateway_options *options = worker->options;
    struct ranked *rows = calloc((size_t)worker->team_count * WORKER_CLIENTS_MAX, sizeof(*rows));
    if (rows == NULL) {
        out->failed = true;
        return;
    }
    struct client_usage clients[BUSY_CLIENTS_MAX];
    const uint32_t count =
        busiest_take(rows, team_collect(worker, rows), BUSY_CLIENTS_MAX, clients);
    free(rows);
    for (uint32_t i = 0; i < count; i++) {
        client_name(options->ledger, &clients[i]);
    }
    struct cluster_status status = {0};
    options->backend.status(options->backend.data, &status);
    const struct busy_clients busy = {.node = status.node,
                                      .span_ms = (uint64_t)USAGE_SWEEPS * worker->times->sweep_ms,
                                      .count = count,
                                      .clients = clients};
    render_clients(request, &busy, out);
}
