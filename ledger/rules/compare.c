/*
 * What counts as the same command, for a client that asks again: walks the fields of the command,
 * and judges legs by their accounts as they were recorded.
 */
#include "ledger/rules/compare.h"

#include "base/check.h"
#include "base/mutant.h"
#include "base/text/json_same.h"
#include "ledger/model/commands.h"
#include "ledger/rules/condition.h"
#include "ledger/rules/resolve.h"
#include "ledger/rules/sight.h"

static bool same_currency(struct view *view, const struct field_spec *field,
                          const struct leg *request, const struct leg *seen)
{
    const bool request_given = field_given(field, request);
    const bool seen_given = field_given(field, seen);
    if (request_given == seen_given) {
        return !request_given || field_same(field, request, seen);
    }
    /* By the accounts as they were recorded: what is opened later changes no answer. */
    const uint64_t given = request_given ? request->currency.number : seen->currency.number;
    const uint64_t own = resolve_own_currency(view, seen);
    return own == 0 || given == own;
}

static enum field compare_leg(struct view *view, const struct leg *request, const struct leg *seen)
{
    for (uint32_t i = 0; i < LEG_FIELDS; i++) {
        const struct field_spec *field = &leg_fields[i];
        if (field->type == TYPE_CURRENCY ? !same_currency(view, field, request, seen)
                                         : !field_same(field, request, seen)) {
            return (enum field)field->number;
        }
    }
    return FIELD_NONE;
}

/* What follows another payment names its amounts alone, or none. */
static struct difference compare_amounts(const struct payment *request, const struct payment *seen)
{
    if (request->has_amounts != seen->has_amounts ||
        (request->has_amounts && request->legs_count != seen->legs_count)) {
        return (struct difference){.field = FIELD_AMOUNTS};
    }
    for (uint32_t leg = 0; request->has_amounts && leg < request->legs_count; leg++) {
        if (request->legs[leg].amount != seen->legs[leg].amount) {
            return (struct difference){.field = FIELD_AMOUNTS, .leg = leg};
        }
    }
    return (struct difference){.field = FIELD_NONE};
}

static struct difference compare_legs(struct view *view, const struct payment *request,
                                      const struct payment *seen)
{
    if (payment_follows(request) || payment_follows(seen)) {
        return payment_follows(request) && payment_follows(seen)
                   ? compare_amounts(request, seen)
                   : (struct difference){
                         .field = payment_kind_field(payment_follows(request) ? request : seen)};
    }
    if (request->legs_count != seen->legs_count) {
        return (struct difference){.field = FIELD_LEGS};
    }
    for (uint32_t leg = 0; leg < request->legs_count; leg++) {
        const enum field field = compare_leg(view, &request->legs[leg], &seen->legs[leg]);
        if (field != FIELD_NONE) {
            return (struct difference){.field = field, .leg = leg};
        }
    }
    return (struct difference){.field = FIELD_NONE};
}

/* Metadata that is not given is {}. */
static struct text metadata_of(const struct field_spec *field, const struct command *command)
{
    const struct text *metadata = field_value(field, &command->payment);
    return field_given(field, &command->payment) ? *metadata : TEXT("{}");
}

static bool same_value(const struct field_spec *field, const struct command *request,
                       const struct command *seen)
{
    if (field->type == TYPE_METADATA) {
        return json_same(metadata_of(field, request), metadata_of(field, seen));
    }
    const bool given = field->required || field_given(field, &request->payment);
    return given == (field->required || field_given(field, &seen->payment)) &&
           (!given || field_same(field, &request->payment, &seen->payment));
}

static bool same_conditions(const struct payment *request, const struct payment *seen)
{
    bool same = request->has_conditions == seen->has_conditions &&
                (!seen->has_conditions || request->conditions_count == seen->conditions_count);
    for (uint32_t i = 0; same && seen->has_conditions && i < seen->conditions_count; i++) {
        const struct condition *a = &request->conditions[i];
        const struct condition *b = &seen->conditions[i];
        same = a->side == b->side && a->has_min == b->has_min && a->min == b->min &&
               a->has_max == b->has_max && a->max == b->max && a->has_entries == b->has_entries &&
               a->entries == b->entries;
    }
    return same;
}

