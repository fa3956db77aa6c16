/*
 * payledgerd: one node of the cluster.
 */
#include "base/limits.h"
#include "base/system/clock.h"
#include "base/text/args.h"
#include "base/text/nearest.h"
#include "ledger/model/level.h"
#include "node/datadir/datadir.h"
#include "node/datadir/fault.h"
#include "node/dev.h"
#include "node/node.h"
#include "node/tools/backup/backup.h"
#include "node/tools/check.h"
#include "node/tools/import/import.h"
#include "node/tools/join.h"
#include "node/tools/missing/missing.h"
#include "node/tools/preflight.h"
#include "node/tools/proceed.h"
#include "node/tools/rebuild.h"
#include "node/tools/survivor.h"
#include "node/transfer/copy_check.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char *const USAGE =
    "usage: payledgerd COMMAND [OPTION]...\n"
    "\n"
    "run a node:\n"
    "  payledgerd dev [--listen HOST:PORT] [--origin URL]... [--exit-with-stdin] "
    "[--insecure-open]\n"
    "                 [--from BACKUP] [--data DIR] [--admin FINGERPRINT]\n"
    "      run a one-node ledger for development and tests, temporary without --data\n"
    "  payledgerd start --config FILE --node N\n"
    "      run the node until SIGTERM, logging to standard error\n"
    "\n"
    "set up a node (existing data is never overwritten):\n"
    "  payledgerd format --config FILE --node N\n"
    "      create an empty data directory for a new cluster\n"
    "  payledgerd join --config FILE --node N\n"
    "      create an empty data directory for a node that joins a running cluster\n"
    "  payledgerd test --config FILE --node N\n"
    "      validate the configuration, certificates and data directory\n"
    "  payledgerd import --from FILE --to DIR [--expect FILE] [--salt FILE]\n"
    "      turn another ledger's history into a backup (see docs/guides/migrate.md)\n"
    "\n"
    "back up and verify:\n"
    "  payledgerd backup --config FILE --node N --to DIR [--merge]\n"
    "      add the node's new records to a backup; run it on the node's machine.\n"
    "      --merge also merges the small files of past days, and deletes them a day later\n"
    "  payledgerd check --config FILE --node N [--full]\n"
    "  payledgerd check --from DIR [--full] [--record-failure-only]\n"
    "      verify a stopped node's ledger, or a backup, without changing its data;\n"
    "      --full also rebuilds the ledger from its journal and compares the two;\n"
    "      with --record-failure-only, a pass does not count as the backup's last check\n"
    "\n"
    "upgrade and compact (see docs/operations/upgrade.md):\n"
    "  payledgerd rebuild --config FILE --node N [--fresh]\n"
    "      rebuild the ledger beside the running node, which switches to it at its next\n"
    "      start; an interrupted run continues, and --fresh starts over\n"
    "\n"
    "recover (see docs/operations/recovery.md):\n"
    "  payledgerd proceed --config FILE --node N --without K\n"
    "      stop waiting for the absent node K, which may have the only copy of many\n"
    "      payments; run it beside the node N that `payledger status` names\n"
    "  payledgerd restore --config FILE --node N --from DIR [--until TIME | --until-seq N]\n"
    "      create a node of a new cluster from a backup; TIME is like 2026-12-22T10:15:30Z.\n"
    "      Until the node first starts, repeating the command adds newer records\n"
    "  payledgerd restore --config FILE --node N --from DIR --continue\n"
    "      only add newer records to a restored node that has never started\n"
    "  payledgerd restore --config FILE --node N --from DIR --accept-loss\n"
    "      create a node of a new cluster from a surviving node's data directory\n"
    "  payledgerd moved --config FILE --node N\n"
    "      confirm that the data directory was copied while the node was stopped,\n"
    "      and that the original never ran again\n"
    "  payledgerd missing --from DIR --node HOST:PORT\n"
    "      print requests for the payments that DIR has and the cluster lacks\n"
    "  payledgerd missing --from DIR --node HOST:PORT --compare\n"
    "      after sending them, list the payments that still differ from DIR\n"
    "\n"
    "payledgerd --version prints the version and the feature level.\n"
    "\n"
    "exit status: 0 done, 64 usage error, 65 data is missing, corrupt or another node's,\n"
    "             69 data of a newer version, 74 disk error, 75 temporary failure,\n"
    "             76 the ledger differs from other nodes', 78 configuration error\n";

