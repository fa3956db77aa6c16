#include "tests/simulation/forks.h"

#include "tests/simulation/backup.h"
#include "tests/simulation/door.h"
#include "tests/simulation/joins.h"
#include "tests/simulation/operator.h"
#include "tests/simulation/stale.h"
#include "tests/simulation/steps.h"
#include "tests/simulation/tails.h"

#include <stdio.h>

enum { TURN_MS = 50, TURNS_PER_S = 1000 / TURN_MS, MEETING_S = 10 };

static void write_apart(struct process *process)
{
    static uint32_t number;
    char params[64];
    (void)snprintf(params, sizeof(params), "{\"code\":\"F%u\",\"scale\":2}", number++);
    door_send_apart(process, "currency.create", params);
}

static void write_apart_until(struct process *process, uint64_t count)
{
    const uint64_t wanted = process->served + count;
    for (uint32_t turn = 0; process->served < wanted; turn++) {
        if (turn == WAIT_S * TURNS_PER_S) {
            world_fail("scenario: node %u does not write its own history", process->id);
        }
        write_apart(process);
        pass(TURN_MS * MILLISECONDS);
    }
}

static void pair_cut(const struct process *one, const struct process *other, bool cut)
{
    wire_cut(one->place, other->place, cut);
    wire_cut(other->place, one->place, cut);
}

static void apart_replace(struct process *process)
{
    process_end(process, DEATH_KILL);
    process->is_apart = process->held = process->dials_old = false;
    joins_replace(process);
}

/* The history that will be lost, with as many terms as the next one or more. */
static void lost_history_write(struct process *returning, struct dice *dice)
{
    for (uint64_t terms = dice_between(dice, 1, 2); terms > 0; terms--) {
        all_kill();
        for (uint32_t i = 0; i < processes_count; i++) {
            processes[i].is_apart = true;
            revive(&processes[i]);
        }
        write_apart_until(returning, UINT64_C(1) << dice_below(dice, 7));
        pass(2 * SECONDS);
    }
}

/* The node must give way before it acknowledges or serves anything, and not disturb the others. */
static void return_watch(struct process *returning, uint64_t fork_index, bool is_idle)
{
    struct process *leader = process_leader();
    const uint64_t term = consensus_term(leader->consensus);
    const uint64_t served = returning->served;
    wire_heal();
    revive(returning);
    for (uint32_t turn = 0; !returning->held; turn++) {
        if (turn == WAIT_S * TURNS_PER_S) {
            world_fail("scenario: node %u stays with another history", returning->id);
        }
        if (!is_idle && turn % 4 == 0) {
            (void)clients_pay(leader);
        }
        door_send_apart(returning, "currency.list", "{}");
        pass(TURN_MS * MILLISECONDS);
        leader_require(leader, term);
        if (consensus_acknowledged_end(leader->consensus, returning->raft_id).index > fork_index) {
            world_fail("scenario: node %u acknowledges entries of another history", returning->id);
        }
        if (returning->served != served) {
            world_fail("scenario: node %u serves a read of another history", returning->id);
        }
    }
}

/* What is special about a crash of all nodes, after which they start together. */
enum crash {
    CRASH_TEARS,   /* the logs are torn, and must not wait for a node that cannot have their entries
                    */
    CRASH_EARLY,   /* it comes at once, so that only the logs may have the new history */
    CRASH_FORGETS, /* one node loses the new history, and so fits both */
    CRASH_KINDS
};

static void crash_beside(struct process *returning, enum crash crash, struct backup *before_fork)
{
    pass(crash == CRASH_EARLY ? 0 : 2 * SECONDS);
    all_kill();
    wire_heal();
    if (crash == CRASH_FORGETS) {
        backup_put_back(other_than(bit(returning)), before_fork, BACKUP_MACHINE);
    }
    for (uint32_t i = 0; i < processes_count; i++) {
        if (crash == CRASH_TEARS) {
            tails_tear(&processes[i]);
        }
        revive(&processes[i]);
    }
    pass(SECONDS);
    if (!returning->held) { /* or its digest was outvoted, and it has given way already */
        pay_one(leader_of(ALL & ~bit(returning)));
    }
}

