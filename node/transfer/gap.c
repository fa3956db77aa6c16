/*
 * A node whose snapshot is ahead of its ledger needs a state transfer. If only absent nodes have
 * that state, the node asks its peers what a quarantined node asks. They then name an absent node,
 * and on the operator's command they let this node give up the entries after its ledger.
 */
#include "node/transfer/transfer.h"

#include "base/system/log.h"
#include "node/datadir/log_repair.h"
#include "node/recovery/recovery.h"
#include "node/transfer/copy_question.h"

#include <errno.h>
#include <string.h>

static const char *const PART = "fetch";

void gap_ask(struct node *node, const struct consensus_options *options, uint32_t peer,
             const struct position *own)
{
    const char *path = datadir_raft_path(node->dir);
    const struct log_remains remains = log_abandon_look(path, own, true);
    struct rejoin_ask ask = {.index = own->index, .term = remains.term};
    ask.term = datadir_is_doubted(node->dir) ? 0 : ask.term;
    ask.flags = ASKER_IS_FAULTY | ASKER_HAS_GAP | ASKER_LACKS_MEMBERS |
                (ask.term != 0 ? ASKER_CAN_RESUME : 0U);
    /* cluster.conf may still list nodes that were removed. */
    const uint32_t listed = node->config->nodes_count;
    ask.nodes = remains.members != 0 && remains.members < listed ? remains.members : listed;
    struct copy_question question = {.size = COPY_ASK_BYTES};
    copy_rejoin_put(question.bytes, &ask);
    copy_question_ask(node, options, peer, &question);
    const struct rejoin_answer answer = copy_rejoin_answer(&question);
    const bool resumes = answer.verdict == COPY_RESUME_MEMBERS && ask.term != 0;
    if (node->stop != STOP_NO || (!resumes && answer.verdict != COPY_LEADS)) {
        return;
    }
    /* After a crash at this point, the log's snapshot brings the marker back. */
    if (datadir_needs_state_clear(node->dir) != STATUS_OK) {
        fail_stop(EXIT_DISK, PART, "cannot remove the marker file `needs-state`: check the disk");
    }
    if (!resumes) {
        rejoin_begin(node, peer, own->index);
    }
    log_warn(PART, "giving up the state after raft index %llu, which no running node has",
             (unsigned long long)own->index);
    node_give_up(node);
    if (datadir_doubt_write_log_only(node->dir) != STATUS_OK ||
        !log_rewind(path, own, answer.members)) {
        fail_stop(EXIT_DISK, PART, "cannot set the Raft snapshot aside: %s", strerror(errno));
    }
    node_restart(node);
}
