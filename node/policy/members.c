/*
 * Decides who joins, votes and goes: one change at a time. Nobody is removed whom the others need:
 * before a vote goes a majority of those that stay must be up and have nearly the whole log.
 */
#include "node/policy/members.h"

#include "base/check.h"
#include "base/mutant.h"

static const struct members_node *node_of(const struct members_view *view, uint64_t raft_id)
{
    for (uint32_t i = 0; i < view->nodes_count; i++) {
        if (view->nodes[i].id == consensus_number(raft_id)) {
            return &view->nodes[i];
        }
    }
    return NULL;
}

/* Up, in this very life, and with nearly the whole log. */
static bool is_near(const struct members_view *view, const struct consensus_member *member)
{
    const struct members_node *node = node_of(view, member->raft_id);
    return member->raft_id == view->own_id ||
           (node != NULL && node->reachable && node->raft_id == member->raft_id &&
            member->acknowledged + MEMBERS_ENTRIES_BEHIND_MAX >= view->last_index);
}

uint32_t members_lives(const struct consensus_members *members, uint32_t number)
{
    uint32_t lives = 0;
    for (uint32_t i = 0; i < members->count; i++) {
        lives += consensus_number(members->list[i].raft_id) == number;
    }
    return lives;
}

bool members_is_deleted(uint64_t raft_id, bool is_unlisted)
{
    return is_unlisted && raft_id == consensus_number(raft_id);
}

static const struct consensus_member *voter_of(const struct consensus_members *members,
                                               uint32_t number)
{
    for (uint32_t i = 0; i < members->count; i++) {
        const struct consensus_member *member = &members->list[i];
        if (member->role == MEMBER_VOTER && consensus_number(member->raft_id) == number) {
            return member;
        }
    }
    return NULL;
}

static uint32_t voters_of(const struct consensus_members *members)
{
    uint32_t voters = 0;
    for (uint32_t i = 0; i < members->count; i++) {
        voters += members->list[i].role == MEMBER_VOTER;
    }
    return voters;
}

/* Can the others do without this voter? */
static bool is_spared(const struct consensus_members *members, const struct members_view *view,
                      uint64_t raft_id)
{
    uint32_t others = 0;
    uint32_t near = 0;
    for (uint32_t i = 0; i < members->count; i++) {
        const struct consensus_member *member = &members->list[i];
        if (member->role == MEMBER_VOTER && member->raft_id != raft_id) {
            others++;
            near += is_near(view, member);
        }
    }
    return others > 0 && near >= others / 2 + 1;
}

/* A sole voter that is to go could hand over to nobody. */
static bool has_staying_voter(const struct consensus_members *members,
                              const struct members_view *view)
{
    bool found = false;
    for (uint32_t i = 0; i < members->count; i++) {
        const struct members_node *node = node_of(view, members->list[i].raft_id);
        found =
            found || (members->list[i].role == MEMBER_VOTER && (node == NULL || !node->unwanted));
    }
    return found;
}

/*
 * Ids that their nodes have left behind, and nodes that somebody wants to be gone. A node's last id
 * stays until the next one is a member: else nobody would know that it belongs here.
 */
static struct members_step step_remove(const struct consensus_members *members,
                                       const struct members_view *view)
{
    for (uint32_t i = 0; i < members->count; i++) {
        const struct consensus_member *member = &members->list[i];
        const struct members_node *node = node_of(view, member->raft_id);
        if (node == NULL || member->raft_id == view->own_id) {
            continue;
        }
        /* Only a node that is heard shows which incarnation it has left. One that copies the ledger
         * is silent, and this leader may remember only the incarnation before it. */
        const bool left = node->reachable && node->raft_id != 0 &&
                          node->raft_id != member->raft_id && node->alone &&
                          members_lives(members, node->id) > 1;
        if ((member->role != MEMBER_VOTER && (left || node->unwanted)) ||
            (member->role == MEMBER_VOTER && node->unwanted && has_staying_voter(members, view) &&
             is_spared(members, view, member->raft_id))) {
            return (struct members_step){true, MEMBER_REMOVE, member->raft_id};
        }
    }
    return (struct members_step){.is_due = false};
}

