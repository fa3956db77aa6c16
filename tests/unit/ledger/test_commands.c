/* The table of commands is complete, and codec, names and comparison agree with it. */
#include "ledger/model/commands.h"

#include "base/check.h"
#include "ledger/model/level.h"
#include "ledger/rules/compare.h"
#include "tests/support/check.h"
#include "tests/support/forms.h"

#include <stdio.h>
#include <string.h>

static struct forms forms;

/* The first column that a row lacks; NULL: none. */
static const char *column_missing(uint32_t kind, const struct command_row *row)
{
    /* Else nodes of older releases would be sent what they can't read. */
    const bool has_level = row->level > 0 || kind == COMMAND_LEVEL_RAISE;
    return row->method == NULL                            ? "method"
           : row->summary == NULL                         ? "summary"
           : !has_level || row->level > LEVEL_NEWEST      ? "level"
           : row->fields == NULL || row->fields_count < 1 ? "fields"
           : row->event == NULL                           ? "event"
           : (int)row->shown == 0                         ? "shown"
           : (int)row->does == 0                          ? "does"
           : row->seen == NULL                            ? "seen"
           : row->decide == NULL                          ? "decide"
           : row->effect == NULL                          ? "effect"
           : row->scrub == NULL                           ? "scrub"
                                                          : NULL;
}

/* The answer looks up there what it shows (ledger/engine/answer.c). */
static bool first_field_fits(const struct command_row *row)
{
    const enum field_type type = row->fields[0].type;
    switch (row->shown) {
    case SHOWN_ACCOUNT:
        return type == TYPE_ACCOUNT || type == TYPE_ACCOUNT_ID;
    case SHOWN_USER:
        return type == TYPE_USER || type == TYPE_ACCOUNT_ID;
    case SHOWN_MANDATE:
    case SHOWN_RULE:
        return type == TYPE_ACCOUNT_ID;
    case SHOWN_CURRENCY:
        return type == TYPE_CURRENCY || type == TYPE_CURRENCY_CODE;
    case SHOWN_PAYMENT:
        return type == TYPE_UUID;
    case SHOWN_ERASURE:
    case SHOWN_LEVEL:
    case SHOWN_ACCESS:
    case SHOWN_PERIOD:
        break;
    }
    return true;
}

static void every_kind_has_all_columns(void **state)
{
    (void)state;
    assert_null(command_row(0));
    assert_null(command_row(COMMAND_KINDS));
    for (uint32_t kind = 1; kind < COMMAND_KINDS; kind++) {
        const struct command_row *row = command_row(kind);
        const char *missing = column_missing(kind, row);
        if (missing != NULL) {
            fail_msg("ledger/commands.c: the row of command %u, %s, has no .%s", kind,
                     row->method != NULL ? row->method : "?", missing);
        }
        if (!first_field_fits(row)) {
            fail_msg("%s: its answer shows (.shown) what the first field names, and that is \"%s\"",
                     row->method, row->fields[0].name);
        }
        for (uint32_t i = 0; i < row->fields_count; i++) {
            const struct field_spec *field = &row->fields[i];
            if (field->number == FIELD_NONE || field->number >= FIELD_COUNT) {
                fail_msg("%s: field \"%s\" has no number", row->method, field->name);
            }
            assert_true(strlen(field->text) > 0);
        }
    }
}

/* A program of level 1 takes what it does not know in an entry of that level for damage. */
static void nothing_is_added_to_level_1(void **state)
{
    (void)state;
    enum { KINDS = 13, FIELDS = 62 };
    uint32_t kinds = 0;
    uint32_t fields = 0;
    for (uint32_t kind = 1; kind < COMMAND_KINDS; kind++) {
        const struct command_row *row = command_row(kind);
        kinds += row->level == 1;
        for (uint32_t i = 0; i < row->fields_count && row->level == 1; i++) {
            fields += row->fields[i].level <= 1;
        }
    }
    if (kinds != KINDS || fields != FIELDS) {
        fail_msg("level 1 has %d commands with %d fields, not %u with %u: what is new needs a "
                 ".level above it (ledger/model/level.h)",
                 KINDS, FIELDS, kinds, fields);
    }
}

static void one_number_is_one_name(void **state)
{
    (void)state;
    assert_string_equal(field_name(FIELD_NONE), "");
    for (uint32_t kind = 1; kind < COMMAND_KINDS; kind++) {
        const struct command_row *row = command_row(kind);
        for (uint32_t i = 0; i < row->fields_count; i++) {
            assert_string_equal(field_name((enum field)row->fields[i].number), row->fields[i].name);
        }
    }
    for (int a = FIELD_NONE + 1; a < FIELD_COUNT; a++) {
        for (int b = FIELD_NONE; b < a; b++) {
            assert_string_not_equal(field_name((enum field)a), field_name((enum field)b));
        }
    }
}

/* The paragraph of docs/internals/formats.md that has the numbers, in one line. */
static char *numbers_read(void)
{
    char *document = test_source_read("docs/internals/formats.md", NULL);
    assert_non_null(document);
    const char *begin = strstr(document, "\nCommand kinds:");
    assert_non_null(begin);
    char *text = strdup(begin + 1);
    assert_non_null(text);
    char *end = strstr(text, "\n\n");
    assert_non_null(end);
    *end = '\0';
    for (char *at = text; *at != '\0'; at++) {
        *at = *at == '\n' ? ' ' : *at;
    }
    free(document);
    return text;
}

static void number_find(const char *text, uint32_t number, const char *name)
{
    char words[128];
    (void)snprintf(words, sizeof words, " %u %s", number, name);
    const char *at = strstr(text, words);
    if (at == NULL || strchr(",. ", at[strlen(words)]) == NULL) {
        fail_msg("docs/internals/formats.md does not say \"%s\" among the kinds and fields",
                 words + 1);
    }
}

