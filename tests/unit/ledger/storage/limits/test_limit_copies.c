/* The copies of rules, mandates and counters never change a decision, and save the reads. */
#include "ledger/engine/internal.h"
#include "ledger/scrub/scrub.h"
#include "ledger/storage/store_internal.h"
#include "tests/support/work_rig.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

static bool commit_fails;
static uint64_t limit_reads;

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker requires these names */
int __real_mdb_get(MDB_txn *txn, MDB_dbi table, MDB_val *key, MDB_val *value);
int __wrap_mdb_get(MDB_txn *txn, MDB_dbi table, MDB_val *key, MDB_val *value);
int __real_mdb_txn_commit(MDB_txn *txn);
int __wrap_mdb_txn_commit(MDB_txn *txn);

int __wrap_mdb_get(MDB_txn *txn, MDB_dbi table, MDB_val *key, MDB_val *value)
{
    for (int i = 0; i < STORE_TABLE_COUNT && limit_reads > 0; i++) {
        const bool is_limit = table_is_copied(i) || i == TABLE_PAYERS;
        limit_reads += is_limit && table == driver.ledger->store->tables[i] ? 1 : 0;
    }
    return __real_mdb_get(txn, table, key, value);
}

int __wrap_mdb_txn_commit(MDB_txn *txn)
{
    if (!commit_fails) {
        return __real_mdb_txn_commit(txn);
    }
    mdb_txn_abort(txn);
    return EIO;
}
/* NOLINTEND(bugprone-reserved-identifier) */

#define TEST(name) cmocka_unit_test_setup_teardown(name, work_set_up, bank_tear_down)

static struct command max_update(const char *id, u128 max)
{
    return (struct command){.kind = COMMAND_RULE_UPDATE,
                            .rule_update = {.id = text_of(id), .has_max = true, .max = max}};
}

/* A rule that covers bot's payments for alice, one that does not, and bot's mandate. */
static void limits_make(void)
{
    EXPECT(NOBODY, make_rule("covering", "alice", 100, PERIOD_DAY), OK);
    EXPECT(NOBODY, make_rule("other", "bob", 100, PERIOD_DAY), OK);
    EXPECT(NOBODY, limited_to(make_mandate("m", "bot", "alice", ""), 200, PERIOD_DAY), OK);
}

static uint64_t payment_rows(void)
{
    const uint64_t before = work_rows(driver.ledger);
    EXPECT(BOT, pay("alice", "shop", 1), OK);
    return work_rows(driver.ledger) - before;
}

static void a_warm_leader_reads_no_limit_and_charges_like_a_cold_one(void **state)
{
    (void)state;
    limits_make();
    (void)payment_rows();
    limit_copies_clear(&driver.ledger->store->limits);
    const uint64_t cold = payment_rows();
    check_ok(ledger_commit(driver.ledger));
    limit_reads = 1;
    const uint64_t warm = payment_rows();
    const uint64_t reads = limit_reads - 1;
    limit_reads = 0;
    assert_int_equal(warm, cold);
    assert_int_equal(reads, 0);
}

static void only_covering_rules_count_as_rows(void **state)
{
    (void)state;
    static char names[IN_FORCE_MAX][8];
    limits_make();
    (void)payment_rows();
    const uint64_t before = payment_rows();
    for (uint32_t i = 3; i < IN_FORCE_MAX; i++) {
        (void)snprintf(names[i], sizeof(names[i]), "r%u", i);
        EXPECT(NOBODY, make_rule(names[i], "bob", 100, PERIOD_DAY), OK);
    }
    const uint64_t beside = payment_rows();
    assert_int_equal(beside - before, (IN_FORCE_MAX - 1) / WORK_MATCHES_PER_ROW);
    EXPECT(NOBODY, make_rule("last", "alice", 100, PERIOD_DAY), OK);
    assert_int_equal(payment_rows() - beside, 1 + 4); /* it and its counter, to judge and count */
}

static void a_leader_that_has_just_started_knows_the_limits(void **state)
{
    (void)state;
    limits_make();
    EXPECT(BOT, pay("alice", "shop", 60), OK);
    check_ok(ledger_commit(driver.ledger));
    driver_restart(&driver);
    check_ok(ledger_begin(driver.ledger)); /* as does the empty entry that precedes each epoch */
    driver_lead(&driver);
    EXPECT(ALICE, pay("alice", "shop", 41), LIMIT_EXCEEDED);
}

