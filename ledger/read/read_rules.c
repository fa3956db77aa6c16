/* Which mandates and rules a list has, and what answers and refusals say of them. */
#include "ledger/read/read_rules.h"

#include "base/check.h"
#include "ledger/api/user_shown.h"
#include "ledger/model/rule_row.h"
#include "ledger/read/read_internal.h"

enum status read_rule(struct store_txn *txn, uint64_t seq, struct rule *rule)
{
    const enum status status = store_value(txn, TABLE_RULES, key_of_number(&seq), rule);
    return status == STATUS_NOT_FOUND ? store_value(txn, TABLE_MANDATES, key_of_number(&seq), rule)
                                      : status;
}

/* From its record, so that the text outlives the caller's struct. */
static enum status id_borrow(struct store_txn *txn, uint64_t seq, struct text *id)
{
    struct record record;
    struct command command;
    const enum status status = store_referred(store_command(txn, seq, &record, &command));
    if (status != STATUS_OK) {
        return status;
    }
    if (command.kind != COMMAND_MANDATE_CREATE && command.kind != COMMAND_RULE_CREATE) {
        return STATUS_CORRUPT;
    }
    *id = command.rule_create.id;
    return STATUS_OK;
}

static enum status names_fill(struct store_txn *txn, struct rule_shown *shown)
{
    const struct rule *rule = &shown->rule;
    enum status status =
        rule->holder != 0 ? store_user_id(txn, rule->holder, &shown->holder) : STATUS_OK;
    if (status == STATUS_OK && rule->lent) {
        status = store_user_id(txn, rule->giver, &shown->giver);
    }
    if (status == STATUS_OK && rule->currency != 0) {
        status = store_currency_code(txn, rule->currency, &shown->currency);
    }
    for (uint32_t i = 0; i < rule->approvers_count && status == STATUS_OK; i++) {
        status = store_user_id(txn, rule->approvers[i], &shown->approvers[i]);
    }
    return store_referred(status);
}

