/*
 * Gathers the facts about this node's Raft log, from its files, its markers and its peers. The
 * table in log_verdict.c decides from them whether the node may vote.
 */
#include "node/recovery/recovery.h"

#include "base/mutant.h"
#include "base/system/log.h"
#include "consensus/raft/offline.h"
#include "node/datadir/audit.h"
#include "node/datadir/log_repair.h"
#include "node/datadir/run_marker.h"

#include <errno.h>
#include <string.h>

static const char *const PART = "doubt";

struct doubt {
    struct log_facts facts;
    uint64_t term;            /* Raft's, when it had loaded the log */
    struct consensus_end end; /* of the log at the start */
};

void doubt_open(struct node *node)
{
    node->doubt = node_state_new(node, sizeof(*node->doubt));
}

enum log_verdict doubt_verdict(const struct node *node)
{
    return log_verdict(&node->doubt->facts);
}

bool doubt_log_loads(const struct node *node)
{
    return node->doubt->facts.files != FILES_DAMAGED;
}

struct consensus_end doubt_log_end(const struct node *node)
{
    return node->doubt->end;
}

static enum log_doubt marker_read(const struct node *node)
{
    if (!datadir_is_doubted(node->dir)) {
        return DOUBT_NONE;
    }
    log_error(PART, "%s has lost writes that this node acknowledged, as detected by an earlier run",
              datadir_path(node->dir));
    return datadir_doubts_log_only(node->dir) ? DOUBT_ENTRIES : DOUBT_VOTE;
}

static void marker_write(struct node *node, bool is_vote_intact)
{
    const enum status status =
        is_vote_intact ? datadir_doubt_write_log_only(node->dir) : datadir_doubt_write(node->dir);
    if (status != STATUS_OK) {
        fail_stop(EXIT_DISK, PART, "cannot write the marker file `doubt`: check the disk");
    }
}

static bool is_copy(const struct node *node)
{
    const char *path = datadir_path(node->dir);
    const enum identity_place place = datadir_place(node->dir);
    if (place == IDENTITY_UNKNOWN) {
        log_warn(
            PART,
            "%s: on this file system, a copied data directory cannot be told from the original",
            path);
    } else if (place == IDENTITY_COPIED && node->peers_count == 0) {
        log_warn(PART,
                 "%s was copied or restored from files: it lacks any payments made after the copy. "
                 "Run `payledgerd moved` to clear this warning",
                 path);
    } else if (place == IDENTITY_COPIED) {
        log_error(PART,
                  "%s was copied or restored from files, and may lack payments that this node "
                  "acknowledged: the node will not vote with this log",
                  path);
    }
    return place == IDENTITY_COPIED && node->peers_count > 0;
}

static enum log_files files_of(struct node *node, enum status audit)
{
    const bool is_fetched = datadir_is_doubted(node->dir) && damage_opened_index(node) == 0;
    if (audit == STATUS_DIVERGED && node->peers_count > 0 && !is_fetched) {
        return FILES_CONTRADICT;
    }
    return audit == STATUS_OK          ? FILES_INTACT
           : audit == STATUS_NOT_FOUND ? FILES_DAMAGED
                                       : FILES_UNTRUSTED;
}

enum status doubt_audit(struct node *node)
{
    const struct position position = ledger_written(node->ledger);
    if (!datadir_is_doubted(node->dir) &&
        !log_repair(datadir_raft_path(node->dir), &position, damage_opened_index(node) != 0,
                    &(bool){false})) {
        fail_stop(EXIT_DISK, PART, "cannot repair the Raft log: %s", strerror(errno));
    }
    char error[DATADIR_ERROR_BYTES];
    const enum status audit =
        audit_run(node->dir, node->ledger, AUDIT_REPAIR, &node->doubt->end, error, sizeof(error));
    if (audit == STATUS_IO || audit == STATUS_NO_MEMORY) {
        log_error(PART, "%s", error);
        return audit;
    }
    struct log_facts *facts = &node->doubt->facts;
    *facts = (struct log_facts){.files = files_of(node, audit), .doubt = marker_read(node)};
    facts->is_copy = is_copy(node);
    if (log_verdict(facts) == VERDICT_FETCH) {
        /* Either one may be wrong. The marker outlasts the evidence, which goes with the ledger. */
        marker_write(node, facts->doubt != DOUBT_VOTE);
        node_damaged(node, error);
    }
    if (audit != STATUS_OK) {
        log_error(PART, "%s", error);
    }
    return STATUS_OK;
}

void doubt_log_refused(struct node *node)
{
    node->doubt->facts.files = FILES_DAMAGED; /* the audit has checked the term and the vote */
}

uint64_t doubt_applied_index(struct node *node)
{
    const uint64_t opened = damage_opened_index(node);
    uint64_t had = 0;
    damage_require_marker("log-index", datadir_log_index_read(node->dir, &had));
    return opened > had ? opened : had;
}

/* The ledger never commits past the log on this node's disk, unless a transfer brought it there. */
void doubt_log_loaded(struct node *node)
{
    struct doubt *doubt = node->doubt;
    doubt->term = consensus_term(node->consensus);
    doubt->end = consensus_stored_end(node->consensus);
    doubt->facts.is_unclean = log_is_marked_torn(datadir_fd(node->dir)) ||
                              (run_marker_read(datadir_fd(node->dir)) != LAST_STOP_CLEAN &&
                               !MUTANT("unclean-stop-trusted"));
    const uint64_t last = consensus_last_index(node->consensus);
    const uint64_t applied = doubt_applied_index(node);
    if (last < applied) {
        doubt->facts.files = FILES_SHORT;
        log_error(PART,
                  "the Raft log ends at index %llu but the ledger is at %llu: the log lost its "
                  "tail, so this node must not vote with it",
                  (unsigned long long)last, (unsigned long long)applied);
    }
}

void doubt_peers_met(struct node *node)
{
    node->doubt->facts.is_copy = is_copy(node);
}

/*
 * A log without new entries may also be on a disk that was formatted or restored again, and has
 * forgotten its vote. Only a term above the one that those commands store shows that it is not.
 */
static enum log_memory memory_of(const struct node *node, uint64_t remembered_term)
{
    const struct consensus_identity *self = datadir_identity(node->dir);
    const struct consensus_end end = node->doubt->end;
    /* Only a join leaves an empty log or a new incarnation, and it never reuses a Raft id. */
    const bool has_joined = end.index == 0 || self->raft_id != node->id;
    const uint64_t first_term = end.term + (end.index == LOG_RESTORED_INDEX ? 1 : 0);
    const bool has_run = end.index == identity_first_index(self)
                             ? node->doubt->term > first_term
                             : end.index > identity_first_index(self);
    return remembered_term <= node->doubt->term && (has_joined || has_run) ? MEMORY_ENTRIES
                                                                           : MEMORY_TERM;
}

enum log_verdict doubt_verdict_if(const struct node *node, uint64_t remembered_term)
{
    struct log_facts facts = node->doubt->facts;
    facts.memory = memory_of(node, remembered_term);
    return log_verdict(&facts);
}

void doubt_on_conflict(void *data)
{
    doubt_raise(data, VERDICT_REJOIN);
}

void doubt_raise(struct node *node, enum log_verdict verdict)
{
    node_give_up(node);
    marker_write(node, verdict == VERDICT_RESUME);
    node_restart(node);
}
