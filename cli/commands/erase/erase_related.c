#include "cli/commands/erase/erase_related.h"

#include "cli/commands/verbs.h"
#include "cli/console/list.h"
#include "ledger/model/access.h"

#include <stdlib.h>
#include <string.h>

enum {
    IDS_BYTES_MAX = 64 * 1024 * 1024,
    CREDITS_BYTES_MAX = 1024 * 1024 * 1024, /* a pattern can cover every customer */
    NAME_BYTES = ACCOUNT_ID_BYTES_MAX + 1,  /* of each account in `parties` and `credits` */
    ORIGINALS_MAX = 4 /* a refused request can name a refund of a capture of a hold */
};

static_assert((int)LEGS_MAX <= (int)EVENT_ACCOUNTS_MAX, "one request names an account of each leg");

void related_init(struct related *related)
{
    *related = (struct related){.accounts = ""};
    buffer_init(&related->ids, IDS_BYTES_MAX);
    buffer_init(&related->parties, IDS_BYTES_MAX);
    buffer_init(&related->credits, CREDITS_BYTES_MAX);
    buffer_init(&related->strangers, IDS_BYTES_MAX);
}

void related_deinit(struct related *related)
{
    buffer_deinit(&related->ids);
    buffer_deinit(&related->parties);
    buffer_deinit(&related->credits);
    buffer_deinit(&related->strangers);
}

bool related_failed(const struct related *related)
{
    return related->ids.failed || related->parties.failed || related->credits.failed ||
           related->strangers.failed;
}

static void name_add(struct buffer *names, struct text id)
{
    char name[NAME_BYTES] = "";
    (void)snprintf(name, sizeof(name), "%.*s", (int)id.size, id.data);
    write_bytes(names, name, sizeof(name));
}

static const char *name_at(const struct buffer *names, size_t index)
{
    return (const char *)names->data + index * NAME_BYTES;
}

static bool names_have(const struct buffer *names, struct text id)
{
    for (size_t i = 0; i < names->size / NAME_BYTES; i++) {
        if (text_equal(text_of(name_at(names, i)), id)) {
            return true;
        }
    }
    return false;
}

static int name_compare(const void *one, const void *other)
{
    return strcmp(one, other);
}

static bool patterns_take(const char *patterns, struct text id)
{
    for (const char *at = patterns; *at != '\0'; at += strspn(at, ",")) {
        const struct text pattern = {at, strcspn(at, ",")};
        if (pattern_takes(pattern, id)) {
            return true;
        }
        at += pattern.size;
    }
    return false;
}

static void pattern_add(struct related *related, struct text id, const char *suffix)
{
    const size_t used = strlen(related->accounts);
    (void)snprintf(related->accounts + used, sizeof(related->accounts) - used, "%s%.*s%s",
                   used == 0 ? "" : ",", (int)id.size, id.data, suffix);
}

