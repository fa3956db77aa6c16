/*
 * Writes and reads raft's directory without peers or timers. A new log begins with the cluster's
 * members, the same on every node: as its first entry, or in a snapshot.
 */
#include "consensus/raft/offline.h"

#include "base/check.h"
#include "consensus/log/loaded.h"
#include "consensus/log/segment.h"
#include "consensus/raft/internal.h"

#include <errno.h>
#include <fcntl.h>
#include <raft.h>
#include <raft/uv.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* raft_uv wants a transport even to write a file. */
static int format_transport_init(struct raft_uv_transport *transport, raft_id id,
                                 const char *address)
{
    (void)transport;
    (void)id;
    (void)address;
    return 0;
}

static void format_transport_close(struct raft_uv_transport *transport,
                                   raft_uv_transport_close_cb done)
{
    done(transport);
}

static enum status format_make_dir(const char *dir, char *error, size_t error_size)
{
    if (mkdir(dir, 0700) != 0 && errno != EEXIST) {
        (void)snprintf(error, error_size, "cannot create %s: %s", dir, strerror(errno));
        return STATUS_IO;
    }
    /* The entry in its parent must survive a power cut, too. */
    char parent[PATH_BYTES_MAX + 4];
    int size = snprintf(parent, sizeof parent, "%s/..", dir);
    if (size < 0 || (size_t)size >= sizeof parent) {
        (void)snprintf(error, error_size, "the path %s is too long", dir);
        return STATUS_LIMIT;
    }
    int file = open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (file < 0 || fsync(file) != 0) {
        (void)snprintf(error, error_size, "cannot flush %s: %s", parent, strerror(errno));
        if (file >= 0) {
            close(file);
        }
        return STATUS_IO;
    }
    close(file);
    return STATUS_OK;
}

static int format_configuration(const struct consensus_peer *peers, uint32_t peers_count,
                                struct raft_configuration *configuration)
{
    raft_configuration_init(configuration);
    for (uint32_t i = 0; i < peers_count; i++) {
        /* The address is a mere name: the transport looks the node up by its id. */
        char address[RAFT_ADDRESS_BYTES];
        consensus_address(peers[i].id, address);
        int failure = raft_configuration_add(configuration, peers[i].id, address, RAFT_VOTER);
        if (failure != 0) {
            return failure;
        }
    }
    return 0;
}

static void format_ignore_trace(struct raft_tracer *tracer, int type, const void *info)
{
    (void)tracer;
    (void)type;
    (void)info;
}

struct offline {
    uv_loop_t loop;
    struct raft_uv_transport transport;
    struct raft_tracer tracer;
    struct raft_io io;
    struct raft_fsm machine;
    struct raft raft;
};

/* Returns an error of raft's, or 0. */
typedef int (*offline_work)(struct offline *offline, void *data);

static int offline_enter(struct offline *offline, const char *dir, offline_work work, void *data)
{
    int failure = raft_uv_init(&offline->io, &offline->loop, dir, &offline->transport);
    if (failure != 0) {
        return failure;
    }
    raft_uv_set_tracer(&offline->io, &offline->tracer);
    raft_uv_set_auto_recovery(&offline->io, false);
    /* No file says whose log it is: any id serves. */
    failure = raft_init(&offline->raft, &offline->io, &offline->machine, 1, "1");
    if (failure == 0) {
        offline->raft.tracer = &offline->tracer;
        failure = work(offline, data);
        raft_close(&offline->raft, NULL);
        (void)uv_run(&offline->loop, UV_RUN_DEFAULT);
    }
    raft_uv_close(&offline->io);
    return failure;
}

static enum status offline_run(const char *dir, offline_work work, void *data, char *error,
                               size_t error_size)
{
    struct offline *offline = calloc(1, sizeof *offline);
    if (offline == NULL || uv_loop_init(&offline->loop) != 0) {
        free(offline);
        (void)snprintf(error, error_size, "out of memory");
        return STATUS_NO_MEMORY;
    }
    offline->transport.version = 1;
    offline->transport.init = format_transport_init;
    offline->transport.close = format_transport_close;
    offline->tracer.version = 2;
    offline->tracer.emit = format_ignore_trace;
    offline->machine.version = 2;
    const int failure = offline_enter(offline, dir, work, data);
    if (failure != 0) {
        (void)snprintf(error, error_size, "Raft log in %s: %s", dir,
                       failure == RAFT_CANTBOOTSTRAP   ? "the directory already contains a log"
                       : offline->io.errmsg[0] != '\0' ? offline->io.errmsg
                                                       : raft_strerror(failure));
    }
    int open = uv_loop_close(&offline->loop);
    assert(open == 0);
    free(offline);
    if (failure == 0) {
        return STATUS_OK;
    }
    return failure == RAFT_CANTBOOTSTRAP ? STATUS_EXISTS : consensus_status(failure);
}

/* ---- a new log ------------------------------------------------------------------------------ */

struct beginning {
    const struct consensus_peer *peers;
    uint32_t peers_count;
    const struct consensus_manifest *state; /* NULL: there is none yet */
    bool written;
    int failure;
};

