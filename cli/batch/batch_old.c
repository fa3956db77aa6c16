#include "cli/batch/batch_old.h"

#include "base/check.h"
#include "base/system/progress.h"
#include "base/text/csv.h"
#include "cli/rpc/ask.h"
#include "cli/rpc/identifier.h"

struct lookup {
    struct batch_old *old;
    int64_t seq; /* of a state that has every acknowledged payment */
    struct progress progress;
};

static struct batch_old_line *lines_of(const struct batch_old *old)
{
    return (struct batch_old_line *)(void *)old->lines.data;
}

static size_t lines_count(const struct batch_old *old)
{
    return old->lines.size / sizeof(struct batch_old_line);
}

static void lines_derive(struct batch_old *old)
{
    struct batch_old_line line = {.line = 0};
    struct text rest = old->bytes;
    buffer_init(&old->lines, CLIENT_FILE_BYTES_MAX);
    while (rest.size > 0) {
        const struct text text = csv_line_take(&rest);
        line.line += 1;
        if (text.size > 0) {
            line.id = identifier_by_line(old->name, line.line, text);
            write_bytes(&old->lines, &line, sizeof(line));
        }
    }
}

static void request_write(void *data, uint64_t number, struct buffer *params)
{
    const struct lookup *lookup = data;
    char id[UUID_TEXT_BYTES];
    uuid_format(&lines_of(lookup->old)[number].id, id);
    write_format(params, "{\"id\":\"%s\",\"min_seq\":%lld}", id, (long long)lookup->seq);
}

static bool response_read(void *data, uint64_t number, const struct reply *reply)
{
    struct lookup *lookup = data;
    struct batch_old *old = lookup->old;
    progress_show(&lookup->progress, number);
    if (reply->result != NULL) {
        lines_of(old)[number].found = true;
        lines_of(old)[number].posted = member(reply->result, "error") == NULL;
        old->found_count += 1;
    } else if (old->end == CLIENT_DONE && !text_equal(reply->code, TEXT("not_found"))) {
        progress_clear(&lookup->progress);
        old->end = console_end(old->console, CALL_REFUSED, reply);
    }
    return old->end == CLIENT_DONE;
}

static void lines_look_up(struct batch_old *old)
{
    struct console *console = old->console;
    struct reply reply;
    old->end = console_position(console, &reply);
    if (old->end != CLIENT_DONE) {
        return;
    }
    struct lookup lookup = {.old = old,
                            .seq = member_integer(reply.result, "seq"),
                            .progress = progress_begin("checking", lines_count(old), "lines")};
    const struct ask ask = {.caller = console_caller(console),
                            .method = "payment.get",
                            .count = lines_count(old),
                            .write = request_write,
                            .answer = response_read,
                            .data = &lookup};
    const enum call_end asked = ask_run(&ask);
    progress_clear(&lookup.progress);
    if (asked != CALL_DONE && old->end == CLIENT_DONE) {
        old->end = console_end(console, CALL_UNREACHABLE, &reply);
    }
}

enum status batch_old_find(struct batch_old *old)
{
    if (!old->looked) {
        old->looked = true;
        lines_derive(old);
        if (old->lines.failed) {
            old->end = console_fail(old->console, "the file has too many lines");
        } else if (lines_count(old) > 0) {
            lines_look_up(old);
        }
    }
    if (old->end != CLIENT_DONE) {
        return STATUS_AGAIN;
    }
    return old->found_count > 0 ? STATUS_OK : STATUS_NOT_FOUND;
}

void batch_old_mark(const struct batch_old *old, struct batch_file *file)
{
    struct batch_item *items = (struct batch_item *)(void *)file->items.data;
    const struct batch_old_line *line = lines_of(old);
    for (uint32_t i = 0; i < file->items_count; i++) {
        while (line->line < items[i].line) {
            line += 1;
            assert(line < lines_of(old) + lines_count(old));
        }
        items[i].old = items[i].derived && line->found;
        items[i].old_paid = items[i].old && line->posted;
        items[i].old_id = line->id;
    }
}

void batch_old_deinit(struct batch_old *old)
{
    buffer_deinit(&old->lines);
}
