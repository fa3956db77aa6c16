/* Counts of several workers add up, and times are in their buckets. */
#include "gateway/session/tally.h"

#include "tests/support/check.h"

#include <string.h>

static void expect(const struct buffer *out, const char *line)
{
    if (memmem(out->data, out->size, line, strlen(line)) == NULL) {
        fail_msg("\n%.*s\nhas no\n%s", (int)out->size, (const char *)out->data, line);
    }
}

static void all_workers_are_one_sum(void **state)
{
    (void)state;
    static struct tally one;
    static struct tally other;
    const struct tally *const tallies[] = {&one, &other};
    struct buffer out;
    buffer_init(&out, 1 << 20);
    tally_add(&one.answers[CODE_OK], 2);
    tally_add(&other.answers[CODE_OK], 1);
    tally_add(&other.answers[CODE_OVERLOADED], 5);
    tally_add(&one.unlogged, 7);
    tally_time(&one, CLASS_PAY, 100); /* a bound belongs to its own bucket */
    tally_time(&other, CLASS_PAY, 101);
    tally_time(&other, CLASS_PAY, 5000001);
    tally_time(&other, CLASS_LIST, 5000000);
    tally_render(tallies, 2, &out);
    expect(&out, "payledger_answers_total{code=\"ok\"} 3\n");
    expect(&out, "payledger_answers_total{code=\"overloaded\"} 5\n");
    expect(&out, "payledger_answers_total{code=\"unknown\"} 0\n");
    expect(&out, "payledger_requests_unlogged_total 7\n");
    expect(&out, "payledger_request_seconds_bucket{class=\"pay\",le=\"0.0001\"} 1\n");
    expect(&out, "payledger_request_seconds_bucket{class=\"pay\",le=\"0.0002\"} 2\n");
    expect(&out, "payledger_request_seconds_bucket{class=\"pay\",le=\"5\"} 2\n");
    expect(&out, "payledger_request_seconds_bucket{class=\"pay\",le=\"+Inf\"} 3\n");
    expect(&out, "payledger_request_seconds_sum{class=\"pay\"} 5.000202\n");
    expect(&out, "payledger_request_seconds_count{class=\"pay\"} 3\n");
    expect(&out, "payledger_request_seconds_bucket{class=\"list\",le=\"2\"} 0\n");
    expect(&out, "payledger_request_seconds_bucket{class=\"list\",le=\"5\"} 1\n");
    buffer_deinit(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(all_workers_are_one_sum)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
