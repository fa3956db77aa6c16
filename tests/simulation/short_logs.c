#include "tests/simulation/short_logs.h"

#include "node/recovery/recovery.h"
#include "tests/simulation/joins.h"
#include "tests/simulation/operator.h"
#include "tests/simulation/oracle.h"
#include "tests/simulation/steps.h"
#include "tests/simulation/tails.h"

static void set_group(uint32_t group, bool up)
{
    for (uint32_t i = 0; i < processes_count; i++) {
        if ((group >> i & 1) != 0 && up) {
            revive(&processes[i]);
        } else if ((group >> i & 1) != 0) {
            process_end(&processes[i], DEATH_KILL);
        }
    }
}

/*
 * A bare quorum commits payments and crashes, and one of its nodes loses them to a torn tail. That
 * node and those that were away must elect nobody, however often it restarts. Then all logs are
 * torn.
 */
void short_logs_torn_tail(struct dice *dice)
{
    for (uint32_t i = 0; i < processes_count; i++) {
        processes[i].config.snapshot_bytes = RAFT_SNAPSHOT_BYTES;
    }
    struct process *leader = begin();
    struct process *torn = other_than(bit(leader));
    uint32_t away = 0;
    for (uint32_t i = 0; i < processes_count / 2; i++) {
        away |= bit(other_than(away | bit(leader) | bit(torn)));
    }
    set_group(away, false);
    pay_for(leader, 1);
    const uint64_t before = oracle_seq();
    while (oracle_seq() == before) {
        (void)clients_pay(leader);
        pass(5 * MILLISECONDS);
    }
    const uint64_t written = ledger_written(torn->node->ledger).index;
    set_group(ALL, false);
    disk_cut(&torn->disk, written);
    tails_tear(torn);
    for (uint32_t round = 0; round < 3; round++) {
        set_group(away | bit(torn), true);
        pass(dice_between(dice, 3, 6) * SECONDS);
        if (process_leader() != NULL) {
            world_fail("scenario: node %u helped to elect a leader after a torn tail", torn->id);
        }
        process_end(torn, DEATH_POWER);
    }
    set_group(ALL, true);
    pay_for(leader_of(ALL), 2);
    for (uint32_t i = 0; i < processes_count; i++) {
        (void)clients_pay(&processes[i]);
        pass(dice_below(dice, 2000) * MICROSECONDS);
        kill_one(&processes[i]);
        tails_tear(&processes[i]);
    }
    set_group(ALL, true);
    pay_for(leader_of(ALL), 2);
}

/* Runs until the leader's log has the node's promotion, and returns its index. */
static uint64_t promotion_await(const struct process *leader, const struct process *fresh)
{
    const uint64_t end_ns = world.now_ns + WAIT_S * SECONDS;
    while (world.now_ns < end_ns && world_step()) {
        struct consensus_members members;
        consensus_members(leader->consensus, &members);
        for (uint32_t i = 0; i < members.count; i++) {
            if (members.list[i].raft_id == fresh->raft_id && members.list[i].role == MEMBER_VOTER) {
                return consensus_last_index(leader->consensus);
            }
        }
    }
    world_fail("scenario: node %u is not promoted", fresh->id);
}

/*
 * A leader commits a payment with a voter that it has just promoted, and its disk loses both
 * entries. The two earlier voters must elect nobody, although they look like the whole cluster.
 */
void short_logs_lost_promotion(struct dice *dice)
{
    for (uint32_t i = 0; i < processes_count; i++) {
        processes[i].config.snapshot_bytes = RAFT_SNAPSHOT_BYTES;
    }
    struct process *leader = begin();
    struct process *fresh = other_than(bit(leader));
    joins_replace(fresh);
    const uint64_t promotion = promotion_await(leader, fresh);
    set_group(ALL & ~(bit(leader) | bit(fresh)), false);
    const uint64_t before = oracle_seq();
    while (oracle_seq() == before) {
        (void)clients_pay(leader);
        pass(5 * MILLISECONDS);
    }
    const uint64_t written = ledger_written(leader->node->ledger).index;
    kill_one(leader);
    kill_one(fresh);
    disk_cut(&leader->disk, written >= promotion ? written : promotion - 1);
    set_group(ALL & ~bit(fresh), true);
    pass(dice_between(dice, 3, 6) * SECONDS);
    if (process_leader() != NULL) {
        world_fail("scenario: node %u helped to elect a leader after a lost promotion", leader->id);
    }
    set_group(ALL, true);
    pay_for(leader_of(ALL), 2);
}

/*
 * One of three nodes is down. The other two lose power, and one of them drops its last payment. The
 * node with the only copy returns 75 s after the others, and no operator helps.
 */
void short_logs_late_holder(struct dice *dice)
{
    struct process *leader = begin_without_snapshots();
    struct process *follower = other_than(bit(leader));
    struct process *faulty = dice_chance(dice, 50) ? leader : follower;
    struct process *holder = faulty == leader ? follower : leader;
    set_group(ALL & ~(bit(leader) | bit(follower)), false);
    uint64_t written = 0;
    do {
        pay_one(leader);
        written = ledger_written(faulty->node->ledger).index;
    } while (oracle_figures().last_index <= written);
    kill_one(faulty);
    kill_one(holder);
    disk_cut(&faulty->disk, written);
    faulty->rotten = true;
    set_group(ALL & ~bit(holder), true);
    pass(75 * SECONDS);
    if (metric_get(&faulty->node->metrics, METRIC_AWAITED_NODE) != holder->id) {
        world_fail("scenario: node %u does not wait for node %u", faulty->id, holder->id);
    }
    revive(holder);
    pay_for(leader_of(ALL), 2);
}

