/*
 * Decides what to say of a mandate or rule that is valid, and probably not what was meant. The
 * ledger takes it: accounts may be opened later, and roles change. The same goes for a filter.
 */
#include "cli/commands/rule_check.h"

#include "ledger/model/access.h"

#include <string.h>

enum match { MATCH_NONE, MATCH_UNKNOWN, MATCH_SOME, MATCH_DEBIT_NORMAL };

/* What a pattern takes in one page of accounts. currency: empty for any. */
static enum client_exit accounts_match(struct console *console, struct text pattern,
                                       struct text currency, enum match *match)
{
    const bool is_prefix = pattern.size > 0 && pattern.data[pattern.size - 1] == '*';
    const struct text prefix = {.data = pattern.data, .size = pattern.size - (is_prefix ? 1 : 0)};
    enum call_end sent = CALL_REFUSED;
    struct reply reply;
    *match = MATCH_UNKNOWN;
    if (prefix.size > 0 && !account_id_valid(prefix)) {
        return CLIENT_DONE;
    }
    struct json_writer writer = console_params(console);
    json_field_unsigned(&writer, "limit", is_prefix ? LIST_ITEMS_MAX : 1);
    if (prefix.size > 0) {
        json_field_text(&writer, "prefix", prefix);
    }
    json_object_close(&writer);
    const enum client_exit end = console_send(console, "account.list", &sent, &reply);
    if (end != CLIENT_DONE || sent != CALL_DONE) {
        return end != CLIENT_DONE || sent == CALL_REFUSED ? end
                                                          : console_end(console, sent, &reply);
    }
    const struct value *first = value_first(member(reply.result, "accounts"));
    /* An id is the first of those that begin with it. */
    if ((!is_prefix && first != NULL) || member_text(reply.result, "cursor").size == 0) {
        *match = MATCH_NONE;
    }
    for (const struct value *one = first; one != NULL && *match != MATCH_DEBIT_NORMAL;
         one = value_next(one)) {
        if (pattern_takes(pattern, member_text(one, "id")) &&
            (currency.size == 0 || text_equal(currency, member_text(one, "currency")))) {
            const bool debit_normal = text_equal(member_text(one, "normal"), TEXT("debit"));
            *match = debit_normal ? MATCH_DEBIT_NORMAL : MATCH_SOME;
        }
    }
    return CLIENT_DONE;
}

/* ---- its users ------------------------------------------------------------------------------ */

/* list: "anna,ben", or NULL. */
static bool is_among(const char *list, struct text id)
{
    for (const char *at = list; at != NULL;) {
        const size_t size = strcspn(at, ",");
        if (text_equal(id, (struct text){.data = at, .size = size})) {
            return true;
        }
        at = at[size] == ',' ? at + size + 1 : NULL;
    }
    return false;
}

/* Does one of the user's patterns take an account that the option's pattern takes, too? */
static bool owns_some(const struct console *console, const struct value *user, const char *option)
{
    const struct text pattern = text_of(args_value(&console->args, option, 0));
    bool found = false;
    for (const struct value *one = value_first(member(user, "accounts")); one != NULL && !found;
         one = value_next(one)) {
        found =
            pattern_within(pattern, value_text(one)) || pattern_within(value_text(one), pattern);
    }
    return found;
}

/* guarded: --credit names a debit-normal account, which only its owner can pay to. */
static void role_note(struct console *console, const struct value *user, bool guarded)
{
    const struct text id = member_text(user, "id");
    const struct text role = member_text(user, "role");
    const bool pays = text_equal(role, TEXT("admin")) ||
                      (text_equal(role, TEXT("pay")) && owns_some(console, user, "--debit") &&
                       (!guarded || owns_some(console, user, "--credit")));
    const char *note = NULL;
    if (args_has(&console->args, "--approvers")) {
        note = pays ? "also pays from these accounts, and cannot approve its own payments: those "
                      "need other approvers"
                    : NULL;
    } else if (pays) {
        note = "can already pay from these accounts directly, which a mandate does not limit: use "
               "a rule";
    } else if (text_equal(role, TEXT("operate"))) {
        note = "is an operator and cannot pay, even with a mandate";
    }
    if (note != NULL) {
        (void)fprintf(console->errors, "note: %.*s %s\n", (int)id.size, id.data, note);
    }
}

static enum client_exit users_page_check(struct console *console, const char *ids,
                                         const struct value *users, bool guarded, bool *found)
{
    for (const struct value *one = value_first(users); one != NULL; one = value_next(one)) {
        const struct text id = member_text(one, "id");
        const struct text maker = member_text(one, "maker");
        if (!is_among(ids, id)) {
            continue;
        }
        *found = true;
        if (!args_has(&console->args, "--debit")) {
            continue; /* a filter, which gives the user no power */
        }
        role_note(console, one, guarded);
        if (maker.size > 0 && !is_among(args_value(&console->args, "--maker", 0), maker)) {
            return console_usage(console,
                                 "%.*s was created by %.*s, who can act as that user: choose "
                                 "another user, or confirm with --maker %.*s",
                                 (int)id.size, id.data, (int)maker.size, maker.data,
                                 (int)maker.size, maker.data);
        }
    }
    return CLIENT_DONE;
}

