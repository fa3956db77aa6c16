/* The result of `payledger bench`, for programs and for people. */
#include "cli/bench/bench_report.h"

#include "base/check.h"
#include "base/text/amount.h"
#include "cli/console/table.h"

enum { BUSY_PERCENT = 80 };

#define BENCH_COUNT_ADD(name) to->name += from->name;
void bench_counts_add(struct bench_counts *to,
                      const struct bench_counts *from){BENCH_COUNTS(BENCH_COUNT_ADD)}
#undef BENCH_COUNT_ADD

uint32_t bench_seconds(const struct bench_options *options)
{
    return options->warmup_s + options->seconds + 1;
}

bool bench_checks_passed(const struct bench_checks *checks)
{
    return checks->totals_read && !bench_checks_failed(checks) && checks->ids_unread == 0;
}

bool bench_checks_failed(const struct bench_checks *checks)
{
    return (checks->totals_read && (!checks->totals_balance || !checks->moved_right)) ||
           checks->ids_missing > 0;
}

bool bench_generator_busy(const struct bench_options *options, const struct bench_result *result)
{
    return result->busiest_cpu_ns / (10000000 * (uint64_t)options->seconds) > BUSY_PERCENT;
}

/* 0 where nothing was measured. */
static double ratio(double a, double b)
{
    return b > 0 ? a / b : 0;
}

/* What a node spent, as both forms show it. */
enum { SPENT = 8, SPENT_MEMORY = 2 };
static const char *const spent_names[SPENT] = {
    "cpu_s",         "cpu_cores",         "memory_bytes",          "entries_per_s",
    "commits_per_s", "log_appends_per_s", "log_bytes_per_payment", "payments_per_entry"};

static void node_spent(const struct bench_node *node, double spent[SPENT])
{
    const double *figures = node->figures;
    spent[0] = figures[BENCH_CPU_S];
    spent[1] = ratio(figures[BENCH_CPU_S], node->elapsed_s);
    spent[SPENT_MEMORY] = figures[BENCH_MEMORY_BYTES];
    spent[3] = ratio(figures[BENCH_ENTRIES], node->elapsed_s);
    spent[4] = ratio(figures[BENCH_COMMITS], node->elapsed_s);
    spent[5] = ratio(figures[BENCH_LOG_APPENDS], node->elapsed_s);
    spent[6] = ratio(figures[BENCH_LOG_BYTES], figures[BENCH_PAYMENTS]);
    spent[7] = ratio(figures[BENCH_PAYMENTS], figures[BENCH_ENTRIES]);
}

/* ---- JSON --------------------------------------------------------------------------------- */

static void field_number(struct json_writer *writer, const char *key, double value)
{
    char text[64];
    const int size = snprintf(text, sizeof(text), "%.3f", value);
    assert(size > 0 && (size_t)size < sizeof(text));
    json_key(writer, key);
    json_raw(writer, (struct text){text, (size_t)size});
}

static void field_latency(struct json_writer *writer, const char *key,
                          const struct histogram *histogram)
{
    json_key(writer, key);
    json_object_open(writer);
    json_field_unsigned(writer, "count", histogram->count);
    json_field_unsigned(writer, "p50", histogram_percentile(histogram, 500));
    json_field_unsigned(writer, "p90", histogram_percentile(histogram, 900));
    json_field_unsigned(writer, "p99", histogram_percentile(histogram, 990));
    json_field_unsigned(writer, "p99_9", histogram_percentile(histogram, 999));
    json_field_unsigned(writer, "max", histogram->value_max);
    json_object_close(writer);
}

#define BENCH_COUNT_WRITE(name) json_field_unsigned(writer, #name, counts->name);
static void field_counts(struct json_writer *writer, const char *key,
                         const struct bench_counts *counts)
{
    json_key(writer, key);
    json_object_open(writer);
    BENCH_COUNTS(BENCH_COUNT_WRITE)
    json_object_close(writer);
}