struct older_point {
    struct process *returning;
    uint64_t fork_index;
    struct backup *before_fork; /* of another node */
};

/* All nodes but one go on from snapshots of their volumes. That node is down or only cut off. */
static struct older_point older_point_make(struct dice *dice)
{
    pay_one(begin());
    pass(2 * SECONDS);
    all_kill();
    struct process *returning = &processes[dice_below(dice, processes_count)];
    struct backup *backups[PROCESSES_MAX] = {0};
    const uint64_t fork_index = disk_last(&returning->disk);
    for (uint32_t i = 0; i < processes_count; i++) {
        backups[i] = &processes[i] != returning ? backup_take(&processes[i]) : NULL;
    }
    struct backup *before_fork = backup_take(other_than(bit(returning)));
    lost_history_write(returning, dice);
    const uint32_t others = ALL & ~bit(returning);
    only_among(others);
    if (dice_chance(dice, 60)) {
        process_end(returning, DEATH_KILL);
    }
    for (uint32_t i = 0; i < processes_count; i++) {
        if (backups[i] != NULL) {
            process_end(&processes[i], DEATH_KILL);
            backup_put_back(&processes[i], backups[i], BACKUP_MACHINE);
            processes[i].is_apart = processes[i].rotten = false;
            revive(&processes[i]);
        }
    }
    return (struct older_point){returning, fork_index, before_fork};
}

void forks_older_point(struct dice *dice)
{
    const struct older_point point = older_point_make(dice);
    struct process *returning = point.returning;
    const uint32_t others = ALL & ~bit(returning);
    if (dice_chance(dice, 30)) {
        struct process *first = leader_of(others);
        pay_one(first);
        process_end(first, DEATH_KILL);
        revive(first);
    }
    for (uint64_t count = UINT64_C(1) << dice_below(dice, 8); count > 0; count--) {
        pay_one(leader_of(others));
    }
    if (processes_count == 3 && dice_chance(dice, 50)) {
        crash_beside(returning, (enum crash)dice_below(dice, CRASH_KINDS), point.before_fork);
    }
    if (!returning->held) {
        return_watch(returning, point.fork_index, dice_chance(dice, 30));
    }
    apart_replace(returning);
}

/* The others shrink to one voter. The node returns just before or afterwards, often with the
 * longer log, and must not stop that voter. */
void forks_older_point_shrunk(struct dice *dice)
{
    struct process *returning = older_point_make(dice).returning;
    struct process *leader = leader_of(ALL & ~bit(returning));
    const uint64_t term = consensus_term(leader->consensus);
    const bool is_early = dice_chance(dice, 50);
    pay_one(leader);
    pass(SECONDS);
    if (is_early) {
        wire_heal();
        revive(returning);
        pass(dice_below(dice, 1000) * MILLISECONDS);
    }
    joins_stay_shrunk(true);
    joins_two_go(returning, other_than(bit(returning) | bit(leader)));
    voters_await(leader, 1);
    if (!is_early) {
        pass(dice_below(dice, 3000) * MILLISECONDS);
        wire_heal();
        revive(returning);
    }
    pay_for(leader, MEETING_S);
    leader_require(leader, term);
    process_end(returning, DEATH_KILL);
    returning->is_apart = false;
    returning->held = true;
    joins_stay_shrunk(false);
}

/* Without a leader, a restarted node must still know that the replacement is committed. */
static void restart_beside(struct process *first, struct process *old)
{
    for (uint32_t turn = 0; turn < 2; turn++) {
        stop_cleanly(first);
        first->dials_old = turn == 0;
        pair_cut(first, old, turn != 0);
        revive(first);
        pass(SECONDS);
        if (first->dials_old && consensus_link_up(first->consensus, old->id)) {
            world_fail("scenario: the old machine of node %u displaces the new one", old->id);
        }
    }
    pay_one(leader_of(bit(first) | 1U << (old->id - 1)));
}

