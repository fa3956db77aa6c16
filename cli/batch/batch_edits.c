/* Decides whether lines that are not paid yet may be paid ones, edited or under other ids. */
#include "cli/batch/batch_edits.h"

#include "base/check.h"
#include "base/text/amount.h"
#include "cli/batch/batch_parse.h"
#include "cli/console/table.h"
#include "cli/rpc/identifier.h"

#include <stdlib.h>
#include <string.h>

enum {
    SHOWN_MAX = 50, /* a whole column may have been edited */
    SHOWN_BYTES = 512,
    OLD_LINES_MAX = 8,     /* a malformed line left no record, and may have been corrected since */
    PREFIX_TEXT_BYTES = 15 /* "5a5a5a5a-5a5a-8" */
};
static_assert(PREFIX_TEXT_BYTES == 2 * IDENTIFIER_PREFIX_BYTES + 3, "two dashes, the version");

/* So many lines of the file pay this; of them so many have no payment yet. */
struct wanted {
    struct digest content;
    uint32_t left;
};

struct edits {
    struct console *console;
    const struct batch_file *file;
    struct message_reader *reader; /* strings as they are, not as people are shown them */
    struct batch_parser parser;
    struct wanted *wanted; /* by content */
    uint32_t wanted_count;
    uint32_t gone_count; /* payments that are no longer in the file */
    struct buffer gone;  /* the first SHOWN_MAX of them: JSON, one a line */
};

static int digest_compare(const void *a, const void *b)
{
    return memcmp(a, b, DIGEST_BYTES); /* what is compared begins with a digest */
}

/* ---- what was paid -------------------------------------------------------------------------- */

static struct wanted *wanted_find(const struct edits *edits, const struct digest *content)
{
    return bsearch(content, edits->wanted, edits->wanted_count, sizeof(*edits->wanted),
                   digest_compare);
}

static enum status wanted_make(struct edits *edits)
{
    const uint32_t count = edits->file->items_count;
    edits->wanted = calloc(count, sizeof(*edits->wanted));
    if (edits->wanted == NULL) {
        return STATUS_NO_MEMORY;
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct batch_item item = batch_file_item(edits->file, i);
        if (item.derived && item.group == i) {
            edits->wanted[edits->wanted_count++] =
                (struct wanted){.content = item.content, .left = item.equals};
        }
    }
    qsort(edits->wanted, edits->wanted_count, sizeof(*edits->wanted), digest_compare);
    return STATUS_OK;
}

/* What the payment is known by, as a line of a file. False: no line pays so. */
static bool content_of(struct edits *edits, const struct value *payment, struct digest *content)
{
    const struct value *legs = member(payment, "legs");
    struct batch_item item = {0};
    if (legs == NULL || batch_content_begin(&edits->parser, value_count(legs)) != STATUS_OK) {
        return false;
    }
    for (const struct value *leg = value_first(legs); leg != NULL; leg = value_next(leg)) {
        const struct text digits = member_text(leg, "amount");
        u128 minor = 0;
        if (!u128_parse(digits.data, digits.size, &minor)) {
            return false;
        }
        batch_content_leg(&edits->parser, member_text(leg, "debit"), member_text(leg, "credit"),
                          member_text(leg, "currency"), minor);
    }
    if (batch_content_end(&edits->parser, member_text(payment, "reference"), &item) != STATUS_OK) {
        return false;
    }
    *content = item.content;
    return true;
}

/* payment: with legs, or a leg itself. */
static const struct value *first_leg(const struct value *payment)
{
    const struct value *legs = member(payment, "legs");
    return legs != NULL && value_kind(legs) == VALUE_ARRAY ? value_first(legs) : payment;
}

/* All of it was given back: it may be paid once more. */
static bool refunded(const struct value *payment)
{
    const struct value *leg = first_leg(payment);
    while (leg != NULL && text_equal(member_text(leg, "refunded"), member_text(leg, "amount"))) {
        leg = value_next(leg);
    }
    return leg == NULL;
}

