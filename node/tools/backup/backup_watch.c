/* A place is known by its path as given: a symbolic link may lead elsewhere without its volume. */
#include "node/tools/backup/backup_watch.h"

#include "base/system/clock.h"
#include "node/datadir/file_system.h"
#include "node/datadir/note.h"
#include "node/tools/backup/disks.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Marker files in the backup directory. The backup is complete without them. */
static const struct note_kind note_source = {.name = "source", .magic = "paylBSRC", .version = 1};
static const struct note_kind note_checked = {.name = "checked", .magic = "paylBCHK", .version = 1};

static uint64_t now_s(void)
{
    return (uint64_t)clock_wall_ns(clock_system()) / 1000000000;
}

/* Makes the path absolute, without "." and needless slashes. A very long one is cut off. */
static void path_normalize(const char *given, char path[PATH_BYTES_MAX])
{
    if (given[0] == '/' || getcwd(path, PATH_BYTES_MAX) == NULL || strcmp(path, "/") == 0) {
        path[0] = '\0';
    }
    for (const char *at = given; *at != '\0'; at += strspn(at, "/")) {
        const size_t size = strcspn(at, "/");
        const size_t used = strlen(path);
        if (size > 1 || (size == 1 && *at != '.')) {
            (void)snprintf(path + used, PATH_BYTES_MAX - used, "/%.*s", (int)size, at);
        }
        at += size;
    }
}

static void place_store(const struct backup_watch *watch)
{
    const int fd = open(watch->data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 || backup_record_put(fd, &watch->place) != STATUS_OK) {
        (void)fprintf(stderr,
                      "payledgerd: warning: %s: cannot record this backup, so status and alerts "
                      "will not show it: %s\n",
                      watch->data, strerror(errno));
    }
    if (fd >= 0) {
        (void)close(fd);
    }
}

static bool place_load(struct backup_watch *watch)
{
    struct backup_record record = {0};
    const int fd = open(watch->data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd >= 0) {
        backup_record_read(fd, &record);
        (void)close(fd);
    }
    for (uint32_t i = 0; i < record.count; i++) {
        if (strcmp(record.places[i].path, watch->place.path) == 0) {
            watch->place = record.places[i];
            return true;
        }
    }
    return false;
}

/* A restore cannot use the files behind a gap. */
static uint64_t restorable_seq(struct backup_files *files)
{
    uint32_t count = 0;
    while (count < files->count && backup_files_follows(files, count) == EXIT_DONE) {
        count++;
    }
    return backup_files_before(files, count);
}

/* False if the record does not know the directory. */
static bool watch_init(struct backup_watch *watch, const char *data, const char *path)
{
    *watch = (struct backup_watch){.data = data, .begun_s = now_s()};
    path_normalize(path, watch->place.path);
    return place_load(watch);
}

static void files_compare(struct backup_watch *watch, struct backup_files *files, bool is_known)
{
    struct backup_place *place = &watch->place;
    struct stat directory = {0};
    (void)stat(files->path, &directory);
    const struct backup_state found = {directory.st_dev, directory.st_ino, restorable_seq(files)};
    place->is_apart =
        !file_system_is_in_memory(files->path) && !disks_are_shared(files->path, watch->data);
    if (!is_known) {
        place->last = found;
    } else if (backup_place_compare(place, &found, files->count > 0 || files->is_empty,
                                    watch->begun_s)) {
        place_store(watch); /* before new files hide the loss */
    }
    if (watch->begun_s < place->lost_until_s) {
        (void)fprintf(
            stderr,
            "payledgerd: warning: %s: a backup up to seq %llu has vanished from this directory, in "
            "whole or in part. "
            "Check that its volume is mounted. If the change was intended, delete %s/backups\n",
            place->path, (unsigned long long)place->lost.seq, watch->data);
    }
}

void backup_watch_begin(struct backup_watch *watch, const char *data, struct backup_files *files)
{
    files_compare(watch, files, watch_init(watch, data, files->path));
}

void backup_watch_unusable(const char *data, const char *to)
{
    struct backup_watch watch;
    struct backup_files files;
    /* A directory that merely cannot be read may still have everything. */
    if (backup_files_open(&files, to) == EXIT_DONE ||
        (access(to, F_OK) != 0 && (errno == ENOENT || errno == ENOTDIR))) {
        backup_watch_begin(&watch, data, &files);
    }
    backup_files_close(&files);
}

/* The data directory that the backup came from. False if no run has named it. */
static bool source_read(int backup_fd, char data[PATH_BYTES_MAX])
{
    struct buffer bytes;
    buffer_init(&bytes, NOTE_BYTES_MAX);
    const bool is_read = note_read(backup_fd, &note_source, &bytes) == STATUS_OK && bytes.size > 0;
    (void)snprintf(data, PATH_BYTES_MAX, "%.*s", (int)bytes.size,
                   is_read ? (const char *)bytes.data : "");
    buffer_deinit(&bytes);
    return is_read;
}

