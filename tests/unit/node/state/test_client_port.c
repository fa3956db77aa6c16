/* The client port is exclusive, and passes from a process to its successor. */
#include "node/state/client_port.h"
#include "tests/support/check.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

static void only_the_successor_gets_the_port(void **state)
{
    (void)state;
    static const struct config config;
    struct sockaddr_in ip = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    struct addrinfo address = {.ai_addr = (struct sockaddr *)&ip, .ai_addrlen = sizeof(ip)};
    struct client_port first = {0};
    struct client_port second = {0};
    check_ok(client_port_open(&first, &config, &address));
    assert_int_equal(getsockname(first.fd, address.ai_addr, &address.ai_addrlen), 0);
    const int fd = client_port_suspend(&first);
    check_status(client_port_open(&second, &config, &address), STATUS_AGAIN);
    assert_int_equal(errno, EADDRINUSE);

    char **before = environ;
    environ = client_port_bequeath(fd);
    check_ok(client_port_open(&second, &config, &address));
    assert_int_equal(second.fd, fd);
    free((void *)environ);
    environ = before;
    probe_close(first.probe);
    probe_close(second.probe);
    client_port_release(&second);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_the_successor_gets_the_port)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