/* Whatever was refused may be tried again: what is posted, or may still be, pays a line. */
static void payment_take(struct edits *edits, const struct value *payment)
{
    struct digest content;
    const struct text status = member_text(payment, "status");
    if (text_equal(status, TEXT("refused")) || text_equal(status, TEXT("released")) ||
        text_equal(status, TEXT("expired")) || !content_of(edits, payment, &content)) {
        return;
    }
    struct wanted *wanted = wanted_find(edits, &content);
    if (wanted != NULL && wanted->left > 0) {
        wanted->left -= 1;
    } else if (!refunded(payment)) {
        if (edits->gone_count < SHOWN_MAX) {
            write_bytes(&edits->gone, value_source(payment).data, value_source(payment).size);
            write_u8(&edits->gone, '\n');
        }
        edits->gone_count += 1;
    }
}

static enum client_exit page_ask(struct console *console)
{
    struct reply reply;
    enum call_end sent = CALL_REFUSED;
    const enum client_exit end = console_send(console, "payment.list", &sent, &reply);
    if (end != CLIENT_DONE) {
        return end;
    }
    if (sent != CALL_REFUSED || !text_equal(reply.code, TEXT("not_allowed"))) {
        return console_end(console, sent, &reply);
    }
    (void)fprintf(console->errors, "nothing was sent: another user has sent payments under this "
                                   "name that you cannot read, so lines\n"
                                   "of this file may already be paid. Ask that user, or one who "
                                   "can read the accounts, to send it.\n"
                                   "A different name would pay everything again. Only if that "
                                   "user's file is unrelated to yours,\n"
                                   "repeat the command with --as-new\n");
    return CLIENT_USAGE;
}

/* Reads all payments whose ids begin as those of the file. */
static enum client_exit payments_read(struct edits *edits)
{
    struct console *console = edits->console;
    struct batch_item item = {.derived = false};
    for (uint32_t i = 0; i < edits->file->items_count && !item.derived; i++) {
        item = batch_file_item(edits->file, i);
    }
    const struct uuid any = batch_item_id(&item, (struct batch_try){0});
    struct text cursor = TEXT("");
    char id[UUID_TEXT_BYTES];
    int64_t seq = 0;
    uuid_format(&any, id);
    do {
        struct json_writer writer = console_params(console);
        json_field_text(&writer, "prefix", (struct text){id, PREFIX_TEXT_BYTES});
        json_field_unsigned(&writer, "limit", LIST_ITEMS_MAX);
        if (cursor.size > 0) {
            json_field_text(&writer, "cursor", cursor);
            json_field_signed(&writer, "min_seq", seq);
        }
        json_object_close(&writer);
        struct failure failure;
        const struct value *root = NULL;
        const enum client_exit end = page_ask(console);
        if (end != CLIENT_DONE) {
            return end;
        }
        if (message_parse(edits->reader, caller_text(console->caller), &root, &failure) !=
            CODE_OK) {
            return console_fail(console, "out of memory");
        }
        const struct value *result = member(root, "result");
        for (const struct value *payment = value_first(member(result, "payments")); payment != NULL;
             payment = value_next(payment)) {
            payment_take(edits, payment);
        }
        cursor = member_text(result, "cursor");
        seq = member_integer(result, "seq");
    } while (cursor.size > 0);
    return edits->gone.failed ? console_fail(console, "out of memory") : CLIENT_DONE;
}

/* ---- what is shown -------------------------------------------------------------------------- */

