#include "tests/simulation/tails.h"

#include "base/check.h"
#include "base/system/process.h"
#include "consensus/log/segment.h"
#include "node/recovery/recovery.h"
#include "tests/simulation/joins.h"
#include "tests/simulation/oracle.h"

#include <stdio.h>

enum { MARKER_PATH_BYTES = PATH_BYTES_MAX + 32 };

static void marker_path(const struct process *process, char path[MARKER_PATH_BYTES])
{
    (void)snprintf(path, MARKER_PATH_BYTES, "%s/raft/" SEGMENT_TORN_MARKER, process->config.data);
}

void tails_tear(const struct process *process)
{
    char path[MARKER_PATH_BYTES];
    marker_path(process, path);
    FILE *file = fopen(path, "we");
    assert(file != NULL);
    (void)fclose(file);
    world_note("torn", process->id, 0);
}

/* NOLINTNEXTLINE(bugprone-reserved-identifier): the linker requires this name */
bool __wrap_process_boot_id(uint8_t id[BOOT_ID_BYTES]);

bool __wrap_process_boot_id(uint8_t id[BOOT_ID_BYTES])
{
    memset(id, 1, BOOT_ID_BYTES);
    put_u64(id, process_current->boots);
    return true;
}

static bool begun;
static struct process *faulty;

void tails_begin(void)
{
    begun = true;
}

bool tails_begun(void)
{
    return begun;
}

/* The node is repaired when it votes again, with a log that a leader has filled. */
bool tails_are_lost(void)
{
    const struct process *leader = process_leader();
    if (faulty != NULL && leader != NULL && process_serves(faulty) && joins_are_done() &&
        told_takes_part(faulty->node) && faulty->consensus->vote_floor.term == 0 &&
        ledger_position(faulty->node->ledger).seq == oracle_seq()) {
        bool is_judged = true;
        for (uint32_t i = 0; i < faulty->node->peers_count; i++) {
            is_judged = is_judged && faulty->node->peers[i].log.judged;
        }
        faulty->rotten = !is_judged;
        faulty = is_judged ? NULL : faulty;
    }
    return faulty != NULL;
}

/* The model has one faulty node at a time. A replaced node is faulty until it votes. */
static bool other_disk_is_lost(const struct process *process)
{
    bool is_lost = false;
    for (uint32_t i = 0; i < processes_count; i++) {
        is_lost = is_lost || (&processes[i] != process && processes[i].joining &&
                              !joins_removed(&processes[i]));
    }
    return is_lost;
}

static uint32_t voters_count(void *bytes, size_t size)
{
    struct raft_configuration members;
    raft_configuration_init(&members);
    const int failed = raft_configuration_decode(&(struct raft_buffer){bytes, size}, &members);
    assert(failed == 0);
    const uint32_t count = members_voters(&members).count;
    raft_configuration_close(&members);
    return count;
}

/* The fewest voters that the entry at `from` or a later one was stored under. */
static uint32_t voters_min(const struct disk *disk, raft_index from)
{
    const struct disk_snapshot *snapshot = &disk->snapshot;
    uint32_t fewest = snapshot->index == 0
                          ? 0
                          : voters_count(snapshot->configuration, snapshot->configuration_size);
    for (size_t i = 0; i < disk->count; i++) {
        const struct disk_entry *entry = &disk->entries[i];
        if (entry->type == RAFT_CHANGE) {
            const uint32_t count = voters_count(entry->bytes, entry->size);
            fewest = disk->first + i <= from || count < fewest ? count : fewest;
        }
    }
    return fewest;
}

void tails_drop(struct process *process, struct dice *dice)
{
    struct disk *disk = &process->disk;
    if (!begun || (tails_are_lost() && faulty != process) || !dice_chance(dice, 60) ||
        other_disk_is_lost(process)) {
        return;
    }
    const uint64_t kept = disk->snapshot.index > 1 ? disk->snapshot.index : 1;
    const uint64_t count = dice_between(dice, 1, 4);
    /* What a sole voter loses is gone. */
    if (disk_last(disk) >= kept + count && voters_min(disk, disk_last(disk) - count + 1) > 1) {
        disk_cut(disk, disk_last(disk) - count);
        world_note("lost-tail", process->id, disk_last(disk));
        process->rotten = true;
        process->renewed = false;
        faulty = process;
    }
}