static void lead_give(void *process)
{
    consensus_resign(((struct process *)process)->consensus, "scenario");
}

static uint32_t nodes_apart(void)
{
    uint32_t group = 0;
    for (uint32_t i = 0; i < processes_count; i++) {
        group |= processes[i].is_apart ? bit(&processes[i]) : 0;
    }
    return group;
}

static uint64_t served_apart(void)
{
    uint64_t served = 0;
    for (uint32_t i = 0; i <= processes_count; i++) {
        served += processes[i].served;
    }
    return served;
}

/* Writes to both sides. Returns how many requests the side that is apart has acknowledged. */
static uint64_t sides_write(uint32_t seconds)
{
    struct process *leader = leader_of(ALL & ~nodes_apart());
    const uint64_t term = consensus_term(leader->consensus);
    const uint64_t served = served_apart();
    for (uint32_t i = 0; i < seconds * 5; i++) {
        /* A follower may forward the write to the other side. */
        for (struct process *writer = processes; writer <= &processes[processes_count]; writer++) {
            if (writer->is_apart && process_serves(writer) && writer->node->epoch_runs) {
                write_apart(writer);
            }
        }
        (void)clients_pay(leader);
        pass(200 * MILLISECONDS);
        leader_require(leader, term);
    }
    return served_apart() - served;
}

struct sides {
    struct process *first, *fresh; /* go on */
    struct process *third, *old;   /* are cut off, with one more node of five */
};

static void sides_cut(void)
{
    for (uint32_t i = 0; i <= processes_count; i++) {
        for (uint32_t j = 0; j <= processes_count; j++) {
            wire_cut(i, j, processes[i].is_apart != processes[j].is_apart);
        }
    }
}

static void sides_proceed(struct process *third)
{
    for (uint32_t i = 0; i < processes_count; i++) {
        processes[i].held = processes[i].is_apart; /* as the operator believes */
    }
    if (!operator_sees_through(third, 2 * (uint64_t)WAIT_S) || process_leader() == NULL) {
        world_fail("scenario: the others do not go on without node %u", third->id);
    }
}

/* A quorum is cut off and keeps paying. The operator replaces one of them, and runs `proceed`. */
static struct sides sides_part(struct dice *dice)
{
    pay_one(begin());
    struct process *first = &processes[dice_below(dice, processes_count)];
    struct process *fresh = other_than(bit(first));
    struct process *third = other_than(bit(first) | bit(fresh));
    while (disk_last(&first->disk) < oracle_figures().last_index) {
        (void)world_step();
    }
    for (uint32_t i = 0; i < processes_count / 2; i++) {
        struct process *away = other_than(bit(first) | bit(fresh) | nodes_apart());
        process_end(away, DEATH_KILL);
        away->is_apart = away->dials_old = true;
        revive(away);
    }
    struct process *old = joins_replace_machine(fresh);
    sides_cut();
    revive(old);
    write_apart_until(third, UINT64_C(1) << dice_below(dice, 7));
    sides_proceed(third);
    return (struct sides){first, fresh, third, old};
}

static struct sides sides_make(struct dice *dice)
{
    const struct sides sides = sides_part(dice);
    if (sides_write((uint32_t)dice_between(dice, 1, 12)) == 0) {
        world_fail("scenario: only one side pays");
    }
    return sides;
}

/* After a power cut, only logs have the new history. A corrupt node hears only the other side. */
void forks_split_corrupt(struct dice *dice)
{
    const struct sides sides = sides_part(dice);
    kill_one(sides.first);
    kill_one(sides.fresh);
    kill_one(sides.old);
    revive(sides.first);
    pass(3 * SECONDS);
    const uint64_t copies = sides.first->copies;
    stale_find(sides.first);
    wire_heal();
    pass(5 * SECONDS);
    if (sides.first->copies != copies) {
        world_fail("scenario: node %u takes the ledger of the abandoned history", sides.first->id);
    }
    revive(sides.fresh);
    apart_replace(sides.third);
    pay_one(leader_of(ALL));
}

