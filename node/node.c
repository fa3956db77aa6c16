/*
 * Start: lock and check the data directory -> answer probes -> fetch the state if a note says so ->
 * ledger and its thread -> raft (loads its log; a log shorter than the ledger is refused before
 * this node can vote) -> clients. Stop, on SIGTERM: refuse new requests and finish what is in
 * flight -> hand leadership over, and stay until the successor leads -> close raft, ledger,
 * clients; all within five seconds.
 */
#include "node/node.h"

#include "ledger/model/level.h"
#include "node/backup_service.h"
#include "node/cluster/cluster.h"
#include "node/config/credentials.h"
#include "node/config/descriptors.h"
#include "node/config_watch.h"
#include "node/datadir/fault.h"
#include "node/datadir/run_marker.h"
#include "node/dev.h"
#include "node/recovery/recovery.h"
#include "node/request/confirm.h"
#include "node/request/request.h"
#include "node/start.h"
#include "node/start_guard.h"
#include "node/transfer/transfer.h"
#include "node/wiring.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char *const PART = "node";

/* State that only this file needs. A process runs one node. */
static struct {
    uv_async_t wake;
    uv_check_t check;
    uv_timer_t barrier;                   /* runs while reads wait for the pace of barriers */
    char client_host[HOST_BYTES_MAX + 1]; /* for the workers: a reload moves that of `config` */
    uint32_t sessions_max;                /* of each worker of the gateway */
    uint64_t stop_at_ns;                  /* when the present step of the stop began */
    bool closed;                          /* consensus has closed */
} process;

/* ---- the loop's callbacks ------------------------------------------------------------------ */

static void on_wake(uv_async_t *handle)
{
    struct node *node = handle->data;
    node_work(node);
}

static void wake_node(void *data)
{
    (void)data;
    (void)uv_async_send(&process.wake);
}

static void on_barrier(uv_timer_t *handle);

static void round_end(struct node *node)
{
    if (node->consensus == NULL || node->stop == STOP_CLOSE) {
        return;
    }
    node_barrier_issue(node);
    node_flush(node);
    if (node_barrier_wait_ns(node) != PIPELINE_FULL &&
        !uv_is_active((uv_handle_t *)&process.barrier)) {
        (void)uv_timer_start(&process.barrier, on_barrier, 1, 0); /* its shortest delay */
    }
}

static void on_barrier(uv_timer_t *handle)
{
    round_end(handle->data);
}

static void on_check(uv_check_t *handle)
{
    round_end(handle->data);
}

void node_hold_signals(void)
{
    const sigset_t held = signals_held();
    (void)pthread_sigmask(SIG_BLOCK, &held, NULL);
}

/* ---- stopping ------------------------------------------------------------------------------ */

static void on_consensus_closed(void *data)
{
    struct node *node = data;
    process.closed = true;
    uv_stop(&node->loop);
}

static void stop_enter(struct node *node, enum node_stop stop)
{
    node->stop = stop;
    process.stop_at_ns = clock_monotonic_ns(node->clock);
    if (stop == STOP_CLOSE) {
        copy_close(node);
        consensus_close(node->consensus, on_consensus_closed, node);
    }
}

static void stop_begin(struct node *node)
{
    if (node->gateway == NULL) {
        node->stop = STOP_CLOSE; /* still waiting for the network, or fetching the state */
        probe_tell(node->port.probe, "the node is stopping");
        return;
    }
    atomic_store(&node->admission.closed, true);
    client_port_release(&node->port);
    gateway_drain(node->gateway);
    stop_enter(node, STOP_DRAIN);
    node->gossip_at_ns = 0;
    gossip_refresh(node);
}

static void on_signal(uv_signal_t *handle, int number)
{
    struct node *node = handle->data;
    if (node->stop == STOP_NO) {
        log_info(PART, "signal %d: stopping", number);
        stop_begin(node);
    }
}

static void on_hangup(uv_signal_t *handle, int number)
{
    struct node *node = handle->data;
    (void)number;
    if (node->stop == STOP_NO) { /* its parts may be gone else */
        config_watch_reloaded(node, node_reload(node));
    }
}

