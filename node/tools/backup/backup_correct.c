/*
 * An outvoted ledger has other results, but the same seqs for the same log entries. Each file is
 * therefore replaced under its own name, oldest first, and an interrupted run leaves no gap.
 */
#include "node/tools/backup/backup_correct.h"

#include "ledger/archive/chain.h"
#include "ledger/model/record.h"
#include "node/datadir/agreed_marker.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

/* Does the ledger continue the first `count` files? *end gets the last of them. */
static bool is_continued(struct backup_files *files, struct ledger *ledger, uint32_t count,
                         struct archive_piece *end)
{
    bool continues = false;
    *end = (struct archive_piece){0};
    return (count == 0 || backup_files_read(files, count - 1, end) == EXIT_DONE) &&
           ledger_continues(ledger, end->last, &end->digest, &continues) == STATUS_OK && continues;
}

/* Each test reads the journal from that file on, so the search starts at the newest file. */
static uint32_t first_wrong_find(struct backup_files *files, struct ledger *ledger)
{
    struct archive_piece end;
    uint32_t right = 0;
    uint32_t wrong = files->count;
    for (uint32_t step = 1; right + 1 < wrong; step *= step < files->count ? 2 : 1) {
        const uint32_t half = (wrong - right) / 2;
        const uint32_t count = wrong - (step < half ? step : half);
        *(is_continued(files, ledger, count, &end) ? &right : &wrong) = count;
    }
    return right;
}

bool backup_has_same_entries(struct ledger *ledger, struct archive_piece piece)
{
    archive_skip(&piece, piece.last - 1);
    struct reader records = reader_of(piece.records.data, piece.records.size);
    struct record record;
    return record_read(read_text(&records, RECORD_BYTES_MAX), piece.last, &record) == STATUS_OK &&
           ledger_has_entry(ledger, piece.last, record.decision.term, record.decision.time_ns);
}

/* The read barrier of an earlier release compares no digests. Such a node has no marker file. */
bool backup_is_confirmed(const struct live_ledger *source)
{
    struct agreed_marker marker;
    const int fd = open(source->config->data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const bool has_marker = fd >= 0 && agreed_marker_read(fd, &marker) == STATUS_OK;
    return fd >= 0 && close(fd) == 0 && has_marker && source->is_complete;
}

static enum exit_status files_rewrite(struct backup_files *files, struct live_ledger *source,
                                      uint32_t first, struct archive_piece piece)
{
    enum exit_status status = EXIT_DONE;
    struct buffer bytes;
    buffer_init(&bytes, BACKUP_PIECE_BYTES_MAX);
    (void)fprintf(stderr,
                  "payledgerd: warning: %s has results after seq %llu that a quorum has outvoted: "
                  "replacing them. The old files stay as *" BACKUP_OUTVOTED "\n",
                  files->path, (unsigned long long)piece.last);
    for (uint32_t i = first; i < files->count && status == EXIT_DONE; i++) {
        const uint64_t last = backup_files_before(files, i + 1);
        buffer_clear(&bytes);
        piece.first = piece.last + 1;
        piece.bytes_enough = BACKUP_PIECE_BYTES_MAX;
        const enum status written =
            archive_write(source->ledger, &piece, last, live_ledger_rest, source, &bytes);
        (void)snprintf(files->error, sizeof(files->error), "%s: %s", source->path,
                       status_text(written));
        status = written == STATUS_OK && piece.last == last
                     ? backup_files_replace(files, i, &piece, text_in(&bytes))
                     : EXIT_DISK;
    }
    buffer_deinit(&bytes);
    return status;
}

enum exit_status backup_correct(struct backup_files *files, struct live_ledger *source)
{
    const uint32_t first = first_wrong_find(files, source->ledger);
    struct archive_piece before;
    struct archive_piece wrong = {0};
    bool is_intact = first < files->count && is_continued(files, source->ledger, first, &before);
    for (uint32_t i = first; is_intact && i < files->count; i++) {
        is_intact = backup_files_read(files, i, &wrong) == EXIT_DONE;
        if (is_intact && !backup_has_same_entries(source->ledger, wrong)) {
            (void)snprintf(files->error, sizeof(files->error),
                           "%s: has another history than this node: " BACKUP_LOSS_ADVICE,
                           files->path);
            return EXIT_DATA;
        }
    }
    if (is_intact && backup_is_confirmed(source)) {
        before.cluster_id = wrong.cluster_id;
        return files_rewrite(files, source, first, before);
    }
    (void)snprintf(
        files->error, sizeof(files->error), "%s: %s", source->config->data,
        is_intact ? "the ledger has other results than the backup, and no quorum has confirmed "
                    "them. Try again when all nodes run, or back up beside another node"
                  : "the ledger's journal and the backup together do not match the ledger's "
                    "digest: run `payledgerd check` on both to find the corrupt one");
    return is_intact ? EXIT_AGAIN : EXIT_DATA;
}
