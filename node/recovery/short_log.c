/*
 * Restricts a node's vote after an unclean stop. Its disk may have dropped acknowledged entries
 * without a trace, so the node votes only for a log that reaches a safe end (safe_end.h). If only
 * an absent voter could supply one, the node waits for a time that depends on the kind of stop.
 */
#include "node/recovery/recovery.h"

#include "base/mutant.h"
#include "base/system/log.h"
#include "consensus/log/segment.h"
#include "node/datadir/change_marker.h"
#include "node/datadir/directory.h"
#include "node/datadir/log_repair.h"
#include "node/datadir/run_marker.h"
#include "node/policy/members.h"
#include "node/policy/safe_end.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

static const char *const PART = "vote";
static const char *const TORN_MARKER = "raft/" SEGMENT_TORN_MARKER;

struct short_log {
    struct consensus_end led;  /* the last term that this process led, and its last index in it */
    struct consensus_end safe; /* the earliest safe end so far; {0}: the vote is not restricted */
    uint64_t term;             /* no lost entry has a later one */
    enum last_stop stop;
    bool is_torn;
    struct voters_change change; /* a log that ends before it does not know the voters */
    uint32_t cut_off_ms;         /* for which this node has heard no quorum, up to PEER_SILENT_MS */
    struct short_log_wait wait;
    bool is_covered;        /* a reachable voter's log reaches `safe` */
    bool awaits_copy;       /* a copied data directory has a longer log than any reachable voter */
    bool needs_term;        /* the peers are asked to enter a term above `term` */
    bool is_commanded;      /* the operator has ended the wait */
    bool proceeds;          /* the node goes by the reachable voters, and has logged that */
    uint64_t waited_ms;     /* with a reachable quorum and no leader */
    uint64_t leaderless_ms; /* with or without one */
    uint64_t ticked_ms;
};

void short_log_open(struct node *node)
{
    node->short_log = node_state_new(node, sizeof(*node->short_log));
}

void short_log_report(const struct node *node, struct link_log *log)
{
    log->led = node->short_log->led;
    log->term = consensus_term(node->consensus);
    log->wanted_term = node->short_log->needs_term ? node->short_log->term + 1 : 0;
    log->is_cut_off = node->short_log->cut_off_ms >= PEER_SILENT_MS;
    log->lost = short_log_lost_change(node);
}

void short_log_on_change(void *data, const struct voters_change *change)
{
    const struct node *node = data;
    if (change_marker_advance(datadir_fd(node->dir), change) != STATUS_OK) {
        fail_stop(EXIT_DISK, PART, "cannot write the marker file `change`: check the disk");
    }
}

static bool lacks_change(const struct node *node)
{
    const struct consensus_end stored = consensus_stored_end(node->consensus);
    return consensus_end_before(&stored, &node->short_log->change.at) &&
           !MUTANT("lost-change-ignored");
}

struct lost_change short_log_lost_change(const struct node *node)
{
    const struct voters_change *change = &node->short_log->change;
    return lacks_change(node) && change->after.count != 0
               ? (struct lost_change){change->at, change->after}
               : (struct lost_change){0};
}

/* Neither the log nor cluster.conf need name these voters. */
static void voters_meet(struct node *node, const struct consensus_voters *voters)
{
    for (uint32_t i = 0; i < voters->count; i++) {
        if (consensus_number(voters->raft_ids[i]) != node->id) {
            (void)node_meet(node, consensus_number(voters->raft_ids[i]));
        }
    }
}

