/* The table of all commands with their options and help; those of the ledger are in its own. */
#include "cli/commands/verbs.h"

#include "base/check.h"
#include "cli/commands/pay_legs.h"
#include "cli/commands/report_options.h"
#include "cli/console/point.h"
#include "ledger/model/commands.h"

#include <string.h>

static const struct option common_options[] = {
    {"--node", "HOST:PORT", true,
     "node address or URL; repeatable (default: PAYLEDGER_NODES, or 127.0.0.1:2346, 2347 and "
     "2348)"},
    {"--tls", NULL, false, "use TLS; requires --ca"},
    {"--ca", "FILE", false,
     "use TLS and verify the nodes with this CA certificate (default: PAYLEDGER_CA)"},
    {"--json", NULL, false, "print the result as JSON"},
    {"--timeout", "MS", false,
     "how long to retry a request (default 15000; 3000 if no node is listening)"},
    OPTIONS_END};

static const struct option no_options[] = {OPTIONS_END};

static const struct option pki_add_options[] = {
    {"--dir", "DIR", false, "directory that contains ca.pem and ca.key"},
    {"--nodes", "N,N", false, "numbers of the new nodes, such as 4,5"},
    {"--host", "ID=NAME", true, "additional name or address at which clients reach a node"},
    OPTIONS_END};

static const struct option pki_renew_options[] = {
    {"--dir", "DIR", false, "directory with the CA key and the node certificates"},
    {"--node", "N", false, "renew only this node (default: all nodes)"},
    {"--host", "ID=NAME", true, "additional name or address at which clients reach a node"},
    OPTIONS_END};

static const struct option pki_revoke_options[] = {
    {"--dir", "DIR", false, "directory with ca.pem and the node's certificate"},
    {"--node", "N", false, "the node whose key to revoke"},
    OPTIONS_END};

static const struct option pki_options[] = {
    {"--dir", "DIR", false, "output directory; created if missing"},
    {"--nodes", "N", false, "create certificates for nodes 1 to N"},
    {"--host", "ID=NAME", true, "additional DNS name or IP address of a node"},
    OPTIONS_END};

static const struct option list_options[] = {
    {"--limit", "N", false, "maximum number of rows (default: all)"},
    CONSOLE_READ_OPTIONS,
    OPTIONS_END};

static const struct option prefix_options[] = {
    {"--reference-prefix", "TEXT", false, "list payments whose reference starts with TEXT"},
    {"--prefix", "TEXT", false, "list payments whose id starts with TEXT"},
    {"--limit", "N", false, "maximum number of rows (default: all)"},
    CONSOLE_READ_OPTIONS,
    OPTIONS_END};

static const struct option due_options[] = {
    {"--account", "ID", false, "show only payments from or to this account"},
    {"--limit", "N", false, "maximum number of rows (default: all)"},
    CONSOLE_READ_OPTIONS,
    OPTIONS_END};

static const struct option erase_options[] = {
    {"--account", "PATTERN", false, "erase every record that names this account or pattern"},
    {"--payment", "PAYMENT", false, "erase this payment (id or reference) and its approvals"},
    {"--related", NULL, false, "also erase linked payments, or ACCOUNT:* and their credit"},
    {"--seq", "SEQ", false, "erase the record of this event"},
    {"--to", POINT_VALUE, false, "erase only up to this point; a date includes that day"},
    ZONE_OPTION,
    {"--dry-run", NULL, false, "list the records, and erase nothing"},
    {"--yes", NULL, false, "do not ask for confirmation"},
    OPTIONS_END};

#define DRY_RUN_OPTION                                                                             \
    {                                                                                              \
        "--dry-run", NULL, false, "show what would happen, and change nothing"                     \
    }

#define USE_EXPIRING_OPTION                                                                        \
    {                                                                                              \
        "--use-expiring", NULL, false, "spend the expiring credit of FROM first"                   \
    }

