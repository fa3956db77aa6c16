/*
 * Requests and answers of the load, without a tree of values: requests are fixed text with ids and
 * accounts put in, answers are compared with what a node writes when all is well. Whatever looks
 * different goes through the real parser (bench_answer_read): the short way is never the judge of
 * a failure.
 */
#ifndef CLIENT_BENCH_MESSAGE_H
#define CLIENT_BENCH_MESSAGE_H

#include "cli/bench/bench_plan.h"

enum { BENCH_AMOUNT_MINOR = 100, BENCH_SCALE = 2, BENCH_ACCOUNT_BYTES = 14 };

/* One request with payments. */
struct bench_batch {
    const struct bench_plan *plan;
    uint32_t lane;
    uint64_t number; /* of the request in its lane */
    uint32_t ms;     /* the time in its ids */
};

/* The id of one of its payments. */
struct uuid bench_item_id(const struct bench_batch *batch, uint32_t item);

/* Slot numbers on the wire; all have four digits. */
enum { BENCH_WIRE_ID_FIRST = 1000 };
static_assert(BENCH_WIRE_ID_FIRST + SESSION_REQUESTS_MAX <= 10000, "four digits");

/* "bench-0000042" and a terminator. */
void bench_account_name(uint32_t account, char name[BENCH_ACCOUNT_BYTES]);

/* Each appends one whole request. */
void bench_request_pay(const struct bench_batch *batch, struct bench_dice *dice, uint32_t slot,
                       struct buffer *out);
void bench_request_account(uint32_t account, uint32_t slot, bool stale, struct buffer *out);
void bench_request_payment(const struct uuid *id, uint32_t slot, bool stale, struct buffer *out);

/* The slot that an answer names; false where it begins differently from what a node writes. */
bool bench_answer_slot(struct text message, uint32_t *slot);

/* What became of the payments of a request. */
struct bench_verdict {
    uint32_t posted;
    uint32_t refused;
    uint32_t overloaded; /* of the refused ones */
    uint32_t unknown;
    bool retryable;          /* one of the codes is */
    uint64_t seq;            /* the highest that was acknowledged; 0: none */
    uint32_t retry_after_ms; /* the request as a whole was refused for now */
};

/* How often each code was answered: by the rows of code_table(), the last for what is none. */
enum { BENCH_CODES = CODE_VALUE_MAX + 1 };
struct bench_errors {
    uint64_t counts[BENCH_CODES];
};

/*
 * Judges the answer to a request with payments: that it is the payment's id that was answered, or
 * that the answer accounts for each item of a batch. True: all were posted, found in the short way.
 */
bool bench_answer_scan(const struct bench_batch *batch, struct text message,
                       struct bench_verdict *verdict);

/* The same for every answer, the long way. False: it is no answer to this request at all. */
bool bench_answer_read(const struct bench_batch *batch, const struct reply *reply,
                       struct bench_errors *errors, struct bench_verdict *verdict);

/* A read was answered with a result. */
bool bench_answer_has_result(struct text message);

#endif
