#include "tests/simulation/resizes.h"

#include "tests/simulation/joins.h"
#include "tests/simulation/oracle.h"
#include "tests/simulation/steps.h"
#include "tests/simulation/tails.h"

/* Replaces a follower's disk, and returns that node when the leader proposes its vote. */
static struct process *promotion_begin(struct process *leader)
{
    struct process *fresh = other_than(bit(leader));
    joins_replace(fresh);
    voters_await(leader, processes_count - 1);
    voters_await(leader, processes_count);
    return fresh;
}

/* Only the leader's own disk gets the promotion. The new node must not keep following it. */
void resizes_unsent_promotion(struct dice *dice)
{
    struct process *leader = begin_without_snapshots();
    (void)promotion_begin(leader);
    only_among(ALL & ~bit(leader));
    pass(dice_between(dice, 50, 300) * MILLISECONDS);
    kill_one(leader);
    pass(3 * SECONDS);
    wire_heal();
    revive(leader);
    pay_one(leader_of(ALL));
}

/* The leader goes for good. The new node does not know its vote, but is needed for the quorum. */
void resizes_unheard_promotion(struct dice *dice)
{
    struct process *leader = begin_without_snapshots();
    struct process *fresh = promotion_begin(leader);
    struct process *third = other_than(bit(leader) | bit(fresh));
    only_among(ALL & ~bit(fresh));
    pass(dice_between(dice, 50, 300) * MILLISECONDS);
    kill_one(leader);
    process_end(third, DEATH_KILL); /* after a power cut, it would wait for the leader */
    wire_heal();
    revive(third);
    pay_one(leader_of(ALL & ~bit(leader)));
    revive(leader);
}

/*
 * One of five voters misses its promotion. Power fails everywhere, and the leader stays off. The
 * four running logs have every committed entry, so no operator helps.
 */
void resizes_unaware_reporter(struct dice *dice)
{
    struct process *leader = begin_without_snapshots();
    const struct process *fresh = promotion_begin(leader);
    only_among(ALL & ~bit(fresh));
    pay_one(leader);
    pass(dice_between(dice, 0, 300) * MILLISECONDS);
    for (uint32_t i = 0; i < processes_count; i++) {
        kill_one(&processes[i]);
    }
    wire_heal();
    for (uint32_t i = 0; i < processes_count; i++) {
        if (&processes[i] != leader) {
            revive(&processes[i]);
        }
    }
    pay_one(leader_of(ALL & ~bit(leader)));
    revive(leader);
}

/* Of the two voters in the middle of a replacement, one loses its disk. All nodes run. */
void resizes_half_lost(struct dice *dice)
{
    struct process *leader = begin_without_snapshots();
    struct process *fresh = other_than(bit(leader));
    struct process *third = other_than(bit(leader) | bit(fresh));
    joins_replace(fresh);
    voters_await(leader, 2);
    only_among(ALL & ~bit(fresh));
    pass(dice_between(dice, 20, 600) * MILLISECONDS);
    joins_replace(third);
    pass(3 * SECONDS);
    wire_heal();
    pay_one(leader_of(ALL));
}

/*
 * Two followers commit a payment that the leader's disk misses. One of them is being removed, and
 * the other loses the payment with that change. The remaining voters must wait for the first.
 */
void resizes_lost_removal(struct dice *dice)
{
    struct process *leader = begin_without_snapshots();
    struct process *leaving = other_than(bit(leader));
    struct process *faulty = other_than(bit(leader) | bit(leaving));
    pay_one(leader);
    leader->disk.hangs = true;
    const raft_index stored = disk_last(&leader->disk);
    pay_one(leader);
    joins_two_go(leaving, faulty);
    voters_await(faulty, 2);
    const raft_index written = ledger_written(faulty->node->ledger).index;
    for (uint32_t i = 0; i < processes_count; i++) {
        kill_one(&processes[i]);
    }
    leader->disk.hangs = false;
    disk_cut(&leader->disk, stored);
    disk_cut(&faulty->disk, written > stored ? written : stored);
    faulty->rotten = true;
    revive(leader);
    revive(faulty);
    pass(dice_between(dice, 3, 6) * SECONDS);
    if (process_leader() != NULL) {
        world_fail("scenario: node %u helped to elect a leader after a lost removal", faulty->id);
    }
    revive(leaving);
    pay_one(leader_of(ALL));
}

/* By its own list a node with a short log is not needed. The leader's last change needs it. */
void resizes_outdated_voters(struct dice *dice)
{
    struct process *leader = begin_without_snapshots();
    struct process *leaving = other_than(bit(leader));
    struct process *faulty = other_than(bit(leader) | bit(leaving));
    pay_one(leader);
    pass(dice_between(dice, 10, 30) * MILLISECONDS);
    only_among(ALL & ~bit(faulty));
    joins_two_go(leaving, faulty);
    voters_await(leader, 2);
    const raft_index written = ledger_written(faulty->node->ledger).index;
    kill_one(faulty);
    disk_cut(&faulty->disk, written);
    faulty->rotten = true;
    pass(3 * SECONDS);
    wire_heal();
    revive(faulty);
    pay_one(leader_of(ALL));
}

/* Replaces the node, and returns its old machine once the new one copies the ledger. */
static struct process *copy_begin(struct process *leader, struct process *fresh)
{
    while (leader->disk.first <= MEMBERS_ENTRIES_BEHIND_MAX) { /* or the old vote goes at once */
        pay_one(leader);
    }
    struct process *old = joins_replace_machine(fresh);
    for (uint32_t ms = 0; fresh->fetching == NULL; ms++) {
        if (ms == 2 * WAIT_S * 1000) {
            world_fail("scenario: node %u never copies the ledger", fresh->id);
        }
        pass(MILLISECONDS / 2);
    }
    return old;
}

/* A new disk is silent while it copies the ledger. A torn log must not wait for the old one. */
void resizes_torn_during_copy(struct dice *dice)
{
    struct process *leader = begin();
    struct process *fresh = other_than(bit(leader));
    (void)copy_begin(leader, fresh);
    process_pause(fresh, 2 * WAIT_S * SECONDS);
    pass(dice_between(dice, 0, 2000) * MILLISECONDS);
    kill_one(leader);
    tails_tear(leader);
    revive(leader);
    pay_one(leader_of(ALL));
    process_resume(fresh);
}

/* The old machine returns during the copy, so it may have entries that a torn log has lost. */
void resizes_return_during_copy(struct dice *dice)
{
    struct process *leader = begin();
    struct process *fresh = other_than(bit(leader));
    struct process *lagging = other_than(bit(leader) | bit(fresh));
    struct process *old = copy_begin(leader, fresh);
    kill_one(fresh);
    kill_one(lagging);
    revive(old);
    while (node_peer(leader->node, old->id)->log.raft_id != old->id) {
        pass(100 * MILLISECONDS);
    }
    process_end(old, DEATH_KILL);
    kill_one(leader);
    tails_tear(leader);
    revive(leader);
    revive(lagging);
    pass(dice_between(dice, 5, 8) * SECONDS);
    if (process_leader() != NULL) {
        world_fail("scenario: node %u does not wait for the old machine", leader->id);
    }
    revive(fresh);
    pay_one(leader_of(ALL));
}
