/*
 * Reads and writes whose data directory this is, and tells a directory that was copied or restored
 * from one that only moved.
 */
#include "node/datadir/identity.h"

#include "base/check.h"
#include "base/mutant.h"
#include "consensus/raft/offline.h"
#include "node/datadir/datadir.h"
#include "node/datadir/note.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static const struct note_kind note_identity = {
    .name = "identity", .magic = "paylIDEN", .version = 2, .with_inode = true};

struct digest datadir_cluster_id(const struct config *config)
{
    assert(config->nodes_count > 0);
    struct buffer bytes;
    buffer_init(&bytes, NOTE_BYTES_MAX);
    write_text(&bytes, text_of(config->cluster));
    write_u32(&bytes, config->nodes_count);
    for (uint32_t i = 0; i < config->nodes_count; i++) {
        write_u32(&bytes, config->nodes[i].id);
    }
    /* A hundred bytes: without them nothing else could start either. */
    assert(!bytes.failed);
    const struct digest digest = digest_of(bytes.data, bytes.size);
    buffer_deinit(&bytes);
    return digest;
}

struct identity identity_of(const struct config *config)
{
    struct identity identity = {0};
    identity.self.cluster_id = datadir_cluster_id(config);
    identity.self.raft_id = config_self(config)->id; /* its first life */
    memcpy(identity.cluster, config->cluster, sizeof(identity.cluster));
    return identity;
}

/* The ids of restored clusters begin so. */
static const uint8_t RESTORED[] = {'r', 'e', 's', 't'};

void identity_restore(struct identity *identity, uint64_t seq, const struct digest *digest)
{
    uint8_t parts[DIGEST_BYTES + 8 + DIGEST_BYTES];
    memcpy(parts, identity->self.cluster_id.bytes, DIGEST_BYTES);
    put_u64(parts + DIGEST_BYTES, seq);
    memcpy(parts + DIGEST_BYTES + 8, digest->bytes, DIGEST_BYTES);
    identity->self.cluster_id = digest_of(parts, sizeof(parts));
    memcpy(identity->self.cluster_id.bytes, RESTORED, sizeof(RESTORED));
}

uint64_t identity_first_index(const struct consensus_identity *self)
{
    return memcmp(self->cluster_id.bytes, RESTORED, sizeof(RESTORED)) == 0 ? LOG_RESTORED_INDEX
                                                                           : LOG_FORMATTED_INDEX;
}

void identity_new_life(struct identity *identity)
{
    uint32_t life = 0;
    random_bytes(&life, sizeof(life));
    if (!MUTANT("old-life-kept")) {
        /* 0 is that of format. */
        identity->self.raft_id =
            consensus_number(identity->self.raft_id) | (uint64_t)(life >> 1 | 1) << 32;
    }
}

void identity_peers(const struct config *config, struct consensus_peer peers[NODES_MAX])
{
    for (uint32_t i = 0; i < config->nodes_count; i++) {
        const struct config_node *node = &config->nodes[i];
        peers[i] = (struct consensus_peer){.id = node->id, .port = node->peer_port};
        memcpy(peers[i].host, node->peer_host, sizeof(peers[i].host));
    }
}

enum status identity_write(int dir_fd, const struct identity *identity)
{
    struct buffer bytes;
    buffer_init(&bytes, NOTE_BYTES_MAX);
    write_bytes(&bytes, identity->self.cluster_id.bytes, DIGEST_BYTES);
    write_text(&bytes, text_of(identity->cluster));
    write_u64(&bytes, identity->self.raft_id);
    enum status status = STATUS_NO_MEMORY;
    if (!bytes.failed) {
        status = note_write(dir_fd, &note_identity, bytes.data, bytes.size);
    }
    buffer_deinit(&bytes);
    return status;
}

enum status identity_remove(int dir_fd)
{
    return note_remove(dir_fd, &note_identity);
}

static enum status identity_parse(struct text bytes, struct identity *identity)
{
    struct reader reader = reader_of(bytes.data, bytes.size);
    struct identity read = {0};
    const uint8_t *cluster_id = read_bytes(&reader, DIGEST_BYTES);
    const struct text cluster = read_text(&reader, CLUSTER_NAME_BYTES_MAX);
    read.self.raft_id = read_u64(&reader);
    read.place = inode_read(&reader);
    if (cluster_id == NULL || reader.failed || reader_left(&reader) != 0 ||
        consensus_number(read.self.raft_id) == 0) {
        return STATUS_CORRUPT;
    }
    memcpy(read.self.cluster_id.bytes, cluster_id, DIGEST_BYTES);
    memcpy(read.cluster, cluster.data, cluster.size);
    *identity = read;
    return STATUS_OK;
}

enum status identity_read(int dir_fd, struct identity *identity)
{
    struct buffer bytes;
    buffer_init(&bytes, NOTE_BYTES_MAX);
    enum status status = note_read(dir_fd, &note_identity, &bytes);
    if (status == STATUS_OK) {
        status = identity_parse((struct text){(const char *)bytes.data, bytes.size}, identity);
    }
    buffer_deinit(&bytes);
    return status == STATUS_OK ? note_inode(dir_fd, &note_identity, &identity->found_at) : status;
}

enum identity_place identity_look(int dir_fd, const struct identity *identity)
{
    struct inode now;
    if (note_inode(dir_fd, &note_identity, &now) != STATUS_OK) {
        now = identity->found_at; /* a failed read must not hide a copy */
    }
    if (!inode_is_known(&now)) {
        return IDENTITY_UNKNOWN;
    }
    return inode_equal(&now, &identity->place) ? IDENTITY_SAME : IDENTITY_COPIED;
}

bool identity_is_foreign(const char *data, char *error, size_t error_size)
{
    char path[PATH_BYTES_MAX + 16];
    struct stat entry;
    /* The file, not the directory: a mounted volume may be root's, and lent to a group. */
    (void)snprintf(path, sizeof(path), "%s/identity", data);
    const bool known = stat(path, &entry) == 0 || (errno == EACCES && stat(data, &entry) == 0);
    if (!known || entry.st_uid == geteuid()) {
        return false;
    }
    (void)snprintf(error, error_size,
                   "%s: is owned by uid %u, but this process runs as uid %u: start it as that "
                   "user, or change the owner of the whole directory (chown -R)",
                   data, (unsigned)entry.st_uid, (unsigned)geteuid());
    return true;
}
