/* Damage at every place of a small log: the repair keeps each later entry at its own index. */
#include "node/datadir/log_repair.h"

#include "consensus/log/segment.h"
#include "consensus/raft/snapshot_file.h"
#include "ledger/model/entry.h"
#include "ledger/model/level.h"
#include "tests/support/check.h"

#include <fcntl.h>
#include <raft.h>
#include <string.h>
#include <unistd.h>

/* Entries 1 to 4 are in a closed segment and the rest in an open one. An entry's time is its index.
 */
enum { TERM = 2, CLOSED_LAST = 4, APPLIED = 14, LAST = 17, OPEN_BYTES = 8 * SEGMENT_SECTOR_BYTES };

static const char *const CLOSED = "0000000000000001-0000000000000004";
static const struct position POSITION = {.index = APPLIED, .term = TERM, .time_ns = APPLIED};

struct image {
    uint8_t bytes[OPEN_BYTES];
    size_t size;
    size_t ends[LAST + 1]; /* of each entry's batch */
};

static struct image image_make(uint64_t first, uint64_t last)
{
    struct image image = {.size = SEGMENT_FORMAT_BYTES};
    put_u64(image.bytes, SEGMENT_FORMAT);
    for (uint64_t index = first; index <= last; index++) {
        struct buffer entry;
        buffer_init(&entry, OPEN_BYTES);
        entry_begin(&entry);
        struct entry_header header = {
            .level = LEVEL_OLDEST, .term = TERM, .first_seq = 1, .time_ns = (int64_t)index};
        entry_finish(&entry, &header);
        uint8_t *batch = image.bytes + image.size;
        put_u64(batch + 8, 1);
        put_u64(batch + 16, TERM);
        batch[24] = RAFT_COMMAND;
        put_u32(batch + 28, (uint32_t)entry.size);
        memcpy(batch + 32, entry.data, entry.size);
        put_u32(batch, segment_checksum(batch + 8, 24));
        put_u32(batch + 4, segment_checksum(entry.data, entry.size));
        image.size += 32 + entry.size;
        image.ends[index] = image.size;
        buffer_deinit(&entry);
    }
    return image;
}

