#include "ledger/model/reference.h"

#include "ledger/archive/replay.h"
#include "ledger/engine/internal.h"
#include "ledger/model/level.h"
#include "ledger/scrub/scrub.h"
#include "tests/support/check.h"
#include "tests/support/ledger_driver.h"

#include <string.h>

#define COMPOSED   "caf\xC3\xA9 7"
#define DECOMPOSED "cafe\xCC\x81\t7"

static struct driver driver;

static int set_up(void **state)
{
    (void)state;
    driver_open(&driver);
    driver_lead(&driver);
    driver_make_bank(&driver);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    driver_close(&driver);
    return 0;
}

static struct command payment_of(uint64_t id, const char *reference)
{
    struct command command = make_payment(id, "bank", "bob", 1);
    command.payment.has_reference = true;
    command.payment.reference = text_of(reference);
    return command;
}

static enum code pay(uint64_t id, const char *reference)
{
    const struct command command = payment_of(id, reference);
    return driver_do(&driver, &command, NULL);
}

static void level_raise(void)
{
    const struct command raise = {.kind = COMMAND_LEVEL_RAISE,
                                  .level_raise.to = LEVEL_REFERENCE_FORMS};
    assert_int_equal(driver_do(&driver, &raise, NULL), CODE_OK);
}

static void other_spellings_wait_for_their_level(void **state)
{
    (void)state;
    assert_int_equal(pay(10, COMPOSED), CODE_OK);
    assert_int_equal(pay(11, DECOMPOSED), CODE_NOT_SUPPORTED_YET);
    assert_int_equal(pay(12, "8 "), CODE_NOT_SUPPORTED_YET);
    level_raise();
    assert_int_equal(pay(10, DECOMPOSED), CODE_OK);
    assert_int_equal(pay(11, DECOMPOSED), CODE_REFERENCE_CONFLICT);
    assert_int_equal(pay(12, "8 "), CODE_OK);
    assert_int_equal(pay(13, "8"), CODE_REFERENCE_CONFLICT);
    assert_true(driver_posted(&driver, "bob") == 2);
}

/* The gateway makes this refusal final, but a successor may have posted the payment. */
static void a_deposed_leader_does_not_know_the_level(void **state)
{
    (void)state;
    const struct command command = payment_of(10, DECOMPOSED);
    struct call *call = call_make(REQUEST_SINGLE, &command, 1);
    driver_submit(&driver, call);
    (void)driver_verify(&driver);
    driver_resign(&driver);
    assert_int_equal(call->request.code, CODE_LEADERSHIP_LOST);
    call_free(call);
}

/* U+0958 has three bytes, and six in NFC. */
static void empty_and_long_forms_have_keys(void **state)
{
    (void)state;
    char text[REFERENCE_BYTES_MAX + 1] = "";
    for (size_t at = 0; at + 3 <= REFERENCE_BYTES_MAX; at += 3) {
        memcpy(text + at, "\xE0\xA5\x98", 4);
    }
    level_raise();
    assert_int_equal(pay(10, "\t"), CODE_OK);
    assert_int_equal(pay(11, "  "), CODE_REFERENCE_CONFLICT);
    assert_int_equal(pay(12, text), CODE_OK);
    text[REFERENCE_BYTES_MAX - 2] = ' ';
    assert_int_equal(pay(13, text), CODE_REFERENCE_CONFLICT);
    text[REFERENCE_BYTES_MAX - 2] = '1';
    assert_int_equal(pay(14, text), CODE_OK);
}

/* Rebuilds the ledger from its records, with "order_7" respelled as "order\t7". */
static void import_respelled(struct driver *imported)
{
    struct store_txn *txn = NULL;
    check_ok(ledger_flush(driver.ledger));
    check_ok(store_read_begin(driver.ledger->store, &txn));
    check_ok(ledger_replay_begin(imported->ledger));
    for (uint64_t seq = 1; seq <= driver_seq(&driver); seq++) {
        char copy[256];
        struct text bytes = {0};
        check_ok(store_record_bytes(txn, seq, &bytes));
        assert_true(bytes.size <= sizeof(copy));
        memcpy(copy, bytes.data, bytes.size);
        char *found = memmem(copy, bytes.size, "order_7", strlen("order_7"));
        if (found != NULL) {
            found[strlen("order")] = '\t';
        }
        check_ok(ledger_replay(imported->ledger, (struct text){copy, bytes.size}));
    }
    store_read_end(txn);
    imported->index = 1;
    check_ok(ledger_replay_end(imported->ledger, imported->index));
}

static void an_import_may_have_two_spellings_posted(void **state)
{
    (void)state;
    struct driver imported;
    struct scrub *scrub = NULL;
    assert_int_equal(pay(10, "order_7"), CODE_OK);
    assert_int_equal(pay(11, "order 7"), CODE_OK);
    driver_open(&imported);
    import_respelled(&imported);
    check_ok(scrub_open(&scrub, imported.ledger, SCRUB_AT_ONCE));
    for (bool done = false; !done;) {
        check_ok(scrub_step(scrub, 1, &done));
    }
    scrub_close(scrub);
    driver_lead(&imported);
    for (uint64_t id = 10; id <= 12; id++) {
        const struct command retry = payment_of(id, "order\t7");
        assert_int_equal(driver_do(&imported, &retry, NULL),
                         id < 12 ? CODE_OK : CODE_REFERENCE_CONFLICT);
    }
    assert_true(driver_posted(&imported, "bob") == 2);
    driver_close(&imported);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(other_spellings_wait_for_their_level),
        TEST(a_deposed_leader_does_not_know_the_level),
        TEST(empty_and_long_forms_have_keys),
        TEST(an_import_may_have_two_spellings_posted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
