/*
 * Every node's half: a committed entry is executed on the store, in the same way on each. What
 * apply decides stands; that it was expected otherwise is reported, and means a bug.
 */
#include "ledger/engine/internal.h"

#include "base/check.h"
#include "base/mutant.h"
#include "base/system/log.h"
#include "ledger/rules/group.h"
#include "ledger/storage/store_parties.h"

/* An entry on its way into the store. */
struct application {
    struct ledger *ledger;
    struct entry_header header;
    struct execution execution;
    struct applied *applied;
    struct pending *own; /* NULL: not an entry of this node's present epoch */
    uint32_t own_next;   /* item that is answered next */
    uint32_t executed;   /* commands so far */
    uint32_t posted;     /* payments so far, for the metrics */
    uint32_t refused;
    uint64_t access_seq; /* of the newest that changed a user, a key or the access; 0: none did */
    enum status status;  /* of look-ups for answers */
};

/* Answers the items up to the next command: they see what was applied before them, no more. */
static void answer_others(struct application *application)
{
    const struct pending *own = application->own;
    while (own != NULL && application->own_next < own->items_count &&
           application->status == STATUS_OK) {
        const struct item *item = &own->items[application->own_next];
        if (item->disposition == ITEM_IN_ENTRY) {
            return;
        }
        application->status = answer_looked_up(application->ledger, item);
        application->own_next++;
    }
}

void records_begin(struct ledger *ledger)
{
    hasher_begin(ledger->hasher);
    hasher_add(ledger->hasher, ledger->position.digest.bytes, DIGEST_BYTES);
}

/* A payment counts where its id is burnt: so payment_ids has as many rows. */
static bool counts_as_payment(const struct decision *decision)
{
    return decision->kind == COMMAND_PAYMENT && decision_recorded(decision) && !decision->shares_id;
}

void records_add(struct ledger *ledger, const struct command *command,
                 const struct decision *decision)
{
    struct view *view = &ledger->store_view.view;
    if (!code_stored(decision->code)) {
        view_fail(view, STATUS_CORRUPT); /* the state is not the one that put it into the log */
        return;
    }
    account_events_put(view, command, decision);
    hasher_add(ledger->hasher, view->record.data, view->record.size);
    const bool one_leg = decision->sides_count == 2;
    tail_add(ledger->tail,
             (struct text){.data = (const char *)view->record.data, .size = view->record.size},
             one_leg ? decision->sides[0].account : 0, one_leg ? decision->sides[1].account : 0);
    ledger->position.seq = decision->seq;
    ledger->position.payments_count += counts_as_payment(decision) ? 1 : 0;
}

/* Readers of the tail need the names of accounts that the file does not have yet. */
static void accounts_tell(struct ledger *ledger, uint64_t accounts_before)
{
    struct view *view = &ledger->store_view.view;
    for (uint64_t number = accounts_before + 1; number <= ledger->position.accounts_count;
         number++) {
        struct account account;
        if (state_account(view, number, &account)) {
            tail_add_account(ledger->tail, &account);
        }
    }
}

enum status records_end(struct ledger *ledger)
{
    struct position *position = &ledger->position;
    struct view *view = &ledger->store_view.view;
    const uint64_t accounts_before = position->accounts_count;
    position->level = view_level(view);
    position->closed = view->closed;
    position->users_count = state_users(view);
    position->digest = hasher_end(ledger->hasher);
    position->accounts_count = state_accounts(view);
    position->currencies_count = state_currencies(view);
    if (!ledger->temporary) {
        state_digest_put(view, position->seq, &position->digest);
    }
    accounts_tell(ledger, accounts_before);
    if (view->error == STATUS_OK) {
        tail_tell(ledger->tail, position->seq, position->accounts_count);
    }
    return view->error;
}

static void count_outcome(struct application *application, const struct decision *decision)
{
    const enum payment_status wait = decision->wait.status;
    if (payment_waited(wait) ? wait != PAYMENT_PENDING : counts_as_payment(decision)) {
        *(decision->code == CODE_OK ? &application->posted : &application->refused) += 1;
    }
}

static bool changes_access(const struct decision *decision)
{
    const enum shown shown = command_row(decision->kind)->shown;
    return decision->code == CODE_OK && (shown == SHOWN_USER || shown == SHOWN_ACCESS);
}

