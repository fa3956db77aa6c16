/* The simulated clients' rules for payees. */
#include "tests/simulation/payees.h"

#include "tests/simulation/oracle.h"
#include "tests/simulation/payments.h"

enum { BALANCE_SPAN = 100000 }; /* a few payments are far larger than a limit can be */

static bool begun;

void payees_begin(void)
{
    begun = true;
}

bool payees_begun(void)
{
    return begun;
}

static void credit_side_draw(struct dice *dice, struct model_grant *grant)
{
    const int payee = (int)dice_between(dice, SETTLEMENT + 1, ORACLE_ACCOUNTS - 2);
    grant->each_credit = true;
    grant->exempt_forced = false;
    if (dice_chance(dice, 70)) { /* else few payments would meet the rule */
        grant->debit = MODEL_NONE;
        grant->tier = grant->tier == 0 ? 0 : MODEL_TIER_EMPTY;
    }
    grant->credit = dice_chance(dice, 70) ? MODEL_PAYS_NAMED : payee;
    grant->max = dice_below(dice, 600); /* a run has only about 100 payments */
    if (dice_chance(dice, 50)) {
        const i128 now = model_exposure(&oracle_model()->books.accounts[payee]) % BALANCE_SPAN;
        grant->per = PERIOD_BALANCE;
        grant->max += (u128)(now > 0 ? now : 0);
    }
    if (grant->per == PERIOD_BALANCE || grant->per == PERIOD_PAYMENT) {
        grant->restores = grant->counts_all_tiers = false;
    }
}

void payees_fields_draw(struct dice *dice, struct model_grant *grant)
{
    if (grant->per != PERIOD_PAYMENT && dice_chance(dice, 40)) {
        grant->per = dice_chance(dice, 50) ? PERIOD_WEEK : PERIOD_YEAR;
    }
    if (grant->holder != MODEL_NONE) {
        return;
    }
    if (dice_chance(dice, 75)) {
        credit_side_draw(dice, grant);
    }
    const int other = grant->each_credit ? grant->debit : grant->credit;
    if (other == MODEL_NONE && dice_chance(dice, 40)) {
        grant->except_count = (uint32_t)dice_between(dice, 1, 2);
        grant->except[0] = (int)dice_below(dice, 3);
        grant->except[1] = (int)dice_between(dice, 3, ORACLE_ACCOUNTS - 1);
    }
}

void payees_fields_write(struct buffer *out, const struct model_grant *grant)
{
    write_format(out, "%s", grant->each_credit ? ",\"each\":\"credit\"" : "");
    for (uint32_t i = 0; i < grant->except_count; i++) {
        write_format(out, "%s\"%s\"%s", i == 0 ? ",\"except\":[" : ",",
                     model_pays_name(grant->except[i]), i + 1 == grant->except_count ? "]" : "");
    }
}
