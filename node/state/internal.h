/*
 * struct node: one running process, shared by the files under node/. Everything below belongs to
 * the core loop's thread unless it says otherwise.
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
#include "node/datadir/barrier_lock.h"
#include "node/datadir/datadir.h"
#include "node/policy/lag.h"
#include "node/policy/log_clock.h"
#include "node/policy/pace.h"
#include "node/policy/problems.h"
#include "node/state/admin.h"
#include "node/state/client_port.h"
#include "node/state/copy_form.h"
#include "node/state/link_item.h"

#include <signal.h>

enum {
    TICK_MS = 10,          /* the core's timer: deadlines, retries, marks */
    EPOCH_RETRY_MS = 50,   /* a leader whose proposal was refused tries a new barrier after this */
    BOUNCES_MAX = 3,       /* how often a job may be routed anew when leadership moves */
    COPIES_OF_PEER_MAX = 2 /* the copy that a peer fetches, and its last one, which ends */
};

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
    struct consensus_end led;       /* as in struct torn_tail */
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
    struct lag lag;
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

/* Read barriers for backups (backup_service.c). */
struct backup_service {
    struct call call;
    bool in_flight;
    _Atomic bool answered; /* any thread */
    struct barriers_passed passed;
    uint64_t look_at_ns; /* 0: nothing is published yet */
};

struct copy_job;

/* A question to the peers about the digest at a seq. */
struct divergence {
    bool asking;
    bool against_leader;  /* if a quorum agrees with this node, the leader's results were wrong */
    bool outvoted;        /* the node restarts as soon as its ledger is flushed */
    uint32_t rounds;      /* questions so far */
    uint64_t settled_seq; /* a quorum has confirmed this ledger up to here */
    uint64_t seq;
    struct digest ours;
    uint64_t asked_ns;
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

/* The restriction of the vote after a torn tail (torn.c). */
struct torn_tail {
    uint64_t term;             /* no lost entry has a later one */
    struct consensus_end safe; /* a log that reaches it has all committed entries; {0}: not torn */
    struct consensus_end led;  /* the last term that this process led, and its last index in it */
};

enum { WATCHED_FILES = 9 };

struct watched_file {
    uint64_t device, inode; /* inode 0: not seen yet */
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
    struct client_port port;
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
    struct torn_tail torn;
    struct watched_file files[WATCHED_FILES]; /* files.c */
    uint64_t files_at_ns;

    /* reads (submit.c) */
    struct list barrier_reads; /* reads that wait for a barrier not yet issued */
    bool barrier_out;          /* one is under way */
    struct backup_service backup_service;

    struct forwards forwards;
    struct confirm *confirm; /* NULL without confirm_results */
    struct peer_state peers[NODES_MAX];
    uint32_t peers_count; /* without this node */
    bool votes;           /* this node, in its present life, */
    uint32_t
        voters; /* and so many altogether, as far as this node knows the members; 0: not at all */
    uint64_t gossip_at_ns;
    struct lag lag;
    uint64_t leaderless_since_ns; /* 0: there is a leader */
    uint64_t leaderless_at_ns;    /* when that is in the log next */
    uint64_t disk_at_ns;
    bool disk_short;         /* as of then */
    bool low_storage;        /* the disk or the map is below its reserve */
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
    uint32_t stop_transfers; /* leadership transfers that the stop has begun */
    bool closed;
    enum exit_status exit_status;
};

/* ---- admin.c: for the gateway, any thread */
struct access node_access(void *data);
enum status node_login(void *data, const struct digest *fingerprint, struct login *login);

/* ---- peers.c */
struct peer_state *node_peer(struct node *node, uint32_t id);
/* The same for one that may be new: of the members, or heard for the first time. NULL: there are as
 * many as there may be. */
struct peer_state *node_meet(struct node *node, uint32_t id);
/* So many nodes are asked where a majority decides. */
uint32_t node_voters(const struct node *node);
/* Heard of within PEER_SILENT_MS. */
bool peer_reachable(const struct peer_state *peer, uint64_t now_ns);
/* Each STATUS_PERIOD_MS, on every node: who votes? */
void membership_learn(struct node *node);

/* ---- restart.c */
static inline sigset_t signals_held(void)
{
    sigset_t held;
    sigemptyset(&held);
    sigaddset(&held, SIGTERM);
    sigaddset(&held, SIGINT);
    sigaddset(&held, SIGHUP);
    return held;
}

/* Restarts the process in place (exec): the same arguments, a fresh state. Does not return. */
void node_restart(struct node *node) __attribute__((noreturn));

#endif
