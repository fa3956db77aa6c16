/* `payledgerd rebuild`: prepares the ledger that the node switches to at its next start. */
#ifndef NODE_REBUILD_H
#define NODE_REBUILD_H

#include "base/system/log.h"
#include "node/config/config.h"

/* The node may run, with any store format. `fresh` discards the work of earlier runs. Prints what
 * it did, or why not. */
enum exit_status rebuild_run(const struct config *config, bool fresh);

#endif
