/* What any thread may know of users and their keys, and of the ledger's access. */
#include "ledger/engine/internal.h"

#include "base/check.h"

#include <string.h>

/* One number for both, so that they are read together. */
void access_note(struct ledger *ledger, uint64_t changed_seq)
{
    atomic_store(&ledger->access, changed_seq << 1 | (ledger->position.closed ? 1 : 0));
}

struct access ledger_access(const struct ledger *ledger)
{
    const uint64_t access = atomic_load(&ledger->access);
    return (struct access){.closed = (access & 1) != 0, .changed_seq = access >> 1};
}

enum status ledger_login(struct ledger *ledger, const struct digest *fingerprint,
                         struct login *login)
{
    struct key_owner owner;
    struct user user;
    const enum status status = store_key_user(ledger->store, fingerprint, &owner, &user);
    if (status != STATUS_OK) {
        return status;
    }
    const struct user_key *key = user_key_find(&user, owner.key);
    if (user.frozen || key == NULL) {
        return STATUS_NOT_FOUND;
    }
    *login = (struct login){.sender = {.user = owner.user, .key = owner.key},
                            .role = (enum role)user.role,
                            .user = user,
                            .until_ns = key->until_ns};
    memcpy(login->id, user.id, user.id_size);
    return STATUS_OK;
}

enum status ledger_user(struct ledger *ledger, uint64_t number, struct user *user)
{
    struct store_txn *txn = NULL;
    enum status status = store_read_begin(ledger->store, &txn);
    if (status == STATUS_OK) {
        status = store_user_newest(txn, number, user);
        store_read_end(txn);
    }
    return status;
}
