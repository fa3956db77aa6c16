/* Merging changes nothing that a reader of the backup sees, whatever happens meanwhile. */
#include "ledger/archive/chain.h"
#include "tests/unit/node/tools/backup/merge_rig.h"

enum { BANK_SEQ = 6, LAST_SEQ = 10, FILES = 5 }; /* of each test's first day */
enum { AT_CLUSTER = 20, AT_RECORD = 90 };

static void pass(int64_t seconds)
{
    rig.driver.now_ns += seconds * SECOND_NS;
}

static struct outcome run(struct command command)
{
    struct outcome outcome;
    assert_int_equal(driver_do(&rig.driver, &command, &outcome), CODE_OK);
    return outcome;
}

static struct outcome pay(void)
{
    struct command command = make_payment(rig.next_id++, "bank", "bob", 5);
    command_metadata_set(&command, &TEXT("{\"name\":\"Ada\"}"));
    return run(command);
}

static void level_raise(uint32_t level)
{
    (void)run((struct command){.kind = COMMAND_LEVEL_RAISE, .level_raise.to = level});
}

static void files_add(uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        pass(60);
        (void)pay();
        back_up_from(rig.end);
    }
}

static size_t files_count(void)
{
    return found("*.ledger")->gl_pathc;
}

static void bit_flip(uint64_t first, uint64_t last, off_t at)
{
    struct stat about;
    uint8_t byte = 0;
    const int fd = open(path_in(rig.merged, first, last), O_RDWR);
    assert_true(fd >= 0);
    assert_true(fstat(fd, &about) == 0 && pread(fd, &byte, 1, at) == 1);
    byte ^= 1;
    assert_int_equal(pwrite(fd, &byte, 1, at), 1);
    assert_int_equal(futimens(fd, (struct timespec[]){about.st_atim, about.st_mtim}), 0);
    (void)close(fd);
}

/* Changes the last payment's balances under a valid checksum, as a faulty node would. */
static void result_falsify(bool with_digest)
{
    struct backup_files files;
    struct archive_piece before;
    struct archive_piece piece;
    struct buffer bytes;
    assert_int_equal(backup_files_open(&files, rig.plain), EXIT_DONE);
    assert_int_equal(backup_files_read(&files, FILES - 2, &before), EXIT_DONE);
    assert_int_equal(backup_files_read(&files, FILES - 1, &piece), EXIT_DONE);
    files.bytes.data[ARCHIVE_HEAD_BYTES + piece.records.size - 1] ^= 1;
    if (with_digest) {
        struct reader records = reader_of(piece.records.data, piece.records.size);
        struct chain chain = {.digest = before.digest};
        check_ok(hasher_open(&chain.hasher));
        chain_add(&chain, read_text(&records, RECORD_BYTES_MAX), 1);
        chain_end(&chain);
        hasher_close(chain.hasher);
        piece.digest = chain.digest;
    }
    buffer_init(&bytes, BACKUP_PIECE_BYTES_MAX);
    archive_encode(&piece, &bytes);
    assert_true(directory_file_write(path_in(rig.merged, LAST_SEQ, LAST_SEQ), text_in(&bytes)));
    buffer_deinit(&bytes);
    backup_files_close(&files);
}

/* Copies the small files back, as from another copy of the backup. */
static void files_put_back(void)
{
    struct backup_files files;
    struct archive_piece piece;
    assert_int_equal(backup_files_open(&files, rig.plain), EXIT_DONE);
    for (uint32_t i = 0; i < files.count; i++) {
        assert_int_equal(backup_files_read(&files, i, &piece), EXIT_DONE);
        assert_true(directory_file_write(path_in(rig.merged, piece.first, piece.last),
                                         text_in(&files.bytes)));
    }
    backup_files_close(&files);
}

static struct merge_counts merge_after(int64_t seconds)
{
    pass(seconds);
    return merge();
}

/* A few undisturbed days leave nothing but the listed files. Returns their number. */
static size_t settle(void)
{
    for (uint32_t day = 0; day < 4; day++) {
        assert_int_equal(merge_after(WAIT_S).warnings, 0);
    }
    check_whole();
    const glob_t *markers = found("*.merged*");
    assert_string_equal(markers->gl_pathc > 0 ? markers->gl_pathv[0] : "", "");
    const size_t count = files_count();
    assert_int_equal(found("*")->gl_pathc, count + 1);
    return count;
}

