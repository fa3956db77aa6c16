/* Logs the payments in log entries that a leader overwrites, so that a loss leaves a trace. */
#include "node/recovery/recovery.h"

#include "base/system/log.h"
#include "ledger/archive/chain.h"
#include "ledger/model/entry.h"

enum { LINE_IDS_MAX = 32 }; /* they fit LOG_LINE_BYTES_MAX */

static void line_write(uint64_t index, char *ids, size_t count)
{
    if (count > 0) {
        ids[count * UUID_TEXT_BYTES - 1] = '\0';
        log_warn("raft", "discarding a log entry that the leader lacks: index=%llu payments=%s",
                 (unsigned long long)index, ids);
        log_flush(LOG_STOP_MS); /* before the entry is gone */
    }
}

void discarded_log(void *data, uint64_t index, const uint8_t *bytes, size_t size)
{
    const struct node *node = data;
    struct entry_header header;
    struct reader items;
    /* A snapshot also replaces committed entries, which the state transfer has brought. */
    if (entry_read(bytes, size, &header, &items) != STATUS_OK || header.count == 0 ||
        ledger_has_entry(node->ledger, header.first_seq, header.term, header.time_ns)) {
        return;
    }
    char ids[LINE_IDS_MAX * UUID_TEXT_BYTES];
    size_t count = 0;
    struct entry_item item;
    while (reader_left(&items) > 0 && entry_item_read(&items, &item) == STATUS_OK) {
        struct command command;
        struct text form;
        if (item.kind != ENTRY_ITEM_COMMAND) {
            continue;
        }
        if (command_read(&items, &command, &form) != STATUS_OK) {
            break;
        }
        if (command.kind == COMMAND_PAYMENT) {
            uuid_format(&command.payment.id, ids + count++ * UUID_TEXT_BYTES);
            ids[count * UUID_TEXT_BYTES - 1] = ',';
        }
        if (count == LINE_IDS_MAX) {
            line_write(index, ids, count);
            count = 0;
        }
    }
    line_write(index, ids, count);
}
