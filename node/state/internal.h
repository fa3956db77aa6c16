/*
 * struct node: one running process, shared by the files of this folder. Everything below belongs to
 * the core loop's thread unless it says otherwise.
 *
 *   admin.c    whose keys the gateway hears of
 *   submit.c   calls of the gateway come in; routing: keep, forward or refuse
 *   core.c     roles, epochs, proposals, applies; events of the ledger thread
 *   forward.c  requests to and from other nodes over the peer link
 *   gossip.c   what nodes tell each other about themselves; cluster.status
 *   clocks.c   the nodes' clocks and the ledger's (log_clock: its rules)
 *   handover.c a leader that can not work hands over (pace: does it get its time?)
 *   membership.c   the leader takes nodes in and lets them go (members: its rules)
 *   problems.c what is wrong or soon will be, and whether payments go on
 *   footprint.c  memory and open files that the process has
 *   overload.c why requests are refused as overloaded, for the log
 *   diverge.c  digests that differ: who is in the majority
 *   damage.c   the ledger's file is damaged: what then; the check at a start
 *   contradiction.c  rows that contradict each other: the disk's fault, or the program's?
 *   doubt.c    a folder or a log that is older than it should be: the node begins a new life
 *   told.c     the same, where only its peers can tell; a node that runs twice
 *   copy_serve.c, copy_fetch.c   state transfer (copy_send, copy_file: its bytes)
 *   copy_judge.c   is a copy to be believed (copy_check: is it whole)
 *   kept.c     a ledger that has what the copy in its place lacks
 *   wiring.c   what the parts tell each other
 *   await.c    a start waits for the network
 *   reload.c   SIGHUP; expiry.c: certificates that end
 *   start.c    with which state a node begins
 *   node.c     starting and stopping all of it in order
 */
#ifndef NODE_INTERNAL_H
#define NODE_INTERNAL_H

#include "base/net/address.h"
#include "base/queue.h"
#include "base/system/process.h"
#include "consensus/consensus.h"
#include "gateway/methods/recheck.h"
#include "gateway/session/request_log.h"
#include "node/apply/job.h"
#include "node/apply/ledger_thread.h"
#include "node/apply/scrubber.h"
#include "node/config/config.h"
#include "node/config/expiry.h"
#include "node/datadir/datadir.h"
#include "node/policy/log_clock.h"
#include "node/policy/pace.h"
#include "node/policy/problems.h"
#include "node/state/admin.h"
#include "node/state/copy_form.h"
#include "node/state/link_item.h"

enum {
    TICK_MS = 10,          /* the core's timer: deadlines, retries, marks */
    EPOCH_RETRY_MS = 50,   /* a leader whose proposal was refused tries a new barrier after this */
    BOUNCES_MAX = 3,       /* how often a job may be routed anew when leadership moves */
    ENTRIES_WINDOW = 2,    /* entries in flight: while they are, requests gather for the next.
                            * With four, few clients got a third less (docs/performance.md) */
    COPIES_OF_PEER_MAX = 2 /* the copy that a peer fetches, and its last one, which ends */
};

static_assert((int)ENTRIES_WINDOW <= (int)ENTRIES_IN_FLIGHT_MAX,
              "the window is within raft's bound");

/* A request that was forwarded to the leader and has no answer yet. */
struct forward_slot {
    struct job *job;     /* NULL: free */
    uint64_t generation; /* of its present use; kept when it is free */
    uint32_t next_free;
    uint32_t peer;
};

struct forwards {
    struct forward_slot *slots; /* FORWARDS_MAX */
    uint64_t generation;        /* of a slot's first use */
    uint32_t used;              /* slots from here on were never used */
    uint32_t free_first;        /* of the others */
    struct list deadlines;      /* jobs by deadline_node */
    struct json_scan recheck;   /* for what other nodes forward */
    uint64_t damaged_at_ns;     /* when the log was last told of a damaged one; 0: never */
};

