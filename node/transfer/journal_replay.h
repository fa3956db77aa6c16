/*
 * Replays a confirmed download into the ledger, or into a new ledger that then replaces it. The
 * marker file `replay` exists from the first change to the last, so any start can finish the work
 * without a peer. Nothing else may have the ledger open.
 */
#ifndef NODE_JOURNAL_REPLAY_H
#define NODE_JOURNAL_REPLAY_H

#include "node/transfer/journal_files.h"

struct journal_replay {
    struct node *node;
    uint64_t step_records; /* TRANSFER_STEP_RECORDS, except in tests */
    struct position target;
    bool is_new;           /* it builds a new ledger in ledger.download/ */
    struct ledger *ledger; /* NULL before the first step, and after REPLAY_FULL */
    uint64_t next_file;
    uint64_t seq; /* the records are durable up to here; 0 before the ledger is open */
    struct buffer bytes;
    char path[JOURNAL_PATH_BYTES]; /* of the ledger */
};

enum replay_result {
    REPLAY_MORE,
    REPLAY_DONE,  /* the ledger is closed: call journal_replay_install */
    REPLAY_FULL,  /* the disk is full: step again when it has more free space */
    REPLAY_FAILED /* the transfer was discarded. The log says why. The ledger is unchanged. */
};

/* Writes the marker file, which commits the node to the download. False: the disk is full. */
bool journal_replay_begin(struct node *node, const struct position *target, bool is_new);

/* Reads the marker file. False: there is nothing to replay. */
bool journal_replay_open(struct journal_replay *replay, struct node *node, uint64_t step_records);

/*
 * The first step opens the ledger. Each later one replays files until step_records are reached,
 * makes them durable and deletes them. If a replay into the node's own ledger fails, that ledger
 * counts as corrupt and the process restarts.
 */
enum replay_result journal_replay_step(struct journal_replay *replay);

/* Puts a new ledger in place, and removes the marker files. own_is_readable: see copy_exchange. */
void journal_replay_install(struct journal_replay *replay, bool own_is_readable);

void journal_replay_close(struct journal_replay *replay);

#endif