/* The longest log is on a node that reaches only one peer. The three others must not wait for it.
 */
void short_logs_cut_off_holder(struct dice *dice)
{
    struct process *holder = begin();
    struct process *killed = other_than(bit(holder));
    struct process *away = other_than(bit(holder) | bit(killed));
    const uint32_t rest = ALL & ~(bit(holder) | bit(away));
    only_among(0);
    (void)clients_pay(holder);
    set_group(bit(killed) | bit(away), false);
    pass(dice_between(dice, 3, 6) * SECONDS);
    only_among(bit(holder) | bit(killed));
    revive(killed);
    pass(2 * SECONDS);
    only_among(rest);
    wire_cut(holder->place, killed->place, false);
    wire_cut(killed->place, holder->place, false);
    pay_for(leader_of(rest), 2);
    wire_heal();
    revive(away);
}

/*
 * A follower drops acknowledged entries, and resumes because it does not hear the leader. It must
 * catch up when the link returns, also if the leader then needs it for a quorum.
 */
void short_logs_unheard_leader(struct dice *dice)
{
    for (uint32_t i = 0; i < processes_count; i++) {
        processes[i].config.snapshot_bytes = RAFT_SNAPSHOT_BYTES;
    }
    struct process *leader = begin();
    struct process *faulty = other_than(bit(leader));
    uint64_t written = 0;
    do {
        pay_for(leader, 1);
        written = ledger_written(faulty->node->ledger).index;
    } while (consensus_acknowledged_end(leader->consensus, faulty->raft_id).index <= written);
    process_end(faulty, DEATH_KILL);
    disk_cut(&faulty->disk, written);
    faulty->rotten = true;
    revive(faulty);
    pass(500 * MILLISECONDS);
    wire_cut(leader->place, faulty->place, true);
    wire_cut(faulty->place, leader->place, true);
    for (uint32_t waited_s = 0; !told_takes_part(faulty->node); waited_s++) {
        if (waited_s == WAIT_S) {
            world_fail("scenario: node %u does not resume", faulty->id);
        }
        pass(1 * SECONDS);
    }
    wire_heal();
    pass(200 * MILLISECONDS);
    uint32_t away = 0;
    for (uint32_t i = dice_chance(dice, 50) ? processes_count / 2 : 0; i > 0; i--) {
        away |= bit(other_than(away | bit(leader) | bit(faulty)));
    }
    set_group(away, false);
    const uint64_t seq = oracle_seq();
    pass(WAIT_S * SECONDS);
    if (!process_serves(faulty) || ledger_position(faulty->node->ledger).seq < seq) {
        world_fail("scenario: node %u does not catch up", faulty->id);
    }
    set_group(away, true);
    pay_for(leader_of(ALL), 2);
}

/* Runs until `fresh`, which has no log, has heard that the leader's log is longer than `index`. */
static void report_await(const struct process *fresh, const struct process *leader, uint64_t index)
{
    const uint64_t end_ns = world.now_ns + WAIT_S * SECONDS;
    while (!process_serves(fresh) || node_peer(fresh->node, leader->id)->log.end.index <= index) {
        if (world.now_ns >= end_ns || !world_step()) {
            world_fail("scenario: node %u never hears node %u", fresh->id, leader->id);
        }
    }
    assert(consensus_last_index(fresh->consensus) == 0);
}

/*
 * A leader loses its last entry, and only a new member without a log remembers it. The third node
 * is absent. The leader must stay out until the operator's command, and then go on.
 */
void short_logs_reporter_without_log(struct dice *dice)
{
    struct process *faulty = begin_without_snapshots();
    pay_one(faulty);
    struct process *fresh = other_than(bit(faulty));
    struct process *away = other_than(bit(faulty) | bit(fresh));
    joins_replace(fresh);
    report_await(fresh, faulty, 0);
    kill_one(away);
    away->held = true;
    const uint64_t kept = consensus_last_index(faulty->consensus);
    (void)clients_pay(faulty);
    report_await(fresh, faulty, kept);
    kill_one(faulty);
    disk_cut(&faulty->disk, kept);
    faulty->rotten = true;
    revive(faulty);
    pass(dice_between(dice, 10, 20) * SECONDS);
    if (told_takes_part(faulty->node)) {
        world_fail("scenario: node %u resumes without the command", faulty->id);
    }
    const uint64_t end_ns = world.now_ns + 3 * (uint64_t)WAIT_S * SECONDS;
    while (process_leader() == NULL) {
        if (world.now_ns >= end_ns) {
            world_fail("scenario: the others do not go on without node %u", away->id);
        }
        operator_look();
        pass(100 * MILLISECONDS);
    }
    pay_one(process_leader());
    revive(away);
}
