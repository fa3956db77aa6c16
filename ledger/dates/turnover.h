/*
 * The table `turnovers`: a currency's sum of posted debits at the start of each quarter of an hour
 * of ledger time in which it had a payment. Rows never change, and no rule reads them.
 */
#ifndef LEDGER_TURNOVER_H
#define LEDGER_TURNOVER_H

#include "ledger/dates/dates.h"

/* The lower half of a key is the number of the slot plus 1, and the upper half is the currency. */
enum { TURNOVER_SLOT_BITS = 32 };

/* Call it before a payment's copy of the currency is written. Errors go to the view. */
void turnover_note(struct view *view, struct currency *currency, int64_t time_ns);

/* The sum of the debits that were posted before `time_ns`, which starts a slot. */
enum status MUST_CHECK turnover_before(struct store_txn *txn, const struct currency *currency,
                                       int64_t time_ns, struct u192 *sum);

#endif
