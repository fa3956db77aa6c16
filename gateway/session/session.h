/*
 * One client connection of a worker. It begins with HTTP and may become a WebSocket:
 *
 *     opening --TLS done--> http --upgrade--> websocket
 *        |                   |                   |
 *        +-------------------+------> closing <--+      then closed, and gone
 *                            +------> streaming: an answer without an end
 *
 * Nothing here blocks. Requests of a WebSocket are answered in any order, requests of HTTP one
 * after the other. When the other side reads too slowly, its requests are no longer read.
 */
#ifndef GATEWAY_SESSION_H
#define GATEWAY_SESSION_H

#include "base/net/stream.h"
#include "gateway/http/websocket.h"
#include "gateway/session/call_order.h"
#include "gateway/session/worker.h"

enum session_state {
    SESSION_OPENING,
    SESSION_HTTP,
    SESSION_WEBSOCKET,
    SESSION_STREAMING, /* its last answer has no end (feed_http.h) */
    SESSION_CLOSING,
    SESSION_CLOSED,
    SESSION_STATE_COUNT
};

/* Who asks (gateway/session/login.h). Of HTTP it is about the present request. */
struct session_login {
    bool given;           /* a key came; else nobody has logged in */
    bool is_key;          /* it has the form of one */
    bool found;           /* it is `who`s, as of changed_seq */
    enum code refusal;    /* what login_refusal said last */
    enum code failure;    /* why it can't be said whose it is; CODE_OK: it can */
    uint64_t changed_seq; /* struct access */
    struct digest fingerprint;
    struct login who;
    struct list node;          /* in the worker's logins */
    struct request_id request; /* the session.login to be answered */
};

/* What GET /v1/events is answered with. */
enum stream_form {
    STREAM_NONE,
    STREAM_LINES, /* an object a line */
    STREAM_EVENTS /* server-sent events */
};

struct session {
    struct list node;       /* in the worker's sessions */
    struct list unflushed;  /* in the worker's unflushed */
    struct list unfinished; /* in the worker's unfinished */
    struct list scanning;   /* in its party's waiting */
    struct list crowd;      /* in the worker's silent, askers or refused */
    struct list guest;      /* in the worker's guests */
    struct gateway_worker *worker;
    struct worker_party *party;
    struct worker_party *delegate; /* its user, if `party` is a group; else NULL */
    struct party_member member;
    struct stream *stream;
    enum session_state state;
    struct session_login login;
    bool elsewhere;    /* the connection comes from another machine */
    bool remote;       /* so does the current request, or a proxy has forwarded it (RFC 7239) */
    bool unauthorized; /* HTTP: the request was refused for want of a good key */
    struct http *http;
    struct websocket *websocket;
    struct buffer input;    /* read from the stream while requests are not taken */
    struct buffer output;   /* for the stream, when the callback ends */
    bool is_named;          /* HTTP: the key of the unfinished request has been looked up */
    bool refused;           /* one too many: gets 503, but for /livez and its like */
    bool shed;              /* ended since too much was being received */
    bool dropped;           /* its memory is freed in this turn of the loop */
    bool leaves;            /* the node stays unready: it ends after its last response */
    bool paused;            /* the stream is */
    bool served;            /* an HTTP request was answered */
    bool http_busy;         /* a request is being answered */
    bool http_answered;     /* its response is in the output; its memory may go */
    bool websocket_ended;   /* nothing more can be read from it */
    bool close_after_flush; /* nothing but the output is left */
    /* requests without an answer: the window */
    struct list exchanges;
    struct call_order order;
    struct list answered; /* calls whose replies wait until the write queue is short */
    struct list feeds;    /* that follow the events (feed.h) */
    uint32_t feeds_count;
    uint32_t subscriptions; /* that it ever had: the number of the newest */
    enum stream_form stream_form;
    enum code refused_code; /* of the request that was refused last */
    enum shortage shortage; /* why the request that is being answered is overloaded */
    uint32_t requests_count;
    uint64_t requests_bytes;
    /* times, of worker->now_ms */
    uint64_t state_ms;    /* when the state began */
    uint64_t message_ms;  /* HTTP: when the request being read began, or the last one ended */
    uint64_t received_ms; /* when bytes last came */
    uint64_t pinged_ms;
    uint64_t guest_ms;      /* when it became a guest */
    uint64_t asked_ms;      /* when it last asked for something, or came */
    uint64_t progress_ms;   /* when the other side last took bytes, or had none to take */
    uint64_t waiting_bytes; /* of held reads, answers, and replies to an unfinished array */
    uint64_t written_bytes;
    int64_t taken_bytes;
};

