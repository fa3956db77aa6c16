/* What a pattern takes, and what a user has. */
#include "ledger/model/access.h"

#include "base/check.h"
#include "base/mutant.h"

#include <string.h>

const char *const role_names[ROLE_MAX + 2] = {
    [ROLE_READ] = "read", [ROLE_PAY] = "pay", [ROLE_OPERATE] = "operate", [ROLE_ADMIN] = "admin"};

const char *const may_names[] = {"close",  "freeze",    "unfreeze", "force", "tier",
                                 "period", "force_pay", "expire",   "rate",  NULL};

static bool is_prefix(struct text pattern)
{
    return pattern.size > 0 && pattern.data[pattern.size - 1] == '*';
}

bool pattern_valid(struct text pattern)
{
    if (!is_prefix(pattern)) {
        return account_id_valid(pattern);
    }
    const struct text prefix = {.data = pattern.data, .size = pattern.size - 1};
    return prefix.size == 0 || (pattern.size <= ACCOUNT_ID_BYTES_MAX && account_id_valid(prefix) &&
                                (memchr(":._-", prefix.data[prefix.size - 1], 4) != NULL ||
                                 MUTANT("prefix-without-border")));
}

bool pattern_takes(struct text pattern, struct text account)
{
    if (!is_prefix(pattern)) {
        return text_equal(pattern, account);
    }
    return account.size >= pattern.size - 1 &&
           memcmp(account.data, pattern.data, pattern.size - 1) == 0;
}

/* No id has a star, so that the inner one's is taken only by a prefix that ends before it. */
bool pattern_within(struct text inner, struct text outer)
{
    return pattern_takes(outer, inner);
}

struct text user_pattern(const struct user *user, uint32_t index)
{
    assert(index < user->patterns_count);
    return (struct text){.data = user->patterns[index], .size = user->pattern_sizes[index]};
}

const struct user_key *user_key_find(const struct user *user, uint64_t number)
{
    for (uint32_t i = 0; i < user->keys_count; i++) {
        if (user->keys[i].number == number) {
            return &user->keys[i];
        }
    }
    return NULL;
}

bool user_has_pattern(const struct user *user, struct text pattern)
{
    for (uint32_t i = 0; i < user->patterns_count; i++) {
        /* Asked for each leg: most patterns are ruled out by their first letter. */
        const char first = user->patterns[i][0];
        if (first == '*' || (pattern.size > 0 && first == pattern.data[0] &&
                             pattern_within(pattern, user_pattern(user, i)))) {
            return true;
        }
    }
    return false;
}

bool user_has_account(const struct user *user, struct text id)
{
    return user_has_pattern(user, id);
}

static bool lies_under(struct text id, struct text name)
{
    return id.size > name.size && id.data[name.size] == ':' &&
           memcmp(id.data, name.data, name.size) == 0;
}

bool user_has_name(const struct user *user, struct text id)
{
    for (uint32_t i = 0; i < user->patterns_count; i++) {
        if (lies_under(id, user_pattern(user, i))) {
            return true;
        }
    }
    return user_has_account(user, id) ||
           lies_under(id, (struct text){.data = user->id, .size = user->id_size});
}

void user_narrow(struct user *user, const struct user *maker)
{
    assert(user_is_lent(user) && user->maker == maker->number);
    const bool is_admin = maker->role == ROLE_ADMIN;
    user->frozen = user->frozen || maker->frozen || (maker->role != ROLE_PAY && !is_admin);
    uint8_t kept = 0;
    for (uint32_t i = 0; i < user->patterns_count; i++) {
        if (user_has_pattern(maker, user_pattern(user, i))) {
            memmove(user->patterns[kept], user->patterns[i], user->pattern_sizes[i]);
            user->pattern_sizes[kept++] = user->pattern_sizes[i];
        }
    }
    user->patterns_count = kept;
}
