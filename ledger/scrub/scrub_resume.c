/* Saves a pass in pieces between two of its steps, and continues it in another process. */
#include "ledger/scrub/scrub_internal.h"

#include <string.h>

/* The last record that a pass saw. Another history has another term or time at that seq. */
struct anchor {
    uint64_t seq, term;
    int64_t time_ns;
};

/* All that a pass in pieces carries from one transaction to the next. */
#define CARRIED(member)                                                                            \
    {                                                                                              \
        offsetof(struct scrub, member), sizeof(((struct scrub *)NULL)->member)                     \
    }
static const struct {
    size_t offset, size;
} carried[] = {CARRIED(stage),        CARRIED(walk),        CARRIED(begin),
               CARRIED(rows),         CARRIED(owned),       CARRIED(rows_all),
               CARRIED(rows_checked), CARRIED(table_rows),  CARRIED(last_number),
               CARRIED(ids_counted),  CARRIED(passed_over), CARRIED(unmatched)};

static bool anchor_read(struct store *store, uint64_t seq, struct anchor *anchor)
{
    struct store_txn *txn = NULL;
    struct record record;
    const bool found = seq > 0 && store_read_begin(store, &txn) == STATUS_OK &&
                       store_record(txn, seq, &record) == STATUS_OK;
    store_read_end(txn);
    if (found) {
        *anchor = (struct anchor){seq, record.decision.term, record.decision.time_ns};
    }
    return found;
}

void scrub_save(struct scrub *scrub, struct buffer *out)
{
    struct anchor anchor;
    if (scrub->stage == 0 || !anchor_read(scrub->store, scrub->now.seq, &anchor)) {
        return;
    }
    write_bytes(out, &anchor, sizeof(anchor));
    for (size_t i = 0; i < ARRAY_COUNT(carried); i++) {
        write_bytes(out, (const char *)scrub + carried[i].offset, carried[i].size);
    }
}

bool scrub_resume(struct scrub *scrub, struct text saved)
{
    struct anchor then;
    struct anchor now;
    size_t size = sizeof(then);
    for (size_t i = 0; i < ARRAY_COUNT(carried); i++) {
        size += carried[i].size;
    }
    if (saved.size != size) {
        return false;
    }
    /* A power cut can take back the newest commit, with rows that the pass has counted. */
    memcpy(&then, saved.data, sizeof(then));
    if (!anchor_read(scrub->store, then.seq, &now) || memcmp(&then, &now, sizeof(now)) != 0) {
        return false;
    }
    const char *at = saved.data + sizeof(then);
    for (size_t i = 0; i < ARRAY_COUNT(carried); i++) {
        memcpy((char *)scrub + carried[i].offset, at, carried[i].size);
        at += carried[i].size;
    }
    scrub->now.seq = then.seq;
    scrub_entries_begin(scrub);
    return true;
}
