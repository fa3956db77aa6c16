/*
 * The door to raft: nothing outside this folder sees raft.h. One thread: the core loop.
 *
 * What it gives: proposals replicated to the disks of a majority and handed to on_apply in log
 * order on every node; the peers' connections (mutual TLS 1.3), over which it also carries the
 * node's own messages (the peer link) and state copies. What it hides: every defect of the library
 * that docs/internals/libraft.md lists.
 *
 * Success of a proposal is known only from on_apply with the entry's own unique id. An error after
 * consensus_propose took an entry is never "failed" but unknown.
 */
#ifndef CONSENSUS_CONSENSUS_H
#define CONSENSUS_CONSENSUS_H

#include "base/crypto/crypto.h"
#include "base/limits.h"
#include "base/net/stream.h"
#include "base/system/metrics.h"

struct consensus;

/* Follows a file's name in the message with which the node stops. */
#define FILE_GONE_TEXT                                                                             \
    "was deleted, moved or replaced while the node ran. Put it back, or see "                      \
    "docs/operations/disk-faults.md#deleted-files"

enum consensus_role { ROLE_FOLLOWER, ROLE_CANDIDATE, ROLE_LEADER };

struct consensus_peer {
    uint32_t id;
    char host[HOST_BYTES_MAX + 1];
    uint16_t port;
};

/* Who this node is, as each handshake says; the data directory keeps it. */
struct consensus_identity {
    struct digest cluster_id;
    uint64_t raft_id;
};

/* How often the voters were changed without a quorum before this term (consensus_force_voters). */
static inline uint32_t consensus_era(uint64_t term)
{
    return term / RAFT_FORCED_TERMS < INT16_MAX ? (uint32_t)(term / RAFT_FORCED_TERMS) : INT16_MAX;
}

/* The oldest release that may run beside this one. Handshakes cannot tell it from 0.6.0. */
#define PEER_RELEASE_OLDEST "0.6.3"

/* What a handshake says about its sender. */
struct consensus_standing {
    uint64_t member_index; /* of its newest committed members if they list it, or else 0 */
    uint32_t era;          /* of its last log entry; before Raft runs, a lower bound */
    bool pays;             /* it is part of a quorum that commits */
};

/* Identifies the log up to an entry, whatever the commands' results were. 0: not known. */
struct consensus_stamp {
    uint64_t id;     /* of the owner's last entry */
    uint64_t seq;    /* of the last command */
    int64_t time_ns; /* of that command */
};

/* A node's id in raft is its number, and in the upper half its life: 0 since `format`, else a
 * random one. A node that may have forgotten something comes back in a new life, as another member.
 */
static inline uint32_t consensus_number(uint64_t raft_id)
{
    return (uint32_t)raft_id;
}

enum { RAFT_ADDRESS_BYTES = 24 };

/* "3", or "3.1804289383": raft wants an address of each member, and no two that are equal. */
void consensus_address(uint64_t raft_id, char address[RAFT_ADDRESS_BYTES]);

/* What raft keeps as its snapshot: the state itself stays in the ledger's own files. */
struct consensus_manifest {
    uint64_t index;
    uint64_t term; /* of the log entry there; 0: not known. raft's own, not in the stored form */
    uint64_t seq;
    struct digest digest;
};

/* An entry of raft's log; of two ends the one of the higher term is further, then the higher index.
 */
struct consensus_end {
    uint64_t term; /* 0: nothing */
    uint64_t index;
};

enum { MEMBERS_MAX = 2 * NODES_MAX }; /* for a moment a node has two lives */

struct consensus_voters {
    uint64_t raft_ids[MEMBERS_MAX];
    uint32_t count;
};

/* A log entry that changes who votes. */
struct voters_change {
    struct consensus_end at;
    uint64_t before_index; /* of the committed entry that named the voters before */
    struct consensus_voters before, after;
};

/* A member's statement that it has not left a term yet. */
struct term_confirmation {
    uint64_t raft_id;
    uint64_t term;
};

