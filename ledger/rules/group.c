/*
 * Decides about an atomic batch: runs its payments over a view of their own, and keeps that only
 * where none was refused.
 */
#include "ledger/rules/group.h"

#include "base/check.h"
#include "ledger/rules/void.h"

/* The next payment of a group. Groups do not nest, and hold nothing but payments. */
static enum status read_payment(struct reader *items, struct entry_item *item,
                                struct command *command, struct text *form)
{
    if (entry_item_read(items, item) != STATUS_OK || item->kind != ENTRY_ITEM_COMMAND) {
        return STATUS_CORRUPT;
    }
    if (command_read(items, command, form) != STATUS_OK || command->kind != COMMAND_PAYMENT) {
        return STATUS_CORRUPT;
    }
    return STATUS_OK;
}

/* Records say which payments came together: each but the first, with the one before it. */
static struct execution execution_of(const struct group *group, uint32_t number)
{
    struct execution execution = group->execution;
    execution.together = number > 0;
    execution.atomic = true;
    execution.claim = NULL; /* only the trial checks it */
    return execution;
}

/* The trial never reaches these payments, yet the client is told that they were not made. */
static bool rest_has_used_id(const struct group *group, struct reader rest, uint32_t count)
{
    if (group->execution.claim == NULL || view_level(group->view) < LEVEL_ABORTED_CHECKED) {
        return false;
    }
    struct entry_item item;
    struct command command;
    struct text form;
    for (; count > 0 && read_payment(&rest, &item, &command, &form) == STATUS_OK; count--) {
        if (void_id_is_used(group->view, &command.payment)) {
            return true;
        }
    }
    return false;
}

