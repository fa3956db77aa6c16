/*
 * Restricts the vote of a node whose Raft log had a torn tail. The lost entries may have been
 * acknowledged, so the node votes only for a log that is known to contain every committed one.
 * docs/internals/recovery.md has the argument. The marker file carries the state across restarts.
 */
#include "node/recovery/recovery.h"

#include "base/mutant.h"
#include "base/system/log.h"
#include "consensus/log/segment.h"
#include "node/datadir/directory.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

static const char *const PART = "torn";
static const char *const MARKER = "raft/" SEGMENT_TORN_MARKER;

struct torn_tail {
    uint64_t term;             /* no lost entry has a later one */
    struct consensus_end safe; /* a log that reaches it has all committed entries; {0}: not torn */
    struct consensus_end led;  /* the last term that this process led, and its last index in it */
};

void torn_open(struct node *node)
{
    node->torn = node_state_new(node, sizeof(*node->torn));
}

struct consensus_end torn_led(const struct node *node)
{
    return node->torn->led;
}

static bool is_marked(const struct node *node)
{
    return faccessat(datadir_fd(node->dir), MARKER, F_OK, 0) == 0 || errno != ENOENT;
}

static struct consensus_end later(struct consensus_end a, struct consensus_end b)
{
    return consensus_end_before(&a, &b) ? b : a;
}

/* Every safe end is sufficient, so the earliest one counts. */
static void safe_lower(struct torn_tail *torn, struct consensus_end end)
{
    torn->safe = consensus_end_before(&end, &torn->safe) ? end : torn->safe;
}

static bool can_lead(const struct peer_state *peer, uint64_t now_ns)
{
    return peer_reachable(peer, now_ns) && (peer->status.counters_count <= METRIC_TAKES_PART ||
                                            peer->status.counters[METRIC_TAKES_PART] == 1);
}

/* Uses the voters' reports. Returns a node that has to come back, or 0 if none has to. */
static uint32_t reports_use(struct node *node)
{
    struct torn_tail *torn = node->torn;
    const uint64_t now_ns = clock_monotonic_ns(node->clock);
    struct consensus_members members;
    consensus_members(node->consensus, &members);
    struct consensus_end longest = {0};
    struct consensus_end longest_up = {0};
    uint32_t unheard = 0;
    uint32_t down = 0;
    for (uint32_t i = 0; i < members.count; i++) {
        const uint64_t raft_id = members.list[i].raft_id;
        if (members.list[i].role != MEMBER_VOTER || consensus_number(raft_id) == node->id) {
            continue;
        }
        const struct peer_state *peer = node_peer(node, consensus_number(raft_id));
        if (peer == NULL || peer->log.raft_id != raft_id || peer->log.present.term == 0) {
            unheard = consensus_number(raft_id);
            continue;
        }
        const struct consensus_end end = later(peer->log.present, peer->log.led);
        longest = later(longest, end);
        if (peer->log.led.term >= torn->term) {
            safe_lower(torn, end);
        }
        if (can_lead(peer, now_ns)) {
            longest_up = later(longest_up, end);
        } else if (!consensus_end_before(&end, &longest)) {
            down = peer->id;
        }
    }
    if (unheard == 0 && members.count > 0) {
        safe_lower(torn, longest);
    }
    return !consensus_end_before(&longest_up, &torn->safe) ? 0 : unheard != 0 ? unheard : down;
}

void torn_begin(struct node *node)
{
    if (!is_marked(node) || MUTANT("torn-votes")) {
        return;
    }
    node->torn->term = consensus_term(node->consensus);
    node->torn->safe = (struct consensus_end){.term = node->torn->term + 1};
    consensus_restrict_vote(node->consensus, node->torn->safe);
    log_warn(PART, "the Raft log had a torn tail: this node votes only for a leader that cannot "
                   "lack the lost entries (docs/operations/recovery.md#torn-log)");
}

void torn_tick(struct node *node)
{
    struct torn_tail *torn = node->torn;
    const uint64_t term = consensus_term(node->consensus);
    if (consensus_role(node->consensus) == ROLE_LEADER || torn->led.term == term) {
        torn->led = (struct consensus_end){term, consensus_last_index(node->consensus)};
    }
    if (torn->safe.term == 0) {
        return;
    }
    uint32_t awaited = reports_use(node);
    const struct consensus_end stored = consensus_stored_end(node->consensus);
    const bool is_whole = !consensus_end_before(&stored, &torn->safe);
    if (is_whole || !is_marked(node)) {
        if ((unlinkat(datadir_fd(node->dir), MARKER, 0) != 0 && errno != ENOENT) ||
            !directory_sync(datadir_raft_path(node->dir))) {
            fail_stop(EXIT_DISK, PART, "cannot remove %s: %s", MARKER, strerror(errno));
        }
        log_write(is_whole ? LOG_INFO : LOG_WARN, PART, "this node votes normally again: %s",
                  is_whole ? "its log lacks no committed entry"
                           : "the marker file was deleted, so payments may be lost");
        *torn = (struct torn_tail){.led = torn->led};
        awaited = 0;
    }
    consensus_restrict_vote(node->consensus, torn->safe);
    metric_set(&node->metrics, METRIC_AWAITED_NODE, awaited);
}
