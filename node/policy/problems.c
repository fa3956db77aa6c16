/*
 * The table of problems: what is measured, from where on it is a notice or an error, the sentence,
 * and where to read on.
 */
#include "node/policy/problems_summary.h"

#include "base/check.h"
#include "base/net/tls.h"
#include "base/system/log.h"
#include "node/config/expiry.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char *const PART = "problem";

#define NEVER INT64_MAX

/* ---- what is measured ----------------------------------------------------------------------
 * Each gives a number on the scale of its row's thresholds, and the sentence for it. */

static int64_t payments_stopped(const struct seen *seen, const struct cluster_node *node,
                                char *text)
{
    (void)node;
    append(text, PROBLEM_TEXT_BYTES, "%s", seen->status->summary);
    char *stop = NULL; /* a longer summary is cut after a whole sentence */
    for (char *at = strstr(text, ". "); at != NULL; at = strstr(at + 1, ". ")) {
        stop = at;
    }
    if (stop != NULL && strlen(seen->status->summary) >= PROBLEM_TEXT_BYTES) {
        stop[1] = '\0';
    }
    return seen->status->payments_accepted ? 0 : 1;
}

static int64_t no_spare(const struct seen *seen, const struct cluster_node *node, char *text)
{
    (void)node;
    const struct cluster_status *status = seen->status;
    append(text, PROBLEM_TEXT_BYTES, "%s", status->summary);
    return status->payments_accepted && status->members > 1 && status->spare == 0 ? 1 : 0;
}

static int64_t node_silent(const struct seen *seen, const struct cluster_node *node, char *text)
{
    append(text, PROBLEM_TEXT_BYTES, "node %u has been unreachable since ", node->id);
    moment_append(text, PROBLEM_TEXT_BYTES, seen, seen->now->wall_ns - (int64_t)node->silent_ns);
    return node->reachable ? 0 : (int64_t)node->silent_ns / NS_PER_SECOND;
}

static int64_t node_behind(const struct seen *seen, const struct cluster_node *node, char *text)
{
    (void)seen;
    append(text, PROBLEM_TEXT_BYTES, "node %u is %u s behind the leader", node->id, node->behind_s);
    return node->behind_s;
}

/* The reserve, in thousandths of what is free. */
static int64_t disk_low(const struct seen *seen, const struct cluster_node *node, char *text)
{
    const uint64_t free = node->counters[METRIC_DISK_FREE];
    const uint64_t reserve = seen->now->disk_reserve_bytes;
    if (node->counters[METRIC_LEDGER_MAP_BYTES] == 0 || free / 1000 >= reserve) {
        return 0; /* not told yet, or plenty */
    }
    append(text, PROBLEM_TEXT_BYTES,
           "node %u has %" PRIu64 " MB of disk space left, and its reserve is %" PRIu64
           " MB: free disk space",
           node->id, free >> 20, reserve >> 20);
    return free == 0 ? 1000 : (int64_t)(reserve / (free / 1000 + 1));
}

/* A repair, a state transfer and a conversion build a second ledger, which can be a bit larger. */
enum { REPAIR_MARGIN_BYTES = 128 * 1024 * 1024 };

static int64_t no_repair_room(const struct seen *seen, const struct cluster_node *node, char *text)
{
    (void)seen;
    const uint64_t free = node->counters[METRIC_DISK_FREE];
    const uint64_t bytes = node->counters[METRIC_LEDGER_BYTES];
    const uint64_t margin = bytes / 2 < REPAIR_MARGIN_BYTES ? bytes / 2 : REPAIR_MARGIN_BYTES;
    const uint64_t needed = bytes + bytes / 16 + margin;
    append(text, PROBLEM_TEXT_BYTES,
           "node %u has %" PRIu64 " MB of disk space left, but a repair needs %" PRIu64
           " MB for a second ledger: enlarge the disk",
           node->id, free >> 20, (needed >> 20) + 1);
    return node->counters[METRIC_LEDGER_MAP_BYTES] != 0 && free < needed ? 1 : 0;
}

