/*
 * Walks an account's history back to a moment: as far as a jump does not pass it, else to the
 * payment before.
 */
#include "ledger/read/past.h"

#include "base/check.h"
#include "base/mutant.h"
#include "ledger/model/history.h"
#include "ledger/model/record.h"

enum status past_time(struct store_txn *txn, uint64_t seq, int64_t *time_ns)
{
    struct text bytes = {0};
    struct text form;
    struct decision decision;
    const enum status status = store_referred(store_record_bytes(txn, seq, &bytes));
    if (status != STATUS_OK) {
        return status;
    }
    struct reader reader = reader_of(bytes.data, bytes.size);
    if (!record_head_read(&reader, seq, &decision, &form)) {
        return STATUS_CORRUPT;
    }
    *time_ns = decision.time_ns;
    return STATUS_OK;
}

enum status past_seq(struct store_txn *txn, const struct position *position,
                     const struct point *point, uint64_t *seq)
{
    if (point->kind != POINT_TIME) {
        const bool is_past = point->kind == POINT_SEQ && point->seq < position->seq;
        *seq = is_past ? point->seq : position->seq;
        return STATUS_OK;
    }
    uint64_t low = 0; /* its time is before the point; nothing is before all */
    uint64_t high = position->seq;
    while (low < high) {
        const uint64_t middle = high - (high - low) / 2;
        int64_t time_ns = 0;
        const enum status status = past_time(txn, middle, &time_ns);
        if (status != STATUS_OK) {
            return status;
        }
        if (time_ns < point->time_ns + (MUTANT("point-one-off") ? 1 : 0)) {
            low = middle;
        } else {
            high = middle - 1;
        }
    }
    *seq = low;
    return STATUS_OK;
}

enum status past_accounts(struct store_txn *txn, const struct position *position, uint64_t seq,
                          uint64_t *count)
{
    uint64_t low = 0;
    uint64_t high = seq < position->seq ? position->accounts_count : 0;
    if (high == 0) {
        *count = position->accounts_count; /* all that there are */
        return STATUS_OK;
    }
    while (low < high) {
        const uint64_t middle = high - (high - low) / 2;
        struct account account;
        const enum status status = store_referred(store_account(txn, middle, &account));
        if (status != STATUS_OK) {
            return status;
        }
        if (account.seq <= seq) {
            low = middle;
        } else {
            high = middle - 1;
        }
    }
    *count = low;
    return STATUS_OK;
}

/* Where a look-up goes to: the newest payment up to a seq, or the one with an entry. */
struct goal {
    uint64_t seq;
    uint64_t number; /* 0: by seq */
};

/* Whether an entry of that payment lies behind the goal, or is its very entry. */
static bool is_beyond(const struct goal *goal, uint64_t seq, uint64_t number)
{
    return goal->number != 0 ? number >= goal->number : seq > goal->seq;
}

static enum status visit_read(struct store_txn *txn, uint64_t account, uint64_t seq,
                              const struct goal *goal, struct visit *visit)
{
    struct record record;
    const enum status status = store_record(txn, seq, &record);
    if (status != STATUS_OK) {
        return status;
    }
    *visit = (struct visit){.seq = seq, .cost = past_cost(&record.decision)};
    for (uint32_t i = 0; i < record.decision.sides_count; i++) {
        const struct entry_side *side = &record.decision.sides[i];
        if (side->account != account) {
            continue;
        }
        if (visit->first == 0) {
            visit->first = side->number;
            visit->previous_seq = side->previous_seq;
            visit->far_seq = side->previous_seq;
        }
        visit->last = side->number;
        visit->posted = side->balance_after;
        visit->held = side->held_after;
        if (side->jump_seq != 0 && side->jump_seq < visit->far_seq &&
            is_beyond(goal, side->jump_seq, history_jump_number(side->number))) {
            visit->far_seq = side->jump_seq;
        }
    }
    if (visit->first == 0) {
        return STATUS_NOT_FOUND;
    }
    /* The walk always goes back, or it would not end in a damaged file. */
    return visit->previous_seq < seq && visit->far_seq < seq ? STATUS_OK : STATUS_CORRUPT;
}

enum status past_visit(struct store_txn *txn, uint64_t account, uint64_t seq, struct visit *visit)
{
    const struct goal goal = {.seq = seq};
    return visit_read(txn, account, seq, &goal, visit);
}

/* The oldest of the account's own marks that does not pass the goal; else its newest payment. */
static uint64_t nearest_mark(const struct account *account, const struct goal *goal)
{
    uint64_t seq = account->history_seq[0];
    uint64_t stride = 1;
    for (uint32_t level = 1; level < HISTORY_LEVELS; level++) {
        stride *= HISTORY_RADIX;
        const uint64_t mark = account->history_seq[level];
        if (mark != 0 && is_beyond(goal, mark, account->entries_count / stride * stride)) {
            seq = mark;
        }
    }
    return seq;
}

static enum status past_find(struct store_txn *txn, const struct account *account,
                             const struct goal *goal, struct visit *visit, uint32_t *looked)
{
    uint64_t seq = nearest_mark(account, goal);
    uint64_t later_seq = 0; /* no jump passes the goal, so the last step is to a neighbour */
    while (seq != 0) {
        const enum status status =
            store_referred(visit_read(txn, account->number, seq, goal, visit));
        if (status != STATUS_OK) {
            return status;
        }
        *looked += visit->cost;
        if (goal->number != 0 ? visit->first <= goal->number : seq <= goal->seq) {
            visit->next_seq = later_seq;
            return STATUS_OK;
        }
        later_seq = seq;
        seq = visit->far_seq;
    }
    *visit = (struct visit){.next_seq = later_seq};
    return STATUS_OK;
}

enum status past_at_seq(struct store_txn *txn, const struct account *account, uint64_t seq,
                        struct visit *visit, uint32_t *looked)
{
    const struct goal goal = {.seq = seq};
    return past_find(txn, account, &goal, visit, looked);
}

enum status past_at_entry(struct store_txn *txn, const struct account *account, uint64_t number,
                          struct visit *visit, uint32_t *looked)
{
    assert(number > 0 && number <= account->entries_count);
    const struct goal goal = {.number = number};
    const enum status status = past_find(txn, account, &goal, visit, looked);
    return status == STATUS_OK && visit->seq == 0 ? STATUS_CORRUPT : status;
}
