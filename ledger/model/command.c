/*
 * The form of commands (docs/internals/formats.md). Decoding checks everything that needs no ledger
 * state, so that damaged or forged bytes stop here; the gateway has checked the same before, with
 * better messages. The functions that every payment passes several times are flattened.
 */
#include "ledger/model/command.h"

#include "base/check.h"
#include "ledger/model/codec.h"
#include "ledger/model/commands.h"
#include "ledger/model/extras.h"
#include "ledger/model/reference.h"

enum { REQUEST_VERSION = 3 };

/* The first byte of a command: the kind, and two flags. With one the numbers of its user and of his
 * key follow; the other is kept for a signature, and a command that has it is newer. */
enum { KIND_HAS_USER = 128, KIND_HAS_SIGNATURE = 64 };
static_assert((int)COMMAND_KINDS <= (int)KIND_HAS_SIGNATURE, "kinds and flags share a byte");

enum {
    HAS_VALID_UNTIL = 1,
    HAS_EFFECTIVE_AT = 2,
    HAS_REFERENCE = 4,
    HAS_METADATA = 8,
    SHORT_FORM = 16,
    IS_SPECIAL = 32, /* a second byte of flags, and what it says, stand before the legs */
    HAS_STEP = 64,   /* a byte behind the number of legs says which */
    HAS_EXTRAS = 128 /* ledger/model/extras.h */
};

/* The second byte. */
enum {
    HAS_HOLD = 1,
    HAS_CAPTURE = 2,
    HAS_RELEASE = 4,
    HAS_REFUND = 8,
    KINDS_ALL = 15,   /* see payment_kinds */
    HAS_AMOUNTS = 16, /* the client gave them */
    HAS_LEGS = 32,    /* legs are whole, else amounts alone */
    IS_END = 64,      /* the leader made it: a release, or an expiry */
    HAS_FORCE = 128   /* a plain payment has this byte only with this flag */
};

const struct payment_kind_row payment_kinds[KIND_COUNT] = {
    [KIND_PLAIN] = {NULL, FIELD_NONE, PAYMENT_PLAIN, 0},
    [KIND_HOLD] = {"hold", FIELD_HOLD_SECONDS, PAYMENT_HELD, HAS_HOLD},
    [KIND_CAPTURE] = {"capture", FIELD_CAPTURE, PAYMENT_POSTED, HAS_CAPTURE},
    [KIND_RELEASE] = {"release", FIELD_RELEASE, PAYMENT_RELEASED, HAS_RELEASE},
    [KIND_END] = {"release", FIELD_RELEASE, PAYMENT_EXPIRED, HAS_RELEASE | IS_END},
    [KIND_REFUND] = {"refund", FIELD_REFUND, PAYMENT_POSTED, HAS_REFUND},
    [KIND_RAISE] = {"raise", FIELD_RAISE, PAYMENT_RAISED, HAS_HOLD | HAS_CAPTURE},
    [KIND_LOWER] = {"lower", FIELD_LOWER, PAYMENT_LOWERED, HAS_HOLD | HAS_RELEASE},
    [KIND_EXPIRY] = {"expiry", FIELD_NONE, PAYMENT_POSTED, IS_END},
};

/* Of terms: an account's side and its overdraft. */
enum { ACCOUNT_DEBIT_NORMAL = 1, ACCOUNT_UNLIMITED = 2, ACCOUNT_FLAGS_ALL = 3 };

/* The currency of a leg: 0 for the accounts' own, 1 for a text that follows, else the number + 1.
 */
enum { CURRENCY_OWN = 0, CURRENCY_TEXT = 1 };

static bool request_count_fits(enum request_mode mode, uint64_t count)
{
    switch (mode) {
    case REQUEST_BARRIER:
        return count == 0;
    case REQUEST_SINGLE:
        return count == 1;
    case REQUEST_INDEPENDENT:
    case REQUEST_ATOMIC:
    case REQUEST_BRIEF_INDEPENDENT:
    case REQUEST_BRIEF_ATOMIC:
        return count >= 1 && count <= BATCH_ITEMS_MAX;
    }
    return false;
}

