/*
 * libuv only tells that somebody waits; who is accepted, and when nobody can be, is decided here.
 */
#include "base/net/acceptor.h"

#include "base/check.h"
#include "base/limits.h"

#include <errno.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

enum { BACKLOG = 1024, ACCEPTS_PER_TURN = 64 };

static int bind_failed(int fd)
{
    const int error = errno;
    (void)close(fd);
    errno = error;
    return -1;
}

int acceptor_bind(const struct sockaddr *address, socklen_t size, bool shared)
{
    const int one = 1;
    const int fd = socket(address->sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0) {
        return -1;
    }
    if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one) != 0 ||
        (shared && setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &one, sizeof one) != 0) ||
        (address->sa_family == AF_INET6 &&
         setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &one, sizeof one) != 0) ||
        bind(fd, address, size) != 0) {
        return bind_failed(fd);
    }
    return fd;
}

static void on_readable(uv_poll_t *poll, int status, int events);

static void polling_start(struct acceptor *acceptor)
{
    const int result = uv_poll_start(&acceptor->poll, UV_READABLE, on_readable);
    assert(result == 0);
}

static void on_rested(uv_timer_t *timer)
{
    polling_start(timer->data);
}

static void acceptor_rest(struct acceptor *acceptor, int error)
{
    int result = uv_poll_stop(&acceptor->poll);
    assert(result == 0);
    result = uv_timer_start(&acceptor->timer, on_rested, ACCEPT_REST_MS, 0);
    assert(result == 0);
    if (acceptor->callbacks.on_rest != NULL) {
        acceptor->callbacks.on_rest(acceptor->data, error);
    }
}

/* The connection was given up before it was accepted. */
static bool connection_gone(int error)
{
    return error == EINTR || error == ECONNABORTED || error == EPROTO;
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    struct acceptor *acceptor = poll->data;
    (void)status; /* what is wrong with the socket, accept says */
    (void)events;
    for (int i = 0; i < ACCEPTS_PER_TURN && acceptor->fd >= 0; i++) {
        const int fd = accept4(acceptor->fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (fd >= 0) {
            acceptor->callbacks.on_connection(acceptor->data, fd);
        } else if (errno == EAGAIN) {
            return;
        } else if (!connection_gone(errno)) {
            acceptor_rest(acceptor, errno);
            return;
        }
    }
}

void acceptor_init(struct acceptor *acceptor, uv_loop_t *loop,
                   const struct acceptor_callbacks *callbacks, void *data)
{
    assert(acceptor != NULL && loop != NULL && callbacks->on_connection != NULL);
    *acceptor = (struct acceptor){.fd = -1, .handles = 1, .callbacks = *callbacks, .data = data};
    const int result = uv_timer_init(loop, &acceptor->timer);
    assert(result == 0);
    acceptor->timer.data = acceptor;
}

enum status acceptor_listen(struct acceptor *acceptor, int fd)
{
    assert(acceptor->fd < 0 && fd >= 0);
    if (listen(fd, BACKLOG) != 0) {
        (void)bind_failed(fd);
        return STATUS_NETWORK;
    }
    const int result = uv_poll_init(acceptor->timer.loop, &acceptor->poll, fd);
    assert(result == 0); /* a socket can be polled, and nobody else has this one */
    acceptor->poll.data = acceptor;
    acceptor->fd = fd;
    acceptor->handles++;
    polling_start(acceptor);
    return STATUS_OK;
}

static void on_handle_closed(uv_handle_t *handle)
{
    struct acceptor *acceptor = handle->data;
    assert(acceptor->handles > 0);
    acceptor->handles--;
    if (acceptor->handles == 0 && acceptor->callbacks.on_closed != NULL) {
        acceptor->callbacks.on_closed(acceptor->data);
    }
}

void acceptor_close(struct acceptor *acceptor)
{
    uv_close((uv_handle_t *)&acceptor->timer, on_handle_closed);
    if (acceptor->fd >= 0) {
        uv_close((uv_handle_t *)&acceptor->poll, on_handle_closed);
        (void)close(acceptor->fd); /* after uv_close it is no longer polled */
        acceptor->fd = -1;
    }
}
