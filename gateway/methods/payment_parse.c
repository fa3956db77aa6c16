/*
 * One payment as JSON, for payment.create, payment.batch and payment.simulate.
 */
#include "base/check.h"
#include "gateway/methods/method_table.h"
#include "gateway/methods/payment_conditions.h"
#include "ledger/model/extras.h"

#include <string.h>

/* Places in the rows of payment.create (ledger/command_fields.def). */
enum {
    PAYMENT_ID,
    PAYMENT_DEBIT,
    PAYMENT_CREDIT,
    PAYMENT_AMOUNT,
    PAYMENT_CURRENCY,
    PAYMENT_LEGS,
    PAYMENT_REFUND = 10,
    PAYMENT_AMOUNTS = 11,
    PAYMENT_HOLD_SECONDS = 12,
    PAYMENT_CAPTURE = 13,
    PAYMENT_RELEASE = 14,
    PAYMENT_FORCE = 15,
    PAYMENT_UP_TO = 16,
    PAYMENT_TOTAL = 17,
    PAYMENT_CONDITIONS = 18,
    PAYMENT_KEEP = 19,
    PAYMENT_RAISES = 20,
    PAYMENT_ALL_CAPTURES = 21,
    PAYMENT_LOWERS = 22,
    PAYMENT_USE_EXPIRING = 23
};

/* What follows another payment has that one's legs: of them it may name the amounts. */
static void follower_check(struct fields *fields)
{
    static const uint32_t others[] = {PAYMENT_DEBIT, PAYMENT_CREDIT, PAYMENT_CURRENCY, PAYMENT_LEGS,
                                      PAYMENT_HOLD_SECONDS};
    static const uint32_t kinds[] = {PAYMENT_REFUND, PAYMENT_CAPTURE, PAYMENT_RELEASE,
                                     PAYMENT_RAISES, PAYMENT_LOWERS};
    if (fields_has(fields, PAYMENT_REFUND) || fields_has(fields, PAYMENT_CAPTURE)) {
        static const char all[] =
            "must not be null: give a value, or omit amount and amounts to move all that is left";
        fields_null_reject(fields, PAYMENT_AMOUNT, all);
        fields_null_reject(fields, PAYMENT_AMOUNTS, all);
    }
    uint32_t given = 0;
    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++) {
        given += fields_has(fields, kinds[i]) ? 1 : 0;
        if (fields_has(fields, kinds[i]) && value_kind(fields->values[kinds[i]]) == VALUE_BOOLEAN) {
            fields_fail(fields, kinds[i], CODE_ID_INVALID,
                        "must be the id of an earlier payment; to create a hold, use hold_seconds");
        }
        if (given > 1) {
            fields_fail(fields, kinds[i], CODE_FIELDS_EXCLUSIVE,
                        "refund, capture, release, raise and lower cannot be used together");
        }
    }
    for (size_t i = 0; i < ARRAY_COUNT(others); i++) {
        const bool extends =
            others[i] == PAYMENT_HOLD_SECONDS && fields_has(fields, PAYMENT_RAISES);
        if (fields_has(fields, others[i]) && !extends) {
            fields_fail(fields, others[i], CODE_FIELDS_EXCLUSIVE,
                        "not allowed here: the accounts are those of the original payment");
        }
    }
    if (fields_has(fields, PAYMENT_AMOUNT) && fields_has(fields, PAYMENT_AMOUNTS)) {
        fields_fail(fields, PAYMENT_AMOUNTS, CODE_FIELDS_EXCLUSIVE,
                    "amounts and amount cannot be used together");
    }
    if (fields_has(fields, PAYMENT_RELEASE) &&
        (fields_has(fields, PAYMENT_AMOUNT) || fields_has(fields, PAYMENT_AMOUNTS))) {
        fields_fail(fields, PAYMENT_RELEASE, CODE_FIELDS_EXCLUSIVE,
                    "a release takes no amount: it frees the whole hold; lower frees a part");
    }
}

