/* From GET /v1/events to the request that it stands for. */
#ifndef GATEWAY_FEED_URL_H
#define GATEWAY_FEED_URL_H

#include "base/limits.h"
#include "gateway/http/http.h"

/* Each byte of a head may become an escape, or a field of its own. */
enum { FEED_URL_MESSAGE_BYTES_MAX = 16 * HTTP_HEAD_BYTES_MAX };

/* Appends one event.subscribe, with the query and Last-Event-ID as its params. False: no memory. */
bool feed_url_message(const struct http_message *request, struct buffer *message);

#endif
