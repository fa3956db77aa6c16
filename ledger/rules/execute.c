/*
 * Decides, does what was decided, records: in this order, and the same on every view.
 */
#include "ledger/rules/execute.h"

#include "base/check.h"
#include "base/mutant.h"
#include "ledger/model/commands.h"
#include "ledger/model/level.h"
#include "ledger/rules/credit/expiry.h"
#include "ledger/rules/credit/terms.h"
#include "ledger/rules/rights.h"
#include "ledger/rules/tiers/tier.h"
#include "ledger/rules/void.h"

#include <string.h>

/* Sides stay as they are: only the first sides_count of them mean anything. */
static void decision_begin(struct decision *decision, const struct execution *execution,
                           uint64_t seq, const struct command *command)
{
    assert(seq > 0);
    decision->code = CODE_OK;
    decision->seq = seq;
    decision->term = execution->term;
    decision->time_ns = execution->time_ns;
    decision->kind = command->kind;
    decision->together = execution->together;
    decision->field = FIELD_NONE;
    decision->leg = 0;
    decision->available = 0;
    decision->needed = 0;
    decision->payment = (struct uuid){0};
    decision->follower_before = 0;
    decision->ends_ns = 0;
    decision->rule = 0;
    decision->tier_rules = 0;
    decision->counted.count = 0;
    decision->shares_id = command->kind == COMMAND_PAYMENT && payment_shares_id(&command->payment);
    decision->keeps_id = false;
    decision->has_expiring = false;
    decision->wait.status = PAYMENT_PLAIN;
    decision->sides_count = 0;
}

/* Codes of three letters, as ISO 4217 gives them to money: there are so many, and each has a number
 * kept for it. */
enum { LETTER_CODES = 26 * 26 * 26 };
static_assert(CURRENCIES_AT_ONCE_MAX + LETTER_CODES < CURRENCIES_MAX, "others have room, too");

static bool is_letter_code(struct text code)
{
    for (size_t i = 0; i < code.size; i++) {
        if (code.data[i] < 'A' || code.data[i] > 'Z') {
            return false;
        }
    }
    return code.size == 3;
}

/* Whether one more currency may be created at this log time. */
static bool currencies_have_room(struct view *view, struct text code, int64_t time_ns)
{
    struct currency newest;
    if (state_currencies(view) < CURRENCIES_AT_ONCE_MAX || is_letter_code(code)) {
        return true;
    }
    return state_currencies(view) < CURRENCIES_MAX - LETTER_CODES &&
           state_currency(view, state_currencies(view), &newest) &&
           time_ns - newest.time_ns >= CURRENCIES_PAUSE_S * (int64_t)1000000000;
}

enum code currency_create_decide(struct view *view, const struct command *command,
                                 struct decision *decision, struct plan *plan)
{
    (void)plan;
    uint32_t number = 0;
    decision->field = FIELD_CODE;
    if (state_currency_number(view, command->currency_create.code, &number)) {
        return CODE_ALREADY_EXISTS;
    }
    if (!currencies_have_room(view, command->currency_create.code, decision->time_ns)) {
        return CODE_TOO_MANY_CURRENCIES;
    }
    decision->field = FIELD_NONE;
    return CODE_OK;
}

void currency_create_effect(struct view *view, const struct command *command,
                            struct decision *decision, struct plan *plan)
{
    (void)plan;
    const struct currency_create *create = &command->currency_create;
    struct currency currency = {.number = state_currencies(view) + 1,
                                .scale = create->scale,
                                .seq = decision->seq,
                                .term = decision->term,
                                .time_ns = decision->time_ns};
    assert(create->code.size < sizeof(currency.code));
    memcpy(currency.code, create->code.data, create->code.size);
    state_currency_put(view, &currency);
}

enum code account_open_decide(struct view *view, const struct command *command,
                              struct decision *decision, struct plan *plan)
{
    (void)plan;
    const struct account_open *open = &command->account_open;
    uint64_t number = 0;
    struct currency currency;
    if (state_account_number(view, open->id, &number)) {
        decision->field = FIELD_ID;
        return CODE_ALREADY_EXISTS;
    }
    if (open->overdraft.limit >= AMOUNT_LIMIT) {
        decision->field = FIELD_OVERDRAFT;
        return CODE_AMOUNT_OUT_OF_RANGE;
    }
    if (open->currency.number > CURRENCIES_MAX ||
        !state_currency(view, (uint32_t)open->currency.number, &currency)) {
        decision->field = FIELD_CURRENCY;
        return CODE_CURRENCY_NOT_FOUND;
    }
    if (credit_terms_given(open)) {
        return credit_open_decide(view, open, decision);
    }
    struct account account = {.id_size = (uint8_t)open->id.size,
                              .debit_normal = open->debit_normal,
                              .currency = currency.number};
    memcpy(account.id, open->id.data, open->id.size);
    return tier_decide(view, &account, open->tier, decision);
}

