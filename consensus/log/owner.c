/* The record fits one sector and is overwritten in place: a vote costs one more flush. */
#include "consensus/log/owner.h"

#include "base/bytes.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static const char NAME[] = "owner";
static const uint8_t MAGIC[8] = {'p', 'a', 'y', 'l', 'O', 'W', 'N', '1'};

enum {
    CLUSTER_AT = sizeof(MAGIC),
    MEMBER_AT = CLUSTER_AT + DIGEST_BYTES,
    TERM_AT = MEMBER_AT + 8,
    VOTE_AT = TERM_AT + 8,
    SUM_AT = VOTE_AT + 8,
    RECORD_BYTES = SUM_AT + DIGEST_BYTES,
    /* raft's metadata1 and metadata2: format, version, term and vote, u64 each. */
    METADATA_VERSION_AT = 8,
    METADATA_TERM_AT = 16,
    METADATA_VOTE_AT = 24,
    METADATA_BYTES = 32,
};

/* STATUS_NOT_FOUND: the file is absent or shorter. STATUS_IO with errno. */
static enum status file_read(int dir_fd, const char *name, uint8_t *bytes, size_t size)
{
    const int fd = openat(dir_fd, name, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return errno == ENOENT ? STATUS_NOT_FOUND : STATUS_IO;
    }
    const ssize_t count = read(fd, bytes, size);
    (void)close(fd);
    return count < 0 ? STATUS_IO : (size_t)count == size ? STATUS_OK : STATUS_NOT_FOUND;
}

static bool record_read(int dir_fd, uint8_t record[RECORD_BYTES])
{
    if (file_read(dir_fd, NAME, record, RECORD_BYTES) != STATUS_OK) {
        return false;
    }
    const struct digest sum = digest_of(record, SUM_AT);
    return memcmp(record, MAGIC, sizeof(MAGIC)) == 0 &&
           memcmp(record + SUM_AT, sum.bytes, DIGEST_BYTES) == 0;
}

/* The file that raft goes by; zeros where there is none. False: the disk failed. */
static bool metadata_read(int dir_fd, uint8_t newest[METADATA_BYTES])
{
    static const char *const names[] = {"metadata1", "metadata2"};
    memset(newest, 0, METADATA_BYTES);
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        uint8_t bytes[METADATA_BYTES];
        const enum status status = file_read(dir_fd, names[i], bytes, sizeof(bytes));
        if (status == STATUS_IO) {
            return false;
        }
        if (status == STATUS_OK &&
            get_u64(bytes + METADATA_VERSION_AT) > get_u64(newest + METADATA_VERSION_AT)) {
            memcpy(newest, bytes, sizeof(bytes));
        }
    }
    return true;
}

uint64_t log_owner_term(int dir_fd)
{
    uint8_t metadata[METADATA_BYTES];
    return metadata_read(dir_fd, metadata) ? get_u64(metadata + METADATA_TERM_AT) : 0;
}

enum status log_owner_check(int dir_fd, const struct consensus_identity *identity,
                            uint64_t last_term, char *error, size_t error_size)
{
    uint8_t record[RECORD_BYTES];
    const bool known = record_read(dir_fd, record);
    if (known && memcmp(record + CLUSTER_AT, identity->cluster_id.bytes, DIGEST_BYTES) != 0) {
        (void)snprintf(error, error_size, "the log belongs to another cluster");
        return STATUS_DIVERGED;
    }
    if (known && get_u64(record + MEMBER_AT) != identity->raft_id) {
        const uint32_t number = consensus_number(get_u64(record + MEMBER_AT));
        (void)snprintf(
            error, error_size, "the log belongs to %snode %u",
            number == consensus_number(identity->raft_id) ? "another incarnation of " : "", number);
        return STATUS_CORRUPT;
    }
    uint8_t metadata[METADATA_BYTES];
    if (!metadata_read(dir_fd, metadata)) {
        return STATUS_OK; /* raft meets the same error, and reports it */
    }
    const uint64_t term = get_u64(metadata + METADATA_TERM_AT);
    const uint64_t voted = known ? get_u64(record + TERM_AT) : 0;
    if (term < last_term || term < voted ||
        (voted != 0 && term == voted &&
         get_u64(metadata + METADATA_VOTE_AT) != get_u64(record + VOTE_AT))) {
        (void)snprintf(error, error_size,
                       "term and vote are lost: metadata1 and metadata2 (term %llu) lack the last "
                       "vote or predate the last entry of this node (term %llu)",
                       (unsigned long long)term,
                       (unsigned long long)(voted > last_term ? voted : last_term));
        return STATUS_CORRUPT;
    }
    return STATUS_OK;
}

bool log_owner_vote(const struct log_owner *owner, uint64_t term, uint64_t vote)
{
    uint8_t record[RECORD_BYTES];
    memcpy(record, MAGIC, sizeof(MAGIC));
    memcpy(record + CLUSTER_AT, owner->identity.cluster_id.bytes, DIGEST_BYTES);
    put_u64(record + MEMBER_AT, owner->identity.raft_id);
    put_u64(record + TERM_AT, term);
    put_u64(record + VOTE_AT, vote);
    const struct digest sum = digest_of(record, SUM_AT);
    memcpy(record + SUM_AT, sum.bytes, DIGEST_BYTES);
    errno = ENOSPC; /* of a short write */
    return pwrite(owner->fd, record, sizeof(record), 0) == (ssize_t)sizeof(record) &&
           fdatasync(owner->fd) == 0;
}

enum status log_owner_open(struct log_owner *owner, const char *dir,
                           const struct consensus_identity *identity, char *error,
                           size_t error_size)
{
    const int dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir_fd < 0 && (errno == ENOENT || errno == ENOTDIR)) {
        (void)snprintf(error, error_size, "Raft log in %s: the directory does not exist", dir);
        return STATUS_NOT_FOUND;
    }
    const int fd = dir_fd < 0 ? -1 : openat(dir_fd, NAME, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    *owner = (struct log_owner){.identity = *identity, .fd = fd, .is_open = fd >= 0};
    uint8_t record[RECORD_BYTES];
    const bool done = fd >= 0 && (record_read(dir_fd, record) ||
                                  (log_owner_vote(owner, 0, 0) && fsync(dir_fd) == 0));
    if (!done) {
        (void)snprintf(error, error_size, "Raft log in %s: cannot write %s: %s", dir, NAME,
                       strerror(errno));
    }
    if (dir_fd >= 0) {
        (void)close(dir_fd);
    }
    return done ? STATUS_OK : STATUS_IO;
}

void log_owner_close(struct log_owner *owner)
{
    if (owner->is_open) {
        (void)close(owner->fd);
    }
    owner->is_open = false;
}
