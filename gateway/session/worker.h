/*
 * A gateway worker: one thread with a loop, a listener on the client port (SO_REUSEPORT) and the
 * sessions that it accepted. Other threads reach it only through worker_answer, worker_drain and
 * worker_stop.
 */
#ifndef GATEWAY_WORKER_H
#define GATEWAY_WORKER_H

#include "base/net/acceptor.h"
#include "base/net/tls.h"
#include "base/queue.h"
#include "gateway/events/feed_pace.h"
#include "gateway/gateway.h"
#include "gateway/json/message.h"
#include "gateway/session/party.h"
#include "gateway/session/tally.h"
#include "gateway/session/usage.h"

#include <pthread.h>
#include <stdatomic.h>
#include <uv.h>

/* How long sessions may take for what; base/limits.h says why. Tests use shorter ones. */
struct session_times {
    uint32_t open_ms; /* TLS handshake; an HTTP head from its first byte */
    uint32_t body_ms; /* an HTTP body */
    uint32_t idle_ms; /* an HTTP connection without a request */
    uint32_t ping_ms;
    uint32_t dead_ms;
    uint32_t stall_ms;
    uint32_t close_ms;   /* from our close frame to the end */
    uint32_t silent_ms;  /* who asked for nothing in so long after coming makes room for others */
    uint32_t quiet_ms;   /* the same after its last request */
    uint32_t login_ms;   /* a connection that must log in first has so long for it */
    uint32_t unready_ms; /* a node that is unready for so long closes failing connections */
    uint32_t sweep_ms;   /* how often the above are looked at */
};

extern const struct session_times session_times_default;

struct rates;
struct session;

/* Sessions that wait until it is known whose their keys are (gateway/session/login.h). */
struct logins {
    struct list waiting; /* for the next read */
    struct list asked;   /* for the one that is out */
    struct call call;    /* that one */
    bool out;
    uint64_t next_ms; /* when there may be another one */
    uv_timer_t timer;
};

struct gateway_worker {
    const struct gateway_options *options; /* borrowed */
    const struct session_times *times;
    struct tls_context *tls; /* borrowed; NULL: plain */
    const char *page_policy; /* Content-Security-Policy of the page; borrowed */
    uint32_t sessions_max;
    uint32_t refused_max; /* of those above, who are listened to, the newest */
    uint64_t input_bytes_max;
    uint64_t unsent_bytes_max;      /* of the whole gateway */
    struct response_memory *memory; /* of the whole gateway; borrowed */
    uint32_t feeds_max;
    struct gateway_worker *team; /* all workers of the gateway, this one included */
    uint32_t team_count;
    struct rates *rates; /* of the whole gateway; borrowed */
    struct tally tally;
    struct usage usage;
    struct item_error item_errors[BATCH_ITEMS_MAX]; /* of the batch whose reply is rendered */
    int listener_fd; /* bound; the loop takes it over; -1 afterwards */
    pthread_t thread;
    bool thread_started;
    uv_loop_t loop;
    struct acceptor acceptor;
    uv_async_t wake;
    uv_timer_t sweep;
    uv_timer_t rest;             /* ends the rests of session_rest */
    struct queue answers;        /* struct call */
    _Atomic uint32_t calls;      /* submitted, and their answer not yet taken by this thread */
    _Atomic uint32_t answering;  /* threads inside worker_answer */
    _Atomic uint64_t held_bytes; /* for clients, as of the last sweep */
    _Atomic bool draining;
    _Atomic bool stopping;
    /* of the worker's thread only */
    bool listening;
    bool ending;
    bool overloaded;     /* a request was refused for the node in this turn */
    uint64_t now_ms;     /* monotonic, as of the callback that runs */
    uint64_t swept_ms;   /* now_ms at the last sweep */
    uint64_t unready_ms; /* the first of the sweeps that found the node unready; 0: it is ready */
    struct worker_parties parties;
    struct list sessions;
    uint32_t sessions_count;
    uint32_t refused_count; /* of them: one too many, on their way out */
    struct list unflushed;  /* sessions with output, flushed when the callback ends */
    struct list waiting;    /* for the node: calls, the oldest first */
    struct list silent;     /* sessions that never asked for anything, the oldest first */
    struct list askers;     /* the others, whose last request is the oldest first */
    struct list refused;    /* sessions: one too many, the oldest first */
    struct list guests;     /* sessions that must log in first, the oldest first */
    uint32_t guests_count;
    uint32_t discovers_count; /* that guests have got */
    uint64_t discovers_ms;    /* since then */
    struct logins logins;
    uint64_t scanned_ns; /* spent on scans in this turn */
    uv_timer_t feeding;  /* runs while there are feeds */
    /* By [far behind][of a user with very many]. The feed whose turn is next comes first. */
    struct list feeds[2][2];
    uint32_t feeds_count;
    struct feed_pace *pace;                /* of all workers; NULL: it is the only one */
    uint64_t paced_seq, paced_preemptions; /* as they were at its last turn at the past */
    struct buffer companions;              /* feeds that are read for together, */
    struct buffer filters;                 /* their filters, */
    struct buffer told;                    /* the answer, */
    struct buffer notice;                  /* and one notification at a time */
    uint32_t input_units;                  /* HOLDING_INPUT of all sessions */
    struct list unfinished;                /* sessions that hold some of it, the longest first */
    uint64_t refused_logged_ms;            /* when a refused connection was last logged */
    struct message_reader *reader;
    struct buffer reply; /* one JSON reply at a time */
};

/*
 * Prepares a worker; fd is a bound socket, which it owns from now on. STATUS_NETWORK,
 * STATUS_NO_MEMORY.
 */
enum status MUST_CHECK worker_open(struct gateway_worker *worker,
                                   const struct gateway_options *options, struct tls_context *tls,
                                   const char *page_policy, int fd);
/* Starts the thread, which accepts from now on. */
enum status MUST_CHECK worker_start(struct gateway_worker *worker);
/* Gives a call back. Any thread. */
void worker_answer(struct gateway_worker *worker, struct call *call);
/* Accept nothing new, refuse new requests. Any thread. */
void worker_drain(struct gateway_worker *worker);
/* Closes all sessions (1001) and ends the thread; returns at once. Any thread. */
void worker_stop(struct gateway_worker *worker);
/* Waits for the thread after worker_stop and frees everything; also after a failed start. */
void worker_close(struct gateway_worker *worker);

/* Causes another turn of the loop. `data` is the worker. Any thread. */
void worker_wake(void *data);

/* Flushes the sessions that have output (worker thread; at the end of each callback). */
void worker_flush(struct gateway_worker *worker);
/* True while a further session is one too many. */
bool worker_full(const struct gateway_worker *worker);
/* Reads the clock into now_ms (at the start of each callback). */
void worker_tick(struct gateway_worker *worker);

#endif
