/*
 * A node that has rejoined, or must rejoin, gets its vote from a leader. If a voter is absent too,
 * there is no quorum to elect one. On the operator's command, the node with the longest reachable
 * log then gives the vote itself (members_force). Entries that only absent nodes have are lost.
 * Where nothing can be lost, as when one of two voters has a new disk, an intact voter needs no
 * command.
 */
#include "node/recovery/recovery.h"

#include "base/mutant.h"
#include "base/system/log.h"
#include "node/policy/members.h"

static const char *const PART = "members";

struct promote {
    struct members_forced plan; /* {0}: this node can force nothing */
    uint64_t since_ns;          /* the plan has been possible since then */
    uint64_t seen_term;         /* the highest one before peers were asked to leave it; 0: none */
};

void promote_open(struct node *node)
{
    node->promote = node_state_new(node, sizeof(*node->promote));
}

/* After a state transfer, the log is behind the ledger until a leader sends its snapshot. */
static bool is_log_behind(const struct node *node)
{
    return consensus_last_index(node->consensus) <
           ledger_thread_position(node->ledger_thread).index;
}

/* The end of the log, or of the one that this node would begin at its ledger. */
static struct consensus_end end_of(const struct node *node)
{
    const struct position position = ledger_thread_position(node->ledger_thread);
    return is_log_behind(node) && consensus_last_index(node->consensus) != 0
               ? (struct consensus_end){position.term, position.index}
               : consensus_stored_end(node->consensus);
}

static bool can_rejoin(const struct node *node, const struct peer_state *peer)
{
    const struct rejoin_ask *ask = rejoin_ask_of(node, peer);
    return ask != NULL && (ask->flags & (ASKER_IS_FAULTY | ASKER_IS_COPY)) != 0 &&
           (ask->flags & ASKER_CAN_RESUME) == 0;
}

/* A quarantined node sends no state, so one whose ledger is ahead must first rejoin or resume. */
static bool awaits_ledger(const struct node *node)
{
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        if ((can_rejoin(node, peer) || resume_is_allowed(node, peer)) &&
            peer->log.ask.index > end_of(node).index) {
            return true;
        }
    }
    return false;
}

/* A node that has just rejoined has no log. Returns the index of such a node's ledger, if that is
 * ahead of this log and would so pass over the entries that follow it, or else 0. */
static uint64_t ledger_to_fetch(const struct node *node, uint64_t now_ns)
{
    uint64_t index = 0;
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        if (peer_is_heard(peer, now_ns) && peer->log.end.index == 0 && peer->status.index > index) {
            index = peer->status.index;
        }
    }
    return index > end_of(node).index ? index : 0;
}

static uint32_t running_count(const struct node *node, const struct consensus_voters *voters)
{
    const uint64_t now_ns = clock_monotonic_ns(node->clock);
    uint32_t count = consensus_voters_have(voters, datadir_identity(node->dir)->raft_id);
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        count += peer_reachable(peer, now_ns) && consensus_voters_have(voters, peer->log.raft_id);
    }
    return count;
}

/* Is this a non-voter whose entries after `end` are uncommitted, or also on a running voter? */
static bool only_follows(const struct node *node, const struct peer_state *peer,
                         struct consensus_end end)
{
    const struct peer_log *log = &peer->log;
    return peer->history.report.run != 0 && log->voters.count != 0 &&
           !consensus_voters_have(&log->voters, log->raft_id) &&
           2 * running_count(node, &log->voters) >= log->voters.count &&
           log->committed.index <= end.index && log->committed.term <= end.term;
}

/*
 * A non-voter's entry could outrank what the intact voter still commits with the old machine. The
 * original of a copy may still be sound, and `moved` would keep its vote.
 */
static bool is_automatic(const struct node *node, const struct members_forced *plan)
{
    return plan->is_lossless && node->votes && rejoin_copy(node) == 0 && !is_log_behind(node);
}

