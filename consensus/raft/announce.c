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

void consensus_announce(struct consensus *consensus, uint32_t peer)
{
    if (consensus->closing || consensus_role(consensus) != ROLE_LEADER) {
        return;
    }
    const struct raft_configuration *members = &consensus->raft->configuration;
    for (unsigned i = 0; i < members->n && i < MEMBERS_MAX; i++) {
        if (peer == 0 || consensus_number(members->servers[i].id) == peer) {
            announce_to(consensus, i);
        }
    }
}

void announce_commit(struct consensus *consensus)
{
    if (consensus->announces_commits &&
        consensus->raft->commit_index == consensus_last_index(consensus)) {
        consensus_announce(consensus, 0);
    }
}
