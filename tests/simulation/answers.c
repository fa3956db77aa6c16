#include "tests/simulation/answers.h"

#include "base/check.h"
#include "base/system/clock.h"
#include "tests/simulation/agents.h"
#include "tests/simulation/cards.h"
#include "tests/simulation/history.h"
#include "tests/simulation/oracle.h"

#include <stdlib.h>
#include <string.h>

static uint64_t acknowledged;

uint64_t answers_acknowledged(void)
{
    return acknowledged;
}

static uint64_t integer_of(const struct value *object, const char *name)
{
    int64_t integer = 0;
    const struct value *member = value_member(object, name);
    if (member == NULL || !value_integer(member, &integer) || integer < 0) {
        world_fail("an answer has no number \"%s\"", name);
    }
    return (uint64_t)integer;
}

static bool text_is(const struct value *object, const char *name, const char *text)
{
    return text_equal(value_text(value_member(object, name)), text_of(text));
}

/* Balances of the simulation fit 64 bits. */
static int64_t money_of(const struct value *object, const char *name)
{
    struct text text = value_text(value_member(object, name));
    char digits[32];
    if (text.size == 0 || text.size >= sizeof(digits)) {
        world_fail("an answer has no amount \"%s\"", name);
    }
    memcpy(digits, text.data, text.size);
    digits[text.size] = '\0';
    return strtoll(digits, NULL, 10);
}

static int account_of(const struct value *object, const char *name)
{
    for (int i = 0; i < MODEL_ACCOUNTS; i++) {
        if (text_is(object, name, model_account_name(i))) {
            return i;
        }
    }
    world_fail("an answer names an unknown account");
}

/* ---- payments ------------------------------------------------------------------------------ */

static const struct model_outcome *recorded(uint64_t number, uint64_t seq)
{
    const struct model_outcome *outcome = oracle_payment(number);
    if (outcome == NULL || outcome->seq != seq) {
        world_fail("payment %llu is answered with seq %llu, the log says %llu",
                   (unsigned long long)number, (unsigned long long)seq,
                   (unsigned long long)(outcome == NULL ? 0 : outcome->seq));
    }
    return outcome;
}

/* A new outcome is later than all that anyone knew when it was asked for. */
static void judge_order(const struct attempt *attempt, uint64_t seq, bool replayed)
{
    if (!replayed && seq <= attempt->acknowledged) {
        world_fail("seq %llu is answered as new after %llu was told", (unsigned long long)seq,
                   (unsigned long long)attempt->acknowledged);
    }
    acknowledged = seq > acknowledged ? seq : acknowledged;
}

static void judge_rows(const struct value *result, const struct model_outcome *outcome)
{
    const struct value *rows = value_member(result, "balances");
    if (rows == NULL || value_count(rows) != outcome->rows_count) {
        world_fail("seq %llu: wrong number of balances", (unsigned long long)outcome->seq);
    }
    if (outcome->has_expiring && (i128)outcome->expiring != money_of(result, "expiring")) {
        world_fail("seq %llu: wrong expiring credit", (unsigned long long)outcome->seq);
    }
    for (const struct value *row = value_first(rows); row != NULL; row = value_next(row)) {
        int account = account_of(row, "account");
        bool same = false;
        for (uint32_t i = 0; i < outcome->rows_count; i++) {
            same = same || (outcome->rows[i].account == account &&
                            outcome->rows[i].posted == money_of(row, "posted"));
        }
        if (!same) {
            world_fail("seq %llu: the balance of %s is wrong", (unsigned long long)outcome->seq,
                       model_account_name(account));
        }
    }
}

static void judge_posted(const struct attempt *attempt, const struct value *result, uint64_t number)
{
    uint64_t seq = integer_of(result, "seq");
    const struct model_outcome *outcome = recorded(number, seq);
    bool replayed = false;
    if (outcome->code != CODE_OK || text_is(result, "status", "refused") ||
        !value_boolean(value_member(result, "replayed"), &replayed)) {
        world_fail("payment %llu is answered as posted, and was not", (unsigned long long)number);
    }
    judge_rows(result, outcome);
    judge_order(attempt, seq, replayed);
}

