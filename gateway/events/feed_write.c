/* Notifications, lines and server-sent events. */
#include "gateway/events/feed_write.h"

#include "base/check.h"
#include "gateway/render/render_parts.h"

#include <string.h>

static void buffer_text(struct buffer *out, struct text text)
{
    write_bytes(out, text.data, text.size);
}

struct text feed_event_render(struct gateway_worker *worker, const struct event_shown *event)
{
    buffer_clear(&worker->reply);
    struct json_writer writer = json_writer_of(&worker->reply);
    event_write(&writer, event);
    return worker->reply.failed ? TEXT("") : text_in(&worker->reply);
}

/* {"jsonrpc":"2.0","method":...,"params":{"subscription":1, and these members }} */
static void notify(struct feed *feed, const char *method, struct text members)
{
    struct session *session = feed->session;
    struct buffer *notice = &session->worker->notice;
    buffer_clear(notice);
    write_format(notice, "{\"jsonrpc\":\"2.0\",\"method\":\"%s\",\"params\":{\"subscription\":%u,",
                 method, (unsigned)feed->number);
    buffer_text(notice, members);
    buffer_text(notice, TEXT("}}"));
    if (notice->failed) {
        session_end(session, WEBSOCKET_INTERNAL, "out of memory");
        return;
    }
    websocket_write_text(session->websocket, text_in(notice), &session->output);
    session_dirty(session);
}

/*
 * Some readers of lines also end one at these characters (Unicode 15, section 5.8). In JSON they
 * stand only inside strings, where an escape means the same.
 */
static void line_write(struct buffer *out, struct text json)
{
    static const struct {
        const char *utf8, *escape;
    } ends[] = {{"\xc2\x85", "\\u0085"}, {"\xe2\x80\xa8", "\\u2028"}, {"\xe2\x80\xa9", "\\u2029"}};
    size_t begin = 0;
    for (size_t at = 0; at < json.size; at++) {
        for (size_t i = 0; (uint8_t)json.data[at] >= 0xc2 && i < sizeof ends / sizeof *ends; i++) {
            const struct text end = text_of(ends[i].utf8);
            if (end.size <= json.size - at && memcmp(json.data + at, end.data, end.size) == 0) {
                write_bytes(out, json.data + begin, at - begin);
                buffer_text(out, text_of(ends[i].escape));
                begin = at + end.size;
            }
        }
    }
    write_bytes(out, json.data + begin, json.size - begin);
}

void feed_event_write(struct feed *feed, const struct event_cursor *cursor, struct text members)
{
    struct session *session = feed->session;
    if (members.size == 0) {
        session_cut(session, STATUS_NO_MEMORY); /* no later event may follow the missing one */
        return;
    }
    feed->unready = false;
    session_asks(session); /* who is told something does not hold its place for nothing */
    if (session->state == SESSION_WEBSOCKET) {
        notify(feed, "event", members);
        return;
    }
    if (session->state != SESSION_STREAMING) {
        return; /* it is on its way out */
    }
    if (session->stream_form == STREAM_EVENTS) {
        char id[EVENT_CURSOR_BYTES];
        event_cursor_format(cursor, id);
        write_format(&session->output, "id: %s\ndata: ", id);
    }
    buffer_text(&session->output, TEXT("{"));
    line_write(&session->output, members);
    buffer_text(&session->output,
                session->stream_form == STREAM_EVENTS ? TEXT("}\n\n") : TEXT("}\n"));
    session_dirty(session);
}

/*
 * HTTP has one way to send a reader to another node: the end. That waits for a second look, as an
 * election is no reason. A blank before the next line keeps a proxy from closing a quiet stream.
 */
static void stream_progress_write(struct feed *feed, const char *cursor, bool ready)
{
    struct session *session = feed->session;
    const struct gateway_worker *worker = session->worker;
    if (!ready && feed->unready) {
        session_finish(session);
    } else if (session->stream_form == STREAM_EVENTS) {
        write_format(&session->output, "id: %s\n\n", cursor);
    } else if (worker->now_ms - session->pinged_ms >= worker->times->ping_ms) {
        session->pinged_ms = worker->now_ms;
        write_u8(&session->output, ' ');
    }
    feed->unready = !ready;
    session_dirty(session);
}

void feed_progress_write(struct feed *feed)
{
    struct session *session = feed->session;
    const struct gateway_backend *backend = &session->worker->options->backend;
    struct cluster_status status = {0};
    char cursor[EVENT_CURSOR_BYTES];
    char members[96];
    backend->status(backend->data, &status);
    event_cursor_format(&feed->after, cursor);
    session_asks(session);
    if (session->state == SESSION_STREAMING) {
        stream_progress_write(feed, cursor, status.ready);
    }
    if (session->state == SESSION_WEBSOCKET) {
        (void)snprintf(members, sizeof members, "\"cursor\":\"%s\",\"ready\":%s", cursor,
                       status.ready ? "true" : "false");
        notify(feed, "progress", text_of(members));
    }
}

void feed_ended_write(struct feed *feed, enum code code)
{
    struct session *session = feed->session;
    char cursor[EVENT_CURSOR_BYTES];
    char members[96];
    if (session->state == SESSION_STREAMING) {
        session_finish(session);
    }
    if (session->state == SESSION_WEBSOCKET) {
        event_cursor_format(&feed->after, cursor);
        (void)snprintf(members, sizeof members, "\"cursor\":\"%s\",\"code\":\"%s\"", cursor,
                       code_info(code)->name);
        notify(feed, "ended", text_of(members));
    }
}
