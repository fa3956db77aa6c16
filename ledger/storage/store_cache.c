/*
 * Accounts and currencies of the write transaction in memory: what changes with every
 * payment is written to LMDB once for each commit, in the order of the keys, in the transaction
 * that also writes the position. A crash loses the whole of it, as before. Read transactions see
 * what was committed and know nothing of this.
 *
 * Only counters and histories may be newer here than in LMDB: a new account or currency is written
 * at once, and its name never changes.
 *
 * A large ledger writes changed accounts to the change log (store_changes.h). The log mirrors
 * the slots of this cache. An account that is not here has its current row in the table, so the
 * writer reads the log only once, at its start.
 */
#include "ledger/storage/store_internal.h"

#include "base/check.h"
#include "base/mutant.h"
#include "base/system/memory.h"
#include "ledger/model/row.h"

#include <stdlib.h>
#include <string.h>

/*
 * An account as its row: a quarter of the decoded account's size, and what the commit writes. Rows
 * here were checked when they were read, or written here.
 */
enum { HELD_SLOT_BYTES = 128, HELD_INLINE_BYTES = 107 };

struct held_account {
    uint8_t *longer; /* own memory for a row that is longer than `bytes`; NULL: none yet */
    uint16_t size;
    uint16_t capacity; /* of `longer` */
    bool logged;       /* the change log has a row for this slot */
    uint8_t bytes[HELD_INLINE_BYTES];
};

/* One for each number that there may be; a power of two. */
enum { CURRENCY_SLOTS = CURRENCIES_MAX + 1 };

enum { WARM_ROWS = 32 }; /* prefetched at once by a commit */

enum { HELD_STEP_BYTES = 8 };

static_assert(CACHE_NUMBER_BYTES + sizeof(struct held_account) == HELD_SLOT_BYTES,
              "an account takes two cache lines");
static_assert(sizeof(struct currency) % 8 == 0, "values of the cache are aligned");

void store_cache_init(struct store *store, uint32_t accounts)
{
    assert(accounts <= ACCOUNTS_CACHED_MAX);
    store->slots_wanted = accounts == 0 ? 0 : ACCOUNTS_CACHED_MIN;
    while (store->slots_wanted < accounts) {
        store->slots_wanted *= 2;
    }
    cache_init(&store->accounts, ACCOUNTS_CACHED_DEFAULT, sizeof(struct held_account));
    cache_init(&store->currencies, CURRENCY_SLOTS, sizeof(struct currency));
}

void store_cache_clear(struct store *store)
{
    uint32_t at = 0;
    for (struct held_account *held = cache_next(&store->accounts, &at); held != NULL;
         held = cache_next(&store->accounts, &at)) {
        free(held->longer);
    }
    cache_clear(&store->accounts);
    cache_clear(&store->currencies);
    store->changes_cached = false;
    memset(store->users, 0, sizeof(store->users));
    free(store->credits);
    store->credits = NULL;
    limit_copies_clear(&store->limits);
}

static struct text row_of(const struct held_account *held)
{
    assert(held->size > 0);
    const uint8_t *bytes = held->size > HELD_INLINE_BYTES ? held->longer : held->bytes;
    return (struct text){.data = (const char *)bytes, .size = held->size};
}

static enum status account_write(struct store_txn *txn, uint64_t number, struct text row,
                                 unsigned flags)
{
    return store_put(txn, TABLE_ACCOUNTS, store_number_key(&number), row, flags);
}

static enum status currency_write(struct store_txn *txn, const struct currency *currency,
                                  unsigned flags)
{
    const uint64_t key = currency->number;
    uint8_t bytes[CURRENCY_ROW_BYTES_MAX];
    currency_row_write(bytes, currency);
    const struct text row = {.data = (const char *)bytes, .size = currency_row_size(currency)};
    return store_put(txn, TABLE_CURRENCIES, store_number_key(&key), row, flags);
}

static enum status account_hold(struct held_account *held, struct text row)
{
    const bool is_long = row.size > HELD_INLINE_BYTES;
    if (is_long && held->capacity < row.size) {
        const size_t capacity =
            (row.size + HELD_STEP_BYTES - 1) / HELD_STEP_BYTES * HELD_STEP_BYTES;
        uint8_t *bytes = realloc(held->longer, capacity);
        if (bytes == NULL) {
            held->size = 0; /* no row rather than another account's */
            return STATUS_NO_MEMORY;
        }
        held->longer = bytes;
        held->capacity = (uint16_t)capacity;
    }
    memcpy(is_long ? held->longer : held->bytes, row.data, row.size);
    held->size = (uint16_t)row.size;
    return STATUS_OK;
}

