/* The result of account.sum as JSON. */
#include "gateway/render/render_parts.h"
#include "ledger/api/sum.h"

#include <stdio.h>

static void side_write(struct json_writer *writer, const char *key, const struct sum_side *side,
                       const struct query *query)
{
    json_key(writer, key);
    json_object_open(writer);
    sums_json(writer, side, query);
    json_object_close(writer);
}

struct text sum_currency(const struct query *query)
{
    struct reader reader = reader_of(query->bytes.data, query->bytes.size);
    return read_text(&reader, CURRENCY_CODE_BYTES_MAX);
}

bool sum_result_write(struct json_writer *writer, const struct query *query,
                      const struct answer_head *head, struct reader *reader)
{
    const uint8_t scale = read_u8(reader);
    const struct reader bytes = *reader;
    struct sum sum;
    if (reader_left(reader) > SUM_BYTES_MAX || !sum_read(reader, &sum)) {
        return false;
    }
    json_object_open(writer);
    json_key(writer, "cursor");
    if (head->cursor != 0) {
        char cursor[2 * SUM_BYTES_MAX + 1] = "";
        for (size_t i = 0; i < reader_left(&bytes); i++) {
            (void)snprintf(cursor + 2 * i, 3, "%02x", bytes.at[i]);
        }
        json_string(writer, cursor);
    } else {
        json_null(writer);
        json_field_text(writer, "currency", sum_currency(query));
        json_field_unsigned(writer, "scale", scale);
        side_write(writer, "credit_normal", &sum.sides[0], query);
        side_write(writer, "debit_normal", &sum.sides[1], query);
        position_write(writer, &(struct position_shown){head->seq, head->term, head->time_ns});
    }
    provisional_write(writer, query, head);
    json_object_close(writer);
    return true;
}
