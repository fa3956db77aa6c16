/*
 * Users in the model: who sends a command, what he may, and what is done to him. Accounts that he
 * pays from are a set of indexes; the ledger has patterns for them.
 */
#ifndef TESTS_SUPPORT_MODEL_USERS_H
#define TESTS_SUPPORT_MODEL_USERS_H

#include "ledger/model/access.h"

enum { MODEL_USERS = 10, MODEL_KEYS = 60, MODEL_LOCAL = -1 };

/* Of commands about users and keys. */
struct model_change {
    int user; /* that it is about; one behind MODEL_USERS - 1 does not exist */
    bool has_role, has_accounts, has_frozen, has_key, has_until, has_if_seq, has_may, has_rate;
    uint16_t may;
    uint64_t rate;
    enum role role;
    uint64_t accounts; /* a set of indexes, up to 8; all bits: "*" */
    bool frozen;
    int key;         /* index of a fingerprint */
    uint32_t number; /* key.end */
    int64_t until_ns;
    uint64_t if_seq;
    bool closed; /* access.set */
};

struct model_user_key {
    uint32_t number;
    int64_t until_ns; /* INT64_MAX: none */
};

struct model_user {
    bool exists, frozen;
    uint16_t may;
    uint64_t rate;
    enum role role;
    uint64_t accounts;
    int maker; /* 1 + index of the payer who made him; 0: none did */
    uint32_t keys_made, keys_count;
    struct model_user_key keys[USER_KEYS_MAX];
    struct model_change first; /* as he was made */
    uint64_t seq, term, changed_seq;
    int64_t time_ns;
};

struct model_users {
    bool closed;
    struct model_user users[MODEL_USERS];
    int made[MODEL_USERS]; /* in the order of their numbers in the ledger, which begin at 1 */
    int made_count;
    int key_user[MODEL_KEYS]; /* 1 + index of the user whose key it is or was */
    uint32_t key_number[MODEL_KEYS];
};

const char *model_user_name(int user);
/* Of user `index`, with his maker: are his keys good, and which accounts count as his? */
bool model_user_live(const struct model_users *users, int index);
uint64_t model_user_accounts(const struct model_users *users, int index);
/* What the ledger calls a sender: 1 + index of a user, 0: nobody, MODEL_LOCAL. */
struct sender model_sender(const struct model_users *users, int sender, uint32_t key);

#endif
