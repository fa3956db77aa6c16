/*
 * The thread that scrubs the ledger for ever, at a pace that suits the node's load
 * (ledger/scrub/scrub.h). It also measures the ledger's size (size_watch.h), and looks for refused
 * expiries.
 */
#ifndef NODE_SCRUBBER_H
#define NODE_SCRUBBER_H

#include "ledger/scrub/scrub.h"

struct scrubber;

struct scrubber_options {
    struct ledger *ledger;   /* borrowed until scrubber_close */
    struct metrics *metrics; /* borrowed */
    /* For scrub_marker.h, both borrowed. Without a path, no pass is saved or continued. */
    const char *ledger_path;
    int dir_fd;
    /* Damage was found; does not return. On the scrubber's thread, as the next ones. */
    void (*damaged)(void *data, const char *what);
    /* Rows contradict each other: is that this node's fault? True: nobody knows yet, ask again.
     * False: it is in `known` now. NULL: it always is. */
    bool (*doubted)(void *data, const struct scrub_finding *finding);
    const struct scrub_known *known; /* borrowed; NULL without `doubted` */
    void *data;
};

/* STATUS_NO_MEMORY. */
enum status MUST_CHECK scrubber_open(struct scrubber **scrubber,
                                     const struct scrubber_options *options);
/* Waits for the piece under way, and saves the pass. NULL is fine. */
void scrubber_close(struct scrubber *scrubber);

/* Describes the credit that refused expiries have left, or gives "". Any thread. NULL is fine. */
void scrubber_stranded_text(struct scrubber *scrubber, char *text, size_t size);

#endif
