/* A ledger in pieces, and the ledger that they make. */
#include "ledger/archive/archive.h"

#include "ledger/archive/replay.h"
#include "ledger/model/level.h"
#include "tests/support/check.h"
#include "tests/support/ledger_driver.h"

static struct driver source;
static struct driver rebuilt;
static struct buffer bytes;
static uint32_t rests;     /* behind a read */
static uint32_t sum_rests; /* while the piece is hashed */

static int set_up(void **state)
{
    (void)state;
    driver_open(&source);
    driver_open(&rebuilt);
    driver_lead(&source);
    driver_make_bank(&source);
    buffer_init(&bytes, 2 * ARCHIVE_PIECE_BYTES);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    buffer_deinit(&bytes);
    driver_close(&source);
    rebuilt.damaged = true; /* or only begun */
    driver_close(&rebuilt);
    return 0;
}

static void rest(void *data, size_t size)
{
    (void)data;
    *(size > 0 ? &rests : &sum_rests) += 1;
}

/* Payments from alice to bob: one, and three of one batch. */
static void fill(void)
{
    struct outcome outcome;
    struct command batch[3] = {make_payment(51, "alice", "bob", 1),
                               make_payment(52, "alice", "bob", 1),
                               make_payment(53, "bob", "alice", 1)};
    const struct command one = make_payment(50, "alice", "bob", 1);
    assert_int_equal(driver_do(&source, &one, &outcome), CODE_OK);
    struct call *call = call_make(REQUEST_ATOMIC, batch, 3);
    driver_call(&source, call);
    call_free(call);
    check_ok(ledger_commit(source.ledger));
}

/* Appends the piece from behind `piece` up to `last`, and reads it. */
static void piece_add(struct archive_piece *piece, uint64_t last)
{
    struct archive_piece read;
    const struct digest before = piece->digest;
    piece->first = piece->last + 1;
    buffer_clear(&bytes);
    check_ok(archive_write(source.ledger, piece, last, rest, NULL, &bytes));
    check_ok(archive_read((struct text){(const char *)bytes.data, bytes.size}, &read));
    assert_true(read.first == piece->first && read.last == last && piece->last == last);
    assert_true(digest_equal(&read.digest, &piece->digest));
    assert_true(digest_equal(&read.cluster_id, &piece->cluster_id));
    check_ok(archive_verify(&read, &before));
    *piece = read;
}

static void records_replay(const struct archive_piece *piece)
{
    check_ok(ledger_replay_piece(rebuilt.ledger, piece, piece->last));
}

static void pieces_make_the_ledger_anew(void **state)
{
    (void)state;
    fill();
    const struct position end = ledger_position(source.ledger);
    struct archive_piece piece = {.cluster_id = digest_of("c", 1)};
    rests = 0;
    check_ok(ledger_replay_begin(rebuilt.ledger));
    piece_add(&piece, end.seq - 3); /* up to the batch */
    records_replay(&piece);
    piece_add(&piece, end.seq);
    records_replay(&piece);
    assert_int_equal(rests, 2);
    assert_true(digest_equal(&piece.digest, &end.digest));
    check_ok(ledger_replay_end(rebuilt.ledger, 1));
    const struct position ours = ledger_written(rebuilt.ledger);
    assert_true(ours.seq == end.seq && ours.index == 1 && ours.time_ns == end.time_ns);
    assert_true(digest_equal(&ours.digest, &end.digest));
    assert_true(driver_posted(&rebuilt, "bob") == driver_posted(&source, "bob"));
}

static void a_replay_continues_at_any_seq_and_takes_the_given_position(void **state)
{
    (void)state;
    fill();
    struct position end = ledger_position(source.ledger);
    struct archive_piece piece = {0};
    piece_add(&piece, end.seq);
    check_ok(ledger_replay_piece(rebuilt.ledger, &piece, end.seq - 3));
    check_ok(ledger_replay_sync(rebuilt.ledger));
    const struct position half = ledger_written(rebuilt.ledger);
    assert_true(half.seq == end.seq - 3 && half.index == 0 && half.level == LEVEL_OLDEST);
    check_status(ledger_replay_finish(rebuilt.ledger, &end), STATUS_FOREIGN);

    records_replay(&piece);
    records_replay(&piece); /* nothing is new */
    end.term += 2;
    end.time_ns += 5;
    end.level = LEVEL_OLDEST + 1;
    end.digest.bytes[0] ^= 1;
    check_status(ledger_replay_finish(rebuilt.ledger, &end), STATUS_FOREIGN);
    end.digest.bytes[0] ^= 1;
    check_ok(ledger_replay_finish(rebuilt.ledger, &end));
    const struct position ours = ledger_written(rebuilt.ledger);
    assert_true(ours.seq == end.seq && ours.index == end.index && ours.term == end.term);
    assert_true(ours.time_ns == end.time_ns && ours.level == end.level);
    assert_true(driver_posted(&rebuilt, "bob") == driver_posted(&source, "bob"));
}