void short_log_begin(struct node *node)
{
    struct short_log *state = node->short_log;
    state->stop = run_marker_read(datadir_fd(node->dir));
    state->is_torn = log_is_marked_torn(datadir_fd(node->dir));
    /* Any other marker stays, so that a further restart does not shorten the wait. */
    if (state->stop == LAST_STOP_CLEAN &&
        run_marker_write(datadir_fd(node->dir), LAST_STOP_PROCESS) != STATUS_OK) {
        fail_stop(EXIT_DISK, PART, "cannot write the marker file `run`: %s", strerror(errno));
    }
    if (doubt_verdict(node) == VERDICT_VOTE || MUTANT("torn-votes")) {
        return;
    }
    state->term = consensus_term(node->consensus);
    state->safe = (struct consensus_end){.term = state->term + 1};
    if (change_marker_read(datadir_fd(node->dir), &state->change) != STATUS_OK) {
        state->change.at = state->safe;
    }
    if (lacks_change(node)) {
        voters_meet(node, &state->change.before);
        voters_meet(node, &state->change.after);
    }
    consensus_restrict_vote(node->consensus, state->safe);
    log_write(state->is_torn ? LOG_WARN : LOG_INFO, PART,
              "%s: this node votes only for a leader that has every committed entry",
              state->is_torn                     ? "the Raft log had a torn tail"
              : state->stop == LAST_STOP_MACHINE ? "the machine restarted without a clean stop"
                                                 : "the last process did not stop cleanly");
}

void short_log_close(struct node *node)
{
    if (node->short_log->safe.term == 0 &&
        run_marker_write(datadir_fd(node->dir), LAST_STOP_CLEAN) != STATUS_OK) {
        log_warn(PART, "cannot record the clean stop in the marker file `run`: %s",
                 strerror(errno));
    }
}

uint64_t short_log_led_term(const struct node *node)
{
    return node->short_log->led.term;
}

bool short_log_is_restricted(const struct node *node)
{
    return node->short_log->safe.term != 0;
}

void short_log_tear(struct node *node)
{
    struct short_log *state = node->short_log;
    if (state->safe.term != 0 && !state->is_torn) {
        if (!log_mark_torn(datadir_raft_path(node->dir))) {
            fail_stop(EXIT_DISK, PART, "cannot write %s: %s", TORN_MARKER, strerror(errno));
        }
        state->is_torn = true;
    }
}

struct short_log_wait short_log_wait(const struct node *node)
{
    return node->short_log->wait;
}

bool short_log_is_covered(const struct node *node)
{
    return node->short_log->safe.term == 0 || node->short_log->is_covered;
}

bool short_log_proceeds(const struct node *node)
{
    return node->short_log->proceeds && node->short_log->is_commanded;
}

static struct log_report report_of(const struct node *node, const struct peer_state *peer,
                                   uint64_t raft_id, uint64_t now_ns)
{
    const struct peer_log *log = &peer->log;
    const struct link_status *status = &peer->status;
    struct log_report report = {
        .id = peer->id,
        .end = log->end,
        .led = log->led,
        .term = log->term,
        .is_reachable = peer_reachable(peer, now_ns) && peer->id != waiver_node(node),
        .is_cut_off = log->is_cut_off && !MUTANT("cut-off-awaited"),
        .is_replaced = log->stands_aside,
        .is_unaware = log->raft_id == raft_id && told_can_vote(peer) && !MUTANT("unaware-not-up"),
        .has_no_term = log->run != 0 && log->term == 0};
    if (!report.has_no_term) {
        return report;
    }
    report.term = status->term;
    report.is_replaced = report.is_replaced || log->raft_id != raft_id;
    if (status->counters[METRIC_TAKES_PART] == 0) {
        report.is_reachable = false; /* it does not say whether that will last */
    }
    return report;
}

/*
 * This log may list outdated voters. Returns the peer with the longest log among those that could
 * lead and may have a newer list, or NULL. A log that lacks the marked change has no newer list.
 */
static const struct peer_state *newer_voter(const struct node *node, uint64_t now_ns)
{
    const struct peer_state *newest = NULL;
    struct consensus_end longest = consensus_stored_end(node->consensus);
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        const struct log_report report = report_of(node, peer, peer->log.raft_id, now_ns);
        if (report.is_reachable && !report.is_cut_off && !report.is_replaced &&
            !report.has_no_term && consensus_end_before(&longest, &report.end) &&
            !consensus_end_before(&report.end, &node->short_log->change.at)) {
            newest = peer;
            longest = report.end;
        }
    }
    return newest;
}

/*
 * Is the peer an incarnation from before this voter? A later one that votes has a log beyond the
 * voter's list. One that has heard a leader was added without that voter, so the longest log lists
 * it, and of three voters both other logs do.
 */
