/*
 * Where an HTTP/1.1 message ends (RFC 9112). All of it but the data of a body are lines: the head,
 * the size of each chunk, the trailers. A line is gathered until its CRLF has come; http_head.c
 * knows what it says. Bytes behind the message (a pipelined request, WebSocket frames) stay the
 * caller's.
 *
 * Whatever two readers could understand differently is refused, so that no proxy before us sees
 * fewer requests than we do (RFC 9112, 11.2): a line that does not end in CRLF, a CR or another
 * control character within one, a folded line, a blank before a colon, more than one
 * Content-Length, Content-Length beside Transfer-Encoding, any encoding but `chunked`, a chunk size
 * that is not plain digits, a missing or repeated Host.
 */
#include "gateway/http/http_head.h"

#include "base/check.h"
#include "base/limits.h"

#include <stdlib.h>
#include <string.h>

enum { CHUNK_DIGITS_MAX = 16 };

/* What comes next. All but the two of data are lines. */
enum stage {
    STAGE_START_LINE,
    STAGE_HEADERS,
    STAGE_DATA, /* a body of known length */
    STAGE_CHUNK_SIZE,
    STAGE_CHUNK_DATA,
    STAGE_CHUNK_END,
    STAGE_TRAILERS,
    STAGE_COMPLETE
};

struct http {
    enum http_side side;
    enum stage stage;
    bool started; /* a byte of this message was read */
    bool continue_due;
    uint16_t error_status; /* 0: none */
    struct buffer line;    /* the line being read, where it came in pieces */
    size_t lines_bytes;    /* of the head so far; behind it, of trailers and chunk extensions */
    uint64_t left;         /* bytes of the body, or of this chunk */
    struct http_head head;
    struct buffer body;
    struct http_message message;
};

/* Always false, for the caller to return. */
static bool http_refuse(struct http *http, uint16_t status)
{
    if (http->error_status == 0) {
        http->error_status = status;
    }
    return false;
}

/* ---- lines ---------------------------------------------------------------------------------- */

/*
 * Whether these bytes may go on with a line: no control characters but tabs, and a CR only right
 * before the LF that ends it. `after_cr`: the byte before them was a CR.
 */
static bool line_bytes_valid(const uint8_t *data, size_t size, bool after_cr)
{
    for (size_t i = 0; i < size; i++) {
        const uint8_t byte = data[i];
        if (after_cr != (byte == '\n')) {
            return false;
        }
        after_cr = byte == '\r';
        if ((byte < 0x20 && byte != '\t' && byte != '\r' && byte != '\n') || byte == 0x7f) {
            return false;
        }
    }
    return true;
}

/*
 * Takes bytes up to the end of a line. *complete: *line is the whole of it, without CRLF, borrowed
 * until the next call. False: refused.
 */
static bool line_take(struct http *http, const uint8_t *data, size_t size, size_t *taken,
                      bool *complete, struct text *line)
{
    struct buffer *gathered = &http->line;
    if (gathered->size > 0 && gathered->data[gathered->size - 1] == '\n') {
        buffer_clear(gathered);
    }
    const uint8_t *end = memchr(data, '\n', size);
    const size_t part = end == NULL ? size : (size_t)(end - data) + 1;
    const bool after_cr = gathered->size > 0 && gathered->data[gathered->size - 1] == '\r';
    *taken = part;
    if (part > HTTP_HEAD_BYTES_MAX - http->lines_bytes - gathered->size ||
        !line_bytes_valid(data, part, after_cr)) {
        return http_refuse(http, 400);
    }
    *complete = end != NULL;
    if (end != NULL && gathered->size == 0) {
        *line = (struct text){.data = (const char *)data, .size = part - 2};
        return true;
    }
    write_bytes(gathered, data, part);
    if (gathered->failed) {
        return http_refuse(http, 400);
    }
    if (end != NULL) {
        *line = (struct text){.data = (const char *)gathered->data, .size = gathered->size - 2};
    }
    return true;
}

/* ---- the body ------------------------------------------------------------------------------- */

