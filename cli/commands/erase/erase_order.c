/*
 * The search starts from a few records, and adds every record that has or follows the id of one
 * that it knows. payment.get and payment.list return the accepted payments. Refusals and the steps
 * of approvals are found in one pass over the events of those types, which have their own index.
 */
#include "cli/commands/erase/erase_order.h"

#include "base/crypto/crypto.h"
#include "cli/commands/verbs.h"
#include "cli/console/list.h"
#include "ledger/model/extras.h"

#include <string.h>

enum { ORIGINALS_MAX = 4 }; /* a refused request can name a refund of a capture of a hold */

static_assert((int)LEGS_MAX <= (int)EVENT_ACCOUNTS_MAX, "one request names an account of each leg");

/* Why an event may belong to the order, although no id leads to it. */
enum hint { HINT_NONE, HINT_REFERENCE, HINT_ORIGINAL_REFERENCE, HINT_GUESS };

struct link {
    int64_t seq;
    struct uuid id, original;
    struct digest reference, original_reference; /* all zero if it has none */
    bool has_legs;
    bool is_lost_hold; /* the order may have begun with a detached capture of this hold */
};

/* ---- events --------------------------------------------------------------------------------- */

static int64_t time_of(const struct value *event, const char *name)
{
    int64_t time_ns = 0;
    return time_parse(member_text(event, name), &time_ns) ? time_ns : 0;
}

static bool is_recovered(const struct value *payment)
{
    return pinned_flags(time_of(payment, "valid_until")) != 0;
}

static bool has_type(const struct value *event, const char *type)
{
    return text_equal(member_text(event, "type"), text_of(type));
}

static struct text key_of(struct text reference, char room[REFERENCE_BYTES_MAX])
{
    return reference.size > 0 && reference.size <= REFERENCE_BYTES_MAX
               ? reference_key(reference, room)
               : TEXT("");
}

/* A link keeps only a digest, because there is one link for each refusal of the ledger. */
static struct digest reference_digest(struct text reference)
{
    char room[REFERENCE_BYTES_MAX];
    const struct text key = key_of(reference, room);
    return key.size > 0 ? digest_of(key.data, key.size) : (struct digest){{0}};
}

static bool is_reference(const struct order *order, const struct digest *reference)
{
    const struct digest *known = (const void *)order->references.data;
    for (size_t i = 0; i < order->references.size / sizeof(*known); i++) {
        if (digest_equal(&known[i], reference)) {
            return true;
        }
    }
    return false;
}

static void reference_add(struct order *order, struct digest reference)
{
    if (!digest_equal(&reference, &(struct digest){{0}}) && !is_reference(order, &reference)) {
        write_bytes(&order->references, &reference, sizeof(reference));
    }
}

/* Passes the events after `cursor`, or else after `from`, to `take`, which must send no request.
 */
static enum client_exit events_read(struct order *order, const char *filter, const char *values,
                                    int64_t from, char cursor[ERASE_CURSOR_BYTES],
                                    void (*take)(struct order *order, const struct value *event))
{
    for (bool done = false; !done;) {
        struct reply reply;
        struct json_writer writer = console_params(order->console);
        patterns_write(&writer, filter, values);
        if (cursor[0] != '\0') {
            json_field_string(&writer, "cursor", cursor);
        } else {
            json_field_signed(&writer, "from", from);
        }
        json_field_unsigned(&writer, "limit", LIST_ITEMS_MAX);
        json_object_close(&writer);
        const enum client_exit end = console_call(order->console, "event.list", &reply);
        if (end != CLIENT_DONE) {
            return end;
        }
        for (const struct value *event = value_first(member(reply.result, "events")); event != NULL;
             event = value_next(event)) {
            take(order, event);
        }
        text_copy(cursor, ERASE_CURSOR_BYTES, member_text(reply.result, "cursor"));
        done = member_boolean(reply.result, "end");
    }
    return CLIENT_DONE;
}

/* ---- accounts ------------------------------------------------------------------------------- */

static uint32_t accounts_take(const struct value *payment, struct order_account *accounts)
{
    uint32_t count = 0;
    for (const struct value *leg = value_first(member(payment, "legs"));
         member_text(leg, "debit").size > 0 && count < 2 * LEGS_MAX; leg = value_next(leg)) {
        text_copy(accounts[count++].id, sizeof(accounts->id), member_text(leg, "debit"));
        text_copy(accounts[count++].id, sizeof(accounts->id), member_text(leg, "credit"));
    }
    return count;
}

