/*
 * payledgerd: one node of the cluster.
 */
#include "base/limits.h"
#include "base/system/clock.h"
#include "base/text/nearest.h"
#include "ledger/model/level.h"
#include "node/datadir/datadir.h"
#include "node/datadir/fault.h"
#include "node/dev.h"
#include "node/node.h"
#include "node/tools/backup.h"
#include "node/tools/check.h"
#include "node/tools/import.h"
#include "node/tools/join.h"
#include "node/tools/missing.h"
#include "node/tools/preflight.h"
#include "node/tools/survivor.h"
#include "node/transfer/copy_check.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static const char *const USAGE =
    "usage: payledgerd COMMAND [OPTION]...\n"
    "\n"
    "run a node:\n"
    "  payledgerd dev [--listen HOST:PORT] [--origin URL]... [--exit-with-stdin] "
    "[--insecure-open]\n"
    "      run a temporary one-node ledger for development and tests\n"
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
    "  payledgerd import --from FILE --to DIR [--expect FILE]\n"
    "      turn another ledger's history into a backup (see docs/guides/migrate.md)\n"
    "\n"
    "back up and verify:\n"
    "  payledgerd backup --config FILE --node N --to DIR\n"
    "      add the node's new records to a backup; run it on the node's machine\n"
    "  payledgerd check --config FILE --node N [--full]\n"
    "  payledgerd check --from DIR [--full]\n"
    "      verify a stopped node's ledger, or a backup, without changing it;\n"
    "      --full also rebuilds the ledger from its journal and compares the two\n"
    "\n"
    "recover (see docs/operations/recovery.md):\n"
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
    "\n"
    "payledgerd --version prints the version and the feature level.\n"
    "\n"
    "exit status: 0 done, 64 usage error, 65 data is missing, corrupt or another node's,\n"
    "             69 data of a newer version, 74 disk error, 75 temporary failure,\n"
    "             76 the ledger differs from other nodes', 78 configuration error\n";

struct arguments {
    const char *verb;
    const char *config;
    const char *to, *from;
    uint32_t node;
    bool full;
    bool accept_loss;
    bool only_continues;
    struct backup_until until;
};

static bool parse_number(const char *text, uint64_t most, uint64_t *number)
{
    u128 value = 0;
    if (!u128_parse(text, strlen(text), &value) || value == 0 || value > most) {
        return false;
    }
    *number = (uint64_t)value;
    return true;
}

/* What a command takes besides --config and --node. */
enum { TAKES_FULL = 1, TAKES_TO = 2, TAKES_FROM = 4, TAKES_UNTIL = 8 };

static const struct verb {
    const char *name;
    uint32_t takes;
} verbs[] = {
    {"format", 0},        {"start", 0},
    {"test", 0},          {"moved", 0},
    {"join", 0},          {"check", TAKES_FULL | TAKES_FROM},
    {"backup", TAKES_TO}, {"restore", TAKES_FROM | TAKES_UNTIL},
};

/* False: there is no such option, or it is not of this command. */
static bool option_known(const struct verb *verb, const char *name)
{
    const uint32_t takes = strcmp(name, "--full") == 0   ? TAKES_FULL
                           : strcmp(name, "--to") == 0   ? TAKES_TO
                           : strcmp(name, "--from") == 0 ? TAKES_FROM
                           : strcmp(name, "--until") == 0 || strcmp(name, "--until-seq") == 0 ||
                                   strcmp(name, "--accept-loss") == 0 ||
                                   strcmp(name, "--continue") == 0
                               ? TAKES_UNTIL
                               : 0;
    return takes != 0 ? (verb->takes & takes) != 0
                      : strcmp(name, "--config") == 0 || strcmp(name, "--node") == 0;
}

static void command_unknown(const char *name)
{
    struct nearest nearest = {.given = text_of(name)};
    for (size_t i = 0; i < ARRAY_COUNT(verbs); i++) {
        nearest_offer(&nearest, verbs[i].name);
    }
    nearest_offer(&nearest, "dev"); /* these two parse their own arguments */
    nearest_offer(&nearest, "missing");
    (void)fprintf(stderr, "payledgerd: no such command: %s%s\n", name, nearest.hint);
}

