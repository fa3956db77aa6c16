/*
 * The nodes' clocks: read off their statuses, judged by node/policy/log_clock.h, given to the
 * ledger thread while this node leads, and shown to people.
 */
#include "node/cluster/cluster.h"

#include "base/system/log.h"

#include <stdlib.h>

static const char *const PART = "clock";

#define NS_PER_MS     INT64_C(1000000)
#define NS_PER_SECOND INT64_C(1000000000)
/* 2255: no kernel lets a clock be set so far, and differences of two such times fit. */
#define WALL_NS_MAX (INT64_C(9000000000) * NS_PER_SECOND)

enum {
    ALLOW_MS = 1000,   /* a person's word is told to the other nodes for so long */
    MOVE_LOG_MS = 1000 /* a smaller move of the log's clock is not worth a line */
};

struct clocks {
    struct log_clock log;
    _Atomic uint64_t allowed_ns; /* when an operator last allowed a jump; any thread */
};

void clocks_open(struct node *node)
{
    node->clocks = node_state_new(node, sizeof(*node->clocks));
}

struct log_clock *clocks_log(const struct node *node)
{
    return &node->clocks->log;
}

/* A time that a clock shows now, as an offset. */
static int64_t offset_of(const struct node *node, int64_t shown_ns)
{
    const int64_t bounded_ns = shown_ns < 0 ? 0 : shown_ns > WALL_NS_MAX ? WALL_NS_MAX : shown_ns;
    return bounded_ns - (int64_t)clock_boot_ns(node->clock);
}

static int64_t own_offset(const struct node *node)
{
    return offset_of(node, clock_wall_ns(node->clock));
}

/* A peer's clock has run on while its status was on the way. */
static int64_t travel_ns(const struct peer_state *peer)
{
    return peer->trip_ms * NS_PER_MS / 2;
}

static bool is_allowed(const struct node *node, uint64_t now_ns)
{
    const uint64_t allowed_ns = atomic_load(&node->clocks->allowed_ns);
    return allowed_ns != 0 && now_ns - allowed_ns < (uint64_t)ALLOW_MS * NS_PER_MS;
}

/* ---- telling and hearing -------------------------------------------------------------------- */

void clocks_tell(const struct node *node, uint64_t now_ns, struct link_status *status)
{
    const struct log_clock *clock = &node->clocks->log;
    status->wall_ns = clock_wall_ns(node->clock);
    status->clock_state = clock->state;
    status->clock_allowed = is_allowed(node, now_ns);
    status->clock_term = clock->term;
    if (clock->state != LOG_CLOCK_NONE) {
        status->clock_ns = (int64_t)clock_boot_ns(node->clock) + clock->offset_ns;
    }
    status->clock_refused_ns = clock->refused ? clock->later_ns - clock->offset_ns : 0;
}

void clocks_hear(struct node *node, struct peer_state *peer, const struct link_status *status)
{
    clock_readings_add(&peer->clock, offset_of(node, status->wall_ns));
    if (status->clock_term > node->term) {
        return; /* of a leader that raft does not know: the next status comes soon */
    }
    const bool leads = peer->id == node->leader && status->clock_term == node->term;
    log_clock_hear(&node->clocks->log, status->clock_term, leads, status->clock_state,
                   offset_of(node, status->clock_ns) + travel_ns(peer));
}

/* ---- looking -------------------------------------------------------------------------------- */

