/*
 * The door to LMDB: the tables of ledger/table.c, their keys and rows (docs/internals/formats.md
 * has every byte). One write transaction is open at a time, owned by the ledger thread; read
 * transactions may be used on any thread.
 *
 * Every row carries a checksum over its table, key and value, which each read checks; that a row is
 * absent is proved by its neighbours. Damage is STATUS_CORRUPT, and store_damage says where.
 *
 * Flags: MDB_NOMETASYNC | MDB_NOTLS, never NOSYNC, WRITEMAP or MAPASYNC. raft's log is the durable
 * truth; position and effects are in one transaction, so a crash loses whole entries, which raft
 * replays.
 */
#ifndef LEDGER_STORE_H
#define LEDGER_STORE_H

#include "ledger/model/entry.h"
#include "ledger/model/record.h"
#include "ledger/model/row.h"
#include "ledger/model/state.h"

struct counter;
struct store;

/*
 * A read transaction or the write transaction: all reads go through it. Texts and bytes that reads
 * return point into LMDB's map and are valid until the transaction ends or (for the write
 * transaction) the next write.
 */
struct store_txn;

struct store_options {
    const char *path;         /* of the LMDB directory; exists */
    uint64_t map_bytes;       /* size of the map: address space, not disk */
    uint32_t cached_accounts; /* rounded up to a power of two; 0: as before, or the default */
    bool read_only;           /* no write transaction (checks of a copy) */
    bool records_only; /* with read_only: position and records, which all formats have alike */
    bool unlocked;     /* with read_only: leaves lock.mdb alone; the caller keeps writers out */
    bool unsynced;     /* commits are not flushed: a power cut may corrupt the file */
};

/* STATUS_IO, STATUS_CORRUPT (damaged, or not ours at all), STATUS_FOREIGN (an older format),
 * STATUS_NEWER (a newer one), STATUS_NO_MEMORY; `error` gets a sentence. */
enum status MUST_CHECK store_open(struct store **store, const struct store_options *options,
                                  char *error, size_t error_size);
void store_close(struct store *store);
/* The store format that this program writes, and that of an open store. */
uint32_t ledger_store_format(void);
uint32_t store_format(const struct store *store);

/* Whether LMDB can fail to split a page (ITS#9806) of the store at `path`, or of a new one. */
bool ledger_lmdb_is_outdated(const char *path);
#define LEDGER_LMDB_REMEDY                                                                         \
    "with pages above 4 KiB, this LMDB can fail on a sound ledger (MDB_PAGE_FULL): upgrade LMDB "  \
    "to 0.9.30 or later"

/* The first damage that any read of this store met, as a sentence that names table and key; "" for
 * none. Any thread; valid as long as the store. */
const char *store_damage(struct store *store);
/* It was none: the next one is remembered again. */
void store_damage_forget(struct store *store);

/* The write transaction: begun at the first use after a commit. LMDB ties it to the thread that
 * began it: begin, commit and abort on one thread (store_close aborts too). After a failed write
 * only store_write_abort may follow. */
enum status MUST_CHECK store_write_begin(struct store *store, struct store_txn **txn);
/* Writes the position and commits (also where nothing else was written); flushes data, not the meta
 * page's own flush (NOMETASYNC). */
enum status MUST_CHECK store_write_commit(struct store *store, const struct position *position);
/* Drops what was written since the last commit. */
void store_write_abort(struct store *store);
/* Flushes everything to disk (before a snapshot, at close). */
enum status MUST_CHECK store_sync(struct store *store);

/*
 * Pages that the write transaction has changed or will change when it is committed, at most: LMDB
 * keeps them in memory until then. Only those of rows at places all over a table are counted; what
 * is appended takes a few.
 */
uint64_t store_write_pages(struct store *store);

/*
 * Bytes that commits can still use before the map is full: the part behind the file's end, and the
 * free pages that no reader holds. First clears the reader slots of dead processes, so a writer
 * must call it regularly. Any thread.
 */
uint64_t store_room(struct store *store);

/* The size of the trees of old ids and references, in which each new random key is looked up. */
enum status MUST_CHECK store_index_bytes(struct store_txn *txn, uint64_t *bytes);
/* Stops read-ahead in the store's map, given a read transaction. False if that failed. */
bool store_advise_random(struct store_txn *txn);