static const struct option pay_options[] = {
    DRY_RUN_OPTION,
    USE_EXPIRING_OPTION,
    {"--force", NULL, false, "pay even from a frozen account or beyond its overdraft limit"},
    {"--id", "UUID", false, "payment id, a UUID (default: generated)"},
    {"--reference", "TEXT", false, "your own identifier, such as an order number; must be unique"},
    {"--metadata", "JSON", false, "JSON object to store with the payment"},
    {"--valid-until", "TIME", false,
     "refuse the payment if it executes after this time (RFC 3339)"},
    EFFECTIVE_AT_OPTIONS,
    PAY_LEGS_OPTIONS,
    OPTIONS_END};

#define FORCE_HOLD_OPTION                                                                          \
    {                                                                                              \
        "--force", NULL, false, "hold even on a frozen account or beyond its overdraft limit"      \
    }

static const struct option hold_options[] = {
    DRY_RUN_OPTION,
    USE_EXPIRING_OPTION,
    FORCE_HOLD_OPTION,
    {"--for", "SPAN", false,
     "time until the hold expires: 30s, 90m, 36h, 7d (default 7d, at most 400d)"},
    {"--id", "UUID", false, "hold id, a UUID (default: generated)"},
    {"--reference", "TEXT", false, "your own identifier, such as an order number; must be unique"},
    {"--metadata", "JSON", false, "JSON object to store with the payment"},
    {"--valid-until", "TIME", false,
     "refuse the payment if it executes after this time (RFC 3339)"},
    EFFECTIVE_AT_OPTIONS,
    PAY_LEGS_OPTIONS,
    OPTIONS_END};

static const struct option refund_options[] = {
    DRY_RUN_OPTION,
    {"--id", "UUID", false, "id of the new payment, a UUID (default: generated)"},
    {"--reference", "TEXT", false, "your own identifier, such as an order number; must be unique"},
    {"--metadata", "JSON", false, "JSON object to store with the payment"},
    EFFECTIVE_AT_OPTIONS,
    {"--force", NULL, false,
     "force a chargeback, even from a frozen account or beyond its overdraft limit"},
    {"--all-captures", NULL, false, "PAYMENT is a hold: refund from all its captures"},
    OPTIONS_END};

#define FOLLOW_OPTIONS                                                                             \
    DRY_RUN_OPTION, {"--id", "UUID", false, "id of the new payment, a UUID (default: generated)"}, \
        {"--reference", "TEXT", false,                                                             \
         "your own identifier, such as an order number; must be unique"},                          \
    {                                                                                              \
        "--metadata", "JSON", false, "JSON object to store with the payment"                       \
    }

static const struct option follow_options[] = {FOLLOW_OPTIONS, OPTIONS_END};

static const struct option capture_options[] = {
    FOLLOW_OPTIONS,
    EFFECTIVE_AT_OPTIONS,
    {"--keep", NULL, false, "keep the rest held, for later captures"},
    {"--force", NULL, false,
     "capture even more than is held, from a frozen account, or after the hold has ended"},
    OPTIONS_END};

static const struct option capture_all_options[] = {FOLLOW_OPTIONS, EFFECTIVE_AT_OPTIONS,
                                                    OPTIONS_END};

static const struct option raise_options[] = {
    {"--for", "SPAN", false, "hold for at least this long from now: 30s, 90m, 36h, 7d"},
    FOLLOW_OPTIONS,
    FORCE_HOLD_OPTION,
    OPTIONS_END};

