/*
 * Walks through whole tables, in pieces that may each have a transaction of their own.
 */
#include "ledger/storage/store_internal.h"

#include "base/check.h"

#include <string.h>

enum status store_count_plain(struct store_txn *txn, enum table table, uint64_t *count)
{
    assert(txn != NULL && txn->txn != NULL && count != NULL);
    MDB_stat stat;
    const int result = mdb_stat(txn->txn, txn->store->tables[table], &stat);
    if (result != MDB_SUCCESS) {
        return store_failed(txn->store, table, NULL, result);
    }
    *count = stat.ms_entries;
    return STATUS_OK;
}

enum status store_count(struct store_txn *txn, enum table table, uint64_t *count)
{
    return keys_indexed(table) ? keys_count(txn, table, count)
                               : store_count_plain(txn, table, count);
}

enum status store_found_damage(struct store_txn *txn, enum table table, struct text key,
                               const char *what)
{
    const MDB_val name = store_text_value(key);
    return store_damaged(txn->store, table, key.size > 0 ? &name : NULL, what);
}

enum status store_row_at(struct store_txn *txn, enum table table, struct text key,
                         struct store_row *row)
{
    assert(row != NULL);
    struct text value;
    const enum status status = store_get(txn, table, store_text_value(key), &value);
    if (status == STATUS_OK) {
        *row = (struct store_row){.key = key, .value = value};
    }
    return status;
}

static struct text walk_key(const struct store_walk *walk)
{
    return (struct text){.data = (const char *)walk->key, .size = walk->key_size};
}

/* Puts a new cursor where the walk stands. The row there may be gone only where rows are dropped:
 * the cursor then stands at the next one, which *moved says. */
static enum status walk_begin(struct store_txn *txn, const struct store_walk *walk, MDB_val *key,
                              MDB_val *value, bool *moved)
{
    struct store *store = txn->store;
    if (txn->walk != NULL) {
        mdb_cursor_close(txn->walk);
        txn->walk = NULL;
    }
    int result = IN_LMDB(mdb_cursor_open(txn->txn, store->tables[walk->table], &txn->walk));
    if (result != MDB_SUCCESS) {
        txn->walk = NULL;
        return store_failed(store, walk->table, NULL, result);
    }
    txn->walk_table = walk->table;
    if (!walk->begun) {
        return STATUS_OK;
    }
    const MDB_val stood = store_text_value(walk_key(walk));
    *key = stood;
    result = IN_LMDB(mdb_cursor_get(txn->walk, key, value, MDB_SET_RANGE));
    if (result != MDB_SUCCESS && result != MDB_NOTFOUND) {
        return store_failed(store, walk->table, &stood, result);
    }
    const bool there = result == MDB_SUCCESS && key->mv_size == stood.mv_size &&
                       memcmp(key->mv_data, stood.mv_data, stood.mv_size) == 0;
    if (!there && !table_kinds[walk->table].ordered) {
        return store_damaged(store, walk->table, &stood, "the row has vanished");
    }
    *moved = !there;
    return result == MDB_SUCCESS ? STATUS_OK : STATUS_NOT_FOUND;
}

static enum status walk_plain(struct store_txn *txn, const struct store_walk *walk,
                              struct store_row *row)
{
    struct store *store = txn->store;
    MDB_val key = {0};
    MDB_val value = {0};
    bool moved = false;
    if (txn->walk == NULL || txn->walk_table != walk->table) {
        const enum status begun = walk_begin(txn, walk, &key, &value, &moved);
        if (begun != STATUS_OK) {
            return begun;
        }
    }
    if (!moved) {
        const int result = IN_LMDB(mdb_cursor_get(txn->walk, &key, &value, MDB_NEXT));
        if (result != MDB_SUCCESS) {
            return store_failed(store, walk->table, NULL, result);
        }
    }
    store_read_ahead(txn, key.mv_data);
    struct text checked;
    const enum status status = store_row_check(store, walk->table, key, value, &checked);
    if (status != STATUS_OK) {
        return status;
    }
    if (walk->begun && key_compare(walk->table, store_text_of(key), walk_key(walk)) <= 0) {
        return store_damaged(store, walk->table, &key, "the row is out of order");
    }
    *row = (struct store_row){.key = {.data = key.mv_data, .size = key.mv_size}, .value = checked};
    return STATUS_OK;
}