/* Thread-safe. */
enum status MUST_CHECK store_read_begin(struct store *store, struct store_txn **txn);
void store_read_end(struct store_txn *txn);

/* The position as stored; all zero but the level in a new store. STATUS_NEWER: its level is above
 * what this program knows; position->level is then set, and nothing else. */
enum status MUST_CHECK store_position(struct store_txn *txn, struct position *position);

/* A transaction as the rules see it; only the write transaction may be written. `txn` may be
 * changed for a later one of the same state. */
struct store_view {
    struct view view;
    struct store_txn *txn;
};
/* The errors of reads; deinit also after them. */
enum status MUST_CHECK store_view_init(struct store_view *view, struct store_txn *txn);
void store_view_deinit(struct store_view *view);

/*
 * Until it is set to NULL, store_record_bytes, store_payment_seq and store_followed read from this
 * write set over the write transaction. Simulated payments can then be shown like real ones.
 */
void store_draft_set(struct store_txn *txn, struct view *draft);

/* Of a row that another one names: it must be there. */
static inline enum status store_referred(enum status status)
{
    return status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
}

/* The value of a key, as table_kinds says. STATUS_NOT_FOUND. */
enum status MUST_CHECK store_value(struct store_txn *txn, enum table table, struct text key,
                                   void *value);

/* STATUS_NOT_FOUND where there is none under the seq. */
enum status MUST_CHECK store_record(struct store_txn *txn, uint64_t seq, struct record *record);
/* With what was asked for; texts are borrowed from the store. */
enum status MUST_CHECK store_command(struct store_txn *txn, uint64_t seq, struct record *record,
                                     struct command *command);
/* Its bytes, undecoded (record_write's). */
enum status MUST_CHECK store_record_bytes(struct store_txn *txn, uint64_t seq, struct text *bytes);
/* How many records these three functions have read in a read transaction. */
uint64_t store_records_read(const struct store_txn *txn);

enum status MUST_CHECK store_payment_seq(struct store_txn *txn, const struct uuid *id,
                                         uint64_t *seq);
enum status MUST_CHECK store_account_number(struct store_txn *txn, struct text id,
                                            uint64_t *number);
/* Prefetch accounts in two steps, each for many accounts before the next: the name's hint, then the
 * row. The second returns the account's probable number, or 0. */
void store_warm_name(struct store_txn *txn, struct text id);
uint64_t store_warm_number(struct store_txn *txn, struct text id);
/* The second step if the number is known. */
void store_warm_account(struct store_txn *txn, uint64_t number);
/* Prefetches the counters of a payer. */
void store_warm_payer(struct store_txn *txn, uint64_t account, bool is_credited);
/* A valid row of ledger/storage/limits/payer_row.h, borrowed until the next write. */
enum status MUST_CHECK store_payer_row(struct store_txn *txn, uint64_t account, struct text *row);
/* For readers: a counter, or an older one that has changed since `seq`, which is cheaper to read.
 */
enum status MUST_CHECK store_counter_since(struct store_txn *txn, uint64_t rule_seq,
                                           uint64_t account, uint64_t seq, struct counter *counter);
/* Prefetches what the writer's look-up of an id or a reference will read from the filters. */
void store_warm_key(struct store_txn *txn, enum table table, struct text key);
enum status MUST_CHECK store_currency_number(struct store_txn *txn, struct text code,
                                             uint64_t *number);
enum status MUST_CHECK store_reference_seq(struct store_txn *txn, struct text reference,
                                           uint64_t *seq);
/* What followed the payment that took seq; STATUS_NOT_FOUND: nothing. */
enum status MUST_CHECK store_followed(struct store_txn *txn, uint64_t seq,
                                      struct followed *followed);
/* Whether this hold is due: STATUS_OK or STATUS_NOT_FOUND. */
enum status MUST_CHECK store_due(struct store_txn *txn, int64_t ends_ns, uint64_t seq);
/* Whose key it is, and which: as it was applied last, not only as it is written. Any thread.
 * STATUS_NOT_FOUND. */
enum status MUST_CHECK store_key_user(struct store *store, const struct digest *fingerprint,
                                      struct key_owner *owner, struct user *user);
