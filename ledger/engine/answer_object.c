/* Answers of commands other than payments: what they made or changed, as it stands now. */
#include "ledger/engine/internal.h"

#include "base/check.h"
#include "ledger/api/user_shown.h"
#include "ledger/model/codec.h"
#include "ledger/read/read.h"
#include "ledger/read/read_rules.h"
#include "ledger/rules/period.h"

/* The head of an answer that shows an object. decision NULL: it was made before, as it says. */
static void object_add(const struct item *item, const struct decision *decision, uint64_t seq,
                       uint64_t term, int64_t time_ns)
{
    struct outcome outcome;
    outcome_begin(&outcome, item);
    outcome.replayed = decision == NULL;
    outcome.seq = decision == NULL ? seq : decision->seq;
    outcome.term = decision == NULL ? term : decision->term;
    outcome.time_ns = decision == NULL ? time_ns : decision->time_ns;
    outcome_add(item->request, &outcome);
}

static bool answer_currency(struct view *view, const struct item *item,
                            const struct decision *decision)
{
    uint32_t number = 0;
    struct currency currency;
    struct currency_shown shown;
    if (!state_currency_number(view, item->subject, &number) ||
        !state_currency(view, number, &currency)) {
        return false;
    }
    object_add(item, decision, currency.seq, currency.term, currency.time_ns);
    currency_shown_of(&currency, &shown);
    currency_shown_write(&item->request->outcomes, &shown);
    return true;
}

static bool answer_account(struct view *view, int64_t time_ns, const struct item *item,
                           const struct decision *decision)
{
    uint64_t number = 0;
    struct account account;
    struct currency currency;
    struct account_shown shown;
    if (!state_account_number(view, item->subject, &number) ||
        !state_account(view, number, &account) ||
        !state_currency(view, account.currency, &currency)) {
        return false;
    }
    if (command_row(item->kind)->does == DOES_CHANGE) {
        object_add(item, decision, 0, 0, 0); /* a change that was none has no seq */
    } else {
        object_add(item, decision, account.seq, account.term, account.time_ns);
    }
    account_shown_of(&account, &currency, &shown);
    if (view->count[TABLE_CREDITS] != 0) {
        account_shown_credit(view, &account, time_ns, &shown);
    }
    shown.metadata = state_account_metadata(view, &account, &shown.metadata_erased);
    account_shown_write(&item->request->outcomes, &shown);
    return view->error == STATUS_OK;
}

static bool answer_user(struct view *view, const struct item *item, const struct decision *decision)
{
    uint64_t number = 0;
    struct user user;
    struct user maker = {0};
    if (!state_user_number(view, item->subject, &number) || !state_user(view, number, &user) ||
        (user.maker != 0 && !state_user(view, user.maker, &maker))) {
        return false;
    }
    if (command_row(item->kind)->does == DOES_CHANGE) {
        object_add(item, decision, 0, 0, 0); /* a change that was none has no seq */
    } else {
        object_add(item, decision, user.seq, user.term, user.time_ns);
    }
    user_shown_write(&item->request->outcomes, &user, text_of(maker.id));
    return true;
}

static bool answer_rule(struct ledger *ledger, const struct item *item,
                        const struct decision *decision)
{
    struct view *view = &ledger->store_view.view;
    struct rule rule;
    struct rule_shown shown;
    struct record made = {0}; /* an end that was none has no seq */
    if (!state_rule_named(view, item->subject, &rule)) {
        return false;
    }
    if (command_row(item->kind)->does != DOES_CHANGE) {
        view_fail(view, store_referred(store_record(ledger->txn, rule.seq, &made)));
    }
    view_fail(view, read_rule_shown(ledger->txn, &rule, ledger->applying_ns, &shown));
    if (view->error != STATUS_OK) {
        return false;
    }
    object_add(item, decision, made.decision.seq, made.decision.term, made.decision.time_ns);
    rule_shown_write(&item->request->outcomes, &shown);
    return true;
}

/* Who closes the ledger sees who can open it again, and what anybody may have let himself pay. */
static bool answer_access(struct ledger *ledger, const struct item *item,
                          const struct decision *decision)
{
    struct view *view = &ledger->store_view.view;
    struct access_rules rules;
    struct user users[ADMINS_MAX];
    state_access(view, &rules);
    struct access_shown shown = {.closed = rules.closed, .admins_count = rules.admins_count};
    for (uint32_t i = 0; i < rules.admins_count; i++) {
        if (!state_user(view, rules.admins[i], &users[i])) {
            return false;
        }
        shown.admins[i] = (struct text){.data = users[i].id, .size = users[i].id_size};
    }
    view_fail(view, read_keyless_mandates(ledger->txn, ledger->applying_ns, &shown));
    if (view->error != STATUS_OK) {
        return false;
    }
    object_add(item, decision, 0, 0, 0);
    access_shown_write(&item->request->outcomes, &shown);
    return true;
}

static bool answer_level(struct ledger *ledger, const struct item *item,
                         const struct decision *decision)
{
    object_add(item, decision, 0, 0, 0); /* no command stands for a level that was there */
    write_varint(&item->request->outcomes, view_level(&ledger->store_view.view));
    return true;
}

/* An erasure is never a replay, so it has a decision. */
static bool answer_erasure(struct view *view, const struct item *item,
                           const struct decision *decision)
{
    struct command command;
    assert(decision != NULL);
    if (!state_command(view, decision->seq, &command)) {
        return false;
    }
    object_add(item, decision, 0, 0, 0);
    write_varint(&item->request->outcomes, command.metadata_erase.record);
    write_time(&item->request->outcomes, command.metadata_erase.record_ns);
    return true;
}

static bool answer_period(struct view *view, const struct item *item,
                          const struct decision *decision)
{
    uint8_t room[PERIOD_BYTES_MAX];
    const struct text settings = period_settings_bytes(period_settings(view), room);
    object_add(item, decision, 0, 0, 0);
    write_bytes(&item->request->outcomes, settings.data, settings.size);
    return view->error == STATUS_OK;
}

enum status answer_object(struct ledger *ledger, const struct item *item,
                          const struct decision *decision)
{
    struct view *view = &ledger->store_view.view;
    bool found = false;
    switch (command_row(item->kind)->shown) {
    case SHOWN_ACCOUNT:
        found = answer_account(view, ledger->applying_ns, item, decision);
        break;
    case SHOWN_CURRENCY:
        found = answer_currency(view, item, decision);
        break;
    case SHOWN_LEVEL:
        found = answer_level(ledger, item, decision);
        break;
    case SHOWN_USER:
        found = answer_user(view, item, decision);
        break;
    case SHOWN_ACCESS:
        found = answer_access(ledger, item, decision);
        break;
    case SHOWN_ERASURE:
        found = answer_erasure(view, item, decision);
        break;
    case SHOWN_PERIOD:
        found = answer_period(view, item, decision);
        break;
    case SHOWN_MANDATE:
    case SHOWN_RULE:
        found = answer_rule(ledger, item, decision);
        break;
    case SHOWN_PAYMENT:
        assert(false); /* from its record */
    }
    if (found) {
        return STATUS_OK;
    }
    return view->error != STATUS_OK ? view->error : STATUS_CORRUPT;
}
