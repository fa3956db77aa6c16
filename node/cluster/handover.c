/*
 * A leader that can not work hands over: one that is short of room or time, to a node that has
 * both; one whose ledger applies nothing though work waits (a disk that hangs, memory that is
 * swapped), to any. Payments are rejected (storage_full) if the leader lacks space and cannot hand
 * over, or if no quorum has space. A slow leader keeps leading if all nodes are slow.
 */
#include "node/cluster/cluster.h"

#include "base/system/log.h"
#include "node/datadir/fault.h"
#include "node/policy/pace.h"
#include "node/policy/preferred.h"
#include "node/state/errand.h"

#include <sys/statvfs.h>

static const char *const PART = "handover";

enum {
    DISK_PERIOD_MS = 250,
    HANDOVER_PERIOD_MS = 10000,  /* between two tries */
    HANDOVER_MS_MAX = 2000,      /* who still leads then refuses until the next one */
    STORAGE_BURST_PARTS = 8,     /* writes may take one such part of the free space at once, */
    STORAGE_RATE_PARTS = 48,     /* and one such part in each STATUS_PERIOD_MS */
    STORAGE_DELAY_MS_MAX = 2000, /* of one entry: less than a request's time limit */
    STUCK_MS = 3000,
    STUCK_GAP_MS_MAX = 500, /* between two looks: a process that was stopped was not stuck */
    HEIR_ENTRIES_MAX = RAFT_SNAPSHOT_TRAILING /* an heir is at most so far behind */
};

struct measure {
    uint64_t map_room;
    bool has_disk; /* before the errand: it is wanted */
    struct statvfs disk;
};

struct handover {
    struct errand errand; /* fills in `measure` */
    struct measure measure;
    bool is_measured, map_short;
    uint64_t disk_at_ns;     /* the next look at the free space */
    uint64_t handed_over_ns; /* the last attempt to transfer leadership; 0: none */
    uint32_t stop_transfers; /* attempts since the node began to stop */
    struct pace pace;
    struct preferred preferred;
    bool slow;                /* the log has reported a lack of CPU time */
    uint64_t stuck_index;     /* the ledger stays at this index although work waits, */
    uint64_t stuck_ns;        /* and has done so for this long */
    uint64_t stuck_looked_ns; /* the last check for that */
};

void handover_open(struct node *node)
{
    node->handover = node_state_new(node, sizeof(*node->handover));
}

void handover_tick(struct node *node, uint64_t now_ns)
{
    pace_look(&node->handover->pace, now_ns);
}

bool handover_is_stalled(const struct node *node)
{
    return pace_is_short(&node->handover->pace);
}

/* Both calls may wait for the disk. */
static void storage_measure(struct node *node)
{
    struct measure *measure = &node->handover->measure;
    fault_suspect(true);
    measure->map_room = ledger_room(node->ledger);
    fault_suspect(false);
    measure->has_disk = measure->has_disk && statvfs(datadir_path(node->dir), &measure->disk) == 0;
}

static void storage_publish(struct node *node)
{
    const struct measure *measure = &node->handover->measure;
    const uint64_t map_bytes = node->config->map_bytes;
    /* LMDB maps the whole file, also one that is larger than map_mb. */
    const uint64_t room = measure->map_room < map_bytes ? measure->map_room : map_bytes;
    metric_set(&node->metrics, METRIC_LEDGER_MAP_BYTES, map_bytes);
    metric_set(&node->metrics, METRIC_LEDGER_BYTES, map_bytes - room);
    node->handover->map_short = problems_map_is_short(map_bytes, room);
    if (measure->has_disk) {
        const uint64_t available = (uint64_t)measure->disk.f_bavail * measure->disk.f_frsize;
        metric_set(&node->metrics, METRIC_DISK_FREE, available);
        node->storage.disk_short = available < node->config->disk_reserve_bytes;
    }
    node->handover->is_measured = true;
}

