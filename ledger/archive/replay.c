/*
 * Does again what each record says was decided, without asking any rule; the record that this
 * writes must be the same. Records of one entry, and only they, have one log time.
 */
#include "ledger/archive/replay.h"

#include "base/check.h"
#include "ledger/dates/dates.h"
#include "ledger/engine/internal.h"
#include "ledger/model/level.h"
#include "ledger/model/record.h"
#include "ledger/storage/store_parties.h"

#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

/* Written in one transaction, at most: LMDB keeps their pages in memory until then. */
enum { REPLAY_COMMIT_RECORDS = 100000 };

/* There is no log: its index does not tell ledger_commit that something is new. */
static enum status replay_commit(struct ledger *ledger)
{
    ledger->written.index = ledger->position.index + 1;
    return ledger_commit(ledger);
}

/* The last records were all of their entry. */
static enum status entry_end_replay(struct ledger *ledger)
{
    enum status status = ledger->replays_entry ? records_end(ledger) : STATUS_OK;
    ledger->replays_entry = false;
    if (status != STATUS_OK || ledger->position.seq - ledger->written.seq < REPLAY_COMMIT_RECORDS) {
        return status;
    }
    status = replay_commit(ledger);
    return status == STATUS_OK ? ledger_begin(ledger) : status;
}

enum status ledger_replay(struct ledger *ledger, struct text bytes)
{
    struct position *position = &ledger->position;
    struct view *view = &ledger->store_view.view;
    const uint64_t seq = position->seq + 1;
    struct record record;
    struct command command;
    assert(ledger->txn != NULL); /* ledger_replay_begin */
    if (record_read_full(bytes, seq, &record, &command) != STATUS_OK ||
        record.decision.time_ns < position->time_ns) {
        return STATUS_CORRUPT;
    }
    if (record.decision.time_ns > position->time_ns) {
        if (record.decision.together) {
            return STATUS_CORRUPT; /* a batch is in one entry */
        }
        const enum status status = entry_end_replay(ledger);
        if (status != STATUS_OK) {
            return status;
        }
        records_begin(ledger);
        ledger->replays_entry = true;
        position->time_ns = record.decision.time_ns;
    } else if (!ledger->replays_entry) {
        return STATUS_CORRUPT;
    }
    ledger_do(view, &command, record.form, &record.decision);
    const struct text written = {.data = (const char *)view->record.data,
                                 .size = view->record.size};
    if (view->error != STATUS_OK || !text_equal(written, bytes)) {
        return view->error != STATUS_OK ? view->error : STATUS_CORRUPT;
    }
    records_add(ledger, &command, &record.decision);
    position->term = record.decision.term;
    if (ledger->on_replay != NULL) {
        ledger->on_replay(ledger->data, seq);
    }
    return STATUS_OK;
}

enum status ledger_replay_begin(struct ledger *ledger)
{
    assert(!ledger->replays_entry);
    if (ledger->position.seq == 0) {
        ledger_level_set(ledger, LEVEL_NEWEST);
    }
    return ledger_begin(ledger);
}

struct view *ledger_replay_view(struct ledger *ledger)
{
    assert(ledger->txn != NULL);
    return &ledger->store_view.view;
}

enum status ledger_replay_end(struct ledger *ledger, uint64_t index)
{
    enum status status = entry_end_replay(ledger);
    if (status != STATUS_OK) {
        return status;
    }
    ledger->position.index = index;
    status = replay_commit(ledger);
    return status == STATUS_OK ? ledger_flush(ledger) : status;
}

enum status ledger_replay_place(struct ledger *ledger, uint64_t index, uint64_t term)
{
    ledger->position.term = term;
    return ledger_replay_end(ledger, index);
}

enum status ledger_replay_piece(struct ledger *ledger, const struct archive_piece *piece,
                                uint64_t last)
{
    assert(!ledger->replays_entry && last <= piece->last);
    const struct position *position = &ledger->position;
    if (piece->last < position->seq) {
        return STATUS_OK;
    }
    struct archive_piece rest = *piece;
    archive_skip(&rest, position->seq);
    enum status status =
        rest.first == position->seq + 1 ? archive_verify(&rest, &position->digest) : STATUS_CORRUPT;
    if (status != STATUS_OK) {
        return status == STATUS_CORRUPT ? STATUS_FOREIGN : status;
    }
    struct reader records = reader_of(rest.records.data, rest.records.size);
    status = ledger_begin(ledger);
    while (status == STATUS_OK && position->seq < last) {
        const struct text record = read_text(&records, RECORD_BYTES_MAX);
        struct reader ahead = records;
        warm_record(ledger, read_text(&ahead, RECORD_BYTES_MAX), position->seq + 2);
        status = ledger_replay(ledger, record);
    }
    return status == STATUS_OK ? entry_end_replay(ledger) : status;
}

