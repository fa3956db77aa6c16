#include "tests/simulation/health.h"

#include "base/check.h"
#include "node/recovery/recovery.h"
#include "tests/simulation/stale.h"

enum { TERMS_MAX = 1 << 16, FORCINGS_MAX = 8 };

static uint32_t leaders[FORCINGS_MAX][TERMS_MAX]; /* by term */

static void change_watch(const struct process *process)
{
    const struct raft *raft = process->consensus->raft;
    const raft_index index = raft->configuration_uncommitted_index;
    if (raft->state == RAFT_LEADER && index > raft->commit_index + 1 &&
        consensus_term_at(process->consensus, index) == raft->current_term &&
        members_voters(&raft->configuration).count !=
            members_voters(&raft->configuration_committed).count) {
        world_fail("node %u changes the voters before its log is committed", process->id);
    }
}

void health_watch(struct process *process, struct oracle_figures *figures)
{
    const struct metrics *metrics = &process->node->metrics;
    uint64_t term = raft_current_term(process->consensus->raft);
    assert(term / RAFT_FORCED_TERMS < FORCINGS_MAX && term % RAFT_FORCED_TERMS < TERMS_MAX);
    uint32_t *leader = &leaders[term / RAFT_FORCED_TERMS][term % RAFT_FORCED_TERMS];
    if (figures->terms < term) {
        figures->terms = term;
    }
    if (raft_state(process->consensus->raft) == RAFT_LEADER) {
        if (*leader == 0) {
            *leader = process->id;
            figures->elections++;
            world_note("leader", process->id, term);
        } else if (*leader != process->id) {
            world_fail("nodes %u and %u lead in term %llu", *leader, process->id,
                       (unsigned long long)term);
        }
    }
    change_watch(process);
    if (stale_begun()) {
        return;
    }
    if (metric_get(metrics, METRIC_OUTCOME_DIFFERENCES) != 0) {
        world_fail("node %u: an outcome was not the expected one", process->id);
    }
    if (metric_get(metrics, METRIC_ENTRIES_VOID) != 0) {
        world_fail("node %u: a void entry", process->id);
    }
    bool has_fork = false;
    for (uint32_t i = 0; i < processes_count; i++) {
        has_fork = has_fork || processes[i].is_apart;
    }
    if (diverge_status(process->node).asking && !has_fork) {
        world_fail("node %u: the digest in the log is not its own", process->id);
    }
}
