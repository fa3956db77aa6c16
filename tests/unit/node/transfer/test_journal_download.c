/* A journal goes from one node's ledger into another's, without a network. */
#include "node/transfer/journal_download.h"

#include "consensus/log/segment.h"
#include "ledger/model/level.h"
#include "node/datadir/replay_marker.h"
#include "node/request/request.h"
#include "node/transfer/journal_replay.h"
#include "node/transfer/transfer.h"
#include "tests/support/check.h"
#include "tests/support/node_rig.h"

#include <raft.h>
#include <stdio.h>
#include <unistd.h>

enum { RECORDS = 6, SHORT_RECORDS = 3 };

/* Two senders with different histories, and the receiver. */
static struct node_rig *sender, *stranger, *receiver;
static struct position positions[RECORDS + 1]; /* the sender's, by seq */
static struct position strange;                /* the stranger's last */
static struct download download;
static struct buffer response;

static struct position call_apply(struct node_rig *rig, struct call *call, uint64_t seq)
{
    check_ok(node_submit(&rig->node, call));
    node_rig_step(rig);
    node_rig_apply(rig, 10 + seq);
    assert_true(node_rig_answered(rig, call) && call->code == CODE_OK);
    node_rig_call_free(call);
    check_ok(ledger_commit(rig->node.ledger));
    return ledger_written(rig->node.ledger);
}

static struct position record_add(struct node_rig *rig, char letter, uint64_t seq)
{
    const char code[] = {letter, 'X', (char)('A' + seq), '\0'};
    return call_apply(rig, node_rig_execute(rig, code), seq);
}

static struct position command_add(struct node_rig *rig, struct command command, uint64_t seq)
{
    struct call *call = node_rig_execute(rig, "ANY");
    buffer_clear(&call->request);
    request_write_head(&call->request, REQUEST_SINGLE, 1);
    command_write(&call->request, &command);
    return call_apply(rig, call, seq);
}

static struct node_rig *rig_make(void)
{
    void *state = NULL;
    assert_int_equal(node_rig_set_up(&state), 0);
    return state;
}

static int set_up(void **state)
{
    (void)state;
    sender = rig_make();
    stranger = rig_make();
    receiver = rig_make();
    node_rig_lead(sender);
    node_rig_lead(stranger);
    for (uint64_t seq = 1; seq <= RECORDS; seq++) {
        positions[seq] = record_add(sender, 'S', seq);
        strange = record_add(stranger, 'T', seq);
    }
    ledger_thread_close(receiver->node.ledger_thread);
    receiver->node.ledger_thread = NULL;
    ledger_close(receiver->node.ledger);
    receiver->node.ledger = NULL;
    buffer_init(&response, ARCHIVE_PIECE_BYTES);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    download_close(&download);
    buffer_deinit(&response);
    return node_rig_tear_down((void *[]){sender}) | node_rig_tear_down((void *[]){stranger}) |
           node_rig_tear_down((void *[]){receiver});
}

static struct position own(void)
{
    struct position position = {0};
    (void)copy_position(&receiver->node, datadir_ledger_path(receiver->node.dir), &position);
    return position;
}

static void reopen_with(struct download_options options)
{
    options.own = own();
    options.short_records = SHORT_RECORDS;
    download_close(&download);
    download_open(&download, &receiver->node, &options);
}

static void reopen(void)
{
    reopen_with((struct download_options){.wanted.index = 1, .offered = true});
}

static enum status bytes_add(void *data, const void *bytes, size_t size)
{
    write_bytes(data, bytes, size);
    return STATUS_OK;
}

/* One file for each record. */
static struct journal_source source_of(struct node_rig *rig, struct position position)
{
    return (struct journal_source){.ledger = rig->node.ledger,
                                   .cluster_id = datadir_identity(rig->node.dir)->cluster_id,
                                   .position = position,
                                   .file_bytes = 1,
                                   .send = bytes_add,
                                   .data = &response};
}

