/*
 * What is wrong with the cluster, or soon will be: page, command line, log and alarms say the same.
 * Every node judges itself and what it hears, each second. A problem begins when it has been there
 * for PROBLEM_BEGIN_MS, and ends when it has been gone for PROBLEM_END_MS; both are in the log.
 */
#ifndef NODE_PROBLEMS_H
#define NODE_PROBLEMS_H

#include "gateway/gateway.h"
#include "node/policy/recent_errors.h"

enum {
    PROBLEM_KINDS = 30, /* rows of the table in problems.c */
    PROBLEM_PERIOD_MS = 1000,
    LOSS_TEXT_BYTES = 224,
    MAP_LOW_PERCENT = 80,
    DISK_SLOW_US =
        50000, /* the median flush; a core thread that waits so long also counts as stalled */
    DISK_SLOW_BEGIN_MS = 5000,
    CONFIG_PENDING_BEGIN_MS = 10000, /* time to reload after an edit */
    BACKUP_APART_S = 600, /* a backup on another disk that is so much older is no substitute */
    PROBLEM_BEGIN_MS = 2000,
    PROBLEM_END_MS = 10000,
    WRONG_RESULT_S = 3600,  /* how long the problem wrong_result is shown */
    PROBLEM_START_MS = 5000 /* a node that has just started has not heard all there is */
};

static_assert(PROBLEM_KINDS * NODES_MAX <= PROBLEMS_MAX, "each problem can be shown");

/* The values of METRIC_CONFIG_STATE. */
enum config_state { CONFIG_IN_EFFECT, CONFIG_NEEDS_RELOAD, CONFIG_NEEDS_RESTART, CONFIG_INVALID };

enum severity { SEVERITY_NONE, SEVERITY_NOTICE, SEVERITY_ERROR };

/* What an operator does about a full map, and about a full disk. */
#define MAP_REMEDY  "raise map_mb in cluster.conf and restart the node"
#define DISK_REMEDY "free disk space on the node"

struct problem_state {
    uint32_t node;        /* whom it is about; 0: the cluster */
    enum severity told;   /* as the log was told */
    enum severity judged; /* at the last look */
    bool rises;           /* judged is above told; */
    uint64_t differ_ns;   /* monotonic: since when they differ that way */
    int64_t since_ns;     /* when it began, by the wall clock, */
    int64_t gone_ns;      /* and when it was last there */
    char text[PROBLEM_TEXT_BYTES];
};

struct problems {
    uint64_t begun_ns; /* monotonic: the first look; 0: none yet */
    uint64_t look_at_ns;
    uint64_t even_ns[NODES_MAX]; /* when each node last had all that the leader has */
    struct problem_state states[PROBLEM_KINDS][NODES_MAX];
    struct recent_errors errors;
};

struct problems_now {
    uint32_t voters; /* as raft counts them: lives that their nodes have left, too */
    uint64_t now_ns; /* monotonic */
    int64_t wall_ns;
    uint64_t disk_reserve_bytes;
    bool confirms; /* confirm_results */
    bool has_users;
    char stranded[PROBLEM_TEXT_BYTES]; /* the credit that refused expiries have left; "": none */
};

/*
 * Reads what the status says of the nodes, and fills the rest: who is up, how many may fail, the
 * summary, the last minute's errors, and the problems, errors first.
 */
void problems_look(struct problems *problems, const struct problems_now *now,
                   struct cluster_status *status);

/* The part of the map that is kept for applying what is already in the log. */
uint64_t problems_map_reserve(uint64_t map_bytes);
/* The map is as full as it may be before what is in the log could no longer be applied. */
bool problems_map_is_short(uint64_t map_bytes, uint64_t room_bytes);

/* The node with this number, or NULL. */
const struct cluster_node *problems_node(const struct cluster_status *status, uint32_t id);
/* Does the node vote, keep up, and have storage space? */
bool problems_is_dependable(const struct cluster_node *node);

/* problems_pairs.c: does neither node report a fault of the link between them? */
bool problems_are_linked(const struct cluster_node *one, const struct cluster_node *other);
/* The size of the largest group of dependable nodes in which all pairs are linked. */
uint32_t problems_linked_count(const struct cluster_status *status);
/* Does this voter have a faulty link to a running voter, or other settings than most? If so, `text`
 * says which. */
bool problems_link_fault(const struct cluster_status *status, const struct cluster_node *node,
                         char text[PROBLEM_TEXT_BYTES]);
bool problems_settings_differ(const struct cluster_status *status, const struct cluster_node *node,
                              char text[PROBLEM_TEXT_BYTES]);

/* problems_differ.c: does this node's position contradict that of another that is heard? */
bool problems_ledger_differs(const struct cluster_status *status, const struct cluster_node *node);
/* Takes back what the status says of health where ledgers differ. True: some do. */
bool problems_differ_show(struct cluster_status *status);

/* problems_wait.c: does this node wait for another's log, or for a quorum to confirm its ledger?
 * If so, `text` says for which node, and how to go on. */
bool problems_vote_wait(const struct cluster_status *status, const struct cluster_node *node,
                        char text[PROBLEM_TEXT_BYTES]);
bool problems_agreement_wait(const struct cluster_status *status, const struct cluster_node *node,
                             char text[PROBLEM_TEXT_BYTES]);
/* Says what survives without node `absent`. That is a lower bound, because a running node's log may
 * have entries that no ledger has applied. */
void problems_loss_write(const struct cluster_status *status, uint32_t absent,
                         char text[LOSS_TEXT_BYTES]);
/* Makes such a wait the summary, if payments have stopped. */
void problems_wait_show(struct cluster_status *status);

/* payledger_problem for each code and node, as Prometheus text. */
void problems_render(const struct cluster_status *status, struct buffer *out);

#endif