/* Takes over an accepted socket, also on failure: there is nothing to clean up then. */
enum status MUST_CHECK session_accept(struct gateway_worker *worker, int fd);

/* The session's regular look at its times: pings, stalls, timeouts. */
void session_sweep(struct session *session);
/*
 * After all sessions were swept: where they hold too much together for clients to read, those are
 * cut that took nothing for a whole sweep, without waiting for stall_ms.
 */
void session_sweep_unsent(struct gateway_worker *worker);
/* It asks for something. What a guest asks does not keep his place for him. */
void session_asks(struct session *session);
/* All places for connections are taken: one that asks for nothing, or lacks a key, gives its up. */
void session_make_room(struct gateway_worker *worker);
/*
 * A session above all places has sent a request or logged in. True: serve it, because it got
 * another session's place or may yet log in. `streams`: it requests an event stream.
 */
bool session_claim(struct session *session, bool streams);
/* Ends the oldest of those above all places, for one more of them. False: all are being served. */
bool session_make_way(struct gateway_worker *worker);
/* Counts it among the guests as long as it must log in first. */
void session_guest(struct session *session);
bool session_is_guest(const struct session *session);
/* A request was taken: if it was a guest's, his next one waits for another turn of the loop. */
void session_guest_yield(struct session *session);
/* True for a guest who has had half of his time: HTTP tells him so with its next answer. */
bool session_guest_leaves(const struct session *session);
/* Counts an rpc.discover without a key. False: there were too many. */
bool session_guest_discovers(struct session *session);
/* It goes. */
void session_guest_end(struct session *session);
/* Closes with a WebSocket code and reason (whatever the state; plain HTTP is just ended). */
void session_end(struct session *session, uint16_t code, const char *reason);
/* Ends without ceremony. */
void session_cut(struct session *session, enum status why);
/* The same, and frees its descriptor at once even if it waits for the other side's end. */
void session_drop(struct session *session);
/* Changes the state, as the drawing above allows. */
void session_move(struct session *session, enum session_state state);

/* Goes on with the request or session.login that waited (login.h). */
void session_go_on(struct session *session);

/* Hands output to the stream. */
void session_flush(struct session *session);
/* Goes on with what had to wait: replies first, then requests. */
void session_pump(struct session *session);
/*
 * Counts what the session holds of messages that are not complete. If all sessions of the worker
 * hold too much together, those of the largest holder are ended.
 */
void session_hold(struct session *session);
/* A large message was rejected: the large messages of the session's user are not read for a while,
 * because reading them only to reject them takes CPU time from the ledger. */
void session_rest(struct session *session);
bool session_rests(const struct session *session);
/* True while so much is unsent that nothing more is to be produced. */
bool session_write_full(const struct session *session);

/* True where no further reply will be sent. */
bool session_ending(const struct session *session);
/* Sends one JSON message: a text frame, or an HTTP answer. Empty: no frame, or a refusal (400). */
void session_reply(struct session *session, struct text json);
/* Sends an HTTP response to the present request; content is not copied. */
void session_respond(struct session *session, struct http_response *response);

/* Begins an answer without an end: what the output gets from now on belongs to it. */
void session_stream(struct session *session, struct http_response *response);

/* The same, also to a request that could not be read; the connection ends after it. */
void session_respond_last(struct session *session, struct http_response *response);

/* Answers a request that breaks HTTP with a sentence, and counts it. */
void session_refuse(struct session *session, uint16_t status, const char *text);

/* Notes that there is output (or something else to do) when the callback ends. */
void session_dirty(struct session *session);
/* Sends what is in the output, then ends: both sides are done. */
void session_finish(struct session *session);

#endif
