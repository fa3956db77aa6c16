/*
 * The rules of money, on a state in memory. Each refusal by itself, then each pair of them in one
 * payment: the order of checks is a promise to clients.
 */
#include "ledger/rules/execute.h"

#include "base/check.h"
#include "ledger/model/commands.h"
#include "tests/support/ledger_driver.h"
#include "tests/support/view_fixture.h"
#include "tests/support/view_rig.h"

#include <stdio.h>
#include <string.h>

static uint64_t next_id;

/* alice and bob (EUR, no overdraft), shop (EUR, limit 100), bank (EUR, unlimited), till (EUR,
 * debit-normal), dora (USD, unlimited), usd (USD, unlimited). bank has paid alice 1000. */
static int set_up(void **state)
{
    (void)state;
    next_id = 1;
    view_rig_open(&rig);
    const struct command commands[] = {
        make_currency("EUR", 2),
        make_currency("USD", 2),
        make_account("alice", "EUR", false, 0),
        make_account("bob", "EUR", false, 0),
        make_account("shop", "EUR", false, 100),
        make_account("bank", "EUR", false, -1),
        make_account("till", "EUR", true, 0),
        make_account("dora", "USD", false, -1),
        make_account("usd", "USD", false, -1),
        make_payment(1000000, "bank", "alice", 1000),
    };
    for (uint32_t i = 0; i < ARRAY_COUNT(commands); i++) {
        assert_int_equal(view_rig_do(&rig, &commands[i]), CODE_OK);
    }
    return 0;
}

static enum code pay(const char *debit, const char *credit, u128 amount)
{
    const struct command command = make_payment(next_id++, debit, credit, amount);
    return view_rig_do(&rig, &command);
}

static enum code pay_legs(struct command *command)
{
    command->payment.id = uuid_of(next_id++);
    return view_rig_do(&rig, command);
}

static void expect(enum code code, enum code wanted, enum field field, uint32_t leg)
{
    if (code != wanted || rig.decision.field != field || rig.decision.leg != leg) {
        fail_msg("code %d field %d leg %u, wanted %d %d %u", (int)code, (int)rig.decision.field,
                 rig.decision.leg, (int)wanted, (int)field, leg);
    }
    assert_int_equal(rig.decision.sides_count, code == CODE_OK ? rig.decision.sides_count : 0);
}

static i128 posted(const char *id)
{
    const struct account account = view_rig_account(&rig, id);
    return account_posted(&account);
}

static void a_payment_moves_money_and_totals(void **state)
{
    (void)state;
    const struct currency before = view_rig_currency(&rig, "EUR");
    expect(pay("alice", "bob", 300), CODE_OK, FIELD_NONE, 0);
    assert_true(posted("alice") == 700 && posted("bob") == 300);
    const struct currency after = view_rig_currency(&rig, "EUR");
    assert_true(u192_low(after.debits_posted) == u192_low(before.debits_posted) + 300);
    assert_true(u192_low(after.credits_posted) == u192_low(before.credits_posted) + 300);
    assert_int_equal(rig.decision.sides_count, 2);
    assert_true(rig.decision.sides[0].balance_after == 700);
    assert_true(rig.decision.sides[1].balance_after == 300);
    assert_int_equal(rig.decision.term, 7);
}

static void a_refusal_moves_nothing_and_is_recorded(void **state)
{
    (void)state;
    const struct account before = view_rig_account(&rig, "alice");
    expect(pay("alice", "bob", 1001), CODE_INSUFFICIENT_FUNDS, FIELD_DEBIT, 0);
    assert_true(rig.decision.available == 1000 && rig.decision.needed == 1001);
    const struct account after = view_rig_account(&rig, "alice");
    assert_memory_equal(&before, &after, sizeof(before));
    struct payment_seen seen;
    const struct uuid id = uuid_of(next_id - 1);
    assert_true(state_payment(rig.view, &id, &seen));
    assert_int_equal(seen.code, CODE_INSUFFICIENT_FUNDS);
    assert_true(seen.seq == rig.seq);
}

