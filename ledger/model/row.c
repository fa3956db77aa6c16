/*
 * Decides how short an account's row can be: the shortest form that holds its numbers, so that each
 * account has one row only.
 */
#include "ledger/model/row.h"

#include "base/check.h"
#include "ledger/model/level.h"

#include <string.h>

/*
 * The two bytes of flags of an account's row, as one number. Those from ROW_LIMIT on say which form
 * it has: the shortest that holds its numbers, so that one account has one row.
 */
enum {
    ROW_DEBIT_NORMAL = 1,
    ROW_UNLIMITED = 2,
    ROW_LIMIT = 4,           /* the overdraft limit, or with ROW_EXPIRING `unused`; else it is 0 */
    ROW_HELD = 8,            /* held counters are there, else they are 0 */
    ROW_WIDE_NUMBERS = 16,   /* seqs, term and number of entries have 8 bytes, else 4 */
    ROW_CHANGED = 32,        /* the seq of the newest change is there, else it is 0 */
    ROW_LEVELS_SHIFT = 6,    /* two bits: so many times two more levels of the history */
    ROW_STATE_SHIFT = 8,     /* two bits */
    ROW_POSTED_SHIFT = 10,   /* two bits: posted counters have so many times 8 bytes more than 8 */
    ROW_WIDE_HELD = 1 << 12, /* held counters have 16 bytes, else 8 */
    ROW_METADATA = 1 << 13,  /* the seq of its metadata is there, else it is 0 */
    ROW_TIER = 1 << 14,      /* after the id: the seq of its tier, the tier, and its size */
    ROW_EXPIRING = 1 << 15,  /* after the id: main, expires_to, the expiry and the due time */
    ROW_TIER_FIXED_BYTES = 9,
    ROW_EXPIRING_BYTES = 32,
    ROW_TWO_BITS = 3,
    ROW_POSTED_STEPS_MAX = 2,
    ROW_LEVELS_STEP = 2, /* levels come in steps, else a growing account would grow too often */
    ROW_LEVELS_STEPS_MAX = HISTORY_LEVELS / ROW_LEVELS_STEP - 1
};
static_assert(HISTORY_LEVELS % ROW_LEVELS_STEP == 0, "levels are whole steps");
static_assert((int)ROW_LEVELS_STEPS_MAX <= (int)ROW_TWO_BITS &&
                  (int)ACCOUNT_STATE_MAX <= (int)ROW_TWO_BITS,
              "steps and states fit two bits");

/* Where the fields of an account stand; behind the time numbers, counters, the limit and the id. */
enum {
    ACCOUNT_FLAGS = 0,    /* 2 bytes */
    ACCOUNT_CURRENCY = 2, /* 2 bytes */
    ACCOUNT_TIME = 4,
    ACCOUNT_NUMBERS = 12,     /* seq, term, entries, perhaps the seqs of changes, the levels */
    ACCOUNT_NUMBERS_COUNT = 3 /* that are always there */
};
static_assert(ACCOUNT_NUMBERS + 8 * (ACCOUNT_NUMBERS_COUNT + 2 + HISTORY_LEVELS) + 2 * 24 + 2 * 16 +
                      16 + ACCOUNT_ID_BYTES_MAX + ROW_TIER_FIXED_BYTES + TIER_BYTES_MAX ==
                  ACCOUNT_ROW_BYTES_MAX,
              "the longest row has all fields in their widest form");
static_assert((int)ROW_EXPIRING_BYTES <= ROW_TIER_FIXED_BYTES + TIER_BYTES_MAX,
              "it takes the place of a tier");
static_assert(ACCOUNT_ROW_BYTES_MAX <= 304, "accounts are rewritten for every payment");
static_assert(CURRENCIES_MAX == UINT16_MAX, "a currency's number takes two bytes");