static void respond(struct journal_source source)
{
    uint8_t bytes[COPY_AGREED_BYTES];
    const struct journal_request sent = download_request(&download, false);
    journal_request_put(bytes, &sent);
    const struct journal_request request = journal_request_get(bytes);
    buffer_clear(&response);
    check_ok(journal_send(&source, &request));
}

static enum download_result feed(uint32_t peer, size_t size)
{
    struct reader from = reader_of(response.data, size);
    return download_feed(&download, peer, &from);
}

static enum download_result fetch(uint32_t peer, struct node_rig *rig, struct position position)
{
    respond(source_of(rig, position));
    return feed(peer, response.size);
}

/* Each call of it is one run of the node. */
static enum replay_result replay_run(uint32_t steps)
{
    struct journal_replay replay;
    enum replay_result result = REPLAY_MORE;
    assert_true(journal_replay_open(&replay, &receiver->node, 1));
    for (uint32_t i = 0; i < steps && result == REPLAY_MORE; i++) {
        result = journal_replay_step(&replay);
    }
    journal_replay_close(&replay);
    if (result == REPLAY_DONE) {
        journal_replay_install(&replay, true);
    }
    return result;
}

static bool has_directory(void)
{
    char path[JOURNAL_PATH_BYTES];
    journal_path(&receiver->node, "", path);
    return access(path, F_OK) == 0;
}

static void replay_begin(void)
{
    assert_true(journal_replay_begin(&receiver->node, &download.target, download.base.seq == 0));
}

static void transfer(struct node_rig *rig, struct position position)
{
    reopen();
    assert_int_equal(fetch(2, rig, position), DOWNLOAD_COMPLETE);
    replay_begin();
    assert_int_equal(replay_run(UINT32_MAX), REPLAY_DONE);
    assert_false(has_directory() || replay_marker_exists(datadir_fd(receiver->node.dir)));
    reopen();
}

static void expect_own(struct position position)
{
    uint8_t rows[2][POSITION_ROW_BYTES];
    const struct position found = own();
    position_row_write(rows[0], &found);
    position_row_write(rows[1], &position);
    assert_memory_equal(rows[0], rows[1], POSITION_ROW_BYTES);
}

static void the_ledger_gets_the_missing_records_and_the_senders_position(void **state)
{
    (void)state;
    transfer(sender, positions[2]);
    expect_own(positions[2]);
    struct position end = positions[RECORDS];
    end.index += 100; /* entries without records */
    end.term += 1;
    end.time_ns += 5;
    end.level = LEVEL_NEWEST - 1;
    transfer(sender, end);
    expect_own(end);
    assert_int_equal(metric_get(&receiver->node.metrics, METRIC_TRANSFER_RECORDS), RECORDS);
    end.index += 100;
    transfer(sender, end);
    expect_own(end);
}

static void accept_agreed(struct download_options options, struct position position)
{
    reopen_with(options);
    assert_int_equal(fetch(2, sender, position), DOWNLOAD_COMPLETE);
    download.is_agreed = true;
    assert_true(download_accept(&download));
}

static void expect_agreed(uint64_t base_seq, uint64_t newest_seq)
{
    struct agreed_marker marker;
    check_ok(agreed_marker_read(datadir_fd(receiver->node.dir), &marker));
    assert_int_equal(marker.base.seq, base_seq);
    assert_int_equal(marker.newest.seq, newest_seq);
}

static void interrupted_transfer_check(struct download_options options)
{
    accept_agreed(options, positions[2]);
    assert_int_equal(replay_run(UINT32_MAX), REPLAY_DONE);
    expect_agreed(2, 2);

    /* The process crashes just before it writes `replay`. */
    accept_agreed(options, positions[RECORDS]);
    check_ok(replay_marker_remove(datadir_fd(receiver->node.dir)));
    expect_own(positions[2]);
    expect_agreed(2, RECORDS);

    /* The next sender is behind the last one, and the replay is interrupted too. */
    download_discard(&download);
    accept_agreed(options, positions[4]);
    assert_int_equal(replay_run(2), REPLAY_MORE);
    expect_agreed(2, 4);
    assert_int_equal(replay_run(UINT32_MAX), REPLAY_DONE);
    expect_own(positions[4]);
    expect_agreed(4, 4);
}

