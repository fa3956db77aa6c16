/*
 * A node with an unusable log normally rejoins, which needs a quorum without it. If a voter is
 * absent, there may be none. A node whose term and vote are intact can then keep its vote, and
 * resume with a log that counts as torn. A running peer allows that if it led the node's last term,
 * and so has every lost entry. Otherwise the absent node may have the only copy, and the operator
 * decides.
 */
#include "node/recovery/recovery.h"

#include "base/system/log.h"
#include "node/datadir/log_repair.h"

#include <errno.h>
#include <string.h>

static const char *const PART = "doubt";

/* The node asks each peer in turn, and an absent one takes PEER_CONNECT_MS. */
enum { ASKS_AGAIN_MS = NODES_MAX * PEER_CONNECT_MS };

struct resume_need resume_need(const struct node *node, uint32_t faulty)
{
    const uint64_t now_ns = clock_monotonic_ns(node->clock);
    const uint32_t quorum = node_voters(node) / 2 + 1;
    uint32_t others = node->votes && node->id != faulty;
    struct resume_need need = {0};
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        const bool is_up = peer_reachable(peer, now_ns);
        if (is_up && peer->status.role == ROLE_LEADER) {
            return need; /* a leader does not resend what the node once acknowledged */
        }
        if (peer->is_guest || peer->id == faulty) {
            continue;
        }
        if (is_up && !peer->log.stands_aside) {
            others++;
        } else if (need.absent == 0 || !peer->log.stands_aside) {
            need.absent = peer->id;
            need.is_replaced = peer->log.stands_aside;
        }
    }
    need.is_needed = others + 1 == quorum && node->leader == 0;
    return need;
}

bool resume_is_allowed(struct node *node, struct peer_state *asker, uint64_t term)
{
    const struct resume_need need = resume_need(node, asker->id);
    if (term == 0 || asker->is_guest || !need.is_needed) {
        return false;
    }
    const bool is_allowed =
        need.absent == 0 || short_log_led_term(node) >= term || asker->log.may_resume;
    asker->log.resume_until_ms = is_allowed ? 0 : clock_monotonic_ms(node->clock) + ASKS_AGAIN_MS;
    return is_allowed;
}

uint32_t resume_awaited(const struct node *node)
{
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_log *log = &node->peers[i].log;
        if (!log->may_resume && clock_monotonic_ms(node->clock) < log->resume_until_ms) {
            const struct resume_need need = resume_need(node, node->peers[i].id);
            return need.is_needed ? need.absent : 0;
        }
    }
    return 0;
}

void resume_proceed(struct node *node)
{
    for (uint32_t i = 0; i < node->peers_count; i++) {
        struct peer_log *log = &node->peers[i].log;
        log->may_resume = log->may_resume || clock_monotonic_ms(node->clock) < log->resume_until_ms;
    }
}

/*
 * Where the log must reach. It need not reach a transferred ledger, and cannot if that has a term
 * which this node never entered.
 */
static struct position position_needed(struct node *node, uint64_t peer_term, bool loads)
{
    const struct position position = ledger_thread_position(node->ledger_thread);
    /* The ledger has the term of its last command, but its index may be at a later election. */
    struct position exact = position;
    exact.term = peer_term > position.term ? peer_term : position.term;
    if (log_abandon_term(datadir_raft_path(node->dir), &exact, loads) != 0) {
        return exact;
    }
    return damage_opened_index(node) == 0 ? (struct position){0} : position;
}

uint64_t resume_term(struct node *node, bool loads)
{
    const struct position position = position_needed(node, 0, loads);
    return log_abandon_term(datadir_raft_path(node->dir), &position, loads);
}

void resume_run(struct node *node, uint64_t peer_term, bool loads)
{
    const char *path = datadir_raft_path(node->dir);
    const struct position position = position_needed(node, peer_term, loads);
    node_give_up(node);
    if (!log_mark_torn(path) || datadir_log_index_write(node->dir, 0) != STATUS_OK ||
        !log_abandon(path, &position, loads) || datadir_doubt_remove(node->dir) != STATUS_OK) {
        fail_stop(EXIT_DISK, PART, "cannot set the Raft log aside: %s", strerror(errno));
    }
    log_warn(PART, "the other nodes have no quorum: resuming with a log that counts as torn. Any "
                   "unusable segments are in raft/lost-*");
    node_restart(node);
}
