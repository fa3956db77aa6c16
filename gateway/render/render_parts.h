/*
 * Pieces of replies that several files write. Private to gateway/render/render*.c.
 */
#ifndef GATEWAY_RENDER_PARTS_H
#define GATEWAY_RENDER_PARTS_H

#include "gateway/json/json.h"
#include "gateway/render/render.h"
#include "ledger/api/outcome.h"
#include "ledger/api/past_shown.h"
#include "ledger/api/rule_shown.h"
#include "ledger/api/sum.h"
#include "ledger/api/user_shown.h"

/* Where in the ledger's history an answer stands. */
struct position_shown {
    uint64_t seq; /* 0: none, nothing is shown */
    uint64_t term;
    int64_t time_ns;
};

/* What an error object says. */
struct error_shown {
    enum code code;
    struct text message;  /* empty: the code's own text */
    struct text param;    /* empty: left out */
    struct text account;  /* that it is about; empty: left out */
    struct text currency; /* insufficient_funds: how much of what; empty: left out */
    i128 available;
    bool keeps_id;         /* it is recorded, whatever its code says */
    bool available_unseen; /* it is left out: the balance is another's */
    bool sweep;            /* `available` is that of all sources of a sweep */
    u128 needed;
    uint64_t changed_seq;             /* changed_meanwhile; 0: left out */
    const struct outcome_row *stands; /* account_not_empty: what is there; NULL: left out */
    struct text payment;              /* that the refusal names; empty: left out */
    const char *status;               /* hold_ended: how; NULL: left out */
    struct text by;                   /* not_approved: who rejected it; empty: left out */
    const char *method;               /* not_allowed; NULL: left out */
    struct standing original;         /* idempotency_mismatch; seq 0: left out */
    const struct outcome *limited;    /* a refusal by a mandate or rule; NULL: none */
    bool unrecorded;                  /* nothing was stored, whatever the code's row says */
    bool has_position;
    struct position_shown position;
    bool has_replayed;
    bool replayed;
    struct text trace; /* of the request's line in the log; empty: left out */
};

/* {"jsonrpc":"2.0","id":... ; the caller goes on with a result or error and reply_end. */
struct json_writer reply_begin(const struct rpc_request *request, struct buffer *out);
void reply_end(struct json_writer *writer);

/* "error":{...} as a field. */
void error_write(struct json_writer *writer, const struct error_shown *error);
/* A whole reply that is an error. */
void error_reply(const struct rpc_request *request, const struct error_shown *error,
                 struct buffer *out);

/* The name of the parameter that a point was given in. */
const char *unreached_param(const struct query *query, enum unreached unreached);
/* Says that this point is not reached, and names the Unix time that a seq may be. */
struct text unreached_message(const struct query *query, enum unreached unreached,
                              char text[FAILURE_MESSAGE_BYTES_MAX]);
/* `provisional` and `warning` as fields, if a point is not reached. */
void provisional_write(struct json_writer *writer, const struct query *query,
                       const struct answer_head *head);

/* seq, term, time as fields. */
void position_write(struct json_writer *writer, const struct position_shown *position);

/*
 * "error":{...} of a refused outcome. prefix: of the path ("items[3]."). state: shown by refusals
 * that rest on the ledger without a seq of their own. terse: the code's own text, no amounts.
 */
void outcome_error_write(struct json_writer *writer, const struct outcome *outcome,
                         const char *prefix, const struct position_shown *state, bool terse);

/* The writers of results.def, such as account_json. Each writes members without braces. */
#define OBJECT(schema, write, ...) void write(struct json_writer *writer, __VA_ARGS__);
#include "gateway/methods/results.def"

/* Each decodes one object and writes its members without braces. False if the bytes are damaged. */
bool account_render(struct json_writer *writer, struct reader *reader);
bool user_render(struct json_writer *writer, struct reader *reader);
bool rule_render(struct json_writer *writer, struct reader *reader);

/* Copy what render_found wrote: the members of one object, or an array of objects. False if the
 * bytes are damaged. */
bool found_copy(struct json_writer *writer, struct reader *reader);
bool found_array_copy(struct json_writer *writer, const char *key, uint32_t count,
                      struct reader *reader);

/* Of a payment that is not plain: "kind", and what it says of its original, as fields. */
void kind_write(struct json_writer *writer, const struct outcome *outcome,
                const struct payment *payment);
/* "status", and of a hold "ends_at"; payment NULL: a plain one. */
void payment_status_write(struct json_writer *writer, const struct outcome *outcome,
                          const struct payment *payment);
const char *payment_status_text(enum payment_status status);
/* "by", where it is told. */
void by_write(struct json_writer *writer, const struct sender_shown *by);
/* Fields of a payment that waits or waited for approval. */
void wait_show(struct json_writer *writer, const struct wait_shown *wait);
/* "result" or "error" of payment.approve and payment.reject where it is not what payment.create
 * would say. Else false, and nothing is written. */
bool step_write(struct json_writer *writer, const struct call *call, struct told *told);
/* Fields of a leg, without braces. */
void leg_write(struct json_writer *writer, const struct leg *leg);
/* "balances":[...] */
void balances_write(struct json_writer *writer, const struct outcome *outcome);

/* Fields of a payment without braces, as its seq left it; held: after each of its entries, NULL
 * where it changes nothing of that. */
void payment_write_then(struct json_writer *writer, const struct payment_shown *view,
                        const u128 *held);
/* Fields of an event without braces; and the members of a list of them, but for the state's. */
void event_write(struct json_writer *writer, const struct event_shown *event);
bool events_write(struct json_writer *writer, const struct query *query,
                  const struct answer_head *head, struct reader *reader);
/* The result of event.subscribe and event.unsubscribe, without braces. */
void subscription_write(struct json_writer *writer, uint32_t number,
                        const struct event_cursor *cursor);

/* Decodes period_settings and writes their members. False if the bytes are damaged. */
bool period_render(struct json_writer *writer, struct reader *reader);
/* `lines` and `cursor` of a statement by effective time. Likewise. */
bool effective_lines_write(struct json_writer *writer, const struct answer_head *head,
                           struct reader *reader);

/* The result of account.sum as one value, and the currency that its query names. */
bool sum_result_write(struct json_writer *writer, const struct query *query,
                      const struct answer_head *head, struct reader *reader);
struct text sum_currency(const struct query *query);
/* The result of payment.simulate as one value. */
bool simulation_write(struct json_writer *writer, const struct call *call,
                      const struct answer_head *head, struct reader *reader);
/* An accepted payment as one value. A simulated one has `would`, and no id or position. */
bool payment_result_write(struct json_writer *writer, const struct outcome *outcome,
                          struct reader *reader, bool terse, bool simulated);

/* One reply each; false where the answer's bytes are damaged (out is then to be cut back). */
bool execute_write(const struct call *call, struct buffer *out, struct told *told);
bool read_write(const struct call *call, struct buffer *out, struct told *told);

/* {"results":[...]} of a batch as one value, from outcomes and refused items. */
bool batch_write(struct json_writer *writer, const struct call *call, struct told *told);

/* A buffer in the caller's memory, so that no failed allocation can cut a text. Do not deinit it.
 */
static inline struct buffer scratch_of(uint8_t *bytes, size_t size)
{
    return (struct buffer){.data = bytes, .capacity = size, .size_max = size};
}

#endif
