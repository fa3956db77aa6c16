/* Detection of lost writes, corruption and divergence, and what the node does then. */
#ifndef NODE_RECOVERY_H
#define NODE_RECOVERY_H

#include "node/policy/log_verdict.h"
#include "node/state/internal.h"

/* ---- told.c */
void told_open(struct node *node);
/* This node hears its peers, and they may count on it. */
bool told_takes_part(const struct node *node);
/* It stays out only because a peer reports lost entries, and its term and vote are intact. */
bool told_could_resume(const struct node *node);
/* Two processes have the peer's identity. */
bool told_runs_twice(const struct peer_state *peer, uint64_t now_ns);
/* Once raft has loaded its log, before the loop runs. */
void told_begin(struct node *node);
void told_tick(struct node *node);
void told_send(struct node *node, const struct peer_state *peer);
void told_on_log(struct node *node, uint32_t peer, const struct link_log *told);
/* may_hear of consensus; its data is the node. */
bool told_may_hear(void *data, uint32_t peer);
/* True also of a peer that stands aside only because its log lacks its promotion. */
bool told_can_vote(const struct peer_state *peer);
/* may_stand of consensus; its data is the node. */
bool told_may_stand(void *data);
/* on_cut of consensus; its data is the node. */
void told_on_cut(void *data, const struct consensus_end *end);
/* Raft's streams are read unless one of the reasons against it holds. */
void node_pause_peers(struct node *node);

/* ---- fence.c */
void fence_open(struct node *node);
/* Does not return if this node must give way to a quorum with another history. */
void fence_tick(struct node *node, uint64_t now_ns);
void fence_send(struct node *node, const struct peer_state *peer);
/* Sees each item of a peer first. False: no other module may see it. */
bool fence_passes(struct node *node, struct peer_state *peer, const struct link_item *item);
/* Compares the peer's last report again. A new leader can tell more than a follower. */
void fence_compare(struct node *node, struct peer_state *peer);
/* This node's standing by its files, for the connections that it makes before Raft runs. */
struct consensus_standing fence_stored_standing(const struct node *node);
/* on_handshake of consensus; its data is the node. */
void fence_on_handshake(void *data, uint64_t raft_id, const struct consensus_standing *theirs,
                        bool is_replaced);
/* May Raft hear this peer, and may requests be forwarded to it? */
bool fence_admits(const struct node *node, const struct peer_state *peer);
/* Would this node and the peer share a term of another history's era, which their logs lack? */
bool fence_has_other_term(const struct node *node, const struct peer_state *peer);
/* Is the peer running with another history? */
bool fence_peer_differs(const struct node *node, const struct peer_state *peer);
/* Has this incarnation committed other entries? It then has none of this node's later ones. */
bool fence_has_forked(const struct peer_state *peer, uint64_t raft_id);
/* Does it go on in an earlier era, as this node or a peer with its history has found? */
bool fence_is_left_behind(const struct node *node, uint64_t raft_id);
/* Does the peer refuse this incarnation as replaced? */
bool fence_is_refused(const struct node *node, const struct peer_state *peer);
/* A peer that has gone on with another history while this node has no quorum, or 0. */
uint32_t fence_outdated_by(const struct node *node);

/* ---- short_log.c */
void short_log_open(struct node *node);
/* Once Raft has loaded its log, before it hears a peer. */
void short_log_begin(struct node *node);
void short_log_tick(struct node *node);
/* on_change of consensus; its data is the node. */
void short_log_on_change(void *data, const struct voters_change *change);
/* Fills in the fields that the peers' restrictions need. */
void short_log_report(const struct node *node, struct link_log *log);
/* The last term that this process led, or 0. */
uint64_t short_log_led_term(const struct node *node);
bool short_log_is_restricted(const struct node *node);
struct lost_change short_log_lost_change(const struct node *node);
/* A peer remembers a longer log. While the vote is restricted, the log then counts as torn. */
void short_log_tear(struct node *node);

struct short_log_wait {
    uint32_t awaited; /* the node whose log this one waits for, or 0 */
    bool blocks;      /* a quorum is reachable, and has no leader only because of this wait */
};

struct short_log_wait short_log_wait(const struct node *node);
/* Whether the operator has ended that wait. */
bool short_log_proceeds(const struct node *node);
/* Whether this node or a reachable voter has every committed entry that the log may have lost. */
bool short_log_is_covered(const struct node *node);
/* After Raft has closed its log: records a clean stop, unless the vote is still restricted. */
void short_log_close(struct node *node);

/* ---- resume.c */
struct resume_need {
    struct resume_facts facts; /* without can_refill and leader_runs */
    uint32_t absent;           /* the voter of has_absent */
    bool lacks_command;        /* only `proceed` would make the faulty node needed */
};

struct resume_need resume_need(const struct node *node, uint32_t faulty);
/* May this quarantined peer keep its vote, if it has asked for that? */
bool resume_is_allowed(const struct node *node, const struct peer_state *asker);
/* The absent voter for whose sake a peer or this node is not allowed to, or 0. */
uint32_t resume_awaited(const struct node *node);
/* The stored term if resume_run would leave a usable log, or else 0. */
uint64_t resume_term(struct node *node, bool *lacks_members);
/*
 * Once a peer has allowed it, with the ledger open and Raft not. `peer_term` is that of the peer's
 * entry at the ledger's index, or 0. `members` is its file of that name, or empty. Returns only if
 * the node needs the members and has not got them.
 */
