"""The OpenRPC document judged by the rules of OpenRPC 1.2 and JSON Schema, and answers by it."""
import json
import re

TYPES = {"string": str, "object": dict, "array": list, "boolean": bool, "integer": int,
         "null": type(None)}
# What our schemas are made of: another word is a slip, which JSON Schema would ignore in silence.
WORDS = {"$ref", "type", "enum", "pattern", "format", "description", "minimum", "maximum",
         "minLength", "maxLength", "minItems", "maxItems", "items", "properties", "required",
         "additionalProperties", "oneOf", "x-amount", "x-not-null"}
FORMATS = {None: r"(?s).*", "uuid": r"[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}",
           "date-time": r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d{1,9})?Z"}
REFERENCE = "#/components/schemas/"


def resolved(document, schema):
    if "$ref" not in schema:
        return schema
    return document["components"]["schemas"][schema["$ref"].removeprefix(REFERENCE)]


def schema_faults(document, schema, where):
    """Everything that is wrong with one schema and those inside it."""
    faults, pending = [], [(schema, where)]
    while pending:
        schema, where = pending.pop()
        if schema.keys() - WORDS:
            faults.append(f"{where}: unknown words {sorted(schema.keys() - WORDS)}")
        if "$ref" in schema:
            name = schema["$ref"].removeprefix(REFERENCE)
            if name == schema["$ref"] or name not in document["components"]["schemas"]:
                faults.append(f"{where}: {schema['$ref']} is not there")
            continue
        kinds = schema.get("type", [])
        kinds = [kinds] if isinstance(kinds, str) else kinds
        if not set(kinds) <= TYPES.keys() or schema.get("format") not in FORMATS:
            faults.append(f"{where}: type {kinds}, format {schema.get('format')}")
        if "array" in kinds and "items" not in schema:
            faults.append(f"{where}: an array without items")
        if not set(schema.get("required", [])) <= schema.get("properties", {}).keys():
            faults.append(f"{where}: required, but no property")
        re.compile(schema.get("pattern", ""))
        pending += [(inner, f"{where}.{name}")
                    for name, inner in schema.get("properties", {}).items()]
        pending += [(schema["items"], where + "[]")] if "items" in schema else []
        pending += [(one, f"{where}|{at}") for at, one in enumerate(schema.get("oneOf", []))]
    return faults


def document_faults(document):
    """What breaks a rule of OpenRPC; empty where nothing does."""
    faults = []
    if not re.fullmatch(r"1\.\d+\.\d+", document["openrpc"]) or not document["info"]["title"] \
            or not document["info"]["version"]:
        faults.append("openrpc or info")
    names = [method["name"] for method in document["methods"]]
    if len(set(names)) != len(names):
        faults.append("a method stands there twice")
    for kind in ("schemas", "errors"):
        faults += [f"{kind}: the name {name!r}" for name in document["components"][kind]
                   if not re.fullmatch(r"[a-zA-Z0-9._-]+", name)]
    for name, error in document["components"]["errors"].items():
        if not isinstance(error["code"], int) or not error["message"]:
            faults.append(f"error {name}")
    for name, schema in document["components"]["schemas"].items():
        faults += schema_faults(document, schema, name)
    for method in document["methods"]:
        params = [param["name"] for param in method["params"]]
        required = [param.get("required", False) for param in method["params"]]
        if len(set(params)) != len(params) or required != sorted(required, reverse=True):
            faults.append(f"{method['name']}: params twice, or a required one behind an optional")
        for one in (*method["params"], method["result"]):
            faults += schema_faults(document, one["schema"], f"{method['name']}: {one['name']}")
    return faults


def size_fault(schema, value):
    """Which bound of its schema a number, a text or a list breaks; None where it breaks none."""
    if type(value) is int:
        size, low, high = value, "minimum", "maximum"
    elif isinstance(value, str):
        size, low, high = len(value), "minLength", "maxLength"
    elif isinstance(value, list):
        size, low, high = len(value), "minItems", "maxItems"
    else:
        return None
    return low if size < schema.get(low, size) else high if size > schema.get(high, size) else None


def value_fault(document, schema, value, where):
    """The first thing in a value that its schema forbids or does not know; None where all is well.

    An object may only have the members that its schema names, if it names any.
    """
    pending = [(schema, value, where)]
    while pending:
        schema, value, where = pending.pop()
        schema = resolved(document, schema)
        if "oneOf" in schema:
            fits = [one for one in schema["oneOf"] if not value_fault(document, one, value, where)]
            if len(fits) != 1:
                return f"{where} is {value!r}, which {len(fits)} of its schemas allow"
            continue
        kinds = schema.get("type", list(TYPES))
        kinds = [kinds] if isinstance(kinds, str) else kinds
        if not any(type(value) is TYPES[kind] for kind in kinds):
            return f"{where} is {value!r}, no {kinds}"
        if "enum" in schema and value not in schema["enum"]:
            return f"{where} is {value!r}, none of {schema['enum']}"
        if isinstance(value, str) and not (re.search(schema.get("pattern", ""), value) and
                                           re.fullmatch(FORMATS[schema.get("format")], value)):
            return f"{where} is {value!r}, not of the pattern or format"
        if size_fault(schema, value):
            return f"{where} is {value!r}, against {size_fault(schema, value)}"
        if isinstance(value, list):
            pending += [(schema.get("items", {}), one, f"{where}[{at}]")
                        for at, one in enumerate(value)]
        if isinstance(value, dict) and "properties" in schema:
            known = schema["properties"]
            if not set(schema.get("required", [])) <= value.keys() <= known.keys():
                return f"{where} has the members {sorted(value)}, described are {sorted(known)}"
            pending += [(known[name], one, f"{where}.{name}") for name, one in value.items()]
    return None


def call_fault(document, request, result):
    """Where a request that was executed, or its result, is not what the document says of it."""
    method = next(one for one in document["methods"] if one["name"] == request["method"])
    params = {"type": "object",
              "properties": {one["name"]: one["schema"] for one in method["params"]},
              "required": [one["name"] for one in method["params"] if one["required"]]}
    fault = value_fault(document, params, request.get("params", {}), "params")
    if fault and "-32602" not in json.dumps(result):  # an item of a batch can be refused for it
        return fault
    return value_fault(document, method["result"]["schema"], result, "result")


def error_fault(document, error):
    """Where the error of a reply differs from what the document describes."""
    return value_fault(document, {"$ref": REFERENCE + "RpcError"}, error, "error")
