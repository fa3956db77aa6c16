/*
 * Each node reports its position after every entry. A digest covers all earlier records, so a
 * report that matches this node's own history confirms everything up to it. Only a report for which
 * a response may wait gets a message of its own at once. The others wait for company, or for the
 * next tick.
 */
#include "node/request/confirm.h"

#include "base/mutant.h"
#include "node/request/request.h"

#include <stdlib.h>

struct witness {
    struct link_applied newest;
    struct link_applied waiting; /* the oldest report that is ahead of this node; seq 0: none */
    struct link_applied agreed;  /* the newest report that matched */
    bool is_told;                /* it was sent this node's newest report */
};

struct confirm {
    struct list jobs; /* in the order of their outcomes */
    struct link_applied own;
    struct link_applied history[CONFIRM_DIGESTS_KEPT]; /* a ring of own positions, by rising seq */
    uint64_t history_count;
    struct witness peers[NODES_MAX]; /* in the places of node->peers */
    uint64_t tell_at_ns;
    uint64_t seq; /* a quorum has decided alike up to here */
};

enum status confirm_open(struct node *node)
{
    if (!node->config->confirm_results) {
        return STATUS_OK;
    }
    node->confirm = calloc(1, sizeof(*node->confirm));
    if (node->confirm == NULL) {
        return STATUS_NO_MEMORY;
    }
    list_init(&node->confirm->jobs);
    return STATUS_OK;
}

/* ---- events -------------------------------------------------------------------------------- */

static bool quorum_has(const struct node *node, uint64_t seq)
{
    uint32_t count = node->votes ? 1 : 0;
    for (uint32_t i = 0; i < node->peers_count; i++) {
        count += !node->peers[i].is_guest && node->confirm->peers[i].agreed.seq >= seq;
    }
    return count > node_voters(node) / 2;
}

void confirm_on_agreed(struct node *node, uint64_t seq)
{
    if (node->confirm != NULL && seq > node->confirm->seq) {
        node->confirm->seq = seq;
        ledger_thread_confirm(node->ledger_thread, MUTANT("events-unconfirmed") ? SEQ_MAX : seq);
    }
}

static void events_release(struct node *node)
{
    const struct confirm *confirm = node->confirm;
    uint64_t seq = confirm->seq;
    for (uint32_t i = 0; i <= node->peers_count; i++) {
        const uint64_t reached =
            i < node->peers_count ? confirm->peers[i].agreed.seq : confirm->own.seq;
        seq = reached > seq && quorum_has(node, reached) ? reached : seq;
    }
    confirm_on_agreed(node, seq);
}

/* ---- responses ----------------------------------------------------------------------------- */

static bool vouches(const struct link_applied *agreed, uint64_t disputed_index,
                    const struct job *job)
{
    return agreed->index >= job->confirm.last_index && agreed->seq >= job->request.seq &&
           (disputed_index <= job->confirm.index_before || MUTANT("disputes-ignored"));
}

static bool is_confirmed(const struct node *node, const struct job *job)
{
    const struct confirm *confirm = node->confirm;
    const bool own = vouches(&confirm->own, confirm->own.disputed_index, job);
    bool source = own && job->confirm.source == node->id;
    uint32_t count = own && node->votes ? 1 : 0;
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct witness *peer = &confirm->peers[i];
        if (vouches(&peer->agreed, peer->newest.disputed_index, job)) {
            source = source || job->confirm.source == node->peers[i].id;
            count += node->peers[i].is_guest ? 0 : 1;
        }
    }
    return source && count > node_voters(node) / 2;
}

static void respond(struct job *job, bool confirmed)
{
    if (confirmed) {
        job_answer(job);
    } else {
        job_refuse(job, CODE_UNKNOWN);
    }
    job_free(job);
}

/* Jobs are confirmed in order, unless one never is. confirm_tick looks behind such a job. */
static void respond_first(struct node *node)
{
    struct list *jobs = &node->confirm->jobs;
    while (!list_empty(jobs) && is_confirmed(node, CONTAINER_OF(jobs->next, struct job, node))) {
        respond(CONTAINER_OF(list_pop(jobs), struct job, node), true);
    }
}

/* Gives up the jobs from node `source`, and those whose deadline has passed. */
static void respond_all(struct node *node, uint32_t source, uint64_t now_ns)
{
    struct list *jobs = &node->confirm->jobs;
    for (struct list *item = jobs->next; item != jobs;) {
        struct job *job = CONTAINER_OF(item, struct job, node);
        const bool confirmed = is_confirmed(node, job);
        item = item->next;
        if (confirmed || job->confirm.source == source || job->deadline_ns <= now_ns) {
            respond(job, confirmed);
        }
    }
}

static struct witness *witness_of(struct node *node, uint32_t peer)
{
    return &node->confirm->peers[node_peer(node, peer) - node->peers];
}

void confirm_begin(struct node *node, struct job *job)
{
    if (node->confirm != NULL) {
        job->confirm.index_before = ledger_thread_position(node->ledger_thread).index;
    }
}

void confirm_answer(struct node *node, struct job *job, uint32_t source)
{
    if (node->confirm == NULL || job->request.code != CODE_OK || MUTANT("confirms-nothing")) {
        respond(job, true);
        return;
    }
    /* A node reports an entry before it sends the entry's outcomes. */
    job->confirm.source = source;
    job->confirm.last_index =
        source == node->id ? node->confirm->own.index : witness_of(node, source)->newest.index;
    list_push(&node->confirm->jobs, &job->node);
    respond_first(node);
}

