/*
 * Queries about what was: accounts at a point, an account's payments within a span, statements. An
 * account's payments are linked from the newest to the oldest; where the oldest are wanted first, a
 * page's last one is looked up by the number of its entry, and the page is walked back from there.
 */
#include "ledger/read/read_internal.h"

#include "base/check.h"
#include "ledger/api/past_shown.h"
#include "ledger/dates/dates.h"
#include "ledger/model/record.h"
#include "ledger/read/read_wait.h"

/* Ledger time never goes back, so nothing can be added before a time that an entry has had. */
static bool point_reached(const struct run *run, const struct point *point)
{
    if (point->kind == POINT_TIME) {
        return point->time_ns <= run->position->time_ns || point->time_ns <= run->query->now_ns;
    }
    return point->kind == POINT_NOW || point->seq <= run->position->seq ||
           (run->query->live && point->seq <= tail_seq(run->tail));
}

enum status run_points_check(struct run *run)
{
    const struct query *query = run->query;
    bool to_reached = point_reached(run, &query->asked_to);
    enum status status = STATUS_OK;
    /* A cursor stays at the seq of its first page, even if the ledger has passed the point since.
     */
    if (to_reached && query->asked_to.kind != POINT_NOW && query->to.kind == POINT_SEQ) {
        uint64_t seq = 0;
        status = past_seq(run->txn, run->position, &query->asked_to, &seq);
        to_reached = seq <= query->to.seq;
    }
    /* Without `at`, a late payment can change a period until it is closed. */
    struct period_settings period = {0};
    const bool needs_close = query->effective && query->asked_to.kind == POINT_NOW;
    if (needs_close) {
        status = dates_period(run->txn, &period);
    }
    /* A time arrives by itself. A seq that does not exist is a mistake, such as a Unix time. */
    const bool to_fails = !to_reached && query->asked_to.kind == POINT_SEQ;
    const bool from_reached = query->has_after || point_reached(run, &query->from);
    const bool from_fails = !from_reached && query->from.kind == POINT_SEQ;
    if (needs_close && (period.closed_before_ns < query->effective_before_ns ||
                        (query->to.kind == POINT_SEQ && query->to.seq < period.changed_seq))) {
        run->head.unreached = UNREACHED_CLOSE;
    } else if (from_fails || (!from_reached && !to_fails)) {
        run->head.unreached = UNREACHED_FROM;
    } else if (!to_reached) {
        run->head.unreached = UNREACHED_TO;
    }
    if ((query->final || from_fails || to_fails) && run->head.unreached != UNREACHED_NONE) {
        run->head.code = CODE_POINT_NOT_REACHED;
        run->head.time_ns = query->now_ns > run->head.time_ns ? query->now_ns : run->head.time_ns;
    }
    return status;
}

enum status run_past_begin(struct run *run, const struct point *point)
{
    if (point->kind == POINT_NOW) {
        return STATUS_OK;
    }
    struct answer_head *head = &run->head;
    enum status status = past_seq(run->txn, run->position, point, &head->seq);
    if (status != STATUS_OK || head->seq == run->position->seq) {
        return status;
    }
    head->term = 0;
    head->time_ns = 0;
    if (head->seq > 0) {
        struct record record;
        status = store_referred(store_record(run->txn, head->seq, &record));
        if (status == STATUS_OK) {
            head->term = record.decision.term;
            head->time_ns = record.decision.time_ns;
        }
    }
    return status;
}

enum status run_past_cap(struct run *run, uint64_t seq)
{
    if (run->head.seq <= seq) {
        return STATUS_OK;
    }
    if (run->query->to.kind != POINT_NOW) {
        run->head.unreached = UNREACHED_TO;
        run->head.code = run->query->final ? CODE_POINT_NOT_REACHED : CODE_OK;
    }
    return run_past_begin(run, &(struct point){.kind = POINT_SEQ, .seq = seq});
}

