/*
 * A message's answer on its way out: a text frame, an HTTP answer, or the beginning of a stream.
 */
#include "base/check.h"
#include "gateway/events/feed_http.h"
#include "gateway/render/render.h"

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
