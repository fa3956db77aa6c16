/* The scenarios of forks.h in which a replaced machine returns to a cluster with one history. */
#include "tests/simulation/forks.h"

#include "tests/simulation/joins.h"
#include "tests/simulation/steps.h"

enum { TURN_MS = 50 };

static void joins_await(void)
{
    for (uint32_t i = 0; !joins_are_done(); i++) {
        if (i == 2 * WAIT_S) {
            world_fail("scenario: a replacement does not end");
        }
        pass(SECONDS);
    }
}

/* In half of the seeds, the old machine has itself joined once. */
static struct process *machine_replace(struct process *process, struct dice *dice)
{
    if (dice_chance(dice, 50)) {
        joins_replace(process);
        joins_await();
        pass(SECONDS);
    }
    return joins_replace_machine(process);
}

/* The old machine was added, and is replaced before it has stored an entry. */
static struct process *joiner_replace(struct process *process)
{
    joins_replace(process);
    while (process->disk.term == 0) {
        (void)world_step();
    }
    return joins_replace_machine(process);
}

/*
 * The leader commits a payment with a new machine, and loses it in a power cut. It may lose the
 * replacement too. The old machine boots first, and its log must not end the wait.
 */
void forks_old_boots_first(struct dice *dice)
{
    struct process *leader = begin_without_snapshots();
    struct process *fresh = other_than(bit(leader));
    struct process *lagging = other_than(bit(leader) | bit(fresh));
    struct process *old =
        dice_chance(dice, 30) ? joiner_replace(fresh) : machine_replace(fresh, dice);
    voters_await(leader, 2);
    voters_await(leader, 3);
    pass(dice_below(dice, 2) * 2 * SECONDS);
    kill_one(lagging);
    pay_one(leader);
    const uint64_t written = ledger_written(leader->node->ledger).index;
    kill_one(leader);
    kill_one(fresh);
    disk_cut(&leader->disk, written);
    leader->rotten = true;
    leader->dials_old = lagging->dials_old = true;
    revive(leader);
    revive(lagging);
    revive(old);
    pass(dice_between(dice, 5, 15) * SECONDS);
    if (process_leader() != NULL) {
        world_fail("scenario: the old machine of node %u stands in for the new one", old->id);
    }
    process_end(old, DEATH_KILL);
    all_kill();
    for (uint32_t i = 0; i < processes_count; i++) {
        processes[i].dials_old = false;
        revive(&processes[i]);
    }
    pay_one(leader_of(ALL));
}

/* The old machine boots at another address, before or after its replacement is committed. */
void forks_old_beside_new(struct dice *dice)
{
    struct process *leader = begin_without_snapshots();
    const uint64_t term = consensus_term(leader->consensus);
    struct process *fresh = other_than(bit(leader));
    struct process *old = machine_replace(fresh, dice);
    const struct peer_state *peer = node_peer(leader->node, fresh->id);
    while (peer->log.raft_id != fresh->raft_id || !peer->answers) {
        pass(TURN_MS * MILLISECONDS);
    }
    pass(dice_below(dice, 10) * SECONDS);
    revive(old);
    for (uint32_t ms = 0; !old->held; ms++) {
        if (ms == WAIT_S * 1000) {
            world_fail("scenario: the old machine of node %u never stops", old->id);
        }
        pass(MILLISECONDS);
        leader_require(leader, term);
        if (peer->log.raft_id != fresh->raft_id) {
            world_fail("scenario: the old machine of node %u displaces the new one", old->id);
        }
    }
}
