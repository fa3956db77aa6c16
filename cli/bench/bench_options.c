/* Reads the options of `payledger bench`, and refuses what does not go together. */
#include "cli/bench/bench_options.h"

#include "base/check.h"

#include <string.h>

static const char *const distribution_names[] = {"uniform", "zipf", "hot"};

const char *bench_distribution_name(enum bench_distribution distribution)
{
    assert((size_t)distribution < ARRAY_COUNT(distribution_names));
    return distribution_names[distribution];
}

/* One of a few words; the first where the option is not given. */
static enum client_exit read_word(struct console *console, const char *name,
                                  const char *const *words, uint32_t count, uint32_t *index)
{
    const char *value = args_value(&console->args, name, 0);
    char all[128] = "";
    for (uint32_t i = 0; i < count; i++) {
        if (value == NULL || strcmp(words[i], value) == 0) {
            *index = i;
            return CLIENT_DONE;
        }
        const size_t used = strlen(all);
        (void)snprintf(all + used, sizeof(all) - used, "%s%s", i > 0 ? ", " : "", words[i]);
    }
    return console_usage(console, "%s %.40s: must be one of: %s", name, value, all);
}

static enum client_exit read_words(struct console *console, struct bench_options *options)
{
    static const char *const ids[] = {"v7", "random"};
    static const char *const targets[] = {"all", "leader"};
    uint32_t distribution = 0;
    uint32_t id = 0;
    uint32_t target = 0;
    enum client_exit end = read_word(console, "--distribution", distribution_names,
                                     ARRAY_COUNT(distribution_names), &distribution);
    end = end == CLIENT_DONE ? read_word(console, "--ids", ids, ARRAY_COUNT(ids), &id) : end;
    end = end == CLIENT_DONE ? read_word(console, "--to", targets, ARRAY_COUNT(targets), &target)
                             : end;
    options->distribution = (enum bench_distribution)distribution;
    options->ids_v7 = id == 0;
    options->to_leader = target == 1;
    options->stale = args_has(&console->args, "--stale");
    return end;
}

/* "9:1" */
static enum client_exit read_mix(struct console *console, struct bench_options *options)
{
    const char *value = args_value(&console->args, "--mix", 0);
    char payments_text[8] = "1";
    const size_t size = value == NULL ? 0 : strcspn(value, ":");
    uint64_t payments = 1;
    uint64_t reads = 0;
    if (value != NULL) {
        (void)snprintf(payments_text, sizeof(payments_text), "%.*s", (int)size, value);
    }
    if (value != NULL &&
        (size >= sizeof(payments_text) || value[size] != ':' ||
         !number_parse(payments_text, BENCH_MIX_MAX, &payments) ||
         !number_parse(value + size + 1, BENCH_MIX_MAX, &reads) || payments + reads == 0)) {
        return console_usage(console, "--mix %.40s: must be PAYMENTS:READS as 9:1, each at most %d",
                             value, BENCH_MIX_MAX);
    }
    options->mix_payments = (uint32_t)payments;
    options->mix_reads = (uint32_t)reads;
    return CLIENT_DONE;
}

static enum client_exit read_numbers(struct console *console, struct bench_options *options)
{
    uint32_t rate_per_s = 0;
    const struct {
        const char *name;
        uint64_t fallback, min, max;
        uint32_t *value;
    } rows[] = {
        {"--rate", 0, 1, BENCH_RATE_MAX, &rate_per_s},
        {"--connections", 8, 1, BENCH_CONNECTIONS_MAX, &options->connections},
        {"--in-flight", 16, 1, SESSION_REQUESTS_MAX, &options->in_flight},
        {"--payments", 1, 1, BATCH_ITEMS_MAX, &options->payments},
        {"--accounts", 1000, 2, BENCH_ACCOUNTS_MAX, &options->accounts},
        {"--threads", 1, 1, BENCH_THREADS_MAX, &options->threads},
        {"--warmup", 0, 0, BENCH_SECONDS_MAX, &options->warmup_s},
        {"--seconds", 10, 1, BENCH_SECONDS_MAX, &options->seconds},
        {"--verify", BENCH_VERIFY_IDS, 0, BENCH_IDS_MAX, &options->verify},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        char error[ARGS_ERROR_BYTES];
        uint64_t value = 0;
        if (args_number(&console->args, rows[i].name, rows[i].fallback, rows[i].min, rows[i].max,
                        &value, error) != STATUS_OK) {
            return console_usage(console, "%s", error);
        }
        *rows[i].value = (uint32_t)value;
    }
    options->rate_per_s = rate_per_s;
    return CLIENT_DONE;
}

/* What does not go together. */
static enum client_exit options_check(struct console *console, const struct bench_options *options)
{
    /* What is sent at once fits the write queue of a connection. */
    if (options->payments > BENCH_UNANSWERED_MAX / options->in_flight) {
        return console_usage(console,
                             "--in-flight %u of --payments %u: at most %d payments of a "
                             "connection are on their way at once",
                             options->in_flight, options->payments, BENCH_UNANSWERED_MAX);
    }
    if (options->threads > options->connections) {
        return console_usage(console, "--threads %u: each needs a connection of its own",
                             options->threads);
    }
    return CLIENT_DONE;
}

enum client_exit bench_options_read(struct console *console, struct bench_options *options)
{
    *options = (struct bench_options){.rate_per_s = 0};
    enum client_exit end = read_numbers(console, options);
    end = end == CLIENT_DONE ? read_words(console, options) : end;
    end = end == CLIENT_DONE ? read_mix(console, options) : end;
    return end == CLIENT_DONE ? options_check(console, options) : end;
}
