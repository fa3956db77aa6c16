/*
 * A record of table payments (docs/internals/formats.md): what a command was and what was decided
 * about it. The accounts of the entries are not repeated: they are those of the legs in the
 * command's own form.
 */
#include "ledger/model/record.h"

#include "base/check.h"
#include "base/mutant.h"
#include "ledger/model/codec.h"
#include "ledger/model/commands.h"
#include "ledger/model/extras.h"

/*
 * The second byte: which parts follow, and what needs none. The other bits of the third are kept
 * for parts of later levels (docs/internals/formats.md, "Compatibility rules"), and refused until
 * then.
 */
enum {
    RECORD_HAS_FIELD = 1,   /* the field that a refusal is about, and its leg */
    RECORD_HAS_AMOUNTS = 2, /* what would have passed, and what was asked for */
    RECORD_HAS_PAYMENT = 4, /* the payment that a refusal names */
    RECORD_OF_REFUSAL = 7,
    RECORD_TOGETHER = 8,      /* no part: it came with the record before it, in one atomic batch */
    RECORD_HAS_COUNTED = 16,  /* the mandates and rules whose counters it moved */
    RECORD_HAS_FOLLOWER = 32, /* of a posted payment: who followed its original before */
    RECORD_HAS_HELD = 64,     /* of a payment with sides: one of its accounts has something held */
    RECORD_OF_POSTED = 48,
    RECORD_HAS_MORE = 128 /* a third byte follows, with further flags */
};
/*
 * The third byte has at most one of these, and may have an enum metadata_form as well.
 * MORE_KEEPS_ID has no part.
 */
enum { MORE_HAS_WAIT = 1, MORE_KEEPS_ID = 2 };

/* The salt or the hash follows the third byte directly. */
enum { MORE_AT = 2, SALT_AT = 3, METADATA_FORMS = METADATA_READABLE | METADATA_ERASED };

/* The longest entry form: head, reference, metadata, 64 legs with texts. */
enum {
    FORM_LEG_BYTES_MAX = 2 * (2 + ACCOUNT_ID_BYTES_MAX) + (2 + CURRENCY_CODE_BYTES_MAX) + 19,
    FORM_BYTES_MAX = 80 + REFERENCE_BYTES_MAX + METADATA_BYTES_MAX +
                     LEGS_MAX * (int)FORM_LEG_BYTES_MAX + EXTRAS_BYTES_MAX
};

/* Balances take up to 19 bytes, the three numbers up to 10 each; the rest less than 128. */
enum { SIDE_BYTES_MAX = 68 };
static_assert(FORM_BYTES_MAX + 2 * LEGS_MAX * SIDE_BYTES_MAX + WAIT_BYTES_MAX + COUNTED_BYTES_MAX +
                      128 + DIGEST_BYTES <=
                  RECORD_BYTES_MAX,
              "every record fits its buffer");

/* A seq as its distance from the record's own: 0 for none, else 1 + distance. */
static uint64_t distance_of(uint64_t seq, uint64_t earlier_seq)
{
    assert(earlier_seq <= seq);
    return earlier_seq == 0 ? 0 : seq - earlier_seq + 1;
}

static bool distance_read(struct reader *reader, uint64_t seq, uint64_t *earlier_seq)
{
    uint64_t coded;
    if (!read_number(reader, seq, &coded)) {
        return false;
    }
    *earlier_seq = coded == 0 ? 0 : seq - (coded - 1);
    return true;
}

/* Whether something is held: only then the sides say what, so that a plain payment costs nothing.
 */
static bool sides_hold(const struct decision *decision)
{
    u128 any = 0;
    for (uint32_t i = 0; i < decision->sides_count; i++) {
        any |= decision->sides[i].held_after;
    }
    return any != 0;
}

static void counted_write(struct buffer *out, const struct covers *counted)
{
    write_varint(out, counted->count);
    for (uint32_t i = 0; i < counted->count; i++) {
        write_varint(out, counted->list[i].seq);
        write_varint(out, counted->list[i].legs);
    }
}

static bool rule_seq_read(struct reader *reader, uint64_t seq, uint64_t *rule)
{
    return read_number(reader, seq - 1, rule) && *rule != 0;
}

