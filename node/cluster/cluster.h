/* Roles and proposals, gossip, clocks, membership and leadership transfer. */
#ifndef NODE_CLUSTER_H
#define NODE_CLUSTER_H

#include "node/state/internal.h"

/* ---- core.c */
void core_open(struct node *node);
/* Frees the entries that were never proposed. */
void core_close(struct node *node);
/* Has this process led or followed a leader? */
bool core_had_leader(const struct node *node);
/* Keeps new entries back until this time, or ends the hold with 0. membership_tick releases them.
 */
void core_hold(struct node *node, uint64_t until_ns);
uint64_t core_held_until(const struct node *node);
void core_on_snapshot(void *data, uint64_t index);
void core_on_role(void *data, enum consensus_role role, uint64_t term, uint32_t leader);
void core_on_apply(void *data, uint64_t index, const uint8_t *bytes, size_t size);
void core_events(struct node *node);
/* Proposes the entries that were held. */
void core_entries_release(struct node *node);
/* Restarts the epoch if an older node that started late needs another feature level. */
void core_level_look(struct node *node);
void core_tick(struct node *node, uint64_t now_ns);

/* ---- gossip.c */
void gossip_open(struct node *node);
void gossip_tick(struct node *node, uint64_t now_ns);
void gossip_on_status(struct node *node, uint32_t peer, const struct link_status *status);
void gossip_refresh(struct node *node);
void node_status(void *data, struct cluster_status *status);

/* Appends payledger_problem; its data is the node. Any thread. */
void node_metrics(void *data, struct buffer *out);

/* ---- gossip_report.c */
struct node_report gossip_report(const struct node *node, int64_t ledger_ns, uint64_t now_ns);
/* Measure peer->trip_ms with the status messages to and from that peer. */
void gossip_trip_tell(const struct peer_state *peer, uint64_t now_ns, struct link_status *status);
void gossip_trip_hear(struct peer_state *peer, const struct link_status *status);

/* ---- footprint.c */
void footprint_open(struct node *node);
void footprint_tick(struct node *node, uint64_t now_ns);

/* ---- handover.c */
void handover_open(struct node *node);
/* Each TICK_MS: measures how late the ticks come. */
void handover_tick(struct node *node, uint64_t now_ns);
/* Does this node lack CPU time or memory? */
bool handover_is_stalled(const struct node *node);
/* Each STATUS_PERIOD_MS. */
void handover_look(struct node *node, uint64_t now_ns);
/* Each STATUS_PERIOD_MS: returns leadership to the preferred leader when that is due. */
void handover_prefer(struct node *node, const struct cluster_status *status, uint64_t now_ns);
/* The reachable peer with room whose ledger is furthest, and not far behind; 0: none. */
uint32_t handover_heir(const struct node *node, uint64_t now_ns);
/* How long a new entry must wait, so that writes do not outrun the reports of free space. */
uint64_t handover_write_delay_ms(const struct node *node);
/* Each tick of a stop: transfers leadership. True: a successor leads, or none is needed. */
bool handover_before_stop(struct node *node, uint64_t now_ns);
/* What the others are told: may this node lead? */
enum node_room handover_room(const struct node *node);

/* ---- levels.c */
/* After each status of a peer: a new ledger must not start at a level that stops a node. */
void levels_compare(struct node *node);
/*
 * The level that a restored ledger must change to before its first new record, because a peer with
 * an older program has restored the same journal to that level. 0: no change.
 */
uint32_t levels_restored(const struct node *node, const struct position *position);

/* ---- membership.c */
void membership_open(struct node *node);
/* True once this node was removed from the cluster. The process then stops. */
bool membership_is_removed(const struct node *node);
/* Each TICK_MS. */
void membership_tick(struct node *node, uint64_t now_ns);
/* As members_want of the gateway; its data is the node. Any thread. */
void membership_want(void *data, const struct members_wish *wish);
/* A client of another node wants it of this one, if it leads. */
void membership_heed(struct node *node, const struct members_wish *wish);
/* Is the node a member in any life, with a vote or without? A leader knows; others may lag. */
bool membership_has(const struct node *node, uint32_t id);

/* ---- overload.c */
void overload_open(struct node *node);
/* Each STATUS_PERIOD_MS. */
void overload_look(struct node *node, uint64_t now_ns);
/* The gateway's `shortage`; its data is the node. Any thread. */
void overload_note(void *data, enum shortage shortage, uint64_t user, const char *address);
/* Fills in each node's `shortage`, and sets admission.flooded. */
void overload_show(struct node *node, struct cluster_status *status);

/* ---- proceed.c */
void proceed_open(struct node *node);
/* Each TICK_MS. */
void proceed_tick(struct node *node, uint64_t now_ns);
/* A peer passes the operator's command on. It ends only a wait of the same kind. */
void proceed_heed(struct node *node, uint64_t kind, uint32_t without);

/* ---- clocks.c */
void clocks_open(struct node *node);
/* The clock that gives ledger time. */
struct log_clock *clocks_log(const struct node *node);
void clocks_tell(const struct node *node, uint64_t now_ns, struct link_status *status);
void clocks_hear(struct node *node, struct peer_state *peer, const struct link_status *status);
/* Each STATUS_PERIOD_MS. */
void clocks_look(struct node *node, uint64_t now_ns);
/* A person says that log time may jump as far as a majority's clocks are. Any thread; the leader
 * hears of it within STATUS_PERIOD_MS. */
void clocks_allow(void *data);
/* How far a peer's clock is ahead of the ledger's; of this node's where there is none yet. */
int64_t clocks_peer_offset(const struct node *node, const struct peer_state *peer);
void clocks_show(struct node *node, struct cluster_status *status);

#endif
