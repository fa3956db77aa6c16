/*
 * A ledger that is given up for a copy may have payments that the copy lacks: the others lost them,
 * and went on. It may be the last one that has them, so it stays as ledger.kept-SEQ, for people. A
 * second name for its file is made before the copy takes its place: no crash comes between.
 */
#include "node/transfer/transfer.h"

#include "base/system/log.h"
#include "ledger/archive/chain.h"
#include "node/datadir/directory.h"
#include "node/datadir/fault.h"
#include "node/transfer/state.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

static const char *const PART = "fetch";

#define KEPT_PREFIX "ledger.kept-"

enum {
    KEPT_PATH_BYTES = PATH_BYTES_MAX + 64,
    COMPARED_RECORDS_MAX = 1000000, /* the newest ones; nodes notice a difference within seconds */
    LOGGED_IDS_MAX = 200            /* `missing` lists all that the cluster lacks */
};

/*
 * Does the ledger have records that the copy lacks? Only its seq and digest are read, so corrupt or
 * stale rows do not matter. If the comparison fails, it may have some.
 */
static bool is_ahead(struct node *node, const char *dir, uint64_t *seq)
{
    struct position own;
    if (!copy_position(node, datadir_ledger_path(node->dir), &own) || own.seq == 0) {
        return false;
    }
    *seq = own.seq;
    return !copy_continues(node, dir, own.seq, &own.digest);
}

/* Is this another file than the ledger's own? */
static bool is_other_file(const char *path, const char *own_path)
{
    struct stat file;
    struct stat own;
    return stat(path, &file) == 0 && (stat(own_path, &own) != 0 || file.st_ino != own.st_ino);
}

int kept_count(const char *data, bool with_files, uint32_t *count)
{
    DIR *stream = opendir(data);
    if (stream == NULL) {
        return errno;
    }
    uint32_t found = 0;
    for (const char *name = directory_next(stream); name != NULL; name = directory_next(stream)) {
        struct stat entry;
        found += strncmp(name, KEPT_PREFIX, sizeof(KEPT_PREFIX) - 1) == 0 &&
                 (with_files || fstatat(dirfd(stream), name, &entry, AT_SYMLINK_NOFOLLOW) != 0 ||
                  !S_ISREG(entry.st_mode));
    }
    const int error = errno;
    (void)closedir(stream);
    *count = error == 0 ? found : *count;
    return error;
}

/* What is lacking to preserve one more ledger, or NULL. */
static const char *lack_of(const struct node *node)
{
    struct statvfs disk;
    const bool is_short =
        statvfs(datadir_path(node->dir), &disk) == 0 &&
        (uint64_t)disk.f_bavail * disk.f_frsize < node->config->disk_reserve_bytes;
    uint32_t count = 0;
    const int error = is_short ? 0 : kept_count(datadir_path(node->dir), true, &count);
    if (error != 0) {
        fail_stop(EXIT_DISK, PART, "cannot list %s: %s", datadir_path(node->dir), strerror(error));
    }
    return is_short ? "space" : count >= KEPT_LEDGERS_MAX ? "place" : NULL;
}

static bool difference_log(void *data, uint64_t seq, const struct uuid *id)
{
    uint32_t *count = data;
    char text[UUID_TEXT_BYTES];
    uuid_format(id, text);
    log_error(PART, "outcome differs from the quorum's: seq=%llu id=%s%s", (unsigned long long)seq,
              text, ++*count == LOGGED_IDS_MAX ? "; further ones are not listed" : "");
    return *count < LOGGED_IDS_MAX;
}

/* What the old ledger has beyond the new one. */
enum surplus {
    SURPLUS_TAIL,    /* later records of the same history */
    SURPLUS_RESULTS, /* other results of the same log entries */
    SURPLUS_ENTRIES  /* records of log entries that the cluster lacks, or it is unknown */
};

