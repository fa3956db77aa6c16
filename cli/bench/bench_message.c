/*
 * Writes the load's requests, and judges the answers. The short way compares an answer piece by
 * piece with the one text that a node writes for posted payments. It reads every byte up to the
 * balances, which are skipped to their closing bracket: names of accounts hold neither brackets nor
 * escapes. Of a batch the answer names refusals only; that its payments are in the ledger is what
 * the checks at the end find out.
 */
#include "cli/bench/bench_message.h"
#include "base/check.h"

#include <string.h>

enum { ACCOUNT_DIGITS = 7, SLOT_DIGITS = 4, UUID_CHARACTERS = UUID_TEXT_BYTES - 1 };

static_assert(BENCH_ACCOUNTS_MAX <= 10000000, "seven digits name an account");

static void digits_put(char *at, uint32_t value, uint32_t count)
{
    for (uint32_t i = count; i > 0; i--) {
        at[i - 1] = (char)('0' + value % 10);
        value /= 10;
    }
    assert(value == 0);
}

void bench_account_name(uint32_t account, char name[BENCH_ACCOUNT_BYTES])
{
    memcpy(name, "bench-0000000", BENCH_ACCOUNT_BYTES);
    digits_put(name + BENCH_ACCOUNT_BYTES - 1 - ACCOUNT_DIGITS, account, ACCOUNT_DIGITS);
}

/* Where each piece stands in the text of a payment. */
#define PAYMENT_TEXT                                                                               \
    "{\"id\":\"00000000-0000-0000-0000-000000000000\",\"debit\":\"bench-0000000\","                \
    "\"credit\":\"bench-0000000\",\"amount\":\"100\"}"
enum {
    PAYMENT_BYTES = sizeof(PAYMENT_TEXT) - 1,
    PAYMENT_ID_AT = sizeof("{\"id\":\"") - 1,
    PAYMENT_DEBIT_AT = PAYMENT_ID_AT + UUID_CHARACTERS + sizeof("\",\"debit\":\"bench-") - 1,
    PAYMENT_CREDIT_AT = PAYMENT_DEBIT_AT + ACCOUNT_DIGITS + sizeof("\",\"credit\":\"bench-") - 1
};
static_assert(PAYMENT_BYTES + 128 < BENCH_PAYMENT_BYTES_MAX, "a head has less than 128 bytes");
static_assert(BENCH_AMOUNT_MINOR == 100, "as the text says");

struct uuid bench_item_id(const struct bench_batch *batch, uint32_t item)
{
    const uint64_t number = batch->number * batch->plan->options->payments + item;
    return bench_plan_id(batch->plan, batch->lane, number, batch->ms);
}

static void payment_put(const struct bench_batch *batch, struct bench_dice *dice, uint32_t item,
                        char *at)
{
    uint32_t debit = 0;
    uint32_t credit = 0;
    char id_text[UUID_TEXT_BYTES];
    bench_plan_accounts(batch->plan, dice, &debit, &credit);
    const struct uuid id = bench_item_id(batch, item);
    uuid_format(&id, id_text);
    memcpy(at, PAYMENT_TEXT, PAYMENT_BYTES);
    memcpy(at + PAYMENT_ID_AT, id_text, UUID_CHARACTERS);
    digits_put(at + PAYMENT_DEBIT_AT, debit, ACCOUNT_DIGITS);
    digits_put(at + PAYMENT_CREDIT_AT, credit, ACCOUNT_DIGITS);
}

/* A buyer pays a seller, a fee (account 0) and a tax (account 1). Each @ starts a variable part. */
#define ORDER_TEXT                                                                                 \
    "{\"id\":\"@0000000-0000-0000-0000-000000000000\",\"legs\":["                                  \
    "{\"debit\":\"bench-@000000\",\"credit\":\"bench-@000000\",\"amount\":\"90\"},"                \
    "{\"debit\":\"bench-@000000\",\"credit\":\"bench-0000000\",\"amount\":\"7\"},"                 \
    "{\"debit\":\"bench-@000000\",\"credit\":\"bench-0000001\",\"amount\":\"3\"}],"                \
    "\"reference\":\"order-@00000000000-@0000000\",\"metadata\":{\"customer\":\"cus_@000000\","    \
    "\"channel\":\"web\",\"country\":\"DE\",\"card\":{\"brand\":\"visa\",\"last4\":\"4242\"},"     \
    "\"items\":3,\"description\":\"Two paperback books and a reading lamp, sent by "               \
    "standard post\",\"gift\":false}}"
