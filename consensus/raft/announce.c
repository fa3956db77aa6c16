/*
 * libraft sends the commit index only with the next entry or heartbeat. A response that waits for
 * the followers to apply an entry would wait that long, so the leader sends a heartbeat early.
 */
#include "consensus/raft/internal.h"

#include <stdlib.h>

static void announcement_sent(struct raft_io_send *request, int status)
{
    (void)status; /* the next heartbeat repeats it */
    free(request);
}

/* The message equals the heartbeat that libraft would send next. */
void announce_commit(struct consensus *consensus)
{
    struct raft *raft = consensus->raft;
    const raft_index index = raft->commit_index;
    if (!consensus->announces_commits || consensus_role(consensus) != ROLE_LEADER ||
        index != raft_last_index(raft)) {
        return;
    }
    for (unsigned i = 0; i < raft->configuration.n && i < MEMBERS_MAX; i++) {
        const struct raft_server *server = &raft->configuration.servers[i];
        raft_index match = 0;
        if (consensus->announced[i] == index || server->id == raft->id ||
            raft_match_index(raft, server->id, &match) != 0 || match != index) {
            continue;
        }
        consensus->announced[i] = index;
        const struct raft_message message = {
            .type = RAFT_APPEND_ENTRIES,
            .server_id = server->id,
            .server_address = server->address,
            .append_entries = {.term = raft_current_term(raft),
                               .prev_log_index = index,
                               .prev_log_term = consensus_term_at(consensus, index),
                               .leader_commit = index}};
        struct raft_io_send *request = calloc(1, sizeof(*request));
        if (request != NULL &&
            raft->io->send(raft->io, request, &message, announcement_sent) != 0) {
            free(request);
        }
    }
}
