/*
 * The environment and its transactions. LMDB keeps a map of the file: reads are pointers into it,
 * writes go to private pages that a commit writes, data first, then the page that makes them valid.
 * With MDB_NOMETASYNC that last page reaches the disk with the next commit: a power cut may lose
 * the newest commit as a whole, which raft then replays, and never breaks the file.
 */
#include "ledger/storage/store_internal.h"

#include "base/check.h"
#include "base/mutant.h"
#include "ledger/model/level.h"
#include "ledger/model/row.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static_assert(sizeof(size_t) == 8, "numbers are MDB_INTEGERKEY keys of 8 bytes");
static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "keys are little-endian on disk");

enum { STORE_FORMAT_VERSION = 15 + NEXT_FORMATS };
/* An older file lacks a new table, and would be reported as corrupt. */
static_assert(STORE_TABLE_COUNT == 36, "a new table needs a store format that no release has");
enum { STORE_FILE_MODE = 0600, NEEDS_BYTES = 80, PAGE_BYTES = 4096 };

struct store_sizes store_sizes = {.small_run_keys = KEY_SMALL_RUN_KEYS,
                                  .run_keys = KEY_RUN_KEYS,
                                  .drain_runs = KEY_DRAIN_RUNS,
                                  .key_block_bytes = KEY_BLOCK_BYTES,
                                  .accounts_min = CHANGES_ACCOUNTS_MIN,
                                  .change_block_bytes = CHANGES_BLOCK_BYTES,
                                  .accounts_per_block = CHANGES_ACCOUNTS_PER_BLOCK,
                                  .slice_blocks = CHANGES_SLICE_BLOCKS,
                                  .counter_copies = COUNTER_COPIES,
                                  .limit_copies = LIMIT_COPIES};

static const char store_format_key[] = "format";
static const char store_position_key[] = "position";

enum status store_status(int error)
{
    switch (error) {
    case MDB_SUCCESS:
        return STATUS_OK;
    case MDB_NOTFOUND:
        return STATUS_NOT_FOUND;
    case MDB_KEYEXIST:
        return STATUS_EXISTS;
    case MDB_MAP_FULL:
        return STATUS_MAP_FULL;
    case ENOSPC:
    case EDQUOT:
    case EFBIG:
        return STATUS_FULL;
    case ENOMEM:
        return STATUS_NO_MEMORY;
    case MDB_READERS_FULL:
    case MDB_TXN_FULL:
        return STATUS_LIMIT;
    case MDB_CORRUPTED:
    case MDB_INVALID:
    case MDB_VERSION_MISMATCH:
    case MDB_PAGE_NOTFOUND:
    case MDB_INCOMPATIBLE:
    case MDB_BAD_VALSIZE:
    case EFAULT:        /* LMDB took the size of a write from a corrupt page header */
    case MDB_PAGE_FULL: /* these two are LMDB's words for a tree that is none */
    case MDB_CURSOR_FULL:
    /* LMDB met damage and kept it to itself, as mdb_stat does. Of an error that was told it is only
     * the echo, and whoever was told goes by the first. */
    case MDB_BAD_TXN:
        return STATUS_CORRUPT;
    default:
        return STATUS_IO;
    }
}

static void error_set(char *error, size_t error_size, const char *what, const char *why)
{
    if (error != NULL && error_size > 0) {
        snprintf(error, error_size, "%s: %s", what, why);
    }
}

static MDB_val name_key(const char *name)
{
    return store_text_value(text_of(name));
}

static int table_open(struct store *store, MDB_txn *txn, enum table table, unsigned flags)
{
    const unsigned key = table_kinds[table].key != KEY_BYTES ? MDB_INTEGERKEY : 0;
    const int result =
        mdb_dbi_open(txn, table_kinds[table].name, key | flags, &store->tables[table]);
    return result == MDB_NOTFOUND ? MDB_CORRUPTED : result;
}

static enum status tables_open(struct store *store, MDB_txn *txn, unsigned flags)
{
    int result = MDB_SUCCESS;
    for (int table = 0; table < STORE_TABLE_COUNT && result == MDB_SUCCESS; table++) {
        result = table_open(store, txn, (enum table)table, flags);
    }
    return store_status(result);
}

uint32_t ledger_store_format(void)
{
    return STORE_FORMAT_VERSION;
}

