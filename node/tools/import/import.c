/*
 * Each line is one log entry of the real ledger. The ledger and the backup grow in a directory
 * beside the target, which gets its name only when all is durable.
 */
#include "node/tools/import/import.h"

#include "base/check.h"
#include "base/system/clock.h"
#include "ledger/archive/replay.h"
#include "ledger/model/level.h"
#include "ledger/rules/credit/expiry.h"
#include "node/datadir/directory.h"
#include "node/tools/backup/backup_files.h"
#include "node/tools/import/import_expect.h"
#include "node/tools/import/import_parse.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

/* The map is address space, not disk: so many times the history's size, and a base for pipes. */
enum { MAP_TIMES = 4, MAP_BASE_GIB = 64, REFUSAL_BYTES = 512, IMPORT_TERM = 1 };
enum { SALT_FILE_BYTES_MIN = 16, SALT_FILE_BYTES_MAX = 4096 };

struct import {
    struct input history;
    struct expected balances;
    struct input executed; /* the line of the history that the ledger has reached; not open */
    char to[PATH_BYTES_MAX + 1];
    char work[PATH_BYTES_MAX + 16];    /* becomes `to` */
    char scratch[PATH_BYTES_MAX + 32]; /* the ledger, in `work` */
    int lock_fd;
    struct ledger *ledger;
    uint64_t epoch;
    struct digest secret; /* of the file in --salt, or random */
    struct buffer form;
    int64_t expiry_ns; /* of the next hold; INT64_MAX: there is none */
    enum exit_status status;
};

static bool fail(struct import *import, enum exit_status status, const char *path, const char *what)
{
    progress_clear(&import->executed.progress);
    (void)fprintf(stderr, "payledgerd: %s%s%s\n", path, path[0] != '\0' ? ": " : "", what);
    import->status = status;
    return false;
}

static bool ledger_fine(struct import *import, enum status status)
{
    return status == STATUS_OK || fail(import, EXIT_DISK, import->scratch,
                                       directory_failure_text(import->scratch, status));
}

static bool secret_read(struct import *import, const char *path)
{
    uint8_t bytes[SALT_FILE_BYTES_MAX + 1];
    FILE *file = fopen(path, "rbe");
    const size_t size = file != NULL ? fread(bytes, 1, sizeof(bytes), file) : 0;
    const int error = file == NULL || ferror(file) ? errno : 0;
    if (file != NULL) {
        (void)fclose(file);
    }
    if (error != 0 || size < SALT_FILE_BYTES_MIN || size > SALT_FILE_BYTES_MAX) {
        return fail(import, EXIT_USAGE, path,
                    error != 0 ? strerror(error)
                               : "the file in --salt must have 16 to 4096 bytes. Create one with "
                                 "`head -c 32 /dev/urandom`");
    }
    import->secret = digest_of(bytes, size);
    return true;
}

/* Salts derive from this id and the seq, so --salt makes the digest repeatable. */
static void entry_id_derive(void *data, struct uuid *id)
{
    const struct import *import = data;
    memcpy(id->bytes, import->secret.bytes, sizeof(id->bytes));
    id->bytes[sizeof(id->bytes) - 1] |= 1; /* never nil */
}

/* ---- executing ------------------------------------------------------------------------------ */

static bool commit_if_due(struct import *import)
{
    struct ledger *ledger = import->ledger;
    const bool due = ledger_uncommitted_pages(ledger) >= COMMIT_PAGES_MAX ||
                     ledger_uncommitted_bytes(ledger) >= COMMIT_ENTRY_BYTES_MAX;
    return !due || ledger_fine(import, ledger_commit(ledger));
}

/* Takes the leader's path, in an epoch of its own. */
static enum status execute_as_leader(struct import *import, const struct parsed_line *line,
                                     struct text commands, struct ledger_request *request)
{
    struct ledger *ledger = import->ledger;
    buffer_clear(&import->form);
    request_write_head(&import->form, line->mode, line->count);
    write_bytes(&import->form, commands.data, commands.size);
    if (import->form.failed) {
        return STATUS_NO_MEMORY;
    }
    struct list answered;
    list_init(&answered);
    *request = (struct ledger_request){
        .bytes = {(const char *)import->form.data, import->form.size}, .first_level = LEVEL_NEWEST};
    ledger_epoch_begin(ledger, ++import->epoch, IMPORT_TERM);
    ledger_submit(ledger, request, &answered);
    enum status status = STATUS_OK;
    while (status == STATUS_OK && list_empty(&answered)) {
        struct ledger_entry *entry = NULL;
        struct applied applied;
        status = ledger_verify(ledger, line->time_ns, &entry, &answered);
        if (status == STATUS_OK && entry != NULL) {
            entry->proposed = true;
            status = ledger_apply(ledger, ledger_position(ledger).index + 1, entry->bytes.data,
                                  entry->bytes.size, &applied, &answered);
        }
    }
    ledger_epoch_end(ledger, &answered);
    return status;
}

