/*
 * Has this node's disk gone back in time? A machine that was put back to a snapshot, or a disk that
 * lied about a flush, does not know it. But its peers remember how far its log once reached: each
 * node tells that to each other one. A node whose log ended before what its former processes told
 * must not take part (docs/internals/recovery.md).
 *
 * Until all peers were heard, or for two election timeouts, raft hears none of them, and each one
 * only after it has told: a node that has forgotten must not vote, nor acknowledge, before somebody
 * can tell it so.
 *
 * One peer alone may be broken, or a thief: what it says ends no node's life. The node stays out
 * while it is not clear: until a second one says the same, or follows the first as its leader.
 * Where a peer is heard for RAFT_HEED_TIMEOUTS election timeouts that would know it, too, and says
 * nothing of it, the node takes part.
 *
 * What peers told is kept in memory, but that their logs have begun is noted on disk. So a node
 * that lost its data, and was formatted anew, is told so even where all others were restarted.
 */
#include "node/recovery/recovery.h"
#include "node/request/request.h"

#include "base/mutant.h"
#include "base/system/log.h"
#include "node/policy/members.h"
#include "node/state/errand.h"

static const char *const PART = "doubt";

/* To what an old connection still had to say, and back, are two. */
enum { RUNS_RETURNS = 4 };
/* A leader without a quorum has stepped down after so many election timeouts. */
enum { STEP_DOWN_TIMEOUTS = 3 };

struct told {
    struct consensus_end loaded; /* the end of the log when this process started */
    bool unheard;                /* Raft's streams are paused until the peers have reported */
    uint32_t unheard_ticks;
    bool accused; /* they are paused because one peer reports that this disk lost writes */
    uint32_t accused_ticks;
    enum log_verdict verdict; /* if the report is true */
    uint32_t needed_ticks;    /* for which the others have had no quorum without this node */
    uint32_t led_ticks;       /* for which one of them has led */
    bool has_new_peer;        /* the marker file `peers` is out of date */
    struct errand errand;     /* writes that file from the next two */
    uint64_t begun[NODES_MAX];
    uint32_t begun_count;
};

void told_open(struct node *node)
{
    node->told = node_state_new(node, sizeof(*node->told));
    doubt_open(node);
    fence_open(node);
    short_log_open(node);
    waiver_open(node);
    promote_open(node);
}

/* Where `format` or `restore` left the logs of this cluster. */
static uint64_t first_index(const struct node *node)
{
    return identity_first_index(datadir_identity(node->dir));
}

static void farther(struct consensus_end *end, struct consensus_end other)
{
    if (consensus_end_before(end, &other)) {
        *end = other;
    }
}

bool told_takes_part(const struct node *node)
{
    return !node->told->unheard && !node->told->accused && !contradiction_holds(node);
}

bool told_could_resume(const struct node *node)
{
    return node->told->accused && node->told->verdict == VERDICT_RESUME;
}

void node_pause_peers(struct node *node)
{
    node->is_outside_raft = !told_takes_part(node);
    consensus_pause(node->consensus, atomic_load(&node->admission.full) || node->is_outside_raft);
}

static void peers_noted_read(struct node *node)
{
    uint64_t raft_ids[NODES_MAX];
    uint32_t count = 0;
    const enum status status = datadir_peers_read(node->dir, raft_ids, &count);
    if (status == STATUS_CORRUPT) {
        log_error(PART, "the marker file `peers` is corrupt: this node will rebuild it");
        count = 0;
    } else if (status != STATUS_OK) {
        fail_stop(datadir_exit(status), PART, "the file `peers`: %s", status_text(status));
    }
    for (uint32_t i = 0; i < count; i++) {
        struct peer_state *peer = node_peer(node, consensus_number(raft_ids[i]));
        if (peer != NULL) {
            peer->log.raft_id = raft_ids[i];
            peer->log.begun = true;
            farther(&peer->log.before, (struct consensus_end){1, first_index(node) + 1});
        }
    }
}

static void peers_write(struct node *node)
{
    if (datadir_peers_write(node->dir, node->told->begun, node->told->begun_count) != STATUS_OK) {
        fail_stop(EXIT_DISK, PART, "cannot write the marker file `peers`: check the disk");
    }
}

static void peers_store(struct node *node)
{
    struct told *told = node->told;
    if (!told->has_new_peer || told->errand.is_busy) {
        return;
    }
    told->has_new_peer = false;
    told->begun_count = 0;
    for (uint32_t i = 0; i < node->peers_count; i++) {
        if (node->peers[i].log.begun) {
            told->begun[told->begun_count++] = node->peers[i].log.raft_id;
        }
    }
    errand_start(node, &told->errand, peers_write, peers_store);
}

