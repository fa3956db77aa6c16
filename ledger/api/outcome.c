/*
 * Outcomes and views as bytes (docs/internals/formats.md), and as words for people. They come from
 * this node or from the leader over the peer link, and are checked like everything that arrives.
 */
#include "ledger/api/outcome.h"

#include "base/check.h"
#include "ledger/model/codec.h"
#include "ledger/model/commands.h"
#include "ledger/model/rule.h"

#include <string.h>

enum {
    OUTCOME_REPLAYED = 1,
    OUTCOME_SHORT_FORM = 2,
    OUTCOME_HAS_DETAIL = 4,
    OUTCOME_HAS_AMOUNTS = 8,
    OUTCOME_HAS_PAYMENT = 16,
    OUTCOME_HAS_STATUS = 32,
    OUTCOME_KEEPS_ID = 64,
    OUTCOME_HAS_MAIN = 128
};

enum { ROW_HAS_REST = 1, ROW_UNLIMITED = 2, ROW_FLAGS_ALL = 3 };

/* Beside an account's state. Nodes of feature level 1 never meet it. */
enum {
    ACCOUNT_HAS_METADATA = 128,
    ACCOUNT_METADATA_ERASED = 64,
    ACCOUNT_HAS_TIER = 32,
    ACCOUNT_EXPIRES = 16,
    ACCOUNT_IS_MAIN = 8
};

/* An account id, a currency code, a reference, or a list of tiers. */
enum { SUBJECT_BYTES_MAX = TIER_LIST_BYTES_MAX };
static_assert((int)SUBJECT_BYTES_MAX >= (int)ACCOUNT_ID_BYTES_MAX &&
                  (int)SUBJECT_BYTES_MAX >= (int)REFERENCE_BYTES_MAX,
              "each is a subject");

static bool has_detail(const struct outcome *outcome)
{
    return outcome->field != FIELD_NONE || outcome->leg != 0 || outcome->subject.size > 0;
}

static bool shows_payment(const struct outcome *outcome)
{
    return command_row(outcome->kind)->shown == SHOWN_PAYMENT;
}

static bool has_rows(const struct outcome *outcome)
{
    return (outcome->code == CODE_OK && shows_payment(outcome)) ||
           outcome->code == CODE_ACCOUNT_NOT_EMPTY;
}

static void row_write(struct buffer *out, const struct outcome_row *row)
{
    assert(account_id_valid(row->account));
    assert(IMPLIES(row->unlimited, row->has_rest));
    write_text(out, row->account);
    write_u8(out,
             (uint8_t)((row->has_rest ? ROW_HAS_REST : 0) | (row->unlimited ? ROW_UNLIMITED : 0)));
    write_zigzag128(out, row->posted);
    if (row->has_rest) {
        write_varint128(out, row->held);
    }
    if (row->has_rest && !row->unlimited) {
        write_zigzag128(out, row->available);
    }
}

static bool row_read(struct reader *reader, struct outcome_row *row)
{
    *row = (struct outcome_row){0};
    if (!read_account_id(reader, &row->account)) {
        return false;
    }
    const uint8_t flags = read_u8(reader);
    row->has_rest = (flags & ROW_HAS_REST) != 0;
    row->unlimited = (flags & ROW_UNLIMITED) != 0;
    row->posted = read_zigzag128(reader);
    if (flags > ROW_FLAGS_ALL || (row->unlimited && !row->has_rest)) {
        return false;
    }
    if (row->has_rest) {
        row->held = read_varint128(reader);
    }
    if (row->has_rest && !row->unlimited) {
        row->available = read_zigzag128(reader);
    }
    return !reader->failed;
}

/* A code, or nothing where it is not known. */
static void currency_write(struct buffer *out, struct text code)
{
    assert(code.size <= CURRENCY_CODE_BYTES_MAX);
    write_text(out, code);
}

