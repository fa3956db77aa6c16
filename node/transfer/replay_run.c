/* Runs a replay (journal_replay.h) on the node's loop: progress, a full disk, and a stop. */
#include "node/transfer/transfer.h"

#include "base/system/log.h"
#include "node/transfer/copy_question.h"
#include "node/transfer/fetch.h"
#include "node/transfer/journal_replay.h"

static const char *const PART = "fetch";

enum { SPACE_RETRY_MS = 60000 };

/* The ledger grows by about as much as the files take, and a step deletes its files only at its
 * end. The estimate is for the operator: any noticeable gain of free space is worth a new try. So
 * is a long wait, because the space may have returned before it was measured here. */
static void space_await(const struct journal_replay *replay)
{
    struct node *node = replay->node;
    const uint64_t before = fetch_free_bytes(node);
    uint64_t needed = before + TRANSFER_FILE_BYTES;
    for (uint64_t number = journal_files_first(node); journal_file_exists(node, number); number++) {
        needed += TRANSFER_FILE_BYTES;
    }
    fetch_space_log(node, needed);
    const uint64_t until_ms = clock_monotonic_ms(node->clock) + SPACE_RETRY_MS;
    while (node->stop == STOP_NO && fetch_free_bytes(node) < before + FETCH_SLACK_BYTES &&
           clock_monotonic_ms(node->clock) < until_ms) {
        fetch_space_show(node, needed);
        copy_question_pause(node, COPY_RETRY_MS);
    }
}

enum status transfer_replay(struct node *node)
{
    struct journal_replay replay;
    if (!journal_replay_open(&replay, node, TRANSFER_STEP_RECORDS)) {
        return STATUS_OK;
    }
    log_info(PART, "replaying the transferred journal up to seq %llu into %s",
             (unsigned long long)replay.target.seq,
             replay.is_new ? "a new ledger" : "the local ledger");
    enum replay_result result = REPLAY_MORE;
    while (result != REPLAY_DONE && result != REPLAY_FAILED && node->stop == STOP_NO) {
        client_port_waits(&node->port, "replaying the transferred journal: at seq %llu of %llu",
                          (unsigned long long)replay.seq, (unsigned long long)replay.target.seq);
        result = journal_replay_step(&replay);
        if (result == REPLAY_FULL) {
            space_await(&replay);
        }
        (void)uv_run(&node->loop, UV_RUN_NOWAIT);
    }
    journal_replay_close(&replay);
    const bool readable = result == REPLAY_DONE && replay.is_new && fetch_own_opens(node);
    if (node->stop != STOP_NO || result != REPLAY_DONE) {
        return node->stop != STOP_NO ? STATUS_CLOSED : STATUS_CORRUPT;
    }
    journal_replay_install(&replay, readable);
    return STATUS_OK;
}
