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

/* An old incarnation never votes again, so every old quorum overlaps every new one. */
struct members_forced members_force(const struct consensus_members *members,
                                    const struct members_view *view)
{
    struct members_forced forced = {.is_lossless = true};
    struct consensus_voters *voters = &forced.voters;
    uint32_t up = 0;
    uint32_t gained = 0;
    uint32_t replaced = 0;
    for (uint32_t i = 0; i < members->count; i++) {
        const uint64_t raft_id = members->list[i].raft_id;
        const struct members_node *node = node_of(view, raft_id);
        /* An absent non-voter may have been promoted since, and have committed entries. */
        forced.is_lossless = forced.is_lossless && (is_present(node) || MUTANT("forces-too-early"));
        /* The lost disk may have removed this node, and added others. */
        forced.is_lossless = forced.is_lossless &&
                             (node == NULL || !node->knows_more || MUTANT("removed-node-forces"));
        if (members->list[i].role != MEMBER_VOTER) {
            continue;
        }
        voters->raft_ids[voters->count++] = raft_id;
        if (node != NULL && node->reachable && node->raft_id == raft_id) {
            up++;
        } else if (is_present(node) && (!node->reachable || node->stands_aside)) {
            voters->raft_ids[voters->count - 1] = node->raft_id;
            replaced = replaced != 0 ? replaced : node->id;
            forced.awaits_rejoin = forced.awaits_rejoin || !node->reachable;
            gained++;
        } else {
            forced.absent = consensus_number(raft_id);
        }
    }
    const bool has_quorum = up > voters->count / 2;
    forced.all_run = forced.absent == 0;
    forced.is_lossless = forced.is_lossless && forced.all_run && 2 * up == voters->count;
    for (uint32_t i = 0; i < view->nodes_count && voters->count % 2 == 0; i++) {
        const struct members_node *node = &view->nodes[i];
        if (node->reachable && node->stands_aside && voter_of(members, node->id) == NULL &&
            !forced.is_lossless) {
            voters->raft_ids[voters->count++] = node->raft_id;
            gained++;
        }
    }
    const bool helps = !has_quorum && up + gained > voters->count / 2;
    forced.absent = !helps ? 0 : forced.absent != 0 ? forced.absent : replaced;
    return forced;
}
