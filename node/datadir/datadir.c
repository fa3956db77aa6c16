/*
 * Opens a data directory and keeps its notes. The identity is read first, so that an absent or
 * foreign directory is left as it was found; then the lock is taken.
 */
#include "node/datadir/datadir.h"

#include "base/check.h"
#include "node/datadir/change_marker.h"
#include "node/datadir/directory.h"
#include "node/datadir/note.h"
#include "node/datadir/offer_marker.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static const struct note_kind note_peers = {.name = "peers", .magic = "paylPEER", .version = 1};
static const struct note_kind note_needs_state = {
    .name = "needs-state", .magic = "paylNEED", .version = 1};
static const struct note_kind note_copy_index = {
    .name = "copy-index", .magic = "paylCOPY", .version = 1};
static const struct note_kind note_log_index = {
    .name = "log-index", .magic = "paylLOGI", .version = 1};
static const struct note_kind note_log_cut = {.name = "log-cut", .magic = "paylLCUT", .version = 1};

enum { NEEDS_STATE_BYTES = 8 + 8 + 8 + DIGEST_BYTES };

struct datadir {
    int fd;
    int lock_fd;
    struct identity identity;
    char path[PATH_BYTES_MAX];
    char raft_path[PATH_BYTES_MAX + 8];
    char ledger_path[PATH_BYTES_MAX + 8];
};

static __attribute__((format(printf, 4, 5))) enum status
fail(enum status status, char *error, size_t error_size, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(error, error_size, format, arguments);
    va_end(arguments);
    return status;
}

/* ---- identity ----------------------------------------------------------------------------- */

static enum status newer(const struct config *config, const char *name, char *error,
                         size_t error_size)
{
    return fail(
        STATUS_NEWER, error, error_size,
        "%s/%s: was written by a newer version of payledger: run that version; the data is intact",
        config->data, name);
}

static bool stands_by(int fd)
{
    return faccessat(fd, DATADIR_STANDBY, F_OK, 0) == 0;
}

static enum status unfinished(const struct config *config, char *error, size_t error_size)
{
    return fail(STATUS_AGAIN, error, error_size,
                "%s: a restore has not finished there: wait for it, or run `payledgerd restore` "
                "again if it was interrupted",
                config->data);
}

/* Is the directory this node's of this cluster? */
static enum status identity_check(int fd, const struct config *config, struct identity *identity,
                                  char *error, size_t error_size)
{
    struct identity found;
    enum status status = identity_read(fd, &found);
    if (status == STATUS_NOT_FOUND && stands_by(fd)) {
        return unfinished(config, error, error_size);
    }
    if (status == STATUS_NOT_FOUND) {
        return fail(STATUS_FOREIGN, error, error_size,
                    "%s: contains no node data (empty, or format did not finish): is the disk "
                    "mounted? If the data is lost, run payledgerd join",
                    config->data);
    }
    if (status == STATUS_CORRUPT) {
        return fail(STATUS_FOREIGN, error, error_size, "%s/identity: is corrupt", config->data);
    }
    if (status == STATUS_NEWER) {
        return newer(config, "identity", error, error_size);
    }
    if (status != STATUS_OK) {
        return fail(status, error, error_size, "%s/identity: %s", config->data, strerror(errno));
    }
    const uint32_t number = config_self(config)->id;
    if (consensus_number(found.self.raft_id) != number) {
        return fail(STATUS_FOREIGN, error, error_size, "%s: belongs to node %u, not to node %u",
                    config->data, consensus_number(found.self.raft_id), number);
    }
    /* Only the name: who the members are may change, and is raft's to say. */
    if (strcmp(found.cluster, config->cluster) != 0) {
        return fail(STATUS_FOREIGN, error, error_size,
                    "%s: belongs to cluster \"%s\", not to \"%s\"", config->data, found.cluster,
                    config->cluster);
    }
    *identity = found;
    return STATUS_OK;
}

/* ---- open --------------------------------------------------------------------------------- */

