/*
 * events [--follow]: what happened, a JSON object a line, for people and for pipes. It keeps no
 * cursor: what is in a pipe is not delivered, and only the reader knows how far it came.
 */
#include "base/check.h"
#include "base/system/clock.h"
#include "cli/commands/rule_check.h"
#include "cli/commands/verbs.h"
#include "cli/console/escape.h"
#include "cli/console/point.h"

#include <string.h>

enum { LAST_EVENTS = 20, CURSOR_BYTES_MAX = 256 };

struct events {
    struct buffer filter; /* the members that each request has, without the last comma */
    struct buffer span;   /* and those that it has until there is a cursor */
    bool from_given;
    bool follow;
    uint64_t left;                 /* events that are still wanted */
    char cursor[CURSOR_BYTES_MAX]; /* "": none yet */
};

/* ---- the options ---------------------------------------------------------------------------- */

static void list_write(struct console *console, struct json_writer *writer, const char *option,
                       const char *field)
{
    if (!args_has(&console->args, option)) {
        return;
    }
    json_key(writer, field);
    json_array_open(writer);
    const char *value = NULL;
    for (uint32_t i = 0; (value = args_value(&console->args, option, i)) != NULL; i++) {
        json_string(writer, value);
    }
    json_array_close(writer);
}

/* "2h" is two hours ago, by this machine's clock. */
static enum client_exit from_write(struct console *console, struct json_writer *writer)
{
    const char *from = args_value(&console->args, "--from", 0);
    uint64_t seconds = 0;
    if (from == NULL || !span_parse(from, &seconds)) {
        return point_option(console, writer, "--from", "from");
    }
    json_field_time(writer, "from", clock_wall_ns(clock_system()) - (int64_t)seconds * 1000000000);
    return CLIENT_DONE;
}

static enum client_exit events_read(struct console *console, struct events *events)
{
    char error[ARGS_ERROR_BYTES];
    const struct args *args = &console->args;
    const char *cursor = args_value(args, "--cursor", 0);
    events->follow = args_has(args, "--follow");
    if (cursor != NULL && cursor[0] != '\0') {
        if (strlen(cursor) >= sizeof(events->cursor)) {
            return console_usage(console, "--cursor %.60s: must be the `cursor` of an event",
                                 cursor);
        }
        (void)snprintf(events->cursor, sizeof(events->cursor), "%s", cursor);
    }
    if (events->follow && args_has(args, "--to")) {
        return console_usage(console, "--follow cannot be used with --to");
    }
    events->from_given = args_has(args, "--from") || events->cursor[0] != '\0';
    if (args_number(args, "--limit", events->from_given ? UINT64_MAX : LAST_EVENTS, 1, UINT32_MAX,
                    &events->left, error) != STATUS_OK) {
        return console_usage(console, "%s", error);
    }
    struct json_writer filter = json_writer_of(&events->filter);
    struct json_writer span = json_writer_of(&events->span);
    list_write(console, &filter, "--account", "accounts");
    list_write(console, &filter, "--type", "types");
    if (args_has(args, "--user")) {
        json_field_string(&filter, "user", args_value(args, "--user", 0));
    }
    enum client_exit end = from_write(console, &span);
    return end == CLIENT_DONE ? point_option(console, &span, "--to", "to") : end;
}

/* ---- pages ---------------------------------------------------------------------------------- */

static enum client_exit page_ask(struct console *console, const struct events *events,
                                 const char *order, bool wait, enum call_end *sent,
                                 struct reply *reply)
{
    struct json_writer writer = console_params(console);
    const struct buffer *const parts[] = {&events->filter, &events->span};
    for (size_t i = 0; i < ARRAY_COUNT(parts); i++) {
        if (parts[i]->size > 0) {
            json_raw(&writer, (struct text){(const char *)parts[i]->data, parts[i]->size});
        }
    }
    json_field_string(&writer, "order", order);
    json_field_unsigned(&writer, "limit",
                        events->left < LIST_ITEMS_MAX ? events->left : LIST_ITEMS_MAX);
    if (events->cursor[0] != '\0') {
        json_field_string(&writer, "cursor", events->cursor);
    }
    if (wait) {
        json_field_boolean(&writer, "wait", true);
    }
    json_object_close(&writer);
    return console_send(console, "event.list", sent, reply);
}

static void cursor_take(struct events *events, const struct value *result)
{
    const struct text cursor = member_text(result, "cursor");
    (void)snprintf(events->cursor, sizeof(events->cursor), "%.*s", (int)cursor.size, cursor.data);
}

