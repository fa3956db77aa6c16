/*
 * A leader sends its snapshot from memory. raft 0.22 would read it from disk, and uses
 * uninitialized pointers if its files are corrupt, missing or cannot be opened.
 */
#include "consensus/raft/guard.h"

#include "base/system/log.h"
#include "consensus/raft/internal.h"

#include <string.h>

void guard_snapshot_keep(struct guard *guard, const struct raft_snapshot *snapshot)
{
    if (snapshot == NULL || snapshot->n_bufs != 1 || snapshot->bufs[0].len != MANIFEST_BYTES) {
        return; /* a snapshot without a manifest stops the node when it is restored */
    }
    struct guard_snapshot *kept = &guard->snapshot;
    struct raft_buffer members;
    if (raft_configuration_encode(&snapshot->configuration, &members) != 0) {
        fail_stop(EXIT_DISK, "raft", "out of memory");
    }
    if (members.len > sizeof(kept->members)) {
        fail_stop(EXIT_DATA, "raft", "the Raft snapshot has too many members");
    }
    kept->end = (struct consensus_end){snapshot->term, snapshot->index};
    kept->members_index = snapshot->configuration_index;
    kept->members_size = members.len;
    memcpy(kept->members, members.base, members.len);
    memcpy(kept->manifest, snapshot->bufs[0].base, MANIFEST_BYTES);
    raft_free(members.base);
}

int guard_snapshot_get(struct raft_io *io, struct raft_io_snapshot_get *request,
                       raft_io_snapshot_get_cb done)
{
    struct guard_snapshot *kept = &consensus_of(io)->guard.snapshot;
    if (kept->end.index == 0) {
        return RAFT_NOTFOUND;
    }
    const struct raft_buffer members = {.base = kept->members, .len = kept->members_size};
    struct raft_snapshot *snapshot = raft_calloc(1, sizeof(*snapshot));
    struct raft_buffer *buffer = raft_malloc(sizeof(*buffer));
    void *manifest = raft_malloc(MANIFEST_BYTES);
    if (snapshot == NULL || buffer == NULL || manifest == NULL ||
        raft_configuration_decode(&members, &snapshot->configuration) != 0) {
        fail_stop(EXIT_DISK, "raft", "out of memory");
    }
    memcpy(manifest, kept->manifest, MANIFEST_BYTES);
    *buffer = (struct raft_buffer){.base = manifest, .len = MANIFEST_BYTES};
    snapshot->index = kept->end.index;
    snapshot->term = kept->end.term;
    snapshot->configuration_index = kept->members_index;
    snapshot->bufs = buffer;
    snapshot->n_bufs = 1;
    done(request, snapshot, 0);
    return 0;
}