/* Once for each peer. Not how far it says that it is: a thief of its key might have said so. */
static void peer_note(struct node *node, struct peer_log *log)
{
    if (!log->begun && log->present.index > first_index(node)) {
        log->begun = node->told->has_new_peer = true;
        peers_store(node);
    }
}

static bool has_two_incarnations(const struct node *node, uint32_t id)
{
    struct consensus_members members;
    consensus_members(node->consensus, &members);
    return members_lives(&members, id) > 1;
}

/* The marker file `peers` must name a returning incarnation before it can store an entry. */
bool told_may_hear(void *data, uint32_t id)
{
    struct node *node = data;
    const struct peer_state *peer = node_peer(node, id);
    return (peer != NULL && peer->log.judged && fence_admits(node, peer) &&
            !(node->told->errand.is_busy && has_two_incarnations(node, id))) ||
           MUTANT("votes-unheard");
}

bool told_can_vote(const struct peer_state *peer)
{
    const struct link_status *status = &peer->status;
    return !peer->log.stands_aside ||
           (status->counters_count > METRIC_TAKES_PART && status->counters[METRIC_TAKES_PART] == 1);
}

bool told_may_stand(void *data)
{
    const struct node *node = data;
    return node->stop == STOP_NO && told_takes_part(node);
}

void told_begin(struct node *node)
{
    short_log_begin(node);
    membership_learn(node);
    peers_noted_read(node);
    node->told->loaded = consensus_stored_end(node->consensus);
    /* The original of a lone copy may have gained peers, which then connect to this node. */
    const bool may_have_peers =
        node->peers_count > 0 || datadir_place(node->dir) == IDENTITY_COPIED;
    node->told->unheard = may_have_peers && !MUTANT("votes-unheard");
    node->told->unheard_ticks = 0;
    node_pause_peers(node);
}

/* Has the peer committed or led beside this node, since this node became the only voter? */
static bool has_gone_on(const struct node *node, const struct peer_state *peer)
{
    struct consensus_members members;
    consensus_members(node->consensus, &members);
    const uint64_t since = consensus_term_at(node->consensus, members.index);
    const struct consensus_end committed = peer->log.committed;
    const uint64_t term = consensus_term_at(node->consensus, committed.index);
    return committed.index > consensus_last_index(node->consensus) ||
           (term != 0 && term != committed.term) ||
           (peer->status.role == ROLE_LEADER && !MUTANT("sole-voter-ignores-leader") &&
            peer->status.term >= (since != 0 ? since : consensus_term(node->consensus)));
}

/* A sole voter needs nobody to commit, so pausing its peers would not stop its payments. */
static void sole_voter_check(const struct node *node)
{
    const struct consensus_voters voters = consensus_voters(node->consensus);
    const bool may_lead = consensus_role(node->consensus) == ROLE_LEADER ||
                          (told_takes_part(node) && !short_log_is_restricted(node));
    if (voters.count != 1 || voters.raft_ids[0] != datadir_identity(node->dir)->raft_id ||
        !may_lead || MUTANT("sole-voter-ignores-commits")) {
        return;
    }
    const uint64_t now_ns = clock_monotonic_ns(node->clock);
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        if (peer_reachable(peer, now_ns) && has_gone_on(node, peer)) {
            fail_stop(EXIT_CONFIG, PART,
                      "node %u has committed entries that this sole voter lacks: its data "
                      "directory is from before the cluster grew, or has lost writes. Keep it, and "
                      "replace this node",
                      peer->id);
        }
    }
}

/*
 * Where the disk of one node has forgotten, and another was away, the two could elect one of them.
 * The one that knows better need not lead yet to prevent it, only to be heard. Who is gone binds
 * nobody: the others must be able to go on.
 */
static void heed(struct node *node)
{
    const uint64_t now_ns = clock_monotonic_ns(node->clock);
    struct consensus_end known = {0};
    uint32_t who = 0;
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        if (peer_reachable(peer, now_ns) && consensus_end_before(&known, &peer->log.committed)) {
            known = peer->log.committed;
            who = peer->id;
        }
    }
    consensus_heed_committed(node->consensus, who, known);
}

/* Where this process' log ends, as far as its own disk knows. */
static struct consensus_end own_end(const struct node *node)
{
    /* Where raft did not wait for this peer, it may count what was acknowledged since. */
    return node->told->unheard ? node->told->loaded : consensus_stored_end(node->consensus);
}