static int set_up(void **state)
{
    (void)state;
    rig = (struct rig){.merged = test_dir_make(),
                       .plain = test_dir_make(),
                       .next_id = 2,
                       .free_bytes = UINT32_MAX};
    driver_open(&rig.driver);
    pass(INT64_C(20000) * DAY_S);
    driver_lead(&rig.driver);
    level_raise(LEVEL_ERASURE);
    driver_make_bank(&rig.driver);
    back_up_from(rig.end);
    files_add(FILES - 1);
    assert_int_equal(rig.end.last, LAST_SEQ);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    driver_close(&rig.driver);
    test_dir_remove(rig.merged);
    test_dir_remove(rig.plain);
    return 0;
}

static void the_wait_begins_with_the_merge_after_any_pause(void **state)
{
    (void)state;
    assert_int_equal(merge_after(HOUR_S).written, 0);
    assert_int_equal(merge_after(INT64_C(400) * DAY_S).merged, FILES);
    assert_int_equal(merge_after(WAIT_S - 1).deleted, 0);
    assert_int_equal(merge_after(1).deleted, FILES);
    assert_int_equal(settle(), 1);
    files_put_back();
    assert_int_equal(settle(), 1);
}

static void one_wrong_clock_does_not_shorten_the_wait(void **state)
{
    (void)state;
    rig.skew_s = INT64_C(1000) * DAY_S;
    assert_int_equal(merge().written, 0);
    assert_int_equal(merge_after(DAY_S).written, 1);
    rig.skew_s *= 2;
    assert_int_equal(merge().deleted, 0);
    rig.skew_s = 0;
    assert_int_equal(merge().deleted, 0);
    rig.skew_s = -WAIT_S;
    assert_int_equal(merge_after(WAIT_S).deleted, 0);
    assert_int_equal(merge_after(WAIT_S).deleted, FILES);
}

static void a_replaced_cover_or_a_corrupt_marker_waits_again(void **state)
{
    (void)state;
    (void)merge_after(DAY_S);
    const struct timespec old[] = {{.tv_sec = 1}, {.tv_sec = 1}};
    assert_int_equal(utimensat(AT_FDCWD, path_in(rig.merged, 1, LAST_SEQ), old, 0), 0);
    assert_int_equal(merge_after(WAIT_S).deleted, 0);
    assert_int_equal(truncate(found("*.merged")->gl_pathv[0], 30), 0);
    assert_int_equal(merge_after(WAIT_S).deleted, 0);
    assert_int_equal(merge_after(WAIT_S).deleted, FILES);
}

static void a_copied_cover_is_flushed_before_its_files_go(void **state)
{
    (void)state;
    (void)merge_after(DAY_S);
    unflushed_add(AT_FDCWD, path_in(rig.merged, 1, LAST_SEQ), false);
    assert_int_equal(merge_after(WAIT_S).deleted, FILES);
    power_cut();
    check_whole();
}

static void only_confirmed_records_are_merged(void **state)
{
    (void)state;
    rig.unconfirmed = 1;
    assert_int_equal(merge_after(DAY_S).written, 0);
    rig.unconfirmed = 0;
    for (int with_digest = 0; with_digest < 2; with_digest++) {
        result_falsify(with_digest);
        assert_int_equal(merge_after(DAY_S).warnings, 1);
        assert_int_equal(files_count(), FILES);
    }
    files_put_back();
    assert_int_equal(settle(), 1);
}

static void a_covered_file_with_other_records_stays(void **state)
{
    (void)state;
    (void)merge_after(DAY_S);
    result_falsify(true);
    assert_int_equal(merge_after(WAIT_S).deleted, FILES - 1);
    assert_int_equal(merge_after(60).warnings, 0);
    assert_int_equal(merge_after(WAIT_S).warnings, 1);
    check_whole();
}

static void a_corrupt_cover_is_bypassed_and_written_again(void **state)
{
    (void)state;
    (void)merge_after(DAY_S);
    for (off_t at = 0; at < 200; at += AT_CLUSTER) {
        struct backup_files files;
        bit_flip(1, LAST_SEQ, at);
        assert_int_equal(backup_files_open(&files, rig.merged), EXIT_DONE);
        assert_int_equal(backup_files_read(&files, 0, &(struct archive_piece){0}), EXIT_DATA);
        files.bypasses_bad = true;
        check_reader(&files, LAST_SEQ);
        assert_int_equal(merge_after(WAIT_S).written, 1);
        assert_int_equal(merge_after(60).deleted, 0);
        check_whole();
    }
    bit_flip(1, LAST_SEQ, AT_RECORD);
    bit_flip(LAST_SEQ, LAST_SEQ, AT_RECORD);
    assert_int_equal(merge_after(WAIT_S).written, 0);
    assert_int_equal(files_count(), FILES + 1);
}

