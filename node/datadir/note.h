/*
 * A note: a small file that is whole or absent, whatever happens. It is written beside its place,
 * synced, renamed and made durable by syncing the directory; a checksum tells a damaged one.
 *
 * Form (docs/internals/formats.md), the same for all versions of all notes: 8 bytes magic, u32
 * version, u32 payload size, payload, SHA-256 of all before. So a note of a later program is told
 * from a damaged one.
 */
#ifndef NODE_NOTE_H
#define NODE_NOTE_H

#include "node/datadir/inode.h"

enum { NOTE_MAGIC_BYTES = 8 };

/* What a note is: its file name, the magic it begins with, the version of its payload, and whether
 * note_write ends that with the inode of the note's own file. */
struct note_kind {
    const char *name;
    char magic[NOTE_MAGIC_BYTES + 1];
    uint32_t version;
    bool with_inode;
};

/* Replaces or makes the note in an open directory, durably. STATUS_IO, STATUS_NO_MEMORY; errno is
 * set. */
enum status MUST_CHECK note_write(int dir_fd, const struct note_kind *kind, const void *payload,
                                  size_t size);

/*
 * Appends the payload to `out`. STATUS_NOT_FOUND: no such note; STATUS_NEWER: whole, but of a later
 * version; STATUS_CORRUPT: damaged, another kind or an earlier version, or longer than
 * NOTE_BYTES_MAX; STATUS_IO (errno), STATUS_NO_MEMORY.
 */
enum status MUST_CHECK note_read(int dir_fd, const struct note_kind *kind, struct buffer *out);

/* Root may run a tool for a node of another user: gives the note to the owner of `model`, a file in
 * the same directory. Does nothing for other users. */
void note_give(int dir_fd, const struct note_kind *kind, const char *model);

/* Where the note's file is now. STATUS_NOT_FOUND, STATUS_IO with errno. */
enum status MUST_CHECK note_inode(int dir_fd, const struct note_kind *kind, struct inode *inode);

/* Durably gone afterwards; no note is fine. STATUS_IO with errno. */
enum status MUST_CHECK note_remove(int dir_fd, const struct note_kind *kind);

#endif
