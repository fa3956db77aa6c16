/*
 * Reads and writes of single values. Every read checks what it finds: what has a right checksum and
 * makes no sense all the same is damage too, and stops the node rather than moving money.
 */
#include "ledger/storage/store_internal.h"

#include "base/check.h"
#include "ledger/model/record.h"
#include "ledger/model/reference.h"
#include "ledger/model/row.h"
#include "ledger/model/user_row.h"

#include <string.h>

enum status store_get_number(struct store_txn *txn, enum table table, MDB_val key, uint64_t *number)
{
    struct text value = {0};
    const enum status status = store_get(txn, table, key, &value);
    if (status != STATUS_OK) {
        return status;
    }
    if (value.size != sizeof(*number) || get_u64((const uint8_t *)value.data) == 0) {
        return store_damaged(txn->store, table, &key, "the row is not a number");
    }
    *number = get_u64((const uint8_t *)value.data);
    return STATUS_OK;
}

void store_draft_set(struct store_txn *txn, struct view *draft)
{
    txn->draft = draft;
}

static enum status draft_get(struct store_txn *txn, enum table table, struct text key, void *value)
{
    struct view *draft = txn->draft;
    txn->draft = NULL; /* what the draft lacks, it reads from this transaction */
    const bool found = view_get(draft, table, key, value);
    txn->draft = draft;
    return found ? STATUS_OK : draft->error != STATUS_OK ? draft->error : STATUS_NOT_FOUND;
}

enum status store_record_bytes(struct store_txn *txn, uint64_t seq, struct text *bytes)
{
    if (txn->draft != NULL) {
        return draft_get(txn, TABLE_PAYMENTS, key_of_number(&seq), bytes);
    }
    txn->records_read++;
    const enum status status = store_get(txn, TABLE_PAYMENTS, store_number_key(&seq), bytes);
    if (status == STATUS_OK && seq == txn->last_seq + 1 && txn->walk == NULL) {
        store_read_ahead(txn, bytes->data);
    }
    txn->last_seq = seq;
    return status;
}

uint64_t store_records_read(const struct store_txn *txn)
{
    return txn->records_read;
}

enum status store_record(struct store_txn *txn, uint64_t seq, struct record *record)
{
    struct command command;
    return store_command(txn, seq, record, &command);
}

enum status store_command(struct store_txn *txn, uint64_t seq, struct record *record,
                          struct command *command)
{
    assert(record != NULL && command != NULL);
    struct text bytes = {0};
    const enum status status = store_record_bytes(txn, seq, &bytes);
    if (status != STATUS_OK) {
        return status;
    }
    return record_read_full(bytes, seq, record, command) == STATUS_OK ? STATUS_OK : STATUS_CORRUPT;
}

enum status store_payment_seq(struct store_txn *txn, const struct uuid *id, uint64_t *seq)
{
    assert(id != NULL && seq != NULL);
    const struct text key = {.data = (const char *)id->bytes, .size = sizeof(id->bytes)};
    if (txn->draft != NULL) {
        return draft_get(txn, TABLE_PAYMENT_IDS, key, seq);
    }
    return store_get_number(txn, TABLE_PAYMENT_IDS, store_text_value(key), seq);
}

enum status store_reference_seq(struct store_txn *txn, struct text reference, uint64_t *seq)
{
    assert(reference.size >= 1 && reference.size <= REFERENCE_BYTES_MAX && seq != NULL);
    char room[REFERENCE_BYTES_MAX];
    const struct text key = reference_key(reference, room);
    return store_get_number(txn, TABLE_REFERENCES, store_text_value(key), seq);
}

enum status store_followed(struct store_txn *txn, uint64_t seq, struct followed *followed)
{
    struct text row = {0};
    const enum status status = txn->draft != NULL
                                   ? draft_get(txn, TABLE_FOLLOWED, key_of_number(&seq), &row)
                                   : store_get(txn, TABLE_FOLLOWED, store_number_key(&seq), &row);
    return status == STATUS_OK ? followed_row_read(row, followed) : status;
}

