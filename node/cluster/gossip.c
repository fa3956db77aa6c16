/*
 * What nodes tell each other about themselves every STATUS_PERIOD_MS, and what is made of it:
 * cluster.status, readiness, and the hold on snapshots while a peer fetches a copy.
 */
#include "node/cluster/cluster.h"
#include "node/recovery/recovery.h"
#include "node/request/request.h"
#include "node/transfer/transfer.h"

#include "base/mutant.h"
#include "base/net/address.h"
#include "base/system/log.h"
#include "ledger/model/level.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char *const PART = "gossip";

#define LEADERLESS_LOG_NS ((uint64_t)LEADERLESS_LOG_MS * 1000000)
/* An attempt at the other place may just have begun, and the pause behind it is as long. */
#define PLACE_TURN_NS  ((uint64_t)3 * PEER_CONNECT_MS * 1000000)
#define PLACE_FIRST_NS (PLACE_TURN_NS / 6)

/* Reads end within 10 s without a quorum. This leaves time for the next look, and for a late one.
 */
enum { ALONE_MS = 10000 - 2 * STATUS_PERIOD_MS };

struct gossip {
    struct lag lag;
    uint64_t informed_ns; /* when it started, or last had news from a quorum with a leader */
    uint64_t leaderless_since_ns; /* 0: there is a leader */
    uint64_t leaderless_at_ns;    /* the next log line about that */
    struct problems problems;
    _Atomic uint64_t ticked_ns; /* the core loop's last tick; 0: none yet. Any thread. */
    pthread_mutex_t status_lock;
    struct cluster_status status; /* the copy that the workers read */
};

void gossip_open(struct node *node)
{
    node->gossip = node_state_new(node, sizeof(*node->gossip));
    node->gossip->status_lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
}

static void own_client_address(const struct node *node, char text[ADDRESS_TEXT_BYTES])
{
    const struct config_node *self = config_self(node->config);
    address_format(self->client_host, self->client_port, text);
}

static void own_peer_address(const struct node *node, char text[ADDRESS_TEXT_BYTES])
{
    const struct config_node *self = config_self(node->config);
    address_format(self->peer_host, self->peer_port, text);
}

/* ---- telling ------------------------------------------------------------------------------- */

static void status_send(struct node *node, uint64_t now_ns)
{
    struct position position = ledger_thread_position(node->ledger_thread);
    char client_address[ADDRESS_TEXT_BYTES];
    char peer_address[ADDRESS_TEXT_BYTES];
    own_client_address(node, client_address);
    own_peer_address(node, peer_address);
    struct link_item item = {.kind = LINK_STATUS};
    struct link_status *status = &item.status;
    status->role = (uint8_t)node->role;
    status->copy_active = copy_active(node, now_ns);
    status->room = handover_room(node);
    status->flags =
        (uint8_t)(PEER_ADOPTS_LEVEL | PEER_READ_INDEX | (node->storage.low ? PEER_LOW_STORAGE : 0) |
                  (node->stop != STOP_NO ? PEER_STOPPING : 0));
    status->flags |= node->confirm != NULL ? PEER_CONFIRMS | PEER_DEDUCES : 0;
    status->leader = node->leader;
    status->term = node->term;
    status->seq = position.seq;
    status->index = position.index;
    status->digest = position.digest;
    status->client_address = text_of(client_address);
    status->peer_address = text_of(peer_address);
    status->level_oldest = LEVEL_OLDEST;
    status->level_known = LEVEL_NEWEST;
    status->version = TEXT(PAYLEDGER_VERSION);
    status->report = gossip_report(node, position.time_ns, now_ns);
    status->counters_count = METRIC_COUNT;
    for (uint32_t i = 0; i < METRIC_COUNT; i++) {
        status->counters[i] = metric_get(&node->metrics, (enum metric)i);
    }
    for (uint32_t i = 0; i < node->peers_count; i++) {
        clocks_tell(node, now_ns, status);
        gossip_trip_tell(&node->peers[i], clock_monotonic_ns(node->clock), status);
        fence_send(node, &node->peers[i]);
        peer_item(node, node->peers[i].id, &item);
        told_send(node, &node->peers[i]);
    }
}

