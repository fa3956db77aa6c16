/* Which reports are enough for a node whose log may be short. The node's term is 7. */
#include "node/policy/safe_end.h"
#include "tests/support/check.h"

enum { TERM = 7, UNKNOWN = 0 };

/* The other voters are nodes 2 and up. An index of 0 stands for one that has not reported. */
static struct log_reports reports_of(uint32_t voters, const uint64_t *indexes)
{
    struct log_reports reports = {
        .term = TERM, .voters = voters, .votes = true, .others_count = voters - 1};
    for (uint32_t i = 0; i < reports.others_count; i++) {
        reports.others[i] = (struct log_report){.id = i + 2,
                                                .end = {indexes[i] != 0 ? TERM : 0, indexes[i]},
                                                .term = TERM + 1,
                                                .is_reachable = indexes[i] != 0};
    }
    return reports;
}

/* UNKNOWN: only an entry of a later term is safe. */
static void end_is(const struct log_reports *reports, uint64_t index)
{
    const struct consensus_end end = safe_end_find(reports).end;
    assert_int_equal(end.term, index == UNKNOWN ? TERM + 1 : TERM);
    assert_int_equal(end.index, index);
}

static void three_of_three_and_four_of_five_are_enough(void **state)
{
    (void)state;
    struct log_reports reports = reports_of(3, (uint64_t[]){10, 12});
    end_is(&reports, 12);
    reports = reports_of(5, (uint64_t[]){10, 0, 12, 11});
    end_is(&reports, 12);
}

static void a_bare_quorum_waits_for_an_absent_voter(void **state)
{
    (void)state;
    struct log_reports reports = reports_of(5, (uint64_t[]){10, 0, 12, 0});
    end_is(&reports, UNKNOWN);
    const struct safe_end safe = safe_end_find(&reports);
    assert_true(safe.absent == 3 && safe.has_quorum && !safe.needs_term);
    assert_int_equal(safe.longest_up.index, 12);
    reports.others[0].is_reachable = false;
    assert_false(safe_end_find(&reports).has_quorum);
}

static void a_report_of_the_old_term_does_not_count(void **state)
{
    (void)state;
    struct log_reports reports = reports_of(3, (uint64_t[]){10, 12});
    reports.others[0].term = TERM;
    end_is(&reports, UNKNOWN);
    assert_true(safe_end_find(&reports).needs_term);
}

static void an_earlier_release_counts_once_all_have_reported(void **state)
{
    (void)state;
    struct log_reports reports = reports_of(5, (uint64_t[]){10, 11, 12, 0});
    for (uint32_t i = 0; i < 2; i++) {
        reports.others[i].term = TERM;
        reports.others[i].has_no_term = true;
    }
    end_is(&reports, UNKNOWN);
    reports.others[3] = reports.others[2];
    end_is(&reports, 12);
}

static void a_replaced_disk_is_not_awaited_and_does_not_count(void **state)
{
    (void)state;
    struct log_reports reports = reports_of(3, (uint64_t[]){10, 99});
    reports.others[1].is_replaced = true;
    end_is(&reports, 10);
    reports = reports_of(5, (uint64_t[]){10, 99, 12, 0});
    reports.others[1].is_replaced = true;
    end_is(&reports, UNKNOWN);
    assert_int_equal(safe_end_find(&reports).absent, 5);
}

static void a_voter_that_missed_its_promotion_counts_but_is_not_awaited(void **state)
{
    (void)state;
    struct log_reports reports = reports_of(5, (uint64_t[]){10, 8, 12, 0});
    reports.others[1].is_replaced = reports.others[1].is_unaware = true;
    end_is(&reports, 12);
    reports.others[1].term = TERM;
    end_is(&reports, UNKNOWN);
    assert_true(safe_end_find(&reports).needs_term);
    reports = reports_of(3, (uint64_t[]){10, 8});
    reports.others[1].is_replaced = reports.others[1].is_unaware = true;
    reports.others[1].term = TERM;
    end_is(&reports, 10);
    /* It does not stand in for the only other log. */
    reports = reports_of(3, (uint64_t[]){0, 8});
    reports.others[1].is_replaced = reports.others[1].is_unaware = true;
    end_is(&reports, UNKNOWN);
}

static void a_voter_that_left_binds_only_if_its_report_is_needed(void **state)
{
    (void)state;
    struct log_reports reports = reports_of(5, (uint64_t[]){10, 20, 12, 11});
    reports.others[1].is_reachable = false;
    end_is(&reports, 12);
    reports.others[2].term = TERM;
    end_is(&reports, 20);
}

