/*
 * The ledger's clock: each of its rules, with clocks that are wrong, jump, sleep and disagree.
 * Times are told as what they are ahead of the true one.
 */
#include "node/policy/log_clock.h"
#include "tests/support/check.h"

#include <string.h>

#define MS     INT64_C(1000000)
#define SECOND (1000 * MS)
#define HOUR   (3600 * SECOND)
#define DAY    (24 * HOUR)
#define TRUE_OFFSET_NS                                                                             \
    (INT64_C(1800000000) * SECOND) /* true time is the boot clock's plus this                      \
                                    */

enum { LOOKS_OF_10_S = 100, LOOKS_OF_2_S = 20 };

/* One node that looks around; its peers are up or not, each with its error. */
struct fixture {
    struct log_clock clock;
    uint64_t boot_ns;
    uint32_t voters;
    uint32_t up;               /* the first so many are, this node among them */
    int64_t errors[NODES_MAX]; /* of the wall clocks */
    int64_t last_ns;           /* the ledger's last time, as an error; 0 time: none */
    bool empty;
    bool leads;
    uint64_t term;
};

static struct fixture cluster(uint32_t voters, uint32_t up)
{
    return (struct fixture){.boot_ns = 5 * (uint64_t)SECOND,
                            .voters = voters,
                            .up = up,
                            .last_ns = -SECOND,
                            .leads = true,
                            .term = 1};
}

static int64_t true_ns(const struct fixture *fixture)
{
    return TRUE_OFFSET_NS + (int64_t)fixture->boot_ns;
}

static void look(struct fixture *fixture, uint32_t times)
{
    for (uint32_t i = 0; i < times; i++) {
        int64_t offsets_ns[NODES_MAX];
        for (uint32_t node = 0; node < fixture->up; node++) {
            offsets_ns[node] = TRUE_OFFSET_NS + fixture->errors[node];
        }
        fixture->boot_ns += STATUS_PERIOD_MS * (uint64_t)MS;
        const struct clock_view view = {
            .boot_ns = fixture->boot_ns,
            .offsets_ns = offsets_ns,
            .count = fixture->up,
            .voters = fixture->voters,
            .last_ns = fixture->empty ? 0 : true_ns(fixture) + fixture->last_ns,
            .leads = fixture->leads,
            .term = fixture->term};
        log_clock_look(&fixture->clock, &view);
    }
}

static void step_all(struct fixture *fixture, int64_t error_ns)
{
    for (uint32_t i = 0; i < NODES_MAX; i++) {
        fixture->errors[i] = error_ns;
    }
}

static void expect(const struct fixture *fixture, enum log_clock_state state, int64_t ahead_ns)
{
    assert_string_equal(log_clock_state_name(fixture->clock.state), log_clock_state_name(state));
    if (state != LOG_CLOCK_NONE) {
        assert_int_equal(fixture->clock.offset_ns - TRUE_OFFSET_NS, ahead_ns);
    }
}

/* ---- rule 1 --------------------------------------------------------------------------------- */

static void a_majority_of_all_voters_is_sure(void **state)
{
    (void)state;
    for (uint32_t voters = 1; voters <= 5; voters++) {
        const uint32_t majority = voters / 2 + 1;
        struct fixture fixture = cluster(voters, majority);
        look(&fixture, 1);
        expect(&fixture, LOG_CLOCK_SURE, 0);
        if (majority > 1) {
            fixture = cluster(voters, majority - 1);
            look(&fixture, 1);
            expect(&fixture, LOG_CLOCK_NONE, 0);
        }
    }
}

static void one_wrong_clock_is_outvoted_wherever_it_is(void **state)
{
    (void)state;
    for (uint32_t wrong = 0; wrong < 3; wrong++) {
        struct fixture fixture = cluster(3, 3);
        fixture.errors[wrong] = 300 * DAY;
        look(&fixture, 1);
        expect(&fixture, LOG_CLOCK_SURE, 0);
        fixture.errors[wrong] = -300 * DAY;
        look(&fixture, 200);
        expect(&fixture, LOG_CLOCK_SURE, 0);
    }
    struct fixture two_of_five = cluster(5, 5);
    two_of_five.errors[0] = 300 * DAY;
    two_of_five.errors[3] = 300 * DAY;
    look(&two_of_five, 1);
    expect(&two_of_five, LOG_CLOCK_SURE, 0);
}