static int64_t percent(uint64_t part, uint64_t whole)
{
    return whole < 100 ? 0 : (int64_t)(part / (whole / 100));
}

static int64_t map_low(const struct seen *seen, const struct cluster_node *node, char *text)
{
    (void)seen;
    const uint64_t bytes = node->counters[METRIC_LEDGER_BYTES];
    const uint64_t map = node->counters[METRIC_LEDGER_MAP_BYTES];
    const int64_t used = percent(bytes, map);
    const uint64_t later = bytes + MAP_WARN_WEEKS * node->counters[METRIC_LEDGER_GROWTH];
    const bool soon = used < MAP_LOW_PERCENT && later > map - problems_map_reserve(map);
    append(text, PROBLEM_TEXT_BYTES,
           "node %u's ledger fills %" PRId64 " %% of map_mb%s: " MAP_REMEDY, node->id, used,
           soon ? ", and at its present growth the rest within 4 weeks" : "");
    return soon ? MAP_LOW_PERCENT : used;
}

static int64_t index_large(const struct seen *seen, const struct cluster_node *node, char *text)
{
    (void)seen;
    const int64_t used =
        percent(node->counters[METRIC_INDEX_BYTES], node->counters[METRIC_MEMORY_LIMIT]);
    append(text, PROBLEM_TEXT_BYTES,
           "node %u's indexes need %" PRId64 " %% of its memory: add memory", node->id, used);
    return used;
}

static int64_t memory_high(const struct seen *seen, const struct cluster_node *node, char *text)
{
    (void)seen;
    const int64_t used =
        percent(metrics_memory_bytes(node->counters), node->counters[METRIC_MEMORY_LIMIT]);
    append(text, PROBLEM_TEXT_BYTES, "node %u uses %" PRId64 " %% of its memory limit", node->id,
           used);
    return used;
}

static int64_t descriptors_low(const struct seen *seen, const struct cluster_node *node, char *text)
{
    (void)seen;
    const int64_t used = percent(node->counters[METRIC_OPEN_FDS], node->counters[METRIC_MAX_FDS]);
    append(text, PROBLEM_TEXT_BYTES, "node %u uses %" PRId64 " %% of its open file limit", node->id,
           used);
    return used;
}

static int64_t clock_off(const struct seen *seen, const struct cluster_node *node, char *text)
{
    char span[SPAN_TEXT_BYTES];
    (void)seen;
    span_format(node->clock_offset_ns, span);
    append(text, PROBLEM_TEXT_BYTES, "node %u's clock is %s %s the ledger's", node->id, span,
           node->clock_offset_ns > 0 ? "ahead of" : "behind");
    return llabs(node->clock_offset_ns / NS_PER_MS);
}

static int64_t certificate_ends(const struct seen *seen, const struct cluster_node *node,
                                char *text)
{
    const int64_t own_s = (int64_t)node->counters[METRIC_CERTIFICATE_END_NODE];
    const int64_t ca_s = (int64_t)node->counters[METRIC_CERTIFICATE_END_CA];
    const struct tls_validity due = {(int64_t)node->counters[METRIC_CERTIFICATE_DUE_END],
                                     (int64_t)node->counters[METRIC_CERTIFICATE_DUE_LIFETIME]};
    const bool is_ca = due.end_s == ca_s || due.end_s != own_s;
    const int64_t now_s = seen->now->wall_ns / NS_PER_SECOND;
    const int64_t past_s = now_s - due.end_s;
    if (own_s == 0) {
        return -NEVER;
    }
    char span[SPAN_TEXT_BYTES];
    span_format(llabs(past_s) * NS_PER_SECOND, span);
    append(text, PROBLEM_TEXT_BYTES, "node %u's %scertificate %s %s%s%s", node->id,
           is_ca ? "CA's " : "", past_s < 0 ? "expires in" : "expired", span,
           past_s < 0 ? "" : " ago",
           is_ca ? ": replace the CA, because pki renew does not extend it" : "");
    return expiry_state(due, now_s);
}

