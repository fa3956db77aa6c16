/* Tells the operator what ran short and which client gave way, in the log and in the status. */
#include "node/cluster/cluster.h"

#include "base/system/log.h"

#include <stdio.h>
#include <string.h>

static const char *const PART = "load";

enum {
    OVERLOAD_LOG_MS = 10000, /* between two lines about one shortage */
    CLIENT_TEXT_BYTES = ACCOUNT_ID_BYTES_MAX + 32,
    /* How long the status shows a shortage. A single burst ends before it becomes a problem. A
     * leak stays although its client may have stopped asking for more. */
    BURST_MS = 1500,
    LEAK_MS = 10000
};

#define REJECTED "requests rejected as overloaded"

static const struct {
    const char *effect;
    const char *reason; /* NULL: see reason_write */
    const char *resource;
    uint32_t shown_ms;
} kinds[SHORTAGES] = {
    [SHORTAGE_RATE] = {REJECTED, "a client exceeded its rate", NULL, 0},
    [SHORTAGE_WINDOW] = {REJECTED, "one connection asked for too much at once", NULL, 0},
    [SHORTAGE_TIME] = {"requests delayed", "one client keeps a worker busy", "worker time",
                       BURST_MS},
    [SHORTAGE_READS] = {REJECTED, NULL, "capacity for reads", BURST_MS},
    [SHORTAGE_WRITES] = {REJECTED, NULL, "capacity for writes", BURST_MS},
    [SHORTAGE_FEEDS] = {"subscriptions rejected or ended", "the subscription limit is reached",
                        "subscriptions", LEAK_MS},
    [SHORTAGE_CONNECTIONS] = {"connections rejected or closed", "the connection limit is reached",
                              "connections", LEAK_MS},
    [SHORTAGE_MEMORY] = {"requests rejected or connections closed",
                         "unread responses fill their memory budget", "response memory", LEAK_MS},
    [SHORTAGE_INPUT] = {"connections closed", "unfinished requests fill their memory budget",
                        "request memory", LEAK_MS},
};

/* One shortage. Its client is found by a majority vote, which needs no counter for each client. */
struct report {
    uint64_t count; /* since the last log line */
    uint64_t votes; /* the client's lead over all others */
    uint64_t user;
    char address[CLIENT_TEXT_BYTES];
    bool is_new; /* it occurred since the last look */
    uint64_t log_at_ns, shown_until_ns;
};

struct overload {
    pthread_mutex_t lock;
    struct report reports[SHORTAGES];
};

void overload_open(struct node *node)
{
    node->overload = node_state_new(node, sizeof(*node->overload));
    node->overload->lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
}

void overload_note(void *data, enum shortage shortage, uint64_t user, const char *address)
{
    assert(shortage > SHORTAGE_NONE && shortage < SHORTAGES);
    struct overload *overload = ((struct node *)data)->overload;
    struct report *report = &overload->reports[shortage];
    pthread_mutex_lock(&overload->lock);
    report->count++;
    report->is_new = true;
    if (report->votes == 0) {
        report->user = user;
        (void)snprintf(report->address, sizeof(report->address), "%s", address);
    }
    const bool same = user == report->user && (user != 0 || strcmp(address, report->address) == 0);
    report->votes = same || report->votes == 0 ? report->votes + 1 : report->votes - 1;
    pthread_mutex_unlock(&overload->lock);
}

static void client_write(struct node *node, uint64_t client, char text[CLIENT_TEXT_BYTES])
{
    const uint64_t number = client & ~CLIENT_DELEGATES;
    const char *kind = client == number ? "user" : "the delegated users of";
    struct user user;
    if (number == 0) {
        (void)snprintf(text, CLIENT_TEXT_BYTES, "a client without an API key");
    } else if (number > USER_LOCAL) {
        (void)snprintf(text, CLIENT_TEXT_BYTES, "user " USER_LOCAL_PREFIX "%u",
                       (unsigned)(number - USER_LOCAL));
    } else if (ledger_user(node->ledger, number, &user) == STATUS_OK) {
        (void)snprintf(text, CLIENT_TEXT_BYTES, "%s %.*s", kind, (int)user.id_size, user.id);
    } else {
        (void)snprintf(text, CLIENT_TEXT_BYTES, "%s number %u", kind, (unsigned)number);
    }
}

