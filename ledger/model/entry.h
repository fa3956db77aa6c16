/*
 * The log entry: what raft replicates and every node applies (docs/internals/formats.md).
 *
 * Header, little-endian, ENTRY_HEADER_BYTES:
 *   u8 version (2), u8 flags (0), u16 level, u32 count of commands, u64 term, u64 first seq,
 *   i64 log time in ns (0: a barrier that does not move time), 16 bytes unique id,
 *   u64 seq of the digest, 32 bytes digest (the newest pair the leader had applied), u32 size of
 * the commands in bytes, u32 zero then the commands, then zero bytes up to a multiple of 8 (raft
 * 0.22 destroys its log otherwise).
 *
 * Commands in entry form; accounts and currencies are numbers where the leader found them, else
 * texts (their refusal is recorded with what the client wrote). A currency equal to the accounts'
 * own is left out. Each item is preceded by its expected code; items of an atomic batch are
 * preceded by a group head with their count.
 */
#ifndef LEDGER_ENTRY_H
#define LEDGER_ENTRY_H

#include "ledger/model/command.h"

enum { ENTRY_VERSION = 2, ENTRY_HEADER_BYTES = 96, ENTRY_ALIGN_BYTES = 8 };

struct entry_header {
    uint16_t level; /* of the ledger after the entry */
    uint64_t term;
    uint64_t first_seq; /* of the first command; for an empty entry the seq before it + 1 */
    uint32_t count;     /* commands that take a seq */
    int64_t time_ns;
    struct uuid id;
    uint64_t digest_seq;
    struct digest digest;
    uint32_t commands_bytes;
};

enum entry_item_kind { ENTRY_ITEM_COMMAND = 0, ENTRY_ITEM_GROUP = 1, ENTRY_ITEM_CHECK = 2 };

/* The bytes that a check needs besides the commands of its request. */
enum { ENTRY_CHECK_BYTES_MAX = 16 };

/*
 * The head of an item: a single command, or a group whose commands follow as items. A check is a
 * whole item. It holds a request that the leader answered without logging a command.
 */
struct entry_item {
    enum entry_item_kind kind;
    enum code expected;   /* command */
    uint32_t group_count; /* group: how many commands follow it */
    uint32_t verdict;     /* check: a checksum of the leader's decisions */
    struct text request;  /* check: borrowed */
};

/* Starts an entry in an empty buffer (the header is filled in by entry_finish). */
void entry_begin(struct buffer *out);
void entry_item_write(struct buffer *out, const struct entry_item *item);
/* Overwrites the expected code of the item that was written at this offset. */
void entry_item_set_expected(struct buffer *out, size_t offset, enum code expected);
/* Fills in the header (commands_bytes is computed) and pads to a multiple of 8. */
void entry_finish(struct buffer *out, const struct entry_header *header);

/*
 * Reads the header and checks version, sizes and padding; the reader then stands at the items.
 * STATUS_INVALID on damage; STATUS_NEWER where its level is above LEVEL_NEWEST, whatever else it
 * has: entry_level says which.
 */
enum status MUST_CHECK entry_read(const void *data, size_t size, struct entry_header *header,
                                  struct reader *items);
/* The level of an entry of any program; 0 where the bytes are too few to be one. */
uint16_t entry_level(const void *data, size_t size);
enum status MUST_CHECK entry_item_read(struct reader *items, struct entry_item *item);
/* A whole entry without commands: the barrier of a new leader. Thread-safe. */
void entry_write_barrier(struct buffer *out, uint64_t term, const struct uuid *id);

/* The unique id of an entry; false where the bytes are no entry. */
bool entry_id(const void *data, size_t size, struct uuid *id);

#endif