/* Where the fields of a currency stand. */
enum {
    CURRENCY_SCALE = 0,
    CURRENCY_CODE_SIZE = 1,
    CURRENCY_ZERO = 2, /* 6 bytes */
    CURRENCY_SEQ = 8,
    CURRENCY_TERM = 16,
    CURRENCY_TIME = 24,
    CURRENCY_DEBITS_POSTED = 32,
    CURRENCY_CREDITS_POSTED = 56,
    CURRENCY_DEBITS_HELD = 80,
    CURRENCY_CREDITS_HELD = 104,
    CURRENCY_ACCOUNTS = 128,
    TOTAL_BYTES = sizeof(struct u192)
};
static_assert(CURRENCY_ACCOUNTS + 8 == CURRENCY_ROW_FIXED_BYTES,
              "the fixed part is as long as its fields");

/* Where the fields of the position stand. */
enum {
    POSITION_INDEX = 0,
    POSITION_SEQ = 8,
    POSITION_TERM = 16,
    POSITION_TIME = 24,
    POSITION_DIGEST = 32,
    POSITION_ACCOUNTS = 64,
    POSITION_PAYMENTS = 72,
    POSITION_CURRENCIES = 80,
    POSITION_LEVEL = 84
};
static_assert(POSITION_LEVEL + 4 == POSITION_ROW_BYTES, "the row is as long as its fields");

/* The lower so many bytes of a counter: 8, 16 or 24. */
static uint8_t *counter_put(uint8_t *at, size_t bytes, struct u192 value)
{
    put_u64(at, value.words[0]);
    for (size_t i = 1; i < bytes / 8; i++) {
        put_u64(at + 8 * i, value.words[i]);
    }
    return at + bytes;
}

static struct u192 counter_get(const uint8_t **at, size_t bytes)
{
    struct u192 value = {.words = {get_u64(*at)}};
    for (size_t i = 1; i < bytes / 8; i++) {
        value.words[i] = get_u64(*at + 8 * i);
    }
    *at += bytes;
    return value;
}

static size_t levels_of(unsigned flags)
{
    return ROW_LEVELS_STEP * ((size_t)(flags >> ROW_LEVELS_SHIFT & ROW_TWO_BITS) + 1);
}

static size_t number_bytes(unsigned flags)
{
    return (flags & ROW_WIDE_NUMBERS) != 0 ? 8 : 4;
}

static size_t posted_bytes(unsigned flags)
{
    return 8 * ((size_t)(flags >> ROW_POSTED_SHIFT & ROW_TWO_BITS) + 1);
}

static size_t held_bytes(unsigned flags)
{
    return (flags & ROW_HELD) == 0 ? 0 : (flags & ROW_WIDE_HELD) != 0 ? 16 : 8;
}

/* Bytes of a row without its id. */
static size_t fixed_bytes(unsigned flags)
{
    const size_t changed = (size_t)((flags & ROW_CHANGED) != 0) + ((flags & ROW_METADATA) != 0);
    const size_t numbers = ACCOUNT_NUMBERS_COUNT + changed + levels_of(flags);
    return ACCOUNT_NUMBERS + number_bytes(flags) * numbers + 2 * posted_bytes(flags) +
           2 * held_bytes(flags) + ((flags & ROW_LIMIT) != 0 ? 16 : 0);
}

static unsigned posted_steps(const struct account *account)
{
    const struct u192 *debits = &account->debits_posted;
    const struct u192 *credits = &account->credits_posted;
    return (debits->words[2] | credits->words[2]) != 0   ? 2
           : (debits->words[1] | credits->words[1]) != 0 ? 1
                                                         : 0;
}

