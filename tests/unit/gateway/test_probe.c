/* Health probes before the gateway runs. tests/cluster/test_probes.py covers TLS and bad input. */
#include "base/net/acceptor.h"
#include "gateway/probe.h"
#include "tests/support/check.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static struct sockaddr_in address;
static int listener;
static struct probe *probe;

static void probe_start(void)
{
    char error[256];
    const struct probe_options options = {.listener = listener, .reason = "starting"};
    check_ok(probe_open(&probe, &options, error, sizeof(error)));
}

static int set_up(void **state)
{
    (void)state;
    socklen_t size = sizeof(address);
    address = (struct sockaddr_in){.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    listener = acceptor_bind((struct sockaddr *)&address, size, false);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &size), 0);
    probe_start();
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    probe_close(probe);
    return close(listener);
}

static int ask(const char *line)
{
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(connect(fd, (struct sockaddr *)&address, sizeof(address)), 0);
    assert_true(dprintf(fd, "%s HTTP/1.1\r\nHost: a\r\n\r\n", line) > 0);
    return fd;
}

static const char *response(int fd)
{
    static char text[4096];
    const ssize_t size = recv(fd, text, sizeof(text) - 1, MSG_WAITALL);
    text[size > 0 ? size : 0] = '\0';
    assert_int_equal(close(fd), 0);
    return text;
}

static void it_is_alive_and_gives_the_newest_reason(void **state)
{
    (void)state;
    assert_non_null(strstr(response(ask("GET /livez")), "HTTP/1.1 200"));
    assert_non_null(strstr(response(ask("GET /readyz")), "HTTP/1.1 503"));
    probe_tell(probe, "copying");
    assert_non_null(strstr(response(ask("GET /readyz")), "\r\n\r\nnot ready: copying\n"));
    assert_string_equal(response(ask("GET /v1")), "");
}

static void a_request_between_two_servers_waits_for_the_second(void **state)
{
    (void)state;
    probe_stop(probe);
    const int fd = ask("GET /livez");
    probe_close(probe);
    probe_start();
    assert_non_null(strstr(response(fd), "HTTP/1.1 200"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(it_is_alive_and_gives_the_newest_reason),
        TEST(a_request_between_two_servers_waits_for_the_second),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