/* ---- the change log ------------------------------------------------------------------------ */

static enum status change_cache(struct store_txn *txn, uint64_t number, struct text row)
{
    struct account account;
    if (row.size > ACCOUNT_ROW_BYTES_MAX || account_row_read(row, number, &account) != STATUS_OK) {
        return store_found_damage(txn, TABLE_ACCOUNTS, key_of_number(&number),
                                  "its row in the change log is invalid");
    }
    const bool is_first = cache_find(&txn->store->accounts, number) == NULL;
    struct held_account *held = cache_place(&txn->store->accounts, number);
    if (held == NULL) {
        return STATUS_NO_MEMORY;
    }
    if (is_first) {
        cache_note_name(&txn->store->accounts, account_row_id(row), number);
    }
    held->logged = !MUTANT("fold-forgets-restart");
    return account_hold(held, row);
}

static enum status slice_fold(struct store_txn *txn, uint32_t slice)
{
    struct cache *cache = &txn->store->accounts;
    enum status status = STATUS_OK;
    const uint32_t first = slice * slice_slots(cache->slots_count);
    const uint32_t end = first + slice_slots(cache->slots_count);
    for (uint32_t slot = first; slot < end && slot < cache->slots_used && status == STATUS_OK;
         slot++) {
        void *value = NULL;
        const uint64_t number = cache_occupant(cache, slot + 1, &value);
        struct held_account *held = value;
        cache_warm_row(cache, slot + 1 + WARM_ROWS);
        if (held->logged) {
            status = account_write(txn, number, row_of(held), 0);
            held->logged = false;
            cache_set_dirty(cache, number, false);
        }
    }
    return status == STATUS_OK ? changes_drop(txn, slice) : status;
}

/* Folds the longest slices until at most so many blocks are left, and no slice is too long. */
static enum status log_shorten(struct store_txn *txn, uint64_t blocks_max)
{
    struct changes *changes = NULL;
    enum status status = changes_of(txn, &changes);
    while (status == STATUS_OK && changes->total > 0) {
        uint32_t longest = 0;
        for (uint32_t slice = 1; slice < CHANGES_SLICES; slice++) {
            longest = changes->blocks[slice] > changes->blocks[longest] ? slice : longest;
        }
        if (changes->total <= blocks_max && changes->blocks[longest] <= store_sizes.slice_blocks) {
            break;
        }
        status = slice_fold(txn, longest);
        if (status == STATUS_OK) {
            status = changes_finish(txn);
        }
    }
    return status;
}

static void slots_set(struct store *store, uint32_t slots)
{
    store_cache_clear(store);
    cache_init(&store->accounts, slots, sizeof(struct held_account));
}

/* A log fits only a cache of the size that wrote it, so a change of size folds it first. */
enum status store_cache_load(struct store_txn *txn)
{
    struct store *store = txn->store;
    struct changes *changes = NULL;
    if (store->changes_cached) {
        return STATUS_OK;
    }
    enum status status = changes_of(txn, &changes);
    if (status == STATUS_OK && changes->slots != 0) {
        slots_set(store, changes->slots);
    }
    for (uint32_t slice = 0; slice < CHANGES_SLICES && status == STATUS_OK; slice++) {
        status = changes_read(txn, slice, change_cache);
    }
    if (status == STATUS_OK && store->slots_wanted != 0 &&
        store->slots_wanted != store->accounts.slots_count) {
        status = log_shorten(txn, 0);
        slots_set(store, store->slots_wanted);
    }
    store->changes_cached = status == STATUS_OK;
    return status;
}

/* Prefetches the next changed rows from this slot on, and returns the slot after them. */
static uint32_t dirty_warm(struct store_txn *txn, uint32_t at)
{
    void *value = NULL;
    for (int i = 0; i < WARM_ROWS && cache_next_dirty(&txn->store->accounts, &at, &value) != 0;
         i++) {
        memory_warm(value, sizeof(struct held_account));
    }
    return at;
}

