/*
 * A listening socket on a libuv loop. Where the process or the system has no descriptor or memory
 * left for a connection, it rests for ACCEPT_REST_MS and goes on: connections wait in the kernel's
 * backlog meanwhile. (libuv's own listener tries again at once and for ever, and its loop does
 * nothing else any more.)
 */
#ifndef BASE_ACCEPTOR_H
#define BASE_ACCEPTOR_H

#include "base/status.h"

#include <stdbool.h>
#include <uv.h>

struct acceptor_callbacks {
    /* A connection; the socket belongs to the callee, who may close the acceptor inside. */
    void (*on_connection)(void *data, int fd);
    /* It rests, for this reason (errno). May be NULL. */
    void (*on_rest)(void *data, int error);
    /* After acceptor_close, from the loop: its memory may go. May be NULL. */
    void (*on_closed)(void *data);
};

struct acceptor {
    uv_poll_t poll;
    uv_timer_t timer;
    int fd; /* -1 before it listens, and once it is closed */
    uint32_t handles;
    struct acceptor_callbacks callbacks;
    void *data;
};

/*
 * A socket bound to the address, or -1 with errno. With `shared` others of the same user may be
 * bound to the same port, and the kernel spreads the connections (SO_REUSEPORT).
 */
int acceptor_bind(const struct sockaddr *address, socklen_t size, bool shared);

/* In place; listens not yet. */
void acceptor_init(struct acceptor *acceptor, uv_loop_t *loop,
                   const struct acceptor_callbacks *callbacks, void *data);

/*
 * Listens on a bound socket, which it owns from now on, also on failure. STATUS_NETWORK, with
 * errno: another one listens there.
 */
enum status MUST_CHECK acceptor_listen(struct acceptor *acceptor, int fd);

/* Nobody is accepted any more; once. Also where it never listened. */
void acceptor_close(struct acceptor *acceptor);

#endif
