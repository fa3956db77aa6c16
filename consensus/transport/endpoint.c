/*
 * Decides whether the other side of a connection is who it must be: its certificate, cluster and
 * raft id. Transport, links and copies all ask here.
 */
#include "consensus/transport/endpoint.h"

#include "base/check.h"
#include "base/system/log.h"

#include <stdio.h>
#include <string.h>

void consensus_address(uint64_t raft_id, char address[RAFT_ADDRESS_BYTES])
{
    const uint32_t life = (uint32_t)(raft_id >> 32);
    const int size = snprintf(address, RAFT_ADDRESS_BYTES, "%u", consensus_number(raft_id));
    if (life != 0) {
        (void)snprintf(address + size, RAFT_ADDRESS_BYTES - (size_t)size, ".%u", life);
    }
}

static struct tls_options peer_tls(const struct consensus_options *options, bool server)
{
    /* The host name is not verified: the node number in the certificate says more. */
    return (struct tls_options){
        .ca_path = options->tls_ca_path,
        .cert_path = options->tls_cert_path,
        .key_path = options->tls_key_path,
        .server = server,
        .verify_peer = true,
        .tls13_only = true,
        .forgive_times = true,
    };
}

static enum status peer_contexts(const struct consensus_options *options,
                                 struct tls_context **client, struct tls_context **server,
                                 char *error, size_t error_size)
{
    const struct tls_options client_options = peer_tls(options, false);
    const struct tls_options server_options = peer_tls(options, true);
    struct tls_context *made = NULL;
    enum status status = tls_context_open(&made, &client_options, error, error_size);
    if (status != STATUS_OK) {
        return status;
    }
    status = tls_context_open(server, &server_options, error, error_size);
    if (status != STATUS_OK) {
        tls_context_close(made);
        return status;
    }
    *client = made;
    return STATUS_OK;
}

static void trust_note(struct endpoint *endpoint)
{
    endpoint->trust = (struct consensus_trust){.cas = tls_context_trust(endpoint->client_tls),
                                               .revoked = revoked_fingerprint(&endpoint->revoked)};
}

bool endpoint_revokes(const struct endpoint *endpoint, const struct stream *stream)
{
    if (stream == NULL) {
        return false;
    }
    const struct digest key = stream_peer_key(stream);
    return revoked_has(&endpoint->revoked, &key);
}

void endpoint_move(struct endpoint *endpoint, const struct consensus_peer *peer)
{
    if (endpoint_meet(endpoint, peer->id) != NULL) {
        endpoint->peers[endpoint_peer_place(endpoint, peer->id)] =
            *peer; /* each dial looks there */
    }
}

enum status endpoint_renew(struct endpoint *endpoint, const struct consensus_options *options,
                           char *error, size_t error_size)
{
    struct tls_context *client = NULL;
    struct tls_context *server = NULL;
    struct revoked revoked;
    enum status status = revoked_read(options->tls_ca_path, &revoked, error, error_size);
    if (status == STATUS_OK) {
        status = peer_contexts(options, &client, &server, error, error_size);
    }
    if (status != STATUS_OK) {
        return status;
    }
    endpoint->revoked = revoked;
    tls_context_renew(endpoint->client_tls, client);
    tls_context_renew(endpoint->server_tls, server);
    trust_note(endpoint);
    for (uint32_t i = 0; i < options->peers_count; i++) {
        endpoint_move(endpoint, &options->peers[i]);
    }
    return STATUS_OK;
}

enum status endpoint_open(struct endpoint *endpoint, const struct consensus_options *options,
                          char *error, size_t error_size)
{
    assert(options->peers_count >= 1 && options->peers_count <= NODES_MAX);
    *endpoint = (struct endpoint){
        .loop = options->loop,
        .identity = options->identity,
        .standing = options->standing,
        .peers_count = options->peers_count,
        .metrics = options->metrics,
    };
    memcpy(endpoint->peers, options->peers, options->peers_count * sizeof options->peers[0]);
    enum status status = revoked_read(options->tls_ca_path, &endpoint->revoked, error, error_size);
    if (status != STATUS_OK) {
        return status;
    }
    status =
        peer_contexts(options, &endpoint->client_tls, &endpoint->server_tls, error, error_size);
    if (status == STATUS_OK) {
        trust_note(endpoint);
    }
    return status;
}

