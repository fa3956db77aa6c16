/* Reads a row of rule.list. */
#include "node/tools/missing/missing_rule.h"

#include <stdio.h>
#include <string.h>

u128 missing_limit(const struct value *object, const char *name)
{
    const struct text digits = missing_text(object, name);
    u128 amount = UNLIMITED;
    (void)u128_parse(digits.data, digits.size, &amount);
    return amount;
}

static void name_take(struct own_name *name, const struct value *row, const char *member)
{
    const struct text text = missing_text(row, member);
    if (text.size > 0 && text.size <= sizeof(name->bytes)) {
        name_set(name, text);
    }
}

/* Ids, patterns and amounts need no escaping in JSON. */
static void params_add(struct live_rule *rule, const char *before, struct text text,
                       const char *after)
{
    const size_t used = strlen(rule->params);
    (void)snprintf(rule->params + used, sizeof(rule->params) - used, "%s%.*s%s", before,
                   (int)text.size, text.data, after);
}

static void member_copy(struct live_rule *rule, const char *name, const struct value *value)
{
    params_add(rule, ",\"", text_of(name), "\":");
    if (value_kind(value) == VALUE_STRING) {
        params_add(rule, "\"", value_text(value), "\"");
    } else if (value_kind(value) == VALUE_BOOLEAN) {
        params_add(rule, "true", TEXT(""), ""); /* a rule omits what is false */
    } else if (value_kind(value) == VALUE_ARRAY) {
        for (const struct value *id = value_first(value); id != NULL; id = value_next(id)) {
            params_add(rule, id == value_first(value) ? "[\"" : "\"", value_text(id),
                       value_next(id) != NULL ? "\"," : "\"]");
        }
    } else {
        params_add(rule, "", value_source(value), "");
    }
}

void live_rule_take(struct live_rule *rule, const struct value *row)
{
    static const char *const members[] = {
        "debit",         "credit",          "currency", "max",
        "per",           "approvers",       "need",     "within_seconds",
        "restores",      "exempt_forced",   "tier",     "restores_unapproved",
        "counts_forced", "counts_all_tiers"};
    const struct value *created = value_member(row, "created_seq");
    int64_t seq = 0;
    name_take(&rule->id, row, "id");
    name_take(&rule->debit, row, "debit");
    name_take(&rule->credit, row, "credit");
    name_take(&rule->currency, row, "currency");
    rule->max = missing_limit(row, "max");
    rule->seq = created != NULL && value_integer(created, &seq) ? (uint64_t)seq : 0;
    rule->has_period = !text_equal(missing_text(row, "per"), text_of(period_names[PERIOD_PAYMENT]));
    rule->has_approvers = value_member(row, "approvers") != NULL;
    rule->exempt_forced = value_member(row, "exempt_forced") != NULL;
    rule->counts_forced = value_member(row, "counts_forced") != NULL;
    rule->was_updated = value_member(row, "changed_seq") != NULL &&
                        value_integer(value_member(row, "changed_seq"), &seq) &&
                        (uint64_t)seq != rule->seq;
    rule->has_tier = value_member(row, "tier") != NULL;
    name_take(&rule->tier, row, "tier");
    for (size_t i = 0; i < ARRAY_COUNT(members); i++) {
        const struct value *value = value_member(row, members[i]);
        if (value != NULL) {
            member_copy(rule, members[i], value);
        }
    }
}
