/* What a running node takes over from a changed cluster.conf, and what it says of the rest. */
#include "node/config/config_change.h"

#include "node/config/config_scan.h"
#include "tests/support/check.h"

#include <stdio.h>
#include <string.h>

#define FINGERPRINT "10574872d2d99fdd70de4191ec7b90f2ca76d2000c5a7a1c7534e01280feacf8"

static struct config now;
static struct config fresh;

/* The keys of the top, of node 1, of tls and of raft; node 1 is this one. */
struct parts {
    const char *top;
    const char *own;
    const char *tls;
    const char *raft;
};

static void parse(struct config *config, const struct parts *parts)
{
    char text[2048];
    char error[CONFIG_ERROR_BYTES] = "";
    const int size = snprintf(text, sizeof(text),
                              "cluster = \"demo\" %s %s\n"
                              "node 1 { peer = \"127.0.0.1:1\" client = \"127.0.0.1:2\" %s }\n"
                              "tls { ca = \"ca\" cert = \"c\" key = \"k\" %s }\nraft { %s }\n",
                              strstr(parts->top, "data =") != NULL ? "" : "data = \"d\"",
                              parts->top, parts->own, parts->tls, parts->raft);
    assert_true(size > 0 && (size_t)size < sizeof(text));
    if (config_parse(config, text_of(text), "cluster.conf", 1, error, sizeof(error)) != STATUS_OK) {
        fail_msg("%s", error);
    }
}

static const struct parts plain = {"", "", "", ""};

/* Is the key taken over, or named as one that waits? Not both. */
static void check_key(const struct parts *parts, const char *name)
{
    char text[CONFIG_ERROR_BYTES];
    parse(&now, &plain);
    parse(&fresh, parts);
    config_pending(&now, &fresh, text);
    const bool waits = strstr(text, name) != NULL;
    config_pending(&now, &now, text);
    assert_string_equal(text, "");
    config_adopt(&now, &fresh);
    const bool taken = now.log != LOG_INFO || now.disk_reserve_bytes != DISK_RESERVE_BYTES ||
                       now.origins_count > 0 || now.log_format != LOG_TEXT ||
                       now.log_requests != LOG_REQUESTS_PER_SECOND || now.has_admin ||
                       now.preferred_leader != 0;
    if (waits == taken) {
        fail_msg("%s: waits=%d taken=%d", name, waits, taken);
    }
}

/* Made from the table of all keys: a new one is judged, or fails here. */
static void every_key_is_taken_or_named(void **state)
{
    (void)state;
    char text[128];
#define CHECK(part, ...)                                                                           \
    do {                                                                                           \
        struct parts parts = plain;                                                                \
        (void)snprintf(text, sizeof(text), __VA_ARGS__);                                           \
        parts.part = text;                                                                         \
        check_key(&parts, key);                                                                    \
    } while (0)
#define TOP_STRING(name, fallback)                                                                 \
    if (strcmp(#name, "cluster") != 0) {                                                           \
        const char *key = #name;                                                                   \
        CHECK(top, "%s = \"%s\"", key,                                                             \
              strcmp(key, "log") == 0          ? "warn"                                            \
              : strcmp(key, "admin") == 0      ? FINGERPRINT                                       \
              : strcmp(key, "log_format") == 0 ? "json"                                            \
                                               : "other");                                         \
    }
#define TOP_NUMBER(name, fallback, min, max)                                                       \
    {                                                                                              \
        const char *key = #name;                                                                   \
        CHECK(top, "%s = %lld", key, (long long)((min) == (fallback) ? (min) + 1 : (min)));        \
    }
#define TOP_SWITCH(name, fallback)                                                                 \
    {                                                                                              \
        const char *key = #name;                                                                   \
        CHECK(top, "%s = %s", key, (fallback) ? "false" : "true");                                 \
    }
#define TOP_LIST(name)                                                                             \
    {                                                                                              \
        const char *key = #name;                                                                   \
        CHECK(top, "%s = { \"https://a.example\" }", key);                                         \
    }
    CONFIG_TOP_KEYS(TOP_STRING, TOP_NUMBER, TOP_SWITCH, TOP_LIST)
#define RAFT_NUMBER(name, fallback, min, max)                                                      \
    {                                                                                              \
        const char *key = #name;                                                                   \
        CHECK(raft, "%s = %lld", key, (long long)(fallback) + 1);                                  \
    }
    CONFIG_RAFT_KEYS(RAFT_NUMBER)
    const char *key = "tls.clients";
    CHECK(tls, "clients = true");
    key = "peer_listen";
    CHECK(own, "peer_listen = \"127.0.0.1:7\"");
    key = "client_listen";
    CHECK(own, "client_listen = \"127.0.0.1:7\"");
}

#define NODES(peer, client)                                                                        \
    "cluster = \"demo\" data = \"d\" node 1 { peer = \"a:1\" client = \"localhost:1\" }\n"         \
    "node 2 { peer = \"" peer "\" client = \"" client "\" }\n"                                     \
    "node 3 { peer = \"c:1\" client = \"localhost:3\" }\n"

static void load(struct config *config, const char *text)
{
    char error[CONFIG_ERROR_BYTES] = "";
    if (config_parse(config, text_of(text), "f", 1, error, sizeof(error)) != STATUS_OK) {
        fail_msg("%s", error);
    }
}

static void other_nodes_may_move_and_files_may_change(void **state)
{
    (void)state;
    char text[CONFIG_ERROR_BYTES];
    load(&now, NODES("b:1", "localhost:2") "tls { ca = \"1\" cert = \"2\" key = \"3\" }");
    load(&fresh, NODES("x:9", "localhost:8") "tls { ca = \"4\" cert = \"5\" key = \"6\" }");
    assert_true(config_same_cluster(&now, &fresh));
    config_pending(&now, &fresh, text);
    assert_string_equal(text, "");
    config_adopt(&now, &fresh);
    assert_string_equal(now.nodes[1].peer_host, "x");
    assert_int_equal(now.nodes[1].client_port, 8);
    assert_string_equal(now.tls_ca, "4");
    assert_string_equal(now.tls_cert, "5");
    assert_string_equal(now.tls_key, "6");
}

static void another_cluster_is_no_change(void **state)
{
    (void)state;
    static const char tls[] = "tls { ca = \"1\" cert = \"2\" key = \"3\" }";
    char text[1024];
    (void)snprintf(text, sizeof(text), "%s%s", NODES("b:1", "localhost:2"), tls);
    load(&now, text);
    memcpy(strstr(text, "demo"), "Demo", 4);
    load(&fresh, text);
    assert_false(config_same_cluster(&now, &fresh));
    memcpy(strstr(text, "Demo"), "demo", 4);
    memcpy(strstr(text, "node 3"), "node 4", 6); /* who the members are is raft's to say */
    load(&fresh, text);
    assert_true(config_same_cluster(&now, &fresh));
    config_adopt(&now, &fresh);
    assert_int_equal(now.nodes[2].id, 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_key_is_taken_or_named),
        cmocka_unit_test(other_nodes_may_move_and_files_may_change),
        cmocka_unit_test(another_cluster_is_no_change),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
