/*
 * Divergence: this node's digest differs from a log entry's or from a peer's, so one of the ledgers
 * is wrong. The node rejects new requests and asks all peers for their digests. With a quorum it
 * continues. Against a quorum it preserves its ledger and restarts to fetch another. Until there is
 * a quorum it keeps asking and stays in Raft, so that a returning node can catch up and decide.
 */
#include "node/recovery/recovery.h"
#include "node/request/request.h"

#include "base/system/log.h"

static const char *const PART = "diverge";

enum {
    ASK_AGAIN_MS = 100,     /* a peer may not have reached the seq yet */
    ASK_MS_MAX = 2000,      /* then the question is about the newest seq */
    PEER_ASK_MS = 50,       /* a peer that asks more often gets no answer */
    PEER_DOUBT_MS = 300000, /* a single peer can pause requests once in this time */
    WAIT_LOG_ROUNDS = 15,   /* of ASK_MS_MAX between two log lines */
};

static bool too_soon(uint64_t last_ns, uint64_t now_ns, uint32_t rest_ms)
{
    return last_ns != 0 && now_ns - last_ns < (uint64_t)rest_ms * 1000000;
}

/* The ledger thread commits only what Raft has flushed, and `missing` needs every record. */
static void repair_try(struct node *node, bool last)
{
    const uint64_t stored = consensus_last_stored(node->consensus);
    if (!last && stored < consensus_last_applied(node->consensus)) {
        return;
    }
    ledger_thread_stored(node->ledger_thread, stored);
    ledger_thread_stop(node->ledger_thread);
    node_give_up(node);
    struct position position = ledger_thread_position(node->ledger_thread);
    struct consensus_manifest manifest = {
        .index = position.index, .seq = position.seq, .digest = position.digest};
    /* The log of a node whose state was copied may have another entry there, not committed. */
    if (consensus_last_applied(node->consensus) >= position.index) {
        manifest.term = consensus_term_at(node->consensus, position.index);
    }
    damage_log_note(node);
    if (datadir_needs_state_write(node->dir, &manifest) != STATUS_OK) {
        fail_stop(EXIT_DISK, PART, "cannot write the marker file `needs-state`: check the disk");
    }
    node_restart(node);
}

void diverge_outvoted(struct node *node, const char *what)
{
    struct divergence *divergence = &node->divergence;
    if (divergence->outvoted) {
        return;
    }
    log_error(PART,
              "%s differs from the majority's: restarting to fetch the ledger from a peer. Check "
              "this machine's disk and memory",
              what);
    divergence->asking = true;
    divergence->outvoted = true;
    divergence->deadline_ns = clock_monotonic_ns(node->clock) + (uint64_t)ASK_MS_MAX * 1000000;
    atomic_store(&node->admission.comparing, true);
    repair_try(node, false);
}

static void decide(struct node *node)
{
    struct divergence *divergence = &node->divergence;
    const uint32_t majority = node_voters(node) / 2 + 1;
    if (divergence->agreed >= majority) {
        diverge_outvoted(node, "this node's ledger");
        return;
    }
    if (divergence->same < majority) {
        return;
    }
    log_warn(PART, "digest at seq %llu: this node agrees with the majority and continues",
             (unsigned long long)divergence->seq);
    if (divergence->against_leader) {
        metric_set(&node->metrics, METRIC_WRONG_RESULT_TIME,
                   (uint64_t)clock_wall_ns(node->clock) / 1000000000);
    }
    *divergence = (struct divergence){.settled_seq = divergence->seq};
    atomic_store(&node->admission.comparing, false);
}

static void ask_again(struct node *node, uint64_t now_ns)
{
    struct divergence *divergence = &node->divergence;
    const struct link_item item = {
        .kind = LINK_DIGEST_ASK, .seq = divergence->seq, .digest = divergence->ours};
    divergence->asked_ns = now_ns;
    for (uint32_t i = 0; i < node->peers_count; i++) {
        if ((divergence->answered >> i & 1) == 0) {
            peer_item(node, node->peers[i].id, &item);
        }
    }
}

static void ask(struct node *node, uint64_t seq, const struct digest *ours)
{
    struct divergence *divergence = &node->divergence;
    const uint64_t now_ns = clock_monotonic_ns(node->clock);
    *divergence = (struct divergence){.asking = true,
                                      .against_leader = divergence->against_leader,
                                      .rounds = divergence->rounds + 1,
                                      .seq = seq,
                                      .ours = *ours,
                                      .same = 1,
                                      .deadline_ns = now_ns + (uint64_t)ASK_MS_MAX * 1000000};
    ask_again(node, now_ns);
    decide(node);
}

static bool is_settled(const struct node *node, uint64_t seq)
{
    return seq != 0 && seq <= node->divergence.settled_seq;
}