static void judge_refused(const struct attempt *attempt, const struct value *data, struct text code,
                          uint64_t number)
{
    uint64_t seq = integer_of(data, "seq");
    const struct model_outcome *outcome = recorded(number, seq);
    const struct code_info *info = code_info(outcome->code);
    if (info == NULL || !text_equal(code, text_of(info->name))) {
        world_fail("payment %llu is answered with another code than the model's %d",
                   (unsigned long long)number, (int)outcome->code);
    }
    if (outcome->of_payee &&
        (!text_is(data, "rule", model_rule_name(outcome->rule)) ||
         money_of(data, "available") != outcome->available)) { /* the agent sees every account */
        world_fail("payment %llu exceeds another limit than in the model",
                   (unsigned long long)number);
    }
    bool replayed = false;
    if (!value_boolean(value_member(data, "replayed"), &replayed)) {
        world_fail("a refusal does not say whether it is a replay");
    }
    judge_order(attempt, seq, replayed);
}

/* Another item of its batch was refused. It took a seq if this was new, and its id is free. */
static void judge_aborted(const struct attempt *attempt, const struct value *data, uint64_t number)
{
    struct operation *operation = attempt->operation;
    if (value_member(data, "seq") != NULL) {
        const uint64_t seq = integer_of(data, "seq");
        if (!oracle_aborted(seq)) {
            world_fail("payment %llu is answered as aborted at seq %llu, and was not",
                       (unsigned long long)number, (unsigned long long)seq);
        }
        judge_order(attempt, seq, false);
    }
    operation->aborted |= 1U << (number - operation->number);
}

static enum verdict judge_error(const struct attempt *attempt, const struct reply *error,
                                uint64_t number, struct clients_figures *figures)
{
    if (error->recorded == YES) {
        judge_refused(attempt, error->data, error->code, number);
        figures->refused++;
        return VERDICT_DEFINITE;
    }
    if (error->recorded == UNSURE) {
        return VERDICT_UNSURE;
    }
    if (error->retryable) {
        return VERDICT_NOT_EXECUTED;
    }
    if (attempt->operation->count > 1 && text_equal(error->code, TEXT("batch_aborted"))) {
        judge_aborted(attempt, error->data, number);
        figures->refused++;
        return VERDICT_DEFINITE;
    }
    /* Who was answered once is told the same again, whatever became of his mandate. */
    const struct model_outcome *logged = oracle_payment(number);
    const struct sender *sender = &attempt->operation->sender;
    if ((agents_key_ended(sender) && text_equal(error->code, TEXT("key_unknown"))) ||
        (sender->user != 0 && text_equal(error->code, TEXT("not_allowed")) &&
         (logged == NULL || logged->seq > attempt->acknowledged))) {
        if (attempt->operation->tries == 1) {
            oracle_forbid(number);
        }
        return VERDICT_DEFINITE;
    }
    world_fail("payment %llu: unexpected error %.*s", (unsigned long long)number,
               (int)error->code.size, error->code.data);
}

static enum verdict judge_item_error(const struct attempt *attempt, const struct value *item,
                                     uint64_t number, struct clients_figures *figures)
{
    const struct value *error = value_member(item, "error");
    const struct value *data = value_member(error, "data");
    struct reply reply = {.data = data, .code = value_text(value_member(data, "code"))};
    bool flag = false;
    const struct value *recorded_value = value_member(data, "recorded");
    reply.recorded = !value_boolean(recorded_value, &flag) ? UNSURE : flag ? YES : NO;
    (void)value_boolean(value_member(data, "retryable"), &reply.retryable);
    return judge_error(attempt, &reply, number, figures) == VERDICT_DEFINITE ? VERDICT_DEFINITE
                                                                             : VERDICT_UNSURE;
}

