/* account.sum: adds up the balances that the user sees, all at one seq, in the order of ids. */
#include "ledger/read/read_internal.h"

#include "base/crypto/crc32c.h"
#include "ledger/api/sum.h"

static enum status account_sum(struct run *run, const struct account *account, struct sum *sum)
{
    struct visit visit = {.posted = account_posted(account), .held = account_held(account)};
    const enum status status = run->query->effective
                                   ? run_effective_balance(run, account, &visit.posted)
                               : account->history_seq[0] > sum->seq
                                   ? past_at_seq(run->txn, account, sum->seq, &visit, &run->looked)
                                   : STATUS_OK;
    struct sum_side *side = &sum->sides[account->debit_normal ? 1 : 0];
    side->accounts++;
    side->posted = visit.posted < 0 ? u192_minus(side->posted, (u128)-visit.posted)
                                    : u192_plus(side->posted, (u128)visit.posted);
    side->held = u192_plus(side->held, visit.held);
    return status;
}

static enum status accounts_sum(struct run *run, const struct currency *currency, struct sum *sum)
{
    struct row_key last = {0};
    if (sum->last.size > 0) {
        row_key_set(&last, sum->last);
    }
    struct row_key id = last;
    uint64_t number = 0;
    enum status status = run_named_next(run, &id, &number);
    while (status == STATUS_OK && run->looked < LIST_RECORDS_MAX) {
        struct account account;
        status = store_referred(store_account(run->txn, number, &account));
        if (status == STATUS_OK && account.currency == currency->number &&
            account.seq <= sum->seq) {
            status = store_referred(account_sum(run, &account, sum));
        }
        run->looked++;
        last = id;
        status = status == STATUS_OK ? run_named_next(run, &id, &number) : status;
    }
    run->head.cursor = status == STATUS_OK ? 1 : 0;
    sum->last = row_key_text(&last);
    write_u8(run->answer, currency->scale);
    sum_write(run->answer, sum);
    sum->last = TEXT("");
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

enum status run_sum(struct run *run)
{
    const struct query *query = run->query;
    struct reader reader = reader_of(query->bytes.data, query->bytes.size);
    const struct text code = read_text(&reader, CURRENCY_CODE_BYTES_MAX);
    const uint32_t check = crc32c(
        crc32c(crc32c(0, query->bytes.data, 1 + code.size), query->account, query->account_size),
        &query->effective_before_ns, query->effective ? sizeof(int64_t) : 0);
    enum status status = run_past_begin(run, &query->to);
    struct sum sum = {.seq = run->head.seq, .check = check};
    if (reader_left(&reader) > 0 &&
        (!sum_read(&reader, &sum) || sum.check != check || sum.seq != run->head.seq)) {
        run->head.code = CODE_CURSOR_INVALID;
        return status;
    }
    uint64_t number = 0;
    struct currency currency;
    status = status == STATUS_OK ? store_currency_number(run->txn, code, &number) : status;
    if (status == STATUS_NOT_FOUND) {
        run->head.code = CODE_NOT_FOUND;
        return STATUS_OK;
    }
    if (status == STATUS_OK) {
        status = store_referred(store_currency(run->txn, (uint32_t)number, &currency));
    }
    return status == STATUS_OK ? accounts_sum(run, &currency, &sum) : status;
}
