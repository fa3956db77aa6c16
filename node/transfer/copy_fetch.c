/*
 * The fetching side of a state copy. It runs at start, before raft: this node neither votes nor
 * acknowledges anything until its ledger is whole again.
 *
 * Peers are asked in turn until one has reached the wanted index. The bytes go to ledger.new/, are
 * judged (copy_judge.c), and only then exchanged with ledger/ in one rename. A copy that breaks off
 * is begun anew; what is there already stays untouched until the exchange. Writing waits for the
 * disk in this loop, which has nothing else to do: TCP slows the other side down.
 *
 * Where nobody gives a state, all may wait for one. A node that gave its ledger up for its damage
 * then checks it as it would a copy: a crash, or a flipped bit in memory, may have left it whole.
 * Only if that check fails does it accept a copy that is older than its own ledger.
 *
 * Where the disk is full the rest of the copy is only counted: then it is known how much room is
 * missing, and no peer is asked again before there is as much.
 */
#include "node/transfer/transfer.h"

#include "base/system/log.h"
#include "node/state/copy_form.h"
#include "node/transfer/copy_file.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

static const char *const PART = "fetch";

enum fetch_state {
    FETCH_IDLE,
    FETCH_CONNECTING,
    FETCH_VERDICT,
    FETCH_CHUNK_SIZE,
    FETCH_CHUNK,
    FETCH_TRAILER,
    FETCH_DONE
};

struct fetch {
    struct node *node;
    const struct consensus_options *options;
    uint64_t wanted_index;
    uint64_t wanted_term;
    enum fetch_state state;
    uint32_t next_peer; /* index into node->peers */
    uint32_t peer;
    uint32_t tries;
    uint32_t slow; /* a bit for each peer, by its index: it was left once since it is slow */
    struct stream *stream;
    uint8_t head[COPY_TRAILER_BYTES]; /* verdict, size or trailer, as far as it has come */
    size_t head_size;
    size_t chunk_left;
    struct copy_file *copy; /* NULL: none is open, or there is no room for it */
    uint64_t came_bytes;
    uint64_t paced_bytes;  /* as many had come */
    uint64_t paced_at_ms;  /* then */
    uint64_t needed_bytes; /* so much room a copy takes that did not fit; 0: it is not known */
    bool needs_map;        /* map_mb is too small, and only a restart changes it */
    uint64_t heard_at_ms;
    uint64_t retry_at_ms;
    uint64_t given_at_ms; /* until then somebody gave it; or the start */
    bool own_looked;      /* at the own ledger: it is damaged */
    char dir[PATH_BYTES_MAX + 16];
    char file[PATH_BYTES_MAX + 32];
};

/* The next peer is asked after a pause, or at once. */
static void fetch_give_up(struct fetch *fetch, uint32_t pause_ms)
{
    fetch->state = FETCH_IDLE;
    fetch->retry_at_ms = clock_monotonic_ms(fetch->node->clock) + pause_ms;
    if (fetch->stream != NULL) {
        stream_close(fetch->stream, STATUS_PROTOCOL, 0);
    }
}

static void fetch_fail(struct fetch *fetch, const char *why)
{
    if (fetch->state != FETCH_DONE) {
        log_warn(PART, "state transfer from node %u: %s", fetch->peer, why);
        if (fetch->state >= FETCH_CHUNK_SIZE) {
            fetch->given_at_ms = clock_monotonic_ms(fetch->node->clock);
        }
        fetch_give_up(fetch, COPY_RETRY_MS);
    }
}

/* ---- the file ------------------------------------------------------------------------------ */

static void fetch_remove(struct fetch *fetch)
{
    copy_file_close(fetch->copy);
    fetch->copy = NULL;
    copy_left_remove(fetch->node);
}

/* Returns only where the disk is full: without the file. */
static void disk_failed(struct fetch *fetch)
{
    if (errno != ENOSPC) {
        fail_stop(EXIT_DISK, PART, "%s: %s", fetch->file, strerror(errno));
    }
    fetch_remove(fetch);
}

