/* Makes a ledger from a backup: for a new cluster, or to prove that the backup is whole. */
#include "base/check.h"
#include "base/system/clock.h"
#include "base/system/progress.h"
#include "consensus/raft/offline.h"
#include "ledger/archive/replay.h"
#include "node/datadir/convert.h"
#include "node/datadir/datadir.h"
#include "node/datadir/directory.h"
#include "node/tools/backup/backup.h"
#include "node/tools/backup/backup_files.h"
#include "node/tools/backup/backup_watch.h"
#include "node/tools/backup/restore_later.h"
#include "node/tools/backup_process.h"
#include "node/tools/check.h"
#include "node/tools/survivor.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

/* The first map of a full check. A ledger of payments takes a fifth more than its records. */
enum { CHECK_MAP_TIMES = 2, CHECK_MAP_SPARE_BYTES = 64 * 1024 * 1024 };
/* A full check leaves a tenth of the volume free. The bound is hours of a busy ledger's backup. */
enum { CHECK_RESERVE_PARTS = 10, CHECK_RESERVE_BYTES_MAX = 1024 * 1024 * 1024 };
enum { CHECK_LOOK_RECORDS = 10000 }; /* between two looks at the free space */

struct restore {
    struct backup_files files;
    struct backup_until until;
    struct ledger *ledger; /* NULL: the pieces are only looked at */
    const char *path;      /* of the ledger */
    uint64_t map_bytes;
    struct position begin; /* what the ledger has already */
    struct position end;
    bool stopped;           /* before the backup's own end */
    bool is_full;           /* the map had no room for the ledger */
    bool lacks_space;       /* the disk had none */
    uint64_t reserve_bytes; /* the space that a full check leaves free; otherwise 0 */
    struct progress progress;
    struct uncovered uncovered;
    enum exit_status status;
};

static enum exit_status failed(struct restore *restore, enum exit_status status, uint64_t seq,
                               const char *what)
{
    (void)snprintf(restore->files.error, sizeof(restore->files.error), "%s: seq %llu: %s",
                   restore->files.path, (unsigned long long)seq, what);
    return status;
}

static enum exit_status write_failed(struct restore *restore, enum status status)
{
    restore->is_full = status == STATUS_MAP_FULL;
    restore->lacks_space = status == STATUS_FULL || directory_is_full(restore->path, status);
    (void)snprintf(restore->files.error, sizeof(restore->files.error),
                   "%s: cannot write the ledger: %s", restore->path,
                   directory_failure_text(restore->path, status));
    return EXIT_DISK;
}

static void until_advise(struct restore *restore, uint64_t seq)
{
    char *error = restore->files.error;
    const size_t size = strlen(error);
    (void)snprintf(error + size, sizeof(restore->files.error) - size,
                   ". `restore --until-seq %llu` restores everything before it",
                   (unsigned long long)seq);
}

/* Adds to the error about a file what can be had without it. */
static enum exit_status file_failed(struct restore *restore, enum exit_status status,
                                    uint32_t index)
{
    const uint64_t before = backup_files_before(&restore->files, index);
    if (status != EXIT_DISK && before > restore->begin.seq) {
        until_advise(restore, before);
    }
    return status;
}

/* The last seq of the piece's wanted entries. It is below piece->last if a later entry is not. */
static uint64_t wanted_last(const struct backup_until *until, struct archive_piece piece)
{
    while (piece.first <= piece.last && (until->seq < piece.last || until->time_ns < INT64_MAX)) {
        int64_t time_ns = 0;
        const uint64_t last =
            archive_entry(reader_of(piece.records.data, piece.records.size), piece.first, &time_ns);
        if (last == 0 || last > until->seq || time_ns > until->time_ns) {
            return piece.first - 1;
        }
        archive_skip(&piece, last);
    }
    return piece.last;
}

/* A faulty ledger can write a record that contradicts earlier ones, such as an id paid twice. */
static enum exit_status replay_failed(struct restore *restore, const struct archive_piece *piece)
{
    const struct backup_until sound = {ledger_position(restore->ledger).seq, INT64_MAX};
    const enum exit_status status =
        failed(restore, EXIT_DATA, sound.seq + 1,
               "the journal record cannot be replayed. If it came from a faulty node, a backup "
               "run beside a sound node replaces it");
    const uint64_t last = wanted_last(&sound, *piece);
    if (last > 0) {
        until_advise(restore, last);
    }
    return status;
}