void request_write_head(struct buffer *out, enum request_mode mode, uint32_t count)
{
    assert(request_count_fits(mode, count));
    write_u8(out, REQUEST_VERSION);
    write_u8(out, (uint8_t)mode);
    write_varint(out, count);
}

enum status request_read_head(struct reader *reader, enum request_mode *mode, uint32_t *count)
{
    assert(mode != NULL && count != NULL);
    const uint8_t version = read_u8(reader);
    const uint8_t mode_read = read_u8(reader);
    const uint64_t count_read = read_varint(reader);
    if (reader->failed || version != REQUEST_VERSION || mode_read > REQUEST_BRIEF_ATOMIC ||
        !request_count_fits((enum request_mode)mode_read, count_read)) {
        return STATUS_INVALID;
    }
    *mode = (enum request_mode)mode_read;
    *count = (uint32_t)count_read;
    return STATUS_OK;
}

/* ---- names --------------------------------------------------------------------------------- */

static bool account_ref_read(struct reader *reader, struct ref *ref)
{
    *ref = (struct ref){.number = read_varint(reader)};
    return ref->number != 0 ? !reader->failed : read_account_id(reader, &ref->text);
}

static void leg_currency_write(struct buffer *out, const struct ref *ref)
{
    assert(ref->number <= CURRENCIES_MAX);
    if (ref->number != 0) {
        write_varint(out, ref->number + CURRENCY_TEXT);
    } else if (ref->text.size == 0) {
        write_varint(out, CURRENCY_OWN);
    } else {
        write_varint(out, CURRENCY_TEXT);
        write_text(out, ref->text);
    }
}

static bool leg_currency_read(struct reader *reader, struct ref *ref)
{
    uint64_t coded;
    if (!read_number(reader, CURRENCIES_MAX + CURRENCY_TEXT, &coded)) {
        return false;
    }
    *ref = (struct ref){.number = coded > CURRENCY_TEXT ? coded - CURRENCY_TEXT : 0};
    return coded != CURRENCY_TEXT || read_currency_code(reader, &ref->text);
}

/* ---- payments ------------------------------------------------------------------------------ */

void terms_write(struct buffer *out, bool debit_normal, enum overdraft_kind kind, u128 limit)
{
    const bool unlimited = kind == OVERDRAFT_UNLIMITED;
    write_u8(out, (uint8_t)((debit_normal ? ACCOUNT_DEBIT_NORMAL : 0) |
                            (unlimited ? ACCOUNT_UNLIMITED : 0)));
    if (!unlimited) {
        assert(limit < STORED_AMOUNT_LIMIT);
        write_varint128(out, limit);
    }
}

bool terms_read(struct reader *reader, bool *debit_normal, enum overdraft_kind *kind, u128 *limit)
{
    const uint8_t flags = read_u8(reader);
    *debit_normal = (flags & ACCOUNT_DEBIT_NORMAL) != 0;
    *kind = (flags & ACCOUNT_UNLIMITED) != 0 ? OVERDRAFT_UNLIMITED : OVERDRAFT_LIMIT;
    *limit = 0;
    return !reader->failed && flags <= ACCOUNT_FLAGS_ALL &&
           (*kind == OVERDRAFT_UNLIMITED || read_limit(reader, limit));
}

static void leg_write(struct buffer *out, const struct leg *leg, u128 amount)
{
    ref_write(out, &leg->debit);
    ref_write(out, &leg->credit);
    leg_currency_write(out, &leg->currency);
    write_varint128(out, amount);
}

static void follower_write(struct buffer *out, const struct payment *payment)
{
    write_u8(out, (uint8_t)(payment_kinds[payment->kind].flags |
                            (payment->has_amounts ? HAS_AMOUNTS : 0) |
                            (payment->has_legs ? HAS_LEGS : 0) | (payment->force ? HAS_FORCE : 0)));
    write_uuid(out, &payment->original);
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        if (payment->has_legs) {
            leg_write(out, &payment->legs[i], payment->legs[i].amount);
        } else {
            write_varint128(out, payment->legs[i].amount);
        }
    }
}