void resume_run(struct node *node, uint64_t peer_term, struct text members);

/* ---- rejoin.c */
struct rejoin_answer {
    enum copy_verdict verdict;
    uint64_t term; /* these two are for resume_run */
    struct text members;
};

/* For a quarantined node, with the ledger open and Raft not. It sends the term only once it has
 * waited RESUME_AFTER_MS for a quorum without it. */
struct rejoin_ask rejoin_ask_make(struct node *node);
/* Sets the log aside, and restarts as a new incarnation that `peer` has admitted. */
void rejoin_begin(struct node *node, uint32_t peer, uint64_t ledger_index)
    __attribute__((noreturn));
/* Does not return if the answer lets the node rejoin or resume. */
void rejoin_heed(struct node *node, uint32_t peer, const struct rejoin_ask *ask,
                 const struct rejoin_answer *answer);
struct rejoin_answer rejoin_answer(struct node *node, uint32_t id, const struct rejoin_ask *ask);
/* The request of a peer that is asking now, or NULL. */
const struct rejoin_ask *rejoin_ask_of(const struct node *node, const struct peer_state *peer);
/* A peer that has asked with a copied data directory, and has not taken part since; or 0. */
uint32_t rejoin_copy(const struct node *node);
/* The same, but only if the copy's log ends after `end`. */
uint32_t rejoin_copy_after(const struct node *node, struct consensus_end end);

/* ---- promote.c */
void promote_open(struct node *node);
/* The term that peers must enter before this node acts without a command; 0: none. */
uint64_t promote_wanted_term(const struct node *node);
void promote_tick(struct node *node, uint64_t now_ns);
/* The absent voter without which this node could give the running nodes a quorum, or 0. */
uint32_t promote_awaited(struct node *node);
/* For reports only: an absent non-voter that keeps the intact half of the voters from going on
 * without a command, or 0. */
uint32_t promote_needed(struct node *node, uint64_t now_ns);
/* Whether this node hears every possible member, and no longer log than `peer`'s counts. */
bool promote_vouches(const struct node *node, const struct peer_state *peer);
/* May this quarantined peer rejoin for that, without a leader? */
bool promote_admits(struct node *node, const struct peer_state *asker);

/* ---- waiver.c */
void waiver_open(struct node *node);
void waiver_grant(struct node *node, uint32_t id);
void waiver_tick(struct node *node, uint64_t now_ns);
/* The node that the operator has said to go on without, or 0. */
uint32_t waiver_node(const struct node *node);

/* ---- discarded.c */
/* on_discard of consensus; its data is the node. */
void discarded_log(void *data, uint64_t index, const uint8_t *bytes, size_t size);

/* ---- files.c */
void files_open(struct node *node);
/* Does not return if a file of the data directory is gone or replaced. */
void files_tick(struct node *node, uint64_t now_ns);

/* ---- agreed.c */
/* Digest requests to the ledger thread with this ticket or a higher one are agreed.c's. */
#define AGREED_TICKET (UINT64_C(1) << 32)
void agreed_open(struct node *node);
/* Once the ledger is open, before its thread starts. */
void agreed_begin(struct node *node);
void agreed_on_status(struct node *node, uint32_t id, const struct link_status *status);
void agreed_on_digest(struct node *node, const struct ledger_event *event);
void agreed_tick(struct node *node, uint64_t now_ns);
void agreed_close(struct node *node);
/* on_format of a conversion; its data is the node. */
void agreed_on_format(void *data, uint32_t format);
/* Has a quorum of voters reported this ledger's history up to `seq`, which is applied here? */
bool agreed_covers(const struct node *node, uint64_t seq);
uint64_t agreed_index(const struct node *node);
uint64_t agreed_seq(const struct node *node);
/* Durably records a position of this ledger as agreed, and as the one that the log continues. It
 * waits for the disk, so it is for a start or an operator's command. */
void agreed_store(struct node *node, const struct position *position);
/* The same on another thread. Call it again until it returns true: then the record is durable. */
bool agreed_store_soon(struct node *node, const struct position *position);
/* Ends that thread's write, before another module writes the marker file. */
void agreed_cancel(struct node *node);
/*
 * Finds the newest agreed position up to `durable`, which is committed in the ledger. `theirs` is
 * NULL, or a position that a peer knows to be agreed. False: the data comes from an earlier
 * release, and no agreement is known yet.
 */
bool agreed_position(struct node *node, const struct position *durable,
                     const struct position *theirs, struct position *position);
/* Is the position in this ledger's history up to `durable`? Does not return if that is corrupt. */
bool agreed_is_in_ledger(struct node *node, const struct position *durable,
                         const struct position *position);

