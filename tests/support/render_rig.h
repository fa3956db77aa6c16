/*
 * A client's call with its reply, as a worker has them: begin() takes the request, the test writes
 * what the node answered into call.answer, and render_answer gives the text in `out`. Included
 * behind all other headers.
 */
#ifndef TESTS_SUPPORT_RENDER_RIG_H
#define TESTS_SUPPORT_RENDER_RIG_H

#include "gateway/render/render.h"
#include "ledger/api/outcome.h"
#include "tests/support/check.h"

#include <string.h>

#define UUID "0198d2c4-a0f0-7c3e-9b1f-5a1122334455"
#define TIME "\"2026-11-23T10:15:30.201000001Z\""

static struct message_reader *reader;
static struct call call;
static struct buffer out;

/* False where the reply is an error. */
static inline bool render_answer(const struct call *answered, struct buffer *text)
{
    return render_told(answered, text).code == CODE_OK;
}

/* Adds an object to call.answer as a scan does. */
static inline void scan_finds(struct found found)
{
    struct json_writer writer = json_writer_of(&call.answer);
    (void)render_found(&writer, &found, &call.answer);
}

static inline int render_rig_open(void **state)
{
    (void)state;
    call_init(&call);
    buffer_init(&out, SESSION_WRITE_BYTES_MAX);
    return message_reader_open(&reader, SESSION_WRITE_BYTES_MAX) == STATUS_OK ? 0 : -1;
}

static inline int render_rig_close(void **state)
{
    (void)state;
    message_reader_close(reader);
    call_deinit(&call);
    buffer_deinit(&out);
    return 0;
}

static inline int64_t the_time(void)
{
    int64_t time_ns = 0;
    assert_true(time_parse(TEXT("2026-11-23T10:15:30.201000001Z"), &time_ns));
    return time_ns;
}

/* Starts a call as the worker does: the request as text, then an empty answer. */
static inline enum prepared begin(const char *json)
{
    struct message message;
    struct failure failure;
    assert_int_equal(message_read(reader, text_of(json), &message, &failure), CODE_OK);
    enum prepared prepared = method_prepare(message.first, &call, &failure);
    if (prepared == PREPARED_FAILURE) {
        fail_msg("%s: %s", json, failure.message);
    }
    call.code = CODE_OK;
    call.seq = prepared == PREPARED_IMMEDIATE ? 0 : 900; /* the node never saw it */
    call.term = 12;
    call.time_ns = the_time();
    buffer_clear(&call.answer);
    buffer_clear(&out);
    return prepared;
}

static inline void assert_out(const char *wanted)
{
    assert_false(out.failed);
    struct text text = {(const char *)out.data, out.size};
    if (!text_equal(text, text_of(wanted))) {
        fail_msg("\n%.*s\nwanted\n%s", (int)text.size, text.data, wanted);
    }
    const struct value *root = NULL;
    struct failure failure;
    struct reply reply;
    assert_int_equal(message_parse(reader, text, &root, &failure), CODE_OK);
    assert_true(reply_read(root, &reply));
}

/* The reply so far contains this text. */
static inline void assert_has(const char *part)
{
    assert_false(out.failed);
    if (memmem(out.data, out.size, part, strlen(part)) == NULL) {
        fail_msg("\n%.*s\nhas no\n%s", (int)out.size, (const char *)out.data, part);
    }
}

static inline struct outcome an_outcome(enum code code)
{
    struct outcome outcome = {.code = code,
                              .kind = COMMAND_PAYMENT,
                              .short_form = true,
                              .seq = 918274,
                              .term = 12,
                              .time_ns = the_time()};
    assert_true(uuid_parse(TEXT(UUID), &outcome.id));
    return outcome;
}

static inline void begin_payment(void)
{
    assert_int_equal(
        begin("{\"jsonrpc\":\"2.0\",\"id\":7,\"method\":\"payment.create\",\"params\":{"
              "\"id\":\"" UUID "\",\"debit\":\"alice\",\"credit\":\"shop\","
              "\"amount\":\"1999\"}}"),
        PREPARED_CALL);
}

static inline struct account_shown an_account(void)
{
    return (struct account_shown){.id = TEXT("alice"),
                                  .currency = TEXT("EUR"),
                                  .scale = 2,
                                  .state = ACCOUNT_FROZEN,
                                  .overdraft_limit = 100,
                                  .posted = 7,
                                  .held = 1,
                                  .available = 106,
                                  .debits_posted = {{3}},
                                  .credits_posted = {{10}},
                                  .debits_held = 1,
                                  .entries = 2,
                                  .changed_seq = 9,
                                  .seq = 5,
                                  .term = 1,
                                  .time_ns = the_time()};
}

#define ACCOUNT                                                                                    \
    "\"id\":\"alice\",\"currency\":\"EUR\",\"scale\":2,\"normal\":\"credit\","                     \
    "\"state\":\"frozen\",\"overdraft\":\"100\",\"posted\":\"7\",\"held\":\"1\",\"available\":"    \
    "\"106\","                                                                                     \
    "\"debits_posted\":\"3\",\"credits_posted\":\"10\",\"debits_held\":\"1\","                     \
    "\"credits_held\":\"0\",\"entries\":2,\"changed_seq\":9,\"opened_seq\":5,\"opened_at\":" TIME

static inline struct answer_head a_head(uint32_t count)
{
    return (struct answer_head){
        .code = CODE_OK, .seq = 42, .term = 3, .time_ns = the_time(), .count = count};
}

#endif
