/*
 * Mandates and rules. A mandate allows its holder to pay from accounts that are not his; a rule
 * binds everybody. Both say which legs they cover and how much may pass, so they are one struct: a
 * mandate is a rule with a holder. Each is known by the seq of the command that made it.
 */
#ifndef LEDGER_RULE_H
#define LEDGER_RULE_H

#include "ledger/model/access.h"
#include "ledger/model/view.h"

/* What `max` is for. In rows and records: never renumbered. */
enum period {
    PERIOD_PAYMENT = 0,
    PERIOD_DAY = 1, /* in UTC, by log time */
    PERIOD_MONTH = 2,
    PERIOD_TOTAL = 3,
    PERIOD_WEEK = 4,
    PERIOD_YEAR = 5,
    PERIOD_BALANCE = 6, /* what the account has and expects: only of a rule with each_credit */
    PERIOD_MAX = PERIOD_BALANCE
};
extern const char *const period_names[];    /* NULL behind the last */
extern const char *const rule_side_names[]; /* by each_credit; likewise */

static inline bool period_has_counter(enum period per)
{
    return per != PERIOD_PAYMENT && per != PERIOD_BALANCE;
}

/* When the window that holds this time ends; INT64_MAX: never, or after the last log time. */
int64_t period_resets_ns(enum period per, int64_t time_ns);

/* An id or a pattern with its own memory. */
struct own_name {
    uint8_t size;
    char bytes[ACCOUNT_ID_BYTES_MAX];
};

static inline struct text name_text(const struct own_name *name)
{
    return (struct text){.data = name->bytes, .size = name->size};
}

void name_set(struct own_name *name, struct text text);

struct rule {
    uint64_t seq;
    uint64_t ended_seq;   /* 0: nobody has ended it */
    uint64_t updated_seq; /* of its newest update; 0: none */
    struct own_name id;
    struct own_name debit, credit; /* patterns; "*" where credit was left out */
    uint32_t currency;             /* number; 0: all */
    bool has_max;                  /* then it has a currency; a rule always has both */
    uint8_t per;                   /* enum period */
    bool restores;                 /* what a hold frees returns to the period that counted it */
    bool restores_unapproved;      /* and so does a pending payment that ends unpaid */
    u128 max;
    uint64_t giver; /* the user who made it, as in struct sender; 0: it was made without a key */

    /* Of a mandate. */
    uint64_t holder;  /* number of the user; 0: it is a rule */
    bool lent;        /* its giver was no administrator: it allows only what he may pay himself */
    int64_t until_ns; /* INT64_MAX: without an end */

    /* Of a rule. With approvers, what is beyond `max` waits for them and is not refused. */
    uint8_t approvers_count;
    uint8_t need;                      /* 1..approvers_count; 0 without approvers */
    uint32_t within_seconds;           /* 1..HOLD_SECONDS_MAX; likewise */
    uint32_t approvers[APPROVERS_MAX]; /* numbers of users, each once */
    bool exempt_forced;
    bool counts_forced;    /* it never refuses or delays a forced payment or an excess */
    bool counts_all_tiers; /* and refuses only in its own */
    bool has_tier;
    struct own_name tier; /* empty: accounts without one */
    bool each_credit;     /* it limits the credited accounts, and has no approvers */
    uint8_t except_count;
    struct own_name except[EXCEPTIONS_MAX]; /* patterns of the other side */
};

/* The pattern of the accounts that it limits. */
static inline struct text rule_limited(const struct rule *rule)
{
    return name_text(rule->each_credit ? &rule->credit : &rule->debit);
}

/* The bit of a user's place among its approvers; 0: he is none of them. */
static inline uint16_t approver_bit(const struct rule *rule, uint64_t user)
{
    for (uint32_t i = 0; i < rule->approvers_count; i++) {
        if (rule->approvers[i] == user) {
            return (uint16_t)(1U << i);
        }
    }
    return 0;
}

