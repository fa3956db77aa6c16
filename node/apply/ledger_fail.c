/*
 * How the ledger thread ends where it can not go on: which exit status, and what people are told.
 */
#include "node/apply/ledger_internal.h"

#include "base/mutant.h"
#include "base/system/log.h"
#include "ledger/model/level.h"
#include "node/datadir/directory.h"

static const char *const PART = "ledger";

void ledger_thread_fail(struct ledger_thread *thread, enum status status, const char *doing)
{
    assert(status != STATUS_OK);
    const struct ledger_thread_options *options = &thread->options;
    if (status == STATUS_CORRUPT && options->damaged != NULL) {
        options->damaged(options->data, ledger_damage(options->ledger));
    }
    if (status == STATUS_MAP_FULL) {
        fail_stop(EXIT_DISK, PART,
                  "%s: the ledger has reached map_mb. Raise map_mb in cluster.conf and start the "
                  "node again; no data is lost",
                  doing);
    }
    if (status == STATUS_FULL ||
        (options->path != NULL && directory_is_full(options->path, status))) {
        fail_stop(EXIT_DISK, PART,
                  "%s: the data directory's disk is full. Free disk space and start the node "
                  "again; no data is lost",
                  doing);
    }
    fail_stop(status == STATUS_CORRUPT ? EXIT_DATA : EXIT_DISK, PART, "%s: %s%s%s", doing,
              status_text(status), status == STATUS_CORRUPT ? ": " : "",
              status == STATUS_CORRUPT ? ledger_damage(options->ledger) : "");
}

void ledger_entry_fail(struct ledger_thread *thread, enum status status, uint64_t index,
                       uint16_t level)
{
    if (status == STATUS_NEWER && MUTANT("newer-is-damage")) {
        status = STATUS_CORRUPT;
    }
    if (status == STATUS_NEWER) {
        fail_stop(EXIT_NEWER, PART,
                  "the entry at raft index %llu requires feature level %u, but this version "
                  "supports %u: run a newer version; the data is intact",
                  (unsigned long long)index, level, (unsigned)LEVEL_NEWEST);
    }
    if (status == STATUS_INVALID) {
        fail_stop(EXIT_DATA, PART, "the entry at raft index %llu is corrupt",
                  (unsigned long long)index);
    }
    ledger_thread_fail(thread, status, "applying an entry");
}