/* STATUS_FOREIGN: an older version, or none. STATUS_NEWER: a newer one. */
static enum status version_check(struct store_txn *txn, uint32_t *found)
{
    MDB_val key = name_key(store_format_key);
    struct text version = {0};
    const enum status status = store_get(txn, TABLE_META, key, &version);
    if (status != STATUS_OK) {
        return store_referred(status);
    }
    *found = version.size == 4 ? get_u32((const uint8_t *)version.data) : 0;
    return *found > STORE_FORMAT_VERSION   ? STATUS_NEWER
           : *found < STORE_FORMAT_VERSION ? STATUS_FOREIGN
                                           : STATUS_OK;
}

static enum status version_put(struct store_txn *txn)
{
    uint8_t version[4];
    put_u32(version, STORE_FORMAT_VERSION);
    const struct text value = {.data = (const char *)version, .size = sizeof(version)};
    return store_put(txn, TABLE_META, name_key(store_format_key), value, MDB_NOOVERWRITE);
}

/* True where the environment holds nothing at all: a new one. */
static int tables_absent(MDB_txn *txn, bool *absent)
{
    MDB_dbi main_table;
    MDB_stat stat;
    int result = mdb_dbi_open(txn, NULL, 0, &main_table);
    if (result == MDB_SUCCESS) {
        result = mdb_stat(txn, main_table, &stat);
    }
    if (result == MDB_SUCCESS) {
        *absent = stat.ms_entries == 0;
    }
    return result;
}

/* Opens the tables, or makes them and the format's version in an empty environment. The version
 * comes first: another format may have other tables. */
static enum status tables_prepare(struct store *store, bool *created, uint32_t *version)
{
    struct store_txn *txn = &store->write;
    int result = mdb_txn_begin(store->env, NULL, store->read_only ? MDB_RDONLY : 0, &txn->txn);
    if (result != MDB_SUCCESS) {
        txn->txn = NULL;
        return store_status(result);
    }
    bool absent = false;
    result = tables_absent(txn->txn, &absent);
    const bool create = absent && !store->read_only;
    const unsigned flags = create ? MDB_CREATE : 0;
    if (result == MDB_SUCCESS) {
        result = table_open(store, txn->txn, TABLE_META, flags);
    }
    enum status status = store_status(result);
    if (status == STATUS_OK) {
        status = create ? version_put(txn) : version_check(txn, version);
    }
    if (store->records_only && *version != 0) {
        status = store_status(table_open(store, txn->txn, TABLE_PAYMENTS, 0));
    } else if (status == STATUS_OK) {
        status = tables_open(store, txn->txn, flags);
    }
    store_cursors_end(txn, !store->read_only);
    MDB_txn *ended = txn->txn;
    txn->txn = NULL;
    if (status != STATUS_OK) {
        mdb_txn_abort(ended);
        return status;
    }
    *created = create;
    return store_status(IN_LMDB(mdb_txn_commit(ended)));
}

static int environment_open(struct store *store, const struct store_options *options)
{
    int result = mdb_env_create(&store->env);
    if (result != MDB_SUCCESS) {
        store->env = NULL;
        return result;
    }
    if ((result = mdb_env_set_maxdbs(store->env, STORE_TABLE_COUNT)) != MDB_SUCCESS ||
        (result = mdb_env_set_maxreaders(store->env, STORE_READERS_MAX)) != MDB_SUCCESS ||
        (result = mdb_env_set_mapsize(store->env, options->map_bytes)) != MDB_SUCCESS) {
        return result;
    }
    const unsigned flags = MDB_NOMETASYNC | MDB_NOTLS | (options->read_only ? MDB_RDONLY : 0) |
                           (options->unlocked ? MDB_NOLOCK : 0) |
                           (options->unsynced ? MDB_NOSYNC : 0);
    result = mdb_env_open(store->env, options->path, flags, STORE_FILE_MODE);
    if (result != MDB_SUCCESS) {
        return result;
    }
    /* Readers of a process that was killed would keep old pages from being used again. */
    int dead = 0;
    return mdb_reader_check(store->env, &dead);
}

static enum status filters_build(struct store *store)
{
    struct store_txn *txn = NULL;
    enum status status = store_read_begin(store, &txn);
    if (status == STATUS_OK) {
        status = keys_load(txn, TABLE_PAYMENT_IDS);
    }
    if (status == STATUS_OK) {
        status = keys_load(txn, TABLE_REFERENCES);
    }
    store_read_end(txn);
    return status;
}