enum status store_due(struct store_txn *txn, int64_t ends_ns, uint64_t seq)
{
    uint8_t key[DUE_KEY_BYTES];
    struct text row = {0};
    due_key_write(key, ends_ns, seq);
    return store_get(
        txn, TABLE_DUE,
        store_text_value((struct text){.data = (const char *)key, .size = sizeof(key)}), &row);
}

enum status store_access(struct store_txn *txn, struct access_rules *rules)
{
    struct text row = {0};
    const enum status status = store_get(txn, TABLE_META, store_text_value(TEXT(ACCESS_KEY)), &row);
    *rules = (struct access_rules){.closed = false};
    return status == STATUS_OK          ? access_row_read(row, rules)
           : status == STATUS_NOT_FOUND ? STATUS_OK
                                        : status;
}

enum status store_account_stored(struct store_txn *txn, uint64_t number, struct account *account,
                                 struct text *row)
{
    if (number == 0) {
        return STATUS_NOT_FOUND;
    }
    const enum status status = store_get(txn, TABLE_ACCOUNTS, store_number_key(&number), row);
    return status == STATUS_OK ? account_row_read(*row, number, account) : status;
}

enum status store_account_entries(struct store_txn *txn, uint64_t number, uint64_t enough,
                                  uint64_t *entries)
{
    struct text row = {0};
    struct account account = {0};
    enum status status = store_get_plain(txn, TABLE_ACCOUNTS, store_number_key(&number), &row);
    if (status == STATUS_OK) {
        status = account_row_read(row, number, &account);
    }
    if (status == STATUS_OK && account.entries_count < enough) {
        status = store_account(txn, number, &account);
    }
    *entries = account.entries_count;
    return status;
}

enum status store_currency_stored(struct store_txn *txn, uint32_t number, struct currency *currency)
{
    if (number == 0) {
        return STATUS_NOT_FOUND;
    }
    const uint64_t key = number;
    struct text row = {0};
    const enum status status = store_get(txn, TABLE_CURRENCIES, store_number_key(&key), &row);
    return status == STATUS_OK ? currency_row_read(row, number, currency) : status;
}

enum status store_user_id(struct store_txn *txn, uint64_t number, struct text *id)
{
    struct text row = {0};
    struct user user;
    enum status status = store_get(txn, TABLE_USERS, store_number_key(&number), &row);
    if (status == STATUS_OK) {
        status = user_row_read(row, number, &user);
    }
    if (status == STATUS_OK) { /* it stands at the row's end */
        *id = (struct text){.data = row.data + row.size - user.id_size, .size = user.id_size};
    }
    return status;
}

enum status store_account_id(struct store_txn *txn, uint64_t number, struct text *id,
                             uint32_t *currency)
{
    assert(number > 0 && id != NULL && currency != NULL);
    struct text row = {0};
    /* Neither ever changes, so the change log is not needed. */
    enum status status = store_get_plain(txn, TABLE_ACCOUNTS, store_number_key(&number), &row);
    if (status != STATUS_OK) {
        return status;
    }
    struct account account;
    status = account_row_read(row, number, &account);
    if (status == STATUS_OK) {
        *id = account_row_id(row);
        *currency = account.currency;
    }
    return status;
}

enum status store_currency_code(struct store_txn *txn, uint32_t number, struct text *code)
{
    assert(number > 0 && code != NULL);
    const uint64_t key = number;
    struct text row = {0};
    enum status status = store_get(txn, TABLE_CURRENCIES, store_number_key(&key), &row);
    if (status != STATUS_OK) {
        return status;
    }
    struct currency currency;
    status = currency_row_read(row, number, &currency);
    if (status == STATUS_OK) {
        *code = (struct text){.data = row.data + CURRENCY_ROW_FIXED_BYTES,
                              .size = row.size - CURRENCY_ROW_FIXED_BYTES};
    }
    return status;
}

enum status store_digest(struct store_txn *txn, uint64_t seq, struct digest *digest)
{
    assert(digest != NULL);
    struct text value = {0};
    const enum status status = store_get(txn, TABLE_DIGESTS, store_number_key(&seq), &value);
    if (status != STATUS_OK) {
        return status;
    }
    if (value.size != sizeof(digest->bytes)) {
        return STATUS_CORRUPT;
    }
    memcpy(digest->bytes, value.data, sizeof(digest->bytes));
    return STATUS_OK;
}
