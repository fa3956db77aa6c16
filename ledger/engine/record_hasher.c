/*
 * The caller fills one chunk while the second thread hashes the other. The caller takes back a
 * chunk that the thread has not begun, so it does not wait for a thread that has no core.
 */
#include "ledger/engine/record_hasher.h"

#include "base/check.h"
#include "base/system/process.h"
#include "ledger/model/record.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

enum {
    CHUNK_BYTES_MIN = 16 * 1024, /* less is not worth waking the thread */
    CHUNK_BYTES_MAX = 8 * CHUNK_BYTES_MIN,
    SIZE_BYTES = sizeof(uint32_t)
};

/* Records, each after its size. */
struct chunk {
    size_t size;
    uint8_t bytes[CHUNK_BYTES_MAX + SIZE_BYTES + RECORD_BYTES_MAX];
};

struct record_hasher {
    struct hasher *sha;
    bool has_thread;
    bool is_deferring; /* a chunk may have records that `sha` lacks */
    struct chunk *filling;
    pthread_t thread;
    pthread_mutex_t hashing; /* held while `offered` is hashed */
    pthread_mutex_t lock;    /* of `wake` and `stopping` */
    pthread_cond_t wake;
    bool stopping;
    struct chunk *_Atomic offered; /* NULL once it is hashed */
    struct chunk chunks[2];
};

static void chunk_hash(struct hasher *sha, struct chunk *chunk)
{
    for (size_t at = 0; at < chunk->size;) {
        const struct text record = {(const char *)chunk->bytes + at + SIZE_BYTES,
                                    get_u32(chunk->bytes + at)};
        record_hash(sha, record);
        at += SIZE_BYTES + record.size;
    }
    chunk->size = 0;
}

/* Either thread. */
static void offered_hash(struct record_hasher *hasher)
{
    pthread_mutex_lock(&hasher->hashing);
    struct chunk *chunk = atomic_load(&hasher->offered);
    if (chunk != NULL) {
        chunk_hash(hasher->sha, chunk);
        atomic_store(&hasher->offered, NULL);
    }
    pthread_mutex_unlock(&hasher->hashing);
}

static void *hasher_run(void *data)
{
    struct record_hasher *hasher = data;
    process_thread_name("digest");
    for (bool stopping = false; !stopping; offered_hash(hasher)) {
        pthread_mutex_lock(&hasher->lock);
        while (!hasher->stopping && atomic_load(&hasher->offered) == NULL) {
            pthread_cond_wait(&hasher->wake, &hasher->lock);
        }
        stopping = hasher->stopping;
        pthread_mutex_unlock(&hasher->lock);
    }
    return NULL;
}

static void thread_wake(struct record_hasher *hasher, bool stopping)
{
    pthread_mutex_lock(&hasher->lock);
    hasher->stopping = stopping;
    pthread_mutex_unlock(&hasher->lock);
    pthread_cond_signal(&hasher->wake);
}

/* Afterwards `sha` has every record, and belongs to the caller. */
static void catch_up(struct record_hasher *hasher)
{
    if (hasher->is_deferring) {
        offered_hash(hasher);
        chunk_hash(hasher->sha, hasher->filling);
        hasher->is_deferring = false;
    }
}

enum status record_hasher_open(struct record_hasher **hasher)
{
    struct record_hasher *made = calloc(1, sizeof(*made));
    if (made == NULL || hasher_open(&made->sha) != STATUS_OK) {
        free(made);
        return STATUS_NO_MEMORY;
    }
    made->filling = &made->chunks[0];
    pthread_mutex_init(&made->hashing, NULL);
    pthread_mutex_init(&made->lock, NULL);
    pthread_cond_init(&made->wake, NULL);
    *hasher = made;
    return STATUS_OK;
}

void record_hasher_start(struct record_hasher *hasher)
{
    hasher->has_thread =
        hasher->has_thread || pthread_create(&hasher->thread, NULL, hasher_run, hasher) == 0;
}

void record_hasher_close(struct record_hasher *hasher)
{
    if (hasher == NULL) {
        return;
    }
    if (hasher->has_thread) {
        thread_wake(hasher, true);
        pthread_join(hasher->thread, NULL);
    }
    pthread_cond_destroy(&hasher->wake);
    pthread_mutex_destroy(&hasher->lock);
    pthread_mutex_destroy(&hasher->hashing);
    hasher_close(hasher->sha);
    free(hasher);
}

void record_hasher_begin(struct record_hasher *hasher, const struct digest *previous)
{
    catch_up(hasher);
    hasher_begin(hasher->sha);
    hasher_add(hasher->sha, previous->bytes, DIGEST_BYTES);
}

void record_hasher_add(struct record_hasher *hasher, struct text record)
{
    if (!hasher->is_deferring && !(record_is_readable(record) && hasher->has_thread)) {
        record_hash(hasher->sha, record);
        return;
    }
    struct chunk *chunk = hasher->filling;
    assert(record.size <= RECORD_BYTES_MAX);
    put_u32(chunk->bytes + chunk->size, (uint32_t)record.size);
    if (record.size > 0) {
        memcpy(chunk->bytes + chunk->size + SIZE_BYTES, record.data, record.size);
    }
    chunk->size += SIZE_BYTES + record.size;
    hasher->is_deferring = true;
    if (chunk->size >= CHUNK_BYTES_MIN && atomic_load(&hasher->offered) == NULL) {
        hasher->filling = &hasher->chunks[chunk == &hasher->chunks[0]];
        atomic_store(&hasher->offered, chunk);
        thread_wake(hasher, false);
    } else if (chunk->size >= CHUNK_BYTES_MAX) {
        catch_up(hasher);
    }
}

struct digest record_hasher_end(struct record_hasher *hasher)
{
    catch_up(hasher);
    return hasher_end(hasher->sha);
}
