/* Keeps the objects of a scan in its answer, so that a test can examine them afterwards. */
#ifndef TESTS_SUPPORT_FOUND_H
#define TESTS_SUPPORT_FOUND_H

#include "ledger/ledger.h"

/* Like ledger_scan. It also asserts that each payment and event has the same JSON as its binary
 * form, so that lists agree with point reads and subscriptions. */
enum status found_scan(struct ledger *ledger, const struct query *query, struct buffer *answer);

/* Read the objects that have no binary form. Texts are borrowed from the reader's bytes. */
void found_account_past(struct reader *reader, struct account_past *account);
void found_statement(struct reader *reader, struct statement_head *statement);
void found_line(struct reader *reader, struct line_shown *line);

#endif