/* Would the next entry need a node that is below its reserve in order to be committed? */
static bool quorum_is_low(const struct node *node, uint64_t now_ns)
{
    uint32_t low = node->storage.low ? 1 : 0;
    uint32_t heard = 1;
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        if (peer_reachable(peer, now_ns) && !peer->is_guest) {
            heard++;
            low += (peer->status.flags & PEER_LOW_STORAGE) != 0 ? 1 : 0;
        }
    }
    return low > 0 && heard - low <= node_voters(node) / 2;
}

/* A write takes disk space twice, in the log and in the ledger. */
static uint64_t space_of(uint64_t map_bytes, uint64_t used_bytes, uint64_t disk_bytes)
{
    return map_bytes - used_bytes < disk_bytes / 2 ? map_bytes - used_bytes : disk_bytes / 2;
}

/* The most that both this node and a quorum can still store. */
static uint64_t quorum_space(const struct node *node, uint64_t now_ns)
{
    uint64_t spaces[NODES_MAX];
    uint32_t count = 1;
    spaces[0] = space_of(node->config->map_bytes, metric_get(&node->metrics, METRIC_LEDGER_BYTES),
                         metric_get(&node->metrics, METRIC_DISK_FREE));
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        const uint64_t *told = peer->status.counters;
        if (!peer_reachable(peer, now_ns) || peer->is_guest || told[METRIC_LEDGER_MAP_BYTES] == 0) {
            continue;
        }
        const uint64_t space = space_of(told[METRIC_LEDGER_MAP_BYTES], told[METRIC_LEDGER_BYTES],
                                        told[METRIC_DISK_FREE]);
        uint32_t at = count++;
        for (; at > 1 && spaces[at - 1] < space; at--) {
            spaces[at] = spaces[at - 1];
        }
        spaces[at] = space < spaces[0] ? space : spaces[0];
    }
    const uint32_t needed = node_voters(node) / 2 + 1;
    return spaces[(needed < count ? needed : count) - 1];
}

/*
 * A write shows in a node's free space only after a commit and a status message. A small reserve
 * would be used up by then, so writes slow down in proportion to the space that is left.
 */
static void writes_pace(struct node *node, uint64_t now_ns, bool takes_writes)
{
    const uint64_t space = quorum_space(node, now_ns);
    const uint64_t used = atomic_load(&node->admission.storage_used);
    const uint64_t allowed = space / STORAGE_RATE_PARTS;
    atomic_fetch_sub(&node->admission.storage_used,
                     takes_writes && allowed < used ? allowed : used);
    atomic_store(&node->admission.storage_limit, takes_writes ? space / STORAGE_BURST_PARTS : 0);
}

uint64_t handover_write_delay_ms(const struct node *node)
{
    const uint64_t limit = atomic_load(&node->admission.storage_limit);
    const uint64_t used = atomic_load(&node->admission.storage_used);
    if (limit == 0 || used <= limit) {
        return 0;
    }
    const uint64_t delay_ms =
        (used - limit) * STATUS_PERIOD_MS * STORAGE_RATE_PARTS / (limit * STORAGE_BURST_PARTS);
    return delay_ms < STORAGE_DELAY_MS_MAX ? delay_ms : STORAGE_DELAY_MS_MAX;
}

/* A node that has just started ignores a transfer until it has heard this leader. */
static bool is_better_heir(const struct node *node, const struct link_status *one,
                           const struct link_status *other)
{
    const bool one_follows = consensus_number(one->leader) == node->id;
    const bool other_follows = consensus_number(other->leader) == node->id;
    return one_follows != other_follows ? one_follows : one->index > other->index;
}

uint32_t handover_heir(const struct node *node, uint64_t now_ns)
{
    const uint64_t index = ledger_thread_position(node->ledger_thread).index;
    const struct peer_state *heir = NULL;
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        if (peer_reachable(peer, now_ns) && !peer->is_guest && peer->status.room == ROOM_ENOUGH &&
            peer->status.index + HEIR_ENTRIES_MAX >= index &&
            (heir == NULL || is_better_heir(node, &peer->status, &heir->status))) {
            heir = peer;
        }
    }
    return heir == NULL ? 0 : heir->id;
}

