/* `payledgerd proceed`: tells a running node to stop waiting for an absent one. */
#ifndef NODE_TOOLS_PROCEED_H
#define NODE_TOOLS_PROCEED_H

#include "base/system/log.h"
#include "node/config/config.h"

/* Prints the result. EXIT_AGAIN: the node does not run, or does not wait for that node. */
enum exit_status proceed_run(const struct config *config, uint32_t absent);

#endif
