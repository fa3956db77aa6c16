#include "base/system/zone.h"

#include "tests/support/check.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static int64_t utc(const char *text)
{
    int64_t time_ns = 0;
    assert_true(time_parse(text_of(text), &time_ns));
    return time_ns;
}

static void test_typed_times(void **state)
{
    (void)state;
    static const char *const same[] = {"2026-11-23 10:15:00Z",      "2026-11-23T10:15Z",
                                       "2026-11-23 11:15:00+01",    "2026-11-23 04:45:00.0 -0530",
                                       "2026-11-23T11:15:00+01:00", "2026-11-23 10:15 UTC"};
    static const char *const wrong[] = {"2026-11-23 10:15:00", "2026-11-23 10:15 CET",
                                        "2026-11-23 10:15+1", "23.11.2026 10:15:00Z"};
    int64_t time_ns = 0;
    for (size_t i = 0; i < ARRAY_COUNT(same); i++) {
        assert_true(time_read(text_of(same[i]), &time_ns));
        assert_int_equal(time_ns, utc("2026-11-23T10:15:00Z"));
    }
    for (size_t i = 0; i < ARRAY_COUNT(wrong); i++) {
        assert_false(time_read(text_of(wrong[i]), &time_ns));
    }
}

static void check(const char *name, const char *local, const char *wanted, bool unique)
{
    struct zone zone;
    int64_t time_ns = 0;
    assert_true(zone_open(&zone, name));
    assert_int_equal(zone_to_utc(&zone, utc(local), &time_ns), unique);
    assert_int_equal(time_ns, utc(wanted));
}

static void test_zones(void **state)
{
    (void)state;
    check("-05:30", "2024-01-01T00:00:00Z", "2024-01-01T05:30:00Z", true);
    check("+01:00", "1970-01-01T00:00:00Z", "1970-01-01T00:00:00Z", true);
    check("Europe/Berlin", "2024-03-31T00:00:00Z", "2024-03-30T23:00:00Z", true);
    check("Europe/Berlin", "2024-04-01T00:00:00Z", "2024-03-31T22:00:00Z", true);
    check("Europe/Berlin", "2024-10-27T02:30:00Z", "2024-10-27T00:30:00Z", false);
    /* That day had no midnight, and began at one o'clock. */
    check("America/Sao_Paulo", "2018-11-04T00:00:00Z", "2018-11-04T03:00:00Z", false);
    struct zone zone;
    char text[ZONE_TIME_BYTES];
    assert_false(zone_open(&zone, "Europe/Berln"));
    assert_false(zone_open(&zone, "Europe"));
    assert_true(zone_open(&zone, "America/St_Johns"));
    zone_format(&zone, utc("2024-01-01T00:00:00Z"), text);
    assert_string_equal(text, "2023-12-31T20:30:00.000000000-03:30");
}

static bool same_reading(const char *name, const char *typed, const char *recorded)
{
    struct zone zone;
    int64_t time_ns = 0;
    assert_true(zone_open(&zone, name) && zone_time_read(&zone, true, text_of(typed), &time_ns));
    return zone_same_reading(&zone, time_ns, utc(recorded));
}

static void a_date_is_recognized_in_another_zone(void **state)
{
    (void)state;
    assert_true(same_reading("America/New_York", "2025-12-01", "2025-12-01T00:00:00Z"));
    assert_true(same_reading("UTC", "2025-12-01", "2025-11-30T18:15:00Z"));
    assert_true(same_reading("America/Sao_Paulo", "2018-11-04", "2018-11-03T10:00:00Z"));
    assert_true(same_reading("Asia/Tokyo", "2025-12-01 09:10", "2025-12-01T14:10:00Z"));
    assert_false(same_reading("America/New_York", "2025-12-02", "2025-12-01T00:00:00Z"));
    assert_false(same_reading("America/New_York", "2025-11-30", "2025-12-01T00:00:00Z"));
    assert_false(same_reading("Pacific/Auckland", "2025-12-01", "2025-12-01T11:00:00Z"));
    assert_false(same_reading("UTC", "2025-12-01", "2025-12-01T00:01:00Z"));
}

static void a_file_that_is_cut_anywhere_is_corrupt(void **state)
{
    (void)state;
    char bytes[8192];
    char path[4096];
    struct zone zone;
    assert_false(zone_open(&zone, "America") || zone.is_corrupt);
    FILE *file = fopen("/usr/share/zoneinfo/America/New_York", "re");
    assert_non_null(file);
    size_t size = fread(bytes, 1, sizeof(bytes), file);
    assert_int_equal(fclose(file), 0);
    char *dir = test_dir_make();
    (void)snprintf(path, sizeof(path), "%s/Cut", dir);
    file = fopen(path, "we");
    assert_non_null(file);
    assert_int_equal(fwrite(bytes, 1, size, file), size);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(setenv("TZDIR", dir, 1), 0);
    check("Cut", "2100-07-01T00:00:00Z", "2100-07-01T04:00:00Z", true);
    while (size-- > 0) {
        assert_int_equal(truncate(path, (off_t)size), 0);
        assert_false(zone_open(&zone, "Cut"));
        assert_true(zone.is_corrupt);
    }
    assert_int_equal(unsetenv("TZDIR"), 0);
    test_dir_remove(dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_typed_times),
        cmocka_unit_test(test_zones),
        cmocka_unit_test(a_date_is_recognized_in_another_zone),
        cmocka_unit_test(a_file_that_is_cut_anywhere_is_corrupt),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
