/*
 * mandate create, mandate list, rule create, rule list. One command gives an agent all that it
 * needs: its user, its key and its mandate. The mandate is tried first, so that a wrong option
 * leaves no user behind.
 */
#include "base/check.h"
#include "base/system/clock.h"
#include "base/text/amount.h"
#include "cli/commands/new_key.h"
#include "cli/commands/rule_check.h"
#include "cli/commands/verbs.h"
#include "cli/console/list.h"
#include "cli/console/point.h"
#include "cli/console/table.h"

#include <string.h>

/* ---- for people ----------------------------------------------------------------------------- */

struct rules {
    struct console *console; /* knows all currencies */
    bool mandates;
    bool of_account;
    struct table table;
};

static void rules_begin(struct rules *rules, struct console *console)
{
    rules->console = console;
    rules->mandates = strncmp(console->verb->name, "mandate", strlen("mandate")) == 0;
    rules->of_account = args_has(&console->args, "--account");
    table_init(&rules->table, rules->mandates
                                  ? "mandate|holder|debit|credit|>max||per|>available|until|"
                              : rules->of_account
                                  ? "rule|debit|credit|>max||per|>available|resets (UTC)|beyond it|"
                                  : "rule|debit|credit|>max||per|beyond it|");
}

static void rules_end(struct rules *rules, FILE *out)
{
    if (out != NULL) {
        table_print(&rules->table, out);
    }
    table_deinit(&rules->table);
}

/* A term is never rounded: it is told in the largest unit of which it is a whole number. */
static void within_format(int64_t seconds, char text[SPAN_TEXT_BYTES])
{
    static const struct {
        const char *name;
        int64_t seconds;
    } units[] = {{"day", 86400}, {"hour", 3600}, {"minute", 60}, {"second", 1}};
    size_t i = 0;
    while (seconds % units[i].seconds != 0) {
        i++;
    }
    const int count = (int)(seconds / units[i].seconds);
    (void)snprintf(text, SPAN_TEXT_BYTES, "%d %s%s", count, units[i].name, count == 1 ? "" : "s");
}

static void words_add(char *text, size_t size, const struct value *list)
{
    for (const struct value *one = value_first(list); one != NULL; one = value_next(one)) {
        const size_t used = strlen(text);
        (void)snprintf(text + used, size - used, " %.*s", (int)value_text(one).size,
                       value_text(one).data);
    }
}

static void approvers_cell(struct table *table, const struct value *rule)
{
    char text[APPROVERS_MAX * (ACCOUNT_ID_BYTES_MAX + 1) + 2 * SPAN_TEXT_BYTES] = "refused";
    char span[SPAN_TEXT_BYTES];
    const struct value *list = member(rule, "approvers");
    if (list != NULL) {
        within_format(member_integer(rule, "within_seconds"), span);
        (void)snprintf(text, sizeof(text), "waits %s for %d of", span,
                       (int)member_integer(rule, "need"));
        words_add(text, sizeof(text), list);
    }
    table_string(table, text);
}

static void options_cell(struct table *table, const struct value *rule)
{
    char text[TIER_BYTES_MAX + EXCEPTIONS_MAX * (ACCOUNT_ID_BYTES_MAX + 1) +
              sizeof(", each credit, tier , restores, restores unapproved, exempts forced refunds"
                     ", counts forced, counts all tiers, except")];
    const struct text tier = member_text(rule, "tier");
    (void)snprintf(text, sizeof(text), "%s%s%.*s%s%s%s%s%s%s",
                   text_equal(member_text(rule, "each"), TEXT("credit")) ? ", each credit" : "",
                   tier.size > 0                  ? ", tier "
                   : member(rule, "tier") != NULL ? ", no tier"
                                                  : "",
                   (int)tier.size, tier.size > 0 ? tier.data : "",
                   member_boolean(rule, "restores") ? ", restores" : "",
                   member_boolean(rule, "restores_unapproved") ? ", restores unapproved" : "",
                   member_boolean(rule, "exempt_forced") ? ", exempts forced refunds" : "",
                   member_boolean(rule, "counts_forced") ? ", counts forced" : "",
                   member_boolean(rule, "counts_all_tiers") ? ", counts all tiers" : "",
                   member(rule, "except") != NULL ? ", except" : "");
    words_add(text, sizeof(text), member(rule, "except"));
    table_string(table, text[0] != '\0' ? text + strlen(", ") : "");
}

