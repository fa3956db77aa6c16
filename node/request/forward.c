/*
 * Requests to the leader and answers from it, over the peer link.
 *
 * A forwarded job sits in a slot; its ticket names slot and generation, so that a late answer of an
 * older use finds nothing. Generations begin at a random number: the leader may still hold requests
 * of this node's life before a restart, and their answers must not find those of the new life.
 *
 * When the link breaks or the deadline passes, the outcome is unknown: the leader may have proposed
 * it. What the link surely never took is refused: no_leader, or overloaded where the link is full.
 */
#include "node/request/request.h"

#include "base/system/log.h"
#include "gateway/methods/recheck.h"
#include "node/request/confirm.h"
#include "node/request/read_index.h"

#include <stdlib.h>

static const char *const PART = "forward";

enum { SLOT_NONE = FORWARDS_MAX, SLOT_BITS = 16, PEER_OUT_BYTES = 256 * 1024 };

static_assert(FORWARDS_MAX <= 1 << SLOT_BITS, "a ticket has room for the slot");

/* A request that was forwarded to the leader and has no answer yet. */
struct forward_slot {
    struct job *job;     /* NULL: free */
    uint64_t generation; /* of its present use; kept when it is free */
    uint32_t next_free;
    uint32_t peer;
};

struct forwards {
    struct forward_slot *slots; /* FORWARDS_MAX */
    uint64_t generation;        /* of a slot's first use */
    uint32_t used;              /* slots from here on were never used */
    uint32_t free_first;        /* of the others */
    struct list deadlines;      /* jobs by deadline_node */
    struct json_scan recheck;   /* for what other nodes forward */
    uint64_t damaged_at_ns;     /* when the log was last told of a damaged one; 0: never */
    bool given_up[NODES_MAX];   /* by peer: it is silent and another node leads */
    /* By peer: the last LINK_SHARE that was sent to it, and the last that it sent. */
    struct client_share share_sent[NODES_MAX], share_heard[NODES_MAX];
};

static const uint64_t generation_mask = UINT64_MAX >> SLOT_BITS;

static uint32_t slot_of_ticket(uint64_t ticket)
{
    return (uint32_t)ticket & ((1U << SLOT_BITS) - 1);
}

enum status forward_open(struct node *node)
{
    struct forwards *forwards = node_state_new(node, sizeof(*forwards));
    node->forward = forwards;
    forwards->slots = calloc(FORWARDS_MAX, sizeof(*forwards->slots));
    if (forwards->slots == NULL) {
        return STATUS_NO_MEMORY;
    }
    random_bytes(&forwards->generation, sizeof(forwards->generation));
    forwards->generation &= generation_mask;
    forwards->free_first = SLOT_NONE;
    list_init(&forwards->deadlines);
    recheck_init(&forwards->recheck);
    return STATUS_OK;
}

void forward_close(struct node *node)
{
    json_scan_deinit(&node->forward->recheck);
    free(node->forward->slots);
    node->forward->slots = NULL;
}

/* Freed ones first, then those that never were used: pages of the table that are not needed stay
 * untouched. SLOT_NONE where all are taken. */
static uint32_t slot_take(struct forwards *forwards)
{
    uint32_t number = forwards->free_first;
    if (number != SLOT_NONE) {
        forwards->free_first = forwards->slots[number].next_free;
        return number;
    }
    static_assert((int)SLOT_NONE == (int)FORWARDS_MAX, "behind the last slot there is none");
    if (forwards->used == FORWARDS_MAX) {
        return SLOT_NONE;
    }
    number = forwards->used++;
    forwards->slots[number].generation = forwards->generation;
    return number;
}

static void slot_free(struct node *node, uint32_t number)
{
    struct forward_slot *slot = &node->forward->slots[number];
    assert(slot->job != NULL);
    slot->job = NULL;
    slot->generation = (slot->generation + 1) & generation_mask;
    slot->next_free = node->forward->free_first;
    node->forward->free_first = number;
}

