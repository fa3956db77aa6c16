/*
 * Detects corruption in LMDB's own structures, which no checksum covers and the scrub does not see.
 * LMDB trusts them, and would crash or report a lack of memory or space, again after every start.
 */
#include "ledger/storage/store_internal.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

/* Offsets in a meta page of LMDB's data version 1. */
enum { MAP_BYTES_AT = 32, PAGE_BYTES_AT = 40, LAST_PAGE_AT = 136, TXN_AT = 144 };
/* In any other page: its flags, and the offset of its lowest row. A row's key follows its head. */
enum { PAGE_FLAGS_AT = 10, LOWEST_ROW_AT = 14, LEAF_FLAGS = 2, ROW_HEAD_BYTES = 8 };
enum { META_PAGES = 2, META_BYTES = 152, PAGE_BYTES_MIN = 4096, PAGE_BYTES_MAX = 65536 };

_Thread_local volatile sig_atomic_t store_in_lmdb;

bool store_is_in_lmdb(void)
{
    return store_in_lmdb != 0;
}

static bool header_is_corrupt(int fd, uint64_t map_bytes)
{
    uint8_t first[META_BYTES];
    uint8_t second[META_BYTES];
    if (pread(fd, first, META_BYTES, 0) != META_BYTES) {
        return false;
    }
    const uint32_t page_bytes = get_u32(first + PAGE_BYTES_AT);
    if (page_bytes < PAGE_BYTES_MIN || page_bytes > PAGE_BYTES_MAX) {
        return true;
    }
    if (pread(fd, second, META_BYTES, page_bytes) != META_BYTES) {
        return false;
    }
    const uint8_t *newest = get_u64(second + TXN_AT) > get_u64(first + TXN_AT) ? second : first;
    /* The file may have outgrown the configured map, but never the map that wrote it. */
    const uint64_t last_page = get_u64(newest + LAST_PAGE_AT);
    return get_u32(newest + PAGE_BYTES_AT) != page_bytes ||
           (last_page > map_bytes / page_bytes &&
            last_page > get_u64(newest + MAP_BYTES_AT) / page_bytes);
}

bool store_header_is_corrupt(const struct store_options *options)
{
    char path[PATH_MAX];
    const int size = snprintf(path, sizeof(path), "%s/data.mdb", options->path);
    const int fd = size > 0 && size < PATH_MAX ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    if (fd < 0) {
        return false;
    }
    const bool is_corrupt = header_is_corrupt(fd, options->map_bytes);
    (void)close(fd);
    return is_corrupt;
}

/* With a wrong header, LMDB would write outside its copy of the page that holds this key. */
static bool leaf_is_valid(const uint8_t *key, uint32_t page_bytes)
{
    if (page_bytes > sysconf(_SC_PAGESIZE)) {
        return true; /* written on another machine: the map is not aligned to its pages */
    }
    const size_t offset = (uintptr_t)key % page_bytes;
    return get_u16(key - offset + PAGE_FLAGS_AT) == LEAF_FLAGS &&
           (size_t)get_u16(key - offset + LOWEST_ROW_AT) + ROW_HEAD_BYTES <= offset;
}

/* A row may have more room than its count needs. */
static bool free_row_is_valid(MDB_val row, uint64_t last_page)
{
    const uint8_t *numbers = row.mv_data;
    const uint64_t room = row.mv_size / sizeof(uint64_t);
    bool valid = room > 0 && get_u64(numbers) < room;
    for (uint64_t i = 1; valid && i <= get_u64(numbers); i++) {
        const uint64_t page = get_u64(numbers + i * sizeof(uint64_t));
        valid = page >= META_PAGES && page <= last_page;
    }
    return valid;
}

static int free_rows_check(MDB_cursor *cursor, uint32_t page_bytes, uint64_t last_page)
{
    MDB_val key;
    MDB_val row;
    for (uint64_t before = 0;; before = get_u64(key.mv_data)) {
        const int result = IN_LMDB(mdb_cursor_get(cursor, &key, &row, MDB_NEXT));
        if (result != MDB_SUCCESS) {
            return result == MDB_NOTFOUND ? MDB_SUCCESS : result;
        }
        if (key.mv_size != sizeof(uint64_t) || get_u64(key.mv_data) <= before ||
            !leaf_is_valid(key.mv_data, page_bytes) || !free_row_is_valid(row, last_page)) {
            return MDB_CORRUPTED;
        }
    }
}

enum status store_free_list_check(struct store *store)
{
    MDB_txn *txn = NULL;
    int result = mdb_txn_begin(store->env, NULL, MDB_RDONLY, &txn);
    if (result != MDB_SUCCESS) {
        return store_status(result);
    }
    MDB_envinfo info;
    MDB_stat stat;
    MDB_cursor *cursor = NULL;
    result = mdb_env_info(store->env, &info);
    if (result == MDB_SUCCESS) {
        result = mdb_env_stat(store->env, &stat);
    }
    if (result == MDB_SUCCESS) {
        result = IN_LMDB(mdb_cursor_open(txn, FREE_TABLE, &cursor));
    }
    if (result == MDB_SUCCESS) {
        result = free_rows_check(cursor, stat.ms_psize, info.me_last_pgno);
        mdb_cursor_close(cursor);
    }
    mdb_txn_abort(txn);
    return store_status(result);
}
