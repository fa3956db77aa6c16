/*
 * Repeats an array until nothing in it is refused for now: opening and asking change nothing the
 * second time.
 */
#include "cli/bench/bench_ask.h"

#include "base/check.h"
#include "base/system/clock.h"

#include <time.h>

static void requests_write(const struct bench_ask *ask, uint64_t first, uint32_t count,
                           struct buffer *requests)
{
    struct buffer params;
    buffer_init(&params, MESSAGE_BYTES_MAX);
    buffer_clear(requests);
    for (uint32_t i = 0; i < count; i++) {
        buffer_clear(&params);
        ask->write(ask->data, first + i, &params);
        write_u8(requests, i == 0 ? '[' : ',');
        message_write_request(requests, i, text_of(ask->method),
                              (struct text){(const char *)params.data, params.size});
    }
    write_u8(requests, ']');
    buffer_deinit(&params);
}

/* One of them was refused for now. */
static bool answers_again(const struct value *answers)
{
    for (const struct value *row = value_first(answers); row != NULL; row = value_next(row)) {
        struct reply reply;
        if (reply_read(row, &reply) && reply.result == NULL && reply.retryable) {
            return true;
        }
    }
    return false;
}

static bool answers_tell(const struct bench_ask *ask, uint64_t first, uint32_t count,
                         const struct value *answers)
{
    bool more = true;
    for (const struct value *row = value_first(answers); row != NULL; row = value_next(row)) {
        struct reply reply;
        uint64_t number = 0;
        if (reply_read(row, &reply) && request_id_number(&reply.id, &number) && number < count) {
            more = ask->answer(ask->data, first + number, &reply) && more;
        }
    }
    return more;
}

/* Sends an array until nothing in it is refused for now, or the time is over. */
static enum call_end array_call(const struct bench_ask *ask, struct text requests,
                                struct reply *reply)
{
    const struct timespec rest = {.tv_nsec = CLIENT_RETRY_MS * 1000000L};
    const uint64_t end_ms = clock_monotonic_ms(clock_system()) + CLIENT_TIMEOUT_MS;
    for (;;) {
        const enum call_end end = caller_call_many(ask->caller, ask->method, requests, reply);
        if (end != CALL_DONE || !answers_again(reply->result) ||
            clock_monotonic_ms(clock_system()) >= end_ms) {
            return end;
        }
        (void)nanosleep(&rest, NULL);
    }
}

enum call_end bench_ask_run(const struct bench_ask *ask)
{
    enum call_end end = CALL_DONE;
    struct buffer requests;
    bool more = true;
    buffer_init(&requests, MESSAGE_BYTES_MAX);
    for (uint64_t first = 0; first < ask->count && more && end == CALL_DONE;
         first += ENVELOPES_MAX) {
        const uint64_t left = ask->count - first;
        const uint32_t count = left < ENVELOPES_MAX ? (uint32_t)left : ENVELOPES_MAX;
        struct reply reply;
        requests_write(ask, first, count, &requests);
        assert(!requests.failed);
        end = array_call(ask, (struct text){(const char *)requests.data, requests.size}, &reply);
        more = end == CALL_DONE && answers_tell(ask, first, count, reply.result);
    }
    buffer_deinit(&requests);
    return end;
}
