/* Buckets of a histogram, and the sum of all workers' as Prometheus text. */
#include "gateway/session/tally.h"

#include "base/check.h"

#include <inttypes.h>

static const uint64_t bounds_us[TALLY_BOUNDS] = TALLY_BOUNDS_US;

void tally_time(struct tally *tally, enum request_class class, uint64_t time_us)
{
    assert((unsigned)class < CLASS_COUNT);
    uint32_t i = 0;
    while (i < TALLY_BOUNDS && time_us > bounds_us[i]) {
        i++;
    }
    tally_add(&tally->times[class][i], 1);
    tally_add(&tally->sums_us[class], time_us);
}

/* Of the same value in each of them: `offset` is its place in the first. */
static uint64_t sum_of(const struct tally *const *tallies, uint32_t count,
                       const _Atomic uint64_t *in_first)
{
    const size_t place = (size_t)(in_first - (const _Atomic uint64_t *)tallies[0]);
    uint64_t sum = 0;
    for (uint32_t i = 0; i < count; i++) {
        const _Atomic uint64_t *values = (const _Atomic uint64_t *)tallies[i];
        sum += atomic_load_explicit(&values[place], memory_order_relaxed);
    }
    return sum;
}

static void seconds_write(struct buffer *out, uint64_t time_us)
{
    write_format(out, "%" PRIu64 ".%06" PRIu64, time_us / 1000000, time_us % 1000000);
}

static void times_render(const struct tally *const *tallies, uint32_t count,
                         enum request_class class, struct buffer *out)
{
    static const char *const names[CLASS_COUNT] = {"pay", "change", "read", "list"};
    static const char *const bounds[TALLY_BOUNDS] = {"0.0001", "0.0002", "0.0005", "0.001", "0.002",
                                                     "0.005",  "0.01",   "0.02",   "0.05",  "0.1",
                                                     "0.2",    "0.5",    "1",      "2",     "5"};
    const struct tally *first = tallies[0];
    const char *name = names[class];
    uint64_t sum = 0;
    for (uint32_t i = 0; i <= TALLY_BOUNDS; i++) {
        sum += sum_of(tallies, count, &first->times[class][i]);
        write_format(out, "payledger_request_seconds_bucket{class=\"%s\",le=\"%s\"} %" PRIu64 "\n",
                     name, i < TALLY_BOUNDS ? bounds[i] : "+Inf", sum);
    }
    write_format(out, "payledger_request_seconds_sum{class=\"%s\"} ", name);
    seconds_write(out, sum_of(tallies, count, &first->sums_us[class]));
    write_format(out, "\npayledger_request_seconds_count{class=\"%s\"} %" PRIu64 "\n", name, sum);
}

/* One counter with a line for each code. `in_first` is its array in the first tally. */
static void codes_render(const struct tally *const *tallies, uint32_t count,
                         const _Atomic uint64_t *in_first, const char *name, const char *help,
                         struct buffer *out)
{
    uint32_t codes_count = 0;
    const struct code_info *codes = code_table(&codes_count);
    write_format(out, "# HELP %s %s\n# TYPE %s counter\n%s{code=\"ok\"} %" PRIu64 "\n", name, help,
                 name, name, sum_of(tallies, count, &in_first[CODE_OK]));
    for (uint32_t i = 0; i < codes_count; i++) {
        write_format(out, "%s{code=\"%s\"} %" PRIu64 "\n", name, codes[i].name,
                     sum_of(tallies, count, &in_first[codes[i].code]));
    }
}

void tally_render(const struct tally *const *tallies, uint32_t count, struct buffer *out)
{
    assert(count > 0);
    const struct tally *first = tallies[0];
    codes_render(tallies, count, first->answers, "payledger_answers_total",
                 "Responses to requests, by code", out);
    codes_render(tallies, count, first->items, "payledger_batch_items_total",
                 "Items in the results of payment.batch, by code", out);
    write_format(out,
                 "# HELP payledger_request_seconds Time from reading a request to its response\n"
                 "# TYPE payledger_request_seconds histogram\n");
    for (uint32_t class = 0; class < CLASS_COUNT; class ++) {
        times_render(tallies, count, (enum request_class) class, out);
    }
    write_format(out,
                 "# HELP payledger_requests_unlogged_total Requests not logged because the log "
                 "buffer was full (log_requests)\n"
                 "# TYPE payledger_requests_unlogged_total counter\n"
                 "payledger_requests_unlogged_total %" PRIu64 "\n",
                 sum_of(tallies, count, &first->unlogged));
}
