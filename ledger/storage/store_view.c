/*
 * The view of the store, for the rules. The first operating error stays in view->error; from then
 * on every function answers "absent" and writes nothing.
 */
#include "ledger/storage/store_internal.h"

#include "base/check.h"
#include "base/mutant.h"

#include <stdlib.h>
#include <string.h>

static struct store_txn *txn_of(struct view *view)
{
    return CONTAINER_OF(view, struct store_view, view)->txn;
}

/* True for success; absence is false without being an error. */
static bool succeeded(struct view *view, enum status status)
{
    if (status == STATUS_OK) {
        return true;
    }
    if (status != STATUS_NOT_FOUND) {
        view_fail(view, status);
    }
    return false;
}

/* The mutant "ids-forgotten" remembers payment ids only while the process runs. */
static uint64_t mutant_opened_seq = UINT64_MAX;

static enum status row_get(struct store_txn *txn, enum table table, struct text key, void *value)
{
    struct text row = {0};
    const enum status status = store_get(txn, table, store_text_value(key), &row);
    if (status != STATUS_OK) {
        return status;
    }
    if (table_kinds[table].value_bytes == 0) {
        *(struct text *)value = row;
        return STATUS_OK;
    }
    return table_kinds[table].decode(key, row, value) == STATUS_OK
               ? STATUS_OK
               : store_found_damage(txn, table, key, "the row makes no sense");
}

/* Each command by key asks for its user: his row is checked and decoded once, until it changes. */
static enum status user_get(struct store_txn *txn, uint64_t number, struct user *user)
{
    struct user *held =
        txn == &txn->store->write ? &txn->store->users[number % USERS_DECODED_MAX] : NULL;
    if (held != NULL && number != 0 && held->number == number) {
        *user = *held;
        return STATUS_OK;
    }
    const enum status status = row_get(txn, TABLE_USERS, key_of_number(&number), user);
    if (held != NULL && status == STATUS_OK) {
        *held = *user;
    }
    return status;
}

/* Accounts and currencies come from memory where they are there (store_cache.c). */
/* Without memory, or for a long row, there is no copy. */
static enum status credits_get(struct store_txn *txn, uint64_t main, struct text *row)
{
    struct store *store = txn->store;
    const bool is_write = txn == &store->write;
    if (is_write && store->credits == NULL) {
        store->credits = calloc(CREDITS_COPIES, sizeof(*store->credits));
    }
    struct credits_copy *copy =
        is_write && store->credits != NULL ? &store->credits[main % CREDITS_COPIES] : NULL;
    if (copy != NULL && copy->main == main && main != 0) {
        *row = (struct text){.data = copy->row, .size = copy->size};
        return STATUS_OK;
    }
    const enum status status = row_get(txn, TABLE_CREDITS, key_of_number(&main), row);
    if (status == STATUS_OK && copy != NULL && row->size <= sizeof(copy->row)) {
        copy->main = main;
        copy->size = (uint8_t)row->size;
        memcpy(copy->row, row->data, row->size);
    }
    return status;
}

enum status store_limit_get(struct store_txn *txn, enum table table, struct text key, void *value)
{
    struct limit_copies *copies = &txn->store->limits;
    const bool is_write = txn == &txn->store->write;
    enum status status = STATUS_OK;
    if (is_write && limit_copies_get(copies, table, key, value, &status)) {
        return status;
    }
    status = row_get(txn, table, key, value);
    if (is_write && (status == STATUS_OK || status == STATUS_NOT_FOUND)) {
        limit_copies_keep(copies, table, key, status == STATUS_OK ? value : NULL);
    }
    return status;
}

