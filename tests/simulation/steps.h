/* The steps that scenarios are made of. A group is a set of processes, with one bit for each. */
#ifndef TESTS_SIMULATION_STEPS_H
#define TESTS_SIMULATION_STEPS_H

#include "node/recovery/recovery.h"
#include "tests/simulation/clients.h"
#include "tests/simulation/oracle.h"
#include "tests/simulation/process.h"
#include "tests/simulation/wire.h"

enum { WAIT_S = 20, ALL = 0xff };

static inline void pass(uint64_t duration_ns)
{
    uint64_t end_ns = world.now_ns + duration_ns;
    while (world.now_ns < end_ns && world_step()) {
    }
}

/* Only the links inside the group are open. */
static inline void only_among(uint32_t group)
{
    for (uint32_t i = 0; i < processes_count; i++) {
        for (uint32_t j = 0; j < processes_count; j++) {
            wire_cut(i, j, (group >> i & 1) == 0 || (group >> j & 1) == 0);
        }
    }
}

static inline uint32_t bit(const struct process *process)
{
    return 1U << process->place;
}

/* A leader inside the group whose epoch runs. */
static inline struct process *leader_of(uint32_t group)
{
    uint64_t end_ns = world.now_ns + WAIT_S * SECONDS;
    while (world.now_ns < end_ns && world_step()) {
        for (uint32_t i = 0; i < processes_count; i++) {
            struct process *process = &processes[i];
            if ((group >> i & 1) != 0 && process_serves(process) &&
                raft_state(process->consensus->raft) == RAFT_LEADER) {
                return process;
            }
        }
    }
    world_fail("scenario: nobody leads in group %x", group);
}

static inline void kill_one(struct process *process)
{
    process_end(process, DEATH_POWER);
}

static inline void all_kill(void)
{
    for (uint32_t i = 0; i < processes_count; i++) {
        process_end(&processes[i], DEATH_KILL);
    }
}

static inline void leader_require(const struct process *leader, uint64_t term)
{
    if (process_leader() != leader || consensus_term(leader->consensus) != term) {
        world_fail("scenario: a returning machine has stopped leader %u", leader->id);
    }
}

static inline void stop_record(void *node)
{
    short_log_close(node);
}

static inline void stop_cleanly(struct process *process)
{
    process_enter(process, stop_record, process->node);
    kill_one(process);
}

static inline void revive(struct process *process)
{
    process->held = false;
    process_start_after(process, 0);
}

static inline struct process *begin(void)
{
    const struct clients_options options = {.pause_us = 300000, .open_max = 4};
    clients_begin(&options);
    pass(3 * SECONDS);
    return leader_of(ALL);
}

/* The first living process outside of the group. */
static inline struct process *other_than(uint32_t group)
{
    for (uint32_t i = 0; i < processes_count; i++) {
        if ((group >> i & 1) == 0) {
            return &processes[i];
        }
    }
    world_fail("scenario: no process is left");
}

static inline void pay_for(struct process *process, uint64_t seconds)
{
    for (uint64_t i = 0; i < 5 * seconds; i++) {
        (void)clients_pay(process);
        pass(200 * MILLISECONDS);
    }
}

static inline struct process *begin_without_snapshots(void)
{
    for (uint32_t i = 0; i < processes_count; i++) {
        processes[i].config.snapshot_bytes = RAFT_SNAPSHOT_BYTES;
    }
    return begin();
}

/* Runs until the node has this many voters in memory, and not one step further. */
static inline void voters_await(const struct process *process, uint32_t count)
{
    const uint64_t end_ns = world.now_ns + WAIT_S * SECONDS;
    while (!process_serves(process) || consensus_voters(process->consensus).count != count) {
        if (world.now_ns >= end_ns || !world_step()) {
            world_fail("scenario: node %u never has %u voters", process->id, count);
        }
    }
}

static inline void pay_one(struct process *process)
{
    const uint64_t before = oracle_seq();
    for (uint32_t i = 0; oracle_seq() == before; i++) {
        if (i == 1000) {
            world_fail("scenario: node %u does not pay", process->id);
        }
        (void)clients_pay(process);
        pass(5 * MILLISECONDS);
    }
}

#endif