static void a_lagging_node_keeps_its_agreed_position_until_the_replay_ends(void **state)
{
    (void)state;
    interrupted_transfer_check((struct download_options){.wanted.index = 1, .offered = true});
}

static void a_corrupt_node_keeps_its_agreed_position_until_the_replay_ends(void **state)
{
    (void)state;
    interrupted_transfer_check((struct download_options){0});
}

static void a_replay_does_not_make_its_target_agreed(void **state)
{
    (void)state;
    const int dir_fd = datadir_fd(receiver->node.dir);
    check_ok(agreed_marker_write(dir_fd, &(struct agreed_marker){positions[1], strange}));
    transfer(sender, positions[2]);
    expect_agreed(1, RECORDS);
    transfer(sender, positions[RECORDS]); /* the same index with another digest */
    expect_agreed(1, RECORDS);
}

static void a_download_resumes_also_with_a_peer_that_is_behind(void **state)
{
    (void)state;
    transfer(sender, positions[1]);
    respond(source_of(sender, positions[RECORDS]));
    assert_int_equal(feed(2, response.size - 1), DOWNLOAD_MORE);
    reopen();
    assert_int_equal(download.end.seq, RECORDS - 1);
    assert_int_equal(fetch(3, sender, positions[3]), DOWNLOAD_AGAIN);
    assert_int_equal(download.end.seq, 3);
    assert_int_equal(fetch(3, sender, positions[4]), DOWNLOAD_COMPLETE);
    for (uint64_t seq = 0; seq <= RECORDS; seq++) {
        assert_int_equal(download_contains(&download, seq, &positions[seq].digest), seq <= 4);
        assert_false(download_contains(&download, seq, &strange.digest));
    }
}

static void wrong_data_is_rejected_and_changes_nothing(void **state)
{
    (void)state;
    transfer(sender, positions[1]);
    respond(source_of(sender, positions[3]));
    const size_t size = response.size;
    for (size_t at = REPLAY_TARGET_BYTES; at < size; at += 7) {
        download_discard(&download);
        respond(source_of(sender, positions[3]));
        response.data[at] ^= 0x10;
        const enum download_result result = feed(2, size);
        /* A larger size only makes the receiver wait. */
        assert_true(result == DOWNLOAD_MORE || (result == DOWNLOAD_REJECTED && !has_directory()));
    }
    download_discard(&download);
    struct journal_source foreign = source_of(sender, positions[3]);
    foreign.cluster_id.bytes[0] ^= 1;
    respond(foreign);
    assert_int_equal(feed(2, response.size), DOWNLOAD_REJECTED);
    respond(source_of(sender, positions[3]));
    put_u32(response.data + 32, LEVEL_NEWEST + 1);
    assert_int_equal(feed(2, response.size), DOWNLOAD_NEWER);
    reopen_with((struct download_options){.wanted.index = 999, .offered = true});
    assert_int_equal(fetch(2, sender, positions[3]), DOWNLOAD_REJECTED);
    assert_false(has_directory());
    expect_own(positions[1]);
}

static void a_ledger_has_diverged_only_after_every_peer_was_heard(void **state)
{
    (void)state;
    transfer(sender, positions[2]);
    respond(source_of(sender, positions[4]));
    assert_int_equal(feed(2, response.size - 1), DOWNLOAD_MORE);
    const uint32_t peers[] = {3, 2, 3, 2}; /* the first response only deletes the download */
    for (size_t i = 0; i < ARRAY_COUNT(peers); i++) {
        assert_int_equal(download.base.seq, 2);
        assert_int_equal(fetch(peers[i], stranger, strange), DOWNLOAD_AGAIN);
        assert_false(has_directory());
    }
    assert_int_equal(fetch(3, stranger, strange), DOWNLOAD_COMPLETE);
    assert_true(download.base.seq == 0 && !download_continues_own(&download));
    expect_own(positions[2]);
}