/* A note that is damaged concerns who needs it; one of a later version every part of the node. */
static enum status notes_check(const struct datadir *dir, const struct config *config, char *error,
                               size_t error_size)
{
    static const struct note_kind *const kinds[] = {&note_peers,      &note_needs_state,
                                                    &note_copy_index, &note_log_index,
                                                    &note_offered,    &note_log_cut};
    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++) {
        struct buffer bytes;
        buffer_init(&bytes, NOTE_BYTES_MAX);
        const enum status status = note_read(dir->fd, kinds[i], &bytes);
        buffer_deinit(&bytes);
        if (status == STATUS_NEWER) {
            return newer(config, kinds[i]->name, error, error_size);
        }
    }
    return STATUS_OK;
}

/*
 * Format made both directories before the identity: one that is missing took raft's votes or the
 * accounts with it, and must not silently begin anew.
 */
static enum status part_check(const char *path, const char *what, char *error, size_t error_size)
{
    struct stat entry;
    if (stat(path, &entry) != 0 && errno != ENOENT && errno != ENOTDIR) {
        return fail(STATUS_IO, error, error_size, "%s: %s", path, strerror(errno));
    }
    if (stat(path, &entry) != 0 || !S_ISDIR(entry.st_mode)) {
        return fail(STATUS_FOREIGN, error, error_size,
                    "%s: is missing or not a directory: %s is lost, or its disk is not mounted. To "
                    "replace the node, move the data directory aside, keep it, and run `payledgerd "
                    "join` (docs/operations/members.md)",
                    path, what);
    }
    return STATUS_OK;
}

static enum status datadir_check(struct datadir *dir, const struct config *config, char *error,
                                 size_t error_size)
{
    enum status status = identity_check(dir->fd, config, &dir->identity, error, error_size);
    if (status == STATUS_OK) {
        status = directory_lock(dir->fd, config->data, &dir->lock_fd, error, error_size);
    }
    if (status == STATUS_LOCKED && stands_by(dir->fd)) {
        return unfinished(config, error, error_size);
    }
    if (status == STATUS_OK) { /* until the lock was taken, a restore could replace it */
        status = identity_check(dir->fd, config, &dir->identity, error, error_size);
    }
    if (status == STATUS_OK && !directory_exchange_mend(dir->path)) {
        status = fail(STATUS_IO, error, error_size, "%s: %s", dir->path, strerror(errno));
    }
    if (status == STATUS_OK) {
        status = part_check(dir->raft_path, "raft's log", error, error_size);
    }
    if (status == STATUS_OK) {
        status = part_check(dir->ledger_path, "the ledger", error, error_size);
    }
    if (status != STATUS_OK) {
        return status;
    }
    return notes_check(dir, config, error, error_size);
}

enum status datadir_open(struct datadir **opened, const struct config *config, char *error,
                         size_t error_size)
{
    assert(config->data[0] != '\0');
    assert(error_size > 0);
    int fd = open(config->data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        bool absent = errno == ENOENT || errno == ENOTDIR;
        return fail(absent ? STATUS_FOREIGN : STATUS_IO, error, error_size, "%s: %s%s",
                    config->data, strerror(errno),
                    absent ? ": is the disk mounted? If the data is lost, run payledgerd join. "
                             "Only for a cluster that has never run: payledgerd format"
                           : "");
    }
    struct datadir *dir = calloc(1, sizeof(*dir));
    if (dir == NULL) {
        (void)close(fd);
        return fail(STATUS_NO_MEMORY, error, error_size, "out of memory");
    }
    dir->fd = fd;
    dir->lock_fd = -1;
    memcpy(dir->path, config->data, sizeof(dir->path));
    (void)snprintf(dir->raft_path, sizeof(dir->raft_path), "%s/raft", config->data);
    (void)snprintf(dir->ledger_path, sizeof(dir->ledger_path), "%s/ledger", config->data);
    enum status status = datadir_check(dir, config, error, error_size);
    if (status != STATUS_OK) {
        datadir_close(dir);
        return status;
    }
    *opened = dir;
    return STATUS_OK;
}

