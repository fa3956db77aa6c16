/*
 * Outcomes of a request's commands, in the order of the commands, and the end of a request. They
 * are made from the store that has just executed the command.
 */
#include "ledger/engine/internal.h"

#include "base/check.h"
#include "ledger/model/extras.h"
#include "ledger/model/rule.h"
#include "ledger/read/read.h"
#include "ledger/read/read_wait.h"
#include "ledger/rules/period.h"
#include "ledger/rules/tiers/tier.h"

void outcome_begin(struct outcome *outcome, const struct item *item)
{
    outcome->code = CODE_OK;
    outcome->kind = item->kind;
    outcome->replayed = false;
    outcome->keeps_id = false;
    outcome->short_form = item->short_form;
    outcome->seq = 0;
    outcome->term = 0;
    outcome->time_ns = 0;
    outcome->id = item->id;
    outcome->field = FIELD_NONE;
    outcome->leg = 0;
    outcome->subject = (struct text){0};
    outcome->available = 0;
    outcome->needed = 0;
    outcome->currency = (struct text){0};
    outcome->wanted = (struct text){0};
    outcome->payment = (struct uuid){0};
    outcome->original = (struct standing){0};
    outcome->misfit = (struct misfit){0};
    outcome->status = PAYMENT_PLAIN;
    outcome->main.size = 0;
    outcome->rows_count = 0;
}

/*
 * request->code follows what is added: as long as every command shares the code of a loss, it is
 * the request's own, and answer_finish leaves the outcomes out.
 */
void outcome_add(struct ledger_request *request, const struct outcome *outcome)
{
    if (outcome->code != request->code) {
        request->code = CODE_OK;
    }
    if (mode_is_brief(request->mode)) {
        if (outcome->code == CODE_OK && outcome->status != PAYMENT_PENDING) {
            request->outcomes_count++;
            request->replays_count += outcome->replayed ? 1 : 0;
            return;
        }
        write_u32(&request->outcomes, request->outcomes_count);
    }
    outcome_write(&request->outcomes, outcome);
    request->outcomes_count++;
}

/*
 * One row for each account that took part, in the order of first appearance. The rows borrow the
 * ids of `accounts`.
 */
static enum status fill_rows(struct view *view, const struct decision *decision,
                             struct account accounts[OUTCOME_ROWS_MAX], struct outcome *outcome)
{
    uint32_t count = 0;
    for (uint32_t side = 0; side < decision->sides_count; side++) {
        const uint64_t number = decision->sides[side].account;
        uint32_t row = 0;
        while (row < count && accounts[row].number != number) {
            row++;
        }
        if (row < count) {
            continue;
        }
        struct account *account = &accounts[count];
        if (!state_account(view, number, account)) {
            return view->error != STATUS_OK ? view->error : STATUS_CORRUPT;
        }
        const bool unlimited = account->overdraft_kind == OVERDRAFT_UNLIMITED;
        outcome->rows[count] = (struct outcome_row){
            .account = {.data = account->id, .size = account->id_size},
            .posted = account_posted(account),
            .has_rest = true,
            .unlimited = unlimited,
            .held = account_held(account),
            .available = unlimited ? 0 : account_available_at(account, decision->time_ns)};
        count++;
    }
    outcome->rows_count = count;
    return STATUS_OK;
}

/*
 * A payment whose legs the leader fills in is short, and its answer may be long: a batch of them
 * could leave no room for the outcomes behind. The rest of such an answer has no balances and legs.
 */
static bool is_long(const struct ledger_request *request)
{
    return request->outcomes.size > ANSWER_BYTES_MAX / 2;
}

/* What was recorded at seq, as the item's sender sees it. */
static enum status outcome_find(struct ledger *ledger, const struct item *item, uint64_t seq,
                                struct outcome *outcome)
{
    struct view *view = ledger->shown;
    struct user room;
    struct payment_shown shown;
    const struct user *viewer = sight_viewer_find(view, item->user, &room);
    if (viewer == NULL) {
        return read_outcome(ledger->txn, seq, item->short_form, outcome);
    }
    const enum sight sight = sight_seq(view, viewer, seq);
    const enum status status =
        view->error != STATUS_OK ? view->error : read_payment(ledger->txn, seq, &shown);
    if (status == STATUS_OK) {
        sight_veil_payment(viewer, sight, &shown);
        *outcome = shown.outcome;
        outcome->short_form = item->short_form;
        outcome->replayed = code_recorded(outcome->code) || outcome->keeps_id;
    }
    return status;
}

