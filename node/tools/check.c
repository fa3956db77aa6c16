/*
 * Opens a ledger that nobody writes, and lets the scrub and the records say whether it is whole.
 */
#include "node/tools/check.h"

#include "base/system/progress.h"
#include "consensus/raft/offline.h"
#include "ledger/archive/replay.h"
#include "ledger/scrub/scrub.h"
#include "node/datadir/audit.h"
#include "node/datadir/convert.h"
#include "node/datadir/directory.h"
#include "node/datadir/fault.h"
#include "node/datadir/file_system.h"
#include "node/datadir/replay_marker.h"
#include "node/tools/backup_process.h"
#include "node/tools/survivor.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static enum exit_status failed(enum status status, const char *path, const char *what, char *error,
                               size_t error_size)
{
    (void)snprintf(error, error_size, "%s: %s", path, what);
    return exit_of(status);
}

void check_uncovered_warn(const char *path, const struct uncovered *uncovered)
{
    const struct uncovered_found found = uncovered_find(uncovered);
    if (found.count > 0) {
        (void)fprintf(
            stderr,
            "payledgerd: warning: %s has erased records that no erasure covers: %llu, the "
            "first at seq %llu. Unless their erasure is newer than this data, or was "
            "dropped by a restore, their metadata was lost. Look for it on the other "
            "nodes and in older backups\n",
            path, (unsigned long long)found.count, (unsigned long long)found.first);
    }
}

static enum status erasures_check(const char *path, struct ledger *ledger)
{
    struct uncovered uncovered = {0};
    const enum status status = uncovered_add_ledger(&uncovered, ledger);
    if (status == STATUS_OK) {
        check_uncovered_warn(path, &uncovered);
    }
    uncovered_close(&uncovered);
    return status;
}

static void rebuilt_show(void *progress, uint64_t seq)
{
    progress_show(progress, seq);
}

static enum status rows_check(struct ledger *ledger)
{
    enum { STEP_ROWS = 4096 };
    struct scrub *scrub = NULL;
    struct progress progress = progress_begin("checking the ledger", 0, "rows");
    enum status status = scrub_open(&scrub, ledger, SCRUB_AT_ONCE);
    for (bool done = false; status == STATUS_OK && !done;) {
        progress.total = scrub_rows_all(scrub);
        progress_show(&progress, scrub_rows_checked(scrub));
        status = scrub_step(scrub, STEP_ROWS, &done);
    }
    progress_clear(&progress);
    scrub_close(scrub);
    return status;
}

/* Makes the ledger anew in an empty directory, and compares. */
static enum exit_status rebuild(const struct config *config, struct ledger *ledger,
                                const char *path, char *error, size_t error_size)
{
    static struct metrics metrics;
    struct progress progress =
        progress_begin("rebuilding the ledger", ledger_written(ledger).seq, "records");
    const struct ledger_options options = {.path = path,
                                           .map_bytes = config->map_bytes,
                                           .metrics = &metrics,
                                           .on_replay = rebuilt_show,
                                           .data = &progress};
    char what[512];
    struct ledger *rebuilt = NULL;
    if (ledger_open(&rebuilt, &options, what, sizeof(what)) != STATUS_OK) {
        (void)snprintf(error, error_size, "%s", what);
        return EXIT_DISK;
    }
    directory_unlink_ledger(path);
    const enum status status = ledger_rebuild(ledger, rebuilt, what, sizeof(what));
    progress_clear(&progress);
    const char *why = what[0] != '\0' ? what : directory_failure_text(path, status);
    ledger_close(rebuilt);
    return status == STATUS_OK ? EXIT_DONE : failed(status, path, why, error, error_size);
}

/* Of a ledger in an earlier store format, a start or a restore uses only the journal. */
static enum exit_status journal_check(const struct config *config, const char *from,
                                      const char *path, struct position *position, char *error,
                                      size_t error_size)
{
    struct remade remade;
    const enum status status =
        convert_remake(from, path, config->map_bytes, &remade, error, error_size);
    if (status != STATUS_OK) {
        return exit_of(status);
    }
    *position = remade.source;
    ledger_close(remade.ledger);
    return EXIT_DONE;
}

/* `ledger` is NULL if it has an earlier store format. Only then is *position set. */
static enum exit_status rebuild_beside(const struct config *config, const struct datadir *dir,
                                       struct ledger *ledger, struct position *position,
                                       char *error, size_t error_size)
{
    char path[PATH_BYTES_MAX + sizeof("/ledger.check")];
    (void)snprintf(path, sizeof(path), "%s/ledger.check", datadir_path(dir));
    directory_remove_ledger(path); /* of a check that was killed */
    if (!directory_make(path)) {
        return failed(STATUS_IO, path, strerror(errno), error, error_size);
    }
    backup_signals_remove(path);
    const enum exit_status result =
        ledger != NULL
            ? rebuild(config, ledger, path, error, error_size)
            : journal_check(config, datadir_ledger_path(dir), path, position, error, error_size);
    directory_remove_ledger(path);
    backup_signals_remove(NULL);
    return result;
}