static unsigned flags_of(const struct account *account)
{
    const u128 held = account->debits_held | account->credits_held;
    uint64_t numbers = account->seq | account->term | account->entries_count |
                       account->changed_seq | account->metadata_seq;
    unsigned steps = 0;
    for (unsigned level = 0; level < HISTORY_LEVELS; level++) {
        numbers |= account->history_seq[level];
        if (account->history_seq[level] != 0) {
            steps = level / ROW_LEVELS_STEP;
        }
    }
    return (account->debit_normal ? ROW_DEBIT_NORMAL : 0U) |
           (account->overdraft_kind == OVERDRAFT_UNLIMITED ? ROW_UNLIMITED : 0U) |
           (account->overdraft_limit != 0 ? ROW_LIMIT : 0U) | (held != 0 ? ROW_HELD : 0U) |
           (numbers > UINT32_MAX ? ROW_WIDE_NUMBERS : 0U) |
           (account->changed_seq != 0 ? ROW_CHANGED : 0U) | steps << ROW_LEVELS_SHIFT |
           (unsigned)account->state << ROW_STATE_SHIFT | posted_steps(account) << ROW_POSTED_SHIFT |
           (held > UINT64_MAX ? ROW_WIDE_HELD : 0U) |
           (account->metadata_seq != 0 ? ROW_METADATA : 0U) |
           (account->tier_seq != 0 ? ROW_TIER
            : account->main != 0   ? ROW_EXPIRING | (account->unused != 0 ? ROW_LIMIT : 0U)
                                   : 0U);
}

static unsigned row_flags(struct text row)
{
    return get_u16((const uint8_t *)row.data + ACCOUNT_FLAGS);
}

/* Bytes after the id. */
static size_t suffix_bytes(struct text row, unsigned flags)
{
    if ((flags & (ROW_TIER | ROW_EXPIRING)) == 0) {
        return 0;
    }
    return (flags & ROW_TIER) == 0 ? ROW_EXPIRING_BYTES
                                   : ROW_TIER_FIXED_BYTES + (size_t)(uint8_t)row.data[row.size - 1];
}

struct text account_row_id(struct text row)
{
    const size_t fixed = fixed_bytes(row_flags(row));
    row.size -= suffix_bytes(row, row_flags(row));
    assert(row.size > fixed);
    return (struct text){.data = row.data + fixed, .size = row.size - fixed};
}

uint32_t account_row_currency(struct text row)
{
    return get_u16((const uint8_t *)row.data + ACCOUNT_CURRENCY);
}

static uint8_t *number_put(uint8_t *at, unsigned flags, uint64_t number)
{
    if ((flags & ROW_WIDE_NUMBERS) != 0) {
        put_u64(at, number);
    } else {
        put_u32(at, (uint32_t)number);
    }
    return at + number_bytes(flags);
}

static uint64_t number_get(const uint8_t **at, unsigned flags)
{
    const uint8_t *from = *at;
    *at += number_bytes(flags);
    return (flags & ROW_WIDE_NUMBERS) != 0 ? get_u64(from) : get_u32(from);
}

__attribute__((flatten)) size_t account_row_write(uint8_t row[ACCOUNT_ROW_BYTES_MAX],
                                                  const struct account *account)
{
    assert(account->id_size >= 1 && account->id_size <= ACCOUNT_ID_BYTES_MAX);
    assert(account->currency >= 1 && account->currency <= CURRENCIES_MAX);
    assert(account->overdraft_limit < STORED_AMOUNT_LIMIT);
    assert(account->state <= ACCOUNT_STATE_MAX);
    const unsigned flags = flags_of(account);
    put_u16(row + ACCOUNT_FLAGS, (uint16_t)flags);
    put_u16(row + ACCOUNT_CURRENCY, (uint16_t)account->currency);
    put_u64(row + ACCOUNT_TIME, (uint64_t)account->time_ns);
    uint8_t *at = number_put(row + ACCOUNT_NUMBERS, flags, account->seq);
    at = number_put(at, flags, account->term);
    at = number_put(at, flags, account->entries_count);
    at = (flags & ROW_CHANGED) != 0 ? number_put(at, flags, account->changed_seq) : at;
    at = (flags & ROW_METADATA) != 0 ? number_put(at, flags, account->metadata_seq) : at;
    for (size_t level = 0; level < levels_of(flags); level++) {
        at = number_put(at, flags, account->history_seq[level]);
    }
    at = counter_put(at, posted_bytes(flags), account->debits_posted);
    at = counter_put(at, posted_bytes(flags), account->credits_posted);
    if ((flags & ROW_HELD) != 0) {
        at = counter_put(at, held_bytes(flags), u192_of(account->debits_held));
        at = counter_put(at, held_bytes(flags), u192_of(account->credits_held));
    }
    if ((flags & ROW_LIMIT) != 0) {
        put_u128(at, account->main != 0 ? account->unused : account->overdraft_limit);
        at += 16;
    }
    memcpy(at, account->id, account->id_size);
    at += account->id_size;
    if ((flags & ROW_TIER) != 0) {
        put_u64(at, account->tier_seq);
        memcpy(at + 8, account->tier, account->tier_size);
        at += ROW_TIER_FIXED_BYTES + account->tier_size;
        at[-1] = account->tier_size;
        assert(account->main == 0);
    } else if ((flags & ROW_EXPIRING) != 0) {
        put_u64(at, account->main);
        put_u64(at + 8, account->expires_to);
        put_u64(at + 16, (uint64_t)account->expires_ns);
        put_u64(at + 24, (uint64_t)account->due_ns);
        at += ROW_EXPIRING_BYTES;
    }
    return (size_t)(at - row);
}

