/* Events as JSON: a payment as payment.get shows it, all others by the fields of their command. */
#include "gateway/methods/params.h"
#include "gateway/render/render_parts.h"
#include "ledger/api/event.h"

static void cursor_field(struct json_writer *writer, const struct event_cursor *cursor)
{
    char text[EVENT_CURSOR_BYTES];
    event_cursor_format(cursor, text);
    json_field_string(writer, "cursor", text);
}

void event_write(struct json_writer *writer, const struct event_shown *event)
{
    const struct event_cursor cursor = event_cursor_of(event->seq, event->time_ns, event->code);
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
    struct event_cursor cursor;
    json_key(writer, "events");
    json_array_open(writer);
    for (uint32_t i = 0; i < head->count; i++) {
        json_object_open(writer);
        if (!found_copy(writer, reader) || !takers_read(reader)) {
            return false;
        }
        json_object_close(writer);
    }
    json_array_close(writer);
    if (!event_cursor_read(reader, &cursor)) {
        return false;
    }
    const bool end = query->oldest_first ? head->cursor >= head->seq : head->cursor == 0;
    if (end && !query->oldest_first) {
        json_key(writer, "cursor");
        json_null(writer);
    } else {
        cursor_field(writer, &cursor);
    }
    json_field_boolean(writer, "end", end);
    return true;
}
