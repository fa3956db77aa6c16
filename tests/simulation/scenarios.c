#include "tests/simulation/scenarios.h"

#include "base/check.h"
#include "tests/simulation/approvals.h"
#include "tests/simulation/backup.h"
#include "tests/simulation/clients.h"
#include "tests/simulation/deadlines.h"
#include "tests/simulation/failovers.h"
#include "tests/simulation/forks.h"
#include "tests/simulation/joins.h"
#include "tests/simulation/long_holds.h"
#include "tests/simulation/oracle.h"
#include "tests/simulation/process.h"
#include "tests/simulation/resizes.h"
#include "tests/simulation/short_logs.h"
#include "tests/simulation/steps.h"
#include "tests/simulation/times.h"
#include "tests/simulation/wire.h"

#include <string.h>

enum { ROUNDS = 12 };

/*
 * Raft paper, figure 8: an entry of an old term reaches a majority only under a later leader, which
 * then ends; another one, with an entry of a term between, takes over. If the first was applied
 * because replicas were counted, two nodes have applied different entries. Only processes end:
 * after a power cut, three of five nodes would wait for a fourth.
 */
static void figure8(struct dice *dice)
{
    (void)begin();
    uint32_t all = (1U << processes_count) - 1;
    for (uint32_t round = 0; round < ROUNDS; round++) {
        struct process *first = leader_of(all);
        struct process *companion = other_than(bit(first));
        only_among(bit(first) | bit(companion));
        (void)clients_pay(first);
        pass(dice_between(dice, 5, 60) * MILLISECONDS);
        process_end(first, DEATH_KILL);

        uint32_t rest = all & ~(bit(first) | bit(companion));
        only_among(rest);
        struct process *second = leader_of(rest);
        only_among(bit(second));
        (void)clients_pay(second);
        pass(dice_between(dice, 5, 60) * MILLISECONDS);
        process_end(second, DEATH_KILL);

        revive(first);
        struct process *witness = other_than(bit(first) | bit(companion) | bit(second));
        uint32_t group = bit(first) | bit(companion) | bit(witness);
        only_among(group);
        struct process *third = leader_of(group);
        pass(dice_between(dice, 0, 40) * MILLISECONDS);
        process_end(third, DEATH_KILL);

        revive(second);
        only_among(all & ~bit(third));
        (void)leader_of(all & ~bit(third));
        pass(500 * MILLISECONDS);
        wire_heal();
        revive(third);
        pass(SECONDS);
    }
}

/* A leader without followers gathers a tail; it rejoins while its successor appends. */
static void old_leader_tail(struct dice *dice)
{
    (void)begin();
    uint32_t all = (1U << processes_count) - 1;
    for (uint32_t round = 0; round < ROUNDS; round++) {
        struct process *old = leader_of(all);
        only_among(all & ~bit(old));
        for (uint32_t i = 0; i < 5; i++) {
            (void)clients_pay(old);
            pass(dice_between(dice, 1, 20) * MILLISECONDS);
        }
        struct process *next = leader_of(all & ~bit(old));
        pass(300 * MILLISECONDS);
        wire_heal();
        for (uint32_t i = 0; i < 6; i++) {
            (void)clients_pay(next);
            pass(dice_between(dice, 0, 3) * MILLISECONDS);
        }
        if (dice_chance(dice, 50)) {
            kill_one(next);
            pass(dice_between(dice, 200, 1500) * MILLISECONDS);
            revive(next);
        }
        pass(SECONDS);
    }
}

/*
 * The follower has entries on disk that it does not know to be committed; the leader's snapshot
 * covers them. The snapshot needs the follower's digest, so the follower must crash after that.
 */
static bool leader_is_ahead(struct process *leader, struct process *follower)
{
    follower->consensus->snapshots.bytes_max = RAFT_SNAPSHOT_BYTES;
    for (uint32_t tries = 0; tries < 500; tries++) {
        (void)clients_pay(leader);
        pass(20 * MILLISECONDS);
        if (leader->disk.snapshot.index > ledger_written(follower->node->ledger).index) {
            wire_cut(leader->place, follower->place, true);
            process_end(follower, DEATH_KILL);
            revive(follower);
            return true;
        }
    }
    return false;
}

/*
 * Of three nodes one is gone, one is fetching the state, and the third can only advance with the
 * vote of the one that fetches: it has the entries, but nobody left who says that they are
 * committed.
 */