static void rule_row(void *data, const struct value *rule)
{
    struct rules *rules = data;
    struct table *table = &rules->table;
    const struct text currency = member_text(rule, "currency");
    char amount[AMOUNT_TEXT_BYTES];
    uint8_t scale = 0;
    const bool known =
        currency.size == 0 || console_scale(rules->console, currency, &scale) == CLIENT_DONE;
    table_cell(table, member_text(rule, "id"));
    if (rules->mandates) {
        table_cell(table, member_text(rule, "holder"));
    }
    table_cell(table, member_text(rule, "debit"));
    table_cell(table, member_text(rule, "credit"));
    table_string(table, member(rule, "max") == NULL ? "unlimited"
                        : known                     ? member_amount(rule, "max", scale, amount)
                                                    : "?");
    table_cell(table, currency);
    table_cell(table, member_text(rule, "per"));
    if (rules->mandates || rules->of_account) {
        table_string(table, known ? member_amount(rule, "available", scale, amount) : "?");
    }
    if (rules->of_account) {
        table_cell(table, member_time(rule, "resets_at"));
    }
    if (member_boolean(rule, "ended")) {
        table_string(table, "ENDED");
    } else if (rules->mandates) {
        table_cell(table, member_time(rule, "until"));
    } else {
        approvers_cell(table, rule);
    }
    options_cell(table, rule);
}

void rule_print(struct console *console, const struct value *rule, FILE *out)
{
    struct rules rules;
    rules_begin(&rules, console);
    rule_row(&rules, rule);
    rules_end(&rules, out);
}

enum client_exit rule_list_run(struct console *console)
{
    char params[ACCOUNT_ID_BYTES_MAX + 16] = "";
    struct rules rules;
    if (console->args.words_count > 0) {
        if (!account_id_valid(text_of(console->args.words[0]))) {
            return console_usage(console, "HOLDER '%.80s': must be a user id",
                                 console->args.words[0]);
        }
        (void)snprintf(params, sizeof(params), "\"holder\":\"%s\"", console->args.words[0]);
    }
    const char *account = args_value(&console->args, "--account", 0);
    if (account != NULL && !account_id_valid(text_of(account))) {
        return console_usage(console, "--account '%.80s': must be an account id", account);
    }
    if (account != NULL) {
        (void)snprintf(params, sizeof(params), "\"account\":\"%s\"", account);
    }
    rules_begin(&rules, console);
    const struct list list = {.method = rules.mandates ? "mandate.list" : "rule.list",
                              .rows = rules.mandates ? "mandates" : "rules",
                              .params = text_of(params),
                              .row = rule_row,
                              .data = &rules};
    enum client_exit end = console_currencies(console);
    if (end == CLIENT_DONE && console->args.words_count > 0 &&
        !args_has(&console->args, "--stale")) {
        end = filter_note(console, true, console->args.words[0]);
    }
    end = end == CLIENT_DONE ? list_run(console, &list) : end;
    rules_end(&rules, end == CLIENT_DONE && !console->json ? console->out : NULL);
    return end;
}

