/*
 * Every kind of damage at every entry of a real log, beside every ledger index and set of markers.
 * Each case goes through the steps of a start: repair, audit, libraft's load, the verdict, and a
 * resume if the verdict asks for one.
 */
#include "node/recovery/recovery.h"

#include "consensus/log/segment.h"
#include "consensus/raft/internal.h"
#include "consensus/raft/offline.h"
#include "ledger/model/level.h"
#include "node/datadir/directory.h"
#include "node/datadir/run_marker.h"
#include "tests/support/check.h"
#include "tests/support/node_rig.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* Entry 1 has the members. Each later one creates a currency, and its time is its index. */
enum { TERM = 2, LAST = 8, OPEN_FIRST = 6, FILE_BYTES = 8 * SEGMENT_SECTOR_BYTES };
enum { BATCH_HEAD_BYTES = 32 };

static const struct segment_file {
    const char *name;
    uint64_t first, last;
} SEGMENTS[] = {{"0000000000000001-0000000000000003", 1, 3},
                {"0000000000000004-0000000000000005", 4, 5},
                {"open-1", OPEN_FIRST, LAST}};

enum damage { NONE, FLIP_HEADER, FLIP_DATA, DROP_TAIL, LOSE_SEGMENT, DAMAGES };
enum marker { UNCLEAN = 1, NO_MEMBERS = 2, DOUBTED = 4, MARKER_SETS = 8 };

struct log_case {
    enum damage damage;
    uint64_t at;
    uint64_t applied;
    unsigned markers;
};

static struct buffer entries[LAST + 1];
static struct snapshot_meta members;
static jmp_buf restarted;

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker requires this name */
void __wrap_node_restart(struct node *node) __attribute__((noreturn));
void __wrap_node_restart(struct node *node)
{
    atomic_store(&node->giving_up, false);
    longjmp(restarted, 1);
}
/* NOLINTEND(bugprone-reserved-identifier) */

static void members_take(void *data, const struct segment_entry *entry)
{
    (void)data;
    write_bytes(&entries[1], entry->bytes.data, entry->bytes.size);
    snapshot_meta_update(&members, 1, entry->bytes);
}

