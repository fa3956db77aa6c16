/* Decides whether certificates and data directory fit a configuration that was read without error.
 */
#include "node/tools/preflight.h"

#include "base/system/clock.h"
#include "node/config/credentials.h"
#include "node/datadir/datadir.h"
#include "node/datadir/directory.h"
#include "node/datadir/file_system.h"
#include "node/datadir/next_ledger.h"
#include "node/tools/live_ledger.h"

#include <errno.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define LMDB_REMEDY LEDGER_LMDB_REMEDY " (docs/operations/install.md#supported-systems)"

/* The directory itself, or the nearest one above it that is there. False with errno. */
static bool may_be_written(const char *data)
{
    char copy[PATH_BYTES_MAX];
    (void)snprintf(copy, sizeof(copy), "%s", data);
    char *path = copy;
    while (access(path, F_OK) != 0 && errno == ENOENT && strlen(path) > 1) {
        path = dirname(path);
    }
    return access(path, R_OK | W_OK | X_OK) == 0;
}

/* What it is, or what is wrong with it, as a sentence. */
static bool data_fits(const struct config *config, char *text, size_t size)
{
    const char *data = config->data;
    if (!may_be_written(data)) {
        (void)snprintf(text, size, "%s: this user cannot write there: %s", data, strerror(errno));
        return false;
    }
    if (access(data, F_OK) != 0 || directory_empty(data) == STATUS_OK) {
        (void)snprintf(text, size,
                       "%s contains no node data yet: run format, join or restore first", data);
        return true;
    }
    enum identity_place place = IDENTITY_UNKNOWN;
    if (datadir_look(config, &place, text, size) != STATUS_OK) {
        return false;
    }
    (void)snprintf(
        text, size, "%s %s", data,
        place == IDENTITY_COPIED
            ? "was copied or restored from files: when started, the node "
              "rejoins as a new member (docs/reference/recovery.md#copied-data-directories)"
        : place == IDENTITY_SAME
            ? "belongs to this node"
            : "belongs to this node; on this file system, a copy cannot be told from the original");
    return place != IDENTITY_COPIED;
}

static bool has_file(const struct config *config, const char *name)
{
    char path[PATH_BYTES_MAX + sizeof("/raft/owner")];
    (void)snprintf(path, sizeof(path), "%s/%s", config->data, name);
    return access(path, F_OK) == 0;
}

/* Only a running node writes these files. Releases before 0.4.0 lack the first. */
static bool has_run(const struct config *config)
{
    return !has_file(config, DATADIR_STANDBY) &&
           (has_file(config, "run") || has_file(config, "raft/owner") || has_file(config, "peers"));
}

/* Leaves *megabytes alone unless the ledger needs converting. A node repairs one that does not
 * open, unless a newer release wrote it. */
static enum exit_status ledger_test(const struct config *config, uint64_t *megabytes)
{
    char lock[PATH_BYTES_MAX + sizeof("/ledger/lock.mdb")];
    struct live_ledger live;
    (void)snprintf(lock, sizeof(lock), "%s/ledger/lock.mdb", config->data);
    /* LMDB would create a missing lock file, perhaps for the wrong user. */
    if (access(lock, W_OK) != 0 || !live_ledger_init(&live, config)) {
        return EXIT_DONE;
    }
    const enum exit_status opened = live_ledger_open(&live);
    if (opened != EXIT_DONE) {
        return opened == EXIT_NEWER ? EXIT_NEWER : EXIT_DONE;
    }
    struct next_ledger next = {.source_path = live.path, .map_bytes = config->map_bytes};
    const bool fits = ledger_format(live.ledger) == ledger_store_format() ||
                      next_ledger_estimate(&next, live.ledger, megabytes) == STATUS_OK;
    ledger_close(live.ledger);
    if (!fits) {
        (void)fprintf(stderr, "payledgerd: %s\n", next.error);
    }
    return fits ? EXIT_DONE : EXIT_CONFIG;
}

enum exit_status preflight_run(const struct config *config)
{
    char text[DATADIR_ERROR_BYTES];
    char end[TIME_TEXT_BYTES];
    struct tls_ends ends = {0};
    if (!credentials_check(config, &(struct tls_ends){0}, &ends)) {
        return EXIT_CONFIG;
    }
    if (!data_fits(config, text, sizeof(text))) {
        (void)fprintf(stderr, "payledgerd: %s\n", text);
        return EXIT_CONFIG;
    }
    uint64_t megabytes = 0;
    const enum exit_status tested = ledger_test(config, &megabytes);
    if (tested != EXIT_DONE) {
        return tested;
    }
    const int64_t end_s = tls_first_end_s(ends.own_s, ends.ca_s);
    time_format(end_s < TIME_NS_MAX / 1000000000 ? end_s * 1000000000 : TIME_NS_MAX, end);
    (void)printf("%s is valid for node %u of \"%s\"\n"
                 "%s is valid until %.10s\n"
                 "%s\n",
                 config->path, config_self(config)->id, config->cluster, config->tls_cert, end,
                 text);
    if (end_s < ends.own_s) {
        (void)printf(
            "a CA of the certificate ends first, so renewing it does not help: see " TLS_CA_REMEDY
            "\n");
    }
    if (!has_run(config)) { /* payledger-upgrade looks for this line */
        (void)printf("the node has never run on this data\n");
    }
    if (megabytes > 0) {
        (void)printf("the ledger will take about %llu MB in store format %u\n",
                     (unsigned long long)megabytes, ledger_store_format());
    }
    return EXIT_DONE;
}

bool preflight_file_system(const struct config *config, const char *verb)
{
    const bool starts = strcmp(verb, "start") == 0;
    const bool probes = starts ? access(config->data, F_OK) == 0
                               : strcmp(verb, "format") == 0 || strcmp(verb, "join") == 0 ||
                                     strcmp(verb, "restore") == 0 || strcmp(verb, "test") == 0;
    char text[DATADIR_ERROR_BYTES];
    const enum file_system_result result =
        probes ? file_system_probe(config->data, !starts, text, sizeof(text)) : FILE_SYSTEM_FINE;
    if (result != FILE_SYSTEM_FINE && starts) {
        log_write(result == FILE_SYSTEM_LACKING ? LOG_ERROR : LOG_WARN, "disk", "%s", text);
    } else if (result != FILE_SYSTEM_FINE) {
        (void)fprintf(stderr, "payledgerd: %s%s\n",
                      result == FILE_SYSTEM_VOLATILE ? "warning: " : "", text);
    }
    return result != FILE_SYSTEM_LACKING;
}

bool preflight_lmdb(const struct config *config, const char *verb)
{
    char path[PATH_BYTES_MAX + sizeof("/ledger")];
    (void)snprintf(path, sizeof(path), "%s/ledger", config->data);
    const bool formats = strcmp(verb, "format") == 0;
    const bool warns = strcmp(verb, "start") == 0 || strcmp(verb, "test") == 0 ||
                       strcmp(verb, "join") == 0 || strcmp(verb, "restore") == 0;
    if (!(formats || warns) || !ledger_lmdb_is_outdated(path)) {
        return true;
    }
    if (formats) {
        (void)fprintf(stderr, "payledgerd: cannot format: " LMDB_REMEDY "\n");
        return false;
    }
    log_warn("ledger", LMDB_REMEDY);
    return true;
}
