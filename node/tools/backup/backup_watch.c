/* A place is known by its path as given: a symbolic link may lead elsewhere without its volume. */
#include "node/tools/backup/backup_watch.h"

#include "base/system/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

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

void backup_watch_begin(struct backup_watch *watch, const char *data, struct backup_files *files)
{
    *watch = (struct backup_watch){.data = data,
                                   .begun_s = (uint64_t)clock_wall_ns(clock_system()) / 1000000000};
    struct backup_place *place = &watch->place;
    path_normalize(files->path, place->path);
    struct stat directory = {0};
    (void)stat(files->path, &directory);
    const struct backup_state found = {directory.st_dev, directory.st_ino, restorable_seq(files)};
    if (!place_load(watch)) {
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
            place->path, (unsigned long long)place->lost.seq, data);
    }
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

void backup_watch_end(struct backup_watch *watch, uint64_t seq, bool is_complete)
{
    watch->place.last.seq = seq;
    if (is_complete) {
        watch->place.complete_s = watch->begun_s;
        watch->place.complete_seq = seq;
    }
    if (is_complete || seq > 0) { /* otherwise the directory has no file that could vanish */
        place_store(watch);
    }
}
