/*
 * GET /v1/events: the events as an unending answer, for curl and for a browser's EventSource. The
 * URL says what event.subscribe would be told.
 */
#ifndef GATEWAY_FEED_HTTP_H
#define GATEWAY_FEED_HTTP_H

#include "gateway/session/session.h"

/* Takes a request; the answer begins when the subscription does. */
void stream_request(struct session *session, const struct http_message *request);

/* The subscription's answer, as JSON: the stream begins, or is refused. */
void stream_answer(struct session *session, struct text json);

/* If the request is from an EventSource, answers it with an empty stream, after which the browser
 * reconnects, and returns true. A 503 would end the EventSource for good. */
bool stream_ask_again(struct session *session, const struct http_message *request);

#endif