static void jump_log(const struct log_clock *before, const struct log_clock *after)
{
    char text[SPAN_TEXT_BYTES];
    if (after->refused && !before->refused) {
        span_format(after->later_ns - after->offset_ns, text);
        log_error(PART,
                  "a quorum of the node clocks is %s ahead of ledger time, too far to follow "
                  "automatically. If the clocks are right, run: payledger cluster clock --set",
                  text);
    }
    if (after->state != before->state) {
        log_info(PART, "the ledger's clock has the state \"%s\"%s",
                 log_clock_state_name(after->state),
                 after->state == LOG_CLOCK_SURE ? ": a quorum of the node clocks agrees"
                 : after->state == LOG_CLOCK_HELD
                     ? ": no quorum of the node clocks agrees, so the last agreed clock runs on"
                     : ": using the earliest clock that is consistent with the ledger");
    }
    const int64_t moved_ns = after->offset_ns - before->offset_ns;
    if (before->state != LOG_CLOCK_NONE && llabs(moved_ns) > MOVE_LOG_MS * NS_PER_MS) {
        span_format(moved_ns, text);
        log_warn(PART, "the ledger's clock was set %s %s to follow a quorum of the node clocks",
                 text, moved_ns > 0 ? "ahead" : "back");
    }
}

void clocks_look(struct node *node, uint64_t now_ns)
{
    int64_t offsets_ns[NODES_MAX] = {own_offset(node)};
    uint32_t count = 1;
    bool allowed = is_allowed(node, now_ns);
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        if (peer_reachable(peer, now_ns) && !peer->is_guest) {
            offsets_ns[count++] = clock_readings_best(&peer->clock) + travel_ns(peer);
            allowed = allowed || peer->status.clock_allowed;
        }
    }
    /* Who has no vote counts its own clock all the same: it decides nothing. */
    const uint32_t voters = node_voters(node);
    const struct log_clock before = node->clocks->log;
    const struct clock_view view = {.boot_ns = clock_boot_ns(node->clock),
                                    .offsets_ns = offsets_ns,
                                    .count = count,
                                    .voters = count > voters ? count : voters,
                                    .last_ns = ledger_thread_position(node->ledger_thread).time_ns,
                                    .leads = node->role == ROLE_LEADER,
                                    .term = node->term};
    log_clock_look(&node->clocks->log, &view);
    if (allowed) {
        log_clock_allow(&node->clocks->log);
    }
    if (view.leads) {
        jump_log(&before, &node->clocks->log);
        ledger_thread_set_clock(node->ledger_thread, node->clocks->log.offset_ns);
    }
}

void clocks_allow(void *data)
{
    struct node *node = data;
    atomic_store(&node->clocks->allowed_ns, clock_monotonic_ns(node->clock));
}

/* ---- showing -------------------------------------------------------------------------------- */

int64_t clocks_peer_offset(const struct node *node, const struct peer_state *peer)
{
    const struct log_clock *clock = &node->clocks->log;
    if (peer->clock.count == 0) {
        return 0;
    }
    return clock_readings_best(&peer->clock) + travel_ns(peer) -
           (clock->state == LOG_CLOCK_NONE ? own_offset(node) : clock->offset_ns);
}

void clocks_show(struct node *node, struct cluster_status *status)
{
    const struct log_clock *clock = &node->clocks->log;
    struct cluster_clock *shown = &status->clock;
    *shown = (struct cluster_clock){.state = log_clock_state_name(clock->state)};
    if (clock->state == LOG_CLOCK_NONE) {
        return;
    }
    const int64_t last_ns = ledger_thread_position(node->ledger_thread).time_ns;
    shown->time_ns = (int64_t)clock_boot_ns(node->clock) + clock->offset_ns;
    shown->ahead_ns = last_ns > shown->time_ns ? last_ns - shown->time_ns : 0;
    shown->refused_ns = clock->refused ? clock->later_ns - clock->offset_ns : 0;
    const struct peer_state *leader = node_peer(node, node->leader);
    if (leader != NULL && leader->heard_at_ns != 0) {
        shown->refused_ns = leader->status.clock_refused_ns;
    }
    for (uint32_t i = 0; i < status->nodes_count; i++) {
        if (status->nodes[i].id == node->id) {
            status->nodes[i].clock_offset_ns = own_offset(node) - clock->offset_ns;
        }
    }
}