static const struct option batch_options[] = {
    DRY_RUN_OPTION,
    {"--atomic", NULL, false, "post all payments or none, in one request"},
    {"--name", "NAME", false, "derive payment ids from NAME and the content of each line"},
    {"--again", NULL, false, "retry refused lines; nothing is paid twice"},
    {"--as-new", NULL, false,
     "confirm that the unpaid lines are new payments, not edits of paid lines"},
    {"--column", "FIELD=NAME", true, "CSV: read a field from the column with this name"},
    {"--set", "FIELD=VALUE", true, "CSV: give a field without a column one value for all lines"},
    {"--ignore", "NAME", true, "CSV: skip the column with this name"},
    {"--major-units", NULL, false, "CSV: read 2300 as 2300.00, as spreadsheets write it"},
    {"--decimal-mark", ".|,", false, "CSV: the decimal mark; the other one separates thousands"},
    {"--date-order", "dmy|mdy|ymd", false, "CSV: how to read a date such as 01/02/2026"},
    ZONE_OPTION,
    {"--chunk", "N", false, "payments per request (default 1000)"},
    OPTIONS_END};

static const struct option period_options[] = {ZONE_OPTION, OPTIONS_END};

static const struct option call_options[] = {
    {"--file", "FILE", false, "file with one request per line; - reads standard input"},
    OPTIONS_END};

static const struct option bench_options[] = {
    {"--rate", "N", false, "open loop: send this many payments and reads per second"},
    {"--connections", "N", false, "connections, spread over all targets (default 8)"},
    {"--in-flight", "N", false, "unanswered requests per connection (default 16)"},
    {"--payments", "N", false, "payments per request (default 1)"},
    {"--accounts", "N", false, "number of accounts (default 1000)"},
    {"--distribution", "uniform|zipf|hot", false,
     "how paying accounts are chosen (default uniform)"},
    {"--mix", "P:R", false, "ratio of payment requests to reads (default 1:0)"},
    {"--stale", NULL, false, "read each node's local state, which may be stale"},
    {"--shape", "plain|order", false,
     "order: three legs, a reference and metadata (default plain)"},
    {"--ids", "v7|random", false, "payment ids: UUIDv7 or random UUIDv4 (default v7)"},
    {"--to", "TARGET", false, "all, leader, followers, or the HOST:PORT of one node (default all)"},
    {"--threads", "N", false, "load generator threads (default 1)"},
    {"--warmup", "S", false, "seconds to run before measuring (default 0)"},
    {"--seconds", "S", false, "seconds to measure (default 10)"},
    {"--verify", "N|all|none", false,
     "how many of the newest acknowledged ids to verify (default 200000)"},
    {"--arrivals", "poisson|uniform", false,
     "with --rate: distribution of gaps between requests (default poisson)"},
    {"--backlog", "N", false,
     "with --rate: maximum queued requests (default: no limit, each for up to 5 s)"},
    {"--exponent", "X", false, "exponent of the zipf distribution (default 1.1)"},
    {"--reads", "account|payment", false, "what the reads of --mix fetch (default account)"},
    {"--seed", "N", false, "seed for accounts, mix and arrivals, to repeat a run (default random)"},
    {"--retry", "on|off", false, "resend payments after a retryable error (default off)"},
    {"--series", "FILE", false, "write one JSON object for each second to FILE"},
    {"--flush-dir", "DIR", false, "first measure the flush time of the disk of DIR"},
    {"--progress", "on|off", false, "show the current rate on stderr (default on a terminal)"},
    OPTIONS_END};

static const struct option clock_options[] = {
    {"--set", NULL, false, "let ledger time jump forward to the clocks of a quorum"},
    {"--advance-to", "TIME", false, "move the clock of a development node forward to TIME"},
    OPTIONS_END};

#define KEY_OPTIONS                                                                                \
    {"--for", "SPAN", false, "expire the API key after this time, such as 30m, 8h or 7d"},         \
    {                                                                                              \
        "--fingerprint", "SHA-256", false,                                                         \
            "SHA-256 of an API key that you generated; no key is printed"                          \
    }

static const struct option key_options[] = {KEY_OPTIONS, OPTIONS_END};

