/* Dates, times and seqs as people write them. */
#include "cli/console/point.h"

#include "tests/support/check.h"

#include <string.h>

static struct buffer out;

static enum client_exit point_of(const char *field, const char *value, char *text, size_t text_size)
{
    static const struct option options[] = {{"--at", POINT_VALUE, false, ""}, OPTIONS_END};
    static const struct verb verb = {.name = "test", .words = ""};
    char message[512] = "";
    struct console console = {.verb = &verb,
                              .errors = fmemopen(message, sizeof(message), "w"),
                              .args = {.options = {{&options[0], value}}, .options_count = 1}};
    buffer_init(&out, 1024);
    struct json_writer writer = json_writer_of(&out);
    const enum client_exit end = point_option(&console, &writer, "--at", field);
    (void)snprintf(text, text_size, "%.*s", (int)out.size, (const char *)out.data);
    buffer_deinit(&out);
    (void)fclose(console.errors);
    return end;
}

static enum client_exit point(const char *value, char *text, size_t text_size)
{
    return point_of("at", value, text, text_size);
}

static void a_date_is_that_whole_day(void **state)
{
    (void)state;
    char text[128];
    assert_int_equal(point_of("from", "2026-12-31", text, sizeof(text)), CLIENT_DONE);
    assert_string_equal(text, "\"from\":\"2026-12-31T00:00:00.000000000Z\"");
    assert_int_equal(point("2026-12-31", text, sizeof(text)), CLIENT_DONE);
    assert_string_equal(text, "\"at\":\"2027-01-01T00:00:00.000000000Z\"");
    assert_int_equal(point("2027-01-01T08:00:00.5Z", text, sizeof(text)), CLIENT_DONE);
    assert_string_equal(text, "\"at\":\"2027-01-01T08:00:00.500000000Z\"");
    assert_int_equal(point("120", text, sizeof(text)), CLIENT_DONE);
    assert_string_equal(text, "\"at\":120");
    assert_int_equal(point("yesterday", text, sizeof(text)), CLIENT_USAGE);
    assert_int_equal(point("2027-02-30", text, sizeof(text)), CLIENT_USAGE);
    assert_int_equal(point("2027-01-01T08:00:00", text, sizeof(text)), CLIENT_USAGE);
    assert_int_equal(point("2027-01-01T08:00:00+01:00", text, sizeof(text)), CLIENT_DONE);
    assert_string_equal(text, "\"at\":\"2027-01-01T07:00:00.000000000Z\"");
    assert_int_equal(point("2261-12-31", text, sizeof(text)), CLIENT_DONE);
    assert_string_equal(text, "\"at\":\"2261-12-31T23:59:59.999999999Z\"");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_date_is_that_whole_day),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
