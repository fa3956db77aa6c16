/*
 * Fills struct config from the values that config_scan.c parsed, and checks them together.
 */
#include "node/config/config.h"

#include "base/check.h"
#include "base/net/address.h"
#include "base/text/encoding.h"
#include "node/config/config_path.h"
#include "node/config/config_scan.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct judge {
    struct config *config;
    const struct config_scan *scan;
    const char *path;
    char *error;
    size_t error_size;
};

static __attribute__((format(printf, 3, 4))) enum status
judge_fail(struct judge *judge, uint32_t line, const char *format, ...)
{
    int used = snprintf(judge->error, judge->error_size, "%s:%u: ", judge->path, line);
    if (used >= 0 && (size_t)used < judge->error_size) {
        va_list arguments;
        va_start(arguments, format);
        (void)vsnprintf(judge->error + used, judge->error_size - (size_t)used, format, arguments);
        va_end(arguments);
    }
    return STATUS_INVALID;
}

/* The line of a key, or of the end of the file where its default stands. */
static uint32_t judge_line(const struct judge *judge, enum config_section section, uint32_t title,
                           const char *name)
{
    const struct config_item *item = config_scan_find(judge->scan, section, title, name);
    return item != NULL ? item->line : judge->scan->lines_count;
}

/* ---- the values --------------------------------------------------------------------------- */

static const char *value_string(const struct judge *judge, enum config_section section,
                                const char *name)
{
    return config_scan_value(judge->scan, section, 0, name).string;
}

static uint32_t value_number(const struct judge *judge, enum config_section section,
                             const char *name)
{
    return config_scan_value(judge->scan, section, 0, name).number;
}

static bool value_switch(const struct judge *judge, enum config_section section, const char *name)
{
    return value_number(judge, section, name) != 0;
}

static enum status cluster_read(struct judge *judge)
{
    const char *value = value_string(judge, SECTION_TOP, "cluster");
    const size_t size = strlen(value);
    if (size == 0 || size > CLUSTER_NAME_BYTES_MAX) {
        return judge_fail(judge, judge_line(judge, SECTION_TOP, 0, "cluster"),
                          "cluster = \"%.80s\": must have 1 to %d bytes", value,
                          CLUSTER_NAME_BYTES_MAX);
    }
    memcpy(judge->config->cluster, value, size + 1);
    return STATUS_OK;
}

/* ---- nodes -------------------------------------------------------------------------------- */

static enum status node_address(struct judge *judge, uint32_t title, const char *name,
                                char host[HOST_BYTES_MAX + 1], uint16_t *port)
{
    const char *value = config_scan_value(judge->scan, SECTION_NODE, title, name).string;
    if (!address_parse(text_of(value), host, port)) {
        return judge_fail(judge, judge_line(judge, SECTION_NODE, title, name),
                          "%s = \"%.80s\": must be \"host:port\", port 1 to 65535 without leading "
                          "zeros",
                          name, value);
    }
    return STATUS_OK;
}

static enum status node_read(struct judge *judge, uint32_t title, uint32_t line,
                             struct config_node *node)
{
    *node = (struct config_node){.id = title, .line = line};
    enum status status = node_address(judge, title, "peer", node->peer_host, &node->peer_port);
    if (status == STATUS_OK) {
        status = node_address(judge, title, "client", node->client_host, &node->client_port);
    }
    if (status == STATUS_OK) {
        bool given = config_scan_find(judge->scan, SECTION_NODE, title, "peer_listen") != NULL;
        status = node_address(judge, title, given ? "peer_listen" : "peer", node->peer_listen_host,
                              &node->peer_listen_port);
    }
    if (status == STATUS_OK) {
        bool given = config_scan_find(judge->scan, SECTION_NODE, title, "client_listen") != NULL;
        status = node_address(judge, title, given ? "client_listen" : "client",
                              node->client_listen_host, &node->client_listen_port);
    }
    return status;
}

static void nodes_insert(struct config *config, const struct config_node *node)
{
    assert(config->nodes_count < NODES_MAX);
    uint32_t at = config->nodes_count;
    while (at > 0 && config->nodes[at - 1].id > node->id) {
        config->nodes[at] = config->nodes[at - 1];
        at -= 1;
    }
    config->nodes[at] = *node;
    config->nodes_count += 1;
}

struct listener {
    const char *host;
    uint16_t port;
    uint32_t node;
    const char *key;
};

