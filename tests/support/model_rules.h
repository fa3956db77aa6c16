/*
 * Mandates and rules in the model. It has no counters: what is left is added up anew each time,
 * from the legs that have passed, by the calendar of libc.
 */
#ifndef TESTS_SUPPORT_MODEL_RULES_H
#define TESTS_SUPPORT_MODEL_RULES_H

#include "ledger/model/rule.h"

enum { MODEL_RULES = 4000, MODEL_WAIT_RULES = 2, MODEL_EXCEPT_MAX = 8 };

/* As it is asked for; an end has only the id, and an update what it changes. */
struct model_grant {
    int id;
    int holder;        /* index of a user; MODEL_NONE: it is a rule */
    int debit, credit; /* an account; MODEL_NONE: all, and left out */
    int currency;      /* MODEL_NONE: all, and no limit */
    /* With `each_credit`, `credit` can also be MODEL_PAYS_NAMED. MODEL_NONE is then sent as "*",
     * unless `omits_credit` is set. */
    bool each_credit, omits_credit;
    uint32_t except_count;
    int except[MODEL_EXCEPT_MAX]; /* patterns, as in `pays` */
    u128 max;
    enum period per;
    int64_t until_ns; /* 0: not given */
    bool restores, restores_unapproved, exempt_forced, counts_forced, counts_all_tiers;
    bool has_max, has_counts_forced, has_if_seq; /* of an update */
    uint64_t if_seq;
    int tier;           /* 0: not given; else as in model_tier */
    uint32_t approvers; /* a set of users as in model_wait; 0: the limit refuses */
    uint32_t need, within_seconds;
};

struct model_spent {
    uint64_t place; /* of its payment in the list of posted ones */
    int64_t window; /* the end of its period */
    uint32_t leg;
    int account; /* whose counter it belongs to */
    u128 amount;
};

struct model_rule {
    struct model_grant grant, first; /* as it is now, and as it was made */
    uint64_t changed_seq;
    int lender; /* 1 + index of the payer who gave it; 0: none did */
    bool ended;
    bool swept;         /* its time was past when another of its holder was made or ended */
    uint64_t seq, term; /* seq 0: the id is free */
    int64_t time_ns;
    struct model_spent *spent; /* owned */
    uint32_t spent_count;
};

struct model_rules {
    struct model_rule by_id[MODEL_RULES];
    int standing[MODEL_RULES]; /* ids of those that nobody has ended, oldest first */
    int standing_count;
    int ids_end;      /* behind the highest that is taken */
    uint64_t holders; /* users who have ever held one, a bit for each */
};

/* Under the name of one of the first users; it lives for ever. */
const char *model_rule_name(int id);

#endif