enum status datadir_look(const struct config *config, enum identity_place *place, char *error,
                         size_t error_size)
{
    const int fd = open(config->data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return fail(STATUS_IO, error, error_size, "%s: %s", config->data, strerror(errno));
    }
    struct identity identity;
    const enum status status = identity_check(fd, config, &identity, error, error_size);
    if (status == STATUS_OK) {
        *place = identity_look(fd, &identity);
    }
    (void)close(fd);
    return status;
}

enum exit_status datadir_exit(enum status status)
{
    return status == STATUS_IO || status == STATUS_FULL || status == STATUS_MAP_FULL ? EXIT_DISK
           : status == STATUS_NEWER                                                  ? EXIT_NEWER
           : status == STATUS_AGAIN                                                  ? EXIT_AGAIN
                                                                                     : EXIT_DATA;
}

void datadir_close(struct datadir *dir)
{
    if (dir == NULL) {
        return;
    }
    if (dir->lock_fd >= 0) {
        (void)close(dir->lock_fd);
    }
    (void)close(dir->fd);
    free(dir);
}

const struct consensus_identity *datadir_identity(const struct datadir *dir)
{
    return &dir->identity.self;
}

enum identity_place datadir_place(const struct datadir *dir)
{
    return identity_look(dir->fd, &dir->identity);
}

enum status datadir_vouch(struct datadir *dir)
{
    const enum status status = identity_write(dir->fd, &dir->identity);
    return status == STATUS_OK ? identity_read(dir->fd, &dir->identity) : status;
}

const char *datadir_raft_path(const struct datadir *dir)
{
    return dir->raft_path;
}

const char *datadir_ledger_path(const struct datadir *dir)
{
    return dir->ledger_path;
}

const char *datadir_path(const struct datadir *dir)
{
    return dir->path;
}

/* ---- notes -------------------------------------------------------------------------------- */

enum status datadir_peers_write(struct datadir *dir, const uint64_t *raft_ids, uint32_t count)
{
    struct buffer bytes;
    buffer_init(&bytes, NOTE_BYTES_MAX);
    write_u32(&bytes, count);
    for (uint32_t i = 0; i < count; i++) {
        write_u64(&bytes, raft_ids[i]);
    }
    enum status status = STATUS_NO_MEMORY;
    if (!bytes.failed) {
        status = note_write(dir->fd, &note_peers, bytes.data, bytes.size);
    }
    buffer_deinit(&bytes);
    return status;
}

