/* The period close and the window, in the cases that the random model does not have. */
#include "ledger/rules/period.h"

#include "ledger/api/past_shown.h"
#include "ledger/scrub/scrub.h"
#include "tests/support/follow_rig.h"
#include "tests/support/found.h"
#include "tests/support/limit_rig.h"

#define JANUARY  "2040-01-01T00:00:00Z"
#define FEBRUARY "2040-02-01T00:00:00Z"
#define LATE     "2040-01-31T23:59:59.999999999Z"

static int64_t ns_of(const char *time)
{
    int64_t time_ns = 0;
    assert_true(time_parse(text_of(time), &time_ns));
    return time_ns;
}

static struct command dated(struct command command, const char *time)
{
    command.payment.has_effective_at = true;
    command.payment.effective_at_ns = ns_of(time);
    return command;
}

static struct command close_before(const char *time)
{
    return (struct command){
        .kind = COMMAND_PERIOD_SET,
        .period_set = {.has_closed_before = true, .closed_before_ns = ns_of(time)}};
}

static struct command reopen(const char *time, uint64_t if_seq)
{
    struct command command = close_before(time);
    command.period_set.has_if_seq = true;
    command.period_set.if_seq = if_seq;
    return command;
}

static int set_up(void **state)
{
    (void)limit_set_up(state);
    EXPECT(NOBODY, ((struct command){.kind = COMMAND_LEVEL_RAISE, .level_raise.to = 3}), OK);
    return 0;
}

/* The code of account.get by effective time. */
static enum code posted_before(const char *id, const char *time, i128 *posted)
{
    struct query query = {.kind = QUERY_ACCOUNT_GET,
                          .limit = 1,
                          .effective = true,
                          .effective_before_ns = ns_of(time),
                          .account_size = (uint8_t)strlen(id)};
    struct answer_head head;
    struct account_past past = {0};
    struct buffer answer;
    memcpy(query.account, id, query.account_size);
    buffer_init(&answer, ANSWER_BYTES_MAX);
    check_ok(ledger_commit(driver.ledger));
    check_ok(found_scan(driver.ledger, &query, &answer));
    struct reader reader = reader_of(answer.data, answer.size);
    check_ok(answer_head_read(&reader, &head));
    if (head.code == CODE_OK) {
        found_account_past(&reader, &past);
    }
    *posted = past.posted;
    buffer_deinit(&answer);
    return head.code;
}

static int64_t january(const char *id)
{
    i128 posted = 0;
    assert_int_equal(posted_before(id, FEBRUARY, &posted), CODE_OK);
    return (int64_t)posted;
}

static void a_retry_keeps_its_outcome_through_close_and_reopening(void **state)
{
    (void)state;
    const struct command early = dated(pay("alice", "shop", 10), LATE);
    const struct command late = dated(pay("alice", "shop", 20), LATE);
    EXPECT(ADMIN, early, OK);
    EXPECT(ALICE, close_before(FEBRUARY), NOT_ALLOWED);
    EXPECT(ADMIN, close_before("2040-03-01T00:00:00Z"), NOT_NOW);
    EXPECT(ADMIN, close_before(FEBRUARY), OK);
    const uint64_t closed_seq = outcome.seq;
    EXPECT(ADMIN, early, OK);
    EXPECT(ADMIN, late, PERIOD_CLOSED);
    assert_true(outcome.field == FIELD_EFFECTIVE_AT && outcome.seq == closed_seq + 1);
    EXPECT(ADMIN, dated(pay("alice", "shop", 40), FEBRUARY), OK);
    EXPECT(ADMIN, close_before(JANUARY), CHANGED_MEANWHILE);
    assert_int_equal(outcome.original.seq, closed_seq);
    EXPECT(ADMIN, reopen(JANUARY, closed_seq - 1), CHANGED_MEANWHILE);
    EXPECT(ADMIN, reopen(JANUARY, closed_seq + 3), CHANGED_MEANWHILE); /* the next seq */
    EXPECT(ADMIN, reopen(JANUARY, closed_seq), OK);
    EXPECT(ADMIN, late, PERIOD_CLOSED);
    EXPECT(ADMIN, close_before(FEBRUARY), OK);
    EXPECT(ADMIN, reopen(JANUARY, closed_seq), CHANGED_MEANWHILE); /* a delayed retry */
    assert_int_equal(january("shop"), 10);
}

static void a_refused_capture_leaves_the_hold_open(void **state)
{
    (void)state;
    EXPECT(ADMIN, close_before(FEBRUARY), OK);
    EXPECT(ADMIN, dated(make_hold(10, "alice", "shop", 100, 60), LATE), OK);
    assert_int_equal(january("shop"), 0);
    EXPECT(ADMIN, dated(make_capture(11, 10, 0), LATE), PERIOD_CLOSED);
    EXPECT(ADMIN, make_capture(12, 10, 0), OK);
    assert_int_equal(january("shop"), 0);
}

