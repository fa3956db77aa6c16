/*
 * An atomic batch goes into one entry as a group. First each payment is classified, on the trial
 * overlay, which learns the ids of the batch as it goes: an id that comes twice is a replay of its
 * first payment. Then the group is written, and executed by the code that apply uses.
 *
 * The first survey executes nothing. A resend therefore gets its recorded outcomes before any limit
 * on the work of new payments can refuse it.
 */
#include "ledger/engine/internal.h"

#include "base/check.h"
#include "base/mutant.h"
#include "ledger/model/extras.h"
#include "ledger/rules/group.h"
#include "ledger/rules/limit.h"
#include "ledger/rules/original.h"
#include "ledger/rules/rights.h"
#include "ledger/rules/sight.h"

enum { GROUP_HEAD_BYTES_MAX = 4 };

/* What classifying a batch found. */
struct survey {
    uint32_t count; /* payments that go into the entry */
    uint32_t sides; /* of their legs */
    uint32_t wide_legs;
    uint32_t examined;  /* expiring accounts, which the request's cost does not have */
    uint32_t hold_ends; /* payments that may change the mandates of a hold */
    uint32_t usual_rows;
    uint32_t unsent_legs; /* that the items' records have beyond those that were sent */
    uint64_t extra_rows;  /* of the new payments */
    bool is_limited;      /* both of these have a cap */
    bool hopeless;        /* a mismatch, or a replay of a payment that is refused or waits */
    bool resent;          /* the latter */
    bool too_large;
    bool overloaded; /* its client's budget for long holds is overdrawn */
    /* An up_to amount depends on the effects of the items before it. A survey that meets a payment
     * with extras is therefore repeated, and then executes each item on the trial overlay. */
    bool wants_effects;
    bool executes;
    bool refused; /* it cannot succeed, so the effects of later items no longer matter */
};

/* Makes the id of a new payment known to the trial overlay, and what later items depend on. */
static void trial_add(struct ledger *ledger, const struct execution *execution,
                      const struct command *command, struct text form, struct survey *survey)
{
    struct view *view = &ledger->trial.view;
    const struct payment *payment = &command->payment;
    const uint64_t seq = ledger->next_seq + survey->count;
    struct decision decision;
    if (survey->executes && !survey->refused) {
        struct execution item = *execution;
        item.atomic = true;
        ledger_execute(view, &item, seq, command, form, &decision);
        survey->refused = decision.code != CODE_OK;
        if (code_stored(decision.code)) {
            return;
        }
    }
    ledger_refuse(view, execution, seq, command, form, CODE_BATCH_ABORTED, &decision);
    state_payment_id_put(view, &payment->id, seq);
    if (!survey->executes && !survey->wants_effects && payment_follows(payment) &&
        payment->has_legs) {
        struct original original;
        u128 held[LEGS_MAX];
        original_recall(view, payment, &original, held);
        original_follow(view, payment, &original, &decision); /* for "all left" */
    }
}

/* Encodes a new payment into scratch and makes its id known to the trial overlay. */
static bool survey_new(struct ledger *ledger, const struct execution *execution,
                       const struct command *command, struct survey *survey)
{
    const struct entry_item head = {.kind = ENTRY_ITEM_COMMAND, .expected = CODE_OK};
    struct buffer *scratch = &ledger->scratch;
    if (survey->too_large) {
        buffer_clear(scratch); /* the survey only goes on to find recorded outcomes */
    }
    ledger->group_offsets[survey->count] = (uint32_t)scratch->size;
    entry_item_write(scratch, &head);
    const size_t form_at = scratch->size;
    command_write(scratch, command);
    if (scratch->failed) {
        return false;
    }
    const struct text form = {.data = (const char *)scratch->data + form_at,
                              .size = scratch->size - form_at};
    const uint32_t legs = survey->sides / 2 + command->payment.legs_count;
    survey->hold_ends += payment_ends_hold(&command->payment) ||
                                 command->payment.kind == KIND_LOWER ||
                                 payment_is_forced_capture(&command->payment)
                             ? 1
                             : 0;
    if (survey->executes &&
        limits_counters_max(&ledger->trial.view, legs, survey->hold_ends) > OVERLAY_KEYS_MAX) {
        survey->too_large = true;
        return true;
    }
    trial_add(ledger, execution, command, form, survey);
    ledger->end_next_ns = payment_holds(&command->payment) ? 0 : ledger->end_next_ns;
    survey->count++;
    survey->examined += command->payment.use_expiring ? command->payment.examined : 0;
    survey->sides += 2 * command->payment.legs_count;
    survey->wide_legs += wide_legs(command);
    survey->too_large |= scratch->size > ENTRY_BYTES_MAX || survey->wide_legs > WIDE_LEGS_BURST;
    return true;
}

