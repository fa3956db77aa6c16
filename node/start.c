/*
 * The start of a node, as one table of states (START_STATES, at the end). A running node never
 * repairs itself in place: it writes a marker file and restarts, and the marker selects the states.
 */
#include "node/start.h"

#include "node/await.h"
#include "node/datadir/convert.h"
#include "node/datadir/directory.h"
#include "node/datadir/fault.h"
#include "node/datadir/replay_marker.h"
#include "node/recovery/recovery.h"
#include "node/transfer/copy_question.h"
#include "node/transfer/transfer.h"
#include "node/wiring.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

static const char *const PART = "node";

/* What the earlier states of this start have found. */
struct start {
    struct node *node;
    struct consensus_options *options;
    enum status need; /* STATUS_OK: `wanted` must be fetched. STATUS_NOT_FOUND: nothing must. */
    struct consensus_manifest wanted; /* index 0: any state, because the own ledger is corrupt */
    bool is_offered;                  /* it is only an offer, which may be dropped */
};

enum exit_status start_exit(enum status status)
{
    switch ((int)status) {
    case STATUS_CORRUPT:
    case STATUS_FOREIGN:
    case STATUS_NOT_FOUND:
        return EXIT_DATA;
    case STATUS_NEWER:
        return EXIT_NEWER;
    case STATUS_NETWORK: /* the addresses were there before */
        return EXIT_AGAIN;
    case STATUS_TLS:
    case STATUS_INVALID:
        return EXIT_CONFIG;
    default:
        return EXIT_DISK;
    }
}

static enum exit_status ledger_start(struct start *start)
{
    struct node *node = start->node;
    char error[512];
    struct ledger_options options = {.path = datadir_ledger_path(node->dir),
                                     .map_bytes = node->config->map_bytes,
                                     .cached_accounts = node->config->cached_accounts,
                                     .metrics = &node->metrics,
                                     .logs_checks = node->config->confirm_results};
    probe_tell(node->port.probe, "the node is starting: checking the ledger");
    fault_mark_in(node->peers_count > 0 ? datadir_fd(node->dir) : -1);
    fault_suspect(true);
    const uint64_t opening_ms = clock_monotonic_ms(node->clock);
    enum status status = ledger_open(&node->ledger, &options, error, sizeof(error));
    if (status == STATUS_CORRUPT) {
        node_damaged(node, error);
    }
    if (status != STATUS_OK) {
        log_error(PART, "%s", error);
        return start_exit(status);
    }
    if (!directory_sync(options.path)) { /* LMDB does not flush the name of a new file */
        log_error(PART, "%s: %s", options.path, strerror(errno));
        return EXIT_DISK;
    }
    /* A kill leaves the last commit unflushed. A log repair must be able to rely on it. */
    status = ledger_flush(node->ledger);
    if (status != STATUS_OK) {
        log_error(PART, "cannot flush %s: %s", options.path, status_text(status));
        return EXIT_DISK;
    }
    node->opened_index = ledger_written(node->ledger).index;
    fault_log_index(damage_opened_index(node));
    damage_check(node, start->is_offered, opening_ms);
    fault_suspect(false);
    agreed_begin(node);
    struct ledger_thread_options thread_options = {.ledger = node->ledger,
                                                   .metrics = &node->metrics,
                                                   .clock = node->clock,
                                                   .events = &node->events,
                                                   .entries_window = ENTRIES_WINDOW,
                                                   .confirms = node->config->confirm_results,
                                                   .path = datadir_ledger_path(node->dir),
                                                   .damaged = node_damaged,
                                                   .data = node};
    struct scrubber_options scrubber_options = {.ledger = node->ledger,
                                                .metrics = &node->metrics,
                                                .ledger_path = datadir_ledger_path(node->dir),
                                                .dir_fd = datadir_fd(node->dir),
                                                .damaged = node_damaged,
                                                .doubted = contradiction_doubted,
                                                .known = contradiction_known(node),
                                                .data = node};
    if (ledger_thread_open(&node->ledger_thread, &thread_options) != STATUS_OK) {
        log_error(PART, "cannot start the ledger thread");
        return EXIT_DISK;
    }
    if (scrubber_open(&node->scrubber, &scrubber_options) != STATUS_OK) {
        log_error(PART, "cannot start the scrub");
        return EXIT_DISK;
    }
    return EXIT_DONE;
}

static bool is_copied(const struct node *node)
{
    return doubt_verdict(node) == VERDICT_COPY && !datadir_is_doubted(node->dir);
}

static void waiting_show(struct node *node, bool runs_twice)
{
    if (runs_twice) {
        client_port_waits(&node->port, "node %u also runs elsewhere: stop this copy of it",
                          node->id);
        return;
    }
    client_port_waits(
        &node->port,
        "waiting for an up-to-date leader among the other nodes to rejoin the cluster%s",
        is_copied(node)
            ? "; if the data directory was moved, stop this node and run `payledgerd moved`"
            : "");
}