static enum status accounts_write(struct store_txn *txn)
{
    struct cache *cache = &txn->store->accounts;
    uint64_t count = 0;
    if (cache->dirty_count == 0) {
        return STATUS_OK;
    }
    enum status status = store_newest(txn, TABLE_ACCOUNTS, &count);
    const bool logs = count >= store_sizes.accounts_min;
    count = count < cache->slots_count ? count : cache->slots_count;
    if (status == STATUS_OK) {
        status = log_shorten(txn, logs ? count / store_sizes.accounts_per_block : 0);
    }
    void *value = NULL;
    uint32_t at = 0;
    uint32_t warmed = 0;
    for (uint64_t number = cache_next_dirty(cache, &at, &value); number != 0 && status == STATUS_OK;
         number = cache_next_dirty(cache, &at, &value)) {
        struct held_account *held = value;
        if (at > warmed) {
            warmed = dirty_warm(txn, at);
        }
        status = logs ? changes_append(txn, number, row_of(held))
                      : account_write(txn, number, row_of(held), 0);
        held->logged = logs;
        cache_set_dirty(cache, number, false);
    }
    return status == STATUS_OK && logs ? changes_finish(txn) : status;
}

/* ---- accounts and currencies --------------------------------------------------------------- */

/* The account that has this one's slot, if its row there is newer than the table's; 0: none. */
static uint64_t account_in_the_way(const struct cache *cache, uint64_t number, void **value)
{
    const uint64_t other = cache_occupant(cache, number, value);
    const struct held_account *held = *value;
    assert(other != number);
    return other != 0 && ((held->logged && !MUTANT("eviction-forgets-log")) ||
                          cache_is_dirty(cache, other))
               ? other
               : 0;
}

/* Puts the row in the account's place; the one that stood there is written where it must be. */
static enum status account_place(struct store_txn *txn, uint64_t number, struct text row)
{
    struct cache *cache = &txn->store->accounts;
    void *other = NULL;
    const uint64_t other_number = account_in_the_way(cache, number, &other);
    if (other_number != 0) {
        const enum status status = account_write(txn, other_number, row_of(other), 0);
        if (status != STATUS_OK) {
            return status;
        }
        cache_set_dirty(cache, other_number, false);
    }
    struct held_account *held = cache_place(cache, number);
    if (held == NULL) {
        return STATUS_NO_MEMORY;
    }
    /* Readers would go by the slot's last logged row, so the commit must log a newer one. */
    cache_set_dirty(cache, number, held->logged && !MUTANT("evicted-row-stays-logged"));
    cache_note_name(cache, account_row_id(row), number);
    return account_hold(held, row);
}

enum status store_account(struct store_txn *txn, uint64_t number, struct account *account)
{
    assert(txn != NULL && account != NULL);
    const bool is_write = txn == &txn->store->write;
    const struct held_account *held = is_write ? cache_find(&txn->store->accounts, number) : NULL;
    if (held != NULL) {
        account_row_decode(row_of(held), number, account);
        return STATUS_OK;
    }
    struct text stored = {0};
    const enum status status = store_account_stored(txn, number, account, &stored);
    /* A read evicts nothing that needs a write, because no commit may follow. */
    void *other = NULL;
    if (status != STATUS_OK || !is_write ||
        account_in_the_way(&txn->store->accounts, number, &other) != 0) {
        return status;
    }
    return account_place(txn, number, stored);
}

enum status store_account_currency(struct store_txn *txn, uint64_t number, uint32_t *currency)
{
    const bool is_write = txn == &txn->store->write;
    const struct held_account *held = is_write ? cache_find(&txn->store->accounts, number) : NULL;
    if (held != NULL) {
        *currency = account_row_currency(row_of(held));
        return STATUS_OK;
    }
    struct account account;
    const enum status status = store_account(txn, number, &account);
    if (status == STATUS_OK) {
        *currency = account.currency;
    }
    return status;
}

enum status store_account_number(struct store_txn *txn, struct text id, uint64_t *number)
{
    assert(number != NULL);
    const bool is_write = txn == &txn->store->write;
    struct cache *cache = &txn->store->accounts;
    if (is_write) {
        const uint64_t hint = cache_named(cache, id);
        const struct held_account *held = cache_find(cache, hint);
        if (held != NULL && text_equal(id, account_row_id(row_of(held)))) {
            *number = hint;
            return STATUS_OK;
        }
    }
    assert(account_id_valid(id)); /* an id that the cache knows is valid */
    const enum status status =
        store_get_number(txn, TABLE_ACCOUNT_IDS, store_text_value(id), number);
    if (status == STATUS_OK && is_write) {
        cache_note_name(cache, id, *number);
    }
    return status;
}

