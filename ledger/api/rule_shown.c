/* The form of a mandate or rule between the ledger and the gateway (docs/internals/formats.md). */
#include "ledger/api/rule_shown.h"

#include "ledger/model/codec.h"
#include "ledger/model/rule_row.h"

enum { SHOWN_LIVE = 1, SHOWN_OF_ACCOUNT = 2, SHOWN_FLAGS_ALL = 3 };

void rule_shown_write(struct buffer *out, const struct rule_shown *shown)
{
    uint8_t row[ROW_BYTES_MAX];
    const struct rule *rule = &shown->rule;
    write_varint(out, rule->seq);
    write_text(out, (struct text){.data = (const char *)row, .size = rule_row_write(rule, row)});
    write_text(out, shown->holder);
    write_text(out, shown->giver);
    write_text(out, shown->currency);
    for (uint32_t i = 0; i < rule->approvers_count; i++) {
        write_text(out, shown->approvers[i]);
    }
    write_u8(out, (uint8_t)((shown->live ? SHOWN_LIVE : 0) |
                            (shown->of_account ? SHOWN_OF_ACCOUNT : 0)));
    write_varint128(out, shown->available);
    write_time(out, shown->resets_ns);
}

enum status rule_shown_read(struct reader *reader, struct rule_shown *shown)
{
    const uint64_t seq = read_varint(reader);
    const struct text row = read_text(reader, ROW_BYTES_MAX);
    if (reader->failed || rule_row_read(key_of_number(&seq), row, &shown->rule) != STATUS_OK) {
        return STATUS_INVALID;
    }
    shown->holder = read_text(reader, ACCOUNT_ID_BYTES_MAX);
    shown->giver = read_text(reader, ACCOUNT_ID_BYTES_MAX);
    shown->currency = read_text(reader, CURRENCY_CODE_BYTES_MAX);
    for (uint32_t i = 0; i < shown->rule.approvers_count; i++) {
        shown->approvers[i] = read_text(reader, ACCOUNT_ID_BYTES_MAX);
    }
    const uint8_t flags = read_u8(reader);
    shown->live = (flags & SHOWN_LIVE) != 0;
    shown->of_account = (flags & SHOWN_OF_ACCOUNT) != 0;
    shown->available = read_varint128(reader);
    shown->resets_ns = read_time(reader);
    return reader->failed || flags > SHOWN_FLAGS_ALL ||
                   (shown->available > shown->rule.max && shown->rule.per != PERIOD_BALANCE)
               ? STATUS_INVALID
               : STATUS_OK;
}
