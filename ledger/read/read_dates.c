/*
 * Balances and statements by effective time. Both take the account's history, which is in ledger
 * time, and correct it with the rows of `account_dates`.
 */
#include "ledger/read/read_internal.h"

#include "base/mutant.h"
#include "ledger/dates/dates.h"

/* The last seq of the state whose ledger time is before the slot. */
static enum status slot_seq(struct run *run, uint32_t slot, uint64_t *seq)
{
    const struct point point = {.kind = POINT_TIME, .time_ns = slot * DATE_SLOT_NS};
    const enum status status = past_seq(run->txn, run->position, &point, seq);
    *seq = *seq < run->head.seq ? *seq : run->head.seq;
    return status;
}

/*
 * The balance after the payments up to `place`, in the order of effective slot and seq. *visit
 * becomes the account's last payment up to `ledger_seq`, which is the same place in ledger time.
 */
static enum status balance_at(struct run *run, const struct account *account,
                              struct date_place place, uint64_t ledger_seq, struct visit *visit,
                              i128 *posted)
{
    const uint64_t seq = MUTANT("dates-ignore-at") ? run->position->seq : run->head.seq;
    const struct date_key key = {account->number, 0, place.slot, place.seq};
    struct u192 moved = u192_of(0);
    struct u192 in_slot = u192_of(0);
    enum status status = past_at_seq(run->txn, account, ledger_seq, visit, &run->looked);
    if (status == STATUS_OK) {
        status = dates_before(run->txn, account->number, place.slot, seq, &moved, &run->looked);
    }
    if (status == STATUS_OK && place.seq > 0) {
        status = dates_sum(run->txn, &key, &in_slot);
    }
    moved = u192_sum(moved, in_slot);
    const struct u192 sum = u192_sum(u192_of_signed(visit->posted),
                                     account->debit_normal ? u192_negated(moved) : moved);
    *posted = (i128)u192_low(sum);
    if (!u192_equal(sum, u192_of_signed(*posted)) || !balance_valid(*posted)) {
        run->head.code = CODE_OVERFLOW;
        *posted = 0;
    }
    return status;
}

enum status run_effective_balance(struct run *run, const struct account *account, i128 *posted)
{
    const struct date_place end = {.slot = date_slot(run->query->effective_before_ns)};
    struct visit visit = {0};
    const enum status status =
        run->effective_seq == 0 ? slot_seq(run, end.slot, &run->effective_seq) : STATUS_OK;
    if (MUTANT("later-accounts-left-out") && account->seq > run->effective_seq) {
        *posted = 0;
        return status;
    }
    return status == STATUS_OK ? balance_at(run, account, end, run->effective_seq, &visit, posted)
                               : status;
}

/* ---- statements ---------------------------------------------------------------------------- */

/* Merges the account's history with its rows of tier 0. Both are ordered by slot, and then by seq.
 */
struct merge {
    struct span span; /* the part of the history that is not in `seqs` yet */
    uint64_t seqs[LIST_ITEMS_MAX];
    uint32_t count, taken;
    struct date_place history, row; /* the next of each; `end` if there is none */
    struct date_place end;
    i128 posted;
};

static bool place_before(struct date_place a, struct date_place b)
{
    return a.slot != b.slot ? a.slot < b.slot : a.seq < b.seq;
}

static enum status history_next(struct run *run, struct merge *merge)
{
    struct span *span = &merge->span;
    enum status status = STATUS_OK;
    if (merge->taken == merge->count) {
        merge->taken = 0;
        status = run_payments_collect(run, span, &span->from, merge->seqs, &merge->count);
        if (status == STATUS_OK && merge->count > 0) {
            status = store_referred(past_visit(run->txn, span->account.number,
                                               merge->seqs[merge->count - 1], &span->from));
        }
    }
    merge->history = merge->end;
    if (status == STATUS_OK && merge->count > 0) {
        int64_t time_ns = 0;
        merge->history.seq = merge->seqs[merge->taken++];
        status = past_time(run->txn, merge->history.seq, &time_ns);
        merge->history.slot = date_slot(time_ns);
    }
    return status;
}

/* Finds the row after merge->row. If that one is newer than the state, so is the rest of its slot.
 */