struct consensus_callbacks {
    /*
     * A committed entry (of consensus_propose), in log order, each exactly once per run. Never
     * fails: an error stops the node inside. The bytes are borrowed for the call.
     */
    void (*on_apply)(void *data, uint64_t index, const uint8_t *bytes, size_t size);
    /* Role, term or known leader (0: none) changed. Called from the loop, never inside a consensus
     * call of the owner. */
    void (*on_role)(void *data, enum consensus_role role, uint64_t term, uint32_t leader);
    /*
     * raft wants to take a snapshot that covers everything up to index (all handed to on_apply
     * before). The owner makes its state durable there and calls consensus_snapshot_ready(), inside
     * this call or later; raft trims its log only then. May be called inside consensus_propose.
     * A leader's offer cancels a snapshot that still waits, and the next call then replaces it.
     */
    void (*on_snapshot)(void *data, uint64_t index);
    /*
     * raft handed over a snapshot (at start, or installed by the leader). True: the state is at or
     * past it. False: it is behind, and the owner will fetch a copy (it notes that durably and
     * restarts the process; this callback then does not return).
     */
    bool (*on_restore)(void *data, const struct consensus_manifest *manifest);
    /*
     * A leader offers its snapshot in place of this node's log. True: the state is at or past it,
     * and raft may take it. False: it is dropped, and the leader offers it again; the owner fetches
     * the state first, or does not believe that there is one. NULL: each one is taken.
     */
    bool (*on_offer)(void *data, uint32_t peer, const struct consensus_end *end);
    /* A message of a peer on the link, borrowed for the call. False: it is damaged, and the
     * connection that it came on is closed and counted. */
    bool (*on_message)(void *data, uint32_t peer, const uint8_t *bytes, size_t size);
    /* The link to a peer opened or broke (each direction pair counts once: up = can send). */
    void (*on_link)(void *data, uint32_t peer, bool up);
    /*
     * A peer wants a copy of the state. The stream is handed over: the owner sets its callbacks
     * before it returns, and closes it; or closes it at once. The fetching side speaks first.
     */
    void (*on_copy)(void *data, uint32_t peer, struct stream *stream);
    /*
     * May raft hear this peer yet? False: its message is dropped, and the peer repeats it. For a
     * node that must first learn what the peer remembers of it. NULL: it may hear all.
     */
    bool (*may_hear)(void *data, uint32_t peer);
    /*
     * A leader has the end of this node's log cut off, or replaced by a snapshot: the disk may now
     * end before what this node has told its peers, up to `end`. Called before anything is cut; the
     * owner notes it durably. May be NULL.
     */
    void (*on_cut)(void *data, const struct consensus_end *end);
    /* May this node lead if it is the only voter? NULL: it may. */
    bool (*may_stand)(void *data);
    /* The log is about to store this change. May be NULL. */
    void (*on_change)(void *data, const struct voters_change *change);
    /*
     * An entry that was loaded at the start, and is not applied, is about to leave the log. Called
     * for the last RAFT_LOADED_TAIL_BYTES of such entries. May be NULL.
     */
    void (*on_discard)(void *data, uint64_t index, const uint8_t *bytes, size_t size);
    /*
     * The owner's numbering of commands: the first number of an entry, and the first of the entry
     * after it. False: this entry does not say. May be NULL.
     */
    bool (*entry_span)(const void *bytes, size_t size, uint64_t *first, uint64_t *next);
    /* Turns the stamp of the entry before into that of this entry. May be NULL. */
    void (*entry_stamp)(const void *bytes, size_t size, struct consensus_stamp *stamp);
    /*
     * An authenticated peer has sent a handshake, which either side may refuse. `is_replaced`: the
     * peer has refused this incarnation as replaced. May be NULL.
     */
    void (*on_handshake)(void *data, uint64_t raft_id, const struct consensus_standing *theirs,
                         bool is_replaced);
    /*
     * The leader's log differs from entries that were loaded at the start and are not applied yet,
     * although their indexes and terms match. Nothing was acknowledged. The owner gives up this log
     * and does not return. NULL: the process exits.
     */
    void (*on_conflict)(void *data);
};

struct consensus_options {
    uv_loop_t *loop;
    const char *dir; /* raft's own directory; made by consensus_format */
    struct consensus_identity identity;
    struct consensus_standing standing; /* until Raft runs */
    const struct consensus_peer *peers; /* all nodes, this one included; copied */
    uint32_t peers_count;
    char listen_host[HOST_BYTES_MAX + 1];
    uint16_t listen_port;
    const char *tls_ca_path, *tls_cert_path, *tls_key_path;
    uint32_t heartbeat_ms;
    uint32_t election_timeout_ms;
    bool stable_leader;         /* for tests: no election timeout between connected nodes */
    bool announces_commits;     /* at once, where a follower would wait for the next heartbeat */
    uint64_t snapshot_bytes;    /* entries applied between two snapshots */
    uint32_t snapshot_trailing; /* entries kept behind one; > 0 */
    /* Up to this index the owner's state came from this log: nothing there may ever be cut. */
    uint64_t applied_index;
    struct metrics *metrics;
    struct consensus_callbacks callbacks;
    void *data;
};

