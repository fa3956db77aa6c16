/*
 * What the store's files share; nothing else includes it, so that lmdb.h stays behind the door.
 */
#ifndef LEDGER_STORE_INTERNAL_H
#define LEDGER_STORE_INTERNAL_H

#include "base/system/memory.h"
#include "ledger/storage/held/store_held.h"
#include "ledger/storage/limits/limit_copies.h"
#include "ledger/storage/map.h"
#include "ledger/storage/store.h"
#include "ledger/storage/store_keys.h"

#include <lmdb.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>

struct store_txn {
    struct store *store;
    MDB_txn *txn;       /* NULL: the write transaction is not open */
    struct view *draft; /* store_draft_set */
    /* One for each table that was used: it stays where the last look-up left it, so that a row that
     * was found absent is put in without another way down from the root. */
    MDB_cursor *cursors[STORE_TABLE_COUNT];
    MDB_cursor *walk; /* of the present walk: look-ups must not move it */
    enum table walk_table;
    /* Read at their first use. */
    struct runs runs[KEY_INDEXES];
    struct key_merge *merge;
    struct changes *changes[HELD_KINDS];
    uint64_t records_read;
    uint64_t last_seq; /* of the record that was read last */
    struct read_ahead ahead;
};

enum { STORE_DAMAGE_BYTES = 256 };

/* The first damage that was met; any thread. */
struct store_damage {
    _Atomic int state; /* 0: none, 1: being written, 2: text is whole */
    char text[STORE_DAMAGE_BYTES];
};

enum { DUE_UNINDEXED_MAX = 1024 }; /* each end of a hold searches them */

/* A copy of a row of table `credits`, which every payment with use_expiring reads. */
enum { CREDITS_COPIES = 32768, CREDITS_COPY_BYTES = 183 };
struct credits_copy {
    uint64_t main; /* 0: the slot is free */
    uint8_t size;
    char row[CREDITS_COPY_BYTES];
};

struct store {
    MDB_env *env;
    MDB_dbi tables[STORE_TABLE_COUNT];
    struct store_txn write;
    struct store_damage damage;
    struct cache held[HELD_KINDS]; /* as the write transaction has them */
    struct cache currencies;
    uint32_t slots_wanted; /* of each in `held`; 0: as its change log has them */
    bool changes_cached;   /* `held` has every current row of the change logs */
    struct key_index keys[KEY_INDEXES];
    /* Keys of table `due` that have no rows in `account_due` yet. */
    char unindexed[DUE_UNINDEXED_MAX][DUE_KEY_BYTES];
    uint32_t unindexed_count;
    struct user users[USERS_DECODED_MAX]; /* likewise, by their numbers' rest; number 0: none */
    struct credits_copy *credits; /* NULL, or CREDITS_COPIES slots for the write transaction */
    struct limit_copies limits;
    uint64_t rows_put[STORE_TABLE_COUNT]; /* by the write transaction */
    /* What it has of users and keys, for other threads (store_news.c). */
    pthread_mutex_t news_lock;
    struct map users_news;
    struct map keys_news;
    _Atomic uint64_t pages_reusable; /* as store_room last counted them */
    _Atomic bool is_random;          /* the kernel reads nothing ahead by itself */
    bool read_only;
    bool records_only;
    uint32_t format;
};

/* Every row ends with a CRC32C over its table's tag, the size of its key, key and value. */
enum { ROW_CRC_BYTES = 4 };

/* ---- store.c ------------------------------------------------------------------------------- */

/* LMDB's and the system's numbers as a status. */
enum status MUST_CHECK store_status(int error);

/* ---- store_room.c -------------------------------------------------------------------------- */

/*
 * Call right after opening. True if an earlier process with this PID (before an exec, or in another
 * PID namespace) left reader slots, which mdb_reader_check takes for live ones. The caller must
 * then close the environment, which clears them, and open it again.
 */
bool store_readers_inherited(struct store *store);

/* ---- store_row.c --------------------------------------------------------------------------- */

MDB_val store_text_value(struct text text);
/* Keys that are numbers are 8 bytes in memory order, as MDB_INTEGERKEY wants them. */
MDB_val store_number_key(const uint64_t *number);
struct text store_text_of(MDB_val value);

/* STATUS_CORRUPT, after remembering what is wrong with which row; `key` may be NULL. */
enum status store_damaged(struct store *store, enum table table, const MDB_val *key,
                          const char *what);
/* The same as store_status, and remembers damage that LMDB itself noticed. */
enum status store_failed(struct store *store, enum table table, const MDB_val *key, int error);

/* A row as it stands in LMDB: checks the sizes and the CRC, and gives the value without it. */
enum status MUST_CHECK store_row_check(struct store *store, enum table table, MDB_val key,
                                       MDB_val row, struct text *value);

/*
 * The value under a key, borrowed from the map. STATUS_NOT_FOUND where there is none: the rows
 * before and behind were then looked at, are whole, and leave the place of the key empty.
 */
enum status MUST_CHECK store_get(struct store_txn *txn, enum table table, MDB_val key,
                                 struct text *value);
/* With MDB_NOOVERWRITE or MDB_APPEND the key must be new: STATUS_CORRUPT where it is not. */
enum status MUST_CHECK store_put(struct store_txn *txn, enum table table, MDB_val key,
                                 struct text value, unsigned flags);
/* The same two for one LMDB table alone, without runs and without the change log. */
enum status MUST_CHECK store_get_plain(struct store_txn *txn, enum table table, MDB_val key,
                                       struct text *value);
