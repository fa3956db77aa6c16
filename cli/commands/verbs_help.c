/* Prints the help texts, and finds what an unknown command may mean. */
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
};

static bool verb_begins(const struct verb *verb, const char *words)
{
    const size_t size = strlen(words);
    return strncmp(verb->name, words, size) == 0 &&
           (verb->name[size] == '\0' || verb->name[size] == ' ');
}

/* Prints one line for each command with this first word. Returns whether there is any. */
static bool summaries_print(FILE *out, const char *heading, const char *word)
{
    bool found = false;
    struct command_verb made;
    const struct verb *verb = NULL;
    for (uint32_t i = 0; (verb = verb_at(i, &made)) != NULL; i++) {
        if (verb_begins(verb, word)) {
            (void)fprintf(out, "%s  payledger %-16s %s\n", found ? "" : heading, verb->name,
                          verb->summary);
            found = true;
        }
    }
    return found;
}

/* Second words that people try, and those that they mean. */
static struct {
    const char *tried;
    char meant[sizeof("create")];
} synonyms[] = {{"create", "open"}, {"add", "open"},   {"new", "open"},  {"add", "create"},
                {"new", "create"},  {"show", "get"},   {"get", "show"},  {"ls", "list"},
                {"revoke", "end"},  {"delete", "end"}, {"remove", "end"}};

/*
 * The commands that a slip may lead to. They change nothing, because `refunds ORDER` is one letter
 * from a refund. `tried` are other names for them.
 */
enum { TRIED_MAX = 4 };
static const struct {
    const char *name;
    const char *tried[TRIED_MAX + 1];
} suggested[] = {
    {"payment get", {"refunds", "captures", "refunded", "captured"}},
    {"payment list", {"payments"}},
    {"holds", {"reservations"}},
    {"account get", {"balance"}},
    {"account list", {"accounts", "balances"}},
    {"currency list", {"currencies"}},
    {"history"},
    {"statement"},
    {"totals"},
    {"trial-balance"},
    {"events"},
    {"period show", {"periods", "period closed"}},
    {"waiting", {"pending", "approvals", "approval"}},
    {"mandate list", {"mandates", "mandate show"}},
    {"rule list", {"rules", "limits", "rule show"}},
    {"whoami"},
    {"user list", {"users", "keys", "key list"}},
    {"status", {"health", "cluster status"}},
    {"cluster clients"},
    {"cluster clock"},
};

void verb_synonym(char **words, int count)
{
    struct command_verb made;
    int used = 0;
    if (count < 2 || verb_find(words, count, &used, &made) != NULL) {
        return;
    }
    for (uint32_t i = 0; i < ARRAY_COUNT(synonyms); i++) {
        char *const meant[] = {words[0], synonyms[i].meant};
        const struct verb *verb =
            strcmp(words[1], synonyms[i].tried) == 0 ? verb_find(meant, 2, &used, &made) : NULL;
        /* `access create` is no way to say that everyone may pay. */
        if (verb != NULL && strcmp(words[0], "access") != 0) {
            words[1] = synonyms[i].meant;
            return;
        }
    }
}

static bool word_is_near(const char *given, struct text known)
{
    char name[NEAREST_NAME_BYTES_MAX + 1];
    (void)snprintf(name, sizeof(name), "%.*s", (int)known.size, known.data);
    struct nearest nearest = {.given = text_of(given)};
    nearest_offer(&nearest, name);
    return nearest.hint[0] != '\0' && (nearest.edits <= 1 || known.size > strlen("update"));
}

/* Word by word, because `role list` is a slip for `rule list`, but `file list` is none. */
static bool verb_is_near(const char *name, const char *first, const char *second)
{
    const char *space = strchr(name, ' ');
    if (space == NULL) {
        return true;
    }
    return second != NULL && word_is_near(second, text_of(space + 1)) &&
           word_is_near(first, (struct text){name, (size_t)(space - name)});
}

/* Lists the commands of a group such as `account`, also if its name is mistyped. */
static bool group_print(FILE *out, const char *first)
{
    const char *heading = "all commands of this group:\n";
    if (summaries_print(out, heading, first)) {
        return true;
    }
    for (uint32_t i = 0; i < ARRAY_COUNT(suggested); i++) {
        const struct text word = {suggested[i].name, strcspn(suggested[i].name, " ")};
        if (word.data[word.size] == ' ' && word_is_near(first, word)) {
            char group[COMMAND_NAME_BYTES];
            (void)snprintf(group, sizeof(group), "%.*s", (int)word.size, word.data);
            return summaries_print(out, heading, group);
        }
    }
    return false;
}

/* Words that do not say how much money moves, or whether a retry may find its hold ended. */
static const struct {
    const char *word, *instead;
} replaced[] = {{"refund", "refund-amount or refund-all"},
                {"capture", "capture-amount or capture-all"},
                {"hold", "reserve"},
                {"raise", "reserve-more"}};

void verb_unknown(FILE *out, const char *first, const char *second)
{
    for (uint32_t i = 0; i < ARRAY_COUNT(replaced); i++) {
        if (strcmp(first, replaced[i].word) == 0) {
            (void)fprintf(out, "payledger: unknown command '%s': use %s\n", first,
                          replaced[i].instead);
            return;
        }
    }
    char both[2 * NEAREST_NAME_BYTES_MAX];
    (void)snprintf(both, sizeof(both), "%s%s%s", first, second != NULL ? " " : "",
                   second != NULL ? second : "");
    struct nearest nearest = {.edits = 0};
    for (uint32_t i = 0; i < ARRAY_COUNT(suggested); i++) {
        const char *name = suggested[i].name;
        nearest.given = text_of(strchr(name, ' ') != NULL ? both : first);
        bool is_meant = verb_is_near(name, first, second);
        for (const char *const *tried = suggested[i].tried; *tried != NULL; tried++) {
            if (strcmp(*tried, first) == 0 || strcmp(*tried, both) == 0) {
                nearest.given = text_of(name);
                is_meant = true;
            }
        }
        if (is_meant) {
            nearest_offer(&nearest, name);
        }
    }
    (void)fputs("payledger: unknown command '", out);
    escape_message(out, text_of(both));
    (void)fprintf(out, "'%s\n", nearest.hint);
    if ((second != NULL && nearest.hint[0] != '\0') || !group_print(out, first)) {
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
            summaries_print(out, "", *word);
        }
    }
    (void)fprintf(out, "  payledger %-16s %s\n\n", "help [COMMAND]",
                  "show this list, or the help of a command; --man prints the man page");
    options_print(out, "options of every command:", verb_options());
    (void)fprintf(
        out, "\n"
             "exit status: 0 done, 1 refused, 2 usage error, 4 unreachable: not executed,\n"
             "             3 unknown: send it again with the same id; for an update, read first,\n"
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