/* What this node remembers of another one's log (told.c). */
struct peer_log {
    uint64_t raft_id;    /* its life that is heard; 0: none yet */
    uint64_t life_at_ns; /* since when no other one is */
    struct {
        uint64_t raft_id;         /* its life before, */
        struct consensus_end end; /* and how far its log reached */
    } former;
    uint64_t run;                   /* its process that is heard; 0: none yet */
    uint64_t run_before;            /* the one before */
    uint32_t returns;               /* how often in a row the one before was heard again */
    uint64_t twice_at_ns;           /* when two were last heard in turn; 0: never */
    struct consensus_end present;   /* how far its log reached in this run, */
    struct consensus_end before;    /* and in all runs before */
    struct consensus_end committed; /* what it knows to be */
    uint64_t members_index;         /* as it says: of the members that it goes by, */
    bool lists;                     /* and this node is one of them */
    bool begun;                     /* it has more than `format` makes: noted on this node's disk */
    bool judged;                    /* it has said how far this node's log once reached, */
    bool attests;                   /* and heard its former processes as far as it reaches now: */
    struct consensus_end accuses;   /* farther than it does now; term 0: not so */
};

/* What is known of another node, from its LINK_STATUS. */
struct peer_state {
    uint32_t id;
    bool is_guest; /* it has no vote, as far as this node knows the members */
    bool link_up;
    bool answers;          /* heard since then: what it is asked it can answer */
    bool given_up;         /* silent, and another one leads: nothing waits for its answers */
    uint64_t heard_at_ns;  /* monotonic; 0: never */
    uint64_t unreached_ns; /* since then it is heard, and no link to it comes up; 0: not so */
    struct clock_readings clock;
    struct link_status status;
    struct peer_log log;
    uint64_t asked_ns;       /* when it last asked for a digest, */
    uint64_t doubted_ns;     /* and when its own differed; 0: never */
    uint64_t rests_until_ms; /* monotonic: no state is taken from it, since it gave a wrong one */
    bool is_newer;           /* it gave one of a newer program */
    char client_address[ADDRESS_TEXT_BYTES];
    char peer_address[ADDRESS_TEXT_BYTES];
    char version[VERSION_BYTES_MAX + 1]; /* of its program; "": not heard yet */
    struct buffer out;                   /* items for it, not yet handed to the link */
};

/* What the process takes of its machine, read on a thread of libuv's pool. */
struct footprint {
    uv_work_t work;
    bool reads; /* it is under way; the thread has what follows */
    bool known;
    struct process_memory memory;
    uint64_t limit_bytes;
    uint32_t open_files;
    uint64_t read_at_ns;
};

struct copy_job;

/* A question to the peers about the digest at a seq. */
struct divergence {
    bool asking;
    bool doubted; /* only by a peer: the log says that this state is right */
    uint64_t seq;
    struct digest ours;
    uint64_t deadline_ns;
    uint32_t same, other; /* answers, this node included in `same` */
    struct digest theirs; /* the first other one, and how many have it */
    uint32_t agreed;
    uint32_t answered; /* a bit for each of node->peers: one voice each */
};

/* What a peer's scrub found is looked for on a thread of libuv's pool. */
struct finding_question {
    uv_work_t work;
    struct node *node; /* NULL: none is under way */
    uint64_t taken_ns; /* monotonic; 0: never */
    uint32_t peer;
    uint64_t ticket;
    struct scrub_finding finding;
    enum scrub_verdict verdict;
};

enum contradiction_state { CONTRADICTION_NONE, CONTRADICTION_NEW, CONTRADICTION_ASKED };

