/*
 * What all of raft's messages have in common.
 */
#ifndef CONSENSUS_MESSAGE_H
#define CONSENSUS_MESSAGE_H

#include "consensus/transport/decode.h"

#include <raft.h>

/* The sender's term, as the message has it. */
raft_term message_term(const struct raft_message *message);

/* The same where it speaks as a leader, else 0. */
raft_term message_leader_term(const struct raft_message *message);

/*
 * Why raft must not see a message from a peer that lies or is broken; NULL: it may. `leader` is who
 * last spoke to this node as a leader, in leader_term.
 */
const char *message_objection(const struct raft_message *message, const struct raft *raft,
                              raft_id leader, raft_term leader_term);

/*
 * A vote may say that the present leader has handed the lead over to its sender: then it is heard
 * although there is a leader. Takes that word out of a message whose sender may not say it.
 * `handed_ms`: for how long a follower still believes nobody; the caller counts it down.
 * `handed_to`: the candidate that it last believed. The wait ends when that candidate leads.
 */
void message_check_handed(struct raft_message *message, const struct raft *raft,
                          uint32_t *handed_ms, raft_id *handed_to);

#endif
