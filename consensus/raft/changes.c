/*
 * Entries that change the members, on their way to and into raft 0.22.
 *
 * A follower notes a change under the index of the first entry that was stored with it. With a
 * wrong index the change never counts as committed: as a leader that node refuses all changes, and
 * it files the members of before with its snapshots. So nothing stands in front of a change.
 *
 * A change that is cut off is undone by going back to the last members that are committed. But a
 * follower may store the next change before it hears that the one before is: after a start nobody
 * knows it for a while. Then it would go back too far. A leader proposes a change only when the one
 * before is committed, so whose log has the one behind the other knows it. A forced change is
 * the exception, so the file `members` keeps the members before both until a commit.
 *
 * A node may have a vote that its own log does not show: it was just promoted, or its log has lost
 * that entry. If the leader dies, the others need that vote. A candidate counts only the voters
 * that it knows, and every node keeps log, term and vote. So any node votes while it hears no
 * leader.
 */
#include "consensus/raft/internal.h"

#include "base/check.h"
#include "base/mutant.h"
#include "base/system/log.h"

#include <string.h>

unsigned changes_sendable(const struct raft_append_entries *append)
{
    for (unsigned i = 1; i < append->n_entries; i++) {
        if (append->entries[i].type == RAFT_CHANGE && !MUTANT("batch-not-cut")) {
            return i;
        }
    }
    return append->n_entries;
}

static bool begins_with_a_change(const struct raft_message *message)
{
    return message->type == RAFT_APPEND_ENTRIES && message->append_entries.n_entries > 0 &&
           message->append_entries.entries[0].type == RAFT_CHANGE;
}

/* The members that raft goes by are committed. */
static void change_close(struct raft *raft)
{
    struct raft_configuration members;
    raft_configuration_init(&members);
    for (unsigned i = 0; i < raft->configuration.n; i++) {
        const struct raft_server *server = &raft->configuration.servers[i];
        if (raft_configuration_add(&members, server->id, server->address, server->role) != 0) {
            fail_stop(EXIT_DISK, "raft", "out of memory");
        }
    }
    raft_configuration_close(&raft->configuration_committed);
    raft->configuration_committed = members;
    raft->configuration_committed_index = raft->configuration_uncommitted_index;
    raft->configuration_uncommitted_index = 0;
}

/* Before a message that begins with a change. False: what is before it is still being written, and
 * the leader must send it again. */
static bool change_prepare(const struct consensus *consensus,
                           const struct raft_append_entries *append)
{
    struct raft *raft = consensus->raft;
    const raft_index before = append->prev_log_index;
    if (before == 0 || append->term < raft->current_term ||
        consensus_term_at(consensus, before) != append->prev_log_term) {
        return true; /* the first one, or raft refuses it */
    }
    if (raft->last_stored < before) {
        return false;
    }
    if (changes_are_open(raft, before) && !MUTANT("change-left-open")) {
        change_close(raft);
    }
    return true;
}

static bool is_asked_without_a_vote(const struct guard *guard, const struct raft_message *message)
{
    const struct raft *raft = guard->raft;
    if (message->type != RAFT_REQUEST_VOTE || raft->state != RAFT_FOLLOWER) {
        return false;
    }
    const struct consensus_voters voters = members_voters(&raft->configuration);
    return !consensus_voters_have(&voters, raft->id) &&
           (raft->now - guard->heard_at >= raft->election_timeout ||
            failover_is_leaderless(consensus_of(guard->io)));
}

void changes_deliver(struct guard *guard, struct raft_message *message)
{
    if (begins_with_a_change(message) &&
        !change_prepare(consensus_of(guard->io), &message->append_entries)) {
        message_drop(message);
        return;
    }
    if (!is_asked_without_a_vote(guard, message) || MUTANT("standby-never-votes")) {
        guard->recv(guard->io, message);
        return;
    }
    /* Else raft would wait for the leader that it last heard. */
    message->request_vote.disrupt_leader = true;
    struct raft *raft = guard->raft;
    const struct raft_configuration members = raft->configuration; /* a vote changes no members */
    struct raft_server self = {.id = raft->id, .address = raft->address, .role = RAFT_VOTER};
    raft->configuration = (struct raft_configuration){.servers = &self, .n = 1};
    guard->recv(guard->io, message);
    raft->configuration = members;
}

