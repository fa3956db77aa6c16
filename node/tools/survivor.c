/*
 * Makes a ledger from all that a survivor has: its records, and behind them its whole log. A
 * follower acknowledges an entry before it hears that it is committed, so nobody can tell which of
 * the last ones a client was told of. Those that he was not told of are unknown to him: they may be
 * posted.
 */
#include "node/tools/survivor.h"

#include "base/check.h"
#include "consensus/raft/offline.h"
#include "ledger/archive/replay.h"
#include "ledger/model/entry.h"
#include "ledger/model/level.h"
#include "node/datadir/audit.h"
#include "node/datadir/change_marker.h"
#include "node/datadir/convert.h"
#include "node/datadir/datadir.h"
#include "node/datadir/directory.h"
#include "node/datadir/fault.h"
#include "node/datadir/replay_marker.h"
#include "node/legacy/legacy.h"
#include "node/tools/backup_process.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PART_PATH_BYTES = PATH_BYTES_MAX + 16 };
enum { REBUILT_MAP_TIMES = 4 }; /* of the size of the old file; only address space */

/* ---- its log ------------------------------------------------------------------------------- */

/* False with errno. */
static bool file_copy(int from_dir, int to_dir, const char *name)
{
    const int from = openat(from_dir, name, O_RDONLY | O_CLOEXEC);
    if (from < 0) {
        return false;
    }
    const int to = openat(to_dir, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    ssize_t count = to < 0 ? -1 : 1;
    while (count > 0) {
        count = sendfile(to, from, NULL, INT32_MAX);
    }
    (void)close(from);
    return to >= 0 && close(to) == 0 && count == 0;
}

static bool files_copy(const char *from, const char *to)
{
    DIR *dir = opendir(from);
    if (dir == NULL) {
        return false;
    }
    const int to_dir = directory_make(to) ? open(to, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    const char *name = to_dir >= 0 ? directory_next(dir) : NULL;
    while (name != NULL && (name[0] == '.' || strcmp(name, DIRECTORY_LOST) == 0 ||
                            file_copy(dirfd(dir), to_dir, name))) {
        name = directory_next(dir);
    }
    const bool copied = name == NULL && errno == 0;
    (void)closedir(dir);
    return to_dir >= 0 && close(to_dir) == 0 && copied;
}

static enum status log_end_check(const char *path, uint64_t ledger_index, uint64_t last,
                                 char *error, size_t error_size)
{
    uint64_t due = 0;
    const enum status status = datadir_log_due(path, ledger_index, &due);
    if (status != STATUS_OK) {
        (void)snprintf(error, error_size, "the marker file copy-index or log-index: %s",
                       status_text(status));
        return status;
    }
    if (last < due) {
        (void)snprintf(error, error_size,
                       "the log lost its tail: it ends at index %llu, and once reached %llu",
                       (unsigned long long)last, (unsigned long long)due);
        return STATUS_CORRUPT;
    }
    return STATUS_OK;
}

/* raft changes what it loads, and this may be the last log there is: it gets a copy, in `room`. */
static enum status log_read(struct audit_source *source, const char *room,
                            struct log_reading *reading, char *error, size_t error_size)
{
    char log[PART_PATH_BYTES];
    char copy[PART_PATH_BYTES];
    (void)snprintf(log, sizeof(log), "%s/raft", source->data);
    (void)snprintf(copy, sizeof(copy), "%s/raft.check", room);
    directory_remove(copy); /* of a run that was killed */
    enum status status = STATUS_IO;
    if (files_copy(log, copy)) {
        status = audit_copy(source, copy, error, error_size);
        status =
            status == STATUS_OK ? consensus_log_read(copy, reading, error, error_size) : status;
    } else {
        (void)snprintf(error, error_size, "cannot copy %s to %s: %s", log, copy, strerror(errno));
    }
    directory_remove(copy);
    return status == STATUS_OK ? log_end_check(source->data, source->position.index,
                                               reading->end.index, error, error_size)
                               : status;
}

enum status survivor_end(struct audit_source *source, const char *room, struct consensus_end *end,
                         char *error, size_t error_size)
{
    struct log_reading reading = {.on_entry = NULL};
    const struct consensus_end applied = {source->position.term, source->position.index};
    const enum status status = log_read(source, room, &reading, error, error_size);
    if (status == STATUS_OK) {
        *end = consensus_end_before(&reading.end, &applied) ? applied : reading.end;
    }
    return status;
}

/* Advances the index over the entries that contain no command. */
static void entry_skip(void *data, struct consensus_end at, struct text bytes)
{
    uint64_t *index = data;
    struct entry_header header;
    struct reader items;
    if (at.index == *index + 1 &&
        (bytes.size == 0 ||
         (entry_read(bytes.data, bytes.size, &header, &items) == STATUS_OK && header.count == 0))) {
        *index = at.index;
    }
}

/* A log that has lost a change of the voters may have lost every trace of its peers. */
static bool lacks_change(const char *path, const struct consensus_end *end)
{
    struct voters_change change = {0};
    const int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const bool is_read = fd >= 0 && change_marker_read(fd, &change) == STATUS_OK;
    if (fd >= 0) {
        (void)close(fd);
    }
    return !is_read || consensus_end_before(end, &change.at);
}

enum status survivor_log_look(const char *path, const char *room, const struct position *ledger,
                              struct survivor_log *log, char *error, size_t error_size)
{
    uint64_t index = ledger->index;
    struct log_reading reading = {.on_entry = entry_skip, .data = &index};
    struct audit_source source = {.data = path, .position = *ledger};
    const enum status status = log_read(&source, room, &reading, error, error_size);
    if (status == STATUS_OK) {
        *log = (struct survivor_log){.is_ahead = index < reading.end.index,
                                     .has_peers =
                                         reading.has_peers || lacks_change(path, &reading.end)};
    }
    return status;
}

/* ---- a directory of the first release ------------------------------------------------------ */

/* The copy of the log goes to the temporary directory: nothing may be written to the old one. */
static enum status legacy_end(const struct config *config, struct consensus_end *end, char *error,
                              size_t error_size)
{
    char room[PATH_BYTES_MAX];
    struct position position;
    int lock_fd = -1;
    enum status status = legacy_lock(config->data, &lock_fd, error, error_size);
    if (status != STATUS_OK) {
        return status;
    }
    fault_watch();
    fault_suspect(true);
    status = legacy_position(config->data, config->map_bytes, &position, error, error_size);
    fault_suspect(false);
    if (status == STATUS_OK && !directory_make_temporary(room, error, error_size)) {
        status = STATUS_IO;
    } else if (status == STATUS_OK) {
        struct audit_source source = {
            .data = config->data, .position = position, .is_legacy = true};
        status = survivor_end(&source, room, end, error, error_size);
        directory_remove(room);
    }
    (void)close(lock_fd);
    return status;
}

/* The only complete check of such a directory is to import it. */
static void legacy_check(const struct config *config)
{
    char from[PART_PATH_BYTES];
    char error[DATADIR_ERROR_BYTES];
    struct ledger *ledger = NULL;
    bool has_log = false;
    (void)snprintf(from, sizeof(from), "%s/ledger", config->data);
    if (survivor_open_old(config->data, from, &ledger, &has_log, error, sizeof(error)) !=
        STATUS_OK) {
        (void)fprintf(stderr, "payledgerd: %s\n", error);
        return;
    }
    (void)printf("%s can be imported: seq %llu\n", config->data,
                 (unsigned long long)ledger_written(ledger).seq);
    ledger_close(ledger);
}

bool survivor_needs_import(const struct config *config, bool prints_end, bool full)
{
    if (!legacy_is(config->data)) {
        return false;
    }
    char error[DATADIR_ERROR_BYTES];
    struct consensus_end end = {0};
    if (prints_end && legacy_end(config, &end, error, sizeof(error)) != STATUS_OK) {
        (void)fprintf(stderr, "payledgerd: cannot find the end of the log: %s\n", error);
    } else if (prints_end) {
        (void)printf("log end: term %llu index %llu\n", (unsigned long long)end.term,
                     (unsigned long long)end.index);
    }
    if (full) {
        legacy_check(config);
    }
    (void)fprintf(
        stderr,
        "payledgerd: %s: has store format 3, which this release imports but does not run on.\n"
        "Stop all nodes and run `payledgerd check` on each. The longest log has the highest\n"
        "term, and then the highest index, in the line `log end`. Move the data directories\n"
        "aside, copy the one with the longest log to every node as OLD_DIR, and run there:\n"
        "    payledgerd restore --config FILE --node N --from OLD_DIR --accept-loss\n"
        "See docs/operations/upgrade-format-3.md.\n",
        config->data);
    return true;
}

/* ---- the new ledger ------------------------------------------------------------------------ */

struct log_tail {
    struct ledger *ledger;
    struct consensus_end at; /* the last entry that the ledger has */
    uint64_t record_term;    /* of its last record */
    int64_t source_time_ns;  /* of the survivor's newest applied entry */
    bool has_source;         /* the log contains that entry, so it is this ledger's own log */
    bool is_legacy;
    enum status status;
};

/* A ledger that was copied may have overtaken entries of an earlier term: they were given up. */
static bool tail_lacks(const struct log_tail *tail, struct consensus_end entry)
{
    return entry.index > tail->at.index && entry.term >= tail->at.term;
}

static void entry_apply(void *data, struct consensus_end at, struct text bytes)
{
    struct log_tail *tail = data;
    struct entry_header header;
    struct reader items;
    if (!tail->is_legacy && bytes.size > 0 &&
        entry_read(bytes.data, bytes.size, &header, &items) == STATUS_OK && header.time_ns != 0 &&
        header.time_ns == tail->source_time_ns) {
        tail->has_source = true;
    }
    if (tail->status != STATUS_OK || !tail_lacks(tail, at) || at.index != tail->at.index + 1) {
        return;
    }
    struct applied applied = {0};
    struct list answered;
    list_init(&answered);
    if (bytes.size > 0) {
        tail->status = tail->is_legacy ? legacy_apply(tail->ledger, bytes, &applied)
                                       : ledger_apply(tail->ledger, at.index, bytes.data,
                                                      bytes.size, &applied, &answered);
    }
    /* The ledger was just rebuilt, so another digest in its own log is a faulty leader's. */
    if (tail->status == STATUS_OK && applied.diverged && !tail->has_source) {
        tail->status = STATUS_CORRUPT;
    }
    if (applied.count > 0 && !applied.was_void) {
        tail->record_term = at.term;
    }
    tail->at = at;
}

static enum status tail_apply(const struct survivor *survivor, struct audit_source *source,
                              struct log_tail *tail, char *error, size_t error_size)
{
    char why[PATH_BYTES_MAX];
    struct log_reading reading = {.on_entry = entry_apply, .data = tail};
    enum status status = log_read(source, survivor->config->data, &reading, why, sizeof(why));
    if (status == STATUS_OK && (tail->status != STATUS_OK || tail_lacks(tail, reading.end))) {
        status = tail->status != STATUS_OK ? tail->status : STATUS_NOT_FOUND;
        (void)snprintf(why, sizeof(why), "at index %llu: %s", (unsigned long long)tail->at.index,
                       status_text(status));
    }
    if (status == STATUS_OK && tail->is_legacy) {
        status = ledger_replay_end(tail->ledger, tail->at.index);
        (void)snprintf(error, error_size, "%s: %s", survivor->config->data,
                       directory_failure_text(survivor->config->data, status));
    } else if (status != STATUS_OK && tail->is_legacy) {
        (void)snprintf(error, error_size,
                       "%s: its log does not continue its ledger (%s). Start the cluster with the "
                       "old release until all nodes have the same seq, stop it, and try again",
                       survivor->path, why);
    } else if (status != STATUS_OK) {
        (void)snprintf(error, error_size,
                       "%s: its log does not continue its ledger (%s). Copy the stopped node again "
                       "into an empty directory, or choose another survivor. If there is none, see "
                       "docs/operations/disk-faults.md#discard-a-corrupt-log-tail",
                       survivor->path, why);
    }
    return status;
}

/* A ledger in an earlier format does not open here; its log is then audited alone. */
static struct ledger *source_open(const struct survivor *survivor, const char *ledger_path)
{
    static struct metrics metrics;
    const struct ledger_options options = {.path = ledger_path,
                                           .map_bytes = survivor->config->map_bytes,
                                           .metrics = &metrics,
                                           .read_only = true};
    char what[PATH_BYTES_MAX];
    struct ledger *ledger = NULL;
    return ledger_open(&ledger, &options, what, sizeof(what)) == STATUS_OK ? ledger : NULL;
}

static enum status ledger_make(struct survivor *survivor, bool is_legacy, const char *path,
                               char *error, size_t error_size)
{
    char from[PART_PATH_BYTES];
    (void)snprintf(from, sizeof(from), "%s/ledger", survivor->path);
    struct remade remade;
    fault_suspect(true);
    const uint64_t map_bytes = survivor->config->map_bytes;
    enum status status =
        is_legacy ? legacy_remake(survivor->path, path, map_bytes, &remade, error, error_size)
                  : convert_remake(from, path, map_bytes, &remade, error, error_size);
    if (status != STATUS_OK) {
        fault_suspect(false);
        return status;
    }
    struct audit_source source = {.data = survivor->path,
                                  .position = remade.source,
                                  .ledger = is_legacy ? NULL : source_open(survivor, from),
                                  .is_legacy = is_legacy};
    struct log_tail tail = {.ledger = remade.ledger,
                            .is_legacy = is_legacy,
                            .source_time_ns = remade.source.time_ns,
                            .at = {remade.source.term, remade.source.index},
                            .record_term = ledger_position(remade.ledger).term};
    status = tail_apply(survivor, &source, &tail, error, error_size);
    ledger_close(source.ledger);
    fault_suspect(false);
    if (status == STATUS_OK && tail.record_term == 0) {
        (void)snprintf(error, error_size, "%s: its ledger is empty", survivor->path);
        status = STATUS_NOT_FOUND;
    } else if (status == STATUS_OK) {
        /* As from a backup: nodes with the same records must begin with the same log. */
        ledger_level_set(remade.ledger, LEVEL_NEWEST);
        status = ledger_replay_place(remade.ledger, LOG_RESTORED_INDEX, tail.record_term);
        (void)snprintf(error, error_size, "%s: %s", path, directory_failure_text(path, status));
    }
    survivor->end = ledger_written(remade.ledger);
    survivor->tail_count = survivor->end.seq - remade.source.seq;
    ledger_close(remade.ledger);
    return status;
}

enum status survivor_fill(void *data, const char *path, struct position *end, char *error,
                          size_t error_size)
{
    struct survivor *survivor = data;
    const bool is_legacy = legacy_is(survivor->path);
    int fd = is_legacy ? -1 : open(survivor->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    enum status status = STATUS_FOREIGN;
    if (is_legacy) {
        status = legacy_lock(survivor->path, &fd, error, error_size);
    } else if (fd < 0 || faccessat(fd, "ledger", F_OK, 0) != 0) {
        (void)snprintf(
            error, error_size,
            "%s: is not a node's data directory (to restore from a backup, omit --accept-loss)",
            survivor->path);
    } else if (flock(fd, LOCK_SH | LOCK_NB) != 0) {
        (void)snprintf(error, error_size, "%s: its node is running: stop all nodes first",
                       survivor->path);
        status = STATUS_LOCKED;
    } else {
        status = replay_marker_refuse(fd, survivor->path, error, error_size);
    }
    if (status == STATUS_OK) {
        status = ledger_make(survivor, is_legacy, path, error, error_size);
        *end = survivor->end;
    }
    if (fd >= 0) {
        (void)close(fd);
    }
    return status;
}

/* ---- a temporary ledger from an earlier format --------------------------------------------- */

static enum status temporary_fill(const char *data, const char *from, const struct config *room,
                                  bool *has_log, char *error, size_t error_size)
{
    *has_log = data != NULL && legacy_is(data);
    if (*has_log) {
        struct survivor survivor = {.path = data, .config = room};
        struct position end;
        return survivor_fill(&survivor, room->data, &end, error, error_size);
    }
    struct remade remade = {.ledger = NULL};
    const enum status status =
        convert_remake(from, room->data, room->map_bytes, &remade, error, error_size);
    ledger_close(remade.ledger);
    return status;
}

enum status survivor_open_old(const char *data, const char *from, struct ledger **ledger,
                              bool *has_log, char *error, size_t error_size)
{
    static struct metrics metrics;
    static struct config room;
    char file[PART_PATH_BYTES + 16];
    struct stat about = {0};
    (void)snprintf(file, sizeof(file), "%s/data.mdb", from);
    (void)stat(file, &about); /* the rebuild reports a failure */
    room.map_bytes = REBUILT_MAP_TIMES * (uint64_t)about.st_size + MAP_RESERVE_BYTES;
    if (!directory_make_temporary(room.data, error, error_size)) {
        return STATUS_IO;
    }
    (void)fprintf(stderr, "payledgerd: %s has an earlier store format: rebuilding a copy in %s\n",
                  from, room.data);
    backup_signals_remove(room.data);
    const struct ledger_options options = {
        .path = room.data, .map_bytes = room.map_bytes, .metrics = &metrics, .read_only = true};
    enum status status = temporary_fill(data, from, &room, has_log, error, error_size);
    status = status == STATUS_OK ? ledger_open(ledger, &options, error, error_size) : status;
    directory_remove_ledger(room.data);
    backup_signals_remove(NULL);
    return status;
}