/* The counters behind the numbers, and the limit. */
static void amounts_decode(const uint8_t *at, unsigned flags, struct account *account)
{
    account->debits_posted = counter_get(&at, posted_bytes(flags));
    account->credits_posted = counter_get(&at, posted_bytes(flags));
    account->debits_held = 0;
    account->credits_held = 0;
    if ((flags & ROW_HELD) != 0) {
        account->debits_held = u192_low(counter_get(&at, held_bytes(flags)));
        account->credits_held = u192_low(counter_get(&at, held_bytes(flags)));
    }
    account->overdraft_limit = 0;
    if ((flags & ROW_LIMIT) != 0) {
        *((flags & ROW_EXPIRING) != 0 ? &account->unused : &account->overdraft_limit) =
            get_u128(at);
    }
}

__attribute__((flatten)) void account_row_decode(struct text row, uint64_t number,
                                                 struct account *account)
{
    const uint8_t *begin = (const uint8_t *)row.data;
    const unsigned flags = row_flags(row);
    const struct text id = account_row_id(row);
    assert(id.size >= 1 && id.size <= ACCOUNT_ID_BYTES_MAX);
    account->number = number;
    memcpy(account->id, id.data, id.size);
    account->id[id.size] = '\0';
    account->id_size = (uint8_t)id.size;
    account->tier_seq = 0;
    account->tier_size = 0;
    account->main = 0;
    if ((flags & ROW_TIER) != 0) {
        account->tier_seq = get_u64((const uint8_t *)id.data + id.size);
        account->tier_size = begin[row.size - 1];
        memcpy(account->tier, id.data + id.size + 8, account->tier_size);
    } else if ((flags & ROW_EXPIRING) != 0) {
        const uint8_t *terms = (const uint8_t *)id.data + id.size;
        account->main = get_u64(terms);
        account->expires_to = get_u64(terms + 8);
        account->expires_ns = (int64_t)get_u64(terms + 16);
        account->due_ns = (int64_t)get_u64(terms + 24);
        account->unused = 0;
    }
    account->debit_normal = (flags & ROW_DEBIT_NORMAL) != 0;
    account->overdraft_kind = (flags & ROW_UNLIMITED) != 0 ? OVERDRAFT_UNLIMITED : OVERDRAFT_LIMIT;
    account->state = flags >> ROW_STATE_SHIFT & ROW_TWO_BITS;
    account->currency = get_u16(begin + ACCOUNT_CURRENCY);
    account->time_ns = (int64_t)get_u64(begin + ACCOUNT_TIME);
    const uint8_t *at = begin + ACCOUNT_NUMBERS;
    account->seq = number_get(&at, flags);
    account->term = number_get(&at, flags);
    account->entries_count = number_get(&at, flags);
    account->changed_seq = (flags & ROW_CHANGED) != 0 ? number_get(&at, flags) : 0;
    account->metadata_seq = (flags & ROW_METADATA) != 0 ? number_get(&at, flags) : 0;
    const size_t levels = levels_of(flags);
    for (size_t level = 0; level < HISTORY_LEVELS; level++) {
        account->history_seq[level] = level < levels ? number_get(&at, flags) : 0;
    }
    amounts_decode(at, flags, account);
}

