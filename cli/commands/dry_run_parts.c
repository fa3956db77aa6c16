/* Groups what the lines use by account or reference, then walks the lines in file order. */
#include "cli/commands/dry_run_parts.h"

#include "base/check.h"
#include "base/text/amount.h"
#include "ledger/model/access.h"
#include "ledger/model/reference.h"

#include <stdlib.h>
#include <string.h>

/* An atomic file within these sizes fits one batch (docs/reference/limits.md#atomic-batches). */
enum {
    LINE_BYTES = 48, /* in a log entry; its id in a request has fewer */
    LEG_BYTES = 16,
    STEPS_SURE = 30000, /* lines and legs */
    ODD_REFERENCE_STEPS = 2,
    NARROW_LEGS = 5,
    SLOW_LEG_STEPS = 9,     /* of a wider line that has a date or is a hold */
    LIMITS_SURE = 3,        /* rules and mandates; each further one counts for every leg, */
    LIMIT_LEGS_SURE = 10000 /* up to so many */
};

enum use_kind { USE_DEBIT, USE_CREDIT, USE_REFUSED, USE_REFERENCE };

/* One side of a leg, a reference, or a refusal because of funds or a reference. */
struct use {
    char key[ACCOUNT_ID_BYTES_MAX + 1]; /* an account, or a space and a reference's digest */
    uint8_t kind;
    bool posts;   /* else the money is only held, and the payee cannot spend it */
    bool unbound; /* it is forced, or the ledger would choose another source for it */
    uint32_t index;
    uint32_t part;
    uint32_t subject; /* the number of its key */
    i128 amount;      /* of a refusal: what was needed */
};

/* An account or a reference, as the earlier lines have left it. */
struct subject {
    i128 available;
    i128 needed;  /* by the current line */
    bool limited; /* `available` is known, and binds */
    bool debit_normal;
    bool taken; /* a reference, by an accepted line */
    bool freed; /* a reference, by a line that only its own part accepted */
    uint8_t scale;
    char currency[CURRENCY_CODE_BYTES_MAX + 1];
};

static_assert(DIGEST_HEX_BYTES <= ACCOUNT_ID_BYTES_MAX + 1, "a digest is a key");

bool dry_parts_open(struct dry_parts *parts)
{
    buffer_init(&parts->uses, 2 * (size_t)CLIENT_FILE_BYTES_MAX);
    buffer_init(&parts->subjects, 2 * (size_t)CLIENT_FILE_BYTES_MAX);
    return message_reader_open(&parts->reader, MESSAGE_BYTES_MAX) == STATUS_OK;
}