enum { ORDER_BYTES = sizeof(ORDER_TEXT) - 1, UUID_HEAD = 8, UUID_TAIL = 12 };
static_assert(ORDER_BYTES + 128 < BENCH_ORDER_WEIGHT * BENCH_PAYMENT_BYTES_MAX, "with a head");

static void order_put(const struct bench_batch *batch, struct bench_dice *dice, uint32_t item,
                      char *at)
{
    uint32_t buyer = 0;
    uint32_t seller = 0;
    char id_text[UUID_TEXT_BYTES];
    bench_plan_accounts(batch->plan, dice, &buyer, &seller);
    if (buyer < 2) { /* the fee and tax accounts cannot pay themselves */
        buyer = seller == 2 ? 3 : 2;
    }
    const struct uuid id = bench_item_id(batch, item);
    uuid_format(&id, id_text);
    memcpy(at, ORDER_TEXT, ORDER_BYTES);
    memcpy(at = rawmemchr(at, '@'), id_text, UUID_CHARACTERS);
    for (int i = 0; i < 4; i++) {
        digits_put(at = rawmemchr(at, '@'), i == 1 ? seller : buyer, ACCOUNT_DIGITS);
    }
    /* The reference starts with the id's tail, which is random in both kinds of ids. */
    memcpy(at = rawmemchr(at, '@'), id_text + UUID_CHARACTERS - UUID_TAIL, UUID_TAIL);
    memcpy(at = rawmemchr(at, '@'), id_text, UUID_HEAD);
    digits_put(rawmemchr(at, '@'), buyer, ACCOUNT_DIGITS);
}

static void literal(struct buffer *out, struct text text)
{
    write_bytes(out, text.data, text.size);
}

static void envelope_open(uint32_t slot, struct text method, struct buffer *out)
{
    char digits[SLOT_DIGITS];
    assert(slot < SESSION_REQUESTS_MAX);
    digits_put(digits, BENCH_WIRE_ID_FIRST + slot, SLOT_DIGITS);
    literal(out, TEXT("{\"jsonrpc\":\"2.0\",\"id\":"));
    write_bytes(out, digits, SLOT_DIGITS);
    literal(out, TEXT(",\"method\":\""));
    literal(out, method);
    literal(out, TEXT("\",\"params\":"));
}

void bench_request_pay(const struct bench_batch *batch, struct bench_dice *dice, uint32_t slot,
                       struct buffer *out)
{
    const uint32_t payments = batch->plan->options->payments;
    envelope_open(slot, payments == 1 ? TEXT("payment.create") : TEXT("payment.batch"), out);
    if (payments > 1) {
        literal(out, TEXT("{\"mode\":\"independent\",\"results\":\"refused\",\"items\":["));
    }
    const bool orders = batch->plan->options->orders;
    const size_t each = orders ? (size_t)ORDER_BYTES : (size_t)PAYMENT_BYTES;
    const size_t bytes = payments * (each + 1);
    if (!buffer_reserve(out, bytes)) {
        return;
    }
    char *at = (char *)out->data + out->size;
    for (uint32_t i = 0; i < payments; i++) {
        (orders ? order_put : payment_put)(batch, dice, i, at);
        at[each] = ',';
        at += each + 1;
    }
    out->size += bytes - 1; /* no comma behind the last */
    literal(out, payments == 1 ? TEXT("}") : TEXT("]}}"));
}

