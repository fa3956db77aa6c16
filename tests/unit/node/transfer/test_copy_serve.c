/* Who gets a copy of the state: each node one at a time, and none at the cost of another. */
#include "node/state/copy_form.h"
#include "node/transfer/state.h"
#include "node/transfer/transfer.h"
#include "tests/support/check.h"
#include "tests/support/node_rig.h"

#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

enum { QUESTIONS = 3 * NODES_MAX, END_MS = 10000 };

static uv_loop_t loop;
static int opened;

static void on_open(struct stream *stream, void *data)
{
    (void)stream;
    (void)data;
    opened++;
}

static void on_data(struct stream *stream, void *data, const uint8_t *bytes, size_t size)
{
    (void)stream;
    (void)data;
    (void)bytes;
    (void)size;
}

static void on_close(struct stream *stream, void *data, enum status status)
{
    (void)stream;
    (void)data;
    (void)status;
}

/* Over the loopback interface: the accepted end first. */
static void connection_make(int fds[2])
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof(address);
    const int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(listener, (struct sockaddr *)&address, size), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &size), 0);
    assert_int_equal(listen(listener, 1), 0);
    fds[1] = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(connect(fds[1], (struct sockaddr *)&address, size), 0);
    fds[0] = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
    assert_true(fds[0] >= 0);
    assert_int_equal(close(listener), 0);
}

/* A peer's connection reaches the node; gives the peer's end. */
static int ask(struct node_rig *rig, uint32_t peer)
{
    int fds[2];
    connection_make(fds);
    const struct stream_options options = {
        .loop = &loop,
        .write_bytes_max = 4096,
        .callbacks = {.on_open = on_open, .on_data = on_data, .on_close = on_close}};
    struct stream *stream = NULL;
    check_ok(stream_accept(&stream, fds[0], &options));
    const int before = opened;
    while (opened == before) {
        (void)uv_run(&loop, UV_RUN_NOWAIT); /* its timer is due; else nothing comes */
    }
    copy_on_stream(&rig->node, peer, stream);
    return fds[1];
}

static bool is_open(int fd)
{
    char byte = 0;
    (void)uv_run(&loop, UV_RUN_NOWAIT);
    return recv(fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) < 0 && errno == EAGAIN;
}

static void wait_for_end(int fd)
{
    char bytes[4096];
    ssize_t count = 1;
    while (count > 0) {
        struct pollfd wanted = {.fd = fd, .events = POLLIN};
        (void)uv_run(&loop, UV_RUN_NOWAIT);
        assert_int_equal(poll(&wanted, 1, END_MS), 1);
        count = recv(fd, bytes, sizeof(bytes), 0);
    }
    assert_int_equal(close(fd), 0);
}

static int set_up(void **state)
{
    assert_int_equal(uv_loop_init(&loop), 0);
    return node_rig_set_up(state);
}

static int tear_down(void **state)
{
    struct node_rig *rig = *state;
    copy_close(&rig->node);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    copy_end(&rig->node);
    assert_int_equal(uv_loop_close(&loop), 0);
    return node_rig_tear_down(state);
}

static void the_next_question_ends_a_nodes_last_one(void **state)
{
    struct node_rig *rig = *state;
    const int other = ask(rig, 2);
    int last = ask(rig, 3);
    for (int i = 0; i < QUESTIONS; i++) {
        const int next = ask(rig, 3);
        wait_for_end(last);
        assert_true(is_open(next));
        last = next;
    }
    assert_true(is_open(other));
    assert_int_equal(close(last), 0);
    assert_int_equal(close(other), 0);
}

static void a_copy_that_was_sent_is_ended_too(void **state)
{
    struct node_rig *rig = *state;
    const struct position position = {0};
    const int first = ask(rig, 3);
    copy_durable(&rig->node, rig->node.transfer->tickets, &position);
    struct pollfd wanted = {.fd = first, .events = POLLIN};
    assert_int_equal(poll(&wanted, 1, END_MS),
                     1); /* it comes, and nobody says that it is checked */
    const int second = ask(rig, 3);
    const struct list *copies = &rig->node.transfer->copies;
    for (int i = 0; copies->next->next != copies && i < END_MS; i++) {
        copy_tick(&rig->node, rig->now_ns);
        (void)poll(NULL, 0, 1);
    }
    assert_ptr_equal(copies->next->next, copies); /* the second one is left */
    assert_true(is_open(second));
    assert_int_equal(close(first), 0);
    assert_int_equal(close(second), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_next_question_ends_a_nodes_last_one, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_copy_that_was_sent_is_ended_too, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
