/*
 * Divergence: this node's digest differs from a log entry's or from a peer's, so one of the ledgers
 * is wrong. The node rejects new requests and asks all peers for their digests. With a quorum it
 * continues. Against a quorum it preserves its ledger and restarts to fetch another. Until there is
 * a quorum it keeps asking and stays in Raft, so that a returning node can catch up and decide.
 */
#include "node/recovery/poll.h"
#include "node/recovery/recovery.h"
#include "node/request/request.h"

#include "base/mutant.h"
#include "base/system/log.h"

static const char *const PART = "diverge";

enum {
    ASK_AGAIN_MS = 100,     /* a peer may not have reached the seq yet */
    ASK_MS_MAX = 2000,      /* then the question is about the newest seq */
    PEER_ASK_MS = 50,       /* a peer that asks more often gets no answer */
    PEER_DOUBT_MS = 300000, /* a single peer can pause requests once in this time */
    WAIT_LOG_ROUNDS = 15,   /* of ASK_MS_MAX between two log lines */
};

struct divergence {
    struct diverge_status status;
    bool against_leader;   /* if a quorum agrees with this node, the leader's results were wrong */
    uint64_t settled_seq;  /* a quorum has confirmed this ledger up to here */
    struct peer_poll poll; /* its question has the seq and this node's digest */
    struct digest theirs;  /* the first other digest; the votes for it are POLL_OTHER */
    uint64_t asked_ns;
    uint64_t deadline_ns;
    uint64_t peer_asked_ns[NODES_MAX];    /* when each peer last asked for a digest; 0: never */
    uint64_t peer_differed_ns[NODES_MAX]; /* when its digest last paused requests */
};

void diverge_open(struct node *node)
{
    node->diverge = node_state_new(node, sizeof(*node->diverge));
}

struct diverge_status diverge_status(const struct node *node)
{
    return node->diverge->status;
}

static bool too_soon(uint64_t last_ns, uint64_t now_ns, uint32_t rest_ms)
{
    return last_ns != 0 && now_ns - last_ns < (uint64_t)rest_ms * 1000000;
}

void diverge_give_up(struct node *node)
{
    ledger_thread_stored(node->ledger_thread, consensus_last_stored(node->consensus));
    ledger_thread_stop(node->ledger_thread);
    node_give_up(node);
    struct position position = ledger_thread_position(node->ledger_thread);
    /* Without a seq, the transfer builds a new ledger: this one's rows may be wrong. */
    struct consensus_manifest manifest = {.index = position.index};
    /* The log of a node whose state was copied may have another entry there, not committed. */
    if (consensus_last_applied(node->consensus) >= position.index) {
        manifest.term = consensus_term_at(node->consensus, position.index);
    }
    damage_log_note(node);
    if (datadir_needs_state_write(node->dir, &manifest) != STATUS_OK) {
        fail_stop(EXIT_DISK, PART, "cannot write the marker file `needs-state`: check the disk");
    }
}

/* The ledger thread commits only what Raft has flushed, and `missing` needs every record. */
static void repair_try(struct node *node, bool last)
{
    if (!last && MUTANT("outvoted-lingers")) {
        return;
    }
    if (last || consensus_last_stored(node->consensus) >= consensus_last_applied(node->consensus)) {
        diverge_give_up(node);
        node_restart(node);
    }
}

void diverge_outvoted(struct node *node, const char *what)
{
    struct divergence *divergence = node->diverge;
    if (divergence->status.outvoted) {
        return;
    }
    log_error(PART,
              "%s differs from the majority's: restarting to fetch the ledger from a peer. Check "
              "this machine's disk and memory",
              what);
    divergence->status.asking = true;
    divergence->status.outvoted = true;
    divergence->deadline_ns = clock_monotonic_ns(node->clock) + (uint64_t)ASK_MS_MAX * 1000000;
    atomic_store(&node->admission.comparing, true);
    repair_try(node, false);
}

static void decide(struct node *node)
{
    struct divergence *divergence = node->diverge;
    if (poll_has_quorum(node, &divergence->poll, POLL_OTHER)) {
        diverge_outvoted(node, "this node's ledger");
        return;
    }
    if (!poll_has_quorum(node, &divergence->poll, POLL_SAME)) {
        return;
    }
    log_warn(PART, "digest at seq %llu: this node agrees with the majority and continues",
             (unsigned long long)divergence->poll.question.seq);
    if (divergence->against_leader) {
        metric_set(&node->metrics, METRIC_WRONG_RESULT_TIME,
                   (uint64_t)clock_wall_ns(node->clock) / 1000000000);
    }
    divergence->status = (struct diverge_status){0};
    divergence->against_leader = false;
    divergence->settled_seq = divergence->poll.question.seq;
    atomic_store(&node->admission.comparing, false);
}

