/*
 * Where do an old ledger and the cluster part? Up to there they have the same records, so a few
 * questions find it (log matching).
 */
#include "node/tools/missing/missing_internal.h"

#include "base/check.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Does the cluster have the record that this ledger has at a seq? */
enum standing_there { THERE, NOT_THERE, NOT_ASKED, ASK_FAILED };

struct probe {
    struct missing *missing;
    enum standing_there standing;
};

const struct value *missing_answer(struct missing *missing, struct json_writer *question)
{
    json_object_close(question);
    json_object_close(question);
    struct failure failure = {0};
    const struct value *root = NULL;
    struct reply reply = {.result = NULL};
    missing->ask.json = (struct text){(const char *)missing->request.data, missing->request.size};
    buffer_clear(&missing->answer);
    const enum status status = http_ask(&missing->ask, &missing->answer);
    const struct text answer = {(const char *)missing->answer.data, missing->answer.size};
    if (status != STATUS_OK) {
        (void)fprintf(stderr, "payledgerd: %s:%u: %s\n", missing->host, missing->ask.port,
                      status_text(status));
        return NULL;
    }
    if (message_parse(missing->reader, answer, &root, &failure) != CODE_OK ||
        !reply_read(root, &reply) ||
        (reply.result == NULL && !text_equal(reply.code, TEXT("not_found")) &&
         !text_equal(reply.code, TEXT("method_not_found")))) {
        (void)fprintf(stderr, "payledgerd: %s:%u replied: %.*s\n", missing->host, missing->ask.port,
                      (int)answer.size, answer.data);
        missing->lacks_key = text_equal(reply.code, TEXT("login_required")) ||
                             text_equal(reply.code, text_of(code_info(CODE_KEY_UNKNOWN)->name)) ||
                             text_equal(reply.code, TEXT("not_allowed"));
        return NULL;
    }
    return root;
}

struct text missing_text(const struct value *object, const char *name)
{
    const struct value *value = value_member(object, name);
    return value_text(value);
}

struct json_writer missing_question(struct missing *missing, const char *method)
{
    buffer_clear(&missing->request);
    struct json_writer writer = json_writer_of(&missing->request);
    json_object_open(&writer);
    json_field_string(&writer, "jsonrpc", "2.0");
    json_field_unsigned(&writer, "id", 1);
    json_field_string(&writer, "method", method);
    json_key(&writer, "params");
    json_object_open(&writer);
    return writer;
}

bool missing_payment(struct missing *missing, const struct uuid *id, const struct value **payment)
{
    struct json_writer writer = missing_question(missing, "payment.get");
    json_field_uuid(&writer, "id", id);
    const struct value *answer = missing_answer(missing, &writer);
    *payment = value_member(answer, "result");
    return answer != NULL;
}

bool missing_account(struct missing *missing, struct text id, const struct value **account)
{
    struct json_writer writer = missing_question(missing, "account.get");
    json_field_text(&writer, "id", id);
    const struct value *answer = missing_answer(missing, &writer);
    *account = value_member(answer, "result");
    return answer != NULL;
}

bool missing_now(struct missing *missing, int64_t *now_ns)
{
    struct json_writer writer = missing_question(missing, "ledger.info");
    const struct value *info = value_member(missing_answer(missing, &writer), "result");
    return time_parse(missing_text(info, "time"), now_ns);
}

static int id_compare(const void *one, const void *other)
{
    return memcmp(one, other, sizeof(struct uuid));
}

bool missing_table_sort(struct buffer *table, size_t row_size)
{
    if (table->failed) {
        (void)fprintf(stderr,
                      "payledgerd: out of memory while reading the cluster's newer payments\n");
    } else if (table->size > 0) {
        qsort(table->data, table->size / row_size, row_size, id_compare);
    }
    return !table->failed;
}

void *missing_table_find(const struct buffer *table, size_t row_size, const struct uuid *id)
{
    return table->size > 0 ? bsearch(id, table->data, table->size / row_size, row_size, id_compare)
                           : NULL;
}

bool missing_event(struct missing *missing, uint64_t seq, const struct value **event)
{
    /* The cluster would wait for a seq that it has not reached, so its last seq comes first. */
    struct json_writer writer = missing_question(missing, "event.list");
    json_field_string(&writer, "order", "newest");
    json_field_unsigned(&writer, "limit", 1);
    const struct value *page = value_member(missing_answer(missing, &writer), "result");
    int64_t last = 0;
    *event = NULL;
    if (page == NULL || !value_integer(value_member(page, "seq"), &last) || (uint64_t)last < seq) {
        return page != NULL;
    }
    writer = missing_question(missing, "event.list");
    json_field_unsigned(&writer, "from", seq - 1);
    json_field_unsigned(&writer, "limit", 1);
    page = value_member(missing_answer(missing, &writer), "result");
    *event = value_first(value_member(page, "events"));
    return page != NULL;
}