enum status run_past_account_add(struct run *run, uint64_t number)
{
    struct account account;
    struct currency currency;
    struct visit visit = {0};
    enum status status = run_account_read(run, number, &account, &currency);
    if (status == STATUS_OK && account.seq > run->head.seq) {
        run->head.code = run->query->kind == QUERY_ACCOUNT_GET ? CODE_NOT_FOUND : run->head.code;
        return STATUS_OK;
    }
    if (status == STATUS_OK) {
        status = run->query->effective
                     ? run_effective_balance(run, &account, &visit.posted)
                     : past_at_seq(run->txn, &account, run->head.seq, &visit, &run->looked);
    }
    if (status != STATUS_OK) {
        return status;
    }
    const struct account_past past = {.id = {.data = account.id, .size = account.id_size},
                                      .currency = text_of(currency.code),
                                      .scale = currency.scale,
                                      .debit_normal = account.debit_normal,
                                      .effective = run->query->effective,
                                      .posted = visit.posted,
                                      .held = visit.held,
                                      .entries = visit.last,
                                      .seq = account.seq,
                                      .time_ns = account.time_ns};
    run_add(run, &(struct found){.kind = FOUND_ACCOUNT_PAST, .account_past = &past});
    return STATUS_OK;
}

/* ---- spans ---------------------------------------------------------------------------------- */

/* `from` becomes what an earlier page ended with. */
static enum status cursor_read(struct run *run, const struct span *span, struct visit *visit)
{
    const enum status status =
        past_visit(run->txn, span->account.number, run->query->cursor, visit);
    if (status == STATUS_NOT_FOUND || (status == STATUS_OK && visit->seq > span->to.seq)) {
        run->head.code = CODE_CURSOR_INVALID;
        return STATUS_OK;
    }
    return status;
}

/* The head becomes that of the state at the end of the span. */
static enum status span_read(struct run *run, struct span *span)
{
    const struct point *from = &run->query->from;
    uint64_t from_seq = 0;
    enum status status = run_past_begin(run, &run->query->to);
    if (status == STATUS_OK && from->kind != POINT_NOW) {
        status = past_seq(run->txn, run->position, from, &from_seq);
    }
    if (status == STATUS_OK) {
        status = past_at_seq(run->txn, &span->account, run->head.seq, &span->to, &run->looked);
    }
    if (status != STATUS_OK) {
        return status;
    }
    /* A span that ends before it begins is empty. */
    const uint64_t begin_seq = from_seq < run->head.seq ? from_seq : run->head.seq;
    span->from = (struct visit){0};
    return from_seq == 0
               ? STATUS_OK
               : past_at_seq(run->txn, &span->account, begin_seq, &span->from, &run->looked);
}

enum status run_payments_collect(struct run *run, const struct span *span, const struct visit *from,
                                 uint64_t seqs[LIST_ITEMS_MAX], uint32_t *count)
{
    *count = 0;
    if (from->last >= span->to.last) {
        return STATUS_OK;
    }
    struct visit visit;
    const uint64_t left = span->to.last - from->last;
    const uint64_t number = from->last + (left < run->query->limit ? left : run->query->limit);
    enum status status = past_at_entry(run->txn, &span->account, number, &visit, &run->looked);
    /* Each has an entry of its own at least, up to this number: there are no more than the limit.
     */
    while (status == STATUS_OK && visit.seq > from->seq) {
        if (*count == run->query->limit) {
            return STATUS_CORRUPT;
        }
        seqs[(*count)++] = visit.seq;
        if (visit.previous_seq <= from->seq) {
            break;
        }
        status =
            store_referred(past_visit(run->txn, span->account.number, visit.previous_seq, &visit));
        run->looked++; /* the limit bounds this walk, which cannot end early */
    }
    for (uint32_t i = 0; i < *count / 2; i++) {
        const uint64_t seq = seqs[i];
        seqs[i] = seqs[*count - 1 - i];
        seqs[*count - 1 - i] = seq;
    }
    return status;
}