void backup_watch_check_begin(const char *from)
{
    char data[PATH_BYTES_MAX];
    struct backup_watch watch;
    const int fd = open(from, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return;
    }
    /* The record is read before the files, because a run may extend both in between. */
    if (source_read(fd, data) && watch_init(&watch, data, from)) {
        struct backup_files files;
        if (backup_files_open(&files, from) == EXIT_DONE) {
            files_compare(&watch, &files, true);
        }
        backup_files_close(&files);
    }
    (void)close(fd);
}

static struct backup_check checked_read(int backup_fd)
{
    struct buffer bytes;
    buffer_init(&bytes, NOTE_BYTES_MAX);
    const bool is_read = note_read(backup_fd, &note_checked, &bytes) == STATUS_OK;
    struct reader reader = reader_of(bytes.data, is_read ? bytes.size : 0);
    const struct backup_check check = backup_check_read(&reader);
    buffer_deinit(&bytes);
    return check;
}

/* False if the data directory is not here, or cannot be written. */
static bool check_deliver(int backup_fd, const char *data, const struct backup_check *check)
{
    struct stat directory;
    const int fd =
        fstat(backup_fd, &directory) == 0 ? open(data, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    if (fd < 0) {
        return false;
    }
    const struct backup_state state = {.device = directory.st_dev, .inode = directory.st_ino};
    const enum status status = backup_record_check(fd, &state, check, now_s());
    (void)close(fd);
    return status == STATUS_OK;
}

/* Tells later checks where the node is, and tells the node of a check that could not reach it. */
static void markers_exchange(const struct backup_watch *watch)
{
    char data[PATH_BYTES_MAX];
    char named[PATH_BYTES_MAX];
    const int fd = open(watch->place.path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return;
    }
    path_normalize(watch->data, data);
    if ((!source_read(fd, named) || strcmp(named, data) != 0) &&
        note_write(fd, &note_source, data, strlen(data)) == STATUS_OK) {
        note_give(fd, &note_source, ".");
    }
    const struct backup_check check = checked_read(fd);
    if (check.end_s != 0) {
        (void)check_deliver(fd, data, &check);
    }
    (void)close(fd);
}

void backup_watch_end(struct backup_watch *watch, uint64_t seq, bool is_complete, int64_t ledger_ns)
{
    const uint64_t ledger_s = (uint64_t)ledger_ns / 1000000000;
    watch->place.last.seq = seq;
    if (is_complete) {
        const bool is_ahead = ledger_s != 0 && watch->begun_s > ledger_s + 1;
        watch->place.complete_s = is_ahead ? ledger_s : watch->begun_s;
        watch->place.complete_seq = seq;
    }
    if (is_complete || seq > 0) { /* otherwise the directory has no file that could vanish */
        place_store(watch);
        markers_exchange(watch);
    }
}

void backup_watch_merge_warned(struct backup_watch *watch)
{
    watch->place.merge_warning_s = watch->begun_s;
    place_store(watch);
}

void backup_watch_checked(const char *from, enum exit_status status, bool is_full, bool lacks_space)
{
    char data[PATH_BYTES_MAX];
    /* The other statuses say nothing about the backup. */
    const bool has_result = status == EXIT_DONE || status == EXIT_DATA || status == EXIT_DISK;
    const int fd = has_result ? open(from, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    if (fd < 0) {
        return;
    }
    const struct backup_check check = {.end_s = now_s(),
                                       .status = (uint8_t)status,
                                       .is_full = is_full,
                                       .lacks_space = lacks_space};
    const struct backup_check old = checked_read(fd);
    const bool has_source = source_read(fd, data);
    if (has_source && !backup_check_replaces(&check, &old, check.end_s)) {
        /* The node may have a failure of this second that a full volume could not record. */
        (void)check_deliver(fd, data, &old);
    } else if (has_source) {
        struct buffer bytes;
        buffer_init(&bytes, NOTE_BYTES_MAX);
        backup_check_write(&bytes, &check);
        const bool is_kept =
            !bytes.failed && note_write(fd, &note_checked, bytes.data, bytes.size) == STATUS_OK;
        const int error = errno;
        buffer_deinit(&bytes);
        note_give(fd, &note_checked, note_source.name);
        if (!check_deliver(fd, data, &check) && !is_kept) {
            (void)fprintf(stderr,
                          "payledgerd: warning: %s: cannot record this check, so status and alerts "
                          "will not show it: %s\n",
                          from, strerror(error));
        }
    }
    (void)close(fd);
}
