/*
 * One row per method: its name, its fields, its parser. The rows make the dispatch, the strict
 * check of fields, and the OpenRPC document. Commands have theirs in ledger/commands.c. Private to
 * gateway/methods/method*.c and gateway/methods/discover.c.
 */
#ifndef GATEWAY_METHOD_TABLE_H
#define GATEWAY_METHOD_TABLE_H

#include "gateway/methods/discover_objects.h"
#include "gateway/methods/fields.h"
#include "gateway/methods/method.h"
#include "ledger/model/commands.h"

struct method {
    const char *name;
    enum right right;
    const char *summary;
    /*
     * Turns params (an object or NULL) into the call's question. Returns CODE_OK or the code of
     * *failure; *immediate is set where no call is needed.
     */
    enum code (*parse)(const struct value *params, struct call *call, bool *immediate,
                       struct failure *failure);
    const struct field_spec *params;
    uint32_t params_count;
    /* The result has the members of `object`, a schema of results.def or NULL, then `results`. */
    const struct field_spec *object;
    const struct field_spec *results;
    uint32_t results_count;
};

/* Of a command, made from its own row. */
struct method method_row(enum method_kind kind);

/* A command by itself: the method is its kind. */
struct method method_of_command(const struct command_row *row);

/* The rows of all others, in their own files. */
extern const struct method method_currency_list;
extern const struct method method_user_list;
extern const struct method method_mandate_list;
extern const struct method method_rule_list;
extern const struct method method_period_get;
extern const struct method method_account_get;
extern const struct method method_account_list;
extern const struct method method_account_statement;
extern const struct method method_account_sum;
extern const struct method method_payment_batch;
extern const struct method method_payment_simulate;
extern const struct method method_payment_approve;
extern const struct method method_payment_reject;
extern const struct method method_payment_get;
extern const struct method method_payment_list;
extern const struct method method_event_list;
extern const struct method method_event_subscribe;
extern const struct method method_event_unsubscribe;
extern const struct method method_ledger_totals;
extern const struct method method_ledger_info;
extern const struct method method_ledger_digest;
extern const struct method method_cluster_status;
extern const struct method method_cluster_clock;
extern const struct method method_cluster_clients;
extern const struct method method_cluster_add;
extern const struct method method_cluster_remove;
extern const struct method method_cluster_lead;
extern const struct method method_session_login;
extern const struct method method_rpc_discover;

/* Reads one payment; texts are borrowed from the message, its metadata maybe from `metadata`. */
enum code payment_parse(const struct value *object, int32_t item, bool oversized,
                        char metadata[METADATA_BYTES_MAX], struct payment *payment,
                        struct failure *failure);

/* The same for an item of payment.simulate, which gets a random id if it has none. */
enum code simulated_parse(const struct value *object, int32_t item,
                          char metadata[METADATA_BYTES_MAX], struct payment *payment,
                          struct failure *failure);
#define SIMULATE_TOO_LARGE "a simulation can have at most 256 legs in all. Send fewer items"
/* The fields of such an item; returns their number. */
uint32_t simulated_fields(struct field_spec specs[FIELDS_MAX]);

/* The mode of a batch's request form. */
enum request_mode batch_mode(bool atomic, bool brief);
/* Writes the head of a form anew, once it is known how many payments follow it. */
void batch_head_write(struct buffer *form, size_t head_size, enum request_mode mode,
                      uint32_t count);

/* Every read takes these two fields, one after the other; `index` is that of the first. */
#define FIELDS_READ_MODE                                                                           \
    {"min_seq", TYPE_INTEGER, false, "read a state that includes this seq"},                       \
    {                                                                                              \
        "stale", TYPE_BOOLEAN, false, "read this node's local state, which may be stale"           \
    }
void fields_read_mode(struct fields *fields, uint32_t index, struct call *call);

/* The last parameter of every method that takes a point, and what its result then may have. */
#define FIELD_FINAL_SPEC                                                                           \
    {                                                                                              \
        "final", TYPE_BOOLEAN, false, "true: reject a point that the ledger has not reached"       \
    }