static int64_t digest_differs(const struct seen *seen, const struct cluster_node *node, char *text)
{
    if (node->has_other_history) {
        append(text, PROBLEM_TEXT_BYTES,
               "node %u has another history than node %u: keep both data directories", node->id,
               seen->status->node);
        return 1;
    }
    append(text, PROBLEM_TEXT_BYTES,
           "node %u's ledger differs from another's: it has seq %" PRIu64 " at index %" PRIu64,
           node->id, node->seq, node->index);
    return problems_ledger_differs(seen->status, node) ? 1 : 0;
}

static int64_t wrong_result(const struct seen *seen, const struct cluster_node *node, char *text)
{
    (void)node;
    int64_t last_s = 0;
    for (uint32_t i = 0; i < seen->status->nodes_count; i++) {
        const int64_t time_s = (int64_t)seen->status->nodes[i].counters[METRIC_WRONG_RESULT_TIME];
        last_s = time_s > last_s && time_s < INT64_MAX / NS_PER_SECOND ? time_s : last_s;
    }
    append(text, PROBLEM_TEXT_BYTES, "a quorum overruled the leader at ");
    moment_append(text, PROBLEM_TEXT_BYTES, seen, last_s * NS_PER_SECOND);
    append(text, PROBLEM_TEXT_BYTES, ": %s; the logs have the ids",
           seen->now->confirms ? "check that node's disk and memory"
                               : "responses may have been wrong");
    return last_s != 0 && seen->now->wall_ns / NS_PER_SECOND - last_s < WRONG_RESULT_S ? 1 : 0;
}

static int64_t runs_twice(const struct seen *seen, const struct cluster_node *node, char *text)
{
    (void)seen;
    append(text, PROBLEM_TEXT_BYTES,
           "node %u runs in two places with the same identity: stop the one whose data is the copy",
           node->id);
    return node->runs_twice ? 1 : 0;
}

static int64_t vote_withheld(const struct seen *seen, const struct cluster_node *node, char *text)
{
    return problems_vote_wait(seen->status, node, text) ? 1 : 0;
}

static int64_t no_agreement(const struct seen *seen, const struct cluster_node *node, char *text)
{
    return problems_agreement_wait(seen->status, node, text) ? 1 : 0;
}

static int64_t link_faulty(const struct seen *seen, const struct cluster_node *node, char *text)
{
    return problems_link_fault(seen->status, node, text) ? 1 : 0;
}

static int64_t settings_differ(const struct seen *seen, const struct cluster_node *node, char *text)
{
    return problems_settings_differ(seen->status, node, text) ? 1 : 0;
}

static int64_t backup_vanished(const struct seen *seen, const struct cluster_node *node, char *text)
{
    (void)seen;
    append(text, PROBLEM_TEXT_BYTES,
           "a backup of node %u has vanished, and the node's log names the directory: check that "
           "its volume is mounted",
           node->id);
    return node->counters[METRIC_BACKUPS_VANISHED] > 0 ? 1 : 0;
}

static int64_t not_closed(const struct seen *seen, const struct cluster_node *node, char *text)
{
    (void)node;
    append(text, PROBLEM_TEXT_BYTES,
           "users exist, but clients without an API key still have full access: run payledger "
           "access close");
    return seen->now->has_users && !seen->status->closed ? 1 : 0;
}

static int64_t expiry_refused(const struct seen *seen, const struct cluster_node *node, char *text)
{
    (void)node;
    append(text, PROBLEM_TEXT_BYTES, "%s", seen->now->stranded);
    return text[0] != '\0' ? 1 : 0;
}

static int64_t client_limited(const struct seen *seen, const struct cluster_node *node, char *text)
{
    (void)seen;
    append(text, PROBLEM_TEXT_BYTES, "%s", node->shortage);
    return node->shortage[0] != '\0' ? 1 : 0;
}

/* A node that waits for its disk may be silent for that reason. */
static int64_t disk_slow(const struct seen *seen, const struct cluster_node *node, char *text)
{
    (void)seen;
    const uint64_t time_us = node->counters[METRIC_LOG_FLUSH_TIME];
    append(text, PROBLEM_TEXT_BYTES,
           "node %u's disk takes %" PRIu64
           " ms to flush the log: check the disk and what else uses it",
           node->id, time_us / 1000);
    return node->silent_ns / 1000 < 2 * time_us || node->reachable ? (int64_t)time_us : 0;
}