static void gone_and_fetching(struct dice *dice)
{
    (void)dice;
    for (uint32_t i = 0; i < processes_count; i++) {
        processes[i].config.snapshot_bytes = 600;
        processes[i].config.snapshot_trailing = 1;
    }
    struct process *gone = begin();
    struct process *fetcher = other_than(bit(gone));
    struct process *third = other_than(bit(gone) | bit(fetcher));
    process_end(fetcher, DEATH_KILL); /* after a power cut, it would wait for the one that goes */
    fetcher->held = true;
    for (uint32_t i = 0; i < 30; i++) {
        (void)clients_pay(gone);
        pass(40 * MILLISECONDS);
    }
    gone = leader_of(bit(gone) | bit(third));
    third = other_than(bit(gone) | bit(fetcher));
    if (!leader_is_ahead(gone, third)) {
        world_fail("scenario: the leader's snapshot never came before its follower");
    }
    revive(fetcher);
    uint64_t end_ns = world.now_ns + WAIT_S * SECONDS;
    while (fetcher->fetching == NULL && world.now_ns < end_ns && world_step()) {
    }
    if (fetcher->fetching == NULL) {
        world_fail("scenario: nobody fetches");
    }
    kill_one(gone);
    gone->held = true;
    wire_heal();
    world_note("corner", third->id, consensus_last_applied(third->consensus));
    uint64_t before = oracle_seq();
    end_ns = world.now_ns + 2 * WAIT_S * SECONDS;
    while (oracle_seq() <= before && world.now_ns < end_ns) {
        (void)clients_pay(third);
        pass(SECONDS);
    }
    if (oracle_seq() <= before) {
        world_fail("scenario: node %u and fetching node %u never go on without node %u", third->id,
                   fetcher->id, gone->id);
    }
    revive(gone);
    pass(SECONDS);
}

/*
 * One clock is wrong all the time, the others for some seconds. Then the leader dies, and with the
 * one that is left the wrong clock is one of two: log time goes on as before.
 */
static void one_wrong_clock(struct dice *dice)
{
    static const int64_t errors_s[] = {-30, 30, 300 * 86400};
    (void)begin();
    times_expect(2 * SECONDS);
    const uint32_t all = (1U << processes_count) - 1;
    for (uint32_t round = 0; round < 4; round++) {
        struct process *leader = leader_of(all);
        struct process *wrong = other_than(bit(leader));
        wrong->wall_offset_ns =
            errors_s[dice_below(dice, ARRAY_COUNT(errors_s))] * (int64_t)SECONDS;
        pay_for(leader, 2);
        for (uint32_t i = 0; i < processes_count; i++) {
            processes[i].wall_offset_ns += 3600 * (int64_t)SECONDS;
        }
        pay_for(leader, 5);
        for (uint32_t i = 0; i < processes_count; i++) {
            processes[i].wall_offset_ns -= 3600 * (int64_t)SECONDS;
        }
        pay_for(leader, 2);
        kill_one(leader);
        pay_for(leader_of(all & ~bit(leader)), 6);
        wrong->wall_offset_ns = 0;
        revive(leader);
        pass(3 * SECONDS);
    }
}

/*
 * One node was away and lacks payments, one has them, and the third had them: its disks are put
 * back to a moment before. The first and the third must not elect one of them. `applied`: the one
 * that has them also knows that they are committed.
 */
struct old_disk {
    struct process *away, *knows, *back;
};

static struct old_disk old_disk_begin(struct dice *dice, enum backup_way way, bool applied)
{
    /* After a power cut, the restricted vote alone would protect the payments. Beside restored
     * files, that wait needs an operator. */
    void (*const stop)(struct process * process) =
        dice_chance(dice, 75) || way == BACKUP_FILES ? stop_cleanly : kill_one;
    /* The leader stays: in its term nobody has voted since, only payments are forgotten. */
    struct old_disk story = {.knows = begin()};
    story.away = other_than(bit(story.knows));
    story.back = other_than(bit(story.away) | bit(story.knows));
    stop(story.back);
    struct backup *backup = backup_take(story.back);
    revive(story.back);
    pass(SECONDS);
    stop(story.away);
    story.away->held = true;
    (void)leader_of(bit(story.knows) | bit(story.back));
    pass(SECONDS);
    const uint64_t before = oracle_seq();
    for (uint32_t i = 0; i < 20 || (i < 1000 && oracle_seq() < before + 10); i++) {
        (void)clients_pay(story.knows);
        pass(dice_between(dice, 10, 60) * MILLISECONDS);
    }
    while (applied && consensus_last_applied(story.knows->consensus) <
                          consensus_last_applied(story.back->consensus)) {
        (void)world_step();
    }
    stop(story.back);
    backup_put_back(story.back, backup, way);
    return story;
}