/* What a peer says of itself is shown to people, in logs and in JSON: only what it should be. */
static bool address_read(struct text told, char address[ADDRESS_TEXT_BYTES])
{
    char host[HOST_BYTES_MAX + 1];
    uint16_t port = 0;
    if (!address_parse(told, host, &port)) {
        return false;
    }
    address_format(host, port, address);
    return true;
}

static bool is_plain(struct text told)
{
    for (size_t i = 0; i < told.size; i++) {
        if (told.data[i] <= ' ' || told.data[i] > '~') {
            return false;
        }
    }
    return told.size > 0;
}

/*
 * A node that is heard, and not reached where cluster.conf says, may have moved. Or the file is
 * right, and names a way that only this node has: both places are tried in turn.
 */
static void places_try(struct node *node, struct peer_state *peer, struct consensus_peer place)
{
    const struct config_node *named = config_node(node->config, peer->id);
    if (named == NULL || peer->link_up) {
        peer->unreached_ns = 0;
        return;
    }
    peer->unreached_ns = peer->unreached_ns != 0 ? peer->unreached_ns : peer->heard_at_ns;
    const uint64_t turn =
        (peer->heard_at_ns - peer->unreached_ns + PLACE_TURN_NS - PLACE_FIRST_NS) / PLACE_TURN_NS;
    if (turn % 2 == 0) {
        memcpy(place.host, named->peer_host, sizeof(place.host));
        place.port = named->peer_port;
    }
    if (turn > 0) {
        consensus_move(node->consensus, &place);
    }
}

static void peer_address_hear(struct node *node, struct peer_state *peer, struct text told)
{
    struct consensus_peer place = {.id = peer->id};
    char address[ADDRESS_TEXT_BYTES];
    if (!address_parse(told, place.host, &place.port)) {
        return;
    }
    places_try(node, peer, place);
    address_format(place.host, place.port, address);
    if (strcmp(address, peer->peer_address) == 0) {
        return;
    }
    if (!config_node(node->config, peer->id)) {
        log_info(PART, "node %u is not in cluster.conf; using its advertised address %s", peer->id,
                 address);
        consensus_move(node->consensus, &place);
    } else if (peer->peer_address[0] != '\0') {
        /* cluster.conf here may name a place that the node has left. */
        log_info(PART, "node %u advertises the address %s, but the local cluster.conf says %s",
                 peer->id, address, peer->peer_address);
    }
    memcpy(peer->peer_address, address, sizeof(address));
}

void gossip_on_status(struct node *node, uint32_t id, const struct link_status *status)
{
    struct peer_state *peer = node_peer(node, id);
    assert(peer != NULL);
    const uint64_t now_ns = clock_monotonic_ns(node->clock);
    if (peer->link_up && !peer_reachable(peer, now_ns)) {
        node->gossip_at_ns = 0; /* the others still take this link to be down */
    }
    peer->heard_at_ns = now_ns;
    gossip_trip_hear(peer, status);
    peer->answers = peer->link_up && fence_admits(node, peer);
    clocks_hear(node, peer, status);
    peer->status = *status;
    levels_compare(node);
    peer_address_hear(node, peer, status->peer_address);
    char address[ADDRESS_TEXT_BYTES];
    if (address_read(status->client_address, address)) {
        memcpy(peer->client_address, address, sizeof(address));
    }
    if (is_plain(status->version) && !text_equal(status->version, text_of(peer->version))) {
        assert(status->version.size < sizeof(peer->version));
        memcpy(peer->version, status->version.data, status->version.size);
        peer->version[status->version.size] = '\0';
        if (strverscmp(peer->version, PEER_RELEASE_OLDEST) < 0) {
            log_error(PART,
                      "node %u runs %s, and only " PEER_RELEASE_OLDEST
                      " may run beside this release: upgrade that node",
                      peer->id, peer->version);
        }
    }
    peer->status.client_address = text_of(peer->client_address);
    peer->status.peer_address = text_of(peer->peer_address);
    peer->status.version = text_of(peer->version);
}

/* ---- cluster.status ------------------------------------------------------------------------ */