/* The metric has the same value for a certificate that stops only a reload. */
static int64_t config_invalid(const struct seen *seen, const struct cluster_node *node, char *text)
{
    (void)seen;
    append(text, PROBLEM_TEXT_BYTES, "node %u %s: see its log, and fix the file before any restart",
           node->id,
           node->counters[METRIC_KEY_MISMATCH] != 0
               ? "could not start again, because " TLS_KEY_MISMATCH
               : "has an invalid cluster.conf or TLS file, which can stop a reload or a start");
    return node->counters[METRIC_CONFIG_STATE] == CONFIG_INVALID ? 1 : 0;
}

static int64_t config_unused(const struct seen *seen, const struct cluster_node *node, char *text)
{
    (void)seen;
    const uint64_t state = node->counters[METRIC_CONFIG_STATE];
    append(text, PROBLEM_TEXT_BYTES,
           "node %u's cluster.conf or TLS files have changes that are not in effect: %s the node",
           node->id, state == CONFIG_NEEDS_RESTART ? "restart" : "reload");
    return state == CONFIG_NEEDS_RELOAD || state == CONFIG_NEEDS_RESTART ? 1 : 0;
}

static int64_t admin_line(const struct seen *seen, const struct cluster_node *node, char *text)
{
    (void)seen;
    append(text, PROBLEM_TEXT_BYTES,
           "node %u accepts an emergency key that cannot be revoked: remove the admin line from "
           "its cluster.conf, and reload it",
           node->id);
    return node->counters[METRIC_ADMIN_LINE] > 0 ? 1 : 0;
}

static int64_t backup_bad(const struct seen *seen, const struct cluster_node *node, char *text)
{
    (void)seen;
    const uint64_t status = node->counters[METRIC_BACKUP_CHECK_STATUS];
    if (status != 0 && node->counters[METRIC_BACKUP_CHECK_NO_SPACE] != 0) {
        append(text, PROBLEM_TEXT_BYTES,
               "node %u's backup has intact files, but too little free space for a full check: "
               "enlarge its volume, and check it again",
               node->id);
        return 1;
    }
    append(text, PROBLEM_TEXT_BYTES,
           "the last check of node %u's backup failed with status %" PRIu64
           ", and the node's log names the directory: %s",
           node->id, status,
           status == EXIT_DISK ? "check it again to see the system's error"
                               : "repair it, and check it again");
    return status != 0 ? 1 : 0;
}

static int64_t backup_same_disk(const struct seen *seen, const struct cluster_node *node,
                                char *text)
{
    const uint64_t newest_s = node->counters[METRIC_BACKUP_TIME];
    append(text, PROBLEM_TEXT_BYTES,
           "node %u's backup is on the disk of its data, in memory or on overlayfs, and would be "
           "lost with it: back up to another disk",
           node->id);
    for (uint32_t i = 0; i < seen->status->nodes_count; i++) {
        const struct cluster_node *other = &seen->status->nodes[i];
        if (other->counters[METRIC_BACKUP_APART_TIME] + BACKUP_APART_S >= newest_s) {
            return 0;
        }
    }
    return 1;
}

/* A node also preserves a ledger whose payments the cluster has. Only `missing` can tell. */
static int64_t ledger_preserved(const struct seen *seen, const struct cluster_node *node,
                                char *text)
{
    (void)seen;
    append(text, PROBLEM_TEXT_BYTES,
           "node %u's ledger.kept-* may hold payments that the cluster lacks: recover them with "
           "`payledgerd missing`, then move the directory away",
           node->id);
    return node->counters[METRIC_PRESERVED_LEDGERS] > 0 ? 1 : 0;
}

/* ---- the table ----------------------------------------------------------------------------- */

