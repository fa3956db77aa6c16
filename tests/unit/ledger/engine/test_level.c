/* The ledger's level as state. */
#include "ledger/model/level.h"

#include "ledger/engine/internal.h"
#include "tests/support/check.h"
#include "tests/support/ledger_driver.h"

static struct driver driver;

static int set_up(void **state)
{
    (void)state;
    driver_open(&driver);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    driver_close(&driver); /* its state is made anew from its records, and compared */
    return 0;
}

static struct command make_raise(uint64_t to)
{
    return (struct command){.kind = COMMAND_LEVEL_RAISE, .level_raise = {.to = to}};
}

/* A command from a node whose peers all run `level`. */
static struct call *call_at(uint32_t level, const struct command *command)
{
    struct call *call = call_make(REQUEST_SINGLE, command, 1);
    call->request.first_level = level;
    return call;
}

static void a_new_ledger_takes_its_level_without_a_seq(void **state)
{
    (void)state;
    const struct command currency = make_currency("EUR", 2);
    struct call *call = call_at(LEVEL_NEWEST, &currency);
    driver_lead(&driver);
    driver_call(&driver, call);
    assert_int_equal(call_code(call, 0), CODE_OK);
    call_free(call);
    assert_true(driver_seq(&driver) == 1);
    check_ok(ledger_commit(driver.ledger));
    driver_restart(&driver);
    assert_int_equal(ledger_position(driver.ledger).level, LEVEL_NEWEST);
}

static void a_ledger_in_use_keeps_its_level(void **state)
{
    (void)state;
    const struct command currency = make_currency("USD", 2);
    struct call *call = call_at(LEVEL_NEWEST, &currency);
    driver_lead(&driver);
    driver_make_bank(&driver);
    driver_call(&driver, call);
    assert_int_equal(call_code(call, 0), CODE_OK);
    call_free(call);
    assert_int_equal(ledger_position(driver.ledger).level, LEVEL_OLDEST);
}

static void an_empty_ledger_is_raised_without_a_record(void **state)
{
    (void)state;
    const struct command raise = make_raise(LEVEL_NEWEST);
    driver_lead(&driver);
    assert_int_equal(driver_do(&driver, &raise, NULL), CODE_OK);
    assert_true(driver_seq(&driver) == 0);
    assert_int_equal(ledger_position(driver.ledger).level, LEVEL_NEWEST);
}

static void what_the_level_has_not_is_refused_until_it_is_raised(void **state)
{
    (void)state;
    struct command payment = make_payment(7, "alice", "bob", 1);
    payment.payment.has_reference = true;
    payment.payment.reference = TEXT("padded ");
    const struct command raise = make_raise(LEVEL_REFERENCE_FORMS);
    const struct command beyond = make_raise(LEVEL_NEWEST + 1);
    struct outcome outcome;
    driver_lead(&driver);
    driver_make_bank(&driver);
    const uint64_t seq = driver_seq(&driver);
    assert_false(ledger_waiting(driver.ledger, 0)); /* only people raise a ledger that is in use */
    assert_int_equal(driver_do(&driver, &payment, NULL), CODE_NOT_SUPPORTED_YET);
    assert_int_equal(driver_do(&driver, &beyond, NULL), CODE_NOT_NOW);
    assert_true(driver_seq(&driver) == seq);
    assert_int_equal(driver_do(&driver, &raise, &outcome), CODE_OK);
    assert_true(outcome.seq == seq + 1 && !outcome.replayed);
    assert_int_equal(ledger_position(driver.ledger).level, LEVEL_REFERENCE_FORMS);
    assert_int_equal(driver_do(&driver, &payment, NULL), CODE_OK);
    assert_int_equal(driver_do(&driver, &raise, &outcome), CODE_OK);
    assert_true(outcome.replayed && driver_seq(&driver) == seq + 2);
}

/* Below its real level an older program would take it for one of its own. */
static void an_entry_with_another_level_than_it_leads_to_is_damaged(void **state)
{
    (void)state;
    const struct command raise = make_raise(LEVEL_NEWEST + 1);
    const struct entry_header header = {.level = LEVEL_NEWEST,
                                        .term = 1,
                                        .time_ns = 5,
                                        .id = uuid_of(3),
                                        .first_seq = 1,
                                        .count = 1};
    const struct entry_item item = {.kind = ENTRY_ITEM_COMMAND, .expected = CODE_OK};
    struct buffer bytes;
    struct list answered;
    struct applied applied;
    list_init(&answered);
    buffer_init(&bytes, ENTRY_BYTES_MAX);
    entry_begin(&bytes);
    entry_item_write(&bytes, &item);
    command_write(&bytes, &raise);
    entry_finish(&bytes, &header);
    check_status(ledger_apply(driver.ledger, 1, bytes.data, bytes.size, &applied, &answered),
                 STATUS_INVALID);
    buffer_deinit(&bytes);
    driver.damaged = true;
}

