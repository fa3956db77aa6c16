#include "consensus/raft/message.h"

#include "base/check.h"
#include "tests/support/check.h"

static void each_message_has_a_term(void **state)
{
    (void)state;
    struct raft_message message = {.type = RAFT_APPEND_ENTRIES};
    message.append_entries.term = 1;
    assert_int_equal(message_term(&message), 1);
    message = (struct raft_message){.type = RAFT_APPEND_ENTRIES_RESULT};
    message.append_entries_result.term = 2;
    assert_int_equal(message_term(&message), 2);
    message = (struct raft_message){.type = RAFT_REQUEST_VOTE};
    message.request_vote.term = 3;
    assert_int_equal(message_term(&message), 3);
    message = (struct raft_message){.type = RAFT_REQUEST_VOTE_RESULT};
    message.request_vote_result.term = 4;
    assert_int_equal(message_term(&message), 4);
    message = (struct raft_message){.type = RAFT_INSTALL_SNAPSHOT};
    message.install_snapshot.term = 5;
    assert_int_equal(message_term(&message), 5);
    message = (struct raft_message){.type = RAFT_TIMEOUT_NOW};
    message.timeout_now.term = 6;
    assert_int_equal(message_term(&message), 6);
}

/* A node in term 7, which last heard node 3 lead in `heard`: does it hear node 2 lead in `term`? */
static bool hears(enum raft_message_type type, unsigned short state, raft_term heard,
                  raft_term term)
{
    const struct raft raft = {.state = state, .current_term = 7};
    struct raft_message message = {.type = type, .server_id = 2};
    if (type == RAFT_INSTALL_SNAPSHOT) {
        message.install_snapshot.term = term;
    } else {
        message.append_entries.term = term;
    }
    return message_objection(&message, &raft, 3, heard) == NULL;
}

static void no_two_nodes_lead_in_one_term(void **state)
{
    (void)state;
    static const enum raft_message_type types[] = {RAFT_APPEND_ENTRIES, RAFT_INSTALL_SNAPSHOT};
    for (size_t i = 0; i < ARRAY_COUNT(types); i++) {
        assert_false(hears(types[i], RAFT_LEADER, 6, 7));
        assert_true(hears(types[i], RAFT_LEADER, 6, 6)); /* deposed: it is told so */
        assert_true(hears(types[i], RAFT_LEADER, 6, 8));
        assert_false(hears(types[i], RAFT_FOLLOWER, 7, 7));
        assert_true(hears(types[i], RAFT_FOLLOWER, 6, 7));  /* just elected */
        assert_true(hears(types[i], RAFT_CANDIDATE, 7, 7)); /* node 3 has been silent */
    }
    const struct raft_message vote = {.type = RAFT_REQUEST_VOTE, .request_vote = {.term = 7}};
    const struct raft raft = {.state = RAFT_LEADER, .current_term = 7};
    assert_null(message_objection(&vote, &raft, 3, 7));
}

/* ASan tells what is left, or freed twice. */
static void a_dropped_message_leaves_nothing(void **state)
{
    (void)state;
    struct raft_message message = {.type = RAFT_APPEND_ENTRIES};
    message_drop(&message); /* a heartbeat */
    message.append_entries.entries = raft_calloc(2, sizeof(struct raft_entry));
    message.append_entries.n_entries = 2;
    void *batch = raft_malloc(16);
    message.append_entries.entries[0].batch = batch;
    message.append_entries.entries[1].batch = batch;
    message_drop(&message);
    message = (struct raft_message){.type = RAFT_INSTALL_SNAPSHOT};
    raft_configuration_init(&message.install_snapshot.conf);
    assert_int_equal(raft_configuration_add(&message.install_snapshot.conf, 1, "1", RAFT_VOTER), 0);
    message.install_snapshot.data.base = raft_malloc(8);
    message_drop(&message);
    message = (struct raft_message){.type = RAFT_REQUEST_VOTE};
    message_drop(&message);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_message_has_a_term),
        cmocka_unit_test(no_two_nodes_lead_in_one_term),
        cmocka_unit_test(a_dropped_message_leaves_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
