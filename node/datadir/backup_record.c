/* The payload is a list of places, each a path and nine numbers (docs/internals/formats.md). */
#include "node/datadir/backup_record.h"

#include "base/check.h"
#include "node/datadir/note.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

static const struct note_kind note_backups = {.name = "backups", .magic = "paylBKUP", .version = 1};

enum { PAYLOAD_BYTES_MAX = NOTE_BYTES_MAX - 128 }; /* the rest is for the head and checksum */

static void state_read(struct reader *reader, struct backup_state *state)
{
    state->device = read_varint(reader);
    state->inode = read_varint(reader);
    state->seq = read_varint(reader);
}

void backup_record_read(int dir_fd, struct backup_record *record)
{
    struct buffer bytes;
    buffer_init(&bytes, NOTE_BYTES_MAX);
    const bool is_read = note_read(dir_fd, &note_backups, &bytes) == STATUS_OK;
    struct reader reader = reader_of(bytes.data, bytes.size);
    record->count = 0;
    while (is_read && reader_left(&reader) > 0 && record->count < BACKUP_PLACES_MAX) {
        struct backup_place *place = &record->places[record->count];
        const struct text path = read_text(&reader, PATH_BYTES_MAX - 1);
        state_read(&reader, &place->last);
        place->complete_s = read_varint(&reader);
        place->complete_seq = read_varint(&reader);
        state_read(&reader, &place->lost);
        place->lost_until_s = read_varint(&reader);
        if (reader.failed) {
            break;
        }
        (void)snprintf(place->path, sizeof(place->path), "%.*s", (int)path.size, path.data);
        record->count++;
    }
    buffer_deinit(&bytes);
}

static void place_write(struct buffer *out, const struct backup_place *place)
{
    const uint64_t numbers[] = {place->last.device, place->last.inode,   place->last.seq,
                                place->complete_s,  place->complete_seq, place->lost.device,
                                place->lost.inode,  place->lost.seq,     place->lost_until_s};
    write_text(out, text_of(place->path));
    for (size_t i = 0; i < ARRAY_COUNT(numbers); i++) {
        write_varint(out, numbers[i]);
    }
}

enum status backup_record_put(int dir_fd, const struct backup_place *place)
{
    /* Runs into different directories take turns. Nothing else locks this file. */
    const int lock_fd = openat(dir_fd, "identity", O_RDONLY | O_CLOEXEC);
    if (lock_fd >= 0) {
        (void)flock(lock_fd, LOCK_EX);
    }
    struct backup_record record;
    backup_record_read(dir_fd, &record);
    struct buffer bytes;
    buffer_init(&bytes, PAYLOAD_BYTES_MAX);
    place_write(&bytes, place);
    size_t size = bytes.failed ? 0 : bytes.size; /* of the places that fit whole */
    for (uint32_t i = 0; i < record.count; i++) {
        if (strcmp(record.places[i].path, place->path) != 0) {
            place_write(&bytes, &record.places[i]);
            size = bytes.failed ? size : bytes.size;
        }
    }
    const enum status status =
        size == 0 ? STATUS_NO_MEMORY : note_write(dir_fd, &note_backups, bytes.data, size);
    const int error = errno;
    struct stat owner; /* root may back up a node that runs as another user */
    if (status == STATUS_OK && geteuid() == 0 && fstatat(dir_fd, "identity", &owner, 0) == 0) {
        (void)!fchownat(dir_fd, note_backups.name, owner.st_uid, owner.st_gid, AT_SYMLINK_NOFOLLOW);
    }
    buffer_deinit(&bytes);
    if (lock_fd >= 0) {
        (void)close(lock_fd);
    }
    errno = error;
    return status;
}

bool backup_place_compare(struct backup_place *place, const struct backup_state *found,
                          bool has_files, uint64_t now_s)
{
    const bool is_same = found->device == place->last.device && found->inode == place->last.inode;
    /* A volume may get another device number each time that it is mounted. */
    const bool is_back = place->lost_until_s != 0 && !is_same && has_files &&
                         found->inode == place->lost.inode && found->seq >= place->lost.seq;
    /* The copy that the volume hides is as long as the backup while the ledger is idle. */
    const bool is_stray = place->lost_until_s == 0 && found->device != place->last.device &&
                          found->device == place->lost.device && found->inode == place->lost.inode;
    const bool has_vanished = !is_back && (!has_files || is_stray || found->seq < place->last.seq);
    if (has_vanished && place->lost_until_s != UINT64_MAX) {
        const bool is_repeated = place->lost_until_s != 0 && place->last.seq == 0;
        place->lost = is_repeated ? place->lost : place->last;
        /* A new backup on another file system is no replacement: it may be on the node's disk. */
        place->lost_until_s =
            found->device == place->last.device ? now_s + BACKUP_VANISHED_SECONDS : UINT64_MAX;
    }
    if (has_vanished || is_back) {
        place->complete_s = place->complete_seq = 0;
    }
    if (is_back) {
        place->lost = place->last;
        place->lost_until_s = 0;
    }
    place->last = *found;
    return has_vanished;
}
