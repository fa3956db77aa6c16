/*
 * The leader ends holds, and waits for approval, that ran out: each end is a command of the log
 * like any other, so that all nodes have it at the same seq. They stand before the commands of
 * clients, in the order of their ends. Expiries of accounts take the room that they leave.
 *
 * Many may end at once. Those that one entry takes are bounded, and where a request found no room
 * beside them, the next entry takes none: else an atomic batch of full size would wait for ever.
 */
#include "ledger/engine/internal.h"

#include "base/check.h"
#include "base/mutant.h"
#include "ledger/rules/approval.h"
#include "ledger/rules/credit/expiry.h"
#include "ledger/rules/credit/spending.h"
#include "ledger/rules/original.h"

/* For EXPIRIES_YIELD_MS after a request, a backlog ends in slices, with a rest after each. */
enum { EXPIRIES_YIELD_MS = 200, EXPIRIES_SLICE = 128, EXPIRIES_REST_MS = 10, NS_PER_MS = 1000000 };

void ends_begin(struct ledger *ledger)
{
    ledger->end_last = ledger->expiry_last = (struct row_key){0};
    ledger->end_next_ns = ledger->expiry_next_ns = 0;
    ledger->ends_yield_ns = ledger->ends_rest_ns = 0;
    ledger->ends_in_entry = false;
    ledger->ends_behind = false;
    ledger->ends_wait = false;
}

/* A deep pipeline would otherwise fill with expiries, and each payment would wait for them all. */
static bool ends_fill_pipeline(const struct ledger *ledger)
{
    uint32_t cost = 0;
    LIST_FOREACH(node, &ledger->in_flight)
    {
        cost += CONTAINER_OF(node, struct pending, node)->ends_cost;
    }
    return cost >= EXPIRIES_IN_FLIGHT_MAX;
}

/* Expiries get at least as much of an entry as requests do, so that they keep up with new holds. */
static uint64_t ends_allowed(const struct ledger *ledger, int64_t now_ns)
{
    const uint64_t cost =
        ledger->waiting_cost + (now_ns < ledger->ends_rest_ns ? 0 : EXPIRIES_SLICE);
    return ledger->ends_behind && now_ns < ledger->ends_yield_ns && cost < EXPIRIES_PER_ENTRY_MAX
               ? cost
               : EXPIRIES_PER_ENTRY_MAX;
}

/* Makes the next command that is due, and moves *key to it. False: none is. */
typedef bool due_make(struct ledger *ledger, const struct pending *pending, int64_t time_ns,
                      struct row_key *key, struct command *command);

static bool end_make(struct ledger *ledger, const struct pending *pending, int64_t time_ns,
                     struct row_key *key, struct command *end)
{
    (void)pending;
    struct view *view = &ledger->overlay.view;
    int64_t ends_ns = 0;
    uint64_t seq = 0;
    if (time_ns < ledger->end_next_ns || !state_due_next(view, key, &ends_ns, &seq) ||
        ends_ns > time_ns) {
        return false;
    }
    if (!approval_end(view, seq, end)) {
        original_end(view, seq, end);
    }
    return true;
}

static bool account_expiry_make(struct ledger *ledger, const struct pending *pending,
                                int64_t time_ns, struct row_key *key, struct command *expiry)
{
    struct view *view = &ledger->overlay.view;
    int64_t due_ns = 0;
    uint64_t number = 0;
    if (!expiry_next(view, key, &due_ns, &number) || due_ns > time_ns) {
        return false;
    }
    expiry_make(view, number, &pending->entry.id, ledger->next_seq, expiry);
    return true;
}

/* Places commands of one kind up to the allowed cost. *last is the key of the last one taken. */
static enum place dues_place(struct ledger *ledger, struct pending *pending,
                             const struct execution *execution, uint64_t allowed, due_make *make,
                             struct row_key *last)
{
    struct view *view = &ledger->overlay.view;
    struct row_key key = *last;
    struct command command;
    while (pending->cost < allowed && make(ledger, pending, execution->time_ns, &key, &command)) {
        if (view->error == STATUS_OK && command.payment.use_expiring) {
            spending_cost_note(view, &command.payment, execution->time_ns);
        }
        const enum place place = view->error == STATUS_OK
                                     ? place_own(ledger, pending, execution, &command)
                                     : PLACE_FAILED;
        if (place != PLACE_DONE) {
            return place;
        }
        pending->ends_cost = pending->cost;
        *last = key;
        ledger->ends_in_entry = true;
    }
    return PLACE_DONE;
}

