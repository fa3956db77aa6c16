/*
 * The door to the ledger: verify requests into log entries, apply log entries, answer queries.
 * It knows nothing of networks, raft or clocks. One thread (the ledger thread) owns it; the
 * functions marked "any thread" may be called elsewhere.
 *
 * The leader's way: ledger_epoch_begin -> ledger_submit requests -> ledger_verify (an entry with
 * expected outcomes, against committed state + overlay of all in flight) -> the caller proposes it
 * -> every node: ledger_apply -> on the leader the entry's requests get their outcomes.
 */
#ifndef LEDGER_LEDGER_H
#define LEDGER_LEDGER_H

#include "base/list.h"
#include "base/system/metrics.h"
#include "ledger/api/query.h"
#include "ledger/model/entry.h"
#include "ledger/storage/store.h"

struct ledger;

struct ledger_options {
    const char *path; /* LMDB directory; exists */
    uint64_t map_bytes;
    uint32_t cached_accounts; /* 0: as many as its last writer had, or the default */
    struct metrics *metrics;  /* borrowed */
    bool abort_on_difference; /* test builds: an unexpected outcome is an assertion */
    bool logs_checks;  /* as leader: lets the other nodes check responses that log no command */
    bool read_only;    /* only scans, scrubs and copies may follow */
    bool records_only; /* with read_only: of any store format, for archives and replays */
    bool temporary;    /* no node will open it: it keeps one digest, and is not durable */
    void (*on_replay)(void *data, uint64_t seq); /* after each record of a rebuild; may be NULL */
    void *data;
    const _Atomic bool *cancelled; /* ends a ledger_rebuild into it; borrowed, may be NULL */
};

enum status MUST_CHECK ledger_open(struct ledger **ledger, const struct ledger_options *options,
                                   char *error, size_t error_size);
/* Lets a second thread hash the records of large entries, until the ledger is closed. */
void ledger_digest_thread_start(struct ledger *ledger);
/* The store format of an open ledger. */
uint32_t ledger_format(const struct ledger *ledger);
/* Drops what was not committed (raft replays it). No epoch may be running. */
void ledger_close(struct ledger *ledger);

/*
 * Drops what was not committed (raft replays it), before another thread closes: LMDB ties the write
 * transaction to the thread that began it. Afterwards only scans and ledger_close may follow.
 */
void ledger_abandon(struct ledger *ledger);

/* The applied position; and the one that stands in the ledger's file. */
struct position ledger_position(const struct ledger *ledger);
struct position ledger_written(const struct ledger *ledger);
/* Bytes of entries applied since the last commit. */
uint64_t ledger_uncommitted_bytes(const struct ledger *ledger);
/* Pages of memory that they take until the next commit, at most. */
uint64_t ledger_uncommitted_pages(const struct ledger *ledger);

/* As store_room: the capacity left in map_bytes, free pages included. Any thread. */
uint64_t ledger_room(struct ledger *ledger);

/* As store_pages_check. */
enum status MUST_CHECK ledger_pages_check(struct ledger *ledger, uint64_t pages_max);

/* A search for stranded credit, which is what a refused expiry leaves in its account. */
struct stranded_search {
    uint64_t seq;      /* of the file when the pass began */
    uint64_t examined; /* accounts */
    bool done;         /* the pass is complete, and the rest is its result */
    uint64_t count;
    struct account account, expires_to; /* with a count: the one that ended last, and its target */
};

/*
 * Continues a search, which begins zeroed, over at most `accounts_max` accounts. After a pass that
 * found nothing, it reads nothing until an expiry is refused. Any thread that may wait for the
 * disk. The errors of reads.
 */
enum status MUST_CHECK ledger_stranded_search(struct ledger *ledger, uint32_t accounts_max,
                                              struct stranded_search *search);

struct ledger_size {
    uint64_t index_bytes;    /* as store_index_bytes */
    uint64_t records;        /* in the file */
    uint64_t recent_records; /* of these, from `since_ns` on */
};

/* Any thread that may wait for the disk. The errors of reads. */
enum status MUST_CHECK ledger_size(struct ledger *ledger, int64_t since_ns,
                                   struct ledger_size *size);
/* From now on, a page fault reads one page and not its neighbours. False if that failed. Any
 * thread. */
bool ledger_advise_random(struct ledger *ledger);
/* Estimates the size of the ledger's file in this program's store format, from a sample of its
 * records. `used_bytes` is its size in its own format. Any thread. */
uint64_t ledger_converted_bytes(struct ledger *ledger, uint64_t used_bytes);

/* The first damage that was met in the ledger's file, as a sentence that names table and key; ""
 * for none. Any thread; valid as long as the ledger. */
const char *ledger_damage(const struct ledger *ledger);
/* It was none: the next one is remembered again. */
void ledger_damage_forget(struct ledger *ledger);

