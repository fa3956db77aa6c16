/* Finds, reads and writes the files of a backup. */
#include "node/tools/backup/backup_files.h"

#include "base/check.h"
#include "base/mutant.h"
#include "node/datadir/directory.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

/* Of equal length, so that `ls` has them in order. */
#define NAME_FORMAT     "%016llu-%016llu.ledger"
#define LOCK_NAME       "backup.lock"
#define EMPTY_NAME      "empty"
#define UNFINISHED_NAME "unfinished"

enum {
    OVERLAPS_COMPARED_MAX = 16, /* with one file, since merged files can cover millions */
    PEEK_BYTES = ARCHIVE_HEAD_BYTES + RECORD_BYTES_MAX + 16
};

static void name_of(const struct backup_file *file, char name[BACKUP_NAME_BYTES])
{
    (void)snprintf(name, BACKUP_NAME_BYTES, NAME_FORMAT, (unsigned long long)file->first,
                   (unsigned long long)file->last);
}

void backup_files_path(const struct backup_files *files, const struct backup_file *file,
                       char path[BACKUP_PATH_BYTES])
{
    char name[BACKUP_NAME_BYTES];
    name_of(file, name);
    (void)snprintf(path, BACKUP_PATH_BYTES, "%s/%s", files->path, name);
}

static bool name_read(const char *text, struct backup_file *file)
{
    char name[BACKUP_NAME_BYTES];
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
    if (one->first != other->first) {
        return one->first < other->first ? -1 : 1;
    }
    return (one->last < other->last) - (one->last > other->last); /* the longest first */
}

static enum exit_status disk_error(struct backup_files *files, const char *path)
{
    const int reason = errno;
    (void)snprintf(files->error, sizeof(files->error), "%s: %s", path, strerror(reason));
    errno = reason;
    return EXIT_DISK;
}

struct backup_file backup_files_at(const struct backup_files *files, uint32_t index)
{
    assert(index < files->count);
    struct backup_file file;
    memcpy(&file, files->list.data + index * sizeof(file), sizeof(file));
    return file;
}

uint64_t backup_files_before(const struct backup_files *files, uint32_t index)
{
    return index == 0 ? 0 : backup_files_at(files, index - 1).last;
}

enum exit_status backup_files_follows(struct backup_files *files, uint32_t index)
{
    const uint64_t next = backup_files_before(files, index) + 1;
    const uint64_t first = backup_files_at(files, index).first;
    if (first > next) {
        (void)snprintf(files->error, sizeof(files->error),
                       "%s: the file that begins with seq %llu is missing", files->path,
                       (unsigned long long)next);
    }
    return first <= next ? EXIT_DONE : EXIT_DATA;
}

static bool head_read(const struct backup_files *files, const struct backup_file *file,
                      uint8_t head[ARCHIVE_HEAD_BYTES])
{
    char path[BACKUP_PATH_BYTES];
    backup_files_path(files, file, path);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    const bool whole = read(fd, head, ARCHIVE_HEAD_BYTES) == ARCHIVE_HEAD_BYTES;
    (void)close(fd);
    return whole;
}

/* A corrupt file is reported when a reader needs it. */
static bool clusters_differ(struct backup_files *files, const struct backup_file *one,
                            const struct backup_file *other)
{
    uint8_t heads[2][ARCHIVE_HEAD_BYTES];
    struct archive_piece piece;
    return head_read(files, one, heads[0]) && head_read(files, other, heads[1]) &&
           archive_heads_differ(heads[0], heads[1]) &&
           backup_files_load(files, one, &piece) != EXIT_DATA &&
           backup_files_load(files, other, &piece) != EXIT_DATA;
}

/* Moves the files that add nothing to those before them to files->covered. */
static enum exit_status overlaps_drop(struct backup_files *files)
{
    struct backup_file *list = (struct backup_file *)(void *)files->list.data;
    uint32_t kept = 1;
    uint32_t compared = 0;
    for (uint32_t i = 1; i < files->count; i++) {
        const struct backup_file *before = &list[kept - 1];
        const bool adds = list[i].last > before->last;
        compared = adds ? 0 : compared + 1;
        if (list[i].first <= before->last && compared <= OVERLAPS_COMPARED_MAX &&
            clusters_differ(files, before, &list[i])) {
            (void)snprintf(files->error, sizeof(files->error),
                           "%s: two files have seq %llu, and they belong to different clusters. "
                           "Give each cluster its own backup directory",
                           files->path, (unsigned long long)list[i].first);
            return EXIT_DATA;
        }
        if (adds) {
            list[kept++] = list[i];
        } else {
            write_bytes(&files->covered, &list[i], sizeof(*list));
        }
    }
    files->count = kept;
    files->list.size = kept * sizeof(*list);
    return EXIT_DONE;
}

