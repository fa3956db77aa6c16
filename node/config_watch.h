/*
 * Reads cluster.conf and the TLS files as the next start would, and publishes in
 * METRIC_CONFIG_STATE whether they are valid and in effect. It changes nothing. All of it runs on
 * the core thread.
 */
#ifndef NODE_CONFIG_WATCH_H
#define NODE_CONFIG_WATCH_H

#include "node/state/internal.h"

void config_watch_open(struct node *node);
void config_watch_tick(struct node *node, uint64_t now_ns);
/* A reload has ended, so the files are read again at once. */
void config_watch_reloaded(struct node *node, bool has_succeeded);

#endif
