/*
 * What the parts of `payledgerd missing` share: missing_cluster.c asks the cluster what it has,
 * missing_since.c what it has paid again, missing_requests.c writes what it has not.
 */
#ifndef NODE_MISSING_INTERNAL_H
#define NODE_MISSING_INTERNAL_H

#include "base/net/address.h"
#include "base/system/log.h"
#include "gateway/http/http_ask.h"
#include "gateway/json/message.h"
#include "ledger/archive/recall.h"

enum { MISSING_PATH_BYTES = PATH_BYTES_MAX + 16 };
#define MISSING_TABLE_BYTES_MAX (4096UL * 1024 * 1024)

/* An old ledger, and a node of the cluster that it is compared with. */
struct missing {
    char from[MISSING_PATH_BYTES];
    const char *data; /* the data directory around it; NULL: only the ledger was given */
    struct ledger *ledger;
    char host[HOST_BYTES_MAX + 1];
    struct http_ask ask;
    struct message_reader *reader;
    struct buffer request, answer;
    bool lacks_key; /* the cluster has refused for that */
};

/* Begins a request to the cluster; its params are to be written, and two objects closed. */
struct json_writer missing_question(struct missing *missing, const char *method);
/* Closes and sends it. The answer, with a result or `not_found`; NULL: an error was told. */
const struct value *missing_answer(struct missing *missing, struct json_writer *question);

enum { CURSOR_BYTES = 64 };

/* Sends a list request for the page at the cursor, and advances the cursor, which is empty at both
 * ends. NULL: an error was printed, or nothing was found. */
const struct value *missing_page(struct missing *missing, struct json_writer *question,
                                 char cursor[CURSOR_BYTES]);

/* A text of an answer; empty where it is not there. */
struct text missing_text(const struct value *object, const char *name);

/* *payment: the cluster's payment with this id, valid until the next request; NULL if it has none.
 * False: an error was printed. */
bool missing_payment(struct missing *missing, const struct uuid *id, const struct value **payment);
bool missing_account(struct missing *missing, struct text id, const struct value **account);

/* *event: the cluster's event with this seq, as for missing_payment. */
bool missing_event(struct missing *missing, uint64_t seq, const struct value **event);

/* The cluster's ledger time. False: an error was printed. */
bool missing_now(struct missing *missing, int64_t *now_ns);

/* A table is a buffer of rows that begin with a payment id. Sorting prints an error and returns
 * false if the rows did not fit. */
bool missing_table_sort(struct buffer *table, size_t row_size);
void *missing_table_find(const struct buffer *table, size_t row_size, const struct uuid *id);

/* Passes each event of the cluster after seq `from` to `take`, which must send no request. `types`
 * ends with NULL. False: an error was printed. */
bool missing_events(struct missing *missing, uint64_t from, const char *const *types,
                    void (*take)(void *data, const struct value *event), void *data);

/* The record of a seq in the old ledger. False: an error was told; so with all of these. */
bool missing_recall(struct missing *missing, uint64_t seq, recall_use use, void *data);
bool missing_recall_unrefunded(struct missing *missing, const struct uuid *hold,
                               struct recall_moment moment, u128 left[LEGS_MAX]);
bool missing_recall_hold(struct missing *missing, const struct uuid *id,
                         struct hold_recalled *hold);

/* The last seq up to which both have the same, of those that the old ledger has; 0: none. */
bool missing_common(struct missing *missing, uint64_t last, uint64_t *common);
/* Amounts must mean the same: do the currencies of the records between have the cluster's scales?
 */
enum exit_status missing_currencies(struct missing *missing, uint64_t common, uint64_t last);

/* Writes what was decided behind `common` to standard output. EXIT_DATA: an error was told, or what
 * had to be left out. */
enum exit_status missing_requests(struct missing *missing, uint64_t common, uint64_t last,
                                  uint64_t *written);

/* Writes a line for each payment after `common` that differs in the cluster, and then returns
 * EXIT_DATA. */
enum exit_status missing_compare(struct missing *missing, uint64_t common, uint64_t last);

#endif
