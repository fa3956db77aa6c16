/*
 * payledgerd dev: the real node as a cluster of one, with a clock that clients can move
 * forward. node.c calls the hooks below only if config->dev is set.
 */
#ifndef NODE_DEV_H
#define NODE_DEV_H

#include "base/system/clock.h"
#include "base/system/log.h"
#include "base/text/args.h"

struct dev;
struct gateway_backend;
struct node;

/* Runs until the node stops. `args` has the options of the command, and argv is that of the
 * process. */
enum exit_status dev_run(const struct args *args, char **argv);

/* The machine's clocks, with wall and boot time moved forward by every advance_to so far. */
const struct clock *dev_clock(const struct dev *dev);

/* Makes the backend accept cluster.clock with advance_to. */
void dev_backend(struct gateway_backend *backend);

/* Announces the URL, moves the clock and watches standard input. Every TICK_MS, on the loop. */
void dev_tick(struct node *node);

/* Removes the temporary directory, but not that of --data. */
void dev_remove(const struct dev *dev);

#endif
