/* Who may do what: each role each command, each side of a leg, and what becomes of a batch. */
#include "ledger/rules/rights.h"

#include "base/check.h"
#include "ledger/engine/internal.h"
#include "tests/support/driver_fixture.h"
#include "tests/support/users_rig.h"

static struct outcome outcome;
static uint64_t next_id = 100;

/* Users in the order of their making: each has his number, and key 1. */
enum { READER = 1, PAYER = 2, OPERATOR = 3, ADMIN = 4, SHOP = 5 };

/* alice has 1000 from bank, which is credit-normal; cash is debit-normal and has 500. */
static int set_up(void **state)
{
    (void)state;
    const struct command made[] = {
        make_user("rita", ROLE_READ, "alice"), make_user("paul", ROLE_PAY, "alice,paul:*"),
        make_user("olga", ROLE_OPERATE, "*"),  make_user("ann", ROLE_ADMIN, "ann"),
        make_user("shop", ROLE_PAY, "shop"),   make_account("cash", "EUR", true, 0),
        make_payment(99, "cash", "bob", 500)};
    driver_open(&driver);
    driver_lead(&driver);
    driver_make_bank(&driver);
    for (size_t i = 0; i < ARRAY_COUNT(made); i++) {
        assert_int_equal(driver_do(&driver, &made[i], NULL), CODE_OK);
    }
    return 0;
}

static enum code do_by(uint64_t user, struct command command)
{
    command.sender = (struct sender){.user = user, .key = user != 0 ? 1 : 0};
    return driver_do(&driver, &command, &outcome);
}

static struct command pay(const char *debit, const char *credit, u128 amount)
{
    return make_payment(next_id++, debit, credit, amount);
}

/* What each role may call at all; what is allowed may still be refused for other reasons. */
static void each_role_may_call_its_commands(void **state)
{
    (void)state;
    const struct {
        struct command command;
        bool may[ROLE_MAX + 1]; /* read, pay, operate, admin */
    } cases[] = {
        {make_currency("EUR", 3), {false, false, false, true}},
        {make_account("paul:1", "EUR", false, 0), {false, true, false, true}},
        {make_update("alice", ACCOUNT_FROZEN), {false, false, true, true}},
        {make_update("alice", ACCOUNT_OPEN), {false, false, false, true}},
        {pay("alice", "bob", 1), {false, true, false, true}},
        {{.kind = COMMAND_LEVEL_RAISE, .level_raise.to = 1}, {false, false, true, true}},
        {make_user("new", ROLE_READ, NULL), {false, false, false, true}},
        {make_frozen("shop", true), {false, false, true, true}},
        {make_frozen("ann", true), {false, false, false, true}},
        {make_frozen("shop", false), {false, false, false, true}},
        {make_key("shop", "another"), {false, false, false, true}},
        {make_key_end("shop", 7), {false, false, false, true}},
        {make_access(false), {false, false, false, true}},
        {make_mandate("paul:m", "shop", "alice", ""), {false, true, false, true}},
        {make_mandate_end("paul:m"), {false, true, false, true}},
        {make_rule("paul:r", "alice", 5, PERIOD_DAY), {false, false, false, true}},
        {make_rule_end("paul:r"), {false, false, false, true}},
        {{.kind = COMMAND_LEVEL_RAISE, .level_raise.to = 3}, {false, false, true, true}},
        {{.kind = COMMAND_METADATA_ERASE}, {false, false, false, true}},
        {{.kind = COMMAND_PERIOD_SET}, {false, false, false, true}},
        {{.kind = COMMAND_LEVEL_RAISE, .level_raise.to = 5}, {false, false, true, true}},
        {{.kind = COMMAND_MANDATE_UPDATE, .rule_update.id = TEXT("paul:m")},
         {false, true, false, true}},
        {{.kind = COMMAND_RULE_UPDATE, .rule_update.id = TEXT("paul:r")},
         {false, false, false, true}},
    };
    bool seen[COMMAND_KINDS] = {false};
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        seen[cases[i].command.kind] = true;
        for (int role = 0; role <= ROLE_MAX; role++) {
            const uint64_t user = (uint64_t)role + READER;
            const bool barred = do_by(user, cases[i].command) == CODE_NOT_ALLOWED;
            if (barred == cases[i].may[role]) {
                fail_msg("case %zu: %s is %s for \"%s\"", i,
                         command_row(cases[i].command.kind)->method, barred ? "barred" : "open",
                         role_names[role]);
            }
        }
    }
    for (uint32_t kind = 1; kind < COMMAND_KINDS; kind++) {
        if (!seen[kind]) {
            fail_msg("%s: nobody has tried who may call it", command_row(kind)->method);
        }
    }
}