static void replayed_show(void *data, uint64_t seq)
{
    struct restore *restore = data;
    progress_show(&restore->progress, seq - restore->begin.seq);
}

/* The map keeps a full check out of the reserve, but other writers may use it up. */
static bool reserve_is_used(const struct restore *restore, const struct archive_piece *piece)
{
    return restore->ledger != NULL && restore->reserve_bytes > 0 &&
           (piece->first - 1) / CHECK_LOOK_RECORDS != piece->last / CHECK_LOOK_RECORDS &&
           directory_space(restore->path).free_bytes < restore->reserve_bytes / 2;
}

/* Reads the new records of a file, which must continue the digest `before`, and replays them if
 * there is a ledger. *stopped: the file goes beyond the wanted point. */
static enum exit_status piece_take(struct restore *restore, uint32_t index,
                                   const struct digest *before, struct archive_piece *piece,
                                   bool *stopped)
{
    enum exit_status read = backup_files_follows(&restore->files, index);
    read = read == EXIT_DONE ? backup_files_read(&restore->files, index, piece) : read;
    if (read != EXIT_DONE) {
        return file_failed(restore, read, index);
    }
    if (piece->last < restore->begin.seq) {
        return EXIT_DONE; /* an early part of a merged file that was bypassed */
    }
    if (reserve_is_used(restore, piece)) {
        return write_failed(restore, STATUS_FULL);
    }
    const bool overlaps = piece->first <= restore->begin.seq;
    archive_skip(piece, restore->begin.seq);
    archive_skip(piece, backup_files_before(&restore->files, index));
    uncovered_add_piece(&restore->uncovered, piece);
    const uint64_t last = wanted_last(&restore->until, *piece);
    *stopped = last < piece->last;
    struct ledger *ledger = restore->ledger;
    /* The backup may come from a cluster that was itself restored, at a higher level. */
    if (ledger != NULL && piece->level > ledger_position(ledger).level) {
        ledger_level_set(ledger, piece->level);
    }
    const enum status status = ledger != NULL ? ledger_replay_piece(ledger, piece, last)
                               : archive_verify(piece, before) == STATUS_OK ? STATUS_OK
                                                                            : STATUS_FOREIGN;
    replayed_show(restore, last);
    if (status == STATUS_FOREIGN) {
        return failed(restore, EXIT_DATA, piece->first,
                      overlaps
                          ? "the data directory was restored from another ledger: move it aside"
                          : "the records from this point on do not match their digest");
    }
    if (status == STATUS_CORRUPT) {
        return replay_failed(restore, piece);
    }
    return status == STATUS_OK ? EXIT_DONE : write_failed(restore, status);
}

/* Takes each piece up to the moment that is wanted: the later ones may be in any state. */
static enum exit_status pieces_take(struct restore *restore)
{
    struct archive_piece piece = {0};
    struct digest before = restore->begin.digest;
    enum exit_status status = EXIT_DONE;
    bool stopped = false;
    uncovered_close(&restore->uncovered);
    const enum status begun =
        restore->ledger != NULL ? ledger_replay_begin(restore->ledger) : STATUS_OK;
    if (begun != STATUS_OK) {
        return write_failed(restore, begun);
    }
    const uint64_t last = backup_files_before(&restore->files, restore->files.count);
    restore->progress = progress_begin(
        restore->ledger != NULL ? "rebuilding the ledger" : "checking the backup",
        (last < restore->until.seq ? last : restore->until.seq) - restore->begin.seq, "records");
    for (uint32_t i = backup_files_find(&restore->files, restore->begin.seq);
         i < restore->files.count && status == EXIT_DONE && !stopped; i++) {
        stopped = piece.last >= restore->until.seq && piece.last > 0;
        if (stopped) {
            break;
        }
        status = piece_take(restore, i, &before, &piece, &stopped);
        before = piece.last < restore->begin.seq ? before : piece.digest;
    }
    progress_clear(&restore->progress);
    if (status != EXIT_DONE) {
        return status;
    }
    restore->end.seq = piece.last;
    restore->end.digest = piece.digest;
    restore->stopped = stopped;
    if (restore->ledger == NULL) {
        return EXIT_DONE;
    }
    const enum status ended = ledger_replay_end(restore->ledger, LOG_RESTORED_INDEX);
    if (ended != STATUS_OK) {
        return write_failed(restore, ended);
    }
    restore->end = ledger_written(restore->ledger);
    const bool took_all = !stopped || restore->end.seq == piece.last;
    if (took_all && !digest_equal(&restore->end.digest, &piece.digest)) {
        return failed(restore, EXIT_DATA, piece.last, "the ledger has a different digest");
    }
    return restore->end.seq > 0
               ? EXIT_DONE
               : failed(restore, EXIT_DATA, 1, "the backup has no record that old");
}

