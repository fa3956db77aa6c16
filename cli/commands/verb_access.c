/*
 * access close, access open, whoami. The first administrator of a cluster always gets a new key,
 * which is in a file of its own before the cluster hears of it. No such file is ever replaced, so
 * a run that is interrupted, or that races with another, cannot lock its user out.
 */
#include "base/check.h"
#include "base/crypto/key.h"
#include "cli/commands/verbs.h"

#include <errno.h>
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

/* A request to create the first administrator with the key in console->own_key. */
struct first_admin {
    struct console *console;
    const char *id;
    enum client_exit end;
    enum call_end sent;
    struct reply reply;
};

/* Sends only the key's fingerprint. Returns false if the user exists with another key. */
static bool admin_create(void *data)
{
    struct first_admin *admin = data;
    struct digest digest;
    char fingerprint[DIGEST_HEX_BYTES];
    const bool good = key_fingerprint(text_of(admin->console->own_key.text), &digest);
    assert(good);
    digest_format(&digest, fingerprint);
    struct json_writer writer = console_params(admin->console);
    json_field_string(&writer, "id", admin->id);
    json_field_string(&writer, "role", "admin");
    json_field_string(&writer, "fingerprint", fingerprint);
    json_object_close(&writer);
    admin->end = console_send(admin->console, "user.create", &admin->sent, &admin->reply);
    return admin->end != CLIENT_DONE || admin->sent != CALL_REFUSED ||
           !text_equal(admin->reply.code, TEXT("already_exists"));
}

/* Creates the administrator with a new key, or finds the key with which an earlier run did. */
static enum client_exit admin_make(struct console *console, const char *usual, struct text cluster)
{
    struct own_key *key = &console->own_key;
    char error[PATH_BYTES_MAX + 128];
    if (own_key_make(key, usual, cluster, error, sizeof(error)) != STATUS_OK) {
        return console_fail(console, "%s", error);
    }
    struct first_admin admin = {
        .console = console, .id = console->args.words_count > 0 ? console->args.words[0] : "admin"};
    const bool answered = admin_create(&admin);
    if (admin.sent == CALL_REFUSED || admin.sent == CALL_UNREACHABLE) {
        (void)unlink(key->path); /* the cluster has certainly not taken it */
    }
    if (!answered && !own_key_search(key, usual, cluster, admin_create, &admin)) {
        (void)console_fail(console,
                           "%s already exists with a different API key: put that key in "
                           "PAYLEDGER_KEY, or choose another name with payledger access close NAME",
                           admin.id);
        return CLIENT_REFUSED;
    }
    return admin.end == CLIENT_DONE ? console_end(console, admin.sent, &admin.reply) : admin.end;
}

/* Leaves the key of the cluster's first administrator in console->own_key, and uses it. */
static enum client_exit key_obtain(struct console *console)
{
    struct own_key *key = &console->own_key;
    char usual[PATH_BYTES_MAX];
    char cluster[CLUSTER_NAME_BYTES_MAX + 1];
    struct reply reply;
    memcpy(usual, key->path, sizeof(usual));
    console_use_key(console, NULL);
    struct json_writer writer = console_params(console);
    json_object_close(&writer);
    enum client_exit end = console_call(console, "cluster.status", &reply);
    if (end != CLIENT_DONE) {
        return end;
    }
    const struct text name = member_text(reply.result, "cluster");
    (void)snprintf(cluster, sizeof(cluster), "%.*s", (int)name.size, name.data);
    end = admin_make(console, usual, text_of(cluster));
    if (end != CLIENT_DONE) {
        return end;
    }
    /* The first key becomes the default. An address does not prove which cluster is behind it, so
     * only the user can choose one of the later keys. */
    if (link(key->path, usual) == 0) {
        memcpy(key->path, usual, sizeof(usual));
    } else {
        (void)fprintf(console->errors,
                      "this cluster has its own API key, which cannot be stored in %s (%s). Before "
                      "the next command for this cluster, run:\n"
                      "export PAYLEDGER_KEY=$(cat '%s')\n",
                      usual, strerror(errno), key->path);
    }
    console_use_key(console, key->text);
    return CLIENT_DONE;
}

/* Sends access.set with the user's key, or with a new one if the cluster does not know that. */
static enum client_exit close_send(struct console *console, struct reply *reply)
{
    const struct own_key *key = &console->own_key;
    enum call_end sent = CALL_REFUSED;
    enum client_exit end = console_own_key(console);
    if (end == CLIENT_DONE && key->of_file && console_in_clear(console)) {
        return console_fail(console, KEY_WITHHELD, key->path);
    }
    if (end == CLIENT_DONE && key->text[0] != '\0') {
        console_use_key(console, key->text);
        end = access_set(console, true, &sent, reply);
        if (end != CLIENT_DONE || sent != CALL_REFUSED ||
            !text_equal(reply->code, TEXT("key_unknown"))) {
            return end == CLIENT_DONE ? console_end(console, sent, reply) : end;
        }
        if (!key->of_file) {
            (void)console_fail(console,
                               "the cluster does not know the API key in PAYLEDGER_KEY, which may "
                               "be another cluster's. Unset it to get a new key, or first run "
                               "payledger user create admin --role admin --fingerprint SHA256");
            return CLIENT_REFUSED;
        }
    }
    end = end == CLIENT_DONE ? key_obtain(console) : end;
    end = end == CLIENT_DONE ? access_set(console, true, &sent, reply) : end;
    return end == CLIENT_DONE ? console_end(console, sent, reply) : end;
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
    struct reply reply = {.result = NULL};
    const enum client_exit end = close_send(console, &reply);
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