void ledger_replay_detach(struct ledger *ledger)
{
    ledger->position.index = 0;
}

uint64_t ledger_replayed_erasure(const struct ledger *ledger)
{
    return tail_erasure_seq(ledger->tail);
}

enum status ledger_replay_sync(struct ledger *ledger)
{
    return ledger_replay_end(ledger, ledger->position.index);
}

enum status ledger_replay_finish(struct ledger *ledger, const struct position *end)
{
    assert(!ledger->replays_entry);
    if (ledger->position.seq != end->seq || !digest_equal(&ledger->position.digest, &end->digest)) {
        return STATUS_FOREIGN;
    }
    ledger_level_set(ledger, end->level);
    ledger->position.time_ns = end->time_ns; /* entries without commands move it, too */
    return ledger_replay_place(ledger, end->index, end->term);
}

static void rest_none(void *data, size_t bytes)
{
    (void)data;
    (void)bytes;
}

enum status ledger_replay_next(struct ledger *ledger, struct ledger *source, archive_rest rest,
                               void *data)
{
    struct archive_piece piece = {.first = ledger->position.seq + 1,
                                  .digest = ledger->position.digest};
    struct buffer bytes;
    buffer_init(&bytes, ARCHIVE_PIECE_BYTES_MAX);
    enum status status = archive_write(source, &piece, source->written.seq,
                                       rest != NULL ? rest : rest_none, data, &bytes);
    if (status == STATUS_OK) {
        status = ledger_replay_piece(ledger, &piece, piece.last);
    }
    buffer_deinit(&bytes);
    return status;
}

enum status ledger_replay_all(struct ledger *source, struct ledger *rebuilt)
{
    assert(rebuilt->position.seq == 0);
    struct position end = source->written;
    enum status status = STATUS_OK;
    ledger_level_set(rebuilt, end.level);
    while (status == STATUS_OK && rebuilt->position.seq < end.seq) {
        status = ledger_replay_next(rebuilt, source, NULL, NULL);
    }
    end.term = rebuilt->position.term;
    end.digest = rebuilt->position.digest;
    return status == STATUS_OK ? ledger_replay_finish(rebuilt, &end) : status;
}

static bool is_cancelled(const struct ledger *rebuilt)
{
    return rebuilt->cancelled != NULL && atomic_load(rebuilt->cancelled);
}

/* Reads all records in one transaction, because a running node may erase metadata meanwhile. */
static enum status records_replay(struct ledger *rebuilt, struct store_txn *from,
                                  const struct position *end)
{
    ledger_level_set(rebuilt, end->level);
    enum status status = ledger_begin(rebuilt);
    for (uint64_t seq = 1; status == STATUS_OK && seq <= end->seq; seq++) {
        struct text record = {0};
        if (is_cancelled(rebuilt)) {
            return STATUS_AGAIN;
        }
        status = store_referred(store_record_bytes(from, seq, &record));
        status = status == STATUS_OK ? ledger_replay(rebuilt, record) : status;
    }
    return status == STATUS_OK ? ledger_replay_end(rebuilt, end->index) : status;
}

static enum status table_compare(const struct ledger *rebuilt, enum table table,
                                 struct store_txn *txn, struct store_txn *from, uint64_t *rows)
{
    struct store_walk walks[2] = {{.table = table}, {.table = table}};
    for (*rows = 1; !is_cancelled(rebuilt); ++*rows) {
        struct store_row ours = {0};
        struct store_row theirs = {0};
        const enum status found = store_walk_next(from, &walks[0], &theirs);
        const enum status found_ours = store_walk_next(txn, &walks[1], &ours);
        if (found != STATUS_OK && found != STATUS_NOT_FOUND) {
            return found;
        }
        if (found != found_ours || !text_equal(ours.key, theirs.key) ||
            !text_equal(ours.value, theirs.value)) {
            return STATUS_CORRUPT;
        }
        if (found == STATUS_NOT_FOUND) {
            return STATUS_OK;
        }
    }
    return STATUS_AGAIN;
}