static void stop_tick(struct node *node, uint64_t now_ns)
{
    uint64_t waited_ms = (now_ns - process.stop_at_ns) / 1000000;
    /* Jobs are also those of other nodes, whose clients wait there. */
    bool idle = gateway_calls(node->gateway) == 0 && atomic_load(&node->admission.jobs) == 0;
    if (node->stop == STOP_DRAIN && (idle || waited_ms >= SHUTDOWN_DRAIN_MS)) {
        stop_enter(node, STOP_TRANSFER);
        (void)handover_before_stop(node, now_ns); /* the next tick may close: peers hear it first */
        return;
    }
    if (node->stop == STOP_TRANSFER &&
        (node->config->dev != NULL || waited_ms >= SHUTDOWN_TRANSFER_MS + 3 * node_trip_ms(node) ||
         handover_before_stop(node, now_ns))) {
        stop_enter(node, STOP_CLOSE);
    }
}

static void on_tick(uv_timer_t *handle)
{
    struct node *node = handle->data;
    uint64_t now_ns = clock_monotonic_ns(node->clock);
    if (node->consensus == NULL || node->stop == STOP_CLOSE) {
        return;
    }
    if (node->config->dev != NULL) {
        dev_tick(node);
    }
    stop_tick(node, now_ns);
    if (node->stop == STOP_CLOSE) {
        return;
    }
    files_tick(node, now_ns);
    node_tick(node, now_ns);
    if (membership_is_removed(node) && node->stop == STOP_NO) {
        stop_begin(node);
    }
    expiry_tick(&node->expiry, now_ns, clock_wall_ns(node->clock), &node->metrics);
    footprint_tick(node, now_ns);
    backup_service_tick(node, now_ns);
    config_watch_tick(node, now_ns);
    fault_log_index(ledger_thread_logged(node->ledger_thread, node->opened_index));
    round_end(node);
}

/* ---- options of the parts ------------------------------------------------------------------ */

void node_consensus_options(struct node *node, const struct config *config,
                            struct consensus_peer *peers, struct consensus_options *options)
{
    const struct config_node *self = config_self(config);
    identity_peers(config, peers);
    *options = (struct consensus_options){.loop = &node->loop,
                                          .dir = datadir_raft_path(node->dir),
                                          .identity = *datadir_identity(node->dir),
                                          .peers = peers,
                                          .peers_count = config->nodes_count,
                                          .listen_port = self->peer_listen_port,
                                          .tls_ca_path = config->tls_ca,
                                          .tls_cert_path = config->tls_cert,
                                          .tls_key_path = config->tls_key,
                                          .heartbeat_ms = config->heartbeat_ms,
                                          .announces_commits = config->confirm_results,
                                          .election_timeout_ms = config->election_timeout_ms,
                                          .stable_leader = config->stable_leader,
                                          .snapshot_bytes = config->snapshot_bytes,
                                          .snapshot_trailing = config->snapshot_trailing,
                                          .metrics = &node->metrics,
                                          .data = node};
    memcpy(options->listen_host, self->peer_listen_host, sizeof(options->listen_host));
    options->standing = fence_stored_standing(node);
    options->callbacks = node_consensus_callbacks();
}

static enum exit_status gateway_start(struct node *node)
{
    const struct config *config = node->config;
    const struct config_node *self = config_self(config);
    struct gateway_options options = {.port = self->client_listen_port,
                                      .listener = atomic_load(&node->port.fd),
                                      .workers = config->workers,
                                      .tls = config->tls_clients,
                                      .tls_cert_path = config->tls_cert,
                                      .tls_key_path = config->tls_key,
                                      .name = process.client_host,
                                      .origins = &node->origins,
                                      .sessions_max = process.sessions_max,
                                      .session_requests_max = config->session_requests_max,
                                      .request_timeout_ms = config->request_timeout_ms,
                                      .insecure_open = config->insecure_open,
                                      .ledger = node->ledger,
                                      .metrics = &node->metrics,
                                      .request_log = &node->request_log,
                                      .clock = node->clock};
    memcpy(process.client_host, self->client_host, sizeof(process.client_host));
    request_log_init(&node->request_log, node->id, config->log_requests);
    options.backend = (struct gateway_backend){.data = node,
                                               .busy = node_busy,
                                               .spares = node_spares,
                                               .shortage = overload_note,
                                               .doubted = node_doubted,
                                               .submit = node_submit,
                                               .status = node_status,
                                               .metrics = node_metrics,
                                               .clock_allow = clocks_allow,
                                               .members_want = membership_want,
                                               .access = node_access,
                                               .login = node_login,
                                               .damaged = node_damaged};
    if (config->dev != NULL) {
        dev_backend(&options.backend);
    }
    memcpy(options.host, self->client_listen_host, sizeof(options.host));
    char error[512];
    probe_stop(node->port.probe); /* new connections wait in the backlog for the gateway */
    const enum status status = gateway_open(&node->gateway, &options, error, sizeof(error));
    if (status != STATUS_OK) {
        log_error(PART, "%s", error);
        return start_exit(status);
    }
    return EXIT_DONE;
}

