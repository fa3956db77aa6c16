/*
 * Raft assumes that two entries with the same index and term are the same entry, and acknowledges
 * an entry that it seems to have without storing it. Entries that this process appended keep that
 * promise. Entries that it loaded keep it only if the files belong together, so they are compared
 * with what the leader sends, until the leader's commands have continued them.
 */
#include "consensus/raft/guard.h"

#include "base/system/log.h"
#include "consensus/raft/internal.h"

#include <stdlib.h>
#include <string.h>

enum { PRINT_BYTES = 128 }; /* an entry's header, with its unique id, lies within them */

struct guard_print {
    uint64_t hash;
    uint64_t next;           /* the number of the first command after this entry, */
    raft_index proof;        /* as the entry at this index says; 0: none does */
    struct raft_buffer copy; /* for on_discard; empty unless the entry is in the unapplied tail */
};

/* Each node encodes the first members by itself: only the type of raft's own entries counts. */
static uint64_t hash_of(const struct raft_entry *entry)
{
    if (entry->type != RAFT_COMMAND) {
        return (uint64_t)entry->type;
    }
    const uint8_t *bytes = entry->buf.base;
    uint64_t hash = entry->buf.len;
    for (size_t i = 0; i < entry->buf.len && i < PRINT_BYTES; i++) {
        hash = (hash ^ bytes[i]) * UINT64_C(0x100000001b3);
    }
    return hash;
}

static bool span_of(const struct guard *guard, const struct raft_entry *entry, uint64_t *first,
                    uint64_t *next)
{
    const struct consensus_callbacks *callbacks = &consensus_of(guard->io)->callbacks;
    return entry->type == RAFT_COMMAND && callbacks->entry_span != NULL &&
           callbacks->entry_span(entry->buf.base, entry->buf.len, first, next);
}

/* libraft frees truncated entries before it tells its disk. */
static void tail_copy(struct guard *guard, const struct loaded *loaded)
{
    size_t bytes = 0;
    for (size_t i = loaded->count;
         i-- > 0 && loaded->start + i > guard->applied && bytes < RAFT_LOADED_TAIL_BYTES;) {
        const struct raft_buffer *entry = &loaded->entries[i].buf;
        void *copy = loaded->entries[i].type == RAFT_COMMAND ? malloc(entry->len) : NULL;
        if (copy != NULL) {
            guard->loaded.prints[i].copy =
                (struct raft_buffer){memcpy(copy, entry->base, entry->len), entry->len};
            bytes += entry->len;
        }
    }
}

void guard_loaded_take(struct guard *guard, const struct loaded *loaded)
{
    guard_loaded_forget(guard);
    if (loaded->count == 0) {
        return;
    }
    struct guard_print *prints = calloc(loaded->count, sizeof(*prints));
    if (prints == NULL) {
        fail_stop(EXIT_DISK, "raft", "out of memory");
    }
    struct guard_print print = {0};
    for (size_t i = 0; i < loaded->count; i++) {
        uint64_t first = 0;
        print.hash = hash_of(&loaded->entries[i]);
        if (span_of(guard, &loaded->entries[i], &first, &print.next)) {
            print.proof = loaded->start + i;
        }
        prints[i] = print;
    }
    guard->loaded = (struct guard_loaded){prints, loaded->start, loaded->count};
    tail_copy(guard, loaded);
}

void guard_loaded_forget(struct guard *guard)
{
    for (size_t i = 0; i < guard->loaded.count; i++) {
        free(guard->loaded.prints[i].copy.base);
    }
    free(guard->loaded.prints);
    guard->loaded = (struct guard_loaded){0};
}

void guard_loaded_cut(struct guard *guard, raft_index index)
{
    struct guard_loaded *loaded = &guard->loaded;
    const struct consensus *consensus = consensus_of(guard->io);
    for (size_t i = index > loaded->start ? index - loaded->start : 0; i < loaded->count; i++) {
        struct raft_buffer *copy = &loaded->prints[i].copy;
        if (copy->base != NULL && consensus->callbacks.on_discard != NULL &&
            loaded->start + i > raft_last_applied(guard->raft)) {
            consensus->callbacks.on_discard(consensus->data, loaded->start + i, copy->base,
                                            copy->len);
        }
        free(copy->base);
        copy->base = NULL;
    }
    if (index <= loaded->start) {
        guard_loaded_forget(guard);
    } else if (index - loaded->start < loaded->count) {
        loaded->count = index - loaded->start;
    }
}

/* What was applied here may be the last record of a payment: such a directory stays as it is. */
static __attribute__((noreturn)) void conflict(const struct guard *guard, raft_index index)
{
    const struct consensus *consensus = consensus_of(guard->io);
    log_error("raft",
              "the leader's log differs from this node's at index=%llu although the terms match: "
              "one of them has stale or foreign files. The entry is not acknowledged",
              (unsigned long long)index);
    if (index > guard->applied && index > raft_last_applied(guard->raft) &&
        consensus->callbacks.on_conflict != NULL) {
        consensus->callbacks.on_conflict(consensus->data);
    }
    fail_stop(EXIT_DIVERGED, "raft", GUARD_APPLIED_TEXT);
}

void guard_loaded_compare(struct guard *guard, const struct raft_append_entries *append)
{
    const struct guard_loaded *loaded = &guard->loaded;
    if (loaded->prints == NULL || append->term < raft_current_term(guard->raft)) {
        return;
    }
    for (unsigned i = 0; i < append->n_entries; i++) {
        const struct raft_entry *entry = &append->entries[i];
        const raft_index index = append->prev_log_index + 1 + i;
        if (index >= loaded->start && index - loaded->start < loaded->count &&
            consensus_term_at(consensus_of(guard->io), index) == entry->term &&
            loaded->prints[index - loaded->start].hash != hash_of(entry)) {
            conflict(guard, index);
        }
    }
}

void guard_loaded_continue(struct guard *guard, const struct raft_entry entries[], unsigned count)
{
    for (unsigned i = 0; guard->loaded.prints != NULL && i < count; i++) {
        const struct guard_print *last = &guard->loaded.prints[guard->loaded.count - 1];
        uint64_t first = 0;
        uint64_t next = 0;
        if (!span_of(guard, &entries[i], &first, &next)) {
            continue;
        }
        if (last->proof != 0 && last->next != first) {
            conflict(guard, last->proof);
        }
        guard_loaded_forget(guard);
    }
}