/* Applies the leader's waiting entries on both ledgers. Returns how many there were. */
static uint32_t replicate(struct driver *follower)
{
    uint32_t count = 0;
    for (struct ledger_entry *entry; (entry = driver_verify(&driver)) != NULL; count++) {
        assert_false(driver_apply_entry(follower, entry).different);
        (void)driver_apply_entry(&driver, entry);
    }
    return count;
}

/* Two ledgers have equal journals and these levels. The leader's next command is `command`. */
static void check_levels_meet(uint32_t leader_level, uint32_t follower_level,
                              const struct command *command, uint32_t wanted)
{
    static struct driver follower;
    const struct command first = make_currency("EUR", 2);
    struct call *calls[] = {call_at(LEVEL_OLDEST, &first), call_at(LEVEL_OLDEST, command)};
    driver_close(&driver);
    driver_open(&driver);
    driver_open(&follower);
    for (size_t i = 0; i < ARRAY_COUNT(calls); i++) {
        driver_lead(&driver);
        driver_submit(&driver, calls[i]);
        assert_int_equal(replicate(&follower), 1);
        assert_int_equal(call_code(calls[i], 0), CODE_OK);
        call_free(calls[i]);
        driver_resign(&driver);
        if (i == 0) {
            ledger_level_set(driver.ledger, leader_level);
            ledger_level_set(follower.ledger, follower_level);
        }
    }
    check_ok(ledger_commit(follower.ledger));
    driver_restart(&follower);
    const struct position ours = ledger_position(driver.ledger);
    const struct position theirs = ledger_position(follower.ledger);
    assert_true(theirs.seq == 2 && digest_equal(&ours.digest, &theirs.digest));
    assert_true(ours.level == wanted && theirs.level == wanted);
    driver_close(&follower);
}

static void a_restored_ledger_takes_the_level_of_the_log(void **state)
{
    (void)state;
    const struct command currency = make_currency("USD", 2);
    for (uint32_t leader = LEVEL_OLDEST; leader <= LEVEL_NEWEST; leader++) {
        for (uint32_t follower = LEVEL_OLDEST; follower <= LEVEL_NEWEST; follower++) {
            check_levels_meet(leader, follower, &currency, leader);
            for (uint32_t to = leader + 1; to <= LEVEL_NEWEST; to++) {
                const struct command raise = make_raise(to);
                check_levels_meet(leader, follower, &raise, to);
            }
        }
    }
}

static void a_raise_begins_its_entry(void **state)
{
    (void)state;
    static struct driver follower;
    const struct command commands[] = {make_currency("EUR", 2), make_currency("USD", 2),
                                       make_raise(LEVEL_NEWEST), make_currency("CHF", 2)};
    struct call *calls[ARRAY_COUNT(commands)];
    driver_open(&follower);
    driver_lead(&driver);
    for (size_t i = 0; i < ARRAY_COUNT(commands); i++) {
        calls[i] = call_at(LEVEL_OLDEST, &commands[i]);
        driver_submit(&driver, calls[i]);
        if (i == 0) {
            assert_int_equal(replicate(&follower), 1);
        }
    }
    assert_int_equal(replicate(&follower), 2);
    for (size_t i = 0; i < ARRAY_COUNT(commands); i++) {
        assert_int_equal(call_code(calls[i], 0), CODE_OK);
        call_free(calls[i]);
    }
    assert_int_equal(ledger_position(follower.ledger).level, LEVEL_NEWEST);
    driver_close(&follower);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_new_ledger_takes_its_level_without_a_seq),
        TEST(a_ledger_in_use_keeps_its_level),
        TEST(an_empty_ledger_is_raised_without_a_record),
        TEST(what_the_level_has_not_is_refused_until_it_is_raised),
        TEST(an_entry_with_another_level_than_it_leads_to_is_damaged),
        TEST(a_restored_ledger_takes_the_level_of_the_log),
        TEST(a_raise_begins_its_entry),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
