/*
 * Decides which incarnation of a node may connect. Incarnations are random and have no order, so a
 * handshake says which committed members last listed its sender. A new disk was never listed.
 */
#include "consensus/raft/internal.h"

#include "base/mutant.h"

#include <fcntl.h>
#include <unistd.h>

uint64_t consensus_member_index(const char *dir, uint64_t raft_id)
{
    struct snapshot_meta meta = {0};
    struct raft_configuration members;
    const int dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir_fd >= 0) {
        (void)snapshot_meta_read(dir_fd, MEMBERS_FILE, "", &meta);
        (void)close(dir_fd);
    }
    if (!snapshot_meta_decode(&meta, &members)) {
        return 0;
    }
    const bool is_listed = members_have(&members, raft_id);
    raft_configuration_close(&members);
    return is_listed ? meta.index : 0;
}

/* After a start, libraft needs a leader to learn again that its last change is committed. */
static const struct raft_configuration *members_committed(const struct consensus *consensus,
                                                          raft_index *index)
{
    const struct raft *raft = consensus->raft;
    const raft_index open = raft->configuration_uncommitted_index;
    const bool is_known = open != 0 && open == consensus->watch.members.index;
    *index = is_known ? open : raft->configuration_committed_index;
    return is_known ? &raft->configuration : &raft->configuration_committed;
}

struct consensus_voters consensus_committed_voters(const struct consensus *consensus)
{
    raft_index index = 0;
    return members_voters(members_committed(consensus, &index));
}

uint32_t consensus_committed_era(const struct consensus *consensus)
{
    raft_index index = 0;
    (void)members_committed(consensus, &index);
    const uint64_t changed = consensus_term_at(consensus, index);
    const uint64_t applied = consensus_committed_end(consensus).term;
    return consensus_era(changed > applied ? changed : applied);
}

void consensus_set_paying(struct consensus *consensus, bool pays)
{
    raft_index index = 0;
    const bool is_listed = members_have(members_committed(consensus, &index), consensus->raft->id);
    consensus->endpoint.standing = (struct consensus_standing){
        .member_index = is_listed ? index : 0,
        .era = consensus_era(consensus_term_at(consensus, consensus_last_index(consensus))),
        .pays = pays};
}

/* Indexes of different eras can belong to different histories, so the era decides first. */
static bool is_replaced(const struct consensus *consensus, const struct handshake *other)
{
    const struct raft *raft = consensus->raft;
    raft_index index = 0;
    const struct raft_configuration *members = members_committed(consensus, &index);
    const uint32_t number = consensus_number(other->from);
    bool has_successor = false;
    for (unsigned i = 0; i < members->n; i++) {
        has_successor = has_successor || consensus_number(members->servers[i].id) == number;
    }
    const struct consensus_standing *theirs = &other->standing;
    const bool was_member = theirs->member_index != 0 || other->from == number;
    if (!was_member || !has_successor || members_have(members, other->from) ||
        members_have(&raft->configuration, other->from)) {
        return false;
    }
    const uint32_t era = consensus_committed_era(consensus);
    return theirs->era != era && other->kind != CONNECTION_COPY ? theirs->era < era
                                                                : theirs->member_index < index;
}

enum refusal incarnation_judge(struct endpoint *endpoint, const struct handshake *other)
{
    const struct consensus *consensus = CONTAINER_OF(endpoint, struct consensus, endpoint);
    const uint32_t peer = consensus_number(other->from);
    if (consensus->closing) {
        return REFUSAL_NONE;
    }
    if (consensus->callbacks.on_handshake != NULL && !MUTANT("handshake-unheeded")) {
        consensus->callbacks.on_handshake(consensus->data, other->from, &other->standing,
                                          other->refusal == REFUSAL_REPLACED);
    }
    if (is_replaced(consensus, other) && !MUTANT("replaced-admitted")) {
        return REFUSAL_REPLACED;
    }
    /* Of two that run, only the one that answers at the node's address can hear this node. */
    const bool displaces = other->kind != CONNECTION_COPY && consensus_link_up(consensus, peer) &&
                           endpoint_raft_id(endpoint, peer) != other->from;
    return displaces && !MUTANT("incarnation-displaced") ? REFUSAL_SECOND : REFUSAL_NONE;
}
