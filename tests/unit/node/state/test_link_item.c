#include "node/state/link_item.h"

#include "tests/support/check.h"

#include <string.h>

enum { HEAD_BYTES = 6 };

static void form(const struct link_item *item, struct buffer *out)
{
    buffer_deinit(out);
    buffer_init(out, LINK_FRAME_BYTES_MAX);
    link_item_write(out, item);
    assert_false(out->failed);
    assert_int_equal(get_u32(out->data + 2), out->size - HEAD_BYTES);
}

static void round_trip(const struct link_item *item, struct link_item *read)
{
    static struct buffer out;
    form(item, &out);
    struct reader reader = reader_of(out.data, out.size);
    check_ok(link_item_read(&reader, read));
    assert_int_equal(reader_left(&reader), 0);
    /* Every prefix is refused, and nothing is read beyond it. */
    for (size_t size = 0; size < out.size; size++) {
        struct reader part = reader_of(out.data, size);
        struct link_item ignored;
        check_status(link_item_read(&part, &ignored), STATUS_PROTOCOL);
    }
}

static void test_request_keeps_ticket_and_bytes(void **state)
{
    (void)state;
    struct link_item item = {.kind = LINK_REQUEST, .ticket = 7ULL << 32 | 9, .bytes = TEXT("abc")};
    struct link_item read;
    round_trip(&item, &read);
    assert_int_equal(read.kind, LINK_REQUEST);
    assert_int_equal(read.ticket, item.ticket);
    assert_true(text_equal(read.bytes, item.bytes));
}

static void test_answer_keeps_outcomes_and_position(void **state)
{
    (void)state;
    struct link_item item = {.kind = LINK_ANSWER,
                             .ticket = 3,
                             .code = CODE_OK,
                             .seq = 11,
                             .term = 4,
                             .time_ns = -5,
                             .outcomes_count = 2,
                             .bytes = TEXT("outcomes")};
    struct link_item read;
    round_trip(&item, &read);
    assert_int_equal(read.ticket, 3);
    assert_int_equal(read.code, CODE_OK);
    assert_int_equal(read.seq, 11);
    assert_int_equal(read.term, 4);
    assert_int_equal(read.time_ns, -5);
    assert_int_equal(read.outcomes_count, 2);
    assert_true(text_equal(read.bytes, item.bytes));
    item.code = CODE_OVERLOADED; /* nothing else belongs to it */
    round_trip(&item, &read);
    assert_int_equal(read.code, CODE_OVERLOADED);
    assert_int_equal(read.bytes.size, 0);
}

/* Of a later program's reason this one can not tell whether the request was executed. */
static void test_a_code_of_a_later_version_is_unknown(void **state)
{
    (void)state;
    static const uint16_t codes[] = {30, CODE_VALUE_MAX + 1, UINT16_MAX};
    struct buffer out = {0};
    const struct link_item item = {.kind = LINK_ANSWER, .code = CODE_NO_LEADER};
    form(&item, &out);
    for (size_t i = 0; i < ARRAY_COUNT(codes); i++) {
        put_u16(out.data + HEAD_BYTES + 8, codes[i]);
        struct reader reader = reader_of(out.data, out.size);
        struct link_item read;
        check_ok(link_item_read(&reader, &read));
        assert_int_equal(read.code, CODE_UNKNOWN);
    }
    buffer_deinit(&out);
}

