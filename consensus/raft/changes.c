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
 * before is committed, so whose log has the one behind the other knows it.
 *
 * A standby that was just given its vote does not know it yet. If the leader dies in that moment,
 * the others need its vote. Who may ask counts only those whom it knows as voters; and a standby
 * keeps log, term and vote as everybody does. So it votes where nobody leads.
 */
#include "consensus/raft/internal.h"

#include "base/check.h"
#include "base/mutant.h"
#include "base/system/log.h"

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
    if (before == 0 || consensus_term_at(consensus, before) != append->prev_log_term) {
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

static struct raft_server *own_server(const struct raft *raft)
{
    for (unsigned i = 0; i < raft->configuration.n; i++) {
        if (raft->configuration.servers[i].id == raft->id) {
            return &raft->configuration.servers[i];
        }
    }
    return NULL;
}

static bool is_asked_as_a_standby(const struct guard *guard, const struct raft_message *message)
{
    const struct raft *raft = guard->raft;
    const struct raft_server *self = own_server(raft);
    return message->type == RAFT_REQUEST_VOTE && self != NULL && self->role == RAFT_STANDBY &&
           (raft->now - guard->heard_at >= raft->election_timeout ||
            failover_is_leaderless(consensus_of(guard->io)));
}

static void own_role_set(const struct raft *raft, int role)
{
    struct raft_server *self = own_server(raft);
    assert(self != NULL); /* a request for a vote changes no members */
    self->role = role;
}

void changes_deliver(struct guard *guard, struct raft_message *message)
{
    if (begins_with_a_change(message) &&
        !change_prepare(consensus_of(guard->io), &message->append_entries)) {
        message_drop(message);
        return;
    }
    if (!is_asked_as_a_standby(guard, message) || MUTANT("standby-never-votes")) {
        guard->recv(guard->io, message);
        return;
    }
    /* Else raft would wait for the leader that it last heard. */
    message->request_vote.disrupt_leader = true;
    own_role_set(guard->raft, RAFT_VOTER);
    guard->recv(guard->io, message);
    own_role_set(guard->raft, RAFT_STANDBY);
}

bool changes_are_open(const struct raft *raft, raft_index index)
{
    return raft->configuration_uncommitted_index != 0 &&
           raft->configuration_uncommitted_index <= index;
}
