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

#include <errno.h>
#include <stdlib.h>
#include <string.h>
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
    FILE *series; /* of --series */
};

/* To the nodes of --to; to all where no node is known to be one of them. */
static void bench_aim(struct bench *bench)
{
    const struct bench_options *options = &bench->options;
    const uint32_t count = bench->console->options.nodes_count;
    struct bench_load *load = &bench->load;
    for (uint32_t i = 0; i < count; i++) {
        const bool leads = bench->begin[i].known && bench->begin[i].figures[BENCH_LEADER] > 0;
        load->targets[i] = i;
        if (options->target == BENCH_TO_ONE
                ? i == options->target_node
                : options->target == (leads ? BENCH_TO_LEADER : BENCH_TO_FOLLOWERS)) {
            load->targets[load->targets_count++] = i;
        }
    }
    load->targets_count = load->targets_count > 0 ? load->targets_count : count;
}

/* Sleeps from one second after the start to a later one, and shows the progress meanwhile. */
static void bench_wait(const struct bench *bench, const char *stage, uint32_t from, uint32_t to)
{
    const struct bench_load *load = &bench->load;
    for (uint32_t second = from + 1; second <= to; second++) {
        const uint64_t before = bench_load_posted(load);
        const uint64_t end_ns = atomic_load(&load->start_ns) + second * UINT64_C(1000000000);
        const struct timespec end = {.tv_sec = (time_t)(end_ns / 1000000000),
                                     .tv_nsec = (long)(end_ns % 1000000000)};
        while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &end, NULL) != 0) {
        }
        if (bench->options.progress) {
            (void)fprintf(bench->console->errors, "\r\033[K%s %u/%u s  %llu payments/s%s", stage,
                          second - from, to - from,
                          (unsigned long long)(bench_load_posted(load) - before),
                          second == to ? "\n" : "");
        }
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
    bench_wait(bench, "warm-up", 0, options->warmup_s);
    bench_nodes_read(&console->options, bench->begin);
    bench_wait(bench, "measuring", options->warmup_s, options->warmup_s + options->seconds);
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

/* Empties the buffer. */
static bool bench_write(struct buffer *out, FILE *file)
{
    const bool written =
        !out->failed && fwrite(out->data, 1, out->size, file) == out->size && fflush(file) == 0;
    buffer_clear(out);
    return written;
}

static enum client_exit bench_report(const struct bench *bench)
{
    const struct console *console = bench->console;
    struct buffer out;
    bool written = true;
    buffer_init(&out, CLIENT_ANSWER_BYTES_MAX);
    if (console->json) {
        bench_report_json(console, &bench->options, &bench->result, &out);
        write_u8(&out, '\n');
        written = bench_write(&out, console->out);
    } else {
        bench_report_text(console, &bench->options, &bench->result);
    }
    if (bench->series != NULL) {
        bench_report_series(&bench->options, &bench->result, &out);
        written = bench_write(&out, bench->series) && written;
    }
    buffer_deinit(&out);
    return written ? CLIENT_DONE : console_fail(bench->console, "cannot write the result");
}

/* The exit status, and in words what is wrong. */
static enum client_exit bench_judge(const struct bench *bench)
{
    const struct bench_result *result = &bench->result;
    FILE *errors = bench->console->errors;
    if (bench_generator_busy(&bench->options, result)) {
        (void)fputs("warning: a load generator thread used more than 80 % of a core, so the "
                    "generator may be the bottleneck. Raise --threads, or use another machine.\n",
                    errors);
    }
    if (bench_checks_failed(&result->checks)) {
        (void)fputs("FAILED: the ledger does not match the acknowledged payments\n", errors);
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
        return console_usage(
            console,
            "PAYLEDGER_BENCH_KEY: not a valid API key (expected plk1_ followed by 43 characters)");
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

/* What can fail on this machine fails before any load. */
static enum client_exit bench_prepare(struct bench *bench)
{
    const struct bench_options *options = &bench->options;
    struct bench_machine *machine = &bench->result.machine;
    bench_machine_read(machine);
    const int error = options->flush_dir != NULL
                          ? bench_machine_flush(options->flush_dir, &machine->flush_us)
                          : 0;
    if (error != 0) {
        return console_fail(bench->console, "--flush-dir %.200s: %s", options->flush_dir,
                            strerror(error));
    }
    bench->series = options->series != NULL ? fopen(options->series, "we") : NULL;
    if (options->series != NULL && bench->series == NULL) {
        return console_fail(bench->console, "--series %.200s: %s", options->series,
                            strerror(errno));
    }
    return CLIENT_DONE;
}

enum client_exit bench_run(struct console *console)
{
    static struct bench bench; /* histograms: too large for a stack */
    bench = (struct bench){.console = console};
    enum client_exit end = bench_options_read(console, &bench.options);
    end = end == CLIENT_DONE ? bench_prepare(&bench) : end;
    end = end == CLIENT_DONE ? bench_whole(&bench) : end;
    if (bench.series != NULL) {
        (void)fclose(bench.series);
    }
    return end;
}
