/*
 * Captures, releases, raises and refunds that were refused before their legs were known. They name
 * no account, so no account filter returns them. They belong to the accounts of their original.
 */
#ifndef CLIENT_ERASE_LEGLESS_H
#define CLIENT_ERASE_LEGLESS_H

#include "cli/console/console.h"

struct legless_refusal {
    struct uuid original, id;
    int64_t seq, time_ns;
    bool has_metadata;
    bool is_matched;
    struct legless_refusal *unvisited_next; /* for legless_match */
};

struct legless {
    struct buffer refusals; /* sorted by original */
};

void legless_init(struct legless *legless);
void legless_deinit(struct legless *legless);

/* Reads them all, up to --to. Prints any error. */
enum client_exit legless_read(struct console *console, struct legless *legless);

/* Matches the refusals that name this payment, and those that name a matched refusal. */
void legless_match(struct legless *legless, struct text payment_id);

/* The next matched refusal that has metadata, or NULL. *at starts at 0. */
const struct legless_refusal *legless_next(const struct legless *legless, size_t *at);

#endif
