/*
 * The text side of HTTP: comparing header values, and writing responses. Every response tells the
 * browser to guess nothing, keep nothing and load nothing that the page does not name.
 */
#include "gateway/http/http.h"

#include "base/check.h"

#include <string.h>
#include <strings.h>
#include <time.h>

#define NANOSECONDS_PER_SECOND 1000000000

bool http_text_equal(struct text text, const char *other)
{
    assert(other != NULL);
    return text.data != NULL && text.size == strlen(other) &&
           strncasecmp(text.data, other, text.size) == 0;
}

static struct text text_trim(struct text text)
{
    while (text.size > 0 && (text.data[0] == ' ' || text.data[0] == '\t')) {
        text.data++;
        text.size--;
    }
    while (text.size > 0 && (text.data[text.size - 1] == ' ' || text.data[text.size - 1] == '\t')) {
        text.size--;
    }
    return text;
}

/* The part of *rest before the separator, trimmed; *rest goes on behind it. */
static struct text text_cut(struct text *rest, char separator)
{
    assert(rest->data != NULL);
    const char *end = memchr(rest->data, separator, rest->size);
    struct text part = {.data = rest->data,
                        .size = end == NULL ? rest->size : (size_t)(end - rest->data)};
    const size_t used = end == NULL ? rest->size : part.size + 1;
    rest->data += used;
    rest->size -= used;
    return text_trim(part);
}

bool http_list_has(struct text list, const char *token)
{
    assert(token != NULL);
    if (list.data == NULL) {
        return false;
    }
    while (list.size > 0) {
        if (http_text_equal(text_cut(&list, ','), token)) {
            return true;
        }
    }
    return false;
}

bool http_media_type_is(struct text content_type, const char *type)
{
    assert(type != NULL);
    return content_type.data != NULL && http_text_equal(text_cut(&content_type, ';'), type);
}

bool http_accepts(struct text accept, const char *type)
{
    while (accept.size > 0) {
        if (http_media_type_is(text_cut(&accept, ','), type)) {
            return true;
        }
    }
    return false;
}