static void node_fill_self(struct node *node, uint64_t now_ns, struct cluster_node *out)
{
    struct position position = ledger_thread_position(node->ledger_thread);
    *out = (struct cluster_node){.id = node->id,
                                 .term = node->term,
                                 .seq = position.seq,
                                 .index = position.index,
                                 .log_index = consensus_stored_end(node->consensus).index,
                                 .digest = position.digest,
                                 .votes = node->votes,
                                 .is_member = membership_has(node, node->id),
                                 .reachable = true,
                                 .version = PAYLEDGER_VERSION,
                                 .level_known = LEVEL_NEWEST,
                                 .takes_part = told_takes_part(node),
                                 .lags = !node->gossip->lag.is_near,
                                 .stopping = node->stop != STOP_NO,
                                 .low_storage = node->storage.low,
                                 .refuses = node->storage.room == ROOM_REFUSES};
    out->role = node->role == ROLE_LEADER      ? "leader"
                : node->role == ROLE_CANDIDATE ? "candidate"
                                               : "follower";
    own_client_address(node, out->client_address);
    out->report = gossip_report(node, position.time_ns, now_ns);
    out->counters_count = METRIC_COUNT;
    for (uint32_t i = 0; i < METRIC_COUNT; i++) {
        out->counters[i] = metric_get(&node->metrics, (enum metric)i);
    }
}

static void node_fill_peer(const struct node *node, const struct peer_state *peer, uint64_t now_ns,
                           struct cluster_node *out)
{
    *out = (struct cluster_node){.id = peer->id,
                                 .term = peer->status.term,
                                 .seq = peer->status.seq,
                                 .index = peer->status.index,
                                 .log_index = peer->log.end.index,
                                 .digest = peer->status.digest,
                                 .votes = !peer->is_guest,
                                 .is_member = membership_has(node, peer->id),
                                 .reachable = peer_reachable(peer, now_ns),
                                 .clock_offset_ns = clocks_peer_offset(node, peer),
                                 .level_known = peer->status.level_known,
                                 .lags = !peer->lag.is_near,
                                 .stopping = (peer->status.flags & PEER_STOPPING) != 0,
                                 .low_storage = (peer->status.flags & PEER_LOW_STORAGE) != 0,
                                 .refuses = peer->status.room == ROOM_REFUSES,
                                 .has_other_history = fence_peer_differs(node, peer),
                                 .runs_twice = told_runs_twice(peer, now_ns)};
    const uint64_t heard_ns =
        peer->heard_at_ns == 0 ? node->gossip->problems.begun_ns : peer->heard_at_ns;
    out->silent_ns = heard_ns == 0 ? 0 : now_ns - heard_ns;
    out->takes_part = peer->heard_at_ns == 0 || peer->status.counters[METRIC_TAKES_PART] == 1;
    out->role = !out->reachable                       ? "unknown"
                : peer->status.role == ROLE_LEADER    ? "leader"
                : peer->status.role == ROLE_CANDIDATE ? "candidate"
                                                      : "follower";
    memcpy(out->client_address, peer->client_address, sizeof(out->client_address));
    memcpy(out->version, peer->version, sizeof(out->version));
    out->report = peer->status.report;
    out->counters_count = peer->status.counters_count;
    memcpy(out->counters, peer->status.counters, sizeof(out->counters));
}

/* Raft tells a node that is no member of no leader: then who says that it leads. 0: nobody. */
static uint32_t leader_heard(const struct node *node, uint64_t now_ns)
{
    for (uint32_t i = 0; i < node->peers_count && node->leader == 0 && !node->votes; i++) {
        const struct peer_state *peer = &node->peers[i];
        if (peer_reachable(peer, now_ns) && peer->status.role == ROLE_LEADER) {
            return peer->id;
        }
    }
    return node->leader;
}

/* What this node sees of it: a leader that is cut off may still think that it leads. */
static bool payments_accepted(struct node *node, uint64_t now_ns)
{
    if ((diverge_status(node).rounds > 1 && atomic_load(&node->admission.comparing)) ||
        (node->leader == node->id && atomic_load(&node->admission.unagreed))) {
        return false; /* no quorum agrees on a digest */
    }
    if (node->leader == node->id) {
        return node->role == ROLE_LEADER && node->epoch_runs && node->storage.room != ROOM_REFUSES;
    }
    const struct peer_state *leader = node_peer(node, leader_heard(node, now_ns));
    return leader != NULL && peer_reachable(leader, now_ns) && leader->status.room != ROOM_REFUSES;
}

