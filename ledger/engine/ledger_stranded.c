/* Finds the accounts whose expiry was refused. No table has them, so it reads all accounts. */
#include "ledger/engine/internal.h"

#include "ledger/rules/credit/credit_list.h"

static enum status search_continue(struct store_txn *txn, uint64_t accounts_count,
                                   uint32_t accounts_max, struct stranded_search *search)
{
    for (uint32_t i = 0; i < accounts_max && search->examined < accounts_count; i++) {
        struct account account;
        const enum status status = store_account(txn, ++search->examined, &account);
        if (status != STATUS_OK) {
            return status;
        }
        /* Only a refusal takes an account with free credit out of table `expiries`. */
        if (account.main != 0 && account.due_ns == 0 && credit_room(&account) > 0 &&
            (search->count++ == 0 || account.expires_ns >= search->account.expires_ns)) {
            search->account = account;
        }
    }
    search->done = search->examined >= accounts_count;
    return search->count > 0 ? store_account(txn, search->account.expires_to, &search->expires_to)
                             : STATUS_OK;
}

enum status ledger_stranded_search(struct ledger *ledger, uint32_t accounts_max,
                                   struct stranded_search *search)
{
    if (search->done && search->count == 0 &&
        atomic_load(&ledger->refused_expiry_seq) <= search->seq) {
        return STATUS_OK;
    }
    struct store_txn *txn = NULL;
    struct position position = {0};
    uint64_t mains = 0;
    enum status status = store_read_begin(ledger->store, &txn);
    status = status == STATUS_OK ? store_position(txn, &position) : status;
    status = status == STATUS_OK ? store_count(txn, TABLE_CREDITS, &mains) : status;
    if (status == STATUS_OK) {
        if (search->done || search->examined == 0) {
            *search = (struct stranded_search){.seq = position.seq};
        }
        status =
            search_continue(txn, mains > 0 ? position.accounts_count : 0, accounts_max, search);
    }
    store_read_end(txn);
    return status;
}