/* What this node's scrub found, and what the peers say of it (contradiction.c). */
struct contradiction {
    _Atomic int state;            /* whoever found it makes it new, the core all else */
    struct scrub_finding finding; /* written before */
    struct scrub_known known;
    bool holds; /* found at the start: this node takes no part */
    uint64_t ticket;
    uint32_t rounds; /* so often the peers were asked */
    uint64_t deadline_ns;
    uint32_t answered;                      /* a bit for each of node->peers, */
    enum scrub_verdict verdicts[NODES_MAX]; /* and what it said */
};

enum node_stop { STOP_NO, STOP_DRAIN, STOP_TRANSFER, STOP_CLOSE };

struct node {
    const struct config *config;
    struct config *config_own; /* the same, for reload.c alone; NULL: nobody reloads */
    struct consensus_peer addresses[NODES_MAX];
    char client_host[HOST_BYTES_MAX + 1]; /* for the workers: a reload moves that of `config` */
    struct origins origins;               /* any thread */
    struct admin admin;                   /* any thread */
    struct expiry expiry;
    char **argv;
    struct datadir *dir;
    uint32_t id;
    uv_loop_t loop;
    uv_async_t wake;
    uv_timer_t tick;
    uv_check_t check;
    uv_signal_t terminate, interrupt, hangup;
    const struct clock *clock;
    struct metrics metrics;     /* any thread */
    struct admission admission; /* any thread */
    struct queue inbox;         /* jobs from the workers */
    struct queue events;        /* from the ledger thread */
    struct ledger *ledger;
    uint64_t opened_index; /* raft index that the ledger had on disk when it was opened */
    struct ledger_thread *ledger_thread;
    struct consensus *consensus;
    struct gateway *gateway;
    struct scrubber *scrubber;
    struct request_log request_log; /* any thread */
    uint32_t sessions_max;          /* of each worker of the gateway */
    _Atomic bool giving_up; /* a thread is about to end or restart the process; any thread */

    /* roles and epochs (core.c) */
    enum consensus_role role;
    uint64_t term;
    uint32_t leader;
    uint64_t epoch; /* grows with each begin */
    bool epoch_runs;
    bool barrier_waits; /* the barrier of the coming epoch is proposed */
    struct uuid barrier_id;
    uint64_t barrier_retry_at_ns; /* 0: none planned */
    struct list epoch_jobs;       /* jobs that wait for the epoch to begin */
    bool peers_paused;

    /* members (membership.c) */
    struct list entries_held;       /* verified, and not proposed yet */
    uint64_t hold_until_ns;         /* 0: none is held */
    uint64_t hold_next_ns;          /* not again before */
    uint64_t members_at_ns;         /* the next look */
    bool had_leader;                /* this process followed one, or led */
    bool was_member;                /* this life of the node, while this process runs */
    bool removed;                   /* and is not any more: the process ends */
    uint64_t removed_at_ns;         /* the next look */
    uint32_t removed_looks;         /* so often one peer alone said so */
    struct members_wish wish;       /* what somebody wants of this leader, */
    uint64_t wish_until_ns;         /* until then */
    struct members_wish wish_asked; /* by a client of this node; under status_lock */

    /* a disk that went back in time (told.c) */
    uint64_t run;                /* a random number of this process */
    struct consensus_end loaded; /* where the log ended when it began */
    bool unheard;                /* raft hears nobody yet */
    uint32_t unheard_ticks;
    bool accused; /* one peer says that its disk forgot: raft hears nobody */
    uint32_t accused_ticks;

    /* reads (submit.c) */
    struct list barrier_reads; /* reads that wait for a barrier not yet issued */
    bool barrier_out;          /* one is under way */

