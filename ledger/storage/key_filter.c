/*
 * A run's filter replaces that of the run KEY_FILTER_RUNS before it. The writer raises `first`
 * before it changes a bit, and a reader loads `first` after the bits, so it never trusts a bit
 * that belongs to another run.
 */
#include "ledger/storage/key_filter.h"

#include "base/check.h"
#include "base/crypto/crypto.h"
#include "base/mutant.h"
#include "base/system/memory.h"

#include <stdlib.h>

enum { SECTION_SHIFT = 9, SECTION_BITS = 1 << SECTION_SHIFT, PROBES = 6 };

static_assert(KEY_FILTER_RUNS % KEY_GROUP_RUNS == 0, "the filters fill whole groups");

void key_filter_init(struct key_filter *filter, uint32_t run_keys)
{
    *filter = (struct key_filter){.sections = (run_keys * KEY_FILTER_BITS - 1) / SECTION_BITS + 1};
    random_bytes(&filter->seed, sizeof(filter->seed)); /* clients choose the keys */
}

static size_t bits_count(const struct key_filter *filter)
{
    return (size_t)filter->sections * SECTION_BITS;
}

void key_filter_deinit(struct key_filter *filter)
{
    for (int i = 0; i < KEY_FILTER_GROUPS; i++) {
        memory_unmap((void *)(uintptr_t)atomic_load(&filter->groups[i]),
                     bits_count(filter) * sizeof(uint64_t));
    }
    free(filter->building);
}

static uint64_t mix(uint64_t value)
{
    const u128 product = (u128)value * 0x9e3779b97f4a7c15U;
    return (uint64_t)product ^ (uint64_t)(product >> 64);
}

uint64_t key_filter_hash(const struct key_filter *filter, struct text key)
{
    uint64_t state = filter->seed ^ key.size;
    size_t at = 0;
    for (; at + 8 <= key.size; at += 8) {
        state = mix(state ^ get_u64((const uint8_t *)key.data + at)) + filter->seed;
    }
    uint64_t rest = 0;
    for (; at < key.size; at++) {
        rest = rest << 8 | (uint8_t)key.data[at];
    }
    return mix(mix(state ^ rest));
}

static size_t bit_of(const struct key_filter *filter, uint64_t hash, int probe)
{
    const size_t section = ((hash >> 32) * filter->sections) >> 32;
    return section * SECTION_BITS + (mix(hash) >> (SECTION_SHIFT * probe)) % SECTION_BITS;
}

bool key_filter_begin(struct key_filter *filter, uint64_t run)
{
    const uint64_t slot = run / KEY_GROUP_RUNS % KEY_FILTER_GROUPS;
    if (atomic_load(&filter->groups[slot]) == NULL) {
        atomic_store(&filter->groups[slot], memory_map(bits_count(filter) * sizeof(uint64_t)));
    }
    free(filter->building);
    filter->building = calloc(bits_count(filter) / 64, sizeof(uint64_t));
    return filter->building != NULL && atomic_load(&filter->groups[slot]) != NULL;
}

void key_filter_add(struct key_filter *filter, struct text key)
{
    const uint64_t hash = key_filter_hash(filter, key);
    for (int probe = 0; probe < PROBES; probe++) {
        const size_t bit = bit_of(filter, hash, probe);
        filter->building[bit / 64] |= (uint64_t)1 << bit % 64;
    }
}

/* Only one thread writes, so this need not be one atomic step. */
static void word_change(_Atomic uint64_t *word, uint64_t keep, uint64_t set)
{
    const uint64_t old = atomic_load_explicit(word, memory_order_relaxed);
    atomic_store_explicit(word, (old & keep) | set, memory_order_release);
}

/* Stops trusting the filter that this run replaces. */
static void first_raise(struct key_filter *filter, uint64_t run)
{
    if (run > atomic_load(&filter->next)) {
        atomic_store(&filter->first, run);
    } else if (run >= atomic_load(&filter->first) + KEY_FILTER_RUNS &&
               !MUTANT("replaced-filter-trusted")) {
        atomic_store(&filter->first, run + 1 - KEY_FILTER_RUNS);
    }
}

