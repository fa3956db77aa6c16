/* Names, writes, reads and removes the files of a download. */
#include "node/transfer/journal_files.h"

#include "base/system/log.h"
#include "node/datadir/directory.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char *const PART = "fetch";

#define DIRECTORY  "ledger.download"
#define SUFFIX     ".journal"
#define UNFINISHED "journal.tmp"

enum { READ_BYTES = 256 * 1024 };

void journal_path(const struct node *node, const char *name, char path[JOURNAL_PATH_BYTES])
{
    (void)snprintf(path, JOURNAL_PATH_BYTES, "%s/" DIRECTORY "%s%s", datadir_path(node->dir),
                   name[0] != '\0' ? "/" : "", name);
}

static void file_path(const struct node *node, uint64_t number, char path[JOURNAL_PATH_BYTES])
{
    char name[32];
    (void)snprintf(name, sizeof(name), "%llu" SUFFIX, (unsigned long long)number);
    journal_path(node, name, path);
}

static __attribute__((noreturn)) void disk_failed(const char *path)
{
    fail_stop(EXIT_DISK, PART, "%s: %s", path, strerror(errno));
}

uint64_t journal_files_first(const struct node *node)
{
    char path[JOURNAL_PATH_BYTES];
    journal_path(node, "", path);
    DIR *dir = opendir(path);
    if (dir == NULL && errno == ENOENT) {
        return 0;
    }
    if (dir == NULL) {
        disk_failed(path);
    }
    uint64_t first = 0;
    for (const char *name = directory_next(dir); name != NULL; name = directory_next(dir)) {
        char *end = NULL;
        const uint64_t number = strtoull(name, &end, 10);
        if (strcmp(end, SUFFIX) == 0 && (first == 0 || number < first)) {
            first = number;
        }
    }
    if (errno != 0) {
        disk_failed(path);
    }
    (void)closedir(dir);
    return first;
}

bool journal_file_exists(const struct node *node, uint64_t number)
{
    char path[JOURNAL_PATH_BYTES];
    file_path(node, number, path);
    return access(path, F_OK) == 0;
}

bool journal_file_write(const struct node *node, uint64_t number, struct text bytes)
{
    char dir[JOURNAL_PATH_BYTES];
    char unfinished[JOURNAL_PATH_BYTES];
    char path[JOURNAL_PATH_BYTES];
    journal_path(node, "", dir);
    journal_path(node, UNFINISHED, unfinished);
    file_path(node, number, path);
    (void)unlink(unfinished);
    const bool written = (number > 1 || directory_make(dir)) &&
                         directory_file_write(unfinished, bytes) && rename(unfinished, path) == 0 &&
                         directory_sync(dir);
    if (!written && errno != ENOSPC) {
        disk_failed(path);
    }
    if (!written) {
        (void)unlink(unfinished);
        (void)unlink(path);
    }
    return written;
}

enum status journal_file_read(const struct node *node, uint64_t number, struct buffer *bytes,
                              struct archive_piece *piece)
{
    char path[JOURNAL_PATH_BYTES];
    file_path(node, number, path);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT) {
        return STATUS_NOT_FOUND;
    }
    buffer_clear(bytes);
    ssize_t count = fd < 0 ? -1 : 1;
    while (count > 0 && buffer_reserve(bytes, READ_BYTES)) {
        count = read(fd, bytes->data + bytes->size, READ_BYTES);
        bytes->size += count > 0 ? (size_t)count : 0;
    }
    /* An unreadable sector makes the file corrupt, so that the node can fetch it again. */
    if (count < 0 && errno != EIO) {
        disk_failed(path);
    }
    (void)close(fd);
    return count == 0 ? archive_read((struct text){(const char *)bytes->data, bytes->size}, piece)
                      : STATUS_CORRUPT;
}

void journal_file_remove(const struct node *node, uint64_t number)
{
    char dir[JOURNAL_PATH_BYTES];
    char path[JOURNAL_PATH_BYTES];
    journal_path(node, "", dir);
    file_path(node, number, path);
    if (unlink(path) == 0 ? !directory_sync(dir) : errno != ENOENT && errno != ENOTDIR) {
        disk_failed(path);
    }
}

void journal_files_clear(const struct node *node)
{
    char path[JOURNAL_PATH_BYTES];
    journal_path(node, UNFINISHED, path);
    (void)unlink(path);
    for (uint64_t number = journal_files_first(node); journal_file_exists(node, number); number++) {
        journal_file_remove(node, number);
    }
}

void journal_files_remove(const struct node *node)
{
    char dir[JOURNAL_PATH_BYTES];
    journal_path(node, "", dir);
    journal_file_remove(node, 1);
    directory_remove(dir);
}