/* The second byte of a payment that follows no other, and the seconds of a hold. */
static void special_write(struct buffer *out, const struct payment *payment)
{
    write_u8(out, payment_kinds[payment->kind].flags | (payment->force ? HAS_FORCE : 0));
    if (payment->kind == KIND_HOLD) {
        assert(payment->hold_seconds >= 1 && payment->hold_seconds <= HOLD_SECONDS_MAX);
        write_varint(out, payment->hold_seconds);
    }
}

static void payment_base_write(struct buffer *out, const struct payment *payment)
{
    const bool special = !payment_is_plain(payment) || payment->force;
    assert((payment->legs_count >= 1 || payment_follows(payment) || payment->step != STEP_NONE) &&
           payment->legs_count <= LEGS_MAX);
    assert(IMPLIES(payment->short_form, payment->legs_count == 1 || payment->divided));
    write_uuid(out, &payment->id);
    write_u8(out, (uint8_t)((payment->has_valid_until ? HAS_VALID_UNTIL : 0) |
                            (payment->has_effective_at ? HAS_EFFECTIVE_AT : 0) |
                            (payment->has_reference ? HAS_REFERENCE : 0) |
                            (payment->has_metadata ? HAS_METADATA : 0) |
                            (payment->short_form ? SHORT_FORM : 0) |
                            (payment->step != STEP_NONE ? HAS_STEP : 0) |
                            (payment_has_extras(payment) ? HAS_EXTRAS : 0) |
                            (special ? IS_SPECIAL : 0)));
    write_u8(out, (uint8_t)payment->legs_count);
    if (payment->step != STEP_NONE) {
        write_u8(out, payment->step);
    }
    if (payment->has_valid_until) {
        write_time(out, payment->valid_until_ns);
    }
    if (payment->has_effective_at) {
        write_time(out, payment->effective_at_ns);
    }
    if (payment->has_reference) {
        assert(payment->reference.size >= 1 && payment->reference.size <= REFERENCE_BYTES_MAX);
        write_text(out, payment->reference);
    }
    if (payment->has_metadata) {
        assert(metadata_size_valid(payment->metadata));
        assert(payment->metadata.size <= METADATA_BYTES_MAX);
        write_text(out, payment->metadata);
    }
    if (special && payment_follows(payment)) {
        follower_write(out, payment);
        return;
    }
    if (special) {
        special_write(out, payment);
    }
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        const u128 amount = payment_ceiling(payment, i);
        assert((amount > 0 || payment->use_expiring) && amount < STORED_AMOUNT_LIMIT);
        leg_write(out, &payment->legs[i], amount);
    }
}

__attribute__((flatten)) void payment_write(struct buffer *out, const struct payment *payment)
{
    payment_base_write(out, payment);
    if (payment_has_extras(payment)) {
        extras_write(out, payment);
    }
}

/* A step is whole, or has the id alone. */
static bool step_read(struct reader *reader, uint8_t flags, struct payment *payment)
{
    payment->step = read_u8(reader);
    payment->legs[0] = (struct leg){0}; /* also where there is none */
    return payment->step != STEP_NONE && payment->step <= STEP_MAX &&
           IMPLIES(payment->legs_count == 0, flags == HAS_STEP && payment->step != STEP_DEADLINE);
}

