/*
 * Random limits of feature level 7, and payments that pass through the limited accounts. They use
 * the accounts of model_random_cards.c, so that purchases, holds and expiring credit meet them.
 */
#include "tests/support/model_world.h"

#include "base/check.h"
#include "tests/support/check.h"

#define PICK(world, list) ((list)[model_below(world, ARRAY_COUNT(list))])

/* By model_account_command, 3 and 15 have no overdraft limit, and 9 is debit-normal. */
enum { FUNDER = 15, FIRST_CREDIT = MODEL_ORDINARY };
static const int limited[] = {0, 0, 3, 6, 6, 9, 12, 12, 18, 21, FIRST_CREDIT, FIRST_CREDIT + 1};
static const int others[] = {0, 0, 3, 6, 12, FUNDER, FUNDER, 21, FIRST_CREDIT};

u128 model_random_balance_max(struct model_world *world, const struct model_grant *grant)
{
    const int account = grant->credit >= 0 ? grant->credit : PICK(world, limited);
    const i128 near = model_exposure(&world->model.books.accounts[account]) % ((i128)1 << 100) -
                      200 + (i128)model_below(world, 1200);
    return near > 0 ? (u128)near : 0;
}

static void except_draw(struct model_world *world, struct model_grant *grant)
{
    grant->except_count = model_one_in(world, 10) ? MODEL_EXCEPT_MAX : 1 + model_one_in(world, 2);
    for (uint32_t i = 0; i < grant->except_count; i++) {
        grant->except[i] = i == 0 ? PICK(world, others) : MODEL_ORDINARY - (int)i * 2 - 7;
    }
    if (model_one_in(world, 10)) {
        grant->except[0] = model_one_in(world, 2) ? MODEL_PAYS_ANY : MODEL_PAYS_NAMED;
    }
}

static void credit_side_draw(struct model_world *world, struct model_grant *grant)
{
    static const int patterns[] = {MODEL_PAYS_ANY, MODEL_PAYS_NAMED};
    const bool is_sound = !model_one_in(world, 8);
    grant->each_credit = true;
    grant->omits_credit = model_one_in(world, 40);
    grant->credit = model_one_in(world, 5) ? PICK(world, patterns) : PICK(world, limited);
    grant->debit = model_one_in(world, 5) ? PICK(world, others) : MODEL_NONE;
    grant->currency = model_one_in(world, 10) ? (int)model_below(world, 3) : 0;
    grant->per = model_one_in(world, 2) ? PERIOD_BALANCE : grant->per;
    grant->max = grant->per == PERIOD_BALANCE   ? model_random_balance_max(world, grant)
                 : grant->per == PERIOD_PAYMENT ? model_below(world, 600)
                                                : model_below(world, 6000);
    grant->approvers = !is_sound && model_one_in(world, 6) ? 1U << 1 : 0;
    grant->exempt_forced = !is_sound && model_one_in(world, 6);
    if (is_sound && (grant->per == PERIOD_BALANCE || grant->per == PERIOD_PAYMENT)) {
        grant->restores = grant->restores_unapproved = grant->counts_all_tiers = false;
    }
}

void model_random_payee_fields(struct model_world *world, struct model_grant *grant)
{
    static const enum period periods[] = {PERIOD_WEEK, PERIOD_YEAR};
    if (grant->currency != MODEL_NONE && model_one_in(world, 3)) {
        grant->per = model_one_in(world, 20) ? PERIOD_BALANCE : PICK(world, periods);
    }
    if (grant->holder != MODEL_NONE) {
        return;
    }
    if (!model_one_in(world, 3)) {
        credit_side_draw(world, grant);
    }
    if (model_one_in(world, 3)) {
        except_draw(world, grant);
    }
}

void model_random_passage(struct model_world *world, struct model_payment *payment)
{
    const int through = PICK(world, limited);
    const uint64_t amount = 1 + model_below(world, 400);
    const uint64_t onward = model_one_in(world, 4) ? amount : 1 + model_below(world, 2 * amount);
    const uint32_t first = (uint32_t)model_below(world, 2);
    payment->legs[first] = (struct model_leg){FUNDER, through, MODEL_NONE, amount};
    payment->legs[1 - first] = (struct model_leg){through, PICK(world, others), MODEL_NONE, onward};
    payment->legs[2] =
        (struct model_leg){PICK(world, others), through, MODEL_NONE, 1 + model_below(world, 100)};
    payment->legs_count = model_one_in(world, 3) ? 3 : 2;
    payment->hold_seconds = model_one_in(world, 3) ? 1 + model_below(world, 20) : 0;
    payment->force = model_one_in(world, 6);
    if (!payment->force && model_one_in(world, 4)) {
        payment->legs[model_below(world, payment->legs_count)].up_to = true;
    }
}
