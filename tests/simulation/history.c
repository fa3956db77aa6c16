#include "tests/simulation/history.h"

#include "base/check.h"

#include <stdlib.h>

struct version {
    uint64_t seq;
    struct model_account state;
};

static struct history {
    struct version *versions;
    size_t count, capacity;
} histories[MODEL_ACCOUNTS];

void history_add(int account, uint64_t seq, const struct model_account *state)
{
    struct history *history = &histories[account];
    if (history->count == history->capacity) {
        history->capacity = history->capacity == 0 ? 64 : 2 * history->capacity;
        history->versions =
            realloc(history->versions, history->capacity * sizeof(*history->versions));
        assert(history->versions != NULL);
    }
    history->versions[history->count++] = (struct version){.seq = seq, .state = *state};
}

const struct model_account *history_at(int account, uint64_t seq)
{
    const struct history *history = &histories[account];
    size_t low = 0;
    for (size_t high = history->count; low < high;) {
        const size_t middle = (low + high) / 2;
        if (history->versions[middle].seq <= seq) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low == 0 ? NULL : &history->versions[low - 1].state;
}

bool history_balance(int account, uint64_t seq, i128 *posted, uint64_t *entries)
{
    const struct model_account *state = history_at(account, seq);
    if (state != NULL) {
        *posted = model_posted(state);
        *entries = state->entries;
    }
    return state != NULL;
}