static struct call *verified(struct command command)
{
    struct call *call = call_make(REQUEST_SINGLE, &command, 1);
    driver_submit(&driver, call);
    assert_non_null(driver_verify(&driver));
    return call;
}

static void a_change_counts_from_the_next_payment(void **state)
{
    (void)state;
    limits_make();
    EXPECT(NOBODY, pay("alice", "shop", 10), OK);
    items[0] = max_update("covering", 15);
    items[1] = pay("alice", "shop", 6);
    assert_int_equal(batch_do(NOBODY, REQUEST_INDEPENDENT, 2), CODE_LIMIT_EXCEEDED);
    EXPECT(NOBODY, pay("alice", "shop", 5), OK);
    EXPECT(NOBODY, pay("alice", "shop", 1), LIMIT_EXCEEDED);
    items[0] = make_rule_end("covering");
    items[1] = pay("alice", "shop", 6);
    assert_int_equal(batch_do(NOBODY, REQUEST_INDEPENDENT, 2), CODE_OK);
    EXPECT(BOT, pay("alice", "shop", 1), OK);
    EXPECT(NOBODY, make_mandate_end("m"), OK);
    EXPECT(BOT, pay("alice", "shop", 1), NOT_ALLOWED);
}

static void a_lost_change_leaves_nothing_behind(void **state)
{
    (void)state;
    limits_make();
    EXPECT(NOBODY, pay("alice", "shop", 10), OK);
    struct call *change = verified(max_update("covering", 15));
    struct call *payment = verified(pay("alice", "shop", 5));
    items[0] = pay("alice", "shop", 90);
    struct call *simulated = batch_make(NOBODY, REQUEST_ATOMIC, 1);
    struct reader outcomes = driver_simulate(&driver, simulated, 0);
    check_ok(outcome_read(&outcomes, &outcome));
    assert_int_equal(outcome.code, CODE_OK);
    driver_lead(&driver);
    EXPECT(NOBODY, pay("alice", "shop", 90), OK);
    EXPECT(NOBODY, pay("alice", "shop", 1), LIMIT_EXCEEDED);
    call_free(change);
    call_free(payment);
    call_free(simulated);
}

/* The first rule in force, and what alice has used of it. */
static void covering_check(struct view *view, u128 max, u128 used)
{
    static struct rules room;
    struct counter counter;
    struct rule rule;
    const struct rules *rules = state_rules(view, &room);
    assert_true(state_rule(view, rules->list[0].seq, &rule));
    uint64_t alice = 0;
    assert_true(state_account_number(view, TEXT("alice"), &alice));
    state_counter(view, rule.seq, alice, &counter);
    assert_true(rules->list[0].max == max && rule.max == max && counter.used == used);
}

static bool last_payment_is_known(void)
{
    const struct uuid id = uuid_of(next_id - 1);
    uint64_t seq = 0;
    return state_payment_seq(&driver.ledger->store_view.view, &id, &seq);
}

static void unwritten_changes_make(void)
{
    limits_make();
    EXPECT(NOBODY, pay("alice", "shop", 10), OK);
    check_ok(ledger_commit(driver.ledger));
    EXPECT(NOBODY, max_update("covering", 15), OK);
    EXPECT(NOBODY, pay("alice", "shop", 5), OK);
    covering_check(&driver.ledger->store_view.view, 15, 15);
    assert_true(last_payment_is_known());
}

static void written_state_check(void)
{
    check_ok(ledger_begin(driver.ledger));
    covering_check(&driver.ledger->store_view.view, 100, 10);
    assert_false(last_payment_is_known());
    driver_restart(&driver);
}

static void an_abort_clears_the_copies(void **state)
{
    (void)state;
    unwritten_changes_make();
    ledger_abandon(driver.ledger);
    written_state_check();
}

static void a_failed_commit_clears_the_copies(void **state)
{
    (void)state;
    unwritten_changes_make();
    commit_fails = true;
    const enum status status = ledger_commit(driver.ledger);
    commit_fails = false;
    check_status(status, STATUS_IO);
    written_state_check();
}

