/* A node acknowledges only entries that its disk holds. */
#include "base/system/log.h"
#include "consensus/raft/internal.h"
#include "tests/support/check.h"
#include "tests/support/child.h"

/* A raft_io whose last append completes when the test says so. */
struct fake {
    struct raft_io io;
    struct raft raft;
    struct consensus consensus;
    struct raft_io_append *append;
    raft_io_append_cb append_done;
};

static int fake_append(struct raft_io *io, struct raft_io_append *request,
                       const struct raft_entry entries[], unsigned count, raft_io_append_cb done)
{
    (void)entries;
    (void)count;
    struct fake *fake = io->impl;
    fake->append = request;
    fake->append_done = done;
    return 0;
}

static int fake_truncate(struct raft_io *io, raft_index index)
{
    (void)io;
    (void)index;
    return 0;
}

static void raft_append_done(struct raft_io_append *request, int status)
{
    (void)request;
    assert_int_equal(status, 0);
}

static struct fake *fake_open(void)
{
    static struct fake fake;
    fake = (struct fake){
        .io = {
            .impl = &fake, .data = &fake.raft, .append = fake_append, .truncate = fake_truncate}};
    fake.raft.io = &fake.io;
    fake.raft.data = &fake.consensus;
    guard_init(&fake.consensus.guard, NULL);
    guard_install(&fake.consensus.guard, &fake.raft);
    return &fake;
}

static raft_index sent_index;

static int note_send(struct raft_io *io, struct raft_io_send *request,
                     const struct raft_message *message, raft_io_send_cb done)
{
    (void)io;
    (void)request;
    (void)done;
    sent_index = message->append_entries_result.last_log_index;
    return 0;
}

/* What goes out when raft says that it has stored 100 entries. */
static raft_index acknowledged(struct fake *fake)
{
    struct raft_io_send request;
    struct raft_message message = {.type = RAFT_APPEND_ENTRIES_RESULT, .server_id = 2};
    message.append_entries_result.last_log_index = 100;
    fake->consensus.guard.original.send = note_send;
    assert_int_equal(fake->io.send(&fake->io, &request, &message, NULL), 0);
    return sent_index;
}

static void only_what_the_disk_holds_is_acknowledged(void **state)
{
    (void)state;
    struct fake *fake = fake_open();
    struct raft_io_append request = {.data = fake};
    const struct raft_entry entries[3] = {{.term = 1}, {.term = 1}, {.term = 1}};
    assert_int_equal(fake->io.append(&fake->io, &request, entries, 3, raft_append_done), 0);
    assert_int_equal(acknowledged(fake), 0);
    fake->append_done(fake->append, 0);
    assert_int_equal(acknowledged(fake), 3);
    assert_int_equal(fake->io.append(&fake->io, &request, entries, 3, raft_append_done), 0);
    assert_int_equal(fake->io.truncate(&fake->io, 5), 0);
    fake->append_done(fake->append, 0); /* of entries 4 to 6, two of which were cut meanwhile */
    assert_int_equal(acknowledged(fake), 4);
    assert_int_equal(fake->io.truncate(&fake->io, 2), 0);
    assert_int_equal(acknowledged(fake), 1);
}

static bool one_command(const void *bytes, size_t size, uint64_t *first, uint64_t *next)
{
    (void)size;
    *first = *(const uint64_t *)bytes;
    *next = *first + 1;
    return true;
}

/* The log has the commands 7, 8 and 9, and the leader replaces the last of them. */
static void continue_with(void *data)
{
    static uint64_t numbers[] = {7, 8, 9};
    struct fake *fake = fake_open();
    fake->consensus.callbacks.entry_span = one_command;
    struct raft_entry entries[3];
    for (size_t i = 0; i < 3; i++) {
        entries[i] = (struct raft_entry){.term = 1, .type = RAFT_COMMAND, .buf = {&numbers[i], 8}};
    }
    guard_loaded_take(&fake->consensus.guard, &(struct loaded){1, NULL, 1, entries, 3});
    fake->consensus.guard.append_next = 4;
    (void)fake->io.truncate(&fake->io, 3);
    struct raft_io_append request = {.data = fake};
    entries[0].buf.base = data;
    (void)fake->io.append(&fake->io, &request, entries, 1, raft_append_done);
}

static void entries_that_do_not_continue_the_loaded_ones_are_not_stored(void **state)
{
    (void)state;
    char output[1024];
    for (uint64_t next = 8; next <= 10; next++) {
        assert_int_equal(child_run(continue_with, &next, output, sizeof(output)),
                         next == 9 ? CHILD_RETURNED : EXIT_DIVERGED);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_what_the_disk_holds_is_acknowledged),
        cmocka_unit_test(entries_that_do_not_continue_the_loaded_ones_are_not_stored),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