static void event_print(struct console *console, struct text event)
{
    escape_json(console->out, event);
    (void)fputc('\n', console->out);
}

static void page_print(struct console *console, struct events *events, const struct value *result)
{
    for (const struct value *one = value_first(member(result, "events"));
         one != NULL && events->left > 0; one = value_next(one)) {
        event_print(console, value_source(one));
        events->left--;
    }
    cursor_take(events, result);
}

/* From where it was said on. With --follow a cluster that has answered once is waited for. */
static enum client_exit events_go_on(struct console *console, struct events *events)
{
    bool answered = false;
    bool end = false;
    while (events->left > 0 && (events->follow || !end) && !console_reader_gone(console->out)) {
        struct reply reply;
        enum call_end sent = CALL_DONE;
        const enum client_exit asked =
            page_ask(console, events, "oldest", events->follow && end, &sent, &reply);
        if (asked != CLIENT_DONE) {
            return asked;
        }
        const bool again = events->follow && answered && (sent != CALL_REFUSED || reply.retryable);
        if (sent != CALL_DONE && !again) {
            return console_end(console, sent, &reply);
        }
        if (sent == CALL_DONE) {
            answered = true;
            end = member_boolean(reply.result, "end");
            page_print(console, events, reply.result);
        } else {
            (void)fprintf(console->errors,
                          "no node is serving events; retrying\n"
                          "%s\n",
                          caller_reason(console->caller));
        }
        if (fflush(console->out) != 0) {
            break; /* main says so */
        }
    }
    return CLIENT_DONE;
}

/* The last events, in their order. */
static enum client_exit events_last(struct console *console, struct events *events)
{
    struct buffer rows; /* the newest first, each behind its size */
    struct buffer sizes;
    int64_t seq = -1;
    enum client_exit end = CLIENT_DONE;
    buffer_init(&rows, CLIENT_TABLE_BYTES_MAX);
    buffer_init(&sizes, CLIENT_TABLE_BYTES_MAX);
    do {
        struct reply reply;
        enum call_end sent = CALL_DONE;
        end = page_ask(console, events, "newest", false, &sent, &reply);
        end = end == CLIENT_DONE ? console_end(console, sent, &reply) : end;
        if (end != CLIENT_DONE) {
            break;
        }
        seq = seq < 0 ? member_integer(reply.result, "seq") : seq;
        for (const struct value *one = value_first(member(reply.result, "events")); one != NULL;
             one = value_next(one)) {
            const struct text source = value_source(one);
            write_bytes(&rows, source.data, source.size);
            write_u64(&sizes, source.size);
            events->left--;
        }
        cursor_take(events, reply.result);
    } while (events->cursor[0] != '\0' && events->left > 0 && !rows.failed && !sizes.failed);
    if (end == CLIENT_DONE && (rows.failed || sizes.failed)) {
        end = console_fail(console,
                           "the events are larger than %d bytes: request fewer with --limit N",
                           CLIENT_TABLE_BYTES_MAX);
    }
    size_t row = rows.size;
    for (size_t i = sizes.size; i > 0 && end == CLIENT_DONE; i -= sizeof(uint64_t)) {
        const size_t size = get_u64(sizes.data + i - sizeof(uint64_t));
        row -= size;
        event_print(console, (struct text){(const char *)rows.data + row, size});
    }
    buffer_deinit(&rows);
    buffer_deinit(&sizes);
    /* What comes next is what came after the state that the first page was read from. */
    struct json_writer span = json_writer_of(&events->span);
    buffer_clear(&events->span);
    json_field_signed(&span, "from", seq);
    events->cursor[0] = '\0';
    events->left = UINT64_MAX;
    return end;
}

enum client_exit events_run(struct console *console)
{
    struct events events = {.follow = false};
    buffer_init(&events.filter, MESSAGE_BYTES_MAX);
    buffer_init(&events.span, MESSAGE_BYTES_MAX);
    enum client_exit end = events_read(console, &events);
    if (events.follow) {
        console->options.notices = NULL; /* that nothing comes is no news */
    }
    end = end == CLIENT_DONE ? filters_note(console) : end;
    if (end == CLIENT_DONE && !events.from_given) {
        end = events_last(console, &events);
    }
    if (end == CLIENT_DONE && (events.from_given || events.follow)) {
        end = events_go_on(console, &events);
    }
    buffer_deinit(&events.filter);
    buffer_deinit(&events.span);
    return end;
}
