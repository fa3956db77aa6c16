/* The table of all commands with their options and help; those of the ledger are in its own. */
#include "cli/commands/verbs.h"

#include "base/check.h"
#include "cli/console/point.h"
#include "ledger/model/commands.h"

#include <string.h>

static const struct option common_options[] = {
    {"--node", "HOST:PORT", true,
     "a node to ask, may be repeated; else PAYLEDGER_NODES, else 127.0.0.1:2346, 2347 and 2348"},
    {"--tls", NULL, false, "speak TLS; needs --ca"},
    {"--ca", "FILE", false, "speak TLS and verify the nodes by this certificate"},
    {"--json", NULL, false, "print the result as JSON"},
    {"--timeout", "MS", false, "how long a request is tried (15000), 3000 while nobody listens"},
    OPTIONS_END};

static const struct option no_options[] = {OPTIONS_END};

static const struct option pki_add_options[] = {
    {"--dir", "DIR", false, "where ca.pem and ca.key are"},
    {"--nodes", "N,N", false, "numbers of the new nodes: 4,5"},
    {"--host", "ID=NAME", true, "a further name or address of a node, for clients"},
    OPTIONS_END};

static const struct option pki_renew_options[] = {
    {"--dir", "DIR", false, "with the CA's key and the nodes' files"},
    {"--node", "N", false, "this node's alone (all that are there)"},
    {"--host", "ID=NAME", true, "a further name or address of a node, for clients"},
    OPTIONS_END};

static const struct option pki_revoke_options[] = {
    {"--dir", "DIR", false, "with ca.pem and the node's certificate"},
    {"--node", "N", false, "whose key was stolen"},
    OPTIONS_END};

static const struct option pki_options[] = {
    {"--dir", "DIR", false, "where the files go; made where it is missing"},
    {"--nodes", "N", false, "certificates for nodes 1 to N"},
    {"--host", "ID=NAME", true, "a further name or IP address of a node"},
    OPTIONS_END};

static const struct option list_options[] = {
    {"--limit", "N", false, "at most so many (all)"}, CONSOLE_READ_OPTIONS, OPTIONS_END};

static const struct option due_options[] = {
    {"--account", "ID", false, "only what this account pays or is paid"},
    {"--limit", "N", false, "at most so many (all)"},
    CONSOLE_READ_OPTIONS,
    OPTIONS_END};

static const struct option get_options[] = {
    {"--at", POINT_VALUE, false, "as it was then, a date with that day"},
    CONSOLE_READ_OPTIONS,
    OPTIONS_END};

static const struct option accounts_options[] = {
    {"--prefix", "TEXT", false, "only accounts whose ids begin so, in the order of ids"},
    {"--at", POINT_VALUE, false, "as they were then: 2026-12-31 is the end of 2026"},
    {"--csv", NULL, false, "as CSV, however many there are"},
    {"--limit", "N", false, "at most so many (all)"},
    CONSOLE_READ_OPTIONS,
    OPTIONS_END};

#define SPAN_OPTIONS                                                                               \
    {"--from", POINT_VALUE, false, "what came after it (from the opening on)"},                    \
    {                                                                                              \
        "--to", POINT_VALUE, false, "up to there, a date with that day (now)"                      \
    }

static const struct option history_options[] = {SPAN_OPTIONS,
                                                {"--limit", "N", false, "at most so many (all)"},
                                                CONSOLE_READ_OPTIONS,
                                                OPTIONS_END};

static const struct option statement_options[] = {
    {"--month", "YYYY-MM", false, "a month, in UTC"},
    SPAN_OPTIONS,
    {"--csv", NULL, false, "as CSV, however many lines there are"},
    {"--limit", "N", false, "at most so many lines (all)"},
    CONSOLE_READ_OPTIONS,
    OPTIONS_END};

static const struct option events_options[] = {
    {"--follow", NULL, false, "then each event as it comes"},
    {"--from", "AGE|" POINT_VALUE, false, "what came after it, as: 2h, 2026-12-01"},
    {"--to", POINT_VALUE, false, "up to there, a date with that day (now)"},
    {"--cursor", "CURSOR", false,
     "of the last event that you have; goes before --from; \"\": none"},
    {"--account", "PATTERN", true, "only of this account; of many as customer:*"},
    {"--user", "USER", false, "only what he has sent"},
    {"--type", "TYPE", true, "only these, as payment.refused"},
    {"--limit", "N", false, "at most so many (all; the last 20 where it is not said from when)"},
    OPTIONS_END};

