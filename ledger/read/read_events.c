/*
 * Queries about what happened: one event for each seq, in their order or backwards. Records are
 * walked and filtered, so a page may find little and end all the same, with the seq that it came
 * to. If the filters or their viewers have only a few accounts, it skips the others' (trail.h).
 *
 * What is not in the ledger's file yet comes from the tail (ledger/storage/tail.h), with the names
 * of the accounts that were opened meanwhile. Where it lacks anything the page ends before it: a
 * moment later the file has all of it.
 */
#include "ledger/read/read_internal.h"

#include "base/check.h"
#include "base/mutant.h"
#include "ledger/model/access.h"
#include "ledger/model/commands.h"
#include "ledger/model/record.h"
#include "ledger/read/trail.h"

#include <string.h>

/* An event before anybody is told. */
struct happened {
    struct record record;
    struct command command;
    uint32_t type;
    struct sender_shown by; /* empty: not looked up yet, or nobody */
    uint32_t parties_count;
    struct party parties[2 * LEGS_MAX];
    char ids[2 * LEGS_MAX][ACCOUNT_ID_BYTES_MAX]; /* of those that the file does not have yet */
    char reference[REFERENCE_BYTES_MAX];          /* of such an original */
};

/* ---- who it is of --------------------------------------------------------------------------- */

static void parties_collect(struct happened *happened)
{
    happened->parties_count = command_parties(&happened->command, happened->parties);
}

/* The party's place in the command, for writing. */
static struct ref *party_ref(struct happened *happened, const struct party *party)
{
    char *command = (char *)&happened->command;
    return (struct ref *)(void *)(command + ((const char *)party->ref - command));
}

static enum status parties_name(struct run *run, struct happened *happened)
{
    enum status status = STATUS_OK;
    uint32_t ignored = 0;
    for (uint32_t i = 0; i < happened->parties_count && status == STATUS_OK; i++) {
        struct party *party = &happened->parties[i];
        if (party->id.size == 0) {
            status =
                store_referred(store_account_id(run->txn, party->number, &party->id, &ignored));
            party_ref(happened, party)->text = party->id;
        }
    }
    return status;
}

static enum status sender_name(const struct run *run, struct happened *happened)
{
    return happened->by.id[0] != '\0'
               ? STATUS_OK
               : read_sender(run->txn, happened->command.sender.user, &happened->by);
}

/* ---- filters -------------------------------------------------------------------------------- */

static struct text pattern_of(const struct event_accounts *accounts)
{
    return (struct text){.data = accounts->pattern, .size = accounts->size};
}

/* Numbers never change: each is looked up once. */
static enum status filter_resolve(const struct run *run, struct event_filter *filter)
{
    filter->by_name = false;
    for (uint32_t i = 0; i < filter->accounts_count; i++) {
        struct event_accounts *accounts = &filter->accounts[i];
        if (accounts->number == 0 && account_id_valid(pattern_of(accounts))) {
            const enum status status =
                store_account_number(run->txn, pattern_of(accounts), &accounts->number);
            if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
                return status;
            }
        }
        filter->by_name = filter->by_name || accounts->number == 0;
    }
    return STATUS_OK;
}

static bool accounts_take(const struct event_accounts *accounts, const struct party *party)
{
    return accounts->number != 0
               ? accounts->number == party->number ||
                     (party->number == 0 && text_equal(pattern_of(accounts), party->id))
               : party->id.size > 0 && pattern_takes(pattern_of(accounts), party->id);
}

static enum status filter_take(struct run *run, const struct event_filter *filter,
                               struct happened *happened, bool *taken)
{
    *taken = filter == NULL || filter->types == 0 || (filter->types >> happened->type & 1) != 0;
    *taken =
        *taken && (filter == NULL || !filter->without_accounts || happened->parties_count == 0);
    if (!*taken || filter == NULL || filter->accounts_count == 0) {
        return STATUS_OK;
    }
    *taken = false;
    if (filter->by_name) {
        const enum status status = parties_name(run, happened);
        if (status != STATUS_OK) {
            return status;
        }
    }
    for (uint32_t i = 0; i < filter->accounts_count && !*taken; i++) {
        for (uint32_t k = 0; k < happened->parties_count && !*taken; k++) {
            *taken = accounts_take(&filter->accounts[i], &happened->parties[k]);
        }
    }
    return STATUS_OK;
}