static void the_overdraft_is_available_to_the_last_unit(void **state)
{
    (void)state;
    expect(pay("shop", "bob", 101), CODE_INSUFFICIENT_FUNDS, FIELD_DEBIT, 0);
    assert_true(rig.decision.available == 100);
    expect(pay("shop", "bob", 100), CODE_OK, FIELD_NONE, 0);
    expect(pay("shop", "bob", 1), CODE_INSUFFICIENT_FUNDS, FIELD_DEBIT, 0);
    assert_true(rig.decision.available == 0 && rig.decision.needed == 1);
}

static void a_debit_normal_account_falls_by_being_credited(void **state)
{
    (void)state;
    expect(pay("alice", "till", 5), CODE_INSUFFICIENT_FUNDS, FIELD_CREDIT, 0);
    assert_true(rig.decision.available == 0 && rig.decision.needed == 5);
    expect(pay("till", "alice", 5), CODE_OK, FIELD_NONE, 0);
    assert_true(posted("till") == 5 && posted("alice") == 1005);
    expect(pay("alice", "till", 5), CODE_OK, FIELD_NONE, 0);
    assert_true(posted("till") == 0);
}

static void limits_are_judged_on_the_whole_payment(void **state)
{
    (void)state;
    /* bob pays first and is paid later: in the end he has 1. */
    struct command command = make_payment(0, "bob", "shop", 50);
    add_leg(&command, "alice", "bob", 51);
    expect(pay_legs(&command), CODE_OK, FIELD_NONE, 0);
    assert_true(posted("bob") == 1);
    assert_true(rig.decision.sides[0].balance_after == -50); /* on the way */
    assert_true(rig.decision.sides[3].balance_after == 1);
    /* Two legs that are fine by themselves, but not together. */
    command = make_payment(0, "alice", "bob", 500);
    add_leg(&command, "alice", "shop", 500);
    expect(pay_legs(&command), CODE_INSUFFICIENT_FUNDS, FIELD_DEBIT, 0);
    assert_true(rig.decision.available == 949 && rig.decision.needed == 1000);
}

static void the_first_side_that_is_short_is_named(void **state)
{
    (void)state;
    struct command command = make_payment(0, "bank", "bob", 1);
    add_leg(&command, "alice", "till", 7); /* till falls by 7, and has nothing */
    add_leg(&command, "shop", "bob", 5000);
    expect(pay_legs(&command), CODE_INSUFFICIENT_FUNDS, FIELD_CREDIT, 1);
    assert_true(rig.decision.needed == 7);
}

static void a_limit_binds_only_accounts_that_fall(void **state)
{
    (void)state;
    struct account account = view_rig_account(&rig, "bob");
    account.debits_posted = u192_of(500); /* far below its limit, however it came there */
    state_account_put(rig.view, &account);
    expect(pay("alice", "bob", 10), CODE_OK, FIELD_NONE, 0);
    assert_true(posted("bob") == -490);
    /* Neither does it bind one whose balance stays. */
    struct command command = make_payment(0, "bob", "shop", 20);
    add_leg(&command, "alice", "bob", 20);
    expect(pay_legs(&command), CODE_OK, FIELD_NONE, 0);
    expect(pay("bob", "alice", 1), CODE_INSUFFICIENT_FUNDS, FIELD_DEBIT, 0);
    assert_true(rig.decision.available == -490);
}

static void unlimited_accounts_have_no_limit(void **state)
{
    (void)state;
    expect(pay("bank", "bob", (u128)1 << 100), CODE_OK, FIELD_NONE, 0);
    assert_true(posted("bank") == -(((i128)1 << 100) + 1000));
}

static void several_currencies_in_one_payment(void **state)
{
    (void)state;
    struct command command = make_payment(0, "alice", "bank", 100);
    add_leg(&command, "dora", "usd", 110);
    expect(pay_legs(&command), CODE_OK, FIELD_NONE, 0);
    assert_true(u192_low(view_rig_currency(&rig, "USD").debits_posted) == 110);
    assert_true(u192_low(view_rig_currency(&rig, "USD").credits_posted) == 110);
    assert_true(u192_low(view_rig_currency(&rig, "EUR").debits_posted) == 1100);
}

static void unknown_accounts(void **state)
{
    (void)state;
    expect(pay("ghost", "bob", 1), CODE_ACCOUNT_NOT_FOUND, FIELD_DEBIT, 0);
    expect(pay("alice", "ghost", 1), CODE_ACCOUNT_NOT_FOUND, FIELD_CREDIT, 0);
    expect(pay("ghost", "phantom", 1), CODE_ACCOUNT_NOT_FOUND, FIELD_DEBIT, 0);
    struct command command = make_payment(0, "alice", "ghost", 1);
    add_leg(&command, "ghost", "bob", 1);
    expect(pay_legs(&command), CODE_ACCOUNT_NOT_FOUND, FIELD_CREDIT, 0);
}