static void fetch_file_open(struct fetch *fetch)
{
    fetch_remove(fetch);
    fetch->came_bytes = 0;
    fetch->paced_bytes = 0;
    fetch->paced_at_ms = clock_monotonic_ms(fetch->node->clock);
    if (mkdir(fetch->dir, 0700) != 0 || copy_file_open(&fetch->copy, fetch->file) != STATUS_OK) {
        disk_failed(fetch);
    }
}

/* Is there room for a copy, as far as that is known? */
static bool fetch_has_room(const struct fetch *fetch, uint64_t *free_bytes)
{
    struct statvfs disk;
    if (statvfs(datadir_path(fetch->node->dir), &disk) != 0) {
        return true; /* the next write says what is wrong */
    }
    *free_bytes = (uint64_t)disk.f_bavail * disk.f_frsize;
    return *free_bytes >= fetch->needed_bytes;
}

/* ---- the stream ---------------------------------------------------------------------------- */

static void fetch_verdict(struct fetch *fetch)
{
    if (fetch->head[0] == COPY_LEADS) {
        log_info(PART, "node %u is the leader: trying the followers first for the state transfer",
                 fetch->peer);
        fetch_give_up(fetch, 0);
        return;
    }
    if (fetch->head[0] != COPY_FOLLOWS) {
        fetch_fail(fetch, "that node has not reached the required index");
        return;
    }
    log_info(PART, "starting a state transfer from node %u", fetch->peer);
    fetch_file_open(fetch);
    fetch->state = FETCH_CHUNK_SIZE;
}

static void fetch_chunk_size(struct fetch *fetch)
{
    const uint32_t size = get_u32(fetch->head);
    if (size > COPY_CHUNK_BYTES_MAX) {
        fetch_fail(fetch, "a chunk is too long");
        return;
    }
    fetch->chunk_left = size;
    fetch->state = size > 0 ? FETCH_CHUNK : FETCH_TRAILER;
}

static void fetch_chunk(struct fetch *fetch, struct reader *from)
{
    const size_t left = reader_left(from);
    const size_t size = left < fetch->chunk_left ? left : fetch->chunk_left;
    const uint8_t *bytes = read_bytes(from, size);
    fetch->came_bytes += size;
    if (fetch->copy != NULL && copy_file_write(fetch->copy, bytes, size) != STATUS_OK) {
        disk_failed(fetch);
    }
    fetch->chunk_left -= size;
    if (fetch->chunk_left == 0) {
        fetch->state = FETCH_CHUNK_SIZE;
    }
}

/* All has come, and it did not fit, or its conversion to this version's store format did not. */
static void fetch_no_room(struct fetch *fetch, bool converts)
{
    uint64_t free_bytes = 0;
    const uint64_t bytes = fetch->came_bytes * (converts ? 2 : 1);
    fetch_remove(fetch);
    /* The file system needs some to know where the bytes are. */
    fetch->needed_bytes = bytes + bytes / 64 + 1024 * 1024;
    const bool has_room = fetch_has_room(fetch, &free_bytes);
    if (has_room && converts) {
        /* The converted ledger is larger than the copy, by an unknown amount. */
        fetch->needed_bytes = free_bytes + fetch->came_bytes / 2 + 1024 * 1024;
    } else if (has_room) {
        fail_stop(EXIT_DISK, PART, "%s: no space left, although %llu MB are free", fetch->file,
                  (unsigned long long)(free_bytes / 1000000));
    }
    log_error(PART,
              "not enough disk space for the state transfer: it needs %llu MB, and %s has %llu. "
              "Free disk space; this node keeps retrying",
              (unsigned long long)(fetch->needed_bytes / 1000000 + 1),
              datadir_path(fetch->node->dir), (unsigned long long)(free_bytes / 1000000));
    fetch_give_up(fetch, COPY_RETRY_MS);
}

static void fetch_trailer(struct fetch *fetch)
{
    struct digest digest;
    uint64_t bytes = 0;
    if (fetch->copy != NULL && copy_file_end(fetch->copy, &bytes, &digest) != STATUS_OK) {
        disk_failed(fetch);
    }
    if (fetch->copy == NULL) {
        fetch_no_room(fetch, false);
        return;
    }
    if (get_u64(fetch->head) != bytes || memcmp(fetch->head + 8, digest.bytes, DIGEST_BYTES) != 0) {
        fetch_fail(fetch, "the transferred ledger has a wrong checksum");
        return;
    }
    log_info(PART, "state transfer received, verifying it: bytes=%llu", (unsigned long long)bytes);
    fetch->state = FETCH_DONE;
    /* It stays open, and its end unread, until the copy is checked: the peer keeps the log as long.
     */
    stream_pause(fetch->stream);
}