static void a_reader_neither_uses_nor_fills_the_copies(void **state)
{
    (void)state;
    struct store_txn *txn = NULL;
    struct store_view reader;
    unwritten_changes_make();
    for (int cleared = 0; cleared < 2; cleared++) {
        check_ok(store_read_begin(driver.ledger->store, &txn));
        check_ok(store_view_init(&reader, txn));
        if (cleared == 1) {
            limit_copies_clear(&driver.ledger->store->limits);
        }
        covering_check(&reader.view, 100, 10);
        covering_check(&driver.ledger->store_view.view, 15, 15);
        store_view_deinit(&reader);
        store_read_end(txn);
    }
}

/* Flips a bit wherever the file has the three bytes of this amount. */
static void amount_flip(uint32_t amount)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/data.mdb", driver.dir);
    const int fd = open(path, O_RDWR | O_CLOEXEC);
    const size_t size = (size_t)lseek(fd, 0, SEEK_END);
    uint8_t *file = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    assert_true(file != MAP_FAILED);
    for (uint8_t *at = file; (at = memmem(at, size - (size_t)(at - file), &amount, 3)) != NULL;) {
        *at ^= 1;
    }
    assert_int_equal(munmap(file, size) | close(fd), 0);
}

static void the_scrub_finds_corrupt_rows_that_have_copies(void **state)
{
    (void)state;
    enum { MAX = 0x765432, USED = 0x345678 };
    struct position position;
    EXPECT(NOBODY, make_rule("daily", "bank", MAX, PERIOD_DAY), OK);
    EXPECT(NOBODY, pay("bank", "shop", USED - 1), OK);
    EXPECT(NOBODY, pay("bank", "bob", 1), OK);
    check_ok(ledger_commit(driver.ledger));
    for (int i = 0; i < 2; i++) {
        const uint32_t amount = i == 0 ? MAX : USED;
        amount_flip(amount);
        check_status(scrub_all(driver.ledger, &position), STATUS_CORRUPT);
        assert_non_null(strstr(ledger_damage(driver.ledger), i == 0 ? "=rules" : "=payers"));
        ledger_damage_forget(driver.ledger);
        amount_flip(amount ^ 1);
    }
}

static void the_copies_hold_80000_counters_in_32_mib(void **state)
{
    (void)state;
    enum { KEYS = 400000, SLOT_BYTES = 8, WRITE_BYTES = 16 };
    static struct limit_copies copies;
    static const uint8_t value[ROW_BYTES_MAX];
    size_t bytes = sizeof(copies);
    limit_copies_init(&copies);
    for (int table = 0; table < TABLE_COUNT; table++) {
        for (uint64_t key = 1; key <= KEYS && copies.maps[table].count_max > 0; key++) {
            limit_copies_keep(&copies, table, key_of_number(&key), value);
        }
        const struct map *map = &copies.maps[table];
        bytes += (size_t)map->nodes_capacity * map->node_bytes +
                 (size_t)map->slots_count * SLOT_BYTES + (size_t)map->writes_capacity * WRITE_BYTES;
    }
    for (uint64_t key = KEYS; key > KEYS - 80000; key--) {
        struct counter counter;
        enum status status = STATUS_OK;
        assert_true(
            limit_copies_get(&copies, TABLE_COUNTERS, key_of_number(&key), &counter, &status));
    }
    assert_true(bytes <= (size_t)32 << 20);
    limit_copies_deinit(&copies);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_warm_leader_reads_no_limit_and_charges_like_a_cold_one),
        TEST(only_covering_rules_count_as_rows),
        TEST(a_leader_that_has_just_started_knows_the_limits),
        TEST(a_change_counts_from_the_next_payment),
        TEST(a_lost_change_leaves_nothing_behind),
        TEST(an_abort_clears_the_copies),
        TEST(a_failed_commit_clears_the_copies),
        TEST(a_reader_neither_uses_nor_fills_the_copies),
        TEST(the_scrub_finds_corrupt_rows_that_have_copies),
        cmocka_unit_test(the_copies_hold_80000_counters_in_32_mib)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