static void test_status_keeps_all_fields(void **state)
{
    (void)state;
    struct link_item item = {.kind = LINK_STATUS};
    item.status = (struct link_status){.role = 2,
                                       .copy_active = true,
                                       .leader = 7ULL << 32 | 3,
                                       .term = 9,
                                       .seq = 100,
                                       .index = 120,
                                       .wall_ns = 1234567890123456789,
                                       .client_address = TEXT("127.0.0.1:2346"),
                                       .peer_address = TEXT("127.0.0.1:2345"),
                                       .counters_count = METRIC_COUNT,
                                       .clock_state = LOG_CLOCK_HELD,
                                       .clock_allowed = true,
                                       .clock_term = 8,
                                       .clock_ns = 1234567890123456700,
                                       .clock_refused_ns = -5,
                                       .room = ROOM_REFUSES,
                                       .level_oldest = 2,
                                       .level_known = 700,
                                       .version = TEXT("0.3")};
    for (uint32_t i = 0; i < METRIC_COUNT; i++) {
        item.status.counters[i] = (uint64_t)i * i;
    }
    memset(item.status.digest.bytes, 0xab, DIGEST_BYTES);
    struct link_item read;
    round_trip(&item, &read);
    assert_true(read.status.copy_active);
    assert_true(read.status.leader == item.status.leader);
    assert_int_equal(read.status.wall_ns, item.status.wall_ns);
    assert_int_equal(read.status.counters[METRIC_COUNT - 1],
                     (uint64_t)(METRIC_COUNT - 1) * (METRIC_COUNT - 1));
    assert_int_equal(read.status.clock_state, LOG_CLOCK_HELD);
    assert_true(read.status.clock_allowed);
    assert_int_equal(read.status.clock_term, 8);
    assert_int_equal(read.status.clock_ns, 1234567890123456700);
    assert_int_equal(read.status.clock_refused_ns, -5);
    assert_int_equal(read.status.room, ROOM_REFUSES);
    assert_true(digest_equal(&read.status.digest, &item.status.digest));
    assert_true(text_equal(read.status.client_address, item.status.client_address));
    assert_true(text_equal(read.status.peer_address, item.status.peer_address));
    assert_int_equal(read.status.level_oldest, 2);
    assert_int_equal(read.status.level_known, 700);
    assert_true(text_equal(read.status.version, item.status.version));
}

enum { EMPTY_REPORT = 8 + 8 + 3 };

/* An older program's status ends where its last group does, a later one's goes on. */
static void test_a_status_may_only_end_late(void **state)
{
    (void)state;
    struct buffer out = {0};
    const struct link_item item = {.kind = LINK_STATUS,
                                   .status = {.seq = 9,
                                              .client_address = TEXT("a:1"),
                                              .room = ROOM_SHORT,
                                              .level_known = 4,
                                              .version = TEXT("v"),
                                              .counters_count = 2,
                                              .counters = {5, 6},
                                              .flags = PEER_STOPPING}};
    form(&item, &out);
    for (size_t size = HEAD_BYTES; size < out.size; size++) {
        put_u32(out.data + 2, (uint32_t)(size - HEAD_BYTES));
        struct reader reader = reader_of(out.data, size);
        struct link_item read;
        check_status(link_item_read(&reader, &read), STATUS_PROTOCOL);
    }
    write_u64(&out, 77);
    put_u32(out.data + 2, (uint32_t)(out.size - HEAD_BYTES));
    struct reader reader = reader_of(out.data, out.size);
    struct link_item read;
    check_ok(link_item_read(&reader, &read));
    assert_int_equal(reader_left(&reader), 0);
    assert_int_equal(read.status.counters[1], 6);
    buffer_deinit(&out);
}

static void test_counters_of_a_later_version_are_passed_over(void **state)
{
    (void)state;
    struct buffer out = {0};
    struct link_item item = {.kind = LINK_STATUS};
    item.status.counters_count = METRIC_COUNT;
    form(&item, &out);
    /* One byte a counter, all zero, and one for the flags. */
    const size_t at = out.size - METRIC_COUNT - 2 - EMPTY_REPORT;
    assert_int_equal(out.data[at], METRIC_COUNT);
    out.data[at] = METRIC_COUNT + 1;
    write_u8(&out, 0);
    put_u32(out.data + 2, (uint32_t)(out.size - HEAD_BYTES));
    struct reader reader = reader_of(out.data, out.size);
    struct link_item read;
    check_ok(link_item_read(&reader, &read));
    assert_int_equal(read.status.counters_count, METRIC_COUNT);
    buffer_deinit(&out);
}

