/*
 * What the lines of an HTTP head say: start line and headers. Private to gateway/http/http*.c;
 * http.c cuts bytes into lines. A function that returns false means: answer 400.
 */
#ifndef GATEWAY_HTTP_HEAD_H
#define GATEWAY_HTTP_HEAD_H

#include "gateway/http/http.h"

enum http_header {
    HEADER_HOST,
    HEADER_ORIGIN,
    HEADER_UPGRADE,
    HEADER_CONNECTION,
    HEADER_WEBSOCKET_KEY,
    HEADER_WEBSOCKET_VERSION,
    HEADER_WEBSOCKET_PROTOCOL,
    HEADER_WEBSOCKET_EXTENSIONS,
    HEADER_WEBSOCKET_ACCEPT,
    HEADER_CONTENT_TYPE,
    HEADER_CONTENT_ENCODING,
    HEADER_CONTENT_LENGTH,
    HEADER_TRANSFER_ENCODING,
    HEADER_EXPECT,
    HEADER_AUTHORIZATION,
    HEADER_ACCEPT,
    HEADER_LAST_EVENT_ID,
    HEADER_FORWARDED,
    HEADER_FORWARDED_FOR,
    HEADER_COUNT
};

/* A text of the head: where it stands in `texts`. */
struct http_span {
    size_t start;
    size_t size;
    bool present;
};

struct http_head {
    struct http_span method, target;
    struct http_span headers[HEADER_COUNT];
    struct buffer texts;
};

/* A space or a tab. */
bool http_blank(char c);

void http_head_init(struct http_head *head);
void http_head_deinit(struct http_head *head);

/* "POST /v1 HTTP/1.1"; sets the message's version. */
bool http_request_line(struct http_head *head, struct text line, struct http_message *message);
/* "HTTP/1.1 101 Switching Protocols"; sets the message's version and status. */
bool http_status_line(struct text line, struct http_message *message);
/* "Host: localhost" */
bool http_header_line(struct http_head *head, struct text line);
/* The same form; what it says is not kept, since it came too late to count (RFC 9110, 6.5.1). */
bool http_trailer_line(struct text line);
/* All lines are read: fills in the message's texts, which are borrowed from `head`. */
bool http_head_finish(const struct http_head *head, enum http_side side,
                      struct http_message *message);

#endif
