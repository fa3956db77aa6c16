/*
 * Makes a data directory: for a new cluster, for a restored one, or for a node that joins. The
 * identity is written last: a directory without one was never finished, and no node starts there.
 */
#include "node/datadir/datadir.h"

#include "base/check.h"
#include "consensus/raft/offline.h"
#include "node/datadir/directory.h"
#include "node/datadir/note.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static const struct note_kind note_standby = {
    .name = DATADIR_STANDBY, .magic = "paylSTBY", .version = 1};

struct making {
    const struct config *config;
    const struct datadir_origin *origin; /* NULL: the ledger is empty */
    struct identity identity;
    int fd;
    char ledger_path[PATH_BYTES_MAX + 8];
    char raft_path[PATH_BYTES_MAX + 8];
    char *error;
    size_t error_size;
};

static enum status disk_failed(const struct making *making, const char *path)
{
    (void)snprintf(making->error, making->error_size, "%s: %s", path, strerror(errno));
    return STATUS_IO;
}

static enum status not_empty(const struct making *making)
{
    (void)snprintf(
        making->error, making->error_size,
        "%s: is not empty, and existing data is never overwritten: move it aside and keep it",
        making->config->data);
    return STATUS_EXISTS;
}

static bool may_stand_by(const struct making *making)
{
    return making->origin != NULL && making->origin->fits != NULL;
}

/* A restore that cannot be continued, only repeated, has this in the note until it has finished. */
static struct text standby_payload(const struct making *making)
{
    return may_stand_by(making) ? TEXT("") : TEXT("repeat");
}

static bool stands_by(const struct making *making)
{
    struct buffer bytes;
    buffer_init(&bytes, NOTE_BYTES_MAX);
    const bool found = making->origin != NULL &&
                       note_read(making->fd, &note_standby, &bytes) == STATUS_OK &&
                       bytes.size == standby_payload(making).size;
    buffer_deinit(&bytes);
    return found;
}

/* As directory_empty. A run that ended before it had written anything of worth does not count. */
static enum status blank_look(const struct making *making)
{
    static const char *const first[] = {"lock", "ledger", "raft", "identity.tmp",
                                        (DATADIR_STANDBY ".tmp")};
    const char *const parts[] = {making->ledger_path, making->raft_path};
    enum status status = directory_empty_but(making->config->data, first, ARRAY_COUNT(first));
    for (size_t i = 0; i < ARRAY_COUNT(parts) && status == STATUS_OK; i++) {
        status = directory_empty(parts[i]);
        status = status == STATUS_IO && errno == ENOENT ? STATUS_OK : status;
    }
    return status;
}

static enum status ledger_make(struct making *making, struct position *end)
{
    const struct datadir_origin *origin = making->origin;
    const struct text payload = standby_payload(making);
    if (!directory_make(making->ledger_path) ||
        (origin != NULL &&
         note_write(making->fd, &note_standby, payload.data, payload.size) != STATUS_OK)) {
        return disk_failed(making, making->ledger_path);
    }
    if (origin == NULL) {
        return STATUS_OK;
    }
    const enum status status =
        origin->fill(origin->data, making->ledger_path, end, making->error, making->error_size);
    if (status != STATUS_OK) {
        (void)unlinkat(making->fd, note_standby.name, 0);
        directory_remove_ledger(making->ledger_path);
        (void)unlinkat(making->fd, "lock", 0);
    }
    return status;
}

/* Is the identity there that a ledger with this end would get? Then so is its log. */
static bool is_finished(const struct making *making, const struct position *end)
{
    struct identity found;
    struct identity wanted = making->identity;
    identity_restore(&wanted, end->seq, &end->digest);
    return identity_read(making->fd, &found) == STATUS_OK &&
           identity_look(making->fd, &found) != IDENTITY_COPIED &&
           found.self.raft_id == wanted.self.raft_id &&
           digest_equal(&found.self.cluster_id, &wanted.self.cluster_id);
}

/* Discards what an interrupted run has left. No node has run there. */
static enum status ledger_repeat(struct making *making, struct position *end)
{
    if (identity_remove(making->fd) != STATUS_OK) {
        return disk_failed(making, making->config->data);
    }
    directory_remove(making->raft_path);
    directory_remove_ledger(making->ledger_path);
    return ledger_make(making, end);
}