static enum status payers_compare(const struct ledger *rebuilt, struct store_txn *txn,
                                  struct store_txn *from, uint64_t *account)
{
    for (*account = 1; *account <= rebuilt->position.accounts_count; ++*account) {
        struct text ours = {0};
        struct text theirs = {0};
        enum status status = is_cancelled(rebuilt) ? STATUS_AGAIN : STATUS_OK;
        status = status == STATUS_OK ? store_payer_row(from, *account, &theirs) : status;
        status = status == STATUS_OK ? store_payer_row(txn, *account, &ours) : status;
        if (status != STATUS_OK || !text_equal(ours, theirs)) {
            return status == STATUS_OK ? STATUS_CORRUPT : status;
        }
    }
    return STATUS_OK;
}

static bool counts_same(const struct position *a, const struct position *b)
{
    return a->accounts_count == b->accounts_count && a->currencies_count == b->currencies_count &&
           a->payments_count == b->payments_count && digest_equal(&a->digest, &b->digest);
}

static bool access_same(const struct access_rules *a, const struct access_rules *b)
{
    return a->closed == b->closed && a->admins_count == b->admins_count &&
           memcmp(a->admins, b->admins, a->admins_count * sizeof(a->admins[0])) == 0;
}

/* All but the store's word of itself, which says where in a log it stands. */
static enum status tables_compare(struct ledger *rebuilt, struct store_txn *from,
                                  const struct position *end, char *error, size_t error_size)
{
    struct store_txn *txn = NULL;
    enum status status = store_read_begin(rebuilt->store, &txn);
    for (int i = 0; i <= TABLE_COUNT && status == STATUS_OK; i++) {
        const enum table table = i < TABLE_COUNT ? (enum table)i : TABLE_PAYERS;
        uint64_t rows = 0;
        status = table == TABLE_META     ? STATUS_OK
                 : table == TABLE_PAYERS ? payers_compare(rebuilt, txn, from, &rows)
                                         : table_compare(rebuilt, table, txn, from, &rows);
        if (status == STATUS_CORRUPT) {
            (void)snprintf(error, error_size,
                           "table=%s: row %llu differs from the row rebuilt from the journal",
                           table_kinds[table].name, (unsigned long long)rows);
        }
    }
    struct access_rules ours;
    struct access_rules theirs;
    if (status == STATUS_OK) {
        status = store_access(txn, &ours);
    }
    if (status == STATUS_OK) {
        status = store_access(from, &theirs);
    }
    struct period_settings periods[2];
    status = status == STATUS_OK ? dates_period(txn, &periods[0]) : status;
    status = status == STATUS_OK ? dates_period(from, &periods[1]) : status;
    uint64_t events[2] = {0};
    status = status == STATUS_OK ? user_events_count(txn, &events[0]) : status;
    status = status == STATUS_OK ? user_events_count(from, &events[1]) : status;
    if (status == STATUS_OK && (!access_same(&ours, &theirs) || events[0] != events[1] ||
                                !counts_same(&rebuilt->position, end) ||
                                memcmp(&periods[0], &periods[1], sizeof(periods[0])) != 0)) {
        (void)snprintf(
            error, error_size,
            "table=meta: the settings or counts differ from those rebuilt from the journal");
        status = STATUS_CORRUPT;
    }
    store_read_end(txn);
    return status;
}

enum status ledger_rebuild(struct ledger *source, struct ledger *rebuilt, char *error,
                           size_t error_size)
{
    assert(rebuilt->position.seq == 0 && error_size > 0);
    error[0] = '\0';
    struct store_txn *from = NULL;
    enum status status = store_read_begin(source->store, &from);
    if (status != STATUS_OK) {
        return status;
    }
    struct position end;
    status = store_position(from, &end);
    status = status == STATUS_OK ? records_replay(rebuilt, from, &end) : status;
    if (status == STATUS_CORRUPT) {
        (void)snprintf(error, error_size, "seq=%llu: the journal record cannot be replayed",
                       (unsigned long long)(rebuilt->position.seq + 1));
    }
    if (status == STATUS_OK) {
        status = tables_compare(rebuilt, from, &end, error, error_size);
    }
    store_read_end(from);
    return status;
}
