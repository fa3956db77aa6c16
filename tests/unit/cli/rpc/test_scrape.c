#include "cli/rpc/scrape.h"

#include "tests/support/check.h"
#include "tests/support/gateway_rig.h"
#include "tests/support/listener.h"

#include <stdio.h>
#include <string.h>

static struct client_options client_of(uint16_t port)
{
    struct client_options client = {.nodes_count = 2};
    (void)snprintf(client.nodes[1].host, sizeof(client.nodes[1].host), "127.0.0.1");
    client.nodes[1].port = port;
    return client;
}

static void test_a_node_tells_its_metrics(void **state)
{
    (void)state;
    char ca[512];
    char *dir = test_dir_make();
    struct rig *rig = rig_open();
    struct buffer body;
    buffer_init(&body, 1024 * 1024);
    rig_use_tls(rig, dir);
    rig_start(rig);
    struct client_options client = client_of(rig->port);
    client.tls = true;
    client.ca_path = ca;
    (void)snprintf(ca, sizeof(ca), "%s/ca.pem", dir);
    check_ok(scrape_metrics(&client, 1, 10000, &body));
    assert_non_null(memmem(body.data, body.size, "payledger_seq ", 14));
    /* Another authority than the one that is trusted. */
    (void)snprintf(ca, sizeof(ca), "%s/node1.pem", dir);
    check_status(scrape_metrics(&client, 1, 10000, &body), STATUS_TLS);
    buffer_deinit(&body);
    rig_close(rig);
    test_dir_remove(dir);
}

/* A server that says the same to everyone, and then closes or keeps silent. */
struct canned {
    const char *bytes;
    bool silent_then;
};

static void serve_canned(struct listener *listener, int fd)
{
    const struct canned *canned = listener->data;
    if (listener_read_head(listener, fd)) {
        listener_write(fd, canned->bytes, strlen(canned->bytes));
        if (canned->silent_then) {
            listener_wait_end(fd);
        }
    }
}

static void test_no_other_answer_is_taken(void **state)
{
    (void)state;
    static const struct {
        struct canned canned;
        enum status status;
    } rows[] = {
        {{"HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\na 1\nbeyond", true}, STATUS_OK},
        {{"HTTP/1.1 503 Service Unavailable\r\nContent-Length: 4\r\n\r\na 1\n", true},
         STATUS_PROTOCOL},
        {{"SSH-2.0-OpenSSH_9.2\r\n", true}, STATUS_PROTOCOL},
        {{"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\na 1\n", false}, STATUS_CLOSED},
        {{"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\na 1\n", true}, STATUS_TIMEOUT},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct listener listener;
        struct buffer body;
        struct canned canned = rows[i].canned;
        buffer_init(&body, 4096);
        listener_open(&listener, serve_canned, &canned);
        const struct client_options client = client_of(listener.port);
        const uint32_t timeout_ms = rows[i].status == STATUS_TIMEOUT ? 100 : 10000;
        check_status(scrape_metrics(&client, 1, timeout_ms, &body), rows[i].status);
        assert_int_equal(body.size, rows[i].status == STATUS_OK ? 4 : 0);
        listener_close(&listener);
        buffer_deinit(&body);
    }
    struct buffer body;
    const struct client_options nobody = client_of(1);
    buffer_init(&body, 4096);
    check_status(scrape_metrics(&nobody, 1, 10000, &body), STATUS_NETWORK);
    buffer_deinit(&body);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_node_tells_its_metrics),
        cmocka_unit_test(test_no_other_answer_is_taken),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