void related_to_accounts(struct related *related, const char *patterns)
{
    pattern_add(related, text_of(patterns), "");
    for (const char *at = patterns; *at != '\0'; at += strspn(at, ",")) {
        const struct text id = {at, strcspn(at, ",")};
        at += id.size;
        if (account_id_valid(id) && id.size < ACCOUNT_ID_BYTES_MAX) {
            pattern_add(related, id, id.size + 1 < ACCOUNT_ID_BYTES_MAX ? ":*" : ":");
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

static void origin_take(struct related *related, const struct value *payment)
{
    char room[REFERENCE_BYTES_MAX];
    const struct text key = key_of(payment, room);
    id_add(related, payment);
    buffer_clear(&related->parties);
    for (const struct value *leg = value_first(member(payment, "legs"));
         member_text(leg, "debit").size > 0; leg = value_next(leg)) {
        name_add(&related->parties, member_text(leg, "debit"));
        name_add(&related->parties, member_text(leg, "credit"));
    }
    (void)snprintf(related->reference, sizeof(related->reference), "%.*s", (int)key.size, key.data);
}

/* Adds the main account of a party, or the party again. *cost ranks it for the search: an account
 * with credit comes first, because only its events reveal the expiring accounts. */
static enum client_exit owner_add(struct console *console, struct related *related, size_t party,
                                  int64_t *cost)
{
    struct reply reply;
    char id[NAME_BYTES];
    memcpy(id, name_at(&related->parties, party), sizeof(id));
    console_param(console, "id", text_of(id));
    const enum client_exit end = console_find(console, "account.get", &reply);
    if (end != CLIENT_DONE) {
        return end;
    }
    const struct text owner = member_text(reply.result, "main");
    const bool has_credit = owner.size > 0 || member(reply.result, "expiring") != NULL;
    const int64_t entries =
        reply.result != NULL ? member_integer(reply.result, "entries") : INT64_MAX;
    *cost = has_credit ? -1 : entries;
    name_add(&related->parties, owner.size > 0 ? owner : text_of(id));
    return related_failed(related) ? console_fail(console, "out of memory") : CLIENT_DONE;
}

/* A payment that shares a leg with the order names both of its accounts, so one is searched. */
static enum client_exit accounts_choose(struct console *console, struct related *related)
{
    const size_t count = related->parties.size / NAME_BYTES;
    for (size_t i = 0; i < count; i += 2) {
        int64_t debit_cost = 0;
        int64_t credit_cost = 0;
        enum client_exit end = owner_add(console, related, i, &debit_cost);
        end = end == CLIENT_DONE ? owner_add(console, related, i + 1, &credit_cost) : end;
        if (end != CLIENT_DONE) {
            return end;
        }
        const struct text debit = text_of(name_at(&related->parties, count + i));
        const struct text credit = text_of(name_at(&related->parties, count + i + 1));
        const struct text chosen = credit_cost < debit_cost ? credit : debit;
        if (!patterns_take(related->accounts, chosen)) {
            pattern_add(related, chosen, "");
        }
    }
    return CLIENT_DONE;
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
    return related_failed(related) ? console_fail(console, "out of memory")
                                   : accounts_choose(console, related);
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

void related_restart(struct related *related)
{
    buffer_clear(&related->credits);
    buffer_clear(&related->strangers);
    related->credits_first = related->credits_end = 0;
}

bool related_next(struct related *related)
{
    const size_t count = related->credits.size / NAME_BYTES;
    const size_t first = related->credits_end;
    if (first == count) {
        return false;
    }
    if (first == 0) {
        qsort(related->credits.data, count, NAME_BYTES, name_compare);
    }
    related->credits_first = first;
    related->credits_end = count - first < EVENT_ACCOUNTS_MAX ? count : first + EVENT_ACCOUNTS_MAX;
    return true;
}

void related_filter_write(const struct related *related, struct json_writer *writer)
{
    if (related->credits_end == 0) {
        patterns_write(writer, "accounts", related->accounts);
        return;
    }
    json_key(writer, "accounts");
    json_array_open(writer);
    for (size_t i = related->credits_first; i < related->credits_end; i++) {
        json_string(writer, name_at(&related->credits, i));
    }
    json_array_close(writer);
}

bool related_is_foreign(const char *patterns, const struct value *event)
{
    return patterns[0] != '\0' && member(event, "main") != NULL &&
           !patterns_take(patterns, member_text(event, "main")) &&
           !patterns_take(patterns, member_text(event, "id"));
}

static bool is_unread(const struct related *related, struct text id)
{
    char name[NAME_BYTES];
    (void)snprintf(name, sizeof(name), "%.*s", (int)id.size, id.data);
    return !patterns_take(related->accounts, id) &&
           bsearch(name, related->credits.data, related->credits_first, NAME_BYTES, name_compare) ==
               NULL;
}

static bool is_party(const struct related *related, struct text id)
{
    return names_have(&related->parties, id) || names_have(&related->credits, id);
}

static bool all_accounts(const struct related *related, const struct value *event,
                         bool (*test)(const struct related *related, struct text id))
{
    for (const struct value *leg = value_first(member(event, "legs")); leg != NULL;
         leg = value_next(leg)) {
        if (!test(related, member_text(leg, "debit")) ||
            !test(related, member_text(leg, "credit"))) {
            return false;
        }
    }
    return true;
}

static bool is_linked(const struct related *related, const struct value *payment)
{
    char room[REFERENCE_BYTES_MAX];
    return has_id(related, member_text(payment, "id")) ||
           has_id(related, member_text(payment, "original")) ||
           (related->reference[0] != '\0' &&
            text_equal(key_of(payment, room), text_of(related->reference)));
}

bool related_takes(struct related *related, const struct value *event)
{
    const struct text id = member_text(event, "id");
    const bool opens_credit = member(event, "main") != NULL;
    if (related->credits_end > 0 ? opens_credit || !all_accounts(related, event, is_unread)
                                 : related_is_foreign(related->accounts, event)) {
        return false;
    }
    if (opens_credit && !patterns_take(related->accounts, id)) {
        name_add(&related->credits, id);
    }
    if (related->ids.size == 0) {
        return true;
    }
    if (member(event, "legs") == NULL || !is_linked(related, event)) {
        return false;
    }
    /* Another customer can try the same reference, or take the id of an aborted item. */
    const bool is_own = all_accounts(related, event, is_party);
    if (is_own && !has_id(related, id)) {
        id_add(related, event);
    } else if (!is_own && member(event, "metadata") != NULL) {
        const int64_t seq = member_integer(event, "seq");
        write_bytes(&related->strangers, &seq, sizeof(seq));
    }
    return is_own;
}

void related_strangers_print(struct console *console, const struct related *related)
{
    const int64_t *seqs = (const void *)related->strangers.data;
    const size_t count = related->strangers.size / sizeof(*seqs);
    for (size_t i = 0; i < count && i < RELATED_SHOWN_MAX; i++) {
        (void)fprintf(console->errors,
                      "note: seq %lld has the same id or reference but other accounts, and keeps "
                      "its metadata. If it belongs to this order, erase it with --seq\n",
                      (long long)seqs[i]);
    }
    if (count > RELATED_SHOWN_MAX) {
        (void)fprintf(console->errors, "note: there are %zu such records in all\n", count);
    }
}