/* Gathers a head of so many bytes; true once it is whole. */
static bool fetch_gather(struct fetch *fetch, struct reader *from, size_t wanted)
{
    assert(wanted <= sizeof(fetch->head) && fetch->head_size < wanted);
    const size_t missing = wanted - fetch->head_size;
    const size_t left = reader_left(from);
    const size_t size = left < missing ? left : missing;
    memcpy(fetch->head + fetch->head_size, read_bytes(from, size), size);
    fetch->head_size += size;
    if (fetch->head_size < wanted) {
        return false;
    }
    fetch->head_size = 0;
    return true;
}

static void fetch_on_data(struct stream *stream, void *data, const uint8_t *bytes, size_t size)
{
    (void)stream;
    struct fetch *fetch = data;
    struct reader from = reader_of(bytes, size);
    while (reader_left(&from) > 0 && fetch->state != FETCH_IDLE && fetch->state != FETCH_DONE) {
        if (fetch->state == FETCH_CHUNK) {
            fetch_chunk(fetch, &from);
        } else if (fetch->state == FETCH_CHUNK_SIZE) {
            if (fetch_gather(fetch, &from, 4)) {
                fetch_chunk_size(fetch);
            }
        } else if (fetch->state == FETCH_TRAILER) {
            if (fetch_gather(fetch, &from, COPY_TRAILER_BYTES)) {
                fetch_trailer(fetch);
            }
        } else if (fetch_gather(fetch, &from, 1)) {
            fetch_verdict(fetch);
        }
    }
    /* After the writing, which may have waited for the disk. */
    fetch->heard_at_ms = clock_monotonic_ms(fetch->node->clock);
}

static void fetch_on_close(struct stream *stream, void *data, enum status status)
{
    (void)stream;
    struct fetch *fetch = data;
    fetch->stream = NULL;
    if (fetch->state != FETCH_IDLE) {
        fetch_fail(fetch, status_text(status));
    }
}

/* Each peer is asked once whether it can give the state without leading; then anyone may. */
static uint32_t fetch_magic(const struct fetch *fetch)
{
    return fetch->tries < fetch->options->peers_count ? COPY_MAGIC_FOLLOWER : COPY_MAGIC;
}

static void fetch_on_open(void *data, struct stream *stream, enum status status)
{
    static const struct stream_callbacks callbacks = {.on_data = fetch_on_data,
                                                      .on_close = fetch_on_close};
    struct fetch *fetch = data;
    if (status != STATUS_OK) {
        fetch_fail(fetch, status_text(status));
        return;
    }
    fetch->stream = stream;
    stream_set_callbacks(stream, &callbacks, fetch);
    fetch->head_size = 0;
    uint8_t ask[COPY_ASK_BYTES];
    put_u32(ask, fetch_magic(fetch));
    put_u64(ask + 4, fetch->wanted_index);
    put_u64(ask + 12, fetch->wanted_term);
    put_u32(ask + 20, ledger_store_format());
    fetch->state = FETCH_VERDICT;
    fetch->heard_at_ms = clock_monotonic_ms(fetch->node->clock);
    if (stream_write(stream, ask, sizeof(ask)) != STATUS_OK) {
        fetch_fail(fetch, "cannot send the request");
    }
}

/* False: all have given a state that was refused, and rest. */
static bool fetch_next_peer(struct fetch *fetch, uint64_t now_ms)
{
    struct node *node = fetch->node;
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[fetch->next_peer];
        fetch->next_peer = (fetch->next_peer + 1) % node->peers_count;
        if (now_ms >= peer->rests_until_ms) {
            fetch->peer = peer->id;
            return true;
        }
    }
    return false;
}

