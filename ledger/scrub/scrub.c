/*
 * A pass: the counts, then table after table. What is compared with counts that payments change
 * meanwhile is compared within one transaction, or only for rows that were there at the beginning.
 */
#include "ledger/scrub/scrub_internal.h"

#include "base/check.h"
#include "ledger/engine/internal.h"
#include "ledger/storage/store_parties.h"

#include <stdlib.h>
#include <string.h>

static enum status whole_table(struct scrub *scrub, enum table table, const char *what)
{
    return scrub_damage(scrub, table, TEXT(""), what);
}

/* ---- the beginning of a pass --------------------------------------------------------------- */

/* How many rows the position counts; false: not those of this table. */
static bool position_counts(const struct position *position, enum table table, uint64_t *count)
{
    const struct {
        enum table table;
        uint64_t count;
    } counts[] = {
        {TABLE_ACCOUNTS, position->accounts_count},
        {TABLE_ACCOUNT_IDS, position->accounts_count},
        {TABLE_CURRENCIES, position->currencies_count},
        {TABLE_CURRENCY_CODES, position->currencies_count},
        {TABLE_PAYMENTS, position->seq},
        {TABLE_PAYMENT_IDS, position->payments_count},
        {TABLE_DIGEST_MARKS, position->seq / DIGEST_MARK_SEQS},
        {TABLE_USERS, position->users_count},
        {TABLE_USER_IDS, position->users_count},
    };
    for (size_t i = 0; i < ARRAY_COUNT(counts); i++) {
        if (counts[i].table == table) {
            *count = counts[i].count;
            return true;
        }
    }
    return false;
}

static enum status counts_check(struct scrub *scrub)
{
    for (int i = 0; i < TABLE_COUNT; i++) {
        const enum table table = (enum table)i;
        uint64_t *rows = &scrub->rows[table];
        uint64_t wanted = 0;
        const enum status status = store_count(scrub->txn, table, rows);
        if (status != STATUS_OK) {
            return status;
        }
        if (position_counts(&scrub->begin, table, &wanted) && *rows != wanted) {
            return whole_table(scrub, table, "LMDB counts other rows than the position");
        }
        scrub->rows_all += *rows;
    }
    const uint64_t meta = scrub->rows[TABLE_META];
    if (scrub->rows[TABLE_DIGESTS] > DIGESTS_KEPT) {
        return whole_table(scrub, TABLE_DIGESTS, "there are too many rows");
    }
    /* A store without a position is a new one; three other rows are optional. */
    if ((meta < 2 || meta > 5) && (meta != 1 || scrub->rows_all > meta || scrub->begin.index > 0)) {
        return whole_table(scrub, TABLE_META, "rows are missing");
    }
    return STATUS_OK;
}

static enum status newest_digest_check(struct scrub *scrub)
{
    const struct position *position = &scrub->begin;
    struct digest digest;
    if (position->seq == 0) {
        return STATUS_OK;
    }
    const enum status status = store_digest(scrub->txn, position->seq, &digest);
    if (status == STATUS_NOT_FOUND ||
        (status == STATUS_OK && !digest_equal(&digest, &position->digest))) {
        return scrub_damage(scrub, TABLE_META, TEXT("position"),
                            "its digest is not the newest of table digests");
    }
    return status;
}

static void table_begin(struct scrub *scrub, enum table table)
{
    scrub->walk = (struct store_walk){.table = table};
    scrub->table_rows = 0;
    scrub->last_number = 0;
}

void scrub_entries_end(struct scrub *scrub)
{
    free(scrub->entries);
    free(scrub->counted);
    scrub->entries = scrub->counted = NULL;
}

/* LMDB counts as many accounts as the position. Without memory for them they are looked up. */
void scrub_entries_begin(struct scrub *scrub)
{
    scrub_entries_end(scrub);
    if (scrub->begin.accounts_count <= SCRUB_ENTRIES_ACCOUNTS_MAX) {
        scrub->entries = calloc(scrub->begin.accounts_count + 1, sizeof(*scrub->entries));
    }
    if (scrub->entries != NULL && scrub->mode == SCRUB_IN_PIECES && scrub->rows[TABLE_RULES] > 0) {
        scrub->counted = calloc(scrub->begin.accounts_count + 1, sizeof(*scrub->counted));
    }
}

