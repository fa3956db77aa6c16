/* Counts the nodes that may fail, and says in one sentence whether payments run. */
#include "node/policy/problems_summary.h"

#include "base/check.h"

/* Nodes vote by themselves, or name `proceed`, within twice RESUME_AFTER_MS and an election. */
enum { VOTE_ADVICE_S = 15 };

const struct cluster_node *problems_node(const struct cluster_status *status, uint32_t id)
{
    for (uint32_t i = 0; i < status->nodes_count; i++) {
        if (id != 0 && status->nodes[i].id == id) {
            return &status->nodes[i];
        }
    }
    return NULL;
}

static bool is_up(const struct cluster_node *node)
{
    return node->votes && node->reachable && node->takes_part && !node->stopping;
}

bool problems_is_dependable(const struct cluster_node *node)
{
    return is_up(node) && !node->lags && !node->low_storage;
}

uint64_t problems_map_reserve(uint64_t map_bytes)
{
    return map_bytes / 8 < MAP_RESERVE_BYTES ? map_bytes / 8 : MAP_RESERVE_BYTES;
}

bool problems_map_is_short(uint64_t map_bytes, uint64_t room_bytes)
{
    return room_bytes < problems_map_reserve(map_bytes);
}

static bool map_is_short(const struct cluster_node *node)
{
    const uint64_t map = node->counters[METRIC_LEDGER_MAP_BYTES];
    return problems_map_is_short(map, map - node->counters[METRIC_LEDGER_BYTES]);
}

static const char *storage_remedy(const struct problems_now *now, const struct cluster_node *node)
{
    if (!map_is_short(node)) {
        return "free disk space";
    }
    return node->counters[METRIC_DISK_FREE] < now->disk_reserve_bytes
               ? "free disk space, raise map_mb and restart it"
               : "raise map_mb and restart it";
}

static uint32_t voters_unheard(const struct cluster_status *status)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < status->nodes_count; i++) {
        count += status->nodes[i].votes && !status->nodes[i].reachable ? 1 : 0;
    }
    return count;
}

/* A node in a new life has left its vote behind. */
static uint32_t voters_left(const struct cluster_status *status)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < status->nodes_count; i++) {
        count += status->nodes[i].votes ? 1 : 0;
    }
    return count;
}

/* With confirm_results, a response needs a quorum of these. 0: no leader is heard. */
static uint32_t voters_confirming(const struct cluster_status *status)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < status->nodes_count; i++) {
        const struct cluster_node *node = &status->nodes[i];
        count += node->votes && node->reachable && !node->lags ? 1 : 0;
    }
    return count;
}

static bool lacks_confirmation(const struct problems_now *now, const struct cluster_status *status)
{
    const uint32_t count = voters_confirming(status);
    return now->confirms && count > 0 && count <= status->members / 2;
}

static void missing_write(const struct seen *seen, char *text)
{
    for (uint32_t i = 0; i < seen->status->nodes_count; i++) {
        const struct cluster_node *node = &seen->status->nodes[i];
        if (!node->votes) {
            if (node->reachable) {
                append(text, SUMMARY_BYTES, " Node %u is not a voting member yet.", node->id);
            }
            continue;
        }
        if (!node->reachable) {
            append(text, SUMMARY_BYTES, " Node %u has been unreachable since ", node->id);
            moment_append(text, SUMMARY_BYTES, seen, seen->now->wall_ns - (int64_t)node->silent_ns);
            append(text, SUMMARY_BYTES, ".");
        } else if (node->stopping) {
            append(text, SUMMARY_BYTES, " Node %u is stopping.", node->id);
        } else if (!node->takes_part) {
            append(text, SUMMARY_BYTES, " Node %u is up but not participating yet.", node->id);
        } else if (node->low_storage) {
            append(text, SUMMARY_BYTES, " Node %u is low on storage (%s).", node->id,
                   storage_remedy(seen->now, node));
        } else if (node->lags) {
            append(text, SUMMARY_BYTES, " Node %u is catching up.", node->id);
        }
    }
    for (uint32_t i = 0; i < seen->status->nodes_count; i++) {
        char fault[PROBLEM_TEXT_BYTES];
        if (problems_link_fault(seen->status, &seen->status->nodes[i], fault)) {
            append(text, SUMMARY_BYTES, " N%s.", fault + 1);
            return;
        }
    }
}

