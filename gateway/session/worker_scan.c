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

bool worker_scan_turn(struct call *call)
{
    const struct gateway_options *options = call->worker->options;
    const uint64_t now_ns = clock_monotonic_ns(options->clock);
    const uint64_t half_ns = options->request_timeout_ms * UINT64_C(1000000) / 2;
    call->query.hurries = now_ns + half_ns >= call->deadline_ns;
    const uint64_t before_ns = call->worker->scanned_ns;
    worker_scan_call(call);
    call->scanned_ns += call->worker->scanned_ns - before_ns;
    struct answer_head head;
    struct reader reader = reader_of(call->answer.data, call->answer.size);
    if (call->query.kind != QUERY_ID_LIST || call->code != CODE_OK ||
        answer_head_read(&reader, &head) != STATUS_OK || head.code != CODE_READ_TIMEOUT) {
        return true;
    }
    if (now_ns >= call->deadline_ns && call->scanned_ns < half_ns) {
        call->code = CODE_OVERLOADED; /* it mostly waited, so it may succeed another time */
        return true;
    }
    if (now_ns >= call->deadline_ns) {
        head.code = CODE_NOT_ALLOWED; /* clients would retry a timeout, with the same result */
        answer_head_put(call->answer.data, &head);
        return true;
    }
    buffer_clear(&call->request);
    write_bytes(&call->request, reader.at, reader_left(&reader));
    buffer_clear(&call->answer);
    call->code = call->request.failed ? CODE_OVERLOADED : CODE_OK;
    call->query.bytes = text_in(&call->request);
    call->query.resume_seq = head.cursor;
    return false;
}
