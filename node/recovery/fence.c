/*
 * Keeps nodes with different histories apart. Raft assumes one history, so two nodes compare theirs
 * before it hears them, and again with every status. A node that meets a paying quorum with another
 * history gives way (docs/internals/fences.md).
 */
#include "node/recovery/recovery.h"

#include "base/mutant.h"
#include "base/system/log.h"
#include "node/datadir/agreed_marker.h"
#include "node/datadir/change_marker.h"
#include "node/request/request.h"

#include <string.h>

static const char *const PART = "history";

enum {
    /* A leader that was paused or cut off claims its quorum for up to PEER_SILENT_MS. */
    RIVAL_LASTS_MS = 2 * PEER_SILENT_MS,
    /* A peer that refuses this node is met only once in PEER_CONNECT_MS. */
    RIVAL_GONE_MS = PEER_CONNECT_MS + PEER_SILENT_MS,
    LISTINGS_MAX = 2 * NODES_MAX /* each node and the machine that it replaced */
};

/* What is known of an incarnation, also after it reconnects or restarts. */
struct listing {
    uint64_t raft_id;
    uint64_t member_index; /* from its handshake: the newest committed members that listed it */
    bool is_apart;         /* this node has met it as a sole voter with another history, */
    uint64_t seq;          /* and this is the shortest that its ledger has been since */
};

struct fence {
    bool pays;         /* this node is part of a quorum that commits */
    uint32_t rival;    /* a node of a quorum to which this one must give way, */
    uint64_t first_ms; /* met from then */
    uint64_t last_ms;  /* until then */
    bool keeps_ledger; /* only this node's log differs from that quorum's */
    uint32_t era;      /* above this node's: of a paying quorum, or of a peer that it lags behind */
    uint64_t era_ms;   /* when such a node was last heard */
    /* In the places of node->peers: its ticket is newer than the process of every peer. */
    bool is_asked_again[NODES_MAX];
    struct listing listings[LISTINGS_MAX];
    uint32_t listing_next; /* the oldest */
};

void fence_open(struct node *node)
{
    node->fence = node_state_new(node, sizeof(*node->fence));
}

/* ---- comparing ------------------------------------------------------------------------------ */

static struct history_mark ledger_mark(const struct node *node)
{
    const struct position at = ledger_thread_position(node->ledger_thread);
    return (struct history_mark){at.index, at.seq, at.term, at.time_ns};
}

static bool is_recent(const struct node *node, uint64_t at_ms, uint64_t limit_ms)
{
    return at_ms != 0 && clock_monotonic_ms(node->clock) - at_ms < limit_ms;
}

static uint32_t own_era(const struct node *node)
{
    return consensus_committed_era(node->consensus);
}

/* In one history, later records have a later index, and no earlier term or time. */
static bool is_out_of_order(const struct history_mark *a, const struct history_mark *b)
{
    return a->seq < b->seq &&
           (a->index >= b->index || a->term > b->term || a->time_ns > b->time_ns);
}

static bool lacks_entry(const struct node *node, uint64_t index, uint64_t id)
{
    const uint64_t own = consensus_stamp_at(node->consensus, index).id;
    return index > consensus_last_index(node->consensus) || (own != 0 && id != 0 && own != id);
}

/* After a state transfer, a ledger is ahead of its node's log. */
static bool lacks_records(const struct node *node, const struct history_mark *mark)
{
    const struct consensus_stamp own = consensus_stamp_at(node->consensus, mark->index);
    return lacks_entry(node, mark->index, 0) ||
           (own.seq != 0 && (own.seq != mark->seq || own.time_ns > mark->time_ns));
}

/* Do entries that both nodes know to be committed contradict each other? */
static bool is_forked(const struct node *node, const struct peer_history *history)
{
    const struct link_history *theirs = &history->report;
    const struct history_mark own = ledger_mark(node);
    const uint64_t committed = consensus_committed_end(node->consensus).index;
    const struct consensus_stamp last = consensus_stamp_at(node->consensus, committed);
    return is_out_of_order(&own, &theirs->ledger) || is_out_of_order(&theirs->ledger, &own) ||
           is_out_of_order(&own, &history->ahead) ||
           (last.seq != 0 && last.seq <= theirs->ledger.seq &&
            last.time_ns > theirs->ledger.time_ns) ||
           (theirs->ledger.index <= committed && lacks_records(node, &theirs->ledger)) ||
           (theirs->committed.index <= committed &&
            lacks_entry(node, theirs->committed.index, theirs->committed_id));
}