/* ---- diverge.c */
struct diverge_status {
    bool asking;     /* the node is comparing its digest with its peers' */
    bool outvoted;   /* it restarts as soon as its ledger is flushed */
    uint32_t rounds; /* questions of this comparison so far */
    bool is_tied;    /* a reachable peer has another digest, and no digest has a quorum */
};
void diverge_open(struct node *node);
struct diverge_status diverge_status(const struct node *node);
/* The log contradicts this ledger, whose digest at seq is `ours`: zeros if it has none. */
void diverge_begin(struct node *node, uint64_t seq, const struct digest *ours);
/* A quorum contradicts `what`. The process restarts to fetch the state, now or at a later tick. */
void diverge_outvoted(struct node *node, const char *what);
/* Stops the ledger thread, and marks the ledger as one to replace. The process must restart. */
void diverge_give_up(struct node *node);
void diverge_on_status(struct node *node, uint32_t peer, const struct link_status *status);
void diverge_on_digest(struct node *node, uint32_t peer, uint64_t seq, bool known,
                       const struct digest *ours, const struct digest *theirs);
void diverge_on_ask(struct node *node, uint32_t peer, const struct link_item *item);
void diverge_on_tell(struct node *node, uint32_t peer, const struct link_item *item);
void diverge_tick(struct node *node, uint64_t now_ns);

/* ---- damage.c */
/* Ends the process unless `read` says that the marker file is intact or absent. Only a corrupt file
 * forbids a restart. Call it right after the read, because it reports errno. */
void damage_require_marker(const char *name, enum status read);
/* This thread is about to write the note needs-state and to end the process; another one that comes
 * here waits for that. Any thread. */
void node_give_up(struct node *node);
/*
 * Before the ledger is given up for a copy: notes up to where raft's log must reach. The log had
 * what this ledger has from it, or a tail of it was lost: after the exchange nothing else would
 * tell. Any thread.
 */
void damage_log_note(struct node *node);
/* Restarts to fetch this state, whose term may be 0. If no peer sends it, the ledger stays. */
void damage_fetch_offered(struct node *node, const struct consensus_end *end)
    __attribute__((noreturn));
/* What the ledger had from the log when it was opened; 0 where all of it was copied. */
uint64_t damage_opened_index(struct node *node);
/* Its data is the node. Any thread; the process restarts to fetch the state, or ends. */
void node_damaged(void *data, const char *what) __attribute__((noreturn));
/* At a start: was the ledger marked as damaged? Then the note needs-state is there afterwards. */
enum exit_status damage_look(struct node *node);
/* Scrubs the ledger for SCRUB_START_MS before the node votes or responds. A node that restarted for
 * an offer and kept its ledger has checked it before. Its time counts from opening_ms, because
 * opening the ledger verifies the indexes. */
void damage_check(struct node *node, bool is_offered, uint64_t opening_ms);

/* ---- contradiction.c */
void contradiction_open(struct node *node);
/* True while a finding of the startup check keeps this node out of the cluster. */
bool contradiction_holds(const struct node *node);
/* The findings that a quorum shares, and that the scrub therefore skips. */
struct scrub_known *contradiction_known(struct node *node);
/* As the scrubber's `doubted`; its data is the node. Any thread, one at a time. */
bool contradiction_doubted(void *data, const struct scrub_finding *finding);
/* Found at a start: the node takes no part before it is clear. */
void contradiction_hold(struct node *node, const struct scrub_finding *finding);
/* Without peers, both calls above block for a rebuild of the ledger. This cancels it. */
void contradiction_stop(struct node *node);
void contradiction_tick(struct node *node, uint64_t now_ns);
void contradiction_on_ask(struct node *node, uint32_t peer, const struct link_item *item);
void contradiction_on_tell(struct node *node, uint32_t peer, const struct link_item *item);

/* ---- doubt.c */
void doubt_open(struct node *node);
/*
 * At a start, with the ledger open and Raft not: repairs and audits the log's files, and reads the
 * markers. Does not return with VERDICT_FETCH. STATUS_IO and STATUS_NO_MEMORY are logged.
 */
enum status MUST_CHECK doubt_audit(struct node *node);
/* Then one of these two, unless the verdict already keeps the node from loading its log. */
void doubt_log_refused(struct node *node);
void doubt_log_loaded(struct node *node);
/* The log or a marker has named peers, and cluster.conf none. */
void doubt_peers_met(struct node *node);
/* The verdict on the facts so far. */
enum log_verdict doubt_verdict(const struct node *node);
/* The verdict if a peer is right that this node's log was longer, and ended in that term. */
enum log_verdict doubt_verdict_if(const struct node *node, uint64_t remembered_term);
/* False if libraft or the audit has found a segment corrupt or missing. */
bool doubt_log_loads(const struct node *node);
/* Where the log ended at the start, as far as it could be read. */
struct consensus_end doubt_log_end(const struct node *node);
/* Up to this raft index the log had what was applied: raft may never cut it there. */
uint64_t doubt_applied_index(struct node *node);
/* Records a verdict that was reached at run time, and restarts into quarantine. */
void doubt_raise(struct node *node, enum log_verdict verdict) __attribute__((noreturn));
/* on_conflict of consensus; its data is the node. */
void doubt_on_conflict(void *data);

#endif