/*
 * A match would confirm a guess at a hidden condition, and with it a bound on a hidden balance. The
 * payment's own sender can always retry, also after losing access to the account.
 */
static bool guesses_conditions(struct view *view, const struct command *request,
                               const struct command *seen)
{
    struct user room;
    struct decision ignored;
    return request->payment.has_conditions && request->sender.user != seen->sender.user &&
           !conditions_seen(view, sight_viewer_find(view, request->sender.user, &room),
                            &request->payment, &ignored);
}

/* The row of hold_seconds describes a hold; a raise has the field too. */
static bool same_extension(const struct payment *request, const struct payment *seen)
{
    return request->extends == seen->extends &&
           (!seen->extends || request->hold_seconds == seen->hold_seconds);
}

void compare_unpin(const struct payment *request, struct payment *seen)
{
    if (payment_posts(seen)) {
        const uint32_t pinned = pinned_flags(seen->valid_until_ns);
        if ((pinned & PINNED_TIME) != 0 && !request->has_effective_at) {
            seen->has_effective_at = false;
        }
        if ((pinned & PINNED_AMOUNTS) != 0 && !request->has_amounts) {
            seen->has_amounts = false;
        }
    } else if (request->kind == seen->kind && (request->kind == KIND_HOLD || request->extends)) {
        seen->hold_seconds = request->hold_seconds;
    }
}

static bool states_default(const struct command *command, const struct field_spec *field)
{
    const struct rule_create *rule = &command->rule_create;
    if (field->required || !field_given(field, &command->payment)) {
        return false;
    }
    if (command->kind == COMMAND_USER_CREATE) {
        return field->number == FIELD_ROLE && command->user_create.role == ROLE_DEFAULT;
    }
    return (field->number == FIELD_CREDIT && text_equal(rule->credit, TEXT("*"))) ||
           (field->number == FIELD_NEED && rule->need == 1) ||
           (field->number == FIELD_WITHIN_SECONDS &&
            rule->within_seconds == APPROVAL_SECONDS_DEFAULT);
}

bool compare_defaults_omit(struct view *view, struct command *request)
{
    const struct command_row *row = command_row(request->kind);
    struct seen seen;
    if ((request->kind != COMMAND_USER_CREATE && request->kind != COMMAND_MANDATE_CREATE &&
         request->kind != COMMAND_RULE_CREATE) ||
        !row->seen(view, request, &seen)) {
        return false;
    }
    bool changed = false;
    for (const struct field_spec *field = row->fields; field < row->fields + row->fields_count;
         field++) {
        if (states_default(request, field) && !field_given(field, &seen.command.payment)) {
            field_give(field, command_body(request), false);
            changed = true;
        }
    }
    return changed;
}

struct difference compare_command(struct view *view, const struct command *request,
                                  const struct command *seen)
{
    const struct command_row *row = command_row(request->kind);
    assert(request->kind == seen->kind);
    if (MUTANT("mismatch-ignored") && request->kind == COMMAND_PAYMENT) {
        return (struct difference){.field = FIELD_NONE};
    }
    for (uint32_t i = 0; i < row->fields_count; i++) {
        const struct field_spec *field = &row->fields[i];
        if (field->type == TYPE_LEGS) {
            const struct difference difference =
                compare_legs(view, &request->payment, &seen->payment);
            if (difference.field != FIELD_NONE) {
                return difference;
            }
        } else if (field->type == TYPE_CONDITIONS) {
            if (!same_conditions(&request->payment, &seen->payment) ||
                guesses_conditions(view, request, seen)) {
                return (struct difference){.field = FIELD_CONDITIONS};
            }
        } else if (!field->shorthand && !field->retry_free && !same_value(field, request, seen)) {
            return (struct difference){.field = (enum field)field->number};
        }
    }
    if (request->kind == COMMAND_PAYMENT && !same_extension(&request->payment, &seen->payment)) {
        return (struct difference){.field = FIELD_HOLD_SECONDS};
    }
    return (struct difference){.field = FIELD_NONE};
}