/* ---- users (any thread) ------------------------------------------------------------------- */

/* As it was applied last. A login stands as long as changed_seq is the same. */
struct access ledger_access(const struct ledger *ledger);
/* Whose key it is. STATUS_NOT_FOUND: it is unknown here, was ended, or its user is frozen. */
enum status MUST_CHECK ledger_login(struct ledger *ledger, const struct digest *fingerprint,
                                    struct login *login);

/* The user with this number. STATUS_NOT_FOUND: it is unknown here. */
enum status MUST_CHECK ledger_user(struct ledger *ledger, uint64_t number, struct user *user);

/* ---- requests (leader only) --------------------------------------------------------------- */

/*
 * A request in the ledger's hands: from ledger_submit until it comes back in an `answered` list.
 * The caller owns the memory and leaves it alone meanwhile.
 */
struct ledger_request {
    struct list node;
    struct text bytes;    /* request form; kept by the caller until answered */
    uint32_t first_level; /* the level to start at, if the ledger has no record yet (level.h) */
    uint16_t client;      /* its slot (base/shares.h): the requests of one slot keep their order */
    /* The answer. code != CODE_OK: the whole request was refused or is unknown, `outcomes` is then
     * empty. Else `outcomes` holds one outcome per command, in order (none for a barrier). */
    enum code code;
    uint64_t seq; /* of the state after the entry that finished it: a read may use it */
    uint64_t term;
    int64_t time_ns;
    uint32_t outcomes_count;
    struct buffer outcomes; /* outcome forms; init by ledger_submit, deinit by the caller */
    /* private to the ledger */
    bool simulated;
    bool checked; /* it repeats the leader's decision (check.c) */
    bool raises_level;
    enum request_mode mode;
    uint32_t count;
    uint32_t cost; /* of all its commands */
    uint32_t next;
    uint32_t replays_count; /* posted before, told in a brief answer */
    struct reader rest;
    uint32_t simulated_legs; /* that a simulation has logged so far */
    struct {                 /* its work on long holds (long_holds.c) */
        uint64_t debtor;
        uint64_t rows; /* not charged yet */
        bool put_off;  /* an item was `overloaded`, so all later new ones are too */
    } long_holds;
};

/* A verified entry on its way through raft. The ledger owns it; it is gone when it was applied
 * (also as void) or its epoch has ended. */
struct ledger_entry {
    struct uuid id;
    struct buffer bytes; /* the whole log entry: to be copied into the proposal */
    uint64_t epoch;
    bool proposed; /* set by the proposer once raft has taken it: then only apply or
                      `unknown` may follow */
};

/*
 * The source of the ids of new log entries. Salts derive from them, so whoever can guess an id can
 * confirm a guess at erased metadata. Without a source, an id is the term and a counter.
 */
struct entry_ids {
    void (*draw)(void *data, struct uuid *id);
    void *data;
};
void ledger_entry_ids_set(struct ledger *ledger, struct entry_ids ids);

/* Sets the feature level without a journal record (level.h). The next commit stores it. */
void ledger_level_set(struct ledger *ledger, uint32_t level);

/*
 * A new epoch: this node leads in `term` and everything before it is applied. The overlay must be
 * empty (the last epoch was ended). `epoch` grows.
 */
void ledger_epoch_begin(struct ledger *ledger, uint64_t epoch, uint64_t term);

/*
 * Ends the epoch: all requests come back in `answered`. Commands in proposed entries: `unknown`;
 * the others: `leadership_lost` (surely not executed). A batch with commands of both kinds gets its
 * outcomes item by item. Harmless without an epoch.
 */
void ledger_epoch_end(struct ledger *ledger, struct list *answered);

/* Takes a request; outside an epoch it is answered at once with leadership_lost. */
void ledger_submit(struct ledger *ledger, struct ledger_request *request, struct list *answered);

/*
 * Verifies submitted requests in their order until they are used up or the entry is full. After an
 * entry that extra cost has filled, the small requests of other clients go first (a *turn*).
 * now_ns: the leader's clock; the entry's time is max(now_ns, last time + 1).
 * *entry is NULL where nothing waits, or where ENTRIES_IN_FLIGHT_MAX entries, or as many accounts
 * as the overlay may hold, are in flight: call again after an apply. An atomic batch that is
 * `overloaded` comes back in `answered` at once. An operating error (STATUS_IO ...) must stop the
 * node.
 */
enum status MUST_CHECK ledger_verify(struct ledger *ledger, int64_t now_ns,
                                     struct ledger_entry **entry, struct list *answered);

/* What the last ledger_verify did, even if it made no entry. */
struct ledger_effort {
    bool has_extra_cost; /* enough to fill an entry */
    bool has_atomic;     /* a batch, which no bound of an entry can cut */
};
struct ledger_effort ledger_effort(const struct ledger *ledger);