/* A brief answer: what it does not name was posted. */
static enum verdict judge_brief(const struct attempt *attempt, const struct value *result,
                                struct clients_figures *figures)
{
    const struct operation *operation = attempt->operation;
    const struct value *item = value_first(value_member(result, "refused"));
    enum verdict verdict = VERDICT_DEFINITE;
    uint64_t posted = 0;
    for (uint32_t i = 0; i < operation->count; i++) {
        const uint64_t number = operation->number + i;
        if (item != NULL && integer_of(item, "index") == i) {
            const enum verdict one = judge_item_error(attempt, item, number, figures);
            verdict = one == VERDICT_DEFINITE ? verdict : one;
            item = value_next(item);
            continue;
        }
        const struct model_outcome *outcome = oracle_payment(number);
        if (outcome == NULL || outcome->code != CODE_OK) {
            world_fail("payment %llu is counted as posted, and was not",
                       (unsigned long long)number);
        }
        posted++;
    }
    if (item != NULL || integer_of(result, "posted") != posted ||
        integer_of(result, "replayed") > posted) {
        world_fail("a brief answer does not account for a batch of %u", operation->count);
    }
    figures->posted += posted;
    return verdict;
}

static enum verdict judge_batch(const struct attempt *attempt, const struct value *result,
                                struct clients_figures *figures)
{
    const struct value *results = value_member(result, "results");
    const struct operation *operation = attempt->operation;
    if (value_member(result, "refused") != NULL) {
        return judge_brief(attempt, result, figures);
    }
    if (results == NULL || value_count(results) != operation->count) {
        world_fail("a batch of %u has another number of results", operation->count);
    }
    enum verdict verdict = VERDICT_DEFINITE;
    uint64_t number = operation->number;
    for (const struct value *item = value_first(results); item != NULL;
         item = value_next(item), number++) {
        const struct value *inner = value_member(item, "result");
        if (inner != NULL) {
            judge_posted(attempt, inner, number);
            figures->posted++;
            continue;
        }
        const enum verdict one = judge_item_error(attempt, item, number, figures);
        verdict = one == VERDICT_DEFINITE ? verdict : one;
    }
    return verdict;
}

/* ---- reads --------------------------------------------------------------------------------- */

static void judge_fresh(const struct attempt *attempt, uint64_t seq, enum read_mode mode)
{
    if (mode == READ_LINEARIZABLE && seq < attempt->acknowledged) {
        world_fail("a read gives the state at seq %llu after %llu was told",
                   (unsigned long long)seq, (unsigned long long)attempt->acknowledged);
    }
    if (mode == READ_MIN_SEQ && seq < attempt->operation->min_seq) {
        world_fail("a read gives the state at seq %llu, at least %llu was wanted",
                   (unsigned long long)seq, (unsigned long long)attempt->operation->min_seq);
    }
    if (seq > oracle_seq()) {
        world_fail("a read gives a state that no node has reached");
    }
    /* A read that waits for its state tells the others as well; a stale one may be anything. */
    if (mode == READ_LINEARIZABLE) {
        acknowledged = seq > acknowledged ? seq : acknowledged;
    }
}

/* An account of the past has no metadata. */
static void judge_account(const struct value *view, uint64_t seq, bool is_now)
{
    const int account = account_of(view, "id");
    const struct model_account *state = history_at(account, seq);
    if (!oracle_entry_ends(seq)) {
        return;
    }
    const struct value *metadata = value_member(view, "metadata");
    if (state == NULL || model_posted(state) != money_of(view, "posted") ||
        (i128)model_held(state) != money_of(view, "held") ||
        state->entries != integer_of(view, "entries") ||
        (is_now && !text_equal(metadata == NULL ? TEXT("") : value_source(metadata),
                               text_of(model_metadata(state->metadata))))) {
        world_fail("%s at seq %llu is not what the model has", model_account_name(account),
                   (unsigned long long)seq);
    }
}