static const struct option user_options[] = {
    {"--role", "read|pay|operate|admin", false, "the user's role (required)"},
    {"--accounts", "LIST", false,
     "accounts the user can pay from: 'shop,customer:*' (default: ID and ID:*)"},
    {"--rate", "N", false,
     "requests per second at each node (default: no limit; 1 for a delegated user)"},
    {"--may", "WORD,...", false,
     "further permissions: close, freeze, unfreeze, force, force_pay, expire, tier (own "
     "accounts), rate (own delegated users), period"},
    KEY_OPTIONS,
    OPTIONS_END};

static const struct option mandate_options[] = {
    {"--debit", "PATTERN", false, "accounts to pay from, such as carol or 'customer:*'"},
    {"--credit", "PATTERN", false, "accounts to pay to (default: all credit-normal accounts)"},
    {"--max", "AMOUNT|unlimited", false,
     "spending limit, such as \"50.00 EUR\"; other currencies are not allowed (required)"},
    {"--per", "PERIOD", false,
     "payment, day, week, month, year or total, in UTC (required with an amount)"},
    {"--for", "SPAN", false, "expire the mandate after this time, such as 30m, 8h or 7d"},
    {"--until", "TIME", false, "expire the mandate at this time (RFC 3339)"},
    {"--restores", NULL, false, "return what a hold releases to the period that counted it"},
    {"--restores-unapproved", NULL, false, "return a pending payment that ends unpaid likewise"},
    {"--id", "ID", false, "mandate id (default: generated)"},
    {"--maker", "USER", false,
     "confirm that the holder's parent user, who can act as the holder, is trusted too"},
    {"--fingerprint", "SHA-256", false,
     "SHA-256 of the API key for a new holder; no key is printed"},
    OPTIONS_END};

static const struct option rule_options[] = {
    {"--debit", "PATTERN", false, "accounts to limit, each counted separately, such as 'seller:*'"},
    {"--credit", "PATTERN", false, "limit only payments to these accounts (default: all)"},
    {"--each", "debit|credit", false,
     "with credit: limit what each --credit account receives, from --debit (default: all)"},
    {"--except", "PATTERN,...", false,
     "ignore legs whose other side is one of these accounts, such as 'fees,savings:*'"},
    {"--max", "AMOUNT", false, "the limit, such as \"500.00 EUR\""},
    {"--per", "PERIOD", false,
     "payment, day, week, month, year or total, in UTC, or with --each credit balance (required)"},
    {"--approvers", "USER,...", false,
     "users who can approve payments over the limit, which are otherwise refused"},
    {"--maker", "USER,...", false,
     "confirm that these parent users, who can act as the approvers, are trusted too"},
    {"--need", "N", false, "number of approvals (required with several approvers)"},
    {"--within", "SPAN", false, "time allowed for approval: 30m, 8h, 7d (default 24h)"},
    {"--restores", NULL, false, "return what a hold releases to the period that counted it"},
    {"--restores-unapproved", NULL, false, "return a pending payment that ends unpaid likewise"},
    {"--exempt-forced", NULL, false, "neither count nor refuse forced refunds"},
    {"--counts-forced", NULL, false, "count forced payments and captures, but never refuse them"},
    {"--tier", "TIER", false, "limit only accounts of this tier; '' means those without one"},
    {"--counts-all-tiers", NULL, false, "with --tier: also count what was paid in other tiers"},
    OPTIONS_END};

static const struct option rules_options[] = {
    {"--account", "ID", false, "show only this account's rules, with their remaining limits"},
    {"--limit", "N", false, "maximum number of rows (default: all)"},
    CONSOLE_READ_OPTIONS,
    OPTIONS_END};

#define REFUND_DETAILS                                                                             \
    "PAYMENT is an id or a reference. The money returns to the original accounts, and refunds\n"   \
    "never exceed the original amount.\n"

