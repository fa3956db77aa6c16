/* A rule of the cluster, as `payledgerd missing` needs it to end it and to create it again. */
#ifndef NODE_MISSING_RULE_H
#define NODE_MISSING_RULE_H

#include "ledger/model/rule.h"
#include "node/tools/missing/missing_internal.h"

enum { RULE_PARAMS_BYTES = 2048 };
#define UNLIMITED (~(u128)0)

struct live_rule {
    struct own_name id, debit, credit, currency;
    u128 max;
    uint64_t seq;
    bool has_period, has_approvers, has_tier, exempt_forced, counts_forced;
    bool was_updated; /* in either history */
    struct own_name tier;
    bool was_ended; /* in the old ledger */
    bool is_lifted;
    char params[RULE_PARAMS_BYTES]; /* the JSON members that create it, without the id */
};

/* Fills in a zeroed rule from a row of rule.list. */
void live_rule_take(struct live_rule *rule, const struct value *row);

/* A member that is an amount or "unlimited". */
u128 missing_limit(const struct value *object, const char *name);

#endif
