/* Keeps the payments of a file, however it was written, and gives those an id that have none. */
#include "cli/batch/batch_parse.h"

#include "base/check.h"
#include "base/text/json_same.h"
#include "cli/rpc/identifier.h"
#include "ledger/model/reference.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* {"id":"...", before the fields of an item that has none of its own. */
#define ID_FIELD "{\"id\":\"%s\","
enum { ID_FIELD_BYTES = UUID_TEXT_BYTES + 16 };

enum status batch_fail(struct batch_parser *parser, const char *format, ...)
{
    assert(parser->faults_count <= BATCH_FAULTS_MAX);
    char *fault = parser->error + strlen(parser->error);
    const int used =
        snprintf(fault, BATCH_FAULT_BYTES, "%sline %llu: ", parser->faults_count > 0 ? "\n" : "",
                 (unsigned long long)parser->line);
    assert(used > 0 && used < BATCH_FAULT_BYTES);
    parser->faults_count += 1;
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(fault + used, BATCH_FAULT_BYTES - (size_t)used, format, arguments);
    va_end(arguments);
    for (char *at = strchr(fault + used, '\n'); at != NULL; at = strchr(at, '\n')) {
        *at = '?'; /* one line for each fault, whatever a cell holds */
    }
    return STATUS_INVALID;
}

int batch_shown(struct text text)
{
    return text.size < 60 ? (int)text.size : 60;
}

/* ---- one item ----------------------------------------------------------------------------- */

enum status batch_own_id(struct batch_parser *parser, struct text id, struct batch_item *item)
{
    if (!uuid_parse(id, &item->id)) {
        return batch_fail(parser, "id '%.*s': must be a UUID; your own number goes in reference",
                          batch_shown(id), id.data);
    }
    if (parser->options->name != NULL) {
        parser->hopeless = true;
        return batch_fail(
            parser, "the payment has an id, and --name would give it another. Send it the same way "
                    "as before, by its id or by --name: switching would pay it again");
    }
    return STATUS_OK;
}

enum status batch_content_begin(struct batch_parser *parser, uint32_t legs_count)
{
    if (parser->options->name == NULL) {
        parser->hopeless = true;
        return batch_fail(parser,
                          "the payment has no id, so sending the file again would pay it again; "
                          "give each payment an id, or give none and use --name NAME");
    }
    buffer_clear(&parser->content);
    write_text(&parser->content, text_of(parser->options->name));
    write_varint(&parser->content, legs_count);
    parser->legs_begin = parser->content.size;
    parser->legs_count = 0;
    return STATUS_OK;
}

void batch_content_leg(struct batch_parser *parser, struct text debit, struct text credit,
                       struct text currency, u128 minor)
{
    assert(parser->legs_count < LEGS_MAX);
    const size_t begin = parser->content.size;
    write_text(&parser->content, debit);
    write_text(&parser->content, credit);
    write_text(&parser->content, currency);
    write_varint128(&parser->content, minor);
    parser->legs_bytes[parser->legs_count] = (uint32_t)(parser->content.size - begin);
    parser->legs_count += 1;
}

static int leg_compare(const void *a, const void *b)
{
    const struct text *one = a;
    const struct text *other = b;
    const size_t size = one->size < other->size ? one->size : other->size;
    const int order = memcmp(one->data, other->data, size);
    return order != 0 ? order : (one->size > other->size) - (one->size < other->size);
}

/* Programs write the same legs now in this order, now in that. */
static void legs_sort(struct batch_parser *parser)
{
    struct buffer *content = &parser->content;
    const size_t begin = parser->legs_begin;
    const size_t size = content->size - begin;
    struct text legs[LEGS_MAX];
    if (!buffer_reserve(content, size)) {
        return;
    }
    const char *at = (const char *)content->data + begin;
    for (uint32_t i = 0; i < parser->legs_count; i++) {
        legs[i] = (struct text){at, parser->legs_bytes[i]};
        at += legs[i].size;
    }
    qsort(legs, parser->legs_count, sizeof(legs[0]), leg_compare);
    for (uint32_t i = 0; i < parser->legs_count; i++) {
        write_bytes(content, legs[i].data, legs[i].size);
    }
    memcpy(content->data + begin, content->data + begin + size, size);
    buffer_truncate(content, begin + size);
}

enum status batch_content_end(struct batch_parser *parser, struct text reference,
                              struct batch_item *item)
{
    legs_sort(parser);
    char room[REFERENCE_BYTES_MAX];
    write_text(&parser->content, reference_key(reference, room));
    if (parser->content.failed) {
        return STATUS_NO_MEMORY;
    }
    const struct text name = text_of(parser->options->name);
    const struct digest prefix = digest_of(name.data, name.size);
    item->derived = true;
    memcpy(item->id.bytes, prefix.bytes, IDENTIFIER_PREFIX_BYTES);
    item->content = digest_of(parser->content.data, parser->content.size);
    return STATUS_OK;
}

