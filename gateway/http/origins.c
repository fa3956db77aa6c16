/*
 * Compares origins as browsers write them, whole or by host and port, under one lock: the core
 * exchanges the list while workers read it.
 */
#include "gateway/http/origins.h"

#include "base/check.h"
#include "gateway/http/http.h"

#include <string.h>

void origins_init(struct origins *origins)
{
    const int result = pthread_mutex_init(&origins->lock, NULL);
    assert(result == 0);
    origins->count = 0;
}

void origins_deinit(struct origins *origins)
{
    (void)pthread_mutex_destroy(&origins->lock);
}

void origins_set(struct origins *origins, const char *const *texts, uint32_t count)
{
    assert(count <= ORIGINS_MAX);
    (void)pthread_mutex_lock(&origins->lock);
    for (uint32_t i = 0; i < count; i++) {
        const size_t size = strlen(texts[i]);
        assert(size <= ORIGIN_BYTES_MAX);
        memcpy(origins->texts[i], texts[i], size + 1);
    }
    origins->count = count;
    (void)pthread_mutex_unlock(&origins->lock);
}

bool origins_have(struct origins *origins, struct text origin)
{
    bool found = false;
    (void)pthread_mutex_lock(&origins->lock);
    for (uint32_t i = 0; i < origins->count && !found; i++) {
        found = http_text_equal(origin, origins->texts[i]);
    }
    (void)pthread_mutex_unlock(&origins->lock);
    return found;
}

/* Splits "name:port"; the port may be empty. */
static bool host_split(struct text host, struct text *name, struct text *port)
{
    if (!http_host_name(host, name)) {
        return false;
    }
    const size_t used = name->size < host.size ? name->size + 1 : name->size;
    *port = (struct text){.data = host.data + used, .size = host.size - used};
    return true;
}

/* Host and port of a listed origin; without a port it is the one of its scheme. */
static bool listed_split(const char *origin, struct text *name, struct text *port)
{
    const char *authority = strstr(origin, "://");
    assert(authority != NULL);
    if (!host_split(text_of(authority + 3), name, port)) {
        return false;
    }
    if (port->size == 0) {
        *port = strncasecmp(origin, "https:", 6) == 0 ? TEXT("443") : TEXT("80");
    }
    return true;
}

static bool names_equal(struct text a, struct text b)
{
    return a.size == b.size && strncasecmp(a.data, b.data, a.size) == 0;
}

static bool origins_find(struct origins *origins, struct text name, struct text port)
{
    bool found = false;
    (void)pthread_mutex_lock(&origins->lock);
    for (uint32_t i = 0; i < origins->count && !found; i++) {
        struct text listed_name;
        struct text listed_port;
        found = listed_split(origins->texts[i], &listed_name, &listed_port) &&
                names_equal(listed_name, name) && (port.size == 0 || text_equal(listed_port, port));
    }
    (void)pthread_mutex_unlock(&origins->lock);
    return found;
}

bool origins_have_host(struct origins *origins, struct text name)
{
    return origins_find(origins, name, TEXT(""));
}

bool origins_rule(struct origins *origins, struct text host)
{
    struct text name;
    struct text port;
    return host_split(host, &name, &port) && origins_find(origins, name, port);
}
