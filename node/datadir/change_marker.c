#include "node/datadir/change_marker.h"

#include "node/datadir/note.h"

static const struct note_kind note_change = {.name = "change", .magic = "paylCHNG", .version = 1};

static void voters_read(struct reader *reader, struct consensus_voters *voters)
{
    const uint32_t count = read_u32(reader);
    reader->failed = reader->failed || count > MEMBERS_MAX;
    while (!reader->failed && voters->count < count) {
        voters->raft_ids[voters->count++] = read_u64(reader);
    }
}

static void voters_write(struct buffer *out, const struct consensus_voters *voters)
{
    write_u32(out, voters->count);
    for (uint32_t i = 0; i < voters->count; i++) {
        write_u64(out, voters->raft_ids[i]);
    }
}

enum status change_marker_read(int dir_fd, struct voters_change *change)
{
    struct buffer bytes;
    buffer_init(&bytes, NOTE_BYTES_MAX);
    enum status status = note_read(dir_fd, &note_change, &bytes);
    struct voters_change found = {0};
    if (status == STATUS_OK) {
        struct reader reader = reader_of(bytes.data, bytes.size);
        found.at.term = read_u64(&reader);
        found.at.index = read_u64(&reader);
        if (reader_left(&reader) > 0) {
            found.before_index = read_u64(&reader);
            voters_read(&reader, &found.before);
            voters_read(&reader, &found.after);
        }
        status = reader.failed ? STATUS_CORRUPT : STATUS_OK;
    }
    buffer_deinit(&bytes);
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        return status;
    }
    *change = found;
    return STATUS_OK;
}

/*
 * A log that is refilled stores the changes before the marked one again. Any other change with an
 * earlier position has taken the place of the marked one, which was then never committed.
 */
static bool follows(const struct voters_change *marked, const struct voters_change *change)
{
    return consensus_end_before(&change->at, &marked->at) &&
           (marked->after.count == 0 || change->at.index <= marked->before_index);
}

enum status change_marker_advance(int dir_fd, const struct voters_change *change)
{
    struct voters_change marked;
    if (change_marker_read(dir_fd, &marked) == STATUS_OK && follows(&marked, change)) {
        return STATUS_OK;
    }
    struct buffer bytes;
    buffer_init(&bytes, NOTE_BYTES_MAX);
    write_u64(&bytes, change->at.term);
    write_u64(&bytes, change->at.index);
    write_u64(&bytes, change->before_index);
    voters_write(&bytes, &change->before);
    voters_write(&bytes, &change->after);
    const enum status status =
        bytes.failed ? STATUS_NO_MEMORY : note_write(dir_fd, &note_change, bytes.data, bytes.size);
    buffer_deinit(&bytes);
    return status;
}

enum status change_marker_remove(int dir_fd)
{
    return note_remove(dir_fd, &note_change);
}
