/*
 * The values of LMDB's tables but payments (docs/internals/formats.md): accounts, currencies, the
 * position. Accounts are as short as their numbers let them be, since a commit writes each page
 * that one of them changed on. Their size changes seldom, so that LMDB mostly overwrites them in
 * place.
 */
#ifndef LEDGER_ROW_H
#define LEDGER_ROW_H

#include "ledger/model/entry.h"
#include "ledger/model/state.h"

/* Where the state stands. Stored in the same transaction as the effects. */
struct position {
    uint32_t level;       /* of the ledger; LEVEL_OLDEST in a new one */
    uint64_t index;       /* raft index of the newest entry in it */
    uint64_t seq;         /* newest command */
    uint64_t term;        /* of the newest entry */
    int64_t time_ns;      /* log time */
    struct digest digest; /* of all entries with commands */
    uint64_t accounts_count;
    uint32_t currencies_count;
    uint64_t payments_count; /* records of payments, refused ones included */
    /* These two stand in the tables `meta` and `users`, not in the position's own row. */
    bool closed;
    uint64_t users_count;
};

enum {
    ACCOUNT_ROW_BYTES_MAX = 205 + ACCOUNT_ID_BYTES_MAX + TIER_BYTES_MAX, /* everything wide */
    CURRENCY_ROW_FIXED_BYTES = 136,                                      /* then the code */
    CURRENCY_ROW_BYTES_MAX = CURRENCY_ROW_FIXED_BYTES + CURRENCY_CODE_BYTES_MAX,
    POSITION_ROW_BYTES = 88,
    FOLLOWED_ROW_BYTES_MAX = 56 + 112 * LEGS_MAX
};

static inline void put_u128(uint8_t *at, u128 value)
{
    put_u64(at, (uint64_t)value);
    put_u64(at + 8, (uint64_t)(value >> 64));
}

static inline u128 get_u128(const uint8_t *at)
{
    return (u128)get_u64(at + 8) << 64 | get_u64(at);
}

/* Gives the size of the row. */
size_t account_row_write(uint8_t row[ACCOUNT_ROW_BYTES_MAX], const struct account *account);
/* The number is the key. STATUS_CORRUPT on any damage. */
enum status MUST_CHECK account_row_read(struct text row, uint64_t number, struct account *account);
/* The same of a row that was checked before, or written here. */
void account_row_decode(struct text row, uint64_t number, struct account *account);
/* The id and the currency's number within such a row. */
struct text account_row_id(struct text row);
uint32_t account_row_currency(struct text row);

size_t currency_row_size(const struct currency *currency);
void currency_row_write(uint8_t *at, const struct currency *currency);
enum status MUST_CHECK currency_row_read(struct text row, uint32_t number,
                                         struct currency *currency);

/* Gives the size of the row. */
size_t followed_row_write(uint8_t row[FOLLOWED_ROW_BYTES_MAX], const struct followed *followed);
enum status MUST_CHECK followed_row_read(struct text row, struct followed *followed);

void position_row_write(uint8_t at[POSITION_ROW_BYTES], const struct position *position);
/* STATUS_NEWER: its level is above LEVEL_NEWEST, and all that is read. */
enum status MUST_CHECK position_row_read(struct text row, struct position *position);

#endif
