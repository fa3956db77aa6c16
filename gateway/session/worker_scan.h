/*
 * Histories, lists and events are read on the worker's thread, from what the ledger has told.
 */
#ifndef GATEWAY_WORKER_SCAN_H
#define GATEWAY_WORKER_SCAN_H

#include "gateway/session/worker.h"

/* Appends the answer to a query; its time counts in worker->scanned_ns. After a failure the node
 * ends where the ledger is damaged, and else the log says what it was. */
enum status MUST_CHECK worker_scan(struct gateway_worker *worker, const struct query *query,
                                   struct buffer *answer);
/* The same for a call, with its objects as JSON. A failure sets the call's code. */
void worker_scan_call(struct call *call);

/* The same for a scan that may pause. False: call it again after other clients had their turn. */
bool worker_scan_turn(struct call *call);

#endif
