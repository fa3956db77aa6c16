/*
 * A message's answer on its way out: a text frame, an HTTP answer, or the beginning of a stream.
 */
#include "base/check.h"
#include "gateway/events/feed_http.h"
#include "gateway/render/render.h"
#include "gateway/session/route.h"

static void response_write(struct session *session, struct http_response *response)
{
    response->wall_ns = clock_wall_ns(session->worker->options->clock);
    http_response_write(&session->output, response);
    session->http_busy = false;
    session->http_answered = true;
    session->served = true;
    session->message_ms = session->worker->now_ms;
    session_dirty(session);
}

void session_respond(struct session *session, struct http_response *response)
{
    assert(session->state == SESSION_HTTP);
    const struct http_message *request = http_message(session->http);
    /*
     * Who asked for a WebSocket and got none may send frames next; and a proxy that does not look
     * at our answer would let requests through that it never read.
     */
    response->keep_alive = request->keep_alive && !http_list_has(request->upgrade, "websocket") &&
                           !atomic_load(&session->worker->draining) && !session->refused &&
                           !session->leaves && !session_guest_leaves(session);
    if (route_origin_listed(session->worker->options, request->origin)) {
        response->reader = request->origin;
    }
    response->head_only = text_equal(request->method, TEXT("HEAD"));
    response_write(session, response);
    if (!response->keep_alive) {
        session_finish(session);
    }
}

void session_stream(struct session *session, struct http_response *response)
{
    assert(session->state == SESSION_HTTP && response->unending);
    const struct http_message *request = http_message(session->http);
    response->keep_alive = false;
    if (route_origin_listed(session->worker->options, request->origin)) {
        response->reader = request->origin;
    }
    response_write(session, response);
    session_move(session, SESSION_STREAMING);
}

void session_respond_last(struct session *session, struct http_response *response)
{
    assert(session->state == SESSION_HTTP);
    response->keep_alive = false;
    response_write(session, response);
    session_finish(session);
}

/* Who posts waits for an answer: that there is none to give must not look like success. */
static void session_reply_nothing(struct session *session)
{
    struct buffer *reply = &session->worker->reply;
    struct failure failure;
    failure_set(&failure, CODE_INVALID_REQUEST, "id",
                "nothing was executed: every request needs a JSON-RPC id");
    buffer_clear(reply);
    render_failure(NULL, &failure, reply);
    if (reply->failed) {
        session_end(session, WEBSOCKET_INTERNAL, "out of memory");
        return;
    }
    struct http_response response = {
        .status = 400,
        .content_type = "application/json",
        .body = {.data = (const char *)reply->data, .size = reply->size},
    };
    session_respond(session, &response);
}

void session_reply(struct session *session, struct text json)
{
    if (session_ending(session)) {
        return;
    }
    if (session->state == SESSION_WEBSOCKET) {
        if (json.size > 0) {
            websocket_write_text(session->websocket, json, &session->output);
            session_dirty(session);
        }
        return;
    }
    assert(session->state == SESSION_HTTP && session->http_busy);
    if (session->stream_form != STREAM_NONE) {
        stream_answer(session, json);
        return;
    }
    if (json.size == 0) {
        session_reply_nothing(session);
        return;
    }
    struct http_response response = {.status = session->unauthorized ? 401 : 200,
                                     .content_type = "application/json",
                                     .body = json};
    session_respond(session, &response);
}
