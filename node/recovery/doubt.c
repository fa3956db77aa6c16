/*
 * May this node take part under its number? A folder that was put back to an older moment, or a log
 * that lost its end, makes a node that has forgotten what it acknowledged or whom it voted for:
 * with it a majority could elect a leader who lacks acknowledged payments. Where there is doubt,
 * the node waits until the others have a leader without it, and comes back as another member; raft
 * is built for members that never come back. Until then its log stays: an operator may still vouch
 * for it, or need it.
 */
#include "node/recovery/recovery.h"

#include "base/system/log.h"
#include "node/datadir/audit.h"
#include "node/datadir/log_repair.h"

#include <errno.h>
#include <string.h>

static const char *const PART = "doubt";

bool doubt_look(struct node *node)
{
    const char *path = datadir_path(node->dir);
    if (datadir_is_doubted(node->dir)) {
        log_error(PART,
                  "%s has lost writes that this node acknowledged, as detected by an earlier run",
                  path);
        return true;
    }
    switch (datadir_place(node->dir)) {
    case IDENTITY_SAME:
        return false;
    case IDENTITY_UNKNOWN:
        log_warn(
            PART,
            "%s: on this file system, a copied data directory cannot be told from the original",
            path);
        return false;
    case IDENTITY_COPIED:
        break;
    }
    if (node->peers_count == 0) {
        log_warn(PART,
                 "%s was copied or restored from files: it lacks any payments made after the copy. "
                 "Run `payledgerd moved` to clear this warning",
                 path);
        return false;
    }
    log_error(PART,
              "%s was copied or restored from files, and may lack payments that this node "
              "acknowledged: the node will not vote with this log",
              path);
    return true;
}

enum status doubt_audit(struct node *node, char *error, size_t error_size)
{
    const struct position position = ledger_written(node->ledger);
    if (!datadir_is_doubted(node->dir) &&
        !log_repair(datadir_raft_path(node->dir), &position, damage_opened_index(node) != 0,
                    &(bool){false})) {
        fail_stop(EXIT_DISK, PART, "cannot repair the Raft log: %s", strerror(errno));
    }
    const enum status status = audit_run(node->dir, node->ledger, AUDIT_REPAIR, error, error_size);
    if (status != STATUS_DIVERGED) {
        return status;
    }
    const bool is_replaced = datadir_is_doubted(node->dir) && damage_opened_index(node) == 0;
    if (node->peers_count == 0 || is_replaced) {
        return STATUS_CORRUPT;
    }
    /* Nothing tells which of the two is wrong. The note outlasts the evidence, which goes with the
     * ledger. */
    if (datadir_doubt_write(node->dir) != STATUS_OK) {
        fail_stop(EXIT_DISK, PART, "cannot write the marker file `doubt`: check the disk");
    }
    node_damaged(node, error);
}

void doubt_on_conflict(void *data)
{
    doubt_raise(data, false);
}

void doubt_raise(struct node *node, bool is_log_only)
{
    node_give_up(node);
    const enum status status =
        is_log_only ? datadir_doubt_write_log_only(node->dir) : datadir_doubt_write(node->dir);
    if (status != STATUS_OK) {
        fail_stop(EXIT_DISK, PART, "cannot write the marker file `doubt`: check the disk");
    }
    node_restart(node);
}

enum copy_verdict doubt_answer(struct node *node, uint32_t id, uint64_t index)
{
    const uint64_t now_ns = clock_monotonic_ns(node->clock);
    struct peer_state *asker = node_peer(node, id);
    if (asker != NULL && peer_reachable(asker, now_ns)) {
        asker->log.twice_at_ns = now_ns;
        return COPY_RUNS_TWICE;
    }
    if (asker != NULL) {
        asker->log.stands_aside = true;
    }
    /* A leader that counted on the asker does not know yet that it is none. */
    uint32_t up = 1;
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        up += !peer->is_guest && peer_reachable(peer, now_ns) && peer->status.leader == node->id;
    }
    const bool leads = node->epoch_runs && up > node_voters(node) / 2;
    /* A ledger that is further would pass over entries that it has never seen. */
    return leads && consensus_last_applied(node->consensus) >= index ? COPY_LEADS : COPY_DENIED;
}

void doubt_new_life(struct node *node, uint32_t leader)
{
    node_give_up(node);
    if (datadir_new_life(node->dir, node->opened_index) != STATUS_OK) {
        fail_stop(EXIT_DISK, PART,
                  "%s: cannot prepare the data directory to rejoin the cluster: %s",
                  datadir_path(node->dir), strerror(errno));
    }
    log_warn(PART,
             "node %u has a quorum without this node, which now rejoins as a new member: it keeps "
             "its ledger, and its log is moved to raft.old",
             leader);
    node_restart(node);
}

uint64_t doubt_applied_index(struct node *node)
{
    const uint64_t opened = damage_opened_index(node);
    uint64_t had = 0;
    if (datadir_log_index_read(node->dir, &had) != STATUS_OK) {
        fail_stop(EXIT_DATA, PART, "the marker file `log-index` is corrupt: replace this node");
    }
    return opened > had ? opened : had;
}

/*
 * The ledger never commits past what raft has on this node's disk. A ledger ahead of the log means
 * that the log lost its tail: this node may have acknowledged what it no longer has, so it may not
 * vote. A state copy is ahead by right, up to the index at which it was taken.
 */
bool node_log_is_whole(struct node *node)
{
    uint64_t last = consensus_last_index(node->consensus);
    uint64_t committed = node->opened_index;
    uint64_t copied = 0;
    if (datadir_copy_index_read(node->dir, &copied) != STATUS_OK) {
        log_error(PART, "the marker file `copy-index` is corrupt: replace this node");
        return false;
    }
    uint64_t had = 0;
    if (datadir_log_index_read(node->dir, &had) != STATUS_OK) {
        log_error(PART, "the marker file `log-index` is corrupt: replace this node");
        return false;
    }
    if (last < had) {
        committed = had; /* a ledger that was given up had it */
    } else if (last >= committed || committed <= copied) {
        return true;
    }
    log_error(PART,
              "the Raft log ends at index %llu but the ledger is at %llu: the log lost its tail, "
              "so this node must not vote with it",
              (unsigned long long)last, (unsigned long long)committed);
    return false;
}
