/*
 * The tables that the ledger's state is made of. A new one is a row in table.c: checksums, counts,
 * the overlay, the comparison with what records make, and the scrub's walk come with it.
 */
#ifndef LEDGER_TABLE_H
#define LEDGER_TABLE_H

#include "ledger/model/types.h"

/* In the order of their tags on disk (docs/internals/formats.md). */
enum table {
    TABLE_ACCOUNTS,
    TABLE_ACCOUNT_IDS,
    TABLE_CURRENCIES,
    TABLE_CURRENCY_CODES,
    TABLE_PAYMENTS,
    TABLE_PAYMENT_IDS,
    TABLE_REFERENCES,
    TABLE_DIGESTS,
    TABLE_META,
    TABLE_FOLLOWED,
    TABLE_DUE,
    TABLE_USERS,
    TABLE_USER_IDS,
    TABLE_KEYS,
    TABLE_MANDATES,
    TABLE_RULES,
    TABLE_GIVEN_IDS,
    TABLE_COUNTERS,
    TABLE_IN_FORCE,
    TABLE_ACCOUNT_EVENTS,
    TABLE_ACCOUNT_DUE,
    TABLE_ACCOUNT_DATES,
    TABLE_DIGEST_MARKS,
    TABLE_CREDITS,
    TABLE_EXPIRIES,
    TABLE_TURNOVERS,
    TABLE_COUNT,
    /* The store keeps parts of the tables above in these. Only ledger/storage/ uses them. */
    TABLE_ID_RUNS = TABLE_COUNT,
    TABLE_OLD_IDS,
    TABLE_REFERENCE_RUNS,
    TABLE_OLD_REFERENCES,
    TABLE_ACCOUNT_CHANGES,
    TABLE_ID_SMALL_RUNS,
    TABLE_REFERENCE_SMALL_RUNS,
    TABLE_ORDERED_IDS,
    TABLE_PAYERS,
    TABLE_PAYER_CHANGES,
    STORE_TABLE_COUNT
};

enum key_kind {
    KEY_NUMBER, /* 8 bytes, ordered as numbers */
    KEY_DENSE,  /* the same, from 1 without gaps: a row below the newest is always there */
    KEY_BYTES   /* 1 to KEY_BYTES_MAX, ordered byte by byte; a shorter one before a longer one */
};

/* The store's own tables put a number before a key. */
enum { KEY_BYTES_MAX = REFERENCE_BYTES_MAX, STORE_KEY_BYTES_MAX = 8 + KEY_BYTES_MAX };

struct scrub;
struct store_row;

struct table_kind {
    const char *name;
    enum key_kind key;
    bool once; /* a row never changes: to write its key again is damage */
    /* Rules walk through it, or delete from it. */
    bool ordered;
    /* Of a value in memory; 0: it is a struct text of any size, and its row the same bytes. */
    uint32_t value_bytes;
    /* Gives the size of the row, which has room for ROW_BYTES_MAX. */
    size_t (*encode)(const void *value, uint8_t *row);
    /* STATUS_CORRUPT where the row makes no sense. */
    enum status (*decode)(struct text key, struct text row, void *value);
    /*
     * Do the rows that this one leads to lead back to it? `value` is decoded; NULL where it is the
     * row itself (ledger/scrub/scrub_internal.h).
     */
    enum status (*scrub)(struct scrub *scrub, const struct store_row *row, const void *value);
    /* What all rows together must make; may be NULL. */
    enum status (*scrub_end)(struct scrub *scrub);
    bool small; /* the scrub begins with it: a start has little time */
    /* No record says which rows there are. Of all others the commands' scrub functions say each row
     * that must be there (scrub_owns), and there may be no more. */
    bool unowned;
};

/* No row, and no value of a fixed kind, is longer. */
enum { ROW_BYTES_MAX = 1024 };

extern const struct table_kind table_kinds[]; /* STORE_TABLE_COUNT */

/* Mark N is the end of the log entry that contains seq N * DIGEST_MARK_SEQS. */
struct digest_mark {
    uint64_t seq;
    struct digest digest;
};

/* A hold's end and its seq, so that what ends first stands first. */
enum { DUE_KEY_BYTES = 16 };
void due_key_write(uint8_t key[DUE_KEY_BYTES], int64_t ends_ns, uint64_t seq);
int64_t due_key_ends(struct text key);

/* A key of a table of numbers; borrows the number. */
static inline struct text key_of_number(const uint64_t *number)
{
    return (struct text){.data = (const char *)number, .size = sizeof(*number)};
}

static inline uint64_t number_of(struct text key)
{
    assert(key.size == sizeof(uint64_t));
    return get_u64((const uint8_t *)key.data);
}

/* Below, at or above 0, as the keys are ordered in the table. */
int key_compare(enum table table, struct text a, struct text b);

static inline bool key_valid(enum table table, struct text key)
{
    assert(table < STORE_TABLE_COUNT);
    const size_t size_max = table < TABLE_COUNT ? KEY_BYTES_MAX : STORE_KEY_BYTES_MAX;
    return table_kinds[table].key != KEY_BYTES ? key.size == sizeof(uint64_t)
                                               : key.size >= 1 && key.size <= size_max;
}

/* ---- the scrub's functions of the rows ------------------------------------------------------ */

enum status scrub_account(struct scrub *scrub, const struct store_row *row, const void *value);
enum status scrub_accounts_end(struct scrub *scrub);
enum status scrub_account_id(struct scrub *scrub, const struct store_row *row, const void *value);
enum status scrub_currency(struct scrub *scrub, const struct store_row *row, const void *value);
enum status scrub_currency_code(struct scrub *scrub, const struct store_row *row,
                                const void *value);
enum status scrub_payment(struct scrub *scrub, const struct store_row *row, const void *value);
enum status scrub_payment_id(struct scrub *scrub, const struct store_row *row, const void *value);
enum status scrub_reference(struct scrub *scrub, const struct store_row *row, const void *value);
enum status scrub_digest(struct scrub *scrub, const struct store_row *row, const void *value);
enum status scrub_digest_mark(struct scrub *scrub, const struct store_row *row, const void *value);
enum status scrub_meta(struct scrub *scrub, const struct store_row *row, const void *value);
enum status scrub_followed(struct scrub *scrub, const struct store_row *row, const void *value);
enum status scrub_due(struct scrub *scrub, const struct store_row *row, const void *value);
enum status scrub_account_event(struct scrub *scrub, const struct store_row *row,
                                const void *value);
enum status scrub_account_due(struct scrub *scrub, const struct store_row *row, const void *value);
enum status scrub_account_date(struct scrub *scrub, const struct store_row *row, const void *value);
enum status scrub_turnover(struct scrub *scrub, const struct store_row *row, const void *value);
enum status scrub_held(struct scrub *scrub);
enum status scrub_user(struct scrub *scrub, const struct store_row *row, const void *value);
enum status scrub_user_id(struct scrub *scrub, const struct store_row *row, const void *value);
enum status scrub_key(struct scrub *scrub, const struct store_row *row, const void *value);
enum status scrub_rule(struct scrub *scrub, const struct store_row *row, const void *value);
enum status scrub_given_id(struct scrub *scrub, const struct store_row *row, const void *value);
enum status scrub_counter(struct scrub *scrub, const struct store_row *row, const void *value);
enum status scrub_credits(struct scrub *scrub, const struct store_row *row, const void *value);
enum status scrub_expiry(struct scrub *scrub, const struct store_row *row, const void *value);
enum status scrub_in_force(struct scrub *scrub, const struct store_row *row, const void *value);

#endif
