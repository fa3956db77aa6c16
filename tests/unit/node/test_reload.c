/* A running node reads its files again: all of what can be taken, or nothing. */
#include "base/net/certificate.h"
#include "node/config/config_scan.h"
#include "node/wiring.h"
#include "tests/support/check.h"

#include <stdio.h>
#include <string.h>

enum { PATH_BYTES = 512 };

static char *root;
static char path[PATH_BYTES];
static struct config config;
static struct node node;

static void write_file(const char *top, const char *owner, const char *peer)
{
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    assert_true(fprintf(file,
                        "cluster = \"demo\" data = \"d\" %s\n"
                        "node 1 { peer = \"a:1\" client = \"localhost:1\" }\n"
                        "node 2 { peer = \"%s:1\" client = \"localhost:2\" }\n"
                        "node 3 { peer = \"c:1\" client = \"localhost:3\" }\n"
                        "tls { ca = \"ca.pem\" cert = \"%s.pem\" key = \"%s.key\" }\n",
                        top, peer, owner, owner) > 0);
    assert_int_equal(fclose(file), 0);
}

static int set_up(void **state)
{
    (void)state;
    char error[CONFIG_ERROR_BYTES];
    root = test_dir_make();
    (void)snprintf(path, sizeof path, "%s/cluster.conf", root);
    check_ok(certificate_make_ca(root, error, sizeof error));
    check_ok(certificate_make_node(root, 1, NULL, 0, error, sizeof error));
    check_ok(certificate_make_node(root, 2, NULL, 0, error, sizeof error));
    write_file("", "node1", "b");
    check_ok(config_load(&config, path, 1, error, sizeof error));
    node = (struct node){.config = &config, .config_own = &config, .id = 1, .peers_count = 2};
    node.peers[0].id = 2;
    node.peers[1].id = 3;
    check_ok(datadir_format(&config, error, sizeof error));
    check_ok(datadir_open(&node.dir, &config, error, sizeof error));
    origins_init(&node.origins);
    admin_init(&node.admin);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    origins_deinit(&node.origins);
    admin_deinit(&node.admin);
    datadir_close(node.dir);
    test_dir_remove(root);
    return 0;
}

static bool reloaded(void)
{
    const bool origin = origins_have(&node.origins, TEXT("https://a.example"));
    const bool peer = strcmp(node.config->nodes[1].peer_host, "x") == 0;
    const struct digest key = digest_of("a key", 5);
    struct login login = {.id = ""};
    const bool admin = admin_login(&node.admin, 1, &key, &login);
    const bool ends = metric_get(&node.metrics, METRIC_CERTIFICATE_END_NODE) > 0;
    assert_int_equal(origin, peer);
    assert_int_equal(origin, admin);
    assert_string_equal(login.id, admin ? "node:1" : "");
    assert_int_equal(origin, node.config->disk_reserve_bytes == 7 * MEBIBYTE);
    assert_int_equal(origin, strcmp(node.addresses[1].host, "x") == 0);
    assert_int_equal(origin, ends);
    return origin;
}

/* printf %s "a key" | sha256sum */
#define FINGERPRINT "8fa3aab2faa9b79e0a0398da5b5abd0780142442a5be80b9a64608d718cb1fcd"
#define ORIGIN      "origins = { \"https://a.example\" } "
#define TOP         "disk_reserve_mb = 7 " ORIGIN "admin = \"" FINGERPRINT "\" "

static void a_mistake_keeps_everything(void **state)
{
    (void)state;
    write_file(TOP "workers = two", "node1", "x");
    node_reload(&node);
    assert_false(reloaded());
    write_file(TOP, "node2", "x"); /* another node's certificate */
    node_reload(&node);
    assert_false(reloaded());
    write_file(TOP, "gone", "x");
    node_reload(&node);
    assert_false(reloaded());
    assert_int_equal(remove(path), 0);
    node_reload(&node);
    assert_false(reloaded());
}

static void a_good_file_is_taken(void **state)
{
    (void)state;
    write_file(TOP "workers = 7", "node1", "x");
    node_reload(&node);
    assert_true(reloaded());
    assert_int_equal(node.config->workers, 4); /* waits for a restart */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_mistake_keeps_everything),
        cmocka_unit_test(a_good_file_is_taken),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