/*
 * After a crash, no node may know that the first payments of a new history are committed. They are
 * on a quorum of logs, and newer than a ledger that should have them.
 */
static bool is_passed_over(const struct node *node, const struct history_mark *theirs)
{
    const uint64_t last = consensus_last_index(node->consensus);
    uint32_t holders = node->votes;
    for (uint32_t i = 0; i < node->peers_count && !MUTANT("unapplied-history-lost"); i++) {
        const struct peer_state *peer = &node->peers[i];
        const struct consensus_end end = peer->history.report.end;
        const uint64_t index = end.index < last ? end.index : last;
        holders += !peer->is_guest && &peer->history.report.ledger != theirs &&
                   is_recent(node, peer->history.heard_ms, PEER_SILENT_MS) &&
                   consensus_term_at(node->consensus, index) == end.term &&
                   (theirs->term > end.term || theirs->index >= index) &&
                   consensus_stamp_at(node->consensus, index).time_ns > theirs->time_ns;
    }
    return holders > 1 && holders > node_voters(node) / 2;
}

/* A leader has all that was committed up to its term, and so has a log of a later term. */
static enum history_match log_match(const struct node *node, const struct link_history *theirs)
{
    const struct consensus *consensus = node->consensus;
    const bool leads = consensus_role(consensus) == ROLE_LEADER &&
                       consensus_term(consensus) >= theirs->term &&
                       consensus_term(consensus) >= theirs->ledger.term;
    const bool is_later =
        consensus_term_at(consensus, consensus_last_index(consensus)) > theirs->term;
    if (is_passed_over(node, &theirs->ledger) || (leads && lacks_records(node, &theirs->ledger)) ||
        ((leads || is_later) && lacks_entry(node, theirs->committed.index, theirs->committed_id))) {
        return HISTORY_OTHER;
    }
    const struct consensus_end shared = theirs->shared;
    const bool seems_same =
        shared.term != 0 && consensus_term_at(consensus, shared.index) == shared.term;
    return seems_same && lacks_entry(node, shared.index, theirs->shared_id) ? HISTORY_OTHER_TAIL
                                                                            : HISTORY_SAME;
}

static bool differs(const struct peer_history *history)
{
    return history->match != HISTORY_SAME || history->report.match != HISTORY_SAME;
}

bool fence_peer_differs(const struct node *node, const struct peer_state *peer)
{
    return differs(&peer->history) && is_recent(node, peer->history.heard_ms, PEER_SILENT_MS);
}

bool fence_has_forked(const struct peer_state *peer, uint64_t raft_id)
{
    const struct peer_history *history = &peer->history;
    return history->report.raft_id == raft_id &&
           (history->match == HISTORY_FORKED || history->report.match == HISTORY_FORKED);
}

static uint32_t log_era(const struct node *node)
{
    return consensus_era(consensus_term_at(node->consensus, consensus_last_index(node->consensus)));
}

/* The peer's Raft id if it goes on in an earlier era than this log's, or 0. */
static uint64_t left_behind_id(const struct node *node, const struct peer_state *peer)
{
    const struct link_history *theirs = &peer->history.report;
    const bool is_apart = fence_has_forked(peer, theirs->raft_id) ||
                          (theirs->pays && theirs->term == theirs->end.term);
    return is_apart && fence_peer_differs(node, peer) &&
                   consensus_era(theirs->end.term) < log_era(node)
               ? theirs->raft_id
               : 0;
}