static const struct user *viewer_of(const struct run *run, const struct event_filter *filter)
{
    return filter != NULL && filter->viewer != NULL ? filter->viewer : run->viewer;
}

/* What the filter's viewer is told of it. To ask for a user tells no more than `by` would. */
static enum status filter_sight(struct run *run, const struct event_filter *filter,
                                struct happened *happened, enum sight *sight)
{
    const struct user *viewer = viewer_of(run, filter);
    bool taken = false;
    enum status status = filter_take(run, filter, happened, &taken);
    if (status == STATUS_OK && taken && filter != NULL && filter->user.id[0] != '\0') {
        status = sender_name(run, happened);
        taken = strcmp(filter->user.id, happened->by.id) == 0 &&
                sight_sender(viewer, text_of(happened->by.id));
    }
    *sight = taken && viewer == NULL ? SIGHT_WHOLE : SIGHT_NONE;
    if (status != STATUS_OK || !taken || viewer == NULL) {
        return status;
    }
    status = parties_name(run, happened); /* once for all viewers */
    if (status == STATUS_OK) {
        *sight =
            sight_record(run_view(run), viewer, &happened->command, &happened->record.decision);
    }
    return status;
}

/* ---- telling -------------------------------------------------------------------------------- */

static enum status event_fill(struct run *run, struct happened *happened, struct event_shown *event)
{
    const struct decision *decision = &happened->record.decision;
    event->type = happened->type;
    event->seq = decision->seq;
    event->term = decision->term;
    event->time_ns = decision->time_ns;
    event->code = decision->code;
    const enum status named = sender_name(run, happened);
    if (named != STATUS_OK) {
        return named;
    }
    event->by = happened->by;
    event->payment.by = happened->by;
    if (happened->command.kind != COMMAND_PAYMENT) {
        const enum status status = recall_names(run->txn, &happened->command);
        event->command = happened->command;
        return status;
    }
    event->holds = decision->sides_count > 0 && (payment_holds(&happened->command.payment) ||
                                                 payment_waited(decision->wait.status));
    for (uint32_t i = 0; i < decision->sides_count; i++) {
        event->held[i] = decision->sides[i].held_after;
    }
    struct payment_shown *shown = &event->payment;
    const enum status status =
        read_payment_then(run->txn, &happened->record, &happened->command, shown);
    return status == STATUS_OK ? run_event_reference(run, happened->reference, shown) : status;
}

/* Every event that anybody is told passes here. Behind it stand the filters that took it. */
static enum status event_tell(struct run *run, struct happened *happened)
{
    const struct query *query = run->query;
    struct event_shown event;
    uint32_t taken_count = 0;
    enum sight sight = SIGHT_NONE;
    assert(IMPLIES(run->viewer != NULL, query->filters_count == 1));
    enum status status = STATUS_OK;
    buffer_clear(&run->takers);
    for (uint32_t i = 0; i < query->filters_count && status == STATUS_OK; i++) {
        status = filter_sight(run, query->filters[i], happened, &sight);
        if (sight != SIGHT_NONE) {
            write_varint(&run->takers, sight == SIGHT_ALONE && run->viewer == NULL
                                           ? query->filters_count + i
                                           : i);
            taken_count++;
        }
    }
    if (status != STATUS_OK || taken_count == 0) {
        return status;
    }
    status = event_fill(run, happened, &event);
    if (status == STATUS_OK && run->viewer != NULL) {
        sight_veil_event(run->viewer, sight, &event);
    }
    if (status == STATUS_OK) {
        run_add(run, &(struct found){.kind = FOUND_EVENT, .event = &event});
        write_varint(run->answer, taken_count);
        write_bytes(run->answer, run->takers.data, run->takers.size);
        run->shown += query->on_found == NULL ? JSON_GROWTH * run->takers.size : 0;
        status = run->takers.failed ? STATUS_NO_MEMORY : STATUS_OK;
    }
    return status;
}