/* Most ids are new, so an absent one gets no copy, and a write has none to replace. */
static enum status id_get(struct store_txn *txn, struct text key, uint64_t *seq)
{
    struct limit_copies *copies = &txn->store->limits;
    const bool is_write = txn == &txn->store->write;
    enum status status = STATUS_OK;
    if (is_write && copies->maps[TABLE_PAYMENT_IDS].count > 0 &&
        limit_copies_get(copies, TABLE_PAYMENT_IDS, key, seq, &status)) {
        return status;
    }
    status = row_get(txn, TABLE_PAYMENT_IDS, key, seq);
    if (is_write && status == STATUS_OK) {
        limit_copies_keep(copies, TABLE_PAYMENT_IDS, key, seq);
    }
    return status;
}

enum status store_value(struct store_txn *txn, enum table table, struct text key, void *value)
{
    const uint64_t number = key.size == sizeof(number) ? get_u64((const uint8_t *)key.data) : 0;
    return table == TABLE_ACCOUNTS         ? store_account(txn, number, value)
           : table == TABLE_ACCOUNT_IDS    ? store_account_number(txn, key, value)
           : table == TABLE_PAYMENT_IDS    ? id_get(txn, key, value)
           : table == TABLE_USERS          ? user_get(txn, number, value)
           : table == TABLE_CREDITS        ? credits_get(txn, number, value)
           : table == TABLE_CURRENCIES     ? store_currency(txn, (uint32_t)number, value)
           : table == TABLE_CURRENCY_CODES ? store_currency_number(txn, key, value)
           : table == TABLE_COUNTERS       ? store_counter_get(txn, key, value)
           : table_is_copied(table)        ? store_limit_get(txn, table, key, value)
                                           : row_get(txn, table, key, value);
}

static bool store_view_get(struct view *view, enum table table, struct text key, void *value)
{
    assert(key_valid(table, key));
    if (view->error != STATUS_OK) {
        return false;
    }
    enum status status = store_value(txn_of(view), table, key, value);
    if (MUTANT("ids-forgotten") && table == TABLE_PAYMENT_IDS && status == STATUS_OK &&
        *(const uint64_t *)value <= mutant_opened_seq) {
        return false;
    }
    if (status == STATUS_NOT_FOUND && table_kinds[table].key == KEY_DENSE &&
        get_u64((const uint8_t *)key.data) - 1 < view->count[table]) {
        status = store_found_damage(txn_of(view), table, key, "a referenced row is missing");
    }
    return succeeded(view, status);
}

static enum status row_put(struct store_txn *txn, enum table table, struct text key,
                           const void *value, bool is_new)
{
    const struct table_kind *kind = &table_kinds[table];
    uint8_t bytes[ROW_BYTES_MAX];
    struct text row = {.data = (const char *)bytes};
    if (kind->value_bytes == 0) {
        row = *(const struct text *)value;
    } else {
        row.size = kind->encode(value, bytes);
    }
    if (table == TABLE_USERS) {
        txn->store->users[get_u64((const uint8_t *)key.data) % USERS_DECODED_MAX].number = 0;
    }
    if (table == TABLE_CREDITS && txn->store->credits != NULL) {
        txn->store->credits[get_u64((const uint8_t *)key.data) % CREDITS_COPIES].main = 0;
    }
    const bool at_end = is_new || (kind->once && kind->key == KEY_DENSE);
    const unsigned flags = at_end ? MDB_APPEND : kind->once ? MDB_NOOVERWRITE : 0;
    const enum status status =
        store_put(txn, table, store_text_value(key), row,
                  MUTANT("ids-forgotten") && table == TABLE_PAYMENT_IDS ? 0 : flags);
    if (table_is_copied(table) && status == STATUS_OK) {
        limit_copies_written(&txn->store->limits, table, key, row);
    }
    return status;
}

enum status store_limit_put(struct store_txn *txn, enum table table, struct text key,
                            const void *value)
{
    return row_put(txn, table, key, value, false);
}