    struct forwards forwards;
    struct peer_state peers[NODES_MAX];
    uint32_t peers_count; /* without this node */
    bool votes;           /* this node, in its present life, */
    uint32_t
        voters; /* and so many altogether, as far as this node knows the members; 0: not at all */
    uint64_t gossip_at_ns;
    uint64_t leaderless_since_ns; /* 0: there is a leader */
    uint64_t leaderless_at_ns;    /* when that is in the log next */
    uint64_t disk_at_ns;
    bool disk_short;         /* as of then */
    enum node_room room;     /* knows of the map, too */
    uint64_t handed_over_ns; /* when this node last tried; 0: never */
    struct pace pace;
    bool slow;                 /* short of time, as the log was told */
    uint64_t stuck_index;      /* applied up to there, and not further, though work waits, */
    uint64_t stuck_ns;         /* for so long */
    uint64_t stuck_looked_ns;  /* as of then */
    uint64_t overload_count;   /* requests refused as overloaded that the log was told of, */
    uint64_t overload_told_ns; /* and when; 0: never */
    struct divergence divergence;
    struct contradiction contradiction;
    struct finding_question questions[NODES_MAX]; /* in the places of peers */

    /* clocks (clocks.c) */
    struct log_clock log_clock;
    _Atomic uint64_t clock_allowed_ns; /* when a person last said so; any thread */

    /* status copy for the workers */
    _Atomic uint64_t ticked_ns; /* monotonic: the core's last tick; 0: none yet */
    pthread_mutex_t status_lock;
    struct cluster_status status;
    struct problems problems;
    struct footprint footprint;

    /* snapshots and copies */
    uint64_t snapshot_index; /* raft waits for our durability there; 0: none */
    struct list copies;      /* copy_serve.c */
    uint64_t copy_tickets;
    uint64_t copies_until_ns; /* copy_active is told until then */
    bool snapshots_held;
    uint64_t offered_at_ms;    /* a state is offered since then; 0: none is */
    uint64_t offered_position; /* raft index of the ledger then */

    /* stopping */
    enum node_stop stop;
    uint64_t stop_at_ns;
    bool closed;
    enum exit_status exit_status;
};

/* ---- admin.c: for the gateway, any thread */
struct access node_access(void *data);
enum status node_login(void *data, const struct digest *fingerprint, struct login *login);

/* ---- submit.c */
enum status node_submit(void *data, struct call *call);
/* True while requests to execute are refused. Any thread; its data is the node. */
bool node_busy(void *data);
bool node_doubted(void *data);
/* Routes jobs that came in through the inbox. */
void node_inbox(struct node *node);
/* Keeps, forwards or refuses a job, whoever it came from. Takes ownership. */
void node_route(struct node *node, struct job *job);
/* A barrier is done: its reads go on to the ledger; with a code other than OK they are refused. */
void node_barrier_done(struct node *node, struct job *barrier, enum code code);
/* Issues a barrier for the waiting reads, unless one is under way. */
void node_barrier_issue(struct node *node);

/* ---- core.c */
void core_on_role(void *data, enum consensus_role role, uint64_t term, uint32_t leader);
void core_on_apply(void *data, uint64_t index, const uint8_t *bytes, size_t size);
void core_events(struct node *node);
/* Proposes the entries that were held. */
void core_entries_release(struct node *node);
void core_tick(struct node *node, uint64_t now_ns);

/* ---- forward.c */
enum status MUST_CHECK forward_open(struct node *node);
void forward_close(struct node *node);
void forward_send(struct node *node, struct job *job, uint32_t peer);
/* The link to a peer broke: what it took is unknown, the rest surely not executed. */
void forward_link_down(struct node *node, uint32_t peer);
/* Each STATUS_PERIOD_MS: a leader that was cut off answers no more. Once another one leads, what
 * the former one was asked is unknown, and need not wait for its deadline. */
void forward_look(struct node *node, uint64_t now_ns);
void forward_on_request(struct node *node, uint32_t peer, const struct link_item *item);
/* The same of a node that is no member: nothing is done. */
void forward_on_stranger(struct node *node, uint32_t peer, const struct link_item *item);
void forward_on_answer(struct node *node, uint32_t peer, const struct link_item *item);
/* The answer of a job of another node; frees the job. */
void forward_answer(struct node *node, struct job *job, enum code code);
void forward_tick(struct node *node, uint64_t now_ns);
struct peer_state *node_peer(struct node *node, uint32_t id);
/* The same for one that may be new: of the members, or heard for the first time. NULL: there are as
 * many as there may be. */
