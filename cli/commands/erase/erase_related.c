#include "cli/commands/erase/erase_related.h"

#include "cli/commands/verbs.h"
#include "ledger/model/access.h"

#include <stdlib.h>
#include <string.h>

enum { NAME_BYTES = ACCOUNT_ID_BYTES_MAX + 1 }; /* of each account in `credits` and `strangers` */

void related_init(struct related *related)
{
    *related = (struct related){.accounts = ""};
    buffer_init(&related->credits, ERASE_TABLE_BYTES_MAX);
    buffer_init(&related->strangers, ERASE_TABLE_BYTES_MAX);
    buffer_init(&related->uncertain, ERASE_TABLE_BYTES_MAX);
}

void related_deinit(struct related *related)
{
    buffer_deinit(&related->credits);
    buffer_deinit(&related->strangers);
    buffer_deinit(&related->uncertain);
}

bool related_failed(const struct related *related)
{
    return related->credits.failed || related->strangers.failed || related->uncertain.failed;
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
    related->given = patterns;
    pattern_add(related, text_of(patterns), "");
    for (const char *at = patterns; *at != '\0'; at += strspn(at, ",")) {
        const struct text id = {at, strcspn(at, ",")};
        at += id.size;
        if (account_id_valid(id) && id.size < ACCOUNT_ID_BYTES_MAX) {
            pattern_add(related, id, id.size + 1 < ACCOUNT_ID_BYTES_MAX ? ":*" : ":");
        }
    }
}

void related_restart(struct related *related)
{
    buffer_clear(&related->credits);
    buffer_clear(&related->strangers);
    buffer_clear(&related->uncertain);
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

static bool is_unmatched(const struct related *related, struct text id)
{
    return !patterns_take(related->accounts, id) || names_have(&related->strangers, id);
}

static bool is_unread(const struct related *related, struct text id)
{
    char name[NAME_BYTES];
    (void)snprintf(name, sizeof(name), "%.*s", (int)id.size, id.data);
    return is_unmatched(related, id) && bsearch(name, related->credits.data, related->credits_first,
                                                NAME_BYTES, name_compare) == NULL;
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

bool related_takes(struct related *related, const struct value *event)
{
    const struct text id = member_text(event, "id");
    const bool opens_credit = member(event, "main") != NULL;
    if (related->credits_end > 0) {
        return !opens_credit && all_accounts(related, event, is_unread);
    }
    if (related_is_foreign(related->accounts, event)) {
        return false;
    }
    if (opens_credit && !patterns_take(related->accounts, id)) {
        name_add(&related->credits, id);
    } else if (opens_credit && !patterns_take(related->given, id) &&
               !patterns_take(related->accounts, member_text(event, "main"))) {
        name_add(&related->strangers, id);
    }
    const bool is_strangers = member(event, "legs") != NULL
                                  ? all_accounts(related, event, is_unmatched)
                                  : names_have(&related->strangers, id);
    if (is_strangers) {
        struct erase_record record = erase_record_of(event);
        record.is_uncertain = true;
        write_bytes(&related->uncertain, &record, sizeof(record));
    }
    return !is_strangers;
}