static void write_settings(struct json_writer *writer, const struct console *console,
                           const struct bench_options *options)
{
    const char *to = args_value(&console->args, "--to", 0);
    json_key(writer, "settings");
    json_object_open(writer);
    json_field_unsigned(writer, "rate_per_s", options->rate_per_s);
    json_field_unsigned(writer, "connections", options->connections);
    json_field_unsigned(writer, "in_flight_requests", options->in_flight);
    json_field_unsigned(writer, "payments_per_request", options->payments);
    json_field_unsigned(writer, "accounts", options->accounts);
    json_field_string(writer, "distribution", bench_distribution_name(options->distribution));
    json_field_unsigned(writer, "mix_payments", options->mix_payments);
    json_field_unsigned(writer, "mix_reads", options->mix_reads);
    json_field_boolean(writer, "stale", options->stale);
    json_field_string(writer, "shape", options->orders ? "order" : "plain");
    json_field_string(writer, "ids", options->ids_v7 ? "v7" : "random");
    json_field_string(writer, "to", to != NULL ? to : "all");
    json_field_unsigned(writer, "threads", options->threads);
    json_field_boolean(writer, "tls", console->options.tls);
    json_field_unsigned(writer, "warmup_s", options->warmup_s);
    json_field_unsigned(writer, "duration_s", options->seconds);
    json_field_string(writer, "loop", options->rate_per_s > 0 ? "open" : "closed");
    json_field_string(writer, "arrivals", options->uniform_arrivals ? "uniform" : "poisson");
    json_field_unsigned(writer, "backlog_requests", options->backlog);
    field_number(writer, "exponent", options->exponent);
    json_field_string(writer, "reads", options->read_payments ? "payment" : "account");
    json_field_unsigned(writer, "seed", options->seed);
    json_field_boolean(writer, "retry", options->retry);
    json_object_close(writer);
}

static void write_machine(struct json_writer *writer, const struct bench_options *options,
                          const struct bench_machine *machine)
{
    json_key(writer, "machine");
    json_object_open(writer);
    json_field_string(writer, "cpu", machine->cpu);
    json_field_unsigned(writer, "cores", machine->cores);
    json_field_unsigned(writer, "memory_bytes", machine->memory_bytes);
    json_field_string(writer, "kernel", machine->kernel);
    field_number(writer, "load_before", machine->load);
    if (options->flush_dir != NULL) {
        json_field_string(writer, "flush_dir", options->flush_dir);
        field_latency(writer, "flush_us", &machine->flush_us);
    } else {
        json_key(writer, "flush_us");
        json_null(writer);
    }
    json_object_close(writer);
}

static void write_generator(struct json_writer *writer, const struct bench_options *options,
                            const struct bench_result *result)
{
    const double cpu_s = (double)result->cpu_ns / 1e9;
    json_key(writer, "generator");
    json_object_open(writer);
    field_number(writer, "cpu_s", cpu_s);
    field_number(writer, "cpu_cores", cpu_s / options->seconds);
    field_number(writer, "busiest_thread_cores",
                 (double)result->busiest_cpu_ns / 1e9 / options->seconds);
    field_number(writer, "cpu_us_per_payment", ratio(cpu_s * 1e6, (double)result->window.posted));
    json_field_boolean(writer, "busy", bench_generator_busy(options, result));
    field_latency(writer, "late_us", &result->late_us);
    json_object_close(writer);
}

static void write_nodes(struct json_writer *writer, const struct client_options *client,
                        const struct bench_result *result)
{
    json_key(writer, "nodes");
    json_array_open(writer);
    for (uint32_t i = 0; i < client->nodes_count; i++) {
        const struct bench_node *node = &result->nodes[i];
        char address[ADDRESS_TEXT_BYTES];
        double spent[SPENT];
        address_format(client->nodes[i].host, client->nodes[i].port, address);
        node_spent(node, spent);
        json_object_open(writer);
        json_field_string(writer, "address", address);
        json_field_boolean(writer, "known", node->known);
        if (node->known) {
            json_field_boolean(writer, "leader", node->figures[BENCH_LEADER] > 0);
        }
        for (uint32_t j = 0; node->known && j < SPENT; j++) {
            if (j == SPENT_MEMORY) {
                json_field_unsigned(writer, spent_names[j], (uint64_t)spent[j]);
            } else {
                field_number(writer, spent_names[j], spent[j]);
            }
        }
        json_object_close(writer);
    }
    json_array_close(writer);
}

