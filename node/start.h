/* What a node needs before it serves clients: its network, its ledger and its log. */
#ifndef NODE_START_H
#define NODE_START_H

#include "node/state/internal.h"

/*
 * Opens ledger and consensus; runs the loop while it waits for something. EXIT_DONE also where the
 * node was told to stop meanwhile (node->stop); else the log says why not.
 */
enum exit_status start_state(struct node *node, struct consensus_options *options);

/* What a process ends with that could not open a part. */
enum exit_status start_exit(enum status status);

#endif
