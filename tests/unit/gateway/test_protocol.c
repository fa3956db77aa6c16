/*
 * docs/reference/ against the program: its tables are complete, its requests are what the parsers
 * take, and the refusals that need no ledger are the ones it shows.
 */
#include "gateway/render/render.h"

#include "base/check.h"
#include "ledger/model/commands.h"
#include "tests/support/check.h"

#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { DOCUMENT_BYTES_MAX = 1 << 20 };

static struct buffer document;
static struct message_reader *request_reader;
static struct message_reader *reply_reader;

static int open_all(void **state)
{
    (void)state;
    buffer_init(&document, DOCUMENT_BYTES_MAX);
    glob_t pages;
    if (glob(PAYLEDGER_SOURCE_DIR "/docs/reference/{errors,protocol,methods/*}.md", GLOB_BRACE,
             NULL, &pages) != 0 ||
        !buffer_reserve(&document, DOCUMENT_BYTES_MAX)) {
        return -1;
    }
    for (size_t i = 0; i < pages.gl_pathc; i++) {
        FILE *file = fopen(pages.gl_pathv[i], "rb");
        assert_non_null(file);
        document.size +=
            fread(document.data + document.size, 1, DOCUMENT_BYTES_MAX - 1 - document.size, file);
        (void)fclose(file);
    }
    globfree(&pages);
    document.data[document.size++] = '\0';
    return message_reader_open(&request_reader, MESSAGE_BYTES_MAX) == STATUS_OK &&
                   message_reader_open(&reply_reader, MESSAGE_BYTES_MAX) == STATUS_OK
               ? 0
               : -1;
}

static int close_all(void **state)
{
    (void)state;
    message_reader_close(request_reader);
    message_reader_close(reply_reader);
    buffer_deinit(&document);
    return 0;
}

static const char *certainty_text(enum certainty certainty)
{
    return certainty == YES ? "yes" : certainty == NO ? "no" : "null";
}

static void every_code_has_its_row(void **state)
{
    (void)state;
    uint32_t count = 0;
    const struct code_info *infos = code_table(&count);
    for (uint32_t i = 0; i < count; i++) {
        char row[512];
        (void)snprintf(row, sizeof row, "\n| `%s` | %d | %s | %s | ", infos[i].name,
                       (int)infos[i].rpc_number, certainty_text(infos[i].retryable),
                       certainty_text(infos[i].recorded));
        if (strstr((const char *)document.data, row) == NULL) {
            fail_msg("docs/reference/errors.md has no row %s", row);
        }
    }
}

static void every_method_has_its_section(void **state)
{
    (void)state;
    for (int i = METHOD_FIRST; i < METHOD_COUNT; i++) {
        char heading[128];
        (void)snprintf(heading, sizeof heading, "\n## `%s`\n", method_name((enum method_kind)i));
        if (strstr((const char *)document.data, heading) == NULL) {
            fail_msg("docs/reference/methods/ has no section %s", heading);
        }
    }
}

/* Of a command, and of a batch of them, its row in the ledger says it; else the door does. */
static const char *who_may(enum method_kind method, bool *partly)
{
    const enum command_kind kind =
        method == METHOD_PAYMENT_BATCH ? COMMAND_PAYMENT : (enum command_kind)method;
    const struct rpc_request request = {.has_method = true, .method = method};
    const bool is_step = method == METHOD_PAYMENT_APPROVE || method == METHOD_PAYMENT_REJECT;
    *partly = method == METHOD_CLUSTER_CLOCK || is_step || method == METHOD_PAYMENT_SIMULATE;
    if (method_executes(method) && !is_step) {
        const struct command_row *row = command_row(kind);
        *partly = row->allowed != NULL;
        if (row->roles == (FOR_PAY | FOR_READ | FOR_OPERATE)) {
            return "pay, read, operate";
        }
        return row->roles == FOR_PAY                   ? "pay"
               : row->roles == FOR_OPERATE             ? "operate"
               : row->roles == (FOR_PAY | FOR_OPERATE) ? "pay, operate"
               : row->roles == FOR_ADMIN               ? "admin"
                                                       : "pay, read";
    }
    switch (method_right(&request)) {
    case RIGHT_ADMIN:
        return "admin";
    case RIGHT_OPERATE:
        return "operate";
    case RIGHT_OVERSEE:
        return "full visibility";
    case RIGHT_USER:
        return "any user";
    case RIGHT_ANYBODY:
        break;
    }
    return "no key needed";
}

