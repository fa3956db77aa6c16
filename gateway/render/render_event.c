/* Events as JSON: a payment as payment.get shows it, all others by the fields of their command. */
#include "gateway/methods/params.h"
#include "gateway/render/render_parts.h"
#include "ledger/api/event.h"

static struct event_cursor cursor_behind(const struct event_shown *event)
{
    return event_cursor_of(event->seq, event->time_ns, event->code);
}

static void cursor_field(struct json_writer *writer, const struct event_cursor *cursor)
{
    char text[EVENT_CURSOR_BYTES];
    event_cursor_format(cursor, text);
    json_field_string(writer, "cursor", text);
}

void event_write(struct json_writer *writer, const struct event_shown *event)
{
    const struct event_cursor cursor = cursor_behind(event);
    cursor_field(writer, &cursor);
    json_field_string(writer, "type", event_type_name(event->type));
    if (event_is_payment(event->type)) {
        payment_write_then(writer, &event->payment, event->holds ? event->held : NULL);
        return;
    }
    command_fields_write(writer, &event->command, true);
    if (event->command.kind == COMMAND_USER_CREATE && !event->command.user_create.has_role) {
        /* Who reads the feed must not have to know a default to see that this user may pay. */
        json_field_string(writer, "role", role_names[ROLE_DEFAULT]);
    }
    by_write(writer, &event->by);
    position_write(writer, &(struct position_shown){
                               .seq = event->seq, .term = event->term, .time_ns = event->time_ns});
}

void subscription_write(struct json_writer *writer, uint32_t number,
                        const struct event_cursor *cursor)
{
    json_field_unsigned(writer, "subscription", number);
    cursor_field(writer, cursor);
}

/* Which filter took it: there is one. */
static bool takers_read(struct reader *reader)
{
    return read_varint(reader) == 1 && read_varint(reader) == 0 && !reader->failed;
}

bool events_write(struct json_writer *writer, const struct query *query,
                  const struct answer_head *head, struct reader *reader)
{
    const size_t begin = writer->out->size;
    struct event_cursor cursor = {0};
    struct event_shown event;
    uint32_t shown = 0;
    json_key(writer, "events");
    json_array_open(writer);
    while (shown < head->count && writer->out->size - begin < LIST_BYTES_MAX) {
        if (event_shown_read(reader, &event) != STATUS_OK || !takers_read(reader)) {
            return false;
        }
        json_object_open(writer);
        event_write(writer, &event);
        json_object_close(writer);
        cursor = cursor_behind(&event);
        shown++;
    }
    json_array_close(writer);
    const bool cut = shown < head->count;
    if (cut) {
        *reader = reader_of(NULL, 0);
    } else if (!event_cursor_read(reader, &cursor)) {
        return false;
    }
    const bool end = !cut && (query->oldest_first ? head->cursor >= head->seq : head->cursor == 0);
    if (end && !query->oldest_first) {
        json_key(writer, "cursor");
        json_null(writer);
    } else {
        cursor_field(writer, &cursor);
    }
    json_field_boolean(writer, "end", end);
    return true;
}