/* account: its number, or 0 for a mandate. */
static enum status available_fill(struct store_txn *txn, uint64_t account, int64_t time_ns,
                                  struct rule_shown *shown)
{
    uint8_t key[COUNTER_KEY_BYTES];
    struct counter counter = {0};
    const enum status status =
        store_value(txn, TABLE_COUNTERS, counter_key(key, shown->rule.seq, account), &counter);
    shown->available = counter_left(&counter, &shown->rule, time_ns);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

enum status read_rule_shown(struct store_txn *txn, const struct rule *rule, int64_t time_ns,
                            struct rule_shown *shown)
{
    const bool live = rule_is_live(rule, time_ns);
    *shown =
        (struct rule_shown){.rule = *rule,
                            .holder = TEXT(""),
                            .giver = TEXT(""),
                            .currency = TEXT(""),
                            .live = live,
                            .resets_ns = live ? period_resets_ns(rule->per, time_ns) : INT64_MAX};
    const enum status status = live && rule->holder != 0 && rule->has_max
                                   ? available_fill(txn, 0, time_ns, shown)
                                   : STATUS_OK;
    return status == STATUS_OK ? names_fill(txn, shown) : status;
}

enum status read_rule_refusal(struct store_txn *txn, const struct decision *decision,
                              struct outcome *outcome)
{
    struct rule rule;
    struct currency currency;
    enum status status = read_rule(txn, decision->rule, &rule);
    if (status == STATUS_OK) {
        status = rule.has_max ? store_currency(txn, rule.currency, &currency) : STATUS_CORRUPT;
    }
    if (status != STATUS_OK) {
        return store_referred(status);
    }
    outcome->limit = (struct outcome_limit){.kind = rule.holder != 0   ? LIMIT_MANDATE
                                                    : rule.each_credit ? LIMIT_CREDIT_RULE
                                                                       : LIMIT_DEBIT_RULE,
                                            .per = rule.per,
                                            .scale = currency.scale};
    return id_borrow(txn, rule.seq, &outcome->subject);
}

/* The first that was made after this seq; STATUS_NOT_FOUND at the end. */
static enum status mandate_next(struct store_txn *txn, uint64_t after, struct rule *mandate)
{
    struct store_row row;
    const enum status status = store_next(txn, TABLE_MANDATES, key_of_number(&after), &row);
    return status == STATUS_OK ? rule_row_read(row.key, row.value, mandate) : status;
}

enum status read_keyless_mandates(struct store_txn *txn, int64_t time_ns,
                                  struct access_shown *shown)
{
    struct rule mandate;
    enum status status = mandate_next(txn, 0, &mandate);
    shown->mandates_count = 0;
    while (status == STATUS_OK) {
        if (mandate.giver == 0 && rule_is_live(&mandate, time_ns)) {
            const uint64_t index = shown->mandates_count++;
            status = index < LIST_ITEMS_MAX ? id_borrow(txn, mandate.seq, &shown->mandates[index])
                                            : STATUS_OK;
        }
        status = status == STATUS_OK ? mandate_next(txn, mandate.seq, &mandate) : status;
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* ---- lists: oldest first; the cursor is the seq of the last one that was looked at ----------- */

static enum status in_force_read(struct store_txn *txn, uint64_t holder, struct in_force *in_force)
{
    in_force->count = 0;
    const enum status status = store_value(txn, TABLE_IN_FORCE, key_of_number(&holder), in_force);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* An agent also sees the debit rules that bind what it may pay. */
static bool is_seen(struct run *run, const struct rule *rule)
{
    struct in_force held;
    if (run->viewer == NULL || rule_concerns(rule, run->viewer)) {
        return true;
    }
    if (rule->holder != 0 || rule->each_credit ||
        !state_in_force(run_view(run), run->viewer->number, &held)) {
        return false;
    }
    for (uint32_t i = 0; i < held.count; i++) {
        struct rule mandate;
        if (state_rule_of(run_view(run), TABLE_MANDATES, held.seqs[i], &mandate) &&
            rule_is_live(&mandate, run->head.time_ns) &&
            rule_touches(rule, name_text(&mandate.debit))) {
            return true;
        }
    }
    return false;
}

/* account: NULL, or the one account whose rules are listed. */
static enum status rule_add(struct run *run, const struct rule *rule, const struct account *account)
{
    struct rule_shown shown;
    run->looked++;
    run->head.cursor = rule->seq;
    if (!rule_is_live(rule, run->head.time_ns) || !is_seen(run, rule) ||
        (account != NULL && !rule_applies(rule, account))) {
        return STATUS_OK;
    }
    enum status status = read_rule_shown(run->txn, rule, run->head.time_ns, &shown);
    shown.of_account = account != NULL;
    if (account != NULL && rule->per == PERIOD_BALANCE) {
        shown.available = rule_room(rule, account, 0);
    } else if (status == STATUS_OK && account != NULL) {
        status = available_fill(run->txn, account->number, run->head.time_ns, &shown);
    }
    if (status == STATUS_OK) {
        run_add(run, &(struct found){.kind = FOUND_RULE, .rule = &shown});
    }
    return status;
}

static enum status in_force_list(struct run *run, uint64_t holder, const struct account *account)
{
    struct in_force in_force;
    enum status status = in_force_read(run->txn, holder, &in_force);
    for (uint32_t i = 0; status == STATUS_OK && i < in_force.count; i++) {
        struct rule rule;
        if (run_full(run)) {
            return STATUS_OK;
        }
        if (in_force.seqs[i] > run->query->cursor) {
            status = store_referred(read_rule(run->txn, in_force.seqs[i], &rule));
            status = status == STATUS_OK ? rule_add(run, &rule, account) : status;
        }
    }
    run->head.cursor = 0;
    return status;
}

/* What an account has spent is visible only with the account, even to a holder or an approver. */
static enum status account_rules_list(struct run *run)
{
    struct account account;
    uint64_t number = 0;
    enum status status = run_account(run, &number);
    if (status == STATUS_OK && number == 0) {
        run->head.code = CODE_NOT_FOUND;
        return STATUS_OK;
    }
    if (status == STATUS_OK) {
        status = store_referred(store_account(run->txn, number, &account));
    }
    return status == STATUS_OK ? in_force_list(run, 0, &account) : status;
}

static enum status mandates_list(struct run *run)
{
    struct rule mandate;
    enum status status = mandate_next(run->txn, run->query->cursor, &mandate);
    while (status == STATUS_OK && !run_full(run)) {
        status = rule_add(run, &mandate, NULL);
        status = status == STATUS_OK ? mandate_next(run->txn, mandate.seq, &mandate) : status;
    }
    run->head.cursor = status == STATUS_OK ? run->head.cursor : 0;
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

enum status run_rule_list(struct run *run)
{
    const struct query *query = run->query;
    const struct text id = {.data = query->account, .size = query->account_size};
    uint64_t holder = 0;
    if (query->cursor > run->head.seq) {
        run->head.code = CODE_CURSOR_INVALID;
        return STATUS_OK;
    }
    if (query->kind == QUERY_RULE_LIST) {
        return id.size == 0 ? in_force_list(run, 0, NULL) : account_rules_list(run);
    }
    if (id.size == 0) {
        return mandates_list(run);
    }
    const enum status status = store_value(run->txn, TABLE_USER_IDS, id, &holder);
    if (status == STATUS_NOT_FOUND) {
        return STATUS_OK; /* which users there are is not everybody's business */
    }
    return status == STATUS_OK ? in_force_list(run, holder, NULL) : status;
}
