#include "tests/support/model_dates.h"

#include "ledger/api/past_shown.h"
#include "ledger/api/sum.h"
#include "tests/support/check.h"
#include "tests/support/found.h"
#include "tests/support/model_internal.h"

#include <string.h>

/* ---- rules --------------------------------------------------------------------------------- */

void model_run_period(struct model *model, const struct model_command *command, uint64_t term,
                      int64_t time_ns, struct model_outcome *outcome)
{
    const struct period_set *set = &command->period;
    struct period_settings *now = &model->period;
    const int64_t before_ns =
        set->has_closed_before ? set->closed_before_ns : now->closed_before_ns;
    const uint64_t window = set->has_window_seconds ? set->window_seconds : now->window_seconds;
    const uint64_t future = set->has_future_seconds ? set->future_seconds : now->future_seconds;
    const bool moves = set->has_zone && !text_equal(set->zone, text_of(now->zone));
    const bool was_dating = now->dated_from_ns != 0;
    const bool dates = set->has_date_expiries ? set->date_expiries : was_dating;
    const bool is_late =
        set->has_if_seq && (set->if_seq < now->changed_seq || set->if_seq > model->seq);
    if (before_ns == now->closed_before_ns && window == now->window_seconds &&
        future == now->future_seconds && !moves && dates == was_dating) {
        outcome->replayed = true;
    } else if (is_late || (before_ns < now->closed_before_ns && !set->has_if_seq)) {
        (void)model_refuse(outcome, CODE_CHANGED_MEANWHILE, FIELD_IF_SEQ, 0);
        outcome->original_seq = now->changed_seq;
    } else if (before_ns > time_ns) {
        (void)model_refuse(outcome, CODE_NOT_NOW, FIELD_CLOSED_BEFORE, 0);
    } else if (dates && before_ns > now->closed_before_ns &&
               model_due(model, before_ns) != MODEL_NONE) {
        (void)model_refuse(outcome, CODE_NOT_NOW, FIELD_DATE_EXPIRIES, 0);
    } else {
        model_begin(model, term, time_ns, outcome);
        struct period_settings next = {
            before_ns, window, outcome->seq, future, moves ? outcome->seq : now->zone_seq, ""};
        const struct text zone = moves ? set->zone : text_of(now->zone);
        memcpy(next.zone, zone.data, zone.size);
        next.dated_from_ns = !dates ? 0 : was_dating ? now->dated_from_ns : time_ns + 1;
        *now = next;
    }
    outcome->period = *now;
}

static bool posts(const struct model_payment *payment)
{
    return payment->hold_seconds == 0 && model_follower_posts(payment->follows);
}

static int64_t effective_ns(const struct model_payment *payment, int64_t time_ns)
{
    return payment->effective_at_ns != 0 ? payment->effective_at_ns : time_ns;
}

bool model_period_open(const struct model *model, const struct model_payment *payment,
                       struct model_outcome *outcome)
{
    const int64_t ahead_ns = effective_ns(payment, outcome->time_ns) - outcome->time_ns;
    if (posts(payment) && model->period.future_seconds > 0 &&
        ahead_ns > (int64_t)model->period.future_seconds * 1000000000) {
        return model_refuse(outcome, CODE_TOO_FAR_AHEAD, FIELD_EFFECTIVE_AT, 0);
    }
    return !posts(payment) ||
           effective_ns(payment, outcome->time_ns) >= model->period.closed_before_ns ||
           model_refuse(outcome, CODE_PERIOD_CLOSED, FIELD_EFFECTIVE_AT, 0);
}

bool model_window_allows(const struct model *model, const struct model_command *command,
                         struct model_outcome *outcome)
{
    const int64_t window_ns = (int64_t)model->period.window_seconds * 1000000000;
    const int64_t distance_ns = effective_ns(command->payment, outcome->time_ns) - outcome->time_ns;
    return window_ns == 0 || !posts(command->payment) || llabs(distance_ns) <= window_ns ||
           model_seen_by(model, command->sender) == UINT64_MAX ||
           model_refuse(outcome, CODE_NOT_ALLOWED, FIELD_EFFECTIVE_AT, 0);
}

/* ---- reports ------------------------------------------------------------------------------- */

struct expected_line {
    int64_t effective_ns;
    uint64_t seq;
    u128 debits, credits, expiring;
};

/* Balances are credits minus debits. The model's amounts keep them within 128 bits. */
struct expected {
    i128 balances[MODEL_ACCOUNTS];
    i128 opening;
    struct expected_line *lines;
    size_t count;
};