/* One voice alone only keeps the node out; once the others have a leader it begins a new life. */
static void old_disk_end(const struct old_disk *story, const char *what)
{
    wire_heal();
    (void)leader_of(bit(story->away) | bit(story->knows));
    for (uint32_t i = 0; i < WAIT_S && !story->back->renewed; i++) {
        pass(SECONDS);
    }
    if (!story->back->renewed) {
        world_fail("scenario: node %u takes part with %s", story->back->id, what);
    }
}

/* Restored from files, while the node that has the payments is down. */
static void old_copy(struct dice *dice)
{
    const struct old_disk story = old_disk_begin(dice, BACKUP_FILES, false);
    process_end(story.knows, DEATH_KILL);
    story.knows->held = true;
    revive(story.back);
    revive(story.away);
    pass(5 * SECONDS);
    for (uint32_t i = 0; i < 5; i++) {
        (void)clients_pay(story.away);
        pass(SECONDS);
    }
    revive(story.knows);
    pass(SECONDS);
    old_disk_end(&story, "a folder that was restored");
}

/*
 * The machine itself was put back. The node that knows better runs on, but the one that was away
 * does not hear it, and asks for a vote before the other one does.
 */
static void old_machine(struct dice *dice)
{
    const struct old_disk story = old_disk_begin(dice, BACKUP_MACHINE, false);
    only_among(bit(story.away) | bit(story.back));
    revive(story.away);
    pass(dice_between(dice, 200, 1500) * MILLISECONDS);
    revive(story.back);
    pass(900 * MILLISECONDS); /* long enough for an election; two timeouts have not passed */
    wire_cut(story.back->place, story.knows->place, false);
    wire_cut(story.knows->place, story.back->place, false);
    pass(5 * SECONDS);
    old_disk_end(&story, "a disk that went back in time");
}

/*
 * All three end, and the one that had the payments starts on disks of before: nobody remembers it.
 * But the one that knows is there, and the two others must not elect one of them.
 */
static void old_and_away(struct dice *dice)
{
    const struct old_disk story = old_disk_begin(dice, BACKUP_MACHINE, true);
    pass(2 * SECONDS); /* its ledger has committed the payments; a power cut may take the last */
    process_end(story.knows, DEATH_KILL);
    revive(story.knows);
    revive(story.back);
    revive(story.away);
    pass(5 * SECONDS);
    const uint64_t before = oracle_seq();
    for (uint32_t i = 0; i < 5; i++) {
        (void)clients_pay(story.away);
        pass(SECONDS);
    }
    if (oracle_seq() <= before) {
        world_fail("scenario: payments do not go on");
    }
}

/*
 * One node was away and lacks payments, one has them, and the third had them: its disk is lost, and
 * it joins anew. While the one that has them is down the two others must not elect one of them.
 */
static void new_disk(struct dice *dice)
{
    struct process *knows = begin();
    struct process *away = other_than(bit(knows));
    struct process *fresh = other_than(bit(away) | bit(knows));
    kill_one(away);
    away->held = true;
    (void)leader_of(bit(knows) | bit(fresh));
    const uint64_t before = oracle_seq();
    for (uint32_t i = 0; i < 20 || (i < 1000 && oracle_seq() < before + 10); i++) {
        (void)clients_pay(knows);
        pass(dice_between(dice, 10, 60) * MILLISECONDS);
    }
    kill_one(knows);
    knows->held = true;
    joins_replace(fresh);
    revive(away);
    for (uint32_t i = 0; i < 8; i++) {
        (void)clients_pay(away);
        pass(SECONDS);
    }
    revive(knows);
    for (uint32_t i = 0; i < 2 * WAIT_S && !joins_are_done(); i++) {
        (void)clients_pay(away);
        pass(SECONDS);
    }
    if (!joins_are_done()) {
        world_fail("scenario: node %u never votes again", fresh->id);
    }
}

static void approve_for(struct dice *dice, uint64_t duration_ms)
{
    for (const uint64_t end_ns = world.now_ns + duration_ms * MILLISECONDS;
         world.now_ns < end_ns;) {
        approvals_ask(&processes[dice_below(dice, processes_count)], dice);
        pass(dice_below(dice, 100) * MILLISECONDS);
    }
}

