/* A start waits for its own names and addresses, and can be stopped meanwhile. */
#include "node/await.h"

#include "tests/support/check.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static struct config config;
static struct node node;

/* As the node's own timer: it ends each round of the loop. */
static void on_tick(uv_timer_t *timer)
{
    (void)timer;
}

static void stop_soon(uv_timer_t *timer)
{
    (void)timer;
    node.stop = STOP_CLOSE;
}

static enum exit_status run(const char *host, uint16_t port, uv_timer_cb tick)
{
    config = (struct config){.nodes_count = 1};
    struct config_node *self = &config.nodes[0];
    (void)snprintf(self->peer_listen_host, sizeof self->peer_listen_host, "%s", host);
    memcpy(self->client_listen_host, "127.0.0.1", sizeof "127.0.0.1");
    self->peer_listen_port = port;
    node = (struct node){.config = &config, .clock = clock_system()};
    assert_int_equal(uv_loop_init(&node.loop), 0);
    assert_int_equal(uv_timer_init(&node.loop, &node.tick), 0);
    assert_int_equal(uv_timer_start(&node.tick, tick, TICK_MS, TICK_MS), 0);
    const enum exit_status status = await_network(&node);
    probe_close(node.port.probe);
    client_port_release(&node.port);
    uv_close((uv_handle_t *)&node.tick, NULL);
    while (uv_run(&node.loop, UV_RUN_DEFAULT) != 0) {
    }
    assert_int_equal(uv_loop_close(&node.loop), 0);
    return status;
}

static void what_is_there_is_not_waited_for(void **state)
{
    (void)state;
    const uint64_t begin_ms = clock_monotonic_ms(clock_system());
    assert_int_equal(run("127.0.0.1", 0, on_tick), EXIT_DONE);
    assert_int_equal(node.stop, STOP_NO);
    assert_true(clock_monotonic_ms(clock_system()) - begin_ms < 10 * AWAIT_RETRY_MS);
}

/* TEST-NET-1 is no machine's own address (RFC 5737). */
static void a_missing_address_is_waited_for_until_the_node_stops(void **state)
{
    (void)state;
    assert_int_equal(run("192.0.2.1", 1, stop_soon), EXIT_DONE);
    assert_int_equal(node.stop, STOP_CLOSE);
}

static uv_sem_t pool_released;

static void pool_block(uv_work_t *work)
{
    (void)work;
    uv_sem_wait(&pool_released);
}

static void stop_during_lookup(uv_timer_t *timer)
{
    assert_int_equal(timer->loop->active_reqs.count, 1);
    node.stop = STOP_CLOSE;
    uv_stop(timer->loop);
    uv_sem_post(&pool_released);
}

/* The lookup waits behind other work in the thread pool. The address sanitizer reports a leak. */
static void a_lookup_that_outlasts_the_wait_frees_its_memory(void **state)
{
    (void)state;
    uv_work_t work;
    assert_int_equal(uv_sem_init(&pool_released, 0), 0);
    assert_int_equal(uv_queue_work(uv_default_loop(), &work, pool_block, NULL), 0);
    assert_int_equal(run("127.0.0.1", 0, stop_during_lookup), EXIT_DONE);
    assert_int_equal(node.stop, STOP_CLOSE);
    assert_int_equal(uv_run(uv_default_loop(), UV_RUN_DEFAULT), 0);
    uv_sem_destroy(&pool_released);
}

/* Another process gives its address back while this one waits. */
static int holder = -1;

static void let_go(uv_timer_t *timer)
{
    (void)timer;
    if (holder >= 0) {
        assert_int_equal(close(holder), 0);
        holder = -1;
    }
}

static void an_address_in_use_may_become_free(void **state)
{
    (void)state;
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof address;
    holder = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(holder, (struct sockaddr *)&address, size), 0);
    assert_int_equal(listen(holder, 1), 0);
    assert_int_equal(getsockname(holder, (struct sockaddr *)&address, &size), 0);
    assert_int_equal(run("127.0.0.1", ntohs(address.sin_port), let_go), EXIT_DONE);
    assert_int_equal(node.stop, STOP_NO);
    assert_int_equal(holder, -1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_there_is_not_waited_for),
        cmocka_unit_test(a_missing_address_is_waited_for_until_the_node_stops),
        cmocka_unit_test(a_lookup_that_outlasts_the_wait_frees_its_memory),
        cmocka_unit_test(an_address_in_use_may_become_free),
    };
    (void)setenv("UV_THREADPOOL_SIZE", "1", 1);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
