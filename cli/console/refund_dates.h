/* Warns about refunds that take effect before their sales. */
#ifndef CLIENT_REFUND_DATES_H
#define CLIENT_REFUND_DATES_H

#include "cli/console/console.h"

struct refund_date {
    struct uuid original;
    bool all_captures;          /* the original is a hold, and its earliest capture is the sale */
    bool sale_known;            /* the caller sets it for a sale that the ledger may not have yet */
    bool has_pages;             /* private: the hold's payments did not fit in one page */
    int64_t refund_ns, sale_ns; /* effective times; 0: the present ledger time */
    uint64_t line;              /* in a file, or 0 */
};

/*
 * Looks the sales up, and prints at most one warning. A sale that cannot be read is passed over,
 * because a warning must not change a command's outcome. It replaces the last reply.
 */
void refund_dates_warn(struct console *console, struct refund_date *refunds, uint32_t count);

#endif
