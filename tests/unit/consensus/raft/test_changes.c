/*
 * Changes of the members with the installed raft library, whose own cluster in memory carries the
 * messages. Each server has our guard around it.
 */
#include "consensus/raft/internal.h"
#include "tests/support/check.h"

#include <raft/fixture.h>
#include <string.h>

enum { SERVERS = 5, NEW_ID = 9 };

struct cluster {
    struct raft_fixture fixture;
    struct raft_fsm machines[SERVERS];
    struct consensus guarded[SERVERS];
    struct raft_change change;
    struct raft_apply applies[8];
    uint32_t applies_count;
};

static struct cluster cluster;

static int apply(struct raft_fsm *machine, const struct raft_buffer *buffer, void **result)
{
    (void)machine;
    (void)buffer;
    *result = NULL;
    return 0;
}

static int snapshot(struct raft_fsm *machine, struct raft_buffer *buffers[], unsigned *count)
{
    (void)machine;
    (void)buffers;
    (void)count;
    return RAFT_BUSY;
}

static int restore(struct raft_fsm *machine, struct raft_buffer *buffer)
{
    (void)machine;
    raft_free(buffer->base);
    return 0;
}

static void silent(struct raft_tracer *tracer, int type, const void *info)
{
    (void)tracer;
    (void)type;
    (void)info;
}

static struct raft *server(unsigned i)
{
    return raft_fixture_get(&cluster.fixture, i);
}

static void prefer(unsigned chosen)
{
    for (unsigned i = 0; i < raft_fixture_n(&cluster.fixture); i++) {
        raft_fixture_set_randomized_election_timeout(&cluster.fixture, i,
                                                     i == chosen ? 1000 : 1999);
    }
    raft_set_election_timeout(server(chosen), 1000);
}

/* So many servers, of which the first `voters` vote and the others get the log. */
static void cluster_make(unsigned count, unsigned voters)
{
    static struct raft_tracer tracer = {.version = 2, .emit = silent};
    memset(&cluster, 0, sizeof cluster);
    assert_int_equal(raft_fixture_initialize(&cluster.fixture), 0);
    for (unsigned i = 0; i < count; i++) {
        cluster.machines[i] = (struct raft_fsm){
            .version = 1, .apply = apply, .snapshot = snapshot, .restore = restore};
        assert_int_equal(raft_fixture_grow(&cluster.fixture, &cluster.machines[i]), 0);
        struct consensus *guarded = &cluster.guarded[i];
        guarded->raft = server(i);
        server(i)->data = guarded;
        guard_init(&guarded->guard, NULL);
        guard_install(&guarded->guard, server(i));
        server(i)->tracer = &tracer;
        raft_set_pre_vote(server(i), true);
    }
    struct raft_configuration configuration;
    assert_int_equal(raft_fixture_configuration(&cluster.fixture, voters, &configuration), 0);
    assert_int_equal(raft_fixture_bootstrap(&cluster.fixture, &configuration), 0);
    raft_configuration_close(&configuration);
}

static void cluster_close(void)
{
    for (unsigned i = 0; i < raft_fixture_n(&cluster.fixture); i++) {
        guard_loaded_forget(&cluster.guarded[i].guard);
    }
    raft_fixture_close(&cluster.fixture);
}

static void cut(unsigned i, unsigned j)
{
    raft_fixture_saturate(&cluster.fixture, i, j);
    raft_fixture_saturate(&cluster.fixture, j, i);
}

static void heal(unsigned i, unsigned j)
{
    raft_fixture_desaturate(&cluster.fixture, i, j);
    raft_fixture_desaturate(&cluster.fixture, j, i);
}

static void pass(unsigned ms)
{
    raft_fixture_step_until_elapsed(&cluster.fixture, ms);
}

static bool leads(unsigned chosen, unsigned within_ms)
{
    for (unsigned ms = 0; ms < within_ms && server(chosen)->state != RAFT_LEADER; ms += 10) {
        pass(10);
    }
    return server(chosen)->state == RAFT_LEADER;
}

static void start(void)
{
    prefer(0);
    assert_int_equal(raft_fixture_start(&cluster.fixture), 0);
    assert_true(leads(0, 10000));
    pass(500);
}

static void submit(unsigned leader)
{
    struct raft_buffer buffer = {.base = raft_calloc(1, 8), .len = 8};
    assert_non_null(buffer.base);
    assert_true(cluster.applies_count < 8);
    assert_int_equal(
        raft_apply(server(leader), &cluster.applies[cluster.applies_count++], &buffer, 1, NULL), 0);
}

static void add(unsigned leader, raft_id id)
{
    char address[RAFT_ADDRESS_BYTES];
    consensus_address(id, address);
    assert_int_equal(raft_add(server(leader), &cluster.change, id, address, NULL), 0);
}

/* A follower that was away gets all that it lacks in one message. */
static void a_change_behind_other_entries_counts_as_committed(void **state)
{
    (void)state;
    cluster_make(3, 3);
    start();
    cut(0, 2);
    submit(0);
    submit(0);
    add(0, NEW_ID);
    const raft_index index = raft_last_index(server(0));
    submit(0);
    pass(300);
    heal(0, 2);
    pass(3000);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(server(i)->configuration_committed_index, index);
        assert_int_equal(server(i)->configuration_uncommitted_index, 0);
        assert_int_equal(raft_last_applied(server(i)), raft_last_index(server(0)));
    }
    cluster_close();
}

