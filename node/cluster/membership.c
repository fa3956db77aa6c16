/*
 * The leader takes nodes in and lets them go: looks at the members and the nodes (members.h), and
 * makes the next change. For a node to get its vote it must have the whole log: what is verified
 * meanwhile waits here, for MEMBERS_HOLD_MS and a round trip. The wait grows if that is not enough.
 */
#include "node/cluster/cluster.h"
#include "node/recovery/recovery.h"
#include "node/request/request.h"

#include "base/system/log.h"
#include "node/policy/members.h"

static const char *const PART = "members";

enum { REMOVED_LOOKS = 100 }; /* 10 s */

struct membership {
    uint64_t hold_next_ns;    /* entries are not held again before this time */
    uint64_t hold_ms;         /* of the last hold, if it brought no vote; otherwise 0 */
    uint64_t members_at_ns;   /* the leader's next look at the members */
    bool was_member;          /* this incarnation was a member while this process ran */
    bool removed;             /* it no longer is, so the process stops */
    uint64_t removed_at_ns;   /* the next check for that */
    uint32_t removed_looks;   /* checks in a row in which only one peer said so */
    struct members_wish wish; /* the change that this leader was asked to make */
    uint64_t wish_until_ns;
    pthread_mutex_t lock;           /* of wish_asked */
    struct members_wish wish_asked; /* by a client of this node, and not passed on yet */
};

void membership_open(struct node *node)
{
    node->membership = node_state_new(node, sizeof(*node->membership));
    node->membership->lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
}

bool membership_is_removed(const struct node *node)
{
    return node->membership->removed;
}

/* ---- wishes -------------------------------------------------------------------------------- */

void membership_want(void *data, const struct members_wish *wish)
{
    struct node *node = data;
    pthread_mutex_lock(&node->membership->lock);
    node->membership->wish_asked =
        *wish; /* another one that came at the same time is asked for again */
    pthread_mutex_unlock(&node->membership->lock);
}

void membership_heed(struct node *node, const struct members_wish *wish)
{
    node->membership->wish = *wish;
    node->membership->wish_until_ns =
        clock_monotonic_ns(node->clock) + (uint64_t)MEMBERS_WISH_MS * 1000000;
}

static void wish_pass_on(struct node *node)
{
    pthread_mutex_lock(&node->membership->lock);
    const struct members_wish wish = node->membership->wish_asked;
    node->membership->wish_asked.want = MEMBERS_AS_THEY_ARE;
    pthread_mutex_unlock(&node->membership->lock);
    if (wish.want == MEMBERS_AS_THEY_ARE) {
        return;
    }
    const struct link_item item = {.kind = LINK_MEMBERS, .members = wish};
    if (node->role == ROLE_LEADER) {
        membership_heed(node, &wish);
    } else if (node_peer(node, node->leader) != NULL) {
        peer_item(node, node->leader, &item);
    }
}

static bool is_wished(const struct node *node, enum members_want want, uint32_t id)
{
    for (uint32_t i = 0; i < node->membership->wish.count && node->membership->wish.want == want;
         i++) {
        if (node->membership->wish.nodes[i] == id) {
            return true;
        }
    }
    return false;
}

/* A leader that is to go hands over, to one that stays. */
static void lead_look(struct node *node, uint64_t now_ns)
{
    uint32_t heir =
        node->membership->wish.want == MEMBERS_LEAD ? node->membership->wish.nodes[0] : 0;
    if (is_wished(node, MEMBERS_REMOVE, node->id)) {
        for (uint32_t i = 0; i < node->peers_count; i++) {
            const struct peer_state *peer = &node->peers[i];
            if (peer_reachable(peer, now_ns) && !peer->is_guest &&
                !is_wished(node, MEMBERS_REMOVE, peer->id)) {
                heir = peer->id;
            }
        }
    }
    if (heir != 0 && heir != node->id && consensus_transfer(node->consensus, heir) == STATUS_OK) {
        log_info(PART, "transferring leadership to node %u on request", heir);
    }
}

/* ---- the next change ----------------------------------------------------------------------- */

static struct members_node node_seen(const struct node *node, const struct peer_state *peer,
                                     uint64_t now_ns)
{
    return (struct members_node){.id = peer->id,
                                 .wanted = is_wished(node, MEMBERS_ADD, peer->id),
                                 .unwanted = is_wished(node, MEMBERS_REMOVE, peer->id),
                                 .raft_id = peer->log.raft_id,
                                 .reachable = peer_reachable(peer, now_ns),
                                 .alone = now_ns - peer->log.life_at_ns >=
                                          (uint64_t)MEMBERS_SILENT_MS * 1000000};
}

bool membership_has(const struct node *node, uint32_t id)
{
    struct consensus_members members;
    consensus_members(node->consensus, &members);
    return members_lives(&members, id) > 0;
}

