/* Both forms of a result. */
#include "cli/bench/bench_report.h"

#include "tests/support/bench_rig.h"
#include "tests/support/check.h"

#include <stdio.h>
#include <string.h>

static struct bench_rig *rig;
static struct message_reader *reader;
static char text[8192];

/* Two seconds, 3,000 payments, one node that was read and one that was not. */
static int set_up(void **state)
{
    (void)state;
    check_ok(message_reader_open(&reader, MESSAGE_BYTES_MAX));
    rig = bench_rig_open(2346);
    bench_rig_add(rig, 2347);
    rig->options.seconds = 2;
    rig->options.warmup_s = 1;
    struct bench_result *result = &rig->result;
    result->window = (struct bench_counts){.posted = 3000, .refused = 7, .overloaded = 5};
    result->seconds = calloc(bench_seconds(&rig->options), sizeof(*result->seconds));
    assert_non_null(result->seconds);
    result->seconds[1].counts.posted = 1400;
    histogram_add(&result->latency_us, 50);
    result->errors.counts[BENCH_CODES - 1] = 7;
    result->busiest_cpu_ns = result->cpu_ns = 1500000000;
    result->nodes[1] = (struct bench_node){.known = true, .elapsed_s = 2};
    result->nodes[1].figures[BENCH_LEADER] = 1;
    result->nodes[1].figures[BENCH_CPU_S] = 3;
    result->nodes[1].figures[BENCH_PAYMENTS] = 3000;
    result->nodes[1].figures[BENCH_ENTRIES] = 100;
    result->checks = (struct bench_checks){.totals_read = true,
                                           .totals_balance = true,
                                           .moved_right = true,
                                           .moved_minor = 300000,
                                           .ids_checked = 4};
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    bench_rig_close(rig);
    message_reader_close(reader);
    return 0;
}

static void check_has(const char *wanted)
{
    if (strstr(text, wanted) == NULL) {
        fail_msg("not in it: %s\n%s", wanted, text);
    }
}

static void test_json(void **state)
{
    (void)state;
    const struct value *root = NULL;
    struct failure failure;
    struct buffer out;
    const struct console console = {.options = rig->client};
    buffer_init(&out, sizeof(text));
    bench_report_json(&console, &rig->options, &rig->result, &out);
    assert_int_equal(
        message_parse(reader, (struct text){(char *)out.data, out.size}, &root, &failure), CODE_OK);
    write_u8(&out, '\0');
    memcpy(text, out.data, out.size);
    buffer_deinit(&out);
    check_has("\"payments_per_s\":1500.000,");
    check_has("\"measured\":{\"posted\":3000,\"refused\":7,\"overloaded\":5,");
    check_has("\"errors\":{\"other\":7}");
    check_has("\"latency_us\":{\"count\":1,\"p50\":50,");
    check_has("\"cpu_us_per_payment\":500.000,\"busy\":false");
    check_has("{\"address\":\"127.0.0.1:2346\",\"known\":false}");
    check_has("\"known\":true,\"leader\":true,\"cpu_s\":3.000,\"cpu_cores\":1.500,");
    check_has("\"payments_per_entry\":30.000}");
    check_has("\"checks\":{\"passed\":true,");
    check_has("\"series\":[{\"second\":-1,\"posted\":0,");
    check_has("{\"second\":0,\"posted\":1400,");
}

static void test_text(void **state)
{
    (void)state;
    struct console console = {.options = rig->client, .out = fmemopen(text, sizeof(text), "w")};
    assert_non_null(console.out);
    rig->result.checks.moved_right = false;
    rig->result.checks.ids_missing = 1;
    bench_report_text(&console, &rig->options, &rig->result);
    assert_int_equal(fclose(console.out), 0);
    check_has("1500 payments/s, 0 reads/s in 2 s");
    check_has("3000 posted, 7 refused (5 overloaded), 0 unknown");
    check_has("127.0.0.1:2347  leader");
    check_has("3000.00 BENCH moved, NOT AS ACKNOWLEDGED");
    check_has("3 are there, 1 missing");
}

static void test_what_the_checks_mean_together(void **state)
{
    (void)state;
    const struct bench_checks good = rig->result.checks;
    assert_true(bench_checks_passed(&good) && !bench_checks_failed(&good));
    for (int i = 0; i < 5; i++) {
        struct bench_checks checks = good;
        checks.totals_read = i != 0;
        checks.ids_unread = i == 1 ? 1 : 0;
        checks.totals_balance = i != 2;
        checks.moved_right = i != 3;
        checks.ids_missing = i == 4 ? 1 : 0;
        assert_false(bench_checks_passed(&checks));
        assert_int_equal(bench_checks_failed(&checks), i >= 2); /* the others are not known */
    }
    assert_false(bench_generator_busy(&rig->options, &rig->result));
    rig->result.busiest_cpu_ns = 1620000001;
    assert_true(bench_generator_busy(&rig->options, &rig->result));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_json, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_text, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_what_the_checks_mean_together, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
