/* Sends payments to payment.simulate, and prints the predictions. */
#include "cli/commands/dry_run.h"

#include "base/system/progress.h"
#include "base/text/amount.h"
#include "cli/commands/dry_run_parts.h"
#include "cli/commands/verbs.h"
#include "cli/console/escape.h"
#include "cli/console/list.h"

#include <stdlib.h>

/* `items` are JSON objects with commas between them. With `too_large`, that rejection is left to
 * the caller. */
static enum client_exit simulate(struct console *console, bool atomic, const struct buffer *items,
                                 struct reply *reply, bool *too_large)
{
    enum client_exit end = console_currencies(console); /* a later call would drop `reply` */
    struct json_writer writer = console_params(console);
    json_field_string(&writer, "mode", atomic ? "atomic" : "independent");
    json_key(&writer, "items");
    json_array_open(&writer);
    json_raw(&writer, (struct text){(const char *)items->data, items->size});
    json_array_close(&writer);
    json_object_close(&writer);
    enum call_end sent = CALL_REFUSED;
    end = end == CLIENT_DONE ? console_send(console, "payment.simulate", &sent, reply) : end;
    if (end == CLIENT_DONE && too_large != NULL && sent == CALL_REFUSED &&
        text_equal(reply->code, TEXT("batch_too_large"))) {
        *too_large = true;
        return CLIENT_REFUSED;
    }
    return end == CLIENT_DONE ? console_end(console, sent, reply) : end;
}

static enum client_exit end_of(const struct value *result)
{
    const struct text would = member_text(result, "would");
    return text_equal(would, TEXT("pending"))                   ? CLIENT_PENDING
           : would.size == 0 || member(result, "error") != NULL ? CLIENT_REFUSED
                                                                : CLIENT_DONE;
}

/* Why it would be refused, or whose approval it would need. */
static const char *reason_of(const struct console *console, const struct value *result,
                             char text[REFUSAL_TEXT_BYTES])
{
    const struct value *error = member(result, "error");
    if (error == NULL) {
        return approvals_text(result, text);
    }
    console_refusal(console, member_text(error, "message"), member(error, "data"), text);
    return text;
}

/* The legs, and the balances after all of them that the user may see. */
static void legs_print(struct console *console, const struct value *result)
{
    struct table table;
    table_init(&table, "from|to|>amount|currency|>from after|>to after");
    for (const struct value *leg = value_first(member(result, "legs")); leg != NULL;
         leg = value_next(leg)) {
        char text[AMOUNT_TEXT_BYTES];
        const uint8_t scale = list_leg_cells(console, &table, leg, 0);
        const struct text accounts[] = {member_text(leg, "debit"), member_text(leg, "credit")};
        for (size_t i = 0; i < 2; i++) {
            const struct value *row = value_first(member(result, "balances"));
            while (row != NULL && !text_equal(member_text(row, "account"), accounts[i])) {
                row = value_next(row);
            }
            table_string(&table, member_amount(row, "posted", scale, text));
        }
    }
    table_print(&table, console->out);
    table_deinit(&table);
}

enum client_exit dry_run_payment(struct console *console)
{
    struct buffer item;
    struct reply reply;
    buffer_init(&item, MESSAGE_BYTES_MAX);
    write_bytes(&item, console->params.data, console->params.size);
    const enum client_exit end = simulate(console, false, &item, &reply, NULL);
    buffer_deinit(&item);
    if (end != CLIENT_DONE) {
        return end;
    }
    const struct value *result = value_first(member(reply.result, "results"));
    if (!console_json(console, &reply)) {
        char text[REFUSAL_TEXT_BYTES];
        const struct text would = member_text(result, "would");
        const char *reason = reason_of(console, result, text);
        (void)fprintf(console->out, "dry run: %s %.*s%s%s\n",
                      member_boolean(result, "replayed") ? "this id is already" : "would be",
                      (int)would.size, would.data, reason[0] != '\0' ? ": " : "", reason);
        if (member(result, "legs") != NULL) {
            legs_print(console, result);
        }
    }
    return end_of(result) == CLIENT_DONE ? replay_end(console, result) : end_of(result);
}

