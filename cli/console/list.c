/* Prints lists page by page, until the limit or the end. */
#include "cli/console/list.h"

#include "base/check.h"
#include "base/text/amount.h"
#include "cli/console/escape.h"

#include <stdlib.h>
#include <string.h>

enum { CURSOR_BYTES_MAX = 256 };

/* What was read so far. */
struct progress {
    struct buffer rows; /* JSON, with commas between them */
    struct buffer head; /* the same: what stands beside them */
    uint64_t left;      /* rows that are still wanted */
    bool first_done;
    char cursor[CURSOR_BYTES_MAX]; /* where the next page begins; "": at the end */
    /* Of the first page: all rows are of states that are at least as new. */
    int64_t seq, term;
    char time[64];
};

static enum client_exit page_ask(struct console *console, const struct list *list,
                                 const struct progress *progress, struct reply *reply)
{
    struct json_writer writer = console_params(console);
    if (list->params.size > 0) {
        json_raw(&writer, list->params);
    }
    json_field_unsigned(&writer, "limit",
                        progress->left < LIST_ITEMS_MAX ? progress->left : LIST_ITEMS_MAX);
    if (progress->cursor[0] != '\0') {
        json_field_string(&writer, "cursor", progress->cursor);
    }
    enum client_exit end = console_read_mode(console, &writer);
    json_object_close(&writer);
    return end == CLIENT_DONE ? console_call(console, list->method, reply) : end;
}

/* Names and numbers beside the rows: the same on each page. */
static void head_take(struct progress *progress, const struct list *list,
                      const struct value *result)
{
    static const char *const own[] = {"cursor", "seq", "term", "time"};
    struct json_writer writer = json_writer_of(&progress->head);
    for (const struct value *one = value_first(result); one != NULL; one = value_next(one)) {
        bool known = strcmp(value_name(one), list->rows) == 0;
        for (size_t i = 0; i < ARRAY_COUNT(own); i++) {
            known = known || strcmp(value_name(one), own[i]) == 0;
        }
        if (known) {
            continue;
        }
        bool flag = false;
        json_key(&writer, value_name(one));
        if (value_kind(one) == VALUE_STRING) {
            json_text(&writer, value_text(one));
        } else if (value_boolean(one, &flag)) {
            json_boolean(&writer, flag);
        } else {
            json_raw(&writer, value_source(one).size > 0 ? value_source(one) : TEXT("null"));
        }
    }
    write_bytes(&progress->head, ",", progress->head.size > 0 ? 1 : 0);
}

static void page_take(struct console *console, const struct list *list, struct progress *progress,
                      const struct value *result)
{
    const bool json = console->json && !list->is_input;
    if (!progress->first_done && json) {
        head_take(progress, list, result);
    } else if (!progress->first_done && list->begin != NULL) {
        list->begin(list->data, result);
    }
    for (const struct value *row = value_first(member(result, list->rows)); row != NULL;
         row = value_next(row)) {
        progress->left -= progress->left > 0 ? 1 : 0;
        if (!json) {
            list->row(list->data, row);
            continue;
        }
        const struct text source = value_source(row);
        write_bytes(&progress->rows, ",", progress->rows.size > 0 ? 1 : 0);
        write_bytes(&progress->rows, source.data, source.size);
    }
    if (!progress->first_done) {
        const struct text time = member_text(result, "time");
        progress->first_done = true;
        progress->seq = member_integer(result, "seq");
        progress->term = member_integer(result, "term");
        (void)snprintf(progress->time, sizeof(progress->time), "%.*s", (int)time.size, time.data);
    }
}

/* One document, with the members of a single answer. */
static void list_print_json(FILE *out, const struct list *list, const struct progress *progress)
{
    struct buffer tail;
    buffer_init(&tail, MESSAGE_BYTES_MAX);
    struct json_writer writer = json_writer_of(&tail);
    json_object_open(&writer);
    json_key(&writer, "cursor");
    if (progress->cursor[0] != '\0') {
        json_string(&writer, progress->cursor);
    } else {
        json_null(&writer);
    }
    json_field_signed(&writer, "seq", progress->seq);
    json_field_signed(&writer, "term", progress->term);
    json_field_string(&writer, "time", progress->time);
    json_object_close(&writer);
    (void)fprintf(out, "{%.*s\"%s\":[", (int)progress->head.size, (const char *)progress->head.data,
                  list->rows);
    escape_json(out, (struct text){(const char *)progress->rows.data, progress->rows.size});
    (void)fprintf(out, "],%.*s\n", (int)tail.size - 1, (const char *)tail.data + 1);
    buffer_deinit(&tail);
}

