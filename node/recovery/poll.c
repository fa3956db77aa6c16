/* Sends a poll's question and counts the votes. */
#include "node/recovery/poll.h"

#include "node/request/request.h"

void poll_begin(struct node *node, struct peer_poll *poll, const struct link_item *question)
{
    *poll = (struct peer_poll){.question = *question};
    poll_repeat(node, poll);
}

void poll_repeat(struct node *node, struct peer_poll *poll)
{
    for (uint32_t i = 0; i < node->peers_count; i++) {
        if (poll->votes[i] <= POLL_UNCLEAR) {
            poll->votes[i] = POLL_SILENT;
            peer_item(node, node->peers[i].id, &poll->question);
        }
    }
}

bool poll_vote(struct node *node, struct peer_poll *poll, uint32_t peer, enum poll_vote vote)
{
    const struct peer_state *state = node_peer(node, peer);
    assert(state != NULL);
    enum poll_vote *place = &poll->votes[state - node->peers];
    if (*place > POLL_UNCLEAR) {
        return false;
    }
    *place = vote;
    return true;
}

uint32_t poll_count(const struct node *node, const struct peer_poll *poll, enum poll_vote vote)
{
    uint32_t count = vote == POLL_SAME && (node->votes || node->voters == 0) ? 1 : 0;
    for (uint32_t i = 0; i < node->peers_count; i++) {
        count += poll->votes[i] == vote && !node->peers[i].is_guest ? 1 : 0;
    }
    return count;
}

bool poll_has_quorum(const struct node *node, const struct peer_poll *poll, enum poll_vote vote)
{
    return poll_count(node, poll, vote) > node_voters(node) / 2;
}
