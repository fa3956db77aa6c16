/*
 * Life and position of the ledger, and the doors to the store's reads. Verification is in verify.c
 * and the place*.c, the log in apply.c.
 */
#include "ledger/engine/internal.h"

#include "base/check.h"
#include "ledger/model/level.h"
#include "ledger/read/read.h"

#include <stdio.h>
#include <stdlib.h>

/* Commands are written to scratch before anyone knows whether they fit: one may be past the end. */
enum { SCRATCH_BYTES_MAX = 2 * ENTRY_BYTES_MAX };

void ledger_init(struct ledger *ledger, const struct ledger_options *options)
{
    ledger->metrics = options->metrics;
    ledger->shown = &ledger->store_view.view;
    ledger->abort_on_difference = options->abort_on_difference;
    ledger->logs_checks = options->logs_checks;
    ledger->temporary = options->temporary;
    ledger->on_replay = options->on_replay;
    ledger->data = options->data;
    ledger->cancelled = options->cancelled;
    buffer_init(&ledger->scratch, SCRATCH_BYTES_MAX);
    buffer_init(&ledger->restated, SCRATCH_BYTES_MAX);
    list_init(&ledger->waiting);
    list_init(&ledger->in_flight);
    list_init(&ledger->spare);
    ledger->budgets = &ledger->own_budgets;
    overlay_init(&ledger->overlay, &ledger->store_view.view);
    overlay_init(&ledger->trial, &ledger->overlay.view);
}

static enum status read_position(struct ledger *ledger, bool records_only)
{
    struct store_txn *txn = NULL;
    enum status status = store_read_begin(ledger->store, &txn);
    if (status != STATUS_OK) {
        return status;
    }
    uint64_t holds = 0;
    status = store_position(txn, &ledger->position);
    if (status == STATUS_OK && !records_only) {
        status = store_count(txn, TABLE_DUE, &holds);
        metric_set(ledger->metrics, METRIC_HOLDS, holds);
    }
    store_read_end(txn);
    ledger->written = ledger->position;
    access_note(ledger, ledger->position.seq);
    return status;
}

enum status ledger_open(struct ledger **ledger, const struct ledger_options *options, char *error,
                        size_t error_size)
{
    assert(options->path != NULL && options->metrics != NULL);
    struct ledger *opened = calloc(1, sizeof(*opened));
    if (opened == NULL) {
        (void)snprintf(error, error_size, "out of memory");
        return STATUS_NO_MEMORY;
    }
    ledger_init(opened, options);
    const struct store_options store_options = {.path = options->path,
                                                .map_bytes = options->map_bytes,
                                                .cached_accounts = options->cached_accounts,
                                                .read_only = options->read_only,
                                                .records_only = options->records_only,
                                                .unsynced = options->temporary};
    enum status status = store_open(&opened->store, &store_options, error, error_size);
    if (status == STATUS_OK) {
        status = record_hasher_open(&opened->hasher);
        if (status == STATUS_OK) {
            status = tail_open(&opened->tail);
        }
        if (status == STATUS_OK) {
            status = read_position(opened, options->records_only);
        }
        if (status == STATUS_NEWER) {
            (void)snprintf(
                error, error_size,
                "%s: requires feature level %u, but this version supports %u: run a newer version",
                options->path, opened->position.level, (unsigned)LEVEL_NEWEST);
        } else if (status != STATUS_OK) {
            (void)snprintf(error, error_size, "%s: cannot read the ledger's position: %s: %s",
                           options->path, status_text(status), store_damage(opened->store));
        }
    }
    if (status != STATUS_OK) {
        ledger_close(opened);
        return status;
    }
    tail_begin(opened->tail, opened->position.seq, opened->position.accounts_count);
    metric_set(opened->metrics, METRIC_BUILD_INFO, LEVEL_NEWEST);
    metric_set(opened->metrics, METRIC_LEVEL, opened->position.level);
    metric_set(opened->metrics, METRIC_SEQ, opened->position.seq);
    metric_set(opened->metrics, METRIC_RAFT_INDEX, opened->position.index);
    *ledger = opened;
    return STATUS_OK;
}

void ledger_digest_thread_start(struct ledger *ledger)
{
    record_hasher_start(ledger->hasher);
}

uint32_t ledger_format(const struct ledger *ledger)
{
    return store_format(ledger->store);
}

static void end_transaction(struct ledger *ledger)
{
    ledger->txn = NULL;
    ledger->store_view.txn = NULL;
}

void ledger_abandon(struct ledger *ledger)
{
    assert(list_empty(&ledger->waiting) && list_empty(&ledger->in_flight));
    if (ledger->txn != NULL) {
        end_transaction(ledger);
        store_write_abort(ledger->store);
    }
}

void ledger_deinit(struct ledger *ledger)
{
    for (struct list *node = list_pop(&ledger->spare); node != NULL;
         node = list_pop(&ledger->spare)) {
        pending_free(CONTAINER_OF(node, struct pending, node));
    }
    overlay_deinit(&ledger->overlay);
    overlay_deinit(&ledger->trial);
    store_view_deinit(&ledger->store_view);
    buffer_deinit(&ledger->scratch);
    buffer_deinit(&ledger->restated);
}