static void fetch_try(struct fetch *fetch, uint64_t now_ms)
{
    const struct consensus_options *options = fetch->options;
    if (!fetch_next_peer(fetch, now_ms)) {
        return;
    }
    fetch->tries++;
    fetch->state = FETCH_CONNECTING;
    fetch->heard_at_ms = now_ms;
    enum status status = consensus_copy_connect(options, fetch->peer, fetch_on_open, fetch);
    if (status != STATUS_OK) {
        fetch_fail(fetch, status_text(status));
    }
}

/* ---- the whole of it ----------------------------------------------------------------------- */

/* A little now and then is no stall, and would hold this node up for days. */
static void fetch_pace(struct fetch *fetch, uint64_t now_ms)
{
    if (now_ms - fetch->paced_at_ms < COPY_STALL_MS) {
        return;
    }
    const uint64_t bytes = fetch->came_bytes - fetch->paced_bytes;
    struct peer_state *peer = node_peer(fetch->node, fetch->peer);
    const uint32_t giver = 1U << (peer - fetch->node->peers);
    fetch->paced_at_ms = now_ms;
    fetch->paced_bytes = fetch->came_bytes;
    if (bytes < COPY_STALL_BYTES && (fetch->slow & giver) == 0) {
        fetch->slow |= giver;
        peer->rests_until_ms = now_ms + COPY_SLOW_REST_MS;
        fetch_fail(fetch, "too slow: trying the other nodes");
    }
}

/* For /readyz. The sender does not say how large the copy is. */
static void fetch_show(const struct fetch *fetch)
{
    struct client_port *port = &fetch->node->port;
    uint64_t free_bytes = 0;
    if (fetch->state >= FETCH_CHUNK_SIZE) {
        client_port_waits(port, "copying the ledger from node %u: %llu bytes received", fetch->peer,
                          (unsigned long long)fetch->came_bytes);
    } else if (fetch->needs_map) {
        client_port_waits(port, "cannot copy the ledger: raise map_mb and restart this node");
    } else if (fetch->needed_bytes != 0 && !fetch_has_room(fetch, &free_bytes)) {
        client_port_waits(port,
                          "waiting for disk space to copy the ledger: %llu MB needed, %llu MB free",
                          (unsigned long long)(fetch->needed_bytes / 1000000) + 1,
                          (unsigned long long)(free_bytes / 1000000));
    } else {
        client_port_waits(port, "waiting for a peer to copy the ledger from: %u attempts so far",
                          fetch->tries);
    }
}

static void fetch_round(struct fetch *fetch)
{
    uint64_t now_ms = clock_monotonic_ms(fetch->node->clock);
    bool busy = fetch->state != FETCH_IDLE && fetch->state != FETCH_DONE;
    if (busy && now_ms - fetch->heard_at_ms > COPY_STALL_MS) {
        fetch_fail(fetch, "timed out waiting for data");
    } else if (busy && fetch->state >= FETCH_CHUNK_SIZE) {
        fetch_pace(fetch, now_ms);
    }
    uint64_t free_bytes = 0;
    if (fetch->state == FETCH_IDLE && fetch->stream == NULL && now_ms >= fetch->retry_at_ms) {
        fetch->retry_at_ms = now_ms + COPY_RETRY_MS;
        if (!fetch->needs_map && fetch_has_room(fetch, &free_bytes)) {
            fetch_try(fetch, now_ms);
        }
    }
    fetch_show(fetch);
    (void)uv_run(&fetch->node->loop, UV_RUN_ONCE);
}

/* All has come: may it take the ledger's place? Else its giver rests. */
static bool fetch_judge(struct fetch *fetch, const struct position *own, uint64_t *index)
{
    struct node *node = fetch->node;
    const struct copy_come copy = {.options = fetch->options,
                                   .dir = fetch->dir,
                                   .giver = fetch->peer,
                                   .wanted_index = fetch->wanted_index,
                                   .own = own};
    client_port_waits(&node->port, "copying the ledger from node %u: checking all %llu bytes",
                      fetch->peer, (unsigned long long)fetch->came_bytes);
    const enum status status = copy_judge(node, &copy, index);
    if (status == STATUS_FULL) {
        fetch_no_room(fetch, true);
    } else if (status == STATUS_MAP_FULL) {
        fetch_remove(fetch);
        fetch->needs_map = true;
        log_error(PART,
                  "the transferred ledger of %llu MB does not fit into map_mb = %llu when it is "
                  "converted: raise map_mb and restart this node",
                  (unsigned long long)(fetch->came_bytes / 1000000 + 1),
                  (unsigned long long)(node->config->map_bytes >> 20));
    } else if (status != STATUS_OK) {
        node_peer(node, fetch->peer)->rests_until_ms =
            clock_monotonic_ms(node->clock) + COPY_REST_MS;
    }
    fetch_give_up(fetch, COPY_RETRY_MS);
    return status == STATUS_OK;
}