static bool is_predecessor(const struct node *node, const struct peer_log *log, uint64_t voter,
                           uint32_t voters, uint64_t now_ns)
{
    const struct lost_change lost = short_log_lost_change(node);
    if (log->run == 0 || log->raft_id == voter ||
        consensus_voters_have(&lost.after, log->raft_id) || MUTANT("predecessor-reports")) {
        return false;
    }
    const struct peer_state *newer = newer_voter(node, now_ns);
    const bool is_newer = newer != NULL && consensus_voters_have(&newer->log.voters, voter);
    const struct consensus_end own = consensus_stored_end(node->consensus);
    if (!log->stands_aside || consensus_voters_have(&log->voters, log->raft_id)) {
        return consensus_end_before(&log->end, is_newer ? &newer->log.end : &own) ||
               consensus_end_before(&log->end, &lost.at);
    }
    struct consensus_members members;
    consensus_members(node->consensus, &members);
    const bool is_listed = consensus_is_member(&members, log->raft_id) &&
                           (consensus_is_member(&members, voter) || !lacks_change(node));
    return log->term != 0 && !is_listed && (newer == NULL || voters <= 3 || log->term < own.term);
}

/*
 * A new disk is silent while it copies the ledger, but the log lists it beside the old one. If the
 * old one has returned since, the marker file `peers` has put its id into `log`.
 */
static bool is_being_replaced(const struct node *node, const struct peer_log *log, uint64_t raft_id)
{
    struct consensus_members members;
    consensus_members(node->consensus, &members);
    const struct consensus_voters voters = consensus_voters(node->consensus);
    return log->run == 0 && (log->raft_id != raft_id || MUTANT("returned-not-awaited")) &&
           consensus_voters_have(&voters, raft_id) && !lacks_change(node) &&
           members_lives(&members, consensus_number(raft_id)) > 1 && !MUTANT("copying-awaited");
}

static struct log_report voter_report(struct node *node, uint64_t raft_id, uint32_t voters,
                                      uint64_t now_ns)
{
    const uint32_t id = consensus_number(raft_id);
    const struct peer_state *peer = node_peer(node, id);
    if (peer == NULL || is_predecessor(node, &peer->log, raft_id, voters, now_ns)) {
        return (struct log_report){.id = id};
    }
    if (fence_has_forked(peer, raft_id) || fence_is_left_behind(node, raft_id)) {
        return (struct log_report){.id = id, .is_replaced = true};
    }
    struct log_report report = report_of(node, peer, raft_id, now_ns);
    report.is_replaced = report.is_replaced || is_being_replaced(node, &peer->log, raft_id);
    return report;
}

static struct safe_end voters_judge(struct node *node, const struct consensus_voters *voters,
                                    bool needs_all, uint64_t now_ns)
{
    struct log_reports reports = {
        .term = node->short_log->term,
        .own = consensus_stored_end(node->consensus),
        .voters = voters->count,
        .votes = consensus_voters_have(voters, datadir_identity(node->dir)->raft_id),
        .needs_all = needs_all};
    for (uint32_t i = 0; i < voters->count; i++) {
        const uint64_t raft_id = voters->raft_ids[i];
        if (consensus_number(raft_id) != node->id) {
            reports.others[reports.others_count++] =
                voter_report(node, raft_id, voters->count, now_ns);
        }
    }
    return safe_end_find(&reports);
}

/* The marker of release 0.4.0 names no voters, and neither does a corrupt one. */
static struct safe_end all_peers_judge(struct node *node, uint64_t now_ns)
{
    struct consensus_voters all = {{datadir_identity(node->dir)->raft_id}, 1};
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        all.raft_ids[all.count++] = peer->log.raft_id != 0 ? peer->log.raft_id : peer->id;
    }
    return voters_judge(node, &all, true, now_ns);
}

