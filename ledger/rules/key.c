/*
 * key.create and key.end. The ledger has a key's fingerprint alone. It keeps it for ever, with its
 * number: no late retry brings an ended key back, and none gets the number of another.
 */
#include "ledger/model/commands.h"

#include "base/check.h"
#include "base/mutant.h"

/* A key that was made before, also one that has ended: making it again changes nothing. */
bool key_create_seen(struct view *view, const struct command *command, struct seen *seen)
{
    struct key_create *stands = &seen->command.key_create;
    struct key_owner owner;
    struct user user;
    if (!state_key(view, &command->key_create.fingerprint, &owner) ||
        !state_user(view, owner.user, &user)) {
        return false;
    }
    const struct user_key *key = user_key_find(&user, owner.key);
    *stands = command->key_create;
    stands->user.number = owner.user;
    if (key != NULL) {
        stands->has_until = key->until_ns != INT64_MAX;
        stands->until_ns = stands->has_until ? key->until_ns : 0;
    }
    seen->number = owner.user;
    seen->code = CODE_OK;
    return true;
}

/* Keys whose time is past make room. */
static void keys_drop_past(struct user *user, int64_t time_ns)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < user->keys_count; i++) {
        user->keys[kept] = user->keys[i];
        kept += user->keys[i].until_ns > time_ns ? 1 : 0;
    }
    user->keys_count = (uint8_t)kept;
}

enum code key_create_decide(struct view *view, const struct command *command,
                            struct decision *decision, struct plan *plan)
{
    (void)plan;
    const struct key_create *create = &command->key_create;
    struct key_owner owner;
    struct user user;
    if (!state_user(view, create->user.number, &user)) {
        decision->field = FIELD_USER;
        return CODE_NOT_FOUND;
    }
    if (state_key(view, &create->fingerprint, &owner)) {
        decision->field = owner.user != user.number ? FIELD_FINGERPRINT : FIELD_UNTIL;
        return CODE_ALREADY_EXISTS;
    }
    keys_drop_past(&user, decision->time_ns);
    if (user.keys_count == USER_KEYS_MAX || user.keys_made == UINT32_MAX) {
        decision->field = FIELD_USER;
        return CODE_TOO_MANY;
    }
    return CODE_OK;
}

void key_create_effect(struct view *view, const struct command *command, struct decision *decision,
                       struct plan *plan)
{
    (void)plan;
    const struct key_create *create = &command->key_create;
    struct user user;
    if (!state_user(view, create->user.number, &user)) {
        view_fail(view, STATUS_CORRUPT);
        return;
    }
    keys_drop_past(&user, decision->time_ns);
    if (user.keys_count == USER_KEYS_MAX) {
        view_fail(view, STATUS_CORRUPT);
        return;
    }
    user.keys_made++;
    user.keys[user.keys_count++] = (struct user_key){
        .number = user.keys_made, .until_ns = create->has_until ? create->until_ns : INT64_MAX};
    user.changed_seq = decision->seq;
    const struct key_owner owner = {
        .user = user.number, .key = user.keys_made, .seq = decision->seq};
    state_key_put(view, &create->fingerprint, &owner);
    state_user_put(view, &user);
}

/* ---- key.end -------------------------------------------------------------------------------- */

static void key_remove(struct user *user, uint64_t number)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < user->keys_count; i++) {
        user->keys[kept] = user->keys[i];
        kept += user->keys[i].number != number ? 1 : 0;
    }
    user->keys_count = (uint8_t)kept;
}

/* It has ended already. */
bool key_end_seen(struct view *view, const struct command *command, struct seen *seen)
{
    const struct key_end *end = &command->key_end;
    struct user user;
    seen->code = CODE_OK;
    seen->number = end->user.number;
    seen->command.key_end = *end;
    return state_user(view, end->user.number, &user) && end->number >= 1 &&
           end->number <= user.keys_made && user_key_find(&user, end->number) == NULL;
}

enum code key_end_decide(struct view *view, const struct command *command,
                         struct decision *decision, struct plan *plan)
{
    (void)plan;
    const struct key_end *end = &command->key_end;
    struct user user;
    if (!state_user(view, end->user.number, &user)) {
        decision->field = FIELD_USER;
        return CODE_NOT_FOUND;
    }
    if (user_key_find(&user, end->number) == NULL) {
        decision->field = FIELD_NUMBER;
        return CODE_NOT_FOUND;
    }
    struct user after = user;
    key_remove(&after, end->number);
    if (user_locks_out(view, &user, &after)) {
        decision->field = FIELD_USER;
        return CODE_LAST_ADMIN;
    }
    return CODE_OK;
}

void key_end_effect(struct view *view, const struct command *command, struct decision *decision,
                    struct plan *plan)
{
    (void)plan;
    struct user user;
    if (!state_user(view, command->key_end.user.number, &user)) {
        view_fail(view, STATUS_CORRUPT);
        return;
    }
    key_remove(&user, command->key_end.number);
    if (MUTANT("key-number-reused") && command->key_end.number == user.keys_made) {
        user.keys_made--;
    }
    user.changed_seq = decision->seq;
    state_user_put(view, &user);
}
