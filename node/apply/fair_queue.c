/* Assigns each item to a round when it arrives, so that no operation searches for a client. */
#include "node/apply/fair_queue.h"

#include "base/check.h"

void fair_queue_init(struct fair_queue *queue)
{
    for (uint32_t i = 0; i < FAIR_ROUNDS; i++) {
        list_init(&queue->rounds[i]);
    }
}

void fair_queue_push(struct fair_queue *queue, struct list *item, uint16_t slot, uint32_t cost)
{
    assert(slot < SHARE_SLOTS);
    /* The current round takes no new items, or a stream of them could keep it from ending. */
    const uint64_t earliest = (queue->round + 1) * FAIR_ROUND_COST;
    const uint64_t latest = (queue->round + FAIR_ROUNDS - 1) * FAIR_ROUND_COST;
    uint64_t start = queue->booked[slot];
    start = start < earliest ? earliest : start;
    start = start > latest ? latest : start;
    queue->booked[slot] = start + cost;
    const uint64_t round = start / FAIR_ROUND_COST;
    queue->last_round = round > queue->last_round ? round : queue->last_round;
    list_push(&queue->rounds[round % FAIR_ROUNDS], item);
}

struct list *fair_queue_first(struct fair_queue *queue)
{
    while (list_empty(&queue->rounds[queue->round % FAIR_ROUNDS])) {
        if (queue->round == queue->last_round) {
            return NULL;
        }
        queue->round++;
    }
    return queue->rounds[queue->round % FAIR_ROUNDS].next;
}

struct list *fair_queue_round(struct fair_queue *queue, uint32_t ahead)
{
    assert(ahead < FAIR_ROUNDS);
    return &queue->rounds[(queue->round + ahead) % FAIR_ROUNDS];
}
