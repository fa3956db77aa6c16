/* Allocates the private state of a node's modules, so that one call frees all of it. */
#include "node/state/internal.h"

#include <stdlib.h>

struct module_state {
    struct list link;
    max_align_t data[];
};

void *node_state_new(struct node *node, size_t size)
{
    struct module_state *state = calloc(1, sizeof(*state) + size);
    if (state == NULL) {
        fail_stop(EXIT_DISK, "node", "out of memory");
    }
    list_init(&state->link);
    list_push(&node->states, &state->link);
    return state->data;
}

void node_states_free(struct node *node)
{
    struct list *item = node->states.next;
    while (item != &node->states) {
        struct list *next = item->next;
        free(CONTAINER_OF(item, struct module_state, link));
        item = next;
    }
    list_init(&node->states);
}