/* Digits and nothing else; what is too large for us is large enough for an answer of its own. */
static bool length_read(struct http *http, struct text length)
{
    uint64_t value = 0;
    for (size_t i = 0; i < length.size; i++) {
        const char c = length.data[i];
        if (c < '0' || c > '9') {
            return http_refuse(http, 400);
        }
        if (value <= MESSAGE_BYTES_MAX) {
            value = value * 10 + (uint64_t)(c - '0');
        }
    }
    http->left = value;
    return (length.size > 0 || http_refuse(http, 400)) &&
           (value <= MESSAGE_BYTES_MAX || http_refuse(http, 413));
}

/* The head is complete: how does the body come? (RFC 9112, 6.3) */
static bool body_begin(struct http *http)
{
    http->lines_bytes = 0;
    buffer_deinit(&http->line);
    buffer_init(&http->line, HTTP_HEAD_BYTES_MAX);
    if (!http_head_finish(&http->head, http->side, &http->message)) {
        return http_refuse(http, 400);
    }
    struct http_message *message = &http->message;
    const bool request = http->side == HTTP_SIDE_SERVER;
    const bool has_length = message->content_length.data != NULL;
    http->stage = STAGE_COMPLETE;
    if (!request && (message->status < 200 || message->status == 204 || message->status == 304)) {
        return true;
    }
    if (message->transfer_encoding.data != NULL) {
        http->stage = STAGE_CHUNK_SIZE;
        if (has_length || !message->version_1_1 ||
            !http_text_equal(message->transfer_encoding, "chunked")) {
            return http_refuse(http, 400);
        }
    } else if (has_length) {
        if (!length_read(http, message->content_length)) {
            return false;
        }
        http->stage = http->left > 0 ? STAGE_DATA : STAGE_COMPLETE;
    } else if (!request) {
        http->stage = STAGE_DATA; /* it ends with the connection, so not for us */
        http->left = UINT64_MAX;
    }
    http->continue_due = request && http->stage != STAGE_COMPLETE && message->version_1_1 &&
                         http_text_equal(message->expect, "100-continue");
    return true;
}

/* "5", or "5;name=value" with extensions that nobody reads (RFC 9112, 7.1). */
static bool chunk_size_read(struct http *http, struct text line)
{
    const char *extension = memchr(line.data, ';', line.size);
    struct text digits = line;
    if (extension != NULL) {
        digits.size = (size_t)(extension - line.data);
        http->lines_bytes += line.size - digits.size;
        while (digits.size > 0 && http_blank(digits.data[digits.size - 1])) {
            digits.size--;
        }
    }
    uint64_t size = 0;
    for (size_t i = 0; i < digits.size; i++) {
        const char c = digits.data[i];
        const char letter = (char)(c | 0x20);
        const bool decimal = c >= '0' && c <= '9';
        if (!decimal && (letter < 'a' || letter > 'f')) {
            return http_refuse(http, 400);
        }
        size = size << 4 | (uint64_t)(decimal ? c - '0' : letter - 'a' + 10);
    }
    if (digits.size == 0 || digits.size > CHUNK_DIGITS_MAX) {
        return http_refuse(http, 400);
    }
    if (size > MESSAGE_BYTES_MAX - http->body.size) {
        return http_refuse(http, 413);
    }
    http->left = size;
    http->stage = size > 0 ? STAGE_CHUNK_DATA : STAGE_TRAILERS;
    return true;
}

static bool data_take(struct http *http, const uint8_t *data, size_t size, size_t *taken)
{
    *taken = size < http->left ? size : (size_t)http->left;
    if (*taken > MESSAGE_BYTES_MAX - http->body.size) {
        return http_refuse(http, 413);
    }
    write_bytes(&http->body, data, *taken);
    http->left -= *taken;
    if (http->left == 0) {
        http->stage = http->stage == STAGE_DATA ? STAGE_COMPLETE : STAGE_CHUNK_END;
    }
    return !http->body.failed || http_refuse(http, 413);
}

/* ---- the message ---------------------------------------------------------------------------- */