static void change_log(const struct members_step *step)
{
    static const char *const texts[] = {[MEMBER_ADD] = "is being added to the cluster",
                                        [MEMBER_FOLLOW] = "is receiving the log",
                                        [MEMBER_VOTE] = "has caught up and now votes",
                                        [MEMBER_REMOVE] = "is being removed from the cluster"};
    char id[RAFT_ADDRESS_BYTES];
    consensus_address(step->raft_id, id);
    log_info(PART, "node %u %s (raft id %s)", consensus_number(step->raft_id), texts[step->change],
             id);
}

/* The voters change once the last entries have arrived: no more are added for a moment. */
static void hold_begin(struct node *node, uint64_t now_ns)
{
    if (core_held_until(node) == 0 && now_ns >= node->membership->hold_next_ns) {
        const uint64_t last_ms = node->membership->hold_ms;
        const uint64_t hold_ms = last_ms != 0 ? 2 * last_ms : MEMBERS_HOLD_MS + node_trip_ms(node);
        node->membership->hold_ms = hold_ms < MEMBERS_HOLD_MS_MAX ? hold_ms : MEMBERS_HOLD_MS_MAX;
        core_hold(node, now_ns + node->membership->hold_ms * 1000000);
        node->membership->hold_next_ns =
            core_held_until(node) + (uint64_t)MEMBERS_RETRY_MS * 1000000;
    }
}

static void members_look(struct node *node, uint64_t now_ns)
{
    struct consensus_members members;
    consensus_members(node->consensus, &members);
    struct members_view view = {.own_id = datadir_identity(node->dir)->raft_id,
                                .last_index = consensus_last_index(node->consensus)};
    view.nodes[view.nodes_count++] =
        (struct members_node){.id = node->id,
                              .raft_id = view.own_id,
                              .reachable = true,
                              .alone = true,
                              .unwanted = is_wished(node, MEMBERS_REMOVE, node->id)};
    for (uint32_t i = 0; i < node->peers_count; i++) {
        view.nodes[view.nodes_count++] = node_seen(node, &node->peers[i], now_ns);
    }
    const struct members_step step = members_next(&members, &view);
    if (!step.is_due) {
        return;
    }
    const enum status status = consensus_change(node->consensus, step.change, step.raft_id);
    if (status == STATUS_OK) {
        change_log(&step);
        node->membership->hold_ms = node->membership->hold_next_ns = 0;
        core_hold(node, 0);
    } else if (status == STATUS_AGAIN) {
        hold_begin(node, now_ns);
    }
}

/*
 * A log that ends in a later term has every entry that the peer has applied, unless `proceed` gave
 * those entries up. The peer's list of members is then from a history that the cluster has lost.
 */
static bool has_newer_members(const struct node *node, const struct peer_state *peer,
                              const struct consensus_members *members)
{
    const uint64_t term = peer->log.committed.term; /* 0: the peer does not say */
    return peer->log.members_index > members->index &&
           (term == 0 || term >= consensus_stored_end(node->consensus).term);
}

/*
 * Raft sends a node that was removed nothing more, not even that. Two others must say so, or one
 * that nobody contradicts for a while: one peer's word alone ends nobody.
 */
static void removed_look(struct node *node, uint64_t now_ns)
{
    struct consensus_members members;
    consensus_members(node->consensus, &members);
    node->membership->was_member = node->membership->was_member || members.has_self;
    uint32_t out = 0;
    uint32_t in = 0;
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        if (fence_is_refused(node, peer)) {
            out++;
        } else if (peer_reachable(peer, now_ns) && has_newer_members(node, peer, &members)) {
            in += peer->log.lists;
            out += !peer->log.lists;
        }
    }
    const bool knows = members.settled && members.index > 0 && !members.has_self;
    if (!node->membership->was_member || in > 0 || (out == 0 && !knows)) {
        node->membership->removed_looks = 0;
        return;
    }
    node->membership->removed_looks++;
    if (out >= 2 || knows || node->membership->removed_looks >= REMOVED_LOOKS) {
        log_warn(PART, "stopping: this node was removed from the cluster, or was replaced by a "
                       "newer incarnation. To add it again, use `payledgerd join`");
        node->membership->removed = true;
    }
}

void membership_tick(struct node *node, uint64_t now_ns)
{
    wish_pass_on(node);
    if (!node->membership->removed && now_ns >= node->membership->removed_at_ns) {
        node->membership->removed_at_ns = now_ns + (uint64_t)STATUS_PERIOD_MS * 1000000;
        removed_look(node, now_ns);
    }
    if (node->role != ROLE_LEADER || now_ns >= node->membership->wish_until_ns) {
        node->membership->wish.want = MEMBERS_AS_THEY_ARE; /* the next leader is asked anew */
    }
    const bool holds = core_held_until(node) != 0;
    if (holds && (!node->epoch_runs || now_ns >= core_held_until(node))) {
        core_hold(node, 0);
    }
    if (node->epoch_runs &&
        (core_held_until(node) != 0 || now_ns >= node->membership->members_at_ns)) {
        node->membership->members_at_ns = now_ns + (uint64_t)STATUS_PERIOD_MS * 1000000;
        lead_look(node, now_ns);
        members_look(node, now_ns);
    }
    if (core_held_until(node) == 0) {
        core_entries_release(node);
    }
}