/* What stands before the legs. Fields that are not there come out as zero and empty. */
static enum status payment_head_read(struct reader *reader, struct payment *payment,
                                     uint8_t *options)
{
    if (!read_uuid(reader, &payment->id)) {
        return STATUS_INVALID;
    }
    const uint8_t flags = read_u8(reader);
    payment->legs_count = read_u8(reader);
    payment->short_form = (flags & SHORT_FORM) != 0;
    payment->has_valid_until = (flags & HAS_VALID_UNTIL) != 0;
    payment->has_effective_at = (flags & HAS_EFFECTIVE_AT) != 0;
    payment->has_reference = (flags & HAS_REFERENCE) != 0;
    payment->has_metadata = (flags & HAS_METADATA) != 0;
    payment->kind = KIND_PLAIN;
    payment->force = false;
    payment->extras = 0;
    *options = flags;
    payment->step = STEP_NONE;
    if ((flags & HAS_STEP) != 0 && !step_read(reader, flags, payment)) {
        return STATUS_INVALID;
    }
    if (reader->failed || (payment->legs_count < 1 && (flags & (IS_SPECIAL | HAS_STEP)) == 0) ||
        payment->legs_count > LEGS_MAX ||
        (payment->short_form && payment->legs_count != 1 && (flags & HAS_EXTRAS) == 0)) {
        return STATUS_INVALID;
    }
    payment->valid_until_ns = payment->has_valid_until ? read_time(reader) : 0;
    payment->effective_at_ns = payment->has_effective_at ? read_time(reader) : 0;
    payment->reference = payment->has_reference ? read_text(reader, REFERENCE_BYTES_MAX) : TEXT("");
    payment->metadata = payment->has_metadata ? read_text(reader, METADATA_BYTES_MAX) : TEXT("");
    return !reader->failed && (!payment->has_reference || payment->reference.size >= 1) &&
                   (!payment->has_metadata || metadata_size_valid(payment->metadata))
               ? STATUS_OK
               : STATUS_INVALID;
}

static bool leg_read(struct reader *reader, struct leg *leg)
{
    leg->up_to = false;
    return account_ref_read(reader, &leg->debit) && account_ref_read(reader, &leg->credit) &&
           leg_currency_read(reader, &leg->currency);
}

/* The second byte of flags. */
static enum status special_read(struct reader *reader, struct payment *payment, uint8_t *flags)
{
    *flags = read_u8(reader);
    for (uint32_t kind = KIND_PLAIN; kind < KIND_COUNT; kind++) {
        if (payment_kinds[kind].flags == (*flags & (KINDS_ALL | IS_END))) {
            payment->kind = (uint8_t)kind;
            return STATUS_OK;
        }
    }
    return STATUS_INVALID;
}

/* A forced payment, a hold or an expiry. */
static enum status unlinked_read(struct reader *reader, struct payment *payment, uint8_t flags)
{
    payment->force =
        payment->kind == KIND_HOLD ? (flags & HAS_FORCE) != 0 : payment_is_plain(payment);
    return flags == (payment_kinds[payment->kind].flags | (payment->force ? HAS_FORCE : 0)) &&
                   payment->legs_count > 0 &&
                   (payment->kind != KIND_HOLD ||
                    (read_number(reader, HOLD_SECONDS_MAX, &payment->hold_seconds) &&
                     payment->hold_seconds > 0))
               ? STATUS_OK
               : STATUS_INVALID;
}

/* A release is whole; nobody but the leader makes an end, and it knows the legs. */
static bool follower_flags_fit(const struct payment *payment)
{
    const bool needs_amounts = payment->kind == KIND_LOWER || payment_is_forced_capture(payment);
    return IMPLIES(payment->force, !payment_only_frees(payment)) &&
           IMPLIES(needs_amounts, payment->has_amounts || !payment->has_legs) &&
           IMPLIES(payment_releases(payment), !payment->has_amounts) &&
           IMPLIES(payment->kind == KIND_END, payment->has_legs);
}

/* What a payment has that follows another one. Its amounts may be 0, but not all that were given.
 */
