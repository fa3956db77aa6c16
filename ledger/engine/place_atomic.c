/*
 * An atomic batch goes into one entry as a group, after two passes. The first looks its ids up and
 * executes nothing, so a resend gets its recorded outcomes before any limit on the work of new
 * payments can refuse it. The second resolves, encodes and executes each new payment on the trial
 * overlay, and stops at the cap. That overlay learns the ids of the batch as it goes: an id that
 * comes twice is a replay of its first payment.
 *
 * A refusal by the limit of a payee that the sender cannot see is always recorded, or the sender
 * could search for that payee's balance without a trace. If later items would have the batch
 * rejected without a record, the batch therefore ends with the refused item.
 */
#include "ledger/engine/internal.h"

#include "base/check.h"
#include "base/mutant.h"
#include "ledger/engine/batch_work.h"
#include "ledger/model/rule.h"
#include "ledger/rules/group.h"
#include "ledger/rules/limit.h"
#include "ledger/rules/rights.h"
#include "ledger/rules/sight.h"

enum { GROUP_HEAD_BYTES_MAX = 4 };

/* A batch on its way into an entry. */
struct batch {
    struct ledger *ledger;
    const struct execution *execution;
    struct ledger_request *request;
    struct item *items; /* one for each payment of the request */
    uint32_t count;     /* of new payments, which are in ledger->scratch */
    uint32_t legs;      /* of these */
    uint32_t wide_legs;
    uint32_t examined;  /* expiring accounts, which the request's cost does not have */
    uint32_t hold_ends; /* payments that may change the mandates of a hold */
    uint32_t usual_rows;
    uint32_t unsent_legs; /* that the items' records have beyond those that were sent */
    struct batch_work work;
    bool has_new;
    bool is_capped;
    bool is_hopeless;  /* it has a mismatch, or a replay of a payment that is refused or waits */
    bool is_oversized; /* its new payments fit no entry */
    bool is_too_wide;  /* for the budget of wide operations, as it is now */
    enum code code;    /* the cap or the budget for long holds has ended it */
    /* The first payment that the trial has refused. */
    struct decision refusal;
    uint32_t culprit;    /* its number among the new ones */
    struct item *barred; /* its item, if the refusal is never recorded */
    struct item bar;     /* what that item is then told */
    bool must_record;    /* it is by the limit of a hidden payee */
};

/* The legs of a classified item's record. Those of a hidden payment must not show in a refusal. */
static uint32_t item_legs(struct view *view, const struct item *item, const struct command *command)
{
    struct user room;
    if (item->disposition == ITEM_IN_ENTRY) {
        return command_cost(command);
    }
    return item->replay == 0 &&
                   sight_hides(view, sight_viewer_find(view, item->user, &room), &item->id)
               ? LEGS_MAX
               : item->recorded_legs;
}

static void item_classify(struct batch *batch, struct command *command, struct item *item)
{
    struct view *view = &batch->ledger->trial.view;
    const struct ledger_request *request = batch->request;
    const struct payment *payment = &command->payment;
    const uint32_t sent_legs = payment_follows(payment) ? 1 : payment->legs_count;
    classify(view, batch->execution->time_ns, command, item);
    classify_sender(view, batch->execution->time_ns, command, item);
    batch->is_capped = !request->simulated && (!request->checked || MUTANT("checks-have-caps")) &&
                       rights_payer(view, item->user) != NULL;
    const uint32_t legs = batch->is_capped ? item_legs(view, item, command) : 0;
    batch->unsent_legs += legs > sent_legs ? legs - sent_legs : 0;
    if (batch->unsent_legs > ATOMIC_UNSENT_LEGS_MAX) {
        batch->code = CODE_BATCH_TOO_LARGE;
    }
    batch->usual_rows += WORK_ATOMIC_PASSES * work_usual_rows(command);
    /* The replay of a payment of this very batch shares the batch's fate. */
    batch->is_hopeless |= item->disposition == ITEM_FIXED ||
                          (item->disposition == ITEM_REPLAY && item->code != CODE_OK &&
                           item->replay < batch->ledger->next_seq);
}

static void command_take(struct reader *rest, struct command *command)
{
    const enum status status = command_read(rest, command, NULL);
    assert(status == STATUS_OK && command->kind == COMMAND_PAYMENT); /* see ledger_submit */
}

static bool batch_goes_on(const struct batch *batch)
{
    return batch->code == CODE_OK && batch->ledger->trial.view.error == STATUS_OK;
}

static bool is_loggable(const struct batch *batch)
{
    return batch_goes_on(batch) && !batch->is_hopeless && !batch->is_oversized &&
           !batch->is_too_wide;
}