/* The voters before a lost change committed the entries before it, and may have gone on. */
static struct safe_end reports_judge(struct node *node, uint64_t now_ns)
{
    const struct voters_change *change = &node->short_log->change;
    if (!lacks_change(node)) {
        const struct consensus_voters voters = consensus_voters(node->consensus);
        return voters_judge(node, &voters, false, now_ns);
    }
    if (change->after.count == 0) {
        return all_peers_judge(node, now_ns);
    }
    const struct safe_end after = voters_judge(node, &change->after, false, now_ns);
    if (change->before.count == 0 || MUTANT("old-voters-ignored")) {
        return after;
    }
    const struct safe_end before = voters_judge(node, &change->before, false, now_ns);
    return safe_end_of_both(&after, &before);
}

/* A peer sends no voters while it writes, but still reports if it hears no quorum of them. */
static bool may_know_other_voters(const struct node *node, const struct peer_state *peer)
{
    struct consensus_members members;
    consensus_members(node->consensus, &members);
    const uint64_t index = peer->log.members_index; /* 0: it is not known to be committed */
    return peer->is_guest || index == 0 || index > members.index;
}

static struct safe_end newest_judge(struct node *node, uint64_t now_ns)
{
    struct safe_end own = reports_judge(node, now_ns);
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *any = &node->peers[i];
        const struct log_report report = report_of(node, any, any->log.raft_id, now_ns);
        own.end = safe_end_of_leader(&report, node->short_log->term, own.end);
    }
    const struct peer_state *peer = newer_voter(node, now_ns);
    if (peer == NULL || MUTANT("outdated-voters-judge")) {
        return own;
    }
    const struct consensus_voters *voters = &peer->log.voters;
    if (voters->count == 0) {
        own.has_quorum = own.has_quorum || may_know_other_voters(node, peer);
        return own;
    }
    voters_meet(node, voters);
    const struct safe_end newer = voters_judge(node, voters, false, now_ns);
    return safe_end_of_newer(&own, &newer, voters->count, peer->log.end);
}

static uint64_t wait_ms(const struct node *node)
{
    const struct short_log *state = node->short_log;
    const uint64_t seconds = MUTANT("peer-wait-short")     ? 55
                             : MUTANT("peer-wait-long")    ? 65
                             : MUTANT("endless-wait-ends") ? 60
                                                           : node->config->peer_wait_seconds;
    if (state->is_torn || state->awaits_copy ||
        (state->stop == LAST_STOP_MACHINE && seconds == 0)) {
        return UINT64_MAX;
    }
    return state->stop == LAST_STOP_MACHINE ? seconds * 1000
                                            : 2 * (uint64_t)node->config->election_timeout_ms;
}

static void restriction_end(struct node *node)
{
    struct short_log *state = node->short_log;
    const int dir_fd = datadir_fd(node->dir);
    if (state->is_torn && ((unlinkat(dir_fd, TORN_MARKER, 0) != 0 && errno != ENOENT) ||
                           !directory_sync(datadir_raft_path(node->dir)))) {
        fail_stop(EXIT_DISK, PART, "cannot remove %s: %s", TORN_MARKER, strerror(errno));
    }
    if (state->stop == LAST_STOP_MACHINE &&
        run_marker_write(dir_fd, LAST_STOP_PROCESS) != STATUS_OK) {
        log_warn(PART, "cannot update the marker file `run`: %s", strerror(errno));
    }
    log_info(PART, "this node votes normally again");
    *state = (struct short_log){.led = state->led};
    consensus_restrict_vote(node->consensus, state->safe);
}

/* Returns whether the wait is over. A process that was paused has heard no peer meanwhile. */
static bool wait_tick(struct node *node, bool is_leaderless, bool is_blocked, uint64_t now_ms)
{
    struct short_log *state = node->short_log;
    const uint64_t gap_ms = now_ms - state->ticked_ms;
    const uint64_t passed_ms = gap_ms < STATUS_PERIOD_MS ? gap_ms : TICK_MS;
    state->ticked_ms = now_ms;
    /* A copy that returns after `moved` is heard before it is reachable, and gets the full wait. */
    state->waited_ms = is_blocked && !state->awaits_copy ? state->waited_ms + passed_ms : 0;
    state->leaderless_ms = is_leaderless ? state->leaderless_ms + passed_ms : 0;
    /* Deleting the marker file is how operators of 0.3.0 end the wait. */
    const bool is_deleted =
        is_blocked && state->is_torn && !log_is_marked_torn(datadir_fd(node->dir));
    state->is_commanded = waiver_node(node) != 0 || is_deleted;
    return (is_leaderless && !state->is_covered && state->is_commanded) ||
           (is_blocked && state->waited_ms >= wait_ms(node));
}

