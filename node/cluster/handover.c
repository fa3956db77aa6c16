/*
 * A leader that can not work hands over: one that is short of room or time, to a node that has
 * both; one whose ledger applies nothing though work waits (a disk that hangs, memory that is
 * swapped), to any. Payments are refused (storage_full) only where nobody is left who could take
 * them; a leader that is slow goes on where all are.
 */
#include "node/cluster/cluster.h"

#include "base/system/log.h"
#include "node/datadir/fault.h"

#include <sys/statvfs.h>

static const char *const PART = "handover";

enum {
    DISK_PERIOD_MS = 1000,
    HANDOVER_PERIOD_MS = 10000, /* between two tries */
    HANDOVER_MS_MAX = 2000,     /* who still leads then refuses until the next one */
    STUCK_MS = 3000,
    STUCK_GAP_MS_MAX = 500, /* between two looks: a process that was stopped was not stuck */
    HEIR_ENTRIES_MAX = RAFT_SNAPSHOT_TRAILING /* an heir is at most so far behind */
};

static bool map_is_short(struct node *node)
{
    fault_suspect(true);
    const uint64_t found = ledger_room(node->ledger);
    fault_suspect(false);
    /* LMDB maps the whole file, also one that is larger than map_mb. */
    const uint64_t room = found < node->config->map_bytes ? found : node->config->map_bytes;
    metric_set(&node->metrics, METRIC_LEDGER_MAP_BYTES, node->config->map_bytes);
    metric_set(&node->metrics, METRIC_LEDGER_BYTES, node->config->map_bytes - room);
    return problems_map_is_short(node->config->map_bytes, room);
}

static bool disk_is_short(struct node *node, uint64_t now_ns)
{
    if (now_ns >= node->disk_at_ns) {
        node->disk_at_ns = now_ns + (uint64_t)DISK_PERIOD_MS * 1000000;
        struct statvfs disk;
        if (statvfs(datadir_path(node->dir), &disk) == 0) {
            uint64_t available = (uint64_t)disk.f_bavail * disk.f_frsize;
            metric_set(&node->metrics, METRIC_DISK_FREE, available);
            node->disk_short = available < node->config->disk_reserve_bytes;
        }
    }
    return node->disk_short;
}

uint32_t handover_heir(const struct node *node, uint64_t now_ns)
{
    const uint64_t index = ledger_thread_position(node->ledger_thread).index;
    const struct peer_state *heir = NULL;
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        if (peer_reachable(peer, now_ns) && !peer->is_guest && peer->status.room == ROOM_ENOUGH &&
            peer->status.index + HEIR_ENTRIES_MAX >= index &&
            (heir == NULL || peer->status.index > heir->status.index)) {
            heir = peer;
        }
    }
    return heir == NULL ? 0 : heir->id;
}

enum node_room handover_room(const struct node *node)
{
    return node->room == ROOM_ENOUGH && node->slow ? ROOM_SHORT : node->room;
}

static bool handover_is_due(const struct node *node, uint64_t now_ns)
{
    return node->handed_over_ns == 0 ||
           now_ns - node->handed_over_ns >= (uint64_t)HANDOVER_PERIOD_MS * 1000000;
}

/* heir 0: whose log is longest. */
static void hand_over(struct node *node, uint64_t now_ns, uint32_t heir, const char *why)
{
    node->handed_over_ns = now_ns;
    const enum status status = consensus_transfer(node->consensus, heir);
    if (status == STATUS_OK) {
        log_warn(PART, "%s: transferring leadership to another node", why);
    } else {
        log_warn(PART, "%s, and no other node can lead now: remaining the leader", why);
    }
}

static void room_look(struct node *node, uint64_t now_ns)
{
    const bool map_short = map_is_short(node);
    const bool is_short = disk_is_short(node, now_ns) || map_short;
    const bool leads = node->role == ROLE_LEADER;
    const enum node_room before = node->room;
    const char *why =
        map_short ? "the ledger's file nears map_mb" : "disk space is below the reserve";
    const char *remedy = map_short ? MAP_REMEDY : DISK_REMEDY;
    const uint32_t heir = is_short && leads ? handover_heir(node, now_ns) : 0;
    if (heir != 0 && handover_is_due(node, now_ns)) {
        hand_over(node, now_ns, heir, why);
    }
    const bool refuses =
        is_short && leads &&
        (heir == 0 || now_ns - node->handed_over_ns >= (uint64_t)HANDOVER_MS_MAX * 1000000);
    node->room = refuses ? ROOM_REFUSES : is_short ? ROOM_SHORT : ROOM_ENOUGH;
    atomic_store(&node->admission.disk_short, refuses);
    if (refuses && before != ROOM_REFUSES) {
        log_error(PART, "%s: payments are rejected (storage_full); %s", why, remedy);
    } else if (is_short && !leads && before == ROOM_ENOUGH) {
        log_warn(PART, "%s: payments continue, but this node will not lead; %s", why, remedy);
    } else if (!is_short && before != ROOM_ENOUGH) {
        log_info(PART, "storage space is sufficient again");
    }
}

/* One that is stopped in turns, or has a tenth of a processor, keeps its followers' trust. */
static void slow_look(struct node *node, uint64_t now_ns)
{
    const bool slow = pace_is_short(&node->pace);
    if (slow && !node->slow) {
        log_warn(PART,
                 "this node was stalled for %u %% of the last %d s: it lacks CPU time or memory. "
                 "Check other programs, cgroup limits and swapping",
                 node->pace.lost_percent, PACE_WINDOW_MS / 1000);
    } else if (!slow && node->slow) {
        log_info(PART, "this node is no longer stalled");
    }
    node->slow = slow;
    const uint32_t heir = slow && node->role == ROLE_LEADER ? handover_heir(node, now_ns) : 0;
    if (heir != 0 && handover_is_due(node, now_ns)) {
        hand_over(node, now_ns, heir, "too slow to lead");
    }
}

static void stuck_look(struct node *node, uint64_t now_ns)
{
    const uint64_t index = ledger_thread_position(node->ledger_thread).index;
    const uint64_t gap_ns = now_ns - node->stuck_looked_ns;
    const uint64_t most_ns = (uint64_t)STUCK_GAP_MS_MAX * 1000000;
    node->stuck_looked_ns = now_ns;
    if (node->role != ROLE_LEADER || index != node->stuck_index ||
        !ledger_thread_has_work(node->ledger_thread)) {
        node->stuck_index = index;
        node->stuck_ns = 0;
        return;
    }
    node->stuck_ns += gap_ns < most_ns ? gap_ns : most_ns;
    if (node->stuck_ns >= (uint64_t)STUCK_MS * 1000000 && handover_is_due(node, now_ns)) {
        hand_over(node, now_ns, handover_heir(node, now_ns),
                  "nothing was applied for 3 s although entries are waiting");
    }
}

void handover_look(struct node *node, uint64_t now_ns)
{
    if (node->stop == STOP_NO) {
        room_look(node, now_ns);
        slow_look(node, now_ns);
        stuck_look(node, now_ns);
    }
}