struct check {
    const struct model *model;
    struct ledger *ledger;
    const struct model_report *report;
    struct expected expected;
    struct buffer answer;
    struct answer_head head;
    uint64_t fingerprint;
};

u128 model_credit_moved(const struct model_posted *posted, int account)
{
    u128 sum = 0;
    bool is_main = false;
    for (uint32_t i = 0; posted->use_expiring && i < posted->legs_count; i++) {
        const struct model_leg *leg = &posted->legs[i];
        is_main = (posted->follows == FIELD_REFUND ? leg->credit : leg->debit) == account;
        sum += is_main ? 0 : leg->amount;
    }
    return is_main ? sum : 0;
}

/* The options follow from the report, so that a repeated report has the same lines. */
static bool has_option(const struct model_report *report, uint32_t bit)
{
    return ((report->limit + (uint32_t)report->account) >> bit & 1) != 0;
}

static int line_order(const void *left, const void *right)
{
    const struct expected_line *a = left;
    const struct expected_line *b = right;
    const int64_t quarters =
        a->effective_ns / MODEL_QUARTER_NS - b->effective_ns / MODEL_QUARTER_NS;
    return quarters != 0 ? (quarters < 0 ? -1 : 1) : a->seq < b->seq ? -1 : 1;
}

static void expect(const struct model *model, const struct model_report *report,
                   struct expected *expected)
{
    expected->lines = calloc(model->list_count + 1, sizeof(*expected->lines));
    assert_non_null(expected->lines);
    for (uint64_t i = 0; i < model->list_count; i++) {
        const struct model_posted *posted = &model->list[i];
        const struct model_record *record = &model->records[posted->id];
        struct expected_line line = {effective_ns(record->payment, record->outcome.time_ns),
                                     record->outcome.seq};
        if (!posts(record->payment) || line.seq > report->seq ||
            line.effective_ns >= report->before_ns) {
            continue;
        }
        for (uint32_t k = 0; k < posted->legs_count; k++) {
            const struct model_leg *leg = &posted->legs[k];
            expected->balances[leg->debit] -= (i128)leg->amount;
            expected->balances[leg->credit] += (i128)leg->amount;
            line.debits += leg->debit == report->account ? leg->amount : 0;
            line.credits += leg->credit == report->account ? leg->amount : 0;
        }
        line.expiring = has_option(report, 0) ? model_credit_moved(posted, report->account) : 0;
        if (line.effective_ns < report->from_ns) {
            expected->opening += (i128)line.credits - (i128)line.debits;
        } else if (line.debits != 0 || line.credits != 0 || line.expiring != 0) {
            expected->lines[expected->count++] = line;
        }
    }
    qsort(expected->lines, expected->count, sizeof(*expected->lines), line_order);
}

static struct query query_of(const struct check *check, enum query_kind kind, int account)
{
    const struct text id = text_of(account == MODEL_NONE ? "" : model_account_name(account));
    struct query query = {.kind = kind,
                          .limit = check->report->limit,
                          .to = {.kind = POINT_SEQ, .seq = check->report->seq},
                          .effective = true,
                          .effective_from_ns = check->report->from_ns,
                          .effective_before_ns = check->report->before_ns,
                          .account_size = (uint8_t)id.size};
    memcpy(query.account, id.data, id.size);
    return query;
}

static struct reader scan(struct check *check, const struct query *query)
{
    buffer_clear(&check->answer);
    check_ok(found_scan(check->ledger, query, &check->answer));
    struct reader reader = reader_of(check->answer.data, check->answer.size);
    check_ok(answer_head_read(&reader, &check->head));
    return reader;
}

static bool exists(const struct check *check, int account)
{
    const struct model_account *one = &check->model->books.accounts[account];
    return one->exists && one->seq <= check->report->seq;
}

static i128 on_side(const struct check *check, int account, i128 balance)
{
    return check->model->books.accounts[account].debit_normal ? -balance : balance;
}

static const char *balance_fault(struct check *check, int account)
{
    const i128 wanted = on_side(check, account, check->expected.balances[account]);
    const struct query query = query_of(check, QUERY_ACCOUNT_GET, account);
    struct reader reader = scan(check, &query);
    struct account_past past;
    const enum code code = !exists(check, account) ? CODE_NOT_FOUND
                           : balance_valid(wanted) ? CODE_OK
                                                   : CODE_OVERFLOW;
    if (check->head.code != code || code != CODE_OK) {
        return check->head.code == code ? NULL : "a balance has another code";
    }
    found_account_past(&reader, &past);
    check->fingerprint += (uint64_t)past.posted * (uint64_t)(2 * account + 1);
    return past.posted == wanted ? NULL : "a balance differs";
}

