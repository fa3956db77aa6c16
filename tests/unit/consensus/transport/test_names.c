/* Names of peers, with a name server that answers for the living and is silent about the dead. */
#include "consensus/transport/names.h"
#include "tests/support/check.h"

#include <netdb.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static _Atomic bool silent; /* about "dead" */
static _Atomic uint32_t asked;
static _Atomic uint32_t answered;
static const char *_Atomic address = "10.0.0.1"; /* of every other name; NULL: there is none */

int __real_getaddrinfo(const char *host, const char *service, const struct addrinfo *hints,
                       struct addrinfo **found);
int __wrap_getaddrinfo(const char *host, const char *service, const struct addrinfo *hints,
                       struct addrinfo **found);

int __wrap_getaddrinfo(const char *host, const char *service, const struct addrinfo *hints,
                       struct addrinfo **found)
{
    atomic_fetch_add(&asked, 1);
    while (strcmp(host, "dead") == 0 && atomic_load(&silent)) {
        (void)usleep(1000);
    }
    const char *known = atomic_load(&address);
    const int result = known == NULL ? EAI_AGAIN : __real_getaddrinfo(known, service, hints, found);
    atomic_fetch_add(&answered, 1);
    return result;
}

/* Asks until there is an address; time goes on by a second each time. */
static const char *wait_for(struct name *name, const char *host, uint64_t *now_ms)
{
    const char *found = NULL;
    while (found == NULL) {
        *now_ms += PEER_NAME_MS;
        found = name_address(name, host, *now_ms);
        (void)usleep(1000);
    }
    return found;
}

static void a_silent_name_server_holds_up_nobody_else(void **state)
{
    (void)state;
    struct name names[NODES_MAX] = {0};
    uint64_t now_ms = 1;
    atomic_store(&silent, true);
    atomic_store(&asked, 0);
    atomic_store(&answered, 0);
    for (uint32_t round = 0; round < 20; round++) {
        now_ms += PEER_NAME_MS;
        for (uint32_t i = 1; i < NODES_MAX; i++) {
            assert_null(name_address(&names[i], "dead", now_ms));
            name_failed(&names[i]);
        }
    }
    assert_string_equal(wait_for(&names[0], "alive", &now_ms), "10.0.0.1");
    while (atomic_load(&asked) < NODES_MAX) { /* their threads may begin late */
        (void)usleep(1000);
    }
    assert_int_equal(atomic_load(&asked), NODES_MAX); /* one lookup for each at a time */
    for (uint32_t i = 0; i < NODES_MAX; i++) {
        name_deinit(&names[i]); /* waits for nobody */
    }
    atomic_store(&silent, false);
    while (atomic_load(&answered) < NODES_MAX) {
        (void)usleep(1000);
    }
}

static void the_last_address_is_dialled_until_there_is_another(void **state)
{
    (void)state;
    struct name name = {0};
    uint64_t now_ms = 1;
    assert_string_equal(wait_for(&name, "alive", &now_ms), "10.0.0.1");
    atomic_store(&address, NULL);
    atomic_store(&asked, 0);
    assert_string_equal(name_address(&name, "alive", now_ms += PEER_NAME_MS), "10.0.0.1");
    assert_int_equal(atomic_load(&asked), 0); /* it works: nobody is asked */
    while (atomic_load(&asked) < 3) {
        name_failed(&name);
        assert_string_equal(name_address(&name, "alive", now_ms += PEER_NAME_MS), "10.0.0.1");
    }
    atomic_store(&address, "10.0.0.2"); /* the machine was replaced */
    while (strcmp(name_address(&name, "alive", now_ms += PEER_NAME_MS), "10.0.0.2") != 0) {
        name_failed(&name);
    }
    atomic_store(&address, "10.0.0.3");
    assert_string_equal(wait_for(&name, "renamed", &now_ms), "10.0.0.3"); /* SIGHUP */
    name_deinit(&name);
}

static void addresses_take_turns_and_numbers_are_no_names(void **state)
{
    (void)state;
    struct name name = {.host = "two", .found = {.count = 2, .texts = {"::1", "127.0.0.1"}}};
    assert_string_equal(name_address(&name, "two", 1), "::1");
    name_failed(&name);
    assert_string_equal(name_address(&name, "two", 1), "127.0.0.1");
    name_deinit(&name);
    assert_string_equal(name_address(&name, "10.1.2.3", 1), "10.1.2.3");
    assert_string_equal(name_address(&name, "fe80::1", 1), "fe80::1");
    assert_int_equal(name.asked_ms, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_silent_name_server_holds_up_nobody_else),
        cmocka_unit_test(the_last_address_is_dialled_until_there_is_another),
        cmocka_unit_test(addresses_take_turns_and_numbers_are_no_names),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
