/* Merges the sources of each account. A source moves on only when its seq has been passed. */
#include "ledger/read/trail.h"

#include "base/check.h"
#include "ledger/read/past.h"
#include "ledger/storage/store_parties.h"

#include <string.h>

enum source { SOURCE_HISTORY, SOURCE_OPENING, SOURCE_NUMBER, SOURCE_ID };

void trail_init(struct trail *trail, struct store_txn *txn, bool forward)
{
    trail->txn = txn;
    trail->forward = forward;
    trail->begun = false;
    trail->count = 0;
    trail->looked = 0;
    trail->found = 0;
    trail->scan_first = 0;
    trail->scan_last = 0;
}

static bool is_beyond(const struct trail *trail, uint64_t seq, uint64_t from)
{
    return trail->forward ? seq > from : seq < from;
}

/* Jumps some entries past `from`, and collects the payments on the way back. */
static enum status ahead_fill(struct trail *trail, struct trail_account *own, uint64_t from)
{
    const struct account *account = &own->account;
    struct store_txn *txn = trail->txn;
    struct visit visit;
    enum status status = past_at_seq(txn, account, from, &visit, &trail->looked);
    if (status != STATUS_OK || visit.last >= account->entries_count) {
        return status;
    }
    const uint64_t far = visit.last + TRAIL_AHEAD_MAX;
    status =
        past_at_entry(txn, account, far < account->entries_count ? far : account->entries_count,
                      &visit, &trail->looked);
    while (status == STATUS_OK) {
        if (own->ahead_count == TRAIL_AHEAD_MAX || visit.seq <= from) {
            return STATUS_CORRUPT; /* its entries are not numbered in order */
        }
        own->ahead[own->ahead_count++] = visit.seq;
        trail->looked += visit.cost;
        if (visit.previous_seq <= from) {
            break;
        }
        status = store_referred(past_visit(txn, account->number, visit.previous_seq, &visit));
    }
    return status;
}

/* Finds only the next payment. Accounts often share a wide one, so it tries the last one found. */
static enum status next_find(struct trail *trail, const struct account *account, uint64_t from,
                             uint64_t *seq)
{
    struct visit visit = {0};
    enum status status = trail->found > from
                             ? past_visit(trail->txn, account->number, trail->found, &visit)
                             : STATUS_NOT_FOUND;
    trail->looked += visit.cost;
    if (status == STATUS_OK && visit.previous_seq <= from) {
        *seq = trail->found;
    } else if (status == STATUS_OK || status == STATUS_NOT_FOUND) {
        status = past_at_seq(trail->txn, account, from, &visit, &trail->looked);
        *seq = trail->found = visit.next_seq;
    }
    return status;
}

static enum status history_next(struct trail *trail, struct trail_account *own, uint64_t from,
                                uint64_t *seq)
{
    struct visit visit = {0};
    enum status status = STATUS_OK;
    if (trail->forward && own->ahead_count == 0 && trail->looked >= TRAIL_AHEAD_LOOKS) {
        status = next_find(trail, &own->account, from, seq);
    } else if (trail->forward) {
        status = own->ahead_count == 0 ? ahead_fill(trail, own, from) : STATUS_OK;
        *seq = own->ahead_count > 0 ? own->ahead[--own->ahead_count] : 0;
    } else if (trail->begun) {
        status = store_referred(past_visit(trail->txn, own->account.number, from, &visit));
        *seq = visit.previous_seq;
        trail->looked += visit.cost;
    } else {
        status = past_at_seq(trail->txn, &own->account, from - 1, &visit, &trail->looked);
        *seq = visit.seq;
    }
    return status;
}