/* No method reads one mandate or rule, so this searches the list. */
enum client_exit rule_find(struct console *console, const char *id, struct account_found *found)
{
    const bool mandates = strncmp(console->verb->name, "mandate", strlen("mandate")) == 0;
    struct text cursor = TEXT("");
    enum client_exit end = console_currencies(console);
    for (bool more = true; more && end == CLIENT_DONE; more = cursor.size > 0) {
        struct reply reply;
        struct json_writer writer = console_params(console);
        json_field_unsigned(&writer, "limit", LIST_ITEMS_MAX);
        if (cursor.size > 0) {
            json_field_text(&writer, "cursor", cursor);
        }
        json_object_close(&writer);
        end = console_call(console, mandates ? "mandate.list" : "rule.list", &reply);
        const struct value *page = end == CLIENT_DONE ? reply.result : NULL;
        for (const struct value *one = value_first(member(page, mandates ? "mandates" : "rules"));
             one != NULL; one = value_next(one)) {
            if (text_equal(member_text(one, "id"), text_of(id))) {
                const struct text currency = member_text(one, "currency");
                (void)snprintf(found->currency, sizeof(found->currency), "%.*s", (int)currency.size,
                               currency.data);
                found->changed_seq = member_integer(one, "changed_seq");
                return CLIENT_DONE;
            }
        }
        cursor = member_text(page, "cursor");
    }
    if (end != CLIENT_DONE) {
        return end;
    }
    (void)console_fail(console, "there is no active %s %.80s that you can read (not_found)",
                       mandates ? "mandate" : "rule", id);
    return CLIENT_REFUSED;
}

/* ---- what both have ------------------------------------------------------------------------- */

struct limit {
    struct text currency; /* empty: none was given */
    char code[CURRENCY_CODE_BYTES_MAX];
    u128 max;
};

static enum client_exit limit_read(struct console *console, bool is_mandate, struct limit *limit)
{
    const char *max = args_value(&console->args, "--max", 0);
    const bool has_per = args_has(&console->args, "--per");
    struct text number;
    uint8_t scale = 0;
    *limit = (struct limit){.currency = TEXT("")};
    if (!args_has(&console->args, "--debit") && !args_has(&console->args, "--each")) {
        return console_usage(console, "--debit is required: the accounts to pay from%s",
                             is_mandate ? ""
                                        : ". To limit what accounts receive, add --each credit");
    }
    if (max == NULL) {
        return console_usage(console, "--max is required: the limit, such as \"500.00 EUR\"%s",
                             is_mandate ? ", or unlimited" : "");
    }
    if (is_mandate && strcmp(max, "unlimited") == 0) {
        return has_per ? console_usage(console, "--per needs an amount in --max") : CLIENT_DONE;
    }
    if (!has_per) {
        return console_usage(
            console,
            "--per is required: day, week, month, year or total to limit the sum of "
            "payments, or payment to limit each one alone%s",
            args_has(&console->args, "--each") ? ", or balance" : "");
    }
    if (!money_split(text_of(max), &number, &limit->currency)) {
        return console_usage(console, "--max '%.80s': must be like \"50.00 EUR\"", max);
    }
    limit->currency = currency_upper(limit->currency, limit->code);
    const enum client_exit end = console_scale(console, limit->currency, &scale);
    if (end != CLIENT_DONE) {
        return end;
    }
    const enum amount_error error =
        amount_typed(number, scale, AMOUNT_MARK_USUALLY_POINT, &limit->max);
    return error == AMOUNT_OK
               ? CLIENT_DONE
               : console_usage(console, "--max '%.80s': %s", max, amount_error_text(error));
}

static struct json_writer params_begin(struct console *console, const char *id,
                                       const struct limit *limit)
{
    static const char *const options[] = {"--debit", "--credit", "--per", "--tier", "--each"};
    struct json_writer writer = console_params(console);
    json_field_string(&writer, "id", id);
    for (size_t i = 0; i < ARRAY_COUNT(options); i++) {
        if (args_has(&console->args, options[i])) {
            json_field_string(&writer, options[i] + 2, args_value(&console->args, options[i], 0));
        }
    }
    if (args_has(&console->args, "--restores")) {
        json_field_boolean(&writer, "restores", true);
    }
    if (args_has(&console->args, "--restores-unapproved")) {
        json_field_boolean(&writer, "restores_unapproved", true);
    }
    if (args_has(&console->args, "--exempt-forced")) {
        json_field_boolean(&writer, "exempt_forced", true);
    }
    if (args_has(&console->args, "--counts-forced")) {
        json_field_boolean(&writer, "counts_forced", true);
    }
    if (args_has(&console->args, "--counts-all-tiers")) {
        json_field_boolean(&writer, "counts_all_tiers", true);
    }
    if (limit->currency.size > 0) {
        json_field_text(&writer, "currency", limit->currency);
        json_field_u128(&writer, "max", limit->max);
    }
    return writer;
}

