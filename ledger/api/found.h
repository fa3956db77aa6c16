/* An object that a query has found, and the callback that receives it. */
#ifndef LEDGER_FOUND_H
#define LEDGER_FOUND_H

#include "ledger/api/event.h"
#include "ledger/api/past_shown.h"
#include "ledger/api/rule_shown.h"
#include "ledger/api/user_shown.h"

enum found_kind {
    FOUND_ACCOUNT,
    FOUND_CURRENCY,
    FOUND_PAYMENT,
    FOUND_EVENT,
    FOUND_ACCOUNT_PAST,
    FOUND_STATEMENT,
    FOUND_LINE,
    FOUND_USER,
    FOUND_RULE,
};

/* Everything in it is valid only during the callback. */
struct found {
    enum found_kind kind;
    union {
        const struct account_shown *account;
        const struct currency_shown *currency;
        const struct payment_shown *payment;
        const struct event_shown *event;
        const struct account_past *account_past;
        const struct statement_head *statement;
        const struct line_shown *line;
        const struct user *user;
        const struct rule_shown *rule;
    };
    struct text maker; /* FOUND_USER: the id of the user that created it, or empty */
};

/* Appends the object to the answer. Returns its size as JSON, which limits the page. */
typedef size_t found_callback(void *data, const struct found *found, struct buffer *answer);

/* JSON is about this many times larger than the binary form, except for metadata. */
enum { JSON_GROWTH = 4 };

/* Appends the binary form of an account, currency, payment or event, for an answer that is decoded
 * later or on another thread. Returns an estimate of its size as JSON. */
size_t found_encode(const struct found *found, struct buffer *answer);

#endif
