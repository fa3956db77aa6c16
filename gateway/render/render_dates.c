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
    const size_t begin = writer->out->size;
    struct line_shown line = {0};
    uint32_t shown = 0;
    json_key(writer, "lines");
    json_array_open(writer);
    for (; shown < head->count && writer->out->size - begin < LIST_BYTES_MAX; shown++) {
        if (line_shown_read(reader, &line) != STATUS_OK) {
            return false;
        }
        json_object_open(writer);
        line_json(writer, &line);
        json_object_close(writer);
    }
    json_array_close(writer);
    const bool cut = shown < head->count;
    const uint32_t slot = cut ? date_slot(line.effective_ns) : read_u32(reader);
    const uint64_t seq = cut ? line.seq : read_u64(reader);
    char cursor[CURSOR_BYTES];
    (void)snprintf(cursor, sizeof(cursor), "%u-%llu-%llu", slot, (unsigned long long)seq,
                   (unsigned long long)head->seq);
    json_key(writer, "cursor");
    if (cut || head->cursor != 0) {
        json_string(writer, cursor);
    } else {
        json_null(writer);
    }
    if (cut) {
        *reader = reader_of(NULL, 0);
    }
    return !reader->failed;
}