/* A retry is answered with what was made, also where that has ended since. It binds no more. */
static enum client_exit ended_refuse(struct console *console, const struct reply *reply)
{
    const struct text id = member_text(reply->result, "id");
    if (!member_boolean(reply->result, "ended")) {
        return CLIENT_DONE;
    }
    (void)console_json(console, reply);
    (void)fprintf(console->errors,
                  "refused: %.*s has ended, and ids cannot be reused: choose a new id\n",
                  (int)id.size, id.data);
    return CLIENT_REFUSED;
}

/* ---- rule create ---------------------------------------------------------------------------- */

enum client_exit rule_create_run(struct console *console)
{
    const char *approvers = args_value(&console->args, "--approvers", 0);
    const char *within = args_value(&console->args, "--within", 0);
    char error[ARGS_ERROR_BYTES];
    uint64_t need = 0;
    uint64_t seconds = 0;
    struct limit limit;
    struct reply reply;
    if (args_number(&console->args, "--need", 0, 1, APPROVERS_MAX, &need, error) != STATUS_OK) {
        return console_usage(console, "%s", error);
    }
    if (need == 0 && approvers != NULL && strchr(approvers, ',') != NULL) {
        return console_usage(console, "--need is required with several approvers: the number of "
                                      "approvals that a payment needs");
    }
    if (within != NULL && !span_parse(within, &seconds)) {
        return console_usage(console, "--within %.80s: must be like 7d, 36h, 90m or 30s", within);
    }
    enum client_exit end = limit_read(console, false, &limit);
    end = end == CLIENT_DONE && approvers != NULL ? rule_users_check(console, approvers) : end;
    if (end != CLIENT_DONE) {
        return end;
    }
    struct json_writer writer = params_begin(console, console->args.words[0], &limit);
    if (approvers != NULL) {
        patterns_write(&writer, "approvers", approvers);
    }
    if (args_has(&console->args, "--except")) {
        patterns_write(&writer, "except", args_value(&console->args, "--except", 0));
    }
    if (need != 0) {
        json_field_unsigned(&writer, "need", need);
    }
    if (within != NULL) {
        json_field_unsigned(&writer, "within_seconds", seconds);
    }
    json_object_close(&writer);
    end = console_call(console, "rule.create", &reply);
    end = end == CLIENT_DONE ? ended_refuse(console, &reply) : end;
    if (end != CLIENT_DONE) {
        return end;
    }
    if (!console_json(console, &reply)) {
        done_print(console, reply.result);
        rule_print(console, reply.result, console->out);
    }
    rule_accounts_note(console, limit.currency);
    return CLIENT_DONE;
}

/* ---- mandate create ------------------------------------------------------------------------- */

struct giving {
    const char *holder;
    const char *id;
    char drawn[ACCOUNT_ID_BYTES_MAX + 1];
    char until[TIME_TEXT_BYTES]; /* empty: it has no end */
    struct limit limit;
    struct new_key key;
    bool has_key;       /* the holder was made with it */
    enum call_end sent; /* what the last request came to */
    struct reply reply;
};

