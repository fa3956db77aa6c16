/* ledger.digest at a point: continues the chain from the digest mark before it. */
#include "ledger/read/read_internal.h"

#include "ledger/model/record.h"

/* Hashes the records of the log entry after mark->seq, and moves the mark to its end. */
static enum status entry_hash(struct store_txn *txn, uint64_t last, struct hasher *hasher,
                              struct digest_mark *mark)
{
    int64_t entry_ns = 0;
    enum status status = past_time(txn, mark->seq + 1, &entry_ns);
    hasher_begin(hasher);
    hasher_add(hasher, mark->digest.bytes, DIGEST_BYTES);
    for (int64_t time_ns = entry_ns; status == STATUS_OK && time_ns == entry_ns;) {
        struct text record = {0};
        status = store_referred(store_record_bytes(txn, ++mark->seq, &record));
        if (status == STATUS_OK) {
            record_hash(hasher, record);
        }
        if (status != STATUS_OK || mark->seq == last) {
            break;
        }
        status = past_time(txn, mark->seq + 1, &time_ns);
    }
    mark->digest = hasher_end(hasher);
    return status;
}

/* Finds the end of the log entry that has `seq`, and the digest there. */
static enum status mark_find(struct store_txn *txn, uint64_t last, uint64_t seq,
                             struct digest_mark *mark)
{
    const uint64_t number = seq / DIGEST_MARK_SEQS;
    struct hasher *hasher = NULL;
    enum status status = STATUS_OK;
    if (number > 0) {
        status = store_referred(store_value(txn, TABLE_DIGEST_MARKS, key_of_number(&number), mark));
    }
    status = status == STATUS_OK ? hasher_open(&hasher) : status;
    while (status == STATUS_OK && mark->seq < seq) {
        status = entry_hash(txn, last, hasher, mark);
    }
    hasher_close(hasher);
    return status;
}

enum status read_digest_at(struct store_txn *txn, uint64_t last, uint64_t seq,
                           struct digest *digest)
{
    enum status status = seq <= last ? store_digest(txn, seq, digest) : STATUS_NOT_FOUND;
    if (status != STATUS_NOT_FOUND || seq > last) {
        return status;
    }
    struct digest_mark mark = {0};
    status = mark_find(txn, last, seq, &mark);
    if (status != STATUS_OK || mark.seq != seq) {
        return status != STATUS_OK ? status : STATUS_NOT_FOUND;
    }
    *digest = mark.digest;
    return STATUS_OK;
}

enum status run_digest(struct run *run)
{
    enum status status = run_past_begin(run, &run->query->to);
    if (status != STATUS_OK || run->head.seq == run->position->seq) {
        return status;
    }
    struct digest_mark mark = {0};
    status = mark_find(run->txn, run->position->seq, run->head.seq, &mark);
    run->head.seq = mark.seq; /* only the end of a log entry has a digest */
    run->head.digest = mark.digest;
    return status;
}