static bool target_open(struct restore *restore, const char *path, char *error, size_t error_size)
{
    static struct metrics metrics;
    const struct ledger_options options = {.path = path,
                                           .map_bytes = restore->map_bytes,
                                           .metrics = &metrics,
                                           .on_replay = replayed_show,
                                           .data = restore};
    enum status status = convert_ledger(path, restore->map_bytes, error, error_size);
    if (status == STATUS_OK) {
        status = ledger_open(&restore->ledger, &options, error, error_size);
    }
    if (status != STATUS_OK) {
        restore->status = datadir_exit(status);
        restore->lacks_space = status == STATUS_FULL || directory_is_full(path, status);
        if (status == STATUS_NO_MEMORY) {
            (void)snprintf(error, error_size,
                           "%s: cannot map %llu MiB of address space for the ledger: check "
                           "`ulimit -v`. This says nothing about the backup",
                           path, (unsigned long long)(restore->map_bytes >> 20));
            restore->status = EXIT_DISK;
        }
        return false;
    }
    if (restore->reserve_bytes > 0) {
        directory_unlink_ledger(path);
    }
    restore->path = path;
    restore->begin = ledger_written(restore->ledger);
    return true;
}

/* All that is new is looked at first: a standby stays ready where the backup is of no use to it. */
static enum status ledger_fits(void *data, const char *path, struct position *end, char *error,
                               size_t error_size)
{
    struct restore *restore = data;
    if (!target_open(restore, path, error, error_size)) {
        return STATUS_IO;
    }
    ledger_close(restore->ledger);
    restore->ledger = NULL;
    const struct position *begin = &restore->begin;
    const bool is_further = begin->seq > restore->until.seq ||
                            begin->time_ns > restore->until.time_ns ||
                            backup_files_find(&restore->files, begin->seq) == restore->files.count;
    restore->status = !is_further ? pieces_take(restore)
                                  : failed(restore, EXIT_DATA, begin->seq,
                                           "the data directory is already past that point and "
                                           "cannot go back: move it aside");
    if (restore->status == EXIT_DONE && !restore->stopped && restore->end.seq == begin->seq) {
        restore->end = *begin;
        *end = *begin;
    }
    (void)snprintf(error, error_size, "%s", restore->files.error);
    return restore->status == EXIT_DONE ? STATUS_OK : STATUS_IO;
}

static enum status ledger_fill(void *data, const char *path, struct position *end, char *error,
                               size_t error_size)
{
    struct restore *restore = data;
    if (!target_open(restore, path, error, error_size)) {
        return STATUS_IO;
    }
    restore->status = pieces_take(restore);
    if (restore->status == EXIT_DONE && restore->stopped) {
        restore_later_print(&restore->files, restore->ledger, &restore->uncovered);
    }
    ledger_close(restore->ledger);
    *end = restore->end;
    if (restore->status != EXIT_DONE) {
        (void)snprintf(error, error_size, "%s", restore->files.error);
    }
    return restore->status == EXIT_DONE ? STATUS_OK : STATUS_IO;
}

