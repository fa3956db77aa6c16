#include "tests/simulation/backup.h"

#include "base/check.h"
#include "consensus/raft/offline.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* All that a node keeps beside raft's log; the identity first. */
static const char *const names[] = {"identity",   "peers",     "needs-state",
                                    "copy-index", "log-index", "log-cut",
                                    "doubt",      "agreed",    "ledger/data.mdb"};

struct file {
    uint8_t *bytes; /* NULL: absent */
    size_t size;
};

struct backup {
    struct disk disk;
    struct file files[ARRAY_COUNT(names)];
};

static void path_of(const struct process *process, size_t i, char path[PATH_BYTES_MAX + 32])
{
    (void)snprintf(path, PATH_BYTES_MAX + 32, "%s/%s", process->config.data, names[i]);
}

static struct file file_read(const char *path)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        assert(errno == ENOENT);
        return (struct file){0};
    }
    struct stat info;
    const int failed = fstat(fd, &info);
    assert(failed == 0);
    struct file file = {.size = (size_t)info.st_size};
    file.bytes = malloc(file.size + 1);
    assert(file.bytes != NULL);
    const ssize_t size = read(fd, file.bytes, file.size);
    assert(size == (ssize_t)file.size);
    (void)close(fd);
    return file;
}

static void file_write(const char *path, const struct file *file)
{
    const int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    assert(fd >= 0);
    const ssize_t size = write(fd, file->bytes, file->size);
    assert(size == (ssize_t)file->size);
    (void)close(fd);
}

struct backup *backup_take(const struct process *process)
{
    assert(!process->up);
    struct backup *backup = calloc(1, sizeof(*backup));
    assert(backup != NULL);
    disk_copy(&backup->disk, &process->disk);
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        char path[PATH_BYTES_MAX + 32];
        path_of(process, i, path);
        backup->files[i] = file_read(path);
    }
    return backup;
}

void backup_put_back(struct process *process, struct backup *backup, enum backup_way way)
{
    assert(!process->up);
    disk_copy(&process->disk, &backup->disk);
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        char path[PATH_BYTES_MAX + 32];
        path_of(process, i, path);
        if (way == BACKUP_FILES || backup->files[i].bytes == NULL) {
            (void)unlink(path);
        }
        if (backup->files[i].bytes != NULL) {
            file_write(path, &backup->files[i]);
        }
        free(backup->files[i].bytes);
    }
    free(backup);
    pages_forget(&process->pages);
    process->rotten = true;
    world_note("back in time", process->id, disk_last(&process->disk));
}

/* In place of the product's, which would bring raft's real disk into this program. */
enum status consensus_format_behind(const char *dir, const struct consensus_manifest *state,
                                    const struct consensus_peer *peers, uint32_t peers_count,
                                    char *error, size_t error_size)
{
    (void)state;
    (void)peers;
    (void)peers_count;
    (void)snprintf(error, error_size, "%s: a virtual disk is never restored", dir);
    return STATUS_INVALID;
}