/* Also logs the payments that differ. */
static enum surplus surplus_find(struct node *node, const char *dir)
{
    enum surplus surplus = SURPLUS_ENTRIES;
    fault_suspect(true);
    struct ledger *own = copy_open(node, datadir_ledger_path(node->dir));
    struct ledger *copy = copy_open(node, dir);
    if (own != NULL && copy != NULL) {
        const struct position end = ledger_written(copy);
        bool continues = false;
        uint32_t count = 0;
        if (ledger_continues(own, end.seq, &end.digest, &continues) == STATUS_OK && continues) {
            surplus = SURPLUS_TAIL;
        } else {
            surplus = ledger_logs_differ(own, copy) ? SURPLUS_ENTRIES : SURPLUS_RESULTS;
            ledger_differences(own, copy, COMPARED_RECORDS_MAX, difference_log, &count);
        }
    }
    ledger_close(copy);
    ledger_close(own);
    fault_suspect(false);
    return surplus;
}

/* Only the last copy of a log entry is worth stopping the node for. */
static void kept_judge(struct node *node, const char *kept, uint64_t seq, enum surplus surplus,
                       const char *lack)
{
    const bool is_needless = surplus == SURPLUS_TAIL && node->transfer->sender_has_all;
    if (is_needless || lack != NULL) {
        directory_remove_ledger(kept);
    }
    if (is_needless) {
        return;
    }
    if (lack != NULL && (surplus == SURPLUS_ENTRIES || datadir_is_doubted(node->dir))) {
        fail_stop(EXIT_DIVERGED, PART,
                  "this ledger has payments that the other nodes lack, and there is no %s to "
                  "preserve it: move %s/" KEPT_PREFIX "* to another disk, then start again",
                  lack, datadir_path(node->dir));
    }
    if (lack != NULL) {
        log_warn(
            PART,
            "there is no %s to preserve the old ledger at seq %llu: discarding it, because the "
            "cluster has its log entries",
            lack, (unsigned long long)seq);
    } else if (surplus == SURPLUS_TAIL && !datadir_is_doubted(node->dir)) {
        log_warn(PART,
                 "the old ledger reached seq %llu, beyond the transferred one: this node applies "
                 "those entries again. The old ledger stays in %s",
                 (unsigned long long)seq, kept);
    } else {
        log_error(PART,
                  "this ledger had payments up to seq %llu that the other nodes lack: it is "
                  "preserved in %s (docs/reference/recovery.md#different-histories)",
                  (unsigned long long)seq, kept);
    }
}

void kept_look(struct node *node, const char *dir)
{
    uint64_t seq = 0;
    fault_mark_in(datadir_fd(node->dir));
    fault_suspect(true);
    const bool ahead = is_ahead(node, dir, &seq);
    fault_suspect(false);
    if (!ahead) {
        return;
    }
    char kept[KEPT_PATH_BYTES];
    char from[KEPT_PATH_BYTES];
    char to[KEPT_PATH_BYTES + 16];
    const int size = snprintf(kept, sizeof(kept), "%s/" KEPT_PREFIX "%llu", datadir_path(node->dir),
                              (unsigned long long)seq);
    (void)snprintf(from, sizeof(from), "%s/data.mdb", datadir_ledger_path(node->dir));
    (void)snprintf(to, sizeof(to), "%s/data.mdb", kept);
    /* Another history may have ended at the same seq. */
    for (uint32_t number = 2; is_other_file(to, from); number++) {
        (void)snprintf(kept + size, sizeof(kept) - (size_t)size, ".%u", number);
        (void)snprintf(to, sizeof(to), "%s/data.mdb", kept);
    }
    const bool is_new = access(kept, F_OK) != 0;
    const char *lack = is_new ? lack_of(node) : NULL;
    const bool made = directory_make(kept) && (link(from, to) == 0 || errno == EEXIST);
    const int fd = made ? open(kept, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    if (fd < 0 || fsync(fd) != 0) {
        fail_stop(EXIT_DISK, PART, "%s: %s", kept, strerror(errno));
    }
    (void)close(fd);
    /* Its records are read only once, because a corrupt page can crash the reader. */
    kept_judge(node, kept, seq, is_new ? surplus_find(node, dir) : SURPLUS_ENTRIES, lack);
}
