/*
 * The instance behind consensus.h; only for the files of this folder and their tests.
 */
#ifndef CONSENSUS_INTERNAL_H
#define CONSENSUS_INTERNAL_H

#include "consensus/raft/failover.h"
#include "consensus/raft/flow.h"
#include "consensus/raft/guard.h"
#include "consensus/raft/log_watch.h"
#include "consensus/raft/message.h"
#include "consensus/raft/snapshot.h"
#include "consensus/transport/link.h"
#include "consensus/transport/transport.h"

struct proposal {
    struct raft_apply request;
    struct list node; /* in the pool */
};

/* A peer that is heard knows an entry to be committed (committed.c). */
struct heed {
    struct consensus_end end; /* {0}: none does */
    uint32_t peer;
    raft_id refused;    /* who got no vote since the last look; 0: nobody */
    uint32_t looks;     /* that found somebody, since a leader was known */
    uint32_t waited_ms; /* for a leader, since the first of them */
    bool over;          /* in vain: until this process ends no vote depends on it */
};

/* A leader's messages differ from what is committed here. */
struct contradicted {
    bool now;       /* since the last look of the guard */
    uint32_t looks; /* that found it, since a leader spoke that does not */
};

/* Commits that a follower knows before its leader (deduce.c). */
struct deduce {
    struct consensus_flushed told[MEMBERS_MAX]; /* as a leader, by the places of the members */
    struct consensus_end told_last;
    struct consensus_end heard; /* as a follower */
    struct consensus_end done;  /* the last commit that raft was given */
    bool is_delivering;         /* raft's reply to it is not sent */
};

struct consensus {
    struct consensus_callbacks callbacks;
    void *data;
    uv_loop_t *loop;
    struct endpoint endpoint;
    struct transport transport;
    struct links links;
    struct guard guard;
    struct log_owner owner;
    struct log_watch watch;
    struct snapshots snapshots;
    struct flow flow;
    struct failover failover;
    struct raft_io io;
    struct raft_fsm machine;
    struct raft *raft; /* its data points back here */
    bool io_open;      /* raft_uv_init has been done */
    bool raft_open;    /* raft_init has been done */
    bool started;
    bool closing;

    /* What on_role was told last. */
    uv_prepare_t prepare;
    uv_check_t check;
    enum consensus_role role;
    uint64_t term;
    uint32_t leader;

    struct raft_change change;
    struct raft_transfer transfer;
    bool transferring;
    uint32_t heir_place;  /* of the peer that leadership was offered to last */
    uint64_t resign_term; /* leadership of this term is given away as soon as somebody takes it */
    uint64_t resign_tried_ms;
    uint32_t election_timeout_ms;

    bool announces_commits;
    raft_index announced[MEMBERS_MAX]; /* the last commit that was sent to each member */
    struct deduce deduce;

    struct consensus_end vote_floor; /* of consensus_restrict_vote */
    struct heed heed;
    struct contradicted contradicted;

    uint64_t proposed_ms;   /* when the last entry was proposed */
    raft_index large_until; /* up to this index, a large entry may be unacknowledged */
    struct list proposals_free;
    struct proposal proposals[RAFT_PROPOSALS_MAX];

    void (*close_done)(void *data);
    void *close_data;
};

/* The instance of a raft_io whose raft is open. */
struct consensus *consensus_of(const struct raft_io *io);

/* ---- raft_core.c: what does not depend on raft_uv, sockets or TLS */

/* Callbacks, proposals, guard, state machine. */
void consensus_init_core(struct consensus *consensus, const struct consensus_options *options);
/*
 * raft over consensus->io, which is made but not inited: settings, guard, flow and snapshots around
 * it, the log loaded. endpoint.identity and endpoint.peers are set before.
 */
enum status MUST_CHECK consensus_start_core(struct consensus *consensus,
                                            const struct consensus_options *options, char *error,
                                            size_t error_size);
/* Tells on_role what changed since the last look; from outside of raft's calls. */
void consensus_watch(struct consensus *consensus);
enum status consensus_status(int error);
/* What to do about an error that raft tells in words of its own; else an empty text. */
const char *consensus_hint(const char *message);

/* ---- committed.c */
/* Does it ask for a vote without having what a peer knows to be committed? */
bool committed_forbids(struct consensus *consensus, const struct raft_message *message);
/* Would it help to elect a leader against consensus_restrict_vote? */
bool vote_is_restricted(const struct consensus *consensus, const struct raft_message *message);
/* Do its entries, or the one before them, differ from what is committed here? */
bool committed_contradicts(struct consensus *consensus, const struct raft_message *message);
/* Each GUARD_PERIOD_MS. */
void committed_look(struct consensus *consensus);

/* ---- announce.c */
/* With announces_commits, an idle leader sends its commit index to each follower. */
void announce_commit(struct consensus *consensus);
/* Sends a message that owns no memory, past libraft. It may be lost. */
void announce_send(struct consensus *consensus, const struct raft_message *message);

/* ---- deduce.c */
/* Does the member in this place know the entry to be committed once it has flushed it? */
bool deduce_covers(const struct consensus *consensus, unsigned place, raft_index index);
/* On a follower: applies what both its disk and the leader's have. From outside of raft's calls. */
void deduce_commit(struct consensus *consensus);

/* ---- changes.c */
/* So many of a message's entries may be sent together. */
unsigned changes_sendable(const struct raft_append_entries *append);
/* Gives raft a message, or drops it. */
void changes_deliver(struct guard *guard, struct raft_message *message);
/* Is a change of the members applied up to this index that does not count as committed yet? Then
 * raft would file a snapshot with other members. */
bool changes_are_open(const struct raft *raft, raft_index index);
/* Does libraft take members for committed only because a forced change has followed them? */
bool changes_are_presumed(const struct consensus *consensus);
/* The log is truncated at `index`. Undoes such members, because libraft undoes only one change. */
void changes_cut(const struct guard *guard, raft_index index);
/* Calls on_change if the entry at `at`, which the log is about to store, changes the voters. */
void changes_announce(const struct consensus *consensus, struct consensus_end at);

/* ---- incarnation.c */
/* The endpoint's `judge`. */
enum refusal incarnation_judge(struct endpoint *endpoint, const struct handshake *other);

/* ---- stamps.c */
/* Frees all stamps. The log's next entry gets this index. */
void stamps_reset(struct stamps *stamps, raft_index start);
/* These entries replace whatever the log had from `index` on. */
void stamps_add(struct consensus *consensus, raft_index index, const struct raft_entry entries[],
                size_t count);

/* ---- members.c */
bool members_have(const struct raft_configuration *members, uint64_t raft_id);
struct consensus_voters members_voters(const struct raft_configuration *members);

/* ---- sole_voter.c */
/* As raft_start, but a sole voter starts as a follower. */
int sole_voter_start(struct raft *raft);
/* Is this node the only voter, and not the leader? libraft must then get no tick. */
bool sole_voter_waits(const struct consensus *consensus);
/* Makes such a node the leader of a new term, once it may. From outside of raft's calls. */
void sole_voter_stand(struct consensus *consensus);

/* ---- snapshot.c */
/* Does a leader offer a snapshot whose state the owner does not have yet? */
bool snapshot_waits(struct consensus *consensus, const struct raft_message *message);

/* The state machine that raft drives (machine.c). */
void machine_init(struct consensus *consensus);

#endif