static void stopped_write(const struct seen *seen, char *text)
{
    const struct cluster_status *status = seen->status;
    const struct cluster_node *leader = problems_node(status, status->leader);
    const uint32_t needed = status->members / 2 + 1;
    append(text, SUMMARY_BYTES, "Payments have stopped. ");
    if (status->up < needed) {
        append(text, SUMMARY_BYTES, "%u of %u nodes %s up, %u are needed.", status->up,
               status->members, status->up == 1 ? "is" : "are", needed);
        if (voters_left(status) < needed) {
            /* The command comes last, because a health problem has only the first sentences. */
            append(text, SUMMARY_BYTES,
                   " Too many nodes lost their disks: bring one back. Otherwise start all nodes, "
                   "and wait for any state transfer and then %d seconds, because they may regain "
                   "their votes. Only if this message remains, use payledgerd restore "
                   "--accept-loss.",
                   VOTE_ADVICE_S);
        } else if (voters_unheard(status) >= needed) {
            append(text, SUMMARY_BYTES,
                   " Or node %u is cut off and the others still run: query them.", status->node);
        }
    } else if (lacks_confirmation(seen->now, status)) {
        append(text, SUMMARY_BYTES,
               "Too few ledgers keep up with the leader to confirm results: if that lasts, check "
               "the disk of each node that is catching up.");
        missing_write(seen, text);
    } else if (leader == NULL || !leader->reachable || !leader->refuses) {
        append(text, SUMMARY_BYTES, "The nodes are electing a leader.");
        if (status->up < status->members) {
            append(text, SUMMARY_BYTES,
                   " If that lasts, start the absent nodes, and stop any that were removed.");
        }
    } else {
        append(text, SUMMARY_BYTES, "Storage is full; reads still work.");
        missing_write(seen, text);
    }
}

void summary_write(const struct seen *seen, char *text)
{
    static const char *const counts[] = {"", "one node", "two nodes", "three nodes"};
    const struct cluster_status *status = seen->status;
    assert(status->spare < ARRAY_COUNT(counts));
    text[0] = '\0';
    if (!status->payments_accepted) {
        stopped_write(seen, text);
    } else if (status->members == 1) {
        append(text, SUMMARY_BYTES, "Payments run on one node. If it fails they stop.");
    } else if (status->spare == 0) {
        append(text, SUMMARY_BYTES, "One more failure and payments stop.");
        missing_write(seen, text);
    } else {
        append(text, SUMMARY_BYTES, "Payments run; any %s may fail.", counts[status->spare]);
    }
}

void summary_count(struct problems *problems, const struct problems_now *now,
                   struct cluster_status *status)
{
    const struct cluster_node *leader = problems_node(status, status->leader);
    status->wall_ns = now->wall_ns;
    const uint32_t left = voters_left(status);
    status->members = now->voters > left ? now->voters : left;
    status->payments_accepted = status->payments_accepted && !lacks_confirmation(now, status);
    status->up = 0;
    for (uint32_t i = 0; i < status->nodes_count; i++) {
        struct cluster_node *node = &status->nodes[i];
        /* Without a leader there is nobody to keep up with. */
        status->up += is_up(node) && (!node->lags || !status->payments_accepted) ? 1 : 0;
        /* A node without a vote starts empty, and no quorum depends on it. */
        if (leader == NULL || !leader->reachable || node->index >= leader->index || !node->votes) {
            problems->even_ns[i] = now->now_ns;
            continue;
        }
        /* After a pause a single payment is a long time after the one before. */
        const int64_t log_s = (int64_t)(leader->report.ledger_ms - node->report.ledger_ms) / 1000;
        const int64_t own_s = (int64_t)(now->now_ns - problems->even_ns[i]) / NS_PER_SECOND;
        const int64_t behind_s = log_s < own_s ? log_s : own_s;
        node->behind_s = behind_s > 0 ? (uint32_t)behind_s : 0;
    }
    const uint32_t majority = status->members / 2 + 1;
    const uint32_t dependable = problems_linked_count(status);
    status->spare = dependable > majority ? dependable - majority : 0;
}
