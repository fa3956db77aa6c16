/* Sorts what the lines use by account or reference, and walks each one's lines in file order. */
#include "cli/commands/dry_run_parts.h"

#include "base/check.h"
#include "cli/console/amount.h"
#include "ledger/model/access.h"
#include "ledger/model/reference.h"

#include <stdlib.h>
#include <string.h>

enum use_kind { USE_DEBIT, USE_CREDIT, USE_REFUSED, USE_REFERENCE };

/* One side of a leg, a refusal for lack of funds, or a reference. */
struct use {
    char key[ACCOUNT_ID_BYTES_MAX + 1]; /* an account, or a space and a reference's digest */
    uint8_t kind;
    bool posts; /* else the money is only held, and the payee cannot spend it */
    uint32_t index;
    i128 amount; /* of a refusal: what was needed */
};

static_assert(DIGEST_HEX_BYTES <= ACCOUNT_ID_BYTES_MAX + 1, "a digest is a key");

bool dry_parts_open(struct dry_parts *parts)
{
    buffer_init(&parts->uses, 2 * (size_t)CLIENT_FILE_BYTES_MAX);
    return message_reader_open(&parts->reader, MESSAGE_BYTES_MAX) == STATUS_OK;
}

void dry_parts_close(struct dry_parts *parts)
{
    buffer_deinit(&parts->uses);
    message_reader_close(parts->reader);
}

static void use_add(struct dry_parts *parts, struct use use, struct text key, struct text amount)
{
    (void)snprintf(use.key, sizeof(use.key), "%.*s", (int)key.size, key.data);
    (void)i128_parse(amount, &use.amount);
    write_bytes(&parts->uses, &use, sizeof(use));
}

/* Whether the line's amounts or checks depend on the state in other ways than by funds. */
static bool line_depends(const struct value *line)
{
    static const char *const names[] = {"up_to",   "conditions", "refund",
                                        "capture", "release",    "raise"};
    bool depends = false;
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        const struct value *value = member(line, names[i]);
        depends = depends || (value != NULL && value_kind(value) != VALUE_NULL);
    }
    for (const struct value *leg = value_first(member(line, "legs")); leg != NULL;
         leg = value_next(leg)) {
        depends = depends || member_boolean(leg, "up_to");
    }
    return depends;
}

void dry_parts_add(struct dry_parts *parts, uint32_t index, const struct value *result)
{
    const struct batch_file *file = parts->run->file;
    const struct batch_item item = batch_file_item(file, index);
    const struct text json = {(const char *)file->json.data + item.offset, item.size};
    const struct value *line = NULL;
    struct failure failure;
    if (member_boolean(result, "replayed") ||
        message_parse(parts->reader, json, &line, &failure) != CODE_OK) {
        return;
    }
    if (!parts->doubts_refusals && line_depends(line)) {
        parts->doubts_refusals = true;
        (void)snprintf(parts->doubt, sizeof(parts->doubt),
                       "line %llu depends on other payments, or on a balance",
                       (unsigned long long)item.line);
    }
    struct use use = {.kind = USE_REFUSED, .index = index};
    const struct value *data = member(member(result, "error"), "data");
    const struct value *legs = member(result, "legs");
    if (text_equal(member_text(data, "code"), TEXT("insufficient_funds"))) {
        use_add(parts, use, member_text(data, "account"), member_text(data, "needed"));
    }
    use.posts = text_equal(member_text(result, "would"), TEXT("posted"));
    /* A capture or release of an older hold needs no funds. */
    const bool is_funded = member(line, "capture") != NULL || member(line, "release") != NULL;
    for (const struct value *leg = is_funded ? NULL : value_first(legs); leg != NULL;
         leg = value_next(leg)) {
        use.kind = USE_DEBIT;
        use_add(parts, use, member_text(leg, "debit"), member_text(leg, "amount"));
        use.kind = USE_CREDIT;
        use_add(parts, use, member_text(leg, "credit"), member_text(leg, "amount"));
    }
    if (legs != NULL && member_text(line, "reference").size > 0) {
        char room[REFERENCE_BYTES_MAX];
        char key[DIGEST_HEX_BYTES];
        const struct text reference = reference_key(member_text(line, "reference"), room);
        const struct digest digest = digest_of(reference.data, reference.size);
        digest_format(&digest, key);
        key[0] = ' ';
        use.kind = USE_REFERENCE;
        use_add(parts, use, text_of(key), TEXT("0"));
    }
}

static int use_compare(const void *a, const void *b)
{
    const struct use *one = a;
    const struct use *other = b;
    const int order = strcmp(one->key, other->key);
    return order != 0 ? order : (one->index > other->index) - (one->index < other->index);
}

static void funds_refuse(struct dry_parts *parts, const struct value *account, uint32_t index,
                         i128 available, i128 needed)
{
    char amounts[2][AMOUNT_TEXT_BYTES];
    char text[REFUSAL_TEXT_BYTES];
    const struct text id = member_text(account, "id");
    const struct text code = member_text(account, "currency");
    amount_format(available, (uint8_t)member_integer(account, "scale"), amounts[0]);
    amount_format(needed, (uint8_t)member_integer(account, "scale"), amounts[1]);
    (void)snprintf(text, sizeof(text),
                   "%.*s has %s %.*s available after the earlier lines, %s %.*s needed",
                   (int)id.size, id.data, amounts[0], (int)code.size, code.data, amounts[1],
                   (int)code.size, code.data);
    parts->refuse(parts->data, index, "insufficient_funds", text);
}