static bool counted_read(struct reader *reader, uint64_t seq, struct covers *counted)
{
    uint64_t count = 0;
    bool valid = read_number(reader, COVERS_MAX, &count) && count > 0;
    for (; valid && counted->count < count; counted->count++) {
        struct cover *cover = &counted->list[counted->count];
        valid = rule_seq_read(reader, seq, &cover->seq);
        cover->legs = read_varint(reader);
    }
    return valid;
}

/* Each names some legs, and only such as the payment has. */
static bool counted_fits(const struct covers *counted, const struct command *command)
{
    for (uint32_t i = 0; i < counted->count; i++) {
        const uint64_t legs = counted->list[i].legs;
        if (command->kind != COMMAND_PAYMENT || legs == 0 ||
            (u128)legs >> command->payment.legs_count != 0) {
            return false;
        }
    }
    return true;
}

static size_t salt_size(enum metadata_form form)
{
    return form == METADATA_READABLE ? SALT_BYTES : form == METADATA_ERASED ? DIGEST_BYTES : 0;
}

static uint8_t more_of(const struct decision *decision)
{
    return (uint8_t)(decision->metadata_form | (decision->keeps_id ? MORE_KEEPS_ID : 0U) |
                     (payment_waited(decision->wait.status) ? MORE_HAS_WAIT : 0U));
}

static uint8_t flags_of(const struct decision *decision)
{
    const bool has_more = more_of(decision) != 0;
    const unsigned of_all = (decision->together ? RECORD_TOGETHER : 0) |
                            (sides_hold(decision) ? RECORD_HAS_HELD : 0) |
                            (has_more ? RECORD_HAS_MORE : 0);
    const unsigned counted = decision->counted.count > 0 ? RECORD_HAS_COUNTED : 0;
    if (decision->code == CODE_OK) {
        assert(decision->field == FIELD_NONE && decision->needed == 0);
        return (uint8_t)(of_all | (decision->follower_before != 0 ? RECORD_HAS_FOLLOWER : 0) |
                         counted);
    }
    return (uint8_t)(of_all | (decision->field != FIELD_NONE ? RECORD_HAS_FIELD : 0) |
                     (decision->needed != 0 ? RECORD_HAS_AMOUNTS : 0) |
                     (uuid_valid(&decision->payment) ? RECORD_HAS_PAYMENT : 0) |
                     (payment_waited(decision->wait.status) ? counted : 0));
}

static void side_write(struct buffer *out, uint64_t seq, const struct entry_side *side, bool held)
{
    assert(side->account > 0 && side->number > 0);
    if (!buffer_reserve(out, SIDE_BYTES_MAX)) {
        return;
    }
    uint8_t *at = put_varint(out->data + out->size, zigzag128(side->balance_after));
    at = put_varint(at, side->number);
    at = put_varint(at, distance_of(seq, side->previous_seq));
    at = put_varint(at, distance_of(seq, side->jump_seq));
    at = held ? put_varint(at, side->held_after) : at;
    out->size = (size_t)(at - out->data);
}

__attribute__((flatten)) void record_write(struct buffer *out, struct text form,
                                           const struct decision *decision)
{
    assert(out != NULL && decision != NULL);
    assert(form.size > 0 && form.size <= FORM_BYTES_MAX);
    const uint8_t flags = flags_of(decision);
    assert(IMPLIES(decision->sides_count > 0, decision_has_effect(decision)));
    assert(IMPLIES(decision->leg != 0, (flags & RECORD_HAS_FIELD) != 0));

    write_u8(out, (uint8_t)decision->code);
    write_u8(out, flags);
    if ((flags & RECORD_HAS_MORE) != 0) {
        write_u8(out, more_of(decision));
        write_bytes(out, decision->salt.bytes, salt_size(decision->metadata_form));
    }
    write_varint(out, decision->term);
    write_time(out, decision->time_ns);
    if (code_names_rule(decision->code)) {
        write_varint(out, decision->rule);
    }
    if ((flags & RECORD_HAS_COUNTED) != 0) {
        counted_write(out, &decision->counted);
    }
    if ((flags & RECORD_HAS_FIELD) != 0) {
        write_u8(out, (uint8_t)decision->field);
        write_u8(out, (uint8_t)decision->leg);
    }
    if ((flags & RECORD_HAS_AMOUNTS) != 0) {
        write_zigzag128(out, decision->available);
        write_varint128(out, decision->needed);
    }
    if ((flags & RECORD_HAS_PAYMENT) != 0) {
        write_uuid(out, &decision->payment);
    }
    if ((flags & RECORD_HAS_FOLLOWER) != 0) {
        write_varint(out, distance_of(decision->seq, decision->follower_before));
    }
    if (payment_waited(decision->wait.status)) {
        wait_part_write(out, &decision->wait);
    }
    write_text(out, form);
    for (uint32_t i = 0; i < decision->sides_count; i++) {
        side_write(out, decision->seq, &decision->sides[i], (flags & RECORD_HAS_HELD) != 0);
    }
    if (decision->ends_ns != 0) {
        write_time(out, decision->ends_ns);
    }
    if (decision->has_expiring) {
        write_u192(out, decision->expiring);
    }
}