/* "carol" gives carol:1f0c9a2e, "customer:*" customer:1f0c9a2e. */
static void id_draw(struct giving *giving, const char *under)
{
    enum { UNDER_BYTES_MAX = ACCOUNT_ID_BYTES_MAX - 9 };
    const size_t size = strcspn(under, "*");
    uint32_t drawn = 0;
    random_bytes(&drawn, sizeof(drawn));
    (void)snprintf(giving->drawn, sizeof(giving->drawn), "%.*s%s%08x",
                   size < UNDER_BYTES_MAX ? (int)size : UNDER_BYTES_MAX, under,
                   under[size] == '*' ? "" : ":", drawn);
    giving->id = giving->drawn;
}

static enum client_exit giving_read(struct console *console, struct giving *giving)
{
    const char *until = args_value(&console->args, "--until", 0);
    *giving = (struct giving){.holder = console->args.words[0],
                              .id = args_value(&console->args, "--id", 0)};
    if (!account_id_valid(text_of(giving->holder))) {
        return console_usage(console, "HOLDER '%.80s': must be 1 to 64 of A-Z a-z 0-9 : . _ -",
                             giving->holder);
    }
    const enum client_exit end = new_key_make(console, &giving->key);
    if (end != CLIENT_DONE) {
        return end;
    }
    /* --for ends the mandate. The key stays, to ask what became of the last payments. */
    int64_t until_ns = giving->key.until_ns;
    if (until != NULL && (until_ns != 0 || !time_parse(text_of(until), &until_ns))) {
        return console_usage(console, "--until and --for cannot be used together");
    }
    if (until != NULL && until_ns <= clock_wall_ns(clock_system())) {
        return console_usage(console, "--until %.80s: is in the past", until);
    }
    if (until != NULL || until_ns != 0) {
        time_format(until_ns, giving->until);
    }
    if (giving->id == NULL) {
        id_draw(giving, giving->holder);
    }
    return limit_read(console, true, &giving->limit);
}

static enum client_exit mandate_send(struct console *console, struct giving *giving)
{
    struct json_writer writer = params_begin(console, giving->id, &giving->limit);
    json_field_string(&writer, "holder", giving->holder);
    if (giving->until[0] != '\0') {
        json_field_string(&writer, "until", giving->until);
    }
    json_object_close(&writer);
    return console_send(console, "mandate.create", &giving->sent, &giving->reply);
}

static enum client_exit holder_make(struct console *console, struct giving *giving)
{
    struct json_writer writer = console_params(console);
    json_field_string(&writer, "id", giving->holder);
    json_field_string(&writer, "role", "read");
    json_field_string(&writer, "fingerprint", giving->key.fingerprint);
    json_object_close(&writer);
    const enum client_exit end = console_call(console, "user.create", &giving->reply);
    giving->has_key = end == CLIENT_DONE && giving->key.text[0] != '\0';
    if (end == CLIENT_UNKNOWN) {
        new_key_doubt(console, &giving->key);
    } else if (end == CLIENT_REFUSED && text_equal(giving->reply.code, TEXT("not_allowed"))) {
        (void)fprintf(
            console->errors,
            "there is no user %s, and you can create users only under your own name: NAME:%s\n",
            giving->holder, giving->holder);
    }
    return end;
}

static bool was_told(const struct giving *giving, const char *code)
{
    return giving->sent == CALL_REFUSED && text_equal(giving->reply.code, text_of(code));
}

static enum client_exit give(struct console *console, struct giving *giving)
{
    enum client_exit end = mandate_send(console, giving);
    if (end == CLIENT_DONE && was_told(giving, "not_allowed") && giving->id == giving->drawn) {
        /* The holder's name is not the giver's to use; that of his own account is. */
        id_draw(giving, args_value(&console->args, "--debit", 0));
        end = mandate_send(console, giving);
    }
    if (end == CLIENT_DONE && was_told(giving, "not_found")) {
        end = holder_make(console, giving);
        end = end == CLIENT_DONE ? mandate_send(console, giving) : end;
    }
    end = end == CLIENT_DONE ? console_end(console, giving->sent, &giving->reply) : end;
    if (giving->sent == CALL_UNKNOWN) {
        (void)fprintf(console->errors,
                      "To confirm the outcome, repeat the command with\n"
                      "    --id %s%s%s\n",
                      giving->id, giving->until[0] != '\0' ? " --until " : "", giving->until);
    }
    return end;
}

