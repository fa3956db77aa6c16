/*
 * libraft sends the commit index only with the next entry or heartbeat. A response that waits for
 * a follower to apply an entry would wait that long, so the leader sends a heartbeat early.
 */
#include "consensus/raft/internal.h"

#include <stdlib.h>

static void announcement_sent(struct raft_io_send *request, int status)
{
    (void)status;
    free(request);
}

void announce_send(struct consensus *consensus, const struct raft_message *message)
{
    struct raft_io *io = consensus->raft->io;
    struct raft_io_send *request = calloc(1, sizeof(*request));
    if (request != NULL && io->send(io, request, message, announcement_sent) != 0) {
        free(request);
    }
}

/* The follower gets this heartbeat behind the entries that are on their way to it. */
static void announce_to(struct consensus *consensus, unsigned place)
{
    struct raft *raft = consensus->raft;
    const struct raft_server *server = &raft->configuration.servers[place];
    const raft_index index = raft->commit_index;
    if (consensus->announced[place] == index ||
        !flow_has_sent(&consensus->flow, server->id, raft_current_term(raft), index)) {
        return;
    }
    consensus->announced[place] = index;
    const struct raft_message message = {
        .type = RAFT_APPEND_ENTRIES,
        .server_id = server->id,
        .server_address = server->address,
        .append_entries = {.term = raft_current_term(raft),
                           .prev_log_index = index,
                           .prev_log_term = consensus_term_at(consensus, index),
                           .leader_commit = index}};
    announce_send(consensus, &message);
}

/* A follower that deduces the commit is told all the same while its disk keeps it waiting. */
void consensus_announce(struct consensus *consensus, uint32_t peer)
{
    if (consensus->closing || consensus_role(consensus) != ROLE_LEADER) {
        return;
    }
    const struct raft *raft = consensus->raft;
    for (unsigned i = 0; i < raft->configuration.n && i < MEMBERS_MAX; i++) {
        const raft_id id = raft->configuration.servers[i].id;
        if (consensus_number(id) == peer &&
            (!deduce_covers(consensus, i, raft->commit_index) ||
             consensus_acknowledged_end(consensus, id).index < raft->commit_index)) {
            announce_to(consensus, i);
        }
    }
}

void announce_commit(struct consensus *consensus)
{
    const struct raft *raft = consensus->raft;
    if (!consensus->announces_commits || consensus_role(consensus) != ROLE_LEADER ||
        raft->commit_index != consensus_last_index(consensus)) {
        return;
    }
    for (unsigned i = 0; i < raft->configuration.n && i < MEMBERS_MAX; i++) {
        if (!deduce_covers(consensus, i, raft->commit_index)) {
            announce_to(consensus, i);
        }
    }
}