#define HELP_OUTAGE   "docs/operations/recovery.md#choose-a-runbook"
#define HELP_PROBLEMS "docs/operations/troubleshooting.md#health-problems"
#define HELP_OUTVOTED "docs/reference/recovery.md#a-node-was-outvoted"
#define HELP_CLOCKS   "docs/operations/deploy.md#clocks"
#define HELP_TIED     "docs/reference/recovery.md#tied-ledgers"
#define HELP_VANISHED "docs/operations/backup.md#vanished-backups"
#define HELP_VERIFY   "docs/operations/backup.md#verify-a-backup"
#define HELP_BACKUP   "docs/operations/backup.md#back-up"
#define HELP_CONFIG   "docs/operations/deploy.md#change-the-configuration"
#define HELP_EXPIRY   "docs/operations/troubleshooting.md#refused-expiries"
#define HELP_KEPT     "docs/operations/recovery.md#preserved-ledgers"
#define HELP_RENEW    "docs/operations/certificates.md#renew-certificates"

enum about { ABOUT_CLUSTER, ABOUT_HEARD, ABOUT_ANY }; /* nodes that are heard, or any */

static const struct problem_row {
    const char *code;
    const char *help;
    enum about about;
    uint32_t wait_ms; /* before it begins */
    int64_t notice, error;
    int64_t (*measure)(const struct seen *seen, const struct cluster_node *node, char *text);
} rows[PROBLEM_KINDS] = {
    {"payments_stopped", HELP_OUTAGE, ABOUT_CLUSTER, PROBLEM_BEGIN_MS, NEVER, 1, payments_stopped},
    {"no_spare", HELP_OUTAGE, ABOUT_CLUSTER, PROBLEM_BEGIN_MS, NEVER, 1, no_spare},
    {"node_silent", HELP_PROBLEMS, ABOUT_ANY, PROBLEM_BEGIN_MS, 10, NEVER, node_silent},
    {"node_behind", HELP_PROBLEMS, ABOUT_HEARD, PROBLEM_BEGIN_MS, 5, 60, node_behind},
    {"disk_low", HELP_PROBLEMS, ABOUT_HEARD, PROBLEM_BEGIN_MS, 1000 / 4, 1000 * 10 / 12, disk_low},
    {"no_repair_room", HELP_PROBLEMS, ABOUT_HEARD, PROBLEM_BEGIN_MS, 1, NEVER, no_repair_room},
    {"map_low", HELP_PROBLEMS, ABOUT_HEARD, PROBLEM_BEGIN_MS, MAP_LOW_PERCENT, 95, map_low},
    {"memory_high", HELP_PROBLEMS, ABOUT_HEARD, PROBLEM_BEGIN_MS, 80, 95, memory_high},
    {"descriptors_low", HELP_PROBLEMS, ABOUT_HEARD, PROBLEM_BEGIN_MS, 80, 95, descriptors_low},
    {"clock_off", HELP_CLOCKS, ABOUT_HEARD, PROBLEM_BEGIN_MS, CLOCK_OFF_MS, CLOCK_OFF_ERROR_MS,
     clock_off},
    {"certificate_ends", HELP_RENEW, ABOUT_HEARD, PROBLEM_BEGIN_MS, EXPIRY_NEAR, EXPIRY_URGENT,
     certificate_ends},
    {"digest_differs", HELP_PROBLEMS, ABOUT_ANY, 0, NEVER, 1, digest_differs},
    {"wrong_result", HELP_OUTVOTED, ABOUT_CLUSTER, 0, NEVER, 1, wrong_result},
    {"runs_twice", HELP_PROBLEMS, ABOUT_HEARD, 0, NEVER, 1, runs_twice},
    {"client_limited", HELP_PROBLEMS, ABOUT_HEARD, PROBLEM_BEGIN_MS, 1, NEVER, client_limited},
    {"not_closed", HELP_PROBLEMS, ABOUT_CLUSTER, PROBLEM_BEGIN_MS, 1, NEVER, not_closed},
    {"vote_withheld", HELP_OUTAGE, ABOUT_HEARD, PROBLEM_BEGIN_MS, NEVER, 1, vote_withheld},
    {"index_exceeds_memory", HELP_PROBLEMS, ABOUT_HEARD, PROBLEM_BEGIN_MS, 80, NEVER, index_large},
    {"no_agreement", HELP_TIED, ABOUT_HEARD, PROBLEM_BEGIN_MS, NEVER, 1, no_agreement},
    {"link_faulty", HELP_PROBLEMS, ABOUT_HEARD, PROBLEM_BEGIN_MS, 1, NEVER, link_faulty},
    {"settings_differ", HELP_PROBLEMS, ABOUT_HEARD, PROBLEM_BEGIN_MS, 1, NEVER, settings_differ},
    {"backup_vanished", HELP_VANISHED, ABOUT_HEARD, 0, 1, NEVER, backup_vanished},
    {"backup_check_failed", HELP_VERIFY, ABOUT_ANY, 0, 1, NEVER, backup_bad},
    {"backup_same_disk", HELP_BACKUP, ABOUT_ANY, 0, 1, NEVER, backup_same_disk},
    {"disk_slow", HELP_PROBLEMS, ABOUT_ANY, DISK_SLOW_BEGIN_MS, DISK_SLOW_US, NEVER, disk_slow},
    {"config_invalid", HELP_CONFIG, ABOUT_HEARD, PROBLEM_BEGIN_MS, NEVER, 1, config_invalid},
    {"config_pending", HELP_CONFIG, ABOUT_HEARD, CONFIG_PENDING_BEGIN_MS, 1, NEVER, config_unused},
    {"admin_line", HELP_PROBLEMS, ABOUT_HEARD, PROBLEM_BEGIN_MS, 1, NEVER, admin_line},
    {"expiry_refused", HELP_EXPIRY, ABOUT_CLUSTER, 0, 1, NEVER, expiry_refused},
    {"ledger_preserved", HELP_KEPT, ABOUT_ANY, 0, 1, NEVER, ledger_preserved},
};

