/* The process that looks at a copy: what it may do there, and what its end means. */
#include "node/transfer/copy_check.h"

#include "base/bytes.h"
#include "base/check.h"
#include "base/limits.h"
#include "ledger/archive/chain.h"
#include "ledger/scrub/scrub.h"
#include "node/datadir/convert.h"
#include "node/tools/check.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>

static const char *const PART = "fetch";

/* ---- what is looked at --------------------------------------------------------------------- */

static enum exit_status history_check(struct ledger *ledger, const struct position *own)
{
    static const struct digest none;
    bool whole = false;
    bool continues = false;
    enum status status = ledger_continues(ledger, 0, &none, &whole);
    if (status == STATUS_OK && !whole) {
        log_warn(PART, "the transferred ledger is corrupt: its journal does not match its digest");
        return EXIT_DATA;
    }
    if (status == STATUS_OK) {
        status = ledger_continues(ledger, own->seq, &own->digest, &continues);
    }
    if (status != STATUS_OK) {
        log_warn(PART, "cannot read the transferred ledger: %s", status_text(status));
        return exit_of(status);
    }
    return continues ? EXIT_DONE : EXIT_DIVERGED;
}

enum exit_status copy_check(const char *dir, uint64_t map_bytes, const struct position *own)
{
    static struct metrics metrics;
    char error[512];
    struct ledger *ledger = NULL;
    const struct ledger_options options = {
        .path = dir, .map_bytes = map_bytes, .metrics = &metrics, .read_only = true};
    enum status status = convert_ledger(dir, map_bytes, error, sizeof(error));
    if (status == STATUS_OK) {
        status = ledger_open(&ledger, &options, error, sizeof(error));
    }
    if (status != STATUS_OK) {
        log_warn(PART, "%s", error);
        return status == STATUS_FULL       ? COPY_EXIT_DISK_FULL
               : status == STATUS_MAP_FULL ? COPY_EXIT_MAP_FULL
                                           : exit_of(status);
    }
    struct position position;
    enum exit_status found = EXIT_DONE;
    status = scrub_all(ledger, &position);
    status = status == STATUS_OK ? ledger_pages_check(ledger, UINT64_MAX) : status;
    if (status != STATUS_OK) {
        log_warn(PART, "the copy %s: %s: %s",
                 status == STATUS_CORRUPT ? "is corrupt" : "cannot be checked", status_text(status),
                 ledger_damage(ledger));
        found = exit_of(status);
    } else {
        found = history_check(ledger, own);
    }
    ledger_close(ledger);
    return found;
}

static enum exit_status open_try(const char *dir, uint64_t map_bytes, bool reads)
{
    static struct metrics metrics;
    char error[512];
    struct ledger *ledger = NULL;
    const struct ledger_options options = {.path = dir,
                                           .map_bytes = map_bytes,
                                           .metrics = &metrics,
                                           .read_only = true,
                                           .records_only = true};
    /* A crash is expected here, so a sanitizer must not report it. */
    (void)signal(SIGSEGV, SIG_DFL);
    (void)signal(SIGBUS, SIG_DFL);
    if (ledger_open(&ledger, &options, error, sizeof(error)) == STATUS_OK) {
        bool is_whole = false;
        if (reads && ledger_continues(ledger, 0, &(struct digest){0}, &is_whole) != STATUS_OK) {
            log_warn(PART, "the local journal is corrupt: %s", ledger_damage(ledger));
        }
        ledger_close(ledger);
    }
    return EXIT_DONE;
}

/* ---- the process that looks ---------------------------------------------------------------- */

/* DIR MAP_BYTES [SEQ DIGEST] */
enum { ARGUMENTS = 6, ARGUMENTS_OPEN = 4, NUMBER_TEXT_BYTES = 24 };

static bool number_parse(const char *text, uint64_t *number)
{
    u128 value = 0;
    if (!u128_parse(text, strlen(text), &value) || value > UINT64_MAX) {
        return false;
    }
    *number = (uint64_t)value;
    return true;
}

int copy_check_main(int argc, char **argv)
{
    uint64_t map_bytes = 0;
    struct position own = {0};
    const bool has_own = argc == ARGUMENTS && number_parse(argv[4], &own.seq) &&
                         digest_parse(text_of(argv[5]), &own.digest);
    if ((!has_own && argc != ARGUMENTS_OPEN) || !number_parse(argv[3], &map_bytes) ||
        map_bytes == 0) {
        return EXIT_USAGE;
    }
    /* A crash is an answer: no core of it, and no word but its parent's. */
    const struct rlimit none = {0};
    (void)setrlimit(RLIMIT_CORE, &none);
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    (void)signal(SIGHUP, SIG_IGN); /* a reload of the node does not restart the check */
    return (int)(has_own && own.seq != COPY_CHECK_READ_ONLY
                     ? copy_check(argv[2], map_bytes, &own)
                     : open_try(argv[2], map_bytes, has_own));
}

static void on_closed(uv_handle_t *handle)
{
    struct copy_checker *checker = handle->data;
    checker->closed = true;
}

static void on_exit_status(uv_process_t *process, int64_t status, int number)
{
    struct copy_checker *checker = process->data;
    const bool known =
        number == 0 &&
        (status == EXIT_DONE || status == EXIT_DIVERGED || status == EXIT_NEWER ||
         status == EXIT_DISK || status == COPY_EXIT_DISK_FULL || status == COPY_EXIT_MAP_FULL);
    /* These were meant for the node, and went to its whole process group or cgroup. */
    const bool interrupted = number == SIGHUP || number == SIGTERM || number == SIGINT;
    checker->found = known ? (enum exit_status)status : interrupted ? EXIT_AGAIN : EXIT_DATA;
    checker->ended = true;
    uv_close((uv_handle_t *)process, on_closed);
}

enum status copy_checker_start(struct copy_checker *checker, uv_loop_t *loop, const char *dir,
                               uint64_t map_bytes, const struct position *own)
{
    char map_text[NUMBER_TEXT_BYTES];
    char seq_text[NUMBER_TEXT_BYTES];
    char digest_text[DIGEST_HEX_BYTES];
    char path[PATH_BYTES_MAX];
    (void)snprintf(map_text, sizeof(map_text), "%llu", (unsigned long long)map_bytes);
    (void)snprintf(path, sizeof(path), "%s", dir);
    if (own != NULL) {
        (void)snprintf(seq_text, sizeof(seq_text), "%llu", (unsigned long long)own->seq);
        digest_format(&own->digest, digest_text);
    }
    char name[] = "payledgerd";
    char verb[] = COPY_CHECK_VERB;
    char *arguments[] = {name,        verb, path, map_text, own != NULL ? seq_text : NULL,
                         digest_text, NULL};
    uv_stdio_container_t files[] = {
        {.flags = UV_IGNORE}, {.flags = UV_IGNORE}, {.flags = UV_INHERIT_FD, .data.fd = 2}};
    const uv_process_options_t options = {.file = "/proc/self/exe",
                                          .args = arguments,
                                          .exit_cb = on_exit_status,
                                          .stdio = files,
                                          .stdio_count = ARRAY_COUNT(files)};
    *checker = (struct copy_checker){.process.data = checker};
    const int error = uv_spawn(loop, &checker->process, &options);
    if (error != 0) {
        log_error(PART, "cannot check the transferred ledger: %s", uv_strerror(error));
        uv_close((uv_handle_t *)&checker->process, on_closed);
        return STATUS_IO;
    }
    return STATUS_OK;
}