static enum status row_next(struct run *run, struct merge *merge)
{
    struct date_key key = {merge->span.account.number, 0, merge->row.slot,
                           merge->row.seq > run->head.seq ? UINT64_MAX : merge->row.seq};
    const enum status status = dates_next(run->txn, &key);
    run->looked++;
    merge->row = status == STATUS_OK && key.bucket < merge->end.slot
                     ? (struct date_place){key.bucket, key.seq}
                     : merge->end;
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* Adds the payment's line if this is its effective slot. */
static enum status place_examine(struct run *run, struct merge *merge, struct date_place place)
{
    const struct account *account = &merge->span.account;
    struct record record;
    struct command command;
    struct visit visit = {0};
    enum status status = store_referred(store_command(run->txn, place.seq, &record, &command));
    if (status != STATUS_OK || command.kind != COMMAND_PAYMENT) {
        return status == STATUS_OK ? STATUS_CORRUPT : status;
    }
    run->looked += past_cost(&record.decision);
    struct line_shown line = {.effective = true,
                              .effective_ns =
                                  payment_effective_ns(&command.payment, record.decision.time_ns)};
    if (date_slot(line.effective_ns) != place.slot && !MUTANT("moved-payment-twice")) {
        return STATUS_OK;
    }
    status = past_visit(run->txn, account->number, place.seq, &visit);
    status = status == STATUS_OK ? run_visit_back(run, account->number, &visit) : status;
    if (status == STATUS_OK) {
        status = run_line_fill(run, account, &record, &command.payment, visit.posted, &line);
    }
    if (status != STATUS_OK) {
        return store_referred(status);
    }
    const bool back = run->query->newest_first;
    const i128 change = line.posted - visit.posted;
    const i128 reached = merge->posted;
    if (__builtin_add_overflow(reached, back ? -change : change, &merge->posted) ||
        !balance_valid(merge->posted)) {
        run->head.code = CODE_OVERFLOW;
    }
    line.posted = back ? reached : merge->posted;
    run_line_add(run, &line);
    return STATUS_OK;
}

/* Adds the lines after `place`, and then the place at which the next page continues. */
static enum status lines_add(struct run *run, struct merge *merge, struct date_place place)
{
    merge->row = place;
    enum status status = history_next(run, merge);
    run->looked = 0; /* the balances may have used up the bound, and each page must advance */
    status = status == STATUS_OK ? row_next(run, merge) : status;
    while (status == STATUS_OK && run->head.code == CODE_OK) {
        const struct date_place next =
            place_before(merge->history, merge->row) ? merge->history : merge->row;
        run->head.cursor = place_before(next, merge->end) ? 1 : 0;
        if (run->head.cursor == 0 || run_full(run)) {
            break;
        }
        place = (struct date_place){next.slot, next.seq < run->head.seq ? next.seq : run->head.seq};
        status = next.seq == place.seq ? place_examine(run, merge, place) : STATUS_OK;
        if (status == STATUS_OK && !place_before(next, merge->history)) {
            status = history_next(run, merge);
        }
        if (status == STATUS_OK && !place_before(next, merge->row)) {
            status = row_next(run, merge);
        }
    }
    write_u32(run->answer, place.slot);
    write_u64(run->answer, place.seq);
    return status;
}

/* The last payment or row up to `place`, with seq 0 if there is none. A row can be too new. */
static enum status place_last(struct run *run, const struct span *span, struct date_place place,
                              struct date_place *last, bool *in_history)
{
    struct date_key key = {span->account.number, 0, place.slot, place.seq + 1};
    int64_t time_ns = 0;
    enum status status =
        span->from.seq == 0 ? STATUS_OK : past_time(run->txn, span->from.seq, &time_ns);
    status = status == STATUS_OK ? dates_previous(run->txn, &key) : status;
    run->looked++;
    const struct date_place history = {date_slot(time_ns), span->from.seq};
    const struct date_place row = {key.bucket, key.seq};
    *in_history = status != STATUS_OK || !place_before(history, row);
    *last = *in_history ? history : row;
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* As lines_add, but from `place` back to `begin`. span.from is the last payment up to `place`. */
static enum status newest_lines_add(struct run *run, struct merge *merge, struct date_place place,
                                    struct date_place begin)
{
    struct span *span = &merge->span;
    enum status status = STATUS_OK;
    run->looked = 0;
    while (status == STATUS_OK && run->head.code == CODE_OK) {
        struct date_place next;
        bool in_history = false;
        status = place_last(run, span, place, &next, &in_history);
        run->head.cursor = run->head.seq > 0 && place_before(begin, next) ? 1 : 0;
        if (status != STATUS_OK || run->head.cursor == 0 || run_full(run)) {
            break;
        }
        const bool known = next.seq <= run->head.seq;
        place = (struct date_place){next.slot, known ? next.seq - 1 : run->head.seq};
        status = known ? place_examine(run, merge, next) : STATUS_OK;
        if (status == STATUS_OK && in_history) {
            status = run_visit_back(run, span->account.number, &span->from);
        }
    }
    write_u32(run->answer, place.slot);
    write_u64(run->answer, place.seq);
    return status;
}

/* Sets the start of the history and the balance to those at a place. */
static enum status merge_seek(struct run *run, struct merge *merge, struct date_place place)
{
    uint64_t seq = 0;
    uint64_t slot_end_seq = 0;
    enum status status = slot_seq(run, place.slot, &seq);
    if (status == STATUS_OK && place.seq > seq) {
        status = slot_seq(run, place.slot + 1, &slot_end_seq);
        seq = place.seq < slot_end_seq ? place.seq : slot_end_seq;
    }
    return status == STATUS_OK ? balance_at(run, &merge->span.account, place, seq,
                                            &merge->span.from, &merge->posted)
                               : status;
}

enum status run_effective_statement(struct run *run, const struct account *account,
                                    struct statement_head *head)
{
    const struct query *query = run->query;
    const struct date_place begin = {.slot = date_slot(query->effective_from_ns)};
    const struct date_place cursor = {.slot = query->cursor_slot, .seq = query->cursor};
    struct merge merge = {.span.account = *account,
                          .end.slot = date_slot(query->effective_before_ns)};
    enum status status = run_past_begin(run, &query->to);
    if (query->cursor != 0 && (cursor.slot < begin.slot || cursor.slot >= merge.end.slot)) {
        run->head.code = CODE_CURSOR_INVALID;
        return status;
    }
    status = status == STATUS_OK ? merge_seek(run, &merge, merge.end) : status;
    merge.span.to = merge.span.from;
    head->closing = merge.posted;
    status = status == STATUS_OK ? merge_seek(run, &merge, begin) : status;
    head->opening = merge.posted;
    if (status == STATUS_OK && query->cursor != 0) {
        status = merge_seek(run, &merge, cursor);
    } else if (query->newest_first) {
        merge.span.from = merge.span.to;
        merge.posted = head->closing;
    }
    run_add(run, &(struct found){.kind = FOUND_STATEMENT, .statement = head});
    if (status == STATUS_OK && query->newest_first) {
        return newest_lines_add(run, &merge, query->cursor != 0 ? cursor : merge.end, begin);
    }
    return status == STATUS_OK ? lines_add(run, &merge, query->cursor != 0 ? cursor : begin)
                               : status;
}
