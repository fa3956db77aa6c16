/*
 * The leader's half: requests become entries. Every answer of a request, also a replay, a mismatch,
 * a refusal of the whole request or a barrier, waits until the entry that was made for it is
 * applied, so that no answer rests on an entry that may still be lost, nor on the word of a leader
 * that no longer is one. Only `overloaded`, and answers that read no state, leave at once.
 */
#include "ledger/engine/internal.h"

#include "base/check.h"
#include "base/mutant.h"
#include "base/shares.h"
#include "ledger/model/level.h"
#include "ledger/rules/resolve.h"

#include <string.h>

void ledger_epoch_begin(struct ledger *ledger, uint64_t epoch, uint64_t term)
{
    assert(!ledger->in_epoch && overlay_empty(&ledger->overlay));
    assert(list_empty(&ledger->in_flight) && list_empty(&ledger->waiting));
    assert(epoch > ledger->epoch && term > 0);
    overlay_clear(&ledger->overlay, &ledger->store_view.view);
    /* The store's view may not have been opened yet: the position knows its counts and level. */
    ledger->overlay.view.level = ledger->position.level;
    ledger->overlay.view.closed = ledger->position.closed;
    ledger->overlay.view.count[TABLE_ACCOUNTS] = ledger->position.accounts_count;
    ledger->overlay.view.count[TABLE_CURRENCIES] = ledger->position.currencies_count;
    ledger->overlay.view.count[TABLE_PAYMENTS] = ledger->position.seq;
    ledger->overlay.view.count[TABLE_USERS] = ledger->position.users_count;
    ledger->in_epoch = true;
    ledger->mispredicted = false;
    ledger->is_deposed = false;
    ledger->overlay_full = false;
    ledger->turn_is_due = false;
    ends_begin(ledger);
    ledger->epoch = epoch;
    ledger->term = term;
    ledger->next_seq = ledger->position.seq + 1;
    ledger->last_time_ns = ledger->position.time_ns;
}

/*
 * Commands in proposed entries may be applied yet. That holds for replays too: their originals may
 * be in flight themselves. A barrier only wanted to read.
 */
static void lose_pending(struct ledger *ledger, const struct pending *pending,
                         struct list *answered)
{
    for (uint32_t i = 0; i < pending->items_count; i++) {
        const struct item *item = &pending->items[i];
        const bool unknown = pending->entry.proposed && item->disposition != ITEM_BARRIER &&
                             !MUTANT("unknown-as-failed");
        answer_lost(item, unknown ? CODE_UNKNOWN : CODE_LEADERSHIP_LOST);
        if (item->last) {
            answer_finish(ledger, item->request, answered);
        }
    }
}

/* What is left of a request was never put into any entry. */
static void lose_rest(struct ledger *ledger, struct ledger_request *request, struct list *answered)
{
    if (request->next == 0) {
        answer_whole(ledger, request, CODE_LEADERSHIP_LOST, answered);
        return;
    }
    for (; request->next < request->count; request->next++) {
        struct command command;
        const enum status status = command_read(&request->rest, &command, NULL);
        assert(status == STATUS_OK); /* see ledger_submit */
        struct item item = {.request = request};
        item_identify(&item, &command);
        answer_lost(&item, CODE_LEADERSHIP_LOST);
    }
    answer_finish(ledger, request, answered);
}

void ledger_epoch_end(struct ledger *ledger, struct list *answered)
{
    if (!ledger->in_epoch) {
        return;
    }
    ledger->in_epoch = false;
    for (struct list *node = list_pop(&ledger->in_flight); node != NULL;
         node = list_pop(&ledger->in_flight)) {
        struct pending *pending = CONTAINER_OF(node, struct pending, node);
        lose_pending(ledger, pending, answered);
        pending_give_back(ledger, pending);
    }
    ledger->in_flight_count = 0;
    for (struct list *node = list_pop(&ledger->waiting); node != NULL;
         node = list_pop(&ledger->waiting)) {
        lose_rest(ledger, CONTAINER_OF(node, struct ledger_request, node), answered);
    }
    ledger->waiting_commands = 0;
    ledger->waiting_cost = 0;
    ledger->waiting_bulk = 0;
    overlay_clear(&ledger->overlay, &ledger->store_view.view);
}

/*
 * Until its first record a ledger takes the level of its entries (level.c). A raise at that time
 * sets the level here, and so is answered as a replay.
 */