void account_open_effect(struct view *view, const struct command *command,
                         struct decision *decision, struct plan *plan)
{
    (void)plan;
    const struct account_open *open = &command->account_open;
    struct currency currency;
    if (open->currency.number > CURRENCIES_MAX ||
        !state_currency(view, (uint32_t)open->currency.number, &currency)) {
        view_fail(view, STATUS_CORRUPT);
        return; /* it was there when this was decided */
    }
    struct account account = {.number = state_accounts(view) + 1,
                              .id_size = (uint8_t)open->id.size,
                              .debit_normal = open->debit_normal,
                              .overdraft_kind = (uint8_t)open->overdraft.kind,
                              .currency = currency.number,
                              .overdraft_limit = open->overdraft.limit,
                              .metadata_seq = open->has_metadata ? decision->seq : 0,
                              .seq = decision->seq,
                              .term = decision->term,
                              .time_ns = decision->time_ns};
    assert(open->id.size > 0 && open->id.size < sizeof(account.id));
    assert(open->overdraft.limit < STORED_AMOUNT_LIMIT);
    memcpy(account.id, open->id.data, open->id.size);
    account_tier_set(&account, open->tier, decision->seq);
    if (credit_terms_given(open)) {
        credit_open_effect(view, open, decision, &account);
    }
    state_account_put(view, &account);
    currency.accounts_count++;
    state_currency_put(view, &currency);
}

enum code level_raise_decide(struct view *view, const struct command *command,
                             struct decision *decision, struct plan *plan)
{
    (void)view;
    (void)command;
    (void)plan;
    /* The leader logs only a raise above its own level. A restored node may be there already. */
    decision->field = FIELD_NONE;
    return CODE_OK;
}

void level_raise_effect(struct view *view, const struct command *command, struct decision *decision,
                        struct plan *plan)
{
    (void)decision;
    (void)plan;
    /* A ledger that is rebuilt from its records has its final level from the start. */
    if (command->level_raise.to > view->level) {
        view->level = (uint32_t)command->level_raise.to;
    }
}

static void plan_begin(struct plan *plan)
{
    plan->payer = NULL;
    plan->mandates.count = 0;
    plan->reference_key.size = 0;
    plan_empty(plan);
}

/* Makes new metadata erasable. A speculative record is never stored, so its salt is zero. */
static void salt_choose(struct view *view, const struct command *command, struct decision *decision)
{
    const struct text *metadata = command_metadata(command);
    decision->metadata_form = METADATA_PLAIN;
    if (metadata == NULL || metadata_is_erased(*metadata) || view_level(view) < LEVEL_ERASURE) {
        return;
    }
    uint8_t source[sizeof(view->entry_id) + sizeof(decision->seq)];
    memcpy(source, view->entry_id.bytes, sizeof(view->entry_id));
    put_u64(source + sizeof(view->entry_id), decision->seq);
    decision->metadata_form = METADATA_READABLE;
    decision->salt =
        uuid_valid(&view->entry_id) ? digest_of(source, sizeof(source)) : (struct digest){0};
}

static void record_put(struct view *view, const struct command *command, struct text form,
                       const struct decision *decision)
{
    assert(decision->kind == command->kind);
    if (MUTANT("payments-dropped") && decision->seq % 1000 == 0) {
        buffer_clear(&view->record);
        return;
    }
    state_record_put(view, form, decision);
    if (command->kind == COMMAND_PAYMENT && !decision->shares_id &&
        (decision_recorded(decision) || MUTANT("innocents-recorded"))) {
        state_payment_id_put(view, &command->payment.id, decision->seq);
    }
}

void ledger_record(struct view *view, const struct command *command, struct text form,
                   struct decision *decision)
{
    salt_choose(view, command, decision);
    record_put(view, command, form, decision);
}

static void effect_do(struct view *view, const struct command *command, struct decision *decision,
                      struct plan *plan)
{
    if (decision_has_effect(decision)) {
        command_row(command->kind)->effect(view, command, decision, plan);
    } else if (command_is_expiry(command)) {
        expiry_refused(view, &command->payment);
    }
}

void ledger_execute(struct view *view, const struct execution *execution, uint64_t seq,
                    const struct command *command, struct text form, struct decision *decision)
{
    const struct command_row *row = command_row(command->kind);
    struct plan plan;
    plan_begin(&plan);
    plan.atomic = execution->atomic;
    plan.replicated = execution->replicated;
    plan.simulated = execution->simulated;
    decision_begin(decision, execution, seq, command);
    if (execution->claim != NULL && !void_command_fits(view, execution->claim, command)) {
        decision->code = CODE_INTERNAL;
    } else if (rights_matter(view, command)) {
        decision->code =
            rights_judge(view, command, execution->time_ns, &view->sender, &plan.payer);
    }
    if (decision->code == CODE_OK) {
        decision->code = row->decide(view, command, decision, &plan);
    }
    /* Events and the scrub take each record of another command for something that was done. */
    assert(row->shown == SHOWN_PAYMENT || decision->code == CODE_OK ||
           !code_stored(decision->code));
    if (execution->claim != NULL && !execution->atomic) {
        decision->code = void_code(view, execution->claim->expected, decision->code);
    }
    if (!code_stored(decision->code)) {
        buffer_clear(&view->record);
        return;
    }
    view->rows_read += apply_work(command, decision->code);
    effect_do(view, command, decision, &plan);
    ledger_record(view, command, form, decision);
}

void ledger_do(struct view *view, const struct command *command, struct text form,
               struct decision *decision)
{
    struct plan plan;
    plan_begin(&plan);
    decision->sides_count = 0;
    effect_do(view, command, decision, &plan);
    record_put(view, command, form, decision);
}

void ledger_refuse(struct view *view, const struct execution *execution, uint64_t seq,
                   const struct command *command, struct text form, enum code code,
                   struct decision *decision)
{
    assert(code != CODE_OK);
    decision_begin(decision, execution, seq, command);
    decision->code = code;
    ledger_record(view, command, form, decision);
}