static const struct option pay_options[] = {
    {"--id", "UUID", false, "the payment's id; a fresh one where it is missing"},
    {"--reference", "TEXT", false, "a text of your own, unique in the cluster"},
    {"--metadata", "JSON", false, "an object that is kept as it is"},
    {"--valid-until", "TIME", false, "RFC 3339 in UTC: refused when executed later"},
    {"--effective-at", "TIME", false, "business time, only kept"},
    OPTIONS_END};

static const struct option hold_options[] = {
    {"--for", "SPAN", false, "how long: 30s, 90m, 36h, 7d (7d); at most 400d"},
    {"--id", "UUID", false, "the hold's id; a fresh one where it is missing"},
    {"--reference", "TEXT", false, "a text of your own, unique in the cluster"},
    {"--metadata", "JSON", false, "an object that is kept as it is"},
    {"--valid-until", "TIME", false, "RFC 3339 in UTC: refused when executed later"},
    {"--effective-at", "TIME", false, "business time, only kept"},
    OPTIONS_END};

static const struct option refund_options[] = {
    {"--id", "UUID", false, "of the new payment; a fresh one where it is missing"},
    {"--reference", "TEXT", false, "a text of your own, unique in the cluster"},
    {"--metadata", "JSON", false, "an object that is kept as it is"},
    {"--force", NULL, false, "a chargeback: also from a frozen account, or below its limit"},
    OPTIONS_END};

static const struct option follow_options[] = {
    {"--id", "UUID", false, "of the new payment; a fresh one where it is missing"},
    {"--reference", "TEXT", false, "a text of your own, unique in the cluster"},
    {"--metadata", "JSON", false, "an object that is kept as it is"},
    OPTIONS_END};

static const struct option batch_options[] = {
    {"--atomic", NULL, false, "all of them or none, in one request"},
    {"--name", "NAME", false, "derive ids from NAME and from what each line pays"},
    {"--again", NULL, false, "try once more what was refused; nothing is paid twice"},
    {"--as-new", NULL, false, "no line is a paid one that was edited: pay what is not paid"},
    {"--chunk", "N", false, "payments of one request (1000)"},
    OPTIONS_END};

static const struct option call_options[] = {
    {"--file", "FILE", false, "requests, one a line; - is the standard input"}, OPTIONS_END};

static const struct option bench_options[] = {
    {"--rate", "N", false, "open loop: so many payments and reads a second, come what may"},
    {"--connections", "N", false, "over all targets in turn (8)"},
    {"--in-flight", "N", false, "requests of one connection without an answer (16)"},
    {"--payments", "N", false, "payments of one request (1)"},
    {"--accounts", "N", false, "accounts that pay each other (1000)"},
    {"--distribution", "uniform|zipf|hot", false, "which accounts pay (uniform)"},
    {"--mix", "P:R", false, "requests that pay and that read an account (1:0)"},
    {"--stale", NULL, false, "read from each node's state at once"},
    {"--shape", "plain|order", false, "order: three legs, a reference and metadata (plain)"},
    {"--ids", "v7|random", false, "ids of payments: UUIDv7 or v4 (v7)"},
    {"--to", "TARGET", false, "all, leader, followers, or the HOST:PORT of one node (all)"},
    {"--threads", "N", false, "of the generator (1)"},
    {"--warmup", "S", false, "seconds before the measured time (0)"},
    {"--seconds", "S", false, "measured time (10)"},
    {"--verify", "N|all|none", false, "acknowledged ids that are asked for, the newest (200000)"},
    {"--arrivals", "poisson|uniform", false, "with --rate: gaps between requests (poisson)"},
    {"--backlog", "N", false, "with --rate: requests that may wait (any number, for 5 s)"},
    {"--exponent", "X", false, "exponent of the zipf distribution (1.1)"},
    {"--reads", "account|payment", false, "what the reads of --mix get (account)"},
    {"--seed", "N", false, "repeat the accounts, mix and arrivals of a run (random)"},
    {"--retry", "on|off", false, "resend payments after a retryable error (off)"},
    {"--series", "FILE", false, "write one JSON object for each second to FILE"},
    {"--flush-dir", "DIR", false, "first measure the flush time of the disk of DIR"},
    {"--progress", "on|off", false, "show the current rate on stderr (on for a terminal)"},
    OPTIONS_END};

