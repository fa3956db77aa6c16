/* mandate.update and rule.update. They change no counter, so a count may then exceed `max`. */
#include "base/mutant.h"
#include "base/system/clock.h"
#include "ledger/model/commands.h"
#include "ledger/model/rule.h"
#include "ledger/rules/rights.h"

/* Only its grantor, who could also end it and grant another. */
bool mandate_update_allowed(struct view *view, const struct command *command,
                            const struct user *user)
{
    struct rule mandate;
    if (!rights_rule_find(view, command, command->rule_update.id, &mandate)) {
        return true; /* the user is told that there is none */
    }
    return ((mandate.lent && mandate.giver == user->number) || MUTANT("owner-updates-mandate")) &&
           ((user_has_name(user, name_text(&mandate.id)) &&
             user_has_pattern(user, name_text(&mandate.debit))) ||
            MUTANT("former-grantor-updates"));
}

/* Each command has only the flags of its own fields set. */
static bool gives_until(const struct command *command)
{
    return command->kind == COMMAND_MANDATE_UPDATE && command->rule_update.has_until;
}

static bool gives_counts_forced(const struct command *command)
{
    return command->kind == COMMAND_RULE_UPDATE && command->rule_update.has_counts_forced;
}

static bool gives_nothing(const struct command *command)
{
    return !command->rule_update.has_max && !gives_until(command) && !gives_counts_forced(command);
}

bool rule_update_seen(struct view *view, const struct command *command, struct seen *seen)
{
    struct rule rule;
    struct rule_update *stands = &seen->command.rule_update;
    if (gives_nothing(command) ||
        !rights_rule_find(view, command, command->rule_update.id, &rule)) {
        return false;
    }
    *stands = command->rule_update;
    stands->has_max = stands->has_max && rule.has_max;
    stands->max = rule.max;
    stands->until_ns = rule.until_ns;
    stands->counts_forced = rule.counts_forced;
    seen->code = CODE_OK;
    seen->number = 0;
    return true;
}

static enum code refuse(struct decision *decision, enum code code, enum field field)
{
    decision->field = field;
    return code;
}

enum code rule_update_decide(struct view *view, const struct command *command,
                             struct decision *decision, struct plan *plan)
{
    (void)plan;
    const struct rule_update *update = &command->rule_update;
    struct rule rule;
    if (gives_nothing(command)) {
        return refuse(decision, CODE_MISSING_FIELD, FIELD_MAX);
    }
    if (!rights_rule_find(view, command, update->id, &rule) ||
        (!rule_is_live(&rule, decision->time_ns) && !MUTANT("update-revives"))) {
        return refuse(decision, CODE_NOT_FOUND, FIELD_ID);
    }
    if (update->has_max && !rule.has_max) {
        return refuse(decision, CODE_FIELD_INVALID, FIELD_MAX);
    }
    if (gives_until(command) && (update->until_ns < 0 || update->until_ns > TIME_NS_MAX)) {
        return refuse(decision, CODE_TIMESTAMP_INVALID, FIELD_UNTIL);
    }
    return update->has_if_seq && rule_changed_seq(&rule) > update->if_seq &&
                   !MUTANT("update-ignores-if-seq")
               ? refuse(decision, CODE_CHANGED_MEANWHILE, FIELD_IF_SEQ)
               : CODE_OK;
}

void rule_update_effect(struct view *view, const struct command *command, struct decision *decision,
                        struct plan *plan)
{
    (void)plan;
    const struct rule_update *update = &command->rule_update;
    struct rule rule;
    if (!state_rule_named(view, update->id, &rule)) {
        view_fail(view, STATUS_CORRUPT); /* it was there when this was decided */
        return;
    }
    rule.max = update->has_max ? update->max : rule.max;
    rule.until_ns = gives_until(command) ? update->until_ns : rule.until_ns;
    rule.counts_forced = gives_counts_forced(command) ? update->counts_forced : rule.counts_forced;
    rule.updated_seq = decision->seq;
    view_put(view, rule_table(&rule), key_of_number(&rule.seq), &rule);
}
