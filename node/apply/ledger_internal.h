/*
 * struct ledger_thread, shared by the files of the ledger thread:
 *   ledger_thread.c  the door, the queue, the loop, commits
 *   ledger_writes.c  the order in which the ledger gets writes
 *   ledger_answer.c  what it gives back: events, answers, reads, deadlines, the backlog
 */
#ifndef NODE_LEDGER_INTERNAL_H
#define NODE_LEDGER_INTERNAL_H

#include "base/queue.h"
#include "node/apply/commit_pace.h"
#include "node/apply/fair_queue.h"
#include "node/apply/gather.h"
#include "node/apply/ledger_thread.h"
#include "node/apply/pipeline.h"
#include "node/apply/seq_wait.h"

#include <pthread.h>

enum commit_kind { COMMIT_NONE, COMMIT_DATA, COMMIT_FLUSH };

struct ledger_thread {
    pthread_t thread;
    struct queue queue;
    struct ledger_thread_options options;
    _Atomic uint64_t stored;
    _Atomic uint64_t apply_bytes;
    _Atomic bool leading;
    _Atomic uint64_t moved_ns; /* monotonic: when it last waited for no disk; 0: not yet */
    /* More waits to be verified than fits one entry: since when the first has. 0: not so. */
    _Atomic uint64_t backlog_since_ns;
    /* What the requests cost that wait to be verified, as of the last round, and those in the
     * queue, not yet taken; apart from them those in bulk (struct ledger_backlog). */
    _Atomic uint64_t backlog_cost, backlog_bulk;
    _Atomic uint64_t queued_cost, queued_bulk;
    /* Wall - monotonic, read once per epoch: log time must not jump. Others only read it. */
    _Atomic int64_t clock_offset_ns;
    _Atomic bool stopping;
    /* `unconfirmed` may have jobs. */
    _Atomic bool awaits_confirmed;
    pthread_mutex_t lock; /* guards published */
    struct position published;
    /* Only the thread itself touches what follows. */
    struct list deadlines; /* jobs by deadline_node, in order of arrival */
    uint64_t now_ns;       /* as of the beginning of this round */
    /* Reads and scans wait for the applied state, then for their turn; scans also for a commit. */
    struct seq_wait applied;
    struct list readable, scans;
    struct list unconfirmed; /* lists of events that wait for ledger_thread_confirm */
    uint64_t epoch;
    bool in_epoch;
    struct pipeline pipeline; /* entries given to the core and neither applied nor dropped */
    uint64_t in_flight_bytes;
    uint64_t entries_made;
    uint64_t made_ns[ENTRIES_IN_FLIGHT_MAX]; /* a ring of their start times, by entries_made */
    struct gather gather;
    bool gathering;   /* requests wait for company, or for the pipeline's pace */
    bool has_applied; /* an entry, since the thread last waited */
    struct commit_pace pace;
    bool commit_delayed_work;  /* work was waiting when it ended, and is not looked at yet */
    struct list events;        /* for the core, handed over together */
    struct list todo;          /* work that was popped and not done */
    struct list durable;       /* WORK_DURABLE whose flush is wanted */
    enum commit_kind commit;   /* wanted, and waiting for raft's own disk */
    uint64_t commit_looked_ms; /* when that was last looked at, and how long it has waited */
    uint64_t commit_waited_ms;
    /* Writes that the ledger has not got yet: by `node` in order of arrival, and by `queued.node`
     * in the order in which it gets them. They still count as queued. */
    struct list held;
    struct fair_queue writes;
    uint64_t contended_until_ns; /* after a small, crowded write or a costly verification */
    uint64_t large_due; /* `entries_made` at which a large write waits no more; 0: none waits */
    struct fair_queue reads; /* those that were readable */
};

/* An operating error of the ledger: the node stops, or fetches the state where its file is damaged.
 */
void ledger_thread_fail(struct ledger_thread *thread, enum status status, const char *doing)
    __attribute__((noreturn));
/* The same for what ledger_apply said of an entry with this level. */
void ledger_entry_fail(struct ledger_thread *thread, enum status status, uint64_t index,
                       uint16_t level) __attribute__((noreturn));

/* Out of memory stops the process. */
struct ledger_event *ledger_event_make(enum ledger_event_kind kind);
void ledger_event_send(struct ledger_thread *thread, struct ledger_event *event);
/* The core wakes once for all that were sent since the last time. */
void ledger_events_flush(struct ledger_thread *thread);
/* Hands a job over to the core. */
void ledger_event_send_job(struct ledger_thread *thread, enum ledger_event_kind kind,
                           struct job *job);

/* Tells the core what it must know about the entry that was just applied. */
void ledger_applied_report(struct ledger_thread *thread, const struct applied *applied);

/* Requests that the ledger gave back: to the gateway, or to the core for others. */
void ledger_answer_all(struct ledger_thread *thread, struct list *answered);

/* Where the job's cost counts until the ledger has it. */
_Atomic uint64_t *ledger_queued_with(struct ledger_thread *thread, const struct job *job);
/* Takes a write or barrier during an epoch. */
void ledger_write_take(struct ledger_thread *thread, struct job *job, struct list *answered);
/* As ledger_verify, at the monotonic time `begun_ns`. If that was costly, large requests run one at
 * a time for a while. */
struct ledger_entry *ledger_writes_verify(struct ledger_thread *thread, int64_t log_ns,
                                          uint64_t begun_ns, struct list *answered);
/* Has another client far more writes in flight than the client of this job? */
bool ledger_job_is_crowded(const struct job *job);
/* The cost of the writes that the ledger may have, which no other client can overtake. */
uint64_t ledger_writes_ordered_cost(const struct ledger_thread *thread);
/* Gives held writes to the ledger until its backlog has this cost, and all that a turn needs. */
void ledger_writes_feed(struct ledger_thread *thread, uint64_t cost, struct list *answered);

/* Takes a barrier that a quorum has confirmed in this epoch. False: it must be logged. */
bool ledger_barrier_pass(struct ledger_thread *thread, struct job *barrier);
/* Takes a read or scan, for ledger_reads_look. */
void ledger_read_take(struct ledger_thread *thread, struct job *job);
/* Answers the reads and scans whose seq is reached by now, for READ_TURN_US; true: there are more.
 */
bool ledger_reads_look(struct ledger_thread *thread);
/* Answers what is past its deadline; the jobs of requests stay until the ledger lets go of them. */
void ledger_deadlines_look(struct ledger_thread *thread, uint64_t now_ns);
/* Shows other threads the position and the backlog. */
void ledger_publish(struct ledger_thread *thread);
/* The last round: reads that still wait. */
void ledger_reads_end(struct ledger_thread *thread);

#endif