static const struct option clock_options[] = {
    {"--set", NULL, false, "let the ledger's clock jump to that of a majority"},
    {"--advance-to", "TIME", false, "move the clock of a development node forward to TIME"},
    OPTIONS_END};

#define KEY_OPTIONS                                                                                \
    {"--for", "SPAN", false, "the key ends by itself, after 30m, 8h, 7d"},                         \
    {                                                                                              \
        "--fingerprint", "SHA-256", false, "of a key that you have drawn: none is printed"         \
    }

static const struct option key_options[] = {KEY_OPTIONS, OPTIONS_END};

static const struct option user_options[] = {
    {"--role", "read|pay|operate|admin", false, "what he may (pay)"},
    {"--accounts", "LIST", false, "that he pays from: 'bank,customer:*' (his id and all below)"},
    {"--rate", "N", false, "requests a second at each node (any number)"},
    KEY_OPTIONS,
    OPTIONS_END};

static const struct option mandate_options[] = {
    {"--debit", "PATTERN", false, "from which accounts: carol, 'customer:*'"},
    {"--credit", "PATTERN", false, "to which (all that are credit-normal)"},
    {"--max", "AMOUNT", false, "at most so much, as \"50.00 EUR\", and no other currency"},
    {"--per", "payment|day|month|total", false, "what --max is for; in UTC (payment)"},
    {"--for", "SPAN", false, "the mandate ends by itself, after 30m, 8h, 7d"},
    {"--until", "TIME", false, "or at this time: RFC 3339 in UTC"},
    {"--id", "ID", false, "the mandate's id; a fresh one where it is missing"},
    {"--maker", "USER", false, "the payer who made the holder: he is trusted with it, too"},
    {"--fingerprint", "SHA-256", false, "of a new holder's key: none is printed"},
    OPTIONS_END};

static const struct option rule_options[] = {
    {"--debit", "PATTERN", false, "the accounts that it binds, each alone: 'seller:*'"},
    {"--credit", "PATTERN", false, "only what they pay to these (to all)"},
    {"--max", "AMOUNT", false, "at most so much, as \"500.00 EUR\""},
    {"--per", "payment|day|month|total", false, "what --max is for; in UTC (payment)"},
    {"--approvers", "USER,...", false, "what is beyond it waits for them, and is not refused"},
    {"--maker", "USER,...", false, "payers who made approvers: they can approve in their names"},
    {"--need", "N", false, "how many of them must agree (1)"},
    {"--within", "SPAN", false, "how long it waits: 30m, 8h, 7d (24h)"},
    OPTIONS_END};

