/*
 * Decides which of raft's messages are not sent, since the same entries are still on their way to
 * that follower, and which are sent twice.
 */
#include "consensus/raft/flow.h"

#include "base/check.h"
#include "base/mutant.h"
#include "base/system/log.h"
#include "consensus/raft/internal.h"

#include <stdlib.h>

/* A request on its way through raft's stream, or one that was dropped. */
struct flow_request {
    struct raft_io_send pieces[RAFT_UNACKNOWLEDGED_MAX / RAFT_INFLIGHT_ENTRIES_MAX];
    uint32_t pieces_open;
    struct raft_io_send *outer;
    raft_io_send_cb done;
    struct flow_peer *peer;
    uint64_t bytes;
    struct list node;
};

bool flow_repeats(const struct flow_peer *peer, raft_term term, uint32_t epoch, raft_index previous,
                  uint64_t backlog, uint64_t now_ms, uint32_t resend_ms)
{
    if (peer->term != term || peer->epoch != epoch) {
        return false;
    }
    /* A range that begins below all that was sent is new: the follower asked for it. */
    if (previous < peer->from || previous >= peer->to) {
        return false;
    }
    /* What left our queues may wait in the kernel's, or in the follower's. */
    return backlog > 0 || now_ms - peer->sent_ms < resend_ms;
}

bool flow_has_sent(const struct flow *flow, raft_id id, raft_term term, raft_index index)
{
    for (uint32_t i = 0; i < MEMBERS_MAX; i++) {
        const struct flow_peer *peer = &flow->peers[i];
        if (peer->id == id) {
            return peer->term == term && peer->to >= index;
        }
    }
    return false;
}

static void flow_remember(struct flow_peer *peer, raft_term term, uint32_t epoch,
                          raft_index previous, raft_index last, uint64_t now_ms)
{
    bool same = peer->term == term && peer->epoch == epoch;
    if (!same || previous < peer->from || previous > peer->to) {
        peer->from = previous;
        peer->to = last;
    } else if (last > peer->to) {
        peer->to = last;
    }
    peer->term = term;
    peer->epoch = epoch;
    peer->sent_ms = now_ms;
}

static void flow_sent(struct raft_io_send *inner, int status)
{
    struct flow_request *request = inner->data;
    if (--request->pieces_open > 0) {
        return; /* the other pieces still use the entries */
    }
    struct raft_io_send *outer = request->outer;
    raft_io_send_cb done = request->done;
    assert(request->peer->queued >= request->bytes);
    request->peer->queued -= request->bytes;
    free(request);
    done(outer, status);
}

/* Of the members that are gone the one is forgotten that was sent to the longest ago. NULL: each
 * one has messages on their way. */
static struct flow_peer *flow_peer_of(struct flow *flow, raft_id id)
{
    struct flow_peer *idle = NULL;
    for (uint32_t i = 0; i < MEMBERS_MAX; i++) {
        struct flow_peer *peer = &flow->peers[i];
        if (peer->id == id) {
            return peer;
        }
        if (peer->queued == 0 &&
            (idle == NULL || (peer->id == 0 && idle->id != 0) || peer->sent_ms < idle->sent_ms)) {
            idle = peer;
        }
    }
    if (idle != NULL) {
        *idle = (struct flow_peer){.id = id};
    }
    return idle;
}

/*
 * raft never lowers a follower's match index, and sends no entries up to it. A follower that has
 * lost those entries would never get them, and only a new term resets the index. A rejection may
 * just be outdated, so the follower has an election timeout to reach the index again.
 */