/* What a command runs with. */
struct invocation {
    struct args args;
    char **argv;               /* of the process; a node restarts itself with them */
    uint32_t node;             /* --node N, or 0 */
    uint32_t without;          /* --without K */
    struct backup_until until; /* --until and --until-seq */
    struct config config;      /* loaded for the commands that take --config */
};

/* payledgerd help [COMMAND], or --help anywhere. */
static bool asks_for_help(int argc, char **argv)
{
    bool asks = strcmp(argv[1], "help") == 0;
    for (int i = 1; i < argc; i++) {
        asks = asks || strcmp(argv[i], "--help") == 0;
    }
    return asks;
}

static enum exit_status format(struct invocation *invocation)
{
    const struct config *config = &invocation->config;
    char error[DATADIR_ERROR_BYTES];
    enum status status = datadir_format(config, error, sizeof(error));
    if (status == STATUS_OK) {
        (void)printf("formatted %s for node %u of \"%s\"\n", config->data, config_self(config)->id,
                     config->cluster);
        return EXIT_DONE;
    }
    (void)fprintf(stderr, "payledgerd: %s\n", error);
    return status == STATUS_EXISTS ? EXIT_DATA : EXIT_DISK;
}

static enum exit_status join(struct invocation *invocation)
{
    const struct config *config = &invocation->config;
    char error[DATADIR_ERROR_BYTES];
    const enum exit_status status = join_run(config, error, sizeof(error));
    if (status != EXIT_DONE) {
        (void)fprintf(stderr, "payledgerd: %s\n", error);
        return status;
    }
    (void)printf("%s is ready: start node %u, and the leader will add it to the cluster\n",
                 config->data, config_self(config)->id);
    return EXIT_DONE;
}

static enum exit_status check(struct invocation *invocation)
{
    const struct config *config = &invocation->config;
    const bool full = args_has(&invocation->args, "--full");
    if (args_has(&invocation->args, "--from")) {
        return restore_check(args_last(&invocation->args, "--from"), full,
                             !args_has(&invocation->args, "--record-failure-only"));
    }
    char text[DATADIR_ERROR_BYTES];
    struct position position;
    struct consensus_end end = {0};
    const enum exit_status status = check_run(config, full, &position, &end, text, sizeof(text));
    if (status != EXIT_DONE) {
        (void)fprintf(stderr, "payledgerd: %s\n", text);
    } else {
        (void)printf("%s is whole: seq %llu, raft index %llu, %llu accounts, %llu payments\n",
                     config->data, (unsigned long long)position.seq,
                     (unsigned long long)position.index,
                     (unsigned long long)position.accounts_count,
                     (unsigned long long)position.payments_count);
    }
    if (status == EXIT_DONE || end.term != 0) {
        (void)printf("log end: term %llu index %llu\n", (unsigned long long)end.term,
                     (unsigned long long)end.index);
    }
    return status;
}

/* Where standard error is closed, the next file would get its number, and with it the log. */
static void standard_files_open(void)
{
    int fd = open("/dev/null", O_RDWR);
    while (fd >= 0 && fd <= STDERR_FILENO) {
        fd = open("/dev/null", O_RDWR);
    }
    if (fd >= 0) {
        (void)close(fd);
    }
}

static enum exit_status moved(struct invocation *invocation)
{
    const struct config *config = &invocation->config;
    char error[DATADIR_ERROR_BYTES];
    struct datadir *dir = NULL;
    enum status status = datadir_open(&dir, config, error, sizeof(error));
    if (status != STATUS_OK) {
        (void)fprintf(stderr, "payledgerd: %s\n", error);
        return datadir_exit(status);
    }
    const enum exit_status checked = check_moved(config, dir, error, sizeof(error));
    if (checked != EXIT_DONE) {
        (void)fprintf(stderr, "payledgerd: %s\n", error);
        datadir_close(dir);
        return checked;
    }
    const enum identity_place place = datadir_place(dir);
    if (place == IDENTITY_COPIED && (status = datadir_vouch(dir)) != STATUS_OK) {
        (void)fprintf(stderr, "payledgerd: %s/identity: %s\n", config->data, strerror(errno));
        datadir_close(dir);
        return EXIT_DISK;
    }
    datadir_close(dir);
    (void)printf("%s %s\n", config->data,
                 place == IDENTITY_COPIED
                     ? "is now the data directory of this node: never start a node on the original"
                     : "was not copied, as far as the file system shows: nothing was changed");
    return EXIT_DONE;
}