static void a_corrupt_covered_file_does_no_harm(void **state)
{
    (void)state;
    (void)merge_after(DAY_S);
    bit_flip(1, BANK_SEQ, AT_CLUSTER);
    bit_flip(LAST_SEQ, LAST_SEQ, AT_RECORD);
    check_whole();
    assert_int_equal(settle(), 1);
}

static void files_reset(void)
{
    test_dir_remove(rig.merged);
    rig.merged = test_dir_make();
    memset(rig.unflushed, 0, sizeof(rig.unflushed));
    files_put_back();
}

static void the_files_around_a_corrupt_one_are_merged(void **state)
{
    (void)state;
    files_add(3);
    for (off_t at = 0; at < 120; at++) {
        files_reset();
        bit_flip(LAST_SEQ, LAST_SEQ, at);
        const struct merge_counts counts = merge_after(DAY_S);
        assert_true(counts.written == 2 && counts.warnings > 0);
        (void)merge_after(WAIT_S);
        bit_flip(LAST_SEQ, LAST_SEQ, at);
        assert_int_equal(settle(), 1);
    }
}

static void a_merged_file_has_one_level(void **state)
{
    (void)state;
    level_raise(LEVEL_NEWEST);
    files_add(3);
    assert_int_equal(settle(), 2);
}

static void a_merged_file_is_bounded_and_large_files_stay(void **state)
{
    (void)state;
    enum { PAYMENTS = MERGE_SMALL_BYTES / METADATA_BYTES_MAX };
    for (uint32_t i = 0; i < 7; i++) {
        const uint32_t count = i < 6 ? PAYMENTS * 7 / 8 : PAYMENTS;
        struct call *call = call_make_long(REQUEST_INDEPENDENT, rig.next_id, count);
        rig.next_id += count;
        driver_call(&rig.driver, call);
        call_free(call);
        back_up_from(rig.end);
    }
    const struct merge_counts counts = merge_after(DAY_S);
    assert_int_equal(counts.merged, FILES + 6);
    assert_int_equal(counts.written, 2);
    assert_int_equal(merge_after(WAIT_S).deleted, FILES + 6);
}

static void a_backlog_is_bounded_by_time_and_space(void **state)
{
    (void)state;
    enum { DAYS = 12 };
    for (uint32_t day = 1; day < DAYS; day++) {
        pass(DAY_S);
        files_add(FILES);
    }
    rig.tick_ns = MERGE_RUN_MS * UINT64_C(1000000) / 3;
    assert_int_equal(merge_after(DAY_S).written, 2);
    rig.tick_ns = 0;
    rig.free_bytes = UINT64_C(4000) * MERGE_FREE_PARTS;
    assert_in_range(merge().written, 1, DAYS / 2);
    assert_int_equal(merge().written, 0);
    rig.free_bytes = 0;
    rig.tick_ns = MERGE_RUN_MS * UINT64_C(1000000) / 2;
    assert_int_equal(merge_after(WAIT_S).deleted, FILES);
    rig.tick_ns = 0;
    rig.free_bytes = UINT32_MAX;
    assert_int_equal(settle(), DAYS);
}

static void a_reader_with_an_old_list_finds_the_cover(void **state)
{
    (void)state;
    struct backup_files lists[2];
    assert_int_equal(backup_files_open(&lists[0], rig.merged), EXIT_DONE);
    assert_int_equal(backup_files_open(&lists[1], rig.merged), EXIT_DONE);
    assert_int_equal(settle(), 1);
    check_reader(&lists[0], LAST_SEQ);
    assert_int_equal(remove(path_in(rig.merged, 1, LAST_SEQ)), 0);
    assert_int_equal(backup_files_read(&lists[1], 0, &(struct archive_piece){0}), EXIT_DISK);
    backup_files_close(&lists[1]);
}

/* The run deletes the files of one day, and merges those of the next. */
static void a_fault_at_any_step_loses_nothing(void **state)
{
    (void)state;
    pass(DAY_S);
    files_add(3);
    const int64_t begin_ns = rig.driver.now_ns;
    for (enum fault fault = 0; fault < FAULTS; fault++) {
        uint32_t step = 0;
        for (bool has_failed = true; has_failed;) {
            files_reset();
            rig.driver.now_ns = begin_ns;
            assert_int_equal(merge().written, 1);
            pass(WAIT_S);
            has_failed = merge_with(fault, ++step);
            check_whole();
            (void)merge_after(60);
            assert_int_equal(access(path_in(rig.merged, rig.end.last, rig.end.last), F_OK), 0);
            assert_int_equal(settle(), 2);
        }
        assert_true(step > 15);
    }
}

