/*
 * Stops a node whose files are deleted, moved or replaced while it runs. Writes to its open
 * descriptors would still succeed, and it would acknowledge entries that no restart finds.
 * consensus/raft/log_watch.c does the same for the log's segments.
 */
#include "node/recovery/recovery.h"

#include "base/system/log.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>

static const struct {
    const char *name;
    bool may_be_absent; /* until libraft first writes it */
} FILES[] = {{"", false},
             {"/identity", false},
             {"/raft", false},
             {"/raft/owner", false},
             {"/raft/metadata1", true},
             {"/raft/metadata2", true},
             {"/ledger", false},
             {"/ledger/data.mdb", false},
             {"/ledger/lock.mdb", false}};

struct watched_file {
    uint64_t device, inode; /* inode 0: not seen yet */
};

struct watched_files {
    struct watched_file seen[ARRAY_COUNT(FILES)];
    uint64_t look_at_ns;
};

void files_open(struct node *node)
{
    node->files = node_state_new(node, sizeof(*node->files));
}

void files_tick(struct node *node, uint64_t now_ns)
{
    if (now_ns < node->files->look_at_ns) {
        return;
    }
    node->files->look_at_ns = now_ns + (uint64_t)FILES_WATCH_MS * 1000000;
    for (size_t i = 0; i < ARRAY_COUNT(FILES); i++) {
        char path[PATH_BYTES_MAX + sizeof("/ledger/data.mdb")];
        (void)snprintf(path, sizeof(path), "%s%s", datadir_path(node->dir), FILES[i].name);
        struct stat file = {0};
        if (stat(path, &file) != 0 && errno != ENOENT && errno != ENOTDIR) {
            continue; /* a failing disk is reported by the next write */
        }
        struct watched_file *seen = &node->files->seen[i];
        if (seen->inode == 0) {
            *seen = (struct watched_file){.device = file.st_dev, .inode = file.st_ino};
        }
        if (seen->inode != file.st_ino || seen->device != file.st_dev ||
            (file.st_ino == 0 && !FILES[i].may_be_absent)) {
            fail_stop(EXIT_DISK, "files", "%s " FILE_GONE_TEXT, path);
        }
    }
}
