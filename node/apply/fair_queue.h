/*
 * A queue that serves clients (base/shares.h) in rounds, each client about FAIR_ROUND_COST per
 * round. The items of one client keep their order. An item may leave early with list_remove.
 */
#ifndef NODE_FAIR_QUEUE_H
#define NODE_FAIR_QUEUE_H

#include "base/list.h"
#include "base/shares.h"

struct fair_queue {
    struct list rounds[FAIR_ROUNDS]; /* a ring */
    uint64_t round;                  /* the one that is being served */
    uint64_t last_round;             /* later rounds are empty */
    uint64_t booked[SHARE_SLOTS];    /* where each client's last item ends, in units of cost */
};

/* The queue must be zeroed. */
void fair_queue_init(struct fair_queue *queue);
void fair_queue_push(struct fair_queue *queue, struct list *item, uint16_t slot, uint32_t cost);
/* The item whose turn it is, which stays in the queue. NULL: the queue is empty. */
struct list *fair_queue_first(struct fair_queue *queue);
/* The items of the round that is being served, or of the one that many after it. */
struct list *fair_queue_round(struct fair_queue *queue, uint32_t ahead);

#endif
