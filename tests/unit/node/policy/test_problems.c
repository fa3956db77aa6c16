/* When a problem begins and ends, from where on, and the sentence above all of them. */
#include "node/policy/problems.h"

#include "tests/support/check.h"
#include "tests/support/child.h"

#include <stdio.h>
#include <string.h>

#define SECOND UINT64_C(1000000000)
#define GB     (UINT64_C(1) << 30)
#define DAY    INT64_C(86400)
/* 2026-12-17T15:00:00Z */
#define WALL_S INT64_C(1797519600)

static struct problems problems;
static struct problems_now now;
static struct cluster_status status;

/* Of three nodes, all well, the first one leads and is asked. */
static int set_up(void **state)
{
    (void)state;
    memset(&problems, 0, sizeof problems);
    memset(&status, 0, sizeof status);
    now = (struct problems_now){
        .now_ns = SECOND, .wall_ns = WALL_S * (int64_t)SECOND, .disk_reserve_bytes = GB};
    status.node = 1;
    status.leader = 1;
    status.payments_accepted = true;
    status.nodes_count = 3;
    for (uint32_t i = 0; i < 3; i++) {
        struct cluster_node *node = &status.nodes[i];
        *node = (struct cluster_node){.id = i + 1,
                                      .seq = 7,
                                      .index = 9,
                                      .votes = true,
                                      .reachable = true,
                                      .takes_part = true,
                                      .counters_count = METRIC_COUNT};
        node->counters[METRIC_DISK_FREE] = 100 * GB;
        node->counters[METRIC_LEDGER_BYTES] = GB;
        node->counters[METRIC_LEDGER_MAP_BYTES] = 10 * GB;
        node->counters[METRIC_MEMORY_OTHER] = GB;
        node->counters[METRIC_MEMORY_FILE] = 100 * GB;
        node->counters[METRIC_MEMORY_LIMIT] = 10 * GB;
        node->counters[METRIC_OPEN_FDS] = 100;
        node->counters[METRIC_MAX_FDS] = 1000;
        node->report.ledger_ms = (uint64_t)WALL_S * 1000;
        node->counters[METRIC_CERTIFICATE_DUE_END] = (uint64_t)(WALL_S + 100 * DAY);
        node->counters[METRIC_CERTIFICATE_END_NODE] = (uint64_t)(WALL_S + 100 * DAY);
    }
    problems_look(&problems, &now, &status);
    return 0;
}

/* Lets time pass, with a look each 100 ms as a node has it. */
static void pass(double seconds)
{
    const uint64_t end_ns = now.now_ns + (uint64_t)(seconds * 1e9);
    while (now.now_ns < end_ns) {
        now.now_ns += SECOND / 10;
        now.wall_ns += (int64_t)SECOND / 10;
        for (uint32_t i = 0; i < status.nodes_count; i++) {
            status.nodes[i].silent_ns += status.nodes[i].reachable ? 0 : SECOND / 10;
        }
        problems_look(&problems, &now, &status);
    }
}

static const struct cluster_problem *find(const char *code, uint32_t node)
{
    for (uint32_t i = 0; i < status.problems_count; i++) {
        const struct cluster_problem *problem = &status.problems[i];
        if (problem->node == node && strcmp(problem->code, code) == 0) {
            return problem;
        }
    }
    return NULL;
}

enum { WELL, NOTICE, ERROR };

static int severity(const char *code, uint32_t node)
{
    const struct cluster_problem *problem = find(code, node);
    return problem == NULL ? WELL : problem->is_error ? ERROR : NOTICE;
}

static void expect(const char *code, uint32_t node, int wanted)
{
    if (severity(code, node) != wanted) {
        fail_msg("%s of node %u is %d, not %d", code, node, severity(code, node), wanted);
    }
}

static void a_healthy_cluster_has_none(void **state)
{
    (void)state;
    pass(60);
    assert_int_equal(status.problems_count, 0);
    assert_true(status.members == 3 && status.up == 3 && status.spare == 1);
    assert_string_equal(status.summary, "Payments run; any one node may fail.");
}