static void currencies_that_do_not_fit(void **state)
{
    (void)state;
    expect(pay("alice", "dora", 1), CODE_CURRENCY_MISMATCH, FIELD_CREDIT, 0);
    struct command command = make_payment(0, "alice", "bob", 1);
    command.payment.legs[0].currency.text = TEXT("USD");
    expect(pay_legs(&command), CODE_CURRENCY_MISMATCH, FIELD_CURRENCY, 0);
    command.payment.legs[0].currency.text = TEXT("XYZ"); /* there is none */
    expect(pay_legs(&command), CODE_CURRENCY_MISMATCH, FIELD_CURRENCY, 0);
    command = make_payment(0, "alice", "dora", 1);
    command.payment.legs[0].currency.text = TEXT("EUR");
    expect(pay_legs(&command), CODE_CURRENCY_MISMATCH, FIELD_CURRENCY, 0);
    command = make_payment(0, "alice", "bob", 1);
    command.payment.legs[0].currency.text = TEXT("EUR");
    expect(pay_legs(&command), CODE_OK, FIELD_NONE, 0);
}

static void an_account_does_not_pay_itself(void **state)
{
    (void)state;
    expect(pay("alice", "alice", 1), CODE_SAME_ACCOUNT, FIELD_CREDIT, 0);
}

static void only_a_posted_payment_owns_its_reference(void **state)
{
    (void)state;
    struct command command = make_payment(0, "bob", "alice", 1);
    command.payment.has_reference = true;
    command.payment.reference = TEXT("invoice 1");
    expect(pay_legs(&command), CODE_INSUFFICIENT_FUNDS, FIELD_DEBIT, 0);
    command.payment.legs[0].debit.text = TEXT("bank");
    expect(pay_legs(&command), CODE_OK, FIELD_NONE, 0);
    expect(pay_legs(&command), CODE_REFERENCE_CONFLICT, FIELD_REFERENCE, 0);
}

static void valid_until_is_exclusive(void **state)
{
    (void)state;
    struct command command = make_payment(0, "alice", "bob", 1);
    command.payment.has_valid_until = true;
    command.payment.valid_until_ns = rig.time_ns + 1; /* the very time of the entry */
    expect(pay_legs(&command), CODE_PAYMENT_EXPIRED, FIELD_VALID_UNTIL, 0);
    command.payment.valid_until_ns = rig.time_ns + 2;
    expect(pay_legs(&command), CODE_OK, FIELD_NONE, 0);
}

/* Puts an account so far below the limit, on either side of zero. */
static void fill(const char *id, bool owes, u128 room)
{
    struct account account = view_rig_account(&rig, id);
    account.debits_posted = u192_of(owes ? BALANCE_LIMIT - room : 0);
    account.credits_posted = u192_of(owes ? 0 : BALANCE_LIMIT - room);
    state_account_put(rig.view, &account);
}

static void a_full_account_can_pay_back_and_stops_nobody(void **state)
{
    (void)state;
    fill("bob", false, 10);
    expect(pay("bank", "bob", 10), CODE_OVERFLOW, FIELD_AMOUNT, 0);
    expect(pay("bank", "bob", 9), CODE_OK, FIELD_NONE, 0);
    expect(pay("bank", "bob", 1), CODE_OVERFLOW, FIELD_AMOUNT, 0);
    expect(pay("bank", "alice", 1), CODE_OK, FIELD_NONE, 0);
    expect(pay("bob", "bank", AMOUNT_LIMIT - 1), CODE_OK, FIELD_NONE, 0);
    fill("bank", true, 10);
    expect(pay("bank", "alice", 10), CODE_OVERFLOW, FIELD_AMOUNT, 0);
    expect(pay("alice", "bank", 5), CODE_OK, FIELD_NONE, 0);
    expect(pay("bank", "alice", 10), CODE_OK, FIELD_NONE, 0);
}

