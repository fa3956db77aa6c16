/* One JSON-RPC message reader for a test file, with its cmocka set-up and tear-down. */
#ifndef TESTS_SUPPORT_READER_FIXTURE_H
#define TESTS_SUPPORT_READER_FIXTURE_H

#include "gateway/json/message.h"
#include "tests/support/check.h"

static struct message_reader *reader;

static inline int open_reader(void **state)
{
    (void)state;
    return message_reader_open(&reader, MESSAGE_BYTES_MAX) == STATUS_OK ? 0 : -1;
}

static inline int close_reader(void **state)
{
    (void)state;
    message_reader_close(reader);
    return 0;
}

static inline const struct value *parse(const char *json)
{
    const struct value *root = NULL;
    struct failure failure;
    enum code code = message_parse(reader, text_of(json), &root, &failure);
    if (code != CODE_OK) {
        fail_msg("%s: %s", json, failure.message);
    }
    return root;
}

static inline void assert_text(struct text text, const char *wanted)
{
    if (!text_equal(text, text_of(wanted))) {
        fail_msg("'%.*s', wanted '%s'", (int)text.size, text.data, wanted);
    }
}

#endif