static void link_cut(uint32_t from, uint32_t to)
{
    struct node_report *report = &status.nodes[from - 1].report;
    report->faults[report->faults_count].peer = to;
    report->faults[report->faults_count++].fault = LINK_DOWN;
    pass(0.1);
}

static void only_nodes_that_all_reach_each_other_count(void **state)
{
    (void)state;
    for (; status.nodes_count < 5; status.nodes_count++) {
        status.nodes[status.nodes_count] = status.nodes[0];
        status.nodes[status.nodes_count].id = status.nodes_count + 1;
    }
    link_cut(2, 9); /* a removed node */
    assert_int_equal(status.spare, 2);
    link_cut(2, 3);
    assert_int_equal(status.spare, 1);
    link_cut(4, 2);
    assert_int_equal(status.spare, 1);
    link_cut(5, 4);
    assert_int_equal(status.spare, 0);
}

static void expect_survivor(const char *text)
{
    pass(0.1);
    assert_non_null(strstr(status.summary, text));
}

static void a_wait_never_overstates_what_survives(void **state)
{
    (void)state;
    status.payments_accepted = false;
    status.leader = 0;
    status.nodes_count = 5;
    for (uint32_t i = 0; i < status.nodes_count; i++) {
        struct cluster_node *node = &status.nodes[i];
        *node = status.nodes[0];
        node->id = i + 1;
        node->seq = node->index = node->log_index = i + 11;
        node->report.ledger_ms = (uint64_t)(WALL_S + i) * 1000 + 999;
    }
    status.nodes[0].counters[METRIC_AWAITED_NODE] = 5;
    expect_survivor("up to seq 14 (time 2026-12-17T15:00:03Z) survive");
    status.nodes[3].log_index--; /* its ledger was transferred */
    expect_survivor("up to seq 13 ");
    status.nodes[2].votes = false;
    expect_survivor("up to seq 12 ");
    link_cut(2, 1);
    expect_survivor("up to seq 11 ");
    status.nodes[0].report.ledger_ms = 0; /* it has applied no entry */
    expect_survivor("(time unknown)");
    expect_survivor("was removed or is only cut off.");
}

static void the_turn_of_a_second_is_no_lag(void **state)
{
    (void)state;
    status.nodes[0].index++;
    status.nodes[0].report.ledger_ms = WALL_S * 1000 + 1010;
    status.nodes[1].report.ledger_ms = WALL_S * 1000 + 990;
    pass(3);
    assert_int_equal(status.nodes[1].behind_s, 0);
    status.nodes[0].report.ledger_ms += 980;
    pass(0.1);
    assert_int_equal(status.nodes[1].behind_s, 1);
}

/* Each kind at the last value that is well, and at the first of each severity. */
static void each_begins_at_its_threshold(void **state)
{
    (void)state;
    const int64_t ends_s = WALL_S + 60; /* when they are judged, and some seconds */
    const struct {
        const char *code;
        enum metric metric;
        uint64_t well, notice, still, error; /* still: the last that is a notice */
    } rows[] = {
        {"disk_low", METRIC_DISK_FREE, 4 * GB + GB / 50, 4 * GB - GB / 50, GB * 121 / 100,
         GB * 119 / 100},
        {"map_low", METRIC_LEDGER_BYTES, 79 * GB / 10, 81 * GB / 10, 94 * GB / 10, 96 * GB / 10},
        {"memory_high", METRIC_MEMORY_OTHER, 79 * GB / 10, 81 * GB / 10, 94 * GB / 10,
         96 * GB / 10},
        {"descriptors_low", METRIC_OPEN_FDS, 799, 800, 949, 950},
        {"certificate_ends", METRIC_CERTIFICATE_DUE_END, (uint64_t)(ends_s + 30 * DAY),
         (uint64_t)(WALL_S + 30 * DAY), (uint64_t)(ends_s + 7 * DAY), (uint64_t)(WALL_S + 7 * DAY)},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        const uint64_t values[] = {rows[i].well, rows[i].notice, rows[i].still, rows[i].error};
        const int wanted[] = {WELL, NOTICE, NOTICE, ERROR};
        for (size_t j = 0; j < ARRAY_COUNT(values); j++) {
            (void)set_up(NULL);
            status.nodes[1].counters[rows[i].metric] = values[j];
            pass(10);
            expect(rows[i].code, 2, wanted[j]);
            assert_int_equal(status.problems_count, wanted[j] == WELL ? 0 : 1);
        }
    }
}

