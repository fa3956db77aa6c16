/* The period settings, and the lines of a statement by effective time, as JSON. */
#include "gateway/render/render_parts.h"
#include "ledger/dates/dates.h"

#include <stdio.h>

enum { CURSOR_BYTES = 64 };

bool period_render(struct json_writer *writer, struct reader *reader)
{
    struct period_settings settings;
    if (!period_settings_read(reader, &settings)) {
        return false;
    }
    period_json(writer, &settings);
    return true;
}

bool effective_lines_write(struct json_writer *writer, const struct answer_head *head,
                           struct reader *reader)
{
    if (!found_array_copy(writer, "lines", head->count, reader)) {
        return false;
    }
    const uint32_t slot = read_u32(reader);
    const uint64_t seq = read_u64(reader);
    char cursor[CURSOR_BYTES];
    (void)snprintf(cursor, sizeof(cursor), "%u-%llu-%llu", slot, (unsigned long long)seq,
                   (unsigned long long)head->seq);
    json_key(writer, "cursor");
    if (head->cursor != 0) {
        json_string(writer, cursor);
    } else {
        json_null(writer);
    }
    return !reader->failed;
}
