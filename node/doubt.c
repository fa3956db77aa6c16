/*
 * May this node take part under its number? A folder that was put back to an older moment, or a log
 * that lost its end, makes a node that has forgotten what it acknowledged or whom it voted for:
 * with it a majority could elect a leader who lacks acknowledged payments. Where there is doubt,
 * the node ends with EXIT_DATA; raft is built for nodes that never come back.
 */
#include "node/internal.h"

#include "base/log.h"

static const char *const PART = "doubt";

enum exit_status doubt_look(struct node *node)
{
    const char *path = datadir_path(node->dir);
    switch (datadir_place(node->dir)) {
    case IDENTITY_SAME:
        return EXIT_DONE;
    case IDENTITY_UNKNOWN:
        log_warn(PART, "%s: this file system does not tell a copied folder from the original",
                 path);
        return EXIT_DONE;
    case IDENTITY_COPIED:
        break;
    }
    if (node->peers_count == 0) {
        log_warn(PART,
                 "%s was copied or restored from files: what was paid after that moment is not in "
                 "it. `payledgerd moved` ends this warning",
                 path);
        return EXIT_DONE;
    }
    log_error(PART,
              "%s was copied or restored from files. Were it older than what this node has "
              "acknowledged, payments could be lost. If it was copied while the node was stopped, "
              "and the original never ran again: `payledgerd moved --config FILE --node %u`. Else "
              "leave it: the others go on without this node (docs/operations.md)",
              path, node->id);
    return EXIT_DATA;
}

uint64_t doubt_applied_index(struct node *node)
{
    const uint64_t opened = damage_opened_index(node);
    uint64_t had = 0;
    if (datadir_log_index_read(node->dir, &had) != STATUS_OK) {
        fail_stop(EXIT_DATA, PART, "the note log-index is damaged");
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
        log_error(PART, "the note copy-index is damaged");
        return false;
    }
    uint64_t had = 0;
    if (datadir_log_index_read(node->dir, &had) != STATUS_OK) {
        log_error(PART, "the note log-index is damaged");
        return false;
    }
    if (last < had) {
        committed = had; /* a ledger that was given up had it */
    } else if (last >= committed || committed <= copied) {
        return true;
    }
    log_error(PART,
              "raft's log ends at index %llu but the ledger has %llu: the log lost its tail. This "
              "node must not vote any more. %s",
              (unsigned long long)last, (unsigned long long)committed, DATADIR_WAY_OUT);
    return false;
}