enum status account_row_read(struct text row, uint64_t number, struct account *account)
{
    assert(account != NULL && number > 0);
    if (row.size < ACCOUNT_NUMBERS) {
        return STATUS_CORRUPT;
    }
    const unsigned flags = row_flags(row);
    if ((flags >> ROW_LEVELS_SHIFT & ROW_TWO_BITS) > ROW_LEVELS_STEPS_MAX ||
        (flags >> ROW_POSTED_SHIFT & ROW_TWO_BITS) > ROW_POSTED_STEPS_MAX ||
        (flags >> ROW_STATE_SHIFT & ROW_TWO_BITS) > ACCOUNT_STATE_MAX ||
        row.size <= fixed_bytes(flags) + suffix_bytes(row, flags) ||
        suffix_bytes(row, flags) > ROW_TIER_FIXED_BYTES + TIER_BYTES_MAX ||
        !account_id_valid(account_row_id(row))) {
        return STATUS_CORRUPT;
    }
    struct account read;
    account_row_decode(row, number, &read);
    if (!balance_valid(account_posted(&read)) || read.debits_held >= BALANCE_LIMIT ||
        read.credits_held >= BALANCE_LIMIT || read.overdraft_limit >= STORED_AMOUNT_LIMIT ||
        read.currency < 1 || read.currency > CURRENCIES_MAX || flags_of(&read) != flags ||
        !tier_valid(account_tier(&read))) {
        return STATUS_CORRUPT;
    }
    *account = read;
    return STATUS_OK;
}

size_t currency_row_size(const struct currency *currency)
{
    const size_t code_size = strnlen(currency->code, sizeof(currency->code));
    assert(code_size >= 2 && code_size <= CURRENCY_CODE_BYTES_MAX);
    return CURRENCY_ROW_FIXED_BYTES + code_size;
}

void currency_row_write(uint8_t *at, const struct currency *currency)
{
    assert(currency->scale <= CURRENCY_SCALE_MAX);
    const size_t code_size = currency_row_size(currency) - CURRENCY_ROW_FIXED_BYTES;
    memset(at, 0, CURRENCY_SEQ);
    at[CURRENCY_SCALE] = currency->scale;
    at[CURRENCY_CODE_SIZE] = (uint8_t)code_size;
    put_u64(at + CURRENCY_SEQ, currency->seq);
    put_u64(at + CURRENCY_TERM, currency->term);
    put_u64(at + CURRENCY_TIME, (uint64_t)currency->time_ns);
    (void)counter_put(at + CURRENCY_DEBITS_POSTED, TOTAL_BYTES, currency->debits_posted);
    (void)counter_put(at + CURRENCY_CREDITS_POSTED, TOTAL_BYTES, currency->credits_posted);
    (void)counter_put(at + CURRENCY_DEBITS_HELD, TOTAL_BYTES, currency->debits_held);
    (void)counter_put(at + CURRENCY_CREDITS_HELD, TOTAL_BYTES, currency->credits_held);
    put_u64(at + CURRENCY_ACCOUNTS, currency->accounts_count);
    memcpy(at + CURRENCY_ROW_FIXED_BYTES, currency->code, code_size);
}

