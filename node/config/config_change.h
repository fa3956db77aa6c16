/*
 * Two readings of cluster.conf: which keys of the second a running node can take over.
 */
#ifndef NODE_CONFIG_CHANGE_H
#define NODE_CONFIG_CHANGE_H

#include "node/config/config.h"

/* The same cluster, and the same node? Everything else may change. */
bool config_same_cluster(const struct config *now, const struct config *fresh);

/*
 * Takes over what takes effect at once: the files of `tls`, `log`, `admin`, `origins`,
 * `disk_reserve_mb`, and the other nodes with their addresses. Both are of the same cluster and
 * node. What config_self() gave before may be another node afterwards.
 */
void config_adopt(struct config *now, const struct config *fresh);

/* False if config_adopt would change a setting or another node's address. */
bool config_is_adopted(const struct config *now, const struct config *fresh);

/* Equal for lists with the same origins, in any order. */
uint64_t config_origins_fingerprint(const struct config *config);

/*
 * The keys whose other values wait for a restart: "workers, raft.heartbeat_ms"; an empty text where
 * there are none.
 */
void config_pending(const struct config *now, const struct config *fresh,
                    char text[CONFIG_ERROR_BYTES]);

#endif
