/* Which rows a user, his keys and the ledger's own access are made of. */
#include "ledger/model/state.h"

#include "base/check.h"
#include "base/mutant.h"
#include "ledger/model/user_row.h"

static struct text key_of_digest(const struct digest *digest)
{
    return (struct text){.data = (const char *)digest->bytes, .size = sizeof(digest->bytes)};
}

uint64_t state_users(const struct view *view)
{
    return view->count[TABLE_USERS];
}

bool state_user_number(struct view *view, struct text id, uint64_t *number)
{
    assert(account_id_valid(id));
    return view_get(view, TABLE_USER_IDS, id, number);
}

bool state_user(struct view *view, uint64_t number, struct user *user)
{
    return number != 0 && view_get(view, TABLE_USERS, key_of_number(&number), user);
}

void state_user_put(struct view *view, const struct user *user)
{
    const bool is_new = user->number > state_users(view);
    assert(user->number >= 1 && user->number <= state_users(view) + 1);
    if (!MUTANT("sender-remembered")) {
        view->sender.number = 0; /* it may be he, or his maker */
    }
    view_put(view, TABLE_USERS, key_of_number(&user->number), user);
    if (is_new) {
        const struct text id = {.data = user->id, .size = user->id_size};
        view_put(view, TABLE_USER_IDS, id, &user->number);
    }
}

bool state_key(struct view *view, const struct digest *fingerprint, struct key_owner *owner)
{
    return view_get(view, TABLE_KEYS, key_of_digest(fingerprint), owner);
}

void state_key_put(struct view *view, const struct digest *fingerprint,
                   const struct key_owner *owner)
{
    view_put(view, TABLE_KEYS, key_of_digest(fingerprint), owner);
}

void state_access(struct view *view, struct access_rules *rules)
{
    struct text row = {0};
    *rules = (struct access_rules){.closed = false};
    if (view_get(view, TABLE_META, TEXT(ACCESS_KEY), &row) &&
        access_row_read(row, rules) != STATUS_OK) {
        view_fail(view, STATUS_CORRUPT);
    }
}

void state_access_put(struct view *view, const struct access_rules *rules)
{
    uint8_t bytes[ACCESS_ROW_BYTES_MAX];
    const struct text row = {.data = (const char *)bytes, .size = access_row_write(bytes, rules)};
    view_put(view, TABLE_META, TEXT(ACCESS_KEY), &row);
    view->closed = rules->closed;
}