/* ---- files ---------------------------------------------------------------------------------- */

enum line_fate { LINE_ACCEPTED, LINE_ACCEPTED_BEFORE, LINE_PENDING, LINE_REFUSED, LINE_FATES };

struct dry_batch {
    const struct batch_run *run;
    struct table table;
    struct buffer json;    /* the results */
    struct buffer overall; /* the same for refusals that only the whole file shows */
    uint8_t *fates;        /* enum line_fate of each line */
    struct dry_parts parts;
    bool too_large;     /* the last part had too many legs */
    uint64_t forbidden; /* the first line that the user may not simulate, but might pay; or 0 */
};

/* From a line's first id to the one that the real command would use: its newest attempt, with
 * --again one more. */
static enum client_exit try_find(const struct batch_run *run, const struct batch_item *item,
                                 struct batch_try *try)
{
    struct batch_try next = *try;
    for (uint32_t i = 0; item->derived && i < CLIENT_ATTEMPTS_MAX; i++, next.attempt++) {
        const struct uuid uuid = batch_item_id(item, next);
        struct reply reply;
        struct json_writer writer = console_params(run->console);
        json_field_uuid(&writer, "id", &uuid);
        json_object_close(&writer);
        const enum client_exit end = console_find(run->console, "payment.get", &reply);
        if (end != CLIENT_DONE) {
            return end;
        }
        if (reply.result == NULL) {
            *try = run->again ? next : *try;
            break;
        }
        *try = next;
        const struct value *data = member(member(reply.result, "error"), "data");
        if (data == NULL || member(data, "by") != NULL) { /* accepted, or rejected by a person */
            break;
        }
    }
    return CLIENT_DONE;
}

static void row_add(struct dry_batch *dry, uint32_t index, struct text would, struct text code,
                    const char *message)
{
    char line[U128_TEXT_BYTES];
    (void)u128_format(batch_file_item(dry->run->file, index).line, line);
    table_string(&dry->table, line);
    table_cell(&dry->table, would);
    table_cell(&dry->table, code);
    table_string(&dry->table, message);
}

static void line_add(struct dry_batch *dry, uint32_t index, const struct value *result)
{
    const enum client_exit end = end_of(result);
    const bool before = member_boolean(result, "replayed");
    const struct text source = value_source(result);
    dry->fates[index] = end == CLIENT_REFUSED   ? LINE_REFUSED
                        : end == CLIENT_PENDING ? LINE_PENDING
                        : before                ? LINE_ACCEPTED_BEFORE
                                                : LINE_ACCEPTED;
    if (dry->run->console->json && source.size > 1) {
        write_format(&dry->json, "%s\n{\"line\":%llu,", dry->json.size > 0 ? "," : "",
                     (unsigned long long)batch_file_item(dry->run->file, index).line);
        write_bytes(&dry->json, source.data + 1, source.size - 1);
    }
    const struct text code = member_text(member(member(result, "error"), "data"), "code");
    if (dry->forbidden == 0 && !before && text_equal(code, TEXT("not_allowed"))) {
        dry->forbidden = batch_file_item(dry->run->file, index).line;
    }
    if (end != CLIENT_DONE && !text_equal(code, TEXT("batch_aborted"))) {
        char text[REFUSAL_TEXT_BYTES];
        row_add(dry, index,
                before && end == CLIENT_REFUSED ? TEXT("refused before")
                                                : member_text(result, "would"),
                code, reason_of(dry->run->console, result, text));
    }
}