/* The sides meet after a power cut. The other side refuses the new node, whose log is torn. */
void forks_split_torn(struct dice *dice)
{
    const struct sides sides = sides_make(dice);
    pass(2 * SECONDS);
    for (struct process *process = processes; process < sides.old; process++) {
        if (!process->is_apart) {
            process_end(process, DEATH_KILL);
            if (process == sides.fresh || dice_chance(dice, 50)) {
                tails_tear(process);
            }
            revive(process);
        }
    }
    wire_heal();
    pass(MEETING_S * SECONDS);
    if (sides_write(2) != 0) {
        world_fail("scenario: both sides acknowledge after a power cut");
    }
    process_end(sides.old, DEATH_KILL);
    while (nodes_apart() != 0) {
        apart_replace(other_than(~nodes_apart()));
    }
}

/* As sides_make, but the side that is cut off keeps its leader and writes nothing. */
static struct sides idle_sides_make(void)
{
    struct process *third = begin_without_snapshots();
    struct process *first = other_than(bit(third));
    struct process *fresh = other_than(bit(third) | bit(first));
    pay_one(third);
    clients_finish();
    pass(WAIT_S * SECONDS); /* until the holds have expired */
    struct process *old = joins_replace_machine(fresh);
    only_among(ALL & ~bit(fresh));
    pair_cut(first, old, true);
    pass(3 * SECONDS);
    third->dials_old = true;
    wire_process_up(third);
    revive(old);
    pass(3 * SECONDS);
    third->is_apart = true;
    sides_cut();
    sides_proceed(third);
    return (struct sides){first, fresh, third, old};
}

/*
 * The first node finds the third left behind, and its machine is suspended. The third only lagged,
 * and commits a payment with the new node, which loses it. The old finding must not end the wait.
 */
void forks_stale_witness(struct dice *dice)
{
    const struct sides sides = idle_sides_make();
    pass(2 * SECONDS);
    pair_cut(sides.first, sides.third, false);
    for (uint32_t turn = 0; !fence_is_left_behind(sides.first->node, sides.third->raft_id);
         turn++) {
        if (turn == WAIT_S * TURNS_PER_S) {
            world_fail("scenario: node %u is never left behind", sides.third->id);
        }
        pass(TURN_MS * MILLISECONDS);
    }
    pass(dice_below(dice, 1000) * MILLISECONDS);
    process_sleep(sides.first, 3 * SECONDS * WAIT_S);
    process_end(sides.old, DEATH_KILL);
    stop_cleanly(sides.third);
    sides.third->is_apart = sides.third->dials_old = false;
    only_among(ALL & ~bit(sides.first));
    revive(sides.third);
    pass(MEETING_S * SECONDS);
    pay_one(leader_of(ALL & ~bit(sides.first)));
    const uint64_t written = ledger_written(sides.fresh->node->ledger).index;
    kill_one(sides.third);
    kill_one(sides.fresh);
    disk_cut(&sides.fresh->disk, written);
    sides.fresh->rotten = true;
    tails_tear(sides.fresh);
    wire_heal();
    revive(sides.fresh);
    pass(3 * SECONDS);
    process_resume(sides.first);
    pass(MEETING_S * SECONDS);
    if (process_leader() != NULL) {
        world_fail("scenario: an old finding ends the wait for node %u", sides.third->id);
    }
    revive(sides.third);
    pay_one(leader_of(ALL));
}

/* A leader of the abandoned side in the era of `proceed` would make the wrong side give way. */
static void eras_watch(uint32_t seconds)
{
    const uint64_t end_ns = world.now_ns + seconds * SECONDS;
    while (world.now_ns < end_ns && world_step()) {
        for (const struct process *one = processes; one <= &processes[processes_count]; one++) {
            if (one->is_apart && process_serves(one) &&
                consensus_role(one->consensus) == ROLE_LEADER &&
                consensus_era(consensus_term(one->consensus)) != 0) {
                world_fail("scenario: node %u leads the abandoned side in a later era", one->id);
            }
        }
    }
}