enum status store_walk_next(struct store_txn *txn, struct store_walk *walk, struct store_row *row)
{
    assert(txn != NULL && txn->txn != NULL && txn != &txn->store->write);
    assert(walk != NULL && walk->table < TABLE_COUNT && row != NULL);
    struct runs *runs = NULL;
    enum status status = keys_indexed(walk->table) ? keys_runs(txn, walk->table, &runs) : STATUS_OK;
    if (status == STATUS_OK) {
        status = runs != NULL && runs->next + runs->small > 0
                     ? keys_next(txn, walk->table, walk->begun ? walk_key(walk) : TEXT(""), row)
                     : walk_plain(txn, walk, row);
    }
    if (status != STATUS_OK) {
        return status;
    }
    walk->begun = true;
    walk->key_size = row->key.size;
    memcpy(walk->key, row->key.data, row->key.size);
    if (walk->table == TABLE_ACCOUNTS) {
        status = changes_get(txn, HELD_ACCOUNTS, number_of(row->key), &row->value);
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* ---- single steps -------------------------------------------------------------------------- */

/* The row at the cursor, which must be behind `key`. */
static enum status row_take(struct store_txn *txn, enum table table, struct text key, MDB_val found,
                            MDB_val value, struct store_row *row)
{
    struct text checked;
    const enum status status = store_row_check(txn->store, table, found, value, &checked);
    if (status != STATUS_OK) {
        return status;
    }
    if (key.size > 0 && key_compare(table, store_text_of(found), key) <= 0) {
        return store_damaged(txn->store, table, &found, "the row is out of order");
    }
    *row = (struct store_row){.key = store_text_of(found), .value = checked};
    return STATUS_OK;
}

enum status store_seek(struct store_txn *txn, enum table table, struct text key, bool after,
                       struct store_row *row)
{
    assert(key.size == 0 || key_valid(table, key));
    struct store *store = txn->store;
    MDB_cursor *cursor = NULL;
    MDB_val found = store_text_value(key);
    MDB_val value;
    /* The look-up checks the row before the place. Blocks of ordered ids have links instead. */
    if (key.size > 0 && table != TABLE_ORDERED_IDS) {
        struct text ignored;
        const enum status looked = store_get_plain(txn, table, found, &ignored);
        if (looked != STATUS_OK && looked != STATUS_NOT_FOUND) {
            return looked;
        }
    }
    int result = store_cursor(txn, table, &cursor);
    if (result == MDB_SUCCESS) {
        result = IN_LMDB(
            mdb_cursor_get(cursor, &found, &value, key.size > 0 ? MDB_SET_RANGE : MDB_FIRST));
    }
    if (result == MDB_SUCCESS && key.size > 0 &&
        key_compare(table, store_text_of(found), key) == 0) {
        if (!after) {
            return row_take(txn, table, TEXT(""), found, value, row);
        }
        result = IN_LMDB(mdb_cursor_get(cursor, &found, &value, MDB_NEXT));
    }
    if (result == MDB_NOTFOUND) {
        return STATUS_NOT_FOUND;
    }
    return result == MDB_SUCCESS ? row_take(txn, table, key, found, value, row)
                                 : store_failed(store, table, NULL, result);
}

enum status store_step(struct store_txn *txn, enum table table, struct store_row *row)
{
    MDB_val key;
    MDB_val value;
    const int result = IN_LMDB(mdb_cursor_get(txn->cursors[table], &key, &value, MDB_NEXT));
    store_read_ahead(txn, row->key.data);
    return result == MDB_SUCCESS ? row_take(txn, table, row->key, key, value, row)
                                 : store_failed(txn->store, table, NULL, result);
}

enum status store_next(struct store_txn *txn, enum table table, struct text key,
                       struct store_row *row)
{
    assert(table != TABLE_ACCOUNTS); /* only a walk applies the change log */
    return keys_indexed(table) ? keys_next(txn, table, key, row)
                               : store_seek(txn, table, key, true, row);
}

enum status store_previous(struct store_txn *txn, enum table table, struct text key,
                           struct store_row *row)
{
    assert(table != TABLE_ACCOUNTS && !keys_indexed(table) && key.size > 0);
    const enum status behind = store_seek(txn, table, key, false, row);
    if (behind != STATUS_OK && behind != STATUS_NOT_FOUND) {
        return behind;
    }
    MDB_val found;
    MDB_val value;
    const int result = IN_LMDB(mdb_cursor_get(txn->cursors[table], &found, &value,
                                              behind == STATUS_OK ? MDB_PREV : MDB_LAST));
    const enum status status = result == MDB_SUCCESS
                                   ? row_take(txn, table, TEXT(""), found, value, row)
                                   : store_failed(txn->store, table, NULL, result);
    return status == STATUS_OK && key_compare(table, row->key, key) >= 0
               ? store_damaged(txn->store, table, &found, "the row is out of order")
               : status;
}

enum status store_last(struct store_txn *txn, enum table table, struct store_row *row)
{
    MDB_cursor *cursor = NULL;
    MDB_val key;
    MDB_val value;
    int result = store_cursor(txn, table, &cursor);
    if (result == MDB_SUCCESS) {
        result = IN_LMDB(mdb_cursor_get(cursor, &key, &value, MDB_LAST));
    }
    return result == MDB_SUCCESS ? row_take(txn, table, TEXT(""), key, value, row)
                                 : store_failed(txn->store, table, NULL, result);
}

enum status store_newest(struct store_txn *txn, enum table table, uint64_t *number)
{
    assert(table_kinds[table].key != KEY_BYTES);
    struct store_row row = {0};
    const enum status status = store_last(txn, table, &row);
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        return status;
    }
    *number = status == STATUS_OK ? number_of(row.key) : 0;
    return STATUS_OK;
}