static void option_unknown(const struct verb *verb, const char *name)
{
    static const char *const options[] = {"--config",    "--node",        "--full",
                                          "--to",        "--from",        "--until",
                                          "--until-seq", "--accept-loss", "--continue"};
    struct nearest nearest = {.given = text_of(name)};
    for (size_t i = 0; i < ARRAY_COUNT(options); i++) {
        if (option_known(verb, options[i])) {
            nearest_offer(&nearest, options[i]);
        }
    }
    (void)fprintf(stderr, "payledgerd: no such option: %s%s\n", name, nearest.hint);
}

static bool value_take(const char *name, const char *value, struct arguments *arguments)
{
    uint64_t number = 0;
    if (strcmp(name, "--config") == 0) {
        arguments->config = value;
    } else if (strcmp(name, "--to") == 0) {
        arguments->to = value;
    } else if (strcmp(name, "--from") == 0) {
        arguments->from = value;
    } else if (strcmp(name, "--until") == 0) {
        return time_parse(text_of(value), &arguments->until.time_ns);
    } else if (strcmp(name, "--until-seq") == 0) {
        return parse_number(value, SEQ_MAX, &arguments->until.seq);
    } else {
        const bool is_node = parse_number(value, NODE_ID_MAX, &number);
        arguments->node = (uint32_t)number;
        return is_node;
    }
    return true;
}

/* A backup is looked at without a node. */
static const char *arguments_lack(const struct verb *verb, const struct arguments *arguments)
{
    const bool has_node = arguments->config != NULL && arguments->node != 0;
    if ((verb->takes & TAKES_FULL) != 0 && arguments->from != NULL) {
        return arguments->config == NULL && arguments->node == 0
                   ? NULL
                   : "--from cannot be used with --config or --node";
    }
    if (arguments->accept_loss &&
        (arguments->until.seq != SEQ_MAX || arguments->until.time_ns != INT64_MAX)) {
        return "--accept-loss restores everything, so it cannot be used with --until or "
               "--until-seq";
    }
    if (arguments->accept_loss && arguments->only_continues) {
        return "--continue adds from a backup, so it cannot be used with --accept-loss";
    }
    return !has_node ? "--config and --node are required"
           : (verb->takes & TAKES_TO) != 0 && arguments->to == NULL      ? "--to is required"
           : (verb->takes & TAKES_UNTIL) != 0 && arguments->from == NULL ? "--from is required"
                                                                         : NULL;
}

static bool parse_arguments(int argc, char **argv, struct arguments *arguments)
{
    const struct verb *verb = NULL;
    if (argc < 2) {
        (void)fprintf(stderr, "payledgerd: a command is missing\n");
        return false;
    }
    arguments->verb = argv[1];
    arguments->until = (struct backup_until){SEQ_MAX, INT64_MAX};
    for (size_t i = 0; i < ARRAY_COUNT(verbs); i++) {
        verb = strcmp(verbs[i].name, argv[1]) == 0 ? &verbs[i] : verb;
    }
    if (verb == NULL) {
        command_unknown(argv[1]);
        return false;
    }
    for (int i = 2; i < argc; i++) {
        const char *name = argv[i];
        if (!option_known(verb, name)) {
            option_unknown(verb, name);
            return false;
        }
        if (strcmp(name, "--full") == 0) {
            arguments->full = true;
            continue;
        }
        if (strcmp(name, "--accept-loss") == 0) {
            arguments->accept_loss = true;
            continue;
        }
        if (strcmp(name, "--continue") == 0) {
            arguments->only_continues = true;
            continue;
        }
        const char *value = ++i < argc ? argv[i] : NULL;
        if (value == NULL || !value_take(name, value, arguments)) {
            (void)fprintf(stderr, "payledgerd: %s %s%s\n", name,
                          value == NULL ? "needs a value" : "cannot be ",
                          value == NULL ? "" : value);
            return false;
        }
    }
    const char *lack = arguments_lack(verb, arguments);
    if (lack != NULL) {
        (void)fprintf(stderr, "payledgerd: %s\n", lack);
    }
    return lack == NULL;
}

/* payledgerd help, or --help anywhere. */
static bool asks_for_help(int argc, char **argv)
{
    bool asks = argc == 2 && strcmp(argv[1], "help") == 0;
    for (int i = 1; i < argc; i++) {
        asks = asks || strcmp(argv[i], "--help") == 0;
    }
    return asks;
}

