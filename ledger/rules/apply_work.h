/*
 * Estimates, in rows, of work that is done only when an entry is applied and answered. The leader
 * adds them to the rows that it has read, so that they count towards the size of the entry.
 */
#ifndef LEDGER_APPLY_WORK_H
#define LEDGER_APPLY_WORK_H

#include "ledger/model/command.h"

enum { WORK_DATED_ROWS = 64 }; /* for each leg: the sums by effective time of its two accounts */

/* The response to such a refusal reads the accounts of another payment, whose width is unknown. */
static inline uint32_t apply_work_of_refusal(enum code code)
{
    return code == CODE_REFERENCE_CONFLICT || code == CODE_ORIGINAL_DIFFERS ? 2 * LEGS_MAX : 0;
}

static inline uint32_t apply_work(const struct command *command, enum code code)
{
    if (code != CODE_OK) {
        return apply_work_of_refusal(code);
    }
    return command->kind == COMMAND_PAYMENT && command->payment.has_effective_at
               ? WORK_DATED_ROWS * command->payment.legs_count
               : 0;
}

/* Each approver's event index needs to know whether that user sees one of the accounts. */
static inline uint32_t apply_work_of_approvers(const struct payment *payment, uint32_t approvers)
{
    return 2 * payment->legs_count * approvers;
}

#endif
