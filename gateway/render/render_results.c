/* Generates the JSON writers of gateway/methods/results.def, and defines what its rows call. */
#include "gateway/render/render_parts.h"

#include "base/net/tls.h"
#include "gateway/methods/field_json.h"
#include "ledger/model/level.h"

#include <stdio.h>
#include <string.h>

enum { COUNTER_NAME_BYTES = 64, NS_PER_MS = 1000000, NS_PER_SECOND = 1000000000 };

/* ---- kinds of values, in addition to those of json.h ---------------------------------------- */

static void json_field_null(struct json_writer *writer, const char *key)
{
    json_key(writer, key);
    json_null(writer);
}

static void json_field_metadata(struct json_writer *writer, const char *key, struct text json)
{
    json_key(writer, key);
    json_raw_line(writer, json);
}

static void json_field_may(struct json_writer *writer, const char *key, uint16_t may)
{
    json_key(writer, key);
    choices_json_write(writer, may_names, may);
}

static void json_field_digest(struct json_writer *writer, const char *key,
                              const struct digest *digest)
{
    char text[DIGEST_HEX_BYTES];
    digest_format(digest, text);
    json_field_string(writer, key, text);
}

/* `value` is in two's complement. */
static void json_field_i192(struct json_writer *writer, const char *key, struct u192 value)
{
    const bool negative = value.words[2] >> 63 != 0;
    const struct u192 inverse = {.words = {~value.words[0], ~value.words[1], ~value.words[2]}};
    char text[1 + U192_TEXT_BYTES] = "-";
    (void)u192_format(negative ? u192_plus(inverse, 1) : value, text + (negative ? 1 : 0));
    json_field_string(writer, key, text);
}

static void json_field_overdraft(struct json_writer *writer, const char *key,
                                 const struct account_shown *account)
{
    if (account->overdraft_kind == OVERDRAFT_UNLIMITED) {
        json_field_string(writer, key, "unlimited");
    } else {
        json_field_u128(writer, key, account->overdraft_limit);
    }
}

/* Writes null for a time that never comes. */
static void json_field_end_time(struct json_writer *writer, const char *key, int64_t time_ns)
{
    if (time_ns < 0 || time_ns > TIME_NS_MAX) {
        json_field_null(writer, key);
    } else {
        json_field_time(writer, key, time_ns);
    }
}

/* Also writes null for 0, which means that the time is not known. */
static void json_field_known_time(struct json_writer *writer, const char *key, int64_t time_ns)
{
    json_field_end_time(writer, key, time_ns == 0 ? -1 : time_ns);
}

static void json_field_unix_time(struct json_writer *writer, const char *key, uint64_t seconds)
{
    json_field_known_time(writer, key, (int64_t)seconds * NS_PER_SECOND);
}

static void json_field_milliseconds(struct json_writer *writer, const char *key, int64_t span_ns)
{
    json_field_signed(writer, key, span_ns / NS_PER_MS);
}

static void json_field_voters(struct json_writer *writer, const char *key,
                              const struct cluster_status *status)
{
    json_key(writer, key);
    json_array_open(writer);
    for (uint32_t i = 0; i < status->nodes_count; i++) {
        if (status->nodes[i].votes) {
            json_unsigned(writer, status->nodes[i].id);
        }
    }
    json_array_close(writer);
}

/* ---- computed values ------------------------------------------------------------------------ */

/* JavaScript reads integers as doubles, which hold 53 bits: 104 days of nanoseconds. */
static int64_t clamp_for_javascript(int64_t value)
{
    const int64_t max = (INT64_C(1) << 53) - 1;
    return value > max ? max : value < -max ? -max : value;
}

static uint64_t mandates_listed(const struct access_shown *access)
{
    return access->mandates_count < LIST_ITEMS_MAX ? access->mandates_count : LIST_ITEMS_MAX;
}

static const struct cluster_node *responding_node(const struct cluster_status *status)
{
    static const struct cluster_node unknown;
    for (uint32_t i = 0; i < status->nodes_count; i++) {
        if (status->nodes[i].id == status->node) {
            return &status->nodes[i];
        }
    }
    return &unknown;
}

/* The node with the newest complete backup, or NULL. An absent node counts as it last reported. */
static const struct cluster_node *backup_node(const struct cluster_status *status)
{
    const struct cluster_node *newest = NULL;
    uint64_t newest_s = 0;
    for (uint32_t i = 0; i < status->nodes_count; i++) {
        const uint64_t time_s = status->nodes[i].counters[METRIC_BACKUP_TIME];
        if (time_s > newest_s && time_s <= TIME_NS_MAX / NS_PER_SECOND) {
            newest = &status->nodes[i];
            newest_s = time_s;
        }
    }
    return newest;
}