static bool line_read(struct http *http, struct text line)
{
    switch (http->stage) {
    case STAGE_START_LINE:
        http->lines_bytes += line.size + 2;
        if (line.size == 0 && http->side == HTTP_SIDE_SERVER) {
            http->started = false; /* left over from the request before (RFC 9112, 2.2) */
            return true;
        }
        http->stage = STAGE_HEADERS;
        return (http->side == HTTP_SIDE_SERVER
                    ? http_request_line(&http->head, line, &http->message)
                    : http_status_line(line, &http->message)) ||
               http_refuse(http, 400);
    case STAGE_HEADERS:
        http->lines_bytes += line.size + 2;
        return line.size == 0 ? body_begin(http)
                              : http_header_line(&http->head, line) || http_refuse(http, 400);
    case STAGE_CHUNK_SIZE:
        return chunk_size_read(http, line);
    case STAGE_CHUNK_END:
        http->stage = STAGE_CHUNK_SIZE;
        return line.size == 0 || http_refuse(http, 400);
    case STAGE_TRAILERS:
        http->lines_bytes += line.size + 2;
        if (line.size > 0) {
            return http_trailer_line(line) || http_refuse(http, 400);
        }
        http->stage = STAGE_COMPLETE;
        return true;
    case STAGE_DATA:
    case STAGE_CHUNK_DATA:
    case STAGE_COMPLETE:
        break;
    }
    assert(false); /* these are no lines */
    return false;
}

enum status http_feed(struct http *http, const uint8_t *data, size_t size, size_t *taken)
{
    assert(http != NULL && taken != NULL);
    assert(http->stage != STAGE_COMPLETE && http->error_status == 0);
    *taken = 0;
    while (*taken < size) {
        size_t part = 0;
        bool fine;
        http->started = true;
        http->continue_due = false; /* the body comes unasked */
        if (http->stage == STAGE_DATA || http->stage == STAGE_CHUNK_DATA) {
            fine = data_take(http, data + *taken, size - *taken, &part);
        } else {
            struct text line;
            bool complete = false;
            fine = line_take(http, data + *taken, size - *taken, &part, &complete, &line) &&
                   (!complete || line_read(http, line));
        }
        *taken += part;
        if (!fine) {
            return STATUS_PROTOCOL;
        }
        if (http->stage == STAGE_COMPLETE) {
            http->message.body =
                (struct text){.data = http->body.size == 0 ? "" : (const char *)http->body.data,
                              .size = http->body.size};
            return STATUS_OK;
        }
    }
    return STATUS_AGAIN;
}

static void http_begin(struct http *http, enum http_side side)
{
    *http = (struct http){.side = side};
    buffer_init(&http->line, HTTP_HEAD_BYTES_MAX);
    http_head_init(&http->head);
    buffer_init(&http->body, MESSAGE_BYTES_MAX);
}

static void http_end(struct http *http)
{
    buffer_deinit(&http->line);
    http_head_deinit(&http->head);
    buffer_deinit(&http->body);
}

enum status http_open(struct http **http, enum http_side side)
{
    assert(http != NULL);
    struct http *new = malloc(sizeof *new);
    if (new == NULL) {
        return STATUS_NO_MEMORY;
    }
    http_begin(new, side);
    *http = new;
    return STATUS_OK;
}

void http_close(struct http *http)
{
    if (http == NULL) {
        return;
    }
    http_end(http);
    free(http);
}

void http_next(struct http *http)
{
    http_end(http);
    http_begin(http, http->side);
}

const struct http_message *http_message(const struct http *http)
{
    assert(http->stage == STAGE_COMPLETE);
    return &http->message;
}

uint16_t http_error_status(const struct http *http)
{
    assert(http->error_status != 0);
    const bool no_memory = http->line.failed || http->head.texts.failed || http->body.failed;
    return no_memory ? 503 : http->error_status;
}

bool http_wants_continue(struct http *http)
{
    const bool due = http->continue_due;
    http->continue_due = false;
    return due;
}

bool http_idle(const struct http *http)
{
    return !http->started;
}

bool http_in_body(const struct http *http)
{
    return http->stage > STAGE_HEADERS && http->stage < STAGE_COMPLETE;
}

struct text http_authorization(const struct http *http)
{
    assert(http_in_body(http));
    return http->message.authorization;
}

void http_body_release(struct http *http)
{
    buffer_deinit(&http->body);
    buffer_init(&http->body, MESSAGE_BYTES_MAX);
    http->message.body = TEXT("");
}

size_t http_bytes(const struct http *http)
{
    return http->line.capacity + http->head.texts.capacity + http->body.capacity;
}
