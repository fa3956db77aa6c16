#include "tests/simulation/deadlines.h"

#include "tests/simulation/door.h"
#include "tests/simulation/stale.h"
#include "tests/simulation/steps.h"
#include "tests/simulation/times.h"

#include <stdio.h>
#include <string.h>

enum { TURN_MS = 20 };

static const struct sender NOBODY = {0};
static const struct sender ADMIN = {.user = 1, .key = 1};

static struct process *begin_with_defaults(void)
{
    for (uint32_t i = 0; i < processes_count; i++) {
        struct config *config = &processes[i].config;
        config->heartbeat_ms = RAFT_HEARTBEAT_MS;
        config->election_timeout_ms = RAFT_ELECTION_TIMEOUT_MS;
        config->request_timeout_ms = REQUEST_TIMEOUT_MS;
    }
    pay_for(begin_without_snapshots(), 2);
    return leader_of(ALL);
}

static void clients_stop(void)
{
    clients_finish();
    for (uint32_t waited_s = 0; !clients_done(); waited_s++) {
        if (waited_s == WAIT_S) {
            world_fail("scenario: the clients do not finish");
        }
        pass(SECONDS);
    }
}

static uint64_t ms_since(uint64_t from_ns)
{
    return (world.now_ns - from_ns) / MILLISECONDS;
}

static void time_require(const char *what, uint64_t from_ns, uint64_t least_ms, uint64_t most_ms)
{
    const uint64_t took_ms = ms_since(from_ns);
    world_note("deadline-ms", took_ms, most_ms);
    if (took_ms < least_ms || took_ms > most_ms) {
        world_fail("deadline: %s is too %s: %llu ms", what, took_ms < least_ms ? "short" : "long",
                   (unsigned long long)took_ms);
    }
}

/* Runs until a leader in the group has committed a new payment, or for just over `limit_ms`. */
static void payment_await(uint32_t group, uint64_t limit_ms)
{
    const uint64_t from_ns = world.now_ns;
    uint64_t number = 0;
    while (ms_since(from_ns) <= limit_ms && (number == 0 || oracle_payment(number) == NULL)) {
        struct process *leader = process_leader();
        if (leader != NULL && (bit(leader) & group) != 0) {
            number = clients_pay(leader);
        }
        pass(TURN_MS * MILLISECONDS);
    }
}

static void pause_require(const char *what, uint32_t group, uint64_t least_ms, uint64_t most_ms)
{
    const uint64_t from_ns = world.now_ns;
    payment_await(group, most_ms);
    time_require(what, from_ns, least_ms, most_ms);
}

void deadlines_dead_machine(struct dice *dice)
{
    struct process *leader = begin_with_defaults();
    pass(dice_below(dice, 1000) * MILLISECONDS);
    only_among(ALL & ~bit(leader)); /* so that no connection is refused */
    kill_one(leader);
    pause_require("the pause after a machine failure", ALL, 750, 2000);
    wire_heal();
}

/* Restarts the leader while just too many nodes are absent to rule out lost entries. */
static void leader_restart(enum death death)
{
    for (uint32_t i = 0; i < processes_count; i++) {
        revive(&processes[i]);
    }
    pay_for(leader_of(ALL), 3);
    struct process *leader = leader_of(ALL);
    for (uint32_t i = 1; i <= processes_count / 2; i++) {
        stop_cleanly(&processes[(leader->place + i) % processes_count]);
    }
    pay_one(leader);
    clients_stop();
    process_end(leader, death);
    revive(leader);
}

void deadlines_peer_wait(struct dice *dice)
{
    enum { START_AND_ELECTION_MS = 4000 };
    (void)dice;
    (void)begin_with_defaults();
    leader_restart(DEATH_KILL);
    pause_require("the wait after a kill", ALL, 1600, 1600 + START_AND_ELECTION_MS);
    for (uint32_t i = 0; i < processes_count; i++) {
        processes[i].config.peer_wait_seconds = 60;
    }
    leader_restart(DEATH_POWER);
    pause_require("the wait after a power cut", ALL, 60000, 60000 + START_AND_ELECTION_MS);
    for (uint32_t i = 0; i < processes_count; i++) {
        processes[i].config.peer_wait_seconds = RAFT_PEER_WAIT_SECONDS;
    }
    leader_restart(DEATH_POWER);
    pass(180 * SECONDS);
    if (process_leader() != NULL) {
        world_fail("deadline: the wait ends although peer_wait_seconds is 0");
    }
    for (uint32_t i = 0; i < processes_count; i++) {
        revive(&processes[i]);
    }
    pay_for(leader_of(ALL), 2);
}

static void reply_require(const char *what, const char *reply, const char *wanted)
{
    if (strstr(reply, wanted) == NULL) {
        world_fail("deadline: %s lacks %s: %s", what, wanted, reply);
    }
}

static const char *admin_create(struct process *leader)
{
    char params[160];
    (void)snprintf(params, sizeof(params),
                   "{\"id\":\"%s\",\"role\":\"admin\",\"fingerprint\":\"%064d\"}",
                   model_user_name(0), 1);
    return door_call(leader, NOBODY, "user.create", params);
}

