/* A backup file keeps a text that a later file erases, so the files are read twice. */
#include "node/tools/backup/restore_later.h"

#include "gateway/methods/params.h"
#include "ledger/archive/recall.h"
#include "ledger/model/record.h"

#include <stdio.h>
#include <stdlib.h>

enum { ERASED_BYTES_MAX = 1024 * 1024 * 1024 };

struct later {
    struct backup_files *files;
    struct ledger *ledger;
    uint64_t end;         /* the last restored seq */
    struct buffer erased; /* the sorted seqs of later records that are erased */
    struct buffer request;
    uint64_t erasures; /* that were printed */
};

static int seq_compare(const void *one, const void *other)
{
    const uint64_t a = *(const uint64_t *)one;
    const uint64_t b = *(const uint64_t *)other;
    return (a > b) - (a < b);
}

static bool piece_read(struct later *later, uint32_t index, struct archive_piece *piece)
{
    if (backup_files_read(later->files, index, piece) != EXIT_DONE) {
        return false;
    }
    archive_skip(piece, later->end);
    archive_skip(piece, backup_files_before(later->files, index));
    return true;
}

static void erasures_note(struct later *later, const struct archive_piece *piece)
{
    struct reader records = reader_of(piece->records.data, piece->records.size);
    for (uint64_t seq = piece->first; seq <= piece->last; seq++) {
        const struct text bytes = read_text(&records, RECORD_BYTES_MAX);
        struct record record;
        struct command command;
        if (record_read_full(bytes, seq, &record, &command) == STATUS_OK &&
            command.kind == COMMAND_METADATA_ERASE && record.decision.code == CODE_OK &&
            command.metadata_erase.record > later->end) {
            write_bytes(&later->erased, &command.metadata_erase.record, sizeof(uint64_t));
        }
    }
}

static bool is_erased(const struct later *later, uint64_t seq)
{
    return later->erased.size > 0 &&
           bsearch(&seq, later->erased.data, later->erased.size / sizeof(seq), sizeof(seq),
                   seq_compare) != NULL;
}

/* Changes to what was there, such as a freeze, and new rules that bind it. */
static void change_print(void *data, const struct decision *decision, const struct command *command)
{
    struct later *later = data;
    const enum does does = command_row(command->kind)->does;
    if (decision->code != CODE_OK || (does != DOES_CHANGE && does != DOES_BIND)) {
        return;
    }
    later->erasures += command->kind == COMMAND_METADATA_ERASE ? 1 : 0;
    buffer_clear(&later->request);
    struct json_writer writer = json_writer_of(&later->request);
    command_request_write(&writer, command);
    (void)printf("%.*s\n", (int)later->request.size, (const char *)later->request.data);
}

static bool changes_print(struct later *later, const struct archive_piece *piece)
{
    struct reader records = reader_of(piece->records.data, piece->records.size);
    for (uint64_t seq = piece->first; seq <= piece->last; seq++) {
        char room[RECORD_BYTES_MAX];
        struct text record = read_text(&records, RECORD_BYTES_MAX);
        record = is_erased(later, seq) ? record_erased(record, room) : record;
        const enum status status =
            later->erased.failed
                ? STATUS_NO_MEMORY
                : ledger_recall_later(later->ledger, seq, record, change_print, later);
        if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
            (void)snprintf(later->files->error, sizeof(later->files->error), "%s: seq %llu: %s",
                           later->files->path, (unsigned long long)seq, status_text(status));
            return false;
        }
    }
    return true;
}

static void incomplete_warn(const struct backup_files *files)
{
    (void)fprintf(stderr, "payledgerd: warning: the list of changes is incomplete: %s\n",
                  files->error);
}

void restore_later_print(struct backup_files *files, struct ledger *ledger,
                         struct uncovered *uncovered)
{
    struct later later = {.files = files, .ledger = ledger, .end = ledger_written(ledger).seq};
    const uint32_t first = backup_files_find(files, later.end + 1);
    struct archive_piece piece;
    buffer_init(&later.erased, ERASED_BYTES_MAX);
    buffer_init(&later.request, MESSAGE_BYTES_MAX);
    for (uint32_t i = first; i < files->count; i++) {
        if (piece_read(&later, i, &piece)) {
            uncovered_add_piece(uncovered, &piece);
            erasures_note(&later, &piece);
        }
    }
    if (later.erased.size > 0) {
        qsort(later.erased.data, later.erased.size / sizeof(uint64_t), sizeof(uint64_t),
              seq_compare);
    }
    (void)printf("later changes that were not restored; review them before clients reconnect:\n");
    for (uint32_t i = first; i < files->count; i++) {
        if (backup_files_follows(files, i) != EXIT_DONE) {
            incomplete_warn(files);
        }
        if (!piece_read(&later, i, &piece) || !changes_print(&later, &piece)) {
            incomplete_warn(files);
        }
    }
    if (later.erasures > 0) {
        (void)fprintf(stderr, "payledgerd: note: erased metadata can be read again until you send "
                              "the metadata.erase requests\n");
    }
    buffer_deinit(&later.erased);
    buffer_deinit(&later.request);
}