void changes_announce(const struct consensus *consensus, struct consensus_end at)
{
    const struct raft *raft = consensus->raft;
    const struct voters_change change = {.at = at,
                                         .before_index = raft->configuration_committed_index,
                                         .before = members_voters(&raft->configuration_committed),
                                         .after = members_voters(&raft->configuration)};
    const bool is_same =
        change.before.count == change.after.count &&
        memcmp(change.before.raft_ids, change.after.raft_ids, sizeof(change.after.raft_ids)) == 0;
    if (!is_same && consensus->callbacks.on_change != NULL) {
        consensus->callbacks.on_change(consensus->data, &change);
    }
}

/* These voters, and the members that have no vote now or then. */
static struct raft_entry *forced_entry(const struct raft *raft,
                                       const struct consensus_voters *voters, raft_term term)
{
    struct raft_configuration members;
    raft_configuration_init(&members);
    struct raft_entry *entry = raft_calloc(1, sizeof(*entry));
    bool done = entry != NULL;
    for (uint32_t i = 0; done && i < voters->count; i++) {
        char address[RAFT_ADDRESS_BYTES];
        consensus_address(voters->raft_ids[i], address);
        done = raft_configuration_add(&members, voters->raft_ids[i], address, RAFT_VOTER) == 0;
    }
    for (unsigned i = 0; done && i < raft->configuration.n; i++) {
        const struct raft_server *server = &raft->configuration.servers[i];
        done = server->role == RAFT_VOTER || consensus_voters_have(voters, server->id) ||
               raft_configuration_add(&members, server->id, server->address, server->role) == 0;
    }
    if (!done || raft_configuration_encode(&members, &entry->buf) != 0) {
        fail_stop(EXIT_DISK, "raft", "out of memory");
    }
    raft_configuration_close(&members);
    entry->term = term;
    entry->type = RAFT_CHANGE;
    entry->batch = entry->buf.base;
    return entry;
}

/*
 * libraft takes the entry from a message, as if the peer led a later term. The next leader's
 * entries then outrank an entry that another node has forced and never sent.
 */
bool consensus_force_voters(struct consensus *consensus, const struct consensus_voters *voters,
                            uint32_t peer, uint64_t seen_term)
{
    struct raft *raft = consensus->raft;
    const raft_index last = raft_last_index(raft);
    const raft_term term = consensus_forced_term(seen_term);
    assert(raft->state != RAFT_LEADER && term >= raft->current_term && last != 0);
    if (consensus->closing || raft->last_stored < last || raft->snapshot.installing ||
        endpoint_meet(&consensus->endpoint, peer) == NULL) {
        return false;
    }
    const uint64_t raft_id = endpoint_raft_id(&consensus->endpoint, peer);
    char address[RAFT_ADDRESS_BYTES];
    consensus_address(raft_id, address);
    struct raft_message message = {
        .type = RAFT_APPEND_ENTRIES,
        .server_id = raft_id,
        .server_address = address,
        .append_entries = {.term = term,
                           .prev_log_index = last,
                           .prev_log_term = consensus_term_at(consensus, last),
                           .entries = forced_entry(raft, voters, term - RAFT_FORCED_GAP),
                           .n_entries = 1}};
    changes_deliver(&consensus->guard, &message);
    return true;
}

bool changes_are_open(const struct raft *raft, raft_index index)
{
    return raft->configuration_uncommitted_index != 0 &&
           raft->configuration_uncommitted_index <= index;
}

bool changes_are_presumed(const struct consensus *consensus)
{
    struct raft *raft = consensus->raft;
    const raft_index index = raft->configuration_committed_index;
    return index > raft_commit_index(raft) && index > consensus->watch.members.index &&
           consensus_era(consensus_term_at(consensus, index)) <
               consensus_era(consensus_term_at(consensus, raft_last_index(raft)));
}

static void members_load(struct raft_configuration *members, const struct snapshot_meta *file)
{
    raft_configuration_close(members);
    if (!snapshot_meta_decode(file, members)) {
        fail_stop(EXIT_DISK, "raft", "cannot decode the file `members`");
    }
}

void changes_cut(const struct guard *guard, raft_index index)
{
    struct raft *raft = guard->raft;
    const struct snapshot_meta *file = &consensus_of(guard->io)->watch.members;
    if (index > raft->configuration_committed_index || index <= file->index || file->index == 0) {
        return;
    }
    members_load(&raft->configuration_committed, file);
    raft->configuration_committed_index = file->index;
    /* Otherwise the leader's entry is a change too, and libraft has already applied it. */
    if (raft->configuration_uncommitted_index == 0) {
        members_load(&raft->configuration, file);
    }
}
