#include "tests/simulation/run.h"

#include "base/check.h"
#include "ledger/ledger.h"
#include "ledger/storage/store_sizes.h"
#include "tests/simulation/cards.h"
#include "tests/simulation/clients.h"
#include "tests/simulation/copies.h"
#include "tests/simulation/erasures.h"
#include "tests/simulation/faults.h"
#include "tests/simulation/joins.h"
#include "tests/simulation/operator.h"
#include "tests/simulation/oracle.h"
#include "tests/simulation/payees.h"
#include "tests/simulation/periods.h"
#include "tests/simulation/scenarios.h"
#include "tests/simulation/stale.h"
#include "tests/simulation/tails.h"
#include "tests/simulation/times.h"
#include "tests/simulation/wire.h"

#include <stdio.h>
#include <string.h>

enum {
    ANSWER_S = 60, /* virtual: a healed majority has answered everything by then */
    EQUAL_S = 60
};

static_assert((int)RUN_FAULTS_MAX == (int)FAULTS_MAX, "a mask has a place for each fault");

/* Small limits, so that rare ways are common: a snapshot every few entries. */
static void tune(struct dice *dice)
{
    uint64_t snapshot_bytes = UINT64_C(1) << dice_between(dice, 10, 15);
    uint32_t trailing = (uint32_t)dice_between(dice, 1, 16);
    for (uint32_t i = 0; i < processes_count; i++) {
        processes[i].config.snapshot_bytes = snapshot_bytes;
        processes[i].config.snapshot_trailing = trailing;
    }
}

/* Three seeds in four have runs of a few keys, and a change log from the first account on. */
static void tune_store(uint64_t seed)
{
    struct dice dice;
    dice_seed(&dice, seed * 17 + 3);
    if (dice_chance(&dice, 75)) {
        store_sizes =
            (struct store_sizes){.small_run_keys = (uint32_t)dice_between(&dice, 1, 4),
                                 .run_keys = (uint32_t)dice_between(&dice, 1, 12),
                                 .drain_runs = (uint32_t)dice_between(&dice, 1, 8),
                                 .key_block_bytes = (uint32_t)dice_between(&dice, 1, 120),
                                 .accounts_min = 1,
                                 .change_block_bytes = (uint32_t)dice_between(&dice, 1, 400),
                                 .accounts_per_block = 1,
                                 .slice_blocks = (uint32_t)dice_between(&dice, 1, 12),
                                 .all_ids_in_runs = dice_chance(&dice, 60)};
        store_sizes.counter_copies = (uint32_t)dice_between(&dice, 1, 8);
        store_sizes.limit_copies = (uint32_t)dice_between(&dice, 1, 4);
    }
}

static bool settled(uint32_t group)
{
    if (!clients_done()) {
        return false;
    }
    for (uint32_t i = 0; i < processes_count; i++) {
        const struct process *process = &processes[i];
        if ((group >> i & 1) == 0) {
            continue;
        }
        if (!process_serves(process) ||
            ledger_position(process->node->ledger).seq != oracle_seq()) {
            return false;
        }
    }
    return true;
}

static void explain(uint32_t group)
{
    for (uint32_t i = 0; i < processes_count; i++) {
        const struct process *process = &processes[i];
        const char *what = !process->up ? "down" : "up";
        (void)printf("  node %u%s: %s%s", process->id, (group >> i & 1) != 0 ? " (healed)" : "",
                     what, process->fetching != NULL ? ", fetching the state" : "");
        if (process_serves(process)) {
            (void)printf(", role %d term %llu last %llu applied %llu seq %llu of %llu",
                         (int)consensus_role(process->consensus),
                         (unsigned long long)consensus_term(process->consensus),
                         (unsigned long long)consensus_last_index(process->consensus),
                         (unsigned long long)consensus_last_applied(process->consensus),
                         (unsigned long long)ledger_position(process->node->ledger).seq,
                         (unsigned long long)oracle_seq());
        }
        (void)printf("\n");
    }
    clients_explain();
}

static void run_until_settled(const char *phase, uint32_t group, uint64_t limit_s)
{
    world.phase = phase;
    uint64_t end_ns = world.now_ns + limit_s * SECONDS;
    uint64_t looked_ns = 0;
    while (world.now_ns < end_ns && world_step()) {
        if (world.now_ns < looked_ns + 10 * MILLISECONDS) {
            continue;
        }
        looked_ns = world.now_ns;
        operator_look();
        const bool all = group == (1U << processes_count) - 1;
        if (settled(group) && (!all || (times_settled() && joins_are_done() && cards_settled()))) {
            return;
        }
    }
    explain(group);
    world_fail("not settled after %llu s", (unsigned long long)limit_s);
}

static uint32_t choose_majority(struct dice *dice)
{
    uint32_t group = 0;
    uint32_t count = 0;
    while (count < processes_count / 2 + 1) {
        uint32_t place = (uint32_t)dice_below(dice, processes_count);
        if ((group >> place & 1) == 0 && !processes[place].rotten) {
            group |= 1U << place;
            count++;
        }
    }
    return group;
}

/* Beside a faulty node or a membership change, the others pay or say whom they wait for. */
static void run_without_one(struct dice *dice)
{
    struct process *away = &processes[dice_below(dice, processes_count)];
    if (away->held || joins_majority() == 1) {
        return; /* it was removed, or it may be the only voter */
    }
    world.phase = "one node is away";
    process_end(away, DEATH_KILL);
    away->held = true;
    for (uint32_t i = 0; i < processes_count; i++) {
        process_start_after(&processes[i], 0);
    }
    if (!operator_sees_through(away, ANSWER_S)) {
        explain(((1U << processes_count) - 1) & ~(1U << away->place));
        world_fail("nothing is paid without node %u, and no node names that wait", away->id);
    }
    away->held = false;
}

