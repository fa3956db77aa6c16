/* The reader has the lowest priority, a bounded rate, and short transactions. */
#include "node/tools/live_ledger.h"

#include "base/system/clock.h"
#include "base/system/process.h"
#include "node/tools/backup_process.h"

#include <stdio.h>
#include <unistd.h>

enum { READ_BYTES_PER_US = 20, CROWDED_RESTS = 5, NICE_LOWEST = 19 };
enum { WRITTEN_WAIT_MS = 10 * COMMIT_PERIOD_MS_MAX, WRITTEN_POLL_MS = 25 };
enum { TIME_WAIT_MS = 3 * COMMIT_PERIOD_MS_MAX, TIME_OLD_S = 3 };

bool live_ledger_init(struct live_ledger *live, const struct config *config)
{
    *live = (struct live_ledger){.config = config};
    (void)snprintf(live->path, sizeof(live->path), "%s/ledger", config->data);
    return backup_process_own_id(live->path);
}

enum exit_status live_ledger_open(struct live_ledger *live)
{
    static struct metrics metrics;
    char error[512];
    const struct ledger_options options = {.path = live->path,
                                           .map_bytes = live->config->map_bytes,
                                           .metrics = &metrics,
                                           .read_only = true,
                                           .records_only = true};
    ledger_close(live->ledger);
    live->ledger = NULL;
    backup_signals_defer(true);
    const enum status status = ledger_open(&live->ledger, &options, error, sizeof(error));
    backup_signals_defer(false);
    if (status != STATUS_OK) {
        const bool lacks_map = status == STATUS_NO_MEMORY;
        (void)fprintf(stderr, "payledgerd: %s%s\n", error,
                      lacks_map ? ": cannot map `map_mb` of address space: check `ulimit -v`" : "");
        return lacks_map ? EXIT_DISK : status == STATUS_NEWER ? EXIT_NEWER : EXIT_DATA;
    }
    live->position = ledger_written(live->ledger);
    return EXIT_DONE;
}

enum exit_status live_ledger_open_complete(struct live_ledger *live)
{
    uint64_t seq = 0;
    const bool passed = backup_barrier(live->config, &seq, live->reason);
    const uint64_t end_ms = clock_monotonic_ms(clock_system()) + WRITTEN_WAIT_MS;
    enum exit_status status = live_ledger_open(live);
    while (passed && status == EXIT_DONE && live->position.seq < seq &&
           clock_monotonic_ms(clock_system()) < end_ms) {
        (void)usleep(WRITTEN_POLL_MS * 1000);
        status = live_ledger_open(live);
    }
    live->is_complete = passed && live->position.seq >= seq;
    live->barrier_seq = seq;
    if (passed && !live->is_complete) {
        (void)snprintf(live->reason, sizeof(live->reason),
                       "the node has not written seq %llu to its ledger within %d s. Check its "
                       "disk, or back up beside another node",
                       (unsigned long long)seq, WRITTEN_WAIT_MS / 1000);
    }
    return status;
}

/* A time in the future can be old too, if this machine's clock is behind. */
static bool is_stale(int64_t time_ns, int64_t begin_ns)
{
    const int64_t old_ns = TIME_OLD_S * INT64_C(1000000000);
    return time_ns < begin_ns - old_ns || time_ns > clock_wall_ns(clock_system()) + old_ns;
}

enum exit_status live_ledger_await_time(struct live_ledger *live)
{
    const uint64_t end_ms = clock_monotonic_ms(clock_system()) + TIME_WAIT_MS;
    const int64_t begin_ns = clock_wall_ns(clock_system());
    enum exit_status status = EXIT_DONE;
    while (status == EXIT_DONE && live->is_complete && is_stale(live->position.time_ns, begin_ns) &&
           clock_monotonic_ms(clock_system()) < end_ms) {
        (void)usleep(WRITTEN_POLL_MS * 1000);
        status = live_ledger_open(live);
        if (live->position.seq < live->barrier_seq) {
            live->is_complete = false;
            (void)snprintf(live->reason, sizeof(live->reason),
                           "the node has just replaced its ledger. Back up again");
        }
    }
    return status;
}

void live_ledger_yield(void)
{
    (void)!nice(NICE_LOWEST);
}

/*
 * Priorities count only within one control group or session, and cron has its own. So where others
 * have wanted the processor, it rests for a multiple of what it has taken.
 */
void live_ledger_rest(void *data, size_t bytes)
{
    struct live_ledger *live = data;
    const uint64_t cpu_us = process_cpu_us();
    const uint64_t preemptions = process_thread_preemptions();
    const uint64_t crowded_us =
        preemptions != live->preemptions ? CROWDED_RESTS * (cpu_us - live->cpu_us) : 0;
    const uint64_t paced_us = bytes / READ_BYTES_PER_US;
    live->cpu_us = cpu_us;
    live->preemptions = preemptions;
    backup_signals_defer(false);
    (void)usleep((useconds_t)(crowded_us > paced_us ? crowded_us : paced_us));
    backup_signals_defer(true);
}
