/*
 * Executes the log entries of the first release. An entry holds each command with the code that the
 * leader expected, but not the details of a refusal or the balances. The old rules compute those on
 * an overlay, and the resulting record is replayed.
 */
#include "node/legacy/legacy_internal.h"

#include "base/check.h"
#include "ledger/archive/replay.h"
#include "ledger/storage/overlay.h"

/* The header. The bytes that are not named here hold the entry's id and an old digest. */
enum {
    OLD_ENTRY_VERSION = 1,
    AT_COUNT = 4,
    AT_TERM = 8,
    AT_FIRST_SEQ = 16,
    AT_TIME = 24,
    AT_ITEMS_BYTES = 88,
    OLD_HEADER_BYTES = 96
};

/* An item begins with the expected code of a command, or with the head of an atomic batch. */
enum { OLD_GROUP = 128, OLD_GROUP_ABORTED = 129 };

struct old_entry {
    struct ledger *ledger;
    struct reader items;
    uint64_t seq; /* of the next command */
    uint64_t term;
    int64_t time_ns;
    struct overlay trial;
    struct buffer record;
};

struct old_item {
    enum code expected;
    struct command command;
    struct decision decision;
};

static bool item_read(const struct old_entry *entry, struct reader *items, uint64_t seq,
                      struct old_item *item)
{
    const uint8_t code = read_u8(items);
    item->expected = (enum code)code;
    item->decision = (struct decision){.seq = seq, .term = entry->term, .time_ns = entry->time_ns};
    return legacy_code_valid(code) && legacy_command_read(items, &item->command);
}

/* Other commands than payments entered the log only if they succeeded. */
static enum status item_decide(struct old_entry *entry, struct old_item *item)
{
    if (item->command.kind == COMMAND_PAYMENT) {
        legacy_payment_decide(&entry->trial.view, &item->command.payment,
                              item->expected == CODE_REFERENCE_CONFLICT, &item->decision);
    }
    return entry->trial.view.error;
}

static enum status item_replay(struct old_entry *entry, struct old_item *item)
{
    if (item->decision.code != item->expected) {
        return STATUS_CORRUPT;
    }
    buffer_clear(&entry->record);
    legacy_record_write(&entry->record, &item->command, &item->decision);
    if (entry->record.failed) {
        return STATUS_NO_MEMORY;
    }
    entry->seq++;
    const struct text record = {(const char *)entry->record.data, entry->record.size};
    const enum status status = ledger_replay(entry->ledger, record);
    overlay_clear(&entry->trial, ledger_replay_view(entry->ledger));
    return status;
}

static enum status command_apply(struct old_entry *entry)
{
    struct old_item item;
    if (!item_read(entry, &entry->items, entry->seq, &item)) {
        return STATUS_CORRUPT;
    }
    const enum status status = item_decide(entry, &item);
    return status == STATUS_OK ? item_replay(entry, &item) : status;
}

/* Decides each payment after those before it, up to the first refusal, which stays in *last. */
static enum status group_try(struct old_entry *entry, uint64_t count, struct old_item *last)
{
    struct reader items = entry->items;
    enum status status = STATUS_OK;
    for (uint64_t i = 0; i < count && status == STATUS_OK && last->decision.code == CODE_OK; i++) {
        status = item_read(entry, &items, entry->seq + i, last) ? item_decide(entry, last)
                                                                : STATUS_CORRUPT;
    }
    overlay_clear(&entry->trial, ledger_replay_view(entry->ledger));
    return status;
}

/* is_aborted: an item that is not in the entry, a retry of a refused payment, failed the batch. */
static enum status group_apply(struct old_entry *entry, uint64_t count, bool is_aborted)
{
    struct old_item last = {.decision = {.code = CODE_OK}};
    enum status status = is_aborted ? STATUS_OK : group_try(entry, count, &last);
    const bool posts = !is_aborted && last.decision.code == CODE_OK;
    for (uint64_t i = 0; i < count && status == STATUS_OK; i++) {
        struct old_item item;
        if (posts) {
            status = command_apply(entry);
        } else if (!item_read(entry, &entry->items, entry->seq, &item) ||
                   item.command.kind != COMMAND_PAYMENT) {
            status = STATUS_CORRUPT;
        } else {
            item.decision.code = CODE_BATCH_ABORTED;
            status = item_replay(entry, entry->seq == last.decision.seq ? &last : &item);
        }
    }
    return status;
}

static enum status items_apply(struct old_entry *entry)
{
    enum status status = STATUS_OK;
    while (status == STATUS_OK && reader_left(&entry->items) > 0) {
        const uint8_t head = entry->items.at[0];
        if (head != OLD_GROUP && head != OLD_GROUP_ABORTED) {
            status = command_apply(entry);
            continue;
        }
        (void)read_u8(&entry->items);
        const uint64_t count = read_varint(&entry->items);
        status = entry->items.failed || count == 0 || count > BATCH_ITEMS_MAX
                     ? STATUS_CORRUPT
                     : group_apply(entry, count, head == OLD_GROUP_ABORTED);
    }
    return status;
}

enum status legacy_apply(struct ledger *ledger, struct text entry, struct applied *applied)
{
    const uint8_t *header = (const uint8_t *)entry.data;
    if (entry.size < OLD_HEADER_BYTES || header[0] != OLD_ENTRY_VERSION ||
        get_u32(header + AT_ITEMS_BYTES) > entry.size - OLD_HEADER_BYTES) {
        return STATUS_CORRUPT;
    }
    const uint64_t first_seq = get_u64(header + AT_FIRST_SEQ);
    *applied = (struct applied){.count = get_u32(header + AT_COUNT)};
    /* A deposed leader built it on entries that were lost: no node executed it. */
    applied->was_void = applied->count > 0 && first_seq != ledger_position(ledger).seq + 1;
    if (applied->count == 0 || applied->was_void) {
        return STATUS_OK;
    }
    struct old_entry old = {
        .ledger = ledger,
        .items = reader_of(header + OLD_HEADER_BYTES, get_u32(header + AT_ITEMS_BYTES)),
        .seq = first_seq,
        .term = get_u64(header + AT_TERM),
        .time_ns = (int64_t)get_u64(header + AT_TIME)};
    overlay_init(&old.trial, ledger_replay_view(ledger));
    overlay_clear(&old.trial, ledger_replay_view(ledger));
    buffer_init(&old.record, RECORD_BYTES_MAX);
    const enum status status = items_apply(&old);
    buffer_deinit(&old.record);
    overlay_deinit(&old.trial);
    return status == STATUS_OK && old.seq - first_seq != applied->count ? STATUS_CORRUPT : status;
}