static void file_put(int dir_fd, const char *name, const void *bytes, size_t size)
{
    const int fd = openat(dir_fd, name, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    assert_int_equal(write(fd, bytes, size), size);
    (void)close(fd);
}

static void entry_check(void *data, const struct segment_entry *entry)
{
    struct entry_header header;
    struct reader items;
    check_ok(entry_read(entry->bytes.data, entry->bytes.size, &header, &items));
    assert_int_equal(header.time_ns, ++*(uint64_t *)data);
}

struct repaired {
    uint64_t last; /* 0: the repair changed nothing */
    bool is_torn;
};

/* The log must be whole and contiguous, and reach back to the snapshot. */
static uint64_t log_check(int dir_fd, const struct segment_list *list)
{
    uint64_t index = list->count > 0 ? list->names[0].first - 1 : list->snapshot.index;
    assert_true(index <= list->snapshot.index && list->snapshot.index <= APPLIED);
    assert_true(list->snapshot.index == 0 || snapshot_file_is_whole(dir_fd, list->snapshot_name));
    for (size_t i = 0; i < list->count; i++) {
        const struct segment_visitor visitor = {.on_entry = entry_check, .data = &index};
        struct segment_verdict verdict;
        assert_int_equal(list->names[i].first, index + 1);
        check_ok(segment_read(dir_fd, list->names[i].text, &visitor, &verdict));
        assert_int_equal(verdict.state, SEGMENT_WHOLE);
        assert_int_equal(list->names[i].last, index);
    }
    return index;
}

static struct repaired repair(const struct image *closed, const struct image *opened,
                              bool is_applied)
{
    char *dir = test_dir_make();
    const int dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct snapshot_meta members = {0};
    snapshot_meta_update(&members, 1, TEXT("members."));
    file_put(dir_fd, MEMBERS_FILE, members.bytes, members.size);
    file_put(dir_fd, CLOSED, closed->bytes, closed->size);
    file_put(dir_fd, "open-1", opened->bytes, OPEN_BYTES);
    assert_true(log_repair(dir, &POSITION, is_applied, &(bool){false}));
    struct segment_list list;
    check_ok(segment_list_open(&list, dir_fd));
    struct repaired outcome = {.is_torn = faccessat(dir_fd, SEGMENT_TORN_MARKER, F_OK, 0) == 0};
    if (list.count == list.closed_count) {
        outcome.last = log_check(dir_fd, &list);
    } else {
        assert_true(list.count == 2 && list.snapshot.index == 0 && !outcome.is_torn);
    }
    segment_list_close(&list);
    (void)close(dir_fd);
    test_dir_remove(dir);
    return outcome;
}

/* Each repair flushes several files, so a run samples the places. */
static size_t stride(uint64_t *random)
{
    return 1 + test_random(random) % 24;
}

static void a_flip_in_an_applied_entry_loses_no_later_one(void **state)
{
    (void)state;
    uint64_t random = test_seed();
    const struct image closed = image_make(1, CLOSED_LAST);
    const struct image opened = image_make(CLOSED_LAST + 1, LAST);
    for (size_t at = 0; at < closed.size; at += stride(&random)) {
        struct image bad = closed;
        bad.bytes[at] ^= (uint8_t)(1U << test_random(&random) % 8);
        assert_int_equal(repair(&bad, &opened, true).last, LAST);
    }
    for (size_t at = 0; at < opened.size; at += stride(&random)) {
        struct image bad = opened;
        bad.bytes[at] ^= (uint8_t)(1U << test_random(&random) % 8);
        const struct repaired outcome = repair(&closed, &bad, true);
        assert_false(outcome.is_torn);
        if (at < opened.ends[APPLIED - 1]) {
            assert_int_equal(outcome.last, LAST);
        } else if (at >= opened.ends[APPLIED]) {
            assert_int_equal(outcome.last, 0);
        } else { /* only the header of the ledger's newest entry can leave the indexes unknown */
            assert_true(outcome.last == LAST || at < opened.ends[APPLIED - 1] + 32);
        }
    }
}

static void a_torn_tail_behind_a_lost_sector_is_marked(void **state)
{
    (void)state;
    const struct image closed = image_make(1, CLOSED_LAST);
    struct image bad = image_make(CLOSED_LAST + 1, LAST);
    memset(bad.bytes, 0, SEGMENT_SECTOR_BYTES);
    bad.bytes[OPEN_BYTES - 1] = 1;
    const struct repaired outcome = repair(&closed, &bad, true);
    assert_true(outcome.last == LAST && outcome.is_torn);
}

static void an_applied_tail_that_cannot_be_read_counts_as_torn(void **state)
{
    (void)state;
    const struct image closed = image_make(1, CLOSED_LAST);
    struct image bad = image_make(CLOSED_LAST + 1, APPLIED);
    bad.bytes[bad.ends[APPLIED - 1]] ^= 1;
    const struct repaired outcome = repair(&closed, &bad, true);
    assert_true(outcome.last == APPLIED && outcome.is_torn);
}

static void a_ledger_from_a_peer_covers_no_entry(void **state)
{
    (void)state;
    struct image bad = image_make(1, CLOSED_LAST);
    const struct image opened = image_make(CLOSED_LAST + 1, LAST);
    bad.bytes[100] ^= 1;
    assert_int_equal(repair(&bad, &opened, false).last, 0);
}

static int renames_left = -1; /* until one fails */

int __real_renameat(int from_fd, const char *from, int to_fd, const char *to);
int __wrap_renameat(int from_fd, const char *from, int to_fd, const char *to);
int __wrap_renameat(int from_fd, const char *from, int to_fd, const char *to)
{
    return renames_left-- == 0 ? -1 : __real_renameat(from_fd, from, to_fd, to);
}

static void an_abandoned_log_keeps_the_entries_before_the_damage(void **state)
{
    (void)state;
    for (uint64_t damaged = APPLIED - 1; damaged <= LAST; damaged++) {
        char *dir = test_dir_make();
        const int dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        struct snapshot_meta members = {0};
        snapshot_meta_update(&members, 1, TEXT("members."));
        file_put(dir_fd, MEMBERS_FILE, members.bytes, members.size);
        struct image bad = image_make(1, LAST);
        bad.bytes[bad.ends[damaged] - 1] ^= 1;
        bad.bytes[bad.ends[damaged - 1]] ^= 1;
        file_put(dir_fd, "0000000000000001-0000000000000017", bad.bytes, bad.size);
        if (damaged > APPLIED) { /* a cut renames three times, and may stop before each */
            renames_left = (int)(LAST - damaged);
            assert_false(log_abandon(dir, &POSITION, false));
            assert_true(log_repair(dir, &POSITION, true, &(bool){false}));
        }
        assert_true(log_abandon(dir, &POSITION, false));
        struct segment_list list;
        check_ok(segment_list_open(&list, dir_fd));
        assert_int_equal(log_check(dir_fd, &list), damaged > APPLIED ? damaged - 1 : APPLIED);
        assert_int_equal(faccessat(dir_fd, "lost-0000000000000001-0000000000000017", F_OK, 0), 0);
        segment_list_close(&list);
        (void)close(dir_fd);
        test_dir_remove(dir);
    }
}

static void a_gap_before_an_open_segment_spares_the_closed_ones(void **state)
{
    (void)state;
    char *dir = test_dir_make();
    const int dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const struct image closed = image_make(1, APPLIED + 1);
    const struct image opened = image_make(LAST, LAST);
    file_put(dir_fd, "0000000000000001-0000000000000015", closed.bytes, closed.size);
    file_put(dir_fd, "open-1", opened.bytes, sizeof(opened.bytes));
    assert_true(log_abandon(dir, &POSITION, false));
    struct segment_list list;
    check_ok(segment_list_open(&list, dir_fd));
    assert_int_equal(log_check(dir_fd, &list), APPLIED + 1);
    segment_list_close(&list);
    (void)close(dir_fd);
    test_dir_remove(dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_flip_in_an_applied_entry_loses_no_later_one),
        cmocka_unit_test(a_torn_tail_behind_a_lost_sector_is_marked),
        cmocka_unit_test(an_applied_tail_that_cannot_be_read_counts_as_torn),
        cmocka_unit_test(a_ledger_from_a_peer_covers_no_entry),
        cmocka_unit_test(an_abandoned_log_keeps_the_entries_before_the_damage),
        cmocka_unit_test(a_gap_before_an_open_segment_spares_the_closed_ones),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
