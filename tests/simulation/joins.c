#include "tests/simulation/joins.h"

#include "base/check.h"
#include "base/mutant.h"
#include "node/cluster/cluster.h"
#include "tests/simulation/faults.h"
#include "tests/simulation/times.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { LOOK_MS = 300 };

static struct {
    struct dice dice;
    bool runs;
    bool stays_shrunk;
    uint64_t count;
    struct members_wish wish; /* of which the leader is told again and again */
} joins;

bool joins_are_done(void)
{
    const struct process *leader = process_leader();
    if (leader == NULL || joins.count == 0) {
        return joins.count == 0;
    }
    struct consensus_members members;
    consensus_members(leader->consensus, &members);
    uint32_t voters = 0;
    for (uint32_t i = 0; i < members.count; i++) {
        const struct consensus_member *member = &members.list[i];
        const uint32_t place = consensus_number(member->raft_id) - 1;
        voters += member->role == MEMBER_VOTER && member->raft_id == processes[place].raft_id;
    }
    const bool done = joins.wish.want != MEMBERS_REMOVE && members.settled &&
                      voters == processes_count && members.count == processes_count;
    for (uint32_t i = 0; i < processes_count && done; i++) {
        processes[i].joining = false;
    }
    return done;
}

uint64_t joins_count(void)
{
    return joins.count;
}

uint32_t joins_majority(void)
{
    return joins.wish.want == MEMBERS_AS_THEY_ARE ? processes_count / 2 + 1
                                                  : (processes_count - 2) / 2 + 1;
}

bool joins_removed(const struct process *process)
{
    bool removed = false;
    for (uint32_t i = 0; i < joins.wish.count; i++) {
        removed = removed || joins.wish.nodes[i] == process->id;
    }
    return removed;
}

void joins_replace(struct process *process)
{
    process_end(process, DEATH_POWER);
    char old[PATH_BYTES_MAX + 32];
    (void)snprintf(old, sizeof(old), "%s.%llu", process->config.data,
                   (unsigned long long)joins.count++);
    int failed = rename(process->config.data, old);
    assert(failed == 0);
    disk_empty(&process->disk);
    if (MUTANT("old-life-kept")) {
        disk_format(&process->disk, processes_count); /* as datadir_join does in a first life */
    }
    pages_forget(&process->pages);
    const struct digest cluster_id = datadir_cluster_id(&process->config);
    char error[DATADIR_ERROR_BYTES];
    process_current = process; /* whose chance the new life is drawn from */
    const enum status status = datadir_join(&process->config, &cluster_id, error, sizeof(error));
    process_current = NULL;
    if (status != STATUS_OK) {
        world_fail("join: %s", error);
    }
    process->raft_id = 0; /* known when it starts */
    process->joining = true;
    process->rotten = false;
    process->renewed = false;
    process->copied = true; /* its ledger may be ahead of its log */
    world_note("join", process->id, joins.count);
    process_start_after(process, dice_between(&joins.dice, 10, 3000) * MILLISECONDS);
}

struct process *joins_replace_machine(struct process *process)
{
    process_end(process, DEATH_KILL);
    struct process *old = &processes[processes_count];
    *old = (struct process){.id = process->id,
                            .place = processes_count,
                            .slow = process->slow,
                            .clock = process->clock,
                            .config = process->config,
                            .is_apart = true};
    old->clock.data = old;
    dice_seed(&old->dice, world.seed);
    disk_format(&old->disk, processes_count);
    disk_copy(&old->disk, &process->disk);
    const size_t size = strlen(old->config.data);
    (void)snprintf(old->config.data + size, sizeof(old->config.data) - size, ".%llu",
                   (unsigned long long)joins.count);
    joins_replace(process);
    return old;
}

void joins_renew(struct process *process)
{
    disk_empty(&process->disk);
    process->raft_id = 0;
    process->renewed = true;
    process->copied = true;
    world_note("new life", process->id, ++joins.count);
}

/* Another node that is damaged, or has not got everything, is one disk too
 * many. */
static bool others_are_whole(const struct process *process)
{
    const struct process *leader = process_leader();
    for (uint32_t i = 0; i < processes_count; i++) {
        const struct process *other = &processes[i];
        if (other != process &&
            (leader == NULL || other->rotten || !process_serves(other) ||
             disk_last(&other->disk) < consensus_last_applied(leader->consensus))) {
            return false;
        }
    }
    return true;
}

/* ---- two nodes go, and come back ------------------------------------------------------------ */

static void heed_run(void *data)
{
    struct process *leader = data;
    membership_heed(leader->node, &joins.wish);
}

static bool are_gone(const struct process *leader)
{
    struct consensus_members members;
    consensus_members(leader->consensus, &members);
    for (uint32_t i = 0; i < members.count; i++) {
        if (joins_removed(&processes[consensus_number(members.list[i].raft_id) - 1])) {
            return false;
        }
    }
    return members.settled;
}

static void wish_run(void *data)
{
    (void)data;
    struct process *leader = process_leader();
    if (joins.wish.want == MEMBERS_ADD && joins_are_done()) {
        joins.wish = (struct members_wish){.want = MEMBERS_AS_THEY_ARE};
        return;
    }
    if (leader != NULL && joins.wish.want == MEMBERS_REMOVE && are_gone(leader) &&
        !joins.stays_shrunk) {
        joins.wish.want = MEMBERS_ADD;
        for (uint32_t i = 0; i < joins.wish.count; i++) {
            processes[joins.wish.nodes[i] - 1].held = false;
            joins_replace(&processes[joins.wish.nodes[i] - 1]);
        }
    }
    leader = process_leader();
    if (leader != NULL && leader->paused_until_ns <= world.now_ns) {
        process_enter(leader, heed_run, leader);
    }
    world_after(LOOK_MS * MILLISECONDS, NULL, wish_run, NULL);
}

void joins_two_go(const struct process *one, const struct process *other)
{
    joins.count++;
    joins.wish =
        (struct members_wish){.want = MEMBERS_REMOVE, .count = 2, .nodes = {one->id, other->id}};
    world_note("two go", one->id, other->id);
    wish_run(NULL);
}

void joins_stay_shrunk(bool stays)
{
    joins.stays_shrunk = stays;
}

static void two_go(void)
{
    const uint32_t first = (uint32_t)dice_below(&joins.dice, processes_count);
    const uint32_t step = 1 + (uint32_t)dice_below(&joins.dice, processes_count - 1);
    const struct process *other = &processes[(first + step) % processes_count];
    if (times_allow_shrink(&processes[first], other)) {
        joins_two_go(&processes[first], other);
    }
}

static void join_run(void *data)
{
    (void)data;
    if (!joins.runs) {
        return;
    }
    struct process *process = &processes[dice_below(&joins.dice, processes_count)];
    if (joins.wish.want == MEMBERS_AS_THEY_ARE && joins_are_done() && others_are_whole(process)) {
        if (dice_chance(&joins.dice, 40)) {
            two_go();
        } else {
            joins_replace(process);
        }
    }
    world_after(dice_between(&joins.dice, 200, 4000) * MILLISECONDS, NULL, join_run, NULL);
}

void joins_begin(uint64_t seed)
{
    dice_seed(&joins.dice, seed * 17 + 3);
    joins.runs = true;
    faults_strike_changes(dice_next(&joins.dice));
    world_after(dice_between(&joins.dice, 500, 4000) * MILLISECONDS, NULL, join_run, NULL);
}

void joins_end(void)
{
    joins.runs = false;
}