/* As survey_new, unless the limits on work end the survey. Only execution measures that work. */
static bool survey_limited(struct ledger *ledger, const struct execution *execution,
                           struct ledger_request *request, const struct command *command,
                           struct survey *survey)
{
    struct view *view = &ledger->trial.view;
    const bool is_over = survey->is_limited && survey->extra_rows >= ATOMIC_EXTRA_ROWS_MAX;
    const bool is_measured = !survey->refused && !survey->wants_effects;
    const uint64_t debtor = is_measured ? long_hold_debtor(view, request, command) : 0;
    const bool is_long = debtor != 0 && long_hold_is_read(view, &command->payment);
    if (!survey->executes || !is_measured) {
        survey->wants_effects |= is_measured && (is_long || is_over);
        return survey_new(ledger, execution, command, survey);
    }
    const enum code code = is_over   ? CODE_BATCH_TOO_LARGE
                           : is_long ? long_hold_admit(ledger, request, debtor)
                                     : CODE_OK;
    const uint64_t rows_before = view->rows_read;
    if (code == CODE_OK && !survey_new(ledger, execution, command, survey)) {
        return false;
    }
    request->long_holds.rows += is_long ? view->rows_read - rows_before : 0;
    survey->overloaded = code == CODE_OVERLOADED;
    survey->too_large |= code == CODE_BATCH_TOO_LARGE;
    return true;
}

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

static bool survey_item(struct ledger *ledger, const struct execution *execution,
                        struct command *command, struct item *item, struct survey *survey)
{
    struct view *view = &ledger->trial.view;
    struct ledger_request *request = item->request;
    const struct payment *payment = &command->payment;
    const struct work_mark before = work_mark(&ledger->trial);
    const uint32_t sent_legs = payment_follows(payment) ? 1 : payment->legs_count;
    const bool has_effects = payment_has_extras(payment) || payment->kind == KIND_LOWER ||
                             payment_is_forced_capture(payment);
    classify(view, execution->time_ns, command, item);
    classify_sender(view, execution->time_ns, command, item);
    /* Only its original says that credit pays it. Unexecuted, it would hide its legs. */
    survey->wants_effects |= !survey->executes && (has_effects || payment->use_expiring);
    survey->is_limited = !request->simulated && (!request->checked || MUTANT("checks-have-caps")) &&
                         rights_payer(view, item->user) != NULL;
    const uint32_t legs = survey->is_limited ? item_legs(view, item, command) : 0;
    survey->unsent_legs += legs > sent_legs ? legs - sent_legs : 0;
    survey->usual_rows += WORK_ATOMIC_PASSES * work_usual_rows(command);
    if (view->error != STATUS_OK) {
        return false;
    }
    if (item->disposition != ITEM_IN_ENTRY) {
        /* A payment of this very batch shares the batch's fate. */
        survey->resent |= item->disposition == ITEM_REPLAY && item->replay < ledger->next_seq &&
                          item->code != CODE_OK;
        survey->hopeless |= survey->resent || item->disposition == ITEM_FIXED;
        survey->refused |= survey->hopeless && !request->simulated;
        return true;
    }
    const bool surveyed = survey_limited(ledger, execution, request, command, survey);
    survey->extra_rows += work_extra_rows(&ledger->trial, before, command);
    survey->too_large |= request->simulated && survey->sides / 2 > SIMULATE_LEGS_MAX;
    return surveyed;
}

/* A simulation's permissions depend on its amounts, so it stops once those need earlier effects. */
static bool survey_has_ended(const struct survey *survey, const struct ledger_request *request)
{
    return survey->overloaded || survey->unsent_legs > ATOMIC_UNSENT_LEGS_MAX ||
           (survey->too_large && (survey->executes || request->simulated)) ||
           (survey->wants_effects && request->simulated);
}

/* Adds an item for each payment of the batch. False: no memory, or the view's error. */
static bool survey_batch(struct ledger *ledger, struct pending *pending,
                         const struct execution *execution, struct ledger_request *request,
                         struct survey *survey)
{
    struct reader rest = request->rest;
    buffer_clear(&ledger->scratch);
    overlay_clear(&ledger->trial, &ledger->overlay.view);
    for (uint32_t i = 0; i < request->count && !survey_has_ended(survey, request); i++) {
        struct item *item = pending_add(pending, request);
        struct command command;
        const enum status status = command_read(&rest, &command, NULL);
        assert(status == STATUS_OK && command.kind == COMMAND_PAYMENT); /* see ledger_submit */
        if (item == NULL || !survey_item(ledger, execution, &command, item, survey)) {
            return false;
        }
        item->last = i + 1 == request->count;
    }
    return true;
}