/* The outcome of a posted payment that is not plain, and behind it the payment itself, which its
 * client may not know in full. */
static enum status special_add(struct ledger *ledger, const struct item *item, uint64_t seq,
                               struct outcome *outcome)
{
    struct payment_shown view;
    struct payment *payment = &view.payment;
    const enum status status = read_payment(ledger->txn, seq, &view);
    if (status != STATUS_OK) {
        return store_referred(status);
    }
    outcome->status = view.outcome.status;
    if (view.outcome.main.size > 0) {
        struct user room;
        outcome->main = view.outcome.main;
        outcome->expiring = view.outcome.expiring;
        sight_veil_balances(sight_viewer_find(ledger->shown, item->user, &room), outcome);
    }
    if (is_long(item->request) && payment->use_expiring && !payment_follows(payment)) {
        outcome->rows_count = 0;
        payment_as_asked(payment);
        payment->use_expiring = false; /* so that its one leg is not shown as what was paid */
    } else if (is_long(item->request) && payment_follows(payment)) {
        outcome->rows_count = 0;
        payment->has_amounts = false;
        payment->has_legs = false;
        payment->short_form = false;
        payment->divided = false;
        payment->legs_count = 0;
        payment->step = STEP_NONE; /* a step without legs can have nothing but its id */
    }
    outcome_add(item->request, outcome);
    payment_write(&item->request->outcomes, payment);
    if (payment_waited(outcome->status)) {
        view.wait.count = is_long(item->request) ? 0 : view.wait.count;
        wait_shown_write(&item->request->outcomes, &view.wait);
    }
    return STATUS_OK;
}

static enum status answer_posted(struct ledger *ledger, const struct item *item,
                                 const struct decision *decision)
{
    struct account accounts[OUTCOME_ROWS_MAX];
    struct outcome outcome;
    outcome_begin(&outcome, item);
    outcome.seq = decision->seq;
    outcome.term = decision->term;
    outcome.time_ns = decision->time_ns;
    const enum status status = fill_rows(ledger->shown, decision, accounts, &outcome);
    if (status != STATUS_OK) {
        return status;
    }
    if (item->user != 0) {
        struct user room;
        sight_veil_balances(sight_viewer_find(ledger->shown, item->user, &room), &outcome);
    }
    outcome.status = decision->wait.status;
    if ((!item->plain || payment_waited(outcome.status)) && !mode_is_brief(item->request->mode)) {
        return special_add(ledger, item, decision->seq, &outcome);
    }
    outcome_add(item->request, &outcome);
    return STATUS_OK;
}

/* As recorded: the record knows the names that a refusal is about. */
static enum status answer_refused(struct ledger *ledger, const struct item *item,
                                  const struct decision *decision)
{
    struct outcome outcome;
    const enum status status = outcome_find(ledger, item, decision->seq, &outcome);
    if (status != STATUS_OK) {
        return store_referred(status);
    }
    outcome.replayed = false;
    outcome_add(item->request, &outcome);
    return STATUS_OK;
}

enum status answer_executed(struct ledger *ledger, const struct item *item,
                            const struct decision *decision)
{
    assert(item->disposition == ITEM_IN_ENTRY && item->kind == decision->kind);
    struct view *view = ledger->shown;
    if (view->error != STATUS_OK || item->request == NULL) {
        return view->error;
    }
    if (command_row(decision->kind)->shown == SHOWN_PAYMENT) {
        if (decision->code == CODE_OK && mode_is_brief(item->request->mode) &&
            decision->wait.status != PAYMENT_PENDING) {
            item->request->code = CODE_OK;
            item->request->outcomes_count++;
            return STATUS_OK;
        }
        return decision->code == CODE_OK ? answer_posted(ledger, item, decision)
                                         : answer_refused(ledger, item, decision);
    }
    if (decision->code == CODE_OK) {
        return answer_object(ledger, item, decision);
    }
    struct outcome outcome;
    outcome_begin(&outcome, item);
    outcome.code = decision->code;
    outcome.seq = decision->seq;
    outcome.term = decision->term;
    outcome.time_ns = decision->time_ns;
    outcome.field = decision->field;
    outcome.subject = item->subject;
    outcome_add(item->request, &outcome);
    return STATUS_OK;
}