/* The first pass. Adds an item for each payment, and classifies those that are recorded. */
static void ids_look_up(struct batch *batch, struct pending *pending)
{
    struct view *view = &batch->ledger->trial.view;
    struct ledger_request *request = batch->request;
    struct reader rest = request->rest;
    const uint32_t first = pending->items_count;
    for (uint32_t i = 0; i < request->count && batch_goes_on(batch); i++) {
        struct item *item = pending_add(pending, request);
        if (item == NULL) {
            view_fail(view, STATUS_NO_MEMORY);
            return;
        }
        struct command command;
        uint64_t seq = 0;
        command_take(&rest, &command);
        item->last = i + 1 == request->count;
        item->disposition = ITEM_IN_ENTRY;
        if (state_payment_seq(view, &command.payment.id, &seq)) {
            item_classify(batch, &command, item);
        }
        batch->has_new |= item->disposition == ITEM_IN_ENTRY;
    }
    batch->items = &pending->items[first];
}

static uint32_t counters_max(const struct batch *batch)
{
    return limits_counters_max(&batch->ledger->overlay.view, batch->legs, batch->hold_ends);
}

/* Adds a new payment to the group in scratch, and returns its form there. */
static struct text group_add(struct batch *batch, const struct command *command)
{
    const struct payment *payment = &command->payment;
    struct ledger *ledger = batch->ledger;
    struct buffer *scratch = &ledger->scratch;
    if (batch->is_oversized) {
        buffer_clear(scratch); /* the pass only goes on to find mismatches */
    }
    ledger->group_offsets[batch->count++] = (uint32_t)scratch->size;
    entry_item_write(scratch, &(struct entry_item){.kind = ENTRY_ITEM_COMMAND});
    const size_t form_at = scratch->size;
    command_write(scratch, command);
    if (scratch->failed) {
        view_fail(&ledger->trial.view, STATUS_NO_MEMORY);
        return TEXT("");
    }
    ledger->end_next_ns = payment_holds(payment) ? 0 : ledger->end_next_ns;
    batch->legs += payment->legs_count;
    batch->wide_legs += wide_legs(command);
    batch->is_too_wide = !wide_fits(ledger, batch->wide_legs);
    batch->examined += payment->use_expiring ? payment->examined : 0;
    batch->hold_ends += payment_ends_hold(payment) || payment->kind == KIND_LOWER ||
                        payment_is_forced_capture(payment);
    batch->is_oversized |=
        scratch->size + GROUP_HEAD_BYTES_MAX > ENTRY_BYTES_MAX - ENTRY_HEADER_BYTES ||
        batch->wide_legs > WIDE_LEGS_BURST || counters_max(batch) > OVERLAY_KEYS_MAX ||
        (batch->request->simulated && batch->legs > SIMULATE_LEGS_MAX);
    return (struct text){(const char *)scratch->data + form_at, scratch->size - form_at};
}

static bool is_by_hidden_payee(struct view *view, const struct command *command,
                               const struct decision *refusal)
{
    struct rule rule;
    struct account payee;
    return refusal->code == CODE_LIMIT_EXCEEDED && state_rule(view, refusal->rule, &rule) &&
           rule.each_credit &&
           state_account(view, command->payment.legs[refusal->leg].credit.number, &payee) &&
           !sight_account(sight_viewer(rights_payer(view, command->sender.user)),
                          text_of(payee.id));
}

/* Executes the newest payment of the group on the trial. False: it has left no record. */
static bool trial_execute(struct batch *batch, const struct command *command, struct text form,
                          struct item *item)
{
    struct ledger *ledger = batch->ledger;
    struct view *view = &ledger->trial.view;
    const uint64_t debtor = long_hold_debtor(view, batch->request, command);
    const bool is_long = debtor != 0 && long_hold_is_read(view, &command->payment);
    batch->code = is_long ? long_hold_admit(ledger, batch->request, debtor) : CODE_OK;
    if (batch->code != CODE_OK) {
        return false;
    }
    const uint64_t rows_before = view->rows_read;
    struct decision *decision = &batch->refusal;
    struct execution execution = *batch->execution;
    batch->culprit = batch->count - 1;
    execution.atomic = true;
    execution.together = batch->culprit > 0;
    ledger_execute(view, &execution, ledger->next_seq + batch->culprit, command, form, decision);
    batch->request->long_holds.rows += is_long ? view->rows_read - rows_before : 0;
    /* The leader logs a check only of a batch that has not come so far. */
    batch->must_record = !batch->request->checked && is_by_hidden_payee(view, command, decision);
    if (!code_stored(decision->code)) {
        batch->barred = item;
        batch->bar = *item;
        item_refuse(&batch->bar, command, decision->code, decision->field, decision->leg);
    }
    return code_stored(decision->code);
}

/* The permissions of a simulation depend on amounts, and so on the effects of earlier payments. */
static bool may_post(const struct batch *batch)
{
    return batch->refusal.code == CODE_OK && !batch->is_oversized && !batch->is_too_wide &&
           (!batch->is_hopeless || batch->request->simulated || MUTANT("resend-is-executed"));
}