static enum exit_status files_list(struct backup_files *files, const char *path,
                                   const struct backup_file *omitted)
{
    *files = (struct backup_files){.count = 0};
    buffer_init(&files->list, BACKUP_LIST_BYTES_MAX);
    buffer_init(&files->covered, BACKUP_LIST_BYTES_MAX);
    buffer_init(&files->bytes, BACKUP_PIECE_BYTES_MAX);
    (void)snprintf(files->path, sizeof(files->path), "%s", path);
    bool marked = false;
    DIR *dir = opendir(path);
    if (dir == NULL) {
        return disk_error(files, path);
    }
    for (const char *name = directory_next(dir); name != NULL; name = directory_next(dir)) {
        struct backup_file file;
        if (name_read(name, &file) && file_compare(&file, omitted) != 0) {
            write_bytes(&files->list, &file, sizeof(file));
            files->count++;
        }
        marked = marked || strcmp(name, EMPTY_NAME) == 0;
    }
    const int reason = files->list.failed ? ENOMEM : errno;
    (void)closedir(dir);
    if (reason != 0) {
        errno = reason;
        return disk_error(files, path);
    }
    if (files->count == 0) {
        files->is_empty = marked;
        return EXIT_DONE;
    }
    qsort(files->list.data, files->count, sizeof(struct backup_file), file_compare);
    return overlaps_drop(files);
}

enum exit_status backup_files_open(struct backup_files *files, const char *path)
{
    return files_list(files, path, &(struct backup_file){0});
}

bool backup_files_bypass(struct backup_files *files, uint32_t index)
{
    const struct backup_file file = backup_files_at(files, index);
    uint64_t reached = backup_files_before(files, index);
    struct backup_files now;
    bool is_whole = files_list(&now, files->path, &file) == EXIT_DONE;
    const uint32_t begin = is_whole ? backup_files_find(&now, reached + 1) : 0;
    const uint32_t last =
        is_whole ? backup_files_find(&now, backup_files_before(files, files->count)) : 0;
    is_whole = is_whole && last < now.count;
    for (uint32_t i = begin; is_whole && reached < file.last; i++) {
        is_whole = backup_files_at(&now, i).first <= reached + 1;
        reached = backup_files_at(&now, i).last;
    }
    const size_t size = (last + 1 - begin) * sizeof(file);
    is_whole = is_whole && buffer_reserve(&files->list, size);
    if (is_whole) {
        buffer_truncate(&files->list, index * sizeof(file));
        write_bytes(&files->list, now.list.data + begin * sizeof(file), size);
        files->count = index + last + 1 - begin;
    }
    backup_files_close(&now);
    return is_whole;
}

static enum exit_status other_run(struct backup_files *files)
{
    (void)snprintf(files->error, sizeof(files->error),
                   "%s: in use by another backup, probably on another host. Try again later",
                   files->path);
    return EXIT_AGAIN;
}

/* A run that is still writing one of them notices the removal, and gives way. */
static void unfinished_remove(const struct backup_files *files)
{
    DIR *dir = opendir(files->path);
    if (dir == NULL) {
        return;
    }
    for (const char *name = directory_next(dir); name != NULL; name = directory_next(dir)) {
        if (strcmp(name, UNFINISHED_NAME) == 0 ||
            strncmp(name, UNFINISHED_NAME ".", sizeof(UNFINISHED_NAME)) == 0) {
            (void)unlinkat(dirfd(dir), name, 0);
        }
    }
    (void)closedir(dir);
}