void confirm_link_down(struct node *node, uint32_t peer)
{
    if (node->confirm != NULL) {
        witness_of(node, peer)->is_told = false;
        respond_all(node, peer, 0);
    }
}

void confirm_close(struct node *node)
{
    free(node->confirm);
    node->confirm = NULL;
}

/* ---- reports ------------------------------------------------------------------------------- */

static bool history_has(const struct confirm *confirm, const struct link_applied *report)
{
    for (uint64_t back = 1; back <= confirm->history_count && back <= CONFIRM_DIGESTS_KEPT;
         back++) {
        const struct link_applied *own =
            &confirm->history[(confirm->history_count - back) % CONFIRM_DIGESTS_KEPT];
        if (own->seq <= report->seq) {
            return own->seq == report->seq && digest_equal(&own->digest, &report->digest);
        }
    }
    return false;
}

/* A node that lags never reaches a busy peer's newest report, so an older one waits for it. */
static void compare(const struct confirm *confirm, struct witness *peer)
{
    if (peer->waiting.seq <= confirm->own.seq) {
        if (peer->waiting.seq != 0 && history_has(confirm, &peer->waiting)) {
            peer->agreed = peer->waiting;
        }
        peer->waiting = peer->newest;
    }
    if (history_has(confirm, &peer->newest)) {
        peer->agreed = peer->newest;
    }
}

void confirm_tell(struct node *node, uint32_t peer)
{
    if (node->confirm != NULL && !witness_of(node, peer)->is_told) {
        const struct link_item item = {.kind = LINK_APPLIED, .applied = node->confirm->own};
        witness_of(node, peer)->is_told = node_peer(node, peer)->link_up;
        peer_item(node, peer, &item);
    }
}

/*
 * The leader reports with its answers. A voter among three needs no other report, because it and
 * the leader are a quorum.
 */
static bool waits_for_report(const struct node *node, const struct peer_state *peer)
{
    return node->role != ROLE_LEADER &&
           (peer->id == node->leader || peer->is_guest || node_voters(node) > 3);
}

void confirm_flush(struct node *node)
{
    for (uint32_t i = 0; node->confirm != NULL && i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        struct link_item item = {.kind = LINK_FLUSHED};
        if ((peer->status.flags & PEER_DEDUCES) != 0 && peer->answers &&
            consensus_tell_flushed(node->consensus, peer->id, &item.flushed)) {
            peer_item(node, peer->id, &item);
        }
        if (peer->out.size > 0 || waits_for_report(node, peer)) {
            confirm_tell(node, peer->id);
        }
    }
}

void confirm_on_entry(struct node *node, const struct position *position, bool disputed)
{
    struct confirm *confirm = node->confirm;
    struct link_applied *own = &confirm->own;
    const bool first = confirm->history_count == 0;
    const bool moved = first || own->seq != position->seq;
    own->index = position->index;
    own->seq = position->seq;
    own->digest = position->digest;
    if (disputed || first) {
        own->disputed_index = disputed ? position->index : node->opened_index;
        own->disputed_term = disputed ? position->term : 0;
    }
    if (moved) {
        confirm->history[confirm->history_count++ % CONFIRM_DIGESTS_KEPT] = *own;
    }
    for (uint32_t i = 0; i < node->peers_count; i++) {
        confirm->peers[i].is_told = false;
        compare(confirm, &confirm->peers[i]);
    }
    events_release(node);
    respond_first(node);
}

void confirm_on_applied(struct node *node, uint32_t peer, const struct link_applied *applied)
{
    if (node->confirm != NULL) {
        struct witness *witness = witness_of(node, peer);
        witness->newest = *applied;
        compare(node->confirm, witness);
        events_release(node);
        respond_first(node);
    }
}

void confirm_on_status(struct node *node, uint32_t peer, const struct link_status *status)
{
    if ((status->flags & PEER_CONFIRMS) == 0) {
        const struct link_applied applied = {
            .index = status->index, .seq = status->seq, .digest = status->digest};
        confirm_on_applied(node, peer, &applied);
    }
}

void confirm_tick(struct node *node, uint64_t now_ns)
{
    struct confirm *confirm = node->confirm;
    if (confirm == NULL) {
        return;
    }
    const bool is_due = now_ns >= confirm->tell_at_ns;
    for (uint32_t i = 0; i < node->peers_count && node->stop != STOP_CLOSE; i++) {
        /* Each period has a report, because a full link drops them. */
        confirm->peers[i].is_told = confirm->peers[i].is_told && !is_due;
        confirm_tell(node, node->peers[i].id);
    }
    if (is_due) {
        confirm->tell_at_ns = now_ns + (uint64_t)STATUS_PERIOD_MS * 1000000;
        respond_all(node, 0, now_ns);
    }
}

bool confirm_leader_disputed(const struct node *node)
{
    uint32_t count = 0;
    for (uint32_t i = 0; node->confirm != NULL && i < node->peers_count; i++) {
        count +=
            !node->peers[i].is_guest && node->confirm->peers[i].newest.disputed_term == node->term;
    }
    return node->role == ROLE_LEADER && count > node_voters(node) / 2;
}