static void payment_try(struct batch *batch, const struct command *command, struct item *item)
{
    struct overlay *trial = &batch->ledger->trial;
    const uint64_t seq = batch->ledger->next_seq + batch->count;
    const struct text form = group_add(batch, command);
    if (trial->view.error != STATUS_OK) {
        return;
    }
    if (!may_post(batch) || !trial_execute(batch, command, form, item)) {
        struct decision decision;
        ledger_refuse(&trial->view, batch->execution, seq, command, form, CODE_BATCH_ABORTED,
                      &decision);
        state_payment_id_put(&trial->view, &command->payment.id, seq);
    }
    if (!batch->is_capped || !is_loggable(batch) || batch->barred != NULL) {
        return; /* it has no cap, or will not be logged */
    }
    if (batch->refusal.code == CODE_OK) {
        batch_work_add(&batch->work, trial, command, &batch->refusal);
    } else if (!batch_work_add_aborted(&batch->work, trial, command)) {
        batch->code = CODE_BATCH_TOO_LARGE;
    }
}

static void item_try(struct batch *batch, struct reader *rest, struct item *item)
{
    struct command command;
    command_take(rest, &command);
    if (item->disposition != ITEM_IN_ENTRY) {
        return;
    }
    batch_work_begin(&batch->work, &batch->ledger->trial);
    item_classify(batch, &command, item);
    if (item->disposition != ITEM_IN_ENTRY || !batch_goes_on(batch)) {
        return;
    }
    if (batch_work_is_spent(&batch->work)) {
        batch->code = CODE_BATCH_TOO_LARGE;
    } else {
        payment_try(batch, &command, item);
    }
}

/* Was its id recorded before this batch? */
static bool item_stands(const struct batch *batch, const struct item *item)
{
    return item->replay != 0 && item->replay < batch->ledger->next_seq;
}

static void item_abort(struct item *item)
{
    item->disposition = ITEM_FIXED;
    item->code = CODE_BATCH_ABORTED;
    item->replay = 0;
}

/* The items from `first` on follow a refusal that must be recorded. It logs all or none. */
static void trial_finish(struct batch *batch, struct reader rest, uint32_t first)
{
    const struct batch cut = *batch;
    const size_t cut_size = batch->ledger->scratch.size;
    struct reader ahead = rest;
    for (uint32_t i = first; i < batch->request->count && is_loggable(batch); i++) {
        item_try(batch, &ahead, &batch->items[i]);
    }
    if (is_loggable(batch)) {
        return;
    }
    *batch = cut;
    batch->code = CODE_OK;
    buffer_truncate(&batch->ledger->scratch, cut_size);
    for (uint32_t i = first; i < batch->request->count; i++) {
        struct item *item = &batch->items[i];
        struct command command;
        command_take(&rest, &command);
        if (!item_stands(batch, item)) {
            *item = (struct item){.request = item->request, .last = item->last};
            item_identify(item, &command);
            item_abort(item);
        }
    }
}

/* The second pass. */
static void trial_run(struct batch *batch)
{
    struct reader rest = batch->request->rest;
    uint32_t next = 0;
    while (next < batch->request->count && batch_goes_on(batch) && !batch->must_record) {
        item_try(batch, &rest, &batch->items[next++]);
    }
    if (batch->must_record) {
        trial_finish(batch, rest, next);
    }
}

struct expectation {
    struct buffer *bytes;
    size_t base; /* of the group's first item in bytes */
    const uint32_t *offsets;
};

static void note_expected(void *data, uint32_t number, const struct entry_item *item,
                          const struct command *command, const struct decision *decision)
{
    (void)item;
    (void)command;
    const struct expectation *expectation = data;
    entry_item_set_expected(expectation->bytes, expectation->base + expectation->offsets[number],
                            decision->code);
}

/* Writes the group in scratch to the entry, which has room, and repeats its trial on the overlay.
 */
static enum place group_append(struct batch *batch, struct pending *pending)
{
    struct ledger *ledger = batch->ledger;
    struct buffer *bytes = &pending->entry.bytes;
    const struct entry_item head = {.kind = ENTRY_ITEM_GROUP, .group_count = batch->count};
    entry_item_write(bytes, &head);
    struct expectation expectation = {
        .bytes = bytes, .base = bytes->size, .offsets = ledger->group_offsets};
    write_bytes(bytes, ledger->scratch.data, ledger->scratch.size);
    if (bytes->failed) {
        return PLACE_FAILED;
    }
    const struct group group = {.view = &ledger->overlay.view,
                                .execution = *batch->execution,
                                .first_seq = ledger->next_seq,
                                .count = batch->count};
    const uint32_t culprit = batch->refusal.code != CODE_OK ? batch->culprit : batch->count;
    struct reader items = reader_of(bytes->data + expectation.base, bytes->size - expectation.base);
    if (group_conclude(&group, culprit, &batch->refusal, &items, note_expected, &expectation) !=
        STATUS_OK) {
        return PLACE_FAILED;
    }
    ledger->next_seq += batch->count;
    pending->count += batch->count;
    return PLACE_DONE;
}

