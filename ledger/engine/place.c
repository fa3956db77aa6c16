/*
 * Puts the commands of a request into an entry, one after the other, and executes them on the
 * overlay as they will be executed when the entry is applied.
 */
#include "ledger/engine/internal.h"

#include "base/check.h"
#include "base/mutant.h"
#include "ledger/model/level.h"
#include "ledger/rules/compare.h"

static_assert(ENTRY_COMMANDS_MAX >= BATCH_ITEMS_MAX, "an atomic batch fits an empty entry");

enum { GROUP_OF_ONE_BYTES = 2 };

/* Writes a command behind a head with no expectation yet into scratch. */
static bool encode(struct ledger *ledger, const struct command *command)
{
    const struct entry_item head = {.kind = ENTRY_ITEM_COMMAND, .expected = CODE_OK};
    buffer_clear(&ledger->scratch);
    entry_item_write(&ledger->scratch, &head);
    command_write(&ledger->scratch, command);
    return !ledger->scratch.failed;
}

/*
 * Turns the entry's last command, which is at `offset` and in scratch, into an atomic batch of one.
 * No release lets an item of such a batch wait, so all nodes refuse it with approval_needed, even
 * where only the leader knows the reason. Its record is that of a single payment.
 */
static void wait_forbid(struct ledger *ledger, struct buffer *bytes, size_t offset)
{
    buffer_truncate(bytes, offset);
    entry_item_write(bytes, &(struct entry_item){.kind = ENTRY_ITEM_GROUP, .group_count = 1});
    entry_item_set_expected(&ledger->scratch, 0, CODE_APPROVAL_NEEDED);
    write_bytes(bytes, ledger->scratch.data, ledger->scratch.size);
}

/*
 * Appends the command in scratch to the entry and executes it on the overlay. A refusal that leaves
 * no record takes it out again.
 */
static enum place append(struct ledger *ledger, struct pending *pending,
                         const struct execution *execution, const struct command *command,
                         struct item *item)
{
    struct buffer *bytes = &pending->entry.bytes;
    const size_t offset = bytes->size;
    if (GROUP_OF_ONE_BYTES + ledger->scratch.size > ENTRY_BYTES_MAX - offset) {
        return PLACE_FULL;
    }
    if (!overlay_has_room(&ledger->overlay, 2 * LEGS_MAX, IN_FORCE_MAX * (LEGS_MAX + 1))) {
        ledger->overlay_full = true;
        return PLACE_FULL;
    }
    write_bytes(bytes, ledger->scratch.data, ledger->scratch.size);
    if (bytes->failed) {
        return PLACE_FAILED;
    }
    const size_t head_bytes = 1;
    const struct text form = {.data = (const char *)ledger->scratch.data + head_bytes,
                              .size = ledger->scratch.size - head_bytes};
    struct decision decision;
    ledger_execute(&ledger->overlay.view, execution, ledger->next_seq, command, form, &decision);
    if (item->request == NULL && !decision_has_effect(&decision) &&
        !(command_is_expiry(command) && code_stored(decision.code))) {
        view_fail(&ledger->overlay.view, STATUS_CORRUPT); /* its table has an outdated row */
        return PLACE_FAILED;
    }
    if (!code_stored(decision.code)) {
        buffer_truncate(bytes, offset);
        item_refuse(item, command, decision.code, decision.field, decision.leg);
        item->tier_rules = decision.tier_rules;
        return PLACE_DONE;
    }
    entry_item_set_expected(bytes, offset, decision.code);
    if (decision.code == CODE_APPROVAL_NEEDED && !payment_holds(&command->payment) &&
        !MUTANT("leader-refuses-alone")) {
        wait_forbid(ledger, bytes, offset);
    }
    if (command->kind == COMMAND_PAYMENT &&
        (payment_holds(&command->payment) || payment_waited(decision.wait.status))) {
        ledger->end_next_ns = 0;
    }
    ledger->next_seq++;
    pending->count++;
    return bytes->failed ? PLACE_FAILED : PLACE_DONE;
}

/* As append, for a new command of a request that the limits on work may refuse first. */
static enum place append_new(struct ledger *ledger, struct pending *pending,
                             const struct execution *execution, const struct command *command,
                             struct item *item)
{
    struct view *view = &ledger->overlay.view;
    struct ledger_request *request = item->request;
    const uint64_t debtor = long_hold_debtor(view, request, command);
    const bool is_long =
        debtor != 0 && !request->long_holds.put_off && long_hold_is_read(view, &command->payment);
    const enum code code = is_long ? long_hold_admit(ledger, request, debtor) : CODE_OK;
    if (code != CODE_OK && request->simulated) {
        request->code = code;
        return PLACE_REFUSED;
    }
    /* A later item may need this one's money, and its refusal would be recorded for good. */
    request->long_holds.put_off |= code != CODE_OK && !MUTANT("later-items-decided");
    if (code != CODE_OK || request->long_holds.put_off || !wide_take(ledger, wide_legs(command))) {
        item_refuse(item, command, CODE_OVERLOADED, FIELD_NONE, 0);
        item->field = code != CODE_OK               ? payment_kind_field(&command->payment)
                      : request->long_holds.put_off ? FIELD_OF_EARLIER_ITEM
                                                    : FIELD_NONE;
        return PLACE_DONE;
    }
    const uint64_t rows_before = view->rows_read;
    const enum place place =
        encode(ledger, command) ? append(ledger, pending, execution, command, item) : PLACE_FAILED;
    /* An unrecorded refusal is free, or it could use up the budget of each retry of its batch. */
    if (place != PLACE_DONE || item->disposition != ITEM_IN_ENTRY) {
        return place;
    }
    request->long_holds.rows += is_long ? view->rows_read - rows_before : 0;
    if (request->simulated) {
        request->simulated_legs += command->payment.legs_count;
        return request->simulated_legs > SIMULATE_LEGS_MAX ? PLACE_FULL : PLACE_DONE;
    }
    long_hold_settle(ledger, request);
    return PLACE_DONE;
}