/* ---- beginning and ending ------------------------------------------------------------------ */

static void tell(const struct problem_row *row, const struct problem_state *state)
{
    if (state->told == SEVERITY_ERROR) {
        log_error(PART, "%s: %s", row->code, state->text);
    } else if (state->told == SEVERITY_NOTICE) {
        log_warn(PART, "%s: %s", row->code, state->text);
    } else if (state->node != 0) {
        log_info(PART, "%s: resolved for node %u", row->code, state->node);
    } else {
        log_info(PART, "%s: resolved", row->code);
    }
}

static void judge(const struct seen *seen, const struct problem_row *row,
                  const struct cluster_node *node, struct problem_state *state)
{
    const struct problems_now *now = seen->now;
    const uint32_t id = node == NULL ? 0 : node->id;
    char text[PROBLEM_TEXT_BYTES] = "";
    if (state->node != id) {
        *state = (struct problem_state){.node = id};
    }
    const bool applies = row->about != ABOUT_HEARD || node->reachable;
    const int64_t value = applies ? row->measure(seen, node, text) : -NEVER;
    state->judged = value >= row->error    ? SEVERITY_ERROR
                    : value >= row->notice ? SEVERITY_NOTICE
                                           : SEVERITY_NONE;
    if (state->judged != SEVERITY_NONE) {
        memcpy(state->text, text, sizeof text);
        state->gone_ns = now->wall_ns;
    }
    const bool rises = state->judged > state->told;
    if (state->judged == state->told || rises != state->rises) {
        state->rises = rises;
        state->differ_ns = now->now_ns;
    }
    if (rises && state->told == SEVERITY_NONE && state->differ_ns == now->now_ns) {
        state->since_ns = now->wall_ns;
    }
    const uint64_t wait_ms = rises ? row->wait_ms : PROBLEM_END_MS;
    if (state->judged != state->told &&
        now->now_ns - state->differ_ns >= wait_ms * (uint64_t)NS_PER_MS) {
        state->told = state->judged;
        tell(row, state);
    }
}

