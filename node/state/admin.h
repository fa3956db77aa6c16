/*
 * The administrator that a node's own configuration names by the fingerprint of his key: the way
 * back in where no other key is left. He is one at this node only, under its name. The fingerprint
 * can be exchanged while workers ask.
 */
#ifndef NODE_ADMIN_H
#define NODE_ADMIN_H

#include "base/crypto/crypto.h"
#include "ledger/model/access.h"

#include <pthread.h>
#include <stdatomic.h>

struct admin {
    pthread_mutex_t lock; /* of the two below */
    bool given;
    struct digest fingerprint;
    _Atomic uint64_t changes; /* grows whenever another one is set */
};

void admin_init(struct admin *admin);
void admin_deinit(struct admin *admin);

/* NULL: there is none. */
void admin_set(struct admin *admin, const struct digest *fingerprint);

/* False where it is not his key. Any thread. */
bool admin_login(struct admin *admin, uint32_t node, const struct digest *fingerprint,
                 struct login *login);

#endif
