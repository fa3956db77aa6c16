/* Groups depend only on the files, so hosts without shared locks write the same merged files. */
#include "node/tools/backup/backup_merge.h"

#include "base/mutant.h"
#include "node/datadir/directory.h"
#include "node/datadir/note.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define SECOND_NS INT64_C(1000000000)
#define DAY_NS    (DAY_S * SECOND_NS)

enum { DAY_S = 86400 };
enum { REST_FILES = 256 }; /* small files between two rests: a few milliseconds */

/*
 * The marker `FIRST-LAST.merged` says when a run first saw that cover, and its `subject` is the
 * cover's modification time. In the marker `merged`, it is the seq that today's search has reached.
 */
struct marker {
    uint64_t ledger_s, wall_s, subject;
};

struct merge {
    struct backup_files *files;
    const struct merge_source *source;
    int dir_fd;
    uint64_t end_ms;
    uint64_t doubled_bytes; /* of the covers whose files still exist */
    struct buffer cover;    /* the content of the current one */
    struct buffer scratch;
    struct merge_counts counts;
};

/* Prints files->error. Returns false. */
static bool warn(struct merge *merge, const char *consequence)
{
    (void)fprintf(stderr, "payledgerd: warning: %s. %s. See docs/operations/backup-size.md\n",
                  merge->files->error, consequence);
    merge->counts.warnings++;
    return false;
}

/* Sets files->error. Returns false. */
static bool failed(struct merge *merge, const struct backup_file *file, const char *what)
{
    char path[BACKUP_PATH_BYTES];
    backup_files_path(merge->files, file, path);
    (void)snprintf(merge->files->error, sizeof(merge->files->error), "%s: %s", path, what);
    return false;
}

static bool is_late(const struct merge *merge)
{
    return clock_monotonic_ms(merge->source->clock) >= merge->end_ms && !MUTANT("merge-unbounded");
}

static void rest(const struct merge *merge, size_t index)
{
    if (index % REST_FILES == 0) {
        merge->source->rest(merge->source->data, 0);
    }
}

static struct note_kind marker_kind(const struct backup_file *cover, char name[BACKUP_NAME_BYTES])
{
    if (cover != NULL) {
        (void)snprintf(name, BACKUP_NAME_BYTES, "%016llu-%016llu.merged",
                       (unsigned long long)cover->first, (unsigned long long)cover->last);
    }
    return (struct note_kind){
        .name = cover != NULL ? name : "merged", .magic = "paylBMRG", .version = 1};
}

static struct marker marker_now(const struct merge *merge, uint64_t subject)
{
    return (struct marker){(uint64_t)(merge->source->ledger_ns / SECOND_NS),
                           (uint64_t)(clock_wall_ns(merge->source->clock) / SECOND_NS), subject};
}

static bool marker_read(struct merge *merge, const struct backup_file *cover, struct marker *marker)
{
    char name[BACKUP_NAME_BYTES];
    const struct note_kind kind = marker_kind(cover, name);
    buffer_clear(&merge->scratch);
    if (note_read(merge->dir_fd, &kind, &merge->scratch) != STATUS_OK ||
        merge->scratch.size != sizeof(*marker)) {
        return false;
    }
    const uint8_t *bytes = merge->scratch.data;
    *marker = (struct marker){get_u64(bytes), get_u64(bytes + 8), get_u64(bytes + 16)};
    return true;
}

static void marker_write(struct merge *merge, const struct backup_file *cover, struct marker marker)
{
    char name[BACKUP_NAME_BYTES];
    const struct note_kind kind = marker_kind(cover, name);
    uint8_t bytes[sizeof(marker)];
    put_u64(bytes, marker.ledger_s);
    put_u64(bytes + 8, marker.wall_s);
    put_u64(bytes + 16, marker.subject);
    if (note_write(merge->dir_fd, &kind, bytes, sizeof(bytes)) != STATUS_OK) {
        (void)snprintf(merge->files->error, sizeof(merge->files->error), "%s/%s: %s",
                       merge->files->path, kind.name, strerror(errno));
        (void)warn(merge, "Merging is delayed");
    }
    note_give(merge->dir_fd, &kind, ".");
}

static void marker_remove(const struct merge *merge, const struct backup_file *cover)
{
    char name[BACKUP_NAME_BYTES];
    (void)unlinkat(merge->dir_fd, marker_kind(cover, name).name, 0);
}

static int range_compare(const void *range, const void *file)
{
    const struct backup_file *cover = range;
    const uint64_t seq = ((const struct backup_file *)file)->first;
    return (cover->first > seq) - (cover->last < seq);
}