static uint8_t flags_of(const struct outcome *outcome)
{
    return (uint8_t)((outcome->replayed ? OUTCOME_REPLAYED : 0) |
                     (outcome->keeps_id ? OUTCOME_KEEPS_ID : 0) |
                     (outcome->main.size > 0 ? OUTCOME_HAS_MAIN : 0) |
                     (outcome->short_form ? OUTCOME_SHORT_FORM : 0) |
                     (has_detail(outcome) ? OUTCOME_HAS_DETAIL : 0) |
                     (outcome->needed != 0 ? OUTCOME_HAS_AMOUNTS : 0) |
                     (uuid_valid(&outcome->payment) ? OUTCOME_HAS_PAYMENT : 0) |
                     (outcome->status != PAYMENT_PLAIN ? OUTCOME_HAS_STATUS : 0));
}

void outcome_write(struct buffer *out, const struct outcome *outcome)
{
    assert(out != NULL && outcome != NULL);
    assert(outcome->seq <= SEQ_MAX && outcome->leg < LEGS_MAX);
    assert(IMPLIES(outcome->rows_count > 0, has_rows(outcome)));
    const uint8_t flags = flags_of(outcome);
    write_u8(out, (uint8_t)outcome->code);
    write_u8(out, (uint8_t)outcome->kind);
    write_u8(out, flags);
    write_varint(out, outcome->seq);
    write_varint(out, outcome->term);
    write_time(out, outcome->time_ns);
    if (shows_payment(outcome)) {
        write_uuid(out, &outcome->id);
    }
    if (code_names_rule(outcome->code)) {
        write_u8(out, outcome->limit.kind);
        write_u8(out, outcome->limit.per);
        write_u8(out, outcome->limit.scale);
    }
    if ((flags & OUTCOME_HAS_DETAIL) != 0) {
        assert(outcome->subject.size <= SUBJECT_BYTES_MAX);
        write_u8(out, (uint8_t)outcome->field);
        write_u8(out, (uint8_t)outcome->leg);
        write_text(out, outcome->subject);
    }
    if ((flags & OUTCOME_HAS_AMOUNTS) != 0) {
        write_zigzag128(out, outcome->available);
        write_varint128(out, outcome->needed);
        currency_write(out, outcome->currency);
    }
    if (outcome->code == CODE_CURRENCY_MISMATCH) {
        currency_write(out, outcome->currency);
        currency_write(out, outcome->wanted);
    }
    if ((flags & OUTCOME_HAS_PAYMENT) != 0) {
        write_uuid(out, &outcome->payment);
    }
    if (outcome->code == CODE_IDEMPOTENCY_MISMATCH) {
        write_varint(out, outcome->original.seq);
        write_time(out, outcome->original.time_ns);
        write_u8(out, (uint8_t)outcome->original.status);
    }
    if (outcome->code == CODE_CHANGED_MEANWHILE) {
        write_varint(out, outcome->original.seq);
    }
    if (code_has_misfit(outcome->code)) {
        misfit_write(out, &outcome->misfit);
    }
    if ((flags & OUTCOME_HAS_STATUS) != 0) {
        write_u8(out, (uint8_t)outcome->status);
    }
    if ((flags & OUTCOME_HAS_MAIN) != 0) {
        write_text(out, outcome->main);
        write_u192(out, outcome->expiring);
    }
    if (has_rows(outcome)) {
        assert(outcome->rows_count <= OUTCOME_ROWS_MAX);
        write_u8(out, (uint8_t)outcome->rows_count);
        for (uint32_t i = 0; i < outcome->rows_count; i++) {
            row_write(out, &outcome->rows[i]);
        }
    }
}

static bool detail_read(struct reader *reader, struct outcome *outcome)
{
    const uint8_t field = read_u8(reader);
    outcome->leg = read_u8(reader);
    outcome->subject = read_text(reader, SUBJECT_BYTES_MAX);
    if (reader->failed || field >= FIELD_COUNT || outcome->leg >= LEGS_MAX) {
        return false;
    }
    outcome->field = (enum field)field;
    return has_detail(outcome);
}

static bool rows_read(struct reader *reader, struct outcome *outcome)
{
    const uint8_t count = read_u8(reader);
    if (reader->failed || count > OUTCOME_ROWS_MAX) {
        return false;
    }
    for (uint32_t i = 0; i < count; i++) {
        if (!row_read(reader, &outcome->rows[i])) {
            return false;
        }
    }
    outcome->rows_count = count;
    return true;
}