/* The node with a failed check of its backup, or else with the newest check, or NULL. */
static const struct cluster_node *backup_check_node(const struct cluster_status *status)
{
    const struct cluster_node *newest = NULL;
    uint64_t newest_s = 0;
    for (uint32_t i = 0; i < status->nodes_count; i++) {
        const struct cluster_node *node = &status->nodes[i];
        const uint64_t time_s = node->counters[METRIC_BACKUP_CHECK_TIME];
        if (time_s == 0 || time_s > TIME_NS_MAX / NS_PER_SECOND) {
            continue;
        }
        if (node->counters[METRIC_BACKUP_CHECK_STATUS] != 0) {
            return node;
        }
        if (time_s > newest_s) {
            newest = node;
            newest_s = time_s;
        }
    }
    return newest;
}

/* 0 if the node has copied no backup off site. */
static uint64_t off_site_s(const struct cluster_node *node)
{
    const uint64_t time_s = node->counters[METRIC_OFF_SITE_TIME];
    return time_s <= TIME_NS_MAX / NS_PER_SECOND ? time_s : 0;
}

/* The node with the newest off-site copy, or else one that should have a copy, or NULL. */
static const struct cluster_node *off_site_node(const struct cluster_status *status)
{
    const struct cluster_node *newest = NULL;
    for (uint32_t i = 0; i < status->nodes_count; i++) {
        const struct cluster_node *node = &status->nodes[i];
        if (node->counters[METRIC_OFF_SITE_CONFIGURED] != 0 &&
            (newest == NULL || off_site_s(node) > off_site_s(newest))) {
            newest = node;
        }
    }
    return newest;
}

static uint64_t seconds_since(uint64_t time_s, int64_t wall_ns)
{
    const uint64_t now_s = (uint64_t)(wall_ns / NS_PER_SECOND);
    return now_s > time_s ? now_s - time_s : 0;
}

/* "payledger_io_errors_total" -> "io_errors": the name without what only Prometheus needs. */
static void counter_name(enum metric metric, char name[COUNTER_NAME_BYTES])
{
    static const char prefix[] = "payledger_";
    static const char suffix[] = "_total";
    const char *full = metric_name(metric);
    if (strncmp(full, prefix, sizeof prefix - 1) == 0) {
        full += sizeof prefix - 1;
    }
    (void)snprintf(name, COUNTER_NAME_BYTES, "%s", full);
    size_t size = strlen(name);
    size_t suffix_size = sizeof suffix - 1;
    if (size > suffix_size && strcmp(name + size - suffix_size, suffix) == 0) {
        name[size - suffix_size] = '\0';
    }
}

/* A node of an earlier version reports fewer counters, and the others are omitted. */
static void counters_json(struct json_writer *writer, const struct cluster_node *node)
{
    for (uint32_t i = 0; i < node->counters_count; i++) {
        if (metric_is_counter((enum metric)i)) {
            char name[COUNTER_NAME_BYTES];
            counter_name((enum metric)i, name);
            json_field_unsigned(writer, name, node->counters[i]);
        }
    }
}

/* The members of an error's data that describe the mandate or rule that refused the payment. */
static void limit_json(struct json_writer *writer, const struct outcome *outcome)
{
    json_field_text(writer, outcome->limit.kind == LIMIT_MANDATE ? "mandate" : "rule",
                    outcome->subject);
    if (outcome->code == CODE_LIMIT_EXCEEDED && outcome->needed != 0) {
        json_field_text(writer, "currency", outcome->currency);
        json_field_i128(writer, "available", outcome->available);
        json_field_u128(writer, "needed", outcome->needed);
    }
    if (outcome->code == CODE_LIMIT_EXCEEDED) {
        json_field_end_time(writer, "resets_at",
                            period_resets_ns(outcome->limit.per, outcome->time_ns));
    }
}

/* ---- the forms of a row's value ------------------------------------------------------------- */

/* Each writes the member whose name is `key`. The element of an array may use the index `i`. */
#define AS(kind, value)               json_field_##kind(writer, key, value)
#define NULL_IF(is_null, kind, value) ((is_null) ? json_field_null(writer, key) : AS(kind, value))
#define BRACED(write, ...)                                                                         \
    (json_object_open(writer), write(writer, __VA_ARGS__), json_object_close(writer))
#define NESTED(...)         (json_key(writer, key), BRACED(__VA_ARGS__))
#define TEXTS(count, text)  ARRAY(count, json_text(writer, text))
#define OBJECTS(count, ...) ARRAY(count, BRACED(__VA_ARGS__))
#define ARRAY(count, element)                                                                      \
    json_key(writer, key);                                                                         \
    json_array_open(writer);                                                                       \
    for (uint32_t i = 0; i < (count); i++) {                                                       \
        (element);                                                                                 \
    }                                                                                              \
    json_array_close(writer)

/* ---- the writers ---------------------------------------------------------------------------- */

/* clang-format off */
#define OBJECT(schema, write, ...) void write(struct json_writer *writer, __VA_ARGS__) {
#define FIELD(name, value, ...) { const char *const key = name; value; }
#define FIELD_IF(name, condition, value, ...) if (condition) FIELD(name, value, )
#define SCHEMA_ONLY(...)
#define WRITE_IF(condition, call) if (condition) { call; }
#define END }
/* clang-format on */
#include "gateway/methods/results.def"