enum status currency_row_read(struct text row, uint32_t number, struct currency *currency)
{
    assert(currency != NULL && number > 0);
    const uint8_t *at = (const uint8_t *)row.data;
    if (row.size < CURRENCY_ROW_FIXED_BYTES || row.size > CURRENCY_ROW_BYTES_MAX ||
        row.size != CURRENCY_ROW_FIXED_BYTES + (size_t)at[CURRENCY_CODE_SIZE] ||
        at[CURRENCY_SCALE] > CURRENCY_SCALE_MAX) {
        return STATUS_CORRUPT;
    }
    for (size_t i = CURRENCY_ZERO; i < CURRENCY_SEQ; i++) {
        if (at[i] != 0) {
            return STATUS_CORRUPT;
        }
    }
    const struct text code = {.data = row.data + CURRENCY_ROW_FIXED_BYTES,
                              .size = at[CURRENCY_CODE_SIZE]};
    if (!currency_code_valid(code)) {
        return STATUS_CORRUPT;
    }
    const uint8_t *totals = at + CURRENCY_DEBITS_POSTED;
    struct currency read = {
        .number = number,
        .scale = at[CURRENCY_SCALE],
        .seq = get_u64(at + CURRENCY_SEQ),
        .term = get_u64(at + CURRENCY_TERM),
        .time_ns = (int64_t)get_u64(at + CURRENCY_TIME),
        .accounts_count = get_u64(at + CURRENCY_ACCOUNTS),
    };
    read.debits_posted = counter_get(&totals, TOTAL_BYTES);
    read.credits_posted = counter_get(&totals, TOTAL_BYTES);
    read.debits_held = counter_get(&totals, TOTAL_BYTES);
    read.credits_held = counter_get(&totals, TOTAL_BYTES);
    memcpy(read.code, code.data, code.size);
    *currency = read;
    return STATUS_OK;
}

void position_row_write(uint8_t at[POSITION_ROW_BYTES], const struct position *position)
{
    assert(position->seq <= SEQ_MAX);
    assert(position->level >= LEVEL_OLDEST && position->level <= LEVEL_NEWEST);
    put_u64(at + POSITION_INDEX, position->index);
    put_u64(at + POSITION_SEQ, position->seq);
    put_u64(at + POSITION_TERM, position->term);
    put_u64(at + POSITION_TIME, (uint64_t)position->time_ns);
    memcpy(at + POSITION_DIGEST, position->digest.bytes, DIGEST_BYTES);
    put_u64(at + POSITION_ACCOUNTS, position->accounts_count);
    put_u64(at + POSITION_PAYMENTS, position->payments_count);
    put_u32(at + POSITION_CURRENCIES, position->currencies_count);
    put_u32(at + POSITION_LEVEL, position->level);
}

enum status position_row_read(struct text row, struct position *position)
{
    assert(position != NULL);
    const uint8_t *at = (const uint8_t *)row.data;
    if (row.size != POSITION_ROW_BYTES || get_u32(at + POSITION_LEVEL) < LEVEL_OLDEST) {
        return STATUS_CORRUPT;
    }
    if (get_u32(at + POSITION_LEVEL) > LEVEL_NEWEST) {
        position->level = get_u32(at + POSITION_LEVEL);
        return STATUS_NEWER;
    }
    if (get_u64(at + POSITION_SEQ) > SEQ_MAX ||
        get_u32(at + POSITION_CURRENCIES) > CURRENCIES_MAX) {
        return STATUS_CORRUPT;
    }
    struct position read = {
        .level = get_u32(at + POSITION_LEVEL),
        .index = get_u64(at + POSITION_INDEX),
        .seq = get_u64(at + POSITION_SEQ),
        .term = get_u64(at + POSITION_TERM),
        .time_ns = (int64_t)get_u64(at + POSITION_TIME),
        .accounts_count = get_u64(at + POSITION_ACCOUNTS),
        .payments_count = get_u64(at + POSITION_PAYMENTS),
        .currencies_count = get_u32(at + POSITION_CURRENCIES),
    };
    memcpy(read.digest.bytes, at + POSITION_DIGEST, DIGEST_BYTES);
    *position = read;
    return STATUS_OK;
}