/* What stands beside the code. A part that is there says something: one value, one form. */
static bool parts_read(struct reader *reader, uint8_t flags, struct decision *decision)
{
    decision->field = FIELD_NONE;
    decision->leg = 0;
    decision->available = 0;
    decision->needed = 0;
    decision->payment = (struct uuid){0};
    decision->follower_before = 0;
    decision->ends_ns = 0;
    decision->shares_id = false;
    decision->has_expiring = false;
    decision->rule = 0;
    decision->counted.count = 0;
    if ((code_names_rule(decision->code) &&
         !rule_seq_read(reader, decision->seq, &decision->rule)) ||
        ((flags & RECORD_HAS_COUNTED) != 0 &&
         !counted_read(reader, decision->seq, &decision->counted))) {
        return false;
    }
    if ((flags & RECORD_HAS_FOLLOWER) != 0) {
        return distance_read(reader, decision->seq, &decision->follower_before) &&
               decision->follower_before != 0;
    }
    if ((flags & RECORD_HAS_FIELD) != 0) {
        const uint8_t field = read_u8(reader);
        decision->leg = read_u8(reader);
        if (field == FIELD_NONE || field >= FIELD_COUNT || decision->leg >= LEGS_MAX) {
            return false;
        }
        decision->field = (enum field)field;
    }
    if ((flags & RECORD_HAS_AMOUNTS) != 0) {
        decision->available = read_zigzag128(reader);
        decision->needed = read_varint128(reader);
        if (decision->needed == 0) {
            return false;
        }
    }
    return (flags & RECORD_HAS_PAYMENT) == 0 || read_uuid(reader, &decision->payment);
}

/* Takes the form of the metadata out of the third byte, and reads its salt or hash. */
static bool salt_read(struct reader *reader, uint8_t *more, struct decision *decision)
{
    decision->metadata_form = (enum metadata_form)(*more & METADATA_FORMS);
    if (decision->metadata_form == METADATA_PLAIN) {
        return true;
    }
    *more &= (uint8_t)~METADATA_FORMS;
    const size_t size = salt_size(decision->metadata_form);
    const uint8_t *salt = read_bytes(reader, size);
    if (size == 0 || salt == NULL) {
        return false;
    }
    memcpy(decision->salt.bytes, salt, size);
    return true;
}

bool record_head_read(struct reader *reader, uint64_t seq, struct decision *decision,
                      struct text *form)
{
    const uint8_t code = read_u8(reader);
    const uint8_t flags = read_u8(reader);
    uint8_t more = (flags & RECORD_HAS_MORE) != 0 ? read_u8(reader) : 0;
    if (((flags & RECORD_HAS_MORE) != 0 && more == 0) || !salt_read(reader, &more, decision)) {
        return false;
    }
    const bool has_more = more != 0;
    const bool waited = more == MORE_HAS_WAIT;
    const int not_of_refusal = waited ? RECORD_HAS_FOLLOWER : RECORD_OF_POSTED;
    decision->keeps_id = more == MORE_KEEPS_ID && code == CODE_BATCH_ABORTED;
    if (reader->failed || !code_stored((enum code)code) ||
        has_more != (waited || decision->keeps_id) ||
        (flags & (code == CODE_OK ? RECORD_OF_REFUSAL : not_of_refusal)) != 0) {
        return false;
    }
    decision->code = (enum code)code;
    decision->seq = seq;
    decision->term = read_varint(reader);
    decision->time_ns = read_time(reader);
    decision->together = (flags & RECORD_TOGETHER) != 0;
    decision->sides_count = 0;
    decision->wait.status = PAYMENT_PLAIN;
    if (!parts_read(reader, flags, decision) ||
        (waited && !wait_part_read(reader, seq, &decision->wait))) {
        return false;
    }
    *form = read_text(reader, FORM_BYTES_MAX);
    const uint8_t kind =
        reader->failed || form->size == 0 ? 0 : command_kind_of((uint8_t)form->data[0]);
    decision->kind = (enum command_kind)kind;
    return command_row(kind) != NULL &&
           (kind == COMMAND_PAYMENT || (!decision->together && !has_more));
}