static void a_leader_that_kept_running_is_enough(void **state)
{
    (void)state;
    struct log_reports reports = reports_of(3, (uint64_t[]){10, 0});
    reports.others[0].led = (struct consensus_end){TERM - 1, 5};
    end_is(&reports, UNKNOWN);
    reports.others[0].led = (struct consensus_end){TERM, 11};
    end_is(&reports, 11);
}

static void a_lost_membership_change_needs_every_report(void **state)
{
    (void)state;
    struct log_reports reports = reports_of(3, (uint64_t[]){10, 0});
    reports.needs_all = true;
    end_is(&reports, UNKNOWN);
    assert_int_equal(safe_end_find(&reports).absent, 3);
    reports.others[1].is_replaced = true; /* it was not promoted */
    end_is(&reports, 10);
}

static void a_cut_off_voter_counts_only_for_a_log_that_reaches_its_own(void **state)
{
    (void)state;
    struct log_reports reports = reports_of(3, (uint64_t[]){10, 0});
    reports.others[0].is_cut_off = true;
    reports.own = (struct consensus_end){TERM, 10};
    assert_true(safe_end_find(&reports).has_quorum);
    reports.own.index = 9;
    assert_false(safe_end_find(&reports).has_quorum);
    assert_int_equal(safe_end_find(&reports).longest_up.index, 0);
}

static void without_an_absent_voter_the_slowest_is_named(void **state)
{
    (void)state;
    struct log_reports reports = reports_of(3, (uint64_t[]){10, 12});
    assert_int_equal(safe_end_find(&reports).slowest, 3);
    reports.others[0].term = TERM;
    assert_true(safe_end_find(&reports).slowest == 2 && safe_end_find(&reports).absent == 0);
}

static void two_sets_of_voters_need_the_reports_of_both(void **state)
{
    (void)state;
    const struct log_reports before = reports_of(3, (uint64_t[]){10, 0});
    const struct log_reports after = reports_of(2, (uint64_t[]){10});
    const struct safe_end one = safe_end_find(&after);
    const struct safe_end other = safe_end_find(&before);
    const struct safe_end both = safe_end_of_both(&one, &other);
    assert_true(one.end.index == 10 && both.end.term == TERM + 1 && both.absent == 3);
}

static void an_odd_number_of_newer_voters_proves_their_log(void **state)
{
    (void)state;
    const struct consensus_end longest = {TERM, 12};
    const struct log_reports outdated = reports_of(5, (uint64_t[]){12, 10, 0, 0});
    const struct safe_end own = safe_end_find(&outdated);
    assert_int_equal(own.end.term, TERM + 1);
    const struct log_reports three = reports_of(3, (uint64_t[]){12, 10});
    struct safe_end newer = safe_end_find(&three);
    assert_int_equal(safe_end_of_newer(&own, &newer, 3, longest).end.index, 12);
    /* A still longer log may have other voters. */
    assert_int_equal(safe_end_of_newer(&own, &newer, 3, (struct consensus_end){TERM, 10}).end.term,
                     TERM + 1);
    const struct log_reports two = reports_of(2, (uint64_t[]){12});
    newer = safe_end_find(&two);
    const struct safe_end even = safe_end_of_newer(&own, &newer, 2, longest);
    assert_true(even.end.term == TERM + 1 && even.has_quorum && even.absent == own.absent);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(three_of_three_and_four_of_five_are_enough),
        cmocka_unit_test(a_bare_quorum_waits_for_an_absent_voter),
        cmocka_unit_test(a_report_of_the_old_term_does_not_count),
        cmocka_unit_test(an_earlier_release_counts_once_all_have_reported),
        cmocka_unit_test(a_replaced_disk_is_not_awaited_and_does_not_count),
        cmocka_unit_test(a_voter_that_missed_its_promotion_counts_but_is_not_awaited),
        cmocka_unit_test(a_voter_that_left_binds_only_if_its_report_is_needed),
        cmocka_unit_test(a_leader_that_kept_running_is_enough),
        cmocka_unit_test(a_lost_membership_change_needs_every_report),
        cmocka_unit_test(a_cut_off_voter_counts_only_for_a_log_that_reaches_its_own),
        cmocka_unit_test(without_an_absent_voter_the_slowest_is_named),
        cmocka_unit_test(two_sets_of_voters_need_the_reports_of_both),
        cmocka_unit_test(an_odd_number_of_newer_voters_proves_their_log),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
