/*
 * The indexes by account: each record has its rows there, and each row has its record.
 */
#include "ledger/scrub/scrub_internal.h"

#include "ledger/read/user_events.h"

static enum status row_owned(struct scrub *scrub, const struct store_row *row, enum table table,
                             const struct row_key *key, const char *missing)
{
    struct store_row found;
    scrub_owns(scrub, table, scrub->record.decision.seq);
    return scrub_referred(scrub, row, store_row_at(scrub->txn, table, row_key_text(key), &found),
                          missing);
}

/* A user's accounts of that time decided whether there is a row, so only the total can be checked.
 */
static enum status user_row_count(struct scrub *scrub, struct party party, uint64_t seq)
{
    struct row_key key;
    struct store_row found;
    account_event_key(&key, &party, seq);
    const enum status status =
        store_row_at(scrub->txn, TABLE_ACCOUNT_EVENTS, row_key_text(&key), &found);
    if (status == STATUS_OK) {
        scrub_owns(scrub, TABLE_ACCOUNT_EVENTS, seq);
        scrub->unmatched.user_events -= seq <= scrub->begin.seq ? 1 : 0;
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

static enum status user_rows_count(struct scrub *scrub, const struct store_row *row, uint64_t seq)
{
    const struct command *command = &scrub->command;
    const struct decision *decision = &scrub->record.decision;
    if (command->kind == COMMAND_USER_UPDATE) {
        return user_row_count(
            scrub, user_party(USER_EVENTS_NARROWED, command->user_update.user.number), seq);
    }
    struct record_users users;
    enum status status = record_users_find(scrub->txn, command, decision, &users);
    status = scrub_referred(scrub, row, status, "a rule that it waited for is missing");
    for (uint32_t i = 0; i < users.count && status == STATUS_OK; i++) {
        status = user_row_count(scrub, user_event_party(decision, users.numbers[i]), seq);
    }
    return status;
}

enum status scrub_events_indexed(struct scrub *scrub, const struct store_row *row, uint64_t seq)
{
    struct party parties[PARTIES_MAX + 1];
    const uint32_t count = account_event_parties(&scrub->command, &scrub->record.decision, parties);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        struct row_key key;
        account_event_key(&key, &parties[i], seq);
        status = row_owned(scrub, row, TABLE_ACCOUNT_EVENTS, &key, "it is not in account_events");
    }
    return status == STATUS_OK ? user_rows_count(scrub, row, seq) : status;
}

enum status scrub_account_event(struct scrub *scrub, const struct store_row *row, const void *value)
{
    const uint64_t seq = *(const uint64_t *)value;
    enum status status = store_command(scrub->txn, seq, &scrub->record, &scrub->command);
    if (status != STATUS_OK || (account_event_is_of_user(row->key) && key_seq(row->key) == seq)) {
        return scrub_referred(scrub, row, status, "the record is missing");
    }
    struct party parties[PARTIES_MAX + 1];
    const uint32_t count = account_event_parties(&scrub->command, &scrub->record.decision, parties);
    for (uint32_t i = 0; i < count; i++) {
        struct row_key key;
        account_event_key(&key, &parties[i], seq);
        if (text_equal(row_key_text(&key), row->key)) {
            return STATUS_OK;
        }
    }
    return scrub_wrong(scrub, row, "the record does not belong under this account");
}

enum status scrub_due_indexed(struct scrub *scrub, const struct store_row *row, int64_t ends_ns)
{
    const struct decision *decision = &scrub->record.decision;
    uint8_t due[DUE_KEY_BYTES];
    uint64_t accounts[PARTIES_MAX + 1];
    const uint32_t count = account_due_accounts(decision, accounts);
    enum status status = STATUS_OK;
    due_key_write(due, ends_ns, decision->seq);
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        struct row_key key;
        account_due_key(&key, decision->wait.status == PAYMENT_PENDING, accounts[i],
                        (struct text){(const char *)due, sizeof(due)});
        status = row_owned(scrub, row, TABLE_ACCOUNT_DUE, &key, "it is not in account_due");
    }
    return status;
}

enum status scrub_account_due(struct scrub *scrub, const struct store_row *row, const void *value)
{
    if (row->key.size != ACCOUNT_DUE_PREFIX_BYTES + DUE_KEY_BYTES ||
        key_seq(row->key) != *(const uint64_t *)value) {
        return scrub_wrong(scrub, row, "the row makes no sense");
    }
    const struct text due = {row->key.data + ACCOUNT_DUE_PREFIX_BYTES, DUE_KEY_BYTES};
    struct store_row found;
    return scrub_referred(scrub, row, store_row_at(scrub->txn, TABLE_DUE, due, &found),
                          "the hold or pending payment is not in due");
}