/* Two nodes with one address can only be a slip of the pen. */
static enum status nodes_check_distinct(struct judge *judge)
{
    const struct config *config = judge->config;
    struct listener listeners[2 * NODES_MAX] = {0};
    uint32_t count = 0;
    for (uint32_t i = 0; i < config->nodes_count; i++) {
        const struct config_node *node = &config->nodes[i];
        listeners[count] = (struct listener){node->peer_host, node->peer_port, node->id, "peer"};
        listeners[count + 1] =
            (struct listener){node->client_host, node->client_port, node->id, "client"};
        count += 2;
    }
    for (uint32_t i = 0; i < count; i++) {
        for (uint32_t k = 0; k < i; k++) {
            const struct listener *a = &listeners[i];
            const struct listener *b = &listeners[k];
            if (a->port == b->port && strcmp(a->host, b->host) == 0) {
                return judge_fail(judge, judge_line(judge, SECTION_NODE, a->node, a->key),
                                  "%s = \"%s:%u\": is also the %s address of node %u", a->key,
                                  a->host, (unsigned)a->port, b->key, b->node);
            }
        }
    }
    return STATUS_OK;
}

static enum status nodes_check_open(struct judge *judge)
{
    const struct config *config = judge->config;
    const bool anywhere = config->insecure_open || config->tls_clients;
    for (uint32_t i = 0; i < config->nodes_count && !anywhere; i++) {
        const struct config_node *node = &config->nodes[i];
        if (!address_is_loopback(node->client_listen_host)) {
            bool given =
                config_scan_find(judge->scan, SECTION_NODE, node->id, "client_listen") != NULL;
            const char *key = given ? "client_listen" : "client";
            return judge_fail(judge, judge_line(judge, SECTION_NODE, node->id, key),
                              "%s = \"%s:%u\": only loopback is allowed unless clients use TLS "
                              "(tls { clients = true }) or insecure_open = true, which lets anyone "
                              "who reaches this address pay until API keys are required",
                              key, node->client_listen_host, (unsigned)node->client_listen_port);
        }
    }
    return STATUS_OK;
}

static enum status nodes_read(struct judge *judge, uint32_t node_id)
{
    struct config *config = judge->config;
    const struct config_scan *scan = judge->scan;
    for (uint32_t i = 0; i < scan->places_count; i++) {
        const struct config_place *place = &scan->places[i];
        if (place->section != SECTION_NODE) {
            continue;
        }
        if (config->nodes_count == NODES_MAX) {
            return judge_fail(judge, place->line, "node %u: more than %d nodes", place->title,
                              NODES_MAX);
        }
        struct config_node node;
        enum status status = node_read(judge, place->title, place->line, &node);
        if (status != STATUS_OK) {
            return status;
        }
        nodes_insert(config, &node);
    }
    if (config->nodes_count != 1 && config->nodes_count != 3 && config->nodes_count != 5) {
        return judge_fail(judge, scan->lines_count,
                          "%u nodes: a cluster must have 3 or 5 (1 for development)",
                          config->nodes_count);
    }
    config->self = NODES_MAX;
    for (uint32_t i = 0; i < config->nodes_count; i++) {
        if (config->nodes[i].id == node_id) {
            config->self = i;
        }
    }
    if (config->self == NODES_MAX) {
        return judge_fail(judge, scan->lines_count, "there is no node %u", node_id);
    }
    return nodes_check_distinct(judge);
}

/* ---- paths -------------------------------------------------------------------------------- */

static enum status path_read(struct judge *judge, enum config_section section, const char *name,
                             char out[PATH_BYTES_MAX])
{
    const char *value = value_string(judge, section, name);
    const struct config *config = judge->config;
    if (value[0] == '~') {
        return judge_fail(judge, judge_line(judge, section, 0, name),
                          "%s = \"%.80s\": ~ is not expanded here: write the full path", name,
                          value);
    }
    if (value[0] == '\0' ||
        !config_path_expand(judge->path, value, config->nodes[config->self].id, out)) {
        return judge_fail(judge, judge_line(judge, section, 0, name),
                          "%s = \"%.80s\": must be a path shorter than %d bytes, with no braces "
                          "but {id}",
                          name, value, PATH_BYTES_MAX);
    }
    return STATUS_OK;
}

/* ---- sections ----------------------------------------------------------------------------- */

/* The place of a value among the words that a key may have. */
static enum status word_read(struct judge *judge, const char *name, const char *const *words,
                             uint32_t count, uint32_t *place)
{
    const char *value = value_string(judge, SECTION_TOP, name);
    char all[64] = "";
    for (uint32_t i = 0; i < count; i++) {
        if (strcmp(value, words[i]) == 0) {
            *place = i;
            return STATUS_OK;
        }
        const size_t used = strlen(all);
        (void)snprintf(all + used, sizeof(all) - used, "%s%s",
                       i == 0           ? ""
                       : i + 1 == count ? " or "
                                        : ", ",
                       words[i]);
    }
    return judge_fail(judge, judge_line(judge, SECTION_TOP, 0, name), "%s = \"%.80s\": must be %s",
                      name, value, all);
}