void ledger_close(struct ledger *ledger)
{
    if (ledger == NULL) {
        return;
    }
    ledger_abandon(ledger);
    simulator_close(ledger->simulator);
    ledger_deinit(ledger);
    record_hasher_close(ledger->hasher);
    tail_close(ledger->tail);
    if (ledger->store != NULL) {
        store_close(ledger->store);
    }
    free(ledger);
}

enum status ledger_begin(struct ledger *ledger)
{
    if (ledger->txn != NULL) {
        return STATUS_OK;
    }
    struct store_txn *txn = NULL;
    enum status status = store_write_begin(ledger->store, &txn);
    if (status != STATUS_OK) {
        return status;
    }
    ledger->txn = txn;
    if (ledger->store_view.view.functions == NULL) {
        status = store_view_init(&ledger->store_view, txn);
        ledger->store_view.view.level = ledger->position.level;
        ledger->store_view.view.closed = ledger->position.closed;
        return status;
    }
    ledger->store_view.txn = txn;
    return STATUS_OK;
}

struct position ledger_position(const struct ledger *ledger)
{
    return ledger->position;
}

struct position ledger_written(const struct ledger *ledger)
{
    return ledger->written;
}

uint64_t ledger_uncommitted_bytes(const struct ledger *ledger)
{
    /* Lists read the file, so they show erased text until the commit. */
    const bool urgent =
        store_news_many(ledger->store) || tail_erasure_seq(ledger->tail) > ledger->written.seq;
    return urgent ? COMMIT_ENTRY_BYTES_MAX : ledger->uncommitted_bytes;
}

uint64_t ledger_uncommitted_pages(const struct ledger *ledger)
{
    return store_write_pages(ledger->store);
}

uint64_t ledger_room(struct ledger *ledger)
{
    return store_room(ledger->store);
}

enum status ledger_pages_check(struct ledger *ledger, uint64_t pages_max)
{
    return store_pages_check(ledger->store, pages_max);
}

const char *ledger_damage(const struct ledger *ledger)
{
    return store_damage(ledger->store);
}

void ledger_damage_forget(struct ledger *ledger)
{
    store_damage_forget(ledger->store);
}

enum status ledger_commit(struct ledger *ledger)
{
    if (ledger->position.index == ledger->written.index) {
        return STATUS_OK;
    }
    enum status status = ledger_begin(ledger);
    if (status != STATUS_OK) {
        return status;
    }
    ends_measure(ledger);
    end_transaction(ledger);
    status = store_write_commit(ledger->store, &ledger->position);
    if (status != STATUS_OK) {
        metric_add(ledger->metrics, METRIC_IO_ERRORS, 1);
        return status;
    }
    ledger->written = ledger->position;
    ledger->uncommitted_bytes = 0;
    metric_add(ledger->metrics, METRIC_FLUSHES, 1);
    return STATUS_OK;
}

enum status ledger_flush(struct ledger *ledger)
{
    const enum status status = ledger_commit(ledger);
    return status == STATUS_OK ? store_sync(ledger->store) : status;
}

enum status ledger_query(struct ledger *ledger, const struct query *query, struct buffer *answer)
{
    assert(!query_is_scan(query));
    const size_t begin = answer->size;
    enum status status = ledger_begin(ledger);
    if (status == STATUS_OK) {
        status = query_run(ledger->txn, &ledger->position, NULL, query, answer);
    }
    if (status != STATUS_OK || query->kind != QUERY_SIMULATE || query->bytes.size == 0) {
        return status;
    }
    struct answer_head head;
    struct reader reader = reader_of(answer->data + begin, answer->size - begin);
    status = answer_head_read(&reader, &head);
    if (status == STATUS_OK && head.code == CODE_OK) {
        status = simulate(ledger, query, answer, &head.code);
        answer_head_put(answer->data + begin, &head);
    }
    return status;
}

uint64_t ledger_told(const struct ledger *ledger)
{
    const uint64_t seq = tail_seq(ledger->tail);
    const uint64_t confirmed = tail_confirmed(ledger->tail);
    return seq < confirmed ? seq : confirmed;
}

void ledger_events_confirm(struct ledger *ledger, uint64_t seq)
{
    tail_confirm(ledger->tail, seq);
}

uint64_t ledger_told_bytes(const struct ledger *ledger)
{
    return tail_bytes(ledger->tail);
}

enum status ledger_scan(struct ledger *ledger, const struct query *query, struct buffer *answer)
{
    struct store_txn *txn = NULL;
    enum status status = store_read_begin(ledger->store, &txn);
    if (status != STATUS_OK) {
        return status;
    }
    struct position position;
    status = store_position(txn, &position);
    if (status == STATUS_OK) {
        status = query_run(txn, &position, ledger->tail, query, answer);
    }
    metric_add(ledger->metrics, METRIC_RECORDS_READ, (int64_t)store_records_read(txn));
    store_read_end(txn);
    return status;
}

enum status ledger_digest_at(struct ledger *ledger, uint64_t seq, struct digest *digest)
{
    const enum status status = ledger_begin(ledger);
    return status == STATUS_OK ? read_digest_at(ledger->txn, ledger->position.seq, seq, digest)
                               : status;
}