/* Removes the markers of ranges without covered files, which interrupted runs leave behind. */
static void markers_sweep(const struct merge *merge)
{
    const struct buffer *covered = &merge->files->covered;
    DIR *dir = opendir(merge->files->path);
    if (dir == NULL) {
        return;
    }
    for (const char *name = directory_next(dir); name != NULL; name = directory_next(dir)) {
        char *end = NULL;
        struct backup_file cover = {.first = strtoull(name, &end, 10)};
        cover.last = *end == '-' ? strtoull(end + 1, &end, 10) : 0;
        if (cover.last > 0 && (strcmp(end, ".merged") == 0 || strcmp(end, ".merged.tmp") == 0) &&
            (covered->size == 0 || bsearch(&cover, covered->data, covered->size / sizeof(cover),
                                           sizeof(cover), range_compare) == NULL)) {
            (void)unlinkat(merge->dir_fd, name, 0);
        }
    }
    (void)closedir(dir);
}

/* Has the cover been there for a day? Starts the wait if it is new, or if the clock went back. */
static bool cover_has_waited(struct merge *merge, const struct backup_file *cover)
{
    char path[BACKUP_PATH_BYTES];
    struct stat about;
    backup_files_path(merge->files, cover, path);
    if (stat(path, &about) != 0) {
        return false;
    }
    merge->doubled_bytes += (uint64_t)about.st_size;
    const struct marker now = marker_now(merge, (uint64_t)about.st_mtim.tv_sec * SECOND_NS +
                                                    (uint64_t)about.st_mtim.tv_nsec);
    struct marker seen;
    if (!marker_read(merge, cover, &seen) || seen.wall_s > now.wall_s + MERGE_WAIT_S ||
        (seen.subject != now.subject && !MUTANT("merge-trusts-marker"))) {
        marker_write(merge, cover, now);
        return false;
    }
    return (now.ledger_s > seen.ledger_s + MERGE_WAIT_S || MUTANT("merge-by-local-clock")) &&
           (now.wall_s > seen.wall_s + MERGE_WAIT_S || MUTANT("merge-by-ledger-time"));
}

/* Does the piece continue the file before `index`, with the same records as the ledger? */
static bool cover_verify(struct merge *merge, uint32_t index, struct archive_piece piece)
{
    const struct merge_source *source = merge->source;
    const struct backup_file cover = {piece.first, piece.last};
    struct archive_piece before = {0};
    if (index > 0 && backup_files_read(merge->files, index - 1, &before) != EXIT_DONE) {
        return false;
    }
    archive_skip(&piece, before.last);
    if (archive_verify(&piece, &before.digest) != STATUS_OK && !MUTANT("merge-skips-chain")) {
        return failed(merge, &cover, "the records in this range do not match their digest");
    }
    struct archive_piece own = {
        .first = piece.first, .digest = before.digest, .bytes_enough = BACKUP_PIECE_BYTES_MAX};
    buffer_clear(&merge->scratch);
    const enum status status = archive_write(source->ledger, &own, piece.last, source->rest,
                                             source->data, &merge->scratch);
    return (status == STATUS_OK && digest_equal(&own.digest, &piece.digest)) ||
           MUTANT("merge-skips-ledger") ||
           failed(merge, &cover, "the node's ledger does not confirm the records in this range");
}

/* Joins files in merge->cover. Returns `end`, or the index of a file that cannot be used. */
static uint32_t group_join(struct merge *merge, uint32_t begin, uint32_t end)
{
    struct archive_piece joined = {0};
    uint32_t index = begin;
    buffer_clear(&merge->scratch);
    for (struct archive_piece piece;
         index < end && backup_files_read(merge->files, index, &piece) == EXIT_DONE; index++) {
        archive_skip(&piece, joined.last);
        write_bytes(&merge->scratch, piece.records.data, piece.records.size);
        piece.first = index == begin ? piece.first : joined.first;
        joined = piece;
        rest(merge, index);
    }
    joined.records = text_in(&merge->scratch);
    buffer_clear(&merge->cover);
    archive_encode(&joined, &merge->cover);
    return index;
}

