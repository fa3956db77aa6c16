/* A key that a command draws and prints once (verb_user.c). */
#ifndef CLIENT_NEW_KEY_H
#define CLIENT_NEW_KEY_H

#include "base/crypto/key.h"
#include "cli/console/console.h"

struct new_key {
    char text[LOGIN_KEY_TEXT_BYTES]; /* empty: whoever drew it gave the fingerprint alone */
    char fingerprint[DIGEST_HEX_BYTES];
    int64_t until_ns; /* 0: it has no end */
};

/* As the options --fingerprint and --for say. Prints what is wrong. */
enum client_exit new_key_make(struct console *console, struct new_key *key);

/*
 * The key alone goes to standard output: export PAYLEDGER_KEY=$(payledger user create till). With
 * --json it is a member of the result.
 */
void new_key_print(struct console *console, const struct new_key *key, struct text id,
                   struct text role, const struct value *result);

/* Nobody knows whether the key is good: it can be sent again, but not drawn again. */
void new_key_doubt(struct console *console, const struct new_key *key);

#endif
