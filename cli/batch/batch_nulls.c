/*
 * The protocol reads null as an absent field, and an absent field can move more money. In a file,
 * null or an empty cell is more likely a value that went missing.
 */
#include "cli/batch/batch_parse.h"

#include "base/check.h"
#include "cli/console/console.h"

#include <string.h>

/* The fields whose absence changes a payment, but that files commonly leave empty. */
static const struct {
    const char *field;
    const char *effect;
} gaps[] = {{"hold_seconds", "it makes or extends no hold"},
            {"amount", "the hold is only extended"},
            {"keep", "the rest of the hold is released"},
            {"up_to", "the amount is not limited to the balance"},
            {"use_expiring", "no expiring credit is spent"},
            {"conditions", "no condition is tested"},
            {"min", "it is not tested"},
            {"max", "it is not tested"},
            {"entries", "it is not tested"},
            {"valid_until", "the payment has no deadline"},
            {"effective_at", "the payment is dated when it posts"}};

static_assert(ARRAY_COUNT(gaps) == BATCH_GAPS, "each has a line in batch_file");

void batch_gap_keep(struct batch_parser *parser, const char *field)
{
    for (size_t i = 0; i < ARRAY_COUNT(gaps); i++) {
        if (strcmp(gaps[i].field, field) == 0 && parser->file->gap_lines[i] == 0) {
            parser->file->gap_lines[i] = parser->line;
        }
    }
}

void batch_gaps_print(const struct batch_file *file, FILE *out)
{
    for (size_t i = 0; i < ARRAY_COUNT(gaps); i++) {
        if (file->gap_lines[i] != 0) {
            (void)fprintf(out, "warning: line %llu is the first with an empty %s, so %s\n",
                          (unsigned long long)file->gap_lines[i], gaps[i].field, gaps[i].effect);
        }
    }
}

static bool is_null(const struct value *object, const char *name)
{
    const struct value *value = member(object, name);
    return value != NULL && value_kind(value) == VALUE_NULL;
}

static bool has(const struct value *object, const char *name)
{
    return member(object, name) != NULL && !is_null(object, name);
}

static void null_keep(struct batch_parser *parser, const struct value *object, const char *name)
{
    if (is_null(object, name)) {
        batch_gap_keep(parser, name);
    }
}

static bool follows(const struct value *root)
{
    return has(root, "refund") || has(root, "capture") || has(root, "raise") ||
           has(root, "release") || has(root, "lower");
}

static bool lacks_amount(const struct value *root)
{
    return (is_null(root, "amount") || is_null(root, "amounts")) && !has(root, "amount") &&
           !has(root, "amounts");
}

const char *batch_null_danger(const struct value *root)
{
    if (lacks_amount(root) && has(root, "refund")) {
        return is_null(root, "amount") ? "amount is null, which refunds everything"
                                       : "amounts is null, which refunds everything";
    }
    if (lacks_amount(root) && has(root, "capture")) {
        return is_null(root, "amount") ? "amount is null, which captures everything"
                                       : "amounts is null, which captures everything";
    }
    if (follows(root)) {
        return NULL;
    }
    bool sweeps = member_boolean(root, "up_to");
    for (const struct value *leg = value_first(member(root, "legs")); leg != NULL;
         leg = value_next(leg)) {
        sweeps = sweeps || member_boolean(leg, "up_to");
    }
    if (sweeps && is_null(root, "total")) {
        return "total is null, which lets each leg take up to its amount";
    }
    return NULL;
}

static void follower_keep(struct batch_parser *parser, const struct value *root)
{
    if (has(root, "capture") && (has(root, "amount") || has(root, "amounts"))) {
        null_keep(parser, root, "keep");
    } else if (has(root, "raise") && lacks_amount(root)) {
        batch_gap_keep(parser, "amount");
    } else if (has(root, "raise")) {
        null_keep(parser, root, "hold_seconds");
    }
}

enum status batch_nulls_check(struct batch_parser *parser, const struct value *root)
{
    const char *danger = batch_null_danger(root);
    if (danger != NULL) {
        return batch_fail(parser, "%s: give a value, or remove the field if that is meant", danger);
    }
    null_keep(parser, root, "valid_until");
    null_keep(parser, root, "effective_at");
    if (follows(root)) {
        follower_keep(parser, root);
        return STATUS_OK;
    }
    null_keep(parser, root, "up_to");
    for (const struct value *leg = value_first(member(root, "legs")); leg != NULL;
         leg = value_next(leg)) {
        null_keep(parser, leg, "up_to");
    }
    null_keep(parser, root, "hold_seconds");
    null_keep(parser, root, "use_expiring");
    null_keep(parser, root, "conditions");
    for (const struct value *test = value_first(member(root, "conditions")); test != NULL;
         test = value_next(test)) {
        null_keep(parser, test, "min");
        null_keep(parser, test, "max");
        null_keep(parser, test, "entries");
    }
    return STATUS_OK;
}
