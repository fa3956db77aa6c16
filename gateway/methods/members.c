/*
 * The asked node judges by what all nodes say of themselves; the leader judges once more at each
 * step, so that nothing harmful comes of an answer that is some 100 ms old.
 */
#include "gateway/methods/members.h"

#include "base/check.h"
#include "gateway/methods/upgrade.h"

#include <stdio.h>

static const struct cluster_node *node_of(const struct cluster_status *status, uint32_t id)
{
    for (uint32_t i = 0; i < status->nodes_count; i++) {
        if (status->nodes[i].id == id) {
            return &status->nodes[i];
        }
    }
    return NULL;
}

static bool is_named(const struct members_wish *wish, uint32_t id)
{
    for (uint32_t i = 0; i < wish->count; i++) {
        if (wish->nodes[i] == id) {
            return true;
        }
    }
    return false;
}

/* A node is added once it votes, and removed only once it does not wait for a vote either. */
static bool is_so(const struct cluster_status *status, enum members_want want, uint32_t id)
{
    const struct cluster_node *node = node_of(status, id);
    if (want == MEMBERS_LEAD) {
        return status->leader == id;
    }
    return want == MEMBERS_ADD ? node != NULL && node->votes
                               : node == NULL || (!node->votes && !node->is_member);
}

/* So many votes there would be. */
static uint32_t votes_after(const struct cluster_status *status, const struct members_wish *wish)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < status->nodes_count; i++) {
        const struct cluster_node *node = &status->nodes[i];
        count += node->votes && !is_named(wish, node->id);
    }
    return count + (wish->want == MEMBERS_ADD ? wish->count : 0);
}

static bool is_up(const struct cluster_status *status, const struct cluster_node *node)
{
    const struct cluster_node *leader = node_of(status, status->leader);
    return node != NULL && node->reachable &&
           (leader == NULL || node->index + MEMBERS_ENTRIES_BEHIND_MAX >= leader->index);
}

/* The nodes that must be up: those named, or a majority of those that stay. */
static bool others_are_up(const struct cluster_status *status, const struct members_wish *wish,
                          char *text, size_t size)
{
    uint32_t up = 0;
    uint32_t all = 0;
    size_t used = 0;
    text[0] = '\0';
    for (uint32_t i = 0; i < status->nodes_count; i++) {
        const struct cluster_node *node = &status->nodes[i];
        if (!node->votes || is_named(wish, node->id)) {
            continue;
        }
        all++;
        up += is_up(status, node);
        if (!is_up(status, node) && used < size) {
            const int added =
                snprintf(text + used, size - used, "%s%u", used > 0 ? ", " : "", node->id);
            used += added > 0 ? (size_t)added : 0;
        }
    }
    return up >= all / 2 + 1;
}

static enum code refuse_now(struct failure *failure, const char *nodes, const char *what)
{
    char message[FAILURE_MESSAGE_BYTES_MAX];
    (void)snprintf(message, sizeof(message), "node %s %s", nodes, what);
    failure_set(failure, CODE_NOT_NOW, NULL, message);
    return CODE_NOT_NOW;
}

/*
 * A node that is replaced after the first half of a removal gets no vote, since the number of
 * voters is then odd. The leader gives it one after the second half. Returns that node, or NULL.
 */
static const struct cluster_node *next_voter(const struct cluster_status *status,
                                             const struct members_wish *wish)
{
    const struct cluster_node *found = NULL;
    if (wish->want != MEMBERS_REMOVE || wish->count % 2 != 0 ||
        votes_after(status, wish) % 2 != 0) {
        return NULL;
    }
    for (uint32_t i = 0; i < status->nodes_count; i++) {
        const struct cluster_node *node = &status->nodes[i];
        if (node->is_member && !node->votes && !is_named(wish, node->id) && !is_up(status, found)) {
            found = node;
        }
    }
    return found;
}

static bool seem_so(const struct cluster_status *status, const struct members_wish *wish)
{
    bool so = wish->want == MEMBERS_LEAD || (!status->members_pending && !status->members_stale);
    for (uint32_t i = 0; i < wish->count; i++) {
        so = so && is_so(status, wish->want, wish->nodes[i]);
    }
    return so && next_voter(status, wish) == NULL;
}