void flow_hear(struct flow *flow, struct raft *raft, struct raft_message *message)
{
    struct raft_append_entries_result *result = &message->append_entries_result;
    raft_index match = 0;
    if (message->type != RAFT_APPEND_ENTRIES_RESULT || raft->state != RAFT_LEADER ||
        result->term != raft->current_term ||
        raft_match_index(raft, message->server_id, &match) != 0) {
        return;
    }
    struct flow_peer *peer = flow_peer_of(flow, message->server_id);
    if (peer == NULL || MUTANT("match-index-kept")) {
        return;
    }
    const uint64_t now_ms = raft->io->time(raft->io);
    const bool is_rejected = result->rejected != 0;
    if (result->last_log_index >= match && (!is_rejected || result->rejected > match)) {
        peer->short_term = is_rejected ? peer->short_term : 0;
    } else if (peer->short_term != result->term) {
        /* A success proves no loss: a follower reports index 0 while it stores a snapshot. */
        peer->short_term = is_rejected ? result->term : 0;
        peer->short_ms = now_ms;
    } else if (now_ms - peer->short_ms >= raft->election_timeout) {
        log_warn("raft",
                 "node %u has lost entries that it acknowledged, up to index=%llu: stepping down, "
                 "so that the next leader sends them again. Check that node's disk",
                 consensus_number(message->server_id), match);
        result->term++;
    }
}

static int flow_pass(struct flow *flow, struct raft_io *io, struct raft_io_send *request,
                     const struct raft_message *message, raft_io_send_cb done)
{
    int error = flow->send(io, request, message, done);
    transport_wrote(flow->transport, message->server_id);
    return error;
}

/*
 * raft learns that a connection is dead only by losing a message to it. Followers exchange nothing
 * but votes, so after a peer's restart the lost message is a vote, and raft would not repeat it
 * before the election has failed. A repeated message waits for the new connection.
 */
struct flow_vote {
    struct raft_io_send inner;
    struct raft_io_send *outer;
    raft_io_send_cb done;
    struct raft_io *io;
    struct raft_message message;
    bool repeated;
};

static void flow_vote_sent(struct raft_io_send *inner, int status)
{
    struct flow_vote *vote = inner->data;
    struct consensus *consensus = consensus_of(vote->io);
    if (status == RAFT_IOERR && !vote->repeated && !consensus->closing) {
        vote->repeated = true;
        if (flow_pass(&consensus->flow, vote->io, inner, &vote->message, flow_vote_sent) == 0) {
            return;
        }
    }
    struct raft_io_send *outer = vote->outer;
    raft_io_send_cb done = vote->done;
    free(vote);
    done(outer, status);
}

static int flow_vote_send(struct flow *flow, struct raft_io *io, struct raft_io_send *outer,
                          const struct raft_message *message, raft_io_send_cb done)
{
    struct flow_vote *vote = malloc(sizeof *vote);
    if (vote == NULL) {
        return flow_pass(flow, io, outer, message, done);
    }
    *vote = (struct flow_vote){
        .inner.data = vote, .outer = outer, .done = done, .io = io, .message = *message};
    outer->cb = done;
    const int error = flow_pass(flow, io, &vote->inner, message, flow_vote_sent);
    if (error != 0) {
        free(vote);
    }
    return error;
}

/* Returns how many entries were sent, which is 0 only with an error. */
static unsigned flow_send_pieces(struct flow *flow, struct raft_io *io,
                                 struct flow_request *request, const struct raft_message *message,
                                 int *error)
{
    const struct raft_append_entries *whole = &message->append_entries;
    const unsigned count = changes_sendable(whole);
    struct raft_message piece = *message;
    struct raft_append_entries *part = &piece.append_entries;
    unsigned sent = 0;
    assert(count <= RAFT_UNACKNOWLEDGED_MAX);
    while (sent < count) {
        const unsigned left = count - sent;
        part->entries = whole->entries + sent;
        part->n_entries = left < RAFT_INFLIGHT_ENTRIES_MAX ? left : RAFT_INFLIGHT_ENTRIES_MAX;
        struct raft_io_send *inner = &request->pieces[request->pieces_open];
        inner->data = request;
        *error = flow_pass(flow, io, inner, &piece, flow_sent);
        if (*error != 0) {
            break;
        }
        request->pieces_open++;
        for (unsigned i = 0; i < part->n_entries; i++) {
            request->bytes += part->entries[i].buf.len;
            request->peer->queued += part->entries[i].buf.len;
        }
        sent += part->n_entries;
        part->prev_log_index += part->n_entries;
        part->prev_log_term = whole->entries[sent - 1].term;
    }
    return sent;
}

