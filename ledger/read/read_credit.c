/* What accounts show of expiring credit, and the list of one main account's expiring accounts. */
#include "ledger/read/read_internal.h"

#include "ledger/rules/credit/credit_list.h"
#include "ledger/storage/store_parties.h"

static void id_copy(struct view *view, uint64_t number, struct own_name *id)
{
    struct account account;
    if (!state_account(view, number, &account)) {
        view_fail(view, STATUS_CORRUPT);
        return;
    }
    name_set(id, text_of(account.id));
}

void account_shown_credit(struct view *view, const struct account *account, int64_t time_ns,
                          struct account_shown *shown)
{
    struct command opening;
    struct credit_sum sum;
    if (account->main == 0) {
        shown->is_main = credit_sum_get(view, account->number, time_ns, &sum);
        shown->expiring = sum.room;
        shown->next_expiry_ns = sum.next_ns;
        return;
    }
    if (!state_command(view, account->seq, &opening) || opening.account_open.pays.size == 0) {
        view_fail(view, STATUS_CORRUPT);
        return;
    }
    name_set(&shown->pays, opening.account_open.pays);
    id_copy(view, account->main, &shown->main);
    id_copy(view, account->expires_to, &shown->expires_to);
    shown->expires_ns = account->expires_ns;
    shown->available = account_available_at(account, time_ns);
}

enum status run_credit_seen(struct run *run, uint64_t *number)
{
    const struct text id = {.data = run->query->account, .size = run->query->account_size};
    struct account account = {.main = 0};
    struct text main = TEXT("");
    uint32_t currency = 0;
    enum status status = store_account_number(run->txn, id, number);
    status =
        status == STATUS_OK ? store_referred(store_account(run->txn, *number, &account)) : status;
    if (status == STATUS_OK && account.main != 0) {
        status = store_referred(store_account_id(run->txn, account.main, &main, &currency));
    }
    *number = status == STATUS_OK && sight_account(run->viewer, main) ? *number : 0;
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* The seq of the next opening after *seq. STATUS_NOT_FOUND: there is none up to the run's state. */
static enum status opening_next(struct run *run, uint64_t main, uint64_t *seq)
{
    const struct party party = main_party(main);
    struct row_key key;
    struct store_row row;
    account_event_key(&key, &party, *seq);
    const enum status status = store_next(run->txn, TABLE_ACCOUNT_EVENTS, row_key_text(&key), &row);
    if (status != STATUS_OK) {
        return status;
    }
    *seq = key_seq(row.key);
    account_event_key(&key, &party, *seq);
    return text_equal(row.key, row_key_text(&key)) && *seq <= run->head.seq ? STATUS_OK
                                                                            : STATUS_NOT_FOUND;
}

static enum status opened_add(struct run *run, uint64_t seq)
{
    struct record record;
    struct command command;
    uint64_t number = 0;
    enum status status = store_command(run->txn, seq, &record, &command);
    status = status == STATUS_OK ? store_account_number(run->txn, command.account_open.id, &number)
                                 : status;
    return status == STATUS_OK ? run_account_show(run, number) : store_referred(status);
}

enum status run_credit_list(struct run *run)
{
    uint64_t main = 0;
    uint64_t next = run->query->cursor;
    uint64_t listed = 0;
    enum status status = run_account(run, &main);
    if (status != STATUS_OK || main == 0 || next > run->position->seq) {
        run->head.code = main == 0 ? CODE_NOT_FOUND : CODE_CURSOR_INVALID;
        return status;
    }
    status = opening_next(run, main, &next);
    while (status == STATUS_OK && !run_full(run)) {
        listed = next;
        status = opened_add(run, listed);
        status = status == STATUS_OK ? opening_next(run, main, &next) : status;
    }
    run->head.cursor = status == STATUS_OK ? listed : 0;
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}