static void waiting_tell(const struct node *node, bool runs_twice)
{
    if (runs_twice) {
        log_error(PART,
                  "runs_twice: node %u already runs elsewhere, and this process uses a copy of its "
                  "data: stop this process",
                  node->id);
        return;
    }
    const bool is_copy = is_copied(node);
    log_warn(PART,
             "cannot rejoin the cluster yet: no up-to-date leader found among the other nodes. "
             "Start them; this node keeps retrying. %sIf a node is lost, run `payledger status` "
             "and see docs/operations/recovery.md",
             is_copy ? "If this directory was copied while the node was stopped, and the original "
                       "never ran again, stop this process and run `payledgerd moved`. "
                     : "");
}

/* Asks those that cluster.conf names now: it may have been reloaded. True: this node runs twice. */
static bool leader_seek(struct node *node, const struct rejoin_ask *ask)
{
    bool runs_twice = false;
    for (uint32_t i = 0; i < node->config->nodes_count && node->stop == STOP_NO; i++) {
        const uint32_t peer = node->config->nodes[i].id;
        if (peer == node->id) {
            continue;
        }
        struct consensus_options options;
        node_consensus_options(node, node->config, node->addresses, &options);
        struct copy_question question = {.size = COPY_ASK_BYTES};
        copy_rejoin_put(question.bytes, ask);
        copy_question_ask(node, &options, peer, &question);
        const struct rejoin_answer answer = copy_rejoin_answer(&question);
        runs_twice = runs_twice || answer.verdict == COPY_RUNS_TWICE;
        if (node->stop == STOP_NO) {
            rejoin_heed(node, peer, ask, &answer);
        }
    }
    return runs_twice;
}

/* Returns only where the node shall stop, or has no peers. */
static enum exit_status rejoin_await(struct start *start)
{
    struct node *node = start->node;
    if (node->config->nodes_count == 1) {
        log_error(
            PART,
            "cannot rejoin: the cluster has no other node. If it has grown, add the others to "
            "cluster.conf. Otherwise use `payledgerd backup` and `restore` to continue with "
            "this ledger (docs/operations/recovery.md)");
        return EXIT_DATA;
    }
    struct rejoin_ask ask = rejoin_ask_make(node);
    const uint64_t term = ask.term;
    const uint64_t resume_at_ms = clock_monotonic_ms(node->clock) + RESUME_AFTER_MS;
    uint64_t tell_at_ms = 0;
    waiting_show(node, false);
    while (node->stop == STOP_NO) {
        ask.term = clock_monotonic_ms(node->clock) >= resume_at_ms ? term : 0;
        const bool runs_twice = leader_seek(node, &ask);
        waiting_show(node, runs_twice);
        if (clock_monotonic_ms(node->clock) >= tell_at_ms) {
            tell_at_ms = clock_monotonic_ms(node->clock) + LEADERLESS_LOG_MS;
            waiting_tell(node, runs_twice);
        }
        copy_question_pause(node, COPY_RETRY_MS);
    }
    return EXIT_DONE;
}

static bool trusts_log(const struct start *start)
{
    return doubt_verdict(start->node) <= VERDICT_RESTRICT;
}

static enum exit_status log_audit(struct start *start)
{
    const enum status status = doubt_audit(start->node);
    return status == STATUS_OK ? EXIT_DONE : start_exit(status);
}

static enum exit_status raft_start(struct start *start)
{
    struct node *node = start->node;
    char error[DATADIR_ERROR_BYTES];
    probe_tell(node->port.probe, "the node is starting: loading the Raft log");
    start->options->applied_index = doubt_applied_index(node);
    const enum status status =
        consensus_open(&node->consensus, start->options, error, sizeof(error));
    if (status != STATUS_OK) {
        log_error(PART, "%s", error);
        doubt_log_refused(node);
        return status == STATUS_CORRUPT || status == STATUS_NOT_FOUND ? EXIT_DONE
                                                                      : start_exit(status);
    }
    doubt_log_loaded(node);
    if (!trusts_log(start)) {
        consensus_close(node->consensus, NULL, NULL); /* before the loop lets it hear anybody */
        node->consensus = NULL;
        return EXIT_DONE;
    }
    const bool seemed_alone = node->peers_count == 0;
    told_begin(node);
    if (seemed_alone && node->peers_count > 0) {
        doubt_peers_met(node);
    }
    if (!trusts_log(start)) {
        log_error(PART, "the cluster has grown: add the other nodes to cluster.conf so that this "
                        "node can rejoin");
        return EXIT_CONFIG;
    }
    return EXIT_DONE;
}

/* Of a ledger in any store format; 0 where it does not tell. */
static uint64_t index_peek(struct node *node)
{
    char error[DATADIR_ERROR_BYTES];
    const struct ledger_options options = {.path = datadir_ledger_path(node->dir),
                                           .map_bytes = node->config->map_bytes,
                                           .metrics = &node->metrics,
                                           .read_only = true,
                                           .records_only = true};
    struct ledger *ledger = NULL;
    if (ledger_open(&ledger, &options, error, sizeof(error)) != STATUS_OK) {
        return 0;
    }
    const uint64_t index = ledger_written(ledger).index;
    ledger_close(ledger);
    return index;
}

