/* Mandates and rules as JSON. */
#include "gateway/render/render_parts.h"

static void mandate_rest_write(struct json_writer *writer, const struct rule_shown *shown)
{
    if (shown->rule.lent) {
        json_field_text(writer, "giver", shown->giver);
    }
    end_time_write(writer, "until", shown->rule.until_ns);
    json_key(writer, "available");
    if (shown->rule.has_max || !shown->live) {
        json_u128(writer, shown->available);
    } else {
        json_null(writer);
    }
    end_time_write(writer, "resets_at", shown->resets_ns);
}

static void approvers_write(struct json_writer *writer, const struct rule_shown *shown)
{
    json_key(writer, "approvers");
    json_array_open(writer);
    for (uint32_t i = 0; i < shown->rule.approvers_count; i++) {
        json_text(writer, shown->approvers[i]);
    }
    json_array_close(writer);
    json_field_unsigned(writer, "need", shown->rule.need);
    json_field_unsigned(writer, "within_seconds", shown->rule.within_seconds);
}

void rule_write(struct json_writer *writer, const struct rule_shown *shown)
{
    const struct rule *rule = &shown->rule;
    json_field_text(writer, "id", name_text(&rule->id));
    if (rule->holder != 0) {
        json_field_text(writer, "holder", shown->holder);
    }
    json_field_text(writer, "debit", name_text(&rule->debit));
    json_field_text(writer, "credit", name_text(&rule->credit));
    if (rule->currency != 0) {
        json_field_text(writer, "currency", shown->currency);
    }
    if (rule->has_max) {
        json_field_u128(writer, "max", rule->max);
        json_field_string(writer, "per", period_names[rule->per]);
    }
    if (rule->holder != 0) {
        mandate_rest_write(writer, shown);
    } else if (rule->approvers_count > 0) {
        approvers_write(writer, shown);
    }
    json_field_boolean(writer, "ended", !shown->live);
    json_field_unsigned(writer, "created_seq", rule->seq);
}

bool rule_item_write(struct json_writer *writer, struct reader *reader, uint64_t *cursor)
{
    struct rule_shown shown;
    if (rule_shown_read(reader, &shown) != STATUS_OK) {
        return false;
    }
    json_object_open(writer);
    rule_write(writer, &shown);
    json_object_close(writer);
    *cursor = shown.rule.seq;
    return true;
}

void limited_write(struct json_writer *writer, const struct outcome *outcome)
{
    json_field_text(writer, outcome->limit.is_mandate ? "mandate" : "rule", outcome->subject);
    if (outcome->code == CODE_LIMIT_EXCEEDED && outcome->needed != 0) {
        json_field_text(writer, "currency", outcome->currency);
        json_field_i128(writer, "available", outcome->available);
        json_field_u128(writer, "needed", outcome->needed);
    }
    if (outcome->code == CODE_LIMIT_EXCEEDED) {
        end_time_write(writer, "resets_at", period_resets_ns(outcome->limit.per, outcome->time_ns));
    }
}