static struct command approval(const struct command *pending)
{
    return (struct command){.kind = COMMAND_PAYMENT,
                            .payment = {.id = pending->payment.id, .step = STEP_APPROVE}};
}

static void the_last_approval_checks_the_close_again(void **state)
{
    (void)state;
    struct command rule = make_rule("big", "alice", 5, PERIOD_PAYMENT);
    rule.rule_create.approvers = (struct patterns){1, {TEXT("bob")}};
    EXPECT(ADMIN, rule, OK);
    const struct command in_time = dated(pay("alice", "shop", 10), LATE);
    const struct command too_late = dated(pay("alice", "shop", 20), LATE);
    const struct command undated = pay("alice", "shop", 40);
    clock_set("2040-02-28T23:00:00Z");
    EXPECT(ALICE, in_time, OK);
    EXPECT(ALICE, too_late, OK);
    EXPECT(ALICE, undated, OK);
    assert_int_equal(january("shop"), 0);
    clock_set("2040-02-29T01:00:00Z");
    EXPECT(BOB, approval(&in_time), OK);
    EXPECT(ADMIN, close_before("2040-02-29T00:00:00Z"), OK);
    EXPECT(BOB, approval(&too_late), PERIOD_CLOSED);
    EXPECT(ALICE, too_late, PERIOD_CLOSED);
    EXPECT(ALICE, dated(pay("alice", "shop", 80), LATE), PERIOD_CLOSED);
    EXPECT(BOB, approval(&undated), OK);
    i128 posted = 0;
    assert_int_equal(posted_before("shop", "2040-02-29T00:00:00Z", &posted), CODE_OK);
    assert_true(posted == 10 && january("shop") == 10 && driver_posted(&driver, "shop") == 50);
    EXPECT(ADMIN, make_rule_end("big"), OK);
    EXPECT(ALICE, pay("alice", "shop", 950), OK); /* nothing is held any more */
}

static void a_date_reaches_no_other_allowance(void **state)
{
    (void)state;
    EXPECT(ADMIN, make_rule("cap", "alice", 100, PERIOD_DAY), OK);
    EXPECT(ALICE, dated(pay("alice", "shop", 100), LATE), OK);
    EXPECT(ALICE, dated(pay("alice", "shop", 1), JANUARY), LIMIT_EXCEEDED);
    EXPECT(ALICE, dated(pay("alice", "shop", 1), "2040-06-01T00:00:00Z"), LIMIT_EXCEEDED);
}

static void the_window_binds_restricted_users_in_both_directions(void **state)
{
    (void)state;
    const struct command window = {
        .kind = COMMAND_PERIOD_SET,
        .period_set = {.has_window_seconds = true, .window_seconds = 86400}};
    EXPECT(ADMIN, window, OK);
    EXPECT(ALICE, dated(pay("alice", "bob", 1), "2040-02-27T12:00:01Z"), OK);
    EXPECT(ALICE, dated(pay("alice", "bob", 1), "2040-02-29T12:00:00Z"), OK);
    EXPECT(ALICE, dated(pay("alice", "bob", 1), "2040-02-27T11:59:59Z"), NOT_ALLOWED);
    EXPECT(ALICE, dated(pay("alice", "bob", 1), "2040-02-29T12:00:01Z"), NOT_ALLOWED);
    EXPECT(ALICE, dated(make_hold(10, "alice", "bob", 1, 60), LATE), OK);
    EXPECT(BOB, dated(make_capture(11, 10, 0), LATE), NOT_ALLOWED);
    assert_true(outcome.field == FIELD_EFFECTIVE_AT && outcome.seq == 0);
    EXPECT(ADMIN, dated(pay("alice", "bob", 1), LATE), OK);
}

static void dates_can_push_a_balance_beyond_its_range(void **state)
{
    (void)state;
    EXPECT(ADMIN, make_account("far", "EUR", false, -1), OK);
    for (uint32_t i = 0; i < 2 * 257; i++) { /* 256 of them are just below 2^126 */
        const char *from = i % 2 == 0 ? "bank" : "far";
        const char *to = i % 2 == 0 ? "far" : "bank";
        struct command command = pay(from, to, AMOUNT_LIMIT - 1);
        while (command.payment.legs_count < LEGS_MAX) {
            add_leg(&command, from, to, AMOUNT_LIMIT - 1);
        }
        i128 posted = 0;
        if (i == 2 * 256) {
            assert_int_equal(posted_before("far", FEBRUARY, &posted), CODE_OK);
        }
        EXPECT(ADMIN, i % 2 == 0 ? dated(command, LATE) : command, OK);
    }
    i128 posted = 1;
    assert_int_equal(posted_before("far", FEBRUARY, &posted), CODE_OVERFLOW);
    assert_int_equal(posted_before("far", "2041-01-01T00:00:00Z", &posted), CODE_OK);
    assert_true(posted == 0);
}

