/*
 * How much this node takes at a time: what it has admitted, and the window, which says how many of
 * its own clients' requests may be with the leader. Shared by workers, core and ledger thread.
 */
#ifndef NODE_ADMISSION_H
#define NODE_ADMISSION_H

#include "gateway/gateway.h"

#include <stdatomic.h>

enum { READ_MODES = READ_STALE + 1 };

struct admission {
    _Atomic uint32_t jobs;                /* to execute, and barriers */
    _Atomic uint32_t reads[READ_MODES];   /* each enum read_mode has places of its own */
    _Atomic uint32_t shares[USER_SHARES]; /* of reads[READ_MIN_SEQ]: admission_share */
    _Atomic uint64_t bytes;
    _Atomic bool closed;     /* stopping: nothing new */
    _Atomic bool full;       /* the apply queue is over its mark */
    _Atomic bool doubted;    /* the ledger may be damaged: nobody is answered from it */
    _Atomic bool slow;       /* a peer copies the state: few requests at a time */
    _Atomic bool disk_short; /* the disk's reserve is touched: payments are refused */
    _Atomic bool alone;      /* no leader for so long that keys may have been ended unheard */
    _Atomic uint32_t levels_behind; /* by how many levels the oldest peer's program is older */
    /* The window: how many of this node's clients' requests may be with the leader, in parts of
     * WINDOW_GROWTH, and how many are. */
    _Atomic uint32_t window_parts;
    _Atomic uint32_t window_used;
    _Atomic uint64_t window_cut_ns; /* when it was last made smaller */
};

/* Nothing is admitted yet, and the window is open. */
void admission_init(struct admission *admission);

/* All of these are thread-safe. */

/* Room for another request of so many bytes to execute; false: refuse it as overloaded. */
bool admission_has_room(const struct admission *admission, size_t bytes);
/*
 * The same for a read in this user's share (0: no key). Those that wait for a seq leave the places
 * of the others alone; and since their asker says how long they wait, no user gets more than half
 * of theirs.
 */
bool admission_reads(const struct admission *admission, enum read_mode mode, uint64_t user);
/* Where such a read is counted besides; NULL: nowhere. */
_Atomic uint32_t *admission_share(struct admission *admission, enum read_mode mode, uint64_t user);

/* Room in the window for one more request of a client. */
bool admission_window_open(const struct admission *admission);
/* The leader refused one of this cost; one in bulk says nothing of the others. */
void admission_window_cut(struct admission *admission, uint32_t cost, uint64_t now_ns);
/* The leader executed one. */
void admission_window_grow(struct admission *admission);

#endif