static struct members_step step_add(const struct consensus_members *members,
                                    const struct members_view *view)
{
    for (uint32_t i = 0; i < view->nodes_count; i++) {
        const struct members_node *node = &view->nodes[i];
        if (node->raft_id == 0 || !node->reachable || node->unwanted ||
            consensus_is_member(members, node->raft_id) || members->count >= NODES_MAX) {
            continue;
        }
        if (members_lives(members, node->id) > 0 ? node->alone : node->wanted) {
            return (struct members_step){true, MEMBER_ADD, node->raft_id};
        }
    }
    for (uint32_t i = 0; i < members->count; i++) {
        if (members->list[i].role == MEMBER_SPARE) {
            return (struct members_step){true, MEMBER_FOLLOW, members->list[i].raft_id};
        }
    }
    return (struct members_step){.is_due = false};
}

/*
 * A standby that has the log. Where its node has a vote in an old life, that one goes first: of 3
 * nodes with one dead both others were needed before, and are in between. Where the number of votes
 * is odd two must be ready, so that it is even for a moment only. The newest comes first: an older
 * one may be left from a `cluster add` that was given up.
 */
static struct members_step step_vote(const struct consensus_members *members,
                                     const struct members_view *view)
{
    const struct consensus_member *newest = NULL;
    uint32_t ready = 0;
    for (uint32_t i = 0; i < members->count; i++) {
        const struct consensus_member *member = &members->list[i];
        if (member->role != MEMBER_STANDBY || !is_near(view, member)) {
            continue;
        }
        const struct consensus_member *old = voter_of(members, consensus_number(member->raft_id));
        if (old == NULL) {
            newest = member;
            ready++;
        } else if (is_spared(members, view, old->raft_id)) {
            return (struct members_step){true, MEMBER_REMOVE, old->raft_id};
        }
    }
    if (ready > 0 && (voters_of(members) % 2 == 0 || ready > 1)) {
        return (struct members_step){true, MEMBER_VOTE, newest->raft_id};
    }
    return (struct members_step){.is_due = false};
}

struct members_step members_next(const struct consensus_members *members,
                                 const struct members_view *view)
{
    struct members_step step = {.is_due = false};
    if (!members->settled) {
        return step;
    }
    step = step_remove(members, view);
    if (!step.is_due) {
        step = step_add(members, view);
    }
    return step.is_due ? step : step_vote(members, view);
}

static bool is_present(const struct members_node *node)
{
    return node != NULL && (node->reachable || node->can_rejoin);
}

struct plan {
    struct members_forced forced;
    uint32_t up;     /* voters that run */
    uint32_t gained; /* further running nodes that get a vote */
};

/*
 * A node that has missed its removal still counts itself as a voter. It may only stand in beside a
 * replaced disk, or else the removed nodes of any shrink could become a second cluster.
 */
static bool may_gain_a_vote(const struct consensus_members *members,
                            const struct members_node *node, bool has_replaced)
{
    return node->reachable && voter_of(members, node->id) == NULL &&
           (node->stands_aside || (has_replaced && members_lives(members, node->id) == 0));
}

/* An old incarnation never votes again, so every quorum of `members` overlaps every new one. */
static struct plan plan_make(const struct consensus_members *members,
                             const struct members_view *view)
{
    struct plan plan = {.forced.is_lossless = true};
    struct members_forced *forced = &plan.forced;
    struct consensus_voters *voters = &forced->voters;
    uint32_t replaced = 0;
    for (uint32_t i = 0; i < members->count; i++) {
        const uint64_t raft_id = members->list[i].raft_id;
        const struct members_node *node = node_of(view, raft_id);
        /* An absent non-voter may have been promoted since, and have committed entries. */
        forced->is_lossless =
            forced->is_lossless && (is_present(node) || MUTANT("forces-too-early"));
        /* The lost disk may have removed this node, and added others. */
        forced->is_lossless = forced->is_lossless &&
                              (node == NULL || !node->knows_more || MUTANT("removed-node-forces"));
        if (members->list[i].role != MEMBER_VOTER) {
            continue;
        }
        voters->raft_ids[voters->count++] = raft_id;
        if (node != NULL && node->reachable && node->raft_id == raft_id) {
            plan.up++;
        } else if (is_present(node) && (!node->reachable || node->stands_aside)) {
            voters->raft_ids[voters->count - 1] = node->raft_id;
            replaced = replaced != 0 ? replaced : node->id;
            forced->awaits_rejoin = forced->awaits_rejoin || !node->reachable;
            plan.gained++;
        } else {
            forced->absent = consensus_number(raft_id);
        }
    }
    forced->all_run = forced->absent == 0;
    forced->absent = forced->all_run ? replaced : forced->absent;
    forced->is_lossless = forced->is_lossless && forced->all_run && 2 * plan.up == voters->count;
    for (uint32_t i = 0; i < view->nodes_count && voters->count % 2 == 0; i++) {
        const bool is_needed = !forced->is_lossless || view->nodes[i].raft_id == view->own_id;
        if (is_needed && may_gain_a_vote(members, &view->nodes[i], replaced != 0)) {
            voters->raft_ids[voters->count++] = view->nodes[i].raft_id;
            plan.gained++;
        }
    }
    return plan;
}

