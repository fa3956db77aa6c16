/*
 * ledger.info, ledger.digest, cluster.status, cluster.clients, cluster.clock, rpc.discover:
 * questions about the whole.
 */
#include "base/check.h"
#include "gateway/methods/method_table.h"

enum { READ_MIN_SEQ_INDEX = 0 };

static const struct field_spec read_specs[] = {FIELDS_READ_MODE};
static const struct field_spec read_results[] = {FIELDS_POSITION};

static enum code info_parse(const struct value *params, struct call *call, bool *immediate,
                            struct failure *failure)
{
    (void)immediate;
    struct fields fields =
        fields_read(params, read_specs, ARRAY_COUNT(read_specs), PARENT_NONE, failure);
    call_set_query(call, QUERY_INFO);
    fields_read_mode(&fields, READ_MIN_SEQ_INDEX, call);
    return fields.code;
}

const struct method method_ledger_info = {
    .name = "ledger.info",
    .right = RIGHT_OVERSEE,
    .summary = "Returns the numbers of accounts, payments and currencies",
    .parse = info_parse,
    .params = read_specs,
    .params_count = ARRAY_COUNT(read_specs),
    .object = info_schema,
    .results = read_results,
    .results_count = ARRAY_COUNT(read_results),
};

enum { DIGEST_AT, DIGEST_MIN_SEQ };

static const struct field_spec digest_specs[] = {
    {"at", TYPE_POINT, false, "the digest at this point; default: now"},
    FIELDS_READ_MODE,
    FIELD_FINAL_SPEC,
};
static const struct field_spec digest_results[] = {FIELDS_POSITION, FIELDS_PROVISIONAL};

static enum code digest_ask_parse(const struct value *params, struct call *call, bool *immediate,
                                  struct failure *failure)
{
    (void)immediate;
    struct fields fields =
        fields_read(params, digest_specs, ARRAY_COUNT(digest_specs), PARENT_NONE, failure);
    call_set_query(call, QUERY_DIGEST);
    fields_point(&fields, DIGEST_AT, &call->query.to);
    fields_read_mode(&fields, DIGEST_MIN_SEQ, call);
    fields_final(&fields, call);
    call->kind = query_is_scan(&call->query) ? CALL_SCAN : CALL_READ;
    return fields.code;
}

const struct method method_ledger_digest = {
    .name = "ledger.digest",
    .right = RIGHT_OVERSEE,
    .summary = "Returns the responding node's digest, which is equal on all nodes at the same seq",
    .parse = digest_ask_parse,
    .params = digest_specs,
    .params_count = ARRAY_COUNT(digest_specs),
    .object = digest_schema,
    .results = digest_results,
    .results_count = ARRAY_COUNT(digest_results),
};

/* ---- answered without a call ---------------------------------------------------------------- */

static enum code nothing_parse(const struct value *params, struct call *call, bool *immediate,
                               struct failure *failure)
{
    (void)call;
    struct fields fields = fields_read(params, NULL, 0, PARENT_NONE, failure);
    *immediate = true;
    return fields.code;
}

const struct method method_cluster_status = {
    .name = "cluster.status",
    .right = RIGHT_OVERSEE,
    .summary = "Returns cluster health as seen by the responding node",
    .parse = nothing_parse,
    .object = status_schema,
};

const struct method method_cluster_clients = {
    .name = "cluster.clients",
    .right = RIGHT_OPERATE,
    .summary = "Returns the busiest clients of the responding node",
    .parse = nothing_parse,
    .object = clients_schema,
};

enum { CLOCK_SET, CLOCK_ADVANCE_TO };

/* 2200-01-01T00:00:00Z. It leaves room below TIME_NS_MAX for every expiry computed from it. */
#define ADVANCE_TO_NS_MAX INT64_C(7258118400000000000)

static const struct field_spec clock_specs[] = {
    {"set", TYPE_BOOLEAN, false, "true: let ledger time jump forward to the clocks of a quorum"},
    {"advance_to", TYPE_TIME, false,
     "payledgerd dev only: move the ledger's clock forward to this time"},
};

static enum code clock_parse(const struct value *params, struct call *call, bool *immediate,
                             struct failure *failure)
{
    struct fields fields =
        fields_read(params, clock_specs, ARRAY_COUNT(clock_specs), PARENT_NONE, failure);
    fields_boolean(&fields, CLOCK_SET, &call->rpc.clock_set);
    *immediate = !fields_has(&fields, CLOCK_ADVANCE_TO);
    if (*immediate) {
        return fields.code;
    }
    if (call->rpc.clock_set) {
        fields_fail(&fields, CLOCK_ADVANCE_TO, CODE_FIELDS_EXCLUSIVE,
                    "set and advance_to cannot be used together");
    }
    fields_time(&fields, CLOCK_ADVANCE_TO, &call->rpc.advance_to_ns);
    if (fields.code == CODE_OK && call->rpc.advance_to_ns > ADVANCE_TO_NS_MAX) {
        fields_fail(&fields, CLOCK_ADVANCE_TO, CODE_FIELD_INVALID,
                    "must not be later than 2200-01-01T00:00:00Z");
    }
    /* A scan returns after a commit, and each commit counts what is still overdue. */
    call->rpc.clock_advances = true;
    call_set_query(call, QUERY_INFO);
    call->kind = CALL_SCAN;
    return fields.code;
}

const struct method method_cluster_clock = {
    .name = "cluster.clock",
    .right = RIGHT_OPERATE,
    .summary = "Returns ledger time and each node's clock offset",
    .parse = clock_parse,
    .params = clock_specs,
    .params_count = ARRAY_COUNT(clock_specs),
    .object = clock_schema,
};

static const struct field_spec discover_results[] = {
    {"openrpc", TYPE_STRING, true, "version of the OpenRPC specification"},
    {"info", TYPE_OBJECT, true, "title and version"},
    {"methods", TYPE_ARRAY, true, "all methods with their params and results"},
    {"components", TYPE_OBJECT, true, "schemas and errors"},
};

const struct method method_rpc_discover = {
    .name = "rpc.discover",
    .right = RIGHT_ANYBODY,
    .summary = "Returns this OpenRPC document",
    .parse = nothing_parse,
    .results = discover_results,
    .results_count = ARRAY_COUNT(discover_results),
};