static enum exit_status start(struct invocation *invocation)
{
    const enum exit_status status = node_run(&invocation->config, invocation->argv);
    log_flush(LOG_END_MS);
    return status;
}

static enum exit_status test(struct invocation *invocation)
{
    return preflight_run(&invocation->config);
}

static enum exit_status backup(struct invocation *invocation)
{
    fault_watch();
    return backup_run(&invocation->config, args_last(&invocation->args, "--to"),
                      args_has(&invocation->args, "--merge"));
}

static enum exit_status proceed(struct invocation *invocation)
{
    return proceed_run(&invocation->config, invocation->without);
}

static enum exit_status rebuild(struct invocation *invocation)
{
    fault_watch();
    return rebuild_run(&invocation->config, args_has(&invocation->args, "--fresh"));
}

static enum exit_status restore(struct invocation *invocation)
{
    const struct args *args = &invocation->args;
    const char *from = args_last(args, "--from");
    fault_watch();
    if (args_has(args, "--accept-loss")) {
        return restore_survivor(&invocation->config, from);
    }
    return restore_run(&invocation->config, from, &invocation->until, args_has(args, "--continue"));
}

static enum exit_status dev(struct invocation *invocation)
{
    return dev_run(&invocation->args, invocation->argv);
}

static enum exit_status import(struct invocation *invocation)
{
    const struct args *args = &invocation->args;
    return import_run(args_last(args, "--from"), args_last(args, "--to"),
                      args_last(args, "--expect"), args_last(args, "--salt"));
}

static enum exit_status missing(struct invocation *invocation)
{
    const struct args *args = &invocation->args;
    fault_watch();
    return missing_run(args_last(args, "--from"), args_last(args, "--node"),
                       args_last(args, "--ca"), args_has(args, "--compare"));
}

/* ---- the command line ----------------------------------------------------------------------- */

/* An option may be repeated, and its last value counts. Only `import` rejects a repetition. */
#define OPTION(name, value)                                                                        \
    {                                                                                              \
        name, value, true, ""                                                                      \
    }
#define OPTIONS(...) ((const struct option[]){__VA_ARGS__, OPTIONS_END})
#define NODE_OPTIONS OPTION("--config", "FILE"), OPTION("--node", "N")

enum { REQUIRED_MAX = 2 };