static enum status answer_replay(struct ledger *ledger, const struct item *item)
{
    metric_add(ledger->metrics, METRIC_REPLAYS, 1);
    if (command_row(item->kind)->shown != SHOWN_PAYMENT) {
        return answer_object(ledger, item, NULL);
    }
    struct outcome outcome;
    const enum status status = outcome_find(ledger, item, item->replay, &outcome);
    if (status != STATUS_OK) {
        return store_referred(status);
    }
    if (outcome.code == CODE_OK && (outcome.status != PAYMENT_PLAIN || item->request->simulated) &&
        !mode_is_brief(item->request->mode)) {
        return special_add(ledger, item, item->replay, &outcome);
    }
    outcome_add(item->request, &outcome);
    return STATUS_OK;
}

/* What stands under the id that a request took for another payment. */
static enum status original_find(struct ledger *ledger, uint64_t seq, struct standing *original)
{
    struct outcome now;
    const enum status status = read_outcome(ledger->txn, seq, false, &now);
    if (status != STATUS_OK) {
        return store_referred(status);
    }
    *original = (struct standing){.seq = now.seq,
                                  .time_ns = now.time_ns,
                                  .status = now.code == CODE_OK ? now.status : PAYMENT_REFUSED};
    return STATUS_OK;
}

static enum status user_stands(struct ledger *ledger, struct outcome *outcome)
{
    struct view *view = &ledger->store_view.view;
    uint64_t number = 0;
    struct user user;
    if (!state_user_number(view, outcome->subject, &number) || !state_user(view, number, &user)) {
        return view->error != STATUS_OK ? view->error : STATUS_CORRUPT;
    }
    outcome->original.seq = user.changed_seq;
    return STATUS_OK;
}

static enum status rule_stands(struct ledger *ledger, struct outcome *outcome)
{
    struct view *view = &ledger->store_view.view;
    struct rule rule;
    if (!state_rule_named(view, outcome->subject, &rule)) {
        return view->error != STATUS_OK ? view->error : STATUS_CORRUPT;
    }
    outcome->original.seq = rule_changed_seq(&rule);
    return STATUS_OK;
}

/* Marks a refusal whose subject is an expiring account that the sender sees: it lacks `expire`. */
static void expiring_mark(struct view *view, const struct item *item, struct outcome *outcome)
{
    struct user room;
    struct account account;
    uint64_t number = 0;
    if (view->count[TABLE_CREDITS] != 0 && account_id_valid(outcome->subject) &&
        state_account_number(view, outcome->subject, &number) &&
        state_account(view, number, &account) && account.main != 0 &&
        sight_account(sight_viewer_find(view, item->user, &room), outcome->subject)) {
        outcome->main = outcome->subject;
        outcome->expiring = u192_of(0);
    }
}

/*
 * What a refused change of an account rests on: no command behind the refused one has been executed
 * yet, so that the account is as it was judged.
 */
static enum status account_stands(struct ledger *ledger, struct account *account,
                                  struct outcome *outcome)
{
    struct view *view = &ledger->store_view.view;
    uint64_t number = 0;
    if (!state_account_number(view, outcome->subject, &number) ||
        !state_account(view, number, account)) {
        return view->error != STATUS_OK ? view->error : STATUS_CORRUPT;
    }
    if (outcome->code == CODE_CHANGED_MEANWHILE) {
        outcome->original.seq = outcome->leg == ACCOUNT_PART_METADATA
                                    ? account->metadata_seq
                                    : account_changed_seq(account);
        outcome->leg = 0;
        return STATUS_OK;
    }
    outcome->rows[0] =
        (struct outcome_row){.account = {.data = account->id, .size = account->id_size},
                             .posted = account_posted(account),
                             .has_rest = true,
                             .unlimited = true,
                             .held = account->debits_held + account->credits_held};
    outcome->rows_count = 1;
    return STATUS_OK;
}

