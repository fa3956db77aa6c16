/*
 * What this process takes of its machine: memory by what holds it, open files and preserved
 * ledgers. Read on a thread of libuv's pool, since /proc and the disk may take a while; the metrics
 * have it, and so all nodes know it.
 */
#include "node/cluster/cluster.h"

#include "base/system/process.h"
#include "node/transfer/transfer.h"

enum { FOOTPRINT_PERIOD_MS = 5000 };

struct footprint {
    uv_work_t work;
    struct node *node;
    bool reads; /* it is under way; the thread has what follows */
    bool known;
    struct process_memory memory;
    uint64_t limit_bytes;
    uint32_t open_files;
    uint64_t read_at_ns;
};

/* If the directory cannot be listed, the last count stays. */
static void preserved_count(struct node *node, const char *data)
{
    uint32_t count = 0;
    if (kept_count(data, false, &count) == 0) {
        metric_set(&node->metrics, METRIC_PRESERVED_LEDGERS, count);
    }
}

void footprint_open(struct node *node)
{
    node->footprint = node_state_new(node, sizeof(*node->footprint));
    node->footprint->node = node;
    /* The first status after a restart must not tell the peers that the directories are gone. */
    preserved_count(node, node->config->data);
}

static void footprint_read(uv_work_t *work)
{
    struct footprint *footprint = work->data;
    footprint->known = process_memory(&footprint->memory);
    footprint->limit_bytes = process_memory_limit();
    footprint->open_files = process_open_files();
    preserved_count(footprint->node, datadir_path(footprint->node->dir));
}

static void footprint_tell(uv_work_t *work, int status)
{
    struct footprint *footprint = work->data;
    struct node *node = footprint->node;
    footprint->reads = false;
    if (status != 0 || !footprint->known || node->consensus == NULL) {
        return;
    }
    const uint64_t clients = node->gateway == NULL ? 0 : gateway_bytes(node->gateway);
    const uint64_t requests = atomic_load(&node->admission.bytes);
    const uint64_t log =
        consensus_log_bytes(node->consensus) + ledger_thread_apply_bytes(node->ledger_thread);
    const uint64_t events = ledger_told_bytes(node->ledger);
    const uint64_t parts = clients + requests + log + events;
    const uint64_t own = footprint->memory.resident_bytes - footprint->memory.file_bytes;
    struct metrics *metrics = &node->metrics;
    metric_set(metrics, METRIC_MEMORY_LIMIT, footprint->limit_bytes);
    metric_set(metrics, METRIC_MEMORY_CLIENTS, clients);
    metric_set(metrics, METRIC_MEMORY_REQUESTS, requests);
    metric_set(metrics, METRIC_MEMORY_LOG, log);
    metric_set(metrics, METRIC_MEMORY_EVENTS, events);
    metric_set(metrics, METRIC_MEMORY_OTHER, own > parts ? own - parts : 0);
    metric_set(metrics, METRIC_MEMORY_FILE, footprint->memory.file_bytes);
    metric_set(metrics, METRIC_OPEN_FDS, footprint->open_files);
    metric_set(metrics, METRIC_MAX_FDS, process_open_files_max());
}

void footprint_tick(struct node *node, uint64_t now_ns)
{
    struct footprint *footprint = node->footprint;
    if (footprint->reads || now_ns < footprint->read_at_ns) {
        return;
    }
    footprint->read_at_ns = now_ns + (uint64_t)FOOTPRINT_PERIOD_MS * 1000000;
    footprint->work.data = footprint;
    footprint->reads =
        uv_queue_work(&node->loop, &footprint->work, footprint_read, footprint_tell) == 0;
}