static bool side_read(struct reader *reader, uint64_t seq, uint64_t account, bool holds,
                      struct entry_side *side)
{
    side->account = account;
    side->balance_after = read_zigzag128(reader);
    side->number = read_varint(reader);
    /* Between two legs a balance may be a little beyond its limit. */
    if (reader->failed || account == 0 || side->number == 0 ||
        !balance_valid(side->balance_after / 2)) {
        return false;
    }
    if (!distance_read(reader, seq, &side->previous_seq) ||
        !distance_read(reader, seq, &side->jump_seq)) {
        return false;
    }
    side->held_after = holds ? read_varint128(reader) : 0;
    return side->held_after < BALANCE_LIMIT;
}

/* A wait begins as pending, goes on by steps alone, and is posted by nothing but an approval. */
static bool wait_fits(const struct decision *decision, const struct payment *payment)
{
    const struct wait *wait = &decision->wait;
    if (!payment_waited(wait->status)) {
        return payment->step == STEP_NONE;
    }
    const bool refused = payment_turned_down(wait->status);
    if (payment_holds(payment) || payment->legs_count == 0 ||
        refused != (decision->code != CODE_OK)) {
        return false;
    }
    return payment->step == STEP_NONE
               ? wait->first_seq == decision->seq && wait->status == PAYMENT_PENDING
               : wait->first_seq < decision->seq && (refused || payment->step == STEP_APPROVE);
}

/* A refusal names one of the legs, or one of the conditions. */
static bool place_fits(const struct decision *decision, const struct payment *payment)
{
    return decision->code == CODE_CONDITION_FAILED
               ? payment->has_conditions && decision->leg < payment->conditions_count
               : decision->leg == 0 || decision->leg < payment->legs_count;
}

/* After the sides: the end that a raise has set, and the credit that is left. */
static bool end_read(struct reader *reader, const struct payment *payment,
                     struct decision *decision)
{
    decision->ends_ns = payment->kind == KIND_RAISE ? read_time(reader) : 0;
    if (payment->use_expiring) {
        decision->has_expiring = true;
        decision->expiring = read_u192(reader);
    }
    return payment->kind != KIND_RAISE || decision->ends_ns > 0;
}

enum status record_read_full(struct text bytes, uint64_t seq, struct record *record,
                             struct command *command)
{
    assert(record != NULL && command != NULL && seq > 0);
    struct reader reader = reader_of(bytes.data, bytes.size);
    struct decision *decision = &record->decision;
    if (!record_head_read(&reader, seq, decision, &record->form)) {
        return STATUS_INVALID;
    }
    struct reader form_reader = reader_of(record->form.data, record->form.size);
    struct text form;
    if (command_read(&form_reader, command, &form) != STATUS_OK || reader_left(&form_reader) != 0 ||
        !counted_fits(&decision->counted, command) || !record_metadata_take(decision, command)) {
        return STATUS_INVALID;
    }
    if (decision->kind != COMMAND_PAYMENT) {
        record->id = (struct uuid){0};
    } else {
        record->id = command->payment.id;
        if (!place_fits(decision, &command->payment)) {
            return STATUS_INVALID;
        }
        const bool follows = payment_follows(&command->payment);
        decision->shares_id = payment_shares_id(&command->payment);
        if (!wait_fits(decision, &command->payment) ||
            (decision->follower_before != 0 && !follows) ||
            (follows && decision->code == CODE_OK && !command->payment.has_legs)) {
            return STATUS_INVALID;
        }
    }
    const bool holds = (bytes.data[1] & RECORD_HAS_HELD) != 0; /* the head was there */
    if (decision->kind == COMMAND_PAYMENT &&
        payment_makes_entries(&command->payment, decision->code, decision->wait.status)) {
        for (uint32_t i = 0; i < command->payment.legs_count; i++) {
            const struct leg *leg = &command->payment.legs[i];
            if (!side_read(&reader, seq, leg->debit.number, holds, &decision->sides[2 * i]) ||
                !side_read(&reader, seq, leg->credit.number, holds, &decision->sides[2 * i + 1])) {
                return STATUS_INVALID;
            }
        }
        decision->sides_count = 2 * command->payment.legs_count;
        if (!end_read(&reader, &command->payment, decision)) {
            return STATUS_INVALID;
        }
    }
    return holds == sides_hold(decision) && reader_left(&reader) == 0 && !reader.failed
               ? STATUS_OK
               : STATUS_INVALID;
}