/* After each command that was executed, in the order of the entry. */
static void command_executed(void *data, uint32_t number, const struct entry_item *item,
                             const struct command *command, const struct decision *decision)
{
    (void)number;
    struct application *application = data;
    struct ledger *ledger = application->ledger;
    application->executed++;
    records_add(ledger, command, decision);
    count_outcome(application, decision);
    if (changes_access(decision)) {
        application->access_seq = decision->seq;
    }
    if (decision->code != item->expected) {
        log_error("ledger", "outcome differs seq=%llu expected=%d actual=%d",
                  (unsigned long long)decision->seq, (int)item->expected, (int)decision->code);
        metric_add(ledger->metrics, METRIC_OUTCOME_DIFFERENCES, 1);
        application->applied->different = true;
        assert(!ledger->abort_on_difference);
    }
    if (application->own == NULL) {
        return;
    }
    if (application->status != STATUS_OK) {
        return;
    }
    assert(application->own_next < application->own->items_count);
    application->status =
        answer_executed(ledger, &application->own->items[application->own_next], decision);
    application->own_next++;
    answer_others(application);
}

static enum status execute_item(struct application *application, struct reader *items)
{
    struct ledger *ledger = application->ledger;
    struct entry_item item;
    if (entry_item_read(items, &item) != STATUS_OK) {
        return STATUS_INVALID;
    }
    const uint64_t seq = application->header.first_seq + application->executed;
    const uint32_t left = application->header.count - application->executed;
    if (item.kind == ENTRY_ITEM_GROUP) {
        if (item.group_count > left) {
            return STATUS_INVALID;
        }
        const struct group group = {.view = &ledger->store_view.view,
                                    .trial = &ledger->trial,
                                    .execution = application->execution,
                                    .first_seq = seq,
                                    .count = item.group_count};
        return group_execute(&group, items, command_executed, application);
    }
    struct command command;
    struct text form;
    const enum status status = left > 0 ? command_read(items, &command, &form) : STATUS_INVALID;
    if (status != STATUS_OK) {
        return status;
    }
    struct decision decision;
    ledger_execute(&ledger->store_view.view, &application->execution, seq, &command, form,
                   &decision);
    command_executed(application, 0, &item, &command, &decision);
    return STATUS_OK;
}

/* Executes the commands; the digest and the position then contain them. */
static enum status execute_entry(struct application *application, struct reader items)
{
    struct ledger *ledger = application->ledger;
    const struct view *view = &ledger->store_view.view;
    records_begin(ledger);
    enum status status = STATUS_OK;
    uint32_t warmed = 0;
    while (status == STATUS_OK && view->error == STATUS_OK && reader_left(&items) > 0) {
        if (application->executed >= warmed) {
            warmed = application->executed + warm_items(ledger, items);
        }
        status = execute_item(application, &items);
    }
    metric_add(ledger->metrics, METRIC_PAYMENTS_POSTED, application->posted);
    metric_add(ledger->metrics, METRIC_PAYMENTS_REFUSED, application->refused);
    if (view->error != STATUS_OK) {
        return view->error;
    }
    if (status != STATUS_OK || application->executed != application->header.count ||
        application->header.level != view_level(view)) {
        return STATUS_INVALID; /* also a command that is newer than its entry says */
    }
    if (application->access_seq != 0) {
        ledger->position.closed = view->closed;
        access_note(ledger, application->access_seq); /* before anybody is told or answered */
    }
    return records_end(ledger);
}

/* Is the digest that the leader sent the one that we have at its seq, if it is still kept? */
static enum status compare_digest(struct application *application)
{
    struct ledger *ledger = application->ledger;
    const struct entry_header *header = &application->header;
    if (header->digest_seq == 0) {
        return STATUS_OK;
    }
    /* The leader had applied what it vouches for before it made this entry: it is behind us. */
    if (header->digest_seq > ledger->position.seq) {
        application->applied->diverged = true;
        return STATUS_OK;
    }
    struct digest ours;
    const enum status status = store_digest(ledger->txn, header->digest_seq, &ours);
    if (status == STATUS_NOT_FOUND) {
        return STATUS_OK;
    }
    if (status == STATUS_OK && !digest_equal(&ours, &header->digest)) {
        application->applied->diverged = true;
    }
    return status;
}