/* A cell: "bank -> ann 500.00 EUR, salary ann", of its first leg. *payment: for further cells. */
static enum client_exit payment_show(struct edits *edits, struct table *table, struct text json,
                                     const struct value **payment)
{
    struct failure failure;
    if (message_parse(edits->reader, json, payment, &failure) != CODE_OK) {
        return console_fail(edits->console, "out of memory");
    }
    const struct value *leg = first_leg(*payment);
    const struct text debit = member_text(leg, "debit");
    const struct text credit = member_text(leg, "credit");
    const struct text reference = member_text(*payment, "reference");
    const struct text digits = member_text(leg, "amount");
    struct text currency = member_text(leg, "currency");
    char amount[AMOUNT_TEXT_BYTES];
    char text[SHOWN_BYTES];
    (void)snprintf(amount, sizeof(amount), "%.*s", (int)digits.size, digits.data);
    if (currency.size > 0) {
        uint8_t scale = 0;
        const enum client_exit end = console_scale(edits->console, currency, &scale);
        if (end != CLIENT_DONE) {
            return end;
        }
        (void)member_amount(leg, "amount", scale, amount);
    } else { /* a JSON line that leaves it to its accounts */
        currency = TEXT("minor units");
    }
    (void)snprintf(text, sizeof(text), "%.*s -> %.*s %s %.*s%s%s%.*s", (int)debit.size, debit.data,
                   (int)credit.size, credit.data, amount, (int)currency.size, currency.data,
                   leg != *payment && value_next(leg) != NULL ? " ..." : "",
                   reference.size > 0 ? ", " : "", (int)reference.size, reference.data);
    table_string(table, text);
    return CLIENT_DONE;
}

static void table_end(struct edits *edits, struct table *table, uint32_t count)
{
    table_print(table, edits->console->errors);
    if (count > SHOWN_MAX) {
        (void)fprintf(edits->console->errors, "and %u more\n", count - SHOWN_MAX);
    }
    table_deinit(table);
}

/* The payments that are no longer in the file. */
static enum client_exit gone_show(struct edits *edits)
{
    struct table table;
    enum client_exit end = CLIENT_DONE;
    const char *at = (const char *)edits->gone.data;
    const char *last = at + edits->gone.size;
    table_init(&table, "paid, and not in the file|time (UTC)|id|status");
    while (at < last && end == CLIENT_DONE) {
        const char *line_end = memchr(at, '\n', (size_t)(last - at));
        const struct value *payment = NULL;
        assert(line_end != NULL);
        end = payment_show(edits, &table, (struct text){at, (size_t)(line_end - at)}, &payment);
        if (end == CLIENT_DONE) {
            table_cell(&table, member_time(payment, "time"));
            table_cell(&table, member_text(payment, "id"));
            table_cell(&table, member_text(payment, "status"));
        }
        at = line_end + 1;
    }
    table_end(edits, &table, edits->gone_count);
    return end;
}

/* The lines that no payment was found for; of equal ones the last. */
static enum client_exit new_show(struct edits *edits)
{
    struct table table;
    enum client_exit end = CLIENT_DONE;
    uint32_t count = 0;
    table_init(&table, ">line|in the file, and not paid");
    for (uint32_t i = 0; i < edits->file->items_count && end == CLIENT_DONE; i++) {
        const struct batch_item item = batch_file_item(edits->file, i);
        const struct wanted *wanted = wanted_find(edits, &item.content);
        assert(wanted != NULL || !item.derived);
        if (!item.derived || item.number + wanted->left < item.equals) {
            continue;
        }
        if (count < SHOWN_MAX) {
            const char *json = (const char *)edits->file->json.data + item.offset;
            const struct value *payment = NULL;
            char line[U128_TEXT_BYTES];
            (void)snprintf(line, sizeof(line), "%llu", (unsigned long long)item.line);
            table_string(&table, line);
            end = payment_show(edits, &table, (struct text){json, item.size}, &payment);
        }
        count += 1;
    }
    table_end(edits, &table, count);
    return end;
}

static enum client_exit lines_compare(struct edits *edits)
{
    uint32_t left = 0;
    for (uint32_t i = 0; i < edits->wanted_count; i++) {
        left += edits->wanted[i].left;
    }
    if (edits->gone_count == 0 || left == 0) {
        return CLIENT_DONE;
    }
    enum client_exit end = new_show(edits);
    end = end == CLIENT_DONE ? gone_show(edits) : end;
    if (end != CLIENT_DONE) {
        return end;
    }
    (void)fprintf(
        edits->console->errors,
        "nothing was sent: payments made under this name are no longer in the file, and the "
        "unpaid\n"
        "lines may be edited versions of them. Restore the original lines and pay any difference\n"
        "separately. If the unpaid lines are new payments, repeat the command with --as-new\n");
    return CLIENT_USAGE;
}

