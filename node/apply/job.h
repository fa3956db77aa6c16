/*
 * A job: one request on its way through this node, from the gateway (a call) or from another node
 * (forwarded). It owns the request's bytes, so that a call may be answered `unknown` at its
 * deadline while the ledger still works on the bytes.
 *
 * A job has one owner at a time: the queue or thread that holds it. job_free ends it.
 */
#ifndef NODE_JOB_H
#define NODE_JOB_H

#include "consensus/consensus.h"
#include "node/apply/admission.h"

/* The head of what this node's threads put into each other's queues: a job, or a struct of their
 * own. */
struct queued {
    struct list node;
    uint32_t kind; /* enum work_kind to the ledger thread, enum ledger_event_kind from it */
};

enum job_kind {
    JOB_EXECUTE, /* commands for the leader */
    JOB_BARRIER, /* a read barrier: its `reads` wait for the seq that it yields */
    JOB_READ,    /* a point query, once the state has reached min_seq */
    JOB_SCAN     /* the same, once the committed state has */
};

struct job {
    struct list node;              /* in a list of its owner */
    struct queued queued;          /* between core, workers and ledger thread */
    struct list deadline_node;     /* in a list ordered by deadline */
    struct ledger_request request; /* the ledger's part */
    struct buffer bytes;           /* request form */
    enum job_kind kind;
    bool in_window;   /* a client's of this node, to be executed */
    bool is_timeless; /* a read, or a barrier of reads, that does not depend on ledger time */
    uint32_t bounces; /* how often it was routed anew */
    uint64_t deadline_ns;
    uint32_t cost;     /* of a request to execute: request_cost */
    uint64_t taken_ns; /* when the ledger thread took it, or a follower issued this barrier */
    struct call *call; /* NULL: forwarded, a barrier, or already answered */
    uint32_t peer;     /* forwarded: who asked, and its ticket */
    uint64_t ticket;
    struct list reads;   /* barrier: the jobs that wait for it */
    uint64_t min_seq;    /* read, scan; the least that a timeless barrier yields */
    uint64_t events_seq; /* a list of events also waits until this seq is confirmed */
    uint64_t ticket_out; /* while forwarded to the leader, or while confirmations are awaited */
    /* For a timeless barrier at the leader (node/request/read_index.h). */
    struct {
        struct term_confirmation sender; /* of the follower that forwarded it */
        uint64_t until_ns;               /* it is logged if it is not confirmed by then */
        uint64_t epoch;                  /* in which a quorum confirmed; 0: none has */
        uint32_t voters;                 /* a bit for each member that has confirmed */
        bool was_tried;
    } read_index;
    /* For confirm_results: the request's entries lie between these two indexes. */
    struct {
        uint64_t index_before, last_index;
        uint32_t source; /* the node that made the outcomes */
    } confirm;
    struct admission *admission;
    _Atomic uint32_t *counter; /* where it is counted until it is freed; NULL: nowhere */
    struct pool_claim claim;   /* what it holds for its client until then */
};

/* NULL: no memory. */
struct job *job_make(enum job_kind kind, struct admission *admission, uint64_t deadline_ns);

/* A read is counted as one of its mode, until it is freed. */
void job_count_read(struct job *job, enum read_mode mode);
/* The job counts for its client, until it is freed. */
void job_claim(struct job *job, const struct pool_claim *claim);
/* A client's request is counted in the window, until it is freed. */
void job_count_window(struct job *job);

/* Answers the job's call, if it still has one, with a code and without a result. */
void job_refuse(struct job *job, enum code code);

/* Answers the job's call from request (code, position, outcomes). */
void job_answer(struct job *job);

/*
 * Puts a job into a list in the order of deadlines. Most come in that order; one that was routed
 * anew is older than those before it.
 */
void job_by_deadline(struct list *deadlines, struct job *job);

/* A read takes over the seq and the ledger time of its barrier. */
void job_pass_barrier(struct job *read, const struct job *barrier);

/* Frees the job; its call must be answered, its list of reads empty. */
void job_free(struct job *job);

#endif
