/*
 * cluster.add, cluster.remove, cluster.lead: who belongs to the cluster, and who leads it.
 */
#include "base/check.h"
#include "gateway/methods/method_table.h"

static const struct field_spec nodes_specs[] = {
    {"nodes", TYPE_ARRAY, true, "node numbers", .schema = "Integer"},
};

static const struct field_spec node_specs[] = {
    {"node", TYPE_INTEGER, true, "number of the node"},
};

static void nodes_read(struct fields *fields, struct members_wish *wish)
{
    const struct value *nodes = fields_has(fields, 0) ? fields->values[0] : NULL;
    bool right = nodes != NULL && value_kind(nodes) == VALUE_ARRAY && value_first(nodes) != NULL;
    for (const struct value *value = right ? value_first(nodes) : NULL; value != NULL && right;
         value = value_next(value)) {
        int64_t id = 0;
        right =
            wish->count < NODES_MAX && value_integer(value, &id) && id >= 1 && id <= NODE_ID_MAX;
        for (uint32_t i = 0; i < wish->count; i++) {
            right = right && wish->nodes[i] != (uint32_t)id;
        }
        if (right) {
            wish->nodes[wish->count++] = (uint32_t)id;
        }
    }
    if (!right) {
        fields_fail(fields, 0, CODE_FIELD_INVALID, "must be distinct node numbers, such as [4, 5]");
    }
}

static enum code nodes_parse(const struct value *params, struct call *call, bool *immediate,
                             struct failure *failure)
{
    struct fields fields =
        fields_read(params, nodes_specs, ARRAY_COUNT(nodes_specs), PARENT_NONE, failure);
    call->rpc.members = (struct members_wish){
        .want = call->rpc.method == METHOD_CLUSTER_ADD ? MEMBERS_ADD : MEMBERS_REMOVE};
    if (fields.code == CODE_OK) {
        nodes_read(&fields, &call->rpc.members);
    }
    *immediate = true;
    return fields.code;
}

static enum code node_parse(const struct value *params, struct call *call, bool *immediate,
                            struct failure *failure)
{
    int64_t id = 0;
    struct fields fields =
        fields_read(params, node_specs, ARRAY_COUNT(node_specs), PARENT_NONE, failure);
    fields_integer(&fields, 0, 1, NODE_ID_MAX, &id);
    call->rpc.members =
        (struct members_wish){.want = MEMBERS_LEAD, .count = 1, .nodes = {(uint32_t)id}};
    *immediate = true;
    return fields.code;
}

const struct method method_cluster_add = {
    .name = "cluster.add",
    .summary = "Adds running nodes that were prepared with payledgerd join",
    .right = RIGHT_OPERATE,
    .parse = nodes_parse,
    .params = nodes_specs,
    .params_count = ARRAY_COUNT(nodes_specs),
    .object = members_schema,
};

const struct method method_cluster_remove = {
    .name = "cluster.remove",
    .summary = "Removes nodes from the cluster",
    .right = RIGHT_OPERATE,
    .parse = nodes_parse,
    .params = nodes_specs,
    .params_count = ARRAY_COUNT(nodes_specs),
    .object = members_schema,
};

const struct method method_cluster_lead = {
    .name = "cluster.lead",
    .summary = "Transfers leadership to a node",
    .right = RIGHT_OPERATE,
    .parse = node_parse,
    .params = node_specs,
    .params_count = ARRAY_COUNT(node_specs),
    .object = members_schema,
};