struct peer_state *node_meet(struct node *node, uint32_t id);
/* So many nodes are asked where a majority decides. */
uint32_t node_voters(const struct node *node);
/* Queues an item for a peer; sent by forward_flush at the end of the loop's round. Lost where the
 * link is down, or as full as what waits here. */
void peer_item(struct node *node, uint32_t peer, const struct link_item *item);
void forward_flush(struct node *node);

/* ---- gossip.c */
void gossip_tick(struct node *node, uint64_t now_ns);
void gossip_on_status(struct node *node, uint32_t peer, const struct link_status *status);
void gossip_refresh(struct node *node);
/* Heard of within PEER_SILENT_MS. */
bool peer_reachable(const struct peer_state *peer, uint64_t now_ns);
void node_status(void *data, struct cluster_status *status);

/* Appends payledger_problem; its data is the node. Any thread. */
void node_metrics(void *data, struct buffer *out);

/* ---- footprint.c */
void footprint_tick(struct node *node, uint64_t now_ns);

/* ---- handover.c */
/* Each STATUS_PERIOD_MS. */
void handover_look(struct node *node, uint64_t now_ns);
/* The reachable peer with room whose ledger is furthest, and not far behind; 0: none. */
uint32_t handover_heir(const struct node *node, uint64_t now_ns);
/* What the others are told: may this node lead? */
enum node_room handover_room(const struct node *node);

/* ---- membership.c */
/* Each TICK_MS. */
void membership_tick(struct node *node, uint64_t now_ns);
/* As members_want of the gateway; its data is the node. Any thread. */
void membership_want(void *data, const struct members_wish *wish);
/* A client of another node wants it of this one, if it leads. */
void membership_heed(struct node *node, const struct members_wish *wish);
/* Is the node a member in any life, with a vote or without? A leader knows; others may lag. */
bool membership_has(const struct node *node, uint32_t id);
/* Each STATUS_PERIOD_MS, on every node: who votes? */
void membership_learn(struct node *node);

/* ---- overload.c */
/* Each STATUS_PERIOD_MS. */
void overload_look(struct node *node, uint64_t now_ns);

/* ---- clocks.c */
void clocks_tell(const struct node *node, uint64_t now_ns, struct link_status *status);
void clocks_hear(struct node *node, struct peer_state *peer, const struct link_status *status);
/* Each STATUS_PERIOD_MS. */
void clocks_look(struct node *node, uint64_t now_ns);
/* A person says that log time may jump as far as a majority's clocks are. Any thread; the leader
 * hears of it within STATUS_PERIOD_MS. */
void clocks_allow(void *data);
/* How far a peer's clock is ahead of the ledger's; of this node's where there is none yet. */
int64_t clocks_peer_offset(const struct node *node, const struct peer_state *peer);
void clocks_show(struct node *node, struct cluster_status *status);

/* ---- told.c */
/* This node hears its peers, and they may count on it. */
bool told_takes_part(const struct node *node);
/* Two processes have the peer's identity. */
bool told_runs_twice(const struct peer_state *peer, uint64_t now_ns);
/* Once raft has loaded its log, before the loop runs. */
void told_begin(struct node *node);
void told_tick(struct node *node);
void told_send(struct node *node, const struct peer_state *peer);
void told_on_log(struct node *node, uint32_t peer, const struct link_log *told);
/* may_hear of consensus; its data is the node. */
bool told_may_hear(void *data, uint32_t peer);
/* on_cut of consensus; its data is the node. */
void told_on_cut(void *data, const struct consensus_end *end);
/* Raft's streams are read unless one of the reasons against it holds. */
void node_pause_peers(struct node *node);

