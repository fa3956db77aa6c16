/*
 * What the parts of a node tell each other, and how a node's struct begins: everything here is free
 * of loops, sockets and processes, so that the simulation runs it as it is.
 */
#include "node/wiring.h"
#include "node/cluster/cluster.h"
#include "node/recovery/recovery.h"
#include "node/request/confirm.h"
#include "node/request/read_index.h"
#include "node/request/request.h"
#include "node/transfer/transfer.h"

#include "base/net/address.h"
#include "base/system/log.h"

#include <stdlib.h>
#include <string.h>

static const char *const PART = "node";

static void modules_open(struct node *node)
{
    list_init(&node->states);
    agreed_open(node);
    clocks_open(node);
    contradiction_open(node);
    core_open(node);
    diverge_open(node);
    gossip_open(node);
    handover_open(node);
    membership_open(node);
    overload_open(node);
    proceed_open(node);
    read_index_open(node);
    submit_open(node);
    told_open(node);
    transfer_open(node);
}

enum status node_prepare(struct node *node, const struct config *config, const struct clock *clock,
                         queue_wake wake)
{
    node->config = config;
    node->id = config_self(config)->id;
    node->clock = clock;
    random_bytes(&node->run, sizeof(node->run));
    node->run |= 1; /* 0 is none */
    admission_init(&node->admission);
    list_init(&node->epoch_jobs);
    for (uint32_t i = 0; i < config->nodes_count; i++) {
        if (config->nodes[i].id != node->id) {
            struct peer_state *peer = node_meet(node, config->nodes[i].id);
            assert(peer != NULL);
            /* Until it tells its own. */
            address_format(config->nodes[i].client_host, config->nodes[i].client_port,
                           peer->client_address);
            address_format(config->nodes[i].peer_host, config->nodes[i].peer_port,
                           peer->peer_address);
        }
    }
    modules_open(node);
    enum status status = queue_init(&node->inbox, NODE_REQUESTS_MAX, wake, node);
    if (status == STATUS_OK) {
        status = queue_init(&node->events, NODE_REQUESTS_MAX, wake, node);
    }
    status = status == STATUS_OK ? confirm_open(node) : status;
    return status == STATUS_OK ? forward_open(node) : status;
}

void node_release(struct node *node)
{
    core_close(node);
    forward_close(node);
    confirm_close(node);
    for (uint32_t i = 0; i < node->peers_count; i++) {
        buffer_deinit(&node->peers[i].out);
    }
    queue_deinit(&node->inbox);
    queue_deinit(&node->events);
    node_states_free(node);
}

/* Events and calls, while all parts are open. */
void node_work(struct node *node)
{
    if (node->consensus == NULL || node->stop == STOP_CLOSE) {
        return;
    }
    core_events(node);
    node_inbox(node);
}

void node_flush(struct node *node)
{
    ledger_thread_stored(node->ledger_thread, consensus_last_stored(node->consensus));
    confirm_flush(node);
    forward_flush(node);
}

void node_tick(struct node *node, uint64_t now_ns)
{
    handover_tick(node, now_ns);
    node_work(node);
    agreed_tick(node, now_ns);
    confirm_on_agreed(node, agreed_seq(node));
    core_tick(node, now_ns);
    forward_tick(node, now_ns);
    read_index_tick(node, now_ns);
    confirm_tick(node, now_ns);
    waiver_tick(node, now_ns);
    fence_tick(node, now_ns);
    told_tick(node);
    membership_tick(node, now_ns);
    gossip_tick(node, now_ns);
    diverge_tick(node, now_ns);
    contradiction_tick(node, now_ns);
    proceed_tick(node, now_ns);
    copy_tick(node, now_ns);
}

static void item_handle(struct node *node, uint32_t peer, bool is_member,
                        const struct link_item *item)
{
    switch (item->kind) {
    case LINK_REQUEST:
    case LINK_READ:
        (is_member ? forward_on_request : forward_on_stranger)(node, peer, item);
        break;
    case LINK_ANSWER:
        forward_on_answer(node, peer, item);
        break;
    case LINK_TERM_ASK:
        read_index_on_ask(node, peer, item);
        break;
    case LINK_TERM_TELL:
        read_index_on_tell(node, peer, item);
        break;
    case LINK_STATUS:
        gossip_on_status(node, peer, &item->status);
        if (peer == node->leader && submit_leader_resigned(node)) {
            consensus_leader_gone(node->consensus, peer);
        }
        confirm_on_status(node, peer, &item->status);
        agreed_on_status(node, peer, &item->status);
        diverge_on_status(node, peer, &item->status);
        break;
    case LINK_APPLIED:
        confirm_on_applied(node, peer, &item->applied);
        if (confirm_leader_disputed(node)) {
            diverge_outvoted(node, "a response of this node");
        }
        break;
    case LINK_FLUSHED:
        consensus_hear_flushed(node->consensus, peer, &item->flushed);
        break;
    case LINK_LOG:
        told_on_log(node, peer, &item->log);
        break;
    case LINK_DIGEST_ASK:
        diverge_on_ask(node, peer, item);
        break;
    case LINK_DIGEST_TELL:
        diverge_on_tell(node, peer, item);
        break;
    case LINK_FINDING_ASK:
        contradiction_on_ask(node, peer, item);
        break;
    case LINK_FINDING_TELL:
        contradiction_on_tell(node, peer, item);
        break;
    case LINK_MEMBERS:
        if (is_member) {
            membership_heed(node, &item->members);
        }
        break;
    case LINK_SHARE:
        forward_on_share(node, peer, item);
        break;
    case LINK_PROCEED:
        if (is_member) {
            proceed_heed(node, item->ticket, item->without);
        }
        break;
    case LINK_HISTORY:
    case LINK_UNKNOWN:
        break;
    }
}