static bool survey_run(struct ledger *ledger, struct pending *pending,
                       const struct execution *execution, struct ledger_request *request,
                       struct survey *survey)
{
    const uint32_t items_before = pending->items_count;
    bool surveyed = survey_batch(ledger, pending, execution, request, survey);
    const bool is_decided = survey->count == 0 || survey->unsent_legs > ATOMIC_UNSENT_LEGS_MAX ||
                            (survey->hopeless && !MUTANT("resend-is-executed"));
    if (surveyed && survey->wants_effects && (!is_decided || request->simulated)) {
        *survey = (struct survey){.executes = true};
        pending->items_count = items_before;
        surveyed = survey_batch(ledger, pending, execution, request, survey);
    }
    view_fail(&ledger->overlay.view, ledger->trial.view.error);
    overlay_clear(&ledger->trial, &ledger->overlay.view);
    return surveyed;
}

/* Does the group in scratch fit one entry? */
static bool group_fits(struct ledger *ledger, const struct survey *survey)
{
    return !survey->too_large &&
           ledger->scratch.size + GROUP_HEAD_BYTES_MAX <= ENTRY_BYTES_MAX - ENTRY_HEADER_BYTES &&
           limits_counters_max(&ledger->overlay.view, survey->sides / 2, survey->hold_ends) <=
               OVERLAY_KEYS_MAX;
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

/* Writes the group in scratch to the entry, which has room, and executes it on the overlay; where
 * somebody may not pay, neither. */
static enum place append_group(struct ledger *ledger, struct pending *pending,
                               const struct execution *execution, const struct survey *survey,
                               struct group_bar *bar)
{
    struct buffer *bytes = &pending->entry.bytes;
    const size_t size_before = bytes->size;
    const struct entry_item head = {.kind = ENTRY_ITEM_GROUP, .group_count = survey->count};
    entry_item_write(bytes, &head);
    struct expectation expectation = {
        .bytes = bytes, .base = bytes->size, .offsets = ledger->group_offsets};
    write_bytes(bytes, ledger->scratch.data, ledger->scratch.size);
    if (bytes->failed) {
        return PLACE_FAILED;
    }
    const struct group group = {.view = &ledger->overlay.view,
                                .trial = &ledger->trial,
                                .execution = *execution,
                                .first_seq = ledger->next_seq,
                                .count = survey->count,
                                .is_capped = survey->is_limited && !survey->executes,
                                .bar = bar};
    struct reader items = reader_of(bytes->data + expectation.base, bytes->size - expectation.base);
    if (group_execute(&group, &items, note_expected, &expectation) != STATUS_OK) {
        return PLACE_FAILED;
    }
    if (bar->code != CODE_OK) {
        buffer_truncate(bytes, size_before);
        return PLACE_DONE;
    }
    ledger->next_seq += survey->count;
    pending->count += survey->count;
    return PLACE_DONE;
}

/*
 * Nothing of a batch that can't succeed any more goes into the entry: the payments that are new
 * leave no record, and their ids are free. What was recorded before is answered as it stands.
 */
static void give_up(const struct ledger *ledger, struct item *items, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        struct item *item = &items[i];
        const bool stands = item->replay != 0 && item->replay < ledger->next_seq;
        if (item->disposition == ITEM_FIXED) {
            item->replay = stands ? item->replay : 0; /* it differs from one of this batch */
        } else if (!stands) {
            item->disposition = ITEM_FIXED;
            item->code = CODE_BATCH_ABORTED;
            item->replay = 0;
        }
    }
}

/* Tells the sender which payment of the batch he may not pay, by its number among the new ones. */
static void bar_show(struct view *view, int64_t time_ns, struct ledger_request *request,
                     struct item *items, const struct group_bar *bar)
{
    struct reader rest = request->rest;
    uint32_t number = 0;
    for (uint32_t i = 0; i < request->count; i++) {
        struct command command;
        const enum status status = command_read(&rest, &command, NULL);
        assert(status == STATUS_OK);
        if (items[i].disposition == ITEM_IN_ENTRY && number++ == bar->number) {
            classify(view, time_ns, &command, &(struct item){0}); /* for the legs of its original */
            item_refuse(&items[i], &command, bar->code, bar->field, bar->leg);
            return;
        }
    }
}

