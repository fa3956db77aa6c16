/*
 * Directories made durably, looked into, and locked.
 */
#ifndef NODE_DIRECTORY_H
#define NODE_DIRECTORY_H

#include "base/bytes.h"
#include "base/limits.h"
#include "base/status.h"

#include <dirent.h>
#include <stddef.h>

/* The names of the file system probe's scratch directories begin so. They count as nothing. */
#define DIRECTORY_PROBE ".probe-"
/* The root of an ext4 file system has this directory, and so has a copy of such a root. */
#define DIRECTORY_LOST "lost+found"
/* An empty file in the directory of a rebuilt ledger that is not in use yet (next_ledger.c). */
#define DIRECTORY_REBUILT "rebuilt"

/* What was made, renamed or removed in it is so for good. False with errno. */
bool directory_sync(const char *path);

/*
 * Writes a whole file and syncs it, but not its directory. The writes are small, so that they do
 * not delay a Raft log on the same disk. False with errno.
 */
bool directory_file_write(const char *path, struct text bytes);

/* Makes one directory (mode 0700) and syncs its parent. False with errno; one that exists is fine.
 */
bool directory_make(const char *path);
/* The same with all missing parents. */
bool directory_make_all(const char *path);
/* Makes a private directory in $TMPDIR or /tmp. False with a sentence in `error`. */
bool directory_make_temporary(char path[PATH_BYTES_MAX], char *error, size_t error_size);

/* The next name but "." and "..", until the next call. NULL with errno 0 at the end, and with
 * another one where the rest can not be read. */
const char *directory_next(DIR *dir);

/* STATUS_OK: nothing is in it; STATUS_EXISTS: something; STATUS_IO with errno. */
enum status MUST_CHECK directory_empty(const char *path);
/* The same, where these names do not count. */
enum status MUST_CHECK directory_empty_but(const char *path, const char *const *names,
                                           size_t count);

/*
 * Why a write under `path` failed with this status. Call it before anything is removed: LMDB
 * reports a short write as an I/O error, so only the free space shows that the disk is full.
 */
const char *directory_failure_text(const char *path, enum status status);
bool directory_is_full(const char *path, enum status status);

struct directory_space {
    uint64_t free_bytes, total_bytes;
};

/* Of the directory's file system. Both are UINT64_MAX if it reports no size. */
struct directory_space directory_space(const char *path);

/* Removes only LMDB's files. An open ledger keeps working, and its space is freed however the
 * process ends. */
void directory_unlink_ledger(const char *path);
/* Removes a directory with LMDB's files and nothing else in it; what is not there is fine. */
void directory_remove_ledger(const char *path);
/* The same with whatever files are in it. */
void directory_remove(const char *path);

/*
 * Two directories in `parent` change their names, durably. It takes one step where the file system
 * has RENAME_EXCHANGE, and three renames elsewhere. False with errno.
 */
bool directory_exchange(const char *parent, const char *one, const char *other);
/* Undoes or completes an exchange that a crash interrupted. Needs the lock. False with errno. */
bool directory_exchange_mend(const char *parent);

/*
 * Locks the open directory through its file "lock" until *lock_fd is closed or the process ends.
 * STATUS_LOCKED: another process has it, `error` names it. STATUS_IO. path serves the messages.
 */
enum status MUST_CHECK directory_lock(int dir_fd, const char *path, int *lock_fd, char *error,
                                      size_t error_size);

#endif
