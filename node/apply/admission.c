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

bool admission_reads(const struct admission *admission, enum read_mode mode)
{
    assert(mode <= READ_STALE);
    return !is_paused(admission) && atomic_load(&admission->reads[mode]) < NODE_READS_MAX;
}

struct pool_claim admission_claim(uint32_t pool, struct client_share share, uint32_t cost,
                                  size_t bytes)
{
    assert(pool < POOLS);
    share.urgent = share.urgent && cost <= LEGS_MAX;
    return (struct pool_claim){
        .pool = pool, .share = share, .weight = cost + (uint32_t)(bytes / SHARE_COST_BYTES)};
}

static enum reserve reserve_find(struct pool *pool, const struct pool_claim *claim)
{
    const struct client_share share = claim->share;
    const uint64_t used = (uint64_t)atomic_load(&pool->reserve_used[RESERVE_MINOR]) + claim->weight;
    /* The more a client holds, the more of the reserve it must leave to the others. */
    if (shares_is_minor(&pool->shares, share.slot, claim->weight) &&
        used + shares_held(&pool->shares, share.slot) <= SHARE_RESERVE_COST) {
        return RESERVE_MINOR;
    }
    /* The small delegates of a large group can be many, so they leave half of the reserve. */
    const uint16_t delegate = (uint16_t)(share.delegate - 1);
    if (share.delegate != 0 && shares_is_minor(&pool->delegates, delegate, claim->weight) &&
        used + shares_held(&pool->delegates, delegate) <= SHARE_RESERVE_COST / 2) {
        return RESERVE_MINOR;
    }
    /* An administrator's own flood of batches leaves room for its single commands. */
    const uint64_t urgent =
        (uint64_t)atomic_load(&pool->reserve_used[RESERVE_URGENT]) + claim->weight;
    return share.urgent && urgent <= SHARE_RESERVE_COST / (claim->weight > 1 ? 4 : 1)
               ? RESERVE_URGENT
               : RESERVE_NONE;
}

bool admission_spares(struct admission *admission, struct pool_claim *claim)
{
    if (is_paused(admission) || (claim->pool == POOL_WRITES && atomic_load(&admission->unagreed))) {
        return false;
    }
    claim->reserve = reserve_find(&admission->pools[claim->pool], claim);
    return claim->reserve != RESERVE_NONE;
}

void admission_take(struct admission *admission, const struct pool_claim *claim)
{
    struct pool *pool = &admission->pools[claim->pool];
    shares_take(&pool->shares, claim->share.slot, claim->weight);
    if (claim->share.delegate != 0) {
        shares_take(&pool->delegates, (uint16_t)(claim->share.delegate - 1), claim->weight);
    }
    if (claim->reserve != RESERVE_NONE) {
        atomic_fetch_add(&pool->reserve_used[claim->reserve], claim->weight);
    }
}

void admission_give_back(struct admission *admission, const struct pool_claim *claim)
{
    struct pool *pool = &admission->pools[claim->pool];
    shares_give_back(&pool->shares, claim->share.slot, claim->weight);
    if (claim->share.delegate != 0) {
        shares_give_back(&pool->delegates, (uint16_t)(claim->share.delegate - 1), claim->weight);
    }
    if (claim->reserve != RESERVE_NONE) {
        atomic_fetch_sub(&pool->reserve_used[claim->reserve], claim->weight);
    }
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
