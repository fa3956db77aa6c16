/*
 * The data directory of one node: who it belongs to, whom it has met, and a lock.
 *
 *     identity      cluster, raft id, its own place
 *     peers         which peers' logs have begun
 *     needs-state   there while the ledger must be fetched from a peer before raft may start
 *     copy-index    raft index at which the ledger was last copied from a peer
 *     log-index     raft index that the log must reach, said by a ledger that was given up
 *     log-cut       the furthest end of the log that a leader had cut off
 *     change        the newest change of the voters that the log began to store (change_marker.h)
 *     damaged       there between a crash over the ledger's file and the next start
 *     doubt         there until a node whose disk forgot has begun a new life, or resumed
 *     agreed        positions that a quorum has confirmed (agreed_marker.h)
 *     run           how the last process ended (run_marker.h)
 *     standby       there from a restore until the first start
 *     lock          held by the running process, names it
 *     raft/         raft's log (consensus_format)
 *     raft/owner    whose log it is, and its last vote (consensus/log/owner.h)
 *     raft.old/     that of the life before; earlier ones are raft.old.N
 *     ledger/       LMDB
 *
 * Every small file has a magic, a version and a checksum, and is replaced by writing a temporary
 * one, syncing it, renaming it, and syncing the directory (docs/internals/formats.md). A node whose
 * directory was wiped has no identity and can not start; formatted again it has a new log, and its
 * peers tell it that it once had more (node/recovery/told.c).
 *
 * One thread at a time may use a struct datadir.
 */
#ifndef NODE_DATADIR_H
#define NODE_DATADIR_H

#include "base/system/log.h"
#include "consensus/consensus.h"
#include "ledger/storage/store.h"
#include "node/config/config.h"
#include "node/datadir/identity.h"

struct datadir;

/*
 * A file that a crash leaves behind which damage of the ledger may have caused: u64 raft index that
 * the log must reach, and its complement; or less, where a signal handler could not write it.
 */
#define DATADIR_DAMAGED "damaged"
#define DATADIR_STANDBY "standby"

enum { DATADIR_MARK_BYTES = 16, DATADIR_ERROR_BYTES = CONFIG_ERROR_BYTES + PATH_BYTES_MAX };

/*
 * Makes the directory named by config->data (with missing parents), which must be absent or empty:
 * STATUS_EXISTS otherwise. STATUS_IO on failure; what was begun has no identity file and is refused
 * by open as damaged. All failures write a sentence to `error`.
 */
enum status MUST_CHECK datadir_format(const struct config *config, char *error, size_t error_size);

/* What a new ledger begins with. */
struct datadir_origin {
    /* Can the ledger in this directory, of an earlier restore, be continued? It changes nothing.
     * It sets *end only where there is nothing to add. NULL: none can. Of both, any status but
     * STATUS_OK: a sentence is in `error`. */
    enum status (*fits)(void *data, const char *path, struct position *end, char *error,
                        size_t error_size);
    /* Fills or continues it, and says where it ends: at LOG_RESTORED_INDEX. */
    enum status (*fill)(void *data, const char *path, struct position *end, char *error,
                        size_t error_size);
    void *data;
    bool only_continues; /* STATUS_NOT_FOUND, and nothing is made, where there is no standby */
};

/*
 * The same with a ledger that is there before. The cluster is then another one than that which the
 * ledger is from, and nodes with different ledgers are not of one cluster. It goes on in the
 * directory of an earlier restore where no node has run yet; in a new one it leaves nothing behind
 * where fill fails.
 */
enum status MUST_CHECK datadir_restore(const struct config *config,
                                       const struct datadir_origin *origin, char *error,
                                       size_t error_size);

/*
 * The same for a node that the cluster of that id is to take in: in a new life, with an empty log,
 * which has no members before a leader sends them.
 */
enum status MUST_CHECK datadir_join(const struct config *config, const struct digest *cluster_id,
                                    char *error, size_t error_size);

/*
 * Locks and checks it. STATUS_LOCKED: another process runs on it (the error names it).
 * STATUS_FOREIGN: absent, empty, damaged, without raft/ or ledger/, or of another cluster or node.
 * STATUS_AGAIN: a restore has not finished there. STATUS_NEWER: a later program wrote there.
 * STATUS_IO, STATUS_NO_MEMORY.
 */
enum status MUST_CHECK datadir_open(struct datadir **dir, const struct config *config, char *error,
                                    size_t error_size);
/* Is it this node's, and where it was made? Takes no lock. Errors as above. */
enum status MUST_CHECK datadir_look(const struct config *config, enum identity_place *place,
                                    char *error, size_t error_size);
/* What a process ends with that could not open it. */
enum exit_status datadir_exit(enum status status);
/* Gives the lock back. NULL is fine. */
void datadir_close(struct datadir *dir);

