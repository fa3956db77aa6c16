/* Replays a node's journal into ledger.next/ in rounds, until it is close behind the node. */
#include "node/tools/rebuild.h"

#include "base/check.h"
#include "base/system/progress.h"
#include "ledger/model/level.h"
#include "node/datadir/datadir.h"
#include "node/datadir/file_system.h"
#include "node/datadir/next_ledger.h"
#include "node/tools/backup_process.h"
#include "node/tools/live_ledger.h"

#include <glob.h>
#include <stdio.h>
#include <unistd.h>

struct rebuild {
    struct live_ledger source;
    struct next_ledger next;
    struct progress progress;
    uint64_t begin; /* the seq at which the round began */
};

static void on_rest(void *data, size_t bytes)
{
    struct rebuild *rebuild = data;
    live_ledger_rest(&rebuild->source, bytes);
}

static void on_progress(void *data, uint64_t seq, uint64_t last)
{
    struct rebuild *rebuild = data;
    rebuild->begin = seq < rebuild->begin ? 0 : rebuild->begin; /* it has started over */
    rebuild->progress.total = last - rebuild->begin;
    progress_show(&rebuild->progress, seq - rebuild->begin);
    on_rest(rebuild, 0);
}

static enum exit_status failed(struct rebuild *rebuild, enum status status)
{
    (void)fprintf(stderr, "payledgerd: %s\n", rebuild->next.error);
    next_ledger_close(&rebuild->next, next_ledger_can_resume(&rebuild->next, status));
    return status == STATUS_NO_MEMORY ? EXIT_DISK : datadir_exit(status);
}

/* A ledger that is ahead of the node belongs to another history, so it lacks everything. */
static uint64_t records_behind(const struct rebuild *rebuild)
{
    const uint64_t own = ledger_position(rebuild->next.ledger).seq;
    const uint64_t last = rebuild->source.position.seq;
    return own <= last ? last - own : UINT64_MAX;
}

/* The last round is short, so that a history that was replaced during a long one is noticed. */
static enum exit_status rounds_run(struct rebuild *rebuild)
{
    for (uint32_t stalls = 0; stalls < REBUILD_STALLS_MAX;) {
        const uint64_t before = records_behind(rebuild);
        rebuild->begin = ledger_position(rebuild->next.ledger).seq;
        rebuild->progress = progress_begin("rebuilding the ledger", before, "records");
        backup_signals_defer(true);
        const enum status status = next_ledger_follow(&rebuild->next, rebuild->source.ledger, true);
        progress_clear(&rebuild->progress);
        backup_signals_defer(false);
        if (status != STATUS_OK) {
            return failed(rebuild, status);
        }
        const enum exit_status opened = live_ledger_open(&rebuild->source);
        const uint64_t after = records_behind(rebuild);
        if (opened != EXIT_DONE ||
            (before <= REBUILD_BEHIND_RECORDS_MAX && after <= REBUILD_BEHIND_RECORDS_MAX)) {
            return opened;
        }
        stalls += after >= before;
    }
    (void)fprintf(stderr,
                  "payledgerd: %s: cannot catch up, because the node adds records faster. Run the "
                  "command again when the load is lower\n",
                  rebuild->next.path);
    return EXIT_AGAIN;
}

/* No node reads these again, and no node deletes them. */
static void leftovers_print(const char *data)
{
    static const char *const patterns[] = {"*.swap.*",     "ledger.check", "ledger.kept-*",
                                           "raft.check",   "raft.old*",    "raft/lost-*",
                                           "raft/stale-*", "raft/torn"};
    glob_t found = {0};
    const bool is_inside = chdir(data) == 0;
    for (size_t i = 0; i < ARRAY_COUNT(patterns) && is_inside; i++) {
        (void)glob(patterns[i], i > 0 ? GLOB_APPEND : 0, NULL, &found);
    }
    for (size_t i = 0; i < found.gl_pathc; i++) {
        const char *name = found.gl_pathv[i];
        const char *advice = "delete it when no longer needed";
        if (strstr(name, "ledger.kept-") == name) {
            advice = "and may hold payments that the cluster lacks, so first recover them with "
                     "`payledgerd missing` (docs/operations/old-disk.md)";
        } else if (strstr(name, "raft/lost-") == name) {
            advice = "but keep it if you ran `proceed`, because it may hold lost payments";
        }
        (void)printf("may hold erased metadata, %s: %s/%s\n", advice, data, name);
    }
    globfree(&found);
}