static void a_payer_opens_ordinary_accounts_under_his_names(void **state)
{
    (void)state;
    assert_int_equal(do_by(PAYER, make_account("paul:1", "EUR", false, 0)), CODE_OK);
    assert_int_equal(do_by(PAYER, make_account("paul", "EUR", false, 0)), CODE_NOT_ALLOWED);
    assert_int_equal(do_by(PAYER, make_account("paul:2", "EUR", true, 0)), CODE_NOT_ALLOWED);
    assert_int_equal(do_by(PAYER, make_account("paul:2", "EUR", false, 1)), CODE_NOT_ALLOWED);
    assert_int_equal(do_by(PAYER, make_account("paul:2", "EUR", false, -1)), CODE_NOT_ALLOWED);
}

static void a_payer_lends_what_is_his(void **state)
{
    (void)state;
    struct command fast = make_user("paul:fast", ROLE_READ, NULL);
    fast.user_create.has_rate = true;
    assert_int_equal(do_by(ADMIN, make_user("paul:audit", ROLE_READ, "alice")), CODE_OK);
    const struct command barred[] = {fast,
                                     make_user("paul:bot", ROLE_PAY, "alice"),
                                     make_user("paul:bot", ROLE_READ, "alice,bob"),
                                     make_user("paul:bot", ROLE_READ, "alice:*"),
                                     make_user("paul:bot", ROLE_READ, "*"),
                                     make_user("alice2", ROLE_READ, "alice"),
                                     make_user("paul:audit", ROLE_READ, "alice"),
                                     make_key("paul:audit", "k"),
                                     make_key("paul", "k"),
                                     make_key_end("rita", 1)};
    for (size_t i = 0; i < ARRAY_COUNT(barred); i++) {
        assert_int_equal(do_by(PAYER, barred[i]), CODE_NOT_ALLOWED);
    }
    assert_int_equal(do_by(READER, make_user("alice:bot", ROLE_READ, "alice")), CODE_NOT_ALLOWED);
    assert_int_equal(do_by(PAYER, make_user("alice:bot", ROLE_READ, "alice,paul:7:*")), CODE_OK);
    assert_int_equal(do_by(PAYER, make_key("alice:bot", "k")), CODE_OK);
    assert_int_equal(do_by(PAYER, make_key_end("alice:bot", 2)), CODE_OK);
}

static void what_was_lent_stops_with_its_maker(void **state)
{
    (void)state;
    const struct digest key = fingerprint_of("paul:bot");
    struct login login;
    struct command demoted = make_frozen("paul", false);
    demoted.user_update.has_role = true;
    const struct command steps[] = {make_frozen("paul", true), make_frozen("paul", false), demoted};
    assert_int_equal(do_by(PAYER, make_user("paul:bot", ROLE_READ, NULL)), CODE_OK);
    for (size_t i = 0; i < ARRAY_COUNT(steps); i++) {
        assert_int_equal(do_by(ADMIN, steps[i]), CODE_OK);
        check_status(ledger_login(driver.ledger, &key, &login),
                     i == 1 ? STATUS_OK : STATUS_NOT_FOUND);
        assert_int_equal(do_by(SHOP + 1, pay("alice", "bob", 1)),
                         i == 1 ? CODE_NOT_ALLOWED : CODE_KEY_UNKNOWN);
    }
    assert_int_equal(login.user.rate, LENT_USER_RATE);
}

