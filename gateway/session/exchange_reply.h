/*
 * The replies of an exchange (gateway/session/exchange.h), for exchange.c alone. A reply is
 * rendered into its worker's one buffer; from there it goes out at once, or waits for the rest of
 * its array.
 */
#ifndef GATEWAY_EXCHANGE_REPLY_H
#define GATEWAY_EXCHANGE_REPLY_H

#include "gateway/render/render.h"
#include "gateway/session/session.h"

struct exchange {
    struct list node;        /* in the session's exchanges */
    struct session *session; /* NULL: gone */
    bool is_array;
    bool reading;   /* its requests are still being read */
    bool full;      /* a reply did not fit its array: further lists are not read */
    bool replied;   /* not an array, and its reply is out */
    uint32_t open;  /* calls that are out and whose requests have no reply */
    uint32_t late;  /* calls that are out, and whose requests have one */
    uint32_t items; /* of all its batches */
    uint32_t place; /* in its array: of the request that is being answered */
    struct buffer
        replies; /* of an array, as far as they are known, in the order in which they were */
    struct buffer parts;    /* struct part: where each of them lies */
    uint64_t waiting_bytes; /* of them, counted in the session */
    struct call calls[];    /* one for each request, in their order */
};

/*
 * Up to the first bound an array's replies are as they would be alone. Behind it reads are refused,
 * and what was executed is told tersely: for that there always is room.
 */
enum {
    REFUSAL_BYTES_MAX = 1024,
    SINGLE_BYTES_MAX = 96 * 1024, /* one payment of 64 legs that waits under 64 rules */
    REPLIES_WHOLE_BYTES_MAX = 12 * 1024 * 1024,
    REPLIES_BYTES_MAX = REPLIES_WHOLE_BYTES_MAX + ARRAY_ITEMS_MAX * TERSE_RESULT_BYTES_MAX +
                        ENVELOPES_MAX * SINGLE_BYTES_MAX
};

static_assert(REPLIES_BYTES_MAX + ENVELOPES_MAX * REFUSAL_BYTES_MAX < SESSION_WRITE_BYTES_MAX,
              "the answer to an array fits the write queue");

/* Takes no memory before the first reply of an array. */
void exchange_replies_init(struct exchange *exchange);
/* All requests are answered: an array goes out, if its session is still there, and is freed. */
void exchange_replies_end(struct exchange *exchange);

/* The worker's buffer, emptied: render one reply into it. */
struct buffer *exchange_reply_begin(struct session *session);
/* Whether the reply just rendered can be sent: memory sufficed, and an array has room for it. */
bool exchange_reply_fits(const struct exchange *exchange, size_t replies_max);
/* The reply just rendered goes out, or joins those of its array, at exchange->place. */
void exchange_reply_end(struct exchange *exchange);
/* All of it for an error that is only a code. call: NULL where the node has not had the request. */
void exchange_reply_code(struct exchange *exchange, struct rpc_request *request,
                         const struct call *call, enum code code);

#endif