static bool is_passed_over(const struct node *node, const struct members_forced *plan,
                           const struct peer_state *peer)
{
    return is_automatic(node, plan) && promote_vouches(node, peer) &&
           only_follows(node, peer, end_of(node));
}

/* Of equal logs, the one with the lowest node number counts as the longest. */
static bool has_longest_log(const struct node *node, const struct members_forced *plan,
                            uint64_t now_ns)
{
    const struct consensus_end own = end_of(node);
    bool is_longest = ledger_thread_position(node->ledger_thread).index <= own.index;
    for (uint32_t i = 0; i < node->peers_count && !MUTANT("any-log-promotes"); i++) {
        const struct peer_state *peer = &node->peers[i];
        const bool is_longer = is_log_behind(node)   ? peer->log.end.index >= own.index
                               : peer->id < node->id ? !consensus_end_before(&peer->log.end, &own)
                                                     : consensus_end_before(&own, &peer->log.end);
        const bool is_ahead = peer->log.end.index != 0 && peer->status.index > own.index;
        const bool counts = is_longer && !is_passed_over(node, plan, peer);
        is_longest = is_longest && !(peer_reachable(peer, now_ns) && (counts || is_ahead));
    }
    return is_longest;
}

/* A process remembers every node that it has met, also one that was removed long ago. */
static bool may_be_member(const struct node *node, uint32_t id, const struct peer_state *peer)
{
    struct consensus_members members;
    consensus_members(node->consensus, &members);
    const struct consensus_end stored = consensus_stored_end(node->consensus);
    const bool is_outdated = members.index < peer->log.members_index &&
                             (members.settled || !consensus_end_before(&peer->log.end, &stored));
    return config_node(node->config, id) != NULL ||
           (members_lives(&members, id) != 0 && !is_outdated);
}

bool promote_vouches(const struct node *node, const struct peer_state *peer)
{
    const uint64_t now_ns = clock_monotonic_ns(node->clock);
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *other = &node->peers[i];
        const bool knows_more = consensus_end_before(&peer->log.end, &other->log.end) &&
                                !only_follows(node, other, peer->log.end);
        if (peer_reachable(other, now_ns)
                ? knows_more
                : rejoin_ask_of(node, other) == NULL &&
                      (knows_more || may_be_member(node, other->id, peer))) {
            return false;
        }
    }
    return true;
}

/* The voters after the newest change that a running node has lost and this log lacks, if any. */
static struct consensus_voters lost_voters(const struct node *node, uint64_t now_ns)
{
    struct lost_change newest = short_log_lost_change(node);
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        if (peer_reachable(peer, now_ns) && consensus_end_before(&newest.at, &peer->log.lost.at)) {
            newest = peer->log.lost;
        }
    }
    const struct consensus_end stored = consensus_stored_end(node->consensus);
    return consensus_end_before(&stored, &newest.at) ? newest.after : (struct consensus_voters){0};
}

static struct consensus_voters earlier_voters(const struct node *node, uint64_t committed_index,
                                              uint64_t now_ns)
{
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        if (peer_reachable(peer, now_ns) && peer->log.members_index > committed_index) {
            return (struct consensus_voters){0};
        }
    }
    return consensus_committed_voters(node->consensus);
}