static enum status follower_read(struct reader *reader, struct payment *payment, uint8_t flags)
{
    payment->force = (flags & HAS_FORCE) != 0;
    payment->has_amounts = (flags & HAS_AMOUNTS) != 0;
    payment->has_legs = (flags & HAS_LEGS) != 0;
    if (!follower_flags_fit(payment) || !read_uuid(reader, &payment->original) ||
        (payment->legs_count > 0) != (payment->has_amounts || payment->has_legs) ||
        (payment->short_form && !payment->has_amounts)) {
        return STATUS_INVALID;
    }
    u128 any = 0;
    payment->legs[0] = (struct leg){0}; /* also where there is none */
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        struct leg *leg = &payment->legs[i];
        *leg = (struct leg){0};
        if ((payment->has_legs && !leg_read(reader, leg)) || !read_limit(reader, &leg->amount)) {
            return STATUS_INVALID;
        }
        any |= leg->amount;
    }
    return any != 0 || !payment->has_amounts ? STATUS_OK : STATUS_INVALID;
}

/* Fills the payment's used legs only: the struct is large, and this runs for every payment. */
static enum status payment_base_read(struct reader *reader, struct payment *payment,
                                     uint8_t *options)
{
    enum status status = payment_head_read(reader, payment, options);
    if ((*options & IS_SPECIAL) != 0 && status == STATUS_OK) {
        uint8_t flags = 0;
        status = special_read(reader, payment, &flags);
        if (status == STATUS_OK && payment_follows(payment)) {
            return follower_read(reader, payment, flags);
        }
        status = status == STATUS_OK ? unlinked_read(reader, payment, flags) : status;
    }
    if (status != STATUS_OK) {
        return status;
    }
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        struct leg *leg = &payment->legs[i];
        if (!leg_read(reader, leg) || !read_limit(reader, &leg->amount) ||
            (leg->amount == 0 && (*options & HAS_EXTRAS) == 0)) { /* else extras_read decides */
            return STATUS_INVALID;
        }
    }
    return STATUS_OK;
}

__attribute__((flatten)) enum status payment_read(struct reader *reader, struct payment *payment)
{
    uint8_t options = 0;
    const enum status status = payment_base_read(reader, payment, &options);
    if (status != STATUS_OK) {
        return status;
    }
    if ((options & HAS_EXTRAS) != 0) {
        return extras_read(reader, payment);
    }
    return payment->kind == KIND_RAISE || payment->kind == KIND_EXPIRY ? STATUS_INVALID : STATUS_OK;
}

__attribute__((flatten)) const uint8_t *payment_accounts_peek(struct reader *reader,
                                                              struct ref accounts[2])
{
    enum { HEAD_BYTES = sizeof(struct uuid) + 2, FLAGS_AT = sizeof(struct uuid) };
    const uint8_t first = read_u8(reader);
    if ((first & KIND_HAS_USER) != 0) {
        (void)read_varint(reader);
        (void)read_varint(reader);
    }
    const uint8_t *head = read_bytes(reader, HEAD_BYTES);
    if (head == NULL || command_kind_of(first) != COMMAND_PAYMENT || head[FLAGS_AT] != SHORT_FORM) {
        return NULL;
    }
    for (uint32_t i = 0; i < 2; i++) {
        accounts[i] = (struct ref){.number = read_varint(reader)};
        if (accounts[i].number == 0) {
            accounts[i].text = read_text(reader, ACCOUNT_ID_BYTES_MAX);
        }
    }
    if (read_varint(reader) == CURRENCY_TEXT) {
        (void)read_text(reader, CURRENCY_CODE_BYTES_MAX);
    }
    (void)read_varint128(reader);
    return reader->failed ? NULL : head;
}

/* ---- commands ------------------------------------------------------------------------------ */

uint8_t command_kind_of(uint8_t first_byte)
{
    return first_byte & (uint8_t)~KIND_HAS_USER;
}

static void kind_write(struct buffer *out, const struct command *command)
{
    assert(sender_valid(&command->sender));
    if (command->sender.user == 0) {
        write_u8(out, (uint8_t)command->kind);
        return;
    }
    write_u8(out, (uint8_t)((unsigned)command->kind | KIND_HAS_USER));
    write_varint(out, command->sender.user);
    write_varint(out, command->sender.key);
}

