/*
 * Copies the records of a node's ledger that are not in the backup yet. It runs beside the node: it
 * has the lowest priority, reads at a bounded rate, and in short transactions, as LMDB can not use
 * old pages again meanwhile.
 */
#include "node/tools/backup.h"

#include "base/check.h"
#include "base/system/clock.h"
#include "base/system/process.h"
#include "gateway/http/http_ask.h"
#include "ledger/archive/archive.h"
#include "node/datadir/directory.h"
#include "node/datadir/identity.h"
#include "node/tools/backup_files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { BACKUP_BYTES_PER_US = 20, CROWDED_RESTS = 5, NICE_LOWEST = 19, READY_ASK_MS = 10000 };

struct backup {
    const struct config *config;
    struct ledger *ledger;
    struct identity identity;
    struct position position; /* where the backup will end */
    struct backup_files files;
    int lock_fd;
    uint64_t cpu_us, preemptions; /* at the last rest */
};

static enum exit_status tell(enum exit_status status, const char *path, const char *what)
{
    (void)fprintf(stderr, "payledgerd: %s%s%s\n", path, path[0] != '\0' ? ": " : "", what);
    return status;
}

static enum exit_status source_open(struct backup *backup)
{
    static struct metrics metrics;
    const char *data = backup->config->data;
    char path[PATH_BYTES_MAX + 8];
    char error[512];
    const int fd = open(data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const enum status found = fd < 0 ? STATUS_IO : identity_read(fd, &backup->identity);
    if (fd >= 0) {
        (void)close(fd);
    }
    if (found != STATUS_OK) {
        return tell(EXIT_DATA, data, "holds no node");
    }
    (void)snprintf(path, sizeof(path), "%s/ledger", data);
    const struct ledger_options options = {.path = path,
                                           .map_bytes = backup->config->map_bytes,
                                           .metrics = &metrics,
                                           .read_only = true,
                                           .records_only = true};
    const enum status status = ledger_open(&backup->ledger, &options, error, sizeof(error));
    if (status != STATUS_OK) {
        return tell(status == STATUS_NEWER ? EXIT_NEWER : EXIT_DATA, "", error);
    }
    backup->position = ledger_written(backup->ledger);
    return EXIT_DONE;
}

static enum exit_status target_open(struct backup *backup, const char *to)
{
    char error[BACKUP_ERROR_BYTES];
    if (strlen(to) >= PATH_BYTES_MAX || !directory_make_all(to)) {
        return tell(EXIT_DISK, to, strerror(errno));
    }
    const int fd = open(to, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return tell(EXIT_DISK, to, strerror(errno));
    }
    const enum status status = directory_lock(fd, to, &backup->lock_fd, error, sizeof(error));
    (void)close(fd);
    if (status != STATUS_OK) {
        return tell(status == STATUS_LOCKED ? EXIT_AGAIN : EXIT_DISK, "", error);
    }
    enum exit_status opened = backup_files_open(&backup->files, to);
    for (uint32_t i = 0; i < backup->files.count && opened == EXIT_DONE; i++) {
        opened = backup_files_follows(&backup->files, i);
    }
    return opened == EXIT_DONE ? opened : tell(opened, "", backup->files.error);
}

/* Where the backup ends, behind which the next piece begins. */
static enum exit_status end_find(struct backup *backup, struct archive_piece *end)
{
    const char *path = backup->files.path;
    *end = (struct archive_piece){.cluster_id = backup->identity.self.cluster_id};
    if (backup->files.count == 0) {
        return EXIT_DONE;
    }
    const enum exit_status status = backup_files_read(&backup->files, backup->files.count - 1, end);
    if (status != EXIT_DONE) {
        return tell(status, "", backup->files.error);
    }
    if (!digest_equal(&end->cluster_id, &backup->identity.self.cluster_id)) {
        return tell(EXIT_DATA, path, "is the backup of another cluster: a restored one is another");
    }
    if (end->last > backup->position.seq) {
        return tell(EXIT_AGAIN, path, "is ahead of this node, which may still catch up");
    }
    return EXIT_DONE;
}

/*
 * Priorities count only within one control group or session, and cron has its own. So where others
 * have wanted the processor, it rests for a multiple of what it has taken.
 */
static void rest(void *data, size_t bytes)
{
    struct backup *backup = data;
    const uint64_t cpu_us = process_cpu_us();
    const uint64_t preemptions = process_thread_preemptions();
    const uint64_t crowded_us =
        preemptions != backup->preemptions ? CROWDED_RESTS * (cpu_us - backup->cpu_us) : 0;
    const uint64_t paced_us = bytes / BACKUP_BYTES_PER_US;
    backup->cpu_us = cpu_us;
    backup->preemptions = preemptions;
    (void)usleep((useconds_t)(crowded_us > paced_us ? crowded_us : paced_us));
}

/* The last digest is the ledger's own: all records before it are those that made the ledger. */
static enum exit_status digest_check(const struct backup *backup, const struct archive_piece *end)
{
    return end->last < backup->position.seq || digest_equal(&end->digest, &backup->position.digest)
               ? EXIT_DONE
               : tell(EXIT_DATA, backup->config->data,
                      "its records and those of the backup do not lead to its digest: "
                      "`payledgerd check` says which are wrong");
}

static enum exit_status pieces_write(struct backup *backup, struct archive_piece *end)
{
    enum exit_status status = digest_check(backup, end);
    struct buffer bytes;
    buffer_init(&bytes, BACKUP_PIECE_BYTES_MAX);
    while (status == EXIT_DONE && end->last < backup->position.seq) {
        end->first = end->last + 1;
        buffer_clear(&bytes);
        const enum status written =
            archive_write(backup->ledger, end, backup->position.seq, rest, backup, &bytes);
        if (written != STATUS_OK) {
            status = tell(written == STATUS_CORRUPT ? EXIT_DATA : EXIT_DISK, backup->config->data,
                          written == STATUS_CORRUPT ? ledger_damage(backup->ledger)
                                                    : status_text(written));
            break;
        }
        status = digest_check(backup, end);
        if (status == EXIT_DONE) {
            status = backup_files_add(&backup->files, end,
                                      (struct text){(const char *)bytes.data, bytes.size});
            status = status == EXIT_DONE ? status : tell(status, "", backup->files.error);
        }
    }
    buffer_deinit(&bytes);
    return status;
}

/* A ledger that does not grow may be idle, or left behind: only its running node can tell. */
static bool source_is_current(const struct config *config)
{
    if (config->nodes_count == 1) {
        return true;
    }
    const struct config_node *self = config_self(config);
    const struct http_ask ask = {.host = self->client_host,
                                 .port = self->client_port,
                                 .tls = config->tls_clients,
                                 .timeout_ms = READY_ASK_MS,
                                 .path = "/readyz"};
    struct buffer body;
    buffer_init(&body, MESSAGE_BYTES_MAX);
    const enum status status = http_ask(&ask, &body);
    buffer_deinit(&body);
    return status == STATUS_OK;
}

static enum exit_status end_tell(const struct backup *backup, const char *to,
                                 const struct archive_piece *end, uint64_t added)
{
    const bool is_current = source_is_current(backup->config);
    char time[TIME_TEXT_BYTES];
    char digest[DIGEST_HEX_BYTES];
    time_format(backup->position.time_ns, time);
    digest_format(&end->digest, digest);
    (void)printf("%s %s seq %llu, time %s, digest %s: %llu new\n", to,
                 is_current ? "has all up to" : "ends at", (unsigned long long)end->last, time,
                 digest, (unsigned long long)added);
    return is_current ? EXIT_DONE
                      : tell(EXIT_AGAIN, to,
                             "has what this node has, but the cluster may be further: the node "
                             "does not run, or is not ready (/readyz). Back up beside another one");
}

enum exit_status backup_run(const struct config *config, const char *to)
{
    struct backup backup = {.config = config, .lock_fd = -1};
    struct archive_piece end;
    (void)!nice(NICE_LOWEST);
    enum exit_status status = source_open(&backup);
    status = status == EXIT_DONE ? target_open(&backup, to) : status;
    status = status == EXIT_DONE ? end_find(&backup, &end) : status;
    const uint64_t before = status == EXIT_DONE ? end.last : 0;
    status = status == EXIT_DONE ? pieces_write(&backup, &end) : status;
    status = status == EXIT_DONE ? end_tell(&backup, to, &end, end.last - before) : status;
    ledger_close(backup.ledger);
    backup_files_close(&backup.files);
    if (backup.lock_fd >= 0) {
        (void)close(backup.lock_fd);
    }
    return status;
}