/* The job that waits for the answer of a peer to a ticket; NULL: none does any more. */
static struct job *slot_job(const struct node *node, uint32_t peer, uint64_t ticket)
{
    uint32_t number = slot_of_ticket(ticket);
    if (number >= FORWARDS_MAX) {
        return NULL;
    }
    const struct forward_slot *slot = &node->forward->slots[number];
    bool waits = slot->generation == ticket >> SLOT_BITS && slot->peer == peer;
    return waits ? slot->job : NULL;
}

/* Ends a forwarded job of this node. */
static void forward_end(struct node *node, struct job *job, enum code code)
{
    list_remove(&job->deadline_node);
    if (job->kind == JOB_BARRIER) {
        node_barrier_done(node, job, code);
        return;
    }
    job_refuse(job, code);
    job_free(job);
}

/* ---- sending ------------------------------------------------------------------------------- */

/* Ends the requests among the items that no link has taken: surely not executed. */
static void peer_drop(struct node *node, struct peer_state *peer, enum code code)
{
    struct reader reader = reader_of(peer->out.data, peer->out.size);
    struct link_item item;
    while (reader_left(&reader) > 0 && link_item_read(&reader, &item) == STATUS_OK) {
        const bool asks = item.kind == LINK_REQUEST || item.kind == LINK_READ;
        struct job *job = asks ? slot_job(node, peer->id, item.ticket) : NULL;
        if (job != NULL) {
            slot_free(node, slot_of_ticket(item.ticket));
            forward_end(node, job, code);
        }
    }
    buffer_clear(&peer->out);
    node->forward->share_sent[peer - node->peers] = (struct client_share){0};
}

/*
 * Hands over what waits. A link whose own queue is full keeps it waiting here: answers cost an
 * entry, and their clients would be told `unknown`.
 */
static void peer_flush(struct node *node, struct peer_state *peer)
{
    if (peer->out.size == 0) {
        return;
    }
    enum status status = consensus_send(node->consensus, peer->id, peer->out.data, peer->out.size);
    if (status == STATUS_FULL) {
        return;
    }
    if (status != STATUS_OK) {
        log_debug(PART, "cannot send to node %u: %s", peer->id, status_name(status));
        peer_drop(node, peer, CODE_NO_LEADER);
    }
    if (peer->out.capacity > 4 * (size_t)PEER_OUT_BYTES) {
        buffer_deinit(&peer->out);
        buffer_init(&peer->out, LINK_FRAME_BYTES_MAX);
    } else {
        buffer_clear(&peer->out);
    }
}

void forward_flush(struct node *node)
{
    for (uint32_t i = 0; i < node->peers_count; i++) {
        peer_flush(node, &node->peers[i]);
    }
}

/* False: no room, and the item is dropped. */
static bool peer_append(struct node *node, struct peer_state *peer, const struct link_item *item,
                        size_t waiting_max)
{
    if (peer->out.size > PEER_OUT_BYTES ||
        peer->out.size + item->bytes.size + PEER_OUT_BYTES > LINK_FRAME_BYTES_MAX) {
        peer_flush(node, peer);
    }
    size_t size = peer->out.size;
    if (size > waiting_max || !peer->link_up) {
        return false; /* full, or broken by the flush */
    }
    link_item_write(&peer->out, item);
    if (!peer->out.failed) {
        return true;
    }
    peer->out.failed = false;
    buffer_truncate(&peer->out, size);
    return false;
}

void peer_item(struct node *node, uint32_t id, const struct link_item *item)
{
    struct peer_state *peer = node_peer(node, id);
    if (peer != NULL && peer->link_up && !peer_append(node, peer, item, LINK_FRAME_BYTES_MAX)) {
        log_debug(PART, "the send queue for node %u is full", id);
    }
}

