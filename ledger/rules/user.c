/*
 * user.create, user.update, access.set: which users there are, what they may, and whether others
 * are let in. Users are not deleted but frozen: no late retry makes one anew.
 */
#include "ledger/model/commands.h"

#include "base/check.h"
#include "ledger/storage/store_parties.h"

#include <string.h>

/* Somebody who can undo what was done, whatever the time. */
static bool is_anchor(const struct user *user)
{
    bool has_key = false;
    for (uint32_t i = 0; i < user->keys_count; i++) {
        has_key = has_key || user->keys[i].until_ns == INT64_MAX;
    }
    return has_key && user->role == ROLE_ADMIN && !user->frozen;
}

/* Is there an administrator for good, once user `after` is as he stands there? NULL: as it is. */
static bool has_anchor(struct view *view, const struct user *after)
{
    struct access_rules rules;
    state_access(view, &rules);
    bool found = after != NULL && is_anchor(after);
    for (uint32_t i = 0; i < rules.admins_count && !found; i++) {
        struct user user;
        found = (after == NULL || rules.admins[i] != after->number) &&
                state_user(view, rules.admins[i], &user) && is_anchor(&user);
    }
    return found;
}

bool user_locks_out(struct view *view, const struct user *before, const struct user *after)
{
    return is_anchor(before) && !has_anchor(view, after);
}

/* ---- user.create ---------------------------------------------------------------------------- */

/* As he was made: a retry is the same command, whatever became of him since. */
bool user_create_seen(struct view *view, const struct command *command, struct seen *seen)
{
    struct user user;
    seen->code = CODE_OK;
    return state_user_number(view, command->user_create.id, &seen->number) &&
           state_user(view, seen->number, &user) && state_command(view, user.seq, &seen->command);
}

enum code user_create_decide(struct view *view, const struct command *command,
                             struct decision *decision, struct plan *plan)
{
    (void)plan;
    const struct user_create *create = &command->user_create;
    uint64_t number = 0;
    struct key_owner owner;
    struct access_rules rules;
    if (state_user_number(view, create->id, &number) ||
        pattern_takes(TEXT(USER_LOCAL_PREFIX "*"), create->id)) {
        decision->field = FIELD_ID;
        return CODE_ALREADY_EXISTS;
    }
    if (create->has_fingerprint && state_key(view, &create->fingerprint, &owner)) {
        decision->field = FIELD_FINGERPRINT;
        return CODE_ALREADY_EXISTS;
    }
    if (create->has_role &&
        !user_may_fits(&(struct user){.role = create->role, .may = create->may})) {
        decision->field = FIELD_MAY;
        return CODE_FIELD_INVALID;
    }
    state_access(view, &rules);
    if (create->has_role && create->role == ROLE_ADMIN && rules.admins_count == ADMINS_MAX) {
        decision->field = FIELD_ROLE;
        return CODE_TOO_MANY;
    }
    if (state_users(view) >= USER_LOCAL - 1) {
        decision->field = FIELD_ID;
        return CODE_TOO_MANY;
    }
    return CODE_OK;
}

static void pattern_add(struct user *user, struct text pattern)
{
    const uint32_t index = user->patterns_count;
    assert(index < USER_PATTERNS_MAX && pattern.size <= sizeof(user->patterns[0]));
    memcpy(user->patterns[index], pattern.data, pattern.size);
    user->pattern_sizes[index] = (uint8_t)pattern.size;
    user->patterns_count++;
}

/* None were given: his own account and those under it, so that nobody gets more by forgetting. */
static void patterns_own(struct user *user)
{
    char under[ACCOUNT_ID_BYTES_MAX];
    pattern_add(user, (struct text){.data = user->id, .size = user->id_size});
    if (user->id_size + 2 <= ACCOUNT_ID_BYTES_MAX) {
        memcpy(under, user->id, user->id_size);
        memcpy(under + user->id_size, ":*", 2);
        pattern_add(user, (struct text){.data = under, .size = (size_t)user->id_size + 2});
    }
}

static void patterns_set(struct user *user, const struct patterns *patterns)
{
    user->patterns_count = 0;
    for (uint32_t i = 0; i < patterns->count; i++) {
        pattern_add(user, patterns->list[i]);
    }
}

/* The list of administrators follows their role. */
static void admins_follow(struct view *view, const struct user *user, bool was_admin)
{
    const bool is_admin = user->role == ROLE_ADMIN;
    struct access_rules rules;
    if (is_admin == was_admin) {
        return;
    }
    state_access(view, &rules);
    if (is_admin) {
        assert(rules.admins_count < ADMINS_MAX);
        rules.admins[rules.admins_count++] = (uint32_t)user->number;
    } else {
        uint32_t kept = 0;
        for (uint32_t i = 0; i < rules.admins_count; i++) {
            rules.admins[kept] = rules.admins[i];
            kept += rules.admins[i] != user->number ? 1 : 0;
        }
        rules.admins_count = kept;
    }
    state_access_put(view, &rules);
}

/* What an administrator makes outlives him. */
static uint64_t maker_of(struct view *view, const struct sender *sender)
{
    struct user user;
    return !sender_is_local(sender) && state_user(view, sender->user, &user) &&
                   user.role == ROLE_PAY
               ? user.number
               : 0;
}

