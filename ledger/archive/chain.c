/*
 * Reads the records in order and makes the digests anew. Records of one entry, and only they, have
 * one log time.
 */
#include "ledger/archive/chain.h"

#include "base/check.h"
#include "ledger/engine/internal.h"
#include "ledger/model/record.h"
#include "ledger/read/read.h"

#include <string.h>

enum { SLICE_RECORDS = 2000 }; /* of one read transaction: a few milliseconds */

void chain_end(struct chain *chain)
{
    if (chain->open) {
        chain->digest = hasher_end(chain->hasher);
        chain->open = false;
    }
}

void chain_add(struct chain *chain, struct text record, int64_t time_ns)
{
    if (!chain->open || time_ns != chain->time_ns) {
        chain_end(chain);
        hasher_begin(chain->hasher);
        hasher_add(chain->hasher, chain->digest.bytes, DIGEST_BYTES);
        chain->open = true;
        chain->time_ns = time_ns;
    }
    record_hash(chain->hasher, record);
}

static enum status record_add(struct chain *chain, struct text bytes, uint64_t seq)
{
    struct reader reader = reader_of(bytes.data, bytes.size);
    struct decision decision;
    struct text form;
    if (!record_head_read(&reader, seq, &decision, &form)) {
        return STATUS_CORRUPT;
    }
    chain_add(chain, bytes, decision.time_ns);
    return STATUS_OK;
}

/* The records behind `seq`, up to `seq_last`. */
static enum status records_chain(struct chain *chain, struct store_txn *txn, uint64_t seq,
                                 uint64_t seq_last)
{
    struct store_walk walk = {.table = TABLE_PAYMENTS};
    if (seq > 0) {
        walk.begun = true;
        walk.key_size = sizeof(seq);
        memcpy(walk.key, &seq, sizeof(seq));
    }
    while (seq < seq_last) {
        struct store_row row;
        enum status status = store_walk_next(txn, &walk, &row);
        if (status == STATUS_OK) {
            seq++;
            status = get_u64((const uint8_t *)row.key.data) == seq
                         ? record_add(chain, row.value, seq)
                         : STATUS_CORRUPT;
        }
        if (status != STATUS_OK) {
            return store_referred(status);
        }
    }
    return STATUS_OK;
}

/* Erased forms never change, so each slice has a transaction of its own: a peer chooses `seq`, and
 * one long transaction would keep a running ledger from reusing its pages. */
static enum status slices_chain(struct chain *chain, struct store *store, uint64_t seq,
                                uint64_t seq_last)
{
    enum status status = STATUS_OK;
    while (status == STATUS_OK && seq < seq_last) {
        const uint64_t end = seq_last - seq > SLICE_RECORDS ? seq + SLICE_RECORDS : seq_last;
        struct store_txn *txn = NULL;
        status = store_read_begin(store, &txn);
        if (status == STATUS_OK) {
            status = records_chain(chain, txn, seq, end);
        }
        store_read_end(txn);
        seq = end;
    }
    chain_end(chain);
    return status;
}

enum status ledger_continues(struct ledger *ledger, uint64_t seq, const struct digest *digest,
                             bool *continues)
{
    assert(ledger != NULL && digest != NULL && continues != NULL);
    struct chain chain = {.digest = *digest};
    struct store_txn *txn = NULL;
    struct position position;
    enum status status = hasher_open(&chain.hasher);
    if (status == STATUS_OK) {
        status = store_read_begin(ledger->store, &txn);
    }
    if (status == STATUS_OK) {
        status = store_position(txn, &position);
    }
    store_read_end(txn);
    if (status == STATUS_OK) {
        status = slices_chain(&chain, ledger->store, seq, position.seq);
    }
    if (status == STATUS_OK) {
        *continues = seq <= position.seq && digest_equal(&chain.digest, &position.digest);
    }
    hasher_close(chain.hasher);
    return status;
}

enum status ledger_has_digest(struct ledger *ledger, uint64_t seq, const struct digest *digest,
                              bool *has)
{
    struct store_txn *txn = NULL;
    struct position position = {0};
    struct digest ours = {0};
    enum status status = store_read_begin(ledger->store, &txn);
    status = status == STATUS_OK ? store_position(txn, &position) : status;
    status = status == STATUS_OK ? read_digest_at(txn, position.seq, seq, &ours) : status;
    store_read_end(txn);
    *has = status == STATUS_OK && digest_equal(&ours, digest);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

bool ledger_logs_differ(struct ledger *ledger, struct ledger *other)
{
    uint64_t seq =
        ledger->written.seq < other->written.seq ? ledger->written.seq : other->written.seq;
    struct store_txn *txn = NULL;
    struct record record;
    seq = store_read_begin(ledger->store, &txn) == STATUS_OK ? seq : 0;
    while (seq > 0 && store_record(txn, seq, &record) != STATUS_OK) {
        seq--;
    }
    store_read_end(txn);
    return seq > 0 && !ledger_has_entry(other, seq, record.decision.term, record.decision.time_ns);
}

bool ledger_has_entry(struct ledger *ledger, uint64_t seq, uint64_t term, int64_t time_ns)
{
    struct store_txn *txn = NULL;
    struct record record;
    const bool has = store_read_begin(ledger->store, &txn) == STATUS_OK &&
                     store_record(txn, seq, &record) == STATUS_OK && record.decision.term == term &&
                     record.decision.time_ns == time_ns;
    store_read_end(txn);
    return has;
}

bool chain_records_same(struct text one, struct text other)
{
    char rooms[2][RECORD_BYTES_MAX];
    return text_equal(record_erased(one, rooms[0]), record_erased(other, rooms[1]));
}

void ledger_differences(struct ledger *ledger, struct ledger *other, uint64_t count,
                        bool (*visit)(void *data, uint64_t seq, const struct uuid *id), void *data)
{
    const uint64_t last = ledger->written.seq;
    struct store_txn *ours = NULL;
    struct store_txn *theirs = NULL;
    bool more = store_read_begin(ledger->store, &ours) == STATUS_OK &&
                store_read_begin(other->store, &theirs) == STATUS_OK;
    for (uint64_t seq = last > count ? last - count + 1 : 1; more && seq <= last; seq++) {
        struct text own = {0};
        struct text their = {0};
        struct record record;
        if (store_record_bytes(ours, seq, &own) == STATUS_OK &&
            (store_record_bytes(theirs, seq, &their) != STATUS_OK ||
             !chain_records_same(own, their)) &&
            record_read(own, seq, &record) == STATUS_OK &&
            record.decision.kind == COMMAND_PAYMENT) {
            more = visit(data, seq, &record.id);
        }
    }
    store_read_end(theirs);
    store_read_end(ours);
}