static void condemn(struct node *node, const struct consensus_end *told, uint32_t peer)
{
    log_error(PART,
              "the log ends at term=%llu index=%llu, but this node reported to node %u that it had "
              "term=%llu index=%llu: its disk was rolled back, reformatted, or lost flushed "
              "writes. The node must not vote with this log",
              (unsigned long long)node->told->loaded.term,
              (unsigned long long)node->told->loaded.index, peer, (unsigned long long)told->term,
              (unsigned long long)told->index);
    doubt_raise(node, node->told->verdict);
}

/*
 * Does another node follow it? A leader does not send again what this node once acknowledged: it
 * would never catch up. Where the leader's key is stolen, the true leader takes the node in anew.
 */
static bool is_followed(const struct node *node, uint32_t leader, uint64_t now_ns)
{
    bool followed = false;
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        followed = followed || (peer->id != leader && peer_reachable(peer, now_ns) &&
                                peer->status.role == ROLE_FOLLOWER &&
                                consensus_number(peer->status.leader) == leader);
    }
    return followed;
}

/* The others have a leader, and none of them could ever confirm or dismiss the accuser's report. */
static bool is_undecidable(const struct node *node, const struct peer_state *accuser,
                           uint64_t now_ns)
{
    bool has_leader = false;
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        if (peer == accuser || !peer_reachable(peer, now_ns)) {
            continue;
        }
        if (!peer->log.judged || peer->log.attests) {
            return false;
        }
        has_leader = has_leader || peer->status.role == ROLE_LEADER;
    }
    return has_leader;
}

/* A short log may not know the voters, so they are not counted. */
static bool others_have_quorum(const struct node *node)
{
    return (uint64_t)node->told->led_ticks * TICK_MS >=
           (uint64_t)STEP_DOWN_TIMEOUTS * node->config->election_timeout_ms;
}

static void accusation_tell(const struct node *node, const struct peer_state *accuser)
{
    const struct consensus_end end = own_end(node);
    if (end.index == first_index(node)) {
        log_error(PART,
                  "node %u reports that this node's log once reached further than `format` or "
                  "`restore` left it: this cluster has run before. This node does not participate "
                  "until that is resolved. Do not restart it while node %u is down: payments may "
                  "be lost (docs/reference/recovery.md#rollback-reports)",
                  accuser->id, accuser->id);
        return;
    }
    log_error(
        PART,
        "node %u reports that this node's log once reached term=%llu index=%llu, but it ends at "
        "term=%llu index=%llu. No other node confirms this yet: this node does not participate "
        "until that is resolved. Do not restart it while node %u is down: payments may be lost",
        accuser->id, (unsigned long long)accuser->log.accuses.term,
        (unsigned long long)accuser->log.accuses.index, (unsigned long long)end.term,
        (unsigned long long)end.index, accuser->id);
}

/* Ends this life where two say that its log was longer: it was at least as long as both say. */
static void accusers_look(struct node *node)
{
    const uint64_t now_ns = clock_monotonic_ns(node->clock);
    const struct peer_state *first = NULL;
    const struct peer_state *second = NULL;
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        if (peer->log.accuses.term == 0) {
            continue;
        }
        if (first == NULL || consensus_end_before(&first->log.accuses, &peer->log.accuses)) {
            second = first;
            first = peer;
        } else if (second == NULL ||
                   consensus_end_before(&second->log.accuses, &peer->log.accuses)) {
            second = peer;
        }
    }
    if (first == NULL) {
        return;
    }
    node->told->verdict = doubt_verdict_if(node, first->log.accuses.term);
    const bool can_resume = node->told->verdict == VERDICT_RESUME;
    if (can_resume) {
        short_log_tear(node);
    }
    if (can_resume && own_end(node).index == 0) {
        condemn(node, &first->log.accuses, first->id); /* only a start can restore the members */
    }
    /* A node that can resume keeps its vote for as long as the others may need it. */
    const bool may_condemn = !can_resume || others_have_quorum(node);
    if (may_condemn && second != NULL) {
        condemn(node, &second->log.accuses, second->id);
    }
    if (may_condemn &&
        (is_followed(node, first->id, now_ns) || is_undecidable(node, first, now_ns))) {
        condemn(node, &first->log.accuses, first->id);
    }
    if (second != NULL) {
        node->told->accused_ticks = 0; /* no third peer can dismiss two reports */
    }
    if (!node->told->accused) {
        node->told->accused = true;
        node->told->accused_ticks = node->told->needed_ticks = 0;
        node_pause_peers(node);
        accusation_tell(node, first);
    }
}