enum status store_account_put(struct store_txn *txn, const struct account *account, bool is_new)
{
    assert(txn == &txn->store->write && account->number > 0);
    assert(account->currency >= 1 && account->currency <= CURRENCIES_MAX);
    uint8_t bytes[ACCOUNT_ROW_BYTES_MAX];
    const size_t size = account_row_write(bytes, account);
    const struct text row = {.data = (const char *)bytes, .size = size};
    struct held_account *held = cache_find(&txn->store->accounts, account->number);
    enum status status =
        held != NULL ? account_hold(held, row) : account_place(txn, account->number, row);
    if (status != STATUS_OK) {
        return status;
    }
    if (!is_new) {
        cache_set_dirty(&txn->store->accounts, account->number, true);
        return STATUS_OK;
    }
    return account_write(txn, account->number, row, MDB_APPEND);
}

/* Every currency has a slot of its own: none is ever in another's way. */
static enum status currency_load(struct store_txn *txn, uint32_t number,
                                 const struct currency **currency)
{
    struct cache *cache = &txn->store->currencies;
    *currency = cache_find(cache, number);
    if (*currency != NULL) {
        return STATUS_OK;
    }
    struct currency read;
    const enum status status = store_currency_stored(txn, number, &read);
    if (status != STATUS_OK) {
        return status;
    }
    struct currency *place = cache_place(cache, number);
    if (place == NULL) {
        return STATUS_NO_MEMORY;
    }
    *place = read;
    *currency = place;
    return STATUS_OK;
}

enum status store_currency(struct store_txn *txn, uint32_t number, struct currency *currency)
{
    assert(txn != NULL && currency != NULL);
    if (txn != &txn->store->write || number > CURRENCIES_MAX) {
        return store_currency_stored(txn, number, currency);
    }
    const struct currency *held = NULL;
    const enum status status = currency_load(txn, number, &held);
    if (status == STATUS_OK) {
        assert(held->number == number);
        *currency = *held;
    }
    return status;
}

enum status store_currency_number(struct store_txn *txn, struct text code, uint64_t *number)
{
    assert(currency_code_valid(code) && number != NULL);
    const bool is_write = txn == &txn->store->write;
    struct cache *cache = &txn->store->currencies;
    if (is_write) {
        const uint64_t hint = cache_named(cache, code);
        const struct currency *held = cache_find(cache, hint);
        if (held != NULL && text_equal(code, text_of(held->code))) {
            *number = hint;
            return STATUS_OK;
        }
    }
    const enum status status =
        store_get_number(txn, TABLE_CURRENCY_CODES, store_text_value(code), number);
    if (status == STATUS_OK && *number > CURRENCIES_MAX) {
        return STATUS_CORRUPT;
    }
    if (status == STATUS_OK && is_write) {
        cache_note_name(cache, code, *number);
    }
    return status;
}

enum status store_currency_put(struct store_txn *txn, const struct currency *currency, bool is_new)
{
    assert(txn == &txn->store->write);
    assert(currency->number >= 1 && currency->number <= CURRENCIES_MAX);
    struct cache *cache = &txn->store->currencies;
    struct currency *place = cache_place(cache, currency->number);
    if (place == NULL) {
        return STATUS_NO_MEMORY;
    }
    *place = *currency;
    if (!is_new) {
        cache_set_dirty(cache, currency->number, true);
        return STATUS_OK;
    }
    return currency_write(txn, currency, MDB_APPEND);
}

enum status store_cache_write(struct store_txn *txn)
{
    assert(txn == &txn->store->write && txn->txn != NULL);
    struct store *store = txn->store;
    void *value = NULL;
    uint32_t at = 0;
    const enum status written = accounts_write(txn);
    if (written != STATUS_OK) {
        return written;
    }
    for (uint64_t number = cache_next_dirty(&store->currencies, &at, &value); number != 0;
         number = cache_next_dirty(&store->currencies, &at, &value)) {
        const enum status status = currency_write(txn, value, 0);
        if (status != STATUS_OK) {
            return status;
        }
        cache_set_dirty(&store->currencies, number, false);
    }
    assert(store->accounts.dirty_count == 0 && store->currencies.dirty_count == 0);
    return STATUS_OK;
}

void store_warm_name(struct store_txn *txn, struct text id)
{
    cache_warm_name(&txn->store->accounts, id);
}

uint64_t store_warm_number(struct store_txn *txn, struct text id)
{
    const uint64_t number = cache_named(&txn->store->accounts, id);
    cache_warm_row(&txn->store->accounts, number);
    return number;
}

void store_warm_account(struct store_txn *txn, uint64_t number)
{
    cache_warm_row(&txn->store->accounts, number);
}