/* A node that hears no quorum cannot lead, so its peers must not count on its log. */
static void cut_off_tick(struct node *node, uint64_t now_ns)
{
    struct short_log *state = node->short_log;
    uint32_t heard = 1;
    for (uint32_t i = 0; i < node->peers_count; i++) {
        heard += !node->peers[i].is_guest && peer_reachable(&node->peers[i], now_ns);
    }
    if (heard == 1 || heard > node_voters(node) / 2) {
        state->cut_off_ms = 0; /* the time starts when there is a peer to tell */
    } else if (state->cut_off_ms < PEER_SILENT_MS) {
        state->cut_off_ms += TICK_MS;
    }
}

static void restriction_tick(struct node *node, const struct safe_end *found, uint64_t now_ns)
{
    struct short_log *state = node->short_log;
    state->is_covered = !consensus_end_before(&found->longest_up, &state->safe);
    const bool is_leaderless = !node_leader_is_known(node, now_ns);
    const bool is_stuck = is_leaderless && !state->is_covered;
    if (!state->needs_term && is_stuck && found->needs_term) {
        node->gossip_at_ns = 0;
    }
    state->needs_term = is_stuck && found->needs_term;
    const bool is_blocked = is_stuck && found->absent != 0 && found->has_quorum;
    const struct consensus_end stored = consensus_stored_end(node->consensus);
    const bool may_lead = !consensus_end_before(&stored, &found->longest_up);
    const uint32_t copy = rejoin_copy_after(node, may_lead ? stored : found->longest_up);
    state->awaits_copy = copy != 0;
    const uint32_t awaited = copy != 0 ? copy : found->absent != 0 ? found->absent : found->slowest;
    const bool proceeds = wait_tick(node, is_leaderless, is_blocked, now_ns / 1000000);
    if (proceeds && !state->proceeds) {
        log_warn(PART,
                 "going on without node %u: payments may be lost if this node's disk dropped "
                 "acknowledged writes",
                 waiver_node(node) != 0 ? waiver_node(node) : awaited);
    }
    state->proceeds = proceeds;
    const struct consensus_end floor = may_lead ? (struct consensus_end){0} : found->longest_up;
    consensus_restrict_vote(node->consensus, proceeds ? floor : state->safe);
    const bool is_named = is_blocked || state->leaderless_ms >= WAIT_NAMED_MS;
    state->wait = (struct short_log_wait){.awaited = is_named && !proceeds ? awaited : 0,
                                          .blocks = is_blocked && !proceeds};
}

void short_log_tick(struct node *node)
{
    struct short_log *state = node->short_log;
    const uint64_t term = consensus_term(node->consensus);
    const bool leads = consensus_role(node->consensus) == ROLE_LEADER;
    if (leads || state->led.term == term) {
        state->led = (struct consensus_end){term, consensus_last_index(node->consensus)};
    }
    const uint64_t now_ns = clock_monotonic_ns(node->clock);
    cut_off_tick(node, now_ns);
    if (state->safe.term == 0) {
        return;
    }
    /* A node is counted toward a commit only once it has stored the change that makes it a voter.
     */
    const struct consensus_voters voters = consensus_voters(node->consensus);
    if (!lacks_change(node) &&
        !consensus_voters_have(&voters, datadir_identity(node->dir)->raft_id)) {
        restriction_end(node);
        return;
    }
    const struct safe_end found = newest_judge(node, now_ns);
    assert(found.end.term != 0 && found.end.term <= state->term + 1);
    state->safe = consensus_end_before(&found.end, &state->safe) ? found.end : state->safe;
    const struct consensus_end stored = consensus_stored_end(node->consensus);
    if (leads || !consensus_end_before(&stored, &state->safe)) {
        restriction_end(node);
    } else {
        restriction_tick(node, &found, now_ns);
    }
}
