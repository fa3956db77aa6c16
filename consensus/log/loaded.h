/*
 * What raft finds in its directory at a start, and whether it is whole: raft 0.22 begins as a new
 * node where its two files of term and vote are lost, and says "I/O error" of a file that is too
 * short. An ill disk may be well again at the next start; a directory that was damaged stays so,
 * and the node must end for good.
 */
#ifndef CONSENSUS_LOADED_H
#define CONSENSUS_LOADED_H

#include "consensus/consensus.h"

#include <raft.h>

struct loaded {
    raft_term term;
    struct raft_snapshot *snapshot; /* NULL: none */
    raft_index start;               /* of the first entry */
    struct raft_entry *entries;
    size_t count;
};

/*
 * Gives each entry memory of its own, and says where the log ends. RAFT_CORRUPT with a sentence
 * where the term is below the last entry's; entries and snapshot are freed then.
 */
int loaded_take(const struct loaded *loaded, struct consensus_end *end, char *error,
                size_t error_size);

/* What loaded_take has taken, where raft does not get it. */
void loaded_free(struct raft_snapshot *snapshot, struct raft_entry *entries, size_t count);

/* After raft could not load its log from `dir`: does a snapshot there lack its end? False also
 * where the disk can not be read. */
bool loaded_cut_short(const char *dir);

/* Are these raft's words for a closed segment that lacks its end? */
bool loaded_says_cut(const char *error);

#endif