/* The other side may refuse this incarnation, which then cannot compare the histories itself. */
bool fence_is_left_behind(const struct node *node, uint64_t raft_id)
{
    for (uint32_t i = 0; i < node->peers_count && !MUTANT("left-behind-awaited"); i++) {
        const struct peer_history *history = &node->peers[i].history;
        if (raft_id != 0 && left_behind_id(node, &node->peers[i]) == raft_id) {
            return true;
        }
        const bool is_witness = is_recent(node, history->heard_ms, PEER_SILENT_MS) &&
                                fence_admits(node, &node->peers[i]) &&
                                consensus_era(history->report.end.term) == log_era(node);
        for (uint32_t k = 0; is_witness && k < NODES_MAX; k++) {
            if (raft_id != 0 && history->report.left_behind[k] == raft_id) {
                return true;
            }
        }
    }
    return false;
}

/* A node that has nothing after the fork fits both histories, and must not elect the earlier one.
 */
static bool prefers_later(struct node *node, const struct link_history *theirs)
{
    const struct peer_state *later = node_peer(node, theirs->outdated_by);
    return later != NULL && is_recent(node, later->history.heard_ms, PEER_SILENT_MS) &&
           !differs(&later->history) && !MUTANT("earlier-history-elected");
}

void fence_compare(struct node *node, struct peer_state *peer)
{
    struct peer_history *history = &peer->history;
    if (history->report.run == 0 || MUTANT("histories-uncompared")) {
        return;
    }
    const enum history_match before = history->match;
    /* An idle quorum only seems to lag. If it took the other's term, its era would be the same. */
    const uint32_t era = consensus_era(history->report.committed.term);
    const bool eras_differ =
        node->fence->pays && !MUTANT("idle-quorum-lags") &&
        (history->report.pays ? era != own_era(node)
                              : era > consensus_era(consensus_term(node->consensus)));
    if (before == HISTORY_FORKED || is_forked(node, history)) {
        history->match = HISTORY_FORKED;
    } else {
        history->match = eras_differ || prefers_later(node, &history->report)
                             ? HISTORY_OTHER
                             : log_match(node, &history->report);
    }
    node->gossip_at_ns = history->match != before ? 0 : node->gossip_at_ns;
}

/*
 * A peer that was left behind may have caught up while this node was paused, and have the only copy
 * of what another node lost in a crash. Only a report from after that crash is passed on, so the
 * peer must first answer a new ticket, as after a broken link.
 */
static uint64_t left_behind_confirm(struct node *node, uint32_t place)
{
    struct peer_history *history = &node->peers[place].history;
    const uint64_t raft_id = left_behind_id(node, &node->peers[place]);
    if (raft_id == 0 || MUTANT("stale-witness")) {
        return raft_id;
    }
    if (!node->fence->is_asked_again[place]) {
        node->fence->is_asked_again[place] = true;
        history->breaks++;
    }
    return history->report.echo == node->run + history->breaks ? raft_id : 0;
}

void fence_send(struct node *node, const struct peer_state *peer)
{
    const struct consensus *consensus = node->consensus;
    const struct consensus_end committed = consensus_committed_end(consensus);
    const uint64_t last = consensus_last_index(consensus);
    const struct consensus_end shared = consensus_last_within(consensus, peer->history.report.end);
    struct link_item item = {
        .kind = LINK_HISTORY,
        .history = {.raft_id = datadir_identity(node->dir)->raft_id,
                    .run = node->run,
                    .echo = peer->history.report.ticket,
                    .match = peer->history.match,
                    .pays = node->fence->pays,
                    .term = consensus_term(consensus),
                    .ledger = ledger_mark(node),
                    .committed = committed,
                    .committed_id = consensus_stamp_at(consensus, committed.index).id,
                    .end = {consensus_term_at(consensus, last), last},
                    .shared = shared,
                    .shared_id = consensus_stamp_at(consensus, shared.index).id,
                    .outdated_by = fence_outdated_by(node)}};
    for (uint32_t i = 0; i < node->peers_count; i++) {
        item.history.left_behind[i] = left_behind_confirm(node, i);
    }
    item.history.ticket = node->run + peer->history.breaks;
    peer_item(node, peer->id, &item);
}

/* ---- whom this node hears ------------------------------------------------------------------- */

