/*
 * Which cluster do the other nodes belong to? A node that is to join has no cluster id yet. It
 * connects with none, and who refuses it says its own. All are asked: after a restore a node of the
 * old cluster may still run.
 */
#include "consensus/consensus.h"

#include "base/check.h"
#include "consensus/transport/dial.h"

#include <stdio.h>

static const struct digest none;

struct asking {
    struct endpoint endpoint;
    bool answered; /* by the peer that is asked now */
    bool idle;
};

static void asking_dialed(void *data, struct stream *stream, enum status status)
{
    struct asking *asking = data;
    assert(stream == NULL && status != STATUS_OK); /* no cluster has the id 0 */
    (void)stream;
    (void)status;
    asking->answered = true;
}

static void asking_is_idle(void *data)
{
    struct asking *asking = data;
    asking->idle = true;
}

static enum status peers_ask(struct asking *asking, const struct consensus_options *options,
                             struct digest *cluster_id, char *error, size_t error_size)
{
    struct endpoint *endpoint = &asking->endpoint;
    uint32_t told_by = 0;
    for (uint32_t i = 0; i < options->peers_count; i++) {
        const struct consensus_peer *peer = &endpoint->peers[i];
        if (peer->id == consensus_number(options->identity.raft_id)) {
            continue;
        }
        struct dial *dial = NULL;
        asking->answered = false;
        endpoint->refused_by = none;
        const enum status status =
            dial_open(&dial, endpoint, peer, CONNECTION_LINK, peer->id, 0, asking_dialed, asking);
        if (status != STATUS_OK) {
            (void)snprintf(error, error_size, "%s", status_text(status));
            return status;
        }
        while (!asking->answered) {
            (void)uv_run(options->loop, UV_RUN_ONCE);
        }
        if (digest_equal(&endpoint->refused_by, &none)) {
            continue;
        }
        if (told_by != 0 && !digest_equal(&endpoint->refused_by, cluster_id)) {
            (void)snprintf(error, error_size,
                           "nodes %u and %u belong to different clusters, as after a restore: stop "
                           "the nodes of the old cluster and try again",
                           told_by, peer->id);
            return STATUS_FOREIGN;
        }
        told_by = peer->id;
        *cluster_id = endpoint->refused_by;
    }
    if (told_by == 0) {
        (void)snprintf(error, error_size,
                       "no other node responds: at least one running node must be reachable");
        return STATUS_NOT_FOUND;
    }
    return STATUS_OK;
}

enum status consensus_ask_cluster(const struct consensus_options *options,
                                  struct digest *cluster_id, char *error, size_t error_size)
{
    assert(digest_equal(&options->identity.cluster_id, &none));
    struct asking asking = {.answered = false};
    enum status status = endpoint_open(&asking.endpoint, options, error, error_size);
    if (status != STATUS_OK) {
        return status;
    }
    status = peers_ask(&asking, options, cluster_id, error, error_size);
    endpoint_when_idle(&asking.endpoint, asking_is_idle, &asking);
    while (!asking.idle) {
        (void)uv_run(options->loop, UV_RUN_ONCE);
    }
    endpoint_close(&asking.endpoint);
    return status;
}
