/*
 * Reading the lines of a head. What they say is kept in one buffer and named by spans, since the
 * buffer moves while it grows; they become texts when the head is complete.
 */
#include "gateway/http/http_head.h"

#include "base/check.h"
#include "base/limits.h"

#include <string.h>
#include <strings.h>

struct header_rule {
    const char *name;
    bool list; /* several lines mean one comma separated list; else a second line is an error */
    size_t offset;
};

#define RULE(name, list, field)                                                                    \
    {                                                                                              \
        name, list, offsetof(struct http_message, field)                                           \
    }

static const struct header_rule header_rules[HEADER_COUNT] = {
    [HEADER_HOST] = RULE("host", false, host),
    [HEADER_ORIGIN] = RULE("origin", false, origin),
    [HEADER_UPGRADE] = RULE("upgrade", true, upgrade),
    [HEADER_CONNECTION] = RULE("connection", true, connection),
    [HEADER_WEBSOCKET_KEY] = RULE("sec-websocket-key", false, websocket_key),
    [HEADER_WEBSOCKET_VERSION] = RULE("sec-websocket-version", false, websocket_version),
    [HEADER_WEBSOCKET_PROTOCOL] = RULE("sec-websocket-protocol", true, websocket_protocol),
    [HEADER_WEBSOCKET_EXTENSIONS] = RULE("sec-websocket-extensions", true, websocket_extensions),
    [HEADER_WEBSOCKET_ACCEPT] = RULE("sec-websocket-accept", false, websocket_accept),
    [HEADER_CONTENT_TYPE] = RULE("content-type", false, content_type),
    [HEADER_CONTENT_ENCODING] = RULE("content-encoding", true, content_encoding),
    [HEADER_CONTENT_LENGTH] = RULE("content-length", false, content_length),
    [HEADER_TRANSFER_ENCODING] = RULE("transfer-encoding", false, transfer_encoding),
    [HEADER_EXPECT] = RULE("expect", false, expect),
    [HEADER_AUTHORIZATION] = RULE("authorization", false, authorization),
    [HEADER_ACCEPT] = RULE("accept", true, accept),
    [HEADER_LAST_EVENT_ID] = RULE("last-event-id", false, last_event_id),
    [HEADER_FORWARDED] = RULE("forwarded", true, forwarded),
    [HEADER_FORWARDED_FOR] = RULE("x-forwarded-for", true, forwarded_for),
};