/* A copying program takes those files of its listing that still exist. */
static void check_copy(const struct backup_files *listing)
{
    for (uint32_t i = 0; i < listing->count; i++) {
        const struct backup_file file = backup_files_at(listing, i);
        assert_int_equal(access(path_in(rig.merged, file.first, file.last), F_OK), 0);
    }
}

static void random_change(uint64_t *random, struct outcome *erasable)
{
    const struct archive_piece end = rig.end;
    const uint32_t level = ledger_position(rig.driver.ledger).level;
    const glob_t *markers = found("*merged");
    const uint64_t number = test_random(random) >> 8;
    switch (test_random(random) % 12) {
    case 0:
        (void)run((struct command){.kind = COMMAND_METADATA_ERASE,
                                   .metadata_erase = {erasable->seq, erasable->time_ns}});
        *erasable = pay();
        break;
    case 1:
        level_raise(level + (level < LEVEL_NEWEST && number % 6 == 0));
        break;
    case 2: /* another host's file covers a new one */
        files_add(1);
        (void)pay();
        back_up_from(end);
        break;
    case 3: { /* another host's file overlaps a new one */
        files_add(1);
        const struct archive_piece middle = rig.end;
        (void)pay();
        back_up_from(end);
        (void)pay();
        back_up_from(middle);
        break;
    }
    case 4:
        rig.skew_s = number % 3 == 0 ? ((int64_t)(number % 41) - 20) * DAY_S : 0;
        break;
    case 5:
        (void)(markers->gl_pathc > 0 && remove(markers->gl_pathv[number % markers->gl_pathc]) == 0);
        break;
    case 6:
        pass((int64_t)(number % (UINT64_C(2) * DAY_S)));
        break;
    default:
        files_add(1);
    }
}

static void random_operations_equal_the_unmerged_backup(void **state)
{
    (void)state;
    enum { STEPS = 200, READERS = 6 };
    static struct backup_files readers[READERS];
    int64_t listed_ns[READERS] = {0};
    uint64_t random = test_seed() * 2 + 1;
    struct outcome erasable = pay();
    for (uint32_t step = 0; step < STEPS; step++) {
        random_change(&random, &erasable);
        pass((int64_t)(test_random(&random) % (UINT64_C(4) * HOUR_S)));
        rig.unconfirmed = test_random(&random) % 3;
        const enum fault fault = (enum fault)(test_random(&random) % FAULTS);
        (void)merge_with(fault, (uint32_t)(test_random(&random) % 30));
        check_whole();
        for (uint32_t i = 0; i < READERS; i++) {
            if (rig.driver.now_ns - listed_ns[i] < DAY_S * SECOND_NS) {
                check_copy(&readers[i]);
            }
            if (listed_ns[i] != 0 && (test_random(&random) % (4U << i) == 0 || step + 1 == STEPS)) {
                check_reader(&readers[i], 1);
                listed_ns[i] = 0;
            } else if (listed_ns[i] == 0 && step + 1 < STEPS) {
                assert_int_equal(backup_files_open(&readers[i], rig.merged), EXIT_DONE);
                listed_ns[i] = rig.driver.now_ns;
            }
        }
    }
    rig.unconfirmed = 0;
    (void)merge_after(WAIT_S);
    assert_true(settle() < STEPS / 3);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_wait_begins_with_the_merge_after_any_pause),
        TEST(one_wrong_clock_does_not_shorten_the_wait),
        TEST(a_replaced_cover_or_a_corrupt_marker_waits_again),
        TEST(a_copied_cover_is_flushed_before_its_files_go),
        TEST(only_confirmed_records_are_merged),
        TEST(a_covered_file_with_other_records_stays),
        TEST(a_corrupt_cover_is_bypassed_and_written_again),
        TEST(a_corrupt_covered_file_does_no_harm),
        TEST(the_files_around_a_corrupt_one_are_merged),
        TEST(a_merged_file_has_one_level),
        TEST(a_merged_file_is_bounded_and_large_files_stay),
        TEST(a_backlog_is_bounded_by_time_and_space),
        TEST(a_reader_with_an_old_list_finds_the_cover),
        TEST(a_fault_at_any_step_loses_nothing),
        TEST(random_operations_equal_the_unmerged_backup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