static void write_checks(struct json_writer *writer, const struct bench_result *result)
{
    const struct bench_checks *checks = &result->checks;
    json_key(writer, "checks");
    json_object_open(writer);
    json_field_boolean(writer, "passed", bench_checks_passed(checks));
    json_field_boolean(writer, "totals_read", checks->totals_read);
    json_field_boolean(writer, "totals_balance", checks->totals_balance);
    json_field_i128(writer, "moved_minor", checks->moved_minor);
    json_field_i128(writer, "acknowledged_minor", checks->acknowledged_minor);
    json_field_i128(writer, "unknown_minor", checks->unknown_minor);
    json_field_boolean(writer, "moved_right", checks->moved_right);
    json_field_unsigned(writer, "ids_acknowledged", result->run.posted);
    json_field_unsigned(writer, "ids_checked", checks->ids_checked);
    json_field_unsigned(writer, "ids_missing", checks->ids_missing);
    json_field_unsigned(writer, "ids_unread", checks->ids_unread);
    json_object_close(writer);
}

static void write_second(struct json_writer *writer, const struct bench_options *options,
                         const struct bench_second *seconds, uint32_t i)
{
    const struct bench_counts *counts = &seconds[i].counts;
    json_object_open(writer);
    json_field_signed(writer, "second", (int64_t)i - (int64_t)options->warmup_s);
    BENCH_COUNTS(BENCH_COUNT_WRITE)
    json_field_unsigned(writer, "p50_us", seconds[i].p50_us);
    json_field_unsigned(writer, "p99_us", seconds[i].p99_us);
    json_field_unsigned(writer, "max_us", seconds[i].max_us);
    json_object_close(writer);
}
#undef BENCH_COUNT_WRITE

void bench_report_series(const struct bench_options *options, const struct bench_result *result,
                         struct buffer *out)
{
    for (uint32_t i = 0; i < bench_seconds(options); i++) {
        struct json_writer writer = json_writer_of(out);
        write_second(&writer, options, result->seconds, i);
        write_u8(out, '\n');
    }
}

static const char *error_name(uint32_t row)
{
    uint32_t rows = 0;
    const struct code_info *table = code_table(&rows);
    return row < rows ? table[row].name : "other";
}

void bench_report_json(const struct console *console, const struct bench_options *options,
                       const struct bench_result *result, struct buffer *out)
{
    struct json_writer writer = json_writer_of(out);
    json_object_open(&writer);
    json_field_string(&writer, "version", PAYLEDGER_VERSION);
    json_field_time(&writer, "started_at", result->started_ns);
    write_settings(&writer, console, options);
    write_machine(&writer, options, &result->machine);
    field_number(&writer, "measured_s", options->seconds);
    field_number(&writer, "payments_per_s", (double)result->window.posted / options->seconds);
    field_number(&writer, "requests_per_s", (double)result->window.requests / options->seconds);
    field_number(&writer, "reads_per_s", (double)result->window.reads / options->seconds);
    field_counts(&writer, "measured", &result->window);
    field_counts(&writer, "run", &result->run);
    json_key(&writer, "errors");
    json_object_open(&writer);
    for (uint32_t i = 0; i < BENCH_CODES; i++) {
        if (result->errors.counts[i] > 0) {
            json_field_unsigned(&writer, error_name(i), result->errors.counts[i]);
        }
    }
    json_object_close(&writer);
    field_latency(&writer, "latency_us", &result->latency_us);
    json_field_unsigned(&writer, "without_latency_requests", result->without_latency_requests);
    field_latency(&writer, "read_latency_us", &result->read_latency_us);
    write_generator(&writer, options, result);
    write_nodes(&writer, &console->options, result);
    write_checks(&writer, result);
    json_key(&writer, "series");
    json_array_open(&writer);
    for (uint32_t i = 0; options->series == NULL && i < bench_seconds(options); i++) {
        write_second(&writer, options, result->seconds, i);
    }
    json_array_close(&writer);
    json_object_close(&writer);
}

/* ---- text --------------------------------------------------------------------------------- */

