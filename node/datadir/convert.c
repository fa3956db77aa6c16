/* Decides whether a ledger must be made anew, and lets the new one in only with the same digest. */
#include "node/datadir/convert.h"

#include "base/limits.h"
#include "base/system/log.h"
#include "ledger/archive/replay.h"
#include "node/datadir/directory.h"

#include <errno.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>

static const char *const PART = "convert";

static enum status open_as(struct ledger **ledger, const char *path, uint64_t map_bytes,
                           bool is_source, char *error, size_t error_size)
{
    static struct metrics metrics;
    const struct ledger_options options = {.path = path,
                                           .map_bytes = map_bytes,
                                           .metrics = &metrics,
                                           .read_only = is_source,
                                           .records_only = is_source};
    return ledger_open(ledger, &options, error, error_size);
}

static enum status records_take(struct ledger *source, struct ledger *made, const char *from,
                                const char *to, char *error, size_t error_size)
{
    enum status status = ledger_replay_all(source, made);
    const struct position theirs = ledger_written(source);
    const struct position ours = ledger_position(made);
    if (status == STATUS_OK && !digest_equal(&ours.digest, &theirs.digest)) {
        status = STATUS_CORRUPT;
    }
    if (status != STATUS_OK) {
        (void)snprintf(error, error_size,
                       "%s: cannot rebuild the ledger from its journal after seq %llu: %s", from,
                       (unsigned long long)ours.seq, directory_failure_text(to, status));
    }
    return status;
}

enum status convert_remake(const char *from, const char *to, uint64_t map_bytes,
                           struct remade *remade, char *error, size_t error_size)
{
    struct ledger *source = NULL;
    struct ledger *made = NULL;
    enum status status = open_as(&source, from, map_bytes, true, error, error_size);
    if (status == STATUS_OK) {
        status = open_as(&made, to, map_bytes, false, error, error_size);
    }
    if (status == STATUS_OK) {
        status = records_take(source, made, from, to, error, error_size);
    }
    if (status == STATUS_OK) {
        *remade = (struct remade){.ledger = made, .source = ledger_written(source)};
    } else {
        ledger_close(made);
    }
    ledger_close(source);
    return status;
}

/* STATUS_NEWER: by its level, against which no other format helps. */
static enum status format_look(const char *path, uint64_t map_bytes, bool *other, char *error,
                               size_t error_size)
{
    struct ledger *ledger = NULL;
    const enum status status = open_as(&ledger, path, map_bytes, true, error, error_size);
    if (status == STATUS_NEWER) {
        return status;
    }
    *other = status == STATUS_OK && ledger_format(ledger) != ledger_store_format();
    if (*other) {
        log_info(PART,
                 "%s has store format %u, and this version uses %u: rebuilding it from its %llu "
                 "journal records",
                 path, ledger_format(ledger), ledger_store_format(),
                 (unsigned long long)ledger_written(ledger).seq);
    }
    ledger_close(ledger);
    return STATUS_OK;
}

static enum status remake_beside(const char *path, const char *beside, uint64_t map_bytes,
                                 char *error, size_t error_size)
{
    struct remade remade;
    enum status status = convert_remake(path, beside, map_bytes, &remade, error, error_size);
    if (status != STATUS_OK) {
        return status;
    }
    status = ledger_replay_place(remade.ledger, remade.source.index, remade.source.term);
    ledger_close(remade.ledger);
    char parent[PATH_BYTES_MAX + 32];
    (void)snprintf(parent, sizeof(parent), "%s", path);
    if (status == STATUS_OK && !directory_exchange(dirname(parent), beside, path)) {
        status = STATUS_IO;
    }
    if (status != STATUS_OK) {
        (void)snprintf(error, error_size, "cannot move %s into place: %s", beside,
                       directory_failure_text(beside, status));
    }
    return status;
}

enum status convert_ledger(const char *path, uint64_t map_bytes, char *error, size_t error_size)
{
    char beside[PATH_BYTES_MAX + 32];
    (void)snprintf(beside, sizeof(beside), "%s.remade", path);
    directory_remove_ledger(beside); /* of a run that was killed */
    bool other = false;
    enum status status = format_look(path, map_bytes, &other, error, error_size);
    if (!other) {
        return status;
    }
    if (!directory_make(beside)) {
        (void)snprintf(error, error_size, "%s: %s", beside, strerror(errno));
        return STATUS_IO;
    }
    status = remake_beside(path, beside, map_bytes, error, error_size);
    status = directory_is_full(beside, status) ? STATUS_FULL : status;
    directory_remove_ledger(beside);
    if (status == STATUS_OK) {
        log_info(PART, "%s has store format %u now, and the same digest", path,
                 ledger_store_format());
    }
    return status;
}
