/*
 * Has it been seen before? What was is answered from its record and takes no seq.
 */
#include "ledger/engine/internal.h"

#include "base/check.h"
#include "base/mutant.h"
#include "ledger/rules/approval.h"
#include "ledger/rules/compare.h"
#include "ledger/rules/credit/spending.h"
#include "ledger/rules/original.h"
#include "ledger/rules/resolve.h"
#include "ledger/rules/rights.h"
#include "ledger/rules/sight.h"
#include "ledger/rules/sweep.h"

/* What its answer names. */
void item_identify(struct item *item, const struct command *command)
{
    item->kind = command->kind;
    item->user = command->sender.user;
    if (command->kind == COMMAND_PAYMENT) {
        item->id = command->payment.id;
        item->short_form = command->payment.short_form;
        item->plain = payment_is_plain(&command->payment) && !command->payment.up_to &&
                      !command->payment.force && !command->payment.use_expiring;
        return;
    }
    item->subject = command_text(command, (enum field)command_row(command->kind)->fields[0].number);
}

/* What the log keeps of a command that was not seen before. */
static void resolve_new(struct view *view, int64_t time_ns, struct command *command)
{
    if (command->kind == COMMAND_PAYMENT && payment_follows(&command->payment)) {
        struct user room;
        const struct user *viewer = sight_viewer_find(view, command->sender.user, &room);
        original_resolve(view, viewer, &command->payment, time_ns);
        if (command->payment.use_expiring) {
            spending_cost_note(view, &command->payment, time_ns);
        }
        return;
    }
    resolve_drop_own_currencies(view, command);
    if (command->kind == COMMAND_PAYMENT && command->payment.up_to) {
        sweep_resolve(view, &command->payment);
    } else if (command->kind == COMMAND_PAYMENT && command->payment.use_expiring) {
        spending_resolve(view, &command->payment, time_ns);
    }
}

/* The other fields decide about a retry if its original's text is erased, or may be on some node.
 */
static bool ignores_metadata(const struct item *item, const struct command *seen)
{
    const struct text *metadata = command_metadata(seen);
    return (item->request != NULL && item->request->checked) ||
           (metadata != NULL && metadata_is_erased(*metadata) &&
            command_row(seen->kind)->does != DOES_CHANGE && !MUTANT("retry-compares-erased"));
}

void classify(struct view *view, int64_t time_ns, struct command *command, struct item *item)
{
    const struct command_row *row = command_row(command->kind);
    struct seen seen;
    item_identify(item, command);
    resolve(view, command);
    item->disposition = ITEM_IN_ENTRY;
    if (command->kind == COMMAND_PAYMENT && command->payment.step != STEP_NONE) {
        item->replay = approval_resolve(view, &command->payment);
        item->short_form = command->payment.legs_count == 0 || command->payment.short_form;
        if (command->payment.use_expiring) {
            spending_cost_note(view, &command->payment, time_ns);
        }
        /* The response shows a payment that is no longer pending, and its legs are not known. */
        view->rows_read += command->payment.legs_count == 0 ? WORK_SHOWN_ROWS * LEGS_MAX : 0;
        return;
    }
    if (!row->seen(view, command, &seen)) {
        resolve_new(view, time_ns, command);
        return;
    }
    seen.command.kind = command->kind;
    if (ignores_metadata(item, &seen.command)) {
        command_metadata_set(&seen.command, command_metadata(command));
    }
    const struct difference difference = compare_command(view, command, &seen.command);
    if (difference.field != FIELD_NONE && row->does == DOES_CHANGE) {
        return;
    }
    const enum code taken =
        row->shown == SHOWN_PAYMENT ? CODE_IDEMPOTENCY_MISMATCH : CODE_ALREADY_EXISTS;
    item->replay = seen.number;
    item->recorded_legs = command->kind == COMMAND_PAYMENT ? (uint8_t)seen.legs_count : 0;
    item->disposition = difference.field != FIELD_NONE ? ITEM_FIXED : ITEM_REPLAY;
    item->code = difference.field != FIELD_NONE ? taken : seen.code;
    item->field = difference.field;
    item->leg = difference.leg;
}