/* What is in the log for ever, and in nobody's memory. */
static void every_number_is_documented(void **state)
{
    (void)state;
    char *text = numbers_read();
    for (uint32_t kind = 1; kind < COMMAND_KINDS; kind++) {
        number_find(text, kind, command_row(kind)->method);
    }
    for (uint32_t field = FIELD_NONE + 1; field < FIELD_COUNT; field++) {
        number_find(text, field, field_name((enum field)field));
    }
    free(text);
}

/* A field that is put between others would make old records say something else. */
static void the_order_of_fields_is_documented(void **state)
{
    (void)state;
    char *document = test_source_read("docs/internals/formats.md", NULL);
    assert_non_null(document);
    struct buffer line;
    buffer_init(&line, 1024);
    for (uint32_t kind = 1; kind < COMMAND_KINDS; kind++) {
        const struct command_row *row = command_row(kind);
        buffer_clear(&line);
        write_format(&line, "\n| %s |", row->method);
        for (uint32_t i = 0; i < row->fields_count; i++) {
            write_format(&line, "%s %s%s", i > 0 ? "," : "", row->fields[i].name,
                         row->fields[i].required ? "" : "?");
        }
        write_bytes(&line, " |", sizeof " |");
        if (kind != COMMAND_PAYMENT && strstr(document, (const char *)line.data) == NULL) {
            fail_msg("docs/internals/formats.md does not have the row:%s", (const char *)line.data);
        }
    }
    buffer_deinit(&line);
    free(document);
}

/* Payments have a codec of their own: it must know each field that the table has. */
static void the_codec_keeps_every_field(void **state)
{
    (void)state;
    struct buffer out;
    buffer_init(&out, REQUEST_BYTES_MAX);
    forms_init(&forms, test_seed());
    for (int round = 0; round < 3000; round++) {
        struct command command;
        struct command back;
        forms_clear(&forms);
        buffer_clear(&out);
        forms_command(&forms, &command);
        const struct command_row *row = command_row(command.kind);
        command_write(&out, &command);
        struct reader reader = reader_of(out.data, out.size);
        check_ok(command_read(&reader, &back, NULL));
        for (uint32_t i = 0; i < row->fields_count; i++) {
            const struct field_spec *field = &row->fields[i];
            if (field_in_legs(field)) {
                continue;
            }
            const bool given = field_given(field, &command.payment);
            if (given != field_given(field, &back.payment) ||
                (given && !field_same(field, &command.payment, &back.payment))) {
                fail_msg("%s: the codec loses \"%s\"", row->method, field->name);
            }
        }
        for (uint32_t leg = 0; command.kind == COMMAND_PAYMENT && leg < command.payment.legs_count;
             leg++) {
            for (uint32_t i = 0; i < LEG_FIELDS; i++) {
                if (!field_same(&leg_fields[i], &command.payment.legs[leg],
                                &back.payment.legs[leg])) {
                    fail_msg("payment.create: the codec loses \"legs[].%s\"", leg_fields[i].name);
                }
            }
        }
    }
    buffer_deinit(&out);
}

static void corpus_fail(const struct command_row *row, const char *what)
{
    fail_msg("tests/fuzz/corpus/request/%s %s: `make_corpus tests/fuzz/corpus` makes it anew",
             row->method, what);
}

/* Of requests of one command: does any of them give the field? */
static bool corpus_has(struct text requests, const struct field_spec *field)
{
    struct reader reader = reader_of(requests.data, requests.size);
    enum request_mode mode = REQUEST_BARRIER;
    uint32_t count = 0;
    static struct command command;
    check_ok(request_read_head(&reader, &mode, &count));
    for (uint32_t i = 0; i < count; i++) {
        if (command_read(&reader, &command, NULL) != STATUS_OK) {
            return false;
        }
        if (field_given(field, command_body(&command))) {
            return true;
        }
    }
    return false;
}

/* Else fuzzing begins without the newest forms, and seldom finds them by itself. */
static void the_fuzz_corpus_has_every_field(void **state)
{
    (void)state;
    for (uint32_t kind = 1; kind < COMMAND_KINDS; kind++) {
        const struct command_row *row = command_row(kind);
        char path[128];
        (void)snprintf(path, sizeof path, "tests/fuzz/corpus/request/%s", row->method);
        size_t size = 0;
        char *requests = test_source_read(path, &size);
        if (requests == NULL) {
            corpus_fail(row, "is missing");
        }
        for (uint32_t i = 0; i < row->fields_count; i++) {
            if (!field_in_legs(&row->fields[i]) &&
                !corpus_has((struct text){requests, size}, &row->fields[i])) {
                char what[64];
                (void)snprintf(what, sizeof what, "has no \"%s\"", row->fields[i].name);
                corpus_fail(row, what);
            }
        }
        free(requests);
    }
}

static void an_omitted_field_has_no_text(void **state)
{
    (void)state;
    static struct command command = {.kind = COMMAND_RULE_CREATE};
    command.rule_create.tier = TEXT("left over");
    assert_int_equal(command_text(&command, FIELD_TIER).size, 0);
    command.rule_create.has_tier = true;
    assert_true(text_equal(command_text(&command, FIELD_TIER), TEXT("left over")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_kind_has_all_columns),
        cmocka_unit_test(nothing_is_added_to_level_1),
        cmocka_unit_test(one_number_is_one_name),
        cmocka_unit_test(an_omitted_field_has_no_text),
        cmocka_unit_test(every_number_is_documented),
        cmocka_unit_test(the_order_of_fields_is_documented),
        cmocka_unit_test(the_codec_keeps_every_field),
        cmocka_unit_test(the_fuzz_corpus_has_every_field),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
