/*
 * The cluster refuses a tier that none of an account's rules names. A lost command can have such a
 * tier: its rule was lost or has ended, or the command is older than the check. A pass is a rule
 * that names the tier for this one account, limits nothing, and ends right after the command.
 */
#ifndef NODE_MISSING_TIER_H
#define NODE_MISSING_TIER_H

#include "node/tools/missing/missing_rule.h"

struct tier_pass {
    uint64_t seq; /* of the lost command; 0: no pass is open */
    bool is_note; /* the command is only a note on standard error, and so is its pass */
    char id[ACCOUNT_ID_BYTES_MAX + 1];
};

/*
 * For an account.open or account.update of an account in this currency. It writes nothing unless
 * the rules would refuse the tier. Both functions return the number of requests on standard output.
 */
uint64_t tier_pass_begin(struct tier_pass *pass, struct live_rule *rules, uint32_t rules_count,
                         const struct decision *decision, const struct command *command,
                         struct text currency);
uint64_t tier_pass_end(struct tier_pass *pass);

#endif