static struct members_forced plan_make(const struct node *node, uint64_t now_ns)
{
    if (node_leader_is_known(node, now_ns) || !told_takes_part(node) || end_of(node).index == 0) {
        return (struct members_forced){0};
    }
    struct members_view view = {.own_id = datadir_identity(node->dir)->raft_id,
                                .lost = lost_voters(node, now_ns)};
    view.nodes[view.nodes_count++] = (struct members_node){
        .id = node->id, .raft_id = view.own_id, .reachable = true, .stands_aside = !node->votes};
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        view.nodes[view.nodes_count++] =
            (struct members_node){.id = peer->id,
                                  .raft_id = peer->log.raft_id,
                                  .reachable = peer_reachable(peer, now_ns),
                                  .stands_aside = peer->log.stands_aside,
                                  .can_rejoin = can_rejoin(node, peer),
                                  .knows_more = peer_reachable(peer, now_ns) && !peer->log.vouches,
                                  .is_unlisted = config_node(node->config, peer->id) == NULL,
                                  .has_log = peer->log.end.index != 0};
    }
    struct consensus_members members;
    consensus_members(node->consensus, &members);
    struct members_forced plan = members_force(&members, &view);
    const bool awaits = awaits_ledger(node);
    plan.awaits_rejoin = plan.awaits_rejoin || awaits;
    plan.is_lossless = plan.is_lossless && !awaits && ledger_to_fetch(node, now_ns) == 0;
    if (is_automatic(node, &plan)) {
        view.earlier = earlier_voters(node, members.index, now_ns);
        const struct consensus_voters voters = members_unanimous(&members, &view);
        plan.is_lossless = voters.count != 0;
        plan.voters = plan.is_lossless ? voters : plan.voters;
    }
    return has_longest_log(node, &plan, now_ns) ? plan : (struct members_forced){0};
}

static bool has_lasted(const struct node *node, uint64_t ms)
{
    return clock_monotonic_ns(node->clock) - node->promote->since_ns >= ms * 1000000;
}

static bool needs_no_command(const struct node *node)
{
    return is_automatic(node, &node->promote->plan);
}

/* A permission must be for an absent voter. Only if there is none may it be for an old disk. */
static bool is_permitted(struct node *node, uint64_t now_ns)
{
    const struct peer_state *peer = node_peer(node, waiver_node(node));
    const struct members_forced *plan = &node->promote->plan;
    if (plan->absent == 0 || peer == NULL) {
        return false;
    }
    const bool is_up = peer_reachable(peer, now_ns);
    const bool is_replaced = is_up ? peer->log.stands_aside : can_rejoin(node, peer);
    return peer->id == plan->absent || (is_replaced ? plan->all_run : !is_up);
}

/* A permission for a copy's log does not end the wait for an absent voter, and must not hide it. */
uint32_t promote_awaited(struct node *node)
{
    const bool waits =
        !is_permitted(node, clock_monotonic_ns(node->clock)) && !needs_no_command(node);
    const struct members_forced *plan = &node->promote->plan;
    /* An intact voter may be about to act without the command. */
    const uint64_t periods = plan->is_lossless && !node->votes ? 2 : 1;
    return waits && has_lasted(node, periods * RESUME_AFTER_MS) ? plan->absent : 0;
}

static bool is_silent(struct node *node, uint32_t id, uint64_t now_ns)
{
    const struct peer_state *peer = node_peer(node, id);
    return id != node->id &&
           (peer == NULL || (!peer_reachable(peer, now_ns) && rejoin_ask_of(node, peer) == NULL));
}

uint32_t promote_needed(struct node *node, uint64_t now_ns)
{
    const struct consensus_voters voters = consensus_voters(node->consensus);
    if (!node->promote->plan.all_run || 2 * running_count(node, &voters) != voters.count) {
        return 0;
    }
    struct consensus_members members;
    consensus_members(node->consensus, &members);
    const struct consensus_voters earlier = earlier_voters(node, members.index, now_ns);
    for (uint32_t i = 0; i < earlier.count; i++) {
        if (is_silent(node, consensus_number(earlier.raft_ids[i]), now_ns)) {
            return consensus_number(earlier.raft_ids[i]);
        }
    }
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const uint32_t id = node->peers[i].id;
        if (is_silent(node, id, now_ns) &&
            (members_lives(&members, id) != 0 || config_node(node->config, id) != NULL)) {
            return id;
        }
    }
    return 0;
}

static bool is_due(struct node *node, uint64_t now_ns)
{
    return needs_no_command(node) ? has_lasted(node, RESUME_AFTER_MS)
                                  : is_permitted(node, now_ns) && has_lasted(node, PEER_SILENT_MS);
}

bool promote_admits(struct node *node, const struct peer_state *asker)
{
    return can_rejoin(node, asker) && is_due(node, clock_monotonic_ns(node->clock));
}

