/*
 * How much of one resource each client holds, and which client holds most. Any thread.
 *
 * A client is a user, the group of a user's delegated users, or a connection without a user.
 * Clients map to a fixed number of slots, and those in the same slot count as one.
 */
#ifndef BASE_SHARES_H
#define BASE_SHARES_H

#include "base/limits.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

enum { SHARE_SLOTS = USER_SHARES + CONNECTION_SHARES };

/* Whose request this is. */
struct client_share {
    uint16_t slot;
    uint16_t delegate; /* 1 + the slot of the delegated user, if `slot` is that of its group */
    bool urgent;       /* from an administrator whose connection has no other request in flight */
};

/* Zeroed: nobody holds anything. */
struct shares {
    _Atomic uint32_t held[SHARE_SLOTS];
    _Atomic uint32_t top; /* the slot that held most when it last took or asked */
};

uint16_t share_slot_of_user(uint64_t number);
uint16_t share_slot_of_delegates(uint64_t parent);
uint16_t share_slot_of_connection(uint32_t number);

void shares_take(struct shares *shares, uint16_t slot, uint32_t amount);
void shares_give_back(struct shares *shares, uint16_t slot, uint32_t amount);
uint32_t shares_held(const struct shares *shares, uint16_t slot);

/*
 * True if another slot holds more than twice what this slot holds, plus `wanted`. Clients that hold
 * about the same amount are never minor, so all of them give way.
 */
bool shares_is_minor(struct shares *shares, uint16_t slot, uint32_t wanted);
/* The same in constant time. It can miss a large holder that has taken nothing lately. */
bool shares_is_known_minor(struct shares *shares, uint16_t slot, uint32_t wanted);

#endif
