/*
 * The downloaded journal records in ledger.download/: backup files named 1.journal, 2.journal and
 * so on. Each continues the one before it, and is complete or absent. Files without a 1.journal are
 * not a download: they belong to a replay, or are left over from a removal. Earlier releases ignore
 * this directory, whereas they exit if COPY_DIR has a file that they do not know.
 *
 * A disk error other than a full disk stops the node.
 */
#ifndef NODE_JOURNAL_FILES_H
#define NODE_JOURNAL_FILES_H

#include "ledger/archive/archive.h"
#include "node/state/internal.h"

enum { JOURNAL_PATH_BYTES = PATH_BYTES_MAX + 64 };

/* The path of `name` in ledger.download/. An empty name gives the directory. */
void journal_path(const struct node *node, const char *name, char path[JOURNAL_PATH_BYTES]);

/* The lowest file number, or 0 without files. */
uint64_t journal_files_first(const struct node *node);
bool journal_file_exists(const struct node *node, uint64_t number);

/* Stores a file durably. False: the disk is full. */
bool journal_file_write(const struct node *node, uint64_t number, struct text bytes);

/* Reads a file into `bytes`, from which the piece borrows. STATUS_NOT_FOUND, and the errors of
 * archive_read. */
enum status MUST_CHECK journal_file_read(const struct node *node, uint64_t number,
                                         struct buffer *bytes, struct archive_piece *piece);

/* Removes a file durably. A missing file is fine. */
void journal_file_remove(const struct node *node, uint64_t number);

/* Removes the files, and leaves a new ledger in the directory alone. */
void journal_files_clear(const struct node *node);

/* Removes ledger.download/ with all that is in it. */
void journal_files_remove(const struct node *node);

#endif