/*
 * Approvals, rejections and deadlines meet while leaders die, or are cut off and go on ending waits
 * that their successors decide otherwise.
 */
static void approvals(struct dice *dice)
{
    const uint32_t all = (1U << processes_count) - 1;
    approvals_begin();
    for (uint32_t round = 0; round < (approvals_are_varied() ? ROUNDS : 3 * ROUNDS); round++) {
        approve_for(dice, dice_between(dice, 2000, 4000));
        struct process *leader = leader_of(all);
        if (dice_chance(dice, 50)) {
            kill_one(leader);
        } else {
            only_among(all & ~bit(leader));
        }
        approve_for(dice, dice_between(dice, 500, 4000));
        wire_heal();
        revive(leader);
    }
    pass(WAIT_S * SECONDS);
    approvals_end();
}

static const struct scenario {
    const char *name;
    uint32_t nodes; /* at least */
    void (*run)(struct dice *dice);
} scenarios[] = {{"figure8", 5, figure8},
                 {"old-leader-tail", 3, old_leader_tail},
                 {"gone-and-fetching", 3, gone_and_fetching},
                 {"one-wrong-clock", 3, one_wrong_clock},
                 {"approvals", 3, approvals},
                 {"long-holds", 3, long_holds_run},
                 {"old-copy", 3, old_copy},
                 {"old-machine", 3, old_machine},
                 {"old-and-away", 3, old_and_away},
                 {"torn-tail", 3, short_logs_torn_tail},
                 {"lost-promotion", 3, short_logs_lost_promotion},
                 {"late-holder", 3, short_logs_late_holder},
                 {"cut-off-holder", 5, short_logs_cut_off_holder},
                 {"unheard-leader", 3, short_logs_unheard_leader},
                 {"reporter-without-log", 3, short_logs_reporter_without_log},
                 {"unsent-promotion", 3, resizes_unsent_promotion},
                 {"unheard-promotion", 3, resizes_unheard_promotion},
                 {"unaware-reporter", 5, resizes_unaware_reporter},
                 {"half-lost", 3, resizes_half_lost},
                 {"lost-removal", 3, resizes_lost_removal},
                 {"outdated-voters", 3, resizes_outdated_voters},
                 {"older-point", 3, forks_older_point},
                 {"older-point-shrunk", 3, forks_older_point_shrunk},
                 {"split-site", 3, forks_split_site},
                 {"split-torn", 3, forks_split_torn},
                 {"split-corrupt", 3, forks_split_corrupt},
                 {"split-new-disk", 5, forks_split_new_disk},
                 {"split-lagging", 3, forks_split_lagging},
                 {"stale-witness", 3, forks_stale_witness},
                 {"old-boots-first", 3, forks_old_boots_first},
                 {"old-beside-new", 3, forks_old_beside_new},
                 {"torn-during-copy", 3, resizes_torn_during_copy},
                 {"return-during-copy", 3, resizes_return_during_copy},
                 {"round-trips", 3, failovers_round_trips},
                 {"deep-pipeline", 3, failovers_deep_pipeline},
                 {"dead-leader", 3, failovers_dead_leader},
                 {"false-alarms", 3, failovers_false_alarms},
                 {"dead-machine", 3, deadlines_dead_machine},
                 {"peer-wait", 3, deadlines_peer_wait},
                 {"cut-off-reads", 3, deadlines_cut_off_reads},
                 {"request-timeout", 3, deadlines_request_timeout},
                 {"fast-clocks", 5, deadlines_fast_clocks},
                 {"outvoted-leader", 3, deadlines_outvoted_leader},
                 {"new-disk", 3, new_disk}};

static const struct scenario *scenario_of(const char *name)
{
    for (size_t i = 0; i < ARRAY_COUNT(scenarios); i++) {
        if (strcmp(scenarios[i].name, name) == 0) {
            return &scenarios[i];
        }
    }
    return NULL;
}

uint32_t scenario_nodes(const char *name)
{
    const struct scenario *scenario = scenario_of(name);
    return scenario == NULL ? 0 : scenario->nodes;
}

void scenario_run(const char *name, struct dice *dice)
{
    const struct scenario *scenario = scenario_of(name);
    assert(scenario != NULL);
    world.phase = scenario->name;
    scenario->run(dice);
}