static inline bool rule_is_live(const struct rule *rule, int64_t time_ns)
{
    return rule->ended_seq == 0 && time_ns < rule->until_ns;
}

static inline uint64_t rule_changed_seq(const struct rule *rule)
{
    return rule->updated_seq != 0 ? rule->updated_seq : rule->seq;
}

static inline enum table rule_table(const struct rule *rule)
{
    return rule->holder != 0 ? TABLE_MANDATES : TABLE_RULES;
}

/* Would a rule limit this account if its tier fitted? */
bool rule_covers(const struct rule *rule, const struct account *account);
/* Does it limit the account, with the tier that it has? */
bool rule_applies(const struct rule *rule, const struct account *account);
/* Does it count its legs? With counts_all_tiers, also in the tiers that it does not limit. */
bool rule_counts(const struct rule *rule, const struct account *account);
/* Does it take a leg that has this account on the side that it does not limit? */
bool rule_takes_other(const struct rule *rule, struct text id);
/* What a balance rule lets an account gain, after its balance has changed by `change`. */
u128 rule_room(const struct rule *rule, const struct account *account, i128 change);
/* Does a mandate's `credit` take this payee? "*" takes no debit-normal account, since to credit
 * such an account takes money out of it. */
bool payee_fits(struct text pattern, struct text id, bool debit_normal);
/* Does the pattern take any of the accounts that it is about? */
bool rule_touches(const struct rule *rule, struct text pattern);
/*
 * May this user know of it? A mandate concerns its holder, its giver, and who has all accounts that
 * it pays from; a rule its approvers, and who has any of them.
 */
bool rule_concerns(const struct rule *rule, const struct user *user);

/* The mandates of one holder, or all rules (holder 0), that nobody has ended: oldest first. The
 * time of some may be past. */
struct in_force {
    uint64_t first_seq, changed_seq; /* of the commands that wrote the row first and last */
    uint32_t count;
    uint64_t seqs[IN_FORCE_MAX];
};

/* The rules in force, oldest first. */
struct rules {
    bool known;          /* the rest is filled in, and current */
    bool counts_credits; /* one of them has a counter for each credited account */
    uint32_t count;
    uint8_t order[IN_FORCE_MAX]; /* places in `list`: the debit rules, and then the credit rules */
    struct rule list[IN_FORCE_MAX];
};

/* What has passed under a mandate, or for one account under a rule, in the newest window. */
struct counter {
    uint64_t rule_seq, account;      /* whose it is: account is 0 under a mandate */
    uint64_t first_seq, changed_seq; /* as above */
    int64_t resets_ns;               /* the window's end */
    u128 used;
};

/* What may still pass at this time. A zeroed counter stands for none. */
u128 counter_left(const struct counter *counter, const struct rule *rule, int64_t time_ns);

enum { COUNTER_KEY_BYTES = 16 };
/* `account` is 0 for a mandate. The text borrows `key`. */
struct text counter_key(uint8_t key[COUNTER_KEY_BYTES], uint64_t rule_seq, uint64_t account);

/* ---- on a view: false where there is none, or after an error of the view -------------------- */

/* The mandate or rule, ended or not, that a row or record names: else the view fails. */
bool state_rule(struct view *view, uint64_t seq, struct rule *rule);
/* The same where it is known which of the two it is. */
bool state_rule_of(struct view *view, enum table table, uint64_t seq, struct rule *rule);
/* Mandates and rules share their ids. */
bool state_rule_named(struct view *view, struct text id, struct rule *rule);
/* False, and an empty list, where he has never had any. */
bool state_in_force(struct view *view, uint64_t holder, struct in_force *in_force);
/*
 * Borrowed until the next write of a rule or mandate. `room` is used if the view has no copy. It
 * adds nothing to view->rows_read, so that the count does not depend on the copy.
 */
const struct rules *state_rules(struct view *view, struct rules *room);
/* Nothing is used where nothing was counted yet. */
void state_counter(struct view *view, uint64_t rule_seq, uint64_t account, struct counter *counter);

#endif
