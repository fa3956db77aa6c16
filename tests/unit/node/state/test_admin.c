/* The administrator of a node's own configuration. */
#include "node/config/config_scan.h"
#include "node/state/internal.h"
#include "tests/support/check.h"

static struct node node;

static void test_he_is_one_here_as_long_as_the_configuration_says_so(void **state)
{
    (void)state;
    const struct digest his = digest_of("his", 3);
    const struct digest other = digest_of("other", 5);
    struct login login = {.id = ""};
    char *dir = test_dir_make();
    char error[256];
    const struct ledger_options options = {
        .path = dir, .map_bytes = 64 * MEBIBYTE, .metrics = &node.metrics};
    check_ok(ledger_open(&node.ledger, &options, error, sizeof error));
    node.id = 3;
    admin_init(&node.admin);
    check_status(node_login(&node, &his, &login), STATUS_NOT_FOUND);
    const uint64_t before = node_access(&node).changed_seq;
    admin_set(&node.admin, &his);
    assert_true(node_access(&node).changed_seq != before);
    check_status(node_login(&node, &other, &login), STATUS_NOT_FOUND);
    check_ok(node_login(&node, &his, &login));
    assert_string_equal(login.id, "node:3");
    assert_int_equal(login.role, ROLE_ADMIN);
    assert_true(sender_is_local(&login.sender) && sender_valid(&login.sender));
    admin_set(&node.admin, NULL);
    check_status(node_login(&node, &his, &login), STATUS_NOT_FOUND);
    admin_deinit(&node.admin);
    ledger_close(node.ledger);
    test_dir_remove(dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_he_is_one_here_as_long_as_the_configuration_says_so),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