void endpoint_close(struct endpoint *endpoint)
{
    assert(endpoint->references == 0);
    if (endpoint->client_tls != NULL) {
        tls_context_close(endpoint->client_tls);
    }
    if (endpoint->server_tls != NULL) {
        tls_context_close(endpoint->server_tls);
    }
    endpoint->client_tls = NULL;
    endpoint->server_tls = NULL;
    for (uint32_t i = 0; i < endpoint->peers_count; i++) {
        name_deinit(&endpoint->names[i]);
    }
}

void endpoint_hold(struct endpoint *endpoint)
{
    assert(endpoint->references < UINT32_MAX);
    endpoint->references++;
}

static void endpoint_tell_idle(struct endpoint *endpoint)
{
    if (endpoint->references == 0 && endpoint->on_idle != NULL) {
        void (*on_idle)(void *data) = endpoint->on_idle;
        endpoint->on_idle = NULL;
        on_idle(endpoint->idle_data);
    }
}

void endpoint_release(struct endpoint *endpoint)
{
    assert(endpoint->references > 0);
    endpoint->references--;
    endpoint_tell_idle(endpoint);
}

void endpoint_when_idle(struct endpoint *endpoint, void (*on_idle)(void *data), void *data)
{
    assert(endpoint->on_idle == NULL);
    assert(on_idle != NULL);
    endpoint->on_idle = on_idle;
    endpoint->idle_data = data;
    endpoint_tell_idle(endpoint);
}

const struct consensus_peer *endpoint_peer(const struct endpoint *endpoint, uint32_t id)
{
    assert(endpoint->peers_count <= NODES_MAX);
    for (uint32_t i = 0; i < endpoint->peers_count; i++) {
        if (endpoint->peers[i].id == id) {
            return &endpoint->peers[i];
        }
    }
    return NULL;
}

const struct consensus_peer *endpoint_meet(struct endpoint *endpoint, uint32_t id)
{
    const struct consensus_peer *known = endpoint_peer(endpoint, id);
    if (known != NULL || endpoint->peers_count == NODES_MAX) {
        return known;
    }
    struct consensus_peer *met = &endpoint->peers[endpoint->peers_count++];
    *met = (struct consensus_peer){.id = id};
    return met;
}

uint32_t endpoint_peer_place(const struct endpoint *endpoint, uint32_t id)
{
    const struct consensus_peer *peer = endpoint_peer(endpoint, id);
    assert(peer != NULL);
    return (uint32_t)(peer - endpoint->peers);
}

uint64_t endpoint_raft_id(const struct endpoint *endpoint, uint32_t id)
{
    const uint64_t said = endpoint->raft_ids[endpoint_peer_place(endpoint, id)];
    return said != 0 ? said : id;
}

struct handshake endpoint_handshake(const struct endpoint *endpoint, enum connection_kind kind,
                                    uint64_t to)
{
    return (struct handshake){
        .kind = kind,
        .refusal = REFUSAL_NONE,
        .cluster_id = endpoint->identity.cluster_id,
        .from = endpoint->identity.raft_id,
        .to = to,
        .standing = endpoint->standing,
    };
}

/*
 * Links and copies are for the node, and who connects knows its number. Raft's messages are for one
 * life of it: another one must not answer.
 */
static bool endpoint_is_meant(const struct endpoint *endpoint, const struct handshake *other)
{
    const uint64_t own = endpoint->identity.raft_id;
    return other->to == own ||
           (other->kind != CONNECTION_RAFT && other->to == consensus_number(own));
}