static enum client_exit account_read(struct console *console, struct order_account *account)
{
    struct reply reply;
    console_param(console, "id", text_of(account->id));
    const enum client_exit end = console_find(console, "account.get", &reply);
    if (end == CLIENT_DONE) {
        const struct text owner = member_text(reply.result, "main");
        text_copy(account->main, sizeof(account->main),
                  owner.size > 0 ? owner : text_of(account->id));
        account->entries = member_integer(reply.result, "entries");
    }
    return end;
}

static bool is_party(const struct order *order, struct text id)
{
    for (uint32_t i = 0; i < order->accounts_count; i++) {
        if (text_equal(id, text_of(order->accounts[i].id)) ||
            text_equal(id, text_of(order->accounts[i].main))) {
            return true;
        }
    }
    return false;
}

static bool all_are_parties(const struct order *order, const struct value *payment,
                            const char *side)
{
    const struct value *leg = value_first(member(payment, "legs"));
    while (leg != NULL && is_party(order, member_text(leg, side))) {
        leg = value_next(leg);
    }
    return leg == NULL;
}

/* Marks the record as uncertain if the event, which is invalid afterwards, has other accounts. */
static enum client_exit accounts_check(struct order *order, const struct value *event,
                                       struct erase_record *record)
{
    struct order_account accounts[2 * LEGS_MAX];
    const uint32_t count = accounts_take(event, accounts);
    enum client_exit end = CLIENT_DONE;
    for (uint32_t i = 0; i < count && end == CLIENT_DONE && !record->is_uncertain; i++) {
        if (!is_party(order, text_of(accounts[i].id))) {
            end = account_read(order->console, &accounts[i]);
            record->is_uncertain =
                end != CLIENT_DONE || !is_party(order, text_of(accounts[i].main));
        }
    }
    return end;
}

/* ---- following ids -------------------------------------------------------------------------- */

static void record_add(struct order *order, int64_t seq, bool is_uncertain)
{
    for (size_t i = 0; i < erase_records_count(&order->records); i++) {
        if (erase_record_at(&order->records, i)->seq == seq) {
            return;
        }
    }
    const struct erase_record record = {.seq = seq, .is_uncertain = is_uncertain};
    write_bytes(&order->records, &record, sizeof(record));
}

/* Adds the payment with this `id` or `reference`, if there is one. */
static enum client_exit payment_add(struct order *order, const char *field, const char *value,
                                    bool is_uncertain)
{
    struct reply reply;
    console_param(order->console, field, text_of(value));
    const enum client_exit end = console_find(order->console, "payment.get", &reply);
    if (end == CLIENT_DONE && reply.result != NULL) {
        record_add(order, member_integer(reply.result, "seq"), is_uncertain);
    }
    return end;
}

struct visit {
    struct order *order;
    bool is_uncertain;
};

static void follower_add(void *data, const struct value *payment)
{
    const struct visit *visit = data;
    record_add(visit->order, member_integer(payment, "seq"), visit->is_uncertain);
}

/* Adds the records that have or follow the id of this one. */
static enum client_exit record_follow(struct order *order, struct erase_record record)
{
    struct uuid id;
    if (!uuid_parse(text_of(record.id), &id)) {
        return console_fail(order->console, "seq %lld is no payment", (long long)record.seq);
    }
    const struct link *links = (const void *)order->links.data;
    for (size_t i = 0; i < order->links.size / sizeof(*links); i++) {
        if (uuid_equal(&links[i].id, &id) || uuid_equal(&links[i].original, &id)) {
            record_add(order, links[i].seq, record.is_uncertain);
        }
    }
    const enum client_exit end = payment_add(order, "id", record.id, record.is_uncertain);
    const bool is_accepted =
        strcmp(record.type, "payment.posted") == 0 || strcmp(record.type, "payment.held") == 0;
    if (end != CLIENT_DONE || !is_accepted) {
        return end;
    }
    char params[sizeof("\"original\":\"\"") + sizeof(record.id)];
    (void)snprintf(params, sizeof(params), "\"original\":\"%s\"", record.id);
    struct visit visit = {order, record.is_uncertain};
    return list_run(order->console, &(struct list){.method = "payment.list",
                                                   .rows = "payments",
                                                   .params = text_of(params),
                                                   .row = follower_add,
                                                   .data = &visit,
                                                   .is_input = true});
}