enum status store_open(struct store **store, const struct store_options *options, char *error,
                       size_t error_size)
{
    assert(store != NULL && options != NULL && options->path != NULL);
    assert(options->map_bytes > 0 && IMPLIES(options->records_only, options->read_only));
    struct store *opened = calloc(1, sizeof(*opened));
    if (opened == NULL) {
        error_set(error, error_size, options->path, "out of memory");
        return STATUS_NO_MEMORY;
    }
    opened->read_only = options->read_only;
    opened->records_only = options->records_only;
    opened->write.store = opened;
    store_cache_init(opened, options->cached_accounts);
    limit_copies_init(&opened->limits);
    store_news_init(opened);
    for (int i = 0; i < KEY_INDEXES; i++) {
        key_filter_init(&opened->keys[i].filter, store_sizes.run_keys);
        key_batch_init(&opened->keys[i].batch);
    }
    int result = store_header_is_corrupt(options) ? MDB_INVALID : environment_open(opened, options);
    if (result == MDB_SUCCESS && store_readers_inherited(opened)) {
        mdb_env_close(opened->env);
        result = environment_open(opened, options);
    }
    enum status status = store_status(result);
    bool created = false;
    uint32_t version = 0;
    if (status == STATUS_OK) {
        status = tables_prepare(opened, &created, &version);
    }
    if (status == STATUS_OK && created) {
        status = store_sync(opened);
    } else if (status == STATUS_OK && !opened->records_only) {
        status = filters_build(opened);
    }
    if (status == STATUS_NEWER) {
        char needs[NEEDS_BYTES];
        (void)snprintf(
            needs, sizeof(needs),
            "requires store format %u, but this version supports %u: run a newer version", version,
            (unsigned)STORE_FORMAT_VERSION);
        error_set(error, error_size, options->path, needs);
        store_close(opened);
        return status;
    }
    if (status != STATUS_OK) {
        const char *damage = store_damage(opened);
        error_set(error, error_size, options->path,
                  status == STATUS_FOREIGN   ? "the store format is older than this version's"
                  : damage[0] != '\0'        ? damage
                  : status == STATUS_CORRUPT ? "corrupt, or not a payledger ledger"
                  : result != MDB_SUCCESS    ? mdb_strerror(result)
                                             : status_text(status));
        store_close(opened);
        return status;
    }
    opened->format = created ? STORE_FORMAT_VERSION : version;
    *store = opened;
    return STATUS_OK;
}

uint32_t store_format(const struct store *store)
{
    return store->format;
}

void store_close(struct store *store)
{
    if (store == NULL) {
        return;
    }
    store_write_abort(store);
    if (store->env != NULL) {
        mdb_env_close(store->env);
    }
    store_cache_clear(store);
    limit_copies_deinit(&store->limits);
    store_news_deinit(store);
    for (int i = 0; i < KEY_INDEXES; i++) {
        key_filter_deinit(&store->keys[i].filter);
        key_batch_deinit(&store->keys[i].batch);
        keys_old_forget(&store->keys[i].old);
    }
    free(store);
}

enum status store_write_begin(struct store *store, struct store_txn **txn)
{
    assert(store != NULL && txn != NULL);
    assert(!store->read_only);
    if (store->write.txn == NULL) {
        const int result = mdb_txn_begin(store->env, NULL, 0, &store->write.txn);
        if (result != MDB_SUCCESS) {
            store->write.txn = NULL;
            return store_status(result);
        }
        const enum status status = store_cache_load(&store->write);
        if (status != STATUS_OK) {
            store_write_abort(store);
            return status;
        }
    }
    *txn = &store->write;
    return STATUS_OK;
}

