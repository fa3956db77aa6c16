/*
 * bench: opens accounts of the currency BENCH, sends payments and reads between them for a while,
 * and says how fast that was and whether the ledger holds what was acknowledged.
 */
#include "base/check.h"
#include "base/system/clock.h"
#include "cli/bench/bench_accounts.h"
#include "cli/bench/bench_checks.h"
#include "cli/bench/bench_nodes.h"
#include "cli/commands/verbs.h"

#include <stdlib.h>
#include <time.h>

struct bench {
    struct console *console;
    struct bench_options options;
    struct client_options payer; /* how the load connects */
    struct bench_plan plan;
    struct bench_load load;
    struct bench_totals before;
    struct bench_reading begin[CLIENT_NODES_MAX];
    struct bench_reading end[CLIENT_NODES_MAX];
    struct bench_result result;
};

/* To all nodes, or to the one that is known to lead. */
static void bench_aim(struct bench *bench)
{
    const struct client_options *client = &bench->console->options;
    struct bench_load *load = &bench->load;
    for (uint32_t i = 0; i < client->nodes_count; i++) {
        load->targets[i] = i;
    }
    load->targets_count = client->nodes_count;
    for (uint32_t i = 0; bench->options.to_leader && i < client->nodes_count; i++) {
        if (bench->begin[i].known && bench->begin[i].figures[BENCH_LEADER] > 0) {
            load->targets[0] = i;
            load->targets_count = 1;
        }
    }
}

/* Sleeps until so many seconds after the start. */
static void wait_until(const struct bench_load *load, uint32_t second)
{
    const uint64_t end_ns = atomic_load(&load->start_ns) + second * UINT64_C(1000000000);
    const struct timespec end = {.tv_sec = (time_t)(end_ns / 1000000000),
                                 .tv_nsec = (long)(end_ns % 1000000000)};
    while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &end, NULL) != 0) {
    }
}

static enum client_exit bench_measure(struct bench *bench)
{
    char error[512] = "";
    struct console *console = bench->console;
    const struct bench_options *options = &bench->options;
    struct bench_load *load = &bench->load;
    if (bench_load_open(load, error, sizeof(error)) != STATUS_OK) {
        (void)fprintf(console->errors, "unreachable: %s\n", error);
        return CLIENT_UNREACHABLE;
    }
    bench->result.started_ns = clock_wall_ns(clock_system());
    bench_load_start(load);
    wait_until(load, options->warmup_s);
    bench_nodes_read(&console->options, bench->begin);
    wait_until(load, options->warmup_s + options->seconds);
    bench_nodes_read(&console->options, bench->end);
    bench_load_join(load);
    if (load->reason[0] != '\0') {
        (void)fprintf(console->errors, "note: %s\n", load->reason);
    }
    for (uint32_t i = 0; i < console->options.nodes_count; i++) {
        bench->result.nodes[i] = bench_node_compare(&bench->begin[i], &bench->end[i]);
    }
    return bench_load_result(load, &bench->result) == STATUS_OK
               ? CLIENT_DONE
               : console_fail(console, "out of memory");
}

/* Of a state that holds all that was acknowledged. */
static void bench_check(struct bench *bench)
{
    struct console *console = bench->console;
    struct bench_totals after;
    const bool json = console->json;
    console->json = false; /* one object goes out, this is no place for an error's */
    if (bench_totals_read(console, bench_load_seq(&bench->load), &after) == CLIENT_DONE) {
        bench_checks_totals(&bench->before, &after, &bench->result);
    }
    console->json = json;
    bench_checks_ids(console_caller(console), &bench->load, &bench->result.checks);
}

static enum client_exit bench_report(const struct bench *bench)
{
    const struct console *console = bench->console;
    if (!console->json) {
        bench_report_text(console, &bench->options, &bench->result);
        return CLIENT_DONE;
    }
    struct buffer out;
    buffer_init(&out, CLIENT_ANSWER_BYTES_MAX);
    bench_report_json(console, &bench->options, &bench->result, &out);
    write_u8(&out, '\n');
    const bool written = !out.failed && fwrite(out.data, 1, out.size, console->out) == out.size;
    buffer_deinit(&out);
    return written ? CLIENT_DONE : console_fail(bench->console, "the result could not be written");
}

/* The exit status, and in words what is wrong. */
static enum client_exit bench_judge(const struct bench *bench)
{
    const struct bench_result *result = &bench->result;
    FILE *errors = bench->console->errors;
    if (bench_generator_busy(&bench->options, result)) {
        (void)fputs("warning: a thread of the generator used more than 80 % of a core: the load "
                    "may be the bound. Give --threads, or another machine.\n",
                    errors);
    }
    if (bench_checks_failed(&result->checks)) {
        (void)fputs("FAILED: the ledger does not hold what was acknowledged\n", errors);
        return CLIENT_REFUSED;
    }
    if (!bench_checks_passed(&result->checks)) {
        (void)fputs("the checks could not be completed\n", errors);
        return CLIENT_UNKNOWN;
    }
    return result->run.posted + result->run.reads > 0 ? CLIENT_DONE : CLIENT_UNREACHABLE;
}

/* The load may have a key of its own: a till's can neither open the accounts nor see the totals. */
static enum client_exit bench_whole(struct bench *bench)
{
    struct console *console = bench->console;
    struct digest fingerprint;
    const char *key = getenv("PAYLEDGER_BENCH_KEY");
    if (key != NULL && !key_fingerprint(text_of(key), &fingerprint)) {
        return console_usage(console, "PAYLEDGER_BENCH_KEY: is no key (plk1_ and 43 characters)");
    }
    enum client_exit end = bench_accounts_open(console, &bench->options);
    end = end == CLIENT_DONE ? bench_totals_read(console, 0, &bench->before) : end;
    if (end != CLIENT_DONE) {
        return end;
    }
    if (caller_keyless(console->caller)) {
        console->options.key = NULL; /* that of another cluster */
    }
    bench->payer = console->options;
    bench->payer.key = key != NULL ? key : console->options.key;
    bench_plan_init(&bench->plan, &bench->options, clock_wall_ns(clock_system()));
    bench->load = (struct bench_load){
        .options = &bench->options, .client = &bench->payer, .plan = &bench->plan};
    bench_nodes_read(&console->options, bench->begin);
    bench_aim(bench);
    end = bench_measure(bench);
    if (end == CLIENT_DONE) {
        bench_check(bench);
        /* What a check found counts more than a result that could not be written. */
        end = bench_report(bench);
        const enum client_exit verdict = bench_judge(bench);
        end = verdict == CLIENT_REFUSED || end == CLIENT_DONE ? verdict : end;
    }
    bench_load_close(&bench->load);
    free(bench->result.seconds);
    return end;
}

enum client_exit bench_run(struct console *console)
{
    static struct bench bench; /* histograms: too large for a stack */
    bench = (struct bench){.console = console};
    enum client_exit end = bench_options_read(console, &bench.options);
    return end == CLIENT_DONE ? bench_whole(&bench) : end;
}