static const struct verb {
    const char *name;
    enum exit_status (*run)(struct invocation *invocation);
    bool of_node; /* it needs --config and --node N */
    const struct option *options;
    const char *required[REQUIRED_MAX]; /* further options that it needs */
} verbs[] = {
    {"format", format, true, OPTIONS(NODE_OPTIONS), {NULL}},
    {"start", start, true, OPTIONS(NODE_OPTIONS), {NULL}},
    {"test", test, true, OPTIONS(NODE_OPTIONS), {NULL}},
    {"moved", moved, true, OPTIONS(NODE_OPTIONS), {NULL}},
    {"join", join, true, OPTIONS(NODE_OPTIONS), {NULL}},
    {"check",
     check,
     true,
     OPTIONS(NODE_OPTIONS, OPTION("--full", NULL), OPTION("--from", "DIR"),
             OPTION("--record-failure-only", NULL)),
     {NULL}},
    {"backup",
     backup,
     true,
     OPTIONS(NODE_OPTIONS, OPTION("--to", "DIR"), OPTION("--merge", NULL)),
     {"--to"}},
    {"proceed", proceed, true, OPTIONS(NODE_OPTIONS, OPTION("--without", "K")), {"--without"}},
    {"rebuild", rebuild, true, OPTIONS(NODE_OPTIONS, OPTION("--fresh", NULL)), {NULL}},
    {"restore",
     restore,
     true,
     OPTIONS(NODE_OPTIONS, OPTION("--from", "DIR"), OPTION("--until", "TIME"),
             OPTION("--until-seq", "N"), OPTION("--accept-loss", NULL), OPTION("--continue", NULL)),
     {"--from"}},
    {"dev",
     dev,
     false,
     OPTIONS(OPTION("--listen", "HOST:PORT"), OPTION("--origin", "URL"),
             OPTION("--exit-with-stdin", NULL), OPTION("--insecure-open", NULL),
             OPTION("--from", "BACKUP"), OPTION("--data", "DIR"), OPTION("--admin", "FINGERPRINT")),
     {NULL}},
    {"import",
     import,
     false,
     OPTIONS({"--from", "FILE", false, ""}, {"--to", "DIR", false, ""},
             {"--expect", "FILE", false, ""}, {"--salt", "FILE", false, ""}),
     {"--from", "--to"}},
    {"missing",
     missing,
     false,
     OPTIONS(OPTION("--from", "DIR"), OPTION("--node", "HOST:PORT"), OPTION("--ca", "FILE"),
             OPTION("--compare", NULL)),
     {NULL}},
};

/* Prints a message and returns NULL if there is no such command. */
static const struct verb *verb_find(const char *name)
{
    struct nearest nearest = {.given = text_of(name)};
    for (size_t i = 0; i < ARRAY_COUNT(verbs); i++) {
        if (strcmp(verbs[i].name, name) == 0) {
            return &verbs[i];
        }
        nearest_offer(&nearest, verbs[i].name);
    }
    (void)fprintf(stderr, "payledgerd: no such command: %s%s\n", name, nearest.hint);
    return NULL;
}

/* Converts an option that is a number or a time. Returns false if its value is invalid. */
static bool value_take(struct invocation *invocation, const char *name, const char *value)
{
    if (strcmp(name, "--until") == 0) {
        return time_parse(text_of(value), &invocation->until.time_ns);
    }
    if (strcmp(name, "--until-seq") == 0) {
        return number_parse(value, SEQ_MAX, &invocation->until.seq) && invocation->until.seq > 0;
    }
    const bool is_node = strcmp(name, "--node") == 0;
    if (is_node || strcmp(name, "--without") == 0) {
        uint64_t number = 0;
        const bool valid = number_parse(value, NODE_ID_MAX, &number) && number > 0;
        *(is_node ? &invocation->node : &invocation->without) = (uint32_t)number;
        return valid;
    }
    return true;
}

/* Returns what is wrong with the combination of a node command's options, or NULL. */
static const char *combination_fault(const struct verb *verb, const struct invocation *invocation)
{
    const struct args *args = &invocation->args;
    const bool has_config = args_has(args, "--config");
    const bool has_node = args_has(args, "--node");
    if (verb->run == check && args_has(args, "--from")) {
        return has_config || has_node ? "--from cannot be used with --config or --node" : NULL;
    }
    if (args_has(args, "--record-failure-only")) {
        return "--record-failure-only needs --from";
    }
    if (args_has(args, "--accept-loss") &&
        (invocation->until.seq != SEQ_MAX || invocation->until.time_ns != INT64_MAX)) {
        return "--accept-loss restores everything, so it cannot be used with --until or "
               "--until-seq";
    }
    if (args_has(args, "--accept-loss") && args_has(args, "--continue")) {
        return "--continue adds from a backup, so it cannot be used with --accept-loss";
    }
    return has_config && has_node ? NULL : "--config and --node are required";
}