static enum exit_status restore_open(struct restore *restore, const char *from)
{
    restore->status = backup_files_open(&restore->files, from);
    if (restore->status == EXIT_DONE && restore->files.count == 0) {
        (void)snprintf(
            restore->files.error, sizeof(restore->files.error),
            restore->files.is_empty
                ? "%s: the ledger was empty when it was backed up: use `payledgerd format`"
                : "%s: contains no backup (to restore from a node's data directory, use "
                  "--accept-loss)",
            from);
        restore->status = EXIT_DATA;
    }
    /* Before all the work, where the names tell which files are needed. */
    const uint64_t needed = restore->until.time_ns == INT64_MAX ? restore->until.seq : 0;
    for (uint32_t i = 0; i < restore->files.count && restore->status == EXIT_DONE &&
                         backup_files_before(&restore->files, i) < needed;
         i++) {
        if (backup_files_follows(&restore->files, i) != EXIT_DONE) {
            restore->status = file_failed(restore, EXIT_DATA, i);
        }
    }
    return restore->status;
}

static void end_print(const struct position *end, const char *what)
{
    char digest[DIGEST_HEX_BYTES];
    char time[TIME_TEXT_BYTES] = "";
    digest_format(&end->digest, digest);
    if (end->time_ns != 0) {
        time_format(end->time_ns, time);
    }
    (void)printf("%s: seq %llu%s%s, digest %s\n", what, (unsigned long long)end->seq,
                 time[0] != '\0' ? ", time " : "", time, digest);
}

static enum exit_status restore_end(struct restore *restore, const char *error)
{
    if (restore->status != EXIT_DONE) {
        (void)fprintf(stderr, "payledgerd: %s\n", error);
    } else {
        uncovered_trim(&restore->uncovered, restore->end.seq);
        check_uncovered_warn(restore->files.path, &restore->uncovered);
    }
    uncovered_close(&restore->uncovered);
    backup_files_close(&restore->files);
    return restore->status;
}

/* No error: a ledger in which nothing happened until that time has the same backup. */
static void shortfall_tell(const struct restore *restore, const char *from)
{
    const struct backup_until *until = &restore->until;
    const bool is_limited = until->seq != SEQ_MAX || until->time_ns != INT64_MAX;
    if (is_limited && !restore->stopped && restore->end.seq < until->seq &&
        restore->end.time_ns < until->time_ns) {
        (void)fprintf(stderr,
                      "payledgerd: warning: %s ends before the requested point: payments in "
                      "between are not restored\n",
                      from);
    }
}

enum exit_status restore_run(const struct config *config, const char *from,
                             const struct backup_until *until, bool only_continues)
{
    struct restore restore = {.until = *until, .map_bytes = config->map_bytes};
    char error[DATADIR_ERROR_BYTES + BACKUP_ERROR_BYTES];
    if (restore_open(&restore, from) != EXIT_DONE) {
        return restore_end(&restore, restore.files.error);
    }
    restore.files.bypasses_bad = true;
    const struct datadir_origin origin = {.fits = ledger_fits,
                                          .fill = ledger_fill,
                                          .data = &restore,
                                          .only_continues = only_continues};
    const enum status status = datadir_restore(config, &origin, error, sizeof(error));
    if (status != STATUS_OK && restore.status == EXIT_DONE) {
        restore.status = status == STATUS_LOCKED ? EXIT_AGAIN : datadir_exit(status);
    }
    if (status == STATUS_OK) {
        end_print(&restore.end, config->data);
        shortfall_tell(&restore, from);
    }
    return restore_end(&restore, error);
}

enum exit_status restore_survivor(const struct config *config, const char *from)
{
    struct survivor survivor = {.path = from, .config = config};
    const struct datadir_origin origin = {.fill = survivor_fill, .data = &survivor};
    char error[DATADIR_ERROR_BYTES];
    const enum status status = datadir_restore(config, &origin, error, sizeof(error));
    if (status != STATUS_OK) {
        (void)fprintf(stderr, "payledgerd: %s\n", error);
        return datadir_exit(status);
    }
    end_print(&survivor.end, config->data);
    (void)printf("%llu of these came from the tail of its log. Payments that only the lost nodes "
                 "had stored are gone and cannot be listed\n",
                 (unsigned long long)survivor.tail_count);
    return EXIT_DONE;
}