/* Erasures that were acknowledged before `--fresh` must be in the file before it is read. */
static enum exit_status source_open(struct live_ledger *source, bool fresh)
{
    const bool is_running = backup_ledger_in_use(source->path);
    const enum exit_status status = live_ledger_open(source);
    if (status != EXIT_DONE || !fresh || !is_running || source->position.level < LEVEL_ERASURE) {
        return status;
    }
    const enum exit_status completed = live_ledger_open_complete(source);
    if (completed == EXIT_DONE && !source->is_complete) {
        (void)fprintf(stderr, "payledgerd: warning: the node may lack the newest erasures, because "
                              "it passed no read barrier\n");
    }
    return completed;
}

static enum exit_status ledger_prepare(struct rebuild *rebuild, bool fresh)
{
    struct next_ledger *next = &rebuild->next;
    const uint64_t first_seq = rebuild->source.position.seq;
    uint64_t megabytes = 0;
    /* The replay checks the disk itself, before each piece. */
    if (next_ledger_estimate(next, rebuild->source.ledger, &megabytes) == STATUS_MAP_FULL) {
        (void)fprintf(stderr, "payledgerd: %s\n", next->error);
        return EXIT_DISK;
    }
    enum status status = next_ledger_lock(next, true);
    if (status == STATUS_OK) {
        status = fresh ? STATUS_NOT_FOUND : next_ledger_resume(next);
    }
    if (status == STATUS_NOT_FOUND || status == STATUS_FOREIGN) {
        status = next_ledger_clear(next);
    }
    const enum exit_status result =
        status == STATUS_OK ? rounds_run(rebuild) : failed(rebuild, status);
    if (result != EXIT_DONE) {
        return result;
    }
    (void)printf("%s is ready: seq %llu, store format %u. Restart the node to switch to it\n",
                 next->path, (unsigned long long)ledger_position(next->ledger).seq,
                 ledger_store_format());
    if (fresh) {
        (void)printf("it holds no metadata that was erased up to seq %llu; a later erasure needs "
                     "another `rebuild --fresh`\n",
                     (unsigned long long)first_seq);
    }
    return EXIT_DONE;
}

enum exit_status rebuild_run(const struct config *config, bool fresh)
{
    struct rebuild rebuild = {.next = {.source_path = rebuild.source.path,
                                       .map_bytes = config->map_bytes,
                                       .reserve_bytes = 2 * config->disk_reserve_bytes,
                                       .rest = on_rest,
                                       .on_progress = on_progress,
                                       .data = &rebuild}};
    char error[DATADIR_ERROR_BYTES];
    enum identity_place place = IDENTITY_UNKNOWN;
    const enum status found = datadir_look(config, &place, error, sizeof(error));
    if (found != STATUS_OK) {
        (void)fprintf(stderr, "payledgerd: %s\n", error);
        return found == STATUS_IO ? EXIT_DATA : datadir_exit(found);
    }
    if (!live_ledger_init(&rebuild.source, config)) {
        return EXIT_AGAIN;
    }
    enum exit_status status = source_open(&rebuild.source, fresh);
    live_ledger_yield();
    status = status == EXIT_DONE ? ledger_prepare(&rebuild, fresh) : status;
    next_ledger_close(&rebuild.next, true);
    ledger_close(rebuild.source.ledger);
    if (status == EXIT_DONE) {
        leftovers_print(config->data);
    }
    file_system_layout_warn(config->data);
    return status;
}