static void a_repair_needs_room_for_a_second_ledger(void **state)
{
    (void)state;
    for (uint64_t free_gb = 6; free_gb <= 7; free_gb++) {
        (void)set_up(NULL);
        status.nodes[1].counters[METRIC_LEDGER_BYTES] = 6 * GB;
        status.nodes[1].counters[METRIC_DISK_FREE] = free_gb * GB;
        pass(10);
        expect("no_repair_room", 2, free_gb == 6 ? NOTICE : WELL);
    }
}

static void a_growing_ledger_is_reported_early(void **state)
{
    (void)state;
    for (uint64_t late = 0; late < 2; late++) {
        (void)set_up(NULL);
        uint64_t *counters = status.nodes[1].counters;
        counters[METRIC_LEDGER_BYTES] = 5 * GB; /* of 10 */
        counters[METRIC_LEDGER_GROWTH] = late ? 13 * GB / 10 : 9 * GB / 10;
        counters[METRIC_INDEX_BYTES] = (late ? 200 : 79) * GB / 10;
        pass(10);
        expect("map_low", 2, late ? NOTICE : WELL);
        expect("index_exceeds_memory", 2, late ? NOTICE : WELL);
    }
    assert_non_null(strstr(find("map_low", 2)->text, "within 4 weeks: " MAP_REMEDY));
}

static void a_clock_is_off_in_both_directions(void **state)
{
    (void)state;
    static const int64_t offsets_ms[] = {99, 100, 499, 500, -99, -100, -500};
    static const int wanted[] = {WELL, NOTICE, NOTICE, ERROR, WELL, NOTICE, ERROR};
    for (size_t i = 0; i < ARRAY_COUNT(offsets_ms); i++) {
        (void)set_up(NULL);
        status.nodes[2].clock_offset_ns = offsets_ms[i] * 1000000;
        pass(10);
        expect("clock_off", 3, wanted[i]);
    }
    assert_string_equal(find("clock_off", 3)->text, "node 3's clock is 500 ms behind the ledger's");
}

static void it_begins_after_two_seconds_and_ends_after_ten(void **state)
{
    (void)state;
    uint64_t *free = &status.nodes[2].counters[METRIC_DISK_FREE];
    pass(10);
    *free = GB / 2;
    pass(1.5); /* there is a look each second */
    expect("disk_low", 3, WELL);
    pass(1.6);
    expect("disk_low", 3, ERROR);
    assert_string_equal(
        find("disk_low", 3)->text,
        "node 3 has 512 MB of disk space left, and its reserve is 1024 MB: free disk space");
    *free = 100 * GB;
    pass(8.9);
    expect("disk_low", 3, ERROR);
    assert_non_null(strstr(find("disk_low", 3)->text, "resolved at 15:00:1"));
    *free = GB / 2; /* it was not over */
    pass(1);
    *free = 100 * GB;
    pass(8.9);
    expect("disk_low", 3, ERROR);
    pass(2.1);
    expect("disk_low", 3, WELL);
}

static void a_node_that_has_just_started_waits(void **state)
{
    (void)state;
    status.payments_accepted = false;
    status.leader = 0;
    pass(6.9);
    expect("payments_stopped", 0, WELL);
    pass(1.1);
    expect("payments_stopped", 0, ERROR);
}

static void a_silent_node_is_named_and_its_figures_are_not_judged(void **state)
{
    (void)state;
    pass(10);
    status.nodes[2].reachable = false;
    status.nodes[2].counters[METRIC_DISK_FREE] = 0;
    pass(4);
    assert_true(status.up == 2 && status.spare == 0);
    assert_string_equal(
        status.summary,
        "One more failure and payments stop. Node 3 has been unreachable since 15:00:10 UTC.");
    expect("no_spare", 0, ERROR);
    expect("node_silent", 3, WELL);
    expect("disk_low", 3, WELL);
    pass(10);
    expect("node_silent", 3, NOTICE);
    pass(100000);
    assert_non_null(strstr(status.summary, "since 2026-12-17 15:00 UTC."));
}

