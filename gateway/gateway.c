/*
 * The gateway as a whole: one bound socket and one worker for each thread. The kernel spreads the
 * connections over the sockets (SO_REUSEPORT).
 */
#include "gateway/gateway.h"

#include "base/check.h"
#include "base/limits.h"
#include "base/net/acceptor.h"
#include "gateway/render/render.h"
#include "gateway/session/rate.h"
#include "gateway/session/route.h"
#include "gateway/session/worker.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

struct gateway {
    struct gateway_options options;
    struct tls_context *tls;
    char page_policy[ROUTE_POLICY_BYTES];
    uint16_t port;
    uint32_t workers_count; /* opened */
    struct feed_pace pace;
    struct rates rates;
    struct response_memory memory;
    struct gateway_worker workers[WORKERS_MAX];
};

/*
 * SO_REUSEPORT would let a second node of the same user share the port in silence. A socket without
 * it can be bound only where nobody listens.
 */
static bool port_free(const struct addrinfo *address)
{
    const int fd = acceptor_bind(address->ai_addr, address->ai_addrlen, false);
    if (fd < 0) {
        return false;
    }
    (void)close(fd);
    return true;
}

/* After the first bind to port 0 the others take the same port. */
static void port_keep(struct addrinfo *address, int fd, uint16_t *port)
{
    socklen_t size = address->ai_addrlen;
    const int result = getsockname(fd, address->ai_addr, &size);
    assert(result == 0 && size == address->ai_addrlen);
    struct sockaddr_in ip4;
    struct sockaddr_in6 ip6;
    if (address->ai_family == AF_INET6) {
        memcpy(&ip6, address->ai_addr, sizeof ip6);
        *port = ntohs(ip6.sin6_port);
        return;
    }
    assert(address->ai_family == AF_INET);
    memcpy(&ip4, address->ai_addr, sizeof ip4);
    *port = ntohs(ip4.sin_port);
}

static enum status workers_bind(struct gateway *gateway, struct addrinfo *address, char *error,
                                size_t error_size)
{
    const struct gateway_options *options = &gateway->options;
    if (options->listener == 0 && !port_free(address)) {
        (void)snprintf(error, error_size, "cannot listen on %s:%u: %s", options->host,
                       (unsigned)options->port, strerror(errno));
        return STATUS_NETWORK;
    }
    while (gateway->workers_count < options->workers) {
        const int fd = options->listener != 0 && gateway->workers_count == 0
                           ? fcntl(options->listener, F_DUPFD_CLOEXEC, 0)
                           : acceptor_bind(address->ai_addr, address->ai_addrlen, true);
        if (fd < 0) {
            (void)snprintf(error, error_size, "cannot listen on %s:%u: %s", options->host,
                           (unsigned)options->port, strerror(errno));
            return STATUS_NETWORK;
        }
        port_keep(address, fd, &gateway->port);
        const enum status status = worker_open(&gateway->workers[gateway->workers_count], options,
                                               gateway->tls, gateway->page_policy, fd);
        if (status != STATUS_OK) {
            (void)snprintf(error, error_size, "cannot start a worker: %s", status_text(status));
            return status;
        }
        gateway->workers[gateway->workers_count].pace = &gateway->pace;
        gateway->workers[gateway->workers_count].rates = &gateway->rates;
        gateway->workers[gateway->workers_count].memory = &gateway->memory;
        gateway->workers_count++;
    }
    return STATUS_OK;
}

static enum status workers_open(struct gateway *gateway, char *error, size_t error_size)
{
    const struct gateway_options *options = &gateway->options;
    const struct addrinfo hints = {
        .ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE};
    struct sockaddr_storage bound = {0};
    struct addrinfo own = {.ai_addr = (struct sockaddr *)&bound, .ai_addrlen = sizeof bound};
    if (options->listener != 0 &&
        getsockname(options->listener, own.ai_addr, &own.ai_addrlen) == 0) {
        own.ai_family = bound.ss_family; /* the name may have another address by now */
        return workers_bind(gateway, &own, error, error_size);
    }
    struct addrinfo *addresses = NULL;
    char service[8];
    (void)snprintf(service, sizeof service, "%u", (unsigned)options->port);
    const int result = getaddrinfo(options->host, service, &hints, &addresses);
    if (result != 0) {
        (void)snprintf(error, error_size, "cannot listen on %s:%u: %s", options->host,
                       (unsigned)options->port, gai_strerror(result));
        return STATUS_NETWORK;
    }
    const enum status status = workers_bind(gateway, addresses, error, error_size);
    freeaddrinfo(addresses);
    return status;
}

