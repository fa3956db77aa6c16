#include "cli/batch/batch_dates.h"

#include "base/check.h"
#include "cli/console/books.h"
#include "cli/console/refund_dates.h"
#include "cli/rpc/ask.h"

#include <stdlib.h>
#include <string.h>

struct lookup {
    struct console *console;
    struct batch_file *file;
    struct zone zone;
    struct batch_item **items; /* whose attempt is looked up */
    uint32_t attempt;
    uint32_t recalled_count;
    enum client_exit end;
};

static void request_write(void *data, uint64_t number, struct buffer *params)
{
    const struct lookup *lookup = data;
    const struct batch_item *item = lookup->items[number];
    const struct uuid uuid = batch_item_id(item, (struct batch_try){item->number, lookup->attempt});
    char id[UUID_TEXT_BYTES];
    uuid_format(&uuid, id);
    write_format(params, "{\"id\":\"%s\",\"min_seq\":%lld}", id,
                 (long long)lookup->console->books.seq);
}

/* The item comes from a CSV line, so its JSON has no metadata, and a time of full length. */
static void effective_rewrite(struct batch_file *file, const struct batch_item *item)
{
    const struct text key = TEXT(",\"effective_at\":\"");
    char *at = memmem(file->json.data + item->offset, item->size, key.data, key.size);
    char time[TIME_TEXT_BYTES];
    assert(at != NULL && at[key.size + sizeof(time) - 1] == '"');
    time_format(item->effective_at_ns, time);
    memcpy(at + key.size, time, sizeof(time) - 1);
}

static bool response_read(void *data, uint64_t number, const struct reply *reply)
{
    struct lookup *lookup = data;
    struct batch_item *item = lookup->items[number];
    if (reply->result == NULL && lookup->end == CLIENT_DONE &&
        !text_equal(reply->code, TEXT("not_found"))) {
        lookup->end = console_end(lookup->console, CALL_REFUSED, reply);
    }
    /* A refused attempt passes on no time: a new attempt belongs in the present zone. */
    if (!item->derived || member(reply->result, "error") == NULL) {
        item->effective_is_local = false;
        if (books_date_recall(lookup->console, &lookup->zone, reply->result,
                              &item->effective_at_ns)) {
            effective_rewrite(lookup->file, item);
            lookup->recalled_count++;
        }
    }
    return lookup->end == CLIENT_DONE;
}

/* Looks up one attempt of each line whose time is not settled yet. False: there is no such line. */
static bool attempt_look_up(struct lookup *lookup)
{
    struct batch_item *items = (struct batch_item *)(void *)lookup->file->items.data;
    struct ask ask = {.caller = console_caller(lookup->console),
                      .method = "payment.get",
                      .write = request_write,
                      .answer = response_read,
                      .data = lookup};
    for (uint32_t i = 0; i < lookup->file->items_count; i++) {
        if (items[i].effective_is_local) {
            lookup->items[ask.count++] = &items[i];
        }
    }
    if (ask.count > 0 && ask_run(&ask) != CALL_DONE && lookup->end == CLIENT_DONE) {
        lookup->end = console_end(lookup->console, CALL_UNREACHABLE, NULL);
    }
    return ask.count > 0;
}

static enum client_exit dates_recall(struct console *console, struct batch_file *file)
{
    struct lookup lookup = {.console = console, .file = file};
    lookup.items = calloc(file->items_count, sizeof(struct batch_item *));
    lookup.end = lookup.items != NULL ? books_zone(console, &lookup.zone)
                                      : console_fail(console, "out of memory");
    while (lookup.items != NULL && lookup.end == CLIENT_DONE &&
           lookup.attempt < CLIENT_ATTEMPTS_MAX && attempt_look_up(&lookup)) {
        lookup.attempt++;
    }
    free(lookup.items);
    if (lookup.recalled_count > 0) {
        (void)fprintf(console->errors,
                      "note: lines that were first sent in another time zone keep their effective "
                      "times (%u)\n",
                      lookup.recalled_count);
    }
    return lookup.end;
}

enum client_exit batch_dates_check(struct console *console, struct batch_file *file)
{
    struct batch_item latest = {0};
    bool has_local = false;
    for (uint32_t i = 0; i < file->items_count; i++) {
        const struct batch_item item = batch_file_item(file, i);
        latest = item.effective_at_ns > latest.effective_at_ns ? item : latest;
        has_local = has_local || item.effective_is_local;
    }
    char line[sizeof("line ") + U128_TEXT_BYTES];
    (void)snprintf(line, sizeof(line), "line %llu", (unsigned long long)latest.line);
    const enum client_exit end = books_future_check(console, line, latest.effective_at_ns);
    return end == CLIENT_DONE && has_local && books_zone_changed(console)
               ? dates_recall(console, file)
               : end;
}

/* A dry run finds a sale of the same file only there. */
struct sale {
    struct uuid id; /* first, for id_compare */
    int64_t effective_at_ns;
};

static int id_compare(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct uuid));
}

void batch_refund_dates_warn(struct console *console, const struct batch_file *file)
{
    if (file->refunds_count == 0) {
        return;
    }
    const struct batch_item *items = (const struct batch_item *)(const void *)file->items.data;
    struct refund_date *refunds = calloc(file->refunds_count, sizeof(*refunds));
    struct sale *sales = calloc(file->items_count, sizeof(*sales));
    if (refunds != NULL && sales != NULL) {
        for (uint32_t i = 0; i < file->items_count; i++) {
            sales[i] = (struct sale){items[i].id, items[i].effective_at_ns};
        }
        qsort(sales, file->items_count, sizeof(*sales), id_compare);
        uint32_t count = 0;
        for (const struct batch_item *item = items; item < items + file->items_count; item++) {
            if (item->is_refund) {
                const struct sale *sale =
                    bsearch(&item->original, sales, file->items_count, sizeof(*sales), id_compare);
                refunds[count++] =
                    (struct refund_date){.original = item->original,
                                         .all_captures = item->all_captures,
                                         .sale_known = sale != NULL && !item->all_captures,
                                         .refund_ns = item->effective_at_ns,
                                         .sale_ns = sale != NULL ? sale->effective_at_ns : 0,
                                         .line = item->line};
            }
        }
        refund_dates_warn(console, refunds, count);
    }
    free(sales);
    free(refunds);
}
