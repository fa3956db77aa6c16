/*
 * Decides which messages raft must not see, and reads the term of any of them.
 */
#include "consensus/raft/message.h"

#include "base/limits.h"

raft_term message_term(const struct raft_message *message)
{
    switch (message->type) {
    case RAFT_APPEND_ENTRIES:
        return message->append_entries.term;
    case RAFT_APPEND_ENTRIES_RESULT:
        return message->append_entries_result.term;
    case RAFT_REQUEST_VOTE:
        return message->request_vote.term;
    case RAFT_REQUEST_VOTE_RESULT:
        return message->request_vote_result.term;
    case RAFT_INSTALL_SNAPSHOT:
        return message->install_snapshot.term;
    case RAFT_TIMEOUT_NOW:
        return message->timeout_now.term;
    }
    return 0; /* the decoder lets no other type through */
}

raft_term message_leader_term(const struct raft_message *message)
{
    const bool leads =
        message->type == RAFT_APPEND_ENTRIES || message->type == RAFT_INSTALL_SNAPSHOT;
    return leads ? message_term(message) : 0;
}

/*
 * A term is taken over from whoever names a higher one. At the last that 64 bits hold no node can
 * ever stand for election again, and the term is on disk: so nobody may jump there.
 *
 * No two nodes lead in one term. A leader that hears of another one in its own term only asserts
 * that, and writes over its own memory where assertions are off; a follower would follow it, and
 * give up its state for its snapshot. Once its own leader is silent it hears any.
 */
const char *message_objection(const struct raft_message *message, const struct raft *raft,
                              raft_id leader, raft_term leader_term)
{
    const raft_term term = message_term(message);
    const raft_term own = raft->current_term;
    if (term > own && term - own > (raft_term)1 << RAFT_TERM_JUMP_BITS) {
        return "sent a term that is implausibly far ahead";
    }
    if (message_leader_term(message) == 0 || term != own) {
        return NULL;
    }
    const bool follows_another =
        raft->state == RAFT_FOLLOWER && leader_term == own && leader != message->server_id;
    return raft->state == RAFT_LEADER || follows_another
               ? "claims to lead a term that has another leader"
               : NULL;
}

/*
 * Each vote of this kind ends a leader's term, so that one peer could keep all others without one.
 * A leader knows to whom it gives way, and with its vote two of three are a majority. A follower
 * can not know it.
 */
void message_check_handed(struct raft_message *message, const struct raft *raft,
                          uint32_t *handed_ms, raft_id *handed_to)
{
    const raft_term term = message_leader_term(message);
    if (message->server_id == *handed_to && term != 0 && term >= raft->current_term) {
        *handed_ms = 0;
        *handed_to = 0;
    }
    if (message->type != RAFT_REQUEST_VOTE || !message->request_vote.disrupt_leader) {
        return;
    }
    if (raft->state == RAFT_LEADER) {
        message->request_vote.disrupt_leader = raft_transferee(raft) == message->server_id;
    } else if (*handed_ms > 0) {
        message->request_vote.disrupt_leader = false;
    } else {
        *handed_ms = RAFT_HANDED_MS;
        *handed_to = message->server_id;
    }
}