static const struct verb verbs[] = {
    {"pki init", "--dir DIR [--nodes N] [--host ID=NAME]...",
     "create a CA and a certificate for each node",
     "Without --nodes, use the node numbers and names in ./pki.\n", pki_options, 0, 0,
     pki_init_run},
    {"pki add", "--dir DIR --nodes N,N... [--host ID=NAME]...",
     "create certificates for additional nodes", "", pki_add_options, 0, 0, pki_add_run},
    {"pki renew", "--dir DIR [--node N] [--host ID=NAME]...",
     "extend the validity of node certificates",
     "Keys and names do not change. Copy the files to their nodes, and send each a SIGHUP.\n",
     pki_renew_options, 0, 0, pki_renew_run},
    {"pki revoke", "--dir DIR --node N", "revoke a node's compromised key",
     "Copy DIR/revoked next to ca.pem on all nodes, and send each a SIGHUP.\n", pki_revoke_options,
     0, 0, pki_revoke_run},
    {"currency list", "", "list currencies", "", list_options, 0, 0, currency_list_run},
    {"account get", "ID", "show an account and its balances", "", get_options, 1, 1,
     account_get_run},
    {"account list", "[--prefix TEXT | --main ID] [--at DATE] [--csv]",
     "list accounts in the order of opening", "", accounts_options, 0, 0, account_list_run},
    {"account freeze", "ID", "stop an account from sending; it can still receive", "", no_options,
     1, 1, account_state_run},
    {"account unfreeze", "ID", "let a frozen account send again", "", no_options, 1, 1,
     account_state_run},
    {"account close", "ID", "close an account that has no balance", "", no_options, 1, 1,
     account_state_run},
    {"account reopen", "ID", "reopen a closed account", "", no_options, 1, 1, account_state_run},
    {"pay", "FROM TO \"AMOUNT CURRENCY\"", "make a payment, such as: alice shop \"19.99 EUR\"",
     "The id is printed before the payment is sent. To retry safely, pass that id with --id:\n"
     "the payment is executed at most once.\n",
     pay_options, 3, 4, pay_run},
    {"refund-amount", "PAYMENT \"AMOUNT CURRENCY\"", "refund part of a payment", REFUND_DETAILS,
     refund_options, 2, 3, follow_run},
    {"refund-all", "PAYMENT", "refund all that is left of a payment", REFUND_DETAILS,
     refund_options, 1, 1, follow_run},
    {"reserve", "FROM TO \"AMOUNT CURRENCY\" [--for SPAN]", "hold money for a later payment",
     "The money stays in the account but cannot be spent. Capture all or part of it, or release "
     "it.\n"
     "Otherwise it becomes available again when the hold expires. A retry after that fails.\n",
     hold_options, 3, 4, pay_run},
    {"reserve-more", "HOLD [\"AMOUNT CURRENCY\"] [--for SPAN]", "add to a hold, or extend it",
     "A hold is never shortened, and ends at most 400 days after it was made. A retry after its\n"
     "end fails.\n",
     raise_options, 1, 3, follow_run},
    {"lower", "HOLD \"AMOUNT CURRENCY\"", "free part of a hold",
     "The hold keeps its id and its expiry. To free all of it, use release.\n", follow_options, 2,
     3, follow_run},
    {"capture-amount", "HOLD \"AMOUNT CURRENCY\" [--keep]", "post part of a hold",
     "Without --keep, the hold ends and the rest is released.\n", capture_options, 2, 3,
     follow_run},
    {"capture-all", "HOLD", "post all that is left of a hold", "", capture_all_options, 1, 1,
     follow_run},
    {"release", "HOLD", "cancel a hold and free its money", "", follow_options, 1, 1, follow_run},
    {"payment get", "PAYMENT", "show a payment and its status",
     "PAYMENT is an id or a reference. Linked refunds, captures and releases are listed after the\n"
     "payment, newest first.\n",
     payment_options, 1, 1, payment_get_run},
    {"payment list", "--reference-prefix TEXT", "find payments by a prefix",
     "Give either --reference-prefix or --prefix. Only --prefix finds refused payments.\n",
     prefix_options, 0, 0, payment_list_run},
    {"holds", "[--account ID]", "list open holds, next to expire first", "", due_options, 0, 0,
     holds_run},
    {"waiting", "[--account ID]", "list payments pending approval, next to expire first",
     "An approver sees all payments that await its approval. --account requires read access to "
     "the\n"
     "account. The sender is shown only to users who can read all accounts.\n",
     waiting_options, 0, 0, waiting_run},
    {"approve", "ID", "approve a pending payment",
     "The last required approval posts the payment. `payledger waiting` shows the ids.\n",
     no_options, 1, 1, approve_run},
    {"reject", "ID", "reject a pending payment",
     "The payment is permanently refused and its money is freed. The sender can also reject it.\n",
     no_options, 1, 1, approve_run},
    {"batch", "FILE", "send the payments in a file, each exactly once",
     "FILE (- reads standard input) is CSV with a header, and amounts with a decimal mark:\n"
     "    debit,credit,amount,currency,reference\n"
     "    bank,carol,500.00,EUR,salary carol\n"
     "or one JSON object per line, with the params of payment.create and amounts in minor units:\n"
     "    {\"debit\":\"bank\",\"credit\":\"carol\",\"amount\":\"50000\",\"currency\":\"EUR\"}\n"
     "CSV may also have the columns id, valid_until and effective_at. Payments without ids "
     "require\n"
     "--name, such as --name salaries-2026-12. Each id is then derived from the name and the "
     "line's content, so\n"
     "sending the file again pays nothing twice, even if lines have moved. Equal lines are "
     "separate\n"
     "payments. A different name pays everything again.\n"
     "A refused line stays refused and is shown as refused before. Fix the cause, then use "
     "--again.\n"
     "If a paid line is gone from the file and another line is unpaid, the line may have been\n"
     "edited, so nothing is sent. Restore the line, or confirm with --as-new.\n",
     batch_options, 1, 1, batch_run},
    {"history", "ACCOUNT [--limit N]", "list an account's payments, newest first", "",
     history_options, 1, 1, history_run},
    {"statement", "ACCOUNT [--month YYYY-MM] [--csv]",
     "show an account's debits, credits and balances for a period", "", statement_options, 1, 1,
     statement_run},
    {"events", "[--follow] [--from 2h] [--account PATTERN] [--type TYPE]",
     "print ledger events, one JSON object per line",
     "Every change to the ledger and every refused payment is one event. To resume, store the\n"
     "`cursor` of the last event together with your own results, and pass it next time:\n"
     "    payledger events --follow --from 0 --cursor \"$last\"\n",
     events_options, 0, 0, events_run},
    {"erase", "--account PATTERN | --payment PAYMENT | --seq SEQ [--to DATE]",
     "erase metadata permanently",
     "Requires an administrator. --to alone selects all records up to that point. Exits with\n"
     "status 1 if a record is not erasable, or if a related one keeps its metadata.\n"
     "See docs/guides/personal-data.md.\n",
     erase_options, 0, 0, erase_run},
    {"totals", "[--prefix TEXT] [--at DATE]", "show the sums of all accounts, by currency", "",
     totals_options, 0, 0, totals_run},
    {"trial-balance", "--month YYYY-MM | --year YYYY [--csv]",
     "show opening balances, changes and closing balances by prefix",
     "Opening, change and closing are debits minus credits. The columns debit and credit repeat\n"
     "the closing balance on its side. Exit status 1 means that the books do not balance.\n",
     trial_options, 0, 0, trial_run},
    {"period close", "PERIOD", "refuse payments dated up to the end of a period",
     "PERIOD is a month such as 2026-12, a date or a time. With date-expiries, the command waits\n"
     "for the expiries of the period, for at most an hour or --timeout.\n",
     period_options, 1, 1, period_run},
    {"period reopen", "PERIOD", "accept payments dated from the start of a period on", "",
     period_options, 1, 1, period_run},
    {"period window", "SPAN|off", "limit how far restricted users can date a payment, such as 3d",
     "", period_options, 1, 1, period_run},
    {"period future", "SPAN|off", "limit how far ahead any user can date a payment, such as 35d",
     "", period_options, 1, 1, period_run},
    {"period zone", "ZONE|off", "set the time zone of the books, such as America/New_York",
     "All commands then read dates in that zone, unless --tz names another.\n", no_options, 1, 1,
     period_run},
    {"period date-expiries", "on|off", "book unused credit in the period in which it ends",
     "It applies to credit that ends from now on.\n", period_options, 1, 1, period_run},
    {"period show", "", "show the period close, the limits on dates and the time zone", "",
     period_options, 0, 0, period_run},
    {"status", "", "show cluster health and problems",
     "Shows whether payments are running and how many nodes may fail, then the health problems "
     "and\n"
     "the nodes. Exit status 1 means that payments have stopped or a problem is an error.\n"
     "Data about other nodes is about 100 ms old. Nodes at the same seq must have the same "
     "digest.\n",
     no_options, 0, 0, status_run},
    {"cluster clients", "", "show the busiest clients of a node",
     "Each node counts only its own connections, so name one node with --node. Requests and\n"
     "rejections are those of the last 5 seconds.\n",
     no_options, 0, 0, cluster_clients_run},
    {"cluster clock", "[--set | --advance-to TIME]", "compare ledger time with each node's clock",
     "States: sure (a quorum of the clocks agrees), held (no quorum agrees, so the last agreed "
     "clock\n"
     "runs on), guess (no quorum has agreed since startup). Ledger time never moves backwards, so "
     "a\n"
     "jump of more than a week requires --set.\n",
     clock_options, 0, 0, cluster_clock_run},
    {"access close", "[ADMIN]", "require an API key for every request",
     "If the cluster does not know your API key, create an administrator (ADMIN, default admin)\n"
     "with a new one, which is saved in ~/.config/payledger. The first cluster's key is the file\n"
     "`key`, which payledger reads automatically. For another cluster, set PAYLEDGER_KEY.\n"
     "Give all clients their keys first, and wait until payledger_requests_without_key_total\n"
     "stops increasing.\n",
     no_options, 0, 1, access_close_run},
    {"access open", "", "allow requests without an API key from the nodes' machines", "",
     no_options, 0, 0, access_open_run},
    {"whoami", "", "show the user and number of the current API key",
     "To find the arguments of `key end` for a leaked key:\n"
     "    PAYLEDGER_KEY=plk1_... payledger whoami\n",
     no_options, 0, 0, whoami_run},
    {"user create", "ID --role ROLE [--accounts LIST] [--for SPAN]",
     "create a user and its first API key",
     "The key is printed once, alone on standard output. The nodes store only its SHA-256:\n"
     "    export PAYLEDGER_KEY=$(payledger user create app --role pay --accounts 'customer:*')\n",
     user_options, 1, 1, user_create_run},
    {"user freeze", "ID", "disable all API keys of a user", "", no_options, 1, 1, user_freeze_run},
    {"user unfreeze", "ID", "enable a frozen user's API keys again", "", no_options, 1, 1,
     user_freeze_run},
    {"user list", "", "list users", "", list_options, 0, 0, user_list_run},
    {"key create", "USER [--for SPAN]", "create another API key for a user",
     "The key is printed only once.\n", key_options, 1, 1, key_create_run},
    {"mandate create", "HOLDER --debit PATTERN [--credit PATTERN] --max AMOUNT --per PERIOD",
     "let a user pay from accounts that it does not own",
     "A holder that does not exist is created, and its API key is printed once on standard "
     "output.\n"
     "A payment must satisfy every mandate of the holder that covers it, so use mandate update "
     "to\n"
     "raise a limit. Mandates do not limit payments from the holder's own accounts; rules do.\n"
     "    payledger mandate create carol:bot --debit carol --max \"50.00 EUR\" --per day\n",
     mandate_options, 1, 1, mandate_create_run},
    {"mandate list", "[HOLDER]", "list mandates and their remaining limits", "", list_options, 0, 1,
     rule_list_run},
    {"rule create", "ID (--debit | --each credit --credit) PATTERN --max AMOUNT --per PERIOD",
     "limit what accounts pay, receive or hold, or require approvals",
     "Rules also apply to administrators. To change a limit and keep its count, use rule update.\n"
     "    payledger rule create cap --debit 'customer:*' --max \"500.00 EUR\" --per day\n"
     "    payledger rule create most --each credit --credit 'customer:*' --max \"150.00 EUR\" "
     "--per balance\n",
     rule_options, 1, 1, rule_create_run},
    {"rule list", "[--account ID]", "list active rules", "", rules_options, 0, 0, rule_list_run},
    {"cluster add", "NODE NODE...", "add nodes to the cluster",
     "First create their certificates with payledger pki add, then run payledgerd join and start "
     "on\n"
     "each. The command returns when the nodes can vote. Transferring a large ledger takes "
     "minutes.\n",
     no_options, 1, NODES_MAX, cluster_add_run},
    {"cluster remove", "NODE NODE...", "remove nodes from the cluster",
     "Removed nodes stop automatically. A cluster must have 1, 3 or 5 voting nodes.\n", no_options,
     1, NODES_MAX, cluster_remove_run},
    {"cluster lead", "NODE", "transfer leadership to a node", "", no_options, 1, 1,
     cluster_lead_run},
    {"call", "METHOD [JSON] | --file FILE", "call any JSON-RPC method",
     "For example: payledger call payment.get '{\"id\":\"0198d2c4-a0f0-7c3e-9b1f-5a1122334455\"}'\n"
     "docs/reference/methods/README.md describes all methods, and rpc.discover lists them.\n"
     "--file sends the requests of a file in order, one per line:\n"
     "    {\"method\":\"payment.create\",\"params\":{...}}\n"
     "It continues after a rejected request, unless a retry or another API key could succeed.\n"
     "Sending the file again executes nothing twice.\n",
     call_options, 0, 2, call_run},
    {"bench", "[--connections N] [--seconds N] ...", "measure throughput and latency",
     "Opens accounts in the currency BENCH and makes random payments between them. Then checks "
     "that\n"
     "the totals balance and that the ledger matches the acknowledged payments. Nothing else may "
     "use\n"
     "BENCH during the run. By default each response triggers the next request (closed loop). "
     "With\n"
     "--rate, requests follow a schedule, and latency counts from the scheduled time (open loop).\n"
     "PAYLEDGER_BENCH_KEY sets a separate API key for the load. See docs/reference/bench.md.\n"
     "Exit status: 0 success, 1 a check failed or the accounts were refused, 3 the checks could "
     "not\n"
     "be completed, 4 no request was answered.\n",
     bench_options, 0, 0, bench_run},
    {"completion bash", "", "print the completion script for bash",
     "    source <(payledger completion bash)\n", no_options, 0, 0, completion_run},
    {"completion zsh", "", "print the completion script for zsh",
     "Load it after compinit:\n    source <(payledger completion zsh)\n", no_options, 0, 0,
     completion_run},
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
    [COMMAND_PAYMENT] = true,        [COMMAND_USER_CREATE] = true,    [COMMAND_KEY_CREATE] = true,
    [COMMAND_ACCESS_SET] = true,     [COMMAND_MANDATE_CREATE] = true, [COMMAND_RULE_CREATE] = true,
    [COMMAND_METADATA_ERASE] = true, [COMMAND_PERIOD_SET] = true,
};

const struct verb *verb_at(uint32_t i, struct command_verb *made)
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