static bool gives_quorum(const struct plan *plan)
{
    return plan->up + plan->gained > plan->forced.voters.count / 2;
}

/*
 * The voters after a shrink that this log may have missed. If it has, the one faulty node has lost
 * that change: from its log, and its marker names the voters, or with its disk. Then only
 * cluster.conf is left to go by.
 */
static struct consensus_members later_members(const struct consensus_members *members,
                                              const struct members_view *view)
{
    struct consensus_members later = {0};
    for (uint32_t i = 0; i < view->lost.count && later.count < NODES_MAX; i++) {
        const uint64_t raft_id = view->lost.raft_ids[i];
        if (members_lives(&later, consensus_number(raft_id)) == 0) {
            later.list[later.count++] =
                (struct consensus_member){.raft_id = raft_id, .role = MEMBER_VOTER};
        }
    }
    if (later.count != 0) {
        return later;
    }
    bool has_new_disk = false;
    for (uint32_t i = 0; i < members->count; i++) {
        const struct consensus_member *member = &members->list[i];
        const struct members_node *node = node_of(view, member->raft_id);
        if (is_present(node) || node == NULL ||
            !members_is_deleted(member->raft_id, node->is_unlisted)) {
            later.list[later.count++] = *member;
        }
        has_new_disk = has_new_disk || (is_present(node) && member->role == MEMBER_VOTER &&
                                        (node->can_rejoin || node->raft_id != member->raft_id));
    }
    return has_new_disk ? later : *members;
}

/* Only this node has the entry, so it must be able to lead. */
static struct members_forced if_electable(const struct plan *plan, const struct members_view *view)
{
    return consensus_voters_have(&plan->forced.voters, view->own_id) ? plan->forced
                                                                     : (struct members_forced){0};
}

struct members_forced members_force(const struct consensus_members *members,
                                    const struct members_view *view)
{
    const struct plan plan = plan_make(members, view);
    if (plan.up > voters_of(members) / 2) {
        return (struct members_forced){0};
    }
    if (gives_quorum(&plan)) {
        return if_electable(&plan, view);
    }
    const struct consensus_members later = later_members(members, view);
    struct plan next = plan_make(&later, view);
    next.forced.is_lossless = false;
    next.forced.absent = next.forced.absent != 0 ? next.forced.absent : plan.forced.absent;
    return gives_quorum(&next) ? if_electable(&next, view) : (struct members_forced){0};
}

/* A replaced machine may have missed this node's removal, or have begun its promotion. */
static bool may_vote_elsewhere(const struct consensus_members *members,
                               const struct members_view *view, const struct members_node *node)
{
    return node->reachable && node->has_log && voter_of(members, node->id) == NULL &&
           (consensus_is_member(members, node->raft_id) ||
            consensus_voters_have(&view->earlier, node->raft_id));
}

/* No node has this incarnation, because the random ones are odd. A leader replaces it as usual. */
static uint64_t vacant_seat(uint32_t number)
{
    return UINT64_C(2) << 32 | number;
}

struct consensus_voters members_unanimous(const struct consensus_members *members,
                                          const struct members_view *view)
{
    for (uint32_t i = 0; i < view->earlier.count; i++) {
        if (!is_present(node_of(view, view->earlier.raft_ids[i]))) {
            return (struct consensus_voters){0};
        }
    }
    struct consensus_voters voters = {0};
    const struct members_node *seated[NODES_MAX];
    for (uint32_t i = 0; i < view->nodes_count; i++) {
        const struct members_node *node = &view->nodes[i];
        if (voter_of(members, node->id) != NULL || may_vote_elsewhere(members, view, node)) {
            seated[voters.count] = node;
            voters.raft_ids[voters.count++] = node->raft_id;
        }
    }
    uint32_t spare = (voters.count - 1) / 2;
    for (uint32_t i = 0; i < voters.count && spare > 0; i++) {
        const struct members_node *node = seated[i];
        const struct consensus_member *old = voter_of(members, node->id);
        if (old != NULL && (old->raft_id != node->raft_id || !node->reachable)) {
            voters.raft_ids[i] = vacant_seat(node->id);
            spare--;
        }
    }
    return spare == 0 ? voters : (struct consensus_voters){0};
}
