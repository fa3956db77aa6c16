/* base/net/acceptor.h: connections come in, and a lack of descriptors passes. */
#include "base/net/acceptor.h"
#include "tests/support/check.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

struct setup {
    uv_loop_t loop;
    struct acceptor acceptor;
    struct sockaddr_in address;
    int accepted_count;
    int accepted; /* the last one */
    int rests;
    int rest_error;
    int closed;
    bool close_at_once;
};

static void on_connection(void *data, int fd)
{
    struct setup *setup = data;
    assert_true((fcntl(fd, F_GETFL) & O_NONBLOCK) != 0);
    assert_true((fcntl(fd, F_GETFD) & FD_CLOEXEC) != 0);
    setup->accepted = fd;
    setup->accepted_count++;
    if (setup->close_at_once) {
        acceptor_close(&setup->acceptor);
    }
}

static void on_rest(void *data, int error)
{
    struct setup *setup = data;
    setup->rests++;
    setup->rest_error = error;
}

static void on_closed(void *data)
{
    struct setup *setup = data;
    setup->closed++;
}

static void setup_open(struct setup *setup)
{
    const struct acceptor_callbacks callbacks = {
        .on_connection = on_connection, .on_rest = on_rest, .on_closed = on_closed};
    *setup = (struct setup){.address = {.sin_family = AF_INET}};
    setup->address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof setup->address;
    const int fd = acceptor_bind((struct sockaddr *)&setup->address, size, false);
    assert_true(fd >= 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&setup->address, &size), 0);
    assert_int_equal(uv_loop_init(&setup->loop), 0);
    acceptor_init(&setup->acceptor, &setup->loop, &callbacks, setup);
    check_ok(acceptor_listen(&setup->acceptor, fd));
}

static void setup_close(struct setup *setup)
{
    (void)uv_run(&setup->loop, UV_RUN_DEFAULT);
    assert_int_equal(setup->closed, 1);
    assert_int_equal(uv_loop_close(&setup->loop), 0);
}

static int setup_connect(const struct setup *setup)
{
    const int fd = socket(AF_INET, SOCK_STREAM, 0);
    assert_true(fd >= 0);
    assert_int_equal(connect(fd, (const struct sockaddr *)&setup->address, sizeof setup->address),
                     0);
    return fd;
}

static void run_until(struct setup *setup, const int *count, int wanted)
{
    while (*count < wanted) {
        (void)uv_run(&setup->loop, UV_RUN_ONCE); /* ctest ends what hangs */
    }
    assert_int_equal(*count, wanted);
}

static void test_connections_are_handed_over(void **state)
{
    (void)state;
    struct setup setup;
    setup_open(&setup);
    for (int i = 0; i < 3; i++) {
        const int client = setup_connect(&setup);
        run_until(&setup, &setup.accepted_count, i + 1);
        assert_int_equal(write(client, "x", 1), 1);
        char byte = 0;
        while (read(setup.accepted, &byte, 1) != 1) {
            assert_int_equal(errno, EAGAIN);
        }
        assert_int_equal(byte, 'x');
        assert_int_equal(close(setup.accepted), 0);
        assert_int_equal(close(client), 0);
    }
    assert_int_equal(setup.rests, 0);
    acceptor_close(&setup.acceptor);
    setup_close(&setup);
}

static void test_it_may_be_closed_from_inside(void **state)
{
    (void)state;
    struct setup setup;
    setup_open(&setup);
    setup.close_at_once = true;
    const int first = setup_connect(&setup);
    const int second = setup_connect(&setup);
    run_until(&setup, &setup.accepted_count, 1);
    setup_close(&setup);
    assert_int_equal(setup.accepted_count, 1);
    assert_int_equal(close(setup.accepted), 0);
    assert_int_equal(close(first), 0);
    assert_int_equal(close(second), 0);
}

static void test_without_descriptors_it_rests_and_goes_on(void **state)
{
    (void)state;
    struct setup setup;
    setup_open(&setup);
    const int client = setup_connect(&setup);
    struct rlimit before;
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
    const struct rlimit none = {.rlim_cur = 0, .rlim_max = before.rlim_max};
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &none), 0);
    run_until(&setup, &setup.rests, 2);
    assert_int_equal(setup.rest_error, EMFILE);
    assert_int_equal(setup.accepted_count, 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
    run_until(&setup, &setup.accepted_count, 1); /* the very same connection */
    assert_int_equal(close(setup.accepted), 0);
    assert_int_equal(close(client), 0);
    acceptor_close(&setup.acceptor);
    setup_close(&setup);
}

static void test_a_port_is_shared_only_by_those_who_say_so(void **state)
{
    (void)state;
    struct setup setup;
    setup_open(&setup);
    const struct sockaddr *address = (struct sockaddr *)&setup.address;
    assert_int_equal(acceptor_bind(address, sizeof setup.address, false), -1);
    assert_int_equal(errno, EADDRINUSE);
    assert_int_equal(acceptor_bind(address, sizeof setup.address, true), -1);
    acceptor_close(&setup.acceptor);
    setup_close(&setup);
    const int first = acceptor_bind(address, sizeof setup.address, true);
    const int second = acceptor_bind(address, sizeof setup.address, true);
    assert_true(first >= 0 && second >= 0);
    assert_int_equal(close(first), 0);
    assert_int_equal(close(second), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_connections_are_handed_over),
        cmocka_unit_test(test_it_may_be_closed_from_inside),
        cmocka_unit_test(test_without_descriptors_it_rests_and_goes_on),
        cmocka_unit_test(test_a_port_is_shared_only_by_those_who_say_so),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