/* ---- diverge.c */
void diverge_begin(struct node *node, uint64_t seq, const struct digest *ours);
void diverge_on_digest(struct node *node, uint32_t peer, uint64_t seq, bool known,
                       const struct digest *ours, const struct digest *theirs);
void diverge_on_ask(struct node *node, uint32_t peer, const struct link_item *item);
void diverge_on_tell(struct node *node, uint32_t peer, const struct link_item *item);
void diverge_tick(struct node *node, uint64_t now_ns);

/* ---- damage.c */
/* This thread is about to write the note needs-state and to end the process; another one that comes
 * here waits for that. Any thread. */
void node_give_up(struct node *node);
/*
 * Before the ledger is given up for a copy: notes up to where raft's log must reach. The log had
 * what this ledger has from it, or a tail of it was lost: after the exchange nothing else would
 * tell. Any thread.
 */
void damage_log_note(struct node *node);
/* What the ledger had from the log when it was opened; 0 where all of it was copied. */
uint64_t damage_opened_index(struct node *node);
/* Its data is the node. Any thread; the process restarts to fetch the state, or ends. */
void node_damaged(void *data, const char *what) __attribute__((noreturn));
/* At a start: was the ledger marked as damaged? Then the note needs-state is there afterwards. */
enum exit_status damage_look(struct node *node);
/* At a start, before this node votes or answers: a scrub, as far as SCRUB_START_MS reaches. */
void damage_check(struct node *node);

/* ---- contradiction.c */
/* As the scrubber's `doubted`; its data is the node. Any thread, one at a time. */
bool contradiction_doubted(void *data, const struct scrub_finding *finding);
/* Found at a start: the node takes no part before it is clear. */
void contradiction_hold(struct node *node, const struct scrub_finding *finding);
void contradiction_tick(struct node *node, uint64_t now_ns);
void contradiction_on_ask(struct node *node, uint32_t peer, const struct link_item *item);
void contradiction_on_tell(struct node *node, uint32_t peer, const struct link_item *item);

/* ---- doubt.c */
/* At a start: is the directory a copy, or did an earlier process find that its disk forgot? */
bool doubt_look(struct node *node);
/* Peers say that its disk forgot: notes that for good, and restarts. */
void doubt_raise(struct node *node) __attribute__((noreturn));
/* For a node in doubt whose ledger is at this raft index. COPY_LEADS: it may begin a new life. */
enum copy_verdict doubt_answer(struct node *node, uint32_t peer, uint64_t index);
/* Once a leader said so, with the ledger open and raft not: restarts as another member. */
void doubt_new_life(struct node *node, uint32_t leader) __attribute__((noreturn));
/* After raft has loaded its log: may this node vote? */
bool node_log_is_whole(struct node *node);
/* Up to this raft index the log had what was applied: raft may never cut it there. */
uint64_t doubt_applied_index(struct node *node);

/* ---- copy_serve.c */
void copy_on_stream(void *data, uint32_t peer, struct stream *stream);
void copy_durable(struct node *node, uint64_t ticket, const struct position *position);
void copy_tick(struct node *node, uint64_t now_ns);
bool copy_active(const struct node *node, uint64_t now_ns);
void copy_close(struct node *node);
/* After the loop: waits for the copies' threads, which still read the ledger, and frees them. */
void copy_end(struct node *node);

/* ---- copy_accept.c */
/* Where a copy grows, in the data directory. */
#define COPY_DIR "ledger.new"
/* At a start that needs no copy: takes away the old ledger that an exchange left which a crash cut
 * short. */
void copy_left_remove(struct node *node);
/* A ledger that nobody writes; NULL: it can not be read, as the log says. */
struct ledger *copy_open(struct node *node, const char *dir);
/* Where it stands; false: it can not be read. */
bool copy_position(struct node *node, const char *dir, struct position *position);
/*
 * Puts it in place of the ledger, in one step, clears the note needs-state and takes the old ledger
 * away. readable: it is not given up for its damage; where it has what the copy lacks it is kept.
 */