static void happened_take(struct run *run, struct happened *happened, struct event_cursor *last)
{
    const struct decision *decision = &happened->record.decision;
    *last = event_cursor_of(decision->seq, decision->time_ns, decision->code);
    happened->by.id[0] = '\0';
    happened->type = event_type_of(decision, &happened->command.payment);
    /* Whatever the filters take: else where a page ends would tell of events that are not shown. */
    run->looked +=
        run_cost(&happened->command, decision) * (1 + run->patterns / EVENT_PATTERNS_PER_LOOK);
}

/* ---- from the file -------------------------------------------------------------------------- */

/* *last: where the list has come to. */
static enum status event_look(struct run *run, uint64_t seq, struct event_cursor *last)
{
    struct happened happened;
    const enum status status = store_referred(
        read_any_command(run->txn, run->position, seq, &happened.record, &happened.command));
    if (status != STATUS_OK) {
        return status;
    }
    happened_take(run, &happened, last);
    parties_collect(&happened);
    return event_tell(run, &happened);
}

/* ---- from the tail -------------------------------------------------------------------------- */

/* Does the file have the currencies and users that the command names? The tail has none. */
static bool others_known(const struct run *run, struct command *command)
{
    const struct position *position = run->position;
    if (command->sender.user > position->users_count && !sender_is_local(&command->sender)) {
        return false;
    }
    if (command->kind == COMMAND_PAYMENT) {
        for (uint32_t i = 0; i < command->payment.legs_count; i++) {
            if (command->payment.legs[i].currency.number > position->currencies_count) {
                return false;
            }
        }
        return true;
    }
    const struct command_row *row = command_row(command->kind);
    for (uint32_t i = 0; i < row->fields_count; i++) {
        const struct field_spec *field = &row->fields[i];
        const bool is_user = field->type == TYPE_USER;
        if (is_user || field->type == TYPE_CURRENCY) {
            const struct ref *ref = field_at(field, command_body(command));
            if (ref->number > (is_user ? position->users_count : position->currencies_count)) {
                return false;
            }
        }
    }
    return true;
}

/* Names what the file does not have yet. False: the tail does not have it either. */
static bool names_find(const struct run *run, struct happened *happened)
{
    const uint64_t known = run->position->accounts_count;
    struct payment *payment = &happened->command.payment;
    const bool is_payment = happened->command.kind == COMMAND_PAYMENT;
    const enum code code = happened->record.decision.code;
    for (uint32_t i = 0; i < happened->parties_count; i++) {
        struct party *party = &happened->parties[i];
        uint8_t size = 0;
        uint32_t currency = 0;
        if (party->number <= known) {
            continue;
        }
        if (!tail_account(run->tail, party->number, happened->ids[i], &size, &currency) ||
            code == CODE_CURRENCY_MISMATCH || code == CODE_BATCH_ABORTED) {
            return false; /* these two need the account's row */
        }
        party->id = (struct text){.data = happened->ids[i], .size = size};
        *party_ref(happened, party) = (struct ref){.text = party->id};
        for (uint32_t k = 0; is_payment && k < payment->legs_count; k++) {
            struct leg *leg = &payment->legs[k];
            if (party->ref == &leg->debit && leg->currency.text.size == 0 &&
                leg->currency.number == 0) {
                leg->currency.number = currency;
            }
        }
    }
    const struct wait *wait = &happened->record.decision.wait;
    if (payment_waited(wait->status) && wait->rules[wait->count - 1].seq > run->position->seq) {
        return false; /* the newest of its rules */
    }
    return happened->record.decision.rule <= run->position->seq &&
           others_known(run, &happened->command);
}

