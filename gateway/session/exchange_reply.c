/* Decides when a reply goes out, and in which order those of an array stand. */
#include "gateway/session/exchange_reply.h"

#include "base/check.h"
#include "gateway/session/login.h"
#include "gateway/session/request_log.h"

#include <stdlib.h>

struct part {
    uint32_t place;
    uint32_t size;
    size_t offset;
};

void exchange_replies_init(struct exchange *exchange)
{
    buffer_init(&exchange->replies, SESSION_WRITE_BYTES_MAX);
    buffer_init(&exchange->parts, ENVELOPES_MAX * sizeof(struct part));
}

struct buffer *exchange_reply_begin(struct session *session)
{
    buffer_clear(&session->worker->reply);
    return &session->worker->reply;
}

void exchange_reply_end(struct exchange *exchange)
{
    const struct buffer *reply = &exchange->session->worker->reply;
    if (reply->failed) {
        session_end(exchange->session, WEBSOCKET_INTERNAL, "out of memory");
        return;
    }
    assert(reply->size > 0);
    if (!exchange->is_array) {
        exchange->replied = true;
        session_reply(exchange->session,
                      (struct text){.data = (const char *)reply->data, .size = reply->size});
        return;
    }
    const struct part part = {
        .place = exchange->place, .size = (uint32_t)reply->size, .offset = exchange->replies.size};
    write_bytes(&exchange->parts, &part, sizeof part);
    write_bytes(&exchange->replies, reply->data, reply->size);
    exchange->session->waiting_bytes += reply->size;
    exchange->waiting_bytes += reply->size;
}

void exchange_reply_code(struct exchange *exchange, struct rpc_request *request,
                         const struct call *call, enum code code)
{
    request_trace(exchange->session, request, code);
    if (code == CODE_TOO_MANY_ITEMS) {
        struct failure failure;
        (void)login_rate_refuse(exchange->session, request->items_count, &failure);
        render_failure(request, &failure, exchange_reply_begin(exchange->session));
    } else {
        render_code(request, code, exchange_reply_begin(exchange->session));
    }
    request_told(exchange->session, request, call, code);
    exchange_reply_end(exchange);
}

bool exchange_reply_fits(const struct exchange *exchange, size_t replies_max)
{
    const struct buffer *reply = &exchange->session->worker->reply;
    if (reply->failed) {
        return false;
    }
    return !exchange->is_array ||
           (!exchange->replies.failed && exchange->replies.size + reply->size <= replies_max);
}

static int part_compare(const void *a, const void *b)
{
    const struct part *one = a;
    const struct part *other = b;
    return one->place < other->place ? -1 : 1;
}

/* An array's answer, in the order of its requests: many clients go by that instead of by the id. */
static void replies_send(struct exchange *exchange)
{
    const struct buffer *replies = &exchange->replies;
    struct part *parts = (struct part *)(void *)exchange->parts.data;
    const size_t count = exchange->parts.size / sizeof *parts;
    struct buffer *out = exchange_reply_begin(exchange->session);
    if (replies->failed || exchange->parts.failed) {
        session_end(exchange->session, WEBSOCKET_INTERNAL, "out of memory");
        return;
    }
    if (count > 0) {
        qsort(parts, count, sizeof *parts, part_compare);
        (void)buffer_reserve(out, replies->size + count + 1);
    }
    for (size_t i = 0; i < count; i++) {
        write_u8(out, i == 0 ? '[' : ',');
        write_bytes(out, replies->data + parts[i].offset, parts[i].size);
    }
    if (count > 0) {
        write_u8(out, ']');
    }
    if (out->failed) {
        session_end(exchange->session, WEBSOCKET_INTERNAL, "out of memory");
        return;
    }
    session_reply(exchange->session,
                  (struct text){.data = (const char *)out->data, .size = out->size});
}

void exchange_replies_end(struct exchange *exchange)
{
    struct session *session = exchange->session;
    if (session != NULL) {
        session->waiting_bytes -= exchange->waiting_bytes;
    }
    if (session != NULL && !exchange->replied && !session_ending(session)) {
        replies_send(exchange);
    }
    buffer_deinit(&exchange->replies);
    buffer_deinit(&exchange->parts);
}