void dry_parts_close(struct dry_parts *parts)
{
    buffer_deinit(&parts->uses);
    buffer_deinit(&parts->subjects);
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
    static const char *const names[] = {"up_to",   "conditions", "refund", "capture",
                                        "release", "raise",      "lower"};
    bool depends = member_boolean(line, "use_expiring");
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

/* An estimate from above. The result shows the legs, and the line has the texts. */
static void size_add(struct dry_parts *parts, const struct value *line, const struct value *legs)
{
    const struct value *metadata = member(line, "metadata");
    const struct text reference = member_text(line, "reference");
    uint32_t count = 0;
    for (const struct value *leg = value_first(legs); leg != NULL; leg = value_next(leg)) {
        count++;
    }
    parts->legs += count;
    const bool is_slow = count > NARROW_LEGS && (member(line, "effective_at") != NULL ||
                                                 member(line, "hold_seconds") != NULL);
    parts->steps += 1 + count * (is_slow ? SLOW_LEG_STEPS : 1) +
                    (plain_form_is_ascii(reference) ? 0 : ODD_REFERENCE_STEPS);
    parts->bytes += LINE_BYTES + LEG_BYTES * count + reference.size +
                    (metadata != NULL ? value_source(metadata).size : 0);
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
    struct use use = {.kind = USE_REFUSED, .index = index, .part = parts->count};
    const struct value *data = member(member(result, "error"), "data");
    const struct value *legs = member(result, "legs");
    size_add(parts, line, legs);
    if (text_equal(member_text(data, "code"), TEXT("insufficient_funds"))) {
        use_add(parts, use, member_text(data, "account"), member_text(data, "needed"));
    }
    use.posts = text_equal(member_text(result, "would"), TEXT("posted"));
    use.unbound = member_boolean(line, "force") || member_boolean(line, "use_expiring");
    /* A capture, release or lower of an older hold needs no funds. */
    const bool is_funded = member(line, "capture") != NULL || member(line, "release") != NULL ||
                           member(line, "lower") != NULL;
    for (const struct value *leg = is_funded ? NULL : value_first(legs); leg != NULL;
         leg = value_next(leg)) {
        use.kind = USE_DEBIT;
        use_add(parts, use, member_text(leg, "debit"), member_text(leg, "amount"));
        use.kind = USE_CREDIT;
        use_add(parts, use, member_text(leg, "credit"), member_text(leg, "amount"));
    }
    const bool conflicts = text_equal(member_text(data, "code"), TEXT("reference_conflict"));
    if ((legs != NULL || conflicts) && member_text(line, "reference").size > 0) {
        char room[REFERENCE_BYTES_MAX];
        char key[DIGEST_HEX_BYTES];
        const struct text reference = reference_key(member_text(line, "reference"), room);
        const struct digest digest = digest_of(reference.data, reference.size);
        digest_format(&digest, key);
        key[0] = ' ';
        use.kind = conflicts ? USE_REFUSED : USE_REFERENCE;
        use_add(parts, use, text_of(key), TEXT("0"));
    }
}

static int by_key(const void *a, const void *b)
{
    const struct use *one = a;
    const struct use *other = b;
    const int order = strcmp(one->key, other->key);
    return order != 0 ? order : (one->index > other->index) - (one->index < other->index);
}

/* A line's reference comes before its accounts, as in the ledger's checks. */
static int by_line(const void *a, const void *b)
{
    const struct use *one = a;
    const struct use *other = b;
    const int order = (one->index > other->index) - (one->index < other->index);
    return order != 0 ? order : strcmp(one->key, other->key);
}

/* An account that the user cannot read is not lowered: the simulation would have refused that. */
static enum client_exit account_read(struct console *console, const char *id,
                                     struct subject *subject)
{
    struct reply reply;
    console_param(console, "id", text_of(id));
    const enum client_exit end = console_find(console, "account.get", &reply);
    if (end == CLIENT_DONE && reply.result != NULL) {
        const struct text code = member_text(reply.result, "currency");
        subject->limited = i128_parse(member_text(reply.result, "available"), &subject->available);
        subject->debit_normal = text_equal(member_text(reply.result, "normal"), TEXT("debit"));
        subject->scale = (uint8_t)member_integer(reply.result, "scale");
        (void)snprintf(subject->currency, sizeof(subject->currency), "%.*s", (int)code.size,
                       code.data);
    }
    return end;
}

static enum client_exit subjects_make(struct dry_parts *parts, struct use *uses, size_t count)
{
    enum client_exit end = CLIENT_DONE;
    qsort(uses, count, sizeof(*uses), by_key);
    for (size_t first = 0, i = 0; i < count && end == CLIENT_DONE; i++) {
        uses[i].subject = (uint32_t)(parts->subjects.size / sizeof(struct subject));
        if (i + 1 < count && strcmp(uses[i + 1].key, uses[i].key) == 0) {
            continue;
        }
        /* Even within one part, a line can need the money of one that is refused only here. But the
         * part knows better what a line that depends on others does. */
        const bool shared = parts->doubts_refusals ? uses[first].part != uses[i].part
                                                   : uses[first].index != uses[i].index;
        struct subject subject = {0};
        if (shared && uses[i].key[0] != ' ') {
            end = account_read(parts->run->console, uses[i].key, &subject);
        }
        write_bytes(&parts->subjects, &subject, sizeof(subject));
        first = i + 1;
    }
    return end;
}

/* Reports the line if the earlier lines have taken what this use needs. */
static bool use_refuses(struct dry_parts *parts, const struct use *use,
                        const struct subject *subject)
{
    if (use->kind == USE_REFERENCE && subject->taken) {
        parts->refuse(parts->data, use->index, "reference_conflict",
                      "an earlier line has this reference");
        return true;
    }
    if (use->unbound || !subject->limited || subject->needed <= 0 ||
        subject->needed <= subject->available) {
        return false;
    }
    char amounts[2][AMOUNT_TEXT_BYTES];
    char text[REFUSAL_TEXT_BYTES];
    amount_format(subject->available, subject->scale, amounts[0]);
    amount_format(subject->needed, subject->scale, amounts[1]);
    (void)snprintf(text, sizeof(text),
                   "%s has %s %s available after the earlier lines, %s %s needed", use->key,
                   amounts[0], subject->currency, amounts[1], subject->currency);
    parts->refuse(parts->data, use->index, "insufficient_funds", text);
    return true;
}

/* The line's own part has refused it. The earlier lines may remove the cause. */
static void refusal_follow(struct dry_parts *parts, const struct use *use,
                           const struct subject *subject)
{
    if (subject->limited && use->amount <= subject->available) {
        parts->doubts_refusals = parts->doubts_refusals || !parts->refused;
        (void)snprintf(parts->doubt, sizeof(parts->doubt),
                       "%s might afford a line that is listed as refused", use->key);
    } else if (subject->freed && !subject->taken) {
        (void)snprintf(parts->doubt, sizeof(parts->doubt),
                       "a refused line might leave its reference to a later one");
    } else {
        parts->refused = true;
    }
}

/* A payment is judged by all its legs together, and changes nothing if it is refused. */
static void line_follow(struct dry_parts *parts, const struct use *first, const struct use *end)
{
    struct subject *subjects = (struct subject *)(void *)parts->subjects.data;
    for (const struct use *use = first; use < end; use++) {
        struct subject *subject = &subjects[use->subject];
        if (use->kind == USE_REFUSED) {
            refusal_follow(parts, use, subject);
        } else if (subject->limited) {
            const bool lowers = (use->kind == USE_CREDIT) == subject->debit_normal;
            subject->needed += lowers ? use->amount : use->posts ? -use->amount : 0;
        }
    }
    bool refused = false;
    for (const struct use *use = first; use < end && !refused; use++) {
        refused = use_refuses(parts, use, &subjects[use->subject]);
    }
    for (const struct use *use = first; use < end; use++) {
        struct subject *subject = &subjects[use->subject];
        if (use->kind == USE_REFERENCE) {
            *(refused ? &subject->freed : &subject->taken) = true;
        }
        subject->available -= refused ? 0 : subject->needed;
        subject->needed = 0;
    }
    parts->refused = parts->refused || refused;
}

/* Any limit but one per payment counts all parts together. What is left of it is unknown. */
static enum client_exit limits_find(struct dry_parts *parts, const char *method, const char *rows)
{
    const struct use *uses = (const struct use *)(const void *)parts->uses.data;
    struct reply reply;
    const enum client_exit end = console_call(parts->run->console, method, &reply);
    const struct value *list = end == CLIENT_DONE ? member(reply.result, rows) : NULL;
    for (const struct value *rule = value_first(list); rule != NULL; rule = value_next(rule)) {
        const struct text per = member_text(rule, "per");
        const struct text id = member_text(rule, "id");
        const bool of_payees = text_equal(member_text(rule, "each"), TEXT("credit"));
        const struct text limited = member_text(rule, of_payees ? "credit" : "debit");
        const bool counts = per.size > 0 && !text_equal(per, TEXT("payment"));
        const struct use *use = uses + parts->uses.size / sizeof(*uses);
        bool covers = false;
        while (!covers && use > uses) { /* from the last line */
            use--;
            covers = use->kind == (of_payees ? USE_CREDIT : USE_DEBIT) &&
                     pattern_takes(limited, text_of(use->key));
        }
        parts->limits += covers ? 1 : 0;
        if (covers && counts && use->part > 0 && parts->doubt[0] == '\0') {
            (void)snprintf(parts->doubt, sizeof(parts->doubt),
                           "the limit %.*s on %s counts all of them together", (int)id.size,
                           id.data, use->key);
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
    parts->has_cap = true;
    console_param(console, "holder", member_text(reply.result, "user"));
    return limits_find(parts, "mandate.list", "mandates");
}

/* Only the leader can weigh a whole atomic batch, and only by executing it. */
static bool surely_fits(const struct dry_parts *parts)
{
    const struct batch_file *file = parts->run->file;
    const uint32_t limits = parts->limits > LIMITS_SURE ? parts->limits - LIMITS_SURE : 0;
    return parts->bytes <= ENTRY_BYTES_MAX &&
           file->json.size + (uint64_t)LINE_BYTES * file->items_count <= CLIENT_CHUNK_BYTES_MAX &&
           (!parts->has_cap ||
            (parts->steps <= STEPS_SURE && parts->legs * limits <= LIMIT_LEGS_SURE));
}

enum client_exit dry_parts_check(struct dry_parts *parts)
{
    struct use *uses = (struct use *)(void *)parts->uses.data;
    const size_t count = parts->uses.size / sizeof(*uses);
    const enum client_exit end = count > 0 ? subjects_make(parts, uses, count) : CLIENT_DONE;
    if (parts->uses.failed || parts->subjects.failed) {
        return console_fail(parts->run->console, "out of memory");
    }
    if (end != CLIENT_DONE || count == 0) {
        return end;
    }
    qsort(uses, count, sizeof(*uses), by_line);
    for (size_t first = 0, i = 1; i <= count; i++) {
        if (i == count || uses[i].index != uses[first].index) {
            line_follow(parts, &uses[first], &uses[i]);
            first = i;
        }
    }
    const enum client_exit checked = limits_check(parts);
    if (parts->run->atomic && !surely_fits(parts)) {
        (void)snprintf(parts->doubt, sizeof(parts->doubt),
                       "it may be too large for one atomic batch (batch_too_large)");
    }
    return checked;
}
