/*
 * The seqs of the records that name some accounts, in order, without reading the other records.
 * Each account has four sources: its history, its opening, and its rows in `account_events` by
 * number and by id. A record is under the id if no account had that id at the time.
 * A user's own rows (user_events.h), and a type's, count as accounts with only the third source.
 */
#ifndef LEDGER_TRAIL_H
#define LEDGER_TRAIL_H

#include "ledger/api/event.h"
#include "ledger/api/party.h"
#include "ledger/storage/store.h"

/* A user with EVENT_ACCOUNTS_MAX accounts fits, with its own rows and the stems of its patterns. */
enum {
    TRAIL_ACCOUNTS_MAX = EVENT_ACCOUNTS_MAX + 2 + USER_PATTERNS_MAX,
    TRAIL_AHEAD_MAX = 64,
    TRAIL_AHEAD_LOOKS = 2 * LIST_RECORDS_MAX, /* after so many, it looks only one entry ahead */
    TRAIL_LOOKS_MAX = 4 * LIST_RECORDS_MAX,   /* then it gives up */
    TRAIL_SOURCES = 4
};

struct trail_account {
    struct party party;
    struct account account;          /* number 0: there is none */
    uint64_t next[TRAIL_SOURCES];    /* 0: the source has ended */
    uint32_t ahead_count;            /* A history links only backwards, so it is read in pieces. */
    uint64_t ahead[TRAIL_AHEAD_MAX]; /* descending */
};

struct trail {
    struct store_txn *txn;
    bool forward;
    bool begun;
    uint32_t count;
    uint32_t looked;                /* past_cost of the records that it has read */
    uint64_t found;                 /* by the last search for a single entry */
    uint64_t scan_first, scan_last; /* the trail has every seq of this range; 0: there is none */
    struct trail_account accounts[TRAIL_ACCOUNTS_MAX];
};

void trail_init(struct trail *trail, struct store_txn *txn, bool forward);
/*
 * Adds the accounts that a pattern matches, and the matching ids that only refusals have named.
 * Call it before the first trail_next, in a read transaction. The pattern is borrowed.
 * STATUS_LIMIT: the trail would have more than TRAIL_ACCOUNTS_MAX, and has only some of them.
 */
enum status MUST_CHECK trail_add(struct trail *trail, struct text pattern);
/* The same for every record that a user sees. */
enum status MUST_CHECK trail_add_viewer(struct trail *trail, const struct user *viewer);
/* The same for the records of the filter's types. STATUS_LIMIT also if a type has no index. */
enum status MUST_CHECK trail_add_types(struct trail *trail, const struct event_filter *filter);
/* Whether every record with entries that the user sees has an entry in one of its accounts. */
enum status MUST_CHECK trail_accounts_suffice(struct store_txn *txn, const struct user *viewer,
                                              bool *suffice);
/* The nearest seq beyond `from` in the trail's direction, or 0. After the first call, `from` is the
 * seq that the previous call gave. STATUS_LIMIT: it has read TRAIL_LOOKS_MAX, and is of no further
 * use. */
enum status MUST_CHECK trail_next(struct trail *trail, uint64_t from, uint64_t *seq);

#endif