static int64_t larger(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static int64_t usual_counters(const struct payment *payment)
{
    const int64_t legs = payment->legs_count > ATOMIC_NARROW_LEGS ? 1
                         : payment_follows(payment)               ? payment->legs_count
                                                                  : ATOMIC_NARROW_LEGS;
    return ATOMIC_COUNTERS * legs;
}

uint64_t work_extra_rows(const struct overlay *trial, struct work_mark before,
                         const struct command *item)
{
    const struct payment *payment = &item->payment;
    const struct work_mark now = work_mark(trial);
    const int64_t cost = command_cost(item);
    const int64_t counters = (int64_t)(now.counters - before.counters);
    int64_t rows = (int64_t)(now.rows - before.rows);
    int64_t accounts = 0;
    if (payment_holds(payment)) { /* the index of holds has a row and a page for each account */
        rows += ATOMIC_HOLD_LEG_ROWS * (cost - 1);
        accounts = (int64_t)(now.accounts - before.accounts);
    }
    const int64_t extra_rows =
        payment_follows(payment)
            ? rows + counters - larger(ATOMIC_LINKED_LEG_ROWS * cost, ATOMIC_LINKED_ROWS_MIN)
            : rows - larger(work_usual_rows(item), ATOMIC_USUAL_ROWS_MIN);
    const int64_t counter_rows = (counters - usual_counters(payment)) * ATOMIC_COUNTER_ROWS;
    const int64_t account_rows = (accounts - ATOMIC_HOLD_ACCOUNTS) * ATOMIC_HOLD_ACCOUNT_ROWS;
    return (uint64_t)larger(larger(0, extra_rows), larger(counter_rows, account_rows));
}

/* Finds the first payment that is refused after those before it; group->count where there is none.
 */
static enum status run_trial(const struct group *group, struct reader items, uint32_t *culprit,
                             struct decision *decision)
{
    struct overlay *trial = group->trial;
    overlay_clear(trial, group->view);
    enum status status = STATUS_OK;
    uint32_t number = 0;
    uint64_t extra_rows = 0;
    for (; number < group->count; number++) {
        if (group->is_capped && extra_rows >= ATOMIC_EXTRA_ROWS_MAX) {
            *decision = (struct decision){.code = CODE_BATCH_TOO_LARGE};
            break;
        }
        struct entry_item item;
        struct command command;
        struct text form;
        status = read_payment(&items, &item, &command, &form);
        if (status != STATUS_OK) {
            break;
        }
        struct execution execution = execution_of(group, number);
        execution.claim = group->execution.claim;
        const struct work_mark before = work_mark(trial);
        ledger_execute(&trial->view, &execution, group->first_seq + number, &command, form,
                       decision);
        extra_rows += work_extra_rows(trial, before, &command);
        /* The expected code of the first refused payment, or of the last one, fixes all others. */
        if (execution.claim != NULL && (decision->code != CODE_OK || number + 1 == group->count)) {
            decision->code = void_code(&trial->view, item.expected, decision->code);
        }
        if (decision->code != CODE_OK) {
            if (rest_has_used_id(group, items, group->count - number - 1)) {
                decision->code = CODE_INTERNAL;
            }
            break;
        }
    }
    view_fail(group->view, trial->view.error);
    overlay_clear(trial, group->view);
    *culprit = number;
    return status;
}

enum status group_execute(const struct group *group, struct reader *items, group_visit visit,
                          void *visit_data)
{
    assert(group->count > 0 && group->count <= ENTRY_COMMANDS_MAX);
    assert(group->view != &group->trial->view);
    uint32_t culprit;
    struct decision refusal;
    const enum status tried = run_trial(group, *items, &culprit, &refusal);
    if (tried != STATUS_OK) {
        return tried;
    }
    const bool all_fine = culprit == group->count;
    if (!all_fine && !code_stored(refusal.code)) {
        *group->bar = (struct group_bar){
            .code = refusal.code, .field = refusal.field, .leg = refusal.leg, .number = culprit};
        return STATUS_OK;
    }
    for (uint32_t number = 0; number < group->count; number++) {
        struct entry_item item;
        struct command command;
        struct text form;
        const enum status status = read_payment(items, &item, &command, &form);
        if (status != STATUS_OK) {
            return status;
        }
        const uint64_t seq = group->first_seq + number;
        const struct execution execution = execution_of(group, number);
        struct decision decision;
        if (all_fine) {
            ledger_execute(group->view, &execution, seq, &command, form, &decision);
        } else if (number == culprit) {
            /* Judged on the trial, where it saw the payments before it. */
            ledger_record(group->view, &command, form, &refusal);
            visit(visit_data, number, &item, &command, &refusal);
            continue;
        } else {
            ledger_refuse(group->view, &execution, seq, &command, form, CODE_BATCH_ABORTED,
                          &decision);
        }
        assert(decision.code == (all_fine ? CODE_OK : CODE_BATCH_ABORTED) ||
               group->view->error != STATUS_OK);
        visit(visit_data, number, &item, &command, &decision);
    }
    return STATUS_OK;
}

enum status item_execute(const struct group *group, const struct entry_item *head,
                         struct reader *items, group_visit visit, void *visit_data)
{
    struct command command;
    struct text form;
    struct decision decision;
    if (head->kind == ENTRY_ITEM_COMMAND) {
        const enum status status = command_read(items, &command, &form);
        if (status == STATUS_OK) {
            ledger_execute(group->view, &group->execution, group->first_seq, &command, form,
                           &decision);
            visit(visit_data, 0, head, &command, &decision);
        }
        return status;
    }
    struct group_bar bar = {.code = CODE_OK};
    struct group whole = *group;
    whole.count = head->group_count;
    whole.bar = &bar;
    enum status status = group_execute(&whole, items, visit, visit_data);
    for (uint32_t number = 0; bar.code != CODE_OK && number < whole.count; number++) {
        struct entry_item item;
        status = read_payment(items, &item, &command, &form);
        if (status != STATUS_OK) {
            break;
        }
        decision = (struct decision){.code = bar.code, .seq = whole.first_seq + number};
        visit(visit_data, number, &item, &command, &decision);
    }
    return status;
}