/* Gives the receiver's log one command, at index 2. */
static void command_store(uint64_t term, uint64_t first_seq)
{
    struct buffer entry;
    buffer_init(&entry, SEGMENT_SECTOR_BYTES);
    entry_begin(&entry);
    struct entry_header header = {
        .level = LEVEL_OLDEST, .term = term, .first_seq = first_seq, .time_ns = 1};
    entry_finish(&entry, &header);
    uint8_t segment[SEGMENT_SECTOR_BYTES] = {SEGMENT_FORMAT};
    uint8_t *batch = segment + SEGMENT_FORMAT_BYTES;
    put_u64(batch + 8, 1);
    put_u64(batch + 16, term);
    batch[24] = RAFT_COMMAND;
    put_u32(batch + 28, (uint32_t)entry.size);
    memcpy(batch + 32, entry.data, entry.size);
    put_u32(batch, segment_checksum(batch + 8, 24));
    put_u32(batch + 4, segment_checksum(entry.data, entry.size));
    char path[JOURNAL_PATH_BYTES];
    (void)snprintf(path, sizeof(path), "%s/%016d-%016d", datadir_raft_path(receiver->node.dir), 2,
                   2);
    FILE *file = fopen(path, "we");
    assert_non_null(file);
    assert_int_equal(fwrite(segment, SEGMENT_FORMAT_BYTES + 32 + entry.size, 1, file), 1);
    assert_int_equal(fclose(file), 0);
    buffer_deinit(&entry);
}

static void a_ledger_must_not_pass_over_a_later_command_of_the_log(void **state)
{
    (void)state;
    struct position early = strange;
    early.index = 1;
    reopen();
    command_store(strange.term + RAFT_FORCED_TERMS, RECORDS + 1);
    assert_int_equal(fetch(2, stranger, strange), DOWNLOAD_REJECTED);
    assert_int_equal(fetch(2, stranger, early), DOWNLOAD_COMPLETE);
    command_store(strange.term + RAFT_FORCED_TERMS, RECORDS);
    assert_int_equal(fetch(2, stranger, early), DOWNLOAD_REJECTED);
    for (uint64_t later = 0; later <= 1; later++) {
        command_store(strange.term + later, 1);
        assert_int_equal(fetch(2, stranger, strange), DOWNLOAD_COMPLETE);
        assert_int_equal(download_continues_own(&download), !later);
    }
    download.agreed.newest = (struct position){.index = 2, .term = RAFT_FORCED_TERMS};
    assert_int_equal(fetch(2, stranger, early), DOWNLOAD_COMPLETE);
    assert_int_equal(fetch(2, stranger, strange), DOWNLOAD_REJECTED);
}

static void an_outvoted_ledger_is_never_extended(void **state)
{
    (void)state;
    transfer(sender, positions[2]);
    reopen_with((struct download_options){.wanted = {.index = positions[3].index, .seq = 3}});
    assert_int_equal(download.base.seq, 2);
    reopen_with((struct download_options){.wanted = {.index = positions[3].index}});
    assert_int_equal(fetch(2, sender, positions[4]), DOWNLOAD_COMPLETE);
    assert_true(download.base.seq == 0 && download_continues_own(&download));
}

