/*
 * Whose keys the gateway hears of: first the administrator of this node's own configuration, one
 * fingerprint under a lock, which the core exchanges while workers compare with it.
 */
#include "node/state/internal.h"

#include "base/check.h"

#include <stdio.h>

void admin_init(struct admin *admin)
{
    const int result = pthread_mutex_init(&admin->lock, NULL);
    assert(result == 0);
    admin->given = false;
    atomic_init(&admin->changes, 0);
}

void admin_deinit(struct admin *admin)
{
    (void)pthread_mutex_destroy(&admin->lock);
}

void admin_set(struct admin *admin, const struct digest *fingerprint)
{
    (void)pthread_mutex_lock(&admin->lock);
    admin->given = fingerprint != NULL;
    if (fingerprint != NULL) {
        admin->fingerprint = *fingerprint;
    }
    (void)pthread_mutex_unlock(&admin->lock);
    atomic_fetch_add(&admin->changes, 1);
}

bool admin_login(struct admin *admin, uint32_t node, const struct digest *fingerprint,
                 struct login *login)
{
    (void)pthread_mutex_lock(&admin->lock);
    const bool same = admin->given && digest_equal(&admin->fingerprint, fingerprint);
    (void)pthread_mutex_unlock(&admin->lock);
    if (same) {
        *login = (struct login){
            .sender = {.user = USER_LOCAL + node}, .role = ROLE_ADMIN, .until_ns = INT64_MAX};
        (void)snprintf(login->id, sizeof(login->id), USER_LOCAL_PREFIX "%u", node);
    }
    return same;
}

/* ---- for the gateway --------------------------------------------------------------------------
 */

struct access node_access(void *data)
{
    struct node *node = data;
    struct access access = ledger_access(node->ledger);
    /* Both only grow, so that each change of either changes the sum. */
    access.changed_seq += atomic_load(&node->admin.changes);
    access.is_outdated = access.closed && atomic_load(&node->admission.alone);
    return access;
}

enum status node_login(void *data, const struct digest *fingerprint, struct login *login)
{
    struct node *node = data;
    return admin_login(&node->admin, node->id, fingerprint, login)
               ? STATUS_OK
               : ledger_login(node->ledger, fingerprint, login);
}