/* ---- starting ------------------------------------------------------------------------------ */

static void loop_start(struct node *node)
{
    int failed = uv_loop_init(&node->loop);
    failed |= uv_async_init(&node->loop, &process.wake, on_wake);
    failed |= uv_timer_init(&node->loop, &node->tick);
    failed |= uv_timer_init(&node->loop, &process.barrier);
    failed |= uv_check_init(&node->loop, &process.check);
    failed |= uv_signal_init(&node->loop, &node->terminate);
    failed |= uv_signal_init(&node->loop, &node->interrupt);
    failed |= uv_signal_init(&node->loop, &node->hangup);
    process.wake.data = node;
    node->tick.data = node;
    process.check.data = node;
    process.barrier.data = node;
    node->terminate.data = node;
    node->interrupt.data = node;
    node->hangup.data = node;
    failed |= uv_timer_start(&node->tick, on_tick, TICK_MS, TICK_MS);
    failed |= uv_check_start(&process.check, on_check);
    failed |= uv_signal_start(&node->terminate, on_signal, SIGTERM);
    failed |= uv_signal_start(&node->interrupt, on_signal, SIGINT);
    failed |= uv_signal_start(&node->hangup, on_hangup, SIGHUP);
    if (failed != 0) {
        fail_stop(EXIT_DISK, PART, "cannot create the event loop");
    }
    node->has_loop = true;
    const sigset_t held = signals_held();
    (void)pthread_sigmask(SIG_UNBLOCK, &held, NULL);
}

static void node_init(struct node *node, struct config *config, char **argv)
{
    node->argv = argv;
    node->config_own = config;
    origins_init(&node->origins);
    origins_set(&node->origins, config->origins, config->origins_count);
    admin_init(&node->admin);
    admin_set(&node->admin, config->has_admin ? &config->admin : NULL);
    const struct clock *clock = config->dev != NULL ? dev_clock(config->dev) : clock_system();
    if (node_prepare(node, config, clock, wake_node) != STATUS_OK) {
        fail_stop(EXIT_DISK, PART, "out of memory");
    }
    backup_service_open(node);
    config_watch_open(node);
    files_open(node);
    footprint_open(node);
}

/* ---- the end ------------------------------------------------------------------------------- */

static void jobs_end(struct list *jobs)
{
    for (struct list *item = list_pop(jobs); item != NULL; item = list_pop(jobs)) {
        struct job *job = CONTAINER_OF(item, struct job, node);
        list_move_all(jobs, &job->reads); /* those of a barrier end in this loop as well */
        job_refuse(job, CODE_SHUTTING_DOWN);
        job_free(job);
    }
}

/* After the ledger thread has ended: every job that is still somewhere gets its answer. */
static void leftovers_end(struct node *node)
{
    struct list items;
    list_init(&items);
    (void)queue_pop_all(&node->events, &items);
    for (struct list *item = list_pop(&items); item != NULL; item = list_pop(&items)) {
        struct job *job = ledger_event_job(item);
        if (job != NULL && job->queued.kind == LEDGER_EVENT_ANSWER) {
            job_refuse(job, CODE_UNKNOWN); /* it was executed, but is not confirmed */
        }
        if (job != NULL) {
            list_push(&node->epoch_jobs, &job->node);
        } else {
            free(CONTAINER_OF(item, struct ledger_event, queued.node));
        }
    }
    (void)queue_pop_all(&node->inbox, &items);
    submit_drain(node, &items);
    jobs_end(&items);
    jobs_end(&node->epoch_jobs);
    for (uint32_t i = 0; i < node->peers_count; i++) {
        forward_link_down(node, node->peers[i].id);
    }
    (void)queue_pop_all(&node->inbox, &items);
    jobs_end(&items);
}

static void close_handle(uv_handle_t *handle, void *argument)
{
    (void)argument;
    if (!uv_is_closing(handle)) {
        uv_close(handle, NULL);
    }
}