static enum status pass_begin(struct scrub *scrub)
{
    scrub->begin = scrub->now;
    scrub->rows_all = 0;
    scrub->rows_checked = 0;
    memset(scrub->owned, 0, sizeof(scrub->owned));
    scrub->passed_over = 0;
    scrub->ids_counted = 0;
    /* Only those that a pass before this one may have used: all together are 7 MB. */
    const uint32_t currencies =
        scrub->now.currencies_count < CURRENCIES_MAX ? scrub->now.currencies_count : CURRENCIES_MAX;
    memset(scrub->sums, 0, (currencies + 1) * sizeof(*scrub->sums));
    enum status status = scrub_passed(scrub, counts_check(scrub));
    scrub->unmatched = (struct scrub_unmatched){0};
    if (status == STATUS_OK) {
        scrub_entries_begin(scrub);
        status = user_events_count(scrub->txn, &scrub->unmatched.user_events);
    }
    return status == STATUS_OK ? scrub_passed(scrub, newest_digest_check(scrub)) : status;
}

/* ---- the ends of tables -------------------------------------------------------------------- */

/* All accounts were walked through in this transaction. */
static enum status totals_check(struct scrub *scrub)
{
    for (uint64_t number = 1; number <= scrub->now.currencies_count; number++) {
        const struct scrub_sum *sum = &scrub->sums[number];
        struct currency currency;
        const enum status status = store_currency(scrub->txn, (uint32_t)number, &currency);
        if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
            return status;
        }
        if (status == STATUS_NOT_FOUND || !u192_equal(sum->debits_posted, currency.debits_posted) ||
            !u192_equal(sum->credits_posted, currency.credits_posted) ||
            !u192_equal(sum->debits_held, currency.debits_held) ||
            !u192_equal(sum->credits_held, currency.credits_held) ||
            sum->accounts != currency.accounts_count) {
            return scrub_damage(scrub, TABLE_CURRENCIES,
                                (struct text){.data = (const char *)&number, .size = 8},
                                "its totals are not the sums of its accounts");
        }
    }
    return STATUS_OK;
}

/* Their totals are those of one moment only: one transaction must see them all. */
static bool totals_comparable(const struct scrub *scrub)
{
    return scrub->mode == SCRUB_AT_ONCE || scrub->now.accounts_count <= SCRUB_TOTALS_ACCOUNTS_MAX;
}

enum status scrub_accounts_end(struct scrub *scrub)
{
    return totals_comparable(scrub) ? totals_check(scrub) : STATUS_OK;
}

/* Of what was there at the beginning of a pass in pieces, rows may be gone from such a table. */
static bool rows_stay(const struct scrub *scrub, enum table table)
{
    return scrub->mode == SCRUB_AT_ONCE || !table_kinds[table].ordered;
}

static enum status table_end(struct scrub *scrub, enum table table)
{
    const struct table_kind *kind = &table_kinds[table];
    uint64_t newest = 0;
    if (kind->key == KEY_DENSE && position_counts(&scrub->now, table, &newest) &&
        scrub->last_number != newest) {
        return whole_table(scrub, table, "the newest rows are missing");
    }
    const bool at_once = scrub->mode == SCRUB_AT_ONCE;
    const bool ids = table == TABLE_PAYMENT_IDS;
    const uint64_t walked = ids ? scrub->ids_counted : scrub->table_rows;
    if (rows_stay(scrub, table) &&
        (walked < scrub->rows[table] || ((at_once || ids) && walked > scrub->rows[table]))) {
        return whole_table(scrub, table, "rows are missing, or are there twice");
    }
    return kind->scrub_end == NULL ? STATUS_OK : kind->scrub_end(scrub);
}

void scrub_owns(struct scrub *scrub, enum table table, uint64_t seq)
{
    /* Of rows that never change those count that were there at the beginning. */
    scrub->owned[table] += !table_kinds[table].once || seq <= scrub->begin.seq ? 1 : 0;
}

