/* The wait doubles with each setback, so a node that fails whenever it leads is tried ever less. */
#include "node/policy/preferred.h"

#include "node/policy/problems.h"

/* A node that prefers another one would pass leadership on, perhaps in a circle. */
static bool is_healthy(const struct cluster_status *status, const struct cluster_node *node)
{
    if (node == NULL || !problems_is_dependable(node) || node->runs_twice || node->behind_s > 0 ||
        problems_ledger_differs(status, node) ||
        (node->report.settings_count > SHARED_PREFERRED_LEADER &&
         node->report.settings[SHARED_PREFERRED_LEADER] != node->id)) {
        return false;
    }
    for (uint32_t i = 0; i < status->nodes_count; i++) {
        const struct cluster_node *other = &status->nodes[i];
        if (other->votes && other->reachable && !problems_are_linked(node, other)) {
            return false;
        }
    }
    return status->payments_accepted && !status->members_pending;
}

bool preferred_look(struct preferred *preferred, uint32_t id, bool is_willing,
                    const struct cluster_status *status, uint64_t now_ns)
{
    if (preferred->id != id) {
        *preferred = (struct preferred){.id = id, .since_ns = now_ns};
    }
    if (id == 0 || status->leader == 0 || status->term != preferred->term ||
        (status->leader != id && !(is_willing && is_healthy(status, problems_node(status, id))))) {
        preferred->term = status->term;
        preferred->since_ns = now_ns;
        return false;
    }
    const uint64_t steady_ms = (now_ns - preferred->since_ns) / 1000000;
    if (status->leader == id) {
        preferred->had_turn = true;
        preferred->setbacks = steady_ms >= PREFERRED_PROVEN_MS ? 0 : preferred->setbacks;
        return false;
    }
    if (steady_ms < PREFERRED_WAIT_MS) {
        return false; /* a transfer in progress is no setback yet */
    }
    preferred->setbacks += preferred->had_turn && preferred->setbacks <= PREFERRED_DOUBLINGS_MAX;
    const uint32_t doublings = preferred->setbacks > 0 ? preferred->setbacks - 1 : 0;
    preferred->had_turn = status->leader == status->node && steady_ms >= (uint64_t)PREFERRED_WAIT_MS
                                                                             << doublings;
    preferred->since_ns = preferred->had_turn ? now_ns : preferred->since_ns;
    return preferred->had_turn;
}
