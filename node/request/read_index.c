/*
 * A barrier exists only after its batch of reads has closed, so each term that is sampled for it is
 * sampled after those reads began. Clocks only decide when to log a barrier, which is always safe.
 */
#include "node/request/read_index.h"

#include "base/mutant.h"
#include "node/request/request.h"

struct read_index {
    struct list waiting;           /* barriers that lack confirmations, oldest first */
    uint64_t epoch, members_index; /* in which they all were taken */
    uint64_t ticket;               /* the last one that was used */
    int64_t refreshed_ns;          /* when a barrier was last logged to advance ledger time */
};

void read_index_open(struct node *node)
{
    node->read_index = node_state_new(node, sizeof(*node->read_index));
    list_init(&node->read_index->waiting);
    /* Peers may still respond to the tickets of an earlier process. */
    node->read_index->ticket = MUTANT("read-tickets-from-zero") ? 0 : node->run;
}

void read_index_drain(struct node *node, struct list *jobs)
{
    list_move_all(jobs, &node->read_index->waiting);
}

struct term_confirmation read_index_confirmation(const struct node *node)
{
    if (node->is_outside_raft && !MUTANT("read-confirmed-from-outside")) {
        return (struct term_confirmation){0};
    }
    return (struct term_confirmation){.raft_id = datadir_identity(node->dir)->raft_id,
                                      .term = consensus_term(node->consensus)};
}

/* True if the ledger thread has been given every committed entry, one of this term among them. */
static bool may_lead_reads(const struct node *node, const struct consensus_members *members)
{
    return node->epoch_runs && consensus_role(node->consensus) == ROLE_LEADER &&
           read_index_confirmation(node).term == node->term &&
           (consensus_applied_all(node->consensus) || MUTANT("read-before-apply")) &&
           (members->settled || MUTANT("read-during-change"));
}

/* Responses show ledger time, which on an idle ledger only logged barriers advance. */
static bool time_is_recent(struct node *node)
{
    const int64_t period_ns = READ_TIME_REFRESH_MS * INT64_C(1000000);
    const int64_t now_ns = ledger_thread_clock_ns(node->ledger_thread);
    const int64_t age_ns = now_ns - ledger_thread_position(node->ledger_thread).time_ns;
    if (age_ns < period_ns ||
        (age_ns < 2 * period_ns && now_ns - node->read_index->refreshed_ns < period_ns)) {
        return true;
    }
    node->read_index->refreshed_ns = now_ns;
    return false;
}

/* The bit of a voter's place among the members, if this confirmation of node `from` counts. */
static uint32_t voter_bit(const struct node *node, const struct consensus_members *members,
                          uint32_t from, struct term_confirmation confirmation)
{
    if (confirmation.term != node->term && !MUTANT("read-any-term")) {
        return 0;
    }
    for (uint32_t i = 0; i < members->count; i++) {
        const struct consensus_member *member = &members->list[i];
        if (consensus_number(member->raft_id) == from &&
            (member->role == MEMBER_VOTER || MUTANT("read-standby-confirms")) &&
            (member->raft_id == confirmation.raft_id || MUTANT("read-any-incarnation"))) {
            return 1U << i;
        }
    }
    return 0;
}

/* Gives the barrier to the ledger thread, if a quorum has confirmed. */
static bool barrier_pass(struct node *node, const struct consensus_members *members,
                         struct job *barrier)
{
    int voters = 0;
    for (uint32_t i = 0; i < members->count; i++) {
        voters += members->list[i].role == MEMBER_VOTER ? 1 : 0;
    }
    if (2 * __builtin_popcount(barrier->read_index.voters) <= voters) {
        return false;
    }
    list_remove(&barrier->node);
    barrier->read_index.epoch = node->epoch;
    ledger_thread_submit(node->ledger_thread, barrier);
    return true;
}

/* Logs the waiting barriers that are due by this time. */
static void waiting_log(struct node *node, uint64_t due_ns)
{
    struct list *waiting = &node->read_index->waiting;
    while (!list_empty(waiting)) {
        struct job *barrier = CONTAINER_OF(waiting->next, struct job, node);
        if (barrier->read_index.until_ns > due_ns) {
            return;
        }
        assert(barrier->read_index.was_tried && barrier->bounces > 0);
        barrier->bounces--;
        node_route(node, barrier);
    }
}