void key_filter_end(struct key_filter *filter, uint64_t run)
{
    first_raise(filter, run);
    const uint64_t slot = run / KEY_GROUP_RUNS % KEY_FILTER_GROUPS;
    const uint64_t own = (uint64_t)1 << run % KEY_GROUP_RUNS;
    _Atomic uint64_t *words = atomic_load(&filter->groups[slot]);
    const size_t count = bits_count(filter);
    if ((filter->used[slot] & own) != 0) {
        for (size_t i = 0; i < count; i++) {
            word_change(&words[i], ~own, 0);
        }
    }
    filter->used[slot] |= own;
    for (size_t i = 0; i < count / 64; i++) {
        for (uint64_t bits = filter->building[i]; bits != 0; bits &= bits - 1) {
            word_change(&words[64 * i + (size_t)__builtin_ctzll(bits)], UINT64_MAX, own);
        }
    }
    atomic_store(&filter->next, run + 1);
}

void key_filter_load(struct key_filter *filter, uint64_t run)
{
    first_raise(filter, run);
    const uint64_t slot = run / KEY_GROUP_RUNS % KEY_FILTER_GROUPS;
    _Atomic uint64_t *words = atomic_load(&filter->groups[slot]);
    filter->used[slot] |= (uint64_t)1 << run % KEY_GROUP_RUNS;
    for (size_t i = 0; i < bits_count(filter) / 64; i++) {
        word_change(&words[64 * i + run % KEY_GROUP_RUNS], 0, filter->building[i]);
    }
    atomic_store(&filter->next, run + 1);
}

/* Moves bit b of word w to bit w of word b, by exchanging ever smaller squares of bits. */
static void square_transpose(_Atomic uint64_t words[64])
{
    for (unsigned side = 32; side > 0; side /= 2) {
        const uint64_t low = UINT64_MAX / (((uint64_t)1 << side) + 1); /* side ones, side zeros */
        for (unsigned corner = 0; corner < 64; corner += 2 * side) {
            for (unsigned w = corner; w < corner + side; w++) {
                const uint64_t upper = atomic_load(&words[w]);
                word_change(&words[w], low, (atomic_load(&words[w + side]) & low) << side);
                word_change(&words[w + side], ~low, upper >> side & low);
            }
        }
    }
}

void key_filter_interleave(struct key_filter *filter)
{
    for (int group = 0; group < KEY_FILTER_GROUPS; group++) {
        _Atomic uint64_t *words = atomic_load(&filter->groups[group]);
        for (size_t i = 0; words != NULL && i < bits_count(filter); i += 64) {
            square_transpose(&words[i]);
        }
    }
}

void key_filter_warm(const struct key_filter *filter, uint64_t hash)
{
    for (int group = 0; group < KEY_FILTER_GROUPS; group++) {
        const _Atomic uint64_t *words = atomic_load(&filter->groups[group]);
        for (int probe = 0; words != NULL && probe < PROBES; probe++) {
            memory_warm((const void *)(uintptr_t)&words[bit_of(filter, hash, probe)], 1);
        }
    }
}

/* The bits of the group's runs that are below `run`. */
static uint64_t runs_below(uint64_t group, uint64_t run)
{
    const uint64_t base = group * KEY_GROUP_RUNS;
    return run <= base                    ? 0
           : run - base >= KEY_GROUP_RUNS ? UINT64_MAX
                                          : ((uint64_t)1 << (run - base)) - 1;
}

uint64_t key_filter_runs(const struct key_filter *filter, uint64_t hash, uint64_t group,
                         uint64_t first, uint64_t next)
{
    uint64_t filtered = runs_below(group, atomic_load(&filter->next));
    const _Atomic uint64_t *words = atomic_load(&filter->groups[group % KEY_FILTER_GROUPS]);
    uint64_t hits = UINT64_MAX;
    for (int probe = 0; words != NULL && probe < PROBES; probe++) {
        hits &= atomic_load_explicit(&words[bit_of(filter, hash, probe)], memory_order_acquire);
    }
    filtered &= ~runs_below(group, atomic_load(&filter->first));
    return (hits | ~filtered) & runs_below(group, next) & ~runs_below(group, first);
}