static void reason_write(const struct node *node, enum shortage shortage, char *text, size_t size)
{
    const struct admission *admission = &node->admission;
    if (kinds[shortage].reason != NULL) {
        (void)snprintf(text, size, "%s", kinds[shortage].reason);
    } else if (metric_get(&node->metrics, METRIC_LOG_FLUSH_TIME) >= DISK_SLOW_US) {
        (void)snprintf(text, size, "this node's disk is slow");
    } else if (handover_is_stalled(node)) {
        (void)snprintf(text, size, "this node lacks CPU time or memory");
    } else if (atomic_load(&admission->full)) {
        (void)snprintf(text, size, "this node is behind in applying the log");
    } else if (atomic_load(&admission->comparing) || atomic_load(&admission->doubted)) {
        (void)snprintf(text, size, "this node is comparing its ledger with its %s",
                       node->peers_count > 0 ? "peers" : "journal");
    } else if (atomic_load(&admission->unagreed)) {
        (void)snprintf(text, size, "the Raft log is full of results that no quorum has confirmed");
    } else if (shortage == SHORTAGE_READS) {
        (void)snprintf(text, size, "too many reads are in flight");
    } else if (atomic_load(&admission->slow)) {
        (void)snprintf(text, size, "a node is catching up after a state transfer");
    } else if (admission_storage_paced(admission)) {
        (void)snprintf(text, size, "little storage is left: free disk space or raise map_mb");
    } else if (node->role != ROLE_LEADER && node->leader != 0) {
        (void)snprintf(text, size, "the leader, node %u, is at capacity", node->leader);
    } else {
        (void)snprintf(text, size, "requests arrive faster than this node can process them");
    }
}

static void report_log(struct node *node, enum shortage shortage, const struct report *report)
{
    char reason[128];
    char client[CLIENT_TEXT_BYTES];
    reason_write(node, shortage, reason, sizeof(reason));
    client_write(node, report->user, client);
    log_warn(PART, "%s (%llu since the last report), because %s; mostly those of %s at %s",
             kinds[shortage].effect, (unsigned long long)report->count, reason, client,
             report->address);
}

/* While the node or a stopping leader rejects everyone, the status must not blame a client. */
static bool rejects_all(const struct node *node, uint64_t now_ns)
{
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        if (peer_reachable(peer, now_ns) && (peer->status.flags & PEER_STOPPING) != 0) {
            return true;
        }
    }
    const struct admission *admission = &node->admission;
    return atomic_load(&admission->comparing) || atomic_load(&admission->doubted) ||
           atomic_load(&admission->unagreed) || atomic_load(&admission->full) ||
           admission_storage_paced(admission);
}

void overload_look(struct node *node, uint64_t now_ns)
{
    uint32_t shown = SHORTAGE_NONE;
    uint64_t user = 0;
    for (uint32_t i = SHORTAGE_NONE + 1; i < SHORTAGES; i++) {
        struct report *report = &node->overload->reports[i];
        pthread_mutex_lock(&node->overload->lock);
        if (report->is_new && (kinds[i].reason != NULL || !rejects_all(node, now_ns))) {
            report->shown_until_ns = now_ns + kinds[i].shown_ms * UINT64_C(1000000);
        }
        const struct report seen = *report;
        const bool logs = seen.count > 0 && now_ns >= seen.log_at_ns;
        report->is_new = false;
        report->votes /= 2; /* an earlier client must not be blamed for long */
        if (logs) {
            report->count = 0;
            report->log_at_ns = now_ns + OVERLOAD_LOG_MS * UINT64_C(1000000);
        }
        pthread_mutex_unlock(&node->overload->lock);
        if (logs) {
            report_log(node, (enum shortage)i, &seen);
        }
        if (now_ns < seen.shown_until_ns) {
            shown = i;
            user = seen.user;
        }
    }
    metric_set(&node->metrics, METRIC_SHORTAGE, shown);
    metric_set(&node->metrics, METRIC_SHORTAGE_USER, user & ~CLIENT_DELEGATES);
    metric_set(&node->metrics, METRIC_SHORTAGE_DELEGATES, (user & CLIENT_DELEGATES) != 0);
}

void overload_show(struct node *node, struct cluster_status *status)
{
    bool flooded = false;
    for (uint32_t i = 0; i < status->nodes_count; i++) {
        struct cluster_node *shown = &status->nodes[i];
        const uint64_t shortage = shown->counters[METRIC_SHORTAGE];
        shown->shortage[0] = '\0';
        if (!shown->reachable || shown->counters_count <= METRIC_SHORTAGE_USER ||
            shortage >= SHORTAGES || kinds[shortage].resource == NULL) {
            continue;
        }
        flooded = flooded || shortage == SHORTAGE_WRITES;
        char client[CLIENT_TEXT_BYTES];
        const uint64_t group =
            shown->counters[METRIC_SHORTAGE_DELEGATES] != 0 ? CLIENT_DELEGATES : 0;
        client_write(node, shown->counters[METRIC_SHORTAGE_USER] | group, client);
        (void)snprintf(shown->shortage, sizeof(shown->shortage),
                       "node %u is low on %s, and limits %s", shown->id, kinds[shortage].resource,
                       client);
    }
    atomic_store(&node->admission.flooded, flooded);
}
