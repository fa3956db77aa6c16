/* After an entry that extra cost has filled, other clients' small requests go first. */
#include "ledger/engine/internal.h"
#include "ledger/model/level.h"
#include "tests/support/work_rig.h"

#include <stdio.h>

enum { CALLS_MAX = 256, SHOP = BOB + 1 };

static struct call *calls[CALLS_MAX];
static uint32_t calls_count;

static int set_up(void **state)
{
    (void)work_set_up(state);
    calls_count = 0;
    EXPECT(NOBODY, make_user("shop", ROLE_PAY, "*"), OK);
    return 0;
}

static int tear_down(void **state)
{
    driver_resign(&driver);
    for (uint32_t i = 0; i < calls_count; i++) {
        call_free(calls[i]);
    }
    return bank_tear_down(state);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static void rules_make(uint32_t count)
{
    static char names[IN_FORCE_MAX][8];
    for (uint32_t i = 0; i < count; i++) {
        (void)snprintf(names[i], sizeof(names[i]), "r%u", i);
        struct command rule = make_rule(names[i], "*", 1000 * (u128)PLENTY, PERIOD_TOTAL);
        rule.rule_create.restores = true;
        EXPECT(NOBODY, rule, OK);
    }
}

/* So many items, as sent by the user `shop`, in the slot of `client`. */
static struct call *submit(uint16_t client, enum request_mode mode, uint32_t count)
{
    assert_true(calls_count < CALLS_MAX);
    struct call *call = calls[calls_count++] = batch_make(SHOP, mode, count);
    call->request.client = client;
    driver_submit(&driver, call);
    return call;
}

static struct call *payments(uint16_t client, uint32_t count)
{
    items_fill(count, KIND_PLAIN, 0);
    return submit(client, count == 1 ? REQUEST_SINGLE : REQUEST_INDEPENDENT, count);
}

/* Returns the number of its commands. */
static uint32_t entry_run(void)
{
    const struct ledger_entry *entry = driver_verify(&driver);
    assert_non_null(entry);
    return driver_apply_entry(&driver, entry).count;
}

static void small_requests_of_others_overtake_a_costly_batch(void **state)
{
    (void)state;
    rules_make(IN_FORCE_MAX);
    const struct call *costly = payments(1, 500);
    const struct call *own = payments(1, 1);
    const struct call *large = payments(2, FAIR_SMALL_COST + 1);
    const struct call *behind_large = payments(2, 1);
    const struct call *small = payments(3, 5);
    const struct call *barrier = submit(1, REQUEST_BARRIER, 0);
    assert_in_range(entry_run(), 10, 200);
    assert_false(small->answered || barrier->answered);
    assert_ptr_equal(ledger_backlog(driver.ledger).gives_way, &costly->request);
    (void)entry_run();
    assert_true(small->answered && barrier->answered);
    while (!large->answered) {
        assert_false(behind_large->answered || (own->answered && !costly->answered));
        (void)entry_run();
    }
}

/* Each kind of payment, under a few rules, and its replay. */
static void batches_of_ordinary_cost_are_neither_cut_nor_overtaken(void **state)
{
    (void)state;
    enum { COUNT = 200 };
    static const enum payment_kind kinds[] = {KIND_PLAIN,   KIND_REFUND, KIND_HOLD,   KIND_RAISE,
                                              KIND_CAPTURE, KIND_HOLD,   KIND_RELEASE};
    rules_make(4);
    uint64_t first = 0;
    for (uint32_t round = 0; round < 2 * ARRAY_COUNT(kinds); round++) {
        const enum payment_kind kind = kinds[round % ARRAY_COUNT(kinds)];
        first = kind == KIND_PLAIN || kind == KIND_HOLD ? next_id : first;
        for (uint32_t i = 0; i < COUNT; i++) {
            items[i] = kind == KIND_PLAIN  ? pay("bank", "shop", 2)
                       : kind == KIND_HOLD ? make_hold(next_id++, "bank", "shop", 2, 60)
                                           : change(kind, first + i, kind == KIND_RELEASE ? 0 : 1);
        }
        for (uint32_t replay = 0; replay < 2; replay++) {
            const struct call *call =
                submit(1, round < ARRAY_COUNT(kinds) ? REQUEST_INDEPENDENT : REQUEST_ATOMIC, COUNT);
            struct ledger_entry *entry = driver_verify(&driver);
            assert_int_equal(CONTAINER_OF(entry, struct pending, entry)->extra_cost, 0);
            (void)driver_apply_entry(&driver, entry);
            assert_int_equal(call_code(call, COUNT - 1), CODE_OK);
        }
    }
}

/* The small batches of the others cannot be cut, and each fills an entry. */
static void the_first_request_cannot_starve(void **state)
{
    (void)state;
    rules_make(IN_FORCE_MAX);
    const struct call *first = payments(1, 600);
    for (uint32_t entries = 0; !first->answered; entries++) {
        assert_true(entries < 40);
        items_fill(100, KIND_PLAIN, 0);
        (void)submit(2, REQUEST_ATOMIC, 100);
        (void)entry_run();
    }
}

static void a_second_costly_client_leaves_room_in_the_turn(void **state)
{
    (void)state;
    rules_make(IN_FORCE_MAX);
    (void)payments(1, 2000);
    for (uint32_t i = 0; i < 4; i++) {
        (void)payments(2, FAIR_SMALL_COST);
    }
    const struct call *small = payments(3, 1);
    (void)entry_run();
    (void)entry_run();
    assert_true(small->answered);
}

/* Neither an atomic batch that cannot be cut, nor the shares of many clients, end the turn. */
static void a_turn_reaches_every_client(void **state)
{
    (void)state;
    rules_make(IN_FORCE_MAX);
    (void)payments(1, 2000);
    for (uint16_t client = 2; client < 8; client++) {
        items_fill(300, KIND_PLAIN, 0);
        (void)submit(client, client < 4 ? REQUEST_ATOMIC : REQUEST_INDEPENDENT, 300);
    }
    const struct call *small = payments(8, 1);
    (void)entry_run();
    (void)entry_run();
    assert_true(small->answered);
}

static void a_flood_of_plain_batches_leaves_room_in_the_turn(void **state)
{
    (void)state;
    some_rule_make();
    items_fill(100, KIND_LOWER, lowered_hold("bob", "alice"));
    (void)submit(1, REQUEST_INDEPENDENT, 100);
    for (uint32_t i = 0; i < 20; i++) {
        (void)payments(2, 1000);
    }
    const struct call *small = payments(3, 1);
    (void)entry_run();
    (void)entry_run();
    assert_true(small->answered);
}

/* Submits so many items, and returns whether their first entry has closed before the last. */
static bool is_cut(uint32_t count, enum code code)
{
    const struct call *call = submit(1, REQUEST_INDEPENDENT, count);
    (void)entry_run();
    const bool cut = !call->answered;
    while (!call->answered) {
        (void)entry_run();
    }
    assert_int_equal(call_code(call, count - 1), code);
    return cut;
}

static void work_after_the_decision_is_charged(void **state)
{
    (void)state;
    enum { COUNT = 1000 };
    items_fill(COUNT, KIND_PLAIN, 0);
    for (uint32_t i = 0; i < COUNT; i++) {
        add_leg(&items[i], "bank", "bob", 1);
        add_leg(&items[i], "bank", "alice", 1);
        items[i].payment.has_effective_at = true;
        items[i].payment.effective_at_ns = driver.now_ns - SECOND_NS;
    }
    assert_true(is_cut(COUNT, CODE_OK));
    items_fill(COUNT, KIND_PLAIN, 0);
    for (uint32_t i = 0; i < COUNT; i++) {
        items[i].payment.has_reference = true;
        items[i].payment.reference = TEXT("order 7");
    }
    assert_true(is_cut(COUNT, CODE_REFERENCE_CONFLICT));
    assert_true(is_cut(COUNT, CODE_REFERENCE_CONFLICT)); /* as replays */
}

static void a_level_raise_keeps_its_place(void **state)
{
    (void)state;
    rules_make(IN_FORCE_MAX);
    const struct call *costly = payments(1, 500);
    items[0] = (struct command){.kind = COMMAND_LEVEL_RAISE, .level_raise.to = LEVEL_NEWEST};
    const struct call *raise = submit(2, REQUEST_SINGLE, 1);
    for (uint32_t entries = 0; !raise->answered; entries++) {
        assert_true(entries < 40);
        (void)payments(3, 1);
        const bool was_answered = costly->answered;
        (void)entry_run();
        assert_true(!raise->answered || was_answered);
    }
}

static void costly_expiries_end_in_small_entries(void **state)
{
    (void)state;
    enum { HOLDS = 3 };
    static char large[METADATA_BYTES_MAX + 1]; /* so that one expiry fills an entry */
    (void)snprintf(large, sizeof(large), "{\"a\":\"%*s\"}", METADATA_BYTES_MAX - 8, "");
    rules_make(1);
    for (uint32_t i = 0; i < HOLDS; i++) {
        items_fill(RESTORE_RECORDS_MAX, KIND_RAISE, hold_make("bob", "alice", KIND_RAISE, 0));
        for (uint32_t k = 0; k < RESTORE_RECORDS_MAX; k++) {
            items[k].payment.has_metadata = true;
            items[k].payment.metadata = text_of(large);
        }
        EXPECT(NOBODY, pay("bank", "bob", RESTORE_RECORDS_MAX), OK);
        assert_int_equal(batch_do(NOBODY, REQUEST_INDEPENDENT, RESTORE_RECORDS_MAX), CODE_OK);
    }
    driver.now_ns += 3600 * SECOND_NS + SECOND_NS;
    const struct call *small = payments(1, 1);
    assert_int_equal(entry_run(), 1);
    assert_int_equal(entry_run(), 1);
    assert_true(small->answered);
    driver.now_ns += SECOND_NS;
    const uint64_t seq = driver_seq(&driver);
    driver_settle(&driver);
    assert_int_equal(driver_seq(&driver), seq + HOLDS - 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(small_requests_of_others_overtake_a_costly_batch),
        TEST(batches_of_ordinary_cost_are_neither_cut_nor_overtaken),
        TEST(the_first_request_cannot_starve),
        TEST(a_second_costly_client_leaves_room_in_the_turn),
        TEST(a_turn_reaches_every_client),
        TEST(a_flood_of_plain_batches_leaves_room_in_the_turn),
        TEST(work_after_the_decision_is_charged),
        TEST(a_level_raise_keeps_its_place),
        TEST(costly_expiries_end_in_small_entries),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
