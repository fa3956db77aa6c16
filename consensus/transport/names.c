/* Decides which address of a peer is dialled, and when its name is asked for again. */
#include "consensus/transport/names.h"

#include "base/check.h"
#include "base/system/process.h"

#include <netdb.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

/* Shared by the loop and the lookup's thread; the last of the two frees it. */
struct lookup {
    char host[HOST_BYTES_MAX + 1];
    struct addresses found;
    _Atomic bool done;
    _Atomic uint32_t owners;
};

static void lookup_release(struct lookup *lookup)
{
    if (atomic_fetch_sub(&lookup->owners, 1) == 1) {
        free(lookup);
    }
}

static void *lookup_run(void *data)
{
    process_thread_name("resolve");
    struct lookup *lookup = data;
    const struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM};
    struct addrinfo *addresses = NULL;
    if (getaddrinfo(lookup->host, NULL, &hints, &addresses) == 0) {
        struct addresses *found = &lookup->found;
        for (const struct addrinfo *address = addresses;
             address != NULL && found->count < STREAM_ADDRESSES_MAX; address = address->ai_next) {
            if (getnameinfo(address->ai_addr, address->ai_addrlen, found->texts[found->count],
                            NUMERIC_BYTES, NULL, 0, NI_NUMERICHOST) == 0) {
                found->count++;
            }
        }
        freeaddrinfo(addresses);
    }
    atomic_store(&lookup->done, true);
    lookup_release(lookup);
    return NULL;
}

/* Without memory or a thread it is tried again later, as after any lookup that found nothing. */
static void lookup_start(struct name *name)
{
    struct lookup *lookup = calloc(1, sizeof *lookup);
    if (lookup == NULL) {
        return;
    }
    memcpy(lookup->host, name->host, sizeof lookup->host);
    atomic_store(&lookup->owners, 2);
    pthread_t thread;
    if (pthread_create(&thread, NULL, lookup_run, lookup) != 0) {
        free(lookup);
        return;
    }
    (void)pthread_detach(thread);
    name->lookup = lookup;
}

/* Goes on with the address that has its turn, if the name still has it. */
static void found_take(struct name *name, const struct addresses *found)
{
    uint32_t at = 0;
    for (uint32_t i = 0; i < found->count && name->found.count > 0; i++) {
        if (strcmp(found->texts[i], name->found.texts[name->at]) == 0) {
            at = i;
        }
    }
    name->found = *found;
    name->at = at;
}

const char *name_address(struct name *name, const char *host, uint64_t now_ms)
{
    assert(host[0] != '\0' && strlen(host) <= HOST_BYTES_MAX);
    struct sockaddr_in ip4;
    struct sockaddr_in6 ip6;
    if (uv_ip4_addr(host, 1, &ip4) == 0 || uv_ip6_addr(host, 1, &ip6) == 0) {
        return host;
    }
    if (strcmp(name->host, host) != 0) { /* the first call, or another configuration */
        name_deinit(name);
        (void)snprintf(name->host, sizeof name->host, "%s", host);
    }
    if (name->lookup != NULL && atomic_load(&name->lookup->done)) {
        if (name->lookup->found.count > 0) {
            found_take(name, &name->lookup->found);
        }
        lookup_release(name->lookup);
        name->lookup = NULL;
    }
    const bool wanted = name->found.count == 0 || name->failed;
    const bool due = name->asked_ms == 0 || now_ms - name->asked_ms >= PEER_NAME_MS;
    if (wanted && due && name->lookup == NULL) {
        name->asked_ms = now_ms;
        name->failed = false;
        lookup_start(name);
    }
    return name->found.count == 0 ? NULL : name->found.texts[name->at];
}

void name_failed(struct name *name)
{
    name->failed = true;
    if (name->found.count > 0) {
        name->at = (name->at + 1) % name->found.count;
    }
}

void name_deinit(struct name *name)
{
    if (name->lookup != NULL) {
        lookup_release(name->lookup);
    }
    *name = (struct name){0};
}