/* Completes a record that has only its seq. */
static enum client_exit record_read(struct order *order, struct erase_record *record)
{
    struct reply reply;
    struct json_writer writer = console_params(order->console);
    json_field_signed(&writer, "from", record->seq - 1);
    json_field_unsigned(&writer, "limit", 1);
    json_object_close(&writer);
    const enum client_exit end = console_call(order->console, "event.list", &reply);
    if (end != CLIENT_DONE) {
        return end;
    }
    const struct value *event = value_first(member(reply.result, "events"));
    const bool is_uncertain = record->is_uncertain;
    *record = erase_record_of(event);
    record->is_uncertain = is_uncertain;
    const bool expires = has_type(event, "payment.expired");
    /* A lost hold comes back in one batch with its first capture. */
    const bool is_back = is_recovered(event) && record->seq == order->first_seq + 1 &&
                         text_equal(member_text(event, "kind"), TEXT("capture"));
    const int64_t time_ns = time_of(event, "time");
    const struct digest reference = reference_digest(member_text(event, "reference"));
    const bool is_refusal = has_type(event, "payment.refused");
    const enum client_exit checked = accounts_check(order, event, record);
    if (!record->is_uncertain && !is_refusal) { /* a refusal may have another order's reference */
        reference_add(order, reference);
    }
    if (!record->is_uncertain && (expires || is_back)) {
        if (order->detach_seq == 0 || record->seq < order->detach_seq) {
            order->detach_seq = record->seq;
        }
        order->expired_ns = expires && time_ns > order->expired_ns ? time_ns : order->expired_ns;
        order->has_recovered = order->has_recovered || is_back;
    }
    return checked;
}

/* Reads and follows the new records, until they lead to no further ones. */
static enum client_exit records_follow(struct order *order)
{
    enum client_exit end = CLIENT_DONE;
    while (end == CLIENT_DONE && order->read_count < erase_records_count(&order->records)) {
        struct erase_record *record = erase_record_at(&order->records, order->read_count++);
        end = record_read(order, record);
        end = end == CLIENT_DONE ? record_follow(order, *record) : end;
    }
    return end;
}

/* ---- records that no id leads to ------------------------------------------------------------ */

static enum hint hint_of(const struct order *order, const struct link *link)
{
    if (is_reference(order, &link->original_reference)) {
        return HINT_ORIGINAL_REFERENCE;
    }
    if (is_reference(order, &link->reference)) {
        return link->has_legs ? HINT_REFERENCE : HINT_GUESS;
    }
    return link->is_lost_hold ? HINT_GUESS : HINT_NONE;
}

static void link_take(struct order *order, const struct value *event)
{
    const struct text payer = member_text(value_first(member(event, "legs")), "debit");
    struct link link = {.seq = member_integer(event, "seq"),
                        .reference = reference_digest(member_text(event, "reference")),
                        .original_reference =
                            reference_digest(member_text(event, "original_reference")),
                        .has_legs = payer.size > 0};
    link.is_lost_hold = order->lost_ns != 0 && has_type(event, "payment.expired") &&
                        link.seq < order->first_seq && time_of(event, "time") >= order->lost_ns &&
                        is_party(order, payer);
    if (uuid_parse(member_text(event, "id"), &link.id)) {
        if (!uuid_parse(member_text(event, "original"), &link.original)) {
            link.original = link.id;
        }
        write_bytes(&order->links, &link, sizeof(link));
    }
}

/* A hold that ends frees its reference, so only its last event leads to such an attempt. */
static enum client_exit links_read(struct order *order)
{
#define STEP_TYPES "payment.refused,payment.pending,payment.approved"
    const char *types = order->reference[0] != '\0' || order->lost_ns != 0 ? STEP_TYPES
                            ",payment.released,payment.expired"
                                                                           : STEP_TYPES;
    return events_read(order, "types", types, 0, order->cursor, link_take);
}

static enum client_exit hints_follow(struct order *order, enum hint hint)
{
    const struct link *links = (const void *)order->links.data;
    enum client_exit end = CLIENT_DONE;
    for (size_t i = 0; i < order->links.size / sizeof(*links) && end == CLIENT_DONE; i++) {
        if (hint_of(order, &links[i]) != hint) {
            continue;
        }
        if (hint == HINT_ORIGINAL_REFERENCE) {
            char id[UUID_TEXT_BYTES];
            uuid_format(&links[i].original, id);
            end = payment_add(order, "id", id, false);
        } else {
            record_add(order, links[i].seq, hint == HINT_GUESS);
        }
    }
    return end == CLIENT_DONE ? records_follow(order) : end;
}

