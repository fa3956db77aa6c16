/*
 * Asks a running node for the cluster's id, and makes a directory in a new life. Everything else
 * the leader does, once the node runs (node/policy/members.h).
 */
#include "node/tools/join.h"

#include "base/check.h"
#include "node/datadir/datadir.h"

#include <stdio.h>

static enum status cluster_ask(const struct config *config, struct digest *cluster_id, char *error,
                               size_t error_size)
{
    struct consensus_peer peers[NODES_MAX];
    identity_peers(config, peers);
    uv_loop_t loop;
    if (uv_loop_init(&loop) != 0) {
        (void)snprintf(error, error_size, "out of memory");
        return STATUS_NO_MEMORY;
    }
    const struct consensus_options options = {.loop = &loop,
                                              .identity = {.raft_id = config_self(config)->id},
                                              .peers = peers,
                                              .peers_count = config->nodes_count,
                                              .tls_ca_path = config->tls_ca,
                                              .tls_cert_path = config->tls_cert,
                                              .tls_key_path = config->tls_key};
    const enum status status = consensus_ask_cluster(&options, cluster_id, error, error_size);
    const int open = uv_loop_close(&loop);
    assert(open == 0);
    return status;
}

enum exit_status join_run(const struct config *config, char *error, size_t error_size)
{
    struct digest cluster_id;
    enum status status = cluster_ask(config, &cluster_id, error, error_size);
    if (status != STATUS_OK) {
        return status == STATUS_TLS ? EXIT_CONFIG : EXIT_AGAIN;
    }
    status = datadir_join(config, &cluster_id, error, error_size);
    if (status == STATUS_OK) {
        return EXIT_DONE;
    }
    return status == STATUS_EXISTS ? EXIT_DATA : EXIT_DISK;
}
