/*
 * Finds the commands whose amounts are beyond the limit for new ones. Only an import of store
 * format 3 has such commands, and every node of its cluster has them from the start. The local
 * store therefore answers without a read barrier.
 */
#include "ledger/engine/internal.h"

#include "base/check.h"

static enum status seq_find(struct store_txn *txn, const struct command *command, uint64_t *seq)
{
    if (command->kind == COMMAND_PAYMENT) {
        return store_payment_seq(txn, &command->payment.id, seq);
    }
    uint64_t number = 0;
    struct account account;
    enum status status = store_account_number(txn, command->account_open.id, &number);
    if (status == STATUS_OK && (status = store_account(txn, number, &account)) == STATUS_OK) {
        *seq = account.seq;
    }
    return status;
}

static bool is_oversized(const struct command *command)
{
    if (command->kind == COMMAND_ACCOUNT_OPEN) {
        return command->account_open.overdraft.limit >= AMOUNT_LIMIT;
    }
    u128 all = 0;
    for (uint32_t i = 0; command->kind == COMMAND_PAYMENT && i < command->payment.legs_count; i++) {
        all |= command->payment.legs[i].amount;
    }
    return all >= AMOUNT_LIMIT;
}

bool ledger_has_oversized(struct ledger *ledger, const struct command *command)
{
    struct store_txn *txn = NULL;
    if ((command->kind != COMMAND_PAYMENT && command->kind != COMMAND_ACCOUNT_OPEN) ||
        store_read_begin(ledger->store, &txn) != STATUS_OK) {
        return false;
    }
    uint64_t seq = 0;
    struct record record;
    struct command stored;
    const bool found = seq_find(txn, command, &seq) == STATUS_OK &&
                       store_command(txn, seq, &record, &stored) == STATUS_OK &&
                       is_oversized(&stored);
    store_read_end(txn);
    return found;
}