/* A user as he counts now (user_narrow), likewise, however old the transaction is. */
enum status MUST_CHECK store_user_newest(struct store_txn *txn, uint64_t number, struct user *user);
/* So many users and keys have changed since the last commit that it must come soon. */
bool store_news_many(const struct store *store);
/* All zero where nothing was ever set. */
enum status MUST_CHECK store_access(struct store_txn *txn, struct access_rules *rules);
enum status MUST_CHECK store_account(struct store_txn *txn, uint64_t number,
                                     struct account *account);
/* Its number of entries, or an earlier one that is at least `enough`, which is cheaper to read. */
enum status MUST_CHECK store_account_entries(struct store_txn *txn, uint64_t number,
                                             uint64_t enough, uint64_t *entries);
/* Only its currency's number, which never changes. */
enum status MUST_CHECK store_account_currency(struct store_txn *txn, uint64_t number,
                                              uint32_t *currency);
enum status MUST_CHECK store_currency(struct store_txn *txn, uint32_t number,
                                      struct currency *currency);
enum status MUST_CHECK store_user_id(struct store_txn *txn, uint64_t number, struct text *id);
/* Names that numbers stand for, borrowed from the map; an account's with its currency's number. */
enum status MUST_CHECK store_account_id(struct store_txn *txn, uint64_t number, struct text *id,
                                        uint32_t *currency);
enum status MUST_CHECK store_currency_code(struct store_txn *txn, uint32_t number,
                                           struct text *code);
/* The digest after the entry that ends at seq; STATUS_NOT_FOUND where it is no longer (or not)
 * kept. */
enum status MUST_CHECK store_digest(struct store_txn *txn, uint64_t seq, struct digest *digest);

/* ---- walks: all rows of a table in the order of their keys (scrub.h) ----------------------- */

struct store_row {
    struct text key;
    struct text value; /* without the checksum */
};

/* Where a walk stands; zeroed but for the table it stands before the first row. It outlives the
 * transactions that it is continued in, one after the other. */
struct store_walk {
    enum table table;
    bool begun;
    size_t key_size;
    uint8_t key[REFERENCE_BYTES_MAX]; /* of the row last given */
};

/* The row of a key, which borrows it. STATUS_NOT_FOUND. */
enum status MUST_CHECK store_row_at(struct store_txn *txn, enum table table, struct text key,
                                    struct store_row *row);

/* The next row, borrowed as all reads are: its checksum is right, its key above the one before.
 * STATUS_NOT_FOUND at the end. A read transaction has one walk at a time. */
enum status MUST_CHECK store_walk_next(struct store_txn *txn, struct store_walk *walk,
                                       struct store_row *row);

/*
 * The first row behind a key, which need not be there (size 0: the first of all), without a walk.
 * The rows on both sides of the place are looked at. STATUS_NOT_FOUND at the end.
 */
enum status MUST_CHECK store_next(struct store_txn *txn, enum table table, struct text key,
                                  struct store_row *row);

/* The last row before a key, likewise. Not for the tables of payment ids and references. */
enum status MUST_CHECK store_previous(struct store_txn *txn, enum table table, struct text key,
                                      struct store_row *row);

/* The highest key of a table whose keys are numbers; 0: it has no rows. */
enum status MUST_CHECK store_newest(struct store_txn *txn, enum table table, uint64_t *number);

/* Rows of a table, as LMDB counts them. */
enum status MUST_CHECK store_count(struct store_txn *txn, enum table table, uint64_t *count);

/* Remembers damage that its reader found in a row, for store_damage. Gives STATUS_CORRUPT. */
enum status store_found_damage(struct store_txn *txn, enum table table, struct text key,
                               const char *what);

/*
 * Checks what only a writer would meet: LMDB's free list, and the headers of up to `pages_max`
 * pages of the tables. No process may write meanwhile. STATUS_CORRUPT, STATUS_IO, STATUS_NO_MEMORY.
 */
enum status MUST_CHECK store_pages_check(struct store *store, uint64_t pages_max);

/* Is this thread inside LMDB, where a corrupt page can crash it? Safe in a signal handler. */
bool store_is_in_lmdb(void);

#endif