static void judge_found(const struct value *result, uint64_t number)
{
    uint64_t seq = integer_of(result, "seq");
    const struct model_outcome *outcome = recorded(number, seq);
    bool posted = !text_is(result, "status", "refused"); /* or held, captured ... */
    if (posted != (outcome->code == CODE_OK)) {
        world_fail("payment %llu is shown with another status than the log's",
                   (unsigned long long)number);
    }
    acknowledged = seq > acknowledged ? seq : acknowledged;
}

static void judge_list(const struct value *result, uint64_t seq)
{
    const struct value *accounts = value_member(result, "accounts");
    for (const struct value *view = value_first(accounts); view != NULL; view = value_next(view)) {
        judge_account(view, seq, true);
    }
}

static void judge_totals(const struct value *result)
{
    const struct value *totals = value_member(result, "totals");
    for (const struct value *row = value_first(totals); row != NULL; row = value_next(row)) {
        if (money_of(row, "debits_posted") != money_of(row, "credits_posted")) {
            world_fail("the totals of a currency differ");
        }
    }
}

static void judge_sum(const struct value *result, uint64_t seq)
{
    for (int normal = 0; normal < 2 && oracle_entry_ends(seq); normal++) {
        const struct value *side = value_member(result, normal ? "debit_normal" : "credit_normal");
        i128 posted = 0;
        u128 held = 0;
        uint64_t count = 0;
        for (int i = 0; i < MODEL_ACCOUNTS; i++) {
            const struct model_account *state = history_at(i, seq);
            if (state != NULL && state->currency == 0 && state->debit_normal == normal) {
                posted += model_posted(state);
                held += model_held(state);
                count++;
            }
        }
        if (count != integer_of(side, "accounts") || posted != money_of(side, "posted") ||
            (i128)held != money_of(side, "held")) {
            world_fail("the sums at seq %llu are not the model's", (unsigned long long)seq);
        }
    }
}

/* The model knows only the newest state, and not how far the node's clock is beyond that state. */
static void judge_simulation(const struct operation *operation, const struct value *result)
{
    const struct value *item = value_first(value_member(result, "results"));
    const struct value *data = value_member(value_member(item, "error"), "data");
    struct model_outcome outcome;
    int64_t time_ns = 0;
    if (integer_of(result, "seq") != oracle_seq() || text_is(data, "code", "payment_expired") ||
        text_is(data, "code", "hold_ended") ||
        !time_parse(value_text(value_member(result, "time")), &time_ns) ||
        cards_expire_after(time_ns)) {
        return;
    }
    const struct model_posted *posted =
        oracle_simulate(operation->simulated, operation->sender, time_ns + 1, &outcome);
    bool same = posted != NULL ? data == NULL
                               : outcome.code == CODE_LIMIT_EXCEEDED || /* its day may have ended */
                                     text_is(data, "code", code_info(outcome.code)->name);
    const struct value *leg = value_first(value_member(item, "legs"));
    for (uint32_t i = 0; same && posted != NULL && i < posted->legs_count; i++) {
        same = money_of(leg, "amount") == (i128)posted->legs[i].amount;
        leg = value_next(leg);
    }
    if (!same) {
        world_fail("payment %llu is simulated otherwise than by the model (code %d)",
                   (unsigned long long)operation->number, (int)outcome.code);
    }
    if (posted != NULL) {
        judge_rows(item, &outcome);
    }
    model_outcome_free(&outcome);
}

/* Each line goes on from the balance before it, and the last one ends at the closing balance. */
static void judge_statement(const struct operation *operation, const struct value *result)
{
    i128 opening = 0;
    i128 closing = 0;
    uint64_t entries = 0;
    (void)history_balance(operation->account, operation->from, &opening, &entries);
    (void)history_balance(operation->account, operation->at, &closing, &entries);
    const bool is_debit = operation->account == 0; /* the others are credit-normal */
    int64_t balance = money_of(result, "opening");
    bool right = (balance == opening || !oracle_entry_ends(operation->from)) &&
                 (money_of(result, "closing") == closing || !oracle_entry_ends(operation->at));
    const struct value *lines = value_member(result, "lines");
    for (const struct value *line = value_first(lines); line != NULL; line = value_next(line)) {
        const int64_t change = money_of(line, "credits") - money_of(line, "debits");
        balance += is_debit ? -change : change;
        right = right && balance == money_of(line, "posted") &&
                integer_of(line, "seq") > operation->from &&
                integer_of(line, "seq") <= operation->at;
    }
    const bool whole = value_kind(value_member(result, "cursor")) == VALUE_NULL;
    if (!right || (whole && balance != money_of(result, "closing"))) {
        world_fail("the statement of %s from %llu to %llu is not what the model has",
                   model_account_name(operation->account), (unsigned long long)operation->from,
                   (unsigned long long)operation->at);
    }
}