static void first_level_take(struct ledger *ledger, const struct ledger_request *request,
                             const struct command *command)
{
    struct view *view = &ledger->overlay.view;
    const uint64_t to = command->kind == COMMAND_LEVEL_RAISE ? command->level_raise.to : 0;
    const uint64_t level = to > request->first_level ? to : request->first_level;
    if (level > view->level && level <= LEVEL_NEWEST) {
        view->level = (uint32_t)level;
    }
}

/* Whether the ledger's level has it; a raise beyond this program's levels would end this node. */
static enum code command_judge(uint32_t level, const struct command *command)
{
    if (level < LEVEL_NEWEST && command_level(command) > level) {
        return CODE_NOT_SUPPORTED_YET;
    }
    return command->kind == COMMAND_LEVEL_RAISE && command->level_raise.to > LEVEL_NEWEST
               ? CODE_NOT_NOW
               : CODE_OK;
}

enum code request_judge(struct ledger *ledger, struct ledger_request *request)
{
    struct reader reader = reader_of(request->bytes.data, request->bytes.size);
    if (request_read_head(&reader, &request->mode, &request->count) != STATUS_OK ||
        request->count > BATCH_ITEMS_MAX) {
        return CODE_INVALID_REQUEST;
    }
    request->next = 0;
    request->cost = 0;
    request->raises_level = false;
    request->rest = reader;
    enum code code = CODE_OK;
    const bool payments_only = mode_is_atomic(request->mode) || mode_is_brief(request->mode);
    for (uint32_t i = 0; i < request->count && code == CODE_OK; i++) {
        struct command command;
        if (command_read(&reader, &command, NULL) != STATUS_OK || !names_only(&command) ||
            (payments_only &&
             (command.kind != COMMAND_PAYMENT || command.payment.step != STEP_NONE))) {
            return CODE_INVALID_REQUEST;
        }
        request->cost += command_cost(&command);
        request->raises_level |= command.kind == COMMAND_LEVEL_RAISE;
        if (ledger->next_seq == 1) {
            first_level_take(ledger, request, &command);
        }
        if (command.kind == COMMAND_PAYMENT && request->mode != REQUEST_SINGLE &&
            !mode_is_atomic(request->mode)) {
            command.payment.has_reference = false; /* place.c rejects only that item */
        }
        code = command_judge(view_level(&ledger->overlay.view), &command);
    }
    return code != CODE_OK || reader_left(&reader) == 0 ? code : CODE_INVALID_REQUEST;
}

static uint32_t bulk_cost(const struct ledger_request *request)
{
    return request->cost > ENTRY_COMMANDS_ENOUGH ? request->cost : 0;
}

void ledger_submit(struct ledger *ledger, struct ledger_request *request, struct list *answered)
{
    list_init(&request->node);
    buffer_init(&request->outcomes, ANSWER_BYTES_MAX);
    request->code = CODE_OK;
    request->outcomes_count = 0;
    request->replays_count = 0;
    request->simulated = false;
    request->checked = false;
    request->long_holds.rows = 0;
    request->long_holds.put_off = false;
    assert(request->client < SHARE_SLOTS);
    if (!ledger->in_epoch) {
        answer_whole(ledger, request, CODE_LEADERSHIP_LOST, answered);
        return;
    }
    const enum code code = request_judge(ledger, request);
    if (code == CODE_NOT_SUPPORTED_YET) { /* a successor may have raised the level */
        request->code = code;
        request->mode = REQUEST_BARRIER;
        request->count = request->cost = 0;
        request->raises_level = false;
    } else if (code != CODE_OK) {
        answer_whole(ledger, request, code, answered);
        return;
    }
    list_push(&ledger->waiting, &request->node);
    ledger->waiting_commands += request->count;
    ledger->waiting_cost += request->cost;
    ledger->waiting_bulk += bulk_cost(request);
}

bool ledger_waiting(const struct ledger *ledger, int64_t now_ns)
{
    const bool wanted = !list_empty(&ledger->waiting) ||
                        (now_ns > ends_next_ns(ledger) && now_ns >= ledger->ends_rest_ns);
    /* A successor's entries can be applied before the epoch ends. They make `next_seq` stale. */
    return ledger->in_epoch && !ledger->is_deposed && wanted && !ledger->overlay_full &&
           ledger->in_flight_count < ENTRIES_IN_FLIGHT_MAX;
}

