/* Measures a large ledger, and adapts the kernel's paging to it. */
#include "ledger/engine/internal.h"

#include "ledger/read/past.h"

enum status ledger_size(struct ledger *ledger, int64_t since_ns, struct ledger_size *size)
{
    const struct point since = {.kind = POINT_TIME, .time_ns = since_ns};
    struct store_txn *txn = NULL;
    struct position position = {0};
    uint64_t earlier = 0;
    uint64_t index_bytes = 0;
    enum status status = store_read_begin(ledger->store, &txn);
    status = status == STATUS_OK ? store_position(txn, &position) : status;
    status = status == STATUS_OK ? past_seq(txn, &position, &since, &earlier) : status;
    status = status == STATUS_OK ? store_index_bytes(txn, &index_bytes) : status;
    store_read_end(txn);
    if (status == STATUS_OK) {
        *size = (struct ledger_size){.index_bytes = index_bytes,
                                     .records = position.seq,
                                     .recent_records = position.seq - earlier};
    }
    return status;
}

bool ledger_advise_random(struct ledger *ledger)
{
    struct store_txn *txn = NULL;
    const bool advised =
        store_read_begin(ledger->store, &txn) == STATUS_OK && store_advise_random(txn);
    store_read_end(txn);
    return advised;
}