static bool has_viewers(const struct run *run)
{
    bool found = run->viewer != NULL;
    for (uint32_t i = 0; i < run->query->filters_count && !found; i++) {
        found = run->query->filters[i] != NULL && run->query->filters[i]->viewer != NULL;
    }
    return found;
}

/* The answer is of the state after this record. */
static void state_tell(struct run *run, const struct decision *decision)
{
    run->head.seq = decision->seq;
    run->head.term = decision->term;
    run->head.time_ns = decision->time_ns;
}

static enum status tail_look(struct run *run, struct reader *records, uint64_t seq,
                             struct event_cursor *last, bool *there)
{
    struct happened happened;
    const struct text bytes = read_text(records, RECORD_BYTES_MAX);
    if (records->failed ||
        record_read_full(bytes, seq, &happened.record, &happened.command) != STATUS_OK) {
        return STATUS_INVALID;
    }
    parties_collect(&happened);
    *there = names_find(run, &happened) &&
             (!has_viewers(run) ||
              sight_can_judge(run_view(run), &happened.command, &happened.record.decision));
    if (!*there) {
        return STATUS_OK;
    }
    struct event_cursor cursor;
    happened_take(run, &happened, &cursor);
    const enum status status = event_tell(run, &happened);
    *there = status != STATUS_NOT_FOUND;
    if (*there) {
        *last = cursor;
        state_tell(run, &happened.record.decision);
    }
    return *there ? status : STATUS_OK;
}

/* The accounts of all filters. False: one of them takes events by more than numbers. */
static bool marks_of(const struct query *query, struct tail_marks *marks)
{
    *marks = (struct tail_marks){0};
    for (uint32_t i = 0; i < query->filters_count; i++) {
        const struct event_filter *filter = query->filters[i];
        if (filter == NULL || filter->accounts_count == 0 || filter->by_name) {
            return false;
        }
        for (uint32_t k = 0; k < filter->accounts_count; k++) {
            tail_marks_add(marks, filter->accounts[k].number);
        }
    }
    return true;
}

/*
 * What was applied and is not written yet. The state of the answer is then that of the last one,
 * which is looked at in any case: the cursor is made of it.
 */
static enum status tail_tell_on(struct run *run, uint64_t until_seq, struct event_cursor *last)
{
    struct buffer records;
    struct reader reader = reader_of(NULL, 0);
    struct tail_marks marks;
    enum status status = STATUS_OK;
    const bool skips = marks_of(run->query, &marks);
    const uint64_t told = tail_seq(run->tail);
    const uint64_t to = told < until_seq ? told : until_seq;
    buffer_init(&records, TAIL_PIECE_BYTES + 2 * RECORD_BYTES_MAX);
    for (bool there = true; there && last->seq < to && status == STATUS_OK && !run_full(run);) {
        const uint64_t seq =
            skips ? tail_skip(run->tail, last->seq + 1, to, &marks) : last->seq + 1;
        if (reader_left(&reader) == 0) {
            buffer_clear(&records);
            there = tail_read(run->tail, seq, skips ? 0 : TAIL_PIECE_BYTES, &records) > 0;
            reader = reader_of(records.data, records.size);
        }
        status = there ? tail_look(run, &reader, seq, last, &there) : STATUS_OK;
    }
    buffer_deinit(&records);
    return status;
}

/* ---- where it begins ------------------------------------------------------------------------ */

/* Where there is nothing yet the head's code says so. */
static enum status cursor_at(struct run *run, uint64_t seq, struct event_cursor *cursor)
{
    struct record record = {.decision = {.code = CODE_OK}};
    enum status status = STATUS_OK;
    if (seq > run->position->seq) {
        if (!run_tail_decision(run, seq, &record.decision)) {
            run->head.code = CODE_READ_TIMEOUT;
        }
    } else if (seq > 0) {
        status = store_referred(store_record(run->txn, seq, &record));
    }
    *cursor = event_cursor_of(seq, record.decision.time_ns, record.decision.code);
    return status;
}

