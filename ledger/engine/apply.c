/*
 * Every node's half: a committed entry is executed on the store, in the same way on each. A node
 * trusts nothing that the leader read from its own ledger (ledger/rules/void.h).
 */
#include "ledger/engine/internal.h"

#include "base/check.h"
#include "base/mutant.h"
#include "base/system/log.h"
#include "ledger/dates/dates.h"
#include "ledger/model/record.h"
#include "ledger/read/user_events.h"
#include "ledger/rules/group.h"
#include "ledger/rules/void.h"
#include "ledger/storage/store_parties.h"

/* An entry on its way into the store. */
struct application {
    struct ledger *ledger;
    struct entry_header header;
    struct execution execution;
    struct claim claim;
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
        if (application->ledger->mispredicted) {
            answer_lost(item, CODE_UNKNOWN);
        } else {
            application->status = answer_looked_up(application->ledger, item);
        }
        application->own_next++;
    }
}

void records_begin(struct ledger *ledger)
{
    record_hasher_begin(ledger->hasher, &ledger->position.digest);
    /* The file has lost its newest accounts, whose numbers would be given out again. */
    if (state_accounts(&ledger->store_view.view) < ledger->position.accounts_count) {
        view_fail(&ledger->store_view.view, STATUS_CORRUPT);
    }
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
    assert(code_stored(decision->code));
    account_events_put(view, command, decision);
    if (command_is_dated(command)) {
        dates_put(&ledger->store_view, &command->payment, decision);
    }
    record_hasher_add(ledger->hasher, text_in(&view->record));
    if (command->kind == COMMAND_METADATA_ERASE) {
        tail_erase(ledger->tail, command->metadata_erase.record, decision->seq);
    }
    if (view->count[TABLE_USERS] > 0) {
        user_events_put(&ledger->store_view, command, decision);
    }
    if (decision->code != CODE_OK && command_is_expiry(command)) {
        atomic_store(&ledger->refused_expiry_seq, decision->seq);
    }
    const bool one_leg = decision->sides_count == 2;
    tail_add(ledger->tail,
             (struct text){.data = (const char *)view->record.data, .size = view->record.size},
             one_leg ? decision->sides[0].account : 0, one_leg ? decision->sides[1].account : 0);
    ledger->position.seq = decision->seq;
    if (counts_as_payment(decision)) {
        ledger->position.payments_count++;
        tail_add_id(ledger->tail, &command->payment.id, decision->seq);
    }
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
    position->digest = record_hasher_end(ledger->hasher);
    position->accounts_count = state_accounts(view);
    position->currencies_count = state_currencies(view);
    if (!ledger->temporary) {
        state_digest_put(view, position->seq, &position->digest);
    }
    for (uint64_t mark = view->count[TABLE_DIGEST_MARKS] + 1;
         mark * DIGEST_MARK_SEQS <= position->seq; mark++) {
        view_put(view, TABLE_DIGEST_MARKS, key_of_number(&mark),
                 &(struct digest_mark){position->seq, position->digest});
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
    if (decision->code != CODE_OK) {
        return false; /* the decision of a void command has no kind */
    }
    const enum shown shown = command_row(decision->kind)->shown;
    return shown == SHOWN_USER || shown == SHOWN_ACCESS;
}

static const char *result_name(enum code code)
{
    return code == CODE_OK ? "accepted" : code_stored(code) ? code_info(code)->name : "void";
}

/* Either the leader's ledger or this one is wrong. The digests will tell which. */
static void difference_report(struct application *application, enum code expected,
                              const struct command *command, const struct decision *decision)
{
    struct ledger *ledger = application->ledger;
    char id[UUID_TEXT_BYTES] = "-";
    if (command->kind == COMMAND_PAYMENT) {
        uuid_format(&command->payment.id, id);
    }
    log_error("ledger", "outcome differs from the leader's: seq=%llu %s id=%s leader=%s here=%s",
              (unsigned long long)decision->seq, command_row(command->kind)->method, id,
              result_name(expected), result_name(decision->code));
    metric_add(ledger->metrics, METRIC_OUTCOME_DIFFERENCES, 1);
    application->applied->different = true;
    ledger->mispredicted = true;
    assert(!ledger->abort_on_difference);
}

static void command_void(struct application *application, uint64_t seq,
                         const struct command *command)
{
    struct ledger *ledger = application->ledger;
    struct command recorded;
    struct decision decision;
    void_record(&ledger->store_view.view, &application->execution, seq, command, &recorded,
                &decision);
    records_add(ledger, &recorded, &decision);
    ledger->void_seq = seq;
    application->claim.suspect = true;
}

/* After each command of the entry, in order. */
static void command_executed(void *data, uint32_t number, const struct entry_item *item,
                             const struct command *command, const struct decision *decision)
{
    (void)number;
    struct application *application = data;
    struct ledger *ledger = application->ledger;
    application->executed++;
    if (ledger->store_view.view.error != STATUS_OK) {
        return; /* the node stops */
    }
    if (code_stored(decision->code)) {
        records_add(ledger, command, decision);
        count_outcome(application, decision);
    } else {
        command_void(application, decision->seq, command);
    }
    if (changes_access(decision)) {
        application->access_seq = decision->seq;
    }
    if (decision->code != item->expected) {
        difference_report(application, item->expected, command, decision);
    }
    if (application->own == NULL || application->status != STATUS_OK) {
        return;
    }
    assert(application->own_next < application->own->items_count);
    const struct item *own = &application->own->items[application->own_next++];
    if (ledger->mispredicted) {
        answer_lost(own, CODE_UNKNOWN);
    } else {
        application->status = answer_executed(ledger, own, decision);
    }
    answer_others(application);
}

static void execute_check(struct application *application, const struct entry_item *check)
{
    struct ledger *ledger = application->ledger;
    const struct execution execution = {.term = application->execution.term,
                                        .time_ns = application->execution.time_ns,
                                        .replicated = true};
    uint32_t verdict = 0;
    const enum status status = simulate_check(ledger, &execution, check->request, &verdict);
    view_fail(&ledger->store_view.view, status);
    if (status == STATUS_OK && verdict != check->verdict) {
        application->applied->disputed = true;
        assert(!ledger->abort_on_difference);
    }
}

static enum status execute_item(struct application *application, struct reader *items)
{
    struct ledger *ledger = application->ledger;
    struct entry_item item;
    if (entry_item_read(items, &item) != STATUS_OK) {
        return STATUS_INVALID;
    }
    if (item.kind == ENTRY_ITEM_CHECK) {
        execute_check(application, &item);
        return STATUS_OK;
    }
    const uint32_t count = item.kind == ENTRY_ITEM_GROUP ? item.group_count : 1;
    if (count > application->header.count - application->executed) {
        return STATUS_INVALID;
    }
    application->claim.expected = item.expected;
    const struct group group = {.view = &ledger->store_view.view,
                                .trial = &ledger->trial,
                                .execution = application->execution,
                                .first_seq = application->header.first_seq + application->executed};
    return item_execute(&group, &item, items, command_executed, application);
}

/*
 * The leader is suspect if its digest is not this ledger's, or if a command became void after that
 * digest. Both follow from the journal, so a node that has restarted comes to the same answer.
 */
static bool leader_is_suspect(struct application *application)
{
    struct ledger *ledger = application->ledger;
    const uint64_t digest_seq = application->header.digest_seq;
    if (!ledger->void_seq_known) {
        ledger->void_seq = void_newest(&ledger->store_view.view, digest_seq, ledger->position.seq);
        ledger->void_seq_known = true;
    }
    return application->applied->diverged || ledger->void_seq > digest_seq;
}

/* Executes the commands; the digest and the position then contain them. */
static enum status execute_entry(struct application *application, struct reader items)
{
    struct ledger *ledger = application->ledger;
    const struct view *view = &ledger->store_view.view;
    application->claim.suspect = leader_is_suspect(application);
    application->execution.claim = &application->claim;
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
        (application->header.level != view_level(view) && !application->claim.suspect)) {
        return STATUS_INVALID; /* also a command that is newer than its entry says */
    }
    if (application->access_seq != 0) {
        ledger->position.closed = view->closed;
        access_note(ledger, application->access_seq); /* before anybody is told or answered */
    }
    return application->executed > 0 ? records_end(ledger) : STATUS_OK;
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
    if (reader_left(&items) > 0) {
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
    application.execution = (struct execution){
        .term = application.header.term, .time_ns = application.header.time_ns, .replicated = true};
    ledger->store_view.view.entry_id = application.header.id;
    if (MUTANT("apply-not-determined")) {
        application.execution.time_ns += (int64_t)((uintptr_t)ledger & 0xfff0);
    }
    application.own = own_entry(ledger, &application.header.id);
    ledger->is_deposed = ledger->is_deposed || application.header.term > ledger->term;
    applied->own = application.own != NULL;
    applied->digest_seq = application.header.digest_seq;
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