void diverge_begin(struct node *node, uint64_t seq, const struct digest *ours)
{
    if (is_settled(node, seq)) {
        return;
    }
    node->divergence.against_leader = true;
    atomic_store(&node->admission.comparing, true);
    if (!node->divergence.asking) {
        log_error(PART, "the state at seq %llu differs from the leader's: comparing with the peers",
                  (unsigned long long)seq);
        ask(node, seq, ours);
    }
}

/* One peer's word is no evidence, so it can pause requests only once in a while. */
static void peer_differs(struct node *node, struct peer_state *peer, uint64_t seq,
                         const struct digest *ours)
{
    const uint64_t now_ns = clock_monotonic_ns(node->clock);
    if (node->divergence.asking || is_settled(node, seq)) {
        return;
    }
    if (!too_soon(peer->doubted_ns, now_ns, PEER_DOUBT_MS)) {
        peer->doubted_ns = now_ns;
        atomic_store(&node->admission.comparing, true);
    }
    log_warn(PART, "node %u has a different digest at seq %llu: comparing with all peers", peer->id,
             (unsigned long long)seq);
    node->divergence.against_leader = peer->id == node->leader;
    ask(node, seq, ours);
}

void diverge_on_ask(struct node *node, uint32_t id, const struct link_item *item)
{
    const uint64_t now_ns = clock_monotonic_ns(node->clock);
    struct peer_state *peer = node_peer(node, id);
    assert(peer != NULL);
    if (too_soon(peer->asked_ns, now_ns, PEER_ASK_MS)) {
        return;
    }
    peer->asked_ns = now_ns;
    ledger_thread_ask_digest(node->ledger_thread, item->seq, id, &item->digest);
}

void diverge_on_digest(struct node *node, uint32_t id, uint64_t seq, bool known,
                       const struct digest *ours, const struct digest *theirs)
{
    struct peer_state *peer = node_peer(node, id);
    assert(peer != NULL);
    struct link_item item = {.kind = LINK_DIGEST_TELL, .seq = seq, .known = known};
    if (known) {
        item.digest = *ours;
    }
    peer_item(node, id, &item);
    if (known && !digest_equal(ours, theirs)) {
        peer_differs(node, peer, seq, ours);
    }
}

void diverge_on_status(struct node *node, uint32_t id, const struct link_status *status)
{
    const struct position position = ledger_thread_position(node->ledger_thread);
    if (status->seq == position.seq && !digest_equal(&status->digest, &position.digest)) {
        peer_differs(node, node_peer(node, id), position.seq, &position.digest);
    }
}

void diverge_on_tell(struct node *node, uint32_t peer, const struct link_item *item)
{
    struct divergence *divergence = &node->divergence;
    if (!divergence->asking || divergence->outvoted || item->seq != divergence->seq ||
        !item->known) {
        return;
    }
    /* An answer to an earlier question about the same seq may come now. */
    const struct peer_state *state = node_peer(node, peer);
    assert(state != NULL);
    const uint32_t voice = (uint32_t)1 << (state - node->peers);
    if ((divergence->answered & voice) != 0) {
        return;
    }
    divergence->answered |= voice;
    bool same = digest_equal(&item->digest, &divergence->ours);
    if (divergence->rounds <= 1) {
        log_warn(PART, "node %u has %s digest at seq %llu", peer, same ? "the same" : "a different",
                 (unsigned long long)item->seq);
    }
    divergence->same += same ? 1 : 0;
    divergence->other += same ? 0 : 1;
    if (!same && divergence->other == 1) {
        divergence->theirs = item->digest;
    }
    if (!same && digest_equal(&item->digest, &divergence->theirs)) {
        divergence->agreed++;
    }
    decide(node);
}

/* A node that lacks entries must not ask about its own position: others may lack them too. */
static void no_majority(struct node *node)
{
    const struct divergence *divergence = &node->divergence;
    if (divergence->seq > 0 && digest_equal(&divergence->ours, &(struct digest){0})) {
        fail_stop(EXIT_DIVERGED, PART,
                  "this ledger has not reached seq %llu, which the log contains, and no majority "
                  "agrees on it: stopping. No ledger is replaced until enough nodes are up",
                  (unsigned long long)divergence->seq);
    }
    if (divergence->rounds % WAIT_LOG_ROUNDS == 1) {
        log_error(
            PART,
            "the state at seq %llu differs between nodes, and no majority agrees (same=%u "
            "other=%u): start all nodes so that they can decide (docs/operations/recovery.md)",
            (unsigned long long)divergence->seq, divergence->same, divergence->other);
    }
    const struct position position = ledger_thread_position(node->ledger_thread);
    ask(node, position.seq, &position.digest);
}

void diverge_tick(struct node *node, uint64_t now_ns)
{
    const struct divergence *divergence = &node->divergence;
    if (!divergence->asking) {
        return;
    }
    if (divergence->outvoted) {
        repair_try(node, now_ns >= divergence->deadline_ns);
    } else if (now_ns >= divergence->deadline_ns) {
        no_majority(node);
    } else if (!too_soon(divergence->asked_ns, now_ns, ASK_AGAIN_MS)) {
        ask_again(node, now_ns);
    }
}
