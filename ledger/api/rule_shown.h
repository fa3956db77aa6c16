/* A mandate or rule as answers have it: its row, the names of what that numbers, what is left. */
#ifndef LEDGER_RULE_SHOWN_H
#define LEDGER_RULE_SHOWN_H

#include "ledger/model/rule.h"

struct rule_shown {
    struct rule rule;
    struct text holder, giver, currency; /* empty: none; a giver only where it is lent */
    struct text approvers[APPROVERS_MAX];
    bool live;
    bool of_account;   /* a rule as it applies to one account */
    u128 available;    /* of that, and of a mandate with a limit */
    int64_t resets_ns; /* INT64_MAX: never */
};

void rule_shown_write(struct buffer *out, const struct rule_shown *shown);
/* Texts are borrowed from the reader's bytes. STATUS_INVALID on any damage. */
enum status MUST_CHECK rule_shown_read(struct reader *reader, struct rule_shown *shown);

#endif