static void test_items_of_unknown_kinds_are_passed_over(void **state)
{
    (void)state;
    static const uint16_t kinds[] = {0, 1000, UINT16_MAX};
    struct buffer out = {0};
    buffer_init(&out, 1024);
    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++) {
        write_u16(&out, kinds[i]);
        write_u32(&out, (uint32_t)i);
        write_bytes(&out, "abc", i);
    }
    const struct link_item next = {.kind = LINK_REQUEST, .ticket = 5, .bytes = TEXT("x")};
    link_item_write(&out, &next);
    struct reader reader = reader_of(out.data, out.size);
    struct link_item read;
    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++) {
        check_ok(link_item_read(&reader, &read));
        assert_int_equal(read.kind, LINK_UNKNOWN);
    }
    check_ok(link_item_read(&reader, &read));
    assert_int_equal(read.ticket, 5);
    buffer_deinit(&out);
}

static void test_log_item(void **state)
{
    (void)state;
    struct link_item item = {.kind = LINK_LOG,
                             .log = {.raft_id = 2,
                                     .run = 7,
                                     .end = {3, 100},
                                     .heard_run = 8,
                                     .told = {2, 90},
                                     .committed = {3, 95},
                                     .members_index = 12,
                                     .is_member = true,
                                     .voters = {{1, 2, UINT64_C(9) << 32 | 5}, 3},
                                     .lost = {{3, 101}, {{1, 2}, 2}}}};
    struct link_item read;
    round_trip(&item, &read);
    assert_memory_equal(&read.log, &item.log, sizeof(item.log));
    item.log.run = 0; /* no process has that number */
    struct buffer out;
    buffer_init(&out, 1024);
    link_item_write(&out, &item);
    struct reader reader = reader_of(out.data, out.size);
    check_status(link_item_read(&reader, &read), STATUS_PROTOCOL);
    buffer_deinit(&out);
}

static void test_history_item(void **state)
{
    (void)state;
    static const struct link_item item = {.kind = LINK_HISTORY,
                                          .history = {1,
                                                      2,
                                                      3,
                                                      4,
                                                      HISTORY_FORKED,
                                                      true,
                                                      5,
                                                      {6, 7, 8, 9},
                                                      {10, 11},
                                                      {12, 13},
                                                      {14, 15},
                                                      16,
                                                      17,
                                                      18,
                                                      {19, 0, 20}}};
    struct link_item read;
    round_trip(&item, &read);
    assert_memory_equal(&read.history, &item.history, sizeof(item.history));
}

static void test_digest_items(void **state)
{
    (void)state;
    struct link_item ask = {.kind = LINK_DIGEST_ASK, .seq = 5};
    memset(ask.digest.bytes, 1, DIGEST_BYTES);
    struct link_item read;
    round_trip(&ask, &read);
    assert_int_equal(read.seq, 5);
    assert_true(digest_equal(&read.digest, &ask.digest));
    struct link_item tell = {.kind = LINK_DIGEST_TELL, .seq = 6, .known = true};
    round_trip(&tell, &read);
    assert_true(read.known);
}

static void test_several_items_follow_each_other(void **state)
{
    (void)state;
    struct buffer out;
    buffer_init(&out, 4096);
    for (uint64_t i = 0; i < 10; i++) {
        struct link_item item = {.kind = LINK_REQUEST, .ticket = i, .bytes = TEXT("x")};
        link_item_write(&out, &item);
    }
    struct reader reader = reader_of(out.data, out.size);
    for (uint64_t i = 0; i < 10; i++) {
        struct link_item read;
        check_ok(link_item_read(&reader, &read));
        assert_int_equal(read.ticket, i);
    }
    assert_int_equal(reader_left(&reader), 0);
    buffer_deinit(&out);
}