static void store_view_put(struct view *view, enum table table, struct text key, const void *value)
{
    assert(key_valid(table, key));
    if (view->error != STATUS_OK) {
        return;
    }
    const bool is_new = table_kinds[table].key == KEY_DENSE &&
                        get_u64((const uint8_t *)key.data) > view->count[table];
    struct store_txn *txn = txn_of(view);
    const enum status status = table == TABLE_ACCOUNTS   ? store_account_put(txn, value, is_new)
                               : table == TABLE_COUNTERS ? store_counter_put(txn, key, value)
                               : table == TABLE_CURRENCIES
                                   ? store_currency_put(txn, value, is_new)
                                   : row_put(txn, table, key, value, is_new);
    if (succeeded(view, status) && succeeded(view, store_news_put(txn->store, table, key, value)) &&
        succeeded(view, parties_row_put(txn, table, key))) {
        view->count[table] = table_count_after(table, key, view->count[table]);
    }
}

static void store_view_erase(struct view *view, uint64_t seq, struct text erased)
{
    if (view->error == STATUS_OK) {
        view_fail(view, store_put(txn_of(view), TABLE_PAYMENTS, store_number_key(&seq), erased, 0));
    }
}

static void store_view_delete(struct view *view, enum table table, struct text key)
{
    assert(table_kinds[table].ordered && key_valid(table, key));
    if (view->error == STATUS_OK) {
        enum status status = store_delete(txn_of(view), table, store_text_value(key));
        if (status == STATUS_NOT_FOUND) {
            status = store_found_damage(txn_of(view), table, key, "the row is missing");
        }
        view->count[table] -= succeeded(view, status) ? 1 : 0;
        (void)succeeded(view, status == STATUS_OK ? parties_row_deleted(txn_of(view), table, key)
                                                  : status);
    }
}

static bool store_view_next(struct view *view, enum table table, struct row_key *key, void *value)
{
    assert(table_kinds[table].ordered);
    struct store_row row;
    if (view->error != STATUS_OK ||
        !succeeded(view, store_next(txn_of(view), table, row_key_text(key), &row))) {
        return false;
    }
    row_key_set(key, row.key);
    return succeeded(view, table_kinds[table].decode(row.key, row.value, value));
}

static uint32_t store_view_account_currency(struct view *view, uint64_t number)
{
    uint32_t currency = 0;
    return view->error == STATUS_OK &&
                   succeeded(view, store_account_currency(txn_of(view), number, &currency))
               ? currency
               : 0;
}

static struct rules *store_view_rules_copy(struct view *view)
{
    struct store_txn *txn = txn_of(view);
    return txn == &txn->store->write ? &txn->store->limits.rules : NULL;
}

static const struct view_functions store_view_functions = {.get = store_view_get,
                                                           .rules_copy = store_view_rules_copy,
                                                           .put = store_view_put,
                                                           .erase = store_view_erase,
                                                           .delete = store_view_delete,
                                                           .next = store_view_next,
                                                           .account_currency =
                                                               store_view_account_currency};

enum status store_view_init(struct store_view *view, struct store_txn *txn)
{
    assert(view != NULL && txn != NULL);
    *view = (struct store_view){.view = {.functions = &store_view_functions}, .txn = txn};
    buffer_init(&view->view.record, RECORD_BYTES_MAX);
    for (int i = 0; i < TABLE_COUNT; i++) {
        const enum table table = (enum table)i;
        uint64_t *count = &view->view.count[table];
        const enum status status = table_kinds[table].key == KEY_DENSE
                                       ? store_newest(txn, table, count)
                                       : store_count(txn, table, count);
        if (status != STATUS_OK) {
            return status;
        }
    }
    if (MUTANT("ids-forgotten") && mutant_opened_seq == UINT64_MAX) {
        mutant_opened_seq = view->view.count[TABLE_PAYMENTS];
    }
    return STATUS_OK;
}

void store_view_deinit(struct store_view *view)
{
    assert(view != NULL);
    buffer_deinit(&view->view.record);
}
