#include "cli/commands/report_options.h"

#include "cli/console/point.h"

#define MONTH_OPTION                                                                               \
    {                                                                                              \
        "--month", "YYYY-MM", false, "cover one calendar month"                                    \
    }
#define MONTH_END_OPTION                                                                           \
    {                                                                                              \
        "--month", "YYYY-MM", false, "the same as --at with the month's last day"                  \
    }

const struct option get_options[] = {
    {"--at", POINT_VALUE, false, "show the state at this point; a date means the end of that day"},
    MONTH_END_OPTION,
    EFFECTIVE_OPTIONS,
    FINAL_OPTION,
    ZONE_OPTION,
    CONSOLE_READ_OPTIONS,
    OPTIONS_END};

const struct option accounts_options[] = {
    {"--prefix", "TEXT", false, "list only accounts with this id prefix, sorted by id"},
    {"--main", "ID", false, "list only the expiring accounts of this main account"},
    {"--at", POINT_VALUE, false, "show the state at this point: 2026-12-31 means the end of 2026"},
    MONTH_END_OPTION,
    EFFECTIVE_OPTIONS,
    FINAL_OPTION,
    ZONE_OPTION,
    {"--csv", NULL, false, "print all accounts as CSV"},
    {"--limit", "N", false, "maximum number of rows (default: all)"},
    CONSOLE_READ_OPTIONS,
    OPTIONS_END};

#define SPAN_OPTIONS                                                                               \
    {"--from", POINT_VALUE, false, "start after this point (default: the account's opening)"},     \
    {                                                                                              \
        "--to", POINT_VALUE, false, "end at this point; a date includes that day (default: now)"   \
    }

const struct option history_options[] = {
    MONTH_OPTION,
    SPAN_OPTIONS,
    FINAL_OPTION,
    ZONE_OPTION,
    {"--limit", "N", false, "maximum number of rows (default: all)"},
    CONSOLE_READ_OPTIONS,
    OPTIONS_END};

const struct option statement_options[] = {
    MONTH_OPTION,
    SPAN_OPTIONS,
    EFFECTIVE_OPTIONS,
    FINAL_OPTION,
    ZONE_OPTION,
    {"--newest-first", NULL, false, "start with the closing balance and the newest payment"},
    {"--with-expiring", NULL, false, "add the expiring credit that was spent, refunded or expired"},
    {"--with-metadata", NULL, false, "add the metadata of each payment and of its original"},
    {"--csv", NULL, false, "print all lines as CSV"},
    {"--limit", "N", false, "maximum number of lines (default: all)"},
    CONSOLE_READ_OPTIONS,
    OPTIONS_END};

const struct option events_options[] = {
    {"--follow", NULL, false, "keep printing new events as they happen"},
    {"--from", "AGE|" POINT_VALUE, false, "start after this point, such as 2h or 2026-12-01"},
    {"--to", POINT_VALUE, false, "end at this point; a date includes that day (default: now)"},
    MONTH_OPTION,
    FINAL_OPTION,
    ZONE_OPTION,
    {"--cursor", "CURSOR", false, "resume after this event; overrides --from unless it is \"\""},
    {"--account", "PATTERN", true,
     "show only events of this account, or of a pattern such as customer:*"},
    {"--user", "USER", false, "show only events of requests sent by this user"},
    {"--type", "TYPE", true, "show only this event type, such as payment.refused"},
    {"--limit", "N", false,
     "maximum number of events (default: all, or the last 20 without a start point)"},
    OPTIONS_END};

const struct option totals_options[] = {
    {"--prefix", "TEXT", false, "add up the balances of accounts whose ids start with TEXT"},
    {"--at", POINT_VALUE, false, "add up the balances at that point; a date means its end"},
    MONTH_END_OPTION,
    EFFECTIVE_OPTIONS,
    FINAL_OPTION,
    ZONE_OPTION,
    {"--limit", "N", false, "show at most N currencies (all)"},
    CONSOLE_READ_OPTIONS,
    OPTIONS_END};

const struct option trial_options[] = {
    MONTH_OPTION,
    {"--year", "YYYY", false, "cover one calendar year"},
    {"--from", "DATE|TIME", false, "the first day of any other period"},
    {"--to", "DATE|TIME", false, "the last day of that period"},
    {"--prefix", "TEXT", false, "count only accounts whose ids start with TEXT"},
    {"--depth", "N", false, "add up ids that agree up to the Nth colon after --prefix (default 1)"},
    {"--group", "PREFIX", true, "add up this prefix; without --depth, list all other accounts"},
    {"--effective", NULL, false, "count payments by their effective time (the default)"},
    {"--ledger-time", NULL, false, "count payments by the time at which they posted"},
    {"--known-at", POINT_VALUE, false, "ignore payments recorded after this point"},
    {"--final", NULL, false, "fail if the result can still change"},
    ZONE_OPTION,
    {"--csv", NULL, false, "print all lines as CSV"},
    OPTIONS_END};

const struct option payment_options[] = {
    {"--limit", "N", false, "maximum number of rows (default: all)"},
    ZONE_OPTION,
    CONSOLE_READ_OPTIONS,
    OPTIONS_END};

const struct option waiting_options[] = {
    {"--account", "ID", false, "show only payments from or to this account"},
    {"--limit", "N", false, "maximum number of rows (default: all)"},
    ZONE_OPTION,
    CONSOLE_READ_OPTIONS,
    OPTIONS_END};