/* Leaves *own alone if the ledger cannot be read. False if trying to read it would crash. */
static bool own_position(struct node *node, struct position *own)
{
    const enum exit_status found = copy_own_opens(node);
    if (found != EXIT_DONE && found != EXIT_DATA && node->stop == STOP_NO) {
        fail_stop(EXIT_DISK, PART, "cannot examine the local ledger before it is replaced");
    }
    if (found == EXIT_DONE) {
        (void)copy_position(node, datadir_ledger_path(node->dir), own);
    }
    return found == EXIT_DONE;
}

/* A state that only lacks room is there. */
static bool fetch_in_vain(const struct fetch *fetch)
{
    return fetch->state == FETCH_IDLE && fetch->needed_bytes == 0 && !fetch->needs_map &&
           clock_monotonic_ms(fetch->node->clock) - fetch->given_at_ms > COPY_OFFER_MS;
}

/* Once: it does not change. */
static bool own_is_whole(struct fetch *fetch)
{
    if (fetch->own_looked || !fetch_in_vain(fetch)) {
        return false;
    }
    fetch->own_looked = true;
    fetch->wanted_index = 0; /* from now on, an older copy is better than none */
    /* A ledger that failed the audit may be intact and yet belong to another history. */
    return !datadir_is_doubted(fetch->node->dir) && copy_own_is_whole(fetch->node);
}

enum status copy_fetch(struct node *node, const struct consensus_options *options,
                       const struct consensus_manifest *manifest, bool offered)
{
    struct fetch fetch = {.node = node,
                          .options = options,
                          .given_at_ms = clock_monotonic_ms(node->clock),
                          .wanted_index = manifest->index,
                          .wanted_term = manifest->term};
    (void)snprintf(fetch.dir, sizeof(fetch.dir), "%s/" COPY_DIR, datadir_path(node->dir));
    (void)snprintf(fetch.file, sizeof(fetch.file), "%s/data.mdb", fetch.dir);
    log_info(PART, "this node needs a state transfer at raft index %llu or later",
             (unsigned long long)manifest->index);
    struct position own = {0};
    const bool readable = own_position(node, &own);
    if (manifest->index == 0) {
        /* A corrupt ledger only says how recent the copy should be, not what it must contain. */
        fetch.wanted_index = own.index;
        own = (struct position){0};
    }
    uint64_t index = 0;
    bool sound = false;
    bool in_vain = false;
    bool own_whole = false;
    while (!sound && !in_vain && !own_whole && node->stop == STOP_NO) {
        fetch_round(&fetch);
        if (fetch.state == FETCH_DONE) {
            sound = fetch_judge(&fetch, &own, &index);
        }
        in_vain = offered && !sound && fetch_in_vain(&fetch);
        own_whole = manifest->index == 0 && !sound && own_is_whole(&fetch);
    }
    copy_file_close(fetch.copy);
    fetch.copy = NULL;
    if (sound) {
        copy_exchange(node, fetch.dir, index, readable);
    } else if (own_whole) {
        fetch_remove(&fetch);
    }
    /* What still closes must not touch this frame any more. */
    while (fetch.stream != NULL || fetch.state == FETCH_CONNECTING) {
        if (fetch.stream != NULL) {
            stream_close(fetch.stream, STATUS_CLOSED, 0);
        }
        (void)uv_run(&node->loop, UV_RUN_ONCE);
    }
    if (in_vain) {
        log_warn(
            PART,
            "no node has the offered state at raft index %llu: continuing with the local ledger",
            (unsigned long long)manifest->index);
        fetch_remove(&fetch);
        return STATUS_NOT_FOUND;
    }
    return sound || own_whole ? STATUS_OK : STATUS_CLOSED;
}
