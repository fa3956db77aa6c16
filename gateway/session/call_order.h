/*
 * Makes a linearizable read follow the writes that its connection sent before it. A read barrier
 * covers only acknowledged writes, so the read goes to the node when the node has answered them.
 * Writes never wait, and a read does not wait for later writes.
 *
 * A session chains its unanswered writes and its waiting reads in the order of their arrival. The
 * oldest call of a chain is always a write.
 */
#ifndef GATEWAY_CALL_ORDER_H
#define GATEWAY_CALL_ORDER_H

#include "gateway/call.h"

struct call_order {
    struct call *newest; /* NULL: no write is unanswered */
};

/* Is the call a read that must wait? */
bool call_order_holds(const struct call_order *order, const struct call *call);

/* Adds a write that the node has taken, or a read that must wait. */
void call_order_add(struct call_order *order, struct call *call);

/* Removes a call of the chain. Returns the read that waits no longer, or NULL. Remove it next. */
struct call *call_order_remove(struct call_order *order, struct call *call);

#endif