void bench_request_account(uint32_t account, uint32_t slot, bool stale, struct buffer *out)
{
    char name[BENCH_ACCOUNT_BYTES];
    bench_account_name(account, name);
    envelope_open(slot, TEXT("account.get"), out);
    literal(out, TEXT("{\"id\":\""));
    write_bytes(out, name, BENCH_ACCOUNT_BYTES - 1);
    literal(out, stale ? TEXT("\",\"stale\":true}}") : TEXT("\"}}"));
}

void bench_request_payment(const struct uuid *id, uint32_t slot, bool stale, struct buffer *out)
{
    char text[UUID_TEXT_BYTES];
    uuid_format(id, text);
    envelope_open(slot, TEXT("payment.get"), out);
    write_format(out, "{\"id\":\"%s\"%s}}", text, stale ? ",\"stale\":true" : "");
}

/* ---- answers ------------------------------------------------------------------------------ */

/* What is left of the message; NULL after the first difference. */
struct cursor {
    const char *at;
    const char *end;
};

static bool take(struct cursor *cursor, struct text text)
{
    if ((size_t)(cursor->end - cursor->at) < text.size ||
        memcmp(cursor->at, text.data, text.size) != 0) {
        return false;
    }
    cursor->at += text.size;
    return true;
}

static bool take_number(struct cursor *cursor, uint64_t *number)
{
    const char *begin = cursor->at;
    uint64_t value = 0;
    while (cursor->at < cursor->end && *cursor->at >= '0' && *cursor->at <= '9') {
        value = value * 10 + (uint64_t)(*cursor->at - '0');
        cursor->at += 1;
    }
    *number = value;
    return cursor->at > begin && cursor->at - begin <= 16;
}

/* Up to and including the next `last`. */
static bool skip_past(struct cursor *cursor, char last)
{
    const char *found = memchr(cursor->at, last, (size_t)(cursor->end - cursor->at));
    if (found == NULL) {
        return false;
    }
    cursor->at = found + 1;
    return true;
}

bool bench_answer_slot(struct text message, uint32_t *slot)
{
    struct cursor cursor = {message.data, message.data + message.size};
    uint64_t number = 0;
    if (!take(&cursor, TEXT("{\"jsonrpc\":\"2.0\",\"id\":")) ||
        cursor.end - cursor.at < SLOT_DIGITS + 1 || cursor.at[SLOT_DIGITS] != ',' ||
        !take_number(&cursor, &number) || number < BENCH_WIRE_ID_FIRST ||
        number - BENCH_WIRE_ID_FIRST >= SESSION_REQUESTS_MAX) {
        return false;
    }
    *slot = (uint32_t)(number - BENCH_WIRE_ID_FIRST);
    return true;
}

static struct cursor behind_slot(struct text message)
{
    const size_t head = sizeof("{\"jsonrpc\":\"2.0\",\"id\":") - 1 + SLOT_DIGITS;
    struct cursor cursor = {message.data, message.data + message.size};
    cursor.at = message.size > head ? cursor.at + head : cursor.end;
    return cursor;
}

bool bench_answer_has_result(struct text message)
{
    struct cursor cursor = behind_slot(message);
    return take(&cursor, TEXT(",\"result\":{"));
}

/* Of a request with one payment. */
static void payment_id(const struct bench_batch *batch, char text[UUID_TEXT_BYTES])
{
    const struct uuid id = bench_item_id(batch, 0);
    uuid_format(&id, text);
}

/* The result of one posted payment. */
static bool take_posted(const struct bench_batch *batch, struct cursor *cursor, uint64_t *seq)
{
    char id[UUID_TEXT_BYTES];
    uint64_t term = 0;
    payment_id(batch, id);
    return take(cursor, TEXT("{\"id\":\"")) && take(cursor, (struct text){id, UUID_CHARACTERS}) &&
           take(cursor, TEXT("\",\"status\":\"posted\",\"seq\":")) && take_number(cursor, seq) &&
           take(cursor, TEXT(",\"term\":")) && take_number(cursor, &term) &&
           take(cursor, TEXT(",\"time\":\"")) && skip_past(cursor, '"') &&
           take(cursor, TEXT(",\"replayed\":false,\"balances\":[")) && skip_past(cursor, ']');
}

