/*
 * user create, user list, user freeze, key create. A key is drawn here and printed once; only its
 * fingerprint is sent, so that the same request can be sent again until its answer is known.
 */
#include "base/check.h"
#include "base/crypto/key.h"
#include "base/system/clock.h"
#include "cli/commands/new_key.h"
#include "cli/commands/verbs.h"
#include "cli/console/list.h"
#include "cli/console/point.h"
#include "cli/console/table.h"

#include <stdlib.h>
#include <string.h>

/* ---- a new key ------------------------------------------------------------------------------ */

enum client_exit new_key_make(struct console *console, struct new_key *key)
{
    const char *given = args_value(&console->args, "--fingerprint", 0);
    struct digest fingerprint;
    uint64_t seconds = 0;
    *key = (struct new_key){.text = ""};
    if (span_option(console, &seconds) != CLIENT_DONE) {
        return CLIENT_USAGE;
    }
    if (seconds > 0) {
        key->until_ns = clock_wall_ns(clock_system()) + (int64_t)seconds * INT64_C(1000000000);
    }
    if (given == NULL) {
        key_draw(key->text);
        const bool good = key_fingerprint(text_of(key->text), &fingerprint);
        assert(good);
    } else if (!digest_parse(text_of(given), &fingerprint)) {
        return console_usage(
            console, "--fingerprint: must be the SHA-256 of an API key, 64 hexadecimal digits");
    }
    digest_format(&fingerprint, key->fingerprint);
    return CLIENT_DONE;
}

void new_key_print(struct console *console, const struct new_key *key, struct text id,
                   struct text role, const struct value *result)
{
    const struct text source = value_source(result);
    if (key->text[0] == '\0') {
        (void)(console->json ? fprintf(console->out, "%.*s\n", (int)source.size, source.data)
                             : fprintf(console->out, "done\n"));
        return;
    }
    if (console->json) {
        assert(source.size > 2 && source.data[0] == '{');
        (void)fprintf(console->out, "{\"key\":\"%s\",%.*s\n", key->text, (int)source.size - 1,
                      source.data + 1);
        return;
    }
    (void)fprintf(console->errors, "new API key for %.*s (%.*s), shown only once:\n", (int)id.size,
                  id.data, (int)role.size, role.data);
    (void)fprintf(console->out, "%s\n", key->text);
}

void new_key_doubt(struct console *console, const struct new_key *key)
{
    if (key->text[0] != '\0') {
        (void)fprintf(console->errors,
                      "This key may already be valid: %s\n"
                      "To confirm the outcome, repeat the command with\n"
                      "    --fingerprint %s\n",
                      key->text, key->fingerprint);
    }
}

static enum client_exit key_call(struct console *console, const char *user,
                                 const struct new_key *key, struct reply *reply)
{
    struct json_writer writer = console_params(console);
    json_field_string(&writer, "user", user);
    json_field_string(&writer, "fingerprint", key->fingerprint);
    if (key->until_ns != 0) {
        json_field_time(&writer, "until", key->until_ns);
    }
    json_object_close(&writer);
    return console_call(console, "key.create", reply);
}

static enum client_exit new_key_end(struct console *console, const struct new_key *key,
                                    enum client_exit end, const struct reply *reply)
{
    if (end == CLIENT_DONE) {
        new_key_print(console, key, member_text(reply->result, "id"),
                      member_text(reply->result, "role"), reply->result);
        if (member_boolean(reply->result, "frozen")) {
            (void)fprintf(console->errors,
                          "note: the user is frozen, so the key does not work yet\n");
        }
    } else if (end == CLIENT_UNKNOWN) {
        new_key_doubt(console, key);
    }
    return end;
}

enum client_exit key_create_run(struct console *console)
{
    struct new_key key;
    struct reply reply;
    enum client_exit end = new_key_make(console, &key);
    if (end != CLIENT_DONE) {
        return end;
    }
    end = key_call(console, console->args.words[0], &key, &reply);
    return new_key_end(console, &key, end, &reply);
}

/* ---- users ---------------------------------------------------------------------------------- */