static enum status log_read(struct judge *judge)
{
    static const char *const levels[] = {"debug", "info", "warn", "error"};
    static const char *const formats[] = {"text", "json"};
    uint32_t level = 0;
    uint32_t format = 0;
    enum status status = word_read(judge, "log", levels, ARRAY_COUNT(levels), &level);
    if (status == STATUS_OK) {
        status = word_read(judge, "log_format", formats, ARRAY_COUNT(formats), &format);
    }
    judge->config->log = (enum log_level)level;
    judge->config->log_format = (enum log_format)format;
    judge->config->log_requests = value_number(judge, SECTION_TOP, "log_requests");
    return status;
}

bool config_origin_valid(const char *origin)
{
    size_t scheme = 0;
    if (strncmp(origin, "http://", 7) == 0) {
        scheme = 7;
    } else if (strncmp(origin, "https://", 8) == 0) {
        scheme = 8;
    }
    size_t size = strlen(origin);
    return scheme > 0 && size > scheme && size <= ORIGIN_BYTES_MAX &&
           strpbrk(origin + scheme, "/?# *@,") == NULL;
}

static enum status origins_read(struct judge *judge)
{
    struct config *config = judge->config;
    const uint32_t line = judge_line(judge, SECTION_TOP, 0, "origins");
    const uint32_t count = value_number(judge, SECTION_TOP, "origins");
    if (count > ORIGINS_MAX) {
        return judge_fail(judge, line, "origins: %u entries, at most %d are allowed", count,
                          ORIGINS_MAX);
    }
    const char *origin = value_string(judge, SECTION_TOP, "origins");
    for (uint32_t i = 0; i < count; i++, origin += strlen(origin) + 1) {
        if (!config_origin_valid(origin)) {
            return judge_fail(judge, line,
                              "origins: \"%.80s\" must be like \"https://shop.example\"", origin);
        }
        memcpy(config->origin_texts[i], origin, strlen(origin) + 1);
        config->origins[i] = config->origin_texts[i];
    }
    config->origins_count = count;
    return STATUS_OK;
}

static enum status admin_read(struct judge *judge)
{
    struct config *config = judge->config;
    const char *value = value_string(judge, SECTION_TOP, "admin");
    config->has_admin = config_scan_find(judge->scan, SECTION_TOP, 0, "admin") != NULL;
    if (config->has_admin && !digest_parse(text_of(value), &config->admin)) {
        /* What stands there may be the key itself: it must not reach the log. */
        return judge_fail(judge, judge_line(judge, SECTION_TOP, 0, "admin"),
                          "admin: must be the SHA-256 of an API key, 64 hexadecimal digits");
    }
    return STATUS_OK;
}

static enum status top_read(struct judge *judge)
{
    struct config *config = judge->config;
    enum status status = cluster_read(judge);
    if (status == STATUS_OK) {
        status = log_read(judge);
    }
    if (status == STATUS_OK) {
        status = origins_read(judge);
    }
    if (status == STATUS_OK) {
        status = admin_read(judge);
    }
    config->map_bytes = (uint64_t)value_number(judge, SECTION_TOP, "map_mb") * MEBIBYTE;
    config->cached_accounts = (uint32_t)value_number(judge, SECTION_TOP, "cached_accounts");
    config->disk_reserve_bytes =
        (uint64_t)value_number(judge, SECTION_TOP, "disk_reserve_mb") * MEBIBYTE;
    config->workers = value_number(judge, SECTION_TOP, "workers");
    config->session_requests_max = value_number(judge, SECTION_TOP, "session_requests");
    config->request_timeout_ms = value_number(judge, SECTION_TOP, "request_timeout_ms");
    config->confirm_results = value_switch(judge, SECTION_TOP, "confirm_results");
    config->insecure_open = value_switch(judge, SECTION_TOP, "insecure_open");
    return status;
}

static enum status tls_read_paths(struct judge *judge)
{
    struct config *config = judge->config;
    bool given = false;
    for (uint32_t i = 0; i < judge->scan->places_count; i++) {
        given = given || judge->scan->places[i].section == SECTION_TLS;
    }
    if (!given) {
        return judge_fail(
            judge, judge->scan->lines_count,
            "tls: the section is missing (nodes authenticate each other with certificates)");
    }
    enum status status = path_read(judge, SECTION_TLS, "ca", config->tls_ca);
    if (status == STATUS_OK) {
        status = path_read(judge, SECTION_TLS, "cert", config->tls_cert);
    }
    if (status == STATUS_OK) {
        status = path_read(judge, SECTION_TLS, "key", config->tls_key);
    }
    config->tls_clients = value_switch(judge, SECTION_TLS, "clients");
    return status;
}