static bool node_on_message(void *data, uint32_t peer, const uint8_t *bytes, size_t size)
{
    struct node *node = data;
    struct reader reader = reader_of(bytes, size);
    struct peer_state *sender = node_meet(node, peer);
    if (sender == NULL) {
        return true;
    }
    /* A certificate may outlive its node's place in the cluster, or never have had one. */
    const bool is_member = membership_has(node, peer);
    while (reader_left(&reader) > 0) {
        struct link_item item;
        if (link_item_read(&reader, &item) != STATUS_OK) {
            return false;
        }
        if (fence_passes(node, sender, &item)) {
            item_handle(node, peer, is_member, &item);
        }
    }
    return true;
}

static void node_on_link(void *data, uint32_t id, bool up)
{
    struct node *node = data;
    struct peer_state *peer = node_meet(node, id);
    if (peer == NULL) {
        return; /* one too many */
    }
    peer->link_up = up;
    peer->answers = false;
    node->gossip_at_ns = 0; /* who has just begun waits for it */
    if (!up && id == node->leader) {
        submit_leader_lost(node);
    }
    if (!up) {
        peer->history.breaks++;
        forward_link_down(node, id);
    }
}

bool node_on_restore(void *data, const struct consensus_manifest *manifest)
{
    struct node *node = data;
    struct position position = ledger_thread_position(node->ledger_thread);
    if (position.index >= manifest->index) {
        return true;
    }
    log_info(PART,
             "the Raft snapshot is at index %llu, but the ledger is at %llu: fetching the ledger "
             "from a peer",
             (unsigned long long)manifest->index, (unsigned long long)position.index);
    node_give_up(node);
    if (datadir_needs_state_write(node->dir, manifest) != STATUS_OK) {
        fail_stop(EXIT_DISK, PART, "cannot write the marker file `needs-state`: check the disk");
    }
    node_restart(node);
}

static bool node_entry_span(const void *bytes, size_t size, uint64_t *first, uint64_t *next)
{
    struct entry_header header;
    struct reader items;
    if (entry_read(bytes, size, &header, &items) != STATUS_OK || header.time_ns == 0) {
        return false; /* a leader's first barrier is written before it knows the seq */
    }
    *first = header.first_seq;
    *next = header.first_seq + header.count;
    return true;
}

static void node_entry_stamp(const void *bytes, size_t size, struct consensus_stamp *stamp)
{
    struct entry_header header;
    struct reader items;
    if (entry_read(bytes, size, &header, &items) != STATUS_OK) {
        *stamp = (struct consensus_stamp){0};
        return;
    }
    stamp->id = get_u64(header.id.bytes) ^ get_u64(header.id.bytes + 8);
    if (header.count > 0) {
        const bool is_void = stamp->seq != 0 && header.first_seq != stamp->seq + 1;
        stamp->seq = is_void ? 0 : header.first_seq + header.count - 1;
        stamp->time_ns = header.time_ns;
    }
}

struct consensus_callbacks node_consensus_callbacks(void)
{
    return (struct consensus_callbacks){.on_apply = core_on_apply,
                                        .on_role = core_on_role,
                                        .on_snapshot = core_on_snapshot,
                                        .on_restore = node_on_restore,
                                        .on_message = node_on_message,
                                        .on_link = node_on_link,
                                        .on_copy = copy_on_stream,
                                        .may_hear = told_may_hear,
                                        .may_stand = told_may_stand,
                                        .on_offer = offer_look,
                                        .on_cut = told_on_cut,
                                        .on_change = short_log_on_change,
                                        .on_discard = discarded_log,
                                        .entry_span = node_entry_span,
                                        .entry_stamp = node_entry_stamp,
                                        .on_handshake = fence_on_handshake,
                                        .on_conflict = doubt_on_conflict};
}
