/* Notes are sent after the requests, when the rules that those lift are back. */
#include "node/tools/missing/missing_tier.h"

#include <stdio.h>

/* Starts the line of a request, and returns the stream for the rest of it. */
static FILE *line_begin(const struct tier_pass *pass, const char *what)
{
    if (!pass->is_note) {
        return stdout;
    }
    (void)fprintf(stderr,
                  "payledgerd: seq %llu: this request %s. If that update still applies, send it "
                  "after the payments: ",
                  (unsigned long long)pass->seq, what);
    return stderr;
}

static bool is_in_force(const struct live_rule *rule, bool is_note)
{
    return !rule->is_lifted || (is_note && !rule->was_ended);
}

uint64_t tier_pass_begin(struct tier_pass *pass, struct live_rule *rules, uint32_t rules_count,
                         const struct decision *decision, const struct command *command,
                         struct text currency)
{
    const bool is_note = command->kind == COMMAND_ACCOUNT_UPDATE;
    const struct text id = command_text(command, FIELD_ID);
    const struct text tier = command_text(command, FIELD_TIER);
    struct live_rule *obstacle = NULL;
    uint32_t in_force = 0;
    for (struct live_rule *rule = rules; rule < rules + rules_count && tier.size > 0; rule++) {
        in_force += is_in_force(rule, is_note) ? 1 : 0;
        if (!rule->terms.has_tier || !text_equal(name_text(&rule->currency), currency) ||
            !pattern_takes(rule_limited(&rule->terms), id)) {
            continue;
        }
        /* A balance rule names no tier for a debit-normal account. */
        const bool is_sure =
            rule->terms.per != PERIOD_BALANCE || is_note || !command->account_open.debit_normal;
        if (is_in_force(rule, is_note) && is_sure &&
            text_equal(name_text(&rule->terms.tier), tier)) {
            return 0;
        }
        obstacle = is_in_force(rule, is_note) ? rule : obstacle;
    }
    if (obstacle == NULL) {
        return 0;
    }
    const uint64_t lifted = in_force == IN_FORCE_MAX && !is_note ? live_rule_lift(obstacle) : 0;
    char max[U128_TEXT_BYTES];
    (void)u128_format(AMOUNT_LIMIT - 1, max);
    *pass = (struct tier_pass){.seq = decision->seq, .is_note = is_note};
    (void)snprintf(pass->id, sizeof(pass->id), "missing.%llu.%lld",
                   (unsigned long long)decision->seq, (long long)decision->time_ns);
    (void)fprintf(line_begin(pass, "creates a rule for the tier of the next update"),
                  "{\"method\":\"rule.create\",\"params\":{\"id\":\"%s\",\"debit\":\"%.*s\","
                  "\"currency\":\"%.*s\",\"max\":\"%s\",\"per\":\"payment\",\"tier\":\"%.*s\"}}\n",
                  pass->id, (int)id.size, id.data, (int)currency.size, currency.data, max,
                  (int)tier.size, tier.data);
    if (!is_note) {
        (void)fprintf(stderr,
                      "payledgerd: no rule names the tier %.*s of account %.*s: the requests open "
                      "it with that tier, under a rule that they end at once\n",
                      (int)tier.size, tier.data, (int)id.size, id.data);
    }
    return is_note ? 0 : lifted + 1;
}

uint64_t tier_pass_end(struct tier_pass *pass)
{
    if (pass->seq == 0) {
        return 0;
    }
    (void)fprintf(line_begin(pass, "ends the rule for the tier of the last update"),
                  "{\"method\":\"rule.end\",\"params\":{\"id\":\"%s\"}}\n", pass->id);
    pass->seq = 0;
    return pass->is_note ? 0 : 1;
}