static enum verdict judge_read(const struct attempt *attempt, const struct value *result)
{
    const struct operation *operation = attempt->operation;
    if (operation->kind == OPERATION_STATEMENT) {
        judge_statement(operation, result);
        return VERDICT_DEFINITE;
    }
    if (operation->kind == OPERATION_PAST) {
        if (integer_of(result, "seq") != operation->at) {
            world_fail("an account is shown at another seq than it was asked for");
        }
        judge_account(result, operation->at, false);
        return VERDICT_DEFINITE;
    }
    if (operation->kind == OPERATION_PAYMENT_GET) {
        judge_found(result, operation->number);
        return VERDICT_DEFINITE;
    }
    uint64_t seq = integer_of(result, "seq");
    if (operation->kind == OPERATION_SUM && operation->at != 0) {
        judge_sum(result, operation->at);
        return VERDICT_DEFINITE;
    }
    judge_fresh(attempt, seq, operation->mode);
    if (operation->kind == OPERATION_SUM) {
        judge_sum(result, seq);
    } else if (operation->kind == OPERATION_SIMULATE) {
        judge_simulation(operation, result);
    } else if (operation->kind == OPERATION_ACCOUNT_GET) {
        judge_account(result, seq, true);
    } else if (operation->kind == OPERATION_LIST) {
        judge_list(result, seq);
    } else {
        judge_totals(result);
    }
    return VERDICT_DEFINITE;
}

/* A payment (or account, on a node that lags) is said to be absent at a seq. */
static enum verdict judge_absent(const struct attempt *attempt, const struct reply *reply)
{
    const struct operation *operation = attempt->operation;
    uint64_t seq = integer_of(reply->data, "seq");
    enum read_mode mode = attempt->asks ? READ_LINEARIZABLE : operation->mode;
    if (operation->kind == OPERATION_SUM && operation->mode == READ_STALE) {
        return VERDICT_DEFINITE; /* the node's file lacks the currency */
    }
    if (operation->kind != OPERATION_PAST) {
        judge_fresh(attempt, seq, mode);
    }
    if (operation->kind == OPERATION_ACCOUNT_GET || operation->kind == OPERATION_PAST ||
        operation->kind == OPERATION_STATEMENT) {
        i128 posted = 0;
        uint64_t entries = 0;
        if (history_balance(operation->account, seq, &posted, &entries)) {
            world_fail("an account is said to be absent at seq %llu, and is open",
                       (unsigned long long)seq);
        }
        return VERDICT_DEFINITE;
    }
    const struct model_outcome *outcome = oracle_payment(operation->number);
    if (outcome != NULL && outcome->seq <= seq) {
        world_fail("payment %llu is said to be absent at seq %llu, and has seq %llu",
                   (unsigned long long)operation->number, (unsigned long long)seq,
                   (unsigned long long)outcome->seq);
    }
    return attempt->asks ? VERDICT_ABSENT : VERDICT_DEFINITE;
}

static enum verdict judge_read_error(const struct attempt *attempt, const struct reply *reply)
{
    if (text_equal(reply->code, TEXT("not_found"))) {
        return judge_absent(attempt, reply);
    }
    const struct operation *operation = attempt->operation;
    const bool takes_any_state = operation->mode == READ_STALE ||
                                 (operation->mode == READ_MIN_SEQ && operation->min_seq == 0);
    if (attempt->before_user && takes_any_state && text_equal(reply->code, TEXT("key_unknown"))) {
        return VERDICT_DEFINITE;
    }
    if (!reply->retryable) {
        world_fail("a read is refused: %.*s", (int)reply->code.size, reply->code.data);
    }
    return VERDICT_ABSENT;
}