enum status batch_item_end(struct batch_parser *parser, struct batch_item *item)
{
    struct batch_file *file = parser->file;
    if (file->json.failed || file->items_count == UINT32_MAX) {
        return STATUS_NO_MEMORY;
    }
    item->line = parser->line;
    item->size = file->json.size - item->offset;
    if (item->size > CLIENT_CHUNK_BYTES_MAX - ID_FIELD_BYTES) {
        return batch_fail(parser, "the payment is larger than %d bytes",
                          CLIENT_CHUNK_BYTES_MAX - ID_FIELD_BYTES);
    }
    write_bytes(&file->items, item, sizeof(*item));
    file->items_count += 1;
    return file->items.failed ? STATUS_NO_MEMORY : STATUS_OK;
}

/* ---- equal items -------------------------------------------------------------------------- */

struct key {
    uint8_t bytes[DIGEST_BYTES]; /* the content, or an id of its own and zeros */
    uint32_t index;
};

static int key_compare(const void *a, const void *b)
{
    const struct key *one = a;
    const struct key *other = b;
    const int order = memcmp(one->bytes, other->bytes, sizeof(one->bytes));
    if (order != 0) {
        return order;
    }
    return one->index < other->index ? -1 : 1;
}

static bool notes_same(const struct batch_file *file, const struct batch_item *a,
                       const struct batch_item *b)
{
    const char *json = (const char *)file->json.data;
    return a->effective_at_ns == b->effective_at_ns &&
           json_same((struct text){json + a->metadata, a->metadata_size},
                     (struct text){json + b->metadata, b->metadata_size});
}

/* Who pays the same with other notes can't be found again by a number, and an id is one payment. */
static enum status items_compare(struct batch_parser *parser)
{
    for (uint32_t i = 0; i < parser->file->items_count; i++) {
        const struct batch_item item = batch_file_item(parser->file, i);
        const struct batch_item first = batch_file_item(parser->file, item.group);
        parser->line = item.line;
        if (!item.derived && item.number > 0) {
            return batch_fail(parser, "line %llu has the same id: each payment needs its own",
                              (unsigned long long)first.line);
        }
        if (item.derived && !notes_same(parser->file, &item, &first)) {
            return batch_fail(
                parser,
                "pays the same as line %llu, and only metadata or effective_at differ, so a retry "
                "could not tell them apart. Give the unsent line its own reference",
                (unsigned long long)first.line);
        }
    }
    return STATUS_OK;
}

/* Numbers equal items in the order of their lines. */
static enum status items_number(struct batch_file *file)
{
    struct batch_item *items = (struct batch_item *)(void *)file->items.data;
    struct key *keys = calloc(file->items_count, sizeof(*keys));
    if (keys == NULL) {
        return STATUS_NO_MEMORY;
    }
    for (uint32_t i = 0; i < file->items_count; i++) {
        keys[i].index = i;
        if (items[i].derived) {
            memcpy(keys[i].bytes, items[i].content.bytes, DIGEST_BYTES);
        } else {
            memcpy(keys[i].bytes, items[i].id.bytes, sizeof(items[i].id.bytes));
        }
    }
    qsort(keys, file->items_count, sizeof(*keys), key_compare);
    for (uint32_t begin = 0, end = 0; begin < file->items_count; begin = end) {
        while (end < file->items_count &&
               memcmp(keys[end].bytes, keys[begin].bytes, DIGEST_BYTES) == 0) {
            items[keys[end].index].number = end - begin;
            items[keys[end].index].group = keys[begin].index;
            end += 1;
        }
        for (uint32_t i = begin; i < end; i++) {
            items[keys[i].index].equals = end - begin;
        }
    }
    free(keys);
    return STATUS_OK;
}

/* ---- the file ----------------------------------------------------------------------------- */

/* Whole documents, as most programs write JSON: says what makes lines of them. */
static const char *document_fault(struct text line)
{
    const struct text rest = blanks_trim((struct text){line.data + 1, line.size - 1});
    if (line.data[0] == '[' && (rest.size == 0 || rest.data[0] == '{')) {
        return "expected one JSON object per line, not an array: convert it with jq -c '.[]'";
    }
    return line.data[0] == '{' && rest.size == 0
               ? "each JSON object must be on one line: convert it with jq -c ."
               : NULL;
}

/* The first line that is not blank shows the file's format. */
static enum status format_find(struct batch_parser *parser, struct text line)
{
    const char *fault = document_fault(line);
    parser->begun = true;
    parser->csv = line.data[0] != '{';
    if (fault == NULL && parser->csv && parser->lines.rest.size > 0 &&
        parser->lines.rest.data[0] == '{') {
        fault = "is not a JSON object like the next line: delete titles and comments";
    }
    if (fault == NULL && !parser->csv && parser->options->layout.given) {
        fault = "--column, --set, --ignore, --major-units, --date-order and --decimal-mark apply "
                "only to CSV. "
                "Amounts in JSON lines are always minor units";
    }
    if (fault != NULL) {
        parser->hopeless = true;
        return batch_fail(parser, "%s", fault);
    }
    return parser->csv && !buffer_reserve(&parser->lines.unquoted, MESSAGE_BYTES_MAX)
               ? STATUS_NO_MEMORY
               : STATUS_OK;
}