/* Tells the leader whose writes follow. If the item is lost, they count for another client. */
static void share_send(struct node *node, struct peer_state *peer, const struct job *job)
{
    struct client_share *sent = &node->forward->share_sent[peer - node->peers];
    const struct client_share share = job->claim.share;
    if (job->kind != JOB_EXECUTE || (share.slot == sent->slot && share.delegate == sent->delegate &&
                                     share.urgent == sent->urgent)) {
        return;
    }
    const struct link_item item = {.kind = LINK_SHARE, .share = share};
    if (peer_append(node, peer, &item, PEER_OUT_BYTES)) {
        *sent = share;
    }
}

/* Requests wait for a full link only up to PEER_OUT_BYTES: beyond, their clients do better to
 * hear of it early. */
void forward_send(struct node *node, struct job *job, uint32_t id)
{
    struct forwards *forwards = node->forward;
    struct peer_state *peer = node_peer(node, id);
    assert(peer != NULL && peer->link_up);
    share_send(node, peer, job);
    uint32_t number = slot_take(forwards);
    if (number == SLOT_NONE) {
        forward_end(node, job, CODE_OVERLOADED);
        return;
    }
    struct forward_slot *slot = &forwards->slots[number];
    job->ticket_out = slot->generation << SLOT_BITS | number;
    struct link_item item = {.kind = LINK_REQUEST,
                             .ticket = job->ticket_out,
                             .bytes = {(const char *)job->bytes.data, job->bytes.size}};
    if (job->is_timeless) {
        item.kind = LINK_READ;
        item.confirmation = read_index_confirmation(node);
    }
    /* Written before the job is in the slot: a link that breaks on the way ends only older jobs. */
    if (!peer_append(node, peer, &item, PEER_OUT_BYTES)) {
        slot->next_free = forwards->free_first;
        forwards->free_first = number;
        forward_end(node, job, peer->link_up ? CODE_OVERLOADED : CODE_NO_LEADER);
        return;
    }
    metric_add(&node->metrics, METRIC_FORWARDS, 1);
    slot->job = job;
    slot->peer = id;
    job_by_deadline(&forwards->deadlines, job);
}

/* ---- answers from the leader --------------------------------------------------------------- */

/* The ledger may reject such a batch for its own work, which must not slow other clients down. */
static bool may_be_costly(const struct job *job)
{
    struct reader reader = reader_of(job->bytes.data, job->bytes.size);
    enum request_mode mode = REQUEST_SINGLE;
    uint32_t count = 0;
    struct command command;
    bool follows = false;
    if (request_read_head(&reader, &mode, &count) != STATUS_OK || !mode_is_atomic(mode)) {
        return false;
    }
    for (; count > 0 && !follows && command_read(&reader, &command, NULL) == STATUS_OK; count--) {
        follows = command.kind == COMMAND_PAYMENT && payment_follows(&command.payment);
    }
    return follows;
}

void forward_on_answer(struct node *node, uint32_t peer, const struct link_item *item)
{
    struct job *job = slot_job(node, peer, item->ticket);
    if (job == NULL) {
        return; /* its deadline passed before */
    }
    slot_free(node, slot_of_ticket(item->ticket));
    if (item->code == CODE_OVERLOADED && !may_be_costly(job)) {
        admission_window_cut(&node->admission, job->cost, clock_monotonic_ns(node->clock));
    }
    struct ledger_request *request = &job->request;
    request->code = item->code;
    request->seq = item->seq;
    request->term = item->term;
    request->time_ns = item->time_ns;
    request->outcomes_count = item->outcomes_count;
    buffer_init(&request->outcomes, ANSWER_BYTES_MAX);
    write_bytes(&request->outcomes, item->bytes.data, item->bytes.size);
    enum code code = request->outcomes.failed ? CODE_UNKNOWN : item->code;
    if (code == CODE_OK && job->kind == JOB_EXECUTE) {
        list_remove(&job->deadline_node);
        confirm_answer(node, job, peer);
        return;
    }
    forward_end(node, job, code);
}

