/* payledger: finds the command, splits its arguments, runs it. */
#include "cli/commands/verbs.h"

#include "base/check.h"
#include "cli/console/date_options.h"
#include "cli/console/point.h"
#include "cli/console/time_basis.h"
#include "ledger/model/level.h"

#include <signal.h>
#include <string.h>

/* A command that could not write its output has not succeeded. */
static enum client_exit output_end(const struct verb *verb, enum client_exit end)
{
    const bool written = fflush(stdout) == 0 && ferror(stdout) == 0;
    if (!written && end == CLIENT_DONE && !console_reader_gone(stdout)) {
        return console_fail(&(struct console){.errors = stderr, .verb = verb},
                            "cannot write the output");
    }
    return end;
}

/* `payledger help`, `payledger help account open`, `payledger --help` */
static enum client_exit help(int count, char *const *words)
{
    if (count == 1 && strcmp(words[0], "--man") == 0) {
        verbs_man(stdout);
        return output_end(NULL, CLIENT_DONE);
    }
    char topic[128] = "";
    /* Common options after the topic are ignored, like those before `help`. */
    for (int i = 0; i < count; i++) {
        count = strncmp(words[i], "--", 2) == 0 ? i : count;
    }
    for (int i = 0; i < count; i++) {
        size_t used = strlen(topic);
        (void)snprintf(topic + used, sizeof(topic) - used, "%s%s", i > 0 ? " " : "", words[i]);
    }
    if (verb_help(stdout, count > 0 ? topic : NULL)) {
        return output_end(NULL, CLIENT_DONE);
    }
    verb_unknown(stderr, words[0], count > 1 ? words[1] : NULL);
    return CLIENT_USAGE;
}

/* Common options may stand before the command: they are skipped to find it. */
static int command_begin(int argc, char *const *argv)
{
    int at = 1;
    while (at < argc && strncmp(argv[at], "--", 2) == 0 && argv[at][2] != '\0') {
        size_t size = strcspn(argv[at], "=");
        bool takes_next = false;
        for (const struct option *option = verb_options(); option->name != NULL; option++) {
            bool same = strlen(option->name) == size && memcmp(option->name, argv[at], size) == 0;
            takes_next = takes_next || (same && option->value != NULL && argv[at][size] != '=');
        }
        at += takes_next ? 2 : 1;
    }
    return at < argc ? at : argc;
}

/* Where "--help" or "-h" stands; argc where it does not. */
static int help_find(int argc, char *const *argv)
{
    int at = 1;
    while (at < argc && strcmp(argv[at], "--help") != 0 && strcmp(argv[at], "-h") != 0) {
        at = strcmp(argv[at], "--") == 0 ? argc : at + 1;
    }
    return at < argc ? at : argc;
}

/* An unknown option that resembles no other is often meant to carry the user's own data. */
static const char *metadata_hint(const struct verb *verb, const char *error)
{
    const bool unknown = strstr(error, "unknown option") == error && strchr(error, '?') == NULL;
    if (unknown && (strstr(error, "'--from'") != NULL || strstr(error, "'--to'") != NULL)) {
        return ""; /* the usage line shows where the accounts go */
    }
    for (const struct option *option = verb->options; unknown && option->name != NULL; option++) {
        if (strcmp(option->name, "--metadata") == 0) {
            return "; put your own data in --metadata JSON";
        }
    }
    return "";
}

static enum client_exit run(const struct verb *verb, int count, char *const *arguments)
{
    struct console console = {.out = stdout, .errors = stderr, .verb = verb};
    /* A command's own meaning of an option comes first. */
    const struct option *const tables[] = {verb->options, verb_options()};
    char error[ARGS_ERROR_BYTES];
    if (args_parse(&console.args, count, arguments, tables, ARRAY_COUNT(tables), error) !=
        STATUS_OK) {
        return console_usage(&console, "%s%s", error, metadata_hint(verb, error));
    }
    if (console.args.words_count < verb->words_min) {
        return console_usage(&console, "an argument is missing");
    }
    if (console.args.words_count > verb->words_max) {
        return console_usage(&console, "unexpected argument '%.80s'",
                             console.args.words[verb->words_max]);
    }
    char times[CLIENT_OPTIONS_MAX][TIME_TEXT_BYTES];
    struct date_options dates;
    enum client_exit end = console_open(&console, verb);
    end = end == CLIENT_DONE ? date_options_prepare(&console, &dates) : end;
    end = end == CLIENT_DONE ? points_check(&console, times) : end;
    if (end == CLIENT_DONE) {
        end = verb->run(&console);
    }
    if (end == CLIENT_DONE && ferror(stdout) == 0) {
        time_basis_report(&console);
    }
    console_close(&console);
    return output_end(verb, end);
}

/* There are only options: what is wrong with them, else that a command is missing. */
static enum client_exit command_missing(int argc, char *const *argv)
{
    const struct option *const tables[] = {verb_options()};
    struct args args;
    char error[ARGS_ERROR_BYTES] = "a command is missing";
    enum status status = args_parse(&args, argc - 1, argv + 1, tables, ARRAY_COUNT(tables), error);
    (void)status; /* `error` says it either way */
    return console_fail(&(struct console){.errors = stderr}, "%s; see payledger help", error);
}

int main(int argc, char **argv)
{
    /* A broken pipe or connection is seen where it is written to. */
    (void)signal(SIGPIPE, SIG_IGN);
    if (argc < 2) {
        (void)verb_help(stderr, NULL);
        return CLIENT_USAGE;
    }
    if (strcmp(argv[1], "--version") == 0) {
        (void)printf("payledger " PAYLEDGER_VERSION " level %u\n", (unsigned)LEVEL_NEWEST);
        return CLIENT_DONE;
    }
    const int begin = command_begin(argc, argv);
    if (begin < argc && strcmp(argv[begin], "help") == 0) {
        verb_synonym(argv + begin + 1, argc - begin - 1);
        return (int)help(argc - begin - 1, argv + begin + 1);
    }
    verb_synonym(argv + begin, argc - begin);
    int used = 0;
    struct command_verb made;
    const struct verb *verb = verb_find(argv + begin, argc - begin, &used, &made);
    if (help_find(argc, argv) < argc) {
        bool words = begin < argc && argv[begin][0] != '-';
        char *topic[] = {words ? argv[begin] : NULL, words && used == 2 ? argv[begin + 1] : NULL};
        return (int)help(!words ? 0 : verb != NULL ? used : 1, topic);
    }
    if (begin == argc) {
        return (int)command_missing(argc, argv);
    }
    if (verb == NULL) {
        verb_unknown(stderr, argv[begin], begin + 1 < argc ? argv[begin + 1] : NULL);
        return CLIENT_USAGE;
    }
    /* The options before the command join those behind it. */
    const int before = begin - 1;
    const int behind = argc - begin - used;
    memmove(argv + 1 + before, argv + begin + used, (size_t)behind * sizeof(*argv));
    return (int)run(verb, before + behind, argv + 1);
}