const struct value *missing_page(struct missing *missing, struct json_writer *question,
                                 char cursor[CURSOR_BYTES])
{
    json_field_unsigned(question, "limit", LIST_ITEMS_MAX);
    if (cursor[0] != '\0') {
        json_field_string(question, "cursor", cursor);
    }
    const struct value *page = value_member(missing_answer(missing, question), "result");
    const struct text next = missing_text(page, "cursor");
    (void)snprintf(cursor, CURSOR_BYTES, "%.*s", (int)next.size, next.data);
    return page;
}

bool missing_events(struct missing *missing, uint64_t from, const char *const *types,
                    void (*take)(void *data, const struct value *event), void *data)
{
    char cursor[CURSOR_BYTES] = "";
    bool end = false;
    while (!end) {
        struct json_writer writer = missing_question(missing, "event.list");
        json_field_unsigned(&writer, "from", from);
        json_key(&writer, "types");
        json_array_open(&writer);
        for (size_t i = 0; types[i] != NULL; i++) {
            json_string(&writer, types[i]);
        }
        json_array_close(&writer);
        const struct value *page = missing_page(missing, &writer, cursor);
        const struct value *events = value_member(page, "events");
        const struct value *is_end = value_member(page, "end");
        if (events == NULL || is_end == NULL || !value_boolean(is_end, &end)) {
            return false;
        }
        for (const struct value *event = value_first(events); event != NULL;
             event = value_next(event)) {
            take(data, event);
        }
    }
    return true;
}

/* Can the cluster be asked for it by its id? Not where an id was free after it. */
static bool is_known_by_id(const struct decision *decision)
{
    return decision->kind == COMMAND_PAYMENT
               ? code_recorded(decision->code) && !decision->shares_id
               : decision->kind == COMMAND_ACCOUNT_OPEN && decision->code == CODE_OK;
}

/* An account or a payment tells the seq and the time of its record; no two entries have one time.
 */
static void probe_use(void *data, const struct decision *decision, const struct command *command)
{
    struct probe *probe = data;
    struct missing *missing = probe->missing;
    const bool is_payment = command->kind == COMMAND_PAYMENT;
    if (!is_known_by_id(decision)) {
        probe->standing = NOT_ASKED;
        return;
    }
    char time[TIME_TEXT_BYTES];
    /* Of the beginning of a wait these stay as they are: its seq, and the time of its end. */
    const bool waited = payment_waited(decision->wait.status);
    time_format(waited ? decision->wait.ends_ns : decision->time_ns, time);
    struct json_writer writer =
        missing_question(missing, is_payment ? "payment.get" : "account.get");
    if (is_payment) {
        json_field_uuid(&writer, "id", &command->payment.id);
    } else {
        json_field_text(&writer, "id", command->account_open.id);
    }
    const struct value *answer = missing_answer(missing, &writer);
    if (answer == NULL) {
        probe->standing = ASK_FAILED;
        return;
    }
    const struct value *result = value_member(answer, "result");
    if (result == NULL) { /* not_found */
        probe->standing = NOT_THERE;
        return;
    }
    const struct value *seq = value_member(result, waited       ? "pending_seq"
                                                   : is_payment ? "seq"
                                                                : "opened_seq");
    const struct value *at = value_member(result, waited       ? "ends_at"
                                                  : is_payment ? "time"
                                                               : "opened_at");
    int64_t number = 0;
    const bool same = seq != NULL && at != NULL && value_integer(seq, &number) &&
                      (uint64_t)number == decision->seq &&
                      text_equal(value_text(at), text_of(time));
    probe->standing = same ? THERE : NOT_THERE;
}

bool missing_recall(struct missing *missing, uint64_t seq, recall_use use, void *data)
{
    const enum status status = ledger_recall(missing->ledger, seq, use, data);
    if (status != STATUS_OK) {
        (void)fprintf(stderr, "payledgerd: %s: seq %llu: %s\n", missing->from,
                      (unsigned long long)seq, status_text(status));
    }
    return status == STATUS_OK;
}

