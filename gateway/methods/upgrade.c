/*
 * The asked node judges by what all nodes say of themselves. Where one is exchanged for an older
 * program in the same moment, that one ends unharmed, and goes on as a newer one.
 */
#include "gateway/methods/upgrade.h"

#include "base/check.h"
#include "base/mutant.h"
#include "ledger/model/command.h"

#include <stdio.h>

static uint32_t newest_of(const struct cluster_status *status)
{
    uint32_t newest = 0;
    for (uint32_t i = 0; i < status->nodes_count; i++) {
        const uint32_t known = status->nodes[i].level_known;
        newest = known > newest ? known : newest;
    }
    return newest;
}

/* Then it has no vote in its present life, and is needed all the same. */
static bool one_is_replaced(const struct cluster_status *status)
{
    uint32_t voters = 0;
    for (uint32_t i = 0; i < status->nodes_count; i++) {
        voters += status->nodes[i].votes ? 1 : 0;
    }
    return voters < status->members;
}

/* Who can't: "node 2 runs 0.1.0, which knows level 1; node 3 is not heard". False: all can. */
static bool missing_write(const struct cluster_status *status, uint64_t to, struct buffer *out)
{
    bool missing = false;
    for (uint32_t i = 0; i < status->nodes_count; i++) {
        const struct cluster_node *node = &status->nodes[i];
        if (!node->votes && !one_is_replaced(status)) {
            continue; /* it is not there yet, or not any more */
        }
        const char *and = missing ? "; " : "";
        missing = missing || (!node->reachable && !MUTANT("raised-without-all")) ||
                  node->level_known < to;
        if (!node->reachable) {
            write_format(out, "%snode %u is unreachable", and, node->id);
        } else if (node->level_known < to) {
            write_format(out, "%snode %u runs %s, which supports level %u", and, node->id,
                         node->version, node->level_known);
        }
    }
    return missing;
}

enum code upgrade_prepare(const struct gateway_backend *backend, struct call *call,
                          struct failure *failure)
{
    struct cluster_status status = {.nodes_count = 0};
    backend->status(backend->data, &status);
    struct reader reader = reader_of(call->request.data, call->request.size);
    enum request_mode mode;
    uint32_t count = 0;
    struct command command;
    const bool whole = request_read_head(&reader, &mode, &count) == STATUS_OK && count == 1 &&
                       command_read(&reader, &command, NULL) == STATUS_OK;
    assert(whole && command.kind == COMMAND_LEVEL_RAISE); /* our own bytes */
    uint64_t *to = &command.level_raise.to;
    *to = *to == 0 ? newest_of(&status) : *to;
    struct buffer missing;
    buffer_init(&missing, FAILURE_MESSAGE_BYTES_MAX * NODES_MAX);
    const bool can = *to <= status.level || !missing_write(&status, *to, &missing);
    write_u8(&missing, 0);
    if (!can) {
        failure_set(failure, CODE_NOT_NOW, NULL,
                    missing.failed ? NULL : (const char *)missing.data);
    }
    buffer_deinit(&missing);
    buffer_clear(&call->request);
    request_write_head(&call->request, REQUEST_SINGLE, 1);
    command_write(&call->request, &command);
    return can ? CODE_OK : CODE_NOT_NOW;
}
