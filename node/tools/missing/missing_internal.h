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

/* A text of an answer; empty where it is not there. */
struct text missing_text(const struct value *object, const char *name);

/* *payment: the cluster's payment with this id, valid until the next request; NULL if it has none.
 * False: an error was printed. */
bool missing_payment(struct missing *missing, const struct uuid *id, const struct value **payment);

/* *has: whether the cluster has a record with this seq and time. False: an error was printed. */
bool missing_has_record(struct missing *missing, uint64_t seq, int64_t time_ns, bool *has);

/* Passes each event of the cluster after seq `from` to `take`, which must send no request. `types`
 * ends with NULL. False: an error was printed. */
bool missing_events(struct missing *missing, uint64_t from, const char *const *types,
                    void (*take)(void *data, const struct value *event), void *data);

/* The record of a seq in the old ledger. False: an error was told; so with all of these. */
bool missing_recall(struct missing *missing, uint64_t seq, recall_use use, void *data);

/* The last seq up to which both have the same, of those that the old ledger has; 0: none. */
bool missing_common(struct missing *missing, uint64_t last, uint64_t *common);
/* Amounts must mean the same: do the currencies of the records between have the cluster's scales?
 */
enum exit_status missing_currencies(struct missing *missing, uint64_t common, uint64_t last);

/* Writes what was decided behind `common` to standard output. EXIT_DATA: an error was told, or what
 * had to be left out. */
enum exit_status missing_requests(struct missing *missing, uint64_t common, uint64_t last,
                                  uint64_t *written);

#endif