static void entries_make(const struct node *node)
{
    for (uint64_t index = 1; index <= LAST; index++) {
        buffer_init(&entries[index], FILE_BYTES);
    }
    const int dir_fd = open(datadir_raft_path(node->dir), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    check_ok(segment_read(dir_fd, "0000000000000001-0000000000000001",
                          &(struct segment_visitor){.on_entry = members_take},
                          &(struct segment_verdict){0}));
    (void)close(dir_fd);
    for (uint64_t index = 2; index <= LAST; index++) {
        const char code[] = {'A', 'A', (char)('A' + index), '\0'};
        entry_begin(&entries[index]);
        entry_item_write(&entries[index], &(struct entry_item){.expected = CODE_OK});
        command_write(&entries[index], &(struct command){.kind = COMMAND_CURRENCY_CREATE,
                                                         .currency_create.code = text_of(code)});
        entry_finish(&entries[index], &(struct entry_header){.level = LEVEL_OLDEST,
                                                             .term = TERM,
                                                             .first_seq = index - 1,
                                                             .count = 1,
                                                             .time_ns = (int64_t)index});
    }
}

static size_t batch_put(uint8_t *batch, uint64_t index)
{
    const struct buffer *entry = &entries[index];
    put_u64(batch + 8, 1);
    put_u64(batch + 16, index == 1 ? 1 : TERM);
    batch[24] = index == 1 ? RAFT_CHANGE : RAFT_COMMAND;
    put_u32(batch + 28, (uint32_t)entry->size);
    memcpy(batch + BATCH_HEAD_BYTES, entry->data, entry->size);
    put_u32(batch, segment_checksum(batch + 8, 24));
    put_u32(batch + 4, segment_checksum(entry->data, entry->size));
    return BATCH_HEAD_BYTES + entry->size;
}

static void segment_put(int dir_fd, const struct segment_file *file, const struct log_case *one)
{
    uint8_t bytes[FILE_BYTES] = {SEGMENT_FORMAT};
    size_t size = SEGMENT_FORMAT_BYTES;
    for (uint64_t index = file->first; index <= file->last; index++) {
        if (index == one->at && one->damage == LOSE_SEGMENT) {
            return;
        }
        if (index == one->at && one->damage == DROP_TAIL) {
            bytes[0] =
                index == file->first ? 0 : SEGMENT_FORMAT; /* it comes with the first write */
            break;
        }
        uint8_t *batch = bytes + size;
        size += batch_put(batch, index);
        if (index == one->at && one->damage != NONE) {
            batch[one->damage == FLIP_HEADER ? 8 : BATCH_HEAD_BYTES + 4] ^= 4;
        }
    }
    assert_true(segment_store(dir_fd, file->name, bytes, file->last == LAST ? FILE_BYTES : size));
}

static void files_put(struct node *node, const struct log_case *one)
{
    const char *path = datadir_raft_path(node->dir);
    directory_remove(path);
    assert_true(directory_make(path));
    const int dir_fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    for (size_t i = 0; i < ARRAY_COUNT(SEGMENTS); i++) {
        segment_put(dir_fd, &SEGMENTS[i], one);
    }
    const uint8_t metadata[32] = {[0] = 1, [8] = 1, [16] = TERM}; /* format, version, term */
    assert_true(segment_store(dir_fd, "metadata1", metadata, sizeof(metadata)));
    assert_true((one->markers & NO_MEMBERS) != 0 ||
                segment_store(dir_fd, MEMBERS_FILE, members.bytes, members.size));
    (void)close(dir_fd);
    check_ok(run_marker_write(datadir_fd(node->dir),
                              (one->markers & UNCLEAN) != 0 ? LAST_STOP_MACHINE : LAST_STOP_CLEAN));
    check_ok((one->markers & DOUBTED) != 0 ? datadir_doubt_write_log_only(node->dir)
                                           : datadir_doubt_remove(node->dir));
}

static void entry_compare(void *data, struct consensus_end at, struct text bytes)
{
    bool *are_right = data;
    *are_right = *are_right && at.index <= LAST &&
                 (at.index == 1 || text_equal(bytes, text_in(&entries[at.index])));
}

struct started {
    enum log_verdict verdict;
    uint64_t end;
    bool are_entries_right;
};

/* As node/start.c. The rig's node has no Raft, so the loaded state is put into its place. */
static struct started start(struct node *node)
{
    struct started started = {.are_entries_right = true};
    if (setjmp(restarted) != 0) {
        return (struct started){.verdict = VERDICT_FETCH};
    }
    check_ok(doubt_audit(node));
    if (doubt_verdict(node) <= VERDICT_RESTRICT) {
        char error[DATADIR_ERROR_BYTES];
        struct log_reading reading = {.on_entry = entry_compare,
                                      .data = &started.are_entries_right};
        const enum status status =
            consensus_log_read(datadir_raft_path(node->dir), &reading, error, sizeof(error));
        node->consensus->raft->current_term = TERM;
        node->consensus->raft->trail.snapshot.index = started.end = reading.end.index;
        node->consensus->guard.stored = reading.end;
        (status == STATUS_OK ? doubt_log_loaded : doubt_log_refused)(node);
    }
    started.verdict = doubt_verdict(node);
    return started;
}

static bool resumes(struct node *node)
{
    const struct rejoin_ask ask = rejoin_ask_make(node);
    struct rejoin_answer answer = {.verdict = COPY_RESUME, .term = TERM};
    if ((ask.flags & ASKER_LACKS_MEMBERS) != 0) {
        answer.members = (struct text){(const char *)members.bytes, members.size};
    }
    if (setjmp(restarted) != 0) {
        return true;
    }
    rejoin_heed(node, 2, &ask, &answer);
    return false;
}

static const char *case_fault(struct node *node, const struct log_case *one)
{
    files_put(node, one);
    struct started started = start(node);
    const bool is_traceless =
        one->at >= OPEN_FIRST && (one->damage == DROP_TAIL || one->damage == LOSE_SEGMENT);
    if (is_traceless && (one->markers & (UNCLEAN | DOUBTED)) == 0) { /* beyond the fault model */
        return started.verdict == (one->applied >= one->at ? VERDICT_REJOIN : VERDICT_VOTE)
                   ? NULL
                   : "a rollback is judged wrongly";
    }
    const bool needs_no_peer =
        (one->markers & (DOUBTED | NO_MEMBERS)) == 0 &&
        (one->damage == NONE || (one->damage == FLIP_DATA && one->at <= one->applied));
    if (needs_no_peer && (started.verdict > VERDICT_RESTRICT || started.end != LAST)) {
        return "the node does not repair it alone";
    }
    if (started.verdict == VERDICT_RESUME) {
        if (!resumes(node)) {
            return "the node cannot resume";
        }
        started = start(node);
        if (started.verdict != VERDICT_RESTRICT) {
            return "the resumed log does not count as torn";
        }
    }
    const uint64_t intact = one->damage == NONE ? LAST : one->at - 1;
    return started.verdict > VERDICT_RESTRICT ? "the node gives up its vote"
           : !started.are_entries_right       ? "an entry has moved to another index"
           : started.end < one->applied       ? "the log ends before the ledger"
           : started.end < intact             ? "entries before the damage are gone"
           : started.verdict == VERDICT_VOTE && (started.end != LAST || (one->markers & UNCLEAN))
               ? "the node votes freely with a log that may be short"
               : NULL;
}

static bool is_possible(const struct log_case *one)
{
    const bool begins_segment = one->at == 1 || one->at == 4 || one->at == OPEN_FIRST;
    return one->damage == NONE           ? one->at == 1
           : one->damage == DROP_TAIL    ? one->at >= OPEN_FIRST
           : one->damage == LOSE_SEGMENT ? begins_segment
                                         : true;
}

static uint32_t faults_count(struct node *node, uint64_t applied)
{
    uint32_t faults = 0;
    for (unsigned n = 0; n < DAMAGES * LAST * MARKER_SETS; n++) {
        const struct log_case one = {.damage = (enum damage)(n % DAMAGES),
                                     .at = n / DAMAGES % LAST + 1,
                                     .applied = applied,
                                     .markers = n / DAMAGES / LAST};
        const char *fault = is_possible(&one) ? case_fault(node, &one) : NULL;
        if (fault != NULL) {
            faults++;
            print_message("damage %d at %llu, ledger at %llu, markers %u: %s\n", (int)one.damage,
                          (unsigned long long)one.at, (unsigned long long)applied, one.markers,
                          fault);
        }
    }
    return faults;
}

static void every_fault_of_the_model_leaves_the_node_a_safe_vote(void **state)
{
    struct node_rig *rig = *state;
    struct node *node = &rig->node;
    entries_make(node);
    uint32_t faults = faults_count(node, 0);
    for (uint64_t index = 2; index <= LAST; index++) {
        ledger_thread_stored(node->ledger_thread, index);
        ledger_thread_apply(node->ledger_thread, index, entries[index].data, entries[index].size);
        node_rig_step(rig);
        check_ok(ledger_flush(node->ledger));
        node->opened_index = ledger_written(node->ledger).index;
        assert_int_equal(node->opened_index, index);
        faults += faults_count(node, index);
    }
    for (uint64_t index = 1; index <= LAST; index++) {
        buffer_deinit(&entries[index]);
    }
    assert_int_equal(faults, 0);
}

int main(void)
{
    (void)setenv("TMPDIR", "/dev/shm", 1); /* a case flushes a dozen files */
    log_set_level(LOG_ERROR);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(every_fault_of_the_model_leaves_the_node_a_safe_vote,
                                        node_rig_set_up, node_rig_tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
