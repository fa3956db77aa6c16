/* A question to all peers, repeated until each has a clear answer. Each peer has one vote. */
#ifndef NODE_POLL_H
#define NODE_POLL_H

#include "node/state/internal.h"

enum poll_vote {
    POLL_SILENT,  /* no answer yet */
    POLL_UNCLEAR, /* the peer cannot tell yet, and is asked again */
    POLL_SAME,    /* it agrees with this node */
    POLL_OTHER,   /* it disagrees */
    POLL_THIRD    /* it disagrees with this node and with the votes for POLL_OTHER */
};

struct peer_poll {
    struct link_item question;
    enum poll_vote votes[NODES_MAX]; /* in the places of node->peers */
};

/* Forgets all votes and sends the question to every peer. */
void poll_begin(struct node *node, struct peer_poll *poll, const struct link_item *question);
/* Sends the question again to the peers without a clear answer. */
void poll_repeat(struct node *node, struct peer_poll *poll);
/* Records a vote. False: the peer's earlier clear answer stands. */
bool poll_vote(struct node *node, struct peer_poll *poll, uint32_t peer, enum poll_vote vote);
/* The number of voters with this vote. This node counts as POLL_SAME. */
uint32_t poll_count(const struct node *node, const struct peer_poll *poll, enum poll_vote vote);
bool poll_has_quorum(const struct node *node, const struct peer_poll *poll, enum poll_vote vote);

#endif
