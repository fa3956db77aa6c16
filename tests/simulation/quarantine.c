#include "tests/simulation/quarantine.h"

#include "base/check.h"
#include "node/datadir/log_repair.h"
#include "node/recovery/recovery.h"
#include "tests/simulation/joins.h"
#include "tests/simulation/wire.h"

#include <stdlib.h>

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker requires these names */
struct log_remains __wrap_log_abandon_look(const char *raft_path, const struct position *position,
                                           bool loads);
bool __wrap_log_abandon(const char *raft_path, const struct position *position, bool loads);
enum status __real_datadir_new_life(struct datadir *dir, uint64_t ledger_index);
enum status __wrap_datadir_new_life(struct datadir *dir, uint64_t ledger_index);
/* NOLINTEND(bugprone-reserved-identifier) */

struct request {
    struct process *asker;
    uint32_t life;
    uint64_t term; /* sent from resume_at_ns on */
    uint64_t resume_at_ns;
    struct rejoin_ask ask;
    struct process *peer;
    struct rejoin_answer answer;
};

struct log_remains __wrap_log_abandon_look(const char *raft_path, const struct position *position,
                                           bool loads)
{
    (void)raft_path;
    (void)loads;
    const struct disk *disk = &process_current->disk;
    return (struct log_remains){.term = disk->term >= position->term ? disk->term : 0};
}

bool __wrap_log_abandon(const char *raft_path, const struct position *position, bool loads)
{
    (void)raft_path;
    (void)loads;
    const struct consensus_manifest manifest = {.index = position->index,
                                                .term = position->term,
                                                .seq = position->seq,
                                                .digest = position->digest};
    disk_abandon(&process_current->disk, &manifest);
    world_note("resume", process_current->id, disk_last(&process_current->disk));
    return true;
}

enum status __wrap_datadir_new_life(struct datadir *dir, uint64_t ledger_index)
{
    struct process *process = process_current;
    const enum status status = __real_datadir_new_life(dir, ledger_index);
    if (status == STATUS_OK) {
        joins_renew(process);
    }
    return status;
}

static void answer_run(void *data)
{
    struct request *request = data;
    request->answer = rejoin_answer(request->peer->node, request->asker->id, &request->ask);
}

static void heed_run(void *data)
{
    const struct request *request = data;
    rejoin_heed(request->asker->node, request->peer->id, &request->ask, &request->answer);
}

static bool is_running(const struct process *process)
{
    return process->up && process->paused_until_ns <= world.now_ns;
}

static void ask_run(void *data)
{
    struct request *request = data;
    struct process *asker = request->asker;
    request->ask.term = world.now_ns >= request->resume_at_ns ? request->term : 0;
    for (uint32_t i = 0; i < processes_count && asker->life == request->life; i++) {
        request->peer = &processes[i];
        request->answer.verdict = COPY_DENIED;
        if (is_running(asker) && is_running(request->peer) && process_serves(request->peer) &&
            !wire_is_cut(i, asker->place) && !wire_is_cut(asker->place, i)) {
            process_enter(request->peer, answer_run, request);
            process_enter(asker, heed_run, request);
        }
    }
    if (asker->life == request->life) {
        world_after(COPY_RETRY_MS * MILLISECONDS, NULL, ask_run, request);
    } else {
        free(request);
    }
}

void quarantine_begin(struct process *process)
{
    if (!process->rotten || process->renewed) {
        world_fail("node %u is quarantined without a fault", process->id);
    }
    struct request *request = calloc(1, sizeof(*request));
    assert(request != NULL);
    *request = (struct request){.asker = process,
                                .life = process->life,
                                .resume_at_ns = world.now_ns + RESUME_AFTER_MS * MILLISECONDS,
                                .ask = rejoin_ask_make(process->node)};
    request->term = request->ask.term;
    world_note("quarantine", process->id, doubt_verdict(process->node));
    world_after(10 * MILLISECONDS, NULL, ask_run, request);
}
