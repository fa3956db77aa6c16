/* ledger.digest at a point gives the digest that the ledger had then. */
#include "tests/support/driver_fixture.h"

enum { ENTRIES = 1500, LARGE = 2 * DIGEST_MARK_SEQS + 100 };

static struct position positions[ENTRIES + 1];

static struct answer_head digest_at(struct point point)
{
    const struct query query = {.kind = QUERY_DIGEST, .limit = 1, .to = point};
    struct answer_head head;
    struct buffer answer;
    buffer_init(&answer, ANSWER_BYTES_MAX);
    assert_true(query_is_scan(&query));
    check_ok(ledger_scan(driver.ledger, &query, &answer));
    struct reader reader = reader_of(answer.data, answer.size);
    check_ok(answer_head_read(&reader, &head));
    buffer_deinit(&answer);
    return head;
}

static void check_digest(struct point point, const struct position *expected)
{
    const struct answer_head head = digest_at(point);
    assert_int_equal(head.seq, expected->seq);
    assert_true(digest_equal(&head.digest, &expected->digest));
}

static void every_past_digest_is_found_again(void **state)
{
    (void)state;
    static struct command commands[LARGE];
    uint64_t id = 2;
    driver_open(&driver);
    driver_lead(&driver);
    driver_make_bank(&driver);
    positions[0] = ledger_position(driver.ledger);
    for (uint32_t i = 1; i <= ENTRIES; i++) { /* more than the newest digests, which are stored */
        const uint32_t count = i == 400 ? LARGE : 1 + i % 3;
        for (uint32_t k = 0; k < count; k++) {
            commands[k] = make_payment(id++, "bank", "bob", 1);
            commands[k].payment.has_metadata = i % 5 == 0 && i != 400;
            commands[k].payment.metadata = TEXT("{\"a\":1}");
        }
        struct call *call = call_make(REQUEST_ATOMIC, commands, count);
        driver_call(&driver, call);
        call_free(call);
        positions[i] = ledger_position(driver.ledger);
    }
    check_ok(ledger_commit(driver.ledger));
    check_digest((struct point){.kind = POINT_SEQ}, &(struct position){0});
    for (uint32_t i = 1; i <= ENTRIES; i += i > 390 && i < 410 ? 1 : 11) {
        const struct position *end = &positions[i];
        check_digest((struct point){.kind = POINT_SEQ, .seq = end->seq}, end);
        check_digest((struct point){.kind = POINT_SEQ, .seq = positions[i - 1].seq + 1}, end);
        check_digest((struct point){.kind = POINT_TIME, .time_ns = end->time_ns},
                     &positions[i - 1]);
    }
    check_digest((struct point){.kind = POINT_SEQ, .seq = positions[400].seq - 1}, &positions[400]);
    check_digest((struct point){.kind = POINT_SEQ, .seq = SEQ_MAX}, &positions[ENTRIES]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(every_past_digest_is_found_again, tear_down)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