static enum status raft_read(struct judge *judge)
{
    struct config *config = judge->config;
    config->heartbeat_ms = value_number(judge, SECTION_RAFT, "heartbeat_ms");
    config->election_timeout_ms = value_number(judge, SECTION_RAFT, "election_timeout_ms");
    config->snapshot_bytes = (uint64_t)value_number(judge, SECTION_RAFT, "snapshot_mb") * MEBIBYTE;
    config->peer_wait_seconds = value_number(judge, SECTION_RAFT, "peer_wait_seconds");
    config->snapshot_seconds = value_number(judge, SECTION_RAFT, "snapshot_seconds");
    config->snapshot_trailing = value_number(judge, SECTION_RAFT, "snapshot_trailing");
    config->copy_hold_bytes =
        (uint64_t)value_number(judge, SECTION_RAFT, "copy_hold_mb") * MEBIBYTE;
    if (config->election_timeout_ms < RAFT_HEARTBEATS_PER_TIMEOUT_MIN * config->heartbeat_ms) {
        return judge_fail(judge, judge_line(judge, SECTION_RAFT, 0, "election_timeout_ms"),
                          "election_timeout_ms = %u: must be at least %d times heartbeat_ms = %u",
                          config->election_timeout_ms, RAFT_HEARTBEATS_PER_TIMEOUT_MIN,
                          config->heartbeat_ms);
    }
    return STATUS_OK;
}

static enum status preferred_read(struct judge *judge)
{
    struct config *config = judge->config;
    config->preferred_leader = value_number(judge, SECTION_TOP, "preferred_leader");
    const bool is_valid =
        config->preferred_leader == 0 || config_node(config, config->preferred_leader) != NULL;
    return is_valid ? STATUS_OK
                    : judge_fail(judge, judge_line(judge, SECTION_TOP, 0, "preferred_leader"),
                                 "preferred_leader = %u: the file has no such node",
                                 config->preferred_leader);
}

static enum status config_judge(struct judge *judge, uint32_t node_id)
{
    enum status status = top_read(judge);
    if (status == STATUS_OK) {
        status = nodes_read(judge, node_id);
    }
    if (status == STATUS_OK) {
        status = path_read(judge, SECTION_TOP, "data", judge->config->data);
    }
    if (status == STATUS_OK) {
        status = tls_read_paths(judge);
    }
    if (status == STATUS_OK) {
        status = nodes_check_open(judge);
    }
    if (status == STATUS_OK) {
        status = raft_read(judge);
    }
    return status == STATUS_OK ? preferred_read(judge) : status;
}

enum status config_parse(struct config *config, struct text text, const char *path,
                         uint32_t node_id, char *error, size_t error_size)
{
    assert(path != NULL);
    assert(error_size > 0);
    struct config_scan scan;
    enum status status = config_scan(&scan, text, path, error, error_size);
    if (status != STATUS_OK) {
        return status;
    }
    *config = (struct config){.path = path};
    struct judge judge = {config, &scan, path, error, error_size};
    return config_judge(&judge, node_id);
}

enum status config_load(struct config *config, const char *path, uint32_t node_id, char *error,
                        size_t error_size)
{
    assert(path != NULL);
    assert(error_size > 0);
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        (void)snprintf(error, error_size, "%s: %s", path, strerror(errno));
        return STATUS_IO;
    }
    enum status status = STATUS_NO_MEMORY;
    char *bytes = malloc(CONFIG_BYTES_MAX + 1);
    if (bytes == NULL) {
        (void)snprintf(error, error_size, "%s: out of memory", path);
        goto close;
    }
    size_t size = fread(bytes, 1, CONFIG_BYTES_MAX + 1, file);
    if (ferror(file) != 0) {
        (void)snprintf(error, error_size, "%s: %s", path, strerror(errno));
        status = STATUS_IO;
        goto close;
    }
    struct text text = {bytes, size};
    struct buffer decoded;
    buffer_init(&decoded, 2 * (size_t)CONFIG_BYTES_MAX);
    /* Of a larger file only the start was read, and config_parse rejects it. */
    const char *fault = size <= CONFIG_BYTES_MAX ? encoding_decode(&text, &decoded) : NULL;
    if (fault != NULL) {
        (void)snprintf(error, error_size, "%s: the file %s", path, fault);
    }
    status = fault != NULL ? STATUS_INVALID
                           : config_parse(config, text, path, node_id, error, error_size);
    buffer_deinit(&decoded);
close:
    free(bytes);
    (void)fclose(file);
    return status;
}

const struct config_node *config_self(const struct config *config)
{
    assert(config->self < config->nodes_count);
    return &config->nodes[config->self];
}

const struct config_node *config_node(const struct config *config, uint32_t id)
{
    for (uint32_t i = 0; i < config->nodes_count; i++) {
        if (config->nodes[i].id == id) {
            return &config->nodes[i];
        }
    }
    return NULL;
}
