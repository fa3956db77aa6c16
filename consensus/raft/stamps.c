/*
 * Keeps a stamp for each entry of the log. Two histories can use the same term and index for
 * different entries, and libraft gives no access to the entries that it holds.
 */
#include "consensus/raft/internal.h"

#include "base/system/log.h"

#include <string.h>

static const size_t STAMP_BYTES = sizeof(struct consensus_stamp);

static struct consensus_stamp stamp_at(const struct stamps *stamps, raft_index index)
{
    struct consensus_stamp stamp = {0};
    if (index >= stamps->start && index - stamps->start < stamps->list.size / STAMP_BYTES) {
        memcpy(&stamp, stamps->list.data + (index - stamps->start) * STAMP_BYTES, STAMP_BYTES);
    }
    return stamp;
}

void stamps_reset(struct stamps *stamps, raft_index start)
{
    buffer_deinit(&stamps->list);
    buffer_init(&stamps->list, SIZE_MAX / 2); /* the log in memory is larger, and bounded */
    stamps->start = start;
}

void stamps_add(struct consensus *consensus, raft_index index, const struct raft_entry entries[],
                size_t count)
{
    struct stamps *stamps = &consensus->guard.stamps;
    if (consensus->callbacks.entry_stamp == NULL || consensus->guard.closing) {
        return;
    }
    const raft_index dropped = consensus->raft->trail.offset;
    assert(index >= stamps->start && index > dropped);
    buffer_truncate(&stamps->list, (index - stamps->start) * STAMP_BYTES);
    if (dropped > stamps->start) {
        buffer_consume(&stamps->list, (dropped - stamps->start) * STAMP_BYTES);
        stamps->start = dropped;
    }
    struct consensus_stamp stamp = stamp_at(stamps, index - 1);
    for (size_t i = 0; i < count; i++) {
        if (entries[i].type == RAFT_COMMAND) {
            consensus->callbacks.entry_stamp(entries[i].buf.base, entries[i].buf.len, &stamp);
        }
        write_bytes(&stamps->list, &stamp, STAMP_BYTES);
    }
    if (stamps->list.failed) {
        fail_stop(EXIT_DISK, "raft", "out of memory");
    }
}

struct consensus_stamp consensus_stamp_at(const struct consensus *consensus, uint64_t index)
{
    /* libraft forgets its entries for a snapshot before it tells its disk. */
    const bool has =
        consensus_term_at(consensus, index) != 0 && !consensus->raft->snapshot.installing;
    return has ? stamp_at(&consensus->guard.stamps, index) : (struct consensus_stamp){0};
}