static void rounds_end_when_they_are_short_or_stop_shrinking(void **state)
{
    (void)state;
    static const struct {
        uint64_t previous, records, next;
    } cases[] = {{0, SHORT_RECORDS, 0}, {0, 4, 4}, {5, 4, 4}, {4, 4, 0}, {4, 5, 0}};
    transfer(sender, positions[1]);
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        download_discard(&download);
        reopen_with((struct download_options){
            .wanted.index = 1, .offered = true, .previous_records = cases[i].previous});
        assert_int_equal(fetch(2, sender, positions[1 + cases[i].records]), DOWNLOAD_COMPLETE);
        assert_int_equal(download_long_round(&download), cases[i].next);
    }
}

static void an_interrupted_replay_is_at_no_raft_index_until_it_is_finished(void **state)
{
    (void)state;
    transfer(sender, positions[1]);
    assert_int_equal(fetch(2, sender, positions[RECORDS]), DOWNLOAD_COMPLETE);
    replay_begin();
    assert_int_equal(replay_run(3), REPLAY_MORE);
    assert_true(own().seq == 3 && own().index == 0);
    assert_int_equal(journal_files_first(&receiver->node), 3);
    assert_int_equal(replay_run(UINT32_MAX), REPLAY_DONE);
    expect_own(positions[RECORDS]);
}

static void a_new_ledger_with_another_digest_is_discarded(void **state)
{
    (void)state;
    transfer(stranger, strange);
    reopen_with((struct download_options){.wanted.index = 1});
    assert_int_equal(fetch(2, sender, positions[3]), DOWNLOAD_COMPLETE);
    download.target.digest = strange.digest;
    replay_begin();
    assert_int_equal(replay_run(UINT32_MAX), REPLAY_FAILED);
    assert_false(has_directory() || replay_marker_exists(datadir_fd(receiver->node.dir)));
    expect_own(strange);
}

static void only_the_sender_of_an_uncovered_erased_record_is_suspected(void **state)
{
    (void)state;
    const struct command open = {.kind = COMMAND_ACCOUNT_OPEN,
                                 .account_open = {.id = TEXT("ada"),
                                                  .currency.text = TEXT("SXB"),
                                                  .has_metadata = true,
                                                  .metadata = TEXT("{\"name\":\"Ada\"}")}};
    const struct position opened = command_add(sender, open, RECORDS + 1);
    const struct command erase = {.kind = COMMAND_METADATA_ERASE,
                                  .metadata_erase = {opened.seq, opened.time_ns}};
    (void)command_add(sender, erase, RECORDS + 2);
    reopen();
    assert_int_equal(fetch(2, sender, opened), DOWNLOAD_AGAIN);
    assert_int_equal(fetch(3, sender, opened), DOWNLOAD_AGAIN); /* it has nothing to add */
    assert_int_equal(download.suspected, 0);
    assert_int_equal(fetch(2, sender, opened), DOWNLOAD_AGAIN);
    assert_int_equal(fetch(2, sender, opened), DOWNLOAD_AGAIN);
    assert_int_equal(fetch(3, sender, opened), DOWNLOAD_AGAIN);
    assert_int_equal(fetch(3, sender, opened), DOWNLOAD_COMPLETE); /* it has the same record */
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_ledger_gets_the_missing_records_and_the_senders_position),
        TEST(a_lagging_node_keeps_its_agreed_position_until_the_replay_ends),
        TEST(a_corrupt_node_keeps_its_agreed_position_until_the_replay_ends),
        TEST(a_replay_does_not_make_its_target_agreed),
        TEST(a_download_resumes_also_with_a_peer_that_is_behind),
        TEST(wrong_data_is_rejected_and_changes_nothing),
        TEST(a_ledger_has_diverged_only_after_every_peer_was_heard),
        TEST(a_ledger_must_not_pass_over_a_later_command_of_the_log),
        TEST(an_outvoted_ledger_is_never_extended),
        TEST(rounds_end_when_they_are_short_or_stop_shrinking),
        TEST(an_interrupted_replay_is_at_no_raft_index_until_it_is_finished),
        TEST(a_new_ledger_with_another_digest_is_discarded),
        TEST(only_the_sender_of_an_uncovered_erased_record_is_suspected),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
