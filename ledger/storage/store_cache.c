/*
 * Accounts and currencies of the write transaction in memory: what changes with every
 * payment is written to LMDB once for each commit, in the order of the keys, in the transaction
 * that also writes the position. A crash loses the whole of it, as before. Read transactions see
 * what was committed and know nothing of this.
 *
 * Only counters and histories may be newer here than in LMDB: a new account or currency is written
 * at once, and its name never changes. Accounts are held as their rows (store_held.h), which have a
 * quarter of the decoded size.
 */
#include "ledger/storage/store_internal.h"

#include "base/check.h"
#include "base/mutant.h"
#include "ledger/model/row.h"

#include <stdlib.h>
#include <string.h>

/* One for each number that there may be; a power of two. */
enum { CURRENCY_SLOTS = CURRENCIES_MAX + 1 };

static_assert(sizeof(struct currency) % 8 == 0, "values of the cache are aligned");

void store_cache_init(struct store *store, uint32_t accounts)
{
    assert(accounts <= ACCOUNTS_CACHED_MAX);
    store->slots_wanted = accounts == 0 ? 0 : ACCOUNTS_CACHED_MIN;
    while (store->slots_wanted < accounts) {
        store->slots_wanted *= 2;
    }
    held_init(store, HELD_ACCOUNTS, ACCOUNTS_CACHED_DEFAULT);
    held_init(store, HELD_PAYERS, ACCOUNTS_CACHED_DEFAULT);
    cache_init(&store->currencies, CURRENCY_SLOTS, sizeof(struct currency));
}

void store_cache_clear(struct store *store)
{
    held_clear(store, HELD_ACCOUNTS);
    if (!MUTANT("counters-outlive-abort")) {
        held_clear(store, HELD_PAYERS);
    }
    cache_clear(&store->currencies);
    store->changes_cached = false;
    memset(store->users, 0, sizeof(store->users));
    free(store->credits);
    store->credits = NULL;
    limit_copies_clear(&store->limits);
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

enum status store_cache_load(struct store_txn *txn)
{
    if (txn->store->changes_cached) {
        return STATUS_OK;
    }
    enum status status = held_load(txn, HELD_ACCOUNTS);
    status = status == STATUS_OK ? held_load(txn, HELD_PAYERS) : status;
    txn->store->changes_cached = status == STATUS_OK;
    return status;
}

enum status store_account(struct store_txn *txn, uint64_t number, struct account *account)
{
    assert(txn != NULL && account != NULL);
    const bool is_write = txn == &txn->store->write;
    const struct held_row *held =
        is_write ? cache_find(&txn->store->held[HELD_ACCOUNTS], number) : NULL;
    if (held != NULL) {
        account_row_decode(held_text(held), number, account);
        return STATUS_OK;
    }
    struct text stored = {0};
    const enum status status = store_account_stored(txn, number, account, &stored);
    return status == STATUS_OK && is_write ? held_keep(txn, HELD_ACCOUNTS, number, stored) : status;
}

enum status store_account_currency(struct store_txn *txn, uint64_t number, uint32_t *currency)
{
    const bool is_write = txn == &txn->store->write;
    const struct held_row *held =
        is_write ? cache_find(&txn->store->held[HELD_ACCOUNTS], number) : NULL;
    if (held != NULL) {
        *currency = account_row_currency(held_text(held));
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
    struct cache *cache = &txn->store->held[HELD_ACCOUNTS];
    if (is_write) {
        const uint64_t hint = cache_named(cache, id);
        const struct held_row *held = cache_find(cache, hint);
        if (held != NULL && text_equal(id, account_row_id(held_text(held)))) {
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
    const enum status status = held_put(txn, HELD_ACCOUNTS, account->number, row, !is_new);
    return status == STATUS_OK && is_new
               ? store_put(txn, TABLE_ACCOUNTS, store_number_key(&account->number), row, MDB_APPEND)
               : status;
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
    enum status written = held_write(txn, HELD_ACCOUNTS);
    written = written == STATUS_OK ? held_write(txn, HELD_PAYERS) : written;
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
    assert(store->held[HELD_ACCOUNTS].dirty_count + store->held[HELD_PAYERS].dirty_count == 0 &&
           store->currencies.dirty_count == 0);
    return STATUS_OK;
}

void store_warm_name(struct store_txn *txn, struct text id)
{
    cache_warm_name(&txn->store->held[HELD_ACCOUNTS], id);
}

uint64_t store_warm_number(struct store_txn *txn, struct text id)
{
    const uint64_t number = cache_named(&txn->store->held[HELD_ACCOUNTS], id);
    cache_warm_row(&txn->store->held[HELD_ACCOUNTS], number);
    return number;
}

void store_warm_account(struct store_txn *txn, uint64_t number)
{
    cache_warm_row(&txn->store->held[HELD_ACCOUNTS], number);
}
