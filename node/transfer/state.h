/* The state that the files of node/transfer/ share. */
#ifndef NODE_TRANSFER_STATE_H
#define NODE_TRANSFER_STATE_H

#include "node/state/internal.h"

/* What the receiver has learned about a peer as a sender. */
struct transfer_peer {
    uint64_t rests_until_ms; /* monotonic: it is ignored, because it sent wrong data or was slow */
    bool is_newer;           /* its ledger needs a newer version */
    bool is_earlier;         /* it closed the connection on a request for the journal */
};

struct transfer_state {
    /* The sender. */
    struct list copies; /* of copy_serve.c */
    uint64_t tickets;
    uint64_t retains_until_ns; /* all nodes are asked to retain their Raft logs until then */
    bool holds_snapshots;

    /* The receiver. */
    uint64_t offered_at_ms;                /* since when a snapshot is offered; 0: none is */
    uint64_t offered_position;             /* the ledger's Raft index then */
    bool keeps_download;                   /* an interrupted download is on the disk */
    struct transfer_peer peers[NODES_MAX]; /* in the order of node->peers */
};

/* `id` must be one of node->peers. */
struct transfer_peer *transfer_peer(struct node *node, uint32_t id);

#endif