static void reads_require(const char *what, uint32_t group, const char *wanted)
{
    static const char *const reads[][2] = {{"ledger.info", "{\"stale\":true}"},
                                           {"currency.list", "{\"min_seq\":1}"},
                                           {"event.list", "{\"stale\":true,\"limit\":1}"}};
    for (uint32_t i = 0; i < processes_count; i++) {
        for (size_t j = 0; j < ARRAY_COUNT(reads) && (group >> i & 1) != 0; j++) {
            reply_require(what, door_call(&processes[i], ADMIN, reads[j][0], reads[j][1]), wanted);
        }
    }
}

static void reads_end_require(uint32_t group)
{
    const uint64_t end_ns = world.now_ns + 10 * SECONDS;
    pass(9500 * MILLISECONDS);
    reads_require("a read before 10 s without a quorum", group, "\"result\"");
    pass(end_ns - world.now_ns);
    reads_require("a read after 10 s without a quorum", group, "\"no_leader\"");
}

/* Cuts off the largest minority that includes this node. Its nodes still reach each other. */
static uint32_t minority_cut(const struct process *process)
{
    const uint32_t group = bit(process) | (processes_count > 3 ? bit(other_than(bit(process))) : 0);
    for (uint32_t i = 0; i < processes_count; i++) {
        for (uint32_t j = 0; j < processes_count; j++) {
            wire_cut(i, j, (group >> i & 1) != (group >> j & 1));
        }
    }
    return group;
}

static void partition_heal(void)
{
    wire_heal();
    pass(4 * SECONDS);
    reads_require("a read with a quorum", ALL, "\"result\"");
}

static void access_set(const char *params)
{
    reply_require("access.set", door_call(leader_of(ALL), ADMIN, "access.set", params),
                  "\"result\"");
    pass(SECONDS);
}

void deadlines_cut_off_reads(struct dice *dice)
{
    struct process *leader = begin_with_defaults();
    clients_stop();
    reply_require("user.create", admin_create(leader), "\"result\"");
    access_set("{\"closed\":true}");
    pass(dice_below(dice, 1000) * MILLISECONDS);
    reads_end_require(minority_cut(leader));
    partition_heal();
    struct process *follower = other_than(bit(leader_of(ALL)));
    reads_end_require(minority_cut(follower));
    process_end(follower, DEATH_KILL);
    revive(follower);
    reads_end_require(bit(follower));
    partition_heal();
    access_set("{\"closed\":false}");
    const uint32_t group = minority_cut(follower);
    pass(13 * SECONDS);
    reads_require("a read that needs no key", group, "\"result\"");
    partition_heal();
}

void deadlines_request_timeout(struct dice *dice)
{
    struct process *leader = begin_with_defaults();
    clients_stop();
    uint64_t from_ns = world.now_ns;
    reply_require("a read of the future",
                  door_call(&processes[dice_below(dice, processes_count)], NOBODY, "ledger.info",
                            "{\"min_seq\":1000000}"),
                  "\"read_timeout\"");
    time_require("the timeout of a read", from_ns, 5000, 5200);
    /* A leader that steps down would respond earlier. */
    raft_set_election_timeout(leader->consensus->raft, 100 * RAFT_ELECTION_TIMEOUT_MS);
    only_among(0);
    from_ns = world.now_ns;
    reply_require("a write without a quorum", admin_create(leader), "\"unknown\"");
    time_require("the timeout of a write", from_ns, 5000, 5200);
    raft_set_election_timeout(leader->consensus->raft, RAFT_ELECTION_TIMEOUT_MS);
    wire_heal();
}

/* times_look() checks each entry. */
void deadlines_fast_clocks(struct dice *dice)
{
    struct process *leader = begin_with_defaults();
    times_expect(2 * SECONDS);
    stop_cleanly(&processes[(leader->place + 3) % processes_count]);
    stop_cleanly(&processes[(leader->place + 4) % processes_count]);
    const uint64_t first = leader->place + dice_below(dice, 2);
    for (int64_t ahead_ms = 900; ahead_ms <= 1200; ahead_ms += 300) {
        processes[first % processes_count].wall_offset_ns = ahead_ms * 1000000;
        processes[(first + 1) % processes_count].wall_offset_ns = ahead_ms * 1000000;
        pay_for(leader, 12);
    }
    times_expect(0); /* the partitions that end a run delay entries */
}

void deadlines_outvoted_leader(struct dice *dice)
{
    (void)dice;
    if (!stale_begun()) {
        world_fail("scenario: it needs --stale-rows");
    }
    stale_aim_at_leaders();
    (void)begin_with_defaults();
    for (uint64_t pay_ns = 0; !stale_has_diverged(); (void)world_step()) {
        if (world.now_ns > 300 * SECONDS) {
            world_fail("scenario: no leader decides wrongly");
        }
        if (world.now_ns >= pay_ns && process_leader() != NULL) {
            (void)clients_pay(process_leader());
            pay_ns = world.now_ns + TURN_MS * MILLISECONDS;
        }
    }
    const struct process *faulty = process_leader();
    const uint64_t elections = oracle_figures().elections;
    if (faulty == NULL || !stale_is(faulty)) {
        world_fail("scenario: the faulty node does not lead");
    }
    pause_require("the pause after a wrong decision", ALL & ~bit(faulty), 0, 2000);
    stale_end();
    if (oracle_figures().elections > elections + 1) {
        world_fail("deadline: outvoting a leader takes more than one election");
    }
}
