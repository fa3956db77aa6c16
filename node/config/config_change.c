/*
 * Which keys of cluster.conf a running node takes over, and which are named to the operator since
 * they wait for its next start.
 */
#include "node/config/config_change.h"

#include "base/check.h"

#include <stdio.h>
#include <string.h>

bool config_same_cluster(const struct config *now, const struct config *fresh)
{
    return strcmp(now->cluster, fresh->cluster) == 0 &&
           config_self(now)->id == config_self(fresh)->id;
}

void config_adopt(struct config *now, const struct config *fresh)
{
    assert(config_same_cluster(now, fresh));
    now->log = fresh->log;
    now->log_format = fresh->log_format;
    now->log_requests = fresh->log_requests;
    now->disk_reserve_bytes = fresh->disk_reserve_bytes;
    now->preferred_leader = fresh->preferred_leader;
    now->has_admin = fresh->has_admin;
    now->admin = fresh->admin;
    memcpy(now->tls_ca, fresh->tls_ca, sizeof(now->tls_ca));
    memcpy(now->tls_cert, fresh->tls_cert, sizeof(now->tls_cert));
    memcpy(now->tls_key, fresh->tls_key, sizeof(now->tls_key));
    for (uint32_t i = 0; i < fresh->origins_count; i++) {
        memcpy(now->origin_texts[i], fresh->origin_texts[i], sizeof(now->origin_texts[i]));
        now->origins[i] = now->origin_texts[i];
    }
    now->origins_count = fresh->origins_count;
    const struct config_node own = *config_self(now);
    memcpy(now->nodes, fresh->nodes, sizeof(now->nodes));
    now->nodes_count = fresh->nodes_count;
    now->self = fresh->self;
    now->nodes[now->self] = own;
}

static bool same_address(const char *host, uint16_t port, const char *other, uint16_t other_port)
{
    return port == other_port && strcmp(host, other) == 0;
}

uint64_t config_origins_fingerprint(const struct config *config)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < config->origins_count; i++) {
        const struct digest digest = digest_of(config->origins[i], strlen(config->origins[i]));
        struct reader reader = reader_of(digest.bytes, sizeof(digest.bytes));
        bool is_repeated = false;
        for (uint32_t j = 0; j < i; j++) {
            is_repeated = is_repeated || strcmp(config->origins[i], config->origins[j]) == 0;
        }
        sum += is_repeated ? 0 : read_u32(&reader);
    }
    return sum;
}

bool config_is_adopted(const struct config *now, const struct config *fresh)
{
    bool same = now->log == fresh->log && now->log_format == fresh->log_format &&
                now->log_requests == fresh->log_requests &&
                now->disk_reserve_bytes == fresh->disk_reserve_bytes &&
                now->preferred_leader == fresh->preferred_leader &&
                now->has_admin == fresh->has_admin &&
                (!now->has_admin || digest_equal(&now->admin, &fresh->admin)) &&
                config_origins_fingerprint(now) == config_origins_fingerprint(fresh) &&
                now->nodes_count == fresh->nodes_count;
    for (uint32_t i = 0; same && i < now->nodes_count; i++) {
        const struct config_node *a = &now->nodes[i];
        const struct config_node *b = &fresh->nodes[i];
        same =
            a->id == b->id && same_address(a->peer_host, a->peer_port, b->peer_host, b->peer_port);
    }
    return same;
}

/* Appends a name where the key differs; what does not fit is left out. */
static void add(char text[CONFIG_ERROR_BYTES], const char *name, bool same)
{
    const size_t size = strlen(text);
    if (!same) {
        (void)snprintf(text + size, CONFIG_ERROR_BYTES - size, "%s%s", size > 0 ? ", " : "", name);
    }
}

static void add_node(const struct config_node *a, const struct config_node *b,
                     char text[CONFIG_ERROR_BYTES])
{
    add(text, "peer", same_address(a->peer_host, a->peer_port, b->peer_host, b->peer_port));
    add(text, "client",
        same_address(a->client_host, a->client_port, b->client_host, b->client_port));
    add(text, "peer_listen",
        same_address(a->peer_listen_host, a->peer_listen_port, b->peer_listen_host,
                     b->peer_listen_port));
    add(text, "client_listen",
        same_address(a->client_listen_host, a->client_listen_port, b->client_listen_host,
                     b->client_listen_port));
}

void config_pending(const struct config *now, const struct config *fresh,
                    char text[CONFIG_ERROR_BYTES])
{
    text[0] = '\0';
    add(text, "data", strcmp(now->data, fresh->data) == 0);
    add(text, "map_mb", now->map_bytes == fresh->map_bytes);
    add(text, "cached_accounts", now->cached_accounts == fresh->cached_accounts);
    add(text, "workers", now->workers == fresh->workers);
    add(text, "session_requests", now->session_requests_max == fresh->session_requests_max);
    add(text, "request_timeout_ms", now->request_timeout_ms == fresh->request_timeout_ms);
    add(text, "confirm_results", now->confirm_results == fresh->confirm_results);
    add(text, "insecure_open", now->insecure_open == fresh->insecure_open);
    add(text, "tls.clients", now->tls_clients == fresh->tls_clients);
    add(text, "raft.heartbeat_ms", now->heartbeat_ms == fresh->heartbeat_ms);
    add(text, "raft.election_timeout_ms", now->election_timeout_ms == fresh->election_timeout_ms);
    add(text, "raft.snapshot_mb", now->snapshot_bytes == fresh->snapshot_bytes);
    add(text, "raft.peer_wait_seconds", now->peer_wait_seconds == fresh->peer_wait_seconds);
    add(text, "raft.snapshot_seconds", now->snapshot_seconds == fresh->snapshot_seconds);
    add(text, "raft.snapshot_trailing", now->snapshot_trailing == fresh->snapshot_trailing);
    add(text, "raft.copy_hold_mb", now->copy_hold_bytes == fresh->copy_hold_bytes);
    add_node(config_self(now), config_self(fresh), text);
}