/* Writes merge->cover, which joins these files. False: the disk failed, so a retry may help. */
static bool group_write(struct merge *merge, uint32_t begin, uint32_t end)
{
    struct backup_files *files = merge->files;
    const struct backup_file cover = {backup_files_at(files, begin).first,
                                      backup_files_before(files, end)};
    struct archive_piece piece;
    if (archive_read(text_in(&merge->cover), &piece) != STATUS_OK) {
        return failed(merge, &cover, "out of memory") || warn(merge, "Merging is delayed");
    }
    if (merge->doubled_bytes + merge->cover.size >
        directory_space(files->path).free_bytes / MERGE_FREE_PARTS) {
        return failed(merge, &cover, "too little free space") || warn(merge, "Merging is delayed");
    }
    if (!cover_verify(merge, begin, piece)) {
        (void)warn(merge, "Some files are not merged");
        return true;
    }
    marker_remove(merge, &cover);
    if (backup_files_cover(files, &cover, text_in(&merge->cover)) != EXIT_DONE) {
        return warn(merge, "Merging is delayed");
    }
    (void)cover_has_waited(merge, &cover);
    merge->counts.merged += end - begin;
    merge->counts.written++;
    return true;
}

/* The end of the files that belong together with `begin`; `begin` if their day is not over. */
static uint32_t group_end(struct merge *merge, uint32_t begin)
{
    struct backup_files *files = merge->files;
    struct archive_start first;
    uint64_t total = 0;
    /* Readers skip the repeated records of an overlapping file, so nothing would verify them. */
    if (!backup_files_peek(files, begin, &first, &total) || total > MERGE_SMALL_BYTES ||
        backup_files_at(files, begin).first <= backup_files_before(files, begin)) {
        return begin + 1;
    }
    const int64_t day = first.time_ns / DAY_NS;
    if (day >= merge->source->ledger_ns / DAY_NS) {
        /* A corrupt time must not end the search. */
        return begin + (backup_files_read(files, begin, &(struct archive_piece){0}) != EXIT_DONE);
    }
    uint32_t end = begin + 1;
    for (; end < files->count && end - begin < MERGE_FILES_MAX; end++) {
        struct archive_start next;
        uint64_t size = 0;
        if (!backup_files_peek(files, end, &next, &size) || next.time_ns / DAY_NS != day ||
            size > MERGE_SMALL_BYTES || total + size > ARCHIVE_PIECE_BYTES ||
            (next.level != first.level && !MUTANT("merge-across-levels")) ||
            !digest_equal(&next.cluster_id, &first.cluster_id)) {
            break;
        }
        total += size;
    }
    return end;
}

static bool is_confirmed(const struct merge *merge, uint64_t seq)
{
    return seq <= merge->source->confirmed_seq || MUTANT("merge-unconfirmed");
}

/* Merges the next group. Returns the index at which to go on, or `begin` to stop for this run. */
static uint32_t group_merge(struct merge *merge, uint32_t begin)
{
    struct backup_files *files = merge->files;
    const uint32_t wanted = group_end(merge, begin);
    if (!is_confirmed(merge, backup_files_before(files, wanted))) {
        return begin;
    }
    if (wanted - begin < 2) {
        return wanted;
    }
    /* Only the digest of the file before a group can verify it. */
    const bool can_begin =
        begin == 0 || backup_files_read(files, begin - 1, &(struct archive_piece){0}) == EXIT_DONE;
    const uint32_t end = can_begin ? group_join(merge, begin, wanted) : begin;
    if (end < wanted) {
        (void)warn(merge, "Some files are not merged");
    }
    if (end - begin >= 2 && !group_write(merge, begin, end)) {
        return begin;
    }
    return end < wanted ? end + 1 : end;
}

/* Merges the files after this seq. Returns the seq after which the next run goes on. */
static uint64_t groups_merge(struct merge *merge, uint64_t seq)
{
    struct backup_files *files = merge->files;
    uint32_t index = backup_files_find(files, seq + 1);
    for (uint32_t last = UINT32_MAX; index != last && index < files->count && !is_late(merge);) {
        last = index;
        index = group_merge(merge, index);
        rest(merge, index);
    }
    return backup_files_before(files, index);
}