static void conversion_show(void *data, uint64_t seq, uint64_t last)
{
    struct node *node = data;
    char reason[PROBE_REASON_BYTES];
    (void)snprintf(reason, sizeof(reason),
                   "the node is starting: rebuilding the ledger, at seq %llu of %llu",
                   (unsigned long long)seq, (unsigned long long)last);
    probe_tell(node->port.probe, reason);
}

static enum exit_status format_fit(struct start *start)
{
    struct node *node = start->node;
    char error[DATADIR_ERROR_BYTES];
    probe_tell(node->port.probe, "the node is starting: opening the ledger, and converting it "
                                 "if it has another store format");
    fault_mark_in(node->peers_count > 0 ? datadir_fd(node->dir) : -1);
    fault_suspect(true);
    const struct convert_watch watch = {
        .on_format = agreed_on_format, .on_progress = conversion_show, .data = node};
    const enum status status = convert_node_ledger(
        datadir_ledger_path(node->dir), node->config->map_bytes, &watch, error, sizeof(error));
    if (status == STATUS_CORRUPT && node->peers_count > 0) {
        node->opened_index = index_peek(node); /* the log must still reach it */
        node_damaged(node, error);
    }
    fault_suspect(false);
    if (status != STATUS_OK) {
        log_error(PART,
                  "%s. Nothing was changed: the version that wrote the ledger can still use it",
                  error);
    }
    return status == STATUS_OK      ? EXIT_DONE
           : status == STATUS_AGAIN ? EXIT_AGAIN
                                    : start_exit(status);
}

static enum exit_status network_await(struct start *start)
{
    return await_network(start->node);
}

static enum exit_status replay_finish(struct start *start)
{
    /* If it discards a new ledger, the following states fetch another. */
    (void)transfer_replay(start->node);
    return EXIT_DONE;
}

static enum exit_status markers_read(struct start *start)
{
    const enum exit_status status = damage_look(start->node);
    if (status == EXIT_DONE) {
        start->need = offer_or_need(start->node, &start->wanted, &start->is_offered);
        damage_require_marker("needs-state", start->need);
    }
    return status;
}

static enum exit_status state_fetch(struct start *start)
{
    struct consensus_options options = *start->options;
    options.peers_count = start->node->peers_count + 1; /* with those that an offer has added */
    const enum status status = copy_fetch(start->node, &options, &start->wanted, start->is_offered);
    return status == STATUS_OK || status == STATUS_CLOSED || start->is_offered ? EXIT_DONE
                                                                               : EXIT_DISK;
}

static enum exit_status transfer_remove(struct start *start)
{
    transfer_leftovers_tidy(start->node);
    return EXIT_DONE;
}

static bool always(const struct start *start)
{
    (void)start;
    return true;
}

static bool was_replaying(const struct start *start)
{
    return replay_marker_exists(datadir_fd(start->node->dir));
}

static bool trusts_ledger(const struct start *start)
{
    return start->need != STATUS_OK || start->wanted.index != 0;
}

static bool needs_state(const struct start *start)
{
    return start->need != STATUS_NOT_FOUND;
}

static bool has_state(const struct start *start)
{
    return !needs_state(start);
}

static bool doubts_log(const struct start *start)
{
    return !trusts_log(start);
}

/*
 * A start goes through these states in order, and skips those that do not apply. The comments name
 * the marker files that a state reads. docs/internals/architecture.md has the same table, with the
 * causes of each restart, and a test compares the two.
 */
static const struct start_state {
    const char *name;
    bool (*applies)(const struct start *start);
    enum exit_status (*run)(struct start *start);
} START_STATES[] = {
    {"network", always, network_await},
    {"replay", was_replaying, replay_finish}, /* replay, damaged */
    {"markers", always, markers_read},        /* damaged, offered, needs-state */
    {"convert", trusts_ledger, format_fit},
    {"transfer", needs_state, state_fetch},
    {"cleanup", has_state, transfer_remove},
    {"ledger", always, ledger_start},
    {"audit", always, log_audit},     /* doubt, identity, log-cut */
    {"raft", trusts_log, raft_start}, /* copy-index, log-index, log-cut, peers, run, change */
    {"rejoin", doubts_log, rejoin_await},
};

enum exit_status start_state(struct node *node, struct consensus_options *options)
{
    struct start start = {.node = node, .options = options, .need = STATUS_NOT_FOUND};
    enum exit_status status = EXIT_DONE;
    for (size_t i = 0;
         i < ARRAY_COUNT(START_STATES) && status == EXIT_DONE && node->stop == STOP_NO; i++) {
        if (START_STATES[i].applies(&start)) {
            log_debug(PART, "start state: %s", START_STATES[i].name);
            status = START_STATES[i].run(&start);
        }
    }
    return status;
}