/* The newest seq that there is to be told. */
static uint64_t newest(const struct run *run)
{
    const uint64_t seq = run->query->live ? tail_seq(run->tail) : 0;
    return seq > run->position->seq ? seq : run->position->seq;
}

/* The cursor of the query, or else the seq that `from` stands for. */
static enum status begin_find(struct run *run, struct event_cursor *begin)
{
    const struct query *query = run->query;
    uint64_t seq = query->begin_only ? newest(run) : 0;
    enum status status = STATUS_OK;
    if (query->has_after) {
        seq = query->after.seq;
    } else if (query->from.kind == POINT_SEQ) {
        seq = query->from.seq;
    } else if (query->from.kind == POINT_TIME) {
        status = past_seq(run->txn, run->position, &query->from, &seq);
    }
    if (status == STATUS_OK) {
        status = cursor_at(run, seq, begin);
    }
    if (status == STATUS_OK && run->head.code == CODE_OK && query->has_after &&
        query->after.check != begin->check) {
        run->head.code = CODE_CURSOR_FOREIGN;
    }
    return status;
}

/* ---- the list ------------------------------------------------------------------------------- */

/* Adds the filter's accounts, or else all that its viewer sees, or else its types. A viewer must
 * see those accounts: the end of a page would otherwise tell it how many events another account
 * has. STATUS_LIMIT: too many. */
static enum status trail_add_filter(const struct run *run, const struct event_filter *filter,
                                    struct trail *trail)
{
    const struct user *viewer = viewer_of(run, filter);
    const uint32_t before = trail->count;
    enum status status = filter == NULL || filter->accounts_count == 0 ? STATUS_LIMIT : STATUS_OK;
    for (uint32_t i = 0; status == STATUS_OK && i < filter->accounts_count; i++) {
        const struct text pattern = pattern_of(&filter->accounts[i]);
        status = sight_account(viewer, pattern) ? trail_add(trail, pattern) : STATUS_LIMIT;
    }
    if (status != STATUS_LIMIT || (viewer == NULL && filter == NULL)) {
        return status;
    }
    trail->count = before;
    return viewer != NULL ? trail_add_viewer(trail, viewer) : trail_add_types(trail, filter);
}

/* The trail stays empty if every record is to be read. That is cheaper near the end of a feed. */
static enum status trail_open(const struct run *run, uint64_t from, struct trail *trail)
{
    const struct query *query = run->query;
    const bool near_end = query->live && from + LIST_RECORDS_MAX >= run->head.seq;
    enum status status = near_end ? STATUS_LIMIT : STATUS_OK;
    trail_init(trail, run->txn, query->oldest_first);
    for (uint32_t i = 0; status == STATUS_OK && i < query->filters_count; i++) {
        status = trail_add_filter(run, query->filters[i], trail);
    }
    trail->count = status == STATUS_OK ? trail->count : 0;
    return status == STATUS_LIMIT ? STATUS_OK : status;
}

/* Looks at the next record beyond `from` that a filter may take, or else at the one at `end`. */
static enum status event_look_beyond(struct run *run, struct trail *trail, uint64_t from,
                                     uint64_t end, struct event_cursor *last)
{
    uint64_t seq = trail->forward ? from + 1 : from - 1;
    /* A page of busy accounts is full before their trail would have been set up. */
    const bool follows = trail->count > 0 && run->looked >= trail->count * TRAIL_START_RECORDS;
    enum status status = follows ? trail_next(trail, from, &seq) : STATUS_OK;
    if (status == STATUS_LIMIT) { /* the rest of the page reads every record */
        trail->count = 0;
        status = STATUS_OK;
    }
    const bool within = seq != 0 && (trail->forward ? seq < end : seq > end);
    return status == STATUS_OK ? event_look(run, within ? seq : end, last) : status;
}

