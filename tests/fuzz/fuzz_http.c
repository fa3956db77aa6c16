/*
 * HTTP heads and bodies: whatever comes, in whatever pieces, ends in a message or a refusal within
 * the bounds. What a head has goes on to its readers: names, origins, keys, the query of the feed.
 * The first byte says how large the pieces are.
 */
#include "base/check.h"
#include "base/crypto/key.h"
#include "base/limits.h"
#include "gateway/events/feed_url.h"
#include "gateway/http/websocket.h"
#include "gateway/methods/method.h"
#include "gateway/session/route.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_names(const struct http_message *message)
{
    static const char *const listed[] = {"https://pay.example", "http://[::1]:8080"};
    struct origins origins;
    origins_init(&origins);
    origins_set(&origins, listed, ARRAY_COUNT(listed));
    const struct gateway_options options = {.name = "node.example", .origins = &origins};
    if (route_host_allowed(&options, message->host) && message->origin.data != NULL) {
        (void)route_origin_own(&options, message->origin, message->host);
        (void)route_origin_listed(&options, message->origin);
    }
    origins_deinit(&origins);
}

/* In memory of its own, at whose end the sanitizer watches. The caller frees it. */
static char *set_apart(struct text *text)
{
    if (text->size == 0) {
        return NULL;
    }
    char *own = malloc(text->size);
    assert(own != NULL);
    text->data = memcpy(own, text->data, text->size);
    return own;
}

/* A key by itself, as session.login has it, says the same as in a Bearer header. */
static void check_key(struct text text)
{
    struct digest fingerprint;
    struct digest again;
    char *own = set_apart(&text);
    if (key_fingerprint(text, &fingerprint)) {
        char header[8 + LOGIN_KEY_BYTES] = "Bearer ";
        assert(text.size == LOGIN_KEY_BYTES);
        memcpy(header + 7, text.data, text.size);
        assert(key_authorization((struct text){header, 7 + text.size}, &again));
        assert(digest_equal(&fingerprint, &again));
    }
    if (key_authorization(text, &fingerprint)) {
        /* One byte less is another header, and no key. */
        assert(!key_authorization((struct text){text.data, text.size - 1}, &again) ||
               text.data[text.size - 1] == '=');
    }
    free(own);
}

static void check_subscribe(struct text text)
{
    static struct message_reader *reader;
    struct message message;
    struct failure failure;
    struct call call;
    if (reader == NULL) {
        const enum status status = message_reader_open(&reader, MESSAGE_BYTES_MAX);
        assert(status == STATUS_OK);
    }
    const enum code code = message_read(reader, text, &message, &failure);
    assert(code != CODE_INTERNAL);
    if (code != CODE_OK) {
        return; /* a name twice, or bytes that are no text */
    }
    assert(!message.is_array && value_count(message.first) == 4);
    call_init(&call);
    const enum prepared prepared = method_prepare(message.first, &call, &failure);
    assert(prepared == PREPARED_CALL || prepared == PREPARED_FAILURE);
    assert(call.rpc.has_method && call.rpc.method == METHOD_EVENT_SUBSCRIBE);
    call_deinit(&call);
}

/* Whatever query and Last-Event-ID say stays within the params of one event.subscribe. */
static void check_query(struct http_message request)
{
    char *query = set_apart(&request.query);
    char *last_event_id = set_apart(&request.last_event_id);
    struct buffer message;
    buffer_init(&message, FEED_URL_MESSAGE_BYTES_MAX);
    const bool whole = feed_url_message(&request, &message);
    assert(whole);
    check_subscribe((struct text){(const char *)message.data, message.size});
    buffer_deinit(&message);
    free(last_event_id);
    free(query);
}

static void check_message(const struct http_message *message)
{
    struct buffer out;
    buffer_init(&out, 4096);
    assert(message->body.size <= MESSAGE_BYTES_MAX);
    assert(message->path.data != NULL && message->method.data != NULL);
    assert(message->path.size <= HTTP_HEAD_BYTES_MAX);
    assert(IMPLIES(message->transfer_encoding.data != NULL, message->content_length.data == NULL));
    assert(IMPLIES(message->version_1_1, message->host.data != NULL));
    assert(message->body.data != NULL);
    if (websocket_check_request(message) == 101) {
        websocket_accept_write(message, &out);
        assert(!out.failed && out.size > 0);
    }
    (void)http_media_type_is(message->content_type, "application/json");
    (void)http_origin_matches_host(message->origin, message->host, false);
    (void)http_list_has(message->accept, "text/event-stream");
    check_names(message);
    if (message->authorization.data != NULL) {
        check_key(message->authorization);
    }
    if (message->query.size > 0 || message->last_event_id.data != NULL) {
        check_query(*message);
    }
    buffer_deinit(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct http *http = NULL;
    if (size == 0 || http_open(&http, HTTP_SIDE_SERVER) != STATUS_OK) {
        return 0;
    }
    const size_t step = data[0] == 0 ? SIZE_MAX : data[0];
    size_t at = 1;
    while (at < size) {
        const size_t part = size - at < step ? size - at : step;
        size_t taken = 0;
        const enum status status = http_feed(http, data + at, part, &taken);
        assert(taken <= part);
        at += taken;
        if (status == STATUS_OK) {
            check_message(http_message(http));
            http_next(http);
            continue;
        }
        if (status == STATUS_PROTOCOL) {
            const uint16_t refusal = http_error_status(http);
            assert(refusal == 400 || refusal == 413);
            break;
        }
        assert(status == STATUS_AGAIN && taken == part);
        (void)http_wants_continue(http);
    }
    http_close(http);
    return 0;
}
