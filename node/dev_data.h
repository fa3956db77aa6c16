/*
 * The data directory of a development node: empty, restored from a backup, or kept from an earlier
 * run. A kept one is the subdirectory DEV_DATA_NAME of --data, so that neither `dev` nor `start`
 * accepts the directory of the other.
 */
#ifndef NODE_DEV_DATA_H
#define NODE_DEV_DATA_H

#include "base/system/log.h"
#include "node/config/config.h"

#define DEV_DATA_NAME "payledger-dev"

struct dev_data {
    const char *keep;            /* --data, or NULL */
    const char *from;            /* --from, or NULL */
    bool (*stop_is_due)(void *); /* polled during a restore, with `context` */
    void *context;
};

/*
 * Makes config->data ready for node_run, and sets it and config->map_bytes. It never writes to the
 * backup, and never replaces a ledger. Call it before any thread starts, with the stop signals
 * blocked. Returns false if the node is not to run: then *status is the exit status, and the reason
 * for a failure was printed.
 */
bool dev_data_prepare(const struct dev_data *data, struct config *config, enum exit_status *status);

#endif