/* Finds the account that the query names; false where there is none, which the head then says. */
static enum status span_account(struct run *run, struct account *account, bool *found)
{
    uint64_t number = 0;
    const enum status status = run_account(run, &number);
    *found = status == STATUS_OK && number != 0;
    if (status == STATUS_OK && number == 0) {
        run->head.code = CODE_NOT_FOUND;
    }
    return *found ? store_referred(store_account(run->txn, number, account)) : status;
}

/* ---- payments ------------------------------------------------------------------------------- */

/* A payment stands in the list once: where its wait has ended, not also where it began. For a
 * span that ends between the two it still waits, so that no page loses it. */
static enum status history_add(struct run *run, uint64_t seq)
{
    uint64_t now = seq;
    const enum status status = read_seq_now(run->txn, &now);
    run->looked += now == seq ? 0 : 1;
    if (status == STATUS_OK && now > run->head.seq) {
        return run_payment_then_add(run, seq);
    }
    return status == STATUS_OK && now == seq ? run_payment_add(run, seq) : status;
}

static enum status newest_first(struct run *run, const struct span *span)
{
    const uint64_t cursor = run->query->cursor;
    uint64_t listed = cursor;
    uint64_t next = span->to.seq;
    enum status status = STATUS_OK;
    struct visit visit;
    if (cursor != 0) {
        status = cursor_read(run, span, &visit);
        if (status != STATUS_OK || run->head.code != CODE_OK) {
            return status;
        }
        next = visit.previous_seq;
    }
    run->looked = 0; /* each page must advance, whatever finding its span has cost */
    while (status == STATUS_OK && next > span->from.seq && !run_full(run)) {
        listed = next;
        status = history_add(run, listed);
        if (status == STATUS_OK) {
            status = store_referred(past_visit(run->txn, span->account.number, listed, &visit));
        }
        if (status == STATUS_OK) {
            next = visit.previous_seq;
            run->looked += visit.cost - 1;
        }
    }
    run->head.cursor = next > span->from.seq ? listed : 0;
    return status;
}

/* Where a page of the oldest ones begins: behind the span's beginning, or an earlier page. */
static enum status page_begin(struct run *run, const struct span *span, struct visit *from)
{
    *from = span->from;
    return run->query->cursor == 0 ? STATUS_OK : cursor_read(run, span, from);
}

static enum status oldest_first(struct run *run, const struct span *span)
{
    uint64_t seqs[LIST_ITEMS_MAX];
    uint32_t count = 0;
    uint32_t listed = 0;
    struct visit from;
    enum status status = page_begin(run, span, &from);
    if (status == STATUS_OK && run->head.code == CODE_OK) {
        status = run_payments_collect(run, span, &from, seqs, &count);
    }
    run->looked = 0;
    while (status == STATUS_OK && listed < count && !run_full(run)) {
        status = history_add(run, seqs[listed]);
        listed++;
    }
    run->head.cursor = listed > 0 && seqs[listed - 1] < span->to.seq ? seqs[listed - 1] : 0;
    return status;
}

enum status run_payment_list(struct run *run)
{
    struct span span;
    bool found = false;
    enum status status = span_account(run, &span.account, &found);
    if (!found) {
        return status;
    }
    if (status == STATUS_OK) {
        status = span_read(run, &span);
    }
    if (status != STATUS_OK) {
        return status;
    }
    return run->query->oldest_first ? oldest_first(run, &span) : newest_first(run, &span);
}

/* ---- statements ----------------------------------------------------------------------------- */

/*
 * Adds up what a payment did to the account, told by the balances after its entries: so a line is
 * right whatever kind of payment it was. An entry that moved nothing, as a hold's, adds nothing.
 */