static uint32_t peer_log_era(const struct peer_state *peer)
{
    const struct link_history *report = &peer->history.report;
    return consensus_era(report->run != 0 ? report->end.term : peer->log.end.term);
}

/*
 * A supervisor may restart the nodes that gave way. And nodes that only lag behind `proceed` can
 * still be a quorum of the earlier voters, which would lead in a term of the later era.
 */
static bool may_form_second_quorum(const struct node *node, const struct peer_state *peer)
{
    const struct fence *fence = node->fence;
    return !fence->pays && !MUTANT("second-quorum-forms") &&
           (is_recent(node, fence->last_ms, RIVAL_GONE_MS) ||
            (is_recent(node, fence->era_ms, RIVAL_GONE_MS) && own_era(node) < fence->era &&
             peer_log_era(peer) < fence->era));
}

/*
 * A new disk fits both histories, and may have a term of the later one. If the abandoned side
 * elected a leader in that era, the side that ran `proceed` could give way to it.
 */
bool fence_has_other_term(const struct node *node, const struct peer_state *peer)
{
    const uint64_t own = consensus_term(node->consensus);
    const uint64_t term = own > peer->history.report.term ? own : peer->history.report.term;
    for (uint32_t i = 0; i < node->peers_count && !MUTANT("era-taken"); i++) {
        const uint32_t era = consensus_era(node->peers[i].history.report.committed.term);
        if (era > peer_log_era(peer) && era > log_era(node) && era <= consensus_era(term) &&
            fence_peer_differs(node, &node->peers[i])) {
            return true;
        }
    }
    return false;
}

bool fence_admits(const struct node *node, const struct peer_state *peer)
{
    const struct peer_history *history = &peer->history;
    const bool is_compared = history->report.run == 0 || MUTANT("heard-before-compared") ||
                             history->report.echo == node->run + history->breaks;
    return is_compared && !differs(history) && !may_form_second_quorum(node, peer) &&
           !fence_has_other_term(node, peer);
}

static struct listing *listing_find(struct fence *fence, uint64_t raft_id)
{
    for (uint32_t i = 0; i < LISTINGS_MAX; i++) {
        if (fence->listings[i].raft_id == raft_id) {
            return &fence->listings[i];
        }
    }
    return NULL;
}

static void listing_note(struct fence *fence, uint64_t raft_id, uint64_t member_index)
{
    struct listing *listing = listing_find(fence, raft_id);
    if (listing == NULL) {
        listing = &fence->listings[fence->listing_next];
        fence->listing_next = (fence->listing_next + 1) % LISTINGS_MAX;
        *listing = (struct listing){.raft_id = raft_id};
    }
    listing->member_index = member_index;
}

static void listing_follow(struct node *node, const struct peer_history *history)
{
    struct listing *listing = listing_find(node->fence, history->report.raft_id);
    if (listing != NULL) {
        const uint64_t seq = history->report.ledger.seq;
        listing->seq = listing->is_apart && listing->seq < seq ? listing->seq : seq;
        listing->is_apart = node->voters == 1 && (listing->is_apart || differs(history));
    }
}

/*
 * A history that was abandoned before the shrink may be longer than this one. Its nodes were last
 * listed before the shrink, unlike those of a later growth that this node has forgotten. Another
 * sole voter never reports that it pays, but its ledger grows.
 */
static bool is_abandoned(const struct node *node, const struct link_history *theirs,
                         const struct voters_change *shrink)
{
    const struct listing *listing = listing_find(node->fence, theirs->raft_id);
    return listing != NULL && listing->member_index != 0 &&
           listing->member_index < shrink->at.index &&
           consensus_era(theirs->committed.term) == own_era(node) &&
           theirs->ledger.time_ns < ledger_mark(node).time_ns && theirs->ledger.seq <= listing->seq;
}

