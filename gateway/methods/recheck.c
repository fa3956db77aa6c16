/*
 * Ids, codes, amounts and counts are judged by the decoder of the request form itself. Here stands
 * what it takes as it is: times that have a text, references that JSON can carry, metadata that
 * is a JSON object.
 */
#include "gateway/methods/recheck.h"

#include "base/check.h"
#include "base/system/clock.h"
#include "ledger/model/commands.h"

#include <string.h>

/* Metadata never comes without a request and its params around it. */
enum { DEPTH_AROUND = 2 };

void recheck_init(struct json_scan *scan)
{
    json_scan_init(scan, METADATA_BYTES_MAX, METADATA_BYTES_MAX);
    scan->depth_max = JSON_DEPTH_MAX - DEPTH_AROUND;
}

static bool reference_valid(struct text reference)
{
    return json_utf8_valid(reference) && memchr(reference.data, 0, reference.size) == NULL;
}

/* The object's own bytes, without space around them. */
static bool metadata_valid(struct json_scan *scan, struct text metadata)
{
    return metadata.size >= 2 && metadata.data[0] == '{' &&
           metadata.data[metadata.size - 1] == '}' && json_check(scan, metadata) == CODE_OK;
}

static bool field_valid(struct json_scan *scan, const struct field_spec *field, const void *object)
{
    if (field->type != TYPE_TIME && field->type != TYPE_REFERENCE && field->type != TYPE_METADATA) {
        return true;
    }
    if (!field_given(field, object)) {
        return true;
    }
    if (field->type == TYPE_TIME) {
        const int64_t *time_ns = field_value(field, object);
        return *time_ns >= 0 && *time_ns <= TIME_NS_MAX;
    }
    const struct text *text = field_value(field, object);
    return field->type == TYPE_REFERENCE ? reference_valid(*text) : metadata_valid(scan, *text);
}

static bool command_valid(struct json_scan *scan, const struct command *command)
{
    const struct command_row *row = command_row(command->kind);
    for (uint32_t i = 0; i < row->fields_count; i++) {
        if (!field_valid(scan, &row->fields[i], &command->payment)) {
            return false;
        }
    }
    return true;
}

static bool sender_fits(const struct sender *sender, uint32_t node)
{
    return !sender_is_local(sender) || sender->user == USER_LOCAL + node;
}

bool request_recheck(struct json_scan *scan, uint32_t node, struct text request)
{
    struct reader reader = reader_of(request.data, request.size);
    enum request_mode mode = REQUEST_BARRIER;
    uint32_t count = 0;
    if (request_read_head(&reader, &mode, &count) != STATUS_OK) {
        return false;
    }
    for (uint32_t i = 0; i < count; i++) {
        struct command command;
        if (command_read(&reader, &command, NULL) != STATUS_OK ||
            !sender_fits(&command.sender, node) || !command_valid(scan, &command)) {
            return false;
        }
    }
    return reader_left(&reader) == 0;
}
