/*
 * The payload is a list of places, each a path and nine numbers, and then a trailer with more about
 * each place (docs/internals/formats.md). Release 0.4.0 stops reading at the trailer.
 */
#include "node/datadir/backup_record.h"

#include "base/check.h"
#include "base/system/log.h"
#include "node/datadir/note.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

static const struct note_kind note_backups = {.name = "backups", .magic = "paylBKUP", .version = 1};

enum {
    PLACES_BYTES_MAX = NOTE_BYTES_MAX - 512, /* the rest is for the head, trailer and checksum */
    TRAILER_MARK = PATH_BYTES_MAX            /* no path is so long */
};
enum { CHECK_LACKS_SPACE = 2 }; /* in place of is_full */

void backup_check_write(struct buffer *out, const struct backup_check *check)
{
    write_u64(out, check->end_s);
    write_u8(out, check->status);
    write_u8(out, check->lacks_space ? CHECK_LACKS_SPACE : check->is_full);
}

struct backup_check backup_check_read(struct reader *reader)
{
    struct backup_check check = {.end_s = read_u64(reader)};
    check.status = read_u8(reader);
    const uint8_t kind = read_u8(reader);
    check.is_full = kind != 0;
    check.lacks_space = kind == CHECK_LACKS_SPACE;
    return reader->failed ? (struct backup_check){0} : check;
}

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
        struct reader ahead = reader;
        if (read_varint(&ahead) == TRAILER_MARK) {
            break;
        }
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
    const bool has_trailer = read_varint(&reader) == TRAILER_MARK;
    for (uint32_t i = 0; i < record->count; i++) {
        record->places[i].is_apart = !has_trailer || read_u8(&reader) == 1;
        record->places[i].check = backup_check_read(&reader);
    }
    for (uint32_t i = 0; i < record->count; i++) {
        record->places[i].merge_warning_s = read_varint(&reader); /* 0 if the file ends before */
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

/* Runs and checks take turns. Nothing else locks this file. Returns the lock, or -1. */
static int record_lock(int dir_fd, struct backup_record *record)
{
    const int lock_fd = openat(dir_fd, "identity", O_RDONLY | O_CLOEXEC);
    if (lock_fd >= 0) {
        (void)flock(lock_fd, LOCK_EX);
    }
    backup_record_read(dir_fd, record);
    return lock_fd;
}

static void record_unlock(int lock_fd)
{
    const int error = errno;
    if (lock_fd >= 0) {
        (void)close(lock_fd);
    }
    errno = error;
}

/* Writes as many places as fit. */
static enum status record_write(int dir_fd, const struct backup_record *record)
{
    struct buffer bytes;
    buffer_init(&bytes, 2 * NOTE_BYTES_MAX);
    uint32_t count = 0;
    for (; count < record->count; count++) {
        const size_t size = bytes.size;
        place_write(&bytes, &record->places[count]);
        if (!bytes.failed && bytes.size > PLACES_BYTES_MAX) {
            buffer_truncate(&bytes, size);
            break;
        }
    }
    write_varint(&bytes, TRAILER_MARK);
    for (uint32_t i = 0; i < count; i++) {
        write_u8(&bytes, record->places[i].is_apart);
        backup_check_write(&bytes, &record->places[i].check);
    }
    for (uint32_t i = 0; i < count; i++) {
        write_varint(&bytes, record->places[i].merge_warning_s);
    }
    const enum status status =
        bytes.failed ? STATUS_NO_MEMORY : note_write(dir_fd, &note_backups, bytes.data, bytes.size);
    const int error = errno;
    if (status == STATUS_OK) {
        note_give(dir_fd, &note_backups, "identity");
    }
    buffer_deinit(&bytes);
    errno = error;
    return status;
}

enum status backup_record_put(int dir_fd, const struct backup_place *place)
{
    struct backup_record record;
    const int lock_fd = record_lock(dir_fd, &record);
    uint32_t at = 0;
    while (at < record.count && strcmp(record.places[at].path, place->path) != 0) {
        at++;
    }
    const bool is_same = at < record.count && record.places[at].last.inode == place->last.inode &&
                         record.places[at].last.seq <= place->last.seq;
    const struct backup_check check = is_same ? record.places[at].check : (struct backup_check){0};
    record.count += at == record.count && at < BACKUP_PLACES_MAX ? 1 : 0;
    memmove(&record.places[1], &record.places[0],
            (at < record.count ? at : at - 1) * sizeof(*place));
    record.places[0] = *place;
    record.places[0].check = check;
    const enum status status = record_write(dir_fd, &record);
    record_unlock(lock_fd);
    return status;
}

bool backup_check_replaces(const struct backup_check *check, const struct backup_check *old,
                           uint64_t now_s)
{
    const bool is_later = check->end_s >= old->end_s || old->end_s > now_s + BACKUP_CLOCK_SLACK_S;
    const bool is_same = check->end_s == old->end_s && check->status == old->status &&
                         check->is_full == old->is_full && check->lacks_space == old->lacks_space;
    if (!is_later || is_same) {
        return false;
    }
    if (check->lacks_space) {
        return !old->is_full || old->status != EXIT_DATA;
    }
    return check->is_full || !old->is_full || old->status == 0 ||
           (old->lacks_space && check->status != 0);
}

enum status backup_record_check(int dir_fd, const struct backup_state *directory,
                                const struct backup_check *check, uint64_t now_s)
{
    struct backup_record record;
    const int lock_fd = record_lock(dir_fd, &record);
    bool changed = false;
    for (struct backup_place *place = record.places; place < record.places + record.count;
         place++) {
        if (place->last.device == directory->device && place->last.inode == directory->inode &&
            backup_check_replaces(check, &place->check, now_s)) {
            place->check = *check;
            changed = true;
        }
    }
    const enum status status = changed ? record_write(dir_fd, &record) : STATUS_OK;
    record_unlock(lock_fd);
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