static void line_refuse(void *data, uint32_t index, const char *code, const char *message)
{
    struct dry_batch *dry = data;
    if (dry->fates[index] != LINE_REFUSED) {
        dry->fates[index] = LINE_REFUSED;
        row_add(dry, index, TEXT("refused"), text_of(code), message);
        write_format(&dry->overall, "%s\n{\"line\":%llu,\"code\":\"%s\"}",
                     dry->overall.size > 0 ? "," : "",
                     (unsigned long long)batch_file_item(dry->run->file, index).line, code);
    }
}

/* Without `finds` every line has its first id, which saves a request for each. */
static enum client_exit part_ask(struct dry_batch *dry, uint32_t first, uint32_t end_index,
                                 bool finds, const struct value **results)
{
    const struct batch_run *run = dry->run;
    bool *too_large = end_index - first > 1 ? &dry->too_large : NULL;
    struct buffer items;
    struct reply reply;
    enum client_exit end = CLIENT_DONE;
    buffer_init(&items, MESSAGE_BYTES_MAX);
    for (uint32_t i = first; i < end_index && end == CLIENT_DONE; i++) {
        const struct batch_item item = batch_file_item(run->file, i);
        struct batch_try try = {item.number, 0};
        end = finds ? try_find(run, &item, &try) : end;
        write_bytes(&items, ",", i > first ? 1 : 0);
        batch_item_write(run->file, &item, try, &items);
    }
    end = end == CLIENT_DONE ? simulate(run->console, run->atomic, &items, &reply, too_large) : end;
    buffer_deinit(&items);
    *results = end == CLIENT_DONE ? value_first(member(reply.result, "results")) : NULL;
    return end;
}

static enum client_exit part_simulate(struct dry_batch *dry, uint32_t first, uint32_t end_index)
{
    const struct value *result = NULL;
    enum client_exit end = part_ask(dry, first, end_index, false, &result);
    const struct value *refused = result;
    while (refused != NULL && end_of(refused) != CLIENT_REFUSED) {
        refused = value_next(refused);
    }
    end = refused != NULL ? part_ask(dry, first, end_index, true, &result) : end;
    for (uint32_t i = first; i < end_index && result != NULL; i++, result = value_next(result)) {
        line_add(dry, i, result);
        dry_parts_add(&dry->parts, i, result);
    }
    return end;
}

/* Refuses the lines that would replay a hold that has ended, or a raise of one. */
static enum client_exit holds_check(struct dry_batch *dry)
{
    struct console *console = dry->run->console;
    for (uint32_t i = 0; i < dry->run->file->items_count; i++) {
        const struct batch_item item = batch_file_item(dry->run->file, i);
        if (dry->fates[i] != LINE_ACCEPTED_BEFORE || !(item.is_hold || item.is_raise)) {
            continue;
        }
        struct reply reply;
        struct json_writer writer = console_params(console);
        json_field_uuid(&writer, "id", item.is_raise ? &item.original : &item.id);
        json_object_close(&writer);
        const enum client_exit end = console_call(console, "payment.get", &reply);
        if (end != CLIENT_DONE) {
            return end;
        }
        const char *message = batch_hold_ended(member_text(reply.result, "status"));
        if (message != NULL) {
            line_refuse(dry, i, "hold_ended", message);
        }
    }
    return CLIENT_DONE;
}

static enum client_exit lines_simulate(struct dry_batch *dry)
{
    const uint32_t count = dry->run->file->items_count;
    struct progress progress = progress_begin("checking", count, "lines");
    enum client_exit end = CLIENT_DONE;
    uint32_t lines = SIMULATE_ITEMS_MAX;
    for (uint32_t first = 0; first < count && end == CLIENT_DONE;) {
        lines = lines < count - first ? lines : count - first;
        progress_show(&progress, first);
        end = part_simulate(dry, first, first + lines);
        if (dry->too_large) { /* only the node knows the legs of a refund or a capture */
            dry->too_large = false;
            end = CLIENT_DONE;
            lines /= 2;
        } else {
            first += lines;
            dry->parts.count++;
        }
    }
    progress_clear(&progress);
    end = end == CLIENT_DONE ? holds_check(dry) : end;
    return end == CLIENT_DONE && dry->parts.count > 1 ? dry_parts_check(&dry->parts) : end;
}