static enum exit_status format(const struct config *config)
{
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

static enum exit_status join(const struct config *config)
{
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

static enum exit_status check(const struct config *config, bool full)
{
    char text[DATADIR_ERROR_BYTES];
    struct position position;
    const enum exit_status status = check_run(config, full, &position, text, sizeof(text));
    if (status != EXIT_DONE) {
        (void)fprintf(stderr, "payledgerd: %s\n", text);
        return status;
    }
    struct consensus_end end;
    const enum status found = survivor_end(config->data, &position, &end, text, sizeof(text));
    if (found != STATUS_OK) {
        (void)fprintf(
            stderr,
            "payledgerd: %s: its log cannot be used: %s. Its ledger is intact, at seq %llu\n",
            config->data, text, (unsigned long long)position.seq);
        return datadir_exit(found);
    }
    (void)printf("%s is whole: seq %llu, raft index %llu, %llu accounts, %llu payments\n",
                 config->data, (unsigned long long)position.seq, (unsigned long long)position.index,
                 (unsigned long long)position.accounts_count,
                 (unsigned long long)position.payments_count);
    (void)printf("log end: term %llu index %llu\n", (unsigned long long)end.term,
                 (unsigned long long)end.index);
    return EXIT_DONE;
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

static enum exit_status moved(const struct config *config)
{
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

static enum exit_status start(struct config *config, char **argv)
{
    const enum exit_status status = node_run(config, argv);
    log_flush(LOG_END_MS);
    return status;
}

/* Loads the configuration. Also fails, with a message, if the command cannot run on the data
 * directory or its file system. */
static enum exit_status config_use(struct config *config, const struct arguments *arguments)
{
    const char *verb = arguments->verb;
    char error[CONFIG_ERROR_BYTES];
    if (config_load(config, arguments->config, arguments->node, error, sizeof(error)) !=
        STATUS_OK) {
        (void)fprintf(stderr, "payledgerd: %s\n", error);
        return EXIT_CONFIG;
    }
    log_set_level(config->log);
    log_set_format(config->log_format);
    if (survivor_needs_import(config, strcmp(verb, "check") == 0)) {
        return strcmp(verb, "test") == 0 ? EXIT_CONFIG : EXIT_DATA;
    }
    return preflight_file_system(config, verb) ? EXIT_DONE : EXIT_CONFIG;
}

int main(int argc, char **argv)
{
    standard_files_open();
    if (argc > 1 && strcmp(argv[1], COPY_CHECK_VERB) == 0) {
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
    if (argc >= 2 && strcmp(argv[1], "import") == 0) {
        return (int)import_run(argc - 2, argv + 2);
    }
    if (argc >= 2 && strcmp(argv[1], "missing") == 0) {
        fault_watch();
        return (int)missing_run(argc - 2, argv + 2);
    }
    if (argc >= 2 && strcmp(argv[1], "dev") == 0) {
        return (int)dev_run(argc, argv);
    }
    struct arguments arguments = {0};
    if (!parse_arguments(argc, argv, &arguments)) {
        (void)fputs(argc < 2 ? USAGE : "usage: see payledgerd help\n", stderr);
        return EXIT_USAGE;
    }
    if (arguments.from != NULL && arguments.config == NULL) {
        return (int)restore_check(arguments.from, arguments.full);
    }
    if (strcmp(arguments.verb, "start") == 0) {
        node_hold_signals();
    }
    static struct config config;
    const enum exit_status usable = config_use(&config, &arguments);
    if (usable != EXIT_DONE) {
        return (int)usable;
    }
    if (strcmp(arguments.verb, "format") == 0) {
        return (int)format(&config);
    }
    if (strcmp(arguments.verb, "join") == 0) {
        return (int)join(&config);
    }
    if (strcmp(arguments.verb, "check") == 0) {
        return (int)check(&config, arguments.full);
    }
    char foreign[DATADIR_ERROR_BYTES];
    if (identity_is_foreign(config.data, foreign, sizeof(foreign))) {
        (void)fprintf(stderr, "payledgerd: %s\n", foreign);
        return EXIT_CONFIG;
    }
    if (strcmp(arguments.verb, "restore") == 0) {
        fault_watch();
        return (int)(arguments.accept_loss ? restore_survivor(&config, arguments.from)
                                           : restore_run(&config, arguments.from, &arguments.until,
                                                         arguments.only_continues));
    }
    if (strcmp(arguments.verb, "test") == 0) {
        return (int)preflight_run(&config);
    }
    if (strcmp(arguments.verb, "moved") == 0) {
        return (int)moved(&config);
    }
    if (strcmp(arguments.verb, "backup") == 0) {
        fault_watch();
        return (int)backup_run(&config, arguments.to);
    }
    return (int)start(&config, argv);
}
