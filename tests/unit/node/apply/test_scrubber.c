/* The thread of the scrub: it goes round, ends when told to, and reports damage. */
#include "node/apply/scrubber.h"

#include "ledger/scrub/scrub_internal.h"
#include "ledger/storage/store_parties.h"
#include "node/apply/scrub_marker.h"
#include "tests/support/child.h"
#include "tests/support/driver_fixture.h"
#include "tests/support/ledger_driver.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { DAMAGED = 42 };

static int set_up(void **state)
{
    (void)state;
    driver_open(&driver);
    driver.damaged = true;
    driver_lead(&driver);
    driver_make_bank(&driver);
    check_ok(ledger_flush(driver.ledger));
    return 0;
}

static void damaged(void *data, const char *what)
{
    (void)data;
    (void)fprintf(stderr, "%s\n", what);
    _exit(DAMAGED);
}

static struct scrubber *scrubber_start(void)
{
    struct scrubber *scrubber = NULL;
    const struct scrubber_options options = {
        .ledger = driver.ledger, .metrics = &driver.metrics, .damaged = damaged};
    check_ok(scrubber_open(&scrubber, &options));
    return scrubber;
}

static void wait_for_a_pass(void)
{
    const struct timespec pause = {.tv_nsec = 2000000};
    while (metric_get(&driver.metrics, METRIC_SCRUB_PASSES) == 0) {
        (void)nanosleep(&pause, NULL);
    }
}

static void it_goes_round_and_ends(void **state)
{
    (void)state;
    scrubber_close(NULL);
    scrubber_close(scrubber_start()); /* at once */
    struct scrubber *scrubber = scrubber_start();
    wait_for_a_pass();
    assert_true(metric_get(&driver.metrics, METRIC_SCRUB_ROWS) > 10);
    scrubber_close(scrubber);
}

static void scrub_a_damaged_file(void *data)
{
    (void)data;
    static char bytes[1 << 20];
    char path[512];
    (void)snprintf(path, sizeof(path), "%s/data.mdb", driver.dir);
    const int fd = open(path, O_RDWR | O_CLOEXEC);
    assert_true(fd >= 0);
    const ssize_t size = pread(fd, bytes, sizeof(bytes), 0);
    for (ssize_t i = 0; i + 5 < size; i++) {
        if (memcmp(bytes + i, "alice", 5) == 0) {
            assert_int_equal(pwrite(fd, "A", 1, i), 1);
        }
    }
    (void)scrubber_start();
    wait_for_a_pass();
}

static void damage_is_reported(void **state)
{
    (void)state;
    char output[1024];
    assert_int_equal(child_run(scrub_a_damaged_file, NULL, output, sizeof(output)), DAMAGED);
    assert_non_null(strstr(output, "checksum is wrong"));
}

/* Continues a pass whose saved counts are wrong. */
static void resume_with_wrong_counts(void *data)
{
    (void)data;
    struct scrub *scrub = NULL;
    struct scrubber *scrubber = NULL;
    bool done = false;
    const struct scrubber_options options = {
        .ledger = driver.ledger,
        .metrics = &driver.metrics,
        .ledger_path = driver.dir,
        .dir_fd = open(driver.dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC),
        .damaged = damaged};
    check_ok(scrub_open(&scrub, driver.ledger, SCRUB_IN_PIECES));
    check_ok(scrub_step(scrub, 1, &done));
    scrub->rows[TABLE_ACCOUNT_IDS]++;
    scrub_marker_write(options.dir_fd, driver.dir, scrub, 1);
    scrub_close(scrub);
    check_ok(scrubber_open(&scrubber, &options));
    wait_for_a_pass();
    scrubber_close(scrubber);
    assert_string_equal(ledger_damage(driver.ledger), "");
}

static void wrong_counts_of_a_resumed_pass_are_no_corruption(void **state)
{
    (void)state;
    char output[1024];
    assert_int_equal(child_run(resume_with_wrong_counts, NULL, output, sizeof(output)),
                     CHILD_RETURNED);
    assert_non_null(strstr(output, "the continued pass begins again: rows are missing"));
}

static void surplus_row_put(struct store_view *view, struct position *position)
{
    (void)position;
    const struct party party = user_party(USER_EVENTS_NARROWED, 1);
    account_event_put(&view->view, &party, 1);
}

static void wrong_counts_that_a_full_pass_confirms_are_corruption(void **state)
{
    (void)state;
    char output[1024];
    driver_resign(&driver);
    driver_change(&driver, surplus_row_put);
    assert_int_equal(child_run(resume_with_wrong_counts, NULL, output, sizeof(output)), DAMAGED);
    assert_non_null(strstr(output, "the continued pass begins again"));
    assert_non_null(strstr(output, "other rows than the records make"));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(it_goes_round_and_ends),
        TEST(damage_is_reported),
        TEST(wrong_counts_of_a_resumed_pass_are_no_corruption),
        TEST(wrong_counts_that_a_full_pass_confirms_are_corruption),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
