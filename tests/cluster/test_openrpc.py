"""docs/openrpc.json is what a node serves, and it is complete enough to generate clients from.

test_docs.py validates the real replies to the manual's examples against the same document.
"""
import json
import os

from client import new_id
from harness import TREE, case
from schema import REFERENCE, call_fault, document_faults, resolved

# Metadata is the user's own, counters have no fixed names, and OpenRPC defines the document.
FREE_FORM = {"Metadata", "Counters", "Array", "Object"}


def committed():
    with open(os.path.join(TREE, "docs", "openrpc.json"), encoding="utf-8") as file:
        return json.load(file)


def schemas_within(schema, where):
    yield where, schema
    for name, member in schema.get("properties", {}).items():
        yield from schemas_within(member, f"{where}.{name}")
    for inner in schema.get("oneOf", []) + ([schema["items"]] if "items" in schema else []):
        yield from schemas_within(inner, where)


def all_schemas(document):
    for name, schema in document["components"]["schemas"].items():
        if name not in FREE_FORM:
            yield from schemas_within(schema, name)
    for method in document["methods"]:
        for one in (*method["params"], method["result"]):
            if method["name"] != "rpc.discover":
                yield from schemas_within(one["schema"], f"{method['name']} {one['name']}")


@case()
async def the_committed_document_is_the_served_one(run):
    client = await run.client(await run.started(nodes=1), 1)
    same = await client.call("rpc.discover") == committed()
    assert same, "docs/openrpc.json is out of date: run scripts/update-openrpc, then sdk/generate"


@case()
async def no_array_or_object_is_left_undescribed(_run):
    document = committed()
    assert not document_faults(document)
    bare = [where for where, schema in all_schemas(document)
            if schema.get("$ref") in (REFERENCE + "Array", REFERENCE + "Object")
            or (schema.get("type") == "object" and not schema.get("properties"))
            or (schema.get("type") == "array" and not schema.get("items"))]
    assert not bare, f"name a schema of gateway/methods/discover_objects.c for: {bare}"


@case()
async def the_extensions_mark_money_writes_and_rows(_run):
    document = committed()
    money = {name for name, schema in document["components"]["schemas"].items()
             if schema.get("x-amount")}
    assert money == {"Amount", "Balance", "Turnover", "Overdraft", "Max", "Sum"}
    unmarked = [where for where, schema in all_schemas(document)
                if "[1-9][0-9]" in schema.get("pattern", "") and not schema.get("x-amount")]
    assert not unmarked
    methods = {method["name"]: method for method in document["methods"]}
    for name in ("payment.create", "payment.batch", "payment.approve", "key.end", "cluster.add"):
        assert methods[name]["x-writes"] is True, name
    for name, method in methods.items():
        params = {one["name"] for one in method["params"]}
        assert "min_seq" not in params or method["x-writes"] is False, name
        assert ("x-rows" in method) == ({"limit", "cursor"} <= params), name
        if "x-rows" in method:
            rows = method["result"]["schema"]["properties"][method["x-rows"]]
            assert resolved(document, rows)["type"] == "array", name


@case()
async def a_refund_without_an_original_is_described(run):
    """Its legs have amounts but no accounts. No example in the manual shows that."""
    client = await run.client(await run.started(nodes=1), 1)
    refund = {"id": new_id(), "refund": new_id(), "amounts": ["0", "3"]}
    await client.refused("payment.create", refund, recorded=True)
    for method, params in (("payment.get", {"id": refund["id"]}), ("event.list", {})):
        result = await client.call(method, params)
        assert '"debit": ""' in json.dumps(result), result
        assert not call_fault(committed(), {"method": method, "params": params}, result)