/* Judges a copy of the log as a start would. *end is set whenever the start could use the log. */
static enum exit_status files_check(const struct datadir *dir, struct audit_source source,
                                    enum audit_mode mode, struct consensus_end *end, char *error,
                                    size_t error_size)
{
    char what[DATADIR_ERROR_BYTES];
    char why[PATH_BYTES_MAX];
    source.data = datadir_path(dir);
    source.mode = mode;
    source.identity = datadir_identity(dir);
    const enum status found = survivor_end(&source, source.data, end, why, sizeof(why));
    if (found == STATUS_OK && source.is_repaired) {
        (void)snprintf(error, error_size,
                       "%s: its log is corrupt, but only where the ledger has applied it. Nothing "
                       "was changed. The next start and `restore --accept-loss` repair it",
                       source.data);
        return mode == AUDIT_REPORT ? EXIT_DATA : EXIT_DONE;
    }
    const enum status status =
        audit_run(dir, source.ledger, mode, &(struct consensus_end){0}, what, sizeof(what));
    if (status == STATUS_OK) {
        (void)snprintf(error, error_size,
                       "%s: its log cannot be used: %s. Its ledger is %sat seq %llu", source.data,
                       found == STATUS_OK ? "" : why, mode == AUDIT_REPORT ? "intact, " : "",
                       (unsigned long long)source.position.seq);
        return found == STATUS_OK ? EXIT_DONE : datadir_exit(found);
    }
    const bool is_disk = status == STATUS_IO || status == STATUS_NO_MEMORY;
    (void)snprintf(
        error, error_size, "%.*s%s", (int)error_size / 2, what,
        is_disk ? ""
        : status == STATUS_EXISTS
            ? ". `payledgerd moved` or the next start sets it aside"
            : ". Copy the stopped node again into an empty directory, or start this node "
              "while the others have a quorum: it then rejoins as a new member");
    return is_disk ? EXIT_DISK : EXIT_DATA;
}

/* The first start creates the ledger before Raft runs, and the next start repeats that. */
static bool has_never_run(const struct datadir *dir, struct consensus_end *end)
{
    char why[PATH_BYTES_MAX];
    struct audit_source source = {.data = datadir_path(dir), .identity = datadir_identity(dir)};
    struct consensus_end found = {0};
    if (faccessat(datadir_fd(dir), "run", F_OK, 0) == 0 ||
        survivor_end(&source, source.data, &found, why, sizeof(why)) != STATUS_OK ||
        found.index > LOG_FORMATTED_INDEX) {
        return false;
    }
    *end = found;
    return true;
}

static enum exit_status ledger_check(const struct config *config, const struct datadir *dir,
                                     bool full, struct position *position,
                                     struct consensus_end *end, char *error, size_t error_size)
{
    static struct metrics metrics;
    const char *path = datadir_ledger_path(dir);
    const struct ledger_options options = {
        .path = path, .map_bytes = config->map_bytes, .metrics = &metrics, .read_only = true};
    char what[512];
    struct ledger *ledger = NULL;
    enum status status = ledger_open(&ledger, &options, what, sizeof(what));
    if (status != STATUS_OK && status != STATUS_FOREIGN && has_never_run(dir, end)) {
        *position = (struct position){0};
        return EXIT_DONE;
    }
    if (status != STATUS_OK && status != STATUS_FOREIGN) {
        (void)snprintf(error, error_size, "%s", what);
        return exit_of(status);
    }
    enum exit_status result = EXIT_DONE;
    if (ledger != NULL) {
        *position = ledger_written(ledger);
    }
    status = ledger != NULL ? rows_check(ledger) : STATUS_OK;
    status =
        ledger != NULL && status == STATUS_OK ? ledger_pages_check(ledger, UINT64_MAX) : status;
    status = ledger != NULL && status == STATUS_OK ? erasures_check(path, ledger) : status;
    if (status == STATUS_CORRUPT) {
        result = failed(status, path, ledger_damage(ledger), error, error_size);
    } else if (status != STATUS_OK) {
        result = failed(status, path, status_text(status), error, error_size);
    } else if (full || ledger == NULL) {
        result = rebuild_beside(config, dir, ledger, position, error, error_size);
    }
    if (result == EXIT_DONE) {
        result = files_check(dir, (struct audit_source){.position = *position, .ledger = ledger},
                             AUDIT_REPORT, end, error, error_size);
    }
    ledger_close(ledger);
    return result;
}

enum exit_status check_run(const struct config *config, bool full, struct position *position,
                           struct consensus_end *end, char *error, size_t error_size)
{
    file_system_layout_warn(config->data);
    struct datadir *dir = NULL;
    const enum status status = datadir_open(&dir, config, error, error_size);
    if (status != STATUS_OK) {
        return datadir_exit(status);
    }
    if (replay_marker_refuse(datadir_fd(dir), config->data, error, error_size) != STATUS_OK) {
        datadir_close(dir);
        return EXIT_AGAIN;
    }
    fault_watch();
    fault_suspect(true);
    const enum exit_status result =
        ledger_check(config, dir, full, position, end, error, error_size);
    fault_suspect(false);
    datadir_close(dir);
    return result;
}

/* A ledger that is empty or in an earlier format does not open here: the start compares it. */
enum exit_status check_moved(const struct config *config, const struct datadir *dir, char *error,
                             size_t error_size)
{
    static struct metrics metrics;
    const struct ledger_options options = {.path = datadir_ledger_path(dir),
                                           .map_bytes = config->map_bytes,
                                           .metrics = &metrics,
                                           .read_only = true};
    char what[512];
    struct ledger *ledger = NULL;
    struct position position = {0};
    if (replay_marker_refuse(datadir_fd(dir), config->data, error, error_size) != STATUS_OK) {
        return EXIT_AGAIN;
    }
    fault_watch();
    fault_suspect(true);
    if (ledger_open(&ledger, &options, what, sizeof(what)) == STATUS_OK) {
        position = ledger_written(ledger);
    }
    const enum exit_status result =
        files_check(dir, (struct audit_source){.position = position, .ledger = ledger},
                    AUDIT_REPAIR, &(struct consensus_end){0}, error, error_size);
    ledger_close(ledger);
    fault_suspect(false);
    return result;
}