static void a_node_that_is_low_on_storage_is_no_spare_one(void **state)
{
    (void)state;
    status.nodes[1].low_storage = true;
    pass(1);
    assert_true(status.up == 3 && status.spare == 0);
    assert_string_equal(
        status.summary,
        "One more failure and payments stop. Node 2 is low on storage (free disk space).");
}

static void a_node_that_lags_or_stops_is_no_spare_one(void **state)
{
    (void)state;
    status.nodes[1].lags = true;
    pass(1);
    assert_true(status.up == 2 && status.spare == 0);
    assert_string_equal(status.summary,
                        "One more failure and payments stop. Node 2 is catching up.");
    status.nodes[1].lags = false;
    status.nodes[2].stopping = true;
    pass(1);
    assert_true(status.up == 2 && status.spare == 0);
    assert_string_equal(status.summary, "One more failure and payments stop. Node 3 is stopping.");
}

/* It votes for nobody and stores nothing: no majority may be made with it. */
static void a_node_that_takes_no_part_is_no_spare_one(void **state)
{
    (void)state;
    status.nodes[1].takes_part = false;
    pass(1);
    assert_true(status.up == 2 && status.spare == 0);
    assert_string_equal(
        status.summary,
        "One more failure and payments stop. Node 2 is up but not participating yet.");
}

static void who_is_behind_is_told_by_log_time(void **state)
{
    (void)state;
    struct cluster_node *node = &status.nodes[1];
    pass(10);
    /* A payment after a pause: this node had the one before for an hour. */
    status.nodes[0].index = 10;
    status.nodes[0].report.ledger_ms = (uint64_t)(WALL_S + 3600) * 1000;
    pass(3);
    assert_int_equal(node->behind_s, 3);
    expect("node_behind", 2, WELL);
    pass(5);
    expect("node_behind", 2, NOTICE);
    pass(60);
    expect("node_behind", 2, ERROR);
    /* Under load a node never has all, and is not behind. */
    node->index = 9;
    node->report.ledger_ms = (uint64_t)(WALL_S + 3598) * 1000;
    pass(15);
    assert_int_equal(node->behind_s, 2);
    expect("node_behind", 2, WELL);
    /* It is taken in anew. */
    node->votes = false;
    node->report.ledger_ms = 0;
    pass(70);
    expect("node_behind", 2, WELL);
}

static void the_fewer_with_another_digest_are_wrong(void **state)
{
    (void)state;
    pass(10);
    status.nodes[2].digest.bytes[0] = 1;
    pass(1);
    expect("digest_differs", 1, WELL);
    expect("digest_differs", 2, WELL);
    expect("digest_differs", 3, ERROR); /* at once */
    status.nodes[1].seq = 8;
    pass(1);
    expect("digest_differs", 1, ERROR); /* one against one */
    (void)set_up(NULL);
    status.nodes[2].digest.bytes[0] = 1;
    status.nodes[2].seq = 6;
    status.nodes[2].index = 8;
    pass(10);
    assert_int_equal(status.problems_count, 0);
    status.nodes[2].runs_twice = true;
    pass(1);
    expect("runs_twice", 3, ERROR);
}

static void expect_stopped(const char *sentence)
{
    problems_look(&problems, &now, &status);
    assert_string_equal(status.summary, sentence);
}