/*
 * `payledgerd missing` books a capture that its hold cannot take as a plain payment, and nothing
 * links the two. That payment is marked as recovered, unless its client had given both its amounts
 * and its effective time.
 */
static void detached_take(struct order *order, const struct value *event)
{
    const int64_t effective_ns = time_of(event, "effective_at");
    if (has_type(event, "payment.posted") && member(event, "kind") == NULL &&
        (is_recovered(event) || (effective_ns != 0 && effective_ns <= order->expired_ns)) &&
        all_are_parties(order, event, "debit") &&
        (order->has_recovered || all_are_parties(order, event, "credit"))) {
        record_add(order, member_integer(event, "seq"), true);
    }
}

/* Such a payment has a leg of the hold, so the shorter history of each leg is enough. A recovered
 * hold may lack that leg, but usually has its payer. */
static enum client_exit detached_find(struct order *order)
{
    char ids[LEGS_MAX * (ACCOUNT_ID_BYTES_MAX + 1)] = "";
    char cursor[ERASE_CURSOR_BYTES] = "";
    for (uint32_t i = 0; i < order->accounts_count; i += 2) {
        const struct order_account *debit = &order->accounts[i];
        const struct order_account *quiet = debit[1].entries < debit->entries ? &debit[1] : debit;
        const size_t used = strlen(ids);
        (void)snprintf(ids + used, sizeof(ids) - used, "%s%s", i > 0 ? "," : "",
                       order->has_recovered ? debit->main : quiet->id);
    }
    const enum client_exit end =
        events_read(order, "accounts", ids, order->detach_seq, cursor, detached_take);
    return end == CLIENT_DONE ? records_follow(order) : end;
}

/* ---- the order ------------------------------------------------------------------------------ */

enum client_exit order_open(struct order *order, struct console *console,
                            const struct value *payment)
{
    *order = (struct order){.console = console};
    buffer_init(&order->records, ERASE_TABLE_BYTES_MAX);
    buffer_init(&order->links, ERASE_TABLE_BYTES_MAX);
    buffer_init(&order->references, ERASE_TABLE_BYTES_MAX);
    enum client_exit end = CLIENT_DONE;
    for (uint32_t i = 0; i < ORIGINALS_MAX && payment != NULL; i++) {
        char room[REFERENCE_BYTES_MAX];
        struct reply reply = {.result = NULL};
        text_copy(order->reference, sizeof(order->reference),
                  key_of(member_text(payment, "reference"), room));
        order->accounts_count = accounts_take(payment, order->accounts);
        order->first_seq = member_integer(payment, "seq");
        order->lost_ns = is_recovered(payment) ? time_of(payment, "effective_at") : 0;
        if (member(payment, "original") != NULL) {
            console_param(console, "id", member_text(payment, "original"));
            end = console_find(console, "payment.get", &reply);
        }
        payment = end == CLIENT_DONE ? reply.result : NULL;
    }
    reference_add(order, reference_digest(text_of(order->reference)));
    for (uint32_t i = 0; i < order->accounts_count && end == CLIENT_DONE; i++) {
        end = account_read(console, &order->accounts[i]);
    }
    return end;
}

void order_close(struct order *order)
{
    buffer_deinit(&order->records);
    buffer_deinit(&order->links);
    buffer_deinit(&order->references);
}

/* The first way to a record decides whether it is uncertain, so the guesses come last. */
enum client_exit order_find(struct order *order)
{
    const size_t known = order->read_count;
    enum client_exit end = links_read(order);
    record_add(order, order->first_seq, false);
    for (size_t i = 0; i < known && end == CLIENT_DONE; i++) {
        end = record_follow(order, *erase_record_at(&order->records, i));
    }
    end = end == CLIENT_DONE ? records_follow(order) : end;
    if (end == CLIENT_DONE && order->reference[0] != '\0') {
        end = payment_add(order, "reference", order->reference, false);
    }
    for (size_t tried = 0; end == CLIENT_DONE && tried < order->references.size;) {
        tried = order->references.size; /* the records that they lead to can add more */
        end = hints_follow(order, HINT_ORIGINAL_REFERENCE);
        end = end == CLIENT_DONE ? hints_follow(order, HINT_REFERENCE) : end;
    }
    end = end == CLIENT_DONE ? hints_follow(order, HINT_GUESS) : end;
    if (end == CLIENT_DONE && known == 0 && order->detach_seq != 0) {
        end = detached_find(order);
    }
    return order->records.failed || order->links.failed || order->references.failed
               ? console_fail(order->console, "out of memory while searching the order")
               : end;
}