/* Accounts take more room than payments, so the map doubles for as long as the disk has room. */
static void check_rebuild(struct restore *restore, const char *path, char *error, size_t error_size)
{
    directory_unlink_ledger(path); /* of a check that was killed */
    const struct directory_space space = directory_space(path);
    const uint64_t part = space.total_bytes / CHECK_RESERVE_PARTS;
    restore->reserve_bytes = part < CHECK_RESERVE_BYTES_MAX ? part : CHECK_RESERVE_BYTES_MAX;
    const uint64_t room = space.free_bytes > restore->reserve_bytes
                              ? (space.free_bytes - restore->reserve_bytes) >> 20 << 20
                              : 0;
    uint64_t wanted =
        (CHECK_MAP_TIMES * backup_files_size(&restore->files) >> 20 << 20) + CHECK_MAP_SPARE_BYTES;
    for (restore->is_full = true; restore->is_full && restore->map_bytes < room; wanted *= 2) {
        restore->is_full = false;
        restore->map_bytes = wanted < room ? wanted : room;
        (void)ledger_fill(restore, path, &(struct position){0}, error, error_size);
        directory_unlink_ledger(path);
    }
    restore->lacks_space = restore->lacks_space || restore->is_full;
}

/* False if it could not begin, which says nothing about the backup. */
static bool check_full(struct restore *restore, const char *from, char *error, size_t error_size)
{
    struct stat owner;
    char path[PATH_BYTES_MAX + sizeof("/ledger.check")];
    (void)snprintf(path, sizeof(path), "%s/ledger.check", from);
    const int fd = directory_make(path) ? open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    if (fd < 0) {
        restore->lacks_space = errno == ENOSPC || errno == EDQUOT;
        restore->status = EXIT_DISK;
        (void)snprintf(error, error_size, "%s: %s. --full needs a writable backup directory", path,
                       strerror(errno));
        return restore->lacks_space;
    }
    /* What an interrupted check of root leaves must not stop the owner's next one. */
    if (geteuid() == 0 && stat(from, &owner) == 0) {
        (void)!lchown(path, owner.st_uid, owner.st_gid);
    }
    if (flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
        restore->status = EXIT_AGAIN;
        (void)snprintf(error, error_size, "%s: in use by another check. Try again later", path);
    } else {
        backup_signals_remove(path);
        check_rebuild(restore, path, error, error_size);
        backup_signals_remove(NULL);
        directory_remove_ledger(path);
    }
    (void)close(fd);
    return true;
}

static enum exit_status files_check(const char *from, bool *full, bool *has_run, bool *lacks_space)
{
    struct restore restore = {.until = {UINT64_MAX, INT64_MAX}};
    char error[BACKUP_ERROR_BYTES] = "";
    if (restore_open(&restore, from) != EXIT_DONE && !restore.files.is_empty) {
        return restore_end(&restore, restore.files.error);
    }
    if (*full && !restore.files.is_empty) {
        *has_run = check_full(&restore, from, error, sizeof(error));
    }
    if (!*full || restore.files.is_empty || restore.lacks_space) {
        restore.ledger = NULL;
        restore.status = pieces_take(&restore);
        (void)snprintf(error, sizeof(error), "%s", restore.files.error);
    }
    *lacks_space = restore.lacks_space && restore.status == EXIT_DONE;
    *full = *full && (*lacks_space || !restore.lacks_space); /* or a plain check has failed */
    if (*lacks_space) {
        restore.status = EXIT_DISK;
        (void)snprintf(error, sizeof(error),
                       "%s: not enough free space for the temporary ledger of --full. The backup's "
                       "files are intact up to seq %llu. Free some space or enlarge the volume: "
                       "see docs/operations/backup-size.md",
                       from, (unsigned long long)restore.end.seq);
    }
    if (restore.status == EXIT_DONE) {
        end_print(&restore.end, from);
    }
    return restore_end(&restore, error);
}

enum exit_status restore_check(const char *from, bool full, bool records_pass)
{
    backup_watch_check_begin(from);
    bool has_run = true;
    bool lacks_space = false;
    const enum exit_status status = files_check(from, &full, &has_run, &lacks_space);
    if (has_run && (records_pass || status != EXIT_DONE)) {
        backup_watch_checked(from, status, full, lacks_space);
    }
    return status;
}