static void the_median_of_the_group_counts(void **state)
{
    (void)state;
    struct fixture fixture = cluster(3, 3);
    memcpy(fixture.errors, (int64_t[]){40 * MS, -20 * MS, 10 * MS}, 3 * sizeof(int64_t));
    look(&fixture, 1);
    expect(&fixture, LOG_CLOCK_SURE, 10 * MS);
    fixture.up = 2; /* of an even number the earlier one of the middle */
    look(&fixture, 1);
    expect(&fixture, LOG_CLOCK_SURE, -20 * MS);
}

static void a_group_is_one_second_wide(void **state)
{
    (void)state;
    int64_t offset_ns = 7;
    assert_true(clock_majority((int64_t[]){SECOND, 0}, 2, 3, &offset_ns));
    assert_int_equal(offset_ns, 0);
    offset_ns = 7;
    assert_false(clock_majority((int64_t[]){SECOND + 1, 0}, 2, 3, &offset_ns));
    assert_int_equal(offset_ns, 7);
}

static void of_two_groups_the_earlier_one_counts(void **state)
{
    (void)state;
    int64_t offset_ns = 0;
    assert_true(clock_majority((int64_t[]){1600 * MS, 0, 800 * MS}, 3, 3, &offset_ns));
    assert_int_equal(offset_ns, 0); /* {0, 800} before {800, 1600} */
    assert_true(clock_majority((int64_t[]){0, 0, 900 * MS, HOUR, 1800 * MS}, 5, 5, &offset_ns));
    assert_int_equal(offset_ns, 0);
}

/* ---- rule 2 --------------------------------------------------------------------------------- */

static void a_wrong_node_that_takes_over_goes_on_with_the_old_clock(void **state)
{
    (void)state;
    struct fixture fixture = cluster(3, 2);
    fixture.errors[0] = 300 * DAY; /* this node; node 3, which led, is dead */
    for (int i = 0; i < 40; i++) {
        log_clock_hear(&fixture.clock, 7, true, LOG_CLOCK_SURE, TRUE_OFFSET_NS + 3 * MS);
    }
    fixture.term = 8;
    look(&fixture, 1);
    expect(&fixture, LOG_CLOCK_HELD, 3 * MS);
    look(&fixture, 1000);
    expect(&fixture, LOG_CLOCK_HELD, 3 * MS);
    assert_int_equal(fixture.clock.term, 8);
    fixture.up = 3; /* it comes back */
    look(&fixture, 1);
    expect(&fixture, LOG_CLOCK_SURE, 0);
}

static void the_clock_of_the_latest_term_is_held(void **state)
{
    (void)state;
    struct log_clock clock = {0};
    log_clock_hear(&clock, 4, false, LOG_CLOCK_HELD, 40); /* from hearsay, for want of a better */
    assert_int_equal(clock.offset_ns, 40);
    log_clock_hear(&clock, 4, false, LOG_CLOCK_HELD, 41);
    assert_int_equal(clock.offset_ns, 40);
    log_clock_hear(&clock, 5, true, LOG_CLOCK_SURE, 20);
    assert_int_equal(clock.offset_ns, 20);
    log_clock_hear(&clock, 4, true, LOG_CLOCK_SURE, 90); /* deposed, and does not know it */
    log_clock_hear(&clock, 9, true, LOG_CLOCK_NONE, 90); /* has none yet */
    assert_int_equal(clock.offset_ns, 20);
    assert_int_equal(clock.term, 5);
}

static void a_leader_that_is_reelected_keeps_its_clock(void **state)
{
    (void)state;
    struct fixture fixture = cluster(3, 3);
    look(&fixture, 1);
    fixture.up = 2;
    fixture.errors[1] = -30 * SECOND;
    fixture.leads = false;
    look(&fixture, 5);
    fixture.leads = true;
    fixture.term = 3;
    look(&fixture, 100);
    expect(&fixture, LOG_CLOCK_HELD, 0);
}

