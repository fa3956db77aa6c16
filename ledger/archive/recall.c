#include "ledger/archive/recall.h"

#include "ledger/engine/internal.h"
#include "ledger/model/record.h"
#include "ledger/read/read.h"

/* A request cannot say that its metadata is erased, so it is repeated without any. */
static void erased_drop(struct command *command)
{
    const struct text *metadata = command_metadata(command);
    if (metadata != NULL && metadata_is_erased(*metadata)) {
        command_metadata_set(command, NULL);
    }
}

void recall_if_seq_drop(struct command *command, uint64_t seq)
{
    if (command->kind == COMMAND_PERIOD_SET && command->period_set.if_seq > seq) {
        command->period_set.has_if_seq = false;
    }
}

enum status ledger_recall(struct ledger *ledger, uint64_t seq, recall_use use, void *data)
{
    struct store_txn *txn = NULL;
    enum status status = store_read_begin(ledger->store, &txn);
    if (status != STATUS_OK) {
        return status;
    }
    struct record record;
    struct command command;
    status = store_command(txn, seq, &record, &command);
    if (status == STATUS_OK) {
        status = recall_names(txn, &command);
    }
    if (status == STATUS_OK) {
        erased_drop(&command);
        use(data, &record.decision, &command);
    }
    store_read_end(txn);
    return status;
}

enum status ledger_recall_later(struct ledger *ledger, uint64_t seq, struct text bytes,
                                recall_use use, void *data)
{
    struct record record;
    struct command command;
    struct store_txn *txn = NULL;
    if (record_read_full(bytes, seq, &record, &command) != STATUS_OK) {
        return STATUS_CORRUPT;
    }
    if (command.kind == COMMAND_METADATA_ERASE &&
        command.metadata_erase.record > ledger->written.seq) {
        return STATUS_NOT_FOUND;
    }
    enum status status = store_read_begin(ledger->store, &txn);
    if (status != STATUS_OK) {
        return status;
    }
    uint64_t made = 0;
    status = command.kind == COMMAND_MANDATE_END || command.kind == COMMAND_RULE_END
                 ? store_value(txn, TABLE_GIVEN_IDS, command.rule_end.id, &made)
                 : command_named(txn, &command);
    if (status == STATUS_OK) {
        recall_if_seq_drop(&command, ledger->written.seq);
        erased_drop(&command);
        use(data, &record.decision, &command);
    }
    store_read_end(txn);
    return status;
}

enum status ledger_recall_hold(struct ledger *ledger, const struct uuid *id, uint64_t *seq,
                               enum payment_status *now, bool *changed)
{
    struct store_txn *txn = NULL;
    enum status status = store_read_begin(ledger->store, &txn);
    if (status != STATUS_OK) {
        return status;
    }
    struct payment_shown shown = {.outcome.status = PAYMENT_HELD};
    status = store_payment_seq(txn, id, seq);
    if (status == STATUS_OK) {
        status = read_payment(txn, *seq, &shown);
    }
    store_read_end(txn);
    *now = shown.outcome.status;
    *changed = shown.payment.has_end;
    return store_referred(status);
}

enum status ledger_recall_emptied(struct ledger *ledger, const struct payment *refund,
                                  bool *emptied)
{
    struct store_txn *txn = NULL;
    enum status status = store_read_begin(ledger->store, &txn);
    if (status != STATUS_OK) {
        return status;
    }
    uint64_t seq = 0;
    uint64_t original_seq = 0;
    struct record record;
    struct command original;
    struct followed followed;
    status = store_payment_seq(txn, &refund->id, &seq);
    status =
        status == STATUS_OK ? store_payment_seq(txn, &refund->original, &original_seq) : status;
    status = status == STATUS_OK ? store_command(txn, original_seq, &record, &original) : status;
    status = status == STATUS_OK ? store_followed(txn, original_seq, &followed) : status;
    if (status == STATUS_OK && payment_waited(followed.status)) {
        /* The refunds of an approved payment follow its last approval. */
        status = store_followed(txn, followed.newest_seq, &followed);
    }
    *emptied = status == STATUS_OK && followed.newest_seq == seq;
    for (uint32_t i = 0; *emptied && i < followed.legs_count; i++) {
        *emptied = followed.taken[i] == original.payment.legs[i].amount;
    }
    store_read_end(txn);
    return store_referred(status);
}
