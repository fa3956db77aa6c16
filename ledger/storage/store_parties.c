/* Writes the indexes by account. docs/internals/formats.md has the bytes of their keys. */
#include "ledger/storage/store_parties.h"

#include "base/check.h"
#include "base/mutant.h"
#include "ledger/storage/store_internal.h"

#include <endian.h>
#include <string.h>

static void key_add(struct row_key *key, const void *bytes, size_t size)
{
    assert(key->size + size <= sizeof(key->bytes));
    if (size > 0) {
        memcpy(key->bytes + key->size, bytes, size);
        key->size = (uint8_t)(key->size + size);
    }
}

static void key_add_number(struct row_key *key, uint64_t number)
{
    const uint64_t ordered = htobe64(number);
    key_add(key, &ordered, sizeof(ordered));
}

/* ---- events -------------------------------------------------------------------------------- */

void account_event_key(struct row_key *key, const struct party *party, uint64_t seq)
{
    key->size = 0;
    key_add(key, party->id.data, party->number == 0 ? party->id.size : 0);
    key_add(key, "", 1);
    key_add_number(key, party->number);
    key_add_number(key, seq);
}

uint64_t key_seq(struct text key)
{
    return key.size > 8 ? be64toh(get_u64((const uint8_t *)key.data + key.size - 8)) : 0;
}

uint32_t account_event_parties(const struct command *command, const struct decision *decision,
                               struct party parties[PARTIES_MAX + 1])
{
    /* With entries, the payment is in the history of each of its accounts. */
    const uint32_t count = decision->sides_count > 0 ? 0 : command_parties(command, parties);
    uint32_t kept = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct party party = parties[i];
        /* An account's row has the seq of its opening. */
        bool known = party.ref == NULL && decision->code == CODE_OK;
        for (uint32_t k = 0; k < kept && !known; k++) {
            known = parties[k].number == party.number &&
                    (party.number != 0 || text_equal(parties[k].id, party.id));
        }
        if (!known && (party.number != 0 || !MUTANT("unknown-party-not-indexed"))) {
            parties[kept++] = party;
        }
    }
    if (command->kind == COMMAND_ACCOUNT_OPEN && command->account_open.main.number != 0) {
        parties[kept++] = main_party(command->account_open.main.number);
    }
    const uint32_t type = event_type_of(decision, &command->payment);
    if (event_type_is_indexed(type)) {
        parties[kept++] = type_party(type, count + decision->sides_count > 0);
    }
    return kept;
}

void account_event_put(struct view *view, const struct party *party, uint64_t seq)
{
    struct row_key key;
    account_event_key(&key, party, seq);
    view_put(view, TABLE_ACCOUNT_EVENTS, row_key_text(&key), &seq);
}

void account_events_put(struct view *view, const struct command *command,
                        const struct decision *decision)
{
    struct party parties[PARTIES_MAX + 1];
    const uint32_t count = account_event_parties(command, decision, parties);
    for (uint32_t i = 0; i < count; i++) {
        account_event_put(view, &parties[i], decision->seq);
    }
}

enum status user_events_count(struct store_txn *txn, uint64_t *count)
{
    const struct text key = TEXT(USER_EVENTS_KEY);
    struct text row = {0};
    const enum status status = store_value(txn, TABLE_META, key, &row);
    if (status == STATUS_OK && row.size != sizeof(*count)) {
        return store_found_damage(txn, TABLE_META, key, "the row makes no sense");
    }
    *count = status == STATUS_OK ? get_u64((const uint8_t *)row.data) : 0;
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

static enum status user_events_count_one(struct store_txn *txn)
{
    uint64_t count = 0;
    const enum status status = user_events_count(txn, &count);
    count++;
    return status == STATUS_OK ? store_put(txn, TABLE_META, store_text_value(TEXT(USER_EVENTS_KEY)),
                                           key_of_number(&count), 0)
                               : status;
}

/* ---- holds and pending payments ------------------------------------------------------------ */

void account_due_key(struct row_key *key, bool pending, uint64_t account, struct text due)
{
    const uint8_t kind = pending ? 1 : 0;
    key->size = 0;
    key_add(key, &kind, 1);
    key_add_number(key, account);
    key_add(key, due.data, due.size);
}

uint32_t account_due_accounts(const struct decision *decision, uint64_t accounts[PARTIES_MAX + 1])
{
    uint32_t count = 0;
    if (decision->wait.status == PAYMENT_PENDING) {
        accounts[count++] = 0;
    }
    for (uint32_t i = 0; i < decision->sides_count; i++) {
        uint32_t at = 0;
        while (at < count && accounts[at] != decision->sides[i].account) {
            at++;
        }
        accounts[at] = decision->sides[i].account;
        count += at == count ? 1 : 0;
    }
    return count;
}

/* Puts or deletes the rows for a key of table `due`. STATUS_NOT_FOUND: its record is not there. */
static enum status due_index(struct store_txn *txn, struct text due, bool put)
{
    const uint64_t seq = key_seq(due);
    struct record record;
    uint64_t accounts[PARTIES_MAX + 1];
    enum status status = store_record(txn, seq, &record);
    const uint32_t count =
        status == STATUS_OK ? account_due_accounts(&record.decision, accounts) : 0;
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        struct row_key key;
        account_due_key(&key, record.decision.wait.status == PAYMENT_PENDING, accounts[i], due);
        const MDB_val name = store_text_value(row_key_text(&key));
        status = put ? store_put(txn, TABLE_ACCOUNT_DUE, name, key_of_number(&seq), MDB_NOOVERWRITE)
                     : store_delete(txn, TABLE_ACCOUNT_DUE, name);
        if (status == STATUS_NOT_FOUND) {
            return store_damaged(txn->store, TABLE_ACCOUNT_DUE, &name, "the row is missing");
        }
    }
    return status;
}

enum status parties_finish(struct store_txn *txn)
{
    struct store *store = txn->store;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < store->unindexed_count && status == STATUS_OK; i++) {
        status = due_index(txn, (struct text){store->unindexed[i], DUE_KEY_BYTES}, true);
        status = status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    store->unindexed_count = 0;
    return status;
}

/*
 * A row of `due` is indexed later, for two reasons. Its command has not yet written the record,
 * which has the accounts. And many holds end so soon that they need never be indexed.
 */
enum status parties_row_put(struct store_txn *txn, enum table table, struct text key)
{
    struct store *store = txn->store;
    enum status status = STATUS_OK;
    if (table == TABLE_DUE) {
        assert(key.size == DUE_KEY_BYTES);
        status = store->unindexed_count == DUE_UNINDEXED_MAX ? parties_finish(txn) : STATUS_OK;
        memcpy(store->unindexed[store->unindexed_count++], key.data, DUE_KEY_BYTES);
    } else if (table == TABLE_ACCOUNT_EVENTS && account_event_is_of_user(key)) {
        status = user_events_count_one(txn);
    }
    return status;
}

enum status parties_row_deleted(struct store_txn *txn, enum table table, struct text key)
{
    struct store *store = txn->store;
    if (table != TABLE_DUE) {
        return STATUS_OK;
    }
    assert(key.size == DUE_KEY_BYTES);
    for (uint32_t i = store->unindexed_count; i > 0; i--) {
        if (memcmp(store->unindexed[i - 1], key.data, DUE_KEY_BYTES) == 0) {
            memmove(store->unindexed[i - 1], store->unindexed[--store->unindexed_count],
                    DUE_KEY_BYTES);
            return STATUS_OK;
        }
    }
    const enum status status = due_index(txn, key, false);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}
