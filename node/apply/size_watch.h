/* Exports the size and growth of the ledger, and stops read-ahead once it is larger than memory. */
#ifndef NODE_SIZE_WATCH_H
#define NODE_SIZE_WATCH_H

#include "ledger/ledger.h"

struct size_watch {
    struct ledger *ledger;   /* borrowed */
    struct metrics *metrics; /* borrowed; gives the file's used size and the memory limit */
    bool reads_randomly;
};

/* Call regularly, on one thread that may wait for the disk. The errors of reads. */
enum status MUST_CHECK size_watch_look(struct size_watch *watch, int64_t wall_ns);

#endif