/* NFS passes a lock to its server only if it is on a file that is open for writing. */
enum exit_status backup_files_lock(struct backup_files *files)
{
    char path[BACKUP_PATH_BYTES];
    (void)snprintf(path, sizeof(path), "%s/" LOCK_NAME, files->path);
    files->lock_fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    files->is_locked = files->lock_fd >= 0;
    if (!files->is_locked) {
        return disk_error(files, path);
    }
    if (flock(files->lock_fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
        return other_run(files);
    }
    unfinished_remove(files);
    return EXIT_DONE;
}

uint64_t backup_files_size(const struct backup_files *files)
{
    uint64_t size = 0;
    for (uint32_t i = 0; i < files->count; i++) {
        const struct backup_file file = backup_files_at(files, i);
        char path[BACKUP_PATH_BYTES];
        struct stat found;
        backup_files_path(files, &file, path);
        size += stat(path, &found) == 0 ? (uint64_t)found.st_size : 0;
    }
    return size;
}

void backup_files_close(struct backup_files *files)
{
    if (files->is_locked) {
        (void)close(files->lock_fd);
    }
    buffer_deinit(&files->list);
    buffer_deinit(&files->covered);
    buffer_deinit(&files->bytes);
}

uint32_t backup_files_find(const struct backup_files *files, uint64_t seq)
{
    uint32_t index = 0;
    while (index < files->count && backup_files_at(files, index).last < seq) {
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

enum exit_status backup_files_load(struct backup_files *files, const struct backup_file *file,
                                   struct archive_piece *piece)
{
    char path[BACKUP_PATH_BYTES];
    backup_files_path(files, file, path);
    if (!bytes_read(files, path)) {
        return disk_error(files, path);
    }
    const struct text bytes = {(const char *)files->bytes.data, files->bytes.size};
    enum status status = archive_read(bytes, piece);
    if (status == STATUS_OK && (piece->first != file->first || piece->last != file->last)) {
        status = STATUS_CORRUPT;
    }
    if (status != STATUS_OK) {
        (void)snprintf(files->error, sizeof(files->error), "%s: %s", path,
                       status == STATUS_NEWER ? "was written by a newer version of payledger"
                                              : "is corrupt");
        return status == STATUS_NEWER ? EXIT_NEWER : EXIT_DATA;
    }
    return EXIT_DONE;
}

enum exit_status backup_files_read(struct backup_files *files, uint32_t index,
                                   struct archive_piece *piece)
{
    struct backup_file file = backup_files_at(files, index);
    const enum exit_status status = backup_files_load(files, &file, piece);
    const bool is_gone = status == EXIT_DISK && (errno == ENOENT || errno == ESTALE) &&
                         !MUTANT("reader-needs-listed-file");
    const bool is_bad = status != EXIT_DONE && files->bypasses_bad && files->covered.size > 0;
    if (files->is_locked || !(is_gone || is_bad) || !backup_files_bypass(files, index)) {
        return status;
    }
    if (!is_gone) {
        (void)fprintf(stderr, "payledgerd: warning: %s. Using other files with its records\n",
                      files->error);
    }
    file = backup_files_at(files, index);
    return backup_files_load(files, &file, piece);
}

bool backup_files_peek(const struct backup_files *files, uint32_t index,
                       struct archive_start *start, uint64_t *size)
{
    const struct backup_file file = backup_files_at(files, index);
    char path[BACKUP_PATH_BYTES];
    char bytes[PEEK_BYTES];
    struct stat about;
    backup_files_path(files, &file, path);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    const ssize_t count = fstat(fd, &about) == 0 ? read(fd, bytes, sizeof(bytes)) : -1;
    (void)close(fd);
    if (count < 0 || !archive_peek((struct text){bytes, (size_t)count}, start)) {
        return false;
    }
    *size = (uint64_t)about.st_size;
    return true;
}

enum exit_status backup_files_mark_empty(struct backup_files *files)
{
    char path[BACKUP_PATH_BYTES];
    (void)snprintf(path, sizeof(path), "%s/" EMPTY_NAME, files->path);
    return directory_file_write(path, TEXT("")) && directory_sync(files->path)
               ? EXIT_DONE
               : disk_error(files, path);
}

/* Lists the directory again. *last: the seq at which the backup ends now. */
static enum exit_status end_read(struct backup_files *files, uint64_t *last)
{
    struct backup_files now;
    const enum exit_status status = backup_files_open(&now, files->path);
    if (status == EXIT_DONE) {
        *last = backup_files_before(&now, now.count);
    } else {
        memcpy(files->error, now.error, sizeof(files->error));
    }
    backup_files_close(&now);
    return status;
}

/* A link never replaces a file. File systems without links get a rename. */
static enum exit_status file_publish(struct backup_files *files, const char *unfinished,
                                     const char *path)
{
    uint64_t last = 0;
    const enum exit_status status = end_read(files, &last);
    if (status != EXIT_DONE) {
        return status;
    }
    if (last != backup_files_before(files, files->count)) {
        return other_run(files);
    }
    if (link(unfinished, path) != 0 && (errno == EEXIST || rename(unfinished, path) != 0)) {
        return errno == EEXIST || errno == ENOENT || errno == ESTALE ? other_run(files)
                                                                     : disk_error(files, path);
    }
    /* Only an empty directory accepts any cluster, so only a first file can meet a foreign one. */
    if (last == 0 && end_read(files, &last) == EXIT_DATA) {
        (void)unlink(path);
        return EXIT_DATA;
    }
    return EXIT_DONE;
}

static void unfinished_name(const struct backup_files *files, char path[BACKUP_PATH_BYTES])
{
    unsigned long long run = 0;
    random_bytes(&run, sizeof(run));
    (void)snprintf(path, BACKUP_PATH_BYTES, "%s/" UNFINISHED_NAME ".%016llx", files->path, run);
}

enum exit_status backup_files_add(struct backup_files *files, const struct archive_piece *piece,
                                  struct text bytes)
{
    const struct backup_file file = {piece->first, piece->last};
    char path[BACKUP_PATH_BYTES];
    char unfinished[BACKUP_PATH_BYTES];
    backup_files_path(files, &file, path);
    unfinished_name(files, unfinished);
    const enum exit_status status =
        directory_file_write(unfinished, bytes) ? file_publish(files, unfinished, path)
        : errno == ENOENT || errno == ESTALE    ? other_run(files)
                                                : disk_error(files, unfinished);
    (void)unlink(unfinished);
    if (status != EXIT_DONE) {
        return status;
    }
    if (files->count == 0) {
        (void)snprintf(unfinished, sizeof(unfinished), "%s/" EMPTY_NAME, files->path);
        (void)unlink(unfinished);
    }
    if (!directory_sync(files->path)) {
        return disk_error(files, path);
    }
    write_bytes(&files->list, &file, sizeof(file));
    files->count++;
    return EXIT_DONE;
}

enum exit_status backup_files_cover(struct backup_files *files, const struct backup_file *file,
                                    struct text bytes)
{
    char path[BACKUP_PATH_BYTES];
    char unfinished[BACKUP_PATH_BYTES];
    struct stat owner;
    backup_files_path(files, file, path);
    unfinished_name(files, unfinished);
    const bool is_written = directory_file_write(unfinished, bytes);
    /* A run of root must not take records away from the backup's owner. */
    if (is_written && geteuid() == 0 && stat(files->path, &owner) == 0) {
        (void)!lchown(unfinished, owner.st_uid, owner.st_gid);
    }
    if (is_written && rename(unfinished, path) == 0 && directory_sync(files->path)) {
        return EXIT_DONE;
    }
    const enum exit_status status =
        errno == ENOENT || errno == ESTALE ? other_run(files) : disk_error(files, path);
    (void)unlink(unfinished);
    return status;
}

enum exit_status backup_files_replace(struct backup_files *files, uint32_t index,
                                      const struct archive_piece *piece, struct text bytes)
{
    const struct backup_file old = backup_files_at(files, index);
    const struct backup_file file = {piece->first, piece->last};
    char old_path[BACKUP_PATH_BYTES];
    char path[BACKUP_PATH_BYTES];
    char aside[BACKUP_PATH_BYTES + sizeof(BACKUP_OUTVOTED)];
    char unfinished[BACKUP_PATH_BYTES];
    assert(file.last == old.last && file.first >= old.first);
    backup_files_path(files, &old, old_path);
    backup_files_path(files, &file, path);
    (void)snprintf(aside, sizeof(aside), "%s" BACKUP_OUTVOTED, old_path);
    unfinished_name(files, unfinished);
    (void)unlink(aside); /* of an interrupted run */
    if (!bytes_read(files, old_path) || !directory_file_write(aside, text_in(&files->bytes)) ||
        !directory_file_write(unfinished, bytes) || rename(unfinished, path) != 0 ||
        (file.first != old.first && unlink(old_path) != 0) || !directory_sync(files->path)) {
        return disk_error(files, path);
    }
    memcpy(files->list.data + index * sizeof(file), &file, sizeof(file));
    return EXIT_DONE;
}