static void print_latency(FILE *out, const char *name, const struct histogram *histogram)
{
    if (histogram->count > 0) {
        (void)fprintf(out, "%-10s p50 %.3f, p90 %.3f, p99 %.3f, p99.9 %.3f, max %.3f ms\n", name,
                      (double)histogram_percentile(histogram, 500) / 1e3,
                      (double)histogram_percentile(histogram, 900) / 1e3,
                      (double)histogram_percentile(histogram, 990) / 1e3,
                      (double)histogram_percentile(histogram, 999) / 1e3,
                      (double)histogram->value_max / 1e3);
    }
}

static void print_nodes(const struct console *console, const struct bench_result *result)
{
    struct table table;
    table_init(&table, "node|role|>cpu s|>cores|>MB|>entries/s|>commits/s|>log appends/s|"
                       ">log B/payment|>payments/entry");
    for (uint32_t i = 0; i < console->options.nodes_count; i++) {
        const struct client_node *at = &console->options.nodes[i];
        const struct bench_node *node = &result->nodes[i];
        char cell[ADDRESS_TEXT_BYTES];
        double spent[SPENT];
        address_format(at->host, at->port, cell);
        node_spent(node, spent);
        spent[SPENT_MEMORY] /= 1e6;
        table_string(&table, cell);
        table_string(&table, !node->known                      ? "unknown"
                             : node->figures[BENCH_LEADER] > 0 ? "leader"
                                                               : "follower");
        for (uint32_t j = 0; j < SPENT; j++) {
            (void)snprintf(cell, sizeof(cell), "%.2f", spent[j]);
            table_string(&table, node->known ? cell : "");
        }
    }
    table_print(&table, console->out);
    table_deinit(&table);
}

static void print_checks(FILE *out, const struct bench_checks *checks)
{
    char amount[AMOUNT_TEXT_BYTES];
    amount_format(checks->moved_minor, BENCH_SCALE, amount);
    (void)fprintf(out, "checks     totals %s; %s BENCH moved, %s\n",
                  !checks->totals_read     ? "UNKNOWN"
                  : checks->totals_balance ? "balance"
                                           : "DO NOT BALANCE",
                  amount, checks->moved_right ? "as acknowledged" : "NOT AS ACKNOWLEDGED");
    (void)fprintf(out,
                  "           of the acknowledged ids %llu are there, %llu missing%s%s, %llu "
                  "without an answer\n",
                  (unsigned long long)(checks->ids_checked - checks->ids_missing),
                  (unsigned long long)checks->ids_missing, checks->ids_missing > 0 ? " as " : "",
                  checks->missing_id, (unsigned long long)checks->ids_unread);
}

void bench_report_text(const struct console *console, const struct bench_options *options,
                       const struct bench_result *result)
{
    FILE *out = console->out;
    const struct bench_counts *counts = &result->window;
    (void)fprintf(out, "rate       %.0f payments/s, %.0f reads/s in %u s\n",
                  (double)counts->posted / options->seconds,
                  (double)counts->reads / options->seconds, options->seconds);
    (void)fprintf(out,
                  "           %llu posted, %llu refused (%llu overloaded), %llu unknown, "
                  "%llu requests not sent\n",
                  (unsigned long long)counts->posted, (unsigned long long)counts->refused,
                  (unsigned long long)counts->overloaded, (unsigned long long)counts->unknown,
                  (unsigned long long)counts->not_sent_requests);
    for (uint32_t i = 0; i < BENCH_CODES; i++) {
        if (result->errors.counts[i] > 0) {
            (void)fprintf(out, "           %llu %s\n", (unsigned long long)result->errors.counts[i],
                          error_name(i));
        }
    }
    print_latency(out, "latency", &result->latency_us);
    if (result->without_latency_requests > 0) {
        (void)fprintf(out, "           but %llu requests have none: refused, unknown, not sent\n",
                      (unsigned long long)result->without_latency_requests);
    }
    print_latency(out, "reads", &result->read_latency_us);
    print_latency(out, "sent late", &result->late_us);
    print_latency(out, "flush", &result->machine.flush_us);
    (void)fprintf(out, "generator  %.2f cores\n", (double)result->cpu_ns / 1e9 / options->seconds);
    print_nodes(console, result);
    print_checks(out, &result->checks);
}