static void problems_refresh(struct node *node, uint64_t now_ns, struct cluster_status *status)
{
    const struct position position = ledger_thread_position(node->ledger_thread);
    struct problems_now now = {.voters = node_voters(node),
                               .now_ns = now_ns,
                               .wall_ns = clock_wall_ns(node->clock),
                               .disk_reserve_bytes = node->config->disk_reserve_bytes,
                               .confirms = node->confirm != NULL,
                               .has_users = position.users_count > 0};
    scrubber_stranded_text(node->scrubber, now.stranded, sizeof(now.stranded));
    status->closed = position.closed;
    status->payments_accepted = payments_accepted(node, now_ns);
    problems_look(&node->gossip->problems, &now, status);
    metric_set(&node->metrics, METRIC_PAYMENTS_ACCEPTED, status->payments_accepted ? 1 : 0);
    metric_set(&node->metrics, METRIC_MEMBERS, status->members);
    metric_set(&node->metrics, METRIC_SPARE_NODES, status->spare);
}

/* Compares each node's index with the leader's. While no leader is heard, no node is near. */
static void lags_look(struct node *node, uint64_t own_index, uint64_t now_ns)
{
    const struct peer_state *leader = node_peer(node, leader_heard(node, now_ns));
    const bool has_leader = node->role == ROLE_LEADER ||
                            (leader != NULL && leader->answers && peer_reachable(leader, now_ns));
    const uint64_t leader_index = leader != NULL ? leader->status.index : own_index;
    if (!has_leader || node->role == ROLE_LEADER) {
        node->gossip->lag = (struct lag){0};
    }
    if (has_leader) {
        lag_look(&node->gossip->lag, own_index, leader_index, now_ns);
    }
    for (uint32_t i = 0; i < node->peers_count; i++) {
        struct peer_state *peer = &node->peers[i];
        const bool is_heard = has_leader && peer->answers && peer_reachable(peer, now_ns);
        if (!is_heard || peer == leader) {
            peer->lag = (struct lag){0};
        }
        if (is_heard) {
            lag_look(&peer->lag, peer->status.index, leader_index, now_ns);
        }
    }
}

/* A lack of storage does not count here: the node still serves reads. */
static bool node_ready(struct node *node, uint64_t now_ns, char *reason, size_t size)
{
    const char *why = NULL;
    if (node->stop != STOP_NO) {
        why = "the node is stopping";
    } else if (diverge_status(node).asking) {
        why = "the node is comparing its state with its peers";
    } else if (contradiction_holds(node)) {
        why = "the node is checking with its peers whether its ledger is corrupt";
    } else if (node->leader == 0) {
        why = "no leader is known";
    } else if (node->role == ROLE_LEADER && !node->epoch_runs) {
        why = "the leader has just been elected";
    } else if (node->role != ROLE_LEADER) {
        struct peer_state *leader = node_peer(node, node->leader);
        if (leader == NULL || !leader->answers) {
            why = "the leader is not connected";
        } else if (!peer_reachable(leader, now_ns)) {
            why = "the leader is not responding";
        } else if (!node->votes) {
            why = "the node is joining the cluster: its ledger may be far behind";
        } else if (!node->gossip->lag.is_near) {
            why = "the node is catching up with the leader";
        }
    }
    (void)snprintf(reason, size, "%s", why == NULL ? "" : why);
    return why == NULL;
}

/* A node that catches up passes through earlier memberships. During a change the leader reports no
 * index of its members, and any entry that it has applied may hold the last ones. */
static bool members_are_stale(struct node *node)
{
    const struct peer_state *leader = node_peer(node, node->leader);
    if (leader == NULL) {
        return false;
    }
    const uint64_t index = leader->log.members_index;
    return consensus_last_stored(node->consensus) < (index != 0 ? index : leader->status.index);
}