static enum status indexed_next(struct store_txn *txn, bool forward, struct party party,
                                uint64_t from, uint64_t *seq)
{
    struct row_key place;
    struct store_row row;
    account_event_key(&place, &party, from);
    const struct text key = row_key_text(&place);
    const enum status status = forward ? store_next(txn, TABLE_ACCOUNT_EVENTS, key, &row)
                                       : store_previous(txn, TABLE_ACCOUNT_EVENTS, key, &row);
    const bool own = status == STATUS_OK && row.key.size == key.size &&
                     memcmp(row.key.data, key.data, key.size - sizeof(*seq)) == 0;
    *seq = own ? key_seq(row.key) : 0;
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

static enum status source_next(struct trail *trail, struct trail_account *own, enum source source,
                               uint64_t from)
{
    uint64_t *seq = &own->next[source];
    *seq = 0;
    if (source == SOURCE_ID && own->party.id.size > 0) {
        return indexed_next(trail->txn, trail->forward, (struct party){.id = own->party.id}, from,
                            seq);
    }
    if (source == SOURCE_NUMBER && own->party.number != 0) {
        return indexed_next(trail->txn, trail->forward, own->party, from, seq);
    }
    if (own->account.number == 0) {
        return STATUS_OK;
    }
    if (source == SOURCE_OPENING) {
        *seq = is_beyond(trail, own->account.seq, from) ? own->account.seq : 0;
        return STATUS_OK;
    }
    return history_next(trail, own, from, seq);
}

/* The nearest seq of the scanned range beyond `from`, or 0. */
static uint64_t scanned_next(const struct trail *trail, uint64_t from)
{
    if (trail->forward) {
        const uint64_t seq = from < trail->scan_first ? trail->scan_first : from + 1;
        return seq <= trail->scan_last ? seq : 0;
    }
    const uint64_t seq = from > trail->scan_last ? trail->scan_last : from - 1;
    return seq >= trail->scan_first ? seq : 0;
}

enum status trail_next(struct trail *trail, uint64_t from, uint64_t *seq)
{
    assert(trail->forward || from > 0);
    enum status status = STATUS_OK;
    uint64_t nearest = scanned_next(trail, from);
    for (uint32_t i = 0; i < trail->count * TRAIL_SOURCES && status == STATUS_OK; i++) {
        struct trail_account *own = &trail->accounts[i / TRAIL_SOURCES];
        const enum source source = (enum source)(i % TRAIL_SOURCES);
        if (!trail->begun || own->next[source] == from) {
            status = trail->looked < TRAIL_LOOKS_MAX ? source_next(trail, own, source, from)
                                                     : STATUS_LIMIT;
        }
        const uint64_t next = own->next[source];
        if (next != 0 && (nearest == 0 || is_beyond(trail, nearest, next))) {
            nearest = next;
        }
    }
    *seq = status == STATUS_OK ? nearest : *seq;
    trail->begun = true;
    return status;
}

/* ---- adding sources ------------------------------------------------------------------------ */

static enum status party_add(struct trail *trail, struct party party)
{
    assert(!trail->begun);
    if (trail->count == TRAIL_ACCOUNTS_MAX) {
        return STATUS_LIMIT;
    }
    struct trail_account *added = &trail->accounts[trail->count++];
    *added = (struct trail_account){.party = party};
    return party.number == 0 || party.id.size == 0
               ? STATUS_OK
               : store_referred(store_account(trail->txn, party.number, &added->account));
}

/* With `unopened_only`, an id that an account has is left out. */
static enum status id_add(struct trail *trail, struct text id, bool unopened_only)
{
    struct party party = {.id = id};
    const enum status status = store_account_number(trail->txn, id, &party.number);
    if (status == STATUS_NOT_FOUND || (status == STATUS_OK && !unopened_only)) {
        return party_add(trail, party);
    }
    return status;
}

/* Adds the ids that are longer than the stem and begin with it, from the keys of either table. */
static enum status prefixed_add(struct trail *trail, enum table table, struct text stem)
{
    struct row_key place;
    row_key_set(&place, stem);
    enum status status = STATUS_OK;
    while (status == STATUS_OK) {
        struct store_row row;
        place.bytes[place.size++] = 1; /* after all keys of this id, and before any longer id */
        status = store_next(trail->txn, table, row_key_text(&place), &row);
        if (status != STATUS_OK || row.key.size <= stem.size ||
            memcmp(row.key.data, stem.data, stem.size) != 0) {
            break;
        }
        const struct text id = {row.key.data, strnlen(row.key.data, row.key.size)};
        if (!account_id_valid(id)) {
            return STATUS_CORRUPT;
        }
        row_key_set(&place, id);
        status = id_add(trail, id, table == TABLE_ACCOUNT_EVENTS);
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

enum status trail_add(struct trail *trail, struct text pattern)
{
    if (account_id_valid(pattern)) {
        return id_add(trail, pattern, false);
    }
    const struct text stem = {pattern.data, pattern.size - 1};
    enum status status = stem.size == 0 ? STATUS_LIMIT : id_add(trail, stem, false);
    status = status == STATUS_OK ? prefixed_add(trail, TABLE_ACCOUNT_IDS, stem) : status;
    return status == STATUS_OK ? prefixed_add(trail, TABLE_ACCOUNT_EVENTS, stem) : status;
}

enum status trail_add_types(struct trail *trail, const struct event_filter *filter)
{
    enum status status = filter->types == 0 ? STATUS_LIMIT : STATUS_OK;
    for (uint32_t type = 0; type < EVENT_TYPES && status == STATUS_OK; type++) {
        if ((filter->types >> type & 1) == 0) {
            continue;
        }
        status =
            event_type_is_indexed(type) ? party_add(trail, type_party(type, false)) : STATUS_LIMIT;
        if (status == STATUS_OK && !filter->without_accounts) {
            status = party_add(trail, type_party(type, true));
        }
    }
    return status;
}

static enum status newest_row(struct store_txn *txn, enum user_events kind, const struct user *user,
                              uint64_t *seq)
{
    return indexed_next(txn, false, user_party(kind, user->number), UINT64_MAX, seq);
}

/* The seq up to which the user's rows may be incomplete, or 0. */
static enum status narrowed_find(struct store_txn *txn, const struct user *viewer, uint64_t *seq)
{
    const enum status status = store_newest(txn, TABLE_PAYMENTS, seq);
    /* The viewer's permissions are the applied ones, and the file may not have their change yet. */
    return status != STATUS_OK || viewer->changed_seq > *seq
               ? status
               : newest_row(txn, USER_EVENTS_NARROWED, viewer, seq);
}

enum status trail_add_viewer(struct trail *trail, const struct user *viewer)
{
    uint64_t narrowed = 0;
    enum status status = narrowed_find(trail->txn, viewer, &narrowed);
    if (narrowed != 0) {
        const bool widens = trail->scan_first == 0 || viewer->seq < trail->scan_first;
        trail->scan_first = widens ? viewer->seq : trail->scan_first;
        trail->scan_last = narrowed > trail->scan_last ? narrowed : trail->scan_last;
    }
    if (status == STATUS_OK) {
        status = party_add(trail, user_party(USER_EVENTS_WITHOUT_ENTRIES, viewer->number));
    }
    if (status == STATUS_OK) {
        status = party_add(trail, user_party(USER_EVENTS_WITH_ENTRIES, viewer->number));
    }
    for (uint32_t i = 0; i < viewer->patterns_count && status == STATUS_OK; i++) {
        status = trail_add(trail, user_pattern(viewer, i));
    }
    return status;
}

enum status trail_accounts_suffice(struct store_txn *txn, const struct user *viewer, bool *suffice)
{
    uint64_t seq = 0;
    enum status status = narrowed_find(txn, viewer, &seq);
    if (status == STATUS_OK && seq == 0) {
        status = newest_row(txn, USER_EVENTS_WITH_ENTRIES, viewer, &seq);
    }
    *suffice = seq == 0;
    return status;
}
