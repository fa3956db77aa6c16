/* The sums of account.sum. While a call has not reached the end, they are also its cursor. */
#ifndef LEDGER_SUM_H
#define LEDGER_SUM_H

#include "ledger/model/types.h"

/* Many balances can exceed 128 bits together. */
struct sum_side {
    uint64_t accounts;
    struct u192 posted; /* two's complement */
    struct u192 held;
};

struct sum {
    uint64_t seq;
    uint32_t check;           /* of the currency and prefix that were asked for */
    struct text last;         /* id of the last account that was looked at */
    struct sum_side sides[2]; /* by debit_normal */
};

enum { SUM_BYTES_MAX = 256 };

void sum_write(struct buffer *out, const struct sum *sum);
/* False on damage. `last` is borrowed from the reader's bytes. */
bool sum_read(struct reader *reader, struct sum *sum);

#endif
