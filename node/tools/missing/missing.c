/*
 * payledgerd missing: opens an old ledger, compares it with the cluster, and says how much there is
 * to bring back. missing_cluster.c finds where they part, missing_requests.c writes what is behind.
 */
#include "node/tools/missing/missing.h"

#include "base/check.h"
#include "ledger/model/level.h"
#include "node/datadir/directory.h"
#include "node/tools/backup_process.h"
#include "node/tools/missing/missing_internal.h"
#include "node/tools/survivor.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { MISSING_ASK_MS = 10000 };

static const char *const USAGE =
    "usage: payledgerd missing --from DIR --node HOST:PORT [--ca FILE] [--compare]\n"
    "\n"
    "Prints the payments that the ledger in DIR has and the cluster lacks, one request per line.\n"
    "DIR is a ledger.kept-SEQ, or the data directory of a stopped node. It is not changed.\n"
    "HOST:PORT is the client address of a running node; --ca enables TLS. If the cluster requires\n"
    "authentication, set PAYLEDGER_KEY to an API key that can read all accounts.\n"
    "Review the requests, then send them: payledger call --file FILE\n"
    "Send the lost freezes, limits, rules and other changes after them. Finish with --compare,\n"
    "which lists each payment whose status, amounts or effective time still differ, and then "
    "exits\n"
    "with status 65. See docs/operations/old-disk.md.\n";

/* Only from LEVEL_BOOKS on does a retry match a pinned payment (missing_pin.h). */
static void level_warn(struct missing *missing)
{
    struct json_writer writer = missing_question(missing, "cluster.status");
    const struct value *status = value_member(missing_answer(missing, &writer), "result");
    const struct value *member = value_member(status, "level");
    int64_t level = 0;
    if (member == NULL || !value_integer(member, &level) || level < LEVEL_BOOKS) {
        (void)fprintf(stderr,
                      "payledgerd: warning: below feature level %d, a retry of a recovered payment "
                      "can get idempotency_mismatch although it is paid, and a new id would pay "
                      "it twice. Upgrade all nodes and run payledger cluster upgrade before "
                      "clients reconnect\n",
                      LEVEL_BOOKS);
    }
}

static enum exit_status missing_write(struct missing *missing, bool compares)
{
    const uint64_t last = ledger_written(missing->ledger).seq;
    uint64_t common = 0;
    uint64_t written = 0;
    if (!missing_common(missing, last, &common)) {
        return EXIT_AGAIN;
    }
    if (common == 0 && last > 0) {
        (void)fprintf(stderr,
                      "payledgerd: %s and the cluster at %s:%u have no record in common: the "
                      "ledger belongs to another cluster\n",
                      missing->from, missing->host, missing->ask.port);
        return EXIT_DATA;
    }
    enum exit_status status = missing_currencies(missing, common, last);
    if (status != EXIT_DONE) {
        return status;
    }
    status = compares ? missing_compare(missing, common, last)
                      : missing_requests(missing, common, last, &written);
    if (fflush(stdout) != 0 || ferror(stdout)) {
        (void)fprintf(stderr, "payledgerd: cannot write to standard output\n");
        return EXIT_DISK;
    }
    if (compares) {
        return status;
    }
    if (written > 0) {
        level_warn(missing);
        (void)fprintf(
            stderr,
            "payledgerd: after sending the requests, run this command again with --compare\n");
    }
    (void)fprintf(stderr,
                  "payledgerd: the cluster has the same history up to seq %llu; %s continues up to "
                  "%llu: %llu requests\n",
                  (unsigned long long)common, missing->from, (unsigned long long)last,
                  (unsigned long long)written);
    return status;
}

/* After a crash, the last acknowledged payments are in the log alone. */
static enum exit_status log_check(const struct missing *missing)
{
    const struct position position = ledger_written(missing->ledger);
    char room[PATH_BYTES_MAX];
    char error[512];
    struct survivor_log log = {0};
    enum status status = STATUS_IO;
    if (directory_make_temporary(room, error, sizeof(error))) {
        status = survivor_log_look(missing->data, room, &position, &log, error, sizeof(error));
        (void)rmdir(room);
    }
    if (status != STATUS_OK) {
        (void)fprintf(stderr,
                      "payledgerd: warning: %s: cannot check the log for payments that the ledger "
                      "lacks: %s\n",
                      missing->data, error);
    } else if (log.is_ahead) {
        (void)fprintf(stderr,
                      "payledgerd: %s: the requests are incomplete, because the log has commands "
                      "after seq %llu. Run `payledgerd restore --from %s --accept-loss` into a "
                      "spare data directory, and run `missing` on that directory\n",
                      missing->data, (unsigned long long)position.seq, missing->data);
    }
    return log.is_ahead ? EXIT_DATA : EXIT_DONE;
}

