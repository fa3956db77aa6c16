/*
 * The door to the process: runs one node until it is told to stop.
 */
#ifndef NODE_NODE_H
#define NODE_NODE_H

#include "base/system/log.h"
#include "node/config/config.h"

/*
 * From here on signals to stop, or to read the configuration again, wait until the node can follow
 * them: a reload never ends a process that starts.
 */
void node_hold_signals(void);

/*
 * Runs the node that config was loaded for, on this thread, until SIGTERM or SIGINT; SIGHUP reads
 * the file again and changes config. argv is what
 * the process was started with: a node whose state must be fetched starts itself anew with it.
 * Returns the exit status; failures that must not write anything any more end the process inside
 * (fail_stop).
 */
enum exit_status node_run(struct config *config, char **argv);

#endif