static void a_leg_needs_the_right_where_money_leaves(void **state)
{
    (void)state;
    assert_int_equal(do_by(PAYER, pay("alice", "shop", 5)), CODE_OK);
    const uint64_t seq = driver_seq(&driver);
    assert_int_equal(do_by(PAYER, pay("bank", "shop", 5)), CODE_NOT_ALLOWED);
    assert_true(outcome.field == FIELD_DEBIT && text_equal(outcome.subject, TEXT("bank")));
    /* Cash is paid out by crediting it. */
    assert_int_equal(do_by(PAYER, pay("alice", "cash", 5)), CODE_NOT_ALLOWED);
    assert_true(outcome.field == FIELD_CREDIT && text_equal(outcome.subject, TEXT("cash")));
    struct command two = pay("alice", "bob", 1);
    add_leg(&two, "bob", "alice", 1);
    assert_int_equal(do_by(PAYER, two), CODE_NOT_ALLOWED);
    assert_int_equal(outcome.leg, 1);
    /* It goes by names: he does not learn which accounts there are. */
    assert_int_equal(do_by(PAYER, pay("ghost", "bob", 1)), CODE_NOT_ALLOWED);
    assert_true(driver_seq(&driver) == seq && outcome.seq == 0);
    assert_int_equal(do_by(PAYER, pay("alice", "ghost", 1)), CODE_ACCOUNT_NOT_FOUND);
    assert_int_equal(do_by(PAYER, pay("paul:7", "bob", 1)), CODE_ACCOUNT_NOT_FOUND);
}

static struct command follow(enum payment_kind kind, uint64_t original)
{
    return (struct command){.kind = COMMAND_PAYMENT,
                            .payment = {.id = uuid_of(next_id++),
                                        .original = uuid_of(original),
                                        .kind = (uint8_t)kind}};
}

static uint64_t hold(void)
{
    struct command command = pay("alice", "shop", 10);
    command.payment.kind = KIND_HOLD;
    command.payment.hold_seconds = 100;
    assert_int_equal(do_by(PAYER, command), CODE_OK);
    return next_id - 1;
}

static void a_hold_is_a_promise_to_the_payee(void **state)
{
    (void)state;
    uint64_t id = hold();
    assert_int_equal(do_by(PAYER, follow(KIND_RELEASE, id)), CODE_NOT_ALLOWED);
    assert_int_equal(outcome.field, FIELD_RELEASE);
    assert_int_equal(do_by(READER, follow(KIND_CAPTURE, id)), CODE_NOT_ALLOWED);
    assert_int_equal(do_by(PAYER, follow(KIND_CAPTURE, id)), CODE_OK);
    /* What has ended is told before who may end it. */
    assert_int_equal(do_by(PAYER, follow(KIND_RELEASE, id)), CODE_HOLD_ENDED);
    assert_int_equal(do_by(SHOP, follow(KIND_RELEASE, hold())), CODE_OK);
    assert_int_equal(do_by(SHOP, follow(KIND_CAPTURE, hold())), CODE_OK);
    /* Its end needs nobody's right, in a closed ledger neither. */
    id = hold();
    assert_int_equal(do_by(ADMIN, make_access(true)), CODE_OK);
    driver.now_ns += (int64_t)200 * 1000000000;
    driver_settle(&driver);
    assert_int_equal(do_by(SHOP, follow(KIND_RELEASE, id)), CODE_HOLD_ENDED);
}