/* Identity and log belong to the ledger's end: they go before that moves, and only then. */
static enum status ledger_continue(struct making *making, struct position *end)
{
    const struct datadir_origin *origin = making->origin;
    if (!stands_by(making)) {
        return not_empty(making); /* a node ran there before the lock was taken */
    }
    if (!may_stand_by(making)) {
        return ledger_repeat(making, end);
    }
    const enum status status =
        origin->fits(origin->data, making->ledger_path, end, making->error, making->error_size);
    if (status != STATUS_OK || is_finished(making, end)) {
        return status;
    }
    if (identity_remove(making->fd) != STATUS_OK) {
        return disk_failed(making, making->config->data);
    }
    directory_remove(making->raft_path);
    return origin->fill(origin->data, making->ledger_path, end, making->error, making->error_size);
}

/* A node that joins has none before a leader sends it. */
static enum status log_make(struct making *making, const struct position *end)
{
    const struct consensus_identity *self = &making->identity.self;
    const uint32_t count = making->config->nodes_count;
    struct consensus_peer peers[NODES_MAX];
    identity_peers(making->config, peers);
    if (!directory_make(making->raft_path)) {
        return disk_failed(making, making->raft_path);
    }
    if (making->origin != NULL) {
        const struct consensus_manifest state = {
            .index = end->index, .term = end->term, .seq = end->seq, .digest = end->digest};
        return consensus_format_behind(making->raft_path, &state, peers, count, making->error,
                                       making->error_size);
    }
    return self->raft_id != consensus_number(self->raft_id)
               ? STATUS_OK
               : consensus_format(making->raft_path, self, peers, count, making->error,
                                  making->error_size);
}

static enum status contents_make(struct making *making, bool is_empty)
{
    struct position end = {0};
    enum status status = is_empty ? ledger_make(making, &end) : ledger_continue(making, &end);
    if (status != STATUS_OK || is_finished(making, &end)) {
        return status;
    }
    status = log_make(making, &end);
    if (status != STATUS_OK) {
        return status;
    }
    if (making->origin != NULL) {
        identity_restore(&making->identity, end.seq, &end.digest);
    }
    status = identity_write(making->fd, &making->identity);
    if (status == STATUS_OK && making->origin != NULL && !may_stand_by(making)) {
        status = note_remove(making->fd, &note_standby);
    }
    return status == STATUS_OK ? STATUS_OK : disk_failed(making, making->config->data);
}

static enum status make(struct making *making, char *error, size_t error_size)
{
    const char *path = making->config->data;
    assert(path[0] != '\0' && error_size > 0);
    making->error = error;
    making->error_size = error_size;
    (void)snprintf(making->ledger_path, sizeof(making->ledger_path), "%s/ledger", path);
    (void)snprintf(making->raft_path, sizeof(making->raft_path), "%s/raft", path);
    const enum status found = directory_make_all(path) ? blank_look(making) : STATUS_IO;
    making->fd = found == STATUS_IO ? -1 : open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (making->fd < 0) {
        return disk_failed(making, path);
    }
    int lock_fd = -1;
    enum status status = found == STATUS_OK || stands_by(making)
                             ? directory_lock(making->fd, path, &lock_fd, error, error_size)
                             : not_empty(making);
    if (status == STATUS_OK) {
        /* Until the lock was taken, another run could fill it. */
        status = contents_make(making, blank_look(making) == STATUS_OK);
        (void)close(lock_fd);
    }
    (void)close(making->fd);
    return status;
}

enum status datadir_format(const struct config *config, char *error, size_t error_size)
{
    struct making making = {.config = config, .identity = identity_of(config)};
    return make(&making, error, error_size);
}

enum status datadir_restore(const struct config *config, const struct datadir_origin *origin,
                            char *error, size_t error_size)
{
    char note[PATH_BYTES_MAX + sizeof("/" DATADIR_STANDBY)];
    (void)snprintf(note, sizeof(note), "%s/" DATADIR_STANDBY, config->data);
    if (origin->only_continues && access(note, F_OK) != 0) {
        (void)snprintf(error, error_size,
                       "%s: contains no standby to continue. Do not restore into a cluster that "
                       "has run: replace a lost node with `payledgerd join`",
                       config->data);
        return STATUS_NOT_FOUND;
    }
    struct making making = {.config = config, .origin = origin, .identity = identity_of(config)};
    return make(&making, error, error_size);
}

enum status datadir_join(const struct config *config, const struct digest *cluster_id, char *error,
                         size_t error_size)
{
    struct making making = {.config = config, .identity = identity_of(config)};
    making.identity.self.cluster_id = *cluster_id;
    identity_new_life(&making.identity);
    return make(&making, error, error_size);
}

enum status datadir_standby_end(struct datadir *dir)
{
    return note_remove(datadir_fd(dir), &note_standby);
}
