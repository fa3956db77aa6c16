/*
 * The chain of digests: each is made from the one before it and the records of an entry. So two
 * ledgers with the same digest at a seq have the same records up to it, and whoever has the records
 * behind a state can tell whether they lead to another one.
 */
#ifndef LEDGER_CHAIN_H
#define LEDGER_CHAIN_H

#include "ledger/ledger.h"

struct chain {
    struct hasher *hasher; /* the caller's */
    struct digest digest;  /* after the last whole entry */
    bool open;             /* records of an entry were added */
    int64_t time_ns;       /* of them */
};

/* The next record, whose log time says whether a new entry begins with it. */
void chain_add(struct chain *chain, struct text record, int64_t time_ns);
/* Behind the last record: its entry is whole. */
void chain_end(struct chain *chain);

/* Do the two give the same digest? They do if they differ only by an erasure. */
bool chain_records_same(struct text one, struct text other);

/*
 * Do the records behind `seq` lead from `digest` there to the committed state's own digest? With
 * seq 0 and a digest of zeros: do all records? Any thread. The errors of reads.
 */
enum status MUST_CHECK ledger_continues(struct ledger *ledger, uint64_t seq,
                                        const struct digest *digest, bool *continues);

/* Did the committed state have this digest at `seq`? It reads few records, and needs this
 * release's store format. Any thread. The errors of reads. */
enum status MUST_CHECK ledger_has_digest(struct ledger *ledger, uint64_t seq,
                                         const struct digest *digest, bool *has);

/* Does the newest seq that both ledgers can read come from different log entries? */
bool ledger_logs_differ(struct ledger *ledger, struct ledger *other);

/* Was the record at `seq` made by a log entry with this term and time? False if it is unreadable.
 */
bool ledger_has_entry(struct ledger *ledger, uint64_t seq, uint64_t term, int64_t time_ns);

/*
 * Visits the payments in the newest `count` records of `ledger` whose record `other` lacks or has
 * otherwise, oldest first, until the visitor returns false. It skips what it cannot read.
 */
void ledger_differences(struct ledger *ledger, struct ledger *other, uint64_t count,
                        bool (*visit)(void *data, uint64_t seq, const struct uuid *id), void *data);

#endif
