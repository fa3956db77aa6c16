/*
 * Decides what to say of a mandate or rule that is valid, and probably not what was meant. The
 * ledger takes it: accounts may be opened later, and roles change.
 */
#include "cli/commands/rule_check.h"

#include "ledger/model/access.h"

#include <string.h>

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

/* Does one of his patterns take an account that --debit takes, too? */
static bool has_debit(const struct console *console, const struct value *user)
{
    const struct text debit = text_of(args_value(&console->args, "--debit", 0));
    const struct value *list = member(user, "accounts");
    bool found = false;
    for (const struct value *one = list == NULL ? NULL : value_first(list); one != NULL && !found;
         one = value_next(one)) {
        found = pattern_within(debit, value_text(one)) || pattern_within(value_text(one), debit);
    }
    return found;
}

static void role_note(struct console *console, const struct value *user)
{
    const struct text id = member_text(user, "id");
    const struct text role = member_text(user, "role");
    const bool pays = text_equal(role, TEXT("admin")) ||
                      (text_equal(role, TEXT("pay")) && has_debit(console, user));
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
                                         const struct value *users)
{
    for (const struct value *one = users == NULL ? NULL : value_first(users); one != NULL;
         one = value_next(one)) {
        const struct text id = member_text(one, "id");
        const struct text maker = member_text(one, "maker");
        if (!is_among(ids, id)) {
            continue;
        }
        role_note(console, one);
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

enum client_exit rule_users_check(struct console *console, const char *ids)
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
        end = users_page_check(console, ids, member(reply.result, "users"));
    } while (end == CLIENT_DONE && cursor[0] != '\0');
    return end;
}

/* ---- its accounts --------------------------------------------------------------------------- */

/* One page is asked for: true only where that was all, and had none. */
static bool takes_none(struct console *console, struct text pattern, struct text currency)
{
    const bool is_prefix = pattern.size > 0 && pattern.data[pattern.size - 1] == '*';
    const struct text prefix = {.data = pattern.data, .size = pattern.size - (is_prefix ? 1 : 0)};
    enum call_end sent = CALL_REFUSED;
    struct reply reply;
    struct json_writer writer = console_params(console);
    json_field_unsigned(&writer, "limit", is_prefix ? LIST_ITEMS_MAX : 1);
    if (prefix.size > 0) {
        json_field_text(&writer, "prefix", prefix);
    }
    json_object_close(&writer);
    if (console_send(console, "account.list", &sent, &reply) != CLIENT_DONE || sent != CALL_DONE) {
        return false;
    }
    const struct value *list = member(reply.result, "accounts");
    const struct value *first = list == NULL ? NULL : value_first(list);
    for (const struct value *one = first; one != NULL; one = value_next(one)) {
        if (pattern_takes(pattern, member_text(one, "id")) &&
            (currency.size == 0 || text_equal(currency, member_text(one, "currency")))) {
            return false;
        }
    }
    /* An id is the first of those that begin with it. */
    return (!is_prefix && first != NULL) || member_text(reply.result, "cursor").size == 0;
}

void rule_accounts_note(struct console *console, struct text currency)
{
    static const char *const options[] = {"--debit", "--credit"};
    for (size_t i = 0; i < ARRAY_COUNT(options); i++) {
        const char *pattern = args_value(&console->args, options[i], 0);
        if (pattern == NULL || !takes_none(console, text_of(pattern), currency)) {
            continue;
        }
        (void)fprintf(
            console->errors,
            "note: %s '%s' currently matches no account%s%.*s that you can read%s\n", options[i],
            pattern, currency.size > 0 ? " in " : "", (int)currency.size, currency.data,
            strchr(pattern, '*') == NULL ? "; to match all accounts under a name, write 'NAME:*'"
                                         : "");
    }
}