static enum status workers_start(struct gateway *gateway, char *error, size_t error_size)
{
    for (uint32_t i = 0; i < gateway->workers_count; i++) {
        gateway->workers[i].team = gateway->workers;
        gateway->workers[i].team_count = gateway->workers_count;
        const enum status status = worker_start(&gateway->workers[i]);
        if (status != STATUS_OK) {
            (void)snprintf(error, error_size, "cannot listen on %s:%u: %s", gateway->options.host,
                           (unsigned)gateway->options.port, status_text(status));
            return status;
        }
    }
    return STATUS_OK;
}

static enum status clients_tls(struct tls_context **tls, const char *cert_path,
                               const char *key_path, char *error, size_t error_size)
{
    const struct tls_options options = {
        .cert_path = cert_path, .key_path = key_path, .server = true};
    return tls_context_open(tls, &options, error, error_size);
}

enum status gateway_renew(struct gateway *gateway, const char *cert_path, const char *key_path,
                          char *error, size_t error_size)
{
    if (gateway->tls == NULL) {
        return STATUS_OK;
    }
    struct tls_context *fresh = NULL;
    const enum status status = clients_tls(&fresh, cert_path, key_path, error, error_size);
    if (status == STATUS_OK) {
        tls_context_renew(gateway->tls, fresh);
    }
    return status;
}

enum status gateway_open(struct gateway **gateway, const struct gateway_options *options,
                         char *error, size_t error_size)
{
    assert(gateway != NULL && options != NULL && error != NULL);
    assert(options->workers > 0 && options->workers <= WORKERS_MAX);
    assert(options->session_requests_max > 0 &&
           options->session_requests_max <= SESSION_REQUESTS_MAX);
    assert(options->sessions_max > 0 && options->sessions_max <= SESSIONS_PER_WORKER_MAX);
    struct gateway *new = calloc(1, sizeof *new);
    if (new == NULL) {
        (void)snprintf(error, error_size, "out of memory");
        return STATUS_NO_MEMORY;
    }
    new->options = *options;
    rates_init(&new->rates);
    const bool fits = route_page_policy(page_text(), new->page_policy);
    assert(fits); /* the page is part of the program */
    enum status status = STATUS_OK;
    if (options->tls) {
        status = clients_tls(&new->tls, options->tls_cert_path, options->tls_key_path, error,
                             error_size);
    }
    if (status == STATUS_OK) {
        status = workers_open(new, error, error_size);
    }
    if (status == STATUS_OK) {
        status = workers_start(new, error, error_size);
    }
    if (status != STATUS_OK) {
        gateway_close(new);
        return status;
    }
    *gateway = new;
    return STATUS_OK;
}

void gateway_answer(struct call *call)
{
    assert(call != NULL);
    if (call->worker == NULL) {
        atomic_store(call->answered, true);
        return;
    }
    worker_answer(call->worker, call);
}

void gateway_drain(struct gateway *gateway)
{
    for (uint32_t i = 0; i < gateway->workers_count; i++) {
        worker_drain(&gateway->workers[i]);
    }
}

uint32_t gateway_calls(const struct gateway *gateway)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < gateway->workers_count; i++) {
        count += atomic_load(&gateway->workers[i].calls);
    }
    return count;
}

uint64_t gateway_bytes(const struct gateway *gateway)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < gateway->workers_count; i++) {
        bytes += atomic_load(&gateway->workers[i].held_bytes);
    }
    return bytes;
}

uint16_t gateway_port(const struct gateway *gateway)
{
    return gateway->port;
}

void gateway_close(struct gateway *gateway)
{
    if (gateway == NULL) {
        return;
    }
    for (uint32_t i = 0; i < gateway->workers_count; i++) {
        worker_stop(&gateway->workers[i]);
    }
    for (uint32_t i = 0; i < gateway->workers_count; i++) {
        worker_close(&gateway->workers[i]);
    }
    tls_context_close(gateway->tls);
    rates_deinit(&gateway->rates);
    free(gateway);
}