static enum client_exit verdict_print(struct dry_batch *dry)
{
    struct console *console = dry->run->console;
    const uint32_t count = dry->run->file->items_count;
    const bool in_parts = dry->parts.count > 1;
    const bool certain = dry->forbidden == 0 && (!in_parts || dry->parts.doubt[0] == '\0');
    const bool doubts_refusals = dry->forbidden > 0 || (in_parts && dry->parts.doubts_refusals);
    uint32_t counts[LINE_FATES] = {0};
    for (uint32_t i = 0; i < count; i++) {
        counts[dry->fates[i]]++;
    }
    if (dry->run->atomic && counts[LINE_REFUSED] > 0) {
        counts[LINE_REFUSED] += counts[LINE_ACCEPTED];
        counts[LINE_ACCEPTED] = 0;
    }
    const bool all_in_doubt = dry->run->atomic && !certain && counts[LINE_ACCEPTED] > 0;
    if (console->json) {
        (void)fputs("{\"results\":[", console->out);
        escape_json(console->out, (struct text){(const char *)dry->json.data, dry->json.size});
        (void)fprintf(console->out,
                      "\n],\"in_parts\":%s,\"refused_overall\":[%.*s],\"certain\":%s}\n",
                      in_parts ? "true" : "false", (int)dry->overall.size,
                      (const char *)dry->overall.data, certain ? "true" : "false");
    } else {
        if (counts[LINE_REFUSED] + counts[LINE_PENDING] > 0) {
            table_print(&dry->table, console->out);
        }
        (void)fprintf(console->out,
                      "dry run: %u %s be accepted, %u accepted before, %u pending, %u refused\n",
                      counts[LINE_ACCEPTED], all_in_doubt ? "might" : "would",
                      counts[LINE_ACCEPTED_BEFORE], counts[LINE_PENDING], counts[LINE_REFUSED]);
    }
    (void)fflush(console->out);
    if (dry->forbidden > 0) {
        (void)console_fail(console,
                           "warning: the real run can differ: this key cannot simulate line %llu, "
                           "but might be allowed to pay it",
                           (unsigned long long)dry->forbidden);
    } else if (!certain) {
        (void)console_fail(
            console, "warning: the real run can differ: the file was checked in parts, and %s",
            dry->parts.doubt);
    }
    return counts[LINE_REFUSED] > 0 && !doubts_refusals ? CLIENT_REFUSED
           : !certain                                   ? CLIENT_UNKNOWN
           : counts[LINE_PENDING] > 0                   ? CLIENT_PENDING
                                                        : CLIENT_DONE;
}

enum client_exit dry_run_batch(const struct batch_run *run)
{
    const uint32_t count = run->file->items_count;
    if (run->atomic && count > BATCH_ITEMS_MAX) {
        return console_fail(run->console, BATCH_BEYOND_REQUEST, count, BATCH_ITEMS_MAX);
    }
    struct dry_batch dry = {.run = run,
                            .fates = calloc(count, sizeof(*dry.fates)),
                            .parts = {.run = run, .refuse = line_refuse, .data = &dry}};
    table_init(&dry.table, ">line|would be|code|message");
    buffer_init(&dry.json, CLIENT_FILE_BYTES_MAX);
    buffer_init(&dry.overall, CLIENT_FILE_BYTES_MAX);
    enum client_exit end = CLIENT_DONE;
    if (dry_parts_open(&dry.parts) && dry.fates != NULL) {
        end = lines_simulate(&dry);
        end = end == CLIENT_DONE ? verdict_print(&dry) : end;
    } else {
        end = console_fail(run->console, "out of memory");
    }
    dry_parts_close(&dry.parts);
    table_deinit(&dry.table);
    buffer_deinit(&dry.json);
    buffer_deinit(&dry.overall);
    free(dry.fates);
    return end;
}