static void test_a_wish_names_as_many_nodes_as_there_may_be(void **state)
{
    (void)state;
    struct link_item wish = {.kind = LINK_MEMBERS,
                             .members = {.want = MEMBERS_REMOVE, .count = 2, .nodes = {4, 5}}};
    struct link_item read;
    round_trip(&wish, &read);
    assert_memory_equal(&read.members, &wish.members, sizeof(wish.members));
    struct buffer out;
    buffer_init(&out, 1024);
    wish.members.count = NODES_MAX;
    link_item_write(&out, &wish);
    out.data[7] = NODES_MAX + 1; /* behind the head and what is wanted */
    struct reader reader = reader_of(out.data, out.size);
    check_status(link_item_read(&reader, &read), STATUS_PROTOCOL);
    buffer_deinit(&out);
}

static void test_findings_of_a_scrub_survive(void **state)
{
    (void)state;
    struct buffer out;
    buffer_init(&out, 1024);
    struct link_item ask = {.kind = LINK_FINDING_ASK,
                            .ticket = 5,
                            .finding = {.seq = 9,
                                        .table = TABLE_REFERENCES,
                                        .key_size = 3,
                                        .key = {'a', 'b', 'c'},
                                        .what = "it is odd"}};
    const struct link_item tell = {.kind = LINK_FINDING_TELL, .ticket = 6, .verdict = SCRUB_FINE};
    link_item_write(&out, &ask);
    link_item_write(&out, &tell);
    struct reader reader = reader_of(out.data, out.size);
    struct link_item read;
    check_ok(link_item_read(&reader, &read));
    assert_true(read.kind == LINK_FINDING_ASK && read.ticket == 5);
    assert_memory_equal(&read.finding, &ask.finding, sizeof(ask.finding));
    check_ok(link_item_read(&reader, &read));
    assert_true(read.kind == LINK_FINDING_TELL && read.ticket == 6 && read.verdict == SCRUB_FINE);
    /* A table that store format 9 lacks is sent as a request for a whole pass. */
    buffer_clear(&out);
    ask.finding.table = TABLE_ACCOUNT_EVENTS;
    link_item_write(&out, &ask);
    reader = reader_of(out.data, out.size);
    check_ok(link_item_read(&reader, &read));
    assert_true(read.finding.table == TABLE_PAYMENTS && read.finding.key_size == 0);
    /* What no table has, and a key that none of its rows can have. */
    out.data[2 + 4 + 8 + 8] = TABLE_COUNT; /* after kind, size, ticket and seq */
    reader = reader_of(out.data, out.size);
    check_status(link_item_read(&reader, &read), STATUS_PROTOCOL);
    buffer_clear(&out);
    ask.finding.table = TABLE_PAYMENTS;
    link_item_write(&out, &ask);
    reader = reader_of(out.data, out.size);
    check_status(link_item_read(&reader, &read), STATUS_PROTOCOL);
    buffer_deinit(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_request_keeps_ticket_and_bytes),
        cmocka_unit_test(test_answer_keeps_outcomes_and_position),
        cmocka_unit_test(test_a_code_of_a_later_version_is_unknown),
        cmocka_unit_test(test_status_keeps_all_fields),
        cmocka_unit_test(test_a_status_may_only_end_late),
        cmocka_unit_test(test_findings_of_a_scrub_survive),
        cmocka_unit_test(test_a_wish_names_as_many_nodes_as_there_may_be),
        cmocka_unit_test(test_items_of_unknown_kinds_are_passed_over),
        cmocka_unit_test(test_counters_of_a_later_version_are_passed_over),
        cmocka_unit_test(test_digest_items),
        cmocka_unit_test(test_log_item),
        cmocka_unit_test(test_history_item),
        cmocka_unit_test(test_several_items_follow_each_other),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