static void overflow_is_judged_on_the_whole_payment(void **state)
{
    (void)state;
    fill("usd", false, 5);
    struct command command = make_payment(0, "bank", "bob", 1);
    add_leg(&command, "dora", "usd", 5);
    expect(pay_legs(&command), CODE_OVERFLOW, FIELD_AMOUNT, 1);
    add_leg(&command, "usd", "dora", 1);
    expect(pay_legs(&command), CODE_OK, FIELD_NONE, 0);
}

static void turnover_has_no_end(void **state)
{
    (void)state;
    struct account account = view_rig_account(&rig, "alice");
    struct currency euro = view_rig_currency(&rig, "EUR");
    const i128 before = account_posted(&account);
    const u128 most = ~(u128)0;
    account.credits_posted = u192_plus(u192_of(most), (u128)before);
    account.debits_posted = u192_of(most);
    euro.debits_posted = u192_of(most);
    euro.credits_posted = u192_of(most);
    state_account_put(rig.view, &account);
    state_currency_put(rig.view, &euro);
    expect(pay("alice", "bob", 7), CODE_OK, FIELD_NONE, 0);
    expect(pay("bank", "alice", AMOUNT_LIMIT - 1), CODE_OK, FIELD_NONE, 0);
    assert_true(posted("alice") == before - 7 + (i128)AMOUNT_LIMIT - 1);
    euro = view_rig_currency(&rig, "EUR");
    assert_true(euro.debits_posted.words[2] == 1);
    assert_true(u192_low(euro.debits_posted) == AMOUNT_LIMIT + 5);
}

static void outgoing_holds_are_not_available(void **state)
{
    (void)state;
    struct account account = view_rig_account(&rig, "alice");
    account.debits_held = 400;
    account.credits_held = 900; /* incoming ones never raise it */
    state_account_put(rig.view, &account);
    expect(pay("alice", "bob", 601), CODE_INSUFFICIENT_FUNDS, FIELD_DEBIT, 0);
    assert_true(rig.decision.available == 600);
    expect(pay("alice", "bob", 600), CODE_OK, FIELD_NONE, 0);
}

static void operator_commands(void **state)
{
    (void)state;
    struct command command = make_currency("EUR", 2);
    expect(view_rig_do(&rig, &command), CODE_ALREADY_EXISTS, FIELD_CODE, 0);
    command = make_account("alice", "EUR", false, 0);
    expect(view_rig_do(&rig, &command), CODE_ALREADY_EXISTS, FIELD_ID, 0);
    command = make_account("new", "XYZ", false, 0);
    expect(view_rig_do(&rig, &command), CODE_CURRENCY_NOT_FOUND, FIELD_CURRENCY, 0);
    command = make_account("new", "USD", true, 5);
    expect(view_rig_do(&rig, &command), CODE_OK, FIELD_NONE, 0);
    const struct account account = view_rig_account(&rig, "new");
    assert_true(account.number == state_accounts(rig.view) && account.debit_normal);
    assert_true(account.overdraft_limit == 5 && account.seq == rig.seq);
    assert_int_equal(view_rig_currency(&rig, "USD").accounts_count, 3);
}

static enum code create(const char *code)
{
    const struct command command = make_currency(code, 0);
    return view_rig_do(&rig, &command);
}

static enum code create_another(void)
{
    char code[CURRENCY_CODE_BYTES_MAX + 1];
    (void)snprintf(code, sizeof(code), "C%u", state_currencies(rig.view));
    return create(code);
}

static void the_last_currencies_come_slowly(void **state)
{
    (void)state;
    const int64_t pause_ns = CURRENCIES_PAUSE_S * (int64_t)1000000000;
    while (state_currencies(rig.view) < CURRENCIES_AT_ONCE_MAX) {
        assert_int_equal(create_another(), CODE_OK);
    }
    const uint32_t letters = 26 * 26 * 26;
    while (state_currencies(rig.view) < CURRENCIES_MAX - letters) {
        assert_int_equal(create_another(), CODE_TOO_MANY_CURRENCIES);
        rig.time_ns += pause_ns;
        assert_int_equal(create_another(), CODE_OK);
    }
    rig.time_ns += pause_ns;
    assert_int_equal(create_another(), CODE_TOO_MANY_CURRENCIES);
    /* Money that there is always finds room. */
    uint32_t refused = 0;
    for (uint32_t i = 0; i < letters; i++) {
        const char code[] = {(char)('A' + i / 676), (char)('A' + i / 26 % 26), (char)('A' + i % 26),
                             '\0'};
        refused += create(code) == CODE_OK ? 0 : 1;
    }
    assert_int_equal(refused, 2); /* EUR and USD are there */
    assert_true(state_currencies(rig.view) == CURRENCIES_MAX - 2);
    assert_int_equal(create("AB1"), CODE_TOO_MANY_CURRENCIES);
}

