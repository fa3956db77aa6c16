/* The indexes by account give what a scan of all records gives, without reading the others. */
#include "ledger/engine/internal.h"
#include "ledger/read/trail.h"

#include "base/check.h"
#include "ledger/read/read.h"
#include "tests/support/check.h"
#include "tests/support/follow_rig.h"
#include "tests/support/found.h"

#include <string.h>

enum { SEQS_MAX = 4096, NAMES = 8 };

/* "x:" and "x:late" are opened half-way, and "x:never" is not. */
static const char *const names[NAMES] = {"bank", "alice",  "bob",     "shop",
                                         "x:",   "x:late", "x:never", "b"};
static struct driver driver;
static struct buffer answer;
static uint64_t dice;

struct listed {
    uint32_t count;
    uint32_t pages;
    uint64_t seqs[SEQS_MAX];
    struct event_cursor last;
};

static uint64_t below(uint64_t bound)
{
    return test_random(&dice) % bound;
}

static int set_up(void **state)
{
    (void)state;
    driver_open(&driver);
    driver_lead(&driver);
    driver_make_bank(&driver);
    buffer_init(&answer, ANSWER_BYTES_MAX);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    buffer_deinit(&answer);
    driver_close(&driver);
    return 0;
}

static void ask(struct command command)
{
    (void)driver_do(&driver, &command, NULL);
}

static void ask_batch(enum request_mode mode, const struct command *commands, uint32_t count)
{
    struct call *call = call_make(mode, commands, count);
    driver_call(&driver, call);
    call_free(call);
}

static struct command random_payment(uint64_t id)
{
    const uint64_t debit = below(3) == 0 ? below(NAMES) : 0;
    struct command command =
        make_payment(id, names[debit], names[(debit + 1 + below(NAMES - 1)) % NAMES], 1 + below(9));
    if (below(4) == 0) {
        add_leg(&command, "bank", names[1 + below(NAMES - 1)], 1);
    }
    return command;
}

static void history_make(void)
{
    for (uint64_t id = 10; id < 3000; id += 2) {
        const uint64_t kind = below(20);
        if (id == 1500) {
            ask(make_account("x:", "EUR", false, 0));
            ask(make_account("x:late", "EUR", false, 0));
        } else if (kind < 3) {
            ask(make_hold(id, "bank", names[1 + below(NAMES - 1)], 5, 1 + (uint32_t)below(20)));
        } else if (kind < 6) {
            ask(make_capture(id, id - 2 * (1 + below(4)), 1));
        } else if (kind == 6) {
            ask(make_update(names[1 + below(5)], below(4) == 0 ? ACCOUNT_FROZEN : ACCOUNT_OPEN));
        } else if (kind == 7) {
            ask_batch(REQUEST_ATOMIC,
                      (struct command[]){random_payment(id), random_payment(id + 1)}, 2);
        } else {
            ask(random_payment(id));
        }
        driver.now_ns += 20000000;
    }
    check_ok(ledger_commit(driver.ledger));
}

/* With more than TRAIL_ACCOUNTS_MAX patterns, which may repeat, every record is read. */
static struct event_filter *filter_make(const char *first, const char *second, uint32_t count)
{
    struct event_filter *filter = calloc(1, sizeof(*filter) + count * sizeof(filter->accounts[0]));
    assert_non_null(filter);
    filter->accounts_count = count;
    for (uint32_t i = 0; i < count; i++) {
        const char *name = i == 0 ? first : second;
        filter->accounts[i].size = (uint8_t)strlen(name);
        memcpy(filter->accounts[i].pattern, name, filter->accounts[i].size);
    }
    return filter;
}

static void list(struct query query, struct event_filter *filter, struct listed *listed)
{
    static struct event_shown event;
    struct answer_head head;
    query.filters = &filter;
    query.filters_count = 1;
    memset(listed, 0, sizeof(*listed));
    do {
        buffer_clear(&answer);
        check_ok(found_scan(driver.ledger, &query, &answer));
        struct reader reader = reader_of(answer.data, answer.size);
        check_ok(answer_head_read(&reader, &head));
        assert_int_equal(head.code, CODE_OK);
        for (uint32_t i = 0; i < head.count; i++) {
            check_ok(event_shown_read(&reader, &event));
            assert_int_equal(read_varint(&reader), 1); /* one filter took it */
            assert_int_equal(read_varint(&reader), 0);
            assert_true(listed->count < SEQS_MAX);
            listed->seqs[listed->count++] = event.seq;
        }
        assert_true(event_cursor_read(&reader, &query.after));
        query.has_after = true;
        listed->pages++;
    } while (head.cursor != (query.oldest_first ? head.seq : 0));
    listed->last = query.after;
    free(filter);
}

static struct listed indexed;
static struct listed scanned;

