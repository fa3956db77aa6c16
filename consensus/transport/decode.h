/*
 * Decodes a Raft message in the format of libraft 0.22. libraft's own decoder can only read from a
 * socket, and needs three system calls for each message.
 */
#ifndef CONSENSUS_DECODE_H
#define CONSENSUS_DECODE_H

#include "base/bytes.h"

#include <raft.h>

/*
 * `head` starts with the preamble, and heads.c has checked its lengths. `payload` is from
 * raft_malloc, or NULL if the head announces none. Returns NULL, and then the message owns the
 * payload and lacks only its sender. Otherwise returns the reason for rejecting the message.
 */
const char *decode_message(const uint8_t *head, uint8_t *payload, struct raft_message *message);

/* Frees what a message owns, if libraft does not get it. */
void message_drop(struct raft_message *message);

#endif
