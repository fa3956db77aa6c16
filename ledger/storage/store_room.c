/*
 * The capacity left in the map, and the readers that limit it. LMDB reuses a freed page only when
 * no read transaction of any process is as old as the commit that freed it.
 */
#include "ledger/storage/store_internal.h"

#include "base/check.h"
#include "base/system/memory.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct readers {
    uint64_t oldest; /* transaction id */
    bool has_own_pid;
};

/* mdb_reader_list is the only interface to the reader table: "PID THREAD TXNID" for each slot, with
 * "-" for a slot outside a transaction. */
static int reader_add(const char *line, void *data)
{
    struct readers *readers = data;
    char *end = NULL;
    const long pid = strtol(line, &end, 10);
    if (end == line) {
        return 0; /* the heading */
    }
    readers->has_own_pid = readers->has_own_pid || pid == getpid();
    const char *last = strrchr(line, ' ');
    const uint64_t id = last == NULL ? 0 : strtoull(last, NULL, 10);
    if (id != 0 && id < readers->oldest) {
        readers->oldest = id;
    }
    return 0;
}

static struct readers readers_of(MDB_env *env)
{
    struct readers readers = {.oldest = UINT64_MAX};
    (void)mdb_reader_list(env, reader_add, &readers);
    return readers;
}

bool store_readers_inherited(struct store *store)
{
    MDB_txn *txn = NULL;
    if (!readers_of(store->env).has_own_pid ||
        mdb_txn_begin(store->env, NULL, MDB_RDONLY, &txn) != MDB_SUCCESS) {
        return false;
    }
    mdb_txn_abort(txn);
    return true;
}

/* Pages that commits before `oldest` have freed. The scrub reports corruption; this only stops. */
static uint64_t pages_reusable(MDB_txn *txn, uint64_t oldest)
{
    MDB_cursor *cursor = NULL;
    if (mdb_cursor_open(txn, FREE_TABLE, &cursor) != MDB_SUCCESS) {
        return 0;
    }
    uint64_t pages = 0;
    uint64_t before = 0;
    MDB_val key;
    MDB_val value;
    while (mdb_cursor_get(cursor, &key, &value, MDB_NEXT) == MDB_SUCCESS &&
           key.mv_size == sizeof(uint64_t) && value.mv_size >= sizeof(uint64_t)) {
        const uint64_t id = get_u64(key.mv_data);
        if (id <= before || id >= oldest) {
            break;
        }
        before = id;
        pages += value.mv_size / sizeof(uint64_t) - 1;
    }
    mdb_cursor_close(cursor);
    return pages;
}

uint64_t store_room(struct store *store)
{
    assert(store != NULL);
    int dead = 0;
    (void)mdb_reader_check(store->env, &dead);
    MDB_txn *txn = NULL;
    /* While all reader slots are taken, the last count stands. */
    if (mdb_txn_begin(store->env, NULL, MDB_RDONLY, &txn) == MDB_SUCCESS) {
        atomic_store(&store->pages_reusable, pages_reusable(txn, readers_of(store->env).oldest));
        mdb_txn_abort(txn);
    }
    MDB_envinfo info;
    MDB_stat stat;
    if (mdb_env_info(store->env, &info) != MDB_SUCCESS ||
        mdb_env_stat(store->env, &stat) != MDB_SUCCESS) {
        return 0;
    }
    const uint64_t pages = (uint64_t)info.me_last_pgno + 1;
    const uint64_t reusable = atomic_load(&store->pages_reusable);
    const uint64_t used = (reusable < pages ? pages - reusable : pages) * stat.ms_psize;
    return info.me_mapsize > used ? info.me_mapsize - used : 0;
}

enum status store_index_bytes(struct store_txn *txn, uint64_t *bytes)
{
    static const enum table trees[] = {TABLE_OLD_IDS, TABLE_OLD_REFERENCES};
    uint64_t sum = 0;
    for (size_t i = 0; i < ARRAY_COUNT(trees); i++) {
        MDB_stat stat;
        const int result = mdb_stat(txn->txn, txn->store->tables[trees[i]], &stat);
        if (result != MDB_SUCCESS) {
            return store_failed(txn->store, trees[i], NULL, result);
        }
        sum += (uint64_t)(stat.ms_branch_pages + stat.ms_leaf_pages) * stat.ms_psize;
    }
    *bytes = sum;
    return STATUS_OK;
}

/* LMDB does not tell where its map is, but every row of a read transaction lies in it. */
bool store_advise_random(struct store_txn *txn)
{
    struct store_row row;
    const bool advised =
        store_last(txn, TABLE_META, &row) == STATUS_OK && memory_advise_random(row.key.data);
    atomic_store(&txn->store->is_random, advised);
    return advised;
}
