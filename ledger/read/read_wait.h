/* Payments that waited for approval, as clients see them. Errors and texts as in
 * ledger/read/read.h. */
#ifndef LEDGER_READ_WAIT_H
#define LEDGER_READ_WAIT_H

#include "ledger/api/outcome.h"
#include "ledger/storage/store.h"

/* From the seq that a payment's id leads to, to that of the step which ended its wait, if any. */
enum status MUST_CHECK read_seq_now(struct store_txn *txn, uint64_t *seq);

/* From a record in which a payment is pending, to the one that shows it now; its wait is then the
 * newest. */
enum status MUST_CHECK read_record_now(struct store_txn *txn, struct record *record,
                                       struct command *command);

/* Adds to the view what a record says of the wait: status, approvals, and who rejected it. */
enum status MUST_CHECK read_wait(struct store_txn *txn, const struct wait *wait,
                                 const struct command *command, struct payment_shown *view);

#endif
