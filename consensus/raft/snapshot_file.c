/* A .meta file is: format, checksum, index and size as u64 each, then the encoded members. */
#include "consensus/raft/snapshot_file.h"

#include "consensus/log/segment.h"
#include "consensus/raft/snapshot.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { META_FORMAT = 1, META_SUM_AT = 8, META_INDEX_AT = 16, META_SIZE_AT = 24 };

void snapshot_meta_update(struct snapshot_meta *meta, uint64_t index, struct text members)
{
    if (index <= meta->index || members.size > RAFT_CONFIGURATION_BYTES_MAX) {
        return;
    }
    meta->index = index;
    meta->size = META_HEADER_BYTES + members.size;
    put_u64(meta->bytes, META_FORMAT);
    put_u64(meta->bytes + META_INDEX_AT, index);
    put_u64(meta->bytes + META_SIZE_AT, members.size);
    memcpy(meta->bytes + META_HEADER_BYTES, members.data, members.size);
    put_u64(meta->bytes + META_SUM_AT,
            segment_checksum(meta->bytes + META_INDEX_AT, meta->size - META_INDEX_AT));
}

bool snapshot_meta_read(int dir_fd, const char *name, const char *suffix,
                        struct snapshot_meta *meta)
{
    char path[SEGMENT_NAME_BYTES + sizeof(".meta")];
    (void)snprintf(path, sizeof(path), "%s%s", name, suffix);
    size_t size = 0;
    uint8_t *bytes = segment_load(dir_fd, path, &size);
    const bool is_whole = size > META_HEADER_BYTES && get_u64(bytes) == META_FORMAT &&
                          get_u64(bytes + META_SIZE_AT) == size - META_HEADER_BYTES &&
                          get_u32(bytes + META_SUM_AT) ==
                              segment_checksum(bytes + META_INDEX_AT, size - META_INDEX_AT);
    if (is_whole) {
        const struct text members = {(char *)bytes + META_HEADER_BYTES, size - META_HEADER_BYTES};
        snapshot_meta_update(meta, get_u64(bytes + META_INDEX_AT), members);
    }
    free(bytes);
    return is_whole;
}

bool snapshot_meta_decode(const struct snapshot_meta *meta, struct raft_configuration *members)
{
    struct snapshot_meta copy = *meta; /* libraft's buffers are not const */
    const struct raft_buffer bytes = {copy.bytes + META_HEADER_BYTES,
                                      copy.size - META_HEADER_BYTES};
    return meta->index != 0 && raft_configuration_decode(&bytes, members) == 0;
}

uint32_t snapshot_meta_count(const struct snapshot_meta *meta)
{
    struct raft_configuration members;
    if (!snapshot_meta_decode(meta, &members)) {
        return 0;
    }
    const uint32_t count = members.n;
    raft_configuration_close(&members);
    return count;
}

bool snapshot_file_is_whole(int dir_fd, const char *name)
{
    struct snapshot_meta meta = {0};
    struct consensus_manifest manifest;
    size_t size = 0;
    uint8_t *bytes = segment_load(dir_fd, name, &size);
    const bool has_manifest = manifest_decode(bytes, size, &manifest) != STATUS_CORRUPT;
    free(bytes);
    return has_manifest && snapshot_meta_read(dir_fd, name, ".meta", &meta);
}

bool snapshot_file_write(int dir_fd, const struct segment_list *list,
                         const struct consensus_manifest *manifest,
                         const struct snapshot_meta *meta)
{
    char name[SEGMENT_NAME_BYTES];
    (void)snprintf(name, sizeof(name), "snapshot-%llu-%llu-0", (unsigned long long)manifest->term,
                   (unsigned long long)manifest->index);
    if (list->snapshot.index == manifest->index) {
        memcpy(name, list->snapshot_name, sizeof(name));
    }
    char meta_name[SEGMENT_NAME_BYTES + sizeof(".meta")];
    (void)snprintf(meta_name, sizeof(meta_name), "%s.meta", name);
    uint8_t bytes[MANIFEST_BYTES];
    manifest_encode(manifest, bytes);
    return segment_store(dir_fd, meta_name, meta->bytes, meta->size) &&
           segment_store(dir_fd, name, bytes, sizeof(bytes));
}

bool snapshot_files_delete_above(int dir_fd, uint64_t term)
{
    struct segment_list list = {0};
    bool done = segment_list_open(&list, dir_fd) == STATUS_OK;
    while (done && list.snapshot.term > term) {
        char meta_name[SEGMENT_NAME_BYTES + sizeof(".meta")];
        (void)snprintf(meta_name, sizeof(meta_name), "%s.meta", list.snapshot_name);
        done = unlinkat(dir_fd, meta_name, 0) == 0 &&
               unlinkat(dir_fd, list.snapshot_name, 0) == 0 && fsync(dir_fd) == 0;
        segment_list_close(&list);
        done = done && segment_list_open(&list, dir_fd) == STATUS_OK;
    }
    segment_list_close(&list);
    return done;
}
