/* Random senders, and random changes of users and keys. */
#include "tests/support/model_world.h"

#include "tests/support/check.h"

/* Chance alone would hardly ever let a payer make a reader, or a key of his. */
static bool lender_sends(const struct model_users *users, struct model_command *command)
{
    struct model_change *change = &command->change;
    const int above = change->user - MODEL_USERS / 2;
    const bool creates = command->kind == COMMAND_USER_CREATE;
    if ((!creates && command->kind != COMMAND_KEY_CREATE && command->kind != COMMAND_KEY_END) ||
        above < 0 || change->key % 4 == 0 || users->users[above].keys_count == 0) {
        return false;
    }
    command->sender = above + 1;
    command->sender_key = users->users[above].keys[0].number;
    if (creates) {
        change->has_role = true;
        change->role = ROLE_READ;
        change->accounts &= users->users[above].accounts;
        change->has_accounts = change->accounts != 0;
    }
    return true;
}

/* Mostly somebody who may; else any user with any key of his, also one that has ended. */
void model_random_sender(struct model_world *world, struct model_command *command)
{
    const struct model_users *users = &world->model.users;
    command->sender = users->closed && !model_one_in(world, 10) ? MODEL_LOCAL : 0;
    command->sender_key = 0;
    if (users->made_count == 0 || lender_sends(users, command) || !model_one_in(world, 4)) {
        return;
    }
    const int user = users->made[model_below(world, (uint64_t)users->made_count)];
    const uint32_t keys = users->users[user].keys_made;
    command->sender = user + 1;
    command->sender_key =
        model_one_in(world, 8) ? keys + 1 : 1 + (uint32_t)model_below(world, keys + (keys == 0));
}

/* A few accounts, among them the busy ones, or all. */
static uint64_t random_accounts(struct model_world *world)
{
    uint64_t accounts = 0;
    if (model_one_in(world, 6)) {
        return UINT64_MAX;
    }
    for (uint64_t i = 1 + model_below(world, USER_PATTERNS_MAX); i > 0; i--) {
        accounts |= (uint64_t)1 << model_random_account(world);
    }
    return accounts;
}

static enum role random_role(struct model_world *world)
{
    return model_one_in(world, 2) ? ROLE_PAY : (enum role)model_below(world, ROLE_MAX + 1);
}

struct model_command model_random_change(struct model_world *world)
{
    static const enum command_kind kinds[] = {
        COMMAND_USER_CREATE, COMMAND_USER_UPDATE, COMMAND_USER_UPDATE, COMMAND_KEY_CREATE,
        COMMAND_KEY_CREATE,  COMMAND_KEY_END,     COMMAND_ACCESS_SET,  COMMAND_ACCESS_SET};
    struct model_command command = {.kind = kinds[model_below(world, ARRAY_COUNT(kinds))]};
    struct model_change *change = &command.change;
    const bool creates = command.kind == COMMAND_USER_CREATE;
    change->user = (int)model_below(world, MODEL_USERS + (creates ? 0 : 1));
    const struct model_user *user =
        change->user < MODEL_USERS ? &world->model.users.users[change->user] : NULL;
    change->has_role = model_one_in(world, creates ? 2 : 4);
    change->role = random_role(world);
    change->has_accounts = model_one_in(world, creates ? 1 : 4);
    change->accounts = random_accounts(world);
    change->has_frozen = model_one_in(world, 2);
    change->frozen = model_one_in(world, 4);
    change->has_key = !model_one_in(world, 4);
    change->key = (int)model_below(world, MODEL_KEYS);
    change->has_until = model_one_in(world, 2);
    change->until_ns = world->leader.now_ns + (int64_t)model_below(world, 8000000000);
    change->has_if_seq = model_one_in(world, 3);
    change->if_seq = model_one_in(world, 5) || user == NULL ? 1 : user->changed_seq;
    change->number = (uint32_t)model_below(world, 6);
    /* Closing the cluster needs a permanent key, and a run has only MODEL_KEYS of them. */
    change->number += change->number == 1 && world->done[COMMAND_ACCESS_SET] == 0 ? 1 : 0;
    change->closed = !world->model.users.closed;
    change->has_may = world->model.level >= 3 && model_one_in(world, 2);
    change->may = change->has_may ? (uint16_t)model_below(world, 2 * (uint64_t)MAY_TIER) : 0;
    if (change->has_may && world->model.level >= 4 && model_one_in(world, 2)) {
        change->may = (uint16_t)(MAY_PERIOD | (model_one_in(world, 2) ? change->may : 0));
    }
    if (change->has_may && world->model.level >= 5) {
        change->may |=
            (uint16_t)(model_below(world, world->model.level >= 6 ? 8 : 4) * MAY_FORCE_PAY);
    }
    change->has_rate = world->model.level >= 6 && model_one_in(world, 3);
    change->rate = change->has_rate ? model_below(world, 4) : 0;
    if (creates && user->exists && !model_one_in(world, 4)) {
        *change = user->first;
    }
    return command;
}