void run_heal(struct dice *dice)
{
    faults_end();
    copies_crashes = 0;
    joins_end();
    stale_end();
    if (!joins_are_done() || tails_are_lost()) {
        run_without_one(dice);
    }
    clients_finish();
    const uint32_t all = (1U << processes_count) - 1;
    const uint32_t group = joins_are_done() && !tails_are_lost() ? choose_majority(dice) : all;
    for (uint32_t i = 0; i < processes_count; i++) {
        if ((group >> i & 1) == 0) {
            process_end(&processes[i], DEATH_KILL);
            processes[i].held = true;
        } else if (!processes[i].up) {
            process_start_after(&processes[i], 0);
        }
    }
    run_until_settled("a majority is healed", group, ANSWER_S);
    for (uint32_t i = 0; i < processes_count; i++) {
        processes[i].held = false;
        process_start_after(&processes[i], 0);
    }
    run_until_settled("all are healed", all, EQUAL_S);
    for (uint32_t i = 0; i < processes_count; i++) {
        if (process_serves(&processes[i])) {
            oracle_compare(&processes[i]);
            periods_compare(&processes[i]);
        }
    }
    erasures_end();
}

static void run_faults(const struct run_options *options, struct dice *dice)
{
    uint64_t duration_ns = dice_between(dice, 6, 20) * SECONDS;
    /* Other faults often restart a node, and so scrub it, before a stale row is read. */
    faults_plan(stale_begun() && dice_chance(dice, 50) ? 0 : duration_ns, options->without);
    if (options->explain) {
        faults_print();
    }
    const struct clients_options clients = {
        .pause_us = dice_between(dice, 8000, stale_begun() ? 20000 : 60000),
        .open_max = (uint32_t)dice_between(dice, 2, 24),
        .batches = (uint32_t)dice_below(dice, 25),
        .reads = (uint32_t)dice_below(dice, 40),
        .doubles = (uint32_t)dice_below(dice, 30),
        .mandates = options->mandates};
    if (options->seed % 4 == 1 && !stale_begun()) {
        periods_begin();
    }
    clients_begin(&clients);
    if (options->joins) {
        joins_begin(options->seed);
    }
    copies_crashes = (uint32_t)(options->seed % 4) * 10;
    world.phase = "faults";
    while (world.now_ns < duration_ns && (options->steps == 0 || world.steps < options->steps)) {
        if (!world_step()) {
            break;
        }
    }
}

static void figures_print(const struct run_options *options, uint32_t nodes)
{
    struct oracle_figures figures = oracle_figures();
    struct clients_figures clients = clients_figures();
    uint64_t deaths = 0;
    uint64_t copied = 0;
    for (uint32_t i = 0; i < nodes; i++) {
        deaths += processes[i].deaths;
        copied += processes[i].copies + processes[i].extensions;
    }
    (void)printf("seed %llu ok trace %016llx nodes %u time %.1f steps %llu entries %llu payments "
                 "%llu seq %llu requests %llu attempts %llu unknown %llu elections %llu ends %llu "
                 "copies %llu joins %llu expiries %llu payee-refusals %llu\n",
                 (unsigned long long)options->seed, (unsigned long long)world.trace_hash, nodes,
                 (double)world.now_ns / 1e9, (unsigned long long)world.steps,
                 (unsigned long long)figures.entries, (unsigned long long)figures.payments,
                 (unsigned long long)oracle_seq(), (unsigned long long)clients.requests,
                 (unsigned long long)clients.attempts, (unsigned long long)clients.unknown,
                 (unsigned long long)figures.elections, (unsigned long long)deaths,
                 (unsigned long long)copied, (unsigned long long)joins_count(),
                 (unsigned long long)figures.expiries, (unsigned long long)figures.payee_refusals);
}

void run_seed(const struct run_options *options, const char *root)
{
    world.trace = options->trace;
    if (world.trace) {
        (void)setvbuf(stdout, NULL, _IOLBF, 0); /* the product may abort */
    }
    world_begin(options->seed);
    struct dice dice;
    dice_seed(&dice, options->seed * 13 + 7);
    uint32_t nodes = dice_chance(&dice, 70) ? 3 : 5;
    nodes = options->nodes != 0 ? options->nodes : nodes;
    nodes = options->scenario != NULL && options->nodes == 0 ? scenario_nodes(options->scenario)
                                                             : nodes;
    if (!options->stale_rows || options->seed % 3 == 0) { /* else most rows are in plain tables */
        tune_store(options->seed);
    }
    processes_make(root, nodes);
    oracle_open();
    copies_begin();
    times_begin();
    tune(&dice);
    for (uint32_t i = 0; i < nodes; i++) {
        processes[i].config.confirm_results = options->seed % 8 != 7;
    }
    if (options->cards) {
        cards_begin();
    }
    if (options->payees) {
        payees_begin();
    }
    if (options->stale_rows) {
        stale_begin(root);
    } else if (options->lost_tails) {
        tails_begin();
    } else if (options->erasures) {
        erasures_begin(root);
    }
    for (uint32_t i = 0; i < nodes; i++) {
        process_start_after(&processes[i], dice_below(&dice, 200) * MILLISECONDS);
    }
    if (options->scenario != NULL) {
        scenario_run(options->scenario, &dice);
    } else {
        run_faults(options, &dice);
    }
    run_heal(&dice);
    for (uint32_t i = 0; i < nodes; i++) {
        if (processes[i].pages.writes == 0) {
            world_fail("node %u: LMDB writes past the virtual disk", processes[i].id);
        }
    }
    if (!options->quiet) {
        figures_print(options, nodes);
    }
}