/* Before it is read as any integer, whose bounds would mislead. */
static void hold_check(struct fields *fields)
{
    int64_t seconds = 0;
    if (fields_has(fields, PAYMENT_HOLD_SECONDS) &&
        (!value_integer(fields->values[PAYMENT_HOLD_SECONDS], &seconds) || seconds < 1 ||
         seconds > HOLD_SECONDS_MAX)) {
        fields_fail(fields, PAYMENT_HOLD_SECONDS, CODE_FIELD_INVALID,
                    "must be an integer from 1 to 34560000 (400 days)");
    }
}

static bool names_original(const struct fields *fields)
{
    return fields_has(fields, PAYMENT_REFUND) || fields_has(fields, PAYMENT_CAPTURE) ||
           fields_has(fields, PAYMENT_RELEASE) || fields_has(fields, PAYMENT_RAISES) ||
           fields_has(fields, PAYMENT_LOWERS);
}

/* Either legs or the short form, whole. */
static void form_check(struct fields *fields)
{
    static const uint32_t shorts[] = {PAYMENT_DEBIT, PAYMENT_CREDIT, PAYMENT_AMOUNT};
    if (fields->code != CODE_OK) {
        return;
    }
    if (fields_has(fields, PAYMENT_FORCE) && !fields_has(fields, PAYMENT_REFUND) &&
        (fields_has(fields, PAYMENT_RELEASE) || fields_has(fields, PAYMENT_LOWERS))) {
        fields_fail(fields, PAYMENT_FORCE, CODE_FIELDS_EXCLUSIVE,
                    "a release or a lowering cannot be forced");
    }
    if (names_original(fields)) {
        follower_check(fields);
        return;
    }
    if (fields_has(fields, PAYMENT_AMOUNTS)) {
        fields_fail(fields, PAYMENT_AMOUNTS, CODE_FIELDS_EXCLUSIVE,
                    "amounts requires refund, capture, raise or lower");
        return;
    }
    if (!fields_has(fields, PAYMENT_LEGS)) {
        for (size_t i = 0; i < ARRAY_COUNT(shorts); i++) {
            if (!fields_has(fields, shorts[i])) {
                fields_fail(fields, shorts[i], CODE_MISSING_FIELD, NULL);
            }
        }
        return;
    }
    for (size_t i = 0; i < ARRAY_COUNT(shorts); i++) {
        if (fields_has(fields, shorts[i])) {
            fields_fail(fields, PAYMENT_LEGS, CODE_FIELDS_EXCLUSIVE,
                        "legs cannot be used with debit, credit or amount");
        }
    }
    if (fields_has(fields, PAYMENT_CURRENCY)) {
        fields_fail(fields, PAYMENT_CURRENCY, CODE_FIELDS_EXCLUSIVE,
                    "with legs, give the currency in each leg");
    }
}

static enum code leg_parse(const struct fields *outer, const struct value *object,
                           struct parent parent, struct leg *leg)
{
    struct fields fields = fields_read(object, leg_fields, LEG_FIELDS, parent, outer->failure);
    fields.oversized = outer->oversized;
    fields_fill(&fields, leg);
    return fields.code;
}

static void legs_parse(struct fields *fields, struct payment *payment)
{
    if (fields->code != CODE_OK) {
        return;
    }
    const struct value *legs = fields->values[PAYMENT_LEGS];
    if (value_kind(legs) != VALUE_ARRAY) {
        fields_fail(fields, PAYMENT_LEGS, CODE_FIELD_INVALID, "must be an array");
        return;
    }
    uint32_t count = value_count(legs);
    if (count == 0 || count > LEGS_MAX) {
        fields_fail(fields, PAYMENT_LEGS, CODE_TOO_MANY_LEGS, NULL);
        return;
    }
    struct parent parent = fields->parent;
    payment->legs_count = count;
    parent.leg = 0;
    for (const struct value *v = value_first(legs); v != NULL; v = value_next(v)) {
        fields->code = leg_parse(fields, v, parent, &payment->legs[parent.leg]);
        if (fields->code != CODE_OK) {
            return;
        }
        payment->up_to = payment->up_to || payment->legs[parent.leg].up_to;
        parent.leg++;
    }
}