static const struct verb verbs[] = {
    {"pki init", "--dir DIR [--nodes N] [--host ID=NAME]...",
     "make a CA and a certificate for each node",
     "Without --nodes, use the node numbers and names in ./pki.\n", pki_options, 0, 0,
     pki_init_run},
    {"pki add", "--dir DIR --nodes N,N... [--host ID=NAME]...", "make certificates for more nodes",
     "", pki_add_options, 0, 0, pki_add_run},
    {"pki renew", "--dir DIR [--node N] [--host ID=NAME]...", "make certificates good for longer",
     "Keys and names stay. Copy the files to their nodes, and send each a SIGHUP.\n",
     pki_renew_options, 0, 0, pki_renew_run},
    {"pki revoke", "--dir DIR --node N", "let no node take a stolen key any more",
     "Copy DIR/revoked beside ca.pem of all nodes, and send each a SIGHUP.\n", pki_revoke_options,
     0, 0, pki_revoke_run},
    {"currency list", "", "all currencies", "", list_options, 0, 0, currency_list_run},
    {"account get", "ID", "an account and its balances", "", get_options, 1, 1, account_get_run},
    {"account list", "[--prefix TEXT] [--at DATE] [--csv]", "accounts in order of opening", "",
     accounts_options, 0, 0, account_list_run},
    {"account freeze", "ID", "let an account be paid, but not pay", "", no_options, 1, 1,
     account_state_run},
    {"account unfreeze", "ID", "let a frozen account pay again", "", no_options, 1, 1,
     account_state_run},
    {"account close", "ID", "let an empty account neither pay nor be paid", "", no_options, 1, 1,
     account_state_run},
    {"account reopen", "ID", "open a closed account again", "", no_options, 1, 1,
     account_state_run},
    {"pay", "FROM TO \"AMOUNT CURRENCY\"", "pay, as: alice shop \"19.99 EUR\"",
     "The id is printed before the payment is sent: with --id the same payment can be sent again,\n"
     "and is executed once.\n",
     pay_options, 3, 4, pay_run},
    {"refund", "PAYMENT [\"AMOUNT CURRENCY\"]", "give back a payment, or a part of it",
     "PAYMENT is its id or its reference. Without an amount all that is left of it: its money\n"
     "goes back the way it came, and never more than was paid, however often this is called.\n",
     refund_options, 1, 3, follow_run},
    {"hold", "FROM TO \"AMOUNT CURRENCY\" [--for SPAN]", "set money aside for somebody",
     "It stays where it is, and can't be spent. Then capture it, all or less, or release it;\n"
     "else it is free again at the end.\n",
     hold_options, 3, 4, pay_run},
    {"capture", "HOLD [\"AMOUNT CURRENCY\"]", "pay what is held",
     "What is not taken is given back: a hold ends with its first capture.\n", follow_options, 1, 3,
     follow_run},
    {"release", "HOLD", "give back what is held", "", follow_options, 1, 1, follow_run},
    {"payment get", "PAYMENT", "a payment, and what became of it",
     "PAYMENT is its id or its reference. Then what followed it, newest first: its refunds, or\n"
     "what ended a hold, and what was given back of that.\n",
     list_options, 1, 1, payment_get_run},
    {"holds", "[--account ID]", "the money that is held, what ends next first", "", due_options, 0,
     0, holds_run},
    {"waiting", "[--account ID]", "payments that wait for approval, what ends next first",
     "An approver is shown all that waits for him. --account needs an account that you see, and\n"
     "who has sent a payment is told to who sees all accounts.\n",
     due_options, 0, 0, waiting_run},
    {"approve", "ID", "say yes to a payment that waits",
     "The last approval that it needs posts it. `payledger waiting` shows the ids.\n", no_options,
     1, 1, approve_run},
    {"reject", "ID", "say no to a payment that waits",
     "It is refused for good, and its money is free again. Its sender may do that, too.\n",
     no_options, 1, 1, approve_run},
    {"batch", "FILE", "send the payments of a file, each once",
     "FILE (- is the standard input) is CSV with a head, amounts with all their decimals:\n"
     "    debit,credit,amount,currency,reference\n"
     "    bank,carol,500.00,EUR,salary carol\n"
     "or JSON, an object a line, as params of payment.create, amounts in minor units:\n"
     "    {\"debit\":\"bank\",\"credit\":\"carol\",\"amount\":\"50000\",\"currency\":\"EUR\"}\n"
     "CSV may also have the columns id and valid_until. Payments without ids need --name,\n"
     "as: --name salaries-2026-12. They are then known by that name and by what they pay:\n"
     "sent again, what is posted is not paid again, wherever its line stands now. Equal lines\n"
     "are payments of their own. Another name pays everything again.\n"
     "What was refused stays refused, and is shown as refused before. Once the reason is\n"
     "mended (money came, the account is open), --again tries it once more.\n"
     "Where a paid line is no longer in the file, and another one is not paid, that may be an\n"
     "edit, and nothing is sent: put it back as it was, or say --as-new.\n",
     batch_options, 1, 1, batch_run},
    {"history", "ACCOUNT [--limit N]", "an account's payments, newest first", "", history_options,
     1, 1, history_run},
    {"statement", "ACCOUNT [--month YYYY-MM] [--csv]",
     "what came to an account and left it, and its balances", "", statement_options, 1, 1,
     statement_run},
    {"events", "[--follow] [--from 2h] [--account PATTERN] [--type TYPE]",
     "what happened, a JSON object a line",
     "Every change of the ledger and every refused payment is one event. To go on where you were,\n"
     "keep the `cursor` of the last event beside what you made of it, and give it the next time:\n"
     "    payledger events --follow --from 0 --cursor \"$last\"\n",
     events_options, 0, 0, events_run},
    {"totals", "[--limit N]", "sums of all accounts, by currency", "", list_options, 0, 0,
     totals_run},
    {"status", "", "do payments go on, and what is wrong",
     "First one sentence: do payments go on, and how many nodes may fail? Then the problems, and\n"
     "the nodes. Exit status 1: payments have stopped, or one of the problems is an error.\n"
     "What a node knows of the others is some 100 ms old. Nodes with the same seq must have the\n"
     "same digest.\n",
     no_options, 0, 0, status_run},
    {"cluster clock", "[--set | --advance-to TIME]", "the ledger's clock and the nodes' own",
     "sure: a majority of the nodes shows it; held: none does, it is carried on; guess: none did\n"
     "since the start. A majority that is more than a week ahead is refused until you say --set:\n"
     "the ledger's time never goes back.\n",
     clock_options, 0, 0, cluster_clock_run},
    {"access close", "[ADMIN]", "serve nobody without a key from now on",
     "Your key is kept in ~/.config/payledger/key, which payledger reads by itself; where there\n"
     "is none yet, one is drawn. Where the cluster does not know it, a new administrator gets it\n"
     "(ADMIN, or admin). Hand out keys first, and wait\n"
     "until payledger_requests_without_key_total stands still.\n",
     no_options, 0, 1, access_close_run},
    {"access open", "", "let the nodes' own machines in without a key again", "", no_options, 0, 0,
     access_open_run},
    {"whoami", "", "whose key is used, and its number",
     "For a key that has leaked, to learn what `key end` wants:\n"
     "    PAYLEDGER_KEY=plk1_... payledger whoami\n",
     no_options, 0, 0, whoami_run},
    {"user create", "ID [--role ROLE] [--accounts LIST] [--for SPAN]", "a user and his first key",
     "The key is printed once, alone on standard output; the nodes get its SHA-256 only:\n"
     "    export PAYLEDGER_KEY=$(payledger user create app --accounts 'bank,customer:*')\n",
     user_options, 1, 1, user_create_run},
    {"user freeze", "ID", "let a user's keys do nothing", "", no_options, 1, 1, user_freeze_run},
    {"user unfreeze", "ID", "let a frozen user's keys work again", "", no_options, 1, 1,
     user_freeze_run},
    {"user list", "", "all users", "", list_options, 0, 0, user_list_run},
    {"key create", "USER [--for SPAN]", "a further key of a user", "It is printed once.\n",
     key_options, 1, 1, key_create_run},
    {"mandate create", "HOLDER --debit PATTERN [--credit PATTERN] [--max AMOUNT --per day]",
     "let somebody pay from accounts that are not his",
     "A holder who is not there yet is made, and his key is printed once, alone on standard\n"
     "output. A payment must fit into all of his mandates that cover it: to give more, end the\n"
     "old one. What he may pay by his own accounts no mandate limits: a rule does.\n"
     "    payledger mandate create carol:bot --debit carol --max \"50.00 EUR\" --per day\n",
     mandate_options, 1, 1, mandate_create_run},
    {"mandate list", "[HOLDER]", "mandates, and what is left of each", "", list_options, 0, 1,
     rule_list_run},
    {"rule create", "ID --debit PATTERN --max AMOUNT [--per day] [--approvers USER,...]",
     "limit what anybody may pay from some accounts",
     "It binds administrators, too. To change it, make the new one under a new ID, then end it.\n"
     "    payledger rule create cap --debit 'customer:*' --max \"500.00 EUR\" --per day\n",
     rule_options, 1, 1, rule_create_run},
    {"rule list", "", "the rules that bind payments", "", list_options, 0, 0, rule_list_run},
    {"cluster add", "NODE NODE...", "take nodes in",
     "First, on each of them: payledgerd join, and start. They get their certificates from\n"
     "payledger pki add. It ends when they vote; a large ledger takes minutes to copy.\n",
     no_options, 1, NODES_MAX, cluster_add_run},
    {"cluster remove", "NODE NODE...", "let nodes go",
     "They end by themselves. A cluster has 1, 3 or 5 nodes that vote.\n", no_options, 1, NODES_MAX,
     cluster_remove_run},
    {"cluster lead", "NODE", "let a node lead", "", no_options, 1, 1, cluster_lead_run},
    {"call", "METHOD [JSON] | --file FILE", "any method with its params",
     "For example: payledger call payment.get '{\"id\":\"0198d2c4-a0f0-7c3e-9b1f-5a1122334455\"}'\n"
     "docs/reference/methods/README.md has all methods; rpc.discover lists them.\n"
     "With --file the requests of a file are sent in their order, one a line, as\n"
     "    {\"method\":\"payment.create\",\"params\":{...}}\n"
     "A refused one does not stop it, unless it may be done later, or with another key.\n"
     "Sent again, nothing is done twice.\n",
     call_options, 0, 2, call_run},
    {"bench", "[--connections N] [--seconds N] ...", "measure rate and latency",
     "Opens accounts of a currency of its own (BENCH), pays between them at random, and then "
     "checks\n"
     "that the totals balance, that what moved is what was acknowledged, and that the "
     "acknowledged\n"
     "ids are there. Closed loop: a request goes out when an answer comes in; with --rate open "
     "loop:\n"
     "requests have a time each, and latencies run from it. docs/performance.md has the fields of\n"
     "--json. Nobody else may use the currency BENCH meanwhile. Exit status: 0 measured and "
     "right,\n"
     "1 A CHECK FAILED (or the accounts were refused), 3 the checks could not be completed,\n"
     "4 nothing was answered. With PAYLEDGER_BENCH_KEY the load alone is sent with that key.\n",
     bench_options, 0, 0, bench_run},
};

