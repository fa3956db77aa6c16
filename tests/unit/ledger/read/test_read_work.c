/* Lists count the legs that they examine, and every page advances. */
#include "ledger/engine/internal.h"
#include "ledger/read/trail.h"
#include "tests/support/found.h"
#include "tests/support/work_rig.h"

#include <stdio.h>

enum { PER_PAGE = LIST_RECORDS_MAX / LEGS_MAX, HIDDEN = 4 * PER_PAGE, OWN_ACCOUNTS = 80 };

static char names[OWN_ACCOUNTS][16];
static struct buffer answer;
static struct answer_head head;

/* bob's accounts are in wide holds. alice has too many accounts for an index, and the last hold. */
static int set_up(void **state)
{
    static char references[HIDDEN + 1][16];
    static char bobs[LEGS_MAX][16];
    (void)work_set_up(state);
    buffer_init(&answer, ANSWER_BYTES_MAX);
    for (uint32_t i = 0; i < OWN_ACCOUNTS; i++) {
        (void)snprintf(names[i], sizeof(names[i]), "alice:%u", i);
        EXPECT(NOBODY, make_account(names[i], "EUR", false, 0), OK);
    }
    for (uint32_t i = 0; i < LEGS_MAX; i++) {
        (void)snprintf(bobs[i], sizeof(bobs[i]), "bob:%u", i);
        EXPECT(NOBODY, make_account(bobs[i], "EUR", false, 0), OK);
    }
    for (uint32_t i = 0; i <= HIDDEN; i++) {
        items[i] = make_hold(next_id++, "bank", i < HIDDEN ? bobs[0] : "alice", 1, 60);
        for (uint32_t leg = 1; i < HIDDEN && leg < LEGS_MAX; leg++) {
            add_leg(&items[i], "bank", bobs[leg], 1);
        }
        (void)snprintf(references[i], sizeof(references[i]), "order %04u", i);
        items[i].payment.has_reference = true;
        items[i].payment.reference = text_of(references[i]);
    }
    assert_int_equal(batch_do(NOBODY, REQUEST_INDEPENDENT, HIDDEN + 1), CODE_OK);
    check_ok(ledger_commit(driver.ledger));
    return 0;
}

static int tear_down(void **state)
{
    buffer_deinit(&answer);
    return bank_tear_down(state);
}

static struct reader page(const struct query *query)
{
    buffer_clear(&answer);
    check_ok(found_scan(driver.ledger, query, &answer));
    struct reader reader = reader_of(answer.data, answer.size);
    check_ok(answer_head_read(&reader, &head));
    return reader;
}

static void hidden_holds_end_a_page(void **state)
{
    (void)state;
    struct query query = {.kind = QUERY_HOLD_LIST, .limit = 10, .asker = {ALICE, 1}};
    for (uint32_t pages = 0; pages < HIDDEN / PER_PAGE; pages++) {
        (void)page(&query);
        assert_true(head.code == CODE_OK && head.count == 0 && head.cursor > query.cursor);
        query.cursor = head.cursor;
    }
    (void)page(&query);
    assert_true(head.code == CODE_OK && head.count == 1 && head.cursor == 0);
}

static void a_prefix_search_pauses_among_hidden_payments(void **state)
{
    (void)state;
    struct query query = {.kind = QUERY_ID_LIST,
                          .limit = 10,
                          .asker = {ALICE, 1},
                          .reference = "order",
                          .reference_size = 5};
    for (uint32_t pauses = 0; pauses < HIDDEN / PER_PAGE; pauses++) {
        (void)page(&query);
        assert_true(head.code == CODE_READ_TIMEOUT && head.cursor > query.resume_seq);
        query.resume_seq = head.cursor;
    }
    (void)page(&query);
    assert_true(head.code == CODE_OK && head.count == 1 && head.cursor == 0);
}

static void a_trail_of_wide_payments_looks_less_far_ahead(void **state)
{
    (void)state;
    struct trail trail;
    struct store_txn *txn = NULL;
    uint64_t seq = 0;
    check_ok(store_read_begin(driver.ledger->store, &txn));
    trail_init(&trail, txn, true);
    check_ok(trail_add(&trail, TEXT("bob:*")));
    check_ok(trail_next(&trail, driver_seq(&driver) - HIDDEN - 1, &seq));
    assert_int_equal(seq, driver_seq(&driver) - HIDDEN);
    uint32_t ahead = 0;
    for (uint32_t i = 0; i < trail.count; i++) {
        ahead += trail.accounts[i].ahead_count;
    }
    assert_in_range(ahead, TRAIL_AHEAD_MAX, TRAIL_AHEAD_LOOKS / 8);
    store_read_end(txn);
}

static void events_of_wide_payments_skip_the_records_of_others(void **state)
{
    (void)state;
    static struct event_filter filter;
    struct event_filter *const filters[] = {&filter};
    struct query query = {.kind = QUERY_EVENT_LIST,
                          .limit = LIST_ITEMS_MAX,
                          .asker = {BOB, 1},
                          .oldest_first = true,
                          .from = {.kind = POINT_SEQ, .seq = driver_seq(&driver) - HIDDEN - 1},
                          .filters = filters,
                          .filters_count = 1};
    const struct command wide = items[0];
    for (uint32_t round = 0; round < 3; round++) {
        items_fill(BATCH_ITEMS_MAX, KIND_PLAIN, 0);
        assert_int_equal(batch_do(NOBODY, REQUEST_INDEPENDENT, BATCH_ITEMS_MAX), CODE_OK);
    }
    for (uint32_t i = 0; i < PER_PAGE; i++) {
        items[i] = wide;
        items[i].payment.id = make_hold(next_id++, "bank", "bob", 1, 60).payment.id;
        items[i].payment.has_reference = false;
    }
    assert_int_equal(batch_do(NOBODY, REQUEST_INDEPENDENT, PER_PAGE), CODE_OK);
    check_ok(ledger_commit(driver.ledger));
    uint32_t found = 0;
    uint32_t empty = 0;
    while (query.from.seq < driver_seq(&driver)) {
        (void)page(&query);
        assert_true(head.code == CODE_OK && head.cursor > query.from.seq);
        found += head.count;
        empty += head.count == 0 ? 1 : 0;
        query.from.seq = head.cursor;
    }
    assert_int_equal(found, HIDDEN + PER_PAGE);
    assert_int_equal(empty, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(hidden_holds_end_a_page),
        cmocka_unit_test(a_prefix_search_pauses_among_hidden_payments),
        cmocka_unit_test(a_trail_of_wide_payments_looks_less_far_ahead),
        cmocka_unit_test(events_of_wide_payments_skip_the_records_of_others)};
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
