/*
 * Who waits for which seq, in a ring of lists, so that the ledger thread looks only at those whose
 * turn may have come.
 */
#include "node/apply/seq_wait.h"

#include "base/check.h"

void seq_wait_init(struct seq_wait *wait, uint64_t seq)
{
    wait->seq = seq;
    for (uint32_t i = 0; i < SEQ_WAIT_PLACES; i++) {
        list_init(&wait->places[i]);
    }
}

void seq_wait_add(struct seq_wait *wait, struct job *job, struct list *ready)
{
    const bool reached = job->min_seq <= wait->seq;
    list_push(reached ? ready : &wait->places[job->min_seq % SEQ_WAIT_PLACES], &job->node);
}

static void place_look(struct list *place, uint64_t seq, struct list *ready)
{
    struct list *node = place->next;
    while (node != place) {
        struct list *next = node->next;
        if (CONTAINER_OF(node, struct job, node)->min_seq <= seq) {
            list_remove(node);
            list_push(ready, node);
        }
        node = next;
    }
}

void seq_wait_reach(struct seq_wait *wait, uint64_t seq, struct list *ready)
{
    assert(seq >= wait->seq);
    const uint64_t passed = seq - wait->seq;
    const uint32_t places = passed < SEQ_WAIT_PLACES ? (uint32_t)passed : SEQ_WAIT_PLACES;
    for (uint32_t i = 1; i <= places; i++) {
        place_look(&wait->places[(wait->seq + i) % SEQ_WAIT_PLACES], seq, ready);
    }
    wait->seq = seq;
}