/*
 * Only the time counts in which somebody is heard who would know it, too. Who was down, or started
 * anew, when this node's log was longer says nothing against the accuser: with such a node a
 * majority could elect a leader without acknowledged payments.
 */
static void accused_tick(struct node *node)
{
    const uint64_t now_ns = clock_monotonic_ns(node->clock);
    uint32_t accuser = 0;
    bool others = false;
    bool hears_accuser = false;
    bool is_led = false;
    accusers_look(node);
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        is_led = is_led || (peer_reachable(peer, now_ns) && peer->status.role == ROLE_LEADER);
        if (peer->log.accuses.term != 0) {
            accuser = peer->id;
            hears_accuser = hears_accuser || peer_reachable(peer, now_ns);
        } else {
            others = others || (peer_reachable(peer, now_ns) && peer->log.attests);
        }
    }
    node->told->accused_ticks += others ? 1 : 0;
    node->told->led_ticks = is_led ? node->told->led_ticks + 1 : 0;
    struct resume_facts facts = resume_need(node, node->id).facts;
    facts.can_refill = hears_accuser || short_log_is_covered(node);
    facts.is_commanded = facts.is_commanded || short_log_proceeds(node);
    const bool is_needed = node->told->verdict == VERDICT_RESUME && log_may_resume(&facts);
    node->told->needed_ticks = is_needed ? node->told->needed_ticks + 1 : 0;
    const bool resumes = node->told->needed_ticks * TICK_MS >= RESUME_AFTER_MS;
    if (!resumes && (uint64_t)node->told->accused_ticks * TICK_MS <
                        (uint64_t)RAFT_HEED_TIMEOUTS * node->config->election_timeout_ms) {
        return;
    }
    for (uint32_t i = 0; i < node->peers_count; i++) {
        node->peers[i].log.accuses = (struct consensus_end){0};
    }
    node->told->accused = false;
    node->told->led_ticks = 0;
    node_pause_peers(node);
    if (resumes) {
        log_warn(PART, "no leader is reachable: resuming with a log that counts as torn");
        return;
    }
    log_error(PART,
              "no other node confirms what node %u reported about this node's log: continuing. "
              "Check that node, and whether its certificate is used elsewhere",
              accuser);
}

/* The log that this process began with, against what the ones before it told. */
static void judge(struct node *node, struct peer_state *peer, const struct consensus_end *told)
{
    peer->log.judged = true;
    const struct consensus_end end = own_end(node);
    struct consensus_end cut = {0};
    damage_require_marker("log-cut", datadir_log_cut_read(node->dir, &cut));
    peer->log.attests = !consensus_end_before(told, &node->told->loaded);
    /* That a log has begun is noted without a term, and a restored one begins in a late term. */
    const bool lacks =
        end.index == first_index(node) ? end.index < told->index : consensus_end_before(&end, told);
    if (lacks && consensus_end_before(&cut, told) && !MUTANT("old-life-kept")) {
        peer->log.accuses = *told;
        accusers_look(node);
    }
}

/* Ticks are counted: a process that was stopped has heard nobody meanwhile. */
static void unheard_tick(struct node *node)
{
    bool all = node->peers_count > 0;
    for (uint32_t i = 0; i < node->peers_count; i++) {
        /* A disk that was rolled back to a cluster of one knows no voter that could tell it. */
        all = all && (node->peers[i].log.judged || (node->peers[i].is_guest && node->voters != 1));
    }
    node->told->unheard_ticks++;
    if (all || node->told->unheard_ticks * TICK_MS >= 2 * node->config->election_timeout_ms) {
        node->told->unheard = false;
        node_pause_peers(node);
    }
}

void told_tick(struct node *node)
{
    for (uint32_t i = 0; i < node->peers_count; i++) {
        struct peer_log *log = &node->peers[i].log;
        farther(&log->present, consensus_acknowledged_end(node->consensus, log->raft_id));
    }
    short_log_tick(node);
    if (node->told->accused) {
        accused_tick(node);
    }
    if (node->told->unheard) {
        unheard_tick(node);
    }
    heed(node);
    sole_voter_check(node);
}