void forward_link_down(struct node *node, uint32_t peer)
{
    peer_drop(node, node_peer(node, peer), CODE_NO_LEADER);
    confirm_link_down(node, peer);
    struct list *item = node->forward->deadlines.next;
    while (item != &node->forward->deadlines) {
        struct list *next = item->next;
        struct job *job = CONTAINER_OF(item, struct job, deadline_node);
        uint32_t number = slot_of_ticket(job->ticket_out);
        if (node->forward->slots[number].peer == peer) {
            slot_free(node, number);
            forward_end(node, job, CODE_UNKNOWN);
        }
        item = next;
    }
}

void forward_look(struct node *node, uint64_t now_ns)
{
    for (uint32_t i = 0; i < node->peers_count; i++) {
        struct peer_state *peer = &node->peers[i];
        const bool replaced = node->leader != 0 && node->leader != peer->id;
        const bool given_up = replaced && !peer_reachable(peer, now_ns);
        if (given_up && !node->forward->given_up[i]) {
            forward_link_down(node, peer->id);
        }
        node->forward->given_up[i] = given_up;
    }
}

void forward_tick(struct node *node, uint64_t now_ns)
{
    struct list *deadlines = &node->forward->deadlines;
    while (!list_empty(deadlines)) {
        struct job *job = CONTAINER_OF(deadlines->next, struct job, deadline_node);
        if (job->deadline_ns > now_ns) {
            return;
        }
        slot_free(node, slot_of_ticket(job->ticket_out));
        forward_end(node, job, CODE_UNKNOWN);
    }
}

/* ---- requests of other nodes --------------------------------------------------------------- */

/* Answers a request that became no job. */
static void request_refuse(struct node *node, uint32_t peer, uint64_t ticket, enum code code)
{
    const struct link_item item = {.kind = LINK_ANSWER, .ticket = ticket, .code = code};
    peer_item(node, peer, &item);
}

/* Why a request is refused before it costs anything; CODE_OK: it is not. */
static enum code request_refusal(struct node *node, enum request_mode mode, uint32_t cost,
                                 uint64_t now_ns, struct pool_claim *claim)
{
    const bool executes = mode != REQUEST_BARRIER;
    if (executes && atomic_load(&node->admission.disk_short)) {
        return CODE_STORAGE_FULL;
    }
    struct admission *admission = &node->admission;
    if (atomic_load(&admission->closed) || (executes && admission_storage_paced(admission))) {
        return CODE_OVERLOADED;
    }
    const bool room = admission_has_room(admission, 0) &&
                      !(executes && ledger_thread_behind(node->ledger_thread, cost, now_ns));
    return room || admission_spares(admission, claim) ? CODE_OK : CODE_OVERLOADED;
}

/* A broken node may send as many as the wire takes: the log gets one line a second. */
static void refusal_log(struct node *node, uint32_t peer, uint64_t now_ns, const char *what)
{
    uint64_t *logged_ns = &node->forward->damaged_at_ns;
    if (*logged_ns == 0 || now_ns - *logged_ns >= (uint64_t)PEER_REFUSAL_LOG_MS * 1000000) {
        *logged_ns = now_ns;
        log_warn(PART, "node %u forwarded a request that %s", peer, what);
    }
}

static void request_damaged(struct node *node, uint32_t peer, const struct link_item *item,
                            uint64_t now_ns, const char *what)
{
    refusal_log(node, peer, now_ns, what);
    request_refuse(node, peer, item->ticket, CODE_INTERNAL);
}

void forward_on_stranger(struct node *node, uint32_t peer, const struct link_item *item)
{
    refusal_log(node, peer, clock_monotonic_ns(node->clock),
                "is rejected: that node is not a member");
    request_refuse(node, peer, item->ticket, CODE_NO_LEADER);
}

static struct client_share *share_heard(struct node *node, uint32_t peer)
{
    return &node->forward->share_heard[node_peer(node, peer) - node->peers];
}

