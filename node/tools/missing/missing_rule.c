/* Reads a row of rule.list, and writes the requests that lift that rule for a while. */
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

static void name_take(struct own_name *name, struct text text)
{
    if (text.size > 0 && text.size <= sizeof(name->bytes)) {
        name_set(name, text);
    }
}

static void terms_take(struct rule *terms, const struct value *row)
{
    const struct value *created = value_member(row, "created_seq");
    int64_t seq = 0;
    terms->seq = created != NULL && value_integer(created, &seq) ? (uint64_t)seq : 0;
    name_take(&terms->id, missing_text(row, "id"));
    name_take(&terms->debit, missing_text(row, "debit"));
    name_take(&terms->credit, missing_text(row, "credit"));
    terms->max = missing_limit(row, "max");
    for (uint8_t per = 0; period_names[per] != NULL; per++) {
        terms->per =
            text_equal(missing_text(row, "per"), text_of(period_names[per])) ? per : terms->per;
    }
    terms->exempt_forced = value_member(row, "exempt_forced") != NULL;
    terms->counts_forced = value_member(row, "counts_forced") != NULL;
    terms->has_tier = value_member(row, "tier") != NULL;
    name_take(&terms->tier, missing_text(row, "tier"));
    terms->each_credit = text_equal(missing_text(row, "each"), TEXT("credit"));
    for (const struct value *one = value_first(value_member(row, "except"));
         one != NULL && terms->except_count < EXCEPTIONS_MAX; one = value_next(one)) {
        name_take(&terms->except[terms->except_count++], value_text(one));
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
        "debit",         "credit",           "currency", "max",
        "per",           "approvers",        "need",     "within_seconds",
        "restores",      "exempt_forced",    "tier",     "restores_unapproved",
        "counts_forced", "counts_all_tiers", "each",     "except"};
    int64_t seq = 0;
    terms_take(&rule->terms, row);
    name_take(&rule->currency, missing_text(row, "currency"));
    rule->has_approvers = value_member(row, "approvers") != NULL;
    rule->was_updated = value_member(row, "changed_seq") != NULL &&
                        value_integer(value_member(row, "changed_seq"), &seq) &&
                        (uint64_t)seq != rule->terms.seq;
    for (size_t i = 0; i < ARRAY_COUNT(members); i++) {
        const struct value *value = value_member(row, members[i]);
        if (value != NULL) {
            member_copy(rule, members[i], value);
        }
    }
}

struct text live_rule_account(const struct live_rule *rule, const struct leg *leg)
{
    const struct text id = rule->terms.each_credit ? leg->credit.text : leg->debit.text;
    return leg->amount > 0 && text_equal(name_text(&rule->currency), leg->currency.text) &&
                   pattern_takes(rule_limited(&rule->terms), id)
               ? id
               : TEXT("");
}

bool live_rule_judges(const struct live_rule *rule, const struct payment *payment,
                      const struct leg *leg)
{
    const struct rule *terms = &rule->terms;
    const bool is_exempt = payment->kind == KIND_REFUND &&
                           (terms->each_credit || (terms->exempt_forced && payment->force));
    return !is_exempt && live_rule_account(rule, leg).size > 0 &&
           rule_takes_other(terms, terms->each_credit ? leg->debit.text : leg->credit.text);
}

uint64_t live_rule_lift(struct live_rule *rule)
{
    rule->is_lifted = true;
    (void)printf("{\"method\":\"rule.end\",\"params\":{\"id\":\"%.*s\"}}\n", rule->terms.id.size,
                 rule->terms.id.bytes);
    return 1;
}

/* A rule's id is never free again, so its successor gets the seq of the rule as a suffix. */
uint64_t live_rule_restore(const struct live_rule *live)
{
    const struct rule *rule = &live->terms;
    char suffix[24];
    char id[ACCOUNT_ID_BYTES_MAX + sizeof(suffix)];
    if (!live->is_lifted) {
        return 0;
    }
    if (live->was_ended) {
        (void)fprintf(stderr, "payledgerd: the requests end rule %.*s, as the old ledger did\n",
                      rule->id.size, rule->id.bytes);
        return 0;
    }
    const int room = ACCOUNT_ID_BYTES_MAX -
                     snprintf(suffix, sizeof(suffix), ".r%llu", (unsigned long long)rule->seq);
    (void)snprintf(id, sizeof(id), "%.*s%s", rule->id.size < room ? rule->id.size : room,
                   rule->id.bytes, suffix);
    (void)printf("{\"method\":\"rule.create\",\"params\":{\"id\":\"%s\"%s}}\n", id, live->params);
    (void)fprintf(stderr,
                  "payledgerd: rule %.*s could reject lost payments: the requests end it, and "
                  "create it again after the payments as %s%s\n",
                  rule->id.size, rule->id.bytes, id,
                  period_has_counter(rule->per) ? ", which starts counting at zero" : "");
    return 1;
}