enum status MUST_CHECK store_put_plain(struct store_txn *txn, enum table table, MDB_val key,
                                       struct text value, unsigned flags);
/* A row that describes the rest of its table: STATUS_NOT_FOUND only if the table is empty. */
enum status MUST_CHECK store_get_head(struct store_txn *txn, enum table table, struct text key,
                                      struct text *value);
/* STATUS_NOT_FOUND where there is no such row. */
enum status MUST_CHECK store_delete(struct store_txn *txn, enum table table, MDB_val key);
/* The table's cursor: it stays open with the transaction. Gives LMDB's number. */
int store_cursor(struct store_txn *txn, enum table table, MDB_cursor **cursor);
/* Closes the cursors of a read transaction, or forgets those that LMDB closed with a written one.
 */
void store_cursors_end(struct store_txn *txn, bool closed_by_lmdb);

/* ---- store_walk.c -------------------------------------------------------------------------- */

/* As store_count and store_next, for one LMDB table alone. Unless `after`, the row of the key
 * itself is given if there is one. */
enum status MUST_CHECK store_count_plain(struct store_txn *txn, enum table table, uint64_t *count);
enum status MUST_CHECK store_seek(struct store_txn *txn, enum table table, struct text key,
                                  bool after, struct store_row *row);
/* Replaces the row that store_seek or store_step gave last with the next one. Nothing else may have
 * used the table since. */
enum status MUST_CHECK store_step(struct store_txn *txn, enum table table, struct store_row *row);
/* STATUS_NOT_FOUND if the table is empty. */
enum status MUST_CHECK store_last(struct store_txn *txn, enum table table, struct store_row *row);

/* ---- store_parties.c ----------------------------------------------------------------------- */

/* Brings table `account_due` up to date, for a commit. */
enum status MUST_CHECK parties_finish(struct store_txn *txn);
/* Keep the indexes by account in step with a row that was just put or deleted in any table. */
enum status MUST_CHECK parties_row_put(struct store_txn *txn, enum table table, struct text key);
enum status MUST_CHECK parties_row_deleted(struct store_txn *txn, enum table table,
                                           struct text key);

/* ---- store_table.c ------------------------------------------------------------------------- */

/* A value that is a number: 8 bytes. STATUS_CORRUPT where it is something else. */
enum status MUST_CHECK store_get_number(struct store_txn *txn, enum table table, MDB_val key,
                                        uint64_t *number);

/* As LMDB has them, which for the write transaction may be older than the cache; also the row that
 * the account was read from. */
enum status MUST_CHECK store_account_stored(struct store_txn *txn, uint64_t number,
                                            struct account *account, struct text *row);
enum status MUST_CHECK store_currency_stored(struct store_txn *txn, uint32_t number,
                                             struct currency *currency);

/* ---- store_news.c -------------------------------------------------------------------------- */

void store_news_init(struct store *store);
void store_news_deinit(struct store *store);
/* A value that was just put into the write transaction; of most tables nothing is kept. */
enum status MUST_CHECK store_news_put(struct store *store, enum table table, struct text key,
                                      const void *value);
/* It was written, or given up. */
void store_news_clear(struct store *store);

/* ---- store_cache.c ------------------------------------------------------------------------- */

void store_cache_init(struct store *store, uint32_t accounts);
/* Forgets all, also what was not written: after an abort. */
void store_cache_clear(struct store *store);
/* Takes in the change log, if that was not done yet. The write transaction has just begun. */
enum status MUST_CHECK store_cache_load(struct store_txn *txn);
/* Writes what changed to the write transaction, which is about to be committed. */
enum status MUST_CHECK store_cache_write(struct store_txn *txn);

/* Into the write transaction; a new one has the number after the newest. Its name is a row of its
 * own. */
enum status MUST_CHECK store_account_put(struct store_txn *txn, const struct account *account,
                                         bool is_new);
enum status MUST_CHECK store_currency_put(struct store_txn *txn, const struct currency *currency,
                                          bool is_new);

/* ---- store_view.c and limits/store_counters.c ---------------------------------------------- */

/* A row of a table that has copies (limit_copies.h). */
enum status MUST_CHECK store_limit_get(struct store_txn *txn, enum table table, struct text key,
                                       void *value);
enum status MUST_CHECK store_limit_put(struct store_txn *txn, enum table table, struct text key,
                                       const void *value);
enum status MUST_CHECK store_counter_get(struct store_txn *txn, struct text key,
                                         struct counter *counter);
enum status MUST_CHECK store_counter_put(struct store_txn *txn, struct text key,
                                         const struct counter *counter);

/* For each row of a reader that goes through a table in order. */
static inline void store_read_ahead(struct store_txn *txn, const void *row)
{
    if (atomic_load(&txn->store->is_random) && txn != &txn->store->write) {
        memory_read_ahead(&txn->ahead, row);
    }
}

/* ---- store_lmdb.c -------------------------------------------------------------------------- */

/* LMDB's table of free pages: transaction id -> a count, then that many page numbers. */
enum { FREE_TABLE = 0 };

extern _Thread_local volatile sig_atomic_t store_in_lmdb;

static inline int store_lmdb_left(int result)
{
    store_in_lmdb = 0;
    return result;
}

/* Wraps a call that follows or changes pages, for store_is_in_lmdb. */
#define IN_LMDB(call) (store_in_lmdb = 1, store_lmdb_left(call))

/* Checks LMDB's meta pages. A file that is absent or unreadable is left to LMDB. */
bool store_header_is_corrupt(const struct store_options *options);

#endif