void forward_on_share(struct node *node, uint32_t peer, const struct link_item *item)
{
    struct client_share share = item->share;
    if (share.slot >= USER_SHARES) { /* all nodes number their connections alike */
        const uint32_t place = (uint32_t)(node_peer(node, peer) - node->peers) + 1;
        share.slot = share_slot_of_connection(share.slot + place * (CONNECTION_SHARES / NODES_MAX));
    }
    share.delegate = share.delegate <= USER_SHARES ? share.delegate : 0;
    *share_heard(node, peer) = share;
}

void forward_on_request(struct node *node, uint32_t peer, const struct link_item *item)
{
    metric_add(&node->metrics, METRIC_FORWARDS_SERVED, 1);
    const uint64_t now_ns = clock_monotonic_ns(node->clock);
    enum request_mode mode = REQUEST_BARRIER;
    uint32_t count = 0;
    struct reader reader = reader_of(item->bytes.data, item->bytes.size);
    if (request_read_head(&reader, &mode, &count) != STATUS_OK ||
        (item->kind == LINK_READ && mode != REQUEST_BARRIER)) {
        request_damaged(node, peer, item, now_ns, "is corrupt");
        return;
    }
    const uint32_t cost = request_cost(item->bytes);
    /* A barrier serves the reads of all the peer's clients. */
    struct pool_claim claim =
        mode == REQUEST_BARRIER
            ? admission_claim(POOL_WRITES, (struct client_share){.urgent = true}, 1, 0)
            : admission_claim(POOL_WRITES, *share_heard(node, peer), cost, item->bytes.size);
    const enum code refusal = request_refusal(node, mode, cost, now_ns, &claim);
    if (refusal != CODE_OK) {
        request_refuse(node, peer, item->ticket, refusal);
        return;
    }
    if (!request_recheck(&node->forward->recheck, peer, item->bytes)) {
        request_damaged(node, peer, item, now_ns, "no client could have sent");
        return;
    }
    const uint64_t deadline_ns = now_ns + (uint64_t)node->config->request_timeout_ms * 1000000;
    struct job *job = job_make(mode == REQUEST_BARRIER ? JOB_BARRIER : JOB_EXECUTE,
                               &node->admission, deadline_ns);
    if (job == NULL) {
        fail_stop(EXIT_DISK, PART, "out of memory");
    }
    job->peer = peer;
    job->ticket = item->ticket;
    job->is_timeless = item->kind == LINK_READ;
    job->read_index.sender = item->confirmation;
    job->cost = cost;
    job_claim(job, &claim);
    write_bytes(&job->bytes, item->bytes.data, item->bytes.size);
    atomic_fetch_add(&node->admission.bytes, job->bytes.size);
    if (job->bytes.failed) {
        forward_answer(node, job, CODE_OVERLOADED);
        return;
    }
    node_route(node, job);
}

void forward_answer(struct node *node, struct job *job, enum code code)
{
    assert(job->peer != 0);
    const struct ledger_request *request = &job->request;
    struct link_item item = {.kind = LINK_ANSWER, .ticket = job->ticket, .code = code};
    if (code == CODE_OK) {
        item.seq = request->seq;
        item.term = request->term;
        item.time_ns = request->time_ns;
        item.outcomes_count = request->outcomes_count;
        item.bytes = (struct text){(const char *)request->outcomes.data, request->outcomes.size};
    }
    const struct peer_state *peer = node_peer(node, job->peer);
    /* Its reads wait until it has applied that seq, and so do responses that it must confirm. */
    const bool waits = job->kind == JOB_BARRIER ? request->seq > peer->status.seq
                                                : (peer->status.flags & PEER_CONFIRMS) != 0;
    if (code == CODE_OK && waits) {
        consensus_announce(node->consensus, job->peer);
    }
    confirm_tell(node, job->peer);
    peer_item(node, job->peer, &item);
    job_free(job);
}