static void a_refund_is_paid_by_the_payee(void **state)
{
    (void)state;
    assert_int_equal(do_by(PAYER, pay("alice", "shop", 10)), CODE_OK);
    const uint64_t paid = next_id - 1;
    assert_int_equal(do_by(PAYER, follow(KIND_REFUND, paid)), CODE_NOT_ALLOWED);
    assert_int_equal(outcome.field, FIELD_REFUND);
    assert_int_equal(do_by(ADMIN, pay("shop", "bob", 5)), CODE_OK);
    assert_int_equal(do_by(SHOP, follow(KIND_REFUND, paid)), CODE_INSUFFICIENT_FUNDS);
    struct command force = follow(KIND_REFUND, paid);
    force.payment.force = true;
    assert_int_equal(do_by(SHOP, force), CODE_NOT_ALLOWED);
    assert_int_equal(do_by(ADMIN, make_update("shop", ACCOUNT_FROZEN)), CODE_OK);
    assert_int_equal(do_by(ADMIN, force), CODE_OK);
    assert_true(driver_posted(&driver, "shop") == -5);
    /* But nothing opens a closed account. */
    assert_int_equal(do_by(ADMIN, pay("alice", "bob", 1)), CODE_OK);
    force = follow(KIND_REFUND, next_id - 1);
    force.payment.force = true;
    assert_int_equal(do_by(ADMIN, pay("bob", "shop", 506)), CODE_OK);
    assert_int_equal(do_by(ADMIN, make_update("bob", ACCOUNT_CLOSED)), CODE_OK);
    assert_int_equal(do_by(ADMIN, force), CODE_ACCOUNT_CLOSED);
}

static void a_batch_with_a_barred_item_leaves_nothing(void **state)
{
    (void)state;
    const uint64_t seq = driver_seq(&driver);
    struct command items[] = {pay("alice", "shop", 5), pay("bank", "shop", 5),
                              pay("alice", "shop", 5)};
    for (size_t i = 0; i < ARRAY_COUNT(items); i++) {
        items[i].sender = (struct sender){.user = PAYER, .key = 1};
    }
    struct call *call = call_make(REQUEST_ATOMIC, items, ARRAY_COUNT(items));
    driver_call(&driver, call);
    assert_int_equal(call_code(call, 0), CODE_BATCH_ABORTED);
    assert_int_equal(call_code(call, 1), CODE_NOT_ALLOWED);
    assert_int_equal(call_code(call, 2), CODE_BATCH_ABORTED);
    call_outcome(call, 1, &outcome);
    assert_true(outcome.field == FIELD_DEBIT && text_equal(outcome.subject, TEXT("bank")));
    call_free(call);
    assert_true(driver_seq(&driver) == seq && driver_posted(&driver, "shop") == 0);
    assert_int_equal(do_by(PAYER, items[0]), CODE_OK); /* its id is free */
    call = call_make(REQUEST_INDEPENDENT, items, ARRAY_COUNT(items));
    driver_call(&driver, call);
    assert_int_equal(call_code(call, 0), CODE_OK);
    assert_int_equal(call_code(call, 1), CODE_NOT_ALLOWED);
    assert_int_equal(call_code(call, 2), CODE_OK);
    call_free(call);
}

static void who_has_lost_his_key_is_told_nothing_more(void **state)
{
    (void)state;
    const struct command paid = pay("alice", "shop", 5);
    assert_int_equal(do_by(PAYER, paid), CODE_OK);
    assert_int_equal(do_by(ADMIN, paid), CODE_OK);
    assert_true(outcome.replayed);
    /* What waits in the queue behind the end of its key is too late. */
    struct command end = make_key_end("paul", 1);
    struct command late = sent_by(pay("alice", "shop", 5), PAYER, 1);
    struct call *calls[] = {call_make(REQUEST_SINGLE, &end, 1),
                            call_make(REQUEST_SINGLE, &late, 1)};
    driver_submit(&driver, calls[0]);
    driver_submit(&driver, calls[1]);
    driver_settle(&driver);
    assert_int_equal(call_code(calls[0], 0), CODE_OK);
    assert_int_equal(call_code(calls[1], 0), CODE_KEY_UNKNOWN);
    call_free(calls[0]);
    call_free(calls[1]);
    assert_int_equal(do_by(PAYER, paid), CODE_KEY_UNKNOWN);
    assert_int_equal(do_by(77, paid), CODE_KEY_UNKNOWN);
    assert_int_equal(do_by(0, paid), CODE_OK);
    assert_int_equal(do_by(ADMIN, make_access(true)), CODE_OK);
    assert_int_equal(do_by(0, paid), CODE_LOGIN_REQUIRED);
    assert_int_equal(do_by(0, pay("alice", "shop", 5)), CODE_LOGIN_REQUIRED);
}