static void the_reading_that_travelled_least_counts(void **state)
{
    (void)state;
    struct log_clock clock = {0};
    log_clock_hear(&clock, 1, true, LOG_CLOCK_SURE, -5 * MS);
    log_clock_hear(&clock, 1, true, LOG_CLOCK_SURE, -1 * MS);
    for (int i = 0; i < CLOCK_READINGS_KEPT - 1; i++) {
        log_clock_hear(&clock, 1, true, LOG_CLOCK_SURE, -9 * MS);
        assert_int_equal(clock.offset_ns, -1 * MS);
    }
    log_clock_hear(&clock, 1, true, LOG_CLOCK_SURE, -8 * MS); /* the best one is too old now */
    assert_int_equal(clock.offset_ns, -8 * MS);
}

static void a_told_clock_that_is_later_needs_a_majority(void **state)
{
    (void)state;
    struct fixture fixture = cluster(3, 2);
    fixture.leads = false;
    fixture.errors[1] = -HOUR; /* no majority */
    log_clock_hear(&fixture.clock, 1, true, LOG_CLOCK_SURE, TRUE_OFFSET_NS);
    look(&fixture, 1);
    log_clock_hear(&fixture.clock, 2, true, LOG_CLOCK_SURE, TRUE_OFFSET_NS + HOUR);
    expect(&fixture, LOG_CLOCK_SURE, 0);
    step_all(&fixture, HOUR);
    look(&fixture, 1);
    expect(&fixture, LOG_CLOCK_SURE, 0); /* the leader waits for ten seconds */
    log_clock_hear(&fixture.clock, 2, true, LOG_CLOCK_SURE, TRUE_OFFSET_NS + HOUR);
    expect(&fixture, LOG_CLOCK_SURE, HOUR);
}

static void a_follower_leaves_a_clock_that_is_later_than_a_majoritys(void **state)
{
    (void)state;
    struct fixture fixture = cluster(3, 2);
    fixture.leads = false;
    log_clock_hear(&fixture.clock, 1, true, LOG_CLOCK_SURE, TRUE_OFFSET_NS + DAY); /* the first */
    look(&fixture, 1);
    expect(&fixture, LOG_CLOCK_SURE, 0);
    log_clock_hear(&fixture.clock, 1, true, LOG_CLOCK_SURE, TRUE_OFFSET_NS + DAY);
    expect(&fixture, LOG_CLOCK_SURE, 0);
}

/* ---- rule 3 --------------------------------------------------------------------------------- */

static void two_that_disagree_at_a_cold_start_take_the_earlier_one(void **state)
{
    (void)state;
    struct fixture fixture = cluster(3, 2);
    fixture.errors[0] = 300 * DAY;
    look(&fixture, LOOKS_OF_2_S);
    expect(&fixture, LOG_CLOCK_NONE, 0); /* no epoch before: the third may come */
    look(&fixture, 1);
    expect(&fixture, LOG_CLOCK_GUESS, 0);
    look(&fixture, 500);
    expect(&fixture, LOG_CLOCK_GUESS, 0);
}

static void a_guess_is_not_before_the_last_time(void **state)
{
    (void)state;
    struct fixture fixture = cluster(3, 2);
    fixture.errors[0] = -57 * 365 * DAY; /* a machine without a battery */
    fixture.errors[1] = HOUR;
    look(&fixture, LOOKS_OF_2_S + 1);
    expect(&fixture, LOG_CLOCK_GUESS, HOUR);
    fixture = cluster(3, 2);
    fixture.errors[0] = -10 * SECOND; /* the ledger ran ahead a little: no reason for 300 days */
    fixture.errors[1] = 300 * DAY;
    look(&fixture, LOOKS_OF_2_S + 1);
    expect(&fixture, LOG_CLOCK_GUESS, -10 * SECOND);
}

static void without_any_clock_that_fits_the_last_time_goes_on(void **state)
{
    (void)state;
    struct fixture fixture = cluster(3, 2);
    fixture.errors[0] = -57 * 365 * DAY;
    fixture.errors[1] = -2 * HOUR;
    look(&fixture, LOOKS_OF_2_S + 1);
    expect(&fixture, LOG_CLOCK_GUESS, -SECOND);
}