static void it_says_why_payments_have_stopped(void **state)
{
    (void)state;
    status.payments_accepted = false;
    status.nodes[0].refuses = true;
    status.nodes[1].low_storage = status.nodes[2].low_storage = true;
    status.nodes[2].counters[METRIC_LEDGER_BYTES] = 10 * GB - 1;
    expect_stopped(
        "Payments have stopped. Storage is full; reads still work. Node 2 is low on "
        "storage (free disk space). Node 3 is low on storage (raise map_mb and restart it).");
    status.nodes[1].low_storage = false;
    status.nodes[1].reachable = false;
    status.nodes[2].counters[METRIC_DISK_FREE] = 0;
    expect_stopped("Payments have stopped. Storage is full; reads still work. Node 2 has been "
                   "unreachable since 15:00:00 UTC. Node 3 is low on storage (free disk space, "
                   "raise map_mb and restart it).");
    status.nodes[1].reachable = true;
    status.leader = 0;
    expect_stopped("Payments have stopped. The nodes are electing a leader.");
    status.nodes[1].reachable = false;
    expect_stopped("Payments have stopped. The nodes are electing a leader. If that lasts, start "
                   "the absent nodes, and stop any that were removed.");
    status.nodes[1].reachable = status.nodes[2].reachable = false;
    expect_stopped("Payments have stopped. 1 of 3 nodes is up, 2 are needed. Or node 1 is cut off "
                   "and the others still run: query them.");
}

static void how_many_may_fail_depends_on_the_cluster(void **state)
{
    (void)state;
    status.nodes_count = 5;
    status.nodes[3] = status.nodes[4] = status.nodes[2];
    expect_stopped("Payments run; any two nodes may fail.");
    assert_int_equal(status.spare, 2);
    status.nodes[4].reachable = false;
    expect_stopped("Payments run; any one node may fail.");
    status.nodes_count = 1;
    expect_stopped("Payments run on one node. If it fails they stop.");
    pass(60);
    assert_int_equal(status.problems_count, 0);
}

static void errors_stand_first_and_in_the_metrics(void **state)
{
    (void)state;
    status.nodes[0].counters[METRIC_OPEN_FDS] = 800;
    status.nodes[2].runs_twice = true;
    pass(10);
    assert_int_equal(status.problems_count, 2);
    assert_true(status.problems[0].is_error && !status.problems[1].is_error);
    struct buffer out;
    buffer_init(&out, 1 << 20);
    problems_render(&status, &out);
    write_u8(&out, 0);
    const char *text = (const char *)out.data;
    assert_non_null(strstr(text, "payledger_problem{code=\"runs_twice\",about=\"3\"} 2\n"));
    assert_non_null(strstr(text, "payledger_problem{code=\"descriptors_low\",about=\"1\"} 1\n"));
    assert_non_null(strstr(text, "payledger_problem{code=\"descriptors_low\",about=\"2\"} 0\n"));
    assert_non_null(strstr(text, "payledger_problem{code=\"no_spare\",about=\"0\"} 0\n"));
    buffer_deinit(&out);
}

static void begin_and_end(void *data)
{
    (void)data;
    status.nodes[2].runs_twice = true;
    pass(10);
    status.nodes[2].runs_twice = false;
    pass(12);
}

static void beginning_and_end_are_in_the_log(void **state)
{
    (void)state;
    static char output[65536];
    assert_int_equal(child_run(begin_and_end, NULL, output, sizeof output), CHILD_RETURNED);
    const char *begin = strstr(output, "error problem: runs_twice: node 3 runs in two places");
    assert_non_null(begin);
    assert_null(strstr(begin + 20, "runs_twice: node 3"));
    assert_non_null(strstr(begin, "info  problem: runs_twice: resolved for node 3"));
}

/* tests/tidy/links checks that the pages and headings in `help` exist. */
static void the_documents_have_each_of_them(void **state)
{
    (void)state;
    static char text[1 << 20];
    FILE *file = fopen(PAYLEDGER_SOURCE_DIR "/docs/operations/troubleshooting.md", "re");
    assert_non_null(file);
    text[fread(text, 1, sizeof text - 1, file)] = '\0';
    assert_int_equal(fclose(file), 0);
    struct buffer out;
    buffer_init(&out, 1 << 20);
    problems_render(&status, &out);
    write_u8(&out, 0);
    const char *at = (const char *)out.data;
    uint32_t codes = 0;
    while ((at = strstr(at, "code=\"")) != NULL) {
        char row[64];
        (void)snprintf(row, sizeof row, "| `%.*s` |", (int)strcspn(at + 6, "\""), at + 6);
        if (strstr(text, row) == NULL) {
            fail_msg("docs/operations/troubleshooting.md has no row %s", row);
        }
        codes++;
        at += 6;
    }
    assert_int_equal(codes, 5 + (PROBLEM_KINDS - 5) * 3);
    buffer_deinit(&out);
    status.payments_accepted = false;
    status.nodes[1].clock_offset_ns = -(int64_t)SECOND;
    status.nodes[1].runs_twice = true;
    status.nodes[2].counters[METRIC_CERTIFICATE_DUE_END] = 1;
    pass(10);
    assert_int_equal(status.problems_count, 4);
    for (uint32_t i = 0; i < status.problems_count; i++) {
        assert_non_null(strstr(status.problems[i].help, ".md#"));
    }
}

