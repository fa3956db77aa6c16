#include "cli/commands/erase/erase_legless.h"

#include "cli/commands/verbs.h"
#include "cli/console/point.h"

#include <stdlib.h>
#include <string.h>

enum { LEGLESS_BYTES_MAX = 1024 * 1024 * 1024, CURSOR_BYTES_MAX = 64 };

void legless_init(struct legless *legless)
{
    buffer_init(&legless->refusals, LEGLESS_BYTES_MAX);
}

void legless_deinit(struct legless *legless)
{
    buffer_deinit(&legless->refusals);
}

static size_t refusals_count(const struct legless *legless)
{
    return legless->refusals.size / sizeof(struct legless_refusal);
}

static struct legless_refusal *refusal_at(const struct legless *legless, size_t index)
{
    return (struct legless_refusal *)(void *)legless->refusals.data + index;
}

/* Both begin with an id. */
static int original_compare(const void *one, const void *other)
{
    return memcmp(one, other, sizeof(struct uuid));
}

static void event_take(struct legless *legless, const struct value *event)
{
    struct legless_refusal refusal = {.seq = member_integer(event, "seq"),
                                      .has_metadata = member(event, "metadata") != NULL};
    if (uuid_parse(member_text(event, "original"), &refusal.original) &&
        uuid_parse(member_text(event, "id"), &refusal.id) &&
        time_parse(member_text(event, "time"), &refusal.time_ns)) {
        write_bytes(&legless->refusals, &refusal, sizeof(refusal));
    }
}

enum client_exit legless_read(struct console *console, struct legless *legless)
{
    char cursor[CURSOR_BYTES_MAX] = "";
    for (bool done = false; !done;) {
        struct reply reply;
        struct json_writer writer = console_params(console);
        json_key(&writer, "types");
        json_raw(&writer, TEXT("[\"payment.refused\"]"));
        json_field_boolean(&writer, "without_accounts", true);
        if (cursor[0] != '\0') {
            json_field_string(&writer, "cursor", cursor);
        }
        json_field_unsigned(&writer, "limit", LIST_ITEMS_MAX);
        enum client_exit end = point_option(console, &writer, "--to", "to");
        json_object_close(&writer);
        end = end == CLIENT_DONE ? console_call(console, "event.list", &reply) : end;
        if (end != CLIENT_DONE) {
            return end;
        }
        for (const struct value *event = value_first(member(reply.result, "events")); event != NULL;
             event = value_next(event)) {
            event_take(legless, event);
        }
        if (legless->refusals.failed) {
            return console_fail(console, "out of memory while reading the refused payments");
        }
        const struct text next = member_text(reply.result, "cursor");
        (void)snprintf(cursor, sizeof(cursor), "%.*s", (int)next.size, next.data);
        done = member_boolean(reply.result, "end");
    }
    if (refusals_count(legless) > 0) {
        qsort(legless->refusals.data, refusals_count(legless), sizeof(struct legless_refusal),
              original_compare);
    }
    return CLIENT_DONE;
}

/* Matches the refusals that name this id, and adds them to the list `unvisited`. */
static void followers_match(struct legless *legless, const struct uuid *id,
                            struct legless_refusal **unvisited)
{
    struct legless_refusal *first = refusal_at(legless, 0);
    const struct legless_refusal *end = refusal_at(legless, refusals_count(legless));
    struct legless_refusal *found =
        bsearch(id, first, refusals_count(legless), sizeof(*first), original_compare);
    if (found == NULL || found->is_matched) {
        return;
    }
    while (found > first && uuid_equal(&found[-1].original, id)) {
        found--;
    }
    for (; found < end && uuid_equal(&found->original, id); found++) {
        found->is_matched = true;
        found->unvisited_next = *unvisited;
        *unvisited = found;
    }
}

void legless_match(struct legless *legless, struct text payment_id)
{
    struct uuid id;
    struct legless_refusal *unvisited = NULL;
    if (refusals_count(legless) > 0 && uuid_parse(payment_id, &id)) {
        followers_match(legless, &id, &unvisited);
    }
    while (unvisited != NULL) {
        const struct legless_refusal *refusal = unvisited;
        unvisited = refusal->unvisited_next;
        followers_match(legless, &refusal->id, &unvisited);
    }
}

const struct legless_refusal *legless_next(const struct legless *legless, size_t *at)
{
    while (*at < refusals_count(legless)) {
        const struct legless_refusal *refusal = refusal_at(legless, (*at)++);
        if (refusal->is_matched && refusal->has_metadata) {
            return refusal;
        }
    }
    return NULL;
}