/* Afterwards the write transaction is open; deinit request->outcomes. */
static bool execute(struct import *import, const struct parsed_line *line, struct text commands,
                    struct ledger_request *request)
{
    struct ledger *ledger = import->ledger;
    const struct position last = ledger_position(ledger);
    const int64_t time_ns = line->time_ns > last.time_ns ? line->time_ns : last.time_ns + 1;
    /* Only a leader sets the first level, executes atomic batches, and expires holds and credit. */
    const bool alone = last.seq > 0 && !mode_is_atomic(line->mode) && time_ns < import->expiry_ns;
    const enum status status =
        alone ? ledger_execute_alone(ledger, time_ns, line->mode, commands, request)
              : execute_as_leader(import, line, commands, request);
    if (status != STATUS_OK || request->code != CODE_OK) {
        return ledger_fine(import, status);
    }
    struct view *view = ledger_replay_view(ledger);
    struct row_key key = {0};
    uint64_t seq = 0;
    if (view->count[TABLE_DUE] == 0 || !state_due_next(view, &key, &import->expiry_ns, &seq)) {
        import->expiry_ns = INT64_MAX;
    }
    int64_t due_ns = 0;
    key.size = 0;
    if (expiry_next(view, &key, &due_ns, &seq) && due_ns < import->expiry_ns) {
        import->expiry_ns = due_ns;
    }
    return ledger_fine(import, view->error);
}

/* A read barrier at the time of an expiry makes it happen at that very time. */
static bool holds_expire(struct import *import, int64_t until_ns)
{
    bool fine = true;
    while (fine && import->expiry_ns <= until_ns) {
        const struct parsed_line barrier = {.time_ns = import->expiry_ns, .mode = REQUEST_BARRIER};
        struct ledger_request request = {0};
        fine = commit_if_due(import) && execute(import, &barrier, TEXT(""), &request);
        buffer_deinit(&request.outcomes);
    }
    return fine;
}

static bool refusal_fail(struct input *at, const struct outcome *outcome, const char *item)
{
    struct buffer text;
    buffer_init(&text, REFUSAL_BYTES);
    outcome_message(outcome, &text);
    (void)input_fail(at, "%s%s: %.*s", item, code_info(outcome->code)->name, (int)text.size,
                     text.size > 0 ? (const char *)text.data : "");
    buffer_deinit(&text);
    return false;
}

/* A brief response lists only refusals, each after its index, and then the number of replays. */
static bool outcomes_judge(struct input *at, const struct ledger_request *request)
{
    if (request->code != CODE_OK) {
        const struct code_info *info = code_info(request->code);
        return input_fail(at, "%s: %s", info->name, info->text);
    }
    const bool brief = mode_is_brief(request->mode);
    struct reader reader = reader_of(request->outcomes.data, request->outcomes.size);
    bool replayed = request->replays_count > 0;
    for (bool more = true; more && reader_left(&reader) > sizeof(uint32_t); more = brief) {
        char item[32] = "";
        struct outcome outcome;
        const uint32_t index = brief ? read_u32(&reader) : 0;
        const enum status status = outcome_read(&reader, &outcome);
        assert(status == STATUS_OK);
        if (mode_is_atomic(request->mode)) {
            (void)snprintf(item, sizeof(item), "items[%u]: ", index);
        }
        if (outcome.code != CODE_OK && outcome.code != CODE_BATCH_ABORTED) {
            return refusal_fail(at, &outcome, item);
        }
        replayed = replayed || outcome.replayed;
    }
    return !replayed ||
           input_fail(at, brief ? "it repeats an earlier payment. Remove the duplicate"
                                : "it repeats an earlier line, or changes nothing. Remove it");
}

/* Every time zone starts its days at a multiple of this. */
#define ZONE_STEP_NS (INT64_C(15) * 60 * 1000000000)

/* Lines with one time are stored 1 ns apart. That must not change the day of any, in any zone. */
static bool day_kept(struct import *import, const struct parsed_line *line)
{
    const int64_t stored_ns = ledger_position(import->ledger).time_ns;
    if (stored_ns / ZONE_STEP_NS <= line->time_ns / ZONE_STEP_NS) {
        return true;
    }
    char stored[TIME_TEXT_BYTES];
    time_format(stored_ns, stored);
    return input_fail(&import->executed,
                      "time: lines are stored at least 1 ns apart, so this one would move to %s, "
                      "which is the next day in some time zones. Give the last lines before it an "
                      "earlier time, such as a whole second",
                      stored);
}