enum client_exit batch_edits_find(struct console *console, const struct batch_file *file,
                                  const char *name)
{
    assert(file->items_count > 0 && name[0] != '\0');
    const struct batch_options options = {.name = name};
    struct edits edits = {.console = console, .file = file, .parser = {.options = &options}};
    buffer_init(&edits.gone, CLIENT_FILE_BYTES_MAX);
    buffer_init(&edits.parser.content, MESSAGE_BYTES_MAX);
    enum client_exit end = CLIENT_DONE;
    if (message_reader_open(&edits.reader, CLIENT_ANSWER_BYTES_MAX) != STATUS_OK ||
        wanted_make(&edits) != STATUS_OK) {
        end = console_fail(console, "out of memory");
    }
    end = end == CLIENT_DONE ? payments_read(&edits) : end;
    end = end == CLIENT_DONE ? lines_compare(&edits) : end;
    message_reader_close(edits.reader);
    free(edits.wanted);
    buffer_deinit(&edits.gone);
    buffer_deinit(&edits.parser.content);
    return end;
}

/* ---- the ids of release ce315c18 ------------------------------------------------------------ */

/* A key finds only the payments of its accounts. *line stays as it is if the key sees none. */
static enum client_exit visible_line_find(struct console *console, const struct batch_file *file,
                                          uint64_t *line)
{
    const char *const sides[] = {"debit", "credit"};
    struct message_reader *reader = NULL;
    if (message_reader_open(&reader, MESSAGE_BYTES_MAX) != STATUS_OK) {
        return console_fail(console, "out of memory");
    }
    enum client_exit end = CLIENT_DONE;
    struct reply reply = {.result = NULL};
    for (uint32_t i = 0; i < file->items_count && end == CLIENT_DONE && reply.result == NULL; i++) {
        const struct batch_item item = batch_file_item(file, i);
        const struct text json = {(const char *)file->json.data + item.offset, item.size};
        const struct value *payment = NULL;
        struct failure failure;
        if (message_parse(reader, json, &payment, &failure) != CODE_OK) {
            end = console_fail(console, "out of memory");
        }
        for (size_t k = 0; k < ARRAY_COUNT(sides) && end == CLIENT_DONE && reply.result == NULL;
             k++) {
            console_param(console, "id", member_text(first_leg(payment), sides[k]));
            end = console_find(console, "account.get", &reply);
        }
        *line = reply.result != NULL ? item.line : *line;
    }
    message_reader_close(reader);
    return end;
}

enum client_exit batch_old_ids_find(struct console *console, const struct batch_file *file,
                                    struct text name, struct text bytes)
{
    uint64_t first = 1;
    enum client_exit end = file != NULL ? visible_line_find(console, file, &first) : CLIENT_DONE;
    uint32_t left = OLD_LINES_MAX;
    for (uint64_t line = 1; end == CLIENT_DONE && left > 0 && bytes.size > 0; line++) {
        const struct text text = csv_line_take(&bytes);
        if (line < first || blanks_trim(text).size == 0) {
            continue;
        }
        left -= 1;
        const struct uuid uuid = identifier_by_line(name, line, text);
        char id[UUID_TEXT_BYTES];
        struct reply reply;
        uuid_format(&uuid, id);
        console_param(console, "id", text_of(id));
        end = console_find(console, "payment.get", &reply);
        if (end == CLIENT_DONE && reply.result != NULL) {
            end = console_fail(
                console,
                "nothing was sent: release ce315c18 sent line %llu of this file as payment %s. "
                "Finish the file with payledger 0.6.3, and keep its lines and its name: this "
                "release derives other ids, and would pay it again",
                (unsigned long long)line, id);
        }
    }
    return end;
}