static bool status_read(struct reader *reader, struct outcome *outcome)
{
    const uint8_t status = read_u8(reader);
    outcome->status = (enum payment_status)status;
    return status > PAYMENT_PLAIN && status < PAYMENT_STATUS_COUNT &&
           outcome->kind == COMMAND_PAYMENT &&
           (payment_turned_down(outcome->status)
                ? outcome->code != CODE_OK
                : outcome->code == CODE_OK || outcome->code == CODE_HOLD_ENDED);
}

static bool main_read(struct reader *reader, struct outcome *outcome)
{
    const bool valid = read_account_id(reader, &outcome->main);
    outcome->expiring = read_u192(reader);
    return valid;
}

static bool original_read(struct reader *reader, struct standing *original)
{
    if (!read_number(reader, SEQ_MAX, &original->seq)) {
        return false;
    }
    original->time_ns = read_time(reader);
    const uint8_t status = read_u8(reader);
    original->status = (enum payment_status)status;
    return !reader->failed && status < PAYMENT_STATUS_COUNT;
}

static bool limit_read(struct reader *reader, struct outcome_limit *limit)
{
    limit->kind = read_u8(reader);
    limit->per = read_u8(reader);
    limit->scale = read_u8(reader);
    return limit->kind <= LIMIT_CREDIT_RULE && limit->per <= PERIOD_MAX &&
           limit->scale <= CURRENCY_SCALE_MAX;
}

/* All fields but the rows, which are set as far as they are used. */
static void outcome_clear(struct outcome *outcome)
{
    outcome->field = FIELD_NONE;
    outcome->leg = 0;
    outcome->subject = (struct text){.data = "", .size = 0};
    outcome->available = 0;
    outcome->needed = 0;
    outcome->currency = (struct text){.data = "", .size = 0};
    outcome->wanted = (struct text){.data = "", .size = 0};
    outcome->payment = (struct uuid){0};
    outcome->original = (struct standing){0};
    outcome->misfit = (struct misfit){0};
    outcome->status = PAYMENT_PLAIN;
    outcome->main.size = 0;
    outcome->rows_count = 0;
    outcome->id = (struct uuid){0};
}

enum status outcome_read(struct reader *reader, struct outcome *outcome)
{
    assert(reader != NULL && outcome != NULL);
    outcome_clear(outcome);
    const uint8_t code = read_u8(reader);
    const uint8_t kind = read_u8(reader);
    const uint8_t flags = read_u8(reader);
    if (reader->failed || (code != CODE_OK && code_info((enum code)code) == NULL) ||
        command_row(kind) == NULL) {
        return STATUS_INVALID;
    }
    outcome->code = (enum code)code;
    outcome->kind = (enum command_kind)kind;
    outcome->replayed = (flags & OUTCOME_REPLAYED) != 0;
    outcome->keeps_id = (flags & OUTCOME_KEEPS_ID) != 0;
    outcome->short_form = (flags & OUTCOME_SHORT_FORM) != 0;
    if (!read_number(reader, SEQ_MAX, &outcome->seq)) {
        return STATUS_INVALID;
    }
    outcome->term = read_varint(reader);
    outcome->time_ns = read_time(reader);
    if ((shows_payment(outcome) && !read_uuid(reader, &outcome->id)) ||
        (code_names_rule(outcome->code) && !limit_read(reader, &outcome->limit))) {
        return STATUS_INVALID;
    }
    if ((flags & OUTCOME_HAS_DETAIL) != 0 && !detail_read(reader, outcome)) {
        return STATUS_INVALID;
    }
    if ((flags & OUTCOME_HAS_AMOUNTS) != 0) {
        outcome->available = read_zigzag128(reader);
        outcome->needed = read_varint128(reader);
        outcome->currency = read_text(reader, CURRENCY_CODE_BYTES_MAX);
        if (outcome->needed == 0 || outcome->code == CODE_CURRENCY_MISMATCH) {
            return STATUS_INVALID;
        }
    }
    if (outcome->code == CODE_CURRENCY_MISMATCH) {
        outcome->currency = read_text(reader, CURRENCY_CODE_BYTES_MAX);
        outcome->wanted = read_text(reader, CURRENCY_CODE_BYTES_MAX);
    }
    if (((flags & OUTCOME_HAS_PAYMENT) != 0 && !read_uuid(reader, &outcome->payment)) ||
        (outcome->code == CODE_IDEMPOTENCY_MISMATCH &&
         !original_read(reader, &outcome->original))) {
        return STATUS_INVALID;
    }
    if (outcome->code == CODE_CHANGED_MEANWHILE &&
        !read_number(reader, SEQ_MAX, &outcome->original.seq)) {
        return STATUS_INVALID;
    }
    if (code_has_misfit(outcome->code) && !misfit_read(reader, &outcome->misfit)) {
        return STATUS_INVALID;
    }
    if (((flags & OUTCOME_HAS_STATUS) != 0 && !status_read(reader, outcome)) ||
        ((flags & OUTCOME_HAS_MAIN) != 0 && !main_read(reader, outcome)) ||
        (has_rows(outcome) && !rows_read(reader, outcome))) {
        return STATUS_INVALID;
    }
    return reader->failed ? STATUS_INVALID : STATUS_OK;
}

