/*
 * The marker file `replay`. It exists while a state transfer replays confirmed journal records, and
 * holds the position that the ledger must reach. Raft must not start while it exists.
 */
#ifndef NODE_REPLAY_MARKER_H
#define NODE_REPLAY_MARKER_H

#include "base/bytes.h"
#include "ledger/model/row.h"

/* The index, term, seq, time, level and digest of a position. The marker file and the transfer's
 * protocol share this encoding, which does not depend on the store format. */
enum { REPLAY_TARGET_BYTES = 4 * 8 + 4 + DIGEST_BYTES };

void replay_target_put(uint8_t at[REPLAY_TARGET_BYTES], const struct position *target);
/* STATUS_NEWER: this version does not know the level. STATUS_CORRUPT: a value is impossible. */
enum status MUST_CHECK replay_target_get(const uint8_t at[REPLAY_TARGET_BYTES],
                                         struct position *target);

/* dir_fd is the data directory. The errors are those of note.h, and of replay_target_get. */
enum status MUST_CHECK replay_marker_write(int dir_fd, const struct position *target);
enum status MUST_CHECK replay_marker_read(int dir_fd, struct position *target);
enum status MUST_CHECK replay_marker_remove(int dir_fd);
bool replay_marker_exists(int dir_fd);

/* For commands that need a consistent data directory: STATUS_AGAIN, with a sentence in `error`, if
 * the marker file exists in the directory `path`. */
enum status MUST_CHECK replay_marker_refuse(int dir_fd, const char *path, char *error,
                                            size_t error_size);

#endif
