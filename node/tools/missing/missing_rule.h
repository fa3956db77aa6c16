/*
 * A rule of the cluster, as `payledgerd missing` needs it: to see what it would refuse, to end it,
 * and to create it again.
 */
#ifndef NODE_MISSING_RULE_H
#define NODE_MISSING_RULE_H

#include "ledger/model/rule.h"
#include "node/tools/missing/missing_internal.h"

enum { RULE_PARAMS_BYTES = 2048 };
#define UNLIMITED (~(u128)0)

struct live_rule {
    struct rule terms; /* without its currency, approvers, and what restores */
    struct own_name currency;
    bool has_approvers;
    bool was_updated; /* in either history */
    bool was_ended;   /* in the old ledger */
    bool is_lifted;
    char params[RULE_PARAMS_BYTES]; /* the JSON members that create it, without the id */
};

/* Fills in a zeroed rule from a row of rule.list. */
void live_rule_take(struct live_rule *rule, const struct value *row);

/* The account of a leg that the rule limits; empty if its currency and pattern take none. */
struct text live_rule_account(const struct live_rule *rule, const struct leg *leg);
/* Does it judge this leg of the payment, if the account has its tier? */
bool live_rule_judges(const struct live_rule *rule, const struct payment *payment,
                      const struct leg *leg);

/* Each writes its request, if there is one to write, and returns the number of requests. */
uint64_t live_rule_lift(struct live_rule *rule);
uint64_t live_rule_restore(const struct live_rule *live);

/* A member that is an amount or "unlimited". */
u128 missing_limit(const struct value *object, const char *name);

#endif