/* ---- the door ------------------------------------------------------------------------------ */

static enum verdict judge_open(const struct reply *reply)
{
    if (reply->result != NULL) {
        return VERDICT_DEFINITE;
    }
    if (reply->retryable || reply->recorded == UNSURE ||
        text_equal(reply->code, TEXT("currency_not_found"))) {
        return VERDICT_UNSURE;
    }
    world_fail("a currency or account is refused: %.*s", (int)reply->code.size, reply->code.data);
}

static enum verdict judge_update(const struct attempt *attempt, const struct reply *reply)
{
    if (reply->result != NULL) {
        bool replayed = false;
        (void)value_boolean(value_member(reply->result, "replayed"), &replayed);
        judge_order(attempt, integer_of(reply->result, "seq"), replayed);
        return VERDICT_DEFINITE;
    }
    if (reply->retryable || reply->recorded == UNSURE) {
        return VERDICT_UNSURE;
    }
    if (attempt->operation->may_be_late && (text_equal(reply->code, TEXT("not_found")) ||
                                            text_equal(reply->code, TEXT("field_invalid")))) {
        return VERDICT_DEFINITE;
    }
    if (text_equal(reply->code, TEXT("not_found"))) {
        return VERDICT_UNSURE; /* the end of a mandate or rule has overtaken its making */
    }
    if (!text_equal(reply->code, TEXT("account_not_empty")) &&
        !(attempt->operation->sender.user != 0 && text_equal(reply->code, TEXT("not_allowed"))) &&
        !text_equal(reply->code, TEXT("changed_meanwhile"))) {
        world_fail("a change of an account: %.*s", (int)reply->code.size, reply->code.data);
    }
    return VERDICT_DEFINITE;
}

static enum verdict judge_mismatch(const struct reply *reply)
{
    if (reply->result != NULL) {
        world_fail("a known id with other fields is posted");
    }
    bool mismatch = text_equal(reply->code, TEXT("idempotency_mismatch"));
    if (!mismatch && !reply->retryable && reply->recorded != UNSURE) {
        world_fail("a known id with other fields: %.*s", (int)reply->code.size, reply->code.data);
    }
    return VERDICT_DEFINITE;
}

enum verdict answers_judge(const struct attempt *attempt, const struct reply *reply,
                           struct clients_figures *figures)
{
    const struct operation *operation = attempt->operation;
    if (attempt->asks) {
        if (reply->result == NULL) {
            return judge_read_error(attempt, reply);
        }
        judge_found(reply->result, operation->number);
        return VERDICT_DEFINITE;
    }
    switch (operation->kind) {
    case OPERATION_OPEN:
        return judge_open(reply);
    case OPERATION_UPDATE:
        return judge_update(attempt, reply);
    case OPERATION_MISMATCH:
        figures->mismatches++;
        return judge_mismatch(reply);
    case OPERATION_PAYMENT:
    case OPERATION_BATCH:
        if (reply->result == NULL) {
            return judge_error(attempt, reply, operation->number, figures);
        }
        if (operation->kind == OPERATION_BATCH) {
            return judge_batch(attempt, reply->result, figures);
        }
        judge_posted(attempt, reply->result, operation->number);
        figures->posted++;
        return VERDICT_DEFINITE;
    case OPERATION_ACCOUNT_GET:
    case OPERATION_PAST:
    case OPERATION_STATEMENT:
    case OPERATION_PAYMENT_GET:
    case OPERATION_LIST:
    case OPERATION_TOTALS:
    case OPERATION_SUM:
    case OPERATION_SIMULATE:
        figures->reads++;
        return reply->result == NULL ? judge_read_error(attempt, reply)
                                     : judge_read(attempt, reply->result);
    }
    return VERDICT_UNSURE;
}