/*
 * The side that ran `proceed` loses a disk, and so its quorum. The new disk fits both histories,
 * and must not carry a term across. Either it hears both sides, or they hear each other.
 */
void forks_split_new_disk(struct dice *dice)
{
    const struct sides sides = sides_make(dice);
    struct process *empty = other_than(nodes_apart() | bit(sides.first) | bit(sides.fresh));
    pass(2 * SECONDS);
    joins_replace(empty);
    pass(4 * SECONDS);
    stop_cleanly(empty);
    empty->disk.term = sides.first->disk.term; /* as after a vote in a failed election */
    revive(empty);
    pass(2 * SECONDS);
    const bool hears_both = dice_chance(dice, 50);
    for (const struct process *one = processes; one <= sides.old; one++) {
        pair_cut(empty, one, !hears_both && !one->is_apart);
        pair_cut(sides.first, one, hears_both ? one->is_apart : one == empty);
    }
    eras_watch(WAIT_S);
    wire_heal();
    process_end(sides.third, DEATH_KILL); /* as the status says */
    sides_proceed(sides.third);
    revive(sides.third);
    if (sides_write(MEETING_S) != 0) {
        world_fail("scenario: both sides acknowledge after a second `proceed`");
    }
    process_end(sides.old, DEATH_KILL);
    while (nodes_apart() != 0) {
        apart_replace(other_than(~nodes_apart()));
    }
}

/* The earlier voters only lag. They return while the side that ran `proceed` has no quorum. */
void forks_split_lagging(struct dice *dice)
{
    const struct sides sides = idle_sides_make();
    pass(2 * SECONDS);
    stop_cleanly(sides.fresh);
    stop_cleanly(sides.third);
    stop_cleanly(sides.old);
    pass(dice_between(dice, 2000, 3000) * MILLISECONDS);
    wire_heal();
    revive(sides.third);
    revive(sides.old);
    eras_watch(2);
    process_end(sides.old, DEATH_KILL);
    revive(sides.fresh);
    apart_replace(sides.third);
    pay_one(leader_of(ALL));
}

/* Any of the links between the sides heal. */
void forks_split_site(struct dice *dice)
{
    const struct sides sides = sides_make(dice);
    struct process *first = sides.first;
    struct process *fresh = sides.fresh;
    struct process *third = sides.third;
    struct process *old = sides.old;
    if (dice_chance(dice, 20)) {
        restart_beside(first, old);
    }
    if (dice_chance(dice, 50)) {
        process_enter(process_leader(), lead_give, process_leader());
        pass(2 * SECONDS);
    }
    const uint64_t healed = dice_between(dice, 1, 7);
    const bool seems_to_lag = dice_chance(dice, 50);
    while (seems_to_lag && first->disk.first < 2 * disk_last(&third->disk)) {
        pay_one(first);
    }
    pair_cut(old, third, dice_chance(dice, 40)); /* then they have no leader when the sides meet */
    pass(2 * SECONDS);
    pair_cut(first, third, (healed & 1) == 0);
    pair_cut(first, old, (healed & 2) == 0);
    pair_cut(fresh, third, (healed & 4) == 0);
    pay_for(first, 1);
    pair_cut(old, third, false);
    const uint32_t idle_s = (uint32_t)dice_below(dice, 2) * (MEETING_S - 1);
    pay_for(first, idle_s);
    (void)sides_write(MEETING_S - 1 - idle_s);
    if (sides_write(2) != 0) {
        world_fail("scenario: both sides acknowledge %d s after they met", MEETING_S);
    }
    wire_heal();
    revive(old); /* as Kubernetes does after any exit */
    revive(third);
    if (sides_write(MEETING_S) != 0) {
        world_fail("scenario: both sides acknowledge after a restart");
    }
    process_end(old, DEATH_KILL);
    apart_replace(third);
}