/* Is it for the same accounts, currency and period as the one to be given? */
static bool is_twin(const struct console *console, const struct giving *giving,
                    const struct value *mandate)
{
    static const struct {
        const char *option, *unsaid;
    } fields[] = {{"--debit", "*"}, {"--credit", "*"}, {"--per", "payment"}};
    bool same = text_equal(member_text(mandate, "currency"), giving->limit.currency);
    for (size_t i = 0; i < ARRAY_COUNT(fields) && same; i++) {
        const char *given = args_value(&console->args, fields[i].option, 0);
        const struct text has = member_text(mandate, fields[i].option + 2);
        same = text_equal(has.size > 0 ? has : text_of(fields[i].unsaid),
                          text_of(given != NULL ? given : fields[i].unsaid));
    }
    return same;
}

/*
 * A command that is run twice must not leave a twin, which pays on when the other one is ended.
 * *others: how many mandates the holder has, as far as the giver sees them.
 */
static enum client_exit twin_refuse(struct console *console, const struct giving *giving,
                                    uint32_t *others)
{
    struct text cursor = TEXT("");
    do {
        struct reply reply;
        struct json_writer writer = console_params(console);
        json_field_string(&writer, "holder", giving->holder);
        if (cursor.size > 0) {
            json_field_text(&writer, "cursor", cursor);
        }
        json_object_close(&writer);
        const enum client_exit end = console_find(console, "mandate.list", &reply);
        if (end != CLIENT_DONE || reply.result == NULL) {
            return end;
        }
        for (const struct value *one = value_first(member(reply.result, "mandates")); one != NULL;
             one = value_next(one)) {
            const struct text id = member_text(one, "id");
            if (giving->id == giving->drawn && is_twin(console, giving, one)) {
                return console_fail(
                    console,
                    "%s already has mandate %.*s for these accounts, and a second one would not "
                    "replace it: change it (mandate update), end it first (mandate end), or name "
                    "the new one with --id",
                    giving->holder, (int)id.size, id.data);
            }
            *others += text_equal(id, text_of(giving->id)) ? 0 : 1;
        }
        cursor = member_text(reply.result, "cursor");
    } while (cursor.size > 0);
    return CLIENT_DONE;
}

enum client_exit mandate_create_run(struct console *console)
{
    struct giving giving;
    uint32_t others = 0;
    enum client_exit end = giving_read(console, &giving);
    end = end == CLIENT_DONE ? rule_users_check(console, giving.holder) : end;
    end = end == CLIENT_DONE ? twin_refuse(console, &giving, &others) : end;
    end = end == CLIENT_DONE ? give(console, &giving) : end;
    end = end == CLIENT_DONE ? ended_refuse(console, &giving.reply) : end;
    if (end != CLIENT_DONE) {
        if (giving.has_key) {
            (void)fprintf(console->errors, "%s was created, with this API key: %s\n", giving.holder,
                          giving.key.text);
        }
        return end;
    }
    if (others > 0) {
        (void)fprintf(console->errors,
                      "%s has %u more, and a payment must satisfy every mandate that covers it: "
                      "payledger mandate list %s\n",
                      giving.holder, others, giving.holder);
    }
    if (!console->json) {
        rule_print(console, giving.reply.result, giving.has_key ? console->errors : console->out);
    }
    if (giving.has_key) {
        new_key_print(console, &giving.key, text_of(giving.holder), TEXT("read"),
                      giving.reply.result);
    } else if (!console_json(console, &giving.reply)) {
        (void)fprintf(console->errors,
                      "%s keeps its existing API keys; to add one: payledger key create %s\n",
                      giving.holder, giving.holder);
    }
    rule_accounts_note(console, giving.limit.currency);
    return CLIENT_DONE;
}