#define FIELDS_PROVISIONAL                                                                         \
    {"provisional", TYPE_BOOLEAN, false,                                                           \
     "true: a point is not reached or a period is open, so the result can change"},                \
    {                                                                                              \
        "warning", TYPE_STRING, false, "with provisional: the reason, for people"                  \
    }
/* Call it after the points and the read mode are read, and before the cursor. */
void fields_final(struct fields *fields, struct call *call);

#define FIELD_METADATA_ERASED                                                                      \
    {                                                                                              \
        "metadata_erased", TYPE_BOOLEAN, false, "true in place of metadata that was erased"        \
    }
#define FIELD_EFFECTIVE_SPEC                                                                       \
    {                                                                                              \
        "effective_before", TYPE_TIME, false,                                                      \
            "count the payments with an earlier effective time; must lie on a quarter of an hour"  \
    }
/* Reads that field, and makes the query one by effective time if it is given. */
void fields_effective(struct fields *fields, uint32_t index, struct query *query);
/* Reads a time that must lie on a quarter of an hour. *time_ns is 0 before. */
void fields_slot_time(struct fields *fields, uint32_t index, int64_t *time_ns);

/* Fields of the state that was read, or of an outcome's entry. */
#define FIELDS_POSITION                                                                            \
    {"seq", TYPE_INTEGER, true, "sequence number"}, {"term", TYPE_INTEGER, true, "Raft term"},     \
    {                                                                                              \
        "time", TYPE_TIME, true, "ledger time"                                                     \
    }

/* Of a payment that is not a plain one. */
#define FIELDS_KIND                                                                                \
    {"kind", TYPE_STRING, false,                                                                   \
     "hold, capture, release, refund, raise, lower or expiry; omitted for a plain payment",        \
     .schema = "PaymentKind"},                                                                     \
        {"original", TYPE_UUID, false,                                                             \
         "capture, release, refund, raise, lower: id of the original payment"},                    \
        {"force", TYPE_BOOLEAN, false, "true: it ignores freezes and overdraft limits"},           \
        {"keep", TYPE_BOOLEAN, false, "true: a capture that leaves the rest held"},                \
        {"all_captures", TYPE_BOOLEAN, false, "true: a refund whose original is a hold"},          \
        {"use_expiring", TYPE_BOOLEAN, false, "true: a payment or hold that spends credit first"}, \
        {"expiring", TYPE_TURNOVER, false, "the unexpired credit of its main account afterwards"}, \
        {"pending_seq", TYPE_INTEGER, false, "seq at which the payment became pending approval"},  \
        {"approvals", TYPE_ARRAY, false, "per rule that required approval: rule, need, by",        \
         .schema = "Approval"},                                                                    \
    {                                                                                              \
        "ends_at", TYPE_TIME, false, "hold, raise or pending payment: when it expires"             \
    }

/* Gives the call a query of this kind. */
void call_set_query(struct call *call, enum query_kind kind);

/* What the parser refused of an independent batch, in item order (call->rpc.refused). */
struct refused_item {
    uint32_t index;
    enum code code;
    struct text param;
    struct text message;
    struct uuid payment; /* zero if the item has no valid id */
};
void refused_item_write(struct buffer *out, uint32_t index, const struct uuid *payment,
                        const struct failure *failure);
/* False where the buffer ends. */
bool refused_item_read(struct reader *reader, struct refused_item *item);

/* ---- the document (discover.c) -------------------------------------------------------------- */

/* Writes the OpenRPC document as one JSON value. */
void discover_write(struct json_writer *writer);

/* The cursor of an account's span, which also says where it ends. After fields_read_mode. */
void fields_span_cursor(struct fields *fields, uint32_t index, struct call *call);
/* The query reads the state at the seq that a cursor names. After fields_read_mode. */
void call_continue_at(struct call *call, uint64_t seq);
/* The prefix of account ids that the query is about. */
void fields_prefix(struct fields *fields, uint32_t index, struct query *query);

/*
 * Reads the fields of a command whose kind is set; item is -1 outside a batch. A retry of a stored
 * command may repeat that command's amounts, even if a new command may not have them.
 */
enum code command_fields_parse(const struct call *call, const struct value *object, int32_t item,
                               char metadata[METADATA_BYTES_MAX], struct command *command,
                               struct failure *failure);

#endif