/*
 * Makes raft's directory for a new cluster: the initial configuration with all peers as voters.
 * STATUS_EXISTS where it holds a log already.
 */
enum status MUST_CHECK consensus_format(const char *dir, const struct consensus_identity *identity,
                                        const struct consensus_peer *peers, uint32_t peers_count,
                                        char *error, size_t error_size);

/*
 * Asks the peers one after the other for their cluster's id, for a node that has none yet: its own
 * in the options is zero. Runs the loop. Of the options only loop, identity, peers, TLS and metrics
 * are used. STATUS_NOT_FOUND: nobody answers; STATUS_FOREIGN: they differ; STATUS_TLS,
 * STATUS_NO_MEMORY. error gets a sentence.
 */
enum status MUST_CHECK consensus_ask_cluster(const struct consensus_options *options,
                                             struct digest *cluster_id, char *error,
                                             size_t error_size);

/*
 * Loads the log, listens, starts raft. During the call on_restore and on_apply may be called.
 * error gets a sentence. STATUS_CORRUPT: the log is damaged; STATUS_NETWORK: can not listen;
 * STATUS_TLS: certificates; STATUS_NOT_FOUND: never formatted. After a failure, the handles that
 * were open close as soon as the loop runs.
 */
enum status MUST_CHECK consensus_open(struct consensus **consensus,
                                      const struct consensus_options *options, char *error,
                                      size_t error_size);

/*
 * Takes the TLS files that the options name, as they are now, and the addresses of the peers there:
 * for connections from now on; those with revoked keys are closed. All other options stay.
 * STATUS_TLS with a sentence in error: nothing has changed.
 */
enum status MUST_CHECK consensus_renew(struct consensus *consensus,
                                       const struct consensus_options *options, char *error,
                                       size_t error_size);

/*
 * Steps down, closes links and log; `done` is called on the loop when the memory is gone. From the
 * loop or from on_role, on_link and on_message, but not from on_apply, on_snapshot and on_restore,
 * which raft calls in the middle of its work.
 */
void consensus_close(struct consensus *consensus, void (*done)(void *data), void *data);

enum consensus_role consensus_role(const struct consensus *consensus);
uint64_t consensus_term(const struct consensus *consensus);
/* The leader this node believes in, 0 for none. */
uint32_t consensus_leader(const struct consensus *consensus);
/* Last entry in this node's log; last one on its own disk; last one handed to on_apply. */
uint64_t consensus_last_index(const struct consensus *consensus);
uint64_t consensus_last_stored(const struct consensus *consensus);
uint64_t consensus_last_applied(const struct consensus *consensus);
/* True if every entry that this node knows to be committed has been handed to on_apply. */
bool consensus_applied_all(const struct consensus *consensus);
/* Where the log ends on this node's own disk; {0} while that is being replaced. */
struct consensus_end consensus_stored_end(const struct consensus *consensus);
/* On the leader: up to where a member has acknowledged entries; else, or where it is not known,
 * {0}.
 */
struct consensus_end consensus_acknowledged_end(const struct consensus *consensus,
                                                uint64_t raft_id);
/* The last entry that this node knows to be committed: what it has applied, also in former runs. */
struct consensus_end consensus_committed_end(const struct consensus *consensus);
/*
 * A peer that is heard at present knows the entry at `end` to be committed; {0}: none does. A node
 * whose log ends before it gets no vote of this one, for as long as that may still bring a leader
 * (RAFT_HEED_TIMEOUTS). Holds until the next call.
 */
void consensus_heed_committed(struct consensus *consensus, uint32_t peer, struct consensus_end end);
/*
 * This node votes only for a candidate whose log reaches `end`, and does not become leader itself.
 * {0} lifts the restriction.
 */
void consensus_restrict_vote(struct consensus *consensus, struct consensus_end end);
/*
 * A node without a leader durably enters this term at the peer's request, and votes for no one.
 * True if its term has changed. From the loop and from on_message.
 */
bool consensus_raise_term(struct consensus *consensus, uint32_t peer, uint64_t term);
bool consensus_end_before(const struct consensus_end *a, const struct consensus_end *b);