enum status record_read(struct text bytes, uint64_t seq, struct record *record)
{
    struct command command;
    return record_read_full(bytes, seq, record, &command);
}

/* ---- erasable metadata --------------------------------------------------------------------- */

void command_metadata_set(struct command *command, const struct text *metadata)
{
    const struct command_row *row = command_row(command->kind);
    for (const struct field_spec *field = row->fields; field < row->fields + row->fields_count;
         field++) {
        if (field->type == TYPE_METADATA) {
            const struct text text = metadata != NULL ? *metadata : TEXT("");
            field_give(field, command_body(command), metadata != NULL);
            *(struct text *)field_at(field, command_body(command)) = text;
        }
    }
}

bool record_metadata_take(const struct decision *decision, struct command *command)
{
    if (decision->metadata_form == METADATA_PLAIN) {
        return true;
    }
    const struct text *metadata = command_metadata(command);
    if (metadata == NULL || metadata_is_erased(*metadata)) {
        return false;
    }
    if (decision->metadata_form == METADATA_ERASED) {
        command_metadata_set(command, &TEXT(""));
    }
    return true;
}

bool record_is_readable(struct text record)
{
    return record.size > SALT_AT && (record.data[1] & RECORD_HAS_MORE) != 0 &&
           (record.data[MORE_AT] & METADATA_READABLE) != 0;
}

static struct digest metadata_hash(const uint8_t salt[SALT_BYTES], struct text metadata)
{
    uint8_t salted[SALT_BYTES + METADATA_BYTES_MAX];
    memcpy(salted, salt, SALT_BYTES);
    memcpy(salted + SALT_BYTES, metadata.data, metadata.size);
    struct digest hash = digest_of(salted, SALT_BYTES + metadata.size);
    if (MUTANT("salt-survives")) {
        memcpy(hash.bytes, salt, SALT_BYTES);
    }
    return MUTANT("digest-omits-hash") ? (struct digest){0} : hash;
}

struct text record_erased(struct text record, char room[RECORD_BYTES_MAX])
{
    enum { GROWTH = DIGEST_BYTES - SALT_BYTES, REST_AT = SALT_AT + SALT_BYTES };
    struct reader reader = reader_of(record.data, record.size);
    struct decision decision;
    struct text form;
    if (!record_is_readable(record) || record.size > RECORD_BYTES_MAX - GROWTH ||
        !record_head_read(&reader, SEQ_MAX, &decision, &form)) {
        return record;
    }
    const struct text metadata = command_metadata_peek(form);
    if (metadata.size == 0) {
        return record;
    }
    const struct digest hash = metadata_hash(decision.salt.bytes, metadata);
    memcpy(room, record.data, SALT_AT);
    room[MORE_AT] ^= METADATA_FORMS;
    memcpy(room + SALT_AT, hash.bytes, DIGEST_BYTES);
    memcpy(room + REST_AT + GROWTH, record.data + REST_AT, record.size - REST_AT);
    char *blank = room + GROWTH + (metadata.data - record.data);
    memset(blank, ' ', metadata.size);
    blank[0] = '{';
    blank[metadata.size - 1] = '}';
    return (struct text){room, record.size + GROWTH};
}

/* Separate, so that a record without metadata does not pay for the large stack frame. */
static __attribute__((noinline)) void erased_hash(struct hasher *hasher, struct text record)
{
    char room[RECORD_BYTES_MAX];
    const struct text erased = record_erased(record, room);
    hasher_add(hasher, erased.data, erased.size);
}

void record_hash(struct hasher *hasher, struct text record)
{
    if (record_is_readable(record) && !MUTANT("digest-covers-text")) {
        erased_hash(hasher, record);
    } else {
        hasher_add(hasher, record.data, record.size);
    }
}