/* So nobody opens a method, or closes it, without saying so. */
static void every_method_says_who_may_call_it(void **state)
{
    (void)state;
    for (int i = METHOD_FIRST; i < METHOD_COUNT; i++) {
        const enum method_kind method = (enum method_kind)i;
        bool partly = false;
        char row[128];
        char role[64];
        (void)snprintf(row, sizeof row, "\n| [`%s`](", method_name(method));
        const size_t size =
            (size_t)snprintf(role, sizeof role, ") | %s | ", who_may(method, &partly));
        const char *at = strstr((const char *)document.data, row);
        at = at == NULL ? NULL : strchr(at, ')');
        if (at == NULL || strncmp(at, role, size) != 0 || (at[size] != '|') != partly) {
            fail_msg("docs/reference/methods/README.md has no row \"%s...%s%s\"", row + 1, role,
                     partly ? "restriction |" : "|");
        }
    }
}

/* Each in backticks, between the method's heading and the next one. */
static void every_field_of_a_command_is_explained(void **state)
{
    (void)state;
    for (uint32_t kind = 1; kind < COMMAND_KINDS; kind++) {
        const struct command_row *row = command_row(kind);
        char words[128];
        (void)snprintf(words, sizeof words, "\n## `%s`\n", row->method);
        const char *begin = strstr((const char *)document.data, words);
        if (begin == NULL) {
            fail_msg("docs/reference/methods/ has no section %s", words);
        }
        const char *end = strstr(begin + 1, "\n## ");
        for (uint32_t i = 0; i < row->fields_count; i++) {
            (void)snprintf(words, sizeof words, "`%s`", row->fields[i].name);
            const char *at = strstr(begin, words);
            if (at == NULL || (end != NULL && at > end)) {
                fail_msg("docs/reference/methods/: %s does not explain %s", row->method, words);
            }
        }
    }
}

/* The text between the fence line and the next fence; *at moves behind it. False at the end. */
static bool fenced(const char *fence, const char **at, struct text *text)
{
    const char *begin = strstr(*at, fence);
    if (begin == NULL) {
        return false;
    }
    begin += strlen(fence);
    const char *end = strstr(begin, "\n```");
    assert_non_null(end);
    *text = (struct text){begin, (size_t)(end - begin)};
    *at = end + 4;
    return true;
}

/* The refusal that the parsers give must be the one in the document. */
static void refusal_compare(const struct rpc_request *request, const struct failure *failure,
                            const struct reply *reply)
{
    assert_null(reply->result);
    assert_int_equal(reply->rpc_number, code_info(failure->code)->rpc_number);
    assert_true(text_equal(reply->code, text_of(code_info(failure->code)->name)));
    assert_true(text_equal(reply->param, text_of(failure->param)));
    assert_int_equal(reply->id.kind, request->id.kind);
    assert_int_equal(reply->id.size, request->id.size);
    assert_memory_equal(reply->id.text, request->id.text, request->id.size);
}

static uint32_t example_check(struct text request_text, struct text reply_text)
{
    struct message message;
    struct failure failure;
    const struct value *answer = NULL;
    if (message_read(request_reader, request_text, &message, &failure) != CODE_OK ||
        message_parse(reply_reader, reply_text, &answer, &failure) != CODE_OK) {
        fail_msg("%.*s: %s", (int)request_text.size, request_text.data, failure.message);
    }
    const struct value *reply_value = message.is_array ? value_first(answer) : answer;
    static struct call call;
    call_init(&call);
    uint32_t refused = 0;
    for (const struct value *v = message.first; v != NULL; v = message_next(&message, v)) {
        struct reply reply;
        assert_non_null(reply_value);
        assert_true(reply_read(reply_value, &reply));
        if (method_prepare(v, &call, &failure) == PREPARED_FAILURE) {
            refusal_compare(&call.rpc, &failure, &reply);
            refused++;
        } else if (reply.result == NULL) {
            /* Refused by the ledger, or for who asks. */
            assert_true(value_member(reply.data, "seq") != NULL ||
                        reply.rpc_number == code_info(CODE_KEY_UNKNOWN)->rpc_number);
        }
        reply_value = message.is_array ? value_next(reply_value) : NULL;
    }
    assert_null(reply_value);
    call_deinit(&call);
    return refused;
}

static void every_example_is_valid(void **state)
{
    (void)state;
    const char *at = (const char *)document.data;
    struct text request_text, reply_text;
    uint32_t examples = 0;
    uint32_t refused = 0;
    while (fenced("\n```json request\n", &at, &request_text)) {
        assert_memory_equal(at, "\n```json reply\n", 15);
        assert_true(fenced("\n```json reply\n", &at, &reply_text));
        if (memmem(request_text.data, request_text.size, "\"<", 2) != NULL) {
            continue; /* it needs values of an earlier reply, which only test_docs.py has */
        }
        refused += example_check(request_text, reply_text);
        examples++;
    }
    assert_true(examples >= 30);
    assert_true(refused >= 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_code_has_its_row),
        cmocka_unit_test(every_method_has_its_section),
        cmocka_unit_test(every_method_says_who_may_call_it),
        cmocka_unit_test(every_field_of_a_command_is_explained),
        cmocka_unit_test(every_example_is_valid),
    };
    return cmocka_run_group_tests(tests, open_all, close_all);
}
