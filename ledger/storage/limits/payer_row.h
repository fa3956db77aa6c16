/*
 * A payer's counters under rules, as one row: a payment changes them together, so they share a
 * cache line and a page. Each function takes a row that is valid, and an account without a row has
 * PAYER_ROW_EMPTY. docs/internals/formats.md has the bytes.
 */
#ifndef LEDGER_PAYER_ROW_H
#define LEDGER_PAYER_ROW_H

#include "ledger/model/rule.h"

enum {
    PAYER_COUNTERS_MAX = 8, /* a payer's further counters are rows of table `counters` */
    PAYER_COUNTER_BYTES_MAX = 36,
    PAYER_ROW_BYTES_MAX = 1 + PAYER_COUNTERS_MAX * PAYER_COUNTER_BYTES_MAX
};

#define PAYER_ROW_EMPTY ((struct text){.data = "", .size = 1})

/* A whole row. Its counters have no `first_seq`, which only the rows of table `counters` need. */
struct payer {
    bool has_more; /* table `counters` has some of this account */
    uint32_t count;
    struct counter counters[PAYER_COUNTERS_MAX];
};

/* False: the row is not valid. */
bool MUST_CHECK payer_row_read(struct text row, uint64_t account, struct payer *payer);
struct text payer_row_write(uint8_t room[PAYER_ROW_BYTES_MAX], const struct payer *payer);

bool payer_row_has_more(struct text row);
/* False: the row has no counter of this rule. */
bool payer_row_get(struct text row, uint64_t rule_seq, uint64_t account, struct counter *counter);
/* The row with a new value of one of its counters. Size 0: it has no counter of that rule. */
struct text payer_row_replace(uint8_t room[PAYER_ROW_BYTES_MAX], struct text row,
                              const struct counter *counter);

#endif