/* Parses the arguments after the command's name. On failure, `error` says what is wrong. */
static bool arguments_parse(const struct verb *verb, int argc, struct invocation *invocation,
                            char error[ARGS_ERROR_BYTES])
{
    struct args *args = &invocation->args;
    if (args_parse(args, argc - 2, invocation->argv + 2, &verb->options, 1, error) != STATUS_OK) {
        return false;
    }
    if (args->words_count > 0) {
        (void)snprintf(error, ARGS_ERROR_BYTES, "unexpected argument '%.80s'", args->words[0]);
        return false;
    }
    for (uint32_t i = 0; verb->of_node && i < args->options_count; i++) {
        const struct args_option *given = &args->options[i];
        if (!value_take(invocation, given->option->name, given->value)) {
            (void)snprintf(error, ARGS_ERROR_BYTES, "%s cannot be %.80s", given->option->name,
                           given->value);
            return false;
        }
    }
    const char *fault = verb->of_node ? combination_fault(verb, invocation) : NULL;
    if (fault != NULL) {
        (void)snprintf(error, ARGS_ERROR_BYTES, "%s", fault);
        return false;
    }
    for (size_t i = 0; i < REQUIRED_MAX && verb->required[i] != NULL; i++) {
        if (!args_has(args, verb->required[i])) {
            (void)snprintf(error, ARGS_ERROR_BYTES, "%s is required", verb->required[i]);
            return false;
        }
    }
    return true;
}

/* Loads the configuration. Also fails, with a message, if the command cannot run on the data
 * directory or its file system. */
static enum exit_status config_use(const struct verb *verb, struct invocation *invocation)
{
    struct config *config = &invocation->config;
    char error[CONFIG_ERROR_BYTES];
    if (config_load(config, args_last(&invocation->args, "--config"), invocation->node, error,
                    sizeof(error)) != STATUS_OK) {
        (void)fprintf(stderr, "payledgerd: %s\n", error);
        return EXIT_CONFIG;
    }
    const char *stable_leader = getenv("PAYLEDGER_TEST_STABLE_LEADER");
    config->stable_leader = stable_leader != NULL && strcmp(stable_leader, "1") == 0;
    config->slow_leader_stays = stable_leader != NULL && strcmp(stable_leader, "2") == 0;
    log_set_level(config->log);
    log_set_format(config->log_format);
    if (survivor_needs_import(config, verb->run == check, args_has(&invocation->args, "--full"))) {
        return verb->run == test ? EXIT_CONFIG : EXIT_DATA;
    }
    if (!preflight_lmdb(config, verb->name) || !preflight_file_system(config, verb->name)) {
        return EXIT_CONFIG;
    }
    const bool needs_own_data = verb->run != format && verb->run != join && verb->run != check;
    char foreign[DATADIR_ERROR_BYTES];
    if (needs_own_data && identity_is_foreign(config->data, foreign, sizeof(foreign))) {
        (void)fprintf(stderr, "payledgerd: %s\n", foreign);
        return EXIT_CONFIG;
    }
    return EXIT_DONE;
}

int main(int argc, char **argv)
{
    standard_files_open();
    if (argc < 2) {
        (void)fprintf(stderr, "payledgerd: a command is missing\n%s", USAGE);
        return EXIT_USAGE;
    }
    if (strcmp(argv[1], COPY_CHECK_VERB) == 0) {
        return copy_check_main(argc, argv);
    }
    if (argc == 2 && strcmp(argv[1], "--version") == 0) {
        (void)printf("payledgerd " PAYLEDGER_VERSION " level %u\n", (unsigned)LEVEL_NEWEST);
        return EXIT_DONE;
    }
    if (asks_for_help(argc, argv)) {
        (void)printf("%s", USAGE);
        return EXIT_DONE;
    }
    static struct invocation invocation;
    invocation.argv = argv;
    invocation.until = (struct backup_until){SEQ_MAX, INT64_MAX};
    const struct verb *verb = verb_find(argv[1]);
    char error[ARGS_ERROR_BYTES];
    if (verb == NULL || !arguments_parse(verb, argc, &invocation, error)) {
        if (verb != NULL) {
            (void)fprintf(stderr, "payledgerd: %s\n", error);
        }
        (void)fputs("usage: see payledgerd help\n", stderr);
        return EXIT_USAGE;
    }
    if (verb->run == start) {
        node_hold_signals();
    }
    const enum exit_status usable =
        args_has(&invocation.args, "--config") ? config_use(verb, &invocation) : EXIT_DONE;
    return (int)(usable == EXIT_DONE ? verb->run(&invocation) : usable);
}
