/* cluster.status and cluster.clock, which are answered at once. */
#include "gateway/render/render.h"

#include "base/check.h"
#include "tests/support/check.h"

#include <stdio.h>
#include <string.h>

static struct call call;
static struct buffer out;
static bool allowed;

static int open_all(void **state)
{
    (void)state;
    call_init(&call);
    buffer_init(&out, SESSION_WRITE_BYTES_MAX);
    return 0;
}

static int close_all(void **state)
{
    (void)state;
    call_deinit(&call);
    buffer_deinit(&out);
    return 0;
}

static void some_status(void *data, struct cluster_status *status)
{
    (void)data;
    *status = (struct cluster_status){
        .cluster = "demo", .node = 2, .leader = 0, .term = 4, .nodes_count = 1};
    (void)snprintf(status->ready_reason, sizeof status->ready_reason, "no leader");
    status->nodes[0] = (struct cluster_node){
        .id = 2, .role = "candidate", .reachable = true, .clock_offset_ns = -5999999};
    status->nodes[0].counters_count = METRIC_SNAPSHOTS_TAKEN; /* told by an older program */
    status->nodes[0].counters[METRIC_ELECTIONS] = 3;
}

static void clock_allow(void *data)
{
    (void)data;
    allowed = true;
}

/* Asks, and looks for each text in the reply. */
static void ask(const char *json, const char *const *parts, size_t count)
{
    static const struct gateway_backend backend = {.status = some_status,
                                                   .clock_allow = clock_allow};
    struct message_reader *reader = NULL;
    struct message message;
    struct failure failure;
    check_ok(message_reader_open(&reader, SESSION_WRITE_BYTES_MAX));
    assert_int_equal(message_read(reader, text_of(json), &message, &failure), CODE_OK);
    assert_int_equal(method_prepare(message.first, &call, &failure), PREPARED_IMMEDIATE);
    buffer_clear(&out);
    render_immediate(&call, &backend, &out);
    message_reader_close(reader);
    for (size_t i = 0; i < count; i++) {
        if (memmem(out.data, out.size, parts[i], strlen(parts[i])) == NULL) {
            fail_msg("\n%.*s\nhas no\n%s", (int)out.size, (const char *)out.data, parts[i]);
        }
    }
}

static void status_is_shown_at_once(void **state)
{
    (void)state;
    static const char *const parts[] = {
        "\"cluster\":\"demo\"",
        "\"node\":2,\"leader\":null,\"term\":4,\"ready\":false,",
        "\"reason\":\"no leader\"",
        "\"role\":\"candidate\"",
        "\"clock_offset_ns\":-5999999",
        "\"elections\":3}", /* the last one that it knows */
        "}],\"counters\":{",
    };
    ask("{\"jsonrpc\":\"2.0\",\"id\":7,\"method\":\"cluster.status\"}", parts, ARRAY_COUNT(parts));
}

static void a_clock_may_be_unknown_or_allowed_to_jump(void **state)
{
    (void)state;
    static const char *const parts[] = {
        "{\"state\":\"none\",\"time\":null,\"ahead_ms\":0,\"refused_ms\":0,\"nodes\":[{"
        "\"id\":2,\"reachable\":true,\"offset_ms\":-5}]}"};
    ask("{\"jsonrpc\":\"2.0\",\"id\":7,\"method\":\"cluster.clock\"}", parts, 1);
    assert_false(allowed);
    ask("{\"jsonrpc\":\"2.0\",\"id\":7,\"method\":\"cluster.clock\",\"params\":{\"set\":false}}",
        parts, 1);
    assert_false(allowed);
    ask("{\"jsonrpc\":\"2.0\",\"id\":7,\"method\":\"cluster.clock\",\"params\":{\"set\":true}}",
        parts, 1);
    assert_true(allowed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(status_is_shown_at_once),
        cmocka_unit_test(a_clock_may_be_unknown_or_allowed_to_jump),
    };
    return cmocka_run_group_tests(tests, open_all, close_all);
}
