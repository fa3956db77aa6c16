/*
 * `payledgerd missing`: what a ledger folder has that the cluster lost, as requests. A ledger that
 * was given up while it was ahead is kept for this (kept.c), and so may be the disk of a node that
 * was thought dead.
 */
#ifndef NODE_MISSING_H
#define NODE_MISSING_H

#include "base/system/log.h"

/* Takes the values of the options, NULL for an absent one. Writes requests, or with `compares`
 * differences, to standard output, and all else to standard error. */
enum exit_status missing_run(const char *from, const char *node, const char *ca_path,
                             bool compares);

#endif
