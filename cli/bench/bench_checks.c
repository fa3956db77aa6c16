/* Decides whether the ledger holds what was acknowledged, by its totals and by the ids. */
#include "cli/bench/bench_checks.h"

#include "base/check.h"
#include "base/text/amount.h"
#include "cli/bench/bench_message.h"
#include "cli/rpc/ask.h"

#include <string.h>

static void totals_add(const struct value *result, struct bench_totals *totals)
{
    for (const struct value *row = value_first(member(result, "totals")); row != NULL;
         row = value_next(row)) {
        const struct text debits = member_text(row, "debits_posted");
        totals->balanced = totals->balanced && debits.size > 0 &&
                           text_equal(debits, member_text(row, "credits_posted"));
        if (text_equal(member_text(row, "currency"), TEXT("BENCH"))) {
            totals->balanced = i128_parse(debits, &totals->moved_minor) && totals->balanced;
        }
    }
}

enum client_exit bench_totals_read(struct console *console, uint64_t min_seq,
                                   struct bench_totals *totals)
{
    struct bench_totals read = {.balanced = true};
    struct text cursor = TEXT("");
    do {
        struct json_writer writer = console_params(console);
        json_field_unsigned(&writer, "limit", LIST_ITEMS_MAX);
        if (cursor.size > 0) {
            json_field_text(&writer, "cursor", cursor);
        }
        if (min_seq != 0) { /* else the newest state, as the leader has it */
            json_field_unsigned(&writer, "min_seq", min_seq);
        }
        json_object_close(&writer);
        struct reply reply;
        enum client_exit end = console_call(console, "ledger.totals", &reply);
        if (end != CLIENT_DONE) {
            return end;
        }
        totals_add(reply.result, &read);
        cursor = member_text(reply.result, "cursor");
    } while (cursor.size > 0);
    *totals = read;
    return CLIENT_DONE;
}

void bench_checks_totals(const struct bench_totals *before, const struct bench_totals *after,
                         struct bench_result *result)
{
    struct bench_checks *checks = &result->checks;
    checks->totals_read = true;
    checks->totals_balance = after->balanced;
    checks->moved_minor = after->moved_minor - before->moved_minor;
    checks->acknowledged_minor = (i128)result->run.posted * BENCH_AMOUNT_MINOR;
    checks->unknown_minor = (i128)result->run.unknown * BENCH_AMOUNT_MINOR;
    checks->moved_right = checks->moved_minor >= checks->acknowledged_minor &&
                          checks->moved_minor <= checks->acknowledged_minor + checks->unknown_minor;
}

/* ---- ids ---------------------------------------------------------------------------------- */

struct asked {
    const struct bench_load *load;
    struct bench_checks *checks;
    uint64_t min_seq;
};

static void asked_format(const struct asked *asked, uint64_t number, char text[UUID_TEXT_BYTES])
{
    const struct uuid id = bench_load_id(asked->load, number);
    uuid_format(&id, text);
}

static void id_write(void *data, uint64_t number, struct buffer *params)
{
    const struct asked *asked = data;
    char text[UUID_TEXT_BYTES];
    asked_format(asked, number, text);
    write_format(params, "{\"id\":\"%s\",\"min_seq\":%llu}", text,
                 (unsigned long long)asked->min_seq);
}

static bool id_answer(void *data, uint64_t number, const struct reply *reply)
{
    const struct asked *asked = data;
    struct bench_checks *checks = asked->checks;
    char text[UUID_TEXT_BYTES];
    if (reply->result == NULL && !text_equal(reply->code, TEXT("not_found"))) {
        return false; /* unread, as the rest would be */
    }
    asked_format(asked, number, text);
    checks->ids_checked += 1;
    if (reply->result == NULL || !text_equal(member_text(reply->result, "id"), text_of(text)) ||
        !text_equal(member_text(reply->result, "status"), TEXT("posted"))) {
        checks->ids_missing += 1;
        memcpy(checks->missing_id, text, sizeof(text));
    }
    return true;
}

void bench_checks_ids(struct caller *caller, const struct bench_load *load,
                      struct bench_checks *checks)
{
    struct asked asked = {.load = load, .checks = checks, .min_seq = bench_load_seq(load)};
    const struct ask ask = {.caller = caller,
                            .method = "payment.get",
                            .count = bench_load_ids(load),
                            .write = id_write,
                            .answer = id_answer,
                            .data = &asked};
    enum call_end end = ask_run(&ask);
    (void)end; /* what it means stands in the counts */
    checks->ids_unread = ask.count - checks->ids_checked;
}