static enum place batch_refuse(struct pending *pending, uint32_t items_before,
                               struct ledger_request *request, enum code code)
{
    pending->items_count = items_before;
    request->code = code;
    return PLACE_REFUSED;
}

static enum place place_batch(struct ledger *ledger, struct pending *pending,
                              const struct execution *execution, struct ledger_request *request,
                              struct survey *survey)
{
    assert(request->next == 0 && request->count <= BATCH_ITEMS_MAX);
    const uint32_t items_before = pending->items_count;
    if (request->count > ENTRY_COMMANDS_MAX - items_before) {
        return PLACE_FULL;
    }
    if (!survey_run(ledger, pending, execution, request, survey)) {
        return PLACE_FAILED;
    }
    /* Its new payments go into no entry. They may have grown since it was recorded or checked, or
     * only seem large without the effects of earlier ones. */
    const bool is_answered = survey->hopeless && !request->simulated &&
                             (survey->resent || request->checked || survey->wants_effects);
    if (survey->overloaded || survey->unsent_legs > ATOMIC_UNSENT_LEGS_MAX ||
        (!is_answered && !group_fits(ledger, survey))) {
        return batch_refuse(pending, items_before, request,
                            survey->overloaded ? CODE_OVERLOADED : CODE_BATCH_TOO_LARGE);
    }
    if (survey->hopeless) {
        give_up(ledger, &pending->items[items_before], request->count);
        request->next = request->count;
        return PLACE_DONE;
    }
    const uint32_t counters =
        limits_counters_max(&ledger->overlay.view, survey->sides / 2, survey->hold_ends);
    const bool overlay_full = !overlay_has_room(&ledger->overlay, survey->sides, counters);
    if (overlay_full ||
        ledger->scratch.size + GROUP_HEAD_BYTES_MAX > ENTRY_BYTES_MAX - pending->entry.bytes.size) {
        ledger->overlay_full = ledger->overlay_full || overlay_full;
        pending->items_count = items_before;
        return PLACE_FULL;
    }
    if (!wide_take(ledger, survey->wide_legs)) {
        return batch_refuse(pending, items_before, request, CODE_OVERLOADED);
    }
    struct group_bar bar = {.code = CODE_OK};
    const enum place place =
        survey->count == 0 ? PLACE_DONE : append_group(ledger, pending, execution, survey, &bar);
    if (bar.code == CODE_BATCH_TOO_LARGE) {
        ledger->wide_legs -= survey->wide_legs;
        return batch_refuse(pending, items_before, request, bar.code);
    }
    pending->cost += request->cost + survey->examined;
    request->next = request->count;
    if (bar.code != CODE_OK) {
        bar_show(&ledger->overlay.view, execution->time_ns, request, &pending->items[items_before],
                 &bar);
        give_up(ledger, &pending->items[items_before], request->count);
    }
    return place;
}

/* Places the batch, or else a check of it. */
static enum place place_checked(struct ledger *ledger, struct pending *pending,
                                const struct execution *execution, struct ledger_request *request,
                                struct survey *survey)
{
    const uint32_t items_before = pending->items_count;
    const uint32_t count_before = pending->count;
    const enum place place = place_batch(ledger, pending, execution, request, survey);
    struct reader rest = request->rest;
    const size_t size = reader_left(&rest);
    if (place != PLACE_DONE || pending->count != count_before ||
        check_append(ledger, pending, items_before, REQUEST_ATOMIC,
                     (struct text){(const char *)read_bytes(&rest, size), size})) {
        return place;
    }
    if (pending->entry.bytes.size == ENTRY_HEADER_BYTES) {
        return PLACE_DONE; /* no entry holds it; a retry must still get its recorded outcomes */
    }
    pending->items_count = items_before;
    request->next = 0;
    return PLACE_FULL;
}

enum place place_atomic(struct ledger *ledger, struct pending *pending,
                        const struct execution *execution, struct ledger_request *request)
{
    const uint64_t rows_before = work_rows(ledger);
    struct survey survey = {0};
    ledger->effort.has_atomic = true;
    const enum place place = place_checked(ledger, pending, execution, request, &survey);
    work_charge(pending, request, work_rows(ledger) - rows_before, survey.usual_rows);
    if (place == PLACE_FULL) {
        request->long_holds.rows = 0; /* its own debt must not refuse it in the next entry */
    }
    long_hold_settle(ledger, request);
    return place;
}
