/*
 * A client's request made ready, as a worker does it; what came of it stands in `call` and
 * `failure`. Included behind all other headers.
 */
#ifndef TESTS_SUPPORT_METHOD_RIG_H
#define TESTS_SUPPORT_METHOD_RIG_H

#include "gateway/methods/method.h"
#include "tests/support/check.h"

#include <string.h>

static struct message_reader *reader;
static struct call call;
static struct failure failure;

static inline int method_rig_open(void **state)
{
    (void)state;
    call_init(&call);
    return message_reader_open(&reader, MESSAGE_BYTES_MAX) == STATUS_OK ? 0 : -1;
}

static inline int method_rig_close(void **state)
{
    (void)state;
    message_reader_close(reader);
    call_deinit(&call);
    return 0;
}

static inline enum prepared prepare_text(struct text text)
{
    struct message message;
    failure = (struct failure){.code = CODE_OK};
    assert_int_equal(message_read(reader, text, &message, &failure), CODE_OK);
    return method_prepare(message.first, &call, &failure);
}

/* params: the inside of the object. */
static inline enum prepared prepare(const char *method, const char *params)
{
    struct buffer json;
    buffer_init(&json, MESSAGE_BYTES_MAX);
    write_format(&json, "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"%s\",\"params\":{%s}}", method,
                 params);
    assert_false(json.failed);
    enum prepared prepared = prepare_text((struct text){(const char *)json.data, json.size});
    buffer_deinit(&json);
    return prepared;
}

static inline void expect_refused(const char *method, const char *params, enum code code,
                                  const char *param)
{
    enum prepared prepared = prepare(method, params);
    if (prepared != PREPARED_FAILURE || failure.code != code || strcmp(failure.param, param) != 0) {
        fail_msg("%s {%s}: prepared %d, code %d '%s', wanted %d '%s'", method, params,
                 (int)prepared, (int)failure.code, failure.param, (int)code, param);
    }
}

#endif
