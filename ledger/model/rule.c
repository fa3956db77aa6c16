/* When a window ends, what is left in it, and which rows a mandate or rule is made of. */
#include "ledger/model/rule.h"

#include "base/check.h"
#include "base/mutant.h"
#include "base/system/clock.h"

const char *const period_names[PERIOD_MAX + 2] = {
    [PERIOD_PAYMENT] = "payment", [PERIOD_DAY] = "day",   [PERIOD_MONTH] = "month",
    [PERIOD_TOTAL] = "total",     [PERIOD_WEEK] = "week", [PERIOD_YEAR] = "year",
    [PERIOD_BALANCE] = "balance"};

const char *const rule_side_names[] = {"debit", "credit", NULL};

int64_t period_resets_ns(enum period per, int64_t time_ns)
{
    static int64_t (*const next[PERIOD_MAX + 1])(int64_t time_ns) = {
        [PERIOD_DAY] = time_next_day_ns,
        [PERIOD_WEEK] = time_next_week_ns,
        [PERIOD_MONTH] = time_next_month_ns,
        [PERIOD_YEAR] = time_next_year_ns};
    if (next[per] == NULL || time_ns < 0 || time_ns > TIME_NS_MAX) {
        return INT64_MAX;
    }
    const int64_t next_ns = next[per](time_ns);
    return next_ns <= TIME_NS_MAX ? next_ns : INT64_MAX;
}

void name_set(struct own_name *name, struct text text)
{
    assert(text.size > 0 && text.size <= sizeof(name->bytes));
    name->size = (uint8_t)text.size;
    memcpy(name->bytes, text.data, text.size);
}

static bool tier_fits(const struct rule *rule, const struct account *account)
{
    return !rule->has_tier || text_equal(name_text(&rule->tier), account_tier(account));
}

bool rule_covers(const struct rule *rule, const struct account *account)
{
    return account->currency == rule->currency &&
           pattern_takes(rule_limited(rule), (struct text){account->id, account->id_size}) &&
           !(rule->per == PERIOD_BALANCE && account->debit_normal);
}

bool rule_counts(const struct rule *rule, const struct account *account)
{
    return rule_covers(rule, account) &&
           (tier_fits(rule, account) ||
            (rule->counts_all_tiers && !MUTANT("other-tiers-not-counted")));
}

bool rule_applies(const struct rule *rule, const struct account *account)
{
    return rule_counts(rule, account) && tier_fits(rule, account);
}

bool rule_takes_other(const struct rule *rule, struct text id)
{
    bool takes = pattern_takes(name_text(rule->each_credit ? &rule->debit : &rule->credit), id);
    for (uint32_t i = 0; takes && i < rule->except_count && !MUTANT("except-ignored"); i++) {
        takes = !pattern_takes(name_text(&rule->except[i]), id);
    }
    return takes;
}

u128 rule_room(const struct rule *rule, const struct account *account, i128 change)
{
    const u128 incoming = MUTANT("balance-ignores-holds") ? 0 : account->credits_held;
    const i128 sum = account_posted(account) + change + (i128)incoming;
    return sum < (i128)rule->max ? (u128)((i128)rule->max - sum) : 0;
}

bool payee_fits(struct text pattern, struct text id, bool debit_normal)
{
    return text_equal(pattern, TEXT("*")) ? !debit_normal || MUTANT("bank-unnamed")
                                          : pattern_takes(pattern, id);
}

bool rule_touches(const struct rule *rule, struct text pattern)
{
    return pattern_within(pattern, rule_limited(rule)) ||
           pattern_within(rule_limited(rule), pattern);
}

bool rule_concerns(const struct rule *rule, const struct user *user)
{
    if (user->role >= ROLE_OPERATE) {
        return true;
    }
    if (rule->holder != 0) {
        return rule->holder == user->number || (rule->lent && rule->giver == user->number) ||
               user_has_pattern(user, name_text(&rule->debit));
    }
    bool concerns = false;
    for (uint32_t i = 0; i < user->patterns_count; i++) {
        concerns = concerns || rule_touches(rule, user_pattern(user, i));
    }
    for (uint32_t i = 0; i < rule->approvers_count; i++) {
        concerns = concerns || rule->approvers[i] == user->number;
    }
    return concerns;
}

u128 counter_left(const struct counter *counter, const struct rule *rule, int64_t time_ns)
{
    const u128 used = time_ns < counter->resets_ns ? counter->used : 0;
    assert(rule->has_max);
    return used < rule->max ? rule->max - used : 0;
}

struct text counter_key(uint8_t key[COUNTER_KEY_BYTES], uint64_t rule_seq, uint64_t account)
{
    put_u64(key, rule_seq);
    put_u64(key + 8, account);
    return (struct text){.data = (const char *)key, .size = COUNTER_KEY_BYTES};
}

bool state_rule_of(struct view *view, enum table table, uint64_t seq, struct rule *rule)
{
    if (!view_get(view, table, key_of_number(&seq), rule)) {
        view_fail(view, STATUS_CORRUPT);
        return false;
    }
    return true;
}

bool state_rule(struct view *view, uint64_t seq, struct rule *rule)
{
    if (view->count[TABLE_RULES] != 0) {
        if (view_get(view, TABLE_RULES, key_of_number(&seq), rule)) {
            return true;
        }
        view->rows_read--; /* the store remembers that a mandate is no rule */
    }
    return state_rule_of(view, TABLE_MANDATES, seq, rule);
}

bool state_rule_named(struct view *view, struct text id, struct rule *rule)
{
    uint64_t seq = 0;
    return view_get(view, TABLE_GIVEN_IDS, id, &seq) && state_rule(view, seq, rule);
}

bool state_in_force(struct view *view, uint64_t holder, struct in_force *in_force)
{
    if (view_get(view, TABLE_IN_FORCE, key_of_number(&holder), in_force)) {
        return true;
    }
    *in_force = (struct in_force){0};
    return false;
}

static void rules_order(struct rules *rules)
{
    uint32_t next = 0;
    rules->counts_credits = false;
    for (uint32_t i = 0; i < rules->count; i++) {
        if (!rules->list[i].each_credit) {
            rules->order[next++] = (uint8_t)i;
        }
    }
    for (uint32_t i = 0; i < rules->count; i++) {
        if (rules->list[i].each_credit) {
            rules->order[next++] = (uint8_t)i;
            rules->counts_credits |= period_has_counter(rules->list[i].per);
        }
    }
}

const struct rules *state_rules(struct view *view, struct rules *room)
{
    struct rules *copy = view->functions->rules_copy(view);
    if (copy != NULL && copy->known) {
        return copy;
    }
    struct rules *rules = copy != NULL ? copy : room;
    const uint64_t rows_read = view->rows_read;
    struct in_force in_force;
    (void)state_in_force(view, 0, &in_force);
    uint32_t count = 0;
    while (count < in_force.count &&
           state_rule_of(view, TABLE_RULES, in_force.seqs[count], &rules->list[count])) {
        count++;
    }
    rules->count = count;
    rules_order(rules);
    rules->known = view->error == STATUS_OK;
    view->rows_read = rows_read;
    return rules;
}

void state_counter(struct view *view, uint64_t rule_seq, uint64_t account, struct counter *counter)
{
    uint8_t key[COUNTER_KEY_BYTES];
    if (!view_get(view, TABLE_COUNTERS, counter_key(key, rule_seq, account), counter)) {
        *counter = (struct counter){.rule_seq = rule_seq, .account = account};
    }
}