enum status answer_looked_up(struct ledger *ledger, const struct item *item)
{
    assert(item->disposition != ITEM_IN_ENTRY);
    if (item->disposition == ITEM_BARRIER) {
        return STATUS_OK; /* the request's own seq is its answer */
    }
    if (item->disposition == ITEM_REPLAY) {
        return answer_replay(ledger, item);
    }
    struct outcome outcome;
    struct account account;
    char tiers[TIER_LIST_BYTES_MAX];
    outcome_begin(&outcome, item);
    outcome.code = item->code;
    outcome.field = item->field;
    outcome.leg = item->leg;
    outcome.subject = item->subject;
    if (item->tier_rules != 0) {
        outcome.subject = tier_list(ledger->shown, item->tier_rules, tiers);
    }
    if (item->code == CODE_NOT_ALLOWED && item->account != 0 &&
        state_account(ledger->shown, item->account, &account)) {
        outcome.subject = (struct text){.data = account.id, .size = account.id_size};
    }
    if (item->code == CODE_NOT_ALLOWED && item->kind == COMMAND_PAYMENT) {
        expiring_mark(ledger->shown, item, &outcome);
    }
    if (item->code == CODE_CHANGED_MEANWHILE && item->kind == COMMAND_PERIOD_SET) {
        outcome.original.seq = period_settings(&ledger->store_view.view)->changed_seq;
    } else if (item->code == CODE_CHANGED_MEANWHILE || item->code == CODE_ACCOUNT_NOT_EMPTY) {
        const enum shown shown = command_row(item->kind)->shown;
        const enum status status = shown == SHOWN_USER ? user_stands(ledger, &outcome)
                                   : shown == SHOWN_ACCOUNT
                                       ? account_stands(ledger, &account, &outcome)
                                       : rule_stands(ledger, &outcome);
        if (status != STATUS_OK) {
            return status;
        }
    }
    if (item->code == CODE_IDEMPOTENCY_MISMATCH && item->replay != 0) {
        const enum status status = original_find(ledger, item->replay, &outcome.original);
        if (status != STATUS_OK) {
            return status;
        }
    }
    outcome_add(item->request, &outcome);
    return STATUS_OK;
}

void answer_lost(const struct item *item, enum code code)
{
    assert(code == CODE_UNKNOWN || code == CODE_LEADERSHIP_LOST);
    struct ledger_request *request = item->request;
    if (request == NULL) {
        return;
    }
    if (request->outcomes_count == 0) {
        request->code = code;
    }
    if (request->mode == REQUEST_BARRIER) {
        return;
    }
    struct outcome outcome;
    outcome_begin(&outcome, item);
    outcome.code = code;
    outcome_add(request, &outcome);
}

void answer_finish(struct ledger *ledger, struct ledger_request *request, struct list *answered)
{
    if (request->code != CODE_OK) {
        answer_whole(ledger, request, request->code, answered);
        return;
    }
    if (mode_is_brief(request->mode)) {
        write_u32(&request->outcomes, request->replays_count);
    }
    if (request->outcomes.failed) {
        /* It was executed, but there is no room to say how: the client may ask. */
        answer_whole(ledger, request, CODE_UNKNOWN, answered);
        return;
    }
    assert(request->outcomes_count == request->count);
    request->seq = ledger->position.seq;
    request->term = ledger->position.term;
    request->time_ns = ledger->position.time_ns;
    list_push(answered, &request->node);
}

void answer_whole(struct ledger *ledger, struct ledger_request *request, enum code code,
                  struct list *answered)
{
    assert(code != CODE_OK);
    buffer_clear(&request->outcomes);
    request->outcomes_count = 0;
    request->code = code;
    request->seq = ledger->position.seq;
    request->term = ledger->position.term;
    request->time_ns = ledger->position.time_ns;
    list_remove(&request->node);
    list_push(answered, &request->node);
}
