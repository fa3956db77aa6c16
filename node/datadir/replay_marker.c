/* Encodes, stores and finds the marker file `replay`. */
#include "node/datadir/replay_marker.h"

#include "base/limits.h"
#include "base/mutant.h"
#include "ledger/model/level.h"
#include "node/datadir/note.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static const struct note_kind note_replay = {.name = "replay", .magic = "paylRPLY", .version = 1};

void replay_target_put(uint8_t at[REPLAY_TARGET_BYTES], const struct position *target)
{
    put_u64(at, target->index);
    put_u64(at + 8, target->term);
    put_u64(at + 16, target->seq);
    put_u64(at + 24, (uint64_t)target->time_ns);
    put_u32(at + 32, target->level);
    memcpy(at + 36, target->digest.bytes, DIGEST_BYTES);
}

enum status replay_target_get(const uint8_t at[REPLAY_TARGET_BYTES], struct position *target)
{
    struct position found = {.index = get_u64(at),
                             .term = get_u64(at + 8),
                             .seq = get_u64(at + 16),
                             .time_ns = (int64_t)get_u64(at + 24),
                             .level = get_u32(at + 32)};
    memcpy(found.digest.bytes, at + 36, DIGEST_BYTES);
    if (found.level > LEVEL_NEWEST) {
        return STATUS_NEWER;
    }
    if (found.level < LEVEL_OLDEST || found.seq > SEQ_MAX || found.time_ns < 0 ||
        (found.index == 0 && found.seq > 0)) {
        return STATUS_CORRUPT;
    }
    *target = found;
    return STATUS_OK;
}

enum status replay_marker_write(int dir_fd, const struct position *target)
{
    uint8_t payload[REPLAY_TARGET_BYTES];
    replay_target_put(payload, target);
    return note_write(dir_fd, &note_replay, payload, sizeof(payload));
}

enum status replay_marker_read(int dir_fd, struct position *target)
{
    struct buffer bytes;
    buffer_init(&bytes, NOTE_BYTES_MAX);
    enum status status = note_read(dir_fd, &note_replay, &bytes);
    if (status == STATUS_OK) {
        status = bytes.size == REPLAY_TARGET_BYTES ? replay_target_get(bytes.data, target)
                                                   : STATUS_CORRUPT;
    }
    buffer_deinit(&bytes);
    return status;
}

enum status replay_marker_remove(int dir_fd)
{
    return note_remove(dir_fd, &note_replay);
}

bool replay_marker_exists(int dir_fd)
{
    return !MUTANT("raft-starts-during-replay") &&
           (faccessat(dir_fd, note_replay.name, F_OK, 0) == 0 || errno != ENOENT);
}

enum status replay_marker_refuse(int dir_fd, const char *path, char *error, size_t error_size)
{
    if (!replay_marker_exists(dir_fd)) {
        return STATUS_OK;
    }
    (void)snprintf(error, error_size,
                   "%s: a state transfer has not finished replaying its records. Start the node, "
                   "which needs no peer to finish it, and try again when the file `replay` is gone",
                   path);
    return STATUS_AGAIN;
}
