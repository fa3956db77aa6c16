/*
 * SIGHUP: cluster.conf and the certificates are read again. Whatever is wrong with them leaves the
 * node as it is, and it never ends because of it. All is read before the first part is exchanged.
 */
#include "node/wiring.h"

#include "base/system/log.h"
#include "node/config/config_change.h"
#include "node/config/credentials.h"
#include "node/recovery/recovery.h"

#include <stdlib.h>

static const char *const PART = "reload";

/* False, after a line that says why, where the fresh configuration can not be taken. */
static bool reload_read(const struct node *node, struct config *fresh, struct tls_ends *ends)
{
    char error[CONFIG_ERROR_BYTES];
    const struct config *now = node->config;
    if (config_load(fresh, now->path, node->id, error, sizeof(error)) != STATUS_OK) {
        log_error(PART, "%s", error);
        return false;
    }
    if (!config_same_cluster(now, fresh)) {
        log_error(PART, "%s: the cluster name differs from that of the running node", now->path);
        return false;
    }
    return credentials_check(fresh, &node->expiry.ends, ends);
}

/* The parts that serve already; those to come take what is in the configuration. */
static bool reload_connections(struct node *node, const struct config *fresh)
{
    char error[CONFIG_ERROR_BYTES];
    struct consensus_peer peers[NODES_MAX];
    struct consensus_options options;
    node_consensus_options(node, fresh, peers, &options);
    if (node->consensus != NULL &&
        consensus_renew(node->consensus, &options, error, sizeof(error)) != STATUS_OK) {
        log_error(PART, "%s", error);
        return false;
    }
    if (node->gateway == NULL && probe_renew(node->port.probe, fresh->tls_cert, fresh->tls_key,
                                             error, sizeof(error)) != STATUS_OK) {
        log_error(PART, "%s", error);
        return false;
    }
    if (node->gateway != NULL && gateway_renew(node->gateway, fresh->tls_cert, fresh->tls_key,
                                               error, sizeof(error)) != STATUS_OK) {
        log_error(PART, "%s", error);
        return false;
    }
    return true;
}

/* A start settles who may send a state, and who confirms it. Other nodes need another start. */
static void start_repeat(struct node *node, uint32_t nodes_count)
{
    bool differs = node->config->nodes_count != nodes_count;
    for (uint32_t i = 0; i < node->config->nodes_count; i++) {
        const uint32_t id = node->config->nodes[i].id;
        differs = differs || (id != node->id && node_peer(node, id) == NULL);
    }
    if (differs) {
        log_info(PART, "restarting, because cluster.conf names other nodes");
        node_give_up(node);
        node_restart(node);
    }
}

static void reload_adopt(struct node *node, const struct config *fresh, const struct tls_ends *ends)
{
    char pending[CONFIG_ERROR_BYTES];
    struct consensus_options options;
    const uint32_t nodes_count = node->config->nodes_count;
    config_pending(node->config, fresh, pending);
    config_adopt(node->config_own, fresh);
    log_set_level(node->config->log);
    log_set_format(node->config->log_format);
    atomic_store(&node->request_log.lines_max, node->config->log_requests);
    origins_set(&node->origins, node->config->origins, node->config->origins_count);
    admin_set(&node->admin, node->config->has_admin ? &node->config->admin : NULL);
    /* A fetch under way looks there for its next try. */
    node_consensus_options(node, node->config, node->addresses, &options);
    expiry_set(&node->expiry, ends, &node->metrics);
    log_info(PART, "reloaded %s and the certificates", node->config->path);
    if (pending[0] != '\0') {
        log_warn(PART, "needs a restart: %s", pending);
    }
    if (node->ledger == NULL) {
        start_repeat(node, nodes_count);
    }
}

bool node_reload(struct node *node)
{
    struct config *fresh = malloc(sizeof(*fresh));
    if (fresh == NULL) {
        log_error(PART, "reload failed, out of memory: the old configuration stays in effect");
        return false;
    }
    struct tls_ends ends = {0};
    const bool is_taken = reload_read(node, fresh, &ends) && reload_connections(node, fresh);
    if (is_taken) {
        reload_adopt(node, fresh, &ends);
    } else {
        log_error(PART, "reload failed: the old configuration stays in effect");
    }
    free(fresh);
    return is_taken;
}
