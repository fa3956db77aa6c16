/*
 * What a scrub makes of rows that contradict each other: is it known, and does it come out on
 * another node, too?
 */
#include "ledger/scrub/scrub_internal.h"

#include "base/check.h"
#include "ledger/engine/internal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum status scrub_damage(struct scrub *scrub, enum table table, struct text key, const char *what)
{
    const struct store_walk *walk = &scrub->walk;
    struct scrub_finding *finding = &scrub->finding;
    *finding = (struct scrub_finding){.seq = scrub->now.seq, .table = walk->table};
    if (walk->begun) {
        finding->key_size = walk->key_size;
        memcpy(finding->key, walk->key, walk->key_size);
    }
    (void)snprintf(finding->what, sizeof(finding->what), "%s", what);
    scrub->shown_table = table;
    scrub->shown_size = key.size;
    if (key.size > 0) {
        memcpy(scrub->shown_key, key.data, key.size);
    }
    scrub->contradicts = true;
    return STATUS_CORRUPT;
}

enum status scrub_wrong(struct scrub *scrub, const struct store_row *row, const char *what)
{
    return scrub_damage(scrub, scrub->walk.table, row->key, what);
}

enum status scrub_referred(struct scrub *scrub, const struct store_row *row, enum status status,
                           const char *what)
{
    return status == STATUS_NOT_FOUND ? scrub_wrong(scrub, row, what) : status;
}

bool scrub_is_known(const struct scrub_known *known, const char *what)
{
    const uint32_t count = atomic_load(&known->count);
    for (uint32_t i = 0; i < count; i++) {
        if (strcmp(known->what[i], what) == 0) {
            return true;
        }
    }
    return false;
}

enum status scrub_passed(struct scrub *scrub, enum status status)
{
    if (status != STATUS_CORRUPT || !scrub->contradicts || scrub->known == NULL ||
        !scrub_is_known(scrub->known, scrub->finding.what)) {
        return status;
    }
    scrub->contradicts = false;
    scrub->passed_over++;
    /* It may lack this account: they are looked up from now on. */
    scrub_entries_end(scrub);
    return STATUS_OK;
}

void scrub_pass_over(struct scrub *scrub, const struct scrub_known *known)
{
    scrub->known = known;
}

bool scrub_contradicts(const struct scrub *scrub, struct scrub_finding *finding)
{
    if (scrub->contradicts) {
        *finding = scrub->finding;
    }
    return scrub->contradicts;
}

static enum status row_again(struct scrub *scrub, const struct scrub_finding *finding)
{
    const struct text key = {.data = (const char *)finding->key, .size = finding->key_size};
    enum status status = store_read_begin(scrub->store, &scrub->txn);
    if (status != STATUS_OK) {
        return status;
    }
    status = store_position(scrub->txn, &scrub->now);
    scrub->begin = scrub->now;
    return status == STATUS_OK ? scrub_row(scrub, finding->table, key) : status;
}

static enum status all_again(struct scrub *scrub)
{
    bool done = false;
    enum status status = scrub_step(scrub, 1, &done);
    if (status == STATUS_OK && scrub->rows_all > SCRUB_AGAIN_ROWS_MAX) {
        return STATUS_LIMIT;
    }
    while (status == STATUS_OK && !done) {
        status = scrub_step(scrub, UINT32_MAX, &done);
    }
    if (scrub->contradicts) {
        store_damage_forget(scrub->store); /* whose fault it is will be known later */
    }
    return status;
}

enum scrub_verdict scrub_again(struct ledger *ledger, const struct scrub_finding *finding)
{
    const bool row = finding->key_size > 0;
    struct scrub *scrub = NULL;
    if (scrub_open(&scrub, ledger, row ? SCRUB_IN_PIECES : SCRUB_AT_ONCE) != STATUS_OK) {
        return SCRUB_UNCLEAR;
    }
    const enum status status = row ? row_again(scrub, finding) : all_again(scrub);
    const bool same = status == STATUS_CORRUPT && scrub->contradicts &&
                      strcmp(scrub->finding.what, finding->what) == 0;
    const bool fine = status == STATUS_OK && scrub->now.seq >= finding->seq;
    scrub_close(scrub);
    return fine ? SCRUB_FINE : same ? SCRUB_SAME : SCRUB_UNCLEAR;
}