static void a_piece_that_does_not_continue_the_ledger_changes_nothing(void **state)
{
    (void)state;
    fill();
    const uint64_t last = driver_seq(&source);
    struct archive_piece piece = {0};
    piece_add(&piece, last - 3);
    piece.digest.bytes[0] ^= 1;
    check_status(ledger_replay_piece(rebuilt.ledger, &piece, piece.last), STATUS_FOREIGN);
    piece.digest = (struct digest){0};
    piece_add(&piece, last); /* continues the empty ledger's digest, but leaves a gap */
    check_status(ledger_replay_piece(rebuilt.ledger, &piece, piece.last), STATUS_FOREIGN);
    assert_int_equal(ledger_position(rebuilt.ledger).seq, 0);
}

static void a_full_piece_ends_where_an_entry_ends(void **state)
{
    (void)state;
    enum { PAYMENTS = 199 };
    for (uint64_t id = 1000;
         ledger_uncommitted_bytes(source.ledger) < ARCHIVE_PIECE_BYTES + 2 * ENTRY_BYTES_MAX;
         id += PAYMENTS) {
        struct call *call = call_make_long(REQUEST_INDEPENDENT, id, PAYMENTS);
        driver_call(&source, call);
        call_free(call);
    }
    check_ok(ledger_commit(source.ledger));
    struct archive_piece piece = {.first = 1};
    struct digest digest;
    check_ok(archive_write(source.ledger, &piece, driver_seq(&source), rest, NULL, &bytes));
    assert_true(piece.last < driver_seq(&source) && sum_rests > 1);
    check_ok(archive_read((struct text){(const char *)bytes.data, bytes.size}, &piece));
    check_ok(ledger_digest_at(source.ledger, piece.last, &digest));
    assert_true(digest_equal(&digest, &piece.digest));
}

static void an_entry_is_found_by_its_time(void **state)
{
    (void)state;
    fill();
    const uint64_t end = ledger_position(source.ledger).seq;
    struct archive_piece piece = {.last = 0};
    int64_t times[2] = {0};
    piece_add(&piece, end - 4);
    piece_add(&piece, end);
    struct reader records = reader_of(piece.records.data, piece.records.size);
    assert_true(archive_entry(records, end - 3, &times[0]) == end - 3);
    (void)read_text(&records, RECORD_BYTES_MAX);
    assert_true(archive_entry(records, end - 2, &times[1]) == end);
    assert_true(times[0] > 0 && times[0] < times[1]);
    assert_true(times[1] == ledger_position(source.ledger).time_ns);
}

static void what_was_changed_is_no_piece(void **state)
{
    (void)state;
    fill();
    struct archive_piece piece = {.last = 0};
    struct archive_piece read;
    const struct digest other = digest_of("", 0);
    piece_add(&piece, ledger_position(source.ledger).seq);
    check_status(archive_verify(&piece, &other), STATUS_CORRUPT);
    for (size_t i = 0; i < bytes.size; i++) {
        bytes.data[i] ^= 1;
        check_status(archive_read((struct text){(const char *)bytes.data, bytes.size}, &read),
                     STATUS_CORRUPT);
        bytes.data[i] ^= 1;
        check_status(archive_read((struct text){(const char *)bytes.data, i}, &read),
                     STATUS_CORRUPT);
    }
    /* A later program's, whole. */
    bytes.data[8]++;
    const struct digest sum = digest_of(bytes.data, bytes.size - DIGEST_BYTES);
    memcpy(bytes.data + bytes.size - DIGEST_BYTES, sum.bytes, DIGEST_BYTES);
    check_status(archive_read((struct text){(const char *)bytes.data, bytes.size}, &read),
                 STATUS_NEWER);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(pieces_make_the_ledger_anew),
        TEST(a_replay_continues_at_any_seq_and_takes_the_given_position),
        TEST(a_piece_that_does_not_continue_the_ledger_changes_nothing),
        TEST(a_full_piece_ends_where_an_entry_ends),
        TEST(an_entry_is_found_by_its_time),
        TEST(what_was_changed_is_no_piece),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
