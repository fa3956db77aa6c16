/* Users, their keys and the ledger's access as JSON. */
#include "base/check.h"
#include "gateway/render/render_parts.h"

void end_time_write(struct json_writer *writer, const char *key, int64_t time_ns)
{
    json_key(writer, key);
    if (time_ns < 0 || time_ns > TIME_NS_MAX) {
        json_null(writer);
    } else {
        json_time(writer, time_ns);
    }
}

static void keys_write(struct json_writer *writer, const struct user *user)
{
    json_key(writer, "keys");
    json_array_open(writer);
    for (uint32_t i = 0; i < user->keys_count; i++) {
        json_object_open(writer);
        json_field_unsigned(writer, "number", user->keys[i].number);
        end_time_write(writer, "until", user->keys[i].until_ns);
        json_object_close(writer);
    }
    json_array_close(writer);
}

void user_write(struct json_writer *writer, const struct user *user, struct text maker)
{
    json_field_text(writer, "id", (struct text){.data = user->id, .size = user->id_size});
    json_field_string(writer, "role", role_names[user->role]);
    json_key(writer, "accounts");
    json_array_open(writer);
    for (uint32_t i = 0; i < user->patterns_count; i++) {
        json_text(writer, user_pattern(user, i));
    }
    json_array_close(writer);
    json_field_boolean(writer, "frozen", user->frozen);
    json_field_unsigned(writer, "rate", user->rate);
    if (maker.size > 0) {
        json_field_text(writer, "maker", maker);
    }
    keys_write(writer, user);
    json_field_unsigned(writer, "changed_seq", user->changed_seq);
}

void access_write(struct json_writer *writer, const struct access_shown *access)
{
    json_field_boolean(writer, "closed", access->closed);
    json_key(writer, "admins");
    json_array_open(writer);
    for (uint32_t i = 0; i < access->admins_count; i++) {
        json_text(writer, access->admins[i]);
    }
    json_array_close(writer);
    json_key(writer, "mandates");
    json_array_open(writer);
    for (uint32_t i = 0; i < access->mandates_count && i < LIST_ITEMS_MAX; i++) {
        json_text(writer, access->mandates[i]);
    }
    json_array_close(writer);
    json_field_unsigned(writer, "mandates_count", access->mandates_count);
}
