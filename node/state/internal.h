/*
 * struct node: the parts of one running process, and the few facts that its modules share. A module
 * keeps everything else in a struct of its own file. All of it belongs to the core loop's thread
 * unless a comment says otherwise.
 */
#ifndef NODE_INTERNAL_H
#define NODE_INTERNAL_H

#include "base/net/address.h"
#include "base/queue.h"
#include "consensus/consensus.h"
#include "gateway/session/request_log.h"
#include "node/apply/job.h"
#include "node/apply/ledger_thread.h"
#include "node/apply/scrubber.h"
#include "node/config/config.h"
#include "node/config/expiry.h"
#include "node/datadir/datadir.h"
#include "node/policy/lag.h"
#include "node/policy/log_clock.h"
#include "node/policy/problems.h"
#include "node/state/admin.h"
#include "node/state/client_port.h"
#include "node/state/copy_form.h"
#include "node/state/link_item.h"

#include <signal.h>

enum {
    TICK_MS = 10,        /* the core's timer: deadlines, retries, marks */
    EPOCH_RETRY_MS = 50, /* a leader whose proposal was refused tries a new barrier after this */
    BOUNCES_MAX = 3,     /* how often a job may be routed anew when leadership moves */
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
    struct consensus_end led;       /* the last term that it led, and its last index in it */
    struct consensus_end end;       /* these four are from its last struct link_log */
    uint64_t term;
    bool is_cut_off;
    bool vouches;
    struct consensus_voters voters;
    struct lost_change lost;
    bool stands_aside;            /* also set while it is quarantined as a faulty node */
    struct rejoin_ask ask;        /* its last request from quarantine; {0} once it has left that */
    uint64_t asks_until_ms;       /* until then it counts as asking (rejoin.c) */
    uint64_t members_index;       /* as it says: of the members that it goes by, */
    bool lists;                   /* and this node is one of them */
    bool begun;                   /* it has more than `format` makes: noted on this node's disk */
    bool judged;                  /* it has said how far this node's log once reached, */
    bool attests;                 /* and heard its former processes as far as it reaches now: */
    struct consensus_end accuses; /* farther than it does now; term 0: not so */
};

/* How another node's history compares with this one's (fence.c). */
struct peer_history {
    struct link_history report; /* its last one; {0}: none, as from an earlier release */
    enum history_match match;   /* what this node found in that report */
    struct history_mark ahead;  /* the oldest reported position that this ledger has yet to reach */
    uint64_t heard_ms;
    uint64_t breaks;     /* of the link to it; each one requires a new comparison */
    uint64_t refused_ms; /* when it last refused this incarnation as replaced; 0: never */
};

/* What is known of another node, from its LINK_STATUS. */
struct peer_state {
    uint32_t id;
    bool is_guest; /* it has no vote, as far as this node knows the members */
    bool link_up;
    bool answers;          /* heard since then: what it is asked it can answer */
    uint64_t heard_at_ns;  /* monotonic; 0: never */
    uint64_t unreached_ns; /* since then it is heard, and no link to it comes up; 0: not so */
    struct clock_readings clock;
    struct clock_readings trips; /* negated, so that the best reading is the shortest */
    uint32_t trip_ms;            /* the round trip to it; 0: short or unknown */
    struct link_status status;
    struct lag lag;
    struct peer_log log;
    struct peer_history history;
    char client_address[ADDRESS_TEXT_BYTES];
    char peer_address[ADDRESS_TEXT_BYTES];
    char version[VERSION_BYTES_MAX + 1]; /* of its program; "": not heard yet */
    struct buffer out;                   /* items for it, not yet handed to the link */
};

enum node_stop { STOP_NO, STOP_DRAIN, STOP_TRANSFER, STOP_CLOSE };

/* This node's storage, as handover.c last measured it. */
struct node_storage {
    bool disk_short;     /* the disk is below its reserve */
    bool low;            /* the disk or the map is */
    enum node_room room; /* as the peers are told */
};

struct node {
    /* Settings. */
    const struct config *config;
    struct config *config_own; /* the same, for reload.c alone; NULL: nobody reloads */
    struct consensus_peer addresses[NODES_MAX];
    struct origins origins; /* any thread */
    struct admin admin;     /* any thread */
    struct expiry expiry;
    char **argv;
    uint32_t id;
    uint64_t run; /* a random number that identifies this process */

