/*
 * Decides with which state a node begins: wait for the network -> bring the ledger into this
 * program's format -> fetch the state if a note says so -> ledger and its thread -> raft, or where
 * it can not vouch for its log, a new life.
 */
#include "node/start.h"

#include "node/await.h"
#include "node/datadir/convert.h"
#include "node/datadir/fault.h"
#include "node/recovery/recovery.h"
#include "node/transfer/copy_question.h"
#include "node/transfer/transfer.h"
#include "node/wiring.h"

static const char *const PART = "node";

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

static enum exit_status ledger_start(struct node *node)
{
    char error[512];
    struct ledger_options options = {.path = datadir_ledger_path(node->dir),
                                     .map_bytes = node->config->map_bytes,
                                     .metrics = &node->metrics,
                                     .logs_checks = node->config->confirm_results};
    probe_tell(node->port.probe, "the node is starting: checking the ledger");
    fault_mark_in(node->peers_count > 0 ? datadir_fd(node->dir) : -1);
    fault_suspect(true);
    enum status status = ledger_open(&node->ledger, &options, error, sizeof(error));
    if (status == STATUS_CORRUPT) {
        node_damaged(node, error);
    }
    if (status != STATUS_OK) {
        log_error(PART, "%s", error);
        return start_exit(status);
    }
    node->opened_index = ledger_written(node->ledger).index;
    fault_log_index(damage_opened_index(node));
    damage_check(node);
    fault_suspect(false);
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
                                                .damaged = node_damaged,
                                                .known = contradiction_known(node),
                                                .data = node};
    if (node->peers_count > 0) {
        scrubber_options.doubted = contradiction_doubted;
    }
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
    return !datadir_is_doubted(node->dir) && datadir_place(node->dir) == IDENTITY_COPIED;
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
             "Start them; this node keeps retrying. %sIf quorum is permanently lost, use "
             "`payledgerd restore --accept-loss` (docs/operations/recovery.md)",
             is_copy ? "If this directory was copied while the node was stopped, and the original "
                       "never ran again, stop this process and run `payledgerd moved`. "
                     : "");
}

/* Asks those that cluster.conf names now: it may have been reloaded. True: this node runs twice. */
static bool leader_seek(struct node *node)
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
        put_u32(question.bytes, COPY_MAGIC_LEADS);
        put_u64(question.bytes + 4, node->opened_index);
        copy_question_ask(node, &options, peer, &question);
        runs_twice = runs_twice || (question.answered && question.answer[0] == COPY_RUNS_TWICE);
        if (question.answered && question.answer[0] == COPY_LEADS && node->stop == STOP_NO) {
            doubt_new_life(node, peer);
        }
    }
    return runs_twice;
}

/* Returns only where the node shall stop, or has no peers. */
static enum exit_status new_life_await(struct node *node)
{
    if (node->peers_count == 0) {
        log_error(PART,
                  "cannot rejoin: the cluster has no other node. To continue with this ledger, use "
                  "`payledgerd backup` and `restore` (docs/operations/recovery.md)");
        return EXIT_DATA;
    }
    uint64_t tell_at_ms = 0;
    waiting_show(node, false);
    while (node->stop == STOP_NO) {
        const bool runs_twice = leader_seek(node);
        waiting_show(node, runs_twice);
        if (clock_monotonic_ms(node->clock) >= tell_at_ms) {
            tell_at_ms = clock_monotonic_ms(node->clock) + LEADERLESS_LOG_MS;
            waiting_tell(node, runs_twice);
        }
        copy_question_pause(node, COPY_RETRY_MS);
    }
    return EXIT_DONE;
}

static enum exit_status consensus_start(struct node *node, struct consensus_options *options)
{
    char error[DATADIR_ERROR_BYTES];
    enum status status = doubt_audit(node, error, sizeof(error));
    if (doubt_look(node)) {
        return new_life_await(node);
    }
    probe_tell(node->port.probe, "the node is starting: loading the Raft log");
    options->applied_index = doubt_applied_index(node);
    if (status == STATUS_OK) {
        status = consensus_open(&node->consensus, options, error, sizeof(error));
    }
    if (status != STATUS_OK) {
        log_error(PART, "%s", error);
        return status == STATUS_CORRUPT || status == STATUS_NOT_FOUND ? new_life_await(node)
                                                                      : start_exit(status);
    }
    if (!node_log_is_whole(node)) {
        consensus_close(node->consensus, NULL, NULL); /* before the loop lets it hear anybody */
        node->consensus = NULL;
        return new_life_await(node);
    }
    const bool seemed_alone = node->peers_count == 0;
    told_begin(node);
    if (seemed_alone && node->peers_count > 0 && doubt_look(node)) {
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

static enum exit_status format_fit(struct node *node)
{
    char error[DATADIR_ERROR_BYTES];
    probe_tell(node->port.probe, "the node is starting: opening the ledger, and converting it "
                                 "if it has another store format");
    fault_mark_in(node->peers_count > 0 ? datadir_fd(node->dir) : -1);
    fault_suspect(true);
    const enum status status = convert_ledger(datadir_ledger_path(node->dir),
                                              node->config->map_bytes, error, sizeof(error));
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
    return status == STATUS_OK ? EXIT_DONE : start_exit(status);
}

static enum exit_status state_fetch(struct node *node, const struct consensus_options *options)
{
    struct consensus_manifest manifest;
    const enum exit_status looked = damage_look(node);
    if (looked != EXIT_DONE) {
        return looked;
    }
    bool offered = false;
    enum status status = offer_or_need(node, &manifest, &offered);
    const bool is_damaged = status == STATUS_OK && manifest.index == 0;
    const enum exit_status fitted = is_damaged ? EXIT_DONE : format_fit(node);
    if (fitted != EXIT_DONE) {
        return fitted;
    }
    if (status == STATUS_NOT_FOUND) {
        copy_left_remove(node);
        return EXIT_DONE;
    }
    if (status != STATUS_OK) {
        log_error(PART, "the marker file needs-state is corrupt: %s", status_text(status));
        return EXIT_DATA;
    }
    status = copy_fetch(node, options, &manifest, offered);
    return status == STATUS_OK || status == STATUS_CLOSED || offered ? EXIT_DONE : EXIT_DISK;
}

enum exit_status start_state(struct node *node, struct consensus_options *options)
{
    enum exit_status status = await_network(node);
    if (status == EXIT_DONE && node->stop == STOP_NO) {
        status = state_fetch(node, options);
    }
    if (status != EXIT_DONE || node->stop != STOP_NO) {
        return status;
    }
    status = ledger_start(node);
    return status == EXIT_DONE ? consensus_start(node, options) : status;
}
