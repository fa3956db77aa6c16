/*
 * The one function that decides about money. It runs on the leader before a proposal (on an
 * overlay) and at apply on every node (on the store), and must come to the same decision: no clock
 * but the entry's time, no floats, no pointer or hash order.
 *
 * The order of checks is a contract with clients (docs/reference/protocol.md): id seen before,
 * original, accounts exist, currency, accounts differ, closed accounts, expired accounts,
 * preconditions (reference), valid_until, up_to amounts, overflow, frozen accounts, balance limits,
 * conditions, mandates, debit rules, credit rules; each check runs over all legs before the next
 * check begins.
 */
#ifndef LEDGER_EXECUTE_H
#define LEDGER_EXECUTE_H

#include "ledger/model/entry.h"
#include "ledger/model/state.h"

/* What the leader says about a command in the log. */
struct claim {
    enum code expected;
    bool suspect; /* the leader's state is known to differ from this one */
};

/* What a command does not decide itself. */
struct execution {
    uint64_t term; /* of the entry */
    int64_t time_ns;
    bool together; /* it came with the command before it, in one atomic batch */
    bool atomic;   /* it is an item of one */
    /* Every node decides it. Metadata text is then not compared, as some may have erased it. */
    bool replicated;
    bool simulated; /* by payment.simulate, which leaves no record */
    /* It comes from a committed entry, and the leader's state may have been wrong (void.h). */
    const struct claim *claim;
};

/*
 * Decides about a command that takes `seq` and changes the view accordingly, recording it. `form`
 * is the command's entry form. Without a claim the command must be new: its id was not seen.
 * A refusal whose code is not `stored` (base/errors.def) leaves nothing on the view, and
 * view->record empty: its command is not for the log, or is void if it came from there.
 */
void ledger_execute(struct view *view, const struct execution *execution, uint64_t seq,
                    const struct command *command, struct text form, struct decision *decision);

/*
 * Does what a record says was decided, without asking any rule: sides are made anew, and the
 * command recorded again. STATUS_CORRUPT in view->error where the state is not the one that it was
 * decided on.
 */
void ledger_do(struct view *view, const struct command *command, struct text form,
               struct decision *decision);

/* Records a command as refused without judging it (batch_aborted). */
void ledger_refuse(struct view *view, const struct execution *execution, uint64_t seq,
                   const struct command *command, struct text form, enum code code,
                   struct decision *decision);

/*
 * Records a decision that was made on another view (the trial run of an atomic batch). A payment's
 * id is burnt only where the code is `recorded`: those that were aborted with others may come
 * again. Sets the form of the decision's metadata, and its salt.
 */
void ledger_record(struct view *view, const struct command *command, struct text form,
                   struct decision *decision);

/* The rows that the cost of a resolved command covers. */
static inline uint32_t work_usual_rows(const struct command *command)
{
    const bool has_original =
        command->kind == COMMAND_PAYMENT &&
        (payment_follows(&command->payment) || payment_shares_id(&command->payment));
    return WORK_COMMAND_ROWS + WORK_LEG_ROWS * command_cost(command) +
           (has_original ? WORK_ORIGINAL_ROWS : 0);
}

/*
 * Estimates, in rows, of work that is done only when an entry is applied and answered. The leader
 * adds them to the rows that it has read, so that they count towards the size of the entry.
 */

enum { WORK_DATED_ROWS = 32 }; /* for each leg: the sums by effective time of its two accounts */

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
