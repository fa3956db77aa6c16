/*
 * A ledger is its own archive: each change of its state has a record, without gaps and for ever,
 * and the records alone make the state anew. They say what was decided, so that old ones outlive
 * the rules that they were decided by.
 */
#ifndef LEDGER_REPLAY_H
#define LEDGER_REPLAY_H

#include "ledger/archive/archive.h"
#include "ledger/ledger.h"

/*
 * Replays the records of `piece` that the ledger lacks, up to seq `last`, which ends an entry and
 * is usually piece->last. The ledger may be at any seq, and needs no ledger_replay_begin. It keeps
 * its Raft index, and only a level.raise record changes its level. Large replays commit on the way.
 * STATUS_FOREIGN: the piece does not continue the ledger's digest, and nothing was changed.
 * STATUS_CORRUPT: the record after the ledger's position cannot be replayed. After that, or an
 * error of a write, close the ledger: its file ends at an earlier entry.
 */
enum status MUST_CHECK ledger_replay_piece(struct ledger *ledger, const struct archive_piece *piece,
                                           uint64_t last);

/* The same with the next piece of `source`, which is ahead and may have any store format. `rest` is
 * as for archive_write, or NULL. */
enum status MUST_CHECK ledger_replay_next(struct ledger *ledger, struct ledger *source,
                                          archive_rest rest, void *data);

/* Later commits store Raft index 0 until ledger_replay_finish. A ledger with records and that index
 * is thus known to be at no entry of any log. */
void ledger_replay_detach(struct ledger *ledger);

/* The seq of the newest metadata.erase that was replayed since the ledger was opened, or 0. */
uint64_t ledger_replayed_erasure(const struct ledger *ledger);

/* Makes the records replayed so far durable. More may follow. */
enum status MUST_CHECK ledger_replay_sync(struct ledger *ledger);

/* Durably stores the index, term, time and level of `end`. STATUS_FOREIGN: the ledger has another
 * seq or digest, and nothing was changed. */
enum status MUST_CHECK ledger_replay_finish(struct ledger *ledger, const struct position *end);

/*
 * The same one record at a time, for records that come without a digest.
 * STATUS_CORRUPT: this one can not be done again; then, and after any other error, it is closed,
 * and its file ends at some entry before. It ends where an entry ends, and then stands at `index`
 * of a log. The records do not say at which level a ledger started: an empty ledger gets
 * LEVEL_NEWEST, and any other keeps its level.
 */
enum status MUST_CHECK ledger_replay_begin(struct ledger *ledger);
enum status MUST_CHECK ledger_replay(struct ledger *ledger, struct text record);
enum status MUST_CHECK ledger_replay_end(struct ledger *ledger, uint64_t index);

/* The state after the records so far, to be read only. Valid until ledger_replay_end. */
struct view *ledger_replay_view(struct ledger *ledger);

/*
 * All records that `source` has written, into a new and empty ledger. That then stands at the same
 * index and time, in the term of its last record. The caller compares the digests.
 */
enum status MUST_CHECK ledger_replay_all(struct ledger *source, struct ledger *rebuilt);

/* With all that was applied to it, the ledger stands at this entry of a log from now on; durably.
 */
enum status MUST_CHECK ledger_replay_place(struct ledger *ledger, uint64_t index, uint64_t term);

/*
 * Makes the committed state of `source` anew in `rebuilt`, which is new and empty, from nothing but
 * its records, and compares every row and every digest with the source's own. Another thread
 * may write `source` meanwhile. STATUS_AGAIN: it was cancelled (ledger_options).
 * STATUS_CORRUPT: they differ, `error` says where; else the errors of reads and writes.
 */
enum status MUST_CHECK ledger_rebuild(struct ledger *source, struct ledger *rebuilt, char *error,
                                      size_t error_size);

#endif