/* *found: false only if all users could be read, and none of them is among the ids. */
static enum client_exit users_check(struct console *console, const char *ids, bool guarded,
                                    bool *found)
{
    char cursor[U128_TEXT_BYTES] = "";
    enum client_exit end = CLIENT_DONE;
    do {
        enum call_end sent = CALL_REFUSED;
        struct reply reply;
        struct json_writer writer = console_params(console);
        json_field_unsigned(&writer, "limit", LIST_ITEMS_MAX);
        if (cursor[0] != '\0') {
            json_field_string(&writer, "cursor", cursor);
        }
        json_object_close(&writer);
        end = console_send(console, "user.list", &sent, &reply);
        *found = *found || sent != CALL_DONE;
        if (end != CLIENT_DONE ||
            (sent == CALL_REFUSED && text_equal(reply.code, TEXT("not_allowed")))) {
            return end;
        }
        end = console_end(console, sent, &reply);
        if (end != CLIENT_DONE) {
            return end;
        }
        const struct text next = member_text(reply.result, "cursor");
        if (next.size >= sizeof(cursor) || (next.size > 0 && text_equal(next, text_of(cursor)))) {
            return console_fail(console, "the node's response has no cursor to continue the list");
        }
        (void)snprintf(cursor, sizeof(cursor), "%.*s", (int)next.size, next.data);
        end = users_page_check(console, ids, member(reply.result, "users"), guarded, found);
    } while (end == CLIENT_DONE && cursor[0] != '\0');
    return end;
}

enum client_exit rule_users_check(struct console *console, const char *ids)
{
    const char *credit = args_value(&console->args, "--credit", 0);
    enum match match = MATCH_UNKNOWN;
    bool found = false;
    enum client_exit end = CLIENT_DONE;
    if (credit != NULL && strcmp(credit, "*") != 0 && !args_has(&console->args, "--approvers")) {
        end = accounts_match(console, text_of(credit), TEXT(""), &match);
    }
    return end == CLIENT_DONE ? users_check(console, ids, match == MATCH_DEBIT_NORMAL, &found)
                              : end;
}

/* ---- its accounts --------------------------------------------------------------------------- */

static void pattern_note(struct console *console, const char *option, struct text pattern,
                         struct text currency)
{
    enum match match = MATCH_UNKNOWN;
    if (accounts_match(console, pattern, currency, &match) == CLIENT_DONE && match == MATCH_NONE) {
        (void)fprintf(console->errors,
                      "note: %s '%.*s' currently matches no account%s%.*s that you can read%s\n",
                      option, (int)pattern.size, pattern.data, currency.size > 0 ? " in " : "",
                      (int)currency.size, currency.data,
                      pattern.data[pattern.size - 1] != '*'
                          ? "; to match all accounts under a name, write 'NAME:*'"
                          : "");
    }
}

void rule_accounts_note(struct console *console, struct text currency)
{
    static const char *const options[] = {"--debit", "--credit", "--except"};
    for (size_t i = 0; i < ARRAY_COUNT(options); i++) {
        for (const char *at = args_value(&console->args, options[i], 0);
             at != NULL && *at != '\0';) {
            const size_t size = strcspn(at, ",");
            pattern_note(console, options[i], (struct text){.data = at, .size = size}, currency);
            at += size + (at[size] == ',' ? 1 : 0);
        }
    }
}

enum client_exit filter_note(struct console *console, bool is_user, const char *value)
{
    enum match match = MATCH_UNKNOWN;
    bool found = !is_user || !account_id_valid(text_of(value));
    const enum client_exit end = !is_user
                                     ? accounts_match(console, text_of(value), TEXT(""), &match)
                                 : found ? CLIENT_DONE
                                         : users_check(console, value, false, &found);
    if (end == CLIENT_DONE && (!found || match == MATCH_NONE)) {
        (void)fprintf(console->errors, "note: there is no %s %s that you can read\n",
                      is_user ? "user" : "account", value);
    }
    return end;
}

enum client_exit filters_note(struct console *console)
{
    enum client_exit end = CLIENT_DONE;
    for (uint32_t i = 0; i < console->args.options_count && end == CLIENT_DONE; i++) {
        const struct args_option *given = &console->args.options[i];
        const bool is_user = strcmp(given->option->name, "--user") == 0;
        if (is_user || strcmp(given->option->name, "--account") == 0) {
            end = filter_note(console, is_user, given->value);
        }
    }
    return end;
}