/* The term of the entry at index, if this node's log still has it or its snapshot ends there; 0. */
uint64_t consensus_term_at(const struct consensus *consensus, uint64_t index);
/* The last entry whose term and index are both within `end`, or {0} if the log has none. */
struct consensus_end consensus_last_within(const struct consensus *consensus,
                                           struct consensus_end end);
/* The stamp of the entry at index, or {0} if the log does not have that entry. */
struct consensus_stamp consensus_stamp_at(const struct consensus *consensus, uint64_t index);
/* The index of the newest snapshot, or 0. */
uint64_t consensus_snapshot_index(const struct consensus *consensus);

/*
 * A peer knows the entry at index, of that term, to be committed: raft handed it a snapshot that
 * ends there. If this node has that very entry on its disk, and no leader that would tell it,
 * everything up to it is handed to on_apply, inside this call. True: consensus_last_applied() is at
 * or past index. From the loop and from on_copy's stream, not from inside raft's calls.
 */
bool consensus_learn_committed(struct consensus *consensus, uint32_t peer, uint64_t index,
                               uint64_t term);

/*
 * Proposes an entry (copied): 1..ENTRY_BYTES_MAX bytes, a multiple of 8. STATUS_OK: raft has it,
 * only on_apply says whether it was committed. STATUS_NOT_LEADER, STATUS_FULL: surely not taken.
 * Any other failure stops the node inside.
 */
enum status MUST_CHECK consensus_propose(struct consensus *consensus, const void *bytes,
                                         size_t size);

/* On the leader: sends the commit index to a peer now, not with the next heartbeat. */
void consensus_announce(struct consensus *consensus, uint32_t peer);

/* A leader's word to one follower: my disk has my log up to `end`, and we two are a quorum. */
struct consensus_flushed {
    uint64_t follower; /* its raft id */
    struct consensus_end end;
};

/* On the leader. True: send this to the peer, which then needs no announcement of those commits. */
bool consensus_tell_flushed(struct consensus *consensus, uint32_t peer,
                            struct consensus_flushed *flushed);
/* On a follower: it applies those entries as soon as its own disk has them. */
void consensus_hear_flushed(struct consensus *consensus, uint32_t peer,
                            const struct consensus_flushed *flushed);
/* On the leader: followers may have applied up to this index, even if it is not committed here. */
uint64_t consensus_deducible(const struct consensus *consensus);

/*
 * The peer does not lead in the current term any more: its process has ended, or it says so. If
 * this node follows it and its heartbeats stop, an election begins early. A wrong call is safe.
 */
void consensus_leader_gone(struct consensus *consensus, uint32_t peer);

/* The state is durable up to the index of the pending on_snapshot; the manifest is written now. */
void consensus_snapshot_ready(struct consensus *consensus,
                              const struct consensus_manifest *manifest);

/* Takes a snapshot as soon as an entry is applied that the last one does not cover. */
void consensus_request_snapshot(struct consensus *consensus);

/* While held, no new snapshot is begun (a peer is fetching a copy and needs the log after it). */
void consensus_hold_snapshots(struct consensus *consensus, bool hold);
/* Bytes of entries handed over since the last snapshot. */
uint64_t consensus_log_bytes(const struct consensus *consensus);

/* Stops or resumes reading raft's peer streams (the apply queue is over its mark). */
void consensus_pause(struct consensus *consensus, bool pause);

/* ---- members of the cluster, as raft's log has them (members.c) */

enum member_role {
    MEMBER_VOTER,
    MEMBER_STANDBY, /* has the log, or gets it, and does not count */
    MEMBER_SPARE    /* is only named */
};

struct consensus_member {
    uint64_t raft_id;
    enum member_role role;
    uint64_t acknowledged; /* on the leader: it has the log up to there; 0: not known */
};

struct consensus_members {
    struct consensus_member list[MEMBERS_MAX];
    uint32_t count; /* 0: this node has not heard of any */
    bool settled;   /* they are committed, as far as is known here */
    uint64_t index; /* of the last entry with members that is known to be committed, */
    bool has_self;  /* and this node is one of those, in its present life */
};

void consensus_members(const struct consensus *consensus, struct consensus_members *members);
/* Is this very life of a node one of them, in whatever role? */
bool consensus_is_member(const struct consensus_members *members, uint64_t raft_id);
struct consensus_voters consensus_voters(const struct consensus *consensus);
/* The voters before the log's last change, or after it if this node has ever seen it commit. */
struct consensus_voters consensus_committed_voters(const struct consensus *consensus);
bool consensus_voters_have(const struct consensus_voters *voters, uint64_t raft_id);