const struct verb *verb_table(uint32_t *count)
{
    *count = ARRAY_COUNT(verbs);
    return verbs;
}

const struct option *verb_options(void)
{
    return common_options;
}

/* Does "account open" stand at the front of the words? */
static bool verb_matches(const struct verb *verb, char *const *words, int count, int *used)
{
    const char *space = strchr(verb->name, ' ');
    if (space == NULL) {
        *used = 1;
        return count >= 1 && strcmp(words[0], verb->name) == 0;
    }
    size_t size = (size_t)(space - verb->name);
    *used = 2;
    return count >= 2 && strlen(words[0]) == size && memcmp(words[0], verb->name, size) == 0 &&
           strcmp(words[1], space + 1) == 0;
}

/* Commands that one of the rows sends: `pay`, limits, and where a key is drawn or kept. */
static const bool has_row[COMMAND_KINDS] = {
    [COMMAND_PAYMENT] = true,    [COMMAND_USER_CREATE] = true,    [COMMAND_KEY_CREATE] = true,
    [COMMAND_ACCESS_SET] = true, [COMMAND_MANDATE_CREATE] = true, [COMMAND_RULE_CREATE] = true,
};

/* All verbs: the ledger's other commands, then the rows. NULL: no more. */
static const struct verb *verb_at(uint32_t i, struct command_verb *made)
{
    uint32_t before = 0;
    for (uint32_t kind = 1; kind < COMMAND_KINDS; kind++) {
        if (!has_row[kind] && before++ == i) {
            return command_verb(made, kind);
        }
    }
    return i - before < ARRAY_COUNT(verbs) ? &verbs[i - before] : NULL;
}