static void compare(struct query query, const char *first, const char *second)
{
    list(query, filter_make(first, second, 2), &indexed);
    list(query, filter_make(first, second, TRAIL_ACCOUNTS_MAX + 1), &scanned);
    assert_int_equal(indexed.count, scanned.count);
    assert_memory_equal(indexed.seqs, scanned.seqs, sizeof(indexed.seqs));
    assert_true(indexed.last.seq == scanned.last.seq && indexed.last.check == scanned.last.check);
}

static void named_accounts_have_the_events_of_a_scan(void **state)
{
    (void)state;
    history_make();
    const uint64_t half = driver_seq(&driver) / 2;
    for (uint32_t round = 0; round < 6 * NAMES; round++) {
        struct query query = {.kind = QUERY_EVENT_LIST,
                              .limit = 1 + (uint32_t)below(below(2) == 0 ? 5 : 300),
                              .oldest_first = round / NAMES % 2 == 0};
        const bool whole = round < 2 * NAMES;
        if (!whole) {
            query.from = (struct point){.kind = POINT_SEQ, .seq = below(half)};
            query.to = (struct point){.kind = POINT_SEQ, .seq = half + below(half)};
        }
        compare(query, names[round % NAMES], names[whole ? round % NAMES : below(NAMES)]);
        assert_true(!whole || indexed.count > TRAIL_AHEAD_MAX);
        if (round % NAMES == 0) {
            compare(query, "x:*", "y:*");
        }
    }
}

static void a_short_look_ahead_finds_the_same_records(void **state)
{
    (void)state;
    static struct trail trails[2];
    struct store_txn *txn = NULL;
    history_make();
    check_ok(store_read_begin(driver.ledger->store, &txn));
    for (uint32_t name = 0; name < NAMES; name++) {
        for (uint32_t i = 0; i < 2; i++) {
            trail_init(&trails[i], txn, true);
            check_ok(trail_add(&trails[i], text_of(names[name])));
            check_ok(trail_add(&trails[i], text_of(names[(name + 1) % NAMES])));
        }
        uint64_t from = 0;
        do {
            uint64_t seq = 0;
            trails[0].looked = 0;
            trails[1].looked = TRAIL_AHEAD_LOOKS;
            check_ok(trail_next(&trails[1], from, &seq));
            check_ok(trail_next(&trails[0], from, &from));
            assert_true(seq == from && trails[1].accounts[0].ahead_count == 0);
        } while (from != 0);
    }
    store_read_end(txn);
}

static void a_quiet_account_needs_one_page(void **state)
{
    (void)state;
    enum { BUSY = LIST_RECORDS_MAX + 100 };
    struct command *commands = calloc(BUSY, sizeof(*commands));
    assert_non_null(commands);
    for (uint32_t i = 0; i < BUSY; i++) {
        commands[i] = make_hold(10 + i, "bank", "bob", 1, 60);
    }
    ask_batch(REQUEST_INDEPENDENT, commands, BUSY);
    free(commands);
    ask(make_hold(2, "alice", "shop", 1, 3600));
    ask(make_payment(3, "shop", "alice", 1000));
    check_ok(ledger_commit(driver.ledger));
    for (int forward = 0; forward < 2; forward++) {
        compare((struct query){.kind = QUERY_EVENT_LIST, .limit = 10, .oldest_first = forward},
                "shop", "shop");
        assert_true(indexed.count == 3 && indexed.pages == 1 && scanned.pages > 1);
    }
    /* For an account outside the viewer's sight, the ends of pages must not depend on its events:
     * only the viewer's own records are read. */
    const struct user viewer = {
        .number = 1, .patterns_count = 1, .pattern_sizes = {4}, .patterns = {"shop"}};
    for (int own = 0; own < 2; own++) {
        struct event_filter *filter = filter_make(own ? "shop" : "bob", "", 1);
        filter->viewer = &viewer;
        list((struct query){.kind = QUERY_EVENT_LIST, .limit = 10, .oldest_first = true}, filter,
             &indexed);
        assert_true(indexed.pages == 1 && indexed.count == (own ? 3 : 0));
    }
    for (int pending = 0; pending < 2; pending++) {
        const struct query query = {.kind = QUERY_HOLD_LIST,
                                    .limit = 10,
                                    .pending = pending,
                                    .account = "shop",
                                    .account_size = pending ? 0 : 4};
        struct answer_head head;
        buffer_clear(&answer);
        check_ok(found_scan(driver.ledger, &query, &answer));
        struct reader reader = reader_of(answer.data, answer.size);
        check_ok(answer_head_read(&reader, &head));
        assert_true(head.code == CODE_OK && head.count == (pending ? 0 : 1) && head.cursor == 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(named_accounts_have_the_events_of_a_scan, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_short_look_ahead_finds_the_same_records, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_quiet_account_needs_one_page, set_up, tear_down),
    };
    dice = test_seed();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