/* True while submitted requests wait, or a hold that ends by itself, and
 * ledger_verify may take them now. */
bool ledger_waiting(const struct ledger *ledger, int64_t now_ns);

/* In an epoch: may a read use the applied state without a new entry? STATUS_AGAIN if a hold or an
 * approval is due to expire by `now_ns`, or if the epoch is about to end. */
enum status MUST_CHECK ledger_is_current(struct ledger *ledger, int64_t now_ns);

/*
 * What waits to be verified: commands, what they cost, and how much of that is in bulk, in requests
 * that cost more than ENTRY_COMMANDS_ENOUGH; and the first one of the others (NULL: none).
 */
struct ledger_backlog {
    uint64_t commands, cost, bulk;
    struct ledger_request *oldest;
    /* NULL, or the first request if the next entry begins with a turn for all other clients. */
    const struct ledger_request *gives_way;
};
struct ledger_backlog ledger_backlog(const struct ledger *ledger);

/* Sets the monotonic time by which the clients' budgets for long holds refill, on any node. */
void ledger_budgets_tick(struct ledger *ledger, uint64_t now_ns);

/* ---- the log (every node) ----------------------------------------------------------------- */

struct applied {
    bool skipped;        /* at or below the stored index: a replay after a restart */
    bool was_void;       /* its first seq did not fit: no effect */
    bool different;      /* an outcome was not the expected one, or a command was void */
    bool disputed;       /* this state gives another response than one of the entry's checks */
    bool own;            /* it was this node's own entry of the present epoch */
    bool diverged;       /* the digest it carries is not ours: quarantine */
    uint64_t digest_seq; /* of the digest that it carries */
    uint64_t first_seq;
    uint32_t count;
};

/*
 * Applies a committed entry; indexes grow. Requests of an own entry come back in `answered`.
 * STATUS_NEWER (its level is above what this program knows; entry_level says it), STATUS_INVALID
 * (not an entry), STATUS_CORRUPT (the ledger is damaged), STATUS_IO, STATUS_FULL, STATUS_MAP_FULL,
 * STATUS_NO_MEMORY: the node stops.
 */
enum status MUST_CHECK ledger_apply(struct ledger *ledger, uint64_t index, const void *data,
                                    size_t size, struct applied *applied, struct list *answered);

/* Notes that raft's log stands at index without an entry of ours there (its own entries). */
void ledger_advance_index(struct ledger *ledger, uint64_t index);

/* Makes everything applied durable. Nothing to do is fine. */
enum status MUST_CHECK ledger_commit(struct ledger *ledger);
/* Commit, and flush what NOMETASYNC leaves to the next commit. */
enum status MUST_CHECK ledger_flush(struct ledger *ledger);

/* ---- without a log ------------------------------------------------------------------------ */

/*
 * Executes one command that has no sender as the next entry of the last term, and answers it in
 * `request`. The result is that of submit, verify and apply. Requires no epoch, a record of
 * LEVEL_NEWEST, a mode that is not atomic, and a time after the position's at which no hold is due.
 */
enum status MUST_CHECK ledger_execute_alone(struct ledger *ledger, int64_t time_ns,
                                            enum request_mode mode, struct text bytes,
                                            struct ledger_request *request);

/* Prefetches for the next commands. Returns after how many to call it again, at least 1. */
uint32_t ledger_prefetch(struct ledger *ledger, struct reader commands);

/* ---- queries ------------------------------------------------------------------------------ */

/* A point read of the applied state (ledger thread). Appends the answer. */
enum status MUST_CHECK ledger_query(struct ledger *ledger, const struct query *query,
                                    struct buffer *answer);

/* The seq of the newest event that live queries find. Any thread. */
uint64_t ledger_told(const struct ledger *ledger);
/* Hides the events after this seq from all queries, until the next call. Any thread. */
void ledger_events_confirm(struct ledger *ledger, uint64_t seq);
/* The memory that the newest records take for them. Any thread. */
uint64_t ledger_told_bytes(const struct ledger *ledger);

/* Any query on the committed state, in a read transaction of its own. Any thread. */
enum status MUST_CHECK ledger_scan(struct ledger *ledger, const struct query *query,
                                   struct buffer *answer);

/*
 * Does the id of this payment.create or account.open belong to a stored command with an amount of
 * AMOUNT_LIMIT or more? Only the kind and the id of `command` are read. Any thread.
 */
bool ledger_has_oversized(struct ledger *ledger, const struct command *command);

/* This node's digest after the entry that ends at seq, applied but perhaps not committed. Ledger
 * thread. STATUS_NOT_FOUND where no applied entry ends there. */
enum status MUST_CHECK ledger_digest_at(struct ledger *ledger, uint64_t seq, struct digest *digest);

#endif