/* The credit-normal accounts of a currency add up to the same as the debit-normal ones. */
static const char *trial_balance_fault(struct check *check, int currency)
{
    struct buffer bytes;
    struct sum sum = {0};
    struct query query = query_of(check, QUERY_SUM, MODEL_NONE);
    buffer_init(&bytes, 2 * SUM_BYTES_MAX);
    write_text(&bytes, text_of(model_currency_name(currency)));
    const size_t size = bytes.size;
    do {
        query.bytes = (struct text){(const char *)bytes.data, bytes.size};
        struct reader reader = scan(check, &query);
        if (check->head.code == CODE_OK) {
            (void)read_u8(&reader);
            assert_true(sum_read(&reader, &sum));
            buffer_truncate(&bytes, size);
            sum_write(&bytes, &sum);
        }
    } while (check->head.code == CODE_OK && check->head.cursor != 0);
    buffer_deinit(&bytes);
    uint64_t accounts = 0;
    bool fits = true;
    for (int i = 0; i < MODEL_ACCOUNTS; i++) {
        if (exists(check, i) && check->model->books.accounts[i].currency == currency) {
            accounts++;
            fits = fits && balance_valid(check->expected.balances[i]);
        }
    }
    const bool right = !fits ? check->head.code == CODE_OVERFLOW
                             : sum.sides[0].accounts + sum.sides[1].accounts == accounts &&
                                   u192_equal(sum.sides[0].posted, sum.sides[1].posted);
    return right ? NULL : "a trial balance does not add up";
}

static bool statement_fits(const struct check *check)
{
    i128 balance = check->expected.opening;
    bool fits = balance_valid(balance);
    for (size_t i = 0; i < check->expected.count; i++) {
        balance += (i128)check->expected.lines[i].credits - (i128)check->expected.lines[i].debits;
        fits = fits && balance_valid(balance);
    }
    return fits;
}

static const char *statement_fault(struct check *check, int account)
{
    const struct expected *expected = &check->expected;
    struct query query = query_of(check, QUERY_STATEMENT, account);
    const bool back = has_option(check->report, 1);
    query.newest_first = back;
    query.with_expiring = has_option(check->report, 0);
    i128 balance = back ? expected->balances[account] : expected->opening;
    size_t at = 0;
    do {
        struct statement_head statement;
        struct reader reader = scan(check, &query);
        if (check->head.code != CODE_OK) {
            return check->head.code == CODE_OVERFLOW && !statement_fits(check)
                       ? NULL
                       : "a statement fails";
        }
        found_statement(&reader, &statement);
        if (statement.opening != on_side(check, account, expected->opening) ||
            statement.closing != on_side(check, account, expected->balances[account])) {
            return "the opening or closing balance differs";
        }
        for (uint32_t i = 0; i < check->head.count; i++, at++) {
            struct line_shown line;
            const struct expected_line *wanted =
                &expected->lines[back && at < expected->count ? expected->count - 1 - at : at];
            found_line(&reader, &line);
            const i128 change = (i128)wanted->credits - (i128)wanted->debits;
            const i128 after = back ? balance : balance + change;
            balance += back ? -change : change;
            check->fingerprint = check->fingerprint * 31 + line.seq;
            if (at == expected->count || line.seq != wanted->seq ||
                line.effective_ns != wanted->effective_ns || line.debits != wanted->debits ||
                line.credits != wanted->credits ||
                line.expiring_debits + line.expiring_credits != wanted->expiring ||
                line.posted != on_side(check, account, after)) {
                return "a line differs";
            }
        }
        query.cursor_slot = read_u32(&reader);
        query.cursor = read_u64(&reader);
    } while (check->head.cursor != 0);
    return at == expected->count ? NULL : "a line is missing";
}

const char *model_report_fault(const struct model *model, struct ledger *ledger,
                               const struct model_report *report, uint64_t *fingerprint)
{
    struct check check = {.model = model, .ledger = ledger, .report = report};
    const char *fault = NULL;
    buffer_init(&check.answer, ANSWER_BYTES_MAX);
    expect(model, report, &check.expected);
    for (int i = 0; i < MODEL_ACCOUNTS && fault == NULL; i++) {
        fault = balance_fault(&check, i);
    }
    for (int i = 0; i < MODEL_CURRENCIES && fault == NULL; i++) {
        fault = trial_balance_fault(&check, i);
    }
    if (fault == NULL && exists(&check, report->account)) {
        fault = statement_fault(&check, report->account);
    }
    free(check.expected.lines);
    buffer_deinit(&check.answer);
    *fingerprint = check.fingerprint;
    return fault;
}
