#include "tests/simulation/failovers.h"

#include "node/apply/ledger_internal.h"
#include "tests/simulation/clients.h"
#include "tests/simulation/oracle.h"
#include "tests/simulation/wire.h"

enum {
    ROUNDS = 6,
    WAIT_S = 20,
    TRIP_MS = 30,
    WORK_MS = 12, /* of simulated threads and disks, for one payment */
    PAUSE_MS_MAX = 400,
    DEEP_ENTRIES = 12
};

static void pass(uint64_t duration_ns)
{
    const uint64_t end_ns = world.now_ns + duration_ns;
    while (world.now_ns < end_ns && world_step()) {
    }
}

static struct process *working_leader(void)
{
    for (uint32_t i = 0; i < 10 * WAIT_S; i++) {
        struct process *leader = process_leader();
        if (leader != NULL && leader->node->epoch_runs) {
            return leader;
        }
        pass(100 * MILLISECONDS);
    }
    world_fail("scenario: nobody leads");
}

static struct process *other_than(const struct process *process, struct dice *dice)
{
    const uint64_t step = dice_between(dice, 1, processes_count - 1);
    return &processes[(process->place + step) % processes_count];
}

/* A cluster with the default timers, and clients that seldom act by themselves. */
static void begin(uint64_t trip_ms, uint64_t pause_us)
{
    for (uint32_t i = 0; i < processes_count; i++) {
        processes[i].config.heartbeat_ms = RAFT_HEARTBEAT_MS;
        processes[i].config.election_timeout_ms = RAFT_ELECTION_TIMEOUT_MS;
        processes[i].config.snapshot_bytes = RAFT_SNAPSHOT_BYTES;
        processes[i].config.confirm_results = processes_count <= 3; /* five take two round trips */
    }
    wire_weather.delay_us += trip_ms * 1000 / 2;
    const struct clients_options options = {.pause_us = pause_us, .open_max = 24, .reads = 50};
    clients_begin(&options);
    pass(5 * SECONDS);
}

/* Returns the share of payments, in percent, that had a response within `limit_ms`. */
static uint64_t timely_percent(struct process *process, uint64_t gap_us, uint64_t limit_ms,
                               struct dice *dice)
{
    enum { PAYMENTS = 120 };
    uint64_t numbers[PAYMENTS];
    uint64_t due_ns[PAYMENTS];
    uint64_t next_ns = world.now_ns;
    uint32_t sent = 0;
    uint32_t timely = 0;
    for (uint32_t judged = 0; judged < PAYMENTS; (void)world_step()) {
        if (sent < PAYMENTS && world.now_ns >= next_ns) {
            numbers[sent] = clients_pay(process);
            due_ns[sent++] = world.now_ns + limit_ms * MILLISECONDS;
            next_ns = world.now_ns + dice_below(dice, 2 * gap_us) * MICROSECONDS;
        }
        for (; judged < sent && world.now_ns >= due_ns[judged]; judged++) {
            timely += clients_has_response(numbers[judged]) ? 1 : 0;
        }
    }
    return 100 * timely / PAYMENTS;
}

static void check_silent_follower(struct process *leader, struct process *follower)
{
    process_pause(follower, 200 * MILLISECONDS);
    for (uint32_t i = 0; i < 10; i++) {
        (void)clients_pay(leader);
        pass(15 * MILLISECONDS);
    }
    const struct consensus *consensus = leader->consensus;
    if (!flow_has_sent(&consensus->flow, follower->raft_id, consensus_term(consensus),
                       consensus_last_index(consensus))) {
        world_fail("scenario: node %u gets no entries after a short silence", follower->id);
    }
}

void failovers_round_trips(struct dice *dice)
{
    static const uint64_t gaps_us[] = {1000, 10000, 40000};
    begin(TRIP_MS, 10 * SECONDS / MICROSECONDS);
    struct process *leader = working_leader();
    for (uint32_t i = 0; i < 2 * ARRAY_COUNT(gaps_us); i++) {
        const uint64_t trips = 1 + i % 2;
        const uint64_t gap_us = gaps_us[i / 2];
        const uint64_t percent = timely_percent(trips == 1 ? leader : other_than(leader, dice),
                                                gap_us, trips * TRIP_MS + WORK_MS, dice);
        world_note("timely", gap_us, percent);
        if (percent < 75) {
            world_fail("scenario: only %llu %% of payments %llu us apart take %llu round trips",
                       (unsigned long long)percent, (unsigned long long)gap_us,
                       (unsigned long long)trips);
        }
    }
    check_silent_follower(leader, other_than(leader, dice));
}

