/*
 * raft's members: who they are, and the one change that may be under way. Whether a change is
 * wanted the owner decides; here stands when raft 0.22 may be given it.
 */
#include "consensus/consensus.h"

#include "base/check.h"
#include "base/mutant.h"
#include "base/system/log.h"
#include "consensus/raft/internal.h"

bool members_have(const struct raft_configuration *members, uint64_t raft_id)
{
    for (unsigned i = 0; i < members->n; i++) {
        if (members->servers[i].id == raft_id) {
            return true;
        }
    }
    return false;
}

void consensus_members(const struct consensus *consensus, struct consensus_members *members)
{
    const struct raft *raft = consensus->raft;
    const bool leads = consensus_role(consensus) == ROLE_LEADER;
    *members = (struct consensus_members){
        .settled = raft->configuration_uncommitted_index == 0,
        .index = raft->configuration_committed_index,
        .has_self = members_have(&raft->configuration_committed, raft->id),
    };
    for (unsigned i = 0; i < raft->configuration.n && members->count < MEMBERS_MAX; i++) {
        const struct raft_server *server = &raft->configuration.servers[i];
        struct consensus_member *member = &members->list[members->count++];
        *member = (struct consensus_member){.raft_id = server->id};
        member->role = server->role == RAFT_VOTER     ? MEMBER_VOTER
                       : server->role == RAFT_STANDBY ? MEMBER_STANDBY
                                                      : MEMBER_SPARE;
        raft_index match = 0;
        if (leads && raft_match_index(raft, server->id, &match) == 0) {
            member->acknowledged = match;
        }
    }
}

bool consensus_is_member(const struct consensus_members *members, uint64_t raft_id)
{
    for (uint32_t i = 0; i < members->count; i++) {
        if (members->list[i].raft_id == raft_id) {
            return true;
        }
    }
    return false;
}

struct consensus_voters members_voters(const struct raft_configuration *members)
{
    struct consensus_voters voters = {0};
    for (unsigned i = 0; i < members->n && voters.count < MEMBERS_MAX; i++) {
        if (members->servers[i].role == RAFT_VOTER) {
            voters.raft_ids[voters.count++] = members->servers[i].id;
        }
    }
    return voters;
}

struct consensus_voters consensus_voters(const struct consensus *consensus)
{
    return members_voters(&consensus->raft->configuration);
}

bool consensus_voters_have(const struct consensus_voters *voters, uint64_t raft_id)
{
    for (uint32_t i = 0; i < voters->count; i++) {
        if (voters->raft_ids[i] == raft_id) {
            return true;
        }
    }
    return false;
}

struct text consensus_members_file(const struct consensus *consensus)
{
    const struct snapshot_meta *members = &consensus->watch.members;
    return (struct text){(const char *)members->bytes, members->size};
}

void consensus_members_pending(const struct consensus *consensus, struct buffer *file)
{
    const struct raft *raft = consensus->raft;
    struct raft_buffer encoded;
    if (raft->configuration_uncommitted_index == 0 ||
        raft_configuration_encode(&raft->configuration, &encoded) != 0) {
        return;
    }
    struct snapshot_meta meta = {0};
    snapshot_meta_update(&meta, raft->configuration_uncommitted_index,
                         (struct text){encoded.base, encoded.len});
    raft_free(encoded.base);
    write_bytes(file, meta.bytes, meta.size);
}

void consensus_move(struct consensus *consensus, const struct consensus_peer *peer)
{
    endpoint_move(&consensus->endpoint, peer);
}

enum status consensus_reconnects(const struct consensus *consensus, uint32_t peer)
{
    const struct endpoint *endpoint = &consensus->endpoint;
    return endpoint_peer(endpoint, peer) == NULL
               ? STATUS_OK
               : consensus->links.links[endpoint_peer_place(endpoint, peer)].check.result;
}

struct consensus_trust consensus_trust(const struct consensus *consensus)
{
    return consensus->endpoint.trust;
}

void consensus_set_trip(struct consensus *consensus, uint32_t trip_ms)
{
    consensus->endpoint.trip_ms = trip_ms;
}

static int change_submit(struct consensus *consensus, enum member_change change, uint64_t raft_id)
{
    struct raft *raft = consensus->raft;
    /* raft keeps the pointer, after errors too. Success is read from the members. */
    struct raft_change *request = &consensus->change;
    char address[RAFT_ADDRESS_BYTES];
    consensus_address(raft_id, address);
    switch (change) {
    case MEMBER_ADD:
        return raft_add(raft, request, raft_id, address, NULL);
    case MEMBER_FOLLOW:
        return raft_assign(raft, request, raft_id, RAFT_STANDBY, NULL);
    case MEMBER_VOTE:
        return raft_assign(raft, request, raft_id, RAFT_VOTER, NULL);
    case MEMBER_REMOVE:
        return raft_remove(raft, request, raft_id, NULL);
    }
    return RAFT_INVALID;
}

enum status consensus_change(struct consensus *consensus, enum member_change change,
                             uint64_t raft_id)
{
    struct raft *raft = consensus->raft;
    assert(raft_id != consensus->endpoint.identity.raft_id); /* a leader hands over first */
    if (consensus->closing || consensus_role(consensus) != ROLE_LEADER || consensus->transferring ||
        raft_transferee(raft) != 0) {
        return STATUS_NOT_LEADER;
    }
    raft_index match = 0;
    const bool behind = change == MEMBER_VOTE && (raft_match_index(raft, raft_id, &match) != 0 ||
                                                  match != raft_last_index(raft));
    if (raft->configuration_uncommitted_index != 0 || (behind && !MUTANT("votes-while-behind"))) {
        return STATUS_AGAIN; /* raft would begin rounds of its own to bring it up to date */
    }
    /* Each entry is then committed by the voters that its own log names (safe_end.h relies on it).
     */
    const struct consensus_voters voters = consensus_voters(consensus);
    if ((change == MEMBER_VOTE || consensus_voters_have(&voters, raft_id)) &&
        raft->commit_index < raft_last_index(raft) && !MUTANT("voters-change-early")) {
        return STATUS_AGAIN;
    }
    const int error = change_submit(consensus, change, raft_id);
    if (error == RAFT_NOTLEADER || error == RAFT_CANTCHANGE) {
        return STATUS_AGAIN;
    }
    if (error != 0) {
        /* The entry may be in the log or not, as with a proposal. */
        fail_stop(EXIT_DISK, "raft", "the membership change failed: %s: %s", raft_strerror(error),
                  raft_errmsg(raft));
    }
    return STATUS_OK;
}
