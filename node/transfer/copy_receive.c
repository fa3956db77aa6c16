/*
 * Receives a copy of LMDB from a peer of an earlier release. An interrupted copy starts over. If
 * the disk fills up, the rest is only counted, so that the node can say how much space is missing.
 */
#include "node/transfer/fetch.h"

#include "base/system/log.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

static const char *const PART = "fetch";

void copy_receive_remove(struct fetch *fetch)
{
    copy_file_close(fetch->copy);
    fetch->copy = NULL;
    download_discard(&fetch->download);
}

/* Returns only where the disk is full: without the file. */
static void disk_failed(struct fetch *fetch)
{
    if (errno != ENOSPC) {
        fail_stop(EXIT_DISK, PART, "%s: %s", fetch->file, strerror(errno));
    }
    copy_receive_remove(fetch);
}

void copy_receive_begin(struct fetch *fetch)
{
    copy_receive_remove(fetch);
    fetch->state = FETCH_CHUNK_SIZE;
    if (mkdir(fetch->dir, 0700) != 0 || copy_file_open(&fetch->copy, fetch->file) != STATUS_OK) {
        disk_failed(fetch);
    }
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

static void fetch_trailer(struct fetch *fetch)
{
    struct digest digest;
    uint64_t bytes = 0;
    if (fetch->copy != NULL && copy_file_end(fetch->copy, &bytes, &digest) != STATUS_OK) {
        disk_failed(fetch);
    }
    if (fetch->copy == NULL) {
        fetch_no_room(fetch, fetch->came_bytes);
        return;
    }
    if (get_u64(fetch->head) != bytes || memcmp(fetch->head + 8, digest.bytes, DIGEST_BYTES) != 0) {
        fetch_fail(fetch, "the transferred ledger has a wrong checksum");
        return;
    }
    fetch_complete(fetch);
}

/* Gathers a head of so many bytes; true once it is whole. */
static bool fetch_gather(struct fetch *fetch, struct reader *from, size_t wanted)
{
    assert(wanted <= sizeof(fetch->head) && fetch->head_size < wanted);
    const size_t missing = wanted - fetch->head_size;
    const size_t left = reader_left(from);
    const size_t size = left < missing ? left : missing;
    const void *bytes = read_bytes(from, size);
    assert(bytes != NULL);
    memcpy(fetch->head + fetch->head_size, bytes, size);
    fetch->head_size += size;
    if (fetch->head_size < wanted) {
        return false;
    }
    fetch->head_size = 0;
    return true;
}

void copy_receive(struct fetch *fetch, struct reader *from)
{
    if (fetch->state == FETCH_CHUNK) {
        fetch_chunk(fetch, from);
    } else if (fetch->state == FETCH_CHUNK_SIZE) {
        if (fetch_gather(fetch, from, 4)) {
            fetch_chunk_size(fetch);
        }
    } else if (fetch_gather(fetch, from, COPY_TRAILER_BYTES)) {
        fetch_trailer(fetch);
    }
}