/* The oldest entry in flight, if it is this one: raft keeps the order of proposals. */
static struct pending *own_entry(struct ledger *ledger, const struct uuid *id)
{
    if (!ledger->in_epoch || list_empty(&ledger->in_flight)) {
        return NULL;
    }
    struct pending *pending = CONTAINER_OF(ledger->in_flight.next, struct pending, node);
    return uuid_equal(&pending->entry.id, id) ? pending : NULL;
}

/* Gives the requests of an own entry back and forgets the entry. */
static void finish_own(struct application *application, struct list *answered)
{
    struct ledger *ledger = application->ledger;
    struct pending *own = application->own;
    for (uint32_t i = 0; i < own->items_count; i++) {
        if (application->applied->was_void) {
            answer_lost(&own->items[i], CODE_LEADERSHIP_LOST);
        }
        if (own->items[i].last) {
            answer_finish(ledger, own->items[i].request, answered);
        }
    }
    list_remove(&own->node);
    ledger->in_flight_count--;
    ledger->overlay_full = false;
    overlay_release(&ledger->overlay, own->tag);
    pending_give_back(ledger, own);
}

static enum status apply_entry(struct application *application, struct reader items)
{
    struct ledger *ledger = application->ledger;
    struct applied *applied = application->applied;
    enum status status = compare_digest(application);
    if (status != STATUS_OK) {
        return status;
    }
    if (application->header.count > 0 &&
        application->header.first_seq != ledger->position.seq + 1) {
        applied->was_void = true;
        metric_add(ledger->metrics, METRIC_ENTRIES_VOID, 1);
        return STATUS_OK;
    }
    level_follow(ledger, &application->header, items);
    ledger->applying_ns = application->header.time_ns;
    answer_others(application);
    if (application->header.count > 0) {
        status = execute_entry(application, items);
    }
    if (status != STATUS_OK) {
        return status;
    }
    if (application->header.time_ns > ledger->position.time_ns) {
        ledger->position.time_ns = application->header.time_ns;
    }
    return application->status;
}

enum status ledger_apply(struct ledger *ledger, uint64_t index, const void *data, size_t size,
                         struct applied *applied, struct list *answered)
{
    *applied = (struct applied){0};
    if (index <= ledger->position.index) {
        applied->skipped = true;
        metric_add(ledger->metrics, METRIC_ENTRIES_SKIPPED, 1);
        return STATUS_OK;
    }
    struct application application = {.ledger = ledger, .applied = applied};
    struct reader items;
    enum status status = entry_read(data, size, &application.header, &items);
    if (status != STATUS_OK) {
        return status;
    }
    status = ledger_begin(ledger);
    if (status != STATUS_OK) {
        return status;
    }
    application.execution =
        (struct execution){.term = application.header.term, .time_ns = application.header.time_ns};
    if (MUTANT("apply-not-determined")) {
        application.execution.time_ns += (int64_t)((uintptr_t)ledger & 0xfff0);
    }
    application.own = own_entry(ledger, &application.header.id);
    applied->own = application.own != NULL;
    applied->first_seq = application.header.first_seq;
    applied->count = application.header.count;
    status = apply_entry(&application, items);
    if (status != STATUS_OK) {
        return status;
    }
    ledger->position.index = index;
    ledger->position.term = application.header.term;
    ledger->uncommitted_bytes += size;
    if (application.own != NULL) {
        finish_own(&application, answered);
    }
    metric_add(ledger->metrics, METRIC_ENTRIES_APPLIED, 1);
    metric_set(ledger->metrics, METRIC_SEQ, ledger->position.seq);
    metric_set(ledger->metrics, METRIC_LEVEL, ledger->position.level);
    metric_set(ledger->metrics, METRIC_RAFT_INDEX, index);
    return STATUS_OK;
}

void ledger_advance_index(struct ledger *ledger, uint64_t index)
{
    if (index > ledger->position.index) {
        ledger->position.index = index;
        metric_set(ledger->metrics, METRIC_RAFT_INDEX, index);
    }
}
