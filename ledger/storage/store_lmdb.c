/*
 * Detects corruption in LMDB's own structures, which no checksum covers and the scrub does not see.
 * LMDB trusts them, and would crash or report a lack of memory or space, again after every start.
 */
#include "ledger/storage/store_internal.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* LMDB's data version 1: offsets in a meta page, in a page of a tree, and in a table's record. */
enum { MAP_BYTES_AT = 32, PAGE_BYTES_AT = 40, LAST_PAGE_AT = 136, TXN_AT = 144, META_BYTES = 152 };
enum { FREE_ROOT_AT = 80, MAIN_ROOT_AT = 128 };
enum { FLAGS_AT = 10, OFFSETS_END_AT = 12, LOWEST_ROW_AT = 14, OFFSETS_AT = 16 };
enum { TABLE_ROOT_AT = 40, TABLE_BYTES = 48 };

/* A row of a leaf. In a branch, the bytes before the key's size are the number of a child. */
enum { ROW_FLAGS_AT = 4, KEY_SIZE_AT = 6, KEY_AT = 8 };

enum { PAGE_BRANCH = 1, PAGE_LEAF = 2, ROW_TABLE = 2 };
enum { META_PAGES = 2, PAGE_BYTES_MIN = 4096, PAGE_BYTES_MAX = 32768 };
enum { UNREAD_BYTES_MAX = 1024 * 1024 }; /* the children of one path from a root */

_Thread_local volatile sig_atomic_t store_in_lmdb;

bool store_is_in_lmdb(void)
{
    return store_in_lmdb != 0;
}

/* ---- the meta pages ------------------------------------------------------------------------- */

/* Reads the newer one. STATUS_CORRUPT, STATUS_IO. */
static enum status meta_read(int fd, uint8_t meta[META_BYTES])
{
    uint8_t second[META_BYTES];
    if (pread(fd, meta, META_BYTES, 0) != META_BYTES) {
        return STATUS_IO;
    }
    const uint32_t page_bytes = get_u32(meta + PAGE_BYTES_AT);
    if (page_bytes < PAGE_BYTES_MIN || page_bytes > PAGE_BYTES_MAX) {
        return STATUS_CORRUPT;
    }
    if (pread(fd, second, META_BYTES, page_bytes) != META_BYTES) {
        return STATUS_IO;
    }
    if (get_u64(second + TXN_AT) > get_u64(meta + TXN_AT)) {
        memcpy(meta, second, META_BYTES);
    }
    return get_u32(meta + PAGE_BYTES_AT) == page_bytes ? STATUS_OK : STATUS_CORRUPT;
}

static enum status header_read(const char *directory, uint8_t meta[META_BYTES])
{
    char path[PATH_MAX];
    const int size = snprintf(path, sizeof(path), "%s/data.mdb", directory);
    const int fd = size > 0 && size < PATH_MAX ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    if (fd < 0) {
        return STATUS_IO;
    }
    const enum status status = meta_read(fd, meta);
    (void)close(fd);
    return status;
}

bool ledger_lmdb_is_outdated(const char *path)
{
    int major = 0;
    int minor = 0;
    int patch = 0;
    uint8_t meta[META_BYTES];
    (void)mdb_version(&major, &minor, &patch);
    /* A file keeps the page size of the machine that created it. */
    return MDB_VERINT(major, minor, patch) < MDB_VERINT(0, 9, 30) &&
           (sysconf(_SC_PAGESIZE) > PAGE_BYTES_MIN ||
            (header_read(path, meta) == STATUS_OK &&
             get_u32(meta + PAGE_BYTES_AT) > PAGE_BYTES_MIN));
}

bool store_header_is_corrupt(const struct store_options *options)
{
    uint8_t meta[META_BYTES];
    const enum status status = header_read(options->path, meta);
    if (status != STATUS_OK) {
        return status == STATUS_CORRUPT;
    }
    /* The file may have outgrown the configured map, but never the map that wrote it. */
    const u128 bytes = (u128)get_u64(meta + LAST_PAGE_AT) * get_u32(meta + PAGE_BYTES_AT);
    return bytes > options->map_bytes && bytes > get_u64(meta + MAP_BYTES_AT);
}

/* ---- the page headers ----------------------------------------------------------------------- */

static void page_push(struct buffer *unread, uint64_t number)
{
    if (number != UINT64_MAX) { /* the root of an empty table */
        write_bytes(unread, &number, sizeof(number));
    }
}