/* An account that the user cannot read is not lowered: the simulation would have refused that. */
static enum client_exit funds_follow(struct dry_parts *parts, const struct use *use,
                                     const struct use *last)
{
    struct console *console = parts->run->console;
    struct reply reply;
    enum call_end sent = CALL_REFUSED;
    i128 available = 0;
    console_param(console, "id", text_of(use->key));
    enum client_exit end = console_send(console, "account.get", &sent, &reply);
    if (end != CLIENT_DONE || (sent == CALL_REFUSED && text_equal(reply.code, TEXT("not_found")))) {
        return end;
    }
    end = console_end(console, sent, &reply);
    if (end != CLIENT_DONE || !i128_parse(member_text(reply.result, "available"), &available)) {
        return end; /* its overdraft is unlimited */
    }
    const bool debit_normal = text_equal(member_text(reply.result, "normal"), TEXT("debit"));
    bool refused = false; /* a line before this one, for certain */
    for (i128 needed = 0; use <= last; use++) {
        if (use->kind == USE_REFUSED && use->amount <= available) {
            parts->doubts_refusals = parts->doubts_refusals || !refused;
            (void)snprintf(parts->doubt, sizeof(parts->doubt),
                           "%s might afford a line that is listed as refused", use->key);
        } else if (use->kind == USE_REFUSED) {
            refused = true;
        } else {
            const bool lowers = (use->kind == USE_CREDIT) == debit_normal;
            needed += lowers ? use->amount : use->posts ? -use->amount : 0;
        }
        if (use < last && use[1].index == use->index) {
            continue; /* a payment is judged by all its legs together */
        }
        if (needed > 0 && needed > available) {
            funds_refuse(parts, reply.result, use->index, available, needed);
            refused = true;
        } else {
            available -= needed;
        }
        needed = 0;
    }
    return CLIENT_DONE;
}

/* A limit per day, month or in total counts all parts together. What is left of it is unknown. */
static enum client_exit limits_find(struct dry_parts *parts, const char *method, const char *rows)
{
    const struct use *uses = (const struct use *)(const void *)parts->uses.data;
    struct reply reply;
    const enum client_exit end = console_call(parts->run->console, method, &reply);
    const struct value *list = end == CLIENT_DONE ? member(reply.result, rows) : NULL;
    for (const struct value *rule = value_first(list); rule != NULL; rule = value_next(rule)) {
        const struct text per = member_text(rule, "per");
        const struct text id = member_text(rule, "id");
        const struct text debit = member_text(rule, "debit");
        const bool counts = per.size > 0 && !text_equal(per, TEXT("payment"));
        for (size_t i = 0;
             counts && parts->doubt[0] == '\0' && i < parts->uses.size / sizeof(*uses); i++) {
            if (uses[i].kind == USE_DEBIT && uses[i].index >= SIMULATE_ITEMS_MAX &&
                pattern_takes(debit, text_of(uses[i].key))) {
                (void)snprintf(parts->doubt, sizeof(parts->doubt),
                               "the limit %.*s on %s counts all of them together", (int)id.size,
                               id.data, uses[i].key);
            }
        }
    }
    return end;
}

static_assert(IN_FORCE_MAX <= LIST_ITEMS_DEFAULT, "one page has all rules, or a user's mandates");

static enum client_exit limits_check(struct dry_parts *parts)
{
    struct console *console = parts->run->console;
    struct json_writer writer = console_params(console);
    struct reply reply;
    json_object_close(&writer);
    enum client_exit end = limits_find(parts, "rule.list", "rules");
    if (end != CLIENT_DONE || caller_keyless(console->caller)) {
        return end;
    }
    console_param(console, "key", text_of(console->options.key));
    end = console_call(console, "session.login", &reply);
    if (end != CLIENT_DONE || text_equal(member_text(reply.result, "role"), TEXT("admin"))) {
        return end;
    }
    console_param(console, "holder", member_text(reply.result, "user"));
    return limits_find(parts, "mandate.list", "mandates");
}

enum client_exit dry_parts_check(struct dry_parts *parts)
{
    struct use *uses = (struct use *)(void *)parts->uses.data;
    const size_t count = parts->uses.size / sizeof(*uses);
    enum client_exit end = CLIENT_DONE;
    if (parts->uses.failed || count == 0) {
        return parts->uses.failed ? console_fail(parts->run->console, "out of memory") : end;
    }
    qsort(uses, count, sizeof(*uses), use_compare);
    for (size_t first = 0, i = 0; i < count && end == CLIENT_DONE; i++) {
        if (i > first && uses[i].kind == USE_REFERENCE) {
            parts->refuse(parts->data, uses[i].index, "reference_conflict",
                          "an earlier line has this reference");
        }
        if (i + 1 < count && strcmp(uses[i + 1].key, uses[i].key) == 0) {
            continue;
        }
        /* An account that only one part uses was judged there. */
        if (uses[i].kind != USE_REFERENCE &&
            uses[first].index / SIMULATE_ITEMS_MAX != uses[i].index / SIMULATE_ITEMS_MAX) {
            end = funds_follow(parts, &uses[first], &uses[i]);
        }
        first = i + 1;
    }
    return end == CLIENT_DONE ? limits_check(parts) : end;
}