enum status datadir_peers_read(const struct datadir *dir, uint64_t raft_ids[NODES_MAX],
                               uint32_t *count)
{
    struct buffer bytes;
    buffer_init(&bytes, NOTE_BYTES_MAX);
    enum status status = note_read(dir->fd, &note_peers, &bytes);
    *count = 0;
    if (status == STATUS_OK) {
        struct reader reader = reader_of(bytes.data, bytes.size);
        const uint32_t found = read_u32(&reader);
        if (found > NODES_MAX || reader_left(&reader) != 8 * (size_t)found) {
            status = STATUS_CORRUPT;
        }
        for (uint32_t i = 0; i < found && status == STATUS_OK; i++) {
            raft_ids[i] = read_u64(&reader);
            *count = i + 1;
        }
    }
    buffer_deinit(&bytes);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

enum status datadir_needs_state_write(struct datadir *dir,
                                      const struct consensus_manifest *manifest)
{
    uint8_t payload[NEEDS_STATE_BYTES];
    put_u64(payload, manifest->index);
    put_u64(payload + 8, manifest->term);
    put_u64(payload + 16, manifest->seq);
    memcpy(payload + 24, manifest->digest.bytes, DIGEST_BYTES);
    return note_write(dir->fd, &note_needs_state, payload, sizeof(payload));
}

enum status datadir_needs_state_read(const struct datadir *dir, struct consensus_manifest *manifest)
{
    struct buffer bytes;
    buffer_init(&bytes, NOTE_BYTES_MAX);
    enum status status = note_read(dir->fd, &note_needs_state, &bytes);
    if (status == STATUS_OK && bytes.size != NEEDS_STATE_BYTES) {
        status = STATUS_CORRUPT;
    }
    if (status == STATUS_OK) {
        manifest->index = get_u64(bytes.data);
        manifest->term = get_u64(bytes.data + 8);
        manifest->seq = get_u64(bytes.data + 16);
        memcpy(manifest->digest.bytes, bytes.data + 24, DIGEST_BYTES);
    }
    buffer_deinit(&bytes);
    return status;
}

enum status datadir_needs_state_clear(struct datadir *dir)
{
    return note_remove(dir->fd, &note_needs_state);
}

static enum status index_write(struct datadir *dir, const struct note_kind *kind, uint64_t index)
{
    uint8_t payload[8];
    put_u64(payload, index);
    return note_write(dir->fd, kind, payload, sizeof(payload));
}

/* 0 where there is no such note. */
static enum status index_read(int dir_fd, const struct note_kind *kind, uint64_t *index)
{
    struct buffer bytes;
    buffer_init(&bytes, NOTE_BYTES_MAX);
    enum status status = note_read(dir_fd, kind, &bytes);
    if (status == STATUS_OK && bytes.size != 8) {
        status = STATUS_CORRUPT;
    }
    if (status == STATUS_OK) {
        *index = get_u64(bytes.data);
    } else if (status == STATUS_NOT_FOUND) {
        *index = 0;
        status = STATUS_OK;
    }
    buffer_deinit(&bytes);
    return status;
}

enum status datadir_copy_index_write(struct datadir *dir, uint64_t index)
{
    return index_write(dir, &note_copy_index, index);
}

enum status datadir_copy_index_read(const struct datadir *dir, uint64_t *index)
{
    return index_read(dir->fd, &note_copy_index, index);
}

uint64_t datadir_copy_index_peek(const char *path)
{
    uint64_t index = UINT64_MAX;
    const int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd >= 0) {
        (void)index_read(fd, &note_copy_index, &index);
        (void)close(fd);
    }
    return index;
}

enum status datadir_log_index_write(struct datadir *dir, uint64_t index)
{
    return index_write(dir, &note_log_index, index);
}

enum status datadir_log_index_read(const struct datadir *dir, uint64_t *index)
{
    return index_read(dir->fd, &note_log_index, index);
}

enum status datadir_log_due(const char *path, uint64_t ledger_index, uint64_t *index)
{
    const int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return STATUS_IO;
    }
    uint64_t copied = 0;
    uint64_t had = 0;
    enum status status = index_read(fd, &note_copy_index, &copied);
    status = status == STATUS_OK ? index_read(fd, &note_log_index, &had) : status;
    (void)close(fd);
    if (status == STATUS_OK) {
        *index = ledger_index > copied && ledger_index > had ? ledger_index : had;
    }
    return status;
}

static enum status end_write(struct datadir *dir, const struct note_kind *kind,
                             const struct consensus_end *end)
{
    uint8_t payload[16];
    put_u64(payload, end->term);
    put_u64(payload + 8, end->index);
    return note_write(dir->fd, kind, payload, sizeof(payload));
}

static enum status end_read(int dir_fd, const struct note_kind *kind, struct consensus_end *end)
{
    struct buffer bytes;
    buffer_init(&bytes, NOTE_BYTES_MAX);
    enum status status = note_read(dir_fd, kind, &bytes);
    if (status == STATUS_OK && bytes.size != 16) {
        status = STATUS_CORRUPT;
    }
    if (status == STATUS_OK) {
        *end = (struct consensus_end){get_u64(bytes.data), get_u64(bytes.data + 8)};
    }
    buffer_deinit(&bytes);
    return status;
}