/* Fills in the members, and leaves only barriers that may pass with them. False: none may. */
static bool members_check(struct node *node, struct consensus_members *members)
{
    struct read_index *state = node->read_index;
    consensus_members(node->consensus, members);
    const bool may = may_lead_reads(node, members);
    if (!may || state->epoch != node->epoch || state->members_index != members->index) {
        waiting_log(node, UINT64_MAX);
    }
    state->epoch = node->epoch;
    state->members_index = members->index;
    return may;
}

/*
 * A follower may have shown entries that it knew to be committed before this leader did, so the
 * reads wait for their seq too. False: that seq is not known.
 */
static bool deduced_cover(const struct node *node, struct job *barrier)
{
    const uint64_t index = consensus_deducible(node->consensus);
    if (index <= consensus_last_applied(node->consensus) || MUTANT("read-behind-follower")) {
        return true;
    }
    barrier->min_seq = consensus_stamp_at(node->consensus, index).seq;
    return barrier->min_seq != 0;
}

bool read_index_take(struct node *node, struct job *barrier)
{
    assert(barrier->kind == JOB_BARRIER && node->epoch_runs);
    struct read_index *state = node->read_index;
    struct consensus_members members;
    if (!barrier->is_timeless || barrier->read_index.was_tried || !members_check(node, &members) ||
        !time_is_recent(node) || !deduced_cover(node, barrier)) {
        return false;
    }
    barrier->read_index.was_tried = true;
    barrier->read_index.voters =
        voter_bit(node, &members, node->id, read_index_confirmation(node)) |
        voter_bit(node, &members, barrier->peer, barrier->read_index.sender);
    for (uint32_t i = 0; i < node->peers_count && MUTANT("read-status-confirms"); i++) {
        const struct peer_state *peer = &node->peers[i];
        const struct term_confirmation status = {peer->log.raft_id, peer->status.term};
        barrier->read_index.voters |= voter_bit(node, &members, peer->id, status);
    }
    if (barrier_pass(node, &members, barrier)) {
        return true;
    }
    const uint64_t wait_ms = READ_CONFIRM_MS + (uint64_t)node_trip_ms(node);
    barrier->read_index.until_ns = clock_monotonic_ns(node->clock) + wait_ms * 1000000;
    barrier->ticket_out = MUTANT("read-ticket-reused") ? state->ticket : ++state->ticket;
    list_push(&state->waiting, &barrier->node);
    const struct link_item ask = {.kind = LINK_TERM_ASK, .ticket = barrier->ticket_out};
    for (uint32_t i = 0; i < node->peers_count; i++) {
        peer_item(node, node->peers[i].id, &ask);
    }
    return true;
}

void read_index_on_ask(struct node *node, uint32_t peer, const struct link_item *item)
{
    struct link_item tell = {.kind = LINK_TERM_TELL,
                             .ticket = item->ticket,
                             .confirmation = read_index_confirmation(node)};
    if (MUTANT("read-term-sampled-early")) {
        tell.confirmation.term = node->term;
    }
    if (tell.confirmation.raft_id != 0) {
        peer_item(node, peer, &tell);
    }
}

void read_index_on_tell(struct node *node, uint32_t peer, const struct link_item *item)
{
    struct list *waiting = &node->read_index->waiting;
    struct consensus_members members;
    if (list_empty(waiting) || !members_check(node, &members)) {
        return;
    }
    LIST_FOREACH(link, waiting)
    {
        struct job *barrier = CONTAINER_OF(link, struct job, node);
        if (barrier->ticket_out == item->ticket) {
            barrier->read_index.voters |= voter_bit(node, &members, peer, item->confirmation);
            (void)barrier_pass(node, &members, barrier);
            return;
        }
    }
}

void read_index_tick(struct node *node, uint64_t now_ns)
{
    struct consensus_members members;
    if (!list_empty(&node->read_index->waiting) && members_check(node, &members)) {
        waiting_log(node, now_ns);
    }
}