/* Each fault by itself changes a payment that is fine; their order is the order of checks. */
enum fault {
    FAULT_NOT_FOUND,
    FAULT_CURRENCY,
    FAULT_SAME,
    FAULT_CLOSED,
    FAULT_REFERENCE,
    FAULT_EXPIRED,
    FAULT_OVERFLOW,
    FAULT_FROZEN,
    FAULT_FUNDS,
    FAULT_COUNT
};

static const enum code fault_codes[FAULT_COUNT] = {
    CODE_ACCOUNT_NOT_FOUND, CODE_CURRENCY_MISMATCH,  CODE_SAME_ACCOUNT,
    CODE_ACCOUNT_CLOSED,    CODE_REFERENCE_CONFLICT, CODE_PAYMENT_EXPIRED,
    CODE_OVERFLOW,          CODE_ACCOUNT_FROZEN,     CODE_INSUFFICIENT_FUNDS};

/* Adds the fault as a leg or a field. */
static void add_fault(struct command *command, enum fault fault)
{
    struct payment *payment = &command->payment;
    switch (fault) {
    case FAULT_NOT_FOUND:
        add_leg(command, "alice", "ghost", 1);
        break;
    case FAULT_CURRENCY:
        add_leg(command, "bank", "dora", 1);
        break;
    case FAULT_SAME:
        add_leg(command, "bank", "bank", 1);
        break;
    case FAULT_CLOSED:
        add_leg(command, "bank", "gone", 1);
        break;
    case FAULT_REFERENCE:
        payment->has_reference = true;
        payment->reference = TEXT("taken");
        break;
    case FAULT_EXPIRED:
        payment->has_valid_until = true;
        payment->valid_until_ns = 1;
        break;
    case FAULT_OVERFLOW:
        add_leg(command, "dora", "usd", 1);
        break;
    case FAULT_FROZEN:
        add_leg(command, "ice", "alice", 1);
        break;
    case FAULT_FUNDS:
        add_leg(command, "bob", "shop", 1);
        break;
    case FAULT_COUNT:
        break;
    }
}

static void make_state(const char *id, enum account_state state)
{
    const struct command open = make_account(id, "EUR", false, -1);
    assert_int_equal(view_rig_do(&rig, &open), CODE_OK);
    struct account account = view_rig_account(&rig, id);
    account.state = (uint8_t)state;
    state_account_put(rig.view, &account);
}

static void every_pair_of_faults_gives_the_earlier_check(void **state)
{
    (void)state;
    struct command command = make_payment(0, "bank", "alice", 1);
    command.payment.has_reference = true;
    command.payment.reference = TEXT("taken");
    expect(pay_legs(&command), CODE_OK, FIELD_NONE, 0);
    fill("usd", false, 1);
    make_state("gone", ACCOUNT_CLOSED);
    make_state("ice", ACCOUNT_FROZEN);
    for (enum fault first = 0; first < FAULT_COUNT; first++) {
        for (enum fault second = 0; second < FAULT_COUNT; second++) {
            /* The legs of the later check come first in the payment, too. */
            command = make_payment(0, "bank", "alice", 1);
            add_fault(&command, first);
            if (second != first) {
                add_fault(&command, second);
            }
            const enum fault wanted = first < second ? first : second;
            assert_int_equal(pay_legs(&command), fault_codes[wanted]);
        }
    }
}

static void an_aborted_payment_has_a_record_and_a_free_id(void **state)
{
    (void)state;
    const struct command command = make_payment(77, "alice", "bob", 1);
    const struct execution execution = {.term = 3, .time_ns = 99};
    struct decision decision;
    struct buffer form;
    buffer_init(&form, 1024);
    command_write(&form, &command);
    const struct text text = {.data = (const char *)form.data, .size = form.size};
    ledger_refuse(rig.view, &execution, rig.seq + 1, &command, text, CODE_BATCH_ABORTED, &decision);
    assert_int_equal(decision.code, CODE_BATCH_ABORTED);
    struct payment_seen seen;
    struct uuid id;
    assert_false(state_payment(rig.view, &command.payment.id, &seen));
    assert_true(state_payment_id(rig.view, rig.seq + 1, &id));
    assert_true(uuid_equal(&id, &command.payment.id));
    buffer_deinit(&form);
}

