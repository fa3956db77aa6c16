/* The one way from a worker into the ledger's file. */
#include "gateway/session/worker_scan.h"

#include "base/check.h"
#include "base/system/log.h"
#include "gateway/render/render.h"

enum status worker_scan(struct gateway_worker *worker, const struct query *query,
                        struct buffer *answer)
{
    struct ledger *ledger = worker->options->ledger;
    const uint64_t begin_ns = clock_monotonic_ns(worker->options->clock);
    enum status status = ledger_scan(ledger, query, answer);
    worker->scanned_ns += clock_monotonic_ns(worker->options->clock) - begin_ns;
    if (status == STATUS_OK && answer->failed) {
        status = STATUS_NO_MEMORY;
    }
    if (status != STATUS_OK) {
        const struct gateway_backend *backend = &worker->options->backend;
        if (status == STATUS_CORRUPT && backend->damaged != NULL) {
            backend->damaged(backend->data, ledger_damage(ledger));
        }
        log_error("gateway", "a scan failed status=%s", status_name(status));
    }
    return status;
}

void worker_scan_call(struct call *call)
{
    struct json_writer writer = json_writer_of(&call->answer);
    struct query query = call->query;
    query.on_found = render_found;
    query.on_found_data = &writer;
    const enum status status = worker_scan(call->worker, &query, &call->answer);
    if (status != STATUS_OK) {
        call->code = status == STATUS_NO_MEMORY ? CODE_OVERLOADED : CODE_INTERNAL;
    }
}
