/*
 * The names are looked up and the addresses tried once a second. The client port is kept as soon as
 * it can be bound (node/state/client_port.h); consensus/transport/transport.c binds the peer port
 * later.
 */
#include "node/await.h"

#include "node/start.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char *const PART = "node";

struct await {
    struct node *node;
    char host[HOST_BYTES_MAX + 1]; /* a copy, because a reload moves the configuration's */
    char port[8];
    bool for_clients;
    bool there;
    uv_getaddrinfo_t request;
    bool resolved;
    void *abandoned;   /* set if nobody waits for the lookup: what its callback must free */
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
    if (await->abandoned != NULL) {
        uv_freeaddrinfo(addresses);
        free(await->abandoned);
    }
}

/* 0, or the errno of what stands in the way. */
static int address_try(const struct addrinfo *address)
{
    const int one = 1;
    const int fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return errno;
    }
    int error = 0;
    if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one) != 0 ||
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
    client_port_waits(&await->node->port, "waiting for the network: cannot listen for %s: %s",
                      await->for_clients ? "clients" : "peers", why);
    if (await->begun_ms == 0) {
        await->begun_ms = now_ms;
    } else if (now_ms - await->logged_ms < AWAIT_LOG_MS) {
        return;
    }
    await->logged_ms = now_ms;
    log_warn(PART, "waiting to listen on %s:%s: %s", await->host, await->port, why);
}

/* One look. EXIT_DONE with `there` set, or without it: again later. */
static enum exit_status look(struct await *await)
{
    const uint64_t now_ms = clock_monotonic_ms(await->node->clock);
    if (await->result != 0) {
        say(await, now_ms, uv_strerror(await->result));
        await->busy_ms = 0;
        return EXIT_DONE;
    }
    struct node *node = await->node;
    struct addrinfo *address = await->request.addrinfo;
    const enum status status =
        await->for_clients ? client_port_open(&node->port, node->config, address) : STATUS_OK;
    const int error = !await->for_clients      ? address_try(address)
                      : status == STATUS_AGAIN ? errno
                                               : 0;
    uv_freeaddrinfo(address);
    if (status != STATUS_OK && status != STATUS_AGAIN) {
        return start_exit(status);
    }
    await->there = error == 0;
    if (await->there) {
        if (await->begun_ms != 0) {
            log_info(PART, "%s:%s is now available", await->host, await->port);
        }
        return EXIT_DONE;
    }
    if (error == EACCES || error == EPERM) {
        log_error(PART, "cannot listen on %s:%s: %s", await->host, await->port, strerror(error));
        return EXIT_CONFIG;
    }
    if (error != EADDRINUSE) {
        await->busy_ms = 0;
    } else if (await->busy_ms == 0) {
        await->busy_ms = now_ms;
    } else if (now_ms - await->busy_ms >= ADDRESS_BUSY_MS) {
        log_error(PART, "cannot listen on %s:%s: the address is in use by another process",
                  await->host, await->port);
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

static void await_init(struct await *await, struct node *node, const char *host, uint16_t port)
{
    await->node = node;
    (void)snprintf(await->host, sizeof await->host, "%s", host);
    (void)snprintf(await->port, sizeof await->port, "%u", (unsigned)port);
}

enum exit_status await_network(struct node *node)
{
    const struct config_node *self = config_self(node->config);
    struct await *awaits = calloc(2, sizeof *awaits);
    if (awaits == NULL) {
        fail_stop(EXIT_DISK, PART, "out of memory");
    }
    struct await *clients = &awaits[0]; /* first: probes are answered while the other is missing */
    struct await *peers = &awaits[1];
    await_init(clients, node, self->client_listen_host, self->client_listen_port);
    await_init(peers, node, self->peer_listen_host, self->peer_listen_port);
    clients->for_clients = true;
    enum exit_status status = EXIT_DONE;
    while (status == EXIT_DONE && node->stop == STOP_NO && !(clients->there && peers->there)) {
        for (struct await *await = clients; await <= peers && status == EXIT_DONE; await++) {
            if (!await->there && !resolve(await)) {
                await->abandoned = awaits;
                return EXIT_DONE;
            }
            status = await->there ? EXIT_DONE : look(await);
        }
        if (!peers->there) {
            clients->busy_ms = 0; /* if both ports are in use, the peer port is reported */
        }
        if (status == EXIT_DONE && !(clients->there && peers->there)) {
            pause_run(node);
        }
    }
    free(awaits);
    return status;
}
