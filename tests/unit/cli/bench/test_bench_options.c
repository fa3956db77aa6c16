#include "cli/bench/bench_options.h"

#include "cli/commands/verbs.h"
#include "tests/support/check.h"

#include <stdio.h>
#include <string.h>

enum { WORDS_MAX = 40 };

static char errors[4096];
static char line_copy[1024];

/* Reads the options of a command line, its words separated by '|', for three nodes. */
static enum client_exit read_line(struct console *console, const char *line,
                                  struct bench_options *options)
{
    char *words[WORDS_MAX];
    int count = 0;
    int used = 0;
    char error[ARGS_ERROR_BYTES];
    char *rest = line_copy;
    (void)snprintf(line_copy, sizeof(line_copy), "bench|--node|a:1,b:2,[::1]:3%s%s",
                   line[0] == '\0' ? "" : "|", line);
    while (rest != NULL) {
        assert_true(count < WORDS_MAX);
        words[count] = strsep(&rest, "|");
        count += 1;
    }
    struct command_verb made;
    const struct verb *verb = verb_find(words, count, &used, &made);
    assert_non_null(verb);
    const struct option *const tables[] = {verb_options(), verb->options};
    *console = (struct console){.verb = verb, .out = stdout};
    console->errors = fmemopen(errors, sizeof(errors), "w");
    assert_non_null(console->errors);
    check_ok(args_parse(&console->args, count - used, words + used, tables, 2, error));
    assert_int_equal(console_open(console, verb), CLIENT_DONE);
    enum client_exit end = bench_options_read(console, options);
    assert_int_equal(fclose(console->errors), 0);
    return end;
}

static struct bench_options options_of(const char *line)
{
    struct console console;
    struct bench_options options;
    if (read_line(&console, line, &options) != CLIENT_DONE) {
        fail_msg("%s: %s", line, errors);
    }
    console_close(&console);
    return options;
}

static void check_refused(const char *line, const char *sentence)
{
    struct console console;
    struct bench_options options;
    errors[0] = '\0';
    const enum client_exit end = read_line(&console, line, &options);
    console_close(&console);
    if (end != CLIENT_USAGE || strstr(errors, sentence) == NULL) {
        fail_msg("%s: %d, %s", line, (int)end, errors);
    }
}

static void test_without_options(void **state)
{
    (void)state;
    const struct bench_options options = options_of("--seed|0");
    const struct bench_options wanted = {.connections = 8,
                                         .in_flight = 16,
                                         .payments = 1,
                                         .accounts = 1000,
                                         .mix_payments = 1,
                                         .ids_v7 = true,
                                         .threads = 1,
                                         .seconds = 10,
                                         .exponent = BENCH_ZIPF_EXPONENT,
                                         .verify = BENCH_VERIFY_IDS};
    assert_memory_equal(&options, &wanted, sizeof(wanted));
}

static void test_all_of_them(void **state)
{
    (void)state;
    const struct bench_options options =
        options_of("--rate|5000|--connections|3|--in-flight|24|--payments|8192|--accounts|10000000|"
                   "--distribution|zipf|--mix|9:1|--stale|--ids|random|--to|leader|--threads|3|"
                   "--warmup|5|--seconds|3600|--verify|0|--seed|7|--exponent|0.5");
    const struct bench_options wanted = {.rate_per_s = 5000,
                                         .connections = 3,
                                         .in_flight = 24,
                                         .payments = 8192,
                                         .accounts = 10000000,
                                         .distribution = BENCH_ZIPF,
                                         .mix_payments = 9,
                                         .mix_reads = 1,
                                         .stale = true,
                                         .target = BENCH_TO_LEADER,
                                         .seed = 7,
                                         .exponent = 0.5,
                                         .threads = 3,
                                         .warmup_s = 5,
                                         .seconds = 3600};
    assert_memory_equal(&options, &wanted, sizeof(wanted));
    assert_int_equal(options_of("--mix|0:1").mix_payments, 0);
    assert_string_equal(bench_distribution_name(options_of("--distribution|hot").distribution),
                        "hot");
}

static void test_what_is_wrong_is_named(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        {"--connections|4097", "--connections 4097: must be"},
        {"--payments|8193", "--payments 8193"},
        {"--rate|0", "--rate 0"},
        {"--in-flight|1024|--payments|193",
         "--in-flight 1024 of --payments 193: a connection can have at most 196608"},
        {"--connections|2|--threads|3", "--threads 3: each thread needs its own connection"},
        {"--distribution|zip", "--distribution zip: must be one of: uniform, zipf, hot"},
        {"--ids|v4", "must be one of: v7, random"},
        {"--exponent|1", "needs --distribution zipf"},
        {"--distribution|zipf|--exponent|nan", "--exponent nan"},
        {"--distribution|zipf|--exponent|5.1", "--exponent 5.1"},
        {"--backlog|5", "need --rate"},
        {"--reads|payment|--mix|0:1", "needs a --mix"},
        {"--verify|some", "--verify some"},
        {"--to|c:9", "--to c:9"},
        {"--to|", "must be one of: all, leader"}};
    static const char *const mixes[] = {"",       "1",     ":",    "1:",   ":1",  "0:0",
                                        "1001:1", "1:1:1", "1:-1", "01:1", "a:b", "12345678:1"};
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        check_refused(rows[i][0], rows[i][1]);
    }
    for (size_t i = 0; i < sizeof(mixes) / sizeof(mixes[0]); i++) {
        char line[64];
        (void)snprintf(line, sizeof(line), "--mix|%s", mixes[i]);
        check_refused(line, "must be PAYMENTS:READS as 9:1, each at most 1000");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_without_options),
        cmocka_unit_test(test_all_of_them),
        cmocka_unit_test(test_what_is_wrong_is_named),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
