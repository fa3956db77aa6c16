/* Random mandates and rules: some twenty stand at a time, with limits that are soon reached. */
#include "tests/support/model_world.h"

#include "tests/support/check.h"

static struct model_grant random_grant(struct model_world *world, bool is_rule)
{
    const struct model *model = &world->model;
    struct model_grant grant = {.holder = MODEL_NONE, .currency = MODEL_NONE};
    grant.id = (model->rules.ids_end + (int)model_below(world, 3)) % MODEL_RULES;
    grant.debit = model_one_in(world, is_rule ? 5 : 2) ? MODEL_NONE : model_random_account(world);
    grant.credit = model_one_in(world, 4) ? model_random_account(world) : MODEL_NONE;
    if (is_rule || !model_one_in(world, 4)) {
        grant.currency = grant.debit == MODEL_NONE ? (int)model_below(world, 4) : grant.debit % 3;
        grant.per = (enum period)model_below(world, PERIOD_TOTAL + 1);
        grant.max = model_below(world, grant.per == PERIOD_PAYMENT ? 500 : is_rule ? 20000 : 1500);
    }
    grant.restores = model->level >= 3 && !model_one_in(world, 3);
    grant.restores_unapproved = model->level >= 4 && model_one_in(world, 2);
    grant.exempt_forced = model->level >= 3 && is_rule && model_one_in(world, 2);
    grant.tier = is_rule ? model_random_tier(world) : 0;
    grant.counts_forced = model->level >= 5 && is_rule && model_one_in(world, 2);
    grant.counts_all_tiers =
        model->level >= 5 && is_rule && model_one_in(world, grant.tier != 0 ? 2 : 40);
    if (!is_rule) {
        const uint64_t made = model_below(world, (uint64_t)model->users.made_count + 1);
        grant.holder = model->users.made[made % MODEL_USERS];
        grant.until_ns = model_one_in(world, 5)
                             ? world->leader.now_ns + (int64_t)model_below(world, 20000000000)
                             : 0;
    }
    if (model->level >= 7) {
        model_random_payee_fields(world, &grant);
    }
    return grant;
}

struct model_command model_random_rule(struct model_world *world)
{
    const struct model_rules *rules = &world->model.rules;
    const bool is_rule =
        model_one_in(world, 3) || (world->model.level >= 7 && model_one_in(world, 2));
    struct model_command command = {.grant = random_grant(world, is_rule)};
    const bool ends = model_below(world, 60) < (uint64_t)rules->standing_count + 10;
    if (rules->standing_count > 0 && (ends || model_one_in(world, 3))) {
        const int id = rules->standing[model_below(world, (uint64_t)rules->standing_count)];
        command.grant = rules->by_id[id].first;
        if (command.grant.except_count > 0 && model_one_in(world, 4)) {
            command.grant.except_count--;
        }
    }
    if (model_one_in(world, 10)) {
        command.grant.id = (int)model_below(world, (uint64_t)rules->ids_end + 1) % MODEL_RULES;
    }
    command.kind = command.grant.holder == MODEL_NONE
                       ? (ends ? COMMAND_RULE_END : COMMAND_RULE_CREATE)
                       : (ends ? COMMAND_MANDATE_END : COMMAND_MANDATE_CREATE);
    model_random_sender(world, &command);
    /* Often he under whose name it is. */
    const int namer = command.grant.id % (MODEL_USERS / 2);
    if (world->model.users.users[namer].keys_count > 0 && model_one_in(world, 2)) {
        command.sender = namer + 1;
        command.sender_key = world->model.users.users[namer].keys[0].number;
    }
    return command;
}
