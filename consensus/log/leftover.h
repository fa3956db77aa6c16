/*
 * Closed segments that libraft was about to delete when the process died. Two operations delete
 * segments, oldest first, after they have made the new state durable: installing a leader's
 * snapshot, and truncating the log. libraft's loader finishes neither. It rejects the files, or
 * later numbers new entries as if they followed the old segments.
 */
#ifndef CONSENSUS_LEFTOVER_H
#define CONSENSUS_LEFTOVER_H

#include "consensus/log/segment_list.h"

/*
 * Moves those segments from `list` to `leftovers`, which the caller closes. No file is changed.
 * `cut` is where the log ended when a leader last had it truncated or replaced, or {0}. Only that
 * tells an interrupted deletion from files that are lost or mixed up.
 * STATUS_IO with errno, STATUS_NO_MEMORY.
 */
enum status MUST_CHECK leftovers_take(struct segment_list *list, int dir_fd,
                                      const struct consensus_end *cut,
                                      struct segment_list *leftovers);

/* Deletes them durably. If this is interrupted, the rest is found again. STATUS_IO with errno. */
enum status MUST_CHECK leftovers_delete(const struct segment_list *leftovers, int dir_fd);

#endif
