/*
 * payment.simulate. A second, scratch ledger takes the request as a leader would, on a write set
 * over the applied state. It then executes the entry on a fresh write set, and answers as apply
 * does. Nothing reaches the store.
 */
#include "ledger/engine/internal.h"

#include "base/check.h"
#include "base/mutant.h"
#include "ledger/rules/group.h"
#include "ledger/rules/limit.h"

#include <stdlib.h>

struct simulator {
    struct ledger ledger;   /* it has no store of its own */
    struct metrics metrics; /* nobody reads them */
    struct view *applied;
    struct pending *pending;
    uint32_t next; /* item to answer */
    enum status status;
};

void simulator_close(struct simulator *simulator)
{
    if (simulator != NULL) {
        ledger_deinit(&simulator->ledger);
        free(simulator);
    }
}

/* Answers the items up to the next command of the entry. */
static void others_answer(struct simulator *simulator)
{
    const struct pending *pending = simulator->pending;
    while (simulator->status == STATUS_OK && simulator->next < pending->items_count &&
           pending->items[simulator->next].disposition != ITEM_IN_ENTRY) {
        simulator->status = answer_looked_up(&simulator->ledger, &pending->items[simulator->next]);
        simulator->next++;
    }
}

static void command_answer(void *data, uint32_t number, const struct entry_item *head,
                           const struct command *command, const struct decision *decision)
{
    (void)number;
    (void)head;
    struct simulator *simulator = data;
    simulator->ledger.next_seq++;
    if (simulator->status != STATUS_OK) {
        return;
    }
    if (MUTANT("simulation-counts") && decision->code == CODE_OK) {
        limits_count(simulator->applied, &command->payment, decision);
    }
    struct item *item = &simulator->pending->items[simulator->next++];
    item->plain = false; /* the result always has the legs */
    simulator->status = answer_executed(&simulator->ledger, item, decision);
    others_answer(simulator);
}

static void entry_answer(struct simulator *simulator, const struct execution *execution)
{
    struct ledger *scratch = &simulator->ledger;
    const struct buffer *bytes = &simulator->pending->entry.bytes;
    struct reader items = reader_of(bytes->data, bytes->size);
    others_answer(simulator);
    while (simulator->status == STATUS_OK && reader_left(&items) > 0) {
        struct entry_item head;
        enum status status = entry_item_read(&items, &head);
        assert(status == STATUS_OK);
        const struct group group = {.view = scratch->shown,
                                    .trial = &scratch->trial,
                                    .execution = *execution,
                                    .first_seq = scratch->next_seq};
        status = item_execute(&group, &head, &items, command_answer, simulator);
        simulator->status = simulator->status == STATUS_OK ? status : simulator->status;
    }
}

static void state_reset(struct simulator *simulator, const struct ledger *ledger)
{
    overlay_clear(&simulator->ledger.overlay, simulator->applied);
    simulator->ledger.txn = ledger->txn;
    simulator->ledger.next_seq = ledger->position.seq + 1;
    simulator->ledger.wide_legs = 0;
    simulator->next = 0;
    simulator->status = STATUS_OK;
}

/* Leaves the outcomes in the request, or a code for all of it. */
static enum status request_simulate(struct simulator *simulator, const struct ledger *ledger,
                                    int64_t now_ns, struct ledger_request *request)
{
    struct ledger *scratch = &simulator->ledger;
    const int64_t next_ns = ledger->position.time_ns + 1;
    const struct execution execution = {.term = ledger->position.term,
                                        .time_ns = now_ns > next_ns ? now_ns : next_ns,
                                        .simulated = true};
    state_reset(simulator, ledger);
    buffer_clear(&simulator->pending->entry.bytes); /* it needs no header */
    const enum place place = place_request(scratch, simulator->pending, &execution, request);
    long_hold_settle(scratch, request);
    if (scratch->shown->error != STATUS_OK || place == PLACE_FAILED) {
        return scratch->shown->error != STATUS_OK ? scratch->shown->error : STATUS_NO_MEMORY;
    }
    if (place != PLACE_DONE) {
        request->code = place == PLACE_REFUSED ? request->code : CODE_BATCH_TOO_LARGE;
        return STATUS_OK;
    }
    state_reset(simulator, ledger);
    store_draft_set(ledger->txn, scratch->shown);
    entry_answer(simulator, &execution);
    store_draft_set(ledger->txn, NULL);
    request->code = CODE_OK;
    return scratch->shown->error != STATUS_OK ? scratch->shown->error : simulator->status;
}

/* The ledger's simulator with an empty entry; NULL: no memory. */
static struct simulator *simulator_take(struct ledger *ledger)
{
    struct simulator *simulator = ledger->simulator;
    if (simulator == NULL) {
        simulator = calloc(1, sizeof(*simulator));
        if (simulator == NULL) {
            return NULL;
        }
        ledger_init(&simulator->ledger, &(struct ledger_options){.metrics = &simulator->metrics});
        simulator->ledger.shown = &simulator->ledger.overlay.view;
        simulator->ledger.budgets = ledger->budgets;
        simulator->applied = &ledger->store_view.view;
        ledger->simulator = simulator;
    }
    simulator->pending = pending_take(&simulator->ledger);
    return simulator->pending != NULL ? simulator : NULL;
}

enum status simulate_check(struct ledger *ledger, const struct execution *execution,
                           struct text request, uint32_t *verdict)
{
    struct simulator *simulator = simulator_take(ledger);
    if (simulator == NULL) {
        return STATUS_NO_MEMORY;
    }
    struct ledger *scratch = &simulator->ledger;
    struct pending *pending = simulator->pending;
    struct ledger_request asked = {.bytes = request, .checked = true};
    enum place place = PLACE_REFUSED;
    state_reset(simulator, ledger);
    if (request_judge(scratch, &asked) == CODE_OK && asked.count > 0) {
        place = place_request(scratch, pending, execution, &asked);
    }
    *verdict = check_verdict(scratch->shown, pending->items, pending->items_count);
    pending_give_back(scratch, pending);
    return scratch->shown->error != STATUS_OK ? scratch->shown->error
           : place == PLACE_FAILED            ? STATUS_NO_MEMORY
                                              : STATUS_OK;
}

enum status simulate(struct ledger *ledger, const struct query *query, struct buffer *answer,
                     enum code *code)
{
    struct ledger_request request = {.rest = reader_of(query->bytes.data, query->bytes.size),
                                     .simulated = true};
    if (request_read_head(&request.rest, &request.mode, &request.count) != STATUS_OK ||
        request.count > SIMULATE_ITEMS_MAX) {
        return STATUS_INVALID;
    }
    if (request_level(query->bytes) > ledger->position.level) {
        *code = CODE_NOT_SUPPORTED_YET;
        return STATUS_OK;
    }
    struct simulator *simulator = simulator_take(ledger);
    if (simulator == NULL) {
        return STATUS_NO_MEMORY;
    }
    buffer_init(&request.outcomes, ANSWER_BYTES_MAX);
    enum status status = request_simulate(simulator, ledger, query->now_ns, &request);
    *code = request.code;
    if (status == STATUS_OK && request.code == CODE_OK) {
        write_bytes(answer, request.outcomes.data, request.outcomes.size);
        status = request.outcomes.failed || answer->failed ? STATUS_NO_MEMORY : STATUS_OK;
    }
    buffer_deinit(&request.outcomes);
    pending_give_back(&simulator->ledger, simulator->pending);
    return status;
}
