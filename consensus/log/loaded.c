/*
 * Decides at a start whether raft's files may be used: not where the log has entries of a later
 * term than its note of term and vote, nor where a snapshot's head is cut short.
 */
#include "consensus/log/loaded.h"

#include "base/bytes.h"
#include "base/check.h"
#include "base/system/log.h"

#include <dirent.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/*
 * Entries that were loaded together lie in one piece of memory. raft 0.22 frees it when the last of
 * them leaves its log, even where one is still being sent, and once more when that one is sent.
 * Each gets memory of its own.
 */
static void loaded_part(struct raft_entry *entries, size_t count)
{
    void *shared = NULL;
    for (size_t i = 0; i < count; i++) {
        struct raft_entry *entry = &entries[i];
        if (entry->batch != shared) {
            raft_free(shared);
            shared = entry->batch;
        }
        if (shared != NULL) {
            void *own = raft_malloc(entry->buf.len + 1);
            if (own == NULL) {
                fail_stop(EXIT_DISK, "raft", "out of memory");
            }
            memcpy(own, entry->buf.base, entry->buf.len);
            entry->buf.base = own;
            entry->batch = NULL;
        }
    }
    raft_free(shared);
}

void loaded_free(struct raft_snapshot *snapshot, struct raft_entry *entries, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        raft_free(entries[i].buf.base);
    }
    raft_free(entries);
    if (snapshot != NULL) {
        for (unsigned i = 0; i < snapshot->n_bufs; i++) {
            raft_free(snapshot->bufs[i].base);
        }
        raft_free(snapshot->bufs);
        raft_configuration_close(&snapshot->configuration);
        raft_free(snapshot);
    }
}

int loaded_take(const struct loaded *loaded, struct consensus_end *end, char *error,
                size_t error_size)
{
    const struct raft_snapshot *snapshot = loaded->snapshot;
    struct consensus_end last = {0};
    if (loaded->count > 0) {
        last = (struct consensus_end){loaded->entries[loaded->count - 1].term,
                                      loaded->start + loaded->count - 1};
    } else if (snapshot != NULL) {
        last = (struct consensus_end){snapshot->term, snapshot->index};
    }
    loaded_part(loaded->entries, loaded->count);
    if (loaded->term >= last.term) {
        *end = last;
        return 0;
    }
    (void)snprintf(error, error_size,
                   "the stored term is %llu, but the last log entry has term %llu: term and vote "
                   "are lost (metadata1, metadata2), so this node must not vote with this log",
                   loaded->term, (unsigned long long)last.term);
    loaded_free(loaded->snapshot, loaded->entries, loaded->count);
    return RAFT_CORRUPT;
}

/* Form, checksum, index and size of the configuration, which follows: u64 each. */
enum { META_HEAD_BYTES = 32, META_SIZE_AT = 24 };

static bool meta_cut_short(int dir_fd, const char *name)
{
    const int fd = openat(dir_fd, name, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    uint8_t head[META_HEAD_BYTES];
    struct stat file;
    const ssize_t size = read(fd, head, sizeof(head));
    const bool known = fstat(fd, &file) == 0 && size >= 0;
    (void)close(fd);
    return known && (size < META_HEAD_BYTES ||
                     (uint64_t)file.st_size - META_HEAD_BYTES < get_u64(head + META_SIZE_AT));
}

bool loaded_cut_short(const char *dir)
{
    assert(dir != NULL);
    DIR *stream = opendir(dir);
    if (stream == NULL) {
        return false;
    }
    bool found = false;
    for (const struct dirent *entry = readdir(stream); entry != NULL && !found;
         entry = readdir(stream)) {
        found = fnmatch("snapshot-*.meta", entry->d_name, 0) == 0 &&
                meta_cut_short(dirfd(stream), entry->d_name);
    }
    (void)closedir(stream);
    return found;
}

bool loaded_says_cut(const char *error)
{
    return strstr(error, "short read") != NULL || strstr(error, "file has only") != NULL;
}