/* Apply makes the digest of what stands there. */
static void what_is_not_for_the_log_leaves_no_record(void **state)
{
    (void)state;
    const struct command again = make_currency("EUR", 2);
    const struct command pay = make_payment(77, "bank", "alice", 1);
    assert_int_equal(view_rig_do(&rig, &pay), CODE_OK);
    assert_true(rig.view->record.size > 0);
    assert_int_equal(view_rig_do(&rig, &again), CODE_ALREADY_EXISTS);
    assert_int_equal(rig.view->record.size, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static void books_that_do_not_balance_stop_the_node(void **state)
{
    (void)state;
    struct currency euro = view_rig_currency(&rig, "EUR");
    euro.credits_posted.words[0]++;
    state_currency_put(rig.view, &euro);
    assert_int_equal(rig.view->error, STATUS_OK);
    const struct command command = {
        .kind = COMMAND_PAYMENT,
        .payment = {.id = uuid_of(next_id++),
                    .legs_count = 1,
                    .legs = {{.debit.number = view_rig_account(&rig, "alice").number,
                              .credit.number = view_rig_account(&rig, "bob").number,
                              .amount = 1}}}};
    static struct plan plan;
    struct decision decision = {.seq = rig.seq + 1};
    (void)payment_create_decide(rig.view, &command, &decision, &plan);
    assert_int_equal(rig.view->error, STATUS_CORRUPT);
}

/* A lost write of the ledger's position leaves accounts that are newer than the next seq. */
static void an_account_with_a_later_entry_stops_the_node(void **state)
{
    (void)state;
    const uint64_t numbers[] = {view_rig_account(&rig, "alice").number,
                                view_rig_account(&rig, "shop").number};
    for (uint32_t i = 0; i < 4; i++) {
        const struct command command = {.kind = COMMAND_PAYMENT,
                                        .payment = {.id = uuid_of(next_id++),
                                                    .kind = i < 2 ? KIND_PLAIN : KIND_HOLD,
                                                    .legs_count = 1,
                                                    .legs = {{.debit.number = numbers[i % 2],
                                                              .credit.number = numbers[1 - i % 2],
                                                              .amount = 1}}}};
        static struct plan plan;
        struct decision decision = {.seq = rig.seq - 1};
        rig.view->error = STATUS_OK;
        memset(&plan, 0, sizeof(plan));
        (void)payment_create_decide(rig.view, &command, &decision, &plan);
        assert_int_equal(rig.view->error, STATUS_CORRUPT);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_payment_moves_money_and_totals),
        TEST(a_refusal_moves_nothing_and_is_recorded),
        TEST(the_overdraft_is_available_to_the_last_unit),
        TEST(a_debit_normal_account_falls_by_being_credited),
        TEST(limits_are_judged_on_the_whole_payment),
        TEST(the_first_side_that_is_short_is_named),
        TEST(a_limit_binds_only_accounts_that_fall),
        TEST(unlimited_accounts_have_no_limit),
        TEST(several_currencies_in_one_payment),
        TEST(unknown_accounts),
        TEST(currencies_that_do_not_fit),
        TEST(an_account_does_not_pay_itself),
        TEST(only_a_posted_payment_owns_its_reference),
        TEST(valid_until_is_exclusive),
        TEST(a_full_account_can_pay_back_and_stops_nobody),
        TEST(overflow_is_judged_on_the_whole_payment),
        TEST(turnover_has_no_end),
        TEST(outgoing_holds_are_not_available),
        TEST(operator_commands),
        TEST(the_last_currencies_come_slowly),
        TEST(every_pair_of_faults_gives_the_earlier_check),
        TEST(an_aborted_payment_has_a_record_and_a_free_id),
        TEST(what_is_not_for_the_log_leaves_no_record),
        TEST(books_that_do_not_balance_stop_the_node),
        TEST(an_account_with_a_later_entry_stops_the_node),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
