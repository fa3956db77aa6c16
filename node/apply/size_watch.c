/* The growth is read from the journal's times, so it needs no state and survives a restart. */
#include "node/apply/size_watch.h"

#include "base/limits.h"
#include "base/system/log.h"

#define DAY_NS (INT64_C(86400) * 1000000000)

enum status size_watch_look(struct size_watch *watch, int64_t wall_ns)
{
    struct ledger_size size;
    const enum status status = ledger_size(watch->ledger, wall_ns - GROWTH_DAYS * DAY_NS, &size);
    if (status != STATUS_OK) {
        return status;
    }
    const uint64_t used = metric_get(watch->metrics, METRIC_LEDGER_BYTES);
    const uint64_t memory = metric_get(watch->metrics, METRIC_MEMORY_LIMIT);
    metric_set(watch->metrics, METRIC_INDEX_BYTES, size.index_bytes);
    metric_set(watch->metrics, METRIC_LEDGER_GROWTH,
               size.records == 0 ? 0 : (uint64_t)((u128)used * size.recent_records / size.records));
    if (!watch->reads_randomly && memory != 0 && used > memory &&
        ledger_advise_random(watch->ledger)) {
        watch->reads_randomly = true;
        log_info("ledger", "the ledger is larger than memory, and is now read without read-ahead");
    }
    return STATUS_OK;
}
