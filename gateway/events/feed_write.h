/*
 * What a follower is sent: notifications over a WebSocket; over HTTP a line for each event, or a
 * stream of server-sent events (HTML standard, 9.2). Private to gateway/events/feed*.c.
 */
#ifndef GATEWAY_FEED_WRITE_H
#define GATEWAY_FEED_WRITE_H

#include "gateway/events/feed.h"

/* The members of an event's object, in the worker's memory until the next call. */
struct text feed_event_render(struct gateway_worker *worker, const struct event_shown *event);
void feed_event_write(struct feed *feed, const struct event_cursor *cursor, struct text members);

/* Nothing came for a while: how far it is, and whether this node is a good one to ask. */
void feed_progress_write(struct feed *feed);
/* It ends, and why; over HTTP the connection does. */
void feed_ended_write(struct feed *feed, enum code code);

#endif