static enum status line_add_up(const struct account *account, const struct decision *decision,
                               i128 *posted, struct line_shown *line, uint64_t *counterpart)
{
    bool several = false;
    *counterpart = 0;
    for (uint32_t i = 0; i < decision->sides_count; i++) {
        const struct entry_side *side = &decision->sides[i];
        if (side->account != account->number || side->balance_after == *posted) {
            continue;
        }
        const bool is_debit = i % 2 == 0;
        const i128 change = side->balance_after - *posted;
        if ((change > 0) != (is_debit == account->debit_normal)) {
            return STATUS_CORRUPT;
        }
        if (is_debit) {
            line->debits += (u128)(change > 0 ? change : -change);
        } else {
            line->credits += (u128)(change > 0 ? change : -change);
        }
        *posted = side->balance_after;
        const uint64_t other = decision->sides[i ^ 1U].account;
        several = several || (*counterpart != 0 && *counterpart != other);
        *counterpart = other;
    }
    *counterpart = several ? 0 : *counterpart;
    return STATUS_OK;
}

/* Credit moves in all legs but the last, which is the main account's and can be 0. */
static void expiring_add_up(const struct account *account, const struct decision *decision,
                            const struct payment *payment, struct line_shown *line,
                            uint64_t *counterpart)
{
    const uint32_t main = payment_main_side(payment);
    if (!record_posts(payment, decision) ||
        payment_side(payment, main)->number != account->number) {
        return;
    }
    u128 *sum = main % 2 == 0 ? &line->expiring_debits : &line->expiring_credits;
    for (uint32_t i = 0; i + 1 < payment->legs_count; i++) {
        *sum += payment->legs[i].amount;
    }
    *counterpart = payment_side(payment, main ^ 1U)->number;
}

static struct metadata_shown metadata_of(const struct payment *payment)
{
    return payment->has_metadata
               ? (struct metadata_shown){payment->metadata, metadata_is_erased(payment->metadata)}
               : (struct metadata_shown){.erased = false};
}

/*
 * An original names the same accounts, so whoever sees the line sees the original too. Like
 * payment.get, this reads the record that ended a wait, because each record is erased separately.
 */
static enum status original_metadata_read(struct store_txn *txn, const struct payment *payment,
                                          struct metadata_shown *metadata)
{
    struct record record;
    struct command command;
    for (uint32_t i = 0; i < ORIGINALS_MAX && payment_follows(payment); i++) {
        uint64_t seq = 0;
        enum status status = store_payment_seq(txn, &payment->original, &seq);
        status = status == STATUS_OK ? read_seq_now(txn, &seq) : status;
        status = status == STATUS_OK ? store_command(txn, seq, &record, &command) : status;
        if (status != STATUS_OK || command.kind != COMMAND_PAYMENT) {
            return status == STATUS_OK ? STATUS_CORRUPT : store_referred(status);
        }
        payment = &command.payment;
        if (payment->has_metadata) {
            *metadata = metadata_of(payment);
            break;
        }
    }
    return STATUS_OK;
}

static bool line_moves(const struct line_shown *line)
{
    return (line->debits | line->credits | line->expiring_debits | line->expiring_credits) != 0;
}

enum status run_line_fill(struct run *run, const struct account *account,
                          const struct record *record, const struct payment *payment, i128 posted,
                          struct line_shown *line)
{
    uint64_t counterpart = 0;
    uint32_t ignored = 0;
    line->posted = posted;
    enum status status = line_add_up(account, &record->decision, &line->posted, line, &counterpart);
    line->with_expiring = run->query->with_expiring;
    if (line->with_expiring && payment->use_expiring) {
        expiring_add_up(account, &record->decision, payment, line, &counterpart);
    }
    if (status != STATUS_OK || !line_moves(line)) {
        return status;
    }
    line->seq = record->decision.seq;
    line->time_ns = record->decision.time_ns;
    line->payment = record->id;
    line->refund = payment->kind == KIND_REFUND;
    line->capture = payment->kind == KIND_CAPTURE;
    line->expiry = payment->kind == KIND_EXPIRY;
    line->original = payment->original;
    line->reference = payment->reference;
    status = read_original_reference(run->txn, payment, &line->original_reference);
    if (status == STATUS_OK && run->query->with_metadata) {
        line->metadata = metadata_of(payment);
        status = original_metadata_read(run->txn, payment, &line->original_metadata);
    }
    return status == STATUS_OK && counterpart != 0
               ? store_referred(
                     store_account_id(run->txn, counterpart, &line->counterpart, &ignored))
               : status;
}

