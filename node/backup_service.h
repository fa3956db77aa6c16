/* Passes read barriers while a backup asks for them (node/datadir/barrier_lock.h). */
#ifndef NODE_BACKUP_SERVICE_H
#define NODE_BACKUP_SERVICE_H

#include "node/state/internal.h"

/* Call it on each tick of the core thread while the node serves requests. */
void backup_service_tick(struct node *node, uint64_t now_ns);
void backup_service_open(struct node *node);
void backup_service_close(struct node *node);

#endif
