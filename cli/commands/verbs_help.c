/* Prints the help texts, and suggestions for an unknown command. */
#include "cli/commands/verbs.h"

#include "base/check.h"
#include "base/text/nearest.h"
#include "cli/console/escape.h"

#include <string.h>

static void options_print(FILE *out, const char *head, const struct option *options)
{
    if (options->name == NULL) {
        return;
    }
    (void)fprintf(out, "%s\n", head);
    for (const struct option *option = options; option->name != NULL; option++) {
        int used = fprintf(out, "  %s%s%s", option->name, option->value != NULL ? " " : "",
                           option->value != NULL ? option->value : "");
        (void)fprintf(out, "%*s  %s\n", used < 26 ? 26 - used : 0, "", option->help);
    }
}

/* The overview's groups, everyday ones first, each with the first words of its commands. */
enum { TOPIC_WORDS_MAX = 12 };
static const struct {
    const char *title;
    const char *words[TOPIC_WORDS_MAX + 1];
} topics[] = {
    {"payments",
     {"pay", "payment", "refund-amount", "refund-all", "reserve", "reserve-more", "lower",
      "capture-amount", "capture-all", "release", "holds", "batch"}},
    {"accounts and currencies", {"account", "currency"}},
    {"reports", {"history", "statement", "totals", "trial-balance", "events", "period"}},
    {"limits and approvals", {"waiting", "approve", "reject", "mandate", "rule"}},
    {"users and API keys", {"whoami", "user", "key", "access"}},
    {"cluster and certificates", {"status", "cluster", "pki"}},
    {"tools", {"erase", "call", "bench", "completion"}},
    {"deprecated", {"refund", "hold", "capture", "raise"}},
};

static bool verb_begins(const struct verb *verb, const char *words)
{
    const size_t size = strlen(words);
    return strncmp(verb->name, words, size) == 0 &&
           (verb->name[size] == '\0' || verb->name[size] == ' ');
}

/* Prints one line for each command with this first word. Returns whether there is any. */
static bool summaries_print(FILE *out, const char *word)
{
    bool found = false;
    struct command_verb made;
    const struct verb *verb = NULL;
    for (uint32_t i = 0; (verb = verb_at(i, &made)) != NULL; i++) {
        if (verb_begins(verb, word)) {
            (void)fprintf(out, "  payledger %-16s %s\n", verb->name, verb->summary);
            found = true;
        }
    }
    return found;
}

void verb_unknown(FILE *out, const char *first, const char *second)
{
    char both[2 * NEAREST_NAME_BYTES_MAX];
    (void)snprintf(both, sizeof(both), "%s%s%s", first, second != NULL ? " " : "",
                   second != NULL ? second : "");
    struct nearest nearest = {.edits = 0};
    struct command_verb made;
    const struct verb *verb = NULL;
    for (uint32_t i = 0; (verb = verb_at(i, &made)) != NULL; i++) {
        nearest.given = text_of(strchr(verb->name, ' ') != NULL ? both : first);
        nearest_offer(&nearest, verb->name);
    }
    (void)fputs("payledger: unknown command '", out);
    escape_message(out, text_of(both));
    (void)fprintf(out, "'%s\n", nearest.hint);
    if (!summaries_print(out, first)) {
        (void)fputs("payledger help lists all commands\n", out);
    }
}

static void overview_print(FILE *out)
{
    (void)fprintf(out, "payledger: command-line client for a replicated payment ledger\n"
                       "usage: payledger COMMAND [ARGUMENT]... [OPTION]...\n");
    for (uint32_t i = 0; i < ARRAY_COUNT(topics); i++) {
        (void)fprintf(out, "\n%s:\n", topics[i].title);
        for (const char *const *word = topics[i].words; *word != NULL; word++) {
            summaries_print(out, *word);
        }
    }
    (void)fprintf(out, "  payledger %-16s %s\n\n", "help [COMMAND]",
                  "show this list, or the help of a command; --man prints the man page");
    options_print(out, "options of every command:", verb_options());
    (void)fprintf(out,
                  "\n"
                  "exit status: 0 done, 1 refused, 2 usage error, 4 unreachable: not executed,\n"
                  "             3 unknown: send it again with the same id to learn the outcome,\n"
                  "             5 pending: not paid until it is approved\n");
}

bool verb_help(FILE *out, const char *topic)
{
    if (topic == NULL) {
        overview_print(out);
        return true;
    }
    bool found = false;
    struct command_verb made;
    const struct verb *verb = NULL;
    for (uint32_t i = 0; (verb = verb_at(i, &made)) != NULL; i++) {
        if (!verb_begins(verb, topic)) {
            continue;
        }
        (void)fprintf(out, "%spayledger %s%s%s\n  %s\n", found ? "\n" : "", verb->name,
                      verb->words[0] != '\0' ? " " : "", verb->words, verb->summary);
        (void)fputs(verb->details, out);
        options_print(out, "options:", verb->options);
        found = true;
    }
    if (found) {
        (void)fputc('\n', out);
        options_print(out, "options of every command:", verb_options());
    }
    return found;
}
