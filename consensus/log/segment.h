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

/* Exists from a torn tail until the log is known to lack no committed entry. */
#define SEGMENT_TORN_MARKER "torn-tail"

enum {
    SEGMENT_FORMAT = 1, /* the u64 with which a segment begins */
    SEGMENT_FORMAT_BYTES = 8,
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

/* Damaged bytes between whole batches. */
struct segment_gap {
    enum segment_state state;
    bool is_counted; /* the batch's header is whole, so `count` entries are lost */
    uint64_t count;
    bool has_only_commands;
    size_t end;   /* where the next batch begins */
    bool is_last; /* no batch follows */
};

struct segment_visitor {
    void (*on_entry)(void *data, const struct segment_entry *entry);
    bool (*on_gap)(void *data, const struct segment_gap *gap); /* false ends segment_salvage */
    void *data;
};

/* Reads one open or closed segment without changing it, and visits the entries of its whole
 * batches. STATUS_IO with errno, STATUS_NO_MEMORY. */
enum status MUST_CHECK segment_read(int dir_fd, const char *name,
                                    const struct segment_visitor *visitor,
                                    struct segment_verdict *verdict);

/* Visits whole batches and gaps, also after damage. Returns the end of the last one accepted. */
size_t segment_salvage(const uint8_t *bytes, size_t size, const struct segment_visitor *visitor);

/* libraft's CRC. */
uint32_t segment_checksum(const uint8_t *bytes, size_t size);
/* Continues that CRC. A statically linked libraft calls this too (cmake/static_raft.cmake). */
uint32_t segment_checksum_add(const uint8_t *bytes, size_t size,
                              uint32_t sum) __asm__("__wrap_byteCrc32");
/* The content of a file in raft's directory, for the caller to free. NULL with errno. */
uint8_t *segment_load(int dir_fd, const char *name, size_t *size);
/* Creates or replaces a file there, atomically and durably. False with errno. */
bool segment_store(int dir_fd, const char *name, const void *bytes, size_t size);
/* Stores entry 1 of term 1 with these encoded members, like raft_bootstrap. False with errno. */
bool segment_store_first(int dir_fd, const uint8_t *members, size_t size);
/* Creates SEGMENT_TORN_MARKER durably. False with errno. */
bool segment_torn_mark(int dir_fd);

/*
 * Judges all open segments in raft's directory, marks a torn one, and mends what a crash may
 * leave but raft can not load. Failures leave a sentence. STATUS_CORRUPT: entries may be lost that
 * were acknowledged, and none has been erased; STATUS_IO, STATUS_NO_MEMORY. A directory that is not
 * there is left to raft.
 */
enum status MUST_CHECK segments_prepare(const char *dir, char *error, size_t error_size);

#endif
