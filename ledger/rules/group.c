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

/* Finds the first payment that is refused after those before it; group->count where there is none.
 */
static enum status run_trial(const struct group *group, struct reader items, uint32_t *culprit,
                             struct decision *decision)
{
    struct overlay *trial = group->trial;
    overlay_clear(trial, group->view);
    enum status status = STATUS_OK;
    uint32_t number = 0;
    for (; number < group->count; number++) {
        struct entry_item item;
        struct command command;
        struct text form;
        status = read_payment(&items, &item, &command, &form);
        if (status != STATUS_OK) {
            break;
        }
        struct execution execution = execution_of(group, number);
        execution.claim = group->execution.claim;
        ledger_execute(&trial->view, &execution, group->first_seq + number, &command, form,
                       decision);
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

enum status group_conclude(const struct group *group, uint32_t culprit, struct decision *refusal,
                           struct reader *items, group_visit visit, void *visit_data)
{
    const bool all_fine = culprit == group->count;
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
            ledger_record(group->view, &command, form, refusal);
            visit(visit_data, number, &item, &command, refusal);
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

enum status group_execute(const struct group *group, struct reader *items, group_visit visit,
                          void *visit_data)
{
    assert(group->count > 0 && group->count <= ENTRY_COMMANDS_MAX);
    assert(group->view != &group->trial->view);
    uint32_t culprit;
    struct decision refusal;
    enum status status = run_trial(group, *items, &culprit, &refusal);
    if (status != STATUS_OK) {
        return status;
    }
    if (culprit == group->count || code_stored(refusal.code)) {
        return group_conclude(group, culprit, &refusal, items, visit, visit_data);
    }
    for (uint32_t number = 0; number < group->count; number++) {
        struct entry_item item;
        struct command command;
        struct text form;
        status = read_payment(items, &item, &command, &form);
        if (status != STATUS_OK) {
            break;
        }
        const struct decision decision = {.code = refusal.code, .seq = group->first_seq + number};
        visit(visit_data, number, &item, &command, &decision);
    }
    return status;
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
    struct group whole = *group;
    whole.count = head->group_count;
    return group_execute(&whole, items, visit, visit_data);
}