enum node_room handover_room(const struct node *node)
{
    const bool unfit = node->handover->slow || node->stop != STOP_NO;
    return node->storage.room == ROOM_ENOUGH && unfit ? ROOM_SHORT : node->storage.room;
}

bool handover_before_stop(struct node *node, uint64_t now_ns)
{
    uint32_t staying = 0;
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        staying += peer->link_up && !peer->is_guest && !(peer->status.flags & PEER_STOPPING);
    }
    if (staying == 0) {
        return true;
    }
    if (node->role != ROLE_LEADER) {
        /* The successor may need this node's vote, which is lost if the node closes too early. */
        return node->handover->stop_transfers == 0 || node->leader != 0;
    }
    /* After a failed attempt, consensus chooses the nodes in turn. */
    const uint32_t heir = node->handover->stop_transfers == 0 ? handover_heir(node, now_ns) : 0;
    const enum status status = consensus_transfer(node->consensus, heir);
    node->handover->stop_transfers +=
        status != STATUS_AGAIN || node->handover->stop_transfers == 0 ? 1 : 0;
    return false;
}

static bool handover_is_due(const struct node *node, uint64_t now_ns)
{
    return node->handover->handed_over_ns == 0 ||
           now_ns - node->handover->handed_over_ns >= (uint64_t)HANDOVER_PERIOD_MS * 1000000;
}

/* heir 0: whose log is longest. */
static void hand_over(struct node *node, uint64_t now_ns, uint32_t heir, const char *why)
{
    node->handover->handed_over_ns = now_ns;
    const enum status status = consensus_transfer(node->consensus, heir);
    if (status == STATUS_OK) {
        log_warn(PART, "%s: transferring leadership to another node", why);
    } else {
        log_warn(PART, "%s, and no other node can lead now: remaining the leader", why);
    }
}

static void room_look(struct node *node, uint64_t now_ns)
{
    const bool map_short = node->handover->map_short;
    const bool is_short = node->storage.disk_short || map_short;
    const bool leads = node->role == ROLE_LEADER;
    const enum node_room before = node->storage.room;
    const bool was_short = node->storage.low;
    node->storage.low = is_short;
    const char *why =
        map_short ? "the ledger's file nears map_mb" : "disk space is below the reserve";
    const char *remedy = map_short ? MAP_REMEDY : DISK_REMEDY;
    const uint32_t heir = is_short && leads ? handover_heir(node, now_ns) : 0;
    if (heir != 0 && handover_is_due(node, now_ns)) {
        hand_over(node, now_ns, heir, why);
    }
    const bool keeps_lead =
        heir == 0 || now_ns - node->handover->handed_over_ns >= (uint64_t)HANDOVER_MS_MAX * 1000000;
    const bool refuses = leads && ((is_short && keeps_lead) || quorum_is_low(node, now_ns));
    writes_pace(node, now_ns, leads && !refuses);
    node->storage.room = refuses ? ROOM_REFUSES : is_short ? ROOM_SHORT : ROOM_ENOUGH;
    atomic_store(&node->admission.disk_short, refuses);
    if (refuses && before != ROOM_REFUSES && is_short) {
        log_error(PART, "%s: payments are rejected (storage_full); %s", why, remedy);
    } else if (refuses && before != ROOM_REFUSES) {
        log_error(PART, "no quorum has storage space: payments are rejected (storage_full). "
                        "`payledger status` names the nodes and what they lack");
    } else if (is_short && !leads && !was_short) {
        log_warn(PART, "%s: payments continue while a quorum of other nodes has space; %s", why,
                 remedy);
    } else if (node->storage.room == ROOM_ENOUGH &&
               (was_short || (leads && before == ROOM_REFUSES))) {
        log_info(PART, "storage space is sufficient again");
    }
}

