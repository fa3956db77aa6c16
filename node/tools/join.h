/*
 * `payledgerd join`: a data directory for a node that a running cluster is to take in: one that
 * lost its disk, or that may have forgotten something, or a new one.
 */
#ifndef NODE_JOIN_H
#define NODE_JOIN_H

#include "base/system/log.h"
#include "node/config/config.h"

/* `error` gets a sentence, except with EXIT_DONE. */
enum exit_status join_run(const struct config *config, char *error, size_t error_size);

#endif