static enum client_exit list_read(struct console *console, const struct list *list,
                                  struct progress *progress)
{
    do {
        struct reply reply;
        const uint64_t left = progress->left;
        enum client_exit end = page_ask(console, list, progress, &reply);
        if (end != CLIENT_DONE) {
            return end;
        }
        page_take(console, list, progress, reply.result);
        const struct text cursor = member_text(reply.result, "cursor");
        const bool again = cursor.size > 0 && text_equal(cursor, text_of(progress->cursor));
        if (cursor.size >= CURSOR_BYTES_MAX || (again && left == progress->left)) {
            return console_fail(console, "the node's response has no cursor to continue the list");
        }
        (void)snprintf(progress->cursor, CURSOR_BYTES_MAX, "%.*s", (int)cursor.size, cursor.data);
        if (progress->rows.failed) {
            return console_fail(
                console, "the list is larger than %d bytes: request fewer rows with --limit N",
                CLIENT_TABLE_BYTES_MAX);
        }
    } while (progress->cursor[0] != '\0' && progress->left > 0);
    return CLIENT_DONE;
}

enum client_exit list_run(struct console *console, const struct list *list)
{
    char error[ARGS_ERROR_BYTES];
    struct progress progress = {.left = 0};
    if (args_number(&console->args, "--limit", UINT64_MAX, 1, UINT32_MAX, &progress.left, error) !=
        STATUS_OK) {
        return console_usage(console, "%s", error);
    }
    buffer_init(&progress.rows, CLIENT_TABLE_BYTES_MAX);
    buffer_init(&progress.head, MESSAGE_BYTES_MAX);
    enum client_exit end = list_read(console, list, &progress);
    if (end == CLIENT_DONE && console->json && !list->is_input) {
        list_print_json(console->out, list, &progress);
    } else if (end == CLIENT_DONE && progress.cursor[0] != '\0') {
        (void)fprintf(console->errors, "more rows exist beyond --limit %s\n",
                      args_value(&console->args, "--limit", 0));
    }
    if (list->seq != NULL) {
        *list->seq = progress.seq;
    }
    buffer_deinit(&progress.rows);
    buffer_deinit(&progress.head);
    return end;
}

enum client_exit list_print(struct console *console, const struct list *list, struct table *table)
{
    const enum client_exit end = list_run(console, list);
    if (end == CLIENT_DONE && !console->json) {
        table_print(table, console->out);
    }
    table_deinit(table);
    return end;
}

uint8_t list_leg_cells(struct console *console, struct table *table, const struct value *leg,
                       i128 added)
{
    char amount[AMOUNT_TEXT_BYTES];
    uint8_t scale = 0;
    i128 minor = 0;
    (void)i128_parse(member_text(leg, "amount"), &minor);
    (void)console_scale(console, member_text(leg, "currency"), &scale);
    table_cell(table, member_text(leg, "debit"));
    table_cell(table, member_text(leg, "credit"));
    amount_format(minor + added, scale, amount);
    table_string(table, amount);
    table_cell(table, member_text(leg, "currency"));
    return scale;
}

void metadata_line(const struct value *payment, bool of_original, struct buffer *out)
{
    const char *erased = of_original ? "original_metadata_erased" : "metadata_erased";
    const struct value *metadata = member(payment, of_original ? "original_metadata" : "metadata");
    const struct text text = metadata != NULL                  ? value_source(metadata)
                             : member_boolean(payment, erased) ? TEXT("(erased)")
                                                               : TEXT("");
    for (size_t i = 0; i < text.size; i++) {
        write_u8(out, (uint8_t)text.data[i] < ' ' ? ' ' : (uint8_t)text.data[i]);
    }
}

void metadata_cell(struct table *table, const struct value *payment, bool of_original)
{
    struct buffer metadata;
    buffer_init(&metadata, METADATA_BYTES_MAX);
    metadata_line(payment, of_original, &metadata);
    char *escaped = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&escaped, &size);
    if (out != NULL) {
        escape_json(out, text_in(&metadata));
        (void)fclose(out);
    }
    table_string(table, escaped != NULL ? escaped : "(out of memory)");
    free(escaped);
    buffer_deinit(&metadata);
}