static enum status oldest_first(struct run *run, struct trail *trail, uint64_t confirmed,
                                struct event_cursor *last)
{
    if (run->query->live && tail_awaits_erasure(run->tail, last->seq, run->position->seq) &&
        !MUTANT("ring-serves-erased")) {
        run->head.cursor = last->seq;
        return STATUS_OK;
    }
    enum status status = STATUS_OK;
    uint64_t until_seq =
        run->query->live && run->query->until_seq < confirmed ? run->query->until_seq : confirmed;
    if (run->query->catches_up && trail->count == 0 &&
        last->seq + FEED_PAST_RECORDS_MAX < until_seq) {
        until_seq = last->seq + FEED_PAST_RECORDS_MAX;
    }
    const uint64_t end = run->head.seq < until_seq ? run->head.seq : until_seq;
    while (status == STATUS_OK && last->seq < end && !run_full(run)) {
        status = event_look_beyond(run, trail, last->seq, end, last);
    }
    if (status == STATUS_OK && run->query->live && last->seq >= run->head.seq) {
        status = tail_tell_on(run, until_seq, last);
        /* A page that is full must not look like all that there is. */
        struct decision next;
        if (run_full(run) && last->seq < confirmed &&
            run_tail_decision(run, last->seq + 1, &next)) {
            state_tell(run, &next);
        }
    }
    run->head.cursor = last->seq;
    return status;
}

/* Back from the cursor, or from the end of the span, to its beginning. */
static enum status newest_first(struct run *run, struct trail *trail, struct event_cursor *last)
{
    uint64_t from_seq = 0;
    uint64_t next = run->query->has_after ? last->seq : run->head.seq + 1;
    enum status status = STATUS_OK;
    if (run->query->from.kind != POINT_NOW) {
        status = past_seq(run->txn, run->position, &run->query->from, &from_seq);
    }
    while (status == STATUS_OK && next > from_seq + 1 && !run_full(run)) {
        status = event_look_beyond(run, trail, next, from_seq + 1, last);
        next = last->seq;
    }
    run->head.cursor = next > from_seq + 1 ? next : 0;
    return status;
}

static enum status events_walk(struct run *run, struct event_cursor *last)
{
    const struct query *query = run->query;
    const uint64_t confirmed = run->tail != NULL ? tail_confirmed(run->tail) : SEQ_MAX;
    enum status status = run_past_cap(run, confirmed);
    if (run->head.code != CODE_OK) {
        return status;
    }
    buffer_init(&run->takers, query->filters_count * (size_t)VARINT128_BYTES_MAX);
    for (uint32_t i = 0; i < query->filters_count && status == STATUS_OK; i++) {
        if (query->filters[i] != NULL) {
            run->patterns += event_filter_patterns(query->filters[i]);
            status = filter_resolve(run, query->filters[i]);
        }
    }
    struct trail trail;
    if (status == STATUS_OK) {
        status = trail_open(run, last->seq, &trail);
    }
    if (status == STATUS_OK) {
        status = query->oldest_first ? oldest_first(run, &trail, confirmed, last)
                                     : newest_first(run, &trail, last);
    }
    buffer_deinit(&run->takers);
    return status;
}

enum status run_event_list(struct run *run)
{
    struct event_cursor last = {0};
    assert(IMPLIES(run->query->live, run->tail != NULL && run->query->to.kind == POINT_NOW));
    enum status status = run_past_begin(run, &run->query->to);
    if (status == STATUS_OK) {
        status = begin_find(run, &last);
    }
    if (status != STATUS_OK || run->head.code != CODE_OK) {
        return status;
    }
    if (!run->query->begin_only) {
        status = events_walk(run, &last);
    }
    if (status == STATUS_OK && run->head.code == CODE_OK) {
        event_cursor_write(run->answer, &last);
    }
    return status;
}