static void credit_write(struct buffer *out, const struct account_shown *view)
{
    if (view->main.size > 0) {
        write_text(out, name_text(&view->main));
        write_text(out, name_text(&view->pays));
        write_text(out, name_text(&view->expires_to));
        write_time(out, view->expires_ns);
    }
    if (view->is_main) {
        write_u192(out, view->expiring);
        write_time(out, view->next_expiry_ns);
    }
}

static bool credit_read(struct reader *reader, uint8_t flags, struct account_shown *view)
{
    struct own_name *const names[] = {&view->main, &view->pays, &view->expires_to};
    for (size_t i = 0; (flags & ACCOUNT_EXPIRES) != 0 && i < ARRAY_COUNT(names); i++) {
        const struct text name = read_text(reader, ACCOUNT_ID_BYTES_MAX);
        if (reader->failed || !pattern_valid(name)) {
            return false;
        }
        name_set(names[i], name);
    }
    view->expires_ns = (flags & ACCOUNT_EXPIRES) != 0 ? read_time(reader) : 0;
    view->is_main = (flags & ACCOUNT_IS_MAIN) != 0;
    if (view->is_main) {
        view->expiring = read_u192(reader);
        view->next_expiry_ns = read_time(reader);
    }
    return !reader->failed && view->expires_ns >= 0 && view->next_expiry_ns >= 0;
}

void account_shown_write(struct buffer *out, const struct account_shown *view)
{
    assert(account_id_valid(view->id) && currency_code_valid(view->currency));
    assert(view->scale <= CURRENCY_SCALE_MAX);
    write_text(out, view->id);
    write_text(out, view->currency);
    write_u8(out, view->scale);
    write_u8(out, (uint8_t)(view->state | (view->metadata_seq != 0 ? ACCOUNT_HAS_METADATA : 0U) |
                            (view->metadata_erased ? ACCOUNT_METADATA_ERASED : 0U) |
                            (view->tier.size > 0 ? ACCOUNT_HAS_TIER : 0U) |
                            (view->main.size > 0 ? ACCOUNT_EXPIRES : 0U) |
                            (view->is_main ? ACCOUNT_IS_MAIN : 0U)));
    if (view->tier.size > 0) {
        write_text(out, view->tier);
    }
    if (view->metadata_seq != 0) {
        write_varint(out, view->metadata_seq);
        write_text(out, view->metadata);
    }
    terms_write(out, view->debit_normal, view->overdraft_kind, view->overdraft_limit);
    write_zigzag128(out, view->posted);
    write_varint128(out, view->held);
    if (view->overdraft_kind != OVERDRAFT_UNLIMITED) {
        write_zigzag128(out, view->available);
    }
    write_u192(out, view->debits_posted);
    write_u192(out, view->credits_posted);
    write_varint128(out, view->debits_held);
    write_varint128(out, view->credits_held);
    write_varint(out, view->entries);
    write_varint(out, view->changed_seq);
    write_varint(out, view->seq);
    write_varint(out, view->term);
    write_time(out, view->time_ns);
    credit_write(out, view);
}