struct ledger_backlog ledger_backlog(const struct ledger *ledger)
{
    struct ledger_backlog backlog = {.commands = ledger->waiting_commands,
                                     .cost = ledger->waiting_cost,
                                     .bulk = ledger->waiting_bulk};
    assert(IMPLIES(backlog.commands > 0, !list_empty(&ledger->waiting)));
    if (ledger->turn_is_due && !list_empty(&ledger->waiting)) {
        backlog.gives_way = CONTAINER_OF(ledger->waiting.next, struct ledger_request, node);
    }
    /* Only a few in bulk are taken at a time. */
    LIST_FOREACH(node, &ledger->waiting)
    {
        struct ledger_request *request = CONTAINER_OF(node, struct ledger_request, node);
        if (bulk_cost(request) == 0) {
            backlog.oldest = request;
            break;
        }
    }
    return backlog;
}

struct ledger_effort ledger_effort(const struct ledger *ledger)
{
    return ledger->effort;
}

void ledger_entry_ids_set(struct ledger *ledger, struct entry_ids ids)
{
    ledger->ids = ids;
}

struct uuid entry_id_make(const struct ledger *ledger)
{
    struct uuid id;
    put_u64(id.bytes, ledger->term);
    put_u64(id.bytes + sizeof(ledger->term), ledger->tag);
    if (ledger->ids.draw != NULL && !MUTANT("entry-id-counted")) {
        ledger->ids.draw(ledger->ids.data, &id);
    }
    return id;
}

static bool has_room(const struct pending *pending)
{
    return pending->items_count < ENTRY_COMMANDS_ENOUGH && pending->cost < ENTRY_COMMANDS_ENOUGH &&
           pending->extra_cost < ENTRY_EXTRA_COST_ENOUGH;
}

/* Places what fits of a waiting request. A request that is placed whole or refused waits no more.
 */
static enum place waiting_place(struct ledger *ledger, struct pending *pending,
                                const struct execution *execution, struct ledger_request *request,
                                struct list *answered)
{
    enum place place = place_request(ledger, pending, execution, request);
    if (place == PLACE_REFUSED && request->code != CODE_OVERLOADED) {
        request->mode = REQUEST_BARRIER; /* that keeps its code */
        place = place_request(ledger, pending, execution, request);
        assert(place != PLACE_FULL); /* the batch had room for its items */
    }
    if (ledger->overlay.view.error != STATUS_OK || place == PLACE_FAILED) {
        return PLACE_FAILED;
    }
    if (place == PLACE_FULL) {
        return place;
    }
    list_remove(&request->node);
    assert(ledger->waiting_commands >= request->count);
    assert(ledger->waiting_cost >= request->cost);
    ledger->waiting_commands -= request->count;
    ledger->waiting_cost -= request->cost;
    ledger->waiting_bulk -= bulk_cost(request);
    if (place == PLACE_REFUSED) {
        answer_whole(ledger, request, request->code, answered);
    }
    return place;
}

/*
 * Lets barriers and the small requests of other clients overtake the first request. A client stops
 * at its first request that stays, or after a cost of FAIR_ROUND_COST. The extra cost of all
 * does not end the turn, or costly clients would keep it from the others. False: it failed.
 */
static bool turn_fill(struct ledger *ledger, struct pending *pending,
                      const struct execution *execution, struct list *answered)
{
    uint32_t spent[SHARE_SLOTS] = {0};
    spent[CONTAINER_OF(ledger->waiting.next, struct ledger_request, node)->client] =
        FAIR_ROUND_COST;
    enum place place = PLACE_DONE;
    for (struct list *node = ledger->waiting.next->next;
         node != &ledger->waiting && place != PLACE_FAILED &&
         pending->items_count < ENTRY_COMMANDS_ENOUGH &&
         pending->cost - pending->extra_cost < ENTRY_COMMANDS_ENOUGH;) {
        struct ledger_request *request = CONTAINER_OF(node, struct ledger_request, node);
        uint32_t *own = &spent[request->client];
        node = node->next;
        if (request->cost > FAIR_SMALL_COST || request->raises_level) {
            *own = MUTANT("turn-overtakes-own") ? *own : FAIR_ROUND_COST;
        } else if (*own < FAIR_ROUND_COST || request->mode == REQUEST_BARRIER) {
            const uint32_t before = pending->cost;
            pending->extra_cost_max = pending->extra_cost + FAIR_ROUND_COST - *own;
            place = waiting_place(ledger, pending, execution, request, answered);
            *own += place == PLACE_FULL ? FAIR_ROUND_COST : pending->cost - before;
        }
    }
    pending->extra_cost_max = ENTRY_EXTRA_COST_ENOUGH;
    return place != PLACE_FAILED;
}