    /* The parts of the process. */
    struct datadir *dir;
    uv_loop_t loop;
    bool has_loop; /* false in the simulator */
    uv_timer_t tick;
    uv_signal_t terminate, interrupt, hangup;
    const struct clock *clock;
    struct metrics metrics;     /* any thread */
    struct admission admission; /* any thread */
    struct queue inbox;         /* jobs from the workers */
    struct queue events;        /* from the ledger thread */
    struct ledger *ledger;
    uint64_t opened_index; /* raft index that the ledger had on disk when it was opened */
    bool ledger_is_new;    /* a state transfer has replaced the ledger during this start */
    struct ledger_thread *ledger_thread;
    struct consensus *consensus;
    struct client_port port;
    struct gateway *gateway;
    struct scrubber *scrubber;
    struct request_log request_log; /* any thread */
    _Atomic bool giving_up; /* a thread is about to end or restart the process; any thread */
    enum node_stop stop;

    /* Facts that every module may read. core.c writes the first six, and peers.c the next four. */
    enum consensus_role role;
    uint64_t term;
    uint32_t leader;
    uint64_t epoch; /* the number of the latest leadership epoch */
    bool epoch_runs;
    struct list epoch_jobs; /* jobs that wait for the epoch to begin */
    struct peer_state peers[NODES_MAX];
    uint32_t peers_count; /* without this node */
    bool votes;           /* this incarnation of the node is a voter */
    uint32_t voters;      /* in the members that this node knows; 0: it knows none */
    bool is_outside_raft; /* it doubts its own disk, or has not heard its peers yet (told.c) */
    struct node_storage storage;
    uint64_t gossip_at_ns; /* the next status message; a module sets 0 to send it at once */

    /* The private state of each module, defined in the file of that name. */
    struct agreement *agreed;
    struct backup_service *backup_service;
    struct clocks *clocks;
    struct confirm *confirm; /* NULL without confirm_results */
    struct contradiction *contradiction;
    struct core *core;
    struct divergence *diverge;
    struct doubt *doubt;
    struct fence *fence;
    struct watched_files *files;
    struct config_watch *config_watch;
    struct footprint *footprint;
    struct forwards *forward;
    struct gossip *gossip;
    struct handover *handover;
    struct membership *membership;
    struct overload *overload;
    struct proceed *proceed;
    struct promote *promote;
    struct read_index *read_index;
    struct short_log *short_log;
    struct submit *submit;
    struct told *told;
    struct transfer_state *transfer; /* node/transfer/state.h */
    struct waiver *waiver;
    struct list states; /* the allocations of node_state_new */
};

/* ---- admin.c: for the gateway, any thread */
struct access node_access(void *data);
enum status node_login(void *data, const struct digest *fingerprint, struct login *login);

/* ---- module_state.c */
/* Zeroed memory for a module's state. It lives until node_states_free. Exits without memory. */
void *node_state_new(struct node *node, size_t size) __attribute__((returns_nonnull));
void node_states_free(struct node *node);

/* ---- peers.c */
struct peer_state *node_peer(struct node *node, uint32_t id);
/* The same for one that may be new: of the members, or heard for the first time. NULL: there are as
 * many as there may be. */
struct peer_state *node_meet(struct node *node, uint32_t id);
/* So many nodes are asked where a majority decides. */
uint32_t node_voters(const struct node *node);
/* The longest round trip to a peer, at most PEER_TRIP_MS_MAX. 0: all are short or unknown. */
uint32_t node_trip_ms(const struct node *node);
/* Heard of within PEER_SILENT_MS. */
bool peer_is_heard(const struct peer_state *peer, uint64_t now_ns);
/* The same, and this node's link to it is up. */
bool peer_reachable(const struct peer_state *peer, uint64_t now_ns);
/* Does this node or a reachable voter follow a leader? */
bool node_leader_is_known(const struct node *node, uint64_t now_ns);
/* Does this node's epoch run, and does a reachable quorum say that it follows this node? */
bool node_leads_quorum(const struct node *node, uint64_t now_ns);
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