/* The era of the last entry that this node knows to be committed. */
uint32_t consensus_committed_era(const struct consensus *consensus);
/* Updates the standing that this node's handshakes state. */
void consensus_set_paying(struct consensus *consensus, bool pays);
/* The member_index of a node whose Raft does not run, by the file `members` in Raft's directory. */
uint64_t consensus_member_index(const char *dir, uint64_t raft_id);

/* A node is reached there: it has said so itself. */
void consensus_move(struct consensus *consensus, const struct consensus_peer *peer);

/* The result of the last trial connection to a peer whose link is up: STATUS_OK, STATUS_TLS if one
 * side rejects the other's certificate, or STATUS_NETWORK. */
enum status consensus_reconnects(const struct consensus *consensus, uint32_t peer);

/* Fingerprints of the loaded CAs and revoked keys, for comparison between nodes. */
struct consensus_trust {
    uint64_t cas, revoked;
};
struct consensus_trust consensus_trust(const struct consensus *consensus);

/* Sets the longest round trip to a peer. Elections and connections then allow for it. */
void consensus_set_trip(struct consensus *consensus, uint32_t trip_ms);

enum member_change {
    MEMBER_ADD,    /* as a spare */
    MEMBER_FOLLOW, /* a spare is to get the log */
    MEMBER_VOTE,   /* a standby is to vote, which has the whole log */
    MEMBER_REMOVE  /* anyone but this node */
};

/*
 * Proposes one change, while this node's epoch runs. STATUS_OK: whether it comes about the members
 * say. STATUS_AGAIN: another one is not committed yet, or who is to vote lacks entries, or the
 * voters would change before the whole log is committed. STATUS_NOT_LEADER.
 */
enum status MUST_CHECK consensus_change(struct consensus *consensus, enum member_change change,
                                        uint64_t raft_id);

/* The term that a node enters with consensus_force_voters. It must not be in a later one. */
static inline uint64_t consensus_forced_term(uint64_t seen_term)
{
    return seen_term + RAFT_FORCED_TERMS + RAFT_FORCED_GAP;
}

/*
 * A node without a leader appends a change to these voters, without a quorum. The entry has a term
 * far above `seen_term`, so it replaces whatever absent nodes have after this log's end. `peer` is
 * any other node. False: the log is being written, and nothing has changed. From the loop.
 */
bool consensus_force_voters(struct consensus *consensus, const struct consensus_voters *voters,
                            uint32_t peer, uint64_t seen_term);

/* The content of the file `members`, valid until the loop runs. Empty if it was never written. */
struct text consensus_members_file(const struct consensus *consensus);
/* Appends what that file would hold once the log's last change is committed, if one is pending. */
void consensus_members_pending(const struct consensus *consensus, struct buffer *file);

/* Hands leadership to a peer (0: a connected one). on_role tells the end; gives up after an
 * election timeout. STATUS_NOT_LEADER where this node does not lead, STATUS_AGAIN while an earlier
 * transfer is under way, STATUS_NOT_FOUND where nobody can take it. */
enum status MUST_CHECK consensus_transfer(struct consensus *consensus, uint32_t peer);
/*
 * Steps down for a reason of the owner (clock off, outcome difference): transfers leadership, and
 * tries again each election timeout until another node leads.
 */
void consensus_resign(struct consensus *consensus, const char *reason);

/*
 * Sends a message to a peer over the link: at most LINK_FRAME_BYTES_MAX. STATUS_NETWORK where no
 * link is up, STATUS_FULL where its queue is: surely not sent then. After STATUS_OK it may or may
 * not arrive; messages of one peer arrive in order while its link stays up.
 */
enum status MUST_CHECK consensus_send(struct consensus *consensus, uint32_t peer, const void *bytes,
                                      size_t size);
bool consensus_link_up(const struct consensus *consensus, uint32_t peer);

/*
 * The fetching side of a state copy, before raft is started: connects to a peer, shows identity,
 * and hands the opened stream over (on_open sets its callbacks, and speaks first); else on_open
 * gets NULL and why. on_open is called exactly once, from the loop, and only after STATUS_OK here.
 * Usable without a struct consensus: of the options only loop, identity, peers, TLS and metrics
 * are used.
 */
enum status MUST_CHECK consensus_copy_connect(
    const struct consensus_options *options, uint32_t peer,
    void (*on_open)(void *data, struct stream *stream, enum status status), void *data);

#endif
