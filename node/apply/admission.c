/*
 * When a request is refused before it costs anything. The window is halved when the leader refuses
 * one of this node's, and grows by one for WINDOW_GROWTH that it executes.
 */
#include "node/apply/admission.h"

#include "base/check.h"

static bool is_paused(const struct admission *admission)
{
    return atomic_load(&admission->full) || atomic_load(&admission->comparing) ||
           atomic_load(&admission->doubted);
}

/* Who needs no key is the machine's owner, and is not told from others of his kind. */
static bool is_shared(enum read_mode mode, uint64_t user)
{
    return mode == READ_MIN_SEQ && user != 0;
}

bool admission_reads(const struct admission *admission, enum read_mode mode, uint64_t user)
{
    assert(mode <= READ_STALE);
    const bool has_many = is_shared(mode, user) &&
                          atomic_load(&admission->shares[user % USER_SHARES]) >= USER_READS_MAX;
    return !is_paused(admission) &&
           atomic_load(&admission->reads[mode]) < (has_many ? NODE_READS_MAX / 2 : NODE_READS_MAX);
}

_Atomic uint32_t *admission_share(struct admission *admission, enum read_mode mode, uint64_t user)
{
    return is_shared(mode, user) ? &admission->shares[user % USER_SHARES] : NULL;
}

bool admission_has_room(const struct admission *admission, size_t bytes)
{
    uint32_t jobs_max = atomic_load(&admission->slow) ? SLOW_REQUESTS_MAX : NODE_REQUESTS_MAX;
    return !is_paused(admission) && !atomic_load(&admission->unagreed) &&
           atomic_load(&admission->jobs) < jobs_max &&
           atomic_load(&admission->bytes) + bytes <= NODE_REQUEST_BYTES_MAX;
}

void admission_storage_use(struct admission *admission, size_t bytes, uint32_t cost)
{
    enum { ROW_BYTES = 128 }; /* what a simple command adds to the ledger beyond its own bytes */
    atomic_fetch_add(&admission->storage_used, bytes + (uint64_t)cost * ROW_BYTES);
}

bool admission_storage_paced(const struct admission *admission)
{
    const uint64_t limit = atomic_load(&admission->storage_limit);
    return limit != 0 && atomic_load(&admission->storage_used) > limit &&
           atomic_load(&admission->jobs) > 0;
}

void admission_init(struct admission *admission)
{
    *admission = (struct admission){.window_parts = NODE_REQUESTS_MAX * WINDOW_GROWTH};
}

static uint32_t window_size(const struct admission *admission)
{
    return atomic_load(&admission->window_parts) / WINDOW_GROWTH;
}

bool admission_window_open(const struct admission *admission)
{
    return atomic_load(&admission->window_used) < window_size(admission);
}

void admission_window_cut(struct admission *admission, uint32_t cost, uint64_t now_ns)
{
    if (cost > ENTRY_COMMANDS_ENOUGH) {
        return;
    }
    uint64_t last_ns = atomic_load(&admission->window_cut_ns);
    const uint64_t period_ns = WINDOW_CUT_MS * UINT64_C(1000000);
    /* What was under way at the last cut is refused too, and says nothing new. */
    if ((last_ns != 0 && now_ns - last_ns < period_ns) ||
        !atomic_compare_exchange_strong(&admission->window_cut_ns, &last_ns, now_ns)) {
        return;
    }
    const uint32_t used = atomic_load(&admission->window_used);
    const uint32_t size = window_size(admission);
    const uint32_t half = (used < size ? used : size) / 2;
    const uint32_t cut = half > WINDOW_REQUESTS_MIN ? half : WINDOW_REQUESTS_MIN;
    atomic_store(&admission->window_parts, cut * WINDOW_GROWTH);
}

/* Two threads that meet here may grow it by one less or more than they should, which is no harm. */
void admission_window_grow(struct admission *admission)
{
    const uint32_t parts = atomic_load(&admission->window_parts);
    if (parts < NODE_REQUESTS_MAX * WINDOW_GROWTH) {
        atomic_store(&admission->window_parts, parts + 1);
    }
}