/* A leader that was paused or cut off may hear only wrong clocks, and still commit afterwards. */
static void a_guess_waits_for_the_clocks_of_a_quorum(void **state)
{
    (void)state;
    for (uint32_t voters = 2; voters <= 5; voters++) {
        struct fixture fixture = cluster(voters, voters / 2);
        for (uint32_t node = 0; node < fixture.up; node++) {
            fixture.errors[node] = 300 * DAY;
        }
        look(&fixture, 500);
        expect(&fixture, LOG_CLOCK_NONE, 0);
        fixture.up++;
        look(&fixture, 1);
        expect(&fixture, LOG_CLOCK_GUESS, 0);
    }
}

static void a_follower_guesses_nothing(void **state)
{
    (void)state;
    struct fixture fixture = cluster(3, 3);
    fixture.leads = false;
    look(&fixture, 500);
    expect(&fixture, LOG_CLOCK_NONE, 0);
}

/* ---- steps ---------------------------------------------------------------------------------- */

static void a_step_of_each_clock_alone_changes_nothing(void **state)
{
    (void)state;
    static const int64_t steps[] = {-300 * DAY, -HOUR, -2 * SECOND, 2 * SECOND, HOUR, 300 * DAY};
    for (uint32_t node = 0; node < 3; node++) {
        for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
            struct fixture fixture = cluster(3, 3);
            look(&fixture, 10);
            fixture.errors[node] = steps[i];
            look(&fixture, 500);
            expect(&fixture, LOG_CLOCK_SURE, 0);
        }
    }
}

static void an_earlier_clock_and_a_little_later_one_are_taken_at_once(void **state)
{
    (void)state;
    struct fixture fixture = cluster(3, 3);
    look(&fixture, 1);
    step_all(&fixture, SECOND);
    look(&fixture, 1);
    expect(&fixture, LOG_CLOCK_SURE, SECOND);
    step_all(&fixture, -300 * DAY);
    look(&fixture, 1);
    expect(&fixture, LOG_CLOCK_SURE, -300 * DAY);
}

static void a_later_clock_must_last_ten_seconds(void **state)
{
    (void)state;
    struct fixture fixture = cluster(3, 3);
    look(&fixture, 300);
    step_all(&fixture, HOUR);
    look(&fixture, LOOKS_OF_10_S);
    expect(&fixture, LOG_CLOCK_HELD, 0);
    fixture.errors[0] = 0; /* no majority for a moment */
    fixture.errors[1] = 2 * HOUR;
    look(&fixture, 1);
    expect(&fixture, LOG_CLOCK_HELD, 0);
    step_all(&fixture, HOUR);
    look(&fixture, LOOKS_OF_10_S);
    expect(&fixture, LOG_CLOCK_HELD, 0);
    step_all(&fixture, 2 * HOUR); /* that is another clock */
    look(&fixture, LOOKS_OF_10_S);
    expect(&fixture, LOG_CLOCK_HELD, 0);
    look(&fixture, 1);
    expect(&fixture, LOG_CLOCK_SURE, 2 * HOUR);
}

static void a_jump_of_more_than_a_week_waits_for_a_person(void **state)
{
    (void)state;
    struct fixture fixture = cluster(3, 3);
    look(&fixture, 1);
    step_all(&fixture, 7 * DAY); /* paused over a long weekend */
    look(&fixture, LOOKS_OF_10_S + 1);
    expect(&fixture, LOG_CLOCK_SURE, 7 * DAY);
    step_all(&fixture, 14 * DAY + 1);
    look(&fixture, 10 * LOOKS_OF_10_S);
    expect(&fixture, LOG_CLOCK_HELD, 7 * DAY);
    assert_true(fixture.clock.refused);
    log_clock_allow(&fixture.clock);
    look(&fixture, 1);
    expect(&fixture, LOG_CLOCK_SURE, 14 * DAY + 1);
    assert_false(fixture.clock.refused);
    log_clock_allow(&fixture.clock); /* nothing to allow */
    look(&fixture, 1);
    expect(&fixture, LOG_CLOCK_SURE, 14 * DAY + 1);
}