static void snapshot_written(struct raft_io_snapshot_put *request, int failure)
{
    struct beginning *beginning = request->data;
    beginning->written = true;
    beginning->failure = failure;
}

/* The files of a follower that was given a snapshot, and no entry since. */
static int snapshot_write(struct offline *offline, struct beginning *beginning,
                          const struct raft_configuration *members)
{
    uint8_t bytes[MANIFEST_BYTES];
    manifest_encode(beginning->state, bytes);
    struct raft_buffer buffer = {.base = bytes, .len = sizeof(bytes)};
    const struct raft_snapshot snapshot = {.index = beginning->state->index,
                                           .term = beginning->state->term,
                                           .configuration = *members,
                                           .configuration_index = LOG_FORMATTED_INDEX,
                                           .bufs = &buffer,
                                           .n_bufs = 1};
    struct raft_io_snapshot_put request = {.data = beginning};
    struct raft_io *io = &offline->io;
    int failure = io->set_term(io, snapshot.term + 1); /* a node alone leads without an election */
    if (failure == 0) {
        failure = io->snapshot_put(io, 0, &request, &snapshot, snapshot_written);
    }
    while (failure == 0 && !beginning->written) {
        (void)uv_run(&offline->loop, UV_RUN_ONCE);
    }
    return failure != 0 ? failure : beginning->failure;
}

static int log_begin(struct offline *offline, void *data)
{
    struct beginning *beginning = data;
    assert(beginning->peers_count >= 1 && beginning->peers_count <= NODES_MAX);
    struct raft_configuration members;
    int failure = format_configuration(beginning->peers, beginning->peers_count, &members);
    if (failure == 0) {
        failure = beginning->state == NULL ? raft_bootstrap(&offline->raft, &members)
                                           : snapshot_write(offline, beginning, &members);
    }
    raft_configuration_close(&members);
    return failure;
}

enum status consensus_format(const char *dir, const struct consensus_identity *identity,
                             const struct consensus_peer *peers, uint32_t peers_count, char *error,
                             size_t error_size)
{
    assert(identity->raft_id != 0);
    struct beginning beginning = {.peers = peers, .peers_count = peers_count};
    const enum status status = format_make_dir(dir, error, error_size);
    return status == STATUS_OK ? offline_run(dir, log_begin, &beginning, error, error_size)
                               : status;
}

enum status consensus_format_behind(const char *dir, const struct consensus_manifest *state,
                                    const struct consensus_peer *peers, uint32_t peers_count,
                                    char *error, size_t error_size)
{
    assert(state->index == LOG_RESTORED_INDEX && state->term > 0);
    struct beginning beginning = {.peers = peers, .peers_count = peers_count, .state = state};
    return offline_run(dir, log_begin, &beginning, error, error_size);
}

/* ---- a log that is there -------------------------------------------------------------------- */

static bool has_peers(const struct loaded *loaded)
{
    for (size_t i = loaded->count; i-- > 0;) {
        if (loaded->entries[i].type == RAFT_CHANGE) {
            struct raft_configuration members;
            if (raft_configuration_decode(&loaded->entries[i].buf, &members) != 0) {
                return true;
            }
            const bool has_several = members.n > 1;
            raft_configuration_close(&members);
            return has_several;
        }
    }
    return loaded->snapshot != NULL && loaded->snapshot->configuration.n > 1;
}

static int log_read(struct offline *offline, void *data)
{
    struct log_reading *reading = data;
    struct raft_io *io = &offline->io;
    struct loaded loaded = {0};
    raft_id vote = 0;
    int failure = io->load(io, &loaded.term, &vote, &loaded.snapshot, &loaded.start,
                           &loaded.entries, &loaded.count);
    if (failure != 0) {
        return failure;
    }
    loaded.term = UINT64_MAX; /* nobody votes with this log: its entries count without the term */
    failure = loaded_take(&loaded, &reading->end, io->errmsg, sizeof(io->errmsg));
    assert(failure == 0);
    reading->has_peers = has_peers(&loaded);
    for (size_t i = 0; i < loaded.count && reading->on_entry != NULL; i++) {
        const struct raft_entry *entry = &loaded.entries[i];
        const struct text bytes = {entry->buf.base,
                                   entry->type == RAFT_COMMAND ? entry->buf.len : 0};
        reading->on_entry(reading->data, (struct consensus_end){entry->term, loaded.start + i},
                          bytes);
    }
    loaded_free(loaded.snapshot, loaded.entries, loaded.count);
    return 0;
}

enum status consensus_log_read(const char *dir, struct log_reading *reading, char *error,
                               size_t error_size)
{
    enum status status = segments_prepare(dir, error, error_size);
    if (status == STATUS_OK) {
        status = offline_run(dir, log_read, reading, error, error_size);
    }
    return status == STATUS_IO && (loaded_says_cut(error) || loaded_cut_short(dir)) ? STATUS_CORRUPT
                                                                                    : status;
}

static int probe_done(struct offline *offline, void *data)
{
    (void)offline;
    (void)data;
    return 0; /* raft_init has probed */
}

enum status consensus_probe(const char *dir, char *error, size_t error_size)
{
    return offline_run(dir, probe_done, NULL, error, error_size);
}