/*
 * Nothing of a batch that can't succeed any more goes into the entry: the payments that are new
 * leave no record, and their ids are free. What was recorded before is answered as it stands.
 */
static enum place give_up(const struct batch *batch)
{
    for (uint32_t i = 0; i < batch->request->count; i++) {
        struct item *item = &batch->items[i];
        const bool stands = item_stands(batch, item);
        if (item->disposition == ITEM_FIXED) {
            item->replay = stands ? item->replay : 0; /* it differs from one of this batch */
        } else if (!stands) {
            item_abort(item);
        }
    }
    return PLACE_DONE;
}

static enum place batch_refuse(const struct batch *batch, enum code code)
{
    batch->request->code = code;
    return PLACE_REFUSED;
}

/* After both passes. */
static enum place batch_place(struct batch *batch, struct pending *pending)
{
    struct ledger *ledger = batch->ledger;
    if (batch->code != CODE_OK) {
        return batch_refuse(batch, batch->code);
    }
    /* The new payments of a hopeless batch go into no entry. They may have grown since it was
     * recorded or checked. */
    if (batch->is_oversized && (!batch->is_hopeless || batch->request->simulated)) {
        return batch_refuse(batch, CODE_BATCH_TOO_LARGE);
    }
    if (batch->is_hopeless) {
        return give_up(batch);
    }
    const bool overlay_full =
        !overlay_has_room(&ledger->overlay, 2 * batch->legs, counters_max(batch));
    if (overlay_full ||
        ledger->scratch.size + GROUP_HEAD_BYTES_MAX > ENTRY_BYTES_MAX - pending->entry.bytes.size) {
        ledger->overlay_full = ledger->overlay_full || overlay_full;
        return PLACE_FULL;
    }
    if (!wide_take(ledger, batch->wide_legs)) {
        return batch_refuse(batch, CODE_OVERLOADED);
    }
    pending->cost += batch->request->cost + batch->examined;
    if (batch->barred != NULL) {
        *batch->barred = batch->bar;
        return give_up(batch);
    }
    return batch->count > 0 ? group_append(batch, pending) : PLACE_DONE;
}

/* Places the batch, or else a check of it. */
static enum place place_checked(struct batch *batch, struct pending *pending)
{
    struct ledger *ledger = batch->ledger;
    const uint32_t items_before = pending->items_count;
    const uint32_t count_before = pending->count;
    buffer_clear(&ledger->scratch);
    overlay_clear(&ledger->trial, &ledger->overlay.view);
    ids_look_up(batch, pending);
    if (batch->has_new) {
        trial_run(batch);
    }
    view_fail(&ledger->overlay.view, ledger->trial.view.error);
    overlay_clear(&ledger->trial, &ledger->overlay.view);
    if (ledger->overlay.view.error != STATUS_OK) {
        return PLACE_FAILED;
    }
    const enum place place = batch_place(batch, pending);
    struct reader rest = batch->request->rest;
    const size_t size = reader_left(&rest);
    if (place != PLACE_DONE || pending->count != count_before ||
        check_append(ledger, pending, items_before, REQUEST_ATOMIC,
                     (struct text){(const char *)read_bytes(&rest, size), size})) {
        return place;
    }
    /* If no entry holds the check, a retry must still get its recorded outcomes. */
    return pending->entry.bytes.size == ENTRY_HEADER_BYTES ? PLACE_DONE : PLACE_FULL;
}

enum place place_atomic(struct ledger *ledger, struct pending *pending,
                        const struct execution *execution, struct ledger_request *request)
{
    assert(request->next == 0 && request->count <= BATCH_ITEMS_MAX);
    const uint32_t items_before = pending->items_count;
    if (request->count > ENTRY_COMMANDS_MAX - items_before) {
        return PLACE_FULL;
    }
    const uint64_t rows_before = work_rows(ledger);
    struct batch batch = {.ledger = ledger, .execution = execution, .request = request};
    ledger->effort.has_atomic = true;
    const enum place place = place_checked(&batch, pending);
    if (place == PLACE_DONE) {
        request->next = request->count;
    } else {
        pending->items_count = items_before;
    }
    work_charge(pending, request, work_rows(ledger) - rows_before, batch.usual_rows);
    if (place == PLACE_FULL) {
        request->long_holds.rows = 0; /* its own debt must not refuse it in the next entry */
    }
    long_hold_settle(ledger, request);
    return place;
}
