/* Reads the options of `payledger bench`, and refuses what does not go together. */
#include "cli/bench/bench_options.h"

#include "base/check.h"
#include "base/crypto/crypto.h"
#include "base/text/json_text.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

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

/* Of each pair the first word is the default, and the second one sets the flag. */
static enum client_exit read_words(struct console *console, struct bench_options *options)
{
    bool ids_random = false;
    const struct {
        const char *name;
        const char *words[2];
        bool *flag;
    } rows[] = {
        {"--ids", {"v7", "random"}, &ids_random},
        {"--shape", {"plain", "order"}, &options->orders},
        {"--arrivals", {"poisson", "uniform"}, &options->uniform_arrivals},
        {"--reads", {"account", "payment"}, &options->read_payments},
        {"--retry", {"off", "on"}, &options->retry},
        {"--progress", {"off", "on"}, &options->progress},
    };
    uint32_t index = 0;
    enum client_exit end = read_word(console, "--distribution", distribution_names,
                                     ARRAY_COUNT(distribution_names), &index);
    options->distribution = (enum bench_distribution)index;
    for (size_t i = 0; i < ARRAY_COUNT(rows) && end == CLIENT_DONE; i++) {
        end = read_word(console, rows[i].name, rows[i].words, 2, &index);
        *rows[i].flag = index == 1;
    }
    if (!args_has(&console->args, "--progress")) {
        options->progress = isatty(fileno(console->errors)) == 1;
    }
    options->ids_v7 = !ids_random;
    options->stale = args_has(&console->args, "--stale");
    options->series = args_value(&console->args, "--series", 0);
    options->flush_dir = args_value(&console->args, "--flush-dir", 0);
    return end;
}

static enum client_exit read_target(struct console *console, struct bench_options *options)
{
    static const char *const targets[] = {"all", "leader", "followers"};
    const char *value = args_value(&console->args, "--to", 0);
    for (uint32_t i = 0; value != NULL && i < console->options.nodes_count; i++) {
        char address[ADDRESS_TEXT_BYTES];
        address_format(console->options.nodes[i].host, console->options.nodes[i].port, address);
        if (strcmp(address, value) == 0) {
            options->target = BENCH_TO_ONE;
            options->target_node = i;
            return CLIENT_DONE;
        }
    }
    uint32_t index = 0;
    const enum client_exit end = read_word(console, "--to", targets, ARRAY_COUNT(targets), &index);
    options->target = (enum bench_target)index;
    return end;
}

static enum client_exit read_exponent(struct console *console, struct bench_options *options)
{
    const char *value = args_value(&console->args, "--exponent", 0);
    char *end = NULL;
    options->exponent = value == NULL ? BENCH_ZIPF_EXPONENT : strtod(value, &end);
    if (value != NULL && (value[strspn(value, "0123456789.")] != '\0' || end == value ||
                          *end != '\0' || options->exponent > (double)BENCH_EXPONENT_MAX)) {
        return console_usage(console,
                             "--exponent %.40s: must be a number from 0 to %d, such as 0.99", value,
                             BENCH_EXPONENT_MAX);
    }
    return CLIENT_DONE;
}

static enum client_exit read_verify(struct console *console, struct bench_options *options)
{
    const char *value = args_value(&console->args, "--verify", 0);
    uint64_t count = BENCH_VERIFY_IDS;
    if (value != NULL && (strcmp(value, "all") == 0 || strcmp(value, "none") == 0)) {
        count = strcmp(value, "all") == 0 ? BENCH_VERIFY_MAX : 0;
    } else if (value != NULL && !number_parse(value, BENCH_VERIFY_MAX, &count)) {
        return console_usage(console, "--verify %.40s: must be all, none or a number up to %d",
                             value, BENCH_VERIFY_MAX);
    }
    options->verify = (uint32_t)(count < BENCH_IDS_MAX ? count : BENCH_IDS_MAX);
    return CLIENT_DONE;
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
        {"--seconds", 10, 1, BENCH_MEASURED_S_MAX, &options->seconds},
        {"--backlog", 0, 1, BENCH_BACKLOG_MAX, &options->backlog},
    };
    char error[ARGS_ERROR_BYTES];
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        uint64_t value = 0;
        if (args_number(&console->args, rows[i].name, rows[i].fallback, rows[i].min, rows[i].max,
                        &value, error) != STATUS_OK) {
            return console_usage(console, "%s", error);
        }
        *rows[i].value = (uint32_t)value;
    }
    options->rate_per_s = rate_per_s;
    uint32_t chance = 0;
    random_bytes(&chance, sizeof(chance));
    if (args_number(&console->args, "--seed", chance, 0, JSON_INTEGER_MAX, &options->seed, error) !=
        STATUS_OK) {
        return console_usage(console, "%s", error);
    }
    return CLIENT_DONE;
}

/* What does not go together. */
static enum client_exit options_check(struct console *console, const struct bench_options *options)
{
    /* What is sent at once fits the write queue of a connection. */
    const uint32_t weight = options->orders ? BENCH_ORDER_WEIGHT : 1;
    if (options->payments > BENCH_UNANSWERED_MAX / weight / options->in_flight) {
        return console_usage(
            console,
            "--in-flight %u of --payments %u: a connection can have at most %u payments in flight",
            options->in_flight, options->payments, BENCH_UNANSWERED_MAX / weight);
    }
    if (options->orders && (options->accounts < BENCH_ORDER_ACCOUNTS_MIN ||
                            options->payments > BATCH_ITEMS_MAX / weight)) {
        return console_usage(console,
                             "--shape order needs at least %d --accounts and at most %u --payments",
                             BENCH_ORDER_ACCOUNTS_MIN, BATCH_ITEMS_MAX / weight);
    }
    if (options->threads > options->connections) {
        return console_usage(console, "--threads %u: each thread needs its own connection",
                             options->threads);
    }
    if (options->rate_per_s == 0 &&
        (options->backlog > 0 || args_has(&console->args, "--arrivals"))) {
        return console_usage(console, "--arrivals and --backlog need --rate");
    }
    if (options->distribution != BENCH_ZIPF && args_has(&console->args, "--exponent")) {
        return console_usage(console, "--exponent needs --distribution zipf");
    }
    if (options->read_payments && options->mix_payments == 0) {
        return console_usage(console, "--reads payment needs a --mix that sends payments");
    }
    return CLIENT_DONE;
}

enum client_exit bench_options_read(struct console *console, struct bench_options *options)
{
    *options = (struct bench_options){.rate_per_s = 0};
    enum client_exit end = read_numbers(console, options);
    end = end == CLIENT_DONE ? read_words(console, options) : end;
    end = end == CLIENT_DONE ? read_mix(console, options) : end;
    end = end == CLIENT_DONE ? read_target(console, options) : end;
    end = end == CLIENT_DONE ? read_exponent(console, options) : end;
    end = end == CLIENT_DONE ? read_verify(console, options) : end;
    return end == CLIENT_DONE ? options_check(console, options) : end;
}