/* The commands that made the rows have said which there must be. */
static enum status owned_check(struct scrub *scrub)
{
    for (int i = 0; i < TABLE_COUNT; i++) {
        const enum table table = (enum table)i;
        const struct table_kind *kind = &table_kinds[table];
        const bool exact = scrub->mode == SCRUB_AT_ONCE || kind->once;
        if (!kind->unowned && rows_stay(scrub, table) &&
            (scrub->owned[table] < scrub->rows[table] ||
             (exact && scrub->owned[table] > scrub->rows[table]))) {
            return whole_table(scrub, table, "it has other rows than the records make");
        }
    }
    if (scrub->unmatched.user_events != 0) {
        return whole_table(scrub, TABLE_ACCOUNT_EVENTS, "it has other rows by user than were made");
    }
    if (scrub->unmatched.entries != 0) {
        return whole_table(scrub, TABLE_ACCOUNTS, "an account's history lacks a recorded entry");
    }
    return scrub->unmatched.followers != 0
               ? whole_table(scrub, TABLE_FOLLOWED, "a payment lacks a recorded refund or capture")
               : STATUS_OK;
}

/* The tables in the order of the walk: small ones first, since a start has little time. */
static enum table table_of(uint32_t stage)
{
    uint32_t place = 0;
    for (int i = 0; i < 2 * TABLE_COUNT; i++) {
        const enum table table = (enum table)(i % TABLE_COUNT);
        place += table_kinds[table].small == (i < TABLE_COUNT) ? 1 : 0;
        if (place == stage) {
            return table;
        }
    }
    assert(false);
    return TABLE_COUNT;
}

/* ---- steps --------------------------------------------------------------------------------- */

/* What is so with the rows of each table, then what its own function knows. */
static enum status row_check(struct scrub *scrub, const struct store_row *row)
{
    _Alignas(16) uint8_t value[ROW_BYTES_MAX];
    const struct table_kind *kind = &table_kinds[scrub->walk.table];
    assert(kind->value_bytes <= sizeof(value));
    if (kind->key == KEY_DENSE) {
        const uint64_t number = get_u64((const uint8_t *)row->key.data);
        if (number != scrub->last_number + 1) {
            return scrub_wrong(scrub, row, "the row before it is missing");
        }
        scrub->last_number = number;
    }
    if (kind->decode != NULL && kind->decode(row->key, row->value, value) != STATUS_OK) {
        return scrub_wrong(scrub, row, "the row makes no sense");
    }
    return kind->scrub(scrub, row, kind->decode != NULL ? value : NULL);
}

/* Walks on through the present table; *ended: it is through, and right as a whole. */
static enum status walk_on(struct scrub *scrub, uint64_t rows_max, bool *ended)
{
    const enum table table = scrub->walk.table;
    const bool to_the_end =
        table == TABLE_ACCOUNTS && scrub->mode == SCRUB_IN_PIECES && totals_comparable(scrub);
    for (uint64_t rows = 0; rows < rows_max || to_the_end; rows++) {
        struct store_row row;
        enum status status = store_walk_next(scrub->txn, &scrub->walk, &row);
        if (status == STATUS_NOT_FOUND) {
            *ended = true;
            scrub->walk.begun = false; /* what the end finds belongs to no row */
            /* What was passed over is not counted: the ends would not fit. */
            return scrub->passed_over > 0 ? STATUS_OK
                                          : scrub_passed(scrub, table_end(scrub, table));
        }
        if (status == STATUS_OK) {
            status = scrub_passed(scrub, row_check(scrub, &row));
        }
        if (status != STATUS_OK) {
            return status;
        }
        scrub->table_rows++;
        scrub->rows_checked++;
    }
    *ended = false;
    return STATUS_OK;
}

enum status scrub_row(struct scrub *scrub, enum table table, struct text key)
{
    table_begin(scrub, table);
    struct store_row row;
    const enum status status = store_row_at(scrub->txn, table, key, &row);
    if (status != STATUS_OK) {
        return status;
    }
    if (table_kinds[table].key == KEY_DENSE) {
        scrub->last_number = get_u64((const uint8_t *)key.data) - 1; /* the row before is there */
    }
    return row_check(scrub, &row);
}

