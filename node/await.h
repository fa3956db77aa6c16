/*
 * At boot a node may be started before its network: no name server answers yet, or the address that
 * it listens at comes later. None of that is a mistake of its configuration.
 */
#ifndef NODE_AWAIT_H
#define NODE_AWAIT_H

#include "node/state/internal.h"

/*
 * Waits until this node's two listening addresses are there, and says what it waits for. EXIT_DONE
 * also where the node was told to stop meanwhile (node->stop). EXIT_AGAIN: another process has
 * listened there for ADDRESS_BUSY_MS. EXIT_CONFIG: this process may not use the port. It runs the
 * loop, and leaves a question to the name server behind where the node stops: the process must end
 * then without another look at the loop.
 */
enum exit_status await_network(struct node *node);

#endif
