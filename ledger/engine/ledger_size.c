/* Measures a large ledger, and adapts the kernel's paging to it. */
#include "ledger/engine/internal.h"

#include "ledger/dates/dates.h"
#include "ledger/read/past.h"
#include "ledger/storage/store_parties.h"

/* The bytes are measured, and include the unused part of each page. */
enum {
    SAMPLE_RECORDS = 4096,
    EVENT_ROW_BYTES = 80,
    DATE_ROW_BYTES = 52,
    WIDE_DATES_FORMAT = 12, /* earlier formats have neither kind of row */
    WIDE_DATE_ROW_BYTES = 115,
    REWRITTEN_BYTES_PER_ACCOUNT = 8 * 4096,
    REWRITTEN_BYTES_MAX = 2 * COMMIT_PAGES_MAX * 4096 /* LMDB keeps the pages of two commits */
};

enum status ledger_size(struct ledger *ledger, int64_t since_ns, struct ledger_size *size)
{
    const struct point since = {.kind = POINT_TIME, .time_ns = since_ns};
    struct store_txn *txn = NULL;
    struct position position = {0};
    uint64_t earlier = 0;
    uint64_t index_bytes = 0;
    enum status status = store_read_begin(ledger->store, &txn);
    status = status == STATUS_OK ? store_position(txn, &position) : status;
    status = status == STATUS_OK ? past_seq(txn, &position, &since, &earlier) : status;
    status = status == STATUS_OK ? store_index_bytes(txn, &index_bytes) : status;
    store_read_end(txn);
    if (status == STATUS_OK) {
        *size = (struct ledger_size){.index_bytes = index_bytes,
                                     .records = position.seq,
                                     .recent_records = position.seq - earlier};
    }
    return status;
}

bool ledger_advise_random(struct ledger *ledger)
{
    struct store_txn *txn = NULL;
    const bool advised =
        store_read_begin(ledger->store, &txn) == STATUS_OK && store_advise_random(txn);
    store_read_end(txn);
    return advised;
}

static uint64_t lesser(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

struct added_rows {
    uint64_t dates, events;
};

/* A record that cannot be read adds nothing. The conversion reports it. */
static void rows_count(struct store_txn *txn, uint64_t seq, uint32_t format,
                       struct added_rows *rows)
{
    struct record record;
    struct command command;
    struct date_change changes[DATE_ROWS_MAX];
    struct party parties[PARTIES_MAX + 1];
    if (store_command(txn, seq, &record, &command) != STATUS_OK) {
        return;
    }
    if (command_is_dated(&command)) {
        rows->dates += dates_changes(&command.payment, &record.decision, changes);
    }
    const uint32_t events = account_event_parties(&command, &record.decision, parties);
    rows->events += format < WIDE_DATES_FORMAT || events == 0 ? events : 1;
}

uint64_t ledger_converted_bytes(struct ledger *ledger, uint64_t used_bytes)
{
    const uint32_t format = ledger_format(ledger);
    const uint64_t records = ledger_written(ledger).seq;
    const uint64_t samples = lesser(records, SAMPLE_RECORDS);
    struct store_txn *txn = NULL;
    if (format > WIDE_DATES_FORMAT || samples == 0 ||
        store_read_begin(ledger->store, &txn) != STATUS_OK) {
        return used_bytes;
    }
    struct added_rows rows = {0};
    for (uint64_t i = 0; i < samples; i++) {
        /* An even step could fall in with a pattern in the records. The golden ratio does not. */
        const uint64_t fraction = i * UINT64_C(0x9e3779b97f4a7c15);
        rows_count(txn, 1 + (uint64_t)((u128)records * fraction >> 64), format, &rows);
    }
    store_read_end(txn);
    const uint64_t dates = rows.dates * records / samples;
    const uint64_t added =
        dates * DATE_ROW_BYTES + rows.events * records / samples * EVENT_ROW_BYTES;
    if (format == WIDE_DATES_FORMAT) {
        return added + used_bytes - lesser(dates * WIDE_DATE_ROW_BYTES, used_bytes);
    }
    const uint64_t rewritten = ledger_written(ledger).accounts_count * REWRITTEN_BYTES_PER_ACCOUNT;
    return added + used_bytes + lesser(lesser(added, rewritten), REWRITTEN_BYTES_MAX);
}