const struct consensus_identity *datadir_identity(const struct datadir *dir);

/* The note that this life of the node has forgotten something. Nobody can vouch against it. */
enum status MUST_CHECK datadir_doubt_write(struct datadir *dir);
bool datadir_is_doubted(const struct datadir *dir);
/* The same marker if only log writes are lost, and the term and the vote are intact. */
enum status MUST_CHECK datadir_doubt_write_log_only(struct datadir *dir);
bool datadir_doubts_log_only(const struct datadir *dir);
enum status MUST_CHECK datadir_doubt_remove(struct datadir *dir);
/*
 * The node becomes another member, with an empty log and the ledger that it has, which is at this
 * raft index. Cut short, it leaves the directory in doubt. Only datadir_close may follow. STATUS_IO
 * with errno, STATUS_NO_MEMORY.
 */
enum status MUST_CHECK datadir_new_life(struct datadir *dir, uint64_t ledger_index);

/* Before a node first runs there: no restore may go on in it any more. STATUS_IO with errno. */
enum status MUST_CHECK datadir_standby_end(struct datadir *dir);

/* Is the directory the one that was formatted, or vouched for, or a copy of it? */
enum identity_place datadir_place(const struct datadir *dir);
/* From now on this copy is the one. An operator's word: the original never runs again. STATUS_IO
 * with errno, STATUS_NO_MEMORY. */
enum status MUST_CHECK datadir_vouch(struct datadir *dir);

/* "DATA/raft", "DATA/ledger", "DATA": valid as long as dir. */
const char *datadir_raft_path(const struct datadir *dir);
const char *datadir_ledger_path(const struct datadir *dir);
const char *datadir_path(const struct datadir *dir);

/* The cluster id of a configuration: SHA-256 of the cluster's name and its member ids. */
struct digest datadir_cluster_id(const struct config *config);

/* The raft ids of peers whose logs have begun. */
enum status MUST_CHECK datadir_peers_write(struct datadir *dir, const uint64_t *raft_ids,
                                           uint32_t count);
/* None where there is no such note. STATUS_CORRUPT, STATUS_IO, STATUS_NO_MEMORY. */
enum status MUST_CHECK datadir_peers_read(const struct datadir *dir, uint64_t raft_ids[NODES_MAX],
                                          uint32_t *count);

/* The note that the ledger must be fetched, up to this position at least. */
enum status MUST_CHECK datadir_needs_state_write(struct datadir *dir,
                                                 const struct consensus_manifest *manifest);
/* STATUS_NOT_FOUND: no note. STATUS_CORRUPT: a damaged one. */
enum status MUST_CHECK datadir_needs_state_read(const struct datadir *dir,
                                                struct consensus_manifest *manifest);
/* Durably gone afterwards; no note is fine. */
enum status MUST_CHECK datadir_needs_state_clear(struct datadir *dir);

/*
 * Up to this raft index the ledger may be ahead of the own log: this node never acknowledged those
 * entries. 0 where nothing was ever copied.
 */
enum status MUST_CHECK datadir_copy_index_write(struct datadir *dir, uint64_t index);
enum status MUST_CHECK datadir_copy_index_read(const struct datadir *dir, uint64_t *index);
/* The same for a directory that need not be open. UINT64_MAX if it cannot be read. */
uint64_t datadir_copy_index_peek(const char *path);

/*
 * Up to this raft index the own log must reach, whatever the ledger says: a ledger that was given
 * up for its damage had it. 0 where that never happened.
 */
enum status MUST_CHECK datadir_log_index_write(struct datadir *dir, uint64_t index);
enum status MUST_CHECK datadir_log_index_read(const struct datadir *dir, uint64_t *index);

/* How far the log in a directory that is not open must reach, by its ledger and those two notes. */
enum status MUST_CHECK datadir_log_due(const char *path, uint64_t ledger_index, uint64_t *index);

/* Up to this entry a leader had the end of the own log cut off: peers may have been told of it.
 * Unchanged where there is no such note. */
enum status MUST_CHECK datadir_log_cut_write(struct datadir *dir, const struct consensus_end *end);
enum status MUST_CHECK datadir_log_cut_read(const struct datadir *dir, struct consensus_end *end);
/* The same for a directory that need not be open. {0} if the marker file cannot be read. */
struct consensus_end datadir_log_cut_peek(const char *path);

/* The mark DATADIR_DAMAGED: is it there; its raft index, 0 where it says none; durably gone
 * afterwards. */
bool datadir_is_marked(const struct datadir *dir);
uint64_t datadir_mark_index(const struct datadir *dir);
enum status MUST_CHECK datadir_mark_clear(struct datadir *dir);
/* The directory's descriptor, as long as dir. */
int datadir_fd(const struct datadir *dir);

#endif