static void node_finish(struct node *node)
{
    ledger_thread_stop(node->ledger_thread);
    agreed_close(node);
    short_log_close(node);
    leftovers_end(node);
    confirm_tick(node, UINT64_MAX);
    /* Its workers ask the ledger thread for its position to the end: /readyz, cluster.status. */
    if (node->gateway != NULL) {
        gateway_close(node->gateway);
    }
    ledger_thread_close(node->ledger_thread);
    uv_walk(&node->loop, close_handle, NULL);
    while (uv_run(&node->loop, UV_RUN_DEFAULT) != 0) {
    }
    probe_close(node->port.probe);
    copy_end(node);
    contradiction_stop(node);
    scrubber_close(node->scrubber);
    if (node->ledger != NULL) {
        ledger_close(node->ledger);
    }
    (void)uv_loop_close(&node->loop);
    backup_service_close(node);
    node_release(node);
    origins_deinit(&node->origins);
    admin_deinit(&node->admin);
}

static enum exit_status node_start_and_run(struct node *node)
{
    struct start_guard guard = {0};
    if (node->config->dev == NULL) { /* a development node must remove its directory */
        start_guard_open(&guard);
    }
    loop_start(node);
    struct consensus_options options;
    node_consensus_options(node, node->config, node->addresses, &options);
    enum exit_status status = start_state(node, &options);
    start_guard_close(&guard);
    if (status != EXIT_DONE || node->stop != STOP_NO) {
        return status;
    }
    gossip_refresh(node);
    status = gateway_start(node);
    if (status != EXIT_DONE) {
        return status;
    }
    const struct config_node *self = config_self(node->config);
    log_info(PART, "node %u of \"%s\" serves clients at %s:%u, peers at %s:%u", node->id,
             node->config->cluster, self->client_listen_host, self->client_listen_port,
             self->peer_listen_host, self->peer_listen_port);
    client_port_hand_over(&node->port, node->gateway);
    while (!process.closed) {
        (void)uv_run(&node->loop, UV_RUN_DEFAULT);
    }
    node->consensus = NULL;
    return EXIT_DONE;
}

enum exit_status node_run(struct config *config, char **argv)
{
    (void)signal(SIGPIPE, SIG_IGN);
    fault_watch();
    static struct node node; /* one process, one node; too large for the stack */
    if (log_start(&node.metrics) != STATUS_OK) {
        log_error(PART, "out of memory");
        return EXIT_DISK;
    }
    log_info(PART, "payledgerd " PAYLEDGER_VERSION ", supports feature levels %u to %u",
             (unsigned)LEVEL_OLDEST, (unsigned)LEVEL_NEWEST);
    if (config->stable_leader || config->slow_leader_stays) {
        log_info(PART,
                 "PAYLEDGER_TEST_STABLE_LEADER is set: failover is slow; use it only in tests");
    }
    metric_set(&node.metrics, METRIC_START_TIME,
               (uint64_t)clock_wall_ns(clock_system()) / 1000000000);
    if (!descriptors_share(config->workers, &process.sessions_max)) {
        return EXIT_CONFIG;
    }
#ifdef PAYLEDGER_MUTANTS
    log_warn(
        PART,
        "this build contains deliberate faults (PAYLEDGER_MUTANTS): never use it in production");
#endif
    node_init(&node, config, argv);
    char error[DATADIR_ERROR_BYTES];
    enum status status = datadir_open(&node.dir, config, error, sizeof(error));
    if (status != STATUS_OK) {
        log_error(PART, "%s", error);
        return datadir_exit(status);
    }
    struct tls_ends ends = {0};
    if (!credentials_check(config, NULL, &ends)) {
        datadir_close(node.dir);
        return EXIT_CONFIG;
    }
    if (datadir_standby_end(node.dir) != STATUS_OK) {
        fail_stop(EXIT_DISK, PART, "cannot remove the marker file standby");
    }
    expiry_set(&node.expiry, &ends, &node.metrics);
    if (config->dev == NULL) {
        run_marker_check();
    }
    enum exit_status exit_status = node_start_and_run(&node);
    if (exit_status != EXIT_DONE || !process.closed) {
        /* A half-started node: raft may have begun; nothing more is written. */
        if (exit_status == EXIT_DONE) {
            log_info(PART, "stopped during startup");
        }
        datadir_close(node.dir);
        if (config->dev != NULL) {
            dev_remove(config->dev);
        }
        (void)fflush(NULL);
        log_flush(LOG_END_MS);
        _exit((int)exit_status);
    }
    /* The next start would find the same: a supervisor is to let it be. */
    exit_status = membership_is_removed(&node) && !core_had_leader(&node) ? EXIT_DATA : EXIT_DONE;
    node_finish(&node);
    datadir_close(node.dir);
    log_info(PART, "stopped");
    return exit_status;
}