static const struct command to_level_4 = {.kind = COMMAND_LEVEL_RAISE, .level_raise.to = 4};
static const struct command hour_ahead = {
    .kind = COMMAND_PERIOD_SET, .period_set = {.has_future_seconds = true, .future_seconds = 3600}};

static void the_future_limit_binds_everyone_and_the_last_approval(void **state)
{
    (void)state;
    struct command rule = make_rule("big", "alice", 5, PERIOD_PAYMENT);
    rule.rule_create.approvers = (struct patterns){1, {TEXT("bob")}};
    EXPECT(ADMIN, rule, OK);
    const struct command posted = dated(pay("alice", "shop", 1), "2062-01-01T00:00:00Z");
    const struct command pending = dated(pay("alice", "shop", 10), "2062-01-01T00:00:00Z");
    EXPECT(ALICE, posted, OK);
    EXPECT(ALICE, pending, OK);
    EXPECT(ADMIN, hour_ahead, NOT_SUPPORTED_YET);
    EXPECT(ADMIN, to_level_4, OK);
    EXPECT(ADMIN, hour_ahead, OK);
    EXPECT(ALICE, posted, OK);
    EXPECT(BOB, approval(&pending), TOO_FAR_AHEAD);
    EXPECT(ADMIN, dated(pay("alice", "shop", 1), "2040-02-28T13:00:00Z"), OK);
    EXPECT(ADMIN, dated(pay("alice", "shop", 1), "2040-02-28T13:00:01Z"), TOO_FAR_AHEAD);
    EXPECT(NOBODY, dated(pay("alice", "shop", 1), "2040-02-28T13:00:01Z"), TOO_FAR_AHEAD);
    EXPECT(ADMIN, dated(pay("alice", "shop", 1), JANUARY), OK);
}

static void an_accountant_only_closes_and_reopens(void **state)
{
    (void)state;
    struct command grant = {
        .kind = COMMAND_USER_UPDATE,
        .user_update = {.user.text = TEXT("bot"), .has_may = true, .may = MAY_PERIOD}};
    EXPECT(ADMIN, grant, NOT_SUPPORTED_YET);
    EXPECT(ADMIN, to_level_4, OK);
    EXPECT(BOT, close_before(FEBRUARY), NOT_ALLOWED);
    EXPECT(BOT, grant, NOT_ALLOWED);
    EXPECT(ADMIN, grant, OK);
    EXPECT(BOT, close_before(FEBRUARY), OK);
    EXPECT(BOT, reopen(JANUARY, outcome.seq), OK);
    EXPECT(BOT, close_before("2041-01-01T00:00:00Z"), NOT_NOW);
    EXPECT(BOT, hour_ahead, NOT_ALLOWED);
    EXPECT(BOT, pay("alice", "shop", 1), NOT_ALLOWED);
    grant.user_update.may |= MAY_FORCE;
    EXPECT(ADMIN, grant, FIELD_INVALID);
    grant.user_update =
        (struct user_update){.user.text = TEXT("bot"), .has_role = true, .role = ROLE_PAY};
    EXPECT(ADMIN, grant, OK);
    EXPECT(BOT, close_before(FEBRUARY), NOT_ALLOWED);
}

static struct period_settings old_settings;

static void settings_put_back(struct store_view *view, struct position *position)
{
    (void)position;
    uint8_t room[PERIOD_BYTES_MAX];
    const struct text row = period_settings_bytes(&old_settings, room);
    assert_int_equal(row.size, 24); /* as 0.3.0 reads it */
    view_put(&view->view, TABLE_META, TEXT(PERIOD_KEY), &row);
}

static void the_scrub_finds_old_settings(void **state)
{
    (void)state;
    struct position position;
    EXPECT(ADMIN, close_before(JANUARY), OK);
    old_settings =
        (struct period_settings){.closed_before_ns = ns_of(JANUARY), .changed_seq = outcome.seq};
    EXPECT(ADMIN, close_before(FEBRUARY), OK);
    check_ok(ledger_commit(driver.ledger));
    driver.damaged = true;
    driver_change(&driver, settings_put_back);
    check_status(scrub_all(driver.ledger, &position), STATUS_CORRUPT);
}

#define PERIOD_TEST(name) cmocka_unit_test_setup_teardown(name, set_up, bank_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        PERIOD_TEST(a_retry_keeps_its_outcome_through_close_and_reopening),
        PERIOD_TEST(a_refused_capture_leaves_the_hold_open),
        PERIOD_TEST(the_last_approval_checks_the_close_again),
        PERIOD_TEST(a_date_reaches_no_other_allowance),
        PERIOD_TEST(the_window_binds_restricted_users_in_both_directions),
        PERIOD_TEST(dates_can_push_a_balance_beyond_its_range),
        PERIOD_TEST(the_future_limit_binds_everyone_and_the_last_approval),
        PERIOD_TEST(an_accountant_only_closes_and_reopens),
        PERIOD_TEST(the_scrub_finds_old_settings),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