bool ends_place(struct ledger *ledger, struct pending *pending, const struct execution *execution)
{
    struct view *view = &ledger->overlay.view;
    ledger->ends_in_entry = false;
    ledger->ends_behind = ledger->ends_behind && execution->time_ns >= ends_next_ns(ledger);
    if (!list_empty(&ledger->waiting)) {
        ledger->ends_yield_ns = execution->time_ns + EXPIRIES_YIELD_MS * (int64_t)NS_PER_MS;
    }
    if (execution->time_ns < ends_next_ns(ledger) || ends_fill_pipeline(ledger) ||
        (ledger->ends_wait && !MUTANT("ends-before-who-waits"))) {
        ledger->ends_wait = false;
        return true;
    }
    const uint64_t allowed = ends_allowed(ledger, execution->time_ns);
    enum place place = dues_place(ledger, pending, execution, allowed, end_make, &ledger->end_last);
    if (place == PLACE_DONE) {
        place = dues_place(ledger, pending, execution, allowed, account_expiry_make,
                           &ledger->expiry_last);
    }
    if (place != PLACE_DONE && place != PLACE_FULL) {
        return false;
    }
    ledger->ends_behind = pending->cost >= allowed;
    if (ledger->ends_behind && pending->cost >= EXPIRIES_SLICE &&
        execution->time_ns < ledger->ends_yield_ns) {
        ledger->ends_rest_ns = execution->time_ns + EXPIRIES_REST_MS * (int64_t)NS_PER_MS;
    }
    return view->error == STATUS_OK;
}

void ends_look(struct ledger *ledger, bool full)
{
    ledger->ends_wait = full && ledger->ends_in_entry;
    struct row_key key;
    uint64_t seq = 0;
    ledger->expiry_next_ns = INT64_MAX;
    if (ledger->overlay.view.count[TABLE_EXPIRIES] != 0) {
        key = ledger->expiry_last;
        (void)expiry_next(&ledger->overlay.view, &key, &ledger->expiry_next_ns, &seq);
    }
    if (ledger->end_next_ns != 0) {
        return; /* no hold came or went */
    }
    key = ledger->end_last;
    if (!state_due_next(&ledger->overlay.view, &key, &ledger->end_next_ns, &seq)) {
        ledger->end_next_ns = INT64_MAX;
    }
}

enum status ledger_is_current(struct ledger *ledger, int64_t now_ns)
{
    assert(ledger->in_epoch);
    const enum status status = ledger_begin(ledger);
    if (status != STATUS_OK) {
        return status;
    }
    /* `end_next_ns` leaves out the expiries that are proposed but not applied yet. */
    struct view *view = &ledger->store_view.view;
    struct row_key key = {0};
    int64_t ends_ns = 0;
    uint64_t seq = 0;
    const int64_t time_ns = now_ns > ledger->last_time_ns ? now_ns : ledger->last_time_ns;
    bool is_due = state_due_next(view, &key, &ends_ns, &seq) && ends_ns <= time_ns &&
                  !MUTANT("read-ignores-expiry");
    key.size = 0;
    is_due = is_due || (expiry_next(view, &key, &ends_ns, &seq) && ends_ns <= time_ns &&
                        !MUTANT("read-ignores-credit-expiry"));
    if (view->error != STATUS_OK) {
        return view->error;
    }
    return is_due || ledger->is_deposed || ledger->mispredicted ? STATUS_AGAIN : STATUS_OK;
}

void ends_measure(struct ledger *ledger)
{
    struct view *view = &ledger->store_view.view;
    struct row_key key = {0};
    int64_t ends_ns = 0;
    uint64_t seq = 0;
    uint64_t late = 0;
    while (late < HOLDS_OVERDUE_MAX && state_due_next(view, &key, &ends_ns, &seq) &&
           ends_ns <= ledger->position.time_ns) {
        late++;
    }
    metric_set(ledger->metrics, METRIC_HOLDS, view->count[TABLE_DUE]);
    metric_set(ledger->metrics, METRIC_HOLDS_OVERDUE, late);
}
