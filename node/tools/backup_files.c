/* Finds, reads and writes the files of a backup. */
#include "node/tools/backup_files.h"

#include "base/check.h"
#include "node/datadir/directory.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Of equal length, so that `ls` has them in order. */
#define NAME_FORMAT "%016llu-%016llu.ledger"
enum { NAME_BYTES = 16 + 1 + 16 + 7 + 1, FILE_PATH_BYTES = PATH_BYTES_MAX + NAME_BYTES + 8 };

static void name_of(const struct backup_file *file, char name[NAME_BYTES])
{
    (void)snprintf(name, NAME_BYTES, NAME_FORMAT, (unsigned long long)file->first,
                   (unsigned long long)file->last);
}

static bool name_read(const char *text, struct backup_file *file)
{
    char name[NAME_BYTES];
    char *end = NULL;
    file->first = strtoull(text, &end, 10);
    if (*end != '-') {
        return false;
    }
    file->last = strtoull(end + 1, NULL, 10);
    name_of(file, name);
    return strcmp(name, text) == 0 && file->first >= 1 && file->first <= file->last;
}

static int file_compare(const void *a, const void *b)
{
    const struct backup_file *one = a;
    const struct backup_file *other = b;
    return one->first < other->first ? -1 : one->first > other->first ? 1 : 0;
}

static enum exit_status disk_error(struct backup_files *files, const char *path)
{
    (void)snprintf(files->error, sizeof(files->error), "%s: %s", path, strerror(errno));
    return EXIT_DISK;
}

static struct backup_file file_at(const struct backup_files *files, uint32_t index)
{
    assert(index < files->count);
    struct backup_file file;
    memcpy(&file, files->list.data + index * sizeof(file), sizeof(file));
    return file;
}

uint64_t backup_files_before(const struct backup_files *files, uint32_t index)
{
    return index == 0 ? 0 : file_at(files, index - 1).last;
}

enum exit_status backup_files_follows(struct backup_files *files, uint32_t index)
{
    const uint64_t next = backup_files_before(files, index) + 1;
    const uint64_t first = file_at(files, index).first;
    if (first > next) {
        (void)snprintf(files->error, sizeof(files->error),
                       "%s: a file that begins with seq %llu is missing", files->path,
                       (unsigned long long)next);
    } else if (first < next) {
        (void)snprintf(files->error, sizeof(files->error), "%s: two files have seq %llu",
                       files->path, (unsigned long long)first);
    }
    return first == next ? EXIT_DONE : EXIT_DATA;
}

enum exit_status backup_files_open(struct backup_files *files, const char *path)
{
    *files = (struct backup_files){.count = 0};
    buffer_init(&files->list, BACKUP_LIST_BYTES_MAX);
    buffer_init(&files->bytes, BACKUP_PIECE_BYTES_MAX);
    (void)snprintf(files->path, sizeof(files->path), "%s", path);
    DIR *dir = opendir(path);
    if (dir == NULL) {
        return disk_error(files, path);
    }
    for (const char *name = directory_next(dir); name != NULL; name = directory_next(dir)) {
        struct backup_file file;
        if (name_read(name, &file)) {
            write_bytes(&files->list, &file, sizeof(file));
            files->count++;
        }
    }
    const int reason = files->list.failed ? ENOMEM : errno;
    (void)closedir(dir);
    if (reason != 0) {
        errno = reason;
        return disk_error(files, path);
    }
    if (files->count > 0) {
        qsort(files->list.data, files->count, sizeof(struct backup_file), file_compare);
    }
    return EXIT_DONE;
}

void backup_files_close(struct backup_files *files)
{
    buffer_deinit(&files->list);
    buffer_deinit(&files->bytes);
}

uint32_t backup_files_find(const struct backup_files *files, uint64_t seq)
{
    uint32_t index = 0;
    while (index < files->count && file_at(files, index).last < seq) {
        index++;
    }
    return index;
}

/* The whole file into files->bytes. False with errno. */
static bool bytes_read(struct backup_files *files, const char *path)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t count = fd < 0 ? -1 : 1;
    buffer_clear(&files->bytes);
    while (count > 0) {
        if (!buffer_reserve(&files->bytes, 1024 * 1024)) {
            errno = EFBIG;
            count = -1;
            break;
        }
        count = read(fd, files->bytes.data + files->bytes.size, 1024 * 1024);
        files->bytes.size += count > 0 ? (size_t)count : 0;
    }
    const int reason = errno;
    if (fd >= 0) {
        (void)close(fd);
    }
    errno = reason;
    return count == 0;
}

enum exit_status backup_files_read(struct backup_files *files, uint32_t index,
                                   struct archive_piece *piece)
{
    const struct backup_file file = file_at(files, index);
    char name[NAME_BYTES];
    char path[FILE_PATH_BYTES];
    name_of(&file, name);
    (void)snprintf(path, sizeof(path), "%s/%s", files->path, name);
    if (!bytes_read(files, path)) {
        return disk_error(files, path);
    }
    const struct text bytes = {(const char *)files->bytes.data, files->bytes.size};
    enum status status = archive_read(bytes, piece);
    if (status == STATUS_OK && (piece->first != file.first || piece->last != file.last)) {
        status = STATUS_CORRUPT;
    }
    if (status != STATUS_OK) {
        (void)snprintf(files->error, sizeof(files->error), "%s: %s", path,
                       status == STATUS_NEWER ? "was written by a newer program than this one"
                                              : "is damaged");
        return status == STATUS_NEWER ? EXIT_NEWER : EXIT_DATA;
    }
    return EXIT_DONE;
}

enum { WRITE_STEP_BYTES = 512 * 1024 };

/* Little at a time: a node that shares the disk would wait with its log for all of it at once. */
static bool file_write(const char *path, struct text bytes)
{
    const int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    size_t done = 0;
    if (fd < 0) {
        return false;
    }
    while (done < bytes.size) {
        const size_t left = bytes.size - done;
        const ssize_t count =
            write(fd, bytes.data + done, left < WRITE_STEP_BYTES ? left : WRITE_STEP_BYTES);
        if (count < 0 && errno != EINTR) {
            break;
        }
        if (count > 0 && sync_file_range(fd, (off_t)done, count,
                                         SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER) != 0) {
            break;
        }
        done += count > 0 ? (size_t)count : 0;
    }
    const bool written = done == bytes.size && fsync(fd) == 0;
    const int reason = errno;
    (void)close(fd);
    errno = reason;
    return written;
}

enum exit_status backup_files_add(struct backup_files *files, const struct archive_piece *piece,
                                  struct text bytes)
{
    const struct backup_file file = {piece->first, piece->last};
    char name[NAME_BYTES];
    char path[FILE_PATH_BYTES];
    char unfinished[FILE_PATH_BYTES];
    name_of(&file, name);
    (void)snprintf(path, sizeof(path), "%s/%s", files->path, name);
    (void)snprintf(unfinished, sizeof(unfinished), "%s/unfinished", files->path);
    if (!file_write(unfinished, bytes)) {
        return disk_error(files, unfinished);
    }
    if (rename(unfinished, path) != 0 || !directory_sync(files->path)) {
        return disk_error(files, path);
    }
    write_bytes(&files->list, &file, sizeof(file));
    files->count++;
    return EXIT_DONE;
}
