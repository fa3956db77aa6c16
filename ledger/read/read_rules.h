/*
 * Mandates and rules as clients see them. Texts point into LMDB's map, as all that is read
 * (ledger/read/read.h). Each gives STATUS_CORRUPT or STATUS_IO where the store does.
 */
#ifndef LEDGER_READ_RULES_H
#define LEDGER_READ_RULES_H

#include "ledger/api/outcome.h"
#include "ledger/api/rule_shown.h"
#include "ledger/storage/store.h"

/* The mandate or rule that was made at seq; STATUS_NOT_FOUND. */
enum status MUST_CHECK read_rule(struct store_txn *txn, uint64_t seq, struct rule *rule);

/* With what is left of it at this log time. */
enum status MUST_CHECK read_rule_shown(struct store_txn *txn, const struct rule *rule,
                                       int64_t time_ns, struct rule_shown *shown);

/* Adds to an outcome what it says of the mandate or rule that refused it: always the same. */
enum status MUST_CHECK read_rule_refusal(struct store_txn *txn, const struct decision *decision,
                                         struct outcome *outcome);

struct access_shown;
/* Adds the live mandates that were made without a key. Reads all mandates that there are. */
enum status MUST_CHECK read_keyless_mandates(struct store_txn *txn, int64_t time_ns,
                                             struct access_shown *shown);

#endif