void run_line_add(struct run *run, const struct line_shown *line)
{
    if (line_moves(line)) {
        run_add(run, &(struct found){.kind = FOUND_LINE, .line = line});
    }
}

/* *posted: the balance before the payment, then after it. */
static enum status line_add(struct run *run, const struct account *account, uint64_t seq,
                            i128 *posted)
{
    struct record record;
    struct command command;
    struct line_shown line = {0};
    enum status status = store_referred(store_command(run->txn, seq, &record, &command));
    if (status == STATUS_OK) {
        run->looked += past_cost(&record.decision);
        status = run_line_fill(run, account, &record, &command.payment, *posted, &line);
    }
    if (status == STATUS_OK) {
        *posted = line.posted;
        run_line_add(run, &line);
    }
    return status;
}

static enum status lines_add(struct run *run, const struct span *span, const struct visit *from)
{
    uint64_t seqs[LIST_ITEMS_MAX];
    uint32_t count = 0;
    uint32_t listed = 0;
    i128 posted = from->posted;
    enum status status = run_payments_collect(run, span, from, seqs, &count);
    run->looked = 0;
    while (status == STATUS_OK && listed < count && !run_full(run)) {
        status = line_add(run, &span->account, seqs[listed], &posted);
        listed++;
    }
    run->head.cursor = listed > 0 && seqs[listed - 1] < span->to.seq ? seqs[listed - 1] : 0;
    return status;
}

enum status run_visit_back(struct run *run, uint64_t account, struct visit *visit)
{
    const uint64_t seq = visit->previous_seq;
    *visit = (struct visit){0};
    return seq == 0 ? STATUS_OK : store_referred(past_visit(run->txn, account, seq, visit));
}

/* `shown` is the last payment of the previous page, if there is one. */
static enum status newest_lines_add(struct run *run, const struct span *span,
                                    const struct visit *shown)
{
    uint64_t listed = run->query->cursor;
    struct visit next = listed == 0 ? span->to : *shown;
    enum status status = listed == 0 ? STATUS_OK : run_visit_back(run, span->account.number, &next);
    run->looked = 0; /* each page must advance, whatever the balances have cost */
    while (status == STATUS_OK && next.seq > span->from.seq && !run_full(run)) {
        listed = next.seq;
        status = run_visit_back(run, span->account.number, &next);
        run->looked++;
        i128 posted = next.posted;
        status = status == STATUS_OK ? line_add(run, &span->account, listed, &posted) : status;
    }
    run->head.cursor = next.seq > span->from.seq ? listed : 0;
    return status;
}

enum status run_statement(struct run *run)
{
    struct span span;
    struct visit from;
    struct currency currency;
    bool found = false;
    enum status status = span_account(run, &span.account, &found);
    if (!found) {
        return status;
    }
    if (status == STATUS_OK) {
        status = store_referred(store_currency(run->txn, span.account.currency, &currency));
    }
    if (status != STATUS_OK) {
        return status;
    }
    struct statement_head head = {.id = {.data = span.account.id, .size = span.account.id_size},
                                  .currency = text_of(currency.code),
                                  .scale = currency.scale};
    if (run->query->effective) {
        return run_effective_statement(run, &span.account, &head);
    }
    status = span_read(run, &span);
    if (status == STATUS_OK) {
        status = page_begin(run, &span, &from);
    }
    if (status != STATUS_OK || run->head.code != CODE_OK) {
        return status;
    }
    head.opening = span.from.posted;
    head.closing = span.to.posted;
    run_add(run, &(struct found){.kind = FOUND_STATEMENT, .statement = &head});
    return run->query->newest_first ? newest_lines_add(run, &span, &from)
                                    : lines_add(run, &span, &from);
}
