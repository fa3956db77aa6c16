/*
 * What the store holds, as clients see it: the answers to queries, and the outcomes of payments
 * that were decided before. All reads go through one transaction, so each answer is one state.
 */
#ifndef LEDGER_READ_H
#define LEDGER_READ_H

#include "ledger/api/outcome.h"
#include "ledger/api/query.h"
#include "ledger/rules/sight.h"
#include "ledger/storage/store.h"
#include "ledger/storage/tail.h"

/*
 * Appends the answer to a query: its head, then its views. `position` is that of the transaction:
 * the applied one in the write transaction, the stored one in a read transaction. `tail`: for live
 * queries, else NULL. STATUS_INVALID where the query is out of bounds, STATUS_CORRUPT, STATUS_IO;
 * STATUS_NO_MEMORY where the answer did not fit the buffer. After a failure the buffer is as it
 * was.
 */
enum status MUST_CHECK query_run(struct store_txn *txn, const struct position *position,
                                 struct tail *tail, const struct query *query,
                                 struct buffer *answer);

/* The id of a sender's user; empty where there is none. */
enum status MUST_CHECK read_sender(struct store_txn *txn, uint64_t user, struct sender_shown *by);

/*
 * The recorded outcome of a payment, for a request that repeats it: replayed is true, rows carry
 * posted balances only. short_form is that of the request which is answered. Texts point into
 * LMDB's map: they are valid until the next write in a write transaction, else until its end.
 * STATUS_NOT_FOUND where no payment has the seq.
 */
enum status MUST_CHECK read_outcome(struct store_txn *txn, uint64_t seq, bool short_form,
                                    struct outcome *outcome);

/* A payment as payment.get shows it, but for the reference of its original. As above. */
enum status MUST_CHECK read_payment(struct store_txn *txn, uint64_t seq,
                                    struct payment_shown *view);

enum { ORIGINALS_MAX = 2 }; /* a refund can name a capture, which names a hold */

/*
 * What the world outside calls the matter that a posted payment goes on with: the reference of its
 * original; of a capture that is refunded, the hold's. Empty: there is none. Texts as above.
 */
enum status MUST_CHECK read_original_reference(struct store_txn *txn, const struct payment *payment,
                                               struct text *reference);

/*
 * The same as the payment's own seq left it, from its record alone: later ones change nothing in
 * it. Texts also point into the record's.
 */
enum status MUST_CHECK read_payment_then(struct store_txn *txn, const struct record *record,
                                         const struct command *command, struct payment_shown *view);

/* Of a payment that was refused with a code of code_has_misfit. The same for ever. Errors: those of
 * the store. */
enum status MUST_CHECK misfit_find(struct store_txn *txn, const struct decision *refusal,
                                   const struct payment *payment, struct misfit *misfit);

/* Replaces the numbers in a command by names, which point into LMDB's map. STATUS_NOT_FOUND: it
 * names something that is not there. */
enum status MUST_CHECK command_named(struct store_txn *txn, struct command *command);
/* The same for a recorded command, where a missing name is STATUS_CORRUPT. */
enum status MUST_CHECK recall_names(struct store_txn *txn, struct command *command);

#define VOID_ACCOUNT_ID "payledger:void"

/*
 * Like store_command, for a record that may be an aborted item. No node checks those, so a faulty
 * leader's may have numbers that were not yet given out. Such an account becomes VOID_ACCOUNT_ID,
 * and such a currency is dropped. `position` is that of the transaction.
 */
enum status MUST_CHECK read_any_command(struct store_txn *txn, const struct position *position,
                                        uint64_t seq, struct record *record,
                                        struct command *command);

/* Views of values in memory; their texts point into these. */
void account_shown_of(const struct account *account, const struct currency *currency,
                      struct account_shown *view);
/* Adds the terms of an expiring account, or the credit of a main account, at this ledger time. */
void account_shown_credit(struct view *view, const struct account *account, int64_t time_ns,
                          struct account_shown *shown);
void currency_shown_of(const struct currency *currency, struct currency_shown *view);

/* The digest at `seq` of a journal that ends at `last`. STATUS_NOT_FOUND: no entry ends there. */
enum status MUST_CHECK read_digest_at(struct store_txn *txn, uint64_t last, uint64_t seq,
                                      struct digest *digest);

#endif