/* The leader may still be about to add this pair, or have just begun. */
static bool may_cancel_add(const struct members_wish *wish)
{
    return wish->want == MEMBERS_REMOVE && wish->count % 2 == 0;
}

/* Only a ready node forwards a cancellation, so any other lets the client ask again. */
bool members_are_so(const struct cluster_status *status, const struct members_wish *wish)
{
    return seem_so(status, wish) &&
           (!may_cancel_add(wish) || status->ready || is_named(wish, status->node));
}

static enum code judge(const struct cluster_status *status, const struct members_wish *wish,
                       struct failure *failure)
{
    char text[12 * NODES_MAX];
    const struct cluster_node *next = next_voter(status, wish);
    const uint32_t after = votes_after(status, wish) + (next != NULL);
    if (wish->want != MEMBERS_LEAD && (after % 2 == 0 || after > VOTERS_MAX)) {
        failure_set(failure, CODE_FIELD_INVALID, "nodes",
                    "a cluster must have 1, 3 or 5 voting nodes: add or remove enough nodes in one "
                    "request");
        return CODE_FIELD_INVALID;
    }
    if (next != NULL && (!is_up(status, next) || after == 1)) {
        (void)snprintf(text, sizeof(text), "%u", next->id);
        return refuse_now(failure, text, "has no vote yet: it must be up and caught up first");
    }
    if (wish->want == MEMBERS_REMOVE) {
        return others_are_up(status, wish, text, sizeof(text))
                   ? CODE_OK
                   : refuse_now(
                         failure, text,
                         "must be up and caught up first: too few healthy nodes would remain");
    }
    for (uint32_t i = 0; i < wish->count; i++) {
        const struct cluster_node *node = node_of(status, wish->nodes[i]);
        (void)snprintf(text, sizeof(text), "%u", wish->nodes[i]);
        /* A new member is unreachable for as long as it copies the ledger. */
        if (node == NULL || (!node->reachable && (!node->is_member || node->votes))) {
            return refuse_now(failure, text, "is unreachable: start it");
        }
        if (wish->want == MEMBERS_LEAD && (!node->votes || !is_up(status, node))) {
            return refuse_now(failure, text, "is not a voting member, or is behind the leader");
        }
    }
    return CODE_OK;
}

enum code members_prepare(const struct gateway_backend *backend, const struct call *call,
                          struct failure *failure)
{
    const struct members_wish *wish = &call->rpc.members;
    struct cluster_status status = {.leader = 0};
    backend->status(backend->data, &status);
    /* To a node that has just joined everybody would seem removed. One that is removed while it
     * joins never catches up. */
    if (votes_after(&status, &(struct members_wish){.want = MEMBERS_AS_THEY_ARE}) == 0 ||
        (status.members_stale && !is_so(&status, MEMBERS_ADD, status.node))) {
        failure_set(failure, CODE_NOT_NOW, NULL,
                    "this node does not know the membership yet: try another node");
        return CODE_NOT_NOW;
    }
    /* A node that is cut off knows the members of some time ago. */
    const struct cluster_node *leader = node_of(&status, status.leader);
    if (leader == NULL || !leader->reachable) {
        failure_set(failure, CODE_NO_LEADER, NULL, NULL);
        return CODE_NO_LEADER;
    }
    if (seem_so(&status, wish)) {
        if (may_cancel_add(wish) && status.ready) {
            backend->members_want(backend->data, wish);
        }
        return CODE_OK;
    }
    if (status.members_stale && wish->want != MEMBERS_LEAD) {
        return CODE_OK; /* the result says that it is not done, so the client asks again */
    }
    const enum code code = judge(&status, wish, failure);
    if (code == CODE_OK) {
        backend->members_want(backend->data, wish);
    }
    return code;
}

enum code cluster_prepare(const struct gateway_backend *backend, struct call *call,
                          struct failure *failure)
{
    if (call->rpc.method == METHOD_CLUSTER_UPGRADE) {
        return upgrade_prepare(backend, call, failure);
    }
    if (call->rpc.clock_advances && !backend->clock_is_movable) {
        failure_set(failure, CODE_NOT_ALLOWED, "advance_to",
                    "this node's clock cannot be moved: advance_to needs `payledgerd dev`");
        return CODE_NOT_ALLOWED;
    }
    return call->rpc.members.want == MEMBERS_AS_THEY_ARE ? CODE_OK
                                                         : members_prepare(backend, call, failure);
}
