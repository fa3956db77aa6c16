/*
 * The open segments of raft's log, before raft loads them. raft 0.22 takes any wrong checksum there
 * for the end of the log and erases the rest, acknowledged or not; where a file ends too early it
 * frees memory twice. Closed segments it checks well. The form is in docs/internals/formats.md.
 */
#ifndef CONSENSUS_SEGMENT_H
#define CONSENSUS_SEGMENT_H

#include "base/bytes.h"
#include "base/status.h"

#include <stddef.h>
#include <stdint.h>

enum {
    SEGMENT_BYTES = 8 * 1024 * 1024, /* of zeros, before raft first writes to it */
    SEGMENT_SECTOR_BYTES = 512,      /* what a disk writes whole or not at all */
};

enum segment_state {
    SEGMENT_WHOLE,   /* only zeros follow its batches */
    SEGMENT_TORN,    /* as a power cut within a write leaves it */
    SEGMENT_DAMAGED, /* as no power cut leaves it */
    SEGMENT_CUT,     /* the file ends within a batch */
};

struct segment_verdict {
    enum segment_state state;
    size_t whole_size; /* up to the end of the last batch before any fault; 0: there is none */
};

struct segment_verdict segment_judge(const uint8_t *bytes, size_t size);

enum segment_entry_kind {
    SEGMENT_COMMAND,
    SEGMENT_ELECTION, /* raft's own barrier, which is always the first entry of its term */
    SEGMENT_MEMBERS
};

struct segment_entry {
    uint64_t term;
    enum segment_entry_kind kind;
    struct text bytes; /* borrowed for the call */
};

struct segment_visitor {
    void (*on_entry)(void *data, const struct segment_entry *entry);
    void *data;
};

/* Reads one open or closed segment without changing it, and visits the entries of its whole
 * batches. STATUS_IO with errno, STATUS_NO_MEMORY. */
enum status MUST_CHECK segment_read(int dir_fd, const char *name,
                                    const struct segment_visitor *visitor,
                                    struct segment_verdict *verdict);

/*
 * Judges all open segments in raft's directory, warns of a torn one, and mends what a crash may
 * leave but raft can not load. Failures leave a sentence. STATUS_CORRUPT: entries may be lost that
 * were acknowledged, and none has been erased; STATUS_IO, STATUS_NO_MEMORY. A directory that is not
 * there is left to raft.
 */
enum status MUST_CHECK segments_prepare(const char *dir, char *error, size_t error_size);

#endif
