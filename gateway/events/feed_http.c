/*
 * The request becomes an event.subscribe and goes its way. A browser gives up for good when it is
 * answered 503: what time may mend is told to it as an empty stream, which it asks for again.
 */
#include "gateway/events/feed_http.h"

#include "base/check.h"
#include "gateway/events/feed.h"
#include "gateway/events/feed_url.h"
#include "gateway/session/exchange.h"
#include "gateway/session/route.h"

static const char AGAIN[] = "retry: 2000\n\n";

bool stream_ask_again(struct session *session, const struct http_message *request)
{
    if (!text_equal(request->method, TEXT("GET")) ||
        !text_equal(request->path, TEXT("/v1/events")) ||
        !http_accepts(request->accept, "text/event-stream")) {
        return false;
    }
    struct http_response response = {
        .status = 200, .content_type = "text/event-stream", .body = text_of(AGAIN)};
    session_respond(session, &response);
    return true;
}

void stream_request(struct session *session, const struct http_message *request)
{
    struct buffer message;
    buffer_init(&message, FEED_URL_MESSAGE_BYTES_MAX);
    session->stream_form =
        http_accepts(request->accept, "text/event-stream") ? STREAM_EVENTS : STREAM_LINES;
    if (!feed_url_message(request, &message)) {
        session_end(session, WEBSOCKET_INTERNAL, "out of memory");
    } else {
        exchange_begin(session,
                       (struct text){.data = (const char *)message.data, .size = message.size});
    }
    buffer_deinit(&message);
}

/* ---- the answer ----------------------------------------------------------------------------- */

static void stream_refuse(struct session *session, struct text json)
{
    const struct code_info *info = code_info(session->refused_code);
    const bool again = info != NULL && info->retryable == YES;
    const uint16_t status = session->unauthorized                          ? 401
                            : again                                        ? 503
                            : session->refused_code == CODE_CURSOR_FOREIGN ? 409
                                                                           : 400;
    struct http_response response = {.status = status,
                                     .content_type = "application/json",
                                     .retry_after_s = again ? 1 : 0,
                                     .body = json};
    session->stream_form = STREAM_NONE;
    /* A stream has one subscription, so the limit that it meets is that of the node. */
    const bool is_full = session->refused_code == CODE_TOO_MANY_SUBSCRIPTIONS;
    if ((!again && !is_full) || !stream_ask_again(session, http_message(session->http))) {
        session_respond(session, &response);
    }
}

void stream_answer(struct session *session, struct text json)
{
    if (session->feeds_count == 0) {
        stream_refuse(session, json);
        return;
    }
    char cursor[EVENT_CURSOR_BYTES];
    const struct feed *feed = CONTAINER_OF(session->feeds.next, struct feed, node);
    const bool browser = session->stream_form == STREAM_EVENTS;
    struct http_response response = {.status = 200,
                                     .content_type =
                                         browser ? "text/event-stream" : "application/x-ndjson",
                                     .unending = true};
    session_stream(session, &response);
    session->pinged_ms = session->worker->now_ms;
    if (browser) {
        /* A break before the first event loses nothing: it comes back with this. */
        event_cursor_format(&feed->after, cursor);
        write_format(&session->output, "id: %s\n\n", cursor);
    }
}
