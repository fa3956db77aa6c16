/* Prints the table of commands in the formats of other programs: man, bash and zsh. */
#include "cli/commands/verbs.h"

#include "base/system/clock.h"

#include <string.h>

enum { MAN_WRAP_COLUMN = 56 }; /* a source line ends at the next space, and so within 80 bytes */

/* Prints text as roff, with a final newline. An indented line is an example and is not filled. */
static void man_text(FILE *out, const char *text)
{
    while (*text != '\0') {
        const bool example = *text == ' ';
        int column = fprintf(out, "%s\\&", example ? ".nf\n" : "");
        for (; *text != '\0' && *text != '\n'; text++) {
            const char *escape = *text == '-'    ? "\\-"
                                 : *text == '\\' ? "\\e"
                                 : *text == '\'' ? "\\(aq"
                                 : *text == '`'  ? "\\(ga"
                                                 : NULL;
            if (*text == ' ' && column > MAN_WRAP_COLUMN && !example) {
                column = fprintf(out, "\n\\&");
            } else {
                column += escape != NULL ? fprintf(out, "%s", escape) : fprintf(out, "%c", *text);
            }
        }
        (void)fputs(example ? "\n.fi\n" : "\n", out);
        text += *text == '\n' ? 1 : 0;
    }
}

static void man_item(FILE *out, const char *name, const char *words, const char *text)
{
    (void)fputs(".TP\n\\fB", out);
    for (; *name != '\0'; name++) {
        (void)fprintf(out, "%s%c", *name == '-' ? "\\" : "", *name);
    }
    (void)fputs("\\fR", out);
    if (words != NULL && words[0] != '\0') {
        (void)fputc(' ', out);
        for (; *words != '\0'; words++) {
            (void)fprintf(out, "%s%c", *words == '-' ? "\\" : "", *words);
        }
    }
    (void)fputc('\n', out);
    man_text(out, text);
}

static void man_options(FILE *out, const struct option *option)
{
    for (; option->name != NULL; option++) {
        man_item(out, option->name, option->value, option->help);
    }
}

void verbs_man(FILE *out)
{
    char now[TIME_TEXT_BYTES];
    time_format(clock_wall_ns(clock_system()), now);
    (void)fprintf(out,
                  ".TH PAYLEDGER 1 %.10s \"payledger " PAYLEDGER_VERSION "\"\n"
                  ".SH NAME\npayledger \\- command-line client for a replicated payment ledger\n"
                  ".SH SYNOPSIS\n.B payledger\nCOMMAND [ARGUMENT]... [OPTION]...\n.SH OPTIONS\n",
                  now);
    man_options(out, verb_options());
    (void)fputs(".SH COMMANDS\n", out);
    struct command_verb made;
    const struct verb *verb = NULL;
    for (uint32_t i = 0; (verb = verb_at(i, &made)) != NULL; i++) {
        man_item(out, verb->name, verb->words, verb->summary);
        (void)fputs(verb->details[0] != '\0' ? ".IP\n" : "", out);
        man_text(out, verb->details);
        if (verb->options->name != NULL) {
            (void)fputs(".RS\n", out);
            man_options(out, verb->options);
            (void)fputs(".RE\n", out);
        }
    }
    (void)fputs(".SH ENVIRONMENT\n", out);
    man_item(out, "PAYLEDGER_KEY", NULL, "API key (default: the file ~/.config/payledger/key)");
    man_item(out, "PAYLEDGER_NODES", NULL, "comma-separated default of --node");
    man_item(out, "PAYLEDGER_CA", NULL, "default of --ca");
    (void)fputs(".SH EXIT STATUS\n", out);
    man_item(out, "0", NULL, "done");
    man_item(out, "1", NULL, "refused");
    man_item(out, "2", NULL, "usage error");
    man_item(out, "3", NULL, "unknown: send it again with the same id; for an update, read first");
    man_item(out, "4", NULL, "unreachable: not executed");
    man_item(out, "5", NULL, "pending: not paid until it is approved");
    (void)fputs(".SH SEE ALSO\n.BR payledgerd (8)\n", out);
}

/* Valid in both shells. It prints nothing where a file name is the best offer. */
static const char *const OFFERS =
    "# Prints WORD:DESCRIPTION lines, given the word at the cursor and the words before it.\n"
    "_payledger_offers() {\n"
    "    local typed=$1 table=$(_payledger_table) command= last= after word value text\n"
    "    shift\n"
    "    for last in \"$@\"; do\n"
    "        [[ $last = -* || $last = help || $table != *$'\\n'\"$command;$last;\"* ]] ||\n"
    "            command+=${command:+ }$last\n"
    "    done\n"
    "    while IFS=';' read -r after word value text; do\n"
    "        [[ $after = \"$command\" || $after = '*' ]] || continue\n"
    "        if [[ $word = \"$last\" && -n $value ]]; then\n"
    "            tr '|' '\\n' <<<\"$value\" | grep '^[a-z]'\n"
    "            return\n"
    "        fi\n"
    "    done <<<\"$table\"\n"
    "    while IFS=';' read -r after word value text; do\n"
    "        [[ $after = \"$command\" || $after = '*' ]] || continue\n"
    "        [[ $word = -* && $typed != -* ]] || printf '%s\\n' \"$word${text:+:$text}\"\n"
    "    done <<<\"$table\" | sort -u\n"
    "}\n";

static const char *const BASH =
    "_payledger() {\n"
    "    local words=$(_payledger_offers \"$2\" \"${COMP_WORDS[@]:1:COMP_CWORD-1}\")\n"
    "    COMPREPLY=($(compgen -W \"$(cut -d : -f 1 <<<\"$words\")\" -- \"$2\"))\n"
    "}\n"
    "complete -o default -F _payledger payledger\n";

static const char *const ZSH =
    "_payledger() {\n"
    "    local -a offers=(${(f)\"$(_payledger_offers \"$PREFIX\" ${words[2,CURRENT-1]})\"})\n"
    "    _describe payledger offers || _files\n"
    "}\n"
    "if [[ $funcstack[1] = _payledger ]]; then _payledger; else compdef _payledger payledger; fi\n";

static void option_rows(FILE *out, const char *command, const struct option *option)
{
    for (; option->name != NULL; option++) {
        (void)fprintf(out, "%s;%s;%s;%s\n", command, option->name,
                      option->value != NULL ? option->value : "", option->help);
    }
}

enum client_exit completion_run(struct console *console)
{
    FILE *out = console->out;
    const bool zsh = strcmp(console->verb->name, "completion zsh") == 0;
    (void)fprintf(out,
                  "%s# Each row is COMMAND;WORD THAT MAY FOLLOW;VALUE OF THAT OPTION;DESCRIPTION.\n"
                  "_payledger_table() {\n    cat <<'END'\n;help;;show the help of a command\n",
                  zsh ? "#compdef payledger\n" : "");
    option_rows(out, "*", verb_options());
    struct command_verb made;
    const struct verb *verb = NULL;
    for (uint32_t i = 0; (verb = verb_at(i, &made)) != NULL; i++) {
        const int first = (int)strcspn(verb->name, " ");
        const bool group = verb->name[first] != '\0';
        (void)fprintf(out, ";%.*s;;%s\n", first, verb->name, group ? "" : verb->summary);
        if (group) {
            (void)fprintf(out, "%.*s;%s;;%s\n", first, verb->name, verb->name + first + 1,
                          verb->summary);
        }
        option_rows(out, verb->name, verb->options);
    }
    (void)fprintf(out, "END\n}\n%s%s", OFFERS, zsh ? ZSH : BASH);
    return CLIENT_DONE;
}