/* The plan counts on the log's newest members, and the file `members` has only committed ones. */
static void log_restart(struct node *node)
{
    struct buffer file;
    buffer_init(&file, LINK_FRAME_BYTES_MAX);
    consensus_members_pending(node->consensus, &file);
    resume_run(node, 0, (struct text){(const char *)file.data, file.size});
    buffer_deinit(&file);
}

/* If it does not, takes the next step towards that, which may restart the node. */
static bool log_reaches_ledgers(struct node *node, uint32_t sender, uint64_t now_ns)
{
    const struct consensus_end ahead = {.index = ledger_to_fetch(node, now_ns)};
    if (ahead.index != 0) {
        log_info(PART, "a node without a log has the state at raft index %llu: fetching it",
                 (unsigned long long)ahead.index);
        damage_fetch_offered(node, &ahead);
    }
    if (!is_log_behind(node)) {
        return true;
    }
    const uint64_t term = ledger_thread_position(node->ledger_thread).term;
    if (term <= consensus_term(node->consensus)) {
        log_restart(node);
    } else if (consensus_raise_term(node->consensus, sender, term)) {
        node->gossip_at_ns = 0;
    }
    return false;
}

uint64_t promote_wanted_term(const struct node *node)
{
    const uint64_t seen_term = node->promote->seen_term;
    return seen_term != 0 && needs_no_command(node) ? consensus_forced_term(seen_term) : 0;
}

/*
 * Asks the other voters to enter a term above the forced entry's. What they commit with a replaced
 * machine after their last report then outranks that entry. This node enters the term first, so
 * that a later `proceed` here outranks them in turn.
 */
static bool voters_have_left(struct node *node, uint64_t term)
{
    if (term > promote_wanted_term(node)) {
        node->promote->seen_term = term;
        node->gossip_at_ns = 0;
    }
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_log *log = &node->peers[i].log;
        if (consensus_voters_have(&node->promote->plan.voters, log->raft_id) &&
            log->end.index != 0 && log->term != promote_wanted_term(node)) {
            (void)consensus_raise_term(node->consensus, node->peers[i].id,
                                       promote_wanted_term(node));
            return false;
        }
    }
    return true;
}

void promote_tick(struct node *node, uint64_t now_ns)
{
    struct promote *promote = node->promote;
    const struct members_forced before = promote->plan;
    promote->plan = plan_make(node, now_ns);
    promote->seen_term = node_leader_is_known(node, now_ns) ? 0 : promote->seen_term;
    if (before.is_lossless != promote->plan.is_lossless ||
        (before.absent == 0 && !before.is_lossless)) {
        promote->since_ns = now_ns;
    }
    if (!is_due(node, now_ns) || promote->plan.awaits_rejoin) {
        return;
    }
    uint64_t term = consensus_term(node->consensus);
    uint32_t sender = promote->plan.absent; /* the last node of a shrink hears nobody */
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        if (peer_reachable(peer, now_ns)) {
            sender = peer->id;
            term = peer->status.term > term ? peer->status.term : term;
        }
    }
    if (needs_no_command(node)) {
        if (!voters_have_left(node, term)) {
            return;
        }
        term = promote->seen_term;
    }
    /* A voter can force an entry at the same moment as a non-voter. Their terms must differ. */
    term += node->votes ? 0 : RAFT_FORCED_GAP / 2;
    if (!log_reaches_ledgers(node, sender, now_ns) ||
        !consensus_force_voters(node->consensus, &promote->plan.voters, sender, term)) {
        return;
    }
    if (needs_no_command(node)) {
        log_warn(PART, "half of the voters have lost their disks, and the others have every entry: "
                       "changing the voters without a leader");
    } else {
        log_warn(PART,
                 "going on without node %u: the running nodes get their votes without a leader. "
                 "Payments that only absent nodes and replaced disks had are lost",
                 waiver_node(node));
    }
    *promote = (struct promote){0};
}