/* What a client wrote for an account of a leg; nothing where he named only the payment before. */
static struct text leg_text(const struct payment *payment, enum field field, uint32_t leg)
{
    const struct leg *of = &payment->legs[leg];
    return payment_follows(payment) ? TEXT("")
           : field == FIELD_DEBIT   ? of->debit.text
           : field == FIELD_CREDIT  ? of->credit.text
                                    : TEXT("");
}

void item_refuse(struct item *item, const struct command *command, enum code code, enum field field,
                 uint32_t leg)
{
    const bool pays = command->kind == COMMAND_PAYMENT;
    if (pays && code == CODE_ALREADY_EXISTS) {
        assert(command->payment.step != STEP_NONE && item->replay != 0);
        item->disposition = ITEM_REPLAY; /* a step that changes nothing: the payment as it stands */
        return;
    }
    const struct text subject = pays ? leg_text(&command->payment, field, leg)
                                : field == FIELD_APPROVERS && code == CODE_NOT_FOUND
                                    ? command->rule_create.approvers.list[leg]
                                    : command_text(command, field);
    item->disposition = ITEM_FIXED;
    item->code = code;
    item->replay = 0;
    /* Accounts of a payment that follows one were not named by its client, but the original. */
    item->field = pays && payment_follows(&command->payment) && field != FIELD_NONE &&
                          field != FIELD_EFFECTIVE_AT
                      ? payment_kind_field(&command->payment)
                      : field;
    /* The legs are resolved only if the sender can read the original (resolve_new). */
    const bool of_original = code == CODE_NOT_ALLOWED && item->field != field &&
                             command->payment.has_legs &&
                             (field == FIELD_DEBIT || field == FIELD_CREDIT);
    item->account =
        of_original
            ? payment_side(&command->payment,
                           2 * payment_party_leg(&command->payment, leg) + (field == FIELD_CREDIT))
                  ->number
            : 0;
    item->leg = item->field == field || of_original ? leg : 0;
    /* A field that is no name is about the object that the item names. */
    item->subject = subject.size > 0 ? subject : item->subject;
}

/*
 * A simulation leaves no trace, so it must not test a balance that its sender cannot read. An
 * account that does not exist counts as credit-normal.
 */
static void classify_simulated(struct view *view, int64_t time_ns, const struct command *command,
                               struct item *item)
{
    const struct payment *payment = &command->payment;
    const struct user *payer = NULL;
    if (rights_judge(view, command, time_ns, &view->sender, &payer) != CODE_OK ||
        payment_only_frees(payment) || (payment_follows(payment) && !payment->has_legs)) {
        return; /* it lowers nothing */
    }
    for (uint32_t side = 0; side < 2 * payment->legs_count; side++) {
        const struct leg *leg = &payment->legs[side / 2];
        const bool is_credit = side % 2 == 1;
        const struct ref *ref =
            payment_side(payment, 2 * payment_party_leg(payment, side / 2) + side % 2);
        struct account account;
        const bool exists = state_account(view, ref->number, &account);
        const bool lowers = is_credit == (exists && account.debit_normal) &&
                            (leg->amount > 0 || !payment_follows(payment));
        if (lowers &&
            !sight_account(sight_viewer(payer), exists ? text_of(account.id) : ref->text)) {
            item_refuse(item, command, CODE_NOT_ALLOWED, is_credit ? FIELD_CREDIT : FIELD_DEBIT,
                        payment->use_expiring && payment->divided ? 0 : side / 2);
            return;
        }
    }
}

void classify_sender(struct view *view, int64_t time_ns, const struct command *command,
                     struct item *item)
{
    const struct user *payer = NULL;
    if (!rights_matter(view, command)) {
        return;
    }
    if (item->disposition == ITEM_IN_ENTRY) {
        if (item->request != NULL && item->request->simulated) {
            classify_simulated(view, time_ns, command, item);
        }
        return;
    }
    const enum code code = rights_judge(view, command, time_ns, &view->sender, &payer);
    if (code != CODE_OK) {
        item_refuse(item, command, code, FIELD_NONE, 0);
    } else if (command->kind == COMMAND_PAYMENT &&
               sight_hides(view, sight_viewer(payer), &command->payment.id)) {
        /* The id is taken; whether he has guessed the rest is not told. */
        item_refuse(item, command, CODE_IDEMPOTENCY_MISMATCH, FIELD_NONE, 0);
    }
}
