/*
 * What the cluster has posted since it lost the end of an old ledger: a lost payment may have been
 * paid again under another id.
 */
#ifndef NODE_MISSING_SINCE_H
#define NODE_MISSING_SINCE_H

#include "node/tools/missing/missing_internal.h"

struct since {
    struct missing *missing;
    struct buffer payments; /* struct since_payment: by what they pay */
    struct buffer back;     /* struct uuid: what both have posted, in order */
    struct buffer pays;     /* of one payment */
};

/* Names on standard error what was refused in the old ledger and is posted in the cluster. Else
 * than EXIT_DONE an error was told. since_deinit in any case. */
enum exit_status since_read(struct since *since, struct missing *missing, uint64_t common,
                            uint64_t last);
void since_deinit(struct since *since);

/* Have both the old ledger and the cluster posted this payment after the common seq? */
bool since_is_back(const struct since *since, const struct uuid *id);

enum since_found {
    SINCE_NOTHING,
    SINCE_ALIKE,       /* another payment has the same accounts and amounts */
    SINCE_IN_ITS_PLACE /* this one was paid since that one was refused, which is posted now */
};

/* Is what this payment of the old ledger pays paid by another one? *id: by which. To be asked in
 * the order of seqs: each payment of the cluster is found once. */
enum since_found since_find(struct since *since, uint64_t seq, const struct payment *payment,
                            struct uuid *id);

#endif