enum status datadir_log_cut_write(struct datadir *dir, const struct consensus_end *end)
{
    return end_write(dir, &note_log_cut, end);
}

enum status datadir_log_cut_read(const struct datadir *dir, struct consensus_end *end)
{
    const enum status status = end_read(dir->fd, &note_log_cut, end);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

struct consensus_end datadir_log_cut_peek(const char *path)
{
    struct consensus_end end = {0};
    const int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd >= 0) {
        (void)end_read(fd, &note_log_cut, &end);
        (void)close(fd);
    }
    return end;
}

bool datadir_is_marked(const struct datadir *dir)
{
    return faccessat(dir->fd, DATADIR_DAMAGED, F_OK, 0) == 0;
}

uint64_t datadir_mark_index(const struct datadir *dir)
{
    uint8_t bytes[DATADIR_MARK_BYTES] = {0};
    const int fd = openat(dir->fd, DATADIR_DAMAGED, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0) {
        return 0;
    }
    const ssize_t size = read(fd, bytes, sizeof(bytes));
    (void)close(fd);
    const uint64_t index = get_u64(bytes);
    return size == (ssize_t)sizeof(bytes) && get_u64(bytes + 8) == ~index ? index : 0;
}

enum status datadir_mark_clear(struct datadir *dir)
{
    if (unlinkat(dir->fd, DATADIR_DAMAGED, 0) != 0 && errno != ENOENT) {
        return STATUS_IO;
    }
    return fsync(dir->fd) == 0 ? STATUS_OK : STATUS_IO;
}

int datadir_fd(const struct datadir *dir)
{
    return dir->fd;
}

/* ---- a new life --------------------------------------------------------------------------- */

/* Frees the name raft.old by renaming it to raft.old.1, that to raft.old.2, and so on. */
static bool old_logs_rotate(const char *old)
{
    if (rmdir(old) == 0 || errno == ENOENT) {
        return true; /* an empty one is from an interrupted attempt */
    }
    char names[KEPT_LOGS_MAX][PATH_BYTES_MAX + 32];
    uint32_t last = 0;
    (void)snprintf(names[0], sizeof(names[0]), "%s", old);
    while (last + 1 < KEPT_LOGS_MAX && access(names[last], F_OK) == 0) {
        last++;
        (void)snprintf(names[last], sizeof(names[last]), "%s.%u", old, last);
    }
    directory_remove(names[last]);
    while (last > 0 && rename(names[last - 1], names[last]) == 0) {
        last--;
    }
    return last == 0;
}

/* In one step: a directory without raft/ is refused. */
static enum status log_set_aside(const struct datadir *dir)
{
    const enum status found = directory_empty(dir->raft_path);
    if (found != STATUS_EXISTS) {
        return found;
    }
    char old[sizeof(dir->raft_path) + 8];
    (void)snprintf(old, sizeof(old), "%s.old", dir->raft_path);
    const bool moved = old_logs_rotate(old) && mkdir(old, 0700) == 0 &&
                       directory_exchange(dir->path, old, dir->raft_path);
    return moved ? STATUS_OK : STATUS_IO;
}

enum status datadir_new_life(struct datadir *dir, uint64_t ledger_index)
{
    struct identity identity = dir->identity;
    identity_new_life(&identity);
    enum status status = datadir_doubt_write(dir);
    status = status == STATUS_OK ? log_set_aside(dir) : status;
    status = status == STATUS_OK ? datadir_copy_index_write(dir, ledger_index) : status;
    status = status == STATUS_OK ? note_remove(dir->fd, &note_log_index) : status;
    status = status == STATUS_OK ? note_remove(dir->fd, &note_log_cut) : status;
    status = status == STATUS_OK ? change_marker_remove(dir->fd) : status;
    status = status == STATUS_OK ? identity_write(dir->fd, &identity) : status;
    return status == STATUS_OK ? datadir_doubt_remove(dir) : status;
}