/* Also pushes the page's children, and the roots of the tables that it lists. */
static bool page_is_valid(const uint8_t *page, size_t size, struct buffer *unread)
{
    const uint16_t flags = get_u16(page + FLAGS_AT);
    const size_t offsets_end = get_u16(page + OFFSETS_END_AT);
    const size_t lowest_row = get_u16(page + LOWEST_ROW_AT);
    if ((flags != PAGE_BRANCH && flags != PAGE_LEAF) || offsets_end < OFFSETS_AT ||
        offsets_end > lowest_row || lowest_row > size) {
        return false;
    }
    for (size_t end = offsets_end; end >= OFFSETS_AT + sizeof(uint16_t); end -= sizeof(uint16_t)) {
        const size_t row = get_u16(page + end - sizeof(uint16_t));
        if (row < lowest_row || row + KEY_AT > size) {
            return false;
        }
        const uint64_t row_flags = get_u16(page + row + ROW_FLAGS_AT);
        const size_t value = row + KEY_AT + get_u16(page + row + KEY_SIZE_AT);
        if (flags == PAGE_BRANCH) {
            page_push(unread, row_flags << 32 | get_u32(page + row));
        } else if (row_flags == ROW_TABLE && value + TABLE_BYTES <= size) {
            page_push(unread, get_u64(page + value + TABLE_ROOT_AT));
        }
    }
    return true;
}

static enum status tree_check(int fd, const uint8_t meta[META_BYTES], uint64_t root,
                              uint64_t pages_max)
{
    const uint32_t size = get_u32(meta + PAGE_BYTES_AT);
    const uint64_t last_page = get_u64(meta + LAST_PAGE_AT);
    uint8_t page[PAGE_BYTES_MAX];
    struct buffer unread;
    buffer_init(&unread, UNREAD_BYTES_MAX);
    page_push(&unread, root);
    enum status status = STATUS_OK;
    for (uint64_t count = 0;
         status == STATUS_OK && !unread.failed && unread.size > 0 && count < pages_max; count++) {
        unread.size -= sizeof(uint64_t);
        const uint64_t number = get_u64((const uint8_t *)unread.data + unread.size);
        const bool exists = number <= last_page && count <= last_page;
        const ssize_t got = exists ? pread(fd, page, size, (off_t)(number * size)) : 0;
        if (got != size || get_u64(page) != number || !page_is_valid(page, size, &unread)) {
            status = got < 0 ? STATUS_IO : STATUS_CORRUPT;
        }
    }
    if (unread.failed) { /* only a cycle of pages reaches the limit */
        status = unread.size > UNREAD_BYTES_MAX / 2 ? STATUS_CORRUPT : STATUS_NO_MEMORY;
    }
    buffer_deinit(&unread);
    return status;
}

/* ---- the free list -------------------------------------------------------------------------- */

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

static int free_rows_check(MDB_cursor *cursor, uint64_t last_page)
{
    MDB_val key;
    MDB_val row;
    for (uint64_t before = 0;; before = get_u64(key.mv_data)) {
        const int result = IN_LMDB(mdb_cursor_get(cursor, &key, &row, MDB_NEXT));
        if (result != MDB_SUCCESS) {
            return result == MDB_NOTFOUND ? MDB_SUCCESS : result;
        }
        if (key.mv_size != sizeof(uint64_t) || get_u64(key.mv_data) <= before ||
            !free_row_is_valid(row, last_page)) {
            return MDB_CORRUPTED;
        }
    }
}

static enum status free_list_check(struct store *store, uint64_t last_page)
{
    MDB_txn *txn = NULL;
    int result = mdb_txn_begin(store->env, NULL, MDB_RDONLY, &txn);
    if (result != MDB_SUCCESS) {
        return store_status(result);
    }
    MDB_cursor *cursor = NULL;
    result = IN_LMDB(mdb_cursor_open(txn, FREE_TABLE, &cursor));
    if (result == MDB_SUCCESS) {
        result = free_rows_check(cursor, last_page);
        mdb_cursor_close(cursor);
    }
    mdb_txn_abort(txn);
    return store_status(result);
}

enum status store_pages_check(struct store *store, uint64_t pages_max)
{
    int fd = -1;
    uint8_t meta[META_BYTES];
    enum status status =
        mdb_env_get_fd(store->env, &fd) == MDB_SUCCESS ? meta_read(fd, meta) : STATUS_IO;
    if (status == STATUS_OK) {
        status = tree_check(fd, meta, get_u64(meta + FREE_ROOT_AT), UINT64_MAX);
    }
    if (status == STATUS_OK) {
        status = free_list_check(store, get_u64(meta + LAST_PAGE_AT));
    }
    if (status == STATUS_OK) {
        status = tree_check(fd, meta, get_u64(meta + MAIN_ROOT_AT), pages_max);
    }
    return status != STATUS_CORRUPT ? status
                                    : store_damaged(store, TABLE_META, NULL,
                                                    "LMDB's free list or a page header is invalid");
}