/* raft learns with the next flow_answer that the message was not sent. */
static int flow_drop(struct flow *flow, struct raft_io_send *outer, raft_io_send_cb done)
{
    struct flow_request *request = malloc(sizeof *request);
    if (request == NULL) {
        return RAFT_NOMEM;
    }
    request->outer = outer;
    request->done = done;
    list_init(&request->node);
    list_push(&flow->dropped, &request->node);
    return 0;
}

static int flow_send(struct raft_io *io, struct raft_io_send *outer,
                     const struct raft_message *message, raft_io_send_cb done)
{
    struct flow *flow = &consensus_of(io)->flow;
    const struct raft_append_entries *append = &message->append_entries;
    if (message->type == RAFT_REQUEST_VOTE || message->type == RAFT_REQUEST_VOTE_RESULT) {
        return flow_vote_send(flow, io, outer, message, done);
    }
    if (consensus_of(io)->deduce.is_delivering) {
        return flow_drop(flow, outer, done);
    }
    if (message->type != RAFT_APPEND_ENTRIES || append->n_entries == 0) {
        return flow_pass(flow, io, outer, message, done);
    }
    const raft_id id = message->server_id;
    const bool known = endpoint_meet(flow->transport->endpoint, consensus_number(id)) != NULL;
    struct flow_peer *peer = known ? flow_peer_of(flow, id) : NULL;
    struct flow_request *request = peer == NULL ? NULL : calloc(1, sizeof *request);
    if (request == NULL) {
        return flow_pass(flow, io, outer, message, done);
    }
    uint32_t epoch = transport_epoch(flow->transport, id);
    uint64_t now_ms = io->time(io);
    request->outer = outer;
    request->done = done;
    request->peer = peer;
    uint64_t backlog = peer->queued + transport_backlog(flow->transport, id);
    /* A follower discards a membership change while it writes earlier entries (changes.c). */
    const uint32_t resend_ms = append->entries[0].type == RAFT_CHANGE ? 0 : flow->resend_ms;
    if (flow_repeats(peer, append->term, epoch, append->prev_log_index, backlog, now_ms,
                     resend_ms)) {
        list_push(&flow->dropped, &request->node);
        return 0;
    }
    outer->cb = done;
    int error = 0;
    const unsigned count = flow_send_pieces(flow, io, request, message, &error);
    if (count == 0) {
        free(request);
        return error;
    }
    flow_remember(peer, append->term, epoch, append->prev_log_index, append->prev_log_index + count,
                  now_ms);
    return 0;
}

void flow_answer(struct flow *flow)
{
    for (struct list *node; (node = list_pop(&flow->dropped)) != NULL;) {
        struct flow_request *request = CONTAINER_OF(node, struct flow_request, node);
        struct raft_io_send *outer = request->outer;
        raft_io_send_cb done = request->done;
        free(request);
        done(outer, RAFT_NOCONNECTION); /* as for a message that raft's own queue evicts */
    }
}

void flow_install(struct flow *flow, struct raft_io *io, struct transport *transport,
                  uint32_t election_timeout_ms)
{
    assert(io->send != NULL);
    const uint32_t resend_ms = election_timeout_ms / PEER_RESENDS_PER_TIMEOUT;
    *flow = (struct flow){
        .transport = transport,
        .send = io->send,
        .resend_ms = resend_ms < PEER_RESEND_MS ? resend_ms : PEER_RESEND_MS,
    };
    list_init(&flow->dropped);
    io->send = flow_send;
}