/* The names of methods and headers (RFC 9110, 5.6.2). */
static bool is_token(struct text text)
{
    for (size_t i = 0; i < text.size; i++) {
        const char c = text.data[i];
        const bool alphanumeric =
            (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
        if (!alphanumeric && memchr("!#$%&'*+-.^_`|~", c, 15) == NULL) {
            return false;
        }
    }
    return text.size > 0;
}

bool http_blank(char c)
{
    return c == ' ' || c == '\t';
}

/* A head that is too long leaves `failed` unset, so that flag always means a lack of memory. */
static bool texts_reserve(struct http_head *head, size_t size)
{
    return size <= HTTP_HEAD_BYTES_MAX - head->texts.size && buffer_reserve(&head->texts, size);
}

/* Keeps a text of the head, behind what `span` has already. */
static bool head_keep(struct http_head *head, struct http_span *span, struct text text)
{
    if (!texts_reserve(head, text.size)) {
        return false;
    }
    if (!span->present) {
        *span = (struct http_span){.start = head->texts.size, .present = true};
    }
    assert(span->start + span->size == head->texts.size);
    write_bytes(&head->texts, text.data, text.size);
    span->size += text.size;
    return true;
}

static struct text span_text(const struct http_head *head, const struct http_span *span)
{
    if (!span->present) {
        return (struct text){.data = NULL, .size = 0};
    }
    assert(span->start + span->size <= head->texts.size);
    /* An empty text of a present header still has an address. */
    const char *data = head->texts.data == NULL ? "" : (const char *)head->texts.data + span->start;
    return (struct text){.data = data, .size = span->size};
}

void http_head_init(struct http_head *head)
{
    *head = (struct http_head){0};
    buffer_init(&head->texts, HTTP_HEAD_BYTES_MAX);
}

void http_head_deinit(struct http_head *head)
{
    buffer_deinit(&head->texts);
}

/* ---- the start line ------------------------------------------------------------------------- */

static bool version_read(struct text version, struct http_message *message)
{
    message->version_1_1 = text_equal(version, TEXT("HTTP/1.1"));
    return message->version_1_1 || text_equal(version, TEXT("HTTP/1.0"));
}

bool http_request_line(struct http_head *head, struct text line, struct http_message *message)
{
    const char *first = memchr(line.data, ' ', line.size);
    const char *last = memrchr(line.data, ' ', line.size);
    if (first == last) {
        return false; /* no blank, or one */
    }
    const char *end = line.data + line.size;
    const struct text method = {.data = line.data, .size = (size_t)(first - line.data)};
    const struct text target = {.data = first + 1, .size = (size_t)(last - first) - 1};
    for (size_t i = 0; i < target.size; i++) {
        const uint8_t byte = (uint8_t)target.data[i];
        if (byte <= ' ' || byte > '~' || byte == '#') {
            return false; /* also a third blank */
        }
    }
    return is_token(method) &&
           version_read((struct text){.data = last + 1, .size = (size_t)(end - last) - 1},
                        message) &&
           head_keep(head, &head->method, method) && head_keep(head, &head->target, target);
}

bool http_status_line(struct text line, struct http_message *message)
{
    enum { VERSION_BYTES = 8, STATUS_END = 12 };
    if (line.size < STATUS_END || line.data[VERSION_BYTES] != ' ' ||
        (line.size > STATUS_END && line.data[STATUS_END] != ' ')) {
        return false; /* the words may be missing */
    }
    uint32_t status = 0;
    for (size_t i = VERSION_BYTES + 1; i < STATUS_END; i++) {
        if (line.data[i] < '0' || line.data[i] > '9') {
            return false;
        }
        status = status * 10 + (uint32_t)(line.data[i] - '0');
    }
    message->status = (uint16_t)status;
    return version_read((struct text){.data = line.data, .size = VERSION_BYTES}, message);
}

/* ---- headers -------------------------------------------------------------------------------- */

/* False also for a folded line: it begins with a blank (RFC 9112, 5.2). */
static bool header_split(struct text line, struct text *name, struct text *value)
{
    const char *colon = memchr(line.data, ':', line.size);
    if (colon == NULL) {
        return false;
    }
    *name = (struct text){.data = line.data, .size = (size_t)(colon - line.data)};
    *value = (struct text){.data = colon + 1, .size = line.size - name->size - 1};
    while (value->size > 0 && http_blank(value->data[0])) {
        value->data++;
        value->size--;
    }
    while (value->size > 0 && http_blank(value->data[value->size - 1])) {
        value->size--;
    }
    return is_token(*name);
}

bool http_trailer_line(struct text line)
{
    struct text name, value;
    return header_split(line, &name, &value);
}

bool http_header_line(struct http_head *head, struct text line)
{
    struct text name, value;
    if (!header_split(line, &name, &value)) {
        return false;
    }
    size_t header = 0;
    while (header < HEADER_COUNT && !http_text_equal(name, header_rules[header].name)) {
        header++;
    }
    if (header == HEADER_COUNT) {
        return true; /* none that we read */
    }
    struct http_span *span = &head->headers[header];
    if (!span->present) {
        return head_keep(head, span, value);
    }
    if (!header_rules[header].list) {
        return false;
    }
    /* A further line of a list: the earlier ones move to the end, so that they are one text. */
    const struct http_span before = *span;
    if (!texts_reserve(head, before.size + 1)) {
        return false;
    }
    *span = (struct http_span){0};
    return head_keep(head, span, span_text(head, &before)) && head_keep(head, span, TEXT(",")) &&
           head_keep(head, span, value);
}

/* ---- the end of the head -------------------------------------------------------------------- */

/*
 * The target's path, or "*" for OPTIONS. Where the target names a host too, that one counts,
 * whatever the Host header says (RFC 9112, 3.2).
 */
static bool target_read(struct text target, struct http_message *message)
{
    static const char *const schemes[] = {"http://", "https://"};
    struct text path = target;
    if (text_equal(target, TEXT("*"))) {
        message->path = target;
        return text_equal(message->method, TEXT("OPTIONS"));
    }
    for (size_t i = 0; i < ARRAY_COUNT(schemes); i++) {
        const size_t start = strlen(schemes[i]);
        if (target.size > start && strncasecmp(target.data, schemes[i], start) == 0) {
            size_t end = start;
            while (end < target.size && target.data[end] != '/' && target.data[end] != '?') {
                end++;
            }
            message->host = (struct text){.data = target.data + start, .size = end - start};
            struct text name;
            if (!http_host_name(message->host, &name) || name.size == 0) {
                return false;
            }
            path = (struct text){.data = target.data + end, .size = target.size - end};
            path = path.size > 0 && path.data[0] == '/' ? path : TEXT("/");
        }
    }
    const char *query = memchr(path.data, '?', path.size);
    message->query = TEXT("");
    if (query != NULL) {
        const size_t size = (size_t)(query - path.data);
        message->query = (struct text){.data = query + 1, .size = path.size - size - 1};
        path.size = size;
    }
    message->path = path;
    return path.size > 0 && path.data[0] == '/';
}

bool http_head_finish(const struct http_head *head, enum http_side side,
                      struct http_message *message)
{
    for (size_t i = 0; i < HEADER_COUNT; i++) {
        char *field = (char *)message + header_rules[i].offset;
        const struct text text = span_text(head, &head->headers[i]);
        memcpy(field, &text, sizeof text);
    }
    message->keep_alive =
        !http_list_has(message->connection, "close") &&
        (message->version_1_1 || http_list_has(message->connection, "keep-alive"));
    if (side == HTTP_SIDE_CLIENT) {
        return true;
    }
    message->method = span_text(head, &head->method);
    struct text name;
    return (message->host.data != NULL || !message->version_1_1) &&
           (message->host.data == NULL || http_host_name(message->host, &name)) &&
           target_read(span_text(head, &head->target), message);
}