static bool options_take(struct missing *missing, const char *from, const char *node)
{
    if (from == NULL || strlen(from) > PATH_BYTES_MAX || node == NULL ||
        !address_parse(text_of(node), missing->host, &missing->ask.port)) {
        return false;
    }
    /* A whole data directory has the ledger in a folder of its own. */
    (void)snprintf(missing->from, sizeof(missing->from), "%s/ledger/data.mdb", from);
    const bool is_data = access(missing->from, F_OK) == 0;
    (void)snprintf(missing->from, sizeof(missing->from), "%s%s", from, is_data ? "/ledger" : "");
    missing->data = is_data ? from : NULL;
    return true;
}

static enum exit_status missing_open(struct missing *missing, bool *has_log)
{
    static struct metrics metrics;
    char error[512];
    char file[MISSING_PATH_BYTES + 16];
    (void)snprintf(file, sizeof(file), "%s/data.mdb", missing->from);
    if (access(file, R_OK) != 0) {
        (void)fprintf(stderr, "payledgerd: there is no ledger in %s\n", missing->from);
        return EXIT_DATA;
    }
    const struct ledger_options options = {.path = missing->from,
                                           .map_bytes = MAP_RESERVE_BYTES, /* or what it has */
                                           .metrics = &metrics,
                                           .read_only = true};
    enum status status = ledger_open(&missing->ledger, &options, error, sizeof(error));
    if (status == STATUS_FOREIGN) {
        status = survivor_open_old(missing->data, missing->from, &missing->ledger, has_log, error,
                                   sizeof(error));
        if (status == STATUS_IO || status == STATUS_FULL) {
            (void)fprintf(stderr, "payledgerd: %s. TMPDIR needs space for a copy of the ledger\n",
                          error);
            return EXIT_DISK;
        }
    }
    if (status != STATUS_OK) {
        (void)fprintf(stderr, "payledgerd: %s\n", error);
        return status == STATUS_NEWER       ? EXIT_NEWER
               : status == STATUS_NO_MEMORY ? EXIT_DISK
                                            : EXIT_DATA;
    }
    return message_reader_open(&missing->reader, MESSAGE_BYTES_MAX) == STATUS_OK ? EXIT_DONE
                                                                                 : EXIT_DISK;
}

enum exit_status missing_run(const char *from, const char *node, const char *ca_path, bool compares)
{
    struct missing missing = {.ask = {.path = "/v1", .timeout_ms = MISSING_ASK_MS}};
    missing.ask.key = getenv("PAYLEDGER_KEY");
    missing.ask.ca_path = ca_path;
    missing.ask.tls = ca_path != NULL;
    if (!options_take(&missing, from, node)) {
        (void)fprintf(stderr, "%s", USAGE);
        return EXIT_USAGE;
    }
    if (!backup_process_own_id(missing.from)) {
        return EXIT_AGAIN;
    }
    missing.ask.host = missing.host;
    buffer_init(&missing.request, MESSAGE_BYTES_MAX);
    buffer_init(&missing.answer, MESSAGE_BYTES_MAX);
    const bool is_stopped = missing.data != NULL && !backup_ledger_in_use(missing.from);
    bool has_log = false;
    enum exit_status status = missing_open(&missing, &has_log);
    if (status == EXIT_DONE) {
        status = missing_write(&missing, compares);
        if (is_stopped && !has_log && (status == EXIT_DONE || status == EXIT_DATA) &&
            log_check(&missing) != EXIT_DONE) {
            status = EXIT_DATA;
        }
    }
    if (missing.lacks_key) {
        (void)fprintf(stderr, "payledgerd: an administrator's API key is required: export "
                              "PAYLEDGER_KEY=$(cat ~/.config/payledger/key)\n");
        status = EXIT_CONFIG;
    }
    message_reader_close(missing.reader);
    ledger_close(missing.ledger);
    buffer_deinit(&missing.request);
    buffer_deinit(&missing.answer);
    return status;
}