enum status account_shown_read(struct reader *reader, struct account_shown *view)
{
    assert(reader != NULL && view != NULL);
    struct account_shown read = {0};
    if (!read_account_id(reader, &read.id) || !read_currency_code(reader, &read.currency)) {
        return STATUS_INVALID;
    }
    read.scale = read_u8(reader);
    const uint8_t flags = read_u8(reader);
    unsigned state = flags & ~(unsigned)(ACCOUNT_HAS_METADATA | ACCOUNT_HAS_TIER | ACCOUNT_EXPIRES |
                                         ACCOUNT_IS_MAIN);
    if ((flags & ACCOUNT_HAS_TIER) != 0 &&
        (!read_account_id(reader, &read.tier) || !tier_valid(read.tier))) {
        return STATUS_INVALID;
    }
    if ((flags & ACCOUNT_HAS_METADATA) != 0) {
        read.metadata_erased = (state & ACCOUNT_METADATA_ERASED) != 0;
        state &= ~(unsigned)ACCOUNT_METADATA_ERASED;
        if (!read_number(reader, SEQ_MAX, &read.metadata_seq) || read.metadata_seq == 0) {
            return STATUS_INVALID;
        }
        read.metadata = read_text(reader, METADATA_BYTES_MAX);
    }
    read.state = (enum account_state)state;
    if (read.scale > CURRENCY_SCALE_MAX || state > ACCOUNT_STATE_MAX ||
        !terms_read(reader, &read.debit_normal, &read.overdraft_kind, &read.overdraft_limit)) {
        return STATUS_INVALID;
    }
    read.posted = read_zigzag128(reader);
    read.held = read_varint128(reader);
    if (read.overdraft_kind != OVERDRAFT_UNLIMITED) {
        read.available = read_zigzag128(reader);
    }
    read.debits_posted = read_u192(reader);
    read.credits_posted = read_u192(reader);
    read.debits_held = read_varint128(reader);
    read.credits_held = read_varint128(reader);
    read.entries = read_varint(reader);
    if (!read_number(reader, SEQ_MAX, &read.changed_seq) ||
        !read_number(reader, SEQ_MAX, &read.seq)) {
        return STATUS_INVALID;
    }
    read.term = read_varint(reader);
    read.time_ns = read_time(reader);
    if (!credit_read(reader, flags, &read)) {
        return STATUS_INVALID;
    }
    *view = read;
    return STATUS_OK;
}

void currency_shown_write(struct buffer *out, const struct currency_shown *view)
{
    assert(currency_code_valid(view->code));
    assert(view->scale <= CURRENCY_SCALE_MAX);
    write_text(out, view->code);
    write_u8(out, view->scale);
    write_varint(out, view->seq);
    write_varint(out, view->term);
    write_time(out, view->time_ns);
    write_u192(out, view->debits_posted);
    write_u192(out, view->credits_posted);
    write_u192(out, view->debits_held);
    write_u192(out, view->credits_held);
    write_varint(out, view->accounts_count);
}

enum status currency_shown_read(struct reader *reader, struct currency_shown *view)
{
    assert(reader != NULL && view != NULL);
    struct currency_shown read = {0};
    if (!read_currency_code(reader, &read.code)) {
        return STATUS_INVALID;
    }
    read.scale = read_u8(reader);
    if (read.scale > CURRENCY_SCALE_MAX || !read_number(reader, SEQ_MAX, &read.seq)) {
        return STATUS_INVALID;
    }
    read.term = read_varint(reader);
    read.time_ns = read_time(reader);
    read.debits_posted = read_u192(reader);
    read.credits_posted = read_u192(reader);
    read.debits_held = read_u192(reader);
    read.credits_held = read_u192(reader);
    read.accounts_count = read_varint(reader);
    if (reader->failed) {
        return STATUS_INVALID;
    }
    *view = read;
    return STATUS_OK;
}
