/*
 * Stops a node whose files are deleted, moved or replaced while it runs. Writes to its open
 * descriptors would still succeed, and it would acknowledge entries that no restart finds.
 * consensus/raft/log_watch.c does the same for the log's segments.
 */
#include "node/recovery/recovery.h"

#include "base/system/log.h"
#include "node/state/errand.h"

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
    uint64_t device, inode; /* inode 0: it is absent, or not seen yet */
};

struct watched_files {
    struct watched_file seen[ARRAY_COUNT(FILES)];
    uint64_t look_at_ns;
    struct errand errand; /* fills in `found` */
    struct watched_file found[ARRAY_COUNT(FILES)];
    bool has_failed[ARRAY_COUNT(FILES)]; /* a failing disk is reported by the next write */
};

void files_open(struct node *node)
{
    node->files = node_state_new(node, sizeof(*node->files));
}

static void files_look(struct node *node)
{
    for (size_t i = 0; i < ARRAY_COUNT(FILES); i++) {
        char path[PATH_BYTES_MAX + sizeof("/ledger/data.mdb")];
        (void)snprintf(path, sizeof(path), "%s%s", datadir_path(node->dir), FILES[i].name);
        struct stat file = {0};
        node->files->has_failed[i] = stat(path, &file) != 0 && errno != ENOENT && errno != ENOTDIR;
        node->files->found[i] = (struct watched_file){.device = file.st_dev, .inode = file.st_ino};
    }
}

static void files_compare(struct node *node)
{
    for (size_t i = 0; i < ARRAY_COUNT(FILES); i++) {
        const struct watched_file *found = &node->files->found[i];
        struct watched_file *seen = &node->files->seen[i];
        if (node->files->has_failed[i]) {
            continue;
        }
        if (seen->inode == 0) {
            *seen = *found;
        }
        if (seen->inode != found->inode || seen->device != found->device ||
            (found->inode == 0 && !FILES[i].may_be_absent)) {
            fail_stop(EXIT_DISK, "files", "%s%s " FILE_GONE_TEXT, datadir_path(node->dir),
                      FILES[i].name);
        }
    }
}

void files_tick(struct node *node, uint64_t now_ns)
{
    if (now_ns >= node->files->look_at_ns && !node->files->errand.is_busy) {
        node->files->look_at_ns = now_ns + (uint64_t)FILES_WATCH_MS * 1000000;
        errand_start(node, &node->files->errand, files_look, files_compare);
    }
}
