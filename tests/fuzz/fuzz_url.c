/*
 * The query of GET /v1/events, and behind a line feed its Last-Event-ID. Whatever they say stays
 * within the params of one event.subscribe, whose reader takes or refuses it.
 */
#include "base/check.h"
#include "gateway/feed_url.h"
#include "gateway/method.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void message_check(struct text text)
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

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0 || size > HTTP_HEAD_BYTES_MAX) {
        return 0;
    }
    struct http_message request = {.query = {(const char *)data, size}};
    const uint8_t *end = memchr(data, '\n', size);
    if (end != NULL) {
        request.query.size = (size_t)(end - data);
        request.last_event_id = (struct text){(const char *)end + 1, size - request.query.size - 1};
    }
    struct buffer message;
    buffer_init(&message, FEED_URL_MESSAGE_BYTES_MAX);
    const bool whole = feed_url_message(&request, &message);
    assert(whole);
    message_check((struct text){(const char *)message.data, message.size});
    buffer_deinit(&message);
    return 0;
}