/* The result of a batch of which nothing was refused. */
static bool take_all_posted(uint32_t payments, struct cursor *cursor, uint64_t *seq)
{
    uint64_t posted = 0;
    uint64_t term = 0;
    return take(cursor, TEXT("{\"refused\":[],\"posted\":")) && take_number(cursor, &posted) &&
           posted == payments && take(cursor, TEXT(",\"seq\":")) && take_number(cursor, seq) &&
           take(cursor, TEXT(",\"term\":")) && take_number(cursor, &term) &&
           take(cursor, TEXT(",\"time\":\"")) && skip_past(cursor, '"');
}

bool bench_answer_scan(const struct bench_batch *batch, struct text message,
                       struct bench_verdict *verdict)
{
    const uint32_t payments = batch->plan->options->payments;
    struct cursor cursor = behind_slot(message);
    uint64_t seq = 0;
    if (!take(&cursor, TEXT(",\"result\":")) ||
        !(payments == 1 ? take_posted(batch, &cursor, &seq)
                        : take_all_posted(payments, &cursor, &seq)) ||
        !take(&cursor, TEXT("}}")) || cursor.at != cursor.end) {
        return false;
    }
    *verdict = (struct bench_verdict){.posted = payments, .seq = seq};
    return true;
}

/* ---- the long way ------------------------------------------------------------------------- */

static void verdict_refuse(struct bench_verdict *verdict, struct text code, uint32_t items,
                           struct bench_errors *errors)
{
    uint32_t rows = 0;
    uint32_t at = 0;
    const struct code_info *table = code_table(&rows);
    while (at < rows && !text_equal(code, text_of(table[at].name))) {
        at += 1;
    }
    errors->counts[at < rows ? at : BENCH_CODES - 1] += items;
    verdict->retryable = verdict->retryable || (at < rows && table[at].retryable == YES);
    if (text_equal(code, TEXT("unknown"))) {
        verdict->unknown += items;
        return;
    }
    verdict->refused += items;
    verdict->overloaded += text_equal(code, TEXT("overloaded")) ? items : 0;
}

/* A batch's answer accounts for each item: refusals in their order, and as many posted. */
static bool read_batch(const struct value *result, uint32_t payments, struct bench_errors *errors,
                       struct bench_verdict *verdict)
{
    const struct value *refused = member(result, "refused");
    int64_t before = -1;
    if (refused == NULL || value_kind(refused) != VALUE_ARRAY ||
        member_integer(result, "posted") + value_count(refused) != payments) {
        return false;
    }
    for (const struct value *item = value_first(refused); item != NULL; item = value_next(item)) {
        const int64_t index = member_integer(item, "index");
        const struct value *error = member(item, "error");
        if (index <= before || index >= payments || error == NULL) {
            return false;
        }
        before = index;
        verdict_refuse(verdict, member_text(member(error, "data"), "code"), 1, errors);
    }
    verdict->posted = payments - value_count(refused);
    verdict->seq = verdict->posted > 0 ? (uint64_t)member_integer(result, "seq") : 0;
    return true;
}

bool bench_answer_read(const struct bench_batch *batch, const struct reply *reply,
                       struct bench_errors *errors, struct bench_verdict *verdict)
{
    const uint32_t payments = batch->plan->options->payments;
    char id[UUID_TEXT_BYTES];
    *verdict = (struct bench_verdict){.posted = 0};
    if (reply->result == NULL) {
        verdict->retry_after_ms = reply->retryable ? reply->retry_after_ms : 0;
        verdict_refuse(verdict, reply->code, payments, errors);
        return true;
    }
    if (payments > 1) {
        return read_batch(reply->result, payments, errors, verdict);
    }
    payment_id(batch, id);
    verdict->posted = 1;
    verdict->seq = (uint64_t)member_integer(reply->result, "seq");
    return text_equal(member_text(reply->result, "id"), text_of(id)) &&
           text_equal(member_text(reply->result, "status"), TEXT("posted"));
}