/* False: the view's error, or no memory. */
static bool fill(struct ledger *ledger, struct pending *pending, const struct execution *execution,
                 struct list *answered)
{
    overlay_begin(&ledger->overlay, pending->tag);
    if (!ends_place(ledger, pending, execution)) {
        return false;
    }
    if (!has_room(pending) || list_empty(&ledger->waiting)) {
        ends_look(ledger, !list_empty(&ledger->waiting));
        return true;
    }
    if (ledger->turn_is_due && !turn_fill(ledger, pending, execution, answered)) {
        return false;
    }
    enum place place = PLACE_DONE;
    bool advanced = false;
    uint32_t warmed = 0;
    while (!list_empty(&ledger->waiting) && has_room(pending) && place != PLACE_FULL) {
        struct ledger_request *request =
            CONTAINER_OF(ledger->waiting.next, struct ledger_request, node);
        if (request->raises_level && pending->items_count > 0) {
            place = PLACE_FULL; /* an entry states one level, so a raise begins a new entry */
            break;
        }
        warmed = (warmed > 0 ? warmed : warm_requests(ledger)) - 1;
        const uint32_t next = request->next;
        place = waiting_place(ledger, pending, execution, request, answered);
        if (place == PLACE_FAILED) {
            return false;
        }
        advanced = advanced || place != PLACE_FULL || request->next > next;
    }
    /* If a turn left no room for the first request, the next entry begins with that request. */
    ledger->turn_is_due = pending->extra_cost >= ENTRY_EXTRA_COST_ENOUGH &&
                          (advanced || MUTANT("turns-starve")) && !MUTANT("no-turns");
    ends_look(ledger, place == PLACE_FULL);
    return true;
}

enum status ledger_verify(struct ledger *ledger, int64_t now_ns, struct ledger_entry **entry,
                          struct list *answered)
{
    *entry = NULL;
    ledger->effort = (struct ledger_effort){0};
    if (!ledger_waiting(ledger, now_ns)) {
        return STATUS_OK;
    }
    const enum status begun = ledger_begin(ledger);
    if (begun != STATUS_OK) {
        return begun;
    }
    struct pending *pending = pending_take(ledger);
    if (pending == NULL) {
        return STATUS_NO_MEMORY;
    }
    wide_tick(ledger, now_ns);
    ledger->tag++;
    pending->tag = ledger->tag;
    const int64_t next_ns = ledger->last_time_ns + 1;
    const struct execution execution = {.term = ledger->term,
                                        .time_ns = now_ns > next_ns ? now_ns : next_ns};
    struct entry_header header = {.term = ledger->term,
                                  .first_seq = ledger->next_seq,
                                  .time_ns = execution.time_ns,
                                  .id = entry_id_make(ledger),
                                  .digest_seq = ledger->position.seq,
                                  .digest = ledger->position.digest};
    pending->entry.id = header.id;
    entry_begin(&pending->entry.bytes);
    const bool filled = fill(ledger, pending, &execution, answered);
    const enum status status = ledger->overlay.view.error;
    ledger->effort.has_extra_cost = pending->extra_cost >= ENTRY_EXTRA_COST_ENOUGH;
    if (!filled || status != STATUS_OK || pending->items_count == 0) {
        pending_give_back(ledger, pending);
        return filled || status != STATUS_OK ? status : STATUS_NO_MEMORY;
    }
    header.count = pending->count;
    header.level = (uint16_t)view_level(&ledger->overlay.view);
    entry_finish(&pending->entry.bytes, &header);
    if (pending->entry.bytes.failed) {
        pending_give_back(ledger, pending);
        return STATUS_NO_MEMORY;
    }
    assert(ledger->next_seq == header.first_seq + header.count);
    ledger->last_time_ns = execution.time_ns;
    pending->entry.epoch = ledger->epoch;
    list_push(&ledger->in_flight, &pending->node);
    ledger->in_flight_count++;
    *entry = &pending->entry;
    return STATUS_OK;
}
