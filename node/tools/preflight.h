/* `payledgerd test`: would this node start with these files? It may run meanwhile; nothing changes.
 */
#ifndef NODE_PREFLIGHT_H
#define NODE_PREFLIGHT_H

#include "base/system/log.h"
#include "node/config/config.h"

/* Prints what it found. EXIT_DONE, EXIT_CONFIG, EXIT_NEWER. */
enum exit_status preflight_run(const struct config *config);

/* Before a command makes, tests or starts a node: does the file system of its data directory have
 * what it needs? Prints why not, and warns of one in memory. True for all other commands. */
bool preflight_file_system(const struct config *config, const char *verb);

/* If the system's LMDB is too old for its page size, `format` fails: false, after a message. The
 * commands that test, start or repair a node only warn, because its cluster already exists. */
bool preflight_lmdb(const struct config *config, const char *verb);

#endif
