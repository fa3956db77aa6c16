#include "cli/console/refund_dates.h"

#include "cli/console/books.h"
#include "cli/rpc/ask.h"

enum { CURSOR_BYTES_MAX = 256 };

static void request_write(void *data, uint64_t number, struct buffer *params)
{
    const struct refund_date *refund = (const struct refund_date *)data + number;
    char id[UUID_TEXT_BYTES];
    uuid_format(&refund->original, id);
    write_format(params, "{\"%s\":\"%s\"}", refund->all_captures ? "original" : "id", id);
}

/* Takes a sale or a page of captures. *earliest_ns is the earliest sale of the pages so far. */
static void result_take(struct refund_date *refund, const struct value *result,
                        int64_t *earliest_ns)
{
    const bool is_list = refund->all_captures;
    for (const struct value *sale = is_list ? value_first(member(result, "payments")) : result;
         sale != NULL; sale = is_list ? value_next(sale) : NULL) {
        const char *field = member(sale, "effective_at") != NULL ? "effective_at" : "time";
        int64_t time_ns = 0;
        if (text_equal(member_text(sale, "status"), TEXT("posted")) &&
            !text_equal(member_text(sale, "kind"), TEXT("refund")) &&
            time_parse(member_text(sale, field), &time_ns) && time_ns < *earliest_ns) {
            refund->sale_ns = *earliest_ns = time_ns;
            refund->sale_known = true;
        }
    }
}

static bool response_read(void *data, uint64_t number, const struct reply *reply)
{
    struct refund_date *refund = (struct refund_date *)data + number;
    int64_t earliest_ns = INT64_MAX;
    refund->has_pages = member_text(reply->result, "cursor").size > 0;
    result_take(refund, reply->result, &earliest_ns);
    return true;
}

static bool pages_read(struct caller *caller, struct refund_date *refund)
{
    char cursor[CURSOR_BYTES_MAX] = "";
    int64_t earliest_ns = INT64_MAX;
    bool is_read = true;
    struct buffer params;
    buffer_init(&params, MESSAGE_BYTES_MAX);
    do {
        struct reply reply;
        buffer_clear(&params);
        struct json_writer writer = json_writer_of(&params);
        json_object_open(&writer);
        json_field_uuid(&writer, "original", &refund->original);
        json_field_unsigned(&writer, "limit", LIST_ITEMS_MAX);
        if (cursor[0] != '\0') {
            json_field_string(&writer, "cursor", cursor);
        }
        json_object_close(&writer);
        const struct text text = {(const char *)params.data, params.size};
        is_read = !params.failed && caller_call(caller, "payment.list", text, &reply) == CALL_DONE;
        const struct value *page = is_read ? reply.result : NULL;
        const struct text next = member_text(page, "cursor");
        result_take(refund, page, &earliest_ns);
        (void)snprintf(cursor, sizeof(cursor), "%.*s", (int)next.size, next.data);
    } while (cursor[0] != '\0');
    buffer_deinit(&params);
    return is_read;
}

/* Ledger time is read last, so that no undated sale is later than *now_ns. */
static bool sales_read(struct caller *caller, struct refund_date *refunds, uint32_t count,
                       int64_t *now_ns)
{
    struct ask ask = {.caller = caller, .write = request_write, .answer = response_read};
    for (uint32_t begin = 0, end = 0; begin < count; begin = end) {
        while (end < count && refunds[end].all_captures == refunds[begin].all_captures) {
            end++;
        }
        ask.method = refunds[begin].all_captures ? "payment.list" : "payment.get";
        ask.data = &refunds[begin];
        ask.count = end - begin;
        if (ask_run(&ask) != CALL_DONE) {
            return false;
        }
    }
    for (struct refund_date *refund = refunds; refund < refunds + count; refund++) {
        if (refund->has_pages && !pages_read(caller, refund)) {
            return false;
        }
    }
    struct reply reply;
    return caller_call(caller, "period.get", TEXT("{}"), &reply) == CALL_DONE &&
           time_parse(member_text(reply.result, "time"), now_ns);
}

static const char *time_text(const struct console *console, int64_t time_ns,
                             char text[ZONE_TIME_BYTES])
{
    char utc[TIME_TEXT_BYTES];
    time_format(time_ns, utc);
    return books_time_text(console, text_of(utc), text);
}

void refund_dates_warn(struct console *console, struct refund_date *refunds, uint32_t count)
{
    int64_t now_ns = 0;
    if (count == 0 || console_caller(console) == NULL ||
        !sales_read(console->caller, refunds, count, &now_ns)) {
        return;
    }
    const struct refund_date *first = NULL;
    uint32_t early_count = 0;
    for (struct refund_date *refund = refunds; refund < refunds + count; refund++) {
        refund->refund_ns = refund->refund_ns != 0 ? refund->refund_ns : now_ns;
        refund->sale_ns = refund->sale_ns != 0 ? refund->sale_ns : now_ns;
        if (refund->sale_known && refund->refund_ns < refund->sale_ns && early_count++ == 0) {
            first = refund;
        }
    }
    if (first == NULL) {
        return;
    }
    char where[2 * U128_TEXT_BYTES] = "";
    char times[2][ZONE_TIME_BYTES];
    if (first->line != 0) {
        (void)snprintf(where, sizeof(where),
                       early_count > 1 ? "line %llu and %u more: " : "line %llu: ",
                       (unsigned long long)first->line, early_count - 1);
    }
    (void)console_fail(console,
                       "warning: %sthe refund is dated %s, before its sale of %s, so a report can "
                       "show the refund without the sale",
                       where, time_text(console, first->refund_ns, times[0]),
                       time_text(console, first->sale_ns, times[1]));
}