static void a_refused_jump_is_forgotten_when_the_clocks_are_right_again(void **state)
{
    (void)state;
    struct fixture fixture = cluster(3, 3);
    look(&fixture, 1);
    step_all(&fixture, 3 * 365 * DAY);
    look(&fixture, LOOKS_OF_10_S + 1);
    assert_true(fixture.clock.refused);
    step_all(&fixture, 0);
    look(&fixture, 1);
    assert_false(fixture.clock.refused);
    log_clock_allow(&fixture.clock);
    expect(&fixture, LOG_CLOCK_SURE, 0);
}

static void a_guess_is_not_defended_against_a_majority(void **state)
{
    (void)state;
    struct fixture fixture = cluster(3, 2);
    fixture.errors[1] = -20 * DAY; /* 1 is right, but nobody knows */
    fixture.last_ns = -30 * DAY;
    look(&fixture, LOOKS_OF_2_S + 1);
    expect(&fixture, LOG_CLOCK_GUESS, -20 * DAY);
    fixture.up = 3;
    look(&fixture, LOOKS_OF_10_S);
    expect(&fixture, LOG_CLOCK_GUESS, -20 * DAY);
    look(&fixture, 1);
    expect(&fixture, LOG_CLOCK_SURE, 0);
}

static void a_start_in_1970_ends_without_a_person(void **state)
{
    (void)state;
    for (int empty = 0; empty < 2; empty++) {
        struct fixture fixture = cluster(3, 3);
        fixture.empty = empty == 1;
        step_all(&fixture, 60 * SECOND - TRUE_OFFSET_NS);
        look(&fixture, 50);
        expect(&fixture, LOG_CLOCK_SURE, 60 * SECOND - TRUE_OFFSET_NS);
        step_all(&fixture, 0); /* the network is up, and with it the time servers */
        look(&fixture, LOOKS_OF_10_S + 1);
        expect(&fixture, LOG_CLOCK_SURE, 0);
    }
}

static void a_machine_that_slept_is_on_time(void **state)
{
    (void)state;
    struct fixture fixture = cluster(3, 2);
    fixture.errors[1] = HOUR;
    log_clock_hear(&fixture.clock, 1, true, LOG_CLOCK_SURE, TRUE_OFFSET_NS);
    fixture.term = 2;
    look(&fixture, 1);
    fixture.boot_ns += 3 * (uint64_t)DAY; /* it counts the sleep */
    look(&fixture, 1);
    expect(&fixture, LOG_CLOCK_HELD, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_majority_of_all_voters_is_sure),
        cmocka_unit_test(one_wrong_clock_is_outvoted_wherever_it_is),
        cmocka_unit_test(the_median_of_the_group_counts),
        cmocka_unit_test(a_group_is_one_second_wide),
        cmocka_unit_test(of_two_groups_the_earlier_one_counts),
        cmocka_unit_test(a_wrong_node_that_takes_over_goes_on_with_the_old_clock),
        cmocka_unit_test(the_clock_of_the_latest_term_is_held),
        cmocka_unit_test(a_told_clock_that_is_later_needs_a_majority),
        cmocka_unit_test(a_follower_leaves_a_clock_that_is_later_than_a_majoritys),
        cmocka_unit_test(a_leader_that_is_reelected_keeps_its_clock),
        cmocka_unit_test(the_reading_that_travelled_least_counts),
        cmocka_unit_test(two_that_disagree_at_a_cold_start_take_the_earlier_one),
        cmocka_unit_test(a_guess_is_not_before_the_last_time),
        cmocka_unit_test(without_any_clock_that_fits_the_last_time_goes_on),
        cmocka_unit_test(a_guess_waits_for_the_clocks_of_a_quorum),
        cmocka_unit_test(a_follower_guesses_nothing),
        cmocka_unit_test(a_step_of_each_clock_alone_changes_nothing),
        cmocka_unit_test(an_earlier_clock_and_a_little_later_one_are_taken_at_once),
        cmocka_unit_test(a_later_clock_must_last_ten_seconds),
        cmocka_unit_test(a_jump_of_more_than_a_week_waits_for_a_person),
        cmocka_unit_test(a_refused_jump_is_forgotten_when_the_clocks_are_right_again),
        cmocka_unit_test(a_guess_is_not_defended_against_a_majority),
        cmocka_unit_test(a_start_in_1970_ends_without_a_person),
        cmocka_unit_test(a_machine_that_slept_is_on_time),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
