/*
 * An idempotent replay and an unrecorded refusal change no digest, so equal digests do not confirm
 * them. For confirm_results the leader logs such a request as a check. Every node then decides the
 * request on the same state and compares its verdict with the leader's.
 */
#include "ledger/engine/internal.h"

#include "base/crypto/crc32c.h"
#include "ledger/model/level.h"

uint32_t check_verdict(struct view *view, const struct item *items, uint32_t count)
{
    uint32_t verdict = 0;
    for (const struct item *item = items; item < items + count; item++) {
        struct followed followed = {0};
        if (item->kind == COMMAND_PAYMENT && item->replay != 0) {
            state_followed(view, item->replay, 0, &followed);
        }
        struct account account = {0};
        if (command_row(item->kind)->shown == SHOWN_ACCOUNT && item->disposition == ITEM_REPLAY) {
            (void)state_account(view, item->replay, &account);
        }
        uint8_t bytes[26] = {(uint8_t)item->disposition, (uint8_t)item->code};
        put_u64(bytes + 2, item->replay);
        put_u64(bytes + 10, followed.newest_seq + account.entries_count);
        put_u64(bytes + 18, account.changed_seq + account.metadata_seq + account.tier_seq);
        verdict = crc32c(verdict, bytes, sizeof(bytes));
    }
    return verdict;
}

/* Checks do not compare metadata, which a node may have erased, so they cannot confirm these. */
static bool rests_on_metadata(const struct item *items, uint32_t count)
{
    bool found = false;
    for (const struct item *item = items; item < items + count && !found; item++) {
        found = item->field == FIELD_METADATA ||
                (item->code == CODE_CHANGED_MEANWHILE && item->leg == ACCOUNT_PART_METADATA);
    }
    return found;
}

bool check_append(struct ledger *ledger, struct pending *pending, uint32_t first,
                  enum request_mode mode, struct text commands)
{
    struct view *view = &ledger->overlay.view;
    struct buffer *bytes = &pending->entry.bytes;
    if (!ledger->logs_checks || view_level(view) < LEVEL_LEADER_CHECKED ||
        pending->items[first].code == CODE_OVERLOADED ||
        rests_on_metadata(&pending->items[first], pending->items_count - first)) {
        return true;
    }
    if (commands.size + ENTRY_CHECK_BYTES_MAX > ENTRY_BYTES_MAX - bytes->size) {
        return false;
    }
    const uint32_t count = pending->items_count - first;
    buffer_clear(&ledger->scratch);
    request_write_head(&ledger->scratch, mode, count);
    write_bytes(&ledger->scratch, commands.data, commands.size);
    const struct entry_item check = {.kind = ENTRY_ITEM_CHECK,
                                     .verdict = check_verdict(view, &pending->items[first], count),
                                     .request = text_in(&ledger->scratch)};
    entry_item_write(bytes, &check);
    if (ledger->scratch.failed) {
        view_fail(view, STATUS_NO_MEMORY);
    }
    return true;
}
