/* A client names the account of a condition. The ledger keeps its position in the legs instead. */
#include "gateway/methods/payment_conditions.h"

#include "base/check.h"

/* Returns whether the field is present. */
static bool balance_parse(struct fields *fields, uint32_t index, i128 *balance)
{
    if (!fields_has(fields, index)) {
        return false;
    }
    const struct text text = value_text(fields->values[index]);
    const size_t sign = text.size > 0 && text.data[0] == '-' ? 1 : 0;
    u128 size = 0;
    if (value_kind(fields->values[index]) != VALUE_STRING) {
        fields_fail(fields, index, CODE_AMOUNT_NOT_STRING, NULL);
    } else if (!u128_parse(text.data + sign, text.size - sign, &size) || (sign == 1 && size == 0)) {
        fields_fail(fields, index, CODE_AMOUNT_INVALID,
                    "must be a whole number of minor units, such as \"0\", \"1999\" or \"-500\"");
    } else if (size >= BALANCE_LIMIT) {
        fields_fail(fields, index, CODE_AMOUNT_OUT_OF_RANGE, "must be between -2^126 and 2^126");
    } else {
        *balance = sign == 1 ? -(i128)size : (i128)size;
    }
    return true;
}

static uint8_t side_parse(struct fields *fields, const struct payment *payment)
{
    struct text account = TEXT("");
    uint32_t side = 0;
    fields_account_id(fields, CONDITION_ACCOUNT, &account);
    while (side < 2 * payment->legs_count &&
           !text_equal(account, payment_side(payment, side)->text)) {
        side++;
    }
    if (side == 2 * payment->legs_count) {
        fields_fail(fields, CONDITION_ACCOUNT, CODE_FIELD_INVALID,
                    "must be an account of the legs");
    }
    for (uint32_t i = 0; i < payment->conditions_count; i++) {
        if (payment->conditions[i].side == side) {
            fields_fail(fields, CONDITION_ACCOUNT, CODE_FIELD_INVALID,
                        "an earlier condition has this account: put its tests into one condition");
        }
    }
    return (uint8_t)side;
}

static enum code condition_add(const struct fields *outer, const struct value *object,
                               struct payment *payment)
{
    const struct parent parent = {.item = outer->parent.item,
                                  .leg = (int32_t)payment->conditions_count,
                                  .of_conditions = true};
    struct fields fields =
        fields_read(object, condition_fields, CONDITION_FIELDS, parent, outer->failure);
    struct condition condition = {.side = side_parse(&fields, payment)};
    int64_t entries = 0;
    condition.has_min = balance_parse(&fields, CONDITION_MIN, &condition.min);
    condition.has_max = balance_parse(&fields, CONDITION_MAX, &condition.max);
    condition.has_entries = fields_has(&fields, CONDITION_ENTRIES);
    fields_integer(&fields, CONDITION_ENTRIES, 0, (int64_t)SEQ_MAX, &entries);
    condition.entries = (uint64_t)entries;
    if (!condition.has_min && !condition.has_max && !condition.has_entries) {
        fields_fail(&fields, CONDITION_MIN, CODE_FIELD_INVALID,
                    "a condition needs min, max or entries");
    }
    payment->conditions[payment->conditions_count++] = condition;
    return fields.code;
}

void conditions_parse(struct fields *fields, uint32_t index, struct payment *payment)
{
    static_assert(CONDITIONS_MAX == 8, "the message names this bound");
    const struct value *list = fields->values[index];
    if (value_kind(list) != VALUE_ARRAY || value_count(list) < 1 ||
        value_count(list) > CONDITIONS_MAX) {
        fields_fail(fields, index, CODE_FIELD_INVALID, "must be an array of 1 to 8 conditions");
        return;
    }
    payment->has_conditions = true;
    payment->conditions_count = 0;
    for (const struct value *item = value_first(list); item != NULL && fields->code == CODE_OK;
         item = value_next(item)) {
        fields->code = condition_add(fields, item, payment);
    }
}

void conditions_json_write(struct json_writer *writer, const struct payment *payment)
{
    if (!payment->has_conditions) {
        return;
    }
    json_key(writer, "conditions");
    json_array_open(writer);
    for (uint32_t i = 0; i < payment->conditions_count; i++) {
        const struct condition *condition = &payment->conditions[i];
        json_object_open(writer);
        json_field_text(writer, "account", payment_side(payment, condition->side)->text);
        if (condition->has_min) {
            json_field_i128(writer, "min", condition->min);
        }
        if (condition->has_max) {
            json_field_i128(writer, "max", condition->max);
        }
        if (condition->has_entries) {
            json_field_unsigned(writer, "entries", condition->entries);
        }
        json_object_close(writer);
    }
    json_array_close(writer);
}
