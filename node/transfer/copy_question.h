/*
 * One question to a peer, by a node whose raft does not run: over a connection of its own, in the
 * forms of copy_form.h. Both functions run the loop, and return early where the node shall stop.
 */
#ifndef NODE_COPY_QUESTION_H
#define NODE_COPY_QUESTION_H

#include "node/recovery/recovery.h"
#include "node/state/copy_form.h"
#include "node/state/internal.h"

struct copy_question {
    uint8_t bytes[COPY_CONFIRM_BYTES];
    size_t size;
    bool answered; /* within COPY_ANSWER_MS */
    uint8_t answer[COPY_MEMBERS_BYTES];
    size_t answer_size;
    /* while it is asked */
    bool dialing;
    struct stream *stream;
    bool ended;
};

void copy_rejoin_put(uint8_t bytes[COPY_ASK_BYTES], const struct rejoin_ask *ask);
/* A copy's log that ends before its ledger reads as one that ends there. */
struct rejoin_ask copy_rejoin_get(const uint8_t bytes[COPY_ASK_BYTES]);

/* Its members point into the question. */
struct rejoin_answer copy_rejoin_answer(const struct copy_question *question);

/* The size of an answer that begins with this verdict. */
size_t copy_answer_bytes(uint8_t verdict);

/* All but bytes and size is zero before. */
void copy_question_ask(struct node *node, const struct consensus_options *options, uint32_t peer,
                       struct copy_question *question);
/* Before it is asked again. */
void copy_question_pause(struct node *node, uint64_t for_ms);

#endif