static enum status steps(struct scrub *scrub, uint32_t rows_max, bool *done)
{
    if (scrub->stage == 0) {
        const enum status status = pass_begin(scrub);
        if (status != STATUS_OK) {
            return status;
        }
        scrub->stage = 1;
        table_begin(scrub, table_of(1));
    }
    const uint64_t before = scrub->rows_checked;
    while (scrub->rows_checked - before < rows_max) {
        bool ended = false;
        const enum status status =
            walk_on(scrub, rows_max - (scrub->rows_checked - before), &ended);
        if (status != STATUS_OK) {
            return status;
        }
        if (ended && scrub->stage == TABLE_COUNT) {
            scrub->stage = 0;
            *done = true;
            return scrub->passed_over > 0 ? STATUS_OK : scrub_passed(scrub, owned_check(scrub));
        }
        if (ended) {
            scrub->stage++;
            table_begin(scrub, table_of(scrub->stage));
        }
    }
    *done = false;
    return STATUS_OK;
}

enum status scrub_step_more(struct scrub *scrub, uint32_t rows_max, bool *done)
{
    assert(scrub != NULL && rows_max > 0 && done != NULL);
    enum status status = STATUS_OK;
    if (scrub->txn == NULL) {
        status = store_read_begin(scrub->store, &scrub->txn);
        if (status != STATUS_OK) {
            return status;
        }
        status = store_position(scrub->txn, &scrub->now);
    }
    bool ended = false;
    if (status == STATUS_OK) {
        scrub->contradicts = false;
        status = steps(scrub, rows_max, &ended);
    }
    if (status == STATUS_CORRUPT && scrub->contradicts) {
        const struct text key = {.data = scrub->shown_key, .size = scrub->shown_size};
        status = store_found_damage(scrub->txn, scrub->shown_table, key, scrub->finding.what);
    }
    if (status != STATUS_OK || ended) {
        store_read_end(scrub->txn);
        scrub->txn = NULL;
    }
    if (status == STATUS_OK) {
        *done = ended;
    }
    return status;
}

void scrub_pause(struct scrub *scrub)
{
    if (scrub->mode == SCRUB_IN_PIECES) {
        store_read_end(scrub->txn);
        scrub->txn = NULL;
    }
}

enum status scrub_step(struct scrub *scrub, uint32_t rows_max, bool *done)
{
    const enum status status = scrub_step_more(scrub, rows_max, done);
    scrub_pause(scrub);
    return status;
}

enum status scrub_open(struct scrub **scrub, struct ledger *ledger, enum scrub_mode mode)
{
    assert(scrub != NULL && ledger != NULL);
    struct scrub *opened = calloc(1, sizeof(*opened));
    if (opened == NULL) {
        return STATUS_NO_MEMORY;
    }
    opened->store = ledger->store;
    opened->mode = mode;
    opened->sums = calloc(CURRENCIES_MAX + 1, sizeof(*opened->sums));
    if (opened->sums == NULL) {
        free(opened);
        return STATUS_NO_MEMORY;
    }
    *scrub = opened;
    return STATUS_OK;
}

void scrub_close(struct scrub *scrub)
{
    if (scrub == NULL) {
        return;
    }
    store_read_end(scrub->txn);
    free(scrub->sums);
    scrub_entries_end(scrub);
    free(scrub);
}

uint64_t scrub_rows_checked(const struct scrub *scrub)
{
    return scrub->rows_checked;
}

uint64_t scrub_rows_all(const struct scrub *scrub)
{
    return scrub->rows_all;
}

enum status scrub_all(struct ledger *ledger, struct position *position)
{
    struct scrub *scrub = NULL;
    enum status status = scrub_open(&scrub, ledger, SCRUB_AT_ONCE);
    bool done = false;
    while (status == STATUS_OK && !done) {
        status = scrub_step(scrub, UINT32_MAX, &done);
    }
    if (status == STATUS_OK) {
        *position = scrub->begin;
    }
    scrub_close(scrub);
    return status;
}

enum status scrub_digest_at(struct ledger *ledger, uint64_t seq, struct digest *digest)
{
    struct store_txn *txn = NULL;
    enum status status = store_read_begin(ledger->store, &txn);
    if (status == STATUS_OK) {
        status = store_digest(txn, seq, digest);
        store_read_end(txn);
    }
    return status;
}