enum refusal endpoint_check(struct endpoint *endpoint, const struct handshake *other,
                            uint32_t certificate_node)
{
    if (!digest_equal(&other->cluster_id, &endpoint->identity.cluster_id)) {
        return REFUSAL_CLUSTER;
    }
    if (certificate_node == 0 || consensus_number(other->from) != certificate_node) {
        return REFUSAL_CERTIFICATE;
    }
    if (certificate_node == consensus_number(endpoint->identity.raft_id)) {
        return REFUSAL_UNKNOWN;
    }
    if (!endpoint_is_meant(endpoint, other)) {
        return REFUSAL_TARGET;
    }
    /* It may be about to join, or have joined since this node's cluster.conf was written. */
    if (endpoint_meet(endpoint, certificate_node) == NULL) {
        return REFUSAL_UNKNOWN;
    }
    /* A node that repairs itself must not take the ledger of a quorum that it has left behind. */
    if (endpoint->judge == NULL && other->standing.pays &&
        other->standing.era < endpoint->standing.era) {
        return REFUSAL_EARLIER;
    }
    const enum refusal refusal =
        endpoint->judge != NULL ? endpoint->judge(endpoint, other) : REFUSAL_NONE;
    if (refusal != REFUSAL_NONE || other->refusal != REFUSAL_NONE) {
        return refusal;
    }
    /* Who asks before its raft runs may be a copy of an old disk, beside the node itself. */
    uint64_t *said = &endpoint->raft_ids[endpoint_peer_place(endpoint, certificate_node)];
    if (other->kind != CONNECTION_COPY || *said == 0) {
        *said = other->from;
    }
    return REFUSAL_NONE;
}

bool endpoint_asks(const struct digest *cluster_id)
{
    static const struct digest none;
    return digest_equal(cluster_id, &none);
}

void endpoint_refused(struct endpoint *endpoint, const char *direction, const char *address,
                      uint32_t peer, const char *reason)
{
    assert(direction != NULL && address != NULL && reason != NULL);
    if (endpoint->metrics != NULL) {
        metric_add(endpoint->metrics, METRIC_PEER_REFUSED, 1);
    }
    uint64_t now_ms = uv_now(endpoint->loop) + PEER_REFUSAL_LOG_MS; /* never 0 */
    if (endpoint->refusal_logged_ms != 0 &&
        now_ms - endpoint->refusal_logged_ms < PEER_REFUSAL_LOG_MS) {
        endpoint->refusals_unlogged++;
        return;
    }
    log_warn("peer", "%s connection refused address=%s node=%u unlogged=%u: %s", direction, address,
             peer, endpoint->refusals_unlogged, reason);
    endpoint->refusal_logged_ms = now_ms;
    endpoint->refusals_unlogged = 0;
}

struct stream_options endpoint_stream_options(const struct endpoint *endpoint, bool server)
{
    /* TLS adds a little to each record: the owners' own bounds are reached first. */
    return (struct stream_options){
        .loop = endpoint->loop,
        .tls = server ? endpoint->server_tls : endpoint->client_tls,
        .write_bytes_max = PEER_WRITE_BYTES_MAX + PEER_WRITE_BYTES_MAX / 16,
        .user_timeout_ms = PEER_USER_TIMEOUT_MS,
    };
}

void endpoint_ignore_open(struct stream *stream, void *data)
{
    (void)stream;
    (void)data;
}

static void endpoint_ignore_data(struct stream *stream, void *data, const uint8_t *bytes,
                                 size_t size)
{
    (void)stream;
    (void)data;
    (void)bytes;
    (void)size;
}

static void endpoint_ignore_close(struct stream *stream, void *data, enum status status)
{
    (void)stream;
    (void)data;
    (void)status;
}

void endpoint_let_go(struct stream *stream)
{
    static const struct stream_callbacks callbacks = {
        .on_open = endpoint_ignore_open,
        .on_data = endpoint_ignore_data,
        .on_close = endpoint_ignore_close,
    };
    stream_set_callbacks(stream, &callbacks, NULL);
}

static void endpoint_abandoned_closed(struct stream *stream, void *data, enum status status)
{
    (void)stream;
    (void)status;
    endpoint_release(data);
}

void endpoint_abandon(struct endpoint *endpoint, struct stream *stream)
{
    assert(stream != NULL);
    const struct stream_callbacks callbacks = {
        .on_open = endpoint_ignore_open,
        .on_data = endpoint_ignore_data,
        .on_close = endpoint_abandoned_closed,
    };
    endpoint_hold(endpoint);
    stream_set_callbacks(stream, &callbacks, endpoint);
    stream_close(stream, STATUS_NO_MEMORY, 0);
}
