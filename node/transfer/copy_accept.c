/*
 * Ledgers that nobody writes: how they are looked at, and how a copy takes the ledger's place.
 */
#include "node/transfer/transfer.h"

#include "base/system/log.h"
#include "ledger/archive/chain.h"
#include "node/datadir/directory.h"
#include "node/transfer/journal_files.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static const char *const PART = "fetch";

enum { FILE_BYTES_MAX = PATH_BYTES_MAX + 32 };

struct ledger *copy_open(struct node *node, const char *dir)
{
    char error[512];
    struct ledger *ledger = NULL;
    const struct ledger_options options = {.path = dir,
                                           .map_bytes = node->config->map_bytes,
                                           .metrics = &node->metrics,
                                           .read_only = true,
                                           .records_only = true};
    if (ledger_open(&ledger, &options, error, sizeof(error)) != STATUS_OK) {
        log_warn(PART, "%s", error);
        return NULL;
    }
    return ledger;
}

bool copy_position(struct node *node, const char *dir, struct position *position)
{
    struct ledger *ledger = copy_open(node, dir);
    if (ledger == NULL) {
        return false;
    }
    *position = ledger_written(ledger);
    ledger_close(ledger);
    return true;
}

bool copy_continues(struct node *node, const char *dir, uint64_t seq, const struct digest *digest)
{
    struct ledger *ledger = copy_open(node, dir);
    bool continues = false;
    if (ledger != NULL) {
        const enum status status = ledger_continues(ledger, seq, digest, &continues);
        continues = continues && status == STATUS_OK;
        ledger_close(ledger);
    }
    return continues;
}

static void remove_lock(const char *dir)
{
    char path[FILE_BYTES_MAX];
    (void)snprintf(path, sizeof(path), "%s/lock.mdb", dir);
    (void)unlink(path);
}

void copy_left_remove(struct node *node)
{
    char dir[FILE_BYTES_MAX];
    journal_files_remove(node);
    (void)snprintf(dir, sizeof(dir), "%s/" COPY_DIR, datadir_path(node->dir));
    directory_remove(dir);
    (void)snprintf(dir, sizeof(dir), "%s/" COPY_DIR ".remade", datadir_path(node->dir));
    directory_remove_ledger(dir);
    (void)snprintf(dir, sizeof(dir), "%s/" COPY_DIR ".next", datadir_path(node->dir));
    directory_remove_ledger(dir);
}

void copy_exchange(struct node *node, const char *dir, uint64_t index, bool readable)
{
    if (readable) {
        kept_look(node, dir);
    }
    remove_lock(dir);
    if (datadir_copy_index_write(node->dir, index) != STATUS_OK ||
        !directory_exchange(datadir_path(node->dir), dir, datadir_ledger_path(node->dir))) {
        fail_stop(EXIT_DISK, PART, "cannot move %s into place: %s", dir, strerror(errno));
    }
    if (datadir_needs_state_clear(node->dir) != STATUS_OK) {
        fail_stop(EXIT_DISK, PART, "cannot remove the marker file needs-state");
    }
    directory_remove_ledger(dir);
    node->ledger_is_new = true;
    metric_add(&node->metrics, METRIC_SNAPSHOTS_INSTALLED, 1);
}