static void ask(struct node *node, uint64_t seq, const struct digest *ours)
{
    struct divergence *divergence = node->diverge;
    const uint64_t now_ns = clock_monotonic_ns(node->clock);
    const struct link_item question = {.kind = LINK_DIGEST_ASK, .seq = seq, .digest = *ours};
    divergence->status.asking = true;
    divergence->status.rounds++;
    divergence->settled_seq = 0;
    divergence->asked_ns = now_ns;
    divergence->deadline_ns = now_ns + (uint64_t)ASK_MS_MAX * 1000000;
    poll_begin(node, &divergence->poll, &question);
    decide(node);
}

static bool is_settled(const struct node *node, uint64_t seq)
{
    return seq != 0 && seq <= node->diverge->settled_seq;
}

void diverge_begin(struct node *node, uint64_t seq, const struct digest *ours)
{
    if (is_settled(node, seq)) {
        return;
    }
    node->diverge->against_leader = true;
    atomic_store(&node->admission.comparing, true);
    if (!node->diverge->status.asking) {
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
    if (node->diverge->status.asking || is_settled(node, seq)) {
        return;
    }
    if (!too_soon(node->diverge->peer_differed_ns[peer - node->peers], now_ns, PEER_DOUBT_MS)) {
        node->diverge->peer_differed_ns[peer - node->peers] = now_ns;
        atomic_store(&node->admission.comparing, true);
    }
    log_warn(PART, "node %u has a different digest at seq %llu: comparing with all peers", peer->id,
             (unsigned long long)seq);
    node->diverge->against_leader = peer->id == node->leader;
    ask(node, seq, ours);
}

void diverge_on_ask(struct node *node, uint32_t id, const struct link_item *item)
{
    const uint64_t now_ns = clock_monotonic_ns(node->clock);
    struct peer_state *peer = node_peer(node, id);
    assert(peer != NULL);
    if (too_soon(node->diverge->peer_asked_ns[peer - node->peers], now_ns, PEER_ASK_MS)) {
        return;
    }
    node->diverge->peer_asked_ns[peer - node->peers] = now_ns;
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
    struct divergence *divergence = node->diverge;
    if (!divergence->status.asking || divergence->status.outvoted ||
        node_peer(node, peer)->is_guest || item->seq != divergence->poll.question.seq ||
        !item->known) {
        return;
    }
    const bool same = digest_equal(&item->digest, &divergence->poll.question.digest);
    if (poll_count(node, &divergence->poll, POLL_OTHER) == 0) {
        divergence->theirs = item->digest;
    }
    const enum poll_vote other =
        digest_equal(&item->digest, &divergence->theirs) ? POLL_OTHER : POLL_THIRD;
    if (!poll_vote(node, &divergence->poll, peer, same ? POLL_SAME : other)) {
        return; /* a second answer, perhaps to an earlier question about the same seq */
    }
    if (divergence->status.rounds <= 1) {
        log_warn(PART, "node %u has %s digest at seq %llu", peer, same ? "the same" : "a different",
                 (unsigned long long)item->seq);
    }
    decide(node);
}

/* A node that lacks entries must not ask about its own position: others may lack them too. */
static void no_majority(struct node *node)
{
    struct divergence *divergence = node->diverge;
    divergence->status.is_tied = poll_count(node, &divergence->poll, POLL_OTHER) > 0;
    if (divergence->poll.question.seq > 0 &&
        digest_equal(&divergence->poll.question.digest, &(struct digest){0})) {
        fail_stop(EXIT_DIVERGED, PART,
                  "this ledger has not reached seq %llu, which the log contains, and no majority "
                  "agrees on it: stopping. No ledger is replaced until enough nodes are up",
                  (unsigned long long)divergence->poll.question.seq);
    }
    if (divergence->status.rounds % WAIT_LOG_ROUNDS == 1) {
        log_error(PART,
                  "the state at seq %llu differs between nodes, and no majority agrees (same=%u "
                  "other=%u): start all nodes so that they can decide "
                  "(docs/reference/recovery.md#tied-ledgers)",
                  (unsigned long long)divergence->poll.question.seq,
                  poll_count(node, &divergence->poll, POLL_SAME),
                  poll_count(node, &divergence->poll, POLL_OTHER) +
                      poll_count(node, &divergence->poll, POLL_THIRD));
    }
    const struct position position = ledger_thread_position(node->ledger_thread);
    ask(node, position.seq, &position.digest);
}

void diverge_tick(struct node *node, uint64_t now_ns)
{
    struct divergence *divergence = node->diverge;
    if (!divergence->status.asking) {
        return;
    }
    if (divergence->status.outvoted) {
        repair_try(node, now_ns >= divergence->deadline_ns);
    } else if (now_ns >= divergence->deadline_ns) {
        no_majority(node);
    } else if (!too_soon(divergence->asked_ns, now_ns, ASK_AGAIN_MS)) {
        divergence->asked_ns = now_ns;
        poll_repeat(node, &divergence->poll);
    }
}
