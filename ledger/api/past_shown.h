/*
 * What was: an account as it stood at a point, and the lines of a statement.
 */
#ifndef LEDGER_PAST_SHOWN_H
#define LEDGER_PAST_SHOWN_H

#include "ledger/model/types.h"

/* What the records know of an account at a point: not its limits then, nor its turnover. */
struct account_past {
    struct text id;
    struct text currency;
    uint8_t scale;
    bool debit_normal;
    bool effective; /* `posted` is by effective time, and `held` and `entries` are not known */
    i128 posted;
    u128 held;
    uint64_t entries;
    uint64_t seq; /* of its opening */
    int64_t time_ns;
};

/* Stands before the lines of each page, and is the same on all of them. */
struct statement_head {
    struct text id;
    struct text currency;
    uint8_t scale;
    i128 opening, closing; /* balances of the whole span */
};

struct metadata_shown {
    struct text json; /* empty: none, erased, or not requested */
    bool erased;
};

/* What a payment did to the account. */
struct line_shown {
    uint64_t seq;
    int64_t time_ns;
    struct uuid payment;
    bool refund, capture; /* it gives back another payment, or takes what was held by it: */
    struct uuid original; /* this one */
    bool expiry;
    struct text original_reference; /* as read_original_reference() has it; empty: none */
    struct text reference;          /* empty: none */
    struct text counterpart; /* the only other account of its legs here; empty: there are several */
    u128 debits, credits;
    i128 posted;    /* after it */
    bool effective; /* it is a line of a statement by effective time */
    int64_t effective_ns;
    bool with_expiring;
    u128 expiring_debits, expiring_credits; /* of the account's expiring accounts */
    struct metadata_shown metadata, original_metadata;
};

#endif
