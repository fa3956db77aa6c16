/*
 * Every type of field has its row, and each value that a command can have comes back from its JSON.
 */
#include "gateway/methods/field_json.h"

#include "base/check.h"
#include "gateway/methods/fields.h"
#include "ledger/model/commands.h"
#include "tests/support/check.h"
#include "tests/support/forms.h"

static struct forms forms;
static struct message_reader *reader;

static int open_reader(void **state)
{
    (void)state;
    forms_init(&forms, test_seed());
    return message_reader_open(&reader, MESSAGE_BYTES_MAX) == STATUS_OK ? 0 : -1;
}

static int close_reader(void **state)
{
    (void)state;
    message_reader_close(reader);
    return 0;
}

static void every_type_has_its_schema(void **state)
{
    (void)state;
    for (int type = 0; type < TYPE_COUNT; type++) {
        if (field_json[type].name == NULL) {
            fail_msg("gateway/methods/field_json.c has no row for type %d of ledger/model/form.h, "
                     "which stands "
                     "behind %s",
                     type, type > 0 ? field_json[type - 1].name : "none");
        }
    }
}

/* The first column that a command's field needs of its type; NULL: none is missing. */
static const char *column_missing(const struct field_spec *field)
{
    const struct field_json *type = &field_json[field->type];
    const bool on_command_line = type->option != NULL || field->type == TYPE_BOOLEAN;
    if (field->type == TYPE_CHOICE || field->type == TYPE_CHOICES) {
        return field_choices_count(field) > 0 ? NULL : "choices";
    }
    return type->fill == NULL    ? "fill"
           : type->write == NULL ? "write"
           : !on_command_line    ? "option"
                                 : NULL;
}

/* Writes {"name": value}, and reads it as a client's. */
static enum code json_and_back(const struct field_spec *field, const void *from, void *back,
                               struct buffer *json)
{
    const struct value *root = NULL;
    struct failure failure;
    char room[METADATA_BYTES_MAX];
    struct json_writer writer = json_writer_of(json);
    json_object_open(&writer);
    json_key(&writer, field->name);
    field_json_write(&writer, field, from);
    json_object_close(&writer);
    const struct text text = {.data = (const char *)json->data, .size = json->size};
    assert_int_equal(message_parse(reader, text, &root, &failure), CODE_OK);
    struct fields fields = fields_read(root, field, 1, PARENT_NONE, &failure);
    fields.metadata_room = room;
    fields_fill(&fields, back);
    return fields.code;
}

static void field_check(const char *method, const struct field_spec *field)
{
    static struct payment from; /* the largest of the commands' structs */
    static struct payment back;
    struct buffer json;
    const char *missing = column_missing(field);
    if (missing != NULL) {
        fail_msg("gateway/methods/field_json.c: the type of %s's field \"%s\" has no .%s", method,
                 field->name, missing);
    }
    buffer_init(&json, MESSAGE_BYTES_MAX);
    for (int round = 0; round < 100; round++) {
        forms_clear(&forms);
        buffer_clear(&json);
        field_give(field, &from, true);
        forms_value(&forms, field, true, &from);
        const enum code code = json_and_back(field, &from, &back, &json);
        if (code != CODE_OK || !field_same(field, &from, &back)) {
            fail_msg("%s: \"%s\" does not come back from %.*s: %s", method, field->name,
                     (int)json.size, (const char *)json.data,
                     code != CODE_OK ? code_info(code)->name : "it is another value");
        }
    }
    buffer_deinit(&json);
}

static void every_field_of_a_command_goes_through_json_and_back(void **state)
{
    (void)state;
    for (uint32_t kind = 1; kind < COMMAND_KINDS; kind++) {
        const struct command_row *row = command_row(kind);
        for (uint32_t i = 0; i < row->fields_count; i++) {
            if (!field_in_legs(&row->fields[i])) {
                field_check(row->method, &row->fields[i]);
            }
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_type_has_its_schema),
        cmocka_unit_test(every_field_of_a_command_goes_through_json_and_back),
    };
    return cmocka_run_group_tests(tests, open_reader, close_reader);
}