enum client_exit user_create_run(struct console *console)
{
    const char *id = console->args.words[0];
    const char *role = args_value(&console->args, "--role", 0);
    const char *accounts = args_value(&console->args, "--accounts", 0);
    char error[ARGS_ERROR_BYTES];
    uint64_t rate = 0;
    if (role == NULL) {
        return console_usage(console, "--role is required: read, pay, operate or admin");
    }
    if (args_number(&console->args, "--rate", 0, 0, UINT32_MAX, &rate, error) != STATUS_OK) {
        return console_usage(console, "%s", error);
    }
    struct new_key key;
    struct reply reply;
    enum client_exit end = new_key_make(console, &key);
    if (end != CLIENT_DONE) {
        return end;
    }
    struct json_writer writer = console_params(console);
    json_field_string(&writer, "id", id);
    json_field_string(&writer, "role", role);
    if (accounts != NULL) {
        patterns_write(&writer, "accounts", accounts);
    }
    if (args_has(&console->args, "--may")) {
        patterns_write(&writer, "may", args_value(&console->args, "--may", 0));
    }
    if (args_has(&console->args, "--rate")) {
        json_field_unsigned(&writer, "rate", rate);
    }
    if (key.until_ns == 0) {
        json_field_string(&writer, "fingerprint", key.fingerprint);
    }
    json_object_close(&writer);
    end = console_call(console, "user.create", &reply);
    if (end == CLIENT_DONE && key.until_ns != 0) {
        end = key_call(console, id, &key, &reply);
    }
    return new_key_end(console, &key, end, &reply);
}

static void words_append(char *text, size_t size, const struct value *words, const char *separator)
{
    for (const struct value *one = value_first(words); one != NULL; one = value_next(one)) {
        const size_t used = strlen(text);
        (void)snprintf(text + used, size - used, "%s%.*s", used > 0 ? separator : "",
                       (int)value_text(one).size, value_text(one).data);
    }
}

void user_role_format(const struct value *user, char text[USER_ROLE_TEXT_BYTES])
{
    const struct text role = member_text(user, "role");
    (void)snprintf(text, USER_ROLE_TEXT_BYTES, "%.*s", (int)role.size, role.data);
    words_append(text, USER_ROLE_TEXT_BYTES, member(user, "may"), "+");
}

static void user_row(void *data, const struct value *user)
{
    struct table *table = data;
    char accounts[USER_PATTERNS_MAX * (ACCOUNT_ID_BYTES_MAX + 1)] = "";
    char keys[USER_KEYS_MAX * sizeof("4294967295 (until 2026-12-22T10:11:12)")] = "";
    char rate[32];
    char role[USER_ROLE_TEXT_BYTES];
    words_append(accounts, sizeof(accounts), member(user, "accounts"), ",");
    user_role_format(user, role);
    const struct value *list = member(user, "keys");
    for (const struct value *one = value_first(list); one != NULL; one = value_next(one)) {
        const size_t used = strlen(keys);
        const struct text until = member_time(one, "until");
        (void)snprintf(keys + used, sizeof(keys) - used, "%s%lld%s%.*s%s", used > 0 ? "," : "",
                       (long long)member_integer(one, "number"), until.size > 0 ? " (until " : "",
                       (int)until.size, until.size > 0 ? until.data : "",
                       until.size > 0 ? ")" : "");
    }
    (void)snprintf(rate, sizeof(rate), "%lld/s", (long long)member_integer(user, "rate"));
    table_cell(table, member_text(user, "id"));
    table_string(table, role);
    table_string(table, accounts);
    table_string(table, member_boolean(user, "frozen") ? "frozen" : "");
    table_string(table, member_integer(user, "rate") > 0 ? rate : "");
    table_string(table, keys);
    table_cell(table, member_text(user, "maker"));
}

static const char user_heads[] = "user|role|accounts||>rate|key numbers|maker";

void user_print(struct console *console, const struct value *user)
{
    struct table table;
    table_init(&table, user_heads);
    user_row(&table, user);
    table_print(&table, console->out);
    table_deinit(&table);
}

/* Without if_seq: whoever stops a user means him as he is now, whatever was changed. */
enum client_exit user_freeze_run(struct console *console)
{
    struct reply reply;
    struct json_writer writer = console_params(console);
    json_field_string(&writer, "id", console->args.words[0]);
    json_field_boolean(&writer, "frozen", strcmp(console->verb->name, "user freeze") == 0);
    json_object_close(&writer);
    const enum client_exit end = console_call(console, "user.update", &reply);
    if (end == CLIENT_DONE && !console_json(console, &reply)) {
        done_print(console, reply.result);
        user_print(console, reply.result);
    }
    return end;
}

enum client_exit user_list_run(struct console *console)
{
    struct table table;
    const struct list list = {
        .method = "user.list", .rows = "users", .row = user_row, .data = &table};
    table_init(&table, user_heads);
    return list_print(console, &list, &table);
}