bool missing_recall_hold(struct missing *missing, const struct uuid *id, struct hold_recalled *hold)
{
    const enum status status = ledger_recall_hold(missing->ledger, id, hold);
    if (status != STATUS_OK) {
        (void)fprintf(stderr, "payledgerd: %s: %s\n", missing->from, status_text(status));
    }
    return status == STATUS_OK;
}

bool missing_recall_unrefunded(struct missing *missing, const struct uuid *hold,
                               struct recall_moment moment, u128 left[LEGS_MAX])
{
    const enum status status = ledger_recall_unrefunded(missing->ledger, hold, moment, left);
    if (status != STATUS_OK) {
        (void)fprintf(stderr, "payledgerd: %s: %s\n", missing->from, status_text(status));
    }
    return status == STATUS_OK;
}

/* Of the records between two, one that can be asked for, the nearest to the middle from there on
 * down, then up; *seq is 0 where none can. False: an error was told. */
static bool probe_between(struct missing *missing, uint64_t low, uint64_t high, uint64_t *seq,
                          bool *there)
{
    const uint64_t middle = low + (high - low) / 2;
    struct probe probe = {.missing = missing};
    for (uint64_t i = 1; i < high - low; i++) {
        const uint64_t below = middle - low;
        *seq = i <= below ? middle - (i - 1) : low + i;
        if (!missing_recall(missing, *seq, probe_use, &probe) || probe.standing == ASK_FAILED) {
            return false;
        }
        if (probe.standing != NOT_ASKED) {
            *there = probe.standing == THERE;
            return true;
        }
    }
    *seq = 0;
    return true;
}

/* The last seq up to which both have the same. */
bool missing_common(struct missing *missing, uint64_t last, uint64_t *common)
{
    uint64_t low = 0;
    uint64_t high = last + 1;
    while (high - low > 1) {
        uint64_t seq = 0;
        bool there = false;
        if (!probe_between(missing, low, high, &seq, &there)) {
            return false;
        }
        if (seq == 0) {
            break; /* nothing that has to come back, but for currencies: these are compared */
        }
        if (there) {
            low = seq;
        } else {
            high = seq;
        }
    }
    *common = low;
    return true;
}

/* ---- currencies: their amounts must mean the same ------------------------------------------- */

/* The currency in a page of the cluster's list; NULL where it is not there. */
static const struct value *currency_in(const struct value *page, struct text code)
{
    const struct value *row = value_first(value_member(page, "currencies"));
    while (row != NULL && !text_equal(missing_text(row, "code"), code)) {
        row = value_next(row);
    }
    return row;
}

/* *scale is -1 where the cluster has no such currency. False: an error was told. */
static bool cluster_scale(struct missing *missing, struct text code, int64_t *scale)
{
    char cursor[CURSOR_BYTES] = "";
    do {
        struct json_writer writer = missing_question(missing, "currency.list");
        const struct value *page = missing_page(missing, &writer, cursor);
        if (page == NULL) {
            return false;
        }
        const struct value *row = currency_in(page, code);
        if (row != NULL) {
            const struct value *value = value_member(row, "scale");
            return value != NULL && value_integer(value, scale);
        }
    } while (cursor[0] != '\0');
    *scale = -1;
    return true;
}

struct comparison {
    struct missing *missing;
    enum exit_status end;
};

static void currency_use(void *data, const struct decision *decision, const struct command *command)
{
    struct comparison *comparison = data;
    const struct missing *missing = comparison->missing;
    if (command->kind != COMMAND_CURRENCY_CREATE || decision->code != CODE_OK) {
        return;
    }
    const struct currency_create *create = &command->currency_create;
    int64_t scale = -1;
    if (!cluster_scale(comparison->missing, create->code, &scale)) {
        comparison->end = EXIT_AGAIN;
    } else if (scale >= 0 && scale != create->scale) {
        (void)fprintf(stderr,
                      "payledgerd: %s: %.*s has %u decimals there and %lld in the cluster, so its "
                      "amounts would change in value. Nothing was written\n",
                      missing->from, (int)create->code.size, create->code.data,
                      (unsigned)create->scale, (long long)scale);
        comparison->end = EXIT_DATA;
    }
}

enum exit_status missing_currencies(struct missing *missing, uint64_t common, uint64_t last)
{
    struct comparison comparison = {.missing = missing, .end = EXIT_DONE};
    for (uint64_t seq = common + 1; seq <= last && comparison.end == EXIT_DONE; seq++) {
        if (!missing_recall(missing, seq, currency_use, &comparison)) {
            return EXIT_DATA;
        }
    }
    return comparison.end;
}