/* A sole voter exits if a peer may have gone on without it (told.c), but not for an older peer. */
static bool is_ignored(const struct node *node, const struct peer_state *peer)
{
    if (!differs(&peer->history) || node->voters != 1 || !node->votes) {
        return differs(&peer->history);
    }
    const struct consensus_end theirs = peer->history.report.committed;
    struct voters_change shrink = {0};
    const bool is_before_shrink = change_marker_read(datadir_fd(node->dir), &shrink) == STATUS_OK &&
                                  shrink.after.count == 1 &&
                                  (theirs.term < shrink.at.term || theirs.index < shrink.at.index ||
                                   is_abandoned(node, &peer->history.report, &shrink));
    return !peer->history.report.pays &&
           (is_before_shrink || consensus_era(theirs.term) < own_era(node));
}

uint32_t fence_outdated_by(const struct node *node)
{
    for (uint32_t i = 0; i < node->peers_count && !node->fence->pays; i++) {
        const struct link_history *theirs = &node->peers[i].history.report;
        const uint32_t era = consensus_era(theirs->committed.term);
        const bool is_later = era != own_era(node)
                                  ? era > own_era(node)
                                  : theirs->ledger.time_ns > ledger_mark(node).time_ns;
        if (is_later && fence_has_forked(&node->peers[i], theirs->raft_id) &&
            fence_peer_differs(node, &node->peers[i])) {
            return node->peers[i].id;
        }
    }
    return 0;
}

struct consensus_standing fence_stored_standing(const struct node *node)
{
    const int dir_fd = datadir_fd(node->dir);
    const uint64_t index =
        consensus_member_index(datadir_raft_path(node->dir), datadir_identity(node->dir)->raft_id);
    struct agreed_marker agreed = {0};
    struct voters_change change = {0};
    uint64_t term = agreed_marker_read(dir_fd, &agreed) == STATUS_OK ? agreed.newest.term : 0;
    if (change_marker_read(dir_fd, &change) == STATUS_OK && change.at.index <= index &&
        change.at.term > term) {
        term = change.at.term;
    }
    return (struct consensus_standing){.member_index = index, .era = consensus_era(term)};
}

/* ---- giving way ----------------------------------------------------------------------------- */

static void rival_meet(struct node *node, uint32_t id, bool keeps_ledger)
{
    struct fence *fence = node->fence;
    const uint64_t now_ms = clock_monotonic_ms(node->clock);
    const bool is_new = !is_recent(node, fence->last_ms, RIVAL_GONE_MS);
    fence->first_ms = is_new ? now_ms : fence->first_ms;
    fence->last_ms = now_ms;
    fence->rival = id;
    fence->keeps_ledger = keeps_ledger && (is_new || fence->keeps_ledger);
}

/* Returns whether the era, in which a peer has committed, is later than this node's. */
static bool later_era_note(struct node *node, uint32_t era)
{
    if (era <= own_era(node)) {
        return false;
    }
    struct fence *fence = node->fence;
    if (era >= fence->era || !is_recent(node, fence->era_ms, RIVAL_GONE_MS)) {
        fence->era = era;
        fence->era_ms = clock_monotonic_ms(node->clock);
    }
    return true;
}

static void report_take(struct node *node, struct peer_state *peer,
                        const struct link_history *report)
{
    struct peer_history *history = &peer->history;
    const bool differed = differs(history);
    const bool is_answer = report->echo == node->run + history->breaks;
    node->gossip_at_ns = report->ticket != history->report.ticket ? 0 : node->gossip_at_ns;
    if (report->run != history->report.run) {
        memset(node->fence->is_asked_again, 0, sizeof(node->fence->is_asked_again));
    }
    history->report = *report;
    /* Otherwise the peer may have compared an earlier process of this node. */
    history->report.match =
        report->echo - node->run <= history->breaks ? report->match : HISTORY_SAME;
    history->heard_ms = clock_monotonic_ms(node->clock);
    fence_compare(node, peer);
    listing_follow(node, history);
    const struct history_mark own = ledger_mark(node);
    history->ahead = own.seq < history->ahead.seq ? history->ahead : report->ledger;
    const uint32_t era = consensus_era(report->committed.term);
    const bool prevails = (report->pays && later_era_note(node, era)) ||
                          ((report->pays || MUTANT("yields-to-one")) &&
                           (era == own_era(node) || MUTANT("era-ignored")));
    if (!differs(history)) {
        /* A log of that era may be the longest, and need the votes of nodes that lag. */
        if (is_answer && log_era(node) < era && !MUTANT("era-carried")) {
            (void)later_era_note(node, era);
        }
        return;
    }
    peer->answers = false;
    if (!differed) {
        log_error(PART,
                  "node %u has another history: it has seq %llu at index %llu, and this node seq "
                  "%llu at index %llu. They ignore each other. Keep both data directories "
                  "(docs/reference/recovery.md#different-histories)",
                  peer->id, (unsigned long long)report->ledger.seq,
                  (unsigned long long)report->ledger.index, (unsigned long long)own.seq,
                  (unsigned long long)own.index);
    }
    if (prevails) {
        rival_meet(node, peer->id,
                   history->match != HISTORY_FORKED && own.index <= report->committed.index &&
                       (!is_answer || report->match < HISTORY_OTHER));
    }
}