static bool line_import(struct import *import, const struct parsed_line *line, struct text commands)
{
    if (!holds_expire(import, line->time_ns)) {
        return false;
    }
    struct ledger_request request = {0};
    import->executed.line = line->number;
    const bool fine = execute(import, line, commands, &request) &&
                      outcomes_judge(&import->executed, &request) && day_kept(import, line);
    buffer_deinit(&request.outcomes);
    return fine;
}

/* Finds a fault in --expect as soon as the history has opened the account. */
static bool balances_check(struct import *import)
{
    if (import->balances.input.path == NULL ||
        import->balances.checked == ledger_position(import->ledger).accounts_count) {
        return true;
    }
    struct view *view = ledger_replay_view(import->ledger);
    progress_clear(&import->executed.progress);
    const bool fine = expected_check_opened(&import->balances, view);
    return ledger_fine(import, view->error) && fine;
}

static bool block_import(struct import *import, const struct parsed *block)
{
    const struct parsed_line *lines = (const void *)block->lines.data;
    struct reader commands = reader_of(block->commands.data, block->commands.size);
    uint32_t prefetched = 0;
    for (size_t i = 0; i < block->lines.size / sizeof(*lines); i++) {
        const struct parsed_line *line = &lines[i];
        if (prefetched < line->count) {
            /* The test for a commit is too dear to make for every payment. */
            if (!commit_if_due(import)) {
                return false;
            }
            prefetched = ledger_prefetch(import->ledger, commands);
        }
        prefetched -= line->count < prefetched ? line->count : prefetched;
        const struct text bytes = {(const char *)commands.at, line->size};
        commands.at += line->size;
        if (!line_import(import, line, bytes)) {
            return false;
        }
        progress_show(&import->executed.progress,
                      import->history.size > 0 ? block->offset : line->number);
    }
    return balances_check(import);
}

/* ---- the whole file ------------------------------------------------------------------------- */

static bool lines_import(struct import *import)
{
    struct input *history = &import->history;
    struct parser *parser = NULL;
    import->executed = (struct input){
        .path = history->path, .progress = progress_begin("importing", history->size, "lines")};
    if (!ledger_fine(import, parser_open(&parser, history))) {
        return false;
    }
    const struct parsed *block = parser_next(parser);
    while (block != NULL && block_import(import, block)) {
        block = parser_next(parser);
    }
    const enum status status = parser_close(parser);
    progress_clear(&import->executed.progress);
    if (block != NULL) { /* a bad line that the parser found further on is not reported */
        history->status = import->executed.status;
        return false;
    }
    return ledger_fine(import, status) && (history->status == EXIT_DONE || input_report(history));
}

static bool history_import(struct import *import)
{
    static struct metrics metrics;
    struct input *history = &import->history;
    char error[BACKUP_ERROR_BYTES];
    const struct ledger_options options = {
        .path = import->scratch,
        .map_bytes = ((MAP_TIMES * history->size >> 30) + MAP_BASE_GIB) << 30,
        .metrics = &metrics,
        .temporary = true};
    if (ledger_open(&import->ledger, &options, error, sizeof(error)) != STATUS_OK) {
        return fail(import, EXIT_DISK, "", error);
    }
    ledger_entry_ids_set(import->ledger, (struct entry_ids){entry_id_derive, import});
    if (!lines_import(import)) {
        return false;
    }
    if (ledger_position(import->ledger).seq == 0) {
        return fail(import, EXIT_DATA, history->path, "the history is empty");
    }
    struct view *view = ledger_replay_view(import->ledger);
    const bool fine =
        import->balances.input.path == NULL || expected_match(&import->balances, view);
    return ledger_fine(import, view->error) && fine &&
           ledger_fine(import, ledger_commit(import->ledger));
}

static void no_rest(void *data, size_t bytes)
{
    (void)data;
    (void)bytes;
}

