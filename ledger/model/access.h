/*
 * Who sends a command, and what he may. A command carries only the numbers of its user and of the
 * key that he logged in with: his rights are looked up when it is executed, so that what was taken
 * from him meanwhile is gone.
 */
#ifndef LEDGER_ACCESS_H
#define LEDGER_ACCESS_H

#include "ledger/model/types.h"

/* Users are numbered from 1. Above all of them stands the administrator that a node's own
 * configuration names: USER_LOCAL + the node's number, without a row and without a key's number. */
#define USER_LOCAL ((uint64_t)1 << 32)

/* And his id is this and the number: no user's id begins so. */
#define USER_LOCAL_PREFIX "node:"

struct sender {
    uint64_t user; /* 0: nobody has logged in */
    uint64_t key;  /* number of the user's key; 0 where there is none */
};

static inline bool sender_is_local(const struct sender *sender)
{
    return sender->user > USER_LOCAL;
}

/* Of those that there may be, whether they are there or not. */
static inline bool sender_valid(const struct sender *sender)
{
    return sender_is_local(sender)
               ? sender->user <= USER_LOCAL + NODE_ID_MAX && sender->key == 0
               : sender->user < USER_LOCAL && (sender->user == 0) == (sender->key == 0) &&
                     sender->key <= UINT32_MAX;
}

/* In rows and records: never renumbered. */
enum role {
    ROLE_READ = 0,    /* sees */
    ROLE_PAY = 1,     /* and pays from its accounts */
    ROLE_OPERATE = 2, /* sees all, stops what is wrong; never pays */
    ROLE_ADMIN = 3,   /* everything */
    ROLE_MAX = ROLE_ADMIN,
    ROLE_DEFAULT = ROLE_PAY
};
/* "read", "pay", "operate", "admin" */
extern const char *const role_names[]; /* NULL behind the last */

/* Further permissions. Those about accounts are for own ones only. Stored: never renumbered. */
enum may {
    MAY_CLOSE = 1,
    MAY_FREEZE = 2,
    MAY_UNFREEZE = 4,
    MAY_FORCE = 8,
    MAY_TIER = 16,
    MAY_PERIOD = 32,
    MAY_FORCE_PAY = 64,
    MAY_EXPIRE = 128,
    MAY_RATE = 256
};
extern const char *const may_names[]; /* in the order of the bits, ending with NULL */

/*
 * A pattern is an account id, or the beginning of some: "customer:*". The * stands alone or after
 * one of : . _ - so that "shop*" never takes "shopping".
 */
bool pattern_valid(struct text pattern);
bool pattern_takes(struct text pattern, struct text account);
/* Does `outer` take all that `inner` takes? */
bool pattern_within(struct text inner, struct text outer);

struct user_key {
    uint32_t number;
    int64_t until_ns; /* INT64_MAX: without an end */
};

/* Whose a fingerprint is. */
struct key_owner {
    uint64_t user; /* his number */
    uint64_t key;  /* the number of his key */
    uint64_t seq;  /* of the command that made it */
};

struct user {
    uint64_t number; /* dense, from 1 */
    char id[ACCOUNT_ID_BYTES_MAX + 1];
    uint8_t id_size;
    uint8_t role; /* enum role */
    uint16_t may; /* enum may; see user_may_fits */
    bool frozen;
    uint64_t seq; /* of its creation */
    uint64_t term;
    int64_t time_ns;
    uint64_t changed_seq; /* of the newest change of the user or his keys; the creation is one */
    uint64_t maker; /* number of the `pay` user who made him; 0: an administrator did, or nobody */
    uint64_t rate;  /* requests a second at each node; 0: any number */
    /* What he pays from and sees. */
    uint8_t patterns_count;
    uint8_t pattern_sizes[USER_PATTERNS_MAX];
    char patterns[USER_PATTERNS_MAX][ACCOUNT_ID_BYTES_MAX];
    /* Keys that have not been ended, in the order of their numbers, which are never given out anew;
     * the time of some may be past. */
    uint32_t keys_made;
    uint8_t keys_count;
    struct user_key keys[USER_KEYS_MAX];
};

struct text user_pattern(const struct user *user, uint32_t index);
/* NULL: it has been ended, or there was none. */
const struct user_key *user_key_find(const struct user *user, uint64_t number);

/* By its name, whether there is such an account or not. */
bool user_has_account(const struct user *user, struct text id);
/* Is all his that the pattern takes? */
bool user_has_pattern(const struct user *user, struct text pattern);
/* May he give this id to something new? It lies among his accounts, or behind a colon under one of
 * them or under his own id: nobody takes a name that is another's to give. */
bool user_has_name(const struct user *user, struct text id);

/* Does he live on his maker's rights? Not once an administrator has given him another role. */
static inline bool user_is_lent(const struct user *user)
{
    return user->maker != 0 && user->role == ROLE_READ;
}

/* Whether the role can have the user's `may`. A delegated user has none: its parent has its keys.
 */
static inline bool user_may_fits(const struct user *user)
{
    return user->may == 0 || user->role == ROLE_PAY ||
           (user->may == MAY_PERIOD && user->role != ROLE_ADMIN && !user_is_lent(user));
}

/*
 * Makes a lent user what he counts as now: frozen if his maker is, or does not pay any more, and
 * without the patterns that are not his maker's. The result is for judging, never for his row.
 */
void user_narrow(struct user *user, const struct user *maker);

/* What a key logs in as (ledger_login). */
struct login {
    struct sender sender;
    enum role role;
    int64_t until_ns; /* the key's end by the ledger's clock; INT64_MAX: none */
    char id[ACCOUNT_ID_BYTES_MAX + 1];
    struct user user; /* as he counts now; zero for a node's own administrator */
};

/* What holds for the ledger as a whole. */
struct access_rules {
    bool closed;
    uint32_t admins_count;
    uint32_t admins[ADMINS_MAX]; /* numbers of the users with this role, also frozen ones */
};

/* Of the ledger, as it was applied last. */
struct access {
    bool closed;          /* nobody may do anything without a key */
    bool is_outdated;     /* set by a node that may have missed revocations: it serves no reads */
    uint64_t changed_seq; /* grows with each change of `closed`, a user or a key */
};

#endif
