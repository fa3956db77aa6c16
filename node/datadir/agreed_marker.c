/* The payload is two positions in the encoding of replay_marker.h. */
#include "node/datadir/agreed_marker.h"

#include "base/check.h"
#include "base/limits.h"
#include "ledger/model/level.h"
#include "node/datadir/note.h"
#include "node/datadir/replay_marker.h"

static const struct note_kind note_agreed = {.name = "agreed", .magic = "paylAGRD", .version = 1};

enum { PAYLOAD_BYTES = 2 * REPLAY_TARGET_BYTES };

enum status agreed_marker_read(int dir_fd, struct agreed_marker *marker)
{
    struct buffer bytes;
    buffer_init(&bytes, NOTE_BYTES_MAX);
    enum status status = note_read(dir_fd, &note_agreed, &bytes);
    if (status == STATUS_OK &&
        (bytes.size != PAYLOAD_BYTES || replay_target_get(bytes.data, &marker->base) != STATUS_OK ||
         replay_target_get(bytes.data + REPLAY_TARGET_BYTES, &marker->newest) != STATUS_OK ||
         marker->base.index > marker->newest.index)) {
        status = STATUS_CORRUPT;
    }
    if (status != STATUS_OK) {
        marker->base = marker->newest = (struct position){.level = LEVEL_OLDEST};
    }
    buffer_deinit(&bytes);
    return status;
}

enum status agreed_marker_write(int dir_fd, const struct agreed_marker *marker)
{
    assert(marker->base.index <= marker->newest.index);
    uint8_t payload[PAYLOAD_BYTES];
    replay_target_put(payload, &marker->base);
    replay_target_put(payload + REPLAY_TARGET_BYTES, &marker->newest);
    return note_write(dir_fd, &note_agreed, payload, sizeof(payload));
}

enum status agreed_marker_remove(int dir_fd)
{
    return note_remove(dir_fd, &note_agreed);
}