/* A copied or interrupted backup may not be on the disk yet, and the cache would hide a fault. */
static bool cover_flush(struct merge *merge, const struct backup_file *cover)
{
    char path[BACKUP_PATH_BYTES];
    backup_files_path(merge->files, cover, path);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    const bool is_flushed = MUTANT("merge-skips-flush") ||
                            (fd >= 0 && fsync(fd) == 0 && fsync(merge->dir_fd) == 0) ||
                            failed(merge, cover, strerror(errno));
    if (fd >= 0) {
        (void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
        (void)close(fd);
    }
    return is_flushed;
}

/* Writes a corrupt cover again from its files. That changes the list, so the run ends. */
static void cover_repair(struct merge *merge, uint32_t index)
{
    struct backup_files *files = merge->files;
    const struct backup_file cover = backup_files_at(files, index);
    merge->end_ms = 0;
    if (backup_files_bypass(files, index) && backup_files_at(files, index).first == cover.first) {
        const uint32_t end = backup_files_find(files, cover.last) + 1;
        if (backup_files_before(files, end) == cover.last && group_join(merge, index, end) == end) {
            (void)group_write(merge, index, end);
        }
    }
}

/* Files come in the order of their first seqs, so *cover drops the records before this one. */
static bool file_delete(struct merge *merge, const struct backup_file *file,
                        struct archive_piece *cover)
{
    char path[BACKUP_PATH_BYTES];
    struct archive_piece piece;
    const enum exit_status status = backup_files_load(merge->files, file, &piece);
    if (status != EXIT_DONE && status != EXIT_DATA) {
        return status == EXIT_DISK && errno == ENOENT; /* another host was first */
    }
    archive_skip(cover, file->first - 1);
    if (status == EXIT_DONE && !archive_begins_with(cover, &piece) &&
        !MUTANT("merge-deletes-other-records")) {
        return failed(merge, file, "has other records than the confirmed file that covers it");
    }
    backup_files_path(merge->files, file, path);
    return unlink(path) == 0 || errno == ENOENT || failed(merge, file, strerror(errno));
}

/* Deletes the files that the listed file `index` covers. Whatever stays waits for another day. */
static void cover_finish(struct merge *merge, uint32_t index, const struct backup_file *covered,
                         size_t count)
{
    const struct backup_file cover = backup_files_at(merge->files, index);
    struct archive_piece piece = {0};
    const enum exit_status status =
        cover_flush(merge, &cover) ? backup_files_load(merge->files, &cover, &piece) : EXIT_DISK;
    buffer_swap(&merge->cover, &merge->files->bytes);
    if ((status != EXIT_DONE || !cover_verify(merge, index, piece)) &&
        !MUTANT("merge-deletes-unverified")) {
        (void)warn(merge, "The covered files are kept");
        marker_remove(merge, &cover);
        if (status == EXIT_DATA) {
            cover_repair(merge, index);
        }
        return;
    }
    for (size_t i = 0; i < count; i++) {
        if (i >= REST_FILES && is_late(merge)) {
            return;
        }
        merge->counts.deleted +=
            file_delete(merge, &covered[i], &piece) || warn(merge, "The file is kept");
        rest(merge, i);
    }
    marker_remove(merge, &cover);
    merge->doubled_bytes -= merge->cover.size;
}

static void covers_finish(struct merge *merge)
{
    struct backup_files *files = merge->files;
    const struct backup_file *covered = (const void *)files->covered.data;
    const size_t count = files->covered.size / sizeof(*covered);
    size_t end = 0;
    for (uint32_t i = 0; i < files->count && end < count && !is_late(merge); i++) {
        const struct backup_file cover = backup_files_at(files, i);
        while (end < count && covered[end].first < cover.first) {
            end++; /* a correction has shortened its cover */
        }
        const size_t begin = end;
        while (end < count && covered[end].last <= cover.last &&
               (covered[end].first > cover.first || covered[end].last < cover.last)) {
            end++;
        }
        if (end > begin && is_confirmed(merge, cover.last) && cover_has_waited(merge, &cover)) {
            cover_finish(merge, i, covered + begin, end - begin);
        }
    }
}

struct merge_counts backup_merge(struct backup_files *files, const struct merge_source *source)
{
    struct merge merge = {.files = files, .source = source};
    merge.dir_fd = open(files->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (merge.dir_fd < 0) {
        (void)snprintf(files->error, sizeof(files->error), "%s: %s", files->path, strerror(errno));
        (void)warn(&merge, "Merging is delayed");
        return merge.counts;
    }
    buffer_init(&merge.cover, BACKUP_PIECE_BYTES_MAX);
    buffer_init(&merge.scratch, BACKUP_PIECE_BYTES_MAX);
    /* The search starts over each day, and so finds files that have been repaired or put back. */
    struct marker search;
    const bool continues = marker_read(&merge, NULL, &search) &&
                           search.ledger_s / DAY_S == marker_now(&merge, 0).ledger_s / DAY_S;
    if (!continues) {
        markers_sweep(&merge);
    }
    merge.end_ms = clock_monotonic_ms(source->clock) + MERGE_RUN_MS;
    covers_finish(&merge);
    const uint64_t reached = groups_merge(&merge, continues ? search.subject : 0);
    if (!continues || reached != search.subject) {
        marker_write(&merge, NULL, marker_now(&merge, reached));
    }
    buffer_deinit(&merge.cover);
    buffer_deinit(&merge.scratch);
    (void)close(merge.dir_fd);
    return merge.counts;
}