/* What may stand in a name (RFC 3986, 3.2.2), and in brackets besides. */
static bool name_has(char c, bool brackets)
{
    const bool alphanumeric =
        (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
    return alphanumeric || (brackets && c == ':') ||
           (c != '\0' && strchr("-._~%!$&'()*+,;=", c) != NULL);
}

bool http_host_name(struct text host, struct text *name)
{
    const bool brackets = host.size > 0 && host.data[0] == '[';
    size_t end = brackets ? 1 : 0;
    while (end < host.size && name_has(host.data[end], brackets)) {
        end++;
    }
    if (brackets && (end == host.size || host.data[end++] != ']')) {
        return false;
    }
    *name = (struct text){.data = host.data, .size = end};
    if (end < host.size && host.data[end++] != ':') {
        return false;
    }
    while (end < host.size && host.data[end] >= '0' && host.data[end] <= '9') {
        end++;
    }
    return end == host.size;
}

bool http_origin_matches_host(struct text origin, struct text host, bool tls)
{
    const char *scheme = tls ? "https://" : "http://";
    const size_t size = strlen(scheme);
    return origin.data != NULL && host.data != NULL && host.size > 0 &&
           origin.size == size + host.size && strncasecmp(origin.data, scheme, size) == 0 &&
           strncasecmp(origin.data + size, host.data, host.size) == 0;
}

static const char *reason_phrase(uint16_t status)
{
    static const struct {
        uint16_t status;
        const char *phrase;
    } phrases[] = {
        {200, "OK"},
        {204, "No Content"},
        {400, "Bad Request"},
        {401, "Unauthorized"},
        {403, "Forbidden"},
        {404, "Not Found"},
        {405, "Method Not Allowed"},
        {408, "Request Timeout"},
        {409, "Conflict"},
        {413, "Content Too Large"},
        {415, "Unsupported Media Type"},
        {421, "Misdirected Request"},
        {426, "Upgrade Required"},
        {500, "Internal Server Error"},
        {503, "Service Unavailable"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(phrases); i++) {
        if (phrases[i].status == status) {
            return phrases[i].phrase;
        }
    }
    return "Unknown";
}

/* "Sun, 06 Nov 1994 08:49:37 GMT" (RFC 9110, 5.6.7), free of the process's locale. */
static void date_write(struct buffer *out, int64_t wall_ns)
{
    static const char days[7][4] = {"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"};
    static const char months[12][4] = {"Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                       "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};
    const time_t seconds = (time_t)(wall_ns / NANOSECONDS_PER_SECOND);
    struct tm tm;
    if (gmtime_r(&seconds, &tm) == NULL) {
        return;
    }
    assert(tm.tm_wday >= 0 && tm.tm_wday < 7);
    assert(tm.tm_mon >= 0 && tm.tm_mon < 12);
    write_format(out, "Date: %s, %02d %s %04d %02d:%02d:%02d GMT\r\n", days[tm.tm_wday], tm.tm_mday,
                 months[tm.tm_mon], tm.tm_year + 1900, tm.tm_hour, tm.tm_min, tm.tm_sec);
}

void http_response_write(struct buffer *out, const struct http_response *response)
{
    assert(response->status >= 200 && response->status <= 599);
    assert(IMPLIES(response->content_type == NULL, response->body.size == 0));
    write_format(out, "HTTP/1.1 %u %s\r\n", (unsigned)response->status,
                 reason_phrase(response->status));
    date_write(out, response->wall_ns);
    if (response->content_type != NULL) {
        write_format(out, "Content-Type: %s\r\n", response->content_type);
    }
    if (response->unending) {
        write_format(out, "X-Accel-Buffering: no\r\n"); /* else nginx keeps it until it ends */
    } else if (response->status != 204) {               /* RFC 9110, 8.6 */
        write_format(out, "Content-Length: %zu\r\n", response->body.size);
    }
    if (response->allow != NULL) {
        write_format(out, "Allow: %s\r\n", response->allow);
    }
    if (response->accept_encoding != NULL) {
        write_format(out, "Accept-Encoding: %s\r\n", response->accept_encoding);
    }
    if (response->ready_node != 0) {
        write_format(out, "Payledger-Node: %u\r\nPayledger-Role: %s\r\n", response->ready_node,
                     response->leads ? "leader" : "follower");
    }
    if (response->reader.data != NULL) {
        write_format(out, "Access-Control-Allow-Origin: %.*s\r\nVary: Origin\r\n",
                     (int)response->reader.size, response->reader.data);
        if (response->allow != NULL) {
            /* A preflight. The star does not cover Authorization (Fetch standard, 3.2.3). */
            write_format(out,
                         "Access-Control-Allow-Methods: %s\r\n"
                         "Access-Control-Allow-Headers: Authorization, *\r\n"
                         "Access-Control-Max-Age: 600\r\n",
                         response->allow);
        }
    }
    if (response->status == 426) {
        /* RFC 6455, 4.4: which version would do. The other two are demanded by RFC 9110, 15.5.22.
         */
        write_format(out, "Sec-WebSocket-Version: 13\r\nUpgrade: websocket\r\n");
    }
    if (response->status == 401) { /* RFC 9110, 15.5.2 */
        write_format(out, "WWW-Authenticate: Bearer\r\n");
    }
    if (response->retry_after_s > 0) {
        write_format(out, "Retry-After: %u\r\n", (unsigned)response->retry_after_s);
    }
    const char *policy = response->content_security_policy;
    write_format(out, "Cache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\n");
    write_format(out, "X-Frame-Options: DENY\r\nReferrer-Policy: no-referrer\r\n");
    write_format(out, "Content-Security-Policy: %s\r\n",
                 policy != NULL ? policy : "default-src 'none'; frame-ancestors 'none'");
    const char *connection = response->keep_alive ? "keep-alive" : "close";
    write_format(out, "Connection: %s%s\r\n\r\n", connection,
                 response->status == 426 ? ", Upgrade" : "");
    if (!response->head_only) {
        write_bytes(out, response->body.data, response->body.size);
    }
}
