#include "cli/commands/erase/erase_related.h"

#include "cli/commands/verbs.h"
#include "cli/console/list.h"

#include <string.h>

enum {
    IDS_BYTES_MAX = 64 * 1024 * 1024,
    ORIGINALS_MAX = 4 /* a refused request can name a refund of a capture of a hold */
};

void related_init(struct related *related)
{
    *related = (struct related){.accounts = ""};
    buffer_init(&related->ids, IDS_BYTES_MAX);
}

void related_deinit(struct related *related)
{
    buffer_deinit(&related->ids);
}

void related_to_accounts(struct related *related, const char *patterns)
{
    for (const char *at = patterns; *at != '\0'; at += strspn(at, ",")) {
        const struct text id = {at, strcspn(at, ",")};
        const size_t used = strlen(related->accounts);
        at += id.size;
        if (account_id_valid(id) && id.size + strlen(":*") <= ACCOUNT_ID_BYTES_MAX) {
            (void)snprintf(related->accounts + used, sizeof(related->accounts) - used, "%s,%.*s%s",
                           used == 0 ? patterns : "", (int)id.size, id.data,
                           id.data[id.size - 1] == ':' ? "*" : ":*");
        }
    }
}

static bool has_id(const struct related *related, struct text text)
{
    const struct uuid *ids = (const void *)related->ids.data;
    struct uuid id;
    const size_t count = uuid_parse(text, &id) ? related->ids.size / sizeof(id) : 0;
    for (size_t i = 0; i < count; i++) {
        if (uuid_equal(&ids[i], &id)) {
            return true;
        }
    }
    return false;
}

static void id_add(struct related *related, const struct value *payment)
{
    struct uuid id;
    if (uuid_parse(member_text(payment, "id"), &id)) {
        write_bytes(&related->ids, &id, sizeof(id));
    }
}

static struct text key_of(const struct value *payment, char room[REFERENCE_BYTES_MAX])
{
    const struct text reference = member_text(payment, "reference");
    return reference.size > 0 && reference.size <= REFERENCE_BYTES_MAX
               ? reference_key(reference, room)
               : TEXT("");
}

/* Linked payments name both accounts of the first leg, so the shorter history is searched. */
static void origin_take(struct related *related, const struct value *payment)
{
    char room[REFERENCE_BYTES_MAX];
    const struct text key = key_of(payment, room);
    const struct value *leg = value_first(member(payment, "legs"));
    const bool by_credit = member_integer(leg, "credit_entry") < member_integer(leg, "debit_entry");
    const struct text account = member_text(leg, by_credit ? "credit" : "debit");
    id_add(related, payment);
    (void)snprintf(related->accounts, sizeof(related->accounts), "%.*s", (int)account.size,
                   account.data);
    (void)snprintf(related->reference, sizeof(related->reference), "%.*s", (int)key.size, key.data);
}

enum client_exit related_to_payment(struct console *console, struct related *related,
                                    const struct value *payment)
{
    for (uint32_t i = 0; i < ORIGINALS_MAX && payment != NULL; i++) {
        struct reply reply;
        origin_take(related, payment);
        if (member(payment, "original") == NULL) {
            break;
        }
        console_param(console, "id", member_text(payment, "original"));
        const enum client_exit end = console_find(console, "payment.get", &reply);
        if (end != CLIENT_DONE) {
            return end;
        }
        payment = reply.result;
    }
    return related->ids.failed ? console_fail(console, "out of memory") : CLIENT_DONE;
}

enum client_exit related_is_short(struct console *console, const struct related *related,
                                  bool *is_short)
{
    struct reply reply;
    struct json_writer writer = console_params(console);
    patterns_write(&writer, "accounts", related->accounts);
    json_field_unsigned(&writer, "limit", LIST_ITEMS_MAX);
    json_object_close(&writer);
    const enum client_exit end = console_call(console, "event.list", &reply);
    *is_short = end == CLIENT_DONE && member_boolean(reply.result, "end");
    return end;
}

struct walk {
    struct related *related; /* its ids are the queue of payments that can have followers */
    void (*take)(void *data, const struct value *payment);
    void *data;
};

static void follower_take(void *data, const struct value *payment)
{
    struct walk *walk = data;
    if (text_equal(member_text(payment, "kind"), TEXT("capture"))) {
        id_add(walk->related, payment);
    }
    walk->take(walk->data, payment);
}

enum client_exit related_list(struct console *console, struct related *related,
                              void (*take)(void *data, const struct value *payment), void *data)
{
    struct walk walk = {related, take, data};
    const size_t first = related->ids.size - sizeof(struct uuid);
    enum client_exit end = CLIENT_DONE;
    for (size_t at = first; at < related->ids.size && end == CLIENT_DONE;
         at += sizeof(struct uuid)) {
        char id[UUID_TEXT_BYTES];
        char params[sizeof("\"original\":\"\"") + UUID_TEXT_BYTES];
        struct reply reply;
        uuid_format((const void *)(related->ids.data + at), id);
        if (at == first) {
            console_param(console, "id", text_of(id));
            end = console_call(console, "payment.get", &reply);
            take(data, end == CLIENT_DONE ? reply.result : NULL);
        }
        (void)snprintf(params, sizeof(params), "\"original\":\"%s\"", id);
        const struct list list = {.method = "payment.list",
                                  .rows = "payments",
                                  .params = text_of(params),
                                  .row = follower_take,
                                  .data = &walk,
                                  .is_input = true};
        end = end == CLIENT_DONE ? list_run(console, &list) : end;
    }
    return related->ids.failed ? console_fail(console, "out of memory") : end;
}

bool related_takes(struct related *related, const struct value *event)
{
    char room[REFERENCE_BYTES_MAX];
    const bool is_payment = member(event, "legs") != NULL;
    if (related->ids.size == 0 || (is_payment && has_id(related, member_text(event, "id")))) {
        return true;
    }
    const bool takes =
        is_payment && (has_id(related, member_text(event, "original")) ||
                       (related->reference[0] != '\0' &&
                        text_equal(key_of(event, room), text_of(related->reference))));
    if (takes) {
        id_add(related, event);
    }
    return takes;
}
