/* A refusal carries only the places of the rules, and its response looks up their tiers. */
#include "ledger/rules/tiers/tier.h"

#include "base/mutant.h"
#include "ledger/model/level.h"
#include "ledger/model/rule.h"

#include <stdio.h>

enum code tier_decide(struct view *view, const struct account *account, struct text tier,
                      struct decision *decision)
{
    if (tier.size == 0 || text_equal(tier, account_tier(account)) ||
        view_level(view) < LEVEL_PAYEES || view->count[TABLE_RULES] == 0 ||
        MUTANT("unknown-tier-accepted")) {
        return CODE_OK;
    }
    static_assert(IN_FORCE_MAX <= 64, "each rule has its bit");
    struct rules room; /* not zeroed: it is large */
    const struct rules *rules = state_rules(view, &room);
    uint64_t others = 0;
    for (uint32_t i = 0; i < rules->count; i++) {
        const struct rule *rule = &rules->list[i];
        if (!rule->has_tier || !rule_covers(rule, account)) {
            continue;
        }
        if (text_equal(tier, name_text(&rule->tier))) {
            return CODE_OK;
        }
        others |= UINT64_C(1) << i;
    }
    if (others == 0) {
        return CODE_OK;
    }
    decision->field = FIELD_TIER;
    decision->leg = ACCOUNT_PART_TIER;
    decision->tier_rules = others;
    return CODE_FIELD_INVALID;
}

struct text tier_list(struct view *view, uint64_t tier_rules, char room[TIER_LIST_BYTES_MAX])
{
    struct rules copy; /* not zeroed: it is large */
    const struct rules *rules = state_rules(view, &copy);
    size_t size = 0;
    for (uint32_t i = 0; i < rules->count; i++) {
        const struct text tier = name_text(&rules->list[i].tier);
        if ((tier_rules >> i & 1) == 0) {
            continue;
        }
        if (size + tier.size + sizeof(", \"\", ...") > TIER_LIST_BYTES_MAX) {
            size += (size_t)snprintf(room + size, TIER_LIST_BYTES_MAX - size, ", ...");
            break;
        }
        size += (size_t)snprintf(room + size, TIER_LIST_BYTES_MAX - size, "%s\"%.*s\"",
                                 size > 0 ? ", " : "", (int)tier.size, tier.data);
        for (uint32_t k = i + 1; k < rules->count; k++) {
            tier_rules &= ~((uint64_t)text_equal(tier, name_text(&rules->list[k].tier)) << k);
        }
    }
    return (struct text){.data = room, .size = size};
}