enum status store_write_commit(struct store *store, const struct position *position)
{
    assert(store != NULL && position != NULL);
    struct store_txn *txn;
    enum status status = store_write_begin(store, &txn);
    if (status != STATUS_OK) {
        return status;
    }
    uint8_t row[POSITION_ROW_BYTES];
    position_row_write(row, position);
    const struct text value = {.data = (const char *)row, .size = sizeof(row)};
    status = parties_finish(txn);
    if (status == STATUS_OK) {
        status = store_cache_write(txn);
    }
    if (status == STATUS_OK) {
        status = keys_finish(txn);
    }
    if (status == STATUS_OK) {
        status = store_put(txn, TABLE_META, name_key(store_position_key), value, 0);
    }
    if (status != STATUS_OK) {
        store_write_abort(store);
        return status;
    }
    memset(store->rows_put, 0, sizeof(store->rows_put));
    /* LMDB frees the transaction, also where it could not be committed. */
    store_cursors_end(txn, true);
    MDB_txn *committed = txn->txn;
    txn->txn = NULL;
    const int result = IN_LMDB(mdb_txn_commit(committed));
    if (result != MDB_SUCCESS && !MUTANT("copies-outlive-failed-commit")) {
        store_cache_clear(store);
        keys_forget(store);
    }
    store_news_clear(store);
    return store_status(result);
}

void store_write_abort(struct store *store)
{
    assert(store != NULL);
    if (store->write.txn != NULL) {
        store_cursors_end(&store->write, true);
        mdb_txn_abort(store->write.txn);
        store->write.txn = NULL;
    }
    memset(store->rows_put, 0, sizeof(store->rows_put));
    store->unindexed_count = 0;
    keys_forget(store);
    store_cache_clear(store);
    store_news_clear(store);
}

uint64_t store_write_pages(struct store *store)
{
    assert(store != NULL);
    if (store->write.txn == NULL) {
        return 0;
    }
    static const enum table scattered[] = {
        TABLE_ACCOUNTS,    TABLE_ACCOUNT_IDS,    TABLE_PAYMENT_IDS, TABLE_REFERENCES,
        TABLE_OLD_IDS,     TABLE_OLD_REFERENCES, TABLE_ORDERED_IDS, TABLE_ACCOUNT_EVENTS,
        TABLE_ACCOUNT_DUE, TABLE_ACCOUNT_DATES,  TABLE_COUNTERS,    TABLE_PAYERS};
    uint64_t pages = 0;
    for (size_t i = 0; i < ARRAY_COUNT(scattered); i++) {
        const enum table table = scattered[i];
        uint64_t rows = store->rows_put[table];
        rows += table_is_held(table) ? store->held[held_kind_of(table)].dirty_count : 0;
        MDB_stat stat;
        const int result = mdb_stat(store->write.txn, store->tables[table], &stat);
        assert(result == MDB_SUCCESS); /* of an open transaction and table */
        pages += rows < stat.ms_leaf_pages ? rows : stat.ms_leaf_pages;
    }
    for (int i = 0; i < KEY_INDEXES; i++) { /* a batch fills whole pages */
        pages += (store->keys[i].batch.bytes.size + PAGE_BYTES - 1) / PAGE_BYTES;
    }
    return pages;
}

enum status store_sync(struct store *store)
{
    assert(store != NULL && !store->read_only);
    return store_status(mdb_env_sync(store->env, 1));
}

enum status store_read_begin(struct store *store, struct store_txn **txn)
{
    assert(store != NULL && txn != NULL);
    struct store_txn *begun = calloc(1, sizeof(*begun));
    if (begun == NULL) {
        return STATUS_NO_MEMORY;
    }
    begun->store = store;
    const int result = mdb_txn_begin(store->env, NULL, MDB_RDONLY, &begun->txn);
    if (result != MDB_SUCCESS) {
        free(begun);
        return store_status(result);
    }
    *txn = begun;
    return STATUS_OK;
}

void store_read_end(struct store_txn *txn)
{
    if (txn == NULL) {
        return;
    }
    assert(txn != &txn->store->write);
    store_cursors_end(txn, false);
    mdb_txn_abort(txn->txn);
    free(txn);
}

enum status store_position(struct store_txn *txn, struct position *position)
{
    assert(txn != NULL && position != NULL);
    struct text row = {0};
    struct access_rules rules;
    enum status status = store_get(txn, TABLE_META, name_key(store_position_key), &row);
    if (status == STATUS_NOT_FOUND) {
        *position = (struct position){.level = LEVEL_OLDEST};
        return STATUS_OK;
    }
    if (status == STATUS_OK) {
        status = position_row_read(row, position);
    }
    if (txn->store->records_only) {
        return status;
    }
    if (status == STATUS_OK) {
        status = store_access(txn, &rules);
    }
    if (status != STATUS_OK) {
        return status;
    }
    position->closed = rules.closed;
    return store_newest(txn, TABLE_USERS, &position->users_count);
}