/* The amounts of a payment that follows another one: one, one for each leg, or none. */
static void amounts_parse(struct fields *fields, struct payment *payment)
{
    payment->short_form = fields_has(fields, PAYMENT_AMOUNT);
    payment->has_amounts = payment->short_form || fields_has(fields, PAYMENT_AMOUNTS);
    payment->has_legs = false;
    payment->legs_count = payment->short_form ? 1 : 0;
    if (fields->code != CODE_OK || !fields_has(fields, PAYMENT_AMOUNTS)) {
        return;
    }
    const struct value *amounts = fields->values[PAYMENT_AMOUNTS];
    const uint32_t count = value_kind(amounts) == VALUE_ARRAY ? value_count(amounts) : 0;
    if (count == 0 || count > LEGS_MAX) {
        fields_fail(fields, PAYMENT_AMOUNTS, CODE_FIELD_INVALID,
                    "must be an array with a string for each leg of the original");
        return;
    }
    u128 any = 0;
    for (const struct value *v = value_first(amounts); v != NULL; v = value_next(v)) {
        u128 *amount = &payment->legs[payment->legs_count].amount;
        *amount = 0;
        const enum code code = amount_read(v, amount);
        if (code != CODE_OK && code != CODE_AMOUNT_ZERO) {
            fields_fail(fields, PAYMENT_AMOUNTS, code, NULL);
            return;
        }
        any |= *amount;
        payment->legs_count++;
    }
    if (any == 0) {
        fields_fail(fields, PAYMENT_AMOUNTS, CODE_AMOUNT_ZERO,
                    "at least one amount must be greater than zero");
    }
}

/* Which fields from level 2 on go with which others. */
static void extras_check(struct fields *fields)
{
    const bool raises = fields_has(fields, PAYMENT_RAISES);
    const bool captures = fields_has(fields, PAYMENT_CAPTURE);
    const bool has_amount =
        fields_has(fields, PAYMENT_AMOUNT) || fields_has(fields, PAYMENT_AMOUNTS);
    const bool follows = names_original(fields);
    for (uint32_t i = PAYMENT_UP_TO; follows && i <= PAYMENT_CONDITIONS; i++) {
        if (fields_has(fields, i)) {
            fields_fail(fields, i, CODE_FIELDS_EXCLUSIVE, "only a payment or a hold can have it");
        }
    }
    if (fields_has(fields, PAYMENT_UP_TO) && fields_has(fields, PAYMENT_LEGS)) {
        fields_fail(fields, PAYMENT_UP_TO, CODE_FIELDS_EXCLUSIVE,
                    "with legs, set up_to in each leg");
    }
    if (fields_has(fields, PAYMENT_KEEP) && !captures) {
        fields_fail(fields, PAYMENT_KEEP, CODE_FIELDS_EXCLUSIVE, "keep needs capture");
    }
    if (fields_has(fields, PAYMENT_ALL_CAPTURES) && !fields_has(fields, PAYMENT_REFUND)) {
        fields_fail(fields, PAYMENT_ALL_CAPTURES, CODE_FIELDS_EXCLUSIVE,
                    "all_captures needs refund");
    }
    if (fields_has(fields, PAYMENT_LOWERS) && !has_amount) {
        fields_fail(fields, PAYMENT_AMOUNT, CODE_MISSING_FIELD, "lower needs amount or amounts");
    }
    if (raises && !has_amount && !fields_has(fields, PAYMENT_HOLD_SECONDS)) {
        fields_fail(fields, PAYMENT_AMOUNT, CODE_MISSING_FIELD,
                    "raise needs amount, amounts or hold_seconds");
    }
}

/* Reads what depends on the legs, or on the amounts. */
static void extras_parse(struct fields *fields, struct payment *payment)
{
    payment->extends = payment->kind == KIND_RAISE && fields_has(fields, PAYMENT_HOLD_SECONDS);
    if (payment->keep && !payment->has_amounts) {
        fields_fail(fields, PAYMENT_AMOUNT, CODE_MISSING_FIELD, "keep needs amount or amounts");
    }
    payment->examined = 0;
    if (payment->use_expiring &&
        (payment_follows(payment) || !payment->short_form || payment->up_to)) {
        fields_fail(fields, PAYMENT_USE_EXPIRING, CODE_FIELDS_EXCLUSIVE,
                    "only a payment or a hold with debit, credit and amount can have it, and not "
                    "with up_to");
    }
    if (payment->has_total && !payment_total_fits(payment)) {
        fields_fail(fields, PAYMENT_TOTAL, CODE_FIELD_INVALID,
                    payment->up_to
                        ? "must be above the sum of the fixed legs, and at most the sum of all legs"
                        : "needs a leg with up_to");
    }
    if (fields_has(fields, PAYMENT_CONDITIONS)) {
        conditions_parse(fields, PAYMENT_CONDITIONS, payment);
    }
}