/* A preserved ledger is always due, so that the first status after a start has it. */
static void judge_all(struct problems *problems, const struct seen *seen, bool is_due)
{
    for (uint32_t kind = 0; kind < PROBLEM_KINDS; kind++) {
        if (!is_due && rows[kind].measure != ledger_preserved) {
            continue;
        }
        struct problem_state *states = problems->states[kind];
        if (rows[kind].about == ABOUT_CLUSTER) {
            judge(seen, &rows[kind], NULL, &states[0]);
            continue;
        }
        for (uint32_t i = 0; i < seen->status->nodes_count; i++) {
            judge(seen, &rows[kind], &seen->status->nodes[i], &states[i]);
        }
    }
}

static void show(const struct problems *problems, const struct seen *seen, enum severity severity,
                 struct cluster_status *status)
{
    for (uint32_t kind = 0; kind < PROBLEM_KINDS; kind++) {
        const uint32_t count = rows[kind].about == ABOUT_CLUSTER ? 1 : status->nodes_count;
        for (uint32_t i = 0; i < count; i++) {
            const struct problem_state *state = &problems->states[kind][i];
            if (state->told != severity) {
                continue;
            }
            assert(status->problems_count < PROBLEMS_MAX);
            struct cluster_problem *problem = &status->problems[status->problems_count++];
            *problem = (struct cluster_problem){.code = rows[kind].code,
                                                .help = rows[kind].help,
                                                .node = state->node,
                                                .is_error = severity == SEVERITY_ERROR,
                                                .is_over = state->judged == SEVERITY_NONE,
                                                .since_ns = state->since_ns};
            if (problem->is_over) {
                append(problem->text, PROBLEM_TEXT_BYTES, "resolved at ");
                moment_append(problem->text, PROBLEM_TEXT_BYTES, seen, state->gone_ns);
                append(problem->text, PROBLEM_TEXT_BYTES, ": ");
            }
            append(problem->text, PROBLEM_TEXT_BYTES, "%s", state->text);
        }
    }
}

void problems_look(struct problems *problems, const struct problems_now *now,
                   struct cluster_status *status)
{
    const struct seen seen = {.now = now, .status = status};
    if (problems->begun_ns == 0) {
        problems->begun_ns = now->now_ns;
        problems->look_at_ns = now->now_ns + (uint64_t)PROBLEM_START_MS * NS_PER_MS;
    }
    summary_count(problems, now, status);
    recent_errors_look(&problems->errors, now->now_ns, status);
    summary_write(&seen, status->summary);
    const bool differs = problems_differ_show(status);
    problems_wait_show(status);
    const bool is_due = differs || now->now_ns >= problems->look_at_ns;
    if (is_due) {
        problems->look_at_ns = now->now_ns + (uint64_t)PROBLEM_PERIOD_MS * NS_PER_MS;
    }
    judge_all(problems, &seen, is_due);
    status->problems_count = 0;
    show(problems, &seen, SEVERITY_ERROR, status);
    show(problems, &seen, SEVERITY_NOTICE, status);
}

/* ---- metrics ------------------------------------------------------------------------------- */

static enum severity severity_of(const struct cluster_status *status, const char *code,
                                 uint32_t node)
{
    for (uint32_t i = 0; i < status->problems_count; i++) {
        const struct cluster_problem *problem = &status->problems[i];
        if (problem->node == node && strcmp(problem->code, code) == 0) {
            return problem->is_error ? SEVERITY_ERROR : SEVERITY_NOTICE;
        }
    }
    return SEVERITY_NONE;
}

void problems_render(const struct cluster_status *status, struct buffer *out)
{
    write_format(out, "# HELP payledger_problem Health problem: 0 absent, 1 notice, 2 error; about "
                      "is a node number, or 0 for the cluster\n"
                      "# TYPE payledger_problem gauge\n");
    for (uint32_t kind = 0; kind < PROBLEM_KINDS; kind++) {
        const char *code = rows[kind].code;
        const bool one = rows[kind].about == ABOUT_CLUSTER;
        for (uint32_t i = 0; i < (one ? 1 : status->nodes_count); i++) {
            const uint32_t node = one ? 0 : status->nodes[i].id;
            write_format(out, "payledger_problem{code=\"%s\",about=\"%u\"} %d\n", code, node,
                         (int)severity_of(status, code, node));
        }
    }
}
