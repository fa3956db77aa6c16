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
}

enum status trail_add(struct trail *trail, struct text id, uint64_t number)
{
    assert(trail->count < TRAIL_ACCOUNTS_MAX && !trail->begun);
    struct trail_account *added = &trail->accounts[trail->count++];
    *added = (struct trail_account){.id = id};
    return number == 0 ? STATUS_OK
                       : store_referred(store_account(trail->txn, number, &added->account));
}

static bool is_beyond(const struct trail *trail, uint64_t seq, uint64_t from)
{
    return trail->forward ? seq > from : seq < from;
}

/* Jumps some entries past `from`, and collects the payments on the way back. */
static enum status ahead_fill(struct store_txn *txn, struct trail_account *own, uint64_t from)
{
    const struct account *account = &own->account;
    struct visit visit;
    uint32_t looked = 0;
    enum status status = past_at_seq(txn, account, from, &visit, &looked);
    if (status != STATUS_OK || visit.last >= account->entries_count) {
        return status;
    }
    const uint64_t far = visit.last + TRAIL_AHEAD_MAX;
    status = past_at_entry(
        txn, account, far < account->entries_count ? far : account->entries_count, &visit, &looked);
    while (status == STATUS_OK) {
        if (own->ahead_count == TRAIL_AHEAD_MAX || visit.seq <= from) {
            return STATUS_CORRUPT; /* its entries are not numbered in order */
        }
        own->ahead[own->ahead_count++] = visit.seq;
        if (visit.previous_seq <= from) {
            break;
        }
        status = store_referred(past_visit(txn, account->number, visit.previous_seq, &visit));
    }
    return status;
}

static enum status history_next(const struct trail *trail, struct trail_account *own, uint64_t from,
                                uint64_t *seq)
{
    struct visit visit = {0};
    uint32_t looked = 0;
    enum status status = STATUS_OK;
    if (trail->forward) {
        status = own->ahead_count == 0 ? ahead_fill(trail->txn, own, from) : STATUS_OK;
        *seq = own->ahead_count > 0 ? own->ahead[--own->ahead_count] : 0;
    } else if (trail->begun) {
        status = store_referred(past_visit(trail->txn, own->account.number, from, &visit));
        *seq = visit.previous_seq;
    } else {
        status = past_at_seq(trail->txn, &own->account, from - 1, &visit, &looked);
        *seq = visit.seq;
    }
    return status;
}

static enum status indexed_next(const struct trail *trail, const struct party *party, uint64_t from,
                                uint64_t *seq)
{
    struct row_key place;
    struct store_row row;
    account_event_key(&place, party, from);
    const struct text key = row_key_text(&place);
    const enum status status = trail->forward
                                   ? store_next(trail->txn, TABLE_ACCOUNT_EVENTS, key, &row)
                                   : store_previous(trail->txn, TABLE_ACCOUNT_EVENTS, key, &row);
    const bool own = status == STATUS_OK && row.key.size == key.size &&
                     memcmp(row.key.data, key.data, key.size - sizeof(*seq)) == 0;
    *seq = own ? key_seq(row.key) : 0;
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

static enum status source_next(const struct trail *trail, struct trail_account *own,
                               enum source source, uint64_t from)
{
    uint64_t *seq = &own->next[source];
    *seq = 0;
    if (source == SOURCE_ID) {
        return indexed_next(trail, &(struct party){.id = own->id}, from, seq);
    }
    if (own->account.number == 0) {
        return STATUS_OK;
    }
    if (source == SOURCE_OPENING) {
        *seq = is_beyond(trail, own->account.seq, from) ? own->account.seq : 0;
        return STATUS_OK;
    }
    return source == SOURCE_HISTORY
               ? history_next(trail, own, from, seq)
               : indexed_next(trail, &(struct party){.number = own->account.number}, from, seq);
}

enum status trail_next(struct trail *trail, uint64_t from, uint64_t *seq)
{
    assert(trail->forward || from > 0);
    enum status status = STATUS_OK;
    *seq = 0;
    for (uint32_t i = 0; i < trail->count * TRAIL_SOURCES && status == STATUS_OK; i++) {
        struct trail_account *own = &trail->accounts[i / TRAIL_SOURCES];
        const enum source source = (enum source)(i % TRAIL_SOURCES);
        if (!trail->begun || own->next[source] == from) {
            status = source_next(trail, own, source, from);
        }
        const uint64_t next = own->next[source];
        if (next != 0 && (*seq == 0 || is_beyond(trail, *seq, next))) {
            *seq = next;
        }
    }
    trail->begun = true;
    return status;
}