/* Force can overdraw an account, so the client must say by how much. */
static void force_check(struct fields *fields, const struct payment *payment)
{
    if (payment->kind == KIND_CAPTURE && !payment->has_amounts) {
        fields_fail(fields, PAYMENT_AMOUNT, CODE_MISSING_FIELD,
                    "a forced capture needs amount or amounts");
    }
    if (payment->up_to) {
        fields_fail(fields, PAYMENT_FORCE, CODE_FIELDS_EXCLUSIVE,
                    "force needs fixed amounts, without up_to");
    }
}

static enum code parse_with(const struct field_spec *specs, const struct value *object,
                            int32_t item, bool oversized, char metadata[METADATA_BYTES_MAX],
                            struct payment *payment, struct failure *failure)
{
    const struct command_row *row = command_row(COMMAND_PAYMENT);
    struct fields fields = fields_read(object, specs, row->fields_count,
                                       (struct parent){.item = item, .leg = -1}, failure);
    assert(row->fields[PAYMENT_LEGS].type == TYPE_LEGS);
    fields.metadata_room = metadata;
    fields.oversized = oversized;
    form_check(&fields);
    bool has_extras = false;
    for (uint32_t i = PAYMENT_UP_TO; i < fields.count; i++) {
        has_extras = has_extras || fields.values[i] != NULL;
    }
    if (has_extras) {
        extras_check(&fields);
    } else {
        fields.count = PAYMENT_UP_TO; /* fields_fill has less to visit */
    }
    hold_check(&fields);
    payment->extras = 0;
    payment->kind = KIND_PLAIN;
    payment->step = STEP_NONE;
    fields_fill(&fields, payment);
    fields.count = row->fields_count;
    if (fields.code != CODE_OK) {
        return fields.code; /* not all of the payment was filled in */
    }
    if (payment_follows(payment)) {
        amounts_parse(&fields, payment);
    } else {
        payment->short_form = !fields_has(&fields, PAYMENT_LEGS);
        payment->legs_count = 1;
        payment->legs[0].up_to = payment->up_to;
        if (!payment->short_form) {
            legs_parse(&fields, payment);
        }
        if (payment->up_to) {
            fields_null_reject(&fields, PAYMENT_TOTAL,
                               "must not be null: give a value, or omit the field to let each leg "
                               "take up to its amount");
        }
    }
    if (has_extras && fields.code == CODE_OK) {
        extras_parse(&fields, payment);
    }
    if (payment_forces_debit(payment)) {
        force_check(&fields, payment);
    }
    return fields.code;
}

enum code payment_parse(const struct value *object, int32_t item, bool oversized,
                        char metadata[METADATA_BYTES_MAX], struct payment *payment,
                        struct failure *failure)
{
    return parse_with(command_row(COMMAND_PAYMENT)->fields, object, item, oversized, metadata,
                      payment, failure);
}

uint32_t simulated_fields(struct field_spec specs[FIELDS_MAX])
{
    const struct command_row *row = command_row(COMMAND_PAYMENT);
    memcpy(specs, row->fields, row->fields_count * sizeof(*specs));
    specs[PAYMENT_ID].required = false;
    return row->fields_count;
}

enum code simulated_parse(const struct value *object, int32_t item,
                          char metadata[METADATA_BYTES_MAX], struct payment *payment,
                          struct failure *failure)
{
    struct field_spec specs[FIELDS_MAX];
    (void)simulated_fields(specs);
    payment->id = (struct uuid){0};
    const enum code code = parse_with(specs, object, item, false, metadata, payment, failure);
    while (!uuid_valid(&payment->id)) {
        random_bytes(payment->id.bytes, sizeof(payment->id.bytes));
    }
    return code;
}