void copy_exchange(struct node *node, const char *dir, uint64_t index, bool readable);

/* ---- copy_judge.c */
/* A copy whose last byte has come. */
struct copy_come {
    const struct consensus_options *options;
    const char *dir; /* data.mdb alone */
    uint32_t giver;
    uint64_t wanted_index;
    const struct position *own; /* of this node's ledger; zeroed: it says nothing */
};
/* May it take the ledger's place? Gives the raft index at which it was taken. Runs the loop; false
 * also where the node shall stop. */
bool copy_judge(struct node *node, const struct copy_come *copy, uint64_t *index);
/* Is this node's own ledger whole after all, which was given up for its damage? Then the note
 * needs-state is gone. Nobody has opened it. Runs the loop. */
bool copy_own_is_whole(struct node *node);
/*
 * Of so many nodes `same` have the state in their history, `other` have not. continues: it goes on
 * from this node's ledger.
 */
bool copy_is_believed(uint32_t nodes, uint32_t same, uint32_t other, bool continues);

/* ---- kept.c */
/* Before a copy in `dir` takes the ledger's place: keeps what only the ledger has. */
void kept_look(struct node *node, const char *dir);

/* ---- offer.c */
/* on_offer of consensus; its data is the node. Where the state is to be fetched first the process
 * restarts. */
bool offer_look(void *data, uint32_t peer, const struct consensus_end *end);
/*
 * At a start: which state must be fetched first? STATUS_NOT_FOUND: none; STATUS_CORRUPT: the note
 * needs-state is damaged. `offered`: only a leader said that there is one, and the next start knows
 * nothing of it.
 */
enum status MUST_CHECK offer_or_need(struct node *node, struct consensus_manifest *manifest,
                                     bool *offered);

/* ---- copy_fetch.c */
/*
 * Fetches the ledger from a peer until it has a state at or past the note's manifest; runs the loop
 * itself. STATUS_CLOSED: asked to stop meanwhile. STATUS_NOT_FOUND: it was only offered, and nobody
 * gave it for COPY_OFFER_MS.
 */
enum status MUST_CHECK copy_fetch(struct node *node, const struct consensus_options *options,
                                  const struct consensus_manifest *manifest, bool offered);

/* ---- wiring.c */
/* The lists, peers, queues and forwards of a zeroed struct node. */
enum status MUST_CHECK node_prepare(struct node *node, const struct config *config,
                                    const struct clock *clock, queue_wake wake);
/* Events and calls, while all parts are open. */
void node_work(struct node *node);
/* Each TICK_MS, while all parts are open. */
void node_tick(struct node *node, uint64_t now_ns);
/* What consensus calls; its data is the node. */
struct consensus_callbacks node_consensus_callbacks(void);
/*
 * A peer wants a copy at or past a raft index; it knows the entry there, of that term (0: unknown),
 * to be committed. Makes what is applied durable and then calls copy_durable with the ticket.
 */
void node_copy_asked(struct node *node, uint32_t peer, uint64_t index, uint64_t term,
                     uint64_t ticket);
/* This node lost a state that raft wants it to have: notes that durably and restarts. */
bool node_on_restore(void *data, const struct consensus_manifest *manifest);

/* ---- reload.c */
/* Reads configuration and certificates again, as far as a running node can take them. */
void node_reload(struct node *node);

/* ---- node.c */
/* What consensus is opened with; texts are borrowed from the configuration. */
void node_consensus_options(struct node *node, const struct config *config,
                            struct consensus_peer *peers, struct consensus_options *options);
/* Restarts the process in place (exec): the same arguments, a fresh state. Does not return. */
void node_restart(struct node *node) __attribute__((noreturn));
#endif
