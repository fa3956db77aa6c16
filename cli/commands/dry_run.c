/* Sends payments to payment.simulate, and prints the predictions. */
#include "cli/commands/dry_run.h"

#include "cli/commands/verbs.h"
#include "cli/console/amount.h"
#include "cli/console/table.h"

static const struct value *first_of(const struct value *object, const char *name)
{
    const struct value *array = member(object, name);
    return array == NULL ? NULL : value_first(array);
}

/* `items` are JSON objects with commas between them. */
static enum client_exit simulate(struct console *console, bool atomic, const struct buffer *items,
                                 struct reply *reply)
{
    const enum client_exit end = console_currencies(console); /* a later call would drop `reply` */
    struct json_writer writer = console_params(console);
    json_field_string(&writer, "mode", atomic ? "atomic" : "independent");
    json_key(&writer, "items");
    json_array_open(&writer);
    json_raw(&writer, (struct text){(const char *)items->data, items->size});
    json_array_close(&writer);
    json_object_close(&writer);
    return end == CLIENT_DONE ? console_call(console, "payment.simulate", reply) : end;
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
    for (const struct value *leg = first_of(result, "legs"); leg != NULL; leg = value_next(leg)) {
        char text[AMOUNT_TEXT_BYTES];
        uint8_t scale = 0;
        (void)console_scale(console, member_text(leg, "currency"), &scale);
        const struct text accounts[] = {member_text(leg, "debit"), member_text(leg, "credit")};
        table_cell(&table, accounts[0]);
        table_cell(&table, accounts[1]);
        table_string(&table, member_amount(leg, "amount", scale, text));
        table_cell(&table, member_text(leg, "currency"));
        for (size_t i = 0; i < 2; i++) {
            const struct value *row = first_of(result, "balances");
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
    const enum client_exit end = simulate(console, false, &item, &reply);
    buffer_deinit(&item);
    if (end != CLIENT_DONE) {
        return end;
    }
    const struct value *result = first_of(reply.result, "results");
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
    return end_of(result);
}

/* ---- files ---------------------------------------------------------------------------------- */

struct dry_batch {
    const struct batch_run *run;
    struct table table;
    struct buffer json;
    uint32_t accepted, accepted_before, pending, refused;
};

/* The id that the real command would use: the line's newest attempt, with --again one more. */
static enum client_exit try_find(const struct batch_run *run, const struct batch_item *item,
                                 struct batch_try *try)
{
    *try = (struct batch_try){item->number, item->old ? BATCH_ATTEMPT_OLD : 0};
    struct batch_try next = *try;
    for (uint32_t i = 0; item->derived && i < CLIENT_ATTEMPTS_MAX; i++, next.attempt++) {
        char id[UUID_TEXT_BYTES];
        const struct uuid uuid = batch_item_id(item, next);
        struct reply reply;
        enum call_end sent = CALL_REFUSED;
        uuid_format(&uuid, id);
        struct json_writer writer = console_params(run->console);
        json_field_string(&writer, "id", id);
        json_object_close(&writer);
        const enum client_exit end = console_send(run->console, "payment.get", &sent, &reply);
        if (end != CLIENT_DONE) {
            return end;
        }
        if (sent == CALL_REFUSED && text_equal(reply.code, TEXT("not_found"))) {
            *try = run->again ? next : *try;
            break;
        }
        if (sent != CALL_DONE) {
            return console_end(run->console, sent, &reply);
        }
        *try = next;
        const struct value *data = member(member(reply.result, "error"), "data");
        if (data == NULL || member(data, "by") != NULL) { /* accepted, or rejected by a person */
            break;
        }
    }
    return CLIENT_DONE;
}

static void line_add(struct dry_batch *dry, uint64_t line, const struct value *result)
{
    const enum client_exit end = end_of(result);
    const bool before = member_boolean(result, "replayed");
    const struct text source = value_source(result);
    *(end == CLIENT_REFUSED   ? &dry->refused
      : end == CLIENT_PENDING ? &dry->pending
      : before                ? &dry->accepted_before
                              : &dry->accepted) += 1;
    if (dry->run->console->json && source.size > 1) {
        write_format(&dry->json, "%s\n{\"line\":%llu,", dry->json.size > 0 ? "," : "",
                     (unsigned long long)line);
        write_bytes(&dry->json, source.data + 1, source.size - 1);
    }
    const struct text code = member_text(member(member(result, "error"), "data"), "code");
    if (end != CLIENT_DONE && !text_equal(code, TEXT("batch_aborted"))) {
        char text[REFUSAL_TEXT_BYTES];
        (void)snprintf(text, sizeof(text), "%llu", (unsigned long long)line);
        table_string(&dry->table, text);
        table_cell(&dry->table, before && end == CLIENT_REFUSED ? TEXT("refused before")
                                                                : member_text(result, "would"));
        table_cell(&dry->table, code);
        table_string(&dry->table, reason_of(dry->run->console, result, text));
    }
}

static enum client_exit part_simulate(struct dry_batch *dry, uint32_t first, uint32_t end_index)
{
    const struct batch_run *run = dry->run;
    struct buffer items;
    struct reply reply;
    enum client_exit end = CLIENT_DONE;
    buffer_init(&items, MESSAGE_BYTES_MAX);
    for (uint32_t i = first; i < end_index && end == CLIENT_DONE; i++) {
        const struct batch_item item = batch_file_item(run->file, i);
        struct batch_try try;
        end = try_find(run, &item, &try);
        write_bytes(&items, ",", i > first ? 1 : 0);
        batch_item_write(run->file, &item, try, &items);
    }
    end = end == CLIENT_DONE ? simulate(run->console, run->atomic, &items, &reply) : end;
    buffer_deinit(&items);
    const struct value *result = end == CLIENT_DONE ? first_of(reply.result, "results") : NULL;
    for (uint32_t i = first; i < end_index && result != NULL; i++, result = value_next(result)) {
        line_add(dry, batch_file_item(run->file, i).line, result);
    }
    return end;
}

enum client_exit dry_run_batch(const struct batch_run *run)
{
    struct console *console = run->console;
    const uint32_t count = run->file->items_count;
    const bool whole = count <= SIMULATE_ITEMS_MAX;
    struct dry_batch dry = {.run = run};
    enum client_exit end = CLIENT_DONE;
    table_init(&dry.table, ">line|would be|code|message");
    buffer_init(&dry.json, CLIENT_FILE_BYTES_MAX);
    for (uint32_t first = 0; first < count && end == CLIENT_DONE; first += SIMULATE_ITEMS_MAX) {
        const uint32_t next = first + SIMULATE_ITEMS_MAX;
        end = part_simulate(&dry, first, next < count ? next : count);
    }
    if (end == CLIENT_DONE && console->json) {
        (void)fprintf(console->out, "{\"results\":[%.*s\n],\"in_parts\":%s}\n", (int)dry.json.size,
                      (const char *)dry.json.data, whole ? "false" : "true");
    } else if (end == CLIENT_DONE) {
        if (dry.refused + dry.pending > 0) {
            table_print(&dry.table, console->out);
        }
        (void)fprintf(console->out,
                      "dry run: %u would be accepted, %u accepted before, %u pending, %u refused\n",
                      dry.accepted, dry.accepted_before, dry.pending, dry.refused);
    }
    if (end == CLIENT_DONE && !whole) {
        (void)fflush(console->out);
        (void)fprintf(console->errors,
                      "warning: the file was checked in parts of %d lines, each against the "
                      "current balances and limits. The whole file can have another outcome\n",
                      SIMULATE_ITEMS_MAX);
    }
    table_deinit(&dry.table);
    buffer_deinit(&dry.json);
    return end != CLIENT_DONE ? end
           : dry.refused > 0  ? CLIENT_REFUSED
           : !whole           ? CLIENT_UNKNOWN
           : dry.pending > 0  ? CLIENT_PENDING
                              : CLIENT_DONE;
}