/* The second of two changes is cut off again: the first one must stay. */
static void a_change_that_is_undone_leaves_the_one_before(void **state)
{
    (void)state;
    cluster_make(5, 5);
    start();
    add(0, NEW_ID);
    const raft_index index = raft_last_index(server(0));
    while (server(0)->configuration_uncommitted_index != 0) {
        (void)raft_fixture_step(&cluster.fixture);
    }
    for (unsigned i = 2; i < 5; i++) {
        cut(0, i);
        cut(1, i);
    }
    add(0, NEW_ID + 1); /* reaches server 1 alone, with the news that the first is committed */
    pass(300);
    assert_int_equal(server(1)->configuration.n, 7);
    assert_int_equal(server(1)->configuration_committed_index, index);
    prefer(2);
    assert_true(leads(2, 20000));
    for (unsigned i = 2; i < 5; i++) {
        heal(1, i);
    }
    pass(3000);
    assert_int_equal(server(1)->configuration.n, 6);
    assert_int_equal(server(1)->configuration_committed_index, index);
    cluster_close();
}

/* An entry that is on the disk already: with as many further members, or (0) an ordinary one. */
static void disk_add(unsigned i, raft_term term, unsigned more)
{
    struct raft_entry entry = {.term = term, .type = RAFT_COMMAND};
    if (more == 0) {
        entry.buf = (struct raft_buffer){.base = raft_calloc(1, 8), .len = 8};
    } else {
        struct raft_configuration members;
        assert_int_equal(raft_fixture_configuration(&cluster.fixture, 3, &members), 0);
        for (unsigned k = 0; k < more; k++) {
            char address[RAFT_ADDRESS_BYTES];
            consensus_address(NEW_ID + k, address);
            assert_int_equal(raft_configuration_add(&members, NEW_ID + k, address, RAFT_SPARE), 0);
        }
        entry.type = RAFT_CHANGE;
        assert_int_equal(raft_configuration_encode(&members, &entry.buf), 0);
        raft_configuration_close(&members);
    }
    entry.batch = entry.buf.base;
    raft_fixture_add_entry(&cluster.fixture, i, &entry);
}

/* The same for a node that was started anew meanwhile: its disk has two changes, and one stays. */
static void a_change_is_undone_after_a_start(void **state)
{
    (void)state;
    cluster_make(3, 3);
    for (unsigned i = 0; i < 3; i++) {
        disk_add(i, 1, 1);
        disk_add(i, i == 1 ? 1 : 2, i == 1 ? 2 : 0);
        raft_fixture_set_term(&cluster.fixture, i, 2);
    }
    prefer(0);
    assert_int_equal(raft_fixture_start(&cluster.fixture), 0);
    assert_int_equal(server(1)->configuration.n, 5);
    assert_true(leads(0, 10000));
    pass(3000);
    assert_int_equal(server(1)->configuration.n, 4);
    assert_int_equal(server(1)->configuration_committed_index, 2);
    assert_int_equal(server(1)->configuration_committed.n, 4);
    cluster_close();
}

/* All were started anew: that the first change is committed they only hear once the second one is
 * stored. A follower that waited for the news would wait for ever. */
static void a_change_does_not_wait_for_news_of_the_one_before(void **state)
{
    (void)state;
    cluster_make(3, 3);
    for (unsigned i = 0; i < 3; i++) {
        disk_add(i, 1, 1);
    }
    disk_add(0, 1, 2);
    prefer(0);
    assert_int_equal(raft_fixture_start(&cluster.fixture), 0);
    assert_true(leads(0, 10000));
    pass(3000);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(server(i)->configuration_committed_index, 3);
        assert_int_equal(server(i)->configuration_committed.n, 5);
        assert_int_equal(raft_last_applied(server(i)), raft_last_index(server(0)));
    }
    cluster_close();
}

/* Both others are healthy; one of them has not heard that it may vote. */
static void a_leader_that_dies_as_a_vote_is_given_is_replaced(void **state)
{
    (void)state;
    cluster_make(3, 2);
    start();
    assert_int_equal(server(2)->configuration.servers[2].role, RAFT_STANDBY);
    cut(0, 2);
    assert_int_equal(raft_assign(server(0), &cluster.change, 3, RAFT_VOTER, NULL), 0);
    while (server(0)->configuration_uncommitted_index != 0) {
        (void)raft_fixture_step(&cluster.fixture);
    }
    pass(100);
    assert_int_equal(server(1)->configuration.servers[2].role, RAFT_VOTER);
    assert_int_equal(server(2)->configuration.servers[2].role, RAFT_STANDBY);
    raft_fixture_kill(&cluster.fixture, 0);
    prefer(1);
    assert_true(leads(1, 20000));
    pass(1000);
    assert_int_equal(server(2)->configuration.servers[2].role, RAFT_VOTER);
    cluster_close();
}

/* While a leader is heard a standby stays out of elections, as everybody does. */
static void a_standby_with_a_leader_does_not_vote(void **state)
{
    (void)state;
    cluster_make(3, 2);
    start();
    const raft_term term = server(2)->current_term;
    struct raft_message ask = {.type = RAFT_REQUEST_VOTE, .server_id = 2, .server_address = "2"};
    ask.request_vote = (struct raft_request_vote){
        .term = term + 1, .candidate_id = 2, .last_log_index = 1000, .last_log_term = term};
    changes_deliver(&cluster.guarded[2].guard, &ask);
    assert_int_equal(server(2)->current_term, term);
    assert_int_equal(server(2)->configuration.servers[2].role, RAFT_STANDBY);
    cluster_close();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_change_behind_other_entries_counts_as_committed),
        cmocka_unit_test(a_change_that_is_undone_leaves_the_one_before),
        cmocka_unit_test(a_change_is_undone_after_a_start),
        cmocka_unit_test(a_change_does_not_wait_for_news_of_the_one_before),
        cmocka_unit_test(a_leader_that_dies_as_a_vote_is_given_is_replaced),
        cmocka_unit_test(a_standby_with_a_leader_does_not_vote),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