bool fence_passes(struct node *node, struct peer_state *peer, const struct link_item *item)
{
    const uint64_t run = item->kind == LINK_HISTORY ? item->history.run : item->log.run;
    if (run != 0 && run != peer->history.report.run) { /* a restart can replace the ledger */
        peer->history = (struct peer_history){.breaks = peer->history.breaks};
    }
    if (item->kind == LINK_HISTORY) {
        report_take(node, peer, &item->history);
    }
    return !is_ignored(node, peer);
}

/* A refused incarnation gets no report. Two quorums of different eras are two histories. */
void fence_on_handshake(void *data, uint64_t raft_id, const struct consensus_standing *theirs,
                        bool is_replaced)
{
    struct node *node = data;
    const uint32_t id = consensus_number(raft_id);
    struct peer_state *peer = node_peer(node, id);
    listing_note(node->fence, raft_id, theirs->member_index);
    if (theirs->pays && later_era_note(node, theirs->era) && (is_replaced || node->fence->pays)) {
        rival_meet(node, id, false);
    }
    if (peer != NULL && is_replaced && (theirs->pays || !node->fence->pays)) {
        peer->history.refused_ms = clock_monotonic_ms(node->clock);
    }
}

bool fence_is_refused(const struct node *node, const struct peer_state *peer)
{
    return is_recent(node, peer->history.refused_ms, RIVAL_GONE_MS);
}

/* A sole voter does not count, because a single node must never stop a quorum. */
static bool is_paying(struct node *node, uint64_t now_ns)
{
    const struct peer_state *leader = node_peer(node, node->leader);
    return leader == NULL ? node->voters > 1 && node_leads_quorum(node, now_ns)
                          : peer_reachable(leader, now_ns) && leader->history.report.pays &&
                                !differs(&leader->history) &&
                                consensus_committed_end(node->consensus).term == node->term;
}

void fence_tick(struct node *node, uint64_t now_ns)
{
    struct fence *fence = node->fence;
    fence->pays = is_paying(node, now_ns);
    consensus_set_paying(node->consensus, fence->pays);
    const uint64_t lasts_ms = MUTANT("yields-late") ? 11000 : RIVAL_LASTS_MS;
    if (fence->last_ms - fence->first_ms < lasts_ms || MUTANT("never-yields")) {
        return;
    }
    if (fence->keeps_ledger && !fence->pays) {
        log_error(PART,
                  "an entry of this node's log is not in the history of node %u's quorum: the log "
                  "has stale or foreign files. The entry is not acknowledged",
                  fence->rival);
        doubt_on_conflict(node);
    }
    /* `missing` reads only what the ledger has stored. */
    ledger_thread_stored(node->ledger_thread, consensus_last_stored(node->consensus));
    ledger_thread_stop(node->ledger_thread);
    fail_stop(EXIT_DIVERGED, PART,
              "node %u is in a quorum that has gone on with another history. This ledger ends at "
              "seq %llu, and may have payments that the others lack. Keep this data directory, and "
              "do not start it again (docs/reference/recovery.md#different-histories)",
              fence->rival, (unsigned long long)ledger_mark(node).seq);
}