void gossip_refresh(struct node *node)
{
    uint64_t now_ns = clock_monotonic_ns(node->clock);
    membership_learn(node);
    const struct position position = ledger_thread_position(node->ledger_thread);
    metric_set(&node->metrics, METRIC_TAKES_PART, told_takes_part(node) ? 1 : 0);
    metric_set(&node->metrics, METRIC_LEDGER_TIME, (uint64_t)position.time_ns / 1000000000);
    lags_look(node, position.index, now_ns);
    struct consensus_members members;
    consensus_members(node->consensus, &members);
    struct cluster_status status = {.node = node->id,
                                    .members_pending = !members.settled,
                                    .members_stale = members_are_stale(node),
                                    .level = position.level,
                                    .trip_ms = node_trip_ms(node),
                                    .leader = node->leader,
                                    .term = node->term,
                                    .cluster_id = datadir_identity(node->dir)->cluster_id};
    memcpy(status.cluster, node->config->cluster, sizeof(status.cluster));
    status.ready = node_ready(node, now_ns, status.ready_reason, sizeof(status.ready_reason));
    node_fill_self(node, now_ns, &status.nodes[status.nodes_count++]);
    for (uint32_t i = 0; i < node->peers_count; i++) {
        struct cluster_node shown;
        node_fill_peer(node, &node->peers[i], now_ns, &shown);
        if (!shown.votes && !shown.is_member && !shown.reachable &&
            !config_node(node->config, shown.id)) {
            continue; /* it was removed */
        }
        uint32_t at = status.nodes_count++;
        for (; at > 0 && status.nodes[at - 1].id > shown.id; at--) {
            status.nodes[at] = status.nodes[at - 1];
        }
        status.nodes[at] = shown;
    }
    clocks_show(node, &status);
    overload_show(node, &status);
    problems_refresh(node, now_ns, &status);
    pthread_mutex_lock(&node->gossip->status_lock);
    node->gossip->status = status;
    pthread_mutex_unlock(&node->gossip->status_lock);
}

static bool hangs(uint64_t moved_ns, uint64_t now_ns)
{
    return moved_ns != 0 && now_ns > moved_ns + (uint64_t)HANG_MS * 1000000;
}

/* Seen from outside: a thread that hangs, mostly in a write to the disk, can not say so itself. */
static void hang_look(struct node *node, struct cluster_status *status)
{
    const uint64_t core_ns = atomic_load(&node->gossip->ticked_ns);
    const uint64_t ledger_ns = ledger_thread_moved_ns(node->ledger_thread);
    const uint64_t now_ns = clock_monotonic_ns(node->clock);
    if (hangs(core_ns, now_ns) || hangs(ledger_ns, now_ns)) {
        status->ready = false;
        (void)snprintf(status->ready_reason, sizeof(status->ready_reason),
                       "the node has been stalled for more than %d s: check its disk",
                       HANG_MS / 1000);
        status->payments_accepted = false;
        (void)snprintf(status->summary, sizeof(status->summary),
                       "Node %u is stalled: check its disk. Query another node to see whether "
                       "payments are running.",
                       status->node);
    }
}

/* Any thread. The asked node's own position is always the newest. */
void node_status(void *data, struct cluster_status *status)
{
    struct node *node = data;
    struct position position = ledger_thread_position(node->ledger_thread);
    pthread_mutex_lock(&node->gossip->status_lock);
    *status = node->gossip->status;
    pthread_mutex_unlock(&node->gossip->status_lock);
    hang_look(node, status);
    for (uint32_t i = 0; i < status->nodes_count; i++) {
        struct cluster_node *self = &status->nodes[i];
        if (self->id == node->id) {
            self->seq = position.seq;
            self->index = position.index;
            self->digest = position.digest;
            for (uint32_t m = 0; m < METRIC_COUNT; m++) {
                self->counters[m] = metric_get(&node->metrics, (enum metric)m);
            }
        }
    }
}

void node_metrics(void *data, struct buffer *out)
{
    struct cluster_status status;
    node_status(data, &status);
    problems_render(&status, out);
    write_format(out,
                 "# HELP payledger_round_trip_seconds Round trip to the farthest peer; 0 if near\n"
                 "# TYPE payledger_round_trip_seconds gauge\n"
                 "payledger_round_trip_seconds %u.%03u\n",
                 status.trip_ms / 1000, status.trip_ms % 1000);
}

/* ---- leaders, snapshots -------------------------------------------------------------------- */

/* "2, 3": the peers that are not heard of; "" where all are. */
static void silent_peers(const struct node *node, uint64_t now_ns, char *text, size_t size)
{
    size_t used = 0;
    text[0] = '\0';
    for (uint32_t i = 0; i < node->peers_count; i++) {
        if (!peer_reachable(&node->peers[i], now_ns) && used < size) {
            int added =
                snprintf(text + used, size - used, "%s%u", used > 0 ? ", " : "", node->peers[i].id);
            used += added > 0 ? (size_t)added : 0;
        }
    }
}

