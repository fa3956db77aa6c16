/* The forms of a payment's wait for approval: in records (docs/internals/formats.md), and in
 * answers. */
#include "ledger/model/wait.h"

#include "base/check.h"
#include "ledger/model/codec.h"

#include <string.h>

void wait_part_write(struct buffer *out, const struct wait *wait)
{
    assert(payment_waited(wait->status));
    assert(wait->count >= 1 && wait->count <= IN_FORCE_MAX);
    write_u8(out, (uint8_t)wait->status);
    write_u8(out, (uint8_t)wait->count);
    write_varint(out, wait->first_seq);
    write_varint(out, wait->sender);
    write_time(out, wait->ends_ns);
    for (uint32_t i = 0; i < wait->count; i++) {
        write_varint(out, wait->rules[i].seq);
        write_varint(out, wait->rules[i].approved);
        write_varint(out, wait->rules[i].barred);
    }
}

static bool approvers_read(struct reader *reader, uint16_t *bits)
{
    uint64_t wide = 0;
    const bool valid = read_number(reader, (1U << APPROVERS_MAX) - 1, &wide);
    *bits = (uint16_t)wide;
    return valid;
}

bool wait_part_read(struct reader *reader, uint64_t seq, struct wait *wait)
{
    const uint8_t status = read_u8(reader);
    wait->count = read_u8(reader);
    if (!payment_waited((enum payment_status)status) || wait->count < 1 ||
        wait->count > IN_FORCE_MAX || !read_number(reader, seq, &wait->first_seq) ||
        !read_number(reader, USER_LOCAL + NODE_ID_MAX, &wait->sender)) {
        return false;
    }
    wait->status = (enum payment_status)status;
    wait->ends_ns = read_time(reader);
    for (uint32_t i = 0; i < wait->count; i++) {
        struct wait_rule *rule = &wait->rules[i];
        if (!read_number(reader, wait->first_seq, &rule->seq) || rule->seq == 0 ||
            !approvers_read(reader, &rule->approved) || !approvers_read(reader, &rule->barred)) {
            return false;
        }
    }
    return wait->ends_ns > 0;
}

void wait_shown_write(struct buffer *out, const struct wait_shown *view)
{
    assert(view->count <= IN_FORCE_MAX);
    write_time(out, view->ends_ns);
    write_u8(out, (uint8_t)view->count);
    write_varint(out, view->first_seq);
    for (uint32_t i = 0; i < view->count; i++) {
        const struct approvals_shown *rule = &view->rules[i];
        write_u8(out, rule->need);
        write_u8(out, rule->by_count);
        write_text(out, text_of(rule->rule));
        for (uint32_t k = 0; k < rule->by_count; k++) {
            write_text(out, rule->by[k]);
        }
    }
}

static bool approvals_read(struct reader *reader, struct approvals_shown *rule)
{
    struct text id;
    rule->need = read_u8(reader);
    rule->by_count = read_u8(reader);
    if (rule->by_count > APPROVERS_MAX || !read_account_id(reader, &id)) {
        return false;
    }
    memcpy(rule->rule, id.data, id.size);
    rule->rule[id.size] = '\0';
    for (uint32_t i = 0; i < rule->by_count; i++) {
        if (!read_account_id(reader, &rule->by[i])) {
            return false;
        }
    }
    return true;
}

bool wait_shown_read(struct reader *reader, struct wait_shown *view)
{
    view->ends_ns = read_time(reader);
    view->count = read_u8(reader);
    bool valid = view->count <= IN_FORCE_MAX && read_number(reader, SEQ_MAX, &view->first_seq);
    for (uint32_t i = 0; valid && i < view->count; i++) {
        valid = approvals_read(reader, &view->rules[i]);
    }
    return valid;
}