static void fill_pipeline(struct process *leader, struct dice *dice)
{
    for (uint32_t i = 0; i < 200; i++) {
        (void)clients_pay(dice_chance(dice, 80) ? leader : other_than(leader, dice));
        pass(dice_between(dice, 200, 2000) * MICROSECONDS);
        if (i >= 40 && leader->node->ledger_thread->pipeline.in_flight >= DEEP_ENTRIES) {
            return;
        }
    }
    world_fail("scenario: node %u never has %d entries in flight", leader->id, DEEP_ENTRIES);
}

static void transfer_run(void *data)
{
    const struct process *leader = data;
    const enum status status = consensus_transfer(leader->consensus, 0);
    (void)status; /* without a target, the leader stays */
}

void failovers_deep_pipeline(struct dice *dice)
{
    begin(dice_between(dice, TRIP_MS, 80), 30000);
    for (uint32_t round = 0; round < ROUNDS; round++) {
        struct process *leader = working_leader();
        fill_pipeline(leader, dice);
        const uint64_t fault = dice_below(dice, 4);
        if (fault < 2) {
            process_end(leader, fault == 0 ? DEATH_KILL : DEATH_POWER);
        } else if (fault == 2) {
            world_after(0, leader, transfer_run, leader);
        }
        for (uint32_t i = 0; i < processes_count && fault == 3; i++) {
            wire_cut(leader->place, i, true);
            (void)clients_pay(leader);
            pass(dice_below(dice, 5) * MILLISECONDS);
        }
        pass(dice_between(dice, 20, 2500) * MILLISECONDS);
        wire_heal();
        process_start_after(leader, 0);
        pass(4 * SECONDS);
    }
}

void failovers_dead_leader(struct dice *dice)
{
    begin(dice_chance(dice, 50) ? 0 : TRIP_MS, 100000);
    for (uint32_t round = 0; round < ROUNDS; round++) {
        struct process *leader = working_leader();
        for (uint64_t i = dice_below(dice, 10); i > 0; i--) { /* so that the logs may differ */
            (void)clients_pay(leader);
            pass(dice_below(dice, 2000) * MICROSECONDS);
        }
        process_end(leader, DEATH_KILL);
        const uint64_t died_ns = world.now_ns;
        process_start_after(leader, (dice_chance(dice, 30) ? 5 : 1000) * MILLISECONDS);
        pass(10 * MILLISECONDS);
        const uint64_t number = clients_pay(other_than(leader, dice));
        while (oracle_payment(number) == NULL && world.now_ns < died_ns + WAIT_S * SECONDS) {
            (void)world_step();
        }
        const uint64_t pause_ms = (world.now_ns - died_ns) / MILLISECONDS;
        world_note("pause-ms", leader->id, pause_ms);
        if (pause_ms > PAUSE_MS_MAX) {
            world_fail("scenario: the death of node %u cost %llu ms", leader->id,
                       (unsigned long long)pause_ms);
        }
        pass(4 * SECONDS);
    }
}

static void report_run(void *data)
{
    const struct process *process = data;
    consensus_leader_gone(process->consensus, process->node->leader);
}

void failovers_false_alarms(struct dice *dice)
{
    begin(dice_below(dice, TRIP_MS), 100000);
    struct process *leader = working_leader();
    const uint64_t term = consensus_term(leader->consensus);
    for (uint32_t round = 0; round < 4 * ROUNDS; round++) {
        struct process *follower = other_than(leader, dice);
        if (round % 4 == 1) {
            world_after(0, follower, report_run, follower);
        }
        for (uint32_t i = 0; i < processes_count; i++) {
            if (i != leader->place && round % 4 != 3 && (i == follower->place || round % 4 == 2)) {
                wire_reset(leader->place, i);
            }
        }
        if (round % 4 >= 2) {
            process_pause(leader, dice_between(dice, 100, 500) * MILLISECONDS);
        }
        pass(1500 * MILLISECONDS);
        if (process_leader() != leader || consensus_term(leader->consensus) != term) {
            world_fail("scenario: round %u caused an election", round);
        }
    }
}