/* The latest time since which enough peers for a quorum have been heard; 0: never. */
static uint64_t quorum_heard_ns(const struct node *node, uint64_t now_ns)
{
    const uint32_t needed = node_voters(node) / 2;
    uint64_t latest_ns = needed == 0 ? now_ns : 0;
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const uint64_t since_ns = node->peers[i].heard_at_ns;
        uint32_t heard = 0;
        for (uint32_t j = 0; j < node->peers_count; j++) {
            heard += !node->peers[j].is_guest && node->peers[j].heard_at_ns >= since_ns;
        }
        latest_ns = heard >= needed && since_ns > latest_ns ? since_ns : latest_ns;
    }
    return latest_ns;
}

/* Raft gives up a leader only some election timeouts after a partition. That time counts too. */
static void alone_watch(struct node *node, uint64_t now_ns)
{
    struct gossip *gossip = node->gossip;
    if (gossip->informed_ns == 0) {
        gossip->informed_ns = now_ns;
    } else if (node->leader != 0) {
        const uint64_t heard_ns =
            MUTANT("cut-off-noticed-late") ? now_ns : quorum_heard_ns(node, now_ns);
        gossip->informed_ns = heard_ns > gossip->informed_ns ? heard_ns : gossip->informed_ns;
    }
    const uint64_t limit_ms = MUTANT("cut-off-reads-last") ? 50000 : ALONE_MS;
    atomic_store(&node->admission.alone,
                 node->leader == 0 && now_ns >= gossip->informed_ns + limit_ms * 1000000);
}

/* A cluster that can not elect stands still: its log must say so, and who is missing. */
static void leader_watch(struct node *node, uint64_t now_ns)
{
    if (node->leader != 0 || node->stop != STOP_NO) {
        if (node->leader != 0 && node->gossip->leaderless_at_ns >
                                     node->gossip->leaderless_since_ns + LEADERLESS_LOG_NS) {
            log_info(
                PART, "node %u is the leader, after %llu s without one", node->leader,
                (unsigned long long)((now_ns - node->gossip->leaderless_since_ns) / 1000000000));
        }
        node->gossip->leaderless_since_ns = 0;
        node->gossip->leaderless_at_ns = 0;
        return;
    }
    if (node->gossip->leaderless_since_ns == 0) {
        node->gossip->leaderless_since_ns = now_ns;
        node->gossip->leaderless_at_ns = now_ns + LEADERLESS_LOG_NS;
        return;
    }
    if (now_ns < node->gossip->leaderless_at_ns) {
        return;
    }
    node->gossip->leaderless_at_ns = now_ns + LEADERLESS_LOG_NS;
    const uint32_t leader = leader_heard(node, now_ns);
    if (leader != 0) {
        log_warn(PART,
                 "node %u leads a cluster of which this node is not a member: add a new node with "
                 "`payledger cluster add`, or stop this node if it was removed",
                 leader);
        return;
    }
    char silent[8 * NODES_MAX];
    silent_peers(node, now_ns, silent, sizeof(silent));
    log_warn(PART, "no leader for %llu s: %s%s",
             (unsigned long long)((now_ns - node->gossip->leaderless_since_ns) / 1000000000),
             silent[0] != '\0' ? "unreachable peers: " : "all peers are reachable", silent);
}

void gossip_tick(struct node *node, uint64_t now_ns)
{
    atomic_store(&node->gossip->ticked_ns, now_ns);
    if (now_ns < node->gossip_at_ns) {
        return;
    }
    node->gossip_at_ns = now_ns + (uint64_t)STATUS_PERIOD_MS * 1000000;
    status_send(node, now_ns);
    clocks_look(node, now_ns);
    core_level_look(node);
    alone_watch(node, now_ns);
    leader_watch(node, now_ns);
    forward_look(node, now_ns);
    handover_look(node, now_ns);
    overload_look(node, now_ns);
    transfer_tick(node, now_ns);
    gossip_refresh(node);
    consensus_set_trip(node->consensus, node_trip_ms(node));
    handover_prefer(node, &node->gossip->status, now_ns); /* only this thread writes the status */
}
