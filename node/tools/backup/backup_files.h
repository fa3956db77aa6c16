/*
 * A directory of backups: pieces of a ledger's archive (ledger/archive/archive.h), one a file,
 * named after the seqs in it. A file is whole or absent, whatever happens.
 *
 * Locks do not reach other hosts on every shared file system, so two runs can add files at the same
 * time. Their files may then overlap. That is harmless, because one cluster has one record for each
 * seq: the list omits a file that adds nothing, and a reader skips the records that it has. A
 * merged file (backup_merge.h) overlaps the files that it covers in the same way.
 */
#ifndef NODE_BACKUP_FILES_H
#define NODE_BACKUP_FILES_H

#include "base/limits.h"
#include "base/system/log.h"
#include "ledger/archive/archive.h"

enum {
    BACKUP_ERROR_BYTES = 2 * PATH_BYTES_MAX + 512,
    BACKUP_PIECE_BYTES_MAX = ARCHIVE_PIECE_BYTES_MAX,
    BACKUP_NAME_BYTES = 16 + 1 + 16 + 7 + 1,
    BACKUP_PATH_BYTES = PATH_BYTES_MAX + BACKUP_NAME_BYTES + 8,
    BACKUP_LIST_BYTES_MAX = 512 * 1024 * 1024 /* an unmerged file each minute for 63 years */
};

#define BACKUP_OUTVOTED ".outvoted"

struct backup_files {
    char path[PATH_BYTES_MAX + 1];
    struct buffer list; /* struct backup_file, by seq */
    uint32_t count;
    struct buffer covered; /* likewise, the files that the list omitted when it was opened */
    bool bypasses_bad;     /* set by the caller: see backup_files_read */
    bool is_empty;         /* a backup found the ledger empty */
    bool is_locked;        /* then lock_fd is open */
    int lock_fd;
    struct buffer bytes; /* of the piece that was read last */
    char error[BACKUP_ERROR_BYTES];
};

struct backup_file {
    uint64_t first, last;
};

/* Lists what is there. EXIT_DISK; EXIT_DATA: files of two clusters overlap. Every failure here
 * leaves a sentence in files->error. Closes also after one. */
enum exit_status backup_files_open(struct backup_files *files, const char *path);
void backup_files_close(struct backup_files *files);

/* Excludes other writers until the close, where the file system can, and removes their temporary
 * files. EXIT_AGAIN: another run has the lock. EXIT_DISK. */
enum exit_status backup_files_lock(struct backup_files *files);

struct backup_file backup_files_at(const struct backup_files *files, uint32_t index);
void backup_files_path(const struct backup_files *files, const struct backup_file *file,
                       char path[BACKUP_PATH_BYTES]);

/* The size of the listed files in bytes. */
uint64_t backup_files_size(const struct backup_files *files);

/* The index of the first file that reaches this seq; files->count: none does. */
uint32_t backup_files_find(const struct backup_files *files, uint64_t seq);

/* The last seq of the file before this one, whose index may be files->count; 0: there is none. */
uint64_t backup_files_before(const struct backup_files *files, uint32_t index);
/* Does this file continue that one? EXIT_DATA: there is a gap. */
enum exit_status backup_files_follows(struct backup_files *files, uint32_t index);

/* Reads a file; the piece borrows from it until the next one. EXIT_DATA, EXIT_NEWER, EXIT_DISK. */
enum exit_status backup_files_load(struct backup_files *files, const struct backup_file *file,
                                   struct archive_piece *piece);

/* Lists the directory again without this file. If other files have its records, the new list
 * replaces the old one from `index` on. Otherwise it returns false and changes nothing. */
bool backup_files_bypass(struct backup_files *files, uint32_t index);

/* Loads a listed file. Without the lock, it bypasses a file that has been deleted, and with
 * bypasses_bad also one that cannot be used. The list and its count may thus change. */
enum exit_status backup_files_read(struct backup_files *files, uint32_t index,
                                   struct archive_piece *piece);

/* Reads only the start of a file, and verifies nothing. */
bool backup_files_peek(const struct backup_files *files, uint32_t index,
                       struct archive_start *start, uint64_t *size);

/* Records that the ledger has no records yet, which no piece can express. EXIT_DISK. */
enum exit_status backup_files_mark_empty(struct backup_files *files);

/* Writes one durably. EXIT_AGAIN: another run is adding files. EXIT_DATA: that run backs up another
 * cluster. EXIT_DISK. */
enum exit_status backup_files_add(struct backup_files *files, const struct archive_piece *piece,
                                  struct text bytes);

/* Durably writes or replaces a file whose records the backup has already. The list stays as it is.
 * EXIT_AGAIN: another run has started. EXIT_DISK. */
enum exit_status backup_files_cover(struct backup_files *files, const struct backup_file *file,
                                    struct text bytes);

/* Durably replaces a file with a piece that ends at the same seq. The old content stays under the
 * file's name plus BACKUP_OUTVOTED. EXIT_DISK. */
enum exit_status backup_files_replace(struct backup_files *files, uint32_t index,
                                      const struct archive_piece *piece, struct text bytes);

#endif
