#include "tests/simulation/operator.h"

#include "base/check.h"
#include "node/datadir/proceed_request.h"
#include "node/datadir/run_marker.h"
#include "node/recovery/recovery.h"
#include "tests/simulation/oracle.h"
#include "tests/simulation/stale.h"
#include "tests/simulation/steps.h"

#include <fcntl.h>
#include <unistd.h>

enum {
    PATIENCE_S = 3, /* a shorter wait may be for reports that are on their way */
    TURN_MS = 100,
    PAY_TURNS = 5
};

static struct {
    uint64_t since_ns; /* 0: no node waits */
    uint32_t absent;   /* of the open request; 0: none is open */
    int dir_fd, fd;
} command;

/* An absent node can hold the only copy of an entry if it and one faulty node may be a quorum. */
static bool may_hold_the_only_copy(void)
{
    uint32_t missing = 0;
    for (uint32_t i = 0; i < processes_count; i++) {
        missing += processes[i].held;
    }
    return missing + 1 > processes_count / 2;
}

/* A process that restarts within the same boot must end its wait without an operator. */
static bool may_have_lost_writes(struct process *process)
{
    const int dir_fd = datadir_fd(process->node->dir);
    process_current = process; /* for its boot id */
    const enum last_stop stop = run_marker_read(dir_fd);
    process_current = NULL;
    return stop == LAST_STOP_MACHINE || faccessat(dir_fd, "raft/torn-tail", F_OK, 0) == 0;
}

/* Returns the node that this one rightly waits for, or 0. */
static uint32_t absent_of(struct process *process)
{
    const struct node *node = process->node;
    const uint64_t awaited = metric_get(&node->metrics, METRIC_AWAITED_NODE);
    const uint64_t deciding = metric_get(&node->metrics, METRIC_DECIDING_NODE);
    const bool may_wait = awaited != 0 && may_hold_the_only_copy() && may_have_lost_writes(process);
    const uint64_t id = awaited != 0                            ? (may_wait ? awaited : 0)
                        : deciding != 0 && stale_has_diverged() ? deciding
                                                                : 0;
    return id != 0 && processes[id - 1].held ? (uint32_t)id : 0;
}

static void command_end(void)
{
    if (command.absent != 0 &&
        (proceed_request_is_taken(command.fd) ||
         world.now_ns > command.since_ns + PROCEED_ANSWER_MS * MILLISECONDS)) {
        (void)proceed_request_close(command.dir_fd, command.absent, command.fd);
        (void)close(command.dir_fd);
        command.since_ns = command.absent = 0;
    }
}

/* Runs the command once some node has waited for PATIENCE_S. */
static void look(uint32_t (*awaited_of)(struct process *process))
{
    command_end();
    for (uint32_t i = 0; i < processes_count && command.absent == 0; i++) {
        const uint32_t absent = process_serves(&processes[i]) ? awaited_of(&processes[i]) : 0;
        if (absent == 0) {
            continue;
        }
        command.since_ns = command.since_ns != 0 ? command.since_ns : world.now_ns;
        if (world.now_ns > command.since_ns + PATIENCE_S * SECONDS) {
            world_note("proceed", processes[i].id, absent);
            command.since_ns = world.now_ns;
            command.absent = absent;
            command.dir_fd = dup(datadir_fd(processes[i].node->dir));
            command.fd = proceed_request_open(command.dir_fd, absent);
            assert(command.fd >= 0);
        }
        return;
    }
    command.since_ns = command.absent != 0 ? command.since_ns : 0;
}

void operator_look(void)
{
    look(absent_of);
}

static uint32_t held_awaited_by(struct process *process)
{
    const uint64_t id = metric_get(&process->node->metrics, METRIC_AWAITED_NODE);
    return id != 0 && processes[id - 1].held ? (uint32_t)id : 0;
}

bool operator_sees_through(const struct process *away, uint64_t limit_s)
{
    const uint64_t end_ns = world.now_ns + limit_s * SECONDS;
    uint64_t number = 0;
    for (uint32_t turn = 0; world.now_ns < end_ns; turn++) {
        const struct oracle_figures log = oracle_figures();
        bool is_named = false;
        bool loses_nothing = false;
        for (uint32_t i = 0; i < processes_count; i++) {
            struct process *process = &processes[i];
            if (process_serves(process)) {
                is_named = is_named || held_awaited_by(process) != 0;
                loses_nothing =
                    loses_nothing || (told_takes_part(process->node) && process->node->votes &&
                                      disk_holds(&process->disk, log.last_index, log.last_hash));
            }
        }
        if ((number != 0 && oracle_payment(number) != NULL) || (is_named && !loses_nothing)) {
            return true;
        }
        look(held_awaited_by);
        struct process *leader = process_leader();
        if (leader != NULL && leader != away && turn % PAY_TURNS == 0) {
            number = clients_pay(leader);
        }
        pass(TURN_MS * MILLISECONDS);
    }
    return false;
}
