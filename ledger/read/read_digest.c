/* ledger.digest at a point: continues the chain from the digest mark before it. */
#include "ledger/read/read_internal.h"

#include "ledger/model/record.h"

/* Hashes the records of the log entry after mark->seq, and moves the mark to its end. */
static enum status entry_hash(struct run *run, struct hasher *hasher, struct digest_mark *mark)
{
    int64_t entry_ns = 0;
    enum status status = past_time(run->txn, mark->seq + 1, &entry_ns);
    hasher_begin(hasher);
    hasher_add(hasher, mark->digest.bytes, DIGEST_BYTES);
    for (int64_t time_ns = entry_ns; status == STATUS_OK && time_ns == entry_ns;) {
        struct text record = {0};
        status = store_referred(store_record_bytes(run->txn, ++mark->seq, &record));
        if (status == STATUS_OK) {
            record_hash(hasher, record);
        }
        if (status != STATUS_OK || mark->seq == run->position->seq) {
            break;
        }
        status = past_time(run->txn, mark->seq + 1, &time_ns);
    }
    mark->digest = hasher_end(hasher);
    return status;
}

enum status run_digest(struct run *run)
{
    enum status status = run_past_begin(run, &run->query->to);
    if (status != STATUS_OK || run->head.seq == run->position->seq) {
        return status;
    }
    const uint64_t number = run->head.seq / DIGEST_MARK_SEQS;
    struct digest_mark mark = {0};
    struct hasher *hasher = NULL;
    if (number > 0) {
        status = store_referred(
            store_value(run->txn, TABLE_DIGEST_MARKS, key_of_number(&number), &mark));
    }
    status = status == STATUS_OK ? hasher_open(&hasher) : status;
    while (status == STATUS_OK && mark.seq < run->head.seq) {
        status = entry_hash(run, hasher, &mark);
    }
    hasher_close(hasher);
    run->head.seq = mark.seq; /* only the end of a log entry has a digest */
    run->head.digest = mark.digest;
    return status;
}