void user_create_effect(struct view *view, const struct command *command, struct decision *decision,
                        struct plan *plan)
{
    (void)plan;
    const struct user_create *create = &command->user_create;
    struct user user = {.number = state_users(view) + 1,
                        .id_size = (uint8_t)create->id.size,
                        .role = create->has_role ? create->role : ROLE_DEFAULT,
                        .may = create->may,
                        .seq = decision->seq,
                        .term = decision->term,
                        .time_ns = decision->time_ns,
                        .changed_seq = decision->seq};
    memcpy(user.id, create->id.data, create->id.size);
    user.maker = maker_of(view, &command->sender);
    user.rate = create->has_rate ? create->rate : user.maker != 0 ? LENT_USER_RATE : 0;
    patterns_set(&user, &create->accounts);
    if (create->accounts.count == 0) {
        patterns_own(&user);
    }
    if (create->has_fingerprint) {
        const struct key_owner owner = {.user = user.number, .key = 1, .seq = decision->seq};
        user.keys_made = 1;
        user.keys_count = 1;
        user.keys[0] = (struct user_key){.number = 1, .until_ns = INT64_MAX};
        state_key_put(view, &create->fingerprint, &owner);
    }
    state_user_put(view, &user);
    admins_follow(view, &user, false);
}

/* ---- user.update ---------------------------------------------------------------------------- */

static bool patterns_same(const struct user *user, const struct patterns *wanted)
{
    bool same = user->patterns_count == wanted->count;
    for (uint32_t i = 0; same && i < wanted->count; i++) {
        same = text_equal(user_pattern(user, i), wanted->list[i]);
    }
    return same;
}

bool user_update_seen(struct view *view, const struct command *command, struct seen *seen)
{
    struct user user;
    if (!state_user(view, command->user_update.user.number, &user)) {
        return false;
    }
    struct user_update *stands = &seen->command.user_update;
    *stands = command->user_update;
    stands->role = stands->has_role ? user.role : 0;
    stands->rate = stands->has_rate ? user.rate : 0;
    stands->may = stands->has_may ? user.may : 0;
    stands->frozen = stands->has_frozen && user.frozen;
    if (stands->accounts.count > 0 && !patterns_same(&user, &stands->accounts)) {
        stands->accounts.count = 0; /* others than those that were asked for */
    }
    seen->number = user.number;
    seen->code = CODE_OK;
    return true;
}

static void user_change(struct user *user, const struct user_update *update)
{
    const bool changes_role = update->has_role && update->role != user->role;
    user->role = update->has_role ? update->role : user->role;
    user->rate = update->has_rate ? update->rate : user->rate;
    user->may = update->has_may ? update->may : changes_role ? 0 : user->may;
    user->frozen = update->has_frozen ? update->frozen : user->frozen;
    if (update->accounts.count > 0) {
        patterns_set(user, &update->accounts);
    }
}

enum code user_update_decide(struct view *view, const struct command *command,
                             struct decision *decision, struct plan *plan)
{
    (void)plan;
    const struct user_update *update = &command->user_update;
    struct user user;
    struct access_rules rules;
    if (!state_user(view, update->user.number, &user)) {
        decision->field = FIELD_ID;
        return CODE_NOT_FOUND;
    }
    if (update->has_if_seq && user.changed_seq > update->if_seq) {
        decision->field = FIELD_IF_SEQ;
        return CODE_CHANGED_MEANWHILE;
    }
    struct user after = user;
    user_change(&after, update);
    if (!user_may_fits(&after)) {
        decision->field = FIELD_MAY;
        return CODE_FIELD_INVALID;
    }
    if (user_locks_out(view, &user, &after)) {
        decision->field = FIELD_ID;
        return CODE_LAST_ADMIN;
    }
    state_access(view, &rules);
    if (after.role == ROLE_ADMIN && user.role != ROLE_ADMIN && rules.admins_count == ADMINS_MAX) {
        decision->field = FIELD_ROLE;
        return CODE_TOO_MANY;
    }
    return CODE_OK;
}

/* Whether the user may have sent payments that now name none of its accounts. */
static bool is_narrowed(const struct user *before, const struct user *after)
{
    bool narrowed = before->role != after->role;
    for (uint32_t i = 0; i < before->patterns_count && !narrowed; i++) {
        narrowed = !user_has_pattern(after, user_pattern(before, i));
    }
    return narrowed;
}

void user_update_effect(struct view *view, const struct command *command, struct decision *decision,
                        struct plan *plan)
{
    (void)plan;
    struct user user;
    if (!state_user(view, command->user_update.user.number, &user)) {
        view_fail(view, STATUS_CORRUPT); /* he was there when this was decided */
        return;
    }
    const bool was_admin = user.role == ROLE_ADMIN;
    const struct user before = user;
    user_change(&user, &command->user_update);
    if (is_narrowed(&before, &user)) {
        const struct party party = user_party(USER_EVENTS_NARROWED, user.number);
        account_event_put(view, &party, decision->seq);
    }
    user.changed_seq = decision->seq;
    state_user_put(view, &user);
    admins_follow(view, &user, was_admin);
}

/* ---- access.set ----------------------------------------------------------------------------- */

bool access_set_seen(struct view *view, const struct command *command, struct seen *seen)
{
    (void)command;
    seen->number = 0;
    seen->code = CODE_OK;
    seen->command.access_set = (struct access_set){.closed = view->closed};
    return true;
}

/* Only who can come in again may close the door. */
enum code access_set_decide(struct view *view, const struct command *command,
                            struct decision *decision, struct plan *plan)
{
    (void)plan;
    if (command->sender.user == 0) {
        return CODE_NOT_ALLOWED;
    }
    if (command->access_set.closed && !has_anchor(view, NULL)) {
        decision->field = FIELD_CLOSED;
        return CODE_LAST_ADMIN;
    }
    return CODE_OK;
}

void access_set_effect(struct view *view, const struct command *command, struct decision *decision,
                       struct plan *plan)
{
    (void)decision;
    (void)plan;
    struct access_rules rules;
    state_access(view, &rules);
    rules.closed = command->access_set.closed;
    state_access_put(view, &rules);
}