static void an_outage_links_to_the_runbooks_and_a_rare_case_to_its_section(void **state)
{
    (void)state;
    status.payments_accepted = false;
    status.nodes[2].reachable = false;
    status.nodes[0].counters[METRIC_AWAITED_NODE] = 3;
    status.nodes[1].counters[METRIC_DECIDING_NODE] = 3;
    status.nodes[1].counters[METRIC_WRONG_RESULT_TIME] = (uint64_t)WALL_S;
    pass(10);
    const char *runbooks = "docs/operations/recovery.md#choose-a-runbook";
    assert_string_equal(find("payments_stopped", 0)->help, runbooks);
    assert_string_equal(find("vote_withheld", 1)->help, runbooks);
    assert_string_equal(find("no_agreement", 2)->help, "docs/reference/recovery.md#tied-ledgers");
    assert_string_equal(find("wrong_result", 0)->help,
                        "docs/reference/recovery.md#a-node-was-outvoted");
}

static void a_restore_is_never_suggested_without_the_wait(void **state)
{
    (void)state;
    now.voters = 2;
    status.payments_accepted = false;
    status.nodes[1].votes = status.nodes[2].votes = false;
    pass(10);
    assert_non_null(strstr(status.summary, "Too many nodes lost their disks"));
    const char *wait = strstr(status.summary, "wait for any state transfer and then 15 seconds");
    assert_true(wait != NULL && strstr(wait, "restore --accept-loss.") != NULL);
    assert_null(strstr(find("payments_stopped", 0)->text, "restore"));
}

static void a_preserved_ledger_is_a_notice_even_while_its_node_is_down(void **state)
{
    (void)state;
    status.nodes[1].counters[METRIC_PRESERVED_LEDGERS] = KEPT_LEDGERS_MAX;
    pass(10);
    expect("ledger_preserved", 2, NOTICE);
    assert_string_equal(status.summary, "Payments run; any one node may fail.");
    status.nodes[1].reachable = false;
    pass(60);
    expect("ledger_preserved", 2, NOTICE);
}

#define TEST(name) cmocka_unit_test_setup(name, set_up)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_healthy_cluster_has_none),
        TEST(a_restore_is_never_suggested_without_the_wait),
        TEST(a_preserved_ledger_is_a_notice_even_while_its_node_is_down),
        TEST(an_outage_links_to_the_runbooks_and_a_rare_case_to_its_section),
        TEST(only_nodes_that_all_reach_each_other_count),
        TEST(a_wait_never_overstates_what_survives),
        TEST(the_turn_of_a_second_is_no_lag),
        TEST(each_begins_at_its_threshold),
        TEST(a_growing_ledger_is_reported_early),
        TEST(a_repair_needs_room_for_a_second_ledger),
        TEST(a_clock_is_off_in_both_directions),
        TEST(it_begins_after_two_seconds_and_ends_after_ten),
        TEST(a_node_that_has_just_started_waits),
        TEST(a_silent_node_is_named_and_its_figures_are_not_judged),
        TEST(a_node_that_is_low_on_storage_is_no_spare_one),
        TEST(a_node_that_lags_or_stops_is_no_spare_one),
        TEST(a_node_that_takes_no_part_is_no_spare_one),
        TEST(who_is_behind_is_told_by_log_time),
        TEST(the_fewer_with_another_digest_are_wrong),
        TEST(it_says_why_payments_have_stopped),
        TEST(how_many_may_fail_depends_on_the_cluster),
        TEST(errors_stand_first_and_in_the_metrics),
        TEST(beginning_and_end_are_in_the_log),
        TEST(the_documents_have_each_of_them),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