const struct verb *verb_find(char *const *words, int count, int *used, struct command_verb *made)
{
    const struct verb *verb = NULL;
    for (uint32_t i = 0; (verb = verb_at(i, made)) != NULL; i++) {
        if (verb_matches(verb, words, count, used)) {
            return verb;
        }
    }
    return NULL;
}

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

static void overview_print(FILE *out)
{
    (void)fprintf(out, "payledger: command line of a replicated payment ledger\n"
                       "usage: payledger COMMAND [ARGUMENT]... [OPTION]...\n\n");
    struct command_verb made;
    const struct verb *verb = NULL;
    for (uint32_t i = 0; (verb = verb_at(i, &made)) != NULL; i++) {
        (void)fprintf(out, "  payledger %-16s %s\n", verb->name, verb->summary);
    }
    (void)fprintf(out, "  payledger %-16s %s\n\n", "help [COMMAND]", "this, or a command's help");
    options_print(out, "options of every command:", common_options);
    (void)fprintf(out,
                  "\nexit status: 0 done, 1 refused, 2 usage, 4 unreachable: not executed,\n"
                  "             3 unknown: send it again with the same id to learn the outcome,\n"
                  "             5 pending: not paid yet, it waits for approval\n");
}

bool verb_help(FILE *out, const char *topic)
{
    if (topic == NULL) {
        overview_print(out);
        return true;
    }
    const size_t size = strlen(topic);
    bool found = false;
    struct command_verb made;
    const struct verb *verb = NULL;
    for (uint32_t i = 0; (verb = verb_at(i, &made)) != NULL; i++) {
        bool meant = strncmp(verb->name, topic, size) == 0 &&
                     (verb->name[size] == '\0' || verb->name[size] == ' ');
        if (!meant) {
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
        options_print(out, "options of every command:", common_options);
    }
    return found;
}