/* No cluster has this id, so none can add its own backups to these files. */
static bool backup_write(struct import *import, const struct position *end)
{
    struct backup_files files;
    struct archive_piece piece = {.cluster_id = end->digest};
    struct progress *progress = &import->executed.progress;
    struct buffer bytes;
    buffer_init(&bytes, BACKUP_PIECE_BYTES_MAX);
    *progress = progress_begin("writing the backup", end->seq, "records");
    enum exit_status status = backup_files_open(&files, import->work);
    bool fine = true;
    while (fine && status == EXIT_DONE && piece.last < end->seq) {
        progress_show(progress, piece.last);
        piece.first = piece.last + 1;
        buffer_clear(&bytes);
        fine = ledger_fine(import,
                           archive_write(import->ledger, &piece, end->seq, no_rest, NULL, &bytes));
        const struct text written = {(const char *)bytes.data, bytes.size};
        status = fine ? backup_files_add(&files, &piece, written) : status;
    }
    progress_clear(progress);
    fine =
        fine && (status == EXIT_DONE || fail(import, status, "", files.error)) &&
        ledger_fine(import, digest_equal(&piece.digest, &end->digest) ? STATUS_OK : STATUS_CORRUPT);
    backup_files_close(&files);
    buffer_deinit(&bytes);
    return fine;
}

static void work_remove(const struct import *import)
{
    directory_remove_ledger(import->scratch);
    directory_remove(import->work);
}

static bool work_open(struct import *import, const char *to)
{
    size_t size = strlen(to);
    while (size > 1 && to[size - 1] == '/') {
        size--;
    }
    if (size == 0 || size >= PATH_BYTES_MAX - 32 || to[size - 1] == '.') {
        return fail(import, EXIT_USAGE, "--to", "must be the name of a new directory");
    }
    (void)snprintf(import->to, sizeof(import->to), "%.*s", (int)size, to);
    (void)snprintf(import->work, sizeof(import->work), "%s.importing", import->to);
    (void)snprintf(import->scratch, sizeof(import->scratch), "%s/ledger", import->work);
    struct stat target;
    struct stat work;
    const bool exists = lstat(import->to, &target) == 0;
    if (exists && (!S_ISDIR(target.st_mode) || directory_empty(import->to) != STATUS_OK)) {
        return fail(import, EXIT_DATA, import->to,
                    "already exists, and an import never overwrites. Name a new directory");
    }
    const int fd = directory_make_all(import->work)
                       ? open(import->work, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW)
                       : -1;
    if (fd < 0) {
        return fail(import, EXIT_DISK, import->work, strerror(errno));
    }
    if (flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
        (void)close(fd);
        return fail(import, EXIT_AGAIN, import->work, "in use by another import");
    }
    import->lock_fd = fd;
    if (exists && fstat(fd, &work) == 0 && work.st_dev != target.st_dev) {
        return fail(import, EXIT_USAGE, import->to, "is a mount point. Name a directory in it");
    }
    /* A killed import leaves its files. The ledger's directory keeps `work` and its lock. */
    directory_remove_ledger(import->scratch);
    if (!directory_make(import->scratch)) {
        return fail(import, EXIT_DISK, import->scratch, strerror(errno));
    }
    directory_remove(import->work);
    return true;
}

static bool work_publish(struct import *import, const struct position *end)
{
    char time[TIME_TEXT_BYTES];
    char digest[DIGEST_HEX_BYTES];
    char parent[sizeof(import->to)];
    memcpy(parent, import->to, sizeof(parent));
    directory_remove_ledger(import->scratch);
    if (rename(import->work, import->to) != 0 || !directory_sync(dirname(parent))) {
        return fail(import, EXIT_DISK, import->to, strerror(errno));
    }
    time_format(end->time_ns, time);
    digest_format(&end->digest, digest);
    (void)printf("imported %llu accounts and %llu payments%s\n%s: seq %llu, time %s, digest %s\n",
                 (unsigned long long)end->accounts_count, (unsigned long long)end->payments_count,
                 import->balances.input.path != NULL ? "; all balances are as expected" : "",
                 import->to, (unsigned long long)end->seq, time, digest);
    return true;
}

enum exit_status import_run(const char *from, const char *to, const char *expect, const char *salt)
{
    struct import import = {.lock_fd = -1, .expiry_ns = INT64_MAX};
    random_bytes(&import.secret, sizeof(import.secret));
    buffer_init(&import.form, REQUEST_BYTES_MAX);
    bool fine = input_open(&import.history, from) && (salt == NULL || secret_read(&import, salt)) &&
                (expect == NULL || expected_open(&import.balances, expect)) &&
                work_open(&import, to) && history_import(&import);
    const struct position end = fine ? ledger_written(import.ledger) : (struct position){0};
    fine = fine && backup_write(&import, &end);
    ledger_close(import.ledger);
    fine = fine && work_publish(&import, &end);
    if (import.lock_fd >= 0) {
        if (!fine) {
            work_remove(&import);
        }
        (void)close(import.lock_fd);
    }
    buffer_deinit(&import.form);
    input_close(&import.history);
    expected_close(&import.balances);
    return import.status != EXIT_DONE           ? import.status
           : import.history.status != EXIT_DONE ? import.history.status
                                                : import.balances.input.status;
}