/*
 * A stated default replays a record that has omitted it. The leader rewrites the request before it
 * decides, and logs its check in that form, so that nodes of every release reach the same verdict.
 */
static void retry_restate(struct ledger *ledger, struct command *command, struct text *asked)
{
    if (!compare_defaults_omit(&ledger->overlay.view, command)) {
        return;
    }
    buffer_clear(&ledger->restated);
    command_write(&ledger->restated, command);
    *asked = text_in(&ledger->restated);
    if (ledger->restated.failed) {
        view_fail(&ledger->overlay.view, STATUS_NO_MEMORY);
    }
}

/* The next command of the request; request->rest moves only if it found its place. */
static enum place place_command(struct ledger *ledger, struct pending *pending,
                                const struct execution *execution, struct ledger_request *request)
{
    if (pending->items_count == ENTRY_COMMANDS_MAX ||
        pending->cost - pending->extra_cost >= ENTRY_COMMANDS_MAX ||
        pending->extra_cost >= pending->extra_cost_max) {
        return PLACE_FULL;
    }
    const uint64_t rows_before = ledger->overlay.view.rows_read;
    struct item *item = pending_add(pending, request);
    if (item == NULL) {
        return PLACE_FAILED;
    }
    struct reader rest = request->rest;
    struct command command;
    struct text asked;
    const enum status status = command_read(&rest, &command, &asked);
    assert(status == STATUS_OK); /* ledger_submit has read it before */
    if (command.kind != COMMAND_PAYMENT && !request->checked) {
        retry_restate(ledger, &command, &asked);
    }
    classify(&ledger->overlay.view, execution->time_ns, &command, item);
    classify_sender(&ledger->overlay.view, execution->time_ns, &command, item);
    if (ledger->overlay.view.error != STATUS_OK) {
        return PLACE_FAILED;
    }
    if (view_level(&ledger->overlay.view) < LEVEL_REFERENCE_FORMS &&
        command_has_odd_reference(&command)) {
        *item = (struct item){.request = request};
        item_identify(item, &command);
        item_refuse(item, &command, CODE_FIELD_INVALID, FIELD_NONE, 0);
        item->field = FIELD_REFERENCE;
    }
    enum place place = PLACE_DONE;
    if (item->disposition == ITEM_IN_ENTRY) {
        place = append_new(ledger, pending, execution, &command, item);
    }
    if (item->disposition != ITEM_IN_ENTRY &&
        !check_append(ledger, pending, pending->items_count - 1, REQUEST_SINGLE, asked)) {
        place = PLACE_FULL;
    }
    if (place != PLACE_DONE) {
        pending->items_count--;
        return place;
    }
    pending->cost += command_cost(&command);
    const uint64_t rows = ledger->overlay.view.rows_read - rows_before;
    if (rows > WORK_COMMAND_ROWS) {
        work_charge(pending, request, rows, work_usual_rows(&command));
    }
    request->rest = rest;
    request->next++;
    item->last = request->next == request->count;
    return PLACE_DONE;
}

enum place place_own(struct ledger *ledger, struct pending *pending,
                     const struct execution *execution, const struct command *command)
{
    struct item *item = pending_add(pending, NULL);
    if (item == NULL || !encode(ledger, command)) {
        return PLACE_FAILED;
    }
    item_identify(item, command);
    item->disposition = ITEM_IN_ENTRY;
    const uint64_t rows_before = work_rows(ledger);
    const enum place place = append(ledger, pending, execution, command, item);
    pending->items_count -= place == PLACE_DONE ? 0 : 1;
    pending->cost += command_cost(command);
    work_charge(pending, NULL, work_rows(ledger) - rows_before, work_usual_rows(command));
    return place;
}

enum place place_request(struct ledger *ledger, struct pending *pending,
                         const struct execution *execution, struct ledger_request *request)
{
    assert(request->next <= request->count);
    if (mode_is_atomic(request->mode)) {
        return place_atomic(ledger, pending, execution, request);
    }
    if (request->mode == REQUEST_BARRIER) {
        if (pending->items_count == ENTRY_COMMANDS_MAX) {
            return PLACE_FULL;
        }
        struct item *item = pending_add(pending, request);
        if (item == NULL) {
            return PLACE_FAILED;
        }
        item->disposition = ITEM_BARRIER;
        item->last = true;
        return PLACE_DONE;
    }
    uint32_t warmed = 0;
    while (request->next < request->count) {
        if (request->next >= warmed && request->count > 1) {
            warmed = request->next + warm_commands(ledger, request->rest);
        }
        const enum place place = place_command(ledger, pending, execution, request);
        if (place != PLACE_DONE) {
            return place;
        }
    }
    return PLACE_DONE;
}