void told_send(struct node *node, const struct peer_state *peer)
{
    struct consensus_members members;
    consensus_members(node->consensus, &members);
    const struct consensus_voters voters = consensus_voters(node->consensus);
    const bool votes = consensus_voters_have(&voters, datadir_identity(node->dir)->raft_id);
    struct link_item item = {
        .kind = LINK_LOG,
        .log = {.raft_id = datadir_identity(node->dir)->raft_id,
                .run = node->run,
                .end = consensus_stored_end(node->consensus),
                .heard_run = peer->log.run,
                .told = peer->log.before,
                .committed = consensus_committed_end(node->consensus),
                .members_index = members.settled ? members.index : 0,
                .vouches = promote_vouches(node, peer),
                .is_member = consensus_is_member(&members, peer->log.raft_id),
                .stands_aside = !votes || node->told->accused || contradiction_holds(node)}};
    if (item.log.end.index == consensus_last_index(node->consensus)) {
        item.log.voters = voters;
    }
    short_log_report(node, &item.log);
    if (promote_wanted_term(node) > item.log.wanted_term) {
        item.log.wanted_term = promote_wanted_term(node);
    }
    peer_item(node, peer->id, &item);
}

/* Two processes with one identity speak in turn; one that was started anew is not heard again. */
static void runs_look(struct node *node, struct peer_state *peer, uint64_t run)
{
    struct peer_log *log = &peer->log;
    if (run != log->run_before) {
        log->returns = 0;
        return;
    }
    log->returns++;
    if (log->returns >= RUNS_RETURNS) {
        log->twice_at_ns = clock_monotonic_ns(node->clock);
    }
}

/* In another life a node has another log. An old disk may come back, and that one has the old one.
 */
static void life_look(struct node *node, struct peer_log *log, uint64_t raft_id)
{
    if (log->raft_id == raft_id) {
        return;
    }
    struct consensus_end end = {0};
    if (log->former.raft_id == raft_id) {
        end = log->former.end;
    }
    farther(&log->before, log->present);
    log->former.raft_id = log->raft_id;
    log->former.end = log->before;
    log->raft_id = raft_id;
    log->life_at_ns = clock_monotonic_ns(node->clock);
    log->before = end;
    log->present = (struct consensus_end){0};
    node->told->has_new_peer = node->told->has_new_peer || log->begun;
    log->begun = false;
    peers_store(node);
}

bool told_runs_twice(const struct peer_state *peer, uint64_t now_ns)
{
    return peer->log.twice_at_ns != 0 &&
           now_ns - peer->log.twice_at_ns < (uint64_t)PEER_SILENT_MS * 1000000;
}

void told_on_log(struct node *node, uint32_t id, const struct link_log *told)
{
    struct peer_state *peer = node_peer(node, id);
    assert(peer != NULL);
    if (consensus_number(told->raft_id) != id) {
        return; /* no honest node says so */
    }
    struct peer_log *log = &peer->log;
    life_look(node, log, told->raft_id);
    if (told->run != log->run) {
        runs_look(node, peer, told->run);
        farther(&log->before, log->present);
        log->run_before = log->run;
        log->run = told->run;
        log->present = (struct consensus_end){0};
        node->gossip_at_ns = 0; /* it waits to hear how far it was */
    }
    farther(&log->present, told->end);
    peer_note(node, log);
    log->committed = told->committed;
    log->led = told->led;
    log->end = told->end;
    log->term = told->term;
    log->is_cut_off = told->is_cut_off;
    log->vouches = told->vouches;
    log->voters = told->voters;
    log->lost = told->lost;
    log->stands_aside = told->stands_aside;
    log->ask = (struct rejoin_ask){0};
    log->asks_until_ms = 0;
    /* doubt.c takes a raised term as proof that this disk has taken part in Raft. */
    const bool may_raise = consensus_stored_end(node->consensus).index != first_index(node) ||
                           (log->judged && !node->told->unheard && !node->told->accused);
    if (told->wanted_term != 0 && may_raise && !fence_has_other_term(node, peer) &&
        consensus_raise_term(node->consensus, id, told->wanted_term)) {
        node->gossip_at_ns = 0;
    }
    /* Who has not heard this process speaks of another life, or of none. */
    log->members_index = told->heard_run == node->run ? told->members_index : 0;
    log->lists = told->is_member;
    if (!log->judged && told->heard_run == node->run) {
        judge(node, peer, &told->told);
    }
}

void told_on_cut(void *data, const struct consensus_end *end)
{
    struct node *node = data;
    struct consensus_end cut = {0};
    damage_require_marker("log-cut", datadir_log_cut_read(node->dir, &cut));
    if (consensus_end_before(&cut, end) && datadir_log_cut_write(node->dir, end) != STATUS_OK) {
        fail_stop(EXIT_DISK, PART, "cannot write the marker file `log-cut`: check the disk");
    }
}