/* The view keeps the last sender at hand. Nobody else logs in here, so he stays the last one. */
static void a_change_counts_for_who_has_just_sent(void **state)
{
    (void)state;
    const struct command run[] = {
        sent_by(pay("alice", "shop", 1), PAYER, 1), make_frozen("paul", true),
        sent_by(pay("alice", "shop", 1), PAYER, 1), make_frozen("paul", false),
        sent_by(pay("alice", "shop", 1), PAYER, 1), make_key_end("paul", 1),
        sent_by(pay("alice", "shop", 1), PAYER, 1)};
    struct call *calls[ARRAY_COUNT(run)];
    for (size_t i = 0; i < ARRAY_COUNT(run); i++) {
        calls[i] = call_make(REQUEST_SINGLE, &run[i], 1);
        driver_submit(&driver, calls[i]);
    }
    driver_settle(&driver);
    for (size_t i = 0; i < ARRAY_COUNT(run); i++) {
        assert_int_equal(call_code(calls[i], 0), i % 4 == 2 ? CODE_KEY_UNKNOWN : CODE_OK);
        call_free(calls[i]);
    }
    /* The leader has kept those out of the log; each node would refuse them as well. */
    const struct user *payer = NULL;
    struct view *view = &driver.ledger->store_view.view;
    assert_non_null(rights_sender(view, PAYER));
    assert_int_equal(rights_judge(view, &run[0], 1, &view->sender, &payer), CODE_KEY_UNKNOWN);
}

/* An overlay that begins anew has not seen what was applied below it meanwhile. */
static void an_overlay_forgets_its_last_sender(void **state)
{
    (void)state;
    struct ledger *ledger = driver.ledger;
    overlay_clear(&ledger->trial, &ledger->store_view.view);
    assert_non_null(rights_sender(&ledger->trial.view, PAYER));
    assert_int_equal(do_by(0, make_frozen("paul", true)), CODE_OK);
    overlay_clear(&ledger->trial, &ledger->store_view.view);
    assert_null(rights_sender(&ledger->trial.view, PAYER));
    assert_null(rights_sender(&ledger->trial.view, PAYER));
}

static void an_operator_does_not_open_what_is_closed(void **state)
{
    (void)state;
    assert_int_equal(do_by(ADMIN, make_update("shop", ACCOUNT_CLOSED)), CODE_OK);
    /* Frozen it could be paid again. */
    assert_int_equal(do_by(OPERATOR, make_update("shop", ACCOUNT_FROZEN)), CODE_NOT_ALLOWED);
    struct command more = make_frozen("shop", true);
    more.user_update.has_role = true;
    more.user_update.role = ROLE_ADMIN;
    assert_int_equal(do_by(OPERATOR, more), CODE_NOT_ALLOWED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_payer_lends_what_is_his, set_up, tear_down),
        cmocka_unit_test_setup_teardown(what_was_lent_stops_with_its_maker, set_up, tear_down),
        cmocka_unit_test_setup_teardown(each_role_may_call_its_commands, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_payer_opens_ordinary_accounts_under_his_names, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_leg_needs_the_right_where_money_leaves, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_hold_is_a_promise_to_the_payee, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_refund_is_paid_by_the_payee, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_batch_with_a_barred_item_leaves_nothing, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(who_has_lost_his_key_is_told_nothing_more, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_change_counts_for_who_has_just_sent, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_overlay_forgets_its_last_sender, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_operator_does_not_open_what_is_closed, set_up,
                                        tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
