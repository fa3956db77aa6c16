/*
 * Counters and gauges of one node: one fixed table, relaxed atomics, any thread may write.
 * Rendered as Prometheus text by the gateway; also the `counters` of cluster.status.
 */
#ifndef BASE_METRICS_H
#define BASE_METRICS_H

#include "base/bytes.h"

#include <stdatomic.h>

#define MEMORY_HELP "Memory use by kind; file: mapped ledger pages, which the kernel can reclaim"

/*
 * New ones stand at the end: nodes, of different releases perhaps, tell each other the values in
 * this order.
 * METRIC(NAME, "prometheus_name", kind, "help") ; counters end in _total. A gauge may have labels;
 * those of one name stand together. MICROSECONDS is a gauge that is rendered in seconds.
 */
#define METRICS_TABLE(METRIC)                                                                      \
    METRIC(REQUESTS, "payledger_requests_total", COUNTER, "Requests received")                     \
    METRIC(REQUESTS_REFUSED, "payledger_requests_refused_total", COUNTER,                          \
           "Requests answered with an error")                                                      \
    METRIC(NOTIFICATIONS, "payledger_notifications_total", COUNTER,                                \
           "Requests without an id, which are neither executed nor answered")                      \
    METRIC(OVERLOADED, "payledger_overloaded_total", COUNTER, "Requests rejected as overloaded")   \
    METRIC(SESSIONS, "payledger_sessions", GAUGE, "Open WebSocket sessions")                       \
    METRIC(SCANS_PUT_OFF, "payledger_scans_put_off_total", COUNTER,                                \
           "Times a long list or history read yielded to other requests")                          \
    METRIC(SESSIONS_OPENED, "payledger_sessions_opened_total", COUNTER,                            \
           "WebSocket sessions opened")                                                            \
    METRIC(HTTP_REQUESTS, "payledger_http_requests_total", COUNTER, "HTTP requests")               \
    METRIC(PROTOCOL_ERRORS, "payledger_protocol_errors_total", COUNTER,                            \
           "Client connections closed for a protocol violation")                                   \
    METRIC(FORWARDS, "payledger_forwards_total", COUNTER, "Requests forwarded to the leader")      \
    METRIC(FORWARDS_SERVED, "payledger_forwards_served_total", COUNTER,                            \
           "Requests forwarded by other nodes")                                                    \
    METRIC(REPLAYS, "payledger_replays_total", COUNTER, "Payments answered as idempotent replays") \
    METRIC(UNKNOWN, "payledger_unknown_total", COUNTER, "Requests whose outcome was unknown")      \
    METRIC(ENTRIES_PROPOSED, "payledger_entries_proposed_total", COUNTER, "Log entries proposed")  \
    METRIC(ENTRIES_APPLIED, "payledger_entries_applied_total", COUNTER, "Log entries applied")     \
    METRIC(ENTRIES_VOID, "payledger_entries_void_total", COUNTER,                                  \
           "Log entries skipped because their seq did not continue the ledger")                    \
    METRIC(ENTRIES_SKIPPED, "payledger_entries_skipped_total", COUNTER,                            \
           "Log entries at or below the stored index, skipped at replay")                          \
    METRIC(PAYMENTS_POSTED, "payledger_payments_posted_total", COUNTER, "Payments posted")         \
    METRIC(PAYMENTS_REFUSED, "payledger_payments_refused_total", COUNTER,                          \
           "Payments refused and recorded")                                                        \
    METRIC(OUTCOME_DIFFERENCES, "payledger_outcome_differences_total", COUNTER,                    \
           "Outcomes that differ from the expected ones")                                          \
    METRIC(ELECTIONS, "payledger_elections_total", COUNTER, "Times this node became leader")       \
    METRIC(TERM, "payledger_term", GAUGE, "Current Raft term")                                     \
    METRIC(LEADER, "payledger_is_leader", GAUGE, "1 while this node is the leader")                \
    METRIC(SEQ, "payledger_seq", GAUGE, "Last applied seq")                                        \
    METRIC(RAFT_INDEX, "payledger_raft_index", GAUGE, "Last applied Raft index")                   \
    METRIC(SNAPSHOTS_TAKEN, "payledger_snapshots_taken_total", COUNTER, "Snapshots taken")         \
    METRIC(SNAPSHOTS_INSTALLED, "payledger_snapshots_installed_total", COUNTER,                    \
           "State transfers received from a peer")                                                 \
    METRIC(COPIES_SERVED, "payledger_copies_served_total", COUNTER,                                \
           "State transfers sent to a peer")                                                       \
    METRIC(FLUSHES, "payledger_flushes_total", COUNTER, "LMDB commits")                            \
    METRIC(LOG_APPENDS, "payledger_log_appends_total", COUNTER,                                    \
           "Appends to the Raft log; several may share one flush")                                 \
    METRIC(LOG_BYTES, "payledger_log_bytes_total", COUNTER,                                        \
           "Bytes of entries appended to the Raft log")                                            \
    METRIC(IO_ERRORS, "payledger_io_errors_total", COUNTER, "Disk errors")                         \
    METRIC(LOG_LINES_DROPPED, "payledger_log_lines_dropped_total", COUNTER,                        \
           "Log lines dropped because standard error was not read fast enough")                    \
    METRIC(SCRUB_PASSES, "payledger_scrub_passes_total", COUNTER,                                  \
           "Completed scrub passes that found no corruption")                                      \
    METRIC(SCRUB_ROWS, "payledger_scrub_rows", GAUGE, "Rows checked in the current scrub pass")    \
    METRIC(PEER_CONNECTS, "payledger_peer_connects_total", COUNTER, "Peer connections opened")     \
    METRIC(PEER_REFUSED, "payledger_peer_refused_total", COUNTER, "Peer connections rejected")     \
    METRIC(APPLY_QUEUE_BYTES, "payledger_apply_queue_bytes", GAUGE, "Bytes waiting to be applied") \
    METRIC(IN_FLIGHT, "payledger_requests_in_flight", GAUGE, "Requests in flight on this node")    \
    METRIC(CERTIFICATE_END_NODE, "payledger_certificate_end_timestamp_seconds{file=\"node\"}",     \
           GAUGE, "Expiry time of the certificate")                                                \
    METRIC(CERTIFICATE_END_CA, "payledger_certificate_end_timestamp_seconds{file=\"ca\"}", GAUGE,  \
           "Expiry time of the certificate")                                                       \
    METRIC(BUILD_INFO, "payledger_build_info{version=\"" PAYLEDGER_VERSION "\"}", GAUGE,           \
           "Highest feature level that this version supports")                                     \
    METRIC(LEVEL, "payledger_level", GAUGE, "Feature level of the ledger")                         \
    METRIC(CONTRADICTIONS, "payledger_contradictions", GAUGE,                                      \
           "Kinds of consistency check that fail on a quorum of nodes, which indicates a bug")     \
    METRIC(HOLDS, "payledger_holds", GAUGE, "Open holds and payments that are pending approval")   \
    METRIC(HOLDS_OVERDUE, "payledger_holds_overdue", GAUGE,                                        \
           "Open holds and pending payments past their expiry, counted up to 10240")               \
    METRIC(TAKES_PART, "payledger_takes_part", GAUGE,                                              \
           "1 while this node votes and stores log entries")                                       \
    METRIC(LEDGER_TIME, "payledger_ledger_timestamp_seconds", GAUGE,                               \
           "Ledger time of the last applied command")                                              \
    METRIC(LEDGER_BYTES, "payledger_ledger_bytes", GAUGE, "Used size of the ledger file")          \
    METRIC(LEDGER_MAP_BYTES, "payledger_ledger_map_bytes", GAUGE,                                  \
           "Maximum size of the ledger file")                                                      \
    METRIC(DISK_FREE, "payledger_disk_free_bytes", GAUGE,                                          \
           "Free space on the data directory's disk")                                              \
    METRIC(MEMORY_LIMIT, "payledger_memory_limit_bytes", GAUGE,                                    \
           "Memory limit of the cgroup, or else the machine's memory")                             \
    METRIC(MEMORY_CLIENTS, "payledger_memory_bytes{part=\"clients\"}", GAUGE, MEMORY_HELP)         \
    METRIC(MEMORY_REQUESTS, "payledger_memory_bytes{part=\"requests\"}", GAUGE, MEMORY_HELP)       \
    METRIC(MEMORY_LOG, "payledger_memory_bytes{part=\"log\"}", GAUGE, MEMORY_HELP)                 \
    METRIC(MEMORY_EVENTS, "payledger_memory_bytes{part=\"events\"}", GAUGE, MEMORY_HELP)           \
    METRIC(MEMORY_OTHER, "payledger_memory_bytes{part=\"other\"}", GAUGE, MEMORY_HELP)             \
    METRIC(MEMORY_FILE, "payledger_memory_bytes{part=\"file\"}", GAUGE, MEMORY_HELP)               \
    METRIC(OPEN_FDS, "process_open_fds", GAUGE, "Open files and connections")                      \
    METRIC(MAX_FDS, "process_max_fds", GAUGE, "Limit on open files and connections")               \
    METRIC(START_TIME, "process_start_time_seconds", GAUGE, "Start time of the process")           \
    METRIC(PAYMENTS_ACCEPTED, "payledger_payments_accepted", GAUGE,                                \
           "1 while the cluster accepts payments, as seen by this node")                           \
    METRIC(MEMBERS, "payledger_members", GAUGE, "Voting nodes")                                    \
    METRIC(SPARE_NODES, "payledger_spare_nodes", GAUGE,                                            \
           "Nodes that can fail without stopping payments, as seen by this node")                  \
    METRIC(REQUESTS_FAILED, "payledger_requests_failed_total", COUNTER,                            \
           "Requests that the cluster could not serve, such as overloaded and unknown")            \
    METRIC(REQUESTS_WITHOUT_KEY, "payledger_requests_without_key_total", COUNTER,                  \
           "Requests without an API key, which would be rejected if authentication were required") \
    METRIC(FEEDS, "payledger_feeds", GAUGE,                                                        \
           "Subscriptions, streams and calls that wait for events")                                \
    METRIC(EVENTS_SENT, "payledger_events_sent_total", COUNTER,                                    \
           "Events pushed to subscriptions and streams")                                           \
    METRIC(WRONG_RESULT_TIME, "payledger_wrong_result_timestamp_seconds", GAUGE,                   \
           "When a quorum with this node last overruled a leader's result; 0 if never")            \
    METRIC(AWAITED_NODE, "payledger_awaited_node", GAUGE,                                          \
           "Node that must return before this node votes again after an unclean stop, or 0")       \
    METRIC(RECORDS_READ, "payledger_records_read_total", COUNTER,                                  \
           "Journal records read for lists and subscriptions")                                     \
    METRIC(INDEX_BYTES, "payledger_index_bytes", GAUGE,                                            \
           "Size of the trees of old payment ids and references")                                  \
    METRIC(LEDGER_GROWTH, "payledger_ledger_growth_bytes", GAUGE,                                  \
           "Estimated growth of the ledger file in the last 7 days")                               \
    METRIC(SCRUB_AGE, "payledger_scrub_age_seconds", GAUGE,                                        \
           "Time since the last complete scrub pass ended, or since the first one began")          \
    METRIC(TRANSFER_RECORDS, "payledger_transfer_records_total", COUNTER,                          \
           "Journal records replayed by state transfers")                                          \
    METRIC(DECIDING_NODE, "payledger_deciding_node", GAUGE,                                        \
           "Absent node that is needed to confirm or outvote this node's ledger, or 0")            \
    METRIC(SNAPSHOT_WAIT, "payledger_snapshot_wait_seconds", GAUGE,                                \
           "How long the next snapshot has waited for a quorum to report the same digest")         \
    METRIC(BACKUP_TIME, "payledger_backup_timestamp_seconds", GAUGE,                               \
           "When the newest complete backup run beside this node began; 0 if none is recorded")    \
    METRIC(BACKUP_SEQ, "payledger_backup_seq", GAUGE, "The seq that this backup run reached")      \
    METRIC(BACKUPS_VANISHED, "payledger_backups_vanished", GAUGE,                                  \
           "Backup directories of this node that have lost files")                                 \
    METRIC(SHORTAGE, "payledger_shortage", GAUGE,                                                  \
           "Number of the resource for which a client has just had to give way, or 0")             \
    METRIC(SHORTAGE_USER, "payledger_shortage_user", GAUGE, "Number of that client's user, or 0")  \
    METRIC(UNHEARD_NODE, "payledger_unheard_node", GAUGE,                                          \
           "Node whose log this restricted node waits for without a leader or quorum, or 0")       \
    METRIC(COPIED_NODE, "payledger_copied_node", GAUGE,                                            \
           "Node that waits with a copied data directory while there is no leader, or 0")          \
    METRIC(SHORTAGE_DELEGATES, "payledger_shortage_delegates", GAUGE,                              \
           "1 if that client is the user's delegated users, not the user")                         \
    METRIC(LOG_FLUSH_TIME, "payledger_log_flush_seconds", MICROSECONDS,                            \
           "Median time until a recent append to the Raft log was on the disk; 0 if idle")         \
    METRIC(CONFIG_STATE, "payledger_config_state", GAUGE,                                          \
           "Configuration files: 0 in effect, 1 need a reload, 2 need a restart, 3 invalid")       \
    METRIC(ADMIN_LINE, "payledger_admin_line", GAUGE,                                              \
           "1 while the emergency key of an admin line in cluster.conf is valid")                  \
    METRIC(BACKUP_APART_TIME, "payledger_backup_apart_timestamp_seconds", GAUGE,                   \
           "When the newest complete backup run to a disk other than the data's began, or 0")      \
    METRIC(BACKUP_CHECK_TIME, "payledger_backup_check_timestamp_seconds", GAUGE,                   \
           "When the last check of this node's backup ended; 0 if none is recorded")               \
    METRIC(BACKUP_CHECK_STATUS, "payledger_backup_check_status", GAUGE,                            \
           "Exit status of that check; 0 if it passed")                                            \
    METRIC(BACKUP_CHECK_NO_SPACE, "payledger_backup_check_no_space", GAUGE,                        \
           "1 if the last check of this node's backup failed only for lack of space")              \
    METRIC(OFF_SITE_CONFIGURED, "payledger_off_site_configured", GAUGE,                            \
           "1 if this node's machine is configured to copy its backup off site")                   \
    METRIC(OFF_SITE_TIME, "payledger_off_site_timestamp_seconds", GAUGE,                           \
           "When the newest backup run that was copied off site began; 0 if none is recorded")     \
    METRIC(OFF_SITE_SEQ, "payledger_off_site_seq", GAUGE, "The seq that this copy reaches")        \
    METRIC(BACKUP_MERGE_WARNING_TIME, "payledger_backup_merge_warning_timestamp_seconds", GAUGE,   \
           "When the last backup run with a merge warning began; 0 if none is recorded")           \
    METRIC(PRESERVED_LEDGERS, "payledger_preserved_ledgers", GAUGE,                                \
           "Directories ledger.kept-*, which may hold lost payments: run payledgerd missing")      \
    METRIC(NEEDED_NODE, "payledger_needed_node", GAUGE,                                            \
           "Absent non-voter whose return can end the wait for a replaced disk, or 0")             \
    METRIC(KEY_MISMATCH, "payledger_key_mismatch", GAUGE,                                          \
           "1 while the TLS key on disk does not match the certificate")                           \
    METRIC(CERTIFICATE_DUE_END, "payledger_certificate_due_end_timestamp_seconds", GAUGE,          \
           "Expiry time of the certificate in the chain whose renewal is most urgent")             \
    METRIC(CERTIFICATE_DUE_LIFETIME, "payledger_certificate_due_lifetime_seconds", GAUGE,          \
           "Whole lifetime of that certificate")

enum metric {
#define METRIC_ENUM(name, text, kind, help) METRIC_##name,
    METRICS_TABLE(METRIC_ENUM)
#undef METRIC_ENUM
        METRIC_COUNT
};

struct metrics {
    _Atomic uint64_t values[METRIC_COUNT];
};

void metric_add(struct metrics *metrics, enum metric metric, int64_t delta);
void metric_set(struct metrics *metrics, enum metric metric, uint64_t value);
uint64_t metric_get(const struct metrics *metrics, enum metric metric);

/* The Prometheus name with its labels, and whether it is a counter (else a gauge). */
const char *metric_name(enum metric metric);
bool metric_is_counter(enum metric metric);

/* The memory that a node with these values has of its own: all parts but the file. */
uint64_t metrics_memory_bytes(const uint64_t values[METRIC_COUNT]);

/* Appends the whole table as Prometheus text format 0.0.4. */
void metrics_render(const struct metrics *metrics, struct buffer *out);

#endif