/* Nobody has one form: no flag. */
static bool sender_read(struct reader *reader, uint8_t first_byte, struct sender *sender)
{
    *sender = (struct sender){0};
    if ((first_byte & KIND_HAS_USER) == 0) {
        return true;
    }
    sender->user = read_varint(reader);
    sender->key = read_varint(reader);
    return !reader->failed && sender->user != 0 && sender_valid(sender);
}

void command_write(struct buffer *out, const struct command *command)
{
    assert(out != NULL && command != NULL);
    kind_write(out, command);
    if (command->kind == COMMAND_PAYMENT) {
        payment_write(out, &command->payment);
        return;
    }
    const struct command_row *row = command_row(command->kind);
    assert(row != NULL);
    form_write(out, row->fields, row->fields_count, &command->payment);
}

enum status command_read(struct reader *reader, struct command *command, struct text *form)
{
    assert(reader != NULL && command != NULL);
    const uint8_t *begin = reader->at;
    const uint8_t first = read_u8(reader);
    const uint8_t kind = command_kind_of(first);
    if (kind == 0) {
        return STATUS_INVALID; /* also where there is nothing to read */
    }
    const struct command_row *row = command_row(kind);
    if (row == NULL) {
        return STATUS_NEWER;
    }
    if (!sender_read(reader, first, &command->sender)) {
        return STATUS_INVALID;
    }
    const enum status status =
        kind == COMMAND_PAYMENT
            ? payment_read(reader, &command->payment)
            : form_read(reader, row->fields, row->fields_count, command_body(command));
    if (status != STATUS_OK) {
        return status;
    }
    command->kind = (enum command_kind)kind;
    if (form != NULL) {
        *form = (struct text){.data = (const char *)begin, .size = (size_t)(reader->at - begin)};
    }
    return STATUS_OK;
}

struct text command_metadata_peek(struct text form)
{
    struct reader reader = reader_of(form.data, form.size);
    struct command command;
    const uint8_t first = read_u8(&reader);
    enum status status = STATUS_INVALID;
    if (command_kind_of(first) != COMMAND_PAYMENT) {
        reader = reader_of(form.data, form.size);
        status = command_read(&reader, &command, NULL);
    } else if (sender_read(&reader, first, &command.sender)) {
        uint8_t options = 0;
        command.kind = COMMAND_PAYMENT;
        status = payment_head_read(&reader, &command.payment, &options);
    }
    const struct text *metadata = status == STATUS_OK ? command_metadata(&command) : NULL;
    return metadata != NULL ? *metadata : TEXT("");
}

bool command_has_odd_reference(const struct command *command)
{
    return command->kind == COMMAND_PAYMENT && command->payment.has_reference &&
           !reference_is_plain(command->payment.reference);
}

/* Walks through the commands of a request, up to damage. With `counts_plain`, each plain payment
 * at its beginning adds 1 and is not decoded. */
static uint32_t request_walk(struct text request, bool counts_plain,
                             uint32_t (*add)(uint32_t so_far, const struct command *command))
{
    struct reader reader = reader_of(request.data, request.size);
    enum request_mode mode;
    uint32_t count = 0;
    if (request_read_head(&reader, &mode, &count) != STATUS_OK) {
        return 0;
    }
    uint32_t so_far = 0;
    struct ref accounts[2];
    for (struct reader ahead = reader;
         counts_plain && so_far < count && payment_accounts_peek(&ahead, accounts) != NULL;
         so_far++) {
        reader = ahead;
    }
    struct command command;
    for (uint32_t i = so_far; i < count && command_read(&reader, &command, NULL) == STATUS_OK;
         i++) {
        so_far = add(so_far, &command);
    }
    return so_far;
}

static uint32_t cost_add(uint32_t so_far, const struct command *command)
{
    return so_far + command_cost(command);
}

static uint32_t level_add(uint32_t so_far, const struct command *command)
{
    const uint32_t level = command_level(command);
    return level > so_far ? level : so_far;
}

uint32_t request_cost(struct text request)
{
    return request_walk(request, true, cost_add);
}

uint32_t request_level(struct text request)
{
    return request_walk(request, false, level_add);
}
