/*
 * Repeats the requests of an array that were refused for now, until each has its answer. Only those
 * are repeated, so that a user with a low rate makes progress.
 */
#include "cli/rpc/ask.h"

#include "base/check.h"
#include "base/system/clock.h"

#include <time.h>

static_assert(ENVELOPES_MAX <= 64, "one bit for each request of an array");

/* The requests from `first` on that go out together. */
struct array {
    uint64_t first;
    uint64_t open; /* bit i: request first + i has no answer yet */
    bool more;     /* no callback has ended the run */
};

static void requests_write(const struct ask *ask, const struct array *array,
                           struct buffer *requests)
{
    struct buffer params;
    buffer_init(&params, MESSAGE_BYTES_MAX);
    buffer_clear(requests);
    for (uint32_t i = 0; i < ENVELOPES_MAX; i++) {
        if ((array->open >> i & 1) == 0) {
            continue;
        }
        buffer_clear(&params);
        ask->write(ask->data, array->first + i, &params);
        write_u8(requests, requests->size == 0 ? '[' : ',');
        message_write_request(requests, i, text_of(ask->method),
                              (struct text){(const char *)params.data, params.size});
    }
    write_u8(requests, ']');
    buffer_deinit(&params);
    assert(!requests->failed);
}

/* last: a refusal for now counts as the answer too. */
static void answers_tell(const struct ask *ask, struct array *array, const struct value *answers,
                         bool last)
{
    for (const struct value *row = value_first(answers); row != NULL; row = value_next(row)) {
        struct reply reply;
        uint64_t i = 0;
        if (reply_read(row, &reply) && request_id_number(&reply.id, &i) && i < ENVELOPES_MAX &&
            (array->open >> i & 1) == 1 && (reply.result != NULL || !reply.retryable || last)) {
            array->open &= ~(UINT64_C(1) << i);
            array->more = ask->answer(ask->data, array->first + i, &reply) && array->more;
        }
    }
}

/* Gives up after CLIENT_TIMEOUT_MS without any answer. */
static enum call_end array_call(const struct ask *ask, struct array *array, struct buffer *requests)
{
    const struct timespec rest = {.tv_nsec = CLIENT_RETRY_MS * 1000000L};
    uint64_t progress_ms = clock_monotonic_ms(clock_system());
    for (;;) {
        struct reply reply;
        requests_write(ask, array, requests);
        const struct text text = {(const char *)requests->data, requests->size};
        const enum call_end end = caller_call_many(ask->caller, ask->method, text, &reply);
        if (end != CALL_DONE) {
            return end;
        }
        const uint64_t now_ms = clock_monotonic_ms(clock_system());
        const uint64_t open_before = array->open;
        const bool last = now_ms - progress_ms >= CLIENT_TIMEOUT_MS;
        answers_tell(ask, array, reply.result, last);
        if (array->open == 0 || last) {
            return array->open == 0 ? CALL_DONE : CALL_UNREACHABLE;
        }
        progress_ms = array->open != open_before ? now_ms : progress_ms;
        (void)nanosleep(&rest, NULL);
    }
}

enum call_end ask_run(const struct ask *ask)
{
    enum call_end end = CALL_DONE;
    struct buffer requests;
    struct array array = {.more = true};
    buffer_init(&requests, MESSAGE_BYTES_MAX);
    for (; array.first < ask->count && array.more && end == CALL_DONE;
         array.first += ENVELOPES_MAX) {
        const uint64_t left = ask->count - array.first;
        array.open = UINT64_MAX >> (64 - (left < ENVELOPES_MAX ? left : ENVELOPES_MAX));
        end = array_call(ask, &array, &requests);
    }
    buffer_deinit(&requests);
    return end;
}