static void storage_measured(struct node *node)
{
    storage_publish(node);
    if (node->stop == STOP_NO) {
        room_look(node, clock_monotonic_ns(node->clock));
    }
}

/* While a measurement is late, the last one stands. */
static void storage_look(struct node *node, uint64_t now_ns)
{
    struct handover *handover = node->handover;
    if (!handover->errand.is_busy) {
        handover->measure.has_disk = now_ns >= handover->disk_at_ns;
        if (handover->measure.has_disk) {
            handover->disk_at_ns = now_ns + (uint64_t)DISK_PERIOD_MS * 1000000;
        }
        errand_start(node, &handover->errand, storage_measure, storage_measured);
    } else if (handover->is_measured) {
        room_look(node, now_ns);
    }
}

/* One that is stopped in turns, or has a tenth of a processor, keeps its followers' trust. */
static void slow_look(struct node *node, uint64_t now_ns)
{
    const bool slow = handover_is_stalled(node);
    if (slow && !node->handover->slow) {
        log_warn(
            PART, "this node was stalled for %u %% of the last %d s: %s",
            node->handover->pace.lost_percent, PACE_WINDOW_MS / 1000,
            metric_get(&node->metrics, METRIC_LOG_FLUSH_TIME) >= DISK_SLOW_US
                ? "its disk is slow. Check the disk and what else uses it"
                : "it lacks CPU time or memory. Check other programs, cgroup limits and swapping");
    } else if (!slow && node->handover->slow) {
        log_info(PART, "this node is no longer stalled");
    }
    node->handover->slow = slow;
    const uint32_t heir = slow && node->role == ROLE_LEADER ? handover_heir(node, now_ns) : 0;
    if (heir != 0 && !node->config->slow_leader_stays && handover_is_due(node, now_ns)) {
        hand_over(node, now_ns, heir, "too slow to lead");
    }
}

static void stuck_look(struct node *node, uint64_t now_ns)
{
    const uint64_t index = ledger_thread_position(node->ledger_thread).index;
    const uint64_t gap_ns = now_ns - node->handover->stuck_looked_ns;
    const uint64_t most_ns = (uint64_t)STUCK_GAP_MS_MAX * 1000000;
    node->handover->stuck_looked_ns = now_ns;
    if (node->role != ROLE_LEADER || index != node->handover->stuck_index ||
        !ledger_thread_has_work(node->ledger_thread)) {
        node->handover->stuck_index = index;
        node->handover->stuck_ns = 0;
        return;
    }
    node->handover->stuck_ns += gap_ns < most_ns ? gap_ns : most_ns;
    if (node->handover->stuck_ns >= (uint64_t)STUCK_MS * 1000000 && handover_is_due(node, now_ns)) {
        hand_over(node, now_ns, handover_heir(node, now_ns),
                  "nothing was applied for 3 s although entries are waiting");
    }
}

void handover_prefer(struct node *node, const struct cluster_status *status, uint64_t now_ns)
{
    const uint32_t id = node->config->preferred_leader;
    const struct peer_state *peer = node_peer(node, id);
    const bool is_willing = peer != NULL && peer->status.room == ROOM_ENOUGH &&
                            !peer->log.stands_aside && node->stop == STOP_NO;
    if (preferred_look(&node->handover->preferred, id, is_willing, status, now_ns) &&
        consensus_transfer(node->consensus, id) == STATUS_OK) {
        log_info(PART, "transferring leadership to node %u, the preferred leader", id);
    }
}

void handover_look(struct node *node, uint64_t now_ns)
{
    if (node->stop == STOP_NO) {
        storage_look(node, now_ns);
    }
    if (node->stop == STOP_NO && !node->config->stable_leader) {
        slow_look(node, now_ns);
        stuck_look(node, now_ns);
    }
}
