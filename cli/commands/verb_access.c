/*
 * access close, access open, whoami. Whoever closes a cluster must not lock himself out: his key is
 * on disk before anything is sent, and the cluster takes the word of nobody who has not logged in
 * with it.
 */
#include "base/check.h"
#include "base/crypto/key.h"
#include "cli/commands/verbs.h"

#include <string.h>
#include <unistd.h>

static enum client_exit access_set(struct console *console, bool closed, enum call_end *sent,
                                   struct reply *reply)
{
    struct json_writer writer = console_params(console);
    json_field_boolean(&writer, "closed", closed);
    json_object_close(&writer);
    return console_send(console, "access.set", sent, reply);
}

/* The first administrator, made while nobody needs a key. */
static enum client_exit admin_make(struct console *console, const char *id, bool drawn)
{
    struct digest digest;
    char fingerprint[DIGEST_HEX_BYTES];
    struct reply reply;
    const bool good = key_fingerprint(text_of(console->own_key.text), &digest);
    assert(good);
    digest_format(&digest, fingerprint);
    struct json_writer writer = console_params(console);
    json_field_string(&writer, "id", id);
    json_field_string(&writer, "role", "admin");
    json_field_string(&writer, "fingerprint", fingerprint);
    json_object_close(&writer);
    console_use_key(console, NULL);
    enum call_end sent = CALL_REFUSED;
    enum client_exit end = console_send(console, "user.create", &sent, &reply);
    if (drawn && end == CLIENT_DONE && sent == CALL_REFUSED) {
        /* Nobody will ever have it, and it would stand where a good one belongs. */
        console->own_key.of_file = unlink(console->own_key.path) != 0;
    }
    end = end == CLIENT_DONE ? console_end(console, sent, &reply) : end;
    if (!drawn && end == CLIENT_DONE) {
        (void)fprintf(console->errors,
                      "note: no new API key was generated: the key in %s, which another cluster "
                      "may also use, now belongs to %s. To use a separate key: payledger key "
                      "create %s, then key end %s 1\n",
                      console->own_key.of_file ? console->own_key.path : "PAYLEDGER_KEY", id, id,
                      id);
    }
    if (end == CLIENT_REFUSED && text_equal(reply.code, TEXT("already_exists"))) {
        (void)fprintf(console->errors,
                      "%s already exists with a different API key: use that key, or choose another "
                      "administrator name with payledger access close NAME\n",
                      id);
    }
    console_use_key(console, console->own_key.text);
    return end;
}

/* *drawn: there was none, and it is in its file now. */
static enum client_exit key_have(struct console *console, bool *drawn)
{
    struct own_key *key = &console->own_key;
    char error[PATH_BYTES_MAX + 128];
    enum client_exit end = console_own_key(console);
    if (end == CLIENT_DONE && key->of_file && console_in_clear(console)) {
        return console_fail(console, KEY_WITHHELD, key->path);
    }
    if (end != CLIENT_DONE || key->text[0] != '\0') {
        return end;
    }
    key_draw(key->text);
    if (own_key_keep(key, error, sizeof(error)) != STATUS_OK) {
        return console_fail(console, "%s", error);
    }
    key->of_file = true;
    *drawn = true;
    return CLIENT_DONE;
}

static void ids_print(struct console *console, const struct value *ids)
{
    for (const struct value *id = value_first(ids); id != NULL; id = value_next(id)) {
        (void)fprintf(console->out, " %.*s", (int)value_text(id).size, value_text(id).data);
    }
    (void)fputc('\n', console->out);
}

enum client_exit access_close_run(struct console *console)
{
    const bool named = console->args.words_count > 0;
    bool drawn = false;
    enum client_exit end = key_have(console, &drawn);
    if (end != CLIENT_DONE) {
        return end;
    }
    console_use_key(console, console->own_key.text);
    struct reply reply;
    enum call_end sent = CALL_REFUSED;
    end = access_set(console, true, &sent, &reply);
    if (end == CLIENT_DONE && sent == CALL_REFUSED && text_equal(reply.code, TEXT("key_unknown"))) {
        end = admin_make(console, named ? console->args.words[0] : "admin", drawn);
        end = end == CLIENT_DONE ? access_set(console, true, &sent, &reply) : end;
    }
    end = end == CLIENT_DONE ? console_end(console, sent, &reply) : end;
    if (end == CLIENT_REFUSED && text_equal(reply.code, TEXT("not_allowed")) &&
        !console->own_key.of_file) {
        (void)fprintf(
            console->errors,
            "the API key in PAYLEDGER_KEY does not belong to an administrator: unset it\n");
    }
    if (end != CLIENT_DONE || console_json(console, &reply)) {
        return end;
    }
    (void)fprintf(console->out, "closed: every request now requires an API key\n");
    (void)fprintf(console->out, "administrators:");
    ids_print(console, member(reply.result, "admins"));
    if (member_integer(reply.result, "mandates_count") > 0) {
        (void)fprintf(console->out, "mandates created without authentication (%lld):",
                      (long long)member_integer(reply.result, "mandates_count"));
        ids_print(console, member(reply.result, "mandates"));
    }
    if (console->own_key.of_file) {
        (void)fprintf(console->out, "your API key is in %s: keep a copy elsewhere\n",
                      console->own_key.path);
    }
    if (console->own_key.of_file && console_in_clear(console)) {
        (void)fprintf(console->out, KEY_WITHHELD "\n", console->own_key.path);
    }
    return CLIENT_DONE;
}

enum client_exit access_open_run(struct console *console)
{
    struct reply reply;
    enum call_end sent = CALL_REFUSED;
    enum client_exit end = access_set(console, false, &sent, &reply);
    end = end == CLIENT_DONE ? console_end(console, sent, &reply) : end;
    if (end == CLIENT_DONE && !console_json(console, &reply)) {
        (void)fprintf(console->out, "open: clients on a node's machine need no API key\n");
    }
    return end;
}

enum client_exit whoami_run(struct console *console)
{
    const struct own_key *key = &console->own_key;
    struct reply reply;
    enum client_exit end = console_own_key(console);
    if (end != CLIENT_DONE) {
        return end;
    }
    if (key->text[0] == '\0') {
        (void)fprintf(console->errors, "nobody: there is no API key in PAYLEDGER_KEY or in %s\n",
                      key->path);
        return CLIENT_REFUSED;
    }
    if (key->of_file && console_in_clear(console)) {
        return console_fail(console, KEY_WITHHELD, key->path);
    }
    console_param(console, "key", text_of(key->text));
    end = console_call(console, "session.login", &reply);
    if (end != CLIENT_DONE || console_json(console, &reply)) {
        return end;
    }
    const struct text user = member_text(reply.result, "user");
    char role[USER_ROLE_TEXT_BYTES];
    user_role_format(reply.result, role);
    (void)fprintf(console->out, "%.*s (%s), by ", (int)user.size, user.data, role);
    if (member(reply.result, "key_number") != NULL) {
        (void)fprintf(console->out, "key %lld",
                      (long long)member_integer(reply.result, "key_number"));
    } else {
        (void)fprintf(console->out, "the administrator key from this node's configuration");
    }
    (void)fprintf(console->out, ", in %s\n", key->of_file ? key->path : "PAYLEDGER_KEY");
    return CLIENT_DONE;
}
