/*
 * The names are looked up and the addresses bound for a moment, once a second. The sockets that
 * serve are made later by those who need them (consensus/transport/transport.c, gateway/gateway.c).
 */
#include "node/await.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char *const PART = "node";

struct await {
    struct node *node;
    const char *host;
    char port[8];
    bool for_clients; /* the gateway's sockets of IPv6 leave those of IPv4 alone */
    uv_getaddrinfo_t request;
    bool resolved;
    int result;        /* of the look-up, as libuv says it */
    uint64_t begun_ms; /* of the waiting; 0: nothing was waited for */
    uint64_t busy_ms;  /* since when another process listens there; 0: none does */
    uint64_t logged_ms;
};

static void on_resolved(uv_getaddrinfo_t *request, int result, struct addrinfo *addresses)
{
    struct await *await = request->data;
    await->resolved = true;
    await->result = result;
    (void)addresses; /* in the request, too */
}

/* 0, or the errno of what stands in the way. */
static int address_try(const struct await *await, const struct addrinfo *address)
{
    const int one = 1;
    const int fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return errno;
    }
    int error = 0;
    if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one) != 0 ||
        (await->for_clients && address->ai_family == AF_INET6 &&
         setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &one, sizeof one) != 0) ||
        bind(fd, address->ai_addr, address->ai_addrlen) != 0) {
        error = errno;
    }
    (void)close(fd);
    return error;
}

/* Runs the loop until the name is looked up; false: the node shall stop. */
static bool resolve(struct await *await)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE};
    struct node *node = await->node;
    await->request.data = await;
    await->resolved = false;
    await->result =
        uv_getaddrinfo(&node->loop, &await->request, on_resolved, await->host, await->port, &hints);
    await->resolved = await->result != 0;
    while (!await->resolved && node->stop == STOP_NO) {
        (void)uv_run(&node->loop, UV_RUN_ONCE);
    }
    return await->resolved;
}

static void say(struct await *await, uint64_t now_ms, const char *why)
{
    if (await->begun_ms == 0) {
        await->begun_ms = now_ms;
    } else if (now_ms - await->logged_ms < AWAIT_LOG_MS) {
        return;
    }
    await->logged_ms = now_ms;
    log_warn(PART, "waiting to listen on %s:%s: %s", await->host, await->port, why);
}

/* One look. EXIT_DONE with *there set, or without it: again later. */
static enum exit_status look(struct await *await, bool *there)
{
    const uint64_t now_ms = clock_monotonic_ms(await->node->clock);
    if (await->result != 0) {
        say(await, now_ms, uv_strerror(await->result));
        await->busy_ms = 0;
        return EXIT_DONE;
    }
    const int error = address_try(await, await->request.addrinfo);
    uv_freeaddrinfo(await->request.addrinfo);
    *there = error == 0;
    if (error == 0) {
        return EXIT_DONE;
    }
    if (error == EACCES || error == EPERM) {
        log_error(PART, "can not listen on %s:%s: %s", await->host, await->port, strerror(error));
        return EXIT_CONFIG;
    }
    if (error != EADDRINUSE) {
        await->busy_ms = 0;
    } else if (await->busy_ms == 0) {
        await->busy_ms = now_ms;
    } else if (now_ms - await->busy_ms >= ADDRESS_BUSY_MS) {
        log_error(PART, "can not listen on %s:%s: another process does", await->host, await->port);
        return EXIT_AGAIN;
    }
    say(await, now_ms, strerror(error));
    return EXIT_DONE;
}

static void pause_run(struct node *node)
{
    const uint64_t begun_ms = clock_monotonic_ms(node->clock);
    while (node->stop == STOP_NO && clock_monotonic_ms(node->clock) - begun_ms < AWAIT_RETRY_MS) {
        (void)uv_run(&node->loop, UV_RUN_ONCE); /* its timer ends each round */
    }
}

static enum exit_status await_address(struct node *node, const char *host, uint16_t port,
                                      bool for_clients)
{
    struct await *await = calloc(1, sizeof *await);
    if (await == NULL) {
        fail_stop(EXIT_DISK, PART, "out of memory");
    }
    await->node = node;
    await->host = host;
    await->for_clients = for_clients;
    (void)snprintf(await->port, sizeof await->port, "%u", (unsigned)port);
    enum exit_status status = EXIT_DONE;
    bool there = false;
    while (!there && status == EXIT_DONE && node->stop == STOP_NO) {
        if (!resolve(await)) {
            return EXIT_DONE; /* a thread may still write to what await has */
        }
        status = look(await, &there);
        if (!there && status == EXIT_DONE) {
            pause_run(node);
        }
    }
    if (there && await->begun_ms != 0) {
        log_info(PART, "%s:%s is there now", host, await->port);
    }
    free(await);
    return status;
}

enum exit_status await_network(struct node *node)
{
    const struct config_node *self = config_self(node->config);
    const enum exit_status status =
        await_address(node, self->peer_listen_host, self->peer_listen_port, false);
    if (status != EXIT_DONE || node->stop != STOP_NO) {
        return status;
    }
    return await_address(node, self->client_listen_host, self->client_listen_port, true);
}
