/*
 * Reads the LMDB file of store format 3. Its tables `meta` and `payments` have today's names, keys
 * and checksums; the position and the records in them have other forms.
 */
#include "node/legacy/legacy_internal.h"

#include "base/check.h"
#include "base/system/progress.h"
#include "ledger/archive/replay.h"
#include "ledger/model/codec.h"
#include "node/datadir/note.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

enum { OLD_STORE_FORMAT = 3, PART_PATH_BYTES = PATH_BYTES_MAX + 16 };

bool legacy_is(const char *path)
{
    static const struct note_kind identity = {
        .name = "identity", .magic = "paylIDEN", .version = 1};
    const int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    struct buffer bytes;
    buffer_init(&bytes, NOTE_BYTES_MAX);
    const enum status status = note_read(fd, &identity, &bytes);
    buffer_deinit(&bytes);
    (void)close(fd);
    return status == STATUS_OK;
}

enum status legacy_lock(const char *path, int *fd, char *error, size_t error_size)
{
    char file[PART_PATH_BYTES];
    (void)snprintf(file, sizeof(file), "%s/lock", path);
    int lock = open(file, O_RDONLY | O_CLOEXEC);
    if (lock < 0 && errno == ENOENT) {
        lock = open(path, O_RDONLY | O_CLOEXEC); /* a copy may lack the file; no node runs on it */
    }
    if (lock >= 0 && flock(lock, LOCK_SH | LOCK_NB) == 0) {
        *fd = lock;
        return STATUS_OK;
    }
    const bool runs = errno == EWOULDBLOCK;
    (void)snprintf(error, error_size, "%s: %s", runs ? path : file,
                   runs ? "its node is running: stop all nodes first" : strerror(errno));
    if (lock >= 0) {
        (void)close(lock);
    }
    return runs ? STATUS_LOCKED : STATUS_IO;
}

struct old_store {
    char path[PART_PATH_BYTES];
    struct store *store;
    struct store_txn *txn;
    struct position position;
};

static enum status position_read(struct old_store *old)
{
    struct store_row row;
    const enum status status = store_row_at(old->txn, TABLE_META, TEXT("position"), &row);
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status; /* a new store has none */
    }
    struct position *position = &old->position;
    struct reader reader = reader_of(row.value.data, row.value.size);
    position->index = read_u64(&reader);
    position->seq = read_u64(&reader);
    position->term = read_u64(&reader);
    position->time_ns = read_time(&reader);
    (void)read_bytes(&reader, DIGEST_BYTES);
    position->accounts_count = read_u64(&reader);
    position->payments_count = read_u64(&reader);
    position->currencies_count = read_u32(&reader);
    return read_u32(&reader) == 0 && !reader.failed && reader_left(&reader) == 0 ? STATUS_OK
                                                                                 : STATUS_CORRUPT;
}

static void old_close(struct old_store *old)
{
    store_read_end(old->txn);
    store_close(old->store);
}

/* old_close follows, also after an error. */
static enum status old_open(struct old_store *old, const char *from, uint64_t map_bytes,
                            char *error, size_t error_size)
{
    (void)snprintf(old->path, sizeof(old->path), "%s/ledger", from);
    const struct store_options options = {.path = old->path,
                                          .map_bytes = map_bytes,
                                          .read_only = true,
                                          .records_only = true,
                                          .unlocked = true};
    enum status status = store_open(&old->store, &options, error, error_size);
    if (status != STATUS_OK) {
        return status;
    }
    if (store_format(old->store) != OLD_STORE_FORMAT) {
        (void)snprintf(error, error_size,
                       "%s: has store format %u, but the file `identity` belongs to format %d",
                       old->path, store_format(old->store), OLD_STORE_FORMAT);
        return STATUS_FOREIGN;
    }
    status = store_read_begin(old->store, &old->txn);
    if (status == STATUS_OK) {
        status = position_read(old);
    }
    if (status != STATUS_OK) {
        (void)snprintf(error, error_size, "%s: cannot read the ledger's position: %s", old->path,
                       status_text(status));
    }
    return status;
}

enum status legacy_position(const char *from, uint64_t map_bytes, struct position *position,
                            char *error, size_t error_size)
{
    struct old_store old = {.store = NULL};
    const enum status status = old_open(&old, from, map_bytes, error, error_size);
    if (status == STATUS_OK) {
        *position = old.position;
    }
    old_close(&old);
    return status;
}

static enum status record_import(struct old_store *old, uint64_t seq, struct buffer *record,
                                 struct ledger *ledger)
{
    struct text bytes = {0};
    const enum status status = store_referred(store_record_bytes(old->txn, seq, &bytes));
    if (status != STATUS_OK) {
        return status;
    }
    buffer_clear(record);
    if (!legacy_record_translate(bytes, seq, record)) {
        return STATUS_CORRUPT;
    }
    return record->failed
               ? STATUS_NO_MEMORY
               : ledger_replay(ledger, (struct text){(const char *)record->data, record->size});
}

static bool counts_equal(const struct position *a, const struct position *b)
{
    return a->accounts_count == b->accounts_count && a->payments_count == b->payments_count &&
           a->currencies_count == b->currencies_count;
}

static enum status records_import(struct old_store *old, struct ledger *ledger)
{
    struct buffer record;
    buffer_init(&record, RECORD_BYTES_MAX);
    enum status status = ledger_replay_begin(ledger);
    struct progress progress = progress_begin("importing", old->position.seq, "records");
    for (uint64_t seq = 1; seq <= old->position.seq && status == STATUS_OK; seq++) {
        progress_show(&progress, seq);
        status = record_import(old, seq, &record, ledger);
    }
    progress_clear(&progress);
    buffer_deinit(&record);
    if (status == STATUS_OK) {
        status = ledger_replay_end(ledger, old->position.index);
    }
    if (status != STATUS_OK) {
        return status;
    }
    const struct position made = ledger_position(ledger);
    return counts_equal(&made, &old->position) ? ledger_replay_begin(ledger) : STATUS_CORRUPT;
}

enum status legacy_remake(const char *from, const char *to, uint64_t map_bytes,
                          struct remade *remade, char *error, size_t error_size)
{
    static struct metrics metrics;
    const struct ledger_options options = {.path = to, .map_bytes = map_bytes, .metrics = &metrics};
    struct old_store old = {.store = NULL};
    struct ledger *ledger = NULL;
    enum status status = old_open(&old, from, map_bytes, error, error_size);
    if (status == STATUS_OK) {
        status = ledger_open(&ledger, &options, error, error_size);
    }
    if (status == STATUS_OK && (status = records_import(&old, ledger)) != STATUS_OK) {
        (void)snprintf(error, error_size, "%s: cannot import the records after seq %llu: %s. %s",
                       from, (unsigned long long)ledger_position(ledger).seq, status_text(status),
                       status == STATUS_CORRUPT
                           ? "Use the data directory of another node"
                           : "Check the disks, the free space and map_mb, then repeat the command");
        ledger_close(ledger);
    }
    if (status == STATUS_OK) {
        *remade = (struct remade){.ledger = ledger, .source = old.position};
    }
    old_close(&old);
    return status;
}
