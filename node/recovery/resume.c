/*
 * A node with an unusable log normally rejoins, which needs a quorum without it. If a voter is
 * absent, there may be none. A node whose term and vote are intact can then keep its vote, and
 * resume with a log that counts as torn. log_may_resume says when.
 */
#include "node/recovery/recovery.h"

#include "base/mutant.h"
#include "base/system/log.h"
#include "node/datadir/log_repair.h"
#include "node/policy/members.h"

#include <errno.h>
#include <string.h>

static const char *const PART = "doubt";

/* This log may have missed a shrink that cluster.conf shows. */
static uint32_t voters_kept(const struct node *node)
{
    const struct consensus_voters voters = consensus_voters(node->consensus);
    uint32_t kept = node_voters(node);
    for (uint32_t i = 0; i < voters.count && kept > 1; i++) {
        const uint64_t raft_id = voters.raft_ids[i];
        kept -= members_is_deleted(raft_id,
                                   config_node(node->config, consensus_number(raft_id)) == NULL);
    }
    return kept;
}

/* A node that has just rejoined gets its vote from one that has a log (promote.c). */
static bool could_be_promoted(const struct node *node)
{
    return !node->votes && consensus_last_index(node->consensus) == 0 &&
           ledger_thread_position(node->ledger_thread).index != 0;
}

/* Does a member run that has no log, because it has just rejoined or has a new disk? */
static bool hears_newcomer(const struct node *node, uint64_t now_ns)
{
    struct consensus_members members;
    consensus_members(node->consensus, &members);
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        if (peer_reachable(peer, now_ns) && peer->log.run != 0 && peer->log.end.index == 0 &&
            members_lives(&members, peer->id) != 0) {
            return true;
        }
    }
    return false;
}

struct resume_need resume_need(const struct node *node, uint32_t faulty)
{
    const uint64_t now_ns = clock_monotonic_ns(node->clock);
    const uint32_t quorum = node_voters(node) / 2 + 1;
    uint32_t others = node->votes && node->id != faulty;
    bool has_candidate = false;
    struct resume_need need = {0};
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        const bool is_up = peer_reachable(peer, now_ns);
        if (is_up && peer->status.role == ROLE_LEADER) {
            return need; /* a leader does not resend what the node once acknowledged */
        }
        has_candidate = has_candidate || (is_up && !peer->log.stands_aside && peer->log.term != 0 &&
                                          !peer->log.is_cut_off);
        if (peer->is_guest || peer->id == faulty) {
            continue;
        }
        if (is_up && told_can_vote(peer)) {
            others++;
        } else if (need.absent == 0 ||
                   (!peer->log.stands_aside && config_node(node->config, peer->id) != NULL)) {
            need.absent = peer->id;
            need.facts.is_replaced = peer->log.stands_aside;
        }
    }
    /* A short log may list outdated voters, so its node goes by whether a peer hears a quorum. */
    const bool is_own = faulty == node->id && !MUTANT("short-log-counts-voters");
    const bool is_decisive =
        others + 1 == quorum || (others + 1 < quorum && others + 1 > voters_kept(node) / 2);
    need.facts.is_needed = node->leader == 0 && (is_decisive || (is_own && has_candidate));
    need.facts.has_absent = need.absent != 0;
    need.facts.is_commanded = waiver_node(node) != 0;
    if (node->leader != 0 || need.facts.is_needed || need.absent == 0 || others + 2 != quorum) {
        return need;
    }
    /* A quorum also needs a node without a log, which can report lost entries but not send them. */
    if (faulty != node->id) {
        need.facts.is_needed = could_be_promoted(node);
    } else if (hears_newcomer(node, now_ns)) {
        need.facts.is_needed = need.facts.is_commanded;
        need.lacks_command = !need.facts.is_commanded;
    }
    return need;
}

static struct resume_need need_of(const struct node *node, const struct peer_state *asker)
{
    const struct rejoin_ask *ask = rejoin_ask_of(node, asker);
    if (ask == NULL || ask->term == 0 || asker->is_guest) {
        return (struct resume_need){0};
    }
    struct resume_need need = resume_need(node, asker->id);
    if ((ask->flags & ASKER_HAS_GAP) != 0) {
        /* If this node has missed a growth, the voters that it does not know have the state. */
        need.facts.is_needed =
            need.facts.is_needed && need.facts.has_absent && ask->nodes <= node_voters(node);
    } else {
        need.facts.leader_runs = short_log_led_term(node) >= ask->term;
    }
    return need;
}

bool resume_is_allowed(const struct node *node, const struct peer_state *asker)
{
    const struct resume_need need = need_of(node, asker);
    return log_may_resume(&need.facts);
}

uint32_t resume_awaited(const struct node *node)
{
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct resume_need need = need_of(node, &node->peers[i]);
        if (need.facts.is_needed && !log_may_resume(&need.facts)) {
            return need.absent;
        }
    }
    if (!told_could_resume(node)) {
        return 0;
    }
    const struct resume_need own = resume_need(node, node->id);
    return own.lacks_command ? own.absent : 0;
}

/*
 * Where the log must reach. It need not reach a transferred ledger, and cannot if that has a term
 * which this node never entered.
 */
static struct position position_needed(struct node *node, uint64_t peer_term)
{
    const struct position position = ledger_thread_position(node->ledger_thread);
    /* The ledger has the term of its last command, but its index may be at a later election. */
    struct position exact = position;
    exact.term = peer_term > position.term ? peer_term : position.term;
    if (log_abandon_look(datadir_raft_path(node->dir), &exact, doubt_log_loads(node)).term != 0) {
        return exact;
    }
    return damage_opened_index(node) == 0 ? (struct position){0} : position;
}

uint64_t resume_term(struct node *node, bool *lacks_members)
{
    const struct position position = position_needed(node, 0);
    const struct log_remains remains =
        log_abandon_look(datadir_raft_path(node->dir), &position, doubt_log_loads(node));
    *lacks_members = remains.lacks_members;
    return remains.term;
}

void resume_run(struct node *node, uint64_t peer_term, struct text members)
{
    const char *path = datadir_raft_path(node->dir);
    const bool loads = doubt_log_loads(node);
    const struct position position = position_needed(node, peer_term);
    if (members.size != 0 && !log_members_store(path, members)) {
        fail_stop(EXIT_DISK, PART, "cannot write raft/members: %s", strerror(errno));
    }
    if (log_abandon_look(path, &position, loads).lacks_members) {
        return;
    }
    node_give_up(node);
    if (!log_mark_torn(path) || datadir_log_index_write(node->dir, 0) != STATUS_OK ||
        !log_abandon(path, &position, loads) || datadir_doubt_remove(node->dir) != STATUS_OK) {
        fail_stop(EXIT_DISK, PART, "cannot set the Raft log aside: %s", strerror(errno));
    }
    log_warn(PART, "the other nodes have no quorum: resuming with a log that counts as torn. Any "
                   "unusable segments are in raft/lost-*");
    node_restart(node);
}