static enum status line_read(struct batch_parser *parser)
{
    if (parser->lines.text.size >= MESSAGE_BYTES_MAX) {
        return batch_fail(parser, "is too long: %zu bytes, and a payment must have less than %d",
                          parser->lines.text.size, MESSAGE_BYTES_MAX);
    }
    const struct text line = blanks_trim(parser->lines.text);
    if (line.size == 0) {
        return STATUS_OK;
    }
    if (memchr(line.data, '\0', line.size) != NULL || !json_utf8_valid(line)) {
        parser->hopeless = true;
        return batch_fail(parser, "%s: save the file as UTF-8 text",
                          json_utf8_valid(line) ? "contains a NUL byte" : "is not UTF-8");
    }
    enum status status = parser->begun ? STATUS_OK : format_find(parser, line);
    if (status != STATUS_OK) {
        return status;
    }
    if (!parser->csv) {
        parser->lines.text = line;
        return batch_json_line(parser);
    }
    if (parser->columns_count > 0) {
        return batch_csv_line(parser);
    }
    status = batch_csv_head(parser);
    parser->hopeless = status != STATUS_OK;
    return status;
}

static enum status lines_read(struct batch_parser *parser, struct text bytes)
{
    enum status status = STATUS_OK;
    parser->lines.rest = bytes;
    while ((status == STATUS_OK || status == STATUS_INVALID) && !parser->hopeless &&
           csv_next(&parser->lines, &parser->line)) {
        if (parser->faults_count == BATCH_FAULTS_MAX) {
            return batch_fail(parser, "the rest of the file was not checked");
        }
        status = line_read(parser);
    }
    return parser->faults_count > 0 ? STATUS_INVALID : status;
}

enum status batch_file_parse(struct batch_file *file, struct text bytes,
                             const struct batch_options *options, char error[BATCH_ERROR_BYTES])
{
    assert(options->scale != NULL && options->currency != NULL);
    struct batch_parser parser = {.file = file, .options = options, .error = error};
    *file = (struct batch_file){.items_count = 0};
    buffer_init(&file->json, 2 * (size_t)CLIENT_FILE_BYTES_MAX);
    buffer_init(&file->items, CLIENT_FILE_BYTES_MAX);
    buffer_init(&parser.lines.unquoted, MESSAGE_BYTES_MAX);
    buffer_init(&parser.content, MESSAGE_BYTES_MAX);
    error[0] = '\0';
    enum status status = message_reader_open(&parser.reader, MESSAGE_BYTES_MAX);
    status = status == STATUS_OK ? lines_read(&parser, bytes) : status;
    message_reader_close(parser.reader);
    buffer_deinit(&parser.lines.unquoted);
    buffer_deinit(&parser.content);
    if (status == STATUS_OK && file->items_count == 0) {
        (void)snprintf(error, BATCH_ERROR_BYTES, "the file contains no payments");
        status = STATUS_INVALID;
    }
    status = status == STATUS_OK ? items_number(file) : status;
    status = status == STATUS_OK ? items_compare(&parser) : status;
    if (status == STATUS_NO_MEMORY) {
        (void)snprintf(error, BATCH_ERROR_BYTES, "out of memory: split the file into smaller ones");
    }
    if (status != STATUS_OK) {
        batch_file_deinit(file);
    }
    return status;
}

void batch_file_deinit(struct batch_file *file)
{
    buffer_deinit(&file->json);
    buffer_deinit(&file->items);
}

struct batch_item batch_file_item(const struct batch_file *file, uint32_t index)
{
    assert(index < file->items_count);
    struct batch_item item;
    memcpy(&item, file->items.data + (size_t)index * sizeof(item), sizeof(item));
    return item;
}

struct uuid batch_item_id(const struct batch_item *item, struct batch_try try)
{
    return item->derived
               ? identifier_derived(item->id.bytes, &item->content, try.number, try.attempt)
               : item->id;
}

void batch_item_write(const struct batch_file *file, const struct batch_item *item,
                      struct batch_try try, struct buffer *out)
{
    assert(item->offset + item->size <= file->json.size);
    size_t at = item->offset;
    if (item->derived) {
        char id[UUID_TEXT_BYTES];
        const struct uuid uuid = batch_item_id(item, try);
        uuid_format(&uuid, id);
        write_format(out, ID_FIELD, id);
        at += 1; /* the brace */
    }
    write_bytes(out, file->json.data + at, item->offset + item->size - at);
}
